//! A client's connection to the daemon, and whether it can carry another request.
//!
//! The daemon closes a connection that is idle, or when it ends. A request that fails is never sent again, because it may have been
//! executed. So after a pause the client first repeats its greeting, which changes nothing. That also restarts the daemon's timeout, and
//! it keeps a connection that is still open, with the upload that is tied to it.

use std::time::Duration;

use crate::{
    api::request::{Answer, Failure, Request},
    clock,
    control::client::Client as Connection,
    time::Tick,
    util::version::is_older,
};

/// The pause after which a connection is tested before it is used (choice: shorter than a restart of the daemon).
const TESTED_AFTER: Duration = Duration::from_secs(1);

pub(super) struct DaemonLink {
    connection: Connection,
    /// The daemon's version. `None` before the greeting.
    version: Option<String>,
    used_at: Tick,
}

impl DaemonLink {
    pub(crate) fn new(connection: Connection) -> DaemonLink {
        DaemonLink { connection, version: None, used_at: clock::monotonic_now() }
    }

    pub(crate) fn into_connection(self) -> Connection {
        self.connection
    }

    /// Exchanges the versions, unless that is done. Returns false if the daemon closes the connection instead.
    pub(crate) fn greet_once(&mut self) -> Result<bool, Failure> {
        if self.version.is_none() {
            self.version = self.connection.exchange_versions()?;
            self.used_at = clock::monotonic_now();
        }
        Ok(self.version.is_some())
    }

    /// Whether the daemon was not restarted since an update.
    pub(crate) fn is_older(&self) -> bool {
        self.version.as_deref().is_some_and(|version| is_older(version, env!("CARGO_PKG_VERSION")))
    }

    /// Whether the daemon will read the next request. Asks it after a pause.
    pub(crate) fn is_usable(&mut self, now: Tick) -> bool {
        if self.connection.is_lost() {
            return false;
        }
        if now.since(self.used_at) < TESTED_AFTER {
            return true;
        }

        // A connection without a greeting has carried nothing, so a new connection is as good.
        let is_open =
            self.version.is_some() && matches!(self.connection.exchange_versions(), Ok(Some(_)));
        if is_open {
            self.used_at = now;
        }
        is_open
    }

    pub(crate) fn ask(
        &mut self,
        request: &Request,
        progress: &mut dyn FnMut(&str, u64, u64),
    ) -> Result<Answer, Failure> {
        let answer = self.connection.ask(request, progress);
        self.used_at = clock::monotonic_now();
        answer
    }
}

#[cfg(test)]
mod tests {
    use std::thread;

    use super::*;
    use crate::{
        api::internal::{InternalAnswer, InternalRequest},
        control::{Reply, read_message, socket_path, write_message},
        os::control_socket,
    };

    /// A link to a daemon that responds to so many greetings. It closes the connection then, or at any other request.
    fn greeted_link(greetings: usize) -> (DaemonLink, thread::JoinHandle<()>) {
        let dir = tempfile::tempdir().unwrap();
        let listener = control_socket::bind(&socket_path(dir.path())).unwrap();
        let daemon = thread::spawn(move || {
            let mut stream = control_socket::accept(&listener).unwrap();
            for _ in 0..greetings {
                let request = read_message(&mut stream).unwrap();
                let Some(Request::Internal(InternalRequest::Hello { version })) = request else {
                    return;
                };
                let hello = Answer::Internal(InternalAnswer::Hello { version });
                write_message(&mut stream, &Reply::Done(Box::new(Ok(hello)))).unwrap();
            }
        });

        let mut link = DaemonLink::new(Connection::connect(dir.path()).unwrap().unwrap());
        assert_eq!(link.greet_once(), Ok(true));
        (link, daemon)
    }

    #[test]
    fn a_connection_is_tested_only_after_a_pause() {
        let (mut link, daemon) = greeted_link(2);
        assert!(link.is_usable(link.used_at));
        assert!(link.is_usable(link.used_at + TESTED_AFTER));

        daemon.join().unwrap();
        assert!(!link.is_usable(link.used_at + TESTED_AFTER));
    }

    #[test]
    fn a_request_without_an_answer_ends_the_link() {
        let (mut link, _daemon) = greeted_link(2);
        assert!(link.ask(&Request::Commit, &mut |_, _, _| {}).is_err());
        assert!(!link.is_usable(link.used_at));
    }
}
