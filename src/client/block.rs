//! Blocks and allows names, adds and removes blocklists, and pauses blocking.
//!
//! The choices are the settings of `[block]`. A change is saved there, and a running daemon has applied it when the method returns.

mod copies;
mod entry;

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use djdns_api::{
    block::{
        BlockAction, BlockChange, BlockError, BlockList, BlockListFault, BlockListFaultKind,
        Blocking,
    },
    control::calls::{ResolveName, block as calls},
    lookup::AnswerOrigin,
    text::{block as text, display_domain},
};
use djdns_base::time::Timestamp;
use djdns_config::{block::ListSource, edit::SettingName, paths};
use djdns_daemon::block::{compile, report};
use djdns_os::{pending_file::parent_folder, permissions};
use djdns_page::{name::Name, record::RecordType};

pub use self::entry::parse_block_name;
use self::entry::{EntryKind, parse_list_source};
use crate::{Client, ClientError, Result, session::read_env_var, settings_file::SettingsFile};

const NAMES: &str = "block.names";
const ALLOW: &str = "block.allow";
const LISTS: &str = "block.lists";

/// The next text of the settings. Other commands wait while it exists.
struct BlockEdit {
    path: PathBuf,
    file: SettingsFile,
    text: String,
}

impl Client {
    /// Returns what the daemon blocks. Without a daemon, it returns what the settings and the stored lists say.
    pub fn blocking(&mut self) -> Result<Blocking> {
        if self.daemon_runs()? {
            return self.call(calls::ReadBlocking);
        }

        let (config, data_dir) = (self.config()?, self.data_dir()?);
        let mut blocking = report::describe_settings(&config);
        let lists = config.block.lists.iter();
        blocking.lists = lists.map(|list| report::describe_stored_list(list, &data_dir)).collect();
        Ok(blocking)
    }

    /// Blocks a name, or adds the list of a file or a URL.
    pub fn add_block(&mut self, entry: &str) -> Result<BlockChange> {
        let entry = entry.trim();
        match entry::classify(entry, Path::new(entry).is_file())? {
            EntryKind::Name(name) => self.block_name(&name),
            EntryKind::List => self.add_block_list(entry),
        }
    }

    /// Blocks a name and the names below it, in place of an exception for that name.
    pub fn block_name(&mut self, name: &Name) -> Result<BlockChange> {
        let mut edit = BlockEdit::begin(self)?;
        edit.remove_name(ALLOW, name)?;
        edit.add_name(NAMES, name)?;

        let changed = edit.save(self, NAMES)?;
        let in_effect = apply_change(self, &|blocking| blocking.names.contains(name))?;
        if in_effect {
            warn_unless_blocked(self, name)?;
        }
        Ok(BlockChange::new(BlockAction::Blocked, display_domain(name), changed, in_effect))
    }

    /// Allows a name and the names below it, in place of a block of that name.
    pub fn allow_name(&mut self, name: &Name) -> Result<BlockChange> {
        let was_local =
            self.daemon_runs()? && find_origin(self, name)? == Some(AnswerOrigin::Override);
        let mut edit = BlockEdit::begin(self)?;
        edit.remove_name(NAMES, name)?;
        edit.add_name(ALLOW, name)?;

        let changed = edit.save(self, ALLOW)?;
        let in_effect = apply_change(self, &|blocking| blocking.allowed.contains(name))?;
        if was_local && find_origin(self, name)? != Some(AnswerOrigin::Override) {
            self.warn(text::warn_of_hidden_wildcard(name));
        }
        Ok(BlockChange::new(BlockAction::Allowed, display_domain(name), changed, in_effect))
    }

    /// Adds the list of a URL or a file. The list is checked first, except for a URL while no daemon runs.
    pub fn add_block_list(&mut self, source: &str) -> Result<BlockChange> {
        let settings = self.config_path()?;
        let (source, list) = match parse_list_source(source)? {
            ListSource::File(path) if path.try_exists().is_ok_and(|exists| !exists) => {
                return Err(BlockError::NoFile { typed: source.to_owned() }.into());
            }
            ListSource::File(path) => prepare_file(self, &settings, path)?,
            url => {
                let list = prepare_list(self, &url)?.map_err(|fault| refuse_list(&url, fault))?;
                (url, list)
            }
        };

        let mut edit = BlockEdit::begin(self)?;
        edit.add_list(&source)?;
        let changed = edit.save(self, LISTS)?;
        let has_query = source.url().is_some_and(|url| url.query().is_some());
        if changed && has_query && is_world_readable(&settings) {
            self.warn(text::warn_of_exposed_query(&settings));
        }

        let has_list = |blocking: &Blocking| blocking.lists.iter().any(|other| other.id == list.id);
        let mut in_effect = apply_change(self, &has_list)?;

        // A list that another command has added meanwhile may have used up the limits.
        if in_effect
            && let Some(unused) = self.blocking()?.lists.iter().find(|other| other.id == list.id)
            && unused.counts.is_none()
        {
            self.warn(text::warn_of_unused_list(unused));
            in_effect = false;
        }
        let mut change =
            BlockChange::new(BlockAction::Added, list.source.clone(), changed, in_effect);
        change.list = Some(list);
        Ok(change)
    }

    /// Removes a list, or else the block or the exception of a name.
    pub fn remove_block(&mut self, entry: &str) -> Result<BlockChange> {
        let entry = entry.trim();
        let config = self.config()?;
        let settings = self.config_path()?;

        if let Some(source) = find_list(&config.block.lists, &settings, entry) {
            let mut edit = BlockEdit::begin(self)?;
            edit.remove_list(source)?;
            let changed = edit.save(self, LISTS)?;
            copies::remove_if_copy(&settings, source);

            let id = source.id();
            let is_gone = |blocking: &Blocking| blocking.lists.iter().all(|list| list.id != id);
            let in_effect = apply_change(self, &is_gone)?;
            let entry = source.to_string();
            return Ok(BlockChange::new(BlockAction::Removed, entry, changed, in_effect));
        }

        let Ok(name) = parse_block_name(entry) else {
            let entry = ListSource::try_from(entry.to_owned()).map_err(ClientError::invalid)?;
            return Err(BlockError::NotListed { entry: entry.to_string(), name: None }.into());
        };
        remove_name(self, &name, entry, &report::describe_settings(&config).overrides)
    }

    /// Updates all lists now. A list that has failed has a fault, and keeps its earlier version.
    pub fn update_block_lists(&mut self) -> Result<Vec<BlockList>> {
        self.call_daemon(calls::UpdateBlockLists)
    }

    /// Suspends all blocks for this long from now, and returns the end of the pause.
    pub fn pause_blocking(&mut self, duration: Duration) -> Result<Timestamp> {
        self.call_daemon(calls::PauseBlocking { duration })
    }

    /// Ends a pause. Returns whether there was one.
    pub fn resume_blocking(&mut self) -> Result<bool> {
        self.call_daemon(calls::ResumeBlocking)
    }
}

/// Makes a running daemon read the settings. Returns whether it has the change then.
fn apply_change(client: &mut Client, has_change: &dyn Fn(&Blocking) -> bool) -> Result<bool> {
    if !client.apply_settings()? {
        client.show_hint(text::NO_DAEMON_NOTE);
        return Ok(false);
    }

    let in_effect = has_change(&client.call(calls::ReadBlocking)?);
    if !in_effect {
        client.warn(text::warn_of_other_settings(&client.config_path()?));
    }
    Ok(in_effect)
}

fn warn_unless_blocked(client: &mut Client, name: &Name) -> Result<()> {
    if let Some(until) = client.blocking()?.paused_until {
        client.warn(text::describe_pause(until));
    } else if find_origin(client, name)? != Some(AnswerOrigin::Blocked) {
        client.warn(text::warn_of_answered_name(name));
    }
    Ok(())
}

/// Who answers a name outside the pages. No upstream resolver is asked.
fn find_origin(client: &mut Client, name: &Name) -> Result<Option<AnswerOrigin>> {
    let lookup = ResolveName { name: name.clone(), rtype: RecordType::A, offline: true };
    Ok(client.call(lookup)?.forwarded.map(|trace| trace.origin))
}

/// Lets the daemon fetch a list. Without a daemon, only a file is checked.
fn prepare_list(
    client: &mut Client,
    source: &ListSource,
) -> Result<Result<BlockList, BlockListFault>> {
    let mut list = report::describe_source(source);
    if client.daemon_runs()? {
        list = client.call(calls::PrepareBlockList { source: source.to_setting() })?;
    } else if let ListSource::File(path) = source {
        let checked = compile::check_file(path);
        list.counts = checked.as_ref().ok().copied();
        list.fault = checked.err();
    }
    Ok(list.fault.take().map_or(Ok(list), Err))
}

/// Returns the file itself if the daemon can read it, and otherwise a copy.
fn prepare_file(
    client: &mut Client,
    settings: &Path,
    path: PathBuf,
) -> Result<(ListSource, BlockList)> {
    let original = ListSource::File(path.clone());
    let copy_path = copies::copy_path(settings, &path);
    let had_copy = copy_path.exists();

    // A service that is stopped cannot say what it can read.
    let location = client.location()?;
    let is_unknown = location.is_foreign_service() && !client.daemon_runs()?;
    if !had_copy && !is_unknown {
        match prepare_list(client, &original)? {
            Ok(list) => return Ok((original, list)),
            Err(fault) if fault.kind == BlockListFaultKind::Unreadable => {}
            Err(fault) => return Err(refuse_list(&original, fault)),
        }
    }

    // Only a good list may replace an earlier copy.
    compile::check_file(&path).map_err(|fault| refuse_list(&original, fault))?;
    drop(SettingsFile::open(settings)?);
    copies::write_copy(&path, &copy_path, &location.data_dir)
        .map_err(|error| ClientError::from_file_error("written", &copy_path, &error))?;

    let copy = ListSource::File(copy_path.clone());
    let prepared = prepare_list(client, &copy)
        .and_then(|list| list.map_err(|fault| refuse_list(&original, fault)));
    match &prepared {
        Ok(_) => client.warn(text::warn_of_copy(&path, &copy_path)),
        Err(_) if !had_copy => copies::remove_if_copy(settings, &copy),
        Err(_) => {}
    }
    Ok((copy, prepared?))
}

fn refuse_list(source: &ListSource, fault: BlockListFault) -> ClientError {
    // People paste the address of a site that they want to block.
    let is_front_page = source.url().is_some_and(|url| url.path() == "/");
    let host = source.host().filter(|_| is_front_page);
    BlockError::NotAdded { source: source.to_string(), fault, host }.into()
}

fn is_world_readable(path: &Path) -> bool {
    permissions::exposed_mode(path).is_ok_and(|mode| mode.is_some_and(|mode| mode & 0o004 != 0))
}

/// The list that the user means by its source, its id, the original of its copy, or the form in which it is shown.
fn find_list<'l>(lists: &'l [ListSource], settings: &Path, entry: &str) -> Option<&'l ListSource> {
    let typed = parse_list_source(entry).ok();
    let copy = match &typed {
        Some(ListSource::File(path)) => Some(ListSource::File(copies::copy_path(settings, path))),
        _ => None,
    };
    let as_written = read_list_entry(settings, entry);
    let mut meant = [typed, copy, as_written].into_iter().flatten();
    if let Some(list) = meant.find_map(|meant| lists.iter().find(|list| **list == meant)) {
        return Some(list);
    }

    // Two URLs that differ only in their queries are shown alike.
    let mut alike = lists.iter().filter(|list| list.id() == entry || list.to_string() == entry);
    alike.next().filter(|_| alike.next().is_none())
}

/// The list that an item of the setting means.
fn read_list_entry(settings: &Path, item: &str) -> Option<ListSource> {
    let source = ListSource::try_from(item.to_owned()).ok()?;
    Some(source.resolve_path(&|path| paths::resolve(parent_folder(settings), path, &read_env_var)))
}

/// `overrides` are the names that `[overrides]` blocks.
fn remove_name(
    client: &mut Client,
    name: &Name,
    typed: &str,
    overrides: &[Name],
) -> Result<BlockChange> {
    let mut edit = BlockEdit::begin(client)?;
    edit.remove_name(NAMES, name)?;
    edit.remove_name(ALLOW, name)?;

    // An override of `*.ads.example` is another entry than one of `ads.example`.
    let wildcard = Name::parse(&format!("*.{name}")).ok();
    let overridden = wildcard.filter(|_| typed.starts_with("*.")).unwrap_or_else(|| name.clone());
    if overrides.contains(&overridden) {
        edit.remove_override(&overridden)?;
    }
    if !edit.save(client, NAMES)? {
        let (entry, name) = (display_domain(&overridden), Some(name.clone()));
        return Err(BlockError::NotListed { entry, name }.into());
    }

    let in_effect = apply_change(client, &|blocking| {
        !blocking.names.contains(name)
            && !blocking.allowed.contains(name)
            && !blocking.overrides.contains(&overridden)
    })?;
    Ok(BlockChange::new(BlockAction::Removed, display_domain(&overridden), true, in_effect))
}

impl BlockEdit {
    fn begin(client: &Client) -> Result<BlockEdit> {
        let path = client.config_path()?;
        let file = SettingsFile::open(&path)?;
        Ok(BlockEdit { path, text: file.text().to_owned(), file })
    }

    fn add_name(&mut self, setting: &str, name: &Name) -> Result<()> {
        let is_same = |item: &str| parse_block_name(item).is_ok_and(|other| other == *name);
        let setting = SettingName::new_unchecked(setting);
        self.accept(&setting, setting.add_to_list(&self.text, &name.to_host(), &is_same))
    }

    fn remove_name(&mut self, setting: &str, name: &Name) -> Result<()> {
        let is_same = |item: &str| parse_block_name(item).is_ok_and(|other| other == *name);
        let setting = SettingName::new_unchecked(setting);
        self.accept(&setting, setting.remove_from_list(&self.text, &is_same))
    }

    fn add_list(&mut self, source: &ListSource) -> Result<()> {
        let is_same = |item: &str| read_list_entry(&self.path, item).as_ref() == Some(source);
        let setting = SettingName::new_unchecked(LISTS);
        let changed = setting.add_to_list(&self.text, &source.to_setting(), &is_same);
        self.accept(&setting, changed)
    }

    fn remove_list(&mut self, source: &ListSource) -> Result<()> {
        let is_same = |item: &str| read_list_entry(&self.path, item).as_ref() == Some(source);
        let setting = SettingName::new_unchecked(LISTS);
        let changed = setting.remove_from_list(&self.text, &is_same);
        self.accept(&setting, changed)
    }

    fn remove_override(&mut self, name: &Name) -> Result<()> {
        let setting = SettingName::new_unchecked(&format!("overrides.{}", name.to_host()));
        self.accept(&setting, setting.remove_from_text(&self.text))?;

        let Some(shared) = setting.find_overlapping_entry(&self.text) else { return Ok(()) };
        Err(BlockError::SharedOverride { name: name.clone(), setting: shared.to_string() }.into())
    }

    fn accept(&mut self, setting: &SettingName, changed: Result<String, String>) -> Result<()> {
        self.text = changed.map_err(|why| self.file.to_edit_error(setting, &why))?;
        Ok(())
    }

    /// Returns whether the file has changed.
    fn save(self, client: &Client, setting: &str) -> Result<bool> {
        let changes = [(SettingName::new_unchecked(setting), Some(""))];
        self.file.apply_text(client, &self.text, &changes)
    }
}
