//! The record of changed files, old and new, which can undo or finish every change.
//!
//! It is synced before the first change. It belongs to root, can be read by all users, and is not part
//! of a data directory.

use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::{
    files::{Root, Thing},
    plan::DesiredSetup,
};
use crate::{
    client::{ClientError, Result},
    config::system_dns::RESOLV_CONF,
    features::system::api::FileState,
    os::permissions,
};

/// The directory of the record, which only root can write.
///
/// Root writes files from the record, so a user who could replace it could change any file. Therefore
/// it is not in /var/lib/djdns, which belongs to the service.
pub(crate) const RECORD_DIR: &str = "/var/lib/djdns-system";

/// The file of the record.
pub(crate) const RECORD: &str = crate::api::files::SYSTEM_CHANGES_FILE;

/// The progress of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Phase {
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
pub(crate) struct Change {
    pub path: String,
    pub before: Thing,
    pub after: Thing,
}

/// The record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Record {
    pub version: u32,
    pub phase: Phase,
    /// The program that managed `/etc/resolv.conf`.
    pub manager: String,
    #[serde(flatten)]
    pub desired: DesiredSetup,
    /// The end of the pause, in seconds since 1970 (UTC).
    pub paused_until: Option<u64>,
    pub changes: Vec<Change>,
    /// Directories that were made, the innermost first.
    pub directories: Vec<String>,
    /// Commands to run after files have changed, in either direction.
    pub commands: Vec<Vec<String>>,
}

/// Reads a record of version 1, if there is one.
pub(crate) fn load<R: DeserializeOwned>(
    root: &Root,
    path: &str,
    version: fn(&R) -> u32,
) -> Result<Option<R>> {
    let Thing::File { content, .. } = root.read(path)? else { return Ok(None) };
    let record: R = serde_json::from_slice(&content.bytes()).map_err(|error| {
        ClientError::refused(format!(
            "{} is damaged ({error})\n\
                 It contains the files from before djdns. Restore them by hand, then delete it",
            root.at(path).display()
        ))
    })?;
    if version(&record) != 1 {
        return Err(ClientError::refused(format!(
            "{} was written by another version of djdns\n\
                 Use that version to undo its changes",
            root.at(path).display()
        )));
    }
    Ok(Some(record))
}

/// A file with a record or settings as JSON.
pub(crate) fn json(value: &impl Serialize) -> Result<Thing> {
    let text = serde_json::to_string_pretty(value).map_err(|error| {
        ClientError::refused(format!(
            "cannot save the list of changed system files as JSON: {error}"
        ))
    })?;
    Ok(Thing::text(text + "\n"))
}

/// Replaces a file. Browsers and the daemon can enter the directories that it needs, whatever root's umask is.
pub(crate) fn put_public(root: &Root, path: &str, thing: &Thing) -> Result<()> {
    let mut directories = root.missing_above(path);
    root.put(path, thing)?;
    directories.extend(path.starts_with(RECORD_DIR).then(|| RECORD_DIR.to_owned()));
    for at in directories.iter().map(|directory| root.at(directory)).filter(|at| at.is_dir()) {
        permissions::make_dir_public(&at)
            .map_err(|error| ClientError::from_file_error("written", &at, &error))?;
    }
    Ok(())
}

impl Record {
    /// The record, if there is one.
    pub(crate) fn load(root: &Root) -> Result<Option<Record>> {
        load(root, RECORD, |record: &Record| record.version)
    }

    /// Writes the record, synced.
    pub(crate) fn save(&self, root: &Root) -> Result<()> {
        root.put(RECORD, &json(self)?)
    }

    /// Deletes the record.
    pub(crate) fn remove(root: &Root) -> Result<()> {
        root.put(RECORD, &Thing::Absent)
    }

    /// The change of `/etc/resolv.conf`, unless the machine's manager still writes that file.
    pub(crate) fn resolv_conf(&self) -> Option<&Change> {
        self.changes.iter().find(|change| change.path == RESOLV_CONF)
    }

    /// The present content and state of each changed file.
    pub(crate) fn standings(&self, root: &Root) -> Result<Vec<(&Change, Thing, FileState)>> {
        let stand = |change| {
            let now = root.read(&Change::path(change))?;
            let standing = match change.standing(&now) {
                FileState::Edited if self.is_torn(change, &now) => FileState::AsBefore,
                standing => standing,
            };
            Ok((change, now, standing))
        };
        self.changes.iter().map(stand).collect()
    }

    /// Whether a file was only partly written.
    ///
    /// This happens if a mounted file, which has to be written in place, was interrupted.
    fn is_torn(&self, change: &Change, now: &Thing) -> bool {
        let under_way = matches!(self.phase, Phase::Enabling | Phase::Undoing);
        under_way && [&change.before, &change.after].iter().any(|thing| now.begins(thing))
    }

    /// A diff of all files that were edited since: `-` is the version of djdns, `+` the present one.
    pub(crate) fn edits(&self, root: &Root) -> Result<Vec<String>> {
        let standings = self.standings(root)?;
        let edited = standings.iter().filter(|(_, _, standing)| *standing == FileState::Edited);
        Ok(edited.flat_map(|(change, now, _)| change.difference(now)).collect())
    }
}

impl Change {
    fn path(&self) -> String {
        self.path.clone()
    }

    pub(crate) fn standing(&self, now: &Thing) -> FileState {
        if now.says_as(&self.after) {
            FileState::AsWritten
        } else if now.says_as(&self.before) {
            FileState::AsBefore
        } else {
            FileState::Edited
        }
    }

    pub(crate) fn difference(&self, now: &Thing) -> Vec<String> {
        let mut lines = vec![format!("{} was edited since:", self.path)];
        if *now == Thing::Absent {
            lines.push("  it was removed".to_owned());
        }
        lines.extend(difference(&self.after.lines(), &now.lines()));
        lines
    }
}

/// A simple diff: lines that only one of two short files has.
pub(crate) fn difference(old: &[String], new: &[String]) -> Vec<String> {
    let only = |sign: char, these: &[String], those: &[String]| -> Vec<String> {
        let lines = these.iter().filter(|line| !those.contains(line));
        lines.map(|line| format!("  {sign} {line}")).collect()
    };
    let lines = [only('-', old, new), only('+', new, old)].concat();
    let reordered = lines.is_empty() && old != new;
    if reordered { vec!["  only the order or number of lines differs".to_owned()] } else { lines }
}
