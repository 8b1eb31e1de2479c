//! Finishes a fold with the outcomes that no seal lists (G10).
//!
//! The page knows why an operation has failed, but only for the newest ones. If a fold has more than these to catch up with, it asks
//! for a replay of the log.

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::id::Id;
use djdns_governance::{Governance, ballot::Choice, history::Outcome};

use super::Fold;
use crate::{
    keys::{Key, Section, first_id},
    rows::ProposalRow,
    table::{ReadError, load_statement},
};

/// Replays the log, and returns how these proposals have ended.
pub type OutcomeReplay<'a> = &'a dyn Fn(&BTreeSet<Id>) -> Result<BTreeMap<Id, Outcome>, ReadError>;

impl Fold<'_> {
    /// Whether the rows have all outcomes of this page. An operation can end without a new record in the log, if its parent arrives late.
    pub fn has_outcomes_of(&self, page: &Governance) -> bool {
        self.progress.settled_at == Some(newest_ended(page))
    }

    /// Writes the rows. `page` is the page after the last record, and `mark` the place from which the next fold continues.
    ///
    /// Without that page, the next fold records the outcomes.
    pub fn finish(
        mut self,
        page: Option<&Governance>,
        mark: Vec<u8>,
        replay: OutcomeReplay,
    ) -> Result<(), ReadError> {
        let height = self.progress.next.height;
        let seal = self.progress.seal;
        let is_at_end = |page: &&Governance| {
            page.page().height() == height && (height == 0 || page.page().seal() == seal)
        };

        if let Some(page) = page.filter(is_at_end) {
            self.record_outcomes(page, replay)?;
            self.progress.settled_height = height;
            self.progress.settled_at = Some(newest_ended(page));
        } else {
            self.progress.settled_at = None;
        }
        self.progress.mark = mark;
        self.rows.commit(&self.progress)
    }

    fn record_outcomes(
        &mut self,
        page: &Governance,
        replay: OutcomeReplay,
    ) -> Result<(), ReadError> {
        // A mere vote must not cost a pass over all open proposals.
        let mut gone = std::mem::take(&mut self.arrived);
        if !self.has_outcomes_of(page) {
            gone.clear();
            for key in self.rows.keys(Section::Open)? {
                gone.push(first_id(&key)?);
            }
        }
        gone.retain(|id| page.proposal(id).is_none() && page.batch(id).is_none());

        // A batch needs the outcomes of its operations, so they come first.
        let mut batches = Vec::new();
        let mut unknown = BTreeSet::new();
        for id in gone {
            if self.load_proposal(&id)?.is_batch {
                batches.push(id);
            } else if let Some(outcome) = page.outcome(&id) {
                self.end_operation(&id, outcome)?;
            } else {
                unknown.insert(id);
            }
        }

        // Otherwise these have lost their slots. They stay listed as open, because they may return.
        if !unknown.is_empty() && !page.remembers_outcomes_above(self.progress.settled_height) {
            let outcomes = replay(&unknown)?;
            for id in &unknown {
                match outcomes.get(id) {
                    Some(outcome) => self.end_operation(id, *outcome)?,
                    None => self.rows.remove(Key::new(Section::Open).id(id)),
                }
            }
        }

        for id in batches {
            if let Some(outcome) = self.find_batch_outcome(page, &id)? {
                let row = self.load_proposal(&id)?;
                self.set_outcome(&id, row, outcome);
                self.rows.write_if_full()?;
            }
        }
        Ok(())
    }

    fn end_operation(&mut self, id: &Id, outcome: Outcome) -> Result<(), ReadError> {
        let row = self.load_proposal(id)?;

        // A snapshot tells of sealed operations too.
        if !matches!(outcome, Outcome::Sealed(_)) {
            self.index_failure(id, &row, outcome.height())?;
        }
        self.set_outcome(id, row, outcome);
        self.rows.write_if_full()
    }

    fn index_failure(&mut self, id: &Id, row: &ProposalRow, height: u64) -> Result<(), ReadError> {
        let mut proposers = row.coauthors.clone();
        proposers.extend(row.origin.map(|(author, _)| author));
        for batch in row.own_batches() {
            proposers.extend(self.load_proposal(&batch)?.coauthors);
        }

        // Each correction leaves an operation that fails, and that its author need not hear of.
        for proposer in proposers {
            let vote = row.find_last_vote(&|key| self.rows.get(key), id, &proposer)?;
            if vote.is_none_or(|(_, vote)| vote.choice == Choice::Approve) {
                let key = Key::new(Section::Failure).member(&proposer);
                self.rows.put(key.number(height).id(id), Vec::new());
            }
        }
        Ok(())
    }

    /// `None` while an operation of the batch is open.
    fn find_batch_outcome(&self, page: &Governance, id: &Id) -> Result<Option<Outcome>, ReadError> {
        let statement = load_statement(self.rows.table, id)?;
        let operations = &statement.as_batch().ok_or(ReadError::Malformed)?.operations;
        if operations.iter().any(|operation| page.proposal(operation).is_some()) {
            return Ok(None);
        }

        let mut sealed_at = Some(0);
        for operation in operations {
            // The page also knows of operations that are not in the log.
            match self.load_proposal(operation)?.outcome.or_else(|| page.outcome(operation)) {
                Some(Outcome::Sealed(height)) => sealed_at = sealed_at.map(|at| height.max(at)),
                Some(failure) => return Ok(Some(failure)),
                None => sealed_at = None,
            }
        }
        Ok(sealed_at.map(Outcome::Sealed).or_else(|| page.outcome(id)))
    }
}

fn newest_ended(page: &Governance) -> Id {
    page.closed().next().map_or(Id::ZERO, |(id, _)| *id)
}
