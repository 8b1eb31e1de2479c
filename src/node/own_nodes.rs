//! Knows the own nodes: the machines of the participants of the pages that this node trusts or hosts (N11).
//!
//! Any client can make a node fetch other pages, so their participants do not count.

use std::{collections::BTreeMap, sync::Arc};

use djdns_base::{id::Id, key::PublicKey, util::mutex::lock};
use djdns_governance::{Governance, node_power::SeatsByNode};

use super::{Node, NodeState};

/// Whether a node is an own node.
type IsOwnNodeFn = Arc<dyn Fn(&PublicKey) -> bool + Send + Sync>;

/// The own nodes as of the last call of [`Node::own_node_predicate`]. Lock it before the node's state.
#[derive(Default)]
pub(super) struct OwnNodesCache {
    /// Only seatings, because a node without peers keeps a removed page here for minutes.
    seatings: BTreeMap<Id, SeatsByNode>,
    /// `None` after a change of the seatings.
    is_own: Option<IsOwnNodeFn>,
}

impl Node {
    /// The own nodes as they are now. The same function is returned until a seating changes.
    pub fn own_node_predicate(&self) -> IsOwnNodeFn {
        let OwnNodesCache { seatings, is_own } = &mut *lock(&self.own_nodes);
        let state = self.lock_state();
        let watchlist = &self.watchlists.own_nodes;
        for id in watchlist.take_pending_pages(&state) {
            let page = state.page(&id);
            if page.is_some_and(|page| self.hosting_depends_on_others(&state, page)) {
                watchlist.add(id);
            }
            let seating = page
                .filter(|page| self.is_trusted_or_hosted(&state, page))
                .map(Governance::seating);
            if seatings.get(&id) != seating {
                *is_own = None;
                seatings.remove(&id);
                seatings.extend(seating.map(|seating| (id, seating.clone())));
            }
        }
        let new = || -> IsOwnNodeFn {
            let all: Vec<SeatsByNode> = seatings.values().cloned().collect();
            Arc::new(move |key| all.iter().any(|seating| seating.includes_node(key)))
        };
        is_own.get_or_insert_with(new).clone()
    }

    fn is_trusted_or_hosted(&self, state: &NodeState, held: &Governance) -> bool {
        let page = held.page();
        !page.is_demonstration() && (state.is_trusted(page) || self.is_hosted_locked(state, held))
    }
}
