//! The signed addresses of nodes, their codes, and invitations (D1, D6).
//!
//! It opens no connection, and does not decide whom to call.
//!
//! A beacon helps to find a node. The long form proves that the owner of its key signed it. The
//! short form proves nothing: a key with the same 32 bits can be computed. Neither form is ever a
//! trust anchor. A beacon does not show that the node still answers at its addresses.

#![warn(clippy::unwrap_used, unreachable_pub)]

use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr},
    sync::Arc,
};

use djdns_base::{
    id::{Id, Kind},
    key::{KeyRefusal, PublicKey, RawKey, SecretKey, Signature, WrongSignature},
    time,
    util::octets,
};
use djdns_page::{codec, codec::CodecRefusal, entry::Rdata};
use serde::{Deserialize, Serialize};

use crate::limits::*;

mod code;
pub mod hints;
mod invitation;
pub mod limits;
mod pages;
#[cfg(test)]
#[path = "../../tests/support/pasted_forms.rs"]
mod pasted_forms;
mod peer_source;
pub mod root_offer;
pub mod scope;
pub mod ticket;
mod verified;
pub mod web_address;

pub use code::{Code, CodeRefusal, Short};
pub use invitation::{Invitation, InvitationRefusal};
pub use pages::{
    beacons_among, beacons_at, beacons_of, beacons_of_link, beacons_of_node, find_host_names,
    find_web_addresses, join_link_strings, split_into_link_strings, texts_of_record,
};
pub use peer_source::PeerSource;
pub use verified::BeaconCache;

/// A well-formed beacon with a valid signature: its node claims that it can be reached at these
/// addresses. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Beacon(Arc<BeaconData>);

#[derive(Debug, PartialEq, Eq)]
struct BeaconData {
    key: PublicKey,
    addresses: Vec<SocketAddr>,
    expires: u64,
    bytes: Vec<u8>,
}

/// The signed part: `[key, [address], expires]`. The addresses are in the order in which they
/// should be tried, each with its 4 or 16 octets and two of its port.
#[derive(Serialize, Deserialize)]
struct RawBeacon {
    key: RawKey,
    addresses: Vec<Rdata>,
    /// Seconds since 1970 (UTC).
    expires: u64,
}

/// An encoded beacon: `[body, signature]`. It leaves out the kind and the page id of an envelope
/// (P1), which would always be the same, so that a code with four IPv4 addresses fits a
/// character-string of DNS.
#[derive(Serialize, Deserialize)]
struct SignedBeacon {
    body: Rdata,
    signature: Signature,
}

/// Why bytes are not a beacon, or not a usable one (D1).
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BeaconRefusal {
    #[error("the beacon is damaged or cut off: {0}")]
    Codec(#[from] CodecRefusal),
    #[error("invalid node key: {0}")]
    Key(#[from] KeyRefusal),
    #[error("the beacon was modified or signed by another node: {0}")]
    Signature(#[from] WrongSignature),
    #[error("the beacon names no address")]
    NoAddress,
    #[error("the beacon has {0} addresses. The limit is {BEACON_ADDRESSES_MAX}")]
    ManyAddresses(usize),
    #[error("{0} octets are not an address with a port: expected 6 or 18")]
    AddressLength(usize),
    #[error("no node can be reached at {0}")]
    Unreachable(SocketAddr),
    #[error("the address {0} appears twice")]
    Twice(SocketAddr),
    #[error("the beacon has {0} bytes, and the limit is {BEACON_BYTES_MAX}: list fewer addresses")]
    TooLong(usize),
    #[error("the beacon expired on {}: ask the node's owner for a new one", time::date(*.0))]
    Expired(u64),
    #[error(
        "the beacon is valid until {}, more than 90 days from now\n\
         The clock is wrong on this machine or on the node that created the beacon",
        time::date(*.0)
    )]
    TooFarAhead(u64),
}

impl Beacon {
    /// Signs that the key's node can be reached at these addresses, best first, until `expires`
    /// (seconds since 1970).
    ///
    /// # Errors
    /// Those that [`Beacon::admit`] would return for the result.
    pub fn sign(
        key: &SecretKey,
        addresses: &[SocketAddr],
        expires: u64,
    ) -> Result<Beacon, BeaconRefusal> {
        if addresses.len() > BEACON_ADDRESSES_MAX {
            return Err(BeaconRefusal::ManyAddresses(addresses.len()));
        }
        check_addresses(addresses)?;
        let addresses = addresses.iter().map(|at| Rdata(octets::from_socket(*at).into())).collect();
        let body = codec::encode(&RawBeacon { key: key.public().raw(), addresses, expires });
        let signature = key.sign(Kind::Beacon, &Id::ZERO, &body);
        let bytes = codec::encode(&SignedBeacon { body: Rdata(body.into()), signature });
        if bytes.len() > BEACON_BYTES_MAX {
            return Err(BeaconRefusal::TooLong(bytes.len()));
        }
        Beacon::admit(&bytes)
    }

    /// As [`Beacon::sign`], with as many of the first addresses as fit into a code of `letters`;
    /// addresses that no node can have are left out.
    ///
    /// # Errors
    /// [`BeaconRefusal::NoAddress`] when none is left, [`BeaconRefusal::TooLong`] when not even one
    /// fits.
    pub fn sign_within(
        key: &SecretKey,
        addresses: &[SocketAddr],
        expires: u64,
        letters: usize,
    ) -> Result<Beacon, BeaconRefusal> {
        let mut usable: Vec<SocketAddr> = Vec::new();
        for address in addresses.iter().map(normalize_address).filter(is_reachable) {
            if usable.len() < BEACON_ADDRESSES_MAX && !usable.contains(&address) {
                usable.push(address);
            }
        }
        let mut refusal = BeaconRefusal::NoAddress;
        while !usable.is_empty() {
            match Beacon::sign(key, &usable, expires) {
                Ok(beacon) if beacon.letters() <= letters => return Ok(beacon),
                Ok(beacon) => refusal = BeaconRefusal::TooLong(beacon.bytes().len()),
                Err(other) => refusal = other,
            }
            usable.pop();
        }
        Err(refusal)
    }

    /// Reads a beacon: one strict encoding, within limits, signed by the key it names.
    /// [`Beacon::check_time`] checks its expiry.
    ///
    /// # Errors
    /// The first [`BeaconRefusal`] found.
    pub fn admit(bytes: &[u8]) -> Result<Beacon, BeaconRefusal> {
        let (inner, SignedBeacon { body, signature }) = BeaconData::parse_unverified(bytes)?;
        inner.key.verify(Kind::Beacon, &Id::ZERO, &body.0, &signature)?;
        Ok(Beacon(Arc::new(inner)))
    }

    /// Checks that the beacon is valid at `now`, in seconds since 1970.
    ///
    /// # Errors
    /// [`BeaconRefusal::Expired`], or [`BeaconRefusal::TooFarAhead`] past [`BEACON_LIFE_MAX`].
    pub fn check_time(&self, now: u64) -> Result<(), BeaconRefusal> {
        if self.is_expired(now) {
            return Err(BeaconRefusal::Expired(self.expires()));
        }
        if self.is_too_far_ahead(now) {
            return Err(BeaconRefusal::TooFarAhead(self.expires()));
        }
        Ok(())
    }

    /// Whether the beacon lasts longer than any that a right clock made.
    pub fn is_too_far_ahead(&self, now: u64) -> bool {
        self.expires().saturating_sub(now) > BEACON_LIFE_MAX.as_secs()
    }

    /// The bytes as received and sent.
    pub fn bytes(&self) -> &[u8] {
        &self.0.bytes
    }

    /// The node's key.
    pub fn key(&self) -> PublicKey {
        self.0.key
    }

    /// The node's addresses, best first; at least one.
    pub fn addresses(&self) -> &[SocketAddr] {
        &self.0.addresses
    }

    /// The end of its validity, in seconds since 1970.
    pub fn expires(&self) -> u64 {
        self.0.expires
    }

    /// Whether it has expired.
    pub fn is_expired(&self, now: u64) -> bool {
        now >= self.expires()
    }

    /// The short form, with the port of the first address.
    pub fn short(&self) -> Short {
        Short::of(&self.key(), self.addresses().first().map_or(0, SocketAddr::port))
    }

    /// The length of its code in characters.
    pub fn letters(&self) -> usize {
        self.to_string().len()
    }
}

impl BeaconData {
    /// Reads and checks everything but the signature.
    fn parse_unverified(bytes: &[u8]) -> Result<(BeaconData, SignedBeacon), BeaconRefusal> {
        let signed: SignedBeacon = codec::decode(bytes, BEACON_BYTES_MAX)?;
        let RawBeacon { key, addresses, expires } = codec::decode(&signed.body.0, bytes.len())?;
        if addresses.len() > BEACON_ADDRESSES_MAX {
            return Err(BeaconRefusal::ManyAddresses(addresses.len()));
        }
        let read = |Rdata(raw): &Rdata| {
            octets::to_socket(raw).ok_or(BeaconRefusal::AddressLength(raw.len()))
        };
        let addresses: Vec<SocketAddr> = addresses.iter().map(read).collect::<Result<_, _>>()?;
        check_addresses(&addresses)?;
        let key = PublicKey::admit(key)?;
        let bytes = bytes.to_vec();
        Ok((BeaconData { key, addresses, expires, bytes }, signed))
    }
}

fn check_addresses(addresses: &[SocketAddr]) -> Result<(), BeaconRefusal> {
    if addresses.is_empty() {
        return Err(BeaconRefusal::NoAddress);
    }
    for (n, address) in addresses.iter().enumerate() {
        if !is_reachable(address) {
            return Err(BeaconRefusal::Unreachable(*address));
        }
        if addresses[..n].contains(address) {
            return Err(BeaconRefusal::Twice(*address));
        }
    }
    Ok(())
}

/// Whether a node can have this address. Loopback is allowed: one machine can run several nodes. An
/// IPv4 address has only one spelling.
fn is_reachable(address: &SocketAddr) -> bool {
    let ip = address.ip();
    let is_mapped = matches!(ip, IpAddr::V6(ip) if ip.to_ipv4_mapped().is_some());
    address.port() != 0
        && !ip.is_unspecified()
        && !ip.is_multicast()
        && ip != IpAddr::V4(Ipv4Addr::BROADCAST)
        && !is_mapped
}

/// The address without its scope, which only one machine knows (RFC 4007 section 6), and a mapped
/// IPv4 address as IPv4.
fn normalize_address(address: &SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}

#[cfg(test)]
mod tests;
