//! Finds the user's undecided request to join a page.

use djdns_base::{id::Id, key::PublicKey};

use super::{Client, Petition, PetitionState, ProposalState, Result};

/// A request to join a page that its participants have not decided yet, by `author` or by any of this machine's keys.
///
/// # Errors
/// When petitions cannot be read.
pub fn find_pending_join(
    client: &mut Client,
    page: Id,
    author: Option<PublicKey>,
) -> Result<Option<Petition>> {
    let waits = |petition: &Petition| {
        let is_voted_on = petition.state == PetitionState::TakenUp
            && matches!(petition.proposal_state, Some(ProposalState::Open | ProposalState::Passed));
        let is_meant =
            petition.page_id == page && author.is_none_or(|author| author == petition.author);
        is_meant && petition.joins_as.is_some() && (petition.is_pending() || is_voted_on)
    };
    Ok(client.own_petitions()?.into_iter().find(waits))
}
