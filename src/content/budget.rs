//! The rule by which downloads share the disk: sites, music and fetched pages (C2).
//!
//! Every download leaves a reserve for votes and seals. To make space, the lowest priority goes first, and within a priority
//! the item that was used longest ago. A download displaces nothing above its own priority, and never a stored page.
//!
//! Cached items give way to any download, and to the reserve. Released music gives way to a song of which the club has fewer than two
//! copies. Spare copies give way only to hosted sites, pinned music, the files of tasks, followed trees, kept subpages and a page's
//! history.

use djdns_base::{
    id::Id,
    limits::{KIB, MIB},
};

/// The reserve on a large disk (choice: a large page can still be rewritten).
pub const RESERVE_MAX: u64 = 512 * MIB as u64;
/// The reserve on a nearly full disk (choice: a few hundred votes and seals).
const RESERVE_MIN: u64 = 256 * KIB as u64;

/// Why an item is kept.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum RetentionPriority {
    /// It was played or visited.
    #[default]
    Cached,
    /// It is no longer needed, but may be the last copy: a file that was withdrawn or is no longer kept.
    Released,
    /// A kept copy that can be fetched again from a member of its page.
    Spare,
    /// An unused version of a site, which `revert` or a new proposal may need.
    Previous,
    /// The user or other nodes rely on it. It never gives way.
    Needed,
}

/// Something that takes disk space.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct StoredItem {
    pub priority: RetentionPriority,
    pub kind: ItemKind,
    /// The order of the last use among the items of its kind.
    pub used: u64,
    pub id: Id,
    pub bytes: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ItemKind {
    Content,
    SitePart,
}

/// A download would use the reserve.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("the disk is full, apart from the space that is left for votes and seals")]
pub struct NoSpace;

/// The items to remove.
pub struct EvictionPlan {
    pub items: Vec<StoredItem>,
    /// Whether they free as much as is lacking.
    pub is_enough: bool,
}

/// The free space that downloads leave: an eighth of the space that djdns could use.
pub fn compute_disk_reserve(free: u64, used: u64) -> u64 {
    (free.saturating_add(used) / 8).clamp(RESERVE_MIN, RESERVE_MAX)
}

/// Selects items up to the priority `highest` that free `lacking` bytes.
///
/// Cached items free up to `extra` more bytes, so that not every small download needs a selection.
pub fn plan_eviction(
    mut stored: Vec<StoredItem>,
    highest: RetentionPriority,
    lacking: u64,
    extra: u64,
) -> EvictionPlan {
    stored.retain(|item| item.priority <= highest && item.priority != RetentionPriority::Needed);
    stored.sort_unstable();

    let mut items = Vec::new();
    let mut freed: u64 = 0;
    for item in stored {
        let extra =
            if item.priority == RetentionPriority::Cached && lacking > 0 { extra } else { 0 };
        if freed >= lacking.saturating_add(extra) {
            break;
        }
        freed += item.bytes;
        items.push(item);
    }
    EvictionPlan { items, is_enough: freed >= lacking }
}

#[cfg(test)]
mod tests {
    use proptest::{collection::vec, prelude::*, sample::select};

    use super::{RetentionPriority::*, *};

    fn priority() -> impl Strategy<Value = RetentionPriority> {
        select(vec![Cached, Released, Spare, Previous, Needed])
    }

    fn item() -> impl Strategy<Value = StoredItem> {
        let kind = select(vec![ItemKind::Content, ItemKind::SitePart]);
        (priority(), kind, 0..9u64, any::<[u8; 32]>(), 1..100u64).prop_map(
            |(priority, kind, used, id, bytes)| StoredItem {
                priority,
                kind,
                used,
                id: Id::from_bytes(id),
                bytes,
            },
        )
    }

    proptest! {
        #[test]
        fn only_the_least_valuable_items_give_way(
            stored in vec(item(), 0..30), highest in priority(), lacking in 0..900u64, extra in 0..50u64
        ) {
            let EvictionPlan { items, is_enough } = plan_eviction(stored.clone(), highest, lacking, extra);
            let may_go = |item: &&StoredItem| item.priority <= highest.min(Previous);
            let possible: u64 = stored.iter().filter(may_go).map(|item| item.bytes).sum();
            let freed: u64 = items.iter().map(|item| item.bytes).sum();
            prop_assert_eq!((is_enough, is_enough), (possible >= lacking, freed >= lacking));

            for gone in &items {
                prop_assert!(may_go(&gone));
                for kept in stored.iter().filter(|item| !items.contains(item)) {
                    prop_assert!(gone.priority <= kept.priority);
                    prop_assert!((gone.priority, gone.kind) != (kept.priority, kept.kind) || gone.used <= kept.used);
                }
            }
            if let Some(last) = items.last() {
                let allowed = if last.priority == Cached { lacking + extra } else { lacking };
                prop_assert!(lacking > 0 && freed - last.bytes < allowed);
            }
        }

        #[test]
        fn downloads_do_not_shrink_the_reserve(free in 0..1u64 << 34, used in 0..1u64 << 34, percent in 0..100u64) {
            let bytes = free * percent / 100;
            prop_assert_eq!(compute_disk_reserve(free - bytes, used + bytes), compute_disk_reserve(free, used));
        }
    }
}
