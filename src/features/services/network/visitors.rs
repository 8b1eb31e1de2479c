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
use djdns_base::{key::PublicKey, util::mutex::lock, wire::connection_path::is_relayed};
use djdns_beacon::scope::{RateLimitSubnet, rate_limit_subnet};
use djdns_network::{
    Network, NetworkState,
    fault::{CloseCode, close_with_code},
};
use djdns_os::runtime;
use quinn::{Connection, RecvStream, SendStream, VarInt};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf, split},
    sync::Semaphore,
    time::{sleep, timeout},
};

use super::{
    AdmittedConnection, ERROR_CODE_BROKEN, ERROR_CODE_REVOKED, ServiceConnections, ServiceHost,
    ServiceSocket, StreamCounter, StreamGuard, window::ReceiveWindow,
};
use crate::{
    STATUS_OPEN, StreamRefusal, StreamRequest,
    limits::{
        SERVICE_BUFFER_BYTES, SERVICE_CONNECTIONS_PER_PEER_MAX, SERVICE_IDLE_TIMEOUT,
        SERVICE_LINGER, SERVICE_PARTICIPANT_CONNECTIONS_MAX, SERVICE_PARTICIPANT_STALLS_MAX,
        SERVICE_REQUEST_TIMEOUT, SERVICE_RESET_DELAY, SERVICE_STRANGER_CONNECTIONS_MAX,
        SERVICE_STRANGER_STALLS_MAX, SERVICE_STRANGER_WINDOW_BYTES, SERVICE_UPLOAD_STALL_THRESHOLD,
        SERVICE_WINDOW_BYTES,
    },
    origins,
    origins::StreamPurpose,
    probe,
};

/// An accepted connection.
#[derive(Clone)]
struct VisitorConnection {
    key: PublicKey,
    from: RateLimitSubnet,
    is_participant: bool,
    connection: Connection,
    usage: StreamCounter,
    window: Arc<ReceiveWindow>,
}

pub(super) struct VisitorConnections {
    /// The accepted connections, oldest first.
    all: Mutex<Vec<VisitorConnection>>,
    /// The stalled uploads that get an enlarged window: of participants, and of strangers.
    stalls: [Arc<Semaphore>; 2],
}

impl Default for VisitorConnections {
    fn default() -> VisitorConnections {
        let stalls = [SERVICE_PARTICIPANT_STALLS_MAX, SERVICE_STRANGER_STALLS_MAX];
        VisitorConnections {
            all: Mutex::default(),
            stalls: stalls.map(|max| Arc::new(Semaphore::new(max))),
        }
    }
}

impl VisitorConnections {
    /// Adds a connection. At a limit it replaces the oldest connection without open streams. False: there is none.
    fn add_or_evict(&self, new: &VisitorConnection) -> bool {
        let mut all = lock(&self.all);
        all.retain(|old| old.connection.close_reason().is_none());
        let total = match new.is_participant {
            true => SERVICE_PARTICIPANT_CONNECTIONS_MAX,
            false => SERVICE_STRANGER_CONNECTIONS_MAX,
        };
        let is_same_kind = |old: &VisitorConnection| old.is_participant == new.is_participant;
        let is_same_source =
            |old: &VisitorConnection| match new.is_participant || new.from.is_none() {
                true => old.key == new.key,
                false => !old.is_participant && old.from == new.from,
            };
        type ConnectionLimitGroup<'g> = &'g dyn Fn(&VisitorConnection) -> bool;
        let groups: [(ConnectionLimitGroup<'_>, usize); 2] =
            [(&is_same_source, SERVICE_CONNECTIONS_PER_PEER_MAX), (&is_same_kind, total)];
        for (is_member, max) in groups {
            if all.iter().filter(|old| is_member(old)).count() < max {
                continue;
            }
            let unused = all.iter().position(|old| is_member(old) && old.usage.count() == 0);
            // A node that was killed has left its streams open.
            let own = || all.iter().position(|old| is_member(old) && old.key == new.key);
            let Some(replaced) = unused.or_else(own) else { return false };
            close_with_code(
                &all.remove(replaced).connection,
                CloseCode::Enough,
                "a newer connection replaced it",
            );
        }
        all.push(new.clone());
        true
    }
}

/// Serves a connection whose handshake has proved the visitor's key, until the connection ends.
pub(crate) async fn serve_connection(
    shared: Arc<NetworkState>,
    connection: Connection,
    key: PublicKey,
    from: SocketAddr,
) {
    let Some(host) = ServiceConnections::of(&shared).host.get() else {
        return close_with_code(
            &connection,
            CloseCode::NotAdmitted,
            "this node shares no services",
        );
    };
    let is_participant = host.is_participant(&key);
    let bytes = if is_participant { SERVICE_WINDOW_BYTES } else { SERVICE_STRANGER_WINDOW_BYTES };
    let stalls =
        ServiceConnections::of(&shared).visitors.stalls[usize::from(!is_participant)].clone();
    let visitor = VisitorConnection {
        key,
        from: rate_limit_subnet(from.ip()),
        is_participant,
        connection: connection.clone(),
        usage: StreamCounter::default(),
        window: Arc::new(ReceiveWindow::new(connection.clone(), bytes, stalls)),
    };
    if !ServiceConnections::of(&shared).visitors.add_or_evict(&visitor) {
        return close_with_code(
            &connection,
            CloseCode::NotAdmitted,
            "it accepts no more connections for now",
        );
    }
    connection.set_send_window(bytes.into());
    if is_relayed(from) {
        Network(shared.clone()).supervise_service_connection(connection.clone(), key, false);
    }
    runtime::spawn(visitor.usage.clone().close_when_idle(connection.clone(), SERVICE_IDLE_TIMEOUT));
    while let Ok((send, recv)) = connection.accept_bi().await {
        runtime::spawn(serve_stream(host.clone(), visitor.clone(), send, recv));
    }
    lock(&ServiceConnections::of(&shared).visitors.all)
        .retain(|old| old.connection.close_reason().is_none());
}

async fn serve_stream(
    host: Arc<dyn ServiceHost>,
    visitor: VisitorConnection,
    mut send: SendStream,
    mut recv: RecvStream,
) {
    let admitted = match timeout(SERVICE_REQUEST_TIMEOUT, read_request(&mut recv)).await {
        Ok(Some((StreamPurpose::Connection, request))) => host.connect(visitor.key, request).await,
        Ok(Some((StreamPurpose::Origins, request))) => {
            let response = origins::encode_response(host.allowed_origins(visitor.key, &request));
            let _ = timeout(SERVICE_REQUEST_TIMEOUT, send.write_all(&response)).await;
            return;
        }
        Ok(Some((StreamPurpose::State, request))) => {
            let response = probe::encode_response(host.probe(visitor.key, request).await);
            let _ = timeout(SERVICE_REQUEST_TIMEOUT, send.write_all(&response)).await;
            return;
        }
        _ => Err(StreamRefusal::NotShared),
    };
    let AdmittedConnection { mut socket, revoked } = match admitted {
        Ok(admitted) => admitted,
        Err(refusal) => {
            let _ = timeout(SERVICE_REQUEST_TIMEOUT, send.write_all(&[refusal as u8])).await;
            return;
        }
    };
    let _in_use = visitor.usage.track_stream();
    let code = tokio::select! {
        biased;
        () = revoked => ERROR_CODE_REVOKED,
        copied = copy_both_directions(&mut socket, &mut send, &mut recv, &visitor) => match copied {
            Ok(()) => return,
            Err(_) => ERROR_CODE_BROKEN,
        },
    };
    // Neither side may take an interrupted transfer for complete.
    let _ = (send.reset(code), recv.stop(code));
    socket.reset_on_close();
}

async fn read_request(recv: &mut RecvStream) -> Option<(StreamPurpose, StreamRequest)> {
    let mut head = [0; StreamRequest::HEAD_BYTES];
    recv.read_exact(&mut head).await.ok()?;
    let mut tail = vec![0; StreamRequest::tail_bytes(&head)];
    recv.read_exact(&mut tail).await.ok()?;
    let purpose = StreamPurpose::take_from_flags(&mut head[0]);
    Some((purpose, StreamRequest::decode(&head, &tail)?))
}

/// How the copying to the visitor has ended.
enum DownloadOutcome {
    Complete,
    /// The visitor reads no more, and has given this code.
    Stopped(VarInt),
}

/// Copies in both directions, until both have ended.
async fn copy_both_directions(
    socket: &mut ServiceSocket,
    send: &mut SendStream,
    recv: &mut RecvStream,
    VisitorConnection { connection, window, .. }: &VisitorConnection,
) -> io::Result<()> {
    let (from_service, to_service) = split(socket);
    let is_last = AtomicBool::new(false);
    let mut upload = pin!(copy_to_service(recv, to_service, window, &is_last));
    let mut download = pin!(copy_to_visitor(from_service, send, connection));
    let both = async {
        tokio::select! {
            uploaded = &mut upload => {
                uploaded?;
                download.await.map(drop)
            }
            downloaded = &mut download => match downloaded? {
                DownloadOutcome::Complete => {
                    is_last.store(true, Relaxed);
                    upload.await
                }
                DownloadOutcome::Stopped(code) if code == ERROR_CODE_BROKEN => Err(io::ErrorKind::BrokenPipe.into()),
                DownloadOutcome::Stopped(_) => timeout(SERVICE_LINGER, upload).await?,
            },
        }
    };
    tokio::select! {
        copied = both => copied,
        lost = connection.closed() => Err(lost.into()),
    }
}

/// Copies to the service. `is_last` tells that the other direction has ended.
async fn copy_to_service(
    recv: &mut RecvStream,
    mut to_service: WriteHalf<&mut ServiceSocket>,
    window: &ReceiveWindow,
    is_last: &AtomicBool,
) -> io::Result<()> {
    let mut buffer = vec![0; SERVICE_BUFFER_BYTES];
    let mut stall = None;
    while let Some(count) = recv.read(&mut buffer).await? {
        let written = tokio::select! {
            biased;
            written = to_service.write_all(&buffer[..count]) => written,
            error = watch_blocked_upload(window, &mut stall, is_last) => return Err(error),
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
async fn watch_blocked_upload(
    window: &ReceiveWindow,
    stall: &mut Option<StreamGuard>,
    is_last: &AtomicBool,
) -> io::Error {
    sleep(SERVICE_UPLOAD_STALL_THRESHOLD).await;
    stall.get_or_insert_with(|| window.mark_upload_stalled());
    loop {
        sleep(SERVICE_LINGER).await;
        if is_last.load(Relaxed) {
            return io::ErrorKind::TimedOut.into();
        }
    }
}

async fn copy_to_visitor(
    mut from_service: ReadHalf<&mut ServiceSocket>,
    send: &mut SendStream,
    connection: &Connection,
) -> io::Result<DownloadOutcome> {
    let mut stopped = pin!(send.stopped());
    // QUIC keeps the parts of the buffer until they are acknowledged, so the bytes are not copied again.
    let mut buffer = BytesMut::from(&[STATUS_OPEN][..]);
    while !buffer.is_empty() {
        match send.write_chunk(buffer.split().freeze()).await {
            Err(quinn::WriteError::Stopped(code)) => return Ok(DownloadOutcome::Stopped(code)),
            written => written?,
        }
        if buffer.capacity() < SERVICE_BUFFER_BYTES / 4 {
            buffer = BytesMut::with_capacity(SERVICE_BUFFER_BYTES);
        }
        let read = tokio::select! {
            biased;
            read = from_service.read_buf(&mut buffer) => read,
            code = &mut stopped => return Ok(DownloadOutcome::Stopped(code?.unwrap_or_default())),
        };
        if let Err(error) = read {
            // A reset discards what the visitor has not read, such as the response that refuses an upload.
            sleep(SERVICE_RESET_DELAY + connection.rtt() * 3).await;
            return Err(error);
        }
    }
    let _ = send.finish();
    // The connection counts as used until the visitor has everything.
    Ok(stopped.await?.map_or(DownloadOutcome::Complete, DownloadOutcome::Stopped))
}
