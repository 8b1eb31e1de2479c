//! Carries out port searches, which connect a node behind a symmetric router without a third node (D10).
//!
//! [`djdns_discovery::port_search`] decides who may begin a search, and each of its steps.
//!
//! The notes of a search are public in the DHT, like the rings that show which addresses a node tries to reach.

use std::{
    net::{SocketAddrV4, UdpSocket},
    sync::Arc,
};

use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_discovery::{
    dht::{JobPriority, doorbell},
    limits::PORT_SEARCH_READ_INTERVAL,
    port_search::{
        OwnSearchContext, PeerRelation, PortSearchStep, PortSearches, note,
        note::{SearchNote, VerifiedNote},
    },
};
use djdns_network::{Network, limits::PROBE_TIMEOUT};
use djdns_os::{clock, random, runtime::spawn_blocking};
use futures_util::future::join_all;
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{sleep, timeout},
};

use super::{PeersContext, lock};
use crate::limits::{DHT_LOOK_LEAST, DHT_TASK_TIME};

impl PeersContext {
    /// Offers a search to a node that does not respond, if it has a seat or has invited the user. Waits for the DHT.
    pub(super) async fn offer_port_search(self: Arc<Self>, to: PublicKey) {
        // A reachable node has answered by then.
        sleep(PROBE_TIMEOUT).await;
        while !self.dht.is_joined() || self.confirmed_nat_endpoint().is_none() {
            sleep(PROBE_TIMEOUT).await;
        }
        self.maybe_start_port_search(to, |searches, ties, own| {
            searches.offer_search(to, ties, own)
        })
        .await;
    }

    /// Reads the note of a node that has rung from an address, if there is a note.
    pub(super) async fn read_search_note(&self, from: SocketAddrV4) {
        let (Some(dht), own) = (self.dht.joined_dht(), self.node.key()) else { return };
        let signer = note::derive_item_key(*from.ip(), &own).public();
        let item = timeout(DHT_TASK_TIME, dht.get_item(&signer, note::SALT)).await.ok().flatten();
        if let Some(signed) =
            item.and_then(|item| VerifiedNote::parse_and_verify(&item, *from.ip(), &own))
        {
            let hear =
                |searches: &mut PortSearches, ties: &PeerRelation, own: OwnSearchContext<'_>| {
                    searches.on_note(signed, ties, own)
                };
            self.maybe_start_port_search(signed.sender(), hear).await;
        }
    }

    /// Collects the facts for a decision, and runs the search if the decision begins one.
    async fn maybe_start_port_search(
        &self,
        with: PublicKey,
        decide: impl FnOnce(&mut PortSearches, &PeerRelation, OwnSearchContext<'_>) -> bool,
    ) {
        let Some((shared, place)) = self.me.upgrade().zip(self.confirmed_nat_endpoint()) else {
            return;
        };
        if self.is_connected_with(&with) || lock(&self.liars).contains(&with) {
            return;
        }
        let reader = shared.clone();
        let Ok(ties) = spawn_blocking(move || reader.relation_with_node(&with)).await else {
            return;
        };
        let date = Timestamp(clock::now());
        let now = clock::monotonic_now();
        let own =
            OwnSearchContext { key: &self.node.key, place, nonce: random::bytes(), date, now };
        if decide(&mut lock(&self.searches), &ties, own) {
            shared.spawn_port_search(with);
        }
    }

    /// Any page can name this node, and any client can make it fetch a page. So only the user's own choices count.
    fn relation_with_node(&self, other: &PublicKey) -> PeerRelation {
        let kept = self.node.all_kept().into_iter();
        let pages: Vec<_> =
            kept.filter(|(_, kept)| kept.is_users_choice()).map(|(page, _)| page).collect();
        let mut held = pages.iter().filter_map(|page| self.node.page(page));
        let has_seat = held.any(|held| held.seating().includes_node(other));
        let mut invitations = self.node.dht_memory().invitations.into_iter();
        let is_wanted = |page: &Id| {
            self.dht.has_recent_invitation(page) || self.node.who_chose_page(page).is_chosen()
        };
        let accepted = invitations
            .find(|invitation| invitation.inviter == *other && is_wanted(&invitation.page));
        let ticket = accepted.map(|invitation| invitation.ticket);
        PeerRelation { pages, has_seat, ticket }
    }

    fn spawn_port_search(self: Arc<Self>, with: PublicKey) {
        let Some(network) = self.network().cloned() else { return };
        self.runtime.clone().spawn(async move {
            let (notes, published) = watch::channel(None);
            let found = tokio::select! {
                found = self.run_port_search(&network, with, notes) => found,
                () = self.publish_search_notes(with, published) => None,
            };
            let other = lock(&self.searches).end_search(&with);
            if let Some((socket, to)) = found.zip(other) {
                let result =
                    network.connect_from_socket(socket, &self.node.key, (to.into(), with)).await;
                tracing::debug!(%to, ?result, "a port search has found a way");
            }
            if let Some(other) = other.filter(|_| self.is_connected_with(&with)) {
                self.doorbell.on_caller_connected(other);
            }
        });
    }

    /// Returns when the search is over, with the socket whose probe got through.
    async fn run_port_search(
        &self,
        network: &Network,
        with: PublicKey,
        notes: watch::Sender<Option<(SearchNote, Option<SocketAddrV4>)>>,
    ) -> Option<UdpSocket> {
        let mut probes = JoinSet::new();
        let mut _responder = None;
        let mut ttl = None;
        let mut doorbell = None;
        while !self.is_connected_with(&with) {
            let step = lock(&self.searches).next_step(
                &with,
                Timestamp(clock::now()),
                clock::monotonic_now(),
            );
            match step {
                PortSearchStep::Publish { note, ring } => {
                    tracing::debug!(node = %with, note.is_open, ?ring, "a port search leaves a note");
                    doorbell = ring.or(doorbell);
                    notes.send_replace(Some((note, doorbell)));
                }
                PortSearchStep::Prepare(towards) => {
                    ttl = Some(self.hops_to_internet(network.clone(), towards).await);
                    _responder = network.respond_to_probes(towards);
                }
                PortSearchStep::Read(from) => self.read_search_note(from).await,
                PortSearchStep::Open(addresses) => {
                    let ttl = ttl?;
                    addresses.into_iter().for_each(|address| network.punch_hole(address, ttl));
                }
                PortSearchStep::Probe { to, count } => {
                    for network in std::iter::repeat_n(network.clone(), count) {
                        probes.spawn(async move { network.probe_from_new_socket(to).await });
                    }
                }
                // A note or a connection may arrive meanwhile.
                PortSearchStep::Wait(until) => {
                    sleep(until.since(clock::monotonic_now()).min(DHT_LOOK_LEAST)).await;
                }
                PortSearchStep::End => break,
            }
            let mut ended = std::iter::from_fn(|| probes.try_join_next());
            if let Some(found) = ended.find_map(|probe| probe.ok().flatten()) {
                return Some(found);
            }
        }
        None
    }

    /// Stores the newest note in the DHT, and rings once for it. Returns when the search has ended.
    async fn publish_search_notes(
        &self,
        to: PublicKey,
        mut notes: watch::Receiver<Option<(SearchNote, Option<SocketAddrV4>)>>,
    ) {
        let mut has_rung = false;
        while notes.changed().await.is_ok() {
            let newest = *notes.borrow_and_update();
            let Some(((note, ring), dht)) = newest.zip(self.dht.joined_dht()) else { continue };
            let signer = note::derive_item_key(*note.place.address.ip(), &to);
            let value = note.sign(&self.node.key, &to);
            let put = dht.put_item(&signer, note::SALT, &value, clock::now(), JobPriority::Urgent);
            let ring = ring.filter(|_| !has_rung);
            let keys = ring.map(|at| doorbell::keys_to_announce(*at.ip(), clock::now()));
            let port = note.place.address.port();
            let rings = keys.into_iter().flatten();
            let rings =
                join_all(rings.map(|key| dht.announce_under_key(key, port, JobPriority::Urgent)));
            let (stored, rung) = tokio::join!(put, rings);
            has_rung |= rung.iter().any(Result::is_ok);
            if stored.is_err() {
                sleep(PORT_SEARCH_READ_INTERVAL).await;
                notes.mark_changed();
            }
        }
    }
}
