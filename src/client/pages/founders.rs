//! Reads the founders of a page from a list of keys, or from a table as a spreadsheet saves it.
//!
//! A list has one `KEY` or `KEY=POWER` on each line. In a table, commas, semicolons or tabs separate the columns, and the key can be in
//! any column. The column of powers is named by one of [`POWER_HEADERS`]. Without a header, the power is the number right after the key.
//! The text is UTF-8 or UTF-16. Empty lines and `#` comments are skipped, but a failed formula such as `#N/A` begins no comment. So are
//! titles above a header that names the keys, and a last row with the total.
//!
//! A page is founded only once, so doubt is reported by line. A missing, damaged or repeated key and an invalid power are errors. So is
//! another number or a percentage in a file that names no column of powers, because it may be meant as the power.
//!
//! These cause a doubt: a key in a comment, a first line that may be a founder without a key, and a second column of powers. If no
//! column of powers is named, so do a cell such as `50 shares` or `1/3`, and a gap among the powers.

use std::collections::HashMap;

use djdns_api::text::{plain_text::join_lines, truncate_with_length};
use djdns_base::{
    key::PublicKey,
    util::{
        message::{Message, message},
        pasted,
        plural::format_count,
        text_file,
    },
};
use djdns_page::limits::TOTAL_POWER_MAX;

use crate::parse;

/// The headers of the column of powers.
const POWER_HEADERS: [&str; 4] = ["power", "weight", "votes", "vote"];
/// A word in the header of the column of keys.
const KEY_HEADERS: [&str; 4] = ["key", "keys", "did", "pubkey"];
/// What people write in a last row that adds up the others.
const TOTAL_LABELS: [&str; 7] =
    ["total", "totals", "grand total", "sum", "summe", "gesamt", "totaal"];
/// What English spreadsheets show for a failed formula.
const FORMULA_ERRORS: [&str; 7] =
    ["#N/A", "#REF!", "#NAME?", "#VALUE!", "#DIV/0!", "#NUM!", "#NULL!"];
/// The characters of a cell that an error shows (choice: more than a key).
const CELL_CHARS_MAX: usize = 80;

/// Why a file names no founders. Lines count from 1.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FoundersFileError {
    NotText(String),
    Empty,
    NoKey { line: usize },
    InvalidKey { line: usize, cell: String },
    WrongTotal { line: usize, stated: u32, sum: u64 },
    SeveralKeys { line: usize },
    Repeated { line: usize, first: usize },
    InvalidPower { line: usize, cell: String },
    UnknownColumn { line: usize, cell: String },
}

impl FoundersFileError {
    pub fn message(&self) -> Message {
        match self {
            FoundersFileError::NotText(text) => {
                message!("the file is not text: {text}").step("Save a spreadsheet as CSV")
            }
            FoundersFileError::Empty => message!("the file has no key")
                .step("Write one key on each line")
                .cause("A key begins with did:key:z6Mk")
                .joined(". "),
            FoundersFileError::NoKey { line } => message!("line {line} has no key")
                .cause("Each line needs a whole key, which begins with did:key:z6Mk or z6Mk")
                .step("If it is a title or a note, remove it, or put # in front")
                .joined(". "),
            FoundersFileError::InvalidKey { line, cell } => {
                message!("line {line} has an invalid key: `{cell}`")
                    .cause("The key may be cut off, or have a typing error")
            }
            FoundersFileError::WrongTotal { line, stated, sum } => {
                message!("line {line} has the total {stated}, but the powers add up to {sum}")
                    .step("Check that no founder is missing")
            }
            FoundersFileError::SeveralKeys { line } => {
                message!("line {line} has several keys").step("Write one key on each line")
            }
            FoundersFileError::Repeated { line, first } => {
                message!("line {line} repeats the key of line {first}")
                    .step("List each key once, with its whole power")
            }
            FoundersFileError::InvalidPower { line, cell } => {
                message!("line {line} has an invalid power: `{cell}`")
                    .cause(format!("A power is a whole number from 1 to {TOTAL_POWER_MAX}"))
            }
            FoundersFileError::UnknownColumn { line, cell } => {
                message!("line {line} has the number `{cell}` in a column that may be the power")
                    .step("Name the column of powers `power` in a first line, with whole numbers, or remove the numbers")
            }
        }
    }
}

/// What a file may have meant otherwise than it is read. Lines count from 1.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FoundersDoubt {
    KeyInComment { line: usize, others: usize },
    RowAsHeader { line: usize },
    UnusedNumber { line: usize, cell: String },
    SecondPowerColumn { used: String, unused: String },
    MissingPower { line: usize, cell: String },
}

impl FoundersDoubt {
    pub fn message(&self) -> Message {
        match self {
            FoundersDoubt::KeyInComment { line, others } => message!(
                "line {line} begins with #, so its key is no founder{}",
                further_lines(*others)
            )
            .step("If it should be, remove the #"),
            FoundersDoubt::RowAsHeader { line } => {
                message!("line {line} has no key, and is read as the names of the columns")
                    .step("If it is a founder, add the key")
            }
            FoundersDoubt::UnusedNumber { line, cell } => {
                message!("line {line} has `{cell}`, which is not read as a power")
                    .step("If it is one, name its column `power` in a first line")
            }
            FoundersDoubt::SecondPowerColumn { used, unused } => {
                message!("the powers are read from the column `{used}`, and not from `{unused}`")
                    .step("To use that, rename the first of them")
            }
            FoundersDoubt::MissingPower { line, cell } => message!(
                "line {line} has `{cell}` where other lines have a power, and gets the power 1"
            )
            .step("If that is wrong, write its power there"),
        }
    }
}

fn further_lines(count: usize) -> String {
    match count {
        0 => String::new(),
        _ => format!(". The same holds for {}", format_count(count, "later line")),
    }
}

/// The contents of a file.
#[derive(Debug, PartialEq, Eq)]
pub struct Founders {
    /// Each founder with her power, in the order of the file.
    pub members: Vec<(PublicKey, u32)>,
    /// At most one of each kind.
    pub doubts: Vec<FoundersDoubt>,
}

/// A line of the file.
struct NumberedCells {
    line: usize,
    cells: Vec<String>,
    is_comment: bool,
}

impl NumberedCells {
    fn has_key(&self) -> bool {
        self.cells.iter().any(|cell| looks_like_key(cell))
    }

    fn may_be_header(&self) -> bool {
        !self.has_key() && self.cells.iter().all(|cell| cell.len() <= 40)
    }

    fn names_keys(&self) -> bool {
        let is_name = |cell: &String| {
            cell.to_lowercase()
                .split(|letter: char| !letter.is_alphabetic())
                .any(|word| KEY_HEADERS.contains(&word))
        };
        self.may_be_header() && self.cells.iter().any(is_name)
    }

    /// Whether it has a word such as `Total`, or nothing but numbers in a table.
    fn is_total(&self) -> bool {
        let is_label =
            |cell: &String| TOTAL_LABELS.contains(&cell.to_lowercase().trim_end_matches(':'));
        let has_only_numbers = self.cells.len() > 1
            && self.cells.iter().all(|cell| cell.is_empty() || is_number(cell));
        !self.has_key() && (has_only_numbers || self.cells.iter().any(is_label))
    }
}

/// Watches the cells that are not read.
#[derive(Default)]
struct OtherCells {
    has_powers: bool,
    missing_power: Option<FoundersDoubt>,
    unused_number: Option<FoundersDoubt>,
}

impl OtherCells {
    fn note(
        &mut self,
        cells: &[String],
        key_column: usize,
        power_column: Option<usize>,
        line: usize,
    ) {
        self.has_powers |= power_column.is_some();
        if let (None, Some(cell)) = (power_column, cells.get(key_column + 1)) {
            let doubt = || FoundersDoubt::MissingPower { line, cell: format_cell(cell) };
            self.missing_power.get_or_insert_with(doubt);
        }

        let is_unused = |column: &usize| *column != key_column && Some(*column) != power_column;
        self.note_unused((0..cells.len()).filter(is_unused).map(|column| &cells[column]), line);
    }

    fn note_unused<'c>(&mut self, mut cells: impl Iterator<Item = &'c String>, line: usize) {
        if let Some(cell) = cells.find(|cell| mentions_number(cell)) {
            let doubt = || FoundersDoubt::UnusedNumber { line, cell: format_cell(cell) };
            self.unused_number.get_or_insert_with(doubt);
        }
    }

    fn doubts(self) -> impl Iterator<Item = FoundersDoubt> {
        let missing_power = self.missing_power.filter(|_| self.has_powers);
        missing_power.into_iter().chain(self.unused_number)
    }
}

pub fn parse_founders(bytes: &[u8]) -> Result<Founders, FoundersFileError> {
    let text =
        text_file::decode(bytes).map_err(|why| FoundersFileError::NotText(why.to_string()))?;
    if text.contains(&0) {
        return Err(FoundersFileError::NotText("it has binary data".to_owned()));
    }

    // Keys and powers are ASCII, so the encoding of other columns does not matter.
    let mut rows = split_rows(&String::from_utf8_lossy(&text));
    let mut doubts = Vec::from_iter(keys_in_comments(&rows));
    rows.retain(|row| !row.is_comment);

    let above_keys = rows.iter().take_while(|row| !row.has_key()).count();
    rows.drain(..rows[..above_keys].iter().rposition(NumberedCells::names_keys).unwrap_or(0));
    let total = rows.pop_if(|row| row.is_total());

    let header = rows.first().is_some_and(NumberedCells::may_be_header).then(|| rows.remove(0));
    let power_column = header.as_ref().and_then(|header| power_column(header, &mut doubts));
    if let (Some(header), Some(first), None) = (&header, rows.first(), power_column) {
        doubts.extend(doubtful_header(header, first));
    }

    let mut members = Vec::new();
    let mut lines: HashMap<PublicKey, usize> = HashMap::new();
    let mut other_cells = OtherCells::default();
    let named_columns = header.as_ref().map_or(0, |header| header.cells.len());
    for NumberedCells { line, cells, .. } in rows {
        let (key, key_column) = find_key_in_row(&cells, line)?;
        if let Some(first) = lines.insert(key, line) {
            return Err(FoundersFileError::Repeated { line, first });
        }
        if let Some(column) = power_column {
            members.push((key, parse_power(cells.get(column), line)?));
            // A decimal comma can push a part of the power beyond the named columns.
            other_cells.note_unused(cells.iter().skip(named_columns.max(key_column + 1)), line);
            continue;
        }

        let column = unnamed_power_column(&cells, key_column, header.is_some(), line)?;
        members.push((key, column.map_or(Ok(1), |column| parse_power(cells.get(column), line))?));
        other_cells.note(&cells, key_column, column, line);
    }

    if members.is_empty() {
        return Err(FoundersFileError::Empty);
    }
    if let (Some(NumberedCells { line, cells, .. }), Some(column)) = (total, power_column) {
        let sum: u64 = members.iter().map(|(_, power)| u64::from(*power)).sum();
        if let Some(stated) =
            parse_power(cells.get(column), line).ok().filter(|stated| u64::from(*stated) != sum)
        {
            return Err(FoundersFileError::WrongTotal { line, stated, sum });
        }
    }
    doubts.extend(other_cells.doubts());
    Ok(Founders { members, doubts })
}

fn keys_in_comments(rows: &[NumberedCells]) -> Option<FoundersDoubt> {
    let mut comments = rows.iter().filter(|row| row.is_comment && row.has_key());
    let line = comments.next()?.line;
    Some(FoundersDoubt::KeyInComment { line, others: comments.count() })
}

/// The first column that is named as the powers.
fn power_column(header: &NumberedCells, doubts: &mut Vec<FoundersDoubt>) -> Option<usize> {
    let is_power = |name: &String| POWER_HEADERS.contains(&name.to_lowercase().as_str());
    let column = header.cells.iter().position(is_power)?;

    if let Some(unused) = header.cells[column + 1..].iter().find(|name| is_power(name)) {
        let used = header.cells[column].clone();
        doubts.push(FoundersDoubt::SecondPowerColumn { used, unused: unused.clone() });
    }
    Some(column)
}

/// A first line that does not name the keys may be a founder whose key is missing.
fn doubtful_header(header: &NumberedCells, first: &NumberedCells) -> Option<FoundersDoubt> {
    let key_column = first.cells.iter().position(|cell| looks_like_key(cell))?;

    // In a plain list, the name `Public key` has become two cells.
    let name =
        if first.cells.len() == 1 { header.cells.last() } else { header.cells.get(key_column) };
    let name = name.map_or_default(|name| name.to_lowercase());

    let names_keys = name.contains("key") || name.contains("did");
    (!names_keys).then_some(FoundersDoubt::RowAsHeader { line: header.line })
}

/// The rows that are not empty.
fn split_rows(text: &str) -> Vec<NumberedCells> {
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
        if cells.iter().all(String::is_empty) {
            continue;
        }

        // A header may have the column `#`.
        let first = &cells[0];
        let is_comment = first.starts_with("sep=")
            || first.starts_with('#')
                && (first.len() > 1 || cells.len() == 1)
                && !begins_with_formula_error(&cells);

        // A plain list has `KEY=POWER`, or `KEY POWER`.
        if let [only] = &cells[..] {
            let words = only.split(|c: char| c == '=' || c.is_whitespace());
            cells = words.filter(|word| !word.is_empty()).map(str::to_owned).collect();
        }
        rows.push(NumberedCells { line, cells, is_comment });
    }
    rows
}

/// Whether a row begins with what a spreadsheet shows for a failed formula.
fn begins_with_formula_error(cells: &[String]) -> bool {
    let [first, rest @ ..] = cells else { return false };

    // Other languages have such as `#NV` and `#BEZUG!`. Without a key, that may be the comment `#TODO!`.
    let is_capitals = !first.contains(|letter: char| letter.is_lowercase() || letter == ' ');
    let is_like_error = first.starts_with("#N/") || first == "#NV" || first.ends_with(['!', '?']);
    let has_key = rest.iter().any(|cell| looks_like_key(cell));

    FORMULA_ERRORS.contains(&first.as_str()) || is_capitals && is_like_error && has_key
}

fn looks_like_key(cell: &str) -> bool {
    cell.contains("z6Mk") || cell.to_ascii_lowercase().contains("did:")
}

/// The only key of a row, and its column.
fn find_key_in_row(cells: &[String], line: usize) -> Result<(PublicKey, usize), FoundersFileError> {
    let mut keys = cells.iter().enumerate().filter(|(_, cell)| looks_like_key(cell));
    let (column, cell) = keys.next().ok_or(FoundersFileError::NoKey { line })?;
    if keys.next().is_some() {
        return Err(FoundersFileError::SeveralKeys { line });
    }

    let key = PublicKey::parse(&pasted::key(cell));
    Ok((key.map_err(|_| FoundersFileError::InvalidKey { line, cell: format_cell(cell) })?, column))
}

/// The column of a row's power in a file without a column `power`: without any header, the number right after the key.
fn unnamed_power_column(
    cells: &[String],
    key_column: usize,
    has_header: bool,
    line: usize,
) -> Result<Option<usize>, FoundersFileError> {
    let next = key_column + 1;
    let is_power = !has_header && cells.get(next).is_some_and(|cell| begins_with_number(cell));

    // Any other number may be meant as the power, and a page is founded only once.
    let others = if is_power { &cells[next + 1..] } else { cells };
    // Beside a power, a percentage only restates it.
    let is_doubtful = |cell: &&String| is_number(cell) && !(is_power && cell.ends_with('%'));
    if let Some(cell) = others.iter().find(is_doubtful) {
        return Err(FoundersFileError::UnknownColumn { line, cell: format_cell(cell) });
    }
    Ok(is_power.then_some(next))
}

fn begins_with_number(cell: &str) -> bool {
    cell.starts_with(|first: char| first.is_ascii_digit() || first == '-')
}

/// Whether a cell is a number or a percentage.
fn is_number(cell: &str) -> bool {
    let digits = cell.trim_end_matches('%').trim_end().replace(',', ".");
    begins_with_number(cell) && digits.parse::<f64>().is_ok()
}

/// Whether a word of a cell begins with a digit, as in `€50`, `1/3` or `2 votes`.
fn mentions_number(cell: &str) -> bool {
    let mut words = cell.split(|letter: char| !letter.is_alphanumeric());
    words.any(|word| word.starts_with(char::is_numeric))
}

fn parse_power(cell: Option<&String>, line: usize) -> Result<u32, FoundersFileError> {
    let cell = cell.map_or("", String::as_str);

    // A spreadsheet may write 2 as `2.0` or `2,00`. But `1,000` can mean a thousand, or one.
    let zeros = [".0", ".00", ",0", ",00"];
    let whole = zeros.iter().find_map(|zeros| cell.strip_suffix(zeros)).unwrap_or(cell);

    let power = parse::parse_power(whole);
    power.map_err(|_| FoundersFileError::InvalidPower { line, cell: format_cell(cell) })
}

fn format_cell(cell: &str) -> String {
    truncate_with_length(join_lines(&cell.replace(char::is_control, " ")), CELL_CHARS_MAX)
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    fn key(n: u8) -> PublicKey {
        SecretKey::from_seed(&[n; 32]).public()
    }

    /// Reads a text in which `@1` and `@2` stand for keys.
    fn read_text(text: &str) -> Result<Founders, FoundersFileError> {
        parse_founders(
            text.replace("@1", &key(1).to_string()).replace("@2", &key(2).short_form()).as_bytes(),
        )
    }

    #[test]
    fn lists_and_spreadsheets_give_the_same_founders() {
        for text in [
            "@1\n@2=2\n",
            "@1\n#TODO!\n#???,\n@2=2\n",
            "# founders, of 2027\n@1 1 ann\n\n@2\t2\tben",
            "\u{feff}key,power\r\n@1,1\r\n@2,2\r\n,\r\n",
            "sep=;\nName;Key;Weight\nLee, Ann;@1;1,00\nBen;@2;2,0\n",
            "#,power,name,did\n7,1,\"Lee,\nAnn\",\"@1\"\n8,2.0,Ben,@2\n",
            "Keys of our town,,\nas of 2027,,\n,,\nName,Key,Power\nAnn,@1,1\nBen,@2,2\n,,\nTotal:,,3\n",
            "Members\nName;Public key;Votes\nAnn;@1;1\nBen;@2;2\n;;3,00\n",
            "Ann,@1,1\rBen,@2,2\r",
            "name,key,power\n#N/A,@1,1\n#BEZUG!,@2,2",
            "ann2@example.org,@1,1\nBen,@2,2",
        ] {
            let members = vec![(key(1), 1), (key(2), 2)];
            assert_eq!(read_text(text), Ok(Founders { members, doubts: Vec::new() }), "{text:?}");
        }
    }

    #[test]
    fn what_is_left_out_is_named() {
        for (text, start) in [
            ("@1\n# @2 has left\n", "line 2 begins with #, so its key is no founder\n"),
            (
                "Ann,@1\n#Ben,@2\n#Ben,@2",
                "line 2 begins with #, so its key is no founder. The same",
            ),
            ("Ben,\nAnn,@1", "line 1 has no key, and is read as the names"),
            ("Ben,#N/A\nAnn,@1", "line 1 has no key, and is read as the names"),
            ("key,share\n@1,50 shares", "line 2 has `50 shares`, which is not read"),
            ("key,share\n@1,€50", "line 2 has `€50`"),
            ("key,share\n@1,1/3", "line 2 has `1/3`"),
            ("Ben,pending\nAnn,@1", "line 1 has no key, and is read as the names"),
            ("name,key,power\nAnn,@1,1,5", "line 2 has `5`"),
            ("Ann,@1,1,50%", "line 1 has `50%`"),
            ("7,@1,1", "line 1 has `7`"),
            ("key,Votes,weight\n@1,1,5", "the powers are read from the column `Votes`, and not"),
        ] {
            let Founders { members, doubts } = read_text(text).unwrap();
            assert_eq!((members, doubts.len()), (vec![(key(1), 1)], 1), "{text:?}");
            let doubt = doubts[0].message().to_text();
            assert!(doubt.starts_with(start), "{text:?}: {doubt}");
        }
    }

    #[test]
    fn a_gap_among_unnamed_powers_is_named() {
        for cell in ["", "n/a", "#REF!"] {
            let doubts = read_text(&format!("Ann,@1,{cell}\nBen,@2,2")).unwrap().doubts;
            assert_eq!(doubts, [FoundersDoubt::MissingPower { line: 1, cell: cell.to_owned() }]);
        }
        assert_eq!(read_text("Public key\n@1").unwrap().doubts, []);
        assert_eq!(read_text("@1,Ann\n@2,Ben").unwrap().doubts, []);
    }

    #[test]
    fn a_bad_row_is_named_by_its_line() {
        for (text, start) in [
            ("@1\n\nben\n", "line 3 has no key"),
            ("@1\r\n\r\n@2x\r\n", "line 3 has an invalid key"),
            (
                "name,key,power\nAnn,@1,1\nTotal,,3",
                "line 3 has the total 3, but the powers add up to 1",
            ),
            ("Members\nname,key\nBen,\nAnn,@1", "line 3 has no key"),
            ("@1,@2", "line 1 has several keys"),
            ("name,key\n\"a\nb\",@1\nc,@1", "line 4 repeats the key of line 2"),
            ("key,power\n@1,0", "line 2 has an invalid power: `0`"),
            ("key,power\n@1,1\n@2,", "line 3 has an invalid power: ``"),
            ("key;power\n@1;1,000", "line 2 has an invalid power: `1,000`"),
            ("@1=2x", "line 1 has an invalid power: `2x`"),
            ("key,Stimmen\n@1,3", "line 2 has the number `3`"),
            ("key,share\n@1,50%", "line 2 has the number `50%`"),
            ("key;share\n@1;33,3\u{a0}%", "line 2 has the number `33,3"),
            ("key,power\n@1,50%", "line 2 has an invalid power: `50%`"),
            ("@1\n#REF!\n", "line 2 has no key"),
            ("3,@1", "line 1 has the number `3`"),
            ("key,power\n", "the file has no key"),
            ("PK\u{3}\u{4}\u{14}\0", "the file is not text"),
        ] {
            let refusal = read_text(text).unwrap_err().message().to_text();
            assert!(refusal.starts_with(start), "{text:?}: {refusal}");
        }
    }
}
