//! Finds the new links to subpages in proposals and requests, and checks them (P6).

use djdns_api::{
    links::{CheckedLink, LinkCheck, LinkDefect, NewLink},
    petition::{Petition, PetitionState},
};
use djdns_governance::{Governance, Proposal, State, known_seal::KnownSeal, operation::Change};
use djdns_node::select;
use djdns_page::{entry::RecordSet, name::Owner, record::PageLink};
use djdns_peers::genesis_lookup::LookupPurpose;

use super::{Api, link_endorsements, link_seals, link_standing, petition_changes};

/// The links of one proposal about whose known seals peers are asked (choice: a zone file may have thousands).
const SEAL_LOOKUPS_MAX: usize = 2;

/// The new link that a proposal makes, while it needs votes.
pub(crate) fn proposed_link(parent: &Governance, proposal: &Proposal) -> Option<NewLink> {
    let link = match &proposal.operation().change {
        Change::SetEntry(set) => find_new_link(parent, &set.owner, &set.sets)?,
        Change::SetLink(link) => NewLink {
            name: link.owner.at(parent.page().name()).ok()?,
            page: *link.page.first()?,
            beacons: Vec::new(),
        },
        Change::SetRoster(_) => return None,
    };

    (parent.state(proposal) == State::Open).then_some(link)
}

fn find_new_link(parent: &Governance, owner: &Owner, sets: &[RecordSet]) -> Option<NewLink> {
    let link = NewLink::in_records(parent.page().name(), owner, sets)?;
    let present = parent.ratified(owner).0.page_link();

    let is_same = |present: PageLink| {
        present.page == link.page
            && KnownSeal::in_link(&present.beacons) == KnownSeal::in_link(&link.beacons)
    };
    (!present.is_some_and(is_same)).then_some(link)
}

/// Adds the checks of their links to the requests that wait for this node's participants.
pub(crate) fn check_requested_links(api: Api<'_>, parent: &Governance, requests: &mut [Petition]) {
    let links_of = |request: &Petition| -> Vec<NewLink> {
        if request.link.is_none() || request.state != PetitionState::Waiting {
            return Vec::new();
        }

        let links = request.parts.iter().filter_map(|part| {
            let stored =
                petition_changes::find_stored_petition(api.node, parent, &part.id).ok()??;
            find_new_link(parent, &part.owner, &stored.requested_record_sets(parent))
        });
        links.collect()
    };
    let links: Vec<Vec<NewLink>> = requests.iter().map(links_of).collect();

    look_up_linked_pages(api, &links.concat(), LookupPurpose::Request);

    for (request, links) in requests.iter_mut().zip(links) {
        request.checked_links = check_links(api, Some(parent), links);
        link_endorsements::add_endorsements(api, parent, &mut request.checked_links);
    }

    let proposed = parent
        .proposals()
        .filter_map(|proposal| Some((proposal.statement().id(), proposed_link(parent, proposal)?)));
    link_standing::add_link_standings(api, parent, proposed, requests);
}

/// Asks peers about the linked pages that are not stored here.
pub(crate) fn look_up_linked_pages(api: Api<'_>, links: &[NewLink], purpose: LookupPurpose) {
    let Some(peers) = api.peers() else { return };

    let missing = links.iter().filter(|link| select::stored_name(api.node, &link.page).is_none());
    peers.look_up_page_names(missing.cloned().map(PageLink::from).collect(), purpose);
}

/// Checks links against what this node knows now. `parent` is `None` for a light copy.
pub(crate) fn check_links(
    api: Api<'_>,
    parent: Option<&Governance>,
    links: Vec<NewLink>,
) -> Vec<CheckedLink> {
    let is_parent_real = parent.is_none_or(|parent| !parent.page().is_demonstration());
    let checked = |(position, link): (usize, NewLink)| {
        let asks_peers = position < SEAL_LOOKUPS_MAX;
        let seal =
            parent.and_then(|parent| link_seals::check_seal_change(api, parent, &link, asks_peers));

        let NewLink { name, page, .. } = link;
        let stored = select::stored_name(api.node, &page);
        let check = match stored.or_else(|| api.peers()?.cached_page_name(&page)) {
            Some(actual) if actual != name => LinkCheck::Failed(LinkDefect::OtherName(actual)),
            _ if is_parent_real && djdns_demo::is_demo_page(&page) => {
                LinkCheck::Failed(LinkDefect::Demonstration)
            }
            Some(_) => LinkCheck::Passed,
            None => LinkCheck::Unchecked,
        };
        CheckedLink { name, page, check, replaces: None, seal }
    };

    links.into_iter().enumerate().map(checked).collect()
}
