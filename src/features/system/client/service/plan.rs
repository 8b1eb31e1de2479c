//! The steps that install and remove the services on Windows and macOS, as data. Reads and writes nothing.
//!
//! Every step can be repeated, so the same steps also finish or undo an interrupted change.

use std::{fmt, path::PathBuf};

use serde::{Deserialize, Serialize};

use crate::os::{platform::Platform, windows_services::Access};

/// One of the two services.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Service {
    /// Serves the user's pages, without privileges.
    Daemon,
    /// Keeps the routes equal to the daemon's list of suffixes, with privileges. On Windows it also lists the signed-in users.
    Routes,
}

impl Service {
    /// Its name on Windows, and its label for launchd.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Service::Daemon => "djdns",
            Service::Routes => "djdns-routes",
        }
    }

    pub(crate) fn description(self) -> &'static str {
        match self {
            Service::Daemon => "Serves the pages of djdns, and syncs them with peers.",
            Service::Routes => "Sends DNS queries for the names in pages to djdns.",
        }
    }
}

/// The files of the services. Only administrators can write `home`.
#[derive(Clone, Debug)]
pub(crate) struct Layout {
    pub platform: Platform,
    pub home: String,
}

impl Layout {
    pub(crate) fn file(&self, name: &str) -> String {
        let separator = if self.platform == Platform::Windows { '\\' } else { '/' };
        format!("{}{separator}{name}", self.home)
    }

    pub(crate) fn program(&self) -> String {
        self.file(if self.platform == Platform::Windows { "djdns.exe" } else { "djdns" })
    }

    /// The program from before an update, until the new program runs.
    pub(crate) fn previous_program(&self) -> String {
        self.file("djdns.previous")
    }

    pub(crate) fn record(&self) -> String {
        self.file("service.json")
    }

    /// The only part that the daemon can write: its log, and its list of suffixes.
    pub(crate) fn daemon_dir(&self) -> String {
        self.file("daemon")
    }
}

/// The record of the changes of `djdns system enable`. All users can read it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Record {
    pub version: u32,
    /// False while the services are installed or removed, and after that was interrupted.
    pub is_complete: bool,
    pub daemon: Daemon,
    /// Public domains whose pages may be routed.
    pub allowed: Vec<String>,
    /// In seconds since 1970 (UTC).
    pub paused_until: Option<u64>,
    /// Whether /etc/resolver, or the registry key of the NRPT, did not exist before.
    pub is_table_new: bool,
}

/// How the daemon runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Daemon {
    pub data_dir: String,
    /// The configuration file, which need not exist.
    pub config: String,
    /// The directory of that file, if it is the default directory of djdns.
    pub config_dir: Option<String>,
    /// `None` on Windows, where the service has an account of its own.
    pub user: Option<User>,
}

/// The user who ran `sudo`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct User {
    pub name: String,
    pub id: u32,
    pub group: u32,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    Save(Record),
    /// Replaces the services' program, and keeps the previous program.
    CopyProgram(PathBuf),
    RemovePreviousProgram,
    /// Creates the daemon's directory, empty.
    CreateDaemonDir(Option<User>),
    /// `user` is for launchd.
    Install {
        service: Service,
        command: Vec<String>,
        user: Option<String>,
    },
    Uninstall(Service),
    Start(Service),
    Stop(Service),
    CreatePrivateDir(String),
    /// Changes what the daemon's account may do with a path.
    SetAccess(String, Option<Access>),
    OpenFirewall,
    CloseFirewall,
    /// Stops the daemon that the user has started for this data directory.
    StopUserDaemon(String),
    /// Starts the user's launch agent, if there is one.
    StartUserDaemon(User),
    AwaitDaemon,
    UpdateRoutes,
    RemoveRoutes,
    RemoveEmptyTable,
    RemoveHome,
}

/// Installs or updates the services with a copy of `program`.
pub(crate) fn install(layout: &Layout, record: &Record, program: PathBuf) -> Vec<Step> {
    let daemon = &record.daemon;
    let copy = layout.program();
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
        Step::Save(Record { is_complete: false, ..record.clone() }),
        Step::Stop(Service::Routes),
        Step::Stop(Service::Daemon),
        Step::CopyProgram(program),
        Step::CreateDaemonDir(daemon.user.clone()),
        Step::Install {
            service: Service::Routes,
            command: words(&[&copy, "system", "routes", "-v"]),
            user: None,
        },
        Step::Install {
            service: Service::Daemon,
            command: words(&serve),
            user: daemon.user.as_ref().map(|user| user.name.clone()),
        },
    ];
    if layout.platform == Platform::Windows {
        steps.push(Step::CreatePrivateDir(daemon.data_dir.clone()));
        steps.extend(daemon.config_dir.clone().map(Step::CreatePrivateDir));
        let paths = shared(daemon).into_iter().chain([(dir, Access::Full)]);
        steps.extend(paths.map(|(path, access)| Step::SetAccess(path, Some(access))));
        steps.push(Step::OpenFirewall);
    }
    // The user's daemon stops as late as possible, so that most failures leave it running.
    steps.extend([
        Step::StopUserDaemon(daemon.data_dir.clone()),
        Step::Start(Service::Daemon),
        Step::AwaitDaemon,
        Step::Start(Service::Routes),
        Step::UpdateRoutes,
        Step::RemovePreviousProgram,
        Step::Save(Record { is_complete: true, ..record.clone() }),
    ]);
    steps
}

/// Changes only the options or the pause.
pub(crate) fn reroute(record: &Record) -> Vec<Step> {
    vec![Step::Save(record.clone()), Step::UpdateRoutes]
}

/// Removes the services and the routes. An interrupted removal can have left them without a record.
pub(crate) fn uninstall(platform: Platform, record: Option<&Record>) -> Vec<Step> {
    let begun = record.map(|record| Step::Save(Record { is_complete: false, ..record.clone() }));
    let mut steps: Vec<Step> = begun.into_iter().collect();
    steps.extend([Step::Stop(Service::Routes), Step::RemoveRoutes, Step::Stop(Service::Daemon)]);
    if record.is_some_and(|record| record.is_table_new) {
        steps.push(Step::RemoveEmptyTable);
    }
    if platform == Platform::Windows {
        steps.push(Step::CloseFirewall);
        let paths = record.into_iter().flat_map(|record| shared(&record.daemon));
        steps.extend(paths.map(|(path, _)| Step::SetAccess(path, None)));
    }
    steps.extend([Service::Daemon, Service::Routes].map(Step::Uninstall));
    steps.push(Step::RemoveHome);
    steps.extend(record.and_then(|record| record.daemon.user.clone()).map(Step::StartUserDaemon));
    steps
}

/// The user's paths that the service needs on Windows. Editors replace a file, so access to its directory lasts longer.
fn shared(daemon: &Daemon) -> Vec<(String, Access)> {
    let mut paths = vec![(daemon.data_dir.clone(), Access::Full)];
    match &daemon.config_dir {
        Some(dir) if *dir == daemon.data_dir => {}
        Some(dir) => paths.push((dir.clone(), Access::ReadFiles)),
        None => paths.push((daemon.config.clone(), Access::Full)),
    }
    paths
}

impl Step {
    /// The step as an imperative, for `--dry-run` and for errors.
    /// The alternate form, `{:#}`, leaves out a service's command, which is too long for the first line of an error.
    pub(crate) fn describe<'a>(&'a self, layout: &'a Layout) -> impl fmt::Display + 'a {
        let program = layout.program();
        let daemon = Service::Daemon.name();
        fmt::from_fn(move |f| match self {
            Step::Save(_) => write!(f, "write {}", layout.record()),
            Step::CopyProgram(_) => write!(f, "copy this program to {program}"),
            Step::RemovePreviousProgram => write!(f, "remove {}", layout.previous_program()),
            Step::CreateDaemonDir(_) => write!(f, "create {}", layout.daemon_dir()),
            Step::Install { service, command, user } => {
                let account = match (layout.platform, service) {
                    (Platform::Windows, Service::Daemon) => format!(r"NT SERVICE\{daemon}"),
                    (Platform::Windows, Service::Routes) => "LocalSystem".to_owned(),
                    _ => user.as_deref().unwrap_or("root").to_owned(),
                };
                write!(f, "install the service {} as {account}", service.name())?;
                if f.alternate() { Ok(()) } else { write!(f, ": {}", command.join(" ")) }
            }
            Step::Uninstall(service) => write!(f, "remove the service {}", service.name()),
            Step::Start(service) => write!(f, "start the service {}", service.name()),
            Step::Stop(service) => write!(f, "stop the service {}", service.name()),
            Step::CreatePrivateDir(dir) => write!(f, "create {dir}"),
            Step::SetAccess(path, Some(Access::Full)) => write!(f, "let the service use {path}"),
            Step::SetAccess(path, Some(Access::ReadFiles)) => {
                write!(f, "let the service read the files directly in {path}")
            }
            Step::SetAccess(path, None) => write!(f, "remove the service's access to {path}"),
            Step::OpenFirewall => {
                write!(f, "allow inbound UDP, and TCP on private networks, to {program}")
            }
            Step::CloseFirewall => f.write_str("remove the firewall rules"),
            Step::StopUserDaemon(data_dir) => {
                write!(f, "stop any other daemon of {data_dir}")
            }
            Step::StartUserDaemon(User { name, .. }) => {
                write!(f, "start the login daemon of {name}, if there is one")
            }
            Step::AwaitDaemon => f.write_str("get a response from the service"),
            Step::UpdateRoutes => f.write_str("update the routes"),
            Step::RemoveRoutes => f.write_str("remove the routes"),
            Step::RemoveEmptyTable if layout.platform == Platform::Windows => {
                f.write_str("remove the registry key of the NRPT, if it is empty")
            }
            Step::RemoveEmptyTable => f.write_str("remove /etc/resolver, if it is empty"),
            Step::RemoveHome => write!(f, "remove {}", layout.home),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn on_windows() -> (Layout, Record) {
        let daemon = Daemon {
            data_dir: r"C:\data".to_owned(),
            config: r"C:\config\djdns.toml".to_owned(),
            config_dir: Some(r"C:\config".to_owned()),
            user: None,
        };
        let record = Record {
            version: 1,
            is_complete: true,
            daemon,
            allowed: Vec::new(),
            paused_until: None,
            is_table_new: false,
        };
        (Layout { platform: Platform::Windows, home: r"C:\P".to_owned() }, record)
    }

    fn lines(layout: &Layout, steps: &[Step]) -> Vec<String> {
        steps.iter().map(|step| step.describe(layout).to_string()).collect()
    }

    #[test]
    fn windows_prepares_before_the_user_daemon_stops() {
        let (layout, record) = on_windows();
        assert_eq!(
            lines(&layout, &install(&layout, &record, PathBuf::new()))[5..15],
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
            lines(&layout, &uninstall(Platform::Windows, Some(&record)))[1..],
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
