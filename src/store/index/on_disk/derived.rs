//! The [derived rows](crate::derived) of all pages, in one tree of the database. Each key begins with the id of its page.
//!
//! Version 0.10 does not know this tree, and leaves it as it is.

use std::collections::BTreeMap;

use djdns_base::id::Id;

use super::{
    FORMAT_KEY, IndexFault, SledIndex, catch_sled_panic, decode_page_key, unsupported_error,
    with_timer_slack,
};

/// A key without its page, and a value.
pub(crate) type DerivedRow = (Vec<u8>, Vec<u8>);

/// The format of an index in which a row was unreadable. The next opening rebuilds it.
const DAMAGED_FORMAT: &[u8] = b"damaged";

impl SledIndex {
    pub(crate) fn get_derived(&self, page: &Id, key: &[u8]) -> Result<Option<Vec<u8>>, IndexFault> {
        let get = || Ok(self.derived.get(key_in_page(page, key))?.map(|value| value.to_vec()));
        catch_sled_panic(get).inspect_err(|_| self.mark_as_damaged())
    }

    pub(crate) fn scan_derived(
        &self,
        page: &Id,
        from: &[u8],
        to: &[u8],
        is_backwards: bool,
        limit: usize,
    ) -> Result<Vec<DerivedRow>, IndexFault> {
        let scan = || {
            let mut range = self.derived.range(key_in_page(page, from)..key_in_page(page, to));
            let mut rows = Vec::new();
            while rows.len() < limit
                && let Some(row) = if is_backwards { range.next_back() } else { range.next() }
            {
                let (key, value) = row?;
                rows.push((key[size_of::<Id>()..].to_vec(), value.to_vec()));
            }
            Ok(rows)
        };
        catch_sled_panic(scan).inspect_err(|_| self.mark_as_damaged())
    }

    pub(crate) fn write_derived(
        &self,
        page: &Id,
        changes: &BTreeMap<Vec<u8>, Option<Vec<u8>>>,
    ) -> Result<(), IndexFault> {
        self.write_and_schedule_flush(&|| {
            let mut batch = sled::Batch::default();
            for (key, value) in changes {
                match value {
                    Some(value) => batch.insert(key_in_page(page, key), &value[..]),
                    None => batch.remove(key_in_page(page, key)),
                }
            }
            self.derived.apply_batch(batch)
        })
    }

    /// Removes the rows of a page, the lowest key first.
    pub(crate) fn remove_derived(&self, page: &Id) -> Result<(), IndexFault> {
        self.write_and_schedule_flush(&|| {
            for row in self.derived.scan_prefix(page.as_bytes()) {
                self.derived.remove(row?.0)?;
            }
            Ok(())
        })
    }

    /// The pages that have rows. It reads one row of each.
    pub(crate) fn pages_with_derived_rows(&self) -> Result<Vec<Id>, IndexFault> {
        catch_sled_panic(|| {
            let mut pages = Vec::new();
            let mut below = self.derived.last()?;
            while let Some((key, _)) = below {
                let page = key.get(..size_of::<Id>()).and_then(decode_page_key);
                let page = page.ok_or_else(|| unsupported_error("a derived row has no page"))?;
                below = self.derived.get_lt(page.as_bytes())?;
                pages.push(page);
            }
            Ok(pages)
        })
    }

    /// An opening reads few of these rows, so it would not notice the damage.
    fn mark_as_damaged(&self) {
        // If this fails too, the rows are in memory after the same fault in each process.
        let _ = catch_sled_panic(|| {
            with_timer_slack(|| {
                self.db.insert(FORMAT_KEY, DAMAGED_FORMAT)?;
                self.db.flush()
            })
        });
    }
}

fn key_in_page(page: &Id, key: &[u8]) -> Vec<u8> {
    [&page.as_bytes()[..], key].concat()
}
