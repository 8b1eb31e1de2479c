//! Drives the scheduler in virtual time, against holders on lines of several kinds.

use djdns_base::{
    key::SecretKey,
    limits::{KIB, MIB},
};

use super::*;
use crate::tree::count;

const STEP_MS: u64 = 5;
const GROUP: Id = Id::ZERO;

#[derive(Clone, Copy, Debug, Default, PartialEq)]
enum Behaviour {
    #[default]
    Honest,
    Empty,
    Silent,
    Lying,
    /// It leaves at this millisecond.
    Leaving(u64),
}

#[derive(Clone, Debug, Default)]
struct Holder {
    bytes_per_second: u64,
    round_trip_ms: u64,
    behaviour: Behaviour,
    /// The requests, with the time from which their bytes can arrive, and the bytes that are left.
    queue: Vec<(RequestId, Fetch, u64, u64)>,
    sent_bytes: u64,
}

fn holder(kbit: u64, round_trip_ms: u64, behaviour: Behaviour) -> Holder {
    Holder { bytes_per_second: kbit * 125, round_trip_ms, behaviour, ..Holder::default() }
}

struct World {
    scheduler: Scheduler,
    holders: BTreeMap<PublicKey, Holder>,
    sizes: BTreeMap<ContentId, u64>,
    surveys: Vec<(u64, RequestId, Option<Pieces>)>,
    now: u64,
}

impl World {
    fn new(holders: &[Holder]) -> World {
        let keys = (1..).map(|n| SecretKey::from_seed(&[n; 32]).public());
        let holders = keys.zip(holders.iter().cloned()).collect();
        World {
            scheduler: Scheduler::default(),
            holders,
            sizes: BTreeMap::new(),
            surveys: Vec::new(),
            now: 0,
        }
    }

    fn open(&mut self, size: usize, urgency: Urgency) -> ContentId {
        let size = size as u64;
        let (id, _) = self.scheduler.open(GROUP, size, Pieces::none(count(size)), Tick(self.now));
        self.scheduler.add_want(id, 0..size, urgency);
        self.sizes.insert(id, size);
        id
    }

    fn step(&mut self) {
        let now = self.now;
        let is_here =
            |holder: &Holder| !matches!(holder.behaviour, Behaviour::Leaving(at) if now >= at);
        let peers = self.holders.iter().filter(|(_, holder)| is_here(holder)).map(|(key, _)| *key);
        self.scheduler.set_peers(&GROUP, &peers.collect(), Tick(now));
        for action in self.scheduler.poll(Tick(now)) {
            self.carry_out(action);
        }

        for (_, id, pieces) in self.surveys.extract_if(.., |(at, ..)| *at <= now) {
            self.scheduler.end_survey(id, pieces, Tick(now));
        }
        for holder in self.holders.values_mut() {
            let mut budget = holder.bytes_per_second * STEP_MS / 1000;
            let has_left = !is_here(holder);
            while let Some((id, fetch, due, left)) =
                holder.queue.first_mut().filter(|request| request.2 <= now)
            {
                let outcome = match holder.behaviour {
                    _ if has_left => Outcome::Failed,
                    Behaviour::Silent if now < *due + 60_000 => break,
                    Behaviour::Silent => Outcome::Failed,
                    Behaviour::Empty => Outcome::Absent,
                    _ if budget == 0 => break,
                    behaviour => {
                        let bytes = budget.min(*left);
                        (budget, *left, holder.sent_bytes) =
                            (budget - bytes, *left - bytes, holder.sent_bytes + bytes);
                        self.scheduler.record_bytes(*id, Tick(now));
                        if *left > 0 {
                            break;
                        }
                        if behaviour == Behaviour::Lying {
                            Outcome::False(0)
                        } else {
                            Outcome::Stored(fetch.pieces)
                        }
                    }
                };
                self.scheduler.end_fetch(*id, outcome, Tick(now));
                holder.queue.remove(0);
            }
        }
        self.now += STEP_MS;
    }

    fn carry_out(&mut self, action: Action) {
        match action {
            Action::Survey { id, peer, content } => {
                let holder = &self.holders[&peer];
                let pieces = (holder.behaviour != Behaviour::Empty)
                    .then(|| Pieces::all(count(self.sizes[&content])));
                self.surveys.push((self.now + holder.round_trip_ms, id, pieces));
            }
            Action::Fetch(id, fetch) => {
                let holder = self.holders.get_mut(&fetch.peer).unwrap();
                let bytes = fetch.bytes(self.sizes[&fetch.content]) as u64;
                assert!(bytes > 0 && fetch.range.is_valid(), "{fetch:?}");
                holder.queue.push((id, fetch, self.now + holder.round_trip_ms, bytes));
            }
            Action::Cancel(id) => {
                self.holders
                    .values_mut()
                    .for_each(|holder| holder.queue.retain(|request| request.0 != id));
            }
        }
    }

    /// Runs until the condition holds, and returns the seconds that this has taken.
    fn run_until(&mut self, holds: impl Fn(&Scheduler) -> bool) -> f64 {
        let begun = self.now;
        while !holds(&self.scheduler) {
            self.step();
            assert!(self.now < begun + 900_000, "{:#?}", self.holders);
        }
        (self.now - begun) as f64 / 1000.0
    }

    fn run_until_whole(&mut self) -> f64 {
        self.run_until(|scheduler| {
            scheduler.contents.values().all(|content| content.have.is_whole())
        })
    }

    fn sent_bytes(&self) -> u64 {
        self.holders.values().map(|holder| holder.sent_bytes).sum()
    }
}

/// The time for a song of 8 MiB, as a multiple of the time that these kbit/s need.
fn relative_time(holders: &[Holder], kbit: u64) -> f64 {
    let mut world = World::new(holders);
    world.open(8 * MIB, Urgency::Requested);
    world.run_until_whole() / (8.0 * MIB as f64 / (kbit * 125) as f64)
}

/// C3 accepts: every piece, from all peers that have it.
#[test]
fn the_lines_of_all_holders_are_filled() {
    for (kbit, round_trip) in [(256, 50), (1000, 50), (1000, 2000), (20_000, 20)] {
        let time = relative_time(&[holder(kbit, round_trip, Behaviour::Honest)], kbit);
        // The question, the first request and the growth of the window each take a round trip.
        let start = (3 * round_trip * kbit) as f64 / (64 * MIB) as f64;
        assert!(time < 1.03 + start, "{kbit} kbit/s, {round_trip} ms: {time}");
    }
    assert!(relative_time(&vec![holder(1000, 50, Behaviour::Honest); 3], 3000) < 1.05);
}

/// C3 refuses: false blocks, which another peer sends again.
#[test]
fn a_bad_holder_costs_little() {
    let bad = [Behaviour::Empty, Behaviour::Silent, Behaviour::Lying, Behaviour::Leaving(3000)]
        .map(|behaviour| holder(5000, 20, behaviour));
    for other in bad.into_iter().chain([holder(16, 300, Behaviour::Honest)]) {
        let time = relative_time(&[holder(5000, 50, Behaviour::Honest), other.clone()], 5000);
        assert!(time < 1.12, "{other:?}: {time}");
    }
}

#[test]
fn what_a_person_waits_for_goes_first() {
    let mut world = World::new(&[holder(1000, 50, Behaviour::Honest)]);
    let song = world.open(8 * MIB, Urgency::Requested);
    assert!(world.run_until(|scheduler| scheduler.contents[&song].stored_blocks(0) & 1 == 1) < 0.3);
    world.run_until(|scheduler| scheduler.contents[&song].have.has(0));

    world.open(500 * KIB, Urgency::Waiting);
    let style = world.open(KIB, Urgency::Waiting);
    assert!(world.run_until(|scheduler| scheduler.contents[&style].have.is_whole()) < 1.2);
}

#[test]
fn queued_background_requests_give_way() {
    let mut world = World::new(&[holder(256, 50, Behaviour::Honest)]);
    let copy = world.open(MIB, Urgency::Background);
    world.run_until(|scheduler| scheduler.contents[&copy].stored_blocks(0) & 8 != 0);

    let page = world.open(KIB, Urgency::Waiting);
    let time = world.run_until(|scheduler| scheduler.contents[&page].have.is_whole());
    assert!(time < 0.7, "{time}");
    world.run_until_whole();
}

#[test]
fn a_part_takes_one_round_trip() {
    let mut world = World::new(&[
        holder(20_000, 1000, Behaviour::Empty),
        holder(20_000, 1000, Behaviour::Honest),
    ]);
    let times = [0; 3].map(|_| {
        world.open(KIB, Urgency::Waiting);
        world.run_until_whole().round()
    });
    assert_eq!(times, [2.0, 1.0, 1.0], "only the first part waits for the question");
}

#[test]
fn a_holder_may_be_known_before_the_peers() {
    let mut world =
        World::new(&[holder(5000, 20, Behaviour::Honest), holder(5000, 20, Behaviour::Empty)]);
    let song = world.open(2 * MIB, Urgency::Requested);
    let (known, _) =
        world.holders.iter().find(|(_, holder)| holder.behaviour == Behaviour::Honest).unwrap();
    world.scheduler.record_holding(song, *known, Some(Pieces::all(2)), Tick(0));
    assert!(world.run_until_whole() < 4.0);
}

#[test]
fn the_window_follows_a_round_trip_that_grows() {
    let mut world = World::new(&[holder(2000, 10, Behaviour::Honest)]);
    let song = world.open(16 * MIB, Urgency::Requested);
    world.run_until(|scheduler| scheduler.contents[&song].have.has(0));
    world.holders.values_mut().for_each(|holder| holder.round_trip_ms = 1500);
    let time = world.run_until_whole();
    assert!(time < 63.0 + 20.0, "{time}");
}

#[test]
fn a_host_spares_the_author() {
    let mut world =
        World::new(&[holder(5000, 20, Behaviour::Honest), holder(5000, 20, Behaviour::Empty)]);
    world.open(100 * KIB, Urgency::Shared);
    world.run_until_whole();

    let author = *world.holders.iter().find(|(_, holder)| holder.sent_bytes > 0).unwrap().0;
    world.holders.values_mut().for_each(|holder| holder.behaviour = Behaviour::Honest);
    for _ in 0..8 {
        world.open(300 * KIB, Urgency::Shared);
    }
    world.run_until_whole();
    assert_eq!(world.holders[&author].sent_bytes, 100 * KIB as u64);
}

/// Whatever the holders do and the readers want, all arrives while one honest holder stays, and little arrives twice.
#[test]
fn random_downloads_end() {
    for seed in 0..150_u64 {
        let mut draws = 0_u64;
        let mut below = |limit: usize| {
            draws += 1;
            let hash = Id::hash(&[&seed.to_be_bytes(), &draws.to_be_bytes()]);
            u32::from_be_bytes(*hash.as_bytes().first_chunk().unwrap()) as usize % limit
        };

        use Behaviour::*;
        let mut holders = Vec::new();
        for n in 0..1 + below(4) {
            let behaviours = [Honest, Empty, Silent, Leaving(below(9000) as u64), Lying];
            let behaviour = behaviours[below(if n == 0 { 1 } else { 5 })];
            holders.push(holder([1000, 5000, 50_000][below(3)], [5, 50, 700][below(3)], behaviour));
        }
        let mut world = World::new(&holders);

        for _ in 0..1 + below(8) {
            let size_max = [40 * KIB, 512 * KIB, 3 * MIB][below(3)];
            let size = 1 + below(size_max);
            let urgency =
                [Urgency::Waiting, Urgency::Ahead, Urgency::Shared, Urgency::Background][below(4)];
            let content = world.open(size, urgency);
            let at = below(size) as u64;
            let seek = world.scheduler.add_want(content, at..at + 1, Urgency::Waiting);
            (0..below(100)).for_each(|_| world.step());
            world.scheduler.remove_want(seek);
            if below(6) == 0 {
                world.scheduler.close(content, Tick(world.now));
            }
        }
        world.run_until_whole();

        let wanted: u64 = world.sizes.values().sum();
        if holders.iter().all(|holder| !matches!(holder.behaviour, Lying)) {
            assert!(
                world.sent_bytes() <= wanted * 5 / 4 + 64 * KIB as u64,
                "seed {seed}: {} for {wanted}",
                world.sent_bytes()
            );
        }
        world.step();
        assert!(
            world.scheduler.fetches.is_empty() && world.scheduler.wants.is_empty(),
            "seed {seed}"
        );
        assert!(world.scheduler.peers.values().all(|peer| peer.line.is_idle()), "seed {seed}");
    }
}
