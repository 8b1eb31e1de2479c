//! One request of a player that has signed in, as its handler sees it.

use std::{cell::OnceCell, sync::Arc};

use super::{
    query::{Handled, Query, Refusal},
    state::{Slot, State},
};
use crate::{
    features::music::{
        index::{Index, Item},
        listening::{History, Mark, Plays, Resume, Saved, Stars},
    },
    id::Id,
    time::Timestamp,
};

pub(super) struct Call<'a> {
    pub query: &'a Query,
    pub index: &'a Index,
    pub state: &'a State,
    pub now: Timestamp,
    is_head: bool,
    /// The stars that lists show with each item. A damaged file counts as empty here, so that the music can still be browsed.
    stars: OnceCell<Arc<Stars>>,
    history: OnceCell<Arc<History>>,
    resume: OnceCell<Arc<Resume>>,
}

impl<'a> Call<'a> {
    pub(super) fn new(
        query: &'a Query,
        index: &'a Index,
        state: &'a State,
        is_head: bool,
    ) -> Call<'a> {
        let now = Timestamp(state.milliseconds().unwrap_or_default() / 1000);
        let stars = Default::default();
        let history = Default::default();
        let resume = Default::default();
        Call { query, index, state, now, is_head, stars, history, resume }
    }

    /// The item that the parameter `id` names.
    pub(super) fn item(&self) -> Result<Item, Refusal> {
        self.find(self.query.required("id")?).ok_or_else(|| Refusal::not_found("item"))
    }

    pub(super) fn find(&self, id: &str) -> Option<Item> {
        self.index.find(&Id::from_hex(id)?)
    }

    pub(super) fn find_song(&self, id: &str) -> Option<usize> {
        self.index.find_song(&Id::from_hex(id)?)
    }

    /// The song that a parameter names.
    pub(super) fn song(&self, parameter: &str) -> Result<usize, Refusal> {
        self.find_song(self.query.required(parameter)?).ok_or_else(|| Refusal::not_found("song"))
    }

    pub(super) fn mark(&self, item: Item) -> Mark {
        let stars = self.stars.get_or_init(|| self.read(&self.state.stars).unwrap_or_default());
        stars.get(&self.index.key(item))
    }

    pub(super) fn history(&self) -> &History {
        self.history.get_or_init(|| self.read(&self.state.history).unwrap_or_default())
    }

    pub(super) fn song_plays(&self, song: usize) -> Plays {
        self.history().get(&self.index.song(song).id)
    }

    /// The plays of all songs of an album.
    pub(super) fn album_plays(&self, album: usize) -> Plays {
        let songs = self.index.release(album).songs.iter();
        songs.map(|song| self.history().get(&song.id)).fold(Plays::default(), Plays::plus)
    }

    /// The bookmarked position in a song, in milliseconds.
    pub(super) fn bookmark(&self, song: usize) -> Option<u64> {
        let resume = self.resume.get_or_init(|| self.read(&self.state.resume).unwrap_or_default());
        resume.bookmarks.get(&self.index.song(song).id).map(|bookmark| bookmark.position)
    }

    pub(super) fn read<T: Saved>(&self, slot: &Slot<T>) -> Result<Arc<T>, Refusal> {
        self.state.read(slot, self.index)
    }

    /// Saves a change. It is on disk when this returns.
    pub(super) fn update<T: Saved>(
        &self,
        slot: &Slot<T>,
        mut change: impl FnMut(&mut T) -> Handled,
    ) -> Handled {
        if self.is_head {
            return Err(Refusal::other("A HEAD request changes nothing. Use GET or POST"));
        }
        self.state.update(slot, self.index, &mut change)
    }
}
