//! Sends ranges of files straight from the kernel's page cache to a socket, without copying them. Only Linux does that;
//! other systems copy each range through a buffer.
//!
//! hyper takes bodies only as bytes. So a body yields a placeholder of the right length, and queues its range here. When hyper
//! writes a placeholder, the connection sends the queued range instead. This needs vectored writes, with which hyper passes
//! a body's buffers on without reading them.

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
use tokio::{
    io::{AsyncWrite, Interest},
    net::TcpStream,
};

use crate::{
    features::sites::limits::SITE_PART_BYTES_MAX, os::sockets::send_file, util::mutex::lock,
};

/// Only the address of these bytes is used.
static PLACEHOLDER: LazyLock<Box<[u8]>> = LazyLock::new(|| vec![0; SITE_PART_BYTES_MAX].into());

/// The files whose placeholders one connection has not written yet, each with the end of its range. Clones share the queue.
#[derive(Clone, Default)]
pub(super) struct FileQueue(Arc<Mutex<VecDeque<(File, usize)>>>);

impl FileQueue {
    /// Queues a range of a part's file. The result has to be the next frame of the connection's current body.
    pub fn push(&self, file: File, range: Range<usize>) -> Bytes {
        lock(&self.0).push_back((file, range.end));
        Bytes::from_static(&PLACEHOLDER[range])
    }

    /// Writes the slices before the first placeholder, or else the range for which that placeholder stands.
    pub fn poll_write(
        &self,
        socket: &mut TcpStream,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let is_placeholder =
            |slice: &IoSlice<'_>| PLACEHOLDER.as_ptr_range().contains(&slice.as_ptr());
        let left = match slices.iter().position(is_placeholder) {
            Some(0) => slices[0].len(),
            first => {
                let plain = &slices[..first.unwrap_or(slices.len())];
                return Pin::new(socket).poll_write_vectored(cx, plain);
            }
        };
        let mut queue = lock(&self.0);
        let Some((file, end)) = queue.front() else {
            return Poll::Ready(Err(io::Error::other("a placeholder has no file")));
        };
        let sent = loop {
            ready!(socket.poll_write_ready(cx))?;
            let send = || send_file(socket, file, (end - left) as u64, left);
            match socket.try_io(Interest::WRITABLE, send) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                result => break result?,
            }
        };
        if sent == left {
            queue.pop_front();
        }
        Poll::Ready(Ok(sent))
    }
}
