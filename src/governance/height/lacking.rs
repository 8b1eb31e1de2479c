//! Finds the statements that proposed seals list and that have not arrived.
//!
//! The driver asks after every response, and a seal may list a hundred thousand statements. So the seals are searched once, and
//! each later call checks only one part of what was missing.

use std::collections::VecDeque;

use djdns_base::id::Id;

use super::{Lookup, OpenHeight};
use crate::limits::DUE_PER_PEER_MAX;

/// The statements that were missing at their last check, in the order of their next check.
#[derive(Clone, Default)]
pub(super) struct MissingStatementQueue {
    /// The proposed seals that were searched.
    seals: Vec<Id>,
    statements: VecDeque<Id>,
}

impl MissingStatementQueue {
    /// Notes that a seal could not be replayed. If nothing seems to be missing, the seals are searched again.
    pub(crate) fn on_replay_failure(&mut self) {
        if self.statements.is_empty() {
            self.seals.clear();
        }
    }

    /// Drops the statements that have arrived, until it has found as many missing statements as one peer is asked for.
    fn next_request_batch(&mut self, has_arrived: &dyn Fn(&Id) -> bool) -> Vec<Id> {
        let mut part = Vec::new();
        while part.len() < DUE_PER_PEER_MAX
            && let Some(id) = self.statements.pop_front()
        {
            if !has_arrived(&id) {
                part.push(id);
            }
        }

        // They go to the back, so that invented ids do not hide the statements of another seal.
        self.statements.extend(&part);
        part
    }
}

impl OpenHeight {
    /// Statements that proposed seals list and that are not here.
    pub fn lacking(&self, find: Lookup) -> Vec<Id> {
        let open = self.candidates.values().filter(|candidate| candidate.proposal.is_none());
        let listed = open.flat_map(|candidate| candidate.value.contents.ids());
        listed.filter(|id| !self.listed.contains_key(*id) && find(id).is_none()).copied().collect()
    }

    /// The next part of [`OpenHeight::lacking`]. `is_stored` is the cheaper check for a few statements.
    pub fn next_missing_statements(
        &mut self,
        find: Lookup,
        is_stored: &dyn Fn(&Id) -> bool,
    ) -> Vec<Id> {
        let open = self.candidates.iter().filter(|(_, candidate)| candidate.proposal.is_none());
        let seals: Vec<Id> = open.map(|(id, _)| *id).collect();

        if seals != self.lacking.seals {
            self.lacking = MissingStatementQueue { seals, statements: self.lacking(find).into() };
            return self.lacking.next_request_batch(&|_| false);
        }

        let listed = &self.listed;
        self.lacking.next_request_batch(&|id| listed.contains_key(id) || is_stored(id))
    }
}

#[cfg(test)]
mod tests {
    use std::{cell::Cell, collections::BTreeSet};

    use super::*;

    #[test]
    fn each_statement_is_checked_about_twice() {
        let ids = (0..20_000_u32).map(|number| Id::hash(&[&number.to_be_bytes()]));
        let mut queue = MissingStatementQueue { seals: Vec::new(), statements: ids.collect() };

        let checks = Cell::new(0);
        let mut arrived = BTreeSet::new();
        loop {
            let part = queue.next_request_batch(&|id| {
                checks.set(checks.get() + 1);
                arrived.contains(id)
            });
            if part.is_empty() {
                break;
            }
            assert!(part.len() <= DUE_PER_PEER_MAX);
            arrived.extend(part);
        }

        assert_eq!((arrived.len(), checks.get()), (20_000, 40_000));
    }
}
