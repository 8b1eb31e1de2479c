//! Reads the sealed changes of a page's participants and rules from its log.

use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{
    Governance,
    history::Outcome,
    operation::{Change, RosterChange},
};

use crate::{Node, limits::REVIEW_ROSTER_STEPS_MAX};

/// A change of the roster that a seal has applied.
pub struct SealedRosterChange {
    pub id: Id,
    pub change: RosterChange,
    /// The height of the seal, unless it lies in a hole of the log.
    pub height: Option<u64>,
}

impl Node {
    /// The sealed changes of the roster, newest first, as far as the log has them.
    pub fn roster_changes(&self, page: &Governance) -> impl Iterator<Item = SealedRosterChange> {
        let mut version = page.page().roster_version();
        let read = move || {
            let statement = self.stored_statement(&page.page().id(), &version)?;
            let Change::SetRoster(set) = &statement.as_operation()?.change else { return None };
            let recorded = || self.records(&page.page().id()).ok()?.outcome(&version).ok()?;
            let height = match page.outcome(&version).or_else(recorded) {
                Some(Outcome::Sealed(height)) => Some(height),
                _ => None,
            };
            version = set.parent;
            Some(SealedRosterChange { id: statement.id(), change: set.change.clone(), height })
        };
        std::iter::from_fn(read).take(REVIEW_ROSTER_STEPS_MAX)
    }

    /// The change that admitted the first of these members, also under an earlier key. `None` if a member is a founder.
    pub fn first_admission(
        &self,
        page: &Governance,
        members: &[PublicKey],
    ) -> Option<SealedRosterChange> {
        let mut keys = Vec::from_iter(members.iter().map(PublicKey::raw));
        for sealed in self.roster_changes(page) {
            match &sealed.change {
                RosterChange::Add(new) if keys == [new.key] => return Some(sealed),
                RosterChange::Add(new) => keys.retain(|key| *key != new.key),
                RosterChange::Replace(replacement) => {
                    if let Some(key) = keys.iter_mut().find(|key| **key == replacement.new) {
                        *key = replacement.old;
                    }
                }
                _ => {}
            }
        }
        None
    }
}
