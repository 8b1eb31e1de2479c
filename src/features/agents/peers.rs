//! Delivers messages of agents, and fetches those that other nodes keep (A3).
//!
//! [`crate`] decides what is due, and what an answer means. This module connects to the nodes and sends the requests.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use djdns_base::{
    key::{PublicKey, RawKey},
    util::sort::CompactSort,
};
use djdns_os::runtime::spawn_blocking;
use djdns_page::{codec, entry::Rdata};
use djdns_peers::{Complaint, PeersContext, PeersService, petition_delivery::HostTasks};
use djdns_sync::Input;
use tokio::{task::JoinSet, time::timeout};

use super::{
    Agents, NodeContact,
    limits::{MAIL_ANSWER_PATIENCE, MAIL_HOSTS_AT_ONCE, MAIL_LOOKED_LEAST, MAIL_OFFLINE_AFTER},
    outgoing::Errand,
};
use crate::{
    card::Card,
    exchange::Request,
    node::{agent_state, has_agents, mail_due, set_home, time_until_mail_due, with_agents},
    rows::Recipient,
};

/// The cards of agents that their nodes send in time, oldest first. Must not be called on a thread of a runtime.
pub(crate) fn fetch_cards(
    peers: &PeersService,
    agents: &mut dyn Iterator<Item = Recipient>,
) -> Vec<Card> {
    /// The agents that one search asks for (choice: two screens).
    const CARDS_MAX: usize = 64;
    /// How long a search waits (choice: a handshake and a request).
    const SEARCH_TIMEOUT: Duration = Duration::from_secs(2);

    let connected = peers.shared.connected_keys();
    let mut requests = JoinSet::new();
    for Recipient { agent, mut hints, .. } in agents.take(CARDS_MAX) {
        hints.retain(|place| place.key != peers.shared.node.key());
        if hints.iter().any(|place| connected.contains(&place.key)) {
            hints.retain(|place| connected.contains(&place.key));
        }
        for place in hints.into_iter().take(3) {
            let card = fetch_card(peers.shared.clone(), place, agent);
            requests.spawn_on(
                async { timeout(SEARCH_TIMEOUT, card).await.ok()? },
                &peers.shared.runtime,
            );
        }
    }

    let mut cards: Vec<Card> =
        peers.shared.runtime.block_on(requests.join_all()).into_iter().flatten().collect();
    cards.sort_compact_by_key(|card| card.body().issued);
    cards
}

/// As [`PeersService::reach`], without waiting for the result.
pub(crate) fn dial_for_file(peers: &PeersService, place: &NodeContact) {
    let Some(shared) = peers.shared.me.upgrade() else { return };
    peers.shared.runtime.spawn(shared.try_connect_in_background(place.key, place.beacon.clone()));
}

/// Sends due requests for as long as the node runs. A slow node does not delay others.
pub(crate) async fn run_mail_exchange(peers: Arc<PeersContext>) {
    let mut tasks = HostTasks::new(MAIL_HOSTS_AT_ONCE);
    let mut online_at = peers.node.timestamp();
    loop {
        let looking = peers.clone();
        let busy = tasks.busy_hosts();
        let checked = peers.node.timestamp();

        // Other nodes have kept the messages while this node was asleep or offline.
        let is_online = !peers.connected_peers().is_empty();
        let is_back = is_online && checked.since(online_at) >= MAIL_OFFLINE_AFTER;
        if is_online {
            online_at = checked;
        }

        let due = spawn_blocking(move || due_mail_requests(&looking, &busy, is_back));
        let due = due.await.unwrap_or_default();
        let mut by_host: BTreeMap<PublicKey, Vec<Errand>> = BTreeMap::new();
        for errand in due {
            by_host.entry(errand.host.key).or_default().push(errand);
        }
        for (host, errands) in by_host {
            tasks.spawn_unless_running(host, send_mail_requests(peers.clone(), host, errands));
        }
        // Many changes at once are one look.
        tokio::time::sleep(MAIL_LOOKED_LEAST).await;
        let node = peers.node.clone();
        // The agents stay locked while their changes are written.
        let pause = spawn_blocking(move || time_until_mail_due(&node, checked)).await;
        let Ok(pause) = pause else { return };
        let woken = timeout(pause, agent_state(&peers.node).mail.notified());
        tokio::select! {
            _ = woken => {}
            () = tasks.wait_for_any_task() => {}
        }
    }
}

async fn fetch_card(peers: Arc<PeersContext>, place: NodeContact, agent: RawKey) -> Option<Card> {
    if !peers.clone().try_connect_in_background(place.key, place.beacon).await {
        return None;
    }

    let request = Request::CardOf(agent);
    let bytes_max = request.answer_bytes_max();
    let response =
        peers.ask_peer(&place.key, request.encode(), bytes_max, MAIL_ANSWER_PATIENCE).await?;
    let cards: Vec<Rdata> = codec::decode(&response, bytes_max).ok()?;
    Card::admit(&cards.first()?.0).ok().filter(|card| card.agent().raw() == agent)
}

/// The requests that are due. `is_back`: all fetches are.
fn due_mail_requests(peers: &PeersContext, busy: &[PublicKey], is_back: bool) -> Vec<Errand> {
    let node = &peers.node;
    if !has_agents(node) {
        return Vec::new();
    }
    set_home(node, peers.own_beacon());

    let hurried = if is_back { with_agents(node, Agents::hurry) } else { Ok(()) };
    hurried.and_then(|()| mail_due(node, busy)).unwrap_or_else(|failure| {
        if let Some(count) = peers.log_limiter.count_and_check(Complaint::Unsent) {
            tracing::warn!(count, "agents' messages cannot be sent for now: {failure}");
        }
        Vec::new()
    })
}

/// Sends requests to one node in order, up to the first that gets no answer.
async fn send_mail_requests(peers: Arc<PeersContext>, host: PublicKey, errands: Vec<Errand>) {
    let beacon = errands.iter().find_map(|errand| errand.host.beacon.clone());
    if !peers.clone().try_connect_in_background(host, beacon).await {
        return;
    }
    for errand in errands {
        let bytes = errand.request.encode();
        let most = errand.request.answer_bytes_max();
        let answer = peers.ask_peer(&host, bytes, most, MAIL_ANSWER_PATIENCE);
        let Some(answer) = answer.await else { return };
        let shared = peers.clone();
        let take = move || on_mail_response(&shared, &errand, &answer);
        if !spawn_blocking(take).await.unwrap_or(false) {
            return;
        }
    }
}

/// Passes an answer on. Returns whether the node deserves further requests.
fn on_mail_response(peers: &PeersContext, errand: &Errand, answer: &[u8]) -> bool {
    let now = peers.node.now();
    let taken = with_agents(&peers.node, |agents| agents.answered(errand, Some(answer), now));
    match taken {
        Ok(Ok(())) => true,
        Ok(Err(what)) => {
            peers.queue.push_input(Input::Misbehaved { peer: errand.host.key, what });
            false
        }
        Err(failure) => {
            tracing::warn!(%failure, "a node's response about agent messages cannot be stored");
            false
        }
    }
}

/// Sends waiting messages at once, because their node has connected.
pub(crate) fn flush_mail_on_connect(peers: &PeersContext, peer: &PublicKey) {
    if has_agents(&peers.node)
        && with_agents(&peers.node, |agents| agents.met(peer)).unwrap_or(false)
    {
        agent_state(&peers.node).mail.notify_one();
    }
}
