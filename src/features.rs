//! The features, and the one list that connects them with the node, the daemon, the client and the command line.
//!
//! A feature has one folder. A file that is named like a layer of the core holds the feature's part of that layer, and may
//! import what that layer may import. All other files are pure.
//!
//! | file | holds |
//! |---|---|
//! | `limits` | limits, each with its unit and reason |
//! | `api`, `calls` | requests and replies as plain data, and the table that pairs them |
//! | `store`, `node` | files, and the state that belongs to a [`Node`] |
//! | `network`, `dns`, `http`, `peers`, `daemon` | what runs in the daemon |
//! | `handlers` | the daemon's side of the calls |
//! | `client` | the methods of [`crate::client::Client`] |
//! | `cli`, `console`, `mcp` | commands, views and tools |
//!
//! `docs/development.md` describes how to add a command.

pub(crate) mod agents;
pub(crate) mod gateway;
pub(crate) mod music;
pub(crate) mod services;
pub(crate) mod sites;
pub(crate) mod system;
pub(crate) mod updates;

use std::{
    net::{SocketAddr, TcpListener},
    sync::{Arc, OnceLock},
};

use anyhow::Context as _;

pub(crate) use updates::daemon::start as start_updates;

use crate::{
    cli::context::{Context, commands},
    control::request::{Answer, Failure, Request},
    daemon::{
        api::{Api, session::running},
        handle::DaemonHandle,
        live_config::LiveConfig,
    },
    governance::Governance,
    http::Http,
    id::Id,
    network::Network,
    node::{Node, Progress},
    peers::{Shared, handle::PeersHandle},
    runtime::Spawner,
    store::Store,
};

// The commands of the features, each with its group in `djdns --help`.
commands! {
    pub(crate) enum Command {
        System(system::cli::System) in "Every day",
        Site(sites::cli::SiteCommand) in "Sites and services",
        #[command(visible_alias = "music")]
        Track(music::cli::Track) in "Music and agents",
        Share(services::cli::Share) in "Sites and services",
        Unshare(services::cli::Unshare) in "Sites and services",
        Pipe(services::cli::pipe::Pipe) in "Sites and services",
        Agent(agents::cli::Agent) in "Music and agents",
        #[command(hide = true)]
        Confine(agents::cli::confine::Confine),
    }
}

/// The types that features add to [`crate::client`].
pub(crate) mod client {
    pub use super::agents::client::{
        Agent, AgentOffer, AgentOptions, AgentProgram,
        messages::{AgentMessage, Delivery, DeliveryState, Mailbox},
        permissions::AgentPermissions,
        tasks::{Task, TaskInput, TaskOptions, TaskStatus},
    };
    pub use super::music::client as music;
    pub use super::services::client::{
        PipeReader, PipeWriter, ShareChange, ShareOptions, SharedService,
    };
    pub use super::sites::client::{
        LeftOut, LeftOutReason, PublishOptions, PublishedSite, Site, SiteList,
    };
    pub use super::system::client::{
        NameserverOptions, SystemChange, SystemOptions, SystemPlan,
        https::{HttpsOptions, HttpsStatus},
        record::FileState,
        show::{ChangedFile, ServiceStatus, SystemState, SystemStatus},
    };
    pub use super::updates::api::{NewSecret, UpdateSecret};
}

/// The state that features keep in a [`Node`].
pub(crate) struct State {
    agents: agents::node::AgentState,
    music: music::node::Library,
    pub(crate) services: services::node::SharedServices,
    sites: sites::node::SiteState,
    credentials: updates::node::credentials::Cached,
}

impl State {
    pub(crate) fn open(store: &Store) -> State {
        State {
            agents: Default::default(),
            music: Default::default(),
            services: services::node::SharedServices::open(store),
            sites: Default::default(),
            credentials: Default::default(),
        }
    }
}

/// Notifies the features that a page was stored, or removed if `page` is `None`. The node is locked meanwhile.
pub(crate) fn page_stored(node: &Node, id: &Id, page: Option<&Governance>) {
    node.note_site_change(*id);
    node.features.services.note_page(id, page);
}

/// Notifies the features that the node's beacon has changed.
pub(crate) fn beacon_changed(node: &Node) {
    // The cards of agents name the beacon.
    node.features.agents.mail.notify_one();
}

/// Notifies the features that the clock has jumped, while their timers stood still.
pub(crate) fn clock_jumped(node: &Node) {
    node.features.agents.wake();
}

/// The state that features keep in a [`DaemonHandle`].
#[derive(Default)]
pub(crate) struct DaemonState {
    https: OnceLock<gateway::daemon::https::Https>,
    sites: OnceLock<Arc<sites::daemon::Sites>>,
    streams: services::daemon::Streams,
}

/// The sockets of the features, and the addresses of DNS.
pub(crate) struct Sockets {
    pub players: Option<Http>,
    pub web: Vec<TcpListener>,
    pub dns: Vec<SocketAddr>,
}

/// Starts the features in the daemon. Their listeners serve until the result is dropped.
pub(crate) fn serve(
    runtime: &Spawner,
    node: &Arc<Node>,
    daemon: &Arc<DaemonHandle>,
    peers: &Arc<PeersHandle>,
    config: &Arc<LiveConfig>,
    Sockets { players, web, dns }: Sockets,
) -> anyhow::Result<impl Sized + use<>> {
    let _ = daemon.features.sites.set(sites::daemon::Sites::start(runtime, node, peers));
    let players =
        players.map(|http| music::daemon::serve(node, daemon, http, config.access.clone()));
    let players = players.transpose().context("serving content")?;
    let (gateway, web) = gateway::daemon::start(node, daemon, web, config.access.clone())
        .context("serving sites")?;
    let _ = daemon.features.https.set(gateway::daemon::https::Https::start(node, gateway));
    let launcher = agents::daemon::launch::Launcher { config: config.clone(), dns };
    runtime.spawn(agents::daemon::run(node.clone(), peers.clone(), launcher));
    Ok((players, web))
}

/// The state that features keep beside the peers.
#[derive(Default)]
pub(crate) struct PeerState {
    part_sources: sites::peers::PartSources,
}

/// Lets the features accept streams from peers.
pub(crate) fn accept_streams(node: &Arc<Node>, network: &Network) {
    network.set_service_host(Arc::new(services::peers::LocalPorts::new(node)));
}

/// Starts the tasks of the features that talk to peers.
pub(crate) fn start_peer_tasks(peers: &Arc<Shared>) {
    peers.runtime.spawn(peers.clone().exchange_mail());
}

/// The state that features keep for one client of the control socket.
pub(crate) struct Session {
    /// The user of the client, by number.
    pub user: u32,
    /// The pipe that the last request has opened.
    pub takeover: Option<services::api::Takeover>,
    importing: music::handlers::import::Importing,
}

impl Session {
    pub(crate) fn new(user: u32) -> Session {
        Session { user, takeover: None, importing: Default::default() }
    }
}

/// Handles a request that the core does not handle.
pub(crate) fn handle(
    api: Api<'_>,
    session: &mut Session,
    request: Request,
    progress: Progress,
) -> Result<Answer, Failure> {
    Ok(match request {
        Request::Agent(request) => {
            Answer::Agent(agents::handlers::handle(api.node, session.user, request)?)
        }
        Request::Content(request) => Answer::Content(music::handlers::handle(
            api,
            &mut session.importing,
            request,
            progress,
        )?),
        Request::Gateway { name } => {
            Answer::Gateway(gateway::handlers::report(api, name.as_ref())?)
        }
        Request::Https(request) => {
            let https = running(api)?.https();
            Answer::Https(https.map(|https| https.handle(api.node, request)).unwrap_or_default())
        }
        Request::Secret(request) => Answer::Secret(updates::handlers::handle(api, request)?),
        Request::Service(request) => {
            Answer::Services(services::handlers::handle(api, request, &mut session.takeover)?)
        }
        Request::Site(request) => Answer::Site(sites::handlers::handle(api, request)?),
        Request::WebNames => Answer::WebNames(gateway::handlers::links(api)),
        _ => return Err(Failure::refused("this version of djdns has no handler for the request")),
    })
}
