//! Petitions: requests to a page by people who are not its participants (G13).

use super::{
    Change, Client, ClientError, NewRecord, Petition, PetitionList, Result, parse, propose::entry,
    signing,
};
use crate::{
    api::calls,
    control::shell_word::typed,
    governance::petition::{Asking, Petition as SignedPetition, Refusal, Refusing, edit::Edit},
    id::Id,
    key::SecretKey,
    page::{entry::Rdata, name::Owner},
    system,
};

/// Options of [`Client::request`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct RequestOptions {
    /// The signing key: its name, its `did:key`, or `demo:alice`. Default: the user's only key.
    pub key: Option<String>,
    /// A message for the page's participants.
    pub message: String,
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
        self.call_about_proposals(calls::refuse_petition(Rdata(refusal.bytes().into())))
    }

    /// Lists the waiting petitions to a page. With `all`, also the decided and expired petitions.
    ///
    /// # Errors
    /// If the page is not on this machine.
    pub fn petitions(&mut self, page: &str, all: bool) -> Result<PetitionList> {
        self.call_about_proposals(calls::petitions(page, all))
    }

    /// Lists the petitions that were made on this machine.
    ///
    /// # Errors
    /// If the node cannot be reached.
    pub fn own_petitions(&mut self) -> Result<Vec<Petition>> {
        self.call_about_proposals(calls::own_petitions())
    }

    /// Finds a petition by its id, or the first six or more digits.
    ///
    /// # Errors
    /// If this node has no such petition.
    pub fn petition(&mut self, id: &str) -> Result<Petition> {
        Ok(self.signed_petition(id)?.0)
    }

    /// Finds a petition, and verifies its author's signature.
    pub(super) fn signed_petition(&mut self, id: &str) -> Result<(Petition, SignedPetition)> {
        let prefix = parse::prefix(id).map_err(ClientError::invalid)?;
        let (petition, signed) = self.call_about_proposals(calls::petition(&prefix))?;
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
        client.call_about_proposals(calls::send_petition(Rdata(petition.bytes().into())))
    }
}
