//! Limits of content: sizes, pieces and requests (C1 to C3).

use std::time::Duration;

use super::{KIB, MIB};

/// Bytes of a leaf of the hash tree (BEP 52).
pub(crate) const CONTENT_BLOCK_BYTES: usize = 16 * KIB;
/// Bytes of a piece, which is fetched and checked at once (choice: a fifth of a second at 40 Mbit/s, and a quarter of
/// a song).
pub(crate) const CONTENT_PIECE_BYTES: usize = MIB;
/// Pieces of a content (choice: see [`CONTENT_BYTES_MAX`]; their hashes take 2 MiB).
pub(crate) const CONTENT_PIECES_MAX: usize = 65_536;
/// Bytes of a content: 64 GiB (choice: an opera in the best quality has a tenth).
pub(crate) const CONTENT_BYTES_MAX: u64 = CONTENT_PIECES_MAX as u64 * CONTENT_PIECE_BYTES as u64;
/// Contents that one request may ask about (choice: an answer of half a kilobyte).
pub(crate) const CONTENT_INVENTORY_MAX: usize = 4096;
/// Requests for pieces to one peer at a time (choice: one travels while others are read there and checked here).
pub(crate) const CONTENT_ASKED_PER_PEER: usize = 3;
/// Pieces of one request to a fast peer (choice: with [`NETWORK_ASK_RATE`](super::NETWORK_ASK_RATE) 400 MB/s;
/// longer answers fit no processor cache and are slower).
pub(crate) const CONTENT_RUN_MAX: u32 = 2;
/// A peer is fast if a piece takes less (choice: then a request lasts less than a second).
pub(crate) const CONTENT_FAST: Duration = Duration::from_millis(200);
/// Time after which a missing piece is requested from a second peer as well, at least; else four times what the first
/// one usually takes (choice).
pub(crate) const CONTENT_LATE: Duration = Duration::from_secs(3);
/// The longest time in which nothing arrives for a requested piece (choice).
pub(crate) const CONTENT_PATIENCE: Duration = Duration::from_secs(60);
/// Pause after a peer failed to send a piece (choice).
pub(crate) const CONTENT_REST: Duration = Duration::from_secs(5);
/// Interval at which peers are asked what they have of a content that is being fetched (choice).
pub(crate) const CONTENT_ASKED_EVERY: Duration = Duration::from_secs(5);
/// How long a command waits until a peer has the content that it wants (choice: three rounds of questions).
pub(crate) const CONTENT_SOURCE_PATIENCE: Duration = Duration::from_secs(15);
/// How long a command waits while nothing of its content arrives (choice: as long as a request).
pub(crate) const CONTENT_SILENCE: Duration = CONTENT_PATIENCE;
/// Contents that are fetched at a time; the others wait (choice).
pub(crate) const CONTENT_FETCHES_MAX: usize = 8;
/// The space for content, unless the configuration says otherwise: 20 GiB (choice: two thousand songs).
pub(crate) const CONTENT_STORE_BYTES: u64 = 20 * 1024 * MIB as u64;
/// Interval at which it is checked whether enough copies of a page's content exist (choice).
pub(crate) const CONTENT_COPIES_EVERY: Duration = Duration::from_secs(30);
/// The shortest pause between two such looks (choice: peers often come one after the other).
pub(crate) const CONTENT_COPIES_REST: Duration = Duration::from_secs(2);
/// How long a peer that left still counts as having its copies (choice: a restart takes less).
pub(crate) const CONTENT_GONE: Duration = Duration::from_secs(300);
/// Bytes of a picture of an album (choice: most have a tenth).
pub(crate) const CONTENT_PICTURE_BYTES_MAX: usize = 16 * MIB;
/// Interval at which it is noted which pieces of a content are here (choice: so much is fetched again after a crash).
pub(crate) const CONTENT_SAVED_EVERY: Duration = Duration::from_secs(1);
/// How long an unfinished content stays after its last piece (choice: a holiday).
pub(crate) const CONTENT_UNFINISHED_KEPT: Duration = Duration::from_secs(30 * 86_400);
/// Connections of the content server at a time (choice: a few players, each with some).
pub(crate) const CONTENT_CONNECTIONS_MAX: usize = 64;
/// Silence after which the content server closes a connection (choice: a player that is paused opens another one).
pub(crate) const CONTENT_IDLE: Duration = Duration::from_secs(120);
/// Peers that are asked for the tree of a content at a time (choice: a few may be silent).
pub(crate) const CONTENT_TREE_PEERS_MAX: usize = 4;
/// Added files that are synced together (choice: four for each of the store's 256 folders, which are synced too).
pub(crate) const CONTENT_BATCH_FILES_MAX: usize = 1024;
/// Bytes of added files that are synced together (choice: a few seconds of an SD card).
pub(crate) const CONTENT_BATCH_BYTES_MAX: u64 = 64 * MIB as u64;
/// Syncs that a batch requests at the same time (choice: the length of a SATA disk's queue).
pub(crate) const CONTENT_SYNCS_MAX: usize = 32;
