//! Real sockets: every replay file over UDP and TCP, and through hickory's UDP server with the same handler.

use std::assert_matches;
use std::{net::SocketAddr, sync::Arc, time::Duration};

use arc_swap::ArcSwap;
use djdns_dns::{
    access::Access,
    bind::is_present,
    face::Face,
    listeners::{ListenError, Listeners, RunningListeners},
    service::Service,
    view::View,
};
use djdns_page::record::RecordType;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpStream, UdpSocket},
    time::timeout,
};

use super::replay::{self, Replay, render};

const PATIENCE: Duration = Duration::from_secs(10);

struct Node {
    views: Arc<ArcSwap<View>>,
    address: SocketAddr,
    serving: RunningListeners,
}

fn start() -> Node {
    let listeners = Listeners::bind(&["127.0.0.1:0".parse().unwrap()]).unwrap();
    let address = listeners.addresses()[0];
    let views = Arc::new(ArcSwap::from_pointee(View::new()));
    let serving = listeners.serve(&Service::new(views.clone(), None)).unwrap();
    Node { views, address, serving }
}

pub async fn over_udp(socket: &UdpSocket, query: &[u8]) -> Vec<u8> {
    socket.send(query).await.unwrap();
    let mut buffer = vec![0; 65535];
    let len = timeout(PATIENCE, socket.recv(&mut buffer)).await.expect("an answer").unwrap();
    buffer.truncate(len);
    buffer
}

pub async fn udp_client(address: SocketAddr) -> UdpSocket {
    let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    socket.connect(address).await.unwrap();
    socket
}

pub async fn over_tcp(stream: &mut TcpStream, query: &[u8]) -> Vec<u8> {
    let framed = [&(query.len() as u16).to_be_bytes()[..], query].concat();
    stream.write_all(&framed).await.unwrap();
    read_answer(stream).await
}

async fn read_answer(stream: &mut TcpStream) -> Vec<u8> {
    let len = timeout(PATIENCE, stream.read_u16()).await.expect("an answer").unwrap();
    let mut answer = vec![0; usize::from(len)];
    timeout(PATIENCE, stream.read_exact(&mut answer)).await.expect("the rest").unwrap();
    answer
}

fn files() -> [Replay; 5] {
    [crate::ANSWERS, crate::CUTS, crate::ANCHORS, crate::SPECIAL, crate::COLLISIONS]
        .map(replay::read)
}

#[tokio::test]
async fn replays_get_the_same_answers_over_udp_and_tcp() {
    let node = start();
    let udp = udp_client(node.address).await;
    let mut tcp = TcpStream::connect(node.address).await.unwrap();
    for file in files() {
        node.views.store(Arc::new(file.view));
        for ask in file.asks {
            let answer = over_udp(&udp, &ask.bytes).await;
            assert_eq!(render(&answer), ask.expect, "udp, line {}", ask.line);
            let answer = over_tcp(&mut tcp, &ask.bytes).await;
            assert_eq!(render(&answer), ask.expect, "tcp, line {}", ask.line);
            let end = replay::question_end(&ask.bytes);
            assert_eq!(answer[12..end], ask.bytes[12..end], "tcp, the question's spelling");
        }
    }
    node.serving.shutdown().await;
}

#[tokio::test]
async fn hickorys_udp_server_gives_the_same_answers() {
    let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let udp = udp_client(socket.local_addr().unwrap()).await;
    let views = Arc::new(ArcSwap::from_pointee(View::new()));
    let mut server = hickory_server::Server::new(Face::new(Service::new(views.clone(), None)));
    server.register_socket(socket);
    for file in files() {
        views.store(Arc::new(file.view));
        for ask in file.asks {
            let answer = over_udp(&udp, &ask.bytes).await;
            // hickory writes owner names in lower case.
            let said = |lines: &[String]| lines.join("\n").to_lowercase();
            assert_eq!(said(&render(&answer)), said(&ask.expect), "line {}", ask.line);
        }
    }
    server.shutdown_gracefully().await.unwrap();
}

#[tokio::test]
async fn a_link_is_not_served() {
    let node = start();
    node.views.store(Arc::new(replay::read(crate::CUTS).view));
    let query = super::fixtures::query("ff.ct.", RecordType::PAGE.0, Some(1232));
    let answer = over_udp(&udp_client(node.address).await, &query).await;
    assert_eq!(render(&answer)[1..], ["ede 18 page ids are not served over DNS"]);
    node.serving.shutdown().await;
}

#[tokio::test]
async fn an_answer_truncated_over_udp_is_whole_over_tcp() {
    let node = start();
    let lines: String = (0..200).map(|i| format!("many 300 A 10.0.0.{i}\n")).collect();
    let anchored =
        View::new().with_anchor(&super::fixtures::name("ct."), super::fixtures::page_id("ct."));
    node.views.store(Arc::new(super::fixtures::with_page(&anchored, "ct.", &lines)));
    let query = super::fixtures::query("many.ct.", 1, Some(1232));
    let answer = over_udp(&udp_client(node.address).await, &query).await;
    let said = render(&answer);
    assert_eq!((said[0].as_str(), said.len()), ("NOERROR aa tc rd edns", 75));
    let mut tcp = TcpStream::connect(node.address).await.unwrap();
    assert_eq!(render(&over_tcp(&mut tcp, &query).await).len(), 201);
    node.serving.shutdown().await;
}

#[tokio::test]
async fn pipelined_tcp_queries_are_all_answered() {
    let node = start();
    let mut tcp = TcpStream::connect(node.address).await.unwrap();
    let mut breath = Vec::new();
    for i in 0..20u16 {
        let mut query = super::fixtures::query("localhost.", 1, None);
        query[..2].copy_from_slice(&i.to_be_bytes());
        breath.extend_from_slice(&(query.len() as u16).to_be_bytes());
        breath.extend_from_slice(&query);
    }
    tcp.write_all(&breath).await.unwrap();
    for i in 0..20u16 {
        assert_eq!(read_answer(&mut tcp).await[..2], i.to_be_bytes());
    }
    node.serving.shutdown().await;
}

#[tokio::test]
async fn malformed_datagrams_do_not_stop_the_listener() {
    let node = start();
    let udp = udp_client(node.address).await;
    let good = super::fixtures::query("localhost.", 1, None);
    for (expect, bytes) in crate::malformed() {
        udp.send(&bytes).await.unwrap();
        if expect != "silence" {
            let mut buffer = [0; 512];
            let len = timeout(PATIENCE, udp.recv(&mut buffer)).await.expect("an answer").unwrap();
            assert_eq!(crate::outcome(Some(&buffer[..len])), expect, "{bytes:02x?}");
        }
        // The next answer is for this query: the one before was ignored.
        assert_eq!(over_udp(&udp, &good).await[3] & 15, 0, "{bytes:02x?}");
    }
    node.serving.shutdown().await;
}

#[tokio::test]
async fn malformed_tcp_messages_do_not_stop_the_listener() {
    let node = start();
    let good = super::fixtures::query("localhost.", 1, None);
    for (expect, bytes) in crate::malformed() {
        let mut tcp = TcpStream::connect(node.address).await.unwrap();
        if expect != "silence" {
            let answer = over_tcp(&mut tcp, &bytes).await;
            assert_eq!(crate::outcome(Some(&answer)), expect, "{bytes:02x?}");
        } else {
            let framed = [&(bytes.len() as u16).to_be_bytes()[..], &bytes].concat();
            tcp.write_all(&framed).await.unwrap();
        }
        assert_eq!(over_tcp(&mut tcp, &good).await[3] & 15, 0, "{bytes:02x?}");
    }
    node.serving.shutdown().await;
}

#[tokio::test]
async fn an_address_given_twice_is_refused() {
    let node = start();
    let error = Listeners::bind(&[node.address]).unwrap_err();
    assert_matches!(error, ListenError::Twice { .. }, "{error}");
    let address = node.address;
    node.serving.shutdown().await;
    assert!(Listeners::bind(&[address]).is_ok());
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn sockets_that_share_an_address_all_answer() {
    let any: SocketAddr = "127.0.0.1:0".parse().unwrap();
    let bind = |address: SocketAddr| {
        let socket = socket2::Socket::new(socket2::Domain::IPV4, socket2::Type::DGRAM, None);
        let socket = socket.unwrap();
        socket.set_reuse_port(true).unwrap();
        socket.bind(&address.into()).unwrap();
        std::net::UdpSocket::from(socket)
    };
    let first = bind(any);
    let address = first.local_addr().unwrap();
    let listeners = Listeners::passed(vec![first, bind(address), bind(address)], Vec::new());
    assert_eq!(listeners.addresses(), [address]);
    let view = Arc::new(ArcSwap::from_pointee(View::new()));
    let serving = listeners.serve(&Service::new(view, None)).unwrap();
    // The system gives each client to one of them.
    for n in 0..48 {
        let client = UdpSocket::bind(any).await.unwrap();
        client.connect(address).await.unwrap();
        client.send(&super::fixtures::query("localhost.", n, None)).await.unwrap();
        let mut answer = [0; 512];
        timeout(PATIENCE, client.recv(&mut answer)).await.expect("an answer").unwrap();
    }
    serving.shutdown().await;
}

#[test]
fn an_address_that_is_not_there_may_come_later() {
    let address: SocketAddr = "192.0.2.1:0".parse().unwrap();
    let bound = Listeners::bind(&[address]);
    // Only Linux can bind it.
    if cfg!(all(target_os = "linux", not(feature = "portable"))) {
        assert_eq!(bound.unwrap().addresses()[0].ip(), address.ip());
    } else {
        assert_matches!(bound, Err(ListenError::NoSuchAddress(_)));
    }
    assert!(!is_present(address.ip()));
    for there in ["127.0.0.1", "0.0.0.0"] {
        assert!(is_present(there.parse().unwrap()), "{there}");
    }
}

#[test]
fn a_public_address_needs_an_access_list() {
    let no_client = Access::default();
    let some = Access::new(vec!["192.0.2.0/24".parse().unwrap()]);
    let check = |address: &str, access: &Access, expect: bool| {
        let bound = Listeners::bind(&[address.parse().unwrap()]).unwrap();
        assert_eq!(access.check(&bound.doors()).is_ok(), expect, "{address}");
        let udp = std::net::UdpSocket::bind(address).unwrap();
        let passed = Listeners::passed(vec![udp], Vec::new());
        assert_eq!(access.check(&passed.doors()).is_ok(), expect, "{address} by UDP");
        let tcp = std::net::TcpListener::bind(address).unwrap();
        let passed = Listeners::passed(Vec::new(), vec![tcp]);
        assert_eq!(access.check(&passed.doors()).is_ok(), expect, "{address} by TCP");
    };
    check("127.0.0.1:0", &no_client, true);
    #[cfg(not(target_os = "macos"))]
    check("127.0.0.9:0", &no_client, true);
    check("0.0.0.0:0", &no_client, false);
    check("0.0.0.0:0", &some, true);
    let bound = Listeners::bind(&["0.0.0.0:0".parse().unwrap()]).unwrap();
    let error = no_client.check(&bound.doors()).unwrap_err().to_string();
    assert!(error.contains("can be reached from other machines"), "{error}");
    assert!(error.contains("allow = ["), "{error}");
}
