//! Remembers which page has taken the place of which other page on this machine.
//!
//! A genesis does not name its predecessor, so the file `predecessors` does.

use std::sync::Mutex;

use djdns_api::failure::Failure;
use djdns_base::{id::Id, time::Timestamp, util::mutex::lock};
use djdns_governance::Governance;
use djdns_page::codec;
use djdns_store::files;
use serde::{Deserialize, Serialize};

use super::{Node, NodeState, name_path::responsible_page, role::is_renewal_of, sentence};

/// The most rows. The oldest row gives way (choice: a page is renewed every few years at most).
const ROWS_MAX: usize = 256;
/// The longest chain of successors that is followed (choice: as above).
pub const CHAIN_MAX: usize = 16;

/// The page whose place another page has taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct PageReplacementRow {
    old: Id,
    new: Id,
    since: Timestamp,
    /// Added to the new page's height for secondaries, so that its serials are above the old page's serials.
    serial_offset: u32,
    /// Whether the user has moved this machine's settings to the new page, and not back or to another page since.
    is_carried: bool,
}

/// The rows of the file, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct PageReplacementTable(Vec<PageReplacementRow>);

/// Read at the first use. It may be locked under the node's state, so never lock the state under it.
#[derive(Default)]
pub(super) struct PredecessorCache(Mutex<Option<PageReplacementTable>>);

impl PageReplacementTable {
    fn find_by_new_page(&self, new: &Id) -> Option<&PageReplacementRow> {
        self.0.iter().find(|row| row.new == *new)
    }

    fn serial_offset(&self, page: &Id) -> u32 {
        self.find_by_new_page(page).map_or(0, |row| row.serial_offset)
    }

    /// The end of the chain of pages to which a page's settings have moved.
    fn final_successor(&self, old: &Id) -> Option<Id> {
        std::iter::successors(self.direct_successor(old), |page| self.direct_successor(page))
            .take(CHAIN_MAX)
            .last()
    }

    fn direct_successor(&self, old: &Id) -> Option<Id> {
        self.0.iter().find(|row| row.is_carried && row.old == *old).map(|row| row.new)
    }

    /// Adds a row. `old_height` is `None` if the serials of the two pages have nothing to do with each other.
    fn add(&mut self, old: Id, new: Id, old_height: Option<u64>, is_carried: bool, now: Timestamp) {
        let known = self.find_by_new_page(&new).copied();
        // Going back to a page ends the old page's row, so that the same step can be taken again.
        let is_undone =
            self.find_by_new_page(&old).is_some_and(|back| back.old == new && back.is_carried);
        let same = known.filter(|known| known.old == old && !is_undone);
        // Serials have 32 bits and wrap around (RFC 1982).
        let above_old =
            old_height.map(|height| self.serial_offset(&old).wrapping_add(height as u32 + 1));

        let row = match same {
            Some(same) => PageReplacementRow { is_carried: is_carried || same.is_carried, ..same },
            None => {
                let serial_offset = self.serial_offset(&new).max(above_old.unwrap_or(0));
                PageReplacementRow { old, new, since: now, serial_offset, is_carried }
            }
        };
        if known == Some(row) {
            return;
        }

        for other in self.0.iter_mut().filter(|_| is_carried) {
            other.is_carried &= other.old != old && other.old != new;
        }
        self.0.retain(|other| other.new != new);
        self.0.push(row);
        self.0.drain(..self.0.len().saturating_sub(ROWS_MAX));
    }
}

impl Node {
    /// The stored page from which this machine's settings have moved to a page, and when they moved.
    pub fn migrated_from(&self, page: &Id) -> Option<(Governance, Timestamp)> {
        let row = self.with_predecessors(|rows| rows.find_by_new_page(page).copied())?;
        Some((self.page(&row.old).filter(|_| row.is_carried)?, row.since))
    }

    /// Whether the settings of one page have moved to another page, directly or through further successors.
    pub fn has_migrated(&self, old: &Id, new: &Id) -> bool {
        self.final_migration_target(old) == Some(*new)
    }

    /// The newest page to which a page's settings have moved.
    pub fn final_migration_target(&self, old: &Id) -> Option<Id> {
        self.with_predecessors(|rows| rows.final_successor(old))
    }

    /// The next page to which a page's settings have moved.
    pub fn direct_migration_target(&self, old: &Id) -> Option<Id> {
        self.with_predecessors(|rows| rows.direct_successor(old))
    }

    /// Whether the name of a stored page or light copy leads to it.
    pub fn is_page_in_use(&self, page: &Id) -> bool {
        is_page_in_use(&self.lock_state(), page)
    }

    /// The newest page to which a page's settings have moved, while its name leads to it.
    pub fn active_migration_target(&self, old: &Id) -> Option<Id> {
        self.active_migration_target_locked(&self.lock_state(), old)
    }

    /// [`Node::active_migration_target`] while the node is locked.
    pub(super) fn active_migration_target_locked(&self, state: &NodeState, old: &Id) -> Option<Id> {
        self.final_migration_target(old).filter(|new| is_page_in_use(state, new))
    }

    /// What is added to a page's height to make its serial for secondaries.
    pub fn serial_offset(&self, page: &Id) -> u32 {
        self.with_predecessors(|rows| rows.serial_offset(page))
    }

    /// Whether both pages are stored, and participants of the old page have founded the new page under the same name.
    pub fn is_renewal(&self, old: &Id, new: &Id) -> bool {
        self.page(old).zip(self.page(new)).is_some_and(|(old, new)| {
            let old = old.page();
            let new = new.page();
            old.id() != new.id() && old.name() == new.name() && is_renewal_of(old, new, self.now())
        })
    }

    /// Notes, durably, that a page takes the place of another page. `is_carried`: this machine's settings have moved.
    pub fn record_predecessor(&self, old: Id, new: Id, is_carried: bool) -> Result<(), Failure> {
        let name = self.lock_state().page_name(&new).cloned();
        let namesake = self.page(&old).filter(|page| Some(page.page().name()) == name.as_ref());
        let old_height = namesake.map(|page| page.page().height());
        let now = self.timestamp();

        self.with_predecessors(|rows| {
            let mut changed = rows.clone();
            changed.add(old, new, old_height, is_carried, now);
            if changed != *rows {
                self.store
                    .save(files::PREDECESSORS, &codec::encode(&changed.0))
                    .map_err(sentence)?;
                *rows = changed;
            }
            Ok::<(), Failure>(())
        })?;

        self.notify_secondaries(&new);
        self.on_page_choice_changed(&old);
        self.on_page_choice_changed(&new);
        Ok(())
    }

    fn with_predecessors<T>(&self, action: impl FnOnce(&mut PageReplacementTable) -> T) -> T {
        let read = || {
            let bytes = self.store.load(files::PREDECESSORS);
            PageReplacementTable(codec::decode(&bytes, bytes.len()).unwrap_or_default())
        };
        action(lock(&self.predecessors.0).get_or_insert_with(read))
    }
}

fn is_page_in_use(state: &NodeState, page: &Id) -> bool {
    let source = state.page_name(page).and_then(|name| responsible_page(state, name));
    source.is_some_and(|(id, _)| id == *page)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ids() -> [Id; 3] {
        [b"a", b"b", b"c"].map(|name| Id::hash(&[name]))
    }

    #[test]
    fn serials_rise_along_a_chain_of_successors() {
        let [a, b, c] = ids();
        let mut rows = PageReplacementTable::default();

        rows.add(a, b, Some(10), false, Timestamp(1));
        assert_eq!(rows.final_successor(&a), None);
        rows.add(a, b, Some(12), true, Timestamp(2));
        rows.add(b, c, Some(5), true, Timestamp(3));
        assert_eq!([a, b, c].map(|page| rows.serial_offset(&page)), [0, 11, 17]);
        assert_eq!([a, b, c].map(|page| rows.final_successor(&page)), [Some(c), Some(c), None]);

        let before = rows.clone();
        rows.add(b, c, Some(9), true, Timestamp(4));
        assert_eq!(rows, before);
    }

    #[test]
    fn going_back_and_forth_makes_no_circle() {
        let [a, b, _] = ids();
        let mut rows = PageReplacementTable::default();

        rows.add(a, b, Some(10), true, Timestamp(1));
        rows.add(b, a, Some(2), true, Timestamp(2));
        assert_eq!([a, b].map(|page| rows.final_successor(&page)), [None, Some(a)]);
        assert_eq!(rows.serial_offset(&a), 14);

        rows.add(a, b, Some(10), true, Timestamp(3));
        assert_eq!([a, b].map(|page| rows.final_successor(&page)), [Some(b), None]);
        assert_eq!(rows.serial_offset(&b), 25);
    }

    #[test]
    fn the_rows_are_bounded() {
        let page = |n: usize| Id::hash(&[n.to_string().as_bytes()]);
        let mut rows = PageReplacementTable::default();

        for n in 0..=ROWS_MAX {
            rows.add(page(n), page(n + 1), None, true, Timestamp(1));
        }
        assert_eq!(rows.0.len(), ROWS_MAX);
        assert!(rows.find_by_new_page(&page(1)).is_none());
    }
}
