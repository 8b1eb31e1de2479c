//! The client side of the control socket.

use std::{
    io::{self, Read},
    path::{Path, PathBuf},
    time::Duration,
};

use super::{Reply, read_message, socket_path, write_message};
use crate::{
    api::{
        error::daemon::DaemonError,
        request::{Answer, Failure, Request},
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
    socket: PathBuf,
    /// Whether the daemon is too old for [`Request::AsData`].
    is_older: bool,
}

impl Client {
    /// Connects to the daemon of a data directory. Returns `None` if none is listening.
    ///
    /// # Errors
    /// If the daemon cannot be reached, for example because it belongs to another user.
    pub fn connect(data_dir: &Path) -> io::Result<Option<Client>> {
        Client::connect_within(data_dir, CONTROL_SILENCE)
    }

    /// [`Client::connect`] with a timeout for each read and write.
    fn connect_within(data_dir: &Path, silence: Duration) -> io::Result<Option<Client>> {
        let socket = socket_path(data_dir);
        let stream = control_socket::connect(&socket, silence)?;
        Ok(stream.map(|stream| Client { stream, socket, is_older: false }))
    }

    /// The connection after the daemon has answered the request for a pipe.
    pub(crate) fn into_stream(self) -> Stream {
        self.stream
    }

    /// Signals the daemon to which this client has connected for a data directory.
    pub(crate) fn signal(&self, data_dir: &Path, request: signals::Request) -> io::Result<()> {
        control_socket::signal(&socket_path(data_dir), &self.stream, request)
    }

    /// Waits until the daemon's process has ended. Returns false if that takes too long.
    pub(crate) fn wait_for_end(mut self) -> bool {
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
        let request = match request {
            Request::AsData(released) if self.is_older => &**released,
            request => request,
        };
        write_message(&mut self.stream, request).map_err(send_failure)?;
        loop {
            match read_message(&mut self.stream).map_err(read_failure)? {
                Some(Reply::Progress { label, done, total }) => progress(&label, done, total),
                Some(Reply::Alive) => {}
                Some(Reply::Done(answer)) => return *answer,
                None => break,
            }
        }
        // An older daemon closes the connection on an unknown request. Statements may be stored, so they are never sent again.
        if let Request::AsData(released) = request
            && !matches!(**released, Request::Submit { .. } | Request::TakeUp { .. })
            && let Ok(Some(stream)) = control_socket::connect(&self.socket, CONTROL_SILENCE)
        {
            (self.stream, self.is_older) = (stream, true);
            return self.ask(request, progress);
        }
        Err(connection_lost(io::ErrorKind::ConnectionReset.into()))
    }
}

/// Whether the daemon did not respond in time.
pub fn is_silence(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut)
}

/// Describes why a request was not sent: it is too large, or the connection is lost.
fn send_failure(error: io::Error) -> Failure {
    match error.kind() {
        io::ErrorKind::InvalidInput => Failure::refused(format!(
            "the request is too large: {error}\nNothing was changed. Split it into smaller requests"
        )),
        _ => connection_lost(error),
    }
}

/// Describes why no response was read: it is invalid, or the connection is lost.
fn read_failure(error: io::Error) -> Failure {
    match error.kind() {
        io::ErrorKind::InvalidData => Failure::refused(format!(
            "the daemon sent a response that this program cannot read\n\
             Cause: {error}\n\
             The daemon may run a different version. Restart the daemon"
        )),
        _ => connection_lost(error),
    }
}

fn connection_lost(error: io::Error) -> Failure {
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
        let mut client = Client::connect_within(dir.path(), SHORT).unwrap().unwrap();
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
            match Client::connect_within(dir.path(), SHORT) {
                Ok(client) => held.push(client),
                Err(error) => break error,
            }
        };
        assert!(is_silence(&refused), "{refused}");
    }

    #[test]
    fn an_older_daemon_gets_the_released_request() {
        let dir = tempfile::tempdir().unwrap();
        let listener = control_socket::bind(&socket_path(dir.path())).unwrap();
        let older = std::thread::spawn(move || {
            let first = read_message(&mut control_socket::accept(&listener).unwrap()).unwrap();
            assert!(matches!(first, Some(Request::AsData(_))));
            let mut stream = control_socket::accept(&listener).unwrap();
            for _ in 0..2 {
                assert!(matches!(read_message(&mut stream).unwrap(), Some(Request::Pages)));
                let pages = Ok(Answer::Pages(Vec::new()));
                write_message(&mut stream, &Reply::Done(Box::new(pages))).unwrap();
            }
        });
        let mut client = Client::connect(dir.path()).unwrap().unwrap();
        for _ in 0..2 {
            let answer = client.ask(&Request::AsData(Box::new(Request::Pages)), &mut |_, _, _| {});
            assert!(matches!(answer, Ok(Answer::Pages(_))), "{answer:?}");
        }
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
