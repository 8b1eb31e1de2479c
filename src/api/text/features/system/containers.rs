//! The sentences about container engines and their networks.

use djdns_base::util::{
    message::{Message, Step, message, step},
    plural::{join_displayed, singular_or_plural},
};
use djdns_diagnostics::upstream::CONTAINER_NAMESERVER;

use crate::{
    features::system::{BlockedContainerNetwork, ContainerEngine, CutOffNetworks, RelayBarrier},
    text::plain_text::sanitize,
};

impl CutOffNetworks {
    pub fn message(&self) -> Message {
        let engine = self.engine.name();
        let noun = singular_or_plural(self.networks.len(), "network", "networks");
        let networks =
            join_displayed(self.networks.iter().map(BlockedContainerNetwork::describe), ", ");
        let message = message!(
            "containers in {engine}'s {noun} {networks} may resolve no names";
            "They cannot reach {CONTAINER_NAMESERVER}, the nameserver that they get at their start"
        );

        if let Some(settings) = &self.settings {
            return message
                .step(format!("Remove {CONTAINER_NAMESERVER} from {settings}"))
                .step(self.engine.engine_restart_hint())
                .step(step!(
                    "Start a container that needs page names with "["--dns {CONTAINER_NAMESERVER}"]
                ));
        }

        let server = self.server.map_or("ROUTER".to_owned(), |server| server.to_string());
        let has_firewall =
            self.networks.iter().any(|network| network.barrier == RelayBarrier::Firewall);
        message
            .step(step!("Create them with " ["--dns {server}"] ", or with `dns:` in Compose"))
            .step(
                has_firewall.then(|| {
                    step!("Or let the firewall forward port 53 of {CONTAINER_NAMESERVER}")
                }),
            )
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

    pub fn engine_restart_hint(self) -> Step {
        let command = match self {
            ContainerEngine::Docker => "sudo systemctl restart docker",
            ContainerEngine::DockerSnap => "sudo snap restart docker",
            ContainerEngine::Podman => return step!("Then restart the containers"),
        };
        step!("Then run " ["{command}"] ", which stops the running containers")
    }
}
