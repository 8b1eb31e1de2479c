//! Lets released functions that take only a node find its daemon.
//!
//! The node stores the handle without knowing its type. New code takes an [`Api`] or a [`DaemonHandle`] instead.

use std::sync::Arc;

use super::{handle::DaemonHandle, handlers::Api};
use crate::node::Node;

/// Attaches a daemon to a node. Returns false if the node has a daemon already.
pub(super) fn attach_daemon(node: &Node, daemon: Arc<DaemonHandle>) -> bool {
    node.attached.set(Box::new(daemon)).is_ok()
}

/// The daemon that is attached to a node.
pub(super) fn find_daemon(node: &Node) -> Option<&Arc<DaemonHandle>> {
    node.attached.get()?.downcast_ref()
}

/// The API of a node, with its attached daemon if it has one.
pub(crate) fn api_for_node(node: &Node) -> Api<'_> {
    Api { node, daemon: find_daemon(node).map(Arc::as_ref) }
}

#[doc(hidden)]
impl Node {
    /// Attaches a daemon to this node. Returns false if the node has a daemon already.
    #[deprecated(note = "`daemon::serve` does this itself")]
    pub fn run(&self, running: DaemonHandle) -> bool {
        attach_daemon(self, Arc::new(running))
    }

    /// The daemon that serves this node, if any.
    #[deprecated(note = "use `djdns::client` to reach the daemon")]
    pub fn running(&self) -> Option<&DaemonHandle> {
        api_for_node(self).daemon
    }
}
