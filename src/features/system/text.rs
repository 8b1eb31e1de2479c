//! The sentences of the machine's set-up: its status, advice and failures.

use std::fmt::{self, Display, Formatter};

use djdns_api::text::{
    features::{
        gateway::https_command,
        system::{format_https_command, format_setcap_hint},
    },
    plain_text::format_list_item,
};
use djdns_base::{time::date, util::plural::join_displayed};
use djdns_diagnostics::upstream::CONTAINER_NAMESERVER;
use djdns_os::platform::Platform;

use super::api::{
    FileState, HttpsStatus, PauseEndTrigger, PortRedirectBlocker, RollbackOutcome, ServiceStatus,
    SystemAdvice, SystemError, SystemState, SystemStatus,
};

/// How the user runs a subcommand of `djdns system`. Except on Windows, the command itself asks for the password.
fn format_system_command(platform: Platform, words: &str) -> String {
    match platform {
        Platform::Linux | Platform::MacOs => format!("`djdns system {words}`"),
        Platform::Windows => format!("`djdns system {words}` as administrator"),
    }
}

/// On Windows a daemon that this process started would have administrator rights.
fn start_daemon_hint(platform: Platform) -> &'static str {
    match platform {
        Platform::Windows => {
            "\nTo run your own daemon, run `djdns serve --background` without administrator rights"
        }
        _ => "",
    }
}

impl Display for SystemAdvice {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use SystemAdvice::*;
        let enable = |platform: &Platform| format_system_command(*platform, "enable");
        f.write_str(&match self {
            Off(Platform::Linux) => "`djdns system enable` makes djdns the nameserver".into(),
            Off(platform) => format!("{} installs the service", enable(platform)),
            Paused(Platform::Linux) => "`djdns system enable` ends the pause".into(),
            Paused(platform) => format!("{} ends the pause", format_system_command(*platform, "resume")),
            Interrupted(platform) => format!(
                "a change was interrupted\nFinish it with {}, or undo it with {}",
                enable(platform),
                format_system_command(*platform, "disable")
            ),

            PauseOver => {
                "the pause is over, but djdns is not the nameserver again\n\
                 Run `djdns system resume`".into()
            }
            DhcpMayReplace => {
                "a DHCP client can replace resolv.conf and undo this change\n\
                 `djdns system resume` then makes djdns the nameserver again".into()
            }
            ResolvConfReplaced => {
                "another program has replaced resolv.conf\n\
                 Unless that is a VPN, run `djdns system resume`".into()
            }
            FilesEdited => {
                "files were edited since djdns wrote them\n\
                 `djdns system enable --force` overwrites the edits\n\
                 `djdns system disable --force` restores the files from before djdns".into()
            }
            RestoredByHand => {
                "the files from before djdns were restored by hand. \
                 `djdns system enable` changes them again".into()
            }
            NotFirst { manager } => format!(
                "/etc/resolv.conf does not list djdns first yet. Let {manager} write it again"
            ),
            Silent { silent, is_partly, domains } => {
                let silent = silent.iter().map(|(address, cause)| format!("{address} ({cause})"));
                let effect = match domains {
                    _ if *is_partly => "names resolve slowly".into(),
                    Some(domains) => format!("names below {} do not resolve", domains.join(", ")),
                    None => "this machine cannot resolve names".into(),
                };
                format!(
                    "djdns does not answer at {}, so {effect}\n\
                     Start it with `djdns serve --background`, or run `djdns system disable`",
                    join_displayed(silent, " and ")
                )
            }
            DependsOnDaemon { has_systemd } => {
                let remedy = match has_systemd {
                    true => "Without --address, `djdns system enable` installs a service that prevents this",
                    false => "systemd does not run here, so start the daemon at boot yourself. `djdns system disable` always helps",
                };
                format!("this machine can lose all its names while the daemon is stopped\n{remedy}")
            }
            WhoDecides { account, is_limited: true } => {
                format!("{account} now decides the page names for all users of this machine, also for root")
            }
            WhoDecides { account, .. } => format!(
                "{account} now decides names for all users of this machine, also for root\n\
                 Its pages and settings can replace public names too"
            ),
            WidensWithSettings => {
                "other names go where they went before, also with a VPN\n\
                 djdns takes them as soon as you set upstreams, rules, overrides, validation or the query log".into()
            }
            BehindOtherServer => {
                "another DNS server has port 53, so this machine's nameserver stays as it is\n\
                 The real run prints the lines with which that server gets page names from djdns".into()
            }
            RestoredAfterVpn => {
                "another program, probably a VPN, keeps resolv.conf for now\n\
                 When it ends, djdns-cleanup.service restores the file from before djdns and removes itself".into()
            }
            FallbackQuestion => {
                "You have chosen encrypted upstreams or validation. The machine's previous nameservers may have neither\n\
                 Use them while djdns is stopped? Otherwise no name resolves then".into()
            }
            NoFallback => {
                "no name resolves while djdns is stopped, because the previous nameservers are not allowed to replace it\n\
                 They may lack your encryption or validation. To allow them, run `djdns system enable --fallback yes`".into()
            }
            DaemonStopped => "your daemon does not run now. To start it, run `djdns autostart`".into(),
            Searches { domains } => format!(
                "programs also look for short names below {}\n\
                 To end that, run `djdns system enable --no-search`",
                domains.join(", ")
            ),
            SearchBehindOtherServer { domains } => format!(
                "--search has no effect, because djdns leaves resolv.conf alone behind another DNS server\n\
                 Add {} to the search domains in this machine's network settings",
                domains.join(" and ")
            ),
            SearchWithoutPage { domain } => format!(
                "programs do not look for short names below {domain}, because no page has that name\n\
                 They will as soon as you join that page. To correct the name, give --search again"
            ),

            ContainersFollow => {
                "containers get the page names from their next start on".into()
            }
            RestartContainers { engines } => format!(
                "containers that were started while djdns was the nameserver may resolve no names now\n\
                 Restart them{}\n\
                 A container with `--dns {CONTAINER_NAMESERVER}` has to be created again without that option",
                join_displayed(engines.iter().map(|engine| format!(" with `{}`", engine.container_restart_command())), ", and")
            ),
            ContainersNeedOption { engine, has_own } => {
                let cause = match has_own {
                    true => "Its settings name other nameservers",
                    false => "It does not give them this machine's nameserver",
                };
                format!(
                    "{}'s containers do not get the page names in every network\n\
                     {cause}. Start a container that needs them with `--dns {CONTAINER_NAMESERVER}`\n\
                     Do not do that for a DNS server, or in a macvlan or ipvlan network",
                    engine.name()
                )
            }
            NetworksCutOff(cut_off) => cut_off.advice().to_string(),
            EngineKeepsLine { engine, settings } => format!(
                "{}'s containers resolve no names, because they still ask djdns\n\
                 Remove {CONTAINER_NAMESERVER} from {settings}\n{}",
                engine.name(),
                engine.engine_restart_hint()
            ),

            ServiceStopped(platform) => {
                format!("a service is not running. Start it with {}", enable(platform))
            }
            ServiceRemoved(platform) => {
                format!("the service is removed. Your pages and keys stay{}", start_daemon_hint(*platform))
            }
            NoRoutes(platform) => {
                format!("the service has set no routes. Read its log, or run {}", enable(platform))
            }
            ServiceSilent { platform, address, cause } => {
                format!("djdns does not answer at {address} ({cause})\nRun {}", enable(platform))
            }
            NotResolved { platform, name, address } => {
                let remedy = match platform {
                    Platform::Windows => {
                        "Windows may not have read the rules. `Get-DnsClientNrptPolicy -Effective` lists the rules in effect. \
                         If they are missing, restart the machine"
                    }
                    _ if address.port() == 53 => "`scutil --dns` lists the routes in effect",
                    _ => {
                        "Some versions of macOS ignore the port of a route. Every user may open port 53 of all addresses:\n\
                         set `dns = [\"0.0.0.0:53\"]` and `allow = [\"127.0.0.1/32\"]` in the configuration, and run `sudo launchctl kickstart -k system/djdns`"
                    }
                };
                format!(
                    "programs on this machine do not find {name}, although djdns answers it at {address}\n\
                     If a VPN or a program for encrypted DNS runs, try without it\n{remedy}"
                )
            }
            PublicNamesNotRouted { platform, domains, allowed, is_split } => {
                let split = if *is_split { " --split" } else { "" };
                let options = allowed.iter().chain(domains.first()).map(|domain| format!(" --domain {domain}"));
                format!(
                    "not routed, because the public DNS or a local network may have these names: {}\n\
                     To let a page replace them for all users, run {}",
                    domains.join(", "),
                    format_system_command(*platform, &format!("enable{split}{}", join_displayed(options, "")))
                )
            }

            FirefoxLearnsNames { has_guard: true } => {
                "the pages' domains were added to the policies of Firefox, which reads them at its next start".into()
            }
            FirefoxLearnsNames { has_guard: false } => format!(
                "{}\nRun `djdns system enable` again after you join a page with a new domain",
                FirefoxLearnsNames { has_guard: true }
            ),
            FirefoxPoliciesUnusable { file } => format!(
                "Firefox may search for page names or send them to its secure DNS\n\
                 {file} is not a valid policy file. Correct or remove it, then run `djdns system enable`"
            ),
            HttpsNeedsNameserver => {
                "browsers find these names only if djdns is this machine's nameserver\nRun `djdns system enable`".into()
            }
            HttpsKeepsAddresses => {
                "sites and services whose names also have an address do not open by https here\n\
                 They keep that address, because this machine's other DNS server gives the household the same answers\n\
                 Give such a site or service a second name without an address".into()
            }
            HttpsEndsWithReboot => {
                "systemd does not run here, so the gateway's address and ports end with a reboot\n\
                 Run `djdns system resume` as root when the machine starts".into()
            }
            FirefoxNeedsRestart => "Firefox trusts the new root after its next start".into(),
            CurlWantsRevocationList => {
                "the curl of Windows asks for a revocation list, which this root does not have\n\
                 Run it as `curl.exe --ssl-revoke-best-effort`".into()
            }
            NoFirewallRule { program, cause } => format!(
                "a firewall rule was not added, so other machines may not reach this machine\n\
                 {cause}\nAllow inbound UDP for {program}, and TCP on private networks"
            ),
            HttpsNotRouted { labels } => format!(
                "browsers do not find the names below {}, because they are not routed to djdns\n\
                 `djdns system status` shows why",
                labels.join(", ")
            ),
            HttpsUntrusted { labels } => {
                format!("this machine no longer trusts a root of djdns\n{} installs it again", format_https_command(labels))
            }
            RootLeft { name, cause } => format!(
                "the root {name} is still installed. Its key is deleted, so it can sign nothing\n{cause}\n\
                 Remove it in the system's list of certificates, where its name begins with \"djdns root\""
            ),
            HttpsInterrupted { labels } => {
                format!("a change of https was not finished\nRun {}", format_https_command(labels))
            }
            HttpsFilesRemoved { labels } => {
                format!("files for https were removed\n{} writes them again", format_https_command(labels))
            }
            HttpsPortsMissing { labels } => format!(
                "the gateway's address or its port helper is missing\nRun {}",
                format_https_command(labels)
            ),
            HttpsTakesPorts(cause) => format!(
                "https takes ports 80 and 443, so a web server on all addresses cannot start\n{cause}"
            ),
            HttpsHoldsPorts { labels } => format!(
                "https holds ports 80 and 443, so a web server on all addresses cannot start\n\
                 To share the ports, install the package nftables and run {}",
                format_https_command(labels)
            ),
        })
    }
}

impl Display for PortRedirectBlocker {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            PortRedirectBlocker::NftMissing => f.write_str(
                "To share the ports, install the package nftables and run this command again",
            ),
            PortRedirectBlocker::NftRefuses { cause } => {
                write!(
                    f,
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

impl Display for SystemError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use SystemError::*;
        f.write_str(&match self {
            Silent { address, cause } => format!(
                "djdns does not answer at {address} ({cause})\n\
                 This machine could not resolve names through it, so nothing was changed\n\
                 Start it with `djdns serve --background`, or give its address with --address"
            ),
            PortNotAllowed { program } => format!(
                "the daemon does not have port 53, so nothing was changed\n\
                 systemd does not run here, so there is no service that may use the port\n{}",
                format_setcap_hint(program)
            ),
            CannotResolve { address, name } => format!(
                "djdns at {address} cannot resolve `{name}` (SERVFAIL), so nothing was changed\n\
                 This machine could not resolve names through it\n\
                 Check the network, and the resolvers in `djdns config show`\n\
                 With --split, only page names go to djdns"
            ),
            NoResponseAfterChange { cause, failed } => format!(
                "programs on this machine got no response through djdns ({cause})\n\
                 Therefore the nameservers from before are restored\n\
                 `djdns system enable --dry-run` shows what was tried{}",
                join_displayed(failed.iter().map(|failed| format!(". {failed}")), "")
            ),

            OtherDataDir { data_dir } => format!(
                "this machine's nameserver is the daemon of another data directory\n\
                 It uses {data_dir}. To replace it for all users, run `djdns system disable` first"
            ),
            EmbeddedDaemon => {
                "another program runs this daemon, so a service cannot replace it\n\
                 Stop that program, or give the daemon's address with --address".into()
            }
            DaemonHasVariables { names } => format!(
                "the daemon has settings from variables, which a service would lose\n\
                 Move them into the configuration file, and start the daemon without {}",
                names.join(", ")
            ),
            WouldLoseTls => {
                "systemd-resolved uses DNS over TLS, and djdns would not, so nothing was changed\n\
                 List the servers as tls://… in `upstreams` of the configuration, and repeat the command\n\
                 To give up the encryption, add --force".into()
            }
            AddressBesideService => {
                "--address cannot be used while the service is installed\n\
                 The machine follows the service's address. Leave out the option, or run `djdns system disable` first".into()
            }
            FallbackWithoutService => {
                "--fallback applies only to the service on Linux\nThat needs systemd, and no --address".into()
            }
            SearchWithoutService => {
                "--search and --no-search apply only to the service on Linux\n\
                 That needs systemd, and no --address. Otherwise add a search domain in the system's network settings".into()
            }
            SearchOutsidePages { domain } => format!(
                "--search takes a page name, and {domain} is not in your pages\n\
                 Add other search domains in the system's network settings"
            ),
            ServiceStopped => {
                "the pause has ended, but the service does not run\nStart it with `djdns system enable`".into()
            }
            DataDirMissing { data_dir } => format!(
                "its data directory {} is missing. A home directory may be available only after the login",
                data_dir.display()
            ),

            ForeignService => {
                "this machine has a service named djdns that `djdns system enable` did not install\n\
                 Remove that service first".into()
            }
            ServiceAsRoot => {
                "the service runs as the user who calls sudo, and never as root\n\
                 Run `djdns system enable` from your own account".into()
            }
            OtherSetup { platform, data_dir, config } => format!(
                "the service is already set up for another data directory or configuration\n\
                 It uses {data_dir} and {config}\nRun {} first",
                format_system_command(*platform, "disable")
            ),
            RecordDamaged { platform, path } => format!(
                "the record of the service is damaged, or is from another version of djdns\n\
                 It is {}\nTo remove the service without it, run {}",
                path.display(),
                format_system_command(*platform, "disable --force")
            ),
            EnableFailed { platform, cause, roll_back } => match roll_back {
                RollbackOutcome::RunsAsBefore => format!("{cause}\nThe service runs as before"),
                RollbackOutcome::Removed => {
                    format!("{cause}\nThe changes were undone{}", start_daemon_hint(*platform))
                }
                RollbackOutcome::DaemonStopped => format!(
                    "{cause}\nThe changes were undone, but your daemon does not run\n\
                     To start it, run `djdns serve --background`"
                ),
                RollbackOutcome::StillDown => {
                    format!("{cause}\nThe service starts by itself when you have fixed that")
                }
                RollbackOutcome::Failed(error) => format!(
                    "{cause}\nUndoing the changes failed too: {error}\nFix the cause and run {}, or run {}",
                    format_system_command(*platform, "enable"),
                    format_system_command(*platform, "disable")
                ),
            },
            DisableFailed { platform, cause } => {
                format!("{cause}\nFix the cause, and run {} again", format_system_command(*platform, "disable"))
            }
            ServedByService(platform) => format!(
                "the system service serves this data directory\n\
                 `djdns system status` shows its state. If it has stopped, run {}",
                format_system_command(*platform, "enable")
            ),

            HttpsNeedsService(platform) => format!(
                "https needs the service, and it is not installed or has another version of djdns\nRun {} first",
                format_system_command(*platform, "enable")
            ),
            HttpsDamaged { path, cause } => format!(
                "the settings of https cannot be read\n{}: {cause}\nTo remove https without them, run {}",
                path.display(),
                https_command("--off --force")
            ),
            RootStays { step, cause } => format!(
                "cannot {step}\n{cause}\n\
                 Its key is deleted, so it can sign nothing. Repeat the command, or add --force to leave the root installed"
            ),
            HttpsWithoutLabel => {
                format!("name the label for which to enable https, as in {}", https_command("ourclub"))
            }
            HttpsOfOtherDaemon { data_dir } => format!(
                "https is already set up for another daemon or user, and a machine has one gateway\n\
                 Its data directory is {}\nRun {} first",
                data_dir.display(),
                https_command("--off")
            ),
            TooManyLabels { max } => format!(
                "https can be enabled for at most {max} labels\nTurn one off with {}",
                https_command("--off LABEL")
            ),
            HttpsNotSetUp => format!("https is not set up. Run {}", https_command("LABEL")),
        })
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
