//! Makes djdns the nameserver of this machine, and undoes it.
//!
//! This file has the actions. Its submodules detect, plan and apply the changes. The service's actions are in [`systemd`] for
//! Linux, and in [`service`] for Windows and macOS.

use std::{
    fmt,
    net::{Ipv4Addr, Ipv6Addr, SocketAddr},
    path::{Path, PathBuf},
};

mod apply;
mod detect;
mod engines;
mod files;
mod firefox;
pub mod https;
mod later;
mod managers;
mod network_manager;
mod other_server;
mod plain;
mod plan;
mod probe;
pub(crate) mod problem;
pub(crate) mod record;
mod resolvconf;
mod resolved;
pub(crate) mod rules;
pub(crate) mod service;
mod show;
pub(crate) mod systemd;
mod writer;

use apply::{ApplyOutcome, ResumeAction};
use djdns_api::{error::restart::RestartError, text::problem::summarize_health};
use djdns_base::util::message::{Message, message};
use djdns_client::{
    error::{ClientError, Result},
    interactive_command,
    options::SystemOptions,
    session::Client,
};
use djdns_config::patterns;
use djdns_os::{clock, platform::Platform, privileges};
use djdns_page::name::Name;
use files::{FilesystemRoot, PathEntry};
use plan::{DesiredSetup, SetupPlan};
use service::ServiceMachineState;
use systemd::ServiceRecord;

use self::probe::RunningDaemon;
use crate::{
    api::{SystemAdvice, SystemError, SystemStatus},
    client::https::{plan_system_https_off, resume_https, turn_https_off},
    limits::DHCP_LEASE_SAVE_DELAY,
};

/// Which queries the machine sends to djdns. With all fields at their defaults, the previous choice stays in effect.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct NameserverOptions {
    /// Send only page names to djdns. Requires systemd-resolved on Linux. Windows and macOS always do this.
    pub split: bool,
    /// The top-level domains of the pages. Default: the domains that the running daemon serves. On Windows and macOS: the public
    /// domains whose pages are routed too.
    pub domains: Vec<Name>,
    /// The addresses of djdns. With this option Linux gets no service, and keeps using these addresses while djdns is stopped.
    /// Default without a service: 127.0.0.1, and ::1 if djdns responds there.
    pub addresses: Vec<SocketAddr>,
    /// Whether the previous nameservers may replace a stopped service on Linux.
    pub(crate) fallback: Option<bool>,
    /// Send all names to djdns, also where the pages' domains could be routed.
    #[doc(hidden)]
    pub all: bool,
    /// The domains that programs append to a short name. `None` keeps the previous choice.
    pub(crate) search: Option<Vec<Name>>,
}

impl NameserverOptions {
    fn check_linux_options(&self, has_service: bool, options: &SystemOptions) -> Result<()> {
        if self.search.is_some() && !has_service {
            return Err(ClientError::invalid(SystemError::SearchWithoutService));
        }
        if self.all && platform(options) != Platform::Linux {
            return Err(ClientError::invalid(
                message!("--all works only on Linux")
                    .cause("This system sends only page names to djdns")
                    .joined(". "),
            ));
        }
        Ok(())
    }
}

/// The result of an action on the machine's nameserver.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SystemChange {
    /// The machine uses djdns.
    #[non_exhaustive]
    Enabled {
        /// The addresses of djdns. Empty if a service on Windows or macOS has no routes.
        addresses: Vec<SocketAddr>,
        /// The domains that are sent to djdns. Empty if all names are.
        domains: Vec<String>,
        /// Whether nothing had to be changed.
        already: bool,
    },
    /// The machine uses its previous nameservers.
    #[non_exhaustive]
    Disabled {
        /// Whether the nameservers did not have to be changed.
        already: bool,
        /// The labels for which https was turned off.
        https: Vec<String>,
    },
    /// The machine uses its previous nameservers for a while.
    #[non_exhaustive]
    Paused {
        /// The end of the pause, in seconds since 1970 (UTC).
        until: u64,
        /// The event that ends the pause, as a sentence.
        ending: &'static str,
    },
    /// There was nothing to resume.
    NothingDue,
    /// The web names below these labels open by https.
    #[non_exhaustive]
    HttpsEnabled {
        /// All enabled labels.
        labels: Vec<String>,
        /// The gateway's address.
        address: Ipv4Addr,
        /// Whether nothing had to be changed.
        already: bool,
    },
    /// The roots of these labels are removed.
    #[non_exhaustive]
    HttpsDisabled {
        /// Empty if https was not enabled for any of the labels.
        labels: Vec<String>,
    },
}

/// The changes that an action would make. `Display` lists them.
#[derive(Clone, Debug, Default, serde::Serialize, schemars::JsonSchema)]
#[non_exhaustive]
pub struct SystemPlan {
    /// The program that manages /etc/resolv.conf. Empty if the nameservers would not change.
    pub manager: String,
    /// The files with their new lines. `None` removes the file.
    pub files: Vec<(PathBuf, Option<Vec<String>>)>,
    /// The commands that would run afterwards, with their arguments.
    pub commands: Vec<Vec<String>>,
    /// Further changes as sentences. On Windows and macOS all changes, instead of `files` and `commands`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<String>,
    /// Remarks for the user.
    pub notes: Vec<String>,
    /// Why the action would fail, for example because djdns does not respond.
    pub obstacle: Option<String>,
}

fn filesystem_root(options: &SystemOptions) -> FilesystemRoot {
    FilesystemRoot::new(options.root.as_deref().unwrap_or(Path::new("/")))
}

/// The root directory, if this process may change it.
fn writable_root(options: &SystemOptions) -> Result<FilesystemRoot> {
    let root = filesystem_root(options);
    match !root.is_real_machine() || privileges::is_root() {
        true => Ok(root),
        false => Err(ClientError::RootRequired),
    }
}

/// The machine, if it has Windows or macOS.
fn windows_or_macos_machine(options: &SystemOptions) -> Result<Option<ServiceMachineState>> {
    ServiceMachineState::detect(filesystem_root(options))
}

/// [`windows_or_macos_machine`], if this process may change it.
fn writable_machine(options: &SystemOptions) -> Result<Option<ServiceMachineState>> {
    ServiceMachineState::detect(writable_root(options)?)
}

/// The system of the machine, or of the directory of a test.
pub(crate) fn platform(options: &SystemOptions) -> Platform {
    filesystem_root(options).platform()
}

pub(crate) fn program_or_default(options: &SystemOptions) -> &Path {
    options.program.as_deref().unwrap_or(Path::new("djdns"))
}

/// Returns the machine's nameservers, and the files that djdns changed.
pub fn system_status(client: &Client, options: &SystemOptions) -> Result<SystemStatus> {
    if let Some(machine) = windows_or_macos_machine(options)? {
        return service::collect_status(&machine, clock::now());
    }
    let root = filesystem_root(options);
    let mut status = show::collect_status(&root, clock::now())?;
    match ServiceRecord::load(&root)? {
        Some(record) => systemd::add_service_status(&mut status, &root, &record, clock::now()),
        None if root.is_real_machine() => {
            problem::add_advice_without_service(client, &mut status, &root);
        }
        None => {}
    }
    status.advice.extend(firefox::diagnose_policy_file(&root).map(|advice| advice.to_text()));
    https::add_https_status(&mut status, &root)?;
    Ok(status)
}

/// Makes djdns the nameserver of this machine. Saves every file before changing it.
pub fn system_enable(
    client: &Client,
    nameserver: &NameserverOptions,
    options: &SystemOptions,
) -> Result<SystemChange> {
    let has_service = nameserver.wants_service(client, options)?;
    if nameserver.fallback.is_some() && !has_service {
        return Err(ClientError::invalid(SystemError::FallbackWithoutService));
    }
    nameserver.check_linux_options(has_service, options)?;
    if let Some(machine) = writable_machine(options)? {
        return service::enable(client, &machine, nameserver, options);
    }
    let root = writable_root(options)?;
    if has_service {
        let change = systemd::enable(client, &root, nameserver, options)?;
        firefox::enable_and_report(client, &root, &systemd::page_domains(&root)?, true);
        return Ok(change);
    }

    let daemon = if root.is_real_machine() { RunningDaemon::find(client) } else { None };
    let served = daemon.as_ref().map_or(Ok(Vec::new()), RunningDaemon::list_domains)?;
    let desired = nameserver.to_desired_setup(&root, served.clone())?;
    let domains = [served.clone(), desired.domains.clone()].concat();
    if let Some(daemon) = &daemon {
        // The other server would pass for djdns at the default address.
        if nameserver.addresses.is_empty()
            && !root.exists(record::RECORD_FILE)
            && let Some(problem) = other_server::port_53_taken_problem(&root, daemon, &served)
        {
            return Err(ClientError::refused(problem.message()));
        }
        check_daemon_has_dns_port(nameserver, &desired, &daemon.greeting.dns, options)?;
    }
    check_can_enable(&root, &desired)?;
    if let Some(daemon) = daemon {
        let status = daemon.read_status()?;
        let health = summarize_health(&status.problems);
        client.show_note(format!("djdns has {} pages: {health}", status.pages));
    }

    let change = enable_nameserver(client, &root, desired, options.force)?;
    firefox::enable_and_report(client, &root, &domains, false);
    if root.is_real_machine() {
        client.warn(SystemAdvice::DependsOnDaemon { has_systemd: systemd::is_available(&root) });
    }
    Ok(change)
}

/// Gives the service a copy of [`program`], and restarts it. Returns false if there is no service.
pub(crate) fn system_update(client: &Client, options: &SystemOptions) -> Result<bool> {
    let program = service::program_to_install(options)?;
    match writable_machine(options)? {
        Some(machine) => service::update_program(client, &machine, &program),
        None => systemd::update_program(client, &writable_root(options)?, &program),
    }
}

/// Returns what [`system_enable`] would change.
pub fn plan_system_enable(
    client: &Client,
    nameserver: &NameserverOptions,
    options: &SystemOptions,
) -> Result<SystemPlan> {
    let has_service = nameserver.wants_service(client, options)?;
    nameserver.check_linux_options(has_service, options)?;
    if let Some(machine) = windows_or_macos_machine(options)? {
        return service::plan_enable(client, &machine, nameserver, options);
    }
    let root = filesystem_root(options);
    if has_service {
        return systemd::plan_enable(client, &root, nameserver, options);
    }
    let daemon = if root.is_real_machine() { RunningDaemon::find(client) } else { None };
    let desired = nameserver.to_desired_setup(
        &root,
        daemon.as_ref().map_or(Ok(Vec::new()), RunningDaemon::list_domains)?,
    )?;
    let (record, mut plan) = apply::plan_enable(&root, &desired)?;
    plan.files.extend(firefox::plan_enable(&root, &desired.domains));
    let obstacle = check_can_enable(&root, &desired).err().map(|error| error.to_string());
    Ok(SystemPlan { obstacle, ..SystemPlan::from_plan(&root, &record.manager, &plan) })
}

/// Restores the nameservers that the machine used before djdns, and undoes `system_https`. It removes
/// the service too.
pub fn system_disable(client: &Client, options: &SystemOptions) -> Result<SystemChange> {
    if let Some(machine) = writable_machine(options)? {
        return service::disable(client, &machine, options);
    }
    disable_on_linux(client, options, true)
}

/// With `starts_daemon`, the user's own daemon replaces the service.
fn disable_on_linux(
    client: &Client,
    options: &SystemOptions,
    starts_daemon: bool,
) -> Result<SystemChange> {
    let root = writable_root(options)?;
    // An edited file stops both parts. With `force` no fault of https keeps the nameservers from being restored.
    if !options.force {
        plan_system_https_off(&[], options)?;
    }

    let had_service = systemd::is_available(&root) && systemd::has_installed_files(&root);
    if had_service {
        systemd::disable(client, &root, options.force, starts_daemon)?;
    }

    if plain::recover_original_text(&root.read_text(detect::RESOLV_CONF)).is_some() {
        // A VPN may have put back the only file that still names the network's servers.
        apply::adopt_resolv_conf(&root, false)?;
        systemd::repair_stale_resolv_conf(&root)?;
    }
    let done = apply::disable(&root, options.force, &mut make_command_runner(client, &root))?;
    let https = turn_https_off(client, &root, &[], options);
    if let Err(error) = firefox::disable(&root) {
        client.warn(message!("the policies of Firefox were not restored").then(error.message()));
    }
    report_outcome(client, &done)?;
    Ok(SystemChange::Disabled { already: done.already && !had_service, https: https? })
}

/// [`system_disable`] as a part of `djdns uninstall`, after which no daemon may start.
pub(crate) fn system_uninstall(client: &Client, options: &SystemOptions) -> Result<SystemChange> {
    match writable_machine(options)? {
        Some(machine) => service::uninstall(client, &machine, options),
        None => disable_on_linux(client, options, false),
    }
}

/// Returns what [`system_disable`] would change. `None` if there is nothing to undo.
pub fn plan_system_disable(options: &SystemOptions) -> Result<Option<SystemPlan>> {
    if let Some(machine) = windows_or_macos_machine(options)? {
        return service::plan_disable(&machine, options);
    }
    let mut plan = plan_system_pause(options)?;

    let root = filesystem_root(options);
    if systemd::is_available(&root) && systemd::has_installed_files(&root) {
        systemd::plan_disable(&root, options.force, plan.get_or_insert_default())?;
    }

    if let Some(https) = https::plan_disable(&root, options)? {
        let Some(plan) = &mut plan else { return Ok(Some(https)) };
        plan.files.extend(https.files);
        plan.commands.extend(https.commands);
        plan.notes.extend(https.notes);
    } else if let Some(file) = firefox::plan_disable(&root) {
        plan.get_or_insert_default().files.push(SystemPlan::to_planned_file(&file));
    }
    Ok(plan)
}

/// Returns what [`system_pause`] would change. `None` if djdns is not the nameserver.
pub fn plan_system_pause(options: &SystemOptions) -> Result<Option<SystemPlan>> {
    if let Some(machine) = windows_or_macos_machine(options)? {
        return service::plan_pause(&machine);
    }
    let root = filesystem_root(options);
    let undone = apply::plan_disable(&root, options.force)?;
    Ok(undone.map(|(record, plan)| SystemPlan::from_plan(&root, &record.manager, &plan)))
}

/// Restores the previous nameservers until a time, in seconds since 1970 (UTC).
pub fn system_pause(client: &Client, until: u64, options: &SystemOptions) -> Result<SystemChange> {
    if let Some(machine) = writable_machine(options)? {
        return service::pause(client, &machine, until);
    }
    let root = writable_root(options)?;
    if let Some(record) = systemd::load_completed_record(&root)? {
        return systemd::pause(&root, record, until);
    }

    let mut ending = "";
    let mut schedule = || {
        ending = later::schedule_resume(&root, program_or_default(options), until)?.describe();
        Ok(())
    };
    let done = apply::pause(
        &root,
        until,
        options.force,
        &mut make_command_runner(client, &root),
        &mut schedule,
    )?;
    report_outcome(client, &done).map(|()| SystemChange::Paused { until, ending })
}

/// Makes djdns the nameserver again after a pause, or after a DHCP client replaced resolv.conf.
pub fn system_resume(
    client: &Client,
    early: bool,
    options: &SystemOptions,
) -> Result<SystemChange> {
    if let Some(machine) = writable_machine(options)? {
        return service::resume(client, &machine, early);
    }
    let root = writable_root(options)?;
    let https = resume_https(client, &root, options);
    match (resume_nameserver(client, &root, early, options)?, https?) {
        (SystemChange::NothingDue, Some(https)) => Ok(https),
        (nameserver, _) => Ok(nameserver),
    }
}

fn resume_nameserver(
    client: &Client,
    root: &FilesystemRoot,
    early: bool,
    options: &SystemOptions,
) -> Result<SystemChange> {
    if let Some(record) = ServiceRecord::load(root)? {
        return systemd::resume(root, record, early);
    }

    // Only a person can say that an unknown writer is no VPN.
    match apply::find_foreign_nameserver(root)? {
        Some(server) if writer::is_vpn_server(root, &server) => {}
        Some(_) if early => apply::adopt_resolv_conf(root, true)?,
        Some(_) => clock::pause(DHCP_LEASE_SAVE_DELAY),
        None => {}
    }

    match apply::next_resume_action(root, clock::now())? {
        ResumeAction::Nothing => Ok(SystemChange::NothingDue),
        ResumeAction::Later(_) if early => {
            let Some(record) = record::ChangeRecord::load(root)? else {
                return Ok(SystemChange::NothingDue);
            };
            check_can_enable(root, &record.desired)?;
            enable_nameserver(client, root, record.desired, false)
        }
        ResumeAction::Later(until) => {
            let ending =
                later::schedule_resume(root, program_or_default(options), until)?.describe();
            Ok(SystemChange::Paused { until, ending })
        }
        ResumeAction::Enable(desired) => {
            check_can_enable(root, &desired)?;
            apply::adopt_resolv_conf(root, false)?;
            enable_nameserver(client, root, desired, false)
        }
    }
}

/// Waits for the end of the pause, then retries [`system_resume`] until it succeeds.
pub fn system_resume_after_pause(client: &Client, options: &SystemOptions) -> Result<SystemChange> {
    if platform(options) != Platform::Linux {
        return Err(ClientError::refused("there is no need to wait: the service ends the pause"));
    }
    let root = writable_root(options)?;
    loop {
        later::wait_for_pause_end(&root)?;
        if let Ok(change) = resume_nameserver(client, &root, false, options) {
            return Ok(change);
        }
        clock::pause(later::RETRY_DELAY);
    }
}

/// Updates and restarts the service of the client's data directory. Returns false if there is none.
pub(crate) fn restart_service(client: &Client, program: &Path) -> Result<bool> {
    let data_dir = client.data_dir()?;
    if !service::serves_data_dir(&data_dir) && !systemd::serves_data_dir(&data_dir) {
        return Ok(false);
    }

    let options = SystemOptions { program: Some(program.to_owned()), ..SystemOptions::default() };
    match system_update(client, &options) {
        Err(ClientError::RootRequired) if Platform::CURRENT == Platform::Windows => {
            Err(RestartError::NeedsAdministrator.into())
        }
        Err(ClientError::RootRequired) => {
            let program = program.to_string_lossy();
            interactive_command::run_as_root(&[&program, "system", "update", "--quiet"])?;
            Ok(true)
        }
        updated => updated,
    }
}

/// Refuses a second daemon for the data directory of the service. Otherwise it could take the lock while the service restarts.
pub(crate) fn check_no_service_for_data_dir(data_dir: &Path) -> Result<()> {
    if systemd::unit_runs_data_dir(data_dir) {
        return Err(SystemError::ServedByService(Platform::Linux).into());
    }
    service::check_no_service_for_data_dir(data_dir)
}

/// Explains the usual reason why nothing answers at the default address. `dns` has the daemon's addresses.
fn check_daemon_has_dns_port(
    nameserver: &NameserverOptions,
    desired: &DesiredSetup,
    dns: &[SocketAddr],
    options: &SystemOptions,
) -> Result<()> {
    let needs_port = nameserver.addresses.is_empty()
        && desired
            .addresses
            .iter()
            .any(|address| address.port() == 53 && probe::diagnose_no_response(*address).is_some());
    if !needs_port || dns.iter().any(|address| address.port() == 53) {
        return Ok(());
    }
    Err(SystemError::PortNotAllowed { program: program_or_default(options).display().to_string() }
        .into())
}

impl NameserverOptions {
    /// Whether `enable` installs the service on Linux.
    fn wants_service(&self, client: &Client, options: &SystemOptions) -> Result<bool> {
        let root = filesystem_root(options);
        if !systemd::is_available(&root) {
            return Ok(false);
        }

        let is_installed = ServiceRecord::load(&root)?.is_some();
        if is_installed && !self.addresses.is_empty() {
            return Err(SystemError::AddressBesideService.into());
        }
        if is_installed || !self.addresses.is_empty() || options.program.is_none() {
            return Ok(is_installed);
        }

        let held = record::ChangeRecord::load(&root)?;
        Ok(held.is_none_or(|held| systemd::can_convert_to_service(client, &held.desired.addresses)))
    }

    /// The domains without their final dots.
    fn domain_strings(&self) -> Result<Vec<String>> {
        let domain = |name: &Name| match patterns::is_ordinary_name(name) && *name != Name::root() {
            true => Ok(name.to_string().trim_end_matches('.').to_owned()),
            false => Err(ClientError::invalid(format!("`{name}` is not a domain"))),
        };
        self.domains.iter().map(domain).collect()
    }

    /// Fills in the defaults. `served` has the domains of the running daemon.
    fn to_desired_setup(&self, root: &FilesystemRoot, served: Vec<String>) -> Result<DesiredSetup> {
        let is_default = !self.split && self.domains.is_empty() && self.addresses.is_empty();
        let previous = record::ChangeRecord::load(root)?.map(|record| record.desired);
        let split =
            self.split || !self.all && previous.as_ref().is_some_and(|previous| previous.split);
        if is_default && let Some(previous) = previous {
            return Ok(DesiredSetup { split, ..previous });
        }
        let domains = self.domain_strings()?;
        Ok(DesiredSetup {
            addresses: if self.addresses.is_empty() {
                default_addresses(root)
            } else {
                self.addresses.clone()
            },
            split,
            by_link: false,
            search: Vec::new(),
            with_relay: false,
            domains: if domains.is_empty() { served } else { domains },
        })
    }
}

fn enable_nameserver(
    client: &Client,
    root: &FilesystemRoot,
    desired: DesiredSetup,
    force: bool,
) -> Result<SystemChange> {
    let done = apply::enable(root, &desired, force, &mut make_command_runner(client, root))?;
    if root.is_real_machine()
        && !done.already
        && let Err(why) = probe::check_system_resolver(&desired)
    {
        let back = apply::disable(root, true, &mut make_command_runner(client, root))?;

        return Err(SystemError::NoResponseAfterChange { cause: why, failed: back.failed }.into());
    }
    report_outcome(client, &done)?;
    let domains = if desired.split { desired.domains } else { Vec::new() };
    Ok(SystemChange::Enabled { addresses: desired.addresses, domains, already: done.already })
}

impl SystemStatus {
    /// Whether programs of this machine ask the server at one of these addresses. `None` if that is unknown.
    pub(crate) fn uses_nameserver_at(&self, servers: &[SocketAddr]) -> Option<bool> {
        let mut servers = servers.iter().copied();
        if Platform::CURRENT != Platform::Linux {
            // A socket for all addresses is reached by loopback.
            let is_routed = |server: SocketAddr| {
                let reaches =
                    |to: &SocketAddr| to.ip() == server.ip() || server.ip().is_unspecified();
                self.addresses.iter().any(|to| to.port() == server.port() && reaches(to))
            };
            return Some(self.points_to_djdns && servers.any(is_routed));
        }
        let first = SocketAddr::new(self.nameservers.first()?.parse().ok()?, 53);
        Some(self.points_to_djdns || servers.any(|server| server == first))
    }

    /// Whether the names that go to djdns include names below a top-level label.
    pub(crate) fn routes_label_to_djdns(&self, label: &str) -> bool {
        !self.split || self.domains.iter().any(|domain| https::top_label(domain) == label)
    }
}

fn check_can_enable(root: &FilesystemRoot, desired: &DesiredSetup) -> Result<()> {
    if root.is_real_machine() { probe::check_djdns_resolves(desired) } else { Ok(()) }
}

/// The default addresses: 127.0.0.1, and ::1 if a server answers there.
fn default_addresses(root: &FilesystemRoot) -> Vec<SocketAddr> {
    let v6 = SocketAddr::from((Ipv6Addr::LOCALHOST, 53));
    let mut addresses = vec![SocketAddr::from(([127, 0, 0, 1], 53))];
    if root.is_real_machine() && probe::query_a_rcode(v6, "localhost").is_ok() {
        addresses.push(v6);
    }
    addresses
}

/// Whether systemd runs on this machine; always true for the directory of a test.
fn has_systemd(root: &FilesystemRoot) -> bool {
    !root.is_real_machine() || root.exists("/run/systemd/system")
}

/// Runs commands on the real machine. For the directory of a test, only reports them.
fn make_command_runner(
    client: &Client,
    root: &FilesystemRoot,
) -> impl FnMut(&[Vec<String>]) -> Vec<String> {
    let is_real = root.is_real_machine();
    let has_services = has_systemd(root);
    move |commands| {
        if is_real {
            let (run, skipped) = plan::partition_runnable_commands(commands, has_services);
            skipped.iter().for_each(|why| client.show_hint(why));
            return probe::run_commands(&run);
        }
        for command in commands {
            client.show_note(format!(
                "command skipped, because this is a test directory: {}",
                command.join(" ")
            ));
        }
        Vec::new()
    }
}

fn report_outcome(client: &Client, done: &ApplyOutcome) -> Result<()> {
    for note in &done.notes {
        client.show_hint(note);
    }
    if !done.failed.is_empty() {
        return Err(ClientError::refused(
            message!("the files were changed, but a later step failed")
                .cause(done.failed.join("\n")),
        ));
    }
    Ok(())
}

impl SystemPlan {
    fn to_planned_file((path, thing): &(String, PathEntry)) -> (PathBuf, Option<Vec<String>>) {
        (PathBuf::from(path), (*thing != PathEntry::Absent).then(|| thing.lines()))
    }

    fn from_plan(root: &FilesystemRoot, manager: &str, plan: &SetupPlan) -> SystemPlan {
        let (commands, skipped) =
            plan::partition_runnable_commands(&plan.commands, has_systemd(root));
        SystemPlan {
            manager: manager.to_owned(),
            files: plan.files.iter().map(SystemPlan::to_planned_file).collect(),
            commands,
            steps: Vec::new(),
            notes: plan.notes.iter().map(Message::to_text).chain(skipped).collect(),
            obstacle: None,
        }
    }
}

impl fmt::Display for SystemPlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.manager.is_empty() {
            write!(f, "resolv.conf is managed by {}. ", self.manager)?;
        } else if self.files.is_empty() && self.commands.is_empty() && self.steps.is_empty() {
            return writeln!(f, "nothing would change");
        }
        writeln!(f, "These changes would be made:")?;
        for (path, lines) in &self.files {
            writeln!(f, "{} {}", if lines.is_some() { "write" } else { "remove" }, path.display())?;
            lines.iter().flatten().try_for_each(|line| writeln!(f, "    {line}"))?;
        }
        self.commands.iter().try_for_each(|command| writeln!(f, "run {}", command.join(" ")))?;
        self.steps.iter().try_for_each(|step| writeln!(f, "{step}"))?;
        self.notes.iter().try_for_each(|note| writeln!(f, "note: {note}"))
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod stories;
#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests;
