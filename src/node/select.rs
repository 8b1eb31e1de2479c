//! Finds the page that a command names.

use std::collections::BTreeSet;

use djdns_api::{
    draft::PageSelector, error::page::PageError, failure::Failure, links::ParentPage,
    report::replacement::NameSource,
};
use djdns_base::{id::Id, util::message::message};
use djdns_dns::View;
use djdns_governance::Governance;
use djdns_page::{
    Page,
    name::{Name, Owner, to_ascii},
};

use super::{
    Node, NodeState,
    name_path::{next_link_towards, pages_towards, responsible_page},
    recovery::damage::may_be_id_prefix,
    retention::choice::PageChooser,
};

impl Node {
    /// The page with this name, or whose id starts with these digits. Of several with one name it
    /// is the one that the name resolves to. A name never means the demonstration once the user has a real page of that name.
    ///
    /// # Errors
    /// [`Failure`] when no page or several match, or the page is damaged.
    pub fn select(&self, selector: &PageSelector) -> Result<Governance, Failure> {
        let selector = &to_ascii(selector).unwrap_or_else(|_| selector.clone());
        let name = Name::parse(selector).ok();
        // While the page of a name is missing or damaged, no other page stands in for it.
        let unavailable = name.as_ref().and_then(|name| self.unavailable_page(name));
        let mut found = find_matching_pages(&self.lock_state(), selector);
        found.retain(|page| {
            Some(page.page().name()) != name.as_ref()
                || !self.is_replaced_demonstration(page.page())
        });
        let has_namesake = found.iter().any(|page| Some(page.page().name()) == name.as_ref());
        found.retain(|page| {
            unavailable.is_none()
                || may_be_id_prefix(selector) && page.page().id().has_hex_prefix(selector)
        });
        if found.len() > 1
            && let Some(linked) = found.iter().position(|page| self.is_linked(page.page()))
        {
            found = vec![found.swap_remove(linked)];
        }
        // Any participant can make this node fetch a namesake, by endorsing it.
        if found.len() > 1 {
            let unchosen = self.unchosen_successors();
            if found.iter().any(|page| !unchosen.contains(&page.page().id())) {
                found.retain(|page| !unchosen.contains(&page.page().id()));
            }
        }
        match found.as_slice() {
            [] => Err(match self.damaged_meant(selector) {
                Some(damage) => Failure::refused(damage.sentence),
                None if let Some(copy) = self.select_light_copy(selector) => {
                    PageError::OnlyLightCopy {
                        name: copy.name.clone(),
                        selector: selector.to_owned(),
                    }
                    .into()
                }
                None if let Some(page) = unavailable.filter(|_| has_namesake) => {
                    PageError::OnlyNamesake { selector: selector.to_owned(), page }.into()
                }
                None if let Some((name, page)) = self.find_missing_trusted_page(selector) => {
                    PageError::NotArrived { name, page }.into()
                }
                None if let Some(name) = name.filter(|name| {
                    !may_be_id_prefix(selector) && parent_page(self, name) != ParentPage::None
                }) =>
                {
                    PageError::NotLinked { name }.into()
                }
                None => PageError::Unknown { selector: selector.to_owned() }.into(),
            }),
            [page] => Ok(page.clone()),
            several => {
                let ids: Vec<String> =
                    several.iter().map(|page| page.page().id().short()).collect();
                Err(Failure::refused(
                    message!("`{selector}` matches several pages: {}", ids.join(", "))
                        .step("Give the page id instead")
                        .joined(". "),
                ))
            }
        }
    }

    /// Whether this is a page of the demonstration, and the user has a real page of its name.
    ///
    /// The real page is a page that the user chose, or that trusted pages lead to. It may not have arrived yet. Under a real root
    /// any stored page counts.
    pub(crate) fn is_replaced_demonstration(&self, page: &Page) -> bool {
        if !page.is_demonstration() {
            return false;
        }

        let state = self.lock_state();
        let is_trusted = responsible_page(&state, page.name()).is_some_and(|(id, source)| {
            source != NameSource::Records && !djdns_demo::is_demo_page(&id)
        });

        let light = state.light.copies.iter().filter(|(_, copy)| copy.name == *page.name());
        let mut namesakes = state.directory.pages_named(page.name()).chain(light.map(|(id, _)| id));
        let has_real_root =
            state.anchors.get(&Name::root()).is_some_and(|id| !djdns_demo::is_demo_page(id));
        let is_chosen =
            |id: &Id| has_real_root || self.who_chose_page_locked(&state, id) == PageChooser::User;

        is_trusted || namesakes.any(|id| !djdns_demo::is_demo_page(id) && is_chosen(id))
    }

    /// The trusted page with this name or these first digits, if it is missing.
    fn find_missing_trusted_page(&self, selector: &PageSelector) -> Option<(Name, Id)> {
        let state = self.lock_state();
        let name = Name::parse(selector).ok();
        let named = name.and_then(|name| state.anchors.get_key_value(&name));
        let all = may_be_id_prefix(selector).then_some(&state.anchors).into_iter().flatten();
        let prefixed = all.filter(|(_, id)| id.has_hex_prefix(selector));
        let meant = named.into_iter().chain(prefixed).find(|(_, id)| state.page(id).is_none());
        meant.map(|(name, id)| (name.clone(), *id))
    }

    /// The page that is trusted or linked for a name, if it is missing or damaged.
    fn unavailable_page(&self, name: &Name) -> Option<Id> {
        let state = self.lock_state();
        let (id, source) = responsible_page(&state, name)?;
        let has_name = matches!(source, NameSource::Anchor | NameSource::Link);
        (has_name && state.page(&id).is_none()).then_some(id)
    }

    /// Whether the page's name resolves to this page: from the deepest anchor at or above it down
    /// through the links (T2).
    pub fn is_linked(&self, page: &Page) -> bool {
        pages_towards(&self.lock_state(), page.name()).last() == Some(&page.id())
    }
}

/// Whether the name of a page resolves to another page of that name.
pub fn is_shadowed(node: &Node, page: &Page) -> bool {
    let state = node.lock_state();
    let resolved = pages_towards(&state, page.name()).last().copied();
    let namesakes: Vec<Id> = state.directory.pages_named(page.name()).copied().collect();
    resolved.is_some_and(|id| id != page.id() && namesakes.contains(&id))
}

/// The name of a stored page or light copy.
pub fn stored_name(node: &Node, page: &Id) -> Option<Name> {
    node.lock_state().page_name(page).cloned()
}

/// The real, trusted page directly above a name. An anchor for the name itself does not hide it.
pub fn parent_page(node: &Node, name: &Name) -> ParentPage {
    let Some(above) = name.parent() else { return ParentPage::None };

    let state = node.lock_state();
    let responsible =
        responsible_page(&state, &above).filter(|(id, _)| !djdns_demo::is_demo_page(id));
    let Some((page, _)) = responsible else { return ParentPage::None };

    match state.page_name(&page) {
        Some(stored) if *stored == above => ParentPage::Stored {
            page,
            linked: next_link_towards(&state, &page, name).map(|link| link.page),
        },
        Some(_) => ParentPage::None,
        None => ParentPage::Unavailable,
    }
}

/// The held pages that have this name, or whose id starts with these digits, in the order of their ids.
fn find_matching_pages(state: &NodeState, selector: &PageSelector) -> Vec<Governance> {
    let name = Name::parse(selector).ok();
    let named = name.iter().flat_map(|name| state.directory.pages_named(name));
    let range = Id::range_for_hex_prefix(selector).filter(|_| may_be_id_prefix(selector));
    let prefixed = range.into_iter().flat_map(|range| state.pages.range(range)).map(|(id, _)| id);
    let ids: BTreeSet<&Id> = named.chain(prefixed).collect();
    ids.into_iter().filter_map(|id| state.page(id)).cloned().collect()
}

/// The page that answers for a name, and the name's owner in it.
pub fn find_answering_page(node: &Node, view: &View, name: &Name) -> Option<(Governance, Owner)> {
    let id = view.walk(name).last()?.meta().id;
    let page = node.page(&id)?;
    let owner = name.relative_to(page.page().name()).ok()?;
    Some((page, owner))
}
