//! Pages that are being founded: the founder decides alone until all friends have joined (G14).
//!
//! Nothing but the roster marks such a page, so every node recognises it.

use djdns_base::key::PublicKey;
use djdns_page::genesis::Parameters;

use super::{
    Governance, Proposal,
    ballot::Choice,
    operation::{Change, RosterChange},
};

/// The founder's power is this number plus the number of expected friends (choice: far above any power that people assign).
const FOUNDER_POWER_BASE: u32 = 1_000_000;

/// The most friends that a page can be founded with (choice: one founder confirms each friend by hand).
pub const FRIENDS_MAX: u32 = 100;

/// The power of the founder of a page for this many friends.
pub fn founder_power(friends: u32) -> u32 {
    FOUNDER_POWER_BASE + friends
}

/// The parameters with which the founder can add one friend each second.
pub fn founding_parameters() -> Parameters {
    Parameters { min_voters: 1, seal_interval: 1, ..Parameters::default() }
}

/// Enough slots to replace each of so many names with another name, and the slot that stays free.
pub fn slots_for_zone(names: usize) -> u32 {
    let slots = u32::try_from(names).unwrap_or(u32::MAX).saturating_mul(2).saturating_add(1);
    slots.clamp(Parameters::default().open_operations_max, djdns_page::limits::OPEN_OPERATIONS_MAX)
}

/// The founder and the number of expected friends, if these participants and powers belong to a page that is being founded.
pub fn find_founder<K>(roster: impl IntoIterator<Item = (K, u32)>) -> Option<(K, u32)> {
    let mut powerful = roster.into_iter().filter(|(_, power)| *power != 1);
    let (key, power) = powerful.next()?;
    let friends =
        power.checked_sub(FOUNDER_POWER_BASE).filter(|n| (1..=FRIENDS_MAX).contains(n))?;
    powerful.next().is_none().then_some((key, friends))
}

impl Governance {
    /// The founder and the number of expected friends, while the page is being founded.
    pub fn founder(&self) -> Option<(PublicKey, u32)> {
        // All other participants have the power 1, so the total rules out most pages without a search.
        let roster = self.page.roster();
        let power = roster.total() + 1 - roster.len() as u64;
        if !(u64::from(founder_power(1))..=u64::from(founder_power(FRIENDS_MAX))).contains(&power) {
            return None;
        }

        find_founder(roster.iter()).map(|(key, friends)| (*key, friends))
    }

    /// Whether the founder has approved an operation. True on a page that is not being founded.
    pub fn has_founders_approval(&self, proposal: &Proposal) -> bool {
        self.founder().is_none_or(|(founder, _)| {
            proposal.cast().any(|(voter, cast)| *voter == founder && cast.choice == Choice::Approve)
        })
    }

    /// Whether this is the operation by which the founder gives up deciding alone.
    pub fn is_founder_handover(&self, proposal: &Proposal) -> bool {
        let Change::SetRoster(set) = &proposal.operation().change else { return false };
        let RosterChange::SetPower(new) = &set.change else { return false };
        new.power == 1
            && new.key == proposal.operation().author
            && self.founder().is_some_and(|(founder, _)| founder.raw() == new.key)
    }

    /// Whether a proposer leaves this operation out. Sealed now, it would leave the page without a quorum of nodes.
    pub fn awaits_nodes(&self, proposal: &Proposal) -> bool {
        self.is_early_handover(proposal) || self.would_addition_stall_sealing(proposal)
    }

    /// Whether this is the handover, and a seat has no node.
    pub(super) fn is_early_handover(&self, proposal: &Proposal) -> bool {
        self.is_founder_handover(proposal) && self.speakers().count() < self.page.roster().len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_founders_power_marks_a_founding() {
        let of = |powers: &[u32]| find_founder(powers.iter().copied().enumerate());
        assert_eq!(of(&[founder_power(4)]), Some((0, 4)));
        assert_eq!(of(&[1, founder_power(FRIENDS_MAX), 1]), Some((1, FRIENDS_MAX)));
        let too_many = founder_power(FRIENDS_MAX + 1);
        for powers in
            [&[1, 1][..], &[9, 1], &[founder_power(0)], &[too_many], &[founder_power(4), 2]]
        {
            assert_eq!(of(powers), None, "{powers:?}");
        }
    }
}
