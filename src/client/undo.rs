//! Undoes the user's latest proposal, or a proposal that she names.

use djdns_api::{
    control::calls,
    review::VoteSummary,
    text::{sentence::ReaderContext, undo::NO_PROPOSAL_MESSAGE},
    timeline::ProposalPlace,
    undo::{UndoCandidate, UndoStep},
};
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    util::{message::message, plural::format_count},
};
use djdns_governance::reason::{Purpose, Reason};

use super::{
    Choice, Client, ClientError, ProposeOptions, Result, Reverted,
    propose::revert,
    signing::{self, KeyNames},
    vote::VoteMode,
};

/// The result of [`Client::execute_undo`].
pub struct UndoOutcome {
    /// The proposals or batches that revert the change. Empty if the proposal was taken back.
    pub proposals: Vec<Id>,
    /// The result, one sentence on each line.
    pub message: String,
}

/// The proposal that the user wants to undo, and how she signs.
#[derive(Clone, Copy, Default)]
pub struct UndoRequest<'a> {
    /// The page of her latest proposal. `None` is any page.
    pub page: Option<&'a str>,
    /// A proposal in place of her latest proposal.
    pub proposal: Option<&'a ProposalPlace>,
    /// The name of her key. `None` is any of her keys.
    pub key: Option<&'a str>,
    pub reason: Option<&'a str>,
}

/// The step that undoes a proposal.
pub struct UndoPlan {
    pub undo: UndoCandidate,
    /// Whether the user is the proposal's author.
    pub is_own: bool,
}

impl Client {
    /// Finds the step that undoes a proposal. Changes nothing.
    pub fn plan_undo(&mut self, request: UndoRequest<'_>) -> Result<UndoPlan> {
        let authors = match request.key {
            Some(_) => vec![signing::signer_public_key(self, request.key)?.raw()],
            None => self.keys()?.iter().map(|identity| identity.key.raw()).collect(),
        };

        let undo = match request.proposal {
            Some(place) => {
                self.call(calls::PlanUndo { page: place.page, id: place.id })?.map(|undo| *undo)
            }
            None => self.plan_undo_for_keys(request.page, authors.clone())?,
        };
        let undo =
            undo.ok_or_else(|| ClientError::not_found(NO_PROPOSAL_MESSAGE.to_lowercase()))?;
        Ok(UndoPlan { is_own: authors.contains(&undo.proposal.author), undo })
    }

    /// The step that undoes the latest proposal of these keys. `None` if they have no proposal to undo.
    pub fn plan_undo_for_keys(
        &mut self,
        page: Option<&str>,
        authors: Vec<RawKey>,
    ) -> Result<Option<UndoCandidate>> {
        let call = calls::PlanLatestUndo { page: page.map(str::to_owned), authors };
        Ok(self.call(call)?.map(|undo| *undo))
    }

    /// Takes the step of a plan, unless the votes or the user's proposals have changed since.
    pub fn execute_undo(
        &mut self,
        plan: (Id, &str),
        request: UndoRequest<'_>,
    ) -> Result<UndoOutcome> {
        let UndoPlan { undo, is_own } = self.plan_undo(request)?;
        if (undo.proposal.id, undo.step.word()) != plan {
            let proposal = if request.proposal.is_some() { "the" } else { "your latest" };
            return Err(ClientError::refused(
                message!(
                    "nothing was undone, because {proposal} proposal or its votes have just changed"
                )
                .step("Look at the proposal again"),
            ));
        }

        let author = PublicKey::admit(undo.proposal.author).map_err(ClientError::refused)?;
        let key = request.key.map(str::to_owned).or_else(|| is_own.then(|| author.to_string()));
        let page = &undo.page.to_string();
        let id = undo.proposal.id.to_string();
        let (choice, message) = match undo.step {
            UndoStep::Withdraw => (Choice::Withdraw, "You took the proposal back."),
            UndoStep::VoteAgainst => (
                Choice::Reject,
                "You voted no on your proposal. The other members can still pass it.",
            ),
            UndoStep::Revert { .. } => {
                // The mark makes the next undo skip the latest proposal, so it must stand on no other revert.
                let purpose = request.proposal.is_none().then_some(Purpose::Undo);
                let reason = request.reason.map(str::to_owned);
                let options = ProposeOptions { key, reason, ..ProposeOptions::default() };
                return self.propose_revert(page, &id, &options, purpose);
            }
            UndoStep::Impossible(_) => {
                return Err(ClientError::refused("the proposal cannot be undone"));
            }
        };

        let reason = request.reason.map_or(Reason::for_purpose(Purpose::Withdrawal), Reason::new);
        self.vote_with_reason(page, &[id], choice, key.as_deref(), &reason, VoteMode::default())?;
        Ok(UndoOutcome { proposals: Vec::new(), message: message.to_owned() })
    }

    fn propose_revert(
        &mut self,
        page: &str,
        id: &str,
        options: &ProposeOptions,
        purpose: Option<Purpose>,
    ) -> Result<UndoOutcome> {
        let (proposals, left_out) = match revert::revert_silently(self, page, id, options, purpose)?
        {
            Reverted::Proposal(proposal) => (vec![proposal.id], 0),
            Reverted::Batch(batch) => (batch.vote_on, batch.left_out),
        };
        let people = KeyNames::load(self);
        let reviews = self.fetch_reviews(page, proposals.clone())?;
        let mut lines = Vec::new();
        for review in proposals.iter().filter_map(|id| reviews.get(*id)) {
            let reader = ReaderContext { people: people.people(), own: Some(review.author) };
            lines.push(format!("You proposed {}.", review.description.aim().line(reader)));
            let outlook = review.votes.as_ref().map_or_default(VoteSummary::outlook);
            lines.extend(outlook.iter().map(|text| text.line(reader)));
            lines.extend(outlook.is_empty().then(|| "The change has enough votes.".to_owned()));
        }
        if left_out > 0 {
            let names = format_count(left_out, "name");
            self.report_omission(
                message!("you have too many open proposals, so the undo leaves out {names}")
                    .step("Undo the change again when these proposals are final"),
            );
        }
        Ok(UndoOutcome { proposals, message: lines.join("\n") })
    }
}
