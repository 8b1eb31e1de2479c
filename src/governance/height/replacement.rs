//! Keeps the replacement of a lost node from forking a page, if that node signed for 2q - T or more (S2, S5).
//!
//! A node is a replacement after a restore with the same node key, and while it has taken over a seat from a lost node. This module
//! follows that state from height to height, and collects the responses from which `rounds::witnesses` decides. The caller stores it.

use std::collections::BTreeSet;

use djdns_base::{key::RawKey, time::Timestamp};
use djdns_page::{Head, codec};
use serde::{Deserialize, Serialize};

use super::OpenHeight;
use crate::{
    Governance,
    lent_seats::SingleNodeRisk,
    limits::SEAL_AHEAD,
    rounds::{
        Electorate, Vote,
        messages::{RoundMessages, SignedVote},
        permit::VotingPermit,
        witnesses::{WitnessTable, Witnesses},
    },
};

/// What a node knows about the votes that its seats may have cast through a lost disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct NodeReplacementState {
    node: RawKey,
    /// When the node was restored, until a seal shows that the old disk cannot have voted any further. None or one.
    restored_at: Vec<Timestamp>,
    /// The nodes with 2q - T from which it has taken over a seat.
    lost_nodes: Vec<RawKey>,
    /// Whether a person has ended the wait.
    is_risk_accepted: bool,
    /// The height that the witnesses are about.
    height: u64,
    witnesses: Witnesses,
    /// Whether they have shown that this height was not sealed before the loss.
    is_height_new: bool,
}

impl NodeReplacementState {
    fn new(node: RawKey, restored_at: Option<Timestamp>) -> NodeReplacementState {
        NodeReplacementState {
            node,
            restored_at: restored_at.into_iter().collect(),
            lost_nodes: Vec::new(),
            is_risk_accepted: false,
            height: 0,
            witnesses: Witnesses::default(),
            is_height_new: false,
        }
    }

    fn is_restored(&self) -> bool {
        !self.restored_at.is_empty()
    }

    /// Continues at the height above this seal.
    fn advance_to(&mut self, head: &Head) {
        if self.height != head.height + 1 {
            if self.is_height_new && self.height <= head.height {
                self.restored_at.clear();
            }
            self.height = head.height + 1;
            self.forget_witnesses();
        }
    }

    fn set_lost_nodes(&mut self, lost_nodes: Vec<RawKey>) {
        // Earlier responses and an earlier consent do not cover a further loss.
        if lost_nodes.iter().any(|node| !self.lost_nodes.contains(node)) {
            self.is_risk_accepted = false;
            self.forget_witnesses();
        }
        self.lost_nodes = lost_nodes;
    }

    fn forget_witnesses(&mut self) {
        self.witnesses = Witnesses::default();
        self.is_height_new = false;
    }
}

impl OpenHeight {
    /// Continues with the stored state of a replacement. The state of another node key is ignored.
    pub fn resume_replacement(&mut self, stored: &[u8]) {
        let replacement = codec::decode::<NodeReplacementState>(stored, stored.len()).ok();
        self.replacement = replacement.filter(|replacement| replacement.node == self.rounds.me());
    }

    /// The bytes to store. `None` if this node replaces no other.
    pub fn encode_replacement_state(&self) -> Option<Vec<u8>> {
        self.replacement.as_ref().map(codec::encode)
    }

    /// Finds out whether this node replaces a lost one, and restricts its votes. Call it before each step.
    ///
    /// `restored_at` is the time of a restore that is still in doubt.
    pub fn update_replacement(&mut self, page: &Governance, restored_at: Option<Timestamp>) {
        let me = self.rounds.me();
        let head = page.page().head();
        let is_current =
            |known: &NodeReplacementState| restored_at.is_none_or(|at| known.restored_at == [at]);
        let known = self.replacement.take().filter(is_current);

        let mut replacement = known.unwrap_or_else(|| NodeReplacementState::new(me, restored_at));
        replacement.advance_to(&head);
        if replacement.is_restored() {
            self.sealed_power.get_or_insert_with(|| page.sealed_power(&me));
        }

        // The clock may have been wrong at the restore, so a date ends no wait. A seal may be dated ahead (S4).
        let is_waiting = restored_at.is_some()
            || self.could_fork_before_restore() && !replacement.is_risk_accepted;
        replacement.restored_at.retain(|at| is_waiting || Timestamp(head.time) <= *at + SEAL_AHEAD);

        replacement.set_lost_nodes(self.lost_nodes());
        if !replacement.is_restored() && replacement.lost_nodes.is_empty() {
            return self.rounds.set_permit(None);
        }

        // A node that takes over a seat remembers what it has signed for its other seats.
        let table = self.witness_table(&replacement);
        if table.power.contains_key(&me) {
            record_response(&mut replacement.witnesses, me, self.votes.values());
        }

        let permit = replacement.witnesses.compute_permit(&table);
        replacement.is_height_new |= permit == VotingPermit::AnySeal;
        self.replacement = Some(replacement);
        self.rounds.set_permit(self.restricting_replacement().map(|_| permit));
    }

    /// Ends the wait and the restrictions of a replacement, at the risk of a fork. Returns whether there were any.
    pub fn accept_fork_risk(&mut self) -> bool {
        let is_restricted = self.is_voting_restricted();
        if let Some(replacement) = &mut self.replacement {
            replacement.is_risk_accepted |= is_restricted;
        }
        self.rounds.set_permit(None);
        is_restricted
    }

    /// Whether this node may vote only for some seals, or not yet.
    pub fn is_voting_restricted(&self) -> bool {
        self.restricting_replacement().is_some()
    }

    /// Whether this node may not vote until more witnesses have responded.
    pub fn lacks_witnesses(&self) -> bool {
        self.restricting_replacement().is_some_and(|replacement| {
            !replacement.witnesses.are_enough(&self.witness_table(replacement))
        })
    }

    /// The nodes that a replacement waits for, if the next seal cannot be made without them or a person's consent. The list is empty if
    /// no node can help.
    pub fn awaited_witnesses(&self) -> Option<Vec<RawKey>> {
        let replacement = self.restricting_replacement()?;
        if !self.lacks_witnesses() && !self.rounds.is_blocked(replacement.witnesses.newest_lock()) {
            return None;
        }

        let mut awaited = replacement.witnesses.awaited_nodes(&self.witness_table(replacement));
        awaited.retain(|node| *node != replacement.node);
        Some(awaited)
    }

    /// Whether this node needs a first response of a peer as a witness.
    pub(super) fn needs_witness(&self, peer: &RawKey) -> bool {
        let is_unheard =
            |replacement: &NodeReplacementState| !replacement.witnesses.has_response_from(peer);
        self.electorate.power.contains_key(peer)
            && self.restricting_replacement().is_some_and(is_unheard)
    }

    /// Records the response of a peer as that of a witness, before its messages are recorded. Returns whether it says anything new.
    ///
    /// The rounds drop votes that are far from this node's round, so the votes are taken from the response itself.
    pub(super) fn record_witness(&mut self, peer: RawKey, response: &RoundMessages) -> bool {
        if self.replacement.is_none() || !self.electorate.power.contains_key(&peer) {
            return false;
        }

        // A response leaves out what this node had at the request. Some of that may have been dropped since.
        let peer_marks: BTreeSet<u64> = response.marks().collect();
        let known_marks: BTreeSet<u64> =
            self.marks().chain(response.enclosed_fingerprints()).collect();
        if !peer_marks.is_subset(&known_marks) {
            return false;
        }

        let Some(NodeReplacementState { witnesses, .. }) = &mut self.replacement else {
            return false;
        };
        let before = witnesses.clone();
        let votes = self.votes.values().chain(&response.votes);
        record_response(witnesses, peer, votes.filter(|vote| peer_marks.contains(&vote.mark())));
        *witnesses != before
    }

    /// The state of a replacement, if the forgotten votes can fork the page and no person has accepted that.
    fn restricting_replacement(&self) -> Option<&NodeReplacementState> {
        let replacement = self.replacement.as_ref().filter(|known| !known.is_risk_accepted)?;
        let is_restored_at_risk = replacement.is_restored() && self.could_fork_before_restore();

        // A node that responds is not lost, or protects the page itself after its restore. Then only the moved seats can vote twice.
        let Electorate { quorum, total, .. } = self.electorate;
        let is_at_risk = |node: &RawKey| {
            !replacement.witnesses.has_response_from(node)
                || SingleNodeRisk::for_power(self.power_taken_over_from(node), quorum, total)
                    >= Some(SingleNodeRisk::Fork)
        };
        (is_restored_at_risk || replacement.lost_nodes.iter().any(is_at_risk))
            .then_some(replacement)
    }

    /// Whether this node's key had the power to complete two seals before a restore. Its seats may have changed since.
    fn could_fork_before_restore(&self) -> bool {
        self.sealed_power.is_some_and(|power| self.can_fork_with_power(power))
            || self.can_fork_with_power(self.own_power())
    }

    /// Whether a node with this power can complete two seals. Nothing can remind a node that has sealed alone.
    fn can_fork_with_power(&self, power: u64) -> bool {
        let Electorate { quorum, total, .. } = self.electorate;
        SingleNodeRisk::for_power(power, quorum, total) == Some(SingleNodeRisk::Fork)
    }

    /// The nodes from which this node has taken over a seat, and that could complete two seals.
    fn lost_nodes(&self) -> Vec<RawKey> {
        let own_seats =
            self.rounds.moved_seats().iter().filter(|seat| seat.node == self.rounds.me());
        let replaced: BTreeSet<RawKey> = own_seats.filter_map(|seat| seat.sealed_node).collect();

        let former_power = |node: &RawKey| {
            self.power_taken_over_from(node) + self.electorate.power.get(node).unwrap_or(&0)
        };
        replaced.into_iter().filter(|node| self.can_fork_with_power(former_power(node))).collect()
    }

    /// The power of the seats that have been taken over from a node.
    fn power_taken_over_from(&self, node: &RawKey) -> u64 {
        let seats = self.rounds.moved_seats().iter().filter(|seat| seat.sealed_node == Some(*node));
        seats.map(|seat| seat.power).sum()
    }

    fn witness_table(&self, replacement: &NodeReplacementState) -> WitnessTable {
        // A lost node that responds has been restored.
        let is_lost = |node: &RawKey| {
            replacement.lost_nodes.contains(node)
                || replacement.is_restored() && *node == replacement.node
        };
        let mut power = self.electorate.power.clone();
        power.retain(|node, _| !is_lost(node));

        for seat in self.rounds.moved_seats() {
            let is_forgetful = seat.sealed_node.as_ref().is_some_and(is_lost);
            if is_forgetful && let Some(power) = power.get_mut(&seat.node) {
                *power = power.saturating_sub(seat.power);
            }
        }

        power.retain(|_, power| *power > 0);
        WitnessTable { power, needed: self.electorate.skip() }
    }
}

/// Records all votes that a node has as its response.
fn record_response<'v>(
    witnesses: &mut Witnesses,
    node: RawKey,
    votes: impl Iterator<Item = &'v SignedVote>,
) {
    let mut own_votes: Vec<Vote> = Vec::new();
    let mut newest_round = 0;
    for vote in votes {
        newest_round = vote.round.max(newest_round);
        own_votes.extend(vote.vote().filter(|_| vote.node == node));
    }
    witnesses.record_response(node, &own_votes, newest_round);
}
