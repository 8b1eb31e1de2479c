//! A daemon with secondaries in its configuration.

use std::{
    collections::BTreeSet, fs, net::UdpSocket, os::unix::fs::PermissionsExt, sync::Arc,
    time::Duration,
};

use djdns_api::control::calls::{ReadLog, ReadStats};
use djdns_dns::transfer::{Algorithm, Key, tsig};
use djdns_os::clock;
use djdns_page::name::Name;
use rustix::process::Signal;

use super::primary::{PATIENCE, SECRET, axfr, count, key, messages, signed};
use crate::support::daemon::{Daemon, Home, program};

/// A daemon that notifies this secondary of its pages.
fn start(home: &Home, mirror: &UdpSocket) -> (Daemon, std::path::PathBuf) {
    let secret = home.write("mirror.key", &data_encoding::BASE64.encode(&SECRET));
    fs::set_permissions(&secret, fs::Permissions::from_mode(0o600)).expect("it is ours");
    let mirror = mirror.local_addr().expect("it is bound");
    let config = home.write(
        "djdns.toml",
        &format!(
            "[transfer]\nkey = \"mirror\"\nsecret-file = \"mirror.key\"\nnotify = [\"{mirror}\"]\n"
        ),
    );
    let daemon = home.start_as(home.serve().arg("--config").arg(&config));
    (daemon, config)
}

#[test]
fn secondaries_are_notified_and_may_transfer() {
    let home = Home::new();
    let mirror = UdpSocket::bind("127.0.0.1:0").expect("a port is free");
    mirror.set_read_timeout(Some(PATIENCE)).expect("a time");
    let (daemon, config) = start(&home, &mirror);
    let mut message = [0; 2048];
    let len = mirror.recv(&mut message).expect("it is told");
    let signature = tsig::take(&message[..len]).expect("well formed").expect("it is signed");
    assert_eq!(signature.check(&key(), &[], clock::now()), Ok(()));
    assert_eq!(message[2] >> 3, 4, "NOTIFY");
    let page = Name::parse("ff.ct").expect("a name");
    let rcode = |request: Vec<u8>| messages(daemon.dns(), &request, 2)[0][3] & 15;
    let now = clock::now();
    // The first message may be about another page, while this one is still on its way to the secondaries.
    let begun = clock::ticks();
    while rcode(signed(axfr(&page), key(), now)) == 9 {
        assert!(clock::ticks() - begun < PATIENCE.as_millis() as u64, "it is never given");
        clock::pause(Duration::from_millis(10));
    }
    let found = messages(daemon.dns(), &signed(axfr(&page), key(), now), 2);
    assert!(count(&found) > 10 && found[0][3] & 15 == 0, "{found:?}");
    let strange = Key::new(key().name().clone(), key().algorithm(), &[6; 32]).expect("long enough");
    assert_eq!(rcode(axfr(&page)), 5);
    assert_eq!(rcode(signed(axfr(&page), strange.clone(), now)), 9);
    assert_eq!(rcode(signed(axfr(&page), key(), now - 1000)), 9);
    let unknown = Name::parse("no.such.page").expect("a name");
    assert_eq!(rcode(signed(axfr(&unknown), key(), now)), 9);
    // Another secret in the same file.
    home.write("mirror.key", &data_encoding::BASE64.encode(&[6; 32]));
    daemon.signal(Signal::HUP);
    logged(&daemon, "configuration reloaded: changed: the secret of [transfer]");
    assert_eq!(rcode(signed(axfr(&page), key(), now)), 9);
    assert_eq!(rcode(signed(axfr(&page), strange.clone(), now)), 0);
    // Without its section in the configuration, the key is unknown, and the secondary may transfer nothing.
    fs::write(&config, "").expect("it is ours");
    daemon.signal(Signal::HUP);
    let begun = clock::ticks();
    while rcode(signed(axfr(&page), strange.clone(), now)) != 9 {
        assert!(clock::ticks() - begun < PATIENCE.as_millis() as u64, "it is still given");
        clock::pause(Duration::from_millis(10));
    }
}

#[test]
fn the_key_of_a_public_domain_copies_no_other_page() {
    let home = Home::new();
    let secret = home.write("mirror.key", &data_encoding::BASE64.encode(&SECRET));
    fs::set_permissions(&secret, fs::Permissions::from_mode(0o600)).expect("it is ours");
    let settings = "[public]\n'ff.ct' = ['ns.example.net']\n\
                    [transfer]\nkey = 'mirror'\nsecret-file = 'mirror.key'\n";
    let daemon =
        home.start_as(home.serve().arg("--config").arg(home.write("djdns.toml", settings)));
    let rcode = |page: &str| {
        let request = signed(axfr(&Name::parse(page).expect("a name")), key(), clock::now());
        messages(daemon.dns(), &request, 2)[0][3] & 15
    };
    let wait_for_transfer = |page: &str| {
        let begun = clock::ticks();
        while rcode(page) != 0 {
            assert!(clock::ticks() - begun < PATIENCE.as_millis() as u64, "{page} is never given");
            clock::pause(Duration::from_millis(10));
        }
    };

    wait_for_transfer("ff.ct");
    assert_eq!(rcode("ct"), 9);

    home.write("djdns.toml", &format!("{settings}pages = ['ff.ct', 'ct']\n"));
    daemon.signal(Signal::HUP);
    wait_for_transfer("ct");
}

/// Answers as the secondary of one page until it was notified of all four pages of the demonstration.
fn answer_as_mirror_of(page: &str, mirror: &UdpSocket) {
    let key = Arc::new(key());
    let mut notified = BTreeSet::new();
    while notified.len() < 4 {
        let mut message = [0; 2048];
        let (len, daemon) = mirror.recv_from(&mut message).expect("it is told");
        let asked = tsig::take(&message[..len]).expect("well formed").expect("it is signed");
        let read = hickory_proto::op::Message::from_vec(&message[..len]).expect("well formed");
        let name = read.queries[0].name().to_string();
        let mut answer = asked.message.clone();
        (answer[2], answer[3]) = (answer[2] | 0x80, if name == page { 0 } else { 9 });
        asked.signer(key.clone()).sign(&mut answer, clock::now());
        mirror.send_to(&answer, daemon).expect("loopback");
        notified.insert(name);
    }
}

/// The daemon's log, each line with its level, once it has these words.
fn logged(daemon: &Daemon, words: &str) -> String {
    let (mut log, mut from, begun) = (String::new(), 0, clock::ticks());
    while !log.contains(words) {
        assert!(clock::ticks() - begun < PATIENCE.as_millis() as u64, "no `{words}`: {log}");
        let part = daemon.call(&ReadLog { from, wait: true }).expect("it has a log");
        from = part.next;
        for line in part.lines {
            let level = serde_json::json!(line.level);
            log += &format!("{} {}\n", level.as_str().expect("a word"), line.message);
        }
    }
    log
}

/// The messages that an operator sees while setting up the secondary of one page, for each mistake.
#[test]
fn failed_notifications_are_logged_and_counted() {
    let home = Home::new();
    let mirror = UdpSocket::bind("127.0.0.1:0").expect("a port is free");
    mirror.set_read_timeout(Some(PATIENCE)).expect("a time");
    let (daemon, _) = start(&home, &mirror);
    let address = mirror.local_addr().expect("it is bound");
    answer_as_mirror_of("ff.ct.", &mirror);
    let page = Name::parse("ff.ct").expect("a name");
    let now = clock::now();
    let ask = |request: &[u8]| messages(daemon.dns(), request, 2);
    let named = |name: &str, algorithm| {
        Key::new(Name::parse(name).expect("a name"), algorithm, &SECRET).expect("long enough")
    };
    let strange = Key::new(key().name().clone(), key().algorithm(), &[6; 32]).expect("long enough");
    let (sha256, sha512) = (Algorithm::Sha256, Algorithm::Sha512);
    ask(&signed(axfr(&page), strange.clone(), now));
    ask(&signed(axfr(&page), strange, now));
    ask(&signed(axfr(&page), named("mirror", sha512), now));
    ask(&signed(axfr(&page), named("miror", sha256), now));
    ask(&signed(axfr(&page), key(), now - 1000));
    ask(&signed(axfr(&Name::parse("no.page").expect("a name")), key(), now));
    ask(&axfr(&page));
    let sum = || {
        let secondary = daemon.status().secondaries.expect("there is a key").remove(0);
        (secondary.pages, Vec::from_iter(secondary.problems.iter().map(ToString::to_string)))
    };
    let (pages, troubles) = sum();
    assert_eq!((pages, troubles.len()), (1, 1), "{troubles:?}");
    assert!(
        troubles[0]
            .contains("refused to transfer ff.ct to 127.0.0.1: its request has no TSIG signature")
    );
    assert!(daemon.health().contains("something needs attention"), "{}", daemon.health());
    ask(&signed(axfr(&page), key(), now));
    assert_eq!(sum(), (1, vec![]));
    let log =
        logged(&daemon, &format!("info the secondary {address} accepts NOTIFY for 1 of 4 pages"));
    assert!(
        log.contains("info transferred ff.ct. with serial 0 to 127.0.0.1 (AXFR, 28 records, "),
        "{log}"
    );
    assert!(!log.contains("warn the secondary"), "it need not have them all: {log}");
    for words in [
        "its secret for the key mirror differs (BADSIG)",
        "it signed with hmac-sha512, but the key mirror is for hmac-sha256 (BADKEY)",
        "it signed with the unknown key miror (BADKEY). The key of [transfer] is mirror",
        "refused to transfer no.page to 127.0.0.1: no page of that name is stored here",
        "refused to transfer ff.ct to 127.0.0.1: its request has no TSIG signature. Use the key mirror (hmac-sha256)",
    ] {
        assert_eq!(log.matches(words).count(), 1, "{words}\n{log}");
    }
    // The daemon read its clock after this test did.
    let is_behind = |later| {
        let seconds = 1000 + later;
        log.matches(&format!("its clock is {seconds} s behind this machine's clock (BADTIME)"))
            .count()
    };
    assert_eq!((0..=clock::now() - now).map(is_behind).sum::<usize>(), 1, "{log}");
    let stats = daemon.call(&ReadStats).expect("it counts");
    let numbers = stats.mirrors.expect("there is a key");
    assert_eq!((numbers.transfers["axfr"], numbers.refused["other-secret"]), (1, 2));
}

#[test]
fn a_secret_that_other_users_can_read_is_refused() {
    let home = Home::new();
    let secret = home.write("mirror.key", &data_encoding::BASE64.encode(&SECRET));
    fs::set_permissions(&secret, fs::Permissions::from_mode(0o644)).expect("it is ours");
    let text = "[transfer]\nkey = \"mirror\"\nsecret-file = \"mirror.key\"\n";
    let config = home.write("djdns.toml", text);
    let mut command = home.program(&program());
    let output = command.args(["config", "check"]).arg(&config).status().expect("it runs");
    assert_eq!(output.code(), Some(1));
    home.errors_until("chmod 600");
}
