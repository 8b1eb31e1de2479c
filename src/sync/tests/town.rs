//! A simulated network of nodes in virtual time, which delays, loses and reorders messages.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
};

use djdns_base::{id::Id, key::SecretKey, time::Moment};
use djdns_beacon::Beacon;
use djdns_page::{codec, name::Name};

use super::{
    super::{
        AskFailed, Event, Input, Output, RequestId, SharedPeerData, answer,
        message::{Notice, Request},
    },
    shelf::Shelf,
};
use crate::{
    LookupTerms, SourceReport, SyncEngine,
    ladder::{LadderRequest, decode_underlying_request},
    page_rate::wire_bytes_with_overhead,
};

/// Replaces the answer of a liar; `None`: it does not answer.
pub(crate) type Lie = Box<dyn Fn(&Request, Vec<u8>) -> Option<Vec<u8>>>;
/// Replaces the response to a request for a ladder in parts (N20).
pub(crate) type LadderLie = fn(&LadderRequest, Vec<u8>) -> Vec<u8>;

pub(crate) struct House {
    pub key: SecretKey,
    pub sync: SyncEngine,
    pub shelf: Shelf,
    pub handed: SharedPeerData,
    pub events: Vec<Event>,
    pub lie: Option<Lie>,
    pub ladder_lie: LadderLie,
    /// The extra delay of its answers, in milliseconds.
    pub lag: u64,
    /// How often each statement arrived.
    pub came: BTreeMap<Id, usize>,
    pub asked: usize,
    /// The time, size and request of each answer that it got.
    pub came_bytes: Vec<(u64, u64)>,
    pub sent_notice_bytes: usize,
    pub closed: Vec<(usize, String)>,
    /// Seconds by which its clock is ahead.
    pub clock_off: i64,
}

pub(crate) struct Town {
    pub houses: Vec<House>,
    pub ticks: u64,
    pub links: BTreeSet<(usize, usize)>,
    /// The percentage of lost requests. Notices have their own stream, and are lost eight times less often.
    pub lost: u64,
    /// Whether attempts to connect succeed.
    pub is_open: bool,
    /// The number of attempts to connect, and of their addresses.
    pub tried: usize,
    pub addresses_tried: usize,
    queue: BTreeMap<(u64, u64), Delivery>,
    serial: u64,
    chance: u64,
}

enum Delivery {
    Input(usize, Input),
    Request { from: usize, to: usize, ask: RequestId, request: Vec<u8>, until: u64 },
    Report { from: usize, to: usize, report: SourceReport },
    Joined(usize, usize),
}

/// The start time, in seconds since 1970.
pub(crate) const BEGIN: u64 = 1_000_000;

pub(crate) fn node_key(n: usize) -> SecretKey {
    SecretKey::from_seed(&[100 + n as u8; 32])
}

pub(crate) fn address(n: usize) -> SocketAddr {
    SocketAddr::from(([10, 0, n as u8, 1], 31_415))
}

pub(crate) fn beacon(n: usize) -> Beacon {
    Beacon::sign(&node_key(n), &[address(n)], BEGIN + 86_400).unwrap()
}

/// The terms on which a host wants a subpage, without their size limit.
pub(crate) fn subpage_terms(name: Name) -> LookupTerms {
    LookupTerms { needs_whole: false, ..LookupTerms::for_chosen_page(name) }
}

impl Town {
    pub(crate) fn new(count: usize, seed: u64) -> Town {
        let house = |n: usize| {
            let key = node_key(n);
            let sync = SyncEngine::new(key.public(), seed * 1000 + n as u64, Some(beacon(n)));
            House {
                shelf: Shelf::new(key.public()),
                handed: sync.handed(),
                key,
                sync,
                events: Vec::new(),
                lie: None,
                ladder_lie: |_, response| response,
                lag: 0,
                came: BTreeMap::new(),
                asked: 0,
                came_bytes: Vec::new(),
                sent_notice_bytes: 0,
                closed: Vec::new(),
                clock_off: 0,
            }
        };
        Town {
            houses: (0..count).map(house).collect(),
            ticks: 0,
            links: BTreeSet::new(),
            lost: 0,
            is_open: true,
            tried: 0,
            addresses_tried: 0,
            queue: BTreeMap::new(),
            serial: 0,
            chance: seed,
        }
    }

    pub(crate) fn unix(&self) -> u64 {
        BEGIN + self.ticks / 1000
    }

    fn chance(&mut self, below: u64) -> u64 {
        let hash = Id::hash(&[&self.chance.to_be_bytes()]);
        self.chance += 1;
        u64::from_be_bytes(hash.as_bytes()[..8].try_into().unwrap()) % below
    }

    fn post(&mut self, delay: u64, delivery: Delivery) {
        self.serial += 1;
        self.queue.insert((self.ticks + delay, self.serial), delivery);
    }

    fn who(&self, key: &djdns_base::key::PublicKey) -> usize {
        self.houses.iter().position(|house| house.key.public() == *key).unwrap()
    }

    pub(crate) fn is_linked(&self, a: usize, b: usize) -> bool {
        self.links.contains(&(a.min(b), a.max(b)))
    }

    /// Connects `a` to `b`.
    pub(crate) fn join(&mut self, a: usize, b: usize) {
        if a == b || !self.links.insert((a.min(b), a.max(b))) {
            return;
        }
        let key_a = self.houses[a].key.public();
        let key_b = self.houses[b].key.public();
        self.input(a, Input::Joined { peer: key_b, address: address(b), outbound: true });
        self.input(b, Input::Joined { peer: key_a, address: address(a), outbound: false });
    }

    pub(crate) fn part(&mut self, a: usize, b: usize) {
        if !self.links.remove(&(a.min(b), a.max(b))) {
            return;
        }
        let key_a = self.houses[a].key.public();
        let key_b = self.houses[b].key.public();
        self.input(a, Input::Left { peer: key_b });
        self.input(b, Input::Left { peer: key_a });
    }

    pub(crate) fn mesh(&mut self) {
        for a in 0..self.houses.len() {
            (a + 1..self.houses.len()).for_each(|b| self.join(a, b));
        }
    }

    pub(crate) fn line(&mut self) {
        (1..self.houses.len()).for_each(|b| self.join(b - 1, b));
    }

    /// The time by the clocks of a house.
    fn now(&self, at: usize) -> Moment {
        let unix = self.unix().saturating_add_signed(self.houses[at].clock_off);
        Moment { unix, ticks: self.ticks }
    }

    /// Passes an input to a house.
    pub(crate) fn input(&mut self, at: usize, input: Input) {
        let now = self.now(at);
        let house = &mut self.houses[at];
        *house.shelf.now.borrow_mut() = now.unix;
        let outputs = house.sync.handle(now, input, &house.shelf);
        outputs.into_iter().for_each(|output| self.output(at, output));
    }

    fn output(&mut self, at: usize, output: Output) {
        match output {
            Output::Event(event) => self.houses[at].events.push(event),
            Output::SendNotice { peer, notice } => {
                let to = self.who(&peer);
                assert!(Notice::decode(&notice).is_ok());
                self.houses[at].sent_notice_bytes += notice.len();
                if self.is_linked(at, to) && self.chance(800) >= self.lost {
                    let delay = 10 + self.chance(70);
                    let peer = self.houses[at].key.public();
                    self.post(delay, Delivery::Input(to, Input::Notice { peer, notice }));
                }
            }
            Output::SendRequest { ask, peer, request, time_limit, .. } => {
                let to = self.who(&peer);
                self.houses[at].asked += 1;
                let until = self.ticks + time_limit.as_millis() as u64;
                let delay = 10 + self.chance(70);
                if self.chance(100) < self.lost {
                    let answer = Err(AskFailed::TimedOut);
                    let time_limit = until - self.ticks;
                    self.post(time_limit, Delivery::Input(at, Input::Answered { ask, answer }));
                } else {
                    let request = Delivery::Request { from: at, to, ask, request, until };
                    self.post(delay, request);
                }
            }
            Output::Connect { addresses, key } => {
                self.tried += 1;
                self.addresses_tried += addresses.len();
                let to = (0..self.houses.len()).find(|n| addresses.contains(&address(*n)));
                match to.filter(|to| self.is_open && *to != at) {
                    Some(to) => self.post(50, Delivery::Joined(at, to)),
                    None => {
                        let why = "no answer".to_owned();
                        let failed = Input::ConnectFailed { key, addresses, why };
                        self.post(50, Delivery::Input(at, failed));
                    }
                }
            }
            Output::Report { peer, report } => {
                let to = self.who(&peer);
                let report = SourceReport::decode(&report).unwrap();
                self.post(40, Delivery::Report { from: at, to, report });
            }
            // A town has no doorbells, relays, streams or host names.
            Output::Ring(_)
            | Output::Stream { .. }
            | Output::Upgrade { .. }
            | Output::Resolve { .. } => {}
            Output::Close { peer, why } => {
                let other = self.who(&peer);
                self.houses[at].closed.push((other, why));
                self.links.remove(&(at.min(other), at.max(other)));
                let peer = self.houses[at].key.public();
                self.post(20, Delivery::Input(other, Input::Left { peer }));
            }
        }
    }

    fn deliver(&mut self, delivery: Delivery) {
        match delivery {
            Delivery::Joined(a, b) => self.join(a, b),
            Delivery::Report { from, to, report } => {
                if self.is_linked(from, to) {
                    let now = self.now(to);
                    let sender = self.houses[from].key.public();
                    self.houses[to].sync.set_now(now);
                    self.houses[to].sync.on_report(&sender, report);
                    self.input(to, Input::Wake);
                }
            }
            Delivery::Input(at, input) => {
                if let Input::Notice { peer, .. } = &input {
                    let from = self.who(peer);
                    if !self.is_linked(at, from) {
                        return;
                    }
                }
                self.input(at, input);
            }
            Delivery::Request { from, to, ask, request, until } => {
                if !self.is_linked(from, to) {
                    return;
                }
                let asker = self.houses[from].key.public();
                let house = &self.houses[to];
                let given = answer(&asker, address(from), &request, &house.shelf, &house.handed);
                let mut given = given.expect("the request has an answer");
                if let Ok(read) = codec::decode(&request, request.len()) {
                    given = (house.ladder_lie)(&read, given);
                }
                let Some(read) = decode_underlying_request(&request) else {
                    let answer = Ok(given);
                    return self.post(40, Delivery::Input(from, Input::Answered { ask, answer }));
                };

                let mut given = Some(given);
                if let Some(lie) = &house.lie {
                    given = lie(&read, given.unwrap());
                }
                let Some(given) = given else {
                    let answer = Err(AskFailed::TimedOut);
                    let rest = until.saturating_sub(self.ticks);
                    return self.post(rest, Delivery::Input(from, Input::Answered { ask, answer }));
                };
                if let Request::Statements(named) = &read {
                    let items = super::liars::items(&read, &given);
                    let ids =
                        items.iter().filter_map(|item| crate::delta_codec::statement_id(item));
                    for id in ids.filter(|id| named.ids.contains(id)) {
                        *self.houses[from].came.entry(id).or_default() += 1;
                    }
                }
                let delay = 10 + self.chance(70) + self.houses[to].lag;
                let bytes = wire_bytes_with_overhead(&read, given.len() as u64);
                self.houses[from].came_bytes.push((self.ticks, bytes));
                let answer = match given.len() > read.answer_bytes_max() {
                    true => Err(AskFailed::Oversize),
                    false => Ok(given),
                };
                self.post(delay, Delivery::Input(from, Input::Answered { ask, answer }));
            }
        }
    }

    /// Runs for this number of milliseconds.
    pub(crate) fn run(&mut self, span: u64) {
        let end = self.ticks + span;
        loop {
            let wakes = self.houses.iter().enumerate();
            let wake = wakes.filter_map(|(n, house)| Some((house.sync.wake_at()?, n))).min();
            let next = self.queue.first_key_value().map(|((at, _), _)| *at);
            let at = wake.map(|(at, _)| at).into_iter().chain(next).min().unwrap_or(end);
            if at > end {
                break;
            }
            self.ticks = self.ticks.max(at);
            if next.is_some_and(|next| next <= at) {
                if let Some((_, delivery)) = self.queue.pop_first() {
                    self.deliver(delivery);
                }
            } else if let Some((_, n)) = wake {
                self.input(n, Input::Wake);
                let again = self.houses[n].sync.wake_at();
                assert!(again.is_none_or(|at| at > self.ticks), "it wakes up in a busy loop");
            } else {
                break;
            }
        }
        self.ticks = end;
    }

    /// Runs until `done`, for at most this number of milliseconds. Returns the time that it took.
    pub(crate) fn until(&mut self, most: u64, done: impl Fn(&Town) -> bool) -> u64 {
        let begin = self.ticks;
        while self.ticks < begin + most {
            if done(self) {
                return self.ticks - begin;
            }
            self.run(100);
        }
        assert!(done(self), "not within {most} ms");
        most
    }

    pub(crate) fn said(&self, at: usize, event: &Event) -> bool {
        self.houses[at].events.contains(event)
    }

    /// The liars that this house has reported, with the reasons.
    pub(crate) fn named(&self, at: usize) -> Vec<(usize, String)> {
        let lied = self.houses[at].events.iter().filter_map(|event| match event {
            Event::Lied { peer, what } => Some((self.who(peer), what.clone())),
            _ => None,
        });
        lied.collect()
    }
}
