//! Sends ranges of files straight from the kernel's page cache to a socket, without copying them. Only Linux does that;
//! other systems copy each range through a buffer.
//!
//! hyper takes bodies only as bytes. So a body yields a placeholder of the right length, and queues its range here. When hyper
//! writes a placeholder, the connection sends the queued range instead. This needs vectored writes, with which hyper passes
//! a body's buffers on without reading them.
//!
//! hyper does not promise that. So each write has to contain the placeholder of every queued range, with all of its unsent
//! bytes. Otherwise some of its zeros may have been copied, and the connection fails before it writes anything.

use std::{
    collections::VecDeque,
    fs::File,
    io::{self, IoSlice},
    ops::Range,
    pin::Pin,
    sync::{Arc, LazyLock, Mutex},
    task::{Context, Poll, ready},
};

use bytes::Bytes;
use djdns_base::util::mutex::lock;
use djdns_os::sockets::send_file;
use djdns_sites::limits::SITE_PART_BYTES_MAX;
use tokio::{
    io::{AsyncWrite, Interest},
    net::TcpStream,
};

/// Only the address of these bytes is used.
static PLACEHOLDER: LazyLock<Box<[u8]>> = LazyLock::new(|| vec![0; SITE_PART_BYTES_MAX].into());

/// A file, and the range of it that has not been sent yet.
type UnsentFileRange = (File, Range<usize>);

/// The files whose placeholders one connection has not written yet. Clones share the queue.
#[derive(Clone, Default)]
pub(super) struct SendfileQueue(Arc<Mutex<VecDeque<UnsentFileRange>>>);

fn is_placeholder(slice: &IoSlice<'_>) -> bool {
    PLACEHOLDER.as_ptr_range().contains(&slice.as_ptr())
}

impl SendfileQueue {
    /// Queues a range of a part's file. hyper has to get the result as the next frame, before it writes again.
    pub(crate) fn push(&self, file: File, range: Range<usize>) -> Bytes {
        lock(&self.0).push_back((file, range.clone()));
        Bytes::from_static(&PLACEHOLDER[range])
    }

    /// Writes the slices before the first placeholder, or else the range for which that placeholder stands.
    pub(crate) fn poll_write(
        &self,
        socket: &mut TcpStream,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let mut queue = lock(&self.0);
        let found =
            slices.iter().filter(|slice| is_placeholder(slice)).map(|slice| slice.as_ptr_range());
        let queued = queue.iter().map(|(_, range)| PLACEHOLDER[range.clone()].as_ptr_range());
        if !found.eq(queued) {
            tracing::error!(
                "a download was ended, because the HTTP library did not pass a file on unchanged. This is a bug"
            );
            return Poll::Ready(Err(io::Error::other("the placeholder of a file was copied")));
        }

        let plain = slices.iter().position(is_placeholder).unwrap_or(slices.len());
        let Some((file, range)) = queue.front_mut().filter(|_| plain == 0) else {
            return Pin::new(socket).poll_write_vectored(cx, &slices[..plain]);
        };

        let sent = loop {
            ready!(socket.poll_write_ready(cx))?;
            let send = || send_file(socket, file, range.start as u64, range.len());
            match socket.try_io(Interest::WRITABLE, send) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                result => break result?,
            }
        };
        range.start += sent;
        if range.start == range.end {
            queue.pop_front();
        }
        Poll::Ready(Ok(sent))
    }
}

#[cfg(test)]
mod tests {
    use std::{future::poll_fn, io::Write};

    use tokio::{io::AsyncReadExt, net::TcpListener};

    use super::*;

    /// A connection with two queued ranges of five bytes.
    struct Sender {
        queue: SendfileQueue,
        socket: TcpStream,
        visitor: TcpStream,
    }

    impl Sender {
        async fn new() -> (Sender, [Bytes; 2]) {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let visitor = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
            let (socket, _) = listener.accept().await.unwrap();
            let queue = SendfileQueue::default();
            let placeholders = [b"-first", b"-other"].map(|bytes| {
                let mut file = tempfile::tempfile().unwrap();
                file.write_all(bytes).unwrap();
                queue.push(file, 1..6)
            });
            (Sender { queue, socket, visitor }, placeholders)
        }

        async fn write(&mut self, parts: &[&[u8]]) -> io::Result<usize> {
            let slices: Vec<IoSlice> = parts.iter().map(|part| IoSlice::new(part)).collect();
            poll_fn(|cx| self.queue.poll_write(&mut self.socket, cx, &slices)).await
        }

        async fn received(mut self) -> Vec<u8> {
            drop(self.socket);
            let mut received = Vec::new();
            self.visitor.read_to_end(&mut received).await.unwrap();
            received
        }
    }

    #[tokio::test]
    async fn files_are_sent_in_place_of_placeholders() {
        let (mut sender, [first, other]) = Sender::new().await;
        let parts: [&[u8]; 5] = [b"head ", &first, b" and ", &other, b" tail"];
        for next in 0..parts.len() {
            assert_eq!(sender.write(&parts[next..]).await.unwrap(), 5);
        }
        assert_eq!(sender.received().await, b"head first and other tail");
    }

    #[tokio::test]
    async fn a_copied_placeholder_is_never_sent() {
        let (mut sender, [first, other]) = Sender::new().await;
        let copy = [&b"head"[..], &first, &other].concat();
        let writes: [&[&[u8]]; 4] = [
            &[&copy],
            &[&copy[..9], &other],
            &[&copy[..6], &first[2..], &other],
            &[&copy[..4], &first, &copy[9..]],
        ];
        for parts in writes {
            assert!(sender.write(parts).await.is_err());
        }
        assert_eq!(sender.received().await, b"");
    }
}
