//! Socket options and calls that only Linux has.

use std::{fs::File, io, net::SocketAddr};

use rustix::net::sockopt;
use socket2::{SockRef, Socket};
use tokio::net::TcpStream;

/// Whether [`share_port`] works.
pub const CAN_SHARE_PORT: bool = true;

/// Lets a socket bind an address that this machine does not have yet (IP_FREEBIND, ip(7)). The address may come later,
/// from DHCP or from a VPN.
pub fn allow_absent_address(socket: &Socket, address: SocketAddr) -> io::Result<()> {
    match address {
        SocketAddr::V4(_) => socket.set_freebind_v4(true),
        // qemu-user and kernels before 4.15 have only the option of IPv4, which applies to both families.
        SocketAddr::V6(_) => socket.set_freebind_v6(true).or_else(|_| socket.set_freebind_v4(true)),
    }
}

/// Lets several sockets bind the same port. The kernel spreads clients over them (SO_REUSEPORT).
pub fn share_port(socket: &Socket) -> io::Result<()> {
    socket.set_reuse_port(true)
}

/// Sets the sizes of the receive and send buffers, in bytes. Without CAP_NET_ADMIN the kernel caps them
/// (net.core.rmem_max, wmem_max).
pub fn enlarge_buffers(socket: &Socket, receive: usize, send: usize) -> io::Result<()> {
    if sockopt::set_socket_recv_buffer_size_force(socket, receive).is_err() {
        socket.set_recv_buffer_size(receive)?;
    }
    if sockopt::set_socket_send_buffer_size_force(socket, send).is_err() {
        socket.set_send_buffer_size(send)?;
    }
    Ok(())
}

/// Sends a delayed ACK now (TCP_QUICKACK). If that fails, the ACK only comes later.
pub fn acknowledge_now(stream: &TcpStream) {
    let _ = stream.set_quickack(true);
}

/// Makes writes wait while this many bytes are unsent (TCP_NOTSENT_LOWAT). If that fails, the send buffer is the limit.
pub fn limit_unsent(stream: &TcpStream, bytes: u32) {
    let _ = SockRef::from(stream).set_tcp_notsent_lowat(bytes);
}

/// Sends at most `count` bytes of a file from `offset`, without copying them (sendfile(2)). Returns their number.
pub fn send_file(
    socket: &TcpStream,
    file: &File,
    mut offset: u64,
    count: usize,
) -> io::Result<usize> {
    Ok(rustix::fs::sendfile(socket, file, Some(&mut offset), count)?)
}
