//! The nodes that a page or the user names. All other nodes are strangers, and cannot take their places (N7).
//!
//! The sync engine updates the list. The network reads it during handshakes, from another thread.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    net::{IpAddr, SocketAddr},
    sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard},
};

use djdns_base::{id::Id, key::PublicKey};
use djdns_beacon::Beacon;
use djdns_governance::node_power::SeatsByNode;

use crate::limits::USER_NAMED_NODES_MAX;

/// Who names a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum NamedBy {
    User,
    Page(Id),
}

/// The named nodes. A clone shares them.
#[derive(Clone, Default)]
pub struct NamedNodes(Arc<RwLock<NamedNodeTable>>);

#[derive(Default)]
struct NamedNodeTable {
    pages: BTreeMap<Id, PageNodes>,
    /// The keys that the user named, oldest first.
    user_keys: VecDeque<PublicKey>,
    user_addresses: VecDeque<SocketAddr>,
    /// The IP addresses that named peers had, oldest first.
    seen: VecDeque<IpAddr>,
}

/// The nodes of a page: by its seats, and by the beacons in it or in a link to it.
#[derive(Default)]
struct PageNodes {
    seating: SeatsByNode,
    keys: BTreeSet<PublicKey>,
    ips: BTreeSet<IpAddr>,
}

impl PageNodes {
    fn includes_node(&self, key: &PublicKey) -> bool {
        self.seating.includes_node(key) || self.keys.contains(key)
    }
}

impl NamedNodes {
    /// Who names the node at this address. `None`: it is a stranger.
    pub fn named_by(&self, key: Option<&PublicKey>, address: &SocketAddr) -> Option<NamedBy> {
        if self.is_named_by_user(key, address) {
            return Some(NamedBy::User);
        }
        let key = key?;
        let names = self.read();
        names
            .pages
            .iter()
            .find(|(_, page)| page.includes_node(key))
            .map(|(id, _)| NamedBy::Page(*id))
    }

    /// Whether the user named this key or this address.
    pub fn is_named_by_user(&self, key: Option<&PublicKey>, address: &SocketAddr) -> bool {
        let names = self.read();
        key.is_some_and(|key| names.user_keys.contains(key))
            || names.user_addresses.contains(address)
    }

    /// Whether the user named any node.
    pub(crate) fn has_user_nodes(&self) -> bool {
        let names = self.read();
        !names.user_keys.is_empty() || !names.user_addresses.is_empty()
    }

    /// Whether this page names a node.
    pub(crate) fn is_named_by_page(&self, page: &Id, key: &PublicKey) -> bool {
        self.read().pages.get(page).is_some_and(|page| page.includes_node(key))
    }

    /// Whether a seat of this page names a node.
    pub fn has_seat(&self, page: &Id, key: &PublicKey) -> bool {
        self.read().pages.get(page).is_some_and(|page| page.seating.names(key))
    }

    /// Whether a node has a seat on this page, or is a further machine of a participant.
    pub fn is_member(&self, page: &Id, key: &PublicKey) -> bool {
        self.read().pages.get(page).is_some_and(|page| page.seating.includes_node(key))
    }

    pub fn seating(&self, page: &Id) -> SeatsByNode {
        self.read().pages.get(page).map_or_default(|page| page.seating.clone())
    }

    /// Whether a named node is likely to be at this IP address.
    pub fn is_expected_ip(&self, ip: IpAddr) -> bool {
        let names = self.read();
        names.seen.contains(&ip)
            || names.user_addresses.iter().any(|address| address.ip() == ip)
            || names.pages.values().any(|page| page.ips.contains(&ip))
    }

    /// Adds a node that the user named: by its key, or else by its addresses.
    pub fn add_user_node(&self, key: Option<PublicKey>, addresses: &[SocketAddr]) {
        let mut names = self.write();
        key.into_iter().for_each(|key| push_most_recent(&mut names.user_keys, key));
        for address in addresses {
            match key {
                Some(_) => push_most_recent(&mut names.seen, address.ip()),
                None => push_most_recent(&mut names.user_addresses, *address),
            }
        }
    }

    /// Records the IP address of a named peer.
    pub(crate) fn record_peer_ip(&self, ip: IpAddr) {
        push_most_recent(&mut self.write().seen, ip);
    }

    /// Replaces the seats of a page.
    pub(crate) fn set_seats(&self, page: Id, seating: SeatsByNode) {
        self.write().pages.entry(page).or_default().seating = seating;
    }

    /// Replaces the beacons of a page.
    pub(crate) fn set_beacons(&self, page: Id, beacons: &[Beacon]) {
        let mut names = self.write();
        let page = names.pages.entry(page).or_default();
        page.keys = beacons.iter().map(Beacon::key).collect();
        page.ips = beacons.iter().flat_map(Beacon::addresses).map(SocketAddr::ip).collect();
    }

    /// Forgets the nodes of a page.
    pub fn remove_page(&self, page: &Id) {
        self.write().pages.remove(page);
    }

    fn read(&self) -> RwLockReadGuard<'_, NamedNodeTable> {
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self) -> RwLockWriteGuard<'_, NamedNodeTable> {
        self.0.write().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Makes an item the newest of a list, and drops the oldest item if the list is too long.
fn push_most_recent<T: PartialEq>(list: &mut VecDeque<T>, item: T) {
    list.retain(|other| *other != item);
    list.push_back(item);
    if list.len() > USER_NAMED_NODES_MAX {
        list.pop_front();
    }
}
