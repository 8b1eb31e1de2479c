//! What a machine has done with an incremental bundle, and where the next file should go (S10).

use djdns_base::{id::Id, time::Timestamp};
use djdns_governance::route::BundleRoute;
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

use crate::problem::Problem;

/// The result of reading or writing an incremental bundle.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct IncrementReport {
    pub page: Id,
    pub name: Name,
    /// Whether the name means this page on this machine.
    pub is_named: bool,
    pub height: u64,
    /// What the file has brought. `None` if a file was written.
    pub received: Option<IncrementAdditions>,
    /// What has become final on this machine. `None` without a new seal.
    pub sealed: Option<SealedChanges>,
    /// This machine's newest vote on the next seal, if it has just cast that vote.
    pub signed: Option<OwnSealVote>,
    /// `None` if there is nothing to seal.
    pub next_seal: Option<PendingSeal>,
    /// Why this machine signs nothing, although it has a seat.
    pub silence: Option<NotSigningReason>,
    pub route: BundleRoute,
}

/// What was new in a file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct IncrementAdditions {
    /// The height of the file's writer.
    pub height: u64,
    pub seals: usize,
    /// Open statements.
    pub statements: usize,
    /// Proposals, votes and objections for the next seal.
    pub signatures: usize,
}

/// The changes that new seals have applied.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealedChanges {
    /// The first names, and the number of the rest.
    pub names: Vec<Name>,
    pub more_names: usize,
    /// Whether the members or the rules have changed.
    pub has_roster_change: bool,
}

/// What a machine has voted for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum OwnSealVote {
    Seal,
    NextRound,
}

/// The state of the next seal.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PendingSeal {
    /// The share of the needed signatures. `None` until a machine has proposed the seal.
    pub percent: Option<u64>,
    /// The end of the page's seal interval, if that is in the future.
    pub due: Option<Timestamp>,
    /// When the proposer's turn ends.
    pub turn_ends: Option<Timestamp>,
}

/// Why a machine does not sign.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum NotSigningReason {
    /// Its data directory was restored or copied.
    Restored,
    /// Its system cannot show whether the data directory is a copy.
    MayBeCopy,
    HeldBack(Box<Problem>),
}
