//! Accepts the service connections of visiting nodes, and copies between their streams and local ports (W4).

use std::{
    io,
    net::SocketAddr,
    pin::pin,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};

use bytes::BytesMut;
use quinn::{Connection, RecvStream, SendStream, VarInt};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf, split},
    sync::Semaphore,
    time::{sleep, timeout},
};

use super::{Admitted, BROKEN, InUse, REVOKED, ServiceHost, ServiceSocket, Usage, window::Window};
use crate::{
    beacon::scope::{RateLimitSubnet, rate_limit_subnet},
    features::services::{
        OPEN, Refusal, StreamRequest,
        limits::{
            SERVICE_BUFFER_BYTES, SERVICE_CONNECTIONS_OF_ONE_MAX, SERVICE_LINGER,
            SERVICE_PARTICIPANT_CONNECTIONS_MAX, SERVICE_PARTICIPANT_STALLS_MAX,
            SERVICE_REQUEST_TIME, SERVICE_RESET_DELAY, SERVICE_STRANGER_CONNECTIONS_MAX,
            SERVICE_STRANGER_STALLS_MAX, SERVICE_STRANGER_WINDOW_BYTES, SERVICE_UNUSED,
            SERVICE_UPLOAD_STALLED, SERVICE_WINDOW_BYTES,
        },
        origins::{self, Purpose},
    },
    key::PublicKey,
    network::{
        Network, NetworkState,
        fault::{CloseCode, close_with_code},
    },
    runtime,
    sync::introduction::is_relayed,
    util::mutex::lock,
};

/// An accepted connection.
#[derive(Clone)]
struct Visitor {
    key: PublicKey,
    from: RateLimitSubnet,
    is_participant: bool,
    connection: Connection,
    usage: Usage,
    window: Arc<Window>,
}

pub(super) struct Visitors {
    /// The accepted connections, oldest first.
    all: Mutex<Vec<Visitor>>,
    /// The stalled uploads that get an enlarged window: of participants, and of strangers.
    stalls: [Arc<Semaphore>; 2],
}

impl Default for Visitors {
    fn default() -> Visitors {
        let stalls = [SERVICE_PARTICIPANT_STALLS_MAX, SERVICE_STRANGER_STALLS_MAX];
        Visitors { all: Mutex::default(), stalls: stalls.map(|max| Arc::new(Semaphore::new(max))) }
    }
}

impl Visitors {
    /// Adds a connection. At a limit it replaces the oldest connection without open streams. False: there is none.
    fn add(&self, new: &Visitor) -> bool {
        let mut all = lock(&self.all);
        all.retain(|old| old.connection.close_reason().is_none());
        let total = match new.is_participant {
            true => SERVICE_PARTICIPANT_CONNECTIONS_MAX,
            false => SERVICE_STRANGER_CONNECTIONS_MAX,
        };
        let is_same_kind = |old: &Visitor| old.is_participant == new.is_participant;
        let is_same_source = |old: &Visitor| match new.is_participant || new.from.is_none() {
            true => old.key == new.key,
            false => !old.is_participant && old.from == new.from,
        };
        type Group<'g> = &'g dyn Fn(&Visitor) -> bool;
        let groups: [(Group<'_>, usize); 2] =
            [(&is_same_source, SERVICE_CONNECTIONS_OF_ONE_MAX), (&is_same_kind, total)];
        for (is_member, max) in groups {
            if all.iter().filter(|old| is_member(old)).count() < max {
                continue;
            }
            let unused = all.iter().position(|old| is_member(old) && old.usage.count() == 0);
            // A node that was killed has left its streams open.
            let own = || all.iter().position(|old| is_member(old) && old.key == new.key);
            let Some(replaced) = unused.or_else(own) else { return false };
            close_with_code(&all.remove(replaced).connection, CloseCode::Enough, "a newer connection replaced it");
        }
        all.push(new.clone());
        true
    }
}

/// Serves a connection whose handshake has proved the visitor's key, until the connection ends.
pub(crate) async fn serve(
    shared: Arc<NetworkState>,
    connection: Connection,
    key: PublicKey,
    from: SocketAddr,
) {
    let Some(host) = shared.services().host.get() else {
        return close_with_code(&connection, CloseCode::NotAdmitted, "this node shares no services");
    };
    let is_participant = host.is_participant(&key);
    let bytes = if is_participant { SERVICE_WINDOW_BYTES } else { SERVICE_STRANGER_WINDOW_BYTES };
    let stalls = shared.services().visitors.stalls[usize::from(!is_participant)].clone();
    let visitor = Visitor {
        key,
        from: rate_limit_subnet(from.ip()),
        is_participant,
        connection: connection.clone(),
        usage: Usage::default(),
        window: Arc::new(Window::new(connection.clone(), bytes, stalls)),
    };
    if !shared.services().visitors.add(&visitor) {
        return close_with_code(&connection, CloseCode::NotAdmitted, "it accepts no more connections for now");
    }
    connection.set_send_window(bytes.into());
    if is_relayed(from) {
        Network(shared.clone()).supervise_service_connection(connection.clone(), key, false);
    }
    runtime::spawn(visitor.usage.clone().close_unused(connection.clone(), SERVICE_UNUSED));
    while let Ok((send, recv)) = connection.accept_bi().await {
        runtime::spawn(serve_stream(host.clone(), visitor.clone(), send, recv));
    }
    lock(&shared.services().visitors.all).retain(|old| old.connection.close_reason().is_none());
}

async fn serve_stream(
    host: Arc<dyn ServiceHost>,
    visitor: Visitor,
    mut send: SendStream,
    mut recv: RecvStream,
) {
    let admitted = match timeout(SERVICE_REQUEST_TIME, read_request(&mut recv)).await {
        Ok(Some((Purpose::Connection, request))) => host.connect(visitor.key, request).await,
        Ok(Some((Purpose::Origins, request))) => {
            let response = origins::write(host.origins(visitor.key, &request));
            let _ = timeout(SERVICE_REQUEST_TIME, send.write_all(&response)).await;
            return;
        }
        _ => Err(Refusal::NotShared),
    };
    let Admitted { mut socket, revoked } = match admitted {
        Ok(admitted) => admitted,
        Err(refusal) => {
            let _ = timeout(SERVICE_REQUEST_TIME, send.write_all(&[refusal as u8])).await;
            return;
        }
    };
    let _in_use = visitor.usage.begin();
    let code = tokio::select! {
        biased;
        () = revoked => REVOKED,
        copied = copy(&mut socket, &mut send, &mut recv, &visitor) => match copied {
            Ok(()) => return,
            Err(_) => BROKEN,
        },
    };
    // Neither side may take an interrupted transfer for complete.
    let _ = (send.reset(code), recv.stop(code));
    socket.reset_on_close();
}

async fn read_request(recv: &mut RecvStream) -> Option<(Purpose, StreamRequest)> {
    let mut head = [0; StreamRequest::HEAD_BYTES];
    recv.read_exact(&mut head).await.ok()?;
    let [.., length] = head;
    let mut name = vec![0; usize::from(length)];
    recv.read_exact(&mut name).await.ok()?;
    let purpose = Purpose::take(&mut head[0]);
    Some((purpose, StreamRequest::read(&head, &name)?))
}

/// How the copying to the visitor has ended.
enum Download {
    Complete,
    /// The visitor reads no more, and has given this code.
    Stopped(VarInt),
}

/// Copies in both directions, until both have ended.
async fn copy(
    socket: &mut ServiceSocket,
    send: &mut SendStream,
    recv: &mut RecvStream,
    Visitor { connection, window, .. }: &Visitor,
) -> io::Result<()> {
    let (from_service, to_service) = split(socket);
    let is_last = AtomicBool::new(false);
    let mut upload = pin!(upload(recv, to_service, window, &is_last));
    let mut download = pin!(download(from_service, send, connection));
    let both = async {
        tokio::select! {
            uploaded = &mut upload => {
                uploaded?;
                download.await.map(drop)
            }
            downloaded = &mut download => match downloaded? {
                Download::Complete => {
                    is_last.store(true, Relaxed);
                    upload.await
                }
                Download::Stopped(code) if code == BROKEN => Err(io::ErrorKind::BrokenPipe.into()),
                Download::Stopped(_) => timeout(SERVICE_LINGER, upload).await?,
            },
        }
    };
    tokio::select! {
        copied = both => copied,
        lost = connection.closed() => Err(lost.into()),
    }
}

/// Copies to the service. `is_last` tells that the other direction has ended.
async fn upload(
    recv: &mut RecvStream,
    mut to_service: WriteHalf<&mut ServiceSocket>,
    window: &Window,
    is_last: &AtomicBool,
) -> io::Result<()> {
    let mut buffer = vec![0; SERVICE_BUFFER_BYTES];
    let mut stall = None;
    while let Some(count) = recv.read(&mut buffer).await? {
        let written = tokio::select! {
            biased;
            written = to_service.write_all(&buffer[..count]) => written,
            error = until_hopeless(window, &mut stall, is_last) => return Err(error),
        };
        if written.is_err() {
            // The service may have responded before it closed, and the visitor still gets that response.
            let _ = recv.stop(VarInt::from_u32(0));
            return Ok(());
        }
    }
    // This fails if the service has closed already.
    let _ = to_service.shutdown().await;
    Ok(())
}

/// Runs beside a blocked write. The end of a visitor's data waits behind that write, so once the service has finished
/// sending, nothing could tell that the visitor has gone. The service then has [`SERVICE_LINGER`] to read on.
async fn until_hopeless(
    window: &Window,
    stall: &mut Option<InUse>,
    is_last: &AtomicBool,
) -> io::Error {
    sleep(SERVICE_UPLOAD_STALLED).await;
    stall.get_or_insert_with(|| window.stall());
    loop {
        sleep(SERVICE_LINGER).await;
        if is_last.load(Relaxed) {
            return io::ErrorKind::TimedOut.into();
        }
    }
}

async fn download(
    mut from_service: ReadHalf<&mut ServiceSocket>,
    send: &mut SendStream,
    connection: &Connection,
) -> io::Result<Download> {
    let mut stopped = pin!(send.stopped());
    // QUIC keeps the parts of the buffer until they are acknowledged, so the bytes are not copied again.
    let mut buffer = BytesMut::from(&[OPEN][..]);
    while !buffer.is_empty() {
        match send.write_chunk(buffer.split().freeze()).await {
            Err(quinn::WriteError::Stopped(code)) => return Ok(Download::Stopped(code)),
            written => written?,
        }
        if buffer.capacity() < SERVICE_BUFFER_BYTES / 4 {
            buffer = BytesMut::with_capacity(SERVICE_BUFFER_BYTES);
        }
        let read = tokio::select! {
            biased;
            read = from_service.read_buf(&mut buffer) => read,
            code = &mut stopped => return Ok(Download::Stopped(code?.unwrap_or_default())),
        };
        if let Err(error) = read {
            // A reset discards what the visitor has not read, such as the response that refuses an upload.
            sleep(SERVICE_RESET_DELAY + connection.rtt() * 3).await;
            return Err(error);
        }
    }
    let _ = send.finish();
    // The connection counts as used until the visitor has everything.
    Ok(stopped.await?.map_or(Download::Complete, Download::Stopped))
}
