//! The height that the messages of a consensus are about, and what all of them have in common.

use djdns_base::{
    id::{Id, Kind},
    key::{PublicKey, RawKey, Signature},
};
use serde::{Deserialize, Serialize};

/// A height of a page: the messages of one height say nothing about another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PageHeight {
    pub page: Id,
    pub height: u64,
    /// The id of the seal below; at height 1 the page id.
    pub previous: Id,
}

/// Whether a node signed the body of a message, for this height.
pub(super) fn has_valid_signature(
    node: &RawKey,
    kind: Kind,
    place: &PageHeight,
    body: &[u8],
    signature: &Signature,
) -> bool {
    PublicKey::admit(*node)
        .is_ok_and(|node| node.verify(kind, &place.page, body, signature).is_ok())
}

/// A short hash, by which nodes tell each other which messages they have.
pub(super) fn message_fingerprint(bytes: &[u8]) -> u64 {
    let hash = Id::hash(&[bytes]);
    hash.as_bytes().first_chunk().map_or(0, |head| u64::from_be_bytes(*head))
}
