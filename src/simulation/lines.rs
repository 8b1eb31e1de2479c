//! Lines with a bandwidth: requests and responses share them, and take the time of their bytes.
//!
//! This is the part of the daemon's driver that only a slow line shows: the timeout of a transfer, and reports of its progress.
//! Notices are short, and take no bandwidth.

use std::{collections::BTreeMap, time::Duration};

use djdns_base::{
    time::{Moment, Tick},
    wire::{ResponseProgress, transfer_timeout::TransferTimeout},
};
use djdns_peers::limits::REQUEST_PROGRESS_INTERVAL;
use djdns_sync::{AskFailed, Input, RequestId};

use super::{ScenarioWorld, ScheduledEvent};

/// Interval at which bytes move, in ms (choice: about a round trip).
const STEP_INTERVAL_MS: u64 = 50;

/// The slow lines, and the transfers on them.
#[derive(Default)]
pub(crate) struct SlowLinks {
    /// The bytes a second of a node's line, in each direction. Other nodes have no limit.
    pub rates: BTreeMap<usize, u64>,
    /// By the asking node and its request.
    transfers: BTreeMap<(usize, RequestId), SlowLinkTransfer>,
    is_step_scheduled: bool,
}

/// A request with its response.
struct SlowLinkTransfer {
    server: usize,
    /// `None` between the request and the response, or if one of them was lost.
    message: Option<InFlightMessage>,
    timeout: TransferTimeout,
    report_at: Tick,
}

/// A message on its way.
struct InFlightMessage {
    from: usize,
    to: usize,
    bytes: Vec<u8>,
    arrived: u64,
}

impl SlowLinks {
    pub(crate) fn is_slow(&self, a: usize, b: usize) -> bool {
        self.rates.contains_key(&a) || self.rates.contains_key(&b)
    }

    /// Whether this request travels on a slow line.
    pub(crate) fn carries_request(&self, asker: usize, ask: RequestId) -> bool {
        self.transfers.contains_key(&(asker, ask))
    }

    /// Begins the response to a request on a slow line.
    pub(crate) fn begin_response(&mut self, asker: usize, ask: RequestId, bytes: Vec<u8>) {
        if let Some(transfer) = self.transfers.get_mut(&(asker, ask)) {
            transfer.message =
                Some(InFlightMessage { from: transfer.server, to: asker, bytes, arrived: 0 });
        }
    }

    /// Drops the transfers of a connection that has ended.
    pub(crate) fn disconnect(&mut self, a: usize, b: usize) {
        self.transfers
            .retain(|(asker, _), transfer| ![(a, b), (b, a)].contains(&(*asker, transfer.server)));
    }

    /// Moves the bytes of one step. Messages share a line equally. Returns the bytes from each node to each other node.
    fn advance(&mut self, reaches: impl Fn(usize, usize) -> bool) -> BTreeMap<(usize, usize), u64> {
        let messages = self.transfers.values_mut().filter_map(|transfer| transfer.message.as_mut());
        let messages: Vec<&mut InFlightMessage> =
            messages.filter(|message| reaches(message.from, message.to)).collect();
        let ways: Vec<(usize, usize)> =
            messages.iter().map(|message| (message.from, message.to)).collect();
        let share = |node: usize, sharers: usize| {
            self.rates
                .get(&node)
                .map_or(u64::MAX, |rate| rate * STEP_INTERVAL_MS / 1000 / sharers as u64)
        };

        let mut carried = BTreeMap::new();
        for message in messages {
            let leaving = ways.iter().filter(|(from, _)| *from == message.from).count();
            let arriving = ways.iter().filter(|(_, to)| *to == message.to).count();
            let rest = message.bytes.len() as u64 - message.arrived;
            let moved = rest.min(share(message.from, leaving)).min(share(message.to, arriving));

            message.arrived += moved;
            *carried.entry((message.from, message.to)).or_default() += moved;
        }
        carried
    }
}

impl ScenarioWorld<'_> {
    /// Sends a request on a slow line.
    pub(super) fn begin_transfer(
        &mut self,
        (asker, ask): (usize, RequestId),
        server: usize,
        request: Vec<u8>,
        answer_bytes_max: usize,
        time_limit: Duration,
    ) {
        let now = Tick(self.now());
        let timeout = TransferTimeout::new(time_limit, request.len() + answer_bytes_max, now);
        let message = InFlightMessage { from: asker, to: server, bytes: request, arrived: 0 };
        let message = (!self.is_message_lost(asker, server)).then_some(message);

        let transfer = SlowLinkTransfer {
            server,
            message,
            timeout,
            report_at: now + REQUEST_PROGRESS_INTERVAL,
        };
        self.lines.transfers.insert((asker, ask), transfer);
        self.schedule_link_step();
    }

    fn schedule_link_step(&mut self) {
        if !self.lines.is_step_scheduled && !self.lines.transfers.is_empty() {
            self.lines.is_step_scheduled = true;
            self.schedule_event(STEP_INTERVAL_MS, ScheduledEvent::LineStep);
        }
    }

    /// Moves the bytes of one step, and tells the nodes what has arrived.
    pub(super) fn advance_slow_links(&mut self) {
        let connectivity = &self.connectivity;
        let carried = self.lines.advance(|from, to| connectivity.can_reach(from, to));
        for (&(from, to), &bytes) in &carried {
            self.observations.record_traffic(from, to, bytes);
        }

        let now = Tick(self.now());
        for ((asker, _), transfer) in &mut self.lines.transfers {
            let ways = [(*asker, transfer.server), (transfer.server, *asker)];
            transfer.timeout.on_traffic(ways.iter().filter_map(|way| carried.get(way)).sum(), now);
        }

        let asks: Vec<(usize, RequestId)> = self.lines.transfers.keys().copied().collect();
        for (asker, ask) in asks {
            self.advance_transfer(asker, ask);
        }

        self.lines.is_step_scheduled = false;
        self.schedule_link_step();
    }

    fn advance_transfer(&mut self, asker: usize, ask: RequestId) {
        let now = Tick(self.now());
        let Some(transfer) = self.lines.transfers.get_mut(&(asker, ask)) else { return };

        let is_complete =
            |message: &mut InFlightMessage| message.arrived == message.bytes.len() as u64;
        if let Some(message) = transfer.message.take_if(is_complete) {
            return self.deliver_message(asker, ask, message);
        }
        if transfer.timeout.remaining(now).is_zero() {
            return self.fail_transfer(asker, ask, AskFailed::TimedOut);
        }
        if transfer.report_at > now {
            return;
        }

        transfer.report_at = now + REQUEST_PROGRESS_INTERVAL;
        let response = transfer.message.as_ref().filter(|message| message.to == asker);
        let progress = response.map_or_else(ResponseProgress::default, |response| {
            let announced_bytes = response.bytes.len() as u64;
            ResponseProgress { received_bytes: response.arrived, announced_bytes }
        });

        let member = &mut self.members[asker];
        let Some(node) = &member.node else { return };
        member.machine.set_now(Moment { unix: node.now(), ticks: now.0 });
        if member.machine.on_response_progress(ask, progress) {
            self.schedule_wakeup(asker);
        } else {
            self.fail_transfer(asker, ask, AskFailed::Unreachable);
        }
    }

    fn deliver_message(&mut self, asker: usize, ask: RequestId, message: InFlightMessage) {
        if message.to == asker {
            self.lines.transfers.remove(&(asker, ask));
            return self.send(asker, Input::Answered { ask, answer: Ok(message.bytes) });
        }

        let to = message.to;
        let life = self.members[asker].life;
        let request = message.bytes;
        let wait = self.random_latency();
        self.schedule_event(wait, ScheduledEvent::Request { from: asker, life, to, ask, request });
    }

    fn fail_transfer(&mut self, asker: usize, ask: RequestId, failure: AskFailed) {
        self.lines.transfers.remove(&(asker, ask));
        self.false_responses.remove(&(asker, ask));
        self.deliver_input(asker, Input::Answered { ask, answer: Err(failure) });
    }
}
