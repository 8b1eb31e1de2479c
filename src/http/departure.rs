//! Notices that a client on this machine has gone, without reading from its connection.

use std::{future::pending, net::SocketAddr, time::Duration};

use djdns_os::{
    runtime::spawn_blocking,
    tcp_owner::{connected_user, is_orphan},
};
use tokio::time::sleep;

/// Returns one or two intervals after the program that has connected from `peer` to `local` has closed its socket. Never
/// returns if the peer is another machine, or if the system does not show its socket.
///
/// The connection does not tell: its end waits behind the data that has not been read.
pub async fn wait_for_client_close(peer: SocketAddr, local: SocketAddr, interval: Duration) {
    let is_open = move || connected_user(peer, local).is_some();
    let is_shown = spawn_blocking(move || is_open() || is_orphan(peer, local)).await;
    if !is_shown.unwrap_or(false) {
        return pending().await;
    }
    // A single lookup may fail for lack of a file descriptor.
    let mut misses = 0;
    while misses < 2 {
        sleep(interval).await;
        misses = if spawn_blocking(is_open).await.unwrap_or(true) { 0 } else { misses + 1 };
    }
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_closed_socket_is_noticed_without_a_read() {
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        let local = server.local_addr().unwrap();
        let interval = Duration::from_secs(1);
        let client = TcpStream::connect(local).unwrap();
        let (_accepted, peer) = server.accept().unwrap();
        let mut closed = Box::pin(wait_for_client_close(peer, local, interval));
        assert!(tokio::time::timeout(5 * interval, &mut closed).await.is_err());
        drop(client);
        assert!(tokio::time::timeout(5 * interval, closed).await.is_ok());
    }
}
