//! A socket in the system's list, and the search for the socket of an address.

use std::net::SocketAddr;

use super::conflicts;

/// A socket that a process has open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SocketEntry {
    /// IPv4 addresses are never mapped to IPv6.
    pub local: SocketAddr,
    /// `None` unless the socket is connected.
    pub remote: Option<SocketAddr>,
    /// `None` if the system hides it.
    pub process: Option<u32>,
    /// Tells apart the sockets that one process has at an address over time. On Windows it is the time of creation.
    pub serial: u64,
    #[cfg(unix)]
    pub(super) user: u32,
}

#[cfg(unix)]
impl SocketEntry {
    /// The user who created the socket.
    pub(crate) fn user(&self) -> Option<u32> {
        Some(self.user)
    }
}

/// The unconnected socket that serves or blocks an address. On macOS and Windows, a socket on that address can exist
/// together with a socket on all addresses, and then has precedence.
pub(crate) fn bound_to(sockets: &[SocketEntry], address: SocketAddr) -> Option<&SocketEntry> {
    let blocking = sockets.iter().filter(|socket| {
        socket.remote.is_none()
            && socket.local.port() == address.port()
            && conflicts(socket.local.ip(), address.ip())
    });
    blocking.max_by_key(|socket| {
        (socket.local.ip() == address.ip(), socket.local.is_ipv4() == address.is_ipv4())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_most_specific_socket_serves_an_address() {
        let entry = |local: &str| SocketEntry {
            local: local.parse().unwrap(),
            remote: None,
            process: None,
            serial: 0,
            #[cfg(unix)]
            user: 0,
        };
        let mut sockets = ["127.0.0.1:80", "0.0.0.0:80", "[::]:80", "127.0.0.1:81"].map(entry);
        sockets[3].remote = Some(sockets[0].local);
        let found = |address: &str| bound_to(&sockets, address.parse().unwrap());
        assert_eq!(found("127.0.0.1:80"), Some(&sockets[0]));
        assert_eq!(found("127.0.0.2:80"), Some(&sockets[1]));
        assert_eq!(found("[::1]:80"), Some(&sockets[2]));
        assert_eq!(found("127.0.0.1:81"), None);
    }
}
