//! Votes and proposals as nodes sign, send and store them (P1, S2, S3).

use djdns_base::{
    id::{Id, Kind},
    key::{RawKey, SecretKey, Signature},
};
use djdns_page::{codec, entry::Rdata};
use serde::{Deserialize, Serialize};

use super::{
    RoundProposal, Vote,
    objections::SignedObjection,
    place::{PageHeight, has_valid_signature, message_fingerprint},
};
use crate::seal::{Contents, Seal, Step};

/// A vote of a node. The signature covers `[height, round, step, seal]`, of kind `vote`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedVote {
    pub node: RawKey,
    pub round: u32,
    /// The tag of a [`Step`].
    pub step: u8,
    /// [`Id::ZERO`]: for no seal in this round.
    pub seal: Id,
    pub signature: Signature,
}

/// The proposal of a node. The signature covers `[height, round, valid round, seal]`, of kind `proposal`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedProposal {
    pub node: RawKey,
    pub round: u32,
    /// As [`RoundProposal::valid_round`]: none or one.
    pub valid_round: Vec<u32>,
    pub seal: Id,
    pub signature: Signature,
}

/// A proposed seal, with the statements that it lists.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Value {
    pub seal: Seal,
    pub contents: Contents,
}

/// A node's messages about a height, as a request and as the response to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoundMessages {
    pub place: PageHeight,
    /// The [marks](SignedVote::mark) of all messages that the sender has, 8 octets each.
    pub known: Rdata,
    /// Seals whose contents the sender is missing.
    pub wanted: Vec<Id>,
    pub votes: Vec<SignedVote>,
    pub proposals: Vec<SignedProposal>,
    pub objections: Vec<SignedObjection>,
    pub values: Vec<Value>,
}

impl SignedVote {
    /// Signs a vote.
    pub fn sign(place: &PageHeight, vote: &Vote, node: &SecretKey) -> SignedVote {
        let round = vote.round;
        let step = vote.step as u8;
        let seal = vote.seal.unwrap_or(Id::ZERO);
        let body = codec::encode(&(place.height, round, step, seal));
        let signature = node.sign(Kind::Vote, &place.page, &body);
        SignedVote { node: node.public().raw(), round, step, seal, signature }
    }

    /// The vote. `None` if its step is unknown.
    pub fn vote(&self) -> Option<Vote> {
        let step =
            [Step::Prevote, Step::Precommit].into_iter().find(|step| *step as u8 == self.step)?;
        let seal = if self.seal == Id::ZERO { None } else { Some(self.seal) };
        Some(Vote { round: self.round, step, seal })
    }

    /// Whether the node signed it, for this height.
    pub(crate) fn is_signed(&self, place: &PageHeight) -> bool {
        let body = codec::encode(&(place.height, self.round, self.step, self.seal));
        has_valid_signature(&self.node, Kind::Vote, place, &body, &self.signature)
    }

    /// A short hash of the message, by which nodes tell each other what they have.
    pub fn mark(&self) -> u64 {
        message_fingerprint(&codec::encode(&(self.node, self.round, self.step, self.seal)))
    }
}

impl SignedProposal {
    /// Signs a proposal.
    pub fn sign(place: &PageHeight, proposed: &RoundProposal, node: &SecretKey) -> SignedProposal {
        let RoundProposal { round, valid_round, seal } = *proposed;
        let valid_round: Vec<u32> = valid_round.into_iter().collect();

        let body = codec::encode(&(place.height, round, &valid_round, seal));
        let signature = node.sign(Kind::Proposal, &place.page, &body);
        SignedProposal { node: node.public().raw(), round, valid_round, seal, signature }
    }

    /// The proposal.
    pub fn proposed(&self) -> RoundProposal {
        let valid_round = self.valid_round.first().copied();
        RoundProposal { round: self.round, valid_round, seal: self.seal }
    }

    /// Whether the node signed it, for this height.
    pub(crate) fn is_signed(&self, place: &PageHeight) -> bool {
        let body = codec::encode(&(place.height, self.round, &self.valid_round, self.seal));
        has_valid_signature(&self.node, Kind::Proposal, place, &body, &self.signature)
    }

    /// As [`SignedVote::mark`].
    pub fn mark(&self) -> u64 {
        message_fingerprint(&codec::encode(&(self.node, self.round, &self.valid_round, self.seal)))
    }
}

impl RoundMessages {
    /// An empty set of messages about a height.
    pub fn new(place: PageHeight) -> RoundMessages {
        RoundMessages {
            place,
            known: Rdata(Box::default()),
            wanted: Vec::new(),
            votes: Vec::new(),
            proposals: Vec::new(),
            objections: Vec::new(),
            values: Vec::new(),
        }
    }

    /// The marks of all messages that the sender has.
    pub fn marks(&self) -> impl Iterator<Item = u64> {
        self.known.0.as_chunks().0.iter().map(|mark| u64::from_be_bytes(*mark))
    }

    /// The marks of the messages that are enclosed.
    pub(crate) fn enclosed_fingerprints(&self) -> impl Iterator<Item = u64> {
        let votes = self.votes.iter().map(SignedVote::mark);
        let proposals = self.proposals.iter().map(SignedProposal::mark);
        votes.chain(proposals).chain(self.objections.iter().map(SignedObjection::mark))
    }

    /// Sets the marks of all messages that the sender has.
    pub fn set_marks(&mut self, marks: impl Iterator<Item = u64>) {
        self.known = Rdata(marks.flat_map(u64::to_be_bytes).collect());
    }
}
