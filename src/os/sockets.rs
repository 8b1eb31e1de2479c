//! Socket options and socket errors that differ between systems.

cfg_select! {
    all(target_os = "linux", not(feature = "portable")) => {
        mod linux;
        use self::linux as extras;
    }
    _ => {
        mod portable;
        use self::portable as extras;
    }
}

cfg_select! {
    unix => {
        mod unix;
        use self::unix as system;
    }
    windows => {
        mod windows;
        use self::windows as system;
    }
}

use std::{io, net::SocketAddr};

use socket2::{Domain, Protocol, Socket, Type};

pub use extras::{
    CAN_SHARE_PORT, acknowledge_now, allow_absent_address, enlarge_buffers, limit_unsent,
    send_file, share_port,
};
pub use system::connect;

/// An unbound TCP socket that will listen on this address. Connections in TIME_WAIT do not block its port after a restart,
/// and `[::]` accepts IPv4 too.
pub fn for_listening(address: SocketAddr) -> io::Result<Socket> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, Some(Protocol::TCP))?;
    system::prepare_listener(&socket, address)?;
    Ok(socket)
}

/// Lets other programs bind the same UDP port. Each of them receives every broadcast and multicast.
pub fn share_broadcasts(socket: &Socket) -> io::Result<()> {
    #[cfg(target_os = "macos")]
    socket.set_reuse_port(true)?;
    socket.set_reuse_address(true)
}

/// Whether the error means that this machine does not have the address, or does not support its family. A kernel without
/// IPv6 cannot even create such a socket.
pub fn is_address_missing(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::AddrNotAvailable
        || error.raw_os_error() == Some(system::NO_SUCH_FAMILY)
}

/// Whether the error means that the system has run out of file descriptors, memory or ports.
pub fn is_shortage(error: &io::Error) -> bool {
    error.raw_os_error().is_some_and(|code| system::SHORTAGES.contains(&code))
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use tokio::{
        io::{AsyncReadExt, Interest},
        net::TcpListener,
    };

    use super::*;

    #[tokio::test]
    async fn a_listeners_port_cannot_be_bound_again() {
        let listen = |address: SocketAddr| {
            let socket = for_listening(address)?;
            socket.bind(&address.into())?;
            socket.listen(1).map(|()| socket)
        };
        let first = listen("127.0.0.1:0".parse().unwrap()).unwrap();
        let address = first.local_addr().unwrap().as_socket().unwrap();
        assert_eq!(listen(address).unwrap_err().kind(), io::ErrorKind::AddrInUse);
        assert_eq!(connect(address).await.unwrap().peer_addr().unwrap(), address);
    }

    #[tokio::test]
    async fn a_range_of_a_file_is_sent() {
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(b"0123456789").unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let sender = connect(listener.local_addr().unwrap()).await.unwrap();
        let sent = sender.async_io(Interest::WRITABLE, || send_file(&sender, &file, 2, 5)).await;
        drop(sender);
        let mut received = String::new();
        listener.accept().await.unwrap().0.read_to_string(&mut received).await.unwrap();
        assert_eq!((sent.unwrap(), received.as_str()), (5, "23456"));
    }
}
