//! Reads and atomically replaces files below a root directory.
//!
//! The root is `/`, or a directory of a test with the same layout. Nothing outside it is touched.

use std::{
    cell::Cell,
    fmt,
    fs::{self, File, OpenOptions},
    io::{self, ErrorKind, Write},
    path::{Path, PathBuf},
};

use data_encoding::BASE64;
use djdns_api::limits::TEXT_FILE_BYTES_MAX;
use djdns_base::util::{
    message::{message, step},
    sort::CompactSort,
};
use djdns_client::{ClientError, Result};
use djdns_config::{file, system_dns};
use djdns_os::{file_system, permissions, platform::Platform};
use djdns_store::disk::sync_dir;
use serde::{Deserialize, Serialize};

/// The file, link or nothing at a path.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub(crate) enum PathEntry {
    Absent,
    Symlink { target: SymlinkTarget },
    File { content: FileContent, mode: u32, owner: Option<(u32, u32)> },
}

/// The bytes of a file. The record stores them as text if possible, so that an administrator can read it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum FileContent {
    Text(String),
    Base64(String),
}

/// The target of a symbolic link: any bytes but zero (path_resolution(7)), stored as text if possible.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub(crate) enum SymlinkTarget {
    Text(String),
    Bytes { base64: String },
}

impl SymlinkTarget {
    fn from_path(path: PathBuf) -> SymlinkTarget {
        match path.into_os_string().into_string() {
            Ok(text) => SymlinkTarget::Text(text),
            Err(bytes) => SymlinkTarget::Bytes { base64: BASE64.encode(bytes.as_encoded_bytes()) },
        }
    }

    /// The target as a path; empty if its base64 is damaged.
    fn path(&self) -> PathBuf {
        match self {
            SymlinkTarget::Text(text) => PathBuf::from(text),
            SymlinkTarget::Bytes { base64 } => {
                let bytes = BASE64.decode(base64.as_bytes()).unwrap_or_default();
                file_system::path_from_bytes(bytes)
            }
        }
    }
}

/// Replaces bytes that are not valid text.
impl fmt::Display for SymlinkTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.path().display().fmt(f)
    }
}

impl FileContent {
    pub(crate) fn from_bytes(bytes: Vec<u8>) -> FileContent {
        String::from_utf8(bytes).map_or_else(
            |bytes| FileContent::Base64(BASE64.encode(bytes.as_bytes())),
            FileContent::Text,
        )
    }

    /// The bytes; empty if the base64 is damaged.
    pub(crate) fn bytes(&self) -> Vec<u8> {
        match self {
            FileContent::Text(text) => text.as_bytes().to_vec(),
            FileContent::Base64(text) => BASE64.decode(text.as_bytes()).unwrap_or_default(),
        }
    }
}

impl PathEntry {
    /// A new file that all users can read, as resolvers need it.
    pub(crate) fn from_text(text: impl Into<String>) -> PathEntry {
        PathEntry::File { content: FileContent::Text(text.into()), mode: 0o644, owner: None }
    }

    /// Whether both have the same contents; owner and mode may differ.
    pub(crate) fn has_same_content(&self, other: &PathEntry) -> bool {
        match (self, other) {
            (PathEntry::File { content, .. }, PathEntry::File { content: other, .. }) => {
                content == other
            }
            _ => self == other,
        }
    }

    /// Whether the other file begins with the bytes of this one.
    pub(crate) fn is_prefix_of(&self, other: &PathEntry) -> bool {
        match (self, other) {
            (PathEntry::File { content, .. }, PathEntry::File { content: other, .. }) => {
                other.bytes().starts_with(&content.bytes())
            }
            _ => false,
        }
    }

    /// The text of a file. Empty for a link.
    pub(crate) fn to_text(&self) -> String {
        match self {
            PathEntry::File { content, .. } => String::from_utf8_lossy_owned(content.bytes()),
            _ => String::new(),
        }
    }

    /// The lines of the text, for a diff.
    pub(crate) fn lines(&self) -> Vec<String> {
        match self {
            PathEntry::Absent => Vec::new(),
            PathEntry::Symlink { target } => vec![format!("(symbolic link to {target})")],
            PathEntry::File { content, .. } => {
                String::from_utf8_lossy(&content.bytes()).lines().map(str::to_owned).collect()
            }
        }
    }
}

/// The root directory of a machine.
pub(crate) struct FilesystemRoot {
    dir: PathBuf,
    /// For tests: the number of steps until a simulated power failure.
    pub fuse: Cell<Option<usize>>,
}

/// The suffix of a new file until it replaces the old one.
const TEMP_FILE_SUFFIX: &str = ".djdns-new";

impl FilesystemRoot {
    pub(crate) fn new(dir: &Path) -> FilesystemRoot {
        FilesystemRoot { dir: dir.to_owned(), fuse: Cell::new(None) }
    }

    /// Whether this is the real machine, not the directory of a test.
    pub(crate) fn is_real_machine(&self) -> bool {
        self.dir == Path::new("/")
    }

    /// The system of this machine. The directory of a test is macOS if it has that system's version file, and else Linux.
    pub(crate) fn platform(&self) -> Platform {
        if self.is_real_machine() {
            Platform::CURRENT
        } else if self.exists("/System/Library/CoreServices/SystemVersion.plist") {
            Platform::MacOs
        } else {
            Platform::Linux
        }
    }

    /// The real path of a path below this root.
    pub(crate) fn real_path(&self, path: &str) -> PathBuf {
        self.dir.join(path.trim_start_matches('/'))
    }

    /// Whether a path exists. A broken symbolic link exists, too.
    pub(crate) fn exists(&self, path: &str) -> bool {
        self.real_path(path).symlink_metadata().is_ok()
    }

    /// The names in a directory, sorted; empty if it does not exist.
    pub(crate) fn list_dir(&self, path: &str) -> Vec<String> {
        let entries = fs::read_dir(self.real_path(path)).into_iter().flatten().flatten();
        let mut names: Vec<_> =
            entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
        names.sort_compact();
        names
    }

    /// Reads a path.
    pub(crate) fn read(&self, path: &str) -> Result<PathEntry> {
        let at = self.real_path(path);
        read_entry(&at).map_err(|error| ClientError::from_file_error("read", &at, &error))
    }

    /// The text of a file, through links. Empty if it cannot be read.
    pub(crate) fn read_text(&self, path: &str) -> String {
        system_dns::read(&self.dir, Path::new(path)).unwrap_or_default()
    }

    /// Replaces a path atomically and syncs it.
    ///
    /// A file that is a mount of its own, as in containers, cannot be replaced and is written in place.
    /// A crash may then leave a part of it; the record has both versions.
    pub(crate) fn replace_atomically(&self, path: &str, thing: &PathEntry) -> Result<()> {
        let at = self.real_path(path);
        self.replace_at_real_path(&at, thing).map_err(|error| match error.kind() {
            ErrorKind::PermissionDenied if self.is_immutable(path) => ClientError::refused(
                message!("{} cannot be written, because it is marked as immutable", at.display())
                    .step(step!("To allow changes, run " ["sudo chattr -i {}", at.display()])),
            ),
            ErrorKind::ResourceBusy => ClientError::refused(
                message!(
                    "{} cannot be replaced, because it is a mount point, as in containers",
                    at.display()
                )
                .step(step!(
                    "Run "
                    ["umount {}", at.display()]
                    ", or set the nameserver in the container engine"
                )),
            ),
            _ => ClientError::from_file_error("written", &at, &error),
        })
    }

    fn replace_at_real_path(&self, at: &Path, thing: &PathEntry) -> io::Result<()> {
        let parent = at.parent().unwrap_or(&self.dir);
        self.check_injected_failure()?;
        let aside = temp_path(at);
        remove(&aside)?;
        match thing {
            PathEntry::Absent => remove(at)?,
            PathEntry::Symlink { target } => {
                fs::create_dir_all(parent)?;
                file_system::create_link(&target.path(), &aside)?;
                self.check_injected_failure()?;
                fs::rename(&aside, at)?;
            }
            PathEntry::File { content, mode, owner } => {
                fs::create_dir_all(parent)?;
                write_new_file(&aside, &content.bytes(), *mode, *owner)?;
                file_system::copy_selinux_label(at, &aside);
                self.check_injected_failure()?;
                if let Err(error) = fs::rename(&aside, at) {
                    remove(&aside)?;
                    if !matches!(error.kind(), ErrorKind::ResourceBusy | ErrorKind::CrossesDevices)
                    {
                        return Err(error);
                    }
                    write_in_place(at, &content.bytes())?;
                }
            }
        }
        if parent.is_dir() { sync_dir(parent) } else { Ok(()) }
    }

    /// Removes the temporary file that an interrupted [`FilesystemRoot::replace_atomically`] may have left.
    pub(crate) fn remove_temp_file(&self, path: &str) -> Result<()> {
        let at = temp_path(&self.real_path(path));
        remove(&at).map_err(|error| ClientError::from_file_error("removed", &at, &error))
    }

    /// The missing directories above a path, the innermost first.
    pub(crate) fn missing_parent_dirs(&self, path: &str) -> Vec<String> {
        let above = Path::new(path).ancestors().skip(1);
        let missing = above.map(|dir| dir.to_string_lossy().into_owned());
        missing.take_while(|dir| !self.exists(dir)).collect()
    }

    /// Removes a directory, if it is empty.
    pub(crate) fn remove_dir_if_empty(&self, path: &str) -> Result<()> {
        let at = self.real_path(path);
        let removed = self.check_injected_failure().and_then(|()| fs::remove_dir(&at));
        match removed {
            Err(error)
                if !matches!(error.kind(), ErrorKind::NotFound | ErrorKind::DirectoryNotEmpty) =>
            {
                Err(ClientError::from_file_error("removed", &at, &error))
            }
            _ => Ok(()),
        }
    }

    /// Whether the file has the immutable flag (`chattr +i`), which binds root, too.
    pub(crate) fn is_immutable(&self, path: &str) -> bool {
        let at = self.real_path(path);
        // A symbolic link would show the flag of its target.
        let plain = at.symlink_metadata().is_ok_and(|meta| meta.is_file());
        let flags = plain.then(|| File::open(&at).ok()).flatten();
        flags.is_some_and(|file| permissions::is_immutable(&file))
    }

    /// Counts a step, and fails if a test has set a power failure here.
    pub(crate) fn check_injected_failure(&self) -> io::Result<()> {
        match self.fuse.get() {
            Some(0) => Err(io::Error::other("the power failed")),
            left => {
                self.fuse.set(left.map(|left| left - 1));
                Ok(())
            }
        }
    }
}

fn temp_path(at: &Path) -> PathBuf {
    let name = at.file_name().unwrap_or_default().to_string_lossy();
    at.with_file_name(format!(".{name}{TEMP_FILE_SUFFIX}"))
}

fn read_entry(at: &Path) -> io::Result<PathEntry> {
    let meta = match at.symlink_metadata() {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            return Ok(PathEntry::Absent);
        }
        meta => meta?,
    };
    if meta.is_symlink() {
        return Ok(PathEntry::Symlink { target: SymlinkTarget::from_path(fs::read_link(at)?) });
    }
    if !meta.is_file() {
        return Err(io::Error::other("it is neither a file nor a symbolic link"));
    }
    let mode = permissions::mode(&meta);
    let owner = Some(permissions::owner(&meta));
    Ok(PathEntry::File {
        content: FileContent::from_bytes(file::read(at, TEXT_FILE_BYTES_MAX)?),
        mode,
        owner,
    })
}

fn remove(at: &Path) -> io::Result<()> {
    match fs::remove_file(at) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(())
        }
        removed => removed,
    }
}

fn write_new_file(at: &Path, bytes: &[u8], mode: u32, owner: Option<(u32, u32)>) -> io::Result<()> {
    let mut file = permissions::create_private(at)?;
    file.write_all(bytes)?;
    if let Some(owner) = owner
        && permissions::owner(&file.metadata()?) != owner
    {
        permissions::set_owner(at, owner)?;
    }
    permissions::set_mode(&file, mode)?;
    file.sync_all()
}

fn write_in_place(at: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = OpenOptions::new().write(true).truncate(true).open(at)?;
    file.write_all(bytes)?;
    file.sync_all()
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use std::{
        ffi::OsString,
        os::unix::{ffi::OsStringExt, fs::symlink},
    };

    use super::*;

    #[test]
    fn links_survive_the_record_byte_for_byte() {
        let dir = tempfile::tempdir().unwrap();
        let root = FilesystemRoot::new(dir.path());
        for target in [&b"../run/x"[..], b"\xff\xfe/resolv.conf", "ünï".as_bytes()] {
            let target = PathBuf::from(OsString::from_vec(target.to_vec()));
            symlink(&target, root.real_path("/link")).unwrap();
            let text = serde_json::to_string(&root.read("/link").unwrap()).unwrap();
            root.replace_atomically("/link", &PathEntry::Absent).unwrap();
            root.replace_atomically("/link", &serde_json::from_str(&text).unwrap()).unwrap();
            assert_eq!(fs::read_link(root.real_path("/link")).unwrap(), target, "{text}");
            root.replace_atomically("/link", &PathEntry::Absent).unwrap();
        }
        let older: PathEntry =
            serde_json::from_str(r#"{"kind":"symlink","target":"a/b"}"#).unwrap();
        assert_eq!(older, PathEntry::Symlink { target: SymlinkTarget::Text("a/b".to_owned()) });
    }
}
