//! Receives the messages of peers about an open height, and selects the messages that a peer is missing (S3).

use std::collections::BTreeSet;

use djdns_base::{id::Id, key::PublicKey, util::sort::CompactSort};
use djdns_page::codec;

use super::{News, OpenHeight};
use crate::{
    rounds::{
        messages::{RoundMessages, SignedProposal, SignedVote},
        objections::SignedObjection,
    },
    seal::Step,
};

/// Peers whose marks are remembered (choice: more than can be connected).
const PEERS_KNOWN_MAX: usize = 1024;
/// Votes in one message (choice: 150 bytes each).
const VOTES_SENT_MAX: usize = 256;

impl OpenHeight {
    /// Records a peer's messages. A response has all of them, and a request only the new ones. Returns whether
    /// anything is new here.
    ///
    /// # Errors
    /// A message has a wrong signature, so the peer is dishonest.
    pub fn receive(
        &mut self,
        peer: &PublicKey,
        messages: &RoundMessages,
        is_answer: bool,
    ) -> Result<bool, String> {
        if messages.place != self.place {
            return Ok(false);
        }

        let is_complete_answer = is_answer && messages.votes.len() < VOTES_SENT_MAX;
        let has_witnessed = is_complete_answer && self.record_witness(peer.raw(), messages);
        let is_new = self.record_messages(messages)?;
        let is_first_answer = is_complete_answer && self.answered.insert(peer.raw());

        if self.known_by.len() > PEERS_KNOWN_MAX {
            self.known_by.clear();
        }
        let known = self.known_by.entry(*peer).or_default();
        // A request shows what the peer has kept. The peer does not need messages that it was just sent and did not keep.
        if !is_answer {
            known.clear();
        }
        known.extend(messages.marks());

        if is_new {
            self.version += 1;
        }
        Ok(is_new || is_first_answer || has_witnessed)
    }

    /// Verifies and records the messages of nodes with a seat. Returns whether any message is new.
    pub(super) fn record_messages(&mut self, messages: &RoundMessages) -> Result<bool, String> {
        let mut is_new = false;
        for value in &messages.values {
            is_new |= self.add_candidate(value.clone());
        }

        for proposal in &messages.proposals {
            let is_known = self.proposals.get(&proposal.round) == Some(proposal);
            if is_known || !self.electorate.power.contains_key(&proposal.node) {
                continue;
            }
            if !proposal.is_signed(&self.place) {
                return Err("the peer sent a seal proposal with a wrong signature".to_owned());
            }
            if self.rounds.proposal(proposal.node, proposal.proposed(), &self.electorate) {
                self.proposals.insert(proposal.round, proposal.clone());
                is_new = true;
            }
        }

        for objection in &messages.objections {
            let has_seat = self.electorate.power.contains_key(&objection.node);
            if !has_seat || !self.objections.is_news(objection) {
                continue;
            }
            if !objection.is_signed(&self.place) {
                return Err("the peer sent an objection with a wrong signature".to_owned());
            }
            self.objections.record(objection.clone());
            is_new = true;
        }

        for vote in &messages.votes {
            let slot = (vote.round, vote.step, vote.node, vote.seal);
            let may_count = self.electorate.power.contains_key(&vote.node)
                || vote.step == Step::Prevote as u8 && self.rounds.is_node_replaced(&vote.node);
            if self.votes.contains_key(&slot) || !may_count {
                continue;
            }
            if !vote.is_signed(&self.place) {
                return Err("the peer sent a vote with a wrong signature".to_owned());
            }
            is_new |= self.record_vote(vote.clone());
        }

        Ok(is_new)
    }

    /// The marks of all messages that this node has.
    pub fn marks(&self) -> impl Iterator<Item = u64> {
        let votes = self.votes.values().map(SignedVote::mark);
        let proposals = self.proposals.values().map(SignedProposal::mark);
        let objections = self.objections.iter().map(SignedObjection::mark);
        votes.chain(proposals).chain(objections)
    }

    /// Seals that are voted on, and whose contents are not here.
    fn missing_seals(&self) -> Vec<Id> {
        // A node that no longer needs a proposed seal still passes it on.
        let proposed = self.proposals.values().map(|proposal| proposal.seal);
        let named: BTreeSet<Id> = proposed.chain(self.rounds.wanted(&self.electorate)).collect();
        named.into_iter().filter(|id| !self.candidates.contains_key(id)).collect()
    }

    /// Whether a peer is missing messages, or this node needs a response from it.
    pub fn news_for(&self, peer: &PublicKey) -> News {
        let me = self.rounds.me();
        let peer_has_seat = self.electorate.power.contains_key(&peer.raw());
        let known = self.known_by.get(peer);

        let votes = self.votes.values().map(|vote| (vote.node, vote.mark()));
        let proposals = self.proposals.values().map(|proposal| (proposal.node, proposal.mark()));
        let objections = self.objections.iter().map(|objection| (objection.node, objection.mark()));
        let unsent = votes
            .chain(proposals)
            .chain(objections)
            .filter(|(_, mark)| known.is_none_or(|known| !known.contains(mark)))
            .map(|(node, _)| if node == me && peer_has_seat { News::Own } else { News::OfOthers })
            .max()
            .unwrap_or(News::None);

        // This node may need the peer's first response before it can vote (S5).
        let response_counts = peer_has_seat || (self.has_waited && self.has_seat());
        let needs_response =
            response_counts && !self.may_vote() && !self.answered.contains(&peer.raw());
        if needs_response || self.needs_witness(&peer.raw()) {
            return News::Own;
        }
        if !self.missing_seals().is_empty() {
            return unsent.max(News::OfOthers);
        }
        unsent
    }

    /// Notes that a peer has all messages that this node has.
    pub fn told(&mut self, peer: &PublicKey) {
        let marks = self.marks().collect();
        self.known_by.insert(*peer, marks);
    }

    /// Forgets which messages a peer has.
    pub fn untold(&mut self, peer: &PublicKey) {
        self.known_by.remove(peer);
    }

    /// The messages that a peer is missing, and the seals that it wants, up to a size.
    pub fn messages_for(&self, peer: &PublicKey, wanted: &[Id], bytes_max: usize) -> RoundMessages {
        let known = self.known_by.get(peer);
        let is_new = |mark: u64| known.is_none_or(|known| !known.contains(&mark));

        let mut messages = RoundMessages::new(self.place);
        messages.set_marks(self.marks());
        messages.wanted = self.missing_seals();

        let votes = self.votes.values().filter(|vote| is_new(vote.mark()));
        messages.votes = votes.take(VOTES_SENT_MAX).cloned().collect();
        let proposals = self.proposals.values().filter(|proposal| is_new(proposal.mark()));
        messages.proposals = proposals.cloned().collect();
        let objections = self.objections.iter().filter(|objection| is_new(objection.mark()));
        messages.objections = objections.cloned().collect();

        let proposed = messages.proposals.iter().map(|proposal| proposal.seal);
        let mut seals: Vec<Id> = proposed.chain(wanted.iter().copied()).collect();
        seals.sort_compact();
        seals.dedup();

        let mut free_bytes = bytes_max.saturating_sub(codec::encode(&messages).len());
        for id in seals {
            let Some(candidate) = self.candidates.get(&id) else { continue };
            let bytes = codec::encode(&candidate.value).len() + 8;
            if bytes <= free_bytes {
                free_bytes -= bytes;
                messages.values.push(candidate.value.clone());
            }
        }
        messages
    }
}
