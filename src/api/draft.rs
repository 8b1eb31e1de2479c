//! The state of a page on which a signer builds a statement.

use djdns_base::{id::Id, key::RawKey};
use djdns_governance::presence::Presence;
use djdns_page::{entry::RecordSet, genesis::Parameters, name::Name};
use serde::{Deserialize, Serialize};

use crate::proposal::ProposalState;

/// How users name a page: its domain name, or at least six digits of its page id.
pub type PageSelector = String;

/// The data that a signer needs.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Draft {
    pub page: Id,
    pub name: Name,
    /// The `base` of a new operation: the newest seal that is due.
    pub seal: Id,
    /// Whether the author is a participant.
    pub takes_part: bool,
    /// Free slots of the author, at most as many as requested.
    pub slots: Vec<u32>,
    /// If there are fewer: the number of the author's operations in each state.
    pub occupied: Vec<(ProposalState, usize)>,
    /// Free batch slots of the author for these operations.
    pub batch_slots: Vec<u32>,
    /// Sequence number of the author's next ballot.
    pub sequence: u64,
    /// The author's newest presence, and the sequence number of the next (G6).
    pub presence: Option<Presence>,
    pub presence_sequence: u64,
    /// Delegates of that presence who are no longer participants.
    pub delegates_gone: Vec<RawKey>,
    /// The node in the author's newest sealed presence.
    pub sealed_node: Option<RawKey>,
    /// Another node, that may have voted for the author on the next seal. A third one must not vote there (S2).
    pub unsealed_node: Option<RawKey>,
    /// The key of this node, if it is usable.
    pub node: Option<RawKey>,
    /// Time of the newest seal, in seconds since 1970 (UTC).
    pub seal_time: u64,
    pub roster_version: Id,
    /// The version on which a new participant is added.
    pub newcomer_version: Id,
    /// For each requested owner: the parent version for an operation, and the current records.
    pub entries: Vec<(Id, Vec<RecordSet>)>,
    pub parameters: Parameters,
}
