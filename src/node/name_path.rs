//! Follows anchors and links to find the pages that lead to a name (T2).

use djdns_api::report::replacement::NameSource;
use djdns_base::id::Id;
use djdns_page::{
    name::{Name, Owner},
    record::PageLink,
};

use super::NodeState;

/// The whole pages and light copies that lead to a name: from the deepest anchor at or above it down through the
/// links (T2).
pub fn pages_towards(state: &NodeState, name: &Name) -> Vec<Id> {
    let mut pages = Vec::new();
    let mut above = std::iter::successors(Some(name.clone()), Name::parent);
    let mut next = above.find_map(|name| state.anchors.get(&name).copied());
    while let Some((id, here)) = next.and_then(|id| Some((id, state.page_name(&id)?))) {
        pages.push(id);
        next = next_link_towards(state, &id, name).map(|link| link.page);
        // A link to a page of another name leads nowhere (P6). Following it could lead in a circle.
        next = next.filter(|id| {
            state.page_name(id).is_some_and(|below| {
                name.is_at_or_below(below) && below.parent().as_ref() == Some(here)
            })
        });
    }
    pages
}

/// The link at the next label between a page and `name`. A light copy has it only if it has its bucket.
pub(super) fn next_link_towards(state: &NodeState, page: &Id, name: &Name) -> Option<PageLink> {
    let label = label_below_page(state.page_name(page)?, name)?;
    match state.page(page) {
        Some(whole) => whole.ratified(&label).0.page_link(),
        None => state.light.copies.get(page)?.sets(&label)?.page_link(),
    }
}

/// The label of `name` right below the name of a page, as an owner in that page.
pub(super) fn label_below_page(page: &Name, name: &Name) -> Option<Owner> {
    let owners = std::iter::successors(name.relative_to(page).ok(), Owner::parent);
    owners.filter(|owner| !owner.is_apex()).last()
}

/// The last page on the path to a name. [`NameSource::Records`] here means only that it is stored and above the name.
pub(super) fn responsible_page(state: &NodeState, name: &Name) -> Option<(Id, NameSource)> {
    if let Some(page) = state.anchors.get(name) {
        return Some((*page, NameSource::Anchor));
    }
    let last = pages_towards(state, name).pop();
    let Some((id, last_name)) = last.and_then(|id| Some((id, state.page_name(&id)?))) else {
        let mut above = std::iter::successors(name.parent(), Name::parent);
        let page = above.find_map(|name| state.anchors.get(&name))?;
        return Some((*page, NameSource::Unknown));
    };
    Some(match next_link_towards(state, &id, name).map(|link| link.page) {
        _ if last_name == name => (id, NameSource::Link),
        Some(linked) if name.parent().as_ref() == Some(last_name) => (linked, NameSource::Link),
        Some(linked) => (linked, NameSource::Unknown),
        // A light copy cannot show that nothing is below a name (N12).
        None if state.page(&id).is_none() => (id, NameSource::Unknown),
        None => (id, NameSource::Records),
    })
}
