//! Tests of pages that were fetched only for queries, and of their removal (N2).

use std::collections::BTreeSet;

use crate::{Api, session::import_and_report};
use djdns_api::{
    page::{ImportOutcome, WishChange},
    report::StorageReason,
};
use djdns_config::peers::Lan;
use djdns_dns::{Answer, MissingPage, limits::MISS_PATIENCE, query_name::QueryName as NamePath};
use djdns_os::{clock, runtime::SharedRuntime};
use djdns_page::entry::RecordSets;
use djdns_peers::{PeersOptions, PeersService, load_address_book};
use djdns_sync::{Input, LookupTerms, Pace};

use super::{network::TestNetwork, *};
use djdns_node::{follow_policy, retention::policy::RetentionLimits};

const BELOW: usize = 6;
const THREE: RetentionLimits = RetentionLimits { pages: 3, bytes: u64::MAX };
const NONE: RetentionLimits = RetentionLimits { pages: 0, bytes: u64::MAX };

/// A page with one address and these links.
fn linking(name: &str, links: &[(String, Id)]) -> (Id, RawPage) {
    let name = Name::parse(name).unwrap();
    let salt = Id::hash(&[name.wire()]);
    let roster = roster_rows((1..=5).map(|n| (key(n).public(), 1)));
    let row = |owner: &str, rtype, rdata: Vec<u8>| {
        let owner = Owner::parse(owner, &name).unwrap();
        let sets = RecordSets::gather([(rtype, 60, rdata)], &owner, &name).unwrap();
        (owner, sets)
    };
    let link = |(label, page): &(String, Id)| row(label, RecordType::PAGE, page.as_bytes().into());
    let address = row("www", RecordType::A, vec![192, 0, 2, 80]);
    let entries: Vec<_> = links.iter().map(link).chain([address]).collect();
    let genesis = RawGenesis::new(name.clone(), roster, Parameters::default(), BEGIN, salt);
    let (page, raw) = Page::found(genesis, entries).unwrap();
    (page.id(), raw)
}

/// A node that holds some pages, and a second one that trusts their parent and fetches them for
/// queries.
struct Scenario {
    network: TestNetwork,
    clock: Arc<AtomicU64>,
    above: Id,
    below: Vec<Id>,
}

impl Scenario {
    fn begin() -> Scenario {
        let clock = Arc::new(AtomicU64::new(BEGIN + 100));
        let [a, b] = [11, 12].map(|number| Home::on(FakeDisk::new(), number, &clock));
        let pages: Vec<(Id, RawPage)> =
            (0..BELOW).map(|n| linking(&format!("c{n}.ct"), &[])).collect();
        let below: Vec<Id> = pages.iter().map(|(id, _)| *id).collect();
        let links: Vec<_> =
            below.iter().enumerate().map(|(n, id)| (format!("c{n}"), *id)).collect();
        let (above, raw) = linking("ct", &links);
        a.hold(&raw);
        pages.iter().for_each(|(_, raw)| a.hold(raw));
        b.node.set_anchor(&Name::parse("ct").unwrap(), Some(above)).unwrap();
        b.node.view();
        let mut scenario = Scenario { network: TestNetwork::new([a, b]), clock, above, below };
        scenario.network.connect(0, 1);
        scenario.network.want(1, above, "ct");
        scenario.network.run(60);
        scenario
    }

    fn node(&self) -> &Arc<Node> {
        &self.network.members[1].home.node
    }

    /// The page that has to be fetched to answer this name.
    fn lacks(&self, name: &str) -> Option<Id> {
        let name = Name::parse(name).unwrap();
        let view = self.node().view().load_full();
        let path = NamePath::read(name.wire()).unwrap();
        Answer::look_up(&view, &path, RecordType::A).lacking.map(|lacking| lacking.page)
    }

    /// Queries a name in a page, which is fetched if necessary. A second later the bounds are
    /// applied. Returns the removed pages.
    fn asks(&mut self, n: usize) -> Vec<usize> {
        let page = self.below[n];
        let name = format!("www.c{n}.ct");
        if let Some(lacking) = self.lacks(&name) {
            assert_eq!(lacking, page);
            let name = Name::parse(&format!("c{n}.ct")).unwrap();
            let beacons = vec![];
            self.network
                .input(1, Input::Want { page, terms: LookupTerms::for_query(name), beacons });
            self.network.run(60);
        }
        assert_eq!(self.lacks(&name), None);
        self.waits(1);
        self.evicts(THREE)
    }

    fn evicts(&mut self, bounds: RetentionLimits) -> Vec<usize> {
        let gone =
            self.node().evict(&self.node().view().load().take_asked(), bounds, &BTreeSet::new());
        for page in &gone {
            self.network.input(1, Input::Changed { page: *page });
        }
        gone.iter().map(|id| self.below.iter().position(|page| page == id).unwrap()).collect()
    }

    fn waits(&self, seconds: u64) {
        self.clock.fetch_add(seconds, Ordering::Relaxed);
    }

    /// Restarts the second node from its disk.
    fn restart(self) -> Scenario {
        let Scenario { network, clock, above, below } = self;
        let mut homes: Vec<Home> = network.members.into_iter().map(|member| member.home).collect();
        homes[1].node.save_query_times(true);
        homes[1] = homes[1].again();
        homes[1].node.view();
        let mut scenario = Scenario { network: TestNetwork::new(homes), clock, above, below };
        scenario.network.connect(0, 1);
        scenario.network.run(60);
        scenario
    }

    #[track_caller]
    fn holds(&self, expect: &[usize]) {
        let node = self.node();
        let is_held = |n: &usize| node.page(&self.below[*n]).is_some();
        assert_eq!((0..BELOW).filter(is_held).collect::<Vec<usize>>(), expect);
        let stored = self.below.iter().filter(|id| node.store.has(id));
        assert_eq!(stored.count(), expect.len());
        assert!(node.page(&self.above).is_some(), "what is trusted stays");
    }
}

const NOTHING: [usize; 0] = [];

/// N2 accepts: a page that was fetched for a query, while it is queried and there is space.
/// N2 refuses: more of them than that.
#[test]
fn the_page_queried_longest_ago_is_removed_first() {
    let mut scenario = Scenario::begin();
    (0..3).for_each(|n| assert_eq!(scenario.asks(n), NOTHING));
    assert_eq!(scenario.asks(0), NOTHING);
    assert_eq!(scenario.asks(3), [1]);
    scenario.holds(&[0, 2, 3]);
    // It is complete again, and followed: new statements arrive.
    assert_eq!(scenario.asks(1), [2]);
    scenario.network.check_equal(0, 1, &scenario.below[1]);
    let [said, other] =
        [1, 2].map(|n| scenario.network.members[0].home.pass(&scenario.below[n], 9, &[1]));
    scenario.network.run(60);
    assert!(scenario.node().stored(&scenario.below[1], &said[0].id()).is_some());
    assert!(scenario.node().stored(&scenario.below[2], &other[0].id()).is_none(), "it is followed");
    // The times of the queries survive a restart, which by itself removes no page.
    scenario.waits(100);
    let mut scenario = scenario.restart();
    assert_eq!(scenario.evicts(THREE), NOTHING);
    scenario.holds(&[0, 1, 3]);
    assert_eq!(scenario.asks(0), NOTHING);
    assert_eq!(scenario.asks(4), [3]);
    assert_eq!(scenario.asks(5), [1]);
    scenario.holds(&[0, 4, 5]);
    assert_eq!(scenario.evicts(NONE), [0, 4, 5]);
    scenario.holds(&[]);
    scenario.network.check_no_lies();
}

#[test]
fn no_page_is_removed_for_its_age() {
    let mut scenario = Scenario::begin();
    scenario.asks(0);
    scenario.asks(1);

    let mut scenario = scenario.restart();
    scenario.waits(400 * 86_400);
    assert_eq!(scenario.evicts(THREE), NOTHING);
    scenario.holds(&[0, 1]);
}

#[test]
fn a_followed_tree_keeps_its_pages_within_its_size() {
    let mut scenario = Scenario::begin();
    let ct = Name::parse("ct").unwrap();
    scenario.node().set_tree_limit(&ct, Some(1 << 30)).unwrap();
    assert_eq!(scenario.node().select_tree_pages().missing.len(), BELOW);
    (0..BELOW).for_each(|n| assert_eq!(scenario.asks(n), NOTHING));

    let mut scenario = scenario.restart();
    assert_eq!(scenario.evicts(NONE), NOTHING);
    let bytes = scenario.node().select_tree_pages().trees[0].bytes;

    // The page that no longer fits is removed, and not fetched again.
    scenario.node().set_tree_limit(&ct, Some(bytes - 1)).unwrap();
    scenario.node().select_tree_pages();
    let plan = scenario.node().select_tree_pages();
    assert_eq!((plan.missing.len(), plan.excess.len()), (0, 1));

    scenario.node().set_tree_limit(&ct, None).unwrap();
    scenario.node().select_tree_pages();
    assert_eq!(scenario.evicts(NONE).len(), BELOW - 1);
}

#[test]
fn pages_with_a_reason_stay_and_report_it() {
    let mut scenario = Scenario::begin();
    let [ct, c2] = ["ct", "c2.ct"].map(|name| Name::parse(name).unwrap());
    // Each is queried, and gets another reason to stay while there is space.
    for n in 0..5 {
        scenario.asks(n);
        let page = scenario.below[n];
        assert_eq!(scenario.node().kept(&page), Some(StorageReason::Asked), "{n}");
        match n {
            0 => _ = scenario.network.members[1].home.pass(&page, 7, &[]),
            1 => {
                let paused = WishChange { pace: Some(Pace::Paused), ..WishChange::default() };
                follow_policy::follow(scenario.node(), &page.to_string(), &paused).unwrap();
            }
            2 => _ = scenario.node().set_anchor(&c2, Some(page)).unwrap(),
            3 => {
                // Participants elsewhere named this node, without asking its operator.
                let mut presence = Presence::new(key(1).public().raw(), BEGIN + 1);
                presence.node = vec![scenario.node().key().raw()];
                let said = Statement::sign(&page, Body::Presence(presence), &key(1)).unwrap();
                scenario.network.members[0].home.node.submit(&[said]).unwrap();
                scenario.network.run(60);
            }
            _ => {}
        }
    }
    let reasons = |scenario: &Scenario| {
        let kept = scenario.node().all_kept();
        let each: Vec<_> = (0..5).map(|n| kept.get(&scenario.below[n]).copied()).collect();
        let one_by_one: Vec<_> = (0..5).map(|n| scenario.node().kept(&scenario.below[n])).collect();
        assert_eq!(each, one_by_one);
        each
    };
    let expect = [
        StorageReason::Used,
        StorageReason::Wished,
        StorageReason::Trusted,
        StorageReason::Hosted,
        StorageReason::Asked,
    ]
    .map(Some);
    assert_eq!(reasons(&scenario), expect);
    let mut scenario = scenario.restart();
    assert_eq!(reasons(&scenario), expect);
    assert_eq!(scenario.node().kept(&scenario.above), Some(StorageReason::Trusted));
    assert_eq!(scenario.evicts(RetentionLimits { pages: 9, bytes: u64::MAX }), NOTHING);
    scenario.node().set_anchor(&c2, None).unwrap();
    assert_eq!(scenario.node().kept(&scenario.below[2]), Some(StorageReason::Asked));
    assert_eq!(scenario.evicts(NONE), [4, 2, 3], "the one that only names this node goes last");
    scenario.holds(&[0, 1]);
    // No held page is below the parent any more.
    scenario.node().set_anchor(&ct, None).unwrap();
    assert_eq!(scenario.node().kept(&scenario.above), Some(StorageReason::Asked));
    assert_eq!(scenario.node().kept(&scenario.below[0]), Some(StorageReason::Used));
}

/// N2 accepts: a page that the operator imports after queries fetched it, even if nothing in the
/// bundle is new.
#[test]
fn a_queried_page_stays_once_it_is_imported() {
    let mut scenario = Scenario::begin();
    (0..3).for_each(|n| assert_eq!(scenario.asks(n), NOTHING));
    let expect = [(ImportOutcome::Nothing, 0), (ImportOutcome::Newer, 2)];
    for (n, expect) in expect.into_iter().enumerate() {
        let page = scenario.below[n];
        let giver = &scenario.network.members[0].home;
        if n == 1 {
            giver.pass(&page, 9, &[1]);
        }
        for expect in [expect, (ImportOutcome::Nothing, 0)] {
            let page_log = giver.node.read_whole(&page).unwrap();
            let carried =
                import_and_report(Api::offline(scenario.node()), page_log, &mut |_, _, _| {})
                    .unwrap();
            assert_eq!((carried.outcome, carried.statements), expect);
            assert_eq!(carried.page.kept, Some(StorageReason::Brought));
        }
    }
    for _ in 0..2 {
        let kept = scenario.node().all_kept();
        let expect = [StorageReason::Brought, StorageReason::Brought, StorageReason::Asked];
        assert_eq!([0, 1, 2].map(|n| kept[&scenario.below[n]]), expect);
        scenario = scenario.restart();
    }
    assert_eq!(scenario.evicts(NONE), [2]);
    scenario.holds(&[0, 1]);
}

#[test]
fn an_unfinished_download_is_removed_like_a_page() {
    let mut scenario = Scenario::begin();
    let (id, raw) = linking("c9.ct", &[]);
    scenario.node().stash(&id, Some(&raw.genesis), &[]).unwrap();
    scenario.asks(0);
    let node = scenario.node().clone();
    assert_eq!(
        node.evict(&node.view().load().take_asked(), NONE, &[id].into()),
        [scenario.below[0]]
    );
    assert!(node.store.has(&id));
    assert_eq!(node.evict(&node.view().load().take_asked(), NONE, &BTreeSet::new()), [id]);
    assert!(!node.store.has(&id) && node.stashed(&id).genesis.is_none());
    // An unfinished download of a trusted page stays.
    node.stash(&id, Some(&raw.genesis), &[]).unwrap();
    node.set_anchor(&Name::parse("c9.ct").unwrap(), Some(id)).unwrap();
    assert!(node.evict(&node.view().load().take_asked(), NONE, &BTreeSet::new()).is_empty());
}

/// N2 refuses: names that the parent page does not link. Nothing is fetched or stored for them.
#[test]
fn queries_for_unlinked_names_fetch_nothing() {
    let scenario = Scenario::begin();
    let node = scenario.node();
    let before = scenario.network.members[1].home.disk.operations().len();
    for n in 0..1000 {
        assert_eq!(scenario.lacks(&format!("www.none{n}.ct")), None);
    }
    assert!(node.evict(&node.view().load().take_asked(), THREE, &BTreeSet::new()).is_empty());
    assert_eq!(node.store.pages().unwrap(), [scenario.above]);
    assert_eq!(scenario.network.members[1].home.disk.operations().len(), before);
    // A linked page is fetched.
    assert_eq!(scenario.lacks("www.c0.ct"), Some(scenario.below[0]));
}

/// Waits until `is_so`, for half a minute at most.
#[track_caller]
fn waits_until(what: impl Fn() -> String, is_so: impl Fn() -> bool) {
    let begun = clock::ticks();
    while !is_so() {
        assert!(clock::ticks() - begun < 30_000, "{}", what());
        clock::pause(std::time::Duration::from_millis(5));
    }
}

/// Starts the driver of peers for a node, and returns it with its address and its runtime.
fn starts(
    node: &Arc<Node>,
    to: Option<&str>,
    pages: usize,
) -> (Arc<PeersService>, String, SharedRuntime) {
    let socket = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    socket.set_nonblocking(true).unwrap();
    let at = socket.local_addr().unwrap().to_string();
    let contacts = to.map(|to| to.parse().unwrap()).into_iter().collect();
    let asked_max = RetentionLimits { pages, ..THREE };
    let known = load_address_book(node);
    let options =
        PeersOptions { contacts, lan: Lan::Off, port_mapping: None, asked_max, dht: None };
    let runtime = SharedRuntime::start().unwrap();
    let network = djdns_os::interfaces::NetworkChanges::subscribe(runtime.spawner());
    (
        PeersService::start(
            runtime.spawner(),
            node,
            vec![socket],
            known,
            options,
            Default::default(),
            network,
        )
        .unwrap(),
        at,
        runtime,
    )
}

/// The driver applies the bounds by itself, and writes the times of the queries when it stops.
#[test]
fn the_driver_removes_pages_and_saves_query_times() {
    let Scenario { network, clock, above, below } = Scenario::begin();
    let homes: Vec<Home> = network.members.into_iter().map(|member| member.home).collect();
    let [a, mut b] = <[Home; 2]>::try_from(homes).ok().unwrap();
    let (giving, at, _runtime) = starts(&a.node, None, 9);
    let fetches = |driver: &PeersService, home: &Home, n: usize| {
        clock.fetch_add(1, Ordering::Relaxed);
        let lacking =
            MissingPage { page: below[n], name: Name::parse(&format!("c{n}.ct")).unwrap() };
        // A page that has arrived before the wait began is not waited for.
        let is_here = || {
            driver.fetch_page_with_timeout(&lacking, MISS_PATIENCE)
                || home.node.page(&below[n]).is_some()
        };
        waits_until(|| format!("{n} comes"), is_here);
    };
    let holds = |home: &Home, expect: &[usize]| {
        let held = || (0..BELOW).filter(|n| home.node.page(&below[*n]).is_some());
        let describe = || format!("it holds {:?}, not {expect:?}", held().collect::<Vec<_>>());
        waits_until(describe, || held().eq(expect.iter().copied()));
        // The bounds were applied since the pages came, by the present time.
        let is_noted =
            |n: &usize| home.node.lock_last_query_times().time_for_page(&below[*n]).is_some();
        waits_until(|| "each is noted".to_owned(), || expect.iter().all(is_noted));
        assert!(home.node.page(&above).is_some());
    };
    for round in [[0, 1, 2], [0, 1, 3]] {
        let (driver, _, runtime) = starts(&b.node, Some(&at), 2);
        fetches(&driver, &b, round[2]);
        holds(&b, if round[2] == 2 { &[2] } else { &[1, 3] });
        fetches(&driver, &b, round[0]);
        holds(&b, if round[2] == 2 { &[0, 2] } else { &[0, 3] });
        fetches(&driver, &b, round[1]);
        holds(&b, &[0, 1]);
        driver.stop();
        drop(runtime);
        b = b.again();
        b.node.view();
    }
    giving.stop();
}
