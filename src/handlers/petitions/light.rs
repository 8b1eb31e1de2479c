//! Requests from a light copy, which has no proposals and only some entries of its page (G13, N12).

use djdns_api::{
    change::{ChangeDiff, OperationSubject},
    error::proposal::ProposalError,
    failure::Failure,
    page::JoinProgress,
    petition::{Petition as Reported, PetitionPurpose, RequestDraft, RequestPart},
    text::change::diff::all_diff_lines,
};
use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_dns::MissingPage;
use djdns_governance::{
    petition::{Petition, PetitionRefusal, Refusal, request::PetitionGroup},
    reason::Purpose,
};
use djdns_node::{
    Node, Progress,
    petitions::{hosts, outbox},
};
use djdns_page::{
    entry::RecordSets,
    entry_key,
    name::{Name, Owner},
    participant_key,
};
use djdns_sync::{light_copy::LightCopy, outbox::SentPetition};

use super::{Api, merge_part_reports, sent_progress};
use crate::petition_changes::entry_change_for_display;

/// Fetches a page for a request, as a light copy where that is allowed. No name resolves from it because of this.
///
/// Returns `None` if the page is here already.
pub(crate) fn fetch_page_for_request(
    api: Api<'_>,
    name: Name,
    page: Id,
) -> Result<Option<JoinProgress>, Failure> {
    let node = api.node;
    let stored = node.page(&page).map(|whole| whole.page().name().clone());
    if let Some(its_name) = stored.or_else(|| Some(node.light_copy(&page)?.name)) {
        let is_meant = its_name == name;
        return is_meant
            .then_some(None)
            .ok_or_else(|| ProposalError::OtherName { page, name, its_name }.into());
    }
    let peers = api.peers().ok_or(ProposalError::NoPeersForRequest { page })?;
    let before = node.copy_choice(&page);
    match node.forbids_light_copies() || name.is_root() {
        true => node.set_light_choice(&page, Some(false))?,
        false => node.keep_light_copy_for_requests(&page)?,
    }
    let progress: Progress = &mut |_, _, _| {};
    peers.join(&MissingPage { page, name }, progress).map(Some).or_else(|why| {
        node.set_copy_choice(&page, before)?;
        Err(Failure::refused(format!("{page} cannot be fetched: {why}")))
    })
}

/// Fetches the entries that a request changes, and the seats that name the page's hosts.
pub(super) fn prepare_request_draft(
    api: Api<'_>,
    copy: LightCopy,
    author: &PublicKey,
    owners: &[Owner],
) -> Result<RequestDraft, Failure> {
    let page = copy.id();
    let seat = participant_key(author);
    let keys = owners.iter().map(entry_key).chain([seat]).chain(hosts::seat_keys(&copy));
    let keys: Vec<Id> = keys.collect();
    if let Some(peers) = api.peers() {
        peers.fetch_buckets(&page, &keys);
    }
    let copy = api.node.light_copy(&page).unwrap_or(copy);
    let entry = |owner: &Owner| {
        let missing = || ProposalError::NoBucket { page: copy.name.clone(), owner: owner.clone() };
        copy.sets(owner).map(RecordSets::into_vec).ok_or_else(missing)
    };
    Ok(RequestDraft {
        page,
        name: copy.name.clone(),
        takes_part: copy.buckets.leaves().get(&seat).is_some(),
        entries: owners.iter().map(entry).collect::<Result<_, ProposalError>>()?,
        newest: Timestamp::EPOCH,
        is_demonstration: false,
    })
}

/// Puts a petition into the outbox. The copy is kept from then on.
pub(super) fn queue_in_outbox(
    node: &Node,
    copy: &LightCopy,
    petition: &Petition,
    now: Timestamp,
) -> Result<(), Failure> {
    let asking = petition.asking();
    RecordSets::admit(asking.sets.clone(), &asking.owner, &copy.name).map_err(|refusal| {
        Failure::refused(format!("the request is refused: {}", PetitionRefusal::from(refusal)))
    })?;
    node.keep_light_copy_for_requests(&copy.id())?;
    outbox::enqueue_petition(node, petition, now).map(drop)
}

pub(super) fn report_sent_request(
    copy: &LightCopy,
    request: &PetitionGroup<SentPetition>,
    now: Timestamp,
) -> Reported {
    merge_part_reports(
        request,
        request.parts.iter().map(|row| report_sent_part(copy, row, now)).collect(),
    )
}

fn report_sent_part(copy: &LightCopy, row: &SentPetition, now: Timestamp) -> Reported {
    let petition = &row.petition;
    let fate = row.fate(now.0);
    let asking = petition.asking();
    let progress = sent_progress(row, &fate);
    let id = petition.id();
    let message = petition.message();
    let reason = progress.refusal.map_or_default(Refusal::reason);
    let before = copy.sets(&asking.owner).unwrap_or_default();
    let entry = entry_change_for_display(&copy.name, petition, message.edit.as_ref(), before);
    let purpose = PetitionPurpose::Records(OperationSubject::of_entry(&entry));
    let link = super::newly_linked_page(&entry);
    let lines =
        all_diff_lines(&ChangeDiff { id, entry, lists_unchanged: false, grant: None, site: None });
    Reported {
        id,
        page: copy.name.clone(),
        page_id: copy.id(),
        author: petition.author(),
        owner: asking.owner.clone(),
        purpose,
        lines,
        link,
        message: message.words,
        joins_as: None,
        created: Timestamp(asking.created),
        received: progress.received,
        state: progress.state,
        proposal: progress.operation,
        proposal_state: super::state_claimed_by_hosts(row),
        final_from: None,
        refused_by: progress.refusal.map(Refusal::author),
        reason: reason.shown(),
        expires_at: progress.expires,
        expires_in: progress.expires.since(now),
        origin: progress.origin,
        responses: progress.responses,
        parts: vec![RequestPart::new(id, asking.owner.clone())],
        is_zone_file: message.is_zone_file,
        is_withdrawn_for_later: reason.has_purpose(Purpose::Replacement),
        is_whole: true,
        standing: None,
        related: Vec::new(),
        checked_links: Vec::new(),
        side_effects: Vec::new(),
        link_standing: None,
        zone_sender: None,
        rejected_in: None,
        summary: String::new(),
        diff: Vec::new(),
    }
}
