//! The client side of the control socket.

use std::{
    io::{self, Read},
    path::Path,
    time::Duration,
};

use super::{Reply, read_message, socket_path, write_message};
use crate::{
    api::{
        error::daemon::DaemonError,
        internal::{InternalAnswer, InternalRequest},
        request::{Answer, Failure, Request, UnexpectedAnswer},
    },
    limits::{CONTROL_IDLE, CONTROL_SILENCE},
    os::{
        control_socket::{self, Stream},
        signals,
    },
};

/// A connection to a running daemon.
pub struct Client {
    stream: Stream,
    /// Whether a request has stayed without its answer, which could still arrive in place of the next answer.
    is_lost: bool,
}

impl Client {
    /// Connects to the daemon of a data directory. Returns `None` if none is listening.
    ///
    /// # Errors
    /// If the daemon cannot be reached, for example because it belongs to another user.
    pub fn connect(data_dir: &Path) -> io::Result<Option<Client>> {
        Client::connect_with_timeout(data_dir, CONTROL_SILENCE)
    }

    /// [`Client::connect`] with a timeout for each read and write.
    fn connect_with_timeout(data_dir: &Path, silence: Duration) -> io::Result<Option<Client>> {
        let stream = control_socket::connect(&socket_path(data_dir), silence)?;
        Ok(stream.map(|stream| Client { stream, is_lost: false }))
    }

    /// The connection after the daemon has answered the request for a pipe.
    pub(crate) fn into_stream(self) -> Stream {
        self.stream
    }

    /// Whether the connection has failed during a request, and can carry no further request.
    pub(crate) fn is_lost(&self) -> bool {
        self.is_lost
    }

    /// Signals the daemon to which this client has connected for a data directory.
    pub(crate) fn send_signal(
        &self,
        data_dir: &Path,
        request: signals::SignalRequest,
    ) -> io::Result<()> {
        control_socket::signal(&socket_path(data_dir), &self.stream, request)
    }

    /// The id of the daemon's process, where the system reports it and this process can see it.
    pub(crate) fn daemon_pid(&self) -> Option<u32> {
        control_socket::peer_process(&self.stream)
    }

    /// Waits until the daemon's process has ended. Returns false if that takes too long.
    pub(crate) fn wait_for_daemon_exit(mut self) -> bool {
        // A running daemon closes an idle connection as well, but later.
        match self.stream.set_timeout(CONTROL_IDLE / 2).and_then(|()| self.stream.read(&mut [0])) {
            Ok(count) => count == 0,
            Err(error) => error.kind() == io::ErrorKind::ConnectionReset,
        }
    }

    /// Sends a request, passes progress on, and returns the answer.
    ///
    /// # Errors
    /// The daemon's error, or the loss of the connection.
    pub fn ask(
        &mut self,
        request: &Request,
        progress: &mut dyn FnMut(&str, u64, u64),
    ) -> Result<Answer, Failure> {
        match self.exchange(request, progress)? {
            Some(answer) => answer,
            None => Err(connection_lost_failure(io::ErrorKind::ConnectionReset.into())),
        }
    }

    /// Exchanges versions, and returns the daemon's version. The daemon then responds with data instead of sentences.
    ///
    /// Returns `None` if the daemon closes the connection, as versions before 0.5 do.
    pub(crate) fn exchange_versions(&mut self) -> Result<Option<String>, Failure> {
        let version = env!("CARGO_PKG_VERSION").to_owned();
        let hello = Request::Internal(InternalRequest::Hello { version });

        let answer = self.exchange(&hello, &mut |_, _, _| {})?;
        match answer.transpose()? {
            Some(Answer::Internal(InternalAnswer::Hello { version })) => Ok(Some(version)),
            Some(_) => Err(UnexpectedAnswer.into()),
            None => Ok(None),
        }
    }

    /// Sends a request and reads its answer. Returns `None` if the daemon closes the connection instead.
    fn exchange(
        &mut self,
        request: &Request,
        progress: &mut dyn FnMut(&str, u64, u64),
    ) -> Result<Option<Result<Answer, Failure>>, Failure> {
        let answer = write_message(&mut self.stream, request)
            .map_err(to_send_failure)
            .and_then(|()| self.read_answer(progress).map_err(to_read_failure));

        self.is_lost |= !matches!(answer, Ok(Some(_)));
        answer
    }

    /// Reads replies until the final reply. Returns `None` if the daemon closes the connection before that.
    fn read_answer(
        &mut self,
        progress: &mut dyn FnMut(&str, u64, u64),
    ) -> io::Result<Option<Result<Answer, Failure>>> {
        while let Some(reply) = read_message(&mut self.stream)? {
            match reply {
                Reply::Progress { label, done, total } => progress(&label, done, total),
                Reply::Alive => {}
                Reply::Done(answer) => return Ok(Some(*answer)),
            }
        }
        Ok(None)
    }
}

/// Whether the daemon did not respond in time.
pub fn is_silence(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut)
}

/// Describes why a request was not sent: it is too large, or the connection is lost.
fn to_send_failure(error: io::Error) -> Failure {
    match error.kind() {
        io::ErrorKind::InvalidInput => Failure::refused(format!(
            "the request is too large: {error}\nNothing was changed. Split it into smaller requests"
        )),
        _ => connection_lost_failure(error),
    }
}

/// Describes why no response was read: it is invalid, or the connection is lost.
fn to_read_failure(error: io::Error) -> Failure {
    match error.kind() {
        io::ErrorKind::InvalidData => Failure::refused(format!(
            "the daemon sent a response that this program cannot read\n\
             Cause: {error}\n\
             The daemon may run a different version. Restart the daemon"
        )),
        _ => connection_lost_failure(error),
    }
}

fn connection_lost_failure(error: io::Error) -> Failure {
    let why = match is_silence(&error) {
        true => format!("no response for {} s, it may be stopped", CONTROL_SILENCE.as_secs()),
        false => error.to_string(),
    };
    DaemonError::ConnectionLost { cause: why }.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHORT: Duration = Duration::from_millis(20);

    #[test]
    fn silent_daemon_is_reported() {
        let dir = tempfile::tempdir().unwrap();
        let _listener = control_socket::bind(&socket_path(dir.path())).unwrap();
        let mut client = Client::connect_with_timeout(dir.path(), SHORT).unwrap().unwrap();
        let failure = client.ask(&Request::Status, &mut |_, _, _| {}).unwrap_err();
        assert_eq!(failure.kind, crate::api::request::FailureKind::Unreachable);
        assert!(failure.message.contains("no response for 15 s, it may be stopped"), "{failure}");
    }

    /// macOS refuses a connection when the backlog is full.
    #[test]
    #[cfg(not(target_os = "macos"))]
    fn connecting_to_a_silent_daemon_times_out() {
        let dir = tempfile::tempdir().unwrap();
        let _listener = control_socket::bind(&socket_path(dir.path())).unwrap();
        // The kernel's backlog of connections fills up.
        #[cfg(unix)]
        rustix::net::listen(&_listener, 1).unwrap();
        let mut held = Vec::new();
        let refused = loop {
            match Client::connect_with_timeout(dir.path(), SHORT) {
                Ok(client) => held.push(client),
                Err(error) => break error,
            }
        };
        assert!(is_silence(&refused), "{refused}");
    }

    #[test]
    fn a_released_daemon_has_no_version_to_exchange() {
        let dir = tempfile::tempdir().unwrap();
        let listener = control_socket::bind(&socket_path(dir.path())).unwrap();
        let older = std::thread::spawn(move || {
            let first = read_message(&mut control_socket::accept(&listener).unwrap()).unwrap();
            assert!(matches!(first, Some(Request::Internal(InternalRequest::Hello { .. }))));
        });

        let mut client = Client::connect(dir.path()).unwrap().unwrap();
        assert_eq!(client.exchange_versions(), Ok(None));
        older.join().unwrap();
    }

    #[test]
    fn keep_alive_is_not_the_answer() {
        let dir = tempfile::tempdir().unwrap();
        let listener = control_socket::bind(&socket_path(dir.path())).unwrap();
        let node = std::thread::spawn(move || {
            let mut stream = control_socket::accept(&listener).unwrap();
            read_message::<Request>(&mut stream).unwrap();
            write_message(&mut stream, &Reply::Alive).unwrap();
            write_message(&mut stream, &Reply::Done(Box::new(Ok(Answer::Joined)))).unwrap();
        });
        let mut client = Client::connect(dir.path()).unwrap().unwrap();
        let answer = client.ask(&Request::Status, &mut |_, _, _| {});
        assert!(matches!(answer, Ok(Answer::Joined)));
        node.join().unwrap();
    }
}
