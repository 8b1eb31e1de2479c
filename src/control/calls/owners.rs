//! The calls about the owners of names (G15).

use crate::{
    api::{
        internal::InternalRequest,
        owners::{OwnersAnswer, OwnersRequest, UndecidedOwnerPetitions},
        request::{Answer, Request},
    },
    control::calls::declare_calls,
    governance::owners::{OwnerRegistry, direct::OwnerRecordChange},
    id::Id,
    page::name::Owner,
};

declare_calls! {
    within Request::Owners, Answer::Owners;
    registry(page: Id, names: Vec<Owner>) -> OwnerRegistry
        = OwnersRequest::Registry { page, names }, OwnersAnswer::Registry(registry) => *registry;
    undecided(page: Id) -> UndecidedOwnerPetitions = OwnersRequest::Undecided { page }, OwnersAnswer::Undecided(all) => *all;
    companions(page: &str, operations: Vec<Id>) -> Vec<OwnerRecordChange>
        = OwnersRequest::Companions { page: page.into(), operations }, OwnersAnswer::Companions(all) => all;
}

declare_calls! {
    withdrawn_handovers(page: Id) -> UndecidedOwnerPetitions
        = Request::Internal(InternalRequest::WithdrawnHandovers(page)), Answer::Owners(OwnersAnswer::Undecided(all)) => *all;
}
