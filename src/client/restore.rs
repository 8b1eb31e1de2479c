//! Restores a backup into an empty data directory, or one with only the demonstration.
//!
//! Nothing is used before the whole file was read and checked. Then the user's files come first and the pages last, so
//! that an interrupted restore can run again.
//!
//! All systems use the same format. A key gets another name if this file system cannot store its name, such as `con` on Windows.

mod settings;

use std::{
    fs::File,
    io::{self, Read},
    path::{Path, PathBuf},
};

use djdns_api::{
    control::calls,
    error::note::ActionNote,
    files::OldMachineSetup,
    report::PageSummary,
    text::{
        error::action::host_command,
        seats::{OLD_MACHINE_QUESTION, warn_of_seats_on_old_node},
        shell_word::shell_quote,
    },
    user_files::UserFile,
};
use djdns_base::{
    id::Id,
    key::PublicKey,
    util::{
        message::{message, step},
        plural::format_count,
        sort::CompactSort,
    },
};
use djdns_config::{Config, limits::CONFIG_BYTES_MAX};
use djdns_datadir::{
    restore::{BeginError, DataFile, Restore},
    write::{WriteError, hand_over},
};
use djdns_os::{file_names, platform::Platform, privileges};
use djdns_page::name::Name;
use zeroize::Zeroizing;

use super::{error::config_error, hooks::list_backup_paths};
use crate::{
    BackupContents, Client, ClientError, ProgressReporter, QuestionKind, Result,
    backup::{
        archive,
        archive::{ArchiveEntry, BackupHeader},
        named_files,
        sudo::SudoUser,
    },
    keys::{
        copies,
        file::{KeyFile, TEXT_BYTES_MAX},
        ring,
        ring::Keyring,
    },
    limits::{BACKUP_KEYS_MAX, BACKUP_PEOPLE_BYTES_MAX},
    location::{LocationSource, NodeLocation, service_dir},
    pages::lookup,
    session::read_env_var,
    settings_file::SettingsFile,
    signing::KeyNames,
    user_files::SENT_LISTS_MAX,
};

/// Options for [`Client::restore`].
#[derive(Clone, Debug, Default)]
pub struct RestoreOptions {
    /// Keep the key of the old node. Only if that node never runs again: two nodes with one key can fork every page.
    pub same_node: bool,
    /// Open all shares, secrets and agents of the backup, also those that were closed after it. Otherwise each stays closed, unless
    /// the user consents.
    #[doc(hidden)]
    pub reopen: bool,
    /// Ask the user for `same_node`, if the backup has that key.
    #[doc(hidden)]
    pub asks: bool,
}

/// The result of a restore.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Restored {
    /// The restored contents.
    pub contents: BackupContents,
    /// The data directory that now has the pages.
    pub data_dir: PathBuf,
    /// The key of the node.
    pub node: Option<PublicKey>,
    /// The participants who had chosen the old node.
    pub hosting: Vec<HostingChange>,
}

/// A participant who has to choose the new node before it signs seals for them.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct HostingChange {
    /// The page.
    pub page: Name,
    /// The participant.
    pub participant: PublicKey,
    /// The participant's name on this machine, or a short form of the key.
    pub name: String,
    /// The command that the participant runs.
    pub command: String,
    /// Whether the participant's key is on this machine.
    pub is_own: bool,
}

impl Client {
    /// Restores a backup file. Existing keys and settings are never replaced.
    pub fn restore(&mut self, file: &Path, options: &RestoreOptions) -> Result<Restored> {
        let failed = |error: io::Error| ClientError::from_file_error("read", file, &error);
        let mut from = File::open(file).map_err(failed)?;
        let size = from.metadata().map_err(failed)?.len();
        self.restore_with_size(file, &mut from, size, options)
    }

    /// Restores a backup from a stream. `name` stands for the stream in messages.
    pub fn restore_from(
        &mut self,
        name: &Path,
        from: &mut dyn Read,
        options: &RestoreOptions,
    ) -> Result<Restored> {
        self.restore_with_size(name, from, 0, options)
    }

    /// `total` is the size of the backup, or 0 if it is unknown.
    fn restore_with_size(
        &mut self,
        name: &Path,
        from: &mut dyn Read,
        total: u64,
        options: &RestoreOptions,
    ) -> Result<Restored> {
        let mut arriving = PartialRestore {
            client: self,
            file: name,
            same_node: options.same_node,
            asks: options.asks && !options.same_node && self.may_ask(QuestionKind::Dialogue),
            machine: OldMachineSetup::default(),
            settings: None,
            settings_notes: Vec::new(),
            settings_files: Vec::new(),
            user_files: Vec::new(),
            keys: Vec::new(),
            replaced_keys: Vec::new(),
            destination: None,
            contents: BackupContents::default(),
            damaged_music: 0,
            progress: self.start_progress(),
            done: 0,
            total,
        };
        let about =
            archive::read(name, from, &mut |about, member| arriving.restore_entry(about, member))?;
        arriving.machine.node.clone_from(&about.node);
        let same_node = arriving.same_node;
        let (dir, contents) = arriving.commit()?;
        // The mark only improves advice. If the node cannot be opened, the next request reports that.
        let _ = super::keys::recovery::mark_restored(self, &dir);
        let host = open_and_check_pages(self).and_then(|pages| match (&about.node, same_node) {
            (Some(old), false) => find_hosting_changes(self, &dir, old, about.keys, pages),
            _ => Ok(Vec::new()),
        });
        let reopened = match host {
            Ok(_) => self.offer_to_reopen(options.reopen).map(drop),
            Err(_) => Ok(()),
        };
        match self.call(calls::CheckFiles) {
            Ok(report) => {
                report.troubles.iter().chain(&report.steps).for_each(|step| self.show_note(step));
            }
            _ if host.is_err() => {}
            _ => self.show_action_note(&ActionNote::RestoreUnchecked),
        }
        // The daemon may belong to another user than the one who restores.
        self.disconnect();
        if privileges::is_root() {
            hand_over(&dir).map_err(|error| write_error(&dir, error))?;
        }
        let host = host.map_err(|error| {
            ClientError::refused(
                message!("all files are restored, but the node cannot open them: ")
                    .because(error.message()),
            )
        })?;
        reopened.map_err(|error| {
            ClientError::refused(
                message!("all files are restored, but their shares and secrets are still closed: ")
                    .because(error.message()),
            )
        })?;
        Ok(Restored {
            contents,
            node: djdns_datadir::read_node_key(&dir),
            data_dir: dir,
            hosting: host,
        })
    }
}

/// The part that has been read so far.
struct PartialRestore<'a> {
    client: &'a Client,
    /// The backup's name in messages.
    file: &'a Path,
    same_node: bool,
    asks: bool,
    machine: OldMachineSetup,
    settings: Option<String>,
    /// Notes about settings that come from another system.
    settings_notes: Vec<String>,
    /// The files beside the settings that these name, by their settings.
    settings_files: Vec<(String, Zeroizing<Vec<u8>>)>,
    user_files: Vec<(UserFile, Zeroizing<Vec<u8>>)>,
    keys: Vec<(String, KeyFile)>,
    replaced_keys: Vec<(String, KeyFile)>,
    destination: Option<RestoreDestination>,
    contents: BackupContents,
    damaged_music: usize,
    progress: ProgressReporter,
    done: u64,
    total: u64,
}

/// The data directory that takes the files.
struct RestoreDestination {
    dir: PathBuf,
    restore: Restore,
}

impl PartialRestore<'_> {
    /// Takes one file of the backup.
    fn restore_entry(&mut self, about: &BackupHeader, member: &mut ArchiveEntry<'_>) -> Result<()> {
        if std::mem::take(&mut self.asks) && about.keys && about.node.is_some() {
            self.same_node = self.client.ui().confirm(OLD_MACHINE_QUESTION)?;
        }
        if self.same_node && !about.keys {
            return Err(ClientError::refused(
                message!("the backup has no node key, because it was made without keys")
                    .step(step!("Restore it without " {"--same-node"})),
            ));
        }
        let name = member.name.to_owned();
        if name == archive::SETTINGS_FILE {
            let text = member.read_text(CONFIG_BYTES_MAX as usize)?;
            let (text, notes) = settings::adapt_to_platform(Platform::CURRENT, &text);
            (self.settings, self.settings_notes) = (Some(text), notes);
        } else if let Some(setting) = name.strip_prefix(archive::SETTINGS_FILES_DIR) {
            let bytes = member.read_bytes(CONFIG_BYTES_MAX as usize)?;
            if named_files::SETTINGS.contains(&setting) {
                self.settings_files.retain(|(other, _)| other != setting);
                self.settings_files.push((setting.to_owned(), bytes));
            }
        } else if name == archive::MACHINE_FILE {
            // It only improves advice.
            self.machine = serde_json::from_str(&member.read_text(CONFIG_BYTES_MAX as usize)?)
                .unwrap_or_default();
        } else if let Some(file) = UserFile::from_name(&name) {
            self.restore_user_file(file, member)?;
        } else if let Some(key) = name.strip_prefix(archive::KEYS_DIR) {
            let key = key.strip_suffix(archive::KEY_EXTENSION).unwrap_or(key);
            self.keys.push(self.read_key(key, member)?);
        } else if let Some(key) = name.strip_prefix(archive::REPLACED_KEYS_DIR) {
            let key = key.rsplit_once('.').map_or(key, |(name, _public)| name);
            self.replaced_keys.push(self.read_key(key, member)?);
        } else if let Some(file) = name.strip_prefix(archive::DATA_DIR).and_then(DataFile::named) {
            self.restore_data_file(&file, member)?;
        } else if let Some(music) = name.strip_prefix(archive::MUSIC_DIR).and_then(Id::from_hex) {
            self.restore_music_file(&music, member)?;
        }
        // Other files come from a later version that knows how to do without them.
        Ok(())
    }

    fn restore_user_file(&mut self, file: UserFile, member: &mut ArchiveEntry<'_>) -> Result<()> {
        if self.user_files.len() == UserFile::FIXED.len() + SENT_LISTS_MAX {
            return Ok(());
        }
        let is_people = file == UserFile::People;
        let bytes = member.read_bytes(if is_people {
            BACKUP_PEOPLE_BYTES_MAX
        } else {
            file.bytes_max() as usize
        })?;
        if is_people {
            self.contents.people = String::from_utf8_lossy(&bytes).lines().count();
        }
        self.user_files.push((file, bytes));
        Ok(())
    }

    fn read_key(&self, name: &str, member: &mut ArchiveEntry<'_>) -> Result<(String, KeyFile)> {
        let text = member.read_text(TEXT_BYTES_MAX as usize)?;
        ring::check_name(name)?;
        let key = KeyFile::parse(&text).map_err(|refusal| {
            ClientError::refused(format!("the key `{name}` in the backup is damaged: {refusal}"))
        })?;

        if self.keys.len() + self.replaced_keys.len() == BACKUP_KEYS_MAX {
            return Err(ClientError::refused(format!(
                "the backup has more than {BACKUP_KEYS_MAX} keys, which is the limit"
            )));
        }
        Ok((name.to_owned(), key))
    }

    fn restore_data_file(&mut self, file: &DataFile, member: &mut ArchiveEntry<'_>) -> Result<()> {
        if file.is_of_old_node() && !self.same_node {
            return Ok(());
        }
        self.contents.pages += usize::from(file.is_page_log());
        self.contents.node_key |= file.is_node_key();
        let dir = self.open_destination()?.dir.clone();
        let failed = |error| write_error(&dir, error);
        let mut writer = self.open_destination()?.restore.create_file(file).map_err(failed)?;
        self.copy_entry(member, &mut |bytes| writer.write(bytes).map_err(failed))
    }

    fn restore_music_file(&mut self, music: &Id, member: &mut ArchiveEntry<'_>) -> Result<()> {
        let dir = self.open_destination()?.dir.clone();
        let failed = |error| write_error(&dir, error);
        let mut writer = self.open_destination()?.restore.create_music().map_err(failed)?;
        self.copy_entry(member, &mut |bytes| writer.write(bytes).map_err(failed))?;
        if self.open_destination()?.restore.add_music(writer, music).map_err(failed)? {
            self.contents.music += 1;
            self.contents.music_bytes += member.size;
        } else {
            self.damaged_music += 1;
        }
        Ok(())
    }

    fn copy_entry(
        &mut self,
        member: &mut ArchiveEntry<'_>,
        write: &mut dyn FnMut(&[u8]) -> Result<()>,
    ) -> Result<()> {
        member.copy_to(&mut |bytes| {
            self.done += bytes.len() as u64;
            self.progress.update("reading the backup", self.done, self.total);
            write(bytes)
        })
    }

    /// The data directory, which is locked when the first file for it comes.
    fn open_destination(&mut self) -> Result<&mut RestoreDestination> {
        if self.destination.is_none() {
            let dir = destination_dir(self.client, self.settings.as_deref())?;
            let features = self.client.feature_list();
            let restore = Restore::begin(&dir, &|dir| list_backup_paths(features, dir));
            let restore = restore.map_err(|error| match error {
                BeginError::NotEmpty(found) => dir_not_empty_error(&dir, &found),
                BeginError::Write(error) => write_error(&dir, error),
                BeginError::Content(error) => ClientError::refused(error.message()),
            })?;
            self.destination = Some(RestoreDestination { dir, restore });
        }
        self.destination.as_mut().ok_or(ClientError::UnexpectedResponse)
    }

    /// Adds the keys, and the files beside them, to the key directory of `client`.
    fn add_user_data(&mut self, client: &Client) -> Result<()> {
        for (name, key) in std::mem::take(&mut self.keys) {
            self.contents.keys.push(add_key(client, &Keyring::open(client)?, &name, key)?);
        }
        for (name, key) in &self.replaced_keys {
            Keyring::open(client)?.add_archived_key(name, key)?;
        }
        self.user_files.iter().try_for_each(|(file, bytes)| client.restore_user_file(*file, bytes))
    }

    /// Puts everything in its place, after the whole backup was checked.
    fn commit(mut self) -> Result<(PathBuf, BackupContents)> {
        let RestoreDestination { dir, restore } = self.open_destination()?;
        restore.sync_music().map_err(|error| write_error(dir, error))?;
        match SudoUser::for_restore(self.client)? {
            Some(user) => user.with_own_files(self.client, |client| self.add_user_data(client))?,
            None => self.add_user_data(self.client)?,
        }
        let Some(RestoreDestination { dir, restore }) = self.destination.take() else {
            return Err(ClientError::UnexpectedResponse);
        };
        if let Some(settings) = &self.settings {
            if self.client.config()?.file.is_none() {
                self.settings_notes.drain(..).for_each(|note| self.client.show_note(note));
            }
            self.contents.settings =
                write_settings(self.client, &self.file.display().to_string(), &dir, settings)?;
            named_files::restore(self.client, &dir, settings, &self.settings_files)?;
        }
        let machine = serde_json::to_vec(&self.machine).map_err(ClientError::refused)?;
        let on_progress = &mut |done, total| self.progress.update("checking logs", done, total);
        restore.finish(&machine, on_progress).map_err(|error| write_error(&dir, error))?;
        if self.damaged_music > 0 {
            self.client.report_omission(
                message!(
                    "everything is restored but {}",
                    format_count(self.damaged_music, "damaged music file")
                )
                .cause("The damage happened before the backup was made"),
            );
        }
        Ok((dir, self.contents))
    }
}

/// Why a backup cannot be written to the data directory.
fn write_error(dir: &Path, error: WriteError) -> ClientError {
    if !error.is_disk_full() {
        return error.into();
    }
    ClientError::refused(
        message!("the disk is full: nothing was restored")
            .step(format!("Free space for {} and try again", dir.display()))
            .joined(". "),
    )
}

fn dir_not_empty_error(dir: &Path, found: &str) -> ClientError {
    let dir = dir.display();
    ClientError::refused(
        message!("the data directory {dir} is not empty: it has `{found}`")
            .step(step!("Restore into another directory with " {"--data-dir"} "."))
            .step(step!(
                "Or stop djdns and move this directory away: "
                ["mv {} {}", shell_quote(&dir), shell_quote(format!("{dir}.old"))]
            )),
    )
}

/// The data directory of this machine, or else the one that the restored settings name.
fn destination_dir(client: &Client, settings: Option<&str>) -> Result<PathBuf> {
    let NodeLocation { data_dir: dir, source } = client.location_for_file_access()?;
    if source != LocationSource::Default || client.config()?.file.is_some() {
        return Ok(dir);
    }
    let named = settings.and_then(|text| Config::parse(text).ok()?.data_dir);
    match (named, djdns_config::own_file(&read_env_var)) {
        (Some(named), Ok(file)) => {
            Ok(djdns_config::paths::resolve(&file.with_file_name(""), &named, &read_env_var))
        }
        _ => Ok(dir),
    }
}

/// Adds a key to the user's keyring, unless the keyring already has it. Returns the key's name in the keyring.
pub(super) fn add_key(client: &Client, ring: &Keyring, name: &str, key: KeyFile) -> Result<String> {
    let (own, _) = ring.load_all()?;
    if let Some(own) = own.into_iter().find(|own| own.file.public() == key.public()) {
        return Ok(own.name);
    }
    // On Windows `con.old-2` would be a device too.
    let unfit =
        file_names::refusal(Platform::CURRENT, &format!("{name}{}", archive::KEY_EXTENSION));
    let base = if unfit.is_some() { name.replace('.', "-") } else { name.to_owned() };
    let free = (2..=BACKUP_KEYS_MAX).map(|n| format!("{base}-{n}"));
    let free =
        std::iter::once(name.to_owned()).chain(free).find(|name| ring.is_name_available(name));
    // If all are taken, the ring says so.
    let new = free.unwrap_or_else(|| name.to_owned());
    if new != name {
        let reason = unfit.unwrap_or_else(|| format!("another key is already named `{name}`"));
        client.show_note(format!("{reason}, so the key from the backup is named `{new}`"));
    }
    let stored = ring.add(&new, key)?;
    copies::stop_reminding(client, stored.file.public());
    Ok(stored.name)
}

/// Writes the settings, and returns their file. Existing settings are kept.
fn write_settings(
    client: &Client,
    backup: &str,
    dir: &Path,
    settings: &str,
) -> Result<Option<PathBuf>> {
    let see = step!(
        ["tar -xOf {} {}", shell_quote(backup), archive::SETTINGS_FILE]
        " prints the settings in the backup"
    );
    if let Some(present) = client.config()?.file {
        let same = djdns_config::file::read_text(&present).is_ok_and(|text| text == settings);
        if !same {
            client.show_note(
                message!("your settings in {} stay as they are", present.display()).step(see),
            );
        }
        return Ok(Some(present));
    }
    if let Err((line, message)) = Config::parse(settings) {
        client.show_note(
            message!("the settings were not restored, because line {line} is invalid: {message}")
                .step(see),
        );
        return Ok(None);
    }
    let is_service = Some(dir) == service_dir();
    let path = match is_service {
        true => djdns_config::directories::system_file(&read_env_var),
        false => djdns_config::own_file(&read_env_var).map_err(config_error)?,
    };
    SettingsFile::open(&path)?.create(settings)?;
    let NodeLocation { data_dir: now, source } = client.location()?;
    if source != LocationSource::Configuration
        && client.config()?.data_dir.is_some_and(|named| named != now)
    {
        client.show_note(
            message!("the settings in {} name another data directory", path.display()).step(step!(
                "Change that setting, or run further commands with "
                {"--data-dir"}
                (" {}", shell_quote(dir.display()))
            )),
        );
    }
    Ok(Some(path))
}

/// Opens every page, which checks its log, and warns of pages that are too large for this machine.
fn open_and_check_pages(client: &mut Client) -> Result<Vec<PageSummary>> {
    let rows = lookup::list_all_pages(client)?;
    for row in rows.iter().filter(|row| row.is_too_large()) {
        if let Err(refusal) = client.page_summary(&row.page_id.to_string()) {
            client.warn(refusal.message());
        }
    }
    Ok(rows)
}

/// The participants whose changes the old node signed, and how they choose the new one.
fn find_hosting_changes(
    client: &mut Client,
    dir: &Path,
    old: &str,
    has_node_key: bool,
    pages: Vec<PageSummary>,
) -> Result<Vec<HostingChange>> {
    let new = djdns_datadir::read_node_key(dir).map_or_default(|key| key.to_string());
    let own = Keyring::open(client)?.load_all()?.0;
    let named = |key: PublicKey| -> Option<String> {
        let stored = own.iter().find(|own| own.file.public() == key).map(|own| own.name.clone());
        stored.or_else(|| {
            Some(format!("demo:{}", djdns_demo::participants().find(|(_, demo)| *demo == key)?.0))
        })
    };
    let known = KeyNames::load(client);
    let mut found = Vec::new();
    // `djdns name claim` moves a claimed name.
    let claims = client.call(calls::ListClaims)?;
    let is_claimed = |page: &PageSummary| claims.iter().any(|claim| claim.page == page.page_id);
    let unlisted = client.call(calls::successors::ListNonCurrentPages)?;
    for page in pages.into_iter().filter(|page| page.damaged.is_none() && !is_claimed(page)) {
        if unlisted.contains(&page.page_id) {
            continue;
        }

        let info = client.page_info(&page.page_id.to_string())?;
        let seats = client.seat_overview(&page.page_id.to_string())?;
        let old_node = PublicKey::parse(old).map_err(ClientError::refused)?;
        if let lent @ 1.. = seats.lenders.iter().filter(|(_, node)| *node == old_node.raw()).count()
        {
            client.warn(warn_of_seats_on_old_node(lent, &seats.page, has_node_key.then_some(dir)));
        }

        let chosen = info
            .roster
            .iter()
            .filter(|seat| seat.uses_node(old_node) && !seats.is_lender(&seat.key, seat.node));
        for seat in chosen {
            let own = named(seat.key);
            found.push(HostingChange {
                page: info.summary.name.clone(),
                name: known.display_name(&seat.key),
                participant: seat.key,
                command: host_command(&page.name.to_string(), own.as_deref(), &new),
                is_own: own.is_some(),
            });
        }
    }
    found.sort_compact_by_cached_key(|row| (row.page.to_string(), row.command.clone()));
    Ok(found)
}
