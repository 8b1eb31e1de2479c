//! A real daemon with a data directory of its own, its control socket, and DNS questions to it.

use std::{
    fs::File,
    io::{BufRead, BufReader, Read, Write},
    net::{Ipv4Addr, SocketAddr, TcpStream, UdpSocket},
    path::{Path, PathBuf},
    process::{Child, Command, ExitStatus, Stdio},
    time::Duration,
};

use djdns::client::Options;
use djdns_api::{
    control::{
        call::Call,
        calls::{ReadStatus, SubmitStatements},
        client::Client,
    },
    failure::Failure,
    status::NodeStatus,
};
use djdns_os::clock;
use hickory_proto::{
    op::{Message, MessageType, OpCode, Query},
    rr::{Name, RData, RecordType},
};
use rustix::process::{Pid, Signal, kill_process};

/// The longest that a test waits for a daemon.
pub const PATIENCE: Duration = Duration::from_secs(20);

/// An upstream resolver that refuses every query: the port of the discard protocol (RFC 863), which is
/// closed. Without it a daemon asks the resolvers of this machine.
pub const NO_UPSTREAM: &str = "127.0.0.1:9";

/// The program under test: the build of this test run, or the file that `DJDNS_TEST_PROGRAM` names.
pub fn program() -> PathBuf {
    std::env::var_os("DJDNS_TEST_PROGRAM").unwrap_or(env!("CARGO_BIN_EXE_djdns").into()).into()
}

/// Sleeps between two checks of a wait that began at the tick `begun`. A check often starts a process, so the pause grows with
/// the wait. It lengthens the wait by at most a tenth, or by 10 ms.
pub fn back_off(begun: u64) {
    clock::pause(Duration::from_millis(((clock::ticks() - begun) / 10).clamp(10, 250)));
}

/// A directory for a daemon, gone with the test.
pub struct Home(tempfile::TempDir);

impl Home {
    pub fn new() -> Home {
        Home(tempfile::tempdir().expect("a directory"))
    }

    pub fn data_dir(&self) -> PathBuf {
        self.0.path().join("data")
    }

    /// `djdns serve` on a free port of loopback, without peers, upstream resolvers, or this user's
    /// environment.
    pub fn serve(&self) -> Command {
        self.serve_with_upstream(NO_UPSTREAM)
    }

    /// [`Home::serve`] with this upstream resolver.
    pub fn serve_with_upstream(&self, address: &str) -> Command {
        let mut command = self.serve_on_loopback();
        command.args(["--listen", "off", "--upstream", address]);
        command
    }

    /// [`Home::serve_with_upstream`] for queries about any name. Without the variable, single labels and private
    /// reverse names would go to the resolver of this machine's network.
    pub fn serve_with_only_upstream(&self, address: &str) -> Command {
        let mut command = self.serve_with_upstream(address);
        command.env("DJDNS_NETWORK_RESOLVER", "false");
        command
    }

    /// [`Home::serve`], where peers can connect.
    pub fn serve_with_peers(&self) -> Command {
        let mut command = self.serve_on_loopback();
        command.args(["--upstream", NO_UPSTREAM]);
        command
    }

    fn serve_on_loopback(&self) -> Command {
        let mut command = self.program(&program());
        command
            .args(["serve", "--dns", "127.0.0.1:0", "--http", "127.0.0.1:0"])
            .args(["--web", "127.0.0.1:0", "--content", "127.0.0.1:0", "--data-dir"])
            .arg(self.data_dir());
        command
    }

    /// Any program, without this user's environment.
    pub fn program(&self, program: &Path) -> Command {
        let mut command = Command::new(program);
        command.env_clear().env("HOME", self.0.path()).env("PATH", "/usr/bin:/bin");
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(self.errors());
        command
    }

    /// Starts a daemon and waits until it answers.
    pub fn start(&self) -> Daemon {
        self.start_as(&mut self.serve())
    }

    /// [`Home::start`] with another command.
    pub fn start_as(&self, command: &mut Command) -> Daemon {
        let mut child = command.spawn().expect("the program starts");
        let said = BufReader::new(child.stdout.take().expect("it is piped"));
        let mut daemon = Daemon { child, data_dir: self.data_dir(), dns: None, said: Vec::new() };
        for line in said.lines() {
            let line = line.expect("text");
            let is_last = line.starts_with("try: ");
            daemon.said.push(line);
            if is_last {
                let first = daemon.said[0].split(" answers DNS on ").nth(1);
                daemon.dns = first.and_then(|address| address.parse().ok());
                return daemon;
            }
        }
        // The two files to which tests send standard error.
        let read = |name| std::fs::read_to_string(self.0.path().join(name)).unwrap_or_default();
        let errors = ["stderr", "log"].map(read).concat();
        let ended = daemon.child.wait().expect("it is a child");
        panic!("the daemon ended before it answered ({ended}): {:?} {errors}", daemon.said);
    }

    /// A file beside the data.
    pub fn write(&self, name: &str, text: &str) -> PathBuf {
        let file = self.0.path().join(name);
        std::fs::write(&file, text).expect("the directory is there");
        file
    }

    /// The program's standard error, once it has these words.
    pub fn errors_until(&self, words: &str) -> String {
        let begun = clock::ticks();
        loop {
            let said = std::fs::read_to_string(self.0.path().join("stderr")).unwrap_or_default();
            if said.contains(words) {
                return said;
            }
            let waited = Duration::from_millis(clock::ticks() - begun);
            assert!(waited < PATIENCE, "no word of `{words}`: {said}");
            clock::pause(Duration::from_millis(5));
        }
    }

    fn errors(&self) -> File {
        File::create(self.0.path().join("stderr")).expect("the directory is there")
    }
}

/// A running daemon; killed when it is dropped.
pub struct Daemon {
    child: Child,
    data_dir: PathBuf,
    dns: Option<SocketAddr>,
    /// Its standard output until it was ready.
    pub said: Vec<String>,
}

impl Daemon {
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// `kill -9`.
    pub fn kill(mut self) {
        self.child.kill().expect("it runs");
        self.child.wait().expect("it has ended");
    }

    /// The address of its DNS server.
    pub fn dns(&self) -> SocketAddr {
        self.dns.expect("it said where it answers")
    }

    pub fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).expect("it runs");
    }

    /// The number of its open file descriptors.
    pub fn open_files(&self) -> usize {
        std::fs::read_dir(format!("/proc/{}/fd", self.pid())).expect("it runs").count()
    }

    /// Whether none of its threads runs or waits for a processor (proc_pid_stat(5)).
    pub fn is_idle(&self) -> bool {
        let threads = std::fs::read_dir(format!("/proc/{}/task", self.pid())).expect("it runs");
        // A thread may have ended since it was listed.
        threads
            .flatten()
            .filter_map(|thread| std::fs::read_to_string(thread.path().join("stat")).ok())
            .all(|stat| !stat.contains(") R "))
    }

    /// Sends SIGTERM and waits. Returns its exit status.
    pub fn terminate(self) -> ExitStatus {
        self.stop_with(Signal::TERM)
    }

    /// Sends a signal and waits. Returns its exit status.
    pub fn stop_with(self, signal: Signal) -> ExitStatus {
        self.signal(signal);
        self.wait()
    }

    /// Waits until it has ended. Returns its exit status.
    pub fn wait(mut self) -> ExitStatus {
        self.child.wait().expect("it has ended")
    }

    /// A connection to its control socket.
    pub fn client(&self) -> Client {
        let client = Client::connect(&self.data_dir).expect("the socket is there");
        client.expect("the daemon listens")
    }

    pub fn call<C: Call>(&self, arguments: &C) -> Result<C::Reply, Failure> {
        call(&mut self.client(), arguments)
    }

    pub fn submit(&self, submission: &SubmitStatements) -> Result<(), Failure> {
        submit(&mut self.client(), submission)
    }

    pub fn status(&self) -> NodeStatus {
        self.call(&ReadStatus).expect("it reports its status")
    }

    /// The library's client, with a folder of keys beside the data.
    pub fn library(&self) -> djdns::client::Client {
        let keys = self.data_dir.with_file_name("keys");
        djdns::client::Client::new(Options::default().data_dir(&self.data_dir).key_dir(keys))
    }

    /// The first line of `djdns status`.
    pub fn health(&self) -> String {
        self.library().status().expect("it reports its status").health
    }

    /// Checks that `/health` and the console's first view have these words.
    #[track_caller]
    pub fn shows(&self, words: &str) {
        let address = self.status().http.expect("it serves HTTP");
        for path in ["/health", "/"] {
            let mut stream = TcpStream::connect(address).expect("it listens");
            stream.set_read_timeout(Some(PATIENCE)).expect("a time");
            write!(stream, "GET {path} HTTP/1.1\r\nHost: {address}\r\n\r\n").expect("loopback");
            let mut response = String::new();
            stream.read_to_string(&mut response).expect("it responds");
            assert!(response.contains(words), "{path}: {response}");
        }
    }

    /// The addresses of a name over TCP, sorted.
    pub fn addresses_over_tcp(&self, name: Name) -> Vec<Ipv4Addr> {
        let mut stream = TcpStream::connect(self.dns()).expect("it listens");
        stream.set_read_timeout(Some(PATIENCE)).expect("a time");
        let query = question(name);
        let framed = [&(query.len() as u16).to_be_bytes()[..], &query].concat();
        stream.write_all(&framed).expect("loopback");
        let mut len = [0; 2];
        stream.read_exact(&mut len).expect("an answer");
        let mut answer = vec![0; usize::from(u16::from_be_bytes(len))];
        stream.read_exact(&mut answer).expect("all of it");
        addresses_in(&answer)
    }

    /// A client of its DNS server.
    pub fn resolver(&self) -> Resolver {
        Resolver::new(self.dns())
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

pub fn call<C: Call>(client: &mut Client, arguments: &C) -> Result<C::Reply, Failure> {
    client.call(arguments, &mut |_, _, _| {})
}

/// Submits statements that the rules of their page allow.
pub fn submit(client: &mut Client, submission: &SubmitStatements) -> Result<(), Failure> {
    call(client, submission).map(|admitted| admitted.expect("the page admits them"))
}

/// Asks DNS questions over UDP.
pub struct Resolver(UdpSocket);

impl Resolver {
    pub fn new(address: SocketAddr) -> Resolver {
        let socket = UdpSocket::bind("127.0.0.1:0").expect("a port is free");
        socket.connect(address).expect("loopback");
        socket.set_read_timeout(Some(PATIENCE)).expect("a time");
        Resolver(socket)
    }

    /// The addresses of a name, sorted.
    pub fn addresses(&self, name: &str) -> Vec<Ipv4Addr> {
        let name = Name::from_ascii(name).expect("a name");
        self.0.send(&question(name)).expect("loopback");
        let mut answer = [0; 1500];
        let len = self.0.recv(&mut answer).expect("an answer");
        addresses_in(&answer[..len])
    }
}

/// A question for the addresses of a name, as a stub resolver asks it.
fn question(name: Name) -> Vec<u8> {
    let mut query = Message::new(1, MessageType::Query, OpCode::Query);
    query.metadata.recursion_desired = true;
    query.add_query(Query::query(name, RecordType::A));
    query.to_vec().expect("it fits")
}

fn addresses_in(answer: &[u8]) -> Vec<Ipv4Addr> {
    let answer = Message::from_vec(answer).expect("a message");
    let address = |data: &RData| match data {
        RData::A(address) => Some(address.0),
        _ => None,
    };
    let mut found: Vec<_> =
        answer.answers.iter().filter_map(|record| address(&record.data)).collect();
    found.sort();
    found
}
