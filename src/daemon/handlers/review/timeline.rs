//! Handles the requests for parts of a page's timeline, and tells voters whose work a proposal undoes.

use super::{
    Reviewer,
    past::{events, last_change, proposal, unseen},
    undoing::{self, Proposed},
};
use crate::{
    api::{
        change::{Change, Tense},
        request::Failure,
        timeline::{ProposedEntry, TimelineAnswer, TimelineRequest},
    },
    daemon::handlers::{Api, petition_changes},
    governance::{
        Governance,
        operation::{self, Register},
        petition::request::is_zone_file_message,
        statement::Statement,
    },
    id::Id,
    key::PublicKey,
};

pub(in crate::daemon::handlers) fn handle(
    api: Api<'_>,
    request: TimelineRequest,
) -> Result<TimelineAnswer, Failure> {
    Ok(match request {
        TimelineRequest::LastChange(page, owner) => {
            let page = api.node.select(&page.to_string())?;
            TimelineAnswer::LastChange(last_change::of(api, &page, &owner)?.map(Box::new))
        }
        TimelineRequest::Find { page, digits } => {
            let page = page.map(|page| api.node.select(&page)).transpose()?;
            TimelineAnswer::Found(proposal::find(api.node, page.as_ref(), &digits)?)
        }
        TimelineRequest::Card { page, id } => {
            let page = api.node.select(&page.to_string())?;
            TimelineAnswer::Card(Box::new(proposal::card(api, &page, id)?))
        }
        TimelineRequest::Events(page, ids) => {
            TimelineAnswer::Events(events::cards(api, &api.node.select(&page)?, &ids)?)
        }
        TimelineRequest::Unseen { keys, seen, count } => {
            TimelineAnswer::Unseen(unseen::of(api, &keys, &seen, count)?)
        }
        TimelineRequest::Undone { page, author, entries } => {
            let page = api.node.select(&page.to_string())?;
            let file = Proposed {
                people: author.iter().map(PublicKey::raw).collect(),
                is_file: true,
                entries: entries.into_iter().map(|entry| replacing_served(&page, entry)).collect(),
            };
            TimelineAnswer::Undone(undoing::find(api, &page, &[file])?.concat())
        }
    })
}

fn replacing_served(page: &Governance, entry: ProposedEntry) -> (ProposedEntry, Id) {
    let version = page.version(&Register::Entry(entry.owner.clone()));
    (entry, version)
}

/// Fills in [`Change::undoes`] for the proposals and requests that are open.
pub(super) fn add_undone_work(
    reviewer: &Reviewer<'_>,
    changes: &mut [Change],
) -> Result<(), Failure> {
    let mut open: Vec<&mut Change> =
        changes.iter_mut().filter(|change| change.tense == Tense::Wants).collect();

    let mut proposals = Vec::new();
    for change in &open {
        proposals.push(match reviewer.statement(&change.id) {
            Some(statement) => of_proposal(reviewer, change, &statement),
            None => of_request(reviewer, change)?,
        });
    }

    let undone = undoing::find(reviewer.api, reviewer.page, &proposals)?;
    for (change, work) in open.iter_mut().zip(undone) {
        change.undoes = work;
    }
    Ok(())
}

fn of_proposal(reviewer: &Reviewer<'_>, change: &Change, statement: &Statement) -> Proposed {
    let mut entries = Vec::new();
    for id in reviewer.members(statement) {
        let Some(proposal) = reviewer.page.proposal(&id) else { continue };
        let operation::Change::SetEntry(set) = &proposal.operation().change else { continue };
        let entry = ProposedEntry { owner: set.owner.clone(), sets: set.sets.clone(), files: None };
        entries.push((entry, set.parent));
    }

    let requests = &change.requests.listed;
    let mut people = Vec::from_iter(requests.iter().map(|request| request.requester));
    if people.is_empty() {
        people.push(change.author);
    }

    // An import is a batch, also if it changes one name.
    let is_file =
        statement.as_batch().is_some() || requests.iter().any(|request| is_zone_file_message(&request.words));
    Proposed { people, is_file, entries }
}

fn of_request(reviewer: &Reviewer<'_>, change: &Change) -> Result<Proposed, Failure> {
    let stored = petition_changes::find(reviewer.api.node, reviewer.page, &change.id)?;
    let mut proposed =
        Proposed { people: vec![change.author], is_file: false, entries: Vec::new() };
    // Once a request is taken up, its proposal says what it undoes.
    let Some(stored) = stored.filter(|stored| stored.operation.is_none()) else {
        return Ok(proposed);
    };

    proposed.is_file = change.diffs.len() > 1 || is_zone_file_message(&stored.petition.asking().words);
    for diff in &change.diffs {
        let sets = diff.entry.after.as_slice().to_vec();
        let entry = ProposedEntry { owner: diff.entry.owner.clone(), sets, files: None };
        proposed.entries.push(replacing_served(reviewer.page, entry));
    }
    Ok(proposed)
}
