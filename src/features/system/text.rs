//! The sentences of the machine's set-up: its status, advice and failures.

use std::fmt::{self, Display, Formatter};

use super::api::{
    Advice, FileState, HttpsStatus, PauseEnd, RollBack, ServiceStatus, SystemError, SystemState,
    SystemStatus,
};
use crate::{
    features::gateway::text::https_command, os::platform::Platform, text::plain_text::list_item,
    time::date, util::plural::joined,
};

/// How the user runs a subcommand of `djdns system`. On Linux, the command itself asks for `sudo`.
fn command(platform: Platform, words: &str) -> String {
    match platform {
        Platform::Linux => format!("`djdns system {words}`"),
        Platform::MacOs => format!("`sudo djdns system {words}`"),
        Platform::Windows => format!("`djdns system {words}` as administrator"),
    }
}

/// On Windows a daemon that this process started would have administrator rights.
fn own_daemon(platform: Platform) -> &'static str {
    match platform {
        Platform::Windows => {
            "\nTo run your own daemon, run `djdns serve --background` without administrator rights"
        }
        _ => "",
    }
}

/// The command that makes the https setup have these labels.
fn https(labels: &[String]) -> String {
    let labels = if labels.is_empty() { "--off".into() } else { labels.join(" ") };
    https_command(&labels)
}

impl Display for Advice {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use Advice::*;
        let enable = |platform: &Platform| command(*platform, "enable");
        f.write_str(&match self {
            Off(Platform::Linux) => "`djdns system enable` makes djdns the nameserver".into(),
            Off(platform) => format!("{} installs the service", enable(platform)),
            Paused(Platform::Linux) => "`djdns system enable` ends the pause".into(),
            Paused(platform) => format!("{} ends the pause", command(*platform, "resume")),
            Interrupted(platform) => format!(
                "a change was interrupted\nFinish it with {}, or undo it with {}",
                enable(platform),
                command(*platform, "disable")
            ),

            PauseOver => {
                "the pause is over, but djdns is not the nameserver again\n\
                 Run `djdns system resume`. The unit djdns-system.service does this after a restart".into()
            }
            ResolvConfReplaced => {
                "another program, probably a DHCP client, has replaced resolv.conf\n\
                 Run `djdns system resume`\n\
                 The units djdns-system.path and djdns-system.service do this automatically".into()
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
                     Run `sudo systemctl start djdns` or `sudo djdns system disable`",
                    joined(silent, " and ")
                )
            }

            ServiceStopped(platform) => {
                format!("a service is not running. Start it with {}", enable(platform))
            }
            ServiceRemoved(platform) => {
                format!("the service is removed. Your pages and keys stay{}", own_daemon(*platform))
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
            PublicNamesNotRouted { platform, domains } => format!(
                "not routed, because the public DNS or a local network may have these names: {}\n\
                 To let a page replace them for all users, run {}",
                domains.join(", "),
                command(*platform, &format!("enable --domain {}", joined(domains.first(), "")))
            ),

            HttpsNeedsNameserver { other_port, has_resolved } => {
                let remedy = match other_port {
                    None => "Run `sudo djdns system enable`".into(),
                    Some(address) if *has_resolved => {
                        format!("Run `sudo djdns system enable --split --address {address}`")
                    }
                    Some(address) => format!(
                        "That needs port 53, but the daemon is at {address}. \
                         Run it as a service, or restart it after\n\
                         `sudo setcap cap_net_bind_service=+ep PATH-OF-DJDNS`. Then run `sudo djdns system enable`"
                    ),
                };
                format!(
                    "browsers find these names only if djdns is this machine's nameserver\n{remedy}"
                )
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
                format!("this machine no longer trusts a root of djdns\n{} installs it again", https(labels))
            }
            RootLeft { name, cause } => format!(
                "the root {name} is still installed. Its key is deleted, so it can sign nothing\n{cause}\n\
                 Remove it in the system's list of certificates, where its name begins with \"djdns root\""
            ),
            HttpsInterrupted { labels } => {
                format!("a change of https was not finished\nRun {}", https(labels))
            }
            HttpsFilesRemoved { labels } => {
                format!("files for https were removed\n{} writes them again", https(labels))
            }
            HttpsPortsMissing { labels } => format!(
                "the gateway's address or its port helper is missing\nRun {}",
                https(labels)
            ),
        })
    }
}

impl PauseEnd {
    pub(crate) fn sentence(self) -> &'static str {
        match self {
            PauseEnd::User => {
                "No timer is set for a test directory. End the pause with `djdns system enable`"
            }
            PauseEnd::LastingTimer => "A systemd timer ends the pause, also after a restart",
            PauseEnd::Timer => {
                "A systemd timer ends the pause. After a restart, run `djdns system resume`"
            }
            PauseEnd::Process => {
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
                 Start it with `systemctl start djdns` or `djdns serve`, or give its address with --address"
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
                joined(failed.iter().map(|failed| format!(". {failed}")), "")
            ),

            ForeignService => {
                "this machine has a service named djdns that `djdns system enable` did not install\n\
                 Remove that service first".into()
            }
            ServiceAsRoot => {
                "the service runs as the user who calls sudo, and never as root\n\
                 Run `sudo djdns system enable` from your own account".into()
            }
            OtherSetup { platform, data_dir, config } => format!(
                "the service is already set up for another data directory or configuration\n\
                 It uses {data_dir} and {config}\nRun {} first",
                command(*platform, "disable")
            ),
            RecordDamaged { platform, path } => format!(
                "the record of the service is damaged, or is from another version of djdns\n\
                 It is {}\nTo remove the service without it, run {}",
                path.display(),
                command(*platform, "disable --force")
            ),
            EnableFailed { platform, cause, roll_back } => match roll_back {
                RollBack::RunsAsBefore => format!("{cause}\nThe service runs as before"),
                RollBack::Removed => {
                    format!("{cause}\nThe changes were undone{}", own_daemon(*platform))
                }
                RollBack::Failed(error) => format!(
                    "{cause}\nUndoing the changes failed too: {error}\nFix the cause and run {}, or run {}",
                    command(*platform, "enable"),
                    command(*platform, "disable")
                ),
            },
            DisableFailed { platform, cause } => {
                format!("{cause}\nFix the cause, and run {} again", command(*platform, "disable"))
            }
            ServedByService(platform) => format!(
                "the system service serves this data directory\n\
                 `djdns system status` shows its state. If it has stopped, run {}",
                command(*platform, "enable")
            ),

            HttpsNeedsService(platform) => format!(
                "https needs the service, and it is not installed or has another version of djdns\nRun {} first",
                command(*platform, "enable")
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
        f.write_str(&render(self))
    }
}

fn render(status: &SystemStatus) -> String {
    let whole = if status.split {
        format!("names below {}", status.domains.join(", "))
    } else {
        "all names".to_owned()
    };
    let mut out = match status.state {
        SystemState::Enabled if status.points_to_djdns => {
            format!("This machine uses djdns at {} for {whole}.\n", joined(&status.addresses, ", "))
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
        out += &format!("log          {}\n", log.display());
    }
    if let Some(HttpsStatus { labels, address, data_dir, .. }) = &status.https {
        let (labels, data_dir) = (labels.join(", "), data_dir.display());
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
    out + &status.advice.iter().map(|line| list_item(line)).collect::<String>()
}
