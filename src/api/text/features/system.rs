//! The sentences for the problems of the machine's set-up.

pub(crate) mod containers;
pub(crate) mod other_server;

use djdns_base::{
    time::date,
    util::message::{Message, Step, display_message, message, step},
};
use djdns_diagnostics::upstream::CONTAINER_NAMESERVER;

use crate::{
    features::system::{NameserverProblem, OutageCause},
    problem::Severity,
    text::{
        features::gateway::https_command,
        problem::description::{Description, notice},
        shell_word::shell_quote,
    },
};

/// The command that makes the https setup have these labels.
pub fn format_https_command(labels: &[String]) -> Step {
    let labels = if labels.is_empty() { "--off".into() } else { labels.join(" ") };
    https_command(&labels)
}

impl NameserverProblem {
    pub fn message(&self) -> Message {
        self.describe().message
    }

    pub(crate) fn describe(&self) -> Description {
        use NameserverProblem::*;
        let enable = |lead: &str| step!("{lead}"["djdns system enable"]);
        let disable = |lead: &str| step!("{lead}"["djdns system disable"]);

        let description = match self {
            ServiceDown { outage, is_cut_off, unit } => {
                let effect = if *is_cut_off { "no name resolves" } else { "page names do not resolve. Other names do" };
                let down = notice("nameserver-service-down", message!("the service {}, so {effect}", outage.describe()));
                let down = match outage {
                    OutageCause::Stopped => down.step(enable("Start it with ")),
                    OutageCause::Failed { cause } => {
                        down.cause(cause.as_str()).cause("It starts by itself when you have fixed that")
                    }
                    OutageCause::Hung | OutageCause::Killed { .. } => {
                        down.cause("systemd restarts it").step(read_log("Its log: ", unit)).joined(". ")
                    }
                };
                down.step(is_cut_off.then(|| {
                    step!("To use the previous nameservers for an hour, run " ["djdns system pause 1h"])
                }))
            }
            Restarted { outage, at, unit } => notice(
                "nameserver-restarted",
                message!("the service {} at {}, and runs again", outage.describe(), date(*at)),
            )
            .step(read_log("Its log: ", unit)),
            GuardStopped => notice(
                "nameserver-guard-stopped",
                message!("the guard of the service does not run, so nothing makes djdns the nameserver"),
            )
            .step(enable("Start it with ")),
            NotApplied { cause } => notice(
                "nameserver-not-applied",
                message!("the service cannot change this machine's nameserver"; "{cause}"),
            ),
            ProgramMissing { path } => notice(
                "nameserver-program-missing",
                message!("the service cannot start, because its program {path} was deleted"),
            )
            .step(enable("Install it again with "))
            .step(disable("remove the service with "))
            .joined(", or "),
            Interrupted => notice("nameserver-interrupted", message!("a change of the service was interrupted"))
                .step(enable("Finish it with "))
                .step(disable("undo it with "))
                .joined(", or "),
            Paused { until } => notice(
                "nameserver-paused",
                message!("this machine uses its previous nameservers until {}", date(*until)),
            )
            .step(step!("To end the pause now, run " ["djdns system resume"]))
            .headline(14, "djdns is paused as this machine's nameserver, see below"),

            Taken { server } => notice(
                "nameserver-taken",
                message!(
                    "page names are out of reach, because another program has made {server} the nameserver";
                    "If that is a VPN, they work again when it ends"
                ),
            )
            .step(step!("If this server is to stay for good, run " ["djdns system enable --force"])),
            NoOtherNames { servers, is_taken } => {
                let message = if *is_taken {
                    message!("programs get no answers from {servers}, which another program has written into resolv.conf")
                        .step("Start or end that VPN")
                        .step(disable("If it is gone, ").and(" restores the previous nameservers"))
                        .joined(". ")
                } else {
                    message!("programs get no answers for internet names from the nameserver at {servers}")
                        .step("Check the network and the VPN")
                };
                notice("nameserver-no-other-names", message)
            }
            LostOriginal { server } => notice(
                "nameserver-lost-original",
                message!(
                    "internet names do not resolve, probably because djdns has kept the nameserver of a VPN";
                    "Before the VPN, the nameserver was {server}"
                ),
            )
            .step(disable("Run ").and(", and then reconnect the network or write that address into /etc/resolv.conf")),
            DomainOfLink { domain, is_page } => notice(
                "nameserver-domain-of-link",
                message!(
                    "systemd-resolved sends {} below {domain} to the network's server, and not only to djdns",
                    if *is_page { "page names" } else { "names" };
                    "The network or a VPN has announced that domain, and can see and forge these names"
                ),
            )
            .step(step!(["resolvectl domain"] " shows the link. Turn off its automatic search domains")),
            NotFound { name, sources, servers } => notice(
                "nameserver-not-found",
                message!(
                    "programs do not find {name}, although djdns answers it";
                    "They ask \"{sources}\" (/etc/nsswitch.conf), and the nameserver at {servers} (/etc/resolv.conf)"
                ),
            )
            .step("Check both files, and any firewall or VPN that redirects port 53"),
            VpnBypassed { server } => notice(
                "nameserver-vpn-bypassed",
                message!("a VPN's nameserver {server} is not asked, because its resolv.conf was overwritten"),
            )
            .step(step!("Restart the VPN. If you have refused the fallback, first run " ["djdns system enable --fallback yes"])),
            SharedWithVpn => notice(
                "nameserver-shared-with-vpn",
                message!(
                    "systemd-resolved sends internet names to a VPN too, and takes the first answer";
                    "So your settings for these names may have no effect"
                ),
            )
            .step("To change that, remove the VPN's DNS setting")
            .joined(". "),
            NotRouted => notice(
                "nameserver-not-routed",
                message!("programs do not ask djdns for this name, because it is in no routed domain"),
            )
            .step(step!(["djdns system status"] " lists these domains")),
            SettingsNeedTls => notice(
                "nameserver-settings-need-tls",
                message!("your settings for other names have no effect, because they would end the machine's DNS over TLS"),
            )
            .step(step!("List tls://… servers in `upstreams`, or give up TLS with " ["djdns system enable --force"])),
            OtherServer(problem) => notice("nameserver-other-server", problem.message()),
            FallbackBlocked { path } => notice(
                "nameserver-fallback-blocked",
                message!("the machine would lose its names if the service stopped, because {path} is immutable"),
            )
            .step(step!("Run " ["sudo chattr -i {}", shell_quote(path)])),

            RelayStopped { unit } => notice(
                "nameserver-relay-stopped",
                message!("containers may resolve no names, because their nameserver does not run"),
            )
            .step(enable("Start it with "))
            .step(read_log("If that fails, read its log: ", unit))
            .joined(". "),
            RelaySilent => notice(
                "nameserver-relay-silent",
                message!(
                    "containers may resolve no names, because their nameserver {CONTAINER_NAMESERVER} does not answer";
                    "A firewall or a VPN's kill switch may block it"
                ),
            )
            .step("Allow port 53 of that address")
            .joined(". "),
            NetworksCutOff(cut_off) => notice("nameserver-networks-cut-off", cut_off.message())
                .step(enable("Afterwards, ").and(" ends this warning")),
            EngineCircle { engine, settings } => notice(
                "nameserver-engine-circle",
                message!(
                    "programs get no answers for internet names, perhaps because queries go in a circle";
                    "{} tells all containers to ask this machine's nameserver, also that server's own container", engine.name()
                ),
            )
            .step(format!("Remove {CONTAINER_NAMESERVER} from {settings}"))
            .step(engine.engine_restart_hint()),

            Fragile => notice("nameserver-fragile", message!("this machine can lose all its names whenever the daemon stops"))
                .step(enable("").and(" installs a service that prevents this. Your pages and options stay")),
            Silent { address, is_cut_off, has_systemd, without_port } => {
                let effect = if *is_cut_off { "this machine cannot resolve names" } else { "page names do not resolve" };
                let start = match without_port {
                    _ if *has_systemd => enable("").and(" installs a service that runs it"),
                    Some(program) => format_setcap_hint(program),
                    None => step!("Start it with " ["djdns serve --background"]),
                };
                notice("nameserver-silent", message!("djdns does not answer at {address}, so {effect}"))
                    .step(start)
                    .step(disable("").and(" restores the previous nameservers"))
            }
        };

        if !self.is_outage() {
            return description;
        }
        description
            .severity(Severity::Error)
            .headline(1, "this machine's programs cannot use djdns, see below")
    }
}

impl OutageCause {
    fn describe(&self) -> String {
        match self {
            OutageCause::Stopped => "is stopped".to_owned(),
            OutageCause::Hung => "stopped responding".to_owned(),
            OutageCause::Killed { signal } => format!("was killed by the signal {signal}"),
            OutageCause::Failed { .. } => "failed".to_owned(),
        }
    }
}

fn read_log(lead: &str, unit: &str) -> Step {
    step!("{lead}" ["sudo journalctl -n 50 -u {}", shell_quote(unit)])
}

/// Without systemd, only this gives a user's daemon port 53.
pub fn format_setcap_hint(program: &str) -> Step {
    step!("Run " ["sudo setcap cap_net_bind_service=+ep {}", shell_quote(program)] ", and then " ["djdns serve --restart"])
}

display_message!(NameserverProblem);
