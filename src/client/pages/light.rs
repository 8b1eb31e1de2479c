//! Light copies: pages of which this node fetches only the parts that queries need.

use djdns_api::{control::calls, light::LightCopyReport, page::PageCopyState};
use djdns_base::id::Id;
use djdns_page::name::Name;

use crate::{
    Client, ClientError, Result, TrustedPage, keys::ring::Keyring, pages::anchor::check_name,
    participant,
};

/// A light copy of a page: its newest seal, and the buckets of names that queries needed.
///
/// It answers DNS queries. Voting, proposing and listing its names need the whole page.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct LightCopy {
    /// The name of the page.
    pub name: Name,
    /// The id of the page.
    pub id: Id,
    /// The height of its newest seal.
    pub height: u64,
    /// The number of stored buckets.
    pub buckets: usize,
    /// The number of entries in these buckets.
    pub entries: usize,
    /// The estimated number of entries of the whole page, if it is known yet.
    pub page_entries: Option<u64>,
    /// Whether its answers may be out of date.
    pub is_stale: bool,
}

impl Client {
    /// The light copies of this node. [`Client::pages`] lists only whole pages.
    pub fn light_copies(&mut self) -> Result<Vec<LightCopy>> {
        let copy = |report: LightCopyReport| LightCopy {
            name: report.summary.name,
            id: report.summary.page_id,
            height: report.summary.height,
            buckets: report.light.buckets,
            entries: report.summary.entries,
            page_entries: report.light.page_entries,
            is_stale: report.summary.stale,
        };
        Ok(self.light_copy_reports(None)?.into_iter().map(copy).collect())
    }

    /// All light copies, or the copy of one page.
    pub fn light_copy_reports(&mut self, page: Option<&str>) -> Result<Vec<LightCopyReport>> {
        let reports = self.call(calls::ListLightCopies { page: page.map(str::to_owned) })?;
        if !reports.is_empty() {
            self.send_own_keys_to_node();
        }
        Ok(reports)
    }

    /// Sends the user's public keys to the node, so that it fetches the user's pages whole (N12). A failure does not
    /// concern the running command, and a later command sends the keys again.
    pub(crate) fn send_own_keys_to_node(&mut self) {
        let (own, _) = Keyring::open(self).and_then(|ring| ring.load_all()).unwrap_or_default();
        let keys: Vec<_> = own.iter().map(|key| key.file.public().raw()).collect();
        if keys.is_empty() {
            return;
        }

        if let Err(error) = self.call(calls::ReportOwnKeys { keys }) {
            tracing::debug!(%error, "the node has not stored the user's keys");
        }
    }

    /// [`Client::trust_page`] with a light copy. A page that is stored whole stays whole.
    pub fn trust_light_copy(
        &mut self,
        name: &Name,
        page: Id,
        replace: bool,
    ) -> Result<TrustedPage> {
        self.allow_creating_data_dir();
        check_name(name)?;
        let (before, copy) = self.call(calls::ChooseLightCopy { name: name.clone(), page })?;
        if let Some(copy) = copy {
            self.show_note(copy.message());
        }
        let trusted = self.trust_page(name, page, replace);
        if trusted.is_err() {
            // The first error is the one to report.
            let _ = self.call(calls::RestoreCopyChoice { page, is_light: before });
        }
        trusted
    }

    /// Changes a page to a light copy, or to the whole page. Returns what the node has now.
    pub(super) fn set_light_copy(&mut self, page: &str, is_light: bool) -> Result<PageCopyState> {
        if is_light
            && participant::own_participant_keys(self, page).is_ok_and(|keys| !keys.is_empty())
        {
            return Err(ClientError::refused(format!(
                "{page} stays whole: you are a participant, and voting needs the whole page"
            )));
        }
        self.call(calls::ChangeCopy { page: page.to_owned(), is_light })
    }
}
