//! One zone, exported from a page: djdns, NSD and Knot answer the same questions the same.

use std::{fs, path::Path};

use djdns_page::name::Name;

use super::{
    asking::ask_all,
    compare::{Verdict, differences},
    questions::{Question, Questions},
};
use crate::support::{
    daemon::{Home, NO_UPSTREAM, program},
    message::Client,
    random::Random,
    tools::Server,
};

pub const ZONE: &str = "diff.peers.";
const ZONE_WIRE: &[u8] = b"\x04diff\x05peers\0";
const PEERS: [&str; 2] = ["nsd", "knot"];
const QUESTIONS: usize = 10_000;

/// Founds the page, trusts it, and writes the zone file that it exports.
pub fn found(home: &Home, export: &Path) {
    let zone = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/dns/zones/differential.zone");
    let data_dir = home.data_dir();
    let run = |arguments: &[&str]| {
        let mut command = home.program(&program());
        let output = command.arg("--data-dir").arg(&data_dir).args(arguments).output();
        let output = output.expect("the program starts");
        assert!(output.status.success(), "djdns {arguments:?} fails");
        String::from_utf8(output.stdout).expect("text")
    };
    let path = |path: &Path| path.to_str().expect("text").to_owned();
    run(&["key", "new", "ann"]);
    let said = run(&["page", "create", ZONE, "--participant", "ann", "--zone", &path(&zone)]);
    let id = said.lines().next().expect("the page's id");
    run(&["page", "join", ZONE, id]);
    run(&["page", "export", ZONE, "--format", "zone", "--output", &path(export)]);
}

fn nsd(export: &Path) -> Server {
    Server::start("nsd", &["-d", "-c"], ZONE_WIRE, |folder, port| {
        let (folder, export) = (folder.display(), export.display());
        // Without `minimal-responses` NSD adds the zone's NS records to every answer.
        format!(
            "server:\n ip-address: 127.0.0.1@{port}\n username: \"\"\n database: \"\"\n \
             zonesdir: \"{folder}\"\n pidfile: \"{folder}/pid\"\n xfrdir: \"{folder}\"\n \
             xfrdfile: \"{folder}/xfrd\"\n zonelistfile: \"{folder}/zones\"\n \
             server-count: 1\n minimal-responses: yes\n rrl-ratelimit: 0\n\
             remote-control:\n control-enable: no\n\
             zone:\n name: {ZONE}\n zonefile: \"{export}\"\n"
        )
    })
}

fn knot(export: &Path) -> Server {
    Server::start("knotd", &["-c"], ZONE_WIRE, |folder, port| {
        let (folder, export) = (folder.display(), export.display());
        format!(
            "server:\n  rundir: \"{folder}\"\n  listen: 127.0.0.1@{port}\n  udp-workers: 1\n  \
             tcp-workers: 1\n  background-workers: 1\nlog:\n  - target: \"{folder}/log\"\n    \
             any: warning\ndatabase:\n  storage: \"{folder}\"\nzone:\n  - domain: {ZONE}\n    \
             file: \"{export}\"\n    zonefile-sync: -1\n    journal-content: none\n"
        )
    })
}

#[test]
#[ignore = "needs other name servers: tests/run servers"]
fn nsd_and_knot_answer_like_djdns_for_an_export() {
    let home = Home::new();
    let folder = tempfile::tempdir().expect("a directory");
    let export = folder.path().join("zone");
    found(&home, &export);
    let (nsd, knot) = (nsd(&export), knot(&export));
    let daemon = home.start_as(&mut home.serve_with_only_upstream(NO_UPSTREAM));
    let about = Questions::about(
        &Name::parse(ZONE).expect("a name"),
        &fs::read_to_string(&export).expect("it was written"),
    );
    let mut random = Random::new(Random::seed(1));
    let questions: Vec<Question> = (0..QUESTIONS).map(|_| about.draw(&mut random)).collect();
    let clients = [daemon.dns(), nsd.address, knot.address].map(Client::new);
    let said = ask_all(&clients, &questions, |said, first| {
        said.authority != first.authority || said.additional != first.additional
    });
    let mut verdict = Verdict::by(differences);
    for (peer, theirs) in PEERS.iter().zip(&said[1..]) {
        for ((question, ours), theirs) in questions.iter().zip(&said[0]).zip(theirs) {
            verdict.compare(peer, question, ours, theirs);
        }
    }
    verdict.pass(&PEERS);
}
