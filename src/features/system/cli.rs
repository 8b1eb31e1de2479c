//! `djdns system`: makes djdns the nameserver of this machine, and undoes it.

use std::{
    io::IsTerminal,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    path::PathBuf,
};

use crate::api::SystemStatus;
use clap::{Args, Subcommand, ValueEnum, builder::BoolishValueParser};
use djdns_api::text::features::gateway::https_command;
use djdns_base::{
    time,
    util::{message::step, plural::join_displayed},
};
use djdns_cli::{args, context::CommandContext, json::contract::prints, output};
use djdns_client::{
    ClientError, QuestionKind, Result, local_time, options::SystemOptions, session::read_env_var,
};
use djdns_os::clock;
use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::Serialize;

use super::client::{
    NameserverOptions, SystemChange, SystemPlan,
    https::{HttpsOptions, ports},
    service,
    service::ServiceKind,
    systemd,
};
use crate::client::{
    https::{
        enable_https, plan_system_https, plan_system_https_off, system_https,
        system_https_candidates, system_https_off,
    },
    plan_system_disable, plan_system_enable, plan_system_pause, program_or_default, system_disable,
    system_enable, system_pause, system_resume, system_resume_after_pause, system_status,
    system_update,
};

mod elevate;

#[derive(Serialize, JsonSchema)]
pub(crate) struct SystemPlanJson {
    /// `null` if nothing would change.
    plan: Option<SystemPlan>,
}

/// What a command has changed. `already` means that nothing had to change.
#[derive(Serialize, JsonSchema)]
#[serde(untagged)]
pub(crate) enum SystemChangeJson {
    Enabled { addresses: Vec<SocketAddr>, domains: Vec<String>, already: bool },
    Paused { paused_until: u64 },
    HttpsEnabled { labels: Vec<String>, address: Ipv4Addr, already: bool },
    HttpsDisabled { removed: Vec<String> },
    Other { already: bool },
}
pub(crate) mod runner;

/// Make djdns the nameserver of this machine, or undo it.
///
/// It installs the daemon as a service that starts at boot. Commands that change the machine ask for your
/// password. On Windows, use a terminal that runs as administrator.
///
/// On Linux it works with systemd-resolved, NetworkManager, resolvconf, openresolv and a plain /etc/resolv.conf.
/// Every changed file is saved in /var/lib/djdns-system/system.json first, and `disable` restores it
/// exactly. Files that you edited since are shown and not changed, unless you give --force.
///
/// On Windows and macOS only the names in pages are sent to djdns.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns system enable --dry-run\n  djdns system status")]
pub(crate) struct SystemCommand {
    #[command(subcommand)]
    what: SystemSubcommand,
    /// Work on a directory that looks like a machine, and run no commands
    #[arg(long, global = true, value_name = "DIR", env = "DJDNS_SYSTEM_ROOT", hide = true)]
    root: Option<PathBuf>,
}

#[derive(Subcommand)]
enum SystemSubcommand {
    Enable(SystemEnableCommand),
    Disable(SystemDisableCommand),
    Status(SystemStatusCommand),
    Pause(SystemPauseCommand),
    Resume(SystemResumeCommand),
    Https(SystemHttpsCommand),
    #[command(hide = true)]
    Routes(SystemRoutesCommand),
    #[command(hide = true)]
    Guard(SystemGuardCommand),
    #[command(hide = true)]
    Relay(SystemRelayCommand),
    #[command(hide = true)]
    Update(SystemUpdateCommand),
    #[command(hide = true)]
    Prepare(SystemPrepareCommand),
}

/// Make djdns the nameserver of this machine.
///
/// A service takes over your daemon with its pages and options, also for pages that you join later. Nothing
/// is changed if it does not answer. The command also updates and starts the service, finishes an interrupted
/// change, and ends a pause. Without options, the previous options stay in effect. --split, --search and
/// --fallback also stay when you give another option.
///
/// With systemd-resolved, djdns gets only page names until you have a setting for other names, such as `upstreams`.
/// Otherwise Linux sends it all names, and it asks the servers that the machine would ask.
///
/// On Linux the machine uses its previous nameservers whenever the service does not answer. The service needs
/// systemd. Without it, the daemon has to run on port 53, and no name resolves while it is stopped.
///
/// With Docker or Podman, the service also gives containers the page names. It says if a container needs an option
/// for that, or in order to keep its other names.
///
/// On Linux it adds your pages' domains to the policies of Firefox, so that Firefox does not search for page names
/// or send them to its secure DNS.
///
/// Afterwards it offers `djdns system https` for your pages. It installs no certificate unless you agree.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns system enable --dry-run\n  djdns system enable\n  djdns system enable --split --domain ct"
)]
#[command(add = prints::<SystemChangeJson>().or::<SystemPlanJson>("with --dry-run"))]
struct SystemEnableCommand {
    /// Send only page names to djdns, whatever your settings are; on Linux it needs systemd-resolved
    #[arg(long)]
    split: bool,
    /// Send all names to djdns, also with systemd-resolved, and undo --split. Only on Linux
    #[arg(long, conflicts_with = "split")]
    all: bool,
    /// A domain of your pages; may be repeated [default: the domains of the daemon]. The service needs this
    /// only for a public domain that your pages may replace
    #[arg(long, value_name = "NAME", value_parser = parse_domain)]
    domain: Vec<Name>,
    /// Let programs find short names below this page name, so that `ssh nas` reaches nas.ourclub; may be repeated. Only on Linux
    #[arg(long, value_name = "NAME", value_parser = parse_domain)]
    search: Vec<Name>,
    /// Undo --search
    #[arg(long, conflicts_with = "search")]
    no_search: bool,
    /// Install no service, and use the daemon at this address; may be repeated. Only on Linux
    #[arg(long, value_name = "ADDR", value_parser = parse_address)]
    address: Vec<SocketAddr>,
    /// Whether the previous nameservers replace a stopped service: yes or no. Only on Linux [default: yes, unless
    /// you have configured encrypted upstreams or validation]
    #[arg(long, value_name = "CHOICE", value_parser = BoolishValueParser::new(), hide_possible_values = true)]
    fallback: Option<bool>,
    /// Also overwrite files that were edited since the last change or that a VPN has written, and give up systemd-resolved's DNS over TLS
    #[arg(long)]
    force: bool,
    /// Show the changes, and make none
    #[arg(long)]
    dry_run: bool,
}

/// Restore the nameservers from before djdns.
///
/// Also undoes `djdns system https`. Can be repeated, also after an interruption. If a DHCP client has replaced resolv.conf in the
/// meantime and the systemd units of djdns have noticed it, the DHCP client's last version is restored.
///
/// It removes the service. Your pages and keys stay.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns system disable --dry-run\n  djdns system disable")]
#[command(add = prints::<SystemChangeJson>().or::<SystemPlanJson>("with --dry-run"))]
struct SystemDisableCommand {
    /// Also restore files that were edited since
    #[arg(long)]
    force: bool,
    /// Show the changes, and make none
    #[arg(long)]
    dry_run: bool,
}

/// Show the nameservers of this machine, and the files that djdns changed.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns system status --json")]
#[command(add = prints::<SystemStatus>())]
struct SystemStatusCommand {}

/// Restore the nameservers from before djdns for a while.
///
/// The service ends the pause, also after a restart. Without the service, a systemd timer or a background process
/// does. `djdns system enable` ends the pause at any time.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns system pause 10m --dry-run\n  djdns system pause 10m")]
#[command(add = prints::<SystemChangeJson>().or::<SystemPlanJson>("with --dry-run"))]
struct SystemPauseCommand {
    /// Length or end of the pause: 10m, 2h, 2027-01-15T08:30:00Z, or its last day in your time zone
    #[arg(value_name = "DURATION")]
    duration: String,
    /// Also restore files that were edited since
    #[arg(long)]
    force: bool,
    /// Show the changes, and make none
    #[arg(long)]
    dry_run: bool,
}

/// End a pause, or make djdns the nameserver again after a DHCP client replaced resolv.conf.
///
/// The service does this by itself. Without it, the units of the Debian package run this when the machine starts and when /etc/resolv.conf changes. They never end a
/// pause early. If nothing is due, nothing happens. Without systemd, run this after a reboot to restore the address and
/// ports of `djdns system https`.
///
/// After a DHCP client replaced the file, djdns uses the servers of the DHCP client as its resolvers,
/// and `disable` restores the DHCP client's file. A resolv.conf that you edited yourself stays.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns system status\n  djdns system resume")]
#[command(add = prints::<SystemChangeJson>())]
struct SystemResumeCommand {
    /// Wait for the end of the pause
    #[arg(long)]
    wait: bool,
}

/// Make https:// work for the sites and services below a label, or undo it.
///
/// Creates a root certificate on this machine that can sign only names below LABEL, and installs it for Chromium,
/// Firefox and the system's store, which curl uses. Labels of the public DNS, such as `com`, are refused.
///
/// The daemon then serves these names on ports 80 and 443 of an address that only this machine can reach. It needs no
/// restart. The daemon is yours, or else the system service; --data-dir chooses another.
///
/// On Linux a web server can still listen on ports 80 and 443 of all addresses, if nftables is installed.
///
/// Browsers find the names once djdns is the nameserver: see `djdns system enable`.
///
/// On Windows and macOS, run `djdns system enable` first. The root goes into the system's store, which the browsers
/// use. macOS asks for your password in a dialog.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns system https --off --dry-run\n  djdns system https ourclub\n  \
                        djdns system https --off ourclub"
)]
#[command(add = prints::<SystemChangeJson>().or::<SystemPlanJson>("with --dry-run"))]
struct SystemHttpsCommand {
    /// The last label of the names: `ourclub` for www.ourclub
    #[arg(value_name = "LABEL", value_parser = parse_label, required_unless_present_any = ["off", "address", "ports"])]
    labels: Vec<Name>,
    /// Remove the roots of these labels, or of all labels
    #[arg(long)]
    off: bool,
    /// The gateway's address on the loopback interface [default: the present address, or 198.18.0.53]
    #[arg(long, value_name = "ADDR", conflicts_with = "off")]
    address: Option<Ipv4Addr>,
    /// Also overwrite files that were edited since the last change, and go on if a root cannot be removed
    #[arg(long)]
    force: bool,
    /// Show every file and command, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Do not ask before taking ports 80 and 443 on a machine that cannot share them
    #[arg(long, conflicts_with = "off")]
    yes: bool,
    /// Control the helper that opens ports 80 and 443 for the daemon
    #[arg(long, value_name = "ACTION", hide = true, conflicts_with_all = ["labels", "off", "address", "dry_run"])]
    ports: Option<PortHelperAction>,
}

/// Keep the routes equal to the suffixes of the service's pages. `djdns system enable` installs this as a service.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns system routes")]
struct SystemRoutesCommand {}

/// Make djdns the nameserver while the service answers. `djdns system enable` installs this as a service.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns system guard")]
struct SystemGuardCommand {}

/// Pass the queries of containers to this machine's nameserver. `djdns system enable` installs this as a service.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns system relay")]
struct SystemRelayCommand {
    /// Only print whether the relay answers in this network namespace
    #[arg(long)]
    check: bool,
}

/// Give the service a copy of this program, and restart it. The installers and `djdns serve --restart` run this.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns system update")]
struct SystemUpdateCommand {}

/// Create the data directory. `djdns system enable` runs this as the service's user.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns system prepare")]
struct SystemPrepareCommand {}

#[derive(Clone, Copy, ValueEnum)]
enum PortHelperAction {
    Serve,
    Start,
    Stop,
}

/// The most labels for which `system enable` offers https (choice: a person is in a few clubs).
const HTTPS_OFFERS_MAX: usize = 3;

fn parse_label(text: &str) -> Result<Name, String> {
    args::parse_name(text.trim_start_matches("*.")).map_err(|refusal| refusal.to_string())
}

fn parse_domain(text: &str) -> Result<Name, String> {
    let bare = text.trim_start_matches('~').trim_start_matches("*.");
    let name = args::parse_name(bare).map_err(|refusal| refusal.to_string())?;
    if !djdns_config::patterns::is_ordinary_name(&name) {
        return Err(format!(
            "`{text}` is not a domain. Repeat the option for each domain: --domain ct --domain club"
        ));
    }
    match name == Name::root() {
        true => Err("the root domain covers all names. Give --all instead".to_owned()),
        false => Ok(name),
    }
}

fn parse_address(text: &str) -> Result<SocketAddr, String> {
    let ip = text.trim_matches(['[', ']']).parse::<IpAddr>().map(|ip| SocketAddr::new(ip, 53));
    let whole = ip.or_else(|_| text.parse());
    whole.map_err(|_| {
        format!("`{text}` is not an address: expected something like 127.0.0.1 or 127.0.0.1:5300")
    })
}

impl SystemCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        match self.run_as_this_user(context) {
            Err(ClientError::RootRequired) => elevate::run_as_root(context),
            result => result,
        }
    }

    fn run_as_this_user(self, context: &mut CommandContext) -> Result<()> {
        let root = self.root;
        let program = std::env::current_exe().ok();
        let options = |force| SystemOptions { force, root: root.clone(), program: program.clone() };
        let is_json = context.json;
        let show_plan = |plan| if is_json { print_plan_json(plan) } else { print_plan(plan) };
        let report =
            |change| if is_json { print_change_json(change) } else { print_change(change) };
        let change = match self.what {
            SystemSubcommand::Routes(_) => {
                let (log, follow) = service::prepare_route_service(&options(false))?;
                return runner::run_as_service(ServiceKind::Routes, log, follow);
            }
            SystemSubcommand::Guard(_) => return systemd::run_guard(&options(false)),
            SystemSubcommand::Relay(SystemRelayCommand { check: true }) => {
                return output::print_json(&systemd::relay_answers());
            }
            SystemSubcommand::Relay(_) => return systemd::run_relay(&options(false)),
            SystemSubcommand::Update(_) => {
                context.show_note(match system_update(context, &options(false))? {
                    true => "the service runs this version of djdns",
                    false => "nothing to update: the service is not installed",
                });
                return Ok(());
            }
            SystemSubcommand::Prepare(_) => {
                context.allow_creating_data_dir();
                return context.node_status().map(drop);
            }
            SystemSubcommand::Status(_) => {
                let status = system_status(context, &options(false))?;
                return match context.json {
                    true => output::print_json(&status),
                    false => output::print(&output::sanitize(&status.to_string())),
                };
            }
            SystemSubcommand::Enable(SystemEnableCommand {
                split,
                all,
                domain,
                search,
                no_search,
                address,
                fallback,
                force,
                dry_run,
            }) => {
                let search = (no_search || !search.is_empty()).then_some(search);
                let nameserver = NameserverOptions {
                    split,
                    domains: domain,
                    addresses: address,
                    fallback,
                    all,
                    search,
                };
                if dry_run {
                    return show_plan(Some(plan_system_enable(
                        context,
                        &nameserver,
                        &options(force),
                    )?));
                }
                report(system_enable(context, &nameserver, &options(force)))?;
                return if is_json { Ok(()) } else { offer_https(context, &options(false)) };
            }
            SystemSubcommand::Https(https) => {
                let options = options(https.force);
                return https.run(context, &options);
            }
            SystemSubcommand::Disable(SystemDisableCommand { force, dry_run: true }) => {
                return show_plan(plan_system_disable(&options(force))?);
            }
            SystemSubcommand::Disable(SystemDisableCommand { force, .. }) => {
                system_disable(context, &options(force))
            }
            SystemSubcommand::Pause(SystemPauseCommand { duration, force, dry_run }) => {
                let now = clock::now();
                let until = local_time::parse_end(&duration, now).map_err(ClientError::invalid)?;
                if until <= now {
                    return Err(ClientError::invalid(format!("`{duration}` is not in the future")));
                }
                if dry_run {
                    return show_plan(plan_system_pause(&options(force))?);
                }
                system_pause(context, until, &options(force))
            }
            SystemSubcommand::Resume(SystemResumeCommand { wait: true }) => {
                system_resume_after_pause(context, &options(false))
            }
            SystemSubcommand::Resume(_) => {
                // systemd sets this variable for its units (systemd.exec(5)), and some terminals inherit it.
                let is_unit =
                    read_env_var("INVOCATION_ID").is_some() && !std::io::stdin().is_terminal();
                system_resume(context, !is_unit, &options(false))
            }
        };
        report(change)
    }
}

impl SystemHttpsCommand {
    fn run(self, context: &CommandContext, options: &SystemOptions) -> Result<()> {
        match self.ports {
            Some(PortHelperAction::Serve) => return ports::run_port_helper(),
            Some(PortHelperAction::Start) => {
                return ports::start_port_helper(program_or_default(options));
            }
            Some(PortHelperAction::Stop) => return ports::stop_port_helper(),
            None => {}
        }
        let https = HttpsOptions { labels: self.labels, address: self.address };
        if self.dry_run {
            let plan = match self.off {
                true => plan_system_https_off(&https.labels, options)?,
                false => Some(plan_system_https(context, &https, options)?),
            };
            return match plan {
                _ if context.json => output::print_json(&SystemPlanJson { plan }),
                None => output::print("nothing would change: https is not enabled\n"),
                plan => print_plan(plan),
            };
        }
        let change = match self.off {
            true => system_https_off(context, &https.labels, options),
            false => enable_https(context, &https, options, self.yes),
        };
        match change {
            Ok(SystemChange::HttpsEnabled { labels, address, already }) if context.json => {
                output::print_json(&SystemChangeJson::HttpsEnabled { labels, address, already })
            }
            Ok(SystemChange::HttpsDisabled { labels }) if context.json => {
                output::print_json(&SystemChangeJson::HttpsDisabled { removed: labels })
            }
            change => print_change(change),
        }
    }
}

fn print_change(change: Result<SystemChange>) -> Result<()> {
    output::print(&(describe_change(&change?) + "\n"))
}

fn print_change_json(change: Result<SystemChange>) -> Result<()> {
    output::print_json(&match change? {
        SystemChange::Enabled { addresses, domains, already } => {
            SystemChangeJson::Enabled { addresses, domains, already }
        }
        SystemChange::Disabled { already, .. } => SystemChangeJson::Other { already },
        SystemChange::Paused { until, .. } => SystemChangeJson::Paused { paused_until: until },
        _ => SystemChangeJson::Other { already: true },
    })
}

fn print_plan_json(plan: Option<SystemPlan>) -> Result<()> {
    output::print_json(&SystemPlanJson { plan })
}

/// Asks whether to enable https for the user's pages. Without a terminal it only names the command.
fn offer_https(context: &mut CommandContext, options: &SystemOptions) -> Result<()> {
    for name in system_https_candidates(context, options).into_iter().take(HTTPS_OFFERS_MAX) {
        let label = name.to_string().trim_end_matches('.').to_owned();
        let question = format!(
            "Open sites and services below `{label}` by https? This installs a root certificate for that label only"
        );
        if context.may_ask(QuestionKind::Dialogue) && context.confirm(&question)? {
            let https = HttpsOptions { labels: vec![name], address: None };
            print_change(system_https(context, &https, options))?;
        } else {
            context.show_note(
                step!("note: for programs to find sites and services below `{label}`, run ")
                    .and(https_command(&label)),
            );
        }
    }
    Ok(())
}

fn print_plan(plan: Option<SystemPlan>) -> Result<()> {
    let Some(plan) = plan else {
        return output::print("nothing would change: this machine does not use djdns\n");
    };
    output::print(&plan.to_string())?;
    let refusal = |why| Err(ClientError::refused(format!("the real run would fail: {why}")));
    plan.obstacle.map_or(Ok(()), refusal)
}

fn describe_change(change: &SystemChange) -> String {
    match change {
        SystemChange::Enabled { addresses, .. } if addresses.is_empty() => {
            "the service is installed, but no names are routed to it yet".to_owned()
        }
        SystemChange::Enabled { addresses, domains, already } => {
            let what = if domains.is_empty() { "all names".to_owned() } else { domains.join(", ") };
            let now = if *already { "already" } else { "now" };
            format!(
                "this machine {now} uses djdns at {} for {what}",
                join_displayed(addresses, ", ")
            )
        }
        SystemChange::Disabled { already, https } => {
            let restored =
                (!already).then(|| "the nameservers from before djdns are restored".to_owned());
            let lines: Vec<String> =
                restored.into_iter().chain(https_disabled_message(https)).collect();
            match lines.is_empty() {
                true => "nothing to undo: this machine does not use djdns".to_owned(),
                false => lines.join("\n"),
            }
        }
        SystemChange::HttpsEnabled { labels, address, already } => {
            let now = if *already { "already" } else { "now" };
            format!(
                "https is {now} enabled for {}, through the gateway at {address}",
                labels.join(", ")
            )
        }
        SystemChange::HttpsDisabled { labels } => https_disabled_message(labels)
            .unwrap_or_else(|| "nothing to undo: https is not enabled".to_owned()),
        SystemChange::Paused { until, ending } => {
            format!("paused until {}. {ending}", time::date(*until))
        }
        SystemChange::NothingDue => "nothing to do".to_owned(),
    }
}

fn https_disabled_message(labels: &[String]) -> Option<String> {
    let is_off = || format!("https is off for {}: root and key are removed", labels.join(", "));
    (!labels.is_empty()).then(is_off)
}
