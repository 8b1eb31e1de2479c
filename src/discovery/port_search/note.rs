//! The signed notes that the two nodes of a port search leave for each other in the DHT (D10).

use std::net::{Ipv4Addr, SocketAddrV4};

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey, SecretKey, Signature},
    time::Timestamp,
};
use djdns_beacon::ticket::TicketProof;

#[doc(hidden)]
pub mod fuzz;

/// The salt of the item that holds a note (BEP 44).
pub const SALT: &[u8] = b"djdns/1/search";

const SYMMETRIC_FLAG: u8 = 1;
const OPEN_FLAG: u8 = 2;

/// A random number for one node's part in one search.
pub(crate) type Nonce = [u8; 16];

/// A node as DHT nodes see it (D9).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NatEndpoint {
    pub address: SocketAddrV4,
    pub is_symmetric: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SearchNote {
    pub place: NatEndpoint,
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
pub struct VerifiedNote {
    pub(super) sender: PublicKey,
    pub(super) note: SearchNote,
}

/// The key of the item in which nodes at an IP address leave their note for a node. Anyone can derive it.
pub fn derive_item_key(from: Ipv4Addr, to: &PublicKey) -> SecretKey {
    let seed = Id::hash(&[b"djdns/1/dht/search/", &from.octets(), to.as_bytes()]);
    SecretKey::from_seed(seed.as_bytes())
}

impl SearchNote {
    pub fn sign(&self, sender: &SecretKey, to: &PublicKey) -> Vec<u8> {
        let NatEndpoint { address, is_symmetric } = self.place;
        let flags = u8::from(is_symmetric) * SYMMETRIC_FLAG + u8::from(self.is_open) * OPEN_FLAG;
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

impl VerifiedNote {
    /// Reads the item of the nodes at `from`. `None` unless its note is signed for `own`, and names that IP address.
    pub fn parse_and_verify(item: &[u8], from: Ipv4Addr, own: &PublicKey) -> Option<VerifiedNote> {
        let (body, signature) = item.split_last_chunk()?;
        let rest = &mut &*body;
        let sender = PublicKey::admit(RawKey(take_bytes(rest)?)).ok()?;
        let ip = Ipv4Addr::from(take_bytes::<4>(rest)?);
        let address = SocketAddrV4::new(ip, u16::from_be_bytes(take_bytes(rest)?));
        let [flags] = take_bytes(rest)?;
        let note = SearchNote {
            place: NatEndpoint { address, is_symmetric: flags & SYMMETRIC_FLAG != 0 },
            is_open: flags & OPEN_FLAG != 0,
            date: Timestamp(u64::from_be_bytes(take_bytes(rest)?)),
            nonce: take_bytes(rest)?,
            echo: Some(take_bytes(rest)?).filter(|echo| *echo != Nonce::default()),
            proof: take_bytes(rest).map(TicketProof),
        };
        sender.verify_port_search_note(own, body, &Signature(*signature)).ok()?;
        (ip == from && sender != *own).then_some(VerifiedNote { sender, note })
    }

    pub fn sender(&self) -> PublicKey {
        self.sender
    }
}

fn take_bytes<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    let (first, rest) = bytes.split_first_chunk()?;
    *bytes = rest;
    Some(*first)
}
