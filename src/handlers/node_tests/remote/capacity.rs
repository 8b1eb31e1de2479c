//! Tests of pages that do not fit on the disk, and of removed downloads.

use crate::{Api, forget::forget_page};
use djdns_api::problem::ProblemKind;
use djdns_page::entry::RecordSets;
use djdns_sync::{
    Event,
    limits::{ROOM_WAIT, ROOM_WAIT_MAX},
};

use super::{network::TestNetwork, *};

/// A page with this many entries of about a hundred bytes.
pub(crate) fn large(name: &str, entries: u32) -> (Id, RawPage) {
    let name = Name::parse(name).unwrap();
    let roster = roster_rows((1..=5).map(|n| (key(n).public(), 1)));
    let salt = Id::hash(&[name.wire()]);
    let entry = |n: u32| {
        let owner = Owner::parse(&format!("e{n}"), &name).unwrap();
        let record = (RecordType::A, 60, Ipv4Addr::from(n).octets().to_vec());
        (owner.clone(), RecordSets::gather([record], &owner, &name).unwrap())
    };
    let contents: Vec<_> = (0..entries).map(entry).collect();
    let genesis = RawGenesis::new(name.clone(), roster, Parameters::default(), BEGIN, salt);
    let (page, raw) = Page::found(genesis, contents).unwrap();
    (page.id(), raw)
}

/// N5 refuses: to take space from held pages for a page that does not fit.
#[test]
fn a_page_that_does_not_fit_waits_for_space() {
    let clock = Arc::new(AtomicU64::new(BEGIN + 100));
    let (small, small_raw) = found("duo.ct");
    let (big, big_raw) = large("club.ct", 3000);
    let [a, b] = [11, 12].map(|number| Home::on(FakeDisk::new(), number, &clock));
    [&small_raw, &big_raw].into_iter().for_each(|raw| a.hold(raw));
    a.host(&small);
    let disk = b.disk.clone();
    let mut network = TestNetwork::new([a, b]);
    network.connect(0, 1);
    network.want(1, small, "duo.ct");
    network.run(60);
    network.check_equal(0, 1, &small);
    let before = disk.used();
    disk.set_space(Some(before + 20_000));
    network.want(1, big, "club.ct");
    network.run(ROOM_WAIT.as_secs() / 2);
    assert_eq!(network.height(1, &big), None);
    assert_eq!(disk.used(), before, "what was fetched is given back");
    let stuck = |network: &TestNetwork| {
        let events = network.members[1].events.iter();
        let is_stuck = |event: &&Event| matches!(event, Event::Stuck { page, why } if *page == big && why.to_text().contains("full"));
        events.filter(is_stuck).count()
    };
    assert_eq!(stuck(&network), 1, "{:?}", network.members[1].events);
    // The held page goes on.
    clock.fetch_add(61, Ordering::Relaxed);
    network.members[0].home.pass(&small, 7, &[1, 2, 3]);
    network.run(1);
    network.check_equal(0, 1, &small);
    // It is tried less and less often.
    network.run(6 * ROOM_WAIT_MAX.as_secs());
    let tries = stuck(&network);
    assert!((6..=16).contains(&tries), "{tries}");
    disk.set_space(None);
    network.run(2 * ROOM_WAIT_MAX.as_secs());
    network.check_equal(0, 1, &big);
    network.check_no_lies();
}

/// An unfinished download is removed by the name that it is trusted for, and is not reported as
/// damaged.
#[test]
fn a_download_is_forgotten_by_its_trusted_name() {
    let clock = Arc::new(AtomicU64::new(BEGIN + 100));
    let (id, raw) = large("club.ct", 1);
    let node = Home::on(FakeDisk::new(), 12, &clock).node;
    let name = Name::parse("club.ct").unwrap();
    let assert_reported = |forgotten: &str| {
        let failure = forget_page(Api::offline(&node), &"club.ct".to_owned(), false).unwrap_err();
        assert!(failure.to_string().contains(forgotten), "{failure}");
    };
    assert_reported("there is no page `club.ct`");
    node.set_anchor(&name, Some(id)).unwrap();
    assert_reported("--untrust");
    for selector in ["club.ct".to_owned(), id.to_string()] {
        node.stash(&id, Some(&raw.genesis), &[]).unwrap();
        let forgotten = forget_page(Api::offline(&node), &selector, false).unwrap();
        assert!(forgotten.unfinished && forgotten.trusted.is_some(), "{forgotten:?}");
        assert_eq!(forgotten.name.unwrap().to_string(), "club.ct.");
        assert!(node.stashed(&id).genesis.is_none());
    }
    node.stash(&id, Some(&raw.genesis), &[]).unwrap();
    let forgotten = forget_page(Api::offline(&node), &"club.ct".to_owned(), true).unwrap();
    assert!(forgotten.unfinished && forgotten.trusted.is_none(), "{forgotten:?}");
    assert_eq!(forgotten.name.unwrap().to_string(), "club.ct.");
    assert!(node.anchors().is_empty());
}

/// A page is removed between the end of its download and the moment when it is shown.
#[test]
fn a_page_removed_meanwhile_is_not_shown() {
    let clock = Arc::new(AtomicU64::new(BEGIN + 100));
    let (id, raw) = large("club.ct", 1);
    let home = Home::on(FakeDisk::new(), 12, &clock);
    home.hold(&raw);
    let page = home.page(&id);
    forget_page(Api::offline(&home.node), &id.to_string(), true).unwrap();
    home.node.serve_page(page);
    assert!(home.node.page(&id).is_none());
}

#[test]
fn a_full_disk_is_a_problem_before_a_change_fails() {
    let home = Home::on(FakeDisk::new(), 12, &Arc::new(AtomicU64::new(BEGIN + 100)));
    let is_reported = || {
        let report = Api::offline(&home.node).node_status();
        let is_listed = report.problems.iter().any(|problem| problem.kind == ProblemKind::DiskFull);
        assert_eq!(
            djdns_api::text::problem::summarize_health(&report.problems)
                .contains("the disk is full"),
            is_listed
        );
        is_listed
    };
    assert!(!is_reported());
    home.disk.set_space(Some(home.disk.used()));
    assert!(is_reported() && !home.node.store.is_full());
    home.disk.set_space(None);
    assert!(!is_reported());
}

#[test]
fn a_full_disk_is_known_until_a_write_succeeds() {
    let clock = Arc::new(AtomicU64::new(BEGIN + 100));
    let home = Home::on(FakeDisk::new(), 12, &clock);
    let trust = |name: &str| {
        let name = Name::parse(name).unwrap();
        home.node.set_anchor(&name, Some(Id::hash(&[name.wire()]))).is_ok()
    };
    assert!(trust("one.ct") && !home.node.store.is_full());
    home.disk.set_space(Some(home.disk.used()));
    assert!(!trust("two.ct") && home.node.store.is_full());
    home.disk.set_space(None);
    assert!(trust("two.ct") && !home.node.store.is_full());
}
