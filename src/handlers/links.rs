//! Handles the requests about links to subpages (P6).

use djdns_api::{
    control::calls::links as calls,
    failure::Failure,
    limits::{JOIN_LOOKED_EVERY, JOIN_PATIENCE},
    links::ParentPage,
};
use djdns_base::{id::Id, limits::PEERS_PORT, util::sort::CompactSort};
use djdns_beacon::{
    Invitation, beacons_among,
    hints::ConnectionHints,
    limits::{BEACON_RECORD_LETTERS, BEACON_TEXTS_READ_MAX},
    split_into_link_strings,
};
use djdns_dns::query_name::QueryName;
use djdns_governance::{Governance, known_seal::KnownSeal, statement::Statement};
use djdns_node::{Node, Progress, known_seals, select};
use djdns_os::clock;
use djdns_page::{
    entry::RecordSet,
    name::{Name, Owner},
    record::RecordType,
};
use djdns_peers::genesis_lookup::LookupPurpose;

use super::{
    Api,
    link_checks::{check_links, look_up_linked_pages, proposed_link},
    registry::Handlers,
    resolve,
};

/// The nodes that a new link names (choice: they are only a first hint, and every reader of the parent stores them).
const LINK_HOSTS_MAX: usize = 3;

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::FindParent { name }| Ok(fetch_parent(cx.api, &name, cx.progress)));
    handlers.add(|cx, calls::FindWatchedParent { page }| {
        let page = cx.node.page(&page);
        Ok(page.map_or(ParentPage::None, |page| cx.node.trusted_or_reported_parent(page.page())))
    });
    handlers.add(|cx, calls::ListLinkBeacons { parent, page, invitation }| {
        let fresh = build_link_strings(cx.api, page, invitation.as_deref())?;
        let parent = cx.node.select(&parent).ok();
        let proposed = parent.and_then(|parent| proposed_beacons(&parent, page));
        let proposed =
            proposed.filter(|texts| !has_unproven_known_seal(cx.api, page, texts, &fresh));
        Ok(proposed.unwrap_or(fresh))
    });
    handlers.add(|cx, calls::ListNamesToMove { parent, name }| {
        let parent = cx.node.select(&parent).ok();
        Ok(parent.map_or_default(|parent| list_names_to_move(cx.node, &parent, &name)))
    });
    handlers.add(|cx, calls::CheckLinks { parent, links }| {
        let parent = cx.node.select(&parent).ok();
        look_up_linked_pages(cx.api, &links, LookupPurpose::Signing);
        Ok(check_links(cx.api, parent.as_ref(), links))
    });
}

fn list_names_to_move(
    node: &Node,
    parent: &Governance,
    name: &Name,
) -> Vec<(Owner, Vec<RecordSet>)> {
    let top = name.relative_to(parent.page().name()).ok().filter(|top| top.label_count() == 1);
    let Some(top) = top else { return Vec::new() };

    // The parent's entries below a link or a delegation do not answer.
    let sets = parent.ratified(&top).0;
    if sets.get(RecordType::PAGE).or(sets.get(RecordType::NS)).is_some() {
        return Vec::new();
    }
    list_entries_below(node, parent, &top)
}

/// The entries at and below a name, relative to that name and sorted. The beacons at the name stay beside its link.
pub(crate) fn list_entries_below(
    node: &Node,
    page: &Governance,
    top: &Owner,
) -> Vec<(Owner, Vec<RecordSet>)> {
    let mut own = page.ratified(top).0.into_vec();
    own.retain(|set| set.rtype != RecordType::BEACON);
    let mut entries = Vec::from_iter((!own.is_empty()).then(|| (Owner::apex(), own)));

    // Most names have no names below them, and then the page is not searched.
    let view = node.view().load_full();
    let Some(served) = view.page(&page.page().id()) else { return entries };
    if served.node(top.wire()).is_none_or(|name| name.children() == 0) {
        return entries;
    }

    for name in served.nodes().filter(|name| !name.is_empty()) {
        if let Some(labels) = name.owner().strip_suffix(top.wire())
            && let Ok(relative) = Owner::from_wire(labels)
            && let Ok(owner) = Owner::from_wire(name.owner())
            && !relative.is_apex()
        {
            entries.push((relative, page.ratified(&owner).0.into_vec()));
        }
    }

    // The view may be a moment ahead of the page.
    entries.retain(|(_, sets)| !sets.is_empty());
    entries.sort_compact_by(|(first, _), (second, _)| first.cmp(second));
    entries
}

fn fetch_parent(api: Api<'_>, name: &Name, progress: Progress) -> ParentPage {
    let deadline = clock::monotonic_now() + JOIN_PATIENCE;
    loop {
        resolve::fetch_missing_pages(api, &QueryName::from(name), RecordType::SOA);

        let parent = select::parent_page(api.node, name);
        if parent != ParentPage::Unavailable
            || api.peers().is_none()
            || clock::monotonic_now() >= deadline
        {
            return parent;
        }

        progress("fetching", 0, 0);
        clock::pause(JOIN_LOOKED_EVERY);
    }
}

/// The beacons of the inviting node, and of the page's hosts, followed by the page's known seal (T9).
fn build_link_strings(api: Api<'_>, page: Id, line: Option<&str>) -> Result<Vec<String>, Failure> {
    let stored = api.node.page(&page);
    let mut texts = Vec::new();
    let mut known = known_seals::advertised_seal(api.node, &page);

    if let Some(line) = line {
        let invitation: Invitation = line.parse().map_err(Failure::refused)?;
        if let Some(peers) = api.peers().filter(|_| stored.is_none()) {
            peers.accept_invitation(&invitation, ConnectionHints::find_in_text(line));
        }
        known = KnownSeal::find(line).map_err(Failure::refused)?.or(known);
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

    let beacons = beacons_among(texts, &mut api.node.verified_beacons());
    let strings = beacons.iter().take(LINK_HOSTS_MAX).flat_map(split_into_link_strings);
    Ok(strings.chain(known.map(KnownSeal::word)).collect())
}

/// Whether a proposed link has another known seal than the user's, which this machine cannot prove.
fn has_unproven_known_seal(api: Api<'_>, page: Id, proposed: &[String], own: &[String]) -> bool {
    let seals = KnownSeal::in_link(proposed).zip(KnownSeal::in_link(own));
    seals.is_some_and(|(proposed, own)| {
        proposed != own && !known_seals::is_proved_locally(api.node, &page, proposed)
    })
}

/// The beacons of an open proposal of the same link. Other beacons would make a rival proposal, and split the votes.
fn proposed_beacons(parent: &Governance, page: Id) -> Option<Vec<String>> {
    let mut links = parent.proposals().filter_map(|proposal| proposed_link(parent, proposal));
    links.find(|link| link.page == page).map(|link| link.beacons)
}
