//! Stops the demonstration when real use begins, and starts it again on request (T2).
//!
//! Its made-up names, such as `mail.ct`, may exist in a real hierarchy. So its root loses its anchor with the first real page. Its pages
//! stay stored. That happens once, so a demonstration that the user starts again goes on.

use djdns_api::failure::Failure;
use djdns_base::id::Id;
use djdns_demo::is_demo_page;
use djdns_page::{name::Name, outside_use::OutsideUse};
use djdns_store::files;

use crate::{Node, NodeState, links::scan_linked_pages, pages_towards};

/// The content of the file `demonstration`, which is empty until real use begins.
const STOPPED: &[u8] = b"stopped";
/// It was stopped at a start, and no command has said so yet.
const STOPPED_UNREPORTED: &[u8] = b"stopped, unreported";

impl Node {
    /// Whether this machine has had a real page.
    pub fn has_real_use_begun(&self) -> bool {
        !self.store.load(files::DEMONSTRATION).is_empty()
    }

    /// Runs `trust`, which sets the anchor of `page` for `name`. The first real page stops the demonstration.
    ///
    /// # Errors
    /// Those of `trust`, and of the disk.
    pub fn trust_in_place_of_demonstration<T>(
        &self,
        name: &Name,
        page: &Id,
        trust: impl FnOnce() -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        if is_demo_page(page) {
            return trust();
        }

        // The new anchor hides the demonstration's links below it.
        self.anchor_pages_behind_demonstration(name)?;
        let trusted = trust()?;
        self.stop_demonstration_once(STOPPED)?;
        Ok(trusted)
    }

    /// Stops the demonstration after the user has founded a page with this name, unless the page is for trying a link.
    pub fn stop_demonstration_after_founding(&self, name: &Name) {
        if is_trial_name(&self.lock_state(), name) {
            return;
        }
        // The page exists already, so its founding does not fail.
        if let Err(failure) = self.stop_demonstration_once(STOPPED) {
            tracing::warn!("the demonstration still answers: {failure}");
        }
    }

    /// Stops a demonstration that answers beside a real page, as in the data of 0.10. Its own logs have to be read.
    pub(crate) fn stop_leftover_demonstration(&self) {
        if !self.env.demonstration || self.has_real_use_begun() || !self.has_real_page() {
            return;
        }
        if let Err(failure) = self.stop_demonstration_once(STOPPED_UNREPORTED) {
            tracing::warn!("the demonstration answers until the next start: {failure}");
        }
    }

    /// Whether a start has stopped the demonstration, and the user has not been told. It is true once.
    pub fn take_demonstration_notice(&self) -> bool {
        let is_due = self.store.load(files::DEMONSTRATION) == STOPPED_UNREPORTED;
        if is_due {
            self.save_demonstration_state(STOPPED);
        }
        is_due
    }

    /// Stores the demonstration's missing pages, and returns its root, which the user is about to trust.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn prepare_demonstration(&self) -> anyhow::Result<Id> {
        let root = self.store_demonstration()?;

        // On a machine that has forgotten its real pages, the next one is the first again.
        let is_empty =
            self.anchors().values().all(is_demo_page) && self.is_fresh_data_directory()?;
        if self.has_real_use_begun() {
            self.save_demonstration_state(if is_empty { b"" } else { STOPPED });
        }
        Ok(root)
    }

    /// Whether the user trusts a real page, or hosts one that is not for trying a link.
    fn has_real_page(&self) -> bool {
        let state = self.lock_state();
        let hosts_real_page = || {
            state.stored_pages().any(|(_, page)| {
                !page.page().is_demonstration()
                    && self.is_hosted_locked(&state, page)
                    && !is_trial_name(&state, page.page().name())
            })
        };
        state.anchors.values().any(|page| !is_demo_page(page)) || hosts_real_page()
    }

    /// Removes the anchor of the demonstration's root, and then saves `content`. Does nothing after the first time.
    fn stop_demonstration_once(&self, content: &[u8]) -> Result<(), Failure> {
        if self.has_real_use_begun() {
            return Ok(());
        }

        let root = Name::root();
        if !self.anchors().get(&root).is_some_and(is_demo_page) {
            self.save_demonstration_state(STOPPED);
            return Ok(());
        }

        self.anchor_pages_behind_demonstration(&root)?;
        self.set_anchor(&root, None)?;
        self.save_demonstration_state(content);
        Ok(())
    }

    /// Gives an anchor to each real page at or below `top` whose name resolves through a link of the demonstration.
    fn anchor_pages_behind_demonstration(&self, top: &Name) -> Result<(), Failure> {
        let state = self.lock_state();
        let mut links = Vec::new();
        for (id, page) in state.stored_pages().filter(|(id, _)| is_demo_page(id)) {
            if pages_towards(&state, page.page().name()).last() == Some(id) {
                links.extend(scan_linked_pages(page));
            }
        }

        links.retain(|link| {
            // A damaged page may have no known name.
            let is_stored = state
                .page_name(&link.page)
                .map_or_else(|| state.pages.contains_key(&link.page), |name| *name == link.name);
            // The root does not serve public names, and an anchor would take them over without consent.
            is_stored
                && OutsideUse::for_name(&link.name).is_none()
                && !is_demo_page(&link.page)
                && link.name.is_at_or_below(top)
                && !state.anchors.contains_key(&link.name)
        });
        drop(state);

        for link in links {
            self.set_anchor(&link.name, Some(link.page))?;
        }
        Ok(())
    }

    fn save_demonstration_state(&self, content: &[u8]) {
        if self.store.save(files::DEMONSTRATION, content).is_err() {
            self.store.save_later(files::DEMONSTRATION, content);
        }
    }
}

/// Whether a name is free in one of the demonstration's made-up clubs, as `club.ff.ct` is. Real clubs are directly below its root.
fn is_trial_name(state: &NodeState, name: &Name) -> bool {
    let has_demo_page = |name: &Name| state.directory.pages_named(name).any(is_demo_page);
    let is_in_club = name.parent().is_some_and(|above| !above.is_root() && has_demo_page(&above));
    is_in_club && !has_demo_page(name)
}
