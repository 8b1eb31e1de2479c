//! Announces changes of a page to the peers that follow it (N4).
//!
//! Peers that this node connected to are notified immediately. Inbound peers are notified after a moment, unless they
//! have announced the same by then. So a change crosses most connections once, and changes that follow each other
//! quickly are announced together.
//!
//! A peer refuses a node that sends too many notices. So a very busy page is announced after that moment, and without ids.

use std::{collections::BTreeSet, sync::Arc};

use djdns_base::{id::Id, key::PublicKey, util::sort::CompactSort};
use djdns_page::trie::Trie;

use super::{
    LocalPage,
    context::PageContext,
    message::{News, Notice},
    peer_manager::PeerManager,
    peer_state::DelayedAnnouncement,
};
use crate::limits::*;

/// Announces this node's new standing. Before, it had this seal and open set. `source` has the news already, so it gets
/// only the standing.
pub(crate) fn announce_new_standing(
    (seal, open): (Id, &Arc<Trie>),
    local: &LocalPage,
    source: Option<&PublicKey>,
    page: &mut PageContext,
    manager: &mut PeerManager,
) {
    let Some(standing) = page.local_standing() else { return };

    let followers = page.peers.iter().filter(|(_, state)| state.live);
    let mut followers: Vec<PublicKey> = followers.map(|(peer, _)| *peer).collect();
    let turn = manager.random_index(followers.len());
    followers.rotate_left(turn);
    let is_inbound = |peer: &PublicKey| manager.peers.get(peer).is_none_or(|peer| !peer.outbound);
    followers.sort_compact_by_cached_key(is_inbound);

    let waits_until = manager.jittered_deadline(NEWS_PAUSE);
    let has_sealed = seal != standing.seal && local.governance.is_named(&manager.me);
    let mut new: Option<Vec<Id>> = None;
    for (n, peer) in followers.iter().enumerate() {
        let Some(state) = page.peers.get_mut(peer) else { continue };

        // Votes go only to peers that are known to be at the same seal (S3).
        let needs_seal = has_sealed && local.governance.is_named(peer);
        if state.standing == standing && !needs_seal {
            state.news = None;
            continue;
        }

        let can_wait =
            (n >= NEWS_AT_ONCE && source != Some(peer)) || manager.has_sent_many_notices(peer);
        if can_wait && !needs_seal {
            let waiting = DelayedAnnouncement { at: waits_until, seal, open: open.clone() };
            let at = state.news.get_or_insert(waiting).at;
            page.schedule_wakeup(at);
            continue;
        }

        let ids = match state.news.take() {
            _ if source == Some(peer) => Vec::new(),
            Some(before) => newly_open_ids(before.seal, &before.open, local),
            None => new.get_or_insert_with(|| newly_open_ids(seal, open, local)).clone(),
        };
        manager.send_notice(peer, &Notice::News(News { standing, ids }));
    }
}

/// Sends the announcements whose time has come.
pub(crate) fn send_due_announcements(
    local: &LocalPage,
    page: &mut PageContext,
    manager: &mut PeerManager,
) {
    let Some(standing) = page.local_standing() else { return };
    let now = manager.now.tick();

    let mut next = None;
    for (peer, state) in &mut page.peers {
        match state.news.take_if(|news| news.at <= now || state.standing == standing) {
            Some(before) if state.standing != standing => {
                let ids = if manager.has_sent_many_notices(peer) {
                    Vec::new()
                } else {
                    newly_open_ids(before.seal, &before.open, local)
                };
                manager.send_notice(peer, &Notice::News(News { standing, ids }));
            }
            _ => next = next.into_iter().chain(state.news.as_ref().map(|news| news.at)).min(),
        }
    }

    if let Some(at) = next {
        page.schedule_wakeup(at);
    }
}

/// The statements that are open now and were not before. None if there are many, or after a new seal: then set
/// reconciliation is cheaper.
fn newly_open_ids(seal: Id, before: &Trie, local: &LocalPage) -> Vec<Id> {
    let mut new = Vec::new();
    if local.governance.page().seal() != seal {
        return new;
    }

    before.diff(&local.open, &mut |difference| {
        if difference.left.is_none() && new.len() < NEWS_LOOKED_AT {
            new.push(difference.key);
        }
    });

    // A peer that requests a batch gets its operations as well.
    let batches = new.iter().filter_map(|id| local.governance.batch(id)?.as_batch());
    let listed: BTreeSet<Id> = batches.flat_map(|batch| batch.operations.clone()).collect();
    new.retain(|id| !listed.contains(id));

    if new.len() > NEWS_IDS_MAX {
        new.clear();
    }
    new
}
