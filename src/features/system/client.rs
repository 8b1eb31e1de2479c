//! Makes djdns the nameserver of this machine, and undoes it.
//!
//! This file has the actions. Its submodules detect, plan and apply the changes. On Windows and macOS the actions are in
//! [`service`].

use std::{
    fmt,
    net::{Ipv4Addr, Ipv6Addr, SocketAddr},
    path::{Path, PathBuf},
};

mod apply;
mod detect;
mod files;
pub(crate) mod https;
mod later;
mod managers;
mod network_manager;
mod plain;
mod plan;
mod probe;
pub(crate) mod record;
mod resolvconf;
mod resolved;
pub(crate) mod service;
pub(crate) mod show;

use apply::{Done, Due};
use files::{Root, Thing};
use plan::{DesiredSetup, Plan};
use service::Machine;

use crate::{
    client::{
        error::{ClientError, Result},
        session::Client,
    },
    clock,
    config::patterns,
    features::system::api::{SystemError, SystemStatus},
    os::{platform::Platform, privileges},
    page::name::Name,
};

/// Options of every action on the machine's nameserver.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct SystemOptions {
    /// Also overwrite files that were edited since djdns wrote them.
    pub force: bool,
    /// For tests: a directory to use instead of `/`. No queries are sent, and no programs outside it are run.
    pub root: Option<PathBuf>,
    /// The `djdns` executable that ends a pause. Default: `djdns` in `$PATH`. On Windows and macOS the service is a copy of it,
    /// and there is no default.
    pub program: Option<PathBuf>,
}

/// Which queries the machine sends to djdns. With all fields at their defaults, the previous choice stays in effect.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct NameserverOptions {
    /// Send only page names to djdns. Requires systemd-resolved on Linux. Windows and macOS always do this.
    pub split: bool,
    /// The top-level domains of the pages. Default: the domains that the running daemon serves. On Windows and macOS: the public
    /// domains whose pages are routed too.
    pub domains: Vec<Name>,
    /// The addresses of djdns. Default: 127.0.0.1, and ::1 if djdns responds there.
    pub addresses: Vec<SocketAddr>,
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
#[derive(Clone, Debug, Default, serde::Serialize)]
#[non_exhaustive]
pub struct SystemPlan {
    /// The program that manages /etc/resolv.conf. Empty if the nameservers would not change.
    pub manager: String,
    /// The files with their new lines. `None` removes the file.
    pub files: Vec<(PathBuf, Option<Vec<String>>)>,
    /// The commands that would run afterwards, with their arguments.
    pub commands: Vec<Vec<String>>,
    /// On Windows and macOS, all changes as sentences, instead of `files` and `commands`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<String>,
    /// Remarks for the user.
    pub notes: Vec<String>,
    /// Why the action would fail, for example because djdns does not respond.
    pub obstacle: Option<String>,
}

impl SystemOptions {
    fn root(&self) -> Root {
        Root::new(self.root.as_deref().unwrap_or(Path::new("/")))
    }

    /// The root directory, if this process may change it.
    fn writable_root(&self) -> Result<Root> {
        let root = self.root();
        match !root.is_real() || privileges::is_root() {
            true => Ok(root),
            false => Err(ClientError::RootRequired),
        }
    }

    /// The machine, if it has Windows or macOS.
    fn machine(&self) -> Result<Option<Machine>> {
        Machine::of(self.root())
    }

    /// [`SystemOptions::machine`], if this process may change it.
    fn writable_machine(&self) -> Result<Option<Machine>> {
        Machine::of(self.writable_root()?)
    }

    /// The system of the machine, or of the directory of a test.
    pub(crate) fn platform(&self) -> Platform {
        self.root().platform()
    }

    pub(crate) fn program(&self) -> &Path {
        self.program.as_deref().unwrap_or(Path::new("djdns"))
    }
}

impl Client {
    /// Returns the machine's nameservers, and the files that djdns changed.
    ///
    /// # Errors
    /// If the machine's files cannot be read.
    pub fn system_status(&self, options: &SystemOptions) -> Result<SystemStatus> {
        if let Some(machine) = options.machine()? {
            return service::status(&machine, clock::now());
        }
        let root = options.root();
        let mut status = show::status(&root, clock::now())?;
        if root.is_real() {
            show::add_silence(&mut status, probe::silence);
        }
        https::add_https(&mut status, &root)?;
        Ok(status)
    }

    /// Makes djdns the nameserver of this machine. Saves every file before changing it.
    ///
    /// On Windows and macOS it installs the daemon as a service, and routes only the suffixes of pages to it.
    ///
    /// # Errors
    /// [`ClientError::RootRequired`]; if djdns does not resolve names; or if a file was edited or cannot be written.
    pub fn system_enable(
        &self,
        nameserver: &NameserverOptions,
        options: &SystemOptions,
    ) -> Result<SystemChange> {
        if let Some(machine) = options.writable_machine()? {
            return service::enable(self, &machine, nameserver, options);
        }
        let root = options.writable_root()?;
        let daemon = if root.is_real() { probe::daemon(self) } else { None };
        let served = daemon.as_ref().map(|(_, domains)| domains.clone());
        let desired = nameserver.desired(&root, served.unwrap_or_default())?;
        may_enable(&root, &desired)?;
        if let Some((status, _)) = daemon {
            self.note(format!("djdns has {} pages: {}", status.pages, status.health));
        }
        enable(self, &root, desired, options.force)
    }

    /// Returns what [`Client::system_enable`] would change.
    ///
    /// # Errors
    /// If the machine's files cannot be read, or its resolver does not support the options.
    pub fn plan_system_enable(
        &self,
        nameserver: &NameserverOptions,
        options: &SystemOptions,
    ) -> Result<SystemPlan> {
        if let Some(machine) = options.machine()? {
            return service::plan_enable(self, &machine, nameserver, options);
        }
        let root = options.root();
        let daemon = if root.is_real() { probe::daemon(self) } else { None };
        let desired =
            nameserver.desired(&root, daemon.map(|(_, domains)| domains).unwrap_or_default())?;
        let (record, plan) = apply::planned(&root, &desired)?;
        let obstacle = may_enable(&root, &desired).err().map(|error| error.to_string());
        Ok(SystemPlan { obstacle, ..SystemPlan::of(&root, &record.manager, &plan) })
    }

    /// Restores the nameservers that the machine used before djdns, and undoes [`Client::system_https`]. On Windows and macOS it
    /// removes the service and the routes, too.
    ///
    /// # Errors
    /// [`ClientError::RootRequired`], or if a file was edited or cannot be written.
    pub fn system_disable(&self, options: &SystemOptions) -> Result<SystemChange> {
        if let Some(machine) = options.writable_machine()? {
            return service::disable(self, &machine, options);
        }
        let root = options.writable_root()?;
        // An edited file stops both parts. With `force` no fault of https keeps the nameservers from being restored.
        if !options.force {
            self.plan_system_https_off(&[], options)?;
        }
        let done = apply::disable(&root, options.force, &mut runner(self, &root))?;
        let https = self.turn_https_off(&root, &[], options);
        finish(self, &done)?;
        Ok(SystemChange::Disabled { already: done.already, https: https? })
    }

    /// [`Client::system_disable`] as a part of `djdns uninstall`, after which no daemon may start.
    pub(crate) fn system_uninstall(&self, options: &SystemOptions) -> Result<SystemChange> {
        match options.writable_machine()? {
            Some(machine) => service::uninstall(self, &machine, options),
            None => self.system_disable(options),
        }
    }

    /// Returns what [`Client::system_disable`] would change. `None` if there is nothing to undo.
    ///
    /// # Errors
    /// If a file was edited or cannot be read.
    pub fn plan_system_disable(&self, options: &SystemOptions) -> Result<Option<SystemPlan>> {
        if let Some(machine) = options.machine()? {
            return service::plan_disable(&machine, options);
        }
        Ok(match (self.plan_system_pause(options)?, self.plan_system_https_off(&[], options)?) {
            (Some(mut plan), Some(https)) => {
                plan.files.extend(https.files);
                plan.commands.extend(https.commands);
                plan.notes.extend(https.notes);
                Some(plan)
            }
            (nameserver, https) => nameserver.or(https),
        })
    }

    /// Returns what [`Client::system_pause`] would change. `None` if djdns is not the nameserver.
    ///
    /// # Errors
    /// If a file was edited or cannot be read.
    pub fn plan_system_pause(&self, options: &SystemOptions) -> Result<Option<SystemPlan>> {
        if let Some(machine) = options.machine()? {
            return service::plan_pause(&machine);
        }
        let root = options.root();
        let undone = apply::undone(&root, options.force)?;
        Ok(undone.map(|(record, plan)| SystemPlan::of(&root, &record.manager, &plan)))
    }

    /// Restores the previous nameservers until a time, in seconds since 1970 (UTC).
    ///
    /// # Errors
    /// As [`Client::system_disable`], and if the end of the pause cannot be scheduled.
    pub fn system_pause(&self, until: u64, options: &SystemOptions) -> Result<SystemChange> {
        if let Some(machine) = options.writable_machine()? {
            return service::pause(self, &machine, until);
        }
        let (root, mut ending) = (options.writable_root()?, "");
        let mut schedule = || {
            ending = later::schedule(&root, options.program(), until)?.sentence();
            Ok(())
        };
        let done =
            apply::pause(&root, until, options.force, &mut runner(self, &root), &mut schedule)?;
        finish(self, &done).map(|()| SystemChange::Paused { until, ending })
    }

    /// Makes djdns the nameserver again after a pause, or after a DHCP client replaced resolv.conf.
    ///
    /// A pause that is not over is ended if `early` is set. Otherwise its end is scheduled again. On a machine
    /// without systemd it also restores the address and ports of [`Client::system_https`] after a reboot.
    ///
    /// # Errors
    /// As [`Client::system_enable`].
    pub fn system_resume(&self, early: bool, options: &SystemOptions) -> Result<SystemChange> {
        if let Some(machine) = options.writable_machine()? {
            return service::resume(self, &machine, early);
        }
        let root = options.writable_root()?;
        let https = self.resume_https(&root, options);
        match (self.resume_nameserver(&root, early, options)?, https?) {
            (SystemChange::NothingDue, Some(https)) => Ok(https),
            (nameserver, _) => Ok(nameserver),
        }
    }

    fn resume_nameserver(
        &self,
        root: &Root,
        early: bool,
        options: &SystemOptions,
    ) -> Result<SystemChange> {
        match apply::due(root, clock::now())? {
            Due::Nothing => Ok(SystemChange::NothingDue),
            Due::Later(_) if early => {
                let Some(record) = record::Record::load(root)? else {
                    return Ok(SystemChange::NothingDue);
                };
                may_enable(root, &record.desired)?;
                enable(self, root, record.desired, false)
            }
            Due::Later(until) => {
                let ending = later::schedule(root, options.program(), until)?.sentence();
                Ok(SystemChange::Paused { until, ending })
            }
            Due::Enable(desired) => {
                may_enable(root, &desired)?;
                apply::adopt(root)?;
                enable(self, root, desired, false)
            }
        }
    }

    /// Waits for the end of the pause, then retries [`Client::system_resume`] until it succeeds.
    ///
    /// # Errors
    /// [`ClientError::RootRequired`], or if the record of the pause cannot be read.
    pub fn system_resume_after_pause(&self, options: &SystemOptions) -> Result<SystemChange> {
        if options.platform() != Platform::Linux {
            return Err(ClientError::refused(
                "there is no need to wait: the service ends the pause",
            ));
        }
        let root = options.writable_root()?;
        loop {
            later::wait(&root)?;
            if let Ok(change) = self.resume_nameserver(&root, false, options) {
                return Ok(change);
            }
            clock::pause(later::AGAIN);
        }
    }
}

impl NameserverOptions {
    /// The domains without their final dots.
    fn domain_texts(&self) -> Result<Vec<String>> {
        let domain = |name: &Name| match patterns::is_ordinary(name) && *name != Name::root() {
            true => Ok(name.to_string().trim_end_matches('.').to_owned()),
            false => Err(ClientError::invalid(format!("`{name}` is not a domain"))),
        };
        self.domains.iter().map(domain).collect()
    }

    /// Fills in the defaults. `served` has the domains of the running daemon.
    fn desired(&self, root: &Root, served: Vec<String>) -> Result<DesiredSetup> {
        let is_default = !self.split && self.domains.is_empty() && self.addresses.is_empty();
        if is_default && let Some(record) = record::Record::load(root)? {
            return Ok(record.desired);
        }
        let domains = self.domain_texts()?;
        Ok(DesiredSetup {
            addresses: if self.addresses.is_empty() {
                addresses(root)
            } else {
                self.addresses.clone()
            },
            split: self.split,
            domains: if domains.is_empty() { served } else { domains },
        })
    }
}

fn enable(
    client: &Client,
    root: &Root,
    desired: DesiredSetup,
    force: bool,
) -> Result<SystemChange> {
    let done = apply::enable(root, &desired, force, &mut runner(client, root))?;
    if root.is_real()
        && !done.already
        && let Err(why) = probe::by_system(&desired)
    {
        let back = apply::disable(root, true, &mut runner(client, root))?;

        return Err(SystemError::NoResponseAfterChange { cause: why, failed: back.failed }.into());
    }
    finish(client, &done)?;
    let domains = if desired.split { desired.domains } else { Vec::new() };
    Ok(SystemChange::Enabled { addresses: desired.addresses, domains, already: done.already })
}

impl SystemStatus {
    /// Whether programs of this machine ask the server at one of these addresses. `None` if that is unknown.
    pub(crate) fn asks(&self, servers: &[String]) -> Option<bool> {
        let mut servers = servers.iter().filter_map(|server| server.parse::<SocketAddr>().ok());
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
    pub(crate) fn sends_label(&self, label: &str) -> bool {
        !self.split || self.domains.iter().any(|domain| https::top_label(domain) == label)
    }
}

fn may_enable(root: &Root, desired: &DesiredSetup) -> Result<()> {
    if root.is_real() { probe::check(desired) } else { Ok(()) }
}

/// The default addresses: 127.0.0.1, and ::1 if a server answers there.
fn addresses(root: &Root) -> Vec<SocketAddr> {
    let v6 = SocketAddr::from((Ipv6Addr::LOCALHOST, 53));
    let mut addresses = vec![SocketAddr::from(([127, 0, 0, 1], 53))];
    if root.is_real() && probe::ask(v6, "localhost").is_ok() {
        addresses.push(v6);
    }
    addresses
}

/// Whether systemd runs on this machine; always true for the directory of a test.
fn has_services(root: &Root) -> bool {
    !root.is_real() || root.has("/run/systemd/system")
}

/// Runs commands on the real machine. For the directory of a test, only reports them.
fn runner(client: &Client, root: &Root) -> impl FnMut(&[Vec<String>]) -> Vec<String> {
    let (is_real, has_services) = (root.is_real(), has_services(root));
    move |commands| {
        if is_real {
            let (run, skipped) = plan::runnable(commands, has_services);
            skipped.iter().for_each(|why| client.hint(why));
            return probe::run(&run);
        }
        for command in commands {
            client.note(format!(
                "command skipped, because this is a test directory: {}",
                command.join(" ")
            ));
        }
        Vec::new()
    }
}

fn finish(client: &Client, done: &Done) -> Result<()> {
    for note in &done.notes {
        client.hint(note);
    }
    if !done.failed.is_empty() {
        return Err(ClientError::refused(format!(
            "the files were changed, but a later step failed\n\
                 {}",
            done.failed.join("\n")
        )));
    }
    Ok(())
}

impl SystemPlan {
    fn of(root: &Root, manager: &str, plan: &Plan) -> SystemPlan {
        let file = |(path, thing): &(String, Thing)| {
            (PathBuf::from(path), (*thing != Thing::Absent).then(|| thing.lines()))
        };
        let (commands, skipped) = plan::runnable(&plan.commands, has_services(root));
        SystemPlan {
            manager: manager.to_owned(),
            files: plan.files.iter().map(file).collect(),
            commands,
            steps: Vec::new(),
            notes: plan.notes.iter().cloned().chain(skipped).collect(),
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
