//! Tests of streams to shared services, on loopback.

use std::net::SocketAddr;

use djdns_base::{features::FeatureList, id::Id};
use djdns_network::{
    testing,
    testing::{Node, NodeSettings, SURELY},
    *,
};
use djdns_page::name::Name;
use futures_util::future::BoxFuture;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    sync::watch,
};

use super::{calls::open_service, *};
use crate::{
    CallerKind, ServiceError, ServiceTarget, StreamRefusal, StreamRequest,
    limits::{
        SERVICE_GATEWAY_CONNECTIONS, SERVICE_STREAMS_MAX, SERVICE_UPLOAD_WINDOW_BYTES,
        STREAMS_PER_SERVICE_MAX,
    },
    network::{AdmittedConnection, ServiceHost, ServiceSocket, ServiceStream},
    origins::StreamPurpose,
};

fn node(n: u8) -> Node {
    node_with(n, NodeSettings::default())
}

fn node_with(n: u8, how: NodeSettings) -> Node {
    testing::node_with(n, NodeSettings { features: FeatureList(&[crate::FEATURE]), ..how })
}

/// Admits one node to one port, until `revoked` changes.
struct Host {
    address: SocketAddr,
    admitted: PublicKey,
    revoked: watch::Receiver<()>,
}

impl ServiceHost for Host {
    fn is_participant(&self, node: &PublicKey) -> bool {
        *node == self.admitted
    }

    fn allowed_origins(&self, _: PublicKey, _: &StreamRequest) -> Result<Vec<Name>, StreamRefusal> {
        Err(StreamRefusal::NotShared)
    }

    fn probe(
        &self,
        _: PublicKey,
        _: StreamRequest,
    ) -> BoxFuture<'static, Result<ProgramState, StreamRefusal>> {
        Box::pin(async { Err(StreamRefusal::NotShared) })
    }

    fn connect(
        &self,
        visitor: PublicKey,
        request: StreamRequest,
    ) -> BoxFuture<'static, Result<AdmittedConnection, StreamRefusal>> {
        let is_admitted = visitor == self.admitted && !request.is_guest;
        let address = self.address;
        let mut revoked = self.revoked.clone();
        Box::pin(async move {
            is_admitted.then_some(()).ok_or(StreamRefusal::NotAdmitted)?;
            let socket =
                TcpStream::connect(address).await.map_err(|_| StreamRefusal::NotListening)?;
            let socket = ServiceSocket::Port(socket);
            Ok(AdmittedConnection {
                socket,
                revoked: Box::pin(async move { drop(revoked.changed().await) }),
            })
        })
    }
}

/// Makes a node share a port with a visitor. Dropping the sender revokes the streams.
async fn share(sharing: &Node, visitor: &Node) -> (TcpListener, watch::Sender<()>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (revoke, revoked) = watch::channel(());
    let host = Host { address: listener.local_addr().unwrap(), admitted: visitor.key, revoked };
    set_service_host(&sharing.network, Arc::new(host));
    (listener, revoke)
}

async fn open(from: &Node, to: &Node, caller: CallerKind) -> Result<ServiceStream, ServiceError> {
    let name = Name::parse("films.club").unwrap();
    let target = ServiceTarget { node: to.key.raw(), page: Id::from_bytes([1; 32]), name };
    let network = from.network.clone();
    let address = to.address();
    let reach = move |key| -> BoxFuture<'static, Option<Peer>> {
        let network = network.clone();
        Box::pin(async move {
            let relayed = network.connect_relayed(key).await;
            if relayed.is_some() {
                relayed
            } else {
                network.connect(&[address], Some(key)).await.ok()
            }
        })
    };
    timeout(SURELY, open_service(&from.network, &target, caller, StreamPurpose::Connection, &reach))
        .await
        .unwrap()
}

/// Sends a request, ends it, and gets the response after that end.
async fn exchange(mut stream: ServiceStream, mut service: TcpStream) {
    let mut request = String::new();
    let mut response = String::new();
    stream.write_all(b"request").await.unwrap();
    stream.shutdown().await.unwrap();
    service.read_to_string(&mut request).await.unwrap();
    service.write_all(b"response").await.unwrap();
    drop(service);
    stream.read_to_string(&mut response).await.unwrap();
    assert_eq!([request, response], ["request", "response"]);
}

/// W4 accepts: a stream that is closed in one direction, and outlasts the N1 connection.
#[tokio::test]
async fn a_stream_outlasts_the_peer_connection() {
    let alice = node(1);
    let mut bob = node(2);
    let (listener, _revoke) = share(&bob, &alice).await;
    let stream = open(&alice, &bob, CallerKind::Participant).await.unwrap();
    alice.network.close(&bob.key, "enough");
    bob.left().await;
    exchange(stream, listener.accept().await.unwrap().0).await;
}

/// W4 accepts: a stream through a relay, whichever node has opened the relayed connection.
#[tokio::test]
async fn streams_pass_a_relay_in_both_directions() {
    for is_called in [false, true] {
        let alice = node(1);
        let bob = node(2);
        let relay = testing::relay(3, &[&alice, &bob]).await;
        let (listener, _revoke) = share(&bob, &alice).await;
        let (from, to) = if is_called { (&bob, &alice) } else { (&alice, &bob) };
        from.network.connect_relayed(to.key).await.unwrap();
        let before = relay.network.relay_stats().stranger_bytes;
        let stream = open(&alice, &bob, CallerKind::Participant).await.unwrap();
        exchange(stream, listener.accept().await.unwrap().0).await;
        assert!(relay.network.relay_stats().stranger_bytes > before + 2400);
    }
}

/// W4 refuses: a stranger, a guest, a port without a listener, and one stream more than the limit.
#[tokio::test]
async fn each_refusal_has_its_own_error() {
    let alice = node(1);
    let bob = node(2);
    let eve = node(3);
    let (listener, _revoke) = share(&bob, &alice).await;
    let refusal = async |from, caller| open(from, &bob, caller).await.err();
    assert_eq!(refusal(&eve, CallerKind::Participant).await, Some(ServiceError::NotAdmitted));
    assert_eq!(refusal(&alice, CallerKind::Guest).await, Some(ServiceError::OtherUser));
    let mut streams = Vec::new();
    for _ in 0..STREAMS_PER_SERVICE_MAX {
        let stream = open(&alice, &bob, CallerKind::Participant).await.unwrap();
        streams.push((stream, listener.accept().await.unwrap()));
    }
    assert_eq!(refusal(&alice, CallerKind::Participant).await, Some(ServiceError::Busy));
    drop((listener, streams));
    assert_eq!(refusal(&alice, CallerKind::Participant).await, Some(ServiceError::NotListening));
}

/// W6 accepts: a gateway's streams on several connections, which leave the streams of its own programs free.
#[tokio::test]
async fn a_gateway_has_connections_of_its_own() {
    djdns_os::open_files::allow_enough();
    let alice = node(1);
    let bob = node(2);
    let (listener, _revoke) = share(&bob, &alice).await;
    let gateway = CallerKind::Gateway(crate::GatewayVisitor::AnyMember);

    let mut streams = Vec::new();
    for _ in 0..SERVICE_GATEWAY_CONNECTIONS * SERVICE_STREAMS_MAX as usize {
        let stream = open(&alice, &bob, gateway).await.unwrap();
        streams.push((stream, listener.accept().await.unwrap().0));
    }
    assert_eq!(open(&alice, &bob, gateway).await.err(), Some(ServiceError::Busy));

    let own = open(&alice, &bob, CallerKind::Participant).await.unwrap();
    exchange(own, listener.accept().await.unwrap().0).await;
    let (first, service) = streams.swap_remove(0);
    exchange(first, service).await;
}

/// W4 refuses: the rest of a stream after its admission has ended. Both ends see an error.
#[tokio::test]
async fn a_revoked_stream_is_reset_at_both_ends() {
    let alice = node(1);
    let bob = node(2);
    let (listener, revoke) = share(&bob, &alice).await;
    let mut stream = open(&alice, &bob, CallerKind::Participant).await.unwrap();
    let (mut service, _) = listener.accept().await.unwrap();
    drop(revoke);
    let errors =
        [stream.read_u8().await, service.read_u8().await].map(|read| read.unwrap_err().kind());
    assert_eq!(errors, [std::io::ErrorKind::PermissionDenied, std::io::ErrorKind::ConnectionReset]);
}

/// W4 accepts: requests of peers and other streams, while the window of a stream is full.
#[tokio::test]
async fn a_stalled_stream_blocks_nothing_else() {
    let alice = node(1);
    let bob = node(2);
    let (listener, _revoke) = share(&bob, &alice).await;
    let mut stalled = open(&alice, &bob, CallerKind::Participant).await.unwrap();
    let _unread = listener.accept().await.unwrap();
    stalled.write_all(&vec![0; SERVICE_UPLOAD_WINDOW_BYTES as usize]).await.unwrap();
    assert_eq!(alice.ask(&bob.key, b"esync", 4).await.unwrap(), b"sync");
    let stream = open(&alice, &bob, CallerKind::Participant).await.unwrap();
    exchange(stream, listener.accept().await.unwrap().0).await;
}
