//! A stable sort whose algorithm is compiled once.
//!
//! Each use of `slice::sort` adds about 7 kB to the program, because the whole algorithm is compiled for its types. Here the
//! algorithm sorts positions, and calls the comparison through a pointer. That is slower, so pages, governance, answering and
//! the music library, whose lists can be long, use `slice::sort`.

use std::cmp::Ordering;

/// Sorts a slice as the methods `sort`, `sort_by` and `sort_by_cached_key` do.
pub trait CompactSort<T> {
    fn order_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Computes each key once.
    fn order_by_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K);

    fn order(&mut self)
    where
        T: Ord,
    {
        self.order_by(T::cmp);
    }
}

impl<T> CompactSort<T> for [T] {
    fn order_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        let swaps = compute_swaps(self.len(), &mut |a, b| compare(&self[a], &self[b]));
        apply_swaps(self, &swaps);
    }

    fn order_by_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K) {
        let keys: Vec<K> = self.iter().map(key).collect();
        apply_swaps(self, &compute_swaps(keys.len(), &mut |a, b| keys[a].cmp(&keys[b])));
    }
}

/// For each position in turn, the position to swap it with.
#[inline(never)]
fn compute_swaps(len: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<usize> {
    let mut sources: Vec<usize> = (0..len).collect();
    sources.sort_by(|a, b| compare(*a, *b));
    for at in 0..len {
        // An item at an earlier position has been swapped away. Follow it.
        while sources[at] < at {
            sources[at] = sources[sources[at]];
        }
    }
    sources
}

fn apply_swaps<T>(items: &mut [T], swaps: &[usize]) {
    for (at, other) in swaps.iter().enumerate() {
        items.swap(at, *other);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_order_is_that_of_the_standard_sort(items: Vec<(u8, u16)>) {
            let [mut expected, mut by_key, mut compared] = [(); 3].map(|()| items.clone());
            expected.sort_by_key(|item| item.0 / 16);
            by_key.order_by_key(|item| item.0 / 16);
            compared.order_by(|a, b| (a.0 / 16).cmp(&(b.0 / 16)));
            prop_assert_eq!([by_key, compared], [expected.clone(), expected]);
        }
    }
}
