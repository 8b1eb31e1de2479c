//! Describes the final changes of a page, and the votes on proposals that have ended.
//!
//! A page forgets ballots when their operation ends. The node's records of proposals keep them.

pub(super) mod events;
pub(super) mod last_change;
mod name_scope;
pub(crate) mod proposal;
mod replaced_keys;
pub(super) mod unseen;
pub(super) mod voted;

use djdns_api::{
    change::{ChangeContent, ChangeDetails, ChangeTense},
    failure::Failure,
    limits::{REVIEW_PARTS_MAX, REVIEW_PEOPLE_MAX},
    review::{FinalChange, Timeline, VoteSummary, Voter, VoterGroup},
};
use djdns_base::{id::Id, key::PublicKey, time::Timestamp, util::sort::CompactSort};
use djdns_governance::{
    Governance, ballot::Choice, operation, presence::Presence, seal::Contents, statement::Statement,
};
use djdns_history::{Records, SealEntry, Vote};
use djdns_page::entry::RecordSets;

use super::{ChangeDescriber, KnownOperation, lent, votes::classify_withdrawal};
use crate::{
    Api,
    limits::{REVIEW_ENDED_OPERATIONS_MAX, REVIEW_REQUESTS_MAX},
};

/// The changes that a seal has made final.
struct FinalSeal {
    time: Timestamp,
    groups: Vec<FinalGroup>,
    presences: Vec<Id>,
}

/// A batch that has become final as a whole, or one operation.
struct FinalGroup {
    id: Id,
    operations: Vec<Id>,
    /// The time of its seal.
    time: Timestamp,
    /// Whether it has requests, each with a further operation for its owner. Only looked up for many operations.
    has_requests: bool,
}

impl FinalSeal {
    fn read(records: &Records<'_>, entry: &SealEntry) -> Result<FinalSeal, Failure> {
        let contents =
            if entry.is_empty { Contents::default() } else { records.contents(entry)? };
        FinalSeal::new(records, entry.time, contents)
    }

    fn new(
        records: &Records<'_>,
        time: Timestamp,
        contents: Contents,
    ) -> Result<FinalSeal, Failure> {
        let mut groups = Vec::new();
        for (id, operations) in records.group_by_batch(&contents.operations)? {
            let has_requests = operations.len() > REVIEW_ENDED_OPERATIONS_MAX
                && records.proposal(&id)?.is_some_and(|record| record.request.is_some());
            groups.push(FinalGroup { id, operations, time, has_requests });
        }
        Ok(FinalSeal { time, groups, presences: contents.presences })
    }

    /// The groups that get a row. The last row counts the others.
    fn listed_groups(&self) -> &[FinalGroup] {
        &self.groups[..self.groups.len().min(REVIEW_ENDED_OPERATIONS_MAX)]
    }
}

impl FinalGroup {
    /// Whether its operations are few enough to describe them.
    fn is_small(&self) -> bool {
        let most =
            if self.has_requests { 2 * REVIEW_REQUESTS_MAX } else { REVIEW_ENDED_OPERATIONS_MAX };
        self.operations.len() <= most
    }
}

/// Reads the operations that the rows of these groups describe.
fn load_operations(
    reviewer: &mut ChangeDescriber<'_>,
    groups: &mut dyn Iterator<Item = &FinalGroup>,
) -> Result<(), Failure> {
    let small = groups.filter(|group| group.is_small());
    reviewer.load_ended_operations(small.flat_map(|group| &group.operations).copied().collect())
}

/// Adds the votes to an ended operation or batch. Approvals that this machine lacks are only counted.
fn add_votes(page: &Governance, change: &mut ChangeDetails, votes: &[Vote], viewers: &[PublicKey]) {
    let list_voters = |choice: Choice| {
        let mut voters = Vec::from_iter(votes.iter().filter(|vote| vote.choice == choice));
        voters.sort_compact_by_key(|vote| (!viewers.contains(&vote.voter), vote.sequence));
        let named = voters.iter().take(REVIEW_PEOPLE_MAX);
        let named =
            named.map(|vote| Voter { reason: vote.reason.quote(), ..Voter::new(vote.voter) });
        VoterGroup { named: named.collect(), more: voters.len().saturating_sub(REVIEW_PEOPLE_MAX) }
    };
    let against = list_voters(Choice::Reject);
    let mut agreed = list_voters(Choice::Approve);
    let of_author = votes.iter().find(|vote| vote.voter.raw() == change.author);
    let withdrawal = of_author.filter(|vote| vote.choice != Choice::Approve);
    if let Some(tally) = page.ended(&change.id).and_then(|ended| ended.tally) {
        // The tally still counts an author who has withdrawn after the end, as a retry does for a whole batch.
        let unnamed = (tally.approvers as usize).saturating_sub(agreed.named.len());
        let lacking = unnamed.saturating_sub(agreed.more + usize::from(withdrawal.is_some()));
        agreed.more = agreed.more.min(unnamed) + lacking;
    }

    let cast = || votes.iter().filter(|vote| vote.choice != Choice::Withdraw);
    let own = cast().filter(|vote| viewers.contains(&vote.voter));
    let own = own.map(|vote| (vote.voter, vote.choice)).collect();

    let choice_of =
        |key: &PublicKey| cast().find(|vote| vote.voter == *key).map(|vote| vote.choice);
    let last_ballot = votes.iter().map(|vote| vote.sequence).max().unwrap_or(0);
    let lent = lent::report_lent_votes(page, viewers, &choice_of, Some(last_ballot));
    change.votes = Some(VoteSummary { agreed, against, own, lent, ..VoteSummary::default() });

    if let Some(vote) = withdrawal {
        change.withdrawal = Some(classify_withdrawal(&vote.reason));
    }
}

/// About `count` final changes below a height. A seal is never split between two parts.
pub(super) fn build_timeline(
    api: Api<'_>,
    page: &Governance,
    below: Option<u64>,
    count: usize,
) -> Result<Timeline<ChangeDetails>, Failure> {
    let records = api.node.records(&page.page().id())?;
    let count = count.clamp(1, REVIEW_ENDED_OPERATIONS_MAX);

    let mut seals = Vec::new();
    let mut listed = 0;
    let mut next = None;
    for entry in records.seals(below.unwrap_or(u64::MAX)) {
        let entry = entry?;
        if entry.is_empty {
            continue;
        }
        if listed >= count {
            next = Some(entry.height + 1);
            break;
        }
        let seal = FinalSeal::read(&records, &entry)?;
        listed += (seal.groups.len() + seal.presences.len()).min(REVIEW_PARTS_MAX);
        seals.push(seal);
    }

    let mut reviewer = ChangeDescriber::new(api, page);
    load_operations(&mut reviewer, &mut seals.iter().flat_map(FinalSeal::listed_groups))?;
    let mut changes = Vec::new();
    for seal in &seals {
        changes.extend(list_final_changes(&reviewer, &records, seal)?);
    }

    let genesis = page.page().genesis().raw();
    Ok(Timeline {
        changes,
        next,
        founded: (Timestamp(genesis.created), genesis.roster.len()),
        has_gap: page.page().height() > 0 && records.seal(1)?.is_none(),
    })
}

/// The rows of a seal: its changes, and then the settings of members.
fn list_final_changes(
    reviewer: &ChangeDescriber<'_>,
    records: &Records<'_>,
    seal: &FinalSeal,
) -> Result<Vec<FinalChange<ChangeDetails>>, Failure> {
    let mut changes = Vec::new();
    for group in seal.listed_groups() {
        changes.extend(build_final_change(reviewer, records, group)?);
    }
    if let Some(last) = changes.last_mut() {
        let unlisted = &seal.groups[seal.listed_groups().len()..];
        last.review.more_in_seal = unlisted.iter().map(|group| group.operations.len()).sum();
    }

    for id in seal.presences.iter().take(REVIEW_PARTS_MAX) {
        let Some(statement) = reviewer.find_statement(id) else { continue };
        let Some(presence) = statement.as_presence() else { continue };
        let earlier = find_presence_before(records, &statement.author(), presence.sequence)?;
        let earlier = earlier.as_ref().and_then(Statement::as_presence);
        if let Some(content) = describe_presence_change(earlier, presence) {
            let review = reviewer.build_change(*id, statement.author(), ChangeTense::Done, content);
            changes.push(build_timeline_row(reviewer, seal.time, review));
        }
    }
    Ok(changes)
}

fn find_presence_before(
    records: &Records<'_>,
    member: &PublicKey,
    sequence: u64,
) -> Result<Option<Statement>, Failure> {
    for record in records.presences_of(member) {
        let statement = record?.statement;
        if statement.as_presence().is_some_and(|presence| presence.sequence < sequence) {
            return Ok(Some(statement));
        }
    }
    Ok(None)
}

/// `None` if the log lacks the operation or the batch.
fn build_final_change(
    reviewer: &ChangeDescriber<'_>,
    records: &Records<'_>,
    group: &FinalGroup,
) -> Result<Option<FinalChange<ChangeDetails>>, Failure> {
    let FinalGroup { id, operations, time, .. } = group;
    let Some(author) = reviewer.find_statement(id).map(|statement| statement.author()) else {
        return Ok(None);
    };

    // A link of a subpage is made like a change of names, but only a change of links takes it back.
    let changes_names = |id: &Id| match reviewer.find_operation(id) {
        KnownOperation::Entry(entry) => {
            let linked = |sets: &RecordSets| sets.page_link().map(|link| link.page);
            linked(entry.known_before()) == linked(&entry.after)
        }
        _ => false,
    };

    let (mut review, can_undo) = if group.is_small() {
        let review = reviewer.describe_operations(*id, author, ChangeTense::Done, operations);
        let requests = reviewer.find_requests(operations, ChangeTense::Done);
        (ChangeDetails { requests, ..review }, operations.iter().all(changes_names))
    } else {
        let first = operations.first().and_then(|first| reviewer.find_statement(first));
        let first = first.as_ref().and_then(Statement::as_operation);
        let content = ChangeContent::Counted(operations.len());
        (
            reviewer.build_change(*id, author, ChangeTense::Done, content),
            first.is_some_and(|first| matches!(first.change, operation::Change::SetEntry(_))),
        )
    };
    add_votes(reviewer.page, &mut review, &records.votes(id)?, &[]);
    Ok(Some(FinalChange { can_undo, ..build_timeline_row(reviewer, *time, review) }))
}

/// The row of a change under a seal of this time, without an offer to undo it.
fn build_timeline_row(
    reviewer: &ChangeDescriber<'_>,
    time: Timestamp,
    review: ChangeDetails,
) -> FinalChange<ChangeDetails> {
    let read = || replaced_keys::list_for_page(reviewer.api.node, reviewer.page);
    let replaced_keys = replaced_keys::filter_mentioned_in_change(
        reviewer.replaced_keys.get_or_init(read),
        &review,
    );
    FinalChange { review, time, can_undo: false, replaced_keys }
}

/// `None` if a presence changes neither the participant's machine nor the lending.
fn describe_presence_change(before: Option<&Presence>, after: &Presence) -> Option<ChangeContent> {
    let (node, lent) = before.map_or((None, &[][..]), |before| (before.node(), &before.away));
    (node != after.node() || after.away != lent).then(|| ChangeContent::Presence {
        before: before.cloned().map(Box::new),
        after: Box::new(after.clone()),
    })
}
