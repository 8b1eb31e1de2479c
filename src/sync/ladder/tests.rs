//! Tests of a ladder's transfer from honest, false and failing peers.

use std::assert_matches;
use std::collections::BTreeSet;

use djdns_base::{id::Id, limits::REQUEST_BYTES_MAX};
use djdns_governance::{
    chain::{
        TrustedSeal,
        compact::{CompactProof, GenericProof, reusable_seats},
        testing::ladders_with_churn,
    },
    limits::LADDER_RUNGS_MAX,
};
use djdns_page::{codec, entry::Rdata, trie::Excerpt};

use super::{
    fetch::{HeadsOutcome, LadderFailure, LadderFetch},
    message::{HeadsResponse, LadderRequest},
    serve::{encode_heads, write_parts},
};

/// So few bytes that a small ladder needs many responses.
const RESPONSE_BYTES: usize = 2000;

/// Rewrites the response with a small ladder, so that its excerpts have to be fetched in parts.
pub(crate) fn as_heads(response: &[u8]) -> Vec<u8> {
    let Ok(HeadsResponse::Whole(proofs)) = HeadsResponse::decode(response) else {
        panic!("the ladder is not whole");
    };
    encode_heads(&CompactProof::from_ladder(&proofs), true)
}

/// Begins a fetch for which no parts come with the heads.
fn begin(ladder: &[CompactProof], seats: Vec<Excerpt>) -> Box<LadderFetch> {
    match LadderFetch::begin(Id::ZERO, &encode_heads(ladder, true), seats).unwrap() {
        HeadsOutcome::Parts(fetch) => fetch,
        HeadsOutcome::Whole(_) => panic!("the response has no heads"),
    }
}

fn next_parts(fetch: &LadderFetch, ladder: &[CompactProof]) -> Vec<Rdata> {
    let request = codec::decode(&fetch.next_request().unwrap(), REQUEST_BYTES_MAX).unwrap();
    let LadderRequest::Parts(request) = request else { panic!("a request for heads") };

    let excerpts = ladder.iter().flat_map(GenericProof::excerpts).cloned().collect();
    write_parts(&request.excerpts, excerpts, RESPONSE_BYTES)
}

/// Takes honest responses until the fetch is complete, or has this many bytes. Returns the bytes.
fn transfer(fetch: &mut LadderFetch, ladder: &[CompactProof], bytes_max: usize) -> usize {
    let mut bytes = 0;
    while !fetch.is_complete() && bytes < bytes_max {
        let response = codec::encode(&next_parts(fetch, ladder));
        fetch.on_response(&response).unwrap();
        bytes += response.len();
    }
    bytes
}

fn proved_height(fetch: &LadderFetch, genesis: TrustedSeal) -> u64 {
    let proofs = fetch.proofs().unwrap();
    proofs.iter().fold(genesis, |known, proof| proof.check(&known).unwrap()).head.height
}

/// N20 accepts: a ladder of several rungs, with each seat about once.
#[test]
fn each_seat_of_a_ladder_travels_once() {
    let (genesis, ladders) = ladders_with_churn(60, 6);
    let ladder = &ladders[6];
    assert!(ladder.len() > 2);

    let mut fetch = begin(ladder, Vec::new());
    let bytes = transfer(&mut fetch, ladder, usize::MAX);
    assert_eq!(proved_height(&fetch, genesis), 6);

    let leaves = ladder.iter().flat_map(GenericProof::excerpts).flat_map(Excerpt::leaves);
    let seats: BTreeSet<&[u8]> = leaves.map(|(_, value)| value).collect();
    let seat_bytes: usize = seats.iter().map(|seat| seat.len()).sum();
    assert!(2 * bytes < 3 * seat_bytes, "{bytes} bytes for seats of {seat_bytes}");
}

#[test]
fn stored_seats_are_not_fetched_again() {
    let (genesis, ladders) = ladders_with_churn(200, 1);
    let ladder = &ladders[1];

    let fetch = begin(ladder, reusable_seats(&ladder[0].to_full_proof()));
    assert!(fetch.next_request().is_none());
    assert_eq!(proved_height(&fetch, genesis), 1);
}

#[test]
fn a_transfer_resumes_at_a_peer_with_a_newer_seal() {
    let (genesis, ladders) = ladders_with_churn(60, 4);
    let whole = transfer(&mut begin(&ladders[4], Vec::new()), &ladders[4], usize::MAX);

    let mut first = begin(&ladders[3], Vec::new());
    let arrived = transfer(&mut first, &ladders[3], whole / 2);
    assert!(!first.is_complete());

    let mut second = begin(&ladders[4], first.received_excerpts());
    let rest = transfer(&mut second, &ladders[4], usize::MAX);
    assert_eq!(proved_height(&second, genesis), 4);
    assert!(rest < whole - arrived / 4, "{arrived} and {rest} of {whole} bytes");
}

/// N20 refuses: a part with any other bit, a cut part, and a part with further bytes.
#[test]
fn a_false_or_cut_part_is_refused() {
    let (genesis, ladders) = ladders_with_churn(20, 1);
    let ladder = &ladders[1];
    let mut fetch = begin(ladder, Vec::new());
    let Rdata(part) = next_parts(&fetch, ladder).remove(0);

    let mut false_parts = vec![[&part[..], &[0]].concat()];
    for position in (0..part.len()).step_by(7) {
        let mut changed = part.to_vec();
        changed[position] ^= 1;
        false_parts.extend([changed, part[..position].to_vec()]);
    }
    for bytes in false_parts {
        let taken = fetch.on_response(&codec::encode(&[Rdata(bytes.into())].to_vec()));
        assert_matches!(taken, Err(LadderFailure::Part(_)));
    }

    assert_eq!(fetch.memory_bytes(), 0);
    transfer(&mut fetch, ladder, usize::MAX);
    assert_eq!(proved_height(&fetch, genesis), 1);
}

/// N20 refuses: responses without an end.
#[test]
fn a_peer_cannot_respond_for_ever() {
    let (_, ladders) = ladders_with_churn(20, 1);
    let ladder = &ladders[1];
    let mut fetch = begin(ladder, Vec::new());
    let mut take = |parts: Vec<Vec<u8>>| {
        let parts: Vec<Rdata> = parts.into_iter().map(|bytes| Rdata(bytes.into())).collect();
        fetch.on_response(&codec::encode(&parts))
    };

    assert_eq!(take(Vec::new()), Err(LadderFailure::Gone));

    let only_digest = [&[5], &ladder[0].known_seal_seats().digest().as_bytes()[..]].concat();
    assert_matches!(take(vec![only_digest]), Err(LadderFailure::Part(_)));

    let nested_branches = [1, 0, 1].repeat(100_000);
    assert_matches!(take(vec![nested_branches]), Err(LadderFailure::Part(_)));

    let heads = vec![ladder[0].to_head(); LADDER_RUNGS_MAX + 1];
    assert!(HeadsResponse::decode(&HeadsResponse::encode_heads(&heads, &[])).is_err());
}
