//! Finds peers that follow another history of a page, and gets the evidence (T4).
//!
//! A peer that names an unknown seal at a height that is held here is asked for its seals from that height on, and
//! then for one further down each time, until the lowest that differs is known. That one follows a seal that is
//! held, so its certificate can be checked.

use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{limits::*, seal::SealRecord};
use djdns_page::entry::Rdata;

use super::{
    Event, LocalPage, Replica, Verdict,
    context::PageContext,
    error::SyncError,
    message::{CertificatesRequest, Request},
    peer_manager::PeerManager,
    peer_state::PeerState,
    seals::is_ancestor,
};

/// Asks each peer with an unknown seal at or below the local height for evidence.
pub(crate) fn search_for_forks(
    held: &LocalPage,
    page: &mut PageContext,
    manager: &mut PeerManager,
    replica: &dyn Replica,
) {
    let Some(ours) = page.local_standing() else { return };
    // Deeper seals are not remembered, so an unknown one there may still be an ancestor.
    let is_remembered = |height: u64| {
        ours.height - height < SEALS_REPLAYED_MAX as u64
            || held.governance.known_seals().any(|head| head.height <= height)
    };
    let is_unknown = |state: &PeerState| {
        let theirs = state.standing;
        theirs.seal != ours.seal
            && theirs.height <= ours.height
            && theirs.height > 0
            && is_remembered(theirs.height)
            && state.evidence != Some(theirs.seal)
    };
    let now = manager.now.tick();
    let peers: Vec<(PublicKey, u64, Id)> = page
        .peers
        .iter()
        .filter(|(_, state)| state.not_before <= now && is_unknown(state))
        .map(|(peer, state)| (*peer, state.standing.height, state.standing.seal))
        .collect();
    for (peer, height, seal) in peers {
        if height < ours.height && is_peer_merely_behind(held, height, &seal, replica) {
            if let Some(state) = page.peers.get_mut(&peer) {
                (state.evidence, state.below) = (Some(seal), Some(seal));
            }
            continue;
        }
        request_evidence(&peer, height, seal, page, manager);
    }
}

/// Whether nothing here contradicts a peer's seal at a lower height.
///
/// A node that began with a snapshot knows few of the seals below it (N5), so an unknown seal alone shows no other
/// history. If the peer has one, it finds that out when it tries to catch up.
fn is_peer_merely_behind(held: &LocalPage, height: u64, seal: &Id, replica: &dyn Replica) -> bool {
    if is_ancestor(held, seal, replica) {
        return true;
    }
    !held.forks.has(seal) && own_seal_at(held, height, replica).is_none_or(|own| own == *seal)
}

/// The seal of the local history at a height below the newest, if it is remembered or a seal here names it.
fn own_seal_at(held: &LocalPage, height: u64, replica: &dyn Replica) -> Option<Id> {
    if let Some(head) = held.governance.seal_at(height) {
        return Some(head.seal);
    }

    let page = held.governance.page().id();
    let window = replica.window(&page)?;
    let (lowest, _) = window.seals.into_iter().rfind(|(seal, _)| seal.height > height)?;

    let stored = |id: &Id| Some(SealRecord::decode(&replica.stored(&page, id)?).ok()?.seal);
    let chain = std::iter::successors(Some(lowest), |seal| stored(&seal.previous));
    let next = chain.take(SEALS_REPLAYED_MAX).find(|seal| seal.height == height + 1)?;
    Some(next.previous)
}

/// Asks a peer for its seals from the first height on at which both sides have one. Once for each of its seals.
pub(crate) fn request_evidence(
    peer: &PublicKey,
    height: u64,
    seal: Id,
    page: &mut PageContext,
    manager: &mut PeerManager,
) {
    let Some(state) = page.peers.get_mut(peer) else { return };
    if state.evidence == Some(seal) || height == 0 {
        return;
    }
    state.evidence = Some(seal);
    let above = CertificatesRequest { page: page.id, height: height - 1 };
    page.send_request(peer, Request::Seals(above.into()), manager);
}

/// Stops asking a peer for the way to its seal for a while, because it leads to another history. The pause grows
/// each time; for all else the peer stays of use.
pub(crate) fn back_off_forked_peer(
    peer: &PublicKey,
    why: &str,
    page: &mut PageContext,
    manager: &mut PeerManager,
) {
    let height = page.local_standing().map_or(0, |ours| ours.height);
    let Some(state) = page.peers.get_mut(peer) else { return };
    let until = state.back_off_for_fork(manager);
    let seal = state.standing.seal;
    request_evidence(peer, height, seal, page, manager);
    report_unproved_history(why, page, manager);
    page.schedule_wakeup(until);
}

/// Checks the seals that a peer showed as evidence. Returns whether they prove a fork that was not known; else the
/// peer is left alone for a while.
pub(crate) fn on_evidence(
    peer: &PublicKey,
    above: CertificatesRequest,
    items: Vec<Rdata>,
    page: &mut PageContext,
    manager: &mut PeerManager,
    replica: &dyn Replica,
) -> bool {
    let Some(ours) = page.local_standing() else { return false };
    let mut records = Vec::new();
    for item in items {
        match SealRecord::decode(&item.0) {
            Ok(record) if record.seal.page == page.id => records.push(record),
            _ => {
                manager.ban_for_false_data(peer, "it sent a seal of another page");
                return false;
            }
        }
    }
    records.retain(|record| record.seal.height <= ours.height);
    records.truncate(SEALS_REPLAYED_MAX);
    let unproved = page.peers.get_mut(peer).and_then(|state| state.unproved.take());
    if records.is_empty() {
        // A peer that took over the state at that seal has no record of it (N5). That is no fault.
        let theirs = page.peers.get(peer).map_or(ours, |state| state.standing);
        let why = unproved.unwrap_or_else(|| {
            format!("the peer cannot supply its own seal at height {}", theirs.height)
        });
        if theirs.seal != ours.seal {
            report_unproved_history(&why, page, manager);
        }
        page.back_off_peer(peer, manager);
        return false;
    }
    let held = replica.held(&page.id);
    let is_held = |seal: &Id| held.as_ref().is_some_and(|held| is_ancestor(held, seal, replica));
    // Only the lowest seal that differs can be judged by the history that is held.
    let is_detached =
        |record: &&SealRecord| !is_held(&record.seal.previous) && !is_held(&record.seal.id());
    if let Some(lowest) = records.first().filter(is_detached) {
        let height = lowest.seal.height;
        let why = format!(
            "this node does not know the predecessor of the peer's seal at height {height}"
        );
        request_earlier_seal(peer, above, why, page, manager);
        page.back_off_peer(peer, manager);
        return false;
    }
    let forks = held.as_ref().map(|held| &held.forks);
    let is_known = |seal: &Id| forks.is_some_and(|forks| forks.has(seal));
    let is_decided = |height: u64| forks.is_some_and(|forks| forks.decided(height).is_some());
    let mut seals = records.iter().map(|record| &record.seal);
    let decided = seals.find(|seal| is_known(&seal.id()) && is_decided(seal.height));
    let decided = decided.map(|seal| seal.height);
    let judged = records.into_iter().take_while(|record| !is_known(&record.seal.previous));
    let judged = judged.map(|record| {
        let verdicts = replica.forks(&page.id, peer, vec![record]);
        verdicts.into_iter().next().unwrap_or(Verdict::Known)
    });
    let verdict = judged.into_iter().find(|verdict| *verdict != Verdict::Known);
    match verdict {
        Some(Verdict::Fault(what)) => {
            manager.ban_for_false_data(peer, what);
            return false;
        }
        Some(Verdict::New) => return true,
        Some(Verdict::NotNow(why)) => report_unproved_history(&why, page, manager),
        _ => decided.into_iter().for_each(|height| {
            report_unproved_history(
                &SyncError::DecidedAgainst { height }.to_string(),
                page,
                manager,
            );
        }),
    }
    page.back_off_peer(peer, manager);
    false
}

/// Asks for one seal further down, because the received seals cannot be judged. Where no more are to be expected, the
/// operator is notified.
fn request_earlier_seal(
    peer: &PublicKey,
    above: CertificatesRequest,
    why: String,
    page: &mut PageContext,
    manager: &mut PeerManager,
) {
    let theirs = page.peers.get(peer).map_or(0, |state| state.standing.height);
    let ours = page.local_standing().map_or(0, |ours| ours.height);
    let deepest = theirs.min(ours).saturating_sub(SEALS_REPLAYED_MAX as u64);
    let lower = above.height.saturating_sub(1);
    let further = Request::Seals(CertificatesRequest { page: page.id, height: lower }.into());
    if (deepest..above.height).contains(&lower) && page.send_request(peer, further, manager) {
        page.peers.get_mut(peer).into_iter().for_each(|state| state.unproved = Some(why.clone()));
        return;
    }
    report_unproved_history(&why, page, manager);
}

/// Reports a history that is neither followed nor proved to be a fork.
fn report_unproved_history(why: &str, page: &PageContext, manager: &mut PeerManager) {
    let why = SyncError::OtherHistory { cause: why }.message();
    manager.emit_event(Event::Stuck { page: page.id, why });
}
