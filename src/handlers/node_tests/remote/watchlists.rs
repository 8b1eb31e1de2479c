//! Tasks that look only at changed pages miss no change.

use djdns_base::time::Timestamp;
use djdns_governance::petition::{Petition, PetitionBody};

use super::*;
use djdns_node::{petitions::addressee::TargetPage, petitions::inbox, petitions::outbox};

#[test]
fn own_nodes_follow_trust_and_removal() {
    let (a, b, id, _) = two();
    let name = a.page(&id).page().name().clone();
    let is_own = |home: &Home| home.node.own_node_predicate()(&a.node.key());
    assert!(!is_own(&a) && !is_own(&b));
    a.host(&id);
    assert!(is_own(&a));
    assert!(Arc::ptr_eq(&a.node.own_node_predicate(), &a.node.own_node_predicate()));

    let said: Vec<Statement> = (1..=4)
        .map(|who| {
            let mut presence = Presence::new(key(who).public().raw(), BEGIN + u64::from(who));
            presence.node = vec![a.node.key().raw()];
            Statement::sign(&id, Body::Presence(presence), &key(who)).unwrap()
        })
        .collect();
    b.node.admit(&id, &a.node.key(), bytes(&said));
    assert!(!is_own(&b));
    for is_trusted in [true, false, true] {
        b.node.set_anchor(&name, is_trusted.then_some(id)).unwrap();
        assert_eq!(is_own(&b), is_trusted);
    }
    b.node.remove_page(&id).unwrap();
    assert!(!is_own(&b));
}

#[test]
fn only_pages_with_petitions_are_visited() {
    let (a, b, id, _) = two();
    let visited = |home: &Home| -> Vec<Id> {
        TargetPage::list_with_petitions(&home.node).iter().map(TargetPage::id).collect()
    };
    assert_eq!([visited(&a), visited(&b)], [[], []]);
    let page = a.page(&id);
    let now = a.node.now();
    let rdata = vec![Rdata(Ipv4Addr::new(192, 0, 2, 1).octets().into())];
    let asking = PetitionBody {
        author: key(9).public().raw(),
        owner: Owner::parse("www", page.page().name()).unwrap(),
        sets: vec![RecordSet { rtype: RecordType::A, ttl: 60, rdata }],
        created: now,
        words: String::new(),
    };
    let petition = Petition::sign(&id, &asking, &key(9)).unwrap();
    inbox::add_local_petition(&a.node, &page, &petition, Timestamp(now)).unwrap();
    outbox::enqueue_petition(&b.node, &petition, Timestamp(now)).unwrap();
    for home in [&a, &a, &b, &b, &a.again(), &b.again()] {
        assert_eq!(visited(home), [id]);
    }
    inbox::remove_petition(&a.node, &petition).unwrap();
    assert_eq!(visited(&a), []);
}
