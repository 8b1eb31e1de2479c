//! A daemon on a machine of the test's own network, and commands that run there.

use std::{
    fs::{self, File, Permissions},
    net::Ipv4Addr,
    os::unix::fs::PermissionsExt,
    path::Path,
    process::{Command, Stdio},
    time::Duration,
};

use djdns_os::clock;

use crate::support::{
    clock::Clock,
    daemon::{Daemon, Home, NO_UPSTREAM, back_off, program},
    lan::Machine,
    public_dht::PublicDht,
    tools::tool,
};

/// The longest that nodes may take for anything (choice: the machine may be busy).
pub const PATIENCE: Duration = Duration::from_secs(30);

/// The default port for peers.
pub const PORT: u16 = 31415;

/// One node: its data directory and its daemon.
pub struct Node {
    home: Home,
    address: Ipv4Addr,
    /// Its machine's clock, if it is wrong.
    clock: Option<Clock>,
    pub daemon: Option<Daemon>,
    /// Whether [`Node::run_with_resolver`] gives the daemon a folder without the user's keys, as a system service has.
    pub hides_keys_from_daemon: bool,
}

impl Node {
    /// Starts a daemon on this machine with these settings in `[peers]`.
    pub fn start(machine: &Machine, peers: &str) -> Node {
        let mut node = Node::new(machine, peers);
        node.run(machine);
        node
    }

    /// [`Node::start`] where the machine's clock is `seconds` ahead.
    pub fn start_ahead(machine: &Machine, peers: &str, seconds: i64) -> Node {
        let mut node = Node::new(machine, peers);
        node.clock = Some(Clock::new(node.home.data_dir().with_file_name("clock"), seconds));
        node.run(machine);
        node
    }

    /// A node with default settings that is not running yet, and whose clock can be set.
    pub fn with_clock(machine: &Machine) -> Node {
        let mut node = Node::new(machine, "");
        node.clock = Some(Clock::new(node.home.data_dir().with_file_name("clock"), 0));
        node
    }

    /// [`Node::start_ahead`] with the node key of this seed.
    pub fn start_with_key(machine: &Machine, peers: &str, seed: &[u8; 32], seconds: i64) -> Node {
        let mut node = Node::new(machine, peers);
        let key = node.home.data_dir().join("node.key");
        fs::create_dir_all(node.home.data_dir()).expect("a folder");
        fs::write(&key, data_encoding::HEXLOWER.encode(seed)).expect("it is written");
        fs::set_permissions(&key, Permissions::from_mode(0o600)).expect("it is there");
        node.clock = Some(Clock::new(node.home.data_dir().with_file_name("clock"), seconds));
        node.run(machine);
        node
    }

    pub fn new(machine: &Machine, peers: &str) -> Node {
        let node = Node {
            home: Home::new(),
            address: machine.address,
            clock: None,
            daemon: None,
            hides_keys_from_daemon: false,
        };
        node.configure(peers);
        node
    }

    /// Replaces its settings in `[peers]`, from the next start on.
    pub fn configure(&self, peers: &str) {
        self.home.write("djdns.toml", &format!("[peers]\n{peers}\n"));
    }

    /// A second machine with a copy of all its files, including the node's key.
    pub fn copied_to(&self, machine: &Machine) -> Node {
        let mut copy = Node::new(machine, "");
        copy_folder(&self.home.data_dir(), &copy.home.data_dir());
        fs::copy(self.file("djdns.toml"), copy.file("djdns.toml")).expect("it is copied");
        copy.run(machine);
        copy
    }

    /// A copy of its data directory, as of a backup.
    pub fn copy_data(&self) -> Home {
        let copy = Home::new();
        copy_folder(&self.home.data_dir(), &copy.data_dir());
        copy
    }

    /// Puts such a copy back, while it is stopped.
    pub fn restore_data(&self, copy: &Home) {
        fs::remove_dir_all(self.home.data_dir()).expect("it is removed");
        copy_folder(&copy.data_dir(), &self.home.data_dir());
    }

    /// Sets its clock right.
    pub fn set_clock_right(&self) {
        self.set_clock(0);
    }

    /// Sets its clock to `seconds` ahead, if it was started with one of its own.
    pub fn set_clock(&self, seconds: i64) {
        self.clock.iter().for_each(|clock| clock.set(seconds));
    }

    /// Starts it again with its data, perhaps on another machine.
    pub fn run(&mut self, machine: &Machine) {
        self.run_with_http(machine, "off");
    }

    /// [`Node::run`] with this address for HTTP.
    pub fn run_with_http(&mut self, machine: &Machine, http: &str) {
        self.run_with_options(machine, &["--http", http]);
    }

    /// [`Node::run`] with these options, which have to include `--http`.
    pub fn run_with_options(&mut self, machine: &Machine, options: &[&str]) {
        let config = self.file("djdns.toml");
        let mut command = self.program(&tool("ip"));
        command.args(machine.inside()).arg(program()).args(["serve", "--dns", "127.0.0.1:0"]);
        command
            .args(options)
            .args(["--upstream", NO_UPSTREAM, "--config", &config, "--data-dir"])
            .arg(self.home.data_dir());
        // Commands use the file `stderr`.
        command.stderr(File::create(self.file("log")).expect("the home is there"));
        self.daemon = Some(self.home.start_as(&mut command));
    }

    /// Starts a daemon as users do: it finds the resolver of this DHT in its resolv.conf, and has default settings
    /// except for `peers` and `options`.
    pub fn start_with_resolver(
        machine: &Machine,
        dht: &PublicDht,
        peers: &str,
        options: &[&str],
    ) -> Node {
        let mut node = Node::new(machine, peers);
        node.run_with_resolver(machine, dht, options);
        node
    }

    /// Starts it again in that way.
    pub fn run_with_resolver(&mut self, machine: &Machine, dht: &PublicDht, options: &[&str]) {
        let mut command = self.program(&tool("ip"));
        command.args(machine.inside()).args(dht.with_resolver()).arg(program()).arg("serve");
        command.args(options).args(["--config", &self.file("djdns.toml"), "--data-dir"]);
        command.arg(self.home.data_dir());
        command.envs(std::env::var_os("DJDNS_LOG").map(|level| ("DJDNS_LOG", level)));
        if self.hides_keys_from_daemon {
            command.env("DJDNS_KEYS", self.file("keys-of-the-service"));
        }
        command.stderr(File::create(self.file("log")).expect("the home is there"));
        self.daemon = Some(self.home.start_as(&mut command));
    }

    /// Whether this is the address of its machine.
    pub fn is_at(&self, address: &str) -> bool {
        self.address.to_string() == address
    }

    /// Kills its daemon.
    pub fn kill(&mut self) {
        self.daemon.take().expect("it runs").kill();
    }

    /// A command with its data directory.
    pub fn command(&self, words: &[&str]) -> Command {
        let mut command = self.program(&program());
        command.arg("--data-dir").arg(self.home.data_dir()).args(words).stderr(Stdio::piped());
        command
    }

    /// Runs a command there. Returns its output, or its error when it failed.
    pub fn try_types(&self, words: &[&str]) -> Result<String, String> {
        let output = self.command(words).output().expect("the program starts");
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) }
    }

    /// Runs a command there. Returns all that it printed, also if it failed.
    pub fn says(&self, words: &[&str]) -> String {
        let output = self.command(words).output().expect("the program starts");
        [output.stdout, output.stderr].map(String::from_utf8_lossy_owned).concat()
    }

    fn program(&self, program: &Path) -> Command {
        let mut command = self.home.program(program);
        command.envs(self.clock.iter().flat_map(Clock::environment));
        command
    }

    /// Runs a command that must succeed.
    #[track_caller]
    pub fn types(&self, words: &[&str]) -> String {
        self.try_types(words).unwrap_or_else(|said| panic!("djdns {}: {said}", words.join(" ")))
    }

    /// Runs a command that must succeed, with `--json`.
    #[track_caller]
    pub fn json(&self, words: &[&str]) -> serde_json::Value {
        serde_json::from_str(&self.types(&[words, &["--json"]].concat())).expect("it prints JSON")
    }

    /// Runs a command until it prints these words.
    #[track_caller]
    pub fn types_until(&self, words: &[&str], expect: &str) -> String {
        self.types_until_it(words, expect, |said| said.contains(expect))
    }

    /// Runs a command until it stops printing these words.
    #[track_caller]
    pub fn types_until_without(&self, words: &[&str], unwanted: &str) -> String {
        self.types_until_it(words, &format!("not {unwanted}"), |said| !said.contains(unwanted))
    }

    /// Runs a command until its output passes a test. `expect` describes that output.
    #[track_caller]
    pub fn types_until_it(
        &self,
        words: &[&str],
        expect: &str,
        is_it: impl Fn(&str) -> bool,
    ) -> String {
        let begun = clock::ticks();
        loop {
            let said = self.try_types(words);
            if let Ok(said) = said.as_ref().map_err(drop)
                && is_it(said)
            {
                return said.clone();
            }
            let waited = Duration::from_millis(clock::ticks() - begun);
            assert!(
                waited < PATIENCE,
                "`djdns {}` does not come to say `{expect}`: {said:?}\n{}",
                words.join(" "),
                self.complaints()
            );
            back_off(begun);
        }
    }

    /// The public key of its node.
    pub fn key(&self) -> String {
        self.json(&["peers"])["node"].as_str().expect("its key").to_owned()
    }

    /// Whether it is connected to the node with this key, without a relay.
    pub fn has_direct_peer(&self, key: &str) -> bool {
        let peers = self.json(&["peers"]);
        let mut routes = peers["routes"].as_array().into_iter().flatten();
        routes.any(|route| route["key"] == key && route["relay"].is_null())
    }

    /// Flips a bit in the middle of a page's log.
    pub fn spoils(&self, page: &str) {
        let log = self.home.data_dir().join("pages").join(page).join("log");
        let mut bytes = fs::read(&log).expect("the log");
        let middle = bytes.len() / 2;
        bytes[middle] ^= 1;
        fs::write(&log, &bytes).expect("it can be damaged");
    }

    /// Founds a page with this zone and trusts it. Returns its id.
    pub fn founds(&self, name: &str, zone: &str) -> String {
        let file = self.home.write("zone", zone).display().to_string();
        let founded = ["page", "create", name, "--zone", &file, "--participant", "demo:alice"];
        let id = self.types(&[&founded[..], &["--participant", "demo:bob", "-q"]].concat());
        let id = id.trim().to_owned();
        self.types(&["page", "join", name, &id, "--replace"]);
        id
    }

    /// Waits until a name has this address here.
    #[track_caller]
    pub fn resolves(&self, name: &str, address: &str) {
        self.types_until(&["resolve", name, "A"], address);
    }

    /// A page's newest seal and state root: equal on all nodes that are in step.
    pub fn state_of(&self, page: &str) -> String {
        let shown = self.types(&["page", "show", page, "--json"]);
        let part = |name: &str| {
            let (_, rest) = shown.split_once(&format!("\"{name}\":\"")).expect("it is shown");
            rest.split('"').next().unwrap_or_default().to_owned()
        };
        [part("seal"), part("state_root")].join(" ")
    }

    pub fn file(&self, name: &str) -> String {
        let folder = self.home.data_dir();
        folder.parent().expect("a home").join(name).display().to_string()
    }

    /// The log of its daemon.
    pub fn complaints(&self) -> String {
        fs::read_to_string(self.file("log")).unwrap_or_default()
    }
}

/// Waits until a condition holds, for at most [`PATIENCE`].
#[track_caller]
pub fn wait_for(what: &str, holds: impl Fn() -> bool) {
    let begun = clock::ticks();
    while !holds() {
        assert!(clock::ticks() - begun < PATIENCE.as_millis() as u64, "waited in vain for {what}");
        back_off(begun);
    }
}

/// Waits until both nodes have a direct connection to each other.
#[track_caller]
pub fn wait_until_connected(one: &Node, other: &Node) {
    let keys = [one.key(), other.key()];
    wait_for("a direct connection", || {
        one.has_direct_peer(&keys[1]) && other.has_direct_peer(&keys[0])
    });
}

/// The setting that makes a node connect to the nodes of these machines.
pub fn contacts<'a>(machines: impl IntoIterator<Item = &'a Machine>) -> String {
    let address = |machine: &Machine| format!("{}:{PORT}", machine.address);
    format!("contact = {:?}", machines.into_iter().map(address).collect::<Vec<_>>())
}

/// Founds the page `club` of these people, with a seal every second, and waits until all nodes hold it.
pub fn share_page(nodes: &[Node], people: &[&str]) {
    share_page_named("club", nodes, people);
}

/// [`share_page`] with another name.
pub fn share_page_named(name: &str, nodes: &[Node], people: &[&str]) {
    let mut founded = vec!["page", "create", name, "--param", "seal_interval=1s", "-q"];
    founded.extend(people.iter().flat_map(|person| ["--participant", person]));
    let page = nodes[0].types(&founded);
    for node in nodes {
        let _ = node.try_types(&["page", "join", name, page.trim(), "--replace"]);
        node.types_until(&["page", "list", "--details"], &format!("{name}."));
    }
}

fn copy_folder(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("a folder");
    for entry in fs::read_dir(from).expect("it is there") {
        let entry = entry.expect("it is there");
        let (path, copy) = (entry.path(), to.join(entry.file_name()));
        match entry.file_type().expect("it is there") {
            kind if kind.is_dir() => copy_folder(&path, &copy),
            kind if kind.is_file() => drop(fs::copy(&path, &copy).expect("it is copied")),
            _ => {}
        }
    }
}
