//! Finds out which daemon is to become the service on Linux, and with which options.

use std::path::{Path, PathBuf};

use djdns_client::{
    Client, ClientError, Result,
    session::{SERVICE_DIR, read_env_var},
};
use djdns_config::{Config, dnssec, variables};
use djdns_dns::{Upstream, upstream::Transport};
use djdns_os::{
    launcher,
    launcher::{Invocation, ProcessLauncher},
    permissions, systemd,
    systemd::SYSTEM_SERVICE,
    users,
};

use super::record::{DaemonUnitKind, ServiceRecord};
use crate::{
    api::SystemError,
    client::{
        files::FilesystemRoot,
        probe,
        record::ChangeRecord,
        service::{check_data_dir, path_to_argument},
    },
};

/// The options of `serve` that the service sets itself, or has no use for: with a value, and without.
const REPLACED_OPTIONS: [&str; 3] = ["--data-dir", "--config", "--service"];
const DROPPED_FLAGS: [&str; 5] = ["serve", "--background", "--json", "--quiet", "-q"];

/// The data directory and the daemon for this command. An installed service stays as it is.
pub(crate) fn choose_daemon(
    client: &Client,
    root: &FilesystemRoot,
    installed: Option<&ServiceRecord>,
) -> Result<(String, DaemonUnitKind)> {
    let is_named = client.options().data_dir.is_some()
        || read_env_var("DJDNS_DATA_DIR").is_some_and(|dir| !dir.is_empty());
    let config = client.options().config_file.as_deref().map(path_to_argument).transpose()?;

    if let Some(installed) = installed {
        if is_named && !installed.serves_data_dir(&client.data_dir()?) {
            let data_dir = installed.data_dir.clone();
            return Err(SystemError::OtherDataDir { data_dir }.into());
        }
        let mut daemon = installed.daemon.clone();
        if let (DaemonUnitKind::Own { options, .. }, Some(_)) = (&mut daemon, &config) {
            *options = service_options(options, config);
        }
        return Ok((installed.data_dir.clone(), daemon));
    }

    let data_dir = match is_package_nameserver(root)? {
        true => {
            client.show_note("the package's service stays this machine's nameserver");
            SERVICE_DIR.into()
        }
        false => probe::callers_data_dir(client)?,
    };
    let process = probe::RunningDaemon::at(&data_dir).map(|daemon| daemon.greeting.process);
    if let Some(unit) = find_existing_unit(root, &data_dir, process) {
        return Ok((path_to_argument(&data_dir)?, DaemonUnitKind::Existing { unit }));
    }

    check_data_dir(&data_dir)?;
    let (user, group) = data_dir_owner(&data_dir)?;
    let owned_by_user = |file: &String| {
        Path::new(file).metadata().is_ok_and(|file| permissions::owner(&file).0 != 0)
    };
    if user == 0 && config.as_ref().is_some_and(owned_by_user) {
        return Err(SystemError::ServiceAsRoot.into());
    }

    let options = match process.and_then(|process| launcher::invocation_of(process, user)) {
        Some(invocation) => running_daemon_options(&invocation, config)?,
        None => service_options(&[], config),
    };
    Ok((path_to_argument(&data_dir)?, DaemonUnitKind::Own { user, group, options }))
}

/// Whether an earlier set-up has made the package's daemon the nameserver. That choice stays, also for a user with her own node.
fn is_package_nameserver(root: &FilesystemRoot) -> Result<bool> {
    let Some(held) = ChangeRecord::load(root)? else { return Ok(false) };
    let dns = probe::daemon_dns_addresses(SERVICE_DIR.as_ref());

    Ok(held.desired.addresses.iter().any(|address| probe::is_listening_on(*address, &dns)))
}

/// The lasting system unit that runs the daemon of a data directory.
fn find_existing_unit(
    root: &FilesystemRoot,
    data_dir: &Path,
    process: Option<u32>,
) -> Option<String> {
    let unit = match process.map(launcher::find) {
        Some(ProcessLauncher::Unit(unit)) if !unit.is_of_user => unit.name,
        None if data_dir == Path::new(SERVICE_DIR) => SYSTEM_SERVICE.to_owned(),
        _ => return None,
    };

    systemd::is_installed(&root.real_path("/"), &unit).then_some(unit)
}

/// The user and group of a data directory. A new directory will belong to the user who ran `sudo`, or else to its parent's owner.
fn data_dir_owner(data_dir: &Path) -> Result<(u32, u32)> {
    let id = |name| read_env_var(name)?.to_str()?.parse::<u32>().ok();
    if let Some(caller) = id("SUDO_UID").zip(id("SUDO_GID")).filter(|_| !data_dir.exists()) {
        return Ok(caller);
    }

    let path = PathBuf::from(path_to_argument(data_dir)?);
    let existing = path.ancestors().find_map(|dir| dir.metadata().ok());
    existing.as_ref().map(permissions::owner).ok_or_else(|| {
        ClientError::refused(format!("cannot find the owner of {}", data_dir.display()))
    })
}

/// The options of a daemon that the service replaces. They may turn off peers or choose encrypted upstreams, so they stay.
fn running_daemon_options(invocation: &Invocation, config: Option<String>) -> Result<Vec<String>> {
    if !invocation.arguments.iter().any(|word| word == "serve") {
        return Err(SystemError::EmbeddedDaemon.into());
    }
    let variables = variables::list_set_variables(&|name| invocation.env_variable(name));
    if !variables.is_empty() {
        let names = variables.into_iter().map(|(name, _)| name).collect();
        return Err(SystemError::DaemonHasVariables { names }.into());
    }
    if invocation.arguments.iter().any(|word| word.contains(char::is_control)) {
        return Err(ClientError::refused(
            "a service cannot have the daemon's options, because they contain a control character",
        ));
    }

    // The service does not get $XDG_CONFIG_HOME.
    let of_variable = invocation.env_variable("XDG_CONFIG_HOME").and_then(|_| {
        djdns_config::own_file(&|name| invocation.env_variable(name))
            .ok()
            .filter(|file| file.is_file())
    });
    let own = invocation.option("--config").map(|file| invocation.directory.join(file));
    let own = own.or(of_variable).as_deref().map(path_to_argument).transpose()?;
    Ok(service_options(&invocation.arguments, config.or(own)))
}

fn service_options(arguments: &[String], config: Option<String>) -> Vec<String> {
    let mut options = Vec::new();

    let mut words = arguments.iter();
    while let Some(word) = words.next() {
        let name = word.split('=').next().unwrap_or_default();
        if REPLACED_OPTIONS.contains(&word.as_str()) {
            words.next();
        } else if !REPLACED_OPTIONS.contains(&name) && !DROPPED_FLAGS.contains(&word.as_str()) {
            options.push(word.clone());
        }
    }

    options.extend(config.into_iter().flat_map(|file| ["--config".to_owned(), file]));
    options
}

/// What a daemon's settings protect.
#[derive(Default)]
pub(crate) struct UpstreamProtection {
    pub is_encrypted: bool,
    is_validated: bool,
}

impl UpstreamProtection {
    pub(crate) fn is_any_enabled(&self) -> bool {
        self.is_encrypted || self.is_validated
    }
}

/// Reads the settings that the daemon will have. Once it runs, it reports its protection itself.
pub(crate) fn read_upstream_protection(daemon: &DaemonUnitKind) -> UpstreamProtection {
    let (home, arguments) = match daemon {
        DaemonUnitKind::Own { user, options, .. } => (home_dir(*user), options.clone()),
        DaemonUnitKind::Existing { .. } => (None, Vec::new()),
    };
    let environment = home.map(|home| ("HOME".into(), home.into())).into_iter().collect();
    let invocation = Invocation { arguments, directory: PathBuf::new(), environment };
    let env = |name: &str| invocation.env_variable(name);

    let Ok(config) = Config::load(invocation.option("--config").map(Path::new), &env) else {
        return UpstreamProtection::default();
    };
    let upstreams = match invocation.option("--upstream") {
        Some(upstream) => upstream.parse().into_iter().collect(),
        None => config.upstreams.clone(),
    };

    UpstreamProtection {
        is_encrypted: upstreams
            .iter()
            .any(|upstream: &Upstream| upstream.transport != Transport::Plain),
        is_validated: matches!(dnssec::load(&config, &env), Ok(Some(_))),
    }
}

pub(crate) fn account_name(user: u32) -> String {
    users::find(|account| account.id.to_string() == user.to_string())
        .map_or(user.to_string(), |account| account.name)
}

pub(crate) fn home_dir(user: u32) -> Option<PathBuf> {
    users::find(|account| account.id.to_string() == user.to_string()).map(|account| account.home)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_service_keeps_the_options_of_the_daemon() {
        let check = |arguments: &str, config: Option<&str>, expect: &str| {
            let arguments: Vec<String> = arguments.split(' ').map(str::to_owned).collect();
            assert_eq!(service_options(&arguments, config.map(str::to_owned)).join(" "), expect);
        };
        check("--data-dir d serve --background", None, "");
        check("serve --dht off --data-dir=d -q -v", None, "--dht off -v");
        check("serve --config a --listen=off", Some("/h/a"), "--listen=off --config /h/a");
    }
}
