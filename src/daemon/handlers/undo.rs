//! Finds a member's latest proposal, and the step that undoes a proposal.

use std::collections::HashSet;

use djdns_api::{
    failure::Failure,
    report::effect::{ChangedEntry, undo_entry_change},
    undo::{UndoBlocker, UndoCandidate, UndoStep},
};
use djdns_base::{
    id::{Id, Kind},
    key::{PublicKey, RawKey},
};
use djdns_governance::{
    Governance, Proposal, State,
    ballot::Choice,
    history::Outcome,
    operation::{Change, RosterChange},
    reason::{Purpose, Reason},
    statement::Statement,
};
use djdns_node::{
    Node, Progress,
    log::{replay, replay::Note},
    sentence,
};
use djdns_page::entry::RecordSet;
use djdns_store::Cursor;

use super::{Api, effect, review};
use crate::limits::REVIEW_RECENT_BYTES;

/// Reads from the end of a log that are searched for a proposal (choice: 64 MB, years of a club).
const READS_MAX: usize = 256;

/// The latest proposal of these keys that they have not taken back, on one page or on any.
pub(super) fn find_latest_undoable(
    api: Api<'_>,
    page: Option<&str>,
    authors: &[RawKey],
    progress: Progress,
) -> Result<Option<Box<UndoCandidate>>, Failure> {
    let node = api.node;
    let pages = match page {
        Some(page) => vec![node.select(&page.to_owned())?],
        None => node
            .pages()
            .into_iter()
            .filter(|page| node.page_role(page.page()).is_user_asked_to_vote())
            .collect(),
    };
    let mut found = Vec::new();
    for page in &pages {
        let keys = authors.iter().filter_map(|key| PublicKey::admit(*key).ok());
        let members: Vec<PublicKey> =
            keys.filter(|key| page.page().roster().power(key).is_some()).collect();
        if !members.is_empty() {
            found.extend(
                find_newest_proposal_on_page(node, page, &members)?
                    .map(|(time, statement)| (time, page, statement)),
            );
        }
    }
    let Some((_, page, statement)) = found.into_iter().max_by_key(|(time, ..)| *time) else {
        return Ok(None);
    };
    plan(api, page, &statement, progress)
}

/// The step that undoes one operation or batch, by any author.
pub(super) fn by_id(
    api: Api<'_>,
    page: &Governance,
    id: Id,
    progress: Progress,
) -> Result<Option<Box<UndoCandidate>>, Failure> {
    match api.node.stored_statement(&page.page().id(), &id) {
        Some(statement) => plan(api, page, &statement, progress),
        None => Ok(None),
    }
}

fn plan(
    api: Api<'_>,
    page: &Governance,
    statement: &Statement,
    progress: Progress,
) -> Result<Option<Box<UndoCandidate>>, Failure> {
    let Some(proposal) = review::describe_changes(api, page, vec![statement.id()], &[])?.pop()
    else {
        return Ok(None);
    };
    let step = plan_undo_step(api.node, page, statement, progress)?;
    Ok(Some(Box::new(UndoCandidate { page: page.page().id(), proposal, step })))
}

/// The newest operation or batch of these members that is not taken back, with the time at which this node stored it.
fn find_newest_proposal_on_page(
    node: &Node,
    page: &Governance,
    members: &[PublicKey],
) -> Result<Option<(u64, Statement)>, Failure> {
    let id = page.page().id();
    let floor = node.statements_start(&id)?;
    let mut end = Cursor::at(node.store.bytes(&id).unwrap_or(0));
    // Each undo cancels the proposal before it.
    let mut undos: HashSet<Id> = HashSet::new();
    let mut undone: usize = 0;
    for _ in 0..READS_MAX {
        if end <= floor {
            break;
        }
        let mut own = Vec::new();
        let mut time = 0;
        let bytes = REVIEW_RECENT_BYTES.min(end.offset() - floor.offset());
        let read = node.store.read_before(&id, end, bytes, &mut |record| {
            if record.kind == replay::NOTE {
                time = Note::read(&record.bytes).map_or(time, |note| note.time);
            } else if Kind::from_tag(record.kind) == Some(Kind::Ballot) {
                undos.extend(proposals_marked_as_undo(&record.bytes, members));
            } else if matches!(Kind::from_tag(record.kind), Some(Kind::Operation | Kind::Batch)) {
                let statement = Statement::reopen(&record.bytes).ok();
                own.extend(
                    statement
                        .filter(|statement| members.contains(&statement.author()))
                        .map(|statement| (time, statement)),
                );
            }
        });
        end = read.map_err(sentence)?;
        let batches = own.iter().map(|(_, statement)| statement).chain(page.batches());
        let batches = batches.filter(|batch| members.contains(&batch.author()));
        let batched: HashSet<Id> = batches
            .filter_map(Statement::as_batch)
            .flat_map(|batch| batch.operations.clone())
            .collect();
        let is_meant = |statement: &Statement| {
            !batched.contains(&statement.id()) && !is_taken_back(page, statement)
        };
        for (time, statement) in own.into_iter().rev().filter(|(_, statement)| is_meant(statement))
        {
            let has_failed = |id: &Id| {
                page.outcome(id).is_some_and(|outcome| !matches!(outcome, Outcome::Sealed(_)))
            };
            if undos.contains(&statement.id()) {
                undone += usize::from(!operation_ids(&statement).iter().all(has_failed));
            } else if undone > 0 {
                undone -= 1;
            } else {
                return Ok(Some((time, statement)));
            }
        }
    }
    Ok(None)
}

/// The proposals that a stored ballot of these members marks as undos.
fn proposals_marked_as_undo(bytes: &[u8], members: &[PublicKey]) -> Vec<Id> {
    let statement =
        Statement::reopen(bytes).ok().filter(|statement| members.contains(&statement.author()));
    let ballot = statement
        .as_ref()
        .and_then(Statement::as_ballot)
        .filter(|ballot| Reason::read(&ballot.reason).has_purpose(Purpose::Undo));
    ballot.iter().flat_map(|ballot| &ballot.rows).map(|(id, _)| *id).collect()
}

/// The operations of a batch, or the operation itself.
fn operation_ids(statement: &Statement) -> Vec<Id> {
    statement.as_batch().map_or_else(|| vec![statement.id()], |batch| batch.operations.clone())
}

fn has_passed(page: &Governance, proposal: &Proposal) -> bool {
    matches!(page.state(proposal), State::Ratified | State::Passed)
}

fn is_taken_back(page: &Governance, statement: &Statement) -> bool {
    let is_back =
        |proposal: &Proposal| page.is_withdrawn_by_author(proposal) && !has_passed(page, proposal);
    operation_ids(statement).iter().all(|id| page.proposal(id).is_some_and(is_back))
}

fn plan_undo_step(
    node: &Node,
    page: &Governance,
    statement: &Statement,
    progress: Progress,
) -> Result<UndoStep, Failure> {
    let ids = operation_ids(statement);
    let author = statement.author();
    let is_open = |proposal: &&Proposal| {
        matches!(page.state(proposal), State::Open | State::Outvoted(_) | State::Waiting)
            && !page.is_withdrawn_by_author(proposal)
    };
    let open: Vec<&Proposal> =
        ids.iter().filter_map(|id| page.proposal(id)).filter(is_open).collect();
    if !open.is_empty() {
        let mut votes = open.iter().flat_map(|proposal| proposal.cast());
        let has_support = votes.any(|(key, cast)| *key != author && cast.choice == Choice::Approve);
        return Ok(if has_support { UndoStep::VoteAgainst } else { UndoStep::Withdraw });
    }
    // A page forgets old outcomes. Then only its log has them.
    let may_have_passed = |id: &Id| match page.proposal(id) {
        Some(proposal) => has_passed(page, proposal),
        None => matches!(page.outcome(id), Some(Outcome::Sealed(_)) | None),
    };
    if !ids.iter().any(may_have_passed) {
        return Ok(UndoStep::Impossible(UndoBlocker::NeverPassed));
    }
    let hindrance = match statement.as_operation().map(|operation| &operation.change) {
        Some(Change::SetRoster(set)) => match &set.change {
            RosterChange::Add(new) => UndoBlocker::Admitted(new.key),
            RosterChange::Remove(key) => UndoBlocker::Removed(*key),
            _ => UndoBlocker::NotNames,
        },
        Some(Change::SetLink(_)) => UndoBlocker::NotNames,
        Some(Change::SetEntry(set)) if set.sets.iter().any(is_link) => UndoBlocker::NotNames,
        _ => return plan_revert_step(node, page, statement.id(), progress),
    };
    Ok(UndoStep::Impossible(hindrance))
}

fn is_link(set: &RecordSet) -> bool {
    set.rtype == djdns_page::record::RecordType::PAGE
}

fn plan_revert_step(
    node: &Node,
    page: &Governance,
    id: Id,
    progress: Progress,
) -> Result<UndoStep, Failure> {
    let mut entries = Vec::new();
    let mut blocking = None;
    let mut has_others = false;
    let mut next = Some(0);
    while let Some(after) = next {
        let effect = effect::report_effect(node, page, &id.to_string(), after, progress)?;
        blocking =
            blocking.or(effect.entries.iter().find_map(|(_, later)| Some(later.first()?.id)));
        entries.extend(effect.entries.into_iter().map(|(entry, _)| entry));
        has_others |= !effect.others.is_empty();
        next = effect.next.filter(|next| *next > after);
    }
    if entries.is_empty() {
        let hindrance =
            if has_others { UndoBlocker::HistoryMissing } else { UndoBlocker::NeverPassed };
        return Ok(UndoStep::Impossible(hindrance));
    }
    let present = |entry: ChangedEntry| (page.ratified(&entry.owner).0.into_vec(), entry);
    let mut changes = 0;
    let mut kept = 0;
    for (now, entry) in entries.into_iter().map(present) {
        let undone = undo_entry_change(&entry, &now);
        changes += usize::from(undone.sets != now);
        kept += usize::from(!undone.kept.is_empty());
    }
    Ok(match (changes, kept) {
        (0, 0) => UndoStep::Impossible(UndoBlocker::AlreadyUndone),
        (0, _) => UndoStep::Impossible(UndoBlocker::ChangedSince(blocking)),
        _ => UndoStep::Revert { kept },
    })
}
