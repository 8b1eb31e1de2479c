//! The limits that sentences of this crate or of `api` quote, each with its unit and the source of its number (P5).

use djdns_base::limits::MIB;

/// Transfers at a time; the next secondary is asked to try again (choice: each may keep an old state
/// in memory, and a message).
pub const TRANSFERS_MAX: usize = 16;
/// Bytes of all subpages that the zone of a public domain takes (choice: as many as a host keeps, about 150,000 names).
pub const PUBLIC_SUBPAGES_BYTES_MAX: usize = 16 * MIB;
