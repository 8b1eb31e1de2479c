//! Tests that a demonstration page, whose keys are public, is never exchanged with peers (P6).

use std::assert_matches;

use djdns_api::page::WishChange;

use super::{
    steps::{clock, home},
    *,
};
use djdns_node::follow_policy;

/// A node with a demonstration page of one participant.
fn demonstration() -> (Home, Id) {
    let name = Name::parse("club.ct").unwrap();
    let roster = roster_rows([(key(1).public(), 1)]);
    let mut genesis = RawGenesis::new(name, roster, Parameters::default(), BEGIN, Id::ZERO);
    genesis.demonstration = true;
    let (page, raw) = Page::found(genesis, []).unwrap();

    let home = home(11, &clock());
    let page_log = PageLog { raw, ..PageLog::default() };
    home.node.admit_demonstration(page_log, &mut |_, _, _| {}).unwrap();
    (home, page.id())
}

/// P6 refuses: a snapshot of a demonstration page.
#[test]
fn a_demonstration_page_is_not_fetched() {
    let (holder, id) = demonstration();
    let page = holder.page(&id);
    let snapshot = Snapshot {
        genesis: page.page().genesis().encode(),
        proofs: Vec::new(),
        state: page.page().state().clone(),
        window: Window::default(),
    };

    let new = home(12, &clock());
    let adopted = Node::adopt(&new.node, &snapshot);
    assert_matches!(adopted, Err(AdoptRefusal::Demonstration));
    assert!(new.node.page(&id).is_none());
}

/// P6 refuses: a peer's valid seal of a demonstration page.
#[test]
fn a_demonstration_page_takes_no_seal_of_a_peer() {
    let (home, id) = demonstration();
    let peer = key(12);
    let mut presence = Presence::new(key(1).public().raw(), BEGIN);
    presence.node = vec![peer.public().raw()];
    let presence = Statement::sign(&id, Body::Presence(presence), &key(1)).unwrap();
    let mut page = home.page(&id);
    page.admit(&presence).unwrap();
    let (record, _) = page.seal_alone(&peer, BEGIN + 100).unwrap();

    let sealed = FetchedSeal { record: record.encode(), statements: bytes(&[presence]) };
    let followed = home.node.follow(&id, &peer.public(), vec![sealed]);
    assert_matches!(followed, Err(HistoryRefusal::NotNow(_)));
    assert_eq!(home.page(&id).page().height(), 0);
}

#[test]
fn a_demonstration_page_cannot_be_announced() {
    let (home, id) = demonstration();
    let announce = |yes| {
        let change = WishChange { announce: Some(yes), ..WishChange::default() };
        follow_policy::follow(&home.node, &id.to_string(), &change)
    };
    assert!(announce(false).is_ok());
    assert!(announce(true).is_err());
}
