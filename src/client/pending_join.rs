//! Finds the user's undecided request to join a page.

use super::{Client, Petition, PetitionState, ProposalState, Result};
use crate::{id::Id, key::PublicKey};

/// A request to join a page that its participants have not decided yet, by `author` or by any of this machine's keys.
///
/// # Errors
/// When petitions cannot be read.
pub(crate) fn waiting(
    client: &mut Client,
    page: Id,
    author: Option<PublicKey>,
) -> Result<Option<Petition>> {
    let waits = |one: &Petition| {
        let is_voted_on = one.state == PetitionState::TakenUp
            && matches!(one.proposal_state, Some(ProposalState::Open | ProposalState::Passed));
        let is_meant = one.page_id == page && author.is_none_or(|author| author == one.author);
        is_meant && one.joins_as.is_some() && (one.is_pending() || is_voted_on)
    };
    Ok(client.own_petitions()?.into_iter().find(waits))
}
