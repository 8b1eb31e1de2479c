//! Takes part in deciding the next seal of each page, together with the other nodes of its seats (S3, S5).
//!
//! [`OpenHeight`] decides what to say. Here it gets the page, the clocks and a journal, and what it says is stored before
//! a peer can see it.

use super::{
    Node, State,
    append_seal::SealOrigin,
    flow,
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
        height::{Clocks, News, OpenHeight, OpenRounds, Stepped},
        rounds::{messages::RoundMessages, progress::Progress, waiting::Online},
        seal::SealRecord,
        sealing::{SealProposal, Unready},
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
    /// Does what this node can do now for the next seal of a page. Returns whether there is a new one.
    ///
    /// `is_due`: by this node's own state and clock, something is to be sealed.
    pub(super) fn step_height(
        &self,
        state: &mut State,
        id: &Id,
        is_due: bool,
        now: Timestamp,
    ) -> bool {
        let Some(page) = state.page(id).cloned() else { return false };
        if self.has_stopped_signing(state, &page) {
            return false;
        }
        let Some(mut height) = self.take_height(state, &page) else { return false };
        self.recall_votes(state, &page, &mut height);

        let clocks = Clocks { unix: self.seal_time(&page, now).0, ticks: self.tick().0 };
        let entry = state.of(id);
        entry.online = entry.online_now(Clocks { unix: now.0, ..clocks });
        if entry.peers.is_tracked {
            height.note_online(&entry.online, clocks.unix);
        }

        let was_open = height.is_open();
        let electorate = height.electorate();
        let power = electorate.power.get(&self.key().raw()).copied().unwrap_or_default();
        let is_alone = power >= electorate.quorum;
        let behind = is_alone.then(|| self.behind_problem(state, &page)).flatten();
        let is_delayed = || behind.is_some() || self.must_wait_to_seal(id);

        // A machine that was off for a month gives a new proposal an old date. By file, a seal that only expires operations
        // would end that proposal before its voters have seen it (S10).
        let is_by_file = state.of(id).online.is_by_file;
        if is_by_file && !page.has_changes_to_seal(clocks.unix) {
            height.rest();
        } else if is_due && power > 0 && !(is_alone && is_delayed()) {
            height.start(self.tick().0);
        } else if page.check_ready(clocks.unix) == Err(Unready::Nothing) {
            height.rest();
        }

        let must_wait = match is_alone {
            true => is_delayed(),
            false => power > 0 && (height.is_doubled() || !height.may_vote()),
        };
        if must_wait {
            tracing::debug!(page = %id, "waits: {height}");
            let restored = (!is_alone && state.is_restored(id)).then_some(HeldBack::Restored);
            let reason = height.is_doubled().then_some(HeldBack::KeyUsedTwice).or(restored);
            let entry = state.of(id);
            entry.held_back = reason.map(|reason| reason.into_problem(&page)).or(behind);
            entry.next_seal = Some(now.next()).filter(|_| is_due).or(entry.next_seal);
            entry.height = Some(height);
            // The sync engine then asks the other nodes for their votes.
            if is_due && !is_alone {
                self.notify_change(id);
            }
            return false;
        }

        state.of(id).has_recalled |= power > 0 && !is_alone;
        let find_statement = self.logged_statements(&page);
        let mut held_back = None;
        let mut may_propose = |proposal: &SealProposal| match self
            .may_sign(&page, proposal, is_alone, now)
            .map_err(|reason| reason.into_problem(&page))
        {
            Ok(()) => true,
            Err(why) => {
                tracing::debug!(page = %id, "not sealed: {why}");
                held_back = Some(why);
                false
            }
        };

        // A node that seals alone takes no proposal from a peer, and syncs after its start (S5).
        let sync_wait = &mut state.of(id).sync_wait;
        height.note_syncing(power > 0 && !is_alone && sync_wait.applies(&page, Tick(clocks.ticks)));

        let proposed = height.own_proposal();
        let stepped = height.step(&page, &self.key, clocks, &find_statement, &mut may_propose);
        let has_begun_waiting = height.awaits_sync() && sync_wait.begin(Tick(clocks.ticks));
        let Stepped { has_spoken, decided } = stepped;
        tracing::debug!(page = %id, has_spoken, is_decided = decided.is_some(), "{height}");
        state.of(id).held_back = held_back;

        if let Some((record, proposal)) = decided {
            // The statements that only the open height has are written with the seal.
            state.of(id).height = Some(height);
            let is_written = self.write_seal(state, &record, &proposal, now);
            state.of(id).height = None;
            return is_written;
        }

        if has_spoken && !is_alone {
            // A proposal that no peer has yet would be lost in a crash, and its round could only time out.
            if height.own_proposal() != proposed {
                self.store_carried(&mut state.of(id).carried, id, Some(&height));
            }
            let journal = height.journal();
            if let Err(error) = self.store.note_open_height(id, &self.key().raw(), &journal) {
                // No peer may see what is not stored. The node begins again with what it stored before.
                tracing::error!(page = %id, "a vote could not be recorded: {error}");
                return false;
            }
        }
        if has_spoken {
            let _page = flow::page_span(id).entered();
            tracing::debug!(target: flow::TARGET, "voted on the next seal: {height}");
        }

        // The sync engine runs all timers, including the wait for the first proposal.
        let has_opened = !was_open && height.is_open();
        state.of(id).height = Some(height);
        if has_spoken || has_opened || has_begun_waiting {
            self.notify_change(id);
        }
        false
    }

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
            .map_err(|why| entry.held_back = Some(why.into_problem(page)))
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

        let entry = state.pages.get_mut(id)?;
        let has_other_nodes = entry.online != entry.online_now(now);
        let has_synced = entry.is_sync_wait_over(Tick(now.ticks));
        if entry.open_rounds(time)?.wake_at <= now.ticks || has_other_nodes || has_synced {
            self.step_height(&mut state, id, false, time);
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
            let is_sealed = self.step_height(&mut state, id, false, self.timestamp());
            // Nodes that are not connected to this peer get its votes through this node.
            if !is_sealed && !is_answer {
                self.notify_change(id);
            }
        }

        let Some(height) = state.of(id).height.as_mut().filter(|_| !is_answer) else {
            return Ok(None);
        };
        let answer = height.messages_for(peer, &messages.wanted, ANSWER_BYTES_MAX / 2);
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

    /// Statements that proposed seals list and that are not here.
    pub(crate) fn round_lacking(&self, id: &Id) -> Vec<Id> {
        let state = self.state();
        let Some(page) = state.pages.get(id) else { return Vec::new() };
        let (Some(governance), Some(height)) = (&page.governance, &page.height) else {
            return Vec::new();
        };
        height.lacking(&self.logged_statements(governance))
    }

    /// Notes that a request about a page's next seal failed: the peer may lack what was in it.
    pub(crate) fn unsent_round_news(&self, id: &Id, peer: &PublicKey) {
        if let Some(height) = &mut self.state().of(id).height {
            height.untold(peer);
        }
    }
}
