//! The DHT state that a node keeps between runs: whether it may enter, known nodes, its public address, and tickets (D3, D9, D10).
//!
//! The file has one line for each fact.

pub(crate) mod migration;

use std::{fmt, net::SocketAddrV4, sync::Mutex};

use data_encoding::HEXLOWER;
use djdns_api::failure::Failure;
use djdns_base::{id::Id, key::PublicKey, util::mutex::lock};
use djdns_beacon::ticket::InvitationTicket;
use djdns_store::files;

use super::{Node, sentence};

/// Whether the user has done something that concerns other machines, which permits entering the public DHT.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum PublicDhtPermission {
    #[default]
    None,
    /// The node was in the public DHT before that needed a permission. It may return through the nodes that it remembers, but not
    /// through the shipped entries.
    Inherited,
    /// The user has not seen the explanation yet.
    Given,
    Explained,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DhtMemory {
    pub permission: PublicDhtPermission,
    pub nodes: Vec<SocketAddrV4>,
    /// The public address, and whether peers reached this node there.
    pub address: Option<SocketAddrV4>,
    pub is_reachable: Option<bool>,
    /// The last accepted invitations that had a ticket, newest first.
    pub invitations: Vec<AcceptedInvitation>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AcceptedInvitation {
    pub page: Id,
    pub inviter: PublicKey,
    pub ticket: InvitationTicket,
}

impl AcceptedInvitation {
    fn parse(text: &str) -> Option<AcceptedInvitation> {
        let mut words = text.split(' ');
        Some(AcceptedInvitation {
            page: Id::from_hex(words.next()?)?,
            inviter: PublicKey::parse(words.next()?).ok()?,
            ticket: InvitationTicket(
                HEXLOWER.decode(words.next()?.as_bytes()).ok()?.try_into().ok()?,
            ),
        })
    }
}

/// The content of the file; `None` before it is read.
#[derive(Default)]
pub(crate) struct DhtMemoryCache(Mutex<Option<DhtMemory>>);

impl Node {
    pub fn dht_memory(&self) -> DhtMemory {
        let mut cached = lock(&self.dht_memory.0);
        cached.get_or_insert_with(|| self.read_dht_memory()).clone()
    }

    /// Changes the memory, and writes it if it differs. After a failed write the change holds until the daemon stops.
    pub fn update_dht_memory<T>(
        &self,
        change: impl FnOnce(&mut DhtMemory) -> T,
    ) -> Result<T, Failure> {
        let mut cached = lock(&self.dht_memory.0);
        let memory = cached.get_or_insert_with(|| self.read_dht_memory());
        let before = memory.clone();
        let result = change(memory);
        if *memory != before {
            self.store.save(files::DHT, memory.to_string().as_bytes()).map_err(sentence)?;
        }
        Ok(result)
    }

    fn read_dht_memory(&self) -> DhtMemory {
        let bytes = self.store.load(files::DHT);
        DhtMemory::parse(&String::from_utf8_lossy(&bytes))
    }
}

impl DhtMemory {
    fn parse(text: &str) -> DhtMemory {
        let mut memory = DhtMemory::default();
        for line in text.lines() {
            match line.split_once(' ') {
                Some(("public", "inherited")) => memory.permission = PublicDhtPermission::Inherited,
                Some(("public", "given")) => memory.permission = PublicDhtPermission::Given,
                Some(("public", "explained")) => memory.permission = PublicDhtPermission::Explained,
                Some(("address", address)) => memory.address = address.parse().ok(),
                Some(("reachable", flag)) => memory.is_reachable = flag.parse().ok(),
                Some(("invitation", rest)) => {
                    memory.invitations.extend(AcceptedInvitation::parse(rest));
                }
                _ => memory.nodes.extend(line.parse::<SocketAddrV4>()),
            }
        }
        memory
    }
}

impl fmt::Display for DhtMemory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.permission {
            PublicDhtPermission::None => {}
            PublicDhtPermission::Inherited => writeln!(f, "public inherited")?,
            PublicDhtPermission::Given => writeln!(f, "public given")?,
            PublicDhtPermission::Explained => writeln!(f, "public explained")?,
        }
        self.address.iter().try_for_each(|address| writeln!(f, "address {address}"))?;
        self.is_reachable.iter().try_for_each(|flag| writeln!(f, "reachable {flag}"))?;
        for AcceptedInvitation { page, inviter, ticket } in &self.invitations {
            writeln!(
                f,
                "invitation {page} {} {}",
                inviter.short_form(),
                HEXLOWER.encode(&ticket.0)
            )?;
        }
        self.nodes.iter().try_for_each(|node| writeln!(f, "{node}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remembered_nodes_permit_nothing() {
        let earlier = DhtMemory::parse("192.0.2.1:31417\nnonsense here\n");
        assert_eq!((earlier.permission, earlier.nodes.len()), (PublicDhtPermission::None, 1));
        let address = "192.0.2.9:31415".parse().ok();
        let is_reachable = Some(false);
        let inviter = djdns_base::key::SecretKey::from_seed(&[1; 32]).public();
        let invitations =
            vec![AcceptedInvitation { page: Id::ZERO, inviter, ticket: InvitationTicket([7; 18]) }];
        let memory = DhtMemory {
            permission: PublicDhtPermission::Given,
            address,
            is_reachable,
            invitations,
            ..earlier
        };
        assert_eq!(DhtMemory::parse(&memory.to_string()), memory);
    }
}
