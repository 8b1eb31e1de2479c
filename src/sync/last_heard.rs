//! Remembers when each node of a page was last online, and asks peers about nodes that have been silent (S8).
//!
//! Attestations are synced for a day only (T6). Laptops may meet less often, so each node keeps the last attestation of
//! every signer, of any age, and hands it out on request.

use std::collections::BTreeMap;

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    limits::*,
    time::Timestamp,
    util::sort::CompactSort,
};
use djdns_governance::{Governance, attest::Attestation};
use djdns_page::{codec, codec::tagged, entry::Rdata};
use serde::{Deserialize, Serialize};

use crate::limits::*;

/// The longest response: an attestation in its envelope for each node.
pub const RESPONSE_BYTES_MAX: usize = LAST_SEEN_REQUEST_ITEMS_MAX * 320;

/// A request for attestations of these nodes that are dated after these times.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastSeenRequest {
    pub page: Id,
    nodes: Vec<(RawKey, Timestamp)>,
}

tagged! {
    pub(crate) enum RawRequest {
        31 => LastHeard(LastSeenRequest),
    }
}

impl LastSeenRequest {
    pub fn encode(&self) -> Vec<u8> {
        codec::encode(&RawRequest::LastHeard(self.clone()))
    }

    /// Reads a request. `None` if it is malformed or names too many nodes.
    pub fn decode(bytes: &[u8]) -> Option<LastSeenRequest> {
        let RawRequest::LastHeard(request) = codec::decode(bytes, REQUEST_BYTES_MAX).ok()?;
        (request.nodes.len() <= LAST_SEEN_REQUEST_ITEMS_MAX).then_some(request)
    }
}

/// The last attestation of each node of a page. Times are in seconds since 1970 (UTC).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LastSeenTable {
    /// Since when this node has kept them.
    since: Timestamp,
    nodes: BTreeMap<RawKey, Attestation>,
}

impl LastSeenTable {
    pub fn new(now: Timestamp) -> LastSeenTable {
        LastSeenTable { since: now, nodes: BTreeMap::new() }
    }

    pub fn encode(&self) -> Vec<u8> {
        codec::encode(&(self.since, encode_attestations(self.nodes.values())))
    }

    pub fn decode(bytes: &[u8]) -> Option<LastSeenTable> {
        let (since, stored): (Timestamp, Vec<Rdata>) = codec::decode(bytes, bytes.len()).ok()?;
        let nodes = stored.iter().filter_map(|bytes| Attestation::admit(&bytes.0).ok());
        Some(LastSeenTable {
            since,
            nodes: nodes.map(|attestation| (attestation.node().raw(), attestation)).collect(),
        })
    }

    /// Since when this node has listened for the nodes of the page.
    pub fn listening_since(&self) -> Timestamp {
        self.since
    }

    /// The time of a node's last attestation.
    pub fn last_seen(&self, node: &PublicKey) -> Option<Timestamp> {
        self.nodes.get(&node.raw()).map(|attestation| Timestamp(attestation.time()))
    }

    /// The last attestation of each node.
    pub fn attestations(&self) -> impl Iterator<Item = &Attestation> {
        self.nodes.values()
    }

    /// Keeps an attestation of a node of the page, if it is due and clearly newer. Returns whether it was kept.
    pub fn record_attestation(
        &mut self,
        page: &Governance,
        attestation: &Attestation,
        now: Timestamp,
    ) -> bool {
        let node = attestation.node();
        let time = Timestamp(attestation.time());
        // A time ahead was kept while this machine's clock was wrong.
        let is_newer = |known: Timestamp| known > now || known + LAST_SEEN_RENEW_AFTER <= time;
        let is_news = time <= now && self.last_seen(&node).is_none_or(is_newer);
        if !is_news || attestation.page() != page.page().id() || !page.is_named(&node) {
            return false;
        }
        if self.nodes.len() >= LAST_SEEN_NODES_MAX.min(2 * page.page().roster().len()) {
            self.nodes.retain(|_, kept| page.is_named(&kept.node()));
        }
        let fits = self.nodes.len() < LAST_SEEN_NODES_MAX || self.nodes.contains_key(&node.raw());
        if fits {
            self.nodes.insert(node.raw(), attestation.clone());
        }
        fits
    }

    /// A request about the silent nodes among `nodes`, the longest silence first.
    pub fn build_request(
        &self,
        page: Id,
        nodes: &[PublicKey],
        now: Timestamp,
    ) -> Option<LastSeenRequest> {
        let known = nodes.iter().map(|node| (node.raw(), self.last_seen(node).unwrap_or_default()));
        let mut nodes: Vec<_> =
            known.filter(|(_, time)| *time + 2 * LAST_SEEN_RENEW_AFTER <= now).collect();
        nodes.sort_compact_by_key(|(node, time)| (*time, *node));
        nodes.dedup();
        nodes.truncate(LAST_SEEN_REQUEST_ITEMS_MAX);
        (!nodes.is_empty()).then_some(LastSeenRequest { page, nodes })
    }

    /// The response to a request.
    pub fn build_response(&self, request: &LastSeenRequest) -> Vec<u8> {
        let newer = |(node, time): &(RawKey, Timestamp)| {
            self.nodes.get(node).filter(|attestation| Timestamp(attestation.time()) > *time)
        };
        codec::encode(&encode_attestations(request.nodes.iter().filter_map(newer)))
    }
}

/// The attestations with valid signatures in a response.
pub fn read_response(response: &[u8]) -> Vec<Attestation> {
    let items: Vec<Rdata> = codec::decode(response, RESPONSE_BYTES_MAX).unwrap_or_default();
    items
        .iter()
        .take(LAST_SEEN_REQUEST_ITEMS_MAX)
        .filter_map(|item| Attestation::admit(&item.0).ok())
        .collect()
}

fn encode_attestations<'a>(attestations: impl Iterator<Item = &'a Attestation>) -> Vec<Rdata> {
    attestations.map(|attestation| Rdata(attestation.bytes().into())).collect()
}
