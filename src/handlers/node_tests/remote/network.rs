//! Complete nodes with their sync engines, connected without delay. Tests advance the time.

use std::{
    collections::{BTreeSet, VecDeque},
    net::SocketAddr,
};

use djdns_base::{key::PublicKey, time::Moment};
use djdns_page::name::Name;
use djdns_sync::{
    Event, Input, LookupTerms, Output, SourceReport, SyncEngine, answer, decode_underlying_request,
    message::Request,
};

use super::{Home, Id};

pub(crate) struct Member {
    pub home: Home,
    pub sync: SyncEngine,
    pub events: Vec<Event>,
    /// Bytes of its requests and their answers.
    pub bytes: usize,
    /// Changes its requests on their way.
    pub asks: fn(&mut Request),
    /// Changes its answers on their way.
    pub answers: fn(&Request, &mut Vec<u8>),
}

pub(crate) struct TestNetwork {
    pub members: Vec<Member>,
    links: BTreeSet<(usize, usize)>,
    queue: VecDeque<(usize, Input)>,
    /// The responses about open sets that are held back. `None` while they pass.
    held: Option<Vec<(usize, Input)>>,
    ticks: u64,
}

fn address(n: usize) -> SocketAddr {
    SocketAddr::from(([10, 0, n as u8, 1], 31_415))
}

impl TestNetwork {
    pub(crate) fn new(homes: impl IntoIterator<Item = Home>) -> TestNetwork {
        let member = |(n, home): (usize, Home)| Member {
            sync: SyncEngine::new(home.node.key(), n as u64, None),
            home,
            events: Vec::new(),
            bytes: 0,
            asks: |_| {},
            answers: |_, _| {},
        };
        let members = homes.into_iter().enumerate().map(member).collect();
        let links = Default::default();
        let queue = Default::default();
        TestNetwork { members, links, queue, held: None, ticks: 0 }
    }

    fn key(&self, n: usize) -> PublicKey {
        self.members[n].home.node.key()
    }

    fn who(&self, key: &PublicKey) -> usize {
        (0..self.members.len()).find(|n| self.key(*n) == *key).unwrap()
    }

    pub(crate) fn connect(&mut self, a: usize, b: usize) {
        self.links.insert((a.min(b), a.max(b)));
        let key_a = self.key(a);
        let key_b = self.key(b);
        let joined = Input::Joined { peer: key_b, address: address(b), outbound: true };
        self.queue.push_back((a, joined));
        self.input(b, Input::Joined { peer: key_a, address: address(a), outbound: false });
    }

    pub(crate) fn disconnect(&mut self, a: usize, b: usize) {
        self.links.remove(&(a.min(b), a.max(b)));
        let key_a = self.key(a);
        let key_b = self.key(b);
        self.input(a, Input::Left { peer: key_b });
        self.input(b, Input::Left { peer: key_a });
    }

    /// Holds back the responses about open sets.
    pub(crate) fn hold_open_sets(&mut self) {
        self.held = Some(Vec::new());
    }

    pub(crate) fn release_open_sets(&mut self) {
        for (at, response) in self.held.take().unwrap_or_default() {
            self.input(at, response);
        }
    }

    /// Requests a page on a node.
    pub(crate) fn want(&mut self, at: usize, page: Id, name: &str) {
        let name = Name::parse(name).unwrap();
        self.input(
            at,
            Input::Want { page, terms: LookupTerms::for_chosen_page(name), beacons: vec![] },
        );
    }

    /// Handles an input of a node, and everything that follows from it.
    pub(crate) fn input(&mut self, at: usize, input: Input) {
        self.queue.push_back((at, input));
        while let Some((at, input)) = self.queue.pop_front() {
            let member = &mut self.members[at];
            let now = Moment { unix: member.home.node.now(), ticks: self.ticks };
            for output in member.sync.handle(now, input, &*member.home.node) {
                self.output(at, output);
            }
        }
    }

    fn output(&mut self, at: usize, output: Output) {
        let me = self.key(at);
        match output {
            Output::Event(event) => self.members[at].events.push(event),
            Output::SendNotice { peer, notice } => {
                let to = self.who(&peer);
                if self.links.contains(&(at.min(to), at.max(to))) {
                    self.queue.push_back((to, Input::Notice { peer: me, notice }));
                }
            }
            Output::SendRequest { ask, peer, request, .. } => {
                let member = &self.members[self.who(&peer)];
                let handed = member.sync.handed();
                let mut asked = decode_underlying_request(&request).expect("the ladders are small");
                (self.members[at].asks)(&mut asked);
                let sent = match asked {
                    Request::Chain(_) => request.clone(),
                    _ => asked.encode(),
                };
                let given = answer(&me, address(at), &sent, &*member.home.node, &handed);
                let mut given = given.expect("what is asked can be answered");
                (member.answers)(&asked, &mut given);
                self.members[at].bytes += request.len() + given.len();
                let answer = Ok(given);
                let response = (at, Input::Answered { ask, answer });
                match (&mut self.held, asked) {
                    (Some(held), Request::Open(_)) => held.push(response),
                    _ => self.queue.push_back(response),
                }
            }
            Output::Connect { addresses, key } => {
                let why = "unreachable".to_owned();
                self.queue.push_back((at, Input::ConnectFailed { key, addresses, why }));
            }
            Output::Report { peer, report } => {
                let to = self.who(&peer);
                let member = &mut self.members[to];
                member.sync.set_now(Moment { unix: member.home.node.now(), ticks: self.ticks });
                member.sync.on_report(&me, SourceReport::decode(&report).unwrap());
            }
            Output::Ring(_)
            | Output::Stream { .. }
            | Output::Upgrade { .. }
            | Output::Resolve { .. } => {}
            Output::Close { peer, .. } => {
                let other = self.who(&peer);
                self.links.remove(&(at.min(other), at.max(other)));
                self.queue.push_back((other, Input::Left { peer: me }));
            }
        }
    }

    /// Advances the time of all nodes, after telling them which pages have changed.
    pub(crate) fn run(&mut self, seconds: u64) {
        let end = self.ticks + seconds * 1000;
        for n in 0..self.members.len() {
            for page in djdns_sync::Replica::pages(&*self.members[n].home.node) {
                self.input(n, Input::Changed { page });
            }
        }
        loop {
            let wakes = self.members.iter().enumerate();
            let wakes = wakes.filter_map(|(n, member)| Some((member.sync.wake_at()?, n)));
            let Some((at, n)) = wakes.min().filter(|(at, _)| *at <= end) else { break };
            self.ticks = self.ticks.max(at);
            self.input(n, Input::Wake);
        }
        self.ticks = end;
    }

    pub(crate) fn height(&self, at: usize, page: &Id) -> Option<u64> {
        self.members[at].home.node.page(page).map(|page| page.page().height())
    }

    /// Checks that two nodes hold the same page with the same open set.
    #[track_caller]
    pub(crate) fn check_equal(&self, a: usize, b: usize, page: &Id) {
        let [a, b] = [a, b].map(|n| &self.members[n].home);
        assert_eq!(a.page(page).page().head(), b.page(page).page().head());
        assert_eq!(a.page(page).contents(), b.page(page).contents());
        assert_eq!(a.open(page).root(), b.open(page).root());
    }

    #[track_caller]
    pub(crate) fn check_no_lies(&self) {
        for member in &self.members {
            let lied = member.events.iter().find(|event| matches!(event, Event::Lied { .. }));
            assert_eq!(lied, None);
        }
    }
}
