//! The known seals in links (T9): tells a subpage's members when the link needs a newer seal, and checks that seal for voters.

use std::time::Duration;

use djdns_api::{
    links::{KnownSealChange, NewLink, ParentPage},
    trust::LinkWeakness,
};
use djdns_base::id::Id;
use djdns_dns::MissingPage;
use djdns_governance::{
    Governance,
    known_seal::{KnownSeal, KnownSealAgreement, has_former_quorum},
};
use djdns_node::{Node, history::holes::last_snapshot_seal, known_seals};
use djdns_page::{Roll, record::PageLink};

use super::Api;

/// How long a list of proposals waits for one peer (choice: a few round trips).
const PEER_TIMEOUT: Duration = Duration::from_secs(1);

/// The parent that links a page, and its link.
pub(crate) fn find_parent_link(node: &Node, page: &Governance) -> Option<(Id, PageLink)> {
    let ParentPage::Stored { page: parent, .. } = node.trusted_or_reported_parent(page.page())
    else {
        return None;
    };
    Some((parent, known_seals::served_link(&node.lock_state(), &parent, &page.page().id())?))
}

/// The link keeps its beacons, so that all members ask for the same change.
pub(crate) fn build_link_with_newer_seal(node: &Node, page: &Governance) -> Option<(Id, NewLink)> {
    let (parent, mut link) = find_parent_link(node, page)?;
    let own = known_seals::advertised_seal(node, &link.page)?;
    if KnownSeal::in_link(&link.beacons) == Some(own) {
        return None;
    }

    own.write_to(&mut link);
    Some((
        parent,
        NewLink { name: page.page().name().clone(), page: link.page, beacons: link.beacons },
    ))
}

/// Why the link to a hosted page needs a newer known seal.
pub(crate) fn find_link_weakness(node: &Node, page: &Governance) -> Option<LinkWeakness> {
    let id = page.page().id();
    // The page of a claimed name has one key for good.
    if !node.is_hosted(page) || node.name_key(&id).is_some() {
        return None;
    }
    let (_, link) = find_parent_link(node, page)?;
    let ladder = node.ladder(&id)?;
    let own = ladder.known_seal()?;

    let Some(linked) = KnownSeal::in_link(&link.beacons) else {
        if has_former_quorum(&Roll::from_genesis(page.page().genesis()), page) {
            return Some(LinkWeakness::FormerQuorum);
        }
        return node.migrated_from(&id).map(|_| LinkWeakness::Relinked);
    };
    if linked == own {
        return None;
    }

    if let Some((seal, excerpt)) = ladder.milestone_at(linked.height)
        && seal.id() == linked.id
    {
        let roll = ladder.seats_changed_since(excerpt, page.page())?;
        return has_former_quorum(&roll, page).then_some(LinkWeakness::FormerQuorum);
    }
    if ladder.may_have_dropped_milestone(linked.height)
        && known_seals::is_proved_locally(node, &id, linked)
    {
        known_seals::recall::request_milestone(node, &id, linked.height);
        return None;
    }

    // This machine may only be behind, or lack the history.
    let would_know =
        linked.height <= page.page().height() && last_snapshot_seal(node, &id).is_none();
    let by_peers = known_seals::compare_with_stored_copy(node, &id, linked);
    let is_unprovable =
        matches!(by_peers, Some(KnownSealAgreement::Unproved | KnownSealAgreement::Contradicts));
    (would_know || is_unprovable).then_some(LinkWeakness::Unprovable)
}

/// Checks a link that keeps its page and changes its known seal. Only with `asks_peers` does it wait for the network.
pub(crate) fn check_seal_change(
    api: Api<'_>,
    parent: &Governance,
    link: &NewLink,
    asks_peers: bool,
) -> Option<KnownSealChange> {
    let label = link.name.relative_to(parent.page().name()).ok()?;
    let present =
        parent.ratified(&label).0.page_link().filter(|present| present.page == link.page)?;
    let old = KnownSeal::in_link(&present.beacons);

    let new = match KnownSeal::in_link(&link.beacons) {
        same if same == old => return None,
        None => return Some(KnownSealChange::Removed),
        Some(new) if old.is_some_and(|old| old.height >= new.height) => {
            return Some(KnownSealChange::Unproved);
        }
        Some(new) => new,
    };

    let peers = api.peers().filter(|_| asks_peers);
    if let Some(peers) = peers {
        peers.fetch_page_for_review(&MissingPage { page: link.page, name: link.name.clone() });
    }
    let seals: Vec<KnownSeal> = old.into_iter().chain([new]).collect();
    let is_proved_here =
        |seal: &KnownSeal| known_seals::is_proved_locally(api.node, &link.page, *seal);

    // Without an earlier seal, a peer's proof would start at the founders. Only the stored copy says more than that.
    // A former member can prove her own history from the earlier seal too, so the stored copy has to agree.
    let is_proved = seals.iter().all(is_proved_here)
        || peers.filter(|_| old.is_some()).is_some_and(|peers| {
            let peers = peers.page_peers(link.page, PEER_TIMEOUT);
            peers.prove_seals(&seals)
                && peers.compare_with_known_seal(new) == KnownSealAgreement::Agrees
        });

    Some(match (is_proved, old) {
        (true, Some(_)) => KnownSealChange::Proved,
        (true, None) => KnownSealChange::First,
        (false, _) => KnownSealChange::Unproved,
    })
}
