//! Decides whether this machine is cut off, and whether a new statement can leave it.
//!
//! A machine is cut off if neither a peer nor the DHT responds. A page is cut off if none of its machines outside the local network
//! responds, even while colleagues or other clubs are connected. With the DHT turned off, a blocked network looks like peers that are
//! off, so the machine is not reported as cut off.

use std::time::Duration;

use djdns_api::{peers::DhtState, problem::PeerProblem};
use djdns_base::id::Id;
use djdns_beacon::PeerSource;
use djdns_sync::{limits::*, message::Request};
use futures_util::future::select_ok;

use super::{PeersContext, PeersService, reachability::is_global};
use crate::limits::*;

/// How long a command waits for a sign of a peer (choice: several round trips of a slow line).
const PEER_TIMEOUT: Duration = Duration::from_secs(3);

/// The verdict if neither the DHT nor any peer responds.
fn diagnose_isolation(shared: &PeersContext) -> Option<PeerProblem> {
    let has_resolver = matches!(shared.dht.join_failure_reason()?, DhtState::Silent);
    let is_cut_off = shared.has_no_peers() && !shared.has_only_ipv6();
    let web_failure = || {
        shared
            .query_engine(PEERS_LOOK_PATIENCE, |engine| engine.describe_web_dial_failure(None))
            .flatten()
    };
    is_cut_off.then(|| PeerProblem::CutOff { has_resolver, web_failure: web_failure() })
}

/// [`diagnose_isolation`] if the user needs a node on the internet. A person alone and a club on one LAN have no problem.
fn machine_isolation_problem(shared: &PeersContext) -> Option<PeerProblem> {
    let verdict = diagnose_isolation(shared)?;
    let is_own = shared.node.own_node_predicate();
    let has_remote_node = shared.query_engine(PEERS_LOOK_PATIENCE, move |engine| {
        let mut needed = engine
            .book()
            .nodes()
            .filter(|(key, known)| is_own(key) || known.hows.contains(&PeerSource::Told));
        needed.any(|(_, known)| known.addresses().iter().any(is_global))
    });
    let has_web_failure = matches!(verdict, PeerProblem::CutOff { web_failure: Some(_), .. });
    (has_remote_node == Some(true) || has_web_failure).then_some(verdict)
}

/// Whether this machine is cut off, and for which pages.
pub(super) fn isolation_problems(shared: &PeersContext) -> Vec<PeerProblem> {
    let mut problems = Vec::from_iter(machine_isolation_problem(shared));
    let lacks_udp = !shared.settings.has_udp()
        || shared.dht.join_failure_reason().is_some() && !shared.has_only_ipv6();
    if !lacks_udp {
        return problems;
    }

    let pages = shared.query_engine(PEERS_LOOK_PATIENCE, |engine| {
        engine
            .cut_off_pages()
            .into_iter()
            .map(|id| (id, engine.describe_web_dial_failure(Some(&id))))
            .collect::<Vec<_>>()
    });
    for (id, web_failure) in pages.unwrap_or_default() {
        let name = shared.node.lock_state().page_name(&id).cloned();
        problems.extend(name.map(|page| PeerProblem::PageCutOff { page, web_failure }));
    }
    problems
}

impl PeersService {
    /// The verdict for an invitation. A machine without a way to the internet is used on its LAN.
    pub fn isolation_problem(&self) -> Option<PeerProblem> {
        diagnose_isolation(&self.shared)
            .filter(|_| djdns_discovery::default_routes().iter().any(Option::is_some))
    }

    /// Whether a peer with this page responds now. Must not be called on a thread of a runtime.
    pub fn has_responding_peer(&self, page: Id) -> bool {
        // A busy sync engine is no sign of a lost network.
        let Some((progress, network)) = self.progress(&page).zip(self.shared.network()) else {
            return !self.shared.has_no_peers();
        };

        let request = Request::Standings(vec![page]);
        let mut requests = Vec::new();
        for peer in progress.peers.iter().take(STANDINGS_ASKED_MAX) {
            requests.push(Box::pin(network.ask(
                &peer.key,
                request.encode(),
                request.answer_bytes_max(),
                PEER_TIMEOUT,
            )));
        }
        !requests.is_empty()
            && self.shared.runtime.block_on(async { select_ok(requests).await.is_ok() })
    }
}
