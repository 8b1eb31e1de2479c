//! The report on which nodes attest which seal of a page (T6).

use djdns_base::{id::Id, key::PublicKey, time::Timestamp, util::serde_text};
use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::freshness::PageFreshness;

/// The answer to `djdns attestations`: which newest seal the nodes of a page attest (T6).
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct FieldReport {
    pub page: Name,
    pub page_id: Id,
    /// The newest seal stored here.
    pub height: u64,
    pub seal: Id,
    pub total_power: u64,
    /// Power of the seats whose nodes have attested a seal.
    pub attested: u64,
    pub strength_bp: u16,
    pub coherence_bp: u16,
    pub fresh: bool,
    /// Why it counts as current, or why not.
    #[serde(serialize_with = "serde_text::one")]
    #[schemars(with = "String")]
    pub freshness: PageFreshness,
    /// The best supported seal first.
    pub candidates: Vec<CandidateReport>,
    /// Nodes that attested two seals at the same time.
    pub contradictions: Vec<Contradiction>,
}

/// A seal that nodes attest.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct CandidateReport {
    pub height: u64,
    pub seal: Id,
    /// Power of the seats whose nodes attest it, or a seal that is known to follow it.
    pub support: u64,
    pub share_bp: u16,
    /// Whether it is the newest seal stored here or one of its predecessors.
    pub held: bool,
    /// The nodes that attest it, the most powerful first.
    pub voices: Vec<VoiceReport>,
}

/// A node that attests a seal.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct VoiceReport {
    pub node: PublicKey,
    pub power: u64,
    /// Some of the participants whose seats it represents, and their number.
    pub seats: Vec<PublicKey>,
    pub seats_count: usize,
    /// When it attested, by its own clock.
    pub time: Timestamp,
    /// Whether the attestation is its commitment to the seal.
    pub commit: bool,
}

/// A node that attested two seals at the same time.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Contradiction {
    pub node: PublicKey,
    pub time: Timestamp,
    /// Height and id of each.
    pub seals: Vec<(u64, Id)>,
}
