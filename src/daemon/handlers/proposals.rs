//! Handles the requests about proposals, petitions and the inbox.

use super::{Api, hooks::ReviewHooks, petitions, proposal_list};
use crate::{
    api::{
        change::OperationSubject,
        decisions::{ProposalAnswer, ProposalRequest},
        inbox::Inbox,
        proposal::{Proposal, ProposalList, all_proposals_mut},
        request::{Failure, PageSelector},
    },
    governance::Governance,
    hooks::Features,
    id::Id,
    text::change::diff,
};

pub(super) fn handle(api: Api<'_>, request: ProposalRequest) -> Result<ProposalAnswer, Failure> {
    let node = api.node;
    let now = api.node.timestamp();
    let listed = |page: PageSelector,
                  list: &dyn Fn(&Governance) -> Result<ProposalList, Failure>| {
        let page = node.select(&page)?;
        add_change_details(api, &page, list(&page)?)
    };
    Ok(match request {
        ProposalRequest::List { page, all, after } => {
            ProposalAnswer::List(listed(page, &|page| {
                Ok(proposal_list::list_proposals(api, page, all, after))
            })?)
        }
        ProposalRequest::Find { page, prefix } => ProposalAnswer::Found(listed(page, &|page| {
            proposal_list::find_proposal_by_prefix(api, page, &prefix)
        })?),
        ProposalRequest::Batch { page, prefix } => ProposalAnswer::Found(listed(page, &|page| {
            proposal_list::find_full_batch_by_prefix(api, page, &prefix)
        })?),
        ProposalRequest::Inbox { key } => {
            ProposalAnswer::Inbox(add_site_files(api, api.list_inbox(key, now)?))
        }
        ProposalRequest::Ask { petition } => petitions::submit_petition(node, &petition, now)?,
        ProposalRequest::Refuse { refusal } => petitions::decline_petition(node, &refusal, now)?,
        ProposalRequest::Petition { prefix } => petitions::find_by_prefix(node, &prefix, now)?,
        ProposalRequest::Petitions { page, all } => {
            let page = node.select(&page)?;
            let mut list = petitions::list_for_page(node, &page, all, now)?;
            super::link_checks::check_requested_links(api, &page, &mut list.petitions);
            ProposalAnswer::Petitions(list)
        }
        ProposalRequest::DraftRequest { page, author, owners } => ProposalAnswer::RequestDraft(
            petitions::prepare_request_draft(api, &page, author, &owners)?,
        ),
        ProposalRequest::FetchForRequest { name, page } => {
            ProposalAnswer::Fetched(petitions::light::fetch_page_for_request(api, name, page)?)
        }
        ProposalRequest::OwnPetitions => ProposalAnswer::Petitions(petitions::list_own(node, now)?),
    })
}

/// Completes a list with the records that ended proposals replaced, and with the files of sites.
pub(super) fn add_change_details(
    api: Api<'_>,
    page: &Governance,
    mut list: ProposalList,
) -> Result<ProposalList, Failure> {
    let (ended, open): (Vec<&mut Proposal>, Vec<&mut Proposal>) =
        all_proposals_mut(&mut list.batches, &mut list.proposals)
            .partition(|proposal| proposal.end_height().is_some());
    let ids: Vec<Id> = ended.iter().map(|proposal| proposal.id).collect();
    for (one, changed) in ended.into_iter().zip(api.node.find_entry_changes(page.page(), &ids)?) {
        if let Some(changed) = changed {
            (one.subject, one.lines) =
                (OperationSubject::of_entry(&changed), diff::diff_records(&changed, false, true));
        }
    }
    Features::add_proposal_details(
        api,
        open.into_iter().map(|proposal| (page, proposal)).collect(),
    );
    Ok(list)
}

fn add_site_files(api: Api<'_>, mut inbox: Inbox) -> Inbox {
    let pages: Vec<_> = inbox.pages.iter().map(|waiting| api.node.page(&waiting.page_id)).collect();
    let mut proposals = Vec::new();
    for (waiting, page) in inbox.pages.iter_mut().zip(&pages) {
        let Some(page) = page else { continue };
        proposals.extend(
            all_proposals_mut(&mut waiting.batches, &mut waiting.proposals)
                .map(|proposal| (page, proposal)),
        );
    }
    Features::add_proposal_details(api, proposals);
    inbox
}
