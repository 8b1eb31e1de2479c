//! An HTTP/1.1 connection of a proxy to a server, which may be an old device with untidy responses.
//!
//! hyper can be told to accept most of them. The rest is mended in the bytes of each response, before hyper parses it.
//! The proxy writes a new head and new chunks for its own client, so no client ever parses the untidy form.

mod chunks;
mod early_response;

use std::{
    error::Error,
    io::{self, IoSlice},
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    task::{Context, Poll, ready},
};

use bytes::Bytes;
use djdns_os::{runtime, runtime::AbortOnDropTask};
use http_body_util::combinators::UnsyncBoxBody;
use hyper::{
    Request, Response,
    body::Incoming,
    client::conn::http1::{Builder, SendRequest},
};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use self::{chunks::ChunkedBodyRepairer, early_response::EarlyResponseStream};

/// Header lines of a response (choice: an application that deletes a browser's 180 cookies for several paths).
const HEADERS_MAX: usize = 2048;
/// Bytes of a head that is mended (choice: Chromium refuses a longer head).
const HEAD_BYTES_MAX: usize = 256 * 1024;

type UpstreamRequestBody = UnsyncBoxBody<Bytes, Box<dyn Error + Send + Sync>>;

/// The connection. Dropping it ends the connection, also while a write is blocked, so it has to outlive a response's body.
pub struct BackendConnection {
    sender: SendRequest<UpstreamRequestBody>,
    expects_head: Arc<AtomicBool>,
    _task: AbortOnDropTask<hyper::Result<()>>,
}

impl BackendConnection {
    pub async fn new(
        stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
    ) -> hyper::Result<BackendConnection> {
        let expects_head = Arc::new(AtomicBool::new(true));
        let unread = Vec::new();
        let mended = Bytes::new();
        let stream = EarlyResponseStream::new(stream);
        let stream = LenientStream {
            stream,
            expects_head: expects_head.clone(),
            unread,
            mended,
            chunks: None,
        };
        let handshake = Builder::new()
            // Small devices often expect the typical spelling of header names.
            .title_case_headers(true)
            .allow_spaces_after_header_name_in_responses(true)
            .allow_obsolete_multiline_headers_in_responses(true)
            .ignore_invalid_headers_in_responses(true)
            .max_headers(HEADERS_MAX)
            .handshake(TokioIo::new(stream));
        let (sender, connection) = handshake.await?;
        let _task = AbortOnDropTask(runtime::spawn(connection.with_upgrades()));
        Ok(BackendConnection { sender, expects_head, _task })
    }

    /// Sends a request, and waits for the head of its response.
    pub async fn send(
        &mut self,
        request: Request<UpstreamRequestBody>,
    ) -> hyper::Result<Response<Incoming>> {
        self.sender.ready().await?;
        self.expects_head.store(true, Relaxed);
        self.sender.send_request(request).await
    }
}

/// A stream whose responses are mended.
struct LenientStream<S> {
    stream: S,
    expects_head: Arc<AtomicBool>,
    /// The beginning of a head.
    unread: Vec<u8>,
    mended: Bytes,
    /// Set if the last head announced chunks.
    chunks: Option<ChunkedBodyRepairer>,
}

/// The data that follows a head.
#[derive(PartialEq, Eq)]
enum BodyFraming {
    Head,
    Chunks,
    Bytes,
}

impl<S> LenientStream<S> {
    /// Moves a complete head from `unread` to `mended`. Bytes that cannot become a head are left to hyper's refusal.
    fn repair_next_head(&mut self, has_ended: bool) {
        let may_be_head = b"HTTP/".iter().zip(&self.unread).all(|(a, b)| a == b);
        let mut bytes = Vec::new();
        match head_length(&self.unread).filter(|_| may_be_head) {
            Some(length) => {
                let next = repair_response_head(&self.unread[..length], &mut bytes);
                self.unread.drain(..length);
                if next == BodyFraming::Head {
                    self.mended = bytes.into();
                    return;
                }
                self.chunks = (next == BodyFraming::Chunks).then(ChunkedBodyRepairer::default);
                if let Some(rest) =
                    self.chunks.as_mut().and_then(|chunks| chunks.repair_bytes(&self.unread))
                {
                    self.unread = rest;
                }
            }
            None if may_be_head && !has_ended && self.unread.len() < HEAD_BYTES_MAX => return,
            None => {}
        }
        bytes.append(&mut self.unread);
        self.mended = bytes.into();
        self.expects_head.store(false, Relaxed);
    }
}

/// The length of a head with its empty line. Lines may end without a carriage return.
fn head_length(bytes: &[u8]) -> Option<usize> {
    memchr::memchr_iter(b'\n', bytes).find_map(|end| match bytes[end + 1..] {
        [b'\n', ..] => Some(end + 2),
        [b'\r', b'\n', ..] => Some(end + 3),
        _ => None,
    })
}

/// Writes a head without the faults that hyper refuses.
fn repair_response_head(head: &[u8], mended: &mut Vec<u8>) -> BodyFraming {
    let mut lines = head.split_inclusive(|byte| *byte == b'\n');
    let first = lines.next().unwrap_or_default();
    let (version, status) = first.split_at(memchr::memchr(b' ', first).unwrap_or(0));
    let is_old = version == b"HTTP/1.0";
    let status = status.trim_ascii();
    mended.extend_from_slice(if is_old { b"HTTP/1.0 " } else { b"HTTP/1.1 " });
    mended.extend_from_slice(status);
    mended.extend_from_slice(b"\r\n");
    let mut has_chunks = false;
    for line in lines {
        let (name, value) = line.split_at(memchr::memchr(b':', line).unwrap_or(0));
        let is = |other: &str| name.trim_ascii_end().eq_ignore_ascii_case(other.as_bytes());
        // HTTP/1.0 has no transfer codings.
        let is_void =
            is("content-length") && value.trim_ascii() == b":" || is_old && is("transfer-encoding");
        if !is_void {
            has_chunks |= is("transfer-encoding");
            mended.extend_from_slice(line);
        }
    }
    match status {
        [b'1', b'0', b'1', ..] => BodyFraming::Bytes,
        [b'1', ..] => BodyFraming::Head,
        _ if has_chunks => BodyFraming::Chunks,
        _ => BodyFraming::Bytes,
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for LenientStream<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        if this.mended.is_empty() && !this.unread.is_empty() {
            this.repair_next_head(false);
        }
        while this.mended.is_empty() {
            if !this.expects_head.load(Relaxed) {
                let start = buffer.filled().len();
                ready!(Pin::new(&mut this.stream).poll_read(cx, buffer))?;
                let mended = this
                    .chunks
                    .as_mut()
                    .and_then(|chunks| chunks.repair_bytes(&buffer.filled()[start..]));
                let Some(mended) = mended else { return Poll::Ready(Ok(())) };
                buffer.set_filled(start);
                this.mended = mended.into();
                break;
            }
            let mut bytes = [0; 4096];
            let mut read = ReadBuf::new(&mut bytes);
            ready!(Pin::new(&mut this.stream).poll_read(cx, &mut read))?;
            this.unread.extend_from_slice(read.filled());
            this.repair_next_head(read.filled().is_empty());
        }
        let count = this.mended.len().min(buffer.remaining());
        buffer.put_slice(&this.mended.split_to(count));
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for LenientStream<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use http_body_util::BodyExt;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};

    use super::*;

    /// Each byte arrives alone, and all responses come on the same connection.
    #[tokio::test]
    async fn every_head_of_a_connection_is_mended() {
        let (proxy, mut device) = duplex(1);
        let responses = [
            "HTTP/1.1 100 Continue\n\nHTTP/1.2  200 OK\nContent-Length : 7\n\nwelcome",
            "HTTP/1.1 200 OK\nTransfer-Encoding: chunked\n\n3\nwel\n4\r\ncome\n0\n\n",
            "HTTP/1.0 200 OK\r\nContent-Length:\r\nTransfer-Encoding: chunked\r\n\r\nwelcome",
        ];
        runtime::spawn(async move {
            for response in responses {
                let mut request = Vec::new();
                while !request.ends_with(b"\r\n\r\n") {
                    request.push(device.read_u8().await.unwrap());
                }
                device.write_all(response.as_bytes()).await.unwrap();
            }
        });
        let mut upstream = BackendConnection::new(proxy).await.unwrap();
        for _ in responses {
            let response = upstream.send(Request::default()).await.unwrap();
            assert_eq!(response.into_body().collect().await.unwrap().to_bytes(), "welcome");
        }
    }
}
