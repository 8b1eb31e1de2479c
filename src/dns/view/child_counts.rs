//! Counts the children of each name of a page, so that a name without records exists while it has children (RFC 8020).

use std::collections::{BTreeMap, HashMap};

use djdns_page::entry::RecordSets;

use super::PageView;
use crate::packed_name::PackedName;

impl PageView {
    /// Stores the number of children of each parent, and creates empty non-terminals.
    pub(super) fn store_child_counts(&mut self, counts: ChildCounts) {
        visit_parents_bottom_up(counts, |owner, count| {
            let is_made = !self.nodes.set_child_count(owner, count);
            if is_made {
                self.nodes.insert(&PackedName::build(owner, count, &RecordSets::NONE, 0));
            }
            Some(is_made)
        });
    }

    /// Counts a new name at its parent, and creates the parent if necessary.
    pub(super) fn add_to_parent_count(&mut self, owner: &[u8]) {
        let Some(parent) = parent_owner(owner) else { return };
        match self.node(parent).map(PackedName::children) {
            Some(children) => drop(self.nodes.set_child_count(parent, children + 1)),
            None => {
                self.nodes.insert(&PackedName::build(parent, 1, &RecordSets::NONE, 0));
                self.add_to_parent_count(parent);
            }
        }
    }

    /// Removes a name from its parent's count, and removes a parent that is empty now.
    pub(super) fn remove_from_parent_count(&mut self, owner: &[u8]) {
        let Some(parent) = parent_owner(owner) else { return };
        let Some(node) = self.node(parent) else { return };
        if node.children() == 1 && node.is_empty() {
            self.nodes.remove(parent);
            self.remove_from_parent_count(parent);
        } else {
            let left = node.children().saturating_sub(1);
            self.nodes.set_child_count(parent, left);
        }
    }
}

/// Number of children, by owner name.
pub(super) type ChildCounts = HashMap<Box<[u8]>, u32>;

/// Counts a name at its parent.
pub(super) fn count_at_parent(counts: &mut ChildCounts, owner: &[u8]) {
    let Some(above) = parent_owner(owner) else { return };
    match counts.get_mut(above) {
        Some(count) => *count += 1,
        None => drop(counts.insert(above.into(), 1)),
    }
}

/// Calls `look` for each parent with the number of its children, longest names first, because a parent is
/// shorter than its children. `look` returns true if the parent is a new empty non-terminal, which then
/// counts as a child itself; `None` stops.
pub(super) fn visit_parents_bottom_up(
    counts: ChildCounts,
    mut look: impl FnMut(&[u8], u32) -> Option<bool>,
) -> Option<()> {
    let rows = counts.into_iter().map(|(owner, count)| ((owner.len(), owner), count));
    let mut rows: BTreeMap<(usize, Box<[u8]>), u32> = rows.collect();
    while let Some(((_, owner), count)) = rows.pop_last() {
        if look(&owner, count)?
            && let Some(above) = parent_owner(&owner)
        {
            *rows.entry((above.len(), above.into())).or_default() += 1;
        }
    }
    Some(())
}

/// The owner without its leftmost label. `None` when the parent is the apex, whose children are not counted:
/// it always exists, and building a page would update it a million times.
pub(super) fn parent_owner(owner: &[u8]) -> Option<&[u8]> {
    let (&len, rest) = owner.split_first()?;
    rest.get(usize::from(len)..).filter(|parent| !parent.is_empty())
}
