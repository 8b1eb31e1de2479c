//! The iterative search for the nodes that are closest to a key (BEP 5; D3).

use std::net::SocketAddr;

use djdns_base::{time::Tick, util::sort::CompactSort};

use super::routing::{DhtContact, DhtKey, xor_distance};
use crate::limits::{
    DHT_BUCKET_SIZE, DHT_LOOKUP_CANDIDATES_MAX, DHT_LOOKUP_PARALLEL, DHT_LOOKUP_QUERIES_MAX,
    DHT_NODES_PER_IP,
};

/// A lookup in progress.
pub(crate) struct IterativeLookup {
    key: DhtKey,
    /// Closest first. Nodes with an unknown id come before all others.
    candidates: Vec<CandidateNode>,
    queries: usize,
}

struct CandidateNode {
    id: Option<DhtKey>,
    address: SocketAddr,
    state: CandidateState,
}

#[derive(Clone, PartialEq, Eq)]
enum CandidateState {
    New,
    /// The response is overdue from this time on.
    Queried(Tick),
    /// With the token that permits storing there.
    Responded(Option<Vec<u8>>),
    Failed,
}

/// A node that has responded, with its token.
pub(crate) type RespondingNode = (DhtContact, Option<Vec<u8>>);

impl IterativeLookup {
    pub(crate) fn new(key: DhtKey) -> IterativeLookup {
        IterativeLookup { key, candidates: Vec::new(), queries: 0 }
    }

    pub(crate) fn key(&self) -> DhtKey {
        self.key
    }

    /// Adds a node that may be queried.
    pub(crate) fn add_candidate(&mut self, id: Option<DhtKey>, address: SocketAddr) {
        let at_ip = self.candidates.iter().filter(|known| known.address.ip() == address.ip());
        let is_known = at_ip.clone().any(|known| known.address == address);
        if is_known || at_ip.count() >= DHT_NODES_PER_IP && !address.ip().is_loopback() {
            return;
        }
        self.candidates.push(CandidateNode { id, address, state: CandidateState::New });
        self.sort_by_distance();
        if self.candidates.len() > DHT_LOOKUP_CANDIDATES_MAX
            && let Some(at) =
                self.candidates.iter().rposition(|known| known.state == CandidateState::New)
        {
            self.candidates.remove(at);
        }
    }

    /// The nodes to query now, as far as `may_send` permits. Their responses are overdue at `overdue_at`.
    pub(crate) fn take_nodes_to_query(
        &mut self,
        now: Tick,
        overdue_at: Tick,
        mut may_send: impl FnMut(SocketAddr) -> bool,
    ) -> Vec<SocketAddr> {
        let is_awaited =
            |state: &CandidateState| matches!(state, CandidateState::Queried(at) if *at > now);
        let awaited = self.candidates.iter().filter(|known| is_awaited(&known.state)).count();
        let permits = DHT_LOOKUP_PARALLEL.saturating_sub(awaited);
        let permits = permits.min(DHT_LOOKUP_QUERIES_MAX - self.queries);
        let front = self
            .candidates
            .iter_mut()
            .filter(|known| known.is_responsive_or_pending(now))
            .take(DHT_BUCKET_SIZE);
        let chosen =
            front.filter(|known| known.state == CandidateState::New && may_send(known.address));
        let query = |known: &mut CandidateNode| {
            known.state = CandidateState::Queried(overdue_at);
            known.address
        };
        let addresses: Vec<SocketAddr> = chosen.take(permits).map(query).collect();
        self.queries += addresses.len();
        addresses
    }

    /// Records a response.
    pub(crate) fn record_response(&mut self, contact: DhtContact, token: Option<Vec<u8>>) {
        if let Some(known) = self.candidate_mut(contact.address) {
            (known.id, known.state) = (Some(contact.id), CandidateState::Responded(token));
        }
        self.sort_by_distance();
    }

    /// Records a timeout or an error.
    pub(crate) fn record_failure(&mut self, address: SocketAddr) {
        self.candidate_mut(address)
            .into_iter()
            .for_each(|known| known.state = CandidateState::Failed);
    }

    /// Whether the closest nodes have responded. Overdue responses are awaited only while few nodes have.
    pub(crate) fn is_done(&self, now: Tick) -> bool {
        let front = || {
            self.candidates
                .iter()
                .filter(|known| known.is_responsive_or_pending(now))
                .take(DHT_BUCKET_SIZE)
        };
        let has_responded =
            |known: &CandidateNode| matches!(known.state, CandidateState::Responded(_));
        let responded = front().filter(|known| has_responded(known)).count();
        let can_query = self.queries < DHT_LOOKUP_QUERIES_MAX
            && front().any(|known| known.state == CandidateState::New);
        let is_awaited = |known: &CandidateNode| match known.state {
            CandidateState::Queried(overdue_at) => {
                overdue_at > now || responded < DHT_BUCKET_SIZE / 2
            }
            _ => false,
        };
        responded == DHT_BUCKET_SIZE || !can_query && !self.candidates.iter().any(is_awaited)
    }

    /// The closest nodes that have responded.
    pub(crate) fn closest_responders(&self) -> Vec<RespondingNode> {
        let responder = |known: &CandidateNode| match &known.state {
            CandidateState::Responded(token) => {
                Some((DhtContact { id: known.id?, address: known.address }, token.clone()))
            }
            _ => None,
        };
        self.candidates.iter().filter_map(responder).take(DHT_BUCKET_SIZE).collect()
    }

    fn candidate_mut(&mut self, address: SocketAddr) -> Option<&mut CandidateNode> {
        self.candidates.iter_mut().find(|known| known.address == address)
    }

    fn sort_by_distance(&mut self) {
        self.candidates
            .sort_compact_by_cached_key(|known| known.id.map(|id| xor_distance(&id, &self.key)));
    }
}

impl CandidateNode {
    /// Whether it has responded, or is still expected to.
    fn is_responsive_or_pending(&self, now: Tick) -> bool {
        match self.state {
            CandidateState::New | CandidateState::Responded(_) => true,
            CandidateState::Queried(overdue_at) => overdue_at > now,
            CandidateState::Failed => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn contact(n: u32) -> DhtContact {
        let mut id = [0; 20];
        id[..4].copy_from_slice(&n.to_be_bytes());
        DhtContact { id, address: ((0x0b00_0000 + n).to_be_bytes(), 6881).into() }
    }

    fn number(address: SocketAddr) -> u32 {
        let SocketAddr::V4(address) = address else { panic!("{address}") };
        address.ip().to_bits() - 0x0b00_0000
    }

    #[test]
    fn silent_nodes_do_not_hold_up_a_lookup() {
        let mut lookup = IterativeLookup::new([0; 20]);
        (1..=20).for_each(|n| lookup.add_candidate(Some(contact(n).id), contact(n).address));
        let mut now = 0;
        while !lookup.is_done(Tick(now)) {
            let queried = lookup
                .take_nodes_to_query(Tick(now), Tick(now + 500), |_| true)
                .into_iter()
                .map(number);
            queried.filter(|n| n % 2 == 0).for_each(|n| lookup.record_response(contact(n), None));
            now += 100;
        }
        let closest: Vec<u32> =
            lookup.closest_responders().iter().map(|(c, _)| number(c.address)).collect();
        assert_eq!(closest, [2, 4, 6, 8, 10, 12, 14, 16]);
        assert!(now < crate::limits::DHT_QUERY_TIMEOUT.as_millis() as u64, "{now}");
    }

    #[test]
    fn ever_closer_invented_nodes_end_at_a_limit() {
        let mut lookup = IterativeLookup::new([0; 20]);
        let mut invented = 100_000;
        let mut queries = 0;
        lookup.add_candidate(None, contact(invented).address);
        while !lookup.is_done(Tick(0)) {
            for address in lookup.take_nodes_to_query(Tick(0), Tick(1), |_| true) {
                queries += 1;
                lookup.record_response(contact(number(address)), None);
                for _ in 0..8 {
                    invented -= 1;
                    lookup.add_candidate(Some(contact(invented).id), contact(invented).address);
                }
            }
        }
        assert_eq!(queries, DHT_LOOKUP_QUERIES_MAX);
        assert!(lookup.candidates.len() <= DHT_LOOKUP_CANDIDATES_MAX);
    }
}
