//! Commands and a daemon of another version, the restart, long pauses, and the number of requests that a vote takes.

use std::{
    fs::{self, File},
    io::{self, Read, Write},
    os::unix::net::{UnixListener, UnixStream},
    process::{Output, Stdio},
    sync::{Arc, Mutex},
    thread,
    time::Duration,
};

use djdns::{
    client::{Client, ClientError, Options, ProblemKind},
    control::request::Request,
    testing::page::entry::Rdata,
};
use serde_json::Value;

use super::commands::{command, run, terminal, text};
use crate::support::daemon::{Home, ask, program};

type Requests = Arc<Mutex<Vec<Request>>>;

/// Stands between commands and the daemon, and records the requests. As an `older` daemon, it closes the connection on a request
/// that version 0.4 does not know.
fn intercept(home: &Home, older: bool) -> Requests {
    let socket = home.data_dir().join("control.sock");
    let real = socket.with_file_name("real.sock");
    fs::rename(&socket, &real).expect("the daemon has a socket");
    let listener = UnixListener::bind(socket).expect("the path is free");

    let requests = Requests::default();
    let recorded = requests.clone();
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let daemon = UnixStream::connect(&real).expect("the daemon runs");
            let recorded = recorded.clone();
            thread::spawn(move || relay(client, daemon, older, &recorded));
        }
    });
    requests
}

fn relay(
    mut client: UnixStream,
    mut daemon: UnixStream,
    older: bool,
    requests: &Requests,
) -> io::Result<()> {
    let mut from_daemon = daemon.try_clone()?;
    let mut to_client = client.try_clone()?;
    thread::spawn(move || io::copy(&mut from_daemon, &mut to_client));

    let mut length = [0; 4];
    while client.read_exact(&mut length).is_ok() {
        let mut message = vec![0; u32::from_be_bytes(length) as usize];
        client.read_exact(&mut message)?;

        let request = rmp_serde::from_slice(&message).expect("it is a request");
        if older && matches!(request, Request::Internal(_)) {
            break;
        }
        requests.lock().expect("no thread has panicked").push(request);
        daemon.write_all(&[&length[..], &message].concat())?;
    }
    daemon.shutdown(std::net::Shutdown::Both)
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

#[test]
fn an_older_daemon_gets_no_change() {
    let home = Home::new();
    let _daemon = home.start();
    let requests = intercept(&home, true);

    let refused = run(&home, &PROPOSE);
    let message = text(&refused.stderr);
    assert_eq!(refused.status.code(), Some(1), "{message}");
    assert!(
        message.contains("older version") && message.contains("`djdns serve --restart`"),
        "{message}"
    );

    let requests = requests.lock().unwrap();
    assert!(requests.iter().all(|request| matches!(request, Request::Status)), "{requests:?}");
}

#[test]
fn an_older_daemon_still_reports_its_status() {
    let home = Home::new();
    let daemon = home.start();
    intercept(&home, true);

    let shown = succeed(&home, &["status"]);
    assert!(shown.lines().next().unwrap().contains("older version"), "{shown}");
    assert!(
        shown.contains("djdns serve --restart") && !shown.contains("running, process"),
        "{shown}"
    );
    let shown = succeed(&home, &["status", "--details"]);
    assert!(shown.contains(&format!("running, process {}", daemon.pid())), "{shown}");
    assert_eq!(status(&home)["dns"][0], daemon.dns().to_string());

    succeed(&home, &["key", "new", "ann"]);
    let mut bare = home.program(&program());
    let welcome =
        bare.env("DJDNS_DATA_DIR", home.data_dir()).stderr(Stdio::piped()).output().unwrap();
    assert!(text(&welcome.stderr).contains("djdns serve --restart"), "{}", text(&welcome.stderr));

    let mut options = Options::default();
    options.data_dir = Some(home.data_dir());
    let mut client = Client::new(options);
    let problems = client.status().unwrap().problems().to_vec();
    assert!(problems.iter().any(|problem| matches!(problem.kind, ProblemKind::OlderDaemon { .. })));
    assert!(matches!(client.proposals("ff.ct", false), Err(ClientError::OlderDaemon)));
}

#[test]
fn the_restart_is_offered_once_at_a_terminal() {
    let home = Home::new();
    let _daemon = home.start();
    intercept(&home, true);

    let (ours, theirs) = terminal();
    let mut ours = File::from(ours);
    ours.write_all(b"n\n").unwrap();
    let mut propose = command(&home, &PROPOSE);
    let ended = propose.stdin(theirs.try_clone().unwrap()).stderr(theirs).status().unwrap();
    drop(propose);

    let mut shown = Vec::new();
    // The program's end is closed, so reading ends with an error.
    let _ = ours.read_to_end(&mut shown);
    let shown = text(&shown);
    assert_eq!(ended.code(), Some(1), "{shown}");
    assert_eq!(shown.matches("Restart the daemon now?").count(), 1, "{shown}");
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
    let requests = intercept(&home, false);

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
    let requests = intercept(&home, false);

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

fn stage(genesis: Option<&[u8]>) -> Request {
    let genesis = genesis.map(|bytes| Rdata(bytes.into()));
    Request::Stage { genesis, entries: Vec::new(), said: Vec::new() }
}

#[test]
fn an_upload_does_not_go_on_in_a_new_connection() {
    let home = Home::new();
    let daemon = home.start();
    daemon.ask(&stage(Some(b"genesis"))).unwrap();

    let failure = daemon.ask(&stage(None)).unwrap_err();
    assert!(failure.message.contains("was interrupted"), "{failure}");
}

#[test]
#[ignore = "waits for the daemon's idle timeout of a minute: tests/run heavy"]
#[expect(clippy::disallowed_methods, reason = "the client's pause is what is tested")]
fn only_an_upload_keeps_an_idle_connection() {
    let home = Home::new();
    let daemon = home.start();
    let mut idle = daemon.client();
    let mut uploading = daemon.client();
    ask(&mut uploading, &stage(Some(b"genesis"))).unwrap();

    thread::sleep(djdns::testing::limits::CONTROL_IDLE + Duration::from_secs(5));
    assert!(ask(&mut idle, &Request::Status).is_err());
    ask(&mut uploading, &stage(None)).unwrap();
}
