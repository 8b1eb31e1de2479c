//! DNS over TCP: answers out of order, stuck forwards, many connections, slow clients, and shutdown.
//!
//! Tests that wait for a deadline use tokio's paused clock, which jumps when nothing else can happen.

use std::assert_matches;
use std::{collections::HashSet, net::SocketAddr, sync::Arc, time::Duration};

use arc_swap::ArcSwap;
use djdns_dns::{
    answer::{Answer, Rcode},
    cookie::Cookies,
    limits::{DNS_TCP_CONNECTIONS_MAX, DNS_TCP_IDLE, DNS_TCP_IN_FLIGHT_MAX},
    listeners::{Listeners, RunningListeners},
    service::{LookupFuture, OutsideQuery, Resolver, Service},
    view::View,
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    sync::Semaphore,
};

use super::{fixtures, replay, sockets};

/// An upstream that answers once for each permit.
pub struct GatedUpstream(pub Arc<Semaphore>);

impl Resolver for GatedUpstream {
    fn resolve(&self, _: OutsideQuery) -> LookupFuture<'_> {
        Box::pin(async {
            self.0.acquire().await.unwrap().forget();
            Answer { rcode: Rcode::NXDOMAIN, ..Answer::default() }
        })
    }
}

struct Node {
    address: SocketAddr,
    serving: RunningListeners,
    /// A permit for each forwarded question that may be answered.
    permits: Arc<Semaphore>,
}

/// A node with one page, `ct.`, in which `www` is small and `many` is long.
fn start() -> Node {
    let lines: String =
        (0..4000).map(|i| format!("many 300 A 10.0.{}.{}\n", i / 250, i % 250)).collect();
    let view = View::new().with_anchor(&fixtures::name("ct."), fixtures::page_id("ct."));
    let view = fixtures::with_page(&view, "ct.", &(lines + "www 300 A 192.0.2.1\n"));
    let listeners = Listeners::bind(&["127.0.0.1:0".parse().unwrap()]).unwrap();
    let address = listeners.addresses()[0];
    let permits = Arc::new(Semaphore::new(0));
    let views = Arc::new(ArcSwap::from_pointee(view));
    let service = Service::new(views, Some(Arc::new(GatedUpstream(permits.clone()))))
        .with_cookies(Cookies::new([7; 16], || 1_700_000_000));
    let serving = listeners.serve(&service).unwrap();
    Node { address, serving, permits }
}

fn query(id: u16, name: &str) -> Vec<u8> {
    let mut query = fixtures::query(name, 1, None);
    query[..2].copy_from_slice(&id.to_be_bytes());
    query
}

async fn send(stream: &mut TcpStream, query: &[u8]) {
    let framed = [&(query.len() as u16).to_be_bytes()[..], query].concat();
    stream.write_all(&framed).await.unwrap();
}

/// The next answer; `None` when the connection has ended.
async fn receive(stream: &mut TcpStream) -> Option<Vec<u8>> {
    let len = stream.read_u16().await.ok()?;
    let mut answer = vec![0; usize::from(len)];
    stream.read_exact(&mut answer).await.ok()?;
    Some(answer)
}

fn id(answer: &[u8]) -> u16 {
    u16::from_be_bytes([answer[0], answer[1]])
}

#[tokio::test]
async fn answers_come_as_soon_as_they_are_ready() {
    let node = start();
    let mut tcp = TcpStream::connect(node.address).await.unwrap();
    send(&mut tcp, &query(1, "example.org.")).await;
    for i in 2..202 {
        send(&mut tcp, &query(i, "www.ct.")).await;
    }
    for i in 2..202 {
        let answer = receive(&mut tcp).await.unwrap();
        assert_eq!((id(&answer), answer[7]), (i, 1), "page names in their order, while 1 is stuck");
    }
    node.permits.add_permits(1);
    assert_eq!(id(&receive(&mut tcp).await.unwrap()), 1);
    node.serving.shutdown().await;
}

#[tokio::test]
async fn stuck_forwards_on_a_connection_delay_no_page_name() {
    let node = start();
    let mut greedy = TcpStream::connect(node.address).await.unwrap();
    let asked = DNS_TCP_IN_FLIGHT_MAX as u16 + 50;
    for i in 0..asked {
        send(&mut greedy, &query(i, "example.org.")).await;
    }
    send(&mut greedy, &query(asked, "www.ct.")).await;
    let mut other = TcpStream::connect(node.address).await.unwrap();
    send(&mut other, &query(9, "www.ct.")).await;
    assert_eq!(id(&receive(&mut other).await.unwrap()), 9);
    let mut ids = HashSet::new();
    for _ in 0..50 {
        let answer = receive(&mut greedy).await.unwrap();
        assert_eq!(answer[3] & 15, 2, "SERVFAIL for what has no room to wait");
        ids.insert(id(&answer));
    }
    assert_eq!(id(&receive(&mut greedy).await.unwrap()), asked, "while others are stuck");
    node.permits.add_permits(DNS_TCP_IN_FLIGHT_MAX);
    for _ in 0..DNS_TCP_IN_FLIGHT_MAX {
        ids.insert(id(&receive(&mut greedy).await.unwrap()));
    }
    assert_eq!(ids.len(), usize::from(asked));
    node.serving.shutdown().await;
}

/// Over the limit on connections the oldest silent ones are closed.
async fn crowd(connections: usize) {
    #[cfg(unix)]
    allow_open_files(connections + 2 * DNS_TCP_CONNECTIONS_MAX.min(connections) + 500);

    let node = start();
    let mut silent = Vec::new();
    for _ in 0..connections {
        silent.push(TcpStream::connect(node.address).await.unwrap());
    }
    let mut tcp = TcpStream::connect(node.address).await.unwrap();
    send(&mut tcp, &query(5, "www.ct.")).await;
    assert_eq!(id(&receive(&mut tcp).await.unwrap()), 5);
    let newest = silent.last_mut().unwrap();
    send(newest, &query(6, "www.ct.")).await;
    assert_eq!(id(&receive(newest).await.unwrap()), 6);
    if connections > DNS_TCP_CONNECTIONS_MAX {
        assert_eq!(receive(&mut silent[0]).await, None, "the one that is silent longest has left");
    }
    node.serving.shutdown().await;
}

/// Both ends of each connection belong to this process, and macOS allows only 256 files by default.
#[cfg(unix)]
fn allow_open_files(count: usize) {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    if current.is_some_and(|allowed| allowed < count as u64) {
        setrlimit(Resource::Nofile, Rlimit { current: Some(count as u64), maximum })
            .unwrap_or_else(|_| panic!("this test opens {count} files: raise `ulimit -Hn`"));
    }
}

/// Ten times the limit.
#[cfg(target_os = "linux")]
#[tokio::test]
#[ignore = "opens 12,000 files: tests/run heavy"]
async fn ten_thousand_silent_connections_do_not_matter() {
    crowd(10_000).await;
}

#[tokio::test]
async fn three_hundred_silent_connections_do_not_matter() {
    crowd(300).await;
}

#[tokio::test(start_paused = true)]
async fn silent_and_unfinished_clients_are_disconnected() {
    let node = start();
    let mut silent = TcpStream::connect(node.address).await.unwrap();
    assert!(receive(&mut silent).await.is_none());
    let mut slow = TcpStream::connect(node.address).await.unwrap();
    let framed = [&[0, 29][..], &query(1, "www.ct.")].concat();
    let mut written = 0;
    let ended = loop {
        let mut byte = [0];
        tokio::select! {
            read = slow.read(&mut byte) => break read,
            () = tokio::time::sleep(Duration::from_secs(1)) => {
                let _ = slow.write_all(&framed[written..=written]).await;
                written += 1;
            }
        }
    };
    assert_matches!(ended, Ok(0) | Err(_), "a byte a second is too slow");
    assert!((4..7).contains(&written), "{written}");
    node.serving.shutdown().await;
}

/// Waits for a client's work to end, for at most an hour of the paused clock.
///
/// That clock also jumps while the kernel has yet to deliver a packet, so the kernel gets real time after each minute.
pub async fn until_disconnected(client: impl Future<Output = ()>) {
    let mut client = std::pin::pin!(client);
    for _ in 0..60 {
        if tokio::time::timeout(Duration::from_secs(60), &mut client).await.is_ok() {
            return;
        }
        djdns_os::clock::pause(Duration::from_millis(50));
    }
    panic!("the server keeps the connection");
}

#[tokio::test(start_paused = true)]
async fn a_client_that_does_not_read_is_disconnected() {
    let node = start();
    let mut tcp = TcpStream::connect(node.address).await.unwrap();
    let framed = [&[0, 25][..], &query(1, "many.ct.")].concat();
    assert_eq!(framed.len(), 2 + 12 + 9 + 4, "the length is right");
    // Until the server reads no more, and then until the connection is gone.
    until_disconnected(async { while tcp.write_all(&framed).await.is_ok() {} }).await;
    node.serving.shutdown().await;
}

#[tokio::test]
async fn tcp_answers_have_keepalive_and_cookie() {
    let node = start();
    let mut tcp = TcpStream::connect(node.address).await.unwrap();
    let mut asked = fixtures::query("www.ct.", 1, Some(1232));
    let options = [0, 11, 0, 0, 0, 10, 0, 8, 1, 2, 3, 4, 5, 6, 7, 8];
    *asked.last_mut().unwrap() = options.len() as u8;
    asked.extend_from_slice(&options);
    let keepalive =
        [&[0, 11, 0, 2][..], &(DNS_TCP_IDLE.as_secs() as u16 * 10).to_be_bytes()].concat();
    send(&mut tcp, &asked).await;
    let answer = receive(&mut tcp).await.unwrap();
    assert!(answer.ends_with(&keepalive), "{answer:02x?}");
    let cookie = [0, 10, 0, 24, 1, 2, 3, 4, 5, 6, 7, 8, 1, 0, 0, 0];
    assert!(answer.windows(cookie.len()).any(|bytes| bytes == cookie), "{answer:02x?}");
    node.serving.shutdown().await;
}

#[tokio::test]
async fn answers_in_flight_are_sent_when_either_side_ends() {
    let node = start();
    let mut half = TcpStream::connect(node.address).await.unwrap();
    send(&mut half, &query(1, "example.org.")).await;
    half.shutdown().await.unwrap();
    let mut whole = TcpStream::connect(node.address).await.unwrap();
    send(&mut whole, &query(2, "example.org.")).await;
    send(&mut whole, &query(3, "www.ct.")).await;
    assert_eq!(id(&receive(&mut whole).await.unwrap()), 3);
    let stopped = tokio::spawn(node.serving.shutdown());
    // The listener is closed; answers in flight still come.
    while TcpStream::connect(node.address).await.is_ok() {
        tokio::task::yield_now().await;
    }
    node.permits.add_permits(2);
    assert_eq!(id(&receive(&mut half).await.unwrap()), 1);
    assert_eq!(id(&receive(&mut whole).await.unwrap()), 2);
    assert_eq!(receive(&mut whole).await, None);
    stopped.await.unwrap();
}

/// In real time: UDP is answered by threads without tokio's clock.
#[tokio::test]
async fn shutdown_waits_a_second_for_stuck_answers() {
    let node = start();
    let mut tcp = TcpStream::connect(node.address).await.unwrap();
    send(&mut tcp, &query(1, "example.org.")).await;
    send(&mut tcp, &query(2, "www.ct.")).await;
    assert_eq!(id(&receive(&mut tcp).await.unwrap()), 2);
    let mut silent = TcpStream::connect(node.address).await.unwrap();
    let udp = sockets::udp_client(node.address).await;
    udp.send(&fixtures::query("example.org.", 1, Some(1232))).await.unwrap();
    // This query is answered behind the stuck one, which is in flight then.
    assert_eq!(sockets::over_udp(&udp, &query(3, "www.ct.")).await[1], 3);
    node.serving.shutdown().await;
    let answer = receive(&mut tcp).await.unwrap();
    assert_eq!((id(&answer), answer[3] & 15), (1, 2), "SERVFAIL");
    assert_eq!(receive(&mut tcp).await, None);
    assert_eq!(receive(&mut silent).await, None);
    let mut answer = [0; 1500];
    let len = udp.try_recv(&mut answer).expect("it was sent before the end");
    let expect = ["SERVFAIL rd ra edns", "ede 14 the server is shutting down"];
    assert_eq!(replay::render(&answer[..len]), expect);
}
