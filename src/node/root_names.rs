//! Stores the user's answer about the reverse names of the root page, and finds the root's entries that are not served (T2).

use std::sync::Arc;

use djdns_api::tree::UnservedRootNames;
use djdns_base::id::Id;
use djdns_dns::view::ReverseConsent;
use djdns_page::{codec, name::Name, reverse_name, reverse_name::AddressPrefix};
use djdns_store::files::REVERSE_NAMES;
use if_addrs::IfAddr;

use super::{Failure, Node, sentence};

/// The root page that the user has last answered for, and whether she agreed.
fn stored_reverse_name_consent(node: &Node) -> Option<(Id, bool)> {
    let bytes = node.store.load(REVERSE_NAMES);
    codec::decode(&bytes, bytes.len()).ok()
}

pub fn set_reverse_name_consent(node: &Node, root: Id, agrees: bool) -> Result<(), Failure> {
    node.store.save(REVERSE_NAMES, &codec::encode(&(root, agrees))).map_err(sentence)?;
    publish_to_dns_view(node);
    Ok(())
}

/// Gives the DNS view the answer, and the networks that this machine is in now.
pub fn publish_to_dns_view(node: &Node) {
    // The lock keeps other changes of the view out.
    let _alone = node.lock_state();
    let consent = match stored_reverse_name_consent(node) {
        Some((root, true)) => {
            Some(Arc::new(ReverseConsent { root, own_networks: local_networks() }))
        }
        _ => None,
    };
    if node.view.load().reverse_consent() != consent.as_deref() {
        node.view.rcu(|view| view.with_reverse_consent(consent.clone()));
    }
}

/// The networks of this machine's interfaces.
pub fn local_networks() -> Vec<AddressPrefix> {
    let mut networks = Vec::new();
    for interface in if_addrs::get_if_addrs().unwrap_or_default() {
        networks.push(match interface.addr {
            IfAddr::V4(address) => AddressPrefix::new(address.ip.into(), address.prefixlen),
            IfAddr::V6(address) => AddressPrefix::new(address.ip.into(), address.prefixlen),
        });
    }
    networks
}

/// The entries of a root page that this machine does not serve, or would not if it trusted the page.
pub fn find_unserved_entries(node: &Node, root: Id) -> UnservedRootNames {
    publish_to_dns_view(node);
    let view = node.view.load().with_anchor(&Name::root(), root);
    let answer = stored_reverse_name_consent(node)
        .filter(|(page, _)| *page == root)
        .map(|(_, agrees)| agrees);

    let mut names = UnservedRootNames::default();
    for entry in view.entries_in_public_domains(&root) {
        if view.serves_entry(&entry) || reverse_name::is_loopback(entry.wire()) {
            continue;
        }
        match answer {
            _ if !reverse_name::is_private(entry.wire()) => names.public.push(entry),
            None => names.offered.push(entry),
            Some(true) => names.own.push(entry),
            Some(false) => {}
        }
    }
    names
}
