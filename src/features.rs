//! The features, and the one list that connects them with the node, the daemon, the client and the command line.
//!
//! A feature has one folder. A file that is named like a layer of the core holds the feature's part of that layer, and may
//! import what that layer may import. All other files are pure.
//!
//! | file | holds |
//! |---|---|
//! | `limits` | limits, each with its unit and reason |
//! | `api`, `calls` | requests and replies as plain data, and the table that pairs them |
//! | `text` | the sentences of failures and notes |
//! | `config` | settings |
//! | `store`, `node` | files, and the state that belongs to a [`Node`] |
//! | `network`, `dns`, `http`, `peers`, `daemon` | what runs in the daemon |
//! | `handlers` | the daemon's side of the calls |
//! | `client` | the methods of [`crate::client::Client`] |
//! | `cli`, `console`, `console_server`, `mcp` | commands, views and tools |
//!
//! The functions and tables here are hooks. Each is named for what the core needs, and calls the features that have a part in it.
//! `docs/internals/development.md` describes how to add a command.

pub(crate) mod agents;
pub(crate) mod gateway;
pub(crate) mod music;
pub(crate) mod services;
pub(crate) mod sites;
pub(crate) mod system;
pub(crate) mod updates;

use std::{
    collections::BTreeMap,
    io,
    net::{IpAddr, SocketAddr, TcpListener},
    path::{Path, PathBuf},
    sync::{Arc, Mutex, OnceLock},
};

use anyhow::Context as _;

use crate::{
    api::{
        problem::{BindFailure, Problem, ProblemKind, Remedy, RestoreStep},
        trace::Web,
    },
    cli::context::{Context, commands},
    client::{Result as ClientResult, status::UserStatus},
    config::{self, Config, ConfigError, SettingRow, door::HttpListen},
    control::{
        request::{Answer, Failure, Request},
        running::ContentStats,
        server::Takeover,
    },
    daemon::{
        ServeOptions,
        api::{Api, session::running},
        handle::DaemonHandle,
        live_config::LiveConfig,
    },
    dns::{
        self, Access, Query, View,
        query_name::QueryName,
        service::{Exchange, Parsed, Route, Taken},
        transfer::tsig::Signed,
    },
    governance::Governance,
    http::{Endpoint, Http},
    id::Id,
    key::{PublicKey, SecretKey},
    mcp::tools::Tool,
    network::{FeatureProtocol, Network, Peer, tls::CryptoError},
    node::{Node, Progress},
    page::{name::Name, record::RecordType},
    peers::{Shared, handle::PeersHandle},
    runtime::Spawner,
    store::{Store, StoreError},
    util::mutex::lock,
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
        Forward(services::cli::forward::Forward) in "Sites and services",
        Gateway(gateway::cli::Gateway) in "Sites and services",
        Agent(agents::cli::Agent) in "Music and agents",
        #[command(hide = true)]
        Confine(agents::cli::confine::Confine),
    }
}

impl Command {
    /// Whether it is usually run with sudo.
    pub(crate) fn needs_root(&self) -> bool {
        matches!(self, Command::System(_))
    }

    /// Whether another program runs it, so that it must not remind of votes or sign anything on the side.
    pub(crate) fn is_run_by_programs(&self) -> bool {
        matches!(self, Command::Confine(_) | Command::Pipe(_))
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
    use http_body_util::Full;
    use hyper::{Response, body::Bytes};
    use maud::{Markup, html};

    use super::{gateway, music, sites, system};
    use crate::{
        client::{Client, Result},
        console::{Console, FeatureView, Fields, Machine, OwnKey},
        console_server::submission::{Parsed, Submission},
        control::report::PageSummary,
        page::name::Name,
        text::review::Review,
    };
    pub(crate) use gateway::console::NameButtons;

    pub(crate) const VIEWS: &[FeatureView] =
        &[music::console::VIEW, sites::console::VIEW, gateway::console::passes::VIEW];
    pub(crate) const STYLES: &[&str] = &[music::console::STYLE];
    pub(crate) const SCRIPTS: &[&str] = &[music::console::SCRIPT];

    type Download = fn(&mut Client, &Fields) -> Result<Response<Full<Bytes>>>;

    /// The files that `djdns open` serves, by path.
    pub(crate) const DOWNLOADS: &[(&str, Download)] =
        &[(sites::console::DOWNLOAD, sites::console_server::download)];

    /// Parses a form of a feature's view.
    pub(crate) fn parse_action(form: &mut Submission<'_>) -> Parsed {
        gateway::console_server::parse(form)
    }

    /// The parts that stay when the view changes.
    pub(crate) fn below_every_view() -> Markup {
        music::console::player::bar()
    }

    /// The sections of the home view for these clubs, and a name of the first club that opens in a browser.
    pub(crate) fn home_sections(
        console: &mut Console<'_>,
        clubs: &[(&PageSummary, Vec<OwnKey>)],
    ) -> (Markup, Option<String>) {
        gateway::console::home_section(console, clubs)
    }

    /// The buttons beside the name of a club. `seats` are the user's keys in it.
    pub(crate) fn club_buttons(club: &PageSummary, seats: &[OwnKey]) -> Markup {
        gateway::console::add_site(club, seats)
    }

    /// For the explanation of a name: the card of its destination in a browser, and remarks below its records.
    pub(crate) fn explain(console: &mut Console<'_>, name: &Name) -> (Option<Markup>, Markup) {
        match console.client.web_of(name) {
            Some(web) => (Some(gateway::console::web_card(console, name, &web)), html! {}),
            None => (None, sites::console::kept_versions(console, name)),
        }
    }

    /// The parts of a proposal's card. `media` is the server of songs and pictures.
    pub(crate) fn proposal_parts(review: &Review, media: Option<&str>) -> Markup {
        html! {
            (music::console::proposed_albums(&review.albums, media))
            (sites::console::proposed(review))
        }
    }

    /// Whether programs on this machine use djdns, if that is known.
    pub(crate) fn this_machine(client: &mut Client) -> Option<Machine> {
        system::console_server::machine(client)
    }
}

/// The hooks with which features complete the review of a change.
pub(crate) mod review {
    use super::{Api, Governance, Name, music, sites};
    use crate::{
        api::{
            change::{Change, EntryChange, Operations},
            proposal::Proposal,
        },
        text::{
            review::Review,
            sentence::{Description, Text},
        },
    };

    /// Adds what the changed entries of a batch mean as a whole, such as albums.
    pub(crate) fn summarize(page: &Governance, entries: &[&EntryChange], into: &mut Operations) {
        into.music = music::handlers::review::of(page, entries);
    }

    /// Describes what [`summarize`] has added.
    pub(crate) fn describe(page: &Name, operations: &Operations) -> Description {
        music::text::describe(page, &operations.music)
    }

    /// The lines that the command line prints below the notes of a review.
    pub(crate) fn details(review: &Review) -> Vec<Text> {
        review.albums.iter().map(music::text::songs).collect()
    }

    /// The address at which a browser shows an open change of an entry.
    pub(crate) fn preview(api: Api<'_>, entry: &EntryChange) -> Option<String> {
        sites::handlers::entry_preview(api, entry)
    }

    /// Adds details that may take a moment to fetch, such as the changed files of a site.
    pub(crate) fn complete(api: Api<'_>, page: &Governance, changes: &mut [Change]) {
        sites::handlers::compare_sites(api, page, changes);
    }

    /// Does the same for the lines of open proposals, each with its page.
    pub(crate) fn complete_lines(api: Api<'_>, proposals: Vec<(&Governance, &mut Proposal)>) {
        sites::handlers::add_changed_files(api, proposals);
    }
}

/// The files that features have in a data directory.
pub(crate) mod files {
    use super::{agents, gateway, music, services, sites, updates};
    // For the released methods of `Store`, and for restores.
    pub(crate) use super::{
        agents::store::AGENTS, music::store::KEEPS, sites::store::SITE_VERSIONS,
    };
    use crate::{store::files::Declared, text::error::files::Consequences};

    pub(crate) const TABLES: &[&[Declared]] = &[
        updates::store::FILES,
        agents::store::FILES,
        music::store::FILES,
        services::store::FILES,
        sites::store::FILES,
        gateway::store::FILES,
    ];

    /// What the loss of each file means.
    pub(crate) const LOSSES: &[Consequences] = &[
        updates::text::FILE_LOSSES,
        agents::text::FILE_LOSSES,
        music::text::FILE_LOSSES,
        services::text::FILE_LOSSES,
        sites::text::FILE_LOSSES,
        gateway::text::FILE_LOSSES,
    ];
}

/// The plain data that features add to the core's replies.
pub(crate) mod data {
    pub use super::gateway::api::public::GatewayProblem;
    pub(crate) use super::music::api::review::{MusicChange, ProposedAlbum};
    pub(crate) use super::services::{share::Share, visit::ServiceFault};
    pub(crate) use super::sites::{
        SiteRefusal,
        api::SiteError,
        hosts::{Excerpt, Hosts},
    };
    pub use super::{
        gateway::api::https::HttpsProblem, music::api::MusicProblem, sites::api::MissingPart,
    };
}

/// The types that features add to [`crate::client`].
pub(crate) mod client {
    pub use super::agents::client::{
        Agent, AgentOffer, AgentOptions, AgentProgram,
        messages::{AgentMessage, Delivery, DeliveryState, Mailbox},
        permissions::AgentPermissions,
        tasks::{Task, TaskInput, TaskOptions, TaskStatus},
    };
    pub use super::data::{GatewayProblem, HttpsProblem, MissingPart, MusicProblem};
    pub(crate) use super::gateway::api::https::HttpsReport;
    pub use super::music::client as music;
    pub use super::services::client::{
        PipeReader, PipeWriter, ShareChange, ShareOptions, SharedService, forward::Forwarding,
    };
    pub use super::services::{
        share::{AdmittedGateway, Proxy, Share},
        url::{InvalidUrl, ServiceUrl},
        visit::{KnownApplication, Rejection, ServiceFault, Visit},
    };
    pub use super::sites::client::{
        LeftOut, LeftOutReason, PublishOptions, PublishedSite, Site, SiteList,
    };
    pub use super::system::api::{
        ChangedFile, FileState, HttpsStatus, ServiceStatus, SystemState, SystemStatus,
    };
    pub use super::system::client::{
        NameserverOptions, SystemChange, SystemOptions, SystemPlan, https::HttpsOptions,
    };
    pub use super::updates::api::{NewSecret, UpdateSecret};
}

/// The settings of features. They are no fields of [`Config`], which is released.
#[derive(Clone, Default)]
pub(crate) struct Settings {
    public: Option<gateway::public::PublicSettings>,
    sites: sites::config::SiteSettings,
    web: Option<HttpListen>,
}

impl Settings {
    /// Their names at the top of the file, and in `[content]`.
    pub(crate) const NAMES: &[&str] = &[gateway::config::NAME, gateway::config::public::SECTION];
    pub(crate) const GATEWAY_NAMES: &[&str] = &gateway::config::public::NAMES;
    pub(crate) const CONTENT_NAMES: &[&str] = &sites::config::NAMES;

    pub(crate) fn parse(text: &str) -> Result<Settings, toml::de::Error> {
        let sites = sites::config::SiteSettings::parse(text)?;
        Ok(Settings {
            public: gateway::config::public::parse(text)?,
            sites,
            web: gateway::config::parse(text)?,
        })
    }

    /// Reads them from the file of a configuration.
    pub(crate) fn load(config: &Config) -> Result<Settings, ConfigError> {
        config::file::load_settings(config, Settings::parse)
    }

    /// Applies them. Returns the names of the changes, for the message of a reload.
    pub(crate) fn apply(&self, node: &Node) -> Vec<&'static str> {
        let public = node.set_public_settings(self.public.as_ref()).then_some("gateway");
        // This also has the sites of a gateway's new pages fetched.
        let sites = node.set_site_settings(self.sites).then_some("the limits of sites");
        sites.into_iter().chain(public).collect()
    }

    /// The settings that have changed since the start, and need a restart.
    pub(crate) fn pending(&self, at_start: &Settings) -> Vec<&'static str> {
        let [now, before] = [self, at_start].map(|it| it.public.as_ref().map(|it| it.listen));
        let web = (self.web != at_start.web).then_some(gateway::config::NAME);
        web.into_iter().chain((now != before).then_some("gateway.listen")).collect()
    }

    /// The rows of [`Settings::NAMES`].
    pub(crate) fn rows(&self, config: &Config) -> Vec<SettingRow> {
        vec![gateway::config::row(self.web, config.http.unwrap_or_default())]
    }

    /// The rows of [`Settings::CONTENT_NAMES`], and of the features' own sections.
    pub(crate) fn content_rows(&self) -> Vec<SettingRow> {
        let public = gateway::config::public::rows(self.public.as_ref());
        self.sites.rows().into_iter().chain(public).collect()
    }
}

/// The state that features keep in a [`Node`].
pub(crate) struct State {
    agents: agents::node::AgentState,
    gateway: gateway::node::GatewayState,
    music: music::node::Library,
    services: services::node::SharedServices,
    sites: sites::node::SiteState,
    credentials: updates::node::credentials::Cached,
    /// The tasks whose last run failed.
    failures: Mutex<BTreeMap<&'static str, Problem>>,
}

impl State {
    pub(crate) fn open(store: &Store) -> State {
        State {
            agents: Default::default(),
            gateway: Default::default(),
            music: Default::default(),
            services: services::node::SharedServices::open(store),
            sites: Default::default(),
            credentials: Default::default(),
            failures: Mutex::default(),
        }
    }
}

/// Notifies the features that a page was stored, or removed if `page` is `None`. The node is locked meanwhile.
pub(crate) fn page_stored(node: &Node, id: &Id, page: Option<&Governance>) {
    node.note_site_change(*id);
    node.features.services.note_page(id, page);
}

/// Notifies the features that a page was installed from a peer, or that the choice to hold it has changed. The node may be locked.
pub(crate) fn page_touched(node: &Node, id: Id) {
    node.note_site_change(id);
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

/// The paths in a data directory that a backup saves besides the declared files. A daemon may be running.
pub(crate) fn backup_paths(data_dir: &Path) -> Vec<String> {
    sites::store::backup_paths(data_dir)
}

/// Checks every byte of the file whose format is `Format::Mail`. Returns its length without a change that is being written.
pub(crate) fn verify_log(store: &Store) -> Result<u64, StoreError> {
    store.verify_mail()
}

/// The steps that are left after a restore.
pub(crate) fn restore_steps(api: Api<'_>) -> Vec<(RestoreStep, Remedy)> {
    services::handlers::restore_steps(api).collect()
}

/// The destination that a name opens in a browser.
pub(crate) fn destination(api: Api<'_>, name: &Name) -> Option<Web> {
    gateway::handlers::web_of(api, name)
}

/// Adds the numbers of the features.
pub(crate) fn complete_stats(node: &Node, stats: &mut ContentStats) {
    stats.tracks = music::handlers::track_count(node);
}

/// Whether [`answer_query`] may have an answer, so that the fast path has to leave the query alone. Runs for every query.
#[inline]
pub(crate) fn may_answer_query(
    view: &View,
    name: &QueryName,
    qtype: RecordType,
    client: IpAddr,
) -> bool {
    gateway::dns::may_lead_to_gateway(view, name, qtype, client)
}

/// An answer that replaces the answer of the pages to an unsigned query.
pub(crate) fn answer_query(
    view: &View,
    query: &Query<'_>,
    client: IpAddr,
) -> Option<dns::Answer<'static>> {
    gateway::dns::gateway_answer(view, query, client)
}

/// The state that features keep in a DNS [`dns::Service`], for updates and for messages with a TSIG signature.
#[derive(Clone, Default)]
pub(crate) struct DnsState {
    updates: Option<Arc<updates::dns::UpdateService>>,
}

impl DnsState {
    pub(crate) fn new(updates: updates::dns::UpdateService) -> DnsState {
        DnsState { updates: Some(Arc::new(updates)) }
    }

    /// Whether a feature verifies signatures.
    pub(crate) fn has_keys(&self) -> bool {
        self.updates.is_some()
    }

    /// Whether a signature names the key of a feature.
    pub(crate) fn knows_key(&self, signed: &Signed) -> bool {
        self.updates.as_ref().is_some_and(|updates| updates.knows(signed))
    }

    /// The time for the signatures of responses, in seconds since 1970 (UTC).
    pub(crate) fn now(&self) -> Option<u64> {
        self.updates.as_ref().map(|updates| updates.now())
    }

    /// Routes a message that has or needs a signature, and is not from a secondary.
    pub(crate) fn route(&self, taken: Taken, parsed: Parsed<'_>, exchange: &mut Exchange) -> Route {
        self.updates.as_ref().map_or(Route::Query, |updates| updates.route(taken, parsed, exchange))
    }

    /// The answer to an update from a secondary.
    pub(crate) fn refuse_update(
        &self,
        parsed: Parsed<'_>,
        client: dns::Client,
    ) -> dns::Answer<'static> {
        updates::dns::route::refuse_transfer_key(self.updates.as_deref(), parsed, client)
    }
}

/// Starts what the features add to the core's listeners for DNS and HTTP, before these listeners serve.
pub(crate) fn extend_listeners(
    runtime: &Spawner,
    node: &Arc<Node>,
) -> anyhow::Result<(DnsState, Arc<dyn Endpoint>)> {
    let (dns, http) = updates::daemon::start(runtime, node)?;
    Ok((DnsState::new(dns), Arc::new(http)))
}

/// Refuses to start a daemon for a data directory if a feature runs one for it.
pub(crate) fn check_may_serve(data_dir: &Path) -> ClientResult<()> {
    system::client::service::check_not_served(data_dir)
}

/// The problems of a node that only a command can find, because the search may take seconds.
pub(crate) fn machine_problems(data_dir: &Path) -> Option<Problem> {
    system::client::service::problem(data_dir)
}

/// Runs `serve` for `djdns serve --service DIR`.
pub(crate) fn run_service(
    dir: &Path,
    serve: impl FnOnce() -> ClientResult<()> + Send + 'static,
) -> ClientResult<()> {
    system::cli::runner::run_daemon(dir, serve)
}

/// Starts what only `djdns serve --service DIR` runs, until the result is dropped. `dns` has the addresses of DNS.
pub(crate) fn serve_for_service(
    node: &Arc<Node>,
    dns: &[SocketAddr],
    dir: PathBuf,
) -> io::Result<impl Sized + use<>> {
    system::daemon::Publisher::start(node.clone(), dns, dir.join(system::daemon::FILE))
}

/// The lines that features add to the greeting of `djdns serve`.
pub(crate) fn greeting(daemon: &DaemonHandle) -> Vec<String> {
    let url = daemon.web().map(|web| gateway::host::introduction_url(web.port()));
    Vec::from_iter(url.map(|url| format!("open: {url}")))
}

/// A function that returns the address to which notices about a club link.
pub(crate) fn club_links(
    client: &mut crate::client::Client,
) -> impl Fn(&Id) -> Option<String> + use<> {
    let scope = client.gateway_scope();
    move |club| {
        let scope = scope.as_ref().filter(|scope| scope.pages.contains(club))?;
        Some(gateway::public::start_url(&scope.domain))
    }
}

/// The rows that features add to `djdns status`, each with its label.
pub(crate) fn status_rows(status: &UserStatus) -> Vec<(&'static str, String)> {
    gateway::text::status_rows(status.web, status.https.as_ref())
}

/// The state that features keep in a [`DaemonHandle`].
#[derive(Default)]
pub(crate) struct DaemonState {
    /// The address at which the gateway serves `NAME.localhost`.
    web: OnceLock<SocketAddr>,
    https: OnceLock<gateway::daemon::https::Https>,
    /// The address of the public gateway, if the daemon was started with one.
    public: OnceLock<Result<SocketAddr, BindFailure>>,
    /// Why the default address for players is not bound.
    default_players: OnceLock<BindFailure>,
    sites: OnceLock<Arc<sites::daemon::Sites>>,
    streams: services::daemon::Streams,
}

/// The sockets of the features.
#[derive(Default)]
pub(crate) struct Sockets {
    players: Option<Http>,
    default_players: Option<BindFailure>,
    /// For the gateway's `NAME.localhost`.
    pub web: Vec<TcpListener>,
    public: Option<gateway::daemon::public::Socket>,
}

impl Sockets {
    /// Binds the sockets, and adds a problem for each that is not available. `web` is the argument `--web`.
    pub(crate) fn bind(
        options: &ServeOptions,
        web: Option<HttpListen>,
        access: &Access,
        problems: &mut Vec<Problem>,
    ) -> anyhow::Result<Sockets> {
        let players = music::daemon::bind(options.config.content.door(), access, problems);
        let settings = Settings::load(&options.config)?;
        let web = gateway::config::addresses(web.or(settings.web), options.http);
        let web = gateway::daemon::bind(&web, access, problems)?;
        let default_players = players.as_ref().err().cloned();
        let public =
            settings.public.map(|it| gateway::daemon::public::bind(&it, access)).transpose()?;
        Ok(Sockets { players: players.ok().flatten(), default_players, web, public })
    }
}

/// Starts the features in the daemon. Their listeners serve until the result is dropped. `dns` has the addresses of DNS.
pub(crate) fn serve(
    runtime: &Spawner,
    node: &Arc<Node>,
    daemon: &Arc<DaemonHandle>,
    peers: &Arc<PeersHandle>,
    config: &Arc<LiveConfig>,
    Sockets { players, default_players, web, public }: Sockets,
    dns: Vec<SocketAddr>,
) -> anyhow::Result<impl Sized + use<>> {
    let _ = daemon.features.sites.set(sites::daemon::Sites::start(runtime, node, peers));
    let _ = default_players.map(|failure| daemon.features.default_players.set(failure));
    let players = players.map(|http| http.with_names(config.http_names.clone()));
    let players =
        players.map(|http| music::daemon::serve(node, daemon, http, config.access.clone()));
    let players = players.transpose().context("serving content")?;
    let (gateway, web) = gateway::daemon::start(node, daemon, web, config.access.clone())
        .context("serving sites")?;
    let public = public.map(|socket| {
        gateway::daemon::public::start(node, daemon, &gateway, socket, config.access.clone())
    });
    let public = public.transpose().context("serving the public gateway")?;
    let _ = daemon.features.https.set(gateway::daemon::https::Https::start(node, gateway));
    runtime.spawn(gateway::daemon::https::wait_for_address(node.clone(), daemon.clone()));
    services::handlers::trials::start(runtime, node, daemon);
    let launcher = agents::daemon::launch::Launcher { config: config.clone(), dns };
    runtime.spawn(agents::daemon::run(node.clone(), peers.clone(), launcher));
    Ok((players, web, public))
}

/// The problems of the features, for `djdns status`, `/health` and the console.
pub(crate) fn problems(api: Api<'_>) -> Vec<Problem> {
    let mut problems = Vec::new();
    if let Some(sites) = api.daemon.and_then(DaemonHandle::sites) {
        problems.extend(sites::daemon::hosting::problems(sites));
    }
    problems.extend(services::handlers::problems(api));
    problems.extend(gateway::handlers::public::problems(api));
    problems.extend(music::handlers::problems(api));
    problems.extend(lock(&api.node.features.failures).values().cloned());
    problems
}

/// The problems of the features' listeners. They are listed with the problems of the core's listeners.
pub(crate) fn listener_problems(daemon: &DaemonHandle) -> Vec<Problem> {
    daemon.https().iter().flat_map(|https| https.problems()).map(Problem::from).collect()
}

/// Records the result of a feature's background task. A failure is a problem until the task succeeds.
pub(crate) fn record_result(node: &Node, task: &'static str, failure: Option<ProblemKind>) {
    let mut failures = lock(&node.features.failures);
    match failure {
        Some(kind) => failures.insert(task, Problem::new(kind)),
        None => failures.remove(task),
    };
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

/// The state that features keep in a [`Network`].
pub(crate) struct NetworkState {
    services: services::network::Services,
}

impl NetworkState {
    pub(crate) fn new(key: &SecretKey) -> Result<NetworkState, CryptoError> {
        Ok(NetworkState { services: services::network::Services::new(key)? })
    }

    /// The protocol of a handshake, if it is a feature's.
    pub(crate) fn protocol_for(
        &self,
        incoming: &quinn::Incoming,
        is_relayed: bool,
    ) -> Option<FeatureProtocol> {
        Some(FeatureProtocol {
            config: self.services.config_for(incoming, is_relayed)?,
            serve: |shared, connection, key, from| {
                Box::pin(services::network::visitors::serve(shared, connection, key, from))
            },
        })
    }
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
    peers.runtime.spawn(peers.clone().keep_copies());
    peers.runtime.spawn(peers.clone().exchange_mail());
}

/// Notifies the features that a peer has connected. It may wait for the disk.
pub(crate) fn peer_connected(peers: &Shared, peer: &PublicKey) {
    peers.met_for_agents(peer);
}

/// The pages that list a content, so that their hosts may have it.
pub(crate) fn pages_listing(node: &Node, content: &Id) -> Vec<Governance> {
    let (names, sites) = (node.pages_with_music(content), node.listed_sites());
    let has_site =
        |page: Id| sites.iter().any(|site| site.record.root == *content && site.page == page);
    let mut pages = node.pages();
    pages.retain(|held| names.contains(held.page().name()) || has_site(held.page().id()));
    pages
}

/// The size of a content of one piece that a feature stores outside the content store.
pub(crate) fn piece_size(node: &Node, root: &Id) -> Option<u32> {
    Some(node.site_store().find(root)?.size)
}

/// The bytes of such a content.
pub(crate) fn read_piece(node: &Node, root: Id, size: u32) -> Option<Vec<u8>> {
    node.read_site_part(&sites::Part { root, size })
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
            agents::handlers::fetch_page(api, &request)?;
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
        Request::GatewayScope => Answer::GatewayScope(api.node.gateway_scope()),
        Request::PublicGateway => Answer::PublicGateway(gateway::handlers::public::report(api)),
        Request::Secret(request) => Answer::Secret(updates::handlers::handle(api, request)?),
        Request::Service(request) => {
            Answer::Services(services::handlers::handle(api, request, &mut session.takeover)?)
        }
        Request::Site(request) => Answer::Site(sites::handlers::handle(api, request)?),
        Request::WebNames => Answer::WebNames(gateway::handlers::links(api)),
        _ => return Err(Failure::refused("this version of djdns has no handler for the request")),
    })
}
