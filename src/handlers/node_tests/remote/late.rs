//! Operations whose parents have ended end in every order of arrival (G10).

use super::*;
use djdns_node::verify::verify_page;

/// G10 accepts: the end of a chain of operations whose first parent was superseded, also after a restart.
#[test]
fn a_late_parent_ends_its_children() {
    for order in [[0, 1, 2], [2, 1, 0], [1, 2, 0], [2, 0, 1]] {
        let (a, b, id, clock) = two();
        a.host(&id);
        b.node.follow(&id, &a.node.key(), vec![a.sealed(&id)]).unwrap();
        // Another slot than the rival's, so that they are no evidence.
        b.pass(&id, 9, &[]);
        let chain = [1, 2, 3].map(|last| b.pass(&id, last, &[1, 2]).remove(0));
        clock.fetch_add(61, Ordering::Relaxed);
        a.pass(&id, 7, &[1, 2, 3]);
        for at in order {
            a.node.admit(&id, &b.node.key(), bytes(&chain[at..=at]));
            a.check_records(&id);
            if order[0] == 2 && at == 2 {
                assert_eq!(Replica::missing_statements(&*a.node, &id), [chain[1].id()]);
            }
        }
        for home in [&a, &a.again()] {
            assert_eq!(home.page(&id).proposals().count(), 0, "{order:?}");
            let records = home.node.records(&id).unwrap();
            assert!(
                records.proposals().all(|record| record.unwrap().outcome.is_some()),
                "{order:?}"
            );
            assert_eq!(home.node.stored(&id, &chain[0].id()).as_deref(), Some(chain[0].bytes()));
        }
    }
}

/// T3 accepts: a log with evidence about an operation that only its late parent has ended.
#[test]
fn evidence_about_a_late_child_verifies() {
    let [child, parent, rival] = [0, 1, 2];
    for order in [
        [child, parent, child, rival],
        [child, parent, rival, child],
        [parent, parent, child, rival],
        [parent, parent, rival, child],
    ] {
        let (home, peer, id, clock) = two();
        home.host(&id);
        clock.fetch_add(61, Ordering::Relaxed);
        let sealed = home.pass(&id, 7, &[1, 2, 3]).remove(0);

        // A restored author uses the slot of her sealed operation again.
        let model = sealed.as_operation().unwrap();
        let sign = |slot, parent| {
            let Change::SetEntry(set) = model.change.clone() else { panic!("it sets an entry") };
            let change = Change::SetEntry(SetEntry { parent, ..set });
            let operation = Operation { slot, change, ..model.clone() };
            Statement::sign(&id, Body::Operation(operation), &key(1)).unwrap()
        };
        let superseded = sign(model.slot + 1, model.change.parent());
        let statements = [sign(model.slot, superseded.id()), superseded, sealed.clone()];

        // A peer sends both statements of a pair at once.
        let arriving = order.map(|at| statements[at].clone());
        for message in [&arriving[..1], &arriving[1..2], &arriving[2..]] {
            home.node.admit(&id, &peer.node.key(), bytes(message));
        }
        assert!(home.page(&id).contradiction_of(&key(1).public()).is_some(), "{order:?}");

        let restarted = home.again();
        verify_page(&restarted.node, &restarted.page(&id), true, &mut |_, _, _| {}).unwrap();
    }
}
