//! Passes listening sockets from a process that may bind ports below 1024 to a daemon that may not.
//!
//! Windows lets every user bind these ports, and has no helper.

cfg_select! {
    unix => {
        mod unix;
        pub use unix::*;
    }
    windows => {
        mod windows;
        pub use windows::*;
    }
}

/// The name that marks the address that https adds to the loopback interface. Interface lists show it as an interface.
pub const ADDRESS_LABEL: &str = "lo:djdns";

/// Whether this is the gateway's address on Linux. It is local by a route alone, or in a set-up of 0.7 it has the label.
pub fn is_gateway(address: std::net::IpAddr) -> bool {
    let interfaces = if_addrs::get_if_addrs().unwrap_or_default();
    let (own, others): (Vec<_>, Vec<_>) =
        interfaces.iter().partition(|interface| interface.name == ADDRESS_LABEL);

    !own.is_empty()
        && !others.iter().any(|interface| interface.ip() == address)
        && super::interfaces::is_local(address)
}

/// The IPv4 address to which a client has connected, before a NAT rule changed it (SO_ORIGINAL_DST). Only Linux knows it.
pub fn original_destination(stream: &tokio::net::TcpStream) -> Option<std::net::SocketAddr> {
    #[cfg(target_os = "linux")]
    return socket2::SockRef::from(stream).original_dst_v4().ok()?.as_socket();
    #[cfg(not(target_os = "linux"))]
    stream.local_addr().ok()
}
