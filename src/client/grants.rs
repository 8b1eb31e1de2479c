//! Lists what people and machines hold, and ends it.
//!
//! A removal ends the member's names with its own votes ([`ends`]), unless its author keeps them. Those votes cannot cover her seats
//! in subpages, or a name that has changed since. So the author's next command, watcher or console proposes to end what is left.

pub(crate) mod ends;
pub(crate) mod pending;

use std::collections::HashSet;

use djdns_api::{
    control::calls,
    grants::{
        AccessGrant, GrantFilter, GrantHolder, GrantList, GrantedRight, MemberGrants,
        RemovedMemberGrants,
    },
    user_files::UserFile,
};
use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
};
use djdns_governance::limits::ROSTER_BATCH_MAX;

use self::pending::PendingRemoval;
use super::{
    Change, Client, ClientError, ErrorKind, OutputMode, ProposeOptions, QuestionKind, Result,
    keys::ring::Keyring, propose, propose::entry::EntryRecordSets, signing,
    user_files::lock::UserFilesLock,
};
use crate::propose::{plan::EditPlan, proposer::Proposer};

/// The most removals that wait to become final (choice: several of the largest batches).
const PENDING_REMOVALS_MAX: usize = 4 * ROSTER_BATCH_MAX;

/// What was done about one grant.
pub struct RevocationResult {
    pub grant: AccessGrant,
    /// The proposal that ends it. `None` if this machine has ended it.
    pub outcome: Result<Option<Id>>,
}

impl Client {
    /// The grants that this machine knows of. The settings of other machines are known only there.
    pub(crate) fn list_grants(&mut self, of: GrantFilter) -> Result<GrantList> {
        self.call(calls::grants::ListGrants { filter: of })
    }

    /// What a person holds in a page and below it. `name` may also mean a former member, or be a key.
    pub fn list_member_grants(&mut self, page: &str, name: &str) -> Result<MemberGrants> {
        let member = match self.find_member_by_name(page, name) {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                self.find_other_person_by_name(name).ok_or(error)?
            }
            member => member?,
        };
        self.call(calls::grants::ListMemberGrants { page: page.to_owned(), member })
    }

    fn find_other_person_by_name(&mut self, name: &str) -> Option<PublicKey> {
        if let Ok(key) = signing::resolve_public_key(self, name) {
            return Some(key);
        }

        let mut people = signing::fetch_self_chosen_names(self);
        people.retain(|(_, chosen)| chosen.to_lowercase() == name.to_lowercase());
        match &people[..] {
            [(key, _)] => Some(*key),
            _ => None,
        }
    }

    /// What the members who were removed from a page lately still hold.
    pub fn list_removed_member_grants(&mut self, page: &str) -> Result<Vec<RemovedMemberGrants>> {
        self.call(calls::grants::ListRemovedMemberGrants { page: page.to_owned() })
    }

    /// Ends grants of this machine, and proposes to end the others. One failure does not stop the rest.
    pub fn revoke_grants(
        &mut self,
        grants: &[AccessGrant],
        options: &ProposeOptions,
    ) -> Vec<RevocationResult> {
        self.revoke_grants_with_key(grants, None, options)
    }

    /// [`Client::revoke_grants`]. An unlocked `key` replaces `options.key`.
    fn revoke_grants_with_key(
        &mut self,
        grants: &[AccessGrant],
        key: Option<&SecretKey>,
        options: &ProposeOptions,
    ) -> Vec<RevocationResult> {
        let reason = options.reason.clone().unwrap_or_else(|| ends::DEFAULT_REASON.to_owned());
        let options = ProposeOptions { reason: Some(reason), ..options.clone() };

        let end = |grant: &AccessGrant| RevocationResult {
            grant: grant.clone(),
            outcome: self.revoke_grant(grant, key, &options),
        };
        grants.iter().map(end).collect()
    }

    fn revoke_grant(
        &mut self,
        grant: &AccessGrant,
        key: Option<&SecretKey>,
        options: &ProposeOptions,
    ) -> Result<Option<Id>> {
        if self.revoke_local_grant(grant)? {
            return Ok(None);
        }

        let only_holder = || ClientError::refused("only its holder can end it");
        let page = grant.page.as_ref().ok_or_else(only_holder)?;
        let selector = page.id.to_string();
        let plan = match key {
            Some(key) => EditPlan::with_key(self, &selector, key, options)?,
            None => EditPlan::for_page(self, &selector, options)?,
        };

        let change = match (&grant.right, grant.holder) {
            (GrantedRight::Vote { .. }, GrantHolder::Key(key)) => {
                Change::RemoveParticipant { key: key.into() }
            }
            (GrantedRight::ClaimedName { name, .. }, _) => {
                Change::Unlink { label: name.to_string() }
            }
            (GrantedRight::Service { name } | GrantedRight::Agent { name }, _) => {
                let remove = |sets: &mut EntryRecordSets| {
                    grant.remove_records(sets);
                    Ok(())
                };
                let owner = name.relative_to(&page.name).map_err(ClientError::refused)?;
                let proposal = plan.change_name(self, &owner, &remove)?;
                return Ok(Some(proposal.id));
            }
            (GrantedRight::OwnedName { name }, _) => {
                let owner = name.relative_to(&page.name).map_err(ClientError::refused)?;
                let batch = self.remove_name_by_plan(&plan, &owner)?;
                let full = || ClientError::refused("you have too many open proposals");
                return batch.vote_on.first().map(|id| Some(*id)).ok_or_else(full);
            }
            _ => return Err(only_holder()),
        };

        Ok(Some(propose::submit_change(self, plan, &change)?.id))
    }

    /// Completes removals that were proposed after [`ends::prepare_removals`], each with its member: approves the ends of the names,
    /// and notes the removals for [`Client::run_due_revocations`].
    ///
    /// For a removal in `approved`, which was open already, the choice stays with its author.
    pub(super) fn record_removals(
        &mut self,
        page: Id,
        proposer: &Proposer,
        removals: &[(PublicKey, Id)],
        approved: &HashSet<Id>,
        keeps_grants: bool,
    ) -> Result<()> {
        if !keeps_grants {
            ends::approve_own_ends(
                self,
                proposer,
                page,
                removals.iter().map(|(_, id)| *id).collect(),
            )?;
        }

        let signer = proposer.key.public();
        let own = self.pending_removals().into_iter().filter(|row| row.signer == signer);
        let own: HashSet<Id> = own.map(|row| row.proposal).collect();
        let removals = removals.iter().filter(|(_, id)| own.contains(id) || !approved.contains(id));

        // A member who has left can propose nothing, and the keys of a demonstration are not the user's.
        let removals = removals.filter(|(member, _)| *member != signer);
        let members: HashSet<PublicKey> = removals.clone().map(|(member, _)| *member).collect();
        if members.is_empty() || signing::is_demo_key(&signer) {
            return Ok(());
        }

        self.update_pending_removals(|rows| {
            rows.retain(|row| row.page != page || !members.contains(&row.member));
            let new = removals.map(|&(member, proposal)| PendingRemoval {
                page,
                proposal,
                member,
                signer,
                keeps_grants,
            });
            rows.splice(..0, new);
            rows.truncate(PENDING_REMOVALS_MAX);
        })
    }

    /// Whether the user has chosen to leave one of these members her grants.
    pub(super) fn has_kept_grants(&self, page: Id, members: &[PublicKey]) -> bool {
        let rows = self.pending_removals();
        rows.iter().any(|row| row.keeps_grants && row.page == page && members.contains(&row.member))
    }

    /// Ends the certain grants that a final removal has left. Without a pending removal, this sends no request.
    ///
    /// Unsure grants are left to `status`. A removal stays pending while the key is locked, or the user has no free slot.
    pub fn run_due_revocations(&mut self) -> Result<Vec<RevocationResult>> {
        let mut results = Vec::new();
        let mut keys = Vec::new();
        let mut finished = HashSet::new();

        for row in self.list_due_removals()? {
            let PendingRemoval { page, member, signer, .. } = row;
            let grants = self.call(calls::grants::ListUnendedGrants { page, member, signer })?;

            if !grants.is_empty() {
                if keys.iter().all(|(signer, _)| *signer != row.signer) {
                    keys.push((row.signer, self.unlock_for_revocations(&row.signer)));
                }
                let unlocked = keys.iter().find(|(signer, _)| *signer == row.signer);
                let Some((_, Some(key))) = unlocked else { continue };

                let ended =
                    self.revoke_grants_with_key(&grants, Some(key), &ProposeOptions::default());
                let lacks_slots = ended.iter().any(|ended| {
                    ended.outcome.as_ref().is_err_and(|error| {
                        matches!(error.variant(), ClientError::NoFreeSlot { .. })
                    })
                });
                // Only the members of a subpage can end her vote there.
                results.extend(ended.into_iter().filter(|ended| {
                    !matches!(ended.outcome, Err(ClientError::NotParticipant { .. }))
                }));
                if lacks_slots {
                    break;
                }
            }
            finished.insert(row.proposal);
        }

        if !finished.is_empty() {
            self.update_pending_removals(|rows| {
                rows.retain(|row| !finished.contains(&row.proposal));
            })?;
        }
        Ok(results)
    }

    /// The removals that are to end grants, and whose proposals have passed or failed.
    fn list_due_removals(&mut self) -> Result<Vec<PendingRemoval>> {
        let mut rows = self.pending_removals();
        rows.retain(|row| !row.keeps_grants);

        let mut ended = HashSet::new();
        for page in rows.iter().map(|row| row.page).collect::<HashSet<Id>>() {
            let proposals = rows.iter().filter(|row| row.page == page).map(|row| row.proposal);
            ended.extend(self.call(calls::grants::SelectEndedProposals {
                page,
                proposals: proposals.collect(),
            })?);
        }
        rows.retain(|row| ended.contains(&row.proposal));
        Ok(rows)
    }

    /// `None` if the key is gone, or has a passphrase that the user does not give now.
    fn unlock_for_revocations(&self, signer: &PublicKey) -> Option<SecretKey> {
        let stored = Keyring::open(self).ok()?.find_by_public_key(signer).ok()??;
        if stored.file.is_encrypted() {
            if self.output_mode != OutputMode::Text || !self.may_ask(QuestionKind::Dialogue) {
                return None;
            }
            self.show_note("a removal that you proposed is final. Your key has to sign the end of that member's grants");
        }
        signing::unlock_signer(self, Some(&signer.to_string())).ok()
    }

    fn pending_removals(&self) -> Vec<PendingRemoval> {
        let bytes = self.read_user_file(UserFile::Removals);
        let text = String::from_utf8_lossy(&bytes);
        text.lines().filter_map(PendingRemoval::parse).take(PENDING_REMOVALS_MAX).collect()
    }

    fn update_pending_removals(&self, edit: impl FnOnce(&mut Vec<PendingRemoval>)) -> Result<()> {
        let _lock = UserFilesLock::acquire_or_explain(&self.key_dir()?)?;
        let mut rows = self.pending_removals();
        edit(&mut rows);

        let lines: Vec<String> = rows.iter().map(|row| format!("{row}\n")).collect();
        self.write_user_file(UserFile::Removals, lines.concat().as_bytes())
    }
}
