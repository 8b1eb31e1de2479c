//! Lists what people and machines hold, and ends it.

pub(crate) mod pending;

use self::pending::PendingRemoval;
use super::{
    Change, Client, ClientError, ErrorKind, ProposeOptions, Result, hooks::ClientHooks,
    keys::ring::Keyring, participant, propose::entry::Sets, signing, user_files::lock::FilesLock,
};
use crate::{
    api::{
        grants::{Grant, Grants, GrantsOf, Holder, Holdings, LeftGrants, Right},
        user_files::UserFile,
    },
    client::propose::plan::Plan,
    control::calls,
    hooks::Features,
    id::Id,
    key::PublicKey,
    page::{rdata::ServiceRecord, record::RecordType},
};

/// The most removals that wait to become final (choice: more than a page has open).
const PENDING_MAX: usize = 64;

/// The reason that voters read if the user gives none.
const DEFAULT_REASON: &str = "its holder is no longer a member";

/// What was done about one grant.
pub(crate) struct EndedGrant {
    pub grant: Grant,
    /// The proposal that ends it. `None` if this machine has ended it.
    pub outcome: Result<Option<Id>>,
}

impl Client {
    /// The grants that this machine knows of. The settings of other machines are known only there.
    pub(crate) fn grants(&mut self, of: GrantsOf) -> Result<Grants> {
        self.call(calls::grants::list(of))
    }

    /// What a person holds in a page and below it. `name` may also mean a former member, or be a key.
    pub(crate) fn holdings(&mut self, page: &str, name: &str) -> Result<Holdings> {
        let member = match self.member_called(page, name) {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                self.other_person_called(name).ok_or(error)?
            }
            member => member?,
        };
        self.call(calls::grants::holdings(page, member))
    }

    fn other_person_called(&mut self, name: &str) -> Option<PublicKey> {
        if let Ok(key) = signing::key_named(self, name) {
            return Some(key);
        }

        let mut people = signing::names(self);
        people.retain(|(_, chosen)| chosen.to_lowercase() == name.to_lowercase());
        match &people[..] {
            [(key, _)] => PublicKey::parse(key).ok(),
            _ => None,
        }
    }

    /// What the members who were removed from a page lately still hold.
    pub(crate) fn left_grants(&mut self, page: &str) -> Result<Vec<LeftGrants>> {
        self.call(calls::grants::left(page))
    }

    /// Ends grants of this machine, and proposes to end the others. One failure does not stop the rest.
    pub(crate) fn end_grants(
        &mut self,
        grants: &[Grant],
        options: &ProposeOptions,
    ) -> Vec<EndedGrant> {
        let reason = options.reason.clone().unwrap_or_else(|| DEFAULT_REASON.to_owned());
        let options = ProposeOptions { reason: Some(reason), ..options.clone() };

        let end = |grant: &Grant| EndedGrant {
            grant: grant.clone(),
            outcome: self.end_grant(grant, &options),
        };
        grants.iter().map(end).collect()
    }

    fn end_grant(&mut self, grant: &Grant, options: &ProposeOptions) -> Result<Option<Id>> {
        if Features::end_local_grant(self, grant)? {
            return Ok(None);
        }

        let only_holder = || ClientError::refused("only its holder can end it");
        let page = grant.page.as_ref().ok_or_else(only_holder)?;
        let selector = page.id.to_string();

        let change = match (&grant.right, grant.holder) {
            (Right::Vote { .. }, Holder::Key(key)) => Change::RemoveParticipant { key: key.into() },
            (Right::ClaimedName { name, .. }, _) => Change::Unlink { label: name.to_string() },
            (Right::Service { name } | Right::Agent { name }, _) => {
                // The name may lead to other people's machines too.
                let remove = |sets: &mut Sets| {
                    remove_records(sets, grant);
                    Ok(())
                };
                let owner = name.relative_to(&page.name).map_err(ClientError::refused)?;
                let proposal =
                    Plan::on_page(self, &selector, options)?.change(self, &owner, &remove)?;
                return Ok(Some(proposal.id));
            }
            (Right::OwnedName { name }, _) => {
                let owner = name.relative_to(&page.name).map_err(ClientError::refused)?;
                let batch = self.remove_with_below(&selector, &owner, options)?;
                let full = || ClientError::refused("you have too many open proposals");
                return batch.vote_on.first().map(|id| Some(*id)).ok_or_else(full);
            }
            _ => return Err(only_holder()),
        };

        Ok(Some(self.propose(&selector, &change, options)?.id))
    }

    /// Notes that a member's grants are to end once her removal is final. A change of records needs fewer votes than a
    /// removal, so it would otherwise take effect alone.
    pub(crate) fn end_grants_after(
        &mut self,
        holdings: &Holdings,
        proposal: Id,
        options: &ProposeOptions,
    ) -> Result<()> {
        let page = holdings.page.id;
        let signer = match &options.key {
            Some(name) => signing::identity(self, Some(name))?,
            None => {
                let members = participant::members(self, &page.to_string())?;
                members.first().ok_or(ClientError::UnexpectedResponse)?.file.public()
            }
        };

        self.change_removals(|rows| {
            rows.retain(|row| (row.page, row.member) != (page, holdings.member));
            rows.insert(0, PendingRemoval { page, proposal, member: holdings.member, signer });
            rows.truncate(PENDING_MAX);
        })
    }

    /// [`Client::end_grants_after`] for several members, each with her own removal.
    pub(crate) fn end_grants_of_all(
        &mut self,
        page: &str,
        members: &[PublicKey],
        removals: &[Id],
        options: &ProposeOptions,
    ) -> Result<()> {
        for (member, removal) in members.iter().zip(removals) {
            let holdings = self.call(calls::grants::holdings(page, *member))?;
            self.end_grants_after(&holdings, *removal, options)?;
        }
        Ok(())
    }

    /// Ends the certain grants of the members whose removal has become final. Without such a wish, this sends no request.
    ///
    /// This runs without a person, so unsure grants, and grants that need a passphrase, are left to `status`.
    pub(crate) fn finish_removals(&mut self) -> Result<Vec<EndedGrant>> {
        let mut ended = Vec::new();

        for row in self.pending_removals() {
            let page = row.page.to_string();
            // The list below has a batch in place of its operations.
            let state = self.proposal(&page, row.proposal).map(|proposal| proposal.state);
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

            let key = Keyring::open(self)?.of(&row.signer)?;
            if let Some(key) = key.filter(|key| open.is_some() && !key.file.is_encrypted()) {
                let holdings = self.call(calls::grants::holdings(&page, row.member))?;
                let mut grants = holdings.endable();
                grants.retain(|grant| grant.is_sure && !holdings.takes_part);

                let options = ProposeOptions { key: Some(key.name), ..ProposeOptions::default() };
                ended.extend(self.end_grants(&grants, &options));
            }

            self.change_removals(|rows| rows.retain(|other| *other != row))?;
        }

        Ok(ended)
    }

    fn pending_removals(&self) -> Vec<PendingRemoval> {
        let bytes = self.read_user_file(UserFile::Removals);
        let text = String::from_utf8_lossy(&bytes);
        text.lines().filter_map(PendingRemoval::parse).take(PENDING_MAX).collect()
    }

    fn change_removals(&self, edit: impl FnOnce(&mut Vec<PendingRemoval>)) -> Result<()> {
        let _lock = FilesLock::require(&self.key_dir()?)?;
        let mut rows = self.pending_removals();
        edit(&mut rows);

        let lines: Vec<String> = rows.iter().map(|row| format!("{row}\n")).collect();
        self.write_user_file(UserFile::Removals, lines.concat().as_bytes())
    }
}

/// Removes the records by which a service or an agent leads to the grant's machine.
pub(crate) fn remove_records(sets: &mut Sets, grant: &Grant) {
    let is_agent = matches!(grant.right, Right::Agent { .. });
    let leads_there = |data: &[u8]| {
        let node = ServiceRecord::read(data).and_then(|record| PublicKey::admit(record.node).ok());
        node.map(Holder::Node) == Some(grant.holder)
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
