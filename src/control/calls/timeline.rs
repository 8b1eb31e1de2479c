//! The calls for parts of a page's timeline.

use crate::{
    api::{
        change::{ChangeDetails, UndoneWork},
        internal::{InternalAnswer, InternalRequest},
        timeline::{
            EventCards, LastChange, ProposalCard, ProposalPlace, ProposedEntry, SeenHeight,
            TimelineAnswer, TimelineRequest, UnseenChanges,
        },
    },
    control::calls::declare_calls,
    id::Id,
    key::PublicKey,
    page::name::Owner,
};

declare_calls! {
    internal;
    last_change(page: Id, owner: Owner) -> Option<Box<LastChange<ChangeDetails>>>
        = InternalRequest::Timeline(TimelineRequest::LastChange(page, owner)),
        InternalAnswer::Timeline(TimelineAnswer::LastChange(change)) => change;
    find(page: Option<&str>, digits: String) -> ProposalPlace
        = InternalRequest::Timeline(TimelineRequest::Find { page: page.map(str::to_owned), digits }),
        InternalAnswer::Timeline(TimelineAnswer::Found(place)) => place;
    card(page: Id, id: Id) -> Box<ProposalCard>
        = InternalRequest::Timeline(TimelineRequest::Card { page, id }),
        InternalAnswer::Timeline(TimelineAnswer::Card(card)) => card;
    events(page: &str, events: Vec<Id>) -> EventCards
        = InternalRequest::Timeline(TimelineRequest::Events(page.into(), events)),
        InternalAnswer::Timeline(TimelineAnswer::Events(cards)) => cards;
    unseen(keys: Vec<PublicKey>, seen: Vec<SeenHeight>, count: usize) -> Vec<UnseenChanges<ChangeDetails>>
        = InternalRequest::Timeline(TimelineRequest::Unseen { keys, seen, count }),
        InternalAnswer::Timeline(TimelineAnswer::Unseen(pages)) => pages;
    undone(page: Id, author: Option<PublicKey>, entries: Vec<ProposedEntry>) -> Vec<UndoneWork>
        = InternalRequest::Timeline(TimelineRequest::Undone { page, author, entries }),
        InternalAnswer::Timeline(TimelineAnswer::Undone(work)) => work;
}
