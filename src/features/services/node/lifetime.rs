//! Decides when a share ends with its name (W4).
//!
//! | the page shows | the share |
//! |---|---|
//! | its owner has withdrawn or rejected her proposal of the name | ends |
//! | its owner proposes to remove the name, or to undo its move to this machine | ends |
//! | a seal has removed the name, even if a later seal has brought it back | ends |
//! | its owner renames it | continues under both names, until one of them goes |
//! | her proposal is replaced or has failed | pauses, until she corrects or retries it |
//! | the name has changed in seals that this node has skipped | pauses, until the node has these changes |
//!
//! So no vote can open a share that has ended. The rules read only the page, and so also see what the owner does on her other machines.

use djdns_api::features::services::{ShareEnd, share::Share};
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
};
use djdns_governance::{
    Governance, Proposal,
    ballot::Choice,
    operation::{Change, Register},
    statement::Statement,
};
use djdns_page::{
    entry::{RecordSet, rdata_for_type},
    name::{Name, Owner},
    origin_version,
    rdata::ServiceRecord,
    record::RecordType,
};
use serde::{Deserialize, Serialize};

use super::{members_listing_node, sole_owner_presence};

/// What a node remembers about the name of a share.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ShareLifetime {
    /// The node that the name has to lead to. After a restore, this machine may be another node.
    node: RawKey,
    /// The member who has shared it, if she has proposed its name here.
    pub owner: Option<PublicKey>,
    /// The newest sealed version of the entry that was examined, and the page's height then. `None` is the origin version.
    version: Option<(Id, u64)>,
    /// Whether that version leads to the node.
    is_named: bool,
    /// The owner's proposal of the name, until it is sealed.
    proposal: Option<Id>,
    /// The machine from which that proposal takes the name.
    earlier_node: Option<RawKey>,
    /// Open operations without the record that do not end the share before their seal: they are older than the share, or rename it.
    excused: Vec<Id>,
    /// Set while the service is not shared.
    pub end: Option<(Share, ShareEnd)>,
}

/// What a new state of its page means for a share.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ShareVerdict {
    Stays,
    /// It stays, and is shared under this name too.
    GetsName(Name),
    Ends(ShareEnd),
}

/// The entry of a shared name in one state of its page.
pub(super) struct SharedEntry<'a> {
    pub page: &'a Governance,
    pub owner: Owner,
    pub node: RawKey,
    /// Finds an operation that has ended.
    pub find_operation: &'a dyn Fn(&Id) -> Option<Statement>,
}

/// The machine to which the records of a name lead.
fn service_node(sets: &[RecordSet]) -> Option<RawKey> {
    let mut records = rdata_for_type(sets, RecordType::SERVICE);
    records.find_map(ServiceRecord::from_rdata).map(|record| record.node)
}

fn proposed_node(proposal: &Proposal) -> Option<RawKey> {
    service_node(proposal.sets()?.as_slice())
}

/// The machine to which a name leads in the version that an open operation replaces.
fn replaced_node(page: &Governance, proposal: &Proposal) -> Option<RawKey> {
    let Register::Entry(owner) = proposal.register() else { return None };
    match page.proposal(&proposal.operation().change.parent()) {
        Some(parent) => proposed_node(parent),
        None => service_node(page.page().entry(&owner)?.sets.as_slice()),
    }
}

/// Whether a member has proposed an operation as her own change, and has not taken it back.
fn is_wanted_by(proposal: &Proposal, member: &PublicKey) -> bool {
    let vote = proposal.last_vote(member);
    proposal.is_proposed_by(member)
        && vote.is_none_or(|vote| vote.choice == Choice::Approve && !vote.cites_request)
}

impl SharedEntry<'_> {
    fn leads_here(&self, sets: &[RecordSet]) -> bool {
        let records = rdata_for_type(sets, RecordType::SERVICE);
        records.filter_map(ServiceRecord::from_rdata).any(|record| record.node == self.node)
    }

    fn is_named_in_seal(&self) -> bool {
        let entry = self.page.page().entry(&self.owner);
        entry.is_some_and(|entry| self.leads_here(entry.sets.as_slice()))
    }

    fn is_named(&self) -> bool {
        self.leads_here(self.page.ratified(&self.owner).0.as_slice())
    }

    fn sealed_version(&self) -> Id {
        self.page.page().version(&self.owner)
    }

    fn open_operations(&self) -> Vec<&Proposal> {
        self.page.proposals_on(&Register::Entry(self.owner.clone())).collect()
    }

    fn has_record(&self, proposal: &Proposal) -> bool {
        proposal.sets().is_some_and(|sets| self.leads_here(sets.as_slice()))
    }

    fn adds_record(&self, proposal: &Proposal) -> bool {
        self.has_record(proposal) && replaced_node(self.page, proposal) != Some(self.node)
    }

    fn removes_record(&self, proposal: &Proposal) -> bool {
        !self.has_record(proposal) && replaced_node(self.page, proposal) == Some(self.node)
    }

    /// The sealed versions after `known`, oldest first, each with whether it leads here. The flag is false if older versions are missing.
    fn versions_since(&self, known: Id) -> (Vec<(Id, bool)>, bool) {
        let mut versions = Vec::new();
        let mut version = self.sealed_version();
        while version != known
            && let Some(statement) = (self.find_operation)(&version)
            && let Some(operation) = statement.as_operation()
        {
            let is_named =
                matches!(&operation.change, Change::SetEntry(set) if self.leads_here(&set.sets));
            versions.push((version, is_named));
            version = operation.change.parent();
        }
        versions.reverse();
        (versions, version == known)
    }

    fn origin_version(&self) -> Id {
        origin_version(&self.page.page().id(), &self.owner)
    }

    /// The name to which a member's batch moves the record that `removal` takes away.
    fn find_new_name(&self, removal: &Proposal, member: &PublicKey) -> Option<Name> {
        for batch in self.page.batches_containing(&removal.statement().id(), member) {
            let ids = self.page.operations_for_target(&batch.id());
            let mut operations: Vec<_> =
                ids.iter().filter_map(|id| self.page.proposal(id)).collect();
            operations.retain(|operation| {
                is_wanted_by(operation, member)
                    && (self.adds_record(operation) || self.removes_record(operation))
            });

            // With several services in one batch, it is unknown which service gets which name.
            if operations.len() == 2
                && let Some(addition) = operations.iter().find(|other| self.adds_record(other))
                && let Register::Entry(owner) = addition.register()
            {
                return owner.at(self.page.page().name()).ok();
            }
        }
        None
    }
}

impl ShareLifetime {
    /// For a service that is shared now.
    pub(super) fn new(entry: &SharedEntry<'_>, owner: Option<PublicKey>) -> ShareLifetime {
        let mut excused = entry.open_operations();
        excused.retain(|operation| !entry.has_record(operation));

        ShareLifetime {
            node: entry.node,
            owner,
            version: Some((entry.sealed_version(), entry.page.page().height())),
            is_named: entry.is_named_in_seal(),
            proposal: None,
            earlier_node: None,
            excused: excused.iter().map(|operation| operation.statement().id()).collect(),
            end: None,
        }
    }

    /// For a share that was stored without a lifetime. Its name may have been withdrawn or removed long ago.
    pub(super) fn from_history(entry: &SharedEntry<'_>) -> ShareLifetime {
        let mut lifetime = ShareLifetime::new(entry, None);
        lifetime.excused.clear();

        let (versions, _) = entry.versions_since(entry.origin_version());
        lifetime.is_named |= versions.iter().any(|(_, is_named)| *is_named);

        let members = members_listing_node(entry.page, &entry.node);
        for operation in entry.open_operations() {
            let author = operation.statement().author();
            if entry.adds_record(operation) && members.contains(&author) {
                lifetime.owner = Some(author);
                lifetime.proposal = Some(operation.statement().id());
            }
        }
        lifetime
    }

    /// For the same share on a successor of its page, whose founding records have the name if the old page had it.
    pub(super) fn for_successor(&self) -> ShareLifetime {
        ShareLifetime { version: None, proposal: None, excused: Vec::new(), ..self.clone() }
    }

    /// Examines a new state of the page.
    pub(super) fn advance(&mut self, entry: &SharedEntry<'_>) -> ShareVerdict {
        let ended = self.end.as_ref().map(|(_, cause)| *cause);
        // A page that is being repaired passes through its old states.
        let is_old = self.version.is_some_and(|(_, height)| entry.page.page().height() < height);
        match ended {
            Some(cause) if is_old || cause.is_final() || self.node != entry.node => {
                return ShareVerdict::Ends(cause);
            }
            None if is_old => return ShareVerdict::Stays,
            None if self.node != entry.node => *self = ShareLifetime::new(entry, self.owner),
            _ => {}
        }

        let owner = self.find_owner(entry);
        let mut wanted = entry.open_operations();
        wanted.retain(|operation| owner.is_some_and(|owner| is_wanted_by(operation, &owner)));

        let addition = wanted.iter().find(|operation| entry.adds_record(operation));
        if let Some(addition) = addition {
            self.proposal = Some(addition.statement().id());
            self.earlier_node = replaced_node(entry.page, addition);
        }
        if let Err(cause) = self.follow_seals(entry) {
            let was_given_up = ended == Some(ShareEnd::NotProposed);
            return ShareVerdict::Ends(if was_given_up { ShareEnd::Withdrawn } else { cause });
        }

        if addition.is_none()
            && let Some(cause) = self.find_failed_proposal(entry, owner, ended)
        {
            return ShareVerdict::Ends(cause);
        }

        self.excused.retain(|id| entry.page.proposal(id).is_some());
        for removal in wanted.into_iter().filter(|operation| entry.removes_record(operation)) {
            let id = removal.statement().id();
            // A service that moves to another machine stays here until the move is final.
            let is_move = proposed_node(removal).is_some_and(|new| Some(new) != self.earlier_node);
            if is_move || self.excused.contains(&id) {
                continue;
            }

            let Some(name) = owner.and_then(|owner| entry.find_new_name(removal, &owner)) else {
                return ShareVerdict::Ends(ShareEnd::Withdrawn);
            };
            self.excused.push(id);
            return ShareVerdict::GetsName(name);
        }
        ShareVerdict::Stays
    }

    /// The member who has shared it. If she is unknown or has a new key, the only member who lists this machine.
    fn find_owner(&self, entry: &SharedEntry<'_>) -> Option<PublicKey> {
        let owner = self.owner.filter(|owner| entry.page.page().roster().power(owner).is_some());
        owner.or_else(|| sole_owner_presence(entry.page, &entry.node).map(Statement::author))
    }

    /// Examines the versions that were sealed since the last call.
    fn follow_seals(&mut self, entry: &SharedEntry<'_>) -> Result<(), ShareEnd> {
        let known = self.version.map_or_else(|| entry.origin_version(), |(version, _)| version);
        let (mut versions, is_complete) = entry.versions_since(known);
        let sealed = entry.sealed_version();
        // This stands for a version that is missing, and for the founding records.
        versions.push((sealed, entry.is_named_in_seal()));

        let mut was_named = self.is_named;
        let mut proposal = self.proposal;
        for (at, (id, is_named)) in versions.iter().enumerate() {
            proposal.take_if(|proposal| proposal == id);
            // She may have shared it again while the removal waited for its seal.
            let is_shared_again = proposal.is_some_and(|proposal| {
                entry.page.proposal(&proposal).is_some()
                    || versions[at..].iter().any(|(later, _)| *later == proposal)
            });
            if was_named && !is_named && !is_shared_again {
                return Err(ShareEnd::NameRemoved);
            }
            was_named = *is_named;
        }
        // Nothing before the seal of her own proposal can have ended the share.
        let has_passed_proposal = self.proposal.is_some() && proposal.is_none();
        if !is_complete && !has_passed_proposal {
            return Err(ShareEnd::HistoryMissing);
        }

        if self.version.is_none() || sealed != known {
            self.version = Some((sealed, entry.page.page().height()));
        }
        self.is_named = was_named;
        self.proposal = proposal.filter(|id| !was_named || entry.page.proposal(id).is_some());
        Ok(())
    }

    /// Why the share is off, if the owner has no open proposal of its name.
    fn find_failed_proposal(
        &self,
        entry: &SharedEntry<'_>,
        owner: Option<PublicKey>,
        ended: Option<ShareEnd>,
    ) -> Option<ShareEnd> {
        if ended == Some(ShareEnd::NotProposed) {
            // Other members cannot end the pause by passing the name.
            return Some(if self.is_named { ShareEnd::Withdrawn } else { ShareEnd::NotProposed });
        }

        let Some(proposal) = entry.page.proposal(&self.proposal?) else {
            return (!entry.is_named()).then_some(ShareEnd::NotProposed);
        };
        // Its correction may arrive later than its withdrawal.
        if proposal.is_replaced() {
            return Some(ShareEnd::NotProposed);
        }
        let vote = proposal.last_vote(&owner?)?;
        (vote.choice != Choice::Approve).then_some(ShareEnd::Withdrawn)
    }
}
