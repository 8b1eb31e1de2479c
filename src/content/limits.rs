//! The limits and intervals of this crate, each with its unit and the source of its number (P5).
//!
//! The compiler checks relations that must hold between numbers.

use std::time::Duration;

use djdns_base::limits::{KIB, MIB};

/// Bytes of a leaf of the hash tree (BEP 52).
pub const CONTENT_BLOCK_BYTES: usize = 16 * KIB;
/// Bytes of a piece, which is fetched and checked at once (choice: a fifth of a second at 40 Mbit/s, and a quarter of
/// a song).
pub const CONTENT_PIECE_BYTES: usize = MIB;
/// Pieces of a content (choice: see [`CONTENT_BYTES_MAX`]; their hashes take 2 MiB).
pub const CONTENT_PIECES_MAX: usize = 65_536;
/// Bytes of a content: 64 GiB (choice: an opera in the best quality has a tenth).
pub const CONTENT_BYTES_MAX: u64 = CONTENT_PIECES_MAX as u64 * CONTENT_PIECE_BYTES as u64;
/// Contents that one request may ask about (choice: an answer of half a kilobyte).
pub const CONTENT_INVENTORY_MAX: usize = 4096;
/// Pieces of one request to a fast peer (choice: with `NETWORK_ASK_RATE` 400 MB/s;
/// longer answers fit no processor cache and are slower).
pub const CONTENT_RUN_MAX: u32 = 2;
/// The longest time in which nothing arrives for a request, or for a download that has begun (choice: longer than a tunnel).
pub const CONTENT_PATIENCE: Duration = Duration::from_secs(60);
/// Pause after the disk has refused a piece (choice).
pub(crate) const CONTENT_REST: Duration = Duration::from_secs(5);
