//! Finds the owner of a TCP socket on Linux.
//!
//! The kernel looks the socket up (sock_diag(7)). If it finds none, as without the module `tcp_diag`, the tables in `/proc` are
//! searched, which takes milliseconds. A service with `ProcSubset=pid` sees them only below `/proc/self`.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    os::fd::OwnedFd,
};

use rustix::net::{
    AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, netlink, recv, send, socket_with,
};

use super::canonical;
use crate::{port_owner::linux as port_owner, socket_table::procfs};

/// A socket, as the kernel reports it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct SocketOwnerInfo {
    user: u32,
    /// 0 after its process has closed it. The kernel then reports root as its user.
    inode: u64,
}

/// Identifies a listening socket for as long as it is open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListenerId(u64);

impl ListenerId {
    /// The id of an open socket.
    pub fn for_socket(socket: &OwnedFd) -> io::Result<ListenerId> {
        Ok(ListenerId(rustix::fs::fstat(socket)?.st_ino))
    }

    /// Whether this process has the socket, or another visible process of the same program. Reads many files.
    pub fn is_of_this_program(self) -> bool {
        port_owner::is_held_by_program("self", self.0)
    }

    /// As [`ListenerId::is_of_this_program`], for the process with this id.
    pub fn is_of_program(self, process: u32) -> bool {
        port_owner::is_held_by_program(&process.to_string(), self.0)
    }
}

/// The id of the user whose program has connected from `peer` to `local`. `None` if the peer is another machine, or has
/// closed its socket.
pub fn connected_user(peer: SocketAddr, local: SocketAddr) -> Option<u32> {
    let socket = find(peer, local)?;
    (socket.inode != 0).then_some(socket.user)
}

/// Whether this machine has a socket with these two ends, also if its server has not accepted it yet.
pub fn has_socket(local: SocketAddr, remote: SocketAddr) -> bool {
    find(local, remote).is_some()
}

fn find(local: SocketAddr, remote: SocketAddr) -> Option<SocketOwnerInfo> {
    let local = canonical(local);
    let remote = canonical(remote);
    let from_tables =
        || tables().ok()?.iter().find_map(|table| find_connection_in_table(table, local, remote));
    look_up(local, remote).or_else(from_tables)
}

/// Whether the kernel still has the socket of a program that has connected from `peer` to `local`, and has closed it.
pub fn is_orphan(peer: SocketAddr, local: SocketAddr) -> bool {
    look_up(canonical(peer), canonical(local)).is_some_and(|socket| socket.inode == 0)
}

/// The socket that accepts connections to an address.
///
/// # Errors
/// If the system does not show its sockets.
pub fn listener(address: SocketAddr) -> io::Result<Option<ListenerId>> {
    let any: IpAddr = match address {
        SocketAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
        SocketAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
    };
    if let Some(socket) = look_up(address, SocketAddr::new(any, 0)) {
        return Ok(Some(ListenerId(socket.inode)));
    }
    let tables = tables()?;
    let mut inodes = tables.iter().flat_map(|table| port_owner::listening_inodes(table, address));
    Ok(inodes.find_map(|inode| inode.parse().ok()).map(ListenerId))
}

/// Requests the socket with these two ends from the kernel.
fn look_up(local: SocketAddr, remote: SocketAddr) -> Option<SocketOwnerInfo> {
    const SOCK_DIAG_BY_FAMILY: u16 = 20;
    const REQUEST_BYTES: u32 = 72;
    let octets = |address: SocketAddr| match address.ip() {
        IpAddr::V4(ip) => [&ip.octets()[..], &[0; 12]].concat(),
        IpAddr::V6(ip) => ip.octets().to_vec(),
    };
    let family = if local.is_ipv4() { libc::AF_INET } else { libc::AF_INET6 };
    let request = [
        // nlmsghdr: length, type, flags, sequence number and sender.
        &REQUEST_BYTES.to_ne_bytes()[..],
        &SOCK_DIAG_BY_FAMILY.to_ne_bytes(),
        &(libc::NLM_F_REQUEST as u16).to_ne_bytes(),
        &[0; 8],
        // inet_diag_req_v2: family, protocol, no extensions, and all states.
        &[family as u8, libc::IPPROTO_TCP as u8, 0, 0],
        &[0xff; 4],
        // inet_diag_sockid: ports, addresses, any interface, and no cookie.
        &local.port().to_be_bytes(),
        &remote.port().to_be_bytes(),
        &octets(local),
        &octets(remote),
        &[0; 4],
        &[0xff; 8],
    ]
    .concat();
    let family = AddressFamily::NETLINK;
    let protocol = Some(netlink::SOCK_DIAG);
    let kernel = socket_with(family, SocketType::DGRAM, SocketFlags::CLOEXEC, protocol).ok()?;
    send(&kernel, &request, SendFlags::empty()).ok()?;
    // The kernel has queued its response when `send` returns.
    let mut response = [0_u8; 512];
    let (length, _) = recv(&kernel, &mut response[..], RecvFlags::DONTWAIT).ok()?;
    let response = response.get(..length)?;
    let number = |at: usize| Some(u32::from_ne_bytes(*response.get(at..)?.first_chunk()?));
    // Without a connected socket the kernel reports the listener on the local port, whose remote port is 0.
    let is_meant = response.get(4..6)? == SOCK_DIAG_BY_FAMILY.to_ne_bytes()
        && response.get(22..24)? == remote.port().to_be_bytes();
    is_meant.then_some(SocketOwnerInfo { user: number(80)?, inode: number(84)?.into() })
}

fn tables() -> io::Result<[String; 2]> {
    procfs::tables("tcp")
}

fn find_connection_in_table(
    table: &str,
    local: SocketAddr,
    remote: SocketAddr,
) -> Option<SocketOwnerInfo> {
    let mut lines = table.lines().filter_map(procfs::read_line);
    let line = lines.find(|line| line.local == local && line.remote == remote)?;
    Some(SocketOwnerInfo { user: line.user, inode: line.inode })
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;
    use crate::users;

    #[test]
    fn the_tables_agree_with_the_kernel() {
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        let local = server.local_addr().unwrap();
        let client = TcpStream::connect(local).unwrap();
        let peer = client.local_addr().unwrap();
        let listed = find_connection_in_table(&tables().unwrap()[0], peer, local);
        assert_eq!(listed.map(|socket| socket.user), Some(users::effective_id()));
        client.shutdown(std::net::Shutdown::Write).unwrap();
        assert_eq!(connected_user(peer, local), Some(users::effective_id()));
        assert!(!ListenerId(u64::MAX).is_of_this_program());
    }
}
