//! Runs the timers of a page's next seal, and exchanges its messages with peers (S3, S9) and with files (S10).

use djdns_base::{
    id::Id,
    key::PublicKey,
    limits::REQUEST_BYTES_MAX,
    time::{Tick, Timestamp},
};
use djdns_governance::{
    Governance,
    height::{OpenHeight, OpenRounds},
    rounds::messages::RoundMessages,
    sealing::Unready,
    statement::Statement,
};
use djdns_sync::limits::ANSWER_BYTES_MAX;

use super::{
    SealingState,
    sealer::{Sealer, read_clocks},
};

/// Nodes with contradicting votes that are remembered of each page (choice: a few lines of a report).
const DOUBLE_VOTERS_MAX: usize = 8;

impl Sealer<'_> {
    /// Notes the connected peers that hold the page.
    pub(crate) fn record_connected_peers(&mut self, peers: &[PublicKey]) {
        let Some(entry) = self.state.pages.get_mut(&self.id) else { return };
        let has_seat = |node: &PublicKey| entry.governance.iter().any(|page| page.is_named(node));
        entry.sealing.peers.update(peers, has_seat, read_clocks(self.node));
    }

    /// Runs the timers of the next seal. None: no seal is being decided.
    pub(crate) fn run_round_timers(&mut self) -> Option<OpenRounds> {
        let now = read_clocks(self.node);
        let time = Timestamp(now.unix);
        let tick = Tick(now.ticks);
        self.resume_height();

        // A node that may have forgotten votes asks its peers as soon as they connect, also while no seal is due (S5).
        let is_asking = self.request_forgotten_votes(time) || self.needs_witnesses();
        let entry = self.state.pages.get_mut(&self.id)?;
        let page = entry.governance.as_ref()?;
        let sealing = &mut entry.sealing;
        let open = sealing.open_rounds(page, time);
        if is_asking && open.is_none() {
            return sealing.height.as_ref().map(OpenHeight::peer_exchange_state);
        }

        let has_other_nodes =
            sealing.online != sealing.peers.online_nodes(&entry.attestations, now);
        let has_synced = sealing.is_sync_wait_over(page, tick);
        if open?.wake_at <= now.ticks || has_other_nodes || has_synced {
            self.advance_next_seal(false, time);
            if has_other_nodes {
                self.node.change_counter.increment();
            }
        }

        let entry = self.state.pages.get_mut(&self.id)?;
        let sealing = &mut entry.sealing;
        let open = sealing.open_rounds(entry.governance.as_ref()?, time)?;
        let is_stalled = sealing.height.as_ref().is_some_and(OpenHeight::is_stalled);
        let is_signal_due = sealing.peers.take_due_online_signal(is_stalled, tick);
        let timers = [sealing.peers.next_wakeup(tick), sealing.sync_wait.deadline(tick)];
        let wake_at = timers.into_iter().flatten().fold(open.wake_at, |next, at| next.min(at.0));
        if is_signal_due {
            self.node.signal_online(self.state, &self.id, time);
        }
        Some(OpenRounds { wake_at, ..open })
    }

    /// Opens the height if this node may have forgotten votes. Returns whether it still needs responses of peers.
    fn request_forgotten_votes(&mut self, now: Timestamp) -> bool {
        let is_doubted = self.state.doubts.are_votes_doubted(&self.id);
        let Some(page) = self.state.page(&self.id).filter(|_| is_doubted) else { return false };

        // A node that seals alone has cast no votes that peers could show.
        let own = self.node.key();
        let power: u64 = page.seating().of_node(&own).map(|(_, bench)| bench.power).sum();
        if power == 0 || power >= page.seal_quorum() {
            return false;
        }

        self.advance_next_seal(false, now);
        self.state.doubts.are_votes_doubted(&self.id)
    }

    /// Takes what a peer says about the next seal. For a request, returns what the peer lacks.
    ///
    /// # Errors
    /// The peer lies.
    pub(crate) fn handle_round_messages(
        &mut self,
        peer: &PublicKey,
        messages: &RoundMessages,
        is_answer: bool,
    ) -> Result<Option<RoundMessages>, String> {
        let id = self.id;
        let Some(page) = self.page() else { return Ok(None) };
        if page.page().is_demonstration() || self.state.is_forked(&id) {
            return Ok(None);
        }

        let Some(height) = self.open_height(&page) else { return Ok(None) };
        let received = height.receive(peer, messages, is_answer);
        self.sealing_state_mut().record_double_voters(&id, messages.place.height);

        if received? {
            self.sealing_state_mut().sync_wait.record_sender(&page, *peer);
            let is_sealed = self.advance_next_seal(false, self.node.timestamp());
            // Nodes that are not connected to this peer get its votes through this node.
            if !is_sealed && !is_answer {
                self.node.notify_change(&id);
            }
        }

        let Some(height) = self.sealing_state_mut().height.as_mut().filter(|_| !is_answer) else {
            return Ok(None);
        };
        let answer = height.messages_for(peer, &messages.wanted, ANSWER_BYTES_MAX - 64);
        height.told(peer);
        Ok(Some(answer))
    }

    /// Statements that proposed seals list and that are not here. Of very many, each call returns the next part.
    pub(crate) fn next_missing_statements(&mut self) -> Vec<Id> {
        let node = self.node;
        let id = self.id;
        let Some(entry) = self.state.pages.get_mut(&id) else { return Vec::new() };
        let (Some(page), Some(height)) = (&entry.governance, &mut entry.sealing.height) else {
            return Vec::new();
        };

        let is_stored = |wanted: &Id| matches!(node.store.find_in(&id, wanted), Ok(Some(_)));
        height.next_missing_statements(&node.statement_lookup(page), &is_stored)
    }

    /// Opens the height for a visit, and records the messages of its file. Returns the number of new messages, or `None` if
    /// this node must not vote.
    ///
    /// `is_meeting`: the file counts as a peer that has responded and is in sync.
    pub(crate) fn import_bundle_messages(
        &mut self,
        page: &Governance,
        file: Option<(&RoundMessages, &[Statement])>,
        is_meeting: bool,
    ) -> Option<usize> {
        let node = self.node;
        // An untracked node assumes that all nodes are online, and would time out within seconds (S3).
        self.sealing_state_mut().peers.is_tracked = true;

        // Any old file can be shown to a restored node, so no file ends its wait (S5).
        let has_recalled = is_meeting && !self.state.doubts.is_page_doubted(&self.id);
        let height = self.open_height(page)?;

        let mut taken = 0;
        if let Some((messages, listed)) = file {
            taken = height.import_bundle_messages(messages, listed, &node.statement_lookup(page));
        }
        if has_recalled {
            height.note_recalled();
        }
        Some(taken)
    }

    /// Takes every step that is possible after [`Sealer::import_bundle_messages`]. Returns whether there is a new seal.
    pub(crate) fn advance_after_bundle(
        &mut self,
        page: &Governance,
        is_meeting: bool,
        now: Timestamp,
    ) -> bool {
        let is_due = page.check_ready(self.node.seal_time(page, now).0).is_ok();

        self.sealing_state_mut().peers.has_file = is_meeting;
        let is_sealed = self.advance_next_seal(is_due, now);
        self.sealing_state_mut().peers.has_file = false;
        is_sealed
    }
}

impl SealingState {
    /// Notes for each peer whether its open statements are here. Returns whether the next seal waits for them.
    pub(crate) fn record_synced_peers(&mut self, peers: &[(PublicKey, bool)]) -> bool {
        self.sync_wait.update(peers);
        self.height.as_ref().is_some_and(OpenHeight::awaits_sync)
    }

    /// The messages that a peer lacks, as a request.
    pub(crate) fn build_request_for_peer(&mut self, peer: &PublicKey) -> Option<RoundMessages> {
        let height = self.height.as_mut()?;
        let messages = height.messages_for(peer, &[], REQUEST_BYTES_MAX / 2);
        height.told(peer);
        Some(messages)
    }

    /// Notes that a request has failed: the peer may lack what was in it.
    pub(crate) fn on_request_failed(&mut self, peer: &PublicKey) {
        if let Some(height) = &mut self.height {
            height.untold(peer);
        }
    }

    /// The height that is being decided. A node that takes no part yet passes messages on while a seal is wanted (S9).
    fn open_rounds(&self, page: &Governance, now: Timestamp) -> Option<OpenRounds> {
        let height = self.height.as_ref()?;
        let is_wanted = || page.check_ready(now.0) != Err(Unready::Nothing);
        let carries = || height.has_messages() && height.is_above(page) && is_wanted();
        height.open_rounds().or_else(|| carries().then(|| height.peer_exchange_state()))
    }

    /// Whether a proposal or a prevote has waited for the statements of peers, and need not wait any more.
    fn is_sync_wait_over(&mut self, page: &Governance, now: Tick) -> bool {
        let has_waited = self.height.as_ref().is_some_and(OpenHeight::awaits_sync);
        has_waited && !self.sync_wait.must_wait(page, now)
    }

    /// Remembers the nodes that have voted for two seals at the open height.
    fn record_double_voters(&mut self, id: &Id, height: u64) {
        for node in self.height.iter().flat_map(OpenHeight::contradicting) {
            if self.contradicting.insert(node, height).is_none() {
                tracing::warn!(page = %id, %node, "a node voted for two seals at height {height}");
            }
        }
        while self.contradicting.len() > DOUBLE_VOTERS_MAX {
            self.contradicting.pop_first();
        }
    }
}
