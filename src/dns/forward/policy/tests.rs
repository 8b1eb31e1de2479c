//! Drives the retry policy in virtual time, over links whose losses and delays follow from a seed.

use std::{cmp::Reverse, collections::BinaryHeap, ops::Range};

use djdns_page::{name::Name, record::RecordType};

use super::{
    connections::{CandidateConnection, ConnectionChoice, SilenceTimer},
    *,
};
use crate::{Rcode, Upstream, Upstreams, upstream::UpstreamOrder};

mod real_upstreams;
mod stalls;

const SEEDS: Range<u64> = 1..21;
const LIFETIME: u64 = UPSTREAM_QUERY_TIMEOUT.as_millis() as u64;

/// SplitMix64.
struct Dice(u64);

impl Dice {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)) % limit
    }
}

/// One send, as the link sees it. Times are in milliseconds.
#[derive(Clone, Copy, Debug)]
struct Packet {
    at: u64,
    server: usize,
    lookup: usize,
    transmit: SendParams,
    is_first: bool,
    is_ping: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Reply {
    Answer,
    Servfail,
    Denial,
    Refusal,
    BareRefusal,
    /// HTTP status 429, with a pause of so many seconds.
    Pause(u64),
    NoRoute,
}

/// What a send gets back, and after how long.
type Link = Box<dyn Fn(Packet) -> Option<(Reply, u64)>>;

fn answer_after(delay: u64) -> Option<(Reply, u64)> {
    Some((Reply::Answer, delay))
}

/// A link that loses everything in these spans.
fn gaps(spans: &'static [(u64, u64)]) -> Link {
    let is_lost = |at| spans.iter().any(|(from, to)| (*from..*to).contains(&at));
    Box::new(move |packet| answer_after(20).filter(|_| !is_lost(packet.at)))
}

struct Scenario {
    upstreams: &'static [&'static str],
    order: UpstreamOrder,
    /// Whether the servers are those of a delegated zone.
    is_delegated: bool,
    link: Link,
    /// Per cent of the sends that get no reply.
    loss: u64,
    /// When all open connections die without a word.
    cuts: &'static [u64],
    /// Whether the first connection after each cut dies in its handshake.
    stalls: bool,
    /// Timers fire up to so many milliseconds late.
    timer_delay_max: u64,
    /// When djdns has no processor.
    stall: Range<u64>,
}

const ONE: &[&str] = &["192.0.2.1"];
const TWO: &[&str] = &["192.0.2.1", "192.0.2.2"];
const ENCRYPTED: &[&str] = &["tls://192.0.2.1#dns.example"];

fn scenario(upstreams: &'static [&'static str], link: Link) -> Scenario {
    let order = UpstreamOrder::Listed;
    Scenario {
        upstreams,
        order,
        is_delegated: false,
        link,
        loss: 0,
        cuts: &[],
        stalls: false,
        timer_delay_max: 0,
        stall: 0..0,
    }
}

/// Ten lookups a second on average, each for a domain of its own.
fn steady(seed: u64, seconds: u64) -> Vec<(u64, RecordType)> {
    let mut dice = Dice(!seed);
    let mut times: Vec<u64> = (0..seconds * 10).map(|_| dice.below(seconds * 1000)).collect();
    times.sort_unstable();
    lookups_at(&times)
}

fn lookups_at(times: &[u64]) -> Vec<(u64, RecordType)> {
    times.iter().map(|at| (*at, RecordType::A)).collect()
}

#[derive(Debug)]
struct Outcome {
    at: u64,
    took: u64,
    /// The server that has answered.
    result: Result<usize, NoAnswerReason>,
}

struct Run {
    outcomes: Vec<Outcome>,
    packets: Vec<Packet>,
    connections: usize,
    pool: Pool,
    upstreams: Vec<Upstream>,
}

impl Run {
    fn failures(&self) -> usize {
        self.outcomes.iter().filter(|outcome| outcome.result.is_err()).count()
    }

    fn slowest(&self) -> u64 {
        self.outcomes.iter().map(|outcome| outcome.took).max().unwrap()
    }

    fn sends(&self, lookup: usize, server: usize) -> Vec<u64> {
        let own = self
            .packets
            .iter()
            .filter(|it| it.lookup == lookup && it.server == server && !it.is_ping);
        own.map(|packet| packet.at - self.outcomes[lookup].at).collect()
    }
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Event {
    Reply { query: usize, server: usize, reply: Reply, send: usize, connection: Option<usize> },
    Handshake { connection: usize },
    Timer { query: usize },
    Lookup { lookup: usize },
}

struct Query<'a> {
    lookup: usize,
    is_copy: bool,
    retry: RetryState<'a>,
    wakes_at: u64,
    /// The connections that have it, with the time of the send.
    carriers: Vec<(usize, Tick)>,
    /// The server whose denial has been postponed.
    denier: Option<usize>,
}

struct Connection {
    silence: SilenceTimer,
    ready_at: u64,
    dies_at: u64,
    queries: usize,
    is_closed: bool,
}

/// Does for a scenario what `servers` and `secure::channel` do for sockets.
struct Simulation<'a> {
    scenario: &'a Scenario,
    dice: Dice,
    now: u64,
    events: BinaryHeap<Reverse<(u64, Event)>>,
    queries: Vec<Option<Query<'a>>>,
    connections: Vec<Connection>,
    stalled_cuts: usize,
    run: Run,
}

fn simulate(scenario: &Scenario, lookups: &[(u64, RecordType)], seed: u64) -> Run {
    let question = |(n, (_, qtype)): (usize, &(u64, RecordType))| {
        let name = Name::parse(&format!("www.site{n}.example")).unwrap();
        let raw = [name.wire(), &qtype.0.to_be_bytes(), &[0, 1]].concat().into();
        Question { raw, dnssec_ok: false, checking_disabled: false }
    };
    let questions: Vec<Question> = lookups.iter().enumerate().map(question).collect();
    let budget = AttemptBudget::new(usize::MAX);

    let upstreams: Vec<Upstream> =
        scenario.upstreams.iter().map(|text| text.parse().unwrap()).collect();
    let mut settings = Upstreams::new(upstreams.clone(), Vec::new());
    settings.order = scenario.order;
    let mut pool = Pool::new(upstreams.clone());
    pool.configure(&settings);

    let open = |(at, _): &(u64, RecordType)| Outcome {
        at: *at,
        took: 0,
        result: Err(NoAnswerReason::OverBudget),
    };
    let outcomes = lookups.iter().map(open).collect();
    let begin =
        |(lookup, (at, _)): (usize, &(u64, RecordType))| Reverse((*at, Event::Lookup { lookup }));
    let mut simulation = Simulation {
        scenario,
        dice: Dice(seed),
        now: 0,
        events: lookups.iter().enumerate().map(begin).collect(),
        queries: Vec::new(),
        connections: Vec::new(),
        stalled_cuts: 0,
        run: Run { outcomes, packets: Vec::new(), connections: 0, pool, upstreams },
    };

    let purpose = if scenario.is_delegated {
        QueryPurpose::Delegation(&budget)
    } else {
        QueryPurpose::Lookup
    };
    while let Some(Reverse((now, event))) = simulation.events.pop() {
        simulation.now = now;
        if scenario.stall.contains(&now) {
            simulation.postpone(event);
            continue;
        }
        match event {
            Event::Lookup { lookup } => simulation.look_up(lookup, &questions[lookup], purpose),
            Event::Timer { query } => simulation.wake(query),
            Event::Reply { query, server, reply, send, connection } => {
                simulation.receive(query, server, reply, send, connection);
            }
            Event::Handshake { connection } => {
                simulation.connections[connection].silence.on_established(Tick(now));
            }
        }
    }

    assert!(simulation.queries.iter().all(Option::is_none), "every query ends");
    Run { connections: simulation.connections.len(), ..simulation.run }
}

impl<'a> Simulation<'a> {
    fn look_up(&mut self, lookup: usize, question: &'a Question, purpose: QueryPurpose<'a>) {
        let now = Tick(self.now);
        let Run { pool, upstreams, .. } = &mut self.run;
        let order = pool.order(upstreams, now.0);
        self.start(lookup, false, RetryState::new(question, purpose, &order, now));
    }

    /// Puts an event after the stall. The timers fire before any response is read.
    fn postpone(&mut self, event: Event) {
        let end = self.scenario.stall.end;
        if let Event::Timer { query } = event
            && let Some(query) = &mut self.queries[query]
            && query.wakes_at == self.now
        {
            query.wakes_at = end;
        }
        let is_reply = matches!(event, Event::Reply { .. });
        self.events.push(Reverse((end + u64::from(is_reply), event)));
    }

    fn start(&mut self, lookup: usize, is_copy: bool, retry: RetryState<'a>) {
        self.queries.push(Some(Query {
            lookup,
            is_copy,
            retry,
            wakes_at: 0,
            carriers: Vec::new(),
            denier: None,
        }));
        self.poll(self.queries.len() - 1);
    }

    fn wake(&mut self, id: usize) {
        if self.queries[id].as_ref().is_some_and(|query| query.wakes_at == self.now) {
            self.poll(id);
        }
    }

    fn poll(&mut self, id: usize) {
        let now = Tick(self.now);
        while let Some(query) = &mut self.queries[id] {
            let action = query.retry.next_action(&mut self.run.pool, now);
            let is_first = matches!(action, RetryAction::Start(..));
            let is_ping = matches!(action, RetryAction::Ping(_));
            let lookup = query.lookup;
            let packet = |server, transmit| Packet {
                at: now.0,
                server,
                lookup,
                transmit,
                is_first,
                is_ping,
            };

            match action {
                RetryAction::Start(server, transmit) | RetryAction::Resend(server, transmit) => {
                    self.send(id, packet(server, transmit));
                }
                RetryAction::Ping(server) => {
                    self.send(id, packet(server, SendParams::first(RETRY_PAUSE_MAX)));
                }
                RetryAction::Overdue(server) => {
                    query.retry.record_silence(
                        &mut self.run.pool,
                        server,
                        &ExchangeError::Timeout,
                        now,
                    );
                }
                RetryAction::Wait(pause) => {
                    assert!(!pause.is_zero(), "a driver would spin");
                    query.wakes_at = (now + pause).0;
                    if self.scenario.timer_delay_max > 0 {
                        query.wakes_at += self.dice.below(self.scenario.timer_delay_max + 1);
                    }
                    return self.events.push(Reverse((query.wakes_at, Event::Timer { query: id })));
                }
                RetryAction::GiveUp(failure) => {
                    let result = query.denier.ok_or(failure);
                    self.finish(id, result);
                }
            }
        }
    }

    fn send(&mut self, query: usize, packet: Packet) {
        let fate = (self.scenario.link)(packet);
        let mut leaves_at = self.now;
        let mut connection = None;
        if self.scenario.upstreams == ENCRYPTED {
            // The first lookup has an ordinary name.
            let ordinary = (self.scenario.link)(Packet { lookup: 0, ..packet });
            let round_trip = ordinary.map_or(0, |(_, delay)| delay);
            let Some(index) = self.choose_connection(query, packet.transmit, round_trip) else {
                return;
            };
            leaves_at = leaves_at.max(self.connections[index].ready_at);
            connection = Some(index);
        }
        self.run.packets.push(packet);

        let Some((reply, delay)) = fate else { return };
        let arrives_at = leaves_at + delay * (70 + self.dice.below(61)) / 100;
        let is_dead = connection.is_some_and(|index| arrives_at >= self.connections[index].dies_at);
        if !is_dead && self.dice.below(100) >= self.scenario.loss {
            let server = packet.server;
            let send = self.run.packets.len() - 1;
            let event = Event::Reply { query, server, reply, send, connection };
            self.events.push(Reverse((arrives_at, event)));
        }
    }

    fn choose_connection(
        &mut self,
        id: usize,
        transmit: SendParams,
        round_trip: u64,
    ) -> Option<usize> {
        let now = Tick(self.now);
        let carriers = &mut self.queries[id].as_mut().unwrap().carriers;
        let all = &mut self.connections;
        let is_open =
            |index: &usize| !all[*index].is_closed && !all[*index].silence.is_connection_dead(now);
        let mut open: Vec<usize> = (0..all.len()).filter(is_open).collect();
        assert!(open.len() <= SECURE_CONNECTIONS_MAX);

        let candidate = |index: &usize| CandidateConnection {
            silence: all[*index].silence,
            queries: all[*index].queries,
            sent_at: carriers.iter().rfind(|(carrier, _)| carrier == index).map(|(_, at)| *at),
        };
        let mut candidates: Vec<CandidateConnection> = open.iter().map(candidate).collect();
        while let Some(index) =
            connections::find_surplus_connection(&candidates, transmit.pause, now)
        {
            candidates.remove(index);
            all[open.remove(index)].is_closed = true;
        }

        let index = match connections::choose_connection(&candidates, transmit.pause, true, now) {
            ConnectionChoice::Skip => unreachable!("it may open a connection"),
            ConnectionChoice::Keep(index) => {
                all[open[index]].silence.on_send(now);
                return None;
            }
            ConnectionChoice::Send(index) => open[index],
            ConnectionChoice::Open { replaced } => {
                if let Some(index) = replaced {
                    all[open[index]].is_closed = true;
                }
                let past = self.scenario.cuts.iter().filter(|cut| **cut <= now.0).count();
                let mut dies_at = self.scenario.cuts.get(past).copied().unwrap_or(u64::MAX);
                if self.scenario.stalls && past > self.stalled_cuts {
                    self.stalled_cuts = past;
                    dies_at = now.0;
                }

                let ready_at = now.0 + 2 * round_trip;
                let silence = SilenceTimer::default();
                all.push(Connection { silence, ready_at, dies_at, queries: 0, is_closed: false });
                if ready_at < dies_at {
                    let connection = all.len() - 1;
                    self.events.push(Reverse((ready_at, Event::Handshake { connection })));
                }
                all.len() - 1
            }
        };

        all[index].silence.on_send(now);
        all[index].queries += 1;
        carriers.push((index, now));
        Some(index)
    }

    fn receive(
        &mut self,
        id: usize,
        server: usize,
        reply: Reply,
        send: usize,
        connection: Option<usize>,
    ) {
        if let Some(index) = connection {
            self.connections[index].silence.on_response(Tick(self.now));
        }
        let Some(query) = &mut self.queries[id] else { return };
        let now = Tick(self.now);

        let packet = self.run.packets[send];
        if packet.is_ping {
            return self.run.pool.health_mut(server).link.on_pong(now);
        }
        let send = match (packet.transmit.adds_tcp, packet.is_first) {
            (true, _) => AnsweredSend::AddedTcp,
            (false, true) => AnsweredSend::FirstDatagram,
            (false, false) => AnsweredSend::LaterDatagram,
        };
        let is_known = self.run.upstreams[server].is_plain_and_nearby();
        let send = if is_known || packet.transmit.adds_tcp { send } else { AnsweredSend::Unknown };

        let cause = match reply {
            Reply::Refusal if is_known && !packet.is_first && !packet.transmit.is_late => {
                query.retry.on_refused_resend(&mut self.run.pool, server, now);
                return self.poll(id);
            }
            Reply::Denial if query.retry.postpone_denial(&mut self.run.pool, server, now) => {
                query.denier = Some(server);
                return self.poll(id);
            }
            Reply::Answer | Reply::Denial => {
                let Run { pool, upstreams, .. } = &mut self.run;
                query.retry.on_answer(pool, server, send, now);

                let lookup = query.lookup;
                let question = query.retry.question;
                let preferred =
                    if query.is_copy { Vec::new() } else { pool.listed_before(server, upstreams) };
                for (other, lifetime) in select_upstreams_to_probe(pool, &preferred, server, now) {
                    self.start(
                        lookup,
                        true,
                        RetryState::new(question, QueryPurpose::Probe(lifetime), &[other], now),
                    );
                }
                return self.finish(id, Ok(server));
            }
            Reply::Servfail => ExchangeError::Refusal(Rcode::SERVFAIL),
            Reply::Refusal | Reply::BareRefusal => ExchangeError::Refusal(Rcode::REFUSED),
            Reply::Pause(seconds) => {
                Trouble::Overload { status: 429, pause: Some(Duration::from_secs(seconds)) }.into()
            }
            Reply::NoRoute => ExchangeError::Io(std::io::ErrorKind::NetworkUnreachable.into()),
        };
        let has_question = reply != Reply::BareRefusal;
        let error = ServerError { cause, has_question, follows_send: !packet.is_first };
        query.retry.on_error(&mut self.run.pool, server, &error, now);
        self.poll(id);
    }

    fn finish(&mut self, id: usize, result: Result<usize, NoAnswerReason>) {
        let query = self.queries[id].take().unwrap();
        for (index, _) in query.carriers {
            self.connections[index].queries -= 1;
        }
        if !query.is_copy {
            let outcome = &mut self.run.outcomes[query.lookup];
            outcome.took = self.now - outcome.at;
            outcome.result = result;
        }
    }
}

#[test]
fn no_lookup_fails_in_short_gaps() {
    const GAPS: &[(u64, u64)] =
        &[(2000, 2200), (5000, 5500), (8000, 9000), (12_000, 14_000), (18_000, 21_000)];
    for upstreams in [ONE, TWO] {
        for seed in SEEDS {
            let run = simulate(&scenario(upstreams, gaps(GAPS)), &steady(seed, 24), seed);
            assert_eq!(run.failures(), 0, "seed {seed}");
            assert!(run.slowest() <= 4100, "seed {seed}: {} ms", run.slowest());
        }
    }
}

#[test]
fn losses_cost_short_pauses() {
    for seed in SEEDS {
        let lossy = Scenario { loss: 20, ..scenario(ONE, gaps(&[])) };
        let run = simulate(&lossy, &steady(seed, 20), seed);
        assert_eq!(run.failures(), 0, "seed {seed}");

        let slow = run.outcomes.iter().filter(|outcome| outcome.took > 300).count();
        assert!(slow <= 10, "seed {seed}: {slow} of 200");
    }
}

#[test]
fn a_slow_link_is_no_failure_and_gets_few_resends() {
    for seed in SEEDS {
        let run =
            simulate(&scenario(ONE, Box::new(|_| answer_after(2000))), &steady(seed, 10), seed);
        assert_eq!((run.failures(), run.pool.servers()[0].failures), (0, 0), "seed {seed}");
        assert!(run.packets.len() <= 270, "seed {seed}: {} sends", run.packets.len());
    }
}

#[test]
fn pauses_grow_and_every_second_send_is_small() {
    let run = simulate(&scenario(ONE, gaps(&[(1000, u64::MAX)])), &lookups_at(&[0, 1000]), 1);
    let sends = run.sends(1, 0);
    let pauses: Vec<u64> = sends.windows(2).map(|pair| pair[1] - pair[0]).collect();
    assert!((50..=52).contains(&pauses[0]), "{pauses:?}");
    assert!(pauses.windows(2).all(|pair| pair[1].abs_diff((pair[0] * 3 / 2).min(1000)) <= 1));

    for (n, packet) in run.packets[1..].iter().enumerate() {
        assert_eq!(packet.transmit.is_small, n % 2 == 1);
        assert_eq!(packet.transmit.may_omit_edns, n % 2 == 0 && packet.at >= 2000);
    }
    assert_eq!(
        (run.outcomes[1].took, &run.outcomes[1].result),
        (LIFETIME, &Err(NoAnswerReason::Timeout))
    );
}

#[test]
fn a_silent_upstream_gets_one_resend_in_each_pause() {
    let times: Vec<u64> = (0..=2000).map(|n| if n == 0 { 0 } else { 1000 + n }).collect();
    let run = simulate(&scenario(ONE, gaps(&[(1000, 8000)])), &lookups_at(&times), 1);
    assert_eq!(run.failures(), 0);

    let in_gap = run.packets.iter().filter(|packet| (1000..8000).contains(&packet.at)).count();
    assert!((2000..=2000 + 7000 / 50).contains(&in_gap), "{in_gap}");
}

#[test]
fn a_filter_gets_two_sends_and_a_second_under_loss() {
    for seed in SEEDS {
        // One name in ten takes long, which lengthens the pauses.
        let link = |packet: Packet| answer_after(if packet.lookup % 10 == 3 { 700 } else { 20 });
        let lossy = Scenario { loss: 30, ..scenario(TWO, Box::new(link)) };
        let run = simulate(&lossy, &steady(seed, 20), seed);
        assert_eq!(run.failures(), 0, "seed {seed}");

        for lookup in 0..run.outcomes.len() {
            let Some(&handover) = run.sends(lookup, 1).first() else { continue };
            let before = run.sends(lookup, 0).iter().filter(|at| **at < handover).count();
            assert!(
                handover >= 1000 && before >= 2,
                "seed {seed}: {before} sends in {handover} ms"
            );
        }
    }
}

#[test]
fn slow_names_and_gaps_do_not_demote_a_filter() {
    let slow_names = |packet: Packet| {
        answer_after(if packet.server == 0 && packet.lookup % 3 == 1 { 4000 } else { 20 })
    };
    for seed in SEEDS {
        let run = simulate(&scenario(TWO, Box::new(slow_names)), &steady(seed, 10), seed);
        for (lookup, outcome) in run.outcomes.iter().enumerate() {
            assert_eq!(outcome.result, Ok(usize::from(lookup % 3 == 1)), "seed {seed}");
        }

        let run = simulate(&scenario(TWO, gaps(&[(1000, 6000)])), &steady(seed, 6), seed);
        for lookup in 0..run.outcomes.len() {
            assert!(run.sends(lookup, 1).iter().all(|at| *at >= 1000), "seed {seed}");
        }
    }
}

#[test]
fn a_near_filter_answers_all_queries_after_a_gap() {
    for end in (1100..4000).step_by(100) {
        let link = move |packet: Packet| {
            answer_after([2, 20][packet.server]).filter(|_| !(1000..end).contains(&packet.at))
        };
        let lookups = lookups_at(&[0, 1000, 1030, 1060, 1090, end + 2000]);
        let run = simulate(&scenario(TWO, Box::new(link)), &lookups, 1);
        assert!(run.outcomes.iter().all(|outcome| outcome.result == Ok(0)), "{end}");
    }
}

#[test]
fn an_error_response_does_not_wait_for_a_dead_spare() {
    let link = |packet: Packet| (packet.server == 0).then_some((Reply::Servfail, 10));
    let run = simulate(&scenario(TWO, Box::new(link)), &lookups_at(&[0, 10_000]), 1);

    assert_eq!(run.outcomes[0].took, LIFETIME, "the spare may only be in a gap");
    assert!(
        run.outcomes[1].took < 1600 && run.outcomes[1].result == Err(NoAnswerReason::Upstreams)
    );
}

#[test]
fn handshakes_that_time_out_are_a_lasting_outage() {
    let is_lasting = |delay| {
        let link = move |_| Some((Reply::NoRoute, delay));
        let run = simulate(&scenario(ONE, Box::new(link)), &lookups_at(&[0, 0, 0]), 1);
        run.pool.has_lasting_outage(&run.upstreams, Tick(30_000))
    };
    assert_eq!([is_lasting(0), is_lasting(3000)], [false, true]);
}

#[test]
fn a_spare_takes_over_and_gives_back() {
    for seed in SEEDS {
        let is_off = |packet: Packet| packet.server == 0 && (2000..12_000).contains(&packet.at);
        let link = move |packet| answer_after(20).filter(|_| !is_off(packet));
        let run = simulate(&scenario(TWO, Box::new(link)), &steady(seed, 16), seed);

        for outcome in &run.outcomes {
            match outcome.at {
                4500..12_000 => assert!(
                    outcome.result == Ok(1) && outcome.took < 30,
                    "seed {seed}: {outcome:?}"
                ),
                14_000.. => assert_eq!(outcome.result, Ok(0), "seed {seed}"),
                _ => assert!(
                    outcome.result.is_ok() && outcome.took < 1100,
                    "seed {seed}: {outcome:?}"
                ),
            }
        }
        let copies =
            run.packets.iter().filter(|packet| is_off(**packet) && packet.at >= 6000).count();
        assert!((4..=6).contains(&copies), "seed {seed}: {copies}");
    }
}

#[test]
fn a_filter_returns_on_a_link_that_has_become_slow() {
    let link = |packet: Packet| match packet.at {
        ..5000 => answer_after(20).filter(|_| packet.server == 1),
        _ => answer_after(2500),
    };
    let run = simulate(&scenario(TWO, Box::new(link)), &steady(1, 30), 1);
    assert!(
        run.outcomes
            .iter()
            .all(|outcome| outcome.at < 20_000 || outcome.result != Ok(1) || outcome.took > 2500)
    );
}

#[test]
fn the_fastest_upstream_is_replaced_after_one_pause() {
    for seed in SEEDS {
        let link = |packet: Packet| match packet.server {
            0 => answer_after(10).filter(|_| packet.at < 3000),
            _ => answer_after(40),
        };
        let fastest = Scenario { order: UpstreamOrder::Fastest, ..scenario(TWO, Box::new(link)) };
        let run = simulate(&fastest, &steady(seed, 10), seed);
        assert!(run.failures() == 0 && run.slowest() < 200, "seed {seed}: {} ms", run.slowest());
    }
}

#[test]
fn errors_end_a_query_at_once() {
    let cases = [
        (Reply::Servfail, NoAnswerReason::Upstreams),
        (Reply::NoRoute, NoAnswerReason::Unreachable),
        (
            Reply::BareRefusal,
            NoAnswerReason::BareRefusal("192.0.2.1: it responds with REFUSED".to_owned()),
        ),
    ];
    for (reply, expect) in cases {
        let run =
            simulate(&scenario(TWO, Box::new(move |_| Some((reply, 10)))), &lookups_at(&[0]), 1);
        let servers: Vec<usize> = run.packets.iter().map(|packet| packet.server).collect();
        assert_eq!((servers, &run.outcomes[0].result), (vec![0, 0, 1, 1], &Err(expect)));
        let pauses =
            if reply == Reply::BareRefusal { 2 * REFUSAL_PAUSE.as_millis() as u64 } else { 0 };
        assert!(run.slowest() < 60 + pauses);
        assert!(run.pool.servers()[0].trouble().is_some(), "`status` names the cause");
    }
}

#[test]
fn servfail_and_bare_refusals_do_not_demote_a_filter() {
    for reply in [Reply::Servfail, Reply::BareRefusal] {
        let link = move |packet: Packet| match (packet.server, packet.lookup) {
            (0, 1..=8) => Some((reply, 10)),
            _ => answer_after(10),
        };
        let times: Vec<u64> = (0..10).map(|n| n * 100).collect();
        let run = simulate(&scenario(TWO, Box::new(link)), &lookups_at(&times), 1);
        assert_eq!([&run.outcomes[8].result, &run.outcomes[9].result], [&Ok(1), &Ok(0)]);

        let run = simulate(&scenario(TWO, Box::new(link)), &lookups_at(&times[..9]), 1);
        assert!(run.pool.servers()[0].failures >= FORWARD_FAILURES_TOLD, "`status` reports it");
    }
}

#[test]
fn a_lasting_outage_takes_three_domains_and_30_s() {
    let is_lasting = |times: &[u64], now| {
        let run = simulate(&scenario(ONE, gaps(&[(1000, 40_000)])), &lookups_at(times), 1);
        run.pool.has_lasting_outage(&run.upstreams, Tick(now))
    };
    assert!(is_lasting(&[0, 1000, 1000, 1000], 30_100));
    assert!(!is_lasting(&[0, 1000, 1000, 1000], 29_000));
    assert!(!is_lasting(&[0, 1000, 1000], 39_000));
    assert!(!is_lasting(&[0, 1000, 1000, 1000, 39_000], 42_000), "a resend is answered");
}

#[test]
fn a_router_that_drops_one_type_has_no_outage() {
    let link = |packet: Packet| answer_after(5).filter(|_| packet.lookup == 0);
    let mut lookups = lookups_at(&[0]);
    lookups.extend([(1000, RecordType(65)); 5]);

    let run = simulate(&scenario(ONE, Box::new(link)), &lookups, 1);
    assert_eq!(run.failures(), 5);
    assert!(!run.pool.are_all_unresponsive(&run.upstreams));
    assert!(!run.pool.has_lasting_outage(&run.upstreams, Tick(60_000)));
}

#[test]
fn a_delegated_server_gets_three_sends() {
    for upstreams in [ONE, TWO] {
        let silent = scenario(upstreams, Box::new(|_| None));
        let zone = Scenario { is_delegated: true, order: UpstreamOrder::Fastest, ..silent };
        let run = simulate(&zone, &lookups_at(&[0]), 1);

        assert_eq!(u128::from(run.slowest()), DELEGATED_QUERY_TIMEOUT.as_millis());
        for server in 0..upstreams.len() {
            assert_eq!(run.sends(0, server).len(), 3);
            assert_eq!(run.pool.servers()[server].trouble(), Some("it did not respond in time"));
        }
    }
}

#[test]
fn dead_and_stalled_connections_are_replaced() {
    // On the far link, the silence takes a pause and the handshake three round trips. An old query may then wait for its turn for some
    // more pauses.
    for (round_trip, stalls, limit) in [(20, false, 2500), (20, true, 4000), (600, false, 7500)] {
        for seed in SEEDS {
            let link = Box::new(move |_| answer_after(round_trip));
            let nat = Scenario { cuts: &[3000, 11_000], stalls, ..scenario(ENCRYPTED, link) };
            let run = simulate(&nat, &steady(seed, 18), seed);

            assert_eq!(run.failures(), 0, "seed {seed}");
            assert!(run.slowest() <= limit, "seed {seed}: {} ms", run.slowest());
            assert!(run.connections <= 12, "seed {seed}: {} connections", run.connections);
        }
    }
}

#[test]
fn a_working_connection_gets_each_query_once() {
    for seed in SEEDS {
        let link = |packet: Packet| answer_after(if packet.lookup % 4 == 1 { 150 } else { 20 });
        let run = simulate(&scenario(ENCRYPTED, Box::new(link)), &steady(seed, 20), seed);
        assert_eq!(
            (run.failures(), run.packets.len(), run.connections),
            (0, 200, 1),
            "seed {seed}"
        );
    }
}
