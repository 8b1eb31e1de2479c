//! Limits of the sentences that describe proposals. Whatever a limit leaves out is counted in the sentence.
//!
//! On a page with more than [`LARGE_PAGE_MEMBERS`] members, a terminal and the console show short lists, which say how much they leave
//! out. JSON keeps all rows and their order, and a pipe gets all members.
//!
//! - The members who carry the most votes come first, with their lent votes.
//! - The voters on a proposal are its author, the user, objectors with a reason, and then the voters who carry the most votes. The
//!   proposal shows the share of all votes that still has to agree.
//! - An inbox with more than [`SHORT_LIST_ROWS`] proposals shows the most approved first, and each author in turn.

use djdns_base::limits::KIB;

/// Ids in one request for descriptions (choice: more than a part of a history or a list of proposals has).
pub(crate) const REVIEWS_MAX: usize = 20_000;
/// Changes of a batch that are described one by one (choice: half a screen).
pub(crate) const REVIEW_PARTS_MAX: usize = 10;
/// Records of one type that a sentence names (choice: a line or two).
pub(crate) const REVIEW_VALUES_MAX: usize = 6;
/// Characters of one text in a sentence (choice: a DKIM key of 2048 bits fits).
pub(crate) const REVIEW_TEXT_CHARS_MAX: usize = 450;
/// Ended operations of one batch or seal that are read from the log to describe them (choice: some milliseconds).
pub(crate) const REVIEW_ENDED_OPERATIONS_MAX: usize = 200;
/// Requests of a batch whose authors and words are listed (choice: more than a batch has with the default slots).
pub(crate) const REVIEW_REQUESTS_MAX: usize = 256;
/// Voters on an operation whose ballots are searched for citations (choice: more moderators than a page has).
pub(crate) const REVIEW_CITING_VOTERS_MAX: usize = 32;
/// People that a vote count names in each group (choice: a line or two).
pub(crate) const REVIEW_PEOPLE_MAX: usize = 8;
/// Missing voters up to which every combination is tried when votes are lent (choice: 256 combinations).
pub(crate) const REVIEW_COMBINED_VOTERS_MAX: usize = 8;
/// Earlier changes of participants that are followed to find the previous rules (choice: a lookup each).
pub(crate) const REVIEW_ROSTER_STEPS_MAX: usize = 256;
/// Bytes at the end of a log that count as recent (choice: about a thousand statements).
pub(crate) const REVIEW_RECENT_BYTES: u64 = 256 * KIB as u64;
/// Further reads of that size for one view of the history, after newer changes are skipped (choice: 4 MB).
pub(crate) const REVIEW_HISTORY_READS_MAX: usize = 16;
/// Logs for which the position of the first statement is cached (choice: more pages than a console shows).
pub(crate) const LOG_CACHED_STARTS_MAX: usize = 256;
/// Memory for cached entries of foundings and snapshots (choice: some thousand names).
pub(crate) const LOG_CACHED_VERSIONS_BYTES_MAX: usize = 4 * 1024 * KIB;
/// A user's own votes that are listed for one page (choice: a few screens).
pub(crate) const REVIEW_OWN_VOTES_MAX: usize = 10;
/// Pages whose unseen changes one response has (choice: a person is in a few clubs).
pub(crate) const UNSEEN_PAGES_MAX: usize = 32;
/// Earlier changes of a name that are searched for work that a proposal undoes (choice: a lookup each).
pub(crate) const UNDONE_STEPS_MAX: usize = 16;
/// Changed names of one response that are searched for undone work (choice: some tenths of a second at worst).
pub(crate) const UNDONE_NAMES_MAX: usize = 1000;
/// Names of a page up to which that search reads the records of the founding (choice: some milliseconds).
pub(crate) const UNDONE_GENESIS_NAMES_MAX: usize = 20_000;
/// Bytes at the end of a log that are searched for the requesters of undone changes (choice: about a thousand decisions).
pub(crate) const UNDONE_REQUEST_BYTES: u64 = 2048 * KIB as u64;
/// The members, or proposals, in such a list (choice: one screen).
pub(crate) const SHORT_LIST_ROWS: usize = 20;
