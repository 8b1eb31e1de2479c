//! The visitor's end of a stream to a service (W4).

use std::{
    io,
    pin::Pin,
    task::{Context, Poll},
};

use djdns_network::fault::describe_close_reason;
use futures_util::future::BoxFuture;
use quinn::{ReadError, RecvStream, SendStream, WriteError};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::{
    AdmittedConnection, ERROR_CODE_BROKEN, ERROR_CODE_REVOKED, ServiceSocket, StreamGuard,
};

/// A byte stream to a service. Like a TCP connection, it can be shut down for writing, and dropping it closes it.
pub struct ServiceStream {
    kind: ServiceStreamKind,
    /// Whether data is left that was never sent. Dropping the stream then resets it.
    is_incomplete: bool,
}

enum ServiceStreamKind {
    Remote {
        send: SendStream,
        recv: RecvStream,
        _in_use: [StreamGuard; 2],
    },
    /// The service is on this machine. `revoked` is `None` after it has completed.
    Local {
        socket: ServiceSocket,
        revoked: Option<BoxFuture<'static, ()>>,
    },
}

impl ServiceStream {
    pub(super) fn from_quic_streams(
        send: SendStream,
        recv: RecvStream,
        in_use: [StreamGuard; 2],
    ) -> ServiceStream {
        ServiceStream {
            kind: ServiceStreamKind::Remote { send, recv, _in_use: in_use },
            is_incomplete: false,
        }
    }

    pub(crate) fn from_local_connection(
        AdmittedConnection { socket, revoked }: AdmittedConnection,
    ) -> ServiceStream {
        ServiceStream {
            kind: ServiceStreamKind::Local { socket, revoked: Some(revoked) },
            is_incomplete: false,
        }
    }

    /// Resets the stream, so that the service does not take what it has received for complete.
    pub fn abort(mut self) {
        self.is_incomplete = true;
    }

    fn writer(&mut self, cx: &mut Context<'_>) -> io::Result<Pin<&mut (dyn AsyncWrite + Unpin)>> {
        let writer: &mut (dyn AsyncWrite + Unpin) = match &mut self.kind {
            ServiceStreamKind::Remote { send, .. } => send,
            ServiceStreamKind::Local { socket, revoked } => {
                check_not_revoked(revoked, cx).map(|()| socket)?
            }
        };
        Ok(Pin::new(writer))
    }
}

impl Drop for ServiceStream {
    fn drop(&mut self) {
        match &mut self.kind {
            _ if !self.is_incomplete => {}
            // While its write to the service is blocked, the sharing node notices only the stop.
            ServiceStreamKind::Remote { send, recv, .. } => {
                _ = (send.reset(ERROR_CODE_BROKEN), recv.stop(ERROR_CODE_BROKEN));
            }
            ServiceStreamKind::Local { socket, .. } => socket.reset_on_close(),
        }
    }
}

/// Fails once a local stream is revoked.
fn check_not_revoked(
    revoked: &mut Option<BoxFuture<'static, ()>>,
    cx: &mut Context<'_>,
) -> io::Result<()> {
    if revoked.as_mut().is_some_and(|revoked| revoked.as_mut().poll(cx).is_pending()) {
        return Ok(());
    }
    *revoked = None;
    Err(revoked_error())
}

fn revoked_error() -> io::Error {
    let text = "the service is no longer shared with this machine";
    io::Error::new(io::ErrorKind::PermissionDenied, text)
}

/// Replaces an error of QUIC by its meaning for the visitor.
fn translate_quic_error(error: io::Error) -> io::Error {
    let read = error.get_ref().and_then(|inner| inner.downcast_ref::<ReadError>());
    let write = error.get_ref().and_then(|inner| inner.downcast_ref::<WriteError>());
    match (read, write) {
        (Some(ReadError::Reset(code)), _) | (_, Some(WriteError::Stopped(code)))
            if *code == ERROR_CODE_REVOKED =>
        {
            revoked_error()
        }
        (Some(ReadError::Reset(_)), _) => {
            io::Error::new(io::ErrorKind::ConnectionReset, "the service reset the connection")
        }
        (_, Some(WriteError::Stopped(_))) => {
            io::Error::new(io::ErrorKind::BrokenPipe, "the service has stopped reading")
        }
        (Some(ReadError::ConnectionLost(lost)), _)
        | (_, Some(WriteError::ConnectionLost(lost))) => {
            let text = format!(
                "the connection to the sharing machine ended: {}",
                describe_close_reason(lost)
            );
            io::Error::new(io::ErrorKind::ConnectionAborted, text)
        }
        _ => error,
    }
}

impl AsyncRead for ServiceStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match &mut self.kind {
            ServiceStreamKind::Remote { recv, .. } => {
                AsyncRead::poll_read(Pin::new(recv), cx, buffer).map_err(translate_quic_error)
            }
            ServiceStreamKind::Local { socket, revoked } => {
                check_not_revoked(revoked, cx)?;
                Pin::new(socket).poll_read(cx, buffer)
            }
        }
    }
}

impl AsyncWrite for ServiceStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = self.writer(cx)?.poll_write(cx, bytes);
        self.is_incomplete = written.is_pending();
        written.map_err(translate_quic_error)
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.writer(cx)?.poll_shutdown(cx)
    }
}
