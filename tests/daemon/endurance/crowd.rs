//! Thousands of TCP connections are silent, write an octet a second, or never read. Page names are still
//! answered, over UDP and on new connections.

#![expect(clippy::disallowed_methods, reason = "slowness is a span of time")]

use std::{
    io::{ErrorKind, Write},
    net::{SocketAddr, TcpStream},
    thread,
    time::{Duration, Instant},
};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use super::process::{is_full, memory, start};
use crate::support::{daemon::Home, message::Client};

const SILENT: usize = 1000;
const SILENT_FULL: usize = 10_000;
/// Connections that write an octet a second. As many ask much and never read.
const SLOW: usize = 50;
const SLOW_FULL: usize = 200;
const SECONDS: usize = 4;
const SECONDS_FULL: usize = 15;
/// The longest that an answer may take.
const PATIENCE: Duration = Duration::from_secs(1);
/// The limit of systemd/djdns.service (LimitNOFILE).
const FILES: u64 = 65_536;
/// Memory for each connection in KiB: its task, a message, and unread answers (choice: far below what the
/// kernel keeps for its sockets).
const CONNECTION_KIB: u64 = 16;
/// What a connection that never reads may take beyond that: DNS_TCP_UNREAD_BYTES and one answer.
const UNREAD_KIB: u64 = 256;

/// brickwindows.ff.ct. A
const QUERY: &[u8] = b"\xbe\xef\0\0\0\x01\0\0\0\0\0\0\x0cbrickwindows\x02ff\x02ct\0\0\x01\0\x01";

/// Raises the limit on open files for this process and the daemon that it starts.
fn raise_limit(wanted: u64) {
    let limit = getrlimit(Resource::Nofile);
    // Only root may raise the hard limit.
    let all = Rlimit { current: Some(FILES), maximum: Some(FILES) };
    if limit.maximum.is_some_and(|most| most >= FILES) || setrlimit(Resource::Nofile, all).is_err()
    {
        let _ = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit });
    }
    let limit = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    assert!(
        limit >= wanted,
        "{limit} open files are too few for {wanted} connections: raise the hard limit (ulimit -Hn)"
    );
}

fn connect(address: SocketAddr) -> TcpStream {
    let stream = TcpStream::connect(address).expect("it listens");
    stream.set_nonblocking(true).expect("a socket");
    stream
}

/// Writes until the connection takes no more.
fn fill(stream: &mut TcpStream) {
    let framed = [&(QUERY.len() as u16).to_be_bytes()[..], QUERY].concat().repeat(100);
    // Enough for every buffer in between. If none fills, this ends anyway.
    for _ in 0..1000 {
        match stream.write(&framed) {
            Ok(_) => {}
            Err(error) if error.kind() == ErrorKind::WouldBlock => return,
            // The daemon closed it already.
            Err(_) => return,
        }
    }
}

/// How long the answer for a page's name takes over UDP and on a new connection.
fn ask(client: &Client, expect: &[u8]) -> [Duration; 2] {
    [Client::over_udp, Client::over_tcp].map(|ask| {
        let begun = Instant::now();
        assert_eq!(ask(client, QUERY), expect);
        let took = begun.elapsed();
        assert!(took <= PATIENCE, "a page's name took {took:?}");
        took
    })
}

#[test]
#[ignore = "measures time: tests/run timed"]
fn silent_and_slow_connections_do_not_block_answers() {
    let silent = if is_full() { SILENT_FULL } else { SILENT };
    let slow = if is_full() { SLOW_FULL } else { SLOW };
    raise_limit((silent + 2 * slow + 100) as u64);
    let home = Home::new();
    let daemon = start(&home);
    let address = daemon.dns();
    let client = Client::new(address);
    let expect = client.over_udp(QUERY);
    assert_eq!(expect[6..8], [0, 2], "two addresses");
    let before = memory(&daemon);

    let begun = Instant::now();
    let _silent: Vec<TcpStream> = (0..silent).map(|_| connect(address)).collect();
    println!("{silent} connections in {:?}", begun.elapsed());
    let mut writers: Vec<TcpStream> = (0..slow).map(|_| connect(address)).collect();
    let mut readers: Vec<TcpStream> = (0..slow).map(|_| connect(address)).collect();
    readers.iter_mut().for_each(fill);

    let framed = [&(QUERY.len() as u16).to_be_bytes()[..], QUERY].concat();
    let (mut slowest, mut peak) = ([Duration::ZERO; 2], 0);
    for second in 0..if is_full() { SECONDS_FULL } else { SECONDS } {
        for writer in &mut writers {
            // The daemon may have closed it.
            let _ = writer.write(&framed[second..=second]);
        }
        for _ in 0..4 {
            let took = ask(&client, &expect);
            slowest = std::array::from_fn(|i| slowest[i].max(took[i]));
            peak = peak.max(memory(&daemon).now);
            thread::sleep(Duration::from_millis(250));
        }
    }
    println!("slowest answer: {slowest:?} (UDP, new TCP connection)");
    println!("memory: {before:?} before, {peak} KiB at most");
    let connections = (silent + 2 * slow) as u64;
    let most = before.now + connections * CONNECTION_KIB + slow as u64 * UNREAD_KIB;
    assert!(peak <= most, "{peak} KiB are more than {most}");
}
