//! Tests of the shapes of secrets, as another machine may have made them, and of texts that resemble them.

use data_encoding::{BASE32_NOPAD, BASE64};
use djdns_base::key::SecretKey;

use super::{SecretKind::*, *};
use crate::keys::{code::format_recovery_code, file::KeyFile};

const MATERIAL: &str = "MC4CAQAwBQYDK2VwBCIEIAcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcH";
const UPDATE_SECRET: &str = "q7PxW2mLk9ZtR4vBn8YcH3sDf6GjA1E=";

fn find_with(search: &SecretSearch, name: &str, bytes: &[u8]) -> Option<SecretKind> {
    let (head, mut rest) = bytes.split_at(bytes.len().min(SEARCH_CHUNK_BYTES as usize));
    SecretSearch::identify_file(name, head)
        .or_else(|| search.find_in_stream(head.to_vec(), &mut rest).unwrap())
}

fn find(bytes: impl AsRef<[u8]>) -> Option<SecretKind> {
    find_with(&SecretSearch::default(), "file", bytes.as_ref())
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
        " ".repeat(SEARCH_CHUNK_BYTES as usize - 40) + &pem("EC PRIVATE KEY"),
        format!("\0\u{1}binary\0{}\0", pem("PRIVATE KEY")),
        format!("PuTTY-User-Key-File-3: ssh-ed25519\r\nPrivate-Lines: 1\r\n{MATERIAL}\r\n"),
        format!("AGE-SECRET-KEY-1{}", "QP".repeat(29)),
    ] {
        assert_eq!(find(&text), Some(PrivateKey), "{}", text.trim());
    }
    assert_eq!(find(BASE64.decode(MATERIAL.as_bytes()).unwrap()), Some(PrivateKey));
}

/// W1 accepts: public keys, and texts about secrets.
#[test]
fn other_files_pass() {
    for text in [
        pem("CERTIFICATE") + &pem("PUBLIC KEY"),
        "-----BEGIN PRIVATE KEY-----\n…\n-----END PRIVATE KEY-----\n".to_owned()
            + &pem("PUBLIC KEY"),
        "key = '-----BEGIN RSA PRIVATE KEY-----\\n' + wrap(this.getPrivateBaseKeyB64())".to_owned(),
        "Your key begins with AGE-SECRET-KEY-1.".to_owned(),
        "A key file has the lines `djdns-key 1` and `secret BASE64URL`.".to_owned(),
        format!("-----BEGIN CERTIFICATE-----\n{MATERIAL}\n{UPDATE_SECRET}\n"),
        "password internationalization".to_owned(),
        "<script src=password.3f2a5b7c4d6e2a3b4c5d.js>".to_owned(),
        "Write `Basic-Auth: user:password` into the file.".to_owned(),
        format!("https://shop.example/enter/{}", "5e".repeat(16)),
        "A".repeat(167),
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
        assert_eq!(find(bytes), Some(RecoveryCode));
    }
}

#[test]
fn the_secrets_of_another_machine_are_found() {
    let key = KeyFile::plain(&SecretKey::from_seed(&[7; 32])).to_text().to_string();
    let pass = [&[7; 32][..], &1_800_000_000_u64.to_be_bytes(), &[9; 64]].concat();
    let pass = BASE32_NOPAD.encode(&pass);

    for (secret, kind) in [
        (key, IdentityKey),
        (format!("key hmac-sha256:nas-0a1b2c {UPDATE_SECRET}"), UpdateSecret),
        (format!("RFC2136_TSIG_SECRET={UPDATE_SECRET}"), UpdateSecret),
        (format!("Password    {UPDATE_SECRET}"), UpdateSecret),
        (format!("https://club.example/#{pass}"), Pass),
        (pass.to_lowercase(), Pass),
        ("user djdns, password mzxw6ytboi3dkmrvgq4tqnzx".to_owned(), PlayerPassword),
        (r#""password":"mzxwqytboiadkmrvgqbtqnzx""#.to_owned(), PlayerPassword),
        ("<dt>Password</dt><dd><code>mzxw6ytboi3dkmrvgq4t".to_owned(), PlayerPassword),
        (format!("http://127.0.0.1:4711/enter/{}", "5e".repeat(16)), ConsoleAddress),
    ] {
        assert_eq!(find(format!("<p>My notes:\n{secret}</p>")), Some(kind), "{secret}");
    }
}

#[test]
fn some_files_are_secret_by_their_name() {
    for (name, text, kind) in [
        ("_headers", "/private/*\n  Basic-Auth: ann:sesame\n", Some(SitePassword)),
        ("_headers.txt", "# basic-auth: ann:sesame\n", Some(SitePassword)),
        ("netlify.toml", "Basic-Auth = \"ann:sesame\"\n", Some(SitePassword)),
        ("_headers", "# We use no Basic-Auth\n/*\n  X-Robots-Tag: none\n", None),
        ("users", "ann:$apr1$salt$hash\n", Some(SitePassword)),
        ("mirror.key", &format!("{MATERIAL}\n"), Some(TransferKey)),
        ("mirror.txt", MATERIAL, None),
        ("node.key", "0", Some(NodeKey)),
    ] {
        assert_eq!(find_with(&SecretSearch::default(), name, text.as_bytes()), kind, "{name}");
    }
}

#[test]
fn a_short_password_counts_only_after_its_label() {
    let mut search = SecretSearch::default();
    search.add_value(PlayerPassword, "music");
    search.add_value(UpdateSecret, UPDATE_SECRET);
    let find = |text: &str| find_with(&search, "file", text.as_bytes());

    assert_eq!(find("We make music"), None);
    assert_eq!(find("user djdns, password music"), Some(PlayerPassword));
    assert_eq!(find(UPDATE_SECRET), Some(UpdateSecret));
}
