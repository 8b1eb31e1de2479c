//! Proposes what a petition requests (G13).

use super::{entry, proposer::Proposer};
use crate::{
    api::{calls, error::action::ActionError},
    client::{Client, ClientError, PetitionState, Proposal, ProposalState, Result, signing},
    governance::{
        operation::{NewParticipant, Replacement, RosterChange},
        petition::{Joining, Petition, edit::Edit},
    },
};

/// Proposes the change that a petition requests. Other changes of the entry since then stay.
///
/// # Errors
/// When there is no such petition, it is decided, or it is for another page; or the node's refusal.
pub fn propose(client: &mut Client, proposer: Proposer, prefix: &str) -> Result<Proposal> {
    let (report, petition) = client.signed_petition(prefix)?;
    let draft = signing::draft(client, &proposer.page, &proposer.key.public(), Vec::new(), 0)?;
    if petition.page() != draft.page {
        return Err(ActionError::PetitionOfOtherPage {
            petition: report.id,
            its_page: Box::new((report.page, report.page_id)),
            name: draft.name,
            id: draft.page,
        }
        .into());
    }
    // The node refuses it, too, but only after the operation was signed.
    if report.state != PetitionState::Waiting && !report.has_lapsed() {
        let is_open = report.proposal_state == Some(ProposalState::Open);
        let (page, open_proposal) = (proposer.page, report.proposal.filter(|_| is_open));
        return Err(
            ActionError::PetitionDecided { page, state: report.state, open_proposal }.into()
        );
    }
    let proposer = Proposer { petition: Some(petition.id()), ..proposer };
    let asking = petition.asking();
    if let Some(joining) = petition.joining() {
        client.check_may_admit(&proposer.page, &proposer.key.public())?;
        // The operation has only a key. The other participants read the name with this vote.
        let said = |reason: String| Joining::vote_reason(&joining.name, &reason);
        let proposer = Proposer { approval: proposer.approval.map(said), ..proposer };
        if let Some(lost) = petition.lost_key() {
            let keys =
                Replacement { old: lost.raw(), new: asking.author, acceptance: joining.acceptance };
            return proposer.change_roster(client, &RosterChange::Replace(keys));
        }
        let new = NewParticipant { key: asking.author, power: 1, acceptance: joining.acceptance };
        return proposer.change_roster(client, &RosterChange::Add(new));
    }
    if let Some(subpage) = entry::linked(&asking.sets) {
        proposer.subpage(client, &asking.owner, &subpage.to_string())?;
    }
    let edit = requested_edit(client, &petition)?;
    proposer.change_entry(client, asking.owner.clone(), |sets: &mut entry::Sets| {
        *sets = edit.apply(&asking.sets, sets);
        Ok(())
    })
}

/// The edit that a petition states, or else the edit that the node finds in the entry's history.
fn requested_edit(client: &mut Client, petition: &Petition) -> Result<Edit> {
    if let (_, Some(edit)) = Edit::read(petition.asking()) {
        return Ok(edit);
    }
    let call = calls::requested_edit(petition.page(), petition.id());
    client
        .call_or_explain(call, "cannot tell what the petition changes")?
        .map_err(ClientError::refused)
}
