//! Connects the sockets of a confined program to what its owner has allowed, and never to djdns or to services that would start a
//! program for it.

use std::{
    collections::VecDeque,
    ffi::OsStr,
    io,
    net::{Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV6},
    os::{fd::OwnedFd, unix::ffi::OsStrExt},
    path::Path,
    sync::Mutex,
};

use djdns_base::util::mutex::lock;
use djdns_os::{
    interfaces::{self, RouteKind},
    tcp_owner::{self, ListenerId},
};
use rustix::{
    io::Errno,
    net::{
        AddressFamily, SocketAddrUnix, SocketType, connect, connect_unspec, listen,
        netlink::SocketAddrNetlink,
        sockopt::{socket_domain, socket_type},
    },
};
use socket2::SockRef;

use super::{
    caller::{InterceptedSyscall, ResolvedFile, SyscallReply},
    paths::{FileAccess, descriptor_path},
};
use crate::NetworkAccess;

/// The size of `struct sockaddr_storage`.
pub(super) const ADDRESS_BYTES_MAX: usize = 128;
/// The port of the nameservers in `/etc/resolv.conf`.
const NAMESERVER_PORT: u16 = 53;
/// Linux gives the loopback interface this index in every network namespace.
const LOOPBACK_INTERFACE: u32 = 1;
/// The newest listening sockets of a program that are remembered (choice: its default limit of open files).
const OWN_LISTENERS_MAX: usize = 1024;

/// A `struct sockaddr`.
pub(super) enum Destination<'a> {
    Internet(SocketAddr),
    /// The name of a Unix socket.
    Unix(&'a [u8]),
    /// Any netlink address stands for the kernel.
    Kernel,
    Unspecified,
}

impl Destination<'_> {
    pub(super) fn parse(bytes: &[u8]) -> Result<Destination<'_>, Errno> {
        let (family, rest) = bytes.split_first_chunk::<2>().ok_or(Errno::INVAL)?;
        match libc::c_int::from(u16::from_ne_bytes(*family)) {
            family @ (libc::AF_INET | libc::AF_INET6) => {
                let address = parse_socket_address(family == libc::AF_INET6, rest);
                address.map(Destination::Internet).ok_or(Errno::INVAL)
            }
            libc::AF_UNIX => Ok(Destination::Unix(rest)),
            libc::AF_NETLINK => Ok(Destination::Kernel),
            libc::AF_UNSPEC => Ok(Destination::Unspecified),
            _ => Err(Errno::AFNOSUPPORT),
        }
    }
}

/// Decides which addresses a program reaches.
pub(super) struct SocketGuard {
    access: NetworkAccess,
    /// The TCP sockets on which the program has listened. Its processes may connect to each other.
    own_listeners: Mutex<VecDeque<ListenerId>>,
}

impl SocketGuard {
    pub(super) fn new(access: NetworkAccess) -> SocketGuard {
        SocketGuard { access, own_listeners: Mutex::default() }
    }

    /// Performs connect(2), which may block.
    pub(super) fn perform_connect(
        &self,
        call: &InterceptedSyscall,
        files: &FileAccess,
    ) -> io::Result<SyscallReply> {
        let length = usize::try_from(call.int_argument(2)).ok();
        let length = length.filter(|length| *length <= ADDRESS_BYTES_MAX).ok_or(Errno::INVAL)?;
        let bytes = call.bytes(1, length)?;
        let socket = call.descriptor(0)?;
        match Destination::parse(&bytes)? {
            Destination::Internet(address) => {
                self.check_destination(&socket, address)?;
                connect(&socket, &address)?;
            }
            Destination::Unix(name) => connect_unix_socket(call, files, &socket, name)?,
            Destination::Kernel => connect(&socket, &SocketAddrNetlink::new(0, 0))?,
            Destination::Unspecified => connect_unspec(&socket)?,
        }
        Ok(SyscallReply::Done)
    }

    /// Performs listen(2). A program without the network must not get it from a machine that connects to it.
    pub(super) fn perform_listen(&self, call: &InterceptedSyscall) -> io::Result<SyscallReply> {
        let socket = call.descriptor(0)?;
        let is_tcp = socket_domain(&socket)? != AddressFamily::UNIX;
        if is_tcp && !self.access.has_network {
            return Err(Errno::ACCESS.into());
        }

        // The program can connect as soon as the socket listens.
        let mut listeners = lock(&self.own_listeners);
        listen(&socket, call.int_argument(1))?;
        if is_tcp {
            listeners.truncate(OWN_LISTENERS_MAX - 1);
            listeners.push_front(ListenerId::for_socket(&socket)?);
        }
        Ok(SyscallReply::Done)
    }

    /// Fails unless the program may connect this socket to the address, or send a datagram there.
    pub(super) fn check_destination(
        &self,
        socket: &OwnedFd,
        address: SocketAddr,
    ) -> io::Result<()> {
        // The scope of an IPv6 address binds a socket to that interface, also if its call then fails.
        let interface = SockRef::from(socket).device_index_v4()?;
        let is_looped = interface.is_some_and(|index| index.get() == LOOPBACK_INTERFACE);
        let is_permitted = match interfaces::find_route_kind(address.ip()) {
            Some(RouteKind::Remote) => self.access.has_network,
            Some(RouteKind::Local) => {
                self.is_local_port_open(address, socket_type(socket)? == SocketType::STREAM)?
            }
            Some(RouteKind::Group) => false,
            None => return Err(Errno::NETUNREACH.into()),
        };
        if is_permitted && !is_looped { Ok(()) } else { Err(Errno::ACCESS.into()) }
    }

    fn is_local_port_open(&self, address: SocketAddr, is_tcp: bool) -> Result<bool, Errno> {
        let NetworkAccess { has_network, local_ports, dns_ports } = &self.access;
        let port = address.port();
        if *has_network && port == NAMESERVER_PORT {
            return Ok(true);
        }

        let is_named = local_ports.contains(&port);
        if !is_tcp || dns_ports.contains(&port) {
            return Ok(is_named);
        }

        let address = match address.ip().to_canonical() {
            ip if ip.is_ipv4() => SocketAddr::new(ip, port),
            _ => address,
        };
        Ok(match tcp_owner::listener(address) {
            // The daemon is this process's parent.
            Ok(Some(listener)) if is_named => {
                !listener.is_of_program(std::os::unix::process::parent_id())
            }
            Ok(Some(listener)) => lock(&self.own_listeners).contains(&listener),
            Ok(None) if is_named => true,
            // Programs poll for a server that they have just started, and try the next address after this error.
            Ok(None) => return Err(Errno::CONNREFUSED),
            Err(_) => false,
        })
    }
}

/// Connects to a Unix socket where the program may write. An abstract address has no such place.
fn connect_unix_socket(
    call: &InterceptedSyscall,
    access: &FileAccess,
    socket: &OwnedFd,
    name: &[u8],
) -> io::Result<()> {
    let name = name.split(|byte| *byte == 0).next().filter(|name| !name.is_empty());
    let name = Path::new(OsStr::from_bytes(name.ok_or(Errno::ACCESS)?));
    let ResolvedFile { file, path } =
        ResolvedFile::at(&call.resolve_caller_path(libc::AT_FDCWD, name), true)?;
    if !access.may_write(&path) || is_sandbox_escape(&path) && !access.is_explicitly_writable(&path)
    {
        return Err(Errno::ACCESS.into());
    }
    Ok(connect(socket, &SocketAddrUnix::new(descriptor_path(&file))?)?)
}

/// Whether a socket belongs to another djdns, or to systemd or D-Bus, which start programs without confinement.
fn is_sandbox_escape(path: &Path) -> bool {
    let is_service = |part: &OsStr| ["systemd", "dbus", "bus"].iter().any(|name| part == *name);
    path.ends_with("control.sock") || path.starts_with("/run") && path.iter().any(is_service)
}

/// Reads `sockaddr_in` or `sockaddr_in6` after the family. The kernel would choose a local address for an unspecified one.
fn parse_socket_address(is_ipv6: bool, bytes: &[u8]) -> Option<SocketAddr> {
    let (port, rest) = bytes.split_first_chunk::<2>()?;
    let port = u16::from_be_bytes(*port);
    if !is_ipv6 {
        let ip = Ipv4Addr::from(*rest.first_chunk::<4>()?);
        return Some((if ip.is_unspecified() { Ipv4Addr::LOCALHOST } else { ip }, port).into());
    }
    let (ip, scope) = rest.get(4..)?.split_first_chunk::<16>()?;
    let ip = match Ipv6Addr::from(*ip) {
        ip if ip.is_unspecified() => Ipv6Addr::LOCALHOST,
        ip if ip.to_canonical().is_unspecified() => Ipv4Addr::LOCALHOST.to_ipv6_mapped(),
        ip => ip,
    };
    let scope = scope.first_chunk::<4>().map_or(0, |scope| u32::from_ne_bytes(*scope));
    Some(SocketAddrV6::new(ip, port, 0, scope).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unspecified_address_means_this_machine() {
        let ipv6 = |ip: &str| {
            let octets = ip.parse::<Ipv6Addr>().unwrap().octets();
            parse_socket_address(true, &[&[0, 80, 0, 0, 0, 0][..], &octets].concat())
                .unwrap()
                .to_string()
        };
        assert_eq!(ipv6("::"), "[::1]:80");
        assert_eq!(ipv6("::ffff:0.0.0.0"), "[::ffff:127.0.0.1]:80");
        assert_eq!(ipv6("2001:db8::1"), "[2001:db8::1]:80");
        assert_eq!(parse_socket_address(false, &[0, 80, 0, 0, 0, 0]), "127.0.0.1:80".parse().ok());
        assert_eq!(parse_socket_address(false, &[0, 80, 0]), None);
    }

    #[test]
    fn sockets_of_service_managers_are_ways_out() {
        for path in ["/run/user/1000/bus", "/run/systemd/private", "/srv/node/control.sock"] {
            assert!(is_sandbox_escape(Path::new(path)), "{path}");
        }
        assert!(!is_sandbox_escape(Path::new("/run/postgresql/.s.PGSQL.5432")));
    }
}
