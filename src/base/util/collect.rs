//! Collects into a `BTreeMap` or a `BTreeSet` without compiling a sort.
//!
//! `Iterator::collect` sorts the items and builds the tree in bulk. Both steps are compiled again for each use, which takes four
//! times as long as a loop. A bulk build runs faster and fills the nodes, so code that collects a whole page keeps `collect`.

use std::collections::{BTreeMap, BTreeSet};

pub trait CollectTree: Iterator + Sized {
    /// The result equals that of `collect`: of equal keys, the last value stays.
    fn collect_tree<T: TreeCollection<Self::Item>>(self) -> T {
        let mut tree = T::default();
        for item in self {
            tree.add(item);
        }
        tree
    }
}

impl<I: Iterator> CollectTree for I {}

pub trait TreeCollection<Item>: Default {
    fn add(&mut self, item: Item);
}

impl<K: Ord, V> TreeCollection<(K, V)> for BTreeMap<K, V> {
    fn add(&mut self, (key, value): (K, V)) {
        self.insert(key, value);
    }
}

impl<K: Ord> TreeCollection<K> for BTreeSet<K> {
    fn add(&mut self, key: K) {
        self.insert(key);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_value_of_a_key_stays() {
        let items = [(2, 'a'), (1, 'b'), (2, 'c')];
        assert_eq!(items.into_iter().collect_tree::<BTreeMap<_, _>>(), BTreeMap::from(items));
    }
}
