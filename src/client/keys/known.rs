//! Remembers which identity keys this machine has had, so that a lost key file is noticed.
//!
//! The file `known-keys` in the key directory has a line for each key: `here` or `gone`, the public key, and its name. A key is
//! `gone` once it was replaced, or the user chose to go on without it.

use std::{
    fs::{self, File},
    io::ErrorKind,
    path::{Path, PathBuf},
};

use djdns_api::{missing_key::MissingKey, user_files::UserFile};
use djdns_base::{key::PublicKey, util::sort::CompactSort};
use djdns_os::file_system;

use super::{
    file::{self, KeyFile},
    name::is_valid_key_name,
};
use crate::{
    ClientError, Result,
    user_files::{is_damaged, lock::UserFilesLock, read_file, replace_file, user_file_path},
};

/// The most rows (choice: they fit the file). The oldest rows of keys that are gone give way first.
const ROWS_MAX: usize = 4096;
/// The most damaged files that are kept of one key (choice: as in the data directory).
const DAMAGED_FILES_MAX: usize = 9;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct KnownKeyRow {
    is_gone: bool,
    key: PublicKey,
    name: String,
}

impl KnownKeyRow {
    pub(crate) fn parse(line: &str) -> Option<KnownKeyRow> {
        let [state, key, name] = line.split_whitespace().collect::<Vec<_>>()[..] else {
            return None;
        };
        let key = PublicKey::parse(key).ok()?;
        (is_valid_key_name(name) && ["here", "gone"].contains(&state)).then(|| KnownKeyRow {
            is_gone: state == "gone",
            key,
            name: name.to_owned(),
        })
    }

    fn to_line(&self) -> String {
        format!("{} {} {}\n", if self.is_gone { "gone" } else { "here" }, self.key, self.name)
    }
}

/// A file of a key in the key directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum KeyFileState {
    Key(PublicKey),
    /// The file of a key that was set aside.
    Replaced(PublicKey),
    Damaged,
    /// The file may be sound.
    Unreadable,
}

/// The keys that this machine has or had, oldest first.
#[derive(Debug, Default)]
pub(crate) struct KnownKeys {
    rows: Vec<KnownKeyRow>,
    /// The files by the name of their key, in order.
    files: Vec<(String, KeyFileState)>,
}

impl KnownKeys {
    /// Reads the list, and stores the keys that it lacks. A failure to store them is only logged.
    pub(crate) fn load_and_update(dir: &Path) -> KnownKeys {
        // Most calls change nothing, and need no lock. A key that seems to be missing may just be renamed.
        let (known, stored) = KnownKeys::read(dir);
        if known.rows == stored && known.missing().is_empty() {
            return known;
        }

        // The list stays as it is, so that `status` names it.
        if is_damaged(UserFile::KnownKeys, dir) {
            return known;
        }

        KnownKeys::edit_rows(dir, &|_| {}).unwrap_or_else(|error| {
            tracing::debug!("{error}");
            known
        })
    }

    /// Gives up these keys.
    pub(crate) fn mark_abandoned(dir: &Path, keys: &[MissingKey]) -> Result<()> {
        let known = KnownKeys::edit_rows(dir, &|rows| {
            for row in rows {
                row.is_gone |= keys.iter().any(|missing| missing.key == row.key);
            }
        })?;
        keys.iter().try_for_each(|missing| known.set_damaged_aside(dir, &missing.name))
    }

    /// The keys that should be here, and that no file has.
    pub(crate) fn missing(&self) -> Vec<MissingKey> {
        let may_be_unreadable =
            |row: &KnownKeyRow| self.has_file_in_state(&row.name, KeyFileState::Unreadable);
        let is_lost = |row: &&KnownKeyRow| {
            !row.is_gone && !self.has_file_for(&row.key) && !may_be_unreadable(row)
        };
        let lost = self.rows.iter().filter(is_lost);
        lost.map(|row| MissingKey { name: row.name.clone(), key: row.key }).collect()
    }

    /// Whether a file has this key.
    pub(crate) fn has_file_for(&self, key: &PublicKey) -> bool {
        self.files.iter().any(|(_, found)| *found == KeyFileState::Key(*key))
    }

    /// Whether this key was replaced or given up.
    pub(crate) fn is_replaced_or_abandoned(&self, key: &PublicKey) -> bool {
        self.rows.iter().any(|row| row.key == *key && row.is_gone)
    }

    /// Renames the file of this name to `NAME.key.damaged-N`, if it is damaged. The last number is reused when all are taken.
    pub(crate) fn set_damaged_aside(&self, dir: &Path, name: &str) -> Result<()> {
        let path = dir.join(format!("{name}.key"));
        if !self.has_file_in_state(name, KeyFileState::Damaged) || !path.exists() {
            return Ok(());
        }

        let aside = |number| -> PathBuf { path.with_added_extension(format!("damaged-{number}")) };
        let number = (1..DAMAGED_FILES_MAX).find(|number| !aside(*number).exists());
        file_system::rename(&path, &aside(number.unwrap_or(DAMAGED_FILES_MAX)))
            .map_err(|error| ClientError::from_file_error("renamed", &path, &error))
    }

    fn has_file_in_state(&self, name: &str, expected: KeyFileState) -> bool {
        self.files.iter().any(|(own, found)| own == name && *found == expected)
    }

    fn edit_rows(dir: &Path, edit: &dyn Fn(&mut [KnownKeyRow])) -> Result<KnownKeys> {
        let _lock = UserFilesLock::acquire_or_explain(dir)?;
        let (mut known, stored) = KnownKeys::read(dir);
        edit(&mut known.rows);

        if known.rows != stored {
            let text: String = known.rows.iter().map(KnownKeyRow::to_line).collect();
            replace_file(UserFile::KnownKeys, dir, text.as_bytes()).map_err(|error| {
                ClientError::from_file_error(
                    "written",
                    &user_file_path(UserFile::KnownKeys, dir),
                    &error,
                )
            })?;
        }
        Ok(known)
    }

    /// The list with what the directory has now, and the stored rows.
    fn read(dir: &Path) -> (KnownKeys, Vec<KnownKeyRow>) {
        let bytes = read_file(UserFile::KnownKeys, dir);
        let text = String::from_utf8_lossy(&bytes);
        let stored: Vec<KnownKeyRow> =
            text.lines().filter_map(KnownKeyRow::parse).take(ROWS_MAX).collect();

        let entries = fs::read_dir(dir).into_iter().flatten().flatten();
        let mut files: Vec<_> =
            entries.filter_map(|entry| examine_key_file(&entry.path())).collect();
        files.sort_compact_by(|file, other| file.0.cmp(&other.0));

        (KnownKeys::with_files(stored.clone(), files), stored)
    }

    fn with_files(rows: Vec<KnownKeyRow>, files: Vec<(String, KeyFileState)>) -> KnownKeys {
        let mut known = KnownKeys { rows, files };

        for (name, found) in &known.files {
            let (key, is_gone) = match *found {
                KeyFileState::Key(key) => (key, false),
                KeyFileState::Replaced(key) if !known.has_file_for(&key) => (key, true),
                _ => continue,
            };
            let new = KnownKeyRow { is_gone, key, name: name.clone() };
            match known.rows.iter_mut().find(|row| row.key == key) {
                Some(row) => *row = new,
                None => known.rows.push(new),
            }
        }

        while known.rows.len() > ROWS_MAX {
            let oldest_gone = known.rows.iter().position(|row| row.is_gone);
            known.rows.remove(oldest_gone.unwrap_or(ROWS_MAX));
        }
        known
    }
}

/// The name and the content of a key's file. `None` for other files.
fn examine_key_file(path: &Path) -> Option<(String, KeyFileState)> {
    let (stem, ending) = path.file_name()?.to_str()?.rsplit_once('.')?;
    let (name, found) = match ending {
        "key" => (stem, read_key_file_state(path)?),
        "replaced" => {
            let (name, key) = stem.rsplit_once('.')?;
            (name, KeyFileState::Replaced(PublicKey::parse(key).ok()?))
        }
        _ => return None,
    };
    is_valid_key_name(name).then(|| (name.to_owned(), found))
}

/// Ignores the permissions, because a key that others can read is not lost. `None` if the file is gone.
fn read_key_file_state(path: &Path) -> Option<KeyFileState> {
    match File::open(path).and_then(|mut opened| file::read_text(&mut opened)) {
        Ok(text) => Some(
            KeyFile::parse(&text)
                .map_or(KeyFileState::Damaged, |key| KeyFileState::Key(key.public())),
        ),
        Err(error) if error.kind() == ErrorKind::NotFound => None,
        Err(error) if error.kind() == ErrorKind::InvalidData => Some(KeyFileState::Damaged),
        Err(_) => Some(KeyFileState::Unreadable),
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    fn key(number: u8) -> PublicKey {
        SecretKey::from_seed(&[number; 32]).public()
    }

    /// The list of a machine that had the key `ann`, and now has these files.
    fn after(files: &[(&str, KeyFileState)]) -> KnownKeys {
        let before =
            KnownKeys::with_files(Vec::new(), vec![("ann".into(), KeyFileState::Key(key(1)))]);
        let files = files.iter().map(|(name, found)| ((*name).to_owned(), *found));
        KnownKeys::with_files(before.rows, files.collect())
    }

    #[test]
    fn a_deleted_damaged_or_overwritten_key_is_missing() {
        let ann = [MissingKey { name: "ann".to_owned(), key: key(1) }];
        assert_eq!(after(&[]).missing(), ann);
        assert_eq!(after(&[("ann", KeyFileState::Damaged)]).missing(), ann);
        assert_eq!(after(&[("ann", KeyFileState::Key(key(2)))]).missing(), ann);
    }

    #[test]
    fn a_renamed_or_replaced_key_is_not_missing() {
        assert_eq!(after(&[("anna", KeyFileState::Key(key(1)))]).missing(), []);
        assert_eq!(after(&[("ann", KeyFileState::Unreadable)]).missing(), []);

        let replaced = after(&[("ann", KeyFileState::Replaced(key(1)))]);
        assert!(KnownKeys::with_files(replaced.rows, Vec::new()).is_replaced_or_abandoned(&key(1)));
        let imported =
            after(&[("ann", KeyFileState::Key(key(1))), ("ann", KeyFileState::Replaced(key(1)))]);
        assert!(!imported.is_replaced_or_abandoned(&key(1)));
    }

    #[test]
    fn a_row_is_read_as_it_was_written() {
        let row = KnownKeyRow { is_gone: true, key: key(1), name: "ann".to_owned() };
        assert_eq!(KnownKeyRow::parse(&row.to_line()), Some(row));
        assert_eq!(KnownKeyRow::parse(&format!("here {} ../ann", key(1))), None);
    }
}
