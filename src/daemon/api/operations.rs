//! Reports operations: what they change, how the votes stand, and what is missing.

use super::{
    Api, batch,
    quorum::{Attendance, Seats},
    undone,
};
use crate::{
    api::{
        change::{Diff, EntryChange, PageContext},
        error::proposal::ProposalError,
        quorum::QuorumWarning,
    },
    control::{
        report::{Away, BallotReport, OperationReport, Power, ROSTER, Rival},
        request::{Answer, Failure},
        states::OperationState,
    },
    governance::{
        Cast, Governance, Proposal, State,
        ballot::Choice,
        history::Outcome,
        operation::{Change, Operation, Register},
        statement::Statement,
        tally::{self, Tally},
    },
    id::Id,
    key::{PublicKey, RawKey},
    limits::{OPERATION_LIFE, POWER_UNITS},
    node::{Node, forks},
    page::{entry::RecordSets, name::Owner},
    text::{
        self,
        change::{
            diff::{full, strings},
            summary,
        },
    },
    time::lasted,
    util::plural::agree,
};

/// The response to `djdns proposals`: open operations (G10), and with `all` also closed operations.
/// Operations that can still take effect come first.
///
/// Batches appear as one entry each. A response has at most [`REPORTED_MAX`] operations, starting
/// after the first `after`. Batches come with the first answer.
pub fn proposals(api: Api<'_>, page: &Governance, all: bool, after: usize) -> Answer {
    let attendance = Attendance::of(api);
    let seats = Seats::of(page, &attendance);
    let (batches, batched) = batch::of(api.node, page, &seats, all);
    let batches = if after == 0 { batches } else { Vec::new() };
    let concerns = |proposal: &&Proposal| {
        let state = page.state(proposal);
        matches!(state, State::Open | State::Ratified | State::Passed | State::Waiting)
    };
    let alone = page.proposals().filter(|p| !batched.contains(&p.statement().id()));
    let alone = alone.filter(|proposal| all || !proposal.is_taken_back());
    let (mut open, lost): (Vec<&Proposal>, Vec<&Proposal>) = alone.partition(concerns);
    open.extend(lost);
    let closed = page.closed().filter(|(id, _)| all && !batched.contains(*id));
    let ended_ids: Vec<&Id> = closed.map(|(id, _)| id).collect();
    let mut operations: Vec<OperationReport> =
        open.iter().skip(after).take(REPORTED_MAX).map(|p| operation(page, &seats, p)).collect();
    let remaining = REPORTED_MAX - operations.len();
    let ended_ones = ended_ids.iter().skip(after.saturating_sub(open.len())).take(remaining);
    operations.extend(ended_ones.filter_map(|id| ended(api.node, page, id)));
    add_seal_delay(api, page, &seats, &mut operations);
    let more = (open.len() + ended_ids.len()).saturating_sub(after.saturating_add(REPORTED_MAX));
    let page = page.page().name().to_string();
    Answer::Proposals { page, batches, operations, more, batch: None }
}

/// Operations in one response (choice: a few megabytes), and in the response for a batch that is not
/// requested in full.
const REPORTED_MAX: usize = 5000;
const REPORTED_OF_BATCH_MAX: usize = 20;

/// The operation, or the batch with its first operations, whose id starts with `prefix`.
///
/// # Errors
/// [`Failure`] when none or several match.
pub fn proposal(api: Api<'_>, page: &Governance, prefix: &str) -> Result<Answer, Failure> {
    named(api, page, prefix, REPORTED_OF_BATCH_MAX)
}

/// The batch whose id starts with `prefix`, with all of its operations.
///
/// # Errors
/// [`Failure`] when no batch or several match.
pub fn whole_batch(api: Api<'_>, page: &Governance, prefix: &str) -> Result<Answer, Failure> {
    match named(api, page, prefix, REPORTED_MAX)? {
        Answer::Proposals { batch: None, .. } => Err(ProposalError::NoBatch {
            page: page.page().name().clone(),
            prefix: prefix.to_owned(),
        }
        .into()),
        batch => Ok(batch),
    }
}

fn named(
    api: Api<'_>,
    page: &Governance,
    prefix: &str,
    reported_max: usize,
) -> Result<Answer, Failure> {
    let node = api.node;
    let found = page.with_prefix(prefix);
    let id = match found.as_slice() {
        [id] => *id,
        [] => {
            return Err(ProposalError::NoOperation {
                page: page.page().name().clone(),
                prefix: prefix.to_owned(),
            }
            .into());
        }
        several => {
            let ids: Vec<String> = several.iter().take(5).map(Id::to_string).collect();
            return Err(Failure::refused(format!(
                "`{prefix}` matches {} operations, including {}: give more digits",
                several.len(),
                ids.join(", ")
            )));
        }
    };
    let statement = batch::statement(node, page, &id);
    let attendance = Attendance::of(api);
    let seats = Seats::of(page, &attendance);
    let report = |id: &Id| match page.proposal(id) {
        Some(proposal) => Some(operation(page, &seats, proposal)),
        None => ended(node, page, id),
    };
    let name = page.page().name().to_string();
    let Some((statement, ids)) = statement
        .as_ref()
        .and_then(|statement| Some((statement, &statement.as_batch()?.operations)))
    else {
        let mut operations: Vec<OperationReport> = report(&id).into_iter().collect();
        add_seal_delay(api, page, &seats, &mut operations);
        let batches = Vec::new();
        return Ok(Answer::Proposals { page: name, batches, operations, more: 0, batch: None });
    };
    let mut operations: Vec<OperationReport> =
        ids.iter().take(reported_max).filter_map(report).collect();
    add_seal_delay(api, page, &seats, &mut operations);
    let more = ids.len() - operations.len();
    let batch = Some(batch::report(node, page, &seats, statement, ids));
    Ok(Answer::Proposals { page: name, batches: Vec::new(), operations, more, batch })
}

/// The state of an open or closed operation, as one word.
pub fn state_word(page: &Governance, id: &Id) -> Option<String> {
    let word = match (page.proposal(id), page.outcome(id)) {
        (Some(proposal), _) => open_word(proposal, &page.state(proposal)),
        (None, Some(outcome)) => closed_word(&outcome),
        (None, None) => return None,
    };
    Some(word.to_owned())
}

/// The state of an operation that has not ended, as one word.
fn open_word(proposal: &Proposal, state: &State) -> &'static str {
    match state {
        State::Open if proposal.is_taken_back() => "withdrawn",
        state => state.word(),
    }
}

/// How an operation was closed, as one word.
fn closed_word(outcome: &Outcome) -> &'static str {
    match outcome {
        Outcome::Sealed(_) => "sealed",
        Outcome::Superseded { .. } => "superseded",
        Outcome::Expired(_) => "expired",
        Outcome::AuthorGone(_) | Outcome::Impossible(_) => "dropped",
    }
}

/// Reads a statement from the logs.
pub fn read_statement(node: &Node, id: &Id) -> Option<Statement> {
    Statement::reopen(&node.store.find(id).ok()??.bytes).ok()
}

/// Adds to operations that wait for a seal why there is none yet, if that is known.
pub(super) fn add_seal_delay(
    api: Api<'_>,
    page: &Governance,
    seats: &Seats,
    operations: &mut [OperationReport],
) {
    let node = api.node;
    let mut waiting = operations
        .iter_mut()
        .filter(|operation| is_waiting(operation) && operation.unsealed.is_none())
        .peekable();
    let Some(first) = waiting.peek() else { return };
    let lag = node.clock_lag(page);
    let now = node.now().saturating_sub(lag);
    let is_due = first.seal_due.is_some_and(|due| due <= now);
    let why = match seats.are_enough() {
        false => Some(seats.missing(page)),
        true => unsealed(node, page).or_else(|| Some(seats.progress(page)?.to_string())).or_else(|| {
            // A client would compare the due time with the machine's clock (S6).
            if let Some(due) = first.seal_due.filter(|_| lag > 0 && !is_due) {
                return api.daemon.map(|_| format!("final in {}", lasted(due - now)));
            }
            let why = match seats.own > 0 && node.is_recalling(&page.page().id()) {
                true => {
                    "this node has just started, and is recovering its earlier votes from peers before it signs"
                }
                false => "final within seconds",
            };
            (is_due && api.daemon.is_some()).then(|| why.to_owned())
        }),
    };
    let Some(why) = why else { return };
    waiting.for_each(|operation| operation.unsealed = Some(why.clone()));
}

/// Whether an operation has enough votes and waits for a seal.
pub fn is_waiting(report: &OperationReport) -> bool {
    let state = OperationState::parse(&report.state);
    matches!(state, Some(OperationState::Ratified | OperationState::Passed))
}

/// Why this node does not seal a page although it could.
pub fn unsealed(node: &Node, page: &Governance) -> Option<String> {
    let id = page.page().id();
    let awaited = forks::missing_seal(page, &node.decisions(&id));
    awaited.map(|problem| problem.to_string()).or_else(|| node.held_back(&id))
}

/// The report about an open operation.
pub fn operation(page: &Governance, seats: &Seats, proposal: &Proposal) -> OperationReport {
    let state = page.state(proposal);
    let Awaited { named, more } = match state {
        State::Open if !proposal.is_taken_back() => awaited(page, proposal),
        _ => Awaited::default(),
    };
    let waits_for_a_seal = matches!(state, State::Ratified | State::Passed);
    let interval = u64::from(page.page().parameters().seal_interval);
    let due = page.page().head().time.saturating_add(interval);
    let ballot = |(voter, cast): (&PublicKey, &Cast)| {
        let absorbed = page.absorbed(proposal, voter);
        BallotReport {
            voter: voter.to_string(),
            choice: word(cast.choice).to_owned(),
            power: Power(absorbed.map_or(0, |absorbed| absorbed.own.into())),
            lent: Power(absorbed.map_or(0, |absorbed| absorbed.lent.into())),
            reason: cast.ballot.as_ballot().map_or("", |ballot| &ballot.reason).to_owned(),
        }
    };
    let expires = proposal.base_time() + OPERATION_LIFE.as_secs();
    let counts = proposal.cast().filter(|(_, cast)| cast.choice != Choice::Withdraw);
    let outline = outline(page, proposal.statement(), proposal.operation(), proposal.tally());
    OperationReport {
        excludes: rivals_of(page, proposal, &state),
        state: open_word(proposal, &state).to_owned(),
        votes_needed: least_votes(page, proposal),
        reason: reason(page, seats, proposal, &state),
        expires: Some(expires),
        seconds_left: Some(expires.saturating_sub(page.page().head().time)),
        awaited_away: named.iter().filter_map(|key| away(page, key)).collect(),
        awaited: named.iter().map(ToString::to_string).collect(),
        awaited_more: more,
        seal_due: (waits_for_a_seal && seats.has_quorum_online && !page.awaits_nodes(proposal))
            .then_some(due),
        unsealed: (waits_for_a_seal && page.awaits_nodes(proposal))
            .then(|| text::error::proposal::AWAITS_NODES.to_owned()),
        warning: quorum_warning(page, seats, proposal)
            .map_or_else(String::new, |warning| text::quorum::warning(&warning).to_string()),
        ballots: counts.map(ballot).collect(),
        ..outline
    }
}

/// How an operation that can still take effect would make seals harder.
pub(super) fn quorum_warning(
    page: &Governance,
    seats: &Seats,
    proposal: &Proposal,
) -> Option<QuorumWarning> {
    let Change::SetRoster(set) = &proposal.operation().change else { return None };
    let is_pending = matches!(page.state(proposal), State::Open | State::Passed | State::Waiting);
    is_pending.then(|| seats.quorum_warning(page, &set.change)).flatten()
}

/// The report about a closed operation, with its last tally.
pub fn ended(node: &Node, page: &Governance, id: &Id) -> Option<OperationReport> {
    let ended = page.ended(id)?;
    let statement = read_statement(node, id)?;
    let operation = statement.as_operation()?;
    let height = Some(ended.outcome.height());
    let state = closed_word(&ended.outcome);
    let tally = ended.tally.unwrap_or(Tally::empty(page.page().roster()));
    let outline = outline(page, &statement, operation, tally);
    let reason = ended.outcome.to_string();
    Some(OperationReport { state: state.to_owned(), reason, height, ..outline })
}

/// The part of the report that open and closed operations share.
fn outline(
    page: &Governance,
    statement: &Statement,
    operation: &Operation,
    tally: Tally,
) -> OperationReport {
    let change = &operation.change;
    let parameters = page.page().parameters();
    OperationReport {
        id: statement.id().to_string(),
        track: change.track() as u8,
        author: statement.author().to_string(),
        owner: match change.register() {
            Register::Entry(owner) => owner.to_string(),
            Register::Roster => ROSTER.to_owned(),
        },
        change: summary_in(page, operation),
        diff: diff(page, statement.id(), operation)
            .map_or_else(Vec::new, |diff| strings(full(&diff))),
        approve: Power(tally.approve),
        reject: Power(tally.reject),
        abstain: Power(tally.abstain()),
        total: Power(tally.total),
        needed: Power(tally.needed(change.track(), parameters)),
        voters: tally.approvers,
        voters_needed: tally::voters_needed(parameters, page.page().roster().len()),
        ..OperationReport::default()
    }
}

/// Rivals that are named with an operation, and those that are examined (choice: a line each, so
/// that a list of five thousand operations is fast).
const RIVALS_MAX: usize = 3;
const RIVALS_SOUGHT_MAX: usize = 100;

/// The operations that an operation competes with.
fn rivals_of(page: &Governance, proposal: &Proposal, state: &State) -> Vec<Rival> {
    if !matches!(state, State::Open | State::Ratified | State::Passed) {
        return Vec::new();
    }
    let may_count = |other: &&Proposal| {
        let state = page.state(other);
        matches!(state, State::Open | State::Ratified | State::Passed | State::Outvoted(_))
            && !other.is_taken_back()
            && !page.has_failed_parent(other)
    };
    let rival = |other: &Proposal| Rival {
        id: other.statement().id().to_string(),
        author: other.statement().author().to_string(),
        change: summary_in(page, other.operation()),
    };
    let rivals = page.rivals(proposal).take(RIVALS_SOUGHT_MAX).filter(may_count);
    rivals.take(RIVALS_MAX).map(rival).collect()
}

/// Participants named as missing (choice: one line. More are counted).
const AWAITED_MAX: usize = 8;

/// Participants that have not voted, the strongest first, and how many more there are.
#[derive(Default)]
struct Awaited {
    named: Vec<PublicKey>,
    more: usize,
}

fn awaited(page: &Governance, proposal: &Proposal) -> Awaited {
    let Some(silent) = missing_voters(page, proposal) else {
        let spoken = votes(proposal).count();
        return Awaited { named: Vec::new(), more: page.page().roster().len() - spoken };
    };
    let more = silent.len().saturating_sub(AWAITED_MAX);
    Awaited { named: silent.into_iter().take(AWAITED_MAX).map(|(key, _)| key).collect(), more }
}

/// Participants that have not voted, the strongest first. `None` if the page has too many to list.
fn missing_voters(page: &Governance, proposal: &Proposal) -> Option<Vec<(PublicKey, u32)>> {
    let roster = page.page().roster();
    if roster.len() > AWAITED_NAMED_MAX {
        return None;
    }
    let has_spoken = |key: &PublicKey| votes(proposal).any(|(voter, _)| voter == key);
    let silent = roster.iter().filter(|(key, _)| !has_spoken(key));
    let mut silent: Vec<(PublicKey, u32)> = silent.map(|(key, power)| (*key, power)).collect();
    silent.sort_by_key(|(key, power)| (std::cmp::Reverse(*power), *key));
    Some(silent)
}

fn votes(proposal: &Proposal) -> impl Iterator<Item = (&PublicKey, &Cast)> {
    proposal.cast().filter(|(_, cast)| cast.choice != Choice::Withdraw)
}

/// The delegates of a participant that is away.
fn away(page: &Governance, key: &PublicKey) -> Option<Away> {
    let presence = page.presence(key).and_then(Statement::as_presence);
    let presence = presence.filter(|_| page.is_away(key))?;
    let delegate = |key: &RawKey| PublicKey::admit(*key).map(|k| k.to_string()).unwrap_or_default();
    let to = presence.away.iter().map(|(key, share)| (delegate(key), *share)).collect();
    Some(Away { participant: key.to_string(), to })
}

/// The largest page whose missing voters are listed by name (choice: a longer list is not read).
const AWAITED_NAMED_MAX: usize = 200;

/// A choice, as it is typed and shown.
pub fn word(choice: Choice) -> &'static str {
    match choice {
        Choice::Approve => "approve",
        Choice::Reject => "reject",
        Choice::Withdraw => "withdraw",
    }
}

/// Why an operation has its state, as a sentence.
fn reason(page: &Governance, seats: &Seats, proposal: &Proposal, state: &State) -> String {
    let is_sealable = seats.are_enough();
    match state {
        State::Open if proposal.is_taken_back() => {
            "its author withdrew it. It reopens as soon as a participant approves it".to_owned()
        }
        State::Open => missing(page, proposal),
        State::Ratified => {
            let end = match is_sealable {
                true => "final yet".to_owned(),
                false => format!("final until {}", seats.condition),
            };
            match undone::by(page, proposal) {
                None => format!("served, not {end}"),
                Some(by) => format!("{} is served in its place; neither is {end}", by.short()),
            }
        }
        State::Passed if is_sealable => "accepted, takes effect when it is final".to_owned(),
        State::Passed => format!("accepted, does not take effect until {}", seats.condition),
        State::Outvoted(other) => outvoted(page, proposal, other),
        State::Defeated => "it can no longer get enough approval".to_owned(),
        State::Waiting => {
            "this proposal builds on an earlier change that has not arrived here yet".to_owned()
        }
        State::Displaced(other) => {
            format!("its author replaced it with {}", other.short())
        }
        State::Faulty(fault) => fault.to_string(),
    }
}

fn outvoted(page: &Governance, proposal: &Proposal, other: &Id) -> String {
    let rival = page.proposal(other).map_or(0, |other| other.tally().approve);
    let why = match rival > proposal.tally().approve {
        true => "has more power",
        false => "has as much power and the smaller id",
    };
    format!(
        "{} changes the same name and {why}. Propose this change again to apply it on top of that change",
        other.short()
    )
}

/// The votes that an open operation still needs, in a sentence.
fn missing(page: &Governance, proposal: &Proposal) -> String {
    let votes = |n: usize| format!("{n} more {} needed", agree(n, "vote is", "votes are"));
    match votes_needed(page, proposal) {
        VotesNeeded::Any(n) => votes(n),
        VotesNeeded::Strongest(n) => format!("at least {}", votes(n)),
        VotesNeeded::Unknown => "more votes are needed".to_owned(),
        VotesNeeded::Lent => {
            "more votes are needed; how many depends on who votes, since some votes are lent"
                .to_owned()
        }
        VotesNeeded::Rejected => {
            "too few votes remain; a participant who rejected it must approve it instead".to_owned()
        }
    }
}

/// The further votes that an open operation needs to be ratified or passed (G8).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum VotesNeeded {
    /// This many suffice, whichever participants vote.
    Any(usize),
    /// This many suffice if the participants with the most power vote.
    Strongest(usize),
    /// The participants are too many to look at each.
    Unknown,
    /// A silent participant is away. A ballot then also moves power that others lent.
    Lent,
    /// Too many participants have rejected: the remaining votes are not enough.
    Rejected,
}

impl VotesNeeded {
    /// The least number of votes that suffices.
    fn least(self) -> Option<usize> {
        match self {
            VotesNeeded::Any(n) | VotesNeeded::Strongest(n) => Some(n),
            _ => None,
        }
    }
}

fn votes_needed(page: &Governance, proposal: &Proposal) -> VotesNeeded {
    let Some(silent) = missing_voters(page, proposal) else { return VotesNeeded::Unknown };
    if silent.iter().any(|(key, _)| page.is_away(key)) {
        return VotesNeeded::Lent;
    }
    let (track, page) = (proposal.operation().change.track(), page.page());
    let powers: Vec<u32> = silent.iter().map(|(_, power)| *power).collect();
    fewest(&powers, proposal.tally(), |tally| {
        tally.is_eligible(track, page.parameters(), page.roster().len())
    })
}

/// The fewest of these powers, the greatest first, that make a tally suffice.
fn fewest(powers: &[u32], tally: Tally, suffices: impl Fn(&Tally) -> bool) -> VotesNeeded {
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
pub(super) fn least_votes(page: &Governance, proposal: &Proposal) -> Option<usize> {
    let is_open = matches!(page.state(proposal), State::Open) && !proposal.is_taken_back();
    is_open.then(|| votes_needed(page, proposal).least()).flatten()
}

/// The operation in one line, with the record types that it changes.
pub(crate) fn summary_in(page: &Governance, operation: &Operation) -> String {
    let Change::SetEntry(set) = &operation.change else { return summary::operation(operation) };
    summary::of_sets(&set.owner, Some(&at_version(page, &set.owner, set.parent)), &set.sets)
}

/// The records that an operation removes, adds and keeps. `None` for an operation on track 2.
pub(super) fn diff(page: &Governance, id: Id, operation: &Operation) -> Option<Diff> {
    let Change::SetEntry(set) = &operation.change else { return None };
    let before = Some(at_version(page, &set.owner, set.parent));
    let after = RecordSets::admit(set.sets.clone(), &set.owner, page.page().name());
    let entry = EntryChange { owner: set.owner.clone(), before, after: after.unwrap_or_default() };
    let grant = page.proposal(&id).and_then(Proposal::sets).and_then(|_| grant(page, &entry));
    Some(Diff { id, entry, lists_unchanged: true, grant, site: None })
}

/// The page, if a change creates a link to a subpage and so grants a name away (U1).
pub(super) fn grant(page: &Governance, entry: &EntryChange) -> Option<PageContext> {
    let is_new_link =
        entry.after.page_link().is_some() && page.ratified(&entry.owner).0.page_link().is_none();
    is_new_link.then(|| context(page))
}

pub(super) fn context(page: &Governance) -> PageContext {
    PageContext { name: page.page().name().clone(), track2_bp: page.page().parameters().track2_bp }
}

/// The record sets in a version of an entry.
pub fn at_version(page: &Governance, owner: &Owner, version: Id) -> RecordSets {
    if version == page.page().version(owner) {
        return page.page().entry(owner).map(|entry| entry.sets).unwrap_or_default();
    }
    page.proposal(&version).and_then(Proposal::sets).cloned().unwrap_or_default()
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
            let found = fewest(silent, tally, |tally| {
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
