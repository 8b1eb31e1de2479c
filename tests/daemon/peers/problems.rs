//! The problems of features are in the one list that `status`, `/health`, the console and the client show.

use std::{
    fs,
    io::{Read, Write},
    net::{TcpListener, TcpStream},
};

use djdns::client::{Client, Name, Options, Problem, ProblemKind, Remedy, Severity};

use super::{Node, ZONE};
use crate::support::daemon::PATIENCE;

const WELL: &str = "\nall is well\n";

impl Node {
    /// Founds `club`, which this node hosts. Returns its id.
    fn hosts_club(&self) -> String {
        let page = self.founds_with("club", ZONE, &["--param", "seal_interval=1"]);
        for who in ["demo:alice", "demo:bob"] {
            self.types(&["host", "club", "--as", who]);
        }
        page
    }

    /// Alice runs a command that proposes a change, and Bob approves it.
    fn agrees_on(&self, words: &[&str]) {
        self.types(&[words, &["--as", "demo:alice"]].concat());
        let id = &self.client().proposals("club", false).expect("a list").proposals[0].id;
        self.types(&["vote", "club", &id.to_string(), "--approve", "--as", "demo:bob"]);
    }

    fn client(&self) -> Client {
        let dir = self.home.data_dir();
        let options = Options::default().config_file(dir.with_file_name("djdns.toml"));
        Client::new(options.key_dir(dir.with_file_name("keys")).data_dir(dir))
    }

    /// Waits until `status` has these words, and checks the other faces. Returns the problem that has the words.
    #[track_caller]
    fn reports(&self, words: &str) -> Problem {
        self.says(&["status"], words);
        assert!(!self.types(&["status"]).contains(WELL));
        let status = self.client().status().expect("a status");
        let address = status.http.expect("it serves HTTP");
        for path in ["/health", "/"] {
            let mut stream = TcpStream::connect(address).expect("it listens");
            stream.set_read_timeout(Some(PATIENCE)).expect("a time");
            write!(stream, "GET {path} HTTP/1.1\r\nHost: {address}\r\n\r\n").expect("loopback");
            let mut response = String::new();
            stream.read_to_string(&mut response).expect("it responds");
            assert!(response.contains(words), "{path}: {response}");
        }
        assert!(status.notices.iter().any(|notice| notice.contains(words)), "{status:?}");
        let mut problems = status.problems().iter();
        problems.find(|problem| problem.to_string().contains(words)).expect("it is listed").clone()
    }
}

fn name(text: &str) -> Name {
    Name::parse(text).expect("a name")
}

#[test]
fn a_light_copy_without_a_peer_is_a_problem() {
    let mut one = Node::start(&[]);
    let page = one.hosts_club();
    one.says(&["page", "show", "club"], "height 1, ");
    let two = Node::start(&[&one.reached_at]);
    two.types(&["page", "join", "club", &page, "--light"]);
    two.answers("www.club.", "192.0.2.80");
    two.says(&["status"], WELL);
    one.end();
    let problem = two.reports("connected peer has club");
    assert_eq!(problem.kind, ProblemKind::LightCopyWithoutPeer { page: name("club") });
    assert_eq!((problem.severity, problem.remedy), (Severity::Warning, Some(Remedy::ShowPeers)));
    one.run(&[&two.reached_at]);
    two.says(&["status"], WELL);
}

#[test]
fn a_site_with_missing_parts_is_a_problem() {
    let mut node = Node::start(&[]);
    node.hosts_club();
    let folder = node.home.data_dir().with_file_name("public");
    fs::create_dir(&folder).expect("a folder");
    fs::write(folder.join("index.html"), "<h1>Club</h1>").expect("a file");
    let publish = ["site", "publish", folder.to_str().expect("a plain path"), "www.club"];
    node.agrees_on(&publish);
    node.says(&["status"], WELL);
    node.end();
    for entry in fs::read_dir(node.home.data_dir().join("sites")).expect("it has sites") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            fs::remove_dir_all(path).expect("the parts are removed");
        }
    }
    node.run(&[]);
    let problem = node.reports("hosts the site www.club, but lacks some of its files");
    assert!(
        matches!(problem.kind, ProblemKind::SiteIncomplete { site, .. } if site == name("www.club"))
    );
    node.types(&[&publish[..], &["--as", "demo:alice"]].concat());
    assert!(node.types(&["status"]).contains(WELL));
}

#[test]
fn a_service_without_its_program_is_a_problem() {
    let node = Node::start(&[]);
    node.hosts_club();
    let program = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let port = program.local_addr().expect("it is bound").port();
    node.agrees_on(&["share", &port.to_string(), "--at", "films.club"]);
    node.says(&["status"], WELL);
    drop(program);
    let problem = node.reports("but no program listens there");
    assert_eq!(
        problem.kind,
        ProblemKind::ServiceNotListening { service: name("films.club"), port }
    );
    assert_eq!(problem.remedy.expect("a remedy").to_string(), "djdns unshare films.club");
    node.types(&["unshare", "films.club", "--as", "demo:alice"]);
    assert!(!node.types(&["status"]).contains("no program listens"));
}
