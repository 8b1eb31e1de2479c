//! The sentences about another DNS server on this machine, and the lines for its settings.

use std::{
    fmt,
    fmt::{Display, Formatter},
};

use djdns_base::util::advice::{Advice, advice, display_advice};

use crate::{
    features::system::other_server::{ForwarderSettings, OtherServerProblem, ServerProgram},
    text::{
        features::system::format_https_command, plain_text::sanitize, problem::TAKE_PORT_53_HINT,
    },
};

/// The domains that Unbound answers itself, before it looks at forwarded zones (unbound.conf(5), "default local zones").
const UNBOUND_LOCAL_ZONES: [&str; 2] = [".home.arpa", ".test"];

/// Where the web interface of AdGuard Home has its upstreams. It overwrites edits of its file while it runs.
const ADGUARD_UPSTREAMS_MENU_PATH: &str = "\"Upstream DNS servers\" in its DNS settings";

/// The steps for a server that may have a loopback interface of its own.
pub(crate) const CONTAINER_SETUP_HINT: &str = "A container reaches that address only with the host's network. Otherwise first add its network to \
    the setting `allow` of djdns, and this machine's LAN address with a port to `dns`\n\
    After `djdns serve --restart`, `djdns status` prints these steps with that address";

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
    fn restart_command(&self) -> &'static str {
        match self {
            ServerProgram::PiHole { .. } => "`sudo systemctl restart pihole-FTL`",
            ServerProgram::Dnsmasq => "`sudo systemctl restart dnsmasq`",
            ServerProgram::Unbound => "`sudo systemctl restart unbound`",
            ServerProgram::AdGuardHome | ServerProgram::Unknown { .. } => {
                "its command for a restart"
            }
        }
    }
}

impl OtherServerProblem {
    pub fn advice(&self) -> Advice {
        match self {
            OtherServerProblem::NotForwarded { names, forwarding } => advice!(
                "{} has port 53 on this machine, and its clients do not get all page names", forwarding.program;
                "For example, it does not find {}\n{}", names.join(", "), forwarding.format_instructions()
            ),
            OtherServerProblem::Outdated { domains, forwarding } => advice!(
                "{} forwards a domain to djdns that has no page on this machine", forwarding.program;
                "Queries for {} can go in a circle, and then time out\n{}", domains.join(", "), forwarding.format_instructions()
            ),
            OtherServerProblem::NotAsked { program, address, servers } => advice!(
                "{program} answers page names, but this machine's own programs do not ask it";
                "They ask {servers}. Make {address} the first nameserver in the machine's network settings, \
                 or in /etc/resolv.conf"
            ),
            OtherServerProblem::SharesGateway { program, labels } => advice!(
                "{program} gives the household an unreachable address for sites and services";
                "It passes on the gateway's address, which exists only inside this machine\n\
                 To let names with an address of their own keep it, run {}", format_https_command(labels)
            ),
            OtherServerProblem::Leftover { program, file } => {
                let place = match program {
                    ServerProgram::AdGuardHome => ADGUARD_UPSTREAMS_MENU_PATH.to_owned(),
                    _ => format!("{file}, and run {}", program.restart_command()),
                };
                advice!(
                    "{program} still forwards page names to djdns, and they fail while no daemon answers";
                    "To end that, remove the lines for djdns from {place}"
                )
            }
            OtherServerProblem::Stopped { address } => advice!(
                "programs get no page names, because the DNS server that had port 53 does not answer";
                "djdns leaves the port to that server, and answers at {address}. Start that server\n\
                 If it is gone for good, {TAKE_PORT_53_HINT}"
            ),
        }
    }
}

impl ForwarderSettings {
    /// What the user writes where, and runs afterwards.
    fn format_instructions(&self) -> String {
        let steps = self.format_config_changes();
        match self.file.is_none() && self.to.ip().is_loopback() {
            true => format!("{steps}\n{CONTAINER_SETUP_HINT}"),
            false => steps,
        }
    }

    fn format_config_changes(&self) -> String {
        let lines = match &self.program {
            ServerProgram::PiHole { .. } | ServerProgram::Dnsmasq => self.dnsmasq_lines(),
            ServerProgram::Unbound => self.unbound_lines(),
            ServerProgram::AdGuardHome => return self.format_adguard_instructions(),
            ServerProgram::Unknown { process } => {
                let hint = match process {
                    Some(_) => "",
                    None => "\n`djdns system enable` names the program",
                };
                return format!(
                    "Let it forward only these domains to {}: {}\n\
                     Exempt them from its DNSSEC validation and its rebind protection{hint}",
                    self.to,
                    self.domains.join(", ")
                );
            }
        };
        let lines = format!("    {}", lines.join("\n    "));

        if let Some(file) = &self.file {
            let switch = match self.program {
                ServerProgram::PiHole { is_version_6: true } => {
                    "`sudo pihole-FTL --config misc.etc_dnsmasq_d true` and "
                }
                _ => "",
            };
            let restart = self.program.restart_command();
            return format!(
                "Put these lines into {file}, in place of any earlier lines for djdns:\n{lines}\nThen run {switch}{restart}"
            );
        }
        format!("Add these lines to its settings, and restart it:\n{lines}")
    }

    /// AdGuard Home refuses the whole line if it refuses one domain.
    fn format_adguard_instructions(&self) -> String {
        let domains = self.domains.iter().map(String::as_str);
        let (accepted, refused): (Vec<&str>, Vec<&str>) =
            domains.partition(|domain| self.program.can_forward(domain));

        let mut steps = format!(
            "Add this line to {ADGUARD_UPSTREAMS_MENU_PATH}, in place of any earlier line for djdns, and apply it:\n    [/{}/]{}",
            accepted.join("/"),
            self.to
        );
        if !refused.is_empty() {
            steps += &format!(
                "\nThe line leaves out {}: AdGuard Home refuses a top-level name with `_`, or with `-` at an end",
                refused.join(", ")
            );
        }
        steps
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

display_advice!(OtherServerProblem);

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
        forwarding.format_instructions()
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
            assert!(steps.ends_with(CONTAINER_SETUP_HINT), "{steps}");
        }
    }

    #[test]
    fn adguard_gets_only_domains_that_it_accepts() {
        let domains = ["a_b", "a_b.club", "club-", "our-club"].map(str::to_owned).to_vec();
        let to = "127.0.0.1:5300".parse().unwrap();
        let forwarding =
            ForwarderSettings { program: ServerProgram::AdGuardHome, file: None, to, domains };

        let steps = forwarding.format_instructions();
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
