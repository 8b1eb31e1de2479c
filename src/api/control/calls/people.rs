//! The calls about changes of people and a participant's own proposals.

use djdns_base::{id::Id, key::RawKey};
use djdns_governance::operation::RosterChange;

use crate::{
    control::call::declare_calls,
    people::{ProposalWithSetback, ProposedChange},
};

declare_calls! {
    /// The proposals of these keys that have a setback, on all pages.
    ListSetbacks { authors: Vec<RawKey> } -> Vec<ProposalWithSetback>;
    /// The version of the roster on which a change builds (G4). With `is_independent` it waits for no vote on another change.
    ChooseRosterParent { page: Id, author: RawKey, change: RosterChange, is_independent: bool } -> Id;
    /// The changes of an operation or a batch.
    ListProposedChanges { page: Id, id: Id } -> Vec<ProposedChange>;
    /// The name of the person whom an operation admits, also after the operation and the request have ended.
    FindNewcomerName { page: Id, id: Id } -> Option<String>;
}
