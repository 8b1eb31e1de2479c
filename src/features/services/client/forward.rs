//! Offers a shared service on a loopback port, to this user's programs other than browsers. Each connection gets a pipe.
//!
//! Root is refused like any other user. A program that closes its connection immediately may be refused too, because its user can no
//! longer be found out. A protocol that switches to TLS later, such as PostgreSQL's, works.

use std::{
    io::{self, Read, Write},
    net::{SocketAddr, TcpListener, TcpStream},
    pin::pin,
    sync::{Arc, mpsc},
    time::Duration,
};

use djdns_client::{Client, ClientError, Result, session::ClientFactory};
use djdns_http::{
    Http, RunningServer, accept,
    accept::{ConnectionTracker, HttpAcceptor},
    departure,
};
use djdns_os::{
    runtime::{SharedRuntime, spawn_blocking},
    sockets::is_address_missing,
    tcp_owner, users,
};
use djdns_page::name::Name;
use futures_util::future::maybe_done;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::tcp::{ReadHalf, WriteHalf},
    time::timeout,
};

use super::{PipeReader, PipeWriter};
use crate::{
    client::pipe,
    control::PipeEnd,
    forward::{ClientKind, ForwardError, detect_client_kind},
    limits::{
        FORWARD_FAILURES_MAX, FORWARD_FIRST_BYTES_TIMEOUT, SERVICE_BUFFER_BYTES, SERVICE_LINGER,
        SERVICE_PIPES_MAX,
    },
};

/// A service on a loopback port. Dropping it closes the port and its connections.
pub struct Forwarding {
    address: SocketAddr,
    failures: mpsc::Receiver<ClientError>,
    _listeners: Vec<RunningServer>,
    _runtime: SharedRuntime,
}

impl Forwarding {
    /// The address on 127.0.0.1. The same port is open on ::1, if this machine has IPv6.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Waits for each connection that is refused or fails. The port stays open. Only a few unread failures are kept.
    pub fn failures(&self) -> impl Iterator<Item = ClientError> {
        self.failures.iter()
    }
}

/// What services need to know of the names that a browser opens. A later feature implements it.
pub trait WebNames: Sync {
    /// Whether a stored page lists a name as a service.
    fn is_service(&self, _client: &mut Client, _name: &Name) -> Result<bool> {
        Ok(false)
    }

    /// Whether a stored page lists a host name as a site or a service.
    fn is_web_host(&self, _client: &mut Client, _host: &str) -> Result<bool> {
        Ok(false)
    }
}

/// Offers the service of a name on a loopback port, or on any free port for 0. The port admits only the programs of this
/// user, and no connection that begins as a browser's does: with HTTP/1, TLS or WebRTC.
pub fn forward(own_client: &mut Client, name: &Name, port: u16) -> Result<Forwarding> {
    own_client.require_daemon()?;
    if !own_client
        .any_feature::<dyn WebNames>(|feature, client| feature.is_service(client, name))?
    {
        // This fetches a missing page, or says what is wrong with the name.
        pipe(own_client, name)?;
    }
    let (address, listeners) = bind_loopback(name, port).map_err(ClientError::refused)?;
    let failed = |error| ClientError::refused(ForwardError::Bind(address, error));
    let runtime = SharedRuntime::start().map_err(failed)?;
    let (report, failures) = mpsc::sync_channel(FORWARD_FAILURES_MAX);
    let port =
        Arc::new(ForwardedPort { clients: own_client.factory(), name: name.clone(), report });
    // Connections beyond the daemon's limit get its refusal, instead of waiting.
    let connections = ConnectionTracker::new(2 * SERVICE_PIPES_MAX);
    let start = |listener| {
        let port = port.clone();
        let server = HttpAcceptor {
            name: "a forwarded port",
            admits: Arc::new(|_| true),
            connections: connections.clone(),
            converse: Box::new(move |client| Box::pin(port.clone().serve_connection(client))),
        };
        server.start(runtime.spawner(), listener).map_err(failed)
    };
    let _listeners = listeners.into_iter().map(start).collect::<Result<_>>()?;
    Ok(Forwarding { address, failures, _listeners, _runtime: runtime })
}

/// Binds both loopback addresses, so that no other user can take the port at the other address of `localhost`.
fn bind_loopback(name: &Name, port: u16) -> Result<(SocketAddr, Vec<TcpListener>), ForwardError> {
    let [wanted, _] = tcp_owner::loopback(port);
    let failed = |error| ForwardError::Bind(wanted, error);
    let first = Http::bind(wanted).map_err(failed)?.listener;
    let address = first.local_addr().map_err(failed)?;
    // A connection of this process shows whether the system tells users. It is never accepted, since its listener closes.
    let trial = TcpListener::bind((address.ip(), 0)).map_err(failed)?;
    let local = trial.local_addr().map_err(failed)?;
    let own = TcpStream::connect(local).map_err(failed)?;
    if !is_this_user(own.local_addr().map_err(failed)?, local) {
        return Err(ForwardError::UsersUnknown(name.clone()));
    }
    let [_, other] = tcp_owner::loopback(address.port());
    match Http::bind(other) {
        Ok(second) => Ok((address, vec![first, second.listener])),
        Err(error) if is_address_missing(&error) => Ok((address, vec![first])),
        Err(error) => Err(ForwardError::Bind(other, error)),
    }
}

fn is_this_user(peer: SocketAddr, local: SocketAddr) -> bool {
    tcp_owner::connected_user(peer, local) == Some(users::effective_id())
}

struct ForwardedPort {
    clients: ClientFactory,
    name: Name,
    report: mpsc::SyncSender<ClientError>,
}

/// How a connection has ended early.
enum EarlyClose {
    /// The program has left, which needs no report.
    Left,
    Failed(ClientError),
}

impl From<ForwardError> for EarlyClose {
    fn from(error: ForwardError) -> EarlyClose {
        EarlyClose::Failed(ClientError::refused(error))
    }
}

/// Closes a pipe when it is dropped, which wakes the threads that wait for the pipe.
struct PipeCloseGuard(PipeEnd);

impl Drop for PipeCloseGuard {
    fn drop(&mut self) {
        self.0.close();
    }
}

impl ForwardedPort {
    async fn serve_connection(self: Arc<Self>, client: accept::AcceptedConnection) {
        let accept::AcceptedConnection { mut stream, peer, local, slot } = client;
        let carrying = async {
            if !spawn_blocking(move || is_this_user(peer, local)).await.unwrap_or(false) {
                return Err(EarlyClose::from(ForwardError::OtherUser));
            }
            slot.activity.begin_request();
            let _ = stream.set_nodelay(true);
            let (from_program, to_program) = stream.split();
            self.copy_both_directions(from_program, to_program).await
        };
        let carried = tokio::select! {
            carried = Box::pin(carrying) => carried,
            () = departure::wait_for_client_close(peer, local, SERVICE_LINGER / 2) => Err(EarlyClose::Left),
        };
        if let Err(ended) = carried {
            // The program must not take an interrupted transfer for complete.
            let _ = socket2::SockRef::from(&stream).set_linger(Some(Duration::ZERO));
            if let EarlyClose::Failed(error) = ended {
                let _ = self.report.try_send(error);
            }
        }
    }

    /// Copies in both directions, until both have ended. No byte reaches the service before its sender is known.
    async fn copy_both_directions(
        &self,
        mut from: ReadHalf<'_>,
        to: WriteHalf<'_>,
    ) -> Result<(), EarlyClose> {
        let mut first = pin!(maybe_done(async move {
            let bytes = self.read_and_reject_browsers(&mut from).await?;
            Ok::<_, EarlyClose>((bytes, from))
        }));
        // A browser speaks at once, and then the service does not even get a connection.
        let _ = timeout(FORWARD_FIRST_BYTES_TIMEOUT, first.as_mut()).await;
        let early = first.as_mut().take_output().transpose()?;
        let mut client = self.clients.create();
        let name = self.name.clone();
        let opened = spawn_blocking(move || pipe(&mut client, &name)).await;
        let (reader, writer) = opened.map_err(|_| EarlyClose::Left)?.map_err(EarlyClose::Failed)?;
        let _closing = PipeCloseGuard(writer.0.try_clone().map_err(ForwardError::Broken)?);
        let mut uploading = pin!(async move {
            let (bytes, from) = match early {
                Some(early) => early,
                None => {
                    first.as_mut().await;
                    first.take_output().unwrap_or(Err(EarlyClose::Left))?
                }
            };
            copy_to_service(bytes, from, writer).await
        });
        let mut downloading = pin!(copy_from_service(reader, to));
        let mut reader = tokio::select! {
            biased;
            reader = &mut downloading => reader?,
            uploaded = &mut uploading => {
                uploaded?;
                return downloading.await.map(drop);
            }
        };
        tokio::select! {
            uploaded = uploading => uploaded,
            stopped = run_blocking_pipe_io(move || reader.wait_until_stopped()) => stopped,
        }
    }

    /// Reads until it is known that no browser sends. The result is empty if the program has sent nothing at all.
    async fn read_and_reject_browsers(
        &self,
        from: &mut ReadHalf<'_>,
    ) -> Result<Vec<u8>, EarlyClose> {
        let mut bytes = Vec::with_capacity(SERVICE_BUFFER_BYTES);
        let mut count = from.read_buf(&mut bytes).await.map_err(|_| EarlyClose::Left)?;
        loop {
            match detect_client_kind(&bytes, count == 0) {
                Some(ClientKind::Program) => return Ok(bytes),
                Some(ClientKind::Browser) => {
                    return Err(ForwardError::Browser(self.name.clone()).into());
                }
                None => {}
            }
            let more = timeout(FORWARD_FIRST_BYTES_TIMEOUT, from.read_buf(&mut bytes)).await;
            count = more.unwrap_or(Ok(0)).map_err(|_| EarlyClose::Left)?;
        }
    }
}

/// Runs a read or a write of a pipe, which blocks.
async fn run_blocking_pipe_io<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> Result<T, EarlyClose> {
    Ok(spawn_blocking(work).await.map_err(|_| EarlyClose::Left)?.map_err(ForwardError::Broken)?)
}

/// Copies `bytes` and what follows them to the service. If the pipe fails, the download learns the reason.
async fn copy_to_service(
    mut bytes: Vec<u8>,
    mut from: ReadHalf<'_>,
    mut writer: PipeWriter,
) -> Result<(), EarlyClose> {
    while !bytes.is_empty() {
        let written =
            run_blocking_pipe_io(move || writer.write_all(&bytes).map(|()| (writer, bytes))).await;
        let Ok(both) = written else { return Ok(()) };
        (writer, bytes) = both;
        bytes.clear();
        from.read_buf(&mut bytes).await.map_err(|_| EarlyClose::Left)?;
    }
    let _ = run_blocking_pipe_io(move || writer.finish()).await;
    Ok(())
}

async fn copy_from_service(
    mut reader: PipeReader,
    mut to: WriteHalf<'_>,
) -> Result<PipeReader, EarlyClose> {
    let mut buffer = vec![0; SERVICE_BUFFER_BYTES];
    loop {
        let read = move || reader.read(&mut buffer).map(|count| (reader, buffer, count));
        let count;
        (reader, buffer, count) = run_blocking_pipe_io(read).await?;
        if count == 0 {
            return to.shutdown().await.map(|()| reader).map_err(|_| EarlyClose::Left);
        }
        to.write_all(&buffer[..count]).await.map_err(|_| EarlyClose::Left)?;
    }
}
