//! The pauses between calls of an address that does not respond (N7). Times are arguments.
//!
//! A handshake without a response costs 8 kB. A node that returns calls its peers itself, so the nodes that stay can wait.

use std::{collections::HashMap, net::SocketAddr, time::Duration};

use crate::{time::Tick, util::backoff::Backoff};

/// For an address that may work (choice: a restart is noticed soon).
const LIKELY: Backoff = Backoff::new(Duration::from_secs(10), Duration::from_secs(900));
/// For a private address that has never worked, and is on no link or VPN of this machine. It is probably in another home.
const UNLIKELY: Backoff = Backoff::new(Duration::from_secs(3600), Duration::from_hours(24));
/// The remembered addresses (choice: more than the address book has in use).
const ADDRESSES_MAX: usize = 2048;

#[derive(Default)]
pub(super) struct CallPauses(HashMap<SocketAddr, Calls>);

#[derive(Default)]
struct Calls {
    count: u32,
    next: Tick,
    has_worked: bool,
}

impl CallPauses {
    /// Counts a call, unless the address has a pause.
    pub(crate) fn take(&mut self, address: SocketAddr, is_likely: bool, now: Tick) -> bool {
        let calls = self.calls(address);
        if now < calls.next {
            return false;
        }

        let backoff = if is_likely || calls.has_worked { LIKELY } else { UNLIKELY };
        calls.next = now + backoff.pause(calls.count);
        calls.count += 1;
        true
    }

    pub(crate) fn on_connected(&mut self, address: SocketAddr) {
        *self.calls(address) = Calls { has_worked: true, ..Calls::default() };
    }

    /// Ends the pauses of addresses for which a person waits.
    pub(crate) fn hurry(&mut self, addresses: &[SocketAddr]) {
        for address in addresses {
            self.calls(*address).next = Tick::START;
        }
    }

    fn calls(&mut self, address: SocketAddr) -> &mut Calls {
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
        let in_half_an_hour = |pauses: &mut CallPauses| {
            (0..1800).filter(|second| pauses.take(address, false, Tick(second * 1000))).count()
        };

        let mut pauses = CallPauses::default();
        assert_eq!(in_half_an_hour(&mut pauses), 1);
        pauses.on_connected(address);
        assert_eq!(in_half_an_hour(&mut pauses), 8);
    }
}
