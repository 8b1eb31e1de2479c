//! Chooses from a long list so that no single owner fills it.

use std::collections::BTreeMap;

/// The positions of at most `most` items, sorted. Each owner's first item comes before any owner's second item.
pub fn select_round_robin<K: Ord>(owners: impl Iterator<Item = K>, most: usize) -> Vec<usize> {
    let mut counts: BTreeMap<K, usize> = BTreeMap::new();
    let mut turns = Vec::new();
    for (position, owner) in owners.enumerate() {
        let count = counts.entry(owner).or_default();
        turns.push((*count, position));
        *count += 1;
    }

    turns.sort();
    let mut chosen: Vec<usize> = turns.iter().take(most).map(|(_, position)| *position).collect();
    chosen.sort();
    chosen
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_leaves_space_for_other_owners() {
        assert_eq!(select_round_robin("aaaaaabcb".chars(), 4), [0, 1, 6, 7]);
        assert_eq!(select_round_robin("aab".chars(), 4), [0, 1, 2]);
    }
}
