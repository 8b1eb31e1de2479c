//! One round of votes on the next seal, with real messages (S3). The seal needs the votes of all hosts.

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::key::{PublicKey, SecretKey};
use djdns_governance::{
    height::{News, OpenRounds},
    rounds::{
        RoundProposal, Vote,
        messages::{RoundMessages, SignedProposal, SignedVote, Value},
        place::PageHeight,
    },
    seal::{SealRecord, Step},
};

/// All messages of the round. The first host proposes.
pub(crate) fn build_round_messages(record: &SealRecord, hosts: &[&SecretKey]) -> RoundMessages {
    let seal = &record.seal;
    let place = PageHeight { page: seal.page, height: seal.height, previous: seal.previous };
    let proposed = RoundProposal { round: 0, valid_round: None, seal: seal.id() };

    let mut round = RoundMessages::new(place);
    round.proposals.extend(hosts.first().map(|host| SignedProposal::sign(&place, &proposed, host)));
    round.values.push(Value { seal: seal.clone(), contents: record.contents.clone() });
    for step in [Step::Prevote, Step::Precommit] {
        let vote = Vote { round: 0, step, seal: Some(seal.id()) };
        round.votes.extend(hosts.iter().map(|host| SignedVote::sign(&place, &vote, host)));
    }
    round
}

/// The marks of the votes that one node has, and that its peers are known to have.
#[derive(Default)]
pub(crate) struct VoteGossipState {
    own: BTreeSet<u64>,
    of_peers: BTreeMap<PublicKey, BTreeSet<u64>>,
}

impl VoteGossipState {
    /// Casts the votes that are due, if this node is a host.
    pub(crate) fn cast_due_votes(&mut self, me: &PublicKey, round: &RoundMessages) {
        for vote in round.votes.iter().filter(|vote| vote.node == me.raw()) {
            let mut earlier = round.votes.iter().filter(|other| other.step < vote.step);
            if earlier.all(|other| self.own.contains(&other.mark())) {
                self.own.insert(vote.mark());
            }
        }
    }

    pub(crate) fn is_complete(&self, round: &RoundMessages) -> bool {
        self.own.len() == round.votes.len()
    }

    pub(crate) fn open_rounds(&self, round: &RoundMessages) -> Option<OpenRounds> {
        let version = self.own.len() as u64;
        (version > 0).then_some(OpenRounds {
            wake_at: u64::MAX,
            previous: round.place.previous,
            version,
        })
    }

    fn votes_missing_at_peer<'a>(
        &'a self,
        peer: &PublicKey,
        round: &'a RoundMessages,
    ) -> impl Iterator<Item = &'a SignedVote> + use<'a> {
        let known = self.of_peers.get(peer);
        let held = round.votes.iter().filter(|vote| self.own.contains(&vote.mark()));
        held.filter(move |vote| known.is_none_or(|known| !known.contains(&vote.mark())))
    }

    pub(crate) fn news_for(&self, me: &PublicKey, peer: &PublicKey, round: &RoundMessages) -> News {
        let has_seat = round.votes.iter().any(|vote| vote.node == peer.raw());
        let news = |vote: &SignedVote| {
            if has_seat && vote.node == me.raw() { News::Own } else { News::OfOthers }
        };
        self.votes_missing_at_peer(peer, round).map(news).max().unwrap_or(News::None)
    }

    /// The messages that a peer lacks, which count as sent from now on.
    pub(crate) fn take_messages_for_peer(
        &mut self,
        peer: &PublicKey,
        round: &RoundMessages,
    ) -> RoundMessages {
        let is_first = !self.of_peers.contains_key(peer);
        let mut messages = if is_first { round.clone() } else { RoundMessages::new(round.place) };
        messages.votes = self.votes_missing_at_peer(peer, round).cloned().collect();
        messages.set_marks(self.own.iter().copied());

        self.of_peers.entry(*peer).or_default().extend(&self.own);
        messages
    }

    pub(crate) fn receive(&mut self, peer: &PublicKey, messages: &RoundMessages) {
        self.own.extend(messages.votes.iter().map(SignedVote::mark));
        self.of_peers.entry(*peer).or_default().extend(messages.marks());
    }
}
