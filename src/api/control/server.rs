//! The server side of the control socket, with one thread for each of at most [`CONTROL_CLIENTS_MAX`]
//! clients.
//!
//! A connection that is idle for a minute is closed, unless its session has an upload or a download in parts. A session refuses the later
//! parts of an upload that another connection has begun.

use std::{
    io,
    path::Path,
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering},
        mpsc::{self, RecvTimeoutError},
    },
    thread,
    time::Duration,
};

use djdns_base::util::{message::message, mutex::lock};
use djdns_os::{
    control_socket,
    control_socket::{AsyncListener, Listener, Stream},
    runtime::Spawner,
    scheduling,
};
use djdns_store::disk::pending::DISK_CALLS;

use super::{
    Reply, Request, Response, call::Call, calls::ReadStatus, greeting::Greeting, read_message,
    socket_path, write_message,
};
use crate::{
    error::daemon::DaemonError,
    failure::Failure,
    limits::{CONTROL_ALIVE, CONTROL_CLIENTS_MAX, CONTROL_IDLE, CONTROL_TRANSFER_IDLE},
};

/// Executes the requests of one client and keeps what it staged.
pub trait Session: Send {
    /// Notes the user of the client, by number, before the first request.
    fn set_user(&mut self, _user: u32) {}

    /// What the daemon says about itself. It waits for nothing.
    fn greet(&self) -> Greeting;

    /// Executes the call of this name, reports its progress, and returns its encoded reply.
    ///
    /// # Errors
    /// A [`Failure`] with a sentence for the user.
    fn handle(
        &mut self,
        name: &str,
        arguments: &[u8],
        progress: &mut dyn FnMut(&str, u64, u64),
    ) -> Result<Vec<u8>, Failure>;

    /// Whether the client has begun an upload or a download in parts, which would be lost with its connection.
    fn is_transferring(&self) -> bool {
        false
    }

    /// The work to which the last request has handed the connection, if any.
    fn takeover(&mut self) -> Option<Takeover> {
        None
    }
}

/// Work that uses a control connection from here on, in place of further requests.
pub struct Takeover(pub Box<dyn FnOnce(Stream) -> io::Result<()> + Send>);

/// Binds the control socket for the same user and group.
///
/// The kernel requires write permission to connect (unix(7)). The socket of a process that died is replaced,
/// which is safe because the caller holds the lock of the directory. On Windows the socket is a named pipe for the users who
/// may write the directory.
///
/// # Errors
/// If the socket can be created neither in the directory nor with an abstract address.
pub fn bind(data_dir: &Path) -> io::Result<Listener> {
    control_socket::bind(&socket_path(data_dir))
}

/// Serves clients in a task, so that only connected clients have a thread. Each client gets its own session.
///
/// # Errors
/// If the socket cannot be registered with the runtime.
pub fn start(
    runtime: &Spawner,
    listener: Listener,
    mut session: impl FnMut() -> Box<dyn Session> + Send + 'static,
) -> io::Result<()> {
    let _within = runtime.enter();
    let mut listener = AsyncListener::new(listener)?;
    let clients = Arc::new(AtomicUsize::new(0));
    runtime.spawn(async move {
        loop {
            let accepted = listener.accept().await;
            if start_session(accepted, &clients, &mut session).is_err() {
                tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
            }
        }
    });
    Ok(())
}

/// Starts the thread of an accepted client, unless the client is rejected. Logs and returns an error of the system.
fn start_session(
    accepted: io::Result<Stream>,
    clients: &Arc<AtomicUsize>,
    session: &mut dyn FnMut() -> Box<dyn Session>,
) -> io::Result<()> {
    let started = accepted.and_then(|stream| match admit_client(stream, clients) {
        Ok((stream, permit)) => {
            let session = session();
            let thread = thread::Builder::new().name("control".to_owned());
            thread.spawn(move || run_session(stream, permit, session)).map(drop)
        }
        Err(error) => {
            tracing::debug!(%error, "the daemon rejected a connection from a djdns command");
            Ok(())
        }
    });
    started.inspect_err(|error| {
        tracing::warn!(%error, "the daemon could not accept a connection from a djdns command");
    })
}

fn run_session(mut stream: Stream, permit: ClientPermit, mut session: Box<dyn Session>) {
    let conversed =
        serve_requests(&mut stream, &mut *session, CONTROL_ALIVE, || DISK_CALLS.longest_wait());
    // Pipes last long, and have a limit of their own.
    drop((permit, session));
    let ended = conversed.and_then(|takeover| match takeover {
        Some(Takeover(work)) => work(stream),
        None => Ok(()),
    });
    if let Err(error) = ended {
        tracing::debug!(%error, "a djdns command disconnected from the daemon");
    }
}

/// How long sending a rejection may take (choice). It fits into the socket's buffer and takes no time.
const REJECTION_TIMEOUT: Duration = Duration::from_millis(100);
/// Pause after a failed accept (choice). Without a free file descriptor the loop would otherwise spin and
/// fill the log.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);

/// For how long one call to the disk may take before the status reports it (choice: a sleeping disk spins up in half that time).
const STATUS_DISK_TIMEOUT: Duration = Duration::from_secs(20);
/// The same for other requests, which fail then (choice: the sync of a large import takes less, also on a memory card).
const DISK_TIMEOUT: Duration = Duration::from_secs(300);

/// One of [`CONTROL_CLIENTS_MAX`] permits.
struct ClientPermit(Arc<AtomicUsize>);

impl Drop for ClientPermit {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

fn admit_client(stream: Stream, clients: &Arc<AtomicUsize>) -> io::Result<(Stream, ClientPermit)> {
    if !stream.is_permitted() {
        return Err(io::Error::other(control_socket::OTHER_USER));
    }
    let permit = ClientPermit(clients.clone());
    if clients.fetch_add(1, Ordering::Relaxed) >= CONTROL_CLIENTS_MAX {
        let busy =
            format!("{CONTROL_CLIENTS_MAX} commands are running, which is the limit. Try again");
        let mut stream = stream;
        stream.set_timeout(REJECTION_TIMEOUT)?;
        send_answer(&mut stream, Err(Failure::refused(&busy)))?;
        return Err(io::Error::other(busy));
    }
    stream.set_timeout(CONTROL_IDLE)?;
    Ok((stream, permit))
}

/// Sends the answer, or an error if it is too large.
fn send_answer(out: &mut Stream, answer: Result<Response, Failure>) -> io::Result<()> {
    match write_message(out, &Reply::Done(answer)) {
        Err(error) if error.kind() == io::ErrorKind::InvalidInput => {
            let failure = Failure::refused(
                message!("the response is too large: {error}").step("Request less data at a time"),
            );
            write_message(out, &Reply::Done(Err(failure)))
        }
        sent => sent,
    }
}

/// Answers requests until the client disconnects, or a request takes the connection over. `disk_wait` says for how long a call to the
/// disk has not returned.
fn serve_requests(
    stream: &mut Stream,
    session: &mut dyn Session,
    alive: Duration,
    disk_wait: fn() -> Duration,
) -> io::Result<Option<Takeover>> {
    let out = Mutex::new(Some(stream.try_clone()?));
    let mut is_first = true;
    while let Some(request) = next_request(stream, session)? {
        // Windows names the user only after a read. An unknown user gets no response.
        if std::mem::take(&mut is_first) {
            session.set_user(stream.peer_user()?);
        }
        let Request::Call { name, arguments } = request else {
            send_answer(stream, Ok(Response::Greeting(session.greet())))?;
            continue;
        };

        let is_status = name == ReadStatus::NAME;
        let timeout = if is_status { STATUS_DISK_TIMEOUT } else { DISK_TIMEOUT };
        let check_disk = || match disk_wait() {
            waited if waited >= timeout => Err(Failure::from(DaemonError::DiskHangs { waited })),
            _ => Ok(()),
        };

        let answer = run_with_keep_alive(&out, alive, &check_disk, || {
            // The status may not need the disk, and must not say that all is well. Other requests that do not need it still work.
            if is_status {
                check_disk()?;
            }
            let reply = session.handle(&name, &arguments, &mut |label, done, total| {
                send_interim_reply(&out, &Reply::Progress { label: label.to_owned(), done, total });
            })?;
            Ok(Response::Call(reply.into()))
        });
        match lock(&out).as_mut() {
            Some(out) => send_answer(out, answer)?,
            None => return Ok(None),
        }
        if let Some(takeover) = session.takeover() {
            return Ok(Some(takeover));
        }
    }
    Ok(None)
}

/// Waits for a request. An idle client can connect again, but a client in a transfer cannot, so it gets more time.
fn next_request(stream: &mut Stream, session: &dyn Session) -> io::Result<Option<Request>> {
    if !session.is_transferring() {
        return read_request(stream);
    }

    stream.set_timeout(CONTROL_TRANSFER_IDLE)?;
    let request = read_request(stream)?;
    stream.set_timeout(CONTROL_IDLE)?;
    Ok(request)
}

/// Reads a request. A client whose message is none learns why the connection ends.
fn read_request(stream: &mut Stream) -> io::Result<Option<Request>> {
    match read_message(stream) {
        Err(error) if error.kind() == io::ErrorKind::InvalidData => {
            send_answer(stream, Err(DaemonError::UnknownRequest.into()))?;
            Err(error)
        }
        request => request,
    }
}

/// Runs `work` and sends keep-alive replies meanwhile. Much of the long work has no steps to count, and
/// clients have to distinguish it from a stopped process.
///
/// Work that waits for the disk cannot be interrupted. So a failure of `check_disk` is sent in place of its answer, and `out` is taken.
fn run_with_keep_alive<T>(
    out: &Mutex<Option<Stream>>,
    alive: Duration,
    check_disk: &(dyn Fn() -> Result<(), Failure> + Sync),
    work: impl FnOnce() -> T,
) -> T {
    thread::scope(|scope| {
        let (done, ended) = mpsc::channel::<()>();
        scope.spawn(move || {
            while ended.recv_timeout(alive) == Err(RecvTimeoutError::Timeout) {
                if let Err(failure) = check_disk() {
                    return send_final_failure(out, failure);
                }
                send_interim_reply(out, &Reply::Alive);
            }
        });
        let answer = work();
        drop(done);
        answer
    })
}

/// Sends an interim reply. A closed connection is noticed when the final response is written.
fn send_interim_reply(out: &Mutex<Option<Stream>>, reply: &Reply) {
    if let Some(out) = lock(out).as_mut() {
        let _ = write_message(out, reply);
    }
}

/// Sends the last reply of a connection.
fn send_final_failure(out: &Mutex<Option<Stream>>, failure: Failure) {
    if let Some(mut out) = lock(out).take() {
        let _ = send_answer(&mut out, Err(failure));
    }
}

/// Lowers the priority of the calling thread and its future threads, mainly in favour of the thread that
/// answers DNS.
///
/// Whole pages take seconds of work. The change is permanent (setpriority(2)), so it applies to clients that
/// import pages. Votes come over other connections.
pub fn step_back() {
    // Failure is harmless.
    if let Err(error) = scheduling::lower_priority() {
        tracing::debug!(%error, "cannot lower the CPU priority of a page import; other work may be slower");
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    fn call(name: &str) -> Request {
        Request::Call { name: name.to_owned(), arguments: Default::default() }
    }

    /// Works until the test has received a keep-alive reply.
    struct Slow(mpsc::Receiver<()>);

    impl Session for Slow {
        fn greet(&self) -> Greeting {
            Greeting::new(Vec::new())
        }

        fn handle(
            &mut self,
            _: &str,
            _: &[u8],
            _: &mut dyn FnMut(&str, u64, u64),
        ) -> Result<Vec<u8>, Failure> {
            self.0.recv().map(|()| Vec::new()).map_err(Failure::refused)
        }
    }

    #[test]
    fn excess_clients_are_rejected_immediately() {
        let dir = tempfile::tempdir().unwrap();
        let listener = bind(dir.path()).unwrap();
        let runtime = djdns_os::runtime::SharedRuntime::start().unwrap();
        start(runtime.spawner(), listener, || Box::new(Slow(mpsc::channel().1))).unwrap();
        let path = socket_path(dir.path());
        let connect = |_| control_socket::connect(&path, CONTROL_IDLE).unwrap().unwrap();
        let _idle: Vec<Stream> = (0..CONTROL_CLIENTS_MAX).map(connect).collect();
        let mut turned_away: Vec<Stream> = (0..40).map(connect).collect();
        let last = turned_away.last_mut().unwrap();
        // With one pause per rejected client it would take twice as long.
        last.set_timeout(ACCEPT_RETRY_DELAY * 20).unwrap();
        let heard = read_message::<Reply>(last).expect("the rejection arrives in time");
        assert_matches!(heard, Some(Reply::Done(answer)) if answer.is_err());
    }

    /// The client of a [`Slow`] session that has sent a request.
    struct Conversation {
        client: Stream,
        finish_work: mpsc::Sender<()>,
        server: thread::JoinHandle<io::Result<Option<Takeover>>>,
    }

    impl Conversation {
        fn begin(request: &Request, disk_wait: fn() -> Duration) -> Conversation {
            let (mut client, mut served) = crate::control::fake_daemon::pair();
            let (finish_work, finished) = mpsc::channel();
            let alive = Duration::from_millis(1);
            let server = thread::spawn(move || {
                serve_requests(&mut served, &mut Slow(finished), alive, disk_wait)
            });

            write_message(&mut client, request).unwrap();
            Conversation { client, finish_work, server }
        }

        fn next_reply(&mut self) -> Reply {
            read_message(&mut self.client).unwrap().unwrap()
        }
    }

    #[test]
    fn long_work_sends_keep_alives() {
        let check = |request: Request, disk_wait| {
            let mut conversation = Conversation::begin(&request, disk_wait);
            assert_matches!(conversation.next_reply(), Reply::Alive);

            conversation.finish_work.send(()).unwrap();
            let mut replies = std::iter::repeat_with(|| conversation.next_reply());
            let end = replies.find(|reply| !matches!(reply, Reply::Alive));
            assert_matches!(end, Some(Reply::Done(answer)) if answer.is_ok());

            drop(conversation.client);
            conversation.server.join().unwrap().unwrap();
        };

        check(call(ReadStatus::NAME), || STATUS_DISK_TIMEOUT / 2);
        check(call("ListPages"), || DISK_TIMEOUT / 2);
    }

    /// Is in a transfer or not, and gets no request.
    struct IdleSession {
        is_transferring: bool,
    }

    impl Session for IdleSession {
        fn is_transferring(&self) -> bool {
            self.is_transferring
        }

        fn greet(&self) -> Greeting {
            Greeting::new(Vec::new())
        }

        fn handle(
            &mut self,
            _: &str,
            _: &[u8],
            _: &mut dyn FnMut(&str, u64, u64),
        ) -> Result<Vec<u8>, Failure> {
            Ok(Vec::new())
        }
    }

    #[test]
    fn only_a_transfer_outlasts_the_idle_timeout() {
        let idle = Duration::from_millis(1);
        let (mut client, mut served) = crate::control::fake_daemon::pair();
        served.set_timeout(idle).unwrap();
        assert!(next_request(&mut served, &IdleSession { is_transferring: false }).is_err());

        let server = thread::spawn(move || {
            next_request(&mut served, &IdleSession { is_transferring: true })
        });
        // The client pauses by waiting for a reply that does not come.
        client.set_timeout(idle * 100).unwrap();
        assert!(read_message::<Reply>(&mut client).is_err());
        write_message(&mut client, &Request::Greeting).unwrap();
        assert_matches!(server.join().unwrap(), Ok(Some(Request::Greeting)));
    }

    #[test]
    fn a_hung_disk_ends_a_request() {
        let check = |request: Request, disk_wait| {
            let mut conversation = Conversation::begin(&request, disk_wait);
            let Reply::Done(answer) = conversation.next_reply() else { panic!("it keeps waiting") };
            assert!(
                answer.is_err_and(|failure| failure.to_string().contains("disk has not responded"))
            );
            conversation
        };

        check(call(ReadStatus::NAME), || STATUS_DISK_TIMEOUT);

        // The client would take a late answer for that of its next request.
        let mut conversation = check(call("ListPages"), || DISK_TIMEOUT);
        conversation.finish_work.send(()).unwrap();
        assert!(!matches!(read_message::<Reply>(&mut conversation.client), Ok(Some(_))));
    }

    /// Otherwise a daemon with a hung disk could not be restarted.
    #[test]
    fn the_greeting_needs_no_disk() {
        let mut conversation = Conversation::begin(&Request::Greeting, || DISK_TIMEOUT);
        assert_matches!(conversation.next_reply(), Reply::Done(Ok(Response::Greeting(_))));
    }

    #[test]
    fn a_client_of_another_version_gets_the_version() {
        let (mut client, mut served) = crate::control::fake_daemon::pair();
        write_message(&mut client, &"Pages").unwrap();
        assert!(read_request(&mut served).is_err());

        let Some(Reply::Done(Err(failure))) = read_message(&mut client).unwrap() else {
            panic!("no failure")
        };
        assert!(failure.to_string().contains(env!("CARGO_PKG_VERSION")), "{failure}");
    }
}
