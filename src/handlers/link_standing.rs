//! Judges the waiting requests for linked names by the history of the linked page (T9, G15).
//!
//! The owner of a linked name is usually the page's founder, and stays its owner when the page removes her. So the owner alone
//! must not decide what a bulk approval takes.

use std::{cmp::Reverse, collections::BTreeMap};

use djdns_api::{
    links::NewLink,
    petition::{
        Petition, PetitionState,
        mark::{LinkRequestStatus, TriageMark},
    },
};
use djdns_base::{id::Id, key::PublicKey, util::sort::CompactSort};
use djdns_dns::MissingPage;
use djdns_governance::{
    Governance,
    known_seal::{KnownSeal, find_link, find_seal_only_change},
    operation::RosterChange,
    owners::{AuthorRelation, owned_name_for_record},
};
use djdns_node::{Node, known_seals};
use djdns_page::{name::Owner, record::PageLink};

use super::{Api, petition_changes};

/// A request that changes only the known seal of a link.
struct SealUpdateRequest {
    page: Id,
    old: Option<KnownSeal>,
    new: KnownSeal,
}

/// Adds the standings to requests whose links are checked. `proposed` are the links on which the parent is voting, with their proposals.
pub(crate) fn add_link_standings(
    api: Api<'_>,
    parent: &Governance,
    proposed: impl Iterator<Item = (Id, NewLink)>,
    requests: &mut [Petition],
) {
    let mut new_seals = Vec::new();

    for request in requests.iter_mut().filter(|request| request.state == PetitionState::Waiting) {
        let seal = SealUpdateRequest::from_proved_petition(api.node, parent, request);
        if seal.as_ref().is_some_and(|seal| seal.has_independent_history(api.node, request)) {
            request.link_standing = Some(LinkRequestStatus::FollowedSeal);
        } else if request.standing.and_then(AuthorRelation::is_from_owner) == Some(true) {
            let mut parts = request.parts.iter();
            request.link_standing = parts
                .find_map(|part| judge_owner_request(api, parent, request, &part.id, &part.owner));
        }

        new_seals.extend(seal.map(|seal| (seal, request)));
    }

    // The members of a page ask without knowing of each other, and a moderator should decide only once.
    new_seals.sort_compact_by_cached_key(|(seal, request)| {
        let mark = request.triage_mark();
        let is_approvable = matches!(mark, Some(TriageMark::FromOwner | TriageMark::ProvedSeal));
        let has_left = request.link_standing == Some(LinkRequestStatus::OwnerLeft);
        (!is_approvable, Reverse(seal.new.height), has_left, mark != Some(TriageMark::FromOwner))
    });

    if new_seals.is_empty() {
        return;
    }

    let mut highest = find_highest_proposed_seals(api.node, proposed);
    for (seal, request) in new_seals {
        match highest.get(&seal.page) {
            Some(&(height, other)) if height >= seal.new.height => {
                request.link_standing = Some(LinkRequestStatus::Covered(other));
            }
            _ => {
                highest.insert(seal.page, (seal.new.height, request.id));
            }
        }
    }
}

/// For each linked page, the height of the highest proved seal among these proposals, and its proposal.
fn find_highest_proposed_seals(
    node: &Node,
    proposals: impl Iterator<Item = (Id, NewLink)>,
) -> BTreeMap<Id, (u64, Id)> {
    let mut highest = BTreeMap::new();
    for (proposal, link) in proposals {
        let Some(known) = KnownSeal::in_link(&link.beacons) else { continue };

        if known_seals::is_proved_locally(node, &link.page, known) {
            let proposed = (known.height, proposal);
            let best = highest.entry(link.page).or_insert(proposed);
            *best = proposed.max(*best);
        }
    }
    highest
}

impl SealUpdateRequest {
    /// `None` if the request changes anything else, or its seal is not proved.
    fn from_proved_petition(
        node: &Node,
        parent: &Governance,
        request: &Petition,
    ) -> Option<SealUpdateRequest> {
        let ([part], [link]) = (&request.parts[..], &request.checked_links[..]) else {
            return None;
        };
        if link.seal?.is_risky() {
            return None;
        }

        let present = parent.ratified(&part.owner).0;
        let stored = petition_changes::find_stored_petition(node, parent, &part.id).ok()??;
        let new = find_seal_only_change(present.as_slice(), &stored.requested_record_sets(parent))?;
        let old = KnownSeal::in_link(&present.page_link()?.beacons);
        Some(SealUpdateRequest { page: link.page, old, new })
    }

    /// Whether the stored history is independent of the request, and has no rival. A copy that was fetched only to check the
    /// request may have come from its author.
    fn has_independent_history(&self, node: &Node, request: &Petition) -> bool {
        if node.page(&self.page).is_none() {
            return false;
        }
        let is_independent = node.who_chose_page(&self.page).is_chosen()
            || known_seals::log_created_at(node, &self.page)
                .is_some_and(|stored_at| stored_at < request.received);

        // The link's present seal already rules out the histories that branch off below it.
        let old_height = self.old.map_or(0, |old| old.height);
        is_independent && !known_seals::has_rival_above(node, &self.page, old_height)
    }
}

/// What the linked page says about one part of an owner's request. `None` if the name has no link, or she may decide.
fn judge_owner_request(
    api: Api<'_>,
    parent: &Governance,
    request: &Petition,
    part: &Id,
    owner: &Owner,
) -> Option<LinkRequestStatus> {
    let name = owned_name_for_record(owner).unwrap_or_else(|| owner.clone());
    let present = parent.ratified(&name).0.page_link()?;
    let old_seal = KnownSeal::in_link(&present.beacons);

    // A new record of the owner keeps the link, and its removal gives the name up.
    let sets = petition_changes::find_stored_petition(api.node, parent, part)
        .ok()??
        .requested_record_sets(parent);
    let is_handover = name != *owner && !sets.is_empty();
    let requested = if is_handover { Some(present.clone()) } else { find_link(&sets) };
    let moves_link = requested.as_ref().is_some_and(|link| link.page != present.page);
    let kept = requested.filter(|link| link.page == present.page);
    let changes_seal = kept.as_ref().and_then(|link| KnownSeal::in_link(&link.beacons)) != old_seal;
    let drops_seal = kept.is_none() && changes_seal;

    let Some(linked) = fetch_linked_page(api, parent, &name, &present) else {
        return drops_seal.then_some(LinkRequestStatus::OwnerUnchecked);
    };

    if linked.page().roster().power(&request.author).is_some() {
        // The stored history may be her own.
        let old_height = old_seal.map_or(0, |old| old.height);
        let is_disputed = (kept.is_none() || changes_seal)
            && known_seals::has_rival_above(api.node, &present.page, old_height);
        return is_disputed.then_some(LinkRequestStatus::OwnerUnchecked);
    }

    // After a renewal, nothing may show that she was left out. And she may have handed the name to a second key, which would
    // end the link and then request it again without its seal.
    let has_left = moves_link || drops_seal || was_member(api.node, &linked, &request.author);
    has_left.then_some(LinkRequestStatus::OwnerLeft)
}

/// The whole copy of the page that a name links to. It is fetched if it is missing.
fn fetch_linked_page(
    api: Api<'_>,
    parent: &Governance,
    name: &Owner,
    link: &PageLink,
) -> Option<Governance> {
    let page = link.page;
    if let Some(peers) = api.peers().filter(|_| !api.node.has_light_copy(&page)) {
        peers.fetch_page_for_review(&MissingPage {
            page,
            name: name.at(parent.page().name()).ok()?,
        });
    }
    api.node.page(&page)
}

/// Whether a key has taken part in a page, or in a stored page of the same name, such as the page before a renewal.
fn was_member(node: &Node, page: &Governance, key: &PublicKey) -> bool {
    let has_key = |other: &Governance| {
        let other = other.page();
        other.roster().power(key).or(other.genesis().roster().power(key)).is_some()
    };
    if node.lock_state().pages_named(page.page().name()).any(has_key) {
        return true;
    }

    node.roster_changes(page).any(|sealed| match sealed.change {
        RosterChange::Remove(removed) => removed == key.raw(),
        RosterChange::Replace(replacement) => replacement.old == key.raw(),
        _ => false,
    })
}
