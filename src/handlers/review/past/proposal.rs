//! Finds one proposal by its id, and says how its vote stands or has ended.
//!
//! Without a page, a command searches the pages that the user has chosen, their subpages, and the pages that this machine seals. A word
//! that is a page's name, or the beginning of a page's id, means that page.

use std::collections::BTreeSet;

use djdns_api::{
    change::{ChangeTense, WithdrawalKind},
    error::proposal::ProposalError,
    failure::Failure,
    proposal::ProposalState,
    review::{Voter, VoterGroup},
    timeline::{ProposalCard, ProposalPlace},
};
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    util::sort::CompactSort,
};
use djdns_governance::{Governance, ballot::Choice, history::Outcome, operation::RosterChange};
use djdns_history::{ProposalRecord, Vote};
use djdns_node::Node;

use super::{ChangeDescriber, add_votes, replaced_keys};
use crate::{Api, fates, survey};

/// The members without a vote that a card names (choice: a club whose members know each other).
const NOT_VOTED_NAMED_MAX: usize = 30;

/// The operation or batch whose id begins with these digits, in one page or by default in the user's pages.
pub(crate) fn find(
    node: &Node,
    page: Option<&Governance>,
    digits: &str,
) -> Result<ProposalPlace, Failure> {
    let mut places = Vec::new();
    for searched in survey::list_searched_pages(node, page) {
        let page_id = searched.page().id();
        let records = match node.records(&page_id) {
            Ok(records) => records,
            // One damaged page must not hide the proposals of the others.
            Err(_) if page.is_none() => continue,
            Err(failure) => return Err(failure),
        };
        for id in records.ids_with_prefix(digits).take(2) {
            let selector = node.name_selector(searched.page());
            places.push(ProposalPlace { page: page_id, selector, id: id? });
        }
    }
    places.sort_compact_by_key(|place| place.id);

    if let [first, second, ..] = &places[..] {
        return Err(Failure::refused(format!(
            "`{digits}` matches both {} and {}: give more digits",
            first.id, second.id
        )));
    }
    places.pop().ok_or_else(|| {
        let prefix = digits.to_owned();
        match page {
            Some(page) => ProposalError::NotInHistory { page: page.page().name().clone(), prefix },
            None => ProposalError::InNoPage { prefix },
        }
        .into()
    })
}

/// The batch of an operation, also if some or all of its operations have ended.
pub(crate) fn find_batch_of(
    node: &Node,
    page: &Governance,
    operation: Id,
) -> Result<Option<Id>, Failure> {
    let record = node.records(&page.page().id())?.proposal(&operation)?;
    let batches = record.map_or_default(|record| record.batches);

    let open = batches.iter().filter_map(|id| page.batch(id));
    match open.min_by_key(|batch| page.is_batch_replaced(batch)) {
        Some(batch) => Ok(Some(batch.id())),
        None => Ok(batches.first().copied().filter(|_| page.proposal(&operation).is_none())),
    }
}

/// The card of an operation or a batch, with its votes also if it has ended.
pub(crate) fn card(api: Api<'_>, page: &Governance, id: Id) -> Result<ProposalCard, Failure> {
    let node = api.node;
    let unknown = || Failure::not_found(format!("there is no proposal {id} here"));
    let records = node.records(&page.page().id())?;
    let record = records.proposal(&id)?.ok_or_else(unknown)?;
    let ids = record.operations();
    let mut reviewer = ChangeDescriber::new(api, page);
    let mut change = reviewer.describe_with_details(&[id], &[])?.pop().ok_or_else(unknown)?;

    let state_of = |id: &Id| fates::find_state(node, page, id).unwrap_or(ProposalState::Unknown);
    let state =
        ids.first().map(state_of).filter(|first| ids.iter().all(|id| state_of(id) == *first));
    let is_final = state == Some(ProposalState::Sealed);

    let is_open = change.votes.is_some();
    let mut not_voted = if is_open {
        let open = Vec::from_iter(ids.iter().filter_map(|id| page.proposal(id)));
        members_except(page, |key| open.iter().any(|proposal| proposal.vote_by(key).is_some()))
    } else {
        let votes = records.votes(&id)?;
        add_votes(page, &mut change, &votes, &[]);
        list_non_voters(node, page, &record, &votes)
    };
    // No member is asked to vote on a proposal that its author has given up.
    let has_approval = change.votes.as_ref().is_some_and(|votes| !votes.agreed.is_empty());
    if change.withdrawal.is_some_and(|how| how == WithdrawalKind::Replaced || !has_approval) {
        not_voted = VoterGroup::default();
    }
    if is_final {
        change.tense = ChangeTense::Done;
    }

    let seal = match record.outcome {
        Some(Outcome::Sealed(height)) if is_final => records.seal(height)?,
        _ => None,
    };
    Ok(ProposalCard {
        state,
        is_open,
        final_since: seal.map(|seal| seal.time),
        replaced_by: records.replacement(&record)?,
        not_voted,
        replaced_keys: replaced_keys::filter_mentioned_in_change(
            &replaced_keys::list_for_page(node, page),
            &change,
        ),
        change,
    })
}

/// The present members who could have voted on an ended proposal, and did not. Empty if this machine may lack some ballots.
fn list_non_voters(
    node: &Node,
    page: &Governance,
    record: &ProposalRecord,
    votes: &[Vote],
) -> VoterGroup {
    let tally = record.operations().first().and_then(|id| page.ended(id)?.tally);
    let approvals = votes.iter().filter(|vote| vote.choice == Choice::Approve).count();
    if tally.is_some_and(|tally| approvals < tally.approvers as usize) {
        return VoterGroup::default();
    }

    let ended_at = record.outcome.map_or(record.arrival.height + 1, Outcome::height);
    let mut left_out = list_keys_admitted_since(node, page, ended_at);
    let cast = votes.iter().filter(|vote| vote.choice != Choice::Withdraw);
    left_out.extend(cast.map(|vote| vote.voter.raw()));
    members_except(page, |key| left_out.contains(&key.raw()))
}

/// The keys that the seal of this height or a later seal has admitted.
fn list_keys_admitted_since(node: &Node, page: &Governance, height: u64) -> BTreeSet<RawKey> {
    let later = node.roster_changes(page).take_while(|sealed| sealed.height >= Some(height));
    let keys = later.filter_map(|sealed| match sealed.change {
        RosterChange::Add(new) => Some(new.key),
        RosterChange::Replace(replacement) => Some(replacement.new),
        _ => None,
    });
    keys.collect()
}

fn members_except(page: &Governance, is_left_out: impl Fn(&PublicKey) -> bool) -> VoterGroup {
    let mut keys = page.page().roster().iter().map(|(key, _)| key).filter(|key| !is_left_out(key));

    let named = keys.by_ref().take(NOT_VOTED_NAMED_MAX).copied().map(Voter::new).collect();
    VoterGroup { named, more: keys.count() }
}
