//! Removes the anchor that a switch has set for a linked name, once the parent links the same page (G17).
//!
//! The user had no anchor before, so the parent is to decide again. No name changes its page because of this.

use djdns_api::{failure::Failure, links::ParentPage, report::replacement::NameSource};
use djdns_base::id::Id;
use djdns_page::name::Name;

use crate::{
    Node,
    select::{parent_page, stored_name},
};

impl Node {
    /// Whether a switch from the page named `old` needs its anchor only until the parent links the successor.
    pub(super) fn needs_interim_anchor(&self, old: &Name, new: &Name) -> bool {
        match self.name_source(old) {
            Some((_, NameSource::Link)) => !self.anchors().contains_key(new),
            // The page is a successor itself, and the parent has not linked it yet.
            Some((page, NameSource::Anchor)) if old == new => self
                .switches_with_interim_anchor()
                .iter()
                .any(|(_, successor)| *successor == Some(page)),
            _ => false,
        }
    }

    /// Removes the interim anchors that no longer change anything.
    pub fn release_interim_anchors(&self) {
        for (old, successor) in self.switches_with_interim_anchor() {
            // Without a successor, the user has switched back.
            let page = successor.unwrap_or(old);
            let name = stored_name(self, &page).filter(|name| self.is_link_sealed(name, page));
            let Some(name) = name else { continue };

            let release = || {
                if self.anchors().get(&name) == Some(&page) {
                    // The anchor may be all that marks the page as the user's choice.
                    self.record_page_imported(&mut self.lock_state(), &page)?;
                    self.set_anchor(&name, None)?;
                    tracing::info!(%name, "the parent page links this page, so its anchor is removed");
                }
                self.update_successor_decision(old, |decision| decision.has_interim_anchor = false)
            };
            if let Err(failure) = release() {
                tracing::warn!(%name, "an anchor that is no longer needed stays: {failure}");
            }
        }
    }

    /// Keeps the anchor for a page that the user trusts herself, also if a switch has set it before.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn make_anchor_permanent(&self, name: &Name, page: Id) -> Result<(), Failure> {
        for (old, successor) in self.switches_with_interim_anchor() {
            if successor.unwrap_or(old) == page && stored_name(self, &page).as_ref() == Some(name) {
                self.update_successor_decision(old, |decision| {
                    decision.has_interim_anchor = false;
                })?;
            }
        }
        Ok(())
    }

    /// The old pages with an interim anchor, each with the successor that the user has switched to.
    fn switches_with_interim_anchor(&self) -> Vec<(Id, Option<Id>)> {
        self.with_successor_decisions(|all| {
            let interim = all.iter().filter(|(_, decision)| decision.has_interim_anchor);
            interim.map(|(old, decision)| (*old, decision.switched_to)).collect()
        })
    }

    /// Whether the trusted parent has sealed its link to a page. A light copy has only sealed links.
    fn is_link_sealed(&self, name: &Name, page: Id) -> bool {
        let ParentPage::Stored { page: parent, linked } = parent_page(self, name) else {
            return false;
        };
        let is_sealed = self.page(&parent).is_none_or(|parent| {
            let label = name.relative_to(parent.page().name()).ok();
            let entry = label.and_then(|label| parent.page().entry(&label));
            entry.and_then(|entry| entry.sets.page_link()).is_some_and(|link| link.page == page)
        });

        linked == Some(page) && is_sealed
    }
}
