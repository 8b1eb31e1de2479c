//! The limits and intervals of this crate, each with its unit and the source of its number (P5).
//!
//! The compiler checks relations that must hold between numbers.

use std::time::Duration;

use djdns_base::limits::{KIB, MIB};

/// Bytes of a leaf of the hash tree (BEP 52).
pub(crate) const CONTENT_BLOCK_BYTES: usize = 16 * KIB;
/// Bytes of a piece, which is fetched and checked at once (choice: a fifth of a second at 40 Mbit/s, and a quarter of
/// a song).
pub const CONTENT_PIECE_BYTES: usize = MIB;
/// Pieces of a content (choice: see [`CONTENT_BYTES_MAX`]; their hashes take 2 MiB).
pub const CONTENT_PIECES_MAX: usize = 65_536;
/// Bytes of a content: 64 GiB (choice: an opera in the best quality has a tenth).
pub const CONTENT_BYTES_MAX: u64 = CONTENT_PIECES_MAX as u64 * CONTENT_PIECE_BYTES as u64;
/// Contents that one request may ask about (choice: an answer of half a kilobyte).
pub const CONTENT_INVENTORY_MAX: usize = 4096;
/// Requests for pieces to one peer at a time (choice: one travels while others are read there and checked here).
pub(crate) const CONTENT_ASKED_PER_PEER: usize = 3;
/// Pieces of one request to a fast peer (choice: with `NETWORK_ASK_RATE` 400 MB/s;
/// longer answers fit no processor cache and are slower).
pub const CONTENT_RUN_MAX: u32 = 2;
/// A peer is fast if a piece takes less (choice: then a request lasts less than a second).
pub const CONTENT_FAST: Duration = Duration::from_millis(200);
/// Time after which a missing piece is requested from a second peer as well, at least; else four times what the first
/// one usually takes (choice).
pub const CONTENT_LATE: Duration = Duration::from_secs(3);
/// The longest time in which nothing arrives for a requested piece (choice).
pub const CONTENT_PATIENCE: Duration = Duration::from_secs(60);
/// Pause after a peer failed to send a piece (choice).
pub const CONTENT_REST: Duration = Duration::from_secs(5);
