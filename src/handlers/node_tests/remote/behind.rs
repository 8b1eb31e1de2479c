//! A node that may be behind seals nothing and takes no changes (S5).

use djdns_store::{
    backup::{ALL_PAGES_BEHIND_CONTENT, mark_restored},
    files,
};

use super::*;

/// A node that seals a page alone, and has sealed it once.
fn sole_sealer(has_had_peer: bool) -> (Home, Home, Id) {
    let (a, b, id, _) = two();
    a.host(&id);
    b.node.follow(&id, &a.node.key(), vec![a.sealed(&id)]).unwrap();
    if has_had_peer {
        a.node.note_page_peers(&id, &[b.node.key()]);
    }
    a.clock.fetch_add(3600, Ordering::Relaxed);
    (a, b, id)
}

fn in_step(home: &Home, id: &Id, peer: &PublicKey) {
    home.node.note_peers_in_step(id, &mut [peer].into_iter());
}

fn restored(home: &Home) -> Home {
    mark_restored(&home.node.store, false).unwrap();
    home.again()
}

/// S5 accepts: a change after a peer was in step, or the user has confirmed.
/// S5 refuses: a change or a seal before that, also after a restart, or with a peer that got the page from this node.
#[test]
fn a_restored_sole_sealer_waits() {
    for (is_confirmed, has_had_peer) in [(false, true), (true, true), (true, false)] {
        let (a, b, id) = sole_sealer(has_had_peer);
        let said = b.pass(&id, 7, &[1, 2, 3]);
        let a = restored(&a);
        let newcomer = key(99).public();
        a.node.note_fetched_by(&id, &newcomer);
        let a = a.again();
        in_step(&a, &id, &newcomer);
        assert!(a.node.submit(&said).unwrap_err().to_string().contains("djdns page confirm"));
        a.node.admit(&id, &b.node.key(), bytes(&said));
        a.clock.fetch_add(3600, Ordering::Relaxed);
        a.node.run_due_seals();
        assert_eq!(a.page(&id).page().height(), 1);
        match is_confirmed {
            true => assert!(a.node.confirm_not_behind(&a.page(&id)).unwrap()),
            false => in_step(&a, &id, &b.node.key()),
        }
        let a = a.again();
        a.node.run_due_seals();
        assert_eq!(a.page(&id).page().height(), 2);
    }
}

/// S5 accepts: a seal at once by a copied node that has never had a peer.
#[test]
fn a_node_that_was_always_alone_goes_on() {
    let (a, _, id) = sole_sealer(false);
    a.node.store.save(files::BEHIND, ALL_PAGES_BEHIND_CONTENT).unwrap();
    let a = a.again();
    a.pass(&id, 7, &[1, 2, 3]);
    assert_eq!(a.page(&id).page().height(), 2);
}

/// S5 refuses: changes and the user's confirmation while the log is shorter than the vote journal.
#[test]
fn a_short_log_waits_for_the_missing_seals() {
    let (a, b, id) = sole_sealer(true);
    let log = a.node.store.log_path(&id);
    let short = a.disk.bytes(&log);
    a.pass(&id, 7, &[1, 2, 3]);
    let lost = a.sealed(&id);
    a.disk.set_bytes(&log, &short);
    let a = a.again();
    let is_behind = || a.node.behind_refusal(&a.node.lock_state(), &b.page(&id)).is_some();
    assert!(a.node.confirm_not_behind(&a.page(&id)).is_err());
    in_step(&a, &id, &b.node.key());
    assert!(is_behind(), "the peer lacks the seal too");
    let said = b.pass(&id, 8, &[1]);
    assert!(a.node.submit(&said).unwrap_err().to_string().contains("at height 2 already"));
    a.node.follow(&id, &b.node.key(), vec![lost]).unwrap();
    in_step(&a, &id, &b.node.key());
    a.pass(&id, 9, &[1]);
}

/// S5 refuses: a change after the log has lost a seal that a restored node got back from a peer.
#[test]
fn a_log_that_is_cut_after_a_restore_is_noticed() {
    let (a, b, id) = sole_sealer(true);
    let log = a.node.store.log_path(&id);
    let short = a.disk.bytes(&log);
    let journal = a.node.store.vote(&id, &a.node.key().raw());
    a.pass(&id, 7, &[1, 2, 3]);
    let lost = a.sealed(&id);
    a.disk.set_bytes(&log, &short);
    a.node.store.note_vote(&id, &a.node.key().raw(), journal.unwrap().unwrap()).unwrap();
    let a = restored(&a);
    a.node.follow(&id, &b.node.key(), vec![lost]).unwrap();
    in_step(&a, &id, &b.node.key());
    assert_eq!(a.node.behind_refusal(&a.node.lock_state(), &b.page(&id)), None);

    a.disk.set_bytes(&log, &short);
    let a = a.again();
    let said = b.pass(&id, 8, &[1]);
    assert!(a.node.submit(&said).unwrap_err().to_string().contains("at height 2 already"));
}
