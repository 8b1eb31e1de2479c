//! Thousands of messages to one agent.
//!
//! `DJDNS_FULL=1 tests/run --test daemon messages -- --nocapture` sends 10,000 and prints the rate.

use std::{fs, time::Duration};

use djdns_agents::calls::{ListAgents, SendMessage};
use djdns_os::clock;

use super::Node;
use crate::support::daemon::call;

/// Bytes of memory of a process.
fn memory(pid: u32) -> u64 {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).expect("it runs");
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).expect("it has some");
    line.trim().trim_end_matches(" kB").parse::<u64>().expect("a number") << 10
}

/// A3 accepts: many messages to one agent, in bounded memory.
#[test]
#[ignore = "needs an optimised program: tests/run heavy"]
fn thousands_of_messages_reach_one_agent() {
    let count = if std::env::var_os("DJDNS_FULL").is_some() { 10_000 } else { 500 };
    let ben = Node::start(&[]);
    let ann = Node::start(&[&ben.reached_at]);
    let page = ben.founds("lab", "$TTL 60\nwww A 192.0.2.80\n");
    ben.types(&["host", "lab", "--as", "demo:alice"]);
    let new = ["agent", "new", "modeller", "--page", "lab", "--as", "demo:alice", "--json"];
    let said = ben.types(&new);
    let (_, operation) = said.split_once("\"operation\":{\"id\":\"").expect("it is proposed");
    ben.types(&["vote", "lab", &operation[..8], "--as", "demo:bob"]);
    ann.types(&["page", "join", "lab", &page]);
    ann.says(&["agent", "find"], "modeller.lab");
    let daemons = [&ann, &ben].map(|node| node.daemon.as_ref().expect("it runs"));
    let before = daemons.map(|daemon| memory(daemon.pid()));
    let begun = clock::ticks();
    let mut client = daemons[0].client();
    for n in 0..count {
        let (from, to) = (None, "modeller.lab".to_owned());
        let message = SendMessage { from, to, text: format!("message {n}") };
        call(&mut client, &message).expect("it is sent");
    }
    let sent = clock::ticks() - begun;
    let unread = || daemons[1].call(&ListAgents).expect("it has an agent")[0].unread;
    while unread() < count {
        assert!(clock::ticks() - begun < 300_000, "{} of {count} have arrived", unread());
        clock::pause(Duration::from_millis(20));
    }
    let passed = clock::ticks() - begun;
    let grown = [0, 1].map(|n| memory(daemons[n].pid()).saturating_sub(before[n]) >> 20);
    println!(
        "{count} messages: {} a second until all had arrived, {} a second into the first node; the nodes grew by {} and \
         {} MiB",
        count as u64 * 1000 / passed.max(1),
        count as u64 * 1000 / sent.max(1),
        grown[0],
        grown[1]
    );
    assert!(grown.iter().all(|mib| *mib < 200), "{grown:?}");
}
