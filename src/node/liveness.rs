//! Infers from signatures which nodes of a page are on, for nodes that are not connected to this node (S8).
//!
//! Attestations, commits and votes travel through other peers. An idle node signs only every six hours, so its silence
//! means nothing until a seal is overdue. Then only the nodes that vote count.

use std::{collections::BTreeSet, time::Duration};

use djdns_base::{
    key::{PublicKey, RawKey},
    time::Timestamp,
};
use djdns_governance::{
    Governance, attestations::Attestations, height::OpenHeight, limits::ATTESTATION_RENEWED_AFTER,
};
use djdns_page::Head;

use crate::Node;

/// How long a due seal may take before nodes count as missing (choice: several rounds of votes).
const SEAL_OVERDUE_AFTER: Duration = Duration::from_secs(60);
/// How late the renewal of an attestation may arrive (choice: nodes check each minute, and clocks differ).
const RENEWAL_DELAY: Duration = Duration::from_secs(600);

/// The recent signatures of the nodes of one page.
#[derive(Clone, Debug)]
pub struct NodeLiveness {
    attestations: Attestations,
    head: Head,
    now: Timestamp,
    /// The nodes that voted in the newest step of an overdue seal. `None` if no seal is overdue.
    voters: Option<BTreeSet<RawKey>>,
}

impl NodeLiveness {
    /// When a node last signed an attestation or a seal.
    pub fn last_signed(&self, node: &PublicKey) -> Option<Timestamp> {
        self.attestations.last_signed(node, self.now.0).map(|(time, _)| Timestamp(time))
    }

    /// Whether a seal has been due for a minute.
    pub fn is_seal_overdue(&self) -> bool {
        self.voters.is_some()
    }

    /// Whether a node has signed everything that a running node would have signed.
    pub fn is_signing_on_time(&self, node: &PublicKey) -> bool {
        if let Some(voters) = &self.voters {
            return voters.contains(&node.raw());
        }
        let life = ATTESTATION_RENEWED_AFTER + RENEWAL_DELAY;
        let is_seal_new = self.now.since(Timestamp(self.head.time)) < SEAL_OVERDUE_AFTER;
        self.attestations.last_signed(node, self.now.0).is_some_and(|(time, height)| {
            let is_current = height + u64::from(is_seal_new) >= self.head.height;
            is_current && self.now.since(Timestamp(time)) < life
        })
    }
}

impl Node {
    /// Whether a node has voted in the newest step of a page's next seal.
    pub fn has_voted_in_newest_step(&self, page: &Governance, node: &PublicKey) -> bool {
        let state = self.lock_state();
        let height =
            state.sealing_state(&page.page().id()).and_then(|sealing| sealing.open_height());
        height.is_some_and(|height| {
            height.is_above(page) && height.newest_voters().contains(&node.raw())
        })
    }

    /// The recent signatures of the nodes of a page.
    pub fn liveness(&self, page: &Governance) -> NodeLiveness {
        let now = self.timestamp();
        let earlier = now - SEAL_OVERDUE_AFTER;
        let was_due = page.check_ready(earlier.0).is_ok();
        let state = self.lock_state();
        let held = state.pages.get(&page.page().id());
        let overdue = held.filter(|held| was_due && held.changed_at <= earlier);
        let voters = overdue.map(|held| {
            let height = held.sealing.open_height().filter(|height| height.is_above(page));
            height.map_or_default(OpenHeight::newest_voters)
        });
        NodeLiveness {
            attestations: state.attestations(&page.page().id()),
            head: page.page().head(),
            now,
            voters,
        }
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;
    use djdns_governance::attest::Attestation;
    use djdns_sync::Replica;

    use super::*;
    use crate::testing::{BEGIN, at, home, host};

    #[test]
    fn a_node_keeps_up_until_a_seal_is_overdue() {
        let (node, id, clock) = home();
        let other = SecretKey::from_seed(&[77; 32]);
        // The presence waits for a seal, which only the other node can make.
        host(&node, &id, &other.public());
        let page = node.page(&id).unwrap();
        assert!(!node.liveness(&page).is_signing_on_time(&other.public()));
        let said = Attestation::sign(&other, &id, &page.page().head(), BEGIN);
        node.admit(&id, &node.key(), vec![said.bytes().into()]);
        assert!(node.liveness(&page).is_signing_on_time(&other.public()));
        at(&node, &clock, BEGIN + 600);
        let later = node.liveness(&page);
        assert!(!later.is_signing_on_time(&other.public()));
        assert_eq!(later.last_signed(&other.public()), Some(Timestamp(BEGIN)));
        // Where nothing waits, the attestation counts until its renewal is late.
        let idle = |now| {
            NodeLiveness { voters: None, now: Timestamp(now), ..later.clone() }
                .is_signing_on_time(&other.public())
        };
        assert!(idle(BEGIN + 6 * 3600) && !idle(BEGIN + 7 * 3600));
    }
}
