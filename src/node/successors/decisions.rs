//! Stores the user's decisions about successors. They are not read from endorsements, because any participant can name this node.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Mutex,
};

use djdns_api::failure::Failure;
use djdns_base::{id::Id, util::mutex::lock};
use djdns_store::files;
use serde::{Deserialize, Serialize};

use crate::{Node, sentence};

/// The most declined or oversized successors that are remembered for one page (choice: several times the successors that are shown).
const DECLINED_MAX: usize = 16;

/// The decisions for each old page, once the file is read.
#[derive(Default)]
pub(super) struct DecisionFile(Mutex<Option<BTreeMap<Id, SuccessorDecision>>>);

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SuccessorDecision {
    pub switched_to: Option<Id>,
    /// Each with the power of its endorsers at that time, oldest first.
    pub declined: Vec<(Id, u64)>,
    /// The contents of the old page at which the user dismissed its changes.
    pub dismissed: Option<Id>,
    /// Whether the switch has set an anchor that is needed only until the parent links the page.
    pub has_interim_anchor: bool,
    /// The successors that have outgrown their limit, oldest first. Only the user's command fetches them again.
    pub oversized: Vec<Id>,
}

impl SuccessorDecision {
    pub(crate) fn decline(&mut self, successor: Id, power: u64) {
        self.declined.retain(|(page, _)| *page != successor);
        if self.declined.len() >= DECLINED_MAX {
            self.declined.remove(0);
        }
        self.declined.push((successor, power));
    }

    pub(crate) fn record_oversized(&mut self, successor: Id) {
        self.oversized.retain(|page| *page != successor);
        if self.oversized.len() >= DECLINED_MAX {
            self.oversized.remove(0);
        }
        self.oversized.push(successor);
    }

    /// A successor that was declined as a minority's is offered again once most of the power endorses it.
    pub(crate) fn is_declined(&self, successor: &Id, power: u64, total: u64) -> bool {
        let is_majority = |power: u64| power > total / 2;
        let mut declined = self.declined.iter();

        declined
            .any(|(page, then)| page == successor && (is_majority(*then) || !is_majority(power)))
    }
}

impl Node {
    pub(super) fn successor_decision(&self, old: &Id) -> SuccessorDecision {
        self.with_successor_decisions(|all| all.get(old).cloned().unwrap_or_default())
    }

    /// The pages from which the user has switched to a successor.
    pub(super) fn pages_switched_from(&self) -> BTreeSet<Id> {
        self.with_successor_decisions(|all| {
            all.iter()
                .filter(|(_, decision)| decision.switched_to.is_some())
                .map(|(id, _)| *id)
                .collect()
        })
    }

    /// Changes the decision for a page durably, and forgets the decisions for pages that are gone.
    pub(super) fn update_successor_decision(
        &self,
        old: Id,
        change: impl FnOnce(&mut SuccessorDecision),
    ) -> Result<(), Failure> {
        let copies = self.light_copy_ids();
        self.with_successor_decisions(|all| {
            let mut changed = all.clone();
            change(changed.entry(old).or_default());
            changed.retain(|page, decision| {
                let is_stored = self.store.has(page) || copies.contains(page);
                (is_stored || decision.has_interim_anchor)
                    && *decision != SuccessorDecision::default()
            });

            let bytes =
                rmp_serde::to_vec(&Vec::from_iter(changed.iter())).map_err(Failure::refused)?;
            self.store.save(files::SUCCESSORS, &bytes).map_err(sentence)?;
            *all = changed;
            Ok::<(), Failure>(())
        })?;

        self.on_page_choice_changed(&old);
        Ok(())
    }

    pub(super) fn with_successor_decisions<T>(
        &self,
        action: impl FnOnce(&mut BTreeMap<Id, SuccessorDecision>) -> T,
    ) -> T {
        let load = || {
            let bytes = self.store.load(files::SUCCESSORS);
            let rows: Vec<(Id, SuccessorDecision)> =
                rmp_serde::from_slice(&bytes).unwrap_or_default();
            rows.into_iter().collect()
        };
        action(lock(&self.successors.decisions.0).get_or_insert_with(load))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_majority_brings_a_declined_successor_back() {
        let page = Id::hash(&[b"successor"]);
        let mut decision = SuccessorDecision::default();

        decision.decline(page, 2);
        assert!(decision.is_declined(&page, 6, 12));
        assert!(!decision.is_declined(&page, 7, 12));
        assert!(!decision.is_declined(&Id::ZERO, 1, 12));

        decision.decline(page, 7);
        assert!(decision.is_declined(&page, 12, 12));
    }

    #[test]
    fn declined_successors_are_limited_and_read_back() {
        let mut decision =
            SuccessorDecision { switched_to: Some(Id::ZERO), ..SuccessorDecision::default() };
        for n in 0..100u8 {
            decision.decline(Id::hash(&[&[n]]), 1);
            decision.record_oversized(Id::hash(&[&[n]]));
        }
        assert_eq!(decision.oversized.len(), DECLINED_MAX);
        assert_eq!(decision.declined.len(), DECLINED_MAX);

        let bytes = rmp_serde::to_vec(&decision).unwrap();
        assert_eq!(rmp_serde::from_slice::<SuccessorDecision>(&bytes).ok(), Some(decision));
    }
}
