//! Decides which page secondaries get under a name. Anyone can found a page of any name, and queries can bring it here.

use djdns_api::report::replacement::NameSource;
use djdns_base::id::Id;
use djdns_governance::Governance;
use djdns_page::{Page, name::Name};

use super::{
    Node, name_path::responsible_page, retention::choice::PageChooser, role::is_renewal_of,
};

/// The page that the user means by a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IntendedPage {
    /// It may be missing or damaged.
    Page(Id),
    /// Pages of this name are stored, but the user chose none of them, or several.
    Unclear,
    Nothing,
}

impl Node {
    /// The page that the name leads to (T2), or else the page of this name that the user chose. While the public DNS
    /// hides the name, a link from the root page comes last.
    pub fn find_intended_page(&self, name: &Name) -> IntendedPage {
        let is_hidden = self.view.load().collides(name);
        let state = self.lock_state();
        let has_name = |source| matches!(source, NameSource::Anchor | NameSource::Link);
        let linked = responsible_page(&state, name).filter(|(_, source)| has_name(*source));
        let linked = linked.map(|(id, _)| IntendedPage::Page(id));
        if let Some(linked) = linked.filter(|_| !is_hidden) {
            return linked;
        }
        let is_chosen = |page: &&Governance| {
            self.who_chose_page_locked(&state, &page.page().id()) == PageChooser::User
        };
        let chosen: Vec<&Governance> = state.pages_named(name).filter(is_chosen).collect();
        let is_replaced = |old: &Page| {
            let mut others = chosen.iter().map(|next| next.page());
            others.any(|next| next.id() != old.id() && is_renewal_of(old, next, self.now()))
        };
        let mut left = chosen.clone();
        left.retain(|page| !is_replaced(page.page()));
        if left.len() > 1 {
            left.retain(|page| self.is_hosted_locked(&state, page));
        }
        match left[..] {
            [page] => IntendedPage::Page(page.page().id()),
            _ if state.pages_named(name).next().is_none() => {
                linked.unwrap_or(IntendedPage::Nothing)
            }
            _ => linked.filter(|_| chosen.is_empty()).unwrap_or(IntendedPage::Unclear),
        }
    }

    /// A page, unless secondaries may have a later seal of it from this node: it is being repaired, or was restored and
    /// has not been compared with a peer. Later seals of a history that the user has rejected do not count.
    pub fn page_if_up_to_date(&self, id: &Id) -> Option<Page> {
        let state = self.lock_state();
        let page = state.page(id)?;
        let is_rolled_back =
            || state.forks_of(id).decisions().any(|decision| decision.stood > page.page().height());
        let is_behind = self.behind_problem(&state, page).is_some() && !is_rolled_back();
        (!state.is_in_repair(id) && !is_behind).then(|| page.page().clone())
    }
}
