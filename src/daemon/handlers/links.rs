//! Prepares and checks links to subpages (P6).

use super::{Api, name_news, petition_changes, resolve};
use crate::{
    api::{
        links::{
            CheckedLink, LinkCheck, LinkDefect, NewLink, Parent,
            request::{LinksAnswer, LinksRequest},
        },
        petition::{Petition, PetitionState},
        request::Failure,
    },
    beacon::{Invitation, beacons_among, hints::Hints, link_strings},
    clock, demo,
    dns::query_name::QueryName,
    governance::{Governance, Proposal, State, operation::Change, statement::Statement},
    id::Id,
    limits::{
        BEACON_RECORD_LETTERS, BEACON_TEXTS_READ_MAX, JOIN_LOOKED_EVERY, JOIN_PATIENCE, PEERS_PORT,
    },
    node::{Progress, select},
    page::{
        entry::RecordSet,
        name::{Name, Owner},
        record::{PageLink, RecordType},
    },
    peers::genesis_lookup::LookupPurpose,
};

/// The nodes that a new link names (choice: they are only a first hint, and every reader of the parent stores them).
const LINK_HOSTS_MAX: usize = 3;

pub(super) fn handle(
    api: Api<'_>,
    request: LinksRequest,
    progress: Progress,
) -> Result<LinksAnswer, Failure> {
    Ok(match request {
        LinksRequest::Parent { name } => LinksAnswer::Parent(fetch_parent(api, &name, progress)),
        LinksRequest::Beacons { parent, page, invitation } => {
            let fresh = beacons(api, page, invitation.as_deref())?;
            let parent = api.node.select(&parent).ok();
            let proposed = parent.and_then(|parent| proposed_beacons(&parent, page));
            LinksAnswer::Beacons(proposed.unwrap_or(fresh))
        }
        LinksRequest::News { keys } => LinksAnswer::News(name_news::collect(api.node, &keys)?),
        LinksRequest::Check { parent, links } => {
            let parent = api.node.select(&parent).ok();
            look_up(api, &links, LookupPurpose::Signing);
            LinksAnswer::Checked(check(api, parent.as_ref(), links))
        }
    })
}

fn fetch_parent(api: Api<'_>, name: &Name, progress: Progress) -> Parent {
    let deadline = clock::tick() + JOIN_PATIENCE;
    loop {
        resolve::fetch(api, &QueryName::from(name), RecordType::SOA);

        let parent = select::parent_page(api.node, name);
        if parent != Parent::Unavailable || api.peers().is_none() || clock::tick() >= deadline {
            return parent;
        }

        progress("fetching", 0, 0);
        clock::pause(JOIN_LOOKED_EVERY);
    }
}

/// The beacons of the inviting node, and of the page's hosts.
fn beacons(api: Api<'_>, page: Id, line: Option<&str>) -> Result<Vec<String>, Failure> {
    let stored = api.node.page(&page);
    let mut texts = Vec::new();

    if let Some(line) = line {
        let invitation: Invitation = line.parse().map_err(Failure::refused)?;
        if let Some(peers) = api.peers().filter(|_| stored.is_none()) {
            peers.accept_invitation(&invitation, Hints::find(line));
        }
        texts.extend(invitation.beacon.map(|beacon| beacon.to_string()));
    }

    if let Some(stored) = stored.filter(|stored| !stored.page().is_demonstration()) {
        if api.node.is_hosted(&stored) {
            texts.extend(api.beacon_report(PEERS_PORT, BEACON_RECORD_LETTERS)?.long);
        }
        let presences = stored.presences().filter_map(Statement::as_presence);
        let of_hosts = presences.flat_map(|presence| presence.beacons.clone());
        texts.extend(of_hosts.take(BEACON_TEXTS_READ_MAX));
    }

    let beacons = beacons_among(texts, &mut api.node.verified());
    Ok(beacons.iter().take(LINK_HOSTS_MAX).flat_map(link_strings).collect())
}

/// The beacons of an open proposal of the same link. Other beacons would make a rival proposal, and split the votes.
fn proposed_beacons(parent: &Governance, page: Id) -> Option<Vec<String>> {
    let mut links = parent.proposals().filter_map(|proposal| proposed_link(parent, proposal));
    links.find(|link| link.page == page).map(|link| link.beacons)
}

/// The new link that a proposal makes, while it needs votes.
pub(super) fn proposed_link(parent: &Governance, proposal: &Proposal) -> Option<NewLink> {
    let link = match &proposal.operation().change {
        Change::SetEntry(set) => new_link(parent, &set.owner, &set.sets)?,
        Change::SetLink(link) => NewLink {
            name: link.owner.at(parent.page().name()).ok()?,
            page: *link.page.first()?,
            beacons: Vec::new(),
        },
        Change::SetRoster(_) => return None,
    };

    (parent.state(proposal) == State::Open).then_some(link)
}

fn new_link(parent: &Governance, owner: &Owner, sets: &[RecordSet]) -> Option<NewLink> {
    let link = NewLink::in_records(parent.page().name(), owner, sets)?;
    let present = parent.ratified(owner).0.page_link();

    present.is_none_or(|present| present.page != link.page).then_some(link)
}

/// Adds the checks of their links to the requests that wait for this node's participants.
pub(super) fn check_requests(api: Api<'_>, parent: &Governance, requests: &mut [Petition]) {
    let links_of = |request: &Petition| -> Vec<NewLink> {
        if request.link.is_none() || request.state != PetitionState::Waiting {
            return Vec::new();
        }

        let links = request.parts.iter().filter_map(|part| {
            let stored = petition_changes::find(api.node, parent, &part.id).ok()??;
            new_link(parent, &part.owner, &stored.petition.asking().sets)
        });
        links.collect()
    };
    let links: Vec<Vec<NewLink>> = requests.iter().map(links_of).collect();

    look_up(api, &links.concat(), LookupPurpose::Request);

    for (request, links) in requests.iter_mut().zip(links) {
        request.checked_links = check(api, Some(parent), links);
    }
}

/// Asks peers about the linked pages that are not stored here.
pub(super) fn look_up(api: Api<'_>, links: &[NewLink], purpose: LookupPurpose) {
    let Some(peers) = api.peers() else { return };

    let missing = links.iter().filter(|link| select::stored_name(api.node, &link.page).is_none());
    peers.look_up_names(missing.cloned().map(PageLink::from).collect(), purpose);
}

/// Checks links against what this node knows now. `parent` is `None` for a light copy.
pub(super) fn check(
    api: Api<'_>,
    parent: Option<&Governance>,
    links: Vec<NewLink>,
) -> Vec<CheckedLink> {
    let is_parent_real = parent.is_none_or(|parent| !parent.page().is_demonstration());
    let checked = |NewLink { name, page, .. }| {
        let stored = select::stored_name(api.node, &page);
        let check = match stored.or_else(|| api.peers()?.looked_up_name(&page)) {
            Some(actual) if actual != name => LinkCheck::Failed(LinkDefect::OtherName(actual)),
            _ if is_parent_real && demo::has_page(&page) => {
                LinkCheck::Failed(LinkDefect::Demonstration)
            }
            Some(_) => LinkCheck::Passed,
            None => LinkCheck::Unchecked,
        };
        CheckedLink { name, page, check }
    };

    links.into_iter().map(checked).collect()
}
