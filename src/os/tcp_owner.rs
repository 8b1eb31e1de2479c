//! Finds the user or program at the other end of a TCP connection within this machine.

cfg_select! {
    all(target_os = "linux", not(feature = "portable")) => {
        mod linux;
        pub use self::linux::{ListenerId, connected_user, has_socket, is_orphan, listener};
    }
    _ => {
        mod portable;
        pub use self::portable::{ListenerId, connected_user, has_socket, is_orphan, listener};
    }
}

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

/// The addresses of a port on this machine alone, IPv4 first.
pub fn loopback(port: u16) -> [SocketAddr; 2] {
    [(Ipv4Addr::LOCALHOST, port).into(), (Ipv6Addr::LOCALHOST, port).into()]
}

/// The sockets that accept connections to these addresses.
pub fn loopback_listeners(port: u16) -> impl Iterator<Item = ListenerId> {
    loopback(port).into_iter().filter_map(|address| listener(address).ok()?)
}

fn canonical(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;
    use crate::users;

    /// W4 refuses: a socket that was closed, which the kernel attributes to root, and an address that only listens.
    #[test]
    fn only_an_open_connection_has_a_user() {
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        let local = server.local_addr().unwrap();
        let client = TcpStream::connect(local).unwrap();
        let (_accepted, peer) = server.accept().unwrap();
        assert_eq!(connected_user(peer, local), Some(users::effective_id()));
        assert_eq!(connected_user(local, "127.0.0.1:9".parse().unwrap()), None);
        drop(client);
        assert_eq!(connected_user(peer, local), None);
    }

    #[test]
    fn a_listener_of_this_process_is_recognised() {
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        let found = listener(server.local_addr().unwrap()).unwrap().unwrap();
        assert!(found.is_of_this_program());
    }
}
