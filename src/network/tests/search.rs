//! The probes of a port search, and the socket that they find (D10).

use futures_util::future::join;

use super::*;

/// D10 accepts: a connection from the socket whose probe was answered. The socket is closed with the connection.
/// D10 refuses: a probe from an address whose search has ended.
#[tokio::test]
async fn a_found_socket_lasts_as_long_as_it_is_used() {
    let prober = node(1);
    let mut opener = node(2);
    let SocketAddr::V4(to) = opener.address() else { unreachable!() };
    let responder = opener.network.respond_to_probes(to);
    let socket = prober.network.probe_from_new_socket(to).await.unwrap();
    let found = socket.local_addr().unwrap();
    drop(responder);
    prober.network.connect_from_socket(socket, &secret(1), (to.into(), opener.key)).await.unwrap();
    let peer = Peer { key: prober.key, address: found, outbound: false };
    assert_eq!(opener.event().await, Event::Joined(peer));
    assert_eq!(opener.ask(&prober.key, b"ehello", 10).await, Ok(b"hello".to_vec()));
    let source = || prober.network.0.endpoint_for(to.into()).unwrap().local_addr().unwrap();
    assert_eq!(source(), found);

    let traffic = prober.network.traffic_bytes();
    opener.network.close(&prober.key, "enough");
    let closed = timeout(SURELY, async {
        while UdpSocket::bind(found).is_err() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    });
    let (closed, late) = join(closed, prober.network.probe_from_new_socket(to)).await;
    assert!(closed.is_ok() && late.is_none());
    assert_eq!(source(), prober.address());
    assert!(traffic.0 > 0 && prober.network.traffic_bytes() >= traffic);
}
