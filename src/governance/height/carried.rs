//! The messages of an open height that a node stores to pass them on after a restart (S9), or writes to a file (S10).
//!
//! Unlike the journal they may be lost: their signers still have them.

use std::collections::BTreeSet;

use djdns_base::id::Id;
use djdns_page::{codec, entry::Rdata};
use serde::{Deserialize, Serialize};

use super::OpenHeight;
use crate::{
    limits::{RELAYED_PROPOSAL_BYTES_MAX, RELAYED_VOTES_MAX},
    rounds::{Vote, messages::RoundMessages, waiting::StepWait},
    sealing::Lookup,
    statement::Statement,
};

#[derive(Serialize, Deserialize)]
struct StoredRoundMessages {
    /// Without the node's own votes, which are in its journal.
    messages: RoundMessages,
    /// Listed statements that the page does not keep.
    statements: Vec<Rdata>,
    round: u32,
    /// None or one.
    wait: Vec<StepWait>,
}

/// Changes whenever [`OpenHeight::encode_messages`] does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessagesRevision {
    /// The seal below the height.
    pub previous: Id,
    version: u64,
    statements: usize,
    wait: Option<StepWait>,
}

impl OpenHeight {
    /// Whether any vote or proposal is here.
    pub fn has_messages(&self) -> bool {
        !self.votes.is_empty() || !self.proposals.is_empty()
    }

    /// The newest round in which this node has proposed.
    pub fn last_proposed_round(&self) -> Option<u32> {
        let mut proposals = self.proposals.values().rev();
        proposals.find(|proposal| proposal.node == self.rounds.me()).map(|own| own.round)
    }

    /// The newest vote of this node.
    pub fn last_own_vote(&self) -> Option<Vote> {
        self.votes.values().rfind(|vote| vote.node == self.rounds.me())?.vote()
    }

    /// The revision of the state to store. `None` if there is nothing to store.
    pub fn messages_revision(&self) -> Option<MessagesRevision> {
        let wait = self.rounds.current_wait();
        if !self.has_messages() && wait.is_none() {
            return None;
        }

        Some(MessagesRevision {
            previous: self.place.previous,
            version: self.version,
            statements: self.listed.len(),
            wait,
        })
    }

    /// The bytes to store.
    pub fn encode_messages(&self) -> Vec<u8> {
        let (mut messages, statements) = self.export_messages();
        messages.votes.retain(|vote| vote.node != self.rounds.me());

        let round = self.rounds.round();
        let wait = self.rounds.current_wait().into_iter().collect();
        codec::encode(&StoredRoundMessages { messages, statements, round, wait })
    }

    /// The messages for an incremental bundle (S10). The caller has stored the journal.
    pub fn all_messages(&self) -> RoundMessages {
        self.export_messages().0
    }

    /// All messages, and the listed statements that the page does not keep. If not everything fits, newer votes and proposed
    /// seals come first.
    fn export_messages(&self) -> (RoundMessages, Vec<Rdata>) {
        let mut messages = RoundMessages::new(self.place);
        messages.votes = self.votes.values().rev().take(RELAYED_VOTES_MAX).cloned().collect();
        messages.votes.reverse();
        messages.proposals = self.proposals.values().cloned().collect();
        messages.objections = self.objections.iter().cloned().collect();

        let proposed = self.proposals.values().map(|proposal| proposal.seal);
        let mut seals = self.rounds.kept().chain(proposed).collect::<Vec<Id>>();
        seals.extend(self.candidates.keys());

        let mut free_bytes = RELAYED_PROPOSAL_BYTES_MAX;
        let mut statements = Vec::new();
        let mut seen = BTreeSet::new();
        for id in seals.into_iter().filter(|id| seen.insert(*id)) {
            let Some(candidate) = self.candidates.get(&id) else { continue };
            let listed = candidate.value.contents.ids().filter_map(|id| self.listed.get(id));
            let listed: Vec<&[u8]> = listed.map(Statement::bytes).collect();

            let listed_bytes: usize = listed.iter().map(|statement| statement.len()).sum();
            let bytes = codec::encode(&candidate.value).len() + listed_bytes;
            if bytes > free_bytes {
                continue;
            }

            free_bytes -= bytes;
            messages.values.push(candidate.value.clone());
            statements.extend(listed.into_iter().map(|statement| Rdata(statement.into())));
        }
        (messages, statements)
    }

    /// Records the messages of an incremental bundle, and keeps the statements that only the file has. Returns the number of new
    /// messages. The file is no response of a peer (S5).
    pub fn import_bundle_messages(
        &mut self,
        messages: &RoundMessages,
        listed: &[Statement],
        find: Lookup,
    ) -> usize {
        if messages.place != self.place {
            return 0;
        }

        // The reader of the file has checked all signatures, so none is refused here.
        let known: BTreeSet<u64> = self.marks().collect();
        let mut is_new = self.record_messages(messages).unwrap_or(true);

        // Only a few seals are kept before a message names them.
        for value in &messages.values {
            is_new |= self.add_candidate(value.clone());
        }
        for statement in listed.iter().filter(|statement| find(&statement.id()).is_none()) {
            self.take_listed(statement);
        }

        if is_new {
            self.version += 1;
        }
        self.marks().filter(|mark| !known.contains(mark)).count()
    }

    /// Restores the stored messages, after the journal. Returns false if they are damaged or about another height.
    pub fn restore_messages(&mut self, stored: &[u8]) -> bool {
        let Ok(mut carried) = codec::decode::<StoredRoundMessages>(stored, stored.len()) else {
            return false;
        };
        if carried.messages.place != self.place {
            return false;
        }

        self.rounds.resume(carried.round, carried.wait.first().copied());
        for bytes in &carried.statements {
            if let Ok(statement) = Statement::reopen(&bytes.0) {
                self.listed.insert(statement.id(), statement);
            }
        }

        // The seals are added last, because only a few seals are kept that no message names.
        let values = std::mem::take(&mut carried.messages.values);
        let is_valid = self.record_messages(&carried.messages).is_ok();
        for value in values {
            self.add_candidate(value);
        }
        is_valid
    }
}
