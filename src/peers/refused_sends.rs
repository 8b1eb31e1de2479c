//! The problems of a node whose system refuses to send, or whose network drops large packets.
//!
//! Each report first repeats the send, so the problem ends as soon as sends work. A blocked remote address is no refusal while other
//! sends reach the internet.
//!
//! Other packets that are dropped silently, and errors of DNS-SD, cannot be noticed here.

use std::net::SocketAddr;

use djdns_api::problem::PeerProblem;
use djdns_os::refused_sends::SendRefusal;

use super::{PeersContext, lock};

impl PeersContext {
    /// The problem if the system refuses to send to a node, at an address that `is_meant` accepts.
    pub(super) fn refused_send_problem(
        &self,
        is_meant: impl Fn(SocketAddr) -> bool,
    ) -> Option<PeerProblem> {
        let SendRefusal { to, is_on_link, cause } = self.network()?.find_send_refusal(is_meant)?;
        Some(PeerProblem::SendsRefused { to, is_on_link, cause })
    }

    pub(super) fn narrow_path_problem(&self) -> Option<PeerProblem> {
        Some(PeerProblem::PacketsTooLarge { to: self.network()?.find_narrow_path()? })
    }

    /// The problem if the system refuses the broadcasts of discovery.
    pub(super) fn refused_broadcast_problem(&self) -> Option<PeerProblem> {
        let cause = lock(&self.discovery).as_ref()?.last_broadcast_refusal()?.cause;
        Some(PeerProblem::BroadcastsRefused { cause })
    }

    /// Why nodes are not reached. A refusal comes first, because another node cannot respond to what was never sent.
    pub(super) fn connectivity_problems(&self) -> Vec<PeerProblem> {
        if let Some(problem) =
            self.refused_send_problem(|_| true).or_else(|| self.narrow_path_problem())
        {
            return vec![problem];
        }

        let mut problems = super::cut_off::isolation_problems(self);
        if problems.is_empty() {
            problems.extend(self.unreachable_node_problem());
        }
        self.refused_broadcast_problem().into_iter().chain(problems).collect()
    }
}
