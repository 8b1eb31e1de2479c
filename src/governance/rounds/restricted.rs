//! Restricts the votes of a node that replaces a lost node with 2q - T (S5). The module `witnesses` decides on the permit.

use djdns_base::id::Id;

use super::{Rounds, permit::VotingPermit};
use crate::seal::Step;

impl Rounds {
    /// Sets the seals for which this node may vote. `None` ends all restrictions.
    pub(crate) fn set_permit(&mut self, permit: Option<VotingPermit>) {
        if permit != self.permit {
            self.permit = permit;
            self.has_refused = false;
        }
    }

    /// Whether this node may vote for a seal.
    ///
    /// A replacement keeps its lock to the end of the height. A quorum of prevotes for another seal would need its own seats, so it
    /// can only rest on a forgotten prevote that has arrived late.
    pub(super) fn may_sign(&self, seal: Id) -> bool {
        let Some(permit) = self.permit else { return true };

        // A recalled precommit can have moved the lock, so the precommits are checked too.
        let precommits = self.votes.iter().filter(|((_, step), _)| *step == Step::Precommit);
        let mut signed = precommits.filter_map(|(_, slot)| slot.get(&self.me)).flatten().flatten();

        permit.allows(seal)
            && self.locked.is_none_or(|(_, locked)| locked == seal)
            && signed.all(|signed| *signed == seal)
    }

    /// Whether this node has refused a proposal, and cannot propose a seal that both it and the locked nodes sign. `newest_lock` is the
    /// newest precommit for a seal of another node, which may have left since.
    pub fn is_blocked(&self, newest_lock: Option<(u32, Id)>) -> bool {
        let may_sign = |(_, seal): (u32, Id)| self.may_sign(seal);
        let can_propose =
            self.valid.is_some_and(may_sign) && self.valid.max(newest_lock).is_some_and(may_sign);
        self.has_refused && !can_propose
    }
}
