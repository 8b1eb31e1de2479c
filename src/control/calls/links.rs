//! The calls about the links between pages.

use crate::{
    api::{
        internal::{InternalAnswer, InternalRequest},
        links::{
            CheckedLink, NewLink, ParentPage,
            request::{LinksAnswer, LinksRequest},
        },
        news::ClubNews,
    },
    control::calls::declare_calls,
    id::Id,
    key::PublicKey,
    page::name::Name,
};

declare_calls! {
    internal;
    parent(name: Name) -> ParentPage
        = InternalRequest::Links(LinksRequest::Parent { name }), InternalAnswer::Links(LinksAnswer::Parent(parent)) => parent;
    watched_parent(page: Id) -> ParentPage
        = InternalRequest::Links(LinksRequest::WatchedParent { page }), InternalAnswer::Links(LinksAnswer::Parent(parent)) => parent;
    beacons(parent: &str, page: Id, invitation: Option<String>) -> Vec<String>
        = InternalRequest::Links(LinksRequest::Beacons { parent: parent.into(), page, invitation }),
        InternalAnswer::Links(LinksAnswer::Beacons(all)) => all;
    check(parent: &str, links: Vec<NewLink>) -> Vec<CheckedLink>
        = InternalRequest::Links(LinksRequest::Check { parent: parent.into(), links }),
        InternalAnswer::Links(LinksAnswer::Checked(all)) => all;
    news(keys: Vec<PublicKey>) -> Vec<ClubNews>
        = InternalRequest::Links(LinksRequest::News { keys }), InternalAnswer::Links(LinksAnswer::News(all)) => all;
}
