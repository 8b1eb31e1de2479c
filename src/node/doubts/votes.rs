//! Decides how much a node has to hear from peers before its first vote on a page (S5).
//!
//! The vote journal of a restored or copied data directory may lack the last votes of its key.
//! Peers that have these votes show them when they are asked.
//!
//! Only a peer's own response counts. Votes that a peer forwards do not show which votes of this node their signers hold.
//! The responses are stored, so the peers need not be online together.

use std::{
    fs::File,
    path::{Path, PathBuf},
    time::{Duration, UNIX_EPOCH},
};

use djdns_base::{id::Id, key::RawKey};
use djdns_governance::{Governance, height::OpenHeight};
use djdns_os::file_system;
use djdns_store::StoreError;

use super::{DataLossDoubts, VoteDoubt};
use crate::{Node, NodeState};

/// By how much a journal's own times may differ (choice: they count in whole seconds).
const TIMES_DIFFER_SECONDS_MAX: i64 = 1;

/// Whether a file was written by a program that kept its old modification time, as `cp -a` and `rsync -a` do.
pub(super) fn looks_like_copied_file(path: &Path) -> bool {
    let (Ok((changed, _)), Ok(file)) = (file_system::changed_at(path), path.metadata()) else {
        return false;
    };
    changed > file_system::modified_at(&file).saturating_add(TIMES_DIFFER_SECONDS_MAX)
}

impl Node {
    /// Stores the state of an open height durably.
    pub(crate) fn store_journal(&self, page: &Id, height: &OpenHeight) -> Result<(), StoreError> {
        self.store.note_open_height(page, &self.key().raw(), &height.journal())?;

        // After a slow sync, the file was renamed long after it was written, and looks like a copy.
        if let Some(path) = self.journal_host_path(page).filter(|path| looks_like_copied_file(path))
        {
            let now = UNIX_EPOCH + Duration::from_millis(self.milliseconds());
            let file = File::options().write(true).open(&path);
            if let Err(error) = file.and_then(|file| file.set_modified(now)) {
                tracing::debug!("cannot set the time of {}: {error}", path.display());
            }
        }
        Ok(())
    }

    pub(super) fn journal_host_path(&self, page: &Id) -> Option<PathBuf> {
        self.env.disk.on_host(&self.store.open_height_path(page, &self.key().raw()))
    }

    /// Sets, in the open height of a page, whose answers this node needs before it votes, and stores
    /// the answers that it has after a restore.
    pub(crate) fn require_peer_vote_check(
        &self,
        doubts: &mut DataLossDoubts,
        page: &Governance,
        open: &mut OpenHeight,
    ) {
        let id = page.page().id();
        let head = page.page().head();

        let Some(doubt) = doubts.vote_doubt(&id) else { return open.note_waited() };
        if doubt.is_obsolete_at(&head) || doubt.trusts_one_peer(self.uptime()) {
            open.note_waited();
        }
        if doubt.height == head.height + 1 {
            open.record_responding_nodes(doubt.answered.iter().copied());
        }

        let answered: Vec<RawKey> = open.responding_voters().collect();
        let updated = VoteDoubt { height: head.height + 1, answered, ..doubt.clone() };
        if !open.has_peer_responses() || updated == *doubt && !open.may_vote() {
            return;
        }

        // The votes that these peers showed have to survive a restart with their names.
        if self.store_journal(&id, open).is_ok() {
            doubts.set_vote_doubt(id, (!open.may_vote()).then_some(updated));
            doubts.save_vote_doubts(&self.store);
        }
    }

    /// Call this after a file or a peer has changed a page that did not name this node before. If it does now, a restore may have
    /// lost the node's seat, and its votes with it.
    pub(crate) fn on_seat_arrived(&self, state: &mut NodeState, id: &Id) {
        if self.is_named_in_page(state, id) && state.doubts.doubt_later_page(*id) {
            state.doubts.save_vote_doubts(&self.store);
        }
    }

    pub(crate) fn is_named_in_page(&self, state: &NodeState, id: &Id) -> bool {
        state.page(id).is_some_and(|page| page.is_named(&self.key()))
    }
}
