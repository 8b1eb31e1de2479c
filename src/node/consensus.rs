//! Takes part in deciding the next seal of each page, together with the other nodes of its seats (S3, S5).
//!
//! [`OpenHeight`] decides what to say. Here it gets the page, the clocks and a journal, and what it says is stored before
//! a peer can see it. The module `decision` says whether this node takes part, and `step` carries that out.

pub(crate) mod decision;
mod overdue;
mod step;
pub(super) mod watch;

use self::decision::SealWait;
use super::{
    Node, State,
    append_seal::SealOrigin,
    log::replay::{Cause, Note},
    sentence,
    state::CarriedFile,
};
use crate::{
    api::{
        error::seal::SealError,
        problem::{HeldBack, Problem, ProblemKind},
    },
    governance::{
        Governance,
        height::{Clocks, News, OpenHeight, OpenRounds},
        rounds::{messages::RoundMessages, progress::Progress, waiting::Online},
        seal::SealRecord,
        sealing::SealProposal,
    },
    id::Id,
    key::PublicKey,
    limits::{ANSWER_BYTES_MAX, REQUEST_BYTES_MAX, SEAL_LOOK_INTERVAL},
    store::{Vote, page_files::PageFile},
    time::{Tick, Timestamp},
};

/// Nodes with contradicting votes that are remembered of each page (choice: a few lines of a report).
const CONTRADICTING_KEPT_MAX: usize = 8;

impl HeldBack {
    fn into_problem(self, page: &Governance) -> Problem {
        Problem::new(ProblemKind::SealHeldBack { page: page.page().name().clone(), reason: self })
    }
}

impl Node {
    /// The height above the newest seal: as it was left, as stored before a restart, or a new one. None if this node
    /// must not vote there.
    pub(super) fn take_height(&self, state: &mut State, page: &Governance) -> Option<OpenHeight> {
        let id = page.page().id();
        let is_decided = state.forks_of(&id).decided(page.page().height() + 1).is_some();
        if is_decided || state.is_forked(&id) || state.is_in_repair(&id) {
            state.of(&id).height = None;
            return None;
        }

        let entry = state.of(&id);
        let is_changed = std::mem::take(&mut entry.is_changed);
        let known = entry.height.take().filter(|height| height.is_above(page));
        if let Some(mut known) = known {
            if is_changed {
                known.page_changed(page);
            }
            return Some(known);
        }

        let mut height = self
            .restore_height(page)
            .map_err(|why| entry.seal_wait = Some(SealWait::HeldBack(why)))
            .ok()?;
        self.load_carried(entry, &id, &mut height);
        Some(height)
    }

    /// The height above the newest seal as the journal has it, or a new one.
    ///
    /// # Errors
    /// The journal is damaged, or it is ahead of the page: this node has voted there before (S5).
    fn restore_height(&self, page: &Governance) -> Result<OpenHeight, HeldBack> {
        let id = page.page().id();
        let key = self.key();
        let next = page.page().height() + 1;

        let unreadable = |error| HeldBack::JournalUnreadable { cause: sentence(error).message };
        let journal = self.store.open_height(&id, &key.raw());
        let journal = journal.map_err(unreadable)?;
        let restored = journal.as_ref().map(|journal| OpenHeight::restore(page, &key, journal));
        let restored = restored
            .transpose()
            .map_err(|refusal| HeldBack::JournalDamaged { cause: refusal.to_string() })?
            .flatten();
        let height = restored.unwrap_or_else(|| OpenHeight::new(page, &key));

        let electorate = height.electorate();
        // A node that seals alone checks each of its seals against the journal.
        if electorate.power.get(&key.raw()).is_none_or(|power| *power >= electorate.quorum) {
            return Ok(height);
        }

        let sealed = self.store.vote(&id, &key.raw()).map_err(unreadable)?;
        let open = journal.as_deref().and_then(OpenHeight::height_in).filter(|open| *open > next);
        match open.max(sealed.map(|vote| vote.height)).filter(|voted| *voted >= next) {
            None => Ok(height),
            Some(voted) => Err(HeldBack::VotedAlready { voted, height: next - 1 }),
        }
    }

    /// Seals a page alone before its `seal_interval` has passed (U2).
    ///
    /// # Errors
    /// Why this node cannot seal the page now.
    pub(crate) fn seal_early(
        &self,
        state: &mut State,
        id: &Id,
        now: Timestamp,
    ) -> Result<(), String> {
        let page = state.page(id).cloned().ok_or("the page is not here")?;
        let time = self.seal_time(&page, now);
        let (record, proposal) =
            page.seal_alone_early(&self.key, time.0).map_err(|why| why.to_string())?;
        self.may_sign(&page, &proposal, true, now)
            .map_err(|reason| reason.into_problem(&page).to_string())?;

        if !self.write_seal(state, &record, &proposal, now) {
            return Err(SealError::NotWritten.to_string());
        }
        state.of(id).height = None;
        Ok(())
    }

    /// Writes a decided seal, and shows the page under it.
    fn write_seal(
        &self,
        state: &mut State,
        record: &SealRecord,
        proposal: &SealProposal,
        now: Timestamp,
    ) -> bool {
        let id = &record.seal.page;
        let note = Note::new(now.0, Cause::Sealed);
        if let Err(error) =
            self.append_seal(state, id, record, SealOrigin::Decided(proposal), &note)
        {
            tracing::error!(page = %id, "a seal could not be written: {error}");
            state.of(id).next_seal = Some(now + SEAL_LOOK_INTERVAL);
            return false;
        }

        // Log before journal: a seal that this node makes alone was seen by no peer if it is in neither, and one in the
        // log is found there.
        let vote = Vote { height: record.seal.height, seal: record.seal.id() };
        if let Err(error) = self.store.note_vote(id, &self.key().raw(), vote) {
            tracing::error!(page = %id, "a vote could not be recorded: {error}");
        }
        true
    }

    /// Notes the connected peers that hold a page.
    pub(crate) fn note_page_peers(&self, id: &Id, peers: &[PublicKey]) {
        if !peers.is_empty() {
            self.note_any_peer();
        }
        let now = self.round_clocks();
        self.state().update(id, |entry| {
            let has_seat =
                |node: &PublicKey| entry.governance.iter().any(|page| page.is_named(node));
            entry.peers.update(peers, has_seat, now);
        });
    }

    /// Notes for each peer of a page whether its open statements are here. Returns whether the next seal waits for them.
    pub(crate) fn note_synced_peers(&self, id: &Id, peers: &[(PublicKey, bool)]) -> bool {
        let mut state = self.state();
        let Some(entry) = state.pages.get_mut(id) else { return false };
        entry.sync_wait.update(peers);
        entry.height.as_ref().is_some_and(OpenHeight::awaits_sync)
    }

    /// Runs the timers of a page's next seal. None: no seal is being decided.
    pub(crate) fn run_rounds(&self, id: &Id) -> Option<OpenRounds> {
        let mut state = self.state();
        let now = self.round_clocks();
        let time = Timestamp(now.unix);
        self.resume_height(&mut state, id);

        // A node that may have forgotten votes asks its peers as soon as they connect, also while no seal is due (S5).
        let is_asking = self.ask_for_votes(&mut state, id, time);
        let entry = state.pages.get_mut(id)?;
        if is_asking && entry.open_rounds(time).is_none() {
            return entry.height.as_ref().map(OpenHeight::exchange);
        }

        let has_other_nodes = entry.online != entry.online_now(now);
        let has_synced = entry.is_sync_wait_over(Tick(now.ticks));
        if entry.open_rounds(time)?.wake_at <= now.ticks || has_other_nodes || has_synced {
            self.advance_seal(&mut state, id, false, time);
            if has_other_nodes {
                self.change_counter.raise();
            }
        }

        let entry = state.pages.get_mut(id)?;
        let open = entry.open_rounds(time)?;
        let is_stalled = entry.height.as_ref().is_some_and(OpenHeight::is_stalled);
        let is_signal_due = entry.peers.take_signal(is_stalled, Tick(now.ticks));
        let timers =
            [entry.peers.wake_at(Tick(now.ticks)), entry.sync_wait.ends_at(Tick(now.ticks))];
        let wake_at = timers.into_iter().flatten().fold(open.wake_at, |next, at| next.min(at.0));
        if is_signal_due {
            self.signal_online(&mut state, id, time);
        }
        Some(OpenRounds { wake_at, ..open })
    }

    /// Opens the height of a page on which this node may have forgotten votes. Returns whether it still needs responses of peers.
    fn ask_for_votes(&self, state: &mut State, id: &Id, now: Timestamp) -> bool {
        let is_doubted = |state: &State| state.doubts.has_votes(id);
        let Some(page) = state.page(id).filter(|_| is_doubted(state)) else { return false };

        // A node that seals alone has cast no votes that peers could show.
        let power: u64 = page.seating().of_node(&self.key()).map(|(_, bench)| bench.power).sum();
        if power == 0 || power >= page.seal_quorum() {
            return false;
        }

        self.advance_seal(state, id, false, now);
        is_doubted(state)
    }

    /// Opens the height of a page if messages about it were stored before the start.
    fn resume_height(&self, state: &mut State, id: &Id) {
        let unread = state.pages.get(id).filter(|entry| entry.carried == CarriedFile::Unread);
        let Some(page) = unread.and_then(|entry| entry.governance.clone()) else { return };
        if self.store.page_file(id, PageFile::Carried).is_some() {
            state.of(id).height = self.take_height(state, &page);
        }
        if state.of(id).carried == CarriedFile::Unread {
            state.of(id).carried = CarriedFile::Nothing;
        }
    }

    /// How far the next seal of a page is. None if this node follows no consensus there.
    pub(crate) fn seal_progress(&self, id: &Id) -> Option<Progress> {
        let mut state = self.state();
        let page = state.page(id)?.clone();
        let height = self.take_height(&mut state, &page)?;
        Some(state.of(id).height.insert(height).progress())
    }

    /// The nodes of a page that are online. None if no peer of the page was connected since the start.
    pub(crate) fn online_sealers(&self, id: &Id) -> Option<Online> {
        let state = self.state();
        let entry = state.pages.get(id).filter(|entry| entry.peers.has_met())?;
        Some(entry.online_now(self.round_clocks()))
    }

    fn round_clocks(&self) -> Clocks {
        Clocks { unix: self.now(), ticks: self.tick().0 }
    }

    /// Whether a peer lacks something about a page's next seal.
    pub(crate) fn round_news(&self, id: &Id, peer: &PublicKey) -> News {
        let state = self.state();
        let height = state.pages.get(id).and_then(|page| page.height.as_ref());
        height.map_or(News::None, |height| height.news_for(peer))
    }

    /// The messages that a peer lacks, as a request.
    pub(crate) fn round_request(&self, id: &Id, peer: &PublicKey) -> Option<RoundMessages> {
        let mut state = self.state();
        let height = state.of(id).height.as_mut()?;
        let messages = height.messages_for(peer, &[], REQUEST_BYTES_MAX / 2);
        height.told(peer);
        Some(messages)
    }

    /// Takes what a peer says about a page's next seal. For a request, returns what the peer lacks.
    ///
    /// # Errors
    /// The peer lies.
    pub(crate) fn take_round_messages(
        &self,
        id: &Id,
        peer: &PublicKey,
        messages: &RoundMessages,
        is_answer: bool,
    ) -> Result<Option<RoundMessages>, String> {
        let mut state = self.state();
        let Some(page) = state.page(id).cloned() else { return Ok(None) };
        if page.page().is_demonstration() || state.is_forked(id) {
            return Ok(None);
        }

        let Some(mut height) = self.take_height(&mut state, &page) else { return Ok(None) };
        let received = height.receive(peer, messages, is_answer);

        let entry = state.of(id);
        let place = messages.place.height;
        for node in height.contradicting() {
            if entry.contradicting.insert(node, place).is_none() {
                tracing::warn!(page = %id, %node, "a node voted for two seals at height {place}");
            }
        }
        while entry.contradicting.len() > CONTRADICTING_KEPT_MAX {
            entry.contradicting.pop_first();
        }
        state.of(id).height = Some(height);

        if received? {
            state.of(id).sync_wait.note_sender(&page, *peer);
            let is_sealed = self.advance_seal(&mut state, id, false, self.timestamp());
            // Nodes that are not connected to this peer get its votes through this node.
            if !is_sealed && !is_answer {
                self.notify_change(id);
            }
        }

        let Some(height) = state.of(id).height.as_mut().filter(|_| !is_answer) else {
            return Ok(None);
        };
        let answer = height.messages_for(peer, &messages.wanted, ANSWER_BYTES_MAX - 64);
        height.told(peer);
        Ok(Some(answer))
    }

    /// Nodes that voted for two seals of this page, each with the newest such height, since this node started.
    pub(crate) fn contradicting_at(&self, id: &Id) -> Vec<(PublicKey, u64)> {
        let state = self.state();
        let page = state.pages.get(id);
        page.into_iter().flat_map(|page| page.contradicting.clone()).collect()
    }

    /// The nodes that voted for two seals at one height, since this node started.
    pub(crate) fn voting_problems(&self) -> Vec<Problem> {
        let state = self.state();
        let pages = state.pages.values().filter_map(|page| Some((page.governance.as_ref()?, page)));
        let kinds = pages.flat_map(|(governance, page)| {
            page.contradicting.iter().map(|(node, height)| ProblemKind::NodeVotedTwice {
                node: *node,
                page: governance.page().name().clone(),
                height: *height,
            })
        });
        kinds.map(Problem::new).collect()
    }

    /// Statements that proposed seals list and that are not here. Of very many, each call returns the next part.
    pub(crate) fn round_lacking(&self, id: &Id) -> Vec<Id> {
        let mut state = self.state();
        let Some(page) = state.pages.get_mut(id) else { return Vec::new() };
        let (Some(governance), Some(height)) = (&page.governance, &mut page.height) else {
            return Vec::new();
        };

        let is_stored = |wanted: &Id| matches!(self.store.find_in(id, wanted), Ok(Some(_)));
        height.next_lacking(&self.logged_statements(governance), &is_stored)
    }

    /// Notes that a request about a page's next seal failed: the peer may lack what was in it.
    pub(crate) fn unsent_round_news(&self, id: &Id, peer: &PublicKey) {
        if let Some(height) = &mut self.state().of(id).height {
            height.untold(peer);
        }
    }
}
