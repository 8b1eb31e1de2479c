//! Stable sorts for lists that are short, or rarely sorted.
//!
//! The standard library compiles about 5 kB for each type and comparison, and the program has hundreds of them. These methods let one
//! instance sort the positions of the items, and then swap the items. Hot code sorts with the standard library.

use std::cmp::Ordering;

/// Like the methods of a slice that lack the word `compact`.
pub trait CompactSort<T> {
    fn sort_compact_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    fn sort_compact_by_cached_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K);

    fn sort_compact(&mut self)
    where
        T: Ord,
    {
        self.sort_compact_by(T::cmp);
    }

    fn sort_compact_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.sort_compact_by(|a, b| key(a).cmp(&key(b)));
    }
}

impl<T> CompactSort<T> for [T] {
    fn sort_compact_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        let order = sort_positions(self.len(), &mut |a, b| compare(&self[a], &self[b]));
        apply_order(order, &mut |a, b| self.swap(a, b));
    }

    fn sort_compact_by_cached_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K) {
        let keys: Vec<K> = self.iter().map(key).collect();
        let order = sort_positions(keys.len(), &mut |a, b| keys[a].cmp(&keys[b]));
        apply_order(order, &mut |a, b| self.swap(a, b));
    }
}

fn sort_positions(len: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<usize> {
    let mut order: Vec<usize> = (0..len).collect();
    order.sort_by(|a, b| compare(*a, *b));
    order
}

/// Brings the item at `order[n]` to each position `n`.
fn apply_order(mut order: Vec<usize>, swap: &mut dyn FnMut(usize, usize)) {
    for start in 0..order.len() {
        // Each swap completes one position of the cycle through `start`. A complete position names itself.
        let mut position = start;
        loop {
            let source = std::mem::replace(&mut order[position], position);
            if source == start {
                break;
            }
            swap(position, source);
            position = source;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_short_list_is_sorted_as_by_the_standard_library() {
        for len in 0..=6 {
            for digits in 0..4_u32.pow(len) {
                // The second number shows whether equal keys keep their order.
                let items: Vec<(u32, u32)> = (0..len).map(|n| (digits >> (2 * n) & 3, n)).collect();
                let mut expected = items.clone();
                expected.sort_by_key(|item| item.0);

                let mut lists = [items.clone(), items.clone(), items];
                lists[0].sort_compact_by_key(|item| item.0);
                lists[1].sort_compact_by_cached_key(|item| item.0);
                lists[2].sort_compact();
                assert!(lists.iter().all(|list| *list == expected), "{lists:?}");
            }
        }
    }
}
