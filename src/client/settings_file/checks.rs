//! Refuses settings with which the daemon would not start, or would start without its data.
//!
//! Certificates, listeners and the data directory are checked only if the change concerns them. So a disk that is not mounted
//! at the moment prevents no other change.

use std::{
    fs,
    net::SocketAddr,
    path,
    path::{Path, PathBuf},
};

use djdns_api::text::{
    settings_file as text,
    settings_file::{AbandonedDataDir, DirState},
};
use djdns_base::util::message::ToMessage;
use djdns_config::{Config, ConfigError, limits::CONFIG_BYTES_MAX};
use djdns_daemon::certificate;
use djdns_os::{clock, path_error, permissions, port_owner, systemd};

use super::SettingChange;
use crate::{Client, ClientError, Result, location::service_dir, session::read_env_var};

/// The next text of a configuration file.
pub(super) struct SettingsDraft<'a> {
    pub path: &'a Path,
    pub before: &'a str,
    pub text: &'a str,
    pub changes: &'a [SettingChange<'a>],
}

/// An address on which a setting makes the daemon listen.
struct ConfiguredListener {
    setting: &'static str,
    transport: &'static str,
    address: SocketAddr,
}

impl ConfiguredListener {
    /// Whether both need the same port of an address. `0.0.0.0` and `[::]` take the port on every address of their family.
    fn overlaps(&self, other: &ConfiguredListener) -> bool {
        // For port 0 the system chooses a free port each time.
        let is_same_port = self.address.port() != 0 && self.address.port() == other.address.port();
        let is_same_family = self.address.is_ipv4() == other.address.is_ipv4();
        let has_wildcard =
            self.address.ip().is_unspecified() || other.address.ip().is_unspecified();

        self.transport == other.transport
            && is_same_port
            && is_same_family
            && (has_wildcard || self.address == other.address)
    }
}

impl SettingsDraft<'_> {
    /// Returns the new settings, unless they are refused.
    pub(super) fn check(&self, client: &Client) -> Result<Config> {
        if self.text.len() as u64 > CONFIG_BYTES_MAX {
            let limit = CONFIG_BYTES_MAX / 1024;
            return Err(self.to_refusal_error(format!("it is longer than {limit} KiB")));
        }

        let config =
            match djdns_config::draft::load_unsaved_text(self.path, self.text, &read_env_var) {
                Ok(config) => config,
                Err(ConfigError::Wrong { line, message, .. }) => {
                    return Err(self.to_refusal_error(format!("line {line}: {message}")));
                }
                Err(error) => return Err(self.to_refusal_error(error)),
            };
        config.transfer_rules().map_err(|error| self.to_refusal_error(error))?;

        self.check_listeners(&config)?;
        if ["tls-cert", "tls-key", "dot", "doh", "doq"]
            .iter()
            .any(|name| self.changes_setting(name))
            && let Some(files) = config.tls_files()
        {
            certificate::look(&files, clock::now())
                .map_err(|error| self.to_refusal_error(error))?;
        }
        if self.changes.iter().any(|(name, _)| name.matches_row("data-dir")) {
            self.check_data_dir(client, &config)?;
        }
        Ok(config)
    }

    /// Warns of faults that the user may be about to fix.
    pub(super) fn warn_of_faults(&self, client: &Client, config: &Config) {
        let mut taken = Vec::new();
        for ConfiguredListener { setting, transport, address } in dns_listeners(config) {
            if !self.changes_setting(setting) || address.port() == 0 || taken.contains(&address) {
                continue;
            }
            // systemd passes its sockets to the daemon.
            if let Some(holder) = port_owner::of(transport, address)
                && !holder.name.starts_with("djdns")
                && holder.name != "systemd"
            {
                client.warn(text::describe_port_in_use(address, &holder.to_string()));
                taken.push(address);
            }
        }
    }

    /// What the change gives a password, if anything.
    pub(super) fn find_new_password(&self, config: &Config) -> Option<&'static str> {
        let is_of_proxy = self.changes.iter().any(|(name, value)| {
            name.matches_row("peers.proxy") && value.is_some_and(|url| url.contains('@'))
        });
        if is_of_proxy {
            return Some("proxy");
        }

        let old = Config::parse(self.before).map_or_default(|old| old.block.lists);
        let mut lists = config.block.lists.iter();
        lists.any(|list| list.has_login() && !old.contains(list)).then_some("list")
    }

    fn changes_setting(&self, setting: &str) -> bool {
        self.changes.iter().any(|(name, value)| value.is_some() && name.matches_row(setting))
    }

    fn to_refusal_error(&self, cause: impl ToMessage) -> ClientError {
        ClientError::invalid(text::describe_refused_change(self.path, &cause.to_message()))
    }

    /// Refuses a new listener on the address of another listener.
    fn check_listeners(&self, config: &Config) -> Result<()> {
        let all = dns_listeners(config);
        for (index, new) in
            all.iter().enumerate().filter(|(_, new)| self.changes_setting(new.setting))
        {
            let mut others = all[..index].iter().chain(&all[index + 1..]);
            if let Some(rival) = others.find(|other| new.overlaps(other)) {
                let cause = text::describe_listener_overlap(
                    new.setting,
                    new.address,
                    rival.setting,
                    rival.address,
                );
                return Err(self.to_refusal_error(cause));
            }
        }
        Ok(())
    }

    /// Refuses a data directory that cannot be created, or that lacks the node of the present directory.
    fn check_data_dir(&self, client: &Client, config: &Config) -> Result<()> {
        let Some(new) = self.data_dir(config.data_dir.clone()) else { return Ok(()) };
        // An ordinary user cannot look into the service's directory.
        let is_service = Some(new.as_path()) == service_dir();
        let has_node = new.join("pages").is_dir() || is_service && !djdns_datadir::is_new(&new);
        if !has_node && let Some(cause) = find_data_dir_obstacle(&new) {
            return Err(self.to_refusal_error(text::describe_unusable_data_dir(&new, &cause)));
        }

        // A new file for `--config` sets up a further node.
        if self.before.trim().is_empty() && client.options().config_file.is_some() {
            return Ok(());
        }

        let named = djdns_config::data_dir_despite_errors(Some(self.path), &read_env_var);
        let Some(old) = self.data_dir(named) else { return Ok(()) };
        let is_of_service = Some(old.as_path()) == service_dir();
        let has_data = old.join("pages").is_dir() || is_of_service && !djdns_datadir::is_new(&old);
        let is_same = old.canonicalize().is_ok_and(|old| new.canonicalize().ok() == Some(old));
        // A user's own file does not affect the service.
        if !has_data || is_same || is_of_service && !self.is_file_of_service() {
            return Ok(());
        }

        if has_node {
            client.warn(text::warn_of_other_node(&old, &new));
            return Ok(());
        }
        let left = AbandonedDataDir {
            old: &old,
            new: &new,
            new_state: inspect_dir(&new),
            is_of_service,
            starts_at_boot: systemd::has_user_service(Path::new("/"), &old),
            starts_at_login: client.login_entries().is_ok_and(|entries| !entries.is_empty()),
        };

        // A service would keep the machine's DNS port, and its old directory.
        if !is_of_service && !left.starts_at_boot && djdns_datadir::demo::is_untouched(&old) {
            client.warn(text::warn_of_abandoned_demo(&left));
            return Ok(());
        }
        Err(ClientError::invalid(left))
    }

    /// The data directory that this file means, if its `data-dir` is `named`.
    fn data_dir(&self, named: Option<PathBuf>) -> Option<PathBuf> {
        let of_service = service_dir().filter(|dir| self.is_file_of_service() && dir.exists());
        let dir = named
            .or(of_service.map(Path::to_owned))
            .or_else(|| djdns_config::default_data_dir(&read_env_var).ok())?;

        path::absolute(dir).ok()
    }

    fn is_file_of_service(&self) -> bool {
        self.path == Path::new(djdns_config::SYSTEM_FILE)
    }
}

/// The listeners for DNS. The daemon does not start without them.
fn dns_listeners(config: &Config) -> Vec<ConfiguredListener> {
    let lists = [
        ("dns", "udp", &config.dns),
        ("dns", "tcp", &config.dns),
        ("dot", "tcp", &config.dot),
        ("doh", "tcp", &config.doh),
        ("doq", "udp", &config.doq),
    ];

    let mut listeners = Vec::new();
    for (setting, transport, addresses) in lists {
        for address in addresses {
            listeners.push(ConfiguredListener { setting, transport, address: *address });
        }
    }
    listeners
}

fn inspect_dir(dir: &Path) -> DirState {
    let Ok(entries) = fs::read_dir(dir) else {
        let has_parent = dir.parent().is_some_and(Path::is_dir);
        return if has_parent { DirState::Missing } else { DirState::MissingParent };
    };

    // A newly formatted disk has this folder.
    let has_files = entries.flatten().any(|entry| entry.file_name() != "lost+found");
    if has_files { DirState::HasFiles } else { DirState::Empty }
}

/// Why this user cannot create a node in a directory, whose path is absolute.
fn find_data_dir_obstacle(dir: &Path) -> Option<String> {
    if let Some(cause) = path_error::find_blocking_component(dir) {
        return Some(cause);
    }

    let existing = dir.ancestors().find(|above| above.exists())?;
    if !existing.is_dir() {
        return Some(format!("{} is not a directory", existing.display()));
    }
    (!permissions::is_writable(existing))
        .then(|| format!("you cannot write to {}", existing.display()))
}
