//! Finds the identity keys that would be lost with an earlier backup.

use std::{
    fs::File,
    io::{BufReader, Read},
    path::Path,
};

use djdns_api::missing_key::MissingKey;
use djdns_base::key::PublicKey;

use super::archive::{self, ArchiveEntry};
use crate::{
    ClientError, Result,
    keys::{
        file::{KeyFile, TEXT_BYTES_MAX},
        known::KnownKeys,
        ring,
    },
};

/// The name and the file of an identity key in a backup. `None` for other files, and for a damaged key.
pub(crate) fn read_identity_key(
    member: &mut ArchiveEntry<'_>,
) -> Result<Option<(String, KeyFile)>> {
    let name = member.name.strip_prefix(archive::KEYS_DIR);
    let name = name.and_then(|name| name.strip_suffix(archive::KEY_EXTENSION));
    let Some(name) = name.filter(|name| ring::check_name(name).is_ok()) else { return Ok(None) };

    let text = member.read_text(TEXT_BYTES_MAX as usize)?;
    Ok(KeyFile::parse(&text).ok().map(|file| (name.to_owned(), file)))
}

/// Whether nothing is at this path, or a backup. A link or another file belongs to the user.
pub(super) fn is_absent_or_backup(path: &Path) -> bool {
    let Ok(found) = path.symlink_metadata() else { return true };

    // A tar archive begins with the name of its first file.
    let expected = format!("{}\0", archive::HEADER_FILE);
    let mut start = vec![0_u8; expected.len()];
    found.is_file()
        && File::open(path).and_then(|mut file| file.read_exact(&mut start)).is_ok()
        && start == expected.as_bytes()
}

/// A key of the backup at this path that is not among `saved`, and was neither replaced nor given up.
pub(super) fn find_unsaved_key(
    path: &Path,
    saved: &[PublicKey],
    known: &KnownKeys,
) -> Option<MissingKey> {
    // Opening a pipe would wait.
    let file = path.is_file().then(|| File::open(path))?.ok()?;

    let mut unsaved = None;
    // The keys of a damaged backup count too, and nothing after the keys has to be read.
    let _ = archive::read(path, BufReader::new(file), &mut |_, member| {
        if let Some((name, file)) = read_identity_key(member)?
            && !saved.contains(&file.public())
            && !known.is_replaced_or_abandoned(&file.public())
        {
            unsaved = Some(MissingKey { name, key: file.public() });
        }
        match unsaved.is_some() || member.name.starts_with(archive::DATA_DIR) {
            true => Err(ClientError::refused("the rest of the backup is not needed")),
            false => Ok(()),
        }
    });
    unsaved
}
