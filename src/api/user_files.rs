//! Names the user's files in the key directory, beside the keys. The store's table declares them.
//!
//! Damage to these files is noticed, but a deletion only for `retired`. A restore adds the backup's names for people to the existing names,
//! and replaces no intact file. Restored options for notices take effect at the next `djdns autostart`.

use djdns_store::files::{BackupPolicy, FileClass, FileSpec, beside_keys};

use crate::limits::TEXT_FILE_BYTES_MAX;

/// The folder of the watcher's files.
pub const NOTICES_DIR: &str = "notices";
/// The file whose lock a command holds while it changes one of these files.
pub const LOCK_FILE: &str = "djdns.lock";
/// Ends the name under which a damaged file is kept after it was replaced.
pub const DAMAGED_SUFFIX: &str = ".damaged";

/// A file in the key directory that is not a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UserFile {
    /// The names that the user gave to other people's keys.
    People,
    /// The identity keys that this machine has had.
    KnownKeys,
    /// Requests to join whose pages are not hosted yet.
    Joining,
    /// The loans that newcomers have chosen, until their first presence.
    Loans,
    /// The keys that have a copy, or are being replaced.
    Recovery,
    /// The replaced keys, and which of their machines were stolen.
    Retired,
    /// An empty file that shows that [`UserFile::Retired`] has to exist.
    RetiredMark,
    /// The user's settings in each page, for a merge with another machine's settings.
    Presences,
    /// The proposed removals after which the member's grants are to be ended.
    Removals,
    /// The notices that the user dismissed in the console.
    Dismissed,
    /// The requests of owners that the watcher has approved, for its limits.
    Approvals,
    /// The height up to which the user has seen the changes of each club.
    Seen,
    /// The version of a site that each folder last equalled.
    Folders,
    /// Where notices go after the start at login.
    NoticeSettings,
    /// The notices that a channel has sent, by the first bytes of the channel's hash.
    SentNotices([u8; 4]),
}

impl UserFile {
    /// All files with a fixed name.
    pub const FIXED: [UserFile; 14] = [
        UserFile::People,
        UserFile::KnownKeys,
        UserFile::Joining,
        UserFile::Loans,
        UserFile::Recovery,
        UserFile::Retired,
        UserFile::RetiredMark,
        UserFile::Presences,
        UserFile::Removals,
        UserFile::Dismissed,
        UserFile::Approvals,
        UserFile::Seen,
        UserFile::Folders,
        UserFile::NoticeSettings,
    ];

    /// Its row in the store's table.
    pub fn file_spec(self) -> &'static FileSpec {
        let row = UserFile::FIXED.iter().position(|file| *file == self);
        &beside_keys::FILES[row.unwrap_or(UserFile::FIXED.len())]
    }

    /// Its path in the key directory, and in a backup.
    pub fn name(self) -> String {
        let name = self.file_spec().name;
        match self {
            UserFile::SentNotices(hash) => {
                name.replace('*', &format!("{:08x}", u32::from_be_bytes(hash)))
            }
            _ => name.to_owned(),
        }
    }

    /// The file with exactly this [`UserFile::name`].
    pub fn from_name(name: &str) -> Option<UserFile> {
        let hash = name.rsplit_once('-').and_then(|(_, hash)| u32::from_str_radix(hash, 16).ok());
        let sent = hash.map(|hash| UserFile::SentNotices(hash.to_be_bytes()));
        UserFile::FIXED.into_iter().chain(sent).find(|file| file.name() == name)
    }

    /// A longer file is damaged (choice: more than the most rows of the file, or than a command line).
    pub fn bytes_max(self) -> u64 {
        match self {
            UserFile::People | UserFile::Recovery | UserFile::Retired => TEXT_FILE_BYTES_MAX,
            UserFile::SentNotices(_) => 8 << 20,
            _ => 1 << 20,
        }
    }

    /// Whether a loss only repeats notices or a merge. A damaged cache is overwritten, and other damaged files are kept.
    pub fn is_cache(self) -> bool {
        self.file_spec().class == FileClass::Cache
    }

    /// Whether backups have the file. Another machine has not lost the keys of this machine.
    pub fn is_backed_up(self) -> bool {
        self.file_spec().saved != BackupPolicy::Never
    }

    /// Whether its loss is listed by a repair, which can take it from a backup.
    pub fn is_repairable(self) -> bool {
        self.is_backed_up() && !self.is_cache()
    }

    /// Whether only a backup with keys has the file. Anyone who knows the address of an ntfy topic can read its notices.
    pub fn is_secret(self) -> bool {
        self.file_spec().saved == BackupPolicy::WithKeys
    }
}
