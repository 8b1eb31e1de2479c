//! Reads the end of a page's log for its final changes, and for votes on proposals that have ended.
//!
//! A page forgets ballots when their operation ends. Only the log still has them.

pub(super) mod events;
pub(super) mod last_change;
pub(in crate::handlers) mod proposal;
mod replaced_keys;
pub(super) mod unseen;

use std::{
    cmp::Reverse,
    collections::{BTreeMap, HashMap, HashSet},
    ops::Range,
};

use djdns_api::{
    change::{ChangeContent, ChangeDetails, ChangeTense},
    failure::Failure,
    limits::{REVIEW_PARTS_MAX, REVIEW_PEOPLE_MAX},
    proposal::{ProposalList, VotedProposals},
    review::{FinalChange, Timeline, VoteSummary, Voter, VoterGroup},
};
use djdns_base::{
    id::{Id, Kind},
    key::PublicKey,
    time::Timestamp,
    util::sort::CompactSort,
};
use djdns_governance::{
    Governance,
    ballot::Choice,
    operation,
    presence::Presence,
    seal::{Contents, SealRecord},
    statement::Statement,
};
use djdns_node::{Node, sentence};
use djdns_page::entry::RecordSets;
use djdns_store::Cursor;

use super::{
    ChangeDescriber, KnownOperation, cited_operations, lent, pages_with_participants,
    votes::{classify_withdrawal, reason_without_citation},
};
use crate::{
    handlers::{
        Api, batch as batch_report, operations,
        proposals::add_change_details,
        quorum::{NodeAttendance, SeatAvailability},
    },
    limits::{
        REVIEW_CITING_VOTERS_MAX, REVIEW_ENDED_OPERATIONS_MAX, REVIEW_HISTORY_READS_MAX,
        REVIEW_OWN_VOTES_MAX, REVIEW_RECENT_BYTES, REVIEW_REQUESTS_MAX,
    },
};

/// A seal that applied something.
struct AppliedSeal {
    id: Id,
    /// Its batches, and its first ballots.
    support: Vec<Id>,
    height: u64,
    time: Timestamp,
    operations: Vec<Id>,
    presences: Vec<Id>,
}

/// A vote: the sequence of its ballot, the choice, and the ballot.
type CastVote = (u64, Choice, Statement);

/// The records at the end of a log, newest first.
struct LogTail {
    start: Cursor,
    /// The log has no statements before this position.
    floor: Cursor,
    seals: Vec<AppliedSeal>,
    /// The heights of all seals that were read, also of seals that applied nothing.
    heights: Vec<u64>,
    /// The newest ballot of each voter on each operation or batch, with its sequence.
    ballots: HashMap<Id, BTreeMap<PublicKey, CastVote>>,
    batches: Vec<Statement>,
    presences: Vec<Statement>,
}

impl LogTail {
    fn read(node: &Node, page: &Id) -> Result<LogTail, Failure> {
        LogTail::read_ending_at(node, page, Cursor::at(node.store.bytes(page).unwrap_or(0)))
    }

    /// The tail of the log as it was at an earlier position.
    fn read_ending_at(node: &Node, page: &Id, end: Cursor) -> Result<LogTail, Failure> {
        let floor = node.statements_start(page)?;
        let seals = Default::default();
        let heights = Default::default();
        let ballots = Default::default();
        let batches = Default::default();
        let presences = Default::default();
        let mut tail = LogTail { start: end, floor, seals, heights, ballots, batches, presences };
        tail.read_further_back(node, page)?;
        Ok(tail)
    }

    /// Reads further back.
    fn read_further_back(&mut self, node: &Node, page: &Id) -> Result<(), Failure> {
        if self.covers_entire_log() {
            return Ok(());
        }
        let mut records = Vec::new();
        let bytes = REVIEW_RECENT_BYTES.min(self.start.offset() - self.floor.offset());
        let start = node.store.read_before(page, self.start, bytes, &mut |record| {
            let kind = Kind::from_tag(record.kind);
            if matches!(kind, Some(Kind::Seal | Kind::Ballot | Kind::Batch | Kind::Presence)) {
                records.push((kind, record.bytes));
            }
        });
        self.start = start.map_err(sentence)?;
        for (kind, bytes) in records.into_iter().rev() {
            match kind {
                Some(Kind::Seal) => self.add_seal(&bytes),
                _ => {
                    Statement::reopen(&bytes).into_iter().for_each(|said| self.add_statement(said));
                }
            }
        }
        Ok(())
    }

    fn add_seal(&mut self, bytes: &[u8]) {
        let Ok(SealRecord { seal, contents, .. }) = SealRecord::decode(bytes) else { return };
        self.heights.push(seal.height);
        let Contents { operations, presences, batches: mut support, ballots } = contents;
        support.extend(ballots.into_iter().take(REVIEW_ENDED_OPERATIONS_MAX));
        if !operations.is_empty() || !presences.is_empty() {
            self.seals.push(AppliedSeal {
                id: seal.id(),
                support,
                height: seal.height,
                time: Timestamp(seal.time),
                operations,
                presences,
            });
        }
    }

    fn add_statement(&mut self, statement: Statement) {
        if let Some(ballot) = statement.as_ballot() {
            for (target, choice) in &ballot.rows {
                let voters = self.ballots.entry(*target).or_default();
                let known = voters.get(&statement.author());
                if known.is_none_or(|(sequence, ..)| *sequence < ballot.sequence) {
                    voters
                        .insert(statement.author(), (ballot.sequence, *choice, statement.clone()));
                }
            }
        } else if statement.as_batch().is_some() {
            self.batches.push(statement);
        } else {
            self.presences.push(statement);
        }
    }

    /// Looks up the ballots and batches of some seals, which can be older than the part that was read.
    fn load_supporting_ballots(&mut self, node: &Node, page: &Id, seals: Range<usize>) {
        if self.covers_entire_log() {
            return;
        }
        let seals = self.seals.iter().take(seals.end).skip(seals.start);
        let support = seals.flat_map(|seal| &seal.support);
        let support: Vec<Statement> =
            support.filter_map(|said| node.stored_statement(page, said)).collect();
        support.into_iter().for_each(|statement| self.add_statement(statement));
    }

    fn lowest_height(&self) -> Option<u64> {
        self.heights.last().copied()
    }

    fn covers_entire_log(&self) -> bool {
        self.start <= self.floor
    }

    /// Each voter's newest ballot on an operation or a batch.
    fn latest_votes_on(&self, id: &Id) -> BTreeMap<&PublicKey, &CastVote> {
        let cast = |id: &Id| self.ballots.get(id).into_iter().flatten();
        let mut all = Vec::from_iter(cast(id));
        for statement in &self.batches {
            let Some(batch) = statement.as_batch() else { continue };

            // A vote on a batch is a vote on each of its operations.
            if batch.operations.binary_search(id).is_ok() {
                all.extend(cast(&statement.id()));
            }

            // A voter may vote on the operations of a batch instead, as she does to cite requests.
            let Some(first) = batch.operations.first().filter(|_| statement.id() == *id) else {
                continue;
            };
            let is_on_all = |voter: &PublicKey| {
                let has_vote =
                    |id: &Id| self.ballots.get(id).is_some_and(|cast| cast.contains_key(voter));
                batch.operations.iter().all(has_vote)
            };
            all.extend(
                cast(first)
                    .filter(|(voter, (.., ballot))| cites_request(ballot) || is_on_all(voter)),
            );
        }

        all.sort_compact_by_key(|(_, (sequence, ..))| *sequence);
        let mut newest = BTreeMap::new();
        for (voter, cast) in all {
            newest.insert(voter, cast);
        }
        newest
    }

    /// Adds the votes to an ended operation or batch. Approvals that are older than the tail are only counted.
    fn add_votes(&self, page: &Governance, change: &mut ChangeDetails, viewers: &[PublicKey]) {
        let id = &change.id;
        let all = self.latest_votes_on(id);
        let cast = || all.iter().map(|(key, cast)| (*key, *cast));
        let group = |meant: Choice| {
            let mut voters: Vec<_> =
                cast().filter(|(_, (_, choice, _))| *choice == meant).collect();
            voters.sort_compact_by_key(|(key, (sequence, ..))| (!viewers.contains(key), *sequence));
            let named = voters.iter().take(REVIEW_PEOPLE_MAX).map(|(key, (.., ballot))| Voter {
                reason: reason_without_citation(ballot),
                ..Voter::new(**key)
            });
            VoterGroup {
                named: named.collect(),
                more: voters.len().saturating_sub(REVIEW_PEOPLE_MAX),
            }
        };
        let mut agreed = group(Choice::Approve);
        if let Some(tally) = page.ended(id).and_then(|ended| ended.tally) {
            agreed.more = (tally.approvers as usize).saturating_sub(agreed.named.len());
        }
        let own = cast()
            .filter(|(key, (_, choice, _))| viewers.contains(key) && *choice != Choice::Withdraw);
        let own = own.map(|(key, (_, choice, _))| (*key, *choice)).collect();

        let choice_of = |key: &PublicKey| {
            all.get(key).map(|(_, choice, _)| *choice).filter(|choice| *choice != Choice::Withdraw)
        };
        let last_ballot = all.values().map(|(sequence, ..)| *sequence).max().unwrap_or(0);
        let lent = lent::report_lent_votes(page, viewers, &choice_of, Some(last_ballot));
        let against = group(Choice::Reject);
        change.votes = Some(VoteSummary { agreed, against, own, lent, ..VoteSummary::default() });

        let of_author = cast().find(|(key, _)| key.raw() == change.author);
        if let Some((_, (_, Choice::Withdraw | Choice::Reject, ballot))) = of_author {
            change.withdrawal = Some(classify_withdrawal(ballot));
        }
    }

    /// Whether these ended operations are few enough to describe them. A request has an operation for its owner too.
    fn is_small_enough_to_describe(&self, ids: &[Id]) -> bool {
        let is_cited = || {
            let cast = ids.first().and_then(|id| self.ballots.get(id));
            cast.is_some_and(|cast| cast.values().any(|(.., ballot)| cites_request(ballot)))
        };
        ids.len() <= REVIEW_ENDED_OPERATIONS_MAX
            || ids.len() <= 2 * REVIEW_REQUESTS_MAX && is_cited()
    }

    /// The approvals of ended operations, the approvals by their author first.
    fn find_approvals(&self, ids: &[Id], author: &PublicKey) -> Vec<&Statement> {
        let cast = ids.iter().filter_map(|id| self.ballots.get(id));
        let own = cast.clone().filter_map(|voters| voters.get(author));
        let all = own.chain(cast.flat_map(|voters| voters.values().take(REVIEW_CITING_VOTERS_MAX)));
        all.filter(|(_, choice, _)| *choice == Choice::Approve).map(|(.., ballot)| ballot).collect()
    }

    /// The operations of a seal by batch. An operation outside a batch is a group of its own.
    fn group_operations_by_batch(&self, seal: &AppliedSeal) -> Vec<(Id, Vec<Id>)> {
        let mut left: HashSet<Id> = seal.operations.iter().copied().collect();
        let mut groups = Vec::new();
        for statement in &self.batches {
            let Some(batch) = statement.as_batch() else { continue };
            if !batch.operations.is_empty() && batch.operations.iter().all(|id| left.contains(id)) {
                for id in &batch.operations {
                    left.remove(id);
                }
                groups.push((statement.id(), batch.operations.clone()));
            }
        }
        let alone = seal.operations.iter().rev().filter(|id| left.contains(id));
        groups.extend(alone.map(|id| (*id, vec![*id])));
        groups
    }
}

fn cites_request(ballot: &Statement) -> bool {
    ballot.as_ballot().is_some_and(|ballot| !cited_operations(ballot).is_empty())
}

/// The proposals that the viewers have voted on, by page.
pub(super) fn list_voted_proposals(
    api: Api<'_>,
    viewers: &[PublicKey],
) -> Result<Vec<VotedProposals>, Failure> {
    let node = api.node;
    let attendance = NodeAttendance::collect(api);
    let mut pages = Vec::new();
    for (page, keys) in pages_with_participants(node, viewers) {
        let tail = LogTail::read(node, &page.page().id())?;
        let mut ids = find_voted_proposal_ids(&page, &tail, &keys);
        let has_more = ids.len() > REVIEW_OWN_VOTES_MAX;
        ids.truncate(REVIEW_OWN_VOTES_MAX);
        if ids.is_empty() {
            continue;
        }
        let mut reviewer = ChangeDescriber::new(api, &page);
        let mut reviews = reviewer.describe_with_details(&ids, &keys)?;
        let seats = SeatAvailability::new(&page, &attendance);
        let mut batches = Vec::new();
        let mut reports = Vec::new();
        for review in &mut reviews {
            if review.votes.is_none() {
                tail.add_votes(&page, review, &keys);
            }
            let Some(statement) = reviewer.find_statement(&review.id) else { continue };
            match statement.as_batch() {
                Some(batch) => batches.push(batch_report::report_batch(
                    node,
                    &page,
                    &seats,
                    &statement,
                    &batch.operations,
                )),
                None => reports
                    .extend(operations::report_open_or_ended(node, &page, &seats, &review.id)),
            }
        }
        operations::add_seal_delay(api, &page, &seats, &mut reports);
        let list = ProposalList {
            page: page.page().name().to_string(),
            batches,
            proposals: reports,
            more: 0,
        };
        let list = add_change_details(api, &page, list)?;
        pages.push(VotedProposals { page_id: page.page().id(), changes: reviews, list, has_more });
    }
    Ok(pages)
}

/// The proposals that the keys have voted on, newest vote first. Open proposals are found even if the vote is older than the tail.
///
/// For a lender these are also the proposals that are open, or had a vote since her loan.
fn find_voted_proposal_ids(page: &Governance, tail: &LogTail, keys: &[PublicKey]) -> Vec<Id> {
    let mut newest: HashMap<Id, u64> = HashMap::new();
    let mut cited: HashSet<Id> = HashSet::new();
    let lent_since = keys.iter().filter_map(|key| Some(page.lending_presence(key)?.sequence)).min();
    for (target, voters) in &tail.ballots {
        let is_open = page.proposal(target).is_some() || page.batch(target).is_some();
        let during_loan = voters
            .values()
            .filter(|(sequence, ..)| lent_since.is_some_and(|since| is_open || *sequence >= since));
        let own = keys.iter().filter_map(|key| voters.get(key)).chain(during_loan);
        let own = own.filter(|(_, choice, _)| *choice != Choice::Withdraw);
        cited.extend(own.clone().any(|(.., ballot)| cites_request(ballot)).then_some(*target));
        newest.extend(own.map(|(sequence, ..)| *sequence).max().map(|at| (*target, at)));
    }
    let mut seen = HashSet::new();
    let cast = page.proposals().flat_map(|open| keys.iter().filter_map(|key| open.vote_by(key)));
    for ballot in cast.filter(|cast| seen.insert(cast.ballot.id())) {
        let Some(ballot) = ballot.ballot.as_ballot() else { continue };
        cited.extend(cited_operations(ballot));
        for (target, _) in ballot.rows.iter().filter(|(id, _)| !tail.ballots.contains_key(id)) {
            newest.entry(*target).or_insert(ballot.sequence);
        }
    }
    // The votes on the requests of a batch count as one vote on the batch.
    for batch in tail.batches.iter().chain(page.batches()).filter(|_| !cited.is_empty()) {
        let members = batch.as_batch().into_iter().flat_map(|batch| &batch.operations);
        let votes = members.filter(|id| cited.contains(*id)).filter_map(|id| newest.remove(id));
        if let Some(sequence) = votes.max() {
            newest.entry(batch.id()).or_insert(sequence);
        }
    }
    let mut ids: Vec<(Id, u64)> = newest.into_iter().collect();
    ids.sort_compact_by_key(|(id, sequence)| (Reverse(*sequence), *id));
    ids.into_iter().map(|(id, _)| id).collect()
}

/// About `count` final changes below a height. A seal is never split between two parts.
pub(super) fn build_timeline(
    api: Api<'_>,
    page: &Governance,
    below: Option<u64>,
    count: usize,
    is_recent: bool,
) -> Result<Timeline<ChangeDetails>, Failure> {
    let node = api.node;
    let id = page.page().id();
    let count = count.clamp(1, REVIEW_ENDED_OPERATIONS_MAX);
    let is_meant = |seal: &&AppliedSeal| below.is_none_or(|below| seal.height < below);
    let mut tail = LogTail::read(node, &id)?;
    // The changes that are asked for are below this height. The first seal has height 1.
    let top = below.unwrap_or(u64::MAX).min(page.page().height() + 1);
    let mut reads_left = if is_recent || top <= 1 { 0 } else { REVIEW_HISTORY_READS_MAX };
    while reads_left > 0
        && !tail.covers_entire_log()
        && tail.seals.iter().filter(is_meant).count() <= count
    {
        // Skipping newer seals is not counted, so that the next part always begins at a lower height.
        reads_left -= usize::from(tail.lowest_height().is_some_and(|lowest| lowest < top));
        // Everything that was read is newer than the changes that are asked for.
        if !tail.seals.iter().any(|seal| is_meant(&seal)) {
            tail.seals.clear();
            tail.ballots.clear();
            tail.batches.clear();
            tail.presences.clear();
        }
        tail.read_further_back(node, &id)?;
    }
    let newer = tail.seals.iter().take_while(|seal| !is_meant(seal)).count();
    tail.load_supporting_ballots(node, &id, newer..newer + count);
    let mut seals = Vec::new();
    let mut listed = 0;
    let mut rest = tail.seals.iter().filter(is_meant).peekable();
    while listed < count
        && let Some(seal) = rest.next()
    {
        let groups = tail.group_operations_by_batch(seal);
        listed += (groups.len() + seal.presences.len()).min(REVIEW_PARTS_MAX);
        seals.push((seal, groups));
    }
    let unread_below = tail.lowest_height().map_or(top, |lowest| lowest.min(top));
    let next = match rest.peek() {
        Some(_) => seals.last().map(|(seal, _)| seal.height),
        None => (!tail.covers_entire_log() && unread_below > 1).then_some(unread_below),
    };
    let mut reviewer = ChangeDescriber::new(api, page);
    let groups =
        seals.iter().flat_map(|(_, groups)| groups.iter().take(REVIEW_ENDED_OPERATIONS_MAX));
    let small = groups.filter(|(_, ids)| tail.is_small_enough_to_describe(ids));
    reviewer.load_ended_operations(small.flat_map(|(_, ids)| ids.iter().copied()).collect())?;
    let mut changes = Vec::new();
    for (seal, groups) in &seals {
        changes.extend(list_final_changes_of_seal(&reviewer, &tail, seal, groups));
    }
    let genesis = page.page().genesis().raw();
    Ok(Timeline {
        changes,
        next,
        founded: (Timestamp(genesis.created), genesis.roster.len()),
        has_gap: tail.covers_entire_log()
            && tail.lowest_height().unwrap_or(page.page().height() + 1) > 1,
    })
}

fn list_final_changes_of_seal(
    reviewer: &ChangeDescriber<'_>,
    tail: &LogTail,
    seal: &AppliedSeal,
    groups: &[(Id, Vec<Id>)],
) -> Vec<FinalChange<ChangeDetails>> {
    let mut changes = Vec::new();
    for (id, ids) in groups.iter().take(REVIEW_ENDED_OPERATIONS_MAX) {
        changes.extend(build_final_change(reviewer, tail, seal, *id, ids));
    }
    if let Some(last) = changes.last_mut() {
        last.review.more_in_seal =
            groups.iter().skip(REVIEW_ENDED_OPERATIONS_MAX).map(|(_, ids)| ids.len()).sum();
    }
    for id in seal.presences.iter().take(REVIEW_PARTS_MAX) {
        let Some(statement) = reviewer.find_statement(id) else { continue };
        let Some(presence) = statement.as_presence() else { continue };
        let earlier = tail.presences.iter().filter_map(Statement::as_presence).filter(|other| {
            other.participant == presence.participant && other.sequence < presence.sequence
        });
        let content = match earlier.max_by_key(|other| other.sequence) {
            None if !tail.covers_entire_log() && presence.away.is_empty() => {
                Some(ChangeContent::PresenceUpdate)
            }
            None if !tail.covers_entire_log() => describe_presence_change(
                Some(&Presence { away: Vec::new(), ..presence.clone() }),
                presence,
            ),
            earlier => describe_presence_change(earlier, presence),
        };
        if let Some(content) = content {
            let review = reviewer.build_change(*id, statement.author(), ChangeTense::Done, content);
            changes.push(build_timeline_row(reviewer, seal, review));
        }
    }
    changes
}

/// The row of an operation, or of the batch `id` with these operations.
fn build_final_change(
    reviewer: &ChangeDescriber<'_>,
    tail: &LogTail,
    seal: &AppliedSeal,
    id: Id,
    operations: &[Id],
) -> Option<FinalChange<ChangeDetails>> {
    let author = reviewer.find_statement(&id)?.author();
    let is_small = tail.is_small_enough_to_describe(operations);
    let mut review = if is_small {
        reviewer.describe_operations(id, author, ChangeTense::Done, operations)
    } else {
        reviewer.build_change(
            id,
            author,
            ChangeTense::Done,
            ChangeContent::Counted(operations.len()),
        )
    };
    tail.add_votes(reviewer.page, &mut review, &[]);
    review.requests = reviewer.find_cited_requests(
        operations,
        &tail.find_approvals(operations, &author),
        ChangeTense::Done,
    );

    // A link of a subpage is made like a change of names, but only a change of links takes it back.
    let changes_names = |id: &Id| match reviewer.find_operation(id) {
        KnownOperation::Entry(entry) => {
            let linked = |sets: &RecordSets| sets.page_link().map(|link| link.page);
            linked(entry.known_before()) == linked(&entry.after)
        }
        _ => false,
    };
    let can_undo = if is_small {
        operations.iter().all(changes_names)
    } else {
        let first = reviewer.find_statement(operations.first()?)?;
        matches!(first.as_operation()?.change, operation::Change::SetEntry(_))
    };
    Some(FinalChange { can_undo, ..build_timeline_row(reviewer, seal, review) })
}

/// The row of a change in a seal, without an offer to undo it.
fn build_timeline_row(
    reviewer: &ChangeDescriber<'_>,
    seal: &AppliedSeal,
    review: ChangeDetails,
) -> FinalChange<ChangeDetails> {
    let read = || replaced_keys::list_for_page(reviewer.api.node, reviewer.page);
    let replaced_keys = replaced_keys::filter_mentioned_in_change(
        reviewer.replaced_keys.get_or_init(read),
        &review,
    );
    FinalChange { review, time: seal.time, can_undo: false, replaced_keys }
}

/// `None` if a presence changes neither the participant's machine nor the lending.
fn describe_presence_change(before: Option<&Presence>, after: &Presence) -> Option<ChangeContent> {
    let (node, lent) = before.map_or((None, &[][..]), |before| (before.node(), &before.away));
    (node != after.node() || after.away != lent).then(|| ChangeContent::Presence {
        before: before.cloned().map(Box::new),
        after: Box::new(after.clone()),
    })
}
