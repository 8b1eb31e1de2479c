//! Replaces the user's own key with a new key, in every club of the user (G4).
//!
//! The file `recovery` records a replacement that is under way. Without it no command switches to the new key, and the user runs
//! `djdns host CLUB --as NAME-new`. The old key's file is kept with the ending `.replaced`, to propose the replacement in a club that
//! arrives later.

use djdns_api::{
    change::{ChangeContent, OperationEffect},
    control::calls,
    report::StorageReason,
    sentence::ReviewPayload,
};
use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
};
use djdns_governance::{operation, operation::RosterChange, petition::is_namesake};
use djdns_page::name::Name;

use super::{
    actions::Identity,
    copies::{self, PendingReplacement},
    people::AddressBook,
    retired::{
        RetiredKey,
        actions::{KeyProposal, OldAndNewKey, RetirementProgress},
        review::TheftAnswers,
    },
    ring::{Keyring, StoredKey},
    standing::is_indispensable,
};
use crate::{Change, Choice, Client, ClientError, HostOptions, Result, pages::lookup, signing};

/// Follows the name of the old key in the name of the new key, while both are in use.
const NEW_KEY_SUFFIX: &str = "-new";

/// The result of [`Client::replace_key`].
#[derive(Clone, Debug)]
pub struct ReplacedKey {
    /// The new key.
    pub new: Identity,
    /// One proposal for each club.
    pub proposals: Vec<KeyProposal>,
}

impl Client {
    /// Creates a new key, and proposes in each of the user's clubs that it replaces the key with this name, or the user's only
    /// key. The new key gets the passphrase of the old key. A second call repeats the proposals with the same new key.
    pub fn replace_key(&mut self, name: Option<&str>) -> Result<ReplacedKey> {
        self.replace_key_with_answers(name, &TheftAnswers::default())
    }

    /// [`Client::replace_key`] with what the user says about her machines.
    pub fn replace_key_with_answers(
        &mut self,
        name: Option<&str>,
        answers: &TheftAnswers,
    ) -> Result<ReplacedKey> {
        self.finish_key_replacements()?;
        let ring = Keyring::open(self)?;
        let pending = copies::read_recovery_state(self).replacements;
        let retired = self.retired_keys().keys;
        let last = pending.last().map(|row| row.old).or(retired.last().map(|key| key.old));
        let unfinished = last.map(|old| ring.find_by_public_key(&old)).transpose()?.flatten();
        let old = match (name, unfinished) {
            (Some(name), _) => ring.get(name)?,
            (None, Some(old)) => old,
            (None, None) => match self.sole_member_key_name() {
                Some(name) => ring.get(&name)?,
                None => ring.sole_key("Give the name of the key to replace".into())?,
            },
        };
        let old_key = old.file.public();

        let known = retired.into_iter().find(|key| key.old == old_key);
        let successor = known.as_ref().map(|key| key.new);
        let mut retired = known.unwrap_or_else(|| RetiredKey::new(old_key));
        let review = self.audit_retired_key(&mut retired)?;
        if review.old_clubs.is_empty() && retired.remaining_grants(&review).is_empty() {
            return Err(ClientError::refused(format!(
                "the key `{}` is not a member of any club on this machine, so nothing was replaced",
                old.name
            )));
        }
        self.ask_about_suspects(&mut retired, &review, answers)?;

        let mut passphrase = None;
        if old.file.is_encrypted() {
            passphrase = Some(self.ask_passphrase(&old.name)?);
        }
        let unlock = |stored: &StoredKey| {
            let phrase = passphrase.as_ref().map_or("", |phrase| phrase.as_str());
            let wrong = |_| ClientError::WrongPassphrase { path: stored.path.clone() };
            stored.file.unlock(phrase).map_err(wrong)
        };
        let old_secret = unlock(&old)?;
        let earlier =
            pending.iter().find(|row| row.old == old_key).map(|row| row.new).or(successor);
        let new = match earlier.map(|new| ring.find_by_public_key(&new)).transpose()?.flatten() {
            Some(new) => new,
            None => {
                let name = ring.find_available_name(&format!("{}{NEW_KEY_SUFFIX}", old.name));
                ring.get(&self.new_key(&name, passphrase.clone())?.name)?
            }
        };
        let pair = OldAndNewKey { old: Some(old_secret), new: unlock(&new)? };

        retired.new = pair.new.public();
        self.store_retired_key(&retired)?;
        let mut progress = RetirementProgress::default();
        self.retire_key(&mut retired, &review, &pair, &mut progress)?;

        let replaced =
            ReplacedKey { new: Identity::from_stored_key(new), proposals: progress.proposals };
        progress.failure.map_or(Ok(replaced), Err)
    }

    pub(super) fn propose_new_key(
        &mut self,
        id: Id,
        old: &SecretKey,
        new: &SecretKey,
    ) -> Result<KeyProposal> {
        let page = id.to_string();
        let old_key = old.public();
        let info = self.page_info(&page)?;
        let seat = info.find_member(&old_key);
        let name = seat.and_then(|seat| seat.name.clone());
        copies::store_recovery_state(self, |state| {
            state.replacements.retain(|row| (row.page, row.old) != (id, old_key));
            let new = new.public();
            state.replacements.push(PendingReplacement { page: id, old: old_key, new, name });
        })?;
        let change = Change::ReplaceParticipant {
            old: old_key.into(),
            new: new.public().into(),
            acceptance: operation::write_acceptance(&operation::accept(&id, new)),
        };
        let proposal = self.propose_without_vote(&page, &change, old)?.id;
        self.vote_with_key(&page, &[proposal.to_string()], Choice::Approve, "", old)?;
        let sealing = seat.and_then(|seat| seat.sealing_node);
        let is_elsewhere = sealing.is_some() && sealing != self.node_key();
        Ok(KeyProposal {
            page: info.summary.name.clone(),
            id: proposal,
            needs_other_machine: is_elsewhere && is_indispensable(&info, &old_key),
        })
    }

    /// Completes the proposals of [`Client::replace_key`] that have become final, and returns the names of their clubs.
    pub fn finish_key_replacements(&mut self) -> Result<Vec<Name>> {
        let finished = self.finish_replacements_with(None)?;

        if let Err(error) = self.continue_key_retirement() {
            tracing::debug!("the old keys were not reviewed: {error}");
        }
        Ok(finished)
    }

    /// Completes the proposals that have become final. `unlocked` is a new key that has a passphrase.
    pub(crate) fn finish_replacements_with(
        &mut self,
        unlocked: Option<&SecretKey>,
    ) -> Result<Vec<Name>> {
        let mut finished = Vec::new();
        for row in copies::read_recovery_state(self).replacements {
            let page = row.page.to_string();
            let draft = signing::fetch_draft_unchecked(self, &page, &row.new, Vec::new(), 0).ok();
            let Some(draft) = draft.filter(|draft| draft.takes_part) else { continue };
            let Some(new) = Keyring::open(self)?.find_by_public_key(&row.new)? else { continue };

            let secret = unlocked.filter(|key| key.public() == row.new).cloned();
            let needs_node = draft.presence.as_ref().is_none_or(|own| own.node.is_empty());
            match secret.or_else(|| new.file.secret()) {
                Some(secret) => {
                    let sealing = self.register_retained_machines(row.page, &secret)?;
                    let other = sealing.filter(|node| draft.node != Some(node.raw()));
                    let options = HostOptions { node: other.map(Into::into), ..Default::default() };
                    if needs_node {
                        self.host_with_key(&page, &options, &secret)?;
                    }
                }
                None if needs_node => continue,
                None => {}
            }

            if self.list_clubs_of_key(&row.old)?.is_empty() {
                self.activate_new_key(&row.old, &new)?;
            }
            copies::update_recovery_state(self, |state| {
                state.replacements.retain(|other| *other != row);
            });
            finished.push(draft.name);
        }
        Ok(finished)
    }

    /// Sets an old key aside, if it is in use, and gives its name to the new key.
    pub(super) fn activate_new_key(&self, old: &PublicKey, new: &StoredKey) -> Result<()> {
        let ring = Keyring::open(self)?;
        let Some(old) = ring.find_by_public_key(old)? else { return Ok(()) };
        ring.archive_key(&old)?;

        // The new key has its name already if the old key was recovered again, for a further page.
        if new.name.contains(NEW_KEY_SUFFIX) {
            ring.rename(new, &old.name)?;
        }
        Ok(())
    }

    /// Moves a name that the user gave to a friend's key to the key that has replaced it. Otherwise the friend would have a
    /// namesake for ever. `chosen` are the keys of all members, with the names that they give themselves.
    pub fn move_names_to_new_keys(&mut self, chosen: &[(PublicKey, String)]) {
        let Ok(mut people) = AddressBook::open(self) else { return };
        for (old, name) in people.rows.clone() {
            let mut namesakes = chosen.iter().filter(|(_, own)| is_namesake(own, &name));

            if chosen.iter().all(|(key, _)| *key != old)
                && let Some(&(new, _)) =
                    namesakes.find(|(new, _)| self.has_replaced_key(&old, new).unwrap_or(false))
                && let Err(error) = people.forget(&name).and_then(|_| people.set_name(new, &name))
            {
                tracing::debug!("the name of {new} is not stored: {error}");
            }
        }
    }

    /// Whether a key has become a member of one of the user's pages by replacing `old`.
    fn has_replaced_key(&mut self, old: &PublicKey, new: &PublicKey) -> Result<bool> {
        let replaces = |effect: &OperationEffect| {
            matches!(effect, OperationEffect::Roster(roster)
                if matches!(&roster.change, RosterChange::Replace(keys) if keys.old == old.raw()))
        };
        for page in self.list_clubs_of_key(new)? {
            let page = page.to_string();
            let presence =
                signing::fetch_draft_unchecked(self, &page, new, Vec::new(), 0)?.presence;
            let joined_by = presence.map_or_default(|own| own.joined_by);
            let reviews = self.call(calls::ReviewChanges {
                page: page.clone(),
                ids: joined_by,
                viewers: Vec::new(),
            })?;
            let ReviewPayload::Data(changes) = reviews else { continue };
            for change in changes {
                if matches!(change.content, ChangeContent::Operations(all) if all.listed.iter().any(replaces))
                {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// The pages in which a key takes part, among the pages that the user chose to keep.
    pub fn list_clubs_of_key(&mut self, key: &PublicKey) -> Result<Vec<Id>> {
        let own = self.call(calls::ListPagesOfKeys { keys: vec![key.raw()] })?;
        let mut pages = lookup::list_current_pages(self)?;
        pages.retain(|page| {
            !page.demonstration
                && page.kept.is_some_and(StorageReason::is_users_choice)
                && own.contains(&page.page_id)
        });
        Ok(pages.into_iter().map(|page| page.page_id).collect())
    }
}
