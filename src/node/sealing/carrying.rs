//! Stores the proposals and votes of each open height, so that they reach nodes that are met after a restart (S9).

use std::time::Duration;

use djdns_base::{id::Id, time::Tick};
use djdns_governance::height::{OpenHeight, carried::MessagesRevision};
use djdns_store::{Store, page_files::PageFile};

use super::{SealingState, sealer::Sealer};
use crate::{Node, NodeState, limits::RELAYED_FILE_BYTES_PER_SECOND, sentence};

/// The contents of a page's file `carried`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum RoundMessageFile {
    /// It has not been read since the start.
    #[default]
    Unread,
    Nothing,
    /// Messages of a height that is over, or that cannot be read.
    Outdated,
    Current(MessagesRevision),
}

impl RoundMessageFile {
    /// Gives a height that has just been opened its stored messages.
    pub(super) fn load(&mut self, store: &Store, id: &Id, height: &mut OpenHeight) {
        if *self == RoundMessageFile::Nothing {
            return;
        }
        *self = match store.read_page_file(id, PageFile::Carried) {
            None => RoundMessageFile::Nothing,
            Some(stored) if height.restore_messages(&stored) => height
                .messages_revision()
                .map_or(RoundMessageFile::Outdated, RoundMessageFile::Current),
            Some(_) => RoundMessageFile::Outdated,
        };
    }

    /// Stores the messages of a height if they have changed, or removes the messages of a height that is over. Returns the
    /// number of bytes written.
    pub(super) fn store(&mut self, store: &Store, id: &Id, height: Option<&OpenHeight>) -> usize {
        let wanted = height
            .and_then(OpenHeight::messages_revision)
            .map_or(RoundMessageFile::Nothing, RoundMessageFile::Current);
        if *self == wanted || *self == RoundMessageFile::Unread {
            return 0;
        }
        let content =
            height.filter(|_| wanted != RoundMessageFile::Nothing).map(OpenHeight::encode_messages);
        if let Err(error) = store.set_page_file(id, PageFile::Carried, content.as_deref()) {
            let why = sentence(error).to_string();
            tracing::warn!(page = %id, "the votes on the next seal could not be stored: {why}");
        }
        // After a failure the next change is stored. The signers still have their votes.
        *self = wanted;
        content.map_or(0, |content| content.len())
    }
}

impl Sealer<'_> {
    /// Opens the height if messages about it were stored before the start.
    pub(super) fn resume_height(&mut self) {
        let is_unread = |sealing: &SealingState| sealing.carried == RoundMessageFile::Unread;
        if !self.state.sealing_state(&self.id).is_some_and(is_unread) {
            return;
        }
        let Some(page) = self.page() else { return };

        if self.node.store.read_page_file(&self.id, PageFile::Carried).is_some() {
            self.open_height(&page);
        }
        if is_unread(self.sealing_state_mut()) {
            self.sealing_state_mut().carried = RoundMessageFile::Nothing;
        }
    }

    /// Stores the messages of the open height at once.
    pub(crate) fn store_round_messages(&mut self) {
        let sealing = &mut self.state.entry_or_default(&self.id).sealing;
        sealing.carried.store(&self.node.store, &self.id, sealing.height.as_ref());
    }
}

/// Stores what has changed on all pages, unless a large file was written just before `now`. Most heights are
/// sealed between two calls, and are not stored here.
pub(super) fn store_all_round_messages(store: &Store, state: &mut NodeState, now: Tick) {
    for (id, entry) in &mut state.pages {
        let sealing = &mut entry.sealing;
        let Some(page) = &entry.governance else { continue };
        if sealing.carried_pause > now {
            continue;
        }

        let height = sealing.height.as_ref().filter(|height| height.is_above(page));
        // A height is dropped after a failed write, and then opened again from this file.
        let is_open = match sealing.carried {
            RoundMessageFile::Current(revision) => revision.previous == page.page().seal(),
            _ => false,
        };
        if height.is_some() || !is_open {
            let seconds = sealing.carried.store(store, id, height) / RELAYED_FILE_BYTES_PER_SECOND;
            sealing.carried_pause = now + Duration::from_secs(seconds as u64);
        }
    }
}

impl Node {
    /// Stores what is otherwise stored within a second. For a daemon that stops.
    pub fn flush_round_messages(&self) {
        let mut state = self.lock_state();
        state.pages.values_mut().for_each(|entry| entry.sealing.carried_pause = Tick::START);
        store_all_round_messages(&self.store, &mut state, self.tick());
        self.save_all_last_seen(&mut state);
    }
}
