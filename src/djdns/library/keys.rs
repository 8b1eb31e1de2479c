//! The documented methods for keys.

use std::{io::Read, path::Path};

use super::Client;
use crate::client::{
    ClientError, Identity, Name, Passphrase, PublicKey, RecoveryCode, ReplacedKey, Result,
    SecretText,
};

impl Client {
    /// Returns the user's identity keys, sorted by name. An unusable key file is skipped with a warning.
    ///
    /// # Errors
    /// If the key directory cannot be read, or none of its key files is usable.
    pub fn keys(&self) -> Result<Vec<Identity>> {
        self.0.keys().map_err(ClientError::into_variant)
    }

    /// Returns the identity key with this name, or the user's only key.
    ///
    /// # Errors
    /// If there is no such key, or there are several keys and no name is given.
    pub fn key(&self, name: Option<&str>) -> Result<Identity> {
        self.0.key(name).map_err(ClientError::into_variant)
    }

    /// Creates an identity key. With a passphrase, its file is encrypted.
    ///
    /// # Errors
    /// If the name is invalid or taken, the passphrase is empty, or the file cannot be written.
    pub fn new_key(&self, name: &str, passphrase: Option<Passphrase>) -> Result<Identity> {
        self.0.new_key(name, passphrase).map_err(ClientError::into_variant)
    }

    /// Imports a key that [`Client::export_key`] exported. The text may be wrapped or quoted, as in an email.
    ///
    /// The passphrase encrypts the key, unless it is already encrypted.
    ///
    /// # Errors
    /// If the input contains no key; otherwise as [`Client::new_key`].
    pub fn import_key(
        &self,
        name: &str,
        input: &mut dyn Read,
        passphrase: Option<Passphrase>,
    ) -> Result<Identity> {
        self.0.import_key(name, input, passphrase).map_err(ClientError::into_variant)
    }

    /// Returns the text of a key file, including the secret. An encrypted key stays encrypted.
    ///
    /// # Errors
    /// If there is no such key, or its file is unusable.
    pub fn export_key(&self, name: &str) -> Result<SecretText> {
        self.0.export_key(name).map_err(ClientError::into_variant)
    }

    /// Writes a key, including the secret, to a new file that only the user can read.
    ///
    /// # Errors
    /// As [`Client::export_key`], and if the file exists or cannot be written.
    pub fn export_key_to(&self, name: &str, path: &Path) -> Result<()> {
        self.0.export_key_to(name, path).map_err(ClientError::into_variant)
    }

    /// Returns the names that the user has given to other people's keys.
    ///
    /// # Errors
    /// If the list cannot be read.
    pub fn key_names(&self) -> Result<Vec<(PublicKey, String)>> {
        self.0.key_names().map_err(ClientError::into_variant)
    }

    /// Names another person's key, and returns the key. The name then works wherever a key is expected.
    ///
    /// `key` is a `did:key:…`, the prefix of a known key, or its present name.
    ///
    /// # Errors
    /// If the key is unknown, or the name is invalid or belongs to another key.
    pub fn name_key(&mut self, name: &str, key: &str) -> Result<PublicKey> {
        self.0.name_key(name, key).map_err(ClientError::into_variant)
    }

    /// Removes a name that [`Client::name_key`] gave, and returns its key.
    ///
    /// # Errors
    /// If no key has the name, or the list cannot be written.
    pub fn forget_key_name(&self, name: &str) -> Result<PublicKey> {
        self.0.forget_key_name(name).map_err(ClientError::into_variant)
    }

    /// Returns the recovery code of the key with this name, or of the user's only key that is a member. While the user replaces a key, the
    /// default is the new key.
    ///
    /// # Errors
    /// If the key cannot be chosen or unlocked.
    pub fn recovery_code(&self, name: Option<&str>) -> Result<RecoveryCode> {
        self.0.recovery_code(name).map_err(ClientError::into_variant)
    }

    /// Creates a new key, and proposes in each of the user's clubs that it replaces the key with this name, or the user's only
    /// key. The new key gets the passphrase of the old key. A second call repeats the proposals with the same new key.
    ///
    /// It also requests that the old key's names go to the new key, and proposes to end the names, services and agents of machines
    /// that were removed as lost. [`Client::status`] lists what is left.
    ///
    /// The old key votes until a proposal is final. [`Client::finish_key_replacements`] does the remaining steps.
    ///
    /// # Errors
    /// If the key cannot be chosen or unlocked, or has no vote and no name on this machine. Otherwise as [`Client::propose`].
    pub fn replace_key(&mut self, name: Option<&str>) -> Result<ReplacedKey> {
        self.0.replace_key(name).map_err(ClientError::into_variant)
    }

    /// Completes the proposals of [`Client::replace_key`] that have become final, and returns the names of their clubs.
    ///
    /// The new key then lists the machines that the user has kept. The machine that sealed before keeps sealing if it is among them, and
    /// otherwise this machine seals. A key with a passphrase needs [`Client::host`] first. After the last club, the new key takes
    /// the name of the old key, whose file is set aside. On a page that has arrived since, the replacement begins. For a user who
    /// has never replaced a key, this sends no request.
    ///
    /// # Errors
    /// If the node refuses, or a key file cannot be renamed.
    pub fn finish_key_replacements(&mut self) -> Result<Vec<Name>> {
        self.0.finish_key_replacements().map_err(ClientError::into_variant)
    }
}
