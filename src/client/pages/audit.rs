//! A page's history as a hash chain that reveals removed or altered rows.

mod csv;
mod filled;

use std::{
    ops::{Range, RangeBounds, RangeInclusive},
    path::Path,
};

use djdns_api::{control::calls, report::history::AuditRow};
use djdns_base::{
    time,
    util::{message::step, text_file},
};

use crate::{Client, ClientError, Result, input::InputLimit, json, limits::AUDIT_EXCESS_BYTES_MAX};

/// The file format of an exported [`AuditLog`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum AuditFormat {
    /// One JSON object per line.
    Json,
    /// Comma-separated values with a header (RFC 4180).
    Csv,
}

/// The history of a page. Every row has a hash of itself and the previous row.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct AuditLog {
    /// The rows, oldest first.
    pub rows: Vec<AuditRow>,
}

impl AuditLog {
    /// The rows that this node stored within a range of seconds since 1970 (UTC). A row without a time counts as 0.
    pub fn during(&self, times: impl RangeBounds<u64>) -> Vec<&AuditRow> {
        self.rows.iter().filter(|row| times.contains(&row.time.unwrap_or(0))).collect()
    }

    /// Formats the rows of [`AuditLog::during`] as a file that [`AuditLog::check`] can verify later.
    pub fn export(&self, times: impl RangeBounds<u64>, format: AuditFormat) -> String {
        format_rows(&self.during(times), format)
    }

    /// Compares an export with the log, and returns the numbers of the rows in the export. `file` names it in errors.
    ///
    /// # Errors
    /// If a row was removed, added or altered.
    pub fn check(&self, file: &Path, contents: &[u8]) -> Result<RangeInclusive<u64>> {
        let text = text_file::read(contents)
            .map_err(|error| ClientError::refused(format!("{}: {error}", file.display())))?;
        let (first, last) = verify_export(&self.rows, &text).map_err(|error| {
            ClientError::refused(format!("{} differs from the log: {error}", file.display()))
        })?;
        Ok(first..=last)
    }
}

impl Client {
    /// Returns the audit log of a page.
    pub fn audit_log(&mut self, page: &str) -> Result<AuditLog> {
        self.audit_log_during(page, 0..u64::MAX)
    }

    /// The rows of [`AuditLog::during`], without reading the other rows.
    pub fn audit_log_during(&mut self, page: &str, times: Range<u64>) -> Result<AuditLog> {
        let mut rows = Vec::new();
        let mut next = Some(1);
        while let Some(first) = next {
            let call = calls::ReadAuditLog { page: page.to_owned(), first, times: times.clone() };
            let (part, rest) = self.call(call)?;
            rows.extend(part);
            next = rest;
        }
        Ok(AuditLog { rows })
    }
}

const COLUMN_NAMES: [&str; 8] = ["number", "time", "cause", "kind", "id", "by", "what", "chain"];

/// The limit for a file that is compared with these rows. Twice the length allows for a file saved as UTF-16.
pub fn input_size_limit(rows: &[AuditRow]) -> InputLimit<'static> {
    let longest = |row| {
        format_row(row, AuditFormat::Json).len().max(format_row(row, AuditFormat::Csv).len()) as u64
    };
    let bytes = 2 * rows.iter().map(longest).sum::<u64>() + AUDIT_EXCESS_BYTES_MAX;
    let remedy =
        || step!("Check that it is an export of this page, and that this node is up to date");
    InputLimit { bytes: bytes.next_multiple_of(1 << 20), of: "an export of this log", remedy }
}

fn format_rows(rows: &[&AuditRow], format: AuditFormat) -> String {
    let head = matches!(format, AuditFormat::Csv).then(csv_header);
    head.into_iter().chain(rows.iter().map(|row| format_row(row, format))).collect()
}

fn csv_header() -> String {
    csv::format_line(&COLUMN_NAMES.map(str::to_owned))
}

fn format_row(row: &AuditRow, format: AuditFormat) -> String {
    match format {
        AuditFormat::Csv => csv::format_line(&row_fields(row)),
        AuditFormat::Json => {
            json::to_string(row).expect("a row has only numbers and strings") + "\n"
        }
    }
}

/// A row as versions 0.1 and 0.2 wrote it, with less escaping.
fn format_legacy_row(row: &AuditRow, format: AuditFormat) -> String {
    match format {
        AuditFormat::Csv => csv::format_legacy_line(&row_fields(row)),
        AuditFormat::Json => {
            serde_json::to_string(row).expect("a row has only numbers and strings") + "\n"
        }
    }
}

fn row_fields(row: &AuditRow) -> [String; 8] {
    let time = row.time.map_or(String::new(), time::date);
    let AuditRow { cause, kind, id, by, what, chain, .. } = row.clone();
    [row.number.to_string(), time, cause, kind, id, by.join(" "), what, chain]
}

/// Compares an exported file with the log. Returns the numbers of its first and last row.
fn verify_export(rows: &[AuditRow], text: &str) -> Result<(u64, u64), String> {
    let text = normalize_line_endings(text).trim_end().to_owned() + "\n";
    let (format, body) = match text.strip_prefix(&normalize_line_endings(&csv_header())) {
        Some(body) => (AuditFormat::Csv, body),
        None => (AuditFormat::Json, text.as_str()),
    };

    verify_against_current_log(rows, body, format).or_else(|error| {
        filled::verify_pre_backfill_export(rows, body, format).unwrap_or(Err(error))
    })
}

/// Editors, mail and git change the ends of lines.
fn normalize_line_endings(text: &str) -> String {
    text.replace("\r\n", "\n")
}

/// The text after a row, if the text begins with that row.
fn strip_row_prefix<'t>(text: &'t str, row: &AuditRow, format: AuditFormat) -> Option<&'t str> {
    text.strip_prefix(&normalize_line_endings(&format_row(row, format)))
        .or_else(|| text.strip_prefix(&normalize_line_endings(&format_legacy_row(row, format))))
}

/// [`check`] for a file that was exported from the log as it is now.
fn verify_against_current_log(
    rows: &[AuditRow],
    body: &str,
    format: AuditFormat,
) -> Result<(u64, u64), String> {
    let after = |text, row: &AuditRow| strip_row_prefix(text, row, format);
    let Some(first) = rows.iter().position(|row| after(body, row).is_some()) else {
        return Err(describe_unknown_first_row(rows, body, format));
    };
    let mut rest = body;
    let mut last = rows[first].number;
    for (at, row) in rows.iter().enumerate().skip(first) {
        if rest.is_empty() {
            break;
        }
        match after(rest, row) {
            Some(after) => rest = after,
            None => {
                return Err(describe_mismatch(&rows[at..], rest, &|text, row| {
                    after(text, row).is_some()
                }));
            }
        }
        last = row.number;
    }
    if !rest.is_empty() {
        return Err("the file has more rows than the log".to_owned());
    }
    Ok((rows[first].number, last))
}

/// Describes why the rows of a file begin with no row of the log.
fn describe_unknown_first_row(rows: &[AuditRow], body: &str, format: AuditFormat) -> String {
    let advice = "If a spreadsheet or another program saved the file, check the original export";
    let first = body.lines().next().unwrap_or_default();
    if body.trim().is_empty() {
        return "it has no rows".to_owned();
    }
    if !matches!(format, AuditFormat::Csv) && !first.starts_with('{') {
        return format!("its first line is not the header or a row of a djdns export\n{advice}");
    }
    match rows.iter().find(|row| first.contains(&row.chain)) {
        Some(row) => format!("row {} is altered\n{advice}", row.number),
        None => "the first row of the file is not in the log".to_owned(),
    }
}

/// Describes how a file that continues with `rest` differs from these rows of the log.
fn describe_mismatch<'t>(
    rows: &[AuditRow],
    rest: &'t str,
    begins_with: &dyn Fn(&'t str, &AuditRow) -> bool,
) -> String {
    let row = rows[0].number;
    // The text at this place is a later row, an added row before this one, or an altered row.
    if let Some(next) = rows[1..].iter().find(|next| begins_with(rest, next)) {
        return match next.number - row {
            1 => format!("row {row} is missing"),
            _ => format!("the rows {row}–{} are missing", next.number - 1),
        };
    }
    let after = rest.split_once('\n').map_or("", |(_, after)| after);
    if begins_with(after, &rows[0]) {
        return format!("a row was added before row {row}");
    }
    match rows.get(1) {
        Some(next) if begins_with(after, next) => format!("row {row} is altered"),
        None if after.is_empty() => format!("row {row} is altered"),
        _ => format!("from row {row} on, the file differs from the log"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rows() -> Vec<AuditRow> {
        let mut rows: Vec<AuditRow> = Vec::new();
        for (number, what) in (1..).zip(["set a, b", "say \"no\"", "=1+1"]) {
            let mut row = AuditRow {
                number,
                time: Some(1_700_000_000 + number),
                cause: "submitted".into(),
                kind: "ballot".into(),
                id: number.to_string().repeat(64),
                by: vec!["did:key:z".into()],
                what: what.into(),
                chain: String::new(),
            };
            row.chain = row.chained_to(rows.last());
            rows.push(row);
        }
        rows
    }

    #[test]
    fn a_removed_or_altered_row_is_named() {
        let rows = rows();
        let all: Vec<&AuditRow> = rows.iter().collect();
        for format in [AuditFormat::Json, AuditFormat::Csv] {
            let text = format_rows(&all, format);
            assert_eq!(verify_export(&rows, &text), Ok((1, 3)));
            let lines: Vec<&str> = text.split_inclusive('\n').collect();
            let head = lines.len() - 3;
            let without = |n: usize| {
                let kept = lines.iter().enumerate().filter(|(at, _)| *at != head + n);
                kept.map(|(_, line)| *line).collect::<String>()
            };
            // The end of a range may be anywhere, so may its beginning; the middle may not be gone.
            assert_eq!(verify_export(&rows, &without(2)), Ok((1, 2)));
            assert_eq!(verify_export(&rows, &without(0)), Ok((2, 3)));
            assert_eq!(verify_export(&rows, &without(1)).unwrap_err(), "row 2 is missing");
            let altered = text.replacen("no", "yes", 1);
            assert_eq!(verify_export(&rows, &altered).unwrap_err(), "row 2 is altered");
            let altered = text.replacen("1+1", "1+2", 1);
            assert_eq!(verify_export(&rows, &altered).unwrap_err(), "row 3 is altered");
            let added = [&lines[..=head], &["and this\n"], &lines[head + 1..]].concat().concat();
            let stranger = "a row was added before row 2";
            assert_eq!(verify_export(&rows, &added).unwrap_err(), stranger);
            assert!(verify_export(&rows, &(text + "x")).is_err());
        }
        assert!(verify_export(&rows, "").is_err());
    }

    #[test]
    fn the_ends_of_lines_do_not_count() {
        let rows = rows();
        let all: Vec<&AuditRow> = rows.iter().collect();
        for format in [AuditFormat::Json, AuditFormat::Csv] {
            let unix = format_rows(&all, format).replace("\r\n", "\n");
            for text in [unix.replace('\n', "\r\n"), unix.trim_end().into(), format!("{unix}\n \n")]
            {
                assert_eq!(verify_export(&rows, &text), Ok((1, 3)), "{text}");
            }
            assert!(
                verify_export(&rows, &unix.replace(',', ";"))
                    .unwrap_err()
                    .contains("a spreadsheet")
            );
        }
    }

    #[test]
    fn a_hash_covers_every_field_and_all_rows_before() {
        let rows = rows();
        assert_eq!(rows[1].chained_to(Some(&rows[0])), rows[1].chain);
        assert_ne!(rows[1].chained_to(None), rows[1].chain);
        let altered = AuditRow { what: "another".into(), ..rows[1].clone() };
        assert_ne!(altered.chained_to(Some(&rows[0])), rows[1].chain);
        let moved =
            AuditRow { by: vec!["did:key:zs".into()], what: "ay \"no\"".into(), ..rows[1].clone() };
        assert_ne!(moved.chained_to(Some(&rows[0])), rows[1].chain);
    }

    #[test]
    fn exports_of_earlier_versions_still_match() {
        let rows = [AuditRow { what: "a;=1 \u{9b}\u{202e}".into(), ..rows().remove(0) }];
        for (format, now, earlier) in [
            (AuditFormat::Csv, "\"a;'=1 \u{9b}\u{202e}\"", "a;=1 \u{9b}\u{202e}"),
            (AuditFormat::Json, "\\u009b\\u202e", "\u{9b}\u{202e}"),
        ] {
            let text = format_rows(&[&rows[0]], format);
            assert!(text.contains(now), "{text}");
            assert_eq!(verify_export(&rows, &text), Ok((1, 1)));
            assert_eq!(verify_export(&rows, &text.replace(now, earlier)), Ok((1, 1)));
        }
    }
}
