//! What the daemon's driver does for the engine's dialling: it observes the connections, and carries the reports (N19).

use std::collections::BTreeMap;

use djdns_base::time::{Moment, to_millis};
use djdns_sync::{
    Input, NetworkFacts, SourceReport,
    limits::{ASK_PATIENCE, NETWORK_SILENT, UNTOLD_AGAIN},
};

use super::{ScenarioWorld, ScheduledEvent};

/// A report with its attempts to arrive.
pub(super) struct ReportDelivery {
    from: usize,
    /// The sender's run. A restart ends the attempts.
    life: u32,
    to: usize,
    report: Vec<u8>,
    attempts: usize,
}

/// What the nodes see of their connections.
#[derive(Default)]
pub(super) struct ConnectionObservations {
    /// The bytes between two nodes since the last observation, with the lower index first.
    bytes: BTreeMap<(usize, usize), u64>,
    /// Since when the first node has heard nothing from its peer.
    silent_since: BTreeMap<(usize, usize), u64>,
}

impl ConnectionObservations {
    pub(super) fn record_traffic(&mut self, a: usize, b: usize, bytes: u64) {
        *self.bytes.entry((a.min(b), a.max(b))).or_default() += bytes;
    }

    fn is_busy(&self, a: usize, b: usize) -> bool {
        let bytes = self.bytes.get(&(a.min(b), a.max(b)));
        bytes.is_some_and(|bytes| *bytes >= NetworkFacts::BUSY_BYTES)
    }
}

impl ScenarioWorld<'_> {
    /// Shows each running engine its connections, and schedules the next observation.
    pub(super) fn observe_connections(&mut self) {
        let now = self.now();
        let before = std::mem::take(&mut self.observations);

        for n in 0..self.members.len() {
            let member = &self.members[n];
            let Some(node) = &member.node else { continue };
            let moment = Moment { unix: node.now(), ticks: now };

            let mut facts = NetworkFacts {
                is_reachable: member.is_reachable && !member.connected.is_empty(),
                is_dht_silent: true,
                trusted: self.anchors().map(|(_, page)| page).collect(),
                ..NetworkFacts::default()
            };
            for key in &member.connected {
                let peer = self.keys[key];
                if before.is_busy(n, peer) {
                    facts.busy.insert(*key);
                }
                if !self.connectivity.can_reach(peer, n) {
                    let since = before.silent_since.get(&(n, peer)).copied().unwrap_or(now);
                    self.observations.silent_since.insert((n, peer), since);
                    if now - since >= to_millis(NETWORK_SILENT) {
                        facts.silent.insert(*key);
                    }
                }
            }

            let engine = &mut self.members[n].machine;
            engine.set_now(moment);
            engine.set_network_facts(facts);
            self.schedule_wakeup(n);
        }
        self.schedule_event(to_millis(NetworkFacts::INTERVAL), ScheduledEvent::Observation);
    }

    pub(super) fn send_report(&mut self, from: usize, to: usize, report: Vec<u8>) {
        let life = self.members[from].life;
        self.schedule_report(0, ReportDelivery { from, life, to, report, attempts: 0 });
    }

    /// Makes an attempt after a pause in milliseconds.
    fn schedule_report(&mut self, pause: u64, mut delivery: ReportDelivery) {
        delivery.attempts += 1;
        self.messages += 1;

        // A report cannot arrive before its connection does.
        let newest = self.ordered.get(&(delivery.from, delivery.to)).copied().unwrap_or(0);
        let wait = (pause + self.random_latency()).max(newest.saturating_sub(self.now()));
        self.schedule_event(wait, ScheduledEvent::Report(delivery));
    }

    /// Passes a report to its receiver. The sender repeats it if the report or the response is lost.
    pub(super) fn deliver_report(&mut self, delivery: ReportDelivery) -> Result<(), String> {
        let ReportDelivery { from, life, to, .. } = delivery;
        let sender = self.members[from].key;
        let Some(node) = self.members[to].node.clone() else { return Ok(()) };
        if self.members[from].life != life || !self.members[to].connected.contains(&sender) {
            return Ok(());
        }

        let has_arrived = !self.is_message_lost(from, to);
        if has_arrived {
            let report = SourceReport::decode(&delivery.report)
                .ok_or_else(|| format!("{} sent a malformed report", self.members[from].name))?;
            let moment = Moment { unix: node.now(), ticks: self.now() };
            let engine = &mut self.members[to].machine;
            engine.set_now(moment);
            engine.on_report(&sender, report);

            if engine.has_outputs() {
                self.deliver_input(to, Input::Wake);
            }
            self.schedule_wakeup(to);
        }

        let is_confirmed = has_arrived && !self.is_message_lost(to, from);
        if !is_confirmed && delivery.attempts < SourceReport::ATTEMPTS {
            self.schedule_report(to_millis(ASK_PATIENCE + UNTOLD_AGAIN), delivery);
        }
        Ok(())
    }
}
