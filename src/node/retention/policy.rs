//! Decides which pages to remove among those fetched only for queries (N2).
//!
//! The page that was queried longest ago goes first. Pages whose participants named this node go
//! last: they are limited too, since any page can name it. A query of a page counts for its
//! parents, so that no page goes before those below it. Nothing here reads a clock, a disk or a
//! page.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use djdns_base::{id::Id, util::sort::CompactSort};

/// How many pages and bytes may be kept only for queries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetentionLimits {
    pub pages: usize,
    /// The bytes on disk of all these pages.
    pub bytes: u64,
}

/// A page, possibly unfinished.
#[derive(Clone, Debug)]
pub(crate) struct PageRetentionInfo {
    pub page: Id,
    /// Its bytes on disk.
    pub bytes: u64,
    /// Whether it is kept for another reason than queries.
    pub stays: bool,
    /// Whether participants named this node, or it is a kept subpage (U1). Such a page goes after
    /// all others.
    pub is_hosted: bool,
    /// Whether it is being fetched. It takes space, and cannot be removed yet.
    pub is_fetched: bool,
    /// When it was queried last, in the unit of the caller.
    pub queried_at: u64,
    /// Its parents, in any order.
    pub parents: Vec<Id>,
}

/// The parents of the pages for which `stays` holds.
pub(crate) fn parents_of_retained_pages(
    rows: &[PageRetentionInfo],
    stays: impl Fn(&PageRetentionInfo) -> bool,
) -> BTreeSet<Id> {
    let stays = rows.iter().filter(|row| stays(row));
    stays.flat_map(|row| &row.parents).copied().collect()
}

/// The pages to remove, in this order.
pub(crate) fn choose_pages_to_evict(
    rows: &[PageRetentionInfo],
    bounds: RetentionLimits,
) -> Vec<Id> {
    let kept_parents = parents_of_retained_pages(rows, |row| row.stays);
    let may_go = |row: &&PageRetentionInfo| !row.stays && !kept_parents.contains(&row.page);
    let pinned = rows.iter().filter(|row| row.is_fetched);
    let pinned: BTreeSet<Id> =
        pinned.flat_map(|row| row.parents.iter().chain([&row.page])).copied().collect();
    let ranks = compute_eviction_ranks(rows, bounds);
    let mut pages = 0;
    let mut bytes = 0u64;
    for row in rows.iter().filter(may_go) {
        (pages, bytes) = (pages + 1, bytes.saturating_add(row.bytes));
    }
    let mut order: Vec<&PageRetentionInfo> =
        rows.iter().filter(may_go).filter(|row| !pinned.contains(&row.page)).collect();
    order.sort_compact_by_key(|row| (ranks[&row.page], Reverse(row.parents.len()), row.page));
    let mut gone = Vec::new();
    for row in order {
        if pages <= bounds.pages && bytes <= bounds.bytes {
            break;
        }
        (pages, bytes) = (pages - 1, bytes.saturating_sub(row.bytes));
        gone.push(row.page);
    }
    gone
}

/// The order of removal: the smallest rank goes first. The rank of a page includes the pages below
/// it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct EvictionRank {
    is_hosted: bool,
    /// When it was queried last. It is 0 for a page with more than half of the capacity, which
    /// would drive out the others.
    rank_time: u64,
    queried_at: u64,
}

fn compute_eviction_ranks(
    rows: &[PageRetentionInfo],
    bounds: RetentionLimits,
) -> BTreeMap<Id, EvictionRank> {
    let own = |row: &PageRetentionInfo| {
        let is_overgrown = row.bytes > bounds.bytes / 2;
        let rank_time = if is_overgrown { 0 } else { row.queried_at };
        EvictionRank { is_hosted: row.is_hosted, rank_time, queried_at: row.queried_at }
    };
    let mut ranks: BTreeMap<Id, EvictionRank> =
        rows.iter().map(|row| (row.page, own(row))).collect();
    for row in rows {
        let below = own(row);
        for parent in &row.parents {
            if let Some(rank) = ranks.get_mut(parent) {
                rank.is_hosted |= below.is_hosted;
                rank.rank_time = rank.rank_time.max(below.rank_time);
                rank.queried_at = rank.queried_at.max(below.queried_at);
            }
        }
    }
    ranks
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn id(n: usize) -> Id {
        Id::hash(&[&n.to_be_bytes()])
    }

    fn row(n: usize, queried_at: u64) -> PageRetentionInfo {
        let stays = Default::default();
        let is_hosted = Default::default();
        let is_fetched = Default::default();
        let parents = Default::default();
        PageRetentionInfo {
            page: id(n),
            bytes: 10,
            stays,
            is_hosted,
            is_fetched,
            queried_at,
            parents,
        }
    }

    fn removed(rows: &[PageRetentionInfo], pages: usize, bytes: u64) -> Vec<usize> {
        let gone = choose_pages_to_evict(rows, RetentionLimits { pages, bytes });
        gone.iter().map(|page| (0..99).find(|n| id(*n) == *page).unwrap()).collect()
    }

    #[test]
    fn the_pages_queried_last_stay_while_they_fit() {
        let rows = [row(0, 5), row(1, 3), row(2, 9), PageRetentionInfo { bytes: 25, ..row(3, 7) }];
        let check = |pages, bytes, expect: &[usize]| {
            assert_eq!(removed(&rows, pages, bytes), expect);
        };
        check(4, 55, &[]);
        check(3, 55, &[1]);
        check(4, 54, &[1]);
        check(1, 60, &[1, 0, 3]);
        // A page with more than half of the capacity goes before others have to.
        check(4, 50, &[1]);
        check(4, 49, &[3]);
        check(4, 29, &[3, 1]);
        check(4, 0, &[1, 0, 3, 2]);
    }

    #[test]
    fn no_page_is_removed_before_the_pages_below_it() {
        let below = PageRetentionInfo { parents: vec![id(0)], ..row(1, 8) };
        let check = |below: &PageRetentionInfo, pages, expect: &[usize]| {
            assert_eq!(removed(&[row(0, 1), below.clone(), row(2, 5)], pages, 99), expect);
        };
        check(&below, 2, &[2]);
        check(&below, 1, &[2, 1]);
        check(&below, 0, &[2, 1, 0]);
        check(&PageRetentionInfo { stays: true, ..below.clone() }, 0, &[2]);
        // Neither goes while one is being fetched.
        check(&PageRetentionInfo { is_fetched: true, ..below.clone() }, 0, &[2]);
        check(&PageRetentionInfo { is_fetched: true, stays: true, ..below }, 0, &[2]);
    }

    #[test]
    fn hosted_pages_are_removed_last_and_limited_too() {
        let hosted = |n, queried_at| PageRetentionInfo { is_hosted: true, ..row(n, queried_at) };
        let rows = [
            hosted(0, 1),
            PageRetentionInfo { parents: vec![id(0)], ..hosted(1, 2) },
            row(2, 9),
            row(3, 5),
        ];
        let check = |pages, expect: &[usize]| {
            assert_eq!(removed(&rows, pages, 99), expect);
        };
        check(3, &[3]);
        check(2, &[3, 2]);
        check(1, &[3, 2, 1]);
        check(0, &[3, 2, 1, 0]);
    }

    /// A forest: each page is below an earlier one, or below none.
    fn forest() -> impl Strategy<Value = Vec<PageRetentionInfo>> {
        let page = (any::<prop::sample::Index>(), 0..60u64, 0..100u64, 0..6u8);
        prop::collection::vec(page, 0..40).prop_map(|pages| {
            let mut rows: Vec<PageRetentionInfo> = Vec::new();
            for (n, (parent, queried_at, bytes, kind)) in pages.into_iter().enumerate() {
                let parents = match parent.index(n + 1).checked_sub(1) {
                    Some(parent) => [&rows[parent].parents[..], &[rows[parent].page]].concat(),
                    None => Vec::new(),
                };
                let stays = kind == 0;
                let is_fetched = kind == 1;
                let is_hosted = kind == 2;
                rows.push(PageRetentionInfo {
                    bytes,
                    stays,
                    is_hosted,
                    is_fetched,
                    parents,
                    ..row(n, queried_at)
                });
            }
            rows
        })
    }

    proptest! {
        #[test]
        fn the_oldest_pages_above_the_bounds_are_removed(
            rows in forest(),
            pages in 0..20usize,
            bytes in 0..1000u64,
        ) {
            let gone = choose_pages_to_evict(&rows, RetentionLimits { pages, bytes });
            let removed: BTreeSet<Id> = gone.iter().copied().collect();
            prop_assert_eq!(removed.len(), gone.len());
            let left = || rows.iter().filter(|row| !removed.contains(&row.page));
            let kept_parents = parents_of_retained_pages(&rows, |row| row.stays);
            let protected: BTreeSet<Id> = rows
                .iter()
                .filter(|row| row.stays || row.is_fetched)
                .flat_map(|row| row.parents.iter().chain([&row.page]))
                .copied()
                .collect();
            prop_assert!(removed.is_disjoint(&protected));
            // No remaining page loses a parent.
            prop_assert!(left().all(|row| row.parents.iter().all(|page| !removed.contains(page))));
            let counted: Vec<&PageRetentionInfo> =
                left().filter(|row| !row.stays && !kept_parents.contains(&row.page)).collect();
            let could_go = || counted.iter().filter(|row| !protected.contains(&row.page));
            let is_within = counted.len() <= pages
                && counted.iter().map(|row| row.bytes).sum::<u64>() <= bytes;
            prop_assert!(is_within || could_go().next().is_none());
            let ranks = compute_eviction_ranks(&rows, RetentionLimits { pages, bytes });
            let first_left = could_go().map(|row| ranks[&row.page]).min();
            for page in &gone {
                prop_assert!(first_left.is_none_or(|first| ranks[page] <= first));
            }
            // No more pages go than necessary.
            if let Some(last) = rows.iter().find(|row| Some(&row.page) == gone.last()) {
                let sum = counted.iter().map(|row| row.bytes).sum::<u64>() + last.bytes;
                prop_assert!(counted.len() + 1 > pages || sum > bytes);
            }
        }
    }
}
