//! The start at login on Linux: a systemd user service, or else an XDG autostart entry.

mod entry;

use std::{
    env, fs, io,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

#[cfg(unix)]
pub(crate) use entry::desktop_command;
pub use entry::unit_command;

use self::entry::{EntryFormat, EntryFormatter};
use super::{
    AutostartEntry, AutostartProgram, RequiredLogin, StartOutcome, directory, home, write_durably,
    write_new,
};
use crate::users;

/// Exists if systemd has booted the machine (sd_booted(3)).
const SYSTEMD_BOOTED_PATH: &str = "/run/systemd/system";
/// Has a file for each user whose units start at boot.
const LINGER_DIR: &str = "/var/lib/systemd/linger";

fn file(config_home: &Path, format: EntryFormat, program: AutostartProgram) -> PathBuf {
    config_home.join(match format {
        EntryFormat::Unit => format!("systemd/user/{}.service", program.name()),
        EntryFormat::Desktop => format!("autostart/{}.desktop", program.name()),
    })
}

/// The link that `systemctl enable` makes for a unit.
fn wants_link(unit: &Path) -> PathBuf {
    unit.with_file_name("default.target.wants").join(unit.file_name().unwrap_or_default())
}

fn notation_for_user(format: EntryFormat) -> EntryFormatter {
    EntryFormatter::new(format, home().ok().as_deref())
}

fn detect_entry_format(file: &Path) -> EntryFormat {
    let is_unit = file.extension().is_some_and(|extension| extension == "service");
    if is_unit { EntryFormat::Unit } else { EntryFormat::Desktop }
}

/// `config_home` is the user's configuration directory.
pub(super) fn enable(
    config_home: &Path,
    program: AutostartProgram,
    command: &[String],
    now: bool,
) -> io::Result<AutostartEntry> {
    let manager = SystemdUserManager::find();
    let account = users::find(|user| user.id == users::real_id());
    // systemd would not look for units in another directory than the account's home.
    let is_at_home = account.as_ref().is_none_or(|user| home().is_ok_and(|home| home == user.home));
    if manager.is_none() && !(is_at_home && Path::new(SYSTEMD_BOOTED_PATH).exists()) {
        return enable_in_desktop(config_home, program, command);
    }

    let unit = file(config_home, EntryFormat::Unit, program);
    write(&unit, program, command)?;
    // Version 0.4 wrote a desktop's entry whenever it could not reach systemd.
    let desktop = file(config_home, EntryFormat::Desktop, program);
    if has_command(&desktop, program, command) {
        fs::remove_file(desktop)?;
    }

    let start = match &manager {
        Some(manager) => manager.enable(program, now)?,
        None => link(&unit).map(|()| StartOutcome::Left)?,
    };

    let user = account.map_or_else(|| users::real_id().to_string(), |user| user.name);
    let is_logged_in = manager.is_some_and(|manager| manager.runtime_dir.is_none());
    let needs_login = !is_logged_in && !Path::new(LINGER_DIR).join(&user).exists();
    Ok(AutostartEntry {
        file: unit,
        disable_command: Some(format!("systemctl --user disable --now {}", program.name())),
        start,
        condition: needs_login.then_some(RequiredLogin::Login { user }),
    })
}

fn enable_in_desktop(
    config_home: &Path,
    program: AutostartProgram,
    command: &[String],
) -> io::Result<AutostartEntry> {
    let file = file(config_home, EntryFormat::Desktop, program);
    write(&file, program, command)?;

    let variables = ["XDG_CURRENT_DESKTOP", "WAYLAND_DISPLAY", "DISPLAY"];
    let has_desktop = variables.iter().any(|name| env::var_os(name).is_some());
    let condition = (!has_desktop).then_some(RequiredLogin::Desktop);
    Ok(AutostartEntry { file, disable_command: None, start: StartOutcome::Left, condition })
}

/// Writes an entry. It replaces only an entry with the same command.
fn write(file: &Path, program: AutostartProgram, command: &[String]) -> io::Result<()> {
    let text = notation_for_user(detect_entry_format(file)).entry(program, command);

    match has_command(file, program, command) {
        true => write_durably(file, &text),
        false => write_new(file, &text),
    }
}

fn has_command(file: &Path, program: AutostartProgram, command: &[String]) -> bool {
    let notation = notation_for_user(detect_entry_format(file));
    fs::read_to_string(file)
        .is_ok_and(|text| notation.is_entry_for_command(&text, program, command))
}

/// Enables a unit without systemd. The link is relative, so that it survives a move of the home.
fn link(unit: &Path) -> io::Result<()> {
    let link = wants_link(unit);
    link.parent().map_or(Ok(()), fs::create_dir_all)?;

    // If an older link remains, creating the new link fails too.
    let _ = fs::remove_file(&link);
    symlink(&Path::new("..").join(unit.file_name().unwrap_or_default()), &link)
}

#[cfg(unix)]
fn symlink(target: &Path, link: &Path) -> io::Result<()> {
    std::os::unix::fs::symlink(target, link)
}

#[cfg(not(unix))]
fn symlink(_target: &Path, _link: &Path) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

pub(super) fn entries(
    config_home: &Path,
    program: AutostartProgram,
    argument: &str,
) -> Vec<PathBuf> {
    let entry = |format| {
        let file = file(config_home, format, program);
        let text = fs::read_to_string(&file).ok()?;
        notation_for_user(format).has_word(&text, argument).then_some(file)
    };

    [EntryFormat::Unit, EntryFormat::Desktop].into_iter().filter_map(entry).collect()
}

/// Makes one of the [`entries`] start another copy of the program, with the same arguments.
pub(super) fn replace_program(file: &Path, old: &str, new: &str) -> io::Result<()> {
    let format = detect_entry_format(file);
    write_durably(
        file,
        &notation_for_user(format).replace_word(&fs::read_to_string(file)?, old, new),
    )?;

    if format == EntryFormat::Unit
        && let Some(manager) = SystemdUserManager::find()
    {
        manager.run(&["daemon-reload"])?;
    }
    Ok(())
}

/// Removes one of the [`entries`].
pub(crate) fn remove(file: &Path) -> io::Result<()> {
    if detect_entry_format(file) == EntryFormat::Desktop {
        return fs::remove_file(file);
    }

    // systemd ignores a link to a missing unit, and reads its units again at the next login.
    let _ = fs::remove_file(wants_link(file));
    fs::remove_file(file)?;
    let _ = SystemdUserManager::find().map(|manager| manager.run(&["daemon-reload"]));
    Ok(())
}

/// The running instance of systemd for this user.
struct SystemdUserManager {
    /// The directory with its sockets, if the environment does not lead to it.
    runtime_dir: Option<PathBuf>,
}

impl SystemdUserManager {
    /// After `su` and `sudo` the environment leads to no manager, or to the manager of the previous user.
    fn find() -> Option<SystemdUserManager> {
        let of_session = SystemdUserManager { runtime_dir: None };
        if of_session.run(&["show-environment"]).is_ok() {
            return Some(of_session);
        }

        let dir = PathBuf::from(format!("/run/user/{}", users::real_id()));
        let of_account = SystemdUserManager { runtime_dir: Some(dir.is_dir().then_some(dir)?) };
        let variables = of_account.run(&["show-environment"]).ok()?;
        // A manager with another home would not find the units.
        let home = format!("HOME={}", directory("HOME")?.display());
        variables.lines().any(|line| line == home).then_some(of_account)
    }

    fn enable(&self, program: AutostartProgram, now: bool) -> io::Result<StartOutcome> {
        let service = format!("{}.service", program.name());
        self.run(&["daemon-reload"])?;
        self.run(&["enable", &service])?;
        if !now {
            return Ok(StartOutcome::Left);
        }

        let Err(error) = self.run(&["start", &service]) else { return Ok(StartOutcome::Begun) };
        // Otherwise systemd would try again and again.
        let _ = self.run(&["stop", &service]);
        Ok(StartOutcome::Failed { cause: error.to_string() })
    }

    /// Runs `systemctl --user`, and returns its output.
    fn run(&self, arguments: &[&str]) -> io::Result<String> {
        let mut command = Command::new("systemctl");
        command.arg("--user").args(arguments).stdin(Stdio::null());
        if let Some(dir) = &self.runtime_dir {
            command.env("XDG_RUNTIME_DIR", dir).env_remove("DBUS_SESSION_BUS_ADDRESS");
        }

        let output = command.output()?;
        match output.status.success() {
            true => Ok(String::from_utf8_lossy_owned(output.stdout)),
            false => {
                Err(io::Error::other(String::from_utf8_lossy(&output.stderr).trim().to_owned()))
            }
        }
    }
}
