//! Delays sealing after a start until a peer is in sync (S5).
//!
//! The data directory may be a restored backup, with an old journal of votes. Without the delay,
//! the node could sign a second seal of a height and fork the page. `djdns_peers` reports which
//! peers are in sync.

use std::{collections::BTreeSet, sync::MutexGuard};

use djdns_base::{id::Id, time::Tick, util::mutex::lock};

use crate::{Node, limits::SEAL_HEARING};

/// The delay of each page since the start.
#[derive(Debug, Default)]
pub(crate) struct StartupDelay {
    /// When the delay ends at the latest. Without a delay it is [`Tick::START`].
    until: Tick,
    /// Pages that are due for a seal, and delayed.
    waiting: BTreeSet<Id>,
    in_sync: BTreeSet<Id>,
}

impl StartupDelay {
    /// Whether to delay the seal of a page that is due.
    fn should_delay(&mut self, page: &Id, now: Tick) -> bool {
        if now >= self.until {
            *self = StartupDelay::default();
            return false;
        }
        let is_delayed = !self.in_sync.contains(page);
        if is_delayed {
            self.waiting.insert(*page);
        }
        is_delayed
    }
}

impl Node {
    /// Delays seals from here on, for [`SEAL_HEARING`] at most. For a node that knows peers.
    pub fn start_seal_delay(&self) {
        self.startup_delay().until = self.tick() + SEAL_HEARING;
    }

    /// Notes that a peer is in sync on this page, which ends its delay.
    pub fn on_page_in_sync(&self, page: &Id) {
        let mut startup_delay = self.startup_delay();
        startup_delay.waiting.remove(page);
        startup_delay.in_sync.insert(*page);
    }

    /// Whether to delay the seal of a page that is due.
    pub fn must_wait_to_seal(&self, page: &Id) -> bool {
        self.startup_delay().should_delay(page, self.tick())
    }

    /// Pages whose seals are delayed until a peer is in sync.
    pub fn pages_with_delayed_seals(&self) -> Vec<Id> {
        self.startup_delay().waiting.iter().copied().collect()
    }

    fn startup_delay(&self) -> MutexGuard<'_, StartupDelay> {
        lock(&self.startup_delay)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{BEGIN, at, home, host};

    fn height(node: &Node, page: &Id) -> u64 {
        node.page(page).unwrap().page().height()
    }

    /// S5 accepts: a seal once a peer is in sync, or none was found in time.
    /// S5 refuses: a seal right after the start of a node that knows peers.
    #[test]
    fn a_seal_waits_for_a_synced_peer_or_half_a_minute() {
        let wait = SEAL_HEARING.as_secs();
        let check = |knows: bool, in_sync: bool, expect: [u64; 3]| {
            let (node, page, clock) = home();
            at(&node, &clock, BEGIN + 60);
            if knows {
                node.start_seal_delay();
            }
            host(&node, &page, &node.key());
            let mut heights = Vec::new();
            for seconds in [wait - 10, wait - 1, wait] {
                at(&node, &clock, BEGIN + 60 + seconds);
                heights.push(height(&node, &page));
                if in_sync {
                    node.on_page_in_sync(&page);
                }
            }
            assert_eq!(heights, expect, "{knows} {in_sync}");
        };
        check(false, false, [1, 1, 1]);
        check(true, true, [0, 1, 1]);
        check(true, false, [0, 0, 1]);
    }
}
