//! Data directories and keys of the released version open, and their pages go on.
//!
//! `released/data.tar.gz` was made with commit a95df9b (data format 1): five pages with every kind of
//! statement, one of them large enough for an image. It is never changed.

use std::fs::File;

use flate2::read::GzDecoder;
use std::{net::Ipv4Addr, process::Stdio};

use crate::support::{
    clock::Clock,
    daemon::{Home, Resolver, program},
};

const DATA: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/daemon/released/data.tar.gz");
/// A minute after the data was made (18 December 2026, 21:30 UTC). Its petition and its open operation
/// are still valid then.
const MADE: i64 = 1_797_629_400;

/// The released data in a home of its own, and the clock of its time.
struct Released {
    home: Home,
    clock: Clock,
}

impl Released {
    fn unpack() -> Released {
        let home = Home::new();
        let data_dir = home.data_dir();
        let folder = data_dir.parent().expect("it is in the home");
        let archive = GzDecoder::new(File::open(DATA).expect("the archive is there"));
        tar::Archive::new(archive).unpack(folder).expect("the archive is whole");
        let clock =
            Clock::new(data_dir.with_file_name("clock"), MADE - djdns_os::clock::now() as i64);
        Released { home, clock }
    }

    /// Runs a command that has to succeed, and returns what it prints.
    #[track_caller]
    fn run(&self, words: &str) -> String {
        let mut command = self.home.program(&program());
        command.envs(self.clock.environment()).arg("--data-dir").arg(self.home.data_dir());
        command.arg("-q").args(words.split(' ')).stderr(Stdio::piped());
        let output = command.output().expect("it starts");
        let [printed, error] = [output.stdout, output.stderr].map(String::from_utf8_lossy_owned);
        assert!(output.status.success(), "djdns {words}: {error}");
        printed
    }
}

#[track_caller]
fn check(resolver: &Resolver, name: &str, expect: &[[u8; 4]]) {
    let expect: Vec<Ipv4Addr> = expect.iter().copied().map(Ipv4Addr::from).collect();
    assert_eq!(resolver.addresses(name), expect, "{name}");
}

#[test]
fn data_of_the_release_opens_and_takes_changes() {
    let released = Released::unpack();
    let mut serve = released.home.serve();
    serve.envs(released.clock.environment());
    let daemon = released.home.start_as(&mut serve);
    let resolver = daemon.resolver();
    // The demonstration stops beside real pages, and the page that it links gets an anchor.
    check(&resolver, "brickwindows.ff.ct.", &[]);
    check(&resolver, "www.club.ff.ct.", &[[192, 0, 2, 80]]);
    check(&resolver, "x.guests.club.ff.ct.", &[[192, 0, 2, 9]]);
    check(&resolver, "n777.many.", &[[192, 0, 2, 1]]);
    check(&resolver, "n11999.many.", &[[192, 0, 2, 1]]);
    for page in [".", "ct", "ff.ct", "club.ff.ct", "many"] {
        released.run(&format!("page verify {page} --full"));
    }
    let participants = released.run("page participants club.ff.ct --json");
    assert_eq!(participants.matches("\"share_bp\"").count(), 6, "{participants}");
    let open = released.run("proposals club.ff.ct --json");
    assert!(open.contains("later"), "{open}");
    let petitions = released.run("requests club.ff.ct --json");
    assert!(petitions.contains("friend"), "{petitions}");

    let operation = released.run("set --page club.ff.ct after A 192.0.2.90 --as ann");
    released.run(&format!("vote club.ff.ct {} --approve --as ben", operation.trim()));
    check(&resolver, "after.club.ff.ct.", &[[192, 0, 2, 90]]);
    released.run("demo");
    assert!(daemon.terminate().success());
    let daemon = released.home.start_as(&mut serve);
    check(&daemon.resolver(), "brickwindows.ff.ct.", &[[192, 0, 2, 42], [198, 51, 100, 42]]);
    check(&daemon.resolver(), "after.club.ff.ct.", &[[192, 0, 2, 90]]);
    check(&daemon.resolver(), "n777.many.", &[[192, 0, 2, 1]]);
}
