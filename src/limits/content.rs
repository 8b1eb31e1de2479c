//! Limits of content: sizes, pieces and requests (C1 to C3).

use std::time::Duration;

use djdns_base::limits::MIB;
use djdns_content::limits::CONTENT_PATIENCE;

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
/// Connections of the content server at a time (choice: a few players, each with some).
pub(crate) const CONTENT_CONNECTIONS_MAX: usize = 64;
/// Silence after which the content server closes a connection (choice: a player that is paused opens another one).
pub(crate) const CONTENT_IDLE: Duration = Duration::from_secs(120);
/// Peers that are asked for the tree of a content at a time (choice: a few may be silent).
pub(crate) const CONTENT_TREE_PEERS_MAX: usize = 4;
