//! Shortened logs lose nothing but history (N13).

use super::*;
use djdns_node::verify::verify_page;

/// A sealer with thirteen seals.
fn with_history() -> (Home, Id) {
    let (a, _, id, clock) = two();
    a.host(&id);
    for last in 0..12 {
        clock.fetch_add(61, Ordering::Relaxed);
        a.pass(&id, last, &[1, 2, 3]);
    }
    (a, id)
}

fn picture(home: &Home, id: &Id) -> (Id, Vec<Id>) {
    let page = home.page(id);
    (page.page().seal(), page.open_statements().iter().map(Statement::id).collect())
}

/// N13 accepts: a shortened log, which verifies, has the seals after the cut, and serves a valid window.
#[test]
fn a_shortened_log_leads_to_the_same_page() {
    let (a, id) = with_history();
    a.pass(&id, 50, &[1]);
    let cut = a.node.capture_cut_point(&id).unwrap();
    a.clock.fetch_add(61, Ordering::Relaxed);
    a.pass(&id, 51, &[1, 2, 3]);
    a.pass(&id, 52, &[1]);
    let expect = picture(&a, &id);
    let before = a.node.store.bytes(&id).unwrap();
    a.check_records(&id);
    a.node.shorten_log(cut).unwrap();
    assert!(a.node.store.bytes(&id).unwrap() < before * 2 / 3);
    for home in [&a, &a.again()] {
        assert_eq!(picture(home, &id), expect);
        let verified = verify_page(&home.node, &home.page(&id), true, &mut |_, _, _| {}).unwrap();
        assert_eq!((verified.held_from, verified.seals), (13, 1));
        assert_eq!(Replica::window(&*home.node, &id).unwrap().seals.len(), 14);
        assert!(!home.sealed(&id).statements.is_empty());
        home.check_records(&id);
    }
}

/// N13 accepts: a kill at any step of shortening, with any loss of unsynced data.
#[test]
fn a_kill_while_shortening_loses_nothing() {
    let (a, id) = with_history();
    a.pass(&id, 50, &[1]);
    let expect = picture(&a, &id);
    for step in 0.. {
        let crashing = a.again();
        let cut = crashing.node.capture_cut_point(&id).unwrap();
        crashing.disk.crash_at(step, 100);
        let shortened = crashing.node.shorten_log(cut);
        for survival in Survival::all() {
            let after = Home::on(crashing.disk.reboot(survival), a.number, &a.clock);
            assert_eq!(picture(&after, &id), expect, "step {step}");
        }
        if !crashing.disk.has_crashed() {
            assert!(shortened.is_ok() && step > 2);
            break;
        }
    }
}

/// N13 refuses: shortening the log of a page that the user chose, unless the user says so.
#[test]
fn a_chosen_page_keeps_its_whole_history() {
    let (a, id) = with_history();
    let page = id.to_string();
    let limit = djdns_api::page::WishChange { bytes_max: Some(4096), ..Default::default() };
    djdns_node::follow_policy::follow(&a.node, &page, &limit).unwrap();
    assert_eq!(a.node.take_logs_due_for_shortening(), []);
    assert!(!a.node.set_keep_full_history(&page, Some(false)).unwrap());
    assert_eq!(a.again().node.take_logs_due_for_shortening(), [id]);
    assert!(a.node.set_keep_full_history(&page, None).unwrap());
}
