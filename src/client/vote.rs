//! Casts ballots.

use std::collections::HashSet;

use super::{
    Batch, Client, ClientError, Petition, Proposal, Result, SignOptions, parse, participant,
    signing,
};
use crate::{
    api::{error::action::ActionError, proposal::ids, request::FailureKind},
    control::calls,
    governance::ballot::Choice,
    id::Id,
    key::SecretKey,
    text::review::standing,
};

/// The proposals and batches of a vote, with their new vote counts.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Tally {
    /// The proposals that the vote named.
    pub proposals: Vec<Proposal>,
    /// The batches that the vote named.
    pub batches: Vec<Batch>,
}

impl Client {
    /// Votes on proposals and batches. Each of `ids` is an id, or its first six or more digits.
    ///
    /// The vote replaces the key's earlier vote on the same proposals.
    ///
    /// # Errors
    /// [`ClientError::NotParticipant`], or if an id is unknown. Then no vote is cast.
    pub fn vote(
        &mut self,
        page: &str,
        ids: &[impl AsRef<str>],
        choice: Choice,
        options: &SignOptions,
    ) -> Result<Tally> {
        let key = participant::signer(self, page, options.key.as_deref())?;
        self.vote_with(page, ids, choice, options.reason.as_deref().unwrap_or_default(), &key)
    }

    /// [`Client::vote`] with an unlocked key.
    pub(crate) fn vote_with(
        &mut self,
        page: &str,
        ids: &[impl AsRef<str>],
        choice: Choice,
        reason: &str,
        key: &SecretKey,
    ) -> Result<Tally> {
        let prefixes =
            ids.iter().map(|id| parse::prefix(id.as_ref()).map_err(ClientError::invalid));
        let prefixes: Vec<String> = prefixes.collect::<Result<_>>()?;
        if prefixes.is_empty() {
            return Err(ClientError::invalid("a vote needs the id of a proposal"));
        }

        let targets: Vec<Id> = prefixes
            .iter()
            .map(|prefix| find(self, page, prefix, prefixes.len() == 1))
            .collect::<Result<_>>()?;
        signing::cast(self, page, key, &targets, choice, reason)?;

        let mut tally = Tally::default();
        let mut seen = HashSet::new();
        for (prefix, _) in prefixes.iter().zip(targets).filter(|(_, id)| seen.insert(*id)) {
            let found = self.find_proposal(page, prefix)?;
            if found.batches.is_empty() {
                tally.proposals.extend(found.proposals);
            }
            tally.batches.extend(found.batches);
        }
        Ok(tally)
    }
}

/// The id that the ballot names: that of an operation, or that of a batch for all its operations.
///
/// If it `is_only` in the ballot, an operation that has ended is refused here, in plainer words than the node's.
fn find(client: &mut Client, page: &str, prefix: &str, is_only: bool) -> Result<Id> {
    let named = match client.find_proposal(page, prefix) {
        Err(ClientError::Failed(failure)) if failure.kind == FailureKind::NotFound => {
            return Err(match client.call(calls::petition(prefix)) {
                Ok((petition, _)) => instead_of(&petition).into(),
                _ => failure.into(),
            });
        }
        named => named?,
    };

    if let ([], [ended]) = (&named.batches[..], &named.proposals[..])
        && is_only
        && ended.ended_at().is_some()
    {
        let id = ended.id.short();
        let state = standing::state(ended.state, None);
        return Err(ClientError::refused(format!("the proposal {id} is closed: it {state}")));
    }

    let id = ids(&named.batches, &named.proposals).next();
    id.ok_or_else(|| ClientError::not_found(format!("no operation has the id `{prefix}`")))
}

/// The error of a vote on a petition.
fn instead_of(petition: &Petition) -> ActionError {
    let Petition { id, state, proposal, proposal_state, .. } = *petition;
    let page = petition.page.to_string();
    ActionError::VoteOnPetition { page, petition: id, state, proposal, proposal_state }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::{PetitionState, ProposalState};

    #[test]
    fn a_petition_leads_to_its_operation() {
        let check = |state, proposal_state, expect: &str| {
            let said =
                instead_of(&Petition { proposal_state, ..Petition::example(1, state) }).to_string();
            assert!(said.starts_with("`01010101` is a petition, "), "{said}");
            assert!(said.ends_with(expect), "{said}");
        };
        let proposed = "proposed as operation abababab";
        check(
            PetitionState::TakenUp,
            Some(ProposalState::Open),
            &format!("{proposed}\nVote on the operation: `djdns vote ff.ct. abababab`"),
        );
        check(
            PetitionState::TakenUp,
            Some(ProposalState::Sealed),
            &format!("{proposed}, which is final"),
        );
        check(PetitionState::TakenUp, None, proposed);
        check(PetitionState::Waiting, None, "`djdns propose ff.ct. --from-request 01010101`");
        check(PetitionState::Refused, None, "not a proposal. Its state is: refused");
    }
}
