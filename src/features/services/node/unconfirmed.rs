//! Keeps the shares of a backup closed until their owner confirms them.

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::{failure::Failure, features::services::share::Share, grants::StoredAccess};
use djdns_node::{Node, hooks::AccessFile};
use djdns_page::name::Name;
use djdns_store::files::SERVICES;

use super::SharedServices;
use crate::node::shared_services;

fn to_access(name: &Name) -> StoredAccess {
    StoredAccess::Share { name: name.clone() }
}

impl SharedServices {
    pub(crate) fn refresh_unconfirmed(&self, node: &Node) {
        self.table.send_modify(|table| {
            table.unconfirmed = select_unconfirmed_shares(node, &table.stored.shares);
        });
    }
}

pub(crate) fn list_share_access(node: &Node) -> AccessFile {
    let mut shares = shared_services(node).list();
    // A paused share can come back by itself.
    let ended = shared_services(node).list_ended().into_iter();
    shares.extend(ended.filter(|(_, cause)| !cause.is_final()).map(|(share, _)| share));

    let entries = shares.iter().map(|share| to_access(&share.name)).collect();
    AccessFile { file: SERVICES, entries: Some(entries) }
}

/// Opens a share that its owner has just made again. Taking a gateway away from it is no such consent.
pub(crate) fn confirm_repeated_share(
    node: &Node,
    previous: Option<&Share>,
    share: &Share,
) -> Result<(), Failure> {
    let drops_gateway = previous.is_some_and(|old| old.gateways.len() > share.gateways.len());
    if drops_gateway || !is_share_unconfirmed(node, &share.name) {
        return Ok(());
    }
    node.confirm_access(&[to_access(&share.name)])
}

pub(super) fn keep_renamed_share_unconfirmed(
    node: &Node,
    old: &Name,
    new: &Name,
) -> Result<(), Failure> {
    match is_share_unconfirmed(node, old) {
        true => node.mark_entry_unconfirmed(&to_access(new)),
        false => Ok(()),
    }
}

pub(super) fn select_unconfirmed_shares(
    node: &Node,
    shares: &BTreeMap<Name, Share>,
) -> BTreeSet<Name> {
    shares.keys().filter(|name| is_share_unconfirmed(node, name)).cloned().collect()
}

fn is_share_unconfirmed(node: &Node, name: &Name) -> bool {
    node.is_unconfirmed(SERVICES, &to_access(name))
}
