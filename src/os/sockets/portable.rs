//! The replacements of Linux's socket options and calls on other systems.

use std::{fs::File, io, net::SocketAddr};

use socket2::Socket;
use tokio::net::TcpStream;

/// Whether [`share_port`] works. macOS and Windows give all datagrams of a port to one of its sockets.
pub const CAN_SHARE_PORT: bool = false;

/// Bytes of a file that are read for one write (choice: what a socket takes in one call).
const COPY_BYTES: usize = 64 * 1024;

/// Changes nothing: binding an address that this machine does not have fails with `AddrNotAvailable`.
pub fn allow_absent_address(_: &Socket, _: SocketAddr) -> io::Result<()> {
    Ok(())
}

pub fn share_port(_: &Socket) -> io::Result<()> {
    Err(io::Error::new(
        io::ErrorKind::Unsupported,
        "this system does not spread clients over sockets",
    ))
}

/// Sets the sizes of the receive and send buffers, in bytes, or smaller sizes: macOS refuses more than `kern.ipc.maxsockbuf`.
pub fn enlarge_buffers(socket: &Socket, receive: usize, send: usize) -> io::Result<()> {
    let enlarge = |own: usize, mut wanted: usize, set: fn(&Socket, usize) -> io::Result<()>| {
        while wanted > own && set(socket, wanted).is_err() {
            wanted /= 2;
        }
    };
    enlarge(socket.recv_buffer_size()?, receive, Socket::set_recv_buffer_size);
    enlarge(socket.send_buffer_size()?, send, Socket::set_send_buffer_size);
    Ok(())
}

/// Changes nothing: a delayed ACK leaves when the system's timer ends.
pub fn acknowledge_now(_: &TcpStream) {}

/// Changes nothing: writes wait when the send buffer is full.
pub fn limit_unsent(_: &TcpStream, _: u32) {}

/// Sends at most `count` bytes of a file from `offset`, and does not block. Returns their number.
pub fn send_file(socket: &TcpStream, file: &File, offset: u64, count: usize) -> io::Result<usize> {
    let mut buffer = vec![0; count.min(COPY_BYTES)];
    #[cfg(unix)]
    let length = std::os::unix::fs::FileExt::read_at(file, &mut buffer, offset)?;
    #[cfg(windows)]
    let length = std::os::windows::fs::FileExt::seek_read(file, &mut buffer, offset)?;
    socket.try_write(&buffer[..length])
}
