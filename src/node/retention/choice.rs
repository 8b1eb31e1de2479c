//! Decides whether the user chose a page (N2).
//!
//! Any page can name this node in a presence, so being named gives a page nothing but this node's signatures. Everything
//! that spends this machine's resources or its user's attention on a page asks [`Node::who_chose_page`].

use djdns_api::report::StorageReason;
use djdns_base::id::Id;
use djdns_governance::Governance;

use crate::{Node, NodeState, pages_towards};

/// Who decided that a page is stored here.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PageChooser {
    /// A user of this machine trusts or follows the page, founded or imported it, or signed something for it. The
    /// demonstration counts too.
    User,
    /// A chosen page keeps it as a subpage (U1).
    Subpage,
    /// Only queries brought the page. Its seats may name this node.
    Stranger,
}

impl PageChooser {
    /// Whether the user chose the page, directly or through its parent.
    pub fn is_chosen(self) -> bool {
        self != PageChooser::Stranger
    }
}

impl Node {
    /// Whether the user chose a page. The page may be missing, unfinished or a light copy.
    pub fn who_chose_page(&self, id: &Id) -> PageChooser {
        self.who_chose_page_locked(&self.lock_state(), id)
    }

    /// [`Node::who_chose_page`] while the node is locked.
    pub(crate) fn who_chose_page_locked(&self, state: &NodeState, id: &Id) -> PageChooser {
        let page = state.page(id);
        let reason = match page {
            Some(page) => self.direct_retention_reason(state, page),
            None => self.light_copy_retention_reason(state, id),
        };
        if reason.is_some_and(|kept| kept != StorageReason::Hosted) {
            return PageChooser::User;
        }
        // Only a running daemon selects subpages, and only after its start.
        let may_be_kept = || page.is_some_and(|page| self.is_small_subpage_of_hosted(state, page));
        match self.is_selected_subpage(id).unwrap_or_else(may_be_kept) {
            true => PageChooser::Subpage,
            false => PageChooser::Stranger,
        }
    }

    /// Whether this node hosts a page: a participant names or lists the node, and the user chose the page.
    pub fn is_hosted(&self, page: &Governance) -> bool {
        self.is_hosted_locked(&self.lock_state(), page)
    }

    /// [`Node::is_hosted`] while the node is locked.
    pub(crate) fn is_hosted_locked(&self, state: &NodeState, page: &Governance) -> bool {
        let id = page.page().id();
        page.seating().includes_node(&self.key())
            && match self.who_chose_page_locked(state, &id) {
                PageChooser::User => true,
                // One participant can propose a link to any page.
                PageChooser::Subpage => {
                    pages_towards(state, page.page().name()).last() == Some(&id)
                }
                PageChooser::Stranger => false,
            }
    }

    /// Whether a change of another page can begin or end the hosting of this page, as for a subpage.
    pub(crate) fn hosting_depends_on_others(&self, state: &NodeState, page: &Governance) -> bool {
        page.seating().includes_node(&self.key())
            && self.who_chose_page_locked(state, &page.page().id()) != PageChooser::User
    }

    /// The pages that this node only seals: a seat names the node, but the user did not choose the page.
    pub fn seal_only_pages(&self) -> Vec<Governance> {
        let state = self.lock_state();
        let key = self.key();
        let named = state.stored_pages().filter(|(_, page)| page.is_named(&key));
        let unchosen = named.filter(|(id, _)| !self.who_chose_page_locked(&state, id).is_chosen());
        unchosen.map(|(_, page)| page.clone()).collect()
    }

    /// Wakes the tasks that act on the choice of a page. The node may be locked.
    pub fn on_page_choice_changed(&self, id: &Id) {
        for feature in self.features() {
            feature.on_page_retention_changed(self, *id);
        }
        self.notify_change(id);
    }

    fn is_small_subpage_of_hosted(&self, state: &NodeState, page: &Governance) -> bool {
        let [.., parent, last] = pages_towards(state, page.page().name())[..] else { return false };
        let keeps_subpages = |parent: &Governance| {
            !parent.page().is_demonstration() && self.is_hosted_locked(state, parent)
        };
        last == page.page().id()
            && state.page(&parent).is_some_and(keeps_subpages)
            && self.is_small_page(page)
    }
}
