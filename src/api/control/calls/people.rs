//! The calls about changes of people and a participant's own proposals.

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
};
use djdns_governance::operation::RosterChange;
use djdns_page::name::Owner;

use crate::{
    control::call::declare_calls,
    people::{Intent, ProposalWithSetback},
};

declare_calls! {
    /// The proposals of these keys that have a setback, on all pages.
    ListSetbacks { authors: Vec<RawKey> } -> Vec<ProposalWithSetback>;
    /// The version of the roster on which a change builds (G4). With `is_independent` it waits for no vote on another change.
    ChooseRosterParent { page: Id, author: RawKey, change: RosterChange, is_independent: bool } -> Id;
    /// What an author or co-author meant by a failed operation or batch. `settled` is from its setback.
    DeriveIntent { page: Id, id: Id, author: PublicKey, settled: Vec<Owner> } -> Intent;
    /// The name of the person whom an operation admits, also after the operation and the request have ended.
    FindNewcomerName { page: Id, id: Id } -> Option<String>;
}
