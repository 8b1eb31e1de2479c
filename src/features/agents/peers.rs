//! Delivers messages of agents, and fetches those that other nodes keep (A3).
//!
//! [`crate::features::agents`] decides what is due, and what an answer means. This module connects to the nodes and sends the requests.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use djdns_base::key::{PublicKey, RawKey};
use djdns_os::runtime::spawn_blocking;
use djdns_page::{codec, entry::Rdata};
use djdns_sync::Input;
use tokio::{task::JoinSet, time::timeout};

use super::{
    Agents, NodeContact,
    limits::{MAIL_ANSWER_PATIENCE, MAIL_HOSTS_AT_ONCE, MAIL_LOOKED_LEAST, MAIL_OFFLINE_AFTER},
    outgoing::Errand,
};
use crate::{
    features::agents::{card::Card, exchange::Request, rows::Recipient},
    peers::{PeersContext, PeersService, ability::RequestFamily, petition_delivery::HostTasks},
};

impl PeersService {
    /// The cards of agents that their nodes send in time, oldest first. Must not be called on a thread of a runtime.
    pub(crate) fn fetch_cards(&self, agents: &mut dyn Iterator<Item = Recipient>) -> Vec<Card> {
        /// The agents that one search asks for (choice: two screens).
        const CARDS_MAX: usize = 64;
        /// How long a search waits (choice: a handshake and a request).
        const SEARCH_TIMEOUT: Duration = Duration::from_secs(2);

        let connected = self.shared.peers_supporting(RequestFamily::Agents);
        let mut requests = JoinSet::new();
        for Recipient { agent, mut hints, .. } in agents.take(CARDS_MAX) {
            hints.retain(|place| place.key != self.shared.node.key());
            if hints.iter().any(|place| connected.contains(&place.key)) {
                hints.retain(|place| connected.contains(&place.key));
            }
            for place in hints.into_iter().take(3) {
                let card = self.shared.clone().fetch_card(place, agent);
                requests.spawn_on(
                    async { timeout(SEARCH_TIMEOUT, card).await.ok()? },
                    &self.shared.runtime,
                );
            }
        }

        let mut cards: Vec<Card> =
            self.shared.runtime.block_on(requests.join_all()).into_iter().flatten().collect();
        cards.sort_by_key(|card| card.body().issued);
        cards
    }

    /// As [`PeersService::reach`], without waiting for the result.
    pub(crate) fn dial_for_file(&self, place: &NodeContact) {
        let Some(shared) = self.shared.me.upgrade() else { return };
        self.shared
            .runtime
            .spawn(shared.try_connect_in_background(place.key, place.beacon.clone()));
    }
}

impl PeersContext {
    /// Sends due requests for as long as the node runs. A slow node does not delay others.
    pub(crate) async fn run_mail_exchange(self: Arc<Self>) {
        let mut tasks = HostTasks::new(MAIL_HOSTS_AT_ONCE);
        let mut online_at = self.node.timestamp();
        loop {
            let looking = self.clone();
            let busy = tasks.busy_hosts();
            let checked = self.node.timestamp();

            // Other nodes have kept the messages while this node was asleep or offline.
            let is_online = !self.connected_peers().is_empty();
            let is_back = is_online && checked.since(online_at) >= MAIL_OFFLINE_AFTER;
            if is_online {
                online_at = checked;
            }

            let due = spawn_blocking(move || looking.due_mail_requests(&busy, is_back));
            let due = due.await.unwrap_or_default();
            let mut by_host: BTreeMap<PublicKey, Vec<Errand>> = BTreeMap::new();
            for errand in due {
                by_host.entry(errand.host.key).or_default().push(errand);
            }
            for (host, errands) in by_host {
                tasks.spawn_unless_running(host, self.clone().send_mail_requests(host, errands));
            }
            // Many changes at once are one look.
            tokio::time::sleep(MAIL_LOOKED_LEAST).await;
            let node = self.node.clone();
            // The agents stay locked while their changes are written.
            let pause = spawn_blocking(move || node.time_until_mail_due(checked)).await;
            let Ok(pause) = pause else { return };
            let woken = timeout(pause, self.node.agent_state().mail.notified());
            tokio::select! {
                _ = woken => {}
                () = tasks.wait_for_any_task() => {}
            }
        }
    }

    async fn fetch_card(self: Arc<Self>, place: NodeContact, agent: RawKey) -> Option<Card> {
        if !self.clone().try_connect_in_background(place.key, place.beacon).await {
            return None;
        }

        let request = Request::CardOf(agent);
        let bytes_max = request.answer_bytes_max();
        let response = self
            .request_if_supported(
                &place.key,
                RequestFamily::Agents,
                request.encode(),
                bytes_max,
                MAIL_ANSWER_PATIENCE,
            )
            .await?;
        let cards: Vec<Rdata> = codec::decode(&response, bytes_max).ok()?;
        Card::admit(&cards.first()?.0).ok().filter(|card| card.agent().raw() == agent)
    }

    /// The requests that are due. `is_back`: all fetches are.
    fn due_mail_requests(&self, busy: &[PublicKey], is_back: bool) -> Vec<Errand> {
        let node = &self.node;
        if !node.has_agents() {
            return Vec::new();
        }
        node.set_home(self.own_beacon());

        let hurried = if is_back { node.with_agents(Agents::hurry) } else { Ok(()) };
        hurried.and_then(|()| node.mail_due(busy)).unwrap_or_else(|failure| {
            let failure = failure.to_string();
            if let Some(count) = self.log_limiter.count_and_check(&failure) {
                tracing::warn!(count, "agents' messages cannot be sent for now: {failure}");
            }
            Vec::new()
        })
    }

    /// Sends requests to one node in order, up to the first that gets no answer.
    async fn send_mail_requests(self: Arc<Self>, host: PublicKey, errands: Vec<Errand>) {
        let beacon = errands.iter().find_map(|errand| errand.host.beacon.clone());
        if !self.clone().try_connect_in_background(host, beacon).await {
            return;
        }
        for errand in errands {
            let bytes = errand.request.encode();
            let most = errand.request.answer_bytes_max();
            let answer = self.request_if_supported(
                &host,
                RequestFamily::Agents,
                bytes,
                most,
                MAIL_ANSWER_PATIENCE,
            );
            let Some(answer) = answer.await else { return };
            let shared = self.clone();
            let take = move || shared.on_mail_response(&errand, &answer);
            if !spawn_blocking(take).await.unwrap_or(false) {
                return;
            }
        }
    }

    /// Passes an answer on. Returns whether the node deserves further requests.
    fn on_mail_response(&self, errand: &Errand, answer: &[u8]) -> bool {
        let now = self.node.now();
        let taken = self.node.with_agents(|agents| agents.answered(errand, Some(answer), now));
        match taken {
            Ok(Ok(())) => true,
            Ok(Err(what)) => {
                self.queue.push_input(Input::Misbehaved { peer: errand.host.key, what });
                false
            }
            Err(failure) => {
                tracing::warn!(%failure, "a node's response about agent messages cannot be stored");
                false
            }
        }
    }

    /// Sends waiting messages at once, because their node has connected.
    pub(crate) fn flush_mail_on_connect(&self, peer: &PublicKey) {
        if self.node.has_agents()
            && self.node.with_agents(|agents| agents.met(peer)).unwrap_or(false)
        {
            self.node.agent_state().mail.notify_one();
        }
    }
}
