//! The listeners and tasks of features in the daemon.

use std::{
    any::Any,
    net::{IpAddr, SocketAddr, TcpListener},
    sync::Arc,
};

use anyhow::Context as _;
use djdns_dns::{Access, Answer, Query, View, service::SignedMessageHandler};
use djdns_http::{FeatureEndpoint, Http};
use djdns_os::runtime::Spawner;

use crate::{
    api::problem::{BindFailure, Problem},
    daemon::{
        ServeOptions,
        handle::{DaemonHandle, ListenerHooks},
        hooks::DaemonHooks,
        live_config::LiveConfig,
        ports::{FallbackPorts, ListenerTransport},
    },
    features::{
        agents, gateway, gateway::daemon::https::HttpsServer, music, services,
        sites::daemon::SiteManager, updates, web,
    },
    hooks::Features,
    node::Node,
    peers::handle::PeersHandle,
};

/// The sockets of the features.
#[derive(Default)]
pub(crate) struct FeatureSockets {
    players: Option<Http>,
    default_players: Option<BindFailure>,
    /// For the gateway's `NAME.localhost`.
    web: Vec<TcpListener>,
    public: Option<gateway::daemon::public::PublicBindResult>,
}

impl DaemonHooks for Features {
    type Sockets = FeatureSockets;

    fn web_addresses(sockets: &FeatureSockets) -> Vec<SocketAddr> {
        sockets.web.iter().flat_map(TcpListener::local_addr).collect()
    }

    fn bind_sockets(
        options: &ServeOptions,
        ports: &mut FallbackPorts,
        access: &Access,
        problems: &mut Vec<Problem>,
    ) -> anyhow::Result<Self::Sockets> {
        let players =
            music::daemon::bind_player_socket(options.config.content.door(), access, problems);
        let settings = &options.config.features;
        let configured = options.web.or(settings.web);
        let mut web = gateway::config::listen_addresses(configured, options.http);
        if configured.is_none() {
            web = ports
                .choose_addresses(gateway::config::SETTING_NAME, ListenerTransport::Tcp, &web)
                .unwrap_or(web);
        }
        let web = gateway::daemon::bind_listeners(&web, access, problems)?;
        let default_players = players.as_ref().err().cloned();
        let public = settings
            .public
            .as_ref()
            .map(|public| gateway::daemon::public::bind_listener(public, access))
            .transpose()?;
        Ok(FeatureSockets { players: players.ok().flatten(), default_players, web, public })
    }

    fn extend_listeners(
        runtime: &Spawner,
        node: &Arc<Node>,
    ) -> anyhow::Result<(Arc<dyn SignedMessageHandler>, Arc<dyn FeatureEndpoint>)> {
        let (dns, http) = updates::daemon::start_update_services(runtime, node)?;
        Ok((Arc::new(dns), Arc::new(http)))
    }

    fn serve(
        runtime: &Spawner,
        node: &Arc<Node>,
        daemon: &Arc<DaemonHandle>,
        peers: &Arc<PeersHandle>,
        config: &Arc<LiveConfig>,
        sockets: Self::Sockets,
        dns: Vec<SocketAddr>,
    ) -> anyhow::Result<Box<dyn Any>> {
        let FeatureSockets { players, default_players, web, public } = sockets;

        let _ = daemon
            .features
            .cell::<Arc<SiteManager>>()
            .set(SiteManager::start(runtime, node, peers));

        if let Some(failure) = default_players {
            let _ = daemon.features.cell().set(music::handlers::DefaultAddressBindError(failure));
        }
        let players = players.map(|http| http.with_proxy_names(config.http_names.clone()));
        let players = players
            .map(|http| music::daemon::serve_players(node, daemon, http, config.access.clone()));
        let players = players.transpose().context("serving content")?;

        let (gateway, web) =
            gateway::daemon::start_gateway(node, daemon, web, config.access.clone())
                .context("serving sites")?;
        let public = public.map(|socket| {
            gateway::daemon::public::start_listener(
                node,
                daemon,
                &gateway,
                socket,
                config.access.clone(),
            )
        });
        let public = public.transpose().context("serving the public gateway")?;
        let _ = daemon.features.cell::<HttpsServer>().set(HttpsServer::start(node, gateway));
        runtime.spawn(gateway::daemon::https::wait_for_address(node.clone(), daemon.clone()));

        services::handlers::trials::start_trial_task(runtime, node, daemon);
        let launcher = agents::daemon::launch::TaskLauncher { config: config.clone(), dns };
        runtime.spawn(agents::daemon::run_task_loop(node.clone(), peers.clone(), launcher));
        Ok(Box::new((players, web, public)))
    }

    fn startup_message_lines(daemon: &DaemonHandle) -> Vec<String> {
        let url = daemon.web_address().map(|web| web::host::introduction_url(web.port()));
        Vec::from_iter(url.map(|url| format!("open: {url}")))
    }

    fn answer_query(view: &View, query: &Query<'_>, client: IpAddr) -> Option<Answer<'static>> {
        gateway::dns::gateway_answer(view, query, client)
    }
}

impl ListenerHooks for Features {
    fn listener_problems(daemon: &DaemonHandle) -> Vec<Problem> {
        daemon.https().iter().flat_map(|https| https.problems()).map(Problem::from).collect()
    }

    fn serves_https(daemon: &DaemonHandle) -> bool {
        daemon.https().is_some_and(HttpsServer::is_serving)
    }
}
