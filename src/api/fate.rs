//! A proposal's one outcome, [`Fate`], with the facts that reports need to explain it.

use djdns_base::id::Id;
pub use djdns_history::Fate;
use serde::{Deserialize, Serialize};

use crate::quorum::QuorumShortfall;

/// A proposal's fate, with the facts that explain it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FateDetails {
    pub fate: Fate,
    /// The votes that an open proposal lacks.
    pub needed: VotesNeeded,
    /// The change that is served in place of a ratified change, or that a waiting change needs first.
    pub other: Option<Id>,
    /// Whether it is outvoted only because its rival has the smaller id.
    pub is_tie: bool,
    /// Set if too few nodes can sign the seal that it waits for.
    pub shortfall: Option<QuorumShortfall>,
}

impl From<Fate> for FateDetails {
    fn from(fate: Fate) -> FateDetails {
        FateDetails {
            fate,
            needed: VotesNeeded::Unknown,
            other: None,
            is_tie: false,
            shortfall: None,
        }
    }
}

/// The further votes that an open operation needs to be ratified or passed (G8).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum VotesNeeded {
    /// This many suffice, whichever participants vote.
    Any(usize),
    /// This many suffice if the participants with the most power vote.
    Strongest(usize),
    /// The participants are too many to look at each.
    Unknown,
    /// A silent participant is away. A ballot then also moves power that others lent.
    Lent,
    /// Too many participants have rejected: the remaining votes are not enough.
    Rejected,
}
