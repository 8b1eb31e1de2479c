//! Decides which contents of a page this node copies, so that enough copies exist (C2).
//!
//! All nodes that keep copies rank each other by a hash for every content. With the same view of who has what they choose
//! the same nodes, and no one has to coordinate them.

pub mod share;

/// How many copies of a page's content there should be, and how much of it this node may hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Keep {
    pub copies: usize,
    /// Bytes on this node.
    pub bytes_max: u64,
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use djdns_base::{
        id::Id,
        key::{PublicKey, SecretKey},
    };

    use super::{
        share::{ListedFile, ReplicaCapacity, ReplicaHolder},
        *,
    };
    use crate::claims::FileClaim;

    /// A content of the page.
    #[derive(Clone, Debug, PartialEq, Eq)]
    struct Item {
        root: Id,
        size: u64,
        /// The other nodes that have all of it.
        holders: BTreeSet<PublicKey>,
        is_here: bool,
    }

    /// The contents that this node should fetch now, as far as they fit. `keepers` are the other nodes that keep copies of
    /// the page.
    fn missing<'i>(
        me: &PublicKey,
        keep: Keep,
        items: &'i [Item],
        keepers: &BTreeSet<PublicKey>,
    ) -> Vec<&'i Item> {
        let mut own = ReplicaHolder::new(*me, keep.copies);
        let mut peers = BTreeMap::new();
        for key in keepers {
            peers.insert(
                *key,
                ReplicaHolder { room: u64::MAX, ..ReplicaHolder::new(*key, keep.copies) },
            );
        }

        let mut files = Vec::new();
        for item in items {
            files.push(ListedFile {
                root: item.root,
                size: item.size,
                is_cover: false,
                is_shared: false,
            });
            own.claims.extend(item.is_here.then_some((item.root, FileClaim::Copy)));
            for key in &item.holders {
                let peer = peers.entry(*key).or_insert_with(|| ReplicaHolder::new(*key, 0));
                peer.claims.insert(item.root, FileClaim::Copy);
            }
        }

        let capacity =
            ReplicaCapacity { limit: keep.bytes_max, disk: u64::MAX, disk_for_rare: u64::MAX };
        let peers: Vec<ReplicaHolder> = peers.into_values().collect();
        let taken =
            BTreeSet::from_iter(share::plan_replication(&own, capacity, &files, &peers).take);
        items.iter().filter(|item| taken.contains(&item.root)).collect()
    }

    /// Lets nodes choose until nothing changes. Returns how many copies there are of each content.
    fn settle(
        held: &mut BTreeMap<PublicKey, BTreeSet<Id>>,
        keep: Keep,
        contents: &[Id],
    ) -> Vec<usize> {
        for _ in 0..20 {
            let before = held.clone();
            let nodes: BTreeSet<PublicKey> = held.keys().copied().collect();
            for me in &nodes {
                let others: BTreeSet<PublicKey> =
                    nodes.iter().filter(|n| *n != me).copied().collect();
                let items = contents.iter().map(|root| Item {
                    root: *root,
                    size: 10,
                    holders: others.iter().filter(|n| before[n].contains(root)).copied().collect(),
                    is_here: before[me].contains(root),
                });
                let items: Vec<Item> = items.collect();
                let chosen = missing(me, keep, &items, &others);
                held.entry(*me).or_default().extend(chosen.iter().map(|item| item.root));
            }
            if before == *held {
                break;
            }
        }
        contents.iter().map(|root| held.values().filter(|all| all.contains(root)).count()).collect()
    }

    /// C2 accepts: exactly as many copies as wanted, again after a node has left.
    #[test]
    fn copies_are_made_and_made_again() {
        let nodes: Vec<PublicKey> =
            (0..6).map(|n| SecretKey::from_seed(&[n; 32]).public()).collect();
        let contents: Vec<Id> = (0..100u8).map(|n| Id::hash(&[&[n]])).collect();
        let mut held: BTreeMap<PublicKey, BTreeSet<Id>> =
            nodes.iter().map(|node| (*node, BTreeSet::new())).collect();
        held.insert(nodes[0], contents.iter().copied().collect());
        let keep = Keep { copies: 3, bytes_max: 1000 };
        assert_eq!(settle(&mut held, keep, &contents), vec![3; 100]);
        let most = held.iter().skip(1).map(|(_, all)| all.len()).max().unwrap();
        assert!(most < 100, "the copies are spread: {most}");
        held.remove(&nodes[0]);
        assert_eq!(settle(&mut held, keep, &contents), vec![3; 100]);
    }

    /// C2 refuses: more than the node may hold, and what no node has.
    #[test]
    fn the_limit_of_the_node_holds() {
        let [me, other] = [1, 2].map(|n| SecretKey::from_seed(&[n; 32]).public());
        let item = |n: u8, holders: &[PublicKey]| Item {
            root: Id::hash(&[&[n]]),
            size: 10,
            holders: holders.iter().copied().collect(),
            is_here: false,
        };
        let items = [item(1, &[other]), item(2, &[other]), item(3, &[other]), item(4, &[])];
        let keep = Keep { copies: 2, bytes_max: 25 };
        assert_eq!(missing(&me, keep, &items, &BTreeSet::new()).len(), 2);
        let keep = Keep { copies: 2, bytes_max: 1000 };
        assert_eq!(missing(&me, keep, &items, &BTreeSet::new()).len(), 3);
    }
}
