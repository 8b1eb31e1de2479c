//! Reads the contents of a page in parts.

use djdns_api::{draft::PageSelector, page::PageEntriesChunk};
use djdns_governance::{Governance, RatifiedSets};
use djdns_page::{
    name::{Name, Owner},
    zonefile::{Neighbours, servers_of},
};

use crate::limits::CONTROL_PART_BYTES;

/// A page as it was when a client began to read it. Its records are decoded part by part.
pub(crate) struct PageContentsCursor {
    /// By which the client names the page.
    selector: PageSelector,
    /// The height that the client requested; none for the page as it is served.
    height: Option<u64>,
    name: Name,
    serial: u64,
    names: Neighbours<RatifiedSets>,
    /// The index of the next name.
    next: usize,
}

impl PageContentsCursor {
    /// Begins after this owner, or with the first.
    pub(crate) fn new(
        selector: PageSelector,
        height: Option<u64>,
        page: &Governance,
        after: Option<&Owner>,
    ) -> PageContentsCursor {
        let name = page.page().name().clone();
        let serial = page.page().height();
        let servers = |entry: &RatifiedSets| servers_of(&entry.sets());
        let names = Neighbours::new(&name, page.outline(), &servers);
        let next = after.map_or(0, |after| names.after(after));
        PageContentsCursor { selector, height, name, serial, names, next }
    }

    /// Whether the next part belongs to this page and height and follows this owner.
    pub(crate) fn continues_at(
        &self,
        selector: &PageSelector,
        height: Option<u64>,
        after: Option<&Owner>,
    ) -> bool {
        let last =
            self.next.checked_sub(1).and_then(|last| self.names.get(last)).map(|(owner, _)| owner);
        (selector, height) == (&self.selector, self.height) && last == after
    }

    /// The next part.
    pub(crate) fn read_next_part(&mut self) -> PageEntriesChunk {
        let mut entries = Vec::new();
        let mut refused = Vec::new();
        let mut bytes = 0;
        while bytes <= CONTROL_PART_BYTES
            && let Some((owner, entry)) = self.names.get(self.next)
        {
            let sets = entry.sets().into_vec();
            bytes += owner.wire().len();
            for set in &sets {
                for (nth, rdata) in set.rdata.iter().enumerate() {
                    bytes += rdata.0.len() + 16;
                    if self.names.refuse(self.next, set.rtype, nth) {
                        refused.push((entries.len(), set.rtype, nth));
                    }
                }
            }
            entries.push((owner.clone(), sets));
            self.next += 1;
        }
        PageEntriesChunk { name: self.name.clone(), serial: self.serial, entries, refused }
    }

    /// Whether there is no further part.
    pub(crate) fn is_done(&self) -> bool {
        self.next >= self.names.name_count()
    }
}
