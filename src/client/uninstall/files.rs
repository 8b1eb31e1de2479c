//! Deletes the files of djdns in a directory, and no other files.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use djdns_api::{
    text::error::action::UNINSTALLER_LOCK_HOLDER,
    user_files::{DAMAGED_SUFFIX, LOCK_FILE, NOTICES_DIR, UserFile},
};
use djdns_base::{
    key::PublicKey,
    util::{message::message, sort::CompactSort},
};
use djdns_datadir::files;
use djdns_os::{
    clock, file_system,
    lock_file::{LockError, LockFile},
    pending_file::parse_partial_name,
};

use crate::{ClientError, Result, session::LOCK_RETRY_DELAY};

/// Ends the name of a file that an interrupted command of 0.10 has left.
const NEW_SUFFIX: &str = ".new";

/// Attempts to lock the data directory (choice: 30 s; a daemon closes its connections before it releases the lock).
const LOCK_TRIES_MAX: usize = 1000;

/// Whether djdns has written the file at this path of the key directory, beside the keys.
fn is_own_key_dir_file(dir: &Path, path: &str) -> bool {
    if let Some((NOTICES_DIR, name)) = path.split_once('/') {
        return name.starts_with("login.") || name.starts_with("sent-");
    }
    if path == LOCK_FILE || path.contains(".key.damaged-") {
        return true;
    }
    // A key that was set aside is still a secret. Its file is `NAME.PUBLIC_KEY.replaced`.
    if let Some(stem) = path.strip_suffix(".replaced") {
        return stem.rsplit_once('.').is_some_and(|(_, key)| PublicKey::parse(key).is_ok());
    }
    // Other programs may have files with these names, so only the contents or an ending of djdns count.
    let (name, ending) = path.split_at(path.find('.').unwrap_or(path.len()));
    let Some(file) = UserFile::from_name(name) else { return false };
    let is_intact = || {
        fs::read(dir.join(path))
            .is_ok_and(|bytes| crate::user_files::contents::is_intact(file, &bytes))
    };
    ending.ends_with(DAMAGED_SUFFIX)
        || parse_partial_name(path).is_some()
        || (ending.is_empty() || ending.ends_with(NEW_SUFFIX)) && is_intact()
}

pub(super) fn has_own_key_dir_files(dir: &Path) -> bool {
    let exists = |name: &str| dir.join(name).is_file() && is_own_key_dir_file(dir, name);

    dir.join(NOTICES_DIR).is_dir()
        || dir.join(LOCK_FILE).is_file()
        || UserFile::FIXED.iter().any(|file| exists(&file.name()))
}

/// Deletes these key files, and the other files of djdns beside them. Returns what remains.
pub(super) fn delete_keys(dir: &Path, keys: &[PathBuf]) -> Result<Vec<PathBuf>> {
    let is_own = |path: &str| keys.contains(&dir.join(path)) || is_own_key_dir_file(dir, path);
    delete_own_files(dir, "", &|folder| folder == NOTICES_DIR, &is_own)
}

/// Deletes the files of djdns in a data directory that no process uses. Returns what remains.
pub(super) fn delete_data(dir: &Path) -> Result<Vec<PathBuf>> {
    let lock_file = dir.join("lock");
    let mut tries = 0;
    let lock = loop {
        match LockFile::acquire(&lock_file, UNINSTALLER_LOCK_HOLDER) {
            Err(LockError::Held(_)) if tries < LOCK_TRIES_MAX => clock::pause(LOCK_RETRY_DELAY),
            taken => break taken,
        }
        tries += 1;
    };
    let lock = lock.map_err(|error| match error {
        LockError::Held(holder) => ClientError::refused(
            message!("the data was not deleted, because it is in use")
                .step(format!("End {holder}, and uninstall again")),
        ),
        LockError::Io(error) => ClientError::from_file_error("locked", &lock_file, &error),
    })?;
    delete_own_files(dir, "", &files::is_own_folder, &|path| {
        path != "lock" && files::is_own_file(path)
    })?;
    drop(lock);
    delete_own_files(dir, "", &files::is_own_folder, &files::is_own_file)
}

/// Deletes the files below `dir` whose paths pass `is_own`, and the folders that they leave empty. Returns what remains.
///
/// It follows no link, and enters only the top folders that pass `enters`. `prefix` is the path of `dir` below the top.
fn delete_own_files(
    dir: &Path,
    prefix: &str,
    enters: &dyn Fn(&str) -> bool,
    is_own: &dyn Fn(&str) -> bool,
) -> Result<Vec<PathBuf>> {
    let mut foreign = Vec::new();
    let entries = fs::read_dir(dir).and_then(Iterator::collect::<io::Result<Vec<_>>>);
    for entry in entries.map_err(|error| ClientError::from_file_error("read", dir, &error))? {
        let path = entry.path();
        let name = format!("{prefix}{}", entry.file_name().display());
        let is_folder = entry.file_type().is_ok_and(|kind| kind.is_dir());
        if is_folder && (!prefix.is_empty() || enters(&name)) {
            foreign.extend(delete_own_files(&path, &format!("{name}/"), enters, is_own)?);
        } else if !is_folder && is_own(&name) {
            file_system::remove_file(&path)
                .map_err(|error| ClientError::from_file_error("deleted", &path, &error))?;
        } else {
            foreign.push(path);
        }
    }
    // This fails if other files remain.
    let _ = fs::remove_dir(dir);
    foreign.sort_compact();
    Ok(foreign)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::user_files::replace_file;

    #[test]
    fn a_replaced_key_is_deleted_with_the_keys() {
        let key = djdns_base::key::SecretKey::from_seed(&[1; 32]).public().short_form();
        assert!(is_own_key_dir_file(Path::new("keys"), &format!("ann.{key}.replaced")));
        assert!(!is_own_key_dir_file(Path::new("keys"), "notes.txt.replaced"));
    }

    #[test]
    fn a_missing_key_directory_has_nothing_to_delete() {
        let home = tempfile::tempdir().unwrap();
        let dir = home.path().join("keys");
        assert!(!has_own_key_dir_files(&dir));

        fs::create_dir_all(dir.join(NOTICES_DIR)).unwrap();
        assert!(has_own_key_dir_files(&dir));
    }

    #[test]
    fn other_programs_files_beside_the_keys_stay() {
        let dir = tempfile::tempdir().unwrap();
        let ids = format!("{}\n", "ab".repeat(32));
        for file in [UserFile::Dismissed, UserFile::NoticeSettings, UserFile::SentNotices([7; 4])] {
            replace_file(file, dir.path(), ids.as_bytes()).unwrap();
        }
        for (name, text) in [
            ("dismissed.7.new", &*ids),
            ("recovery.damaged", "x"),
            ("people.7-0.djdns-partial", "x"),
            ("people", "my friends"),
            ("dismissed.txt", &ids),
        ] {
            fs::write(dir.path().join(name), text).unwrap();
        }
        assert_eq!(
            delete_keys(dir.path(), &[]).unwrap(),
            ["dismissed.txt", "people"].map(|name| dir.path().join(name))
        );
    }
}
