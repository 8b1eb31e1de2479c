//! Finds the proposals that events of a page's history are about, so that the history can show each proposal once.

use std::collections::{HashMap, HashSet};

use djdns_api::{
    change::ChangeDetails, failure::Failure, proposal::ProposalState, sentence::ChangeReview,
    timeline::EventCards,
};
use djdns_base::{id::Id, time::Timestamp};
use djdns_governance::{Governance, history::Outcome};
use djdns_history::Records;
use djdns_page::name::Owner;

use super::{
    ChangeDescriber, FinalSeal, add_votes, list_final_changes, load_operations,
    name_scope::NameScope, replaced_keys,
};
use crate::{Api, fates};

/// The proposals of these seals, ballots, batches and operations, which are in the order of the history: newest first.
///
/// With `name`, the cards show only the changes of that name and of the names below it, and the other halves of their renames.
pub(in crate::review) fn build_proposal_cards(
    api: Api<'_>,
    page: &Governance,
    events: &[Id],
    name: Option<&Owner>,
) -> Result<EventCards, Failure> {
    let records = api.node.records(&page.page().id())?;
    let mut reviewer = ChangeDescriber::new(api, page);
    let mut named = name.map(|name| NameScope::new(api.node, page, name)).transpose()?;

    let mut seals = Vec::new();
    let mut targets = Vec::new();
    for event in events {
        if let Some(statement) = reviewer.find_statement(event) {
            match statement.as_ballot() {
                Some(ballot) => targets.extend(ballot.rows.iter().map(|(id, _)| (*event, *id))),
                None => targets.push((*event, *event)),
            }
        } else if let Some(record) = api.node.stored_seal(&page.page().id(), event) {
            let mut seal = FinalSeal::new(&records, Timestamp(record.seal.time), record.contents)?;
            if let Some(named) = &mut named {
                named.narrow_seal(&mut seal)?;
            }
            seals.push((*event, seal));
        }
    }

    // A final change stands at its seal.
    load_operations(&mut reviewer, &mut seals.iter().flat_map(|(_, seal)| seal.listed_groups()))?;
    let mut changes = Vec::new();
    for (event, seal) in &seals {
        let rows = list_final_changes(&reviewer, &records, seal)?;
        changes.extend(rows.into_iter().map(|row| (*event, row.review)));
    }

    // Every other proposal stands at its newest event.
    let final_cards = HashSet::from_iter(changes.iter().map(|(_, change)| change.id));
    let mut grouping =
        CardGrouping { records: &records, page, final_cards, named, parts: HashMap::new() };
    let mut ids = Vec::new();
    let mut newest_events = HashMap::new();
    for (event, target) in targets {
        for id in grouping.find_card_ids(target)? {
            if !grouping.final_cards.contains(&id) && !newest_events.contains_key(&id) {
                newest_events.insert(id, event);
                ids.push(id);
            }
        }
    }

    let mut failures = Vec::new();
    for mut change in reviewer.describe_with_details(&ids, &[])? {
        if change.votes.is_none() {
            let votes = records.votes(&change.id)?;
            add_votes(page, &mut change, &votes, &[]);
            failures.extend(find_failure_state(&reviewer, &change).map(|state| (change.id, state)));
        }
        changes.extend(newest_events.get(&change.id).map(|event| (*event, change)));
    }

    let cards = changes.into_iter().map(|(event, change)| (event, ChangeReview::of(change)));
    let replaced_keys = replaced_keys::list_for_page(api.node, page);
    Ok(EventCards { cards: cards.collect(), failures, replaced_keys })
}

/// How an ended proposal has failed, unless its author has taken it back.
fn find_failure_state(
    reviewer: &ChangeDescriber<'_>,
    change: &ChangeDetails,
) -> Option<ProposalState> {
    let statement = reviewer.find_statement(&change.id).filter(|_| change.withdrawal.is_none())?;
    let first = statement.as_batch().map_or(Some(&change.id), |batch| batch.operations.first())?;
    fates::find_state(reviewer.api.node, reviewer.page, first).filter(|state| state.has_failed())
}

/// Decides whether a batch has one card, or its operations have their own cards.
struct CardGrouping<'a> {
    records: &'a Records<'a>,
    page: &'a Governance,
    /// The operations and batches that have a card at their seal.
    final_cards: HashSet<Id>,
    /// The operations that may be shown, if the history is about one name.
    named: Option<NameScope<'a>>,
    /// The result of [`CardGrouping::split_batch`] for each batch so far.
    parts: HashMap<Id, Option<Vec<Id>>>,
}

impl CardGrouping<'_> {
    /// The proposals whose cards show an operation or a batch.
    fn find_card_ids(&mut self, id: Id) -> Result<Vec<Id>, Failure> {
        let Some(record) = self.records.proposal(&id)? else { return Ok(Vec::new()) };

        // The history of a name has the seal of each final operation, unless that lies in a hole of the log.
        if self.named.is_some()
            && let Some(Outcome::Sealed(height)) = record.outcome
            && self.records.seal(height)?.is_some()
        {
            return Ok(Vec::new());
        }

        let batch = match record.batches.first() {
            Some(batch) => *batch,
            None if record.statement.as_batch().is_some() => id,
            None => return Ok(vec![id]),
        };
        if !self.parts.contains_key(&batch) {
            let parts = self.split_batch(batch)?;
            self.parts.insert(batch, parts);
        }
        Ok(match &self.parts[&batch] {
            None => vec![batch],
            Some(rest) if batch == id => rest.clone(),
            Some(_) if self.named.is_some() => vec![id],
            // Its batch is an event too.
            Some(_) => Vec::new(),
        })
    }

    /// The operations that are not final, if the batch has become final in parts or is also about other names.
    fn split_batch(&mut self, id: Id) -> Result<Option<Vec<Id>>, Failure> {
        let Some(batch) = self.records.proposal(&id)? else { return Ok(None) };
        let operations = batch.operations();
        if let Some(named) = &mut self.named
            && !named.covers_batch(&batch)?
        {
            return Ok(Some(Vec::new()));
        }

        // Large batches are mostly open or final as a whole, which shows without a record for each operation.
        let has_own_card = |id: &Id| self.final_cards.contains(id);
        let is_sealed = matches!(batch.outcome, Some(Outcome::Sealed(_)));
        if operations.iter().all(|id| self.page.proposal(id).is_some())
            || is_sealed && !operations.iter().any(has_own_card)
        {
            return Ok(None);
        }

        let mut done = Vec::new();
        let mut rest = Vec::new();
        for operation in operations {
            // An operation belongs to the newest batch in which its author has listed it.
            let record = self.records.proposal(&operation)?;
            if record.as_ref().is_some_and(|record| record.batches.first() != Some(&id)) {
                continue;
            }
            match record.and_then(|record| record.outcome) {
                Some(Outcome::Sealed(_)) => done.push(operation),
                _ => rest.push(operation),
            }
        }
        let is_split = done.iter().any(has_own_card) || !done.is_empty() && !rest.is_empty();
        Ok(is_split.then_some(rest))
    }
}
