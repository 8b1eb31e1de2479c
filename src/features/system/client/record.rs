//! The record of changed files, old and new, which can undo or finish every change.
//!
//! It is synced before the first change. It belongs to root, can be read by all users, and is not part
//! of a data directory.

use djdns_base::util::message::message;
use djdns_client::{ClientError, Result};
use djdns_config::system_dns::RESOLV_CONF;
use djdns_os::permissions;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::{
    files::{FilesystemRoot, PathEntry},
    plan::DesiredSetup,
};
use crate::api::FileState;

/// The directory of the record, which only root can write.
///
/// Root writes files from the record, so a user who could replace it could change any file. Therefore
/// it is not in /var/lib/djdns, which belongs to the service.
pub(crate) const RECORD_DIR: &str = "/var/lib/djdns-system";

/// The file of the record.
pub(crate) const RECORD_FILE: &str = djdns_api::files::SYSTEM_CHANGES_FILE;

/// The progress of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum ChangePhase {
    /// Files are being changed, or this was interrupted.
    Enabling,
    Enabled,
    /// Old files are being restored, or this was interrupted.
    Undoing,
    /// Old files are restored until the end of the pause.
    Paused,
}

/// A changed file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RecordedFileChange {
    pub path: String,
    pub before: PathEntry,
    pub after: PathEntry,
}

/// The record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ChangeRecord {
    pub version: u32,
    pub phase: ChangePhase,
    /// The program that managed `/etc/resolv.conf`.
    pub manager: String,
    #[serde(flatten)]
    pub desired: DesiredSetup,
    /// The end of the pause, in seconds since 1970 (UTC).
    pub paused_until: Option<u64>,
    pub changes: Vec<RecordedFileChange>,
    /// Directories that were made, the innermost first.
    pub directories: Vec<String>,
    /// Commands to run after files have changed, in either direction.
    pub commands: Vec<Vec<String>>,
}

/// Reads a record of version 1, if there is one.
pub(crate) fn load_versioned_record<R: DeserializeOwned>(
    root: &FilesystemRoot,
    path: &str,
    version: fn(&R) -> u32,
) -> Result<Option<R>> {
    let PathEntry::File { content, .. } = root.read(path)? else { return Ok(None) };
    let record: R = serde_json::from_slice(&content.bytes()).map_err(|error| {
        ClientError::refused(
            message!("{} is damaged ({error})", root.real_path(path).display())
                .cause("It contains the files from before djdns")
                .step("Restore them by hand, then delete it")
                .joined(". "),
        )
    })?;
    if version(&record) != 1 {
        return Err(ClientError::refused(
            message!("{} was written by another version of djdns", root.real_path(path).display())
                .step("Use that version to undo its changes"),
        ));
    }
    Ok(Some(record))
}

/// A file with a record or settings as JSON.
pub(crate) fn to_json_file(value: &impl Serialize) -> Result<PathEntry> {
    let text = serde_json::to_string_pretty(value).map_err(|error| {
        ClientError::refused(format!(
            "cannot save the list of changed system files as JSON: {error}"
        ))
    })?;
    Ok(PathEntry::from_text(text + "\n"))
}

/// Replaces a file. Browsers and the daemon can enter the directories that it needs, whatever root's umask is.
pub(crate) fn write_public_file(
    root: &FilesystemRoot,
    path: &str,
    thing: &PathEntry,
) -> Result<()> {
    let mut directories = root.missing_parent_dirs(path);
    root.replace_atomically(path, thing)?;
    directories.extend(path.starts_with(RECORD_DIR).then(|| RECORD_DIR.to_owned()));
    for at in directories.iter().map(|directory| root.real_path(directory)).filter(|at| at.is_dir())
    {
        permissions::make_dir_public(&at)
            .map_err(|error| ClientError::from_file_error("written", &at, &error))?;
    }
    Ok(())
}

impl ChangeRecord {
    /// The record, if there is one.
    pub(crate) fn load(root: &FilesystemRoot) -> Result<Option<ChangeRecord>> {
        load_versioned_record(root, RECORD_FILE, |record: &ChangeRecord| record.version)
    }

    /// Writes the record, synced.
    pub(crate) fn save(&self, root: &FilesystemRoot) -> Result<()> {
        root.replace_atomically(RECORD_FILE, &to_json_file(self)?)
    }

    /// Deletes the record.
    pub(crate) fn remove(root: &FilesystemRoot) -> Result<()> {
        root.replace_atomically(RECORD_FILE, &PathEntry::Absent)
    }

    /// The change of `/etc/resolv.conf`, unless the machine's manager still writes that file.
    pub(crate) fn resolv_conf_change(&self) -> Option<&RecordedFileChange> {
        self.changes.iter().find(|change| change.path == RESOLV_CONF)
    }

    /// The present content and state of each changed file.
    pub(crate) fn file_states(
        &self,
        root: &FilesystemRoot,
    ) -> Result<Vec<(&RecordedFileChange, PathEntry, FileState)>> {
        let stand = |change| {
            let now = root.read(&RecordedFileChange::path(change))?;
            let standing = match change.classify_file_state(&now) {
                FileState::Edited if self.is_partly_written(change, &now) => FileState::AsBefore,
                standing => standing,
            };
            Ok((change, now, standing))
        };
        self.changes.iter().map(stand).collect()
    }

    /// Whether a file was only partly written.
    ///
    /// This happens if a mounted file, which has to be written in place, was interrupted.
    fn is_partly_written(&self, change: &RecordedFileChange, now: &PathEntry) -> bool {
        let under_way = matches!(self.phase, ChangePhase::Enabling | ChangePhase::Undoing);
        under_way && [&change.before, &change.after].iter().any(|thing| now.is_prefix_of(thing))
    }

    /// A diff of all files that were edited since: `-` is the version of djdns, `+` the present one.
    pub(crate) fn diff_edited_files(&self, root: &FilesystemRoot) -> Result<Vec<String>> {
        let standings = self.file_states(root)?;
        let edited = standings.iter().filter(|(_, _, standing)| *standing == FileState::Edited);
        Ok(edited.flat_map(|(change, now, _)| change.diff_with_current(now)).collect())
    }
}

impl RecordedFileChange {
    fn path(&self) -> String {
        self.path.clone()
    }

    pub(crate) fn classify_file_state(&self, now: &PathEntry) -> FileState {
        if now.has_same_content(&self.after) {
            FileState::AsWritten
        } else if now.has_same_content(&self.before) {
            FileState::AsBefore
        } else {
            FileState::Edited
        }
    }

    pub(crate) fn diff_with_current(&self, now: &PathEntry) -> Vec<String> {
        let mut lines = vec![format!("{} was edited since:", self.path)];
        if *now == PathEntry::Absent {
            lines.push("  it was removed".to_owned());
        }
        lines.extend(diff_lines(&self.after.lines(), &now.lines()));
        lines
    }
}

/// A simple diff: lines that only one of two short files has.
pub(crate) fn diff_lines(old: &[String], new: &[String]) -> Vec<String> {
    let only = |sign: char, these: &[String], those: &[String]| -> Vec<String> {
        let lines = these.iter().filter(|line| !those.contains(line));
        lines.map(|line| format!("  {sign} {line}")).collect()
    };
    let lines = [only('-', old, new), only('+', new, old)].concat();
    let reordered = lines.is_empty() && old != new;
    if reordered { vec!["  only the order or number of lines differs".to_owned()] } else { lines }
}
