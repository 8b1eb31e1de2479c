//! Copies the bytes of a WebSocket between a visitor and a server, for as long as the visitor is there (W5).

use std::{io, pin::pin};

use djdns_http::upstream::BackendConnection;
use hyper::upgrade::OnUpgrade;
use hyper_util::rt::TokioIo;
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, split},
    time::timeout,
};

use crate::{
    http::visitor::Visitor,
    limits::{WEB_VISITOR_CHECK_INTERVAL, origins::PROXY_TUNNEL_BUFFER_BYTES},
};

/// Runs a WebSocket whose handshake has succeeded.
pub(super) async fn run_websocket_tunnel(
    ends: [OnUpgrade; 2],
    upstream: BackendConnection,
    visitor: Visitor,
) {
    let [near, far] = ends;
    let carrying = async move {
        let (near, far) = tokio::try_join!(near, far).map_err(io::Error::other)?;
        drop(upstream);
        copy_both_directions(TokioIo::new(near), TokioIo::new(far)).await
    };
    tokio::select! {
        carried = Box::pin(carrying) => {
            if let Err(error) = carried {
                tracing::debug!(%error, "a WebSocket ended with an error");
            }
        }
        () = visitor.wait_until_disconnected() => {}
    }
}

async fn copy_both_directions(
    visitor: impl AsyncRead + AsyncWrite,
    server: impl AsyncRead + AsyncWrite,
) -> io::Result<()> {
    let (from_visitor, to_visitor) = split(visitor);
    let (from_server, to_server) = split(server);
    let mut upload = pin!(copy_one_direction(from_visitor, to_server));
    let mut download = pin!(copy_one_direction(from_server, to_visitor));
    // WebSocket has no half-close, so the other direction only gets the time to say goodbye.
    tokio::select! {
        ended = &mut upload => ended.and(timeout(WEB_VISITOR_CHECK_INTERVAL, download).await?),
        ended = &mut download => ended.and(timeout(WEB_VISITOR_CHECK_INTERVAL, upload).await?),
    }
}

async fn copy_one_direction(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
) -> io::Result<()> {
    let mut buffer = vec![0; PROXY_TUNNEL_BUFFER_BYTES];
    loop {
        let read = timeout(WEB_VISITOR_CHECK_INTERVAL, from.read(&mut buffer)).await;
        match read {
            Ok(Ok(0)) => return to.shutdown().await,
            Ok(count) => to.write_all(&buffer[..count?]).await?,
            // While the other direction is blocked, only a flush shows that a stream of HTTP/2 was reset.
            Err(_) => {}
        }
        to.flush().await?;
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::duplex;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_silent_server_does_not_keep_a_websocket() {
        let (near, visitor) = duplex(16);
        let (far, _server) = duplex(16);
        drop(visitor);
        assert!(
            timeout(2 * WEB_VISITOR_CHECK_INTERVAL, copy_both_directions(near, far)).await.is_ok()
        );
    }
}
