//! Connects to peers named by a person: by address, host name, beacon or key.

use std::{net::SocketAddr, sync::Arc};

use tokio::{net::lookup_host, time::sleep};

use super::{Peers, Shared, doorbell::Callee, lock, page_beacons, sightings::Seen};
use crate::{
    api::{error::peer::PeerError, report::peers::Connected, request::Failure},
    beacon::{Beacon, Code, Short},
    clock,
    config::peers::Contact,
    key::PublicKey,
    limits::{CONNECT_LOOKED_FOR, CONTACTS_NAMED_EVERY, MEETING_AWAITED, NETWORK_HANDSHAKE_TIME},
    network::{ConnectError, Peer},
    page::name::Name,
    sync::{How, Input, introduction::IntroductionTarget},
};

impl Peers {
    /// Connects to a peer now. Must not be called on a thread of a runtime.
    ///
    /// # Errors
    /// A [`Failure`] that says why the peer cannot be reached.
    pub fn connect(&self, to: &Contact) -> Result<Connected, Failure> {
        let before = self.connected_keys();
        self.connect_any(self.shared.targets(to)?, &before)
    }

    /// Connects now to a peer that is known by its key.
    ///
    /// # Errors
    /// A [`Failure`] that says why the peer cannot be reached.
    pub fn connect_known(&self, key: &PublicKey) -> Result<Connected, Failure> {
        if *key == self.shared.node.key() {
            return Err(Failure::refused("this is this node's own key"));
        }
        let seen = lock(&self.shared.sightings).of(key);
        let addresses = seen.unwrap_or_else(|| self.known_addresses(key));
        self.connect_any(vec![Callee { addresses, key: Some(*key) }], &self.connected_keys())
    }

    pub(super) fn connected_keys(&self) -> Vec<PublicKey> {
        let peers = self.shared.connected_peers();
        peers.iter().map(|peer| peer.key).collect()
    }

    /// Connects to the first of these nodes that can be reached. `before`: the peers that were connected.
    fn connect_any(
        &self,
        targets: Vec<Callee>,
        before: &[PublicKey],
    ) -> Result<Connected, Failure> {
        let shared = &self.shared;
        let mut refusals = Vec::new();
        for target in targets {
            shared.handed.load().named_nodes().add_user_node(target.key, &target.addresses);
            match shared.runtime.block_on(shared.reach_or_ring(&target)) {
                Ok(peer) => {
                    let before = before.contains(&peer.key);
                    let key = peer.key.to_string();
                    let address = peer.address.to_string();
                    return Ok(Connected { key, address, before });
                }
                Err(ConnectError::NoAddress) => {
                    refusals.push(PeerError::NoAddress { node: target.key }.to_string());
                }
                Err(ConnectError::TimedOut { .. } | ConnectError::Unreachable { .. })
                    if let Some(problem) =
                        shared.refused_sends(|to| target.addresses.contains(&to)) =>
                {
                    refusals.push(problem.to_string());
                }
                Err(error) => refusals.push(error.to_string()),
            }
        }
        Err(Failure::unreachable(refusals.join("; ")))
    }
}

impl Shared {
    /// Connects to a node, and rings its doorbell if it does not answer (D8).
    async fn reach_or_ring(&self, callee: &Callee) -> Result<Peer, ConnectError> {
        let is_rung = self.dht.is_usable() && callee.public_address().is_some();
        if is_rung {
            self.meet(callee.clone(), true);
        }
        match self.dial(&callee.addresses, callee.key, 0).await {
            Err(error @ ConnectError::TimedOut { .. }) if is_rung && self.dht.is_joined() => {
                let patience = MEETING_AWAITED - NETWORK_HANDSHAKE_TIME;
                self.wait_for_peer(|peer| callee.is(peer), patience).await.ok_or(error)
            }
            result => result,
        }
    }

    /// Replaces the configured peers, and connects to them.
    pub(super) fn set_contacts(&self, contacts: Vec<Contact>) {
        contacts.iter().for_each(|contact| self.contact(contact));
        *lock(&self.contacts) = contacts;
    }

    /// Resolves the host names of configured peers again at intervals, since their addresses may
    /// change. Rings each configured peer that is not connected, since it may have started meanwhile.
    pub(super) async fn refresh_contacts(self: Arc<Self>) {
        loop {
            sleep(CONTACTS_NAMED_EVERY).await;
            let contacts = lock(&self.contacts).clone();
            for contact in contacts {
                match contact {
                    Contact::Address(address) => self.ring(Callee::at(address)),
                    Contact::Code(Code::Long(beacon)) => self.ring(Callee::of(&beacon)),
                    Contact::Code(Code::Short(_)) => {}
                    Contact::Host(name, port) => self.contact_by_name(name, port),
                }
            }
        }
    }

    /// Passes the addresses of a configured peer to the sync engine. A short beacon has none: its
    /// node is connected once discovery finds it.
    fn contact(&self, contact: &Contact) {
        let how = How::Told;
        match contact {
            Contact::Address(address) => {
                self.queue.push(Input::FoundAt { address: *address, how });
                self.ring(Callee::at(*address));
            }
            Contact::Code(Code::Long(beacon)) => {
                self.queue.push(Input::Found { beacon: beacon.clone(), how });
                self.ring(Callee::of(beacon));
            }
            Contact::Code(Code::Short(_)) => {}
            Contact::Host(name, port) => self.contact_by_name(name.clone(), *port),
        }
    }

    /// Rings the doorbell of a configured peer, which may be behind a router (D8).
    fn ring(&self, callee: Callee) {
        if self.dht.is_usable() {
            self.meet(callee, false);
        }
    }

    fn contact_by_name(&self, name: Name, port: u16) {
        let beacons = page_beacons::beacons_at_name(&self.node, &name);
        if !beacons.is_empty() {
            let found = beacons.into_iter().map(|beacon| Input::Found { beacon, how: How::Told });
            return found.for_each(|found| self.queue.push(found));
        }
        let Some(shared) = self.me.upgrade() else { return };
        self.runtime.spawn(async move {
            match shared.addresses_of(&name, port).await {
                Ok(addresses) => addresses.into_iter().for_each(|address| {
                    shared.queue.push(Input::FoundAt { address, how: How::Told });
                    shared.ring(Callee::at(address));
                }),
                Err(why) => tracing::warn!("{why}"),
            }
        });
    }

    /// Finds the addresses of the peer that a person named.
    fn targets(&self, to: &Contact) -> Result<Vec<Callee>, Failure> {
        match to {
            Contact::Address(address) => Ok(vec![Callee { addresses: vec![*address], key: None }]),
            Contact::Code(Code::Long(beacon)) => {
                self.beacon_target(beacon).map(|target| vec![target])
            }
            Contact::Code(Code::Short(short)) => self.discovered_targets(short),
            Contact::Host(name, port) => self.named_targets(name, *port),
        }
    }

    fn beacon_target(&self, beacon: &Beacon) -> Result<Callee, Failure> {
        if beacon.key() == self.node.key() {
            return Err(Failure::refused("this is this node's own beacon"));
        }
        beacon.check_time(clock::now()).map_err(Failure::refused)?;
        self.queue.push(Input::Found { beacon: beacon.clone(), how: How::Told });
        Ok(Callee { addresses: beacon.addresses().to_vec(), key: Some(beacon.key()) })
    }

    /// Asks peers for the node with a short beacon, then waits some seconds until discovery finds it.
    fn discovered_targets(&self, short: &Short) -> Result<Vec<Callee>, Failure> {
        if short.matches(&self.node.key()) {
            return Err(Failure::refused("this is this node's own beacon"));
        }
        let is_seen = !lock(&self.sightings).meant_by(short).is_empty();
        let far = match is_seen {
            true => Err(None),
            false => self.runtime.block_on(async {
                let introduced = self.introduce(&IntroductionTarget::Id(short.id())).await;
                match introduced.filter(|peer| short.matches(&peer.key)) {
                    Some(peer) => Ok(peer),
                    None => self.connect_by_dht(short).await,
                }
            }),
        };
        match far {
            Ok(peer) => {
                return Ok(vec![Callee { addresses: vec![peer.address], key: Some(peer.key) }]);
            }
            Err(Some(silent)) => {
                let error = PeerError::Silent { node: *short, address: silent.to_string() };
                let refused = self.refused_sends(|to| to == silent);
                return Err(refused.map_or_else(|| error.into(), Failure::unreachable));
            }
            Err(None) => {}
        }
        if lock(&self.discovery).is_none() {
            return Err(PeerError::DiscoveryOff { node: *short, dht: self.dht.report() }.into());
        }
        let begun = clock::tick();
        loop {
            let seen = lock(&self.sightings).meant_by(short);
            if !seen.is_empty() {
                let target = |seen: &Seen| Callee {
                    addresses: seen.addresses(),
                    key: Some(seen.beacon.key()),
                };
                return Ok(seen.iter().map(target).collect());
            }
            let waited = clock::tick().since(begun);
            let left = CONNECT_LOOKED_FOR.saturating_sub(waited);
            if left.is_zero() {
                let error = PeerError::NotFound { node: *short };
                return Err(self
                    .refused_broadcasts()
                    .map_or_else(|| error.into(), Failure::unreachable));
            }
            self.wait_for_change(left);
        }
    }

    /// Uses the BEACON records at a name, or else its addresses.
    fn named_targets(&self, name: &Name, port: u16) -> Result<Vec<Callee>, Failure> {
        let beacons = page_beacons::beacons_at_name(&self.node, name);
        let usable = beacons.iter().filter(|beacon| beacon.key() != self.node.key());
        let good: Vec<Callee> =
            usable.filter_map(|beacon| self.beacon_target(beacon).ok()).collect();
        if !good.is_empty() {
            return Ok(good);
        }
        if !beacons.is_empty() {
            return Err(Failure::refused(format!(
                "all beacons at {name} have expired, or belong to this node"
            )));
        }
        let addresses = self.runtime.block_on(self.addresses_of(name, port));
        let addresses = addresses.map_err(Failure::unreachable)?;
        Ok(vec![Callee { addresses, key: None }])
    }

    /// Resolves a name with the pages stored here, or else with this machine's resolver.
    pub(super) async fn addresses_of(
        &self,
        name: &Name,
        port: u16,
    ) -> Result<Vec<SocketAddr>, String> {
        let outside = match page_beacons::addresses_at_name(&self.node, name) {
            Ok(addresses) if addresses.is_empty() => {
                return Err(format!(
                    "cannot find the node {name}: no page here has a BEACON or an address there"
                ));
            }
            Ok(addresses) => {
                return Ok(addresses.into_iter().map(|ip| SocketAddr::new(ip, port)).collect());
            }
            Err(outside) => outside,
        };
        let host = outside.to_string();
        match lookup_host((host.as_str(), port)).await {
            Ok(addresses) => Ok(addresses.collect()),
            Err(error) => Err(format!(
                "cannot find the node {name}: no page has a BEACON there, and its addresses \
                 cannot be resolved ({error})"
            )),
        }
    }
}
