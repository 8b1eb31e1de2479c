//! The format of a backup: a tar archive whose last file proves that it is whole.
//!
//! ```text
//! djdns-backup            format, time and node, as JSON
//! settings/djdns.toml     the configuration
//! settings/files/SETTING  the certificates and keys beside it
//! people, notices/…, …    the user's files beside the keys (see [`UserFile`](djdns_api::user_files::UserFile))
//! keys/NAME.key           identity keys, as they are stored
//! data/…                  files of the data directory (see [`DataFile`](djdns_datadir::restore::DataFile))
//! music/HASH              whole contents, by the SHA-256 of their bytes
//! checksum                SHA-256 over the name, size and SHA-256 of each file before it
//! ```
//! Programs that know tar can read it. Only plain entries are accepted, without extensions of tar.

use std::{
    io::{self, Read, Write},
    path::Path,
};

use djdns_base::id::{Id, sha256::Hasher};
use serde::{Deserialize, Serialize};
use tar::{Archive, EntryType, Header};
use zeroize::Zeroizing;

use crate::{
    ClientError, Result,
    limits::{BACKUP_CHUNK_BYTES, BACKUP_HEAD_BYTES_MAX},
};

pub(super) const HEADER_FILE: &str = "djdns-backup";
const CHECKSUM_FILE: &str = "checksum";
pub(crate) const SETTINGS_FILE: &str = "settings/djdns.toml";
/// The files beside the settings that these name, each under the name of its setting.
pub(crate) const SETTINGS_FILES_DIR: &str = "settings/files/";
/// The set-up of the machine that is not in its files, as JSON.
pub(crate) const MACHINE_FILE: &str = "machine";
pub(crate) const KEYS_DIR: &str = "keys/";
/// The identity keys that were replaced, as `NAME.PUBLIC_KEY`. Versions up to 0.4 skip them.
pub(crate) const REPLACED_KEYS_DIR: &str = "replaced-keys/";
pub(crate) const KEY_EXTENSION: &str = ".key";
pub(crate) const DATA_DIR: &str = "data/";
pub(crate) const MUSIC_DIR: &str = "music/";

/// The newest format that this version reads and writes.
const FORMAT_VERSION: u32 = 1;
/// Bytes of a tar block (POSIX pax, "ustar Interchange Format").
const TAR_BLOCK_BYTES: usize = 512;

/// The first file of a backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BackupHeader {
    pub format: u32,
    /// The version of djdns that wrote it.
    pub djdns: String,
    /// Seconds since 1970 (UTC).
    pub made: u64,
    /// The public key of the node, if it has a usable one.
    #[serde(default)]
    pub node: Option<String>,
    /// Whether keys are in it.
    #[serde(default)]
    pub keys: bool,
    /// The newest data format that its files may have. 0 before format 10.
    #[serde(default)]
    pub data_format: u32,
}

impl BackupHeader {
    /// Describes a backup that begins now.
    pub(crate) fn new(made: u64, node: Option<String>, keys: bool) -> BackupHeader {
        BackupHeader {
            format: FORMAT_VERSION,
            djdns: env!("CARGO_PKG_VERSION").to_owned(),
            made,
            node,
            keys,
            data_format: djdns_datadir::FORMAT,
        }
    }
}

/// The running hash over all files of a backup.
#[derive(Default)]
struct ArchiveChecksum(Hasher);

impl ArchiveChecksum {
    fn add_file(&mut self, name: &str, size: u64, file: &[u8; 32]) {
        self.0.update(&(name.len() as u64).to_be_bytes());
        self.0.update(name.as_bytes());
        self.0.update(&size.to_be_bytes());
        self.0.update(file);
    }

    fn to_text(&self) -> String {
        self.0.clone().finish().to_string() + "\n"
    }
}

/// Writes a backup.
pub(crate) struct ArchiveWriter<'a> {
    out: &'a mut dyn Write,
    made: u64,
    sum: ArchiveChecksum,
    chunk: Zeroizing<Vec<u8>>,
}

/// Why a file did not get into a backup.
#[derive(Debug)]
pub(crate) enum ArchiveWriteError {
    /// The backup cannot be written.
    Out(io::Error),
    /// The file cannot be read.
    From(io::Error),
}

impl<'a> ArchiveWriter<'a> {
    /// Begins a backup.
    ///
    /// # Errors
    /// The system's.
    pub(crate) fn new(
        out: &'a mut dyn Write,
        about: &BackupHeader,
    ) -> Result<ArchiveWriter<'a>, ArchiveWriteError> {
        let chunk = Zeroizing::new(vec![0; BACKUP_CHUNK_BYTES]);
        let mut writer =
            ArchiveWriter { out, made: about.made, sum: ArchiveChecksum::default(), chunk };
        let text =
            serde_json::to_vec(about).map_err(|error| ArchiveWriteError::Out(error.into()))?;
        writer.add(HEADER_FILE, text.len() as u64, &mut &text[..], &mut |_| {})?;
        Ok(writer)
    }

    /// Adds a file of this many bytes, and returns its SHA-256. Reports the bytes written.
    ///
    /// # Errors
    /// [`ArchiveWriteError`]; [`io::ErrorKind::UnexpectedEof`] if the file is shorter.
    pub(crate) fn add(
        &mut self,
        name: &str,
        size: u64,
        from: &mut dyn Read,
        on_progress: &mut dyn FnMut(u64),
    ) -> Result<Id, ArchiveWriteError> {
        let mut header = Header::new_ustar();
        header.set_path(name).map_err(ArchiveWriteError::From)?;
        header.set_entry_type(EntryType::Regular);
        header.set_size(size);
        header.set_mode(0o600);
        header.set_mtime(self.made);
        header.set_uid(0);
        header.set_gid(0);
        header.set_cksum();
        self.out.write_all(header.as_bytes()).map_err(ArchiveWriteError::Out)?;
        let mut hash = Hasher::default();
        let mut left = size;
        while left > 0 {
            let most = self.chunk.len().min(usize::try_from(left).unwrap_or(usize::MAX));
            let read = match from.read(&mut self.chunk[..most]) {
                Ok(0) => return Err(ArchiveWriteError::From(io::ErrorKind::UnexpectedEof.into())),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                read => read.map_err(ArchiveWriteError::From)?,
            };
            hash.update(&self.chunk[..read]);
            self.out.write_all(&self.chunk[..read]).map_err(ArchiveWriteError::Out)?;
            left -= read as u64;
            on_progress(read as u64);
        }
        let over = (size % TAR_BLOCK_BYTES as u64) as usize;
        let padding = [0; TAR_BLOCK_BYTES];
        self.out
            .write_all(&padding[..(TAR_BLOCK_BYTES - over) % TAR_BLOCK_BYTES])
            .map_err(ArchiveWriteError::Out)?;
        let hash = hash.finish();
        self.sum.add_file(name, size, hash.as_bytes());
        Ok(hash)
    }

    /// Ends the backup.
    ///
    /// # Errors
    /// The system's.
    pub(crate) fn finish(mut self) -> Result<(), ArchiveWriteError> {
        let sum = self.sum.to_text();
        self.add(CHECKSUM_FILE, sum.len() as u64, &mut sum.as_bytes(), &mut |_| {})?;
        self.out.write_all(&[0; 2 * TAR_BLOCK_BYTES]).map_err(ArchiveWriteError::Out)
    }
}

/// Why a backup cannot be restored.
#[derive(Debug, thiserror::Error)]
pub enum ArchiveReadError {
    #[error("{0} is not a backup of djdns")]
    Foreign(String),
    #[error(
        "{file} was written by a newer djdns ({version}). Update djdns, then restore the backup"
    )]
    Newer { file: String, version: String },
    #[error("{0} is damaged or not complete. Use another copy of it")]
    Damaged(String),
    #[error("{0} cannot be read: {1}")]
    Unreadable(String, io::Error),
}

/// A file in a backup that is being read.
pub(crate) struct ArchiveEntry<'a> {
    pub name: &'a str,
    pub size: u64,
    left: u64,
    from: &'a mut dyn Read,
    hash: Hasher,
    backup: &'a str,
}

impl ArchiveEntry<'_> {
    /// Reads the next bytes, at most [`BACKUP_CHUNK_BYTES`]. None are left if there are none.
    fn read_chunk<'c>(&mut self, chunk: &'c mut [u8]) -> Result<&'c [u8], ArchiveReadError> {
        let most = chunk.len().min(usize::try_from(self.left).unwrap_or(usize::MAX));
        loop {
            match self.from.read(&mut chunk[..most]) {
                Ok(0) if most > 0 => return Err(ArchiveReadError::Damaged(self.backup.to_owned())),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                read => {
                    let read = read.map_err(|error| to_read_error(self.backup, error))?;
                    self.hash.update(&chunk[..read]);
                    self.left -= read as u64;
                    return Ok(&chunk[..read]);
                }
            }
        }
    }

    /// Gives the rest of the file to `write`, part by part.
    ///
    /// # Errors
    /// [`ArchiveReadError`], or what `write` says.
    pub(crate) fn copy_to(&mut self, write: &mut dyn FnMut(&[u8]) -> Result<()>) -> Result<()> {
        let mut chunk = Zeroizing::new(vec![0; BACKUP_CHUNK_BYTES]);
        while self.left > 0 {
            write(self.read_chunk(&mut chunk)?)?;
        }
        Ok(())
    }

    /// Reads a small file whole.
    ///
    /// # Errors
    /// [`ArchiveReadError`], also if it has more than `bytes_max` bytes.
    pub(crate) fn read_bytes(
        &mut self,
        bytes_max: usize,
    ) -> Result<Zeroizing<Vec<u8>>, ArchiveReadError> {
        let damaged = || ArchiveReadError::Damaged(self.backup.to_owned());
        if self.size > bytes_max as u64 {
            return Err(damaged());
        }
        // The buffer fits the whole file, so no copy of a key is left by reallocation.
        let mut bytes = Zeroizing::new(vec![0; self.size as usize]);
        let mut at = 0;
        while self.left > 0 {
            at += self.read_chunk(&mut bytes[at..])?.len();
        }
        Ok(bytes)
    }

    /// [`ArchiveEntry::read_bytes`] of a file that has to be text.
    pub(crate) fn read_text(
        &mut self,
        bytes_max: usize,
    ) -> Result<Zeroizing<String>, ArchiveReadError> {
        let bytes = self.read_bytes(bytes_max)?;
        let text = str::from_utf8(&bytes).map(|text| Zeroizing::new(text.to_owned()));
        text.map_err(|_| ArchiveReadError::Damaged(self.backup.to_owned()))
    }
}

/// An error of the file itself, or of what is in it.
fn to_read_error(backup: &str, error: io::Error) -> ArchiveReadError {
    match error.raw_os_error() {
        Some(_) => ArchiveReadError::Unreadable(backup.to_owned(), error),
        None => ArchiveReadError::Damaged(backup.to_owned()),
    }
}

/// Reads a backup, and gives each of its files to `visit`. What `visit` leaves of a file is skipped.
///
/// Returns only when everything was read and the checksum is right. Until then nothing may be used.
///
/// # Errors
/// [`ArchiveReadError`], or what `visit` says.
pub(crate) fn read(
    backup: &Path,
    from: impl Read,
    visit: &mut dyn FnMut(&BackupHeader, &mut ArchiveEntry<'_>) -> Result<()>,
) -> Result<BackupHeader> {
    let backup = match backup.as_os_str() == "-" {
        true => "standard input",
        false => &*backup.display().to_string(),
    };
    let damaged = || ArchiveReadError::Damaged(backup.to_owned());
    let mut archive = Archive::new(from);
    let entries = archive.entries().map_err(|error| to_read_error(backup, error))?;
    let mut sum = ArchiveChecksum::default();
    let mut about = None::<BackupHeader>;
    // Extensions of tar may be of any length, and would be kept in memory.
    for entry in entries.raw(true) {
        let mut entry = match (entry, &about) {
            (Ok(entry), _) => entry,
            (Err(error), None) if error.raw_os_error().is_none() => {
                return Err(ArchiveReadError::Foreign(backup.to_owned()).into());
            }
            (Err(error), _) => return Err(to_read_error(backup, error).into()),
        };
        let name = String::from_utf8(entry.path_bytes().into_owned());
        let name = name.ok().filter(|_| entry.header().entry_type() == EntryType::Regular);
        let size = entry.size();
        let name = name.unwrap_or_default();
        let mut member = ArchiveEntry {
            name: &name,
            size,
            left: size,
            from: &mut entry,
            hash: Hasher::default(),
            backup,
        };
        match &about {
            None if name == HEADER_FILE => {
                let text = member.read_text(BACKUP_HEAD_BYTES_MAX)?;
                about = Some(parse_header(backup, &text)?);
            }
            None => return Err(ArchiveReadError::Foreign(backup.to_owned()).into()),
            Some(_) if name.is_empty() => return Err(damaged().into()),
            Some(about) if name == CHECKSUM_FILE => {
                let is_right = *member.read_text(BACKUP_HEAD_BYTES_MAX)? == sum.to_text();
                return if is_right { Ok(about.clone()) } else { Err(damaged().into()) };
            }
            Some(about) => {
                visit(about, &mut member)?;
                member.copy_to(&mut |_| Ok(()))?;
            }
        }
        sum.add_file(&name, size, member.hash.finish().as_bytes());
    }
    // An empty file has no entries.
    Err(match about {
        Some(_) => damaged().into(),
        None => ArchiveReadError::Foreign(backup.to_owned()).into(),
    })
}

fn parse_header(backup: &str, text: &str) -> Result<BackupHeader, ArchiveReadError> {
    /// The fields that every format has.
    #[derive(Deserialize)]
    struct CommonHeaderFields {
        format: u32,
        djdns: String,
        #[serde(default)]
        data_format: u32,
    }
    let damaged = |_| ArchiveReadError::Damaged(backup.to_owned());
    let CommonHeaderFields { format, djdns: version, data_format } =
        serde_json::from_str(text).map_err(damaged)?;
    if format != FORMAT_VERSION || data_format > djdns_datadir::FORMAT {
        return Err(ArchiveReadError::Newer { file: backup.to_owned(), version });
    }
    serde_json::from_str(text).map_err(damaged)
}

impl From<ArchiveReadError> for ClientError {
    fn from(refusal: ArchiveReadError) -> ClientError {
        ClientError::refused(refusal)
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use sha2::{Digest, Sha256};

    use super::*;

    fn about() -> BackupHeader {
        BackupHeader::new(7, None, false)
    }

    fn written(about: &BackupHeader, files: &[(&str, &[u8])]) -> Vec<u8> {
        let mut out = Vec::new();
        let mut writer = ArchiveWriter::new(&mut out, about).unwrap();
        for (name, bytes) in files {
            let hash = writer.add(name, bytes.len() as u64, &mut &**bytes, &mut |_| {}).unwrap();
            assert_eq!(hash, Id::from_bytes(Sha256::digest(bytes).into()));
        }
        writer.finish().unwrap();
        out
    }

    /// The files, or what the refusal says.
    fn found(bytes: &[u8]) -> Result<Vec<(String, Vec<u8>)>, String> {
        let mut files = Vec::new();
        let read = read(Path::new("b"), bytes, &mut |_, member| {
            let mut all = Vec::new();
            member.copy_to(&mut |bytes| {
                all.extend_from_slice(bytes);
                Ok(())
            })?;
            files.push((member.name.to_owned(), all));
            Ok(())
        });
        read.map(|_| files).map_err(|error| error.to_string())
    }

    #[test]
    fn a_backup_is_read_as_it_was_written() {
        let long = vec![7; BACKUP_CHUNK_BYTES + 1];
        let id = Id::hash(&[b"x"]);
        let deep = format!("data/pages/{id}/outbox/{id}");
        let files = [
            ("people", &b""[..]),
            (&deep, b"abc"),
            ("music/x", &long),
            ("y", &[1; TAR_BLOCK_BYTES]),
        ];
        let expect: Vec<_> =
            files.iter().map(|(name, bytes)| ((*name).to_owned(), bytes.to_vec())).collect();
        assert_eq!(found(&written(&about(), &files)), Ok(expect));
    }

    #[test]
    fn a_cut_or_changed_backup_is_refused() {
        let bytes = written(&about(), &[("people", b"abc"), ("keys/a.key", b"def")]);
        // The end of a tar archive is two empty blocks, which prove nothing.
        for length in (TAR_BLOCK_BYTES..bytes.len() - 3 * TAR_BLOCK_BYTES).step_by(100) {
            let said = found(&bytes[..length]).unwrap_err();
            assert_eq!(said, "b is damaged or not complete. Use another copy of it", "{length}");
        }
        for at in (2 * TAR_BLOCK_BYTES..bytes.len() - 3 * TAR_BLOCK_BYTES).step_by(37) {
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            // Padding between files means nothing.
            let is_same = found(&changed) == found(&bytes);
            assert!(!is_same || bytes[at] == 0, "{at}");
        }
    }

    #[test]
    fn other_files_and_newer_backups_are_refused() {
        let foreign = Err("b is not a backup of djdns".to_owned());
        assert_eq!(found(b""), foreign);
        assert_eq!(found(&[b'x'; 2000]), foreign);
        assert_eq!(found(&[0; 2000]), foreign);
        let newer = BackupHeader { format: 2, djdns: "9.1".to_owned(), ..about() };
        let said = found(&written(&newer, &[])).unwrap_err();
        assert!(said.contains("a newer djdns (9.1)"), "{said}");
        let newer = BackupHeader { data_format: djdns_datadir::FORMAT + 1, ..about() };
        let said = found(&written(&newer, &[])).unwrap_err();
        assert!(said.contains("a newer djdns"), "{said}");
    }

    #[test]
    fn a_file_that_shrinks_is_an_error() {
        let mut out = Vec::new();
        let mut writer = ArchiveWriter::new(&mut out, &about()).unwrap();
        let added = writer.add("people", 4, &mut &b"abc"[..], &mut |_| {});
        assert_matches!(added, Err(ArchiveWriteError::From(_)));
    }
}
