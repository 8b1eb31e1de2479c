//! Exchanges the votes on a page's next seal with the peers that hold the page (S3).
//!
//! A request carries this node's messages, and the response carries the peer's. A node sends its own votes immediately to
//! the nodes with seats. It passes on other nodes' votes only to peers that still lack them after a moment.

use super::{
    Replica, context::PageContext, message::Request, peer_manager::PeerManager,
    peer_state::RoundsExchange, want_list::WantList,
};
use crate::{
    governance::{
        height::{News, OpenRounds},
        rounds::messages::RoundMessages,
    },
    key::PublicKey,
    limits::{ROUNDS_ASKED_AGAIN, ROUNDS_ASKED_EVERY, ROUNDS_PAUSE, ROUNDS_RELAYED_AFTER},
    time::Tick,
};

/// Runs the timers of the page's next seal, and sends peers the messages that they lack.
pub fn run(
    page: &mut PageContext,
    want_list: &mut WantList,
    manager: &mut PeerManager,
    replica: &dyn Replica,
) {
    let peers: Vec<PublicKey> =
        page.peers.keys().filter(|peer| manager.has_rounds(peer)).copied().collect();
    replica.note_page_peers(&page.id, &peers);

    let Some(open) = replica.run_rounds(&page.id) else { return };
    page.wake(Tick(open.wake_at));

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
            want_list.on_sealed(peer, lacking.iter(), page, replica);
        }
    }

    for peer in &at_same_seal {
        if manager.has_rounds(peer) {
            send_if_due(peer, &open, page, manager, replica);
        }
    }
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
    if exchange.is_asked {
        return;
    }

    // If the peer was sent messages and did not keep them, it does not need them, or not yet.
    let version = Some((open.previous, open.version));
    let is_new = exchange.version != version;
    let pause = if !is_new {
        ROUNDS_ASKED_AGAIN.saturating_mul(1 << exchange.idle.min(8)).min(ROUNDS_ASKED_EVERY)
    } else if replica.round_news(&page.id, peer) == News::Own {
        ROUNDS_PAUSE
    } else {
        ROUNDS_RELAYED_AFTER
    };

    let now = manager.now.tick();
    let due_at = exchange.asked_at + pause;
    if due_at > now {
        return page.wake(due_at);
    }

    exchange.idle = if is_new { 0 } else { exchange.idle.saturating_add(1) };
    exchange.version = version;

    let Some(messages) = replica.round_request(&page.id, peer) else { return };
    if page.ask(peer, Request::Rounds(messages), manager)
        && let Some(state) = page.peers.get_mut(peer)
    {
        state.rounds.is_asked = true;
        state.rounds.asked_at = now;
    } else {
        replica.rounds_untold(&page.id, peer);
    }
}

/// Handles the response of a peer. `answer` is `None` if the request failed.
pub fn on_answer(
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
                manager.lied(peer, what);
            }
        }
        None => replica.rounds_untold(&page.id, peer),
    }
    page.wake(now);
}
