//! Undoes the user's latest proposal.

use super::{
    Choice, Client, ClientError, ProposeOptions, Result, Reverted, SignOptions,
    propose::revert,
    signing::{self, Acquaintances},
};
use crate::{
    api::{
        review::Votes,
        undo::{UNDO_MARK, Undo, UndoStep},
    },
    control::calls,
    id::Id,
    key::{PublicKey, RawKey},
    text::{sentence::Reader, undo::NO_PROPOSAL},
    util::plural::counted,
};

/// The reason that the other members read.
const TAKEN_BACK: &str = "I take this proposal back";

/// The result of [`Client::undo`].
pub(crate) struct Undone {
    /// The proposals or batches that revert the change. Empty if the proposal was taken back.
    pub proposals: Vec<Id>,
    /// The result, one sentence on each line.
    pub message: String,
}

impl Client {
    /// Finds the latest proposal of the key with this name, or of any of the user's keys. Changes nothing.
    pub(crate) fn plan_undo(&mut self, page: Option<&str>, key: Option<&str>) -> Result<Undo> {
        let authors = match key {
            Some(_) => vec![signing::identity(self, key)?.raw()],
            None => self.keys()?.iter().map(|identity| identity.key.raw()).collect(),
        };
        self.latest_undo(page, authors)?
            .ok_or_else(|| ClientError::not_found(NO_PROPOSAL.to_lowercase()))
    }

    /// [`Client::plan_undo`] for these keys. `None` if they have no proposal to undo.
    pub(crate) fn latest_undo(
        &mut self,
        page: Option<&str>,
        authors: Vec<RawKey>,
    ) -> Result<Option<Undo>> {
        let call = calls::undo(page.map(str::to_owned), authors);
        Ok(self.call(call)?.map(|undo| *undo))
    }

    /// Takes the step of a plan, unless the votes or the user's proposals have changed since. `key` names the author's key.
    pub(crate) fn undo(
        &mut self,
        plan: (Id, &str),
        page: &str,
        key: Option<&str>,
    ) -> Result<Undone> {
        let undo = self.plan_undo(Some(page), key)?;
        if (undo.proposal.id, undo.step.word()) != plan {
            return Err(ClientError::refused(
                "nothing was undone, because your latest proposal or its votes have just changed\n\
                 Look at the proposal again",
            ));
        }
        let author = PublicKey::admit(undo.proposal.author).map_err(ClientError::refused)?;
        let key = Some(key.map_or_else(|| author.to_string(), str::to_owned));
        let id = undo.proposal.id.to_string();
        let (choice, message) = match undo.step {
            UndoStep::Withdraw => (Choice::Withdraw, "You took the proposal back."),
            UndoStep::VoteAgainst => (
                Choice::Reject,
                "You voted no on your proposal. The other members can still pass it.",
            ),
            UndoStep::Revert { .. } => return self.propose_revert(page, &id, key, &author),
            UndoStep::Impossible(_) => {
                return Err(ClientError::refused("the proposal cannot be undone"));
            }
        };
        self.vote(page, &[id], choice, &SignOptions { key, reason: Some(TAKEN_BACK.to_owned()) })?;
        Ok(Undone { proposals: Vec::new(), message: message.to_owned() })
    }

    fn propose_revert(
        &mut self,
        page: &str,
        id: &str,
        key: Option<String>,
        author: &PublicKey,
    ) -> Result<Undone> {
        let options = ProposeOptions { key, ..ProposeOptions::default() }.reason(UNDO_MARK);
        let (proposals, left_out) = match revert::without_notes(self, page, id, &options)? {
            Reverted::Proposal(proposal) => (vec![proposal.id], 0),
            Reverted::Batch(batch) => (batch.vote_on, batch.left_out),
        };
        let (people, own) = (Acquaintances::of(self), author.to_string());
        let reader = Reader { people: people.people(), own: Some(&own) };
        let reviews = self.reviews(page, proposals.clone())?;
        let mut lines = Vec::new();
        for review in proposals.iter().filter_map(|id| reviews.get(*id)) {
            lines.push(format!("You proposed {}.", review.description.aim().line(reader)));
            let outlook = review.votes.as_ref().map(Votes::outlook).unwrap_or_default();
            lines.extend(outlook.iter().map(|text| text.line(reader)));
            lines.extend(outlook.is_empty().then(|| "The change has enough votes.".to_owned()));
        }
        if left_out > 0 {
            let names = counted(left_out, "name");
            lines
                .push(format!("You have too many open proposals, so the undo leaves out {names}."));
        }
        Ok(Undone { proposals, message: lines.join("\n") })
    }
}
