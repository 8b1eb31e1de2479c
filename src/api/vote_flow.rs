//! Where lent votes go, as plain data (G7). Shares are in basis points.

use std::time::Duration;

use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

use super::absence::{LockRisk, LockWarning, SilentVoters};

/// The loans of the reader's keys on one page, and the absences that endanger the page.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LoanSummary {
    pub page: Name,
    pub page_id: Id,
    /// The page's name. If that name leads to another page, the first digits of the page id.
    pub selector: String,
    /// Whether any of the keys is asked to vote.
    pub is_asked: bool,
    pub loans: Vec<OutgoingLoan>,
    pub carried: Vec<DelegatedVotes>,
    pub lock: Option<LockWarning>,
    pub silent: Option<SilentVoters>,
}

/// Where a lender's vote ends up. Shares are parts of that vote.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutgoingLoan {
    pub lender: PublicKey,
    /// The presence that lends the vote.
    pub id: Id,
    pub until: Option<Timestamp>,
    /// The members who vote with a share, the largest share first, and the number of further members.
    pub ends: Vec<(PublicKey, u16)>,
    pub more_ends: usize,
    /// The first delegates who lend in turn.
    pub through: Vec<PublicKey>,
    /// The share that reaches no voter.
    pub abstains: u16,
    pub faults: Vec<LoanFault>,
}

/// Why lent votes are not cast.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LoanFault {
    /// Each of these members lends to the next, and the last to the first. `more` members are left out.
    Circle { members: Vec<PublicKey>, more: usize },
    /// The vote is passed on more often than the rules allow.
    TooManyHops,
    /// The delegate is no longer a member.
    Departed(PublicKey),
    /// The delegate has not been seen for this long.
    Unseen(PublicKey, Duration),
    /// The delegate has not voted on a proposal that has waited for this long.
    NotVoting(PublicKey, Duration),
}

/// The votes that a delegate carries.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DelegatedVotes {
    pub delegate: PublicKey,
    /// Her own and the lent votes, as a share of all votes.
    pub share: u16,
    /// The newest loans to her, and the number of all her lenders.
    pub loans: Vec<IncomingLoan>,
    pub lenders: usize,
    /// Whether she lends in turn.
    pub passes_on: bool,
}

/// A loan, as its delegate sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IncomingLoan {
    pub lender: PublicKey,
    /// The presence that lends the vote.
    pub id: Id,
    /// The part of the lender's vote.
    pub share: u16,
}

/// Who carries the votes of a page. Shares are parts of all votes.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct VoteDistribution {
    pub members: usize,
    pub lenders: usize,
    /// The strongest members who do not lend.
    pub strongest: Vec<VoteHolder>,
    /// The number of the further members who do not lend, and their share.
    pub others: usize,
    pub others_share: u16,
    /// The lent votes that reach no voter.
    pub abstains: u16,
    /// The shares that a change of names and a change of members need.
    pub names_need: u16,
    pub members_need: u16,
    /// The first faults of each kind.
    pub faults: Vec<LoanFault>,
}

/// A member who votes, with the votes that reach her.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct VoteHolder {
    pub key: PublicKey,
    pub own: u16,
    /// Her own and the lent votes.
    pub share: u16,
    /// The members who lend to her directly.
    pub lenders: usize,
    pub is_silent: bool,
}

/// News about lent votes and absences.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum VoteFlowEvent {
    /// A member has lent her vote to the reader, who now carries `carried` of all votes.
    Lent {
        loan: IncomingLoan,
        carried: u16,
    },
    /// The reader's lent vote is not cast.
    Fault(LoanFault),
    Lock(LockWarning),
    Silence(SilentVoters),
}

impl VoteFlowEvent {
    pub fn is_warning(&self) -> bool {
        !matches!(self, VoteFlowEvent::Lent { .. })
    }

    /// See [`NewsKind::topic`](super::news::NewsKind::topic).
    pub fn topic(&self) -> &'static str {
        match self {
            VoteFlowEvent::Lent { .. } => "lent",
            VoteFlowEvent::Fault(_) => "uncast",
            VoteFlowEvent::Lock(warning) if warning.risk == LockRisk::Locked => "locked",
            VoteFlowEvent::Silence(voters) if voters.is_locked => "locked",
            VoteFlowEvent::Lock(_) | VoteFlowEvent::Silence(_) => "absent",
        }
    }
}

impl LoanFault {
    /// Tells the fault from other faults, and stays the same while time passes.
    pub fn subject(&self) -> String {
        match self {
            LoanFault::Circle { members, .. } => format!("circle {members:?}"),
            LoanFault::TooManyHops => "hops".to_owned(),
            LoanFault::Departed(key) => format!("departed {key}"),
            LoanFault::Unseen(key, _) => format!("unseen {key}"),
            LoanFault::NotVoting(key, _) => format!("not voting {key}"),
        }
    }
}
