//! Reuse of addresses, and error codes, on Linux and macOS.

use std::{io, net::SocketAddr};

use socket2::Socket;
use tokio::net::TcpStream;

pub(super) const NO_SUCH_FAMILY: i32 = libc::EAFNOSUPPORT;
pub(super) const SHORTAGES: [i32; 5] =
    [libc::EMFILE, libc::ENFILE, libc::ENOBUFS, libc::ENOMEM, libc::EADDRNOTAVAIL];

pub(super) fn prepare_listener(socket: &Socket, _: SocketAddr) -> io::Result<()> {
    socket.set_reuse_address(true)
}

/// Opens a TCP connection.
pub async fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    TcpStream::connect(address).await
}
