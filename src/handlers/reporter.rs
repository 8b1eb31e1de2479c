//! Gives a running daemon its handlers.

use std::sync::Arc;

use djdns_api::{control::server::Session, status::NodeStatus};
use djdns_daemon::{handle::DaemonHandle, hooks::Reporter};
use djdns_http::StatusProvider;
use djdns_node::Node;

use crate::{
    Api,
    session::NodeSession,
    status_server::{ConsoleHook, StatusSource},
};

/// Answers calls and the status server with the handlers of this crate and of the features.
pub struct NodeReporter {
    pub console: ConsoleHook,
}

impl Reporter for NodeReporter {
    fn open_session(&self, node: Arc<Node>, daemon: Arc<DaemonHandle>) -> Box<dyn Session> {
        Box::new(NodeSession::new(node, Some(daemon)))
    }

    fn provide_status(
        &self,
        node: Arc<Node>,
        daemon: Arc<DaemonHandle>,
    ) -> Arc<dyn StatusProvider> {
        Arc::new(StatusSource { node, daemon, console: self.console })
    }

    fn collect_status(&self, node: &Node, daemon: &DaemonHandle) -> NodeStatus {
        Api::new(node, daemon).node_status()
    }
}
