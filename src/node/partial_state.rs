//! The state of a page while its snapshot is being fetched (N5).

use djdns_page::trie::{FetchedLeaves, Trie};
use djdns_sync::FetchedParts;

/// The parts of a state that were fetched so far.
#[derive(Default)]
pub struct PartialState {
    /// Only for a page that is not held.
    pub genesis: Option<Vec<u8>>,
    /// Of several with one key the last counts.
    pub leaves: Trie,
    /// Leaves that came after these.
    pub fetched: FetchedLeaves,
    /// Parts after these that are not in the log yet.
    pub unwritten: FetchedParts,
}
