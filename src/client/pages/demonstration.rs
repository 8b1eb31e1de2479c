//! Starts the demonstration again, and tells the user once that an update has stopped it.

use djdns_api::control::calls;
use djdns_page::name::Name;

use crate::{Client, Result, TrustedPage};

impl Client {
    /// Makes the demonstration answer, beside the real pages. A real root page is replaced only with consent.
    pub fn start_demonstration(&mut self, replace: bool) -> Result<TrustedPage> {
        self.allow_creating_data_dir();
        let root = self.call(calls::PrepareDemonstration)?;
        self.trust_page(&Name::root(), root, replace)
    }

    /// Whether the node has stopped the demonstration of an earlier version, and the user has not been told. It is true once.
    pub fn take_demonstration_notice(&mut self) -> bool {
        self.call_if_possible(calls::TakeDemonstrationNotice).unwrap_or(false)
    }
}
