//! A persistent vector of three levels, whose clones share what did not change.
//!
//! A lookup takes the same steps for every index. In `imbl::Vector` they depend on the index, and a processor mispredicts
//! them: that was a tenth of the time that djdns itself spends on an answer.

use std::{
    ops::{Index, IndexMut},
    sync::Arc,
};

/// Children of a node (choice: a change copies one node of each level; the top has 16 for a million names).
const BRANCHING_FACTOR: usize = 64;

type RadixNode<T> = Arc<Vec<T>>;

/// A vector that is cheap to clone. Only the last node of each level is not full, and none is empty.
#[derive(Clone)]
pub(super) struct RadixVec<T> {
    top: Vec<RadixNode<RadixNode<T>>>,
    len: usize,
}

impl<T: Clone> RadixVec<T> {
    pub(super) fn new() -> RadixVec<T> {
        RadixVec { top: Vec::new(), len: 0 }
    }

    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn iter(&self) -> impl ExactSizeIterator<Item = &T> {
        (0..self.len).map(|n| &self[n])
    }

    pub(super) fn push(&mut self, item: T) {
        let [high, middle, _] = index_per_level(self.len);
        self.top.resize_with(high + 1, RadixNode::default);
        let branch = Arc::make_mut(&mut self.top[high]);
        branch.resize_with(middle + 1, RadixNode::default);
        Arc::make_mut(&mut branch[middle]).push(item);
        self.len += 1;
    }

    pub(super) fn pop(&mut self) -> Option<T> {
        let branch = Arc::make_mut(self.top.last_mut()?);
        let item = Arc::make_mut(branch.last_mut()?).pop();
        branch.pop_if(|leaf| leaf.is_empty());
        self.top.pop_if(|branch| branch.is_empty());
        self.len -= 1;
        item
    }
}

impl<T> Index<usize> for RadixVec<T> {
    type Output = T;

    #[inline(always)]
    fn index(&self, n: usize) -> &T {
        let [high, middle, low] = index_per_level(n);
        &self.top[high][middle][low]
    }
}

impl<T: Clone> IndexMut<usize> for RadixVec<T> {
    fn index_mut(&mut self, n: usize) -> &mut T {
        let [high, middle, low] = index_per_level(n);
        &mut Arc::make_mut(&mut Arc::make_mut(&mut self.top[high])[middle])[low]
    }
}

impl<T: Clone> FromIterator<T> for RadixVec<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> RadixVec<T> {
        let mut all = RadixVec::new();
        items.into_iter().for_each(|item| all.push(item));
        all
    }
}

/// The place of an index on each level.
#[inline(always)]
fn index_per_level(n: usize) -> [usize; 3] {
    [
        n / BRANCHING_FACTOR / BRANCHING_FACTOR,
        n / BRANCHING_FACTOR % BRANCHING_FACTOR,
        n % BRANCHING_FACTOR,
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_on_every_level_leave_clones_alone() {
        let len = 2 * BRANCHING_FACTOR * BRANCHING_FACTOR + 1;
        let first: RadixVec<usize> = (0..len).collect();
        let mut second = first.clone();
        (0..len).for_each(|n| second[n] += len);
        for n in (0..len).rev() {
            second.push(7);
            assert_eq!((second.pop(), second.pop(), second.len()), (Some(7), Some(len + n), n));
        }
        assert_eq!(second.pop(), None);
        assert!(first.iter().copied().eq(0..len));
    }
}
