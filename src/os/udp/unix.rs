//! The local address of a datagram, in the control messages of recvmsg(2) and sendmsg(2).

use std::{
    io::{self, IoSlice, IoSliceMut},
    net::{Ipv6Addr, SocketAddr, UdpSocket},
    os::fd::AsRawFd,
};

use nix::sys::socket::{
    ControlMessage, ControlMessageOwned, MsgFlags, SockaddrStorage, recvmsg, sendmsg, setsockopt,
    sockopt,
};
use socket2::Socket;

use super::ReceivedDatagramInfo;

/// The address of this machine to which a datagram was sent (ip(7), ipv6(7)).
#[derive(Clone, Copy)]
pub struct LocalAddress(PacketInfo);

#[derive(Clone, Copy)]
enum PacketInfo {
    V4(libc::in_pktinfo),
    V6(libc::in6_pktinfo),
}

pub(super) fn request_packet_info(socket: &UdpSocket) -> io::Result<()> {
    Ok(match socket.local_addr()? {
        SocketAddr::V4(_) => setsockopt(socket, sockopt::Ipv4PacketInfo, &true),
        // This includes IPv4 on a socket for both families, such as systemd passes.
        SocketAddr::V6(_) => setsockopt(socket, sockopt::Ipv6RecvPacketInfo, &true),
    }?)
}

/// Receives a datagram, and does not block. A datagram that is longer than the buffer is cut.
pub(crate) fn try_receive(socket: &Socket, buffer: &mut [u8]) -> io::Result<ReceivedDatagramInfo> {
    let mut parts = [IoSliceMut::new(buffer)];
    let mut control = nix::cmsg_space!(libc::in6_pktinfo);
    let socket = socket.as_raw_fd();
    let flags = MsgFlags::MSG_DONTWAIT;
    let message = recvmsg::<SockaddrStorage>(socket, &mut parts, Some(&mut control), flags)?;
    let from = message.address.and_then(|from| {
        let v4 = from.as_sockaddr_in().map(|from| SocketAddr::from(*from));
        v4.or_else(|| from.as_sockaddr_in6().map(|from| SocketAddr::from(*from)))
    });
    let local = message.cmsgs().into_iter().flatten().find_map(source_of_response);
    Ok((message.bytes, from.ok_or(io::ErrorKind::InvalidData)?, local.map(LocalAddress)))
}

/// The routing table chooses the interface of the response, unless the address is link-local.
fn source_of_response(control: ControlMessageOwned) -> Option<PacketInfo> {
    match control {
        ControlMessageOwned::Ipv4PacketInfo(mut info) => {
            // macOS reports only `ipi_addr`, and reads only `ipi_spec_dst`.
            if info.ipi_spec_dst.s_addr == 0 {
                info.ipi_spec_dst = info.ipi_addr;
            }
            info.ipi_ifindex = 0;
            Some(PacketInfo::V4(info))
        }
        ControlMessageOwned::Ipv6PacketInfo(mut info) => {
            let local = Ipv6Addr::from(info.ipi6_addr.s6_addr);
            if !local.is_unicast_link_local() {
                info.ipi6_ifindex = 0;
            }
            (!local.is_multicast()).then_some(PacketInfo::V6(info))
        }
        _ => None,
    }
}

/// Sends a datagram, from this address if there is one, and does not block.
pub(crate) fn try_send(
    socket: &Socket,
    datagram: &[u8],
    to: SocketAddr,
    from: Option<&LocalAddress>,
) -> io::Result<()> {
    let control = from.map(|from| match &from.0 {
        PacketInfo::V4(info) => ControlMessage::Ipv4PacketInfo(info),
        PacketInfo::V6(info) => ControlMessage::Ipv6PacketInfo(info),
    });
    let parts = [IoSlice::new(datagram)];
    let to = SockaddrStorage::from(to);
    sendmsg(socket.as_raw_fd(), &parts, control.as_slice(), MsgFlags::MSG_DONTWAIT, Some(&to))?;
    Ok(())
}

/// Binds a socket to a port that the system picks at random.
pub async fn bind_random_port(any: SocketAddr) -> io::Result<tokio::net::UdpSocket> {
    tokio::net::UdpSocket::bind(any).await
}

/// Whether receiving failed because the datagram was longer than the buffer. Unix cuts such a datagram instead.
pub fn is_too_long(_: &io::Error) -> bool {
    false
}
