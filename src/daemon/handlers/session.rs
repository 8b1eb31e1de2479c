//! The session of one client: it passes each call to its handler, and keeps what lasts from one call to the next.

use std::sync::{Arc, LazyLock};

use djdns_os::{control_socket, users};

use super::{
    Api,
    hooks::HandlerHooks,
    registry::{CallContext, Handlers},
    session_state::SessionState,
};
use crate::{
    api::failure::Failure,
    control::{
        call::Call,
        greeting::Greeting,
        server::{Session, Takeover},
    },
    daemon::handle::DaemonHandle,
    hooks::Features,
    node::{Node, Progress},
};

/// The handlers of the core and of all features.
pub(super) static HANDLERS: LazyLock<Handlers> = LazyLock::new(|| {
    let mut handlers = Handlers::default();
    super::register(&mut handlers);
    Features::register_handlers(&mut handlers);
    handlers
});

/// A client's session with a node.
pub struct NodeSession {
    node: Arc<Node>,
    daemon: Option<Arc<DaemonHandle>>,
    state: SessionState,
}

impl NodeSession {
    /// A session for a client that has opened the data directory itself.
    pub fn offline(node: Arc<Node>) -> NodeSession {
        NodeSession::new(node, None)
    }

    pub(crate) fn new(node: Arc<Node>, daemon: Option<Arc<DaemonHandle>>) -> NodeSession {
        let mut state = SessionState::default();
        state.user = control_socket::user_number(users::real_id());
        NodeSession { node, daemon, state }
    }

    /// Executes a call of a client in this process.
    ///
    /// # Errors
    /// The failure of the call's handler.
    pub fn call<C: Call>(&mut self, call: C, progress: Progress) -> Result<C::Reply, Failure> {
        HANDLERS.handle(self.begin_call(progress), call).map(C::complete)
    }

    fn begin_call<'a>(&'a mut self, progress: Progress<'a>) -> CallContext<'a> {
        // Replies must cover whole pages, so a call waits for their logs.
        self.node.wait_until_loaded();

        let api = Api { node: &self.node, daemon: self.daemon.as_deref() };
        CallContext { node: api.node, api, session: &mut self.state, progress }
    }
}

impl Session for NodeSession {
    fn set_user(&mut self, user: u32) {
        self.state.user = user;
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
        HANDLERS.handle_encoded(self.begin_call(progress), name, arguments)
    }

    fn is_transferring(&self) -> bool {
        self.state.is_transferring()
    }

    fn takeover(&mut self) -> Option<Takeover> {
        self.state.takeover.take()
    }
}

#[cfg(test)]
pub(crate) use super::upload::import_and_report;
