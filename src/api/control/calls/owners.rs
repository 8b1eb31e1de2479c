//! The calls about the owners of names (G15).

use djdns_base::id::Id;
use djdns_governance::owners::{OwnerRegistry, direct::OwnerRecordChange};
use djdns_page::name::Owner;

use crate::{control::call::declare_calls, owners::UndecidedOwnerPetitions};

declare_calls! {
    /// The owners of these names of a page.
    ReadOwnerRegistry { page: Id, names: Vec<Owner> } -> OwnerRegistry;
    /// The requests to a page that wait for a decision.
    ListUndecidedRequests { page: Id } -> UndecidedOwnerPetitions;
    /// The changes of owner records that belong to these operations.
    FindOwnerRecordChanges { page: String, operations: Vec<Id> } -> Vec<OwnerRecordChange>;
    /// The handovers in a page that their owners' keys have withdrawn.
    ListWithdrawnHandovers { page: Id } -> UndecidedOwnerPetitions;
}
