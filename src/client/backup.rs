//! Writes everything that this machine cannot fetch again to one file.
//!
//! [`djdns_datadir::backup`] supplies the node's files, with or without a running daemon. This module adds the user's.

pub(crate) mod archive;
pub(super) mod earlier;
mod logins;
pub(super) mod named_files;
pub(super) mod sudo;
mod target;

use std::{
    io::{self, ErrorKind, Write},
    path::{Path, PathBuf},
};

use djdns_api::{
    control::calls,
    error::action::ActionError,
    files::{OldMachineSetup, is_system_nameserver},
    missing_key::MissingKey,
    text::{missing_key, user_files::describe_damaged_file},
    user_files::UserFile,
};
use djdns_base::{
    id::Id,
    key::PublicKey,
    util::{
        message::{Message, message},
        plural::format_count,
    },
};
use djdns_config::file;
use djdns_datadir::backup::{
    BackupSource, FileContents, OpenFile, ReadError, Scope, list_replaced_nodes,
};
use djdns_os::{clock, platform::Platform};
use zeroize::Zeroizing;

use self::{
    archive::{ArchiveWriteError, ArchiveWriter, BackupHeader},
    named_files::NamedFile,
    sudo::SudoUser,
    target::BackupDestination,
};
use super::hooks::list_backup_paths;
use crate::{
    Client, ClientError, ProgressReporter, Result,
    hooks::ClientFeature,
    keys::{copies, known::KnownKeys, people::AddressBook, ring::Keyring},
    secrets::{SecretKind, SecretSearch},
    user_files::{try_read_file, user_file_path},
};

/// Options for [`Client::backup`].
#[derive(Clone, Debug, Default)]
pub struct BackupOptions {
    /// Include the identity keys as they are stored, the node key, the name keys, the password for music players, and the
    /// options for notices.
    pub keys: bool,
    /// Include these keys also without `keys`, if the file is private. Under `sudo`, the user's identity keys still need `keys`.
    #[doc(hidden)]
    pub keys_if_private: bool,
    /// Leave out the music.
    pub no_music: bool,
    /// Replace an existing file.
    pub force: bool,
}

/// The contents of a backup.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct BackupContents {
    /// The number of pages.
    pub pages: usize,
    /// The number of music files.
    pub music: usize,
    /// The size of the music files together.
    pub music_bytes: u64,
    /// The configuration file.
    pub settings: Option<PathBuf>,
    /// The number of names that the user gave to other people's keys.
    pub people: usize,
    /// The names of the identity keys.
    pub keys: Vec<String>,
    /// Whether the node key is included.
    pub node_key: bool,
    /// The keys that the backup lacks, and that cannot be made again.
    #[doc(hidden)]
    pub left_out_keys: Vec<String>,
}

impl Client {
    /// Writes a backup to a new file that only the user can read. The file appears when it is complete.
    pub fn backup(&mut self, file: &Path, options: &BackupOptions) -> Result<BackupContents> {
        let mut target = BackupDestination::open(file, options.force)?;
        if options.force && file.is_file() {
            // The keys of an earlier backup are compared below.
            let is_backup =
                |head: &[u8]| SecretSearch::identify_file("", head) == Some(SecretKind::Backup);
            self.check_replaceable(file, &is_backup, true)?;
        }
        let selection = BackupSelection::new(self, options, target.is_private())?;
        let written =
            selection.write(self, &mut target).map_err(|failed| failed.into_client_error(file))?;

        let known = selection
            .with_owner(self, |owner| Ok(KnownKeys::load_and_update(&owner.key_dir()?)))?;
        let unsaved_key = |path: &Path| earlier::find_unsaved_key(path, &written.keys, &known);
        let unsaved = unsaved_key(file);
        let beside = match written.is_damaged || unsaved.is_some() {
            true => target.finish_keeping_earlier(&|path| {
                earlier::is_absent_or_backup(path) && unsaved_key(path).is_none()
            })?,
            false => target.finish().map(|()| None)?,
        };
        written.notes.iter().for_each(|note| self.show_note(note));

        match (beside, unsaved) {
            (None, _) => selection.conclude(self, file, written),
            (Some(beside), Some(MissingKey { name, key })) => {
                let is_left_out = !selection.owner_keys && known.has_file_for(&key);
                Err(ClientError::refused(missing_key::explain_retained_backup(
                    file,
                    &beside,
                    &name,
                    is_left_out,
                )))
            }
            (Some(beside), None) => {
                Err(ActionError::IncompleteBackup { kept: file.to_owned(), written: beside }.into())
            }
        }
    }

    /// Writes a backup to a stream. `name` stands for the stream in errors.
    pub fn backup_to(
        &mut self,
        name: &Path,
        out: &mut dyn Write,
        options: &BackupOptions,
    ) -> Result<BackupContents> {
        let selection = BackupSelection::new(self, options, false)?;
        let written =
            selection.write(self, out).map_err(|failed| failed.into_client_error(name))?;
        out.flush().map_err(|error| target::write_error(name, &error))?;
        written.notes.iter().for_each(|note| self.show_note(note));
        selection.conclude(self, name, written)
    }
}

/// A backup that was written.
struct BackupSummary {
    contents: BackupContents,
    /// Notes about further contents, and about files that are left out, damaged or missing.
    notes: Vec<Message>,
    is_damaged: bool,
    /// The identity keys in the backup.
    keys: Vec<PublicKey>,
}

/// The files that go into a backup.
struct BackupSelection {
    source: BackupSource,
    /// Whether the keys and secrets of the node, and the identity keys of this process's user, are included.
    keys: bool,
    /// The user who has run `sudo`, if she has identity keys.
    sudo_user: Option<SudoUser>,
    /// Whether the identity keys of that user, or else of this process's user, are included.
    owner_keys: bool,
    machine: OldMachineSetup,
}

impl BackupSelection {
    fn new(
        client: &mut Client,
        options: &BackupOptions,
        is_private: bool,
    ) -> Result<BackupSelection> {
        let keys = options.keys || options.keys_if_private && is_private;
        let sudo_user = SudoUser::find(client).filter(|user| {
            list_key_names(&user.client(client)).is_ok_and(|names| !names.is_empty())
        });
        let owner_keys = if sudo_user.is_some() { options.keys } else { keys };

        let dir = client.existing_data_dir()?;
        let mut machine = describe_machine(client, &dir);
        let scope = Scope { keys, music: !options.no_music };
        let features = client.feature_list();
        let source = BackupSource::open(&dir, scope, &|dir| list_backup_paths(features, dir))
            .map_err(data_dir_error)?;
        machine.left_out.clone_from(&source.left_out_files);
        Ok(BackupSelection { source, keys, sudo_user, owner_keys, machine })
    }

    /// Calls `action` with the client of the user whose backup this is.
    fn with_owner<T>(
        &self,
        client: &Client,
        action: impl FnOnce(&Client) -> Result<T>,
    ) -> Result<T> {
        match &self.sudo_user {
            Some(user) => user.with_own_files(client, action),
            None => action(client),
        }
    }

    /// Notes which keys have a copy, now that the backup is stored.
    fn conclude(
        &self,
        client: &Client,
        name: &Path,
        written: BackupSummary,
    ) -> Result<BackupContents> {
        self.with_owner(client, |owner| {
            written.keys.iter().for_each(|key| copies::stop_reminding(owner, *key));
            owner.record_key_backup(&written.contents.keys);
            Ok(())
        })?;

        if written.is_damaged {
            return Err(ActionError::DamagedDataInBackup { written: name.to_owned() }.into());
        }
        Ok(written.contents)
    }

    fn write(&self, client: &Client, out: &mut dyn Write) -> Result<BackupSummary, BackupError> {
        let BackupSelection { source, machine, .. } = self;
        let total = source.total_bytes();
        let about = BackupHeader::new(clock::now(), machine.node.clone(), self.keys);
        let mut saving = BackupBuilder {
            writer: ArchiveWriter::new(out, &about)?,
            contents: BackupContents::default(),
            also: Vec::new(),
            left_out: Vec::new(),
            damage: Vec::new(),
            progress: client.start_progress(),
            done: 0,
            total,
        };
        saving.add_settings(client, self.keys)?;
        let mut keys =
            self.with_owner(client, |owner| Ok(saving.add_user_data(owner, self.owner_keys)))??;
        if self.sudo_user.is_some() {
            // Root may have keys of its own.
            keys.extend(saving.add_identity_keys(client, self.keys)?);
        }
        saving.contents.left_out_keys.extend(source.left_out_keys.iter().cloned());
        saving.add_text(
            archive::MACHINE_FILE,
            &serde_json::to_string(machine).map_err(ClientError::refused)?,
        )?;
        saving.add_data_files(source)?;
        saving.add_music(source)?;
        saving.writer.finish()?;
        let BackupBuilder { contents, also, mut left_out, mut damage, .. } = saving;
        left_out.extend(source.omitted_parts());
        let also = (!also.is_empty()).then(|| format!("the backup also has: {}", also.join("; ")));
        let left_out = format!("the backup leaves out: {}", left_out.join("; "));
        damage.dedup();
        let warnings = damage.iter().map(|damage| message!("warning: ").because(damage));
        let notes = also.into_iter().chain([left_out]).map(Message::new).chain(warnings).collect();
        Ok(BackupSummary { contents, notes, is_damaged: !damage.is_empty(), keys })
    }
}

/// Describes the set-up of this machine that is not in its files. A daemon first mends its files from memory.
fn describe_machine(client: &mut Client, dir: &Path) -> OldMachineSetup {
    let had_daemon = client.daemon_runs().unwrap_or(false);
    let mut had_https = false;
    if had_daemon {
        // A backup reads the files itself, and is needed most when the daemon is stuck or about to be replaced.
        match client
            .call_daemon(calls::CheckFiles)
            .and_then(|_| client.any_feature(<dyn ClientFeature>::has_https))
        {
            Ok(has_https) => had_https = has_https,
            Err(error) => {
                client.warn(
                    message!("the backup is made without the daemon's help: ")
                        .because(error.message()),
                );
            }
        }
    }

    OldMachineSetup {
        node: djdns_datadir::read_node_key(dir).map(|key| key.to_string()),
        earlier_nodes: list_replaced_nodes(dir),
        had_daemon,
        was_nameserver: is_system_nameserver(),
        had_https,
        left_out: Vec::new(),
    }
}

/// Why there is no backup.
enum BackupError {
    /// The destination cannot be written.
    Out(io::Error),
    Other(ClientError),
}

impl BackupError {
    /// The error of a backup to this destination.
    fn into_client_error(self, destination: &Path) -> ClientError {
        match self {
            BackupError::Out(error) => target::write_error(destination, &error),
            BackupError::Other(error) => error,
        }
    }
}

impl From<ClientError> for BackupError {
    fn from(error: ClientError) -> BackupError {
        BackupError::Other(error)
    }
}

impl From<ArchiveWriteError> for BackupError {
    fn from(unwritten: ArchiveWriteError) -> BackupError {
        match unwritten {
            ArchiveWriteError::Out(error) => BackupError::Out(error),
            ArchiveWriteError::From(error) => BackupError::Other(ClientError::refused(error)),
        }
    }
}

/// A backup that is being written.
struct BackupBuilder<'a> {
    writer: ArchiveWriter<'a>,
    contents: BackupContents,
    /// The contents beside the [`BackupContents`].
    also: Vec<&'static str>,
    /// The user's files that the backup lacks.
    left_out: Vec<String>,
    /// A message for everything that is damaged or missing.
    damage: Vec<Message>,
    progress: ProgressReporter,
    done: u64,
    total: u64,
}

impl BackupBuilder<'_> {
    fn add_text(&mut self, name: &str, text: &str) -> Result<(), BackupError> {
        self.writer.add(name, text.len() as u64, &mut text.as_bytes(), &mut |_| {})?;
        Ok(())
    }

    /// Adds the first bytes of an open file, and returns their hash.
    fn add_file(&mut self, name: &str, file: OpenFile) -> Result<Id, BackupError> {
        let OpenFile { path, mut file, size } = file;
        let on_progress = &mut |bytes| {
            self.done += bytes;
            self.progress.update("writing the backup", self.done, self.total);
        };
        self.writer.add(name, size, &mut file, on_progress).map_err(|unwritten| match unwritten {
            ArchiveWriteError::From(error) if error.kind() == ErrorKind::UnexpectedEof => {
                BackupError::Other(ClientError::refused(
                    message!(
                        "no backup was written: {} became shorter while it was read",
                        path.display()
                    )
                    .step("Run the command again"),
                ))
            }
            ArchiveWriteError::From(error) => BackupError::Other(read_error(&path, &error)),
            unwritten => unwritten.into(),
        })
    }

    /// Adds the settings, and the files beside them that they name.
    fn add_settings(&mut self, client: &Client, with_keys: bool) -> Result<(), BackupError> {
        let config = client.config()?;
        let Some(path) = &config.file else { return Ok(()) };
        let mut settings = file::read_text(path).map_err(|error| read_error(path, &error))?;
        if !with_keys && let Some(without_login) = logins::remove_proxy_login(&settings) {
            settings = without_login;
            self.left_out.push("the login in the setting `peers.proxy`".to_owned());
        }
        if !with_keys && let Some(without_logins) = logins::remove_list_logins(&settings) {
            settings = without_logins;
            self.left_out.push("the logins in the setting `block.lists`".to_owned());
        }
        let list_files = config.block.lists.iter().filter(|list| list.url().is_none());
        self.left_out.extend(list_files.map(|file| format!("the blocklist {file}")));
        self.add_text(archive::SETTINGS_FILE, &settings)?;
        self.contents.settings = Some(path.clone());

        for NamedFile { setting, path, is_beside_settings } in named_files::list(&config) {
            if !is_beside_settings {
                self.left_out
                    .push(format!("{}, which is outside the settings' folder", path.display()));
            } else if !with_keys {
                self.left_out.push(path.display().to_string());
                self.contents.left_out_keys.push(path.display().to_string());
            } else {
                match file::read_text(&path).map(Zeroizing::new) {
                    Ok(text) => {
                        self.add_text(&format!("{}{setting}", archive::SETTINGS_FILES_DIR), &text)?;
                    }
                    Err(error) => self.damage.push(message!(
                        "{} is not in the backup, because it cannot be read: {error}",
                        path.display()
                    )),
                }
            }
        }
        Ok(())
    }

    /// Adds what belongs to the user rather than to the node. Returns the identity keys that were added.
    fn add_user_data(
        &mut self,
        client: &Client,
        with_keys: bool,
    ) -> Result<Vec<PublicKey>, BackupError> {
        for file in crate::user_files::list_user_files(&client.key_dir()?)
            .into_iter()
            .filter(|file| file.is_backed_up())
        {
            self.add_user_file(client, file, with_keys)?;
        }
        self.add_identity_keys(client, with_keys)
    }

    /// Adds the identity keys and returns them, or notes that they are left out.
    fn add_identity_keys(
        &mut self,
        client: &Client,
        with_keys: bool,
    ) -> Result<Vec<PublicKey>, BackupError> {
        let mut saved = Vec::new();
        if !with_keys {
            let names = list_key_names(client)?;
            self.contents
                .left_out_keys
                .extend(names.iter().map(|name| format!("the key `{name}`")));
        } else {
            let ring = Keyring::open(client)?;
            let (keys, errors) = ring.load_all()?;
            self.damage
                .extend(client.missing_keys().iter().map(missing_key::title).map(Message::new));
            for error in errors {
                self.damage
                    .push(message!("this key is not in the backup: ").because(error.message()));
            }
            for key in keys {
                let name = format!("{}{}{}", archive::KEYS_DIR, key.name, archive::KEY_EXTENSION);
                self.add_text(&name, &key.file.to_text())?;
                saved.push(key.file.public());
                self.contents.keys.push(key.name);
            }

            // An old key still has to be replaced on the pages that are added later.
            let retired = client.retired_keys().keys;
            for key in retired.iter().filter_map(|key| ring.find_archived_key(&key.old)) {
                let public = key.file.public().stub();
                let name = format!("{}{}.{public}", archive::REPLACED_KEYS_DIR, key.name);
                self.add_text(&name, &key.file.to_text())?;
            }
        }
        Ok(saved)
    }

    /// Adds a file that is beside the keys, unless it is missing, damaged, or a secret that was not requested.
    fn add_user_file(
        &mut self,
        client: &Client,
        file: UserFile,
        with_keys: bool,
    ) -> Result<(), BackupError> {
        let dir = client.key_dir()?;
        let bytes = if file == UserFile::People {
            // The user may edit this file, so its usable lines count.
            let people = AddressBook::open(client)?;
            self.contents.people = people.rows.len();
            people.to_text().into_bytes()
        } else if file.is_secret() && !with_keys {
            self.left_out.extend(
                user_file_path(file, &dir).exists().then(|| file.file_spec().holds.to_owned()),
            );
            Vec::new()
        } else if crate::user_files::is_damaged(file, &dir) {
            let path = user_file_path(file, &dir).display().to_string();
            self.damage
                .extend((!file.is_cache()).then(|| describe_damaged_file(Some(file), &path)));
            Vec::new()
        } else {
            try_read_file(file, &dir)
                .map_err(|error| read_error(&user_file_path(file, &dir), &error))?
                .unwrap_or_default()
        };
        if !bytes.is_empty() {
            self.writer.add(&file.name(), bytes.len() as u64, &mut &bytes[..], &mut |_| {})?;
            self.also.extend(file.is_secret().then(|| file.file_spec().holds));
        }
        Ok(())
    }

    /// Adds the files of the data directory.
    fn add_data_files(&mut self, source: &BackupSource) -> Result<(), BackupError> {
        let mut reader = source.read_files();
        while let Some((name, contents)) = reader.next_file().map_err(data_dir_error)? {
            let name = format!("{}{name}", archive::DATA_DIR);
            match contents {
                FileContents::Bytes(bytes) => {
                    self.done += bytes.len() as u64;
                    self.writer.add(&name, bytes.len() as u64, &mut &bytes[..], &mut |_| {})?;
                }
                FileContents::Log(log) => {
                    self.add_file(&name, log)?;
                }
            }
        }

        let findings = reader.findings;
        self.contents.pages = findings.pages;
        self.contents.node_key = findings.has_node_key;
        self.also.extend(findings.other_contents);
        self.damage.extend(findings.damage.into_iter().map(Message::new));
        Ok(())
    }

    fn add_music(&mut self, source: &BackupSource) -> Result<(), BackupError> {
        let missing = source.count_lost_music();
        if missing > 0 {
            self.damage.push(message!(
                "the data directory has lost {}",
                format_count(missing, "music file")
            ));
        }
        let mut damaged = 0;
        for opened in source.open_music() {
            let (content, file) = opened.map_err(data_dir_error)?;
            self.contents.music += 1;
            self.contents.music_bytes += file.size;
            let name = format!("{}{content}", archive::MUSIC_DIR);
            damaged += usize::from(self.add_file(&name, file)? != content);
        }
        if damaged > 0 {
            self.damage.push(ActionError::DamagedMusicInBackup { files: damaged }.message());
        }
        Ok(())
    }
}

fn list_key_names(client: &Client) -> Result<Vec<String>> {
    Keyring::open(client)?.names()
}

fn data_dir_error(error: ReadError) -> ClientError {
    match error {
        ReadError::File { path, source } => read_error(&path, &source),
        error => ClientError::refused(error),
    }
}

fn read_error(path: &Path, error: &io::Error) -> ClientError {
    match error.kind() {
        ErrorKind::PermissionDenied => {
            ClientError::refused(message!("you may not read {}", path.display()).step(format!(
                "Run the command as the user that runs djdns, or {}",
                if Platform::CURRENT == Platform::Windows {
                    "as administrator"
                } else {
                    "with sudo"
                }
            )))
        }
        _ => ClientError::from_file_error("read", path, error),
    }
}
