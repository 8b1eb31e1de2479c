//! Chooses from a long list so that no single owner fills it.

use std::collections::BTreeMap;

use super::sort::Order as _;

/// The positions of at most `most` items, sorted. Each owner's first item comes before any owner's second item.
pub(crate) fn in_turns<K: Ord>(owners: impl Iterator<Item = K>, most: usize) -> Vec<usize> {
    let mut counts: BTreeMap<K, usize> = BTreeMap::new();
    let mut turns = Vec::new();
    for (position, owner) in owners.enumerate() {
        let count = counts.entry(owner).or_default();
        turns.push((*count, position));
        *count += 1;
    }

    turns.order();
    let mut chosen: Vec<usize> = turns.iter().take(most).map(|(_, position)| *position).collect();
    chosen.order();
    chosen
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_leaves_space_for_other_owners() {
        assert_eq!(in_turns("aaaaaabcb".chars(), 4), [0, 1, 6, 7]);
        assert_eq!(in_turns("aab".chars(), 4), [0, 1, 2]);
    }
}
