//! The section `[transfer]`: the key for zone transfers, and the secondaries to notify.
//!
//! The secret is in a file of its own that only the user of djdns can read.

use std::{
    io,
    net::SocketAddr,
    path::{Path, PathBuf},
};

use djdns_base::util::text_file;
use djdns_dns::{
    access::Prefix,
    transfer::{Algorithm, Key, Rules, tsig::SecretRefusal},
};
use djdns_os::{path_error, permissions, platform::Platform};
use djdns_page::{name, name::Name};
use serde::Deserialize;

use super::{errors, file, public::TransferablePages};
use crate::limits::{NOTIFY_MIRRORS_MAX, TSIG_FILE_BYTES_MAX};

/// The section `[transfer]`. Without a key no zone is transferred.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct Transfer {
    /// The name of the key, which the secondaries use, too.
    pub key: Option<KeyName>,
    /// The signature algorithm; [`Algorithm::default`] if it is not set.
    pub algorithm: Option<Word>,
    /// The file with the secret in base64, relative to the configuration.
    pub secret_file: Option<PathBuf>,
    /// Addresses of secondaries, besides this machine.
    pub allow: Vec<Prefix>,
    /// Secondaries that get a NOTIFY for each new seal.
    #[serde(deserialize_with = "errors::addresses")]
    pub notify: Vec<SocketAddr>,
    /// The pages that the key may copy.
    pub pages: Option<TransferablePages>,
}

/// The name of a key.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct KeyName(pub Name);

impl KeyName {
    /// The name without the dot at the end.
    pub fn called(&self) -> String {
        let name = self.0.to_string();
        name.strip_suffix('.').unwrap_or(&name).to_owned()
    }
}

/// The name of an algorithm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct Word(pub Algorithm);

/// How to create a secret on this system.
const NEW_SECRET_HINT: &str = match Platform::CURRENT {
    Platform::Linux | Platform::MacOs => "Create a secret with `head -c 32 /dev/urandom | base64`",
    Platform::Windows => {
        "Create a secret in PowerShell: `$b = [byte[]]::new(32); \
         [Security.Cryptography.RandomNumberGenerator]::Create().GetBytes($b); [Convert]::ToBase64String($b)`"
    }
};

/// Why the secret cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum TransferError {
    #[error("the secret file {0} of [transfer] cannot be read: {1}")]
    Unreadable(PathBuf, io::Error),
    #[error(
        "other users can read the secret file {0} of [transfer]{mode}\n\
             Run {command}. If the secret may have been read, create a new secret",
        mode = permissions::mode_note(*.1),
        command = permissions::private_step(.0).to_text()
    )]
    Exposed(PathBuf, u32),
    #[error(
        "the secret file {0} of [transfer] is not valid base64\n\
             The file must contain only the secret, without the key's name or quotes.\n\
             {advice}",
        advice = NEW_SECRET_HINT
    )]
    NotBase64(PathBuf),
    #[error("the secret file {0} of [transfer]: {1}")]
    Secret(PathBuf, SecretRefusal),
}

impl TryFrom<String> for KeyName {
    type Error = String;

    fn try_from(text: String) -> Result<KeyName, String> {
        let name = name::to_ascii(&text).and_then(|text| Name::parse(&text));
        let name =
            name.map_err(|refusal| format!("`{text}` cannot be the name of a key: {refusal}"))?;
        match name.is_root() {
            true => Err(
                "the key needs a name, such as \"mirror\". The secondaries must use the same name"
                    .into(),
            ),
            false => Ok(KeyName(name)),
        }
    }
}

impl TryFrom<String> for Word {
    type Error = String;

    fn try_from(text: String) -> Result<Word, String> {
        text.parse().map(Word)
    }
}

impl Transfer {
    /// The first contradiction in the section.
    pub fn contradiction(&self) -> Option<String> {
        let says = |what: &str| Some(what.to_owned());
        let has_more =
            self.algorithm.is_some() || !self.allow.is_empty() || !self.notify.is_empty();
        match (&self.key, &self.secret_file) {
            (Some(_), None) => says(
                "the key for zone transfers has no secret. Name the secret's file in `secret-file`",
            ),
            (None, Some(_)) => says(
                "the key for zone transfers has no name. Set `key` to the key name that the secondaries use",
            ),
            (None, None) if has_more => says("zone transfers need `key` and `secret-file`"),
            _ if self.notify.len() > NOTIFY_MIRRORS_MAX => {
                Some(format!("`notify` has more than {NOTIFY_MIRRORS_MAX} addresses"))
            }
            _ => {
                let is_unusable = |secondary: &&SocketAddr| {
                    secondary.port() == 0 || secondary.ip().is_unspecified()
                };
                let unusable = self.notify.iter().find(is_unusable)?;
                Some(format!("`notify` has {unusable}, which is not the address of one server"))
            }
        }
    }

    /// The rules for zone transfers; `None` if they are off. Reads the secret.
    ///
    /// # Errors
    /// Any [`TransferError`].
    pub fn rules(&self) -> Result<Option<Rules>, TransferError> {
        let (Some(name), Some(path)) = (&self.key, &self.secret_file) else { return Ok(None) };
        let secret = read_secret(path)?;
        let algorithm = self.algorithm.map_or_else(Algorithm::default, |word| word.0);
        let key = Key::new(name.0.clone(), algorithm, &secret)
            .map_err(|refusal| TransferError::Secret(path.clone(), refusal))?;
        Ok(Some(Rules::new(key, self.allow.clone())))
    }
}

/// Reads the secret from a file.
fn read_secret(path: &Path) -> Result<Vec<u8>, TransferError> {
    let unreadable =
        |error| TransferError::Unreadable(path.to_owned(), path_error::explained(path, error));
    if let Some(mode) = permissions::exposed_mode(path).map_err(unreadable)? {
        return Err(TransferError::Exposed(path.to_owned(), mode));
    }
    let text = file::read(path, TSIG_FILE_BYTES_MAX).map_err(unreadable)?;
    let text = text_file::decode(&text).map_err(|fault| unreadable(io::Error::other(fault)))?;
    let mut text = text.into_owned();
    text.retain(|octet| !octet.is_ascii_whitespace());
    let secret = data_encoding::BASE64.decode(&text);
    secret.map_err(|_| TransferError::NotBase64(path.to_owned()))
}

#[cfg(test)]
mod tests {
    use std::{fs, io::Write};

    use djdns_os::permissions;

    use crate::Config;

    #[test]
    fn an_incomplete_section_is_refused() {
        let check = |text: &str, expect: Option<&str>| {
            let read = Config::parse(&format!("hosts = true\n[transfer]\n{text}"));
            match (read, expect) {
                (Ok(_), None) => {}
                (Err((line, message)), Some(words)) => {
                    assert!(message.contains(words), "{text}: {message}");
                    assert!((2..=5).contains(&line), "{line}");
                }
                (read, _) => panic!("{text}: {read:?}"),
            }
        };
        let both = "key = \"mirror\"\nsecret-file = \"mirror.key\"\n";
        check("", None);
        check(both, None);
        check("key = \"mirror\"", Some("Name the secret's file in `secret-file`"));
        check("secret-file = \"mirror.key\"", Some("Set `key`"));
        check("notify = [\"127.0.0.1:5301\"]", Some("need `key` and `secret-file`"));
        check("key = \".\"", Some("the key needs a name"));
        check("key = \"a..b\"", Some("cannot be the name of a key"));
        check("algorithm = \"hmac-md5\"", Some("hmac-sha256"));
        check("secret = \"x\"", Some("`secret` is not a setting of [transfer]"));
        check(&format!("{both}allow = [\"192.0.2.0/24\"]"), None);
        check(&format!("{both}notify = [\"127.0.0.1\"]"), Some("write 127.0.0.1:53"));
        check(&format!("{both}notify = [\"0.0.0.0:53\"]"), Some("not the address of one server"));
    }

    #[test]
    fn the_secret_is_private_base64() {
        let dir = tempfile::tempdir().unwrap();
        let config = dir.path().join("djdns.toml");
        fs::write(&config, "[transfer]\nkey = \"mirror\"\nsecret-file = \"mirror.key\"\n").unwrap();
        let secret = dir.path().join("mirror.key");
        let check = |text: &str, is_public: bool, expect: Option<&str>| {
            let _ = fs::remove_file(&secret);
            permissions::create_private(&secret).unwrap().write_all(text.as_bytes()).unwrap();
            if is_public {
                permissions::make_public(&secret).unwrap();
            }
            let config = Config::load(Some(&config), &|_| None).unwrap();
            let said = config.transfer.rules().err().map(|error| error.to_string());
            assert_eq!(said.is_some(), expect.is_some(), "{said:?}");
            assert!(said.unwrap_or_default().contains(expect.unwrap_or_default()));
        };
        let good = data_encoding::BASE64.encode(&[7; 32]);
        check(&good, false, None);
        check(&format!("{good}\n"), false, None);
        check(&good, true, Some(&permissions::private_step(&secret).to_text()));
        check("no secret!", false, Some("is not valid base64"));
        check("", false, Some("mirror.key"));
        check(&data_encoding::BASE64.encode(&[7; 15]), false, Some("15"));
        fs::remove_file(&secret).unwrap();
        let config = Config::load(Some(&config), &|_| None).unwrap();
        let said = config.transfer.rules().unwrap_err().to_string();
        assert!(said.contains("cannot be read"), "{said}");
    }
}
