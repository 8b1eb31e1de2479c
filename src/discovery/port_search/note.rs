//! The signed notes that the two nodes of a port search leave for each other in the DHT (D10).

use std::net::{Ipv4Addr, SocketAddrV4};

use crate::{
    beacon::ticket::TicketProof,
    id::Id,
    key::{PublicKey, RawKey, SecretKey, Signature},
    time::Timestamp,
};

#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;

/// The salt of the item that holds a note (BEP 44).
pub(crate) const SALT: &[u8] = b"djdns/1/search";

const IS_SYMMETRIC: u8 = 1;
const IS_OPEN: u8 = 2;

/// A random number for one node's part in one search.
pub(crate) type Nonce = [u8; 16];

/// A node as DHT nodes see it (D9).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Place {
    pub address: SocketAddrV4,
    pub is_symmetric: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Note {
    pub place: Place,
    /// Whether the sender has opened its router for the probes.
    pub is_open: bool,
    pub date: Timestamp,
    pub nonce: Nonce,
    /// The recipient's nonce, once the sender has read it.
    pub echo: Option<Nonce>,
    pub proof: Option<TicketProof>,
}

/// A note for this node, with a valid signature.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Signed {
    pub(super) sender: PublicKey,
    pub(super) note: Note,
}

/// The key of the item in which nodes at an IP address leave their note for a node. Anyone can derive it.
pub(crate) fn item_key(from: Ipv4Addr, to: &PublicKey) -> SecretKey {
    let seed = Id::hash(&[b"djdns/1/dht/search/", &from.octets(), to.as_bytes()]);
    SecretKey::from_seed(seed.as_bytes())
}

impl Note {
    pub(crate) fn sign(&self, sender: &SecretKey, to: &PublicKey) -> Vec<u8> {
        let Place { address, is_symmetric } = self.place;
        let flags = u8::from(is_symmetric) * IS_SYMMETRIC + u8::from(self.is_open) * IS_OPEN;
        let body = [
            &sender.public().as_bytes()[..],
            &address.ip().octets(),
            &address.port().to_be_bytes(),
            &[flags],
            &self.date.0.to_be_bytes(),
            &self.nonce,
            &self.echo.unwrap_or_default(),
            self.proof.as_ref().map_or(&[][..], |proof| &proof.0),
        ]
        .concat();
        [&body[..], &sender.sign_port_search_note(to, &body).0].concat()
    }
}

impl Signed {
    /// Reads the item of the nodes at `from`. `None` unless its note is signed for `own`, and names that IP address.
    pub(crate) fn read(item: &[u8], from: Ipv4Addr, own: &PublicKey) -> Option<Signed> {
        let (body, signature) = item.split_last_chunk()?;
        let rest = &mut &*body;
        let sender = PublicKey::admit(RawKey(take(rest)?)).ok()?;
        let ip = Ipv4Addr::from(take::<4>(rest)?);
        let address = SocketAddrV4::new(ip, u16::from_be_bytes(take(rest)?));
        let [flags] = take(rest)?;
        let note = Note {
            place: Place { address, is_symmetric: flags & IS_SYMMETRIC != 0 },
            is_open: flags & IS_OPEN != 0,
            date: Timestamp(u64::from_be_bytes(take(rest)?)),
            nonce: take(rest)?,
            echo: Some(take(rest)?).filter(|echo| *echo != Nonce::default()),
            proof: take(rest).map(TicketProof),
        };
        sender.verify_port_search_note(own, body, &Signature(*signature)).ok()?;
        (ip == from && sender != *own).then_some(Signed { sender, note })
    }

    pub(crate) fn sender(&self) -> PublicKey {
        self.sender
    }
}

fn take<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    let (first, rest) = bytes.split_first_chunk()?;
    *bytes = rest;
    Some(*first)
}
