//! The sentences about container engines and their networks.

use djdns_base::util::{
    advice::{Advice, advice},
    plural::{join_displayed, singular_or_plural},
};
use djdns_diagnostics::upstream::CONTAINER_NAMESERVER;

use crate::{
    features::system::{BlockedContainerNetwork, ContainerEngine, CutOffNetworks, RelayBarrier},
    text::plain_text::sanitize,
};

impl CutOffNetworks {
    pub fn advice(&self) -> Advice {
        let engine = self.engine.name();
        let noun = singular_or_plural(self.networks.len(), "network", "networks");
        let networks =
            join_displayed(self.networks.iter().map(BlockedContainerNetwork::describe), ", ");
        let mut advice = advice!(
            "containers in {engine}'s {noun} {networks} may resolve no names";
            "They cannot reach {CONTAINER_NAMESERVER}, the nameserver that they get at their start"
        );

        if let Some(settings) = &self.settings {
            return advice
                .then(&format!("Remove {CONTAINER_NAMESERVER} from {settings}"))
                .then(self.engine.engine_restart_hint())
                .then(&format!(
                    "Start a container that needs page names with `--dns {CONTAINER_NAMESERVER}`"
                ));
        }

        let server = self.server.map_or("ROUTER".to_owned(), |server| server.to_string());
        advice =
            advice.then(&format!("Create them with `--dns {server}`, or with `dns:` in Compose"));
        if self.networks.iter().any(|network| network.barrier == RelayBarrier::Firewall) {
            advice = advice
                .then(&format!("Or let the firewall forward port 53 of {CONTAINER_NAMESERVER}"));
        }
        advice
    }
}

impl BlockedContainerNetwork {
    fn describe(&self) -> String {
        let barrier = match self.barrier {
            RelayBarrier::Macvlan => "macvlan",
            RelayBarrier::Ipvlan => "ipvlan",
            RelayBarrier::Firewall => "behind a firewall",
        };
        format!("{} ({barrier})", sanitize(&self.name))
    }
}

impl ContainerEngine {
    pub fn name(self) -> &'static str {
        match self {
            ContainerEngine::Docker | ContainerEngine::DockerSnap => "Docker",
            ContainerEngine::Podman => "Podman",
        }
    }

    pub fn container_restart_command(self) -> &'static str {
        match self {
            ContainerEngine::Docker | ContainerEngine::DockerSnap => {
                "docker restart $(docker ps -q)"
            }
            ContainerEngine::Podman => "podman restart --running",
        }
    }

    pub fn engine_restart_hint(self) -> &'static str {
        match self {
            ContainerEngine::Docker => {
                "Then run `sudo systemctl restart docker`, which stops the running containers"
            }
            ContainerEngine::DockerSnap => {
                "Then run `sudo snap restart docker`, which stops the running containers"
            }
            ContainerEngine::Podman => "Then restart the containers",
        }
    }
}
