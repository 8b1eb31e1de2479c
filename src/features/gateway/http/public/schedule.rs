//! Decides which requests of the public gateway begin, which wait, and which are refused (W6). It has no clock and no I/O.
//!
//! The requests of one client for one target form a flow, and begin in order. A request that has begun is open. While it
//! transfers data it also holds a turn, so an event stream is open without a turn. Free capacity goes to the flow with the
//! fewest open requests. No flow and no service can take the last capacity, and guests cannot take the members' part.

use std::{collections::BTreeSet, net::IpAddr, sync::Arc};

use djdns_base::key::{PublicKey, RawKey};
use djdns_page::name::Name;
use foldhash::HashMap;

use crate::limits::public::{
    PUBLIC_CLIENT_WAITING_MAX, PUBLIC_FLOW_OPEN_MIN, PUBLIC_MACHINE_REQUESTS_MAX,
    PUBLIC_MACHINE_UPLOADS_MAX, PUBLIC_OPEN_REQUESTS_MAX, PUBLIC_PASS_CHECKS_MAX,
    PUBLIC_RESERVE_DIVISOR, PUBLIC_SERVICE_FACTOR, PUBLIC_STUCK_WAITING_MAX, PUBLIC_TURNS_DIVISOR,
    PUBLIC_TURNS_MAX, RequestCapacity,
};

/// The sender of a request.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum RequestSender {
    Guest(IpAddr),
    Member(PublicKey),
    /// An address that has sent a valid pass before. It has a member's priority, but no rights.
    MemberAddress(IpAddr),
}

/// What a request waits for.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) enum RequestTarget {
    /// The check of its passes.
    Check,
    /// The start page or music.
    Domain,
    Site(Arc<Name>),
    /// Large uploads are a target of their own, so that other requests do not wait behind them.
    Service {
        name: Arc<Name>,
        machine: RawKey,
        is_upload: bool,
    },
}

/// The requests of one client for one target.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct RequestFlow {
    pub client: RequestSender,
    pub target: RequestTarget,
}

impl RequestFlow {
    fn is_guest(&self) -> bool {
        matches!(self.client, RequestSender::Guest(_))
    }

    fn target_node(&self) -> Option<RawKey> {
        match self.target {
            RequestTarget::Service { machine, .. } => Some(machine),
            _ => None,
        }
    }

    /// The counters that include a request of this flow in a state.
    fn counters(&self, state: RequestState) -> Vec<CounterKey> {
        if state == RequestState::Waiting {
            return vec![CounterKey::Waiting, CounterKey::WaitingOf(self.client)];
        }
        if self.target == RequestTarget::Check {
            return vec![CounterKey::Checks];
        }

        let mut counters = vec![CounterKey::Open, CounterKey::OpenOf(self.client)];
        if state == RequestState::Busy {
            counters.push(CounterKey::Turns);
        }
        if let RequestTarget::Service { name, machine, is_upload } = &self.target {
            counters.extend([CounterKey::Service(name.clone()), CounterKey::Machine(*machine)]);
            if *is_upload {
                counters.push(CounterKey::Uploads(*machine));
            }
        }
        counters
    }
}

/// Identifies a request. Later requests have higher numbers.
pub(super) type RequestId = u64;

/// The waiting requests that an event has decided on. A refused request has left the schedule.
#[derive(Default)]
pub(super) struct AdmissionDecisions {
    pub begun: Vec<RequestId>,
    pub refused: Vec<RequestId>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum RequestState {
    Waiting,
    /// Open, with a turn.
    Busy,
    /// Open, without a turn.
    Quiet,
}

struct ScheduledRequest {
    flow: RequestFlow,
    state: RequestState,
    /// How many places it takes while it waits.
    weight: usize,
    /// The flow's `last_begun` when this request last looked.
    seen_begun: RequestId,
}

#[derive(Default)]
struct FlowState {
    waiting: BTreeSet<RequestId>,
    open: usize,
    turns: usize,
    /// When the flow appeared, or last began a request. Equal flows take turns in this order.
    last_begun: RequestId,
}

#[derive(PartialEq, Eq, Hash)]
enum CounterKey {
    Waiting,
    WaitingOf(RequestSender),
    Checks,
    Turns,
    Open,
    OpenOf(RequestSender),
    Service(Arc<Name>),
    Machine(RawKey),
    Uploads(RawKey),
}

#[derive(Clone, Copy, Default)]
struct RequestCount {
    all: usize,
    guests: usize,
}

/// All waiting and open requests.
pub(super) struct RequestScheduler {
    open_max: RequestCapacity,
    waiting_max: usize,
    last_number: RequestId,
    requests: HashMap<RequestId, ScheduledRequest>,
    flows: HashMap<RequestFlow, FlowState>,
    counts: HashMap<CounterKey, RequestCount>,
}

impl RequestScheduler {
    /// Each request holds one of `connections`. A sixteenth stays free, so that a new request is always read.
    pub(crate) fn new(connections: usize) -> RequestScheduler {
        let open = PUBLIC_OPEN_REQUESTS_MAX.min(connections / 4);
        RequestScheduler {
            open_max: RequestCapacity { all: open, guests: open * 3 / 4 },
            waiting_max: connections - open - connections / 16,
            last_number: 0,
            requests: HashMap::default(),
            flows: HashMap::default(),
            counts: HashMap::default(),
        }
    }

    /// Adds a request, which takes `weight` places while it waits.
    pub(crate) fn add_request(
        &mut self,
        flow: RequestFlow,
        weight: usize,
    ) -> (RequestId, AdmissionDecisions) {
        self.last_number += 1;
        let number = self.last_number;
        let new_flow = || FlowState { last_begun: number, ..FlowState::default() };
        let seen_begun = self.flows.entry(flow.clone()).or_insert_with(new_flow).last_begun;
        let entry = ScheduledRequest {
            flow: flow.clone(),
            state: RequestState::Waiting,
            weight,
            seen_begun,
        };
        self.update_counters(number, &entry, true);
        self.requests.insert(number, entry);

        // A flow that may begin has no earlier waiting request.
        let mut decisions = AdmissionDecisions::default();
        if self.flows.get(&flow).is_some_and(|state| self.can_start_request(&flow, state)) {
            self.start_request(number, &flow);
            decisions.begun.push(number);
        } else if self.count(&CounterKey::WaitingOf(flow.client)).all > PUBLIC_CLIENT_WAITING_MAX {
            self.remove(number);
            decisions.refused.push(number);
        }

        while self.count(&CounterKey::Waiting).all > self.waiting_max
            && let Some(refused) = self.pick_request_to_refuse()
        {
            self.remove(refused);
            decisions.refused.push(refused);
        }
        (number, decisions)
    }

    /// Removes a request that has ended, or whose client has left.
    pub(crate) fn finish_request(&mut self, number: RequestId) -> AdmissionDecisions {
        match self.remove(number) {
            Some(RequestState::Busy | RequestState::Quiet) => self.start_waiting_requests(),
            Some(RequestState::Waiting) | None => AdmissionDecisions::default(),
        }
    }

    /// Takes the turn of an open request away, or gives it back. A response that has begun never waits.
    pub(crate) fn set_busy(&mut self, number: RequestId, is_busy: bool) -> AdmissionDecisions {
        match (self.requests.get(&number).map(|entry| entry.state), is_busy) {
            (Some(RequestState::Quiet), true) => self.set_state(number, RequestState::Busy),
            (Some(RequestState::Busy), false) => {
                self.set_state(number, RequestState::Quiet);
                return self.start_waiting_requests();
            }
            _ => {}
        }
        AdmissionDecisions::default()
    }

    /// Whether a request should continue to wait. Its flow has to have begun a request since the last call. Otherwise it
    /// has to be transferring data, as on a slow line, and to be no longer than a browser's.
    pub(crate) fn should_keep_waiting(&mut self, number: RequestId) -> bool {
        let Some(entry) = self.requests.get_mut(&number) else { return false };
        let Some(flow) = self.flows.get(&entry.flow) else { return false };
        let has_moved = entry.seen_begun != flow.last_begun;
        entry.seen_begun = flow.last_begun;

        has_moved || flow.turns > 0 && flow.waiting.len() <= PUBLIC_STUCK_WAITING_MAX
    }

    /// Whether an open request is beyond its flow's minimum, and holds capacity of which another flow gets nothing.
    pub(crate) fn is_blocking_others(&self, number: RequestId) -> bool {
        let Some(ScheduledRequest { flow: own, .. }) = self.requests.get(&number) else {
            return false;
        };
        let is_starved = |(other, state): (&RequestFlow, &FlowState)| {
            state.open == 0
                && other.target != RequestTarget::Check
                && other.is_guest() == own.is_guest()
                && other.target_node() == own.target_node()
        };

        self.flows.get(own).is_some_and(|state| state.open > PUBLIC_FLOW_OPEN_MIN)
            && self.flows.iter().any(is_starved)
    }

    /// Begins waiting requests for as long as there is capacity.
    fn start_waiting_requests(&mut self) -> AdmissionDecisions {
        let mut decisions = AdmissionDecisions::default();
        while let Some((flow, number)) = self.pick_request_to_start() {
            self.start_request(number, &flow);
            decisions.begun.push(number);
        }
        decisions
    }

    fn pick_request_to_start(&self) -> Option<(RequestFlow, RequestId)> {
        let waiting = self.flows.iter().filter(|(_, state)| !state.waiting.is_empty());
        let ready = waiting.filter(|(flow, state)| self.can_start_request(flow, state));
        let (flow, state) =
            ready.min_by_key(|(flow, state)| (state.open, flow.is_guest(), state.last_begun))?;
        Some((flow.clone(), *state.waiting.first()?))
    }

    /// The newest request of the client that has the most waiting requests. Members lose a request only if no guest waits.
    fn pick_request_to_refuse(&self) -> Option<RequestId> {
        let waiting = self.flows.iter().filter(|(_, state)| !state.waiting.is_empty());
        let (_, state) = waiting.max_by_key(|(flow, state)| {
            let of_client = self.count(&CounterKey::WaitingOf(flow.client)).all;
            (flow.is_guest(), of_client, state.waiting.len(), state.waiting.last().copied())
        })?;
        state.waiting.last().copied()
    }

    fn can_start_request(&self, flow: &RequestFlow, state: &FlowState) -> bool {
        let free = |counter: CounterKey, capacity: RequestCapacity| {
            let count = self.count(&counter);
            // The minimum of many guests can exceed their turns.
            let excess = count.guests.saturating_sub(capacity.guests);
            let free = capacity.all.saturating_sub(count.all - excess);
            if flow.is_guest() {
                return free.min(capacity.guests.saturating_sub(count.guests));
            }
            free
        };
        // The end of each capacity is a reserve for holders that have less than the minimum.
        let admits = |counter: CounterKey, capacity: RequestCapacity, held: usize| {
            let reserve = capacity.guests / PUBLIC_RESERVE_DIVISOR;
            free(counter, capacity) > if held < PUBLIC_FLOW_OPEN_MIN { 0 } else { reserve }
        };
        if flow.target == RequestTarget::Check {
            return free(CounterKey::Checks, PUBLIC_PASS_CHECKS_MAX) > 0;
        }

        let turns_max = free(CounterKey::Turns, PUBLIC_TURNS_MAX) / PUBLIC_TURNS_DIVISOR;
        if state.turns >= turns_max.max(PUBLIC_FLOW_OPEN_MIN) {
            return false;
        }
        if !admits(
            CounterKey::Open,
            self.open_max,
            self.count(&CounterKey::OpenOf(flow.client)).all,
        ) {
            return false;
        }

        let RequestTarget::Service { name, machine, is_upload } = &flow.target else { return true };
        if *is_upload
            && !admits(CounterKey::Uploads(*machine), PUBLIC_MACHINE_UPLOADS_MAX, state.open)
        {
            return false;
        }
        let service = self.count(&CounterKey::Service(name.clone()));
        let of_service = if flow.is_guest() { service.guests } else { service.all };
        let machine_free = free(CounterKey::Machine(*machine), PUBLIC_MACHINE_REQUESTS_MAX);
        of_service < machine_free * PUBLIC_SERVICE_FACTOR
            && admits(CounterKey::Machine(*machine), PUBLIC_MACHINE_REQUESTS_MAX, state.open)
    }

    fn start_request(&mut self, number: RequestId, flow: &RequestFlow) {
        self.set_state(number, RequestState::Busy);
        self.last_number += 1;
        if let Some(state) = self.flows.get_mut(flow) {
            state.last_begun = self.last_number;
        }
    }

    fn set_state(&mut self, number: RequestId, state: RequestState) {
        let Some(mut entry) = self.requests.remove(&number) else { return };
        self.update_counters(number, &entry, false);
        entry.state = state;
        self.update_counters(number, &entry, true);
        self.requests.insert(number, entry);
    }

    /// Returns the last state of the request.
    fn remove(&mut self, number: RequestId) -> Option<RequestState> {
        let entry = self.requests.remove(&number)?;
        self.update_counters(number, &entry, false);
        if self.flows.get(&entry.flow).is_some_and(|flow| flow.open == 0 && flow.waiting.is_empty())
        {
            self.flows.remove(&entry.flow);
        }
        Some(entry.state)
    }

    /// Adds a request to its flow and its counters, or subtracts it.
    fn update_counters(&mut self, number: RequestId, entry: &ScheduledRequest, is_added: bool) {
        let amount = if entry.state == RequestState::Waiting { entry.weight } else { 1 };
        let change = |value: &mut usize| {
            *value = if is_added { *value + amount } else { *value - amount };
        };

        if let Some(flow) = self.flows.get_mut(&entry.flow) {
            match entry.state {
                RequestState::Waiting if is_added => _ = flow.waiting.insert(number),
                RequestState::Waiting => _ = flow.waiting.remove(&number),
                RequestState::Quiet => change(&mut flow.open),
                RequestState::Busy => {
                    change(&mut flow.open);
                    change(&mut flow.turns);
                }
            }
        }

        for counter in entry.flow.counters(entry.state) {
            let mut count = self.counts.remove(&counter).unwrap_or_default();
            change(&mut count.all);
            if entry.flow.is_guest() {
                change(&mut count.guests);
            }
            if count.all > 0 {
                self.counts.insert(counter, count);
            }
        }
    }

    fn count(&self, counter: &CounterKey) -> RequestCount {
        self.counts.get(counter).copied().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests;
