//! The client side of the control socket.

use std::{
    io::{self, Read},
    path::Path,
    time::Duration,
};

use djdns_base::util::message::message;
use djdns_os::{control_socket, control_socket::Stream, signals};

use super::{
    Reply, Request, Response,
    call::{self, Call},
    greeting::Greeting,
    read_message, socket_path, write_message,
};
use crate::{
    error::daemon::DaemonError,
    failure::Failure,
    limits::{CONTROL_IDLE, CONTROL_SILENCE},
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
    pub fn into_stream(self) -> Stream {
        self.stream
    }

    /// Whether the connection has failed during a request, and can carry no further request.
    pub fn is_lost(&self) -> bool {
        self.is_lost
    }

    /// Signals the daemon to which this client has connected for a data directory.
    pub fn send_signal(&self, data_dir: &Path, request: signals::SignalRequest) -> io::Result<()> {
        control_socket::signal(&socket_path(data_dir), &self.stream, request)
    }

    /// The id of the daemon's process, where the system reports it and this process can see it.
    pub fn daemon_pid(&self) -> Option<u32> {
        control_socket::peer_process(&self.stream)
    }

    /// Waits until the daemon's process has ended. Returns false if that takes too long.
    pub fn wait_for_daemon_exit(mut self) -> bool {
        // A running daemon closes an idle connection as well, but later.
        match self.stream.set_timeout(CONTROL_IDLE / 2).and_then(|()| self.stream.read(&mut [0])) {
            Ok(count) => count == 0,
            Err(error) => error.kind() == io::ErrorKind::ConnectionReset,
        }
    }

    /// Sends a call, passes progress on, and returns the reply. The daemon has to be of this program's minor version.
    ///
    /// # Errors
    /// The daemon's error, or the loss of the connection.
    pub fn call<C: Call>(
        &mut self,
        call: &C,
        progress: &mut dyn FnMut(&str, u64, u64),
    ) -> Result<C::Reply, Failure> {
        let reply = self.send_call(C::NAME, call::encode(call)?, progress)?;
        call::decode(&reply).map(C::complete)
    }

    fn send_call(
        &mut self,
        name: &str,
        arguments: Vec<u8>,
        progress: &mut dyn FnMut(&str, u64, u64),
    ) -> Result<Vec<u8>, Failure> {
        let request = Request::Call { name: name.to_owned(), arguments: arguments.into() };
        match self.exchange(&request, progress)? {
            Response::Call(reply) => Ok(reply.into_vec()),
            Response::Greeting(_) => Err(DaemonError::UnexpectedResponse.into()),
        }
    }

    /// Asks the daemon for its version. Every version understands this request, and it changes nothing.
    ///
    /// # Errors
    /// The daemon's refusal of the connection, or its loss.
    pub fn greet(&mut self) -> Result<Greeting, Failure> {
        match self.exchange(&Request::Greeting, &mut |_, _, _| {})? {
            Response::Greeting(greeting) => Ok(greeting),
            Response::Call(_) => Err(DaemonError::UnexpectedResponse.into()),
        }
    }

    fn exchange(
        &mut self,
        request: &Request,
        progress: &mut dyn FnMut(&str, u64, u64),
    ) -> Result<Response, Failure> {
        let response = write_message(&mut self.stream, request)
            .map_err(to_send_failure)
            .and_then(|()| self.read_response(progress).map_err(to_read_failure));

        self.is_lost |= response.is_err();
        response?
    }

    /// Reads replies until the final reply.
    fn read_response(
        &mut self,
        progress: &mut dyn FnMut(&str, u64, u64),
    ) -> io::Result<Result<Response, Failure>> {
        while let Some(reply) = read_message(&mut self.stream)? {
            match reply {
                Reply::Progress { label, done, total } => progress(&label, done, total),
                Reply::Alive => {}
                Reply::Done(response) => return Ok(response),
            }
        }
        Err(io::ErrorKind::ConnectionReset.into())
    }
}

/// Whether the daemon did not respond in time.
pub fn is_silence(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut)
}

/// Describes why a request was not sent: it is too large, or the connection is lost.
fn to_send_failure(error: io::Error) -> Failure {
    match error.kind() {
        io::ErrorKind::InvalidInput => Failure::refused(
            message!("the request is too large: {error}"; "Nothing was changed")
                .step("Split it into smaller requests")
                .joined(". "),
        ),
        _ => connection_lost_failure(error),
    }
}

/// Describes why no response was read: it is invalid, or the connection is lost.
fn to_read_failure(error: io::Error) -> Failure {
    match error.kind() {
        io::ErrorKind::InvalidData => {
            DaemonError::UnreadableMessage { cause: error.to_string() }.into()
        }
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
        let failure = client.greet().unwrap_err();
        assert_eq!(failure.kind, crate::failure::FailureKind::Unreachable);
        assert!(
            failure.to_string().contains("no response for 15 s, it may be stopped"),
            "{failure}"
        );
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
    fn keep_alive_is_not_the_answer() {
        let dir = tempfile::tempdir().unwrap();
        let listener = control_socket::bind(&socket_path(dir.path())).unwrap();
        let node = std::thread::spawn(move || {
            let mut stream = control_socket::accept(&listener).unwrap();
            read_message::<Request>(&mut stream).unwrap();
            write_message(&mut stream, &Reply::Alive).unwrap();
            let reply = Response::Call(call::encode(&3).unwrap().into());
            write_message(&mut stream, &Reply::Done(Ok(reply))).unwrap();
        });
        let mut client = Client::connect(dir.path()).unwrap().unwrap();
        assert_eq!(client.call(&crate::control::calls::FlushCache, &mut |_, _, _| {}), Ok(3));
        node.join().unwrap();
    }
}
