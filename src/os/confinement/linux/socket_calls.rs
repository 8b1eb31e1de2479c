//! Connects the sockets of a confined program, except to djdns and to services that would start a program for it.

use std::{
    ffi::OsStr,
    io,
    net::{Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV6, UdpSocket},
    os::{fd::OwnedFd, unix::ffi::OsStrExt},
    path::Path,
};

use rustix::{
    io::Errno,
    net::{
        SocketAddrUnix, SocketType, connect, connect_unspec, netlink::SocketAddrNetlink,
        sockopt::socket_type,
    },
};

use super::{
    caller::{InterceptedSyscall, ResolvedFile, SyscallReply},
    paths::{FileAccess, descriptor_path},
};
use crate::tcp_owner;

/// The size of `struct sockaddr_storage`.
const ADDRESS_BYTES_MAX: usize = 128;

/// Performs connect(2), which may block. `open_ports` are the TCP ports of djdns that the program may use.
pub(super) fn perform_connect(
    call: &InterceptedSyscall,
    access: &FileAccess,
    open_ports: &[u16],
) -> io::Result<SyscallReply> {
    let length =
        usize::try_from(call.int_argument(2)).ok().filter(|length| *length <= ADDRESS_BYTES_MAX);
    let bytes = call.bytes(1, length.ok_or(Errno::INVAL)?)?;
    let (family, rest) = bytes.split_first_chunk::<2>().ok_or(Errno::INVAL)?;
    let socket = call.descriptor(0)?;
    match libc::c_int::from(u16::from_ne_bytes(*family)) {
        libc::AF_UNIX => connect_unix_socket(call, access, &socket, rest)?,
        family @ (libc::AF_INET | libc::AF_INET6) => {
            let address =
                parse_socket_address(family == libc::AF_INET6, rest).ok_or(Errno::INVAL)?;
            let is_checked = socket_type(&socket)? == SocketType::STREAM
                && !open_ports.contains(&address.port());
            if is_checked && leads_to_djdns(address) {
                return Err(Errno::ACCESS.into());
            }
            connect(&socket, &address)?;
        }
        libc::AF_NETLINK => connect(&socket, &SocketAddrNetlink::new(0, 0))?,
        libc::AF_UNSPEC => connect_unspec(&socket)?,
        _ => return Err(Errno::AFNOSUPPORT.into()),
    }
    Ok(SyscallReply::Done)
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

/// Whether the daemon, which is this process's parent, or another djdns would accept a connection. In doubt it would.
fn leads_to_djdns(address: SocketAddr) -> bool {
    let mut source = match address.ip().to_canonical() {
        ip if ip.is_ipv4() => SocketAddr::new(ip, address.port()),
        _ => address,
    };
    let listener = tcp_owner::listener(source);
    source.set_port(0);
    // A listener on all addresses is also found for an address of another machine.
    let is_remote = || {
        UdpSocket::bind(source).is_err_and(|error| error.kind() == io::ErrorKind::AddrNotAvailable)
    };
    match listener {
        Ok(None) => false,
        _ if is_remote() => false,
        Ok(Some(listener)) => listener.is_of_program(std::os::unix::process::parent_id()),
        Err(_) => true,
    }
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
