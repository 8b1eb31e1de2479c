//! Finds the member whose pass a request to the public gateway has.

use std::sync::Arc;

use hyper::HeaderMap;

use crate::{
    daemon::handle::DaemonHandle,
    features::gateway::{http::Holder, public::PublicSettings},
    id::Id,
    node::Node,
};

/// The passes of one gateway.
pub(crate) struct Passes {
    pub node: Arc<Node>,
    pub daemon: Arc<DaemonHandle>,
}

impl Passes {
    pub fn new(node: &Arc<Node>, daemon: &Arc<DaemonHandle>) -> Passes {
        Passes { node: node.clone(), daemon: daemon.clone() }
    }

    /// The member of `page` whose valid pass is among the cookies.
    pub async fn holder(&self, _: &PublicSettings, _: &HeaderMap, _page: Id) -> Option<Holder> {
        None
    }
}
