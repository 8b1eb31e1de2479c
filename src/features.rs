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
//! | `cli`, `console`, `console_server`, `mcp` | commands, views and tools |
//!
//! `docs/internals/development.md` describes how to add a command.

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

// The functions that only one feature has for the core.
pub(crate) use {
    gateway::{handlers::web_of, host::introduction_url},
    music::handlers::track_count,
    services::{handlers::restore_steps, share::Share},
    sites::store::published_files as saved_files,
    updates::daemon::start as start_updates,
};

use crate::{
    api::problem::Problem,
    cli::context::{Context, commands},
    config::{self, door::HttpListen},
    control::{
        request::{Answer, Failure, Request},
        server::Takeover,
    },
    daemon::{
        ServeOptions,
        api::{Api, session::running},
        handle::DaemonHandle,
        live_config::LiveConfig,
    },
    dns::Access,
    governance::Governance,
    http::Http,
    id::Id,
    mcp::tools::Tool,
    network::{Network, Peer},
    node::{Node, Progress},
    peers::{Shared, handle::PeersHandle},
    runtime::Spawner,
    store::Store,
};

// The commands of the features, each with its group in `djdns --help`.
commands! {
    pub(crate) enum Command {
        System(system::cli::System) in "This machine",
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

// The subcommands that features add to `djdns name`.
commands! {
    pub(crate) enum NameCommand {
        Secret(updates::cli::Secret),
        Secrets(updates::cli::Secrets),
        Revoke(updates::cli::Revoke),
    }
}

/// The tools that features add to `djdns mcp`.
pub(crate) const TOOLS: &[&[Tool]] = &[agents::mcp::TOOLS];

/// The views and parts of views that features add to the console.
pub(crate) mod console {
    pub(crate) use super::gateway::{
        api::WebLink,
        console::{gateway_port, open_link, web_row},
    };
    pub(crate) use super::music::console::{player::bar as player, proposed_album, view as music};
    pub(crate) use super::sites::{
        console::{DOWNLOAD as SITE_DOWNLOAD, versions_link, view as site_view},
        console_server::download as download_site,
    };
    pub(crate) use super::system::console_server::machine;
}

/// The functions with which features complete the review of a change.
pub(crate) mod review {
    pub(crate) use super::music::{
        handlers::review::of as music, text::describe as describe_music,
    };
    pub(crate) use super::sites::handlers::{compare_sites, preview_url, with_changed_files};
}

/// The plain data that features add to the core's replies.
pub(crate) mod data {
    pub(crate) use super::sites::hosts::{Excerpt, Hosts};
}

/// The types that features add to [`crate::client`].
pub(crate) mod client {
    pub use super::agents::client::{
        Agent, AgentOffer, AgentOptions, AgentProgram,
        messages::{AgentMessage, Delivery, DeliveryState, Mailbox},
        permissions::AgentPermissions,
        tasks::{Task, TaskInput, TaskOptions, TaskStatus},
    };
    pub(crate) use super::gateway::api::https::HttpsReport;
    pub use super::music::client as music;
    pub use super::services::client::{
        PipeReader, PipeWriter, ShareChange, ShareOptions, SharedService,
    };
    pub use super::services::share::Share;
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
    services: services::node::SharedServices,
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

/// The sockets of the features.
#[derive(Default)]
pub(crate) struct Sockets {
    players: Option<Http>,
    /// For the gateway's `NAME.localhost`.
    pub web: Vec<TcpListener>,
}

impl Sockets {
    /// Binds the sockets, and adds a note for each that is not available. `web` is the argument `--web`.
    pub(crate) fn bind(
        options: &ServeOptions,
        web: Option<HttpListen>,
        access: &Access,
        notes: &mut Vec<String>,
    ) -> anyhow::Result<Sockets> {
        let (players, note) = music::daemon::bind(options.config.content.door(), access);
        notes.extend(note);
        let web = config::web::addresses(web.or(config::web::load(&options.config)?), options.http);
        let (web, note) = gateway::daemon::bind(&web, access)?;
        notes.extend(note);
        Ok(Sockets { players, web })
    }
}

/// Starts the features in the daemon. Their listeners serve until the result is dropped. `dns` has the addresses of DNS.
pub(crate) fn serve(
    runtime: &Spawner,
    node: &Arc<Node>,
    daemon: &Arc<DaemonHandle>,
    peers: &Arc<PeersHandle>,
    config: &Arc<LiveConfig>,
    Sockets { players, web }: Sockets,
    dns: Vec<SocketAddr>,
) -> anyhow::Result<impl Sized + use<>> {
    let _ = daemon.features.sites.set(sites::daemon::Sites::start(runtime, node, peers));
    let players = players.map(|http| http.with_names(config.http_names.clone()));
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

/// The problems of the features, for `djdns status`, `/health` and the console.
pub(crate) fn problems(api: Api<'_>) -> Vec<Problem> {
    let mut problems = Vec::new();
    if let Some(sites) = api.daemon.and_then(DaemonHandle::sites) {
        problems.extend(sites::daemon::hosting::problems(sites));
    }
    problems.extend(services::handlers::problems(api));
    problems
}

/// The problems with the settings of features. They are listed earlier, near the problems with the core's settings.
pub(crate) fn setting_problems(api: Api<'_>) -> Vec<Problem> {
    agents::handlers::policy::problems(api.node)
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

/// Answers the request of a peer. `None` if it is for no feature, and `Some(None)` if the feature gives no answer.
pub(crate) fn answer_peer(node: &Node, peer: &Peer, request: &[u8]) -> Option<Option<Vec<u8>>> {
    let is_for_agents = agents::exchange::Request::is_one(request);
    is_for_agents.then(|| node.serve_agents(peer.key, peer.address.ip(), request))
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
    pub takeover: Option<Takeover>,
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
