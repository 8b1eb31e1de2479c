//! This machine's addresses: which to believe, and which it has lost (U1).
//!
//! [`AddressEvidence`] and [`AddressHistory`] are pure. The file `addresses` has the history, as one line for each address:
//!
//! ```text
//! <address> public|lan <when it was lost, in seconds since 1970 (UTC); 0 for a current address>
//! ```

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, Ipv4Addr, SocketAddr},
    sync::Mutex,
};

use djdns_api::names::Scope;
use djdns_base::{
    id::Id,
    time::Timestamp,
    util::{mutex::lock, octets},
};
use djdns_beacon::scope::is_global;
use djdns_governance::Governance;
use djdns_page::{entry::RecordSets, name::Owner, record::RecordType};
use djdns_store::files;
use djdns_sync::NetworkGroup;

use super::{
    Node,
    entry_index::{EntryFilter, EntryIndex},
    sentence,
};
use crate::limits::{LOST_ADDRESS_RETENTION, LOST_ADDRESSES_MAX, LOST_NAMES_LISTED};

/// The types of address records, in the order of [`MachineAddresses::for_scope`].
pub(crate) const ADDRESS_TYPES: [RecordType; 2] = [RecordType::A, RecordType::AAAA];

/// The evidence for one address of this machine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum AddressReading {
    Known(IpAddr),
    /// The machine may have such an address, but no trusted source names it.
    #[default]
    Unknown,
    /// The machine has no such address.
    Absent,
}

impl AddressReading {
    pub(crate) fn known_ip(self) -> Option<IpAddr> {
        match self {
            AddressReading::Known(ip) => Some(ip),
            _ => None,
        }
    }
}

/// The best address of each scope, for IPv4 and IPv6.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct MachineAddresses {
    pub public: [AddressReading; 2],
    pub lan: [AddressReading; 2],
}

impl MachineAddresses {
    /// The IPv4 and the IPv6 address of a scope.
    pub(crate) fn for_scope(&self, scope: Scope) -> [AddressReading; 2] {
        match scope {
            Scope::Public => self.public,
            Scope::Lan => self.lan,
        }
    }
}

/// The evidence of all sources for this machine's addresses.
#[derive(Clone, Debug, Default)]
pub struct AddressEvidence {
    /// The lasting addresses of the interfaces, the best first.
    pub interfaces: Vec<IpAddr>,
    /// The lasting addresses of all interfaces, also of VPNs, each with its interface's name, the best first.
    pub by_interface: Vec<(String, IpAddr)>,
    /// The address in the setting `public-address`. A host name there does not count: it may be a followed name.
    pub configured: Option<IpAddr>,
    /// The address on which several DHT nodes agree (D9).
    pub dht: Option<Ipv4Addr>,
    /// The external address of the router's port mapping (D7).
    pub router: Option<IpAddr>,
    /// The address of each peer, with the address at which it sees this node.
    pub peers: Vec<(SocketAddr, IpAddr)>,
}

impl AddressEvidence {
    /// The best IPv4 and IPv6 address of one interface.
    pub(crate) fn interface_addresses(&self, interface: &str) -> [AddressReading; 2] {
        [true, false].map(|is_ipv4| {
            let mut all = self.by_interface.iter();
            let found = all.find(|(name, ip)| name == interface && ip.is_ipv4() == is_ipv4);
            found.map_or(AddressReading::Absent, |(_, ip)| AddressReading::Known(*ip))
        })
    }

    /// The addresses that the evidence supports.
    pub(crate) fn best_addresses(&self) -> MachineAddresses {
        let own = |is_ipv4: bool, is_public: bool| {
            let mut all = self.interfaces.iter().copied();
            all.find(|ip| ip.is_ipv4() == is_ipv4 && is_global(*ip) == is_public)
        };
        let configured = |is_ipv4: bool| self.configured.filter(|ip| ip.is_ipv4() == is_ipv4);
        let reading = |ip: Option<IpAddr>| ip.map_or(AddressReading::Absent, AddressReading::Known);
        let lan_ipv4 = own(true, false).or(own(true, true));
        let outside = [self.dht.map(IpAddr::V4), self.router, self.peer_reported_address()];
        let outside = outside.into_iter().flatten().find(|ip| ip.is_ipv4() && is_global(*ip));
        let public_ipv4 = match (configured(true).or(own(true, true)), lan_ipv4) {
            (None, Some(_)) => outside.map_or(AddressReading::Unknown, AddressReading::Known),
            (ip, _) => reading(ip),
        };
        // A network without private addresses reaches its machines at their public addresses.
        let lan_ipv6 = own(false, false).or(own(false, true).filter(|_| lan_ipv4.is_none()));
        MachineAddresses {
            public: [public_ipv4, reading(configured(false).or(own(false, true)))],
            lan: [reading(lan_ipv4), reading(lan_ipv6)],
        }
    }

    /// The IPv4 address that peers in at least two networks report, if no other address has as many networks. One
    /// machine can run many nodes, so peers count by network (N7).
    fn peer_reported_address(&self) -> Option<IpAddr> {
        let mut networks: BTreeMap<IpAddr, BTreeSet<NetworkGroup>> = BTreeMap::new();
        for (peer, seen) in &self.peers {
            let from = peer.ip().to_canonical();
            let seen = seen.to_canonical();
            if is_global(from) && seen.is_ipv4() && is_global(seen) {
                networks.entry(seen).or_default().insert(NetworkGroup::from_address(peer));
            }
        }
        let most = networks.values().map(BTreeSet::len).max().filter(|most| *most >= 2)?;
        let mut leaders = networks.iter().filter(|(_, networks)| networks.len() == most);
        leaders.next().filter(|_| leaders.next().is_none()).map(|(ip, _)| *ip)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct AddressHistoryRow {
    ip: IpAddr,
    scope: Scope,
    /// `None` for a current address.
    lost_at: Option<Timestamp>,
}

/// The current and the lost addresses of this machine, the oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct AddressHistory(Vec<AddressHistoryRow>);

impl AddressHistory {
    /// Adds the present addresses. An address is lost when another has taken its place, and no interface has it.
    fn record_addresses(
        &mut self,
        addresses: &MachineAddresses,
        interfaces: &[IpAddr],
        now: Timestamp,
    ) {
        let present = [Scope::Public, Scope::Lan].into_iter().flat_map(|scope| {
            let known = addresses.for_scope(scope).into_iter().filter_map(AddressReading::known_ip);
            known.map(move |ip| AddressHistoryRow { ip, scope, lost_at: None })
        });
        let present: Vec<AddressHistoryRow> = present.collect();
        let is_here =
            |ip: IpAddr| interfaces.contains(&ip) || present.iter().any(|row| row.ip == ip);
        self.0.retain(|row| {
            row.lost_at.is_none_or(|at| !is_here(row.ip) && now < at + LOST_ADDRESS_RETENTION)
        });
        for new in &present {
            let is_replaced = |old: &&mut AddressHistoryRow| {
                old.scope == new.scope && old.ip.is_ipv4() == new.ip.is_ipv4() && !is_here(old.ip)
            };
            for old in self.0.iter_mut().filter(is_replaced) {
                old.lost_at.get_or_insert(now);
            }
            if !self.0.contains(new) {
                self.0.push(*new);
            }
        }
        self.0.drain(..self.0.len().saturating_sub(LOST_ADDRESSES_MAX));
    }

    /// Each lost address, with the time of the loss and the address that has its place now.
    fn lost_addresses(&self) -> BTreeMap<IpAddr, (Timestamp, IpAddr)> {
        let successor = |old: &AddressHistoryRow| {
            let mut current = self.0.iter().rev().filter(|row| row.lost_at.is_none());
            current.find(|row| row.scope == old.scope && row.ip.is_ipv4() == old.ip.is_ipv4())
        };
        self.0.iter().filter_map(|old| Some((old.ip, (old.lost_at?, successor(old)?.ip)))).collect()
    }

    fn to_text(&self) -> String {
        let line = |AddressHistoryRow { ip, scope, lost_at }: &AddressHistoryRow| {
            let scope = if *scope == Scope::Lan { "lan" } else { "public" };
            format!("{ip} {scope} {}\n", lost_at.unwrap_or_default().0)
        };
        self.0.iter().map(line).collect()
    }

    /// Invalid lines are left out.
    fn parse(text: &str) -> AddressHistory {
        let row = |line: &str| {
            let mut words = line.split(' ');
            let ip = words.next()?.parse().ok()?;
            let scope = if words.next()? == "lan" { Scope::Lan } else { Scope::Public };
            let lost_at = u64::from(words.next()?.parse::<u32>().ok()?);
            Some(AddressHistoryRow {
                ip,
                scope,
                lost_at: (lost_at > 0).then_some(Timestamp(lost_at)),
            })
        };
        AddressHistory(text.lines().filter_map(row).collect())
    }
}

/// A name that still has an address that this machine has lost.
pub struct OutdatedName {
    pub page: Governance,
    pub owner: Owner,
    pub address: IpAddr,
    pub lost_at: Timestamp,
    /// The address that this machine has in its place.
    pub successor: IpAddr,
}

/// The address history of a node. Lock `search` before the node's state, and nothing while `history` is locked.
#[derive(Default)]
pub(super) struct AddressCache {
    /// `None` before the file is read.
    history: Mutex<Option<AddressHistory>>,
    search: Mutex<LostAddressIndex>,
}

/// The entries of each page that have one of these addresses.
#[derive(Default)]
struct LostAddressIndex {
    addresses: Vec<IpAddr>,
    pages: BTreeMap<Id, EntryIndex>,
}

fn with_history<T>(node: &Node, call: impl FnOnce(&mut AddressHistory) -> T) -> T {
    let read =
        || AddressHistory::parse(&String::from_utf8_lossy(&node.store.load(files::ADDRESSES)));
    call(lock(&node.addresses.history).get_or_insert_with(read))
}

/// Records the present addresses of this machine. Returns whether a lost address is recorded, which a later call has to expire.
pub(crate) fn record_addresses(
    node: &Node,
    addresses: &MachineAddresses,
    interfaces: &[IpAddr],
) -> bool {
    with_history(node, |history| {
        let before = history.clone();
        history.record_addresses(addresses, interfaces, node.timestamp());
        if *history != before
            && let Err(error) = node.store.save(files::ADDRESSES, history.to_text().as_bytes())
        {
            tracing::debug!("cannot save this machine's addresses: {}", sentence(error));
        }
        history.0.iter().any(|row| row.lost_at.is_some())
    })
}

/// Names that change by vote and have a lost address, in the pages that a user of this machine chose or hosts.
pub fn outdated_names(node: &Node) -> Vec<OutdatedName> {
    let lost = with_history(node, |history| history.lost_addresses());
    let mut search = lock(&node.addresses.search);
    if !search.addresses.iter().eq(lost.keys()) {
        *search =
            LostAddressIndex { addresses: lost.keys().copied().collect(), pages: BTreeMap::new() };
    }
    if lost.is_empty() {
        return Vec::new();
    }
    let mut chosen = node.all_kept();
    chosen.retain(|id, kept| kept.is_users_choice() && node.name_key(id).is_none());
    search.pages.retain(|id, _| chosen.contains_key(id));
    let filter = EntryFilter {
        types: &ADDRESS_TYPES,
        matches: &|sets| addresses_in_records(sets).any(|ip| lost.contains_key(&ip)),
        max: LOST_NAMES_LISTED,
    };
    let mut names = Vec::new();
    let pages = chosen.keys().filter_map(|id| node.page(id));
    for page in pages.filter(|page| node.is_linked(page.page())) {
        for (owner, sets) in
            search.pages.entry(page.page().id()).or_default().find_matching(&page, &filter)
        {
            for address in addresses_in_records(&sets) {
                let Some(&(lost_at, successor)) = lost.get(&address) else { continue };
                let page = page.clone();
                let owner = owner.clone();
                names.push(OutdatedName { page, owner, address, lost_at, successor });
            }
        }
    }
    names.truncate(LOST_NAMES_LISTED);
    names
}

/// The addresses in the A and AAAA records of an entry.
pub fn addresses_in_records(sets: &RecordSets) -> impl Iterator<Item = IpAddr> {
    let sets = sets.iter().filter(|set| ADDRESS_TYPES.contains(&set.rtype));
    sets.flat_map(|set| &set.rdata).filter_map(|data| octets::to_ip(&data.0))
}

#[cfg(test)]
mod tests {
    use super::{AddressReading::*, *};

    fn ip(text: &str) -> IpAddr {
        text.parse().unwrap()
    }

    fn machine(interfaces: &[&str]) -> AddressEvidence {
        AddressEvidence {
            interfaces: interfaces.iter().map(|text| ip(text)).collect(),
            ..AddressEvidence::default()
        }
    }

    /// U1 accepts: an address that peers in two networks report.
    /// U1 refuses: the report of one peer, of one network, or of one half of the peers.
    #[test]
    fn peers_are_not_believed_singly() {
        let check = |reports: &[(&str, &str)], expect| {
            let peers = reports.iter().map(|(peer, seen)| (SocketAddr::new(ip(peer), 1), ip(seen)));
            let evidence = AddressEvidence { peers: peers.collect(), ..machine(&["192.168.1.2"]) };
            assert_eq!(evidence.best_addresses().public[0], expect, "{reports:?}");
        };
        let real = "9.9.9.9";
        let false_address = "6.6.6.6";
        check(&[], Unknown);
        check(&[("1.1.0.1", false_address)], Unknown);
        check(&[("1.1.0.1", false_address), ("1.1.7.1", false_address)], Unknown);
        check(&[("1.1.0.1", false_address), ("192.168.1.9", false_address)], Unknown);
        let honest = [("2.2.0.1", real), ("3.3.0.1", real)];
        check(&[honest[0], honest[1], ("1.1.0.1", false_address)], Known(ip(real)));
        let liars = [("1.1.0.1", false_address), ("4.4.0.1", false_address)];
        check(&[honest, liars].concat(), Unknown);
    }

    #[test]
    fn each_scope_has_its_best_address() {
        let home = machine(&["192.168.1.2", "2001:db8::2", "fd00::2"]);
        assert_eq!(home.best_addresses().lan, [Known(ip("192.168.1.2")), Known(ip("fd00::2"))]);
        assert_eq!(home.best_addresses().public, [Unknown, Known(ip("2001:db8::2"))]);
        let mut home = AddressEvidence { router: Some(ip("8.8.8.8")), ..home };
        assert_eq!(home.best_addresses().public[0], Known(ip("8.8.8.8")));
        home.dht = Some(Ipv4Addr::new(9, 9, 9, 9));
        assert_eq!(home.best_addresses().public[0], Known(ip("9.9.9.9")));
        home.configured = Some(ip("7.7.7.7"));
        assert_eq!(home.best_addresses().public[0], Known(ip("7.7.7.7")));
        let server = AddressEvidence { dht: home.dht, ..machine(&["5.5.5.5"]) }.best_addresses();
        assert_eq!([server.public, server.lan], [[Known(ip("5.5.5.5")), Absent]; 2]);
        // An address from an earlier network does not count.
        let moved = AddressEvidence { dht: home.dht, ..machine(&["2001:db8::2"]) }.best_addresses();
        assert_eq!([moved.public, moved.lan], [[Absent, Known(ip("2001:db8::2"))]; 2]);
    }

    #[test]
    fn an_address_is_lost_when_another_replaces_it() {
        let mut history = AddressHistory::default();
        let mut check = |interfaces: &[&str], now, expect: &[(&str, u64, &str)]| {
            let evidence = machine(interfaces);
            history.record_addresses(
                &evidence.best_addresses(),
                &evidence.interfaces,
                Timestamp(now),
            );
            let expect = expect.iter().map(|(old, at, new)| (ip(old), (Timestamp(*at), ip(new))));
            assert_eq!(history.lost_addresses(), expect.collect(), "{interfaces:?}");
            assert_eq!(AddressHistory::parse(&history.to_text()), history);
        };
        check(&["10.0.0.1"], 1, &[]);
        check(&[], 2, &[]);
        check(&["10.0.0.2", "10.0.0.1"], 3, &[]);
        check(&["10.0.0.2"], 4, &[("10.0.0.1", 4, "10.0.0.2")]);
        check(&["10.0.0.1"], 5, &[("10.0.0.2", 5, "10.0.0.1")]);
        check(&["10.0.0.1"], 5 + LOST_ADDRESS_RETENTION.as_secs(), &[]);
        for n in 0..200 {
            let evidence = machine(&[&format!("10.0.1.{n}")]);
            history.record_addresses(
                &evidence.best_addresses(),
                &evidence.interfaces,
                Timestamp(9),
            );
        }
        assert_eq!(history.0.len(), LOST_ADDRESSES_MAX);
    }
}
