//! Finds the machine's container engines, and reads the nameservers in their settings.

use djdns_api::features::system::ContainerEngine;
use djdns_diagnostics::upstream::CONTAINER_NAMESERVER;

use super::files::FilesystemRoot;

/// An engine as a package installs it.
pub(crate) struct EngineInstallation {
    pub engine: ContainerEngine,
    programs: &'static [&'static str],
    pub settings: &'static str,
}

const INSTALLATIONS: [EngineInstallation; 3] = [
    EngineInstallation {
        engine: ContainerEngine::Docker,
        programs: &["/usr/bin/dockerd", "/usr/sbin/dockerd", "/usr/local/bin/dockerd"],
        settings: "/etc/docker/daemon.json",
    },
    EngineInstallation {
        engine: ContainerEngine::DockerSnap,
        programs: &["/snap/bin/docker"],
        settings: "/var/snap/docker/current/config/daemon.json",
    },
    EngineInstallation {
        engine: ContainerEngine::Podman,
        programs: &["/usr/bin/podman", "/usr/local/bin/podman"],
        settings: "/etc/containers/containers.conf",
    },
];

/// Clients whose engine may be elsewhere: rootless in a home directory, or containerd.
const CLIENT_PROGRAMS: [&str; 4] =
    ["/usr/bin/docker", "/usr/local/bin/docker", "/usr/bin/nerdctl", "/usr/local/bin/nerdctl"];

impl EngineInstallation {
    /// The nameservers that the settings give to all containers. `None` if this user cannot read the settings.
    pub(crate) fn configured_nameservers(&self, root: &FilesystemRoot) -> Option<Vec<String>> {
        let text = root.read(self.settings).ok().map(|_| root.read_text(self.settings))?;

        let servers = match self.engine {
            ContainerEngine::Docker | ContainerEngine::DockerSnap => {
                parse_docker_nameservers(&text)
            }
            ContainerEngine::Podman => parse_podman_nameservers(&text),
        };
        Some(servers.unwrap_or_default())
    }

    /// Whether the settings give the relay to all containers, as version 0.7 advised.
    pub(crate) fn is_configured_for_relay(&self, root: &FilesystemRoot) -> bool {
        self.configured_nameservers(root)
            .unwrap_or_default()
            .contains(&CONTAINER_NAMESERVER.to_string())
    }
}

fn parse_docker_nameservers(text: &str) -> Option<Vec<String>> {
    let settings: serde_json::Value = serde_json::from_str(text).ok()?;
    let servers = settings.get("dns")?.as_array()?;

    Some(servers.iter().filter_map(|server| Some(server.as_str()?.to_owned())).collect())
}

fn parse_podman_nameservers(text: &str) -> Option<Vec<String>> {
    let settings: toml::Table = toml::from_str(text).ok()?;
    let servers = settings.get("containers")?.get("dns_servers")?.as_array()?;

    Some(servers.iter().filter_map(|server| Some(server.as_str()?.to_owned())).collect())
}

/// The programs of which any one makes the relay necessary.
pub(crate) fn container_programs() -> impl Iterator<Item = &'static str> {
    let engines = INSTALLATIONS.into_iter().flat_map(|installation| installation.programs);
    engines.copied().chain(CLIENT_PROGRAMS)
}

pub(crate) fn is_any_installed(root: &FilesystemRoot) -> bool {
    container_programs().any(|program| root.exists(program))
}

pub(crate) fn find_installed_engines(root: &FilesystemRoot) -> Vec<EngineInstallation> {
    let is_present = |installation: &EngineInstallation| {
        installation.programs.iter().any(|program| root.exists(program))
    };
    INSTALLATIONS.into_iter().filter(is_present).collect()
}

pub(crate) fn has_docker(root: &FilesystemRoot) -> bool {
    find_installed_engines(root)
        .iter()
        .any(|installation| installation.engine != ContainerEngine::Podman)
}
