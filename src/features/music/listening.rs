//! The data that players save on this machine: stars and ratings, play counts, playlists, the play queue and bookmarks.
//!
//! Items are stored by [`LibraryIndex::storage_key`]. An item that no page lists any more stays saved, and returns with its album. Times are
//! seconds since 1970. The files hold these types as MessagePack arrays, so the order of the fields is a disk format.

use std::collections::BTreeMap;

use djdns_base::{id::Id, time::Timestamp};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::{
    index::LibraryIndex,
    limits::{
        PLAYER_BOOKMARKS_MAX, PLAYER_COMMENT_BYTES_MAX, PLAYER_HISTORY_MAX, PLAYER_NAME_BYTES_MAX,
        PLAYER_PLAYLIST_ENTRIES_MAX, PLAYER_PLAYLIST_SONGS_MAX, PLAYER_PLAYLISTS_MAX,
        PLAYER_STARS_MAX,
    },
};

/// A file in the data directory. They are separate so that saving a playback position does not rewrite all playlists.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PlayerFile {
    Stars,
    History,
    Playlists,
    Queue,
}

impl PlayerFile {
    /// In the order of the variants.
    pub const NAMES: [&str; 4] =
        ["player-stars", "player-history", "player-playlists", "player-queue"];

    pub fn name(self) -> &'static str {
        PlayerFile::NAMES[self as usize]
    }
}

/// The content of a [`PlayerFile`].
pub(crate) trait PlayerFileContent:
    Clone + Default + PartialEq + Serialize + DeserializeOwned
{
    const FILE: PlayerFile;

    /// Replaces each earlier id of an item with its current key.
    fn migrate_item_ids(&mut self, index: &LibraryIndex);

    /// Checks the limits after a change, first dropping what may be dropped.
    fn enforce_limits(&mut self, index: &LibraryIndex) -> Result<(), PlayerLimitError>;
}

/// A limit that a change would exceed: what is counted, and the most that is allowed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PlayerLimitError(pub &'static str, pub usize);

fn check_limit(count: usize, max: usize, what: &'static str) -> Result<(), PlayerLimitError> {
    if count <= max { Ok(()) } else { Err(PlayerLimitError(what, max)) }
}

fn rekey_id(id: &mut Id, index: &LibraryIndex) {
    if let Some(item) = index.find(id) {
        *id = index.storage_key(item);
    }
}

fn rekey_map<V>(map: &mut BTreeMap<Id, V>, index: &LibraryIndex) {
    for (mut id, value) in std::mem::take(map) {
        rekey_id(&mut id, index);
        map.insert(id, value);
    }
}

/// Players cannot delete what they do not see, so unlisted items make way at the limit.
fn drop_unlisted_over_limit<V>(map: &mut BTreeMap<Id, V>, max: usize, index: &LibraryIndex) {
    if map.len() > max {
        map.retain(|id, _| index.find(id).is_some());
    }
}

/// The stars and ratings of songs, albums and artists.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StarsAndRatings(pub BTreeMap<Id, StarAndRating>);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StarAndRating {
    pub starred: Option<Timestamp>,
    /// From 1 to 5, or 0 for none.
    pub rating: u8,
}

impl StarsAndRatings {
    pub(crate) fn get(&self, key: &Id) -> StarAndRating {
        self.0.get(key).copied().unwrap_or_default()
    }
}

impl PlayerFileContent for StarsAndRatings {
    const FILE: PlayerFile = PlayerFile::Stars;

    fn migrate_item_ids(&mut self, index: &LibraryIndex) {
        rekey_map(&mut self.0, index);
    }

    fn enforce_limits(&mut self, index: &LibraryIndex) -> Result<(), PlayerLimitError> {
        self.0.retain(|_, mark| *mark != StarAndRating::default());
        drop_unlisted_over_limit(&mut self.0, PLAYER_STARS_MAX, index);
        check_limit(self.0.len(), PLAYER_STARS_MAX, "items with a star or rating")
    }
}

/// How often and when each song was played.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PlayHistory(pub BTreeMap<Id, PlayStats>);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PlayStats {
    pub count: u32,
    pub last: Timestamp,
}

impl PlayStats {
    pub(crate) fn combine(self, other: PlayStats) -> PlayStats {
        PlayStats { count: self.count.saturating_add(other.count), last: self.last.max(other.last) }
    }
}

impl PlayHistory {
    pub(crate) fn get(&self, key: &Id) -> PlayStats {
        self.0.get(key).copied().unwrap_or_default()
    }

    pub(crate) fn record_play(&mut self, key: Id, time: Timestamp) {
        self.0.insert(key, self.get(&key).combine(PlayStats { count: 1, last: time }));
    }
}

impl PlayerFileContent for PlayHistory {
    const FILE: PlayerFile = PlayerFile::History;

    fn migrate_item_ids(&mut self, index: &LibraryIndex) {
        rekey_map(&mut self.0, index);
    }

    fn enforce_limits(&mut self, _: &LibraryIndex) -> Result<(), PlayerLimitError> {
        let excess = self.0.len().saturating_sub(PLAYER_HISTORY_MAX);
        if excess > 0 {
            let mut songs: Vec<(Timestamp, Id)> =
                self.0.iter().map(|(id, plays)| (plays.last, *id)).collect();
            songs.select_nth_unstable(excess);
            for (_, id) in &songs[..excess] {
                self.0.remove(id);
            }
        }
        Ok(())
    }
}

/// In the order of their creation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Playlists(pub Vec<Playlist>);

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Playlist {
    pub id: Id,
    pub name: String,
    pub comment: String,
    pub is_public: bool,
    pub created: Timestamp,
    pub changed: Timestamp,
    pub songs: Vec<Id>,
}

impl PlayerFileContent for Playlists {
    const FILE: PlayerFile = PlayerFile::Playlists;

    fn migrate_item_ids(&mut self, index: &LibraryIndex) {
        self.0.iter_mut().flat_map(|list| &mut list.songs).for_each(|id| rekey_id(id, index));
    }

    fn enforce_limits(&mut self, _: &LibraryIndex) -> Result<(), PlayerLimitError> {
        check_limit(self.0.len(), PLAYER_PLAYLISTS_MAX, "playlists")?;
        for list in &self.0 {
            check_limit(list.name.len(), PLAYER_NAME_BYTES_MAX, "bytes in a name")?;
            check_limit(list.comment.len(), PLAYER_COMMENT_BYTES_MAX, "bytes in a comment")?;
            check_limit(list.songs.len(), PLAYER_PLAYLIST_SONGS_MAX, "songs in a playlist")?;
        }
        let entries = self.0.iter().map(|list| list.songs.len()).sum();
        check_limit(entries, PLAYER_PLAYLIST_ENTRIES_MAX, "songs in all playlists together")
    }
}

/// Where listening resumes: the play queue, and positions in songs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct QueueAndBookmarks {
    pub queue: PlayQueue,
    pub bookmarks: BTreeMap<Id, Bookmark>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PlayQueue {
    pub songs: Vec<Id>,
    /// An index into `songs`.
    pub current: usize,
    /// Milliseconds into the current song.
    pub position: u64,
    pub changed: Timestamp,
    /// The name of the player that saved it.
    pub changed_by: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Bookmark {
    /// Milliseconds into the song.
    pub position: u64,
    pub comment: String,
    pub created: Timestamp,
    pub changed: Timestamp,
}

impl PlayerFileContent for QueueAndBookmarks {
    const FILE: PlayerFile = PlayerFile::Queue;

    fn migrate_item_ids(&mut self, index: &LibraryIndex) {
        self.queue.songs.iter_mut().for_each(|id| rekey_id(id, index));
        rekey_map(&mut self.bookmarks, index);
    }

    fn enforce_limits(&mut self, index: &LibraryIndex) -> Result<(), PlayerLimitError> {
        check_limit(self.queue.songs.len(), PLAYER_PLAYLIST_SONGS_MAX, "songs in the play queue")?;
        for bookmark in self.bookmarks.values() {
            check_limit(bookmark.comment.len(), PLAYER_COMMENT_BYTES_MAX, "bytes in a comment")?;
        }
        drop_unlisted_over_limit(&mut self.bookmarks, PLAYER_BOOKMARKS_MAX, index);
        check_limit(self.bookmarks.len(), PLAYER_BOOKMARKS_MAX, "bookmarks")
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::limits::NOTE_BYTES_MAX;

    use super::*;

    const NOW: Timestamp = Timestamp(4_000_000_000);

    fn id(n: usize) -> Id {
        let mut bytes = [0; 32];
        bytes[..8].copy_from_slice(&(n as u64).to_be_bytes());
        Id::from_bytes(bytes)
    }

    fn empty() -> LibraryIndex {
        LibraryIndex::new(Default::default(), 0)
    }

    fn size(value: &impl Serialize) -> usize {
        rmp_serde::to_vec(value).unwrap().len()
    }

    #[test]
    fn full_playlists_fit_their_file_and_take_no_more() {
        let list = Playlist {
            name: "n".repeat(PLAYER_NAME_BYTES_MAX),
            comment: "c".repeat(PLAYER_COMMENT_BYTES_MAX),
            songs: vec![Id::ZERO; PLAYER_PLAYLIST_ENTRIES_MAX / PLAYER_PLAYLISTS_MAX],
            created: NOW,
            changed: NOW,
            ..Playlist::default()
        };
        assert!(size(&list) * PLAYER_PLAYLISTS_MAX + 100 < NOTE_BYTES_MAX);
        let mut lists = Playlists(vec![list; PLAYER_PLAYLISTS_MAX]);
        assert_eq!(lists.enforce_limits(&empty()), Ok(()));
        lists.0[0].songs.push(Id::ZERO);
        assert_eq!(lists.enforce_limits(&empty()).unwrap_err().1, PLAYER_PLAYLIST_ENTRIES_MAX);
        lists.0.push(Playlist::default());
        assert_eq!(lists.enforce_limits(&empty()).unwrap_err().1, PLAYER_PLAYLISTS_MAX);
    }

    #[test]
    fn a_full_history_drops_the_oldest_song() {
        let plays =
            |n: usize| (id(n), PlayStats { count: u32::MAX, last: Timestamp(NOW.0 - n as u64) });
        assert!(size(&plays(0)) * PLAYER_HISTORY_MAX < NOTE_BYTES_MAX);
        let mut history = PlayHistory((0..=PLAYER_HISTORY_MAX).map(plays).collect());
        assert_eq!(history.enforce_limits(&empty()), Ok(()));
        assert_eq!(history.0.len(), PLAYER_HISTORY_MAX);
        assert_eq!(history.get(&id(PLAYER_HISTORY_MAX)).count, 0);
    }

    #[test]
    fn unlisted_stars_are_dropped_only_at_the_limit() {
        let mark = |n: usize| (id(n), StarAndRating { starred: Some(NOW), rating: 5 });
        assert!(size(&mark(0)) * PLAYER_STARS_MAX < NOTE_BYTES_MAX);
        let mut stars = StarsAndRatings((0..PLAYER_STARS_MAX).map(mark).collect());
        assert_eq!((stars.enforce_limits(&empty()), stars.0.len()), (Ok(()), PLAYER_STARS_MAX));
        stars.0.extend([mark(PLAYER_STARS_MAX)]);
        assert_eq!((stars.enforce_limits(&empty()), stars.0.len()), (Ok(()), 0));
    }
}
