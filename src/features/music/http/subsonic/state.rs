//! The state that the API keeps between requests: the index of the library, the saved files, and each player's session.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
};

use super::query::Refusal;
use crate::{
    features::music::{
        index::Index,
        library::Shelf,
        limits::PLAYER_SESSIONS_MAX,
        listening::{History, PlayerFile, Playlists, Resume, Saved, Stars, TooLarge},
    },
    id::Id,
    page::codec,
    time::Timestamp,
    util::mutex::lock,
};

/// The clock, randomness and disk of the machine.
pub(crate) trait Host: Send + Sync {
    /// Milliseconds since 1970.
    fn milliseconds(&self) -> u64;
    fn random(&self) -> [u8; 32];
    /// The content of a file: empty if it does not exist, `None` if it is damaged.
    fn read(&self, file: PlayerFile) -> Result<Option<Vec<u8>>, String>;
    /// Replaces a file durably.
    fn write(&self, file: PlayerFile, content: &[u8]) -> Result<(), String>;
}

/// A saved file after its first use, with [`Index::modified`] of the index that its keys belong to.
#[derive(Default)]
pub(super) struct Slot<T>(Mutex<Option<(Arc<T>, u64)>>);

/// The state of one player, which is kept until djdns stops.
#[derive(Clone, Copy, Default)]
pub(super) struct Session {
    /// The player's id in `getNowPlaying`.
    pub number: u64,
    /// The song that it reported as playing, and when.
    pub playing: Option<(Id, Timestamp)>,
    /// The seed of its random list of albums, so that the pages of the list fit together.
    pub shuffle: Option<Id>,
    used: u64,
}

#[derive(Default)]
pub(super) struct State {
    host: Option<Arc<dyn Host>>,
    /// Whether the saved files are neither read nor written.
    pub is_read_only: bool,
    index: Mutex<Option<Arc<Index>>>,
    pub stars: Slot<Stars>,
    pub history: Slot<History>,
    pub playlists: Slot<Playlists>,
    pub resume: Slot<Resume>,
    /// By the name of the player.
    sessions: Mutex<BTreeMap<String, Session>>,
    counter: AtomicU64,
}

impl State {
    pub(super) fn new(host: Option<Arc<dyn Host>>) -> State {
        State { host, ..State::default() }
    }

    /// A state that uses only the host's clock and randomness.
    pub(super) fn read_only(host: Arc<dyn Host>) -> State {
        State { is_read_only: true, ..State::new(Some(host)) }
    }

    /// The host, if players save their data on it.
    pub(super) fn disk(&self) -> Option<&dyn Host> {
        self.host.as_deref().filter(|_| !self.is_read_only)
    }

    /// Milliseconds since 1970, if there is a clock.
    pub(super) fn milliseconds(&self) -> Option<u64> {
        self.host.as_ref().map(|host| host.milliseconds())
    }

    pub(super) fn random(&self) -> Id {
        let random = self.host.as_ref().map(|host| host.random()).unwrap_or_default();
        Id::hash(&[&random, &self.next().to_be_bytes()])
    }

    fn next(&self) -> u64 {
        self.counter.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// The index of the current shelf. The shelf is read under the lock, so an older shelf never replaces a newer one.
    pub(super) fn index(&self, shelf: impl FnOnce() -> Arc<Shelf>) -> Arc<Index> {
        let mut known = lock(&self.index);
        let shelf = shelf();
        if let Some(index) = known.as_ref().filter(|index| Arc::ptr_eq(&index.shelf, &shelf)) {
            return index.clone();
        }
        let earliest = known.take().map_or(0, |index| index.modified + 1);
        let modified = self.milliseconds().unwrap_or_default().max(earliest);
        known.insert(Arc::new(Index::new(shelf, modified))).clone()
    }

    pub(super) fn read<T: Saved>(&self, slot: &Slot<T>, index: &Index) -> Result<Arc<T>, Refusal> {
        self.load(&mut lock(&slot.0), index)
    }

    /// Changes a copy, and uses it once it is on disk. A refused change leaves everything as it was.
    pub(super) fn update<T: Saved>(
        &self,
        slot: &Slot<T>,
        index: &Index,
        change: &mut dyn FnMut(&mut T) -> Result<(), Refusal>,
    ) -> Result<(), Refusal> {
        let host = self.disk().ok_or_else(|| Refusal::forbidden("This server saves nothing"))?;
        let mut slot = lock(&slot.0);
        let before = self.load(&mut slot, index)?;
        let mut after = T::clone(&before);
        change(&mut after)?;
        after.fit(index).map_err(|TooLarge(what, max)| {
            Refusal::other(format!("The change was not saved: the limit is {max} {what}"))
        })?;
        if after != *before {
            let bytes = rmp_serde::to_vec(&after).map_err(|error| error.to_string());
            bytes.and_then(|bytes| host.write(T::FILE, &bytes)).map_err(|error| {
                tracing::warn!(%error, "a music player's change was not saved");
                Refusal::other(format!("The change was not saved: {error}"))
            })?;
            *slot = Some((Arc::new(after), index.modified));
        }
        Ok(())
    }

    fn load<T: Saved>(
        &self,
        slot: &mut Option<(Arc<T>, u64)>,
        index: &Index,
    ) -> Result<Arc<T>, Refusal> {
        let mut saved = match slot.take() {
            Some((saved, keyed)) if keyed >= index.modified => {
                return Ok(slot.insert((saved, keyed)).0.clone());
            }
            Some((saved, _)) => Arc::unwrap_or_clone(saved),
            None => self.read_file()?,
        };
        saved.rekey(index);
        Ok(slot.insert((Arc::new(saved), index.modified)).0.clone())
    }

    /// A damaged file is never overwritten. It is read again at the next request, so a repair needs no restart.
    fn read_file<T: Saved>(&self) -> Result<T, Refusal> {
        let Some(host) = self.disk() else { return Ok(T::default()) };
        let saved = match host.read(T::FILE).map_err(Refusal::other)? {
            Some(bytes) if bytes.is_empty() => Some(T::default()),
            bytes => bytes.and_then(|bytes| codec::reader::from_slice(&bytes).ok()),
        };
        saved.ok_or_else(|| {
            Refusal::other(format!(
                "The file {} in the data directory of djdns is damaged. \
                 Restore it from a backup, or delete it to start over",
                T::FILE.name()
            ))
        })
    }

    /// Changes the session of a player, and returns it. At the limit the least recently used session is dropped.
    pub(super) fn session(&self, player: String, change: impl FnOnce(&mut Session)) -> Session {
        let mut sessions = lock(&self.sessions);
        if sessions.len() >= PLAYER_SESSIONS_MAX && !sessions.contains_key(&player) {
            let oldest = sessions.values().map(|session| session.used).min();
            sessions.retain(|_, session| Some(session.used) != oldest);
        }
        let number = self.next();
        let session = sessions.entry(player).or_insert(Session { number, ..Session::default() });
        session.used = number;
        change(session);
        *session
    }

    pub(super) fn sessions(&self) -> BTreeMap<String, Session> {
        lock(&self.sessions).clone()
    }
}
