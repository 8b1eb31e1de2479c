//! Limits of relays, and of connections through them (N11).

use std::time::Duration;

/// Interval at which the nodes of the own pages, and the addresses of relayed peers, are read (choice).
pub(crate) const RELAY_REFRESH_INTERVAL: Duration = Duration::from_secs(3);

/// Nodes that are called at a time for a content that no peer has (C3, choice: most of a small page's nodes).
pub(crate) const HOLDER_PARALLEL_CALLS: usize = 4;
/// Pages of such a content, and peers of each, that are used to find these nodes (choice).
pub(crate) const HOLDER_SEARCH_SOURCES: usize = 4;
/// The longest pause between two such searches (choice).
pub(crate) const HOLDER_SEARCH_PAUSE_MAX: Duration = Duration::from_secs(900);
