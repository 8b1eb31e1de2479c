//! Invitations in the console, and the permission for the public DHT (D3).

use std::{
    io::{BufRead, BufReader, Read, Write},
    net::TcpStream,
    process::{Child, Stdio},
};

use super::node::{Node, PATIENCE};
use crate::support::lan::Lan;

const HTTP: &str = "127.0.0.1:8053";
const INVITE: &str = "page?id=club&show=invite";
/// A part of the notice that a node gives once, when it is permitted to enter the DHT.
const NOTICE: &str = "Strangers can see its address";

/// A running `djdns open`, which ends when this is dropped.
struct Console(Child);

impl Drop for Console {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// The whole response to a GET request.
fn get(host: &str, path: &str, cookie: &str) -> String {
    let mut stream = TcpStream::connect(host).expect("it listens");
    stream.set_read_timeout(Some(PATIENCE)).expect("a timeout");
    let headers = format!("Host: {host}\r\nCookie: {cookie}\r\nConnection: close");
    write!(stream, "GET {path} HTTP/1.1\r\n{headers}\r\n\r\n").expect("it is sent");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("a response");
    response
}

fn header<'a>(response: &'a str, name: &str) -> &'a str {
    let headers = response.lines().filter_map(|line| line.split_once(": "));
    let mut found = headers.filter(|(other, _)| other.eq_ignore_ascii_case(name));
    found.next().unwrap_or_else(|| panic!("no {name}: {response}")).1
}

/// D3 accepts: the DHT after an invitation in the user's console.
/// D3 refuses: the DHT after an invitation in the daemon's read-only console, which any program can request.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn only_the_users_console_permits_the_dht() {
    let lan = Lan::new(1);
    let machine = &lan.machines[0];
    let mut node = Node::new(machine, "lan = false\nport-mapping = false");
    node.run_with_http(machine, HTTP);
    node.types(&["key", "new", "ann"]);
    node.types(&["page", "create", "club", "--participant", "ann"]);
    let shown = machine.spawn(|| get(HTTP, &format!("/{INVITE}"), "")).join().expect("it ends");
    assert!(shown.contains("DJDNS:CLUB/") && !shown.contains(NOTICE), "{shown}");

    let open = node.command(&["open", "--print"]).stdout(Stdio::piped()).spawn();
    let (mut console, mut url) = (Console(open.expect("it starts")), String::new());
    let out = console.0.stdout.as_mut().expect("it is piped");
    BufReader::new(out).read_line(&mut url).expect("it prints its address");
    let url = url.trim().trim_start_matches("http://");
    let (host, entrance) = url.split_at(url.find('/').expect("a path"));
    let entered = get(host, entrance, "");
    let cookie = header(&entered, "set-cookie").split(';').next().expect("a cookie");
    let shown = get(host, &format!("{}{INVITE}", header(&entered, "location")), cookie);
    assert!(shown.contains("DJDNS:CLUB/") && shown.contains(NOTICE), "{shown}");
    node.types_until(&["peers"], "do not resolve the names of the DHT's bootstrap nodes");
}
