//! The compiled blocklists in the data directory.
//!
//! Each list is one file, which is named by the list's id and replaced atomically. It has a line of JSON with the version, and then the
//! compiled list. Its modification time says when that version was last known to be current, so an unchanged list is not written again.

use std::{
    fs::{self, File},
    io::{self, BufRead, BufReader, ErrorKind, Read, Write},
    path::{Path, PathBuf},
    time::{Duration, UNIX_EPOCH},
};

use djdns_base::time::{Tick, Timestamp};
use djdns_dns::block::{CompiledList, StoredListError};
use djdns_os::{file_system, pending_file::PendingFile, permissions};
use djdns_store::files::BLOCK_LISTS;

use super::download::ListVersion;
use crate::limits::{BLOCK_LIST_RESERVED_TIME, BLOCK_LIST_VERSION_BYTES_MAX};

/// Its caller lets one thread at a time change the files.
pub(super) struct ListFiles {
    dir: PathBuf,
    /// The ids of lists that the settings are about to name, and since when.
    reserved: Vec<(String, Tick)>,
}

pub(super) struct StoredList {
    pub list: CompiledList,
    pub version: ListVersion,
    pub updated: Timestamp,
}

impl ListFiles {
    pub(super) fn new(data_dir: &Path) -> ListFiles {
        let dir = data_dir.join(BLOCK_LISTS.name.trim_end_matches("/*"));
        ListFiles { dir, reserved: Vec::new() }
    }

    /// `None` if there is no file, or another version of djdns has written it.
    pub(super) fn read(&self, id: &str) -> Result<Option<StoredList>, StoredListError> {
        let file = match djdns_config::file::open(&self.dir.join(id)) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            opened => opened.map_err(StoredListError::Io)?,
        };
        let modified = file.metadata().and_then(|file| file.modified());
        let age = modified.map_err(StoredListError::Io)?.duration_since(UNIX_EPOCH);
        let updated = Timestamp(age.unwrap_or_default().as_secs());

        // Each of the two values may double by its escapes.
        let line_bytes_max = 5 * BLOCK_LIST_VERSION_BYTES_MAX as u64;
        let mut reader = BufReader::new(file);
        let mut line = Vec::new();
        let read = (&mut reader).take(line_bytes_max).read_until(b'\n', &mut line);
        read.map_err(StoredListError::Io)?;
        let version = serde_json::from_slice(&line).map_err(|_| StoredListError::Damaged)?;

        match CompiledList::read(&mut reader) {
            Err(StoredListError::OtherVersion) => Ok(None),
            read => Ok(Some(StoredList { list: read?, version, updated })),
        }
    }

    /// After an error, the earlier file is still there.
    pub(super) fn write(
        &self,
        id: &str,
        list: &CompiledList,
        version: &ListVersion,
        now: Timestamp,
    ) -> io::Result<()> {
        permissions::create_private_dirs(&self.dir)?;
        let mut file = PendingFile::begin(&self.dir.join(id), permissions::create_private)?;
        file.write_all((serde_json::to_string(version)? + "\n").as_bytes())?;
        list.write(&mut file)?;
        file.finish_replacing()?;

        self.mark_current(id, now);
        Ok(())
    }

    pub(super) fn mark_current(&self, id: &str, now: Timestamp) {
        let time = UNIX_EPOCH + Duration::from_secs(now.0);
        let file = File::options().write(true).open(self.dir.join(id));
        // The only consequence is an early check after the next start.
        if let Err(error) = file.and_then(|file| file.set_modified(time)) {
            tracing::debug!(%error, "cannot note the date of a blocklist");
        }
    }

    /// Keeps a file through the reloads of other commands, until its own command has saved the settings.
    pub(super) fn reserve(&mut self, id: String, now: Tick) {
        self.reserved.push((id, now));
    }

    /// Deletes all other files that are not reserved, and the directory with the last of them. What stays is deleted the next time.
    pub(super) fn keep_only(&mut self, ids: &[String], now: Tick) {
        self.reserved.retain(|(id, since)| {
            !ids.contains(id) && now.since(*since) < BLOCK_LIST_RESERVED_TIME
        });

        let kept = Vec::from_iter(ids.iter().chain(self.reserved.iter().map(|(id, _)| id)));
        for entry in fs::read_dir(&self.dir).into_iter().flatten().flatten() {
            if !kept.iter().any(|id| entry.file_name() == id.as_str()) {
                let _ = file_system::remove_file(&entry.path());
            }
        }
        if kept.is_empty() {
            let _ = fs::remove_dir(&self.dir);
        }
    }
}
