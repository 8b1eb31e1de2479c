//! A daemon at the limit on open files.

use std::{
    io::{Read, Write},
    net::{Ipv4Addr, TcpStream},
    path::Path,
    time::Duration,
};

use djdns::{limits::OPEN_FILES_MAX, system};

use crate::support::daemon::{Daemon, Home, PATIENCE};

/// Descriptors that a daemon gets beyond those that it has at rest. Its start takes a few for a moment.
const SPARE_FILES: usize = 24;

/// Starts a daemon with this limit on open files (`ulimit -n`).
fn with_files(home: &Home, limit: &str) -> Daemon {
    let script = format!("ulimit {limit}; exec \"$0\" \"$@\"");
    let serve = home.serve();
    let mut command = home.program(Path::new("/bin/sh"));
    command.args(["-c", &script]).arg(serve.get_program()).args(serve.get_args());
    home.start_as(&mut command)
}

#[track_caller]
fn wait_for(what: &str, holds: impl Fn() -> bool) {
    let end = system::ticks() + PATIENCE.as_millis() as u64;
    while !holds() {
        assert!(system::ticks() < end, "waited in vain for {what}");
        system::pause(Duration::from_millis(10));
    }
}

/// Without a free descriptor the daemon still answers over UDP, accepts a TCP connection as soon as another
/// one closes, and does not spin.
#[test]
fn a_daemon_out_of_descriptors_goes_on_answering() {
    let home = Home::new();
    // The count depends on the number of processors. The second start opens what the first has created.
    drop(home.start());
    let resting = home.start();
    wait_for("an idle daemon", || (0..10).all(|_| resting.is_idle()));
    let limit = resting.open_files() + SPARE_FILES;
    drop(resting);
    let daemon = with_files(&home, &format!("-n {limit}"));
    let resolver = daemon.resolver();
    let mut silent: Vec<TcpStream> = (0..200)
        .map(|_| TcpStream::connect(daemon.dns()).expect("the system accepts for it"))
        .collect();
    assert_eq!(resolver.addresses("localhost."), [Ipv4Addr::LOCALHOST]);
    // Each thread that blocks in `accept` has reserved a descriptor, which is not listed.
    wait_for("the limit on open files", || daemon.open_files() >= limit - 5);
    // A daemon that spins always has a running thread, however busy the machine is.
    wait_for("an idle daemon", || (0..10).all(|_| daemon.is_idle()));
    // The last connection waits behind the others.
    let mut last = silent.pop().expect("two hundred");
    last.set_read_timeout(Some(PATIENCE)).expect("a time");
    last.write_all(
        b"\x00\x1bdj\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00\x09localhost\x00\x00\x01\x00\x01",
    )
    .expect("it is open");
    drop(silent);
    let mut length = [0; 2];
    last.read_exact(&mut length).expect("an answer");
    assert_eq!(resolver.addresses("localhost."), [Ipv4Addr::LOCALHOST]);
}

/// Forwarded queries at their limit need more descriptors than the usual soft limit.
#[test]
fn the_limit_on_open_files_is_raised_to_the_hard_one() {
    let home = Home::new();
    let daemon = with_files(&home, "-S -n 64");
    let limits =
        std::fs::read_to_string(format!("/proc/{}/limits", daemon.pid())).expect("it runs");
    let line = limits.lines().find_map(|line| line.strip_prefix("Max open files"));
    let words: Vec<&str> = line.expect("there is such a limit").split_whitespace().collect();
    let enough = words[1].parse().map_or(OPEN_FILES_MAX, |hard: u64| hard.min(OPEN_FILES_MAX));
    assert_eq!(words[0], enough.to_string(), "{limits}");
}
