//! Handles the requests for parts of a page's timeline, and tells voters whose work a proposal undoes.

use djdns_api::{
    change::{ChangeDetails, ChangeTense},
    control::calls::timeline as calls,
    failure::{Failure, FailureKind},
    timeline::ProposedEntry,
};
use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{Governance, operation, operation::Register, statement::Statement};

use super::{
    ChangeDescriber,
    past::{events, last_change, proposal, unseen},
    undoing::{self, CandidateChange},
};
use crate::{petition_changes, registry::Handlers, requested};

pub(super) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::FindLastChange { page, owner }| {
        let page = cx.node.select(&page.to_string())?;
        Ok(last_change::find_last_change(cx.api, &page, &owner)?.map(Box::new))
    });
    handlers.add(|cx, calls::LocateProposal { page, digits }| {
        let page = page.map(|page| cx.node.select(&page)).transpose()?;
        match proposal::find(cx.node, page.as_ref(), &digits) {
            Err(unknown) if unknown.kind == FailureKind::NotFound => {
                requested::locate_proposal(cx.node, page.as_ref(), &digits)?.ok_or(unknown)
            }
            found => found,
        }
    });
    handlers.add(|cx, calls::FindBatchOf { page, operation }| {
        proposal::find_batch_of(cx.node, &cx.node.select(&page.to_string())?, operation)
    });
    handlers.add(|cx, calls::ReadProposalCard { page, id }| {
        Ok(Box::new(proposal::card(cx.api, &cx.node.select(&page.to_string())?, id)?))
    });
    handlers.add(|cx, calls::ReadEventCards { page, events: ids, name }| {
        events::build_proposal_cards(cx.api, &cx.node.select(&page)?, &ids, name.as_ref())
    });
    handlers.add(|cx, calls::ListUnseenChanges { keys, seen, count }| {
        unseen::list_unseen_changes(cx.api, &keys, &seen, count)
    });
    handlers.add(|cx, calls::FindUndoneWork { page, author, entries }| {
        let page = cx.node.select(&page.to_string())?;
        let file = CandidateChange {
            people: author.iter().map(PublicKey::raw).collect(),
            is_file: true,
            is_local: true,
            entries: entries
                .into_iter()
                .map(|entry| pair_with_served_version(&page, entry))
                .collect(),
        };
        Ok(undoing::find_undone_work(cx.api, &page, &[file])?.concat())
    });
}

fn pair_with_served_version(page: &Governance, entry: ProposedEntry) -> (ProposedEntry, Id) {
    let version = page.version(&Register::Entry(entry.owner.clone()));
    (entry, version)
}

/// Fills in [`ChangeDetails::undoes`] for the proposals and requests that are open.
pub(super) fn add_undone_work(
    reviewer: &ChangeDescriber<'_>,
    changes: &mut [ChangeDetails],
) -> Result<(), Failure> {
    let mut open: Vec<&mut ChangeDetails> =
        changes.iter_mut().filter(|change| change.tense == ChangeTense::Wants).collect();

    let mut proposals = Vec::new();
    for change in &open {
        proposals.push(match reviewer.find_statement(&change.id) {
            Some(statement) => candidate_from_proposal(reviewer, change, &statement),
            None => candidate_from_request(reviewer, change)?,
        });
    }

    let undone = undoing::find_undone_work(reviewer.api, reviewer.page, &proposals)?;
    for (change, work) in open.iter_mut().zip(undone) {
        change.undoes = work;
    }
    Ok(())
}

fn candidate_from_proposal(
    reviewer: &ChangeDescriber<'_>,
    change: &ChangeDetails,
    statement: &Statement,
) -> CandidateChange {
    let mut entries = Vec::new();
    for id in reviewer.covered_operations(statement) {
        let Some(proposal) = reviewer.page.proposal(&id) else { continue };
        let operation::Change::SetEntry(set) = &proposal.operation().change else { continue };
        let entry = ProposedEntry {
            owner: set.owner.clone(),
            sets: set.sets.clone(),
            files: None,
            folder_versions: Vec::new(),
        };
        entries.push((entry, set.parent));
    }

    let requests = &change.requests.listed;
    let mut people = Vec::from_iter(requests.iter().map(|request| request.requester));
    if people.is_empty() {
        people.push(change.author);
    }

    // An import is a batch, also if it changes one name.
    let is_file =
        statement.as_batch().is_some() || requests.iter().any(|request| request.is_zone_file);
    CandidateChange { people, is_file, is_local: false, entries }
}

fn candidate_from_request(
    reviewer: &ChangeDescriber<'_>,
    change: &ChangeDetails,
) -> Result<CandidateChange, Failure> {
    let stored =
        petition_changes::find_stored_petition(reviewer.api.node, reviewer.page, &change.id)?;
    let mut proposed = CandidateChange {
        people: vec![change.author],
        is_file: false,
        is_local: false,
        entries: Vec::new(),
    };
    // Once a request is taken up, its proposal says what it undoes.
    let Some(stored) = stored.filter(|stored| stored.operation.is_none()) else {
        return Ok(proposed);
    };

    proposed.is_file = change.diffs.len() > 1 || stored.petition.message().is_zone_file;
    for diff in &change.diffs {
        let sets = diff.entry.after.as_slice().to_vec();
        let entry = ProposedEntry {
            owner: diff.entry.owner.clone(),
            sets,
            files: None,
            folder_versions: Vec::new(),
        };
        proposed.entries.push(pair_with_served_version(reviewer.page, entry));
    }
    Ok(proposed)
}
