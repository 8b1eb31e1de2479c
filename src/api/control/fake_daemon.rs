//! A daemon of any version that only greets, for the tests of clients.

#![expect(clippy::unwrap_used, reason = "a panic is the report of a test")]

use std::{path::Path, thread};

use djdns_os::control_socket;

use super::{Reply, Request, Response, greeting::Greeting, read_message, server, write_message};

/// Responds to so many greetings of one client. It closes the connection then, or at a call. The thread returns the number of calls.
pub fn start(data_dir: &Path, version: &str, greetings: usize) -> thread::JoinHandle<usize> {
    let listener = server::bind(data_dir).unwrap();
    let greeting = Greeting { version: version.to_owned(), ..Greeting::new(Vec::new()) };

    thread::spawn(move || {
        let mut stream = control_socket::accept(&listener).unwrap();
        for _ in 0..greetings {
            match read_message(&mut stream).unwrap() {
                Some(Request::Greeting) => {}
                Some(Request::Call { .. }) => return 1,
                None => break,
            }
            write_message(&mut stream, &Reply::Done(Ok(Response::Greeting(greeting.clone()))))
                .unwrap();
        }
        0
    })
}

/// The client's and the daemon's end of a new connection.
#[cfg(test)]
pub(super) fn pair() -> (control_socket::Stream, control_socket::Stream) {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("control.sock");
    let listener = control_socket::bind(&path).unwrap();
    let client =
        control_socket::connect(&path, std::time::Duration::from_secs(60)).unwrap().unwrap();
    (client, control_socket::accept(&listener).unwrap())
}
