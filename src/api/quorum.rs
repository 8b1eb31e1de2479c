//! Why too few nodes can sign a page's seals, as plain data (S2, S8).

use djdns_base::{
    key::{PublicKey, RawKey},
    time::Timestamp,
};
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

use super::shares::PowerShares;

/// Participants that are listed by name (choice: a line or two).
const LISTED_PARTICIPANTS_MAX: usize = 5;

/// The power that a seal needs, and the power that is available.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuorumShortfall {
    pub shares: PowerShares,
    pub quorum: u64,
    /// The power of the participants who have named a node.
    pub named: u64,
    /// The power of the participants whose nodes can sign, now or when they are next online.
    pub able: u64,
}

/// The participants who keep the changes of a page from becoming final.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuorumObstacle {
    #[doc(hidden)]
    pub page: Name,
    pub is_demonstration: bool,
    pub shortfall: QuorumShortfall,
    /// Participants who chose this node, but whose lost node still votes for them.
    pub moved: ParticipantSample,
    /// Participants whose node is lost.
    pub lost: ParticipantSample,
    /// Participants who were heard lately, but whose seat is on a lost node.
    pub stranded: ParticipantSample,
    /// Participants who have named no node, and how many of them the change admits.
    #[doc(hidden)]
    pub unnamed: ParticipantSample,
    pub newcomers: usize,
    /// Whether a seal is possible without a lost node, so that its participant can be removed.
    pub can_remove_lost: bool,
}

/// The number of some participants, and the first keys, each with the seconds since its node was last seen.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ParticipantSample {
    pub count: usize,
    pub first: Vec<(RawKey, Option<u64>)>,
}

impl ParticipantSample {
    pub fn add(&mut self, key: RawKey, unseen_for: Option<u64>) {
        self.count += 1;
        self.first.extend((self.count <= LISTED_PARTICIPANTS_MAX).then_some((key, unseen_for)));
    }
}

/// How a change of participants or rules would make seals harder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum QuorumWarning {
    /// Too few nodes could sign.
    Obstacle(Box<QuorumObstacle>),
    /// The node of every participant would have to sign.
    AllNeeded { page: Name, participants: usize },
}

/// How far the next seal of a page is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealProgress {
    #[doc(hidden)]
    pub page: Name,
    /// The share of the needed signatures that this node has. `None` until a node has proposed the seal.
    pub percent: Option<u64>,
    #[doc(hidden)]
    pub next: NextSigner,
}

/// The machine that a seal waits for. `until` is the date after which another machine takes its turn.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NextSigner {
    /// No other machine of the page has been seen.
    Unknown,
    /// It is this machine's turn, and it is alone.
    AnyOther,
    OwnTurn,
    /// It is the turn of a machine that is online.
    Turn(AlternativeSigners),
    /// One of these machines has to come online.
    Offline {
        owners: AlternativeSigners,
        until: Option<Timestamp>,
    },
    /// It is the turn of a participant who has named no machine.
    Unnamed {
        until: Option<Timestamp>,
    },
    /// These machines are online, and have not signed.
    Online(AlternativeSigners),
    /// The machines disagree, and vote again.
    NextRound,
    OwnSignature,
}

/// The first participants of whom any can help, and the number of the rest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AlternativeSigners {
    pub first: Vec<PublicKey>,
    pub more: usize,
}
