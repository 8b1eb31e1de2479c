//! The sentences for the problems of the machine's set-up.

pub(crate) mod containers;
pub(crate) mod other_server;

use djdns_base::{
    time::date,
    util::advice::{Advice, advice, display_advice},
};
use djdns_diagnostics::upstream::CONTAINER_NAMESERVER;

use crate::{
    features::system::{NameserverProblem, OutageCause},
    text::{features::gateway::https_command, shell_word::shell_quote},
};

/// The command that makes the https setup have these labels.
pub fn format_https_command(labels: &[String]) -> String {
    let labels = if labels.is_empty() { "--off".into() } else { labels.join(" ") };
    https_command(&labels)
}

impl NameserverProblem {
    pub fn advice(&self) -> Advice {
        use NameserverProblem::*;
        const ENABLE: &str = "`djdns system enable`";
        const DISABLE: &str = "`djdns system disable`";

        match self {
            ServiceDown { outage, is_cut_off, unit } => {
                let effect = match is_cut_off {
                    true => "no name resolves",
                    false => "page names do not resolve. Other names do",
                };
                let down = advice!("the service {}, so {effect}", outage.describe());
                let down = match outage {
                    OutageCause::Stopped => down.then(&format!("Start it with {ENABLE}")),
                    OutageCause::Failed { cause } => {
                        down.then(cause).then("It starts by itself when you have fixed that")
                    }
                    OutageCause::Hung | OutageCause::Killed { .. } => down.then(&format!(
                        "systemd restarts it. Its log: {}",
                        format_journalctl_command(unit)
                    )),
                };
                match is_cut_off {
                    true => down.then(
                        "To use the previous nameservers for an hour, run `djdns system pause 1h`",
                    ),
                    false => down,
                }
            }
            Restarted { outage, at, unit } => advice!(
                "the service {} at {}, and runs again", outage.describe(), date(*at);
                "Its log: {}", format_journalctl_command(unit)
            ),
            GuardStopped => advice!(
                "the guard of the service does not run, so nothing makes djdns the nameserver";
                "Start it with {ENABLE}"
            ),
            NotApplied { cause } => {
                advice!("the service cannot change this machine's nameserver"; "{cause}")
            }
            ProgramMissing { path } => advice!(
                "the service cannot start, because its program {path} was deleted";
                "Install it again with {ENABLE}, or remove the service with {DISABLE}"
            ),
            Interrupted => advice!(
                "a change of the service was interrupted";
                "Finish it with {ENABLE}, or undo it with {DISABLE}"
            ),
            Paused { until } => advice!(
                "this machine uses its previous nameservers until {}", date(*until);
                "To end the pause now, run `djdns system resume`"
            ),

            Taken { server } => advice!(
                "page names are out of reach, because another program has made {server} the nameserver";
                "If that is a VPN, they work again when it ends\n\
                 If this server is to stay for good, run `djdns system enable --force`"
            ),
            NoOtherNames { servers, is_taken: true } => advice!(
                "programs get no answers from {servers}, which another program has written into resolv.conf";
                "Start or end that VPN. If it is gone, {DISABLE} restores the previous nameservers"
            ),
            NoOtherNames { servers, .. } => advice!(
                "programs get no answers for internet names from the nameserver at {servers}";
                "Check the network and the VPN"
            ),
            LostOriginal { server } => advice!(
                "internet names do not resolve, probably because djdns has kept the nameserver of a VPN";
                "Before the VPN, the nameserver was {server}\n\
                 Run {DISABLE}, and then reconnect the network or write that address into /etc/resolv.conf"
            ),
            DomainOfLink { domain, is_page } => advice!(
                "systemd-resolved sends {} below {domain} to the network's server, and not only to djdns", if *is_page { "page names" } else { "names" };
                "The network or a VPN has announced that domain, and can see and forge these names\n\
                 `resolvectl domain` shows the link. Turn off its automatic search domains"
            ),
            NotFound { name, sources, servers } => advice!(
                "programs do not find {name}, although djdns answers it";
                "They ask \"{sources}\" (/etc/nsswitch.conf), and the nameserver at {servers} (/etc/resolv.conf)\n\
                 Check both files, and any firewall or VPN that redirects port 53"
            ),
            VpnBypassed { server } => advice!(
                "a VPN's nameserver {server} is not asked, because its resolv.conf was overwritten";
                "Restart the VPN. If you have refused the fallback, first run `djdns system enable --fallback yes`"
            ),
            SharedWithVpn => advice!(
                "systemd-resolved sends internet names to a VPN too, and takes the first answer";
                "So your settings for these names may have no effect. To change that, remove the VPN's DNS setting"
            ),
            NotRouted => advice!(
                "programs do not ask djdns for this name, because it is in no routed domain";
                "`djdns system status` lists these domains"
            ),
            SettingsNeedTls => advice!(
                "your settings for other names have no effect, because they would end the machine's DNS over TLS";
                "List tls://… servers in `upstreams`, or give up TLS with `djdns system enable --force`"
            ),
            OtherServer(problem) => problem.advice(),
            FallbackBlocked { path } => advice!(
                "the machine would lose its names if the service stopped, because {path} is immutable";
                "Run `sudo chattr -i {}`", shell_quote(path)
            ),

            RelayStopped { unit } => advice!(
                "containers may resolve no names, because their nameserver does not run";
                "Start it with {ENABLE}. If that fails, read its log: {}", format_journalctl_command(unit)
            ),
            RelaySilent => advice!(
                "containers may resolve no names, because their nameserver {CONTAINER_NAMESERVER} does not answer";
                "A firewall or a VPN's kill switch may block it. Allow port 53 of that address"
            ),
            NetworksCutOff(cut_off) => {
                cut_off.advice().then(&format!("Afterwards, {ENABLE} ends this warning"))
            }
            EngineCircle { engine, settings } => advice!(
                "programs get no answers for internet names, perhaps because queries go in a circle";
                "{} tells all containers to ask this machine's nameserver, also that server's own container\n\
                 Remove {CONTAINER_NAMESERVER} from {settings}\n{}", engine.name(), engine.engine_restart_hint()
            ),

            Fragile => advice!(
                "this machine can lose all its names whenever the daemon stops";
                "{ENABLE} installs a service that prevents this. Your pages and options stay"
            ),
            Silent { address, is_cut_off, has_systemd, without_port } => {
                let effect = match is_cut_off {
                    true => "this machine cannot resolve names",
                    false => "page names do not resolve",
                };
                let remedy = match without_port {
                    _ if *has_systemd => format!("{ENABLE} installs a service that runs it"),
                    Some(program) => format_setcap_hint(program),
                    None => "Start it with `djdns serve --background`".to_owned(),
                };
                advice!(
                    "djdns does not answer at {address}, so {effect}";
                    "{remedy}\n{DISABLE} restores the previous nameservers"
                )
            }
        }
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

fn format_journalctl_command(unit: &str) -> String {
    format!("`sudo journalctl -n 50 -u {}`", shell_quote(unit))
}

/// Without systemd, only this gives a user's daemon port 53.
pub fn format_setcap_hint(program: &str) -> String {
    format!(
        "Run `sudo setcap cap_net_bind_service=+ep {}`, and then `djdns serve --restart`",
        shell_quote(program)
    )
}

display_advice!(NameserverProblem);
