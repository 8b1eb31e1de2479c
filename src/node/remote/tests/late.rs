//! Operations whose parents have ended end in every order of arrival (G10).

use super::*;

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
            if order[0] == 2 && at == 2 {
                assert_eq!(Replica::missing_statements(&*a.node, &id), [chain[1].id()]);
            }
        }
        for home in [&a, &a.again()] {
            assert_eq!(home.page(&id).proposals().count(), 0, "{order:?}");
            assert_eq!(home.node.stored(&id, &chain[0].id()).as_deref(), Some(chain[0].bytes()));
        }
    }
}
