//! Finds out for which user, data directory and configuration the service is to run.

use std::path::{self, Path, PathBuf};

use djdns_base::util::message::{message, step};
use djdns_client::{Client, ClientError, Result, error::config_error, session::read_env_var};
use djdns_config::Config;
use djdns_os::{platform::Platform, users};

use super::{
    machine::ServiceMachineState,
    plan::{DaemonRunConfig, SudoUser},
};
use crate::api::SystemError;

/// The group `staff`, to which macOS adds every user.
const STAFF_GROUP_ID: u32 = 20;

/// The daemon for this command. `installed` stays, unless the command names another data directory or configuration.
pub(crate) fn choose_daemon_config(
    client: &Client,
    machine: &ServiceMachineState,
    installed: Option<&DaemonRunConfig>,
) -> Result<DaemonRunConfig> {
    let config_file = client.options().config_file.as_deref();
    let names_data_dir = client.options().data_dir.is_some()
        || read_env_var("DJDNS_DATA_DIR").is_some_and(|dir| !dir.is_empty());
    let named_dir = names_data_dir.then(|| client.data_dir()).transpose()?;
    if let Some(installed) = installed {
        let is_other_config = |file: &Path| !is_same_path(file, installed.config.as_ref());
        if named_dir.is_some_and(|dir| !is_same_path(&dir, installed.data_dir.as_ref()))
            || config_file.is_some_and(is_other_config)
        {
            return Err(SystemError::OtherSetup {
                platform: machine.platform(),
                data_dir: installed.data_dir.clone(),
                config: installed.config.clone(),
            }
            .into());
        }
        return Ok(installed.clone());
    }
    let (user, home) = match machine.platform() {
        Platform::Windows => (None, None),
        _ => sudo_user(machine).map(|(user, home)| (Some(user), home))?,
    };
    let env = |name: &str| match &home {
        Some(home) if name == "HOME" => Some(home.clone().into_os_string()),
        _ => read_env_var(name),
    };
    let configured = Config::load(config_file, &env).map_err(config_error)?.data_dir;
    let data_dir = match named_dir.or(configured) {
        Some(dir) => check_data_dir(&dir).map(|()| dir)?,
        None => djdns_config::default_data_dir(&env).map_err(config_error)?,
    };
    let own_file = djdns_config::own_file(&env).map_err(config_error)?;
    let daemon = DaemonRunConfig {
        data_dir: path_to_argument(&data_dir)?,
        config: path_to_argument(config_file.unwrap_or(&own_file))?,
        config_dir: own_file
            .parent()
            .filter(|_| config_file.is_none())
            .map(path_to_argument)
            .transpose()?,
        user,
    };
    if machine.platform() == Platform::Windows
        && client
            .key_dir()
            .is_ok_and(|keys| canonicalize_path(&keys).starts_with(canonicalize_path(&data_dir)))
    {
        return Err(ClientError::refused(
            message!(
                "your identity keys are inside the data directory, which the service can read"
            )
            .step(step!("Move the keys, or choose another directory with " {"--data-dir"})),
        ));
    }
    Ok(daemon)
}

pub(crate) fn is_same_path(a: &Path, b: &Path) -> bool {
    canonicalize_path(a) == canonicalize_path(b)
}

fn canonicalize_path(path: &Path) -> PathBuf {
    path.canonicalize().or_else(|_| path::absolute(path)).unwrap_or_else(|_| path.to_owned())
}

/// The service gets access to everything in the directory, so a mistyped path must not pass.
pub(crate) fn check_data_dir(dir: &Path) -> Result<()> {
    let has_files = dir.read_dir().is_ok_and(|mut entries| entries.next().is_some());
    match has_files && djdns_datadir::is_new(dir) {
        true => Err(ClientError::refused(
            message!("{} has files, but no pages", dir.display())
                .step("Choose a data directory of djdns, or an empty directory"),
        )),
        false => Ok(()),
    }
}

/// An absolute path as an argument of a service.
pub(crate) fn path_to_argument(path: &Path) -> Result<String> {
    let text = path::absolute(path).ok().and_then(|path| path.into_os_string().into_string().ok());
    text.filter(|text| !text.contains(char::is_control)).ok_or_else(|| {
        ClientError::refused(format!(
            "a service cannot use the path {}, because it is not plain Unicode text",
            path.display()
        ))
    })
}

/// The user who ran `sudo`, or else the user of this process. Also returns the home directory, unless this is a test.
fn sudo_user(machine: &ServiceMachineState) -> Result<(SudoUser, Option<PathBuf>)> {
    let variable = |name| read_env_var(name).and_then(|value| value.into_string().ok());
    let group = variable("SUDO_GID").and_then(|id| id.parse().ok()).unwrap_or(STAFF_GROUP_ID);
    let id = variable("SUDO_UID").unwrap_or_else(|| users::effective_id().to_string());
    let (name, home) = match variable("SUDO_USER").filter(|_| !machine.root.is_real_machine()) {
        Some(name) => (Some(name), None),
        None => {
            users::find(|user| user.id.to_string() == id).map(|user| (user.name, user.home)).unzip()
        }
    };
    match (name, id.parse()) {
        (_, Ok(0)) => Err(SystemError::ServiceAsRoot.into()),
        (Some(name), Ok(id)) => Ok((SudoUser { name, id, group }, home)),
        _ => Err(ClientError::refused(format!("this machine has no user with the id {id}"))),
    }
}
