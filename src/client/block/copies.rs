//! Copies of blocklists beside the settings, for a daemon that cannot read the originals.
//!
//! The system's service has its own account, and sees neither home directories nor /tmp.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use djdns_config::block::{LIST_ID_DIGITS, ListSource};
use djdns_os::{
    file_system,
    pending_file::{PendingFile, parent_folder},
    permissions, privileges,
};

const FOLDER: &str = "blocklists";

/// Where the copy of a file belongs. Files of the same name in different folders get different copies.
pub(super) fn copy_path(settings: &Path, original: &Path) -> PathBuf {
    let id = ListSource::File(original.to_owned()).id();
    let name = original.file_name().unwrap_or_default().to_string_lossy();
    let path = parent_folder(settings).join(FOLDER).join(format!("{id}-{name}"));
    std::path::absolute(&path).unwrap_or(path)
}

/// Writes a copy that only the owner of the data directory can read.
pub(super) fn write_copy(original: &Path, copy: &Path, data_dir: &Path) -> io::Result<()> {
    let folder = parent_folder(copy);
    if !folder.is_dir() {
        // The umask must not lock the daemon out.
        permissions::create_public_dirs(folder)?;
        permissions::make_dir_public(folder)?;
    }

    let mut file = PendingFile::begin(copy, permissions::create_private)?;
    io::copy(&mut djdns_config::file::open(original)?, &mut file)?;
    if privileges::is_root() {
        permissions::set_owner(file.partial_path(), permissions::owner(&fs::metadata(data_dir)?))?;
    }
    file.finish_replacing()
}

/// Deletes a list's file if it is such a copy. The user's own files stay.
pub(super) fn remove_if_copy(settings: &Path, source: &ListSource) {
    let ListSource::File(path) = source else { return };
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let has_id = name.split_once('-').is_some_and(|(id, _)| {
        id.len() == LIST_ID_DIGITS && id.bytes().all(|digit| digit.is_ascii_hexdigit())
    });

    if has_id && path.parent() == copy_path(settings, path).parent() {
        // A copy that stays is not used any more.
        let _ = file_system::remove_file(path);
        let _ = fs::remove_dir(parent_folder(path));
    }
}
