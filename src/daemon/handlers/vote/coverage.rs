//! Decides which operations a vote covers, so that an approval never applies half of a batch unasked (G5b).

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    api::vote::Caution,
    governance::{
        Governance,
        agenda::{self, AgendaItem},
        statement::Statement,
    },
    id::Id,
    key::RawKey,
    node::{Node, petitions::inbox::objections::is_outdated_grant},
};

/// Rivals of an operation that are examined (choice: a name rarely has more than a few).
const RIVALS_SOUGHT_MAX: usize = 100;

/// The fields of [`crate::api::vote::BallotDraft`] with these names.
#[derive(Default)]
pub(super) struct Coverage {
    pub remainders: Vec<(Id, Vec<Id>)>,
    pub cautions: Vec<Caution>,
}

impl Coverage {
    pub fn of(node: &Node, page: &Governance, voter: RawKey, targets: &[Id]) -> Coverage {
        let mut coverage = Coverage::default();
        let mut approved = Approved::default();

        for target in targets {
            let Some(item) = AgendaItem::find(page, target) else { continue };
            let caution = if is_outdated(node, page, target, voter) {
                None
            } else if item.is_stranded() && item.is_batch() {
                Some(Caution::Incomplete(*target))
            } else if item.is_stranded() {
                Some(Caution::WouldSplit(*target))
            } else if let Some(rival) = approved.rival_of(page, &item) {
                Some(Caution::Conflict { target: *target, rival })
            } else {
                approved.add(&item);
                coverage.add(node, page, &item);
                continue;
            };

            coverage.remainders.push((*target, Vec::new()));
            coverage.cautions.extend(caution);
        }
        coverage
    }

    fn add(&mut self, node: &Node, page: &Governance, item: &AgendaItem<'_>) {
        self.remainders.extend(remainder(node, page, item).map(|remainder| (item.id(), remainder)));

        let first = item
            .offered()
            .next()
            .filter(|_| item.is_batch() && page.is_batch_replaced(item.statement));
        if let Some(later) = first.and_then(|operation| agenda::batch_of(page, operation)) {
            self.cautions.push(Caution::Corrected { target: item.id(), later: later.id() });
        }
    }

    /// Notes each batch of which the vote names some operations, and leaves other operations without a vote.
    pub fn note_parts(&mut self, page: &Governance, voter: RawKey, covered: &[Id]) {
        let all = BTreeSet::from_iter(covered.iter().copied());
        let mut seen = BTreeSet::new();

        for id in covered {
            let batch = page.proposal(id).and_then(|operation| agenda::batch_of(page, operation));
            let Some(batch) = batch.map(Statement::id) else { continue };
            if all.contains(&batch) || !seen.insert(batch) {
                continue;
            }

            let Some(item) = AgendaItem::find(page, &batch) else { continue };
            let mut rest = item.operations.iter().filter(|it| !all.contains(&it.statement().id()));
            let is_author = item.statement.author().raw() == voter;
            if rest.any(|it| is_author || it.cast().all(|(key, _)| key.raw() != voter)) {
                self.cautions.push(Caution::Part { target: *id, batch });
            }
        }
    }
}

/// The operations that the earlier targets of a vote cover, each with its target and whether that is a batch of several.
#[derive(Default)]
struct Approved(BTreeMap<Id, (Id, bool)>);

impl Approved {
    fn add(&mut self, item: &AgendaItem<'_>) {
        for operation in &item.operations {
            self.0.insert(operation.statement().id(), (item.id(), item.operations.len() > 1));
        }
    }

    /// An earlier target that changes one of the same names. With a vote for both, each name would get its own winner.
    fn rival_of(&self, page: &Governance, item: &AgendaItem<'_>) -> Option<Id> {
        for operation in item.offered().filter(|operation| operation.sets().is_some()) {
            for rival in page.rivals(operation).take(RIVALS_SOUGHT_MAX) {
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

/// [`AgendaItem::remainder`] without the grants of replaced requests. The other requests of their batch stay.
fn remainder(node: &Node, page: &Governance, item: &AgendaItem<'_>) -> Option<Vec<Id>> {
    let wanted = item.remainder();
    let all = || item.operations.iter().map(|operation| operation.statement().id()).collect();

    let mut current: Vec<Id> = wanted.clone().unwrap_or_else(all);
    let count = current.len();
    current.retain(|id| page.proposal(id).is_none_or(|it| !is_outdated_grant(node, it)));
    if current.len() < count && !current.is_empty() { Some(current) } else { wanted }
}

/// Whether a later change has replaced an operation, or all open operations of a batch. Their author may return to them.
fn is_outdated(node: &Node, page: &Governance, target: &Id, voter: RawKey) -> bool {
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
