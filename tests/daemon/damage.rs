//! Damaged files and a full disk: the daemon names what is lost, and everything else goes on.

use std::{
    fs,
    net::Ipv4Addr,
    path::{Path, PathBuf},
};

use djdns::client::ProblemArea;
use djdns_api::{
    control::calls::{ListPages, ReadPage, SubmitStatements},
    failure::FailureKind,
};
use djdns_base::id::Id;
use djdns_page::{
    name::{Name, Owner},
    origin_version,
};

use crate::support::{
    daemon::{Daemon, Home, Resolver, program},
    people::{approval, proposal, submission},
};

/// The id of this demonstration page.
fn page(daemon: &Daemon, name: &str) -> Id {
    daemon.call(&ReadPage { page: name.to_owned() }).expect(name).summary.page_id
}

/// Alice proposes an address for a new name of `ct.`; she and Bob approve it.
fn ratify(slot: u32, owner: &str, page: &Id) -> SubmitStatements {
    let owner = Owner::parse(owner, &Name::parse("ct.").expect("a name")).expect("a name");
    let parent = origin_version(page, &owner);
    let statement = proposal(page, "alice", slot, &owner, parent, ADDRESS);
    let sequence = u64::from(slot) + 1;
    let ballots = ["alice", "bob"].map(|p| approval(page, p, sequence, &statement.id()));
    submission(&[&statement, &ballots[0], &ballots[1]])
}

const ADDRESS: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 7);

/// A daemon that ratified `kept.ct.` and was killed.
fn a_killed_daemon(home: &Home) -> Id {
    let daemon = home.start();
    let page = page(&daemon, "ct.");
    daemon.submit(&ratify(0, "kept", &page)).expect("it is ratified");
    daemon.kill();
    page
}

fn expect_notice(daemon: &Daemon, words: &[&str]) {
    let is_it = |text: &String| words.iter().all(|word| text.contains(word));
    let mut problems = daemon.status().problems;
    problems
        .retain(|problem| matches!(problem.area(), ProblemArea::Storage | ProblemArea::General));
    let notices: Vec<String> = problems.iter().map(ToString::to_string).collect();
    assert!(notices.iter().any(is_it), "{words:?} in {notices:?}");
    assert!(daemon.said.iter().any(is_it), "{words:?} in {:?}", daemon.said);
}

#[test]
fn a_missing_or_torn_index_is_rebuilt_and_reported() {
    let delete = |index: &Path| fs::remove_dir_all(index).expect("it is there");
    let tear = |index: &Path| {
        let names = fs::read_dir(index).expect("it is there").map(|entry| entry.expect("a file"));
        let snapshots: Vec<PathBuf> = names
            .filter(|entry| entry.file_name().to_string_lossy().starts_with("snap."))
            .map(|entry| entry.path())
            .collect();
        // sled may not have written a snapshot yet. A torn one looks like this.
        let made = index.join("snap.0000000000000001");
        for snapshot in if snapshots.is_empty() { vec![made] } else { snapshots } {
            fs::write(snapshot, b"").expect("it can be torn");
        }
    };
    let check = |what: &str, spoil: &dyn Fn(&Path)| {
        let home = Home::new();
        a_killed_daemon(&home);
        spoil(&home.data_dir().join("index"));
        let daemon = home.start();
        expect_notice(&daemon, &["index was rebuilt", "nothing is lost"]);
        assert_eq!(daemon.resolver().addresses("kept.ct."), [ADDRESS], "{what}");
        daemon.kill();
        let said = home.start().said.clone();
        assert!(!said.iter().any(|line| line.contains("rebuilt")), "{what}, again: {said:?}");
    };
    check("deleted", &delete);
    check("torn", &tear);
}

#[test]
fn a_cut_log_is_reported_at_start_and_by_verify() {
    let home = Home::new();
    let page = a_killed_daemon(&home);
    let log = home.data_dir().join("pages").join(page.to_string()).join("log");
    fs::remove_dir_all(home.data_dir().join("index")).expect("it is there");
    let mut bytes = fs::read(&log).expect("the log");
    *bytes.last_mut().expect("it holds something") ^= 1;
    fs::write(&log, &bytes).expect("it can be damaged");
    let mut verify = home.program(&program());
    verify.args(["page", "verify", "ct", "--data-dir"]).arg(home.data_dir());
    let output = verify.stderr(std::process::Stdio::piped()).output().expect("it runs");
    let [shown, said] =
        [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).expect("text"));
    assert!(
        shown.contains("the end of the page's log file: ") && shown.contains("were removed"),
        "{shown}"
    );
    assert!(said.contains("note: ") && said.contains("the last change was interrupted"), "{said}");
}

#[test]
fn a_damaged_log_stops_its_own_page_only() {
    let home = Home::new();
    let page = a_killed_daemon(&home);
    let log = home.data_dir().join("pages").join(page.to_string()).join("log");
    let mut bytes = fs::read(&log).expect("the log");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(&log, &bytes).expect("it can be damaged");
    let daemon = home.start();
    expect_notice(&daemon, &["is not available", "is damaged at byte", &page.to_string()]);
    assert_eq!(daemon.resolver().addresses("kept.ct."), [] as [Ipv4Addr; 0]);
    let pages = daemon.call(&ListPages).expect("it lists its pages");
    let names: Vec<String> = pages.iter().map(|page| page.name.to_string()).collect();
    assert_eq!(names, [".", "ct.", "ff.ct.", "music.ct."], "its genesis still reads");
    let damaged: Vec<bool> = pages.iter().map(|page| page.damaged.is_some()).collect();
    assert_eq!(damaged, [false, true, false, false]);
    assert_eq!(daemon.resolver().addresses("localhost."), [Ipv4Addr::LOCALHOST]);
    assert_eq!(fs::read(&log).expect("the log"), bytes, "evidence is left as it is");
}

#[test]
fn a_full_disk_refuses_changes_and_answers_go_on() {
    let home = Home::new();
    let page = a_killed_daemon(&home);
    let log = home.data_dir().join("pages").join(page.to_string()).join("log");
    let length = || fs::metadata(&log).expect("the log").len();
    // The log may grow by some frames, as if the disk were full then. dash counts blocks of 512 bytes.
    // SIGXFSZ is handled as a service manager leaves it.
    let blocks = length() / 512 + 4;
    let serve = home.serve();
    let mut limited = home.program(Path::new("/bin/sh"));
    limited.arg("-c").arg(format!("ulimit -f {blocks}; exec \"$0\" \"$@\""));
    limited.arg(serve.get_program()).args(serve.get_args());
    let daemon = home.start_as(&mut limited);
    let resolver = daemon.resolver();
    let mut ratified = 1;
    let refusal = loop {
        match daemon.submit(&ratify(ratified, &format!("name-{ratified}"), &page)) {
            Ok(()) => ratified += 1,
            Err(failure) => break failure,
        }
        assert!(ratified < 100, "the limit is never met");
    };
    assert_eq!(refusal.kind, FailureKind::Refused);
    assert!(refusal.to_string().contains("the disk is full: nothing was changed"), "{refusal}");
    let health = daemon.health();
    assert!(health.starts_with("the disk is full"), "{health}");
    daemon.shows("disk is full, so changes are refused");
    let full = length();
    let refused = daemon.submit(&ratify(ratified, "again", &page)).expect_err("it is still full");
    assert!(refused.to_string().contains("the disk is full"), "{refused}");
    assert_eq!(length(), full, "a refused change leaves nothing behind");
    let check = |resolver: &Resolver| {
        assert_eq!(resolver.addresses("kept.ct."), [ADDRESS]);
        for n in 1..ratified {
            assert_eq!(resolver.addresses(&format!("name-{n}.ct.")), [ADDRESS], "{n}");
        }
        let gone = resolver.addresses(&format!("name-{ratified}.ct."));
        assert_eq!(gone, [] as [Ipv4Addr; 0], "a refused change is not served");
    };
    check(&resolver);
    daemon.kill();
    let daemon = home.start();
    check(&daemon.resolver());
    daemon.submit(&ratify(ratified, "again", &page)).expect("there is room again");
    assert_eq!(daemon.resolver().addresses("again.ct."), [ADDRESS]);
}
