//! The sentences about container engines and their networks.

use crate::{
    api::upstream::CONTAINER_NAMESERVER,
    features::system::api::{Barrier, ContainerNetwork, CutOff, Engine},
    text::{
        advice::{Advice, advice},
        plain_text::sanitize,
    },
    util::plural::{agree, joined},
};

impl CutOff {
    pub(super) fn advice(&self) -> Advice {
        let engine = self.engine.name();
        let noun = agree(self.networks.len(), "network", "networks");
        let networks = joined(self.networks.iter().map(ContainerNetwork::text), ", ");
        let mut advice = advice!(
            "containers in {engine}'s {noun} {networks} may resolve no names";
            "They cannot reach {CONTAINER_NAMESERVER}, the nameserver that they get at their start"
        );

        if let Some(settings) = &self.settings {
            return advice
                .then(&format!("Remove {CONTAINER_NAMESERVER} from {settings}"))
                .then(self.engine.restart())
                .then(&format!(
                    "Start a container that needs page names with `--dns {CONTAINER_NAMESERVER}`"
                ));
        }

        let server = self.server.map_or("ROUTER".to_owned(), |server| server.to_string());
        advice =
            advice.then(&format!("Create them with `--dns {server}`, or with `dns:` in Compose"));
        if self.networks.iter().any(|network| network.barrier == Barrier::Firewall) {
            advice =
                advice.then(&format!("Or let the firewall forward port 53 of {CONTAINER_NAMESERVER}"));
        }
        advice
    }
}

impl ContainerNetwork {
    fn text(&self) -> String {
        let barrier = match self.barrier {
            Barrier::Macvlan => "macvlan",
            Barrier::Ipvlan => "ipvlan",
            Barrier::Firewall => "behind a firewall",
        };
        format!("{} ({barrier})", sanitize(&self.name))
    }
}

impl Engine {
    pub(super) fn name(self) -> &'static str {
        match self {
            Engine::Docker | Engine::DockerSnap => "Docker",
            Engine::Podman => "Podman",
        }
    }

    pub(super) fn restart_containers(self) -> &'static str {
        match self {
            Engine::Docker | Engine::DockerSnap => "docker restart $(docker ps -q)",
            Engine::Podman => "podman restart --running",
        }
    }

    pub(super) fn restart(self) -> &'static str {
        match self {
            Engine::Docker => {
                "Then run `sudo systemctl restart docker`, which stops the running containers"
            }
            Engine::DockerSnap => {
                "Then run `sudo snap restart docker`, which stops the running containers"
            }
            Engine::Podman => "Then restart the containers",
        }
    }
}
