//! Decides what is announced and looked for in the DHT, and when (D3, D4).
//!
//! A node announces everything soon after its start, and then once in each slot, at its phase. Pages without enough peers are looked
//! for at once, and then ever more seldom.

use std::{collections::BTreeMap, time::Duration};

use djdns_base::{
    id::Id,
    key::PublicKey,
    time::{Moment, Tick},
    util::backoff::Backoff,
};
use djdns_beacon::{Short, limits::*};

use super::topic::Topic;
use crate::limits::*;

/// The quick rounds that are left out of a search for a peer that has left (choice: the first pause is 48 s).
const SKIPPED_ROUNDS: u32 = 4;

/// The facts on which an [`Agenda`] decides.
#[derive(Clone, Debug, Default)]
pub struct Facts {
    /// The port at which peers reach this node from outside.
    pub port: u16,
    /// When the node's beacon expires. A new one expires later.
    pub beacon: Option<u64>,
    /// Whether more peers are wanted, whatever pages they have.
    pub lacks_peers: bool,
    pub pages: Vec<PageFacts>,
}

/// The facts about one page that a person uses.
#[derive(Clone, Debug)]
pub struct PageFacts {
    pub page: Id,
    pub is_announced: bool,
    pub lacks_peers: bool,
    /// Nodes that the page names, and that are not connected.
    pub nodes: Vec<PublicKey>,
}

/// Something to do in the DHT.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Task {
    /// Announce that this node can be reached for a topic.
    Announce(Topic, u16),
    /// Publish the signed beacon of this node.
    Publish,
    /// Find nodes that announced a topic.
    Find(Topic),
    /// Find the newest beacon of a node.
    FindBeacon(PublicKey),
}

/// Remembers what was done.
#[derive(Debug)]
pub struct Agenda {
    id: [u8; 4],
    /// Seconds from the beginning of a slot to this node's phase.
    phase: u64,
    /// When this node appears in its first slot.
    appears_at: Tick,
    /// The round in which each topic was announced last, and the port.
    announced: BTreeMap<Topic, (u64, u16)>,
    /// The round in which the beacon was published last, and its expiry.
    published: Option<(u64, u64)>,
    searches: BTreeMap<SearchTopic, SearchSchedule>,
    /// Whether this node appears in slots, which is of use only if other nodes can reach it.
    is_reachable: bool,
    /// Announcements that failed, and when each is repeated.
    retries: Vec<(Task, Tick)>,
    /// When this node last started, woke up or moved.
    moved_at: Tick,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum SearchTopic {
    Page(Id),
    /// Any nodes, by the slot in which they are there.
    Peers,
}

#[derive(Clone, Copy, Debug, Default)]
struct SearchSchedule {
    rounds: u32,
    /// When it is repeated.
    next: Tick,
    /// When only the page's own key is looked up again, if that is earlier.
    checks_at: Tick,
}

impl Agenda {
    /// The agenda of the node with this short beacon, which starts now.
    pub fn new(short: &Short, now: Moment) -> Agenda {
        let phase = u64::from(short.phase()) * DHT_SLOT.as_secs() / u64::from(BEACON_PHASES);
        let announced = Default::default();
        let published = Default::default();
        let searches = Default::default();
        // Nodes that start together do not all announce themselves at once.
        let appears_at = now.tick() + Duration::from_millis(phase * 1000 / DHT_START_SHARE);
        let id = short.id();
        let is_reachable = true;
        let retries = Vec::new();
        Agenda {
            id,
            phase,
            appears_at,
            announced,
            published,
            searches,
            is_reachable,
            retries,
            moved_at: now.tick(),
        }
    }

    /// The work that is due now: about `capacity` tasks at most. They count as done.
    pub fn next(&mut self, now: Moment, facts: &Facts, capacity: usize) -> Vec<Task> {
        for (task, _) in self.retries.extract_if(.., |(_, at)| *at <= now.tick()) {
            match task {
                Task::Announce(topic, _) => _ = self.announced.remove(&topic),
                _ => self.published = None,
            }
        }
        let mut tasks = self.take_due_searches(now, facts, capacity);
        let round = self.current_round(now.unix);
        let beacon = facts.beacon.map(|expires| (round / DHT_REPUBLISH_SLOTS, expires));
        if beacon.is_some() && self.published != beacon && tasks.len() < capacity {
            self.published = beacon;
            tasks.push(Task::Publish);
        }
        for topic in self.topics_to_announce(now, facts) {
            if tasks.len() >= capacity {
                return tasks;
            }
            if self.announced.get(&topic) != Some(&(round, facts.port)) {
                self.announced.insert(topic, (round, facts.port));
                tasks.push(Task::Announce(topic, facts.port));
                if let Topic::Slot(_) = topic {
                    // Others that are there before find this node now, and it finds them.
                    self.searches
                        .entry(SearchTopic::Peers)
                        .and_modify(|search| search.next = Tick::START);
                }
            }
        }
        // Old slots, and pages that are not announced any more.
        self.announced.retain(|_, (announced, _)| *announced == round);
        tasks
    }

    /// Schedules the retry of an announcement that no node has stored.
    pub fn on_announce_failed(&mut self, task: Task, now: Moment) {
        self.retries.retain(|(known, _)| *known != task);
        self.retries.push((task, now.tick() + DHT_ANNOUNCE_RETRY_DELAY));
    }

    /// Repeats all announcements and searches now, because this node has moved or was offline.
    pub fn restart(&mut self, now: Moment) {
        self.moved_at = now.tick();
        self.announced.clear();
        self.searches.clear();
        self.republish();
    }

    /// Publishes the node's items again now.
    pub fn republish(&mut self) {
        self.published = None;
    }

    /// Sets whether this node appears in slots (D4).
    pub fn set_reachable(&mut self, is_reachable: bool) {
        self.is_reachable = is_reachable;
    }

    /// The time until [`Agenda::next`] has something to do, if the facts stay the same.
    pub fn wait(&self, now: Moment) -> Duration {
        let slot = DHT_SLOT.as_secs();
        let to_phase = Duration::from_secs(slot - (now.unix + slot - self.phase) % slot);
        let searches = self.searches.values().map(|search| search.next.min(search.checks_at));
        let appears = Some(self.appears_at).filter(|at| *at > now.tick());
        let next = searches.chain(self.retries.iter().map(|(_, at)| *at)).chain(appears).min();
        next.map_or(to_phase, |at| to_phase.min(at.since(now.tick())))
    }

    /// Lets the next search for a page begin at once, because a person wants it now.
    pub fn hurry(&mut self, page: &Id) {
        self.searches.remove(&SearchTopic::Page(*page));
    }

    /// Searches for a page at once, because a peer has left and may have moved.
    ///
    /// A peer that returns finds an announced node by itself. So only a node that is hidden, or has just moved, retries quickly.
    pub fn on_peer_lost(&mut self, page: &PageFacts, now: Moment) {
        let is_findable = page.is_announced && now.tick() >= self.moved_at + DOORBELL_EAGER_TIME;
        let rounds = if is_findable { SKIPPED_ROUNDS } else { 0 };
        self.searches.insert(
            SearchTopic::Page(page.page),
            SearchSchedule { rounds, ..SearchSchedule::default() },
        );
    }

    /// The number of the last phase of this node. It changes once in each slot.
    fn current_round(&self, unix: u64) -> u64 {
        unix.saturating_sub(self.phase) / DHT_SLOT.as_secs()
    }

    fn topics_to_announce(&self, now: Moment, facts: &Facts) -> Vec<Topic> {
        let slot = Topic::slot(now.unix);
        // A node appears in a slot at its phase, and in its first one earlier (D4).
        let is_there =
            slot == Topic::Slot(self.current_round(now.unix)) || now.tick() >= self.appears_at;
        let pages = facts.pages.iter().filter(|page| page.is_announced).take(DHT_PAGES_MAX);
        let pages = pages.map(|page| Topic::Page(page.page));
        let slot = (is_there && self.is_reachable).then_some(slot);
        slot.into_iter().chain([Topic::Node(self.id)]).chain(pages).collect()
    }

    fn take_due_searches(&mut self, now: Moment, facts: &Facts, capacity: usize) -> Vec<Task> {
        let lacking = facts.pages.iter().filter(|page| page.lacks_peers);
        let mut wanted: BTreeMap<SearchTopic, &[PublicKey]> =
            lacking.map(|page| (SearchTopic::Page(page.page), &page.nodes[..])).collect();
        if facts.lacks_peers {
            wanted.insert(SearchTopic::Peers, &[]);
        }
        self.searches.retain(|sought, _| wanted.contains_key(sought));
        // A member that comes online finds this node only if it is announced. Otherwise this node has to keep looking.
        let hidden = facts.pages.iter().filter(|page| page.lacks_peers && !page.is_announced);
        let watched: Vec<SearchTopic> =
            hidden.take(DHT_WATCHED_PAGES_MAX).map(|page| SearchTopic::Page(page.page)).collect();
        let mut tasks = Vec::new();
        for (sought, nodes) in wanted {
            let search = self.searches.entry(sought).or_default();
            if search.next.min(search.checks_at) > now.tick() || tasks.len() >= capacity {
                continue;
            }
            search.checks_at = match watched.contains(&sought) {
                true => now.tick() + DHT_WATCH_INTERVAL,
                false => Tick::NEVER,
            };
            if let (true, SearchTopic::Page(page)) = (search.next > now.tick(), sought) {
                tasks.push(Task::Find(Topic::Page(page)));
                continue;
            }
            let slot = now.unix / DHT_SLOT.as_secs();
            match sought {
                SearchTopic::Page(page) => tasks.push(Task::Find(Topic::Page(page))),
                // Nodes whose phase comes later in this slot were there in the one before.
                SearchTopic::Peers => {
                    tasks.extend([slot, slot.saturating_sub(1)].map(Topic::Slot).map(Task::Find));
                }
            }
            // Others of the page's nodes each time.
            let first = search.rounds as usize * DHT_NODES_SOUGHT % nodes.len().max(1);
            let nodes = nodes.iter().cycle().skip(first).take(DHT_NODES_SOUGHT.min(nodes.len()));
            tasks.extend(nodes.map(|key| Task::FindBeacon(*key)));
            let pause =
                Backoff::new(DHT_SEARCH_PAUSE, DHT_SEARCH_PAUSE_MAX).nth_delay(search.rounds);
            search.next = now.tick() + pause;
            search.rounds += 1;
        }
        tasks
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    const SLOT: u64 = DHT_SLOT.as_secs();

    fn key(n: u8) -> PublicKey {
        SecretKey::from_seed(&[n; 32]).public()
    }

    fn agenda(n: u8) -> Agenda {
        Agenda::new(&Short::of(&key(n), 31415), at(0))
    }

    fn at(unix: u64) -> Moment {
        Moment { unix, ticks: unix * 1000 }
    }

    /// D4 accepts: nodes that know nothing but the time meet in its slot.
    /// D4 refuses: a node that appears before its phase.
    #[test]
    fn nodes_that_start_together_meet_in_the_slot() {
        let begin = 7 * SLOT;
        let facts = Facts { port: 1, lacks_peers: true, ..Facts::default() };
        let start = |n| Agenda::new(&Short::of(&key(n), 31415), at(begin));
        let mut nodes: Vec<Agenda> = (1..=20).map(start).collect();
        let mut there: Vec<(usize, u64)> = Vec::new();
        let mut met = vec![vec![]; nodes.len()];
        for now in begin..begin + SLOT / DHT_START_SHARE * 3 {
            for (n, node) in nodes.iter_mut().enumerate() {
                for task in node.next(at(now), &facts, 100) {
                    match task {
                        Task::Announce(Topic::Slot(slot), _) => {
                            assert!(
                                now >= begin + node.phase / DHT_START_SHARE,
                                "{n} is too early"
                            );
                            there.push((n, slot));
                        }
                        Task::Find(Topic::Slot(slot)) => {
                            let found =
                                there.iter().filter(|(other, at)| *at == slot && *other != n);
                            met[n].extend(found.map(|(other, _)| *other));
                        }
                        _ => {}
                    }
                }
            }
        }
        let mutual = |a: usize, b: usize| met[a].contains(&b) || met[b].contains(&a);
        let late = nodes.iter().map(|node| node.phase).max();
        assert!((0..20).all(|a| (0..20).all(|b| a == b || mutual(a, b))), "{met:?} {late:?}");
    }

    #[test]
    fn everything_is_announced_once_in_a_slot() {
        let mut agenda = agenda(1);
        let page = |n: u8, is_announced| PageFacts {
            page: Id::hash(&[&[n]]),
            is_announced,
            lacks_peers: false,
            nodes: Vec::new(),
        };
        let pages = vec![page(1, true), page(2, false)];
        let mut facts = Facts { port: 1, beacon: Some(5), pages, ..Facts::default() };
        let begin = 5 * SLOT + agenda.phase;
        assert_eq!(agenda.next(at(begin), &facts, 100).len(), 4);
        assert_eq!(agenda.next(at(begin + 1), &facts, 100), []);
        assert_eq!(agenda.wait(at(begin + 1)), Duration::from_secs(SLOT - 1));
        facts.beacon = Some(6);
        assert_eq!(agenda.next(at(begin + 2), &facts, 100), [Task::Publish]);
        facts.port = 2;
        assert_eq!(agenda.next(at(begin + 3), &facts, 100).len(), 3);
        assert_eq!(agenda.next(at(begin + SLOT), &facts, 2).len(), 2);
        assert_eq!(agenda.next(at(begin + SLOT), &facts, 100).len(), 2);
        assert!(agenda.announced.len() <= 3);
    }

    /// D4 refuses: a node that cannot be reached in the slot.
    #[test]
    fn failures_and_moves_are_announced_again() {
        let mut agenda = agenda(1);
        agenda.set_reachable(false);
        let facts = Facts { port: 1, beacon: Some(5), ..Facts::default() };
        let begin = 5 * SLOT + agenda.phase;
        let all = [Task::Publish, Task::Announce(Topic::Node(agenda.id), 1)];
        assert_eq!(agenda.next(at(begin), &facts, 100), all);
        agenda.on_announce_failed(all[1], at(begin));
        assert_eq!(agenda.wait(at(begin)), DHT_ANNOUNCE_RETRY_DELAY);
        assert_eq!(agenda.next(at(begin + 1), &facts, 100), []);
        assert_eq!(
            agenda.next(at(begin + DHT_ANNOUNCE_RETRY_DELAY.as_secs()), &facts, 100),
            all[1..]
        );
        agenda.restart(at(begin + 60));
        assert_eq!(agenda.next(at(begin + 60), &facts, 100), all);
    }

    #[test]
    fn only_a_node_that_has_moved_retries_quickly() {
        let page = PageFacts {
            page: Id::hash(&[]),
            is_announced: true,
            lacks_peers: true,
            nodes: Vec::new(),
        };
        let search = Task::Find(Topic::Page(page.page));
        let facts = Facts { pages: vec![page], ..Facts::default() };

        for (moved_at, expected) in [(0, &[0, 48][..]), (990, &[0, 3, 9, 21, 45])] {
            let mut agenda = agenda(1);
            agenda.restart(at(moved_at));
            agenda.on_peer_lost(&facts.pages[0], at(1000));
            let times =
                (0..60).filter(|time| agenda.next(at(1000 + time), &facts, 100).contains(&search));
            assert_eq!(times.collect::<Vec<u64>>(), expected);
        }
    }

    #[test]
    fn pages_are_looked_for_ever_more_seldom() {
        let mut agenda = agenda(1);
        let nodes: Vec<PublicKey> = (1..=12).map(key).collect();
        let page = Id::hash(&[b"page"]);
        let one = PageFacts { page, is_announced: true, lacks_peers: true, nodes };
        let mut facts = Facts { pages: vec![one], ..Facts::default() };
        let mut times = Vec::new();
        let mut asked = std::collections::BTreeSet::new();
        for now in 0..3600 {
            for task in agenda.next(at(now), &facts, 100) {
                match task {
                    Task::Find(topic) => {
                        assert_eq!(topic, Topic::Page(page));
                        times.push(now);
                    }
                    Task::FindBeacon(key) => _ = asked.insert(key),
                    _ => {}
                }
            }
        }
        assert_eq!(times[..5], [0, 3, 9, 21, 45]);
        assert!(times.len() < 14 && asked.len() == 12, "{times:?}");
        agenda.hurry(&page);
        assert!(agenda.next(at(3600), &facts, 100).contains(&Task::Find(Topic::Page(page))));
        facts.pages[0].is_announced = false;
        let mut is_sought =
            |now| agenda.next(at(now), &facts, 100).contains(&Task::Find(Topic::Page(page)));
        let times: Vec<u64> = (3601..8000).filter(|now| is_sought(*now)).collect();
        assert!(
            times.windows(2).all(|two| two[1] - two[0] <= DHT_WATCH_INTERVAL.as_secs()),
            "{times:?}"
        );
        facts.pages[0].lacks_peers = false;
        assert!(
            agenda.next(at(9000), &facts, 100).iter().all(|task| !matches!(task, Task::Find(_)))
        );
    }
}
