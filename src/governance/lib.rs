//! Proposals, ballots, the count of power, seals, and the proofs of a page's history (section 4 of the protocol).
//!
//! It does not know peers or the disk. It gets the time as an argument, and uses no runtime.
//!
//! [`Governance`] is the only place that counts power. It is a pure function of the sealed page and
//! the set of admitted statements: any order of arrival, and any partition, gives the same state.
//! It is a value with structural sharing: clone it, admit, and drop the clone if the disk refuses.

#![warn(clippy::unwrap_used, unreachable_pub)]

use std::cmp::Reverse;

use djdns_base::{
    id::{Id, Kind},
    key::PublicKey,
    limits::*,
};
use djdns_page::{
    Page,
    entry::{EntryRefusal, RecordSets},
    name::Owner,
    origin_roster_version, origin_version,
};
use imbl::{OrdMap, OrdSet};

use crate::limits::*;

mod absence;
mod admission;
pub mod agenda;
mod apply_seal;
pub mod attest;
pub mod attestations;
pub mod ballot;
pub mod certify;
pub mod chain;
pub mod checkpoint;
mod contested_keys;
pub mod corrections;
pub mod covered;
pub mod envelope;
mod evidence;
pub mod forks;
pub mod founding;
pub mod height;
pub mod history;
pub mod increment;
pub mod known_seal;
pub mod lending;
pub mod lent_seats;
pub mod light_seal;
pub mod limits;
mod lineage;
pub mod machines;
mod newcomers;
pub mod node_power;
pub mod operation;
mod operation_tree;
pub mod owners;
pub(crate) mod padding;
#[cfg(test)]
#[path = "../../tests/support/pasted_forms.rs"]
mod pasted_forms;
pub mod petition;
pub mod presence;
mod queries;
mod ratification;
pub mod reason;
mod refusal_text;
pub mod removals;
mod roster;
pub mod rounds;
pub mod route;
pub mod seal;
mod seal_budget;
pub mod seal_date;
pub mod sealing;
mod seat_table;
mod slots;
pub mod snapshot;
pub(crate) mod solo;
pub mod speakers;
pub mod statement;
pub mod successors;
pub mod tally;
pub mod turnout;
pub(crate) mod vote_flow;
pub mod words;

use ballot::Choice;
use evidence::UncountedStatements;
use history::{Outcome, Past};
use lending::{Flow, Lending};
pub use lineage::BlockingOperation;
use node_power::SeatsByNode;
use operation::Register;
pub use queries::RatifiedSets;
pub use ratification::{Fault, State};
pub use roster::RosterChangeRefusal;
use statement::Statement;

/// Why a statement is not admitted to a page.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize, thiserror::Error)]
pub enum Refusal {
    OtherPage(Id),
    NotParticipant(PublicKey),
    Known,
    UnknownBase(Id),
    PastVersion(Id),
    Closed(Id, Outcome),
    #[serde(skip)]
    Entry(#[from] EntryRefusal),
    Roster(#[from] RosterChangeRefusal),
    JoinedLater(PublicKey),
    SlotOutOfRange {
        slot: u32,
        max: u32,
    },
    SlotTaken(u32),
    Outranked,
    BatchSlotOutOfRange(u32),
    TooManyWaiting,
    UnknownDelegate(PublicKey),
    BeforeJoining,
    OldPresence,
    NotCovered,
}

/// A participant's ballot as it counts on one operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cast {
    pub ballot: Statement,
    pub choice: Choice,
}

/// An admitted operation with the ballots that count on it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proposal {
    statement: Statement,
    /// The admitted record sets of a Track 1 change.
    sets: Option<RecordSets>,
    /// The time of the seal that the operation is based on.
    base_time: u64,
    cast: OrdMap<PublicKey, Cast>,
    flow: Flow,
}

/// One register: its operations, and those of them that are ratified, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct RegisterState {
    operations: OrdSet<Id>,
    chain: Vec<Id>,
}

/// One slot of an author, for an operation or for a batch (P5, G5b).
type AuthorSlot = (PublicKey, Kind, u32);

/// The order of operations that compete for a slot: newest base first, by its time, then smaller
/// id.
type SlotPriority = (Reverse<u64>, Id);

/// A page with all statements admitted since its newest seal.
#[derive(Clone)]
pub struct Governance {
    page: Page,
    past: Past,
    operations: OrdMap<Id, Proposal>,
    /// Operations and batches by the time of the seal that they are based on: the oldest expire
    /// first (G10).
    by_base: OrdSet<(u64, Id)>,
    /// The operations or batches in each slot of an author, at most two each: the first counts
    /// (P5).
    slots: OrdMap<AuthorSlot, OrdSet<SlotPriority>>,
    registers: OrdMap<Register, RegisterState>,
    batches: OrdMap<Id, Statement>,
    /// The batches that list an operation, whether or not either is known.
    batches_of: OrdMap<Id, OrdSet<Id>>,
    /// For each operation or batch the ballot of each voter that counts on it.
    rows: OrdMap<Id, OrdMap<PublicKey, Statement>>,
    /// The number of ballot rows of a voter that name unknown operations or batches.
    waiting: OrdMap<PublicKey, usize>,
    /// Whether [`WAITING_BALLOTS_PER_VOTER_MAX`] applies. It does not while a seal's ballots are
    /// taken in: the seal's own limits bound those.
    waits_are_bounded: bool,
    newest_ballot: OrdMap<PublicKey, Statement>,
    /// The presence of each participant in the sealed state.
    sealed_presences: OrdMap<PublicKey, Statement>,
    /// Presences newer than the sealed ones.
    presences: OrdMap<PublicKey, Statement>,
    /// The power that each node may sign for, by sealed and newer presences.
    seating: SeatsByNode,
    seat_cache: std::sync::Arc<seat_table::SeatCache>,
    lineage_cache: std::sync::Arc<lineage::LineageCache>,
    /// When absences end, in seal time, with their participants.
    ends: OrdSet<(u64, PublicKey)>,
    lending: Lending,
    evidence: OrdMap<PublicKey, (Statement, Statement)>,
    /// Statements that may still become evidence of a contradiction.
    apart: UncountedStatements,
    /// When this node stored the open operations whose base is old (S6).
    arrivals: OrdMap<Id, u64>,
    /// When this node first had the newest seal (S6).
    seal_arrival: Option<SealArrival>,
}

/// The earliest reading of this node's clock at which it had a seal.
#[derive(Clone, Copy, Debug)]
struct SealArrival {
    seal: Id,
    clock: u64,
}

impl Governance {
    /// A page without any statements since its newest seal.
    pub fn new(page: Page) -> Governance {
        let past = Past::new(page.head());
        Governance::with_past(page, past)
    }

    /// The page as sealed.
    pub fn page(&self) -> &Page {
        &self.page
    }

    /// Admits one more statement. Returns the owners whose ratified value changed.
    ///
    /// # Errors
    /// Any [`Refusal`]; nothing has changed then.
    pub fn admit(&mut self, statement: &Statement) -> Result<Vec<Owner>, Refusal> {
        if statement.is_covered() {
            return Err(Refusal::NotCovered);
        }
        let touched = self.admit_statement(statement)?;
        Ok(self.reratify_registers(touched))
    }
}

/// Orders operations by approving power, then by the smaller id (G9).
fn preference_key(proposal: &Proposal) -> (u128, Reverse<Id>) {
    (proposal.flow.tally().approve, Reverse(proposal.statement.id()))
}

#[cfg(test)]
mod tests;
