//! Several nodes that make changes of a page final together (S2 to S5).

use std::{fs, time::Duration};

use djdns_governance::rounds::messages::RoundMessages;
use djdns_node::limits::SEAL_HEARING;
use djdns_os::clock;
use djdns_page::{codec, entry::Rdata};

use super::{
    firewall,
    node::{Node, PORT, contacts, share_page, share_page_named, wait_for},
};
use crate::support::{lan::Lan, random::Random};

const PEOPLE: [&str; 4] = ["demo:alice", "demo:bob", "demo:carol", "demo:dave"];

/// A node on each machine of a network, and a page of four participants that all of them hold.
fn friends(lan: &Lan) -> Vec<Node> {
    let nodes: Vec<Node> = lan.machines.iter().map(|machine| Node::start(machine, "")).collect();
    share_page(&nodes, &PEOPLE);
    nodes
}

/// One participant sets an address, and another one approves it.
fn change(node: &Node, by: [&str; 2], owner: &str) {
    change_page(node, "club", by, owner);
}

fn change_page(node: &Node, page: &str, by: [&str; 2], owner: &str) {
    let proposed = node.types(&["set", "--page", page, owner, "A", "192.0.2.1", "--as", by[0]]);
    let operation = proposed.lines().next().expect("an id");
    node.types(&["vote", page, &operation[..8], "--approve", "--as", by[1]]);
}

#[track_caller]
fn is_final(nodes: &[Node], owner: &str) {
    let name = format!("{owner}.club");
    for node in nodes {
        node.types_until(&["explain", &name, "--json"], "\"status\":\"sealed\"");
        assert!(!node.types(&["status", "--json"]).contains("contradicts"), "a fork");
    }
}

/// Lets one or two nodes found a page and seal it twice. A seal of `club` that was due before, and that these nodes
/// could make, would have been made by then.
#[track_caller]
fn seal_sentinel_page(nodes: &[Node], page: &str) {
    let people = [PEOPLE[0], PEOPLE[1]];
    share_page_named(page, nodes, &people);
    for (node, person) in nodes.iter().cycle().zip(people) {
        node.types(&["host", page, "--as", person]);
    }
    for owner in ["one", "two"] {
        change_page(&nodes[0], page, people, owner);
        let name = format!("{owner}.{page}");
        nodes[0].types_until(&["explain", &name, "--json"], "\"status\":\"sealed\"");
    }
}

/// Founds a page with one participant for each node, who chooses that node.
fn host_on_each(nodes: &[Node]) {
    share_page(nodes, &PEOPLE[..nodes.len()]);
    for (node, person) in nodes.iter().zip(PEOPLE) {
        node.types(&["host", "club", "--as", person]);
    }
}

/// [`is_final`], at most `seconds` after the tick `begun`.
#[track_caller]
fn is_final_within(nodes: &[Node], owner: &str, begun: u64, seconds: u64) {
    is_final(nodes, owner);
    let waited = clock::ticks() - begun;
    println!("{owner} is final after {waited} ms");
    assert!(waited <= seconds * 1000, "{owner} is final only after {waited} ms");
}

/// Three nodes that are all needed for a seal. The first is the hub: a filter parts the two leaves.
fn star(lan: &Lan) -> Vec<Node> {
    let [hub, left, right] = &lan.machines[..] else { unreachable!() };
    firewall::block(left, [right]);
    firewall::block(right, [left]);
    let leaf = format!("lan = false\n{}", contacts([hub]));
    let nodes = vec![
        Node::start(hub, "lan = false\nrelay = false"),
        Node::start(left, &leaf),
        Node::start(right, &leaf),
    ];
    host_on_each(&nodes);
    nodes
}

/// S2 accepts: seals by three of four nodes, after one is lost for good, and after all were killed.
/// S5 accepts: a node that is restored from an old copy.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn friends_go_on_without_a_lost_laptop() {
    let lan = Lan::new(4);
    let mut nodes = friends(&lan);
    for (node, person) in nodes.iter().zip(PEOPLE) {
        node.types(&["host", "club", "--as", person]);
    }
    change(&nodes[0], [PEOPLE[0], PEOPLE[1]], "first");
    is_final(&nodes, "first");
    nodes[2].kill();
    let old = nodes[2].copy_data();
    nodes[2].run(&lan.machines[2]);
    change(&nodes[1], [PEOPLE[1], PEOPLE[2]], "second");
    is_final(&nodes, "second");
    // One laptop is lost for good, another one gets the copy of yesterday.
    nodes.pop().expect("four").kill();
    nodes[2].kill();
    nodes[2].restore_data(&old);
    nodes[2].run(&lan.machines[2]);
    change(&nodes[0], [PEOPLE[0], PEOPLE[2]], "third");
    is_final(&nodes, "third");
    nodes.iter_mut().for_each(Node::kill);
    nodes.iter_mut().zip(&lan.machines).for_each(|(node, machine)| node.run(machine));
    change(&nodes[2], [PEOPLE[0], PEOPLE[1]], "fourth");
    is_final(&nodes, "fourth");
}

/// S2 refuses: a new node, while the old one is cut off and does not know that the seats have moved.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn seats_that_move_do_not_fork_the_page() {
    let lan = Lan::new(2);
    let nodes = friends(&lan);
    PEOPLE.iter().for_each(|person| drop(nodes[0].types(&["host", "club", "--as", person])));
    change(&nodes[0], [PEOPLE[0], PEOPLE[1]], "first");
    is_final(&nodes, "first");
    lan.machines[0].unplug();
    change(&nodes[0], [PEOPLE[0], PEOPLE[1]], "here");
    is_final(&nodes[..1], "here");
    PEOPLE.iter().for_each(|person| drop(nodes[1].types(&["host", "club", "--as", person])));
    change(&nodes[1], [PEOPLE[2], PEOPLE[3]], "there");
    seal_sentinel_page(&nodes[1..], "sentinel");
    let said = nodes[1].types(&["explain", "there.club", "--json"]);
    assert!(said.contains("\"status\":\"soft\""), "{said}");
    lan.machines[0].plug();
    is_final(&nodes, "here");
    is_final(&nodes, "there");
}

/// S5 accepts: one seal of each height, and every acknowledged change, though nodes are killed at any moment.
/// `DJDNS_FULL=1` kills two hundred times.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn nodes_killed_while_they_vote_never_fork() {
    let lan = Lan::new(4);
    let mut nodes = friends(&lan);
    for (node, person) in nodes.iter().zip(PEOPLE) {
        node.types(&["host", "club", "--as", person]);
    }
    let kills = if std::env::var_os("DJDNS_FULL").is_some() { 200 } else { 8 };
    let mut random = Random::new(Random::seed(5));
    for kill in 0..kills {
        let n = random.below(nodes.len());
        let by = [PEOPLE[kill % 4], PEOPLE[(kill + 1) % 4]];
        change(&nodes[(n + 1) % 4], by, &format!("n{kill}"));
        clock::pause(Duration::from_millis(random.below(1500) as u64));
        nodes[n].kill();
        nodes[n].run(&lan.machines[n]);
    }
    (0..kills).for_each(|kill| is_final(&nodes, &format!("n{kill}")));
    wait_for("the same seal on all nodes", || {
        let first = nodes[0].state_of("club");
        nodes[1..].iter().all(|node| node.state_of("club") == first)
    });
}

/// The peer of a killed node still holds the dead connection, and must not prefer it to the new one.
/// Which connection is preferred depends on the keys and on who opened it, so all cases are tried.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_restarted_node_seals_again_within_seconds() {
    let lan = Lan::new(2);
    let calling = |n: usize| format!("lan = false\n{}", contacts([&lan.machines[n]]));
    let mut nodes: Vec<Node> =
        (0..2).map(|n| Node::start(&lan.machines[n], &calling(1 - n))).collect();
    host_on_each(&nodes);
    change(&nodes[0], [PEOPLE[0], PEOPLE[1]], "first");
    is_final(&nodes, "first");
    for (caller, killed) in [(0, 0), (0, 1), (1, 0), (1, 1)] {
        nodes.iter_mut().for_each(Node::kill);
        for (n, peers) in [(1 - caller, "lan = false".to_owned()), (caller, calling(1 - caller))] {
            // A node also calls the peers that it remembers, if it has stored any yet.
            let _ = fs::remove_file(nodes[n].file("data/peers"));
            nodes[n].configure(&peers);
            nodes[n].run(&lan.machines[n]);
        }
        nodes.iter().for_each(|node| drop(node.types_until(&["peers"], "club.")));
        nodes[killed].kill();
        nodes[killed].configure(&calling(1 - killed));
        nodes[killed].run(&lan.machines[killed]);
        let (begun, owner) = (clock::ticks(), format!("caller{caller}-killed{killed}"));
        change(&nodes[killed], [PEOPLE[0], PEOPLE[1]], &owner);
        is_final_within(&nodes, &owner, begun, 10);
    }
}

/// S5 accepts: votes of nodes that reach only one peer, soon after their first start and a restart.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_star_seals_soon_after_its_start() {
    let lan = Lan::new(3);
    // This includes starting the daemons and founding the page, which is slow on a busy machine.
    let (begun, seconds) = (clock::ticks(), SEAL_HEARING.as_secs() * 2 / 3);
    let mut nodes = star(&lan);
    change(&nodes[0], [PEOPLE[0], PEOPLE[1]], "first");
    is_final_within(&nodes, "first", begun, seconds);
    nodes.iter_mut().for_each(Node::kill);
    let begun = clock::ticks();
    nodes.iter_mut().zip(&lan.machines).for_each(|(node, machine)| node.run(machine));
    change(&nodes[1], [PEOPLE[1], PEOPLE[2]], "second");
    is_final_within(&nodes, "second", begun, seconds);
}

/// S5 refuses: a vote of a restored node that has met only one peer, however long it has waited.
/// S5 accepts: its vote once it has met nodes that hold a quorum with it.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_restored_leaf_votes_after_meeting_a_quorum() {
    const REASON: &str = "does not vote on club yet: it was restored from a backup";
    let lan = Lan::new(3);
    let mut nodes = star(&lan);
    change(&nodes[0], [PEOPLE[0], PEOPLE[1]], "first");
    is_final(&nodes, "first");
    let backup = nodes[1].file("backup");
    nodes[1].types(&["backup", "--keys", &backup]);
    nodes[1].kill();
    fs::remove_dir_all(nodes[1].file("data")).expect("it is removed");
    nodes[1].types(&["restore", "--same-node", &backup]);
    nodes[1].run(&lan.machines[1]);
    change(&nodes[0], [PEOPLE[0], PEOPLE[2]], "second");
    nodes[1].resolves("second.club", "192.0.2.1");
    nodes[1].types_until(&["status", "--details"], REASON);
    // After this time one peer would be enough for a directory that only looks copied.
    clock::pause(SEAL_HEARING);
    seal_sentinel_page(&nodes[1..2], "sentinel");
    for node in &nodes {
        assert_eq!(node.json(&["explain", "second.club"])["status"], "soft");
    }
    assert!(nodes[1].types(&["status"]).contains(REASON));
    firewall::clear(&lan.machines);
    nodes[1].types(&["connect", &format!("{}:{PORT}", lan.machines[2].address)]);
    is_final(&nodes, "second");
    nodes[1].types_until_without(&["status", "--details"], REASON);
}

/// The number of other nodes' votes that a node has stored for the next seal of a page (S9).
fn stored_votes(node: &Node, page: &str) -> usize {
    // The messages, their statements, the round and the wait.
    type Carried = (RoundMessages, Vec<Rdata>, u32, Vec<(u32, u8, u64)>);
    let Ok(file) = fs::read(node.file(&format!("data/pages/{page}/carried"))) else { return 0 };
    // The file begins with 8 bytes of magic and a hash.
    let carried: Carried = codec::decode(&file[8 + 32..], file.len()).expect("it is intact");
    carried.0.votes.len()
}

/// The line of `djdns status` about the next seal, or nothing.
fn seal_line(said: &str) -> &str {
    said.lines().find(|said| said.contains("the next seal of club ")).unwrap_or_default()
}

/// S9 accepts: a seal by daemons that meet in pairs, and are killed after each meeting.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_seal_travels_between_pairs_of_laptops() {
    let lan = Lan::new(3);
    let mut nodes: Vec<Node> =
        lan.machines.iter().map(|machine| Node::start(machine, "")).collect();
    host_on_each(&nodes);
    // A presence that misses the seal of the first change would begin the next seal.
    for node in &nodes {
        node.types_until(&["page", "show", "club", "--json"], "\"hosted\":3");
    }
    change(&nodes[0], [PEOPLE[0], PEOPLE[1]], "first");
    is_final(&nodes, "first");
    let shown = nodes[0].json(&["page", "show", "club"]);
    let page = shown["page_id"].as_str().expect("its id");
    let sealed_at = shown["sealed"].as_u64().expect("a time");
    nodes.iter_mut().for_each(Node::kill);
    // The signers of a seal count as online for nodes that meet in the second of that seal (S3).
    wait_for("the next second", || clock::now() > sealed_at);
    nodes[0].run(&lan.machines[0]);
    change(&nodes[0], [PEOPLE[0], PEOPLE[1]], "second");
    let alone =
        "the next seal of club has not begun: no other machine of the page has been seen yet";
    for command in [&["status", "--details"][..], &["proposals", "club", "--details"]] {
        let said = nodes[0].types(command);
        assert!(said.contains(alone) && !said.contains("final within"), "{said}");
    }
    nodes[0].kill();
    // The result of each meeting that has the proposal, and the votes of other nodes that each node then stores: two
    // prevotes, and then three prevotes and two precommits.
    let mut stages = [("33 %", 1), ("83 %", 3)].into_iter().peekable();
    for meeting in 0..4 {
        let (pair, absent) = ([meeting % 3, (meeting + 1) % 3], PEOPLE[(meeting + 2) % 3]);
        for n in pair {
            nodes[n].run(&lan.machines[n]);
        }
        let Some(&(share, votes)) = stages.peek() else {
            pair.into_iter().for_each(|n| is_final(&nodes[n..=n], "second"));
            return;
        };
        // The first meeting only passes the change on if the proposer is absent.
        let is_over = |said: &str| {
            let line = seal_line(said);
            line.contains(absent) && (line.contains(share) || meeting == 0 && !line.contains('%'))
        };
        let expect = format!("{share}, waiting for {absent}");
        let statuses =
            pair.map(|n| nodes[n].types_until_it(&["status", "--details"], &expect, is_over));
        assert!(statuses.iter().all(|said| !said.contains("lost")), "{statuses:?}");
        if seal_line(&statuses[0]).contains(share) {
            wait_for("the stored votes", || {
                pair.iter().all(|n| stored_votes(&nodes[*n], page) == votes)
            });
            stages.next();
        }
        pair.into_iter().for_each(|n| nodes[n].kill());
    }
    panic!("not final after four meetings");
}

/// Neither half of the nodes can seal during a cut, so their rounds and retries grow longer.
/// The cut lasts 20 s, and five minutes with `DJDNS_FULL=1`.
#[test]
#[ignore = "needs namespaces: tests/run namespaces"]
fn a_seal_comes_soon_after_a_long_cut() {
    let lan = Lan::new(4);
    let nodes = friends(&lan);
    for (node, person) in nodes.iter().zip(PEOPLE) {
        node.types(&["host", "club", "--as", person]);
    }
    change(&nodes[0], [PEOPLE[0], PEOPLE[1]], "first");
    is_final(&nodes, "first");
    firewall::partition(&lan.machines, &[0, 1]);
    change(&nodes[0], [PEOPLE[0], PEOPLE[1]], "here");
    change(&nodes[2], [PEOPLE[2], PEOPLE[3]], "there");
    let seconds = if std::env::var_os("DJDNS_FULL").is_some() { 300 } else { 20 };
    clock::pause(Duration::from_secs(seconds));
    seal_sentinel_page(&nodes[..2], "left");
    seal_sentinel_page(&nodes[2..], "right");
    assert_eq!(nodes[0].json(&["explain", "here.club"])["status"], "soft");
    assert_eq!(nodes[2].json(&["explain", "there.club"])["status"], "soft");
    firewall::clear(&lan.machines);
    let healed = clock::ticks();
    is_final_within(&nodes, "here", healed, 10);
    is_final(&nodes, "there");
}
