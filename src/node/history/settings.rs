//! The user's settings for history, and the pages whose logs have to be measured (N13).

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::id::Id;
use djdns_store::{Store, files};

/// The user's settings for the history of pages, and which logs have grown.
#[derive(Default)]
pub struct HistorySettings {
    /// Whether each page keeps its whole history.
    pub(super) is_whole: BTreeMap<Id, bool>,
    /// The pages that have changed since their logs were measured.
    pub(super) changed: BTreeSet<Id>,
    /// Whether a thread shortens logs.
    pub(super) is_busy: bool,
}

impl HistorySettings {
    /// Reads lines of page id and `whole` or `recent`.
    pub fn open(store: &Store) -> HistorySettings {
        let line = |line: &str| {
            let (page, word) = line.split_once(' ')?;
            Some((Id::from_hex(page)?, word != "recent"))
        };
        let is_whole =
            String::from_utf8_lossy(&store.load(files::HISTORY)).lines().filter_map(line).collect();
        HistorySettings { is_whole, ..HistorySettings::default() }
    }

    pub(crate) fn has_setting(&self, page: &Id) -> bool {
        self.is_whole.contains_key(page)
    }

    pub(crate) fn record_log_growth(&mut self, page: Id) {
        self.changed.insert(page);
    }
}
