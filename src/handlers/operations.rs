//! Reports operations: what they change, how the votes stand, and what is missing.

use std::time::Duration;

use djdns_api::{
    change::{ChangeDiff, EntryChange, OperationSubject, PageContext},
    fate::{FateDetails, VotesNeeded},
    problem::{Problem, ProblemKind},
    proposal::{FinalityDelay, Proposal, ProposalState, RivalProposal, Vote},
    quorum::QuorumWarning,
    report::{Away, Power},
    text::change::diff::all_diff_lines,
};
use djdns_base::{id::Id, key::PublicKey, time::Timestamp, util::sort::CompactSort};
use djdns_governance::{
    BlockingOperation, Cast, Governance, Proposal as Open, State, agenda,
    agenda::AgendaItem,
    ballot::Choice,
    limits::{OPERATION_LIFE, POWER_UNITS},
    operation::{Change, Operation, Register},
    owners::owned_name_for_record,
    statement::Statement,
    tally,
    tally::Tally,
};
use djdns_history::Fate;
use djdns_node::{Node, recovery::forks, sealing::decision::SealWaitReason};
use djdns_page::entry::RecordSets;

use super::{Api, entry_version::find_records_at_version, quorum::SeatAvailability, undone};

pub(crate) fn report_open_or_ended(
    node: &Node,
    page: &Governance,
    seats: &SeatAvailability,
    id: &Id,
) -> Option<Proposal> {
    match page.proposal(id) {
        Some(proposal) => Some(report_open_operation(page, seats, proposal)),
        None => report_ended_operation(node, page, id),
    }
}

/// Adds to operations that wait for a seal why there is none yet, if that is known.
pub(crate) fn add_seal_delay(
    api: Api<'_>,
    page: &Governance,
    seats: &SeatAvailability,
    operations: &mut [Proposal],
) {
    let node = api.node;
    let mut waiting = operations
        .iter_mut()
        .filter(|operation| operation.state.awaits_seal() && operation.delay.is_none())
        .peekable();
    let Some(first) = waiting.peek() else { return };
    let lag = node.clock_lag(page);
    let now = node.timestamp() - lag;
    let is_due = first.seal_due.is_some_and(|due| due <= now);
    let delay = if !seats.can_reach_quorum() {
        FinalityDelay::Obstacle(Box::new(seats.list_unable_signers(page)))
    } else if let Some(problem) = explain_missing_seal(node, page)
        .or_else(|| Some(Problem::new(ProblemKind::SealPending(seats.seal_progress(page)?))))
    {
        FinalityDelay::Sealing(Box::new(problem))
    } else if api.daemon.is_none() {
        return;
    } else if let Some(due) = first.seal_due.filter(|_| !lag.is_zero() && !is_due) {
        // A client would compare the due time with the machine's clock (S6).
        FinalityDelay::NotDue(due.since(now).as_secs())
    } else if !is_due {
        return;
    } else if seats.own > 0
        && node.seal_wait_reason(&page.page().id()) == Some(SealWaitReason::AwaitsResponses)
    {
        FinalityDelay::Recalling
    } else {
        FinalityDelay::Imminent
    };
    waiting.for_each(|operation| operation.delay = Some(delay.clone()));
}

/// Why this node does not seal a page although it could.
pub(crate) fn explain_missing_seal(node: &Node, page: &Governance) -> Option<Problem> {
    let id = page.page().id();
    forks::missing_chosen_seal_problem(page, &node.decisions(&id))
        .or_else(|| node.seal_held_back_problem(&id))
}

/// The earliest time of the page's next seal.
pub(crate) fn earliest_seal_time(page: &Governance) -> Timestamp {
    Timestamp(page.page().head().time)
        + Duration::from_secs(page.page().parameters().seal_interval.into())
}

/// The report about an open operation.
pub(crate) fn report_open_operation(
    page: &Governance,
    seats: &SeatAvailability,
    proposal: &Open,
) -> Proposal {
    let state = page.state(proposal);
    let MissingVoters { named, more } = match state {
        State::Open if !page.is_abandoned(proposal) => summarize_missing_voters(page, proposal),
        _ => MissingVoters::default(),
    };
    let waits_for_a_seal = matches!(state, State::Ratified | State::Passed);
    let due = earliest_seal_time(page);
    let ballot = |(voter, cast): (&PublicKey, &Cast)| {
        let absorbed = page.absorbed(proposal, voter);
        Vote {
            voter: *voter,
            choice: cast.choice,
            power: Power(absorbed.map_or(0, |absorbed| absorbed.own.into())),
            lent: Power(absorbed.map_or(0, |absorbed| absorbed.lent.into())),
            reason: cast.ballot.reason().shown_with_citation(),
        }
    };
    let expires = Timestamp(proposal.base_time()) + OPERATION_LIFE;
    let cause = explain_fate(page, seats, proposal);
    let awaits_nodes = waits_for_a_seal && page.awaits_nodes(proposal);
    Proposal {
        rivals: find_rivals(page, proposal, &state),
        votes_needed: min_votes_needed(page, proposal),
        expires_at: Some(expires),
        expires_in: Some(expires.since(Timestamp(page.page().head().time))),
        awaited_away: named.iter().filter_map(|key| report_away_delegates(page, key)).collect(),
        awaited: named,
        awaited_more: more,
        seal_due: (waits_for_a_seal && seats.has_quorum_online && !awaits_nodes).then_some(due),
        delay: awaits_nodes.then_some(FinalityDelay::Unhosted),
        quorum_warning: quorum_warning(page, seats, proposal),
        votes: list_votes(proposal).map(ballot).collect(),
        vote_reasons: list_votes(proposal).map(|(_, cast)| cast.ballot.reason()).collect(),
        batch: find_name_change_batch(page, proposal),
        is_stranded: AgendaItem::find(page, &proposal.statement().id())
            .is_some_and(|item| item.is_stranded()),
        ..build_base_report(
            page,
            proposal.statement(),
            proposal.operation(),
            proposal.tally(),
            cause,
        )
    }
}

/// The batch of a change of names. A name with the record of its owner counts as one change, which either id decides (G15).
fn find_name_change_batch(page: &Governance, proposal: &Open) -> Option<Id> {
    let batch = agenda::batch_of(page, proposal).filter(|_| proposal.sets().is_some())?;
    let is_owner_record = |id: &Id| {
        let register = page.proposal(id).map(Open::register);
        matches!(register, Some(Register::Entry(owner)) if owned_name_for_record(&owner).is_some())
    };

    let ids = &batch.as_batch()?.operations;
    (ids.len() > 2 || !ids.iter().any(is_owner_record)).then(|| batch.id())
}

/// How an operation that can still take effect would make seals harder.
fn quorum_warning(
    page: &Governance,
    seats: &SeatAvailability,
    proposal: &Open,
) -> Option<QuorumWarning> {
    let Change::SetRoster(set) = &proposal.operation().change else { return None };
    let is_pending = matches!(page.state(proposal), State::Open | State::Passed | State::Waiting);
    is_pending.then(|| seats.quorum_warning(page, &set.change)).flatten()
}

/// The report about a closed operation, with its last tally.
pub(crate) fn report_ended_operation(node: &Node, page: &Governance, id: &Id) -> Option<Proposal> {
    let ended = page.ended(id)?;
    let statement = node.stored_statement(&page.page().id(), id)?;
    let operation = statement.as_operation()?;
    let tally = ended.tally.unwrap_or(Tally::empty(page.page().roster()));
    Some(build_base_report(page, &statement, operation, tally, Fate::Ended(ended.outcome).into()))
}

/// The part of the report that open and closed operations share.
fn build_base_report(
    page: &Governance,
    statement: &Statement,
    operation: &Operation,
    tally: Tally,
    cause: FateDetails,
) -> Proposal {
    let track = operation.change.track();
    let parameters = page.page().parameters();
    Proposal {
        id: statement.id(),
        track: track as u8,
        author: statement.author(),
        request: None,
        requester: None,
        subject: describe_subject(page, operation),
        lines: build_record_diff(page, statement.id(), operation)
            .map_or_else(Vec::new, |diff| all_diff_lines(&diff)),
        state: ProposalState::from(&cause.fate),
        cause,
        approving: Power(tally.approve),
        rejecting: Power(tally.reject),
        abstaining: Power(tally.abstain()),
        total: Power(tally.total),
        required: Power(tally.needed(track, parameters)),
        approvers: tally.approvers,
        approvers_needed: tally::voters_needed(parameters, page.page().roster().len()),
        votes_needed: None,
        votes: Vec::new(),
        vote_reasons: Vec::new(),
        rivals: Vec::new(),
        expires_at: None,
        expires_in: None,
        awaited: Vec::new(),
        awaited_more: 0,
        awaited_away: Vec::new(),
        seal_due: None,
        delay: None,
        quorum_warning: None,
        side_effects: Vec::new(),
        batch: None,
        is_stranded: false,
        name: None,
        summary: String::new(),
        diff: Vec::new(),
        reason: String::new(),
        conflicts: Vec::new(),
        warning: None,
    }
}

/// Rivals that are named with an operation, and those that are examined (choice: a line each, so
/// that a list of five thousand operations is fast).
pub(crate) const RIVALS_MAX: usize = 3;
pub(crate) const RIVALS_EXAMINED_MAX: usize = 100;

/// The operations that an operation competes with.
pub(crate) fn find_rivals(page: &Governance, proposal: &Open, state: &State) -> Vec<RivalProposal> {
    if !matches!(state, State::Open | State::Ratified | State::Passed) {
        return Vec::new();
    }
    let may_count = |other: &&Open| {
        let state = page.state(other);
        matches!(state, State::Open | State::Ratified | State::Passed | State::Outvoted(_))
            && !page.is_abandoned(other)
            && !page.has_failed_parent(other)
    };
    let rival = |other: &Open| RivalProposal {
        id: other.statement().id(),
        author: other.statement().author(),
        request: None,
        requester: None,
        subject: describe_subject(page, other.operation()),
        batch: agenda::batch_of(page, other).map(Statement::id),
    };
    let rivals = page.rivals(proposal).take(RIVALS_EXAMINED_MAX).filter(may_count);
    rivals.take(RIVALS_MAX).map(rival).collect()
}

/// Participants named as missing (choice: one line. More are counted).
const MISSING_VOTERS_MAX: usize = 8;

/// Participants that have not voted, the strongest first, and how many more there are.
#[derive(Default)]
struct MissingVoters {
    named: Vec<PublicKey>,
    more: usize,
}

fn summarize_missing_voters(page: &Governance, proposal: &Open) -> MissingVoters {
    let Some(silent) = missing_voters(page, proposal) else {
        let spoken = list_votes(proposal).count();
        return MissingVoters { named: Vec::new(), more: page.page().roster().len() - spoken };
    };
    let more = silent.len().saturating_sub(MISSING_VOTERS_MAX);
    MissingVoters {
        named: silent.into_iter().take(MISSING_VOTERS_MAX).map(|(key, _)| key).collect(),
        more,
    }
}

/// Participants that have not voted, the strongest first. `None` if the page has too many to list.
fn missing_voters(page: &Governance, proposal: &Open) -> Option<Vec<(PublicKey, u32)>> {
    let roster = page.page().roster();
    if roster.len() > VOTER_LIST_ROSTER_MAX {
        return None;
    }
    let has_spoken = |key: &PublicKey| list_votes(proposal).any(|(voter, _)| voter == key);
    let silent = roster.iter().filter(|(key, _)| !has_spoken(key));
    let mut silent: Vec<(PublicKey, u32)> = silent.map(|(key, power)| (*key, power)).collect();
    silent.sort_compact_by_key(|(key, power)| (std::cmp::Reverse(*power), *key));
    Some(silent)
}

fn list_votes(proposal: &Open) -> impl Iterator<Item = (&PublicKey, &Cast)> {
    proposal.cast().filter(|(_, cast)| cast.choice != Choice::Withdraw)
}

/// The delegates of a participant that is away.
fn report_away_delegates(page: &Governance, key: &PublicKey) -> Option<Away> {
    let presence = page.presence(key).and_then(Statement::as_presence);
    let presence = presence.filter(|_| page.is_away(key))?;
    let to = presence
        .away
        .iter()
        .filter_map(|(key, share)| Some((PublicKey::admit(*key).ok()?, *share)))
        .collect();
    Some(Away { participant: *key, to })
}

/// The largest page whose missing voters are listed by name (choice: a longer list is not read).
const VOTER_LIST_ROSTER_MAX: usize = 200;

fn explain_fate(page: &Governance, seats: &SeatAvailability, proposal: &Open) -> FateDetails {
    let mut details = FateDetails::from(Fate::of_open(page, proposal));
    details.shortfall = seats.shortfall;
    match &details.fate {
        Fate::Pending(State::Open) => details.needed = votes_needed(page, proposal),
        Fate::Pending(State::Ratified) => {
            details.other = undone::find_undoing_change(page, proposal);
        }
        Fate::Pending(State::Outvoted(by)) => {
            let rival = page.proposal(by).map_or(0, |other| other.tally().approve);
            details.is_tie = rival <= proposal.tally().approve;
        }
        Fate::Pending(State::Waiting) => {
            if let Some(BlockingOperation::OpenParent(id) | BlockingOperation::FailedParent(id)) =
                page.find_blocking_operation(proposal)
            {
                details.other = Some(id);
            }
        }
        _ => {}
    }
    details
}

fn votes_needed(page: &Governance, proposal: &Open) -> VotesNeeded {
    let Some(silent) = missing_voters(page, proposal) else { return VotesNeeded::Unknown };
    if silent.iter().any(|(key, _)| page.is_away(key)) {
        return VotesNeeded::Lent;
    }
    let track = proposal.operation().change.track();
    let page = page.page();
    let powers: Vec<u32> = silent.iter().map(|(_, power)| *power).collect();
    count_fewest_votes(&powers, proposal.tally(), |tally| {
        tally.is_eligible(track, page.parameters(), page.roster().len())
    })
}

/// The fewest of these powers, the greatest first, that make a tally suffice.
fn count_fewest_votes(
    powers: &[u32],
    tally: Tally,
    suffices: impl Fn(&Tally) -> bool,
) -> VotesNeeded {
    let with = |tally: &mut Tally, power: &u32| {
        tally.approve += u128::from(*power) * POWER_UNITS;
        tally.approvers += 1;
    };
    let mut strongest = tally;
    let last = powers.iter().position(|power| {
        with(&mut strongest, power);
        suffices(&strongest)
    });
    let Some(count) = last.map(|last| last + 1) else { return VotesNeeded::Rejected };
    let mut weakest = tally;
    powers[powers.len() - count..].iter().for_each(|power| with(&mut weakest, power));
    if suffices(&weakest) { VotesNeeded::Any(count) } else { VotesNeeded::Strongest(count) }
}

/// The least number of further votes for an open operation, if it is known.
pub(crate) fn min_votes_needed(page: &Governance, proposal: &Open) -> Option<usize> {
    let is_open = matches!(page.state(proposal), State::Open) && !page.is_abandoned(proposal);
    match is_open.then(|| votes_needed(page, proposal))? {
        VotesNeeded::Any(n) | VotesNeeded::Strongest(n) => Some(n),
        _ => None,
    }
}

/// The subject of an operation, with the record types.
pub(crate) fn describe_subject(page: &Governance, operation: &Operation) -> OperationSubject {
    let Change::SetEntry(set) = &operation.change else {
        return OperationSubject::of(&operation.change, None);
    };
    OperationSubject::of(
        &operation.change,
        Some(&find_records_at_version(page, &set.owner, set.parent)),
    )
}

/// The records that an operation removes, adds and keeps. `None` for an operation on track 2.
pub(crate) fn build_record_diff(
    page: &Governance,
    id: Id,
    operation: &Operation,
) -> Option<ChangeDiff> {
    let Change::SetEntry(set) = &operation.change else { return None };
    let before = Some(find_records_at_version(page, &set.owner, set.parent));
    let after = RecordSets::admit(set.sets.clone(), &set.owner, page.page().name());
    let entry = EntryChange { owner: set.owner.clone(), before, after: after.unwrap_or_default() };
    let grant =
        page.proposal(&id).and_then(Open::sets).and_then(|_| link_grant_context(page, &entry));
    Some(ChangeDiff { id, entry, lists_unchanged: true, grant, site: None })
}

/// The page, if a change creates a link to a subpage and so grants a name away (U1).
pub(crate) fn link_grant_context(page: &Governance, entry: &EntryChange) -> Option<PageContext> {
    let is_new_link =
        entry.after.page_link().is_some() && page.ratified(&entry.owner).0.page_link().is_none();
    is_new_link.then(|| build_page_context(page))
}

pub(crate) fn build_page_context(page: &Governance) -> PageContext {
    PageContext { name: page.page().name().clone(), track2_bp: page.page().parameters().track2_bp }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fewest_votes_that_suffice_are_counted() {
        // More than 3 of 10 power from two voters, and more than rejects.
        let check = |approve: &[u32], reject: u128, silent: &[u32], expect: VotesNeeded| {
            let power: u32 = approve.iter().sum();
            let tally = Tally {
                approve: u128::from(power) * POWER_UNITS,
                reject: reject * POWER_UNITS,
                total: 10 * POWER_UNITS,
                approvers: approve.len() as u32,
            };
            let found = count_fewest_votes(silent, tally, |tally| {
                tally.approve > (3 * POWER_UNITS).max(tally.reject) && tally.approvers >= 2
            });
            assert_eq!(found, expect, "{approve:?} {reject} {silent:?}");
        };
        check(&[2], 0, &[2; 4], VotesNeeded::Any(1));
        check(&[], 0, &[2; 5], VotesNeeded::Any(2));
        check(&[4], 0, &[3, 2, 1], VotesNeeded::Any(1));
        check(&[2], 0, &[5, 1, 1, 1], VotesNeeded::Strongest(1));
        check(&[2], 4, &[2, 2], VotesNeeded::Any(2));
        check(&[2], 6, &[1, 1], VotesNeeded::Rejected);
        check(&[9], 1, &[], VotesNeeded::Rejected);
    }
}
