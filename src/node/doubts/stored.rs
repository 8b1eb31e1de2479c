//! Reads and writes a node's doubts. The file `recall` has the doubts about votes, and `behind` the doubts about logs.

use std::collections::BTreeSet;

use super::{Doubts, KeyStamp, VoteDoubt, votes::is_copy};
use crate::{
    id::Id,
    key::PublicKey,
    node::{Node, key, sentence},
    os::{file_system, platform::Platform},
    page::codec,
    store::{Store, StoreError, backup::BEHIND_ON_ALL, files},
    sync::Book,
    time::Timestamp,
    util::collect::CollectTree as _,
};

impl Node {
    /// Reads the stored doubts, and finds out whether the data directory was restored or copied since it was last open.
    pub(in crate::node) fn open_doubts(&self) -> Result<(), StoreError> {
        let pages = self.store.pages()?;
        let (mut doubts, is_copied) = self.open_vote_doubts(&pages);

        let stored = self.store.load(files::BEHIND);
        doubts.read_logs(&stored);
        if is_copied || stored == BEHIND_ON_ALL || self.store.is_lost(files::BEHIND) {
            for page in pages {
                doubts.doubt_log(page);
            }
            doubts.save_logs(&self.store);
        }

        let has_had_peer = self.store.has_file(files::MET);
        self.state().doubts = Doubts { has_had_peer, ..doubts };
        if !has_had_peer && self.may_have_had_peer() {
            self.note_any_peer();
        }
        Ok(())
    }

    /// The doubts about votes, and whether the directory is restored or copied.
    fn open_vote_doubts(&self, pages: &[Id]) -> (Doubts, bool) {
        let store = &self.store;
        let now = self.timestamp();

        // A disk in memory has no such times.
        let key_file = self.env.disk.on_host(&self.data_dir.join(key::FILE));
        let changed = key_file.as_ref().and_then(|path| file_system::changed_at(path).ok());
        let (seconds, nanoseconds) = changed.unwrap_or_default();
        let stamp = (seconds as u64, nanoseconds as u64);

        let stored = if store.is_lost(files::RECALL) {
            // No stamp matches this.
            Some(vec![0])
        } else {
            store.has_file(files::RECALL).then(|| store.load(files::RECALL))
        };
        let stored_stamp = stored.as_deref().and_then(decode_votes).map(|(stamp, _)| stamp);
        let is_copied = stored.is_some() && stored_stamp != Some(stamp);

        // Before the new stamp is saved, so that a crash cannot hide the copy. A restore leaves no stamp.
        if let Some(path) = &key_file {
            self.open_origin(path, is_copied && stored_stamp.is_some());
        }

        let mut doubts = Doubts::with_stored_votes(stored.as_deref(), stamp, pages, now);
        for page in pages {
            if self.journal_on_host(page).is_some_and(|path| is_copy(&path)) {
                doubts.note_copied(*page, now);
            }
        }
        if (changed.is_some() || is_copied) && stored != Some(doubts.encode_votes()) {
            doubts.save_votes(store);
        }

        // Every start does this, so it need not be saved.
        if key_file.is_some() {
            doubts.note_undetectable_copy(Platform::CURRENT, pages, now);
        }
        (doubts, is_copied)
    }

    /// Versions before 0.4 have only the list of peers.
    fn may_have_had_peer(&self) -> bool {
        if self.store.is_lost(files::MET) || self.store.is_lost(files::PEERS) {
            return true;
        }

        let book = self.store.load(files::PEERS);
        !book.is_empty() && !Book::read(&book, self.key(), 0).is_ok_and(|book| book.is_empty())
    }
}

impl Doubts {
    /// The doubts about votes at a start. `stored` is none in a directory that never had the file, and empty after
    /// `djdns restore`.
    pub(super) fn with_stored_votes(
        stored: Option<&[u8]>,
        stamp: KeyStamp,
        pages: &[Id],
        now: Timestamp,
    ) -> Doubts {
        let mut doubts = Doubts { stamp, ..Doubts::default() };
        let Some(stored) = stored else { return doubts };

        let known = decode_votes(stored);
        let is_unchanged = known.as_ref().is_some_and(|(known, _)| *known == stamp);
        for (page, doubt) in known.map(|(_, pages)| pages).unwrap_or_default() {
            doubts.set_votes(page, Some(doubt));
        }

        if !is_unchanged {
            doubts.doubt_all_votes(pages, stored.is_empty(), now);
        }
        doubts
    }

    pub(super) fn encode_votes(&self) -> Vec<u8> {
        let mut pages: Vec<(&Id, &VoteDoubt)> = Vec::new();
        for (page, doubt) in &self.pages {
            pages.extend(doubt.votes.as_ref().map(|votes| (page, votes)));
        }
        codec::encode(&(self.stamp, pages))
    }

    pub(super) fn save_votes(&self, store: &Store) {
        // The node only waits longer for peers if this is lost.
        if let Err(error) = store.save(files::RECALL, &self.encode_votes()) {
            tracing::info!(
                "cannot save whether this node's record of its own votes is complete: {error}"
            );
        }
    }

    /// Each line has a page, and the peers that have fetched it from this node.
    fn read_logs(&mut self, stored: &[u8]) {
        for line in String::from_utf8_lossy(stored).lines() {
            let mut words = line.split(' ');
            let Some(page) = words.next().and_then(Id::from_hex) else { continue };

            let newcomers: BTreeSet<PublicKey> =
                words.filter_map(|key| PublicKey::parse(key).ok()).collect_tree();
            self.set_log(page, Some(newcomers));
        }
    }

    pub(super) fn save_logs(&self, store: &Store) {
        let mut lines = String::new();
        for (page, doubt) in &self.pages {
            let Some(newcomers) = &doubt.log else { continue };

            let mut words = vec![page.to_string()];
            words.extend(newcomers.iter().map(ToString::to_string));
            lines += &(words.join(" ") + "\n");
        }

        if let Err(error) = store.save(files::BEHIND, lines.as_bytes()) {
            let cause = sentence(error);
            tracing::debug!("cannot save on which pages this node may be behind: {cause}");
        }
    }
}

fn decode_votes(stored: &[u8]) -> Option<(KeyStamp, Vec<(Id, VoteDoubt)>)> {
    codec::decode(stored, usize::MAX).ok()
}
