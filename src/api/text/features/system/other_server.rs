//! The sentences about another DNS server on this machine, and the lines for its settings.

use std::{
    fmt,
    fmt::{Display, Formatter},
};

use djdns_base::util::message::{Message, Step, display_message, message, step};

use crate::{
    features::system::other_server::{ForwarderSettings, OtherServerProblem, ServerProgram},
    text::{features::system::format_https_command, plain_text::sanitize, problem::take_port_53},
};

/// The domains that Unbound answers itself, before it looks at forwarded zones (unbound.conf(5), "default local zones").
const UNBOUND_LOCAL_ZONES: [&str; 2] = [".home.arpa", ".test"];

/// Where the web interface of AdGuard Home has its upstreams. It overwrites edits of its file while it runs.
const ADGUARD_UPSTREAMS_MENU_PATH: &str = "\"Upstream DNS servers\" in its DNS settings";

impl Display for ServerProgram {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            ServerProgram::PiHole { .. } => f.write_str("Pi-hole"),
            ServerProgram::Dnsmasq => f.write_str("dnsmasq"),
            ServerProgram::Unbound => f.write_str("Unbound"),
            ServerProgram::AdGuardHome => f.write_str("AdGuard Home"),
            ServerProgram::Unknown { process: Some(name) } => f.write_str(&sanitize(name)),
            ServerProgram::Unknown { process: None } => f.write_str("another DNS server"),
        }
    }
}

impl ServerProgram {
    /// The command after which the program uses changed settings.
    fn restart_step(&self) -> Step {
        let unit = match self {
            ServerProgram::PiHole { .. } => "pihole-FTL",
            ServerProgram::Dnsmasq => "dnsmasq",
            ServerProgram::Unbound => "unbound",
            ServerProgram::AdGuardHome | ServerProgram::Unknown { .. } => {
                return step!("its command for a restart");
            }
        };
        step!(["sudo systemctl restart {unit}"])
    }
}

impl OtherServerProblem {
    pub fn message(&self) -> Message {
        match self {
            OtherServerProblem::NotForwarded { names, forwarding } => forwarding.add_instructions(message!(
                "{} has port 53 on this machine, and its clients do not get all page names", forwarding.program;
                "For example, it does not find {}", names.join(", ")
            )),
            OtherServerProblem::Outdated { domains, forwarding } => forwarding.add_instructions(message!(
                "{} forwards a domain to djdns that has no page on this machine", forwarding.program;
                "Queries for {} can go in a circle, and then time out", domains.join(", ")
            )),
            OtherServerProblem::NotAsked { program, address, servers } => message!(
                "{program} answers page names, but this machine's own programs do not ask it";
                "They ask {servers}"
            )
            .step(format!("Make {address} the first nameserver in the machine's network settings, or in /etc/resolv.conf"))
            .joined(". "),
            OtherServerProblem::SharesGateway { program, labels } => message!(
                "{program} gives the household an unreachable address for sites and services";
                "It passes on the gateway's address, which exists only inside this machine"
            )
            .step(step!("To let names with an address of their own keep it, run ").and(format_https_command(labels))),
            OtherServerProblem::Leftover { program, file } => {
                let place = match program {
                    ServerProgram::AdGuardHome => Step::from(ADGUARD_UPSTREAMS_MENU_PATH),
                    _ => step!("{file}, and run ").and(program.restart_step()),
                };
                message!("{program} still forwards page names to djdns, and they fail while no daemon answers")
                    .step(step!("To end that, remove the lines for djdns from ").and(place))
            }
            OtherServerProblem::Stopped { address } => message!(
                "programs get no page names, because the DNS server that had port 53 does not answer";
                "djdns leaves the port to that server, and answers at {address}"
            )
            .step("Start that server")
            .joined(". ")
            .step(take_port_53("If it is gone for good, ")),
        }
    }
}

impl ForwarderSettings {
    /// What the user writes where, and runs afterwards.
    fn add_instructions(&self, message: Message) -> Message {
        let message = self.add_config_changes(message);

        // A server without a file may be in a container, which has a loopback interface of its own.
        if self.file.is_some() || !self.to.ip().is_loopback() {
            return message;
        }
        message
            .step(
                "A container reaches that address only with the host's network. Otherwise first add its network to \
                 the setting `allow` of djdns, and this machine's LAN address with a port to `dns`",
            )
            .step(step!("After " ["djdns serve --restart"] ", " ["djdns status"] " prints these steps with that address"))
    }

    fn add_config_changes(&self, message: Message) -> Message {
        let lines = match &self.program {
            ServerProgram::PiHole { .. } | ServerProgram::Dnsmasq => self.dnsmasq_lines(),
            ServerProgram::Unbound => self.unbound_lines(),
            ServerProgram::AdGuardHome => return self.add_adguard_instructions(message),
            ServerProgram::Unknown { process } => {
                return message
                    .step(format!(
                        "Let it forward only these domains to {}: {}",
                        self.to,
                        self.domains.join(", ")
                    ))
                    .step("Exempt them from its DNSSEC validation and its rebind protection")
                    .step(
                        process
                            .is_none()
                            .then(|| step!(["djdns system enable"] " names the program")),
                    );
            }
        };
        let lines = format!("    {}", lines.join("\n    "));

        let Some(file) = &self.file else {
            return message
                .step(format!("Add these lines to its settings, and restart it:\n{lines}"));
        };
        let read_directory = (self.program == ServerProgram::PiHole { is_version_6: true })
            .then(|| step!(["sudo pihole-FTL --config misc.etc_dnsmasq_d true"] " and "));
        message
            .step(format!(
                "Put these lines into {file}, in place of any earlier lines for djdns:\n{lines}"
            ))
            .step(step!("Then run ").and(read_directory).and(self.program.restart_step()))
    }

    /// AdGuard Home refuses the whole line if it refuses one domain.
    fn add_adguard_instructions(&self, message: Message) -> Message {
        let domains = self.domains.iter().map(String::as_str);
        let (accepted, refused): (Vec<&str>, Vec<&str>) =
            domains.partition(|domain| self.program.can_forward(domain));

        let message = message.step(format!(
            "Add this line to {ADGUARD_UPSTREAMS_MENU_PATH}, in place of any earlier line for djdns, and apply it:\n    [/{}/]{}",
            accepted.join("/"),
            self.to
        ));
        if refused.is_empty() {
            return message;
        }
        message.cause(format!(
            "The line leaves out {}: AdGuard Home refuses a top-level name with `_`, or with `-` at an end",
            refused.join(", ")
        ))
    }

    /// Only the pages' domains are forwarded, because the program may be the upstream of djdns.
    fn dnsmasq_lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for domain in &self.domains {
            lines.push(format!("server=/{domain}/{}#{}", self.to.ip(), self.to.port()));
            lines.push(format!("rebind-domain-ok=/{domain}/"));
        }
        lines
    }

    fn unbound_lines(&self) -> Vec<String> {
        let mut lines = vec!["server:".to_owned(), "    do-not-query-localhost: no".to_owned()];
        for domain in &self.domains {
            lines.push(format!("    domain-insecure: \"{domain}\""));
            lines.push(format!("    private-domain: \"{domain}\""));
            if UNBOUND_LOCAL_ZONES.iter().any(|zone| format!(".{domain}").ends_with(zone)) {
                lines.push(format!("    local-zone: \"{domain}\" transparent"));
            }
        }

        for domain in &self.domains {
            lines.push("forward-zone:".to_owned());
            lines.push(format!("    name: \"{domain}\""));
            lines.push(format!("    forward-addr: {}@{}", self.to.ip(), self.to.port()));
        }
        lines
    }
}

display_message!(OtherServerProblem);

#[cfg(test)]
mod tests {
    use super::*;

    fn steps(program: ServerProgram, file: Option<&str>) -> String {
        let forwarding = ForwarderSettings {
            program,
            file: file.map(str::to_owned),
            to: "127.0.0.1:5300".parse().unwrap(),
            domains: vec!["ourclub".to_owned(), "attic.home.arpa".to_owned()],
        };
        forwarding.add_instructions(Message::default()).to_text()
    }

    #[test]
    fn only_pi_hole_6_has_to_enable_the_directory() {
        let file = Some("/etc/dnsmasq.d/djdns.conf");
        for is_version_6 in [false, true] {
            let steps = steps(ServerProgram::PiHole { is_version_6 }, file);
            assert!(steps.contains("\n    server=/ourclub/127.0.0.1#5300\n"), "{steps}");
            assert_eq!(steps.contains("misc.etc_dnsmasq_d true"), is_version_6);
        }
    }

    #[test]
    fn any_server_without_a_file_may_be_a_container() {
        let adguard = |file| steps(ServerProgram::AdGuardHome, file);
        assert!(
            adguard(Some("AdGuardHome.yaml"))
                .ends_with("[/ourclub/attic.home.arpa/]127.0.0.1:5300")
        );

        let unknown = steps(ServerProgram::Unknown { process: None }, None);
        for steps in [adguard(None), unknown, steps(ServerProgram::Dnsmasq, None)] {
            assert!(steps.contains("\nA container reaches that address only"), "{steps}");
        }
    }

    #[test]
    fn adguard_gets_only_domains_that_it_accepts() {
        let domains = ["a_b", "a_b.club", "club-", "our-club"].map(str::to_owned).to_vec();
        let to = "127.0.0.1:5300".parse().unwrap();
        let forwarding =
            ForwarderSettings { program: ServerProgram::AdGuardHome, file: None, to, domains };

        let steps = forwarding.add_instructions(Message::default()).to_text();
        assert!(steps.contains("[/a_b.club/our-club/]"), "{steps}");
        assert!(steps.contains("leaves out a_b, club-:"), "{steps}");
        assert!(ServerProgram::Dnsmasq.can_forward("a_b"));
    }

    #[test]
    fn unbound_gives_up_only_its_own_local_zones() {
        let steps = steps(ServerProgram::Unbound, None);
        assert!(steps.contains("local-zone: \"attic.home.arpa\" transparent"), "{steps}");
        assert!(!steps.contains("local-zone: \"ourclub\""), "{steps}");
    }
}
