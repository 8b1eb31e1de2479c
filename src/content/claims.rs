//! The request by which keepers learn which files a peer has promised to keep (C2, C3).
//!
//! An inventory does not tell a kept copy from a played song.

use std::collections::{BTreeSet, HashMap};

use djdns_base::{id::Id, limits::REQUEST_BYTES_MAX};
use djdns_page::{codec, entry::Rdata};
use serde::{Deserialize, Serialize};

use super::message::InventoryOf;
use crate::limits::CONTENT_INVENTORY_MAX;

const REQUEST_TAG: u8 = 43;
/// The maximum size of an encoded [`ClaimsResponse`].
pub const RESPONSE_BYTES_MAX: usize = CONTENT_INVENTORY_MAX + 64;

/// What a node says about one file. The numbers are sent to peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileClaim {
    Absent = 0,
    /// The node has the file, but may delete it at any time.
    Cached = 1,
    /// The node keeps the file for the page, and drops it only by the rules of C2.
    Copy = 2,
    /// The node's user added or pinned the file.
    Pinned = 3,
    /// The node will not take a copy, because its user removed the file.
    Declined = 4,
    /// The node has the file, and does not say for how long. It runs a later version.
    Unspecified = 5,
}

impl FileClaim {
    pub fn from_octet(octet: u8) -> FileClaim {
        match octet {
            0 => FileClaim::Absent,
            1 => FileClaim::Cached,
            2 => FileClaim::Copy,
            3 => FileClaim::Pinned,
            4 => FileClaim::Declined,
            _ => FileClaim::Unspecified,
        }
    }

    /// Whether other nodes may rely on the file.
    pub(crate) fn is_promise(self) -> bool {
        matches!(self, FileClaim::Copy | FileClaim::Pinned)
    }

    /// Whether the file can be fetched from the node.
    pub fn has_file(self) -> bool {
        !matches!(self, FileClaim::Absent | FileClaim::Declined)
    }
}

/// What this node offers to keep of a page's files.
#[derive(Default)]
pub struct StorageOffer {
    /// The number of copies that it aims at. 0 if it keeps none.
    pub copies: usize,
    /// The bytes that it has free for further copies.
    pub room: u64,
    /// Whether a part of its share does not fit.
    pub is_full: bool,
    /// The roots of the files that its user removed.
    pub declined: BTreeSet<Id>,
}

impl StorageOffer {
    /// Adds the declined files to the claims about the stored files. A promise counts more than an earlier removal.
    pub fn add_declined_claims(
        &self,
        mut stored: HashMap<[u8; 8], FileClaim>,
    ) -> HashMap<[u8; 8], FileClaim> {
        for root in &self.declined {
            let claim = stored.entry(root_prefix(root)).or_insert(FileClaim::Declined);
            if !claim.is_promise() {
                *claim = FileClaim::Declined;
            }
        }
        stored
    }
}

/// The response.
#[derive(Serialize, Deserialize)]
pub struct ClaimsResponse {
    /// As [`StorageOffer::copies`].
    pub copies: u32,
    /// As [`StorageOffer::room`].
    pub room: u64,
    /// A [`FileClaim`] for each requested root.
    pub claims: Rdata,
}

/// The first eight octets of a root, by which requests name a file.
pub fn root_prefix(root: &Id) -> [u8; 8] {
    root.as_bytes().first_chunk().copied().unwrap_or_default()
}

pub fn encode_request(files: InventoryOf) -> Vec<u8> {
    codec::encode(&(REQUEST_TAG, files))
}

/// `None` if the bytes are another request, or malformed.
pub fn decode_request(bytes: &[u8]) -> Option<InventoryOf> {
    let (tag, files): (u8, InventoryOf) = codec::decode(bytes, REQUEST_BYTES_MAX).ok()?;
    let length = files.roots.0.len();
    let fits = length.is_multiple_of(8) && length / 8 <= CONTENT_INVENTORY_MAX;
    (tag == REQUEST_TAG && fits).then_some(files)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::Request;

    /// C3 accepts a request for claims, and refuses a broken list of roots.
    #[test]
    fn a_request_has_whole_roots_within_the_limit() {
        let files = |length: usize| InventoryOf {
            page: Id::hash(&[b"page"]),
            roots: Rdata(vec![1; length].into()),
        };

        let bytes = encode_request(files(16));
        assert!(djdns_base::wire::request_kind::RequestKind::Content.matches(&bytes));
        assert_eq!(decode_request(&bytes), Some(files(16)));

        assert_eq!(decode_request(&encode_request(files(9))), None);
        assert_eq!(decode_request(&encode_request(files(8 * CONTENT_INVENTORY_MAX + 8))), None);
        assert_eq!(decode_request(&Request::Inventory(files(16)).encode()), None);
    }

    #[test]
    fn an_unknown_claim_is_no_promise() {
        for octet in 0..=u8::MAX {
            let claim = FileClaim::from_octet(octet);
            assert_eq!(claim as u8, octet.min(FileClaim::Unspecified as u8));
            assert_eq!(claim.is_promise(), octet == 2 || octet == 3);
        }
    }
}
