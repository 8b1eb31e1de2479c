//! Asks peers for pages in which the user takes part, and answers such questions (N10).
//!
//! [`djdns_sync::membership`] has the messages and the limits.

use std::{cmp::Reverse, collections::BTreeMap, sync::Mutex};

use djdns_api::report::peers::OfferedPage;
use djdns_base::{
    id::Id,
    key::{PublicKey, Signature},
    util::sort::CompactSort,
};
use djdns_governance::Governance;
use djdns_os::{clock, random};
use djdns_page::name::Name;
use djdns_sync::{
    limits::*,
    membership,
    membership::{Membership, MembershipQuery},
    peer_rates::PeerRateLimiter,
};
use tokio::{task::JoinSet, time::timeout};

use super::{PeersContext, PeersService, lock};
use crate::limits::*;

/// Counts the questions of peers.
pub(crate) struct MembershipQueryLimiter(Mutex<PeerRateLimiter>);

impl Default for MembershipQueryLimiter {
    fn default() -> MembershipQueryLimiter {
        MembershipQueryLimiter(Mutex::new(membership::new_rate_limiter()))
    }
}

/// A key, a page in which it participates, and the name of the page.
type ReportedMembership = (PublicKey, Id, Name);

impl PeersService {
    /// Pages in which these keys take part, and that peers have and this node lacks. Each key has its mandate. Takes [`MEMBERSHIP_PATIENCE`] at
    /// most. Must not be called on a thread of a runtime.
    pub fn offered_pages(&self, keys: &[(PublicKey, Signature)]) -> Vec<OfferedPage> {
        let found = self.shared.runtime.block_on(self.shared.query_all_for_memberships(keys));
        let anchors = self.shared.node.anchors();
        let damaged = self.shared.node.damaged();
        let is_here = |page: &Id| {
            self.shared.node.page(page).is_some()
                || damaged.iter().any(|damage| damage.page == *page)
                || anchors.values().any(|trusted| trusted == page)
        };
        let offered =
            rank_by_peer_count(found).into_iter().filter(|((_, page, _), _)| !is_here(page));
        let report = |((key, page, name), peers): (ReportedMembership, usize)| OfferedPage {
            replaces: self.shared.node.page_replaced_by(&name, &page),
            page: name,
            page_id: page,
            key,
            peers,
        };
        offered.map(report).take(MEMBERSHIPS_OFFERED_MAX).collect()
    }
}

/// Each membership once, with the number of peers that know it.
fn rank_by_peer_count(found: Vec<ReportedMembership>) -> Vec<(ReportedMembership, usize)> {
    let mut peers: BTreeMap<ReportedMembership, usize> = BTreeMap::new();
    found.into_iter().for_each(|membership| *peers.entry(membership).or_default() += 1);
    let mut found: Vec<(ReportedMembership, usize)> = peers.into_iter().collect();
    found.sort_compact_by_key(|(_, peers)| Reverse(*peers));
    found
}

impl PeersContext {
    /// Asks all peers at the same time. Each membership is there once for each peer that knows it.
    async fn query_all_for_memberships(
        &self,
        keys: &[(PublicKey, Signature)],
    ) -> Vec<ReportedMembership> {
        let mut asking = JoinSet::new();
        for chunk in keys.chunks(MEMBERSHIP_KEYS_MAX) {
            let question = MembershipQuery::new(chunk, random::bytes());
            let keys: Vec<PublicKey> = chunk.iter().map(|(key, _)| *key).collect();
            for peer in self.connected_keys() {
                let Some(shared) = self.me.upgrade() else { return Vec::new() };
                let (question, keys) = (question.clone(), keys.clone());
                asking.spawn_on(
                    async move { shared.query_peer_for_memberships(&peer, &question, &keys).await },
                    &self.runtime,
                );
            }
        }
        let mut found = Vec::new();
        let collecting = async {
            while let Some(answer) = asking.join_next().await {
                found.extend(answer.unwrap_or_default());
            }
        };
        // The answers that have arrived by then count.
        let _ = timeout(MEMBERSHIP_PATIENCE, collecting).await;
        found
    }

    async fn query_peer_for_memberships(
        &self,
        peer: &PublicKey,
        question: &MembershipQuery,
        keys: &[PublicKey],
    ) -> Vec<ReportedMembership> {
        let bytes = question.encode();
        let answer = self.ask_peer(peer, bytes, MEMBERSHIP_ANSWER_BYTES_MAX, ASK_PATIENCE);
        let found = answer.await.and_then(|answer| question.decode_response(&answer));
        let named = |membership: Membership| {
            Some((*keys.get(usize::from(membership.key))?, membership.page, membership.name))
        };
        let mut found: Vec<ReportedMembership> =
            found.into_iter().flatten().filter_map(named).collect();
        // A peer counts once for each.
        found.sort_compact();
        found.dedup();
        found
    }

    /// Answers a question. `None` if it is malformed.
    pub(super) fn answer_membership_query(
        &self,
        peer: &PublicKey,
        question: &[u8],
    ) -> Option<Vec<u8>> {
        let question = MembershipQuery::decode(question)?;
        if !lock(&self.memberships.0).try_acquire(peer, 0, clock::monotonic_now()) {
            return Some(membership::encode_response(&[]));
        }
        let pages = self.node.pages();
        let shared = pages.iter().map(Governance::page).filter(|page| !page.is_demonstration());
        Some(membership::encode_response(&question.find_memberships(peer, shared)))
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    #[test]
    fn pages_of_most_peers_are_offered_first() {
        let key = SecretKey::from_seed(&[1; 32]).public();
        let page = |text: &str| (key, Id::hash(&[text.as_bytes()]), Name::parse("club").unwrap());
        let found = rank_by_peer_count(vec![page("a"), page("b"), page("c"), page("b")]);
        assert_eq!(found.len(), 3, "two pages of one name are two");
        assert_eq!(found[0], (page("b"), 2));
    }
}
