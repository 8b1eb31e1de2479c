//! The files of a data directory, each with its class.
//!
//! [`table`] declares them. [`ledger`] reads, writes and checks the small files beside the logs, and [`inventory`] remembers
//! which of them exist. Their contents are opaque here.
//!
//! A lost secret is never replaced by an older copy unasked, because that copy could have a secret that the user has revoked. The deletion
//! of a stored request or of the vote journal is not noticed.

pub(super) mod inventory;
pub mod ledger;
pub mod loss;
pub(super) mod spare;
mod table;
#[cfg(test)]
mod tests;

use std::{fmt, sync::LazyLock};

use data_encoding::HEXLOWER;
use djdns_base::{id::Id, util::text_file};
use serde::{Deserialize, Serialize};

pub use self::table::*;
use super::atomic_file::{self, Magic};

/// The handling of a file that is damaged or missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileClass {
    /// The file stays as it is, and its feature stops. No older copy is used unasked: it could revive a revoked secret.
    Secret,
    /// The file is set aside. What it permitted stays closed, and everything else runs.
    Choice,
    /// The file is rebuilt.
    Cache,
    /// Pages and content, which have checks of their own, and which peers can supply.
    Data,
    /// Nothing depends on the file.
    Other,
}

/// How damage is recognised.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileFormat {
    /// These first bytes, a hash, and the content.
    Framed(Magic),
    /// 64 hexadecimal digits. The inventory has their hash.
    NodeKey,
    /// A key in PEM. The inventory has its hash.
    PrivateKey,
    /// A line of text, which the user may edit.
    Password,
    /// A log, which is checked when it is opened. The ledger only notices that it is missing.
    Mail,
    /// The module that owns the file checks it.
    Own,
}

/// Which backups have a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BackupPolicy {
    Always,
    WithKeys,
    /// As [`BackupPolicy::WithKeys`], but it is restored only with `--same-node`.
    SameNode,
    /// Only what was published, added or pinned here.
    Own,
    Never,
}

/// A file, or a kind of files.
#[derive(Debug, PartialEq, Eq)]
pub struct FileSpec {
    /// The path in the data directory. `*` stands for a part of a name, and a final `**` for everything in a directory.
    pub name: &'static str,
    pub class: FileClass,
    pub format: FileFormat,
    pub saved: BackupPolicy,
    pub holds: &'static str,
}

impl FileSpec {
    /// All files, by class.
    pub fn all() -> impl Iterator<Item = &'static FileSpec> {
        static ALL: LazyLock<Vec<&FileSpec>> = LazyLock::new(|| {
            let mut all: Vec<&FileSpec> = FILES.iter().collect();
            // Lists of secrets end with the key that matters least.
            all.sort_by_key(|file| (file.class as u8, *file == DNS_KEY));
            all
        });
        ALL.iter().copied()
    }

    /// The declaration of a path in the data directory, with `/` between its parts.
    pub fn for_path(path: &str) -> Option<&'static FileSpec> {
        FileSpec::all().find(|file| {
            let mut patterns = file.name.split('/');
            let mut parts = path.split('/');
            loop {
                match (patterns.next(), parts.next()) {
                    (None, None) | (Some("**"), Some(_)) => return true,
                    (Some(pattern), Some(part)) if matches_name_pattern(pattern, part) => {}
                    _ => return false,
                }
            }
        })
    }

    /// The files that the ledger checks.
    pub fn all_checked() -> impl Iterator<Item = &'static FileSpec> {
        FileSpec::all().filter(|file| file.format != FileFormat::Own)
    }

    /// Whether these bytes of the whole file have its format.
    pub fn has_valid_format(&self, bytes: &[u8]) -> bool {
        let text = || text_file::read(bytes).ok().map(zeroize::Zeroizing::new);
        match self.format {
            FileFormat::Framed(magic) => {
                atomic_file::verify_and_strip_header(bytes, &magic).is_some()
            }
            FileFormat::NodeKey => text().is_some_and(|text| {
                text.trim().len() == 64 && HEXLOWER.decode(text.trim().as_bytes()).is_ok()
            }),
            FileFormat::PrivateKey => text().is_some_and(|text| {
                text.contains("-----BEGIN") && text.trim_end().ends_with("PRIVATE KEY-----")
            }),
            FileFormat::Password => text().is_some_and(|text| !text.trim().is_empty()),
            FileFormat::Mail | FileFormat::Own => true,
        }
    }

    /// The hash by which the inventory recognises a key that has no checksum. An editor may change its white space.
    pub fn fingerprint(&self, bytes: &[u8]) -> Option<Id> {
        matches!(self.format, FileFormat::NodeKey | FileFormat::PrivateKey).then(|| {
            let text = zeroize::Zeroizing::new(text_file::read(bytes).unwrap_or_default());
            Id::hash(&text.split_whitespace().map(str::as_bytes).collect::<Vec<_>>())
        })
    }
}

fn matches_name_pattern(pattern: &str, name: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return pattern == name };
    let Some(name) = name.strip_prefix(start) else { return false };
    (0..=name.len()).filter_map(|at| name.get(at..)).any(|end| matches_name_pattern(rest, end))
}

/// How a file was lost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FileLossKind {
    Damaged,
    Missing,
    /// It has another key than before.
    Changed,
    /// With the system's error.
    Unreadable(String),
}

impl fmt::Display for FileLossKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FileLossKind::Damaged => f.write_str("is damaged"),
            FileLossKind::Missing => f.write_str("is missing"),
            FileLossKind::Changed => f.write_str("is damaged or was replaced"),
            FileLossKind::Unreadable(why) => write!(f, "cannot be read ({why})"),
        }
    }
}

/// The action of a check on a file, by its name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FileNotice {
    Rewritten(String, FileLossKind),
    Dropped(String, FileLossKind),
    /// With the system's error.
    NotRepaired(String, String),
}

/// A secret or a choice that is lost, until the user repairs or resets it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostFile {
    pub file: &'static FileSpec,
    pub loss: FileLossKind,
    /// The [`FileSpec::fingerprint`] of the lost key.
    pub fingerprint: Option<Id>,
}

impl LostFile {
    /// The loss in one line.
    pub fn title(&self) -> String {
        format!("the file `{}` {}: it held {}", self.file.name, self.loss, self.file.holds)
    }
}
