//! The session of one client: it passes each call to its handler, and keeps what lasts from one call to the next.

use std::{path::Path, sync::Arc};

use djdns_api::{
    control::{
        call::Call,
        greeting::Greeting,
        server::{Session, Takeover},
    },
    failure::Failure,
};
use djdns_base::features::FeatureList;
use djdns_config::Config;
use djdns_node::{Node, Progress, submit::held_ballots};
use djdns_os::{control_socket, users};

use super::{
    Api,
    registry::{CallContext, Handlers},
    session_state::SessionState,
};
use djdns_daemon::handle::DaemonHandle;

/// A client's session with a node.
pub struct NodeSession {
    node: Arc<Node>,
    daemon: Option<Arc<DaemonHandle>>,
    handlers: Arc<Handlers>,
    state: SessionState,
}

impl NodeSession {
    /// Opens the node of a data directory in this process. `holder` names the process in the directory's lock.
    ///
    /// It makes no seal that became due meanwhile. Otherwise every copy of a data directory that a command
    /// only reads would fork its pages.
    ///
    /// # Errors
    /// As [`Node::open`].
    pub fn open(
        features: FeatureList,
        dir: &Path,
        holder: &str,
        progress: Progress,
    ) -> anyhow::Result<NodeSession> {
        Node::open(features, dir, holder, progress).map(NodeSession::offline)
    }

    /// Applies the settings that matter to a node without a daemon.
    pub fn apply_settings(&self, config: &Config) {
        self.node.set_content_max(config.content.bytes_max());
        self.node.apply_feature_settings(config);
    }

    /// What the opening of the node has to tell the user. A call that needs a damaged page reports that itself.
    pub fn opening_notices(&self) -> Vec<String> {
        self.node.notices_except_damage()
    }

    /// A session with a node that no daemon serves.
    pub fn offline(node: Arc<Node>) -> NodeSession {
        NodeSession::new(node, None)
    }

    pub fn new(node: Arc<Node>, daemon: Option<Arc<DaemonHandle>>) -> NodeSession {
        let mut state = SessionState::default();
        state.user = control_socket::user_number(users::real_id());
        let handlers = node
            .extensions
            .cell()
            .get_or_init(|| Arc::new(Handlers::new(node.feature_list())))
            .clone();
        NodeSession { node, daemon, handlers, state }
    }

    /// The features of the node.
    pub fn feature_list(&self) -> FeatureList {
        self.node.feature_list()
    }

    /// Executes a call of a client in this process.
    ///
    /// # Errors
    /// The failure of the call's handler.
    pub fn call<C: Call>(&mut self, call: C, progress: Progress) -> Result<C::Reply, Failure> {
        self.handlers.clone().handle(self.begin_call(progress), call).map(C::complete)
    }

    fn begin_call<'a>(&'a mut self, progress: Progress<'a>) -> CallContext<'a> {
        // Replies must cover whole pages, so a call waits for their logs.
        self.node.wait_until_loaded();
        // A daemon does this after each change.
        if self.daemon.is_none() {
            held_ballots::release_due(&self.node);
        }

        let api = Api { node: &self.node, daemon: self.daemon.as_deref() };
        CallContext { node: api.node, api, session: &mut self.state, progress }
    }
}

impl Session for NodeSession {
    fn set_user(&mut self, user: u32) {
        self.state.user = user;
        self.state.may_read_queries = control_socket::is_operator(user);
    }

    fn greet(&self) -> Greeting {
        Greeting::new(self.daemon.as_ref().map_or_default(|daemon| daemon.dns.clone()))
    }

    fn handle(
        &mut self,
        name: &str,
        arguments: &[u8],
        progress: Progress,
    ) -> Result<Vec<u8>, Failure> {
        self.handlers.clone().handle_encoded(self.begin_call(progress), name, arguments)
    }

    fn is_transferring(&self) -> bool {
        self.state.is_transferring()
    }

    fn takeover(&mut self) -> Option<Takeover> {
        self.state.takeover.take()
    }
}

#[cfg(test)]
pub use super::upload::import_and_report;
