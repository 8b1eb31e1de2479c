//! The TTL of a single datagram, and the ICMP errors of a socket (ip(7)).

use std::{
    io::{self, IoSliceMut},
    net::{Ipv4Addr, UdpSocket},
    os::fd::AsRawFd,
    time::Duration,
};

use nix::sys::socket::{ControlMessageOwned, MsgFlags, SockaddrIn, recvmsg, setsockopt, sockopt};
use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    net::sockopt::{Ipv4PathMtuDiscovery, set_ip_mtu_discover},
};

use super::TIME_EXCEEDED;

/// Sends one octet that passes at most `ttl - 1` routers. The socket's own TTL does not change.
#[cfg(not(feature = "portable"))]
pub fn send_with_ttl(
    socket: &socket2::Socket,
    to: std::net::SocketAddrV4,
    ttl: u8,
) -> io::Result<()> {
    use nix::sys::socket::{ControlMessage, sendmsg};
    let payload = [io::IoSlice::new(&[0])];
    let ttl = i32::from(ttl);
    // A socket for both families takes IPv4 addresses as they are.
    let options = [ControlMessage::Ipv4Ttl(&ttl)];
    let to = SockaddrIn::from(to);
    sendmsg(socket.as_raw_fd(), &payload, &options, MsgFlags::MSG_DONTWAIT, Some(&to))?;
    Ok(())
}

/// Sends one octet on a connected IPv4 socket, and returns the router at which its TTL ran out, as traceroute does.
pub fn router_at(socket: &UdpSocket, ttl: u8, timeout: Duration) -> io::Result<Option<Ipv4Addr>> {
    setsockopt(socket, sockopt::Ipv4RecvErr, &true)?;
    socket.set_ttl(ttl.into())?;
    socket.send(&[0])?;
    let timeout = Timespec::try_from(timeout).map_err(io::Error::other)?;
    poll(&mut [PollFd::new(socket, PollFlags::IN)], Some(&timeout))?;
    let mut payload = [0];
    let mut control = nix::cmsg_space!([u8; 128]);
    let mut payload = [IoSliceMut::new(&mut payload)];
    let socket = socket.as_raw_fd();
    let flags = MsgFlags::MSG_ERRQUEUE;
    let message = recvmsg::<SockaddrIn>(socket, &mut payload, Some(&mut control), flags)?;
    Ok(message.cmsgs()?.find_map(|control| match control {
        ControlMessageOwned::Ipv4RecvErr(error, from) if error.ee_type == TIME_EXCEEDED => {
            Some(SockaddrIn::from(from?).ip())
        }
        _ => None,
    }))
}

/// Sets the "don't fragment" bit on the IPv4 datagrams of a socket.
pub(super) fn forbid_fragments(socket: &UdpSocket) -> io::Result<()> {
    Ok(set_ip_mtu_discover(socket, Ipv4PathMtuDiscovery::DO)?)
}
