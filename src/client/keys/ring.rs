//! The directory of a user's key files, which only the user may read (P4).

use std::{
    fs::{self, File},
    io::{self, Write},
    path::{Path, PathBuf},
};

use djdns_api::text::truncate_with_length;
use djdns_base::{
    key::PublicKey,
    util::{
        message::{Step, message, step},
        sort::CompactSort,
    },
};
use djdns_os::{
    file_names, file_system, pending_file::PendingFile, permissions, platform::Platform,
};
use zeroize::Zeroizing;

use super::{
    file::{self, KeyFile, KeyFileError},
    known::KnownKeys,
    name::{NAME_CHARS_MAX, is_valid_key_name},
    recovery,
};
use crate::{Client, ClientError, Result};

const EXTENSION: &str = "key";

/// The key files of a user.
pub struct Keyring {
    dir: PathBuf,
    /// Reaches the node, to choose the advice about a missing key.
    client: Client,
}

/// A key and its file.
pub struct StoredKey {
    pub name: String,
    pub path: PathBuf,
    pub file: KeyFile,
}

impl Keyring {
    /// Opens the key directory of this user, which need not exist yet.
    ///
    /// # Errors
    /// When it is inside the data directory, where identity keys must not be (P4).
    pub fn open(client: &Client) -> Result<Keyring> {
        let dir = client.key_dir()?;
        // A user without a home may have no data directory.
        let data = client.data_dir().ok().and_then(|data| data.canonicalize().ok());
        let real = dir.canonicalize().unwrap_or_else(|_| dir.clone());
        if data.is_some_and(|data| real.starts_with(data)) {
            return Err(ClientError::refused(
                message!("the key directory {} is inside the data directory", dir.display())
                    .cause("The daemon could read your keys there")
                    .step("Set $DJDNS_KEYS to another directory")
                    .joined(". "),
            ));
        }
        Ok(Keyring { dir, client: client.new_sharing_connection() })
    }

    #[cfg(test)]
    fn at(dir: &Path) -> Keyring {
        let client = Client::new(
            djdns_base::features::FeatureList::EMPTY,
            crate::Options::default().data_dir(dir.join("data")),
        );
        Keyring { dir: dir.join("keys"), client }
    }

    /// All usable keys, sorted by name, and the errors of the other key files.
    ///
    /// # Errors
    /// When the directory cannot be read.
    pub fn load_all(&self) -> Result<(Vec<StoredKey>, Vec<ClientError>)> {
        let mut keys = Vec::new();
        let mut errors = Vec::new();
        for name in self.names()? {
            match self.get(&name) {
                Ok(key) => keys.push(key),
                Err(error) => errors.push(error),
            }
        }
        Ok((keys, errors))
    }

    /// The names of all keys, sorted.
    ///
    /// # Errors
    /// When the directory cannot be read.
    pub fn names(&self) -> Result<Vec<String>> {
        let listed = match fs::read_dir(&self.dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            listed => listed.and_then(Iterator::collect::<io::Result<Vec<_>>>),
        };
        let files =
            listed.map_err(|error| ClientError::from_file_error("read", &self.dir, &error))?;
        let name = |file: &fs::DirEntry| {
            let path = file.path();
            let name = path.file_stem()?.to_str()?.to_owned();
            (path.extension()? == EXTENSION && check_name(&name).is_ok()).then_some(name)
        };
        let mut names: Vec<String> = files.iter().filter_map(name).collect();
        names.sort_compact();
        Ok(names)
    }

    /// The key of this name, if there is one.
    ///
    /// # Errors
    /// When its file cannot be read, or may be read by others.
    pub fn find(&self, name: &str) -> Result<Option<StoredKey>> {
        if check_name(name).is_err() || check_file_name(Platform::CURRENT, name).is_err() {
            return Ok(None);
        }
        // macOS and Windows would open `ann.key` for `Ann`, which may be the name of another person.
        if self.names().is_ok_and(|names| names.iter().all(|own| own != name)) {
            return Ok(None);
        }
        let path = self.path(name);
        let Some(text) = read_secret(&path)? else { return Ok(None) };
        let file = KeyFile::parse(&text).map_err(|refusal| damaged_file_error(&path, &refusal))?;
        Ok(Some(StoredKey { name: name.to_owned(), path, file }))
    }

    /// The key of this name.
    ///
    /// # Errors
    /// That there is none, or as [`Keyring::find`].
    pub fn get(&self, name: &str) -> Result<StoredKey> {
        self.find(name)?.ok_or_else(|| self.missing_key_error(Some(name)))
    }

    /// The error for a missing key with this name, or for having no key at all.
    pub fn missing_key_error(&self, name: Option<&str>) -> ClientError {
        let own: Vec<PublicKey> =
            self.load_all().unwrap_or_default().0.iter().map(|key| key.file.public()).collect();
        let is_elsewhere =
            recovery::is_key_elsewhere(&mut self.client.new_sharing_connection(), &own);
        ClientError::NoKey { name: name.map(str::to_owned), is_elsewhere }
    }

    /// The only key there is. `how` explains how to choose one of several.
    ///
    /// # Errors
    /// That there is none, or more than one.
    pub(crate) fn sole_key(&self, how: Step) -> Result<StoredKey> {
        match &self.names()?[..] {
            [] => Err(self.missing_key_error(None)),
            [name] => self.get(name),
            names => Err(ClientError::refused(
                message!("you have several keys: {}", names.join(", ")).step(how).joined(". "),
            )),
        }
    }

    /// The key with this public half.
    ///
    /// # Errors
    /// As [`Keyring::load_all`]; and when no usable file has the key, but a damaged one may have it.
    pub fn find_by_public_key(&self, public: &PublicKey) -> Result<Option<StoredKey>> {
        let (keys, errors) = self.load_all()?;
        let found = keys.into_iter().find(|key| key.file.public() == *public);
        match (found, errors.into_iter().next()) {
            (None, Some(error)) => Err(error),
            (found, _) => Ok(found),
        }
    }

    /// Saves a key under a new name.
    ///
    /// # Errors
    /// When the name is taken or invalid, or the file cannot be written.
    pub fn add(&self, name: &str, file: KeyFile) -> Result<StoredKey> {
        check_name(name)?;
        check_file_name(Platform::CURRENT, name)?;
        let made = permissions::create_private_dirs(&self.dir);
        made.map_err(|error| ClientError::from_file_error("made", &self.dir, &error))?;
        let path = self.path(name);
        write_secret(&path, &file.to_text()).map_err(|error| match error.kind() {
            io::ErrorKind::AlreadyExists => self.name_taken_error(name),
            _ => ClientError::from_file_error("written", &path, &error),
        })?;
        self.known_keys();
        Ok(StoredKey { name: name.to_owned(), path, file })
    }

    /// The keys that this machine has or had. Keys that are new here are remembered from now on.
    pub(crate) fn known_keys(&self) -> KnownKeys {
        KnownKeys::load_and_update(&self.dir)
    }

    /// Whether a new key can have this name. The file system decides whether case counts.
    pub(crate) fn is_name_available(&self, name: &str) -> bool {
        check_file_name(Platform::CURRENT, name).is_ok()
            && self.path(name).symlink_metadata().is_err()
    }

    /// `wanted`, or else that name with the first number that makes it free.
    pub(crate) fn find_available_name(&self, wanted: &str) -> String {
        let wanted: String = wanted.chars().take(NAME_CHARS_MAX - 3).collect();
        let mut names =
            std::iter::once(wanted.clone()).chain((2..100).map(|n| format!("{wanted}-{n}")));
        names.find(|name| self.is_name_available(name)).unwrap_or_else(|| wanted.clone())
    }

    /// Gives a key another name, which has to be free.
    pub fn rename(&self, key: &StoredKey, name: &str) -> Result<()> {
        check_name(name)?;
        self.move_file(key, &self.path(name))
    }

    /// Takes a key out of use. Its file stays in the directory, with another ending.
    pub(crate) fn archive_key(&self, key: &StoredKey) -> Result<()> {
        self.move_file(key, &self.archived_key_path(&key.name, &key.file.public()))
    }

    /// Stores a key from a backup as [set aside](Keyring::archive_key), unless this machine has it already.
    pub(crate) fn add_archived_key(&self, name: &str, file: &KeyFile) -> Result<()> {
        check_name(name)?;
        let public = file.public();
        if self.find_archived_key(&public).is_some() || self.find_by_public_key(&public)?.is_some()
        {
            return Ok(());
        }

        let made = permissions::create_private_dirs(&self.dir);
        made.map_err(|error| ClientError::from_file_error("made", &self.dir, &error))?;

        let path = self.archived_key_path(name, &public);
        write_secret(&path, &file.to_text())
            .map_err(|error| ClientError::from_file_error("written", &path, &error))
    }

    fn archived_key_path(&self, name: &str, public: &PublicKey) -> PathBuf {
        self.dir.join(format!("{name}.{}.replaced", public.short_form()))
    }

    /// A key that was [set aside](Keyring::archive_key), if its file is still usable.
    pub(crate) fn find_archived_key(&self, public: &PublicKey) -> Option<StoredKey> {
        let ending = format!(".{}.replaced", public.short_form());

        fs::read_dir(&self.dir).ok()?.flatten().find_map(|entry| {
            let name = entry.file_name().to_str()?.strip_suffix(&ending)?.to_owned();
            let file = KeyFile::parse(&read_secret(&entry.path()).ok()??).ok()?;
            (file.public() == *public).then(|| StoredKey { name, path: entry.path(), file })
        })
    }

    fn move_file(&self, key: &StoredKey, to: &Path) -> Result<()> {
        // The old name may remain as a hard link.
        let unlink =
            |()| if key.path.exists() { file_system::remove_file(&key.path) } else { Ok(()) };
        let moved = file_system::rename_new(&key.path, to)
            .and_then(unlink)
            .and_then(|()| file_system::sync_dir(&self.dir));
        moved.map_err(|error| ClientError::from_file_error("renamed", &key.path, &error))?;
        self.known_keys();
        Ok(())
    }

    /// The error for a name whose file exists, perhaps in another case.
    fn name_taken_error(&self, name: &str) -> ClientError {
        let names = self.names().unwrap_or_default();
        let similar = names.iter().filter(|own| own.eq_ignore_ascii_case(name));
        let name = similar.min_by_key(|own| *own != name).map_or(name, String::as_str);
        ClientError::refused(
            message!("you already have a key `{name}`")
                .cause(format!("Its file is {}", self.path(name).display()))
                .step("Choose another name")
                .joined(". "),
        )
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.join(format!("{name}.{EXTENSION}"))
    }
}

/// Checks that a name is a valid file name and does not look like a key.
///
/// # Errors
/// A usage error.
pub(crate) fn check_name(name: &str) -> Result<()> {
    if !is_valid_key_name(name) {
        let shown = truncate_with_length(name.to_owned(), NAME_CHARS_MAX);
        return Err(ClientError::invalid(
            message!("`{shown}` cannot be the name of a key")
                .step(format!("Use up to {NAME_CHARS_MAX} letters, digits, `.`, `_` and `-`")),
        ));
    }
    Ok(())
}

/// Checks that a system can store the file of a key with this valid name.
fn check_file_name(platform: Platform, name: &str) -> Result<()> {
    match file_names::refusal(platform, &format!("{name}.{EXTENSION}")) {
        None => Ok(()),
        Some(reason) => Err(ClientError::invalid(
            message!("`{name}` cannot be the name of a key")
                .cause(reason)
                .step("Choose another name")
                .joined(". "),
        )),
    }
}

/// Writes a new file that only its owner can read.
///
/// Never replaces a file. The file appears complete or not at all, and is synced when this returns.
///
/// # Errors
/// `AlreadyExists`, or what the file system says.
pub(crate) fn write_secret(path: &Path, text: &str) -> io::Result<()> {
    if path.is_dir() {
        return Err(io::Error::new(io::ErrorKind::AlreadyExists, "it is a directory"));
    }
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    if let Some(reason) = file_names::refusal(Platform::CURRENT, &name) {
        return Err(io::Error::new(io::ErrorKind::InvalidFilename, reason));
    }

    let mut file = PendingFile::begin_secret(path)?;
    file.write_all(text.as_bytes())?;
    file.finish_new()
}

/// Reads a secret file; `None` if it does not exist.
fn read_secret(path: &Path) -> Result<Option<Zeroizing<String>>> {
    let mut file = match File::open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        opened => opened.map_err(|error| ClientError::from_file_error("read", path, &error))?,
    };
    let meta =
        file.metadata().map_err(|error| ClientError::from_file_error("read", path, &error))?;
    if !permissions::is_private(path) && permissions::has_modes(path) {
        return Err(ClientError::refused(
            message!(
                "other users can read the key file {}{}",
                path.display(),
                permissions::mode_note(permissions::mode(&meta))
            )
            .step(step!("Run ").and(permissions::private_step(path)))
            .step("If the key may have been copied, replace it with a new key"),
        ));
    }
    let text = file::read_text(&mut file).map_err(|error| match error.kind() {
        io::ErrorKind::InvalidData => damaged_file_error(path, &KeyFileError::NotAKeyFile),
        _ => ClientError::from_file_error("read", path, &error),
    })?;
    Ok(Some(text))
}

fn damaged_file_error(path: &Path, refusal: &KeyFileError) -> ClientError {
    ClientError::refused(
        message!("the key file {} is damaged: {refusal}", path.display())
            .step("Restore it from a copy, or move it out of the key directory"),
    )
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    fn key(n: u8) -> KeyFile {
        KeyFile::plain(&SecretKey::from_seed(&[n; 32]))
    }

    fn said<T>(outcome: Result<T>) -> String {
        outcome.err().map_or_default(|error| error.to_string())
    }

    #[test]
    fn a_key_file_is_private_and_never_replaced() {
        let dir = tempfile::tempdir().unwrap();
        let ring = Keyring::at(dir.path());
        assert!(ring.load_all().unwrap().0.is_empty());
        let stored = ring.add("alice", key(1)).unwrap();
        assert!(permissions::is_private(&stored.path) && permissions::is_private(&ring.dir));
        assert_eq!(ring.get("alice").unwrap().file.public(), key(1).public());
        assert!(said(ring.add("alice", key(2))).contains("already"));
        assert_eq!(ring.get("alice").unwrap().file.public(), key(1).public());
        assert_eq!(fs::read_dir(&ring.dir).unwrap().count(), 3, "the key, its list and the lock");
        assert!(ring.find("Alice").unwrap().is_none());
        permissions::make_public(&stored.path).unwrap();
        assert!(
            said(ring.get("alice")).contains(&permissions::private_step(&stored.path).to_text())
        );
    }

    #[test]
    fn windows_has_no_key_named_like_a_device() {
        assert!(said(check_file_name(Platform::Windows, "Con.2")).contains("`Con` for a device"));
        assert!(check_file_name(Platform::Windows, "conny.").is_ok());
        assert!(check_file_name(Platform::Linux, "con").is_ok());
    }

    #[test]
    #[cfg(unix)]
    fn a_key_file_that_others_can_read_is_refused() {
        use std::os::unix::fs::PermissionsExt;

        let dir = tempfile::tempdir().unwrap();
        let ring = Keyring::at(dir.path());
        let path = ring.add("alice", key(1)).unwrap().path;
        for mode in [0o640, 0o604, 0o620, 0o601] {
            fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
            let message = said(ring.get("alice"));
            assert!(message.contains(&format!("chmod 600 {}", path.display())), "{message}");
        }
        fs::set_permissions(&path, fs::Permissions::from_mode(0o400)).unwrap();
        assert!(ring.get("alice").is_ok());
    }

    #[test]
    fn the_only_key_is_the_default() {
        let dir = tempfile::tempdir().unwrap();
        let ring = Keyring::at(dir.path());
        assert!(said(ring.sole_key("say which".into())).contains("djdns key new"));
        ring.add("bob", key(2)).unwrap();
        assert_eq!(ring.sole_key("say which".into()).unwrap().name, "bob");
        ring.add("alice", key(1)).unwrap();
        assert!(said(ring.sole_key("say which".into())).contains("alice, bob"));
        assert_eq!(ring.find_by_public_key(&key(1).public()).unwrap().unwrap().name, "alice");
        assert!(ring.find_by_public_key(&key(3).public()).unwrap().is_none());
    }

    #[test]
    fn a_damaged_key_file_does_not_hide_other_keys() {
        let dir = tempfile::tempdir().unwrap();
        let ring = Keyring::at(dir.path());
        ring.add("alice", key(1)).unwrap();
        let path = ring.add("bob", key(2)).unwrap().path;
        for text in [&b""[..], b"djdns-key 1\npublic ", b"\xff\xfe"] {
            fs::write(&path, text).unwrap();
            let (keys, errors) = ring.load_all().unwrap();
            assert_eq!(keys.iter().map(|key| &*key.name).collect::<Vec<_>>(), ["alice"]);
            let said: Vec<String> =
                errors.into_iter().map(|error| said::<()>(Err(error))).collect();
            let [said] = &said[..] else { panic!("{said:?}") };
            assert!(said.contains(&format!("{} is damaged", path.display())), "{said}");
            assert_eq!(ring.find_by_public_key(&key(1).public()).unwrap().unwrap().name, "alice");
            assert!(
                ring.find_by_public_key(&key(2).public()).is_err(),
                "it may be in the damaged file"
            );
        }
    }

    #[test]
    fn a_key_name_is_a_plain_word() {
        let public = key(1).public();
        let check = |name: &str, expect: bool| {
            assert_eq!(check_name(name).is_ok(), expect, "{name}");
        };
        check("alice", true);
        check("a.b_c-2", true);
        check(&"a".repeat(NAME_CHARS_MAX), true);
        check(&"a".repeat(NAME_CHARS_MAX + 1), false);
        check("", false);
        check("../alice", false);
        check(".alice", false);
        check("-o", false);
        check("demo:alice", false);
        check(&public.short_form(), false);
    }
}
