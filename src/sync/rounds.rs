//! Exchanges the votes on a page's next seal with the peers that hold the page (S3).
//!
//! A request carries this node's messages, and the response carries the peer's. A node sends its own votes immediately to
//! the nodes with seats. It passes on other nodes' votes only to peers that still lack them after a moment.
//! Nodes without a seat get votes only if the seal may need them as carriers (S9).

use djdns_base::{key::PublicKey, time::Tick, util::backoff::Backoff};
use djdns_governance::{
    height::{News, OpenRounds},
    rounds::messages::RoundMessages,
};

use super::{
    Replica, context::PageContext, message::Request, peer_manager::PeerManager,
    peer_state::RoundsExchange, reconcile::Reconciliation, want_list::WantList,
};
use crate::limits::{
    OUTBOUND_WANTED, ROUND_RELAY_DELAY, ROUND_RELAY_INTERVAL_MAX, ROUNDS_ASKED_AGAIN,
    ROUNDS_ASKED_EVERY, ROUNDS_PAUSE, ROUNDS_RELAYED_AFTER, SEAT_PEERS_WANTED,
};

/// Runs the timers of the page's next seal, and sends peers the messages that they lack.
pub(crate) fn exchange_seal_votes(
    page: &mut PageContext,
    want_list: &mut WantList,
    manager: &mut PeerManager,
    replica: &dyn Replica,
) {
    let peers: Vec<PublicKey> = page.peers.keys().copied().collect();
    replica.note_page_peers(&page.id, &peers);

    let Some(open) = replica.run_rounds(&page.id) else {
        page.rounds_opened = None;
        return;
    };
    page.schedule_wakeup(Tick(open.wake_at));

    let Some(local) = &page.local else { return };
    let at_same_seal: Vec<PublicKey> = page
        .peers
        .iter()
        .filter(|(_, state)| state.standing.seal == local.standing.seal)
        .map(|(peer, _)| *peer)
        .collect();

    // Any of these peers may have the statements that a proposed seal lists.
    let lacking = replica.round_lacking(&page.id);
    if !lacking.is_empty() {
        for peer in &at_same_seal {
            want_list.add_referenced_ids(peer, lacking.iter(), page, replica);
        }
    }

    let needs_carriers = needs_vote_forwarding(&open, &peers, page, manager, replica);
    for peer in &at_same_seal {
        let is_concerned = needs_carriers
            || manager.named.has_seat(&page.id, peer)
            || replica.round_news(&page.id, peer) == News::Own;
        if is_concerned {
            send_if_due(peer, &open, page, manager, replica);
        }
    }
}

/// Tells the replica which peers have no open statements that are missing here (S4).
///
/// After a peer's open set has matched once, only announced statements and running comparisons count. Open sets differ
/// briefly with every statement, and the usual seal must not wait for that.
pub(crate) fn report_synced_peers(
    page: &mut PageContext,
    reconciliation: &Reconciliation,
    want_list: &WantList,
    manager: &PeerManager,
    replica: &dyn Replica,
) {
    let Some(ours) = page.local_standing() else { return };
    let announcers = want_list.announcers();

    let mut peers = Vec::new();
    let mut has_news = false;
    for (peer, state) in &mut page.peers {
        // A peer that is behind may bring ballots too. They pass once it has this node's seal.
        state.has_matched |= state.has_nothing_beyond(&ours);

        let is_synced =
            state.has_matched && !announcers.contains(peer) && !reconciliation.is_comparing(peer);
        has_news |= is_synced && !state.is_synced;
        state.is_synced = is_synced;
        peers.push((*peer, is_synced));
    }

    if !replica.note_synced_peers(&page.id, &peers) {
        return;
    }

    // The seal waits, so the first comparison does not wait for the open sets to settle.
    let now = manager.now.tick();
    for state in page.peers.values_mut() {
        if !state.has_matched && state.compare_at > now {
            state.compare_at = now;
            has_news = true;
        }
    }
    if has_news {
        page.schedule_wakeup(now);
    }
}

/// Whether the seal is overdue, or the nodes with seats may reach each other only through other nodes.
fn needs_vote_forwarding(
    open: &OpenRounds,
    peers: &[PublicKey],
    page: &mut PageContext,
    manager: &PeerManager,
    replica: &dyn Replica,
) -> bool {
    let now = manager.now.tick();
    page.rounds_opened.take_if(|(previous, _)| *previous != open.previous);
    let (_, opened_at) = *page.rounds_opened.get_or_insert((open.previous, now));
    if now.since(opened_at) >= ROUND_RELAY_DELAY {
        return true;
    }
    page.schedule_wakeup(opened_at + ROUND_RELAY_DELAY);

    let Some(held) = replica.held(&page.id) else { return false };
    let seating = held.governance.seating();
    let benches = peers.iter().chain([&manager.me]).flat_map(|node| seating.of_node(node));
    let power: u64 = benches.map(|(_, bench)| bench.power).sum();

    // On a large page the nodes with seats pass the votes on to each other.
    let seats = peers.iter().filter(|peer| seating.names(peer)).count();
    let is_large = seats >= SEAT_PEERS_WANTED && peers.len() - seats > OUTBOUND_WANTED;
    power < held.governance.seal_quorum() && !is_large
}

/// Sends a peer the messages that it lacks, unless a request is in flight or was sent too recently.
fn send_if_due(
    peer: &PublicKey,
    open: &OpenRounds,
    page: &mut PageContext,
    manager: &mut PeerManager,
    replica: &dyn Replica,
) {
    let Some(state) = page.peers.get_mut(peer) else { return };
    let exchange = &mut state.rounds;
    if exchange.is_asked || state.wait.is_some() {
        return;
    }

    // If the peer was sent messages and did not keep them, it does not need them, or not yet.
    let version = Some((open.previous, open.version));
    let is_new = exchange.version != version;
    let pause = if !is_new {
        let has_seat =
            [peer, &manager.me].iter().any(|node| manager.named.has_seat(&page.id, node));
        let longest = if has_seat { ROUNDS_ASKED_EVERY } else { ROUND_RELAY_INTERVAL_MAX };
        Backoff::new(ROUNDS_ASKED_AGAIN, longest).nth_delay(exchange.idle)
    } else if replica.round_news(&page.id, peer) == News::Own {
        ROUNDS_PAUSE
    } else {
        ROUNDS_RELAYED_AFTER
    };

    let now = manager.now.tick();
    let due_at = exchange.asked_at + pause;
    if due_at > now {
        return page.schedule_wakeup(due_at);
    }

    exchange.idle = if is_new { 0 } else { exchange.idle.saturating_add(1) };
    exchange.version = version;

    let Some(messages) = replica.round_request(&page.id, peer) else { return };
    if page.send_request(peer, Request::Rounds(messages), manager)
        && let Some(state) = page.peers.get_mut(peer)
    {
        state.rounds.is_asked = true;
        state.rounds.asked_at = now;
    } else {
        replica.rounds_untold(&page.id, peer);
    }
}

/// Handles the response of a peer. `answer` is `None` if the request failed.
pub(crate) fn on_response(
    peer: &PublicKey,
    answer: Option<&RoundMessages>,
    page: &mut PageContext,
    manager: &mut PeerManager,
    replica: &dyn Replica,
) {
    let now = manager.now.tick();
    if let Some(state) = page.peers.get_mut(peer) {
        state.rounds.is_asked = false;
        if answer.is_none() {
            // Other nodes may be waiting for the lost messages. The pause avoids a busy loop if the peer fails at once.
            let again_at = now + ROUNDS_ASKED_AGAIN;
            state.rounds = RoundsExchange { asked_at: again_at, ..RoundsExchange::default() };
        }
    }

    match answer {
        Some(messages) => {
            if let Err(what) = replica.take_round_messages(&page.id, peer, messages, true) {
                manager.ban_for_false_data(peer, what);
            }
        }
        None => replica.rounds_untold(&page.id, peer),
    }
    page.schedule_wakeup(now);
}
