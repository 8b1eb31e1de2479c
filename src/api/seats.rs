//! Lent seats as plain data: where a seat would go, and how much power one node signs for (G6, S2).

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    time::Timestamp,
};
use djdns_governance::lent_seats::SingleNodeRisk;
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

use crate::subject::OperationSubject;

/// The seats that one node signs for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodePower {
    pub node: PublicKey,
    /// A member whose machine it is. `None` if only lent seats name it.
    pub owner: Option<PublicKey>,
    /// Whether it is this machine.
    pub is_this: bool,
    pub seats: usize,
    /// The lent seats among them.
    pub borrowed: usize,
    /// Its share of the page's power, in basis points.
    pub share_bp: u32,
    pub risk: Option<SingleNodeRisk>,
}

/// Whether another node of a page does its part, as far as this node can see.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NodeActivity {
    /// Nothing shows that it runs.
    Absent,
    /// It runs, and no overdue seal lacks its vote.
    Signing,
    /// It runs, and has not signed an overdue seal.
    Withholding,
}

/// What the loan of a seat would do.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeatLoanPreview {
    pub page: Name,
    pub delegate: PublicKey,
    /// The node that gets the seat, with its power after the loan.
    pub target: Result<NodePower, SeatLoanObstacle>,
    /// Whether the loan adds power to a node that can then stall the page.
    pub needs_consent: bool,
}

/// Why a seat cannot be lent to a delegate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SeatLoanObstacle {
    NotMember,
    /// The delegate's seat names no node.
    NoNode,
    /// The delegate's seat is on a machine of the lender.
    OwnMachine,
    /// The delegate's seat is on a machine that no member has any more.
    NoOwner,
    /// The delegate's node was not seen for a week.
    NodeLost,
    /// The lender's present node may have voted on the next seal, although no seal names that node (S2).
    Unsealed,
}

/// Where the seats of a page are.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SeatOverview {
    pub page: Name,
    /// The members whose seats are lent, each with the node that has the seat. Sorted.
    pub lenders: Vec<(RawKey, RawKey)>,
    /// The nodes that can stall the page without being a [`SeatProblem::Concentrated`].
    pub powerful: Vec<NodePower>,
    /// The nodes that are such a problem.
    pub concentrated: Vec<NodePower>,
    /// This node, if it signs for any seat.
    pub here: Option<NodePower>,
    /// The user's lent seats.
    pub own: Vec<OwnSeatLoan>,
    /// The user's keys whose seat cannot come to this machine, because the seal for that needs a lost node.
    pub stuck: Vec<PublicKey>,
    /// When members were last heard, where the node that signs for them does not show that. Sorted.
    pub heard: Vec<(RawKey, Timestamp)>,
}

impl SeatOverview {
    /// When a participant's own machine was last seen. The node that signs for her may be another, or new to this node.
    pub fn last_seen(&self, participant: &PublicKey) -> Option<Timestamp> {
        let key = participant.raw();
        let index = self.heard.binary_search_by_key(&key, |(member, _)| *member).ok()?;
        Some(self.heard[index].1)
    }

    /// Whether a participant, who has named `node`, has lent her seat in this page.
    pub fn is_lender(&self, participant: &PublicKey, node: Option<PublicKey>) -> bool {
        node.is_some_and(|node| {
            self.lenders.binary_search(&(participant.raw(), node.raw())).is_ok()
        })
    }
}

/// A lent seat of the user.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct OwnSeatLoan {
    pub lender: PublicKey,
    pub delegate: PublicKey,
    /// Whether the move is sealed (S2).
    pub is_final: bool,
    pub trouble: Option<SeatLoanProblem>,
}

/// Why a lender has to move her seat.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SeatLoanProblem {
    /// The loan of the vote has reached its end.
    Ended,
    DelegateLeft,
    /// The delegate's own seat names another node by now.
    LeftBehind,
    /// The node that has the seat was not seen for a week.
    NodeLost,
    /// That node is lost, and too few other nodes can sign the seal that would move the seat.
    NoQuorum,
}

/// What would remain if delegates left or lent in turn, and their machines went off.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DepartureForecast {
    pub page: Name,
    pub members: Vec<PublicKey>,
    pub is_leaving: bool,
    /// The other members who lend their vote to them.
    pub lenders: usize,
    /// The lent seats on their machines.
    pub borrowed: usize,
    /// The shares of the power that could still vote and sign, in basis points.
    pub votes_bp: u32,
    pub seats_bp: u32,
    /// The share of the seats after the lenders whose machines are on have taken their seats back.
    pub movable_seats_bp: u32,
    /// The share of both that a change of members needs.
    pub needed_bp: u32,
    /// The first members who have vanished, and the number of all.
    pub vanished: Vec<PublicKey>,
    pub vanished_count: usize,
    pub loss: DepartureKind,
    /// The first open proposals that a new loan would give enough votes.
    pub passing: Vec<(Id, OperationSubject)>,
    /// Whether a new loan leads back to its lender.
    pub closes_circle: bool,
}

/// What a page loses by an action.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum DepartureKind {
    /// The members leave or lend, and their machines go off.
    #[default]
    Members,
    /// The members get new keys. Loans name the old keys.
    Keys,
    /// This machine stops signing. It takes no members.
    Machine,
}

impl DepartureForecast {
    /// Whether all votes and seats would remain, and nothing would pass because of it.
    pub fn is_harmless(&self) -> bool {
        self.votes_bp.min(self.seats_bp) >= u32::from(djdns_governance::limits::BASIS_POINTS)
            && self.passing.is_empty()
    }

    /// Whether the members could no longer be changed.
    pub(crate) fn locks_page(&self) -> bool {
        self.votes_bp.min(self.movable_seats_bp) < self.needed_bp
    }
}

/// A seat that needs attention.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SeatProblem {
    /// Loans have given a node the power to stall or fork a page.
    Concentrated { page: Name, node: NodePower },
    /// Lent seats name a node that is no member's machine any more.
    Orphaned { page: Name, node: NodePower },
    /// A lent seat of the user.
    Own { page: Name, delegate: PublicKey, trouble: SeatLoanProblem },
    /// The loan that the user chose when joining could not be made.
    NotLent { page: Name, delegate: String },
    /// The user's seat is on a machine that she has called lost. Only the client finds this problem.
    OnGoneMachine { page: Name, machine: String },
    /// The user has moved her seat to this machine, but the seal for that waits for her old machine, which is off. Only the client
    /// finds this problem.
    AwaitsOldMachine { page: Name },
    /// The same, but the machine that still signs runs, and has not signed the overdue seal. Only the client finds this problem.
    OldMachineWithholds { page: Name },
    /// A seat has moved from the machine of a restored backup to a machine that this node has not met.
    OnLaterMachine { page: Name, machine: String },
    /// A seat of the user is on a machine that is off: that of her former delegate, or one for which a seal waits. Only the client finds
    /// this problem.
    AwaitsOtherMachine { page: Name },
}
