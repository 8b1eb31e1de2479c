//! Checks each step that an honest node takes in the rounds (S3 to S5).
//!
//! A fork needs several coincidences, so a run that waits for a fork misses most broken rules. The watch sees the signed
//! messages that reach the node, that it holds and that leave it, and the journal that a power cut would leave. The module
//! `record` has the rules for one height.
//!
//! | about | a node |
//! |---|---|
//! | safety | votes once in a step, precommits only by a quorum of prevotes, and leaves its lock only for such a quorum that is no older |
//! | the journal | sends no vote that a power cut would lose, and stores the newest quorum of prevotes with its seal |
//! | recall | casts its first vote only after the responses that S5 asks for. After a restore, copy or rollback it is excused for votes that no peer has shown |
//! | progress | follows T - q + 1 to their round, acts on each quorum, repeats and accepts the valid seal, leaves a hopeless round, and runs its timer |
//! | responses | leaves out no vote and no wanted seal |

mod record;
pub(crate) mod states;
mod votes;

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
};
use djdns_governance::{
    height::{OpenHeight, carried::MessagesRevision},
    rounds::{Electorate, messages::RoundMessages, place::PageHeight},
};
use djdns_node::Node;
use djdns_store::{atomic_file::HEAD_BYTES, fake::FakeDisk};
use djdns_sync::Replica;

use self::{
    record::{HeightObservation, HeightRecord, RuleViolation},
    states::RareState,
};

/// How messages have reached a node.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum MessageChannel {
    Request,
    Response(PublicKey),
    File,
}

/// What a node has to hear before its first vote (S5).
enum FirstVotePrecondition {
    Nothing,
    /// The response of any peer, or a file.
    OnePeer,
    /// Responses of nodes that hold a quorum together with it, or a seal that is dated after its restore.
    Quorum {
        restored_at: u64,
    },
}

/// The watch on one node, over all of its starts.
pub(crate) struct VoteRuleChecker {
    me: PublicKey,
    /// By the seal below the height, as are the responders.
    heights: BTreeMap<Id, HeightRecord>,
    responders: BTreeMap<Id, BTreeSet<RawKey>>,
    /// The open height of each page at the last look.
    revisions: BTreeMap<Id, MessagesRevision>,
    awaited: FirstVotePrecondition,
    /// The newest seal at the last look of a restored node, and the nodes that decide above it.
    last_electorate: Option<(Id, Electorate)>,
    /// A restored or copied directory stores its responses, so a later start may need none.
    has_other_disk: bool,
    /// Whether a write has failed since the last response. The node may then have dropped the votes that peers had shown.
    has_failed_write: bool,
    violation: Option<RuleViolation>,
}

impl VoteRuleChecker {
    pub(crate) fn new(me: PublicKey) -> VoteRuleChecker {
        VoteRuleChecker {
            me,
            heights: BTreeMap::new(),
            responders: BTreeMap::new(),
            revisions: BTreeMap::new(),
            awaited: FirstVotePrecondition::Nothing,
            last_electorate: None,
            has_other_disk: false,
            has_failed_write: false,
            violation: None,
        }
    }

    /// The first rule that the node has broken.
    pub(crate) fn first_violation(&self) -> Option<&str> {
        self.violation.as_deref()
    }

    /// The rare states that the node has reached, each with the seal below its height.
    pub(crate) fn reached_rare_states(&self) -> impl Iterator<Item = (RareState, Id)> {
        let heights = self.heights.iter();
        heights.flat_map(|(below, record)| record.reached.iter().map(|state| (*state, *below)))
    }

    /// Notes that the node will start from another disk. `restored_at`: the time of `djdns restore --same-node`.
    pub(crate) fn on_disk_replaced(&mut self, restored_at: Option<u64>) {
        self.heights.values_mut().for_each(HeightRecord::excuse_earlier_votes);
        self.responders.clear();
        self.has_other_disk = true;
        self.awaited = restored_at.map_or(FirstVotePrecondition::Nothing, |restored_at| {
            FirstVotePrecondition::Quorum { restored_at }
        });
    }

    pub(crate) fn on_node_start(&mut self, node: &Node, disk: &FakeDisk) {
        self.revisions.clear();
        self.heights.values_mut().for_each(HeightRecord::on_restart);
        if !self.has_other_disk {
            self.awaited = FirstVotePrecondition::OnePeer;
        }

        for page in Replica::pages(node) {
            if let Some(journal) = read_durable_journal(node, disk, &page) {
                self.height_record_mut(&journal.place).record_journal_votes(&journal);
            }
        }
    }

    /// Call this before the node acts on messages.
    pub(crate) fn on_messages_arrived(&mut self, messages: &RoundMessages, source: MessageChannel) {
        self.height_record_mut(&messages.place).on_messages_arrived(messages);

        if let MessageChannel::Response(peer) = source {
            self.responders.entry(messages.place.previous).or_default().insert(peer.raw());
        }
        if source != MessageChannel::Request {
            self.on_peer_response();
        }
    }

    /// Notes that a peer has responded, or that a file stands in for one (S10).
    pub(crate) fn on_peer_response(&mut self) {
        if std::mem::take(&mut self.has_failed_write) {
            self.heights.values_mut().for_each(HeightRecord::on_restart);
        }
        if matches!(self.awaited, FirstVotePrecondition::OnePeer) {
            self.awaited = FirstVotePrecondition::Nothing;
        }
    }

    /// Checks what the node has done since the last look. `taken`: the messages on which it has just acted.
    pub(crate) fn check_new_steps(
        &mut self,
        node: &Node,
        taken: Option<(&RoundMessages, MessageChannel)>,
    ) {
        self.has_failed_write |= node.store.is_full();

        let is_file = taken.is_some_and(|(_, source)| source == MessageChannel::File);
        if let Some((messages, _)) = taken
            && is_open_at(node, &messages.place)
        {
            self.height_record_mut(&messages.place).record_own_votes_received(messages);
        }

        let pages: Vec<Id> = node.lock_state().pages.keys().copied().collect();
        for page in pages {
            self.end_wait_if_reminded(node, &page);

            let Some(revision) =
                read_open_height(node, &page, &OpenHeight::messages_revision).flatten()
            else {
                continue;
            };
            if self.revisions.insert(page, revision) != Some(revision) {
                let result = self.check_step(node, &page, is_file);
                self.record_violation_if_any(result);
            }
        }
    }

    fn check_step(&mut self, node: &Node, id: &Id, is_file: bool) -> Result<(), RuleViolation> {
        let Some(height) = read_open_height(node, id, &OpenHeight::clone) else { return Ok(()) };
        let Some(page) = node.page(id).filter(|page| height.is_above(page)) else { return Ok(()) };

        let messages = height.all_messages();
        let can_replay = |seal: &Id| {
            let value = messages.values.iter().find(|value| value.seal.id() == *seal);
            let is_here = |listed: &Id| Replica::stored(node, id, listed).is_some();
            value.is_some_and(|value| value.contents.ids().all(is_here))
        };
        let observation = HeightObservation {
            page: &page,
            electorate: height.electorate(),
            messages: &messages,
            can_replay: &can_replay,
            // A file is read in several passes, so the node may have acted on a part of it. The replacement of a lost node
            // may have to refuse a seal (S5).
            owes_progress: !is_file && height.encode_replacement_state().is_none(),
            is_active: height.is_open()
                && height.own_power() > 0
                && node.seal_wait_reason(id).is_none(),
            lacks_timer: height.has_quorum_online()
                && height.peer_exchange_state().wake_at == u64::MAX,
        };

        let at_height = |what: &str| format!("{what}, at height {}", messages.place.height);
        let has_voted = self.height_record_mut(&messages.place).check_step(&observation);
        if has_voted.map_err(|what| at_height(&what))?
            && !matches!(self.awaited, FirstVotePrecondition::Nothing)
        {
            return Err(at_height("votes before enough peers have shown its earlier votes"));
        }
        Ok(())
    }

    fn end_wait_if_reminded(&mut self, node: &Node, id: &Id) {
        let FirstVotePrecondition::Quorum { restored_at } = self.awaited else { return };
        let Some(page) = node.page(id) else { return };

        // The response that completes the quorum can also decide the seal.
        let present = (page.page().seal(), page.electorate());
        let earlier = self.last_electorate.replace(present.clone());
        let mut heights = earlier.iter().chain([&present]);
        let has_responses =
            heights.any(|(seal, electorate)| self.has_responses_of_quorum(seal, electorate));

        if has_responses || page.page().head().time > restored_at {
            self.awaited = FirstVotePrecondition::Nothing;
        }
    }

    fn has_responses_of_quorum(&self, seal: &Id, electorate: &Electorate) -> bool {
        let me = self.me.raw();

        let responders = self.responders.get(seal).into_iter().flatten();
        let powers = responders.chain([&me]).filter_map(|node| electorate.power.get(node));
        powers.sum::<u64>() >= electorate.quorum
    }

    /// Checks messages that leave the node, after a look.
    pub(crate) fn check_sent_messages(
        &mut self,
        node: &Node,
        disk: &FakeDisk,
        messages: &RoundMessages,
    ) {
        let place = messages.place;
        if !self.height_record_mut(&place).has_unsent_vote(messages) || !is_open_at(node, &place) {
            return;
        }

        let journal = read_durable_journal(node, disk, &place.page);
        let journal = journal.unwrap_or_else(|| RoundMessages::new(place));
        let result = self.height_record_mut(&place).check_journal(&journal);
        self.record_violation_if_any(
            result.map_err(|what| format!("{what}, at height {}", place.height)),
        );
    }

    /// S9: a response has the votes and the wanted seals that the requester lacks. A restored node relies on that (S5).
    pub(crate) fn check_response(
        &mut self,
        node: &Node,
        request: &RoundMessages,
        response: &RoundMessages,
    ) {
        let held = read_open_height(node, &request.place.page, &OpenHeight::all_messages);
        let Some(held) = held.filter(|held| held.place == request.place) else { return };
        let height = held.place.height;

        let known: Vec<u64> = request.marks().collect();
        let mut left_out = held.votes.iter().filter(|vote| !response.votes.contains(vote));
        let may_be_full = held.votes.len() > VOTES_CHECKED_MAX;
        if !may_be_full && left_out.any(|vote| !known.contains(&vote.mark())) {
            self.record_violation_if_any(Err(format!(
                "leaves a vote out of a response, at height {height}"
            )));
        }

        let has_wanted = held.values.iter().any(|value| request.wanted.contains(&value.seal.id()));
        if has_wanted && response.values.is_empty() {
            self.record_violation_if_any(Err(format!(
                "does not send a wanted seal, at height {height}"
            )));
        }
    }

    fn height_record_mut(&mut self, place: &PageHeight) -> &mut HeightRecord {
        let me = self.me.raw();
        self.heights.entry(place.previous).or_insert_with(|| HeightRecord::new(me))
    }

    fn record_violation_if_any(&mut self, result: Result<(), RuleViolation>) {
        if let Err(violation) = result {
            self.violation.get_or_insert(violation);
        }
    }
}

/// So many votes fit into any response (choice).
const VOTES_CHECKED_MAX: usize = 200;

/// Reads from the open height of a page, without opening it.
pub(crate) fn read_open_height<T>(
    node: &Node,
    page: &Id,
    read: &dyn Fn(&OpenHeight) -> T,
) -> Option<T> {
    node.lock_state().open_height(page).map(read)
}

fn is_open_at(node: &Node, place: &PageHeight) -> bool {
    let previous =
        read_open_height(node, &place.page, &|height| height.peer_exchange_state().previous);
    previous == Some(place.previous)
}

/// The messages that the node would find in the journal of its open height after a power cut.
fn read_durable_journal(node: &Node, disk: &FakeDisk, page: &Id) -> Option<RoundMessages> {
    let file = disk.durable_bytes(&node.store.open_height_path(page, &node.key().raw()))?;
    let height = OpenHeight::restore(&node.page(page)?, &node.key(), file.get(HEAD_BYTES..)?);
    Some(height.ok()??.all_messages())
}
