//! The limits and intervals of this crate, each with its unit and the source of its number (P5).

use std::time::Duration;

use djdns_base::limits::MIB;

/// Candidates, and nodes for each, that `djdns attestations` lists (choice: a few dozen nodes seal a page
/// of a hundred thousand seats).
pub(crate) const FIELD_ROWS_MAX: usize = 1000;

/// Participants listed for one node (choice: a line).
pub(crate) const FIELD_SEATS_NAMED_MAX: usize = 5;

/// Open operations of one page that one answer to `djdns inbox` lists (choice).
pub(crate) const INBOX_OPERATIONS_MAX: usize = 1000;

/// Superseded operations that one author is notified of at once on one page, newest first (choice: some
/// lines).
pub(crate) const SUPERSEDED_TOLD_MAX: usize = 20;

/// Operations that are read for one request (choice: a whole zone file with its owners, proposed twice).
pub(crate) const REQUEST_OPERATIONS_MAX: usize = 1024;

/// Bytes of one part of a long answer on the control socket (choice).
pub const CONTROL_PART_BYTES: usize = 8 * MIB;

/// How long a node waits for the next log line or query before it notifies a follower that there is none
/// (choice: this also detects a follower that left).
pub(crate) const LOG_WAIT: Duration = Duration::from_secs(5);

/// Pages with metrics of their own (choice): a monitoring system stores a series for each.
pub(crate) const METRICS_PAGES_MAX: usize = 1000;

/// The size of a followed tree, unless the user sets one (choice: as for the pages that queries bring).
pub(crate) const TREE_DEFAULT_BYTES: u64 = 1024 * MIB as u64;

/// The subpages without space that the status names (choice: a line).
pub(crate) const LEFT_OUT_SUBPAGES_NAMED: usize = 4;

/// Ids in one request for descriptions (choice: more than a part of a history or a list of proposals has).
pub const REVIEWS_MAX: usize = 20_000;

/// Ended operations of one batch or seal that are read from the log to describe them (choice: some milliseconds).
pub(crate) const REVIEW_ENDED_OPERATIONS_MAX: usize = 200;

/// Requests of a batch whose authors and words are listed (choice: more than a batch has with the default slots).
pub(crate) const REVIEW_REQUESTS_MAX: usize = 256;

/// Voters on an operation whose ballots are searched for citations (choice: more moderators than a page has).
pub(crate) const REVIEW_CITING_VOTERS_MAX: usize = 32;

/// Missing voters up to which every combination is tried when votes are lent (choice: 256 combinations).
pub(crate) const REVIEW_COMBINED_VOTERS_MAX: usize = 8;

/// Final changes that are searched for changes that a member has not seen (choice: about 50 ms. The list says if earlier ones remain).
pub(crate) const UNSEEN_CHANGES_READ_MAX: usize = 1024;

/// A user's own votes that are listed for one page (choice: a few screens).
pub(crate) const REVIEW_OWN_VOTES_MAX: usize = 10;

/// Pages whose unseen changes one response has (choice: a person is in a few clubs).
pub(crate) const UNSEEN_PAGES_MAX: usize = 32;

/// Later changes of a name that are searched for a rename (choice: a lookup each, and more than a month brings).
pub(crate) const RENAME_STEPS_MAX: usize = 256;

/// Operations of a batch that is searched for a rename (choice: four times the default number of slots).
pub(crate) const RENAME_OPERATIONS_MAX: usize = 1024;

/// Earlier changes of a name that are searched for work that a proposal undoes (choice: a lookup each).
pub(crate) const UNDONE_STEPS_MAX: usize = 16;

/// Changed names of one response that are searched for undone work (choice: some tenths of a second at worst).
pub(crate) const UNDONE_NAMES_MAX: usize = 1000;

/// Names of a page up to which that search reads the records of the founding (choice: some milliseconds).
pub(crate) const UNDONE_GENESIS_NAMES_MAX: usize = 20_000;

/// How long she waits for that seal (choice: a few rounds between homes).
pub const BASE_SEAL_TIMEOUT: Duration = Duration::from_secs(5);

/// The newest loans to one delegate that are news (choice: more become one summary anyway).
pub(crate) const LOAN_NEWS_MAX: usize = 64;

/// Members who get a bar in the chart of a page (choice: a screen).
pub(crate) const CARRIERS_SHOWN_MAX: usize = 20;

/// How long a proposal waits for a delegate's vote before she counts as silent (choice: three weeks remain to vote).
pub(crate) const DELEGATE_SILENT_AFTER: Duration = Duration::from_hours(7 * 24);
