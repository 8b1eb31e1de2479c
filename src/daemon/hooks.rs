//! What the start of a daemon needs from the handlers of calls, and from features.

use std::{any::Any, net::SocketAddr, sync::Arc};

use djdns_api::{control::server::Session, problem::Problem, status::NodeStatus};
use djdns_base::features::FeatureList;
use djdns_dns::{
    Access,
    service::{AnswerOverride, SignedMessageHandler},
};
use djdns_http::{FeatureEndpoint, StatusProvider};
use djdns_node::Node;
use djdns_os::runtime::Spawner;
use djdns_peers::handle::PeersHandle;

use super::{ServeOptions, handle::DaemonHandle, live_config::LiveConfig, ports::FallbackPorts};

/// Makes the reports of a daemon. The crate `handlers` implements it.
pub trait Reporter: Send + Sync {
    /// A session for one client of the control socket.
    fn open_session(&self, node: Arc<Node>, daemon: Arc<DaemonHandle>) -> Box<dyn Session>;

    /// The source of the status server's responses.
    fn provide_status(&self, node: Arc<Node>, daemon: Arc<DaemonHandle>)
    -> Arc<dyn StatusProvider>;

    fn collect_status(&self, node: &Node, daemon: &DaemonHandle) -> NodeStatus;
}

/// The part of a feature in the daemon. The methods are listed in the order in which the start calls them.
pub trait DaemonFeature: Sync {
    /// Binds the feature's sockets, and adds a problem for each that is not available.
    fn bind_sockets(
        &self,
        _options: &ServeOptions,
        _ports: &mut FallbackPorts,
        _access: &Access,
        _problems: &mut Vec<Problem>,
    ) -> anyhow::Result<Option<Box<dyn FeatureSockets>>> {
        Ok(None)
    }

    /// Starts what the feature adds to the core's listeners for DNS and HTTP, before these listeners serve.
    fn extend_listeners(
        &self,
        _runtime: &Spawner,
        _node: &Arc<Node>,
        _extensions: &mut ListenerExtensions,
    ) -> anyhow::Result<()> {
        Ok(())
    }

    /// Starts what the listeners of features need.
    fn start(&self, _parts: &DaemonParts<'_>) {}

    /// Starts the feature's tasks, when all listeners serve.
    fn start_tasks(&self, _parts: &DaemonParts<'_>) {}

    /// The line that the feature adds to the greeting of `djdns serve`.
    fn startup_message_line(&self, _daemon: &DaemonHandle) -> Option<String> {
        None
    }
}

/// The sockets of a feature, which are bound before the daemon drops its privileges.
pub trait FeatureSockets {
    /// The addresses at which browsers open `NAME.localhost`.
    fn web_addresses(&self) -> Vec<SocketAddr> {
        Vec::new()
    }

    /// Serves on the sockets until the result is dropped.
    fn serve(self: Box<Self>, parts: &DaemonParts<'_>) -> anyhow::Result<Box<dyn Any>>;
}

/// What features add to the core's listeners.
#[derive(Default)]
pub struct ListenerExtensions {
    /// Takes signed DNS messages.
    pub signed_handler: Option<Arc<dyn SignedMessageHandler>>,
    /// Replaces the answer of the pages to an unsigned query. It is a plain function, because each query calls it.
    pub answer_override: Option<AnswerOverride>,
    /// Takes the HTTP requests for its paths.
    pub endpoint: Option<Arc<dyn FeatureEndpoint>>,
}

/// The running daemon, as a feature gets it at the start.
pub struct DaemonParts<'a> {
    pub runtime: &'a Spawner,
    pub node: &'a Arc<Node>,
    pub daemon: &'a Arc<DaemonHandle>,
    pub peers: &'a Arc<PeersHandle>,
    pub config: &'a Arc<LiveConfig>,
    /// The addresses of DNS.
    pub dns: &'a [SocketAddr],
}

pub(super) fn features(list: FeatureList) -> impl Iterator<Item = &'static dyn DaemonFeature> {
    list.parts()
}

/// Starts all features. Their listeners serve until the result is dropped.
pub(super) fn start_features(
    parts: &DaemonParts<'_>,
    sockets: Vec<Box<dyn FeatureSockets>>,
) -> anyhow::Result<Vec<Box<dyn Any>>> {
    let list = parts.node.feature_list();
    features(list).for_each(|feature| feature.start(parts));
    let listeners =
        sockets.into_iter().map(|sockets| sockets.serve(parts)).collect::<anyhow::Result<_>>()?;
    features(list).for_each(|feature| feature.start_tasks(parts));
    Ok(listeners)
}
