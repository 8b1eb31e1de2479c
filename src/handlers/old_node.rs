//! Finds out whether a node that a member calls lost still signs (S2).

use std::time::Duration;

use djdns_api::seats::NodeActivity;
use djdns_base::{key::PublicKey, time::Timestamp};
use djdns_governance::Governance;

use super::{Api, quorum::RECENTLY_SEEN_WINDOW};

/// What this node knows about another node of a page.
struct NodeEvidence {
    is_connected: bool,
    /// The age of its last signature, if that has come through other peers while this node was running.
    relayed_signature_age: Option<Duration>,
    is_seal_overdue: bool,
    /// Whether it has voted in the newest step of the next seal.
    has_voted: bool,
}

impl NodeEvidence {
    fn to_activity(&self) -> NodeActivity {
        let is_heard = self.relayed_signature_age.is_some_and(|age| age < RECENTLY_SEEN_WINDOW);
        if !self.is_connected && !is_heard {
            NodeActivity::Absent
        } else if self.is_seal_overdue && !self.has_voted {
            NodeActivity::Withholding
        } else {
            NodeActivity::Signing
        }
    }
}

/// Whether a node runs, and does its part in the page's next seal.
pub(crate) fn assess_node(api: Api<'_>, page: &Governance, other: &PublicKey) -> NodeActivity {
    let Some(peers) = api.peers() else { return NodeActivity::Absent };
    let node = api.node;
    let liveness = node.liveness(page);

    // An earlier signature may be the last one of a machine that was lost a moment ago.
    let parted = peers.met(other).map_or(Timestamp::EPOCH, |met| met + RECENTLY_SEEN_WINDOW);
    let signed = liveness.last_signed(other).filter(|at| *at > parted.max(node.started_at()));

    let evidence = NodeEvidence {
        is_connected: peers.is_connected(other),
        relayed_signature_age: signed.map(|at| node.timestamp().since(at)),
        // Each new statement restarts the first measure, so a thief could keep it from ending.
        is_seal_overdue: liveness.is_seal_overdue()
            || node.seal_overdue_for(&page.page().id()).is_some(),
        has_voted: node.has_voted_in_newest_step(page, other),
    };
    evidence.to_activity()
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONNECTED: NodeEvidence = NodeEvidence {
        is_connected: true,
        relayed_signature_age: None,
        is_seal_overdue: false,
        has_voted: false,
    };

    /// S2 refuses: to call a node lost while it signs.
    #[test]
    fn a_running_node_signs_unless_it_withholds_a_vote() {
        let overdue = NodeEvidence { is_seal_overdue: true, ..CONNECTED };
        assert_eq!(CONNECTED.to_activity(), NodeActivity::Signing);
        assert_eq!(overdue.to_activity(), NodeActivity::Withholding);
        assert_eq!(
            NodeEvidence { has_voted: true, ..overdue }.to_activity(),
            NodeActivity::Signing
        );
    }

    #[test]
    fn only_a_fresh_signature_shows_a_distant_node() {
        let activity = |relayed_signature_age| {
            NodeEvidence {
                is_connected: false,
                has_voted: true,
                relayed_signature_age,
                ..CONNECTED
            }
            .to_activity()
        };
        assert_eq!(activity(None), NodeActivity::Absent);
        assert_eq!(activity(Some(RECENTLY_SEEN_WINDOW)), NodeActivity::Absent);
        assert_eq!(activity(Some(Duration::ZERO)), NodeActivity::Signing);
    }
}
