//! Requests the differences between a page and its whole zone file, as a job does after each commit (G13).

use std::{path::Path, time::Duration};

use djdns_api::{
    control::calls,
    error::request::{Objector, RequestError},
    failure::Failure,
    limits::JOIN_LOOKED_EVERY,
    text::display_domain,
};
use djdns_base::key::SecretKey;
use djdns_governance::{
    ballot::Choice,
    petition::{
        edit::Edit,
        message::RequestMessage,
        request::{RequestedEntry, ZONE_PARTS_MAX},
    },
    reason::{Purpose, Reason},
};
use djdns_os::clock;
use djdns_page::name::Owner;

use super::RequestOptions;
use crate::{
    Client, Petition, PetitionState, ProposalState, ProposeOptions, Result, demo_names,
    pages::zone::{self, ZoneFile},
    propose::{
        apply::FileImport,
        batch::{NameChange, ProposedBatch},
        diff::EntryDiff,
        hosts::SuffixPolicy,
        plan::EditPlan,
    },
    sign_options::check_words,
    signing::KeyNames,
};

/// How long a job waits for a peer (choice: two homes connect within that time).
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(45);

/// Returns `None` if the page equals the file. The request replaces the key's earlier requests of this kind.
///
/// It fails if the participants have rejected one of its changes, or have refused the same request.
pub fn request_zone(
    client: &mut Client,
    page: &str,
    file: &Path,
    text: &[u8],
    options: &RequestOptions,
) -> Result<Option<Petition>> {
    check_words(&options.message)?;
    let key = demo_names::unlock_applicant(client, options.key.as_deref(), Some(page))?;
    client.draft_request(page, &key, Vec::new())?;
    require_current_copy(client, page)?;
    let plan = EditPlan::with_key(client, page, &key, &ProposeOptions::default())?;

    let to_part = |EntryDiff { owner, before, after }| RequestedEntry {
        owner,
        edit: Edit::from_diff(&before, &after, false),
        sets: after,
    };
    let wanted: Vec<RequestedEntry> =
        diff_whole_zone(client, &plan, file, text)?.into_iter().map(to_part).collect();

    let mut earlier = client.own_petitions()?;
    earlier.retain(|request| {
        request.page_id == plan.page.id && request.author == key.public() && request.is_zone_file
    });

    // An outdated request must not be granted, also if this file cannot be requested.
    let equal = withdraw_earlier_requests(client, &earlier, &key, &wanted)?;
    if wanted.is_empty() {
        return Ok(None);
    }
    if wanted.len() > ZONE_PARTS_MAX {
        return Err(RequestError::TooManyZoneChanges(wanted.len()).into());
    }

    check_rejections(client, &plan, &key, &earlier, &wanted)?;
    if let Some(request) = equal {
        return check_delivery(request).map(Some);
    }
    check_refusals(client, &earlier, &wanted)?;

    // The draft of exactly these names has the dates of their owners' records.
    let draft = client.draft_request(page, &key, requested_names(&wanted))?;
    let message =
        RequestMessage { is_zone_file: true, ..RequestMessage::new(options.message.trim_end()) };
    client.sign_and_submit_request(&draft, &key, &message, &wanted).map(Some)
}

/// The changes that a request for a zone file would have. No key is unlocked, and nothing is sent.
pub fn preview_request(
    client: &mut Client,
    page: &str,
    file: &ZoneFile,
    is_whole: bool,
    key: Option<String>,
) -> Result<ProposedBatch> {
    require_current_copy(client, page)?;
    let plan =
        EditPlan::dry_run(client, page, &ProposeOptions { key, ..ProposeOptions::default() })?;
    let differences = match is_whole {
        true => diff_whole_zone(client, &plan, &file.path, &file.text)?,
        false => diff_listed_names(client, &plan, file)?,
    };

    let mut preview = ProposedBatch::empty(plan.page.name, false);
    preview.changes = differences.iter().map(NameChange::from_diff).collect();
    Ok(preview)
}

/// Waits until the copy of a page is in sync with a peer. An outdated copy could equal a file from which the page differs.
pub fn require_current_copy(client: &mut Client, page: &str) -> Result<()> {
    let summary = client.page_summary(page)?;
    let gives_up_at = clock::monotonic_now() + CATCH_UP_TIMEOUT;

    while !client.call(calls::IsPageCurrent { page: summary.page_id })? {
        let has_daemon = client.daemon_runs()?;
        if !has_daemon || clock::monotonic_now() >= gives_up_at {
            let error =
                RequestError::CopyUnconfirmed { page: display_domain(&summary.name), has_daemon };
            return Err(Failure::unreachable(error).into());
        }
        clock::pause(JOIN_LOOKED_EVERY);
    }
    Ok(())
}

/// The file is the truth for its names, so it may undo what members have changed there. They vote on that.
fn diff_whole_zone(
    client: &mut Client,
    plan: &EditPlan,
    file: &Path,
    text: &[u8],
) -> Result<Vec<EntryDiff>> {
    let import = FileImport { file, text, prune: false, ending: SuffixPolicy::LeaveOut };
    let mut entries = import.diff_with_page(client, plan, true)?.entries;
    entries.retain(|entry| entry.before != entry.after);
    Ok(entries)
}

fn diff_listed_names(
    client: &mut Client,
    plan: &EditPlan,
    file: &ZoneFile,
) -> Result<Vec<EntryDiff>> {
    let contents = zone::parse(client, &file.path, &file.text, &plan.page.name)?;
    zone::report_warnings(client, &contents);

    let owners: Vec<Owner> = contents.entries.iter().map(|(owner, _)| owner.clone()).collect();
    let entries = contents.entries.into_iter().zip(plan.fetch_records(client, &owners)?);
    let entries =
        entries.map(|((owner, sets), before)| EntryDiff { owner, before, after: sets.into_vec() });
    Ok(entries.filter(|entry| entry.before != entry.after).collect())
}

fn requested_names(wanted: &[RequestedEntry]) -> Vec<Owner> {
    wanted.iter().map(|part| part.owner.clone()).collect()
}

/// Withdraws the undecided requests for earlier files. Returns the request that asks for `wanted` already.
fn withdraw_earlier_requests(
    client: &mut Client,
    earlier: &[Petition],
    key: &SecretKey,
    wanted: &[RequestedEntry],
) -> Result<Option<Petition>> {
    let mut equal = None;
    for request in earlier.iter().filter(|request| request.can_be_withdrawn()) {
        // A defeated proposal stays open, and its voters may change their minds.
        let is_lost =
            request.has_failed() && request.proposal_state != Some(ProposalState::Defeated);
        if equal.is_none() && !is_lost && requests_same_changes(client, request, wanted) {
            equal = Some(request.clone());
        } else {
            client.withdraw_request_with_key(
                request,
                key,
                &Reason::for_purpose(Purpose::Replacement),
            )?;
            client.show_note(format!(
                "withdrew the request {} for an earlier file",
                request.id.short()
            ));
        }
    }
    Ok(equal)
}

/// Fails while a defeated proposal has one of the changes. A commit is requested whole or not at all.
fn check_rejections(
    client: &mut Client,
    plan: &EditPlan,
    key: &SecretKey,
    earlier: &[Petition],
    wanted: &[RequestedEntry],
) -> Result<()> {
    let registry = client.call(calls::owners::ReadOwnerRegistry {
        page: plan.page.id,
        names: requested_names(wanted),
    })?;

    for RequestedEntry { owner, sets, .. } in wanted {
        let Some(proposal) = registry.find_defeated_grant(owner, sets, &key.public()) else {
            continue;
        };
        let page = plan.page.selector.clone();
        let votes = client.fetch_proposal(&page, proposal)?.votes;
        let known = KeyNames::load(client);

        let mut objectors = Vec::new();
        for vote in votes.iter().filter(|vote| vote.choice == Choice::Reject) {
            let reason = vote.reason.clone();
            objectors.push(Objector { name: known.display_name(&vote.voter), reason });
        }

        // A vote on one operation would grant a part of the commit.
        let is_cited =
            |request: &&Petition| request.parts.iter().any(|part| part.proposal == Some(proposal));
        let whole =
            earlier.iter().find(is_cited).and_then(|request| client.locate_proposal_of(request));
        let proposal = whole.map_or(proposal, |place| place.id);
        return Err(
            RequestError::Rejected { page, name: owner.clone(), proposal, objectors }.into()
        );
    }
    Ok(())
}

/// Fails if the hosts do not take the request, so that a job is not green while no member sees its commit.
fn check_delivery(request: Petition) -> Result<Petition> {
    if request.state != PetitionState::NotTaken {
        return Ok(request);
    }
    let reason =
        request.responses.iter().find(|response| response.state == PetitionState::NotTaken);
    Err(RequestError::NotTaken {
        request: request.id,
        reason: reason.map_or_default(|response| response.reason.clone()),
    }
    .into())
}

/// Fails if a participant has refused the same request, until that request would have expired.
fn check_refusals(
    client: &mut Client,
    earlier: &[Petition],
    wanted: &[RequestedEntry],
) -> Result<()> {
    for request in earlier {
        let Some(by) = request.refused_by.filter(|_| !request.is_withdrawn()) else { continue };
        if request.state == PetitionState::Refused
            && clock::wall_clock_now() < request.expires_at
            && requests_same_changes(client, request, wanted)
        {
            let name = KeyNames::load(client).display_name(&by);
            let objector = Objector { name, reason: request.reason.clone() };
            return Err(RequestError::Refused { request: request.id, objector }.into());
        }
    }
    Ok(())
}

fn requests_same_changes(
    client: &mut Client,
    request: &Petition,
    wanted: &[RequestedEntry],
) -> bool {
    let Ok((_, parts)) = client.fetch_verified_request(&request.id.to_string()) else {
        return false;
    };

    parts.len() == wanted.len()
        && parts.iter().zip(wanted).all(|(part, wanted)| {
            let asking = part.asking();
            asking.owner == wanted.owner
                && asking.sets == wanted.sets
                && part.message().edit.as_ref() == Some(&wanted.edit)
        })
}
