//! Combines the attestations of a page at one time: support, strength, coherence, freshness (T6).
//!
//! Agreeing sources add up, conflicting sources cancel, and a source that repeats itself counts once. This is DMCT's idea of
//! interference, in integers.

use std::collections::BTreeMap;

use djdns_base::util::sort::CompactSort;

use super::*;
use crate::node_power::Bench;

/// The combined attestations of a page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Picture {
    /// The page's power, T.
    pub total: u64,
    /// The power of seats with a valid attestation.
    pub attested: u64,
    /// The attested seals, and the one held here: the best first.
    pub candidates: Vec<Candidate>,
    /// Support of the best, in basis points of T.
    pub strength_bp: u16,
    /// Support of the best, in basis points of [`Picture::attested`].
    pub coherence_bp: u16,
    pub freshness: Freshness,
}

/// A seal that could be the newest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Candidate {
    pub height: u64,
    pub seal: Id,
    /// Power of the participants whose nodes attest it, or a seal known to follow it.
    pub support: u64,
    /// Whether it is the newest seal held here, or one that leads to it.
    pub is_held: bool,
    /// The nodes that attest it, the most power first.
    pub voices: Vec<Voice>,
}

/// A node that attests a seal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Voice {
    pub node: PublicKey,
    /// The number of seats that it speaks for.
    pub seats: usize,
    pub power: u64,
    /// Seconds since 1970, by the node's clock.
    pub time: u64,
    /// Whether it is the node's commit in the newest certificate.
    pub is_commit: bool,
}

/// Whether a page is fresh, and why.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Freshness {
    /// Enough power attests the seal held here, or one that leads to it.
    Confirmed,
    /// It is a demonstration, which is never synced (P6).
    Demonstration,
    /// The participants that name a node hold less power than a seal needs: no newer seal can
    /// exist.
    Unsealable,
    Stale(Stale),
}

/// Why a page is stale.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize, thiserror::Error,
)]
pub enum Stale {
    #[error("no node has confirmed the newest seal for {0} hours", ATTESTATION_LIFE.as_secs() / 3600)]
    Unheard,
    #[error(
        "too little power confirms the newest seal: {support} of {total}, and {needed} is needed"
    )]
    Weak { support: u64, needed: u64, total: u64 },
    #[error("this node has not yet received the seal with the most support, at height {0}")]
    Behind(u64),
}

impl Picture {
    /// Whether answers from the page are fresh.
    pub fn is_fresh(&self) -> bool {
        self.freshness.is_fresh()
    }
}

impl Freshness {
    /// Whether answers from the page are fresh.
    pub fn is_fresh(&self) -> bool {
        !matches!(self, Freshness::Stale(_))
    }
}

impl Attestations {
    /// Combines all attestations at `now`, in seconds since 1970. The cost grows with the number of
    /// nodes that attest.
    pub fn picture(&self, page: &Governance, now: u64) -> Picture {
        let total = page.page().roster().total();
        let mut sums = AttestationTotals::default();
        for node in self.attesting_nodes() {
            let Some(word) = self.valid_claim_at(node, now) else { continue };
            for (other, bench) in page.seating().of_node(node) {
                let other =
                    other.and_then(|other| Some((self.valid_claim_at(&other, now)?, other)));
                let own = SealClaim::seat_priority_key(&(word, *node));
                if other.is_none_or(|other| SealClaim::seat_priority_key(&other) < own) {
                    sums.add(word, *node, bench);
                }
            }
        }
        let attested = sums.attested;
        let supports = rank_seals_by_support(page, &sums.power_by_seal());
        let best = supports.first().map_or(0, |best| best.support);
        Picture {
            total,
            attested,
            strength_bp: to_basis_points(best, total),
            coherence_bp: to_basis_points(best, attested),
            freshness: judge_freshness(page, supports.first()),
            candidates: supports.into_iter().map(|support| sums.build_candidate(support)).collect(),
        }
    }

    /// The nodes that may have attested, each once.
    fn attesting_nodes(&self) -> impl Iterator<Item = &PublicKey> {
        let certified = self.certified.iter().flat_map(|certified| certified.nodes.iter());
        self.heard.keys().chain(certified.filter(|node| !self.heard.contains_key(*node)))
    }
}

/// The attestations of each seal.
#[derive(Default)]
struct AttestationTotals {
    attested: u64,
    voices: BTreeMap<(u64, Id), Vec<Voice>>,
}

impl AttestationTotals {
    fn add(&mut self, word: SealClaim, node: PublicKey, bench: Bench) {
        let SealClaim { time, is_commit, .. } = word;
        let voices = self.voices.entry((word.height, word.seal)).or_default();
        self.attested += bench.power;
        match voices.last_mut().filter(|voice| voice.node == node) {
            Some(voice) => {
                voice.seats += bench.seats;
                voice.power += bench.power;
            }
            None => {
                let Bench { seats, power } = bench;
                voices.push(Voice { node, seats, power, time, is_commit });
            }
        }
    }

    fn power_by_seal(&self) -> BTreeMap<(u64, Id), u64> {
        let power = |voices: &Vec<Voice>| voices.iter().map(|voice| voice.power).sum();
        self.voices.iter().map(|(seal, voices)| (*seal, power(voices))).collect()
    }

    fn build_candidate(&mut self, of: SealSupport) -> Candidate {
        let SealSupport { height, seal, support, is_held } = of;
        let mut voices = self.voices.remove(&(height, seal)).unwrap_or_default();
        voices.sort_compact_by_key(|voice| (Reverse(voice.power), voice.node));
        Candidate { height, seal, support, is_held, voices }
    }
}

/// The power that supports a seal.
pub(super) struct SealSupport {
    height: u64,
    seal: Id,
    support: u64,
    is_held: bool,
}

/// The attested seals, and the newest one held, the best first: by support, then by height, then by
/// the smaller id. Support for a seal that is held also counts for the seals that led to it. An
/// unknown seal may follow any other, so it counts alone.
pub(super) fn rank_seals_by_support(
    page: &Governance,
    named: &BTreeMap<(u64, Id), u64>,
) -> Vec<SealSupport> {
    let Head { height, seal, .. } = page.page().head();
    let mut named = named.clone();
    named.entry((height, seal)).or_default();
    let mut carried = 0;
    let mut supports: Vec<SealSupport> = Vec::new();
    for ((height, seal), mut support) in named.into_iter().rev() {
        let is_held = page.known_seal(&seal).is_some_and(|known| known.height == height);
        if is_held {
            carried += support;
            support = carried;
        }
        supports.push(SealSupport { height, seal, support, is_held });
    }
    supports.sort_compact_by_key(|seal| (Reverse(seal.support), Reverse(seal.height), seal.seal));
    supports
}

pub(super) fn judge_freshness(page: &Governance, best: Option<&SealSupport>) -> Freshness {
    let roster = page.page().roster();
    let parameters = page.page().parameters();
    let total = roster.total();
    if page.page().is_demonstration() {
        return Freshness::Demonstration;
    }
    if page.seating().power() < quorum(parameters.track2_bp, total) {
        return Freshness::Unsealable;
    }
    match best {
        Some(best) if !reaches(best.support.into(), parameters.track1_bp, total.into()) => {
            Freshness::Stale(match best.support {
                0 => Stale::Unheard,
                support => {
                    let needed = quorum(parameters.track1_bp, total);
                    Stale::Weak { support, needed, total }
                }
            })
        }
        Some(best) if best.is_held => Freshness::Confirmed,
        Some(best) => Freshness::Stale(Stale::Behind(best.height)),
        None => Freshness::Stale(Stale::Unheard),
    }
}

/// `part` in basis points of `whole`, rounded down.
fn to_basis_points(part: u64, whole: u64) -> u16 {
    let share = u128::from(part) * u128::from(BASIS_POINTS) / u128::from(whole.max(1));
    u16::try_from(share).unwrap_or(BASIS_POINTS)
}
