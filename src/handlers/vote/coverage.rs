//! Decides which operations a vote covers, so that an approval never applies half of a batch unasked (G5b).

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::{
    change::EntryChange,
    vote::{BatchReplacement, VoteCaution},
};
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
};
use djdns_governance::{
    Governance, Proposal, agenda, agenda::AgendaItem, ballot::Choice, operation::Change,
    owners::owned_name_for_record, reason::ReasonMarks, statement::Statement,
};
use djdns_node::{
    Node, log::versions::EntryVersionLog, petitions::inbox::objections::is_outdated_grant,
};

/// Rivals of an operation that are examined (choice: a name rarely has more than a few).
const RIVALS_EXAMINED_MAX: usize = 100;

/// The fields of [`djdns_api::vote::BallotDraft`] with these names.
#[derive(Default)]
pub(super) struct VoteCoverage {
    pub remainders: Vec<(Id, Vec<Id>)>,
    pub cautions: Vec<VoteCaution>,
    pub taken_back: Vec<(Id, PublicKey)>,
    pub own_corrections: Vec<(Id, Id)>,
    pub replacements: Vec<BatchReplacement>,
    pub dropped: Vec<Id>,
    pub marks: Vec<(ReasonMarks, Vec<Id>)>,
}

impl VoteCoverage {
    pub(crate) fn compute(
        node: &Node,
        page: &Governance,
        voter: RawKey,
        targets: &[Id],
    ) -> VoteCoverage {
        let mut coverage = VoteCoverage::default();
        let mut approved = CoveredOperations::default();

        for target in targets {
            let Some(item) = AgendaItem::find(page, target) else { continue };
            let author = item.statement.author();
            let correction = item.correcting_batch().map(Statement::id);
            let replacements = voted_replacements(page, &item, voter);
            if author.raw() == voter {
                // A correction may share no operation with the batch.
                let later = correction.or(replacements.first().copied());
                coverage.own_corrections.extend(later.map(|later| (*target, later)));
                coverage.dropped.extend(split_dropped_operations(page, &item).0);
            }
            for later in replacements {
                coverage.replacements.push(BatchReplacement { batch: *target, later, author });
            }

            let is_corrected_in_part =
                correction.is_some() && item.approvable_operations().is_some();
            let caution = if is_outdated(node, page, &item, voter)
                || is_corrected_in_part && !can_remainder_apply_alone(node, page, &item)
            {
                None
            } else if item.is_stranded() && !item.is_batch() {
                Some(VoteCaution::WouldSplit(*target))
            } else if item.is_stranded() && !can_remainder_apply_alone(node, page, &item) {
                Some(VoteCaution::Incomplete(*target))
            } else if let Some(rival) = approved.find_rival_target(page, &item) {
                Some(VoteCaution::Conflict { target: *target, rival })
            } else {
                approved.add_item(&item);
                coverage.add_item(node, page, &item, voter);
                continue;
            };

            coverage.remainders.push((*target, Vec::new()));
            coverage.cautions.extend(caution);
        }
        coverage
    }

    fn add_item(&mut self, node: &Node, page: &Governance, item: &AgendaItem<'_>, voter: RawKey) {
        let author = item.statement.author();
        if author.raw() != voter && item.is_withdrawn_by_author() {
            self.taken_back.push((item.id(), author));
        }

        if item.is_stranded() {
            let rest = viable_batch_operations(node, item);
            self.cautions.push(VoteCaution::Remainder { target: item.id(), changes: rest.len() });
            self.remainders.push((item.id(), rest));
            return;
        }

        // An approval reopens a batch that is withdrawn as a whole, but not the names that its author had dropped before.
        let remainder = approvable_operations(node, page, item).or_else(|| {
            let (dropped, rest) = split_dropped_operations(page, item);
            (!dropped.is_empty() && !rest.is_empty()).then_some(rest)
        });
        self.remainders.extend(remainder.map(|remainder| (item.id(), remainder)));
        if let Some(later) =
            item.correcting_batch().filter(|later| !contains_all_operations(page, item, later))
        {
            self.cautions.push(VoteCaution::Corrected { target: item.id(), later: later.id() });
        }
    }

    /// Notes each batch of which the vote names some operations, and leaves other operations without a vote.
    pub(crate) fn record_partial_batches(
        &mut self,
        page: &Governance,
        voter: RawKey,
        covered: &[Id],
    ) {
        let all = BTreeSet::from_iter(covered.iter().copied());
        let mut seen = BTreeSet::new();

        for id in covered {
            let batch = page.proposal(id).and_then(|operation| agenda::batch_of(page, operation));
            let Some(batch) = batch.map(Statement::id) else { continue };
            if all.contains(&batch) || !seen.insert(batch) {
                continue;
            }

            let Some(item) = AgendaItem::find(page, &batch) else { continue };
            let mut rest =
                item.operations.iter().filter(|proposal| !all.contains(&proposal.statement().id()));
            let is_author = item.statement.author().raw() == voter;
            if rest.any(|proposal| is_author || proposal.cast().all(|(key, _)| key.raw() != voter))
            {
                self.cautions.push(VoteCaution::Part { target: *id, batch });
            }
        }
    }

    /// Notes the marks that an approval would overwrite. Without her mark, a co-author is not told of a failure.
    pub(crate) fn record_overwritten_marks(
        &mut self,
        page: &Governance,
        voter: RawKey,
        covered: &[Id],
    ) {
        let mut operations = BTreeSet::new();
        for target in covered {
            match self.remainders.iter().find(|(id, _)| id == target) {
                Some((_, remainder)) => operations.extend(remainder.iter().copied()),
                None => operations.extend(page.operations_for_target(target)),
            }
        }

        for id in operations {
            let Some(marks) = find_lasting_marks(page, &id, voter) else { continue };
            match self.marks.iter_mut().find(|(other, _)| *other == marks) {
                Some((_, marked)) => marked.push(id),
                None => self.marks.push((marks, vec![id])),
            }
        }
    }
}

/// The operations that the earlier targets of a vote cover, each with its target and whether that is a batch of several.
#[derive(Default)]
struct CoveredOperations(BTreeMap<Id, (Id, bool)>);

impl CoveredOperations {
    fn add_item(&mut self, item: &AgendaItem<'_>) {
        for operation in &item.operations {
            self.0.insert(operation.statement().id(), (item.id(), item.operations.len() > 1));
        }
    }

    /// An earlier target that changes one of the same names. With a vote for both, each name would get its own winner.
    fn find_rival_target(&self, page: &Governance, item: &AgendaItem<'_>) -> Option<Id> {
        let is_stranded = item.is_stranded();
        let rest = item.viable_operations().filter(|_| is_stranded);
        for operation in
            item.votable_operations().chain(rest).filter(|operation| operation.sets().is_some())
        {
            for rival in page.rivals(operation).take(RIVALS_EXAMINED_MAX) {
                if let Some(&(target, is_batch)) = self.0.get(&rival.statement().id())
                    && target != item.id()
                    && (is_batch || item.operations.len() > 1)
                {
                    return Some(target);
                }
            }
        }
        None
    }
}

/// The marks with which a voter approves an open operation, and which her next approval repeats.
fn find_lasting_marks(page: &Governance, operation: &Id, voter: RawKey) -> Option<ReasonMarks> {
    let (_, cast) = page.proposal(operation)?.cast().find(|(key, _)| key.raw() == voter)?;
    cast.ballot.reason().marks.carry_over().filter(|_| cast.choice == Choice::Approve)
}

/// The operations that its author has dropped from a batch that she has kept, and the other open operations of that batch.
fn split_dropped_operations(page: &Governance, item: &AgendaItem<'_>) -> (Vec<Id>, Vec<Id>) {
    let mut dropped = Vec::new();
    let mut rest = Vec::new();
    if !item.is_batch() || page.is_batch_replaced(item.statement) {
        return (dropped, rest);
    }

    for id in page.operations_for_target(&item.id()) {
        match page.proposal(&id) {
            Some(operation) if operation.is_replaced() && page.is_abandoned(operation) => {
                dropped.push(id);
            }
            Some(_) => rest.push(id),
            None => {}
        }
    }
    (dropped, rest)
}

/// The batches and single operations in the place of a replaced batch that this voter has made or has voted on.
fn voted_replacements(page: &Governance, item: &AgendaItem<'_>, voter: RawKey) -> BTreeSet<Id> {
    let mut replacements = BTreeSet::new();
    if !item.is_batch() {
        return replacements;
    }

    let is_author = item.statement.author().raw() == voter;
    for operation in page.replacing_operations(item.statement) {
        if is_author || operation.cast().any(|(key, _)| key.raw() == voter) {
            let batch = agenda::batch_of(page, operation);
            replacements.insert(batch.unwrap_or(operation.statement()).id());
        }
    }
    replacements
}

/// Whether a replaced batch has every operation of the later batch, as after an author of version 0.8 has dropped a name.
fn contains_all_operations(page: &Governance, item: &AgendaItem<'_>, later: &Statement) -> bool {
    let shared = BTreeSet::from_iter(item.operations.iter().map(|own| own.statement().id()));
    let Some(later) = AgendaItem::find(page, &later.id()) else { return false };
    later.operations.iter().all(|operation| shared.contains(&operation.statement().id()))
}

/// The operations of a batch that can still take effect, without the grants of replaced requests.
fn viable_batch_operations(node: &Node, item: &AgendaItem<'_>) -> Vec<Id> {
    let rest = item.viable_operations().filter(|operation| !is_outdated_grant(node, operation));
    rest.map(|operation| operation.statement().id()).collect()
}

/// Whether the rest of a batch may take effect without the changes that the batch has lost, as the other names of an import may.
fn can_remainder_apply_alone(node: &Node, page: &Governance, item: &AgendaItem<'_>) -> bool {
    let rest = BTreeSet::from_iter(viable_batch_operations(node, item));
    if rest.is_empty() {
        return false;
    }

    // A removal may be half of a rename, and the record of an owner may belong to a lost name.
    let is_bound = |operation: &Proposal| match &operation.operation().change {
        Change::SetEntry(set) => set.sets.is_empty() || owned_name_for_record(&set.owner).is_some(),
        _ => true,
    };
    if rest.iter().filter_map(|id| page.proposal(id)).any(is_bound) {
        return false;
    }

    let all = item.statement.as_batch().map_or(&[][..], |batch| &batch.operations);
    let mut lost = all.to_vec();
    lost.retain(|id| !rest.contains(id) && !agenda::is_in_effect(page, id));
    !may_be_rename_targets(node, page, &rest, &lost)
}

/// Whether some of these open operations may be the new names of a rename, whose removals are among the `lost` operations.
fn may_be_rename_targets(node: &Node, page: &Governance, open: &BTreeSet<Id>, lost: &[Id]) -> bool {
    let Ok(versions) = EntryVersionLog::read_for_operations(node, page.page(), lost) else {
        return true;
    };

    let mut removed = Vec::new();
    for id in lost {
        match versions.entry_change(id) {
            Some(change) if !change.after.is_empty() => {}
            Some(EntryChange { before: Some(records), .. }) => removed.push(records),
            // This machine lacks the operation, or the records that it removes.
            _ => return true,
        }
    }

    // A corrected rename has other records at the new name, but still a removal for each name.
    let mut brought = open.iter().filter_map(|id| page.proposal(id)?.sets());
    removed.len() >= open.len() || brought.any(|records| removed.contains(records))
}

/// [`AgendaItem::approvable_operations`] without the grants of replaced requests. The other requests of their batch stay.
fn approvable_operations(node: &Node, page: &Governance, item: &AgendaItem<'_>) -> Option<Vec<Id>> {
    let wanted = item.approvable_operations();
    let all = || item.operations.iter().map(|operation| operation.statement().id()).collect();

    let mut current: Vec<Id> = wanted.clone().unwrap_or_else(all);
    let count = current.len();
    current
        .retain(|id| page.proposal(id).is_none_or(|proposal| !is_outdated_grant(node, proposal)));
    if current.len() < count && !current.is_empty() { Some(current) } else { wanted }
}

/// Whether a later change has replaced an operation, or all open operations of a batch. Their author may return to them.
fn is_outdated(node: &Node, page: &Governance, item: &AgendaItem<'_>, voter: RawKey) -> bool {
    // She has also taken back the correction, with the operations that both batches share.
    if item.is_batch() && page.is_batch_replaced(item.statement) && item.operations.is_empty() {
        return item.statement.author().raw() != voter;
    }

    let target = &item.id();
    let batch = page.batch(target).and_then(|batch| batch.as_batch());
    let ids = batch.map_or(std::slice::from_ref(target), |batch| &batch.operations);

    let mut is_open = false;
    for proposal in ids.iter().filter_map(|id| page.proposal(id)) {
        let is_replaced = proposal.is_replaced() || is_outdated_grant(node, proposal);
        if !is_replaced || proposal.operation().author == voter {
            return false;
        }
        is_open = true;
    }
    is_open
}
