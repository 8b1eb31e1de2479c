//! Connects to peers named by a person: by address, host name, beacon or key.

use std::{net::SocketAddr, sync::Arc};

use djdns_api::{
    error::peer::PeerError,
    failure::Failure,
    report::peers::{ConnectReport, DialledAddress},
};
use djdns_base::{key::PublicKey, util::people::DisplayNames};
use djdns_beacon::{Beacon, Code, PeerSource, Short, limits::NETWORK_HANDSHAKE_TIME};
use djdns_config::peers::Contact;
use djdns_network::{ConnectError, Peer};
use djdns_os::clock;
use djdns_page::name::Name;
use djdns_sync::{Input, introduction::IntroductionTarget};
use tokio::{net::lookup_host, time::sleep};

use super::{
    PeersContext, PeersService, doorbell::DialTarget, lock, page_beacons, sightings::DiscoveredNode,
};
use crate::limits::{CONNECT_LOOKED_FOR, CONTACTS_NAMED_EVERY, MEETING_CALLBACK_TIMEOUT};

impl PeersService {
    /// Connects to a peer now. Must not be called on a thread of a runtime.
    ///
    /// # Errors
    /// A [`Failure`] that says why the peer cannot be reached.
    pub fn connect(&self, to: &Contact) -> Result<ConnectReport, Failure> {
        let before = self.shared.connected_keys();
        self.connect_any(self.shared.resolve_dial_targets(to)?, &before)
    }

    /// Connects now to a peer that is known by its key.
    ///
    /// # Errors
    /// A [`Failure`] that says why the peer cannot be reached.
    pub fn connect_known(&self, key: &PublicKey) -> Result<ConnectReport, Failure> {
        if *key == self.shared.node.key() {
            return Err(Failure::refused("this is this node's own key"));
        }
        let seen = lock(&self.shared.sightings).addresses_for_key(key);
        let addresses = seen.unwrap_or_else(|| self.known_addresses(key));
        self.connect_any(
            vec![DialTarget { addresses, key: Some(*key) }],
            &self.shared.connected_keys(),
        )
    }

    /// Connects to the first of these nodes that can be reached. `before`: the peers that were connected.
    fn connect_any(
        &self,
        targets: Vec<DialTarget>,
        before: &[PublicKey],
    ) -> Result<ConnectReport, Failure> {
        let shared = &self.shared;
        let mut refusals = Vec::new();
        for target in targets {
            shared.handed.load().named_nodes().add_user_node(target.key, &target.addresses);
            match shared.runtime.block_on(shared.connect_or_ring_doorbell(&target)) {
                Ok(peer) => {
                    let before = before.contains(&peer.key);
                    let address = DialledAddress::Socket(peer.address);
                    return Ok(ConnectReport { key: peer.key, address, before });
                }
                Err(ConnectError::NoAddress) => {
                    refusals.push(PeerError::NoAddress { node: target.key }.message());
                }
                Err(ConnectError::TimedOut { .. } | ConnectError::Unreachable { .. })
                    if let Some(problem) =
                        shared.refused_send_problem(|to| target.addresses.contains(&to)) =>
                {
                    refusals.push(problem.message(&DisplayNames::unnamed()));
                }
                Err(error) => refusals.push(error.to_string().into()),
            }
        }
        let all = refusals.into_iter().reduce(|all, next| all.and("; ").because(next));
        Err(Failure::unreachable(all.unwrap_or_default()))
    }
}

impl PeersContext {
    /// Connects to a node, and rings its doorbell if it does not answer (D8).
    async fn connect_or_ring_doorbell(&self, callee: &DialTarget) -> Result<Peer, ConnectError> {
        let is_rung = self.dht.is_usable() && callee.public_address().is_some();
        if is_rung {
            self.start_rendezvous(callee.clone(), true);
        }
        match self.dial(&callee.addresses, callee.key, 0).await {
            Err(error @ ConnectError::TimedOut { .. }) if is_rung && self.dht.is_joined() => {
                let time_limit = MEETING_CALLBACK_TIMEOUT - NETWORK_HANDSHAKE_TIME;
                self.wait_for_peer(|peer| callee.matches_peer(peer), time_limit).await.ok_or(error)
            }
            result => result,
        }
    }

    /// Replaces the configured peers, and connects to them.
    pub(super) fn set_contacts(&self, contacts: Vec<Contact>) {
        contacts.iter().for_each(|contact| self.pass_contact_to_engine(contact));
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
                    Contact::Address(address) => {
                        self.ring_contact_doorbell(DialTarget::from_address(address));
                    }
                    Contact::Code(Code::Long(beacon)) => {
                        self.ring_contact_doorbell(DialTarget::from_beacon(&beacon));
                    }
                    Contact::Code(Code::Short(_)) => {}
                    Contact::Host(name, port) => self.resolve_contact_by_name(name, port),
                }
            }
        }
    }

    /// Passes the addresses of a configured peer to the sync engine. A short beacon has none: its
    /// node is connected once discovery finds it.
    fn pass_contact_to_engine(&self, contact: &Contact) {
        let how = PeerSource::Told;
        match contact {
            Contact::Address(address) => {
                self.queue.push_input(Input::FoundAt { address: *address, how });
                self.ring_contact_doorbell(DialTarget::from_address(*address));
            }
            Contact::Code(Code::Long(beacon)) => {
                self.queue.push_input(Input::Found { beacon: beacon.clone(), how });
                self.ring_contact_doorbell(DialTarget::from_beacon(beacon));
            }
            Contact::Code(Code::Short(_)) => {}
            Contact::Host(name, port) => self.resolve_contact_by_name(name.clone(), *port),
        }
    }

    /// Rings the doorbell of a configured peer, which may be behind a router (D8).
    fn ring_contact_doorbell(&self, callee: DialTarget) {
        if self.dht.is_usable() {
            self.start_rendezvous(callee, false);
        }
    }

    fn resolve_contact_by_name(&self, name: Name, port: u16) {
        let beacons = page_beacons::beacons_at_name(&self.node, &name);
        if !beacons.is_empty() {
            let found =
                beacons.into_iter().map(|beacon| Input::Found { beacon, how: PeerSource::Told });
            return found.for_each(|found| self.queue.push_input(found));
        }
        let Some(shared) = self.me.upgrade() else { return };
        self.runtime.spawn(async move {
            match shared.resolve_host_addresses(&name, port).await {
                Ok(addresses) => addresses.into_iter().for_each(|address| {
                    shared.queue.push_input(Input::FoundAt { address, how: PeerSource::Told });
                    shared.ring_contact_doorbell(DialTarget::from_address(address));
                }),
                Err(why) => tracing::warn!("{why}"),
            }
        });
    }

    /// Finds the addresses of the peer that a person named.
    fn resolve_dial_targets(&self, to: &Contact) -> Result<Vec<DialTarget>, Failure> {
        match to {
            Contact::Address(address) => {
                Ok(vec![DialTarget { addresses: vec![*address], key: None }])
            }
            Contact::Code(Code::Long(beacon)) => {
                self.dial_target_for_beacon(beacon).map(|target| vec![target])
            }
            Contact::Code(Code::Short(short)) => self.resolve_short_beacon(short),
            Contact::Host(name, port) => self.dial_targets_for_name(name, *port),
        }
    }

    fn dial_target_for_beacon(&self, beacon: &Beacon) -> Result<DialTarget, Failure> {
        if beacon.key() == self.node.key() {
            return Err(Failure::refused("this is this node's own beacon"));
        }
        beacon.check_time(clock::now()).map_err(Failure::refused)?;
        self.queue.push_input(Input::Found { beacon: beacon.clone(), how: PeerSource::Told });
        Ok(DialTarget { addresses: beacon.addresses().to_vec(), key: Some(beacon.key()) })
    }

    /// Asks peers for the node with a short beacon, then waits some seconds until discovery finds it.
    fn resolve_short_beacon(&self, short: &Short) -> Result<Vec<DialTarget>, Failure> {
        if short.matches(&self.node.key()) {
            return Err(Failure::refused("this is this node's own beacon"));
        }
        let is_seen = !lock(&self.sightings).matching_short_beacon(short).is_empty();
        let far = match is_seen {
            true => Err(None),
            false => self.runtime.block_on(async {
                let introduced =
                    self.connect_by_introduction(&IntroductionTarget::Id(short.id())).await;
                match introduced.filter(|peer| short.matches(&peer.key)) {
                    Some(peer) => Ok(peer),
                    None => self.connect_by_dht(short).await,
                }
            }),
        };
        match far {
            Ok(peer) => {
                return Ok(vec![DialTarget { addresses: vec![peer.address], key: Some(peer.key) }]);
            }
            Err(Some(silent)) => {
                let error = PeerError::Silent { node: *short, address: silent.to_string() };
                let refused = self.refused_send_problem(|to| to == silent);
                return Err(refused.map_or_else(
                    || error.into(),
                    |problem| Failure::unreachable(problem.message(&DisplayNames::unnamed())),
                ));
            }
            Err(None) => {}
        }
        if lock(&self.discovery).is_none() {
            return Err(PeerError::DiscoveryOff { node: *short, dht: self.dht.report() }.into());
        }
        let begun = clock::monotonic_now();
        loop {
            let seen = lock(&self.sightings).matching_short_beacon(short);
            if !seen.is_empty() {
                let target = |seen: &DiscoveredNode| DialTarget {
                    addresses: seen.addresses(),
                    key: Some(seen.beacon.key()),
                };
                return Ok(seen.iter().map(target).collect());
            }
            let waited = clock::monotonic_now().since(begun);
            let left = CONNECT_LOOKED_FOR.saturating_sub(waited);
            if left.is_zero() {
                let error = PeerError::NotFound { node: *short };
                return Err(self.refused_broadcast_problem().map_or_else(
                    || error.into(),
                    |problem| Failure::unreachable(problem.message(&DisplayNames::unnamed())),
                ));
            }
            self.wait_for_change(left);
        }
    }

    /// Uses the BEACON records at a name, or else its addresses.
    fn dial_targets_for_name(&self, name: &Name, port: u16) -> Result<Vec<DialTarget>, Failure> {
        let beacons = page_beacons::beacons_at_name(&self.node, name);
        let usable = beacons.iter().filter(|beacon| beacon.key() != self.node.key());
        let good: Vec<DialTarget> =
            usable.filter_map(|beacon| self.dial_target_for_beacon(beacon).ok()).collect();
        if !good.is_empty() {
            return Ok(good);
        }
        if !beacons.is_empty() {
            return Err(Failure::refused(format!(
                "all beacons at {name} have expired, or belong to this node"
            )));
        }
        let addresses = self.runtime.block_on(self.resolve_host_addresses(name, port));
        let addresses = addresses.map_err(Failure::unreachable)?;
        Ok(vec![DialTarget { addresses, key: None }])
    }

    /// Resolves a name with the pages stored here, or else with this machine's resolver.
    pub(super) async fn resolve_host_addresses(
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
