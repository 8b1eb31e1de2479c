//! Commands and a daemon of another version, the restart, long pauses, and the number of requests that a vote takes.

use std::assert_matches;
use std::{
    fs::{self, File},
    io::{self, Read, Write},
    net::Shutdown,
    os::unix::{
        net::{UnixListener, UnixStream},
        process::CommandExt,
    },
    path::PathBuf,
    process::{Output, Stdio},
    sync::{Arc, Mutex},
    thread,
    time::Duration,
};

use djdns::client::ClientError;
use djdns_api::control::calls::StagePage;
use djdns_page::entry::Rdata;
use serde::Deserialize;
use serde_json::Value;

use super::commands::{command, run, terminal, text};
use crate::support::daemon::{Daemon, Home, call, program};

/// A message to the daemon.
#[derive(Debug, PartialEq, Eq, Deserialize)]
enum Request {
    #[serde(rename = "Status")]
    Greeting,
    Call {
        name: String,
    },
}

type Requests = Arc<Mutex<Vec<Request>>>;

const OLDER: &str = "0.9.0";
const NEWER: &str = "999.0.0";

/// Stands between commands and the daemon, and records the requests.
fn intercept(home: &Home) -> Requests {
    start_relay(home, bind_relay(home), None)
}

/// Starts a daemon behind a relay that puts this version into the greeting.
#[expect(unsafe_code, reason = "only `pre_exec` runs code in the daemon's process")]
fn start_as_version(home: &Home, version: &'static str) -> (Daemon, Requests) {
    let listener = bind_relay(home);

    // Commands signal the process that has last called `listen` on their socket (unix(7)), which must not be this test.
    let shared = listener.try_clone().expect("a descriptor is free");
    let mut serve = home.serve();
    // SAFETY: the closure makes one system call, and allocates nothing.
    unsafe { serve.pre_exec(move || Ok(rustix::net::listen(&shared, 128)?)) };
    let daemon = home.start_as(&mut serve);

    (daemon, start_relay(home, listener, Some(version)))
}

fn relay_socket(home: &Home) -> PathBuf {
    home.data_dir().with_file_name("relay.sock")
}

fn bind_relay(home: &Home) -> UnixListener {
    UnixListener::bind(relay_socket(home)).expect("the path is free")
}

fn start_relay(home: &Home, listener: UnixListener, version: Option<&'static str>) -> Requests {
    let socket = home.data_dir().join("control.sock");
    let real = socket.with_file_name("real.sock");
    fs::rename(&socket, &real).expect("the daemon has a socket");
    fs::rename(relay_socket(home), socket).expect("the path is free");

    let requests = Requests::default();
    let recorded = requests.clone();
    thread::spawn(move || -> io::Result<()> {
        loop {
            let (client, _) = listener.accept()?;
            let daemon = UnixStream::connect(&real)?;
            let (from_daemon, to_client) = (daemon.try_clone()?, client.try_clone()?);

            let recorded = recorded.clone();
            thread::spawn(move || {
                relay(client, daemon, |message| {
                    let request = rmp_serde::from_slice(message).expect("it is a request");
                    recorded.lock().expect("no thread has panicked").push(request);
                })
            });
            thread::spawn(move || {
                relay(from_daemon, to_client, |message| {
                    if let Some(version) = version {
                        replace_version(message, version);
                    }
                })
            });
        }
    });
    requests
}

/// Passes messages in one direction until the connection ends.
fn relay(
    mut from: UnixStream,
    mut to: UnixStream,
    mut inspect: impl FnMut(&mut Vec<u8>),
) -> io::Result<()> {
    let mut length = [0; 4];
    while from.read_exact(&mut length).is_ok() {
        let mut message = vec![0; u32::from_be_bytes(length) as usize];
        from.read_exact(&mut message)?;

        inspect(&mut message);
        to.write_all(&[&(message.len() as u32).to_be_bytes()[..], &message].concat())?;
    }
    to.shutdown(Shutdown::Both)
}

/// Changes the version in a greeting, and leaves other replies alone.
fn replace_version(message: &mut Vec<u8>, version: &str) {
    let Ok(mut reply) = rmp_serde::from_slice::<Value>(message) else { return };
    let Some(field) = reply.pointer_mut("/Done/Ok/Status/version") else { return };
    *field = version.into();
    *message = rmp_serde::to_vec_named(&reply).expect("it encodes");
}

#[track_caller]
fn assert_only_greetings(requests: &Requests) {
    let requests = requests.lock().expect("no thread has panicked");
    assert!(!requests.is_empty());
    assert!(requests.iter().all(|request| *request == Request::Greeting), "{requests:?}");
}

fn succeed(home: &Home, arguments: &[&str]) -> String {
    let Output { status, stdout, stderr } = run(home, arguments);
    assert!(status.success(), "{arguments:?}: {}", text(&stderr));
    text(&stdout)
}

fn status(home: &Home) -> Value {
    serde_json::from_str(&succeed(home, &["status", "--json"])).expect("it is JSON")
}

const PROPOSE: [&str; 8] = ["set", "--page", "ff.ct", "www", "A", "192.0.2.1", "--as", "alice"];

/// The message of a command that fails with the exit code 1.
fn fail(home: &Home, arguments: &[&str]) -> String {
    let Output { status, stderr, .. } = run(home, arguments);
    assert_eq!(status.code(), Some(1), "{arguments:?}: {}", text(&stderr));
    text(&stderr)
}

/// What a terminal shows while a proposal fails. A question gets a no.
fn fail_at_a_terminal(home: &Home) -> String {
    let (ours, theirs) = terminal();
    let mut ours = File::from(ours);
    ours.write_all(b"n\n").expect("the terminal is open");
    let mut propose = command(home, &PROPOSE);
    propose.stdin(theirs.try_clone().expect("a descriptor is free")).stderr(theirs);
    let ended = propose.status().expect("the program starts");
    drop(propose);

    let mut shown = Vec::new();
    // The program's end is closed, so reading ends with an error.
    let _ = ours.read_to_end(&mut shown);
    let shown = text(&shown);
    assert_eq!(ended.code(), Some(1), "{shown}");
    shown
}

#[test]
fn an_older_daemon_gets_only_the_greeting() {
    let home = Home::new();
    succeed(&home, &["key", "new", "ann"]);
    let (daemon, requests) = start_as_version(&home, OLDER);

    for arguments in [&PROPOSE[..], &["status"], &["status", "--details"], &["status", "--json"]] {
        let message = fail(&home, arguments);
        assert!(
            message.contains("older version") && message.contains("`djdns serve --restart`"),
            "{message}"
        );
    }

    let mut bare = home.program(&program());
    let welcome =
        bare.env("DJDNS_DATA_DIR", home.data_dir()).stderr(Stdio::piped()).output().unwrap();
    assert!(text(&welcome.stderr).contains("djdns serve --restart"), "{}", text(&welcome.stderr));

    let mut client = daemon.library();
    assert_matches!(client.status(), Err(ClientError::OlderDaemon));
    assert_matches!(client.proposals("ff.ct", false), Err(ClientError::OlderDaemon));
    assert_only_greetings(&requests);
}

#[test]
fn the_restart_is_offered_once_at_a_terminal() {
    let home = Home::new();
    let (_daemon, requests) = start_as_version(&home, OLDER);

    let shown = fail_at_a_terminal(&home);
    assert_eq!(shown.matches("Restart the daemon now?").count(), 1, "{shown}");
    assert_only_greetings(&requests);
}

/// The restart would be a downgrade.
#[test]
fn a_newer_daemon_is_never_restarted() {
    let home = Home::new();
    let (_daemon, requests) = start_as_version(&home, NEWER);

    for message in [
        fail(&home, &PROPOSE),
        fail(&home, &["status"]),
        fail(&home, &["serve", "--restart"]),
        fail_at_a_terminal(&home),
    ] {
        assert!(message.contains(NEWER) && message.contains("newer"), "{message}");
        assert!(!message.to_lowercase().contains("restart"), "{message}");
    }
    assert_only_greetings(&requests);
}

#[test]
fn a_daemon_of_any_version_is_checked_and_stopped() {
    for version in [OLDER, NEWER] {
        let home = Home::new();
        let (daemon, requests) = start_as_version(&home, version);

        let shown = succeed(&home, &["status", "--check"]);
        assert!(shown.contains(&daemon.dns().to_string()), "{version}: {shown}");

        succeed(&home, &["serve", "--stop"]);
        assert!(daemon.wait().success(), "{version}");
        assert_only_greetings(&requests);
    }
}

#[test]
#[cfg(not(feature = "portable"))]
fn a_restart_keeps_the_options_of_the_daemon() {
    let home = Home::new();
    let first = home.start();
    let before = status(&home);

    succeed(&home, &["serve", "--restart"]);
    let after = status(&home);
    succeed(&home, &["serve", "--stop"]);

    assert_eq!(before["daemon"], first.pid());
    assert!(after["daemon"].is_u64() && after["daemon"] != before["daemon"], "{after}");
    assert!(after["peers"].is_null(), "{after}");
    assert_eq!(after["forwarding"]["usual"], before["forwarding"]["usual"]);
    assert_eq!(run(&home, &["serve", "--restart"]).status.code(), Some(4));
}

#[test]
#[cfg(not(feature = "portable"))]
fn a_broken_configuration_prevents_the_restart() {
    let home = Home::new();
    let config = home.write("djdns.toml", "hosts = true\n");
    let daemon = home.start_as(home.serve().arg("--config").arg(&config));
    home.write("djdns.toml", "host = false\n");

    let refused = run(&home, &["serve", "--restart"]);
    assert!(text(&refused.stderr).contains("djdns.toml"), "{}", text(&refused.stderr));
    assert_eq!(refused.status.code(), Some(1));
    assert_eq!(status(&home)["daemon"], daemon.pid());
}

#[test]
fn a_vote_takes_at_most_five_requests() {
    let home = Home::new();
    let _daemon = home.start();
    for name in ["ann", "spare"] {
        succeed(&home, &["key", "new", name]);
    }
    let page = succeed(&home, &["page", "create", "club.ct", "--participant", "ann"]);
    let page = page.trim();
    succeed(&home, &["host", page]);

    let propose =
        |name| succeed(&home, &["set", "--page", page, name, "A", "192.0.2.1", "--no-vote"]);
    let ids = ["a", "b", "c"].map(propose);
    let [first, second, third] = ids.each_ref().map(|id| id.trim());
    let requests = intercept(&home);

    for vote in [&["vote", page, first][..], &["vote", page, second, third, "--details"]] {
        let shown = succeed(&home, vote);
        assert!(shown.contains(&vote[2][..8]), "{shown}");

        let sent = std::mem::take(&mut *requests.lock().unwrap());
        assert!(sent.len() <= 5, "{sent:#?}");
    }
}

/// Returns when a command has sent requests, and then none for longer than a connection is trusted.
#[expect(clippy::disallowed_methods, reason = "the command's pause is what is tested")]
fn wait_for_pause(requests: &Requests) {
    let mut count = 0;
    for _ in 0..30 {
        thread::sleep(Duration::from_secs(2));
        let before = std::mem::replace(&mut count, requests.lock().expect("it is intact").len());
        if count > 0 && count == before {
            return;
        }
    }
    panic!("the command has not paused after {count} requests");
}

#[test]
fn a_command_connects_again_after_a_pause() {
    let home = Home::new();
    let daemon = home.start();
    succeed(&home, &["key", "new", "ann"]);
    let page = succeed(&home, &["page", "create", "club.ct", "--participant", "ann"]);
    let page = page.trim();
    succeed(&home, &["set", "--page", page, "old", "A", "192.0.2.1"]);
    let file = home.data_dir().with_file_name("names.zone");
    fs::write(&file, "nas A 192.0.2.20\n").unwrap();
    let requests = intercept(&home);

    // The command asks before it deletes `old`.
    let (ours, theirs) = terminal();
    let mut ours = File::from(ours);
    let mut import = command(&home, &["names", "import", "--prune"]);
    import.arg(file).stdin(theirs.try_clone().unwrap()).stderr(theirs).stdout(Stdio::null());
    let mut import = import.spawn().unwrap();
    wait_for_pause(&requests);
    assert_eq!(import.try_wait().unwrap(), None);
    daemon.terminate();
    let _daemon = home.start();

    ours.write_all(b"y\n").unwrap();
    assert!(import.wait().unwrap().success());
    let zone = succeed(&home, &["page", "export", page]);
    assert!(zone.contains("192.0.2.20") && !zone.contains("192.0.2.1\n"), "{zone}");
}

fn stage(genesis: Option<&[u8]>) -> StagePage {
    let genesis = genesis.map(|bytes| Rdata(bytes.into()));
    StagePage { genesis, entries: Vec::new(), said: Vec::new() }
}

#[test]
fn an_upload_does_not_go_on_in_a_new_connection() {
    let home = Home::new();
    let daemon = home.start();
    daemon.call(&stage(Some(b"genesis"))).unwrap();

    let failure = daemon.call(&stage(None)).unwrap_err();
    assert!(failure.to_string().contains("was interrupted"), "{failure}");
}

#[test]
#[ignore = "waits for the daemon's idle timeout of a minute: tests/run heavy"]
#[expect(clippy::disallowed_methods, reason = "the client's pause is what is tested")]
fn only_an_upload_keeps_an_idle_connection() {
    let home = Home::new();
    let daemon = home.start();
    let mut idle = daemon.client();
    let mut uploading = daemon.client();
    call(&mut uploading, &stage(Some(b"genesis"))).unwrap();

    thread::sleep(djdns_api::limits::CONTROL_IDLE + Duration::from_secs(5));
    assert!(idle.greet().is_err());
    call(&mut uploading, &stage(None)).unwrap();
}
