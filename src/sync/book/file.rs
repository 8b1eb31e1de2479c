//! The file format of the address book: `[version, nodes, places, liars]` in the encoding of P1, all sorted.
//!
//! Failed attempts are not stored, so all nodes may be tried again after a restart.

use std::{collections::BTreeSet, net::SocketAddr};

use djdns_base::{
    key::{KeyRefusal, PublicKey, RawKey},
    util::octets,
};
use djdns_beacon::{Beacon, BeaconRefusal, PeerSource};
use djdns_page::{codec, codec::CodecRefusal, entry::Rdata};
use serde::{Deserialize, Serialize};

use super::{Book, DialAttempts, KnownNode, Lie, Source, UnkeyedAddress};
use crate::limits::*;

const VERSION: u8 = 1;

/// The numbers of the discovery methods.
const DISCOVERY_METHODS: [(PeerSource, u8); 8] = [
    (PeerSource::Inbound, 1),
    (PeerSource::Told, 2),
    (PeerSource::Lan, 3),
    (PeerSource::Broadcast, 4),
    (PeerSource::Dht, 5),
    (PeerSource::Page, 6),
    (PeerSource::Exchange, 7),
    (PeerSource::Remembered, 8),
];

#[derive(Serialize, Deserialize)]
struct AddressBookFile {
    version: u8,
    nodes: Vec<NodeRow>,
    places: Vec<(Rdata, u8)>,
    liars: Vec<(RawKey, String, u64)>,
}

#[derive(Serialize, Deserialize)]
struct NodeRow {
    key: RawKey,
    /// One or none.
    beacon: Vec<Rdata>,
    hints: Vec<Rdata>,
    /// The first discovery method, the peer that passed on the beacon (one or none), and all methods.
    how: u8,
    teller: Vec<RawKey>,
    hows: Vec<u8>,
    found: u64,
    met: u64,
}

/// Why an address book is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BookRefusal {
    #[error(transparent)]
    Codec(#[from] CodecRefusal),
    #[error("unknown address book version {0}")]
    Version(u8),
    #[error("invalid key: {0}")]
    Key(#[from] KeyRefusal),
    #[error("invalid beacon: {0}")]
    Beacon(#[from] BeaconRefusal),
    #[error("an address has an invalid length of {0} octets")]
    Address(usize),
    #[error("the file of known peers names the unknown discovery method {0}")]
    PeerSource(u8),
    #[error("the file of known peers has too many entries ({0})")]
    TooMany(usize),
}

impl Book {
    /// Encodes the book.
    pub fn write(&self) -> Vec<u8> {
        let nodes = self.nodes().map(|(key, known)| to_node_row(key, known)).collect();
        let places = self
            .places
            .iter()
            .map(|(at, place)| (encode_address(at), encode_discovery_method(place.how)))
            .collect();
        let liars = self.liars.iter();
        let liars = liars.map(|(key, lie)| (key.raw(), lie.what.clone(), lie.at)).collect();
        codec::encode(&AddressBookFile { version: VERSION, nodes, places, liars })
    }

    /// Decodes a book. This node's own key is left out.
    ///
    /// # Errors
    /// [`BookRefusal`].
    pub fn read(bytes: &[u8], me: PublicKey, seed: u64) -> Result<Book, BookRefusal> {
        let file: AddressBookFile = codec::decode(bytes, BOOK_BYTES_MAX)?;
        if file.version != VERSION {
            return Err(BookRefusal::Version(file.version));
        }
        let rows = file.nodes.len() + file.places.len() + file.liars.len();
        if rows
            > BOOK_MET_MAX
                + DISCOVERY_METHODS.len() * BOOK_HEARD_MAX
                + BOOK_PLACES_MAX
                + BOOK_LIARS_MAX
        {
            return Err(BookRefusal::TooMany(rows));
        }
        let mut book = Book::new(me, seed);
        for (key, what, at) in file.liars {
            book.liars.insert(PublicKey::admit(key)?, Lie { what, at });
        }
        for (at, how) in file.places {
            let place = UnkeyedAddress {
                how: decode_discovery_method(how)?,
                key: None,
                tries: DialAttempts::default(),
            };
            book.places.insert(decode_address(&at)?, place);
        }
        for row in file.nodes {
            let (key, known) = row.into_known_node()?;
            if key != me && !book.liars.contains_key(&key) {
                let table = if known.met > 0 { &mut book.met } else { &mut book.heard };
                table.insert(key, known);
            }
        }
        Ok(book)
    }
}

impl NodeRow {
    fn into_known_node(self) -> Result<(PublicKey, KnownNode), BookRefusal> {
        let key = PublicKey::admit(self.key)?;
        let beacon = self.beacon.first().map(|beacon| Beacon::admit(&beacon.0)).transpose()?;
        let hints = self.hints.iter().take(BOOK_HINTS_MAX).map(decode_address);
        let teller = self.teller.first().map(|teller| PublicKey::admit(*teller)).transpose()?;
        let hows = self.hows.iter().map(|how| decode_discovery_method(*how));
        let known = KnownNode {
            beacon: beacon.filter(|beacon| beacon.key() == key),
            hints: hints.collect::<Result<_, _>>()?,
            hows: hows.collect::<Result<BTreeSet<_>, _>>()?,
            source: Source { how: decode_discovery_method(self.how)?, teller },
            found: self.found,
            met: self.met,
            tries: DialAttempts::default(),
        };
        Ok((key, known))
    }
}

fn to_node_row(key: &PublicKey, known: &KnownNode) -> NodeRow {
    NodeRow {
        key: key.raw(),
        beacon: known.beacon.iter().map(|beacon| Rdata(beacon.bytes().into())).collect(),
        hints: known.hints.iter().map(encode_address).collect(),
        how: encode_discovery_method(known.source.how),
        teller: known.source.teller.iter().map(PublicKey::raw).collect(),
        hows: known.hows.iter().map(|how| encode_discovery_method(*how)).collect(),
        found: known.found,
        met: known.met,
    }
}

/// 4 or 16 octets and two of the port.
fn encode_address(address: &SocketAddr) -> Rdata {
    Rdata(octets::from_socket((address.ip().to_canonical(), address.port()).into()).into())
}

fn decode_address(raw: &Rdata) -> Result<SocketAddr, BookRefusal> {
    octets::to_socket(&raw.0).ok_or(BookRefusal::Address(raw.0.len()))
}

fn encode_discovery_method(how: PeerSource) -> u8 {
    DISCOVERY_METHODS.iter().find(|(other, _)| *other == how).map_or(0, |(_, number)| *number)
}

fn decode_discovery_method(number: u8) -> Result<PeerSource, BookRefusal> {
    let found = DISCOVERY_METHODS.iter().find(|(_, other)| *other == number);
    found.map(|(how, _)| *how).ok_or(BookRefusal::PeerSource(number))
}
