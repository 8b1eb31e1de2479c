//! Searches a file of a site for private keys and recovery codes (W1).
//!
//! A key counts only with its key material, so a script or a manual that merely names a format passes. So do certificates and public
//! keys. The search unpacks gzip, tar and ZIP, which includes office documents.

use std::io::{self, BufRead, BufReader, Read};

use djdns_agents::daemon::secrets::SECRET_FILE_PREFIXES;
use djdns_base::limits::KIB;
use djdns_client::keys::code::contains_recovery_code;
use flate2::bufread::{DeflateDecoder, MultiGzDecoder};
use memchr::memmem;

use crate::{
    api::error::SecretKind,
    limits::{SITE_ARCHIVE_DEPTH_MAX, SITE_UNPACKED_BYTES_MAX},
};

/// Bytes that are searched at a time.
const CHUNK_BYTES: u64 = 256 * KIB as u64;
/// Bytes after a key's label in which its material begins (choice: room for the headers of an encrypted key). Chunks overlap by twice
/// as much.
const KEY_HEAD_BYTES: usize = 512;
/// The shortest run of Base64 that counts as key material (choice: the 32 bytes of the smallest key take 43 characters).
const KEY_MATERIAL_CHARS_MIN: usize = 40;

const ZIP_ENTRY_SIGNATURE: &[u8] = b"PK\x03\x04";
const ZIP_HEADER_BYTES: usize = 30;
const ZIP_DEFLATE_METHOD: u16 = 8;

/// The first secret in a file.
///
/// # Errors
/// If the file cannot be read. A damaged archive is searched as far as it can be unpacked.
pub(super) fn find_secret(file: &mut dyn Read) -> io::Result<Option<SecretKind>> {
    search(file, 0)
}

fn search(file: &mut dyn Read, depth: usize) -> io::Result<Option<SecretKind>> {
    let mut head = Vec::new();
    let read = file.take(CHUNK_BYTES).read_to_end(&mut head);
    if SECRET_FILE_PREFIXES.iter().any(|signature| head.starts_with(signature)) {
        return Ok(Some(SecretKind::OwnData));
    }
    if is_binary_key(&head) {
        return Ok(Some(SecretKind::PrivateKey));
    }
    if let Err(error) = read {
        return search_plain(head, &mut io::empty())?.map(Some).ok_or(error);
    }

    let unpack = match &head[..] {
        _ if depth == SITE_ARCHIVE_DEPTH_MAX => return search_plain(head, file),
        [0x1f, 0x8b, ..] => search_gzip,
        _ if head.starts_with(ZIP_ENTRY_SIGNATURE) => search_zip,
        _ if head.get(257..262) == Some(b"ustar") => search_tar,
        _ => return search_plain(head, file),
    };
    let archive = &mut BufReader::new(head.as_slice().chain(file));
    Ok(unpack(archive, depth + 1).unwrap_or(None))
}

fn search_gzip(file: &mut dyn BufRead, depth: usize) -> io::Result<Option<SecretKind>> {
    search(&mut MultiGzDecoder::new(file).take(SITE_UNPACKED_BYTES_MAX), depth)
}

fn search_tar(file: &mut dyn BufRead, depth: usize) -> io::Result<Option<SecretKind>> {
    for entry in tar::Archive::new(file).entries()? {
        if let Some(kind) = search(&mut entry?, depth)? {
            return Ok(Some(kind));
        }
    }
    Ok(None)
}

/// Reads the entries in the order of the file, without the directory at its end (PKWARE's APPNOTE.TXT, section 4.3.7).
fn search_zip(file: &mut dyn BufRead, depth: usize) -> io::Result<Option<SecretKind>> {
    let mut budget = SITE_UNPACKED_BYTES_MAX;
    while budget > 0 {
        // This also skips the sizes that some programs write after an entry.
        let mut header = [0; ZIP_HEADER_BYTES];
        file.read_exact(&mut header)?;
        while !header.starts_with(ZIP_ENTRY_SIGNATURE) {
            header.rotate_left(1);
            file.read_exact(&mut header[ZIP_HEADER_BYTES - 1..])?;
        }

        let field = |at: usize| u16::from_le_bytes([header[at], header[at + 1]]);
        let size = u64::from(field(18)) | u64::from(field(20)) << 16;
        let name_and_extra = u64::from(field(26)) + u64::from(field(28));
        io::copy(&mut file.take(name_and_extra), &mut io::sink())?;

        let entry: Box<dyn Read> = match field(8) {
            ZIP_DEFLATE_METHOD => Box::new(DeflateDecoder::new(&mut *file)),
            _ => Box::new(file.take(size)),
        };
        let mut entry = entry.take(budget);
        // An encrypted entry cannot be unpacked, but the next entry may be plain.
        if let Ok(Some(kind)) = search(&mut entry, depth) {
            return Ok(Some(kind));
        }
        budget = entry.limit();
    }
    Ok(None)
}

/// Searches a file that is no archive, and begins with `chunk`.
fn search_plain(mut chunk: Vec<u8>, rest: &mut dyn Read) -> io::Result<Option<SecretKind>> {
    // PowerShell writes a command's output as UTF-16.
    let is_utf16 = matches!(chunk[..], [0xff, 0xfe, ..] | [0xfe, 0xff, ..]);
    let is_text = is_utf16 || memchr::memchr(0, &chunk).is_none();

    loop {
        if is_utf16 {
            chunk.retain(|byte| *byte != 0);
        }
        if has_private_key(&chunk) {
            return Ok(Some(SecretKind::PrivateKey));
        }
        if is_text && contains_recovery_code(&chunk) {
            return Ok(Some(SecretKind::RecoveryCode));
        }

        chunk.drain(..chunk.len().saturating_sub(2 * KEY_HEAD_BYTES));
        if rest.take(CHUNK_BYTES).read_to_end(&mut chunk)? == 0 {
            return Ok(None);
        }
    }
}

/// Whether a text has a private key of PEM, OpenSSH, OpenPGP, PuTTY or age.
fn has_private_key(text: &[u8]) -> bool {
    let after = |at: usize| &text[at..text.len().min(at + KEY_HEAD_BYTES)];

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
        let classes = [u8::is_ascii_digit, u8::is_ascii_uppercase, u8::is_ascii_lowercase];
        run.len() >= KEY_MATERIAL_CHARS_MIN && classes.iter().all(|class| run.iter().any(class))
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

#[cfg(test)]
mod tests {
    use std::io::Write;

    use djdns_base::key::SecretKey;
    use djdns_client::keys::code::format_recovery_code;
    use flate2::{
        Compression,
        write::{DeflateEncoder, GzEncoder},
    };

    use super::*;

    const MATERIAL: &str = "MC4CAQAwBQYDK2VwBCIEIAcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcH";

    fn find(bytes: impl AsRef<[u8]>) -> Option<SecretKind> {
        find_secret(&mut bytes.as_ref()).unwrap()
    }

    fn pem(label: &str) -> String {
        format!("-----BEGIN {label}-----\n{MATERIAL}\n-----END {label}-----\n")
    }

    /// W1 refuses: a private key in each format, anywhere in a file.
    #[test]
    fn private_keys_are_found() {
        for text in [
            pem("PRIVATE KEY"),
            pem("OPENSSH PRIVATE KEY"),
            pem("PGP PRIVATE KEY BLOCK"),
            pem("CERTIFICATE") + &pem("RSA PRIVATE KEY"),
            pem("PRIVATE KEY").replace('\n', "\\n"),
            " ".repeat(CHUNK_BYTES as usize - 40) + &pem("EC PRIVATE KEY"),
            format!("PuTTY-User-Key-File-3: ssh-ed25519\r\nPrivate-Lines: 1\r\n{MATERIAL}\r\n"),
            format!("AGE-SECRET-KEY-1{}", "QP".repeat(29)),
        ] {
            assert_eq!(find(&text), Some(SecretKind::PrivateKey), "{}", text.trim());
        }
        let der = data_encoding::BASE64.decode(MATERIAL.as_bytes()).unwrap();
        assert_eq!(find(der), Some(SecretKind::PrivateKey));
    }

    /// W1 accepts: public keys, and texts about private keys.
    #[test]
    fn other_files_pass() {
        for text in [
            pem("CERTIFICATE") + &pem("PUBLIC KEY"),
            "-----BEGIN PRIVATE KEY-----\n…\n-----END PRIVATE KEY-----\n".to_owned()
                + &pem("PUBLIC KEY"),
            "key = '-----BEGIN RSA PRIVATE KEY-----\\n' + wrap(this.getPrivateBaseKeyB64())"
                .to_owned(),
            "Your key begins with AGE-SECRET-KEY-1.".to_owned(),
            ["ABCDE"; 12].join("-"),
            String::new(),
        ] {
            assert_eq!(find(&text), None, "{text}");
        }
    }

    #[test]
    fn a_recovery_code_is_found_in_each_spelling() {
        let code = format_recovery_code(&SecretKey::from_seed(&[7; 32])).to_string();
        let utf16 = format!("\u{feff}{code}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [
            format!("<p>paper {code} never</p>").into_bytes(),
            code.to_lowercase().replace('-', " \r\n").into_bytes(),
            code.replace('-', "").into_bytes(),
            utf16,
        ] {
            assert_eq!(find(bytes), Some(SecretKind::RecoveryCode));
        }
    }

    #[test]
    fn archives_are_unpacked() {
        let mut tar = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
        for content in ["hello", "djdns-key 1\n"] {
            let mut header = tar::Header::new_ustar();
            header.set_size(content.len() as u64);
            tar.append_data(&mut header, "file", content.as_bytes()).unwrap();
        }
        assert_eq!(find(tar.into_inner().unwrap().finish().unwrap()), Some(SecretKind::OwnData));

        let zip_entry = |content: &str| {
            let mut header = [ZIP_ENTRY_SIGNATURE, &[0; ZIP_HEADER_BYTES - 4]].concat();
            header[8] = ZIP_DEFLATE_METHOD as u8;
            let mut entry = DeflateEncoder::new(header, Compression::best());
            entry.write_all(content.repeat(9).as_bytes()).unwrap();
            [&entry.finish().unwrap()[..], b"PK\x07\x08 the sizes "].concat()
        };
        assert_eq!(find(zip_entry("hello")), None);
        let zip = [zip_entry("hello"), zip_entry(&pem("PRIVATE KEY"))].concat();
        assert_eq!(find(zip), Some(SecretKind::PrivateKey));
    }
}
