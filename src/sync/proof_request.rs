//! The requests for the proof of a known seal (T9), and for the history that a snapshot has skipped (N18).

use djdns_base::id::Id;
use djdns_page::{codec, codec::tagged};

tagged! {
    pub(crate) enum ProofRequest {
        /// A small page (N16), whose ladder passes through the seal at this height.
        38 => SmallPage((Id, u64)),
        /// All seats under the seal at this height.
        39 => Roll((Id, u64)),
        /// The record of this seal, and the records below it that are above this height.
        40 => Seals((Id, Id, u64)),
        /// The founding entries from this position on.
        41 => Founding((Id, u64)),
    }
}

impl ProofRequest {
    pub(crate) fn encode(&self) -> Vec<u8> {
        codec::encode(self)
    }
}
