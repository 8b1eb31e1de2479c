//! Sends the contents, the bundle or the snapshot of a page in parts.

use djdns_api::{
    control::calls::{ExportBundle, ExportSnapshot, ReadContents},
    failure::Failure,
    page::BundlePart,
};
use djdns_base::util::message::message;
use djdns_governance::Governance;
use djdns_node::{Node, export_snapshot::RecordIterator};
use djdns_page::entry::Rdata;

use super::{reading::PageContentsCursor, registry::Handlers, session_state::Transfer};
use crate::limits::CONTROL_PART_BYTES;

/// What a client is reading in parts.
#[derive(Default)]
struct ExportState {
    contents: Option<PageContentsCursor>,
    /// The rest of a snapshot.
    snapshot: Option<RecordIterator>,
    /// The log that is being exported as a bundle, by its id.
    bundled_log: Option<u64>,
}

pub(crate) fn register(handlers: &mut Handlers) {
    // All parts come from the same state. A client that reads a part again gets it from the page as it is now.
    handlers.add(|cx, ReadContents { page: selector, height, after }| {
        cx.api.fetch_linked_pages(&selector)?;

        let continues =
            |cursor: &PageContentsCursor| cursor.continues_at(&selector, height, after.as_ref());
        let mut cursor =
            match cx.session.transfer::<ExportState>().contents.take().filter(continues) {
                Some(cursor) => cursor,
                None => {
                    let mut page = cx.node.select(&selector)?;
                    if let Some(height) = height {
                        page = cx.node.page_at(&page, height, cx.progress)?;
                    }
                    PageContentsCursor::new(selector, height, &page, after.as_ref())
                }
            };

        let part = cursor.read_next_part();
        let has_more = !cursor.is_done();
        cx.session.transfer::<ExportState>().contents = has_more.then_some(cursor);
        Ok((part, has_more))
    });
    handlers.add(|cx, ExportBundle { page, from }| {
        cx.session.transfer::<ExportState>().next_bundle_part(
            cx.node,
            &cx.api.select_or_fetch_page(&page)?,
            from,
        )
    });
    handlers.add(|cx, ExportSnapshot { page, from }| {
        cx.session.transfer::<ExportState>().next_snapshot_part(
            cx.node,
            &cx.api.select_or_fetch_page(&page)?,
            from,
        )
    });
}

impl Transfer for ExportState {
    fn is_unfinished(&self) -> bool {
        self.contents.is_some() || self.snapshot.is_some() || self.bundled_log.is_some()
    }
}

impl ExportState {
    /// A part of a bundle. All parts have to come from one log.
    fn next_bundle_part(
        &mut self,
        node: &Node,
        page: &Governance,
        from: u64,
    ) -> Result<BundlePart, Failure> {
        let id = page.page().id();
        let log_id = || node.log_id(&id);
        let first = self.bundled_log.filter(|_| from > 0).map_or_else(log_id, Ok)?;
        let part = node.read_bundle_part(&id, from, CONTROL_PART_BYTES);
        if log_id()? != first {
            return Err(Failure::refused(
                message!("the page's log was rewritten while it was exported")
                    .step("Run the command again"),
            ));
        }
        let has_more = matches!(part, Ok((_, Some(_))));
        self.bundled_log = has_more.then_some(first);
        part
    }

    /// The next part of a bundle without history. All parts come from the same state.
    fn next_snapshot_part(
        &mut self,
        node: &Node,
        page: &Governance,
        from: u64,
    ) -> Result<BundlePart, Failure> {
        let mut rest = match self.snapshot.take() {
            Some(rest) if from > 0 => rest,
            // A page without a seal has no history to leave out.
            _ if page.page().height() == 0 => {
                return node.read_bundle_part(&page.page().id(), from, CONTROL_PART_BYTES);
            }
            _ if from == 0 => node.export_snapshot(page)?,
            _ => return Err(Failure::refused("the page changed during its export: try again")),
        };
        let mut records = Vec::new();
        let mut bytes = 0;
        while bytes < CONTROL_PART_BYTES {
            let Some(record) = rest.next() else { return Ok((records, None)) };
            bytes += record.bytes.len();
            records.push((record.kind, Rdata(record.bytes.into())));
        }
        self.snapshot = Some(rest);
        Ok((records, from.checked_add(1)))
    }
}
