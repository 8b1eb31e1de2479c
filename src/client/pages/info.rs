//! Asks the node about one page.

use djdns_api::{
    control::calls,
    report::{PageReport, PageSummary},
};
use djdns_base::id::Id;

use crate::{Client, Result};

impl Client {
    /// A page with all its members.
    pub fn page_info(&mut self, page: &str) -> Result<PageReport> {
        self.call(calls::ReadPage { page: page.to_owned() })
    }

    /// The row of a page in lists.
    pub fn page_summary(&mut self, page: &str) -> Result<PageSummary> {
        Ok(self.call(calls::ReadPage { page: page.to_owned() })?.summary)
    }

    /// The id of the page that a name or the beginning of an id selects.
    pub(crate) fn resolve_page_id(&mut self, page: &str) -> Result<Id> {
        Ok(self.page_summary(page)?.page_id)
    }
}
