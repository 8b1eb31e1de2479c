//! Joins the setbacks of a batch's operations into one setback.

use std::collections::BTreeSet;

use djdns_api::{
    failure::Failure,
    people::{BatchOutcomeCounts, ProposalSetback},
    report::effect::fingerprint,
};
use djdns_base::{id::Id, key::PublicKey, util::sort::CompactSort};
use djdns_governance::{
    agenda::is_in_effect,
    ballot::Choice,
    operation::{Change, Register},
    statement::Statement,
};

use super::{ProposalHistory, SetbackRow};

/// The setback of an operation outside batches, or of a whole batch.
pub(super) struct GroupedSetback {
    pub row: SetbackRow,
    pub parts: BatchOutcomeCounts,
}

impl ProposalHistory<'_> {
    /// The setbacks that are not settled, with one row for each batch.
    pub(super) fn group_by_batch(
        &self,
        author: &PublicKey,
        rows: &[SetbackRow],
    ) -> Result<Vec<GroupedSetback>, Failure> {
        let mut joined = Vec::new();
        for row in rows.iter().filter(|row| !row.is_settled) {
            joined.push(GroupedSetback { row: *row, parts: BatchOutcomeCounts::default() });
        }
        if joined.is_empty() {
            return Ok(joined);
        }

        for batch in self.find_author_batches(author, rows)? {
            let is_part = |group: &GroupedSetback| contains_operation(&batch, &group.row.id);
            let Some(place) = joined.iter().position(is_part) else { continue };
            let members: Vec<SetbackRow> =
                joined.iter().filter(|group| is_part(group)).map(|group| group.row).collect();

            // The failure that has caused the other setbacks explains the batch.
            let first = members.iter().min_by_key(|row| {
                (
                    !row.has_failed(),
                    matches!(
                        row.setback,
                        ProposalSetback::ParentFailed | ProposalSetback::Incomplete
                    ),
                )
            });
            let Some(first) = first else { continue };

            let parts = self.summarize_batch_parts(author, &batch, &members, rows)?;
            joined[place] = GroupedSetback { row: SetbackRow { id: batch.id(), ..*first }, parts };
            joined.retain(|group| !is_part(group));
        }
        Ok(joined)
    }

    /// The batches of an author or co-author. An operation can be in several, so the batch that fits best comes first.
    fn find_author_batches(
        &self,
        author: &PublicKey,
        rows: &[SetbackRow],
    ) -> Result<Vec<Statement>, Failure> {
        let page = self.page;
        let mut batches: Vec<Statement> = page.batches().cloned().collect();
        let mut known: BTreeSet<Id> = batches.iter().map(Statement::id).collect();
        for row in rows.iter().filter(|row| !row.is_settled) {
            let listing = self.records.proposal(&row.id)?.map_or_default(|record| record.batches);
            let ended = listing.into_iter().filter(|id| known.insert(*id));
            batches.extend(ended.filter_map(|id| self.find_statement(&id)));
        }

        // She is the co-author of another member's batch only if she has proposed all of it.
        let ids = BTreeSet::from_iter(rows.iter().map(|row| row.id));
        batches.retain(|batch| {
            batch.author() == *author
                || batch_operations(batch)
                    .iter()
                    .all(|id| ids.contains(id) || is_in_effect(page, id))
        });

        batches.sort_compact_by_cached_key(|batch| {
            let missed =
                rows.iter().filter(|row| !row.is_settled && !contains_operation(batch, &row.id));
            (page.is_batch_replaced(batch), missed.count())
        });
        Ok(batches)
    }

    fn summarize_batch_parts(
        &self,
        author: &PublicKey,
        batch: &Statement,
        members: &[SetbackRow],
        rows: &[SetbackRow],
    ) -> Result<BatchOutcomeCounts, Failure> {
        let mut parts = BatchOutcomeCounts::default();
        parts.set_back.extend(members.iter().map(|row| row.id));

        // Members are admitted one after another, so that is no fault of their batch.
        let first = members.first().and_then(|row| self.find_change(&row.id));
        if first.is_none_or(|change| change.register() == Register::Roster) {
            return Ok(parts);
        }
        parts.total = batch_operations(batch).len();
        parts.in_effect =
            batch_operations(batch).iter().filter(|id| is_in_effect(self.page, id)).count();

        let mut settled = Vec::new();
        for row in rows.iter().filter(|row| row.is_settled && contains_operation(batch, &row.id)) {
            settled.extend(self.find_change(&row.id));
        }

        for id in batch_operations(batch).iter().filter(|id| !is_in_effect(self.page, id)) {
            if self.records.vote(id, author)?.is_some_and(|vote| vote.choice != Choice::Approve) {
                settled.extend(self.find_change(id));
            }
        }

        // A change that is only settled because it has failed twice is still wanted.
        if !settled.is_empty() {
            let unsettled = rows.iter().filter(|row| !row.is_settled);
            let wanted = unsettled.filter_map(|row| Some(fingerprint(&self.find_change(&row.id)?)));
            let wanted = BTreeSet::from_iter(wanted);
            settled.retain(|change| !wanted.contains(&fingerprint(change)));
        }

        for change in settled {
            if let Register::Entry(owner) = change.register() {
                parts.settled.push(owner);
            }
        }
        Ok(parts)
    }

    fn find_change(&self, id: &Id) -> Option<Change> {
        Some(self.find_statement(id)?.as_operation()?.change.clone())
    }
}

fn batch_operations(statement: &Statement) -> &[Id] {
    statement.as_batch().map_or(&[], |batch| &batch.operations)
}

pub(super) fn contains_operation(batch: &Statement, id: &Id) -> bool {
    batch_operations(batch).binary_search(id).is_ok()
}
