//! Petitions: requests to a page by people who are not its participants (G13).

use std::time::Duration;

use super::{
    Change, Client, ClientError, NewRecord, ProposalState, Result, parse, propose::entry,
    report_fields as field, signing,
};
use crate::{
    api::calls,
    control::{report::PetitionReport, shell_word::typed, states},
    governance::petition::{Asking, Petition as SignedPetition, Refusal, Refusing, edit::Edit},
    id::Id,
    key::{PublicKey, SecretKey},
    page::{entry::Rdata, name::Owner},
    system,
};

/// A request for records, or to become a participant.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Petition {
    /// The petition's id.
    pub id: Id,
    /// The page that it is addressed to.
    pub page_id: Id,
    /// The key that signed it.
    pub author: PublicKey,
    /// The request in one line.
    pub summary: String,
    /// The requested records. A line starts with `-` (removed) or `+` (added).
    pub diff: Vec<String>,
    /// The author's message to the participants.
    pub message: String,
    /// The name under which the author wants to become a participant. `None` in a request for records.
    pub joins_as: Option<String>,
    /// How far the petition is.
    pub state: PetitionState,
    /// The proposal that a participant made from it.
    pub proposal: Option<Id>,
    /// The state of that proposal, if this node knows it.
    pub proposal_state: Option<ProposalState>,
    /// The participant who refused it.
    pub refused_by: Option<PublicKey>,
    /// The reason for the refusal, or empty.
    pub reason: String,
    /// The time until it expires without a decision.
    pub expires_in: Duration,
    pub(crate) report: PetitionReport,
}

/// The petitions to one page.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct PetitionList {
    /// The page's name.
    pub page: String,
    /// The petitions.
    pub petitions: Vec<Petition>,
}

/// Options of [`Client::request`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct RequestOptions {
    /// The signing key: its name, its `did:key`, or `demo:alice`. Default: the user's only key.
    pub key: Option<String>,
    /// A message for the page's participants.
    pub message: String,
}

/// The state of a [`Petition`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum PetitionState {
    /// No node of the page has responded yet. The daemon keeps sending it.
    OnItsWay,
    /// The page's nodes did not accept it.
    NotTaken,
    /// It waits for a participant.
    Waiting,
    /// A participant has proposed it.
    TakenUp,
    /// A participant has refused it.
    Refused,
    /// No participant decided in time.
    Expired,
    /// A state that only a newer daemon knows.
    Unknown,
}

impl PetitionState {
    pub(crate) fn of(word: &str) -> PetitionState {
        match states::PetitionState::parse(word) {
            Some(states::PetitionState::OnItsWay) => PetitionState::OnItsWay,
            Some(states::PetitionState::NotTaken) => PetitionState::NotTaken,
            Some(states::PetitionState::Waiting) => PetitionState::Waiting,
            Some(states::PetitionState::TakenUp) => PetitionState::TakenUp,
            Some(states::PetitionState::Refused) => PetitionState::Refused,
            Some(states::PetitionState::Expired) => PetitionState::Expired,
            None => PetitionState::Unknown,
        }
    }
}

impl Petition {
    pub(crate) fn of(report: PetitionReport) -> Result<Petition> {
        Ok(Petition {
            id: field::id(&report.id)?,
            page_id: field::id(&report.page_id)?,
            author: field::key(&report.author)?,
            summary: report.change.clone(),
            diff: report.diff.clone(),
            message: report.words.clone(),
            joins_as: report.joins_as.clone(),
            state: PetitionState::of(&report.state),
            proposal: report.operation.as_deref().and_then(Id::from_hex),
            proposal_state: report.operation_state.as_deref().map(ProposalState::of),
            refused_by: report.refused_by.as_deref().and_then(|key| PublicKey::parse(key).ok()),
            reason: report.reason.clone(),
            expires_in: Duration::from_secs(report.seconds_left),
            report,
        })
    }
}

impl Client {
    /// Sends a petition for a change of names to a page in which the key is not a participant.
    ///
    /// # Errors
    /// [`ClientError::AlreadyParticipant`], [`ClientError::Unchanged`], or if the change is not a valid `Set`, `Add`,
    /// `Delete` or `Link`.
    pub fn request(
        &mut self,
        page: &str,
        change: &Change,
        options: &RequestOptions,
    ) -> Result<Petition> {
        let key = signing::signer(self, options.key.as_deref())?;
        let draft = signing::drafted(self, page, &key.public(), Vec::new(), 0)?;
        if draft.takes_part {
            let (key, name) = (key.public().to_string(), draft.name.to_string());
            return Err(ClientError::AlreadyParticipant {
                key,
                page: name,
                command_page: typed(page).to_string(),
            });
        }
        let adds = matches!(change, Change::Add(_));
        let petitioner = Petitioner { page, key, message: &options.message, adds };
        match change {
            Change::Set(record) | Change::Add(record) => {
                let NewRecord { name, rtype, data, ttl } = record;
                let owner = entry::owner(self, &draft.name, name)?;
                let data = entry::typed(self, *rtype, data, &draft.name)?;
                let edit = if adds { entry::add } else { entry::set };
                petitioner.submit(self, owner, |sets| edit(sets, *rtype, *ttl, data.clone()))
            }
            Change::Delete { name, rtype } => {
                let owner = entry::owner(self, &draft.name, name)?;
                petitioner.submit(self, owner, |sets| entry::delete(sets, *rtype))
            }
            Change::Link { label, subpage } => {
                let subpage = page_id(subpage).map_err(ClientError::invalid)?;
                let owner = entry::owner(self, &draft.name, label)?;
                petitioner.submit(self, owner, |sets| entry::link(sets, subpage))
            }
            _ => Err(ClientError::invalid(
                "a petition can only set, add or delete records, or link a subpage",
            )),
        }
    }

    /// Sends a petition for any edit of the records at `owner`.
    pub(crate) fn request_edit(
        &mut self,
        page: &str,
        owner: Owner,
        key: SecretKey,
        message: &str,
        edit: &dyn Fn(&mut entry::Sets) -> Result<()>,
    ) -> Result<Petition> {
        Petitioner { page, key, message, adds: false }.submit(self, owner, edit)
    }

    /// Refuses a petition, as a participant of its page. `id` is its id, or the first six or more digits.
    ///
    /// # Errors
    /// If the reason is empty, the petition is unknown or decided, or the key is not a participant.
    pub fn refuse_petition(
        &mut self,
        id: &str,
        reason: &str,
        key: Option<&str>,
    ) -> Result<Petition> {
        check_reason(reason)?;
        let key = signing::signer(self, key)?;
        self.refuse_petition_with(id, reason, &key)
    }

    /// [`Client::refuse_petition`] with an unlocked key.
    pub(crate) fn refuse_petition_with(
        &mut self,
        id: &str,
        reason: &str,
        key: &SecretKey,
    ) -> Result<Petition> {
        check_reason(reason)?;
        let (_, petition) = self.signed_petition(id)?;
        let refusing = Refusing {
            participant: key.public().raw(),
            petition: petition.id(),
            words: reason.to_owned(),
        };
        let refusal = Refusal::sign(&petition.page(), &refusing, key).map_err(|refusal| {
            ClientError::refused(format!("the petition cannot be refused: {refusal}"))
        })?;
        Petition::of(self.call(calls::refuse_petition(Rdata(refusal.bytes().into())))?)
    }

    /// Lists the waiting petitions to a page. With `all`, also the decided and expired petitions.
    ///
    /// # Errors
    /// If the page is not on this machine.
    pub fn petitions(&mut self, page: &str, all: bool) -> Result<PetitionList> {
        let (page, petitions) = self.call(calls::petitions(page, all))?;
        let petitions = petitions.into_iter().map(Petition::of).collect::<Result<_>>()?;
        Ok(PetitionList { page, petitions })
    }

    /// Lists the petitions that were made on this machine.
    ///
    /// # Errors
    /// If the node cannot be reached.
    pub fn own_petitions(&mut self) -> Result<Vec<Petition>> {
        self.call(calls::own_petitions())?.into_iter().map(Petition::of).collect()
    }

    /// Finds a petition by its id, or the first six or more digits.
    ///
    /// # Errors
    /// If this node has no such petition.
    pub fn petition(&mut self, id: &str) -> Result<Petition> {
        Petition::of(self.signed_petition(id)?.0)
    }

    /// Finds a petition, and verifies its author's signature.
    pub(super) fn signed_petition(&mut self, id: &str) -> Result<(PetitionReport, SignedPetition)> {
        let prefix = parse::prefix(id).map_err(ClientError::invalid)?;
        let (petition, signed) = self.call(calls::petition(&prefix))?;
        let signed = SignedPetition::admit(&signed.0).map_err(|refusal| {
            ClientError::refused(format!(
                "the petition {} is not valid: \
                 {refusal}",
                petition.id
            ))
        })?;
        Ok((petition, signed))
    }
}

fn check_reason(reason: &str) -> Result<()> {
    match reason.trim().is_empty() {
        true => Err(ClientError::invalid(
            "the reason is empty. Give a reason for the petition's author to read",
        )),
        false => Ok(()),
    }
}

/// Parses a whole page id.
pub(crate) fn page_id(text: &str) -> Result<Id, String> {
    Id::from_hex(text)
        .ok_or_else(|| format!("`{text}` is not a page id: expected 64 digits 0-9 a-f"))
}

/// A page, and the identity that petitions it.
struct Petitioner<'a> {
    page: &'a str,
    key: SecretKey,
    message: &'a str,
    /// Whether the edit adds a record, also to records that appear while the petition waits.
    adds: bool,
}

impl Petitioner<'_> {
    /// Signs and submits a petition for an edit of the entry at `owner`.
    fn submit(
        &self,
        client: &mut Client,
        owner: Owner,
        edit: impl Fn(&mut entry::Sets) -> Result<()>,
    ) -> Result<Petition> {
        let draft =
            signing::drafted(client, self.page, &self.key.public(), vec![owner.clone()], 0)?;
        let entry = entry::edited(&draft, owner, edit)?;
        let (_, seen) = draft.entries.first().ok_or(ClientError::UnexpectedResponse)?;
        let words = Edit::between(seen, &entry.sets, self.adds).words(self.message);
        let asking = Asking {
            author: self.key.public().raw(),
            owner: entry.owner,
            sets: entry.sets,
            created: system::now(),
            words,
        };
        let petition =
            SignedPetition::sign(&draft.page, &asking, &self.key).map_err(|refusal| {
                ClientError::refused(format!("the petition is not valid: {refusal}"))
            })?;
        Petition::of(client.call(calls::send_petition(Rdata(petition.bytes().into())))?)
    }
}

#[cfg(test)]
pub mod tests {
    use super::*;

    /// A stranger's petition to ff.ct., in one of its states.
    pub fn petition(id: u8, state: &str) -> PetitionReport {
        let alice = crate::demo::key("alice").unwrap().public().to_string();
        let stranger = SecretKey::from_seed(&[9; 32]).public().to_string();
        PetitionReport {
            id: format!("{id:02x}").repeat(32),
            page: "ff.ct.".to_owned(),
            page_id: "00".repeat(32),
            author: stranger,
            owner: "friend".to_owned(),
            change: "set friend A".to_owned(),
            diff: vec!["+ friend 3600 A 192.0.2.7".to_owned()],
            words: "for our\nclub".to_owned(),
            joins_as: None,
            created: 0,
            received: 0,
            source: "local".to_owned(),
            state: state.to_owned(),
            operation: (state == "taken up").then(|| "ab".repeat(32)),
            operation_state: (state == "taken up").then(|| "open".to_owned()),
            final_from: None,
            refused_by: (state == "refused").then_some(alice),
            reason: if state == "refused" { "that is ours".to_owned() } else { String::new() },
            expires: 14 * 86_400,
            seconds_left: 14 * 86_400,
            hosts: Vec::new(),
        }
    }

    #[test]
    fn a_report_becomes_a_typed_petition() {
        let taken = Petition::of(petition(1, "taken up")).unwrap();
        assert_eq!(
            (taken.state, taken.proposal_state),
            (PetitionState::TakenUp, Some(ProposalState::Open))
        );
        assert_eq!(taken.proposal, Id::from_hex(&"ab".repeat(32)));
        assert_eq!(
            Petition::of(petition(1, "from the future")).unwrap().state,
            PetitionState::Unknown
        );
        assert!(Petition::of(PetitionReport { id: "x".into(), ..petition(1, "waiting") }).is_err());
    }
}
