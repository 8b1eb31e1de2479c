//! The sorted rows in which the records of one log are kept.

use std::collections::BTreeMap;

use djdns_base::{
    id::Id,
    util::message::{Message, display_message},
};
use djdns_governance::statement::Statement;

/// A key and its value.
pub type Row = (Vec<u8>, Vec<u8>);

/// New values by their keys. `None` removes a row.
pub type RowChanges = BTreeMap<Vec<u8>, Option<Vec<u8>>>;

/// The results of a query, which are read as they are taken.
pub type Rows<'r, T> = Box<dyn Iterator<Item = Result<T, ReadError>> + 'r>;

/// The rows of one log, and its statements and seals.
pub trait Table {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, ReadError>;

    /// At most `limit` rows with `from <= key < to`.
    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        is_backwards: bool,
        limit: usize,
    ) -> Result<Vec<Row>, ReadError>;

    /// Makes all of these changes or none. A crash may lose the last writes, but none before one that it keeps.
    fn write(&self, changes: &RowChanges) -> Result<(), ReadError>;

    /// The bytes of a statement or a seal in the log.
    fn find_in_log(&self, id: &Id) -> Result<Option<Vec<u8>>, ReadError>;
}

/// Why the records of a page are not available.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReadError {
    /// The table or the log has failed.
    Storage(Message),
    /// A row cannot be decoded, or names something that is missing.
    Malformed,
}

impl ReadError {
    pub fn message(&self) -> Message {
        match self {
            ReadError::Storage(message) => message.clone(),
            ReadError::Malformed => Message::new("the index does not match the page's log").step(
                "Stop djdns, and delete the folder `index` in its data directory. It is rebuilt",
            ),
        }
    }
}

display_message!(ReadError);

impl std::error::Error for ReadError {}

/// A statement that a row names.
pub(crate) fn load_statement(table: &dyn Table, id: &Id) -> Result<Statement, ReadError> {
    let bytes = table.find_in_log(id)?.ok_or(ReadError::Malformed)?;
    Statement::reopen(&bytes).map_err(|_| ReadError::Malformed)
}

/// The rows of a scan's first read (choice: most callers take a few), and of its largest (choice: some hundred KiB).
const FIRST_READ_ROWS: usize = 8;
const READ_ROWS_MAX: usize = 1024;

/// Iterates over a range of rows. It holds no lock between two reads.
pub(crate) struct Scan<'t> {
    table: &'t dyn Table,
    /// The keys that are not read yet: from the first, and below the second.
    rest: Option<(Vec<u8>, Vec<u8>)>,
    is_backwards: bool,
    read: std::vec::IntoIter<Row>,
    limit: usize,
}

impl<'t> Scan<'t> {
    pub(crate) fn forwards(table: &'t dyn Table, range: (Vec<u8>, Vec<u8>)) -> Scan<'t> {
        Scan {
            table,
            rest: Some(range),
            is_backwards: false,
            read: Vec::new().into_iter(),
            limit: FIRST_READ_ROWS,
        }
    }

    pub(crate) fn backwards(table: &'t dyn Table, range: (Vec<u8>, Vec<u8>)) -> Scan<'t> {
        Scan { is_backwards: true, ..Scan::forwards(table, range) }
    }
}

impl Iterator for Scan<'_> {
    type Item = Result<Row, ReadError>;

    fn next(&mut self) -> Option<Self::Item> {
        if let Some(row) = self.read.next() {
            return Some(Ok(row));
        }

        let (from, to) = self.rest.take().filter(|(from, to)| from < to)?;
        let rows = match self.table.scan(&from, &to, self.is_backwards, self.limit) {
            Ok(rows) => rows,
            Err(error) => return Some(Err(error)),
        };

        // Only a full read can have left rows out.
        if let Some((last, _)) = rows.get(self.limit - 1) {
            self.rest = Some(if self.is_backwards {
                (from, last.clone())
            } else {
                ([&last[..], &[0]].concat(), to)
            });
        }
        self.limit = (2 * self.limit).min(READ_ROWS_MAX);
        self.read = rows.into_iter();
        self.read.next().map(Ok)
    }
}
