//! Finds settings that have no effect in the running daemon.
//!
//! Besides what `djdns config check` refuses, these depend on the options, the listeners and the pages.

use std::{env, net::SocketAddr};

use djdns_config::{Config, door::HttpListen, unused};
use djdns_diagnostics::settings::SettingProblem;
use djdns_dns::Upstream;
use djdns_node::Node;
use djdns_page::name::Name;

use super::ServeOptions;

/// The options with which a daemon was started. A reload changes none of it.
pub(super) struct StartupOptions {
    pub config: Config,
    /// Whether other machines can reach a listener for clients.
    is_reachable: bool,
    is_encrypted: bool,
    /// The resolvers of `--upstream`, which replace the setting.
    upstreams: Vec<Upstream>,
    /// The addresses of DNS, with and without encryption.
    dns: Vec<SocketAddr>,
    /// Options that have no effect.
    problems: Vec<SettingProblem>,
}

/// The settings in force, as far as they may be without effect.
#[derive(Default)]
pub(crate) struct UnusedSettings {
    problems: Vec<SettingProblem>,
    rules: Vec<Name>,
    public: Vec<Name>,
}

impl StartupOptions {
    /// `plain` are the addresses for plain DNS, including sockets from systemd, and `web` those for sites.
    pub(crate) fn new(
        options: &ServeOptions,
        plain: &[SocketAddr],
        web: &[SocketAddr],
    ) -> StartupOptions {
        let dns: Vec<SocketAddr> = plain.iter().copied().chain(options.encrypted.all()).collect();
        let http = [Some(options.http), options.config.content.door()];
        let http = http.into_iter().flatten().filter_map(HttpListen::address);
        let mut listeners = dns.iter().chain(web).copied().chain(http);
        let peers = options.peers.iter().filter_map(unused::unresolvable_contact_name).cloned();
        StartupOptions {
            config: options.config.clone(),
            is_reachable: listeners.any(|address| !address.ip().to_canonical().is_loopback()),
            is_encrypted: !options.encrypted.is_empty(),
            upstreams: options.upstreams.clone(),
            dns,
            problems: peers.map(|name| SettingProblem::PeerArgument { name }).collect(),
        }
    }

    /// The settings of features and of connections that have changed since the start, and need a restart.
    pub(crate) fn settings_needing_restart(&self, config: &Config) -> Vec<&'static str> {
        let mut pending = config.features.settings_needing_restart(&self.config.features);
        let [now, before] = [config, &self.config].map(|config| config.peers.connections());
        pending.extend(now.changed_settings(before));
        pending
    }

    /// Checks a configuration that was just read. `pending` are its changed settings that need a restart.
    pub(crate) fn find_unused_settings(&self, config: &Config, pending: &[&str]) -> UnusedSettings {
        let env = |name: &str| env::var_os(name);
        let mut problems = [self.problems.clone(), config.problems(&env)].concat();
        let mut settings: Vec<String> = pending.iter().map(ToString::to_string).collect();
        let is_overridden = !self.upstreams.is_empty() && self.upstreams != config.upstreams;
        if is_overridden && config.upstreams != self.config.upstreams {
            settings
                .push("upstreams (without the option --upstream, which overrides it)".to_owned());
        }
        if !settings.is_empty() {
            problems.push(SettingProblem::RestartNeeded { settings });
        }
        if !config.allow.is_empty() && !self.is_reachable {
            problems.push(SettingProblem::AllowUnused);
        }
        problems.extend(config.check_open_resolver(&self.dns));
        if config.tls_cert.is_some() && !self.is_encrypted {
            problems.push(SettingProblem::CertificateUnused);
        }
        problems.iter().for_each(|problem| tracing::warn!("{problem}"));
        UnusedSettings {
            problems,
            rules: config.rules.keys().map(|domain| domain.0.clone()).collect(),
            public: config.public.keys().map(|domain| domain.0.clone()).collect(),
        }
    }
}

impl UnusedSettings {
    /// All problems, for the pages that the node has now.
    pub(crate) fn problems(&self, node: &Node) -> Vec<SettingProblem> {
        let mut problems = self.problems.clone();
        // The root page has only some top-level domains.
        let rules = self
            .rules
            .iter()
            .filter(|domain| !domain.is_root() && node.is_answered_by_page(domain));
        problems.extend(rules.cloned().map(|domain| SettingProblem::RuleUnused { domain }));
        if !self.public.is_empty() && !node.is_loading() {
            let pages = node.pages();
            let is_absent = |name: &&Name| pages.iter().all(|page| page.page().name() != *name);
            let absent = self.public.iter().filter(is_absent).cloned();
            problems.extend(absent.map(|page| SettingProblem::PublicPageMissing { page }));
        }
        problems
    }
}
