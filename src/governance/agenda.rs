//! The open proposals of a page as people see them: a batch is one item, and so is an operation outside batches (G5b).
//!
//! Every list, notice and vote starts from these items, so that no voter is offered half of a batch. Nothing here changes which
//! statements are valid, or which count.
//!
//! `governance::corrections` finds the withdrawn operations, and the slots that can be used again. The daemon makes its lists, counts and
//! notices from the items, and the faces draw them as `api::item::VotableItem`.

use std::collections::{BTreeMap, BTreeSet};

use super::*;

/// A batch, or an operation outside batches.
pub struct AgendaItem<'p> {
    page: &'p Governance,
    pub statement: &'p Statement,
    /// Its open operations that are not abandoned.
    pub operations: Vec<&'p Proposal>,
    /// The operations that should get no approval, because only a part of a batch would then take effect.
    stranded: BTreeSet<Id>,
}

/// The batches in the order of their ids, and then the other operations. Abandoned proposals are left out.
pub fn list_items(page: &Governance) -> Vec<AgendaItem<'_>> {
    let mut items = Vec::new();
    let mut listed = BTreeSet::new();

    for is_replaced in [false, true] {
        for batch in page.batches().filter(|batch| page.is_batch_replaced(batch) == is_replaced) {
            let mut item = AgendaItem::from_batch(page, batch);

            // A replaced batch stays together for a co-author.
            if is_replaced {
                item.operations.retain(|operation| !listed.contains(&operation.statement.id()));
                if item
                    .operations
                    .iter()
                    .filter(|proposal| page.state(proposal) == State::Open)
                    .count()
                    < 2
                {
                    continue;
                }
            }

            for operation in item
                .operations
                .iter()
                .filter(|proposal| batch_vote_counts_for(page, batch, proposal))
            {
                listed.insert(operation.statement.id());
            }
            if !item.operations.is_empty() {
                items.push(item);
            }
        }
    }

    for operation in page.proposals() {
        if !listed.contains(&operation.statement.id()) && !page.is_abandoned(operation) {
            items.push(AgendaItem::from_operation(page, operation));
        }
    }
    items
}

/// The operations of the batches that can no longer take effect as a whole. Only batches with one of `among` are looked at.
pub fn stranded_operations<'p>(
    page: &'p Governance,
    among: impl IntoIterator<Item = &'p Proposal>,
) -> BTreeSet<Id> {
    let listed =
        among.into_iter().filter_map(|operation| page.batches_of.get(&operation.statement.id()));
    let batches: BTreeSet<&Id> = listed.flatten().collect();

    let mut stranded = BTreeSet::new();
    let open = batches.into_iter().filter_map(|id| page.batch(id));
    for batch in open.filter(|batch| !page.is_batch_replaced(batch)) {
        stranded.extend(AgendaItem::from_batch(page, batch).stranded);
    }
    stranded
}

/// The batch by which people vote on an operation together with other operations.
pub fn batch_of<'p>(page: &'p Governance, operation: &Proposal) -> Option<&'p Statement> {
    let id = operation.statement.id();
    let author = operation.statement.author();

    let batch = page
        .batches_containing(&id, &author)
        .find(|batch| batch_operations(batch).len() > 1 && !page.is_batch_replaced(batch))?;
    page.batch(&batch.id())
}

impl<'p> AgendaItem<'p> {
    /// The item of an open batch or operation, also if it is abandoned or a part of a batch.
    pub fn find(page: &'p Governance, id: &Id) -> Option<AgendaItem<'p>> {
        match page.batch(id) {
            Some(batch) => Some(AgendaItem::from_batch(page, batch)),
            None => Some(AgendaItem::from_operation(page, page.proposal(id)?)),
        }
    }

    fn from_operation(page: &'p Governance, operation: &'p Proposal) -> AgendaItem<'p> {
        let statement = &operation.statement;
        let mut item =
            AgendaItem { page, statement, operations: Vec::new(), stranded: BTreeSet::new() };

        if !page.is_abandoned(operation) {
            item.operations.push(operation);
        }
        if would_split_batch(page, operation) {
            item.stranded.insert(statement.id());
        }
        item
    }

    fn from_batch(page: &'p Governance, statement: &'p Statement) -> AgendaItem<'p> {
        let mut item =
            AgendaItem { page, statement, operations: Vec::new(), stranded: BTreeSet::new() };

        let mut units: BTreeMap<Id, AtomicChangeGroup<'_>> = BTreeMap::new();
        for operation in batch_operations(statement).iter().filter_map(|id| page.proposal(id)) {
            if !page.is_abandoned(operation) {
                item.operations.push(operation);
            }

            // Changes of people build on each other, so a failure holds up only the later changes (G4).
            if operation.sets().is_some() && operation.statement.author() == statement.author() {
                let source = granting_ballot(operation).unwrap_or(statement);
                let unit = units.entry(source.id());
                unit.or_insert(AtomicChangeGroup { page, source, open: Vec::new() })
                    .open
                    .push(operation);
            }
        }

        for unit in units.values().filter(|unit| unit.has_failed_change()) {
            for operation in
                unit.open.iter().filter(|proposal| page.state(proposal) != State::Ratified)
            {
                item.stranded.insert(operation.statement.id());
            }
        }
        item
    }

    pub fn id(&self) -> Id {
        self.statement.id()
    }

    pub fn is_batch(&self) -> bool {
        self.statement.as_batch().is_some()
    }

    /// Whether an approval of this operation would apply only a part of a batch.
    pub fn is_operation_stranded(&self, operation: &Proposal) -> bool {
        self.stranded.contains(&operation.statement.id())
    }

    /// Whether no operation is left that should get an approval.
    pub fn is_stranded(&self) -> bool {
        !self.stranded.is_empty()
            && self.approvable_operations().is_some_and(|rest| rest.is_empty())
    }

    /// Its operations that are offered to voters.
    pub fn votable_operations(&self) -> impl Iterator<Item = &'p Proposal> {
        self.operations.iter().copied().filter(|operation| {
            self.page.state(operation) == State::Open
                && !self.is_operation_stranded(operation)
                && !self.page.has_failed_parent(operation)
        })
    }

    /// Its operations that more approvals could put into effect, also if they are stranded.
    pub fn viable_operations(&self) -> impl Iterator<Item = &'p Proposal> {
        self.operations.iter().copied().filter(|operation| {
            self.page.state(operation) == State::Open && !has_lost_to_rival(self.page, operation)
        })
    }

    /// The later batch that has replaced this batch, and has all of its operations that are still wanted.
    pub fn correcting_batch(&self) -> Option<&'p Statement> {
        if !self.is_batch() || !self.page.is_batch_replaced(self.statement) {
            return None;
        }

        // An operation that no later batch has is open for a co-author, and so is its batch.
        let author = self.statement.author();
        let mut later = None;
        for operation in &self.operations {
            let id = operation.statement.id();
            let mut batches = self.page.batches_containing(&id, &author);
            later = Some(batches.find(|batch| !self.page.is_batch_replaced(batch))?.id());
        }
        self.page.batch(&later?)
    }

    /// Whether its author has withdrawn or rejected all of it.
    pub fn is_withdrawn_by_author(&self) -> bool {
        let operations = self.page.operations_for_target(&self.id());
        let mut open = operations.iter().filter_map(|id| self.page.proposal(id)).peekable();
        open.peek().is_some() && open.all(|operation| self.page.is_withdrawn_by_author(operation))
    }

    /// The operations that an approval should cover, if some are abandoned or stranded. `None` means the whole item.
    pub fn approvable_operations(&self) -> Option<Vec<Id>> {
        let mut remainder = Vec::new();
        let mut has_abandoned = false;

        for id in self.page.operations_for_target(&self.id()) {
            let Some(operation) = self.page.proposal(&id) else { continue };
            let is_served = !self.stranded.is_empty() && is_in_effect(self.page, &id);
            if operation.sets().is_some() && self.page.is_abandoned(operation) {
                has_abandoned = true;
            } else if !self.is_operation_stranded(operation) && !is_served {
                remainder.push(id);
            }
        }

        // An approval reopens a proposal that is withdrawn as a whole.
        (!self.stranded.is_empty() || has_abandoned && !remainder.is_empty()).then_some(remainder)
    }

    /// Whether some names of a batch are changed already, although the batch asks for one decision.
    pub fn is_partly_in_effect(&self) -> bool {
        self.votable_operations()
            .any(|proposal| proposal.sets().is_some() && granting_ballot(proposal).is_none())
            && batch_operations(self.statement).iter().any(|id| is_in_effect(self.page, id))
    }
}

/// Whether an operation is ratified or sealed.
pub fn is_in_effect(page: &Governance, id: &Id) -> bool {
    match page.proposal(id) {
        Some(operation) => page.state(operation) == State::Ratified,
        None => matches!(page.outcome(id), Some(Outcome::Sealed(_))),
    }
}

/// Changes of names that only make sense together: a batch, or one of the requests that a batch grants.
struct AtomicChangeGroup<'p> {
    page: &'p Governance,
    /// The batch, or the ballot that cites the request.
    source: &'p Statement,
    open: Vec<&'p Proposal>,
}

impl AtomicChangeGroup<'_> {
    /// Whether one of the changes has failed, so that the other changes must not take effect either.
    fn has_failed_change(&self) -> bool {
        let page = self.page;
        let ids: Vec<Id> = match self.source.as_ballot() {
            Some(ballot) => ballot.rows.iter().map(|(id, _)| *id).collect(),
            None => batch_operations(self.source).to_vec(),
        };
        if let ([_], [only]) = (&ids[..], &self.open[..]) {
            return would_split_batch(page, only);
        }

        let is_new = self.open.iter().any(|proposal| proposal.operation().base == page.page.seal());
        if ids.iter().any(|id| self.has_ended_in_failure(id, is_new)) {
            return true;
        }

        // An approval reopens all of a withdrawn batch, so none of its changes may have lost meanwhile.
        if self.open.iter().all(|proposal| page.is_abandoned(proposal)) {
            return self.open.iter().any(|proposal| has_lost_to_rival(page, proposal));
        }

        let is_removal = |proposal: &Proposal| proposal.sets().is_some_and(RecordSets::is_empty);
        let mut has_defeated = false;
        let mut has_undecided = false;
        let mut has_withdrawn = false;
        let mut has_wanted_removal = false;
        for operation in &self.open {
            if page.is_abandoned(operation) {
                has_withdrawn |= !is_removal(operation) && is_abandoned_by_author(page, operation);
                continue;
            }
            if has_lost_to_rival(page, operation) {
                return true;
            }

            let state = page.state(operation);
            has_defeated |= state == State::Defeated;
            has_undecided |= state == State::Open;
            has_wanted_removal |= is_removal(operation);
        }

        // The author may drop a change and keep the rest, but the rest of a rename would only delete the name.
        has_defeated && has_undecided || has_withdrawn && has_wanted_removal
    }

    /// `is_new`: no seal has followed the proposal, so none of its changes can have ended.
    fn has_ended_in_failure(&self, id: &Id, is_new: bool) -> bool {
        let author = self.source.author();
        let Some(ended) = self.page.ended(id) else {
            // An operation that lost while its author was offline never reaches other machines.
            return !is_new && self.page.proposal(id).is_none();
        };

        match ended.outcome {
            _ if ended.author.is_some_and(|other| other != author) => false,
            Outcome::Sealed(_) => false,
            // Without any approval it was withdrawn, and the winner is her own correction.
            Outcome::Superseded { by, .. } => {
                ended.tally.is_some_and(|tally| tally.approvers > 0)
                    || self.page.ended(&by).is_none_or(|winner| winner.author != Some(author))
            }
            _ => true,
        }
    }
}

fn batch_operations(statement: &Statement) -> &[Id] {
    statement.as_batch().map_or(&[], |batch| &batch.operations)
}

/// Whether a ballot on a batch counts for one of its operations.
fn batch_vote_counts_for(page: &Governance, batch: &Statement, operation: &Proposal) -> bool {
    let id = operation.statement.id();
    let author = operation.statement.author();
    page.batches_containing(&id, &author).any(|counting| counting.id() == batch.id())
}

/// The ballot by which its author has proposed an operation for a request (G13).
fn granting_ballot(operation: &Proposal) -> Option<&Statement> {
    let statement = &operation.author_vote()?.ballot;
    statement.reason().marks.citation.map(|_| statement)
}

/// Whether another operation keeps this operation from taking effect.
fn has_lost_to_rival(page: &Governance, operation: &Proposal) -> bool {
    match page.state(operation) {
        State::Ratified | State::Faulty(Fault::ChainFull) => false,
        State::Outvoted(_) | State::Displaced(_) | State::Faulty(_) => true,
        _ => matches!(
            page.find_blocking_operation(operation),
            Some(BlockingOperation::Rival(_) | BlockingOperation::FailedParent(_))
        ),
    }
}

/// Whether the author has withdrawn an operation, or the correction that replaced it.
fn is_abandoned_by_author(page: &Governance, operation: &Proposal) -> bool {
    let author = operation.statement.author();
    let sequence = |proposal: &Proposal| proposal.last_vote(&author).map(|vote| vote.sequence);

    let own = page
        .proposals_on(&operation.register())
        .filter(|proposal| proposal.statement.author() == author);
    own.max_by_key(|proposal| sequence(proposal))
        .is_some_and(|last| page.is_abandoned(last) && !last.is_replaced())
}

/// Whether more votes on an operation could take a name from a batch that is in effect.
fn would_split_batch(page: &Governance, operation: &Proposal) -> bool {
    if operation.sets().is_none() || page.chain(&operation.register()).is_empty() {
        return false;
    }
    let Some(BlockingOperation::Rival(rival)) = page.find_blocking_operation(operation) else {
        return false;
    };
    page.proposal(&rival).is_some_and(|rival| batch_of(page, rival).is_some())
}
