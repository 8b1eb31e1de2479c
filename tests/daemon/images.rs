//! A large page is answered from its image after a restart, and is the same page.

use std::{fs, net::Ipv4Addr, os::unix::fs::PermissionsExt, path::PathBuf};

use djdns_api::control::calls::{ForgetPage, ImportStagedPage, ReadLog, ReadPage, TrustPage};
use djdns_base::id::Id;
use djdns_node::limits::IMAGE_NAMES_MIN;
use djdns_page::{
    name::{Name, Owner},
    origin_version,
};

use crate::support::{
    daemon::{Daemon, Home, call},
    people::{address, approval, found, proposal, staging, submission},
};

const WORDS: &str = "large pages are still loading";

/// A trusted page with enough names for an image.
fn a_large_page(daemon: &Daemon) -> Id {
    let name = Name::parse("large.").expect("a name");
    let owner = |n: usize| Owner::parse(&format!("n{n}"), &name).expect("a name");
    let (page, raw) = found("large.", (0..IMAGE_NAMES_MIN).map(|n| (owner(n), address(n as u32))));
    let mut client = daemon.client();
    let id = page.id();
    call(&mut client, &staging(raw)).expect("it is staged");
    call(&mut client, &ImportStagedPage).expect("it is imported");
    call(&mut client, &TrustPage { name, page: id }).expect("it is trusted");
    id
}

fn image(home: &Home, page: &Id) -> PathBuf {
    home.data_dir().join("pages").join(page.to_string()).join("image")
}

fn entries(daemon: &Daemon) -> usize {
    daemon.call(&ReadPage { page: "large.".to_owned() }).expect("it is here").summary.entries
}

/// The daemon's log.
fn said(daemon: &Daemon) -> String {
    format!("{:?}", daemon.call(&ReadLog { from: 0, wait: false }).expect("it has a log"))
}

#[test]
fn a_restart_answers_from_images_before_logs_are_read() {
    let home = Home::new();
    let daemon = home.start();
    let page = a_large_page(&daemon);
    assert!(daemon.terminate().success());
    let mode = fs::metadata(image(&home, &page)).expect("it was written").permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    let old_image = fs::read(image(&home, &page)).expect("it is there");

    let daemon = home.start();
    assert_eq!(daemon.resolver().addresses("n7.large."), [address(7)]);
    // This question comes before the log is read, and its answer covers the whole page.
    assert_eq!(entries(&daemon), IMAGE_NAMES_MIN);
    assert!(said(&daemon).contains(WORDS), "{}", said(&daemon));
    let name = Name::parse("large.").expect("a name");
    let owner = Owner::parse("new", &name).expect("a name");
    let change = proposal(&page, "alice", 0, &owner, origin_version(&page, &owner), ADDRESS);
    let ballots = ["alice", "bob"].map(|person| approval(&page, person, 1, &change.id()));
    daemon.submit(&submission(&[&change, &ballots[0], &ballots[1]])).expect("it is ratified");
    daemon.kill();

    // An image that lacks the change is not used. After loading, a thread of low priority may already have written a newer one.
    fs::write(image(&home, &page), old_image).expect("it is put back");
    let daemon = home.start();
    assert_eq!(daemon.resolver().addresses("new.large."), [ADDRESS]);
    assert!(!said(&daemon).contains(WORDS), "{}", said(&daemon));
    assert!(daemon.terminate().success());

    let daemon = home.start();
    assert_eq!(daemon.resolver().addresses("new.large."), [ADDRESS]);
    assert_eq!(entries(&daemon), IMAGE_NAMES_MIN);
    assert!(said(&daemon).contains(WORDS), "{}", said(&daemon));
    daemon.call(&ForgetPage { page: page.to_string(), untrust: true }).expect("it is let go of");
    assert!(!image(&home, &page).exists());
    assert!(daemon.terminate().success());
    let daemon = home.start();
    assert_eq!(daemon.resolver().addresses("n7.large."), [] as [Ipv4Addr; 0]);
}

const ADDRESS: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 7);
