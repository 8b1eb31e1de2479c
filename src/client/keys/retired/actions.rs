//! Ends or moves what an old key and the stolen machines hold, now and on pages that arrive later.
//!
//! The thief has the old key too. So that key only proposes and requests, and people decide.

use super::{
    Listing, ROWS_MAX, RetiredKey, Subject,
    review::{Review, TheftAnswers, can_be_proposed_to_end},
};
use crate::{
    api::{
        grants::{Ending, Grant, GrantPage, Holder, Right},
        report::PageSummary,
    },
    client::{
        Change, Choice, Client, ClientError, ProposeOptions, Result,
        grants::remove_records,
        hooks::ClientHooks,
        keys::{
            copies,
            ring::{Keyring, StoredKey},
            standing::{is_in_sync, is_indispensable},
        },
        machine_list::list_machine,
        pages::lookup,
        presence::update_node,
        propose::{entry::Sets, plan::Plan},
    },
    governance::owners::{OwnerRecord, direct, owner_record_name},
    hooks::Features,
    id::Id,
    key::{PublicKey, SecretKey},
    page::{
        codec,
        name::{Name, Owner},
    },
    text::{bare, old_key},
};

/// The reason that voters and moderators read.
const REASON: &str =
    "I am replacing my key, which a thief may have. Please check with me in person";

/// A proposal to replace the user's key in one club.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct KeyProposal {
    /// The club's name.
    pub page: Name,
    /// The proposal's id.
    pub id: Id,
    /// Whether the proposal cannot become final without another machine, which seals for the user.
    pub needs_other_machine: bool,
}

/// The unlocked keys of a replacement. The old key is missing if its file is gone.
pub(crate) struct KeyPair {
    pub old: Option<SecretKey>,
    pub new: SecretKey,
}

/// Where a new key takes over from an old key.
#[derive(Default)]
pub(crate) struct Progress {
    pub proposals: Vec<KeyProposal>,
    /// The first failure to propose the new key.
    pub failure: Option<ClientError>,
}

impl Client {
    /// Repeats what has failed for the user's old keys, with new answers about their machines.
    ///
    /// # Errors
    /// If no key was replaced here, a key cannot be unlocked, or an answer is invalid.
    pub(crate) fn resume_key_replacement(
        &mut self,
        answers: &TheftAnswers,
    ) -> Result<Vec<KeyProposal>> {
        let all = self.retired_keys().keys;
        let mut unmatched = None;
        let mut is_answered = false;
        let mut progress = Progress::default();

        for mut key in all {
            let review = self.review_key(&mut key)?;
            match self.ask_about_suspects(&mut key, &review, answers) {
                Ok(()) => is_answered = true,
                // The answer may be about the machine of another old key.
                Err(error) => {
                    unmatched = Some(error);
                    continue;
                }
            }
            self.store_retired_key(&key)?;

            let pair = self.unlock_pair(&key)?;
            self.finish_replacements_with(Some(&pair.new))?;
            let review = self.review_key(&mut key)?;
            self.retire(&mut key, &review, &pair, &mut progress)?;
        }

        if !is_answered {
            let nothing = || ClientError::not_found("you have replaced no key on this machine");
            return Err(unmatched.unwrap_or_else(nothing));
        }
        progress.failure.map_or(Ok(progress.proposals), Err)
    }

    /// Whether an old key of the user, which is no longer in use, is still a member of a page.
    pub(crate) fn has_retired_member(&mut self, page: Id) -> bool {
        let Ok(ring) = Keyring::open(self) else { return false };

        self.retired_keys().keys.iter().any(|key| {
            ring.set_aside_key(&key.old).is_some()
                && self.clubs_of(&key.old).is_ok_and(|clubs| clubs.contains(&page))
        })
    }

    /// The files of the old key, if it still exists, and of the new key.
    fn stored_pair(&self, key: &RetiredKey) -> Result<(Option<StoredKey>, StoredKey)> {
        let ring = Keyring::open(self)?;
        let old = ring.of(&key.old)?.or_else(|| ring.set_aside_key(&key.old));
        let new = ring.of(&key.new)?.ok_or_else(|| ring.missing(Some(&key.new.to_string())))?;
        Ok((old, new))
    }

    /// Asks for the passphrase once, because a new key gets the passphrase of the old key.
    fn unlock_pair(&mut self, key: &RetiredKey) -> Result<KeyPair> {
        let (old, new) = self.stored_pair(key)?;

        let mut passphrase = None;
        if new.file.is_encrypted() || old.as_ref().is_some_and(|old| old.file.is_encrypted()) {
            passphrase = Some(self.ask_passphrase(&new.name)?);
        }

        let phrase = passphrase.as_ref().map_or("", |phrase| phrase.as_str());
        let unlock = |stored: &StoredKey| {
            let wrong = |_| ClientError::WrongPassphrase { path: stored.path.clone() };
            stored.file.unlock(phrase).map_err(wrong)
        };
        Ok(KeyPair { old: old.as_ref().map(unlock).transpose()?, new: unlock(&new)? })
    }

    /// Tries to end every grant that remains, also after an earlier attempt.
    pub(crate) fn retire(
        &mut self,
        key: &mut RetiredKey,
        review: &Review,
        pair: &KeyPair,
        progress: &mut Progress,
    ) -> Result<()> {
        key.attempts.clear();
        key.reviewed = None;
        self.end_remaining(key, review, pair, &|_, _| true, progress);
        self.store_retired_key(key)?;

        for page in &review.new_clubs {
            self.list_kept_machines(*page, &pair.new)?;
        }
        Ok(())
    }

    /// Continues to retire the user's old keys if a page has arrived or changed. A key with a passphrase waits for the user.
    pub(crate) fn continue_retiring(&mut self) -> Result<()> {
        let all = self.retired_keys().keys;
        if all.is_empty() {
            return Ok(());
        }

        let pages = lookup::all(self)?;
        let is_synced = |page: Id| {
            let summary = pages.iter().find(|summary| summary.page_id == page.to_string());
            summary.and_then(|summary| summary.alongside.as_ref()).is_some_and(is_in_sync)
        };

        for mut key in all {
            if key.reviewed.is_some_and(|(seen, is_done)| seen == digest(&pages, is_done)) {
                continue;
            }

            let read = key.clone();
            let review = self.review_key(&mut key)?;
            let (old, new) = self.stored_pair(&key)?;
            if let Some(secret) = new.file.secret() {
                let pair = KeyPair { old: old.and_then(|old| old.file.secret()), new: secret };
                let mut progress = Progress::default();
                // A key that has signed elsewhere must first see those statements (P5, G11).
                let owners = [key.old, key.new];
                let is_ready = |grant: &Grant, page| {
                    // A thief can list another member's machine. Only the user's own command touches that member's grants.
                    let is_own = grant.people.iter().any(|person| owners.contains(person));
                    is_synced(page) && (is_own || grant.people.is_empty())
                };
                self.end_remaining(&mut key, &review, &pair, &is_ready, &mut progress);

                for proposal in progress.proposals {
                    let club = bare(&proposal.page);
                    self.note(format!("you proposed to replace your old key in {club} too"));
                }
            }

            let is_done = key.remaining(&review).is_empty();
            if is_done && review.old_clubs.is_empty() && copies::read(self).replacements.is_empty()
            {
                self.take_old_keys_place(&key.old, &new)?;
            }
            key.reviewed = Some((digest(&pages, is_done), is_done));
            self.store_unless_changed(&read, &key)?;
        }
        Ok(())
    }

    /// Tries once to end each remaining grant on the pages that are ready. A failure is a warning, and `status` lists the grant.
    fn end_remaining(
        &mut self,
        key: &mut RetiredKey,
        review: &Review,
        pair: &KeyPair,
        is_ready: &dyn Fn(&Grant, Id) -> bool,
        progress: &mut Progress,
    ) {
        let remaining = key.remaining(review);
        let current: Vec<Id> = remaining.iter().map(|grant| key.attempt(review, grant)).collect();
        key.attempts.retain(|(attempt, _)| current.contains(attempt));

        for grant in remaining.iter().filter(|grant| grant.right.ending() == Ending::OnThisMachine) {
            match (Features::end_local_grant(self, grant), &grant.right) {
                (Ok(true), Right::AgentTasks { agent }) => {
                    self.note(old_key::agent_closed(agent, &key.new));
                }
                (Ok(_), _) => {}
                // `status` still lists the grant.
                (Err(error), _) => self.warn(error),
            }
        }

        // The old key needs its seat for everything else.
        let (votes, others): (Vec<&Grant>, Vec<&Grant>) =
            remaining.into_iter().partition(|grant| matches!(grant.right, Right::Vote { .. }));

        for grant in others.into_iter().chain(votes).filter(|grant| can_be_proposed_to_end(grant)) {
            let attempt = key.attempt(review, grant);
            let is_tried = key.attempts.iter().any(|(tried, _)| *tried == attempt);
            let page = grant.page.as_ref().filter(|page| !is_tried && is_ready(grant, page.id));
            let Some(page) = page else { continue };

            let is_vote = matches!(grant.right, Right::Vote { .. });
            if !is_vote && key.attempts.len() >= ROWS_MAX {
                continue;
            }

            let result = self.retire_grant(grant, page, review, pair);
            key.attempts.push((attempt, result.is_ok()));
            match result {
                Ok(proposal) => progress.proposals.extend(proposal),
                Err(error) if is_vote && progress.failure.is_none() => {
                    progress.failure = Some(error);
                }
                Err(error) => self.warn(format!("in {}: {error}", bare(&page.name))),
            }
        }
    }

    /// Returns the proposal if it replaces the key.
    fn retire_grant(
        &mut self,
        grant: &Grant,
        page: &GrantPage,
        review: &Review,
        pair: &KeyPair,
    ) -> Result<Option<KeyProposal>> {
        let old = || {
            pair.old.as_ref().ok_or_else(|| {
                ClientError::refused(
                    "your old key is needed, and is not on this machine\n\
                     Join that page with the recovery code of the old key",
                )
            })
        };
        let member = if review.new_clubs.contains(&page.id) {
            Some(&pair.new)
        } else if review.old_clubs.contains(&page.id) {
            Some(old()?)
        } else {
            None
        };
        let selector = page.id.to_string();
        let owner = |name: &Name| name.relative_to(&page.name).map_err(ClientError::invalid);

        match (&grant.right, grant.holder) {
            (Right::Vote { .. }, _) => {
                return self.propose_new_key(page.id, old()?, &pair.new).map(Some);
            }
            (Right::Machine { .. }, Holder::Node(node)) => {
                let is_old = pair.old.as_ref().is_some_and(|old_key| grant.people == [old_key.public()]);
                self.remove_stolen_machine(
                    &selector,
                    node,
                    if is_old { old()? } else { &pair.new },
                )?;
            }
            (Right::OwnedName { name }, _) => {
                let record = owner_record_name(&owner(name)?, &page.name);
                let record = record.ok_or(ClientError::UnexpectedResponse)?;
                let heir = OwnerRecord::from_key(pair.new.public()).to_record_sets();
                let hand_over = |sets: &mut Sets| {
                    *sets = match member {
                        Some(_) => direct::rewrite_owner_record(sets, heir.clone()),
                        None => heir.clone(),
                    };
                    Ok(())
                };
                let signer = member.map_or_else(old, Ok)?;
                self.edit_or_request(page, record, signer, &hand_over)?;
            }
            (Right::ClaimedName { name, .. }, _) => match member {
                Some(key) => {
                    let unlink = Change::Unlink { label: name.to_string() };
                    let id = self.propose_without_vote(&selector, &unlink, key)?.id;
                    self.vote_with(&selector, &[id.to_string()], Choice::Approve, REASON, key)?;
                }
                None => {
                    let unlink = |sets: &mut Sets| {
                        sets.clear();
                        Ok(())
                    };
                    self.edit_or_request(page, owner(name)?, old()?, &unlink)?;
                }
            },
            (Right::Service { name } | Right::Agent { name }, _) => {
                let remove = |sets: &mut Sets| {
                    remove_records(sets, grant);
                    Ok(())
                };
                let signer = member.map_or_else(old, Ok)?;
                self.edit_or_request(page, owner(name)?, signer, &remove)?;
            }
            _ => {}
        }
        Ok(None)
    }

    fn edit_or_request(
        &mut self,
        page: &GrantPage,
        owner: Owner,
        key: &SecretKey,
        edit: &dyn Fn(&mut Sets) -> Result<()>,
    ) -> Result<()> {
        let options = ProposeOptions { reason: Some(REASON.to_owned()), ..Default::default() };
        Plan::with_key(self, &page.id.to_string(), key, &options)?
            .submit(self, &owner, edit)
            .map(drop)
    }

    /// A thief may run the machine, which could fork the page. So its sealing moves at once only if no seal is possible without it.
    fn remove_stolen_machine(
        &mut self,
        page: &str,
        node: PublicKey,
        key: &SecretKey,
    ) -> Result<()> {
        let is_needed = is_indispensable(&self.page_report(page)?, &key.public());
        if is_needed && self.remove_machine_with(page, node, true, key).is_ok() {
            return Ok(());
        }

        self.remove_machine_with(page, node, false, key).map(drop)
    }

    /// Lists the machines that the user has kept for a new key that has become a member. Returns the one that sealed before.
    pub(crate) fn list_kept_machines(
        &mut self,
        page: Id,
        new: &SecretKey,
    ) -> Result<Option<PublicKey>> {
        let mut all = self.retired_keys().keys;
        all.retain(|key| key.new == new.public());
        let read = all.clone();

        let mut kept: Vec<(PublicKey, Listing)> = Vec::new();
        for suspect in all.iter_mut().flat_map(|key| &mut key.suspects) {
            if let (Subject::Machine(node), Some(false)) = (&suspect.subject, suspect.is_stolen) {
                let due = suspect.listings.extract_if(.., |listing| listing.page == page);
                kept.extend(due.map(|listing| (*node, listing)));
            }
        }

        if kept.iter().any(|(_, listing)| listing.name.is_some()) {
            update_node(self, &page.to_string(), new, &mut |draft, presence| {
                for (node, listing) in &kept {
                    if let Some(name) = &listing.name {
                        let stamp = presence.sequence;
                        list_machine(draft, presence, &node.raw(), name, stamp);
                    }
                }
                Ok(())
            })?;
        }

        read.iter().zip(&all).try_for_each(|(read, key)| self.store_unless_changed(read, key))?;
        Ok(kept.iter().find(|(_, listing)| listing.is_sealing).map(|(node, _)| *node))
    }
}

/// Changes when a page arrives or gets in sync. Until everything is done, it also changes with each seal.
fn digest(pages: &[PageSummary], is_done: bool) -> Id {
    let state = |page: &PageSummary| {
        let is_synced = page.alongside.as_ref().is_some_and(is_in_sync);
        (page.page_id.clone(), is_synced, if is_done { 0 } else { page.height })
    };

    Id::hash(&[&codec::encode(&pages.iter().map(state).collect::<Vec<_>>())])
}
