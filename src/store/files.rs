//! The files of a data directory, each with its class.
//!
//! [`table`] and the features declare them. [`ledger`] reads, writes and checks the small files beside the logs, and [`inventory`] remembers
//! which of them exist. Their contents are opaque here.

pub(super) mod inventory;
pub(crate) mod ledger;
mod table;
#[cfg(test)]
mod tests;

use std::{fmt, sync::LazyLock};

use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};

pub(crate) use self::table::*;
use super::atomic_file::{self, Magic};
use crate::{
    hooks::Features,
    id::Id,
    util::{sort::Order as _, text_file},
};

/// The handling of a file that is damaged or missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Class {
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
pub(crate) enum Format {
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
pub(crate) enum Saved {
    Always,
    WithKeys,
    /// As [`Saved::WithKeys`], but it is restored only with `--same-node`.
    SameNode,
    /// Only what was published, added or pinned here.
    Own,
    Never,
}

/// A file, or a kind of files.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Declared {
    /// The path in the data directory. `*` stands for a part of a name, and a final `**` for everything in a directory.
    pub name: &'static str,
    pub class: Class,
    pub format: Format,
    pub saved: Saved,
    pub holds: &'static str,
}

impl Declared {
    /// The files of the core and of all features, by class.
    pub(crate) fn all() -> impl Iterator<Item = &'static Declared> {
        static ALL: LazyLock<Vec<&Declared>> = LazyLock::new(|| {
            let of_features = Features::TABLES.iter().copied().flatten();
            let mut all: Vec<&Declared> = FILES.iter().chain(of_features).collect();
            // Lists of secrets end with the key that matters least.
            all.order_by_key(|file| (file.class as u8, *file == DNS_KEY));
            all
        });
        ALL.iter().copied()
    }

    /// The declaration of a path in the data directory, with `/` between its parts.
    pub(crate) fn of(path: &str) -> Option<&'static Declared> {
        Declared::all().find(|file| {
            let mut patterns = file.name.split('/');
            let mut parts = path.split('/');
            loop {
                match (patterns.next(), parts.next()) {
                    (None, None) | (Some("**"), Some(_)) => return true,
                    (Some(pattern), Some(part)) if matches(pattern, part) => {}
                    _ => return false,
                }
            }
        })
    }

    /// The files that the ledger checks.
    pub(crate) fn checked() -> impl Iterator<Item = &'static Declared> {
        Declared::all().filter(|file| file.format != Format::Own)
    }

    /// Whether these bytes of the whole file have its format.
    pub(crate) fn is_sound(&self, bytes: &[u8]) -> bool {
        let text = || text_file::read(bytes).ok().map(zeroize::Zeroizing::new);
        match self.format {
            Format::Framed(magic) => atomic_file::content(bytes, &magic).is_some(),
            Format::NodeKey => text().is_some_and(|text| {
                text.trim().len() == 64 && HEXLOWER.decode(text.trim().as_bytes()).is_ok()
            }),
            Format::PrivateKey => text().is_some_and(|text| {
                text.contains("-----BEGIN") && text.trim_end().ends_with("PRIVATE KEY-----")
            }),
            Format::Password => text().is_some_and(|text| !text.trim().is_empty()),
            Format::Mail | Format::Own => true,
        }
    }

    /// The hash by which the inventory recognises a key that has no checksum. An editor may change its white space.
    pub(crate) fn fingerprint(&self, bytes: &[u8]) -> Option<Id> {
        matches!(self.format, Format::NodeKey | Format::PrivateKey).then(|| {
            let text = zeroize::Zeroizing::new(text_file::read(bytes).unwrap_or_default());
            Id::hash(&text.split_whitespace().map(str::as_bytes).collect::<Vec<_>>())
        })
    }
}

fn matches(pattern: &str, name: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return pattern == name };
    let Some(name) = name.strip_prefix(start) else { return false };
    (0..=name.len()).filter_map(|at| name.get(at..)).any(|end| matches(rest, end))
}

/// How a file was lost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Loss {
    Damaged,
    Missing,
    /// It has another key than before.
    Changed,
    /// With the system's error.
    Unreadable(String),
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Loss::Damaged => f.write_str("is damaged"),
            Loss::Missing => f.write_str("is missing"),
            Loss::Changed => f.write_str("is damaged or was replaced"),
            Loss::Unreadable(why) => write!(f, "cannot be read ({why})"),
        }
    }
}

/// The action of a check on a file, by its name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FileNotice {
    Rewritten(String, Loss),
    Dropped(String, Loss),
    /// With the system's error.
    NotRepaired(String, String),
}

/// A secret or a choice that is lost, until the user repairs or resets it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LostFile {
    pub file: &'static Declared,
    pub loss: Loss,
    /// The [`Declared::fingerprint`] of the lost key.
    pub fingerprint: Option<Id>,
}

impl LostFile {
    /// The loss in one line.
    pub(crate) fn title(&self) -> String {
        format!("the file `{}` {}: it held {}", self.file.name, self.loss, self.file.holds)
    }
}

/// The files that features declare. Implemented by [`Features`].
pub(crate) trait FileHooks {
    /// The files of each feature.
    const TABLES: &[&[Declared]];
    /// The file of the released `StateFile::Keeps`.
    const KEEPS: &Declared;
    /// A file that mere visits to sites create.
    const SITE_VERSIONS: &Declared;
}
