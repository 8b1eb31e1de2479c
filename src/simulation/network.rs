//! The simulated network: delivery, latency and loss of messages.
//!
//! Messages are opaque, except where byzantine nodes change them in transit.

use std::collections::BTreeSet;

use djdns_base::key::PublicKey;
use djdns_sync::{Event, Input, Output, RequestId};

use super::{CONNECT_TIMEOUT_MS, ScenarioWorld, ScheduledEvent, member::SimulatedNode};

/// Which nodes can reach each other.
#[derive(Default)]
pub(crate) struct Connectivity {
    /// The partition of each node. Nodes of different partitions cannot reach each other.
    pub group: Vec<usize>,
    /// Messages from the first node to the second are lost.
    pub muted: BTreeSet<(usize, usize)>,
    /// The first node cannot open connections to the second. Existing ones stay open.
    pub shielded: BTreeSet<(usize, usize)>,
}

impl Connectivity {
    pub(crate) fn new(nodes: usize) -> Connectivity {
        Connectivity { group: vec![0; nodes], ..Connectivity::default() }
    }

    /// Whether messages from `a` reach `b`.
    pub(crate) fn can_reach(&self, a: usize, b: usize) -> bool {
        self.group[a] == self.group[b] && !self.muted.contains(&(a, b))
    }

    /// Whether a connection stays open, which needs both directions.
    fn is_bidirectional(&self, a: usize, b: usize) -> bool {
        self.can_reach(a, b) && self.can_reach(b, a)
    }

    /// Whether `a` can open a connection to `b`.
    fn can_open_connection(&self, a: usize, b: usize) -> bool {
        self.is_bidirectional(a, b) && !self.shielded.contains(&(a, b))
    }
}

impl ScenarioWorld<'_> {
    pub(super) fn execute_output(&mut self, n: usize, output: Output) {
        match output {
            Output::SendNotice { peer, notice } => {
                let Some(&to) = self.keys.get(&peer) else { return };
                let count = if self.members[n].deception.duplicates_notices() { 2 } else { 1 };
                if self.members[n].deception.withholds_notice(&notice, &peer) {
                    return;
                }
                for _ in 0..count {
                    if self.is_message_lost(n, to) {
                        continue;
                    }
                    let peer = self.members[n].key;
                    let notice = notice.clone();
                    self.send_in_order(n, to, Input::Notice { peer, notice });
                }
            }
            Output::SendRequest { ask, peer, request, answer_bytes_max, time_limit } => {
                let Some(&to) = self.keys.get(&peer) else { return };
                if self.lines.is_slow(n, to) {
                    self.messages += 1;
                    return self.begin_transfer(
                        (n, ask),
                        to,
                        request,
                        answer_bytes_max,
                        time_limit,
                    );
                }

                let life = self.members[n].life;
                let time_limit = time_limit.as_millis() as u64;
                self.asked.insert((n, ask));
                let wait = self.random_latency();
                self.messages += 1;
                let request = ScheduledEvent::Request { from: n, life, to, ask, request };
                self.schedule_event(time_limit, ScheduledEvent::Late { to: n, life, ask });
                if !self.is_message_lost(n, to) {
                    self.schedule_event(wait, request);
                }
            }
            Output::Connect { addresses, key } => self.connect(n, &addresses, key),
            Output::Report { peer, report } => {
                if let Some(&to) = self.keys.get(&peer) {
                    self.send_report(n, to, report);
                }
            }
            // All nodes have private addresses, for which the daemon rings no doorbell (D8).
            Output::Ring(_) => {}
            Output::Stream { .. } | Output::Upgrade { .. } | Output::Resolve { .. } => {
                let name = &self.members[n].name;
                self.failure.get_or_insert(format!(
                    "{name} calls by a way that this network does not have: {output:?}"
                ));
            }
            Output::Close { peer, .. } => {
                if let Some(&other) = self.keys.get(&peer) {
                    self.disconnect(n, other);
                }
            }
            Output::Event(Event::Lied { peer, what }) => {
                let Some(&liar) = self.keys.get(&peer) else { return };
                if self.members[n].is_honest {
                    self.liars_found.insert((n, liar));
                    if self.members[liar].is_honest {
                        let name = &self.members[n].name;
                        let liar = &self.members[liar].name;
                        let words =
                            format!("{name} wrongly reports false data from {liar}: {what}");
                        self.failure.get_or_insert(words);
                    }
                }
            }
            Output::Event(_) => {}
        }
    }

    pub(super) fn handle_request(
        &mut self,
        from: usize,
        life: u32,
        to: usize,
        ask: RequestId,
        request: &[u8],
    ) {
        let is_connected = self.members[to].connected.contains(&self.members[from].key);
        if self.members[from].life != life || !is_connected {
            return;
        }
        let Some(mut answer) = self.members[to].answer_request(&self.members[from], request) else {
            return;
        };
        let mut is_false = false;
        if !self.members[to].is_honest {
            is_false = self.members[to].deception.tamper_with_response(
                request,
                &mut answer,
                &mut self.chance,
            );
        }

        let is_slow = self.lines.carries_request(from, ask);
        if self.is_message_lost(to, from) || !(is_slow || self.asked.remove(&(from, ask))) {
            return;
        }
        if is_false {
            self.false_responses.insert((from, ask), to);
        }

        if is_slow {
            self.lines.begin_response(from, ask, answer);
        } else {
            self.observations.record_traffic(from, to, (request.len() + answer.len()) as u64);
            self.send(from, Input::Answered { ask, answer: Ok(answer) });
        }
    }

    /// Records that a provably false answer has arrived. An honest receiver has to detect the liar.
    pub(super) fn record_provable_lie(&mut self, n: usize, ask: RequestId) {
        let Some(liar) = self.false_responses.remove(&(n, ask)) else { return };
        let is_there = self.members[n].connected.contains(&self.members[liar].key);
        if is_there && self.members[n].is_honest {
            self.liars_heard.insert((n, liar));
        }
    }

    fn connect(&mut self, from: usize, addresses: &[std::net::SocketAddr], key: Option<PublicKey>) {
        let is_there = |member: &SimulatedNode| {
            addresses.contains(&member.address) && key.is_none_or(|key| key == member.key)
        };
        let to = self.members.iter().position(is_there);
        let reached = to.filter(|to| {
            self.connectivity.can_open_connection(from, *to)
                && self.members[*to].is_reachable
                && self.members[*to].node.is_some()
                && *to != from
        });
        let Some(to) = reached else {
            let life = self.members[from].life;
            let why = "no node answers there".to_owned();
            let input = Input::ConnectFailed { key, addresses: addresses.to_vec(), why };
            let failed = ScheduledEvent::Input { to: from, life, input: Box::new(input) };
            self.schedule_event(CONNECT_TIMEOUT_MS, failed);
            return;
        };
        let a = self.members[from].key;
        let b = self.members[to].key;
        if self.members[from].connected.contains(&b) {
            return;
        }
        let near = self.members[from].address;
        let far = self.members[to].address;
        self.members[from].connected.insert(b);
        self.members[to].connected.insert(a);
        self.send_in_order(to, from, Input::Joined { peer: b, address: far, outbound: true });
        self.send_in_order(from, to, Input::Joined { peer: a, address: near, outbound: false });
    }

    /// Closes a connection.
    pub(super) fn disconnect(&mut self, a: usize, b: usize) {
        self.lines.disconnect(a, b);
        for (one, other) in [(a, b), (b, a)] {
            let peer = self.members[other].key;
            if self.members[one].connected.remove(&peer) {
                self.send_in_order(other, one, Input::Left { peer });
            }
        }
    }

    /// Closes connections whose ends can no longer reach each other.
    pub(super) fn close_broken_connections(&mut self) {
        for a in 0..self.members.len() {
            let peers: Vec<PublicKey> = self.members[a].connected.iter().copied().collect();
            for peer in peers {
                let Some(&b) = self.keys.get(&peer) else { continue };
                let is_mutual = self.members[b].connected.contains(&self.members[a].key);
                if !self.connectivity.is_bidirectional(a, b)
                    || !is_mutual
                    || self.members[b].node.is_none()
                {
                    self.disconnect(a, b);
                }
            }
        }
    }

    /// Sends input to a connected node, with latency.
    pub(super) fn send(&mut self, to: usize, input: Input) {
        self.messages += 1;
        let wait = self.random_latency();
        let life = self.members[to].life;
        self.schedule_event(wait, ScheduledEvent::Input { to, life, input: Box::new(input) });
    }

    /// Sends input in order, as notices and connection events require.
    fn send_in_order(&mut self, from: usize, to: usize, input: Input) {
        self.messages += 1;
        let wait = self.random_latency();
        let life = self.members[to].life;
        let newest = self.ordered.get(&(from, to)).copied().unwrap_or(0);
        let at = (self.now() + wait).max(newest);
        self.ordered.insert((from, to), at);
        let wait = at - self.now();
        self.schedule_event(wait, ScheduledEvent::Input { to, life, input: Box::new(input) });
    }

    pub(super) fn random_latency(&mut self) -> u64 {
        let (from, to) = self.scenario.network.latency;
        self.chance.next_between(from, to)
    }

    pub(super) fn is_message_lost(&mut self, a: usize, b: usize) -> bool {
        !self.connectivity.can_reach(a, b)
            || self.chance.happens_with_basis_points(self.scenario.network.lost)
    }
}
