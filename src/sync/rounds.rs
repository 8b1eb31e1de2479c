//! Exchanges the votes on a page's next seal with the peers that hold the page (S3).
//!
//! Votes travel in requests, and what the peer has to say in the answers. A node sends its own votes at once to the
//! nodes that decide, and those of others only to peers that still lack them after a moment.

use super::{
    Replica, context::PageContext, message::Request, peer_manager::PeerManager,
    peer_state::RoundsExchange, want_list::WantList,
};
use crate::{
    governance::{height::News, rounds::messages::RoundMessages},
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
    let peers = page.peers.keys().filter(|peer| manager.has_rounds(peer));
    replica.note_page_peers(&page.id, &peers.copied().collect::<Vec<PublicKey>>());
    let Some(open) = replica.run_rounds(&page.id) else { return };
    page.wake(Tick(open.wake_at));
    let (now, Some(local)) = (manager.now.tick(), &page.local) else { return };
    let seal = local.standing.seal;
    let beside = page.peers.iter().filter(|(_, state)| state.standing.seal == seal);
    let beside: Vec<PublicKey> = beside.map(|(peer, _)| *peer).collect();
    let lacking = replica.round_lacking(&page.id);
    for peer in beside.iter().filter(|_| !lacking.is_empty()) {
        want_list.on_sealed(peer, lacking.iter(), page, replica);
    }
    let version = Some((open.previous, open.version));
    for peer in beside {
        if !manager.has_rounds(&peer) {
            continue;
        }
        let Some(state) = page.peers.get_mut(&peer) else { continue };
        let exchange = &mut state.rounds;
        if exchange.is_asked {
            continue;
        }
        // Messages that the peer was sent and did not keep are of no use to it, or not yet.
        let is_new = exchange.version != version;
        let news = if is_new { replica.round_news(&page.id, &peer) } else { News::None };
        let pause = match news {
            News::Own => ROUNDS_PAUSE,
            _ if is_new => ROUNDS_RELAYED_AFTER,
            _ => {
                ROUNDS_ASKED_AGAIN.saturating_mul(1 << exchange.idle.min(8)).min(ROUNDS_ASKED_EVERY)
            }
        };
        let at = exchange.asked_at + pause;
        if at > now {
            page.wake(at);
            continue;
        }
        exchange.idle = if is_new { 0 } else { exchange.idle.saturating_add(1) };
        exchange.version = version;
        let Some(messages) = replica.round_request(&page.id, &peer) else { continue };
        if page.ask(&peer, Request::Rounds(messages), manager)
            && let Some(state) = page.peers.get_mut(&peer)
        {
            (state.rounds.is_asked, state.rounds.asked_at) = (true, now);
        } else {
            replica.rounds_untold(&page.id, &peer);
        }
    }
}

/// Takes the answer of a peer. None: the request failed.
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
            // Others may wait for what was lost. A peer that fails at once is not asked without a pause.
            let again_at = now + ROUNDS_ASKED_AGAIN;
            state.rounds = RoundsExchange { asked_at: again_at, ..RoundsExchange::default() };
        }
    }
    match answer.map(|messages| replica.take_round_messages(&page.id, peer, messages, true)) {
        None => replica.rounds_untold(&page.id, peer),
        Some(Ok(_)) => {}
        Some(Err(what)) => manager.lied(peer, what),
    }
    page.wake(now);
}
