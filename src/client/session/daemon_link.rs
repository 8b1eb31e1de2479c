//! A client's connection to the daemon, and whether it can carry another request.
//!
//! The daemon closes a connection that is idle, or when it ends. A request that fails is never sent again, because it may have been
//! executed. So after a pause the client first repeats its greeting, which changes nothing. That also restarts the daemon's timeout, and
//! it keeps a connection that is still open, with the upload that is tied to it.

use std::time::Duration;

use djdns_api::{
    control::{call::Call, client::Client as Connection, greeting::Greeting},
    failure::Failure,
};
use djdns_base::time::Tick;
use djdns_os::clock;

/// The pause after which a connection is tested before it is used (choice: shorter than a restart of the daemon).
const TESTED_AFTER: Duration = Duration::from_secs(1);

pub(super) struct DaemonLink {
    connection: Connection,
    greeting: Option<Greeting>,
    used_at: Tick,
}

impl DaemonLink {
    pub(crate) fn new(connection: Connection) -> DaemonLink {
        DaemonLink { connection, greeting: None, used_at: clock::monotonic_now() }
    }

    pub(crate) fn into_connection(self) -> Connection {
        self.connection
    }

    /// The daemon's greeting, which is requested once.
    pub(crate) fn greet_once(&mut self) -> Result<&Greeting, Failure> {
        match &mut self.greeting {
            Some(greeting) => Ok(greeting),
            missing => {
                let greeting = self.connection.greet()?;
                self.used_at = clock::monotonic_now();
                Ok(missing.insert(greeting))
            }
        }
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
        let is_open = self.greeting.is_some() && self.connection.greet().is_ok();
        if is_open {
            self.used_at = now;
        }
        is_open
    }

    pub(crate) fn call<C: Call>(
        &mut self,
        call: &C,
        progress: &mut dyn FnMut(&str, u64, u64),
    ) -> Result<C::Reply, Failure> {
        let reply = self.connection.call(call, progress);
        self.used_at = clock::monotonic_now();
        reply
    }
}

#[cfg(test)]
mod tests {
    use std::thread;

    use djdns_api::control::{calls, fake_daemon};

    use super::*;

    /// A link to a daemon that responds to so many greetings.
    fn greeted_link(greetings: usize) -> (DaemonLink, thread::JoinHandle<usize>) {
        let dir = tempfile::tempdir().unwrap();
        let daemon = fake_daemon::start(dir.path(), env!("CARGO_PKG_VERSION"), greetings);

        let mut link = DaemonLink::new(Connection::connect(dir.path()).unwrap().unwrap());
        link.greet_once().unwrap();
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
        assert!(link.call(&calls::FlushCache, &mut |_, _, _| {}).is_err());
        assert!(!link.is_usable(link.used_at));
    }
}
