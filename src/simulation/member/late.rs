//! The messages of the rounds that reach a node late.
//!
//! They are taken out of the requests and responses that arrive. The node asks for them again, and gets them once they are released.

use std::collections::BTreeSet;

use djdns_base::key::RawKey;
use djdns_governance::{rounds::messages::RoundMessages, seal::Step};

/// A message of one round.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum LateMessage {
    /// The proposal, with the contents of its seal.
    Proposal,
    /// The vote of a node in one step.
    Vote(Step, RawKey),
}

/// The messages of one height that do not reach a node yet.
#[derive(Default)]
pub(crate) struct LateMessages {
    height: u64,
    /// Each with its round.
    messages: BTreeSet<(u32, LateMessage)>,
}

impl LateMessages {
    pub(crate) fn new(height: u64) -> LateMessages {
        LateMessages { height, messages: BTreeSet::new() }
    }

    pub(crate) fn delay(&mut self, round: u32, message: LateMessage) {
        self.messages.insert((round, message));
    }

    pub(crate) fn release_round(&mut self, released: u32) {
        self.messages.retain(|(round, _)| *round != released);
    }

    pub(crate) fn release_all(&mut self) {
        self.messages.clear();
    }

    /// Removes the messages that are late.
    pub(crate) fn remove_from(&self, messages: &mut RoundMessages) {
        if messages.place.height != self.height {
            return;
        }

        // A node sends its precommit together with its prevote, so the precommit never arrives first.
        messages.votes.retain(|signed| {
            let is_late = |step| {
                self.messages.contains(&(signed.round, LateMessage::Vote(step, signed.node)))
            };
            signed.vote().is_none_or(|vote| !is_late(vote.step) && !is_late(Step::Prevote))
        });

        let values = &mut messages.values;
        messages.proposals.retain(|proposal| {
            let is_late = self.messages.contains(&(proposal.round, LateMessage::Proposal));
            if is_late {
                values.retain(|value| value.seal.id() != proposal.seal);
            }
            !is_late
        });
    }
}
