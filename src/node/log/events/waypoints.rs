//! Waypoints: places in a log from which its rows can be read, with their numbers and the audit log's hash.
//!
//! They are a cache among the rows that the store derives from a log. A missing waypoint only makes a reader begin earlier.

use std::{collections::BTreeMap, ops::Range};

use djdns_api::{
    failure::Failure,
    history::HistoryRow,
    report::history::{Cause, RowKind},
    text::history::build_audit_row,
};
use djdns_page::codec;
use djdns_store::DerivedRows;
use serde::{Deserialize, Serialize};

use super::rows::{RowBuilder, RowContext};
use crate::{
    limits::{LOG_WAYPOINT_BYTES, LOG_WAYPOINT_ROWS},
    sentence,
};

/// The first bytes of keys. The records of proposals have the lower values.
const END_TABLE: u8 = 0x80;
/// By the number of rows before the waypoint.
const WAYPOINT_TABLE: u8 = 0x81;
/// The rows between two waypoints, by their latest time and their first number.
const SPAN_TABLE: u8 = 0x82;

/// A place before a record of a log.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Waypoint {
    /// The offset of the record's change.
    pub position: u64,
    /// The records of that change before this place.
    pub skipped: usize,
    pub context: RowContext,
    /// The hash of the last row in the audit log. `None` before the first row.
    pub chain: Option<String>,
    /// Whether `chain` is unknown, because an earlier row lacks its signers.
    pub lacks_signers: bool,
}

/// Some rows that follow each other.
#[derive(Clone, Serialize, Deserialize)]
struct RowSpan {
    numbers: Range<u64>,
    earliest: u64,
    latest: u64,
}

impl RowSpan {
    fn overlaps(&self, times: &Range<u64>) -> bool {
        self.latest >= times.start && self.earliest < times.end
    }
}

/// The end of the part of a log that was read, and the totals of its rows.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct LogEnd {
    pub waypoint: Waypoint,
    /// The position of the last stored waypoint, and the rows since.
    last_position: u64,
    span: Option<RowSpan>,
    /// The numbers of the rows of forks.
    pub forks: Vec<u64>,
    /// The rows that came with a founding on this machine.
    pub founded: usize,
    /// The rows that this machine's users have submitted, or that its node has sealed.
    pub made_here: usize,
}

impl LogEnd {
    /// Whether a waypoint is due before the next record, which is in the change at `position`.
    pub(super) fn needs_waypoint(&self, builder: &RowBuilder<'_>, position: u64) -> bool {
        let counted = self.span.as_ref().map_or(0, |span| span.numbers.end - span.numbers.start);
        let is_far = counted + builder.rows.len() as u64 >= LOG_WAYPOINT_ROWS
            || position - self.last_position >= LOG_WAYPOINT_BYTES;
        is_far && builder.is_settled()
    }

    /// Takes the builder's rows, and moves to the place after them.
    pub(super) fn advance(&mut self, builder: &mut RowBuilder<'_>, position: u64, skipped: usize) {
        self.waypoint.position = position;
        self.waypoint.skipped = skipped;
        self.waypoint.context = builder.context.clone();
        self.waypoint.lacks_signers |= builder.lacks_signers;
        builder.rows.drain(..).for_each(|row| self.count_row(&row));
    }

    fn count_row(&mut self, row: &HistoryRow) {
        if !self.waypoint.lacks_signers {
            self.waypoint.chain = Some(build_audit_row(row, self.waypoint.chain.as_deref()).chain);
        }

        let time = row.seconds();
        let empty = RowSpan { numbers: row.number..row.number, earliest: time, latest: time };
        let span = self.span.get_or_insert(empty);
        span.numbers.end = row.number + 1;
        span.earliest = span.earliest.min(time);
        span.latest = span.latest.max(time);

        if row.kind == RowKind::Fork {
            self.forks.push(row.number);
        }
        match Cause::parse(&row.cause) {
            Some(Cause::Founded) => self.founded += 1,
            Some(Cause::Submitted | Cause::Sealed) => self.made_here += 1,
            _ => {}
        }
    }
}

/// The waypoints of one log.
pub(super) struct Waypoints<'s> {
    rows: DerivedRows<'s>,
    unsaved: BTreeMap<Vec<u8>, Option<Vec<u8>>>,
}

impl<'s> Waypoints<'s> {
    pub(super) fn new(rows: DerivedRows<'s>) -> Waypoints<'s> {
        Waypoints { rows, unsaved: BTreeMap::new() }
    }

    pub(super) fn load_end(&self) -> Result<LogEnd, Failure> {
        let bytes = self.rows.get(&build_key(END_TABLE, &[])).map_err(sentence)?;
        Ok(bytes.and_then(|bytes| rmp_serde::from_slice(&bytes).ok()).unwrap_or_default())
    }

    /// Makes the present end a waypoint.
    pub(super) fn add(&mut self, end: &mut LogEnd) {
        let key = build_key(WAYPOINT_TABLE, &[end.waypoint.context.count]);
        self.unsaved.insert(key, Some(codec::encode(&end.waypoint)));
        end.last_position = end.waypoint.position;

        if let Some(span) = end.span.take() {
            let key = build_key(SPAN_TABLE, &[span.latest, span.numbers.start]);
            self.unsaved.insert(key, Some(codec::encode(&span)));
        }
    }

    /// Whether the stored waypoints reach this position. The node drops them when it has to fold its records again.
    fn reach(&self, position: u64) -> bool {
        self.load_end().is_ok_and(|end| end.waypoint.position >= position)
    }

    /// Stores the waypoints that were added since the position `start`, together with the end.
    pub(super) fn save(&mut self, start: u64, end: &LogEnd) {
        let _one_at_a_time = self.rows.lock_writer();
        let mut rows = std::mem::take(&mut self.unsaved);
        rows.insert(build_key(END_TABLE, &[]), Some(codec::encode(end)));

        if self.reach(start)
            && !self.reach(end.waypoint.position)
            && let Err(error) = self.rows.write(&rows)
        {
            tracing::debug!("cannot store the waypoints of a log: {error}");
        }
    }

    /// The last waypoint before the row with this number.
    pub(super) fn find_before(&self, number: u64) -> Result<Waypoint, Failure> {
        let from = build_key(WAYPOINT_TABLE, &[0]);
        let to = build_key(WAYPOINT_TABLE, &[number]);
        let found = self.rows.scan(&from, &to, true, 1).map_err(sentence)?.pop();
        Ok(found.and_then(|(_, bytes)| rmp_serde::from_slice(&bytes).ok()).unwrap_or_default())
    }

    /// A range of numbers that has all rows with these times. A clock can be set back, so it may have other rows too.
    pub(super) fn find_numbers_during(
        &self,
        times: &Range<u64>,
        end: &LogEnd,
    ) -> Result<Range<u64>, Failure> {
        let all = 1..end.waypoint.context.count + 1;
        let from = build_key(SPAN_TABLE, &[times.start]);
        let to = build_key(SPAN_TABLE, &[u64::MAX, u64::MAX]);
        let mut spans = Vec::from_iter(end.span.clone());
        for (_, bytes) in self.rows.scan(&from, &to, false, usize::MAX).map_err(sentence)? {
            let Ok(span) = rmp_serde::from_slice(&bytes) else { return Ok(all) };
            spans.push(span);
        }
        if !self.reach(end.waypoint.position) {
            return Ok(all);
        }

        spans.retain(|span| span.overlaps(times));
        let first = spans.iter().map(|span| span.numbers.start).min().unwrap_or(all.end);
        let after = spans.iter().map(|span| span.numbers.end).max().unwrap_or(all.end);
        Ok(first..after.min(all.end))
    }
}

fn build_key(table: u8, numbers: &[u64]) -> Vec<u8> {
    std::iter::once(table).chain(numbers.iter().flat_map(|number| number.to_be_bytes())).collect()
}
