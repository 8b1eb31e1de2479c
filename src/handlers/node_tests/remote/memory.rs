//! Tests of pages that need more memory than a node may use.

use std::assert_matches;

use crate::Api;
use djdns_api::problem::ProblemArea;
use djdns_base::limits::TOO_LARGE_MESSAGE;
use djdns_sync::{Event, limits::ROOM_WAIT_MAX};

use super::{capacity::large, network::TestNetwork, *};
use djdns_node::memory::estimate_for_page_log;

/// Enough for a page of 300 entries, but not for two of them or for 600 entries.
const MAX: u64 = 200_000;

fn page_log(raw: &RawPage) -> PageLog {
    PageLog { raw: raw.clone(), ..PageLog::default() }
}

fn home(disk: FakeDisk, number: u8, max: Option<u64>) -> Home {
    Home::with_memory(disk, number, &Arc::new(AtomicU64::new(BEGIN + 100)), max)
}

fn notices(home: &Home) -> String {
    Api { node: &home.node, daemon: None }
        .describe_problems(&[ProblemArea::Storage, ProblemArea::General])
        .join("\n")
}

#[test]
fn pages_share_the_memory_limit() {
    let limited = home(FakeDisk::new(), 11, Some(MAX));
    let check_refused = |raw: &RawPage, remedy: &str| {
        let quiet = &mut |_: &str, _: u64, _: u64| {};
        let imported = limited.node.admit_page(page_log(raw), quiet).map(drop);
        let founded = limited.node.found_page(page_log(raw), quiet).map(drop);
        for message in [imported, founded].map(|refused| refused.unwrap_err().to_string()) {
            assert!(message.contains(TOO_LARGE_MESSAGE) && message.ends_with(remedy), "{message}");
        }
    };
    check_refused(&large("huge.ct", 600).1, "for this page");
    let [(first, first_raw), (_, second_raw)] = ["a.ct", "b.ct"].map(|name| large(name, 300));
    limited.hold(&first_raw);
    check_refused(&second_raw, "`djdns page forget`");
    assert_eq!(limited.node.store.pages().unwrap(), [first]);
    limited.node.remove_page(&first).unwrap();
    limited.hold(&second_raw);
}

#[test]
fn a_fetch_beyond_the_memory_limit_is_given_up() {
    let [(small, small_raw), (huge, huge_raw)] = [found("duo.ct"), large("club.ct", 600)];
    let giver = home(FakeDisk::new(), 11, None);
    [&small_raw, &huge_raw].into_iter().for_each(|raw| giver.hold(raw));
    let mut network = TestNetwork::new([giver, home(FakeDisk::new(), 12, Some(MAX))]);
    network.connect(0, 1);
    network.want(1, huge, "club.ct");
    network.want(1, small, "duo.ct");
    network.run(ROOM_WAIT_MAX.as_secs() / 10);
    let is_refusal = |event: &&Event| matches!(event, Event::GaveUp { page, why } if *page == huge && why.contains(TOO_LARGE_MESSAGE));
    let events = &network.members[1].events;
    assert_eq!(events.iter().filter(is_refusal).count(), 1, "{events:?}");
    assert_eq!(network.members[1].home.node.store.pages().unwrap(), [small]);
    network.check_no_lies();
}

#[test]
fn a_stored_page_beyond_the_limit_is_left_alone() {
    let [(small, small_raw), (huge, huge_raw)] = [found("duo.ct"), large("club.ct", 600)];
    let wide = home(FakeDisk::new(), 11, None);
    [&small_raw, &huge_raw].into_iter().for_each(|raw| wide.hold(raw));
    // Under the lower limit, the length of the log is enough to refuse the page.
    for max in [MAX, MAX / 10] {
        let narrow = home(wide.disk.reboot(KEPT), 11, Some(max));
        assert!(narrow.node.page(&small).is_some() && narrow.node.page(&huge).is_none());
        let expect = "club.ct is too large for a 32-bit machine, and is not served\n";
        assert!(notices(&narrow).contains(expect), "{}", notices(&narrow));
        let row = narrow.node.damaged()[0].row();
        assert!(row.is_too_large());
        assert_eq!(row.damaged.unwrap().to_string(), TOO_LARGE_MESSAGE);
        assert!(narrow.node.pages_to_refetch().is_empty());
        let fetched = Replica::stash(&*narrow.node, &huge, Some(&huge_raw.genesis), &[]);
        assert!(fetched.unwrap_err().starts_with(expect));
        assert_eq!(narrow.again().page(&huge).page().entry_count(), 600);
    }
}

#[test]
fn a_page_stops_growing_at_the_memory_limit() {
    let (id, raw) = large("club.ct", 100);
    let wide = home(FakeDisk::new(), 11, None);
    // Enough for the page with a few more statements, after the reserve for small pages.
    let max = Some((estimate_for_page_log(&page_log(&raw)) + 5000) * 8 / 7);
    let narrow = Home::with_memory(FakeDisk::new(), 12, &wide.clock, max);
    [&wide, &narrow].into_iter().for_each(|home| home.hold(&raw));
    let from = wide.node.key();
    let refused = (1..20).find_map(|last| {
        let said = wide.pass(&id, last, &[1, 2, 3]);
        let verdicts = narrow.node.admit(&id, &from, bytes(&said));
        (verdicts[0] != Verdict::New).then_some((said, verdicts))
    });
    let (said, verdicts) = refused.unwrap();
    let is_refusal = |verdict: &Verdict| matches!(verdict, Verdict::NotNow(why) if why.contains(TOO_LARGE_MESSAGE));
    assert!(verdicts.iter().all(is_refusal), "{verdicts:?}");
    assert!(narrow.node.submit(&said).unwrap_err().to_string().contains(TOO_LARGE_MESSAGE));
    assert!(notices(&narrow).contains("club.ct is almost too large"), "{}", notices(&narrow));

    wide.host(&id);
    let followed = narrow.node.follow(&id, &from, vec![wide.sealed(&id)]);
    assert_matches!(&followed, Err(HistoryRefusal::Here(why)) if why.contains(TOO_LARGE_MESSAGE));

    let again = Home::with_memory(narrow.disk.reboot(KEPT), 12, &wide.clock, max);
    assert_eq!(again.page(&id).contents(), narrow.page(&id).contents());
}
