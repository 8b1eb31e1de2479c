//! Fetches the linked page that a command names, by the lookup that queries use (N2).

use djdns_api::{error::page::PageError, failure::Failure, limits::JOIN_PATIENCE};
use djdns_dns::{Answer, MissingPage, View, query_name::QueryName};
use djdns_governance::Governance;
use djdns_page::{
    name::{Name, to_ascii},
    record::RecordType,
};

use super::Api;

impl Api<'_> {
    /// The page that a call names. It is fetched if a link leads to it.
    pub fn select_or_fetch_page(self, selector: &str) -> Result<Governance, Failure> {
        self.fetch_linked_pages(selector)?;
        self.node.select(&selector.to_owned())
    }

    /// Fetches the missing pages down to the page with this name. Does nothing if no link leads towards the name.
    ///
    /// # Errors
    /// If a linked page does not arrive.
    pub fn fetch_linked_pages(self, selector: &str) -> Result<(), Failure> {
        let Ok(name) = to_ascii(selector).and_then(|ascii| Name::parse(&ascii)) else {
            return Ok(());
        };
        let missing = match self.peers() {
            Some(peers) => peers.fetch_pages_sequentially(JOIN_PATIENCE, &|view| {
                find_next_missing_link(view, &name)
            }),
            None => self.node.missing_link(&name),
        };

        // `Node::select` explains a stored page that is damaged, or has the name of another page.
        let is_stored = |link: &MissingPage| {
            let state = self.node.lock_state();
            let has_namesake =
                state.directory.pages_named(&name).any(|id| !djdns_demo::is_demo_page(id));
            has_namesake || state.page_name(&link.page).is_some()
        };
        match missing.filter(|link| !is_stored(link) && !self.node.is_damaged(&link.page)) {
            Some(MissingPage { page, name }) => {
                let progress = self.peers().map(|peers| peers.fetch_progress(&page));
                Err(PageError::LinkedMissing { name, page, progress }.into())
            }
            None => Ok(()),
        }
    }
}

/// The next page or bucket that is missing on the way to the page of a name. A missing anchor has a search of its own.
fn find_next_missing_link(view: &View, name: &Name) -> Option<MissingPage> {
    let last = view.walk(name).pop()?;
    if last.meta().name == *name && !view.is_page_held_back(&last.meta().id) {
        return None;
    }

    let lacking = Answer::look_up(view, &QueryName::from(name), RecordType::SOA).lacking?;
    Some(lacking).filter(|lacking| name.is_at_or_below(&lacking.name))
}
