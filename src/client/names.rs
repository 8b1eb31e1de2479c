//! Names that this machine keeps current without further votes (U1).

use std::net::IpAddr;

use djdns_api::{
    control::{call::Call, calls},
    error::{action::ActionError, note::ActionNote},
    names::{AddressSource, ClaimReport, ClaimState, FollowedName, Scope},
    text::{display_domain, omissions},
};
use djdns_base::{id::Id, key::PublicKey, util::message::message};
use djdns_page::name::Name;

use super::{
    Change, Choice, Client, ClientError, Petition, Proposal, ProposeOptions, Result, Risk,
    dht_entry, limits::INTERFACE_NAME_BYTES_MAX, links::LinkSubmission, moved_names::MovedNames,
    pages::join, participant, propose::entry,
};

/// A name whose page has only one participant: a name key that this machine keeps.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ClaimedName {
    /// The name, which is also the name of its page.
    pub name: Name,
    /// The id of its page.
    pub page: Id,
    /// The public half of the name key.
    pub key: PublicKey,
    /// Whether the name resolves to that page.
    pub state: ClaimState,
    /// The open proposal that would grant the name.
    pub proposal: Option<Id>,
    /// The names of the page that follow this machine's addresses.
    pub followed: Vec<FollowedName>,
    /// Those of them that follow one network interface, each with the name of the interface.
    pub interfaces: Vec<(Name, String)>,
    /// Why this machine cannot change the page.
    pub trouble: Option<String>,
    parent: Option<Id>,
}

/// Options of [`Client::claim_name`].
#[derive(Clone, Debug, Default)]
pub struct ClaimOptions {
    /// The identity key that signs the proposal or the petition. Default: the user's key that is a participant of the
    /// page above, or else the user's only key. A user without a key gets a new key.
    pub key: Option<String>,
    /// A message for the voters.
    pub reason: Option<String>,
}

/// The result of [`Client::claim_name`]. It has neither a proposal nor a petition if the name was granted before.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Claim {
    /// The name.
    pub claimed: ClaimedName,
    /// The proposal of a participant.
    pub proposal: Option<Proposal>,
    /// The petition of a user who is not a participant.
    pub petition: Option<Petition>,
}

/// Options of [`Client::release_name`].
#[derive(Clone, Debug, Default)]
pub struct ReleaseOptions {
    /// The identity key that proposes to remove the link. Default: the user's key that is a participant.
    pub key: Option<String>,
    /// Releases the name without a confirmation.
    pub force: bool,
}

/// The result of [`Client::release_name`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Release {
    /// The name as it was before.
    pub released: ClaimedName,
    /// The proposal to remove the link, if the user is a participant of the page above.
    pub proposal: Option<Proposal>,
}

impl ClaimedName {
    /// The network interface that a name of this page follows.
    pub fn interface_of(&self, name: &Name) -> Option<&str> {
        let found = self.interfaces.iter().find(|(followed, _)| followed == name);
        found.map(|(_, interface)| interface.as_str())
    }

    fn from_report(report: ClaimReport) -> Result<ClaimedName> {
        let ClaimReport { name, page, key, state, parent, proposal, followed, interfaces, trouble } =
            report;
        let key = PublicKey::admit(key).map_err(|_| ClientError::UnexpectedResponse)?;
        Ok(ClaimedName { name, page, key, state, proposal, followed, interfaces, trouble, parent })
    }
}

impl Client {
    /// Claims a name directly below a page: founds a subpage with a new name key, and requests the link to it.
    pub fn claim_name(&mut self, name: &Name, options: &ClaimOptions) -> Result<Claim> {
        let parent = self.parent_page_id(name)?;
        let claim = calls::ClaimName { name: name.clone(), parent: Some(parent.clone()) };
        let is_settled =
            |claimed: ClaimedName| claimed.name != *name || claimed.state == ClaimState::Granted;
        // The node finishes or refuses such a claim without an identity key.
        if self.find_covering_claim(name)?.is_some_and(is_settled) {
            return Ok(Claim {
                claimed: self.send_claim_request(claim)?,
                proposal: None,
                petition: None,
            });
        }
        let key = match options.key.is_some()
            || !participant::own_participant_keys(self, &parent)?.is_empty()
        {
            true => participant::unlock_participant_key(self, &parent, options.key.as_deref())?,
            false => join::load_or_create_signer(self, None, None)?.0,
        };
        let page = self.send_claim_request(claim)?.page;
        let reason = options.reason.as_deref().unwrap_or_default();

        // A new page has the names already, but the page of an earlier claim may lack some.
        MovedNames::fetch(self, &parent, name)?.add_to_subpage(self, page, None)?;
        let link = |sets: &mut entry::EntryRecordSets| {
            entry::delete_moved_records(sets);
            entry::link_page_id(sets, page)
        };
        let (proposal, petition) =
            match self.request_link(&parent, name, page, key, reason, &link)? {
                LinkSubmission::Proposed(proposal) => (Some(*proposal), None),
                LinkSubmission::Requested(petition) => (None, Some(*petition)),
            };

        dht_entry::permit_dht(self, Some(page), false);
        Ok(Claim { claimed: self.claimed_name(name)?, proposal, petition })
    }

    /// Founds a page whose only participant is a new name key, and trusts it for its name on this machine.
    pub fn claim_page(&mut self, name: &Name) -> Result<ClaimedName> {
        self.allow_creating_data_dir();
        let claimed =
            self.send_claim_request(calls::ClaimName { name: name.clone(), parent: None })?;
        self.warn_of_name_takeover(name);
        Ok(claimed)
    }

    /// Lists the names that this machine has claimed.
    pub fn claimed_names(&mut self) -> Result<Vec<ClaimedName>> {
        let claims = self.call(calls::ListClaims)?;
        claims.into_iter().map(ClaimedName::from_report).collect()
    }

    /// Lets the A and AAAA records of a claimed name, or of a name below it, follow this machine's addresses.
    pub fn follow_name(&mut self, name: &Name, scope: Option<Scope>) -> Result<ClaimedName> {
        let source = scope.map(AddressSource::from);
        let claimed = self.send_claim_request(calls::FollowName { name: name.clone(), source })?;
        if scope == Some(Scope::Public) {
            // DHT nodes report the public address (D9).
            dht_entry::permit_dht(self, Some(claimed.page), false);
        }
        Ok(claimed)
    }

    /// As [`Client::follow_name`], for the addresses of one network interface.
    pub fn follow_interface(&mut self, name: &Name, interface: &str) -> Result<ClaimedName> {
        let is_name = (1..=INTERFACE_NAME_BYTES_MAX).contains(&interface.len())
            && !interface.contains(char::is_control)
            && interface.parse::<IpAddr>().is_err();
        if !is_name {
            return Err(ClientError::invalid("give the name of a network interface, such as wg0"));
        }
        let source = Some(AddressSource::Interface(interface.to_owned()));
        self.send_claim_request(calls::FollowName { name: name.clone(), source })
    }

    /// Gives up a claimed name: deletes its name key, and the records of a subpage.
    pub fn release_name(&mut self, name: &Name, options: &ReleaseOptions) -> Result<Release> {
        let claimed = self.claimed_name(name)?;
        if !options.force {
            self.confirm_release(&claimed)?;
        }
        let released = self.send_claim_request(calls::ReleaseName { name: name.clone() })?;
        let proposal =
            self.unlink_released_name(&released, options.key.clone()).unwrap_or_else(|error| {
                self.report_omission(omissions::describe_remaining_link(&error));
                None
            });
        Ok(Release { released, proposal })
    }

    /// The id of the page that can grant a name.
    fn parent_page_id(&mut self, name: &Name) -> Result<String> {
        let parent =
            name.parent().ok_or_else(|| ClientError::invalid("the root cannot be claimed"))?;
        match self.page_summary(&parent.to_string()) {
            Ok(summary) if parent.is_root() && summary.demonstration => {
                Err(ActionError::ClaimBelowDemonstration { name: name.clone() }.into())
            }
            Ok(summary) => Ok(summary.page_id.to_string()),
            Err(error) if error.kind() == super::ErrorKind::NotFound => {
                Err(ActionError::ClaimWithoutParent { name: name.clone(), cause: error.message() }
                    .into())
            }
            Err(error) => Err(error),
        }
    }

    fn confirm_release(&self, claimed: &ClaimedName) -> Result<()> {
        let loss = match claimed.state {
            ClaimState::Trusted => "its name key is deleted, so its page can never change again",
            _ => "its name key and its records are deleted",
        };
        let message = format!("if you release {}, {loss}", display_domain(&claimed.name));
        self.require_consent(&Risk::new(message, "Release the name now?"), false)
            .map_err(|error| error.map_no_consent(|message| ClientError::OnlyCopy { message }))
    }

    /// Proposes to remove the link to a released name, or withdraws the proposal that would create it.
    fn unlink_released_name(
        &mut self,
        released: &ClaimedName,
        key: Option<String>,
    ) -> Result<Option<Proposal>> {
        let (Some(parent), Some(above)) = (released.parent, released.name.parent()) else {
            return Ok(None);
        };
        let parent = parent.to_string();
        let name = &released.name;
        let label = name.relative_to(&above).map_err(ClientError::invalid)?;
        let is_participant =
            key.is_some() || !participant::own_participant_keys(self, &parent)?.is_empty();
        let reason = Some("I have released this name".to_owned());
        match (released.state, released.proposal) {
            (ClaimState::Granted, _) if is_participant => {
                let options = ProposeOptions { key, reason, ..ProposeOptions::default() };
                let unlink = Change::Unlink { label: name.to_string() };
                return self.propose(&parent, &unlink, &options).map(Some);
            }
            (ClaimState::Granted, _) => self.show_action_note(&ActionNote::ReleasedNameLinked {
                name: name.clone(),
                parent: above,
                label,
            }),
            (ClaimState::Waiting, Some(proposal)) if is_participant => {
                let options = super::SignOptions { key, reason };
                self.vote(&parent, &[proposal.to_string()], Choice::Withdraw, &options)?;
            }
            (ClaimState::Waiting, _) => self.show_note(
                message!("the request for {} is still open", display_domain(name))
                    .step(format!(
                        "Ask the participants of {} to refuse it",
                        display_domain(&above)
                    ))
                    .joined(". "),
            ),
            _ => {}
        }
        Ok(None)
    }

    fn find_covering_claim(&mut self, name: &Name) -> Result<Option<ClaimedName>> {
        self.call(calls::FindClaim { name: name.clone() })?
            .map(ClaimedName::from_report)
            .transpose()
    }

    fn claimed_name(&mut self, name: &Name) -> Result<ClaimedName> {
        let found = self.find_covering_claim(name)?.filter(|claimed| claimed.name == *name);
        found.ok_or_else(|| ActionError::NotClaimed { name: name.clone() }.into())
    }

    fn send_claim_request(&mut self, call: impl Call<Reply = ClaimReport>) -> Result<ClaimedName> {
        ClaimedName::from_report(self.call(call)?)
    }
}
