//! Asks the node about one page.

use djdns_base::id::Id;

use crate::{
    api::report::{PageReport, PageSummary},
    client::{Client, Result},
    control::calls,
};

impl Client {
    /// A page with all its members.
    pub(crate) fn page_info(&mut self, page: &str) -> Result<PageReport> {
        self.call(calls::ReadPage { page: page.to_owned() })
    }

    /// The row of a page in lists.
    pub(crate) fn page_summary(&mut self, page: &str) -> Result<PageSummary> {
        Ok(self.call(calls::ReadPage { page: page.to_owned() })?.summary)
    }

    /// The id of the page that a name or the beginning of an id selects.
    pub(crate) fn resolve_page_id(&mut self, page: &str) -> Result<Id> {
        Ok(self.page_summary(page)?.page_id)
    }
}
