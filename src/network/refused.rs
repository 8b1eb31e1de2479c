//! Remembers the addresses to which the system has refused to send, so that this machine is blamed and not the peer.
//!
//! One error proves little: Linux also gives EPERM when it cannot track a packet, and macOS gives EHOSTUNREACH once for a
//! neighbour that is off. So an address here is only a suspect, and each report needs another refused send.

use std::net::{IpAddr, SocketAddr};

use djdns_base::{time::Tick, wire::connection_path::ConnectionPath};
use djdns_beacon::{limits::NETWORK_HANDSHAKE_TIME, scope::is_global};
use djdns_os::refused_sends::{SendRefusal, is_on_link};

use super::Network;
use crate::limits::{REFUSED_ADDRESS_RETENTION, REFUSED_ADDRESSES_MAX};

/// The recent refusals of one socket.
#[derive(Debug, Default)]
pub(super) struct RefusedSends {
    /// Each address with the time of its last refusal, oldest first.
    refused: Vec<(SocketAddr, Tick)>,
    /// The last send to a public address. It is only noted while there are suspects.
    sent_to_internet: Option<Tick>,
}

/// An address to which the last send was refused.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct RefusedDestination {
    pub address: SocketAddr,
    /// Whether a send to the internet has worked during the same call, or later.
    pub is_internet_open: bool,
}

impl RefusedSends {
    pub(crate) fn is_empty(&self) -> bool {
        self.refused.is_empty()
    }

    pub(crate) fn record_refusal(&mut self, to: SocketAddr, now: Tick) {
        self.forget(to, now);
        if self.refused.len() == REFUSED_ADDRESSES_MAX {
            self.refused.remove(0);
        }
        self.refused.push((to, now));
    }

    pub(crate) fn record_success(&mut self, to: SocketAddr, now: Tick) {
        self.forget(to, now);
        if is_global(to.ip()) {
            self.sent_to_internet = Some(now);
        }
    }

    /// Forgets an address, and all old refusals.
    pub(crate) fn forget(&mut self, to: SocketAddr, now: Tick) {
        self.refused
            .retain(|(address, at)| *address != to && now.since(*at) < REFUSED_ADDRESS_RETENTION);
    }

    /// The suspects, newest first.
    pub(crate) fn list(&self, now: Tick) -> Vec<RefusedDestination> {
        let recent =
            self.refused.iter().rev().filter(|(_, at)| now.since(*at) < REFUSED_ADDRESS_RETENTION);
        let is_open =
            |at| self.sent_to_internet.is_some_and(|sent| at < sent + NETWORK_HANDSHAKE_TIME);
        recent
            .map(|&(address, at)| RefusedDestination { address, is_internet_open: is_open(at) })
            .collect()
    }
}

impl Network {
    /// A refusal that still holds and keeps this node from peers, for an address that `is_meant` accepts. Does not wait.
    ///
    /// Many firewalls block only IPv6, or only the private addresses of other networks. So a refusal does not count while
    /// other sends reach the same side: the internet, or a peer on the link.
    pub fn find_send_refusal(&self, is_meant: impl Fn(SocketAddr) -> bool) -> Option<SendRefusal> {
        self.0.sockets.iter().find_map(|socket| {
            let suspects = socket.shared.refused_destinations();
            let is_suspect = |ip: IpAddr| suspects.iter().any(|suspect| suspect.address.ip() == ip);
            let is_link_open = || {
                let mut direct = self.peers().into_iter().filter(|peer| {
                    ConnectionPath::from_address(peer.address) == ConnectionPath::Udp
                });
                direct.any(|peer| !is_suspect(peer.address.ip()) && is_on_link(peer.address.ip()))
            };
            suspects.iter().filter(|suspect| is_meant(suspect.address)).find_map(|suspect| {
                let refusal = socket.shared.confirm_refusal(suspect.address)?;
                let is_open =
                    if refusal.is_on_link { is_link_open() } else { suspect.is_internet_open };
                (!is_open).then_some(refusal)
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn private(n: usize) -> SocketAddr {
        SocketAddr::from(([192, 168, 7, n as u8], 31415))
    }

    #[test]
    fn suspects_are_few_and_end_with_a_send_or_age() {
        let mut suspects = RefusedSends::default();
        (0..100).for_each(|n| suspects.record_refusal(private(n), Tick(0)));
        suspects.record_refusal(private(98), Tick(5));
        suspects.record_success(private(99), Tick(5));
        let list = suspects.list(Tick(5));
        assert_eq!((list.len(), list[0].address), (REFUSED_ADDRESSES_MAX - 1, private(98)));
        assert_eq!(suspects.list(Tick(0) + REFUSED_ADDRESS_RETENTION).len(), 1);
        suspects.record_success(private(0), Tick(5) + REFUSED_ADDRESS_RETENTION);
        assert!(suspects.is_empty());
    }

    #[test]
    fn a_send_to_the_internet_counts_for_one_call() {
        let mut suspects = RefusedSends::default();
        let is_open = |suspects: &RefusedSends| suspects.list(Tick(60_000))[0].is_internet_open;
        suspects.record_refusal(private(1), Tick(0));
        suspects.record_success(private(2), Tick(500));
        assert!(!is_open(&suspects));
        suspects.record_success("203.0.113.7:31415".parse().unwrap(), Tick(1000));
        suspects.record_refusal(private(1), Tick(3000));
        assert!(is_open(&suspects));
        suspects.record_refusal(private(1), Tick(60_000));
        assert!(!is_open(&suspects));
    }
}
