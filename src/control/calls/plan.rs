//! The calls of a change of names.

use crate::{
    api::{
        internal::{InternalAnswer, InternalRequest},
        plan::{
            DuplicateProposal, EntryDraft, NextSealEffects, PageToChange, PlanAnswer, PlanRequest,
            RetainedOperation,
        },
    },
    control::calls::declare_calls,
    id::Id,
    key::PublicKey,
    page::{
        delta::EntryDelta,
        name::{Name, Owner},
        record::RecordType,
        relations::NameReference,
        renaming::open::OpenRename,
    },
};

declare_calls! {
    internal;
    page(page: &str, key: Option<PublicKey>) -> PageToChange
        = InternalRequest::Plan(PlanRequest::Page(page.into(), key)), InternalAnswer::Plan(PlanAnswer::Place(place)) => place;
    page_of(name: Name) -> PageToChange
        = InternalRequest::Plan(PlanRequest::PageOf(name)), InternalAnswer::Plan(PlanAnswer::Place(place)) => place;
    open_names(page: Id, author: PublicKey) -> Vec<Owner>
        = InternalRequest::Plan(PlanRequest::OpenNames(page, author)), InternalAnswer::Plan(PlanAnswer::Names(names)) => names;
    entries(page: Id, author: Option<PublicKey>, owners: Vec<Owner>) -> Vec<EntryDraft>
        = InternalRequest::Plan(PlanRequest::Entries(page, author, owners)), InternalAnswer::Plan(PlanAnswer::Entries(all)) => all;
    rows_to_replace(page: Id, author: PublicKey, replaced: Vec<Id>, moved: Vec<Id>) -> Vec<Id>
        = InternalRequest::Plan(PlanRequest::RowsToReplace { page, author, replaced, moved }),
        InternalAnswer::Plan(PlanAnswer::Ids(rows)) => rows;
    rest_of_batches(page: Id, author: PublicKey, replaced: Vec<Id>) -> Vec<RetainedOperation>
        = InternalRequest::Plan(PlanRequest::RestOfBatches { page, author, replaced }),
        InternalAnswer::Plan(PlanAnswer::Rest(rest)) => rest;
    open_rename(page: Id, author: PublicKey, owner: Owner) -> Option<OpenRename>
        = InternalRequest::Plan(PlanRequest::OpenRename { page, author, owner }),
        InternalAnswer::Plan(PlanAnswer::OpenRename(rename)) => rename;
    outdated_grants(page: Id, author: PublicKey) -> Vec<Id>
        = InternalRequest::Plan(PlanRequest::OutdatedGrants(page, author)), InternalAnswer::Plan(PlanAnswer::Ids(operations)) => operations;
    equal_grants(voters: Vec<PublicKey>) -> Vec<DuplicateProposal>
        = InternalRequest::Plan(PlanRequest::EqualGrants(voters)), InternalAnswer::Plan(PlanAnswer::EqualGrants(grants)) => grants;
    added_types(page: Id, author: PublicKey, proposal: Id) -> Vec<RecordType>
        = InternalRequest::Plan(PlanRequest::AddedTypes { page, author, proposal }),
        InternalAnswer::Plan(PlanAnswer::AddedTypes(types)) => types;
    next_seal(page: Id, author: PublicKey) -> NextSealEffects
        = InternalRequest::Plan(PlanRequest::NextSeal(page, author)), InternalAnswer::Plan(PlanAnswer::NextSeal(next)) => next;
    references(page: Id, targets: Vec<Owner>) -> Vec<NameReference>
        = InternalRequest::Plan(PlanRequest::References(page, targets)), InternalAnswer::Plan(PlanAnswer::References(found)) => found;
    references_to_move(page: Id, author: Option<PublicKey>, targets: Vec<Owner>) -> Vec<(NameReference, bool)>
        = InternalRequest::Plan(PlanRequest::ReferencesToMove(page, author, targets)),
        InternalAnswer::Plan(PlanAnswer::ReferencesToMove(found)) => found;
    hidden_names(page: Id, origin: Name, owners: Vec<Owner>) -> Vec<Owner>
        = InternalRequest::Plan(PlanRequest::HiddenNames { page, origin, owners }), InternalAnswer::Plan(PlanAnswer::Names(names)) => names;
    write(page: Id, changes: Vec<(Owner, EntryDelta)>) -> Vec<Id>
        = InternalRequest::Plan(PlanRequest::Write(page, changes)), InternalAnswer::Plan(PlanAnswer::Ids(operations)) => operations;
}
