//! Finds a member's latest proposal, and the step that undoes a proposal.

use djdns_api::{
    effect::IrreversibleReason,
    failure::Failure,
    report::effect::{ChangedEntry, undo_entry_change},
    undo::{UndoBlocker, UndoCandidate, UndoStep},
};
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
};
use djdns_governance::{
    Governance, Proposal, State,
    ballot::Choice,
    history::Outcome,
    operation::{Change, RosterChange},
    reason::Purpose,
};
use djdns_history::{ProposalRecord, Records};
use djdns_node::{Node, Progress};
use djdns_page::entry::RecordSet;

use super::{Api, effect, review};

/// The latest proposal of these keys that they have not taken back, on one page or on any.
pub(crate) fn find_latest_undoable(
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
            let newest = find_newest_proposal(&node.records(&page.page().id())?, page, &members)?;
            found.extend(newest.map(|record| (page, record)));
        }
    }
    let Some((page, record)) = found.into_iter().max_by_key(|(_, record)| record.arrival.time)
    else {
        return Ok(None);
    };
    plan(api, page, &record, progress)
}

/// The step that undoes one operation or batch, by any author.
pub(crate) fn by_id(
    api: Api<'_>,
    page: &Governance,
    id: Id,
    progress: Progress,
) -> Result<Option<Box<UndoCandidate>>, Failure> {
    let record = api.node.records(&page.page().id())?.proposal(&id)?;
    match record {
        Some(record) => plan(api, page, &record, progress),
        None => Ok(None),
    }
}

fn plan(
    api: Api<'_>,
    page: &Governance,
    record: &ProposalRecord,
    progress: Progress,
) -> Result<Option<Box<UndoCandidate>>, Failure> {
    let Some(proposal) = review::describe_changes(api, page, vec![record.id()], &[])?.pop() else {
        return Ok(None);
    };
    let step = plan_undo_step(api.node, page, record, progress)?;
    Ok(Some(Box::new(UndoCandidate { page: page.page().id(), proposal, step })))
}

/// The newest operation or batch of these members that is neither taken back nor undone.
fn find_newest_proposal(
    records: &Records<'_>,
    page: &Governance,
    members: &[PublicKey],
) -> Result<Option<ProposalRecord>, Failure> {
    // The newest remaining proposal of each member, with her earlier proposals.
    let mut queues = Vec::new();
    for member in members {
        let mut earlier = records.proposals_by(member);
        queues.push((earlier.next().transpose()?, earlier));
    }

    // Each undo cancels the proposal before it.
    let mut undone: usize = 0;
    loop {
        let newest =
            queues.iter_mut().max_by_key(|(next, _)| next.as_ref().map(|next| next.arrival.number));
        let Some((next, earlier)) = newest else { return Ok(None) };
        let Some(record) = std::mem::replace(next, earlier.next().transpose()?) else {
            return Ok(None);
        };

        if is_taken_back(page, &record) {
            continue;
        }
        if record.author_vote.as_ref().is_some_and(|vote| vote.reason.has_purpose(Purpose::Undo)) {
            undone += usize::from(!has_failed(records, &record.operations())?);
        } else if undone > 0 {
            undone -= 1;
        } else {
            return Ok(Some(record));
        }
    }
}

/// Whether all of these operations have ended without effect.
fn has_failed(records: &Records<'_>, operations: &[Id]) -> Result<bool, Failure> {
    for id in operations {
        if matches!(records.outcome(id)?, None | Some(Outcome::Sealed(_))) {
            return Ok(false);
        }
    }
    Ok(true)
}

fn has_passed(page: &Governance, proposal: &Proposal) -> bool {
    matches!(page.state(proposal), State::Ratified | State::Passed)
}

fn is_taken_back(page: &Governance, record: &ProposalRecord) -> bool {
    let is_back =
        |proposal: &Proposal| page.is_withdrawn_by_author(proposal) && !has_passed(page, proposal);
    record.operations().iter().all(|id| page.proposal(id).is_some_and(is_back))
}

fn plan_undo_step(
    node: &Node,
    page: &Governance,
    record: &ProposalRecord,
    progress: Progress,
) -> Result<UndoStep, Failure> {
    let ids = record.operations();
    let author = record.author();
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
    let (pending, ended): (Vec<Id>, Vec<Id>) =
        ids.iter().partition(|id| page.proposal(id).is_some());
    let is_passed = |id: &Id| page.proposal(id).is_some_and(|proposal| has_passed(page, proposal));
    if !pending.iter().any(is_passed) && has_failed(&node.records(&page.page().id())?, &ended)? {
        return Ok(UndoStep::Impossible(UndoBlocker::NeverPassed));
    }
    let hindrance = match record.change() {
        Some(Change::SetRoster(set)) => match &set.change {
            RosterChange::Add(new) => UndoBlocker::Admitted(new.key),
            RosterChange::Remove(key) => UndoBlocker::Removed(*key),
            _ => UndoBlocker::NotNames,
        },
        Some(Change::SetLink(_)) => UndoBlocker::NotNames,
        Some(Change::SetEntry(set)) if set.sets.iter().any(is_link) => UndoBlocker::NotNames,
        _ => return plan_revert_step(node, page, record.id(), progress),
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
    let mut irreversible = None;
    let mut next = Some(0);
    while let Some(after) = next {
        let effect = effect::report_effect(node, page, &id.to_string(), after, progress)?;
        blocking =
            blocking.or(effect.entries.iter().find_map(|(_, later)| Some(later.first()?.id)));
        entries.extend(effect.entries.into_iter().map(|(entry, _)| entry));
        irreversible = irreversible.or(effect.others.into_iter().next());
        next = effect.next.filter(|next| *next > after);
    }
    if entries.is_empty() {
        return Ok(UndoStep::Impossible(match irreversible {
            Some((_, IrreversibleReason::NotNames(..))) => UndoBlocker::NotNames,
            Some((_, IrreversibleReason::RecordsNotStored(_))) => UndoBlocker::HistoryMissing,
            None => UndoBlocker::NeverPassed,
        }));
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
