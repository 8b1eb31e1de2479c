//! Proposals for voters: the changes, and the votes as people.

use std::time::Duration;

use djdns_base::{key::PublicKey, time::Timestamp, util::people::ReplacedKey};
use djdns_governance::ballot::Choice;
use serde::{Deserialize, Serialize};

/// The votes on a proposal. For a batch, the votes on its operation that is furthest from being accepted.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct VoteSummary {
    pub agreed: VoterGroup,
    pub against: VoterGroup,
    /// Participants who have not voted, while votes are needed.
    pub missing: VoterGroup,
    pub needed: Option<MissingApprovals>,
    /// The approval as a percentage of what is needed, by power or by people, whichever is less.
    pub percent: u8,
    /// Whether it has enough votes, and no conflicting proposal has more.
    pub is_accepted: bool,
    /// The choices of the viewers. A viewer who voted on only a part of a batch has none.
    pub own: Vec<(PublicKey, Choice)>,
    /// Whether other operations of the batch have other votes.
    pub is_uneven: bool,
    /// Beside [`MissingApprovals::About`], the strongest delegates each of whose votes would be enough.
    pub deciders: Vec<PublicKey>,
    /// Whether a viewer carries lent votes, and her vote would be enough.
    pub viewer_decides: bool,
    /// The first long absent members without whom it cannot pass, each with the length of the absence.
    pub absent: Vec<(PublicKey, Duration)>,
    pub more_absent: usize,
    /// How the lent votes of the viewers count.
    pub lent: Vec<LentVote>,
    /// On a large page, the share of all power that still has to agree, in basis points. Otherwise 0.
    pub lacking_bp: u16,
}

/// How a lent vote counts on a proposal, in basis points of that vote.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LentVote {
    pub lender: PublicKey,
    /// Each share with the members whose ballots cast it.
    pub agreed: (u16, VoterGroup),
    pub against: (u16, VoterGroup),
    pub uncast: u16,
}

/// Some people by name, and the number of the rest.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct VoterGroup {
    pub named: Vec<Voter>,
    pub more: usize,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Voter {
    pub key: PublicKey,
    /// The reason that came with the vote.
    pub reason: String,
    /// Whether lent power counts with the vote.
    pub has_lent_power: bool,
    /// The delegates of a participant who has not voted and is away.
    pub lends_to: Vec<PublicKey>,
}

/// The further approvals that a proposal needs (G8).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MissingApprovals {
    /// Any `most` votes are enough, and `least` votes if they are the right participants' votes, such as `enough`.
    Between { least: usize, most: usize, enough: Vec<PublicKey> },
    /// An estimate of `Between`, because votes are lent and too many participants are missing to try each combination.
    About { least: usize, most: usize },
    /// The missing votes are not enough. A participant who is against has to agree.
    Blocked,
}

/// The final changes of a page, newest first.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Timeline<R> {
    pub changes: Vec<FinalChange<R>>,
    /// The height below which the next part begins. `None` after the oldest stored change.
    pub next: Option<u64>,
    /// When the page was founded, and with how many participants.
    pub founded: (Timestamp, usize),
    /// Whether older changes are missing, because the page came as a snapshot.
    pub has_gap: bool,
}

/// An operation, a batch or a presence that a seal applied.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FinalChange<R> {
    pub review: R,
    /// The time of the seal.
    pub time: Timestamp,
    /// Whether it changed only records, so that `djdns undo` undoes it.
    pub can_undo: bool,
    /// The keys in this row that have been replaced since.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replaced_keys: Vec<ReplacedKey>,
}

impl Voter {
    /// A voter without a reason or lent power.
    pub fn new(key: PublicKey) -> Voter {
        Voter { key, reason: String::new(), has_lent_power: false, lends_to: Vec::new() }
    }
}

impl VoterGroup {
    pub fn len(&self) -> usize {
        self.named.len() + self.more
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}
