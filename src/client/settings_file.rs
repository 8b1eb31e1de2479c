//! The only writer of the configuration file.
//!
//! Commands take turns, so that no command loses the settings of another. A change is checked before it is saved.
//!
//! The file keeps its owner, group, permissions and links, and on Linux its access control list. Only a password makes it private.
//! A file that is mounted into a container cannot be replaced, so it is written in place.

mod checks;

use std::{
    fs::{File, TryLockError},
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    time::Duration,
};

use djdns_api::text::settings_file::describe_exposed_password;
use djdns_base::util::message::step;
use djdns_config::{directories, edit::SettingName, variables};
use djdns_os::{
    clock, file_system, pending_file,
    pending_file::{CreateFileFn, parent_folder},
    permissions, privileges,
};

use super::{Client, ClientError, Result, session::read_env_var};

/// Attempts to get the lock, and the pause between them (choice: 30 s, for many commands that each sync a slow disk).
const LOCK_TRIES_MAX: usize = 3000;
const LOCK_RETRY_DELAY: Duration = Duration::from_millis(10);

/// A setting with its new value, which is written as in a variable. `None` removes the setting.
pub type SettingChange<'a> = (SettingName, Option<&'a str>);

/// A configuration file that no other command changes while this value exists. The file need not exist.
pub struct SettingsFile {
    path: PathBuf,
    /// `None` if there is no file.
    text: Option<String>,
    /// Whether this is the machine's file, which the daemon reads as another user.
    is_shared: bool,
    _lock: Option<File>,
}

impl SettingsFile {
    /// Creates the file's folder, waits for other commands, and reads the file.
    pub fn open(path: &Path) -> Result<SettingsFile> {
        let failed = |error: io::Error| ClientError::from_file_error("written", path, &error);
        let is_shared = path == directories::system_file(&read_env_var);
        create_folder(parent_folder(path), is_shared).map_err(failed)?;

        // The file itself cannot hold the lock, because it is replaced.
        let target = pending_file::follow_symlinks(path).map_err(failed)?;
        let _lock = lock_folder(parent_folder(&target)).map_err(failed)?;

        Ok(SettingsFile { _lock, ..SettingsFile::read(path)? })
    }

    /// Reads the file without its lock, for a change that is not saved.
    pub(crate) fn read(path: &Path) -> Result<SettingsFile> {
        let is_shared = path == directories::system_file(&read_env_var);
        let text = match djdns_config::file::read_text(path) {
            Ok(text) => Some(text),
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            Err(error) => return Err(ClientError::from_file_error("read", path, &error)),
        };
        Ok(SettingsFile { path: path.to_owned(), text, is_shared, _lock: None })
    }

    /// The text of the file. Empty if there is no file.
    pub(crate) fn text(&self) -> &str {
        self.text.as_deref().unwrap_or_default()
    }

    /// Checks and saves a text that changes only entries of a section of names.
    pub(crate) fn replace_text(self, client: &Client, text: &str) -> Result<()> {
        checks::SettingsDraft { path: &self.path, before: self.text(), text, changes: &[] }
            .check(client)?;
        self.save(text)
    }

    /// Changes these settings, or none of them. Returns whether the file has changed.
    ///
    /// # Errors
    /// If the daemon would not start with the new settings, or would start without its data.
    pub fn apply_changes(self, client: &Client, changes: &[SettingChange<'_>]) -> Result<bool> {
        let mut text = self.text().to_owned();
        for (name, value) in changes {
            let changed = value.map_or_else(
                || name.remove_from_text(&text),
                |value| name.set_in_text(&text, value),
            );
            text = changed.map_err(|why| self.to_edit_error(name, &why))?;
        }
        self.apply_text(client, &text, changes)
    }

    pub(crate) fn to_edit_error(&self, name: &SettingName, why: &str) -> ClientError {
        ClientError::invalid(format!("{name} was not changed in {}: {why}", self.path.display()))
    }

    /// [`SettingsFile::apply_changes`] with a text that has these changes already.
    pub(crate) fn apply_text(
        self,
        client: &Client,
        text: &str,
        changes: &[SettingChange<'_>],
    ) -> Result<bool> {
        for (name, _) in changes {
            if let Some(variable) =
                variables::variable_for_setting(&name.to_string(), &read_env_var)
            {
                client.warn(format!("{variable} overrides this setting"));
            }
        }
        let before = self.text();
        if text == before {
            return Ok(false);
        }

        let draft = checks::SettingsDraft { path: &self.path, before, text, changes };
        let config = draft.check(client)?;
        if let Some(owner) = draft.find_new_password(&config) {
            self.protect_password(client, owner)?;
        }
        self.save(text)?;
        draft.warn_of_faults(client, &config);
        Ok(true)
    }

    /// Makes the user's own file private, and refuses any other file that every user can read.
    fn protect_password(&self, client: &Client, owner: &str) -> Result<()> {
        let is_world_readable = || match permissions::exposed_mode(&self.path) {
            Ok(mode) => mode.is_some_and(|mode| mode & 0o004 != 0),
            // A new file of the machine is created for every user to read.
            Err(_) => self.is_shared,
        };

        // Another account's daemon may read the machine's file, or a file that an option names.
        if !self.is_shared && client.options().config_file.is_none() && is_world_readable() {
            File::open(&self.path)
                .and_then(|file| permissions::set_mode(&file, 0o600))
                .inspect_err(|error| tracing::debug!(%error, "the configuration stays readable"))
                .ok();
        }
        if !is_world_readable() {
            return Ok(());
        }

        let repair =
            (!self.is_shared).then(|| step!("Run ").and(permissions::private_step(&self.path)));
        Err(ClientError::refused(describe_exposed_password(owner, &self.path, repair)))
    }

    /// Writes the first text of the file.
    ///
    /// # Errors
    /// If the file exists, or cannot be written.
    pub fn create(self, text: &str) -> Result<()> {
        if self.text.is_some() {
            let error = io::Error::new(ErrorKind::AlreadyExists, "it already exists");
            return Err(ClientError::from_file_error("written", &self.path, &error));
        }
        self.save(text)
    }

    fn save(&self, text: &str) -> Result<()> {
        let create: CreateFileFn =
            if self.is_shared { create_world_readable } else { create_private_file };

        pending_file::replace_text(&self.path, text, create)
            .map_err(|error| ClientError::from_file_error("written", &self.path, &error))
    }
}

fn create_folder(folder: &Path, is_shared: bool) -> io::Result<()> {
    if folder.is_dir() {
        return Ok(());
    }
    if !is_shared {
        return permissions::create_private_dirs(folder);
    }

    // The umask must not lock the daemon out.
    permissions::create_public_dirs(folder)?;
    permissions::make_dir_public(folder)
}

/// Creates a file that every user can read, whatever the umask is.
fn create_world_readable(path: &Path) -> io::Result<File> {
    let file = permissions::create_public(path)?;
    permissions::make_public(path)?;
    Ok(file)
}

/// Creates a private file, because settings may include the password of a proxy.
fn create_private_file(path: &Path) -> io::Result<File> {
    let file = permissions::create_private(path)?;

    // After `sudo`, the user whose folder this is has to be able to read the file.
    let owner = permissions::owner(&parent_folder(path).metadata()?);
    if privileges::is_root() && owner.0 != permissions::owner(&file.metadata()?).0 {
        // FAT and some network shares refuse this.
        let _ = permissions::set_owner(path, owner);
    }
    Ok(file)
}

/// Waits for the lock of a folder. `None` if the folder cannot be locked.
fn lock_folder(folder: &Path) -> io::Result<Option<File>> {
    for _ in 0..LOCK_TRIES_MAX {
        match file_system::try_lock_dir(folder) {
            Ok(lock) => return Ok(Some(lock)),
            Err(TryLockError::WouldBlock) => clock::pause(LOCK_RETRY_DELAY),
            // Not every file system has locks. If the folder cannot be used at all, the change reports that.
            Err(TryLockError::Error(_)) => return Ok(None),
        }
    }
    Err(io::Error::new(ErrorKind::TimedOut, "another command is still changing it"))
}
