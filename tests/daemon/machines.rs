//! The daemon on machines in trouble: a log that is not read, and a data directory that has become read-only.

use std::{
    io::{BufRead, BufReader, Read, Write},
    net::{Ipv4Addr, TcpStream, UdpSocket},
    process::Stdio,
    sync::mpsc,
};

use crate::support::{
    daemon::{Home, PATIENCE, program},
    tools::tool,
};
use djdns::client::ProblemArea;

#[test]
#[ignore = "needs an optimised program: tests/run heavy"]
fn an_unread_log_stops_nothing() {
    let home = Home::new();
    let (log, writer) = std::io::pipe().expect("a pipe");
    let mut serve = home.serve();
    let daemon = home.start_as(serve.env("DJDNS_LOG", "warn,djdns_http=debug").stderr(writer));
    drop(serve);
    // The HTTP server logs a line for each request that it cannot read.
    let http = daemon.status().http.expect("it answers HTTP");
    let log_lines = |count: usize| {
        for _ in 0..count {
            let mut client = TcpStream::connect(http).expect("it listens");
            client.set_read_timeout(Some(PATIENCE)).expect("a time");
            client.write_all(b"\0\r\n\r\n").expect("loopback");
            client.read_to_end(&mut Vec::new()).expect("a response");
        }
    };
    let is_dropping = || {
        daemon.status().problems.iter().any(|problem| {
            problem.area() == ProblemArea::Daemon
                && problem.to_string().contains("log lines were dropped")
        })
    };
    for round in 0.. {
        log_lines(2000);
        if is_dropping() {
            break;
        }
        assert!(round < 40, "no line is dropped");
    }
    let name = "localhost.".parse().expect("a name");
    assert_eq!(daemon.addresses_over_tcp(name), [Ipv4Addr::LOCALHOST]);
    let mut log = BufReader::new(log);
    let mut lines = (&mut log).lines().map(|line| line.expect("text"));
    assert!(lines.any(|line| line.contains("log lines were dropped")));
    // The log stalls again, and the daemon still ends.
    log_lines(2000);
    assert_eq!(daemon.terminate().code(), Some(0));
}

#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_read_only_data_directory_is_answered_from() {
    let home = Home::new();
    home.start().kill();
    let serve = home.serve();
    let script = "mount --bind \"$0\" \"$0\" && mount -o remount,ro,bind \"$0\" && exec \"$@\"";
    let mut unshare = home.program(&tool("unshare"));
    unshare.args(["-rm", "sh", "-c", script]).arg(home.data_dir());
    unshare.arg(serve.get_program()).args(serve.get_args()).args(["--dot", "127.0.0.1:0"]);
    let daemon = home.start_as(&mut unshare);
    assert_eq!(daemon.resolver().addresses("brickwindows.ff.ct.").len(), 2);
    let run = |words: &str| {
        let mut command = home.program(&tool("nsenter"));
        command.args([
            "--user",
            "--mount",
            "--preserve-credentials",
            "-t",
            &daemon.pid().to_string(),
        ]);
        command.arg(program()).args(words.split(' ')).stderr(Stdio::piped());
        let output = command.arg("--data-dir").arg(home.data_dir()).output();
        let output = output.expect("the program starts");
        String::from_utf8_lossy_owned([output.stdout, output.stderr].concat())
    };
    let status = run("status");
    assert!(status.contains("the data directory is read-only"), "{status}");
    let refused = run("set --page ff.ct new A 192.0.2.1 --as demo:alice");
    assert!(refused.contains("read-only, so nothing was changed"), "{refused}");
    assert!(daemon.resolver().addresses("new.ff.ct.").is_empty());
}

#[test]
fn a_flushed_cache_asks_the_upstream_again() {
    let upstream = UdpSocket::bind("127.0.0.1:0").expect("a port is free");
    let address = upstream.local_addr().expect("it is bound").to_string();
    let (change, changes) = mpsc::channel();
    std::thread::spawn(move || {
        let (mut query, mut last) = ([0; 512], 1);
        while let Ok((len, from)) = upstream.recv_from(&mut query) {
            last = changes.try_recv().unwrap_or(last);
            let head = [query[0], query[1], 0x81, 0x80, 0, 1, 0, 1, 0, 0, 0, 0];
            let record = [0xc0, 12, 0, 1, 0, 1, 0, 0, 1, 0, 0, 4, 192, 0, 2, last];
            // An OPT record of 11 octets follows the question.
            let _ = upstream.send_to(&[&head[..], &query[12..len - 11], &record].concat(), from);
        }
    });
    let home = Home::new();
    let daemon = home.start_as(&mut home.serve_with_upstream(&address));
    let resolver = daemon.resolver();
    let last_octet = || resolver.addresses("www.example.")[0].octets()[3];
    assert_eq!(last_octet(), 1);
    change.send(2).expect("the upstream runs");
    assert_eq!([last_octet(), last_octet()], [1, 1]);
    let mut flush = home.program(&program());
    let output = flush.args(["cache", "flush", "--data-dir"]).arg(home.data_dir()).output();
    assert_eq!(output.expect("the program starts").stdout, b"removed 1 answer from the cache\n");
    assert_eq!(last_octet(), 2);
}
