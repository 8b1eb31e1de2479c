//! Reads and writes a node's doubts. The file `recall` has the doubts about votes, and `behind` the doubts about logs.

use std::{collections::BTreeSet, time::Duration};

use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_os::{file_system, platform::Platform};
use djdns_page::codec;
use djdns_store::{Store, StoreError, backup::ALL_PAGES_BEHIND_CONTENT, files};

use super::{DataLossDoubts, KeyFileChangeTime, VoteDoubt, votes::looks_like_copied_file};
use crate::{Node, key, sentence};

impl Node {
    /// Reads the stored doubts, and finds out whether the data directory was restored or copied since it was last open.
    pub(crate) fn load_doubts(&self) -> Result<(), StoreError> {
        let pages = self.store.pages()?;
        let (mut doubts, is_copied) = self.load_vote_doubts(&pages);

        let stored = self.store.load(files::BEHIND);
        doubts.parse_log_doubts(&stored);
        if is_copied || stored == ALL_PAGES_BEHIND_CONTENT || self.store.is_file_lost(files::BEHIND)
        {
            for page in pages {
                doubts.doubt_log(page);
            }
            doubts.save_log_doubts(&self.store);
        }

        let has_had_peer = self.store.has_file(files::MET);
        self.lock_state().doubts = DataLossDoubts { has_had_peer, ..doubts };
        if self.store.is_file_lost(files::MET) || self.store.is_file_lost(files::PEERS) {
            self.record_has_had_peer();
        }
        Ok(())
    }

    /// The doubts about votes, and whether the directory is restored or copied.
    fn load_vote_doubts(&self, pages: &[Id]) -> (DataLossDoubts, bool) {
        let store = &self.store;
        let now = self.timestamp();

        // A disk in memory has no such times.
        let key_file = self.env.disk.on_host(&self.data_dir.join(key::KEY_FILE_NAME));
        let changed = key_file.as_ref().and_then(|path| file_system::changed_at(path).ok());
        let (seconds, nanoseconds) = changed.unwrap_or_default();
        let stamp = (seconds as u64, nanoseconds as u64);

        let stored = if store.is_file_lost(files::RECALL) {
            // No stamp matches this.
            Some(vec![0])
        } else {
            store.has_file(files::RECALL).then(|| store.load(files::RECALL))
        };
        let stored_stamp = stored.as_deref().and_then(decode_vote_doubts).map(|(stamp, _)| stamp);
        let is_copied = stored.is_some() && stored_stamp != Some(stamp);

        // Before the new stamp is saved, so that a crash cannot hide the copy. A restore leaves no stamp.
        if let Some(path) = &key_file {
            let former_change = stored_stamp.filter(|_| is_copied).map(|(seconds, nanoseconds)| {
                Duration::from_secs(seconds).saturating_add(Duration::from_nanos(nanoseconds))
            });
            self.detect_copied_directory(path, former_change);
        }

        let mut doubts =
            DataLossDoubts::from_stored_vote_doubts(stored.as_deref(), stamp, pages, now);
        for page in pages {
            if self.journal_host_path(page).is_some_and(|path| looks_like_copied_file(&path)) {
                doubts.on_page_files_copied(*page, now);
            }
        }
        if (changed.is_some() || is_copied) && stored != Some(doubts.encode_vote_doubts()) {
            doubts.save_vote_doubts(store);
        }

        // Every start does this, so it need not be saved.
        if key_file.is_some() {
            doubts.doubt_all_votes_on_windows(Platform::CURRENT, pages, now);
        }
        (doubts, is_copied)
    }
}

impl DataLossDoubts {
    /// The doubts about votes at a start. `stored` is none in a directory that never had the file, and empty after
    /// `djdns restore`.
    pub(super) fn from_stored_vote_doubts(
        stored: Option<&[u8]>,
        stamp: KeyFileChangeTime,
        pages: &[Id],
        now: Timestamp,
    ) -> DataLossDoubts {
        let mut doubts = DataLossDoubts { stamp, ..DataLossDoubts::default() };
        let Some(stored) = stored else { return doubts };

        let known = decode_vote_doubts(stored);
        let is_unchanged = known.as_ref().is_some_and(|(known, _)| *known == stamp);
        for (page, doubt) in known.map_or_default(|(_, pages)| pages) {
            doubts.set_vote_doubt(page, Some(doubt));
        }

        if !is_unchanged {
            doubts.doubt_all_votes(pages, stored.is_empty(), now);
        }
        doubts
    }

    pub(super) fn encode_vote_doubts(&self) -> Vec<u8> {
        let mut pages: Vec<(&Id, &VoteDoubt)> = Vec::new();
        for (page, doubt) in &self.pages {
            pages.extend(doubt.votes.as_ref().map(|votes| (page, votes)));
        }
        codec::encode(&(self.stamp, pages))
    }

    pub(super) fn save_vote_doubts(&self, store: &Store) {
        // The node only waits longer for peers if this is lost.
        if let Err(error) = store.save(files::RECALL, &self.encode_vote_doubts()) {
            tracing::info!(
                "cannot save whether this node's record of its own votes is complete: {error}"
            );
        }
    }

    /// Each line has a page, and the peers that have fetched it from this node.
    fn parse_log_doubts(&mut self, stored: &[u8]) {
        for line in String::from_utf8_lossy(stored).lines() {
            let mut words = line.split(' ');
            let Some(page) = words.next().and_then(Id::from_hex) else { continue };

            let newcomers: BTreeSet<PublicKey> =
                words.filter_map(|key| PublicKey::parse(key).ok()).collect();
            self.set_log_doubt(page, Some(newcomers));
        }
    }

    pub(super) fn save_log_doubts(&self, store: &Store) {
        if let Err(error) = store.save(files::BEHIND, self.encode_log_doubts(None).as_bytes()) {
            let cause = sentence(error);
            tracing::debug!("cannot save on which pages this node may be behind: {cause}");
        }
    }

    /// Ends the doubt about a page's log, unless that cannot be stored.
    pub(super) fn end_log_doubt_durably(
        &mut self,
        store: &Store,
        page: Id,
    ) -> Result<(), StoreError> {
        store.save(files::BEHIND, self.encode_log_doubts(Some(page)).as_bytes())?;
        self.set_log_doubt(page, None);
        Ok(())
    }

    fn encode_log_doubts(&self, ended: Option<Id>) -> String {
        let mut lines = String::new();
        for (page, doubt) in self.pages.iter().filter(|(page, _)| Some(**page) != ended) {
            let Some(newcomers) = &doubt.log else { continue };

            let mut words = vec![page.to_string()];
            words.extend(newcomers.iter().map(ToString::to_string));
            lines += &(words.join(" ") + "\n");
        }
        lines
    }
}

fn decode_vote_doubts(stored: &[u8]) -> Option<(KeyFileChangeTime, Vec<(Id, VoteDoubt)>)> {
    codec::decode(stored, usize::MAX).ok()
}
