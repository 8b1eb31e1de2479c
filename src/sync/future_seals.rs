//! Holds back seals that are not due yet (T7), and fetches what they list in the meantime.
//!
//! The statements that such a seal lists are still open at the height of this node, so they are requested as if they had
//! been announced as news. Those that do not count at this height are refused as "not now" (N3).

use std::{collections::VecDeque, time::Duration};

use djdns_base::{id::Id, key::PublicKey, time::Tick};
use djdns_governance::{limits::*, seal::SealRecord};
use djdns_page::entry::Rdata;

use super::{
    Replica,
    context::PageContext,
    message::{CertificatesRequest, Request},
    peer_manager::PeerManager,
    peer_state::{FutureSeal, is_seal_due},
    seals::{listed_statement_ids, read_seals},
    want_list::WantList,
};
use crate::limits::*;

/// Notes that the next seal of a peer is not due.
pub(crate) fn postpone_peer_seal(
    peer: &PublicKey,
    height: u64,
    time: u64,
    page: &mut PageContext,
    manager: &mut PeerManager,
) {
    let Some(state) = page.peers.get_mut(peer) else { return };
    let again_at = manager.jittered_deadline(EARLY_AGAIN);
    state.future_seal = Some(FutureSeal { height, time, looked: None, is_asked: false, again_at });
    state.compare_at = manager.now.tick();
    page.schedule_wakeup(manager.now.tick().next());
}

/// Holds back the next seals of a peer, and wants what they list.
pub(crate) fn hold_back_seals(
    peer: &PublicKey,
    records: &VecDeque<SealRecord>,
    page: &mut PageContext,
    want_list: &mut WantList,
    manager: &mut PeerManager,
    replica: &dyn Replica,
) {
    let Some(first) = records.front() else { return };
    postpone_peer_seal(peer, first.seal.height, first.seal.time, page, manager);
    want_listed_statements(peer, records, page, want_list, manager, replica);
}

/// Wants what these seals list, as far as the want list has space.
fn want_listed_statements(
    peer: &PublicKey,
    records: &VecDeque<SealRecord>,
    page: &mut PageContext,
    want_list: &mut WantList,
    manager: &mut PeerManager,
    replica: &dyn Replica,
) {
    if page.local.is_none() {
        return;
    }
    for record in records {
        if !want_list.add_referenced_ids(
            peer,
            listed_statement_ids(&record.contents),
            page,
            replica,
        ) {
            break;
        }
        if let Some(future_seal) = future_seal(peer, page) {
            future_seal.looked = Some((record.seal.height, record.seal.id()));
        }
    }
    let again_at = manager.jittered_deadline(EARLY_AGAIN);
    if let Some(future_seal) = future_seal(peer, page) {
        (future_seal.is_asked, future_seal.again_at) = (false, again_at);
    }
}

fn future_seal<'a>(peer: &PublicKey, page: &'a mut PageContext) -> Option<&'a mut FutureSeal> {
    page.peers.get_mut(peer)?.future_seal.as_mut()
}

/// Releases the seals that are due by now, and asks for those that peers sealed on top of the others.
pub(crate) fn release_due_seals(page: &mut PageContext, manager: &mut PeerManager) {
    let unix = manager.now.unix;
    let ticks = manager.now.tick();
    let local = page.local.as_ref().map(|local| (local.standing.height, local.time));
    let mut due_at = local.filter(|(_, time)| !is_seal_due(*time, unix)).map(|(_, time)| time);
    let mut asks: Vec<(PublicKey, u64)> = Vec::new();
    let mut again = None;
    for (peer, state) in &mut page.peers {
        let Some(seal) = state.future_seal else { continue };
        if is_seal_due(seal.time, unix) || local.is_some_and(|(height, _)| height >= seal.height) {
            state.future_seal = None;
            continue;
        }
        due_at = Some(due_at.map_or(seal.time, |time| time.min(seal.time)));
        let Some((height, _)) = local else { continue };
        let (above, last) = seal.looked.unwrap_or((height, Id::ZERO));
        if seal.is_asked || last == state.standing.seal || above >= state.standing.height {
            continue;
        }
        match seal.again_at.max(state.not_before) {
            at if at > ticks => again = Some(again.map_or(at, |next: Tick| next.min(at))),
            _ => asks.push((*peer, above)),
        }
    }
    again.into_iter().for_each(|at| page.schedule_wakeup(at));
    if let Some(time) = due_at {
        let left = time.saturating_sub(unix).saturating_sub(SEAL_AHEAD.as_secs());
        // The upper limit is for a clock that is set in the meantime.
        let left = Duration::from_secs(left.max(1)).min(PAUSE_MAX);
        page.schedule_wakeup(ticks + left);
    }
    for (peer, height) in asks {
        let above = CertificatesRequest { page: page.id, height };
        let is_asked = page.send_request(&peer, Request::Seals(above.into()), manager);
        let again_at = manager.jittered_deadline(EARLY_AGAIN);
        if let Some(future_seal) = future_seal(&peer, page) {
            (future_seal.is_asked, future_seal.again_at) = (is_asked, again_at);
        }
    }
}

/// Takes the answer to a request of [`release_due_seals`]; `items` is none after a failure. Returns whether it was one.
pub(crate) fn on_seals(
    peer: &PublicKey,
    above: CertificatesRequest,
    items: Option<&[Rdata]>,
    page: &mut PageContext,
    want_list: &mut WantList,
    manager: &mut PeerManager,
    replica: &dyn Replica,
) -> bool {
    let ours = page.local_standing().map_or(0, |ours| ours.height);
    let future_seal = future_seal(peer, page).filter(|seal| seal.is_asked);
    let Some(future_seal) = future_seal else { return false };
    let looked = future_seal.looked;
    if looked.map_or(ours, |(height, _)| height) != above.height {
        return false;
    }
    future_seal.is_asked = false;
    let Some(items) = items else {
        page.on_peer_timeout(peer, manager);
        return true;
    };
    let records = read_seals(&page.id, above.height, items).and_then(|records| {
        let follows = |record: &SealRecord| {
            let has_list = record.seal.contents == record.contents.root();
            has_list && looked.is_none_or(|(_, seal)| record.seal.previous == seal)
        };
        match records.front().is_none_or(follows) {
            true => Ok(records),
            false => Err("its seals do not follow the seals that it sent before".to_owned()),
        }
    });
    match records {
        Ok(records) => want_listed_statements(peer, &records, page, want_list, manager, replica),
        Err(why) => manager.ban_for_false_data(peer, why),
    }
    true
}

/// Looks again at what the seals list, because some of it was refused before.
pub(crate) fn recheck_listed_statements(page: &mut PageContext) {
    let future_seals = page.peers.values_mut().filter_map(|state| state.future_seal.as_mut());
    future_seals.for_each(|future_seal| future_seal.looked = None);
}
