//! Checks an export that was made before this machine filled a hole in the page's history (N18).
//!
//! The fetched seals and statements take the place of the snapshot's row, so all later rows get other numbers and hashes. Each row
//! of the file is therefore compared with the log by its contents, and the file's hashes are computed again.
//!
//! The text of the snapshot's own row cannot be checked. In rare cases the new log drops a statement that had ended inside the hole, and
//! an earlier export with that statement is reported as altered.

use std::collections::HashMap;

use djdns_api::report::history::{AuditRow, Cause, RowKind};
use djdns_base::time;

use super::{AuditFormat, strip_row_prefix};

/// The numbers of the file's first and last row, or how the file differs. `None` if no filled hole explains a difference.
pub(super) fn verify_pre_backfill_export(
    rows: &[AuditRow],
    body: &str,
    format: AuditFormat,
) -> Option<Result<(u64, u64), String>> {
    let mut walk = ExportMatcher::new(rows);
    let result = walk.compare_export(body, format);
    walk.is_older.then_some(result)
}

/// Follows the rows of a file through the log.
struct ExportMatcher<'a> {
    rows: &'a [AuditRow],
    /// The places of the rows that have filled a hole, and that the file has not had yet.
    fetched: HashMap<&'a str, usize>,
    /// The place of the row that the file has to have next. `None` at its beginning.
    next: Option<usize>,
    /// Whether the file has shown that it is older than a filled hole.
    is_older: bool,
}

impl<'a> ExportMatcher<'a> {
    fn new(rows: &'a [AuditRow]) -> ExportMatcher<'a> {
        let mut fetched = HashMap::new();
        for (place, row) in rows.iter().enumerate() {
            if is_backfilled(row) {
                fetched.insert(row.id.as_str(), place);
            }
        }
        ExportMatcher { rows, fetched, next: None, is_older: false }
    }

    fn compare_export(&mut self, body: &str, format: AuditFormat) -> Result<(u64, u64), String> {
        let mut first = None;
        let mut previous: Option<AuditRow> = None;

        for line in body.split_inclusive('\n') {
            let due = previous.as_ref().map(|row| row.number.saturating_add(1));
            let Some(filed) = parse_row(line.trim_end(), format) else {
                return Err(format!("row {} is altered", due.unwrap_or(1)));
            };
            if let Some(due) = due.filter(|due| *due != filed.number) {
                return Err(format!("row {due} is missing or out of order"));
            }

            let number = filed.number;
            let Some(mut expected) = self.next_expected_row(&filed) else {
                return Err(format!("row {number} is altered, or a row before it is missing"));
            };

            // The hash of a first row can cover rows that the file does not have.
            if self.is_older {
                expected.number = number;
                expected.chain = match &previous {
                    None if number > 1 => filed.chain,
                    previous => expected.chained_to(previous.as_ref()),
                };
            }
            if strip_row_prefix(line, &expected, format) != Some("") {
                return Err(format!("row {number} is altered"));
            }

            first.get_or_insert(number);
            previous = Some(expected);
        }

        let last = previous.map(|row| row.number);
        first.zip(last).ok_or_else(|| "it has no rows".to_owned())
    }

    /// The contents that a row of the file has to have, and advances in the log. `None` if the row cannot stand at this place.
    fn next_expected_row(&mut self, filed: &AuditRow) -> Option<AuditRow> {
        let is_same = |row: &AuditRow| {
            row.id == filed.id
                && row.kind == filed.kind
                && row.time == filed.time
                && row.cause == filed.cause
        };
        let place = match self.next {
            Some(next) => self.rows.get(next).is_some_and(is_same).then_some(next),
            None => self.rows.iter().position(is_same),
        };

        if let Some(place) = place {
            let row = &self.rows[place];
            if self.next.is_none() && row.chain != filed.chain {
                self.is_older |= self.fetched.values().any(|fetched| *fetched < place);
            }

            self.fetched.remove(row.id.as_str());
            self.next = Some(place + 1);
            return Some(row.clone());
        }

        let place = self.fetched.remove(filed.id.as_str())?;
        if filed.kind == RowKind::Jump.as_str() {
            self.match_replaced_snapshot(filed, place)
        } else {
            self.match_moved_statement(filed, place)
        }
    }

    /// The row of a snapshot, if the log has the fetched history up to its seal instead.
    fn match_replaced_snapshot(&mut self, filed: &AuditRow, seal: usize) -> Option<AuditRow> {
        let filled = self.rows.get(self.next.unwrap_or(seal)..=seal)?;
        let is_of_snapshot = |row: &AuditRow| row.time == filed.time && is_backfilled(row);
        if filled.last()?.kind != RowKind::Seal.as_str() || !filled.iter().all(is_of_snapshot) {
            return None;
        }

        self.is_older = true;
        self.next = Some(seal + 1);
        Some(filed.clone())
    }

    /// The row of a statement that arrived after a snapshot, and that the log now has before the seal that lists it.
    fn match_moved_statement(&mut self, filed: &AuditRow, place: usize) -> Option<AuditRow> {
        let row = &self.rows[place];
        let is_earlier = self.next.is_none_or(|next| self.is_older && place < next);
        if !is_earlier || row.kind == RowKind::Seal.as_str() {
            return None;
        }

        self.is_older = true;
        Some(AuditRow { time: filed.time, cause: filed.cause.clone(), ..row.clone() })
    }
}

/// Whether a row has filled a hole. Such a row has the time of the snapshot that it replaces.
fn is_backfilled(row: &AuditRow) -> bool {
    let is_kind = |kind: RowKind| row.kind == kind.as_str();
    row.cause == Cause::Fetched.word() && !is_kind(RowKind::Founded) && !is_kind(RowKind::Jump)
}

/// Reads a line of an export. In CSV, `what` keeps the guards against formulas, which a snapshot's row does not have.
fn parse_row(line: &str, format: AuditFormat) -> Option<AuditRow> {
    if format == AuditFormat::Json {
        return serde_json::from_str(line).ok();
    }

    let (fields, chain) = line.rsplit_once(',')?;
    let fields: Vec<&str> = fields.splitn(7, ',').collect();
    let [number, date, cause, kind, id, by, what] = fields[..] else { return None };

    Some(AuditRow {
        number: number.parse().ok()?,
        time: time::past(date, 0).ok(),
        cause: cause.to_owned(),
        kind: kind.to_owned(),
        id: id.to_owned(),
        by: by.split_whitespace().map(str::to_owned).collect(),
        what: what.trim_matches('"').to_owned(),
        chain: chain.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::{
        super::{format_rows, verify_export},
        *,
    };

    /// The second at which a row was stored, its cause, its kind and its id.
    type Event = (u64, &'static str, RowKind, &'static str);

    const FOUNDED: Event = (1, "fetched", RowKind::Founded, "page");
    const SNAPSHOT: Event = (5, "fetched", RowKind::Jump, "seal2");
    const FETCHED: [Event; 3] = [
        (5, "fetched", RowKind::Seal, "seal1"),
        (5, "fetched", RowKind::Ballot, "early"),
        (5, "fetched", RowKind::Seal, "seal2"),
    ];
    const MOVED: Event = (6, "synced", RowKind::Ballot, "early");
    const LATER: [Event; 3] = [
        (7, "synced", RowKind::Operation, "change"),
        (8, "synced", RowKind::Ballot, "vote"),
        (9, "synced", RowKind::Seal, "seal3"),
    ];

    fn chain(events: &[Event]) -> Vec<AuditRow> {
        let mut rows: Vec<AuditRow> = Vec::new();
        for (number, (time, cause, kind, id)) in (1..).zip(events) {
            let mut row = AuditRow {
                number,
                time: Some(1_700_000_000 + time),
                cause: (*cause).to_owned(),
                kind: kind.as_str().to_owned(),
                id: (*id).to_owned(),
                by: Vec::new(),
                what: format!("about {id}, in short"),
                chain: String::new(),
            };
            row.chain = row.chained_to(rows.last());
            rows.push(row);
        }
        rows
    }

    fn older() -> Vec<Event> {
        [&[FOUNDED, SNAPSHOT, MOVED][..], &LATER].concat()
    }

    /// The result in both formats, against the filled log.
    fn checked(file: &[AuditRow]) -> Result<(u64, u64), String> {
        let log = chain(&[&[FOUNDED][..], &FETCHED, &LATER].concat());
        let [json, csv] = [AuditFormat::Json, AuditFormat::Csv]
            .map(|format| verify_export(&log, &format_rows(&Vec::from_iter(file), format)));
        assert_eq!(json, csv);
        json
    }

    #[test]
    fn each_part_of_an_older_export_matches() {
        let file = chain(&older());
        for first in 0..file.len() {
            for last in first..file.len() {
                assert_eq!(checked(&file[first..=last]), Ok((first as u64 + 1, last as u64 + 1)));
            }
        }
    }

    #[test]
    fn a_changed_missing_or_reordered_row_is_found() {
        let file = chain(&older());

        let mut changed = file.clone();
        changed[4].what = "another".to_owned();
        assert_eq!(checked(&changed).unwrap_err(), "row 5 is altered");

        let mut missing = file.clone();
        missing.remove(3);
        assert_eq!(checked(&missing).unwrap_err(), "row 4 is missing or out of order");

        let mut reordered = file;
        reordered.swap(3, 4);
        assert_eq!(checked(&reordered).unwrap_err(), "row 4 is missing or out of order");
    }

    #[test]
    fn new_hashes_hide_nothing() {
        let mut changed = chain(&older());
        changed[5].what = "another".to_owned();
        changed[5].chain = changed[5].chained_to(Some(&changed[4]));
        assert!(checked(&changed).is_err());

        let mut missing = older();
        missing.remove(4);
        assert!(checked(&chain(&missing)).is_err());

        let mut reordered = older();
        reordered.swap(3, 4);
        assert!(checked(&chain(&reordered)).is_err());

        // A snapshot explains only the rows that were fetched for it.
        let invented = (9, "synced", RowKind::Jump, "seal3");
        assert!(checked(&chain(&[FOUNDED, SNAPSHOT, invented])).is_err());
    }
}
