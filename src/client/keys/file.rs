//! The key file format: a version, the public key, and the secret, plain or encrypted.
//!
//! ```text
//! djdns-key 1                                djdns-key 1
//! public did:key:z6Mk…                       public did:key:z6Mk…
//! secret BASE64URL                           argon2id m=65536 t=3 p=1 salt=BASE64URL
//!                                            xchacha20poly1305 nonce=BASE64URL BASE64URL
//! ```
//!
//! The encryption authenticates all lines above the last one. So the parameters cannot be weakened and
//! the public key cannot be swapped.

use std::io::{self, Read};

use argon2::{Algorithm, Argon2, Params, Version};
use chacha20poly1305::{
    XChaCha20Poly1305,
    aead::{Aead, KeyInit, Payload},
};
use data_encoding::BASE64URL_NOPAD;
use djdns_api::text::error::client::WRONG_PASSPHRASE;
use djdns_base::{
    key::{KeyRefusal, PublicKey, SecretKey},
    util::{pasted, text_file},
};
use zeroize::Zeroizing;

/// The largest key file, in bytes (choice: ten times the typical size).
pub(crate) const TEXT_BYTES_MAX: u64 = 4096;

/// Reads the text of a key file, and leaves no copy of it in memory.
///
/// # Errors
/// The system's error; [`io::ErrorKind::InvalidData`] if it is no text.
pub fn read_text(from: &mut dyn Read) -> io::Result<Zeroizing<String>> {
    // The capacity holds the whole file, so the buffer is never reallocated.
    let mut bytes = Zeroizing::new(Vec::with_capacity(TEXT_BYTES_MAX as usize + 1));
    from.take(TEXT_BYTES_MAX).read_to_end(&mut bytes)?;
    let text = text_file::read(&bytes);
    text.map(Zeroizing::new).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

const VERSION: &str = "djdns-key 1";
/// Argon2id memory, KiB (RFC 9106 section 4, the second recommended choice: 64 MiB, 3 passes).
const MEMORY_KIB: u32 = 65_536;
const ARGON2_PASSES: u32 = 3;
/// Parallel lanes. RFC 9106 has four; with one thread they would save no time.
const ARGON2_LANES: u32 = 1;
/// Limits on the parameters of a file, so that a forged one cannot exhaust the machine (choice).
const MEMORY_KIB_MAX: u32 = 1 << 20;
const PASSES_MAX: u32 = 16;
const LANES_MAX: u32 = 16;
/// Bytes of a salt that are accepted (RFC 9106 section 3.1: 16 recommended).
const SALT_BYTES: std::ops::RangeInclusive<usize> = 16..=64;

/// Why a key file is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeyFileError {
    #[error("this is not a key file: its first line is not `{VERSION}`")]
    NotAKeyFile,
    #[error("line {0} of the key file is invalid. The file may be incomplete")]
    Line(usize),
    #[error("the public key is invalid: {0}")]
    Key(#[from] KeyRefusal),
    #[error("the secret key in the file does not match the public key")]
    OtherKey,
    #[error("decrypting the key would need too much memory or time. The file may be forged")]
    TooCostly,
    #[error("{WRONG_PASSPHRASE}")]
    WrongPassphrase,
}

/// A parsed key file.
#[derive(Clone)]
pub struct KeyFile {
    public: PublicKey,
    secret: StoredSecret,
}

#[derive(Clone)]
enum StoredSecret {
    Plain(SecretKey),
    Encrypted(EncryptedSecret),
}

#[derive(Clone)]
struct EncryptedSecret {
    memory_kib: u32,
    passes: u32,
    lanes: u32,
    salt: Vec<u8>,
    nonce: [u8; 24],
    sealed: Vec<u8>,
}

impl KeyFile {
    /// A key file whose secret is not encrypted.
    pub fn plain(key: &SecretKey) -> KeyFile {
        KeyFile { public: key.public(), secret: StoredSecret::Plain(key.clone()) }
    }

    /// The same key, its secret encrypted; an encrypted one stays as it is.
    pub fn encrypt(self, passphrase: &str, salt: &[u8; 16], nonce: &[u8; 24]) -> KeyFile {
        let StoredSecret::Plain(key) = &self.secret else { return self };
        let mut encrypted = EncryptedSecret {
            memory_kib: MEMORY_KIB,
            passes: ARGON2_PASSES,
            lanes: ARGON2_LANES,
            salt: salt.to_vec(),
            nonce: *nonce,
            sealed: Vec::new(),
        };
        let head = self.header_text(&encrypted);
        let seed = Zeroizing::new(key.seed());
        let payload = Payload { msg: &*seed, aad: head.as_bytes() };
        // The constants above are valid, and 32 bytes can always be encrypted.
        encrypted.sealed = encrypted
            .derive_cipher(passphrase)
            .and_then(|cipher| cipher.encrypt(&(*nonce).into(), payload).ok())
            .expect("the constants are valid parameters");
        KeyFile { public: self.public, secret: StoredSecret::Encrypted(encrypted) }
    }

    /// Reads a key file.
    ///
    /// # Errors
    /// Any [`KeyFileError`] but [`KeyFileError::WrongPassphrase`].
    pub fn parse(text: &str) -> Result<KeyFile, KeyFileError> {
        let lines: Vec<&str> = text.lines().map(str::trim_end).collect();
        if lines.first() != Some(&VERSION) {
            return Err(KeyFileError::NotAKeyFile);
        }
        let value = |line: usize, word: &str| {
            let rest = lines.get(line).and_then(|text| text.strip_prefix(word));
            rest.and_then(|rest| rest.strip_prefix(' ')).ok_or(KeyFileError::Line(line + 1))
        };
        let public = PublicKey::parse(value(1, "public")?)?;
        let secret = match value(2, "secret") {
            Ok(secret) => StoredSecret::Plain(read_seed(secret, &public)?),
            Err(_) => {
                let kdf = value(2, "argon2id")?;
                let cipher = value(3, "xchacha20poly1305")?;
                StoredSecret::Encrypted(read_encrypted(kdf, cipher)?)
            }
        };
        let end = if matches!(secret, StoredSecret::Plain(_)) { 3 } else { 4 };
        match lines[end..].iter().position(|line| !line.is_empty()) {
            None => Ok(KeyFile { public, secret }),
            Some(extra) => Err(KeyFileError::Line(end + extra + 1)),
        }
    }

    /// Reads a key file that may have been sent in a mail or chat: wrapped, quoted, or among other lines.
    ///
    /// # Errors
    /// As [`KeyFile::parse`].
    pub(crate) fn parse_lenient(text: &str) -> Result<KeyFile, KeyFileError> {
        KeyFile::parse(text).or_else(|refusal| {
            restore_line_breaks(text).map_or(Err(refusal), |text| KeyFile::parse(&text))
        })
    }

    /// The file's text.
    pub fn to_text(&self) -> Zeroizing<String> {
        Zeroizing::new(match &self.secret {
            StoredSecret::Plain(key) => {
                let secret = Zeroizing::new(BASE64URL_NOPAD.encode(&*Zeroizing::new(key.seed())));
                format!("{VERSION}\npublic {}\nsecret {}\n", self.public, *secret)
            }
            StoredSecret::Encrypted(encrypted) => {
                let sealed = BASE64URL_NOPAD.encode(&encrypted.sealed);
                format!("{} {sealed}\n", self.header_text(encrypted))
            }
        })
    }

    /// The public half.
    pub fn public(&self) -> PublicKey {
        self.public
    }

    /// Whether the secret is encrypted.
    pub fn is_encrypted(&self) -> bool {
        matches!(self.secret, StoredSecret::Encrypted(_))
    }

    /// The secret of a file that is not encrypted.
    pub fn secret(&self) -> Option<SecretKey> {
        match &self.secret {
            StoredSecret::Plain(key) => Some(key.clone()),
            StoredSecret::Encrypted(_) => None,
        }
    }

    /// Decrypts the secret.
    ///
    /// # Errors
    /// [`KeyFileError::WrongPassphrase`] or [`KeyFileError::OtherKey`].
    pub(crate) fn unlock(&self, passphrase: &str) -> Result<SecretKey, KeyFileError> {
        let encrypted = match &self.secret {
            StoredSecret::Plain(key) => return Ok(key.clone()),
            StoredSecret::Encrypted(encrypted) => encrypted,
        };
        let head = self.header_text(encrypted);
        let payload = Payload { msg: &encrypted.sealed, aad: head.as_bytes() };
        let cipher = encrypted.derive_cipher(passphrase).ok_or(KeyFileError::TooCostly)?;
        let seed = cipher
            .decrypt(&encrypted.nonce.into(), payload)
            .map_err(|_| KeyFileError::WrongPassphrase)?;
        key_from_seed(&Zeroizing::new(seed), &self.public).ok_or(KeyFileError::OtherKey)
    }

    /// The lines above the encrypted secret, which its encryption authenticates.
    fn header_text(&self, encrypted: &EncryptedSecret) -> String {
        let EncryptedSecret { memory_kib, passes, lanes, salt, nonce, .. } = encrypted;
        let salt = BASE64URL_NOPAD.encode(salt);
        let nonce = BASE64URL_NOPAD.encode(nonce);
        format!(
            "{VERSION}\npublic {}\nargon2id m={memory_kib} t={passes} p={lanes} salt={salt}\n\
             xchacha20poly1305 nonce={nonce}",
            self.public
        )
    }
}

impl EncryptedSecret {
    fn derive_cipher(&self, passphrase: &str) -> Option<XChaCha20Poly1305> {
        let params = Params::new(self.memory_kib, self.passes, self.lanes, Some(32)).ok()?;
        let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, params);
        let mut key = Zeroizing::new([0; 32]);
        argon2.hash_password_into(passphrase.as_bytes(), &self.salt, &mut *key).ok()?;
        Some(XChaCha20Poly1305::new(&(*key).into()))
    }
}

fn read_seed(text: &str, public: &PublicKey) -> Result<SecretKey, KeyFileError> {
    let seed = BASE64URL_NOPAD.decode(text.as_bytes()).map_err(|_| KeyFileError::Line(3))?;
    key_from_seed(&Zeroizing::new(seed), public).ok_or(KeyFileError::OtherKey)
}

fn key_from_seed(seed: &[u8], public: &PublicKey) -> Option<SecretKey> {
    let seed: Zeroizing<[u8; 32]> = Zeroizing::new(seed.try_into().ok()?);
    Some(SecretKey::from_seed(&seed)).filter(|key| key.public() == *public)
}

fn read_encrypted(kdf: &str, cipher: &str) -> Result<EncryptedSecret, KeyFileError> {
    let kdf_line = KeyFileError::Line(3);
    let [memory, passes, lanes, salt] = kdf.split(' ').collect::<Vec<_>>()[..] else {
        return Err(kdf_line);
    };
    let number = |word: &str, name: &str| -> Result<u32, KeyFileError> {
        let digits = word.strip_prefix(name).ok_or(KeyFileError::Line(3))?;
        digits.parse().map_err(|_| KeyFileError::Line(3))
    };
    let bytes = |text: Option<&str>, line: usize| {
        let text = text.ok_or(KeyFileError::Line(line))?;
        BASE64URL_NOPAD.decode(text.as_bytes()).map_err(|_| KeyFileError::Line(line))
    };
    let memory_kib = number(memory, "m=")?;
    let passes = number(passes, "t=")?;
    let lanes = number(lanes, "p=")?;
    if memory_kib > MEMORY_KIB_MAX || passes > PASSES_MAX || lanes > LANES_MAX {
        return Err(KeyFileError::TooCostly);
    }
    let salt = bytes(salt.strip_prefix("salt="), 3)?;
    let (nonce, sealed) = cipher.split_once(' ').ok_or(KeyFileError::Line(4))?;
    let nonce = bytes(nonce.strip_prefix("nonce="), 4)?;
    let nonce = nonce.try_into().map_err(|_| KeyFileError::Line(4))?;
    let sealed = bytes(Some(sealed), 4)?;
    let possible = Params::new(memory_kib, passes, lanes, Some(32)).is_ok();
    if !possible || !SALT_BYTES.contains(&salt.len()) {
        return Err(kdf_line);
    }
    Ok(EncryptedSecret { memory_kib, passes, lanes, salt, nonce, sealed })
}

/// Restores the lines of a key file from its keywords, and from the fixed lengths of its codes.
fn restore_line_breaks(text: &str) -> Option<Zeroizing<String>> {
    const DID_KEY_CHARS: usize = 56;
    let chars = |bytes| BASE64URL_NOPAD.encode_len(bytes);
    let joined = Zeroizing::new(pasted::join_words(text));
    let (_, rest) = joined.split_once(&(VERSION.replace(' ', "") + "public"))?;
    let (public, rest) = rest.split_at_checked(DID_KEY_CHARS)?;
    let head = format!("{VERSION}\npublic {public}\n");
    if let Some(seed) = rest.strip_prefix("secret") {
        return Some(Zeroizing::new([head.as_str(), "secret ", seed.get(..chars(32))?].concat()));
    }
    let (kdf, rest) = rest.split_once("xchacha20poly1305nonce=")?;
    let spaced = |kdf: String, name: &str| kdf.replacen(name, &format!(" {name}"), 1);
    let kdf = ["m=", "t=", "p=", "salt="].into_iter().fold(kdf.to_owned(), spaced);
    let (nonce, rest) = rest.split_at_checked(chars(24))?;
    // The seed, and the tag of Poly1305.
    // Without the passphrase nothing shows that a cut-off code was completed by the words after it.
    let sealed =
        rest.get(..chars(32 + 16)).filter(|sealed| pasted::ends_at_word_boundary(text, sealed))?;
    Some(Zeroizing::new(format!("{head}{kdf}\nxchacha20poly1305 nonce={nonce} {sealed}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn alice() -> SecretKey {
        SecretKey::from_seed(&[1; 32])
    }

    /// An encrypted file.
    fn sealed() -> KeyFile {
        KeyFile::plain(&alice()).encrypt("correct horse", &[2; 16], &[3; 24])
    }

    #[test]
    fn a_plain_file_is_read_back() {
        let text = KeyFile::plain(&alice()).to_text();
        let file = KeyFile::parse(&text).unwrap();
        assert_eq!(file.public(), alice().public());
        assert_eq!(file.secret().unwrap().seed(), alice().seed());
        assert_eq!(file.unlock("anything").unwrap().seed(), alice().seed());
    }

    #[test]
    fn an_encrypted_file_opens_with_its_passphrase_only() {
        let text = sealed().to_text();
        assert!(!text.contains(&BASE64URL_NOPAD.encode(&alice().seed())));
        let file = KeyFile::parse(&text).unwrap();
        assert!(file.is_encrypted() && file.secret().is_none());
        assert_eq!(file.unlock("correct horse").unwrap().seed(), alice().seed());
        let wrong = file.unlock("Correct horse").map(|_| ());
        assert_eq!(wrong, Err(KeyFileError::WrongPassphrase));
    }

    #[test]
    fn a_swapped_public_key_does_not_decrypt() {
        let other = SecretKey::from_seed(&[9; 32]).public();
        let text = sealed().to_text();
        let text = text.replace(&alice().public().to_string(), &other.to_string());
        let opened = KeyFile::parse(&text).unwrap().unlock("correct horse").map(|_| ());
        assert_eq!(opened, Err(KeyFileError::WrongPassphrase));
    }

    #[test]
    fn a_damaged_key_file_is_refused_with_its_line() {
        use KeyFileError::*;
        let check = |text: &str, expect: KeyFileError| {
            assert_eq!(KeyFile::parse(text).map(|_| ()), Err(expect), "{text}");
        };
        let plain = KeyFile::plain(&alice()).to_text();
        let sealed = sealed().to_text();
        check("", NotAKeyFile);
        check("djdns-key 2\n", NotAKeyFile);
        check("djdns-key 1\n", Line(2));
        check(&plain.replace("secret", "sekret"), Line(3));
        check(&plain.replace("secret ", "secret !"), Line(3));
        check(&plain.replace("secret ", "secret AAAA"), OtherKey);
        check(&format!("{}x\n", *plain), Line(4));
        check(&sealed.replace("m=65536", "m=4000000000"), TooCostly);
        check(&sealed.replace("t=3", "t=17"), TooCostly);
        check(&sealed.replace("m=65536", "m=1"), Line(3));
        check(&sealed.replace("salt=", "salt"), Line(3));
        check(&sealed.replace("nonce=", "nonce=AAAA"), Line(4));
        check(
            &plain.replace("z6Mk", "z6M0"),
            Key(KeyRefusal::NotADidKey(alice().public().to_string().replace("z6Mk", "z6M0"))),
        );
    }

    #[test]
    fn a_key_file_is_found_in_a_mail() {
        let plain = KeyFile::plain(&SecretKey::from_seed(&[1; 32]));
        let salt = vec![2; 16];
        let nonce = [3; 24];
        let sealed = vec![4; 48];
        let encrypted = EncryptedSecret {
            memory_kib: MEMORY_KIB,
            passes: ARGON2_PASSES,
            lanes: ARGON2_LANES,
            salt,
            nonce,
            sealed,
        };
        for key in [KeyFile { secret: StoredSecret::Encrypted(encrypted), ..plain.clone() }, plain]
        {
            let text = key.to_text();
            for form in crate::pasted_forms::list_forms(&text) {
                let found = KeyFile::parse_lenient(&format!("My key:\n\n{form}\nAnn")).unwrap();
                assert_eq!(found.to_text(), text, "{form}");
            }
            for (cut, greeting) in [(4, ""), (5, "\n\nBest wishes"), (7, "\nBest wishes")] {
                assert!(
                    KeyFile::parse_lenient(&format!("{}{greeting}", &text[..text.len() - cut]))
                        .is_err()
                );
            }
        }
    }
}
