//! The limits and intervals of this crate, each with its unit and the source of its number (P5).

use djdns_base::limits::MIB;

/// Bytes of one message from an assistant (choice: more than a model writes).
pub(crate) const MCP_LINE_BYTES_MAX: usize = 4 * MIB;
/// Further bytes of a longer line that are skipped, before the input counts as endless (choice: a fraction of a second).
pub(crate) const MCP_SKIPPED_BYTES_MAX: u64 = 64 * MIB as u64;
/// Messages in one batch (choice: its responses are kept until all are ready).
pub(crate) const MCP_BATCH_MAX: usize = 100;
/// Calls of tools that run at a time (choice).
pub(crate) const MCP_CALLS_MAX: usize = 16;
/// Rows of a list in one response to an assistant (choice: a model reads all of it).
pub const MCP_ROWS_MAX: usize = 100;
/// Bytes of the records, messages or task result in one response to an assistant (choice: clients refuse more than 25,000
/// tokens, and hashes or figures have as little as 1.4 bytes to a token).
pub const MCP_RESULT_BYTES_MAX: usize = 20_000;
