//! What the start of a daemon needs from features.

use std::{
    any::Any,
    net::{IpAddr, SocketAddr},
    sync::Arc,
};

use djdns_dns::{Access, Answer, Query, View, service::SignedMessageHandler};
use djdns_http::FeatureEndpoint;
use djdns_os::runtime::Spawner;

use super::{ServeOptions, handle::DaemonHandle, live_config::LiveConfig, ports::FallbackPorts};
use crate::{api::problem::Problem, node::Node, peers::handle::PeersHandle};

/// Implemented by [`crate::hooks::Features`].
pub(crate) trait DaemonHooks {
    /// The sockets of the features.
    type Sockets: Default;

    /// The addresses at which browsers open `NAME.localhost`.
    fn web_addresses(sockets: &Self::Sockets) -> Vec<SocketAddr>;

    /// Binds the sockets, and adds a problem for each that is not available.
    fn bind_sockets(
        options: &ServeOptions,
        ports: &mut FallbackPorts,
        access: &Access,
        problems: &mut Vec<Problem>,
    ) -> anyhow::Result<Self::Sockets>;

    /// Starts what the features add to the core's listeners for DNS and HTTP, before these listeners serve.
    fn extend_listeners(
        runtime: &Spawner,
        node: &Arc<Node>,
    ) -> anyhow::Result<(Arc<dyn SignedMessageHandler>, Arc<dyn FeatureEndpoint>)>;

    /// Starts the features in the daemon. Their listeners serve until the result is dropped. `dns` has the addresses of DNS.
    fn serve(
        runtime: &Spawner,
        node: &Arc<Node>,
        daemon: &Arc<DaemonHandle>,
        peers: &Arc<PeersHandle>,
        config: &Arc<LiveConfig>,
        sockets: Self::Sockets,
        dns: Vec<SocketAddr>,
    ) -> anyhow::Result<Box<dyn Any>>;

    /// The lines that features add to the greeting of `djdns serve`.
    fn startup_message_lines(daemon: &DaemonHandle) -> Vec<String>;

    /// An answer that replaces the answer of the pages to an unsigned query.
    fn answer_query(view: &View, query: &Query<'_>, client: IpAddr) -> Option<Answer<'static>>;
}
