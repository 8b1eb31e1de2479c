//! Listeners, connections and error codes on Windows.

use std::{io, net::SocketAddr};

use socket2::{SockRef, Socket};
use tokio::net::{TcpSocket, TcpStream};
use windows_sys::Win32::Networking::WinSock::{
    SIO_TCP_INITIAL_RTO, WSA_NOT_ENOUGH_MEMORY, WSAEADDRNOTAVAIL, WSAEAFNOSUPPORT, WSAEMFILE,
    WSAENOBUFS,
};

use crate::winsock;

pub(super) const NO_SUCH_FAMILY: i32 = WSAEAFNOSUPPORT;
pub(super) const SHORTAGES: [i32; 4] =
    [WSAEMFILE, WSAENOBUFS, WSA_NOT_ENOUGH_MEMORY, WSAEADDRNOTAVAIL];

/// Sets neither option for the reuse of addresses. Without them, TIME_WAIT does not block a port, and no other account can bind
/// the same address. SO_REUSEADDR would allow that, and with SO_EXCLUSIVEADDRUSE any lingering connection would block a restart.
/// Another account can still bind a specific address on the port of a wildcard listener.
pub(super) fn prepare_listener(socket: &Socket, address: SocketAddr) -> io::Result<()> {
    if address.is_ipv6() && address.ip().is_unspecified() {
        socket.set_only_v6(false)?;
    }
    Ok(())
}

/// Opens a TCP connection. A closed port of this machine is reported immediately; by default Windows retries for two seconds.
#[expect(unsafe_code, reason = "socket2 does not have SIO_TCP_INITIAL_RTO")]
pub async fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    /// `TCP_INITIAL_RTO_PARAMETERS`: TCP_INITIAL_RTO_UNSPECIFIED_RTT, TCP_INITIAL_RTO_NO_SYN_RETRANSMISSIONS, and padding.
    const NO_RETRIES: [u8; 4] = [0xff, 0xff, 0xfe, 0];
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    if address.ip().is_loopback() {
        let parameters = u32::from_ne_bytes(NO_RETRIES);
        // SAFETY: the request reads these parameters, and writes nothing. If it fails, connecting only takes longer.
        let _ = unsafe {
            winsock::control(&SockRef::from(&socket), SIO_TCP_INITIAL_RTO, &parameters, &mut ())
        };
    }
    socket.connect(address).await
}
