//! Finds one proposal by its id, and reads from the log how its vote ended.
//!
//! A page forgets the ballots of an ended proposal, and a page that came as a snapshot never knew the outcome.
//!
//! Without a page, a command searches the pages that the user has chosen, their subpages, and the pages that this machine seals. A word
//! that is a page's name, or the beginning of a page's id, means that page.

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::{
    change::{ChangeTense, WithdrawalKind},
    error::proposal::ProposalError,
    failure::Failure,
    proposal::ProposalState,
    review::{Voter, VoterGroup},
    timeline::{ProposalCard, ProposalPlace},
};
use djdns_base::{
    id::{Id, Kind},
    key::{PublicKey, RawKey},
    time::Timestamp,
};
use djdns_governance::{
    Governance, ballot::Choice, history::Outcome, limits::OPERATION_LIFE, operation::RosterChange,
    seal::SealRecord, statement::Statement,
};
use djdns_node::{Node, sentence};
use djdns_store::Cursor;

use super::{ChangeDescriber, LogTail, replaced_keys};
use crate::{
    handlers::{Api, operations},
    limits::REVIEW_HISTORY_READS_MAX,
};

/// The statements with one prefix that are read (choice: six digits rarely match two).
const MATCHES_MAX: usize = 64;
/// The members without a vote that a card names (choice: a club whose members know each other).
const NOT_VOTED_NAMED_MAX: usize = 30;

/// The operation or batch whose id begins with these digits, in one page or by default in the user's pages.
pub(in crate::handlers) fn find(
    node: &Node,
    page: Option<&Governance>,
    digits: &str,
) -> Result<ProposalPlace, Failure> {
    // A stranger could make a proposal with the same first digits in a page that this machine only relays.
    let is_meant = |other: &Governance| match page {
        Some(page) => page.page().id() == other.page().id(),
        None => node.who_chose_page(&other.page().id()).is_chosen() || node.is_hosted(other),
    };

    let mut places = Vec::new();
    for id in node.store.ids_with_prefix(digits).map_err(sentence)?.into_iter().take(MATCHES_MAX) {
        let Some(statement) = operations::read_statement(node, &id) else { continue };
        if matches!(statement.kind(), Kind::Operation | Kind::Batch)
            && let Some(page) = node.page(&statement.page()).filter(is_meant)
        {
            let selector = node.name_selector(page.page());
            places.push(ProposalPlace { page: page.page().id(), selector, id });
        }
    }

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
pub(in crate::handlers) fn find_batch_of(
    node: &Node,
    page: &Governance,
    operation: Id,
) -> Result<Option<Id>, Failure> {
    let Some(author) = operations::read_statement(node, &operation).map(|found| found.author())
    else {
        return Ok(None);
    };
    let has_operation = |statement: &&Statement| {
        statement.author() == author
            && statement.as_batch().is_some_and(|batch| batch.operations.contains(&operation))
    };

    let open =
        page.batches().filter(has_operation).min_by_key(|batch| page.is_batch_replaced(batch));
    if open.is_some() || page.proposal(&operation).is_some() {
        return Ok(open.map(Statement::id));
    }
    let tail = VoteEnd::find(node, page, &[operation])?.read_tail(node, page)?;
    Ok(tail.batches.iter().find(has_operation).map(Statement::id))
}

/// The card of an operation or a batch, with its votes also if it has ended.
pub(in crate::handlers) fn card(
    api: Api<'_>,
    page: &Governance,
    id: Id,
) -> Result<ProposalCard, Failure> {
    let node = api.node;
    let unknown = || Failure::not_found(format!("there is no proposal {id} here"));
    let mut reviewer = ChangeDescriber::new(api, page);
    let statement = reviewer.find_statement(&id).ok_or_else(unknown)?;
    let ids = statement.as_batch().map_or(vec![id], |batch| batch.operations.clone());
    let mut change = reviewer.describe_with_details(&[id], &[])?.pop().ok_or_else(unknown)?;

    let is_open = change.votes.is_some();
    let end = if is_open { None } else { Some(VoteEnd::find(node, page, &ids)?) };
    let state_of = |id: &Id| match operations::find_operation_state(page, id) {
        Some(state) => state,
        None if end.as_ref().is_some_and(|end| end.applied.contains(id)) => ProposalState::Sealed,
        None => ProposalState::Unknown,
    };
    let state =
        ids.first().map(state_of).filter(|first| ids.iter().all(|id| state_of(id) == *first));
    let is_final = state == Some(ProposalState::Sealed);

    let mut not_voted = match &end {
        Some(end) => {
            let tail = end.read_tail(node, page)?;
            tail.add_votes(page, &mut change, &[]);
            end.not_voted(node, page, &tail, &id)
        }
        None => {
            let open = Vec::from_iter(ids.iter().filter_map(|id| page.proposal(id)));
            members_except(page, |key| open.iter().any(|proposal| proposal.vote_by(key).is_some()))
        }
    };
    // No member is asked to vote on a proposal that its author has given up.
    let has_approval = change.votes.as_ref().is_some_and(|votes| !votes.agreed.is_empty());
    if change.withdrawal.is_some_and(|how| how == WithdrawalKind::Replaced || !has_approval) {
        not_voted = VoterGroup::default();
    }
    if is_final {
        change.tense = ChangeTense::Done;
    }

    Ok(ProposalCard {
        state,
        is_open,
        final_since: end.and_then(|end| end.applied_at).filter(|_| is_final),
        not_voted,
        replaced_keys: replaced_keys::filter_mentioned_in_change(
            &replaced_keys::list_for_page(node, page),
            &change,
        ),
        change,
    })
}

/// The rejections of some operations that one seal has applied: for each proposal or batch, the ballot of each objector.
pub(in crate::handlers) fn outvoted_ballots(
    node: &Node,
    page: &Governance,
    ids: &[Id],
) -> Result<BTreeMap<Id, BTreeMap<PublicKey, Statement>>, Failure> {
    let tail = VoteEnd::find(node, page, ids)?.read_tail(node, page)?;

    let mut proposals = BTreeMap::new();
    for (proposal, members) in
        tail.seals.iter().flat_map(|seal| tail.group_operations_by_batch(seal))
    {
        let mut ballots = BTreeMap::new();
        for id in ids.iter().filter(|id| members.contains(id)) {
            let author = page.ended(id).and_then(|ended| ended.author);
            for (voter, (_, choice, ballot)) in tail.latest_votes_on(id) {
                if *choice == Choice::Reject && author != Some(*voter) {
                    ballots.insert(*voter, ballot.clone());
                }
            }
        }
        proposals.insert(proposal, ballots);
    }
    Ok(proposals)
}

/// The part of a log in which the votes on some ended operations lie.
struct VoteEnd {
    start: Cursor,
    /// The position after the seal that has ended the last of them.
    end: Cursor,
    /// The height of that seal.
    height: u64,
    /// The operations that a seal has applied.
    applied: BTreeSet<Id>,
    applied_at: Option<Timestamp>,
    /// The approvals that the page has counted for the first operation.
    approvers: usize,
}

impl VoteEnd {
    fn find(node: &Node, page: &Governance, ids: &[Id]) -> Result<VoteEnd, Failure> {
        let page_id = page.page().id();
        let positions =
            ids.iter().take(MATCHES_MAX).map(|id| node.store.find_change_position(&page_id, id));
        let start = positions.flatten().min().unwrap_or(Cursor::START);
        let tally = ids.first().and_then(|id| page.ended(id)?.tally);

        let heights: Option<Vec<u64>> =
            ids.iter().map(|id| page.outcome(id).map(Outcome::height)).collect();
        let last_height = heights.and_then(|heights| heights.into_iter().max());

        let mut vote = VoteEnd {
            start,
            end: start,
            height: 0,
            applied: BTreeSet::new(),
            applied_at: None,
            approvers: tally.map_or(0, |tally| tally.approvers as usize),
        };
        let mut pending = BTreeSet::from_iter(ids.iter().copied());
        let mut expiry = None;
        while let Some((records, next)) =
            node.store.read_change(&page_id, vote.end).map_err(sentence)?
        {
            vote.end = next;

            let mut is_over = false;
            for record in
                records.iter().filter(|record| Kind::from_tag(record.kind) == Some(Kind::Seal))
            {
                let Ok(SealRecord { seal, contents, .. }) = SealRecord::decode(&record.bytes)
                else {
                    continue;
                };
                let time = Timestamp(seal.time);
                for id in contents.operations.into_iter().filter(|id| pending.remove(id)) {
                    vote.applied.insert(id);
                    vote.applied_at = Some(time);
                }
                vote.height = seal.height;

                // Without a known outcome, the search ends when the operations must have expired (G10).
                let has_ended = match last_height {
                    Some(height) => seal.height >= height,
                    None => time > *expiry.get_or_insert(time + OPERATION_LIFE),
                };
                is_over |= has_ended || pending.is_empty();
            }
            if is_over {
                break;
            }
        }
        Ok(vote)
    }

    /// The statements of this part, and only the seals that have applied one of the operations.
    fn read_tail(&self, node: &Node, page: &Governance) -> Result<LogTail, Failure> {
        let page_id = page.page().id();
        let mut tail = LogTail::read_ending_at(node, &page_id, self.end)?;
        for _ in 0..REVIEW_HISTORY_READS_MAX {
            if tail.start > self.start {
                tail.read_further_back(node, &page_id)?;
            }
        }

        tail.seals.retain(|seal| seal.operations.iter().any(|id| self.applied.contains(id)));
        tail.load_supporting_ballots(node, &page_id, 0..1);
        Ok(tail)
    }

    /// The present members who could have voted, and did not. Empty if this machine may lack some ballots.
    fn not_voted(&self, node: &Node, page: &Governance, tail: &LogTail, id: &Id) -> VoterGroup {
        let cast = tail.latest_votes_on(id);
        let approvals = cast.values().filter(|(_, choice, _)| *choice == Choice::Approve);
        if approvals.count() < self.approvers
            || tail.start > self.start && !tail.covers_entire_log()
        {
            return VoterGroup::default();
        }

        let later = self.later_members(node, page);
        members_except(page, |key| {
            let has_voted = cast.get(key).is_some_and(|(_, choice, _)| *choice != Choice::Withdraw);
            has_voted || later.contains(&key.raw())
        })
    }

    /// The keys that were admitted when the vote was over.
    fn later_members(&self, node: &Node, page: &Governance) -> Vec<RawKey> {
        let mut keys = Vec::new();
        for sealed in node.roster_changes(page) {
            let is_later = match sealed.height {
                Some(height) => height >= self.height,
                None => {
                    node.store.find_change_position(&page.page().id(), &sealed.id)
                        >= Some(self.start)
                }
            };
            match sealed.change {
                _ if !is_later => break,
                RosterChange::Add(new) => keys.push(new.key),
                RosterChange::Replace(replacement) => keys.push(replacement.new),
                _ => {}
            }
        }
        keys
    }
}

fn members_except(page: &Governance, is_left_out: impl Fn(&PublicKey) -> bool) -> VoterGroup {
    let mut keys = page.page().roster().iter().map(|(key, _)| key).filter(|key| !is_left_out(key));

    let named = keys.by_ref().take(NOT_VOTED_NAMED_MAX).copied().map(Voter::new).collect();
    VoterGroup { named, more: keys.count() }
}
