//! The daemon under systemd: passed sockets and notifications.

use std::assert_matches;
use std::{
    fs,
    net::{Ipv4Addr, TcpListener, UdpSocket},
    os::{
        fd::OwnedFd,
        unix::net::{UnixDatagram, UnixStream},
    },
    path::{Path, PathBuf},
    process::Stdio,
    sync::Arc,
    time::Duration,
};

use djdns_os::clock;
use djdns_store::{Store, disk::RealDisk};
use rustix::process::{Pid, Signal, kill_process};

use crate::support::daemon::{Home, PATIENCE, Resolver};

/// sd_listen_fds(3): descriptors from 3 on, with the process id that they are for. A shell keeps its process
/// id when it becomes the program.
#[test]
fn passed_sockets_are_answered() {
    let home = Home::new();
    let udp = UdpSocket::bind("127.0.0.1:0").expect("a port is free");
    let tcp = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let address = udp.local_addr().expect("it is bound");
    let script = "exec 3<&0 4>&2 </dev/null 2>/dev/null; export LISTEN_FDS=2 LISTEN_PID=$$; \
                  exec \"$0\" \"$@\"";
    let serve = home.serve();
    let mut command = home.program(Path::new("/bin/sh"));
    command.args(["-c", script]).arg(serve.get_program()).args(serve.get_args());
    command.stdin(OwnedFd::from(udp)).stderr(OwnedFd::from(tcp));
    let daemon = home.start_as(&mut command);
    // The address of `--dns` is answered too.
    let said = daemon.said[0].rsplit_once(" on ").expect("where it answers").1;
    let (first, second) = said.split_once(" and ").expect("two addresses");
    assert_eq!(first, address.to_string());
    for address in [first, second] {
        let resolver = Resolver::new(address.parse().expect("an address"));
        assert_eq!(resolver.addresses("localhost."), [Ipv4Addr::LOCALHOST]);
    }
}

/// Other passed descriptors, and sockets that clients cannot use.
#[test]
fn unusable_passed_sockets_are_refused() {
    let home = Home::new();
    let check = |socket: OwnedFd, expect: &str| {
        let script = "exec 3<&0 </dev/null; export LISTEN_FDS=1 LISTEN_PID=$$; exec \"$0\" \"$@\"";
        let serve = home.serve();
        let mut command = home.program(Path::new("/bin/sh"));
        command.args(["-c", script]).arg(serve.get_program()).args(serve.get_args());
        let output = command.stdin(socket).stderr(Stdio::piped()).output().expect("it starts");
        let said = String::from_utf8_lossy_owned(output.stderr);
        assert!(output.status.code() == Some(1) && said.contains(expect), "{said}");
    };
    let tcp = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let stream = std::net::TcpStream::connect(tcp.local_addr().expect("it is bound"));
    check(stream.expect("it listens").into(), "descriptor 3 is neither an unconnected UDP socket");
    check(UnixDatagram::unbound().expect("a socket").into(), "descriptor 3 is neither");
    check(tcp.into(), "no UDP socket was passed");
}

/// SIGHUP before the pages are loaded, which takes seconds for a million names, must not end the daemon.
#[test]
fn a_sighup_during_loading_reloads_afterwards() {
    let home = Home::new();
    home.start().terminate();
    let holding = Store::open(Arc::new(RealDisk), &home.data_dir(), "a test", &mut |_| {});
    let holding = holding.expect("it is free");
    let manager = Manager::new();
    let mut command = home.serve();
    let mut child = command.env("NOTIFY_SOCKET", &manager.path).spawn().expect("it starts");
    let status = format!("/proc/{}/status", child.id());
    let catches_hangup = || {
        let status = fs::read_to_string(&status).expect("it runs");
        let mask = status.lines().find_map(|line| line.strip_prefix("SigCgt:")).expect("a mask");
        u64::from_str_radix(mask.trim(), 16).expect("a number") & 1 == 1
    };
    while !catches_hangup() {
        clock::pause(Duration::from_millis(5));
    }
    kill_process(Pid::from_child(&child), Signal::HUP).expect("it runs");
    drop(holding);
    assert!(manager.news().starts_with("READY=1\nSTATUS=answering DNS"));
    assert!(manager.news().starts_with("RELOADING=1"));
    child.kill().expect("it is not waited for yet");
    child.wait().expect("it has ended");
}

/// sd_notify(3), while standard output is closed, as in `djdns serve | head -n 1`.
#[test]
fn readiness_is_notified_with_a_closed_stdout() {
    let home = Home::new();
    let (reader, output) = UnixStream::pair().expect("two ends");
    drop(reader);
    let manager = Manager::new();
    let mut command = home.serve();
    let mut child = command
        .stdout(OwnedFd::from(output))
        .env("NOTIFY_SOCKET", &manager.path)
        .spawn()
        .expect("the program starts");
    let said = manager.hear();
    let running = child.try_wait();
    child.kill().expect("it is not waited for yet");
    child.wait().expect("it has ended");
    assert!(said.starts_with("READY=1\nSTATUS=answering DNS on 127.0.0.1:"), "{said}");
    assert_matches!(running, Ok(None));
}

/// A service manager's notification socket.
struct Manager {
    _dir: tempfile::TempDir,
    path: PathBuf,
    socket: UnixDatagram,
}

impl Manager {
    fn new() -> Manager {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("notify");
        let socket = UnixDatagram::bind(&path).expect("a socket");
        socket.set_read_timeout(Some(PATIENCE)).expect("a time");
        Manager { _dir: dir, path, socket }
    }

    fn hear(&self) -> String {
        let mut said = [0; 1024];
        let len = self.socket.recv(&mut said).expect("it says something");
        String::from_utf8_lossy(&said[..len]).into_owned()
    }

    /// The next notification that is no watchdog's.
    fn news(&self) -> String {
        loop {
            let said = self.hear();
            if said != "WATCHDOG=1" {
                return said;
            }
        }
    }
}

/// sd_notify(3): ready, reloading with the result, and stopping.
#[test]
fn the_service_manager_is_notified_of_each_state() {
    let home = Home::new();
    let manager = Manager::new();
    let config = home.write("djdns.toml", "hosts = true\n");
    let mut command = home.serve();
    command.arg("--config").arg(&config);
    command.env("NOTIFY_SOCKET", &manager.path).env("WATCHDOG_USEC", "2000000");
    let daemon = home.start_as(&mut command);
    assert!(manager.hear().starts_with("READY=1\n"));
    assert_eq!([manager.hear(), manager.hear()], ["WATCHDOG=1", "WATCHDOG=1"]);
    let reload = |text: &str| {
        home.write("djdns.toml", text);
        daemon.signal(Signal::HUP);
        let begun = manager.news();
        let since: Option<u64> =
            begun.strip_prefix("RELOADING=1\nMONOTONIC_USEC=").and_then(|text| text.parse().ok());
        assert!(since.is_some_and(|time| time > 0), "{begun}");
        manager.news()
    };
    let said = reload("hosts = false\n");
    assert!(said.starts_with("READY=1\nSTATUS=") && said.contains("changed: hosts"), "{said}");
    let said = reload("host = true\n");
    let is_reported = said.contains("configuration not reloaded") && said.contains("line 1");
    assert!(said.starts_with("READY=1\n") && is_reported, "{said}");
    assert_eq!(daemon.terminate().code(), Some(0));
    assert!(manager.news().starts_with("STOPPING=1\n"));
}
