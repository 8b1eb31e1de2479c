//! Binds the server's UDP and TCP sockets, and explains why an address cannot be bound.

use std::{
    io,
    net::{IpAddr, SocketAddr, TcpListener, UdpSocket},
};

use djdns_os::{platform::Platform, sockets, udp};
use socket2::{Domain, Protocol, Socket, Type};

use super::{
    port_owner::{self, Holder},
    workers,
};
use crate::limits::{DNS_UDP_BUFFER_BYTES, DNS_UDP_SEND_BYTES};

/// Why a socket cannot be bound.
#[derive(Debug, thiserror::Error)]
pub enum ListenError {
    #[error("not allowed to listen on {0}\n{permission}", permission = port_permission_advice(Platform::CURRENT, .0))]
    NotAllowed(SocketAddr),
    #[error("{address} ({transport}) is taken{}", describe_port_holder(.holder))]
    Taken { address: SocketAddr, transport: &'static str, holder: Option<Holder> },
    #[error(
        "{address} ({transport}) is named twice\nEach listener of djdns needs its own address or port"
    )]
    Twice { address: SocketAddr, transport: &'static str },
    #[error("{0} is an IPv4 address written as IPv6. Write {canonical}", canonical = canonicalize_address(.0))]
    Mapped(SocketAddr),
    #[error("this machine has no address {0}")]
    NoSuchAddress(SocketAddr),
    #[error("cannot listen on {address} ({transport})")]
    Io { address: SocketAddr, transport: &'static str, source: io::Error },
}

/// How to get the permission for a port.
fn port_permission_advice(platform: Platform, address: &SocketAddr) -> &'static str {
    match (platform, address.port()) {
        (Platform::Windows, _) => {
            "Windows has reserved the port, or another program uses it exclusively.\n\
             Choose another port. `netsh interface ipv4 show excludedportrange udp` lists reserved ports"
        }
        (Platform::MacOs, 0..1024) => {
            "Only root may use a port below 1024 on a single address.\nChoose a higher port"
        }
        (Platform::MacOs, _) => "A sandbox or a network filter forbids it.\nChoose another port",
        (Platform::Linux, 0..1024) => {
            "Ports below 1024 need CAP_NET_BIND_SERVICE, a socket passed by systemd, or a lower \
             net.ipv4.ip_unprivileged_port_start.\n\
             Grant that permission, or choose a higher port"
        }
        (Platform::Linux, _) => {
            "The port is reserved by net.ipv4.ip_unprivileged_port_start or a security module such as SELinux.\n\
             Choose another port"
        }
    }
}

fn canonicalize_address(address: &SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}

fn describe_port_holder(holder: &Option<Holder>) -> String {
    holder.as_ref().map_or_else(String::new, |holder| format!(" by {holder}"))
}

/// Length of the kernel's queue of connections to accept (choice: as in djdns.socket).
const TCP_BACKLOG: i32 = 1024;
/// How often port 0 is tried again when the chosen UDP port is in use on TCP.
const PORT_ATTEMPTS_MAX: usize = 16;

pub(super) fn bind_udp_and_tcp(
    address: SocketAddr,
) -> Result<(Vec<UdpSocket>, TcpListener), ListenError> {
    let bind = || {
        let (udp, port) = bind_udp(address)?;
        Ok((udp, bind_tcp(SocketAddr::new(address.ip(), port))?))
    };
    for _ in 1..PORT_ATTEMPTS_MAX {
        match bind() {
            // This process can have the TCP port too, and Windows reserves other ranges for TCP than for UDP.
            Err(
                ListenError::Taken { .. } | ListenError::Twice { .. } | ListenError::NotAllowed(_),
            ) if address.port() == 0 => {}
            bound => return bound,
        }
    }
    bind()
}

/// Binds one socket for each worker, all on the same port, or a single socket where the system cannot spread clients.
fn bind_udp(address: SocketAddr) -> Result<(Vec<UdpSocket>, u16), ListenError> {
    let (exclusive, port) = bind_one_udp(address, false)?;
    if !sockets::CAN_SHARE_PORT {
        return Ok((vec![exclusive], port));
    }
    // Workers share the port (SO_REUSEPORT). The exclusive socket has shown that no other program has the port. It also has to
    // choose the port: for a shared socket, Linux may choose another server's port, and give us that server's queries.
    drop(exclusive);
    let address = SocketAddr::new(address.ip(), port);
    let sockets = (0..workers::worker_count()).map(|_| Ok(bind_one_udp(address, true)?.0));
    Ok((sockets.collect::<Result<_, ListenError>>()?, port))
}

pub(super) fn bind_one_udp(
    address: SocketAddr,
    is_shared: bool,
) -> Result<(UdpSocket, u16), ListenError> {
    let bind = || {
        let socket = Socket::new(Domain::for_address(address), Type::DGRAM, Some(Protocol::UDP))?;
        set_common_options(&socket, address)?;
        if is_shared {
            sockets::share_port(&socket)?;
        }
        // Small buffers lose datagrams in a burst.
        sockets::enlarge_buffers(&socket, DNS_UDP_BUFFER_BYTES, DNS_UDP_SEND_BYTES)?;
        socket.bind(&address.into())?;
        let socket = UdpSocket::from(socket);
        let port = socket.local_addr()?.port();
        Ok((socket, port))
    };
    bind().map_err(|error| listen_error(error, address, "udp"))
}

/// Forbids fragments on the IPv4 loopback, where every answer fits. The kernel then computes no id for each datagram
/// (RFC 6864 section 4.1), which takes a hundredth of the time per answer.
pub(super) fn disable_loopback_fragments(socket: &UdpSocket) {
    if matches!(socket.local_addr(), Ok(SocketAddr::V4(own)) if own.ip().is_loopback()) {
        udp::skip_fragment_ids(socket);
    }
}

pub(super) fn bind_tcp(address: SocketAddr) -> Result<TcpListener, ListenError> {
    let bind = || {
        let socket = sockets::for_listening(address)?;
        set_common_options(&socket, address)?;
        socket.bind(&address.into())?;
        socket.listen(TCP_BACKLOG)?;
        Ok(TcpListener::from(socket))
    };
    bind().map_err(|error| listen_error(error, address, "tcp"))
}

/// Sets the options that UDP and TCP sockets share.
fn set_common_options(socket: &Socket, address: SocketAddr) -> io::Result<()> {
    if address.is_ipv6() {
        // `[::]` and `0.0.0.0` are bound separately, and would conflict otherwise.
        socket.set_only_v6(true)?;
    }
    sockets::allow_absent_address(socket, address)?;
    socket.set_nonblocking(true)
}

/// Whether this machine has an address now.
pub fn is_present(ip: IpAddr) -> bool {
    let bound = UdpSocket::bind(SocketAddr::new(ip, 0));
    !bound.is_err_and(|error| error.kind() == io::ErrorKind::AddrNotAvailable)
}

fn listen_error(error: io::Error, address: SocketAddr, transport: &'static str) -> ListenError {
    match error.kind() {
        io::ErrorKind::PermissionDenied => {
            // Windows reports the same for a port that another account has.
            let is_windows = Platform::CURRENT == Platform::Windows;
            match is_windows.then(|| port_owner::of(transport, address)).flatten() {
                None => ListenError::NotAllowed(address),
                holder => ListenError::Taken { address, transport, holder },
            }
        }
        io::ErrorKind::AddrNotAvailable if address.ip().to_canonical() != address.ip() => {
            ListenError::Mapped(address)
        }
        _ if sockets::is_address_missing(&error) => ListenError::NoSuchAddress(address),
        io::ErrorKind::AddrInUse => match port_owner::of(transport, address) {
            Some(holder) if holder.pid == std::process::id() => {
                ListenError::Twice { address, transport }
            }
            holder => ListenError::Taken { address, transport, holder },
        },
        io::ErrorKind::InvalidInput if canonicalize_address(&address) != address => {
            ListenError::Mapped(address)
        }
        _ => ListenError::Io { address, transport, source: error },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// With 400 of about 28,000 ports in use, 400 attempts meet such a port almost surely.
    #[test]
    fn port_0_avoids_tcp_ports_of_this_process() {
        let any = SocketAddr::from(([127, 0, 0, 1], 0));
        let _taken: Vec<TcpListener> = (0..400).map(|_| bind_tcp(any).unwrap()).collect();
        for _ in 0..400 {
            let (udp, tcp) = bind_udp_and_tcp(any).unwrap();
            assert_eq!(udp[0].local_addr().unwrap(), tcp.local_addr().unwrap());
        }
    }

    #[test]
    #[cfg(all(target_os = "linux", not(feature = "portable")))]
    fn port_0_avoids_ports_that_other_servers_share() {
        let any = SocketAddr::from(([127, 0, 0, 1], 0));
        let servers: Vec<_> = (0..100).map(|_| bind_one_udp(any, true).unwrap()).collect();
        for _ in 0..2000 {
            let port = bind_udp_and_tcp(any).unwrap().1.local_addr().unwrap().port();
            assert!(servers.iter().all(|(_, taken)| *taken != port));
        }
    }

    #[test]
    fn a_forbidden_port_is_explained_by_its_number() {
        let check = |platform, port: u16, expect: &str| {
            let said = port_permission_advice(platform, &([127, 0, 0, 1], port).into());
            assert!(said.contains(expect), "{port}: {said}");
        };
        check(Platform::Linux, 1023, "CAP_NET_BIND_SERVICE");
        check(Platform::Linux, 1024, "Choose another port");
        check(Platform::MacOs, 1023, "Only root");
        check(Platform::Windows, 53, "excludedportrange");
    }
}
