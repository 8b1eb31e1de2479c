//! Lists the proposals that a member has voted on lately, also if they have ended.

use std::{
    cmp::Reverse,
    collections::{HashMap, HashSet},
};

use djdns_api::{
    failure::Failure,
    proposal::{ProposalList, VotedProposals},
};
use djdns_base::{id::Id, key::PublicKey, util::sort::CompactSort};
use djdns_governance::{Governance, agenda, ballot::Choice};
use djdns_history::Records;

use super::{ChangeDescriber, add_votes};
use crate::{
    Api, batch,
    limits::REVIEW_OWN_VOTES_MAX,
    operations,
    proposals::add_change_details,
    quorum::{NodeAttendance, SeatAvailability},
    survey,
};

/// Ended proposals that are searched for votes during a loan (choice: votes come in another order than their proposals).
const LOAN_PROPOSALS_READ_MAX: usize = 4 * REVIEW_OWN_VOTES_MAX;

/// The proposals that the viewers have voted on, by page.
pub(in crate::review) fn list_voted_proposals(
    api: Api<'_>,
    viewers: &[PublicKey],
) -> Result<Vec<VotedProposals>, Failure> {
    let node = api.node;
    let attendance = NodeAttendance::collect(api);
    let mut pages = Vec::new();
    for (page, keys) in survey::select_clubs(node, node.pages(), viewers) {
        let records = node.records(&page.page().id())?;
        let mut ids = find_voted_proposal_ids(&records, &page, &keys)?;
        let has_more = ids.len() > REVIEW_OWN_VOTES_MAX;
        ids.truncate(REVIEW_OWN_VOTES_MAX);
        if ids.is_empty() {
            continue;
        }
        let mut reviewer = ChangeDescriber::new(api, &page);
        let mut reviews = reviewer.describe_with_details(&ids, &keys)?;
        for review in reviews.iter_mut().filter(|review| review.votes.is_none()) {
            let votes = records.votes(&review.id)?;
            add_votes(&page, review, &votes, &keys);
        }

        let seats = SeatAvailability::new(&page, &attendance);
        let found = reviews.iter().filter_map(|review| reviewer.find_statement(&review.id));
        let statements = Vec::from_iter(found);
        let (batches, mut proposals) =
            batch::report_proposals(node, &page, &seats, statements.iter());
        operations::add_seal_delay(api, &page, &seats, &mut proposals);
        let list =
            ProposalList { page: page.page().name().to_string(), batches, proposals, more: 0 };
        let list = add_change_details(api, &page, list)?;
        pages.push(VotedProposals { page_id: page.page().id(), changes: reviews, list, has_more });
    }
    Ok(pages)
}

/// The proposals that the keys have voted on, newest vote first. If there are more than a list shows, it has at least one more.
fn find_voted_proposal_ids(
    records: &Records<'_>,
    page: &Governance,
    keys: &[PublicKey],
) -> Result<Vec<Id>, Failure> {
    let mut votes = Vec::new();
    for key in keys {
        votes.extend(list_newest_votes(records, key)?);
    }
    let lent_since = keys.iter().filter_map(|key| Some(page.lending_presence(key)?.sequence)).min();
    if let Some(since) = lent_since {
        votes.extend(list_votes_during_loan(records, page, since)?);
    }

    votes.sort_compact_by_key(|(id, sequence)| (Reverse(*sequence), *id));
    let mut seen = HashSet::new();
    Ok(votes.into_iter().map(|(id, _)| id).filter(|id| seen.insert(*id)).collect())
}

/// The proposals of a member's newest votes, each with the sequence of her ballot.
fn list_newest_votes(records: &Records<'_>, key: &PublicKey) -> Result<HashMap<Id, u64>, Failure> {
    let mut newest = HashMap::new();
    let mut last_sequence = None;
    for vote in records.votes_by(key) {
        let vote = vote?;
        // The proposals of one ballot are listed by their ids, so it is read to its end.
        if newest.len() > REVIEW_OWN_VOTES_MAX && last_sequence != Some(vote.sequence) {
            break;
        }
        last_sequence = Some(vote.sequence);
        if vote.choice == Choice::Withdraw {
            continue;
        }

        // The votes on the requests of a batch count as one vote on the batch.
        let mut id = vote.target;
        if vote.reason.marks.citation.is_some()
            && let Some(record) = records.proposal(&id)?
            && let Some(batch) = record.batches.first()
        {
            id = *batch;
        }
        newest.entry(id).or_insert(vote.sequence);
    }
    Ok(newest)
}

/// The proposals for which a lender's vote may have counted: the open ones, and the newest with a vote since her loan.
fn list_votes_during_loan(
    records: &Records<'_>,
    page: &Governance,
    since: u64,
) -> Result<Vec<(Id, u64)>, Failure> {
    let mut found = Vec::new();
    for item in agenda::list_items(page) {
        let cast = item.operations.first().into_iter().flat_map(|operation| operation.cast());
        let ballots = cast.filter(|(_, cast)| cast.choice != Choice::Withdraw);
        let newest = ballots.filter_map(|(_, cast)| Some(cast.ballot.as_ballot()?.sequence)).max();
        found.extend(newest.map(|sequence| (item.id(), sequence)));
    }

    let ended =
        records.proposals().filter(|row| !row.as_ref().is_ok_and(|it| it.outcome.is_none()));
    for record in ended.take(LOAN_PROPOSALS_READ_MAX) {
        let id = record?.id();
        let votes = records.votes(&id)?.into_iter().filter(|vote| vote.choice != Choice::Withdraw);
        let newest = votes.map(|vote| vote.sequence).max();
        found.extend(newest.filter(|sequence| *sequence >= since).map(|sequence| (id, sequence)));
    }
    Ok(found)
}
