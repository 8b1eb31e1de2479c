//! Remembers which version of a name's files each of the user's folders last equalled.
//!
//! A file that she has edited there is new to the page, so only this shows that it lacks the later changes of other members. The file
//! `folders` in the key directory has a hash of the folder's path and the name on each line, newest first, and then its versions. It is
//! a cache: without it, only files that are missing or return to an earlier version are noticed.

use std::{fs, path::Path};

use djdns_api::user_files::UserFile;
use djdns_base::{id::Id, util::plural::to_strings};
use djdns_page::name::Name;

use crate::{Client, Result, user_files::lock::UserFilesLock};

/// The most folders that are kept (choice: far more sites than a person has).
const FOLDERS_MAX: usize = 1024;

impl Client {
    /// The version that was last copied into this folder. Or the last one published from it, and the one that this was to replace.
    pub fn folder_versions(&self, folder: &Path, name: &Name) -> Vec<Id> {
        let key = folder_key(folder, name);
        let row = read_rows(self).into_iter().find(|(other, _)| Some(*other) == key);
        row.map_or_default(|(_, versions)| versions)
    }

    /// Records the versions of a folder. The command has done its job by then, so a failure does not end it.
    pub fn record_folder_versions(&self, folder: &Path, name: &Name, versions: Vec<Id>) {
        let Some(key) = folder_key(folder, name) else { return };
        if let Err(error) = save_row(self, key, versions) {
            tracing::debug!("cannot save the version of a folder: {error}");
        }
    }
}

fn folder_key(folder: &Path, name: &Name) -> Option<Id> {
    let path = fs::canonicalize(folder).ok()?;
    Some(Id::hash(&[name.wire(), path.as_os_str().as_encoded_bytes()]))
}

fn read_rows(client: &Client) -> Vec<(Id, Vec<Id>)> {
    let bytes = client.read_user_file(UserFile::Folders);
    String::from_utf8_lossy(&bytes).lines().filter_map(parse_line).collect()
}

fn save_row(client: &Client, key: Id, versions: Vec<Id>) -> Result<()> {
    // A person without keys can publish nothing.
    let key_dir = client.key_dir()?;
    if !key_dir.is_dir() {
        return Ok(());
    }

    let _lock = UserFilesLock::acquire_or_explain(&key_dir)?;
    let others = read_rows(client).into_iter().filter(|(other, _)| *other != key);
    let rows = [(key, versions)].into_iter().chain(others).take(FOLDERS_MAX);
    let text: String = rows
        .map(|(key, versions)| format!("{key} {}\n", to_strings(&versions).join(" ")))
        .collect();
    client.write_user_file(UserFile::Folders, text.as_bytes())
}

pub(crate) fn parse_line(line: &str) -> Option<(Id, Vec<Id>)> {
    let (key, versions) = line.trim().split_once(' ')?;
    Some((Id::from_hex(key)?, versions.split(' ').map(Id::from_hex).collect::<Option<_>>()?))
}
