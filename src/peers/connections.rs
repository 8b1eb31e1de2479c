//! Passes network events to the sync engine, and answers requests of peers directly.

use std::{
    net::{IpAddr, SocketAddr},
    sync::{Arc, atomic::Ordering},
};

use djdns_base::{key::PublicKey, wire::request_kind::RequestKind};
use djdns_network::{CloseReason, ConnectionHandler, Misbehaviour, Peer};
use djdns_node::{
    flow,
    history::backfill::read_genesis_entries,
    petitions::{outbox, polls},
};
use djdns_os::clock;
use djdns_sync::{Input, parent_report::ParentReport};

use super::{PeersContext, hooks, lock};
use crate::log_limiter::Complaint;

/// Handles the connections of the network.
pub(crate) struct PeerConnectionHandler(pub(crate) Arc<PeersContext>);

impl ConnectionHandler for PeerConnectionHandler {
    /// Refuses peers that lied. The sync engine closes other unwanted connections.
    fn admits(&self, key: &PublicKey, _from: SocketAddr) -> bool {
        !lock(&self.0.liars).contains(key)
    }

    fn prefers(&self, key: Option<&PublicKey>, address: SocketAddr) -> bool {
        self.0.handed.load().named_nodes().named_by(key, &address).is_some()
    }

    fn expects(&self, ip: IpAddr) -> bool {
        self.0.handed.load().named_nodes().is_expected_ip(ip)
    }

    fn joined(&self, peer: &Peer) {
        tracing::debug!(target: flow::LOG_TARGET, peer = %peer.key, address = %peer.address, "connected");
        let Peer { key: peer, address, outbound } = *peer;
        self.0.queue.push_input(Input::Joined { peer, address, outbound });
        let elapsed = clock::ticks().saturating_sub(self.0.node.opened_at.0).max(1);
        self.0.transfers.copies.notify_one();
        self.0.peer_joined.notify_one();
        self.0.proof_tasks.on_peer_joined();
        self.0.introductions.on_peer_connected();
        self.0.web.on_peer_connected(&self.0, peer, address);
        lock(&self.0.call_pauses).on_connected(address);
        self.0.reset_parent_reports(&peer);
        self.0.outside.wake();
        self.0.dht.wake();

        // Only the first peer counts for the time of discovery.
        let discovery = &self.0.transfers.counts.discovery;
        let _ = discovery.compare_exchange(0, elapsed, Ordering::Relaxed, Ordering::Relaxed);
        let warning =
            lock(&self.0.duplicates).on_peer_connected(&peer, address, clock::monotonic_now());
        if let Some(warning) = warning {
            tracing::warn!("{warning}");
        }
        self.0.runtime.spawn(self.0.clone().request_last_seen_from_new_peer(peer));
        let shared = self.0.clone();
        // Reading an outbox may wait for the disk.
        self.0.runtime.spawn_blocking(move || {
            outbox::met(&shared.node, &peer);
            for feature in hooks::features(&shared.node) {
                feature.on_peer_connected(&shared, &peer);
            }
        });
    }

    fn closed(&self, key: &PublicKey, why: &CloseReason) {
        tracing::debug!(target: flow::LOG_TARGET, peer = %key, %why, "disconnected");
        self.0.queue.push_input(Input::Left { peer: *key });

        self.0.dht.wake();
        // A copy here may be spare only because this peer has the file too.
        self.0.transfers.copies.notify_one();
        self.0.web.on_peer_disconnected(key);
        if !self.0.dht.is_passive()
            && self.0.network().is_some_and(|network| network.is_own_node(key))
        {
            // It may have moved, and then rings.
            self.0.doorbell.expect_callers();
        }
        self.0.reset_parent_reports(key);
        self.0.outside.forget_peer(key);
        lock(&self.0.partings).record_disconnect(*key, self.0.node.timestamp());

        lock(&self.0.duplicates).on_peer_disconnected(key, *why == CloseReason::Replaced);
        if *why == CloseReason::PushedOff {
            let warning = lock(&self.0.duplicates).on_connection_replaced(clock::monotonic_now());
            if let Some(warning) = warning {
                tracing::warn!("{warning}");
            }
        }
    }

    fn told(&self, key: &PublicKey, notice: Vec<u8>) {
        self.0.queue.push_input(Input::Notice { peer: *key, notice });
    }

    fn is_bulk_request(&self, request: &[u8]) -> bool {
        RequestKind::is_for_file_bytes(request)
    }

    fn asked(&self, peer: &Peer, request: Vec<u8>) -> Option<Vec<u8>> {
        let _peer = flow::peer_span(&peer.key).entered();
        let shared = &self.0;

        match RequestKind::from_request(&request)? {
            RequestKind::Sync | RequestKind::Ladder => {
                shared.on_hosts_request(&request);
                let handed = shared.handed.load();
                djdns_sync::answer(&peer.key, peer.address, &request, &*shared.node, &handed)
            }
            RequestKind::Content => shared.answer_content_request(&peer.key, &request),
            RequestKind::Introduction => shared.answer_introduction_request(&peer.key, &request),
            RequestKind::DhtNodes => shared.answer_dht_request(&request),
            RequestKind::Membership => shared.answer_membership_query(&peer.key, &request),
            RequestKind::Agents => hooks::features(&shared.node)
                .find_map(|feature| feature.answer_peer_request(&shared.node, peer, &request)),
            RequestKind::Probe => shared.answer_probe_request(&peer.key, &request),
            RequestKind::SmallPage => {
                djdns_sync::small_page_response(&peer.key, &request, &*shared.node)
            }
            RequestKind::WebAddresses => {
                super::web::exchange::answer_address_request(shared, &peer.key, &request)
            }
            RequestKind::Proofs => {
                let founding =
                    |page: &_, position| read_genesis_entries(&shared.node, page, position);
                djdns_sync::proofs::respond(&peer.key, &request, &*shared.node, &founding)
            }
            RequestKind::Report => super::calls::receive_report(shared, peer.key, &request),
            RequestKind::Relay => None,
            RequestKind::LastHeard => shared.node.serve_last_seen_request(&request),
            RequestKind::Endorsements => shared.node.serve_endorsements(&request),
            RequestKind::PetitionStages => polls::serve_status_request(&shared.node, &request),
            RequestKind::ParentReport => {
                let report = ParentReport::decode(&request)?;
                Some(shared.answer_parent_report(&peer.key, report))
            }
        }
    }

    fn misbehaved(&self, key: &PublicKey, what: Misbehaviour) {
        let is_timeout = what.is_timeout();
        let count =
            self.0.log_limiter.count_and_check(Complaint::Violation(std::mem::discriminant(&what)));
        let what = what.to_string();

        if is_timeout {
            if let Some(count) = count {
                tracing::info!(peer = %key, count, "peer disconnected after a timeout: {what}");
            }
            return;
        }
        if let Some(count) = count {
            tracing::warn!(peer = %key, count, "peer disconnected because it violated the \
                                                protocol: {what}");
        }
        self.0.queue.push_input(Input::Misbehaved { peer: *key, what });
    }
}
