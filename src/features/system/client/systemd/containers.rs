//! Starts the [`relay`], and finds what keeps containers from asking it.
//!
//! djdns edits no engine's settings, and advises no setting for a whole engine. That would also give the relay to containers that
//! cannot reach it, and to a DNS server that the relay asks.

use std::net::IpAddr;

use super::{commands::systemctl, relay, units::RELAY};
use crate::{
    api::upstream::CONTAINER_NAMESERVER,
    client::Client,
    features::system::{
        api::{Advice, NameserverProblem},
        client::{
            detect::{RESOLV_CONF, nameservers},
            engines::{self, Installation},
            files::Root,
        },
    },
};

/// Whether the machine needs the relay, and it does not run.
pub(crate) fn lacks_relay(root: &Root) -> bool {
    engines::is_any_installed(root) && !relay::is_running(root)
}

/// Starts the relay, or restarts it with the present program. Its unit does nothing without an engine.
///
/// The machine itself works without the relay, so a failure stops nothing. [`problem`] reports it.
pub(crate) fn start_relay() {
    let _ = systemctl(&["reset-failed", RELAY]);
    let _ = systemctl(&["restart", RELAY]).inspect_err(|error| tracing::debug!("{error:#}"));
}

/// Why containers do not reach the relay.
pub(crate) fn problem(root: &Root) -> Option<NameserverProblem> {
    if lacks_relay(root) {
        return Some(NameserverProblem::RelayStopped { unit: RELAY.to_owned() });
    }

    let is_silent = root.is_real() && relay::is_running(root) && !relay::answers();
    is_silent.then_some(NameserverProblem::RelaySilent)
}

/// The circle of a machine whose nameserver runs in a container, and gets the relay as its upstream.
pub(crate) fn circle(root: &Root) -> Option<NameserverProblem> {
    let Installation { engine, settings, .. } =
        engines::installed(root).into_iter().find(|installation| installation.names_relay(root))?;
    Some(NameserverProblem::EngineCircle { engine, settings: settings.to_owned() })
}

/// Tells the user of `enable` what containers get. With `is_new`, the machine has just begun to ask djdns.
pub(crate) fn report(client: &Client, root: &Root, is_new: bool) {
    if let Some(problem) = problem(root) {
        client.warn(problem);
        return;
    }

    let missing = missing_options(root);
    if is_new && missing.is_empty() && relay::is_running(root) {
        client.show_hint(Advice::ContainersFollow);
    }
    for advice in missing {
        client.show_hint(advice);
    }
}

/// The engines that give the relay's address to a container only on request.
pub(crate) fn missing_options(root: &Root) -> Vec<Advice> {
    let mut advice = Vec::new();
    if !relay::is_running(root) {
        return advice;
    }

    // An engine passes on the servers of resolv.conf, except those at a loopback address.
    let relay = CONTAINER_NAMESERVER.to_string();
    let text = root.text(RESOLV_CONF);
    let servers = nameservers(&text);
    let is_loopback = |server: &&str| server.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback());
    let is_passed_on =
        servers.contains(&relay.as_str()) || !servers.first().is_some_and(is_loopback);

    for installation in engines::installed(root) {
        let Some(chosen) = installation.chosen_servers(root) else { continue };
        if chosen.first().map_or(is_passed_on, |first| *first == relay) {
            continue;
        }

        let engine = installation.engine;
        advice.push(Advice::ContainersNeedOption { engine, has_own: !chosen.is_empty() });
    }
    advice
}

/// The engines whose settings name the relay although it is gone.
pub(crate) fn leftover_lines(root: &Root) -> Vec<Advice> {
    let mut advice = Vec::new();

    for installation in engines::installed(root) {
        if installation.names_relay(root) {
            let Installation { engine, settings, .. } = installation;
            advice.push(Advice::EngineKeepsLine { engine, settings });
        }
    }
    advice
}

/// Tells the user of `disable` what each engine needs, now that the relay is gone.
pub(crate) fn report_removal(client: &Client, root: &Root, had_relay: bool) {
    let lines = leftover_lines(root);
    let engines = engines::installed(root);

    // The advice about a line ends with a restart.
    let needs_restart = had_relay && (lines.is_empty() || lines.len() < engines.len());
    for advice in lines {
        client.warn(advice);
    }
    if needs_restart {
        let engines = engines.into_iter().map(|installation| installation.engine).collect();
        client.warn(Advice::RestartContainers { engines });
    }
}
