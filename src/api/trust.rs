//! Known seals (T9), other histories (T4) and holes in a history (N18), as reports, problems and errors.

use std::ops::RangeInclusive;

use djdns_base::{id::Id, key::PublicKey, util::people::DisplayNames};
use djdns_governance::known_seal::{KnownSeal, KnownSealAgreement};
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

use super::failure::Failure;

/// A stored copy that was compared with a known seal.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct KnownSealComparison {
    pub page: Id,
    pub name: Name,
    pub agreement: KnownSealAgreement,
    /// Whether the copy's names resolve on this machine.
    pub is_in_use: bool,
}

/// Seals that a snapshot has skipped, so that this machine has not counted their votes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryGap {
    /// The height below the first skipped seal.
    pub above: u64,
    /// The last skipped seal, which is the seal of the snapshot.
    pub top: KnownSeal,
    /// Whether the log has replayed seals before the hole.
    pub follows_replay: bool,
}

impl HistoryGap {
    pub fn heights(&self) -> RangeInclusive<u64> {
        self.above + 1..=self.top.height
    }
}

/// Why a hole was not filled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HistoryGapCause {
    NoSource,
    TooLarge,
    NoSpace,
}

/// A seal with a valid certificate that does not follow from the statements that it lists.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FalseSeal {
    pub seal: KnownSeal,
    pub signers: Vec<PublicKey>,
    /// The refusal of the replay.
    pub cause: String,
}

/// Why the link to a page needs a newer known seal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LinkWeakness {
    /// Keys that have lost their share of the power hold a quorum of the link's seal, or of the genesis.
    FormerQuorum,
    /// A change of the linked page has left the link without a seal.
    Relinked,
    /// This machine has the whole history, and no proof of the link's seal.
    Unprovable,
}

/// Something that weakens the proof of a page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrustProblem {
    pub page: Id,
    pub name: Name,
    pub fault: TrustFault,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TrustFault {
    /// The page is missing, because no peer proves its known seal.
    Unproved {
        known: KnownSeal,
        is_from_link: bool,
    },
    /// The bundle of a missing page does not prove its known seal.
    NotInBundle(KnownSeal),
    /// No peer proves a seal that the user has given for a stored copy.
    Unconfirmed(KnownSeal),
    /// The stored copy is not proved from a seal that a peer has proved.
    Contradicted {
        known: KnownSeal,
        is_from_link: bool,
    },
    /// Keys without power have signed a rival of an old seal.
    OtherHistory {
        rival: KnownSeal,
        signers: Vec<PublicKey>,
    },
    Holes {
        holes: Vec<HistoryGap>,
        cause: HistoryGapCause,
    },
    FalseSeal(FalseSeal),
    WeakLink(LinkWeakness),
}

impl TrustProblem {
    /// Whether the served names may be forged.
    pub(crate) fn is_alarm(&self) -> bool {
        matches!(self.fault, TrustFault::FalseSeal(_))
    }
}

impl From<TrustProblem> for Failure {
    fn from(problem: TrustProblem) -> Failure {
        Failure::refused(problem.message(&DisplayNames::unnamed()))
    }
}
