//! Sets how often and how much of a page is synchronized (N8).

use djdns_api::{
    control::calls,
    page::{PageCopyState, WishChange},
    report::FollowReport,
};
use djdns_base::id::Id;
use djdns_sync::Pace;

use crate::{Client, Result};

/// Changes for [`Client::follow_page`]. `None` keeps a setting.
#[derive(Clone, Debug, Default)]
pub struct FollowOptions {
    /// When the page is updated.
    pub pace: Option<Pace>,
    /// The size in bytes above which updates stop. 0 removes the limit.
    pub max_size: Option<u64>,
    /// The bandwidth for updates in bytes per second. 0 removes the limit.
    pub max_rate: Option<u64>,
    /// Whether this node announces in the DHT that it has the page.
    pub announce: Option<bool>,
    /// True: keep only a light copy, and delete the whole page here. False: fetch the whole page.
    pub light: Option<bool>,
}

/// How this machine updates its copy of a page.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct FollowSettings {
    /// The page id.
    pub page: Id,
    /// When the page is updated.
    pub pace: Pace,
    /// The size in bytes above which updates stop.
    pub max_size: Option<u64>,
    /// The bandwidth for updates in bytes per second.
    pub max_rate: Option<u64>,
    /// Whether this node announces in the DHT that it has the page.
    pub is_announced: bool,
}

impl Client {
    /// Sets whether this machine keeps the whole history of a page, or only the recent part. `None` returns to the default.
    /// Returns whether the whole history is kept from here on.
    pub fn keep_history(&mut self, page: &str, is_whole: Option<bool>) -> Result<bool> {
        self.call(calls::KeepHistory { page: page.to_owned(), is_whole })
    }

    /// Changes how a page is updated, and returns the settings. Default options change nothing.
    pub fn follow_page(&mut self, page: &str, options: &FollowOptions) -> Result<FollowSettings> {
        let (report, _) = self.follow_with_report(page, options)?;
        Ok(FollowSettings {
            page: report.page_id,
            pace: report.pace,
            max_size: report.bytes_max,
            max_rate: report.bytes_per_second_max,
            is_announced: report.announced,
        })
    }

    /// Also returns which copy the node has after [`FollowOptions::light`].
    pub fn follow_with_report(
        &mut self,
        page: &str,
        options: &FollowOptions,
    ) -> Result<(FollowReport, Option<PageCopyState>)> {
        let FollowOptions { pace, max_size, max_rate, announce, light } = *options;
        // A refused light copy must change no setting. The whole page is fetched last, with the new settings.
        let mut copy =
            (light == Some(true)).then(|| self.set_light_copy(page, true)).transpose()?;
        // The node announces a light copy only after it was asked to fetch the whole page.
        let announces_last = light == Some(false) && announce == Some(true);
        let announce = announce.filter(|_| !announces_last);
        let change =
            WishChange { pace, bytes_max: max_size, bytes_per_second_max: max_rate, announce };
        let mut report = self.call(calls::FollowPage { page: page.to_owned(), change })?;
        if light == Some(false) {
            copy = Some(self.set_light_copy(page, false)?);
        }
        if announces_last {
            let change = WishChange { announce: Some(true), ..WishChange::default() };
            report = self.call(calls::FollowPage { page: page.to_owned(), change })?;
        }
        Ok((report, copy))
    }
}
