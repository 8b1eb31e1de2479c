//! Tests of round messages that no honest node sends (S3, S6).

use super::{
    heights::{friends, own},
    *,
};
use crate::{
    height::{Clocks, OpenHeight},
    rounds::{
        RoundProposal, Vote,
        messages::{RoundMessages, SignedProposal, SignedVote, Value},
        objections::SignedObjection,
        place::PageHeight,
    },
    seal::{Contents, Seal, Step},
};

/// The first round of a page with four nodes.
struct Round {
    page: Governance,
    place: PageHeight,
    proposer: SecretKey,
    receiver: SecretKey,
}

impl Round {
    fn new() -> Round {
        let page = friends(4);
        let id = page.page().id();
        let first = page.electorate().proposer(0).unwrap();
        let who = (0..4).find(|who| own(*who).public().raw() == first).unwrap();
        let place = PageHeight { page: id, height: 1, previous: id };
        Round { page, place, proposer: own(who), receiver: own((who + 1) % 4) }
    }

    /// Whether the receiver votes for a seal that is proposed at the seal's own time.
    fn is_approved(&self, seal: Seal, contents: Contents) -> bool {
        let clocks = Clocks { unix: seal.time, ticks: 0 };
        let proposed = RoundProposal { round: 0, valid_round: None, seal: seal.id() };
        let mut messages = RoundMessages::new(self.place);
        messages.proposals.push(SignedProposal::sign(&self.place, &proposed, &self.proposer));
        messages.values.push(Value { seal, contents });

        let mut height = OpenHeight::new(&self.page, &self.receiver.public());
        height.start(0);
        height.receive(&self.proposer.public(), &messages, true).unwrap();
        let said = self.page.said();
        height.step(&self.page, &self.receiver, clocks, &|id| said.get(id).cloned(), &mut |_| true);

        let sent = height.messages_for(&self.proposer.public(), &[], usize::MAX);
        sent.votes.iter().any(|vote| vote.seal == proposed.seal)
    }
}

/// Checks that a message counts only if its node has signed it for this page and height. `add` signs a message for a place with a
/// key, and adds it under the name of a node.
#[track_caller]
fn check_signature(add: fn(&mut RoundMessages, &PageHeight, &SecretKey, &PublicKey)) {
    let Round { page, place, proposer, receiver } = Round::new();
    let mut height = OpenHeight::new(&page, &receiver.public());
    let mut receive = |signed_for: PageHeight, signer: &SecretKey| {
        let mut messages = RoundMessages::new(place);
        add(&mut messages, &signed_for, signer, &proposer.public());
        height.receive(&proposer.public(), &messages, false)
    };

    assert!(receive(place, &own(9)).is_err());
    assert!(receive(PageHeight { height: 2, ..place }, &proposer).is_err());
    assert!(receive(PageHeight { page: Id::ZERO, ..place }, &proposer).is_err());
    // The true message is still new, so no forgery was recorded.
    assert_eq!(receive(place, &proposer), Ok(true));
}

/// S3 refuses: a proposal with a wrong signature.
#[test]
fn a_forged_proposal_is_refused() {
    check_signature(|messages, place, signer, node| {
        let proposed = RoundProposal { round: 0, valid_round: None, seal: Id::hash(&[b"seal"]) };
        let signed = SignedProposal::sign(place, &proposed, signer);
        messages.proposals.push(SignedProposal { node: node.raw(), ..signed });
    });
}

/// S4 refuses: an objection with a wrong signature.
#[test]
fn a_forged_objection_is_refused() {
    check_signature(|messages, place, signer, node| {
        let signed = SignedObjection::sign(place, 0, &[Register::Roster], signer);
        messages.objections.push(SignedObjection { node: node.raw(), ..signed });
    });
}

/// S3 refuses: a vote with a wrong signature.
#[test]
fn a_forged_vote_is_refused() {
    check_signature(|messages, place, signer, node| {
        let vote = Vote { round: 0, step: Step::Precommit, seal: Some(Id::hash(&[b"seal"])) };
        let signed = SignedVote::sign(place, &vote, signer);
        messages.votes.push(SignedVote { node: node.raw(), ..signed });
    });
}

/// S6 refuses: a vote for a seal that changes nothing, or that comes before the interval has passed.
#[test]
fn an_empty_or_early_seal_gets_no_vote() {
    let round = Round::new();
    let due = round.page.propose(100).unwrap();
    assert!(round.is_approved(due.seal.clone(), due.contents.clone()));
    assert!(!round.is_approved(Seal { time: 30, ..due.seal.clone() }, due.contents));

    let nothing = Contents::default();
    let state_root = round.page.page().state_root();
    let empty = Seal { state_root, contents: nothing.root(), ..due.seal };
    assert!(!round.is_approved(empty, nothing));
}
