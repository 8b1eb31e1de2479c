//! Applies configuration changes while the daemon runs.
//!
//! SIGHUP reloads the configuration file, and the system's own files are watched. Settings are
//! swapped while queries are answered, so no socket is closed and no query lost. An invalid
//! configuration changes nothing.

use std::{
    env, fmt, fs,
    net::SocketAddr,
    path::Path,
    sync::{Arc, Mutex, MutexGuard, OnceLock},
};

use arc_swap::ArcSwap;
use djdns_api::{
    problem::{DaemonProblem, InternalProblem, Problem, ProblemKind},
    upstream::ResolverRequirements,
};
use djdns_base::util::mutex::lock;
use djdns_config::{
    Config, ConfigError,
    content::Content,
    dnssec, http_names, last_good,
    peers::{Contact, Peers},
    public_address::PublicAddress,
    settings::{Origin, Settings},
    system_dns, time_servers,
    transfer::TransferError,
    watch::{Change, ConfigWatcher, Watch},
};
use djdns_diagnostics::settings::ConfigFault;
use djdns_dns::{
    Access, Forward, Upstream,
    access::NoAccessList,
    forward::{Ambient, Roots, Rules, dnssec::ValidationSettings},
    upstream,
    view::SearchDomains,
};
use djdns_http::ProxyNames;
use djdns_node::Node;
use djdns_os::{
    clock, random,
    runtime::{Spawner, spawn_blocking},
};

use super::{
    ServeOptions,
    block::Blocker,
    certificate::{Certificate, CertificateFault},
    handle::DaemonHandle,
    secondaries::TransferService,
    unused_settings::StartupOptions,
};
use crate::limits::HOSTS_BLOCKING_READ_BYTES_MAX;

/// The configuration in force.
pub struct LiveConfig {
    pub(super) node: Arc<Node>,
    /// Set once the daemon answers DNS.
    daemon: OnceLock<Arc<DaemonHandle>>,
    /// The resolvers of `--upstream`, which replace those of the configuration.
    upstreams: Vec<Upstream>,
    /// The value of `--public-address`, which replaces the setting.
    public_address: Option<PublicAddress>,
    /// The system's servers that forward to this daemon, as the resolver of a mesh VPN does. They count as its own addresses.
    forwarders: Mutex<Vec<SocketAddr>>,
    /// The peers of `--peer`, which add to those of the configuration.
    peers: Vec<Contact>,
    /// The addresses for plain DNS.
    dns_addresses: Vec<SocketAddr>,
    /// The certificate of the encrypted listeners, if there are any.
    certificate: Option<Arc<Certificate>>,
    pub access: Arc<ArcSwap<Access>>,
    pub forward: Forward,
    pub transfers: Arc<TransferService>,
    pub(crate) blocker: Arc<Blocker>,
    /// Held during a reload, so that an earlier text of the file is never applied last.
    pub(crate) reloading: Mutex<()>,
    start: StartupOptions,
    /// The names of reverse proxies in front of the HTTP servers.
    pub http_names: ProxyNames,
    /// Whether the hosts file is so large that it is read after the start.
    defers_hosts: bool,
    state: Mutex<LiveConfigState>,
    /// Whether the last good configuration is kept.
    is_service: bool,
    /// Held while the last good configuration is written.
    saving: Mutex<()>,
}

struct LiveConfigState {
    config: Config,
    settings: Settings,
}

impl LiveConfigState {
    fn validation(&self) -> Option<&ValidationSettings> {
        self.settings.upstreams.validation.as_ref()
    }
}

/// Why a configuration was rejected.
#[derive(Debug, thiserror::Error)]
pub enum ConfigRejection {
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    Access(#[from] NoAccessList),
    #[error(transparent)]
    Certificate(#[from] CertificateFault),
    #[error(transparent)]
    Transfer(#[from] TransferError),
}

impl ConfigRejection {
    pub(crate) fn to_config_fault(&self) -> ConfigFault {
        match self {
            ConfigRejection::Config(error) => error.into(),
            other => ConfigFault::Unusable { cause: other.to_string() },
        }
    }
}

/// The result of a reload.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct ReloadOutcome {
    /// Settings that have changed.
    pub changed: Vec<&'static str>,
    /// Settings that differ in the file and need a restart.
    pub restart: Vec<&'static str>,
}

impl fmt::Display for ReloadOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.changed[..] {
            [] => f.write_str("nothing changed")?,
            changed => write!(f, "changed: {}", changed.join(", "))?,
        }
        match &self.restart[..] {
            [] => Ok(()),
            restart => write!(f, "; needs a restart: {}", restart.join(", ")),
        }
    }
}

impl LiveConfig {
    /// Applies the arguments, the configuration and the system's own files.
    ///
    /// # Errors
    /// A [`ConfigRejection`].
    pub fn new(
        node: &Arc<Node>,
        options: &ServeOptions,
        dns_addresses: &[SocketAddr],
        web: &[SocketAddr],
        certificate: Option<Arc<Certificate>>,
        runtime: &Spawner,
    ) -> Result<LiveConfig, ConfigRejection> {
        let config = options.config.clone();
        let defers_hosts = config.hosts != Some(false)
            && fs::metadata(system_dns::hosts_file())
                .is_ok_and(|file| file.len() > HOSTS_BLOCKING_READ_BYTES_MAX);
        let first = Config {
            hosts: if defers_hosts { Some(false) } else { config.hosts },
            ..config.clone()
        };
        let mut settings =
            Settings::read(&first, &options.upstreams, Path::new("/"), dns_addresses);
        settings.upstreams.validation = dnssec::load(&config, &|name| env::var_os(name))?;
        let access = build_access_list(&config, dns_addresses)?;
        let rules = config.transfer_rules()?;
        log_ignored_settings(&settings);
        node.serve_by(&config);
        node.set_local_names(&settings.local_names);
        if defers_hosts {
            node.await_hosts_file();
        }
        let ambient = Ambient { now: clock::ticks, random: random::words };
        let forward = Forward::new(forwarding_rules(&settings), ambient);
        set_network_zones(node, &settings, &forward);
        node.apply_feature_settings(&config);
        node.set_light_copies_allowed(config.peers.allows_light_copies());
        let http_names = ProxyNames::default();
        http_names.set(config.http_names.clone());
        let transfers = TransferService::new(node);
        transfers.configure(rules, config.transfer.notify.clone());
        let blocker = Arc::new(Blocker::start(node, &forward, &config, runtime));
        Ok(LiveConfig {
            node: node.clone(),
            daemon: OnceLock::new(),
            upstreams: options.upstreams.clone(),
            public_address: options.public_address.clone(),
            forwarders: Mutex::default(),
            peers: options.peers.clone(),
            dns_addresses: dns_addresses.to_vec(),
            certificate,
            access: Arc::new(ArcSwap::from_pointee(access)),
            forward,
            transfers,
            blocker,
            reloading: Mutex::default(),
            start: StartupOptions::new(options, dns_addresses, web),
            http_names,
            defers_hosts,
            is_service: options.is_service,
            saving: Mutex::default(),
            state: Mutex::new(LiveConfigState { config, settings }),
        })
    }

    /// The configuration file, and the files with secrets that it names.
    pub fn secret_files(&self) -> Vec<std::path::PathBuf> {
        let config = &lock(&self.state).config;
        let original = config.source.original_file().map(Path::to_owned);
        let files = [&original, &config.tls_key, &config.transfer.secret_file];
        files.into_iter().flatten().cloned().collect()
    }

    /// Loads the configuration file again and applies it.
    ///
    /// # Errors
    /// A [`ConfigRejection`]. The previous configuration stays in force.
    pub fn reload(&self) -> Result<ReloadOutcome, ConfigRejection> {
        let file = self.state().config.file_to_reload();
        // The file may be slow, so it is read before the lock is taken.
        let config = Config::load(file.as_deref(), &|name| env::var_os(name))?;
        let validation = dnssec::load(&config, &|name| env::var_os(name))?;
        let mut state = self.state();
        let settings = self.read_settings(&config, validation.as_ref());
        let access = build_access_list(&config, &self.dns_addresses)?;
        // The file of the secret may have new contents.
        let rules = config.transfer_rules()?;
        let mut reloaded = diff_configs(&state.config, &config);
        reloaded.restart.extend(self.start.settings_needing_restart(&config));
        if self.refresh_certificate(&config)? {
            reloaded.changed.push("the certificate");
        }
        let before = self.transfers.notifier.transfers.rules();
        let is_same = config.transfer == state.config.transfer;
        if is_same
            && let (Some(before), Some(rules)) = (&before, &rules)
            && before.key() != rules.key()
        {
            reloaded.changed.push("the secret of [transfer]");
        }
        self.transfers.configure(rules, config.transfer.notify.clone());
        self.access.store(Arc::new(access));
        if self.http_names.set(config.http_names.clone()) {
            reloaded.changed.push(http_names::NAME);
        }
        if (&config.allow_tld, &config.rules, &config.public)
            != (&state.config.allow_tld, &state.config.rules, &state.config.public)
        {
            self.node.serve_by(&config);
        }
        if validation.as_ref() != state.validation() {
            reloaded.changed.push("dnssec");
        }
        if settings != state.settings {
            self.apply_settings(&mut state, settings, false);
        }
        self.set_query_logging(config.query_log);
        if config.peers.node_contacts().ne(state.config.peers.node_contacts())
            && let Some(peers) = self.running_peers()
        {
            peers.set_contacts(merge_configured_peers(&self.peers, &config));
        }
        if config.peers.public_address != state.config.peers.public_address
            && self.public_address.is_none()
            && let Some(peers) = self.running_peers()
        {
            peers.set_public_address(config.peers.public_address.clone());
        }
        if self.node.set_light_copies_allowed(config.peers.allows_light_copies()) {
            reloaded.changed.push("peers.light-copies");
            if let Some(peers) = self.running_peers() {
                peers.fetch_anchors();
            }
        }
        self.node.set_content_max(config.content.bytes_max());
        reloaded.changed.extend(self.node.apply_feature_settings(&config));
        if let Some(peers) = self.running_peers() {
            peers.transfers().set_rates(config.content.rates());
            peers.set_relay_limits(config.peers.relay_limits());
            reloaded.changed.extend(peers.set_stream_settings(config.peers.streams()));
        }
        self.record_unused_settings(&config);
        state.config = config.clone();
        self.publish_resolver_needs(&state);
        drop(state);

        // Lists take their time, and a new network must not wait for them.
        self.blocker.configure(&config);
        Ok(reloaded)
    }

    /// Records why the reload failed, for `djdns status`, or `None` after a successful one.
    pub(crate) fn record_reload_problem(&self, problem: Option<Problem>) {
        self.daemon.get().inspect(|running| running.set_reload_problem(problem));
    }

    /// The problem that the file is refused for this cause.
    pub(super) fn rejected_config_problem(&self, cause: ConfigFault) -> Problem {
        match self.state().config.original_file_fault() {
            Some(_) => InternalProblem::LastGoodSettings { cause }.into(),
            None => DaemonProblem::NotReloaded { at: clock::wall_clock_now(), cause }.into(),
        }
    }

    /// Saves the configuration in force as the last good one, if this daemon is a service.
    pub(super) fn save_as_last_good(&self) {
        let _saving = lock(&self.saving);
        let config = self.state().config.clone();

        if self.is_service && self.node.store.check_same_dir().is_ok() {
            last_good::save(&config, self.node.data_dir(), &|name| env::var_os(name));
        }
    }

    /// Renews the self-signed certificate if it is due, or loads the operator's files, which may
    /// have changed.
    pub(crate) fn renew_certificate(&self) {
        let config = self.state().config.clone();
        match self.refresh_certificate(&config) {
            Ok(true) => tracing::info!("DoT, DoH and DoQ use a new certificate"),
            Ok(false) => {}
            Err(fault) => {
                tracing::error!("the certificate was not renewed: {fault}");
                let certificate = self.certificate.as_ref();
                certificate.inspect(|certificate| certificate.note(Some(&fault), clock::now()));
            }
        }
    }

    /// Reloads the certificate. Returns whether it changed.
    fn refresh_certificate(&self, config: &Config) -> Result<bool, CertificateFault> {
        let files = config.tls_files();
        let certificate = self.certificate.as_ref();
        let certificate = certificate.filter(|_| self.node.store.check_same_dir().is_ok());
        certificate
            .map_or(Ok(false), |certificate| certificate.refresh(files.as_ref(), clock::now()))
    }

    /// Watches the system's own files and the clock. It first reads a large hosts file.
    pub(crate) fn watch_system_changes(self: Arc<Self>, runtime: &Spawner) {
        let watch = Watch::of_system(Path::new("/"));
        let config = self.clone();
        let start = move || {
            config.read_deferred_hosts();
            ConfigWatcher::with_change_notifications(watch)
        };
        runtime.spawn(async move {
            let Ok(mut watcher) = spawn_blocking(start).await else { return };
            loop {
                let config = self.clone();
                let check = move || {
                    watcher.check_for_change().inspect(|change| config.on_system_change(change));
                    config.bypass_forwarders();
                    watcher
                };
                let Ok(checked) = spawn_blocking(check).await else { return };
                watcher = checked;
                tokio::select! {
                    () = watcher.wait() => {}
                    () = self.forward.wait_for_loop_detected() => {}
                }
            }
        });
    }

    /// If the system's servers forward to this daemon, uses the servers that they would have found without it.
    fn bypass_forwarders(&self) {
        let state = self.state();
        let mut servers = self.forward.upstreams();
        servers.retain(|server| state.settings.upstreams.usual().contains(&server.upstream));
        let has_failed = servers.iter().all(|server| server.looped || server.failures > 0);
        if !has_failed || !matches!(state.settings.upstreams_from, Origin::System(_)) {
            return;
        }
        drop(state);

        let addresses: Vec<SocketAddr> = servers.iter().map(|server| server.address).collect();
        let own = [&self.dns_addresses[..], &lock(&self.forwarders), &addresses].concat();
        if addresses.is_empty() || system_dns::find(Path::new("/"), &own).is_err() {
            return;
        }

        if servers.iter().any(|server| server.looped) {
            lock(&self.forwarders).extend(addresses);
            self.on_system_change(&Change { files: true, slept: false });
        } else if let Some(daemon) = self.daemon.get() {
            // The server may not have run yet at the first probe.
            daemon.find_loops();
        }
    }

    fn read_deferred_hosts(&self) {
        if self.defers_hosts {
            let mut state = self.state();
            let settings = self.read_settings(&state.config, state.validation());
            tracing::info!(names = settings.hosts_names, "the hosts file is loaded");
            self.apply_settings(&mut state, settings, false);
            drop(state);
            // The clock may have been set meanwhile.
            self.renew_certificate_and_beacon();
        }
    }

    /// Reads the system's files again, after one of them or the clock has changed.
    fn on_system_change(&self, change: &Change) {
        if change.slept {
            // These sleep until a time of day, by a timer that has stood still.
            self.node.alarm.raise();
            self.blocker.on_clock_jumped();
            for feature in self.node.features() {
                feature.on_clock_jumped(&self.node);
            }
            self.renew_certificate_and_beacon();
        }
        let mut state = self.state();
        if self.defers_hosts {
            // The upstreams of a new network do not wait for a large hosts file.
            let quick = self.read_settings_without_hosts(&state);
            if change.slept || quick.upstreams != state.settings.upstreams {
                self.forward.set_rules(forwarding_rules(&quick));
            }
        }
        let settings = self.read_settings(&state.config, state.validation());
        self.apply_settings(&mut state, settings, change.slept);
        tracing::info!(from = %state.settings.upstreams_from, "upstream resolvers reloaded");
    }

    /// Renews the certificate and the beacon if they do not fit the date any more.
    fn renew_certificate_and_beacon(&self) {
        self.renew_certificate();
        if let Some(peers) = self.running_peers() {
            peers.check_beacon();
        }
    }

    /// Applies the system's files again if new subnets change which resolvers are part of this network.
    pub(super) fn check_nearby_resolvers(&self) {
        let state = self.state();
        let nearby = self.read_settings_without_hosts(&state).upstreams.home.nearby;
        let has_changed = nearby != state.settings.upstreams.home.nearby;
        drop(state);

        if has_changed {
            self.on_system_change(&Change { files: true, slept: false });
        }
    }

    fn read_settings_without_hosts(&self, state: &LiveConfigState) -> Settings {
        let config = Config { hosts: Some(false), ..state.config.clone() };
        self.read_settings(&config, state.validation())
    }

    fn read_settings(&self, config: &Config, validation: Option<&ValidationSettings>) -> Settings {
        let mut forwarders = lock(&self.forwarders);
        let own = [&self.dns_addresses[..], &forwarders].concat();
        let mut settings = Settings::read(config, &self.upstreams, Path::new("/"), &own);
        settings.upstreams.validation = validation.cloned();

        // After the VPN has ended, its address may be another server.
        forwarders.retain(|address| settings.left_out.iter().any(|left| left.address == *address));
        settings
    }

    /// Applies new upstream settings. Unless only local names changed, the forwarder starts without
    /// a history of its servers, since the machine may have moved to another network where the same
    /// addresses are other servers.
    fn apply_settings(&self, state: &mut LiveConfigState, settings: Settings, slept: bool) {
        log_ignored_settings(&settings);
        let only_names = !slept && only_local_names_differ(&state.settings, &settings);
        if !only_names {
            self.forward.set_rules(forwarding_rules(&settings));
        }
        self.node.set_local_names(&settings.local_names);
        set_network_zones(&self.node, &settings, &self.forward);
        if let Some(running) = self.daemon.get() {
            running.asks_by(&settings);
            if !only_names {
                running.find_loops();
            }
        }
        state.settings = settings;
    }

    /// Passes the settings in force, and all later changes, to the daemon.
    pub(crate) fn set_daemon(&self, daemon: Arc<DaemonHandle>) {
        let state = self.state();
        let daemon = self.daemon.get_or_init(|| daemon);
        daemon.asks_by(&state.settings);
        daemon.find_loops();
        self.set_query_logging(state.config.query_log);
        self.record_unused_settings(&state.config);
        self.publish_resolver_needs(&state);

        if let Some(cause) = state.config.original_file_fault() {
            let problem = Problem::from(InternalProblem::LastGoodSettings { cause });
            tracing::error!("{problem}");
            daemon.set_reload_problem(Some(problem));
        }
    }

    fn publish_resolver_needs(&self, LiveConfigState { config, settings, .. }: &LiveConfigState) {
        let Some(running) = self.daemon.get() else { return };
        running.set_resolver_needs(ResolverRequirements {
            is_protected: settings.upstreams.uses_encryption_or_dnssec(),
            is_encrypted: settings.upstreams.is_any_default_encrypted(),
            wants_all_names: settings.affect_non_page_names(config),
        });
    }

    /// Records for `djdns status` which settings have no effect.
    fn record_unused_settings(&self, config: &Config) {
        let Some(running) = self.daemon.get() else { return };
        let mut pending = diff_configs(&self.start.config, config).restart;
        pending.extend(self.start.settings_needing_restart(config));
        running.unused.store(Arc::new(self.start.find_unused_settings(config, &pending)));
    }

    /// Turns the query log on or off. The daemon's own log says when it begins.
    fn set_query_logging(&self, on: bool) {
        let Some(running) = self.daemon.get() else { return };
        let log = running.witness.query_log();
        if !on {
            log.stop();
        } else if !log.is_on() {
            tracing::warn!("{}", Problem::new(ProblemKind::QueryLogOn));
            log.start(u64::from_le_bytes(random::bytes()), clock::now);
        }
    }

    fn running_peers(&self) -> Option<&djdns_peers::PeersService> {
        self.daemon.get()?.peers()
    }

    fn state(&self) -> MutexGuard<'_, LiveConfigState> {
        lock(&self.state)
    }
}

/// The configured peers, of the arguments and of the configuration.
pub(crate) fn merge_configured_peers(arguments: &[Contact], config: &Config) -> Vec<Contact> {
    arguments.iter().chain(config.peers.node_contacts()).cloned().collect()
}

/// Checks that an access list covers all public addresses. Returns the list.
fn build_access_list(
    config: &Config,
    dns_addresses: &[SocketAddr],
) -> Result<Access, ConfigRejection> {
    let access = Access::new(config.allow.clone());
    access.check(dns_addresses)?;
    Ok(access)
}

/// Logs settings that were left out, and why.
fn log_ignored_settings(settings: &Settings) {
    if let Some(reason) = &settings.nobody {
        tracing::warn!("names outside the pages do not resolve: {reason}");
    }
    for left_out in &settings.left_out {
        tracing::info!("upstream resolver left out: {left_out}");
    }
    if let Some((_, why)) = settings.hosts_faults.iter().find(|(line, _)| *line == 0) {
        tracing::warn!("the hosts file cannot be read: {why}");
    }
}

/// Whether the upstream resolvers are the same, and only local names differ.
fn only_local_names_differ(old: &Settings, new: &Settings) -> bool {
    new.upstreams == old.upstreams && new.local_names != old.local_names
}

fn set_network_zones(node: &Node, settings: &Settings, forward: &Forward) {
    let search = SearchDomains::new(&settings.upstreams.home, forward.portal_flag());
    node.set_network_zones(&settings.network_zones, search);
}

fn forwarding_rules(settings: &Settings) -> Rules {
    let upstreams = &settings.upstreams;
    let secure = |upstream: &Upstream| upstream.transport != upstream::Transport::Plain;
    let any_secure = upstreams.all_resolvers().into_iter().any(secure);
    let mut roots = if any_secure { Roots::of_system() } else { Roots::default() };
    if any_secure || upstreams.validation.is_some() {
        roots = roots.with_time_servers(time_servers::read(Path::new("/")));
    }
    Rules { upstreams: upstreams.clone(), roots }
}

/// Compares two configurations.
fn diff_configs(old: &Config, new: &Config) -> ReloadOutcome {
    // The pattern names every top-level setting, so that a new one cannot be forgotten.
    let Config {
        data_dir,
        dns,
        dot,
        doh,
        doq,
        tls_cert,
        tls_key,
        allow,
        upstreams,
        upstream_order,
        network_resolver,
        trust_ad,
        // A reload compares what these make, because the file of the anchors may have changed.
        dnssec: _,
        dnssec_exempt: _,
        trust_anchor_file: _,
        rules,
        overrides,
        exact_overrides,
        block,
        public,
        hosts,
        allow_tld,
        http,
        query_log,
        peers,
        content: Content { listen: players, max_size, upload, download, argument: _ },
        transfer,
        // The parts that take these settings report their changes.
        http_names: _,
        features: _,
        file: _,
        source: _,
    } = new;
    let Peers { listen, lan, port_mapping, dht, dht_bootstrap, public_address, .. } = peers;
    let live = [
        ("allow", *allow != old.allow),
        ("upstreams", *upstreams != old.upstreams),
        ("trust-ad", *trust_ad != old.trust_ad),
        ("rules", *rules != old.rules),
        ("overrides", *overrides != old.overrides || *exact_overrides != old.exact_overrides),
        ("block", *block != old.block),
        ("public", *public != old.public),
        ("hosts", *hosts != old.hosts),
        ("allow-tld", *allow_tld != old.allow_tld),
        ("tls-cert", *tls_cert != old.tls_cert),
        ("tls-key", *tls_key != old.tls_key),
        ("query-log", *query_log != old.query_log),
        ("peers.contact", peers.node_contacts().ne(old.peers.node_contacts())),
        ("content.max-size", *max_size != old.content.max_size),
        ("content.upload", *upload != old.content.upload),
        ("content.download", *download != old.content.download),
        ("transfer", *transfer != old.transfer),
        ("upstream-order", *upstream_order != old.upstream_order),
        ("network-resolver", *network_resolver != old.network_resolver),
        ("peers.public-address", *public_address != old.peers.public_address),
        ("peers.relay", peers.relay_limits() != old.peers.relay_limits()),
    ];
    let restart = [
        ("data-dir", *data_dir != old.data_dir),
        ("dns", *dns != old.dns),
        ("dot", *dot != old.dot),
        ("doh", *doh != old.doh),
        ("doq", *doq != old.doq),
        ("http", *http != old.http),
        ("peers.listen", *listen != old.peers.listen),
        ("content.listen", *players != old.content.listen),
        ("peers.lan", *lan != old.peers.lan),
        ("peers.port-mapping", *port_mapping != old.peers.port_mapping),
        ("peers.dht", *dht != old.peers.dht),
        ("peers.dht-bootstrap", *dht_bootstrap != old.peers.dht_bootstrap),
    ];
    let names = |rows: &[(&'static str, bool)]| {
        rows.iter().filter(|(_, differs)| *differs).map(|(name, _)| *name).collect()
    };
    ReloadOutcome { changed: names(&live), restart: names(&restart) }
}

#[cfg(test)]
mod tests {
    use djdns_config::peers::Lan;
    use djdns_page::name::Name;

    use super::*;

    #[test]
    fn a_reload_names_changed_and_pending_settings() {
        let old = Config::default();
        let check = |new: Config, expect: &str| {
            assert_eq!(diff_configs(&old, &new).to_string(), expect);
        };
        check(Config::default(), "nothing changed");
        let hosts = Some(false);
        check(Config { hosts, ..Config::default() }, "changed: hosts");
        let dns = vec!["127.0.0.1:5300".parse().unwrap()];
        check(
            Config { dns: dns.clone(), ..Config::default() },
            "nothing changed; needs a restart: dns",
        );
        let contact = vec!["192.0.2.7".to_owned().try_into().unwrap()];
        let peers = Peers { contact, lan: Some(Lan::Off), ..Peers::default() };
        check(
            Config { peers, ..Config::default() },
            "changed: peers.contact; needs a restart: peers.lan",
        );
        let data_dir = Some("/srv".into());
        let allow = vec!["192.0.2.0/24".parse().unwrap()];
        check(
            Config { dns, data_dir, hosts, allow, ..Config::default() },
            "changed: allow, hosts; needs a restart: data-dir, dns",
        );
    }

    #[test]
    fn new_local_names_keep_the_forwarders_state() {
        let read = |upstreams: &[Upstream]| {
            Settings::read(&Config::default(), upstreams, Path::new("/nowhere"), &[])
        };
        let old = read(&["192.0.2.1".parse().unwrap()]);
        let check = |new: Settings, expect: bool| {
            assert_eq!(only_local_names_differ(&old, &new), expect);
        };
        let mut names = djdns_dns::local::LocalNamesBuilder::default();
        names.add_host(&Name::parse("printer.lan").unwrap(), "192.168.1.9".parse().unwrap(), true);
        let local_names = Arc::new(names.finish());
        let other = read(&["192.0.2.2".parse().unwrap()]);
        check(Settings { local_names: local_names.clone(), ..old.clone() }, true);
        check(Settings { local_names, ..other }, false);
        check(old.clone(), false);
    }

    #[test]
    fn public_addresses_need_an_access_list() {
        let lan = "0.0.0.0:53".parse().unwrap();
        let home = "127.0.0.1:53".parse().unwrap();
        let checked = |config: &Config, dns_addresses: &[SocketAddr]| {
            build_access_list(config, dns_addresses).map_err(|refusal| refusal.to_string())
        };
        let closed = Config::default();
        let allow = vec!["192.0.2.0/24".parse().unwrap()];
        let some = Config { allow, ..Config::default() };
        assert_eq!(checked(&closed, &[home]), Ok(Access::default()));
        assert!(checked(&closed, &[home, lan]).is_err_and(|said| said.contains("0.0.0.0:53")));
        assert!(checked(&some, &[home, lan]).is_ok());
    }
}
