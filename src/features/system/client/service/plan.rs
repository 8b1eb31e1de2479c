//! The steps that install and remove the services on Windows and macOS, as data. Reads and writes nothing.
//!
//! Every step can be repeated, so the same steps also finish or undo an interrupted change.

use std::{fmt, path::PathBuf};

use djdns_os::{platform::Platform, windows_services::ServicePathAccess};
use serde::{Deserialize, Serialize};

/// One of the two services.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ServiceKind {
    /// Serves the user's pages, without privileges.
    Daemon,
    /// Keeps the routes equal to the daemon's list of suffixes, with privileges. On Windows it also lists the signed-in users.
    Routes,
}

impl ServiceKind {
    /// Its name on Windows, and its label for launchd.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            ServiceKind::Daemon => "djdns",
            ServiceKind::Routes => "djdns-routes",
        }
    }

    pub(crate) fn description(self) -> &'static str {
        match self {
            ServiceKind::Daemon => "Serves the pages of djdns, and syncs them with peers.",
            ServiceKind::Routes => "Sends DNS queries for the names in pages to djdns.",
        }
    }
}

/// The files of the services. Only administrators can write `home`.
#[derive(Clone, Debug)]
pub(crate) struct ServiceFileLayout {
    pub platform: Platform,
    pub home: String,
}

impl ServiceFileLayout {
    pub(crate) fn file_path(&self, name: &str) -> String {
        let separator = if self.platform == Platform::Windows { '\\' } else { '/' };
        format!("{}{separator}{name}", self.home)
    }

    pub(crate) fn program_path(&self) -> String {
        self.file_path(if self.platform == Platform::Windows { "djdns.exe" } else { "djdns" })
    }

    /// The program from before an update, until the new program runs.
    pub(crate) fn previous_program_path(&self) -> String {
        self.file_path("djdns.previous")
    }

    pub(crate) fn record_path(&self) -> String {
        self.file_path("service.json")
    }

    /// The only part that the daemon can write: its log, and its list of suffixes.
    pub(crate) fn daemon_dir(&self) -> String {
        self.file_path("daemon")
    }
}

/// The record of the changes of `djdns system enable`. All users can read it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct InstallRecord {
    pub version: u32,
    /// False while the services are installed or removed, and after that was interrupted.
    pub is_complete: bool,
    pub daemon: DaemonRunConfig,
    /// Public domains whose pages may be routed.
    pub allowed: Vec<String>,
    /// In seconds since 1970 (UTC).
    pub paused_until: Option<u64>,
    /// Whether /etc/resolver, or the registry key of the NRPT, did not exist before.
    pub is_table_new: bool,
}

/// How the daemon runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DaemonRunConfig {
    pub data_dir: String,
    /// The configuration file, which need not exist.
    pub config: String,
    /// The directory of that file, if it is the default directory of djdns.
    pub config_dir: Option<String>,
    /// `None` on Windows, where the service has an account of its own.
    pub user: Option<SudoUser>,
}

/// The user who ran `sudo`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SudoUser {
    pub name: String,
    pub id: u32,
    pub group: u32,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum InstallStep {
    Save(InstallRecord),
    /// Replaces the services' program, and keeps the previous program.
    CopyProgram(PathBuf),
    RemovePreviousProgram,
    /// Creates the daemon's directory, empty.
    CreateDaemonDir(Option<SudoUser>),
    /// `user` is for launchd.
    Install {
        service: ServiceKind,
        command: Vec<String>,
        user: Option<String>,
    },
    Uninstall(ServiceKind),
    Start(ServiceKind),
    Stop(ServiceKind),
    CreatePrivateDir(String),
    /// Changes what the daemon's account may do with a path.
    SetAccess(String, Option<ServicePathAccess>),
    OpenFirewall,
    CloseFirewall,
    /// Stops the daemon that the user has started for this data directory.
    StopUserDaemon(String),
    /// Starts the user's launch agent, if there is one.
    StartUserDaemon(SudoUser),
    AwaitDaemon,
    UpdateRoutes,
    RemoveRoutes,
    RemoveEmptyTable,
    RemoveHome,
}

/// Installs or updates the services with a copy of `program`.
pub(crate) fn plan_install(
    layout: &ServiceFileLayout,
    record: &InstallRecord,
    program: PathBuf,
) -> Vec<InstallStep> {
    let daemon = &record.daemon;
    let copy = layout.program_path();
    let dir = layout.daemon_dir();
    let words = |words: &[&str]| words.iter().map(|word| (*word).to_owned()).collect();
    let data_dir = daemon.data_dir.as_str();
    let config = daemon.config.as_str();
    let serve = [
        copy.as_str(),
        "serve",
        "-v",
        "--service",
        &dir,
        "--data-dir",
        data_dir,
        "--config",
        config,
    ];
    let mut steps = vec![
        InstallStep::Save(InstallRecord { is_complete: false, ..record.clone() }),
        InstallStep::Stop(ServiceKind::Routes),
        InstallStep::Stop(ServiceKind::Daemon),
        InstallStep::CopyProgram(program),
        InstallStep::CreateDaemonDir(daemon.user.clone()),
        InstallStep::Install {
            service: ServiceKind::Routes,
            command: words(&[&copy, "system", "routes", "-v"]),
            user: None,
        },
        InstallStep::Install {
            service: ServiceKind::Daemon,
            command: words(&serve),
            user: daemon.user.as_ref().map(|user| user.name.clone()),
        },
    ];
    if layout.platform == Platform::Windows {
        steps.push(InstallStep::CreatePrivateDir(daemon.data_dir.clone()));
        steps.extend(daemon.config_dir.clone().map(InstallStep::CreatePrivateDir));
        let paths = paths_to_share(daemon).into_iter().chain([(dir, ServicePathAccess::Full)]);
        steps.extend(paths.map(|(path, access)| InstallStep::SetAccess(path, Some(access))));
        steps.push(InstallStep::OpenFirewall);
    }
    // The user's daemon stops as late as possible, so that most failures leave it running.
    steps.extend([
        InstallStep::StopUserDaemon(daemon.data_dir.clone()),
        InstallStep::Start(ServiceKind::Daemon),
        InstallStep::AwaitDaemon,
        InstallStep::Start(ServiceKind::Routes),
        InstallStep::UpdateRoutes,
        InstallStep::RemovePreviousProgram,
        InstallStep::Save(InstallRecord { is_complete: true, ..record.clone() }),
    ]);
    steps
}

/// Changes only the options or the pause.
pub(crate) fn plan_route_update(record: &InstallRecord) -> Vec<InstallStep> {
    vec![InstallStep::Save(record.clone()), InstallStep::UpdateRoutes]
}

/// Removes the services and the routes. An interrupted removal can have left them without a record.
pub(crate) fn plan_uninstall(
    platform: Platform,
    record: Option<&InstallRecord>,
) -> Vec<InstallStep> {
    let begun = record
        .map(|record| InstallStep::Save(InstallRecord { is_complete: false, ..record.clone() }));
    let mut steps: Vec<InstallStep> = begun.into_iter().collect();
    steps.extend([
        InstallStep::Stop(ServiceKind::Routes),
        InstallStep::RemoveRoutes,
        InstallStep::Stop(ServiceKind::Daemon),
    ]);
    if record.is_some_and(|record| record.is_table_new) {
        steps.push(InstallStep::RemoveEmptyTable);
    }
    if platform == Platform::Windows {
        steps.push(InstallStep::CloseFirewall);
        let paths = record.into_iter().flat_map(|record| paths_to_share(&record.daemon));
        steps.extend(paths.map(|(path, _)| InstallStep::SetAccess(path, None)));
    }
    steps.extend([ServiceKind::Daemon, ServiceKind::Routes].map(InstallStep::Uninstall));
    steps.push(InstallStep::RemoveHome);
    steps.extend(
        record.and_then(|record| record.daemon.user.clone()).map(InstallStep::StartUserDaemon),
    );
    steps
}

/// The user's paths that the service needs on Windows. Editors replace a file, so access to its directory lasts longer.
fn paths_to_share(daemon: &DaemonRunConfig) -> Vec<(String, ServicePathAccess)> {
    let mut paths = vec![(daemon.data_dir.clone(), ServicePathAccess::Full)];
    match &daemon.config_dir {
        Some(dir) if *dir == daemon.data_dir => {}
        Some(dir) => paths.push((dir.clone(), ServicePathAccess::ReadFiles)),
        None => paths.push((daemon.config.clone(), ServicePathAccess::Full)),
    }
    paths
}

impl InstallStep {
    /// The step as an imperative, for `--dry-run` and for errors.
    /// The alternate form, `{:#}`, leaves out a service's command, which is too long for the first line of an error.
    pub(crate) fn describe<'a>(&'a self, layout: &'a ServiceFileLayout) -> impl fmt::Display + 'a {
        let program = layout.program_path();
        let daemon = ServiceKind::Daemon.name();
        fmt::from_fn(move |f| match self {
            InstallStep::Save(_) => write!(f, "write {}", layout.record_path()),
            InstallStep::CopyProgram(_) => write!(f, "copy this program to {program}"),
            InstallStep::RemovePreviousProgram => {
                write!(f, "remove {}", layout.previous_program_path())
            }
            InstallStep::CreateDaemonDir(_) => write!(f, "create {}", layout.daemon_dir()),
            InstallStep::Install { service, command, user } => {
                let account = match (layout.platform, service) {
                    (Platform::Windows, ServiceKind::Daemon) => format!(r"NT SERVICE\{daemon}"),
                    (Platform::Windows, ServiceKind::Routes) => "LocalSystem".to_owned(),
                    _ => user.as_deref().unwrap_or("root").to_owned(),
                };
                write!(f, "install the service {} as {account}", service.name())?;
                if f.alternate() { Ok(()) } else { write!(f, ": {}", command.join(" ")) }
            }
            InstallStep::Uninstall(service) => write!(f, "remove the service {}", service.name()),
            InstallStep::Start(service) => write!(f, "start the service {}", service.name()),
            InstallStep::Stop(service) => write!(f, "stop the service {}", service.name()),
            InstallStep::CreatePrivateDir(dir) => write!(f, "create {dir}"),
            InstallStep::SetAccess(path, Some(ServicePathAccess::Full)) => {
                write!(f, "let the service use {path}")
            }
            InstallStep::SetAccess(path, Some(ServicePathAccess::ReadFiles)) => {
                write!(f, "let the service read the files directly in {path}")
            }
            InstallStep::SetAccess(path, None) => {
                write!(f, "remove the service's access to {path}")
            }
            InstallStep::OpenFirewall => {
                write!(f, "allow inbound UDP, and TCP on private networks, to {program}")
            }
            InstallStep::CloseFirewall => f.write_str("remove the firewall rules"),
            InstallStep::StopUserDaemon(data_dir) => {
                write!(f, "stop any other daemon of {data_dir}")
            }
            InstallStep::StartUserDaemon(SudoUser { name, .. }) => {
                write!(f, "start the login daemon of {name}, if there is one")
            }
            InstallStep::AwaitDaemon => f.write_str("get a response from the service"),
            InstallStep::UpdateRoutes => f.write_str("update the routes"),
            InstallStep::RemoveRoutes => f.write_str("remove the routes"),
            InstallStep::RemoveEmptyTable if layout.platform == Platform::Windows => {
                f.write_str("remove the registry key of the NRPT, if it is empty")
            }
            InstallStep::RemoveEmptyTable => f.write_str("remove /etc/resolver, if it is empty"),
            InstallStep::RemoveHome => write!(f, "remove {}", layout.home),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn on_windows() -> (ServiceFileLayout, InstallRecord) {
        let daemon = DaemonRunConfig {
            data_dir: r"C:\data".to_owned(),
            config: r"C:\config\djdns.toml".to_owned(),
            config_dir: Some(r"C:\config".to_owned()),
            user: None,
        };
        let record = InstallRecord {
            version: 1,
            is_complete: true,
            daemon,
            allowed: Vec::new(),
            paused_until: None,
            is_table_new: false,
        };
        (ServiceFileLayout { platform: Platform::Windows, home: r"C:\P".to_owned() }, record)
    }

    fn lines(layout: &ServiceFileLayout, steps: &[InstallStep]) -> Vec<String> {
        steps.iter().map(|step| step.describe(layout).to_string()).collect()
    }

    #[test]
    fn windows_prepares_before_the_user_daemon_stops() {
        let (layout, record) = on_windows();
        assert_eq!(
            lines(&layout, &plan_install(&layout, &record, PathBuf::new()))[5..15],
            [
                r"install the service djdns-routes as LocalSystem: C:\P\djdns.exe system routes -v",
                r"install the service djdns as NT SERVICE\djdns: C:\P\djdns.exe serve -v --service C:\P\daemon --data-dir C:\data --config C:\config\djdns.toml",
                r"create C:\data",
                r"create C:\config",
                r"let the service use C:\data",
                r"let the service read the files directly in C:\config",
                r"let the service use C:\P\daemon",
                r"allow inbound UDP, and TCP on private networks, to C:\P\djdns.exe",
                r"stop any other daemon of C:\data",
                "start the service djdns",
            ]
        );
    }

    #[test]
    fn windows_removes_access_before_the_record() {
        let (layout, record) = on_windows();
        assert_eq!(
            lines(&layout, &plan_uninstall(Platform::Windows, Some(&record)))[1..],
            [
                "stop the service djdns-routes",
                "remove the routes",
                "stop the service djdns",
                "remove the firewall rules",
                r"remove the service's access to C:\data",
                r"remove the service's access to C:\config",
                "remove the service djdns",
                "remove the service djdns-routes",
                r"remove C:\P",
            ]
        );
    }
}
