//! Recognises each kind of secret by its shape.
//!
//! A secret counts only with its random part, so a script or a manual that merely names a format passes. So do certificates and
//! public keys.

use std::{iter, ops::Range};

use data_encoding::{BASE32_NOPAD, BASE64};
use djdns_base::util::text_file;
use djdns_datadir::files::{NODE_KEY_FILE, has_known_header};
use memchr::memmem;

use super::SecretKind;
use crate::keys::code::contains_recovery_code;

/// Bytes after a key's label in which its material begins (choice: room for the headers of an encrypted key).
pub(super) const KEY_HEAD_BYTES: usize = 512;
/// The shortest run of Base64 that counts as key material (choice: the 32 bytes of the smallest key take 43 characters).
const KEY_MATERIAL_CHARS_MIN: usize = 40;
/// Bytes before a password in which its label stands (choice: room for the name of a key, or for a few tags of HTML).
const LABEL_BYTES_MAX: usize = 64;

/// Characters of a secret for updates, before its `=` (U2).
const UPDATE_SECRET_CHARS: usize = 31;
/// Characters of a pass (W7).
const PASS_CHARS: usize = 167;
/// The seconds since 1970 at which a pass may have been issued: from 2020 to 2106.
const PASS_DATES: Range<u64> = 1_577_836_800..1 << 32;
/// Characters of the password that a gateway derives from a pass, and of a machine's own password for players.
const PLAYER_PASSWORD_CHARS: [usize; 2] = [20, 24];
/// Hexadecimal digits of the token in the console's address.
const CONSOLE_TOKEN_CHARS: usize = 32;

/// Whether a file with this name and this beginning is a secret of this kind.
pub(super) fn is_file_of(kind: SecretKind, name: &str, head: &[u8]) -> bool {
    use SecretKind::*;
    match kind {
        // A tar archive begins with the name of its first file.
        Backup => head.starts_with(b"djdns-backup\0"),
        IdentityKey => head.starts_with(b"djdns-key "),
        NodeKey => name == NODE_KEY_FILE,
        DataFile => has_known_header(head),
        TransferKey => name.ends_with(".key") && is_base64_key(head),
        PrivateKey => is_binary_key(head),
        SitePassword => has_basic_auth_login(name, head) || is_htpasswd(head),
        RecoveryCode | UpdateSecret | Pass | PlayerPassword | ConsoleAddress | NoticeAddress => {
            false
        }
    }
}

/// Whether a text has a secret of this kind anywhere.
pub(super) fn is_in(kind: SecretKind, text: &[u8]) -> bool {
    use SecretKind::*;
    match kind {
        IdentityKey => has_identity_key(text),
        RecoveryCode => contains_recovery_code(text),
        UpdateSecret => has_update_secret(text),
        Pass => has_pass(text),
        PlayerPassword => has_player_password(text),
        ConsoleAddress => has_console_address(text),
        PrivateKey => has_private_key(text),
        // Inside a text, these look like any hash or address. Only their values are found.
        NodeKey | TransferKey | NoticeAddress => false,
        Backup | DataFile | SitePassword => false,
    }
}

/// The runs of at least `min` bytes of one class.
fn find_runs(
    bytes: &[u8],
    min: usize,
    is_member: fn(&u8) -> bool,
) -> impl Iterator<Item = Range<usize>> {
    let mut start = 0;
    iter::from_fn(move || {
        // Reading backwards from the earliest possible end skips most bytes.
        while let Some(gap) =
            bytes.get(start..start + min)?.iter().rposition(|byte| !is_member(byte))
        {
            start += gap + 1;
        }
        let length = bytes[start..].iter().take_while(|byte| is_member(byte)).count();
        start += length;
        Some(start - length..start)
    })
}

/// The runs of at least `min` letters and digits.
fn find_words(text: &[u8], min: usize) -> impl Iterator<Item = Range<usize>> {
    find_runs(text, min, u8::is_ascii_alphanumeric)
}

/// The runs of text in binary data, as strings(1) finds them.
pub(super) fn extract_strings(bytes: &[u8], min: usize) -> Vec<u8> {
    let runs = find_runs(bytes, min, |byte| matches!(byte, b' '..=b'~' | b'\t' | b'\n' | b'\r'));
    runs.map(|run| &bytes[run]).collect::<Vec<_>>().join(&0_u8)
}

/// Whether the last word of a text is this one, apart from a little punctuation.
pub(super) fn follows_word(before: &[u8], word: &str) -> bool {
    let punctuation = before.iter().rev().take(8).take_while(|byte| !byte.is_ascii_alphanumeric());
    let end = before.len() - punctuation.count();
    end < before.len()
        && before[end.saturating_sub(word.len())..end].eq_ignore_ascii_case(word.as_bytes())
}

/// Whether one of these labels, which are in lower case, is near the end of a text.
fn has_label(before: &[u8], labels: &[&str]) -> bool {
    let near = before[before.len().saturating_sub(LABEL_BYTES_MAX)..].to_ascii_lowercase();
    labels.iter().any(|label| memmem::find(&near, label.as_bytes()).is_some())
}

fn key_head(text: &[u8], at: usize) -> &[u8] {
    &text[at..text.len().min(at + KEY_HEAD_BYTES)]
}

/// Whether a text has the line of a key file with the plain or the encrypted secret.
fn has_identity_key(text: &[u8]) -> bool {
    memmem::find_iter(text, "djdns-key ").any(|at| {
        let head = key_head(text, at);
        let line =
            ["secret ", "nonce="].iter().find_map(|label| memmem::find(head, label.as_bytes()));
        let is_base64url = |byte: &u8| byte.is_ascii_alphanumeric() || b"-_".contains(byte);
        line.is_some_and(|line| {
            let mut runs = find_runs(&head[line..], KEY_MATERIAL_CHARS_MIN, is_base64url);
            runs.any(|run| has_both_cases(&head[line..][run]))
        })
    })
}

fn has_both_cases(word: &[u8]) -> bool {
    word.iter().any(u8::is_ascii_uppercase) && word.iter().any(u8::is_ascii_lowercase)
}

/// The last line of a certificate can have the same shape, so the secret needs a label, as in each recipe of `name secret`.
fn has_update_secret(text: &[u8]) -> bool {
    find_words(text, UPDATE_SECRET_CHARS).any(|word| {
        word.len() == UPDATE_SECRET_CHARS
            && text.get(word.end) == Some(&b'=')
            && has_both_cases(&text[word.clone()])
            && has_label(&text[..word.start], &["secret", "password", "hmac-"])
    })
}

/// A pass is a key, a date and a signature, in Base32 of either case.
fn has_pass(text: &[u8]) -> bool {
    find_words(text, PASS_CHARS).filter(|word| word.len() == PASS_CHARS).any(|word| {
        let bytes = BASE32_NOPAD.decode(&text[word].to_ascii_uppercase()).unwrap_or_default();
        let date = bytes.get(32..).and_then(<[u8]>::first_chunk);
        date.is_some_and(|date| PASS_DATES.contains(&u64::from_be_bytes(*date)))
    })
}

fn has_player_password(text: &[u8]) -> bool {
    let [short, long] = PLAYER_PASSWORD_CHARS;
    find_words(text, short).any(|range| {
        let before = &text[..range.start];
        let word = &text[range];
        let is_base32 = PLAYER_PASSWORD_CHARS.contains(&word.len())
            && word.iter().all(|byte| matches!(byte, b'a'..=b'z' | b'2'..=b'7'))
            && !word.iter().all(u8::is_ascii_hexdigit);

        // Without a digit it may be a long word, unless it stands right after its label.
        is_base32
            && if word.iter().any(u8::is_ascii_digit) {
                has_label(before, &["password"])
            } else {
                word.len() == long && follows_word(before, "password")
            }
    })
}

fn has_console_address(text: &[u8]) -> bool {
    memmem::find_iter(text, "/enter/").any(|at| {
        let token = text[at + "/enter/".len()..].iter().take_while(|byte| byte.is_ascii_hexdigit());
        token.count() == CONSOLE_TOKEN_CHARS && has_label(&text[..at], &["127.0.0.1:"])
    })
}

/// Whether a text has a private key of PEM, OpenSSH, OpenPGP, PuTTY or age.
fn has_private_key(text: &[u8]) -> bool {
    let after = |at: usize| key_head(text, at);

    let has_armored_key = memmem::find_iter(text, "PRIVATE KEY").any(|at| {
        // The longest label is "BEGIN SSH2 ENCRYPTED PRIVATE KEY".
        let label = &text[at.saturating_sub("BEGIN SSH2 ENCRYPTED ".len())..at];
        let body = &after(at)[..memmem::find(after(at), b"-END ").unwrap_or(after(at).len())];
        memmem::find(label, b"BEGIN ").is_some() && has_key_material(body)
    });
    let has_age_key = memmem::find_iter(text, "AGE-SECRET-KEY-").any(|at| {
        let key =
            after(at).iter().take_while(|byte| byte.is_ascii_alphanumeric() || **byte == b'-');
        key.count() >= "AGE-SECRET-KEY-".len() + KEY_MATERIAL_CHARS_MIN
    });

    has_armored_key
        || has_age_key
        || memmem::find_iter(text, "Private-Lines: ").any(|at| has_key_material(after(at)))
}

/// Whether a text has a long run of Base64 that is neither a word nor a row of placeholders.
fn has_key_material(text: &[u8]) -> bool {
    // JSON may have a backslash before each slash.
    let mut runs = text.split(|byte| !byte.is_ascii_alphanumeric() && !b"+/\\".contains(byte));
    runs.any(|run| {
        run.len() >= KEY_MATERIAL_CHARS_MIN
            && run.iter().any(u8::is_ascii_digit)
            && has_both_cases(run)
    })
}

/// Whether a file is a private key in DER. Unlike a certificate or a public key, each form begins with a version number.
fn is_binary_key(file: &[u8]) -> bool {
    let ([0x30, 0x82, _, _, fields @ ..] | [0x30, 0x81, _, fields @ ..] | [0x30, _, fields @ ..]) =
        file
    else {
        return false;
    };
    matches!(
        fields,
        // PKCS #8, PKCS #1, SEC 1 and PKCS #12.
        [2, 1, 0 | 1, 0x30, _, 6, ..]
            | [2, 1, 0, 2, 0x81 | 0x82, ..]
            | [2, 1, 1, 4, 0x20 | 0x30 | 0x42, ..]
            | [2, 1, 3, 0x30, 0x80 | 0x82, ..]
    )
}

/// Whether a file has nothing but a short key in Base64, as the setting `secret-file` expects it.
fn is_base64_key(file: &[u8]) -> bool {
    let text: String = text_file::read_lossy(file).split_whitespace().collect();
    BASE64.decode(text.as_bytes()).is_ok_and(|key| (16..=128).contains(&key.len()))
}

/// Whether a file of rules has Netlify's `Basic-Auth: user:password`, even in a comment. An article about that header passes.
fn has_basic_auth_login(name: &str, file: &[u8]) -> bool {
    let name = name.to_ascii_lowercase();
    if !name.starts_with("_headers") && name != "netlify.toml" {
        return false;
    }

    let text = text_file::read_lossy(file).to_ascii_lowercase();
    text.split(['\n', '\r']).any(|line| {
        let value = line.split_once("basic-auth").and_then(|(_, rest)| rest.split_once([':', '=']));
        value.is_some_and(|(_, login)| login.contains(':'))
    })
}

/// Whether a file begins with a user and the hash of her password, as htpasswd(1) writes them.
fn is_htpasswd(file: &[u8]) -> bool {
    let line = file[..file.len().min(KEY_HEAD_BYTES)].split(u8::is_ascii_whitespace).next();
    let hash = line.and_then(|line| line.splitn(2, |byte| *byte == b':').nth(1));
    let schemes = ["$apr1$", "$2y$", "$2b$", "$2a$", "$5$", "$6$", "{SHA}"];
    hash.is_some_and(|hash| schemes.iter().any(|scheme| hash.starts_with(scheme.as_bytes())))
}
