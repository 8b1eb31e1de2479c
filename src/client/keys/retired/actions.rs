//! Ends or moves what an old key and the stolen machines hold, now and on pages that arrive later.
//!
//! The thief has the old key too. So that key only proposes and requests, and people decide.

use djdns_api::{
    grants::{AccessGrant, GrantHolder, GrantPage, GrantedRight, RevocationMethod},
    report::PageSummary,
    text::{display_domain, old_key, omissions},
};
use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    util::message::message,
};
use djdns_governance::owners::{OwnerRecord, direct, owner_record_name};
use djdns_page::{
    codec,
    name::{Name, Owner},
};

use super::{
    MachineListing, ROWS_MAX, RetiredKey, SuspectKind,
    review::{OldKeyAudit, TheftAnswers, is_revocable_by_proposal},
};
use crate::{
    Change, Choice, Client, ClientError, ProposeOptions, Result,
    keys::{
        copies,
        ring::{Keyring, StoredKey},
        standing::{is_in_sync, is_indispensable},
    },
    machine_list::add_machine,
    pages::lookup,
    presence::update_sealing_node,
    propose::{entry::EntryRecordSets, plan::EditPlan},
};

/// The reason that voters and moderators read.
const REVOCATION_REASON: &str =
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
pub(crate) struct OldAndNewKey {
    pub old: Option<SecretKey>,
    pub new: SecretKey,
}

/// Where a new key takes over from an old key.
#[derive(Default)]
pub(crate) struct RetirementProgress {
    pub proposals: Vec<KeyProposal>,
    /// The first failure to propose the new key.
    pub failure: Option<ClientError>,
}

impl Client {
    /// Repeats what has failed for the user's old keys, with new answers about their machines.
    ///
    /// # Errors
    /// If no key was replaced here, a key cannot be unlocked, or an answer is invalid.
    pub fn resume_key_replacement(&mut self, answers: &TheftAnswers) -> Result<Vec<KeyProposal>> {
        let all = self.retired_keys().keys;
        let mut unmatched = None;
        let mut is_answered = false;
        let mut progress = RetirementProgress::default();

        for mut key in all {
            let review = self.audit_retired_key(&mut key)?;
            match self.ask_about_suspects(&mut key, &review, answers) {
                Ok(()) => is_answered = true,
                // The answer may be about the machine of another old key.
                Err(error) => {
                    unmatched = Some(error);
                    continue;
                }
            }
            self.store_retired_key(&key)?;

            let pair = self.unlock_old_and_new_key(&key)?;
            self.finish_replacements_with(Some(&pair.new))?;
            let review = self.audit_retired_key(&mut key)?;
            self.retire_key(&mut key, &review, &pair, &mut progress)?;
        }

        if !is_answered {
            let nothing = || ClientError::not_found("you have replaced no key on this machine");
            return Err(unmatched.unwrap_or_else(nothing));
        }
        progress.failure.map_or(Ok(progress.proposals), Err)
    }

    /// Whether an old key of the user, which is no longer in use, is still a member of a page.
    pub fn has_retired_member(&mut self, page: Id) -> bool {
        let Ok(ring) = Keyring::open(self) else { return false };

        self.retired_keys().keys.iter().any(|key| {
            ring.find_archived_key(&key.old).is_some()
                && self.list_clubs_of_key(&key.old).is_ok_and(|clubs| clubs.contains(&page))
        })
    }

    /// The files of the old key, if it still exists, and of the new key.
    fn load_old_and_new_key(&self, key: &RetiredKey) -> Result<(Option<StoredKey>, StoredKey)> {
        let ring = Keyring::open(self)?;
        let old = ring.find_by_public_key(&key.old)?.or_else(|| ring.find_archived_key(&key.old));
        let new = ring
            .find_by_public_key(&key.new)?
            .ok_or_else(|| ring.missing_key_error(Some(&key.new.to_string())))?;
        Ok((old, new))
    }

    /// Asks for the passphrase once, because a new key gets the passphrase of the old key.
    fn unlock_old_and_new_key(&mut self, key: &RetiredKey) -> Result<OldAndNewKey> {
        let (old, new) = self.load_old_and_new_key(key)?;

        let mut passphrase = None;
        if new.file.is_encrypted() || old.as_ref().is_some_and(|old| old.file.is_encrypted()) {
            passphrase = Some(self.ask_passphrase(&new.name)?);
        }

        let phrase = passphrase.as_ref().map_or("", |phrase| phrase.as_str());
        let unlock = |stored: &StoredKey| {
            let wrong = |_| ClientError::WrongPassphrase { path: stored.path.clone() };
            stored.file.unlock(phrase).map_err(wrong)
        };
        Ok(OldAndNewKey { old: old.as_ref().map(unlock).transpose()?, new: unlock(&new)? })
    }

    /// Tries to end every grant that remains, also after an earlier attempt.
    pub(crate) fn retire_key(
        &mut self,
        key: &mut RetiredKey,
        review: &OldKeyAudit,
        pair: &OldAndNewKey,
        progress: &mut RetirementProgress,
    ) -> Result<()> {
        key.attempts.clear();
        key.reviewed = None;
        self.revoke_remaining_grants(key, review, pair, &|_, _| true, progress);
        self.store_retired_key(key)?;

        for page in &review.new_clubs {
            self.register_retained_machines(*page, &pair.new)?;
        }
        Ok(())
    }

    /// Continues to retire the user's old keys if a page has arrived or changed. A key with a passphrase waits for the user.
    pub(crate) fn continue_key_retirement(&mut self) -> Result<()> {
        let all = self.retired_keys().keys;
        if all.is_empty() {
            return Ok(());
        }

        let pages = lookup::list_all_pages(self)?;
        let is_synced = |page: Id| {
            let summary = pages.iter().find(|summary| summary.page_id == page);
            summary.and_then(|summary| summary.alongside.as_ref()).is_some_and(is_in_sync)
        };

        for mut key in all {
            if key.reviewed.is_some_and(|(seen, is_done)| seen == hash_page_states(&pages, is_done))
            {
                continue;
            }

            let read = key.clone();
            let review = self.audit_retired_key(&mut key)?;
            let (old, new) = self.load_old_and_new_key(&key)?;
            if let Some(secret) = new.file.secret() {
                let pair = OldAndNewKey { old: old.and_then(|old| old.file.secret()), new: secret };
                let mut progress = RetirementProgress::default();
                // A key that has signed elsewhere must first see those statements (P5, G11).
                let owners = [key.old, key.new];
                let is_ready = |grant: &AccessGrant, page| {
                    // A thief can list another member's machine. Only the user's own command touches that member's grants.
                    let is_own = grant.people.iter().any(|person| owners.contains(person));
                    is_synced(page) && (is_own || grant.people.is_empty())
                };
                self.revoke_remaining_grants(&mut key, &review, &pair, &is_ready, &mut progress);

                for proposal in progress.proposals {
                    let club = display_domain(&proposal.page);
                    self.show_note(format!("you proposed to replace your old key in {club} too"));
                }
            }

            let is_done = key.remaining_grants(&review).is_empty();
            if is_done
                && review.old_clubs.is_empty()
                && copies::read_recovery_state(self).replacements.is_empty()
            {
                self.activate_new_key(&key.old, &new)?;
            }
            key.reviewed = Some((hash_page_states(&pages, is_done), is_done));
            self.store_retired_if_unchanged(&read, &key)?;
        }
        Ok(())
    }

    /// Tries once to end each remaining grant on the pages that are ready. A failure is a warning, and `status` lists the grant.
    fn revoke_remaining_grants(
        &mut self,
        key: &mut RetiredKey,
        review: &OldKeyAudit,
        pair: &OldAndNewKey,
        is_ready: &dyn Fn(&AccessGrant, Id) -> bool,
        progress: &mut RetirementProgress,
    ) {
        let remaining = key.remaining_grants(review);
        let current: Vec<Id> =
            remaining.iter().map(|grant| key.attempt_id(review, grant)).collect();
        key.attempts.retain(|(attempt, _)| current.contains(attempt));

        for grant in remaining
            .iter()
            .filter(|grant| grant.right.revocation_method() == RevocationMethod::OnThisMachine)
        {
            match (self.revoke_local_grant(grant), &grant.right) {
                (Ok(true), GrantedRight::AgentTasks { agent }) => {
                    self.show_note(old_key::describe_agent_revocation(agent, &key.new));
                }
                (Ok(_), _) => {}
                // `status` still lists the grant.
                (Err(error), _) => self.report_omission(error.message()),
            }
        }

        // The old key needs its seat for everything else.
        let (votes, others): (Vec<&AccessGrant>, Vec<&AccessGrant>) = remaining
            .into_iter()
            .partition(|grant| matches!(grant.right, GrantedRight::Vote { .. }));

        for grant in others.into_iter().chain(votes).filter(|grant| is_revocable_by_proposal(grant))
        {
            let attempt = key.attempt_id(review, grant);
            let is_tried = key.attempts.iter().any(|(tried, _)| *tried == attempt);
            let page = grant.page.as_ref().filter(|page| !is_tried && is_ready(grant, page.id));
            let Some(page) = page else { continue };

            let is_vote = matches!(grant.right, GrantedRight::Vote { .. });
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
                Err(error) => {
                    self.report_omission(omissions::describe_unretired_grant(&page.name, &error));
                }
            }
        }
    }

    /// Returns the proposal if it replaces the key.
    fn retire_grant(
        &mut self,
        grant: &AccessGrant,
        page: &GrantPage,
        review: &OldKeyAudit,
        pair: &OldAndNewKey,
    ) -> Result<Option<KeyProposal>> {
        let old = || {
            pair.old.as_ref().ok_or_else(|| {
                ClientError::refused(
                    message!("your old key is needed, and is not on this machine")
                        .step("Join that page with the recovery code of the old key"),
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
            (GrantedRight::Vote { .. }, _) => {
                return self.propose_new_key(page.id, old()?, &pair.new).map(Some);
            }
            (GrantedRight::Machine { .. }, GrantHolder::Node(node)) => {
                let is_old =
                    pair.old.as_ref().is_some_and(|old_key| grant.people == [old_key.public()]);
                self.remove_stolen_machine(
                    &selector,
                    node,
                    if is_old { old()? } else { &pair.new },
                )?;
            }
            (GrantedRight::OwnedName { name }, _) => {
                let record = owner_record_name(&owner(name)?, &page.name);
                let record = record.ok_or(ClientError::UnexpectedResponse)?;
                let heir = OwnerRecord::from_key(pair.new.public()).to_record_sets();
                let hand_over = |sets: &mut EntryRecordSets| {
                    *sets = match member {
                        Some(_) => direct::rewrite_owner_record(sets, heir.clone()),
                        None => heir.clone(),
                    };
                    Ok(())
                };
                let signer = member.map_or_else(old, Ok)?;
                self.edit_or_request(page, record, signer, &hand_over)?;
            }
            (GrantedRight::ClaimedName { name, .. }, _) => match member {
                Some(key) => {
                    let unlink = Change::Unlink { label: name.to_string() };
                    let id = self.propose_without_vote(&selector, &unlink, key)?.id;
                    self.vote_with_key(
                        &selector,
                        &[id.to_string()],
                        Choice::Approve,
                        REVOCATION_REASON,
                        key,
                    )?;
                }
                None => {
                    let unlink = |sets: &mut EntryRecordSets| {
                        sets.clear();
                        Ok(())
                    };
                    self.edit_or_request(page, owner(name)?, old()?, &unlink)?;
                }
            },
            (GrantedRight::Service { name } | GrantedRight::Agent { name }, _) => {
                let remove = |sets: &mut EntryRecordSets| {
                    grant.remove_records(sets);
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
        edit: &dyn Fn(&mut EntryRecordSets) -> Result<()>,
    ) -> Result<()> {
        let options =
            ProposeOptions { reason: Some(REVOCATION_REASON.to_owned()), ..Default::default() };
        EditPlan::with_key(self, &page.id.to_string(), key, &options)?
            .propose_or_request(self, &owner, edit)
            .map(drop)
    }

    /// A thief may run the machine, which could fork the page. So its sealing moves at once only if no seal is possible without it.
    fn remove_stolen_machine(
        &mut self,
        page: &str,
        node: PublicKey,
        key: &SecretKey,
    ) -> Result<()> {
        let is_needed = is_indispensable(&self.page_info(page)?, &key.public());
        if is_needed && self.remove_machine_with_key(page, node, true, key).is_ok() {
            return Ok(());
        }

        self.remove_machine_with_key(page, node, false, key).map(drop)
    }

    /// Lists the machines that the user has kept for a new key that has become a member. Returns the one that sealed before.
    pub(crate) fn register_retained_machines(
        &mut self,
        page: Id,
        new: &SecretKey,
    ) -> Result<Option<PublicKey>> {
        let mut all = self.retired_keys().keys;
        all.retain(|key| key.new == new.public());
        let read = all.clone();

        let mut kept: Vec<(PublicKey, MachineListing)> = Vec::new();
        for suspect in all.iter_mut().flat_map(|key| &mut key.suspects) {
            if let (SuspectKind::Machine(node), Some(false)) = (&suspect.subject, suspect.is_stolen)
            {
                let due = suspect.listings.extract_if(.., |listing| listing.page == page);
                kept.extend(due.map(|listing| (*node, listing)));
            }
        }

        if kept.iter().any(|(_, listing)| listing.name.is_some()) {
            update_sealing_node(self, &page.to_string(), new, &mut |draft, presence| {
                for (node, listing) in &kept {
                    if let Some(name) = &listing.name {
                        let stamp = presence.sequence;
                        add_machine(draft, presence, &node.raw(), name, stamp);
                    }
                }
                Ok(())
            })?;
        }

        read.iter()
            .zip(&all)
            .try_for_each(|(read, key)| self.store_retired_if_unchanged(read, key))?;
        Ok(kept.iter().find(|(_, listing)| listing.is_sealing).map(|(node, _)| *node))
    }
}

/// Changes when a page arrives or gets in sync. Until everything is done, it also changes with each seal.
fn hash_page_states(pages: &[PageSummary], is_done: bool) -> Id {
    let state = |page: &PageSummary| {
        let is_synced = page.alongside.as_ref().is_some_and(is_in_sync);
        (page.page_id.to_string(), is_synced, if is_done { 0 } else { page.height })
    };

    Id::hash(&[&codec::encode(&pages.iter().map(state).collect::<Vec<_>>())])
}
