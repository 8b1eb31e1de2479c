//! Brings a page back after damage to its log (T3), or after a fork (T4).
//!
//! [`PageRecoveryState`] is the state of one page, and only this folder can change its fields. What a node may have forgotten of its own
//! votes and seals is in `doubts`.

pub mod damage;
pub mod forks;
pub(super) mod repair;
pub mod resolve_fork;

use std::{collections::BTreeSet, sync::Arc};

use djdns_base::id::Id;
use djdns_governance::{forks::Forks, statement::Statement};

use self::damage::DamagedPage;
use super::log::repair::RepairState;

/// What is wrong with one page, and what it has to regain. The default is a sound page.
#[derive(Default)]
pub struct PageRecoveryState {
    /// Why its log cannot be read.
    damage: Option<DamagedPage>,
    /// The data that it has yet to regain after its log was damaged (T3).
    repair: Option<RepairState>,
    /// Ballots and batches that stored seals list and that its log lacks.
    gaps: BTreeSet<Id>,
    /// Seals that contradict those held, and the operator's decisions between them (T4).
    forks: Option<Arc<Forks>>,
}

impl PageRecoveryState {
    /// Takes the defects of a log that was just read.
    pub(super) fn restore_defects(&mut self, repair: Option<RepairState>, gaps: BTreeSet<Id>) {
        self.repair = repair;
        self.gaps = gaps;
    }

    /// Takes the forks of a log that was just read.
    pub(super) fn restore_forks(&mut self, forks: Arc<Forks>) {
        self.forks = (*forks != Forks::default()).then_some(forks);
    }

    /// Whether the log gives no state.
    pub(super) fn is_damaged(&self) -> bool {
        self.damage.is_some()
    }

    /// Whether the log gives no state, or has yet to regain its height.
    pub(super) fn is_damaged_or_in_repair(&self) -> bool {
        self.damage.is_some() || self.repair.is_some()
    }

    /// Why the log of a removed page could not be read.
    pub(super) fn into_damage(self) -> Option<DamagedPage> {
        self.damage
    }

    /// A statement of the damaged log, or one that a peer has supplied for the repair.
    pub(super) fn salvaged_statement(&self, id: &Id) -> Option<&Statement> {
        self.repair.as_ref()?.statement(id)
    }

    /// The statements that stored seals list and that are not here.
    pub fn missing_statements(&self) -> Vec<Id> {
        let for_repair = self.repair.iter().flat_map(|repair| &repair.missing);
        for_repair.chain(&self.gaps).copied().collect()
    }

    /// Whether the log is damaged or being repaired, and has records that a repair needs.
    fn has_salvaged_records(&self) -> bool {
        let is_repairable = self.damage.as_ref().and_then(DamagedPage::repairable_fault).is_some();
        self.repair.is_some() || is_repairable
    }
}
