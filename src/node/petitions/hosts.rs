//! Nodes that host a page: participants named them for their seats (G6).

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use djdns_base::{id::Id, key::PublicKey, util::sort::CompactSort};
use djdns_governance::Governance;
use djdns_page::participant_key;
use djdns_sync::{light_copy::LightCopy, limits::PETITION_HOSTS_MAX};

use crate::Node;

/// The seats that a light copy fetches to find hosts (choice: not every participant names a node).
pub(super) const SEATS_MAX: usize = 2 * PETITION_HOSTS_MAX;

/// The keys of these seats in the page's state.
pub fn seat_keys(copy: &LightCopy) -> impl Iterator<Item = Id> {
    copy.seal.known_participants().take(SEATS_MAX).map(|key| participant_key(&key))
}

/// The light copies that a petition may have been sent from. Sending makes a copy the user's choice.
pub fn light_copies_with_outbox(node: &Node) -> Vec<LightCopy> {
    let mut copies = node.light_copies();
    copies
        .retain(|copy| node.light_choice(&copy.id()).is_some() && node.page(&copy.id()).is_none());
    copies
}

/// The further machines that count as hosts (choice: far more than a club has. Checking a key takes time).
const FURTHER_HOSTS_MAX: usize = 64;

/// Hosts of a page, in descending order of power. The further machines of participants come last.
pub fn hosts(page: &Governance) -> Vec<PublicKey> {
    let mut power: BTreeMap<PublicKey, u64> = BTreeMap::new();
    for (participant, node) in page.hosted() {
        let of_seat = page.page().roster().power(&participant).unwrap_or_default();
        *power.entry(node).or_default() += u64::from(of_seat);
    }
    // Lent seats do not make a former member's machine a host.
    let borrowers: BTreeSet<PublicKey> =
        page.hosted().filter(|(key, _)| page.is_seat_lent(key)).map(|(_, node)| node).collect();
    power.retain(|node, _| !borrowers.contains(node) || page.is_members_machine(node));

    for machine in page.seating().further_machines().take(FURTHER_HOSTS_MAX) {
        if let Ok(machine) = PublicKey::admit(machine) {
            power.entry(machine).or_default();
        }
    }
    let mut hosts: Vec<(PublicKey, u64)> = power.into_iter().collect();
    hosts.sort_compact_by_key(|(host, power)| (Reverse(*power), *host));
    hosts.into_iter().map(|(host, _)| host).collect()
}

/// Whether this node keeps petitions and messages for a page: it is one of the hosts, and its user chose the page (N2).
pub fn is_host(node: &Node, page: &Governance) -> bool {
    hosts(page).contains(&node.key()) && node.is_hosted(page)
}

/// Whether petitions to a page are delivered to other nodes: it has hosts, and this node is none of
/// them. The demonstration never leaves a machine.
pub fn is_elsewhere(node: &Node, page: &Governance) -> bool {
    let hosts = hosts(page);
    !page.page().is_demonstration() && !hosts.is_empty() && !hosts.contains(&node.key())
}

/// The other nodes that host a page: each has an inbox of its own. The demonstration never leaves a machine.
pub fn other_hosts(node: &Node, page: &Governance) -> Vec<PublicKey> {
    if page.page().is_demonstration() {
        return Vec::new();
    }
    hosts(page).into_iter().filter(|host| *host != node.key()).collect()
}
