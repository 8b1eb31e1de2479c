//! Finds the engines' networks whose containers are given the [`relay`], and cannot reach it.
//!
//! djdns cannot prevent that: an engine gives all networks the same nameservers, and a further server in resolv.conf would get page
//! names too. So `enable` names these networks, and `status` warns of each network that `enable` has not named.
//!
//! In a named network of Docker 27 or older, such a container loses its names only while the daemon is stopped. Docker 28 and later ask
//! the host's nameservers from the host's network. Their named networks are listed only if `daemon.json` has the relay, because `--dns`
//! would otherwise take the page names away. `status` asks no engine, so it learns only of Podman's new networks, and of the networks
//! that the last update has found.

use std::net::IpAddr;

use djdns_api::features::system::{
    BlockedContainerNetwork, ContainerEngine, CutOffNetworks, NameserverProblem, RelayBarrier,
};
use djdns_config::system_dns::SAVED_RESOLV_CONF;
use djdns_diagnostics::upstream::CONTAINER_NAMESERVER;
use djdns_os::{interfaces, privileges, systemd};
use serde::Deserialize;

use super::{commands::output_with_timeout, record::ServiceRecord, relay};
use crate::{
    api::SystemAdvice,
    client::{
        apply,
        detect::{RESOLV_CONF, ResolvConfManager, parse_nameservers},
        engines,
        engines::EngineInstallation,
        files::FilesystemRoot,
        plan::DesiredSetup,
    },
    limits::{ENGINE_COMMAND_TIMEOUT_SECONDS, ENGINE_NETWORKS_MAX},
};

/// Podman has a file for each network of root, except for the default network. Rootless containers cannot join the LAN.
const PODMAN_NETWORKS_DIR: &str = "/etc/containers/networks";

/// From this version on, Docker asks the servers of the host's resolv.conf from the host's network (moby's `TransformForIntNS`).
const DOCKER_HOST_DNS_VERSION_MIN: u32 = 28;

/// The network whose containers ask their nameservers themselves. In a named network, Docker asks for them.
const DOCKER_DEFAULT_BRIDGE: &str = "bridge";

/// A network as its engine describes it.
#[derive(Deserialize)]
struct EngineNetwork {
    name: String,
    driver: String,
    /// Its containers have no way out, also without djdns.
    #[serde(default)]
    internal: bool,
}

/// Whether resolv.conf lists the relay now.
pub(crate) fn resolv_conf_lists_relay(root: &FilesystemRoot) -> bool {
    parse_nameservers(&root.read_text(RESOLV_CONF))
        .contains(&CONTAINER_NAMESERVER.to_string().as_str())
}

/// Whether resolv.conf lists the relay once the machine has these settings.
pub(crate) fn would_list_relay(root: &FilesystemRoot, desired: &DesiredSetup) -> bool {
    let has_resolved = || {
        apply::plan_enable(root, desired)
            .is_ok_and(|(held, _)| held.manager == ResolvConfManager::Resolved.name())
    };
    desired.with_relay && !has_resolved()
}

/// The networks that are cut off. `is_listed` says whether resolv.conf lists the relay. Only root finds all of them.
///
/// An engine that is stopped, or does not respond, keeps the networks that the `previous` record has for it.
pub(crate) fn find_blocked_networks(
    root: &FilesystemRoot,
    is_listed: bool,
    previous: Option<&ServiceRecord>,
) -> Vec<BlockedContainerNetwork> {
    let mut found = read_podman_network_files(root);

    if root.is_real_machine() && privileges::is_root() {
        for installation in engines_using_relay(root, is_listed) {
            let networks = query_blocked_networks(root, &installation)
                .unwrap_or_else(|| recorded_networks(previous, installation.engine));
            add_missing_networks(&mut found, networks);
        }
    }
    let by_engine = group_by_engine(root, &found, is_listed);
    by_engine.into_iter().flat_map(|cut_off| cut_off.networks).collect()
}

/// Groups networks by their engine, and leaves out the engines that do not give the relay to all containers.
pub(crate) fn group_by_engine(
    root: &FilesystemRoot,
    networks: &[BlockedContainerNetwork],
    is_listed: bool,
) -> Vec<CutOffNetworks> {
    let mut groups = Vec::new();

    for installation in engines_using_relay(root, is_listed) {
        let engine = installation.engine;
        let networks: Vec<_> =
            networks.iter().filter(|network| network.engine == engine).cloned().collect();
        if networks.is_empty() {
            continue;
        }

        let settings =
            installation.is_configured_for_relay(root).then(|| installation.settings.to_owned());
        groups.push(CutOffNetworks {
            engine,
            networks,
            settings,
            server: find_external_nameserver(root),
        });
    }
    groups
}

/// The networks that `enable` has not named. This asks no engine, so that it is quick and needs no privileges.
pub(crate) fn diagnose_new_blocked_networks(
    root: &FilesystemRoot,
    record: &ServiceRecord,
) -> Option<NameserverProblem> {
    let mut networks = record.found_networks.clone();
    add_missing_networks(&mut networks, read_podman_network_files(root));
    networks.retain(|network| !record.reported_networks.contains(network));

    let cut_off =
        group_by_engine(root, &networks, resolv_conf_lists_relay(root)).into_iter().next()?;
    Some(NameserverProblem::NetworksCutOff(Box::new(cut_off)))
}

/// What `enable` has said about networks, as far as it still applies.
pub(crate) fn repeat_network_advice(
    root: &FilesystemRoot,
    record: &ServiceRecord,
) -> Vec<SystemAdvice> {
    let groups = group_by_engine(root, &record.reported_networks, resolv_conf_lists_relay(root));
    groups.into_iter().map(SystemAdvice::NetworksCutOff).collect()
}

fn recorded_networks(
    record: Option<&ServiceRecord>,
    engine: ContainerEngine,
) -> Vec<BlockedContainerNetwork> {
    let Some(record) = record else { return Vec::new() };
    let networks = record.reported_networks.iter().chain(&record.found_networks);
    networks.filter(|network| network.engine == engine).cloned().collect()
}

fn add_missing_networks(
    networks: &mut Vec<BlockedContainerNetwork>,
    more: Vec<BlockedContainerNetwork>,
) {
    for network in more {
        if !networks.contains(&network) {
            networks.push(network);
        }
    }
}

/// The engines that give the relay to every container without the option `--dns`.
fn engines_using_relay(root: &FilesystemRoot, is_listed: bool) -> Vec<EngineInstallation> {
    let mut installed = engines::find_installed_engines(root);
    installed.retain(|installation| {
        let has_own = installation.configured_nameservers(root).is_some_and(|own| !own.is_empty());
        installation.is_configured_for_relay(root) || is_listed && !has_own
    });
    installed
}

/// The machine's previous nameserver, unless that runs on this machine, or else the router.
fn find_external_nameserver(root: &FilesystemRoot) -> Option<IpAddr> {
    let text = root.read_text(if root.exists(SAVED_RESOLV_CONF) {
        SAVED_RESOLV_CONF
    } else {
        RESOLV_CONF
    });
    let mut servers =
        parse_nameservers(&text).into_iter().filter_map(|server| server.parse::<IpAddr>().ok());
    let is_outside = |ip: &IpAddr| *ip != CONTAINER_NAMESERVER && !interfaces::is_local(*ip);

    servers.find(is_outside).or_else(|| interfaces::default_routes()[0]?.gateway)
}

impl EngineNetwork {
    /// Checks this network. `is_blocked` decides for a bridge.
    fn check_blocked(
        self,
        engine: ContainerEngine,
        mut is_blocked: impl FnMut(&str) -> bool,
    ) -> Option<BlockedContainerNetwork> {
        let barrier = match self.driver.as_str() {
            _ if self.internal => return None,
            "macvlan" => RelayBarrier::Macvlan,
            "ipvlan" => RelayBarrier::Ipvlan,
            "bridge" if is_blocked(&self.name) => RelayBarrier::Firewall,
            _ => return None,
        };
        Some(BlockedContainerNetwork { engine, name: self.name, barrier })
    }
}

fn read_podman_network_files(root: &FilesystemRoot) -> Vec<BlockedContainerNetwork> {
    let read = |file: &String| {
        let text = root.read_text(&format!("{PODMAN_NETWORKS_DIR}/{file}"));
        serde_json::from_str::<EngineNetwork>(&text)
            .ok()?
            .check_blocked(ContainerEngine::Podman, |_| false)
    };
    root.list_dir(PODMAN_NETWORKS_DIR).iter().filter_map(read).take(ENGINE_NETWORKS_MAX).collect()
}

fn query_blocked_networks(
    root: &FilesystemRoot,
    installation: &EngineInstallation,
) -> Option<Vec<BlockedContainerNetwork>> {
    let engine = installation.engine;

    // A command would start a stopped Docker with its containers, and would make files for a Podman that root does not use.
    let program: &[&str] = match engine {
        ContainerEngine::Docker if !systemd::is_active("docker.service") => return None,
        ContainerEngine::Docker => &["docker", "--host=unix:///run/docker.sock"],
        ContainerEngine::DockerSnap => &["/snap/bin/docker", "--host=unix:///run/docker.sock"],
        ContainerEngine::Podman if !root.exists("/run/containers/storage") => {
            return Some(Vec::new());
        }
        ContainerEngine::Podman => &["podman"],
    };
    let ask = |words: &[&str]| {
        output_with_timeout(ENGINE_COMMAND_TIMEOUT_SECONDS, &[program, words].concat())
    };

    // A silent relay is a problem of its own.
    let can_probe = relay::is_running(root) && relay::is_responding();

    let networks =
        networks_querying_relay(&ask, engine, installation.is_configured_for_relay(root))?;

    // Only a probe takes time, so a macvlan network is found wherever it is in the list.
    let mut bridges = 0;
    let mut is_blocked = |network: &str| {
        bridges += 1;
        can_probe
            && bridges <= ENGINE_NETWORKS_MAX
            && probe_relay_from_network(&ask, network) == Some(false)
    };
    let found =
        networks.into_iter().filter_map(|network| network.check_blocked(engine, &mut is_blocked));
    let found: Vec<BlockedContainerNetwork> = found.take(ENGINE_NETWORKS_MAX).collect();

    if bridges > ENGINE_NETWORKS_MAX || found.len() == ENGINE_NETWORKS_MAX {
        tracing::warn!(
            "the container engine has too many networks to check them all\n\
             Check yourself that the containers of each network resolve names"
        );
    }
    Some(found)
}

/// The networks from within which the relay is asked. `names_relay` says whether it comes from the engine's settings.
fn networks_querying_relay(
    ask: &dyn Fn(&[&str]) -> Option<String>,
    engine: ContainerEngine,
    names_relay: bool,
) -> Option<Vec<EngineNetwork>> {
    let listing = ask(&["network", "ls", "--format={{.Name}} {{.Driver}} {{.Internal}}"])?;
    let parse = |line: &str| {
        let [name, driver, internal] = line.split(' ').collect::<Vec<_>>()[..] else { return None };
        Some(EngineNetwork {
            name: name.into(),
            driver: driver.into(),
            internal: internal == "true",
        })
    };
    let mut networks: Vec<EngineNetwork> = listing.lines().filter_map(parse).collect();

    // Every version asks the servers of its own settings from the container's network.
    let asks_from_host = engine != ContainerEngine::Podman
        && !names_relay
        && docker_version(ask).is_some_and(|version| version >= DOCKER_HOST_DNS_VERSION_MIN);
    if asks_from_host {
        networks.retain(|network| network.name == DOCKER_DEFAULT_BRIDGE);
    }
    Some(networks)
}

/// The major version of Docker's daemon, which may differ from that of its client.
fn docker_version(ask: &dyn Fn(&[&str]) -> Option<String>) -> Option<u32> {
    let version = ask(&["version", "--format={{.Server.Version}}"])?;
    version.split('.').next()?.parse().ok()
}

/// Queries the relay from a container in this network, because a firewall's rules cannot be judged by reading them. `None` if no
/// container runs there.
fn probe_relay_from_network(
    ask: &dyn Fn(&[&str]) -> Option<String>,
    network: &str,
) -> Option<bool> {
    let containers = ask(&["ps", "--quiet", &format!("--filter=network={network}")])?;
    let process = ask(&["inspect", "--format={{.State.Pid}}", containers.lines().next()?])?;
    let target = format!("--target={}", process.trim().parse::<u32>().ok()?);

    let program = std::env::current_exe().ok()?;
    let check = ["nsenter", &target, "--net", program.to_str()?, "system", "relay", "--check"];
    output_with_timeout(ENGINE_COMMAND_TIMEOUT_SECONDS, &check)?.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn exposed(engine: ContainerEngine, version: &str, names_relay: bool) -> Vec<String> {
        let ask = |words: &[&str]| match words[0] {
            "version" => Some(format!("{version}\n")),
            _ => Some("bridge bridge false\nlan macvlan false\nweb bridge false\n".to_owned()),
        };
        let networks = networks_querying_relay(&ask, engine, names_relay).unwrap();
        networks.into_iter().map(|network| network.name).collect()
    }

    #[test]
    fn docker_28_asks_for_its_named_networks() {
        assert_eq!(exposed(ContainerEngine::Docker, "28.0.0", false), ["bridge"]);
        assert_eq!(exposed(ContainerEngine::DockerSnap, "29.1.3", false), ["bridge"]);

        let all = ["bridge", "lan", "web"];
        assert_eq!(exposed(ContainerEngine::Docker, "28.0.0", true), all);
        assert_eq!(exposed(ContainerEngine::Docker, "26.1.5+dfsg1", false), all);
        assert_eq!(exposed(ContainerEngine::Docker, "dev", false), all);
        assert_eq!(exposed(ContainerEngine::Podman, "28.0.0", false), all);
    }
}
