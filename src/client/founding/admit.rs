//! Admits people who requested to join a page, and ends its founding (G14).

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::{
    admissions::OpenAdmissions, error::action::ActionError, petition::PetitionOrigin,
    report::PageReport,
};
use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    util::{
        folding::fold_lookalikes,
        message::{Message, message},
    },
};
use djdns_governance::{
    ballot::Choice,
    operation::{Change, NewParticipant, Power, RosterChange, SetRoster},
    petition::JoinPetition,
    reason::Reason,
    statement::Statement,
};
use djdns_page::{genesis::Parameters, name::Name};

use crate::{
    Client, ClientError, Petition, PetitionState, ProposalState, ProposeOptions, Result,
    keys::{
        copies,
        people::AddressBook,
        ring::{Keyring, StoredKey},
    },
    participant,
    propose::members::MemberChange,
    signing,
};

/// A person who requested to join a page.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Applicant {
    /// The name that the person chose. It proves nothing: compare the key.
    pub name: String,
    /// The person's key.
    pub key: PublicKey,
    request: JoinStage,
    lost_key: Option<PublicKey>,
    /// Whether the person asks to become a new member under the name of a member.
    #[doc(hidden)]
    pub has_taken_name: bool,
}

impl Applicant {
    /// The member whose vote the person asks to take over, after losing the key. Anyone can ask for that, so check in person.
    pub fn lost_key(&self) -> Option<PublicKey> {
        self.lost_key
    }
}

/// How far a request to join has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum JoinStage {
    Petition(Id),
    Operation(Id),
}

/// The additions of several applicants.
#[derive(Default)]
struct BatchedAdmissions {
    proposals: BTreeMap<PublicKey, Id>,
    batch: Option<Id>,
}

/// Options of [`Client::admit`].
#[derive(Clone, Debug, Default)]
pub struct AdmitOptions {
    /// The signing key. Default: the user's only key that is a participant.
    pub key: Option<String>,
    /// Ends the founding although fewer friends were admitted than the page expects.
    pub done: bool,
}

/// The result of [`Client::admit`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Admitted {
    /// The page's name.
    pub page: Name,
    /// For each applicant, the proposal that adds the applicant.
    pub proposals: Vec<Id>,
    /// The batch of the new proposals, if there are several. One vote on it approves them all.
    pub batch: Option<Id>,
    /// The state of the page's founding.
    pub founding: FoundingState,
}

/// How far the founding of a page has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FoundingState {
    /// The founder decides alone, and can admit more friends.
    Open {
        /// The number of friends that are still expected.
        places: u32,
    },
    /// All friends are admitted. The founder's power falls to 1 once every friend hosts the page.
    Closing,
    /// The page is not being founded. New participants need 70 % of the votes.
    Ended,
}

impl Client {
    /// The people who requested to join a page, and whom the user has not approved yet.
    pub fn applicants(&mut self, page: &str) -> Result<Vec<Applicant>> {
        let mut applicants = self.applicants_and_returning(page)?;
        applicants.retain(|applicant| applicant.lost_key.is_none());
        Ok(applicants)
    }

    /// The [`Client::applicants`], and the people who ask to [replace a lost key](Applicant::lost_key). Admitting such a person
    /// hands over a member's vote, so check in person first.
    pub fn applicants_and_returning(&mut self, page: &str) -> Result<Vec<Applicant>> {
        let additions = self.open_admissions(page)?.additions;
        let mut petitions = self.petitions(page, true)?.petitions;
        petitions.retain(|petition| {
            petition.joins_as.is_some() && petition.origin != PetitionOrigin::Sent
        });
        if petitions.is_empty() {
            return Ok(Vec::new());
        }
        let roster = self.page_info(page)?.roster;
        let own = participant::own_participant_keys(self, page)?;
        let members: BTreeSet<PublicKey> = roster.iter().map(|seat| seat.key).collect();
        let names = roster.iter().filter_map(|seat| seat.name.as_deref());
        let taken_names: BTreeSet<String> = names.map(fold_lookalikes).collect();

        let mut applicants: Vec<Applicant> = Vec::new();
        // Only a petition, which the applicant has signed, gives a name to a key.
        for petition in petitions {
            let key = petition.author;
            let mut lost_key = None;
            if petition.replaces_key() {
                lost_key = self.fetch_verified_petition(&petition.id.to_string())?.1.lost_key();
            }
            let is_member = |key: PublicKey| members.contains(&key);
            let is_done = is_member(key)
                || lost_key.is_some_and(|lost| !is_member(lost))
                || applicants.iter().any(|other| other.key == key);
            let request =
                match (additions.iter().find(|addition| addition.key == key.raw()), petition.state)
                {
                    _ if is_done => continue,
                    (_, PetitionState::Refused | PetitionState::Expired) => continue,
                    (Some(open), _)
                        if own
                            .iter()
                            .all(|own| open.approved_by.contains(&own.file.public().raw())) =>
                    {
                        continue;
                    }
                    (Some(open), _) => JoinStage::Operation(open.operation),
                    (None, PetitionState::Waiting) => JoinStage::Petition(petition.id),
                    (None, _) if petition.has_lapsed() && !petition.expires_in.is_zero() => {
                        JoinStage::Petition(petition.id)
                    }
                    (None, _) if lost_key.is_some() => {
                        match self.find_unapproved_proposal(page, &petition, &own)? {
                            Some(operation) => JoinStage::Operation(operation),
                            None => continue,
                        }
                    }
                    (None, _) => continue,
                };
            let name = petition.joins_as.unwrap_or_default();
            let has_taken_name =
                lost_key.is_none() && taken_names.contains(&fold_lookalikes(&name));
            applicants.push(Applicant { name, key, request, lost_key, has_taken_name });
        }
        Ok(applicants)
    }

    /// The open proposal that has taken up a petition, unless all of the user's keys have approved it.
    fn find_unapproved_proposal(
        &mut self,
        page: &str,
        petition: &Petition,
        own: &[StoredKey],
    ) -> Result<Option<Id>> {
        let Some(id) =
            petition.proposal.filter(|_| petition.proposal_state == Some(ProposalState::Open))
        else {
            return Ok(None);
        };
        let proposal = self.fetch_proposal(page, id)?;
        let has_approved = |key: &StoredKey| proposal.is_approved_by(key.file.public());
        Ok((!own.iter().all(has_approved)).then_some(id))
    }

    /// How far the founding of a page has come.
    pub fn founding_state(&mut self, page: &str) -> Result<FoundingState> {
        // In this order, an addition that is sealed in between is seen twice rather than not at all.
        let admissions = self.open_admissions(page)?;
        Ok(founding_state(&self.page_info(page)?, &admissions))
    }

    /// Removes the applicants who do not fit into one vote. Returns a warning about them.
    pub fn fit_applicants(
        &mut self,
        page: &str,
        applicants: &mut Vec<Applicant>,
        options: &AdmitOptions,
    ) -> Result<Option<Message>> {
        if applicants.is_empty() || self.founding_state(page)? != FoundingState::Ended {
            return Ok(None);
        }

        let is_open = |applicant: &Applicant| matches!(applicant.request, JoinStage::Operation(_));
        let open = applicants.iter().filter(|applicant| is_open(applicant)).count();
        let author = participant::identity(self, page, options.key.as_deref())?;
        let mut size = self.size_batch(page, &author, open, applicants.len() - open)?;

        applicants.retain(|applicant| {
            let room = if is_open(applicant) { &mut size.open } else { &mut size.new };
            let fits = *room > 0;
            *room -= usize::from(fits);
            fits
        });
        Ok(size.waiting)
    }

    /// Proposes and approves these [applicants](Client::applicants), or approves the proposals that other participants made.
    pub fn admit(
        &mut self,
        page: &str,
        applicants: &[Applicant],
        options: &AdmitOptions,
    ) -> Result<Admitted> {
        let key = participant::unlock_participant_key(self, page, options.key.as_deref())?;
        let before = self.founding_state(page)?;
        let info = self.page_info(page)?;
        let is_founder = info.find_founder().is_some_and(|(founder, _)| founder == key.public());
        let new = applicants.iter().filter(|applicant| applicant.lost_key.is_none()).count();
        check_admission_allowed(
            info.summary.name.to_string(),
            before,
            is_founder,
            new,
            options.done,
        )?;
        if options.done
            && applicants.is_empty()
            && before
                == (FoundingState::Open {
                    places: info.find_founder().map_or(0, |(_, friends)| friends),
                })
        {
            return Err(
                ActionError::NoFriendAdmitted { page: info.summary.name.to_string() }.into()
            );
        }
        let id = &info.summary.page_id.to_string();
        let mut together = BatchedAdmissions::default();
        if before == FoundingState::Ended && new > 1 {
            together = self.admit_as_batch(id, applicants, &key)?;
            self.remember_names(applicants, &info);
        }

        let mut proposals = Vec::new();
        for applicant in applicants {
            proposals.push(match applicant.request {
                _ if together.proposals.contains_key(&applicant.key) => {
                    together.proposals[&applicant.key]
                }
                JoinStage::Petition(petition) => {
                    let options = ProposeOptions::default();
                    self.propose_petition_with_key(id, &petition.to_string(), &options, &key)?.id
                }
                JoinStage::Operation(operation) => {
                    self.vote_with_key(id, &[operation.to_string()], Choice::Approve, "", &key)?;
                    operation
                }
            });
            if !together.proposals.contains_key(&applicant.key) {
                self.remember_names(std::slice::from_ref(applicant), &info);
            }
        }
        let founding = match self.founding_state(id)? {
            FoundingState::Open { places } if places == 0 || options.done => {
                self.close_founding(id, &key)?;
                FoundingState::Closing
            }
            state => state,
        };
        Ok(Admitted { page: info.summary.name, proposals, batch: together.batch, founding })
    }

    /// Approves the open additions of the applicants with one ballot, and proposes the other additions as one batch.
    fn admit_as_batch(
        &mut self,
        page: &str,
        applicants: &[Applicant],
        key: &SecretKey,
    ) -> Result<BatchedAdmissions> {
        let mut together = BatchedAdmissions::default();
        let mut keys = Vec::new();
        let mut changes = Vec::new();
        for applicant in applicants.iter().filter(|applicant| applicant.lost_key.is_none()) {
            match applicant.request {
                JoinStage::Operation(operation) => {
                    together.proposals.insert(applicant.key, operation);
                }
                JoinStage::Petition(_) if keys.contains(&applicant.key) => {}
                JoinStage::Petition(id) => {
                    let (_, petition) = self.fetch_verified_petition(&id.to_string())?;
                    let JoinPetition { acceptance, name } =
                        petition.joining().ok_or(ClientError::UnexpectedResponse)?;
                    let new = NewParticipant { key: applicant.key.raw(), power: 1, acceptance };

                    keys.push(applicant.key);
                    changes.push(MemberChange {
                        change: RosterChange::Add(new),
                        requested_name: Some(name),
                    });
                }
            }
        }

        let open: Vec<Id> = together.proposals.values().copied().collect();
        if !open.is_empty() {
            self.approve_by_ids(page, &open, &Reason::default(), key)?;
        }

        if !changes.is_empty() {
            let proposed = self.propose_members(page, changes, key, Some(Reason::default()))?;
            together.proposals.extend(keys.into_iter().zip(proposed.proposals));
            together.batch = proposed.batch;
        }
        Ok(together)
    }

    /// Ends the founding if this key is the founder's, and has just approved the last expected friend.
    pub(crate) fn close_founding_if_full(&mut self, page: &str, key: &SecretKey) -> Result<()> {
        let info = self.page_info(page)?;
        let is_founder = info.find_founder().is_some_and(|(founder, _)| founder == key.public());
        match is_founder && self.founding_state(page)? == (FoundingState::Open { places: 0 }) {
            true => self.close_founding(page, key),
            false => Ok(()),
        }
    }

    /// Refuses to take up a request to join for a friend while the page is being founded. Only the founder's vote counts then.
    pub(crate) fn check_may_admit(&mut self, page: &str, key: &PublicKey) -> Result<()> {
        let info = self.page_info(page)?;
        if info.find_founder().is_some_and(|(founder, _)| founder != *key) {
            return Err(ActionError::NotFounder { page: info.summary.name.to_string() }.into());
        }
        Ok(())
    }

    /// Lets the name of each newcomer stand for her key in later commands, unless the name or the key is already in use.
    fn remember_names(&self, applicants: &[Applicant], page: &PageReport) {
        let own = Keyring::open(self).and_then(|ring| ring.names()).unwrap_or_default();
        let taken = own.iter().chain(page.roster.iter().filter_map(|seat| seat.name.as_ref()));
        let taken: BTreeSet<String> = taken.map(|name| name.to_lowercase()).collect();

        let mut rows = Vec::new();
        for Applicant { name, key, .. } in
            applicants.iter().filter(|applicant| applicant.lost_key.is_none())
        {
            if taken.contains(&name.to_lowercase()) {
                self.warn(format!(
                    "the name {name} is already in use. In commands, name this person by the key {}",
                    key.stub()
                ));
            } else {
                rows.push((*key, name.clone()));
            }
        }
        if rows.is_empty() {
            return;
        }

        let Ok(mut people) = AddressBook::open(self) else { return };
        match people.add_rows(rows) {
            Ok(added) if added.is_empty() => {}
            Ok(added) => copies::update_recovery_state(self, |state| {
                state.admitted.retain(|row| people.rows.contains(row));
                state.admitted.extend(added);
            }),
            Err(error) => tracing::debug!("the names of the newcomers are not stored: {error}"),
        }
    }

    /// Proposes the default parameters, and then the founder's power 1. Both build on the open additions.
    fn close_founding(&mut self, page: &str, key: &SecretKey) -> Result<()> {
        if let FoundingState::Open { places } = self.founding_state(page)?
            && let Some((_, friends)) = self.page_info(page)?.find_founder()
            && places > 0
        {
            self.warn_of_few_friends(friends - places);
        }
        signing::build_and_submit(self, &mut |client| {
            let draft =
                signing::fetch_participant_draft(client, page, &key.public(), Vec::new(), 2)?;
            let handover = RosterChange::SetPower(Power { key: key.public().raw(), power: 1 });
            let open_operations_max = draft.parameters.open_operations_max;
            // After an expired or superseded handover, the parameters are already in place.
            let parameters = (draft.parameters.min_voters == 1).then(|| {
                RosterChange::SetParameters(Parameters {
                    open_operations_max,
                    ..Parameters::default()
                })
            });
            let mut parent = draft.newcomer_version;
            let mut statements = Vec::new();
            let mut slots = draft.slots.iter();
            for change in parameters.into_iter().chain([handover]) {
                let slot = slots.next().ok_or_else(|| {
                    ClientError::refused(
                        message!("you have too many open proposals")
                            .step("Try again when some of them are final")
                            .joined(". "),
                    )
                })?;
                let operation = signing::sign_operation(
                    &draft,
                    key,
                    *slot,
                    Change::SetRoster(SetRoster { parent, change }),
                )?;
                parent = operation.id();
                statements.push(operation);
            }
            let ids = statements.iter().map(Statement::id).collect();
            statements.extend(signing::sign_ballots(
                &draft,
                key,
                ids,
                Choice::Approve,
                &Reason::new("the founding ends"),
            )?);
            Ok(statements)
        })
        .map(drop)
    }
}

fn founding_state(page: &PageReport, admissions: &OpenAdmissions) -> FoundingState {
    let Some((_, friends)) = page.find_founder() else { return FoundingState::Ended };
    if admissions.handover.is_some() {
        return FoundingState::Closing;
    }
    let is_new = |key: &_| PublicKey::admit(*key).is_ok_and(|key| page.find_member(&key).is_none());
    let coming = admissions.additions.iter().filter(|addition| is_new(&addition.key));
    let admitted = page.roster.len() - 1 + coming.count();
    FoundingState::Open { places: friends.saturating_sub(admitted as u32) }
}

/// Checks that this participant can admit so many applicants now.
fn check_admission_allowed(
    page: String,
    state: FoundingState,
    is_founder: bool,
    applicants: usize,
    done: bool,
) -> Result<(), ActionError> {
    match state {
        FoundingState::Ended if done => Err(ActionError::NotFounding { page }),
        FoundingState::Ended => Ok(()),
        _ if !is_founder => Err(ActionError::NotFounder { page }),
        FoundingState::Closing if done => Err(ActionError::FoundingAlreadyEnding { page }),
        FoundingState::Closing if applicants > 0 => {
            Err(ActionError::FoundingTakesNoFriends { page })
        }
        FoundingState::Open { places } if applicants > places as usize => {
            Err(ActionError::TooFewPlaces { page, applicants, places })
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_founder_admits_no_more_than_the_places() {
        let open = FoundingState::Open { places: 2 };
        let refusal = |state, is_founder, count, done| {
            let error =
                check_admission_allowed("club".into(), state, is_founder, count, done).err();
            error.map_or_default(|error| error.message().to_text())
        };
        assert_eq!(refusal(open, true, 2, false), "");
        assert!(
            refusal(open, true, 3, false)
                .starts_with("3 requests to join club, but it has 2 places")
        );
        assert!(refusal(open, false, 1, false).contains("only its founder"));
        assert!(refusal(FoundingState::Closing, true, 1, false).contains("is ending"));
        assert!(refusal(FoundingState::Closing, true, 0, true).contains("already ending"));
        assert_eq!(refusal(FoundingState::Ended, false, 9, false), "");
        assert!(refusal(FoundingState::Ended, true, 0, true).contains("no effect"));
    }
}
