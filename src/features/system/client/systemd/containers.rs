//! Starts the [`relay`], and finds what keeps containers from asking it.
//!
//! djdns edits no engine's settings, and advises no setting for a whole engine. That would also give the relay to containers that
//! cannot reach it, and to a DNS server that the relay asks.
//!
//! An engine chooses a container's nameservers when it starts that container. So a container that was started before `enable`, or while
//! the daemon was stopped, gets page names only at its next start. The same holds for the names of a VPN that has replaced resolv.conf.
//! During a pause, containers in the host's network or a named network may keep asking the daemon. Without the service, resolv.conf
//! names only djdns, and Docker gives Google's servers to the containers of its default network.

use std::net::IpAddr;

use djdns_api::features::system::NameserverProblem;
use djdns_client::Client;
use djdns_diagnostics::upstream::CONTAINER_NAMESERVER;

use super::{commands::systemctl, relay, units::RELAY_UNIT};
use crate::{
    api::SystemAdvice,
    client::{
        detect::{RESOLV_CONF, parse_nameservers},
        engines,
        engines::EngineInstallation,
        files::FilesystemRoot,
    },
};

/// Whether the machine needs the relay, and it does not run.
pub(crate) fn is_relay_missing(root: &FilesystemRoot) -> bool {
    engines::is_any_installed(root) && !relay::is_running(root)
}

/// Starts the relay, or restarts it with the present program. Its unit does nothing without an engine.
///
/// The machine itself works without the relay, so a failure stops nothing. [`diagnose_relay`] reports it.
pub(crate) fn start_relay() {
    let _ = systemctl(&["reset-failed", RELAY_UNIT]);
    let _ = systemctl(&["restart", RELAY_UNIT]).inspect_err(|error| tracing::debug!("{error:#}"));
}

/// Why containers do not reach the relay.
pub(crate) fn diagnose_relay(root: &FilesystemRoot) -> Option<NameserverProblem> {
    if is_relay_missing(root) {
        return Some(NameserverProblem::RelayStopped { unit: RELAY_UNIT.to_owned() });
    }

    let is_silent = root.is_real_machine() && relay::is_running(root) && !relay::is_responding();
    is_silent.then_some(NameserverProblem::RelaySilent)
}

/// The circle of a machine whose nameserver runs in a container, and gets the relay as its upstream.
pub(crate) fn detect_forwarding_loop(root: &FilesystemRoot) -> Option<NameserverProblem> {
    let EngineInstallation { engine, settings, .. } = engines::find_installed_engines(root)
        .into_iter()
        .find(|installation| installation.is_configured_for_relay(root))?;
    Some(NameserverProblem::EngineCircle { engine, settings: settings.to_owned() })
}

/// Tells the user of `enable` what containers get. With `is_new`, the machine has just begun to ask djdns.
pub(crate) fn report_container_dns(client: &Client, root: &FilesystemRoot, is_new: bool) {
    if let Some(problem) = diagnose_relay(root) {
        client.warn(problem.message());
        return;
    }

    let missing = advise_dns_option(root);
    if is_new && missing.is_empty() && relay::is_running(root) {
        client.show_hint(SystemAdvice::ContainersFollow);
    }
    for advice in missing {
        client.show_hint(advice);
    }
}

/// The engines that give the relay's address to a container only on request.
pub(crate) fn advise_dns_option(root: &FilesystemRoot) -> Vec<SystemAdvice> {
    let mut advice = Vec::new();
    if !relay::is_running(root) {
        return advice;
    }

    // An engine passes on the servers of resolv.conf, except those at a loopback address.
    let relay = CONTAINER_NAMESERVER.to_string();
    let text = root.read_text(RESOLV_CONF);
    let servers = parse_nameservers(&text);
    let is_loopback = |server: &&str| server.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback());
    let is_passed_on =
        servers.contains(&relay.as_str()) || !servers.first().is_some_and(is_loopback);

    for installation in engines::find_installed_engines(root) {
        let Some(chosen) = installation.configured_nameservers(root) else { continue };
        if chosen.first().map_or(is_passed_on, |first| *first == relay) {
            continue;
        }

        let engine = installation.engine;
        advice.push(SystemAdvice::ContainersNeedOption { engine, has_own: !chosen.is_empty() });
    }
    advice
}

/// The engines whose settings name the relay although it is gone.
pub(crate) fn advise_stale_relay_settings(root: &FilesystemRoot) -> Vec<SystemAdvice> {
    let mut advice = Vec::new();

    for installation in engines::find_installed_engines(root) {
        if installation.is_configured_for_relay(root) {
            let EngineInstallation { engine, settings, .. } = installation;
            advice.push(SystemAdvice::EngineKeepsLine { engine, settings });
        }
    }
    advice
}

/// Tells the user of `disable` what each engine needs, now that the relay is gone.
pub(crate) fn report_removal(client: &Client, root: &FilesystemRoot, had_relay: bool) {
    let lines = advise_stale_relay_settings(root);
    let engines = engines::find_installed_engines(root);

    // The advice about a line ends with a restart.
    let needs_restart = had_relay && (lines.is_empty() || lines.len() < engines.len());
    for advice in lines {
        client.warn(advice);
    }
    if needs_restart {
        let engines = engines.into_iter().map(|installation| installation.engine).collect();
        client.warn(SystemAdvice::RestartContainers { engines });
    }
}
