//! KRPC, the messages of the BitTorrent DHT (BEP 5, 32, 42, 43, 44; D3).

use std::net::{IpAddr, SocketAddr};

use djdns_base::{key::SecretKey, util::octets};
use ed25519_dalek::{Signature, VerifyingKey};
use serde::{Deserialize, Serialize};
use serde_bencode::value::Value;
use serde_bytes::{ByteArray, ByteBuf};

use super::routing::{DhtContact, DhtKey};

/// A query, a response or an error. The fields have the names of the BEPs.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct KrpcMessage {
    /// The transaction id, of any length.
    pub t: ByteBuf,
    /// `q`, `r` or `e`.
    pub y: String,
    pub q: Option<String>,
    pub a: Option<KrpcBody>,
    pub r: Option<KrpcBody>,
    pub e: Option<Vec<Value>>,
    /// The address from which the query came (BEP 42).
    pub ip: Option<ByteBuf>,
    /// 1 if the sender answers no queries (BEP 43).
    pub ro: Option<i64>,
}

/// The arguments of a query, or the values of a response.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct KrpcBody {
    pub id: Option<ByteArray<20>>,
    pub target: Option<ByteArray<20>>,
    pub info_hash: Option<ByteArray<20>>,
    pub port: Option<u16>,
    pub implied_port: Option<i64>,
    pub token: Option<ByteBuf>,
    pub nodes: Option<ByteBuf>,
    pub nodes6: Option<ByteBuf>,
    pub values: Option<Vec<ByteBuf>>,
    pub k: Option<ByteArray<32>>,
    pub salt: Option<ByteBuf>,
    pub seq: Option<i64>,
    pub cas: Option<i64>,
    pub sig: Option<ByteArray<64>>,
    pub v: Option<ByteBuf>,
}

/// A query that this node sends.
#[derive(Clone, Debug)]
pub enum KrpcQuery {
    Ping,
    FindNode(DhtKey),
    GetPeers(DhtKey),
    Get(DhtKey),
    Announce { key: DhtKey, port: u16, token: Vec<u8> },
    Put { item: MutableItem, token: Vec<u8> },
}

/// A mutable item with a valid signature (BEP 44).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MutableItem {
    pub signer: [u8; 32],
    pub salt: Vec<u8>,
    pub sequence: i64,
    pub value: Vec<u8>,
    pub signature: [u8; 64],
}

impl KrpcMessage {
    /// Parses a datagram. `None` if it is malformed.
    pub fn decode(datagram: &[u8]) -> Option<KrpcMessage> {
        serde_bencode::from_bytes(datagram).ok()
    }

    pub fn encode(&self) -> Vec<u8> {
        // Only floats and maps with other keys than strings fail.
        serde_bencode::to_bytes(self).unwrap_or_default()
    }

    /// The response to a query that came from `from`, or an error with its code.
    pub(crate) fn new_reply(
        t: ByteBuf,
        from: SocketAddr,
        result: Result<KrpcBody, (i64, &str)>,
    ) -> KrpcMessage {
        let message =
            KrpcMessage { t, ip: Some(octets::from_socket(from).into()), ..KrpcMessage::default() };
        match result {
            Ok(body) => KrpcMessage { y: "r".to_owned(), r: Some(body), ..message },
            Err((code, text)) => {
                let e = Some(vec![Value::Int(code), Value::Bytes(text.into())]);
                KrpcMessage { y: "e".to_owned(), e, ..message }
            }
        }
    }

    /// The address at which the responder saw this node.
    pub fn observed_address(&self) -> Option<SocketAddr> {
        parse_compact_address(self.ip.as_ref()?)
    }
}

impl KrpcQuery {
    pub fn encode(&self, transaction: &[u8], sender: DhtKey, is_read_only: bool) -> Vec<u8> {
        let own = KrpcBody { id: Some(sender.into()), ..KrpcBody::default() };
        let (name, body) = match self.clone() {
            KrpcQuery::Ping => ("ping", own),
            KrpcQuery::FindNode(key) => ("find_node", KrpcBody { target: Some(key.into()), ..own }),
            KrpcQuery::GetPeers(key) => {
                ("get_peers", KrpcBody { info_hash: Some(key.into()), ..own })
            }
            KrpcQuery::Get(key) => ("get", KrpcBody { target: Some(key.into()), ..own }),
            KrpcQuery::Announce { key, port, token } => {
                let info_hash = Some(key.into());
                let token = Some(token.into());
                ("announce_peer", KrpcBody { info_hash, port: Some(port), token, ..own })
            }
            KrpcQuery::Put { item, token } => {
                // BEP 44 has no target here, but some implementations require it.
                let target = Some(MutableItem::storage_key(&item.signer, &item.salt).into());
                let salt = Some(item.salt.clone().into());
                let token = Some(token.into());
                ("put", item.add_to_body(KrpcBody { target, salt, token, ..own }))
            }
        };
        let t = transaction.to_vec().into();
        let y = "q".to_owned();
        let q = Some(name.to_owned());
        let ro = is_read_only.then_some(1);
        KrpcMessage { t, y, q, a: Some(body), ro, ..KrpcMessage::default() }.encode()
    }
}

impl KrpcBody {
    /// The nodes of a response, without impossible addresses.
    pub fn contacts(&self) -> impl Iterator<Item = DhtContact> {
        let rows =
            self.nodes.iter().flat_map(|nodes| nodes.as_chunks::<26>().0).map(|row| &row[..]);
        let rows6 =
            self.nodes6.iter().flat_map(|nodes| nodes.as_chunks::<38>().0).map(|row| &row[..]);
        rows.chain(rows6).filter_map(|row| {
            let (id, address) = row.split_first_chunk()?;
            Some(DhtContact { id: *id, address: parse_compact_address(address)? })
        })
    }

    /// The announced addresses of a response, without impossible addresses.
    pub fn peer_addresses(&self) -> impl Iterator<Item = SocketAddr> {
        self.values.iter().flatten().filter_map(|value| parse_compact_address(value))
    }
}

impl MutableItem {
    pub fn sign(signer: &SecretKey, salt: &[u8], sequence: i64, value: &[u8]) -> MutableItem {
        let signature = signer.sign_item(salt, sequence, value).0;
        let signer = *signer.public().as_bytes();
        let salt = salt.to_vec();
        let value = value.to_vec();
        MutableItem { signer, salt, sequence, value, signature }
    }

    /// The key under which the item of a signer is stored.
    pub fn storage_key(signer: &[u8; 32], salt: &[u8]) -> DhtKey {
        sha1_smol::Sha1::from([signer, salt].concat()).digest().bytes()
    }

    /// The item in a message. `None` if there is none, or its signature is wrong.
    pub(crate) fn from_body(body: &KrpcBody, salt: &[u8]) -> Option<MutableItem> {
        let signer = *body.k?;
        let signature = *body.sig?;
        let sequence = body.seq?;
        let value = body.v.as_ref()?.to_vec();
        let head = if salt.is_empty() { String::new() } else { format!("4:salt{}:", salt.len()) };
        let middle = format!("3:seqi{sequence}e1:v{}:", value.len());
        let signed = [head.as_bytes(), salt, middle.as_bytes(), &value].concat();
        let key = VerifyingKey::from_bytes(&signer).ok()?;
        key.verify_strict(&signed, &Signature::from_bytes(&signature)).ok()?;
        Some(MutableItem { signer, salt: salt.to_vec(), sequence, value, signature })
    }

    /// Adds the item to a message, without its salt.
    pub(crate) fn add_to_body(&self, body: KrpcBody) -> KrpcBody {
        let k = Some(self.signer.into());
        let sig = Some(self.signature.into());
        KrpcBody { k, sig, seq: Some(self.sequence), v: Some(self.value.clone().into()), ..body }
    }
}

/// Parses an address of 6 or 18 octets. `None` if no node can have it.
pub(crate) fn parse_compact_address(octets: &[u8]) -> Option<SocketAddr> {
    octets::to_socket(octets).filter(|address| {
        let ip = address.ip();
        let is_reserved = matches!(ip, IpAddr::V4(ip) if ip.octets()[0] == 0 || ip.is_broadcast());
        address.port() != 0 && !is_reserved && !ip.is_unspecified() && !ip.is_multicast()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ping_is_encoded_as_in_bep_5() {
        let ping = KrpcQuery::Ping.encode(b"aa", *b"abcdefghij0123456789", false);
        assert_eq!(ping, b"d1:ad2:id20:abcdefghij0123456789e1:q4:ping1:t2:aa1:y1:qe");
    }

    #[test]
    fn errors_and_unknown_fields_are_parsed() {
        let error = KrpcMessage::decode(b"d1:eli201e3:bade1:t2:aa1:v4:LT201:y1:ee").unwrap();
        assert_eq!((&error.t[..], &*error.y), (&b"aa"[..], "e"));
    }

    #[test]
    fn malformed_datagrams_are_dropped() {
        let deep = [&b"d1:x"[..], &[b'l'; 900], &[b'e'; 901]].concat();
        for datagram in [&deep[..], b"", b"d", b"d1:t99999999999999999999:ae", b"d1:ad2:id1:xee"] {
            assert!(KrpcMessage::decode(datagram).is_none(), "{datagram:?}");
        }
    }

    #[test]
    fn a_changed_item_is_refused() {
        let item = MutableItem::sign(&SecretKey::from_seed(&[1; 32]), b"salt", 7, b"value");
        let body = item.add_to_body(KrpcBody::default());
        assert_eq!(MutableItem::from_body(&body, b"salt"), Some(item));
        assert_eq!(MutableItem::from_body(&body, b"pepper"), None);
        assert_eq!(
            MutableItem::from_body(&KrpcBody { seq: Some(i64::MAX), ..body }, b"salt"),
            None
        );
    }
}
