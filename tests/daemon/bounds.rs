//! The threads and descriptors of a daemon: at rest, and at the limit on open files.
//!
//! On two processors a new node has these descriptors. Each further processor adds a DNS worker with six more.
//!
//! | descriptors of a new node | for |
//! |---|---|
//! | 16 | four tokio runtimes: the shared one, the main thread's, and one for each DNS worker. tokio gives each an epoll, its duplicate, a waker and a socket for signals |
//! | 6 | DNS on two addresses: TCP, and UDP for each worker |
//! | 6 | multicast DNS: the library has an epoll, a waker, and two sockets with a duplicate each |
//! | 4 | HTTP listeners: status, music, and sites on two addresses |
//! | 4 | notices about the network, the system's files, the mounts and the clock |
//! | 3 | the standard streams |
//! | 3 | the lock, the index and the control socket |
//! | 2 | discovery by broadcast, in IPv4 and IPv6 |
//! | 2 | the search for a router, while it runs |
//! | 2 | tokio's pair of sockets for signals |
//! | 1 | the event that stops the DNS workers |
//! | 1 | peers |

use std::{
    io::{Read, Write},
    net::{Ipv4Addr, TcpStream},
    path::Path,
    time::Duration,
};

use djdns_os::{clock, limits::OPEN_FILES_MAX};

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
    let end = clock::ticks() + PATIENCE.as_millis() as u64;
    while !holds() {
        assert!(clock::ticks() < end, "waited in vain for {what}");
        clock::pause(Duration::from_millis(10));
    }
}

/// With default settings only these threads last, and a feature gives back what it has used. The daemon has a network of its
/// own without a route out, in which its default ports are free. It has its own mounts too, because it checks the system's
/// files after each mount, and other tests mount their network namespaces all the time.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
#[cfg(not(feature = "portable"))]
fn a_daemon_at_rest_has_few_threads_and_files() {
    use std::os::fd::AsFd;

    use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

    use crate::support::{
        daemon::{NO_UPSTREAM, back_off, program},
        tools::tool,
    };

    /// The main thread answers DNS over TCP. sled has the seven threads `sled-io-N`.
    const THREADS: [&str; 5] = ["admissions", "djdns", "log", "mDNS_daemon", "sync"];
    /// Besides the standard streams and what else the daemon inherits. The header of this file lists them.
    const FILES: usize = 35;
    /// Two sockets and a runtime.
    const FILES_PER_DNS_WORKER: usize = 6;
    /// `$0` is `ip`.
    const NETWORK: &str = r#"for step in "link set lo up" "link add lan up type veth peer name other" \
        "link set other up" "address add 192.168.77.2/24 dev lan"; do "$0" $step || exit; done; exec "$@""#;

    let processors = std::thread::available_parallelism().map_or(1, usize::from);
    let dns_workers = processors.min(djdns_dns::limits::DNS_WORKERS_MAX);
    let mut expected = Vec::from(THREADS);
    expected.extend(["sled-io-"; 7]);
    expected.extend(vec!["dns-udp-"; dns_workers]);
    expected.extend(vec!["shared"; processors.min(4)]);
    expected.sort_unstable();
    let home = Home::new();
    let listed = home.program(Path::new("ls")).arg("/proc/self/fd").output().expect("ls runs");
    // `ls` opens the folder itself.
    let inherited = String::from_utf8_lossy(&listed.stdout).lines().count() - 1;
    let files_max = inherited + FILES + dns_workers * FILES_PER_DNS_WORKER;

    let mut command = home.program(&tool("unshare"));
    command.args(["--net", "--mount", "sh", "-c", NETWORK]).arg(tool("ip")).arg(program());
    command.args(["serve", "--upstream", NO_UPSTREAM, "--data-dir"]).arg(home.data_dir());
    let daemon = home.start_as(&mut command);
    let wait_for_rest = || {
        let begun = clock::ticks();
        loop {
            let (threads, files) = (thread_names(&daemon), daemon.open_files());
            if threads == expected && files <= files_max {
                return;
            }
            let is_early = clock::ticks() - begun < PATIENCE.as_millis() as u64;
            assert!(
                is_early,
                "{files} descriptors of at most {files_max}, and the threads {threads:?}"
            );
            back_off(begun);
        }
    };
    wait_for_rest();
    let network = std::fs::File::open(format!("/proc/{}/ns/net", daemon.pid())).expect("it runs");
    let visit_http_servers = move || {
        move_into_link_name_space(network.as_fd(), Some(LinkNameSpaceType::Network))
            .expect("root may");
        for port in [8053, 8054, 8055] {
            let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).expect("it listens");
            stream.set_read_timeout(Some(PATIENCE)).expect("a time");
            stream.write_all(b"GET / HTTP/1.0\r\nHost: localhost\r\n\r\n").expect("it is open");
            assert!(stream.read_to_end(&mut Vec::new()).expect("a response") > 0, "port {port}");
        }
    };
    std::thread::spawn(visit_http_servers).join().expect("each server responds");
    daemon.status();
    wait_for_rest();
}

/// The sorted names of a daemon's threads, without their numbers.
#[cfg(not(feature = "portable"))]
fn thread_names(daemon: &Daemon) -> Vec<String> {
    let threads = std::fs::read_dir(format!("/proc/{}/task", daemon.pid())).expect("it runs");
    // A thread may have ended since it was listed.
    let names = threads
        .flatten()
        .filter_map(|thread| std::fs::read_to_string(thread.path().join("comm")).ok());
    let mut names: Vec<String> =
        names.map(|name| name.trim_end().trim_end_matches(char::is_numeric).to_owned()).collect();
    names.sort_unstable();
    names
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
    // The daemon is at its limit only for moments, because each failure evicts a connection.
    home.errors_until("could not accept a TCP connection");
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

/// Forwarded queries at their limit need more descriptors than the default soft limit.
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
