//! Stores the proposals and votes of each open height, so that they reach nodes that are met after a restart (S9).

use std::time::Duration;

use super::{
    Node, State, sentence,
    state::{CarriedFile, PageState},
};
use crate::{
    governance::height::OpenHeight, id::Id, limits::CARRIED_BYTES_PER_SECOND,
    store::page_files::PageFile, time::Tick,
};

impl Node {
    /// Gives a height that has just been opened its stored messages.
    pub(super) fn load_carried(&self, held: &mut PageState, id: &Id, height: &mut OpenHeight) {
        if held.carried == CarriedFile::Nothing {
            return;
        }
        held.carried = match self.store.page_file(id, PageFile::Carried) {
            None => CarriedFile::Nothing,
            Some(stored) if height.take_carried(&stored) => {
                height.revision().map_or(CarriedFile::Outdated, CarriedFile::Current)
            }
            Some(_) => CarriedFile::Outdated,
        };
    }

    /// Stores the messages of a height if they have changed, or removes the messages of a height that is over. Returns the
    /// number of bytes written.
    pub(super) fn store_carried(
        &self,
        stored: &mut CarriedFile,
        id: &Id,
        height: Option<&OpenHeight>,
    ) -> usize {
        let wanted = height
            .and_then(OpenHeight::revision)
            .map_or(CarriedFile::Nothing, CarriedFile::Current);
        if *stored == wanted || *stored == CarriedFile::Unread {
            return 0;
        }
        let content = height.filter(|_| wanted != CarriedFile::Nothing).map(OpenHeight::carried);
        if let Err(error) = self.store.set_page_file(id, PageFile::Carried, content.as_deref()) {
            let why = sentence(error).message;
            tracing::warn!(page = %id, "the votes on the next seal could not be stored: {why}");
        }
        // After a failure the next change is stored. The signers still have their votes.
        *stored = wanted;
        content.map_or(0, |content| content.len())
    }

    /// Stores what has changed on all pages, unless a large file was written just before `now`. Most heights are
    /// sealed between two calls, and are not stored here.
    pub(super) fn store_all_carried(&self, state: &mut State, now: Tick) {
        for (id, held) in state.pages.iter_mut().filter(|(_, held)| held.carried_pause <= now) {
            let Some(page) = &held.governance else { continue };
            let height = held.height.as_ref().filter(|height| height.is_above(page));
            // A height is dropped after a failed write, and then opened again from this file.
            let is_open = matches!(held.carried, CarriedFile::Current(it) if it.previous == page.page().seal());
            if height.is_some() || !is_open {
                let seconds =
                    self.store_carried(&mut held.carried, id, height) / CARRIED_BYTES_PER_SECOND;
                held.carried_pause = now + Duration::from_secs(seconds as u64);
            }
        }
    }

    /// Stores what is otherwise stored within a second. For a daemon that stops.
    pub(crate) fn store_pending_carried(&self) {
        let mut state = self.state();
        state.pages.values_mut().for_each(|held| held.carried_pause = Tick::START);
        self.store_all_carried(&mut state, self.tick());
        self.store_all_heard(&mut state);
    }
}
