//! Carries out port searches, which connect a node behind a symmetric router without a third node (D10).
//!
//! [`crate::discovery::port_search`] decides who may begin a search, and each of its steps.

use std::{
    net::{SocketAddrV4, UdpSocket},
    sync::Arc,
};

use futures_util::future::join_all;
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{sleep, timeout},
};

use super::{Shared, lock};
use crate::{
    clock,
    discovery::{
        dht::{Priority, doorbell},
        port_search::{
            Own, Searches, Step, Ties,
            note::{self, Note, Signed},
        },
    },
    id::Id,
    key::PublicKey,
    limits::{DHT_LOOK_LEAST, DHT_TASK_TIME, PROBE_TIMEOUT, SEARCH_READ_EVERY},
    network::Network,
    random,
    runtime::spawn_blocking,
    time::Timestamp,
};

impl Shared {
    /// Offers a search to a node that does not respond, if it has a seat or has invited the user. Waits for the DHT.
    pub(super) async fn offer_search(self: Arc<Self>, to: PublicKey) {
        // A reachable node has answered by then.
        sleep(PROBE_TIMEOUT).await;
        while !self.dht.is_joined() || self.confirmed_place().is_none() {
            sleep(PROBE_TIMEOUT).await;
        }
        self.decide_search(to, |searches, ties, own| searches.offer(to, ties, own)).await;
    }

    /// Reads the note of a node that has rung from an address, if there is a note.
    pub(super) async fn read_search_note(&self, from: SocketAddrV4) {
        let (Some(dht), own) = (self.dht.joined(), self.node.key()) else { return };
        let signer = note::item_key(*from.ip(), &own).public();
        let item = timeout(DHT_TASK_TIME, dht.get(&signer, note::SALT)).await.ok().flatten();
        if let Some(signed) = item.and_then(|item| Signed::read(&item, *from.ip(), &own)) {
            let hear = |searches: &mut Searches, ties: &Ties, own: Own<'_>| {
                searches.hear(signed, ties, own)
            };
            self.decide_search(signed.sender(), hear).await;
        }
    }

    /// Collects the facts for a decision, and runs the search if the decision begins one.
    async fn decide_search(
        &self,
        with: PublicKey,
        decide: impl FnOnce(&mut Searches, &Ties, Own<'_>) -> bool,
    ) {
        let Some((shared, place)) = self.me.upgrade().zip(self.confirmed_place()) else { return };
        if self.is_connected_with(&with) || lock(&self.liars).contains(&with) {
            return;
        }
        let reader = shared.clone();
        let Ok(ties) = spawn_blocking(move || reader.ties_with(&with)).await else { return };
        let date = Timestamp(clock::now());
        let now = clock::tick();
        let own = Own { key: &self.node.key, place, nonce: random::bytes(), date, now };
        if decide(&mut lock(&self.searches), &ties, own) {
            shared.start_search(with);
        }
    }

    /// Any page can name this node, and any client can make it fetch a page. So only the user's own choices count.
    fn ties_with(&self, other: &PublicKey) -> Ties {
        let kept = self.node.all_kept().into_iter();
        let pages: Vec<_> =
            kept.filter(|(_, kept)| kept.is_users_choice()).map(|(page, _)| page).collect();
        let mut held = pages.iter().filter_map(|page| self.node.page(page));
        let has_seat = held.any(|held| held.seating().includes_node(other));
        let mut invitations = self.node.dht_memory().invitations.into_iter();
        let is_wanted =
            |page: &Id| self.dht.is_joining(page) || self.node.who_chose_page(page).is_chosen();
        let accepted = invitations.find(|invitation| invitation.inviter == *other && is_wanted(&invitation.page));
        let ticket = accepted.map(|invitation| invitation.ticket);
        Ties { pages, has_seat, ticket }
    }

    fn is_connected_with(&self, key: &PublicKey) -> bool {
        self.connected_peers().iter().any(|peer| peer.key == *key)
    }

    fn start_search(self: Arc<Self>, with: PublicKey) {
        let Some(network) = self.network().cloned() else { return };
        self.runtime.clone().spawn(async move {
            let (notes, published) = watch::channel(None);
            let found = tokio::select! {
                found = self.search(&network, with, notes) => found,
                () = self.publish_notes(with, published) => None,
            };
            let other = lock(&self.searches).end(&with);
            if let Some((socket, to)) = found.zip(other) {
                let result = network.connect_from(socket, &self.node.key, (to.into(), with)).await;
                tracing::debug!(%to, ?result, "a port search has found a way");
            }
            if let Some(other) = other.filter(|_| self.is_connected_with(&with)) {
                self.doorbell.note_answer(other);
            }
        });
    }

    /// Returns when the search is over, with the socket whose probe got through.
    async fn search(
        &self,
        network: &Network,
        with: PublicKey,
        notes: watch::Sender<Option<(Note, Option<SocketAddrV4>)>>,
    ) -> Option<UdpSocket> {
        let mut probes = JoinSet::new();
        let mut _responder = None;
        let mut ttl = None;
        let mut doorbell = None;
        while !self.is_connected_with(&with) {
            let step = lock(&self.searches).step(&with, Timestamp(clock::now()), clock::tick());
            match step {
                Step::Publish { note, ring } => {
                    tracing::debug!(node = %with, note.is_open, ?ring, "a port search leaves a note");
                    doorbell = ring.or(doorbell);
                    notes.send_replace(Some((note, doorbell)));
                }
                Step::Prepare(towards) => {
                    ttl = Some(self.hops_to_internet(network.clone(), towards).await);
                    _responder = network.respond_to_probes(towards);
                }
                Step::Read(from) => self.read_search_note(from).await,
                Step::Open(addresses) => {
                    let ttl = ttl?;
                    addresses.into_iter().for_each(|address| network.punch(address, ttl));
                }
                Step::Probe { to, count } => {
                    for network in std::iter::repeat_n(network.clone(), count) {
                        probes.spawn(async move { network.probe_from_new_socket(to).await });
                    }
                }
                // A note or a connection may arrive meanwhile.
                Step::Wait(until) => sleep(until.since(clock::tick()).min(DHT_LOOK_LEAST)).await,
                Step::End => break,
            }
            let mut ended = std::iter::from_fn(|| probes.try_join_next());
            if let Some(found) = ended.find_map(|probe| probe.ok().flatten()) {
                return Some(found);
            }
        }
        None
    }

    /// Stores the newest note in the DHT, and rings once for it. Returns when the search has ended.
    async fn publish_notes(
        &self,
        to: PublicKey,
        mut notes: watch::Receiver<Option<(Note, Option<SocketAddrV4>)>>,
    ) {
        let mut has_rung = false;
        while notes.changed().await.is_ok() {
            let newest = *notes.borrow_and_update();
            let Some(((note, ring), dht)) = newest.zip(self.dht.joined()) else { continue };
            let signer = note::item_key(*note.place.address.ip(), &to);
            let value = note.sign(&self.node.key, &to);
            let put = dht.put(&signer, note::SALT, &value, clock::now(), Priority::Urgent);
            let ring = ring.filter(|_| !has_rung);
            let keys = ring.map(|at| doorbell::keys_to_ring(*at.ip(), clock::now()));
            let port = note.place.address.port();
            let rings = keys.into_iter().flatten();
            let rings = join_all(rings.map(|key| dht.announce_at(key, port, Priority::Urgent)));
            let (stored, rung) = tokio::join!(put, rings);
            has_rung |= rung.iter().any(Result::is_ok);
            if stored.is_err() {
                sleep(SEARCH_READ_EVERY).await;
                notes.mark_changed();
            }
        }
    }
}
