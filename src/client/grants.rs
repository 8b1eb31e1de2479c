//! Lists what people and machines hold, and ends it.
//!
//! The grants of a removed member end only once her removal is final. The next command, the watcher or the console then proposes that, if
//! the user's key has no passphrase. A member who is left out of a page's successor counts as removed.

pub(crate) mod pending;

use self::pending::PendingRemoval;
use super::{
    Change, Client, ClientError, ErrorKind, ProposeOptions, Result, hooks::ClientHooks,
    keys::ring::Keyring, participant, propose::entry::EntryRecordSets, signing,
    user_files::lock::UserFilesLock,
};
use crate::{
    api::{
        grants::{
            AccessGrant, GrantFilter, GrantHolder, GrantList, GrantedRight, MemberGrants,
            RemovedMemberGrants,
        },
        user_files::UserFile,
    },
    client::propose::plan::EditPlan,
    control::calls,
    hooks::Features,
    id::Id,
    key::PublicKey,
    page::{rdata::ServiceRecord, record::RecordType},
};

/// The most removals that wait to become final (choice: more than a page has open).
const PENDING_REMOVALS_MAX: usize = 64;

/// The reason that voters read if the user gives none.
const DEFAULT_REASON: &str = "its holder is no longer a member";

/// What was done about one grant.
pub(crate) struct RevocationResult {
    pub grant: AccessGrant,
    /// The proposal that ends it. `None` if this machine has ended it.
    pub outcome: Result<Option<Id>>,
}

impl Client {
    /// The grants that this machine knows of. The settings of other machines are known only there.
    pub(crate) fn list_grants(&mut self, of: GrantFilter) -> Result<GrantList> {
        self.call(calls::grants::list(of))
    }

    /// What a person holds in a page and below it. `name` may also mean a former member, or be a key.
    pub(crate) fn list_member_grants(&mut self, page: &str, name: &str) -> Result<MemberGrants> {
        let member = match self.find_member_by_name(page, name) {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                self.find_other_person_by_name(name).ok_or(error)?
            }
            member => member?,
        };
        self.call(calls::grants::holdings(page, member))
    }

    fn find_other_person_by_name(&mut self, name: &str) -> Option<PublicKey> {
        if let Ok(key) = signing::resolve_public_key(self, name) {
            return Some(key);
        }

        let mut people = signing::fetch_self_chosen_names(self);
        people.retain(|(_, chosen)| chosen.to_lowercase() == name.to_lowercase());
        match &people[..] {
            [(key, _)] => PublicKey::parse(key).ok(),
            _ => None,
        }
    }

    /// What the members who were removed from a page lately still hold.
    pub(crate) fn list_removed_member_grants(
        &mut self,
        page: &str,
    ) -> Result<Vec<RemovedMemberGrants>> {
        self.call(calls::grants::left(page))
    }

    /// Ends grants of this machine, and proposes to end the others. One failure does not stop the rest.
    pub(crate) fn revoke_grants(
        &mut self,
        grants: &[AccessGrant],
        options: &ProposeOptions,
    ) -> Vec<RevocationResult> {
        let reason = options.reason.clone().unwrap_or_else(|| DEFAULT_REASON.to_owned());
        let options = ProposeOptions { reason: Some(reason), ..options.clone() };

        let end = |grant: &AccessGrant| RevocationResult {
            grant: grant.clone(),
            outcome: self.revoke_grant(grant, &options),
        };
        grants.iter().map(end).collect()
    }

    fn revoke_grant(
        &mut self,
        grant: &AccessGrant,
        options: &ProposeOptions,
    ) -> Result<Option<Id>> {
        if Features::revoke_local_grant(self, grant)? {
            return Ok(None);
        }

        let only_holder = || ClientError::refused("only its holder can end it");
        let page = grant.page.as_ref().ok_or_else(only_holder)?;
        let selector = page.id.to_string();

        let change = match (&grant.right, grant.holder) {
            (GrantedRight::Vote { .. }, GrantHolder::Key(key)) => {
                Change::RemoveParticipant { key: key.into() }
            }
            (GrantedRight::ClaimedName { name, .. }, _) => {
                Change::Unlink { label: name.to_string() }
            }
            (GrantedRight::Service { name } | GrantedRight::Agent { name }, _) => {
                // The name may lead to other people's machines too.
                let remove = |sets: &mut EntryRecordSets| {
                    remove_records(sets, grant);
                    Ok(())
                };
                let owner = name.relative_to(&page.name).map_err(ClientError::refused)?;
                let proposal = EditPlan::for_page(self, &selector, options)?
                    .change_name(self, &owner, &remove)?;
                return Ok(Some(proposal.id));
            }
            (GrantedRight::OwnedName { name }, _) => {
                let owner = name.relative_to(&page.name).map_err(ClientError::refused)?;
                let batch = self.remove_name_recursively(&selector, &owner, options)?;
                let full = || ClientError::refused("you have too many open proposals");
                return batch.vote_on.first().map(|id| Some(*id)).ok_or_else(full);
            }
            _ => return Err(only_holder()),
        };

        Ok(Some(self.propose(&selector, &change, options)?.id))
    }

    /// Notes that a member's grants are to end once her removal is final. A change of records needs fewer votes than a
    /// removal, so it would otherwise take effect alone.
    pub(crate) fn schedule_revocation(
        &mut self,
        holdings: &MemberGrants,
        proposal: Id,
        options: &ProposeOptions,
    ) -> Result<()> {
        let page = holdings.page.id;
        let signer = match &options.key {
            Some(name) => signing::signer_public_key(self, Some(name))?,
            None => {
                let members = participant::own_participant_keys(self, &page.to_string())?;
                members.first().ok_or(ClientError::UnexpectedResponse)?.file.public()
            }
        };

        self.update_pending_removals(|rows| {
            rows.retain(|row| (row.page, row.member) != (page, holdings.member));
            rows.insert(0, PendingRemoval { page, proposal, member: holdings.member, signer });
            rows.truncate(PENDING_REMOVALS_MAX);
        })
    }

    /// [`Client::schedule_revocation`] for several members, each with her own removal.
    pub(crate) fn schedule_revocations(
        &mut self,
        page: &str,
        members: &[PublicKey],
        removals: &[Id],
        options: &ProposeOptions,
    ) -> Result<()> {
        for (member, removal) in members.iter().zip(removals) {
            let holdings = self.call(calls::grants::holdings(page, *member))?;
            self.schedule_revocation(&holdings, *removal, options)?;
        }
        Ok(())
    }

    /// Ends the certain grants of the members whose removal has become final. Without such a wish, this sends no request.
    ///
    /// This runs without a person, so unsure grants, and grants that need a passphrase, are left to `status`.
    pub(crate) fn run_due_revocations(&mut self) -> Result<Vec<RevocationResult>> {
        let mut ended = Vec::new();

        for row in self.pending_removals() {
            let page = row.page.to_string();
            // The list below has a batch in place of its operations.
            let state = self.fetch_proposal(&page, row.proposal).map(|proposal| proposal.state);
            if matches!(state, Ok(super::ProposalState::Open | super::ProposalState::Passed)) {
                continue;
            }

            let open = match self.proposals(&page, false) {
                Err(error) if error.kind() == ErrorKind::NotFound => None,
                open => Some(open?.proposals),
            };
            if open.iter().flatten().any(|proposal| proposal.id == row.proposal) {
                continue;
            }

            let key = Keyring::open(self)?.find_by_public_key(&row.signer)?;
            if let Some(key) = key.filter(|key| open.is_some() && !key.file.is_encrypted()) {
                let holdings = self.call(calls::grants::holdings(&page, row.member))?;
                let mut grants = holdings.revocable_grants();
                grants.retain(|grant| grant.is_sure && !holdings.takes_part);

                let options = ProposeOptions { key: Some(key.name), ..ProposeOptions::default() };
                ended.extend(self.revoke_grants(&grants, &options));
            }

            self.update_pending_removals(|rows| rows.retain(|other| *other != row))?;
        }

        Ok(ended)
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

/// Removes the records by which a service or an agent leads to the grant's machine.
pub(crate) fn remove_records(sets: &mut EntryRecordSets, grant: &AccessGrant) {
    let is_agent = matches!(grant.right, GrantedRight::Agent { .. });
    let leads_there = |data: &[u8]| {
        let node =
            ServiceRecord::from_rdata(data).and_then(|record| PublicKey::admit(record.node).ok());
        node.map(GrantHolder::Node) == Some(grant.holder)
    };

    for set in sets.iter_mut() {
        match set.rtype {
            RecordType::AGENT if is_agent => set.rdata.clear(),
            RecordType::SERVICE if !is_agent => set.rdata.retain(|data| !leads_there(&data.0)),
            _ => {}
        }
    }
    sets.retain(|set| !set.rdata.is_empty());
}
