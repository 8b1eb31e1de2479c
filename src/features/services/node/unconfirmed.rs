//! Keeps the shares of a backup closed until their owner confirms them.

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::util::collect::CollectTree as _;
use djdns_page::name::Name;
use djdns_store::files::SERVICES;

use super::SharedServices;
use crate::{
    api::{failure::Failure, grants::StoredAccess},
    features::services::share::Share,
    node::{Node, hooks::AccessFile},
};

fn to_access(name: &Name) -> StoredAccess {
    StoredAccess::Share { name: name.clone() }
}

impl SharedServices {
    pub(crate) fn refresh_unconfirmed(&self, node: &Node) {
        self.table.send_modify(|table| {
            table.unconfirmed = node.select_unconfirmed_shares(&table.stored.shares);
        });
    }
}

impl Node {
    pub(crate) fn list_share_access(&self) -> AccessFile {
        let mut shares = self.shared_services().list();
        // A paused share can come back by itself.
        let ended = self.shared_services().list_ended().into_iter();
        shares.extend(ended.filter(|(_, cause)| !cause.is_final()).map(|(share, _)| share));

        let entries = shares.iter().map(|share| to_access(&share.name)).collect();
        AccessFile { file: SERVICES, entries: Some(entries) }
    }

    /// Opens a share that its owner has just made again. Taking a gateway away from it is no such consent.
    pub(crate) fn confirm_repeated_share(
        &self,
        previous: Option<&Share>,
        share: &Share,
    ) -> Result<(), Failure> {
        let drops_gateway = previous.is_some_and(|old| old.gateways.len() > share.gateways.len());
        if drops_gateway || !self.is_share_unconfirmed(&share.name) {
            return Ok(());
        }
        self.confirm_access(&[to_access(&share.name)])
    }

    pub(super) fn keep_renamed_share_unconfirmed(
        &self,
        old: &Name,
        new: &Name,
    ) -> Result<(), Failure> {
        match self.is_share_unconfirmed(old) {
            true => self.mark_entry_unconfirmed(&to_access(new)),
            false => Ok(()),
        }
    }

    pub(super) fn select_unconfirmed_shares(
        &self,
        shares: &BTreeMap<Name, Share>,
    ) -> BTreeSet<Name> {
        shares.keys().filter(|name| self.is_share_unconfirmed(name)).cloned().collect_tree()
    }

    fn is_share_unconfirmed(&self, name: &Name) -> bool {
        self.is_unconfirmed(SERVICES, &to_access(name))
    }
}
