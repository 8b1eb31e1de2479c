//! Finds the machine's container engines, and reads the nameservers in their settings.

use super::files::Root;
use crate::{api::upstream::CONTAINER_NAMESERVER, features::system::api::Engine};

/// An engine as a package installs it.
pub(crate) struct Installation {
    pub engine: Engine,
    programs: &'static [&'static str],
    pub settings: &'static str,
}

const INSTALLATIONS: [Installation; 3] = [
    Installation {
        engine: Engine::Docker,
        programs: &["/usr/bin/dockerd", "/usr/sbin/dockerd", "/usr/local/bin/dockerd"],
        settings: "/etc/docker/daemon.json",
    },
    Installation {
        engine: Engine::DockerSnap,
        programs: &["/snap/bin/docker"],
        settings: "/var/snap/docker/current/config/daemon.json",
    },
    Installation {
        engine: Engine::Podman,
        programs: &["/usr/bin/podman", "/usr/local/bin/podman"],
        settings: "/etc/containers/containers.conf",
    },
];

/// Clients whose engine may be elsewhere: rootless in a home directory, or containerd.
const CLIENTS: [&str; 4] =
    ["/usr/bin/docker", "/usr/local/bin/docker", "/usr/bin/nerdctl", "/usr/local/bin/nerdctl"];

impl Installation {
    /// The nameservers that the settings give to all containers. `None` if this user cannot read the settings.
    pub(crate) fn chosen_servers(&self, root: &Root) -> Option<Vec<String>> {
        let text = root.read(self.settings).ok().map(|_| root.text(self.settings))?;

        let servers = match self.engine {
            Engine::Docker | Engine::DockerSnap => docker_servers(&text),
            Engine::Podman => podman_servers(&text),
        };
        Some(servers.unwrap_or_default())
    }

    /// Whether the settings give the relay to all containers, as version 0.7 advised.
    pub(crate) fn names_relay(&self, root: &Root) -> bool {
        self.chosen_servers(root).unwrap_or_default().contains(&CONTAINER_NAMESERVER.to_string())
    }
}

fn docker_servers(text: &str) -> Option<Vec<String>> {
    let settings: serde_json::Value = serde_json::from_str(text).ok()?;
    let servers = settings.get("dns")?.as_array()?;

    Some(servers.iter().filter_map(|server| Some(server.as_str()?.to_owned())).collect())
}

fn podman_servers(text: &str) -> Option<Vec<String>> {
    let settings: toml::Table = toml::from_str(text).ok()?;
    let servers = settings.get("containers")?.get("dns_servers")?.as_array()?;

    Some(servers.iter().filter_map(|server| Some(server.as_str()?.to_owned())).collect())
}

/// The programs of which any one makes the relay necessary.
pub(crate) fn programs() -> impl Iterator<Item = &'static str> {
    let engines = INSTALLATIONS.into_iter().flat_map(|installation| installation.programs);
    engines.copied().chain(CLIENTS)
}

pub(crate) fn is_any_installed(root: &Root) -> bool {
    programs().any(|program| root.has(program))
}

pub(crate) fn installed(root: &Root) -> Vec<Installation> {
    let is_present = |installation: &Installation| installation.programs.iter().any(|program| root.has(program));
    INSTALLATIONS.into_iter().filter(is_present).collect()
}

pub(crate) fn has_docker(root: &Root) -> bool {
    installed(root).iter().any(|installation| installation.engine != Engine::Podman)
}
