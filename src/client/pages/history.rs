//! Reads the history of a page, newest first.

use djdns_api::{
    control::calls,
    draft::PageSelector,
    excerpt::{HistoryFilter, HistoryQuery},
    history::{HistoryRow, HistoryRows},
    report::history::RowKind,
    text::change::diff::lines_to_strings,
};
use djdns_base::{id::Id, key::PublicKey, util::people::DisplayNames};

use crate::{Client, Result};

/// Options for [`Client::page_history`].
#[derive(Clone, Debug, Default)]
pub struct HistoryOptions {
    /// Include the records that each operation removes and adds.
    pub diff: bool,
    /// Return only this many of the newest events.
    pub limit: Option<usize>,
}

/// The kind of a [`HistoryEvent`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum EventKind {
    /// The page was founded.
    Founded,
    /// A change was proposed.
    Operation,
    /// A participant voted.
    Ballot,
    /// Several changes were proposed together.
    Batch,
    /// A participant named a node, or announced an absence.
    Presence,
    /// A seal made changes final.
    Seal,
    /// A seal contradicts another seal of the same height.
    Fork,
    /// The user chose between two histories.
    Decision,
    /// Any other event.
    Other,
}

/// An event in the history of a page.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct HistoryEvent {
    /// The kind of event.
    pub kind: EventKind,
    /// The id of the statement or seal.
    pub id: Id,
    /// Who signed the statement.
    pub author: Option<PublicKey>,
    /// The event in one line.
    pub summary: String,
    /// When this node stored the event, in seconds since 1970 (UTC).
    pub time: Option<u64>,
    /// The height, if the event is a seal.
    pub height: Option<u64>,
    /// With [`HistoryOptions::diff`], the removed and added records, each after `-` or `+`.
    pub diff: Vec<String>,
}

impl HistoryEvent {
    fn from_row(row: HistoryRow) -> HistoryEvent {
        let kind = match row.kind {
            RowKind::Founded => EventKind::Founded,
            RowKind::Operation => EventKind::Operation,
            RowKind::Ballot => EventKind::Ballot,
            RowKind::Batch => EventKind::Batch,
            RowKind::Presence => EventKind::Presence,
            RowKind::Seal => EventKind::Seal,
            RowKind::Fork => EventKind::Fork,
            RowKind::Decision => EventKind::Decision,
            RowKind::Jump => EventKind::Other,
        };
        HistoryEvent {
            kind,
            id: row.id,
            author: row.author,
            summary: row.summary(&DisplayNames::unnamed()),
            time: row.time.map(|time| time.0),
            height: row.seal.map(|seal| seal.height),
            diff: lines_to_strings(row.diff),
        }
    }
}

impl Client {
    /// Returns the history of a page, newest first.
    pub fn page_history(
        &mut self,
        page: &str,
        options: &HistoryOptions,
    ) -> Result<Vec<HistoryEvent>> {
        Ok(HistoryPager::new(page, options)
            .fetch_remaining(self)?
            .into_iter()
            .map(HistoryEvent::from_row)
            .collect())
    }
}

/// Events in the first part (choice: a few screens). Each further part is twice as long.
const FIRST_CHUNK_EVENTS: usize = 200;

/// Requests the events of a page in parts, newest first.
pub struct HistoryPager {
    page: PageSelector,
    next: HistoryQuery,
    /// The largest number of further events.
    left: usize,
}

impl HistoryPager {
    pub fn new(page: &str, &HistoryOptions { diff, limit }: &HistoryOptions) -> HistoryPager {
        let next = HistoryQuery { count: FIRST_CHUNK_EVENTS, diff, ..HistoryQuery::default() };
        HistoryPager { page: page.to_owned(), next, left: limit.unwrap_or(usize::MAX) }
    }

    /// Only some of the events.
    pub fn with_filter(mut self, filter: HistoryFilter) -> HistoryPager {
        self.next.filter = filter;
        self
    }

    pub fn has_more(&self) -> bool {
        self.left > 0
    }

    /// All further rows.
    pub fn fetch_remaining(&mut self, client: &mut Client) -> Result<Vec<HistoryRow>> {
        let mut rows = self.fetch_next(client)?;
        while self.has_more() {
            rows.extend(self.fetch_next(client)?);
        }
        Ok(rows)
    }

    pub fn fetch_next(&mut self, client: &mut Client) -> Result<Vec<HistoryRow>> {
        self.next.count = self.next.count.min(self.left);
        let HistoryRows { mut rows, next } =
            client.fetch_history_chunk(&self.page, self.next.clone())?;
        rows.truncate(self.left);

        self.left = if next.is_some() { self.left - rows.len() } else { 0 };
        self.next.from = next;
        self.next.count = self.next.count.saturating_mul(2);
        Ok(rows)
    }
}

impl Client {
    /// Some events of a page, newest first.
    pub fn fetch_history_chunk(&mut self, page: &str, of: HistoryQuery) -> Result<HistoryRows> {
        self.call(calls::ReadHistory { page: page.to_owned(), query: of })
    }
}
