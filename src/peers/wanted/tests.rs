//! Tests of the table of wanted pages.

use std::{collections::HashSet, time::Duration};

use djdns_dns::MissingPage;

use super::*;

const NOW: Tick = Tick(0);

fn page(n: usize) -> Id {
    Id::hash(&[&n.to_be_bytes()])
}

fn demand(reason: FetchReason, n: usize, name: &str) -> PageDemand {
    reason.demand_for_page(MissingPage { page: page(n), name: Name::parse(name).unwrap() })
}

/// The size limit of each changed lookup. `None` for a lookup that ends.
fn step(wanted: &mut WantedPages, now: Tick) -> Vec<Option<u64>> {
    let changes = wanted.take_lookup_changes(&|_| None, now).into_iter();
    changes.map(|(_, terms)| Some(terms?.bytes_max.unwrap_or(u64::MAX))).collect()
}

#[test]
fn a_page_with_two_reasons_survives_the_end_of_one() {
    use FetchReason::*;
    let reasons = [Query, Parent, Subpage, Tree, Successor, Comparison, Chosen];
    for wide in reasons {
        for narrow in reasons.into_iter().filter(|reason| *reason != wide) {
            let mut wanted = WantedPages::default();
            wanted.replace_pages_for_reason(
                wide,
                vec![demand(wide, 1, "ct").with_size_limit(900)],
                NOW,
            );
            wanted.replace_pages_for_reason(
                narrow,
                vec![demand(narrow, 1, "ct").with_size_limit(5)],
                NOW,
            );
            assert_eq!(step(&mut wanted, NOW), [Some(900)]);

            wanted.replace_pages_for_reason(wide, Vec::new(), NOW);
            assert_eq!(step(&mut wanted, NOW), [Some(5)]);
            wanted.remove_reasons(&page(1), &[narrow]);
            assert_eq!(step(&mut wanted, NOW), [None]);
            assert!(wanted.pages.is_empty() && wanted.next_step_at().is_none());
        }
    }
}

#[test]
fn a_small_limit_does_not_fail_a_later_query() {
    let mut wanted = WantedPages::default();
    wanted.replace_pages_for_reason(
        FetchReason::Subpage,
        vec![demand(FetchReason::Subpage, 1, "ct")],
        NOW,
    );
    step(&mut wanted, NOW);
    wanted.request_for_query(demand(FetchReason::Query, 1, "ct"), NOW);
    wanted.on_failed(&page(1), NOW);
    assert_eq!(step(&mut wanted, NOW), [Some(ASKED_PAGE_BYTES_MAX)]);

    wanted.replace_pages_for_reason(FetchReason::Subpage, Vec::new(), NOW);
    assert_eq!(wanted.pages_in_backoff(FetchReason::Subpage), [page(1)]);
    step(&mut wanted, NOW + SUBPAGE_RETRY_DELAY);
    assert_eq!(wanted.pages_in_backoff(FetchReason::Subpage), []);
}

#[test]
fn queries_share_a_search_and_its_growing_pauses() {
    let mut wanted = WantedPages::default();
    let query = || demand(FetchReason::Query, 1, "wrong");
    let mut now = NOW;
    for seconds in [15, 30, 60, 120, 120] {
        assert!(wanted.request_for_query(query(), now) && !wanted.request_for_query(query(), now));
        assert!(
            wanted.may_query_wait(&page(1), now)
                && !wanted.may_query_wait(&page(1), now + MISS_HOPE)
        );
        step(&mut wanted, now);
        now += MISS_SOUGHT;
        assert_eq!(step(&mut wanted, now), [None]);

        now += Duration::from_secs(seconds);
        assert!(!wanted.request_for_query(query(), now - Duration::from_millis(1)));
        assert_eq!(step(&mut wanted, now), []);
    }
    assert!(
        wanted.request_for_query(demand(FetchReason::Query, 1, "ct"), now - Duration::from_secs(1))
    );
}

#[test]
fn waiting_queries_and_failures_are_limited() {
    let mut wanted = WantedPages::default();
    assert_eq!(
        (0..999).filter(|_| wanted.try_add_waiter(page(0))).count(),
        MISS_WAITING_PER_PAGE_MAX
    );
    wanted.remove_waiter(&page(0));
    assert!(wanted.try_add_waiter(page(0)));

    for n in 0..MISS_REMEMBERED_MAX + 100 {
        wanted.try_add_waiter(page(n));
        wanted.request_for_query(demand(FetchReason::Query, n, "ct"), NOW);
        step(&mut wanted, NOW);
        wanted.on_failed(&page(n), NOW);
    }
    assert!(wanted.pages.len() <= MISS_REMEMBERED_MAX);
    assert_eq!(wanted.waiting.len(), MISS_WAITING_MAX);
}

#[test]
fn dead_links_block_no_query() {
    let mut wanted = WantedPages::default();
    for n in 0..200 {
        wanted.request_for_query(
            demand(FetchReason::Query, n, &format!("n{n}.dead")),
            Tick(n as u64),
        );
    }

    assert!(wanted.request_for_query(demand(FetchReason::Query, 900, "ff.ct"), Tick(200)));
    assert_eq!(wanted.pages_in_backoff(FetchReason::Query), [page(0)]);
    assert!(wanted.request_for_query(demand(FetchReason::Query, 901, "sibling.dead"), Tick(4000)));
    assert_eq!(wanted.pages_being_searched().len(), MISS_SOUGHT_MAX);
}

#[test]
fn dead_links_keep_no_page_of_a_tree_from_its_turn() {
    let mut wanted = WantedPages::default();
    wanted.replace_pages_for_reason(
        FetchReason::Tree,
        (0..200).map(|n| demand(FetchReason::Tree, n, "ct")).collect(),
        NOW,
    );

    let mut tried = HashSet::new();
    for second in 0..200 {
        step(&mut wanted, Tick(second * 1000));
        assert!(wanted.pages_being_searched().len() <= TREE_LOOKUPS_MAX);
        tried.extend(wanted.pages_being_searched());
    }
    assert_eq!(tried.len(), 200);
}

#[test]
fn a_stalled_download_is_retried_after_a_pause() {
    let mut wanted = WantedPages::default();
    wanted.replace_pages_for_reason(
        FetchReason::Tree,
        vec![demand(FetchReason::Tree, 1, "ct").with_size_limit(99)],
        NOW,
    );
    step(&mut wanted, NOW);

    assert_eq!(wanted.take_lookup_changes(&|_| Some(9), NOW + MISS_SOUGHT), []);
    let stalled = NOW + MISS_SOUGHT * 2;
    assert_eq!(wanted.take_lookup_changes(&|_| Some(9), stalled), [(page(1), None)]);
    assert_eq!(wanted.next_step_at(), Some(stalled + TREE_RETRY_DELAY));
    assert_eq!(step(&mut wanted, stalled + TREE_RETRY_DELAY), [Some(99)]);
}

#[test]
fn a_comparison_ends_after_its_last_request() {
    let mut wanted = WantedPages::default();
    for (n, now) in [(1, NOW), (2, NOW), (2, Tick(5))] {
        wanted.request_urgently(
            FetchReason::Comparison,
            demand(FetchReason::Comparison, n, "ct"),
            now,
        );
    }
    assert_eq!(wanted.expire_comparisons(NOW + CANDIDATE_PAGE_RETENTION), [page(1)]);
    assert_eq!(wanted.pages_being_searched(), [page(2)]);
}
