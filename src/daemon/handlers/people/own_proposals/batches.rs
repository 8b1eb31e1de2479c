//! Joins the setbacks of a batch's operations into one setback.

use std::collections::BTreeSet;

use super::{History, Row};
use crate::{
    api::{
        people::{BatchParts, Setback},
        report::effect::fingerprint,
    },
    governance::{
        agenda::is_in_effect,
        ballot::Choice,
        operation::{Change, Register},
        statement::Statement,
    },
    id::Id,
    key::PublicKey,
    limits::INBOX_OPERATIONS_MAX,
    util::sort::Order as _,
};

/// The setback of an operation outside batches, or of a whole batch.
pub(super) struct Joined {
    pub row: Row,
    pub parts: BatchParts,
}

impl History<'_> {
    /// The setbacks that are not settled, with one row for each batch.
    pub(super) fn join_batches(&self, author: &PublicKey, rows: &[Row]) -> Vec<Joined> {
        let mut joined = Vec::new();
        for row in rows.iter().filter(|row| !row.is_settled) {
            joined.push(Joined { row: *row, parts: BatchParts::default() });
        }
        if joined.is_empty() {
            return joined;
        }

        for batch in self.batches(author, rows) {
            let is_part = |group: &Joined| has_part(&batch, &group.row.id);
            let Some(place) = joined.iter().position(is_part) else { continue };
            let members: Vec<Row> =
                joined.iter().filter(|group| is_part(group)).map(|group| group.row).collect();

            // The failure that has caused the other setbacks explains the batch.
            let first = members.iter().min_by_key(|row| {
                (
                    !row.has_failed(),
                    matches!(row.setback, Setback::ParentFailed | Setback::Incomplete),
                )
            });
            let Some(first) = first else { continue };

            let mut parts = self.parts(author, &batch, &members, rows);
            parts.setback = Some(first.setback);
            joined[place] = Joined { row: Row { id: batch.id(), ..*first }, parts };
            joined.retain(|group| !is_part(group));
        }
        joined
    }

    /// The batches of an author or co-author. An operation can be in several, so the batch that fits best comes first.
    fn batches(&self, author: &PublicKey, rows: &[Row]) -> Vec<Statement> {
        let page = self.page;
        let mut batches: Vec<Statement> = page.batches().cloned().collect();
        let ended = self.recent().filter(|(_, ended)| ended.author.is_none());
        batches.extend(ended.take(INBOX_OPERATIONS_MAX).filter_map(|(id, _)| self.statement(id)));

        // She is the co-author of another member's batch only if she has proposed all of it.
        let ids = BTreeSet::from_iter(rows.iter().map(|row| row.id));
        batches.retain(|batch| {
            batch.author() == *author
                || operations(batch).iter().all(|id| ids.contains(id) || is_in_effect(page, id))
        });

        batches.order_by_key(|batch| {
            let missed = rows.iter().filter(|row| !row.is_settled && !has_part(batch, &row.id));
            (page.is_batch_replaced(batch), missed.count())
        });
        batches
    }

    fn parts(
        &self,
        author: &PublicKey,
        batch: &Statement,
        members: &[Row],
        rows: &[Row],
    ) -> BatchParts {
        let mut parts = BatchParts::default();
        parts.set_back.extend(members.iter().map(|row| row.id));

        // Members are admitted one after another, so that is no fault of their batch.
        let first = members.first().and_then(|row| self.change(&row.id));
        if first.is_none_or(|change| change.register() == Register::Roster) {
            return parts;
        }
        parts.total = operations(batch).len();
        parts.in_effect = operations(batch).iter().filter(|id| is_in_effect(self.page, id)).count();

        let mut settled = Vec::new();
        for row in rows.iter().filter(|row| row.is_settled && has_part(batch, &row.id)) {
            settled.extend(self.change(&row.id));
        }

        // A change that is only settled because it has failed twice is still wanted.
        if !settled.is_empty() {
            let unsettled = rows.iter().filter(|row| !row.is_settled);
            let wanted = unsettled.filter_map(|row| Some(fingerprint(&self.change(&row.id)?)));
            let wanted = BTreeSet::from_iter(wanted);
            settled.retain(|change| !wanted.contains(&fingerprint(change)));
        }

        for open in operations(batch).iter().filter_map(|id| self.page.proposal(id)) {
            if open.last_vote(author).is_some_and(|vote| vote.choice != Choice::Approve) {
                settled.push(open.operation().change.clone());
            }
        }
        for change in settled {
            if let Register::Entry(owner) = change.register() {
                parts.settled.push(owner);
            }
        }
        parts
    }

    fn change(&self, id: &Id) -> Option<Change> {
        Some(self.statement(id)?.as_operation()?.change.clone())
    }
}

fn operations(statement: &Statement) -> &[Id] {
    statement.as_batch().map_or(&[], |batch| &batch.operations)
}

fn has_part(batch: &Statement, id: &Id) -> bool {
    operations(batch).binary_search(id).is_ok()
}
