//! A bounded look at a page: as much of it as people read at once, however large the page is.

use std::{net::IpAddr, ops::Range};

use djdns_base::key::PublicKey;
use djdns_page::{entry::Rdata, name::Owner, record::RecordType};
use serde::{Deserialize, Serialize};

use super::report::PageReport;
use crate::people::ChosenNames;

/// Which part of a page to show.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ExcerptQuery {
    /// The page's name or id.
    pub page: String,
    /// Only names that contain this text, or whose records do.
    pub find: String,
    /// Only names after this one.
    pub after: Option<Owner>,
    /// Leaves out the records that say who owns a name (G15).
    pub hides_owner_records: bool,
    /// The largest number of names, and of participants.
    pub names: usize,
    pub participants: usize,
    pub subject: ExcerptSubject,
}

impl ExcerptQuery {
    /// Requests a subject without names and participants.
    pub fn only(page: &str, subject: ExcerptSubject) -> ExcerptQuery {
        let page = page.to_owned();
        let find = String::new();
        ExcerptQuery {
            page,
            find,
            after: None,
            hides_owner_records: false,
            names: 0,
            participants: 0,
            subject,
        }
    }
}

/// The subject of an excerpt.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub enum ExcerptSubject {
    /// The page's report, names and signers.
    #[default]
    Overview,
    /// [`PageExcerpt::people`].
    People,
}

/// Which events of a page to show.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct HistoryQuery {
    pub filter: HistoryFilter,
    /// Where the previous part ended. `None` begins with the newest event.
    pub from: Option<HistoryCursor>,
    /// The largest number of events.
    pub count: usize,
    /// Whether operations come with the records that they remove and add.
    pub diff: bool,
}

/// The events that a [`HistoryQuery`] is about.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub enum HistoryFilter {
    #[default]
    All,
    /// The operations on this name and on the names below it, and the seals that have made them final.
    Name(Owner),
    /// The events that were stored within these seconds since 1970.
    During(Range<u64>),
    Forks,
}

/// A position in the history of a page. New events do not move it.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct HistoryCursor {
    /// The log that the position is in.
    pub log: u64,
    /// The remaining events have lower numbers than this.
    pub before: u64,
}

/// A part of a page.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct PageExcerpt {
    /// The page with its most powerful participants. Only in the overview.
    pub page: Option<PageReport>,

    /// Names in canonical order, as they are served.
    pub names: Vec<NameRow>,
    /// Number of further names after the last one.
    pub more: usize,
    /// Some of the participants whose seats signed the newest seal, and their number.
    pub sealed_by: Vec<PublicKey>,
    pub sealed_by_count: usize,
    /// The participants, and people who ask to take part.
    pub people: Option<ChosenNames>,
}

/// The records of a name.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NameRow {
    pub owner: Owner,
    /// Whether its newest change is served, but not final yet.
    pub soft: bool,
    pub records: Vec<RecordRow>,
    /// Number of records that are left out.
    pub more: usize,
    /// The member on whose machine its agent runs.
    pub agent_owner: Option<PublicKey>,
    /// If the name links a stored subpage with one member, as a claimed name does: the addresses that it has there.
    pub subpage_addresses: Vec<IpAddr>,
}

/// One record.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RecordRow {
    pub rtype: RecordType,
    pub ttl: u32,
    pub data: Rdata,
}
