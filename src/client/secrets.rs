//! The kinds of secrets, and the search for them in a file.
//!
//! [`SecretKind`] is the one list. A command names a kind in order to print a secret, and `site publish` searches for every kind, so a new
//! kind does not compile until [`shapes`] can recognise it and `tests/changes/secrets.rs` has a sample of it.
//!
//! Most secrets are recognised by their shape, whichever machine has made them. The secrets of this machine are also recognised by their
//! value, because some have no shape of their own.

mod shapes;
#[cfg(test)]
mod tests;

use std::{
    fmt,
    io::{self, Read},
    path::Path,
};

use djdns_base::limits::KIB;
use djdns_datadir::files::{NODE_KEY_FILE, PLAYER_PASSWORD_FILE};

use crate::{Client, SecretText, keys::file::read_text};

/// Bytes that are searched at a time. The beginning of a file, which shows its format, has as many.
pub const SEARCH_CHUNK_BYTES: u64 = 256 * KIB as u64;
/// The shortest text that counts as a secret wherever it stands (choice: a shorter password may be an ordinary word).
const VALUE_BYTES_MIN: usize = 12;

/// Declares the enum together with its list, so that no kind can be missing from the list.
macro_rules! secret_kinds {
    ($($(#[$doc:meta])* $kind:ident = $words:literal,)*) => {
        /// Something that lets its reader act as the user or as her machine. It is displayed as a noun with its article.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum SecretKind {
            $($(#[$doc])* $kind,)*
        }

        impl SecretKind {
            pub const ALL: &[SecretKind] = &[$(SecretKind::$kind),*];
        }

        impl fmt::Display for SecretKind {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(match self {
                    $(SecretKind::$kind => $words,)*
                })
            }
        }
    };
}

secret_kinds! {
    /// With or without keys.
    Backup = "a backup of djdns",
    /// Plain or encrypted.
    IdentityKey = "a key of djdns",
    RecoveryCode = "a recovery code",
    NodeKey = "a node key",
    /// A small file of a data directory, such as the keys of claimed names.
    DataFile = "keys or data of djdns",
    UpdateSecret = "a secret for updates",
    TransferKey = "a key for zone transfers",
    Pass = "a pass for a gateway",
    PlayerPassword = "a password for music players",
    ConsoleAddress = "an address that opens the console",
    /// An ntfy topic, or its access token.
    NoticeAddress = "the address or token for your notices",
    /// A key of TLS, SSH, OpenPGP or age.
    PrivateKey = "a private key",
    /// The login of another web server.
    SitePassword = "a password",
}

impl SecretKind {
    /// Whether a file with this secret may be the only copy of a key. No output replaces such a file.
    pub fn is_key(self) -> bool {
        use SecretKind::*;
        match self {
            Backup | IdentityKey | RecoveryCode | NodeKey | DataFile | TransferKey | PrivateKey => {
                true
            }
            UpdateSecret | Pass | PlayerPassword | ConsoleAddress | NoticeAddress
            | SitePassword => false,
        }
    }
}

/// Finds secrets in files that are not compressed. The default knows only their shapes.
#[derive(Default)]
pub struct SecretSearch {
    values: Vec<(SecretKind, SecretText)>,
}

impl SecretSearch {
    /// A search that also knows the secrets of this machine, as far as this user can read them.
    pub fn for_client(client: &Client) -> SecretSearch {
        let mut search = SecretSearch::default();
        if let Ok(data_dir) = client.data_dir() {
            search.add_file(SecretKind::NodeKey, &data_dir.join(NODE_KEY_FILE));
            search.add_file(SecretKind::PlayerPassword, &data_dir.join(PLAYER_PASSWORD_FILE));
            for (kind, value) in client.features().flat_map(|feature| feature.secrets(&data_dir)) {
                search.add_value(kind, &value);
            }
        }
        if let Some(file) = client.config().ok().and_then(|config| config.transfer.secret_file) {
            search.add_file(SecretKind::TransferKey, &file);
        }

        let notices = client.notice_settings();
        let topic = notices.url.as_deref().and_then(|url| url.split('?').next());
        for value in [topic, notices.token.as_deref()].into_iter().flatten() {
            search.add_value(SecretKind::NoticeAddress, value);
        }
        search
    }

    fn add_file(&mut self, kind: SecretKind, path: &Path) {
        let file = djdns_os::file_system::open_without_blocking(path);
        if let Ok(text) = file.and_then(|mut file| read_text(&mut file)) {
            // A long key in Base64 has several lines.
            self.add_value(kind, text.trim().lines().next().unwrap_or_default());
        }
    }

    fn add_value(&mut self, kind: SecretKind, value: &str) {
        if !value.is_empty() {
            self.values.push((kind, SecretText::new(value.to_owned())));
        }
    }

    /// The secret that a file is as a whole. `name` has no folders, and `head` is the file's beginning.
    pub fn identify_file(name: &str, head: &[u8]) -> Option<SecretKind> {
        SecretKind::ALL.iter().copied().find(|kind| shapes::is_file_of(*kind, name, head))
    }

    /// The first secret anywhere in a file that begins with `chunk`.
    ///
    /// # Errors
    /// If the rest cannot be read.
    pub fn find_in_stream(
        &self,
        chunk: Vec<u8>,
        rest: &mut dyn Read,
    ) -> io::Result<Option<SecretKind>> {
        self.find_kinds(|_| true, chunk, rest)
    }

    /// The first secret in these bytes that [`SecretKind::is_key`].
    pub(crate) fn find_key(&self, bytes: &[u8]) -> Option<SecretKind> {
        self.find_kinds(SecretKind::is_key, bytes.to_vec(), &mut io::empty()).ok()?
    }

    fn find_kinds(
        &self,
        is_wanted: fn(SecretKind) -> bool,
        mut chunk: Vec<u8>,
        rest: &mut dyn Read,
    ) -> io::Result<Option<SecretKind>> {
        // PowerShell writes a command's output as UTF-16.
        let is_utf16 = matches!(chunk[..], [0xff, 0xfe, ..] | [0xfe, 0xff, ..]);
        loop {
            if is_utf16 {
                chunk.retain(|byte| *byte != 0);
            }
            // Pictures and films have hardly any text, so only that is searched.
            let found = if memchr::memchr(0, &chunk).is_some() {
                self.find_in_text(is_wanted, &shapes::extract_strings(&chunk, VALUE_BYTES_MIN))
            } else {
                self.find_in_text(is_wanted, &chunk)
            };
            if found.is_some() {
                return Ok(found);
            }

            // A secret may lie across the border of two chunks.
            chunk.drain(..chunk.len().saturating_sub(2 * shapes::KEY_HEAD_BYTES));
            if rest.take(SEARCH_CHUNK_BYTES).read_to_end(&mut chunk)? == 0 {
                return Ok(None);
            }
        }
    }

    fn find_in_text(&self, is_wanted: fn(SecretKind) -> bool, text: &[u8]) -> Option<SecretKind> {
        let has_value = |value: &str| {
            memchr::memmem::find_iter(text, value).any(|at| {
                value.len() >= VALUE_BYTES_MIN || shapes::follows_word(&text[..at], "password")
            })
        };
        let known = self.values.iter().find(|(kind, value)| is_wanted(*kind) && has_value(value));
        let mut kinds = SecretKind::ALL.iter().copied().filter(|kind| is_wanted(*kind));
        known.map(|(kind, _)| *kind).or_else(|| kinds.find(|kind| shapes::is_in(*kind, text)))
    }
}
