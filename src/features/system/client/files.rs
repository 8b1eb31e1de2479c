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
use serde::{Deserialize, Serialize};

use crate::{
    client::{ClientError, Result},
    config::{file, system_dns},
    limits::TEXT_FILE_BYTES_MAX,
    os::{file_system, permissions, platform::Platform},
    store::disk::sync_dir,
    util::sort::Order as _,
};

/// The file, link or nothing at a path.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub(crate) enum Thing {
    Absent,
    Symlink { target: Target },
    File { content: Content, mode: u32, owner: Option<(u32, u32)> },
}

/// The bytes of a file. The record stores them as text if possible, so that an administrator can read it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Content {
    Text(String),
    Base64(String),
}

/// The target of a symbolic link: any bytes but zero (path_resolution(7)), stored as text if possible.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub(crate) enum Target {
    Text(String),
    Bytes { base64: String },
}

impl Target {
    fn of(path: PathBuf) -> Target {
        match path.into_os_string().into_string() {
            Ok(text) => Target::Text(text),
            Err(bytes) => Target::Bytes { base64: BASE64.encode(bytes.as_encoded_bytes()) },
        }
    }

    /// The target as a path; empty if its base64 is damaged.
    fn path(&self) -> PathBuf {
        match self {
            Target::Text(text) => PathBuf::from(text),
            Target::Bytes { base64 } => {
                let bytes = BASE64.decode(base64.as_bytes()).unwrap_or_default();
                file_system::path_from_bytes(bytes)
            }
        }
    }
}

/// Replaces bytes that are not valid text.
impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.path().display().fmt(f)
    }
}

impl Content {
    pub(crate) fn of(bytes: Vec<u8>) -> Content {
        String::from_utf8(bytes)
            .map_or_else(|bytes| Content::Base64(BASE64.encode(bytes.as_bytes())), Content::Text)
    }

    /// The bytes; empty if the base64 is damaged.
    pub(crate) fn bytes(&self) -> Vec<u8> {
        match self {
            Content::Text(text) => text.as_bytes().to_vec(),
            Content::Base64(text) => BASE64.decode(text.as_bytes()).unwrap_or_default(),
        }
    }
}

impl Thing {
    /// A new file that all users can read, as resolvers need it.
    pub(crate) fn text(text: impl Into<String>) -> Thing {
        Thing::File { content: Content::Text(text.into()), mode: 0o644, owner: None }
    }

    /// Whether both have the same contents; owner and mode may differ.
    pub(crate) fn says_as(&self, other: &Thing) -> bool {
        match (self, other) {
            (Thing::File { content, .. }, Thing::File { content: other, .. }) => content == other,
            _ => self == other,
        }
    }

    /// Whether the other file begins with the bytes of this one.
    pub(crate) fn begins(&self, other: &Thing) -> bool {
        match (self, other) {
            (Thing::File { content, .. }, Thing::File { content: other, .. }) => {
                other.bytes().starts_with(&content.bytes())
            }
            _ => false,
        }
    }

    /// The text of a file. Empty for a link.
    pub(crate) fn content(&self) -> String {
        match self {
            Thing::File { content, .. } => String::from_utf8_lossy(&content.bytes()).into_owned(),
            _ => String::new(),
        }
    }

    /// The lines of the text, for a diff.
    pub(crate) fn lines(&self) -> Vec<String> {
        match self {
            Thing::Absent => Vec::new(),
            Thing::Symlink { target } => vec![format!("(symbolic link to {target})")],
            Thing::File { content, .. } => {
                String::from_utf8_lossy(&content.bytes()).lines().map(str::to_owned).collect()
            }
        }
    }
}

/// The root directory of a machine.
pub(crate) struct Root {
    dir: PathBuf,
    /// For tests: the number of steps until a simulated power failure.
    pub fuse: Cell<Option<usize>>,
}

/// The suffix of a new file until it replaces the old one.
const ASIDE: &str = ".djdns-new";

impl Root {
    pub(crate) fn new(dir: &Path) -> Root {
        Root { dir: dir.to_owned(), fuse: Cell::new(None) }
    }

    /// Whether this is the real machine, not the directory of a test.
    pub(crate) fn is_real(&self) -> bool {
        self.dir == Path::new("/")
    }

    /// The system of this machine. The directory of a test is macOS if it has that system's version file, and else Linux.
    pub(crate) fn platform(&self) -> Platform {
        if self.is_real() {
            Platform::CURRENT
        } else if self.has("/System/Library/CoreServices/SystemVersion.plist") {
            Platform::MacOs
        } else {
            Platform::Linux
        }
    }

    /// The real path of a path below this root.
    pub(crate) fn at(&self, path: &str) -> PathBuf {
        self.dir.join(path.trim_start_matches('/'))
    }

    /// Whether a path exists. A broken symbolic link exists, too.
    pub(crate) fn has(&self, path: &str) -> bool {
        self.at(path).symlink_metadata().is_ok()
    }

    /// The names in a directory, sorted; empty if it does not exist.
    pub(crate) fn names(&self, path: &str) -> Vec<String> {
        let entries = fs::read_dir(self.at(path)).into_iter().flatten().flatten();
        let mut names: Vec<_> =
            entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
        names.order();
        names
    }

    /// Reads a path.
    pub(crate) fn read(&self, path: &str) -> Result<Thing> {
        let at = self.at(path);
        read(&at).map_err(|error| ClientError::from_file_error("read", &at, &error))
    }

    /// The text of a file, through links. Empty if it cannot be read.
    pub(crate) fn text(&self, path: &str) -> String {
        system_dns::read(&self.dir, Path::new(path)).unwrap_or_default()
    }

    /// Replaces a path atomically and syncs it.
    ///
    /// A file that is a mount of its own, as in containers, cannot be replaced and is written in place.
    /// A crash may then leave a part of it; the record has both versions.
    pub(crate) fn put(&self, path: &str, thing: &Thing) -> Result<()> {
        let at = self.at(path);
        self.put_at(&at, thing).map_err(|error| match error.kind() {
            ErrorKind::PermissionDenied if self.is_immutable(path) => {
                ClientError::refused(format!(
                    "{} cannot be written, because it is marked as immutable\n\
                     To allow changes, run `sudo chattr -i {0}`",
                    at.display()
                ))
            }
            ErrorKind::ResourceBusy => ClientError::refused(format!(
                "{} cannot be replaced, because it is a mount point, as in containers\n\
                     Run `umount {0}`, or set the nameserver in the container engine",
                at.display()
            )),
            _ => ClientError::from_file_error("written", &at, &error),
        })
    }

    fn put_at(&self, at: &Path, thing: &Thing) -> io::Result<()> {
        let parent = at.parent().unwrap_or(&self.dir);
        self.step()?;
        let aside = aside(at);
        remove(&aside)?;
        match thing {
            Thing::Absent => remove(at)?,
            Thing::Symlink { target } => {
                fs::create_dir_all(parent)?;
                file_system::create_link(&target.path(), &aside)?;
                self.step()?;
                fs::rename(&aside, at)?;
            }
            Thing::File { content, mode, owner } => {
                fs::create_dir_all(parent)?;
                write_new(&aside, &content.bytes(), *mode, *owner)?;
                file_system::copy_label(at, &aside);
                self.step()?;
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

    /// Removes the temporary file that an interrupted [`Root::put`] may have left.
    pub(crate) fn sweep(&self, path: &str) -> Result<()> {
        let at = aside(&self.at(path));
        remove(&at).map_err(|error| ClientError::from_file_error("removed", &at, &error))
    }

    /// The missing directories above a path, the innermost first.
    pub(crate) fn missing_above(&self, path: &str) -> Vec<String> {
        let above = Path::new(path).ancestors().skip(1);
        let missing = above.map(|dir| dir.to_string_lossy().into_owned());
        missing.take_while(|dir| !self.has(dir)).collect()
    }

    /// Removes a directory, if it is empty.
    pub(crate) fn remove_empty(&self, path: &str) -> Result<()> {
        let at = self.at(path);
        let removed = self.step().and_then(|()| fs::remove_dir(&at));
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
        let at = self.at(path);
        // A symbolic link would show the flag of its target.
        let plain = at.symlink_metadata().is_ok_and(|meta| meta.is_file());
        let flags = plain.then(|| File::open(&at).ok()).flatten();
        flags.is_some_and(|file| permissions::is_immutable(&file))
    }

    /// Counts a step, and fails if a test has set a power failure here.
    pub(crate) fn step(&self) -> io::Result<()> {
        match self.fuse.get() {
            Some(0) => Err(io::Error::other("the power failed")),
            left => {
                self.fuse.set(left.map(|left| left - 1));
                Ok(())
            }
        }
    }
}

fn aside(at: &Path) -> PathBuf {
    let name = at.file_name().unwrap_or_default().to_string_lossy();
    at.with_file_name(format!(".{name}{ASIDE}"))
}

fn read(at: &Path) -> io::Result<Thing> {
    let meta = match at.symlink_metadata() {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            return Ok(Thing::Absent);
        }
        meta => meta?,
    };
    if meta.is_symlink() {
        return Ok(Thing::Symlink { target: Target::of(fs::read_link(at)?) });
    }
    if !meta.is_file() {
        return Err(io::Error::other("it is neither a file nor a symbolic link"));
    }
    let mode = permissions::mode(&meta);
    let owner = Some(permissions::owner(&meta));
    Ok(Thing::File { content: Content::of(file::read(at, TEXT_FILE_BYTES_MAX)?), mode, owner })
}

fn remove(at: &Path) -> io::Result<()> {
    match fs::remove_file(at) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(())
        }
        removed => removed,
    }
}

fn write_new(at: &Path, bytes: &[u8], mode: u32, owner: Option<(u32, u32)>) -> io::Result<()> {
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
    use std::os::unix::fs::symlink;

    use std::os::unix::ffi::OsStringExt;

    use std::ffi::OsString;

    use super::*;

    #[test]
    fn links_survive_the_record_byte_for_byte() {
        let dir = tempfile::tempdir().unwrap();
        let root = Root::new(dir.path());
        for target in [&b"../run/x"[..], b"\xff\xfe/resolv.conf", "ünï".as_bytes()] {
            let target = PathBuf::from(OsString::from_vec(target.to_vec()));
            symlink(&target, root.at("/link")).unwrap();
            let text = serde_json::to_string(&root.read("/link").unwrap()).unwrap();
            root.put("/link", &Thing::Absent).unwrap();
            root.put("/link", &serde_json::from_str(&text).unwrap()).unwrap();
            assert_eq!(fs::read_link(root.at("/link")).unwrap(), target, "{text}");
            root.put("/link", &Thing::Absent).unwrap();
        }
        let older: Thing = serde_json::from_str(r#"{"kind":"symlink","target":"a/b"}"#).unwrap();
        assert_eq!(older, Thing::Symlink { target: Target::Text("a/b".to_owned()) });
    }
}
