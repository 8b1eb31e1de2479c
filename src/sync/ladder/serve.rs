//! Answers the requests for a ladder, in parts or whole (N20, T1, T9).

use djdns_base::limits::{KIB, MIB, REQUEST_BYTES_MAX};
use djdns_governance::{
    chain::compact::{CompactProof, ExcerptsByDigest, GenericProof, ProofHead},
    limits::PLAIN_LADDER_BYTES_MAX,
};
use djdns_page::{codec, entry::Rdata, excerpt_parts::write_part, trie::Excerpt};

use super::message::{
    HEIGHTS_MAX, HeadsRequest, HeadsResponse, LadderRequest, PARTS_MAX, PartsRequest,
    WantedExcerpt, excerpt_digests, want_full_excerpts,
};
use crate::{LocalPage, Replica};

/// The bytes of the parts that come with the heads (choice: a second peer may be asked for the heads too).
const FIRST_PARTS_BYTES: usize = 256 * KIB;
/// The bytes of the parts in a later response (choice: some seconds on a slow line).
pub const PARTS_BYTES: usize = MIB;

/// `None` if the request is malformed.
pub(crate) fn respond(request: &[u8], replica: &dyn Replica) -> Option<Vec<u8>> {
    match codec::decode(request, REQUEST_BYTES_MAX).ok()? {
        LadderRequest::Heads(request) if request.through.len() > HEIGHTS_MAX => None,
        LadderRequest::Heads(request) => Some(heads_response(&request, replica)),
        LadderRequest::Parts(request) => Some(codec::encode(&parts_response(&request, replica))),
    }
}

/// The ladder above a height, through the seals at these heights as far as their milestones are at hand.
pub(crate) fn build_ladder_via_heights(
    held: &LocalPage,
    above: u64,
    through: &[u64],
    replica: &dyn Replica,
) -> Vec<CompactProof> {
    // A light copy names the seal that it is proved from only to save bytes, which is not worth a replay.
    for height in through.iter().filter(|height| **height > above) {
        replica.note_wanted_seal(&held.governance.page().id(), *height);
    }
    held.ladder.build_ladder_for_peer(above, through)
}

pub(crate) fn expanded_bytes(ladder: &[CompactProof]) -> usize {
    ladder.iter().map(CompactProof::full_proof_bytes).fold(0, usize::saturating_add)
}

fn encode_full_ladder(ladder: &[CompactProof]) -> Vec<u8> {
    let items: Vec<Rdata> =
        ladder.iter().map(|proof| Rdata(proof.to_signers_only_proof().encode().into())).collect();
    codec::encode(&items)
}

fn heads_response(request: &HeadsRequest, replica: &dyn Replica) -> Vec<u8> {
    let held = replica.held(&request.page);
    let ladder =
        held.map(|held| build_ladder_via_heights(&held, request.above, &request.through, replica));
    let ladder = ladder.unwrap_or_default();

    if expanded_bytes(&ladder) <= PLAIN_LADDER_BYTES_MAX {
        return encode_full_ladder(&ladder);
    }
    encode_heads(&ladder, request.has_seats)
}

pub(crate) fn encode_heads(ladder: &[CompactProof], has_seats: bool) -> Vec<u8> {
    let heads: Vec<ProofHead> = ladder.iter().map(CompactProof::to_head).collect();

    let mut parts = Vec::new();
    if !has_seats {
        let wanted: Vec<WantedExcerpt> =
            want_full_excerpts(&excerpt_digests(&heads), 0).take(PARTS_MAX).collect();
        let excerpts: Vec<Excerpt> =
            ladder.iter().flat_map(GenericProof::excerpts).cloned().collect();
        parts = write_parts(&wanted, excerpts, FIRST_PARTS_BYTES);
    }
    HeadsResponse::encode_heads(&heads, &parts)
}

fn parts_response(request: &PartsRequest, replica: &dyn Replica) -> Vec<Rdata> {
    let excerpts = replica.held(&request.page).map(|held| held.ladder.excerpts());
    write_parts(&request.excerpts, excerpts.unwrap_or_default(), PARTS_BYTES)
}

/// The wanted parts in order, up to the first part that is missing or fills the response. The newest excerpt is the last.
pub(crate) fn write_parts(
    wanted: &[WantedExcerpt],
    excerpts: Vec<Excerpt>,
    mut free_bytes: usize,
) -> Vec<Rdata> {
    let Some(newest) = excerpts.last().cloned() else { return Vec::new() };
    let excerpts = ExcerptsByDigest::new(excerpts);

    let mut written = Vec::new();
    for WantedExcerpt { digest, base, parts } in wanted {
        // A seal may have replaced the excerpt. The newest excerpt then still has most of its parts.
        let excerpt = excerpts.get(digest).unwrap_or(&newest);
        let base = base.first().and_then(|digest| excerpts.get(digest));

        for part in parts {
            let has_space = free_bytes > 0 && written.len() < PARTS_MAX;
            let bytes = has_space.then(|| write_part(excerpt, part, base, free_bytes)).flatten();
            let Some(bytes) = bytes else { return written };

            free_bytes = free_bytes.saturating_sub(bytes.len());
            written.push(Rdata(bytes.into()));
        }
    }
    written
}
