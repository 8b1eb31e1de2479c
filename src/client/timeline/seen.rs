//! Remembers up to which height the user has seen the changes of each club.
//!
//! The file `seen` in the key directory has a page id, a key and a height on each line, newest first. It is a cache: without it,
//! the inbox lists the changes since her admission again.

use djdns_api::{timeline::SeenHeight, user_files::UserFile};
use djdns_base::{id::Id, key::PublicKey};

use crate::{Client, Result, user_files::lock::UserFilesLock};

/// The most marks that are kept (choice: far more clubs than a person has).
const MARKS_MAX: usize = 256;

/// Damaged lines are skipped.
pub(super) fn read_seen_heights(client: &Client) -> Vec<SeenHeight> {
    let bytes = client.read_user_file(UserFile::Seen);
    String::from_utf8_lossy(&bytes).lines().filter_map(parse_line).collect()
}

/// Stores marks in place of the earlier marks of the same pages and keys.
pub fn save_seen_heights(client: &Client, new: &[SeenHeight]) -> Result<()> {
    if new.is_empty() {
        return Ok(());
    }

    let _lock = UserFilesLock::acquire_or_explain(&client.key_dir()?)?;
    let mut kept = read_seen_heights(client);
    kept.retain(|old| !new.iter().any(|new| (new.page, new.key) == (old.page, old.key)));

    let marks = new.iter().chain(&kept).take(MARKS_MAX);
    let text: String = marks.map(|mark| format_line(mark) + "\n").collect();
    client.write_user_file(UserFile::Seen, text.as_bytes())
}

/// [`save_seen_heights`] beside another action, which a failure must not end. The changes are then listed again.
pub fn save_ignoring_errors(client: &Client, new: &[SeenHeight]) {
    if let Err(error) = save_seen_heights(client, new) {
        tracing::debug!("cannot save which changes were seen: {error}");
    }
}

pub fn format_line(mark: &SeenHeight) -> String {
    format!("{} {} {}", mark.page, mark.key, mark.height)
}

pub fn parse_line(line: &str) -> Option<SeenHeight> {
    let [page, key, height] = Vec::from_iter(line.split_whitespace())[..] else { return None };
    Some(SeenHeight {
        page: Id::from_hex(page)?,
        key: PublicKey::parse(key).ok()?,
        height: height.parse().ok()?,
    })
}
