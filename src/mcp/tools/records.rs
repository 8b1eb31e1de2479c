//! Divides the records of a page into parts that an assistant accepts.
//!
//! One name, and even one record, can be larger than a part. So a part may end within a name, and long data takes several rows.

use std::fmt;

use djdns_client::pages::export::ExportedRecord;
use serde_json::{Value, json};

/// The data in one row (choice: with the escapes of JSON, half of a result).
const DATA_BYTES_MAX: usize = 5000;

/// Where a part begins. As text it is `NAME`, `+ROWS NAME` or `+ROWS`.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct RecordCursor {
    /// The last name that earlier parts have completed.
    pub after: Option<String>,
    /// The rows of the next name that earlier parts have had.
    skipped_rows: usize,
}

impl RecordCursor {
    pub(crate) fn parse(text: &str) -> RecordCursor {
        let (first, name) = text.split_once(' ').unwrap_or((text, ""));
        let rows = first.strip_prefix('+').and_then(|digits| digits.parse().ok());
        let name = if rows.is_some() { name } else { text };

        RecordCursor {
            after: (!name.is_empty()).then(|| name.to_owned()),
            skipped_rows: rows.unwrap_or(0),
        }
    }
}

impl fmt::Display for RecordCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.skipped_rows, &self.after) {
            (0, Some(name)) => f.write_str(name),
            (rows, Some(name)) => write!(f, "+{rows} {name}"),
            (rows, None) => write!(f, "+{rows}"),
        }
    }
}

/// The rows of one result.
pub(super) struct RecordChunk {
    pub rows: Vec<Value>,
    /// `None` if all rows have fitted.
    pub rest: Option<RecordCursor>,
}

/// The rows that fit into `bytes_max`, and at least one. `records` begins after `start.after`.
pub(super) fn first_part(
    records: &[ExportedRecord],
    start: &RecordCursor,
    bytes_max: usize,
) -> RecordChunk {
    let mut rows = Vec::new();
    let mut bytes = 0;
    let mut after = start.after.clone();
    let mut to_skip = start.skipped_rows;

    for of_name in records.chunk_by(|left, right| left.name == right.name) {
        for (position, row) in of_name.iter().flat_map(rows_of_record).enumerate().skip(to_skip) {
            bytes += row.to_string().len() + 1;
            if bytes > bytes_max && !rows.is_empty() {
                return RecordChunk {
                    rows,
                    rest: Some(RecordCursor { after, skipped_rows: position }),
                };
            }
            rows.push(row);
        }
        after = Some(of_name[0].name.clone());
        to_skip = 0;
    }
    RecordChunk { rows, rest: None }
}

fn rows_of_record(record: &ExportedRecord) -> Vec<Value> {
    let mut rows = Vec::new();
    let mut rest = record.data.as_str();
    loop {
        let (data, later) = rest.split_at(rest.floor_char_boundary(DATA_BYTES_MAX));
        let mut row =
            json!({ "name": record.name, "type": record.rtype, "ttl": record.ttl, "data": data });
        if later.is_empty() {
            rows.push(row);
            return rows;
        }

        row["data_continues"] = true.into();
        rows.push(row);
        rest = later;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_parts_have_all_data_once() {
        let record = |name: &str, data: String| ExportedRecord {
            name: name.to_owned(),
            rtype: "TXT".to_owned(),
            ttl: 60,
            data,
        };
        let mut records = vec![record("a.ct.", "ü".repeat(20_000))];
        records.extend((0..500).map(|n| record("b.ct.", format!("<{n}>"))));
        records.extend((0..500).map(|n| record(&format!("c{n}.ct."), format!("[{n}]"))));

        let mut read = String::new();
        let mut next = Some(RecordCursor::default());
        while let Some(cursor) = next {
            assert_eq!(RecordCursor::parse(&cursor.to_string()), cursor);
            let last = records.iter().rposition(|row| Some(&row.name) == cursor.after.as_ref());
            let part = first_part(&records[last.map_or(0, |at| at + 1)..], &cursor, 12_000);

            assert!(json!(part.rows).to_string().len() <= 12_001);
            read.extend(part.rows.iter().map(|row| row["data"].as_str().unwrap()));
            next = part.rest;
        }
        assert_eq!(read, records.iter().map(|row| row.data.as_str()).collect::<String>());
    }
}
