//! Exchanges the proof of a known seal (T9), and the history that a snapshot has skipped (N18).
//!
//! The engine does not wait for these exchanges. They run beside it, one request after another, through a [`PeerRequestFn`].

pub mod history;
pub mod known_seal;

use djdns_base::{id::Id, key::PublicKey, limits::REQUEST_BYTES_MAX};
use djdns_governance::seal::SealRecord;
use djdns_page::{codec, entry::Rdata};

use super::{
    Replica,
    delta_codec::{self, Common},
    proof_request::ProofRequest,
    small_page,
};

/// The seals in one response (choice).
const SEALS_MAX: usize = 1024;
/// The bytes after which a response gets no further seal (choice: some seconds on a slow line).
const SEALS_BYTES: usize = 256 * 1024;

/// Founding entries, and the position of the next entries. The position is 0 at the end.
pub type GenesisEntriesChunk = (Vec<Rdata>, u64);

/// Sends a request to one peer, and returns a response of at most so many bytes. `None` if there is no response.
pub type PeerRequestFn<'a> = &'a mut dyn FnMut(Vec<u8>, usize) -> Option<Vec<u8>>;

/// `None` if the request is malformed. `founding` reads the founding entries of a page from a position.
pub fn respond(
    peer: &PublicKey,
    request: &[u8],
    replica: &dyn Replica,
    founding: &dyn Fn(&Id, u64) -> GenesisEntriesChunk,
) -> Option<Vec<u8>> {
    Some(match codec::decode(request, REQUEST_BYTES_MAX).ok()? {
        ProofRequest::SmallPage((page, height)) => {
            small_page::encode_response(peer, page, &[height], replica)
        }
        ProofRequest::Roll((page, height)) => {
            let held = replica.held(&page);
            let milestone = held.as_ref().and_then(|held| held.ladder.milestone_at(height));
            milestone.map_or_default(|(_, roll)| codec::encode(roll))
        }
        ProofRequest::Seals((page, seal, above)) => seals_response(&page, seal, above, replica),
        ProofRequest::Founding((page, position)) => {
            let part = replica.held(&page).map(|_| founding(&page, position));
            codec::encode(&part.unwrap_or_default())
        }
    })
}

fn seals_response(page: &Id, mut next: Id, above: u64, replica: &dyn Replica) -> Vec<u8> {
    let mut records = Vec::new();
    let mut total = 0;
    while records.len() < SEALS_MAX
        && total < SEALS_BYTES
        && let Some(bytes) = replica.stored(page, &next)
        && let Ok(record) = SealRecord::decode(&bytes)
        && record.seal.height > above
    {
        next = record.seal.previous;
        total += bytes.len();
        records.push(bytes);
    }
    delta_codec::pack(records.iter().map(Vec::as_slice), Common::page(page))
}
