//! Music between nodes of a local network.

use std::{fs, path::PathBuf, thread};

use djdns_base::id::Id;
use djdns_os::clock;

use super::node::{Node, PATIENCE};
use crate::support::{lan::Lan, random::Random};

const MIB: usize = 1 << 20;

/// A node that sends this many bytes per second at most.
fn slow(rate: &str) -> String {
    format!("port-mapping = false\n[content]\nlisten = \"off\"\nupload = \"{rate}\"")
}

/// A WAV file of this size with noise.
pub fn noise(size: usize) -> Vec<u8> {
    let data = size - 44;
    let mut bytes = b"RIFF".to_vec();
    bytes.extend((data as u32 + 36).to_le_bytes());
    bytes.extend(b"WAVEfmt \x10\0\0\0\x01\0\x02\0\x44\xac\0\0\x10\xb1\x02\0\x04\0\x10\0data");
    bytes.extend((data as u32).to_le_bytes());
    let mut random = Random::new(7);
    bytes.extend((0..data.div_ceil(8)).flat_map(|_| random.bits().to_le_bytes()));
    bytes.truncate(size);
    bytes
}

/// Founds a page on this node and adds a song to it. Returns the page's id and the song.
fn publish(node: &Node, size: usize) -> (String, Vec<u8>) {
    let page = node.founds("tunes", "@ TXT music\n");
    let (file, song) = (PathBuf::from(node.file("Noise.wav")), noise(size));
    fs::write(&file, &song).expect("it is written");
    let added = ["track", "add", file.to_str().expect("a path"), "--page", "tunes"];
    let proposal = node.types(&[&added[..], &["--as", "demo:alice", "-q"]].concat());
    node.types(&["vote", "tunes", proposal.trim(), "--as", "demo:bob", "-q"]);
    (page, song)
}

/// The file in which a node has this song.
fn stored(node: &Node, song: &[u8]) -> PathBuf {
    let name = Id::hash(&[song]).to_string();
    PathBuf::from(node.file("data")).join("content").join(&name[..2]).join(name)
}

/// C3 accepts: right bytes, although one peer falsifies pieces, another is killed, and the fetching node too.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_song_arrives_from_all_who_have_it() {
    let lan = Lan::new(4);
    let mut nodes: Vec<Node> =
        lan.machines.iter().map(|machine| Node::start(machine, &slow("6M"))).collect();
    let (page, song) = publish(&nodes[0], 24 * MIB + 5);
    for node in &nodes[1..] {
        node.types(&["page", "join", "tunes", &page, "--replace"]);
        node.types_until(&["track", "list"], "Noise");
    }
    for node in &nodes[1..3] {
        node.types(&["track", "get", "noise"]);
    }
    // The publisher has sent every piece, and now checks only its CRC-32. Adding the CRC's polynomial passes that check, so
    // this node sends false bytes. Each whole piece is false, because a busy source may be asked for only a few.
    nodes.swap(0, 2);
    let file = stored(&nodes[2], &song);
    let mut bytes = fs::read(&file).expect("it has the song");
    for piece in 0..24 {
        for (byte, term) in bytes[piece * MIB + 77..].iter_mut().zip([0x41, 0x06, 0x71, 0xdb, 0x01])
        {
            *byte ^= term;
        }
    }
    fs::write(&file, &bytes).expect("it can be damaged");
    let (one, fetching) = (nodes.remove(0), nodes.pop().expect("the fourth"));
    let out = fetching.file("out.wav");
    let got = thread::scope(|scope| {
        let get =
            scope.spawn(|| fetching.try_types(&["track", "get", "noise", "-o", &out, "--json"]));
        let part = stored(&fetching, &song).with_extension("have");
        let begun = clock::ticks();
        while !part.exists() {
            assert!(clock::ticks() - begun < PATIENCE.as_millis() as u64, "nothing is fetched");
            clock::pause(std::time::Duration::from_millis(20));
        }
        drop(one);
        get.join().expect("the command ends").expect("the song comes from the others")
    });
    assert_eq!(fs::read(&out).expect("it is written"), song);
    let liar = nodes[1].types(&["peers", "--json"]);
    let (_, key) = liar.split_once("\"node\":\"").expect("its key");
    let key = key.split('"').next().unwrap_or_default();
    assert!(got.contains(key), "{key} is named: {got}");
    assert!(fetching.types(&["track", "verify"]).contains("1 track is correct"));
    let damaged = nodes[1].try_types(&["track", "verify"]).expect_err("its disk has changed it");
    assert!(damaged.contains("Noise"), "{damaged}");
}

/// C3 accepts: a fetch that goes on after both the command and the daemon were killed.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_fetch_goes_on_after_a_kill() {
    let lan = Lan::new(2);
    let first = Node::start(&lan.machines[0], &slow("5M"));
    let (page, song) = publish(&first, 16 * MIB);
    let mut second = Node::start(&lan.machines[1], &slow("5M"));
    second.types(&["page", "join", "tunes", &page, "--replace"]);
    second.types_until(&["track", "list"], "Noise");
    let part = stored(&second, &song).with_extension("have");
    thread::scope(|scope| {
        let get = scope.spawn(|| second.try_types(&["track", "get", "noise"]));
        let begun = clock::ticks();
        while !part.exists() {
            assert!(clock::ticks() - begun < PATIENCE.as_millis() as u64, "nothing is fetched");
            clock::pause(std::time::Duration::from_millis(20));
        }
        let pid = second.daemon.as_ref().expect("it runs").pid();
        let pid = rustix::process::Pid::from_raw(pid as i32).expect("a process");
        rustix::process::kill_process(pid, rustix::process::Signal::KILL).expect("it runs");
        get.join().expect("the command ends").expect_err("its daemon was killed");
    });
    let pieces =
        |bytes: &[u8]| bytes[bytes.len() - 2..].iter().map(|byte| byte.count_ones()).sum::<u32>();
    let before = pieces(&fs::read(&part).expect("the pieces that came"));
    assert!((1..16).contains(&before), "{before}");
    second.kill();
    second.run(&lan.machines[1]);
    second.types_until(&["peers"], "10.77.0.1");
    let out = second.file("out.wav");
    second.types(&["track", "get", "noise", "-o", &out]);
    assert_eq!(fs::read(&out).expect("it is written"), song);
}

/// C2 accepts: as many copies as wanted, and a new one when a node with one is gone.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn copies_are_kept_on_several_nodes() {
    let lan = Lan::new(4);
    let mut nodes: Vec<Node> =
        lan.machines.iter().map(|machine| Node::start(machine, &slow("none"))).collect();
    let (page, song) = publish(&nodes[0], 2 * MIB);
    for node in &nodes[1..] {
        node.types(&["page", "join", "tunes", &page, "--replace"]);
        node.types_until(&["track", "list"], "Noise");
        node.types_until(&["peers", "--json"], "10.77.0.1");
        node.types(&["track", "keep", "tunes", "--copies", "2", "--max-size", "1G"]);
    }
    let copies = |nodes: &[Node]| nodes.iter().filter(|node| stored(node, &song).exists()).count();
    let wait = |nodes: &[Node], wanted: usize| {
        let begun = clock::ticks();
        while copies(nodes) < wanted {
            let waited = clock::ticks() - begun;
            assert!(
                waited < 2 * PATIENCE.as_millis() as u64,
                "{} of {wanted} copies",
                copies(nodes)
            );
            clock::pause(std::time::Duration::from_millis(50));
        }
    };
    wait(&nodes[1..], 1);
    drop(nodes.remove(0));
    // After a start a node knows only those that are there.
    for (node, machine) in nodes.iter_mut().zip(&lan.machines[1..]) {
        node.kill();
        node.run(machine);
    }
    wait(&nodes, 2);
}
