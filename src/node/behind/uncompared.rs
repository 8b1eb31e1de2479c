//! The pages on which a node may be behind (S5).

use std::collections::{BTreeMap, BTreeSet};

use crate::{id::Id, key::PublicKey};

/// Pages, each with the peers that have fetched it from this node meanwhile. Such a peer knows nothing more.
pub(super) type Pages = BTreeMap<Id, BTreeSet<PublicKey>>;

/// The pages that have not been compared with a peer since a restore or a loss.
#[derive(Debug, Default)]
pub(crate) struct Uncompared {
    pub(super) pages: Pages,
    /// False only if this node is known never to have had a peer.
    pub(super) has_had_peer: bool,
}

impl Uncompared {
    pub(crate) fn has(&self, page: &Id) -> bool {
        self.pages.contains_key(page)
    }
}
