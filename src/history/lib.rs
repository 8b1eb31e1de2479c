//! Folds the log of a page into one record for each proposal, and answers questions about the page's past.
//!
//! It does not know where its rows are kept, and uses no clock, files or sockets.
//!
//! A [`Fold`] takes the records of a log in order, and writes rows into a [`Table`]. It can continue after any change of the log.
//! [`Records`] answers from these rows, and reads only what it returns. The rows are a cache: the log gives them again.
//!
//! No rule of the protocol is repeated here. A seal lists what it applies, and `governance` says how everything else has ended.

#![warn(clippy::unwrap_used, unreachable_pub)]

mod fate;
mod fold;
mod keys;
mod record;
mod records;
mod rows;
mod table;

pub use fate::Fate;
pub use fold::{Fold, OutcomeReplay};
pub use record::{Arrival, PresenceRecord, ProposalRecord, SealEntry, SnapshotEntry, Vote};
pub use records::Records;
pub use table::{ReadError, Row, RowChanges, Rows, Table};

#[cfg(test)]
mod tests;
