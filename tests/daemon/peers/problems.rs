//! The problems of features are in the one list that `status`, `/health`, the console and the client show.

use std::assert_matches;
use std::{
    fs,
    net::{TcpListener, TcpStream},
};

use djdns::client::{
    Client, Id, MusicProblem, Name, Options, Problem, ProblemKind, Remedy, Severity,
};

use super::{Node, ZONE};

const WELL: &str = "all is well\n";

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
        self.daemon.as_ref().expect("it runs").shows(words);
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
    two.types(&["page", "join", "club", &page, "--light", "--replace"]);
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
    assert_matches!(
        problem.kind,
        ProblemKind::SiteIncomplete { site, .. } if site == name("www.club")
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
    node.agrees_on(&["share", &port.to_string(), "--at", "films.club", "--no-check"]);
    node.says(&["status"], WELL);
    // An open connection keeps the system from giving the port to another test.
    let _visitor = TcpStream::connect(("127.0.0.1", port)).expect("it listens");
    let _accepted = program.accept().expect("a visitor waits");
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

#[test]
fn a_lost_music_file_is_a_problem() {
    let mut node = Node::start(&[]);
    node.hosts_club();
    // A second of silence, with 8,000 samples of one byte.
    let head = b"RIFF\x64\x1f\0\0WAVEfmt \x10\0\0\0\x01\0\x01\0\x40\x1f\0\0\x40\x1f\0\0\x01\0\x08\0data\x40\x1f\0\0";
    let (song, file) =
        ([&head[..], &[128; 8000]].concat(), node.home.data_dir().with_file_name("Quiet.wav"));
    fs::write(&file, &song).expect("a file");
    let file = file.to_str().expect("a plain path");
    let add = ["track", "add", file, "--page", "club", "--as", "demo:alice", "-q"];
    let proposal = node.types(&add);
    node.types(&["vote", "club", proposal.trim(), "--as", "demo:bob"]);
    let (first, words) = (Id::hash(&[&song]), "music file that you added or pinned is missing");
    let hash = first.to_string();
    let stored = node.home.data_dir().join("content").join(&hash[..2]).join(&hash);
    node.end();
    fs::remove_file(&stored).expect("it was stored");
    node.run(&[]);
    assert_eq!(
        node.reports(words).kind,
        ProblemKind::Music(MusicProblem::FilesLost { count: 1, first })
    );
    node.types(&add);
    assert!(!node.types(&["status"]).contains(words));
    fs::write(&stored, vec![0; song.len()]).expect("it is stored again");
    node.try_types(&["track", "verify"]).expect_err("the file has changed");
    node.reports(words);
}
