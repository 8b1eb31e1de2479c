//! Gets the proof of a known seal from a peer, and compares a stored copy with it (T9).

use djdns_base::limits::CHAIN_PROOF_BYTES_MAX;
use djdns_governance::{
    chain::{ChainProof, TrustedSeal, certificate_chain::climb},
    known_seal::{KnownSeal, KnownSealAgreement},
    seal::Seal,
};
use djdns_page::{Roll, codec, trie::Excerpt};

use super::{PeerRequestFn, ProofRequest};
use crate::{
    LocalPage,
    ladder::{HeadsOutcome, HeadsRequest, LadderFetch, LadderRequest, local_seat_excerpts},
    light_copy::LightCopy,
    limits::ANSWER_BYTES_MAX,
    message::{CertificatesRequest, Request},
};

/// A verified ladder from the genesis that has all of these seals as rungs. `seats` are the seats of the stored copy.
pub fn fetch_ladder(
    genesis: TrustedSeal,
    seals: &[KnownSeal],
    seats: &[Excerpt],
    source: PeerRequestFn,
) -> Option<Vec<ChainProof>> {
    let page = genesis.page;
    let through: Vec<u64> = seals.iter().map(|seal| seal.height).collect();
    let bytes_max = Request::Chain(CertificatesRequest { page, height: 0 }).answer_bytes_max();

    let heads = HeadsRequest { page, above: 0, through, has_seats: !seats.is_empty() };
    let response = source(LadderRequest::Heads(heads).encode(), bytes_max)?;

    let ladder = match LadderFetch::begin(page, &response, seats.to_vec()).ok()? {
        HeadsOutcome::Whole(ladder) => ladder,
        HeadsOutcome::Parts(mut fetch) => {
            while let Some(request) = fetch.next_request() {
                fetch.on_response(&source(request, ANSWER_BYTES_MAX)?).ok()?;
            }
            fetch.proofs().ok()?
        }
    };

    ladder.iter().try_fold(genesis, |known, proof| proof.check(&known)).ok()?;
    seals.iter().all(|seal| seal.position_in(&ladder).is_some()).then_some(ladder)
}

/// All seats under a seal. With some seats left out, a true history would seem to contradict the seal.
fn fetch_roll(seal: &Seal, source: PeerRequestFn) -> Option<(Excerpt, Roll)> {
    let request = ProofRequest::Roll((seal.page, seal.height));
    let response = source(request.encode(), CHAIN_PROOF_BYTES_MAX)?;
    let excerpt: Excerpt = codec::decode(&response, CHAIN_PROOF_BYTES_MAX).ok()?;

    let roll = Roll::read(&excerpt, &seal.state_root).ok()?;
    let shown: u64 = roll.seats.values().map(|seat| u64::from(seat.power)).sum();
    (shown == roll.total).then_some((excerpt, roll))
}

/// Compares a whole copy with a known seal. `None` if this peer's proofs do not decide it.
pub fn compare_full_copy(
    held: &LocalPage,
    known: KnownSeal,
    source: PeerRequestFn,
) -> Option<KnownSealAgreement> {
    let page = held.governance.page();
    let ladder = fetch_ladder(
        TrustedSeal::genesis(page.genesis()),
        &[known],
        &local_seat_excerpts(held),
        source,
    )?;
    let position = known.position_in(&ladder)?;

    if ladder[position..].iter().any(|proof| proof.seal.id() == page.seal()) {
        return Some(KnownSealAgreement::Agrees);
    }
    if page.height() < known.height {
        let leads_there = climb(page, &ladder[..=position]).is_ok();
        return Some(if leads_there {
            KnownSealAgreement::Behind
        } else {
            KnownSealAgreement::Contradicts
        });
    }
    if held.governance.seal_at(known.height).is_some_and(|own| own.seal != known.id) {
        return Some(KnownSealAgreement::Contradicts);
    }

    let seal = &ladder[position].seal;
    let (roll, _) = fetch_roll(seal, source)?;
    let follows = held.ladder.is_proved_from(seal, &roll);
    Some(if follows { KnownSealAgreement::Agrees } else { KnownSealAgreement::Contradicts })
}

/// [`compare_full_copy`] for a light copy, which knows only the signers of its newest seal.
pub fn compare_light_copy(
    copy: &LightCopy,
    known: KnownSeal,
    source: PeerRequestFn,
) -> Option<KnownSealAgreement> {
    let held = &copy.seal;
    let ladder = fetch_ladder(held.known_genesis(), &[known], copy.seats.excerpts(), source)?;
    let later = &ladder[known.position_in(&ladder)?..];

    if later.iter().any(|proof| held.is_proved_from(KnownSeal::of(&proof.seal))) {
        return Some(KnownSealAgreement::Agrees);
    }
    if held.newest.height < known.height {
        return Some(KnownSealAgreement::Behind);
    }
    if held.contradicts(known.height, &known.id) {
        return Some(KnownSealAgreement::Contradicts);
    }

    // A true seal can be proved from every height that its proof skips (T1). Its signers may have joined after lower seals.
    let skipped = later.iter().find(|proof| held.proof_spans_height(proof.seal.height))?;
    let (_, roll) = fetch_roll(&skipped.seal, source)?;
    Some(if held.has_quorum_in(&roll) {
        KnownSealAgreement::Agrees
    } else {
        KnownSealAgreement::Contradicts
    })
}
