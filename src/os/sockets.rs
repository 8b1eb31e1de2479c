//! Socket options and socket errors that differ between systems.

use std::{fs::File, io, net::SocketAddr};

use rustix::{io::Errno, net::sockopt};
use socket2::Socket;
use tokio::net::TcpStream;

/// Lets a socket bind an address that this machine does not have yet (IP_FREEBIND, ip(7)). The address may come later,
/// from DHCP or from a VPN.
pub(crate) fn allow_absent_address(socket: &Socket, address: SocketAddr) -> io::Result<()> {
    match address {
        SocketAddr::V4(_) => socket.set_freebind_v4(true),
        SocketAddr::V6(_) => socket.set_freebind_v6(true),
    }
}

/// Lets several sockets bind the same port. The kernel spreads clients over them (SO_REUSEPORT).
pub(crate) fn share_port(socket: &Socket) -> io::Result<()> {
    socket.set_reuse_port(true)
}

/// Sets the sizes of the receive and send buffers, in bytes. Without CAP_NET_ADMIN the kernel caps them
/// (net.core.rmem_max, wmem_max).
pub(crate) fn enlarge_buffers(socket: &Socket, receive: usize, send: usize) -> io::Result<()> {
    if sockopt::set_socket_recv_buffer_size_force(socket, receive).is_err() {
        socket.set_recv_buffer_size(receive)?;
    }
    if sockopt::set_socket_send_buffer_size_force(socket, send).is_err() {
        socket.set_send_buffer_size(send)?;
    }
    Ok(())
}

/// Sends at most `count` bytes of a file from `offset`, without copying them (sendfile(2)). Returns their number.
pub(crate) fn send_file(
    socket: &TcpStream,
    file: &File,
    mut offset: u64,
    count: usize,
) -> io::Result<usize> {
    Ok(rustix::fs::sendfile(socket, file, Some(&mut offset), count)?)
}

/// Whether the error means that this machine does not have the address, or does not support its family. A kernel without
/// IPv6 cannot even create such a socket.
pub(crate) fn is_address_missing(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::AddrNotAvailable
        || Errno::from_io_error(error) == Some(Errno::AFNOSUPPORT)
}

/// Whether the error means that the system has run out of file descriptors, memory or ports.
pub(crate) fn is_shortage(error: &io::Error) -> bool {
    const SHORTAGES: [Errno; 5] =
        [Errno::MFILE, Errno::NFILE, Errno::NOBUFS, Errno::NOMEM, Errno::ADDRNOTAVAIL];
    Errno::from_io_error(error).is_some_and(|errno| SHORTAGES.contains(&errno))
}
