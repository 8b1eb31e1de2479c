//! Removes djdns from this machine.

mod files;

use std::{
    env, fs,
    net::{SocketAddr, TcpStream},
    path::{self, Path, PathBuf},
    time::Duration,
};

use djdns_api::{
    control::calls,
    report::machines::MachinesQuery,
    text::{display_domain, uninstall::NEEDS_ADMIN_MESSAGE},
    uninstall::{
        DeletionScope, Installation, InstalledItem, InstalledItemKind, RemovalObstacle,
        UninstallReport,
    },
};
use djdns_base::util::message::{message, step};
use djdns_config::in_use;
use djdns_daemon::{ports, ports::FallbackPorts};
use djdns_os::{autostart, file_system, menu, permissions, platform::Platform, privileges};

use super::{
    Client, ClientError, Result,
    hooks::SystemInstalledItem,
    participant,
    session::{greet_daemon_at, read_env_var},
};
use crate::options::SystemOptions;

/// The list of the files of the Debian package, and the unit of a service that was installed by hand.
const DEBIAN_FILE_LIST: &str = "var/lib/dpkg/info/djdns.list";
const SYSTEM_UNIT: &str = "etc/systemd/system/djdns.service";

/// Timeout for a connection to a nameserver on this machine (choice: far longer than that takes).
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

impl Client {
    /// Finds everything of this user's djdns, and changes nothing. The system's service and its data belong to its package.
    pub fn inspect_installation(&mut self, system: &SystemOptions) -> Result<Installation> {
        let program = env::current_exe().map_err(ClientError::refused)?;
        let data_dir = path::absolute(self.own_data_dir()?).map_err(ClientError::refused)?;
        let item = |kind, path: Option<&Path>| InstalledItem {
            kind,
            path: path.map(Path::to_owned),
            obstacle: None,
        };
        let mut items = Vec::new();

        let needs_root = system.root.is_none() && !privileges::is_root();
        let obstacle = needs_root.then_some(RemovalObstacle::NeedsRoot);
        for found in self.list_system_items(system)? {
            if !needs_root || depends_on_data_dir(&found, &data_dir) {
                items.push(InstalledItem { obstacle, ..item(found.kind, None) });
            }
        }
        items.extend(
            self.login_entries()?.iter().map(|entry| item(InstalledItemKind::AtLogin, Some(entry))),
        );
        if let Some(entry) = menu::entry(&program) {
            let obstacle = find_removal_obstacle(&entry);
            items.push(InstalledItem { obstacle, ..item(InstalledItemKind::Menu, Some(&entry)) });
        }
        items.extend(
            greet_daemon_at(&data_dir).map(|_| item(InstalledItemKind::RunningDaemon, None)),
        );
        if let Some(log) = autostart::launch_agent_log() {
            let files = [log.with_extension("old"), log].into_iter();
            let files =
                files.chain(autostart::launch_agent_failure_file()).filter(|file| file.is_file());
            items.extend(files.map(|file| item(InstalledItemKind::Log, Some(&file))));
        }
        items.extend(
            (!djdns_datadir::is_new(&data_dir))
                .then(|| item(InstalledItemKind::Data, Some(&data_dir))),
        );
        let settings = djdns_config::own_file(&read_env_var).ok().filter(|file| file.is_file());
        items.extend(settings.map(|file| item(InstalledItemKind::Settings, Some(&file))));
        let key_dir = self.key_dir()?;
        if !self.key_files().is_empty() || files::has_own_key_dir_files(&key_dir) {
            items.push(item(InstalledItemKind::Keys, Some(&key_dir)));
        }
        if program.is_file() {
            let obstacle =
                find_program_obstacle(&program, system.root.as_deref().unwrap_or(Path::new("/")));
            items.push(InstalledItem {
                obstacle,
                ..item(InstalledItemKind::Program, Some(&program))
            });
        }

        let clubs = self.new_sharing_connection().own_clubs();
        if let Err(error @ ClientError::OlderDaemon) = &clubs {
            self.warn(
                message!("it is unknown whether you are a member of a club, because ")
                    .because(error.message()),
            );
        }
        let clubs = clubs.unwrap_or_default();
        for (_, page) in &clubs {
            if let Some(preview) =
                self.new_sharing_connection().preview_key_or_machine_loss(page, None)
            {
                self.warn(preview);
            }
        }

        self.disconnect();
        Ok(Installation { items, clubs, program })
    }

    /// Removes the [`Client::inspect_installation`]. Keys and data stay unless `deleting` names them.
    pub fn uninstall(
        &mut self,
        deleting: DeletionScope,
        system: &SystemOptions,
    ) -> Result<UninstallReport> {
        let installation = self.inspect_installation(system)?;
        if installation.needs_root_first() {
            return Err(ClientError::refused(
                message!("nothing was removed").cause(NEEDS_ADMIN_MESSAGE).step(
                    step!("Run " ["{}", installation.root_command()] ", then uninstall again"),
                ),
            ));
        }
        let (removed, kept): (Vec<InstalledItem>, Vec<InstalledItem>) =
            installation.items.into_iter().partition(|item| item.will_be_removed(deleting));
        let mut foreign = Vec::new();
        for item in &removed {
            foreign.extend(self.remove_installed_item(item, system)?);
        }
        if deleting.data || deleting.keys {
            // The folder of the settings and the keys. This fails if it has other files.
            let _ =
                djdns_config::own_file(&read_env_var).map(|file| file.parent().map(fs::remove_dir));
        }
        Ok(UninstallReport { removed, kept, foreign })
    }

    /// Returns the files of other programs that remain in the item's directory.
    fn remove_installed_item(
        &mut self,
        item: &InstalledItem,
        system: &SystemOptions,
    ) -> Result<Vec<PathBuf>> {
        let path = item.path.clone().unwrap_or_default();
        let failed = |error| ClientError::from_file_error("removed", &path, &error);
        let data_dir = path::absolute(self.own_data_dir()?).map_err(ClientError::refused)?;
        match item.kind {
            InstalledItemKind::Nameserver | InstalledItemKind::HttpsRoot => {
                for feature in self.features() {
                    feature.remove_system_items(self, system)?;
                }
            }
            InstalledItemKind::AtLogin => drop(self.remove_login_entries()?),
            InstalledItemKind::Menu => menu::remove(&path).map_err(failed)?,
            // On Windows and macOS the daemon may have been the service, which has ended.
            InstalledItemKind::RunningDaemon if greet_daemon_at(&data_dir).is_none() => {}
            InstalledItemKind::RunningDaemon => self.stop_daemon()?,
            InstalledItemKind::Data => {
                let marker = self.data_dir_marker().filter(|marker| marker.is_for_dir(&path));
                let remaining = files::delete_data(&path)?;
                marker.map_or(Ok(()), |marker| remove_in_use_marker(&marker.path))?;
                return Ok(remaining);
            }
            InstalledItemKind::Settings => {
                file_system::remove_file(&path).map_err(failed)?;
                remove_in_use_marker(&in_use::marker_path(&path))?;
            }
            InstalledItemKind::Keys => return files::delete_keys(&path, &self.key_files()),
            InstalledItemKind::Log | InstalledItemKind::Program => {
                file_system::remove_file(&path).map_err(failed)?;
            }
        }
        Ok(Vec::new())
    }

    /// The user's key files. Other programs name their files `*.key` too, so only readable keys count.
    fn key_files(&self) -> Vec<PathBuf> {
        self.new_sharing_connection()
            .keys()
            .unwrap_or_default()
            .into_iter()
            .map(|key| key.file)
            .collect()
    }

    /// The names and ids of the clubs in which the user is a member.
    pub(crate) fn own_clubs(&mut self) -> Result<Vec<(String, String)>> {
        let keys = self.keys()?.iter().map(|identity| identity.key.raw()).collect();
        let mut clubs = Vec::new();
        for page in self.call(calls::ListMachines { query: MachinesQuery::Own(keys) })?.pages {
            // The only member of a club cannot leave it.
            if page.participants > 1
                && !participant::own_participant_keys(self, &page.page_id.to_string())?.is_empty()
            {
                clubs.push((display_domain(&page.page), page.page_id.to_string()));
            }
        }
        Ok(clubs)
    }
}

/// Whether a part of the machine's set-up needs the daemon of this directory, and not another account's daemon.
fn depends_on_data_dir(item: &SystemInstalledItem, data_dir: &Path) -> bool {
    if let Some(recorded) = &item.data_dir {
        let resolved = |dir: &Path| dir.canonicalize().unwrap_or_else(|_| dir.to_owned());
        return resolved(recorded) == resolved(data_dir);
    }

    let own = greet_daemon_at(data_dir).and_then(Result::ok).map_or_default(|daemon| daemon.dns);
    let is_own = |to: &SocketAddr| {
        own.iter()
            .any(|at| at.port() == to.port() && (at.ip() == to.ip() || at.ip().is_unspecified()))
    };
    if item.dns.iter().any(is_own) {
        return true;
    }

    // If no daemon answers, only a node that has left these ports to another node is sure not to be needed.
    let is_answered = |to: &SocketAddr| TcpStream::connect_timeout(to, CONNECT_TIMEOUT).is_ok();
    let moved_port = FallbackPorts::load(data_dir).get(ports::DNS_LISTENER);
    let has_left = moved_port.is_some_and(|port| item.dns.iter().all(|to| to.port() != port));
    !has_left && !item.dns.iter().any(is_answered)
}

fn find_program_obstacle(program: &Path, root: &Path) -> Option<RemovalObstacle> {
    let names_it = |file: &str| {
        let text = fs::read_to_string(root.join(file)).unwrap_or_default();
        text.split(['\n', ' ', '=', '"']).any(|word| Path::new(word) == program)
    };
    if Platform::CURRENT == Platform::Windows {
        Some(RemovalObstacle::Running)
    } else if names_it(DEBIAN_FILE_LIST) {
        Some(RemovalObstacle::Packaged)
    } else if names_it(SYSTEM_UNIT) {
        Some(RemovalObstacle::SystemService)
    } else {
        find_removal_obstacle(program)
    }
}

fn find_removal_obstacle(file: &Path) -> Option<RemovalObstacle> {
    file.parent().is_some_and(permissions::is_write_denied).then_some(RemovalObstacle::NeedsRoot)
}

/// Lets the configured data directory be set up again.
fn remove_in_use_marker(marker: &Path) -> Result<()> {
    if !marker.exists() {
        return Ok(());
    }
    file_system::remove_file(marker)
        .map_err(|error| ClientError::from_file_error("removed", marker, &error))
}
