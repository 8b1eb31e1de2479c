//! No secret that djdns prints or stores gets into a site, and no output replaces a key.
//!
//! [`samples`] has an arm for each [`SecretKind`], so a new kind does not compile without a sample.

#![expect(clippy::disallowed_methods, reason = "real processes need real deadlines")]

use std::{
    fs::{self, File},
    io::Write,
    os::unix::fs::{OpenOptionsExt, PermissionsExt, symlink},
    time::{Duration, Instant},
};

use djdns_client::secrets::SecretKind;
use flate2::{
    Compression, Crc,
    write::{DeflateEncoder, GzEncoder},
};

use super::club::Club;
use crate::support::daemon::PATIENCE;

const PUBLISH: &str = "site publish site blog.ourclub --as ann";
const TRANSFER_KEY: &str = "3q2+7wABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhs=\n";
const TOPIC: &str = "https://ntfy.example/ann-0123456789abcdef";
const PEM_KEY: &str = "-----BEGIN PRIVATE KEY-----\n\
    MC4CAQAwBQYDK2VwBCIEIAcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcH\n\
    -----END PRIVATE KEY-----\n";

/// Bytes of each block that [`zstandard`] and [`brotli`] write. No secret is left in one piece.
const BLOCK_BYTES: usize = 7;

type PackFn = fn(&[u8]) -> Vec<u8>;

/// The formats that djdns searches. A message lists as many files.
const SEARCHED_FORMATS: [(&str, PackFn); 8] = [
    ("plain", <[u8]>::to_vec),
    ("gzip", gzip),
    ("zstandard", zstandard),
    ("brotli.br", brotli),
    ("brotli", brotli),
    ("tar", tar),
    ("zip", zip),
    ("nested", |bytes| zip(&gzip(&tar(bytes)))),
];

/// The first bytes of formats that djdns refuses, whatever they contain.
const OTHER_FORMATS: [(&str, &[u8]); 6] = [
    ("xz", b"\xfd7zXZ\0"),
    ("bzip2", b"BZh91AY&SY"),
    ("7z", b"7z\xbc\xaf\x27\x1c"),
    ("RAR", b"Rar!\x1a\x07\x01\0"),
    ("LZ4", b"\x04\x22\x4d\x18"),
    ("OpenPGP", b"\x8c\x0d\x04\x09"),
];

/// The forms in which a user gets a secret of this kind.
fn samples(club: &Club, kind: SecretKind) -> Vec<Vec<u8>> {
    let print = |lines: &[&str]| lines.iter().map(|line| redirect(club, line)).collect();
    let read = |file: &str| vec![fs::read(club.path(file)).unwrap()];
    match kind {
        SecretKind::Backup => print(&["backup --keys -"]),
        SecretKind::IdentityKey => print(&["key export ann"]),
        SecretKind::RecoveryCode => print(&["key code ann", "key code ann --json"]),
        SecretKind::UpdateSecret => {
            print(&["name secret nas.homelab", "name secret nas.homelab --json"])
        }
        SecretKind::Pass => print(&[
            "gateway pass club.example --qr --as ann",
            "gateway pass club.example --header --as ann",
            "gateway pass club.example --json --as ann",
        ]),
        SecretKind::PlayerPassword => print(&["track player --json"]),
        SecretKind::ConsoleAddress => print(&["open --print", "open --json"]),
        SecretKind::NoticeAddress => print(&["autostart --off --json"]),
        SecretKind::NodeKey => read("host/node.key"),
        SecretKind::DataFile => read("host/name-keys"),
        SecretKind::TransferKey => read(".config/djdns/mirror.key"),
        SecretKind::PrivateKey => vec![PEM_KEY.into()],
        SecretKind::SitePassword => vec![b"ann:$apr1$salt$hash\n".to_vec()],
    }
}

/// What a command prints into a file that everyone could read before. The file has to be private then.
fn redirect(club: &Club, line: &str) -> Vec<u8> {
    let path = club.path("printed");
    let file = File::create(&path).unwrap();
    set_mode(club, "printed", 0o644);
    let mut child = club.command_on("host", line).stdout(file).spawn().unwrap();

    // The console keeps running after it has printed its address.
    if line.starts_with("open") {
        let deadline = Instant::now() + PATIENCE;
        while !fs::read(&path).unwrap().ends_with(b"\n") && Instant::now() < deadline {
            djdns_os::clock::pause(Duration::from_millis(10));
        }
        child.kill().unwrap();
    }
    let errors = child.wait_with_output().unwrap().stderr;

    let printed = fs::read(&path).unwrap();
    assert!(!printed.is_empty(), "{line}: {}", String::from_utf8_lossy(&errors));
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600, "{line}");
    printed
}

fn set_mode(club: &Club, file: &str, mode: u32) {
    fs::set_permissions(club.path(file), fs::Permissions::from_mode(mode)).unwrap();
}

/// A club whose host has a secret of each kind, and a folder with a start page.
fn club_with_secrets() -> Club {
    let mut club = club_with_folder();
    club.run("name claim --page homelab");
    club.write(
        ".config/djdns/djdns.toml",
        "[transfer]\nkey = 'mirror'\nsecret-file = 'mirror.key'\n",
    );
    club.write(".config/djdns/mirror.key", TRANSFER_KEY);
    set_mode(&club, ".config/djdns/mirror.key", 0o600);
    club.write(".config/djdns/keys/notices/login.json", &format!(r#"{{"url":"{TOPIC}"}}"#));
    club
}

fn club_with_folder() -> Club {
    let mut club = Club::new(1, "www A 192.0.2.1\n", "");
    club.write("site/index.html", "hello");
    club
}

/// The message with which the site is refused while it has these files.
fn refusal(club: &mut Club, files: &[(&str, Vec<u8>)]) -> String {
    for (name, bytes) in files {
        fs::write(club.path("site").join(name), bytes).unwrap();
    }
    let output = club.attempt_on("host", PUBLISH);
    for (name, _) in files {
        fs::remove_file(club.path("site").join(name)).unwrap();
    }

    let said = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(1), "{said}");
    said
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

/// A frame of raw blocks (RFC 8878, section 3.1.1).
fn zstandard(bytes: &[u8]) -> Vec<u8> {
    let mut frame = b"\x28\xb5\x2f\xfd\0\0".to_vec();
    for block in bytes.chunks(BLOCK_BYTES) {
        frame.extend([(block.len() as u8) << 3, 0, 0]);
        frame.extend(block);
    }
    frame.extend([1, 0, 0]);
    frame
}

/// A stream of uncompressed meta-blocks (RFC 7932, section 9.2).
fn brotli(bytes: &[u8]) -> Vec<u8> {
    let mut stream = Vec::new();
    for block in bytes.chunks(BLOCK_BYTES) {
        let header = (block.len() as u32 - 1) << 3 | 1 << 19;
        // The stream's first bit is the size of its window.
        let header = header << u32::from(stream.is_empty());
        stream.extend(&header.to_le_bytes()[..3]);
        stream.extend(block);
    }
    stream.push(3);
    stream
}

fn tar(bytes: &[u8]) -> Vec<u8> {
    let mut archive = tar::Builder::new(Vec::new());
    for (name, file) in [("readme", &b"hello"[..]), ("folder/saved", bytes)] {
        let mut header = tar::Header::new_gnu();
        header.set_size(file.len() as u64);
        archive.append_data(&mut header, name, file).unwrap();
    }
    archive.into_inner().unwrap()
}

/// An archive with one deflated file (PKWARE's APPNOTE.TXT, section 4.3).
fn zip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = DeflateEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(bytes).unwrap();
    let packed = encoder.finish().unwrap();
    let mut crc = Crc::new();
    crc.update(bytes);

    let size = |bytes: &[u8]| (bytes.len() as u32).to_le_bytes();
    let sums = [crc.sum().to_le_bytes(), size(&packed), size(bytes)].concat();
    let fields = [&b"\x14\0\0\0\x08\0\0\0\x21\0"[..], &sums, b"\x05\0\0\0"].concat();
    let entry = [&b"PK\x03\x04"[..], &fields, b"saved", &packed].concat();
    let directory = [&b"PK\x01\x02\x14\0"[..], &fields, &[0; 14], b"saved"].concat();
    let end = [&b"PK\x05\x06\0\0\0\0\x01\0\x01\0"[..], &size(&directory), &size(&entry), b"\0\0"];
    [&entry[..], &directory, &end.concat()].concat()
}

/// W1 refuses: each kind of secret, plain and in each format of archives.
#[test]
fn no_kind_of_secret_is_published() {
    let mut club = club_with_secrets();
    for kind in SecretKind::ALL {
        let samples = samples(&club, *kind);
        assert!(!samples.is_empty(), "{kind}");

        for sample in &samples {
            let said =
                refusal(&mut club, &SEARCHED_FORMATS.map(|(name, pack)| (name, pack(sample))));
            for (name, _) in SEARCHED_FORMATS {
                assert!(
                    said.contains(&format!("  {name} has {kind}\n")),
                    "{kind} in {name}: {said}"
                );
            }
        }

        let packed = gzip(&samples[0]);
        let said = refusal(
            &mut club,
            &OTHER_FORMATS.map(|(name, start)| (name, [start, &packed].concat())),
        );
        for (name, _) in OTHER_FORMATS {
            assert!(said.contains(&format!("djdns does not unpack {name}\n")), "{said}");
        }
    }
    assert!(!club.zone().contains("SITE"));

    // The same formats pass without a secret.
    for (name, pack) in SEARCHED_FORMATS {
        fs::write(club.path("site").join(name), pack(b"The club meets on Fridays.")).unwrap();
    }
    club.run(PUBLISH);
    assert!(club.zone().contains("blog SITE"));
}

#[test]
fn a_file_that_is_named_is_published() {
    let mut club = club_with_folder();
    let code = club.run("key code ann");
    club.write("site/cert.pem", &PEM_KEY.replace("PRIVATE KEY", "CERTIFICATE"));
    club.write("site/tls/example.pem", PEM_KEY);
    club.write("site/notes.txt", &format!("my code is {code}."));
    club.write("site/tls/source.tar.bz2", "BZh91AY&SY");
    club.says(PUBLISH, 1, "tls/source.tar.bz2 cannot be searched");

    // A folder allows its archives, but no secret that is found.
    let publish = format!("{PUBLISH} --yes --allow-secret tls");
    club.says(&publish, 1, "tls/example.pem has a private key\nMove");
    let publish = format!("{publish} --allow-secret tls/example.pem");
    club.says(&publish, 1, "notes.txt has a recovery code");

    club.run(&format!("{publish} --allow-secret site/notes.txt"));
    assert!(club.zone().contains("blog SITE"));
}

#[test]
fn a_file_more_private_than_the_start_page_is_refused() {
    let mut club = club_with_folder();
    club.write("site/config/wp-config.php", "<?php");
    let check = format!("{PUBLISH} --dry-run");

    for (page, folder, file, code) in [
        (0o644, 0o755, 0o600, 1),
        (0o644, 0o755, 0o640, 1),
        (0o644, 0o700, 0o644, 1),
        (0o640, 0o750, 0o600, 1),
        (0o644, 0o711, 0o444, 0),
        (0o640, 0o750, 0o640, 0),
        (0o600, 0o700, 0o600, 0),
    ] {
        set_mode(&club, "site/index.html", page);
        set_mode(&club, "site/config", folder);
        set_mode(&club, "site/config/wp-config.php", file);
        club.says(
            &check,
            code,
            if code == 0 { "2 files" } else { "wp-config.php is readable by fewer" },
        );
    }

    set_mode(&club, "site/index.html", 0o644);
    club.run(&format!("{check} --allow-secret config/wp-config.php"));
}

#[test]
fn dropping_an_access_rule_needs_consent() {
    let mut club = club_with_folder();
    club.write("site/members/.htaccess", "ErrorDocument 404 /\nRequire valid-user\n");
    club.write("site/_redirects", "/board/* /index.html 401!\n");
    club.says(PUBLISH, 1, "  members/.htaccess, line 2\n  _redirects, line 1\n");
    club.says(&format!("{PUBLISH} --dry-run"), 0, "has access rules");

    club.write("site/_headers", "/members/*\n  Basic-Auth: ann:sesame\n");
    club.says(&format!("{PUBLISH} --yes"), 1, "_headers has a password");
    club.says(&format!("{PUBLISH} --allow-secret _headers"), 1, "_headers, line 2");
    assert!(!club.zone().contains("SITE"));

    fs::remove_file(club.path("site/_headers")).unwrap();
    club.run(&format!("{PUBLISH} --yes"));
    assert!(club.zone().contains("blog SITE"));
}

#[test]
fn only_an_export_is_replaced_without_consent() {
    let mut club = club_with_folder();
    for format in ["bundle", "snapshot", "json", "zone"] {
        let export = format!("page export ourclub --format {format} -o out");
        club.write("out", "");
        club.run(&export);
        club.run(&export);
    }
    club.says("page export ourclub --format bundle -o out", 1, "add --yes");
    club.run("page create other --participant ann");
    club.says("page export other -o out", 1, "add --yes");

    club.write("out", "my thesis");
    club.says("page export ourclub -o out", 1, "add --yes");
    club.says("agent result 4c5d6e -o out", 1, "add --yes");
    assert_eq!(fs::read(club.path("out")).unwrap(), b"my thesis");
    club.run("page export ourclub -o out --yes");
    assert!(fs::read_to_string(club.path("out")).unwrap().contains("192.0.2.1"));
}

#[test]
fn no_output_replaces_a_key() {
    let mut club = club_with_secrets();
    for kind in SecretKind::ALL.iter().filter(|kind| kind.is_key()) {
        let sample = samples(&club, *kind).remove(0);
        fs::write(club.path("out"), &sample).unwrap();
        club.says("page export ourclub -o out --yes", 1, &format!("out has {kind}"));
        assert_eq!(fs::read(club.path("out")).unwrap(), sample);
    }

    symlink(club.key_file("ann"), club.path("link")).unwrap();
    let log = format!("host/pages/{}/log", club.id);
    for command in
        ["page export ourclub --yes -o", "agent result 4c5d6e --yes -o", "backup --keys --force"]
    {
        for file in ["link", "host/node.key", &log] {
            club.says(&format!("{command} {file}"), 1, "so it is not replaced");
        }
    }
}

#[test]
fn a_killed_backup_leaves_no_keys() {
    let mut club = club_with_folder();
    let folder = club.path("backups");
    fs::create_dir(&folder).unwrap();
    let folder = folder.canonicalize().unwrap();
    let has_partial_file = || {
        let mut entries = fs::read_dir(&folder).unwrap();
        entries.any(|entry| entry.unwrap().file_name().to_string_lossy().ends_with("partial"))
    };

    // On a busy machine, a backup can end before this test sees it.
    let deadline = Instant::now() + PATIENCE;
    loop {
        assert!(Instant::now() < deadline, "no backup was interrupted");
        let mut child = club.command_on("host", "backup --keys backups/first").spawn().unwrap();
        let descriptors = format!("/proc/{}/fd", child.id());
        let is_writing = || {
            let mut open = fs::read_dir(&descriptors).into_iter().flatten().flatten();
            open.any(|entry| {
                fs::read_link(entry.path()).is_ok_and(|file| file.parent() == Some(&folder))
            })
        };
        while !is_writing() && child.try_wait().unwrap().is_none() {
            std::thread::yield_now();
        }
        child.kill().unwrap();
        child.wait().unwrap();
        if fs::remove_file(folder.join("first")).is_err() {
            break;
        }
    }

    let unnamed = File::options().write(true).custom_flags(libc::O_TMPFILE).open(&folder);
    assert!(unnamed.is_err() || !has_partial_file());

    // A file system without such files keeps the partial file until the next backup, which may have another name.
    club.write("backups/first.1-0.djdns-partial", "djdns-backup");
    club.run("backup --keys backups/second");
    assert!(!has_partial_file());
}
