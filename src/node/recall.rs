//! Decides how much a node has to hear from peers before its first vote on a page (S5).
//!
//! The vote journal of a restored or copied data directory may lack the last votes of its key.
//! Peers that have these votes show them when they are asked.
//!
//! Only a peer's own response counts. Votes that a peer forwards do not show which votes of this node their signers hold.
//! The responses are stored, so the peers need not be online together.

mod doubts;

use std::path::Path;

pub(crate) use self::doubts::Recall;
use self::doubts::decode;
use super::{Node, State, key};
use crate::{
    governance::{Governance, height::OpenHeight},
    id::Id,
    key::RawKey,
    os::{file_system, platform::Platform},
    store::{StoreError, files},
};

/// The longest time between writing a journal and renaming it (choice: one sync of a slow disk).
const WRITE_SECONDS_MAX: i64 = 1;

/// Whether a file was written by a program that kept its old modification time, as `cp -a` and `rsync -a` do.
fn is_copy(path: &Path) -> bool {
    let (Ok((changed, _)), Ok(file)) = (file_system::changed_at(path), path.metadata()) else {
        return false;
    };
    changed > file_system::modified_at(&file).saturating_add(WRITE_SECONDS_MAX)
}

impl Node {
    /// Finds out whether the data directory was restored or copied since it was last open, and returns that.
    pub(super) fn open_recall(&self) -> Result<bool, StoreError> {
        // A disk in memory has no such times.
        let on_host = |path: &Path| self.env.disk.on_host(path);
        let key_file = on_host(&self.data_dir.join(key::FILE));
        let changed = key_file.as_ref().and_then(|path| file_system::changed_at(path).ok());
        let stamp = changed.map(|(seconds, nanoseconds)| (seconds as u64, nanoseconds as u64));
        let store = &self.store;
        let stored = match store.is_lost(files::RECALL) {
            // No stamp matches this.
            true => Some(vec![0]),
            false => store.has_file(files::RECALL).then(|| store.load(files::RECALL)),
        };
        let (pages, now) = (store.pages()?, self.timestamp());
        let is_copied = stored.as_deref().is_some_and(|stored| {
            decode(stored).is_none_or(|(known, _)| known != stamp.unwrap_or_default())
        });
        // Before the new stamp is saved, so that a crash cannot hide the copy. A restore leaves no stamp.
        if let Some(path) = &key_file {
            self.open_origin(path, is_copied && stored.as_deref().and_then(decode).is_some());
        }
        let mut recall =
            Recall::at_start(stored.as_deref(), stamp.unwrap_or_default(), &pages, now);
        for page in &pages {
            let journal = on_host(&self.store.open_height_path(page, &self.key().raw()));
            if journal.is_some_and(|path| is_copy(&path)) {
                recall.note_copied(*page, now);
            }
        }
        if stamp.is_some() && stored != Some(recall.encode()) {
            recall.save(&self.store);
        }
        // Every start does this, so it need not be saved.
        if on_host(&self.data_dir).is_some() {
            recall.note_undetectable_copy(Platform::CURRENT, &pages, now);
        }
        self.state().recall = recall;
        Ok(is_copied)
    }

    /// Sets, in the open height of a page, whose answers this node needs before it votes, and stores
    /// the answers that it has after a restore.
    pub(super) fn recall_votes(&self, state: &mut State, page: &Governance, open: &mut OpenHeight) {
        let (id, head) = (page.page().id(), page.page().head());
        if state.of(&id).has_recalled {
            open.note_recalled();
        }
        let recall = &mut state.recall;
        let Some(doubt) = recall.pages.get_mut(&id) else { return open.note_waited() };
        let uptime = self.uptime();
        if doubt.is_over(&head) || doubt.trusts_one_peer(uptime) {
            open.note_waited();
        }
        if doubt.height == head.height + 1 {
            open.note_answered(doubt.answered.iter().copied());
        }
        let answered: Vec<RawKey> = open.answered_voters().collect();
        let is_same = (doubt.height, &doubt.answered) == (head.height + 1, &answered);
        if !open.has_answers() || is_same && !open.may_vote() {
            return;
        }
        // The votes that these peers showed have to survive a restart with their names.
        if self.store.note_open_height(&id, &self.key().raw(), &open.journal()).is_err() {
            return;
        }
        (doubt.height, doubt.answered) = (head.height + 1, answered);
        if open.may_vote() {
            recall.pages.remove(&id);
        }
        recall.save(&self.store);
    }

    /// Call this after a file has changed a page that did not name this node before. If it does now, a restore may have lost the
    /// node's seat, and its votes with it.
    pub(super) fn recall_seat_from_file(&self, state: &mut State, id: &Id) {
        let is_named = state.page(id).is_some_and(|page| page.is_named(&self.key()));
        if is_named && state.recall.note_later_page(*id) {
            state.recall.save(&self.store);
        }
    }

    /// Whether this node has a seat on a page, and waits for peers before it votes.
    pub(crate) fn is_recalling(&self, id: &Id) -> bool {
        let state = self.state();
        let page = state.pages.get(id).filter(|page| !page.has_recalled);
        page.and_then(|page| page.height.as_ref()).is_some_and(|height| !height.may_vote())
    }
}

impl State {
    /// Whether this node may have forgotten what it has signed on a page, after a restore, a copy or a loss in its log.
    pub(super) fn may_have_forgotten(&self, page: &Id) -> bool {
        self.recall.pages.contains_key(page) || self.behind.has(page)
    }

    /// Whether this node may not vote on a page yet, because it was restored.
    pub(super) fn is_restored(&self, page: &Id) -> bool {
        self.recall.pages.get(page).is_some_and(|doubt| doubt.is_restored)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{doubts::Doubt, *};
    use crate::{
        limits::{SEAL_AHEAD, SEAL_HEARING},
        page::Head,
        time::Timestamp,
    };

    const PAGE: Id = Id::from_bytes([7; 32]);

    fn start(stored: Option<&[u8]>, stamp: u64) -> Recall {
        Recall::at_start(stored, (stamp, 0), &[PAGE], Timestamp(1000))
    }

    fn is_restored(recall: &Recall) -> Option<bool> {
        recall.pages.get(&PAGE).map(|doubt| doubt.is_restored)
    }

    #[test]
    fn restores_and_copies_differ_from_restarts() {
        let first = start(None, 1);
        assert_eq!(is_restored(&first), None);
        assert_eq!(is_restored(&start(Some(&first.encode()), 1)), None);
        let copied = start(Some(&first.encode()), 2);
        assert_eq!(is_restored(&copied), Some(false));
        assert_eq!(start(Some(&copied.encode()), 2), copied);
        assert_eq!(is_restored(&start(Some(b"damaged"), 1)), Some(false));
        let restored = start(Some(&[]), 1);
        assert_eq!(is_restored(&restored), Some(true));
        assert_eq!(is_restored(&start(Some(&restored.encode()), 2)), Some(true));
    }

    #[test]
    fn a_restore_also_covers_later_pages() {
        let later = Id::from_bytes([8; 32]);
        assert!(!start(None, 1).note_later_page(later));

        let mut restarted = start(Some(&start(Some(&[]), 1).encode()), 1);
        assert!(restarted.note_later_page(later));
        assert!(restarted.pages[&later].is_restored);
    }

    #[test]
    fn every_start_on_windows_counts_as_a_copy() {
        let doubt = |platform, mut recall: Recall| {
            recall.note_undetectable_copy(platform, &[PAGE], Timestamp(2000));
            recall.pages.get(&PAGE).map(|doubt| (doubt.is_restored, doubt.since.0))
        };
        assert_eq!(doubt(Platform::Linux, start(None, 1)), None);
        assert_eq!(doubt(Platform::Windows, start(None, 1)), Some((false, 2000)));
        assert_eq!(doubt(Platform::Windows, start(Some(b"damaged"), 1)), Some((false, 2000)));
        assert_eq!(doubt(Platform::Windows, start(Some(&[]), 1)), Some((true, 1000)));
    }

    #[test]
    fn a_file_with_an_old_modification_time_is_a_copy() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let (path, file) = (file.path(), file.as_file());
        assert!(!is_copy(path));
        let written = file.metadata().unwrap().modified().unwrap();
        file.set_modified(written - Duration::from_secs(5)).unwrap();
        assert!(is_copy(path));
    }

    /// S5 refuses: one peer's answer after a restore, and a seal from before it as the next one.
    #[test]
    fn a_doubt_ends_with_a_seal_after_the_restore() {
        let doubt = |is_restored, height| Doubt {
            is_restored,
            since: Timestamp(1000),
            height,
            answered: vec![],
        };
        let head = |height, time| Head { height, time, seal: Id::ZERO };
        let ahead = 1000 + SEAL_AHEAD.as_secs();
        assert!(!doubt(true, 0).is_over(&head(9, ahead)));
        assert!(doubt(true, 0).is_over(&head(9, ahead + 1)));
        assert!(!doubt(true, 9).is_over(&head(8, 1001)));
        assert!(!doubt(true, 9).is_over(&head(9, 1000)));
        assert!(doubt(true, 9).is_over(&head(9, 1001)));
        assert!(!doubt(true, 0).trusts_one_peer(SEAL_HEARING));
        assert!(!doubt(false, 0).trusts_one_peer(SEAL_HEARING / 2));
        assert!(doubt(false, 0).trusts_one_peer(SEAL_HEARING));
    }
}
