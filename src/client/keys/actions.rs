//! Creates, lists, names, imports and exports keys.

use std::{
    io::Read,
    path::{Path, PathBuf},
};

use djdns_base::{
    key::{PublicKey, SecretKey},
    util::message::message,
};
use djdns_os::random;
use zeroize::Zeroizing;

use super::{
    copies,
    file::{self, KeyFile},
    people::AddressBook,
    ring::{self, Keyring, StoredKey},
};
use crate::{Client, ClientError, Passphrase, Result, signing};

/// An identity key of this user, without its secret.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Identity {
    /// Its name on this machine.
    pub name: String,
    /// The public key, which can be shared.
    pub key: PublicKey,
    /// Whether a passphrase protects the key file.
    pub is_encrypted: bool,
    /// The key file, which contains the secret.
    pub file: PathBuf,
}

impl Identity {
    pub(crate) fn from_stored_key(stored: StoredKey) -> Identity {
        let StoredKey { name, path, file } = stored;
        Identity { name, key: file.public(), is_encrypted: file.is_encrypted(), file: path }
    }
}

/// Supplies the passphrase for a key that is about to be saved, once nothing else prevents saving it.
pub(crate) type PassphraseProvider<'a> = &'a mut dyn FnMut() -> Result<Option<Passphrase>>;

/// Text that is erased from memory when it is dropped.
pub type SecretText = Zeroizing<String>;

impl Client {
    /// Returns the user's identity keys, sorted by name. An unusable key file is skipped with a warning.
    pub fn keys(&self) -> Result<Vec<Identity>> {
        let (keys, mut errors) = Keyring::open(self)?.load_all()?;
        let failure = if keys.is_empty() { errors.pop() } else { None };
        for error in &errors {
            self.warn(error.message());
        }
        failure.map_or_else(|| Ok(keys.into_iter().map(Identity::from_stored_key).collect()), Err)
    }

    /// Returns the identity key with this name, or the user's only key.
    pub fn key(&self, name: Option<&str>) -> Result<Identity> {
        let ring = Keyring::open(self)?;
        name.map_or_else(
            || ring.sole_key("Give the name of the key to show".into()),
            |name| ring.get(name),
        )
        .map(Identity::from_stored_key)
    }

    /// Creates an identity key. With a passphrase, its file is encrypted.
    pub fn new_key(&self, name: &str, mut passphrase: Option<Passphrase>) -> Result<Identity> {
        self.new_key_with_passphrase(name, &mut || Ok(passphrase.take()))
    }

    pub fn new_key_with_passphrase(
        &self,
        name: &str,
        passphrase: PassphraseProvider,
    ) -> Result<Identity> {
        let ring = Keyring::open(self)?;
        ring::check_name(name)?;
        let key = KeyFile::plain(&SecretKey::from_seed(&random::bytes()));
        self.save_key(&ring, name, key, passphrase)
    }

    /// Imports a key that [`Client::export_key`] exported. The text may be wrapped or quoted, as in an email.
    pub fn import_key(
        &self,
        name: &str,
        input: &mut dyn Read,
        mut passphrase: Option<Passphrase>,
    ) -> Result<Identity> {
        self.import_key_with_passphrase(name, Path::new("the input"), input, &mut || {
            Ok(passphrase.take())
        })
    }

    /// As [`Client::import_key`]. `source` names the input in errors.
    pub fn import_key_with_passphrase(
        &self,
        name: &str,
        source: &Path,
        input: &mut dyn Read,
        passphrase: PassphraseProvider,
    ) -> Result<Identity> {
        let ring = Keyring::open(self)?;
        ring::check_name(name)?;
        let text =
            file::read_text(input).map_err(|e| ClientError::from_file_error("read", source, &e))?;
        let key = KeyFile::parse_lenient(&text)
            .map_err(|refusal| ClientError::refused(format!("{}: {refusal}", source.display())))?;
        self.save_key(&ring, name, key, passphrase)
            .inspect(|key| copies::stop_reminding(self, key.key))
    }

    pub(crate) fn save_key(
        &self,
        ring: &Keyring,
        name: &str,
        mut key: KeyFile,
        passphrase: PassphraseProvider,
    ) -> Result<Identity> {
        AddressBook::open(self)?.check_name_available(name, &key.public())?;
        if !key.is_encrypted()
            && let Some(phrase) = passphrase()?
        {
            if phrase.is_empty() {
                return Err(ClientError::refused("the passphrase is empty. No key was saved"));
            }
            key = key.encrypt(&phrase, &random::bytes(), &random::bytes());
        }
        let stored = ring.add(name, key)?;
        let mut daemon = self.factory().create();
        if daemon.daemon_runs().unwrap_or(false) {
            daemon.send_own_keys_to_node();
        }
        Ok(Identity::from_stored_key(stored))
    }

    /// Returns the text of a key file, including the secret. An encrypted key stays encrypted.
    pub fn export_key(&self, name: &str) -> Result<SecretText> {
        let file = Keyring::open(self)?.get(name)?.file;
        copies::stop_reminding(self, file.public());
        Ok(file.to_text())
    }

    /// Writes a key, including the secret, to a new file that only the user can read.
    pub fn export_key_to(&self, name: &str, path: &Path) -> Result<()> {
        let text = self.export_key(name)?;
        ring::write_secret(path, &text)
            .map_err(|e| ClientError::from_file_error("written", path, &e))
    }

    /// Returns the names that the user has given to other people's keys.
    pub fn key_names(&self) -> Result<Vec<(PublicKey, String)>> {
        Ok(AddressBook::open(self)?.rows)
    }

    /// Names another person's key, and returns the key. The name then works wherever a key is expected.
    pub fn name_key(&mut self, name: &str, key: &str) -> Result<PublicKey> {
        let ring = Keyring::open(self)?;
        let mut people = AddressBook::open(self)?;
        let key = signing::resolve_public_key(self, key)?;
        if ring.find(name)?.is_some_and(|own| own.file.public() != key) {
            return Err(ClientError::refused(
                message!("`{name}` is the name of one of your own keys")
                    .step("Choose another name")
                    .joined(". "),
            ));
        }
        people.set_name(key, name)?;
        copies::update_recovery_state(self, |state| {
            state.admitted.retain(|(friend, _)| *friend != key);
        });
        Ok(key)
    }

    /// Removes a name that [`Client::name_key`] gave, and returns its key.
    pub fn forget_key_name(&self, name: &str) -> Result<PublicKey> {
        AddressBook::open(self)?.forget(name)
    }
}
