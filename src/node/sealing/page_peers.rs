//! Tracks the peers of one page, for the timers of its next seal (S3). Callers pass the time.
//!
//! A node that waits by the long timer attests again and again. So nodes that are connected only through other nodes find
//! out that they hold a quorum.

use std::{collections::BTreeSet, time::Duration};

use djdns_base::{
    key::PublicKey,
    time::{Tick, Timestamp},
};
use djdns_governance::{attestations::Attestations, height::Clocks, rounds::waiting::OnlineNodes};

use crate::limits::*;

/// The connected peers that hold a page.
#[derive(Debug, Default)]
pub(super) struct PagePeers {
    nodes: BTreeSet<PublicKey>,
    /// Whether the sync engine or a file has reported them yet.
    pub is_tracked: bool,
    /// Whether a file stands in for a peer during the present step (S10).
    pub has_file: bool,
    /// Since when there has been a peer without a break.
    connected_since: Timestamp,
    /// When the last meeting began. None before the first peer.
    met_at: Option<Tick>,
    /// When the node began to stall, and when it next shows that it is online.
    stalled: Option<(Tick, Tick)>,
}

impl PagePeers {
    /// Takes the present peers. `has_seat` decides whose arrival is a meeting while other peers are connected.
    pub(crate) fn update(
        &mut self,
        nodes: &[PublicKey],
        has_seat: impl Fn(&PublicKey) -> bool,
        now: Clocks,
    ) {
        self.is_tracked = true;
        if nodes.len() == self.nodes.len() && nodes.iter().all(|node| self.nodes.contains(node)) {
            return;
        }
        let is_first = self.nodes.is_empty();
        let has_new_voter = nodes.iter().any(|node| !self.nodes.contains(node) && has_seat(node));
        let is_apart = self.met_at.is_none_or(|at| at + MEETING_MIN_INTERVAL <= Tick(now.ticks));
        if is_first || has_new_voter && is_apart {
            (self.met_at, self.stalled) = (Some(Tick(now.ticks)), None);
        }
        if is_first {
            self.connected_since = Timestamp(now.unix);
        }
        self.nodes = nodes.iter().copied().collect();
    }

    /// Whether a node is connected.
    pub(crate) fn is_connected(&self, node: &PublicKey) -> bool {
        self.nodes.contains(node)
    }

    /// Whether any peer of the page was connected since the start.
    pub(crate) fn has_had_peer(&self) -> bool {
        self.met_at.is_some()
    }

    /// For how long there has been a peer without a break.
    pub(crate) fn connected_for(&self, now: Timestamp) -> Duration {
        if self.nodes.is_empty() { Duration::ZERO } else { now.since(self.connected_since) }
    }

    /// The nodes that are online: peers, and nodes that have signed something while this node had peers.
    pub(crate) fn online_nodes(&self, attestations: &Attestations, now: Clocks) -> OnlineNodes {
        if self.nodes.is_empty() {
            let is_by_file = self.has_file;
            return OnlineNodes { is_settled: is_by_file, is_by_file, ..OnlineNodes::default() };
        }
        let since = self.connected_since.max(Timestamp(now.unix) - ONLINE_SIGNAL_LIFETIME);
        let nodes = self.nodes.iter().chain(attestations.nodes_online_since(since.0));
        let is_settled = self.settles_at().is_some_and(|at| at <= Tick(now.ticks));
        OnlineNodes { nodes: nodes.map(PublicKey::raw).collect(), is_settled, is_by_file: false }
    }

    /// Returns whether a node that stalls is to show now that it is online. The pauses grow.
    pub(crate) fn take_due_online_signal(&mut self, is_stalled: bool, now: Tick) -> bool {
        if !is_stalled || self.nodes.is_empty() {
            self.stalled = None;
            return false;
        }
        let (since, next) = self.stalled.get_or_insert((now, now + ONLINE_SIGNAL_INTERVAL_FIRST));
        let is_due = *next <= now;
        if is_due {
            *next = now + (now.since(*since) * 3).min(ONLINE_SIGNAL_INTERVAL_MAX);
        }
        is_due
    }

    /// When the meeting settles or a signal is due, if that is after `now`.
    pub(crate) fn next_wakeup(&self, now: Tick) -> Option<Tick> {
        let times = self.settles_at().into_iter().chain(self.stalled.map(|(_, next)| next));
        times.filter(|at| *at > now).min()
    }

    fn settles_at(&self) -> Option<Tick> {
        self.met_at.filter(|_| !self.nodes.is_empty()).map(|at| at + MEETING_SETTLE_TIME)
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    fn key(n: u8) -> PublicKey {
        SecretKey::from_seed(&[n; 32]).public()
    }

    fn at(seconds: u64) -> Clocks {
        Clocks { unix: 1_800_000_000 + seconds, ticks: seconds * 1000 }
    }

    #[test]
    fn a_reconnecting_voter_delays_only_briefly() {
        let mut peers = PagePeers::default();
        let settled = |second: &u64| {
            let all = [key(1), key(2)];
            peers.update(&all[..1 + *second as usize % 2], |_| true, at(*second));
            peers.online_nodes(&Attestations::default(), at(*second)).is_settled
        };
        let settled: Vec<u64> = (0..34).filter(settled).collect();
        assert_eq!(settled, (2..=30).chain([33]).collect::<Vec<u64>>());
        peers.update(&[], |_| true, at(40));
        assert_eq!(peers.online_nodes(&Attestations::default(), at(50)), OnlineNodes::default());
        assert!(peers.has_had_peer());
    }

    #[test]
    fn signals_slow_down_and_need_a_peer() {
        let mut peers = PagePeers::default();
        assert!(!(0..10).any(|second| peers.take_due_online_signal(true, Tick(second * 1000))));
        peers.update(&[key(1)], |_| false, at(0));
        let signals: Vec<u64> =
            (0..900).filter(|n| peers.take_due_online_signal(true, Tick(n * 1000))).collect();
        assert_eq!(signals, [1, 4, 16, 64, 256, 556, 856]);
    }
}
