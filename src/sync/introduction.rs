//! Introductions of nodes behind routers: their messages, limits and calls (N9).
//!
//! A router lets packets in only from addresses to which packets went out. So a common neighbour tells two nodes each
//! other's address, and both connect simultaneously. Times are arguments, in milliseconds of a monotonic clock.

use std::{
    collections::BTreeMap,
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use djdns_base::{
    key::{PublicKey, RawKey},
    time::Tick,
    util::rate_limiter::Rate,
};
use djdns_beacon::{
    Beacon, Short,
    limits::*,
    scope::{is_carrier_grade_nat, is_global},
};
use djdns_page::{codec, codec::tagged, entry::Rdata};
use serde::{Deserialize, Serialize};

use super::{message::Address, peer_rates::PeerRateLimiter};
use crate::limits::*;

/// The node that a peer is asked to introduce.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IntroductionTarget {
    Key(PublicKey),
    /// The id of a short beacon (D1).
    Id([u8; 4]),
    /// The address that the neighbour sees.
    At(SocketAddr),
}

/// An introduced node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IntroducedNode {
    pub key: PublicKey,
    pub beacon: Option<Beacon>,
    /// The address that the neighbour sees.
    pub address: SocketAddr,
}

/// A request for an introduction, or a part of one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IntroductionRequest {
    /// Asks a neighbour to introduce a node. The answer is none or one [`IntroducedNode`].
    Meet(IntroductionTarget),
    /// Asks a node to call another one. The answer is empty.
    Call(IntroducedNode),
}

#[derive(Serialize, Deserialize)]
pub(crate) struct RawMeetRequest {
    who: Rdata,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct RawIntroducedNode {
    key: RawKey,
    /// None or one.
    beacon: Vec<Rdata>,
    address: Address,
}

tagged! {
    pub(crate) enum RawRequest {
        17 => Meet(RawMeetRequest),
        18 => Call(RawIntroducedNode),
    }
}

/// Bytes of an answer: a beacon, a key and an address.
pub const ANSWER_BYTES_MAX: usize = BEACON_BYTES_MAX + 96;

impl IntroductionTarget {
    /// Whether a node with this key, which the neighbour sees at this address, is meant.
    pub fn matches(&self, key: &PublicKey, address: SocketAddr) -> bool {
        match self {
            IntroductionTarget::Key(meant) => meant == key,
            IntroductionTarget::Id(id) => *id == Short::of(key, 0).id(),
            IntroductionTarget::At(meant) => *meant == address,
        }
    }

    /// Whether a node at this address may be meant, since its router gives it another port for each peer.
    pub fn shares_router(&self, address: SocketAddr) -> bool {
        matches!(self, IntroductionTarget::At(meant) if meant.ip() == address.ip() && is_global(meant.ip()))
    }

    fn encode(&self) -> Rdata {
        match self {
            IntroductionTarget::Key(key) => Rdata(Box::from(*key.as_bytes())),
            IntroductionTarget::Id(id) => Rdata(Box::from(*id)),
            IntroductionTarget::At(address) => {
                let Address { ip, port } = Address::of(*address);
                Rdata([&ip.0[..], &port.to_be_bytes()].concat().into())
            }
        }
    }

    fn decode(octets: &[u8]) -> Option<IntroductionTarget> {
        if let Ok(id) = octets.try_into() {
            return Some(IntroductionTarget::Id(id));
        }
        if let Ok(key) = octets.try_into() {
            return PublicKey::admit(RawKey(key)).ok().map(IntroductionTarget::Key);
        }
        let (ip, port) = octets.split_last_chunk()?;
        Address { ip: Rdata(ip.into()), port: u16::from_be_bytes(*port) }
            .read()
            .map(IntroductionTarget::At)
    }
}

impl IntroducedNode {
    fn to_raw(&self) -> RawIntroducedNode {
        let beacon = self.beacon.iter().map(|beacon| Rdata(beacon.bytes().into())).collect();
        RawIntroducedNode { key: self.key.raw(), beacon, address: Address::of(self.address) }
    }

    fn from_raw(raw: &RawIntroducedNode) -> Option<IntroducedNode> {
        let key = PublicKey::admit(raw.key).ok()?;
        let beacon = match &raw.beacon[..] {
            [] => None,
            [beacon] => Some(Beacon::admit(&beacon.0).ok().filter(|beacon| beacon.key() == key)?),
            _ => return None,
        };
        Some(IntroducedNode { key, beacon, address: raw.address.read()? })
    }

    /// Encodes the answer to [`IntroductionRequest::Meet`].
    pub fn encode_response(introduced: Option<&IntroducedNode>) -> Vec<u8> {
        codec::encode(&introduced.iter().map(|node| node.to_raw()).collect::<Vec<_>>())
    }

    /// Reads the answer to [`IntroductionRequest::Meet`]. `None` if it is empty or malformed.
    pub fn decode_response(answer: &[u8]) -> Option<IntroducedNode> {
        let all: Vec<RawIntroducedNode> = codec::decode(answer, ANSWER_BYTES_MAX).ok()?;
        let [one] = &all[..] else { return None };
        IntroducedNode::from_raw(one)
    }

    /// Whether the node may be called, if the neighbour has this address. A neighbour on the internet cannot name
    /// addresses of a private network or of this machine, and none can name a port of another service.
    pub fn may_be_dialled(&self, neighbour: SocketAddr) -> bool {
        self.address.port() >= INTRODUCTION_PORT_MIN
            && address_scope(self.address.ip())
                .is_some_and(|own| Some(own) >= address_scope(neighbour.ip()))
    }
}

impl IntroductionRequest {
    /// Encodes the message.
    pub fn encode(&self) -> Vec<u8> {
        codec::encode(&match self {
            IntroductionRequest::Meet(who) => {
                RawRequest::Meet(RawMeetRequest { who: who.encode() })
            }
            IntroductionRequest::Call(introduced) => RawRequest::Call(introduced.to_raw()),
        })
    }

    /// Reads a request. `None` if it is malformed.
    pub fn decode(bytes: &[u8]) -> Option<IntroductionRequest> {
        Some(match codec::decode(bytes, ANSWER_BYTES_MAX).ok()? {
            RawRequest::Meet(meet) => {
                IntroductionRequest::Meet(IntroductionTarget::decode(&meet.who.0)?)
            }
            RawRequest::Call(introduced) => {
                IntroductionRequest::Call(IntroducedNode::from_raw(&introduced)?)
            }
        })
    }
}

/// From how far an address is reached: this machine, a private network, or the internet. `None`: no node has it.
fn address_scope(ip: IpAddr) -> Option<u8> {
    let ip = ip.to_canonical();
    let is_private = match ip {
        IpAddr::V4(ip) => ip.is_private() || ip.is_link_local() || is_carrier_grade_nat(ip),
        IpAddr::V6(ip) => ip.is_unique_local() || ip.is_unicast_link_local(),
    };
    let is_broadcast = matches!(ip, IpAddr::V4(ip) if ip.is_broadcast() || ip.octets()[0] == 0);
    match (ip.is_loopback(), is_private) {
        _ if is_broadcast || ip.is_unspecified() || ip.is_multicast() => None,
        (true, _) => Some(0),
        (_, true) => Some(1),
        _ => Some(2),
    }
}

/// Limits the introductions in which a node participates, and remembers whom it calls.
#[derive(Debug)]
pub struct IntroductionLimiter {
    rates: PeerRateLimiter,
    /// Introduced nodes that are being called, and when that began.
    called: BTreeMap<PublicKey, Tick>,
}

impl Default for IntroductionLimiter {
    fn default() -> IntroductionLimiter {
        let per_peer = Rate::one_per(INTRODUCTIONS_PER_PEER, INTRODUCTIONS_PER_PEER_EVERY);
        let all = Rate::one_per(INTRODUCTIONS_ALL, INTRODUCTIONS_ALL_EVERY);
        IntroductionLimiter { rates: PeerRateLimiter::new(per_peer, all), called: BTreeMap::new() }
    }
}

impl IntroductionLimiter {
    /// Counts an introduction for this peer. False: there were too many, or fewer than `kept` would be left for it.
    pub fn try_acquire(&mut self, peer: &PublicKey, kept: u64, now: Tick) -> bool {
        self.rates.try_acquire(peer, kept, now)
    }

    /// The calls to an introduced node. There are none while it is called because of another introduction.
    pub fn start_dialling(&mut self, node: &PublicKey, now: Tick) -> DialSequence {
        let [.., last] = INTRODUCTION_CALLS;
        self.called.retain(|_, since| now < *since + last);
        let is_called = self.called.contains_key(node);
        self.called.entry(*node).or_insert(now);
        DialSequence { since: now, made: if is_called { INTRODUCTION_CALLS.len() } else { 0 } }
    }
}

/// The calls to an introduced node: now, and twice again after short pauses.
#[derive(Clone, Copy, Debug)]
pub struct DialSequence {
    since: Tick,
    made: usize,
}

/// The next step with an introduced node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DialStep {
    Call,
    /// Wait so long, or until it is connected.
    Wait(Duration),
    GiveUp,
}

impl DialSequence {
    /// The next step, while the node is not connected.
    pub fn next_step(&mut self, now: Tick) -> DialStep {
        let due = |after: Duration| (self.since + after).since(now);
        match INTRODUCTION_CALLS.get(self.made).map(|after| due(*after)) {
            Some(Duration::ZERO) => {
                self.made += 1;
                DialStep::Call
            }
            Some(wait) => DialStep::Wait(wait),
            None if due(INTRODUCTION_TIME).is_zero() => DialStep::GiveUp,
            None => DialStep::Wait(due(INTRODUCTION_TIME)),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use djdns_base::{key::SecretKey, wire::request_kind::RequestKind};

    use super::*;

    const EXPIRES: u64 = 1_800_000_000;

    fn secret(n: u8) -> SecretKey {
        SecretKey::from_seed(&[n; 32])
    }

    fn address(text: &str) -> SocketAddr {
        text.parse().unwrap()
    }

    fn introduced(at: &str) -> IntroducedNode {
        let beacon = Beacon::sign(&secret(1), &[address("192.168.1.1:31415")], EXPIRES).ok();
        IntroducedNode { key: secret(1).public(), beacon, address: address(at) }
    }

    /// N9 accepts: another port of a public address, and of no other address.
    #[test]
    fn a_public_address_may_have_another_port() {
        let check =
            |meant, seen| IntroductionTarget::At(address(meant)).shares_router(address(seen));
        assert!(check("192.0.2.1:7", "192.0.2.1:8"));
        assert!(!check("192.0.2.1:7", "192.0.2.2:7"));
        assert!(!check("127.0.0.1:7", "127.0.0.1:8") && !check("10.0.0.1:7", "10.0.0.1:8"));
    }

    /// N9 accepts: a node by its key, the id of its short beacon, or its address.
    #[test]
    fn a_node_is_named_in_three_ways() {
        let key = secret(1).public();
        let at = address("192.0.2.1:7000");
        let id = Short::of(&key, 31415).id();
        for who in [
            IntroductionTarget::Key(key),
            IntroductionTarget::Id(id),
            IntroductionTarget::At(at),
            IntroductionTarget::At(address("[2001:db8::1]:7000")),
        ] {
            let request = IntroductionRequest::Meet(who);
            let bytes = request.encode();
            assert!(RequestKind::Introduction.matches(&bytes));
            assert_eq!(IntroductionRequest::decode(&bytes), Some(request));
            assert!(crate::message::Request::decode(&bytes).is_err());
            assert!(!who.matches(&secret(2).public(), address("192.0.2.1:7001")));
        }
        assert!(
            [IntroductionTarget::Key(key), IntroductionTarget::Id(id), IntroductionTarget::At(at)]
                .iter()
                .all(|who| who.matches(&key, at))
        );
        let call = IntroductionRequest::Call(introduced("192.0.2.1:7000"));
        assert_eq!(IntroductionRequest::decode(&call.encode()), Some(call));
        let answer = IntroducedNode::encode_response(Some(&introduced("192.0.2.1:7000")));
        assert!(answer.len() <= ANSWER_BYTES_MAX);
        assert_eq!(IntroducedNode::decode_response(&answer), Some(introduced("192.0.2.1:7000")));
        assert_eq!(IntroducedNode::decode_response(&IntroducedNode::encode_response(None)), None);
    }

    /// N9 refuses: the beacon of another node, and names of other lengths.
    #[test]
    fn a_malformed_introduction_is_refused() {
        let mut other = introduced("192.0.2.1:7000");
        other.key = secret(2).public();
        assert_eq!(
            IntroducedNode::decode_response(&IntroducedNode::encode_response(Some(&other))),
            None
        );
        assert_eq!(IntroductionRequest::decode(&IntroductionRequest::Call(other).encode()), None);
        for length in [0, 2, 5, 7, 31, 33] {
            let who = Rdata(vec![1; length].into());
            let request = codec::encode(&RawRequest::Meet(RawMeetRequest { who }));
            assert_eq!(IntroductionRequest::decode(&request), None, "{length} octets");
        }
    }

    /// N9 refuses: calls to private addresses for a neighbour on the internet, and to ports of other services.
    #[test]
    fn a_neighbour_cannot_name_any_address() {
        let check = |named: &str, neighbour: &str, expect: bool| {
            let is_callable = introduced(named).may_be_dialled(address(neighbour));
            assert_eq!(is_callable, expect, "{named} by {neighbour}");
        };
        check("192.0.2.1:7000", "198.51.100.1:31415", true);
        check("[2001:db8::1]:7000", "198.51.100.1:31415", true);
        check("192.0.2.1:53", "198.51.100.1:31415", false);
        for private in ["192.168.1.1:7000", "100.64.0.1:7000", "127.0.0.1:7000", "[fe80::1]:7000"] {
            check(private, "198.51.100.1:31415", false);
        }
        check("192.168.1.1:7000", "10.0.0.1:31415", true);
        check("127.0.0.1:7000", "10.0.0.1:31415", false);
        check("127.0.0.1:7000", "127.0.0.1:31415", true);
        for none in ["224.0.0.251:7000", "255.255.255.255:7000", "0.0.0.0:7000", "[::]:7000"] {
            check(none, "127.0.0.1:31415", false);
        }
    }

    /// N9 refuses: more introductions than the limits, of one peer and of all.
    #[test]
    fn introductions_are_limited() {
        let mut limits = IntroductionLimiter::default();
        let taken = |limits: &mut IntroductionLimiter, n: u8, kept, now| {
            (0..100).filter(|_| limits.try_acquire(&secret(n).public(), kept, now)).count() as u64
        };
        assert_eq!(taken(&mut limits, 0, INTRODUCTIONS_KEPT, Tick(0)), INTRODUCTIONS_PER_PEER / 2);
        assert_eq!(taken(&mut limits, 0, 0, Tick(0)), INTRODUCTIONS_PER_PEER / 2);
        let every = INTRODUCTIONS_PER_PEER_EVERY.as_millis() as u64;
        assert_eq!(taken(&mut limits, 0, 0, Tick(every - 1)), 0);
        assert_eq!(taken(&mut limits, 0, 0, Tick(every)), 1);
        let mut others = IntroductionLimiter::default();
        let all: u64 = (0..100).map(|n| taken(&mut others, n, 0, Tick(0))).sum();
        assert_eq!(all, INTRODUCTIONS_ALL);
        let later = 1000 * every;
        assert_eq!(taken(&mut limits, 0, 0, Tick(later)), INTRODUCTIONS_PER_PEER);
    }

    #[test]
    fn an_introduced_node_is_called_three_times() {
        let mut limits = IntroductionLimiter::default();
        let node = secret(1).public();
        let mut calls = limits.start_dialling(&node, Tick(1000));
        let mut now = 1000;
        let mut made = Vec::new();
        loop {
            match calls.next_step(Tick(now)) {
                DialStep::Call => made.push(now - 1000),
                DialStep::Wait(wait) => now += wait.as_millis() as u64,
                DialStep::GiveUp => break,
            }
        }
        assert_eq!(made, INTRODUCTION_CALLS.map(|after| after.as_millis() as u64));
        assert_eq!(now, 1000 + INTRODUCTION_TIME.as_millis() as u64);
        assert_matches!(
            limits.start_dialling(&node, Tick(1001)).next_step(Tick(1001)),
            DialStep::Wait(_),
            "it is called already"
        );
        assert_eq!(limits.start_dialling(&node, Tick(now)).next_step(Tick(now)), DialStep::Call);
    }
}
