//! Changes a name as a whole, from the state that its author has seen to the state that she wants.

use djdns_api::error::plan::PlanError;
use djdns_base::{id::Id, key::PublicKey};
use djdns_page::{delta::revision::Revision, entry::RecordSets, name::Owner};

use super::{
    entry::EntryRecordSets,
    plan::{EditPlan, NameEdit, NameState, RequestEdit, Submitted},
    rename,
};
use crate::{Client, ClientError, Petition, ProposalState, Result};

/// What a revision has become.
pub enum RevisionOutcome {
    /// The proposal or batch.
    Proposal(Id),
    /// The name is as it is served, so the author's open change is withdrawn.
    Withdrawal,
    Request(Box<Petition>),
}

impl From<Submitted> for RevisionOutcome {
    fn from(submitted: Submitted) -> RevisionOutcome {
        match submitted {
            Submitted::Petition(petition) => RevisionOutcome::Request(petition),
            Submitted::Proposal(proposal) => match proposal.state {
                ProposalState::Withdrawn => RevisionOutcome::Withdrawal,
                _ => RevisionOutcome::Proposal(proposal.deciding_batch().unwrap_or(proposal.id)),
            },
        }
    }
}

/// A name with the open change of an author. No key is unlocked.
pub fn read_name(
    client: &mut Client,
    page: &str,
    author: Option<PublicKey>,
    owner: &Owner,
) -> Result<NameState> {
    EditPlan::for_reading(client, page, author)?.fetch_name_state(client, owner)
}

/// Proposes or requests a revision of the name `owner`, in place of the author's open change of it. Another `new_owner` renames it.
pub fn revise_name(
    client: &mut Client,
    mut plan: EditPlan,
    owner: &Owner,
    new_owner: &Owner,
    revision: &Revision,
) -> Result<RevisionOutcome> {
    plan.revised_name = Some(owner.clone());
    let name = owner.at(&plan.page.name).map_err(ClientError::invalid)?;

    let merge = |sets: &mut EntryRecordSets| {
        // Her own records are valid, so a result that is not has met another member's records, as an alias meets an address.
        let is_valid = |sets: &EntryRecordSets| {
            *sets == revision.wanted
                || RecordSets::admit(sets.clone(), new_owner, &plan.page.name).is_ok()
        };
        let merged = revision.merge(sets).ok().filter(is_valid);
        *sets = merged.ok_or_else(|| PlanError::ChangedMeanwhile { name: name.clone() })?;
        Ok(())
    };
    if new_owner == owner {
        return Ok(plan.submit_typed_change(client, owner, &merge)?.into());
    }

    let mut sets = plan.fetch_name_state(client, owner)?.basis.shown;
    merge(&mut sets)?;
    rename::submit_rename(client, &plan, owner, new_owner, sets, |client, edits| {
        submit_edits(client, &plan, edits)
    })
}

/// Proposes or requests edits that belong together.
fn submit_edits(
    client: &mut Client,
    plan: &EditPlan,
    edits: &[NameEdit<'_>],
) -> Result<RevisionOutcome> {
    if plan.needs_request() {
        let edits: Vec<RequestEdit<'_>> = (edits.iter())
            .map(|edit| RequestEdit { owner: edit.owner.clone(), edit: &*edit.edit, adds: false })
            .collect();
        return Ok(RevisionOutcome::Request(Box::new(plan.send_request(client, &edits)?)));
    }

    let batch = plan.change_names(client, edits)?;
    let id = batch.vote_on.first().or(batch.proposals.first());
    Ok(id.map_or(RevisionOutcome::Withdrawal, |id| RevisionOutcome::Proposal(*id)))
}
