//! Handles the requests about proposals, petitions and the inbox.

use djdns_api::{
    change::OperationSubject,
    control::calls,
    failure::Failure,
    inbox::Inbox,
    proposal::{Proposal, ProposalList, all_proposals_mut},
    text::change::diff,
};
use djdns_base::id::Id;
use djdns_governance::Governance;
use djdns_node::petitions::{early, inbox};

use super::{
    Api, admissions, effect, hooks, link_checks, open_already, petitions, proposal_list,
    registry::Handlers, review::requesters, side_effects, statements, transfer, undo,
};

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::ListProposals { page, all, after }| {
        let page = cx.api.select_or_fetch_page(&page)?;
        add_change_details(cx.api, &page, proposal_list::list_proposals(cx.api, &page, all, after))
    });
    handlers.add(|cx, calls::FindProposal { page, prefix }| {
        let page = cx.api.select_or_fetch_page(&page)?;
        let found = proposal_list::find_proposal_by_prefix(cx.api, &page, &prefix)?;
        add_change_details(cx.api, &page, found)
    });
    handlers.add(|cx, calls::FindBatch { page, prefix }| {
        let page = cx.api.select_or_fetch_page(&page)?;
        let found = proposal_list::find_full_batch_by_prefix(cx.api, &page, &prefix)?;
        add_change_details(cx.api, &page, found)
    });
    handlers.add(|cx, calls::ReadInbox { key }| {
        Ok(add_site_files(cx.api, cx.api.list_inbox(key, cx.node.timestamp())?))
    });
    handlers.add(|cx, calls::ReadEffect { page, prefix, after }| {
        let page = cx.api.select_or_fetch_page(&page)?;
        effect::report_effect(cx.node, &page, &prefix, after, cx.progress)
    });
    handlers.add(|cx, calls::PlanLatestUndo { page, authors }| {
        if let Some(page) = &page {
            cx.api.fetch_linked_pages(page)?;
        }
        undo::find_latest_undoable(cx.api, page.as_deref(), &authors, cx.progress)
    });
    handlers.add(|cx, calls::PlanUndo { page, id }| {
        undo::by_id(cx.api, &cx.node.select(&page.to_string())?, id, cx.progress)
    });
    handlers.add(|cx, calls::FindEqualOperations { page, changes }| {
        Ok(open_already::find_equal_open_operations(&cx.node.select(&page)?, &changes))
    });
    handlers.add(|cx, calls::ListAdmissions { page }| {
        Ok(admissions::list_open_admissions(&cx.api.select_or_fetch_page(&page)?))
    });
    handlers.add(|cx, calls::FindBatchToApprove { page, newcomer }| {
        Ok(cx.api.select_or_fetch_page(&page)?.batch_to_approve(&newcomer))
    });

    register_statement_calls(handlers);
    register_petition_calls(handlers);
}

fn register_statement_calls(handlers: &mut Handlers) {
    handlers.add(|cx, calls::PrepareDraft { page, author, owners, slots }| {
        let page = cx.api.select_or_fetch_page(&page)?;
        statements::prepare_draft(cx.node, &page, author, &owners, slots)
    });
    handlers.add(|cx, calls::PrepareDrafts { authors }| {
        Ok(statements::prepare_drafts(cx.api, authors))
    });
    handlers.add(|cx, calls::SubmitStatements { statements: signed }| {
        let verified = statements::verify_statements(cx.node, &signed)?;
        Ok(cx.node.try_submit(&verified)?.map_err(Box::new))
    });
    handlers.add(|cx, calls::TakeUpPetition { petition, statements: signed }| {
        let verified = statements::verify_statements(cx.node, &signed)?;
        let result = inbox::try_propose_petition(cx.node, &petition, &verified, cx.node.now())?;
        Ok(result.map_err(Box::new))
    });
}

fn register_petition_calls(handlers: &mut Handlers) {
    handlers.add(|cx, calls::PrepareRequestDraft { page, author, owners }| {
        cx.api.fetch_linked_pages(&page)?;
        petitions::prepare_request_draft(cx.api, &page, author, &owners)
    });
    handlers.add(|cx, calls::IsPageCurrent { page }| Ok(transfer::is_page_current(cx.api, page)));
    handlers.add(|cx, calls::FetchForRequest { name, page }| {
        petitions::light::fetch_page_for_request(cx.api, name, page)
    });
    handlers.add(|cx, calls::SendRequest { parts }| {
        let request = petitions::submit_request(cx.node, &parts, cx.node.timestamp())?;
        Ok(side_effects::add_to_request(cx.node, request))
    });
    handlers.add(|cx, calls::SendPetitionOnArrival { petition }| {
        early::store_join_request(cx.node, &petition.0)
    });
    handlers.add(|cx, calls::RefuseRequest { refusals }| {
        petitions::decline_request(cx.node, &refusals, cx.node.timestamp())
    });
    handlers.add(|cx, calls::WithdrawRequest { withdrawals }| {
        petitions::withdraw_request(cx.node, &withdrawals)
    });
    handlers.add(|cx, calls::FindPetition { prefix }| {
        let request = petitions::find_by_prefix(cx.node, &prefix, cx.node.timestamp())?;
        let request = side_effects::add_to_request(cx.node, request);
        let parts = petitions::load_signed_parts(cx.node, &request)?;
        Ok((request, parts))
    });
    handlers.add(|cx, calls::ListPetitions { page, all }| {
        let page = cx.api.select_or_fetch_page(&page)?;
        let mut list = petitions::list_for_page(cx.node, &page, all, cx.node.timestamp())?;
        link_checks::check_requested_links(cx.api, &page, &mut list.petitions);
        side_effects::add_to_requests(cx.node, &page, &mut list.petitions);
        Ok(list)
    });
    handlers.add(|cx, calls::ListOwnPetitions| {
        Ok(petitions::list_own(cx.node, cx.node.timestamp())?.petitions)
    });
}

/// Completes a list with the records that ended proposals replaced, the files of sites, the side effects and the requesters.
pub(crate) fn add_change_details(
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
    hooks::add_proposal_details(api, open.into_iter().map(|proposal| (page, proposal)).collect());
    side_effects::add_to_proposals(api.node, page, &mut list.batches, &mut list.proposals);
    requesters::add_to_reports(api, page, &mut list.batches, &mut list.proposals)?;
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
    hooks::add_proposal_details(api, proposals);
    inbox
}
