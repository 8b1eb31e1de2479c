//! The state of the services and routes on a machine, or in the directory of a test.

use std::{
    fs, io,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use super::{
    plan::{Layout, Record, Service},
    route_table,
    routes::{Routes, Rule, Table},
};
use crate::{
    client::{ClientError, Result},
    config::file,
    features::{
        gateway::daemon::https::settings::{self, SETTINGS_NAME, Settings},
        system::{
            api::SystemError,
            client::files::Root,
            daemon::{FILE, SuffixList},
            limits::SUFFIX_LIST_BYTES_MAX,
        },
    },
    limits::TEXT_FILE_BYTES_MAX,
    os::{launchd, platform::Platform, windows_services},
};

/// The name of the daemon's log, in its directory.
pub(crate) const DAEMON_LOG: &str = "djdns.log";

/// A machine with Windows or macOS.
pub(crate) struct Machine {
    pub root: Root,
    pub layout: Layout,
}

impl Machine {
    /// `None` for Linux.
    pub(crate) fn of(root: Root) -> Result<Option<Machine>> {
        let platform = root.platform();
        let home = platform.service_home().map_err(|error| {
            ClientError::refused(format!("cannot find the folder Program Files: {error}"))
        })?;
        Ok(home.map(|home| Machine { root, layout: Layout { platform, home } }))
    }

    pub(crate) fn platform(&self) -> Platform {
        self.layout.platform
    }

    pub(crate) fn record(&self) -> Result<Option<Record>> {
        let path = self.root.at(&self.layout.record());
        if matches!(path.try_exists(), Ok(false)) {
            return Ok(None);
        }
        let bytes = file::read(&path, TEXT_FILE_BYTES_MAX)
            .map_err(|error| ClientError::from_file_error("read", &path, &error))?;
        match serde_json::from_slice::<Record>(&bytes) {
            Ok(record) if record.version == 1 => Ok(Some(record)),
            _ => Err(SystemError::RecordDamaged { platform: self.platform(), path }.into()),
        }
    }

    /// Whether the services run this program.
    pub(crate) fn has_copy_of(&self, program: &Path) -> bool {
        let copy = fs::read(self.root.at(&self.layout.program()));
        copy.is_ok_and(|copy| fs::read(program).is_ok_and(|bytes| bytes == copy))
    }

    /// Whether `djdns system enable` has left anything.
    pub(crate) fn has_traces(&self) -> Result<bool> {
        Ok(self.root.has(&self.layout.home)
            || self.is_installed(Service::Routes)?
            || !self.table()?.own.is_empty())
    }

    pub(crate) fn is_installed(&self, service: Service) -> Result<bool> {
        match self.platform() {
            Platform::Windows => Ok(query(service)?.is_some()),
            _ => Ok(self.root.has(&launchd::daemon_file(service.name()))),
        }
    }

    /// In the directory of a test, every installed service counts as running.
    pub(crate) fn is_running(&self, service: Service) -> Result<bool> {
        match self.platform() {
            _ if !self.root.is_real() => self.is_installed(service),
            Platform::Windows => Ok(query(service)? == Some(true)),
            _ => Ok(launchd::is_running(service.name()) == Some(true)),
        }
    }

    /// A file in the daemon's directory.
    pub(crate) fn daemon_file(&self, name: &str) -> PathBuf {
        self.root.at(&self.layout.daemon_dir()).join(name)
    }

    /// `None` if the daemon does not run, or this user cannot read its directory.
    pub(crate) fn suffix_list(&self) -> Option<SuffixList> {
        let bytes = file::read(&self.daemon_file(FILE), SUFFIX_LIST_BYTES_MAX);
        SuffixList::parse(&bytes.ok()?)
    }

    pub(crate) fn table(&self) -> Result<Table> {
        route_table::read(self.platform(), &self.root)
    }

    /// The list and the allowed domains from which the routes follow. `None` if there should be no routes.
    pub(crate) fn route_source(&self, now: u64) -> Result<Option<(SuffixList, Vec<String>)>> {
        let is_active = |record: &Record| record.paused_until.is_none_or(|until| until <= now);
        let record = self.record()?.filter(is_active);
        Ok(record.and_then(|record| Some((self.suffix_list()?, record.allowed))))
    }

    /// The machine's rules, and the rules that it should have.
    pub(crate) fn routes(&self, now: u64) -> Result<(Table, Routes)> {
        let table = self.table()?;
        let source = self.route_source(now)?;
        let of = |(list, allowed): (SuffixList, Vec<String>)| {
            Routes::of(self.platform(), &list, &allowed, &table)
        };
        let routes = source.map(of).unwrap_or_default();
        Ok((table, routes))
    }

    /// Returns whether the routes had to be changed.
    pub(crate) fn update_routes(&self, now: u64) -> Result<bool> {
        let (table, routes) = self.routes(now)?;
        self.set_routes(&table, &routes.rules)
    }

    pub(crate) fn remove_routes(&self) -> Result<()> {
        self.set_routes(&self.table()?, &[]).map(drop)
    }

    fn set_routes(&self, table: &Table, rules: &[Rule]) -> Result<bool> {
        if table.matches(rules) {
            return Ok(false);
        }
        route_table::write(self.platform(), &self.root, table, rules)?;
        if self.root.is_real() {
            self.flush_caches();
        }
        Ok(true)
    }

    /// Makes the system's resolver read the rules and forget its answers. After a failure the answers expire by their TTL.
    pub(crate) fn flush_caches(&self) {
        let _ = match self.platform() {
            Platform::Windows => [
                run_windows_program("sc", &["control", "Dnscache", "paramchange"]),
                run_windows_program("ipconfig", &["/flushdns"]),
            ],
            _ => [
                run("/usr/bin/dscacheutil".as_ref(), &["-flushcache"]),
                run("/usr/bin/killall".as_ref(), &["-HUP", "mDNSResponder"]),
            ],
        };
    }

    /// The directory of the https settings and certificates.
    pub(crate) fn https_dir(&self) -> PathBuf {
        self.root.at(&self.layout.file(settings::DIR_NAME))
    }

    /// The labels for which https is enabled. Starts no program.
    pub(crate) fn https_labels(&self) -> Vec<String> {
        let settings = Settings::load(&self.https_dir().join(SETTINGS_NAME)).ok().flatten();
        settings.map_or(Vec::new(), |settings| settings.labels())
    }
}

fn query(service: Service) -> Result<Option<bool>> {
    windows_services::is_running(service.name()).map_err(|error| {
        ClientError::refused(format!("cannot query the service {}: {error}", service.name()))
    })
}

pub(crate) fn run_windows_program(name: &str, arguments: &[&str]) -> io::Result<()> {
    run(windows_services::system_program(name)?.as_ref(), arguments)
}

fn run(program: &Path, arguments: &[&str]) -> io::Result<()> {
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    match command.status()? {
        status if status.success() => Ok(()),
        status => Err(io::Error::other(format!("{} ended with {status}", program.display()))),
    }
}
