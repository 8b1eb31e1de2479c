//! The calls about the links between pages. Version 0.4 does not know them.

use crate::{
    api::{
        links::{
            CheckedLink, NewLink, Parent,
            request::{LinksAnswer, LinksRequest},
        },
        news::ClubNews,
        request::{Answer, Request},
    },
    control::calls::declare_calls,
    id::Id,
    key::PublicKey,
    page::name::Name,
};

declare_calls! {
    within Request::Links, Answer::Links;
    parent(name: Name) -> Parent = LinksRequest::Parent { name }, LinksAnswer::Parent(parent) => parent;
    beacons(parent: &str, page: Id, invitation: Option<String>) -> Vec<String>
        = LinksRequest::Beacons { parent: parent.into(), page, invitation }, LinksAnswer::Beacons(all) => all;
    check(parent: &str, links: Vec<NewLink>) -> Vec<CheckedLink>
        = LinksRequest::Check { parent: parent.into(), links }, LinksAnswer::Checked(all) => all;
    news(keys: Vec<PublicKey>) -> Vec<ClubNews> = LinksRequest::News { keys }, LinksAnswer::News(all) => all;
}
