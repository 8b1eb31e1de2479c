//! The log of a page as numbered rows, for `djdns audit` and the events of `djdns page history`.
//!
//! A row's number and its hash depend on all rows before it. So the node stores [`waypoints`] as the log grows, and a reader begins at
//! the last waypoint before the rows that it wants. Only the signers of a seal with more than 1,000 seats need the log from its start.

mod by_name;
mod rows;
mod sealed_nodes;
mod waypoints;

use std::{
    collections::HashMap,
    ops::{ControlFlow, Range},
};

use djdns_api::{
    failure::Failure,
    history::{HistoryRow, HistoryRowContents},
    report::history::{AuditRow, RowKind},
    text::history::build_audit_row,
};
use djdns_base::id::Id;
use djdns_governance::seal::SealRecord;
use djdns_store::{Cursor, Record};

pub use self::by_name::read_name_rows;
use self::{
    rows::{RowBuilder, build_statement_row},
    waypoints::{LogEnd, Waypoint, Waypoints},
};
use crate::{Node, limits::RECORDS_BACKLOG_BYTES, sentence};

/// The rows of a page's log, as far as it was written when it was opened. The first row has the number 1.
pub struct EventLog<'n> {
    source: LogSource<'n>,
    waypoints: Waypoints<'n>,
    end: LogEnd,
}

impl<'n> EventLog<'n> {
    /// Brings the waypoints up to the end of the log.
    ///
    /// # Errors
    /// [`Failure`] when the log cannot be read.
    pub fn open(node: &'n Node, page: Id) -> Result<EventLog<'n>, Failure> {
        let mut waypoints = Waypoints::new(node.store.derived_rows(&page).map_err(sentence)?);
        let source = LogSource { node, page, bytes: node.store.bytes(&page).unwrap_or(0) };

        // This drops the rows that an earlier version has left of another log.
        node.records(&page)?;
        let mut end = waypoints.load_end()?;
        if end.waypoint.position >= source.bytes {
            return Ok(EventLog { source, waypoints, end });
        }

        let find_seal = |height| source.find_seal(height);
        let start = end.waypoint.clone();
        let mut builder = RowBuilder::new(start.context.clone(), &find_seal);
        source.read(&start, &mut |position, skipped, record| {
            if end.needs_waypoint(&builder, position) {
                end.advance(&mut builder, position, skipped);
                waypoints.add(&mut end);
            }
            builder.add_record(record).map(ControlFlow::Continue)
        })?;
        end.advance(&mut builder, source.bytes, 0);

        if builder.is_settled() {
            waypoints.save(start.position, &end);
        }
        Ok(EventLog { source, waypoints, end })
    }

    /// The numbers of all rows.
    pub fn numbers(&self) -> Range<u64> {
        1..self.end.waypoint.context.count + 1
    }

    /// A range of numbers that has all rows that were stored at these times. It may have other rows too.
    ///
    /// # Errors
    /// [`Failure`] when the waypoints cannot be read.
    pub fn find_numbers_during(&self, times: &Range<u64>) -> Result<Range<u64>, Failure> {
        self.waypoints.find_numbers_during(times, &self.end)
    }

    /// The numbers of the rows of forks, lowest first.
    pub fn fork_numbers(&self) -> &[u64] {
        &self.end.forks
    }

    /// The number of rows that this machine's users or its node have made. The program itself founds a demonstration.
    pub fn count_own_rows(&self, is_demonstration: bool) -> usize {
        self.end.made_here + if is_demonstration { 0 } else { self.end.founded }
    }

    /// The rows with these numbers, oldest first.
    ///
    /// # Errors
    /// [`Failure`] when the log cannot be read.
    pub fn read_rows(&self, numbers: Range<u64>) -> Result<Vec<HistoryRow>, Failure> {
        if numbers.is_empty() {
            return Ok(Vec::new());
        }

        let start = self.waypoints.find_before(numbers.start)?;
        let mut rows = match self.source.build_rows_from(&start, numbers.end)? {
            Some(rows) => rows,
            None => self.source.build_rows_from_start(numbers.end)?,
        };
        rows.retain(|row| numbers.contains(&row.number));
        self.source.describe_applied(&mut rows);
        Ok(rows)
    }

    /// The rows of the audit log with these numbers, oldest first.
    ///
    /// # Errors
    /// [`Failure`] when the log cannot be read.
    pub fn read_audit_rows(&self, numbers: Range<u64>) -> Result<Vec<AuditRow>, Failure> {
        if numbers.is_empty() {
            return Ok(Vec::new());
        }

        let start = self.waypoints.find_before(numbers.start)?;
        let mut rows = None;
        if !start.lacks_signers {
            rows = self.source.build_rows_from(&start, numbers.end)?;
        }
        let (rows, mut chain) = match rows {
            Some(rows) => (rows, start.chain),
            None => (self.source.build_rows_from_start(numbers.end)?, None),
        };

        let mut audited = Vec::new();
        for row in &rows {
            let row = build_audit_row(row, chain.as_deref());
            chain = Some(row.chain.clone());
            if numbers.contains(&row.number) {
                audited.push(row);
            }
        }
        Ok(audited)
    }
}

/// Extends the waypoints of a log that has grown enough, so that no reader has much to catch up with.
pub(crate) fn extend_waypoints(node: &Node, page: Id) -> Result<(), Failure> {
    let end = Waypoints::new(node.store.derived_rows(&page).map_err(sentence)?).load_end()?;
    if node.store.bytes(&page).unwrap_or(0).abs_diff(end.waypoint.position) >= RECORDS_BACKLOG_BYTES
    {
        EventLog::open(node, page)?;
    }
    Ok(())
}

/// Takes a record with the position of its change, and the number of records before it in that change.
type RecordVisitor<'a> = &'a mut dyn FnMut(u64, usize, &Record) -> Result<ControlFlow<()>, Failure>;

/// The first `bytes` of a page's log.
#[derive(Clone, Copy)]
struct LogSource<'n> {
    node: &'n Node,
    page: Id,
    bytes: u64,
}

impl LogSource<'_> {
    fn read(&self, start: &Waypoint, visit: RecordVisitor<'_>) -> Result<(), Failure> {
        let mut result = Ok(());
        let changes = Cursor::at(start.position)..Cursor::at(self.bytes);
        let read = self.node.store.read_range(&self.page, changes, &mut |change, nth, record| {
            if change.offset() == start.position && nth < start.skipped {
                return ControlFlow::Continue(());
            }
            visit(change.offset(), nth, &record).unwrap_or_else(|failure| {
                result = Err(failure);
                ControlFlow::Break(())
            })
        });
        read.map_err(sentence)?;
        result
    }

    /// The rows from a waypoint up to the number `end`. `None` if their signers depend on earlier records.
    fn build_rows_from(
        &self,
        start: &Waypoint,
        end: u64,
    ) -> Result<Option<Vec<HistoryRow>>, Failure> {
        let find_seal = |height| self.find_seal(height);
        let mut builder = RowBuilder::new(start.context.clone(), &find_seal);
        self.feed(&mut builder, start, end)?;
        Ok((!builder.lacks_signers).then_some(builder.rows))
    }

    fn build_rows_from_start(&self, end: u64) -> Result<Vec<HistoryRow>, Failure> {
        let find_seal = |height| self.find_seal(height);
        let mut builder = RowBuilder::with_all_signers(&find_seal);
        self.feed(&mut builder, &Waypoint::default(), end)?;
        Ok(builder.rows)
    }

    fn feed(
        &self,
        builder: &mut RowBuilder<'_>,
        start: &Waypoint,
        end: u64,
    ) -> Result<(), Failure> {
        self.read(start, &mut |_, _, record| {
            builder.add_record(record)?;
            let has_all = builder.context.count + 1 >= end && builder.is_settled();
            if has_all || builder.lacks_signers {
                return Ok(ControlFlow::Break(()));
            }
            Ok(ControlFlow::Continue(()))
        })
    }

    fn find_seal(&self, height: u64) -> Result<Option<SealRecord>, Failure> {
        let entry = self.node.records(&self.page)?.seal(height)?;
        Ok(entry.and_then(|entry| self.node.stored_seal(&self.page, &entry.id)))
    }

    /// Fills in the statements that the seals among these rows have applied. Most of them are among the rows too.
    fn describe_applied(&self, rows: &mut [HistoryRow]) {
        let mut earlier: HashMap<Id, HistoryRowContents> = HashMap::new();
        for row in rows {
            if matches!(row.kind, RowKind::Operation | RowKind::Presence) {
                earlier.insert(row.id, row.contents.clone());
            }

            for (id, applied) in row.seal.iter_mut().flat_map(|seal| &mut seal.applied) {
                let contents = earlier.remove(id).or_else(|| {
                    let statement = self.node.stored_statement(&self.page, id)?;
                    Some(build_statement_row(&statement).contents)
                });
                *applied = match contents {
                    Some(HistoryRowContents::Presence(presence)) => {
                        HistoryRowContents::SealedPresence(presence)
                    }
                    other => other.unwrap_or(HistoryRowContents::Unknown),
                };
            }
        }
    }
}
