//! Remembers up to which height the user has seen the changes of each club.
//!
//! The file `seen` in the key directory has a page id, a key and a height on each line, newest first. It is a cache: without it,
//! the inbox lists the changes since her admission again.

use crate::{
    api::{timeline::Seen, user_files::UserFile},
    client::{Client, Result, user_files::lock::FilesLock},
    id::Id,
    key::PublicKey,
};

/// The most marks that are kept (choice: far more clubs than a person has).
const MARKS_MAX: usize = 256;

/// Damaged lines are skipped.
pub(super) fn read(client: &Client) -> Vec<Seen> {
    let bytes = client.read_user_file(UserFile::Seen);
    String::from_utf8_lossy(&bytes).lines().filter_map(parse).collect()
}

/// Stores marks in place of the earlier marks of the same pages and keys.
pub(crate) fn save(client: &Client, new: &[Seen]) -> Result<()> {
    if new.is_empty() {
        return Ok(());
    }

    let _lock = FilesLock::require(&client.key_dir()?)?;
    let mut kept = read(client);
    kept.retain(|old| !new.iter().any(|new| (new.page, new.key) == (old.page, old.key)));

    let marks = new.iter().chain(&kept).take(MARKS_MAX);
    let text: String = marks.map(|mark| line(mark) + "\n").collect();
    client.write_user_file(UserFile::Seen, text.as_bytes())
}

/// [`save`] beside another action, which a failure must not end. The changes are then listed again.
pub(crate) fn try_to_save(client: &Client, new: &[Seen]) {
    if let Err(error) = save(client, new) {
        tracing::debug!("cannot save which changes were seen: {error}");
    }
}

pub(crate) fn line(mark: &Seen) -> String {
    format!("{} {} {}", mark.page, mark.key, mark.height)
}

pub(crate) fn parse(line: &str) -> Option<Seen> {
    let [page, key, height] = Vec::from_iter(line.split_whitespace())[..] else { return None };
    Some(Seen {
        page: Id::from_hex(page)?,
        key: PublicKey::parse(key).ok()?,
        height: height.parse().ok()?,
    })
}
