//! Accepts the service connections of visiting nodes, and copies between their streams and local ports (W4).

use std::{
    io,
    net::SocketAddr,
    pin::pin,
    sync::{Arc, Mutex},
};

use bytes::BytesMut;
use quinn::{Connection, RecvStream, SendStream, VarInt};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf, split},
    time::{sleep, timeout},
};

use super::{Admitted, BROKEN, REVOKED, ServiceHost, ServiceSocket, Usage};
use crate::{
    features::services::{
        OPEN, Refusal, StreamRequest,
        limits::{
            SERVICE_BUFFER_BYTES, SERVICE_CONNECTIONS_OF_ONE_MAX, SERVICE_LINGER,
            SERVICE_PARTICIPANT_CONNECTIONS_MAX, SERVICE_REQUEST_TIME, SERVICE_RESET_DELAY,
            SERVICE_STRANGER_CONNECTIONS_MAX, SERVICE_UNUSED, SERVICE_WINDOW_BYTES,
        },
    },
    key::PublicKey,
    network::{
        Network, Shared,
        connection_limits::{Neighbourhood, neighbourhood},
        fault::{Code, close},
    },
    runtime,
    sync::introduction::is_relayed,
    util::mutex::lock,
};

/// An accepted connection.
#[derive(Clone)]
struct Visitor {
    key: PublicKey,
    from: Neighbourhood,
    is_participant: bool,
    connection: Connection,
    usage: Usage,
}

/// The accepted connections, oldest first.
#[derive(Default)]
pub(super) struct Visitors(Mutex<Vec<Visitor>>);

impl Visitors {
    /// Adds a connection. At a limit it replaces the oldest connection without open streams. False: there is none.
    fn add(&self, new: &Visitor) -> bool {
        let mut all = lock(&self.0);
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
            close(&all.remove(replaced).connection, Code::Enough, "a newer connection replaced it");
        }
        all.push(new.clone());
        true
    }
}

/// Serves a connection whose handshake has proved the visitor's key, until the connection ends.
pub(crate) async fn serve(
    shared: Arc<Shared>,
    connection: Connection,
    key: PublicKey,
    from: SocketAddr,
) {
    let Some(host) = shared.services.host.get() else {
        return close(&connection, Code::NotAdmitted, "this node shares no services");
    };
    let visitor = Visitor {
        key,
        from: neighbourhood(from.ip()),
        is_participant: host.is_participant(&key),
        connection: connection.clone(),
        usage: Usage::default(),
    };
    if !shared.services.visitors.add(&visitor) {
        return close(&connection, Code::NotAdmitted, "it accepts no more connections for now");
    }
    if visitor.is_participant {
        connection.set_receive_window(SERVICE_WINDOW_BYTES.into());
        connection.set_send_window(SERVICE_WINDOW_BYTES.into());
    }
    if is_relayed(from) {
        Network(shared.clone()).supervise_relayed(connection.clone(), key, false);
    }
    runtime::spawn(visitor.usage.clone().close_unused(connection.clone(), SERVICE_UNUSED));
    while let Ok((send, recv)) = connection.accept_bi().await {
        runtime::spawn(serve_stream(host.clone(), visitor.clone(), send, recv));
    }
    lock(&shared.services.visitors.0).retain(|old| old.connection.close_reason().is_none());
}

async fn serve_stream(
    host: Arc<dyn ServiceHost>,
    visitor: Visitor,
    mut send: SendStream,
    mut recv: RecvStream,
) {
    let admitted = match timeout(SERVICE_REQUEST_TIME, read_request(&mut recv)).await {
        Ok(Some(request)) => host.connect(visitor.key, request).await,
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
        copied = copy(&mut socket, &mut send, &mut recv, &visitor.connection) => match copied {
            Ok(()) => return,
            Err(_) => BROKEN,
        },
    };
    // Neither side may take an interrupted transfer for complete.
    let _ = (send.reset(code), recv.stop(code));
    socket.reset_on_close();
}

async fn read_request(recv: &mut RecvStream) -> Option<StreamRequest> {
    let mut head = [0; StreamRequest::HEAD_BYTES];
    recv.read_exact(&mut head).await.ok()?;
    let [.., length] = head;
    let mut name = vec![0; usize::from(length)];
    recv.read_exact(&mut name).await.ok()?;
    StreamRequest::read(&head, &name)
}

/// How the copying to the visitor has ended.
enum Download {
    Complete,
    /// The visitor reads no more.
    Stopped,
}

/// Copies in both directions, until both have ended.
async fn copy(
    socket: &mut ServiceSocket,
    send: &mut SendStream,
    recv: &mut RecvStream,
    connection: &Connection,
) -> io::Result<()> {
    let (from_service, to_service) = split(socket);
    let mut upload = pin!(upload(recv, to_service));
    let mut download = pin!(download(from_service, send, connection));
    let both = async {
        tokio::select! {
            uploaded = &mut upload => {
                uploaded?;
                download.await.map(drop)
            }
            downloaded = &mut download => match downloaded? {
                Download::Complete => upload.await,
                Download::Stopped => timeout(SERVICE_LINGER, upload).await?,
            },
        }
    };
    tokio::select! {
        copied = both => copied,
        lost = connection.closed() => Err(lost.into()),
    }
}

async fn upload(
    recv: &mut RecvStream,
    mut to_service: WriteHalf<&mut ServiceSocket>,
) -> io::Result<()> {
    let mut buffer = vec![0; SERVICE_BUFFER_BYTES];
    while let Some(count) = recv.read(&mut buffer).await? {
        if to_service.write_all(&buffer[..count]).await.is_err() {
            // The service may have responded before it closed, and the visitor still gets that response.
            let _ = recv.stop(VarInt::from_u32(0));
            return Ok(());
        }
    }
    // This fails if the service has closed already.
    let _ = to_service.shutdown().await;
    Ok(())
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
            Err(quinn::WriteError::Stopped(_)) => return Ok(Download::Stopped),
            written => written?,
        }
        if buffer.capacity() < SERVICE_BUFFER_BYTES / 4 {
            buffer = BytesMut::with_capacity(SERVICE_BUFFER_BYTES);
        }
        let read = tokio::select! {
            biased;
            read = from_service.read_buf(&mut buffer) => read,
            _ = &mut stopped => return Ok(Download::Stopped),
        };
        if let Err(error) = read {
            // A reset discards what the visitor has not read, such as the response that refuses an upload.
            sleep(SERVICE_RESET_DELAY + connection.rtt() * 3).await;
            return Err(error);
        }
    }
    let _ = send.finish();
    // The connection counts as used until the visitor has everything.
    Ok(if stopped.await?.is_some() { Download::Stopped } else { Download::Complete })
}
