//! The daemon: its sockets, its start and reload, and its background work.
//!
//! It never has an identity key, and neither answers a call nor makes a report.
//!
//! This file only connects the parts. [`djdns_dns`] answers queries, [`djdns_node`] holds the
//! pages, `djdns_peers` keeps them in sync, and a [`hooks::Reporter`] answers clients of the control socket.

#![warn(clippy::unwrap_used, unreachable_pub)]

use std::{
    io::{self, Write},
    net::{SocketAddr, UdpSocket},
    sync::{Arc, Mutex, OnceLock},
    time::Duration,
};

use anyhow::Context;
use djdns_api::{
    control::server,
    failure::Failure,
    problem::{DaemonProblem, Problem, ProblemArea},
    report::running::EncryptedDoors,
    status::NodeStatus,
    text::{
        error::daemon::{DEMO_ROOT_WARNING, describe_replaced_data_dir},
        problem,
    },
};
use djdns_base::{
    util::{mutex::lock, plural::join_displayed},
    wire::RelayLimits,
};
use djdns_config::{
    Config,
    connections::ConnectionSettings,
    content::Content,
    door::HttpListen,
    peers::{Contact, PeerListen},
    public_address::PublicAddress,
    streams::StreamSettings,
};
use djdns_dns::{Cookies, EncryptedListeners, Listeners, Places, Service, Upstream};
use djdns_network::NetworkError;
use djdns_node::{Node, limits::SEAL_LOOK_INTERVAL, retention};
use djdns_os::{
    clock, control_socket,
    interfaces::NetworkChanges,
    open_files, random,
    runtime::{SharedRuntime, Spawner, spawn_blocking},
    signals::{HangupHandler, SignalHandlers, SignalRequest},
};
use djdns_peers::{PeersService, handle::PeersHandle};
use djdns_store::disk::pending::DISK_CALLS;
use djdns_sync::Book;
use tokio::{
    runtime::Runtime,
    sync::Notify,
    task::JoinHandle,
    time::{sleep, timeout},
};

use crate::limits::{
    CHECKPOINT_INTERVAL, DNS_CERTIFICATE_EARLY_CHECKS, DNS_CERTIFICATE_EARLY_PAUSE,
    DNS_CERTIFICATE_LOOK,
};

pub mod block;
pub mod certificate;
pub mod follower;
pub mod handle;
pub mod hooks;
mod hourly_counts;
pub mod hours;
mod http;
pub mod limits;
pub mod live_config;
pub mod log_buffer;
mod log_file;
pub mod log_output;
mod output_queue;
pub mod ports;
pub mod probe;
mod routes;
mod secondaries;
pub mod sockets;
pub mod systemd;
mod unused_settings;

use certificate::Certificate;
use handle::DaemonHandle;
use live_config::LiveConfig;
use log_buffer::LogBuffer;
use sockets::BoundSockets;
use systemd::notify;

/// The arguments and settings of `djdns serve`.
#[derive(Clone, Debug)]
pub struct ServeOptions {
    /// Addresses for plain DNS. If empty: port 53 of both loopback addresses, or 127.0.0.1:5300.
    pub dns: Vec<SocketAddr>,
    /// Addresses for DNS over TLS, HTTPS and QUIC.
    pub encrypted: Places,
    /// Upstream resolvers for names outside the pages. If empty, `config` decides.
    pub upstreams: Vec<Upstream>,
    /// The address for HTTP.
    pub http: HttpListen,
    /// The value of `--web`, which replaces the setting.
    pub web: Option<HttpListen>,
    /// The addresses for peers.
    pub listen: PeerListen,
    /// The value of `--public-address`, which replaces the setting.
    pub public_address: Option<PublicAddress>,
    /// Peers to connect to, besides those of `config` and those found automatically.
    pub peers: Vec<Contact>,
    /// The configuration. Its `dns` is already part of the field `dns`.
    pub config: Config,
    /// Whether a service manager runs the daemon, which then keeps its last good configuration.
    pub is_service: bool,
    /// Prints nothing on standard output.
    pub quiet: bool,
    /// The newest log lines, for `djdns logs`.
    pub recent: LogBuffer,
}

/// The DNS runtime and the SIGHUP handler, created before pages are loaded. Loading takes seconds
/// for large pages.
pub struct Startup {
    runtime: Runtime,
    hangup: HangupHandler,
    pub daemon: DaemonSlot,
}

/// Gets the daemon once it answers DNS.
pub type DaemonSlot = Arc<OnceLock<Arc<DaemonHandle>>>;

impl Startup {
    /// Creates the runtime and handles SIGHUP from here on. A reload requested early runs once
    /// everything serves.
    ///
    /// # Errors
    /// The system's.
    pub fn begin() -> anyhow::Result<Startup> {
        // Neither the runtime nor the handler starts a thread.
        let mut builder = tokio::runtime::Builder::new_current_thread();
        let runtime = builder.thread_name("dns").enable_all().build();
        let runtime = runtime.context("starting the DNS runtime")?;
        let hangup = {
            let _context = runtime.enter();
            HangupHandler::listen().context("listening for signals")?
        };
        Ok(Startup { runtime, hangup, daemon: DaemonSlot::default() })
    }
}

/// Serves the node until SIGINT or SIGTERM, on the sockets that [`sockets::bind_all`] bound.
///
/// # Errors
/// When the sockets cannot be served, or the control socket cannot be made.
pub fn serve_until_shutdown(
    node: &Arc<Node>,
    mut bound: BoundSockets,
    options: &ServeOptions,
    reporter: Arc<dyn hooks::Reporter>,
    Startup { runtime, hangup, daemon: slot }: Startup,
) -> anyhow::Result<()> {
    node.set_content_max(options.config.content.bytes_max());
    // The number of accepted connections depends on this limit.
    open_files::allow_enough();
    let control = server::bind(node.data_dir()).with_context(|| {
        let path = djdns_api::control::socket_path(node.data_dir());
        format!(
            "cannot create the control socket {}, by which commands reach the daemon",
            path.display()
        )
    })?;
    let shared_runtime = SharedRuntime::start().context("starting the shared runtime")?;
    let shared = shared_runtime.spawner();
    let network = NetworkChanges::subscribe(shared);
    let mut setup = PeerSetup::new(node, &mut bound, options, network.clone());
    let may_fetch = setup.is_some();
    if setup.as_ref().is_some_and(PeerSetup::has_known_peers) {
        node.start_seal_delay();
        node.record_has_had_peer();
    }
    node.clear_doubts_if_always_alone();
    let peers = Arc::new(PeersHandle::default());
    // Peers start only after the logs are loaded, so that they get complete answers about pages.
    if !node.is_loading() {
        bound.problems.extend(start_peers(shared, node, setup.take(), &peers));
    }
    let started_peers = peers.clone();
    let served = runtime.block_on(async {
        bound.print_notices(options);
        let problems = bound.problems;
        let http = bound.http;
        let sockets = bound.features;
        let web_addresses: Vec<SocketAddr> =
            sockets.iter().flat_map(|sockets| sockets.web_addresses()).collect();
        let (listeners, certificate) =
            add_certificate(node, bound.listeners, bound.encrypted, options)?;
        let addresses = listeners.addresses();
        let dns_addresses = listeners.doors();
        let config = Arc::new(LiveConfig::new(
            node,
            options,
            &dns_addresses,
            &web_addresses,
            certificate.clone(),
            shared,
        )?);
        routes::watch_routes(config.clone(), network.clone(), shared);
        let forward = config.forward.clone();
        let resolver = Arc::new(forward.clone());
        let runtime = runtime.handle().clone();
        started_peers
            .set_bootstrap_resolver(djdns_peers::dht::BootstrapResolver { resolver, runtime });
        let recent = options.recent.clone();
        let daemon = Arc::new(
            DaemonHandle::new(
                node.feature_list(),
                addresses.clone(),
                forward.clone(),
                recent,
                started_peers.clone(),
            )
            .with_runtime(shared),
        );
        daemon.add_socket_problems(problems);
        daemon.set_certificate(certificate.clone());
        daemon.set_mirrors(config.transfers.notifier.clone());
        daemon.set_blocker(config.blocker.clone());
        let reloaded = Arc::downgrade(&config);
        daemon.set_reloader(Box::new(move || {
            if let Some(config) = reloaded.upgrade() {
                reload_config(&config);
            }
        }));
        let mut extensions = hooks::ListenerExtensions::default();
        for feature in hooks::features(node.feature_list()) {
            feature.extend_listeners(shared, node, &mut extensions)?;
        }
        let mut service = Service::new(node.view().clone(), Some(Arc::new(forward)))
            .with_cookies(Cookies::new(random::bytes(), clock::now))
            .with_access(config.access.clone())
            .with_transfers(config.transfers.notifier.transfers.clone())
            .with_witness(daemon.witness.clone());
        if let Some(handler) = extensions.signed_handler {
            service = service.with_signed_handler(handler);
        }
        if let Some(answer) = extensions.answer_override {
            service = service.with_answer_override(answer);
        }
        if may_fetch {
            service = service.with_fetch(started_peers.clone());
        }
        let serving = listeners.serve(&service).context("serving DNS")?;
        slot.get_or_init(|| daemon.clone());
        hours::sample_counters_hourly(node, &daemon);
        config.set_daemon(daemon.clone());
        config.clone().watch_system_changes(shared);
        config.transfers.clone().spawn_tasks(shared, started_peers.clone());
        let parts = hooks::DaemonParts {
            runtime: shared,
            node,
            daemon: &daemon,
            peers: &started_peers,
            config: &config,
            dns: &addresses,
        };
        let _features = hooks::start_features(&parts, sockets)?;
        let mut http = http.map(|http| http.with_proxy_names(config.http_names.clone()));
        if let Some(endpoint) = extensions.endpoint {
            http = http.map(|http| http.with_endpoint(endpoint));
        }
        let source = reporter.provide_status(node.clone(), daemon.clone());
        let http = http.map(|http| http::serve(&daemon, http, config.access.clone(), source));
        let _http = http.transpose().context("serving HTTP")?;
        let served = node.clone();
        let serving_daemon = daemon.clone();
        let sessions = reporter.clone();
        let new_session = move || sessions.open_session(served.clone(), serving_daemon.clone());
        // Signals are handled before the first greeting, because a client may stop the daemon at once.
        let mut signals = SignalHandlers::listen(hangup).context("listening for signals")?;
        DISK_CALLS.start_timing(clock::monotonic_now);
        server::start(shared, control, new_session).context("serving the control socket")?;
        shared.spawn(follower::keep_names_current(node.clone(), started_peers.clone(), network));
        let dir_replaced = Arc::new(Notify::new());
        shared.spawn(seal_when_due(node.clone(), dir_replaced.clone()));
        let loaded = node.clone();
        let notified = daemon.clone();
        std::thread::spawn(move || load_in_background(&loaded, &notified, setup, &started_peers));
        if let Some(certificate) = &certificate {
            shared.spawn(maintain_certificate(config.clone(), certificate.clone()));
        }
        // The status reads files, and standard output may be blocked. This thread answers TCP.
        let announced = node.clone();
        let dns = addresses.clone();
        let quiet = options.quiet;
        shared.spawn_blocking(move || {
            print_dns_addresses(&*reporter, &announced, &daemon, &dns, quiet);
        });
        let status = format!("answering DNS on {}", join_displayed(&addresses, " and "));
        notify::report_ready(&status);
        let applied = config.clone();
        shared.spawn_blocking(move || applied.save_as_last_good());
        let watched = tokio::spawn(notify::run_watchdog(addresses));
        let mut outcome = anyhow::Ok(());
        loop {
            let request = tokio::select! {
                request = signals.next() => request,
                () = dir_replaced.notified() => {
                    // A failure makes a service manager start the daemon again, on the directory that is there now.
                    outcome = Err(Failure::refused(describe_replaced_data_dir(node.data_dir())).into());
                    break;
                }
            };
            if request != SignalRequest::Reload {
                break;
            }

            notify::report_reloading();
            let config = config.clone();
            // Files may be slow. Neither queries nor a stop signal wait for them.
            let result = shared.spawn_blocking(move || reload_config(&config));
            tokio::select! {
                done = result => {
                    notify::report_ready(&format!("{status}; {}", done.unwrap_or_default()));
                }
                () = signals.stop() => break,
            }
        }
        tracing::info!("stopping");
        notify::report_stopping();
        watched.abort();
        serving.shutdown().await;
        if node.store.check_same_dir().is_ok() {
            control_socket::remove(&djdns_api::control::socket_path(node.data_dir()));
        }
        outcome
    });
    notify::flush();
    peers.get().inspect(|peers| peers.stop());
    drop(shared_runtime);
    node.store.save_pending();
    node.flush_round_messages();
    // Does not wait for a file or log that is still being read.
    runtime.shutdown_background();
    if !node.is_loading() {
        node.keep_images();
    }
    served
}

/// Loads the logs of pages that are served from their images.
///
/// Then it starts the peers and writes missing images. Its thread runs at low priority, so that queries are answered first.
fn load_in_background(
    node: &Arc<Node>,
    daemon: &DaemonHandle,
    setup: Option<PeerSetup>,
    peers: &PeersHandle,
) {
    if node.is_loading() {
        tracing::info!(
            "large pages are still loading; until then, queries are answered from a saved copy of their records"
        );
        let reading = node.clone();
        let read = std::thread::spawn(move || {
            server::step_back();
            reading.finish_loading(&mut |_, _, _| {});
        });
        let _ = read.join();
        tracing::info!("all pages are fully loaded from disk");
        // Starts from a thread of normal priority, which its threads inherit.
        if let Some(problem) = start_peers(daemon.runtime(), node, setup, peers) {
            tracing::warn!("{problem}");
            daemon.add_socket_problems(vec![problem]);
        }
    }
    server::step_back();
    let sizes = Arc::new(Mutex::new(node.log_sizes()));
    node.keep_images();
    let node = node.clone();
    let maintain_files = move || {
        server::step_back();
        node.renew_checkpoints(&mut lock(&sizes));
        node.check_files();
    };
    daemon.runtime().spawn(async move {
        loop {
            sleep(CHECKPOINT_INTERVAL).await;
            // A thread of the pool would keep the low priority. Without a thread, the next interval tries again.
            let _ = std::thread::Builder::new().spawn(maintain_files.clone());
        }
    });
}

/// Adds a certificate to the encrypted listeners, if there are any.
fn add_certificate(
    node: &Node,
    listeners: Listeners,
    encrypted: EncryptedListeners,
    options: &ServeOptions,
) -> anyhow::Result<(Listeners, Option<Arc<Certificate>>)> {
    let places = encrypted.places();
    if places.is_empty() {
        return Ok((listeners, None));
    }
    let files = options.config.tls_files();
    let certificate = Certificate::begin(node.data_dir(), places, files.as_ref(), clock::now())
        .context("DoT, DoH and DoQ need a certificate")?;
    let listeners = listeners.with_encrypted(encrypted, certificate.tls());
    Ok((listeners, Some(Arc::new(certificate))))
}

/// Renews the certificate, or reads it again, at intervals.
///
/// A machine without a clock battery gets the time soon after its start, and not every system reports that. So the date is
/// watched closely at first.
async fn maintain_certificate(config: Arc<LiveConfig>, certificate: Arc<Certificate>) {
    let is_valid = || certificate.shown().is_valid(clock::wall_clock_now());
    let mut early_checks = DNS_CERTIFICATE_EARLY_CHECKS;
    let mut was_valid = true;
    loop {
        if early_checks == 0 {
            sleep(DNS_CERTIFICATE_LOOK).await;
        } else {
            early_checks -= 1;
            sleep(DNS_CERTIFICATE_EARLY_PAUSE).await;
            if !std::mem::replace(&mut was_valid, is_valid()) || was_valid {
                continue;
            }
        }
        let config = config.clone();
        let _ = spawn_blocking(move || config.renew_certificate()).await;
    }
}

/// The sockets and options for peers.
struct PeerSetup {
    sockets: Vec<UdpSocket>,
    /// Peers known from earlier runs.
    known: Book,
    options: djdns_peers::PeersOptions,
    public_address: Option<PublicAddress>,
    content: Content,
    relay: Option<RelayLimits>,
    streams: StreamSettings,
    connections: ConnectionSettings,
    network_changes: NetworkChanges,
}

impl PeerSetup {
    /// Returns `None` if there is no socket for peers.
    fn new(
        node: &Node,
        bound: &mut BoundSockets,
        options: &ServeOptions,
        network_changes: NetworkChanges,
    ) -> Option<PeerSetup> {
        let sockets = std::mem::take(&mut bound.peers);
        if sockets.is_empty() {
            return None;
        }
        let Config { peers: chosen, content, .. } = &options.config;
        let content = content.clone();
        let public_address =
            options.public_address.as_ref().or(chosen.public_address.as_ref()).cloned();
        let options = djdns_peers::PeersOptions {
            contacts: live_config::merge_configured_peers(&options.peers, &options.config),
            lan: chosen.lan.unwrap_or_default(),
            port_mapping: chosen
                .port_mapping
                .unwrap_or(true)
                .then(djdns_network::upnp::Routers::default),
            asked_max: retention::QUERIED_PAGE_LIMITS,
            dht: djdns_peers::dht::DhtSettings::from_config(chosen)
                .map(|dht| dht.with_fallback_port(bound.dht_port)),
        };
        Some(PeerSetup {
            sockets,
            known: djdns_peers::load_address_book(node),
            options,
            public_address,
            content,
            relay: chosen.relay_limits(),
            streams: chosen.streams(),
            connections: chosen.connections(),
            network_changes,
        })
    }

    /// Whether there are peers to sync with before this node seals (S5).
    fn has_known_peers(&self) -> bool {
        !self.options.contacts.is_empty() || !self.known.is_empty()
    }
}

/// Starts the peers, if there are sockets for them. Returns the problem if that fails.
fn start_peers(
    runtime: &Spawner,
    node: &Arc<Node>,
    setup: Option<PeerSetup>,
    peers: &PeersHandle,
) -> Option<Problem> {
    let start = |setup| {
        let PeerSetup {
            sockets,
            known,
            options,
            public_address,
            content,
            relay,
            streams,
            connections,
            network_changes,
        } = setup;
        let peers = PeersService::start(
            runtime,
            node,
            sockets,
            known,
            options,
            connections,
            network_changes,
        )?;
        peers.set_public_address(public_address);
        peers.transfers().set_rates(content.rates());
        peers.set_relay_limits(relay);
        peers.set_stream_settings(streams);
        Ok::<_, NetworkError>(peers)
    };
    let started = setup.map(start).transpose();
    let (found, fault) = match started {
        Ok(found) => (found, None),
        Err(error) => (None, Some(anyhow::Error::from(error))),
    };
    peers.set(found);
    fault.map(|fault| DaemonProblem::NoPeers { cause: format!("{fault:#}") }.into())
}

/// Reloads the configuration. Returns the result as a sentence for the service manager.
fn reload_config(config: &LiveConfig) -> String {
    let _reloading = lock(&config.reloading);
    let (result, refused) = match config.reload() {
        Ok(reloaded) => {
            config.save_as_last_good();
            match reloaded.restart.is_empty() {
                true => tracing::info!("configuration reloaded: {reloaded}"),
                false => tracing::warn!("configuration reloaded: {reloaded}"),
            }
            (format!("reloaded, {reloaded}"), None)
        }
        Err(refusal) => {
            tracing::error!("configuration not reloaded: {refusal}");
            let problem = config.rejected_config_problem(refusal.to_config_fault());
            (format!("configuration not reloaded: {refusal}"), Some(problem))
        }
    };
    config.record_reload_problem(refused);
    result
}

/// Seals due pages at the beginning of each second, so that all nodes of a page begin together. It skips the seconds
/// in which nothing is due and nothing has changed. It also lets the records of changed pages follow their logs.
///
/// It ends, and notifies `dir_replaced`, when the data directory is no longer at its path.
async fn seal_when_due(node: Arc<Node>, dir_replaced: Arc<Notify>) {
    let sealing = node.clone();
    let seal = move || {
        sealing.store.check_same_dir().ok()?;
        sealing.store.save_pending();
        Node::shorten_due_logs(&sealing);
        let next = sealing.run_due_seals();
        djdns_node::submit::held_ballots::release_due(&sealing);
        Some(next)
    };
    let mut extending: Option<JoinHandle<()>> = None;
    while let Ok(next) = spawn_blocking(seal.clone()).await {
        let Some(next) = next else { return dir_replaced.notify_one() };

        // No seal waits for the records, which take seconds after a large batch.
        if node.has_changed_records() && extending.as_ref().is_none_or(JoinHandle::is_finished) {
            let node = node.clone();
            extending = Some(spawn_blocking(move || node.extend_changed_records()));
        }

        let rest =
            Duration::from_millis(next.0.saturating_mul(1000).saturating_sub(node.milliseconds()));
        // The clock may have been set back meanwhile.
        if timeout(rest.min(SEAL_LOOK_INTERVAL), node.alarm.wait()).await.is_ok() || rest.is_zero()
        {
            sleep(Duration::from_millis(1000 - node.milliseconds() % 1000)).await;
        }
    }
}

/// Logs and prints the addresses of DNS, with a command to try.
fn print_dns_addresses(
    reporter: &dyn hooks::Reporter,
    node: &Node,
    daemon: &DaemonHandle,
    addresses: &[SocketAddr],
    quiet: bool,
) {
    tracing::info!(dns = %join_displayed(addresses, " and "), "ready");
    let status = reporter.collect_status(node, daemon);
    if (!status.resolves && status.root().is_none()) || node.store.is_read_only() {
        tracing::warn!("{}", problem::summarize_health(&status.problems));
    }
    if quiet {
        if !djdns_base::IS_OPTIMISED {
            tracing::info!("{UNOPTIMISED_BUILD_NOTICE}");
        }
        return;
    }
    // Earlier warnings come first on a terminal.
    log_output::flush();
    let of_features = hooks::features(node.feature_list())
        .filter_map(|feature| feature.startup_message_line(daemon))
        .collect();
    // The reader of standard output may be gone. The daemon goes on.
    let _ =
        io::stdout().write_all(format_startup_message(&status, addresses, of_features).as_bytes());
}

const UNOPTIMISED_BUILD_NOTICE: &str =
    "This build is unoptimised and slow. For daily use, run `cargo install --locked --path .`";

/// The addresses of DNS over TLS, HTTPS and QUIC, and the certificate to trust.
fn describe_encrypted_doors(encrypted: &EncryptedDoors) -> Vec<String> {
    let ways: Vec<String> = encrypted
        .list_protocols()
        .map(|(way, places)| format!("{way} on {}", places.join(", ")))
        .collect();
    let EncryptedDoors { certificate, pin, own, .. } = encrypted;
    let trust = if *own { "clients must trust" } else { "with" };
    vec![format!("also {}", ways.join("; ")), format!("{trust} {certificate} (pin sha256 {pin})")]
}

fn format_startup_message(
    status: &NodeStatus,
    addresses: &[SocketAddr],
    of_features: Vec<String>,
) -> String {
    let mut lines = vec![format!(
        "djdns {} answers DNS on {}",
        status.version,
        join_displayed(addresses, " and ")
    )];
    if status.is_demonstration {
        lines.push(DEMO_ROOT_WARNING.to_owned());
    }
    lines.extend(status.encrypted.iter().flat_map(|doors| describe_encrypted_doors(doors)));
    let notices =
        problem::problems_in_areas(&status.problems, &[ProblemArea::Storage, ProblemArea::General]);
    lines.extend(notices.map(|notice| format!("note: {notice}")));
    if !djdns_base::IS_OPTIMISED {
        lines.push(UNOPTIMISED_BUILD_NOTICE.to_owned());
    }
    lines.extend(of_features);
    if let Some(address) = addresses.first() {
        let ip = address.ip();
        let port = address.port();
        let question = match status.anchors.first() {
            _ if status.is_demonstration => "brickwindows.ff.ct".to_owned(),
            Some((name, _)) => format!("{name} SOA"),
            None => "example.com".to_owned(),
        };
        lines.push(format!("try:  dig @{ip} -p {port} {question}"));
    }
    lines.join("\n") + "\n"
}
