//! The pauses between calls of an address that does not respond (N7). Times are arguments.
//!
//! A handshake without a response costs 8 kB. A node that returns calls its peers itself, so the nodes that stay can wait.

use std::{collections::HashMap, net::SocketAddr, time::Duration};

use djdns_base::{time::Tick, util::backoff::Backoff};

/// For an address that may work (choice: a restart is noticed soon).
const LIKELY_ADDRESS_BACKOFF: Backoff =
    Backoff::new(Duration::from_secs(10), Duration::from_secs(900));
/// For a private address that has never worked, and is on no link or VPN of this machine. It is probably in another home.
const UNLIKELY_ADDRESS_BACKOFF: Backoff =
    Backoff::new(Duration::from_secs(3600), Duration::from_hours(24));
/// The remembered addresses (choice: more than the address book has in use).
const ADDRESSES_MAX: usize = 2048;

#[derive(Default)]
pub(super) struct DialBackoffs(HashMap<SocketAddr, DialHistory>);

#[derive(Default)]
struct DialHistory {
    count: u32,
    next: Tick,
    has_worked: bool,
}

impl DialBackoffs {
    /// Counts a call, unless the address has a pause.
    pub(crate) fn try_start_dial(
        &mut self,
        address: SocketAddr,
        is_likely: bool,
        now: Tick,
    ) -> bool {
        let calls = self.history_or_default(address);
        if now < calls.next {
            return false;
        }

        let backoff = if is_likely || calls.has_worked {
            LIKELY_ADDRESS_BACKOFF
        } else {
            UNLIKELY_ADDRESS_BACKOFF
        };
        calls.next = now + backoff.nth_delay(calls.count);
        calls.count += 1;
        true
    }

    pub(crate) fn on_connected(&mut self, address: SocketAddr) {
        *self.history_or_default(address) =
            DialHistory { has_worked: true, ..DialHistory::default() };
    }

    /// Ends the pauses of addresses for which a person waits.
    pub(crate) fn clear_backoffs(&mut self, addresses: &[SocketAddr]) {
        for address in addresses {
            self.history_or_default(*address).next = Tick::START;
        }
    }

    fn history_or_default(&mut self, address: SocketAddr) -> &mut DialHistory {
        if self.0.len() >= ADDRESSES_MAX {
            self.0.clear();
        }
        self.0.entry(address).or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_in_another_home_is_called_once() {
        let address = "192.168.7.2:31415".parse().unwrap();
        let in_half_an_hour = |pauses: &mut DialBackoffs| {
            (0..1800)
                .filter(|second| pauses.try_start_dial(address, false, Tick(second * 1000)))
                .count()
        };

        let mut pauses = DialBackoffs::default();
        assert_eq!(in_half_an_hour(&mut pauses), 1);
        pauses.on_connected(address);
        assert_eq!(in_half_an_hour(&mut pauses), 8);
    }
}
