//! Stores what the replacement of a lost node has heard from witnesses, and lets a person end its wait (S5).
//!
//! [`OpenHeight`] has the rules. Its state has to outlast restarts, because the witnesses may be met one by one.

use djdns_api::{
    failure::Failure,
    problem::{InternalProblem, Problem, stop::PageStall},
};
use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{Governance, height::OpenHeight};
use djdns_store::{Store, StoreError, page_files::PageFile};

use super::sealer::Sealer;
use crate::{Node, sentence};

/// The contents of a page's file `replacement`.
#[derive(Default)]
pub(super) struct ReplacementFile {
    is_read: bool,
    content: Option<Vec<u8>>,
}

impl ReplacementFile {
    pub(super) fn content(&mut self, store: &Store, id: &Id) -> Option<&[u8]> {
        if !std::mem::replace(&mut self.is_read, true) {
            self.content = store.read_page_file(id, PageFile::Replacement);
        }
        self.content.as_deref()
    }

    /// Stores the state of a height if that has changed.
    pub(super) fn store(
        &mut self,
        store: &Store,
        id: &Id,
        height: &OpenHeight,
    ) -> Result<(), StoreError> {
        let content = height.encode_replacement_state();
        if content.as_deref() != self.content(store, id) {
            store.set_page_file(id, PageFile::Replacement, content.as_deref())?;
            self.content = content;
        }
        Ok(())
    }
}

impl Sealer<'_> {
    /// Opens the height if this node may replace a lost node. On a large page, opening it takes long.
    pub(super) fn open_height_of_replacement(&mut self) -> Option<&mut OpenHeight> {
        let page = self.page()?;
        let may_replace = self.has_stored_replacement()
            || self.state.doubts.is_restored(&self.id)
            || page.takes_over_seat(&self.node.key());
        if may_replace { self.open_height(&page) } else { None }
    }

    /// Whether this node still needs the responses of witnesses. The height is open then.
    pub(super) fn needs_witnesses(&mut self) -> bool {
        // This runs for every message of the page, and the first step of a replacement has stored its state.
        self.has_stored_replacement()
            && self.open_height_of_replacement().is_some_and(|height| height.lacks_witnesses())
    }

    fn has_stored_replacement(&mut self) -> bool {
        let Some(entry) = self.state.pages.get_mut(&self.id) else { return false };
        entry.governance.is_some()
            && entry.sealing.replacement.content(&self.node.store, &self.id).is_some()
    }

    /// Whom this node waits for as a replacement, if the next seal cannot be made without them.
    pub fn witness_problem(&mut self) -> Option<Problem> {
        let awaited = self.open_height_of_replacement()?.awaited_witnesses()?;

        let page = self.page()?;
        let nodes = awaited.into_iter().filter_map(|node| PublicKey::admit(node).ok());
        let stop = PageStall::AwaitsWitnesses {
            page: page.page().name().clone(),
            members: nodes.map(|node| find_node_owner(&page, node)).collect(),
        };
        Some(InternalProblem::Stop(Box::new(stop)).into())
    }

    /// Ends the wait of a replacement, at the risk of a fork. Returns whether this node was waiting or restricted.
    ///
    /// # Errors
    /// If the disk fails. The node then still waits.
    pub fn accept_fork_risk(&mut self) -> Result<bool, Failure> {
        let node = self.node;
        let id = self.id;
        if !self.open_height_of_replacement().is_some_and(OpenHeight::accept_fork_risk) {
            return Ok(false);
        }

        let sealing = self.sealing_state_mut();
        if let Some(height) = &sealing.height
            && let Err(error) = sealing.replacement.store(&node.store, &id, height)
        {
            sealing.discard_height();
            return Err(sentence(error));
        }

        tracing::warn!(page = %id, "this node signs without the responses of enough nodes, at the risk of a fork");
        let now = node.timestamp();
        sealing.schedule_seal(Some(now));
        self.seal_if_due(now);
        node.notify_change(&id);
        Ok(true)
    }
}

/// The member whose machine a node is, or else a member who has lent her seat to it.
fn find_node_owner(page: &Governance, node: PublicKey) -> PublicKey {
    let owner = page.members_with_machine(&node).first().copied();
    owner.or_else(|| page.seats_of(&node).first().copied()).unwrap_or(node)
}

impl Node {
    /// [`Sealer::witness_problem`].
    pub fn witness_problem(&self, id: &Id) -> Option<Problem> {
        Sealer::new(self, &mut self.lock_state(), *id).witness_problem()
    }

    /// [`Sealer::accept_fork_risk`].
    pub fn accept_fork_risk(&self, id: &Id) -> Result<bool, Failure> {
        Sealer::new(self, &mut self.lock_state(), *id).accept_fork_risk()
    }
}
