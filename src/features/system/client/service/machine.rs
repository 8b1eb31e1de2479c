//! The state of the services and routes on a machine, or in the directory of a test.

use std::{
    fs, io,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use djdns_api::limits::TEXT_FILE_BYTES_MAX;
use djdns_client::{ClientError, Result};
use djdns_config::file;
use djdns_gateway::daemon::https::{
    settings,
    settings::{HttpsSettings, SETTINGS_NAME},
};
use djdns_os::{launchd, platform::Platform, windows_services};

use super::{
    plan::{InstallRecord, ServiceFileLayout, ServiceKind},
    route_table,
    routes::{DesiredRoutes, DnsRouteRule, DnsRouteTable},
};
use crate::{
    api::SystemError,
    client::files::FilesystemRoot,
    daemon::{SUFFIX_LIST_FILE, SuffixList},
    limits::SUFFIX_LIST_BYTES_MAX,
};

/// The name of the daemon's log, in its directory.
pub(crate) const DAEMON_LOG: &str = "djdns.log";

/// A machine with Windows or macOS.
pub(crate) struct ServiceMachineState {
    pub root: FilesystemRoot,
    pub layout: ServiceFileLayout,
}

impl ServiceMachineState {
    /// `None` for Linux.
    pub(crate) fn detect(root: FilesystemRoot) -> Result<Option<ServiceMachineState>> {
        let platform = root.platform();
        let home = platform.service_home().map_err(|error| {
            ClientError::refused(format!("cannot find the folder Program Files: {error}"))
        })?;
        Ok(home
            .map(|home| ServiceMachineState { root, layout: ServiceFileLayout { platform, home } }))
    }

    pub(crate) fn platform(&self) -> Platform {
        self.layout.platform
    }

    pub(crate) fn load_record(&self) -> Result<Option<InstallRecord>> {
        let path = self.root.real_path(&self.layout.record_path());
        if matches!(path.try_exists(), Ok(false)) {
            return Ok(None);
        }
        let bytes = file::read(&path, TEXT_FILE_BYTES_MAX)
            .map_err(|error| ClientError::from_file_error("read", &path, &error))?;
        match serde_json::from_slice::<InstallRecord>(&bytes) {
            Ok(record) if record.version == 1 => Ok(Some(record)),
            _ => Err(SystemError::RecordDamaged { platform: self.platform(), path }.into()),
        }
    }

    /// Whether the services run this program.
    pub(crate) fn runs_copy_of_program(&self, program: &Path) -> bool {
        let copy = fs::read(self.root.real_path(&self.layout.program_path()));
        copy.is_ok_and(|copy| fs::read(program).is_ok_and(|bytes| bytes == copy))
    }

    /// Whether `djdns system enable` has left anything.
    pub(crate) fn has_installed_files(&self) -> Result<bool> {
        Ok(self.root.exists(&self.layout.home)
            || self.is_installed(ServiceKind::Routes)?
            || !self.read_route_table()?.own.is_empty())
    }

    pub(crate) fn is_installed(&self, service: ServiceKind) -> Result<bool> {
        match self.platform() {
            Platform::Windows => Ok(query_service_running(service)?.is_some()),
            _ => Ok(self.root.exists(&launchd::daemon_file(service.name()))),
        }
    }

    /// In the directory of a test, every installed service counts as running.
    pub(crate) fn is_running(&self, service: ServiceKind) -> Result<bool> {
        match self.platform() {
            _ if !self.root.is_real_machine() => self.is_installed(service),
            Platform::Windows => Ok(query_service_running(service)? == Some(true)),
            _ => Ok(launchd::is_running(service.name()) == Some(true)),
        }
    }

    /// A file in the daemon's directory.
    pub(crate) fn daemon_file(&self, name: &str) -> PathBuf {
        self.root.real_path(&self.layout.daemon_dir()).join(name)
    }

    /// `None` if the daemon does not run, or this user cannot read its directory.
    pub(crate) fn read_suffix_list(&self) -> Option<SuffixList> {
        let bytes = file::read(&self.daemon_file(SUFFIX_LIST_FILE), SUFFIX_LIST_BYTES_MAX);
        SuffixList::parse(&bytes.ok()?)
    }

    pub(crate) fn read_route_table(&self) -> Result<DnsRouteTable> {
        route_table::read(self.platform(), &self.root)
    }

    /// The list and the allowed domains from which the routes follow. `None` if there should be no routes.
    pub(crate) fn read_route_inputs(&self, now: u64) -> Result<Option<(SuffixList, Vec<String>)>> {
        let is_active =
            |record: &InstallRecord| record.paused_until.is_none_or(|until| until <= now);
        let record = self.load_record()?.filter(is_active);
        Ok(record.and_then(|record| Some((self.read_suffix_list()?, record.allowed))))
    }

    /// The machine's rules, and the rules that it should have.
    pub(crate) fn current_and_desired_routes(
        &self,
        now: u64,
    ) -> Result<(DnsRouteTable, DesiredRoutes)> {
        let table = self.read_route_table()?;
        let source = self.read_route_inputs(now)?;
        let of = |(list, allowed): (SuffixList, Vec<String>)| {
            DesiredRoutes::compute(self.platform(), &list, &allowed, &table)
        };
        let routes = source.map_or_default(of);
        Ok((table, routes))
    }

    /// Returns whether the routes had to be changed.
    pub(crate) fn update_routes(&self, now: u64) -> Result<bool> {
        let (table, routes) = self.current_and_desired_routes(now)?;
        self.set_routes(&table, &routes.rules)
    }

    pub(crate) fn remove_routes(&self) -> Result<()> {
        self.set_routes(&self.read_route_table()?, &[]).map(drop)
    }

    fn set_routes(&self, table: &DnsRouteTable, rules: &[DnsRouteRule]) -> Result<bool> {
        if table.matches(rules) {
            return Ok(false);
        }
        route_table::write(self.platform(), &self.root, table, rules)?;
        if self.root.is_real_machine() {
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
                run_program("/usr/bin/dscacheutil".as_ref(), &["-flushcache"]),
                run_program("/usr/bin/killall".as_ref(), &["-HUP", "mDNSResponder"]),
            ],
        };
    }

    /// The directory of the https settings and certificates.
    pub(crate) fn https_dir(&self) -> PathBuf {
        self.root.real_path(&self.layout.file_path(settings::DIR_NAME))
    }

    /// The labels for which https is enabled. Starts no program.
    pub(crate) fn https_labels(&self) -> Vec<String> {
        let settings = HttpsSettings::load(&self.https_dir().join(SETTINGS_NAME)).ok().flatten();
        settings.map_or(Vec::new(), |settings| settings.labels())
    }
}

fn query_service_running(service: ServiceKind) -> Result<Option<bool>> {
    windows_services::is_running(service.name()).map_err(|error| {
        ClientError::refused(format!("cannot query the service {}: {error}", service.name()))
    })
}

pub(crate) fn run_windows_program(name: &str, arguments: &[&str]) -> io::Result<()> {
    run_program(windows_services::system_program(name)?.as_ref(), arguments)
}

fn run_program(program: &Path, arguments: &[&str]) -> io::Result<()> {
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    match command.status()? {
        status if status.success() => Ok(()),
        status => Err(io::Error::other(format!("{} ended with {status}", program.display()))),
    }
}
