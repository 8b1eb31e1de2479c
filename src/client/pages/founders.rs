//! Reads the founders of a page from a list of keys, or from a table as a spreadsheet saves it.

use std::collections::HashMap;

use crate::{
    client::parse,
    key::PublicKey,
    limits::TOTAL_POWER_MAX,
    text::{plain_text::one_line, shortened},
    util::{pasted, text_file},
};

/// The headers of the column of powers.
const POWER_HEADERS: [&str; 4] = ["power", "weight", "votes", "vote"];
/// The characters of a cell that an error shows (choice: more than a key).
const CELL_CHARS_MAX: usize = 80;

/// Why a file names no founders. Lines count from 1.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum FoundersRefusal {
    #[error("the file is not text: {0}\nSave a spreadsheet as CSV")]
    NotText(String),
    #[error("the file has no key\nWrite one key on each line. A key begins with did:key:z6Mk")]
    Empty,
    #[error(
        "line {line} has no key\nEach line needs a whole key, which begins with did:key:z6Mk or z6Mk"
    )]
    NoKey { line: usize },
    #[error(
        "line {line} has an invalid key: `{cell}`\nThe key may be cut off, or have a typing error"
    )]
    InvalidKey { line: usize, cell: String },
    #[error("line {line} has several keys\nWrite one key on each line")]
    SeveralKeys { line: usize },
    #[error(
        "line {line} repeats the key of line {first}\nList each key once, with its whole power"
    )]
    Repeated { line: usize, first: usize },
    #[error(
        "line {line} has an invalid power: `{cell}`\nA power is a whole number from 1 to {TOTAL_POWER_MAX}"
    )]
    InvalidPower { line: usize, cell: String },
    #[error(
        "line {line} has the number `{cell}` in a column that may be the power\nName the column of powers `power` in a first line, or remove the numbers"
    )]
    UnknownColumn { line: usize, cell: String },
}

/// A line of the file, with its cells.
type Row = (usize, Vec<String>);

/// Each founder with her power, in the order of the file.
pub(crate) fn read(bytes: &[u8]) -> Result<Vec<(PublicKey, u32)>, FoundersRefusal> {
    let text = text_file::decode(bytes).map_err(|why| FoundersRefusal::NotText(why.to_string()))?;
    if text.contains(&0) {
        return Err(FoundersRefusal::NotText("it has binary data".to_owned()));
    }

    // Keys and powers are ASCII, so the encoding of other columns does not matter.
    let mut rows = rows(&String::from_utf8_lossy(&text));
    let is_header =
        |(_, cells): &Row| !cells.iter().any(|cell| looks_like_key(cell) || cell.len() > 40);
    let header = rows.first().is_some_and(is_header).then(|| rows.remove(0).1);
    let is_power = |name: &String| POWER_HEADERS.contains(&name.to_lowercase().as_str());
    let power_column = header.as_ref().and_then(|header| header.iter().position(is_power));

    let mut founders = Vec::new();
    let mut lines: HashMap<PublicKey, usize> = HashMap::new();
    for (line, cells) in rows {
        let (key, key_column) = key_in(&cells, line)?;
        if let Some(first) = lines.insert(key, line) {
            return Err(FoundersRefusal::Repeated { line, first });
        }

        let power = match power_column {
            Some(column) => power_in(cells.get(column), line)?,
            None => unnamed_power(&cells, key_column, header.is_some(), line)?,
        };
        founders.push((key, power));
    }

    if founders.is_empty() {
        return Err(FoundersRefusal::Empty);
    }
    Ok(founders)
}

/// The rows that are neither empty nor comments.
fn rows(text: &str) -> Vec<Row> {
    // The line with the first key shows the delimiter. A name in it may have a comma, so the key's neighbours decide.
    let sample = text.lines().find(|line| line.contains("z6Mk")).unwrap_or_default();
    let (before, after) = sample.split_once("z6Mk").unwrap_or_default();
    let mut neighbours = after.bytes().chain(before.bytes().rev());
    let delimiter = neighbours.find(|byte| b",;\t".contains(byte)).unwrap_or(b',');

    let mut reader = csv::ReaderBuilder::new();
    reader.has_headers(false).flexible(true).delimiter(delimiter);

    let mut rows = Vec::new();
    let mut line = 1;
    let mut counted = 0;
    for record in reader.from_reader(text.as_bytes()).into_records().flatten() {
        // The reader's position lies before the empty lines that it has skipped.
        let position = record.position().map_or(counted, |at| at.byte() as usize);
        let start = text.len() - text[position..].trim_start_matches(['\r', '\n']).len();
        line += text[counted..start].matches('\n').count();
        counted = start;

        let mut cells: Vec<String> = record.iter().map(|cell| cell.trim().to_owned()).collect();
        let is_skipped = |first: &String| {
            // A header may have the column `#`.
            first.starts_with('#') && (first.len() > 1 || cells.len() == 1)
                || first.starts_with("sep=")
        };
        if cells.first().is_some_and(is_skipped) || cells.iter().all(String::is_empty) {
            continue;
        }

        // A plain list has `KEY=POWER`, or `KEY POWER`.
        if let [only] = &cells[..] {
            let words = only.split(|c: char| c == '=' || c.is_whitespace());
            cells = words.filter(|word| !word.is_empty()).map(str::to_owned).collect();
        }
        rows.push((line, cells));
    }
    rows
}

fn looks_like_key(cell: &str) -> bool {
    cell.contains("z6Mk") || cell.to_ascii_lowercase().contains("did:")
}

/// The only key of a row, and its column.
fn key_in(cells: &[String], line: usize) -> Result<(PublicKey, usize), FoundersRefusal> {
    let mut keys = cells.iter().enumerate().filter(|(_, cell)| looks_like_key(cell));
    let (column, cell) = keys.next().ok_or(FoundersRefusal::NoKey { line })?;
    if keys.next().is_some() {
        return Err(FoundersRefusal::SeveralKeys { line });
    }

    let key = PublicKey::parse(&pasted::key(cell));
    Ok((key.map_err(|_| FoundersRefusal::InvalidKey { line, cell: shown(cell) })?, column))
}

/// The power of a row in a file without a column `power`: 1, or without any header the number right after the key.
fn unnamed_power(
    cells: &[String],
    key_column: usize,
    has_header: bool,
    line: usize,
) -> Result<u32, FoundersRefusal> {
    let is_number = |cell: &&String| cell.starts_with(|c: char| c.is_ascii_digit() || c == '-');
    let next = cells.get(key_column + 1).filter(is_number).filter(|_| !has_header);

    // Any other number may be meant as the power, and a page is founded only once.
    let is_other = |column: usize| next.is_none() || column > key_column + 1;
    let mut others = cells.iter().enumerate().filter(|(column, _)| is_other(*column));
    match others.find(|(_, cell)| cell.replace(',', ".").parse::<f64>().is_ok() && is_number(cell))
    {
        Some((_, cell)) => Err(FoundersRefusal::UnknownColumn { line, cell: shown(cell) }),
        None if next.is_some() => power_in(next, line),
        None => Ok(1),
    }
}

fn power_in(cell: Option<&String>, line: usize) -> Result<u32, FoundersRefusal> {
    let cell = cell.map_or("", String::as_str);

    // A spreadsheet may write 2 as `2.0` or `2,00`. But `1,000` can mean a thousand, or one.
    let zeros = [".0", ".00", ",0", ",00"];
    let whole = zeros.iter().find_map(|zeros| cell.strip_suffix(zeros)).unwrap_or(cell);

    let power = parse::power(whole);
    power.map_err(|_| FoundersRefusal::InvalidPower { line, cell: shown(cell) })
}

fn shown(cell: &str) -> String {
    shortened(one_line(&cell.replace(char::is_control, " ")), CELL_CHARS_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key::SecretKey;

    fn key(n: u8) -> PublicKey {
        SecretKey::from_seed(&[n; 32]).public()
    }

    /// Reads a text in which `@1` and `@2` stand for keys.
    fn read_text(text: &str) -> Result<Vec<(PublicKey, u32)>, FoundersRefusal> {
        read(text.replace("@1", &key(1).to_string()).replace("@2", &key(2).short_form()).as_bytes())
    }

    #[test]
    fn lists_and_spreadsheets_give_the_same_founders() {
        for text in [
            "@1\n@2=2\n",
            "# founders, of 2027\n@1 1 ann\n\n@2\t2\tben",
            "\u{feff}key,power\r\n@1,1\r\n@2,2\r\n,\r\n",
            "sep=;\nName;Key;Weight\nLee, Ann;@1;1,00\nBen;@2;2,0\n",
            "#,power,name,did\n7,1,\"Lee,\nAnn\",\"@1\"\n8,2.0,Ben,@2\n",
            "Ann,@1,1\rBen,@2,2\r",
        ] {
            assert_eq!(read_text(text), Ok(vec![(key(1), 1), (key(2), 2)]), "{text:?}");
        }
    }

    #[test]
    fn a_bad_row_is_named_by_its_line() {
        for (text, start) in [
            ("@1\n\nben\n", "line 3 has no key"),
            ("@1\r\n\r\n@2x\r\n", "line 3 has an invalid key"),
            ("@1,@2", "line 1 has several keys"),
            ("name,key\n\"a\nb\",@1\nc,@1", "line 4 repeats the key of line 2"),
            ("key,power\n@1,0", "line 2 has an invalid power: `0`"),
            ("key,power\n@1,1\n@2,", "line 3 has an invalid power: ``"),
            ("key;power\n@1;1,000", "line 2 has an invalid power: `1,000`"),
            ("@1=2x", "line 1 has an invalid power: `2x`"),
            ("key,Stimmen\n@1,3", "line 2 has the number `3`"),
            ("3,@1", "line 1 has the number `3`"),
            ("key,power\n", "the file has no key"),
            ("PK\u{3}\u{4}\u{14}\0", "the file is not text"),
        ] {
            let refusal = read_text(text).unwrap_err().to_string();
            assert!(refusal.starts_with(start), "{text:?}: {refusal}");
        }
    }
}
