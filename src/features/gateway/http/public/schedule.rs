//! Decides which requests of the public gateway begin, which wait, and which are refused (W6). It has no clock and no I/O.
//!
//! The requests of one client for one target form a flow, and begin in order. A request that has begun is open. While it
//! transfers data it also holds a turn, so an event stream is open without a turn. Free capacity goes to the flow with the
//! fewest open requests. No flow and no service can take the last capacity, and guests cannot take the members' part.

use std::{collections::BTreeSet, net::IpAddr, sync::Arc};

use foldhash::HashMap;

use crate::{
    features::gateway::limits::public::{
        Capacity, PUBLIC_CHECKS, PUBLIC_CLIENT_WAITING_MAX, PUBLIC_FLOW_OPEN_MIN,
        PUBLIC_MACHINE_REQUESTS, PUBLIC_MACHINE_UPLOADS, PUBLIC_OPEN_MAX, PUBLIC_RESERVE_DIVISOR,
        PUBLIC_SERVICE_FACTOR, PUBLIC_STUCK_WAITING_MAX, PUBLIC_TURNS, PUBLIC_TURNS_DIVISOR,
    },
    key::{PublicKey, RawKey},
    page::name::Name,
};

/// The sender of a request.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Client {
    Guest(IpAddr),
    Member(PublicKey),
    /// An address that has sent a valid pass before. It has a member's priority, but no rights.
    MemberAddress(IpAddr),
}

/// What a request waits for.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) enum Target {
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
pub(super) struct Flow {
    pub client: Client,
    pub target: Target,
}

impl Flow {
    fn is_guest(&self) -> bool {
        matches!(self.client, Client::Guest(_))
    }

    fn machine(&self) -> Option<RawKey> {
        match self.target {
            Target::Service { machine, .. } => Some(machine),
            _ => None,
        }
    }

    /// The counters that include a request of this flow in a state.
    fn counters(&self, state: State) -> Vec<Counter> {
        if state == State::Waiting {
            return vec![Counter::Waiting, Counter::WaitingOf(self.client)];
        }
        if self.target == Target::Check {
            return vec![Counter::Checks];
        }

        let mut counters = vec![Counter::Open, Counter::OpenOf(self.client)];
        if state == State::Busy {
            counters.push(Counter::Turns);
        }
        if let Target::Service { name, machine, is_upload } = &self.target {
            counters.extend([Counter::Service(name.clone()), Counter::Machine(*machine)]);
            if *is_upload {
                counters.push(Counter::Uploads(*machine));
            }
        }
        counters
    }
}

/// Identifies a request. Later requests have higher numbers.
pub(super) type Number = u64;

/// The waiting requests that an event has decided on. A refused request has left the schedule.
#[derive(Default)]
pub(super) struct Decisions {
    pub begun: Vec<Number>,
    pub refused: Vec<Number>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Waiting,
    /// Open, with a turn.
    Busy,
    /// Open, without a turn.
    Quiet,
}

struct Entry {
    flow: Flow,
    state: State,
    /// How many places it takes while it waits.
    weight: usize,
    /// The flow's `last_begun` when this request last looked.
    seen_begun: Number,
}

#[derive(Default)]
struct FlowState {
    waiting: BTreeSet<Number>,
    open: usize,
    turns: usize,
    /// When the flow appeared, or last began a request. Equal flows take turns in this order.
    last_begun: Number,
}

#[derive(PartialEq, Eq, Hash)]
enum Counter {
    Waiting,
    WaitingOf(Client),
    Checks,
    Turns,
    Open,
    OpenOf(Client),
    Service(Arc<Name>),
    Machine(RawKey),
    Uploads(RawKey),
}

#[derive(Clone, Copy, Default)]
struct Count {
    all: usize,
    guests: usize,
}

/// All waiting and open requests.
pub(super) struct Schedule {
    open_max: Capacity,
    waiting_max: usize,
    last_number: Number,
    requests: HashMap<Number, Entry>,
    flows: HashMap<Flow, FlowState>,
    counts: HashMap<Counter, Count>,
}

impl Schedule {
    /// Each request holds one of `connections`. A sixteenth stays free, so that a new request is always read.
    pub(crate) fn new(connections: usize) -> Schedule {
        let open = PUBLIC_OPEN_MAX.min(connections / 4);
        Schedule {
            open_max: Capacity { all: open, guests: open * 3 / 4 },
            waiting_max: connections - open - connections / 16,
            last_number: 0,
            requests: HashMap::default(),
            flows: HashMap::default(),
            counts: HashMap::default(),
        }
    }

    /// Adds a request, which takes `weight` places while it waits.
    pub(crate) fn enter(&mut self, flow: Flow, weight: usize) -> (Number, Decisions) {
        self.last_number += 1;
        let number = self.last_number;
        let new_flow = || FlowState { last_begun: number, ..FlowState::default() };
        let seen_begun = self.flows.entry(flow.clone()).or_insert_with(new_flow).last_begun;
        let entry = Entry { flow: flow.clone(), state: State::Waiting, weight, seen_begun };
        self.tally(number, &entry, true);
        self.requests.insert(number, entry);

        // A flow that may begin has no earlier waiting request.
        let mut decisions = Decisions::default();
        if self.flows.get(&flow).is_some_and(|state| self.may_begin(&flow, state)) {
            self.begin(number, &flow);
            decisions.begun.push(number);
        } else if self.count(&Counter::WaitingOf(flow.client)).all > PUBLIC_CLIENT_WAITING_MAX {
            self.remove(number);
            decisions.refused.push(number);
        }

        while self.count(&Counter::Waiting).all > self.waiting_max
            && let Some(refused) = self.least_deserving()
        {
            self.remove(refused);
            decisions.refused.push(refused);
        }
        (number, decisions)
    }

    /// Removes a request that has ended, or whose client has left.
    pub(crate) fn leave(&mut self, number: Number) -> Decisions {
        match self.remove(number) {
            Some(State::Busy | State::Quiet) => self.dispatch(),
            Some(State::Waiting) | None => Decisions::default(),
        }
    }

    /// Takes the turn of an open request away, or gives it back. A response that has begun never waits.
    pub(crate) fn set_busy(&mut self, number: Number, is_busy: bool) -> Decisions {
        match (self.requests.get(&number).map(|entry| entry.state), is_busy) {
            (Some(State::Quiet), true) => self.set_state(number, State::Busy),
            (Some(State::Busy), false) => {
                self.set_state(number, State::Quiet);
                return self.dispatch();
            }
            _ => {}
        }
        Decisions::default()
    }

    /// Whether a request should continue to wait. Its flow has to have begun a request since the last call. Otherwise it
    /// has to be transferring data, as on a slow line, and to be no longer than a browser's.
    pub(crate) fn is_worth_waiting(&mut self, number: Number) -> bool {
        let Some(entry) = self.requests.get_mut(&number) else { return false };
        let Some(flow) = self.flows.get(&entry.flow) else { return false };
        let has_moved = entry.seen_begun != flow.last_begun;
        entry.seen_begun = flow.last_begun;

        has_moved || flow.turns > 0 && flow.waiting.len() <= PUBLIC_STUCK_WAITING_MAX
    }

    /// Whether an open request is beyond its flow's minimum, and holds capacity of which another flow gets nothing.
    pub(crate) fn is_in_the_way(&self, number: Number) -> bool {
        let Some(Entry { flow: own, .. }) = self.requests.get(&number) else { return false };
        let is_starved = |(other, state): (&Flow, &FlowState)| {
            state.open == 0
                && other.target != Target::Check
                && other.is_guest() == own.is_guest()
                && other.machine() == own.machine()
        };

        self.flows.get(own).is_some_and(|state| state.open > PUBLIC_FLOW_OPEN_MIN)
            && self.flows.iter().any(is_starved)
    }

    /// Begins waiting requests for as long as there is capacity.
    fn dispatch(&mut self) -> Decisions {
        let mut decisions = Decisions::default();
        while let Some((flow, number)) = self.most_deserving() {
            self.begin(number, &flow);
            decisions.begun.push(number);
        }
        decisions
    }

    fn most_deserving(&self) -> Option<(Flow, Number)> {
        let waiting = self.flows.iter().filter(|(_, state)| !state.waiting.is_empty());
        let ready = waiting.filter(|(flow, state)| self.may_begin(flow, state));
        let (flow, state) =
            ready.min_by_key(|(flow, state)| (state.open, flow.is_guest(), state.last_begun))?;
        Some((flow.clone(), *state.waiting.first()?))
    }

    /// The newest request of the client that has the most waiting requests. Members lose a request only if no guest waits.
    fn least_deserving(&self) -> Option<Number> {
        let waiting = self.flows.iter().filter(|(_, state)| !state.waiting.is_empty());
        let (_, state) = waiting.max_by_key(|(flow, state)| {
            let of_client = self.count(&Counter::WaitingOf(flow.client)).all;
            (flow.is_guest(), of_client, state.waiting.len(), state.waiting.last().copied())
        })?;
        state.waiting.last().copied()
    }

    fn may_begin(&self, flow: &Flow, state: &FlowState) -> bool {
        let free = |counter: Counter, capacity: Capacity| {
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
        let admits = |counter: Counter, capacity: Capacity, held: usize| {
            let reserve = capacity.guests / PUBLIC_RESERVE_DIVISOR;
            free(counter, capacity) > if held < PUBLIC_FLOW_OPEN_MIN { 0 } else { reserve }
        };
        if flow.target == Target::Check {
            return free(Counter::Checks, PUBLIC_CHECKS) > 0;
        }

        let turns_max = free(Counter::Turns, PUBLIC_TURNS) / PUBLIC_TURNS_DIVISOR;
        if state.turns >= turns_max.max(PUBLIC_FLOW_OPEN_MIN) {
            return false;
        }
        if !admits(Counter::Open, self.open_max, self.count(&Counter::OpenOf(flow.client)).all) {
            return false;
        }

        let Target::Service { name, machine, is_upload } = &flow.target else { return true };
        if *is_upload && !admits(Counter::Uploads(*machine), PUBLIC_MACHINE_UPLOADS, state.open) {
            return false;
        }
        let service = self.count(&Counter::Service(name.clone()));
        let of_service = if flow.is_guest() { service.guests } else { service.all };
        let machine_free = free(Counter::Machine(*machine), PUBLIC_MACHINE_REQUESTS);
        of_service < machine_free * PUBLIC_SERVICE_FACTOR
            && admits(Counter::Machine(*machine), PUBLIC_MACHINE_REQUESTS, state.open)
    }

    fn begin(&mut self, number: Number, flow: &Flow) {
        self.set_state(number, State::Busy);
        self.last_number += 1;
        if let Some(state) = self.flows.get_mut(flow) {
            state.last_begun = self.last_number;
        }
    }

    fn set_state(&mut self, number: Number, state: State) {
        let Some(mut entry) = self.requests.remove(&number) else { return };
        self.tally(number, &entry, false);
        entry.state = state;
        self.tally(number, &entry, true);
        self.requests.insert(number, entry);
    }

    /// Returns the last state of the request.
    fn remove(&mut self, number: Number) -> Option<State> {
        let entry = self.requests.remove(&number)?;
        self.tally(number, &entry, false);
        if self.flows.get(&entry.flow).is_some_and(|flow| flow.open == 0 && flow.waiting.is_empty()) {
            self.flows.remove(&entry.flow);
        }
        Some(entry.state)
    }

    /// Adds a request to its flow and its counters, or subtracts it.
    fn tally(&mut self, number: Number, entry: &Entry, is_added: bool) {
        let amount = if entry.state == State::Waiting { entry.weight } else { 1 };
        let change = |value: &mut usize| {
            *value = if is_added { *value + amount } else { *value - amount };
        };

        if let Some(flow) = self.flows.get_mut(&entry.flow) {
            match entry.state {
                State::Waiting if is_added => _ = flow.waiting.insert(number),
                State::Waiting => _ = flow.waiting.remove(&number),
                State::Quiet => change(&mut flow.open),
                State::Busy => {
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

    fn count(&self, counter: &Counter) -> Count {
        self.counts.get(counter).copied().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests;
