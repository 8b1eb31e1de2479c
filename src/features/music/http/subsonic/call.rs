//! One request of a player that has signed in, as its handler sees it.

use std::{cell::OnceCell, sync::Arc};

use djdns_base::{id::Id, time::Timestamp};

use super::{
    query::{Query, SubsonicError, SubsonicResult},
    state::{CachedPlayerFile, SubsonicState},
};
use crate::{
    index::{LibraryIndex, LibraryItem},
    listening::{
        PlayHistory, PlayStats, PlayerFileContent, QueueAndBookmarks, StarAndRating,
        StarsAndRatings,
    },
};

pub(super) struct SubsonicCall<'a> {
    pub query: &'a Query,
    pub index: &'a LibraryIndex,
    pub state: &'a SubsonicState,
    pub now: Timestamp,
    is_head: bool,
    /// The stars that lists show with each item. A damaged file counts as empty here, so that the music can still be browsed.
    stars: OnceCell<Arc<StarsAndRatings>>,
    history: OnceCell<Arc<PlayHistory>>,
    resume: OnceCell<Arc<QueueAndBookmarks>>,
}

impl<'a> SubsonicCall<'a> {
    pub(super) fn new(
        query: &'a Query,
        index: &'a LibraryIndex,
        state: &'a SubsonicState,
        is_head: bool,
    ) -> SubsonicCall<'a> {
        let now = Timestamp(state.now_millis().unwrap_or_default() / 1000);
        let stars = Default::default();
        let history = Default::default();
        let resume = Default::default();
        SubsonicCall { query, index, state, now, is_head, stars, history, resume }
    }

    /// The item that the parameter `id` names.
    pub(super) fn require_item(&self) -> Result<LibraryItem, SubsonicError> {
        self.find_item(self.query.required("id")?).ok_or_else(|| SubsonicError::not_found("item"))
    }

    pub(super) fn find_item(&self, id: &str) -> Option<LibraryItem> {
        self.index.find(&Id::from_hex(id)?)
    }

    pub(super) fn find_song(&self, id: &str) -> Option<usize> {
        self.index.find_song(&Id::from_hex(id)?)
    }

    /// The song that a parameter names.
    pub(super) fn require_song(&self, parameter: &str) -> Result<usize, SubsonicError> {
        self.find_song(self.query.required(parameter)?)
            .ok_or_else(|| SubsonicError::not_found("song"))
    }

    pub(super) fn star_and_rating(&self, item: LibraryItem) -> StarAndRating {
        let stars =
            self.stars.get_or_init(|| self.read_saved_state(&self.state.stars).unwrap_or_default());
        stars.get(&self.index.storage_key(item))
    }

    pub(super) fn play_history(&self) -> &PlayHistory {
        self.history.get_or_init(|| self.read_saved_state(&self.state.history).unwrap_or_default())
    }

    pub(super) fn song_plays(&self, song: usize) -> PlayStats {
        self.play_history().get(&self.index.song(song).id)
    }

    /// The plays of all songs of an album.
    pub(super) fn album_plays(&self, album: usize) -> PlayStats {
        let songs = self.index.release(album).songs.iter();
        songs
            .map(|song| self.play_history().get(&song.id))
            .fold(PlayStats::default(), PlayStats::combine)
    }

    /// The bookmarked position in a song, in milliseconds.
    pub(super) fn bookmark_position(&self, song: usize) -> Option<u64> {
        let resume = self
            .resume
            .get_or_init(|| self.read_saved_state(&self.state.resume).unwrap_or_default());
        resume.bookmarks.get(&self.index.song(song).id).map(|bookmark| bookmark.position)
    }

    pub(super) fn read_saved_state<T: PlayerFileContent>(
        &self,
        slot: &CachedPlayerFile<T>,
    ) -> Result<Arc<T>, SubsonicError> {
        self.state.read_saved(slot, self.index)
    }

    /// Saves a change. It is on disk when this returns.
    pub(super) fn update_saved_state<T: PlayerFileContent>(
        &self,
        slot: &CachedPlayerFile<T>,
        mut change: impl FnMut(&mut T) -> SubsonicResult,
    ) -> SubsonicResult {
        if self.is_head {
            return Err(SubsonicError::other("A HEAD request changes nothing. Use GET or POST"));
        }
        self.state.update_saved(slot, self.index, &mut change)
    }
}
