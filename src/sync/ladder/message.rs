//! The two requests for a ladder in parts, and their responses (N20).

use std::collections::BTreeSet;

use djdns_base::{
    id::Id,
    limits::{CHAIN_PROOF_BYTES_MAX, REQUEST_BYTES_MAX},
};
use djdns_governance::{
    chain::{
        ChainProof,
        compact::{GenericProof, ProofHead},
    },
    limits::LADDER_RUNGS_MAX,
};
use djdns_page::{
    codec,
    codec::{CodecRefusal, tagged},
    entry::Rdata,
    excerpt_parts::MissingSubtree,
    trie::Path,
};
use serde::{Deserialize, Serialize};

use crate::message::{CertificatesRequest, Request};

/// The parts in one request (choice: with the longest paths, it still fits the limit of a request).
pub(super) const PARTS_MAX: usize = 400;
/// The seals through which one ladder is requested: the old and the new known seal of a link.
pub(super) const HEIGHTS_MAX: usize = 2;

/// The first byte of a response with heads: MessagePack's integer 1. A response with whole proofs is an array.
const HEADS_TAG: u8 = 1;

tagged! {
    pub enum LadderRequest {
        44 => Heads(HeadsRequest),
        45 => Parts(PartsRequest),
    }
}

/// A request for the ladder above a height.
#[derive(Serialize, Deserialize)]
pub struct HeadsRequest {
    pub page: Id,
    pub above: u64,
    /// The heights of seals that the ladder has to pass through.
    pub through: Vec<u64>,
    /// Whether the requester has seats of the page, and so wants no parts with the heads.
    pub has_seats: bool,
}

/// A request for parts. The response has the first parts in order, as many as fit and are there.
#[derive(Serialize, Deserialize)]
pub(crate) struct PartsRequest {
    pub page: Id,
    pub excerpts: Vec<WantedExcerpt>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct WantedExcerpt {
    pub digest: Id,
    /// None or one: an excerpt that the requester has when it reads these parts.
    pub base: Vec<Id>,
    pub parts: Vec<MissingSubtree>,
}

/// The response to a [`HeadsRequest`].
pub(super) enum HeadsResponse {
    /// A small ladder.
    Whole(Vec<ChainProof>),
    /// The heads, and the first parts of their excerpts.
    Heads(Vec<ProofHead>, Vec<Rdata>),
}

impl LadderRequest {
    pub fn encode(&self) -> Vec<u8> {
        codec::encode(self)
    }
}

impl HeadsResponse {
    pub(super) fn encode_heads(heads: &[ProofHead], parts: &[Rdata]) -> Vec<u8> {
        [&[HEADS_TAG], &codec::encode(&(heads, parts))[..]].concat()
    }

    pub(super) fn decode(response: &[u8]) -> Result<HeadsResponse, CodecRefusal> {
        let too_long = || CodecRefusal::Shape("the ladder has too many proofs".to_owned());

        if let [HEADS_TAG, rest @ ..] = response {
            let (heads, parts): (Vec<ProofHead>, _) = codec::decode(rest, CHAIN_PROOF_BYTES_MAX)?;
            let is_bounded = heads.len() <= LADDER_RUNGS_MAX;
            return is_bounded.then_some(HeadsResponse::Heads(heads, parts)).ok_or_else(too_long);
        }

        let items: Vec<Rdata> = codec::decode(response, response.len())?;
        if items.len() > LADDER_RUNGS_MAX {
            return Err(too_long());
        }
        decode_proofs(&items).map(HeadsResponse::Whole)
    }
}

/// Decodes a request of the engine. A request for heads stands for [`Request::Chain`], which describes the response for a small ladder.
///
/// `None` for a request for parts, and for a malformed request.
pub fn decode_underlying_request(bytes: &[u8]) -> Option<Request> {
    match codec::decode(bytes, REQUEST_BYTES_MAX) {
        Ok(LadderRequest::Heads(HeadsRequest { page, above, .. })) => {
            Some(Request::Chain(CertificatesRequest { page, height: above }))
        }
        Ok(LadderRequest::Parts(_)) => None,
        Err(_) => Request::decode(bytes).ok(),
    }
}

pub(crate) fn decode_proofs(items: &[Rdata]) -> Result<Vec<ChainProof>, CodecRefusal> {
    items.iter().map(|item| ChainProof::decode(&item.0)).collect()
}

/// The digests of the excerpts that heads name, each once, in the order in which they are fetched.
pub(super) fn excerpt_digests(heads: &[ProofHead]) -> Vec<Id> {
    let mut seen = BTreeSet::new();
    heads
        .iter()
        .flat_map(GenericProof::excerpts)
        .copied()
        .filter(|digest| seen.insert(*digest))
        .collect()
}

/// Wants the whole excerpts from a position on, each with the previous excerpt as its base.
pub(super) fn want_full_excerpts(
    digests: &[Id],
    from: usize,
) -> impl Iterator<Item = WantedExcerpt> {
    (from..digests.len()).map(|position| {
        let digest = digests[position];
        WantedExcerpt {
            digest,
            base: digests[..position].last().copied().into_iter().collect(),
            parts: vec![MissingSubtree { path: Path::ROOT, digest, is_outline: false }],
        }
    })
}
