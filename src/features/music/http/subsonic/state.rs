//! The state that the API keeps between requests: the index of the library, the saved files, and each player's session.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
};

use djdns_base::{id::Id, time::Timestamp, util::mutex::lock};
use djdns_page::codec;

use super::query::SubsonicError;
use crate::{
    index::LibraryIndex,
    library::Shelf,
    limits::PLAYER_SESSIONS_MAX,
    listening::{
        PlayHistory, PlayerFile, PlayerFileContent, PlayerLimitError, Playlists, QueueAndBookmarks,
        StarsAndRatings,
    },
};

/// The clock, randomness and disk of the machine.
pub trait SubsonicEnvironment: Send + Sync {
    /// Milliseconds since 1970.
    fn now_millis(&self) -> u64;
    fn random_bytes(&self) -> [u8; 32];
    /// The content of a file: empty if it does not exist, `None` if it is damaged.
    fn read_file(&self, file: PlayerFile) -> Result<Option<Vec<u8>>, String>;
    /// Replaces a file durably.
    fn write_file(&self, file: PlayerFile, content: &[u8]) -> Result<(), String>;
}

/// A saved file after its first use, with [`LibraryIndex::modified`] of the index that its keys belong to.
#[derive(Default)]
pub(super) struct CachedPlayerFile<T>(Mutex<Option<(Arc<T>, u64)>>);

/// The state of one player, which is kept until djdns stops.
#[derive(Clone, Copy, Default)]
pub(super) struct PlayerSession {
    /// The player's id in `getNowPlaying`.
    pub number: u64,
    /// The song that it reported as playing, and when.
    pub playing: Option<(Id, Timestamp)>,
    /// The seed of its random list of albums, so that the pages of the list fit together.
    pub shuffle: Option<Id>,
    used: u64,
}

#[derive(Default)]
pub(super) struct SubsonicState {
    host: Option<Arc<dyn SubsonicEnvironment>>,
    /// Whether the saved files are neither read nor written.
    pub is_read_only: bool,
    index: Mutex<Option<Arc<LibraryIndex>>>,
    pub stars: CachedPlayerFile<StarsAndRatings>,
    pub history: CachedPlayerFile<PlayHistory>,
    pub playlists: CachedPlayerFile<Playlists>,
    pub resume: CachedPlayerFile<QueueAndBookmarks>,
    /// By the name of the player.
    sessions: Mutex<BTreeMap<String, PlayerSession>>,
    counter: AtomicU64,
}

impl SubsonicState {
    pub(super) fn new(host: Option<Arc<dyn SubsonicEnvironment>>) -> SubsonicState {
        SubsonicState { host, ..SubsonicState::default() }
    }

    /// A state that uses only the host's clock and randomness.
    pub(super) fn read_only(host: Arc<dyn SubsonicEnvironment>) -> SubsonicState {
        SubsonicState { is_read_only: true, ..SubsonicState::new(Some(host)) }
    }

    /// The host, if players save their data on it.
    pub(super) fn writable_host(&self) -> Option<&dyn SubsonicEnvironment> {
        self.host.as_deref().filter(|_| !self.is_read_only)
    }

    /// Milliseconds since 1970, if there is a clock.
    pub(super) fn now_millis(&self) -> Option<u64> {
        self.host.as_ref().map(|host| host.now_millis())
    }

    pub(super) fn random_id(&self) -> Id {
        let random = self.host.as_ref().map_or_default(|host| host.random_bytes());
        Id::hash(&[&random, &self.next_counter().to_be_bytes()])
    }

    fn next_counter(&self) -> u64 {
        self.counter.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// The index of the current shelf. The shelf is read under the lock, so an older shelf never replaces a newer one.
    pub(super) fn current_index(&self, shelf: impl FnOnce() -> Arc<Shelf>) -> Arc<LibraryIndex> {
        let mut known = lock(&self.index);
        let shelf = shelf();
        if let Some(index) = known.as_ref().filter(|index| Arc::ptr_eq(&index.shelf, &shelf)) {
            return index.clone();
        }
        let earliest = known.take().map_or(0, |index| index.modified + 1);
        let modified = self.now_millis().unwrap_or_default().max(earliest);
        known.insert(Arc::new(LibraryIndex::new(shelf, modified))).clone()
    }

    pub(super) fn read_saved<T: PlayerFileContent>(
        &self,
        slot: &CachedPlayerFile<T>,
        index: &LibraryIndex,
    ) -> Result<Arc<T>, SubsonicError> {
        self.load_and_rekey(&mut lock(&slot.0), index)
    }

    /// Changes a copy, and uses it once it is on disk. A refused change leaves everything as it was.
    pub(super) fn update_saved<T: PlayerFileContent>(
        &self,
        slot: &CachedPlayerFile<T>,
        index: &LibraryIndex,
        change: &mut dyn FnMut(&mut T) -> Result<(), SubsonicError>,
    ) -> Result<(), SubsonicError> {
        let host = self
            .writable_host()
            .ok_or_else(|| SubsonicError::forbidden("This server saves nothing"))?;
        let mut slot = lock(&slot.0);
        let before = self.load_and_rekey(&mut slot, index)?;
        let mut after = T::clone(&before);
        change(&mut after)?;
        after.enforce_limits(index).map_err(|PlayerLimitError(what, max)| {
            SubsonicError::other(format!("The change was not saved: the limit is {max} {what}"))
        })?;
        if after != *before {
            let bytes = rmp_serde::to_vec(&after).map_err(|error| error.to_string());
            bytes.and_then(|bytes| host.write_file(T::FILE, &bytes)).map_err(|error| {
                tracing::warn!(%error, "a music player's change was not saved");
                SubsonicError::other(format!("The change was not saved: {error}"))
            })?;
            *slot = Some((Arc::new(after), index.modified));
        }
        Ok(())
    }

    fn load_and_rekey<T: PlayerFileContent>(
        &self,
        slot: &mut Option<(Arc<T>, u64)>,
        index: &LibraryIndex,
    ) -> Result<Arc<T>, SubsonicError> {
        let mut saved = match slot.take() {
            Some((saved, keyed)) if keyed >= index.modified => {
                return Ok(slot.insert((saved, keyed)).0.clone());
            }
            Some((saved, _)) => Arc::unwrap_or_clone(saved),
            None => self.read_file()?,
        };
        saved.migrate_item_ids(index);
        Ok(slot.insert((Arc::new(saved), index.modified)).0.clone())
    }

    /// A damaged file is never overwritten. It is read again at the next request, so a repair needs no restart.
    fn read_file<T: PlayerFileContent>(&self) -> Result<T, SubsonicError> {
        let Some(host) = self.writable_host() else { return Ok(T::default()) };
        let saved = match host.read_file(T::FILE).map_err(SubsonicError::other)? {
            Some(bytes) if bytes.is_empty() => Some(T::default()),
            bytes => bytes.and_then(|bytes| codec::reader::from_slice(&bytes).ok()),
        };
        saved.ok_or_else(|| {
            SubsonicError::other(format!(
                "The file {} in the data directory of djdns is damaged. \
                 Restore it from a backup, or delete it to start over",
                T::FILE.name()
            ))
        })
    }

    /// Changes the session of a player, and returns it. At the limit the least recently used session is dropped.
    pub(super) fn update_session(
        &self,
        player: String,
        change: impl FnOnce(&mut PlayerSession),
    ) -> PlayerSession {
        let mut sessions = lock(&self.sessions);
        if sessions.len() >= PLAYER_SESSIONS_MAX && !sessions.contains_key(&player) {
            let oldest = sessions.values().map(|session| session.used).min();
            sessions.retain(|_, session| Some(session.used) != oldest);
        }
        let number = self.next_counter();
        let session =
            sessions.entry(player).or_insert(PlayerSession { number, ..PlayerSession::default() });
        session.used = number;
        change(session);
        *session
    }

    pub(super) fn sessions(&self) -> BTreeMap<String, PlayerSession> {
        lock(&self.sessions).clone()
    }
}
