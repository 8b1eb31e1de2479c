//! The sentences of the machine's set-up: its status, advice and failures.

use std::fmt::{self, Display, Formatter};

use djdns_api::text::{
    features::{
        gateway::https_command,
        system::{format_https_command, format_setcap_hint},
    },
    plain_text::format_list_item,
};
use djdns_base::{
    time::date,
    util::{
        message::{Message, Step, message, step, to_message},
        plural::join_displayed,
    },
};
use djdns_diagnostics::upstream::CONTAINER_NAMESERVER;
use djdns_os::platform::Platform;

use super::api::{
    FileState, HttpsStatus, PauseEndTrigger, PortRedirectBlocker, RollbackOutcome, ServiceStatus,
    SystemAdvice, SystemError, SystemState, SystemStatus,
};

/// How the user runs a subcommand of `djdns system`. Except on Windows, the command itself asks for the password.
fn system_command(platform: Platform, words: &str) -> Step {
    match platform {
        Platform::Linux | Platform::MacOs => step!(["djdns system {words}"]),
        Platform::Windows => step!(["djdns system {words}"] " as administrator"),
    }
}

/// On Windows a daemon that this process started would have administrator rights.
fn start_own_daemon(platform: Platform) -> Option<Step> {
    (platform == Platform::Windows)
        .then(|| step!("To run your own daemon, run " ["djdns serve --background"] " without administrator rights"))
}

to_message!(SystemAdvice);

impl SystemAdvice {
    /// The form that the documented status has.
    pub(crate) fn to_text(&self) -> String {
        self.message().to_text()
    }

    pub(crate) fn message(&self) -> Message {
        use SystemAdvice::*;
        let enable = |platform: &Platform| system_command(*platform, "enable");
        match self {
            Off(Platform::Linux) => Message::default()
                .step(step!(["djdns system enable"] " makes djdns the nameserver")),
            Off(platform) => Message::default().step(enable(platform).and(" installs the service")),
            Paused(Platform::Linux) => {
                Message::default().step(step!(["djdns system enable"] " ends the pause"))
            }
            Paused(platform) => {
                Message::default().step(system_command(*platform, "resume").and(" ends the pause"))
            }
            Interrupted(platform) => message!("a change was interrupted").step(
                step!("Finish it with ")
                    .and(enable(platform))
                    .and(", or undo it with ")
                    .and(system_command(*platform, "disable")),
            ),

            PauseOver => message!("the pause is over, but djdns is not the nameserver again")
                .step(step!("Run " ["djdns system resume"])),
            DhcpMayReplace => message!("a DHCP client can replace resolv.conf and undo this change")
                .step(step!(["djdns system resume"] " then makes djdns the nameserver again")),
            ResolvConfReplaced => message!("another program has replaced resolv.conf")
                .step(step!("Unless that is a VPN, run " ["djdns system resume"])),
            FilesEdited => message!("files were edited since djdns wrote them")
                .step(step!(["djdns system enable --force"] " overwrites the edits"))
                .step(step!(["djdns system disable --force"] " restores the files from before djdns")),
            RestoredByHand => message!("the files from before djdns were restored by hand")
                .step(step!(["djdns system enable"] " changes them again"))
                .joined(". "),
            NotFirst { manager } => message!("/etc/resolv.conf does not list djdns first yet")
                .step(format!("Let {manager} write it again"))
                .joined(". "),
            Silent { silent, is_partly, domains } => {
                let silent = silent.iter().map(|(address, cause)| format!("{address} ({cause})"));
                let effect = match domains {
                    _ if *is_partly => "names resolve slowly".into(),
                    Some(domains) => format!("names below {} do not resolve", domains.join(", ")),
                    None => "this machine cannot resolve names".into(),
                };
                message!("djdns does not answer at {}, so {effect}", join_displayed(silent, " and "))
                    .step(step!("Start it with " ["djdns serve --background"] ", or run " ["djdns system disable"]))
            }
            DependsOnDaemon { has_systemd } => {
                let remedy = match has_systemd {
                    true => step!(
                        "Without "
                        {"--address"}
                        ", "
                        ["djdns system enable"]
                        " installs a service that prevents this"
                    ),
                    false => step!(
                        "systemd does not run here, so start the daemon at boot yourself. "
                        ["djdns system disable"]
                        " always helps"
                    ),
                };
                message!("this machine can lose all its names while the daemon is stopped").step(remedy)
            }
            WhoDecides { account, is_limited: true } => {
                message!("{account} now decides the page names for all users of this machine, also for root")
            }
            WhoDecides { account, .. } => {
                message!("{account} now decides names for all users of this machine, also for root")
                    .cause("Its pages and settings can replace public names too")
            }
            WidensWithSettings => message!("other names go where they went before, also with a VPN")
                .cause("djdns takes them as soon as you set upstreams, rules, overrides, validation or the query log"),
            BehindOtherServer => message!(
                "another DNS server has port 53, so this machine's nameserver stays as it is"
            )
            .cause("The real run prints the lines with which that server gets page names from djdns"),
            RestoredAfterVpn => message!("another program, probably a VPN, keeps resolv.conf for now")
                .cause("When it ends, djdns-cleanup.service restores the file from before djdns and removes itself"),
            FallbackQuestion => message!("You have chosen encrypted upstreams or validation")
                .cause("The machine's previous nameservers may have neither")
                .joined(". ")
                .step("Use them while djdns is stopped? Otherwise no name resolves then"),
            NoFallback => message!(
                "no name resolves while djdns is stopped, because the previous nameservers are not allowed to replace it"
            )
            .cause("They may lack your encryption or validation")
            .step(step!("To allow them, run " ["djdns system enable --fallback yes"]))
            .joined(". "),
            DaemonStopped => message!("your daemon does not run now")
                .step(step!("To start it, run " ["djdns autostart"]))
                .joined(". "),
            Searches { domains } => message!("programs also look for short names below {}", domains.join(", "))
                .step(step!("To end that, run " ["djdns system enable --no-search"])),
            SearchBehindOtherServer { domains } => {
                message!("--search has no effect, because djdns leaves resolv.conf alone behind another DNS server")
                    .step(format!(
                        "Add {} to the search domains in this machine's network settings",
                        domains.join(" and ")
                    ))
            }
            SearchWithoutPage { domain } => {
                message!("programs do not look for short names below {domain}, because no page has that name")
                    .cause("They will as soon as you join that page")
                    .step(step!("To correct the name, give " {"--search"} " again"))
                    .joined(". ")
            }

            ContainersFollow => message!("containers get the page names from their next start on"),
            RestartContainers { engines } => {
                let mut restart = step!("Restart them");
                for (index, engine) in engines.iter().enumerate() {
                    let joint = if index == 0 { "" } else { ", and" };
                    restart =
                        restart.and(step!("{joint} with " ["{}", engine.container_restart_command()]));
                }
                message!("containers that were started while djdns was the nameserver may resolve no names now")
                    .step(restart)
                    .step(step!(
                        "A container with "
                        ["--dns {CONTAINER_NAMESERVER}"]
                        " has to be created again without that option"
                    ))
            }
            ContainersNeedOption { engine, has_own } => {
                let cause = match has_own {
                    true => "Its settings name other nameservers",
                    false => "It does not give them this machine's nameserver",
                };
                message!("{}'s containers do not get the page names in every network", engine.name())
                    .cause(cause)
                    .step(step!("Start a container that needs them with " ["--dns {CONTAINER_NAMESERVER}"]))
                    .joined(". ")
                    .step("Do not do that for a DNS server, or in a macvlan or ipvlan network")
            }
            NetworksCutOff(cut_off) => cut_off.message(),
            EngineKeepsLine { engine, settings } => {
                message!("{}'s containers resolve no names, because they still ask djdns", engine.name())
                    .step(format!("Remove {CONTAINER_NAMESERVER} from {settings}"))
                    .step(engine.engine_restart_hint())
            }

            ServiceStopped(platform) => message!("a service is not running")
                .step(step!("Start it with ").and(enable(platform)))
                .joined(". "),
            ServiceRemoved(platform) => message!("the service is removed")
                .cause("Your pages and keys stay")
                .joined(". ")
                .step(start_own_daemon(*platform)),
            NoRoutes(platform) => message!("the service has set no routes")
                .step(step!("Read its log, or run ").and(enable(platform)))
                .joined(". "),
            ServiceSilent { platform, address, cause } => {
                message!("djdns does not answer at {address} ({cause})")
                    .step(step!("Run ").and(enable(platform)))
            }
            NotResolved { platform, name, address } => {
                let remedy = match platform {
                    Platform::Windows => {
                        step!(
                            "Windows may not have read the rules. "
                            ["Get-DnsClientNrptPolicy -Effective"]
                            " lists the rules in effect. If they are missing, restart the machine"
                        )
                    }
                    _ if address.port() == 53 => {
                        step!(["scutil --dns"] " lists the routes in effect")
                    }
                    _ => step!(
                        "Some versions of macOS ignore the port of a route. Every user may open port 53 of all addresses:\nset `dns = [\"0.0.0.0:53\"]` and `allow = [\"127.0.0.1/32\"]` in the configuration, and run "
                        ["sudo launchctl kickstart -k system/djdns"]
                    ),
                };
                message!("programs on this machine do not find {name}, although djdns answers it at {address}")
                    .step("If a VPN or a program for encrypted DNS runs, try without it")
                    .step(remedy)
            }
            PublicNamesNotRouted { platform, domains, allowed, is_split } => {
                let split = if *is_split { " --split" } else { "" };
                let options = allowed
                    .iter()
                    .chain(domains.first())
                    .map(|domain| format!(" --domain {domain}"));
                message!(
                    "not routed, because the public DNS or a local network may have these names: {}",
                    domains.join(", ")
                ).step(
                    step!("To let a page replace them for all users, run ").and(system_command(
                        *platform,
                        &format!("enable{split}{}", join_displayed(options, "")),
                    )),
                )
            }

            FirefoxLearnsNames { has_guard: true } => {
                message!(
                    "the pages' domains were added to the policies of Firefox, which reads them at its next start"
                )
            }
            FirefoxLearnsNames { has_guard: false } => FirefoxLearnsNames { has_guard: true }
                .message()
                .step(step!("Run " ["djdns system enable"] " again after you join a page with a new domain")),
            FirefoxPoliciesUnusable { file } => {
                message!("Firefox may search for page names or send them to its secure DNS")
                    .cause(format!("{file} is not a valid policy file"))
                    .step(step!("Correct or remove it, then run " ["djdns system enable"]))
                    .joined(". ")
            }
            HttpsNeedsNameserver => message!("browsers find these names only if djdns is this machine's nameserver")
                .step(step!("Run " ["djdns system enable"])),
            HttpsKeepsAddresses => message!(
                "sites and services whose names also have an address do not open by https here"
            )
            .cause("They keep that address, because this machine's other DNS server gives the household the same answers")
            .step("Give such a site or service a second name without an address"),
            HttpsEndsWithReboot => message!(
                "systemd does not run here, so the gateway's address and ports end with a reboot"
            )
            .step(step!("Run " ["djdns system resume"] " as root when the machine starts")),
            FirefoxNeedsRestart => message!("Firefox trusts the new root after its next start"),
            CurlWantsRevocationList => {
                message!("the curl of Windows asks for a revocation list, which this root does not have")
                    .step(step!("Run it as " ["curl.exe --ssl-revoke-best-effort"]))
            }
            NoFirewallRule { program, cause } => {
                message!("a firewall rule was not added, so other machines may not reach this machine")
                    .cause(cause)
                    .step(format!("Allow inbound UDP for {program}, and TCP on private networks"))
            }
            HttpsNotRouted { labels } => {
                message!(
                    "browsers do not find the names below {}, because they are not routed to djdns",
                    labels.join(", ")
                )
                .step(step!(["djdns system status"] " shows why"))
            }
            HttpsUntrusted { labels } => message!("this machine no longer trusts a root of djdns")
                .step(format_https_command(labels).and(" installs it again")),
            RootLeft { name, cause } => message!("the root {name} is still installed")
                .cause("Its key is deleted, so it can sign nothing")
                .joined(". ")
                .cause(cause)
                .step("Remove it in the system's list of certificates, where its name begins with \"djdns root\""),
            HttpsInterrupted { labels } => message!("a change of https was not finished")
                .step(step!("Run ").and(format_https_command(labels))),
            HttpsFilesRemoved { labels } => message!("files for https were removed")
                .step(format_https_command(labels).and(" writes them again")),
            HttpsPortsMissing { labels } => {
                message!("the gateway's address or its port helper is missing")
                    .step(step!("Run ").and(format_https_command(labels)))
            }
            HttpsTakesPorts(cause) => {
                message!(
                    "https takes ports 80 and 443, so a web server on all addresses cannot start"
                ).then(cause.message())
            }
            HttpsHoldsPorts { labels } => {
                message!("https holds ports 80 and 443, so a web server on all addresses cannot start").step(
                    step!("To share the ports, install the package nftables and run ")
                        .and(format_https_command(labels)),
                )
            }
        }
    }
}

impl PortRedirectBlocker {
    pub(crate) fn message(&self) -> Message {
        match self {
            PortRedirectBlocker::NftMissing => Message::default().step(
                "To share the ports, install the package nftables and run this command again",
            ),
            PortRedirectBlocker::NftRefuses { cause } => {
                message!(
                    "Sharing the ports needs an nftables rule, which this system refuses: {cause}"
                )
            }
        }
    }
}

impl PauseEndTrigger {
    pub(crate) fn describe(self) -> &'static str {
        match self {
            PauseEndTrigger::User => {
                "No timer is set for a test directory. End the pause with `djdns system enable`"
            }
            PauseEndTrigger::Service => "The service ends the pause, also after a restart",
            PauseEndTrigger::Unsaved => {
                "That time could not be saved, so only `djdns system enable` or a restart ends the pause"
            }
            PauseEndTrigger::LastingTimer => "A systemd timer ends the pause, also after a restart",
            PauseEndTrigger::Timer => {
                "A systemd timer ends the pause. After a restart, run `djdns system resume`"
            }
            PauseEndTrigger::Process => {
                "A background process ends the pause. After a restart, run `djdns system resume`"
            }
        }
    }
}

to_message!(SystemError);

impl SystemError {
    pub(crate) fn message(&self) -> Message {
        use SystemError::*;
        match self {
            Silent { address, cause } => message!("djdns does not answer at {address} ({cause})")
                .cause("This machine could not resolve names through it, so nothing was changed")
                .step(step!(
                    "Start it with "
                    ["djdns serve --background"]
                    ", or give its address with "
                    {"--address"}
                )),
            PortNotAllowed { program } => {
                message!("the daemon does not have port 53, so nothing was changed")
                    .cause("systemd does not run here, so there is no service that may use the port")
                    .step(format_setcap_hint(program))
            }
            CannotResolve { address, name } => {
                message!("djdns at {address} cannot resolve `{name}` (SERVFAIL), so nothing was changed")
                    .cause("This machine could not resolve names through it")
                    .step(step!("Check the network, and the resolvers in " ["djdns config show"]))
                    .step(step!("With " {"--split"} ", only page names go to djdns"))
            }
            NoResponseAfterChange { cause, failed } => {
                message!("programs on this machine got no response through djdns ({cause})")
                    .cause("Therefore the nameservers from before are restored")
                    .step(step!(
                        ["djdns system enable --dry-run"]
                        (" shows what was tried{}", join_displayed(failed.iter().map(|failed| format!(". {failed}")), ""))
                    ))
            }

            OtherDataDir { data_dir } => {
                message!("this machine's nameserver is the daemon of another data directory")
                    .cause(format!("It uses {data_dir}"))
                    .step(step!("To replace it for all users, run " ["djdns system disable"] " first"))
                    .joined(". ")
            }
            EmbeddedDaemon => message!("another program runs this daemon, so a service cannot replace it")
                .step(step!("Stop that program, or give the daemon's address with " {"--address"})),
            DaemonHasVariables { names } => {
                message!("the daemon has settings from variables, which a service would lose")
                    .step(format!(
                        "Move them into the configuration file, and start the daemon without {}",
                        names.join(", ")
                    ))
            }
            WouldLoseTls => message!(
                "systemd-resolved uses DNS over TLS, and djdns would not, so nothing was changed"
            )
            .step("List the servers as tls://… in `upstreams` of the configuration, and repeat the command")
            .step(step!("To give up the encryption, add " {"--force"})),
            AddressBesideService => message!("--address cannot be used while the service is installed")
                .cause("The machine follows the service's address")
                .step(step!("Leave out the option, or run " ["djdns system disable"] " first"))
                .joined(". "),
            FallbackWithoutService => message!("--fallback applies only to the service on Linux")
                .step(step!("That needs systemd, and no " {"--address"})),
            SearchWithoutService => message!("--search and --no-search apply only to the service on Linux")
                .step(step!("That needs systemd, and no " {"--address"}))
                .step("Otherwise add a search domain in the system's network settings")
                .joined(". "),
            SearchOutsidePages { domain } => {
                message!("--search takes a page name, and {domain} is not in your pages")
                    .step("Add other search domains in the system's network settings")
            }
            ServiceStopped => message!("the pause has ended, but the service does not run")
                .step(step!("Start it with " ["djdns system enable"])),
            DataDirMissing { data_dir } => {
                message!("its data directory {} is missing", data_dir.display())
                    .cause("A home directory may be available only after the login")
                    .joined(". ")
            }

            ForeignService => message!("this machine has a service named djdns that djdns did not install")
                .step("Remove that service first"),
            ServiceAsRoot => message!("the service runs as the user who calls sudo, and never as root")
                .step(step!("Run " ["djdns system enable"] " from your own account")),
            OtherSetup { platform, data_dir, config } => {
                message!("the service is already set up for another data directory or configuration")
                    .cause(format!("It uses {data_dir} and {config}"))
                    .step(step!("Run ").and(system_command(*platform, "disable")).and(" first"))
            }
            RecordDamaged { platform, path } => {
                message!("the record of the service is damaged, or is from another version of djdns")
                    .cause(format!("It is {}", path.display()))
                    .step(
                        step!("To remove the service without it, run ")
                            .and(system_command(*platform, "disable --force")),
                    )
            }
            EnableFailed { platform, cause, roll_back } => match roll_back {
                RollbackOutcome::RunsAsBefore => cause.clone().cause("The service runs as before"),
                RollbackOutcome::Removed => {
                    cause.clone().cause("The changes were undone").step(start_own_daemon(*platform))
                }
                RollbackOutcome::DaemonStopped => cause
                    .clone()
                    .cause("The changes were undone, but your daemon does not run")
                    .step(step!("To start it, run " ["djdns serve --background"])),
                RollbackOutcome::StillDown => {
                    cause.clone().cause("The service starts by itself when you have fixed that")
                }
                RollbackOutcome::Failed(error) => cause
                    .clone()
                    .then(message!("Undoing the changes failed too: ").because(error))
                    .step(
                        step!("Fix the cause and run ")
                            .and(system_command(*platform, "enable"))
                            .and(", or run ")
                            .and(system_command(*platform, "disable")),
                    ),
            },
            DisableFailed { platform, cause } => cause.clone().step(
                step!("Fix the cause, and run ")
                    .and(system_command(*platform, "disable"))
                    .and(" again"),
            ),
            ServedByService(platform) => message!("the system service serves this data directory")
                .step(step!(["djdns system status"] " shows its state"))
                .step(step!("If it has stopped, run ").and(system_command(*platform, "enable")))
                .joined(". "),

            HttpsNeedsService(platform) => {
                message!("https needs the service, and it is not installed or has another version of djdns")
                    .step(step!("Run ").and(system_command(*platform, "enable")).and(" first"))
            }
            HttpsDamaged { path, cause } => {
                message!("the settings of https cannot be read"; "{}: {cause}", path.display()).step(
                    step!("To remove https without them, run ").and(https_command("--off --force")),
                )
            }
            RootStays { step, cause } => message!("cannot {step}")
                .cause(cause)
                .cause("Its key is deleted, so it can sign nothing")
                .step(step!("Repeat the command, or add " {"--force"} " to leave the root installed"))
                .joined(". "),
            HttpsWithoutLabel => message!("name the label for which to enable https")
                .step(step!("as in ").and(https_command("ourclub")))
                .joined(", "),
            HttpsOfOtherDaemon { data_dir } => {
                message!("https is already set up for another daemon or user, and a machine has one gateway")
                    .cause(format!("Its data directory is {}", data_dir.display()))
                    .step(step!("Run ").and(https_command("--off")).and(" first"))
            }
            TooManyLabels { max } => message!("https can be enabled for at most {max} labels")
                .step(step!("Turn one off with ").and(https_command("--off LABEL"))),
            HttpsNotSetUp => message!("https is not set up")
                .step(step!("Run ").and(https_command("LABEL")))
                .joined(". "),
        }
    }
}

impl Display for SystemStatus {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&format_status(self))
    }
}

fn format_status(status: &SystemStatus) -> String {
    let whole = if status.split {
        format!("names below {}", status.domains.join(", "))
    } else {
        "all names".to_owned()
    };
    let mut out = match status.state {
        SystemState::Enabled if status.points_to_djdns => {
            format!(
                "This machine uses djdns at {} for {whole}.\n",
                join_displayed(&status.addresses, ", ")
            )
        }
        SystemState::Enabled => {
            "This machine was set to use djdns, but does not use it now.\n".to_owned()
        }
        SystemState::Paused => {
            let until = status.paused_until.map_or("?".to_owned(), date);
            format!("djdns is paused until {until}: this machine uses its previous nameservers.\n")
        }
        SystemState::Interrupted => "A change of the nameserver was interrupted.\n".to_owned(),
        SystemState::Off => "This machine does not use djdns.\n".to_owned(),
    };
    out += &format!("managed by   {}\n", status.manager);
    if !status.resolv_conf.is_empty() {
        out += &format!(
            "resolv.conf  {}; {}\n",
            status.resolv_conf,
            match &status.nameservers[..] {
                [] => "no nameserver".to_owned(),
                some => format!("nameserver {}", some.join(", ")),
            }
        );
    }
    if let Some(ServiceStatus { data_dir, log, daemon_runs, .. }) = &status.service {
        let state = if *daemon_runs { "running" } else { "stopped" };
        out += &format!("service      {state}, for {}\n", data_dir.display());
        if status.resolv_conf.is_empty() {
            out += &format!("log          {}\n", log.display());
        }
    }
    if let Some(HttpsStatus { labels, address, data_dir, .. }) = &status.https {
        let labels = labels.join(", ");
        let data_dir = data_dir.display();
        out += &format!("https        for {labels}; at {address}, by the daemon of {data_dir}\n");
    }
    let for_https = status.https.iter().flat_map(|https| &https.changes);
    for change in status.changes.iter().chain(for_https) {
        let state = match change.state {
            FileState::AsWritten => "written by djdns",
            FileState::AsBefore => "as before djdns",
            FileState::Edited => "edited since (- as djdns wrote it, + now)",
        };
        out += &format!("{}: {state}\n", change.path);
        out += &change.difference.iter().map(|line| format!("{line}\n")).collect::<String>();
    }
    out + &status.advice.iter().map(|line| format_list_item(line)).collect::<String>()
}
