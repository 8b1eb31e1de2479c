//! Ends, pauses and renames the shares of a page as [`super::lifetime`] decides, and stores the result (W4).

use std::collections::BTreeMap;

use data_encoding::BASE64;
use djdns_api::features::services::{ShareEnd, share::Share};
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
};
use djdns_governance::{Governance, statement::Statement};
use djdns_node::Node;
use djdns_page::{codec::reader::from_named_slice, name::Name};
use djdns_store::files::SERVICES;

use super::{
    ShareTable, SharedServices,
    lifetime::{ShareLifetime, ShareVerdict, SharedEntry},
};
use crate::{
    limits::SERVICES_MAX,
    node::unconfirmed::{keep_renamed_share_unconfirmed, select_unconfirmed_shares},
};

/// The first word of a line that has a name with its [`ShareLifetime`].
const LIFETIME_LINE_PREFIX: &str = "lifetime ";

pub(super) fn encode_lifetimes(lifetimes: &BTreeMap<Name, ShareLifetime>) -> Vec<u8> {
    let mut text = String::new();
    for row in lifetimes {
        let bytes = rmp_serde::to_vec_named(&row).expect("a lifetime has only plain data");
        text += &format!("{LIFETIME_LINE_PREFIX}{}\n", BASE64.encode(&bytes));
    }
    text.into_bytes()
}

pub(super) fn parse_lifetimes(text: &[u8]) -> BTreeMap<Name, ShareLifetime> {
    let parse_line = |line: &str| -> Option<(Name, ShareLifetime)> {
        let encoded = line.strip_prefix(LIFETIME_LINE_PREFIX)?;
        from_named_slice(&BASE64.decode(encoded.as_bytes()).ok()?).ok()
    };
    String::from_utf8_lossy(text).lines().filter_map(parse_line).collect()
}

/// One state of a page that has shares.
pub(super) struct SharingPage<'a> {
    pub page: &'a Governance,
    pub node: RawKey,
    pub find_operation: &'a dyn Fn(&Id) -> Option<Statement>,
}

impl SharingPage<'_> {
    fn entry(&self, name: &Name) -> Option<SharedEntry<'_>> {
        let SharingPage { page, node, find_operation } = *self;
        let owner = name.relative_to(page.page().name()).ok()?;
        Some(SharedEntry { page, owner, node, find_operation })
    }
}

impl ShareTable {
    /// The shares that have ended or are paused.
    fn ended_shares(&self) -> impl Iterator<Item = &(Share, ShareEnd)> {
        self.lifetimes.values().filter_map(|lifetime| lifetime.end.as_ref())
    }

    /// The shares of a page, with the shares that are off.
    fn shares_of_page<'a>(&'a self, page: &'a Id) -> impl Iterator<Item = &'a Share> {
        let ended = self.ended_shares().map(|(share, _)| share);
        self.shares.values().chain(ended).filter(move |share| share.page == *page)
    }

    /// Begins to follow the name of a service that is shared now.
    pub(super) fn start_lifetime(
        &mut self,
        page: &SharingPage<'_>,
        name: &Name,
        owner: Option<PublicKey>,
    ) {
        let Some(entry) = page.entry(name) else { return };
        let mut lifetime = ShareLifetime::new(&entry, owner);
        // This finds the owner's proposal.
        lifetime.advance(&entry);
        self.lifetimes.insert(name.clone(), lifetime);
    }

    fn follow_names(&mut self, node: &Node, page: &SharingPage<'_>) {
        let id = page.page.page().id();
        let shares: Vec<Share> = self.shares_of_page(&id).cloned().collect();

        let mut renamed = Vec::new();
        for share in shares {
            let Some(entry) = page.entry(&share.name) else { continue };
            let lifetime = self.lifetimes.entry(share.name.clone());
            let lifetime = lifetime.or_insert_with(|| ShareLifetime::from_history(&entry));

            let verdict = lifetime.advance(&entry);
            if let ShareVerdict::Ends(cause) = verdict {
                if self.shares.remove(&share.name).is_some() {
                    tracing::info!("{}", cause.describe(&share.name));
                }
                lifetime.end = Some((share, cause));
                continue;
            }

            if let ShareVerdict::GetsName(name) = verdict {
                renamed.push((share.clone(), name, lifetime.owner));
            }
            if lifetime.end.take().is_some() {
                self.shares.insert(share.name.clone(), share);
            }
        }

        for (share, name, owner) in renamed {
            if self.shares.contains_key(&name)
                || keep_renamed_share_unconfirmed(node, &share.name, &name).is_err()
            {
                continue;
            }
            self.forget_name(&name);
            for gateway in &share.gateways {
                let member = self.owners.get(&(share.name.clone(), gateway.node)).copied();
                self.owners.extend(member.map(|member| ((name.clone(), gateway.node), member)));
            }
            self.start_lifetime(page, &name, owner);
            self.shares.insert(name.clone(), Share { name, ..share });
        }

        let surplus = self.ended_shares().skip(SERVICES_MAX).map(|(share, _)| share.name.clone());
        for name in surplus.collect::<Vec<_>>() {
            self.forget_name(&name);
        }
    }

    fn forget_name(&mut self, name: &Name) {
        self.lifetimes.remove(name);
        self.owners.retain(|(service, _), _| service != name);
    }
}

impl SharedServices {
    /// Applies the new state of a page to its shares. `earlier` is the state that it replaces. The node is locked meanwhile.
    pub(crate) fn follow_names(
        &self,
        node: &Node,
        earlier: Option<&Governance>,
        page: &Governance,
    ) {
        let id = page.page().id();
        let Some(key) = node.nameable_key() else { return };
        if self.table.borrow().stored.shares_of_page(&id).next().is_none() {
            return;
        }

        // A snapshot replaces the log, and with it the operations that were open.
        let find_operation = |operation: &Id| {
            let open = earlier.and_then(|earlier| earlier.proposal(operation));
            open.map(|open| open.statement().clone())
                .or_else(|| node.stored_statement(&id, operation))
        };
        let mut stored = self.table.borrow().stored.clone();
        stored.follow_names(
            node,
            &SharingPage { page, node: key.raw(), find_operation: &find_operation },
        );
        if stored == self.table.borrow().stored {
            return;
        }

        // If this is lost, the next start draws the same conclusions from the page's log.
        if let Err(error) = node.save_restrictive_change(SERVICES, &stored.encode()) {
            tracing::warn!("cannot store the shared services: {error}");
        }
        self.table.send_modify(|table| {
            table.unconfirmed = select_unconfirmed_shares(node, &stored.shares);
            table.stored = stored;
        });
    }

    /// The shares that have ended or are paused, with the causes.
    pub(crate) fn list_ended(&self) -> Vec<(Share, ShareEnd)> {
        self.table.borrow().stored.ended_shares().cloned().collect()
    }
}
