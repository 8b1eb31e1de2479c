//! Remembers the reachable readers that have called lately, so that other readers can be referred to them (N19).
//!
//! Attackers may hold all places of a host. But honest readers keep visiting, so they are among the recent callers.

use std::collections::VecDeque;

use djdns_base::{id::Id, time::Tick};
use djdns_beacon::Beacon;

use crate::{
    book::NetworkGroup,
    limits::{RECENT_READER_RETENTION, RECENT_READERS_MAX},
};

/// Oldest first.
#[derive(Default)]
pub(crate) struct RecentReaders(VecDeque<RecentReader>);

pub(crate) struct RecentReader {
    pub beacon: Beacon,
    pub network: NetworkGroup,
    pub pages: Vec<Id>,
    pub connected_at: Tick,
}

impl RecentReaders {
    /// Keys cost nothing, so each network gets one entry.
    pub(crate) fn add(&mut self, reader: RecentReader, now: Tick) {
        if now.since(reader.connected_at) >= RECENT_READER_RETENTION {
            return;
        }

        self.0.retain(|other| {
            other.network != reader.network && other.beacon.key() != reader.beacon.key()
        });
        self.0.push_back(reader);
        if self.0.len() > RECENT_READERS_MAX {
            self.0.pop_front();
        }
    }

    pub(crate) fn beacons_for_page(&self, page: &Id, now: Tick) -> Vec<Beacon> {
        let recent =
            self.0.iter().filter(|reader| now.since(reader.connected_at) < RECENT_READER_RETENTION);
        recent
            .filter(|reader| reader.pages.contains(page))
            .map(|reader| reader.beacon.clone())
            .collect()
    }
}
