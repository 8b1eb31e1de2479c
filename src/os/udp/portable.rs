//! The TTL of a single datagram, on systems where only a socket has one.

use std::{io, net::SocketAddrV4, sync::Mutex};

use djdns_base::util::mutex::lock;
use socket2::Socket;

/// Sends one octet that passes at most `ttl - 1` routers, and restores the socket's TTL. A datagram that another thread
/// sends in between may be lost.
pub fn send_with_ttl(socket: &Socket, to: SocketAddrV4, ttl: u8) -> io::Result<()> {
    // Otherwise a second call could take the lowered TTL for the socket's own.
    static LOWERED: Mutex<()> = Mutex::new(());
    let _lowered = lock(&LOWERED);
    let send = || super::send_to_v4(socket, &[0], to);
    if let Ok(own) = socket.ttl_v4()
        && socket.set_ttl_v4(ttl.into()).is_ok()
    {
        return send().and(socket.set_ttl_v4(own));
    }
    // On macOS a socket for both families has only the option of IPv6, which applies to both.
    let own = socket.unicast_hops_v6()?;
    socket.set_unicast_hops_v6(ttl.into())?;
    send().and(socket.set_unicast_hops_v6(own))
}
