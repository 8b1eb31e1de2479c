//! Tests of what an open height stores, and of what it shows to a node that has forgotten its votes (S5, S9).

use super::{
    heights::{friends, own},
    *,
};
use crate::{
    height::{Clocks, OpenHeight},
    limits::ROUNDS_KEPT,
    rounds::{
        RoundProposal, Vote,
        messages::{RoundMessages, SignedProposal, SignedVote, Value},
        place::PageHeight,
    },
    seal::Step,
};

const CLOCKS: Clocks = Clocks { unix: 1000, ticks: 0 };

/// One of four nodes, which has prevoted and precommitted the first proposal.
struct LockedNode {
    page: Governance,
    place: PageHeight,
    key: SecretKey,
    peers: Vec<SecretKey>,
    height: OpenHeight,
    seal: Id,
}

impl LockedNode {
    fn new() -> LockedNode {
        let page = friends(4);
        let id = page.page().id();
        let place = PageHeight { page: id, height: 1, previous: id };

        // The proposer comes first.
        let mut peers: Vec<SecretKey> = (0..4).map(own).collect();
        peers.sort_by_key(|peer| page.electorate().proposer(0) != Some(peer.public().raw()));
        let key = peers.pop().unwrap();

        let proposal = page.propose(CLOCKS.unix).unwrap();
        let seal = proposal.seal.id();
        let proposed = RoundProposal { round: 0, valid_round: None, seal };
        let mut messages = RoundMessages::new(place);
        messages.proposals.push(SignedProposal::sign(&place, &proposed, &peers[0]));
        messages.values.push(Value { seal: proposal.seal, contents: proposal.contents });

        let mut height = OpenHeight::new(&page, &key.public());
        height.start(0);
        height.receive(&peers[0].public(), &messages, true).unwrap();

        let mut node = LockedNode { page, place, key, peers, height, seal };
        node.receive_prevotes(2, 0, Some(seal));
        assert_eq!(node.height.last_own_vote(), Some(node.lock()));
        node
    }

    fn lock(&self) -> Vote {
        Vote { round: 0, step: Step::Precommit, seal: Some(self.seal) }
    }

    /// Gives the node the prevotes of its first peers, and lets it act on them.
    fn receive_prevotes(&mut self, peers: usize, round: u32, seal: Option<Id>) {
        let vote = Vote { round, step: Step::Prevote, seal };
        let mut messages = RoundMessages::new(self.place);
        for peer in &self.peers[..peers] {
            messages.votes.push(SignedVote::sign(&self.place, &vote, peer));
        }
        self.height.receive(&self.peers[0].public(), &messages, true).unwrap();

        let said = self.page.said();
        let find = |id: &Id| said.get(id).cloned();
        self.height.step(&self.page, &self.key, CLOCKS, &find, &mut |_| true);
    }

    fn restarted(&self) -> OpenHeight {
        let restored = OpenHeight::restore(&self.page, &self.key.public(), &self.height.journal());
        restored.unwrap().unwrap()
    }

    fn without_journal(&self) -> OpenHeight {
        OpenHeight::new(&self.page, &self.key.public())
    }
}

/// S5: after a restart, a node still has its votes, and can show the seal of its lock with the quorum of prevotes.
#[test]
fn the_journal_has_what_a_lock_rests_on() {
    let node = LockedNode::new();
    let before = node.height.all_messages();
    let after = node.restarted().all_messages();

    assert_eq!((after.votes.len(), after.values.len()), (4, 1));
    assert_eq!((after.votes, after.values), (before.votes, before.values));
}

/// S5: a newer quorum for the same seal ends no lock, also once the lock's round is old.
#[test]
fn a_lock_outlasts_later_rounds_and_a_restart() {
    let mut node = LockedNode::new();
    node.receive_prevotes(2, ROUNDS_KEPT + 1, None);
    node.receive_prevotes(3, 1, Some(node.seal));

    let state = node.restarted().to_string();
    assert!(state.contains(&format!("locked on {}", node.seal.short())), "{state}");
}

/// S5: a node's own votes in a response bind it.
#[test]
fn a_response_brings_back_forgotten_votes() {
    let node = LockedNode::new();
    let mut forgetful = node.without_journal();
    forgetful.receive(&node.peers[0].public(), &node.height.all_messages(), true).unwrap();

    assert_eq!(forgetful.last_own_vote(), Some(node.lock()));
}

/// S5 accepts: a vote after responses of nodes that hold a quorum together with the node.
/// S5 refuses: a vote after fewer responses, or after requests, which have only the peer's new messages.
#[test]
fn only_responses_let_a_node_vote() {
    let node = LockedNode::new();
    for (peers, is_response, may_vote) in [(2, true, true), (1, true, false), (3, false, false)] {
        let mut height = node.without_journal();
        for peer in &node.peers[..peers] {
            height.receive(&peer.public(), &RoundMessages::new(node.place), is_response).unwrap();
        }
        assert_eq!(height.may_vote(), may_vote, "{peers} {is_response}");
    }
}

/// S9: a node passes on the votes of other nodes, and a wanted seal also without its proposal.
#[test]
fn a_peer_gets_all_votes_and_the_seal_it_wants() {
    let node = LockedNode::new();
    let peer = node.peers[2].public();
    let sent = node.restarted().messages_for(&peer, &[node.seal], usize::MAX);

    assert_eq!((sent.votes.len(), sent.proposals.len(), sent.values.len()), (4, 0, 1));
}
