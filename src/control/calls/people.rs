//! The calls about changes of people and a participant's own proposals.

use crate::{
    api::{
        people::{PeopleAnswer, PeopleRequest, ProposalWithSetback, ProposedChange},
        request::{Answer, Request},
    },
    control::calls::declare_calls,
    governance::operation::RosterChange,
    id::Id,
    key::RawKey,
};

declare_calls! {
    within Request::People, Answer::People;
    setbacks(authors: Vec<RawKey>) -> Vec<ProposalWithSetback> = PeopleRequest::Setbacks { authors }, PeopleAnswer::Setbacks(all) => all;
    roster_parent(page: Id, author: RawKey, change: RosterChange, is_independent: bool) -> Id
        = PeopleRequest::RosterParent { page, author, change, is_independent }, PeopleAnswer::RosterParent(parent) => parent;
    proposed_changes(page: Id, id: Id) -> Vec<ProposedChange>
        = PeopleRequest::Changes { page, id }, PeopleAnswer::Changes(changes) => changes;
    newcomer_name(page: Id, id: Id) -> Option<String>
        = PeopleRequest::NewcomerName { page, id }, PeopleAnswer::NewcomerName(name) => name;
}
