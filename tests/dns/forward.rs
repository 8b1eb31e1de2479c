//! Names outside the pages, with upstream resolvers that answer, are slow, forge answers, or are silent.

use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicU64, AtomicUsize, Ordering},
    },
    time::Duration,
};

use arc_swap::ArcSwap;
use djdns_dns::{
    forward::{Ambient, Forward, Rules},
    limits::FORWARD_DEADLINE,
    listeners::{Listeners, RunningListeners},
    local::LocalNamesBuilder,
    options::Client,
    query_observer::QueryObserver,
    service::{Reply, Service},
    upstream::Upstreams,
    view::View,
    wire::Transport,
};
use djdns_os::{clock, random};
use hickory_proto::{
    op::{Message, ResponseCode},
    rr::RecordType,
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, UdpSocket},
    time::timeout,
};

use super::{
    fixtures::{name, page_id, with_page},
    genreport::Server,
};

/// The response of a scripted upstream to a query: any number of datagrams, or one TCP message.
pub type Script = Arc<dyn Fn(&[u8], bool) -> Vec<Vec<u8>> + Send + Sync>;

pub struct Upstream {
    pub address: SocketAddr,
    pub asked: Arc<AtomicUsize>,
}

/// Sockets of both transports at one port. The system chooses it for one transport; it may be taken for the
/// other.
pub async fn both_sockets() -> (TcpListener, UdpSocket, SocketAddr) {
    loop {
        let tcp = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = tcp.local_addr().unwrap();
        if let Ok(udp) = UdpSocket::bind(address).await {
            return (tcp, udp, address);
        }
    }
}

pub async fn upstream(script: Script) -> Upstream {
    let (tcp, udp, address) = both_sockets().await;
    let asked = Arc::new(AtomicUsize::new(0));
    let (count, over_udp) = (asked.clone(), script.clone());
    tokio::spawn(async move {
        let mut buffer = [0; 1024];
        while let Ok((len, from)) = udp.recv_from(&mut buffer).await {
            if is_ping(&buffer[..len]) {
                continue;
            }
            count.fetch_add(1, Ordering::SeqCst);
            for response in over_udp(&buffer[..len], false) {
                udp.send_to(&response, from).await.unwrap();
            }
        }
    });
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = tcp.accept().await {
            let len = stream.read_u16().await.unwrap();
            let mut query = vec![0; usize::from(len)];
            stream.read_exact(&mut query).await.unwrap();
            for response in script(&query, true) {
                stream.write_u16(response.len() as u16).await.unwrap();
                stream.write_all(&response).await.unwrap();
            }
        }
    });
    Upstream { address, asked }
}

/// Whether a query only asks if the link works. When that is sent depends on the machine's load.
pub fn is_ping(query: &[u8]) -> bool {
    question(query).to_ascii_lowercase().starts_with(b"\x09localhost\0")
}

/// The question section of a query with one question.
pub fn question(query: &[u8]) -> &[u8] {
    let mut end = 12;
    while query[end] != 0 {
        end += 1 + usize::from(query[end]);
    }
    &query[12..end + 5]
}

/// A response with one address and this TTL; `change` alters it.
pub fn address(query: &[u8], last: u8, ttl: u8, change: impl Fn(&mut Vec<u8>)) -> Vec<u8> {
    let head = [query[0], query[1], 0x81, 0xa0, 0, 1, 0, 1, 0, 0, 0, 0];
    let record = [0xc0, 0x0c, 0, 1, 0, 1, 0, 0, 0, ttl, 0, 4, 192, 0, 2, last];
    let mut response = [&head[..], question(query), &record].concat();
    change(&mut response);
    response
}

fn helpful(last: u8, ttl: u8) -> Script {
    Arc::new(move |query, _| vec![address(query, last, ttl, |_| {})])
}

fn silent() -> Script {
    Arc::new(|_, _| vec![])
}

pub struct Resolver {
    pub address: SocketAddr,
    pub forward: Forward,
    views: Arc<ArcSwap<View>>,
    _serving: RunningListeners,
}

fn resolver(upstreams: &[&Upstream]) -> Resolver {
    resolver_beside(upstreams, View::new())
}

pub fn resolver_beside(upstreams: &[&Upstream], view: View) -> Resolver {
    let plain = |upstream: &&Upstream| upstream.address.to_string().parse().unwrap();
    let upstreams = Upstreams::new(upstreams.iter().map(plain).collect(), Vec::new());
    resolver_by(Rules { upstreams, ..Rules::default() }, view)
}

pub fn resolver_by(rules: Rules, view: View) -> Resolver {
    let ambient = Ambient { now: clock::ticks, random: random::words };
    let forward = Forward::new(rules, ambient);
    let views = Arc::new(ArcSwap::from_pointee(view));
    let service = Service::new(views.clone(), Some(Arc::new(forward.clone())))
        .with_witness(QueryObserver::new(clock::microseconds));
    let listeners = Listeners::bind(&["127.0.0.1:0".parse().unwrap()]).unwrap();
    let address = listeners.addresses()[0];
    let serving = listeners.serve(&service).unwrap();
    Resolver { address, forward, views, _serving: serving }
}

/// RD, AD, no EDNS.
pub fn query(name: &str, id: u16) -> Vec<u8> {
    let labels =
        name.split('.').flat_map(|label| [&[label.len() as u8], label.as_bytes()].concat());
    let head = [(id >> 8) as u8, id as u8, 1, 0x20, 0, 1, 0, 0, 0, 0, 0, 0];
    [&head[..], &labels.collect::<Vec<u8>>(), &[0, 0, 1, 0, 1]].concat()
}

impl Resolver {
    /// Gives these names the address 192.0.2.99, and no others.
    fn set_hosts(&self, hosts: &[&str]) {
        let mut names = LocalNamesBuilder::default();
        for host in hosts {
            names.add_host(&name(host), [192, 0, 2, 99].into(), true);
        }
        let names = Arc::new(names.finish());
        self.views.rcu(|view| view.with_local(&|local| local.set_names(names.clone())));
    }

    pub async fn client(&self) -> UdpSocket {
        let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        socket.connect(self.address).await.unwrap();
        socket
    }

    /// The response code, and the addresses with their TTLs.
    pub async fn ask(&self, name: &str) -> (ResponseCode, Vec<String>) {
        let socket = self.client().await;
        socket.send(&query(name, 7)).await.unwrap();
        let mut buffer = [0; 2048];
        let time_limit = FORWARD_DEADLINE + Duration::from_millis(200);
        let len = timeout(time_limit, socket.recv(&mut buffer)).await.expect("in time").unwrap();
        let message = Message::from_vec(&buffer[..len]).unwrap();
        assert_eq!(message.metadata.id, 7);
        assert!(message.metadata.recursion_available);
        let rows = message.answers.iter().map(|row| format!("{} {}", row.ttl, row.data));
        (message.metadata.response_code, rows.collect())
    }
}

pub fn found(rows: &[&str]) -> (ResponseCode, Vec<String>) {
    (ResponseCode::NoError, rows.iter().map(|row| (*row).to_owned()).collect())
}

pub fn nothing() -> (ResponseCode, Vec<String>) {
    (ResponseCode::ServFail, vec![])
}

#[tokio::test]
async fn forwarded_names_are_asked_once_and_cached() {
    let upstream = upstream(helpful(1, 60)).await;
    let resolver = resolver(&[&upstream]);
    for _ in 0..3 {
        assert_eq!(resolver.ask("www.example").await.1.len(), 1);
    }
    assert_eq!(upstream.asked.load(Ordering::SeqCst), 1);
    assert_eq!(resolver.forward.counters().hits.load(Ordering::SeqCst), 2);
    assert_eq!(resolver.ask("WWW.example").await, found(&["60 192.0.2.1"]));
}

/// Within a second the same answer is sent again without building it again. It is counted and replaced like
/// any other.
#[tokio::test]
#[ignore = "measures time: tests/run timed"]
async fn repeated_answers_are_counted_aged_and_replaced() {
    let upstream = upstream(helpful(1, 60)).await;
    let resolver = resolver(&[&upstream]);
    let began = clock::ticks();
    let rows = |ttl: u64| [format!("{ttl} 192.0.2.1")];
    loop {
        let (_, answer) = resolver.ask("wWw.example").await;
        let age = (clock::ticks() - began) / 1000;
        let fits = (age.saturating_sub(1)..=age).any(|age| answer == rows(60 - age));
        assert!(fits, "{answer:?} after {age} s");
        if age >= 2 {
            break;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    assert_eq!(upstream.asked.load(Ordering::SeqCst), 1);
    assert!(resolver.forward.counters().hits.load(Ordering::SeqCst) > 50);
    resolver.set_hosts(&["www.example."]);
    assert_eq!(resolver.ask("www.example").await, found(&["10 192.0.2.99"]));
}

/// No task is started for it, and it does not wait for other questions.
#[tokio::test]
async fn cached_names_are_answered_at_once() {
    let upstream = upstream(helpful(1, 60)).await;
    let resolver = resolver(&[&upstream]);
    let views = Arc::new(ArcSwap::from_pointee(View::new()));
    let service = Service::new(views, Some(Arc::new(resolver.forward.clone())));
    let client = Client { address: resolver.address.ip(), transport: Transport::Udp };
    let query = query("www.example", 7);
    assert_eq!(service.reply(&query, client), Reply::Later);
    let later = service.outside(&query, client).await;
    assert_eq!(service.reply(&query, client), Reply::Now(later));
    assert_eq!(upstream.asked.load(Ordering::SeqCst), 1);
}

#[tokio::test]
async fn equal_questions_share_one_query() {
    let held = Arc::new(std::sync::Mutex::new(Vec::new()));
    let keep = held.clone();
    let upstream = upstream(Arc::new(move |query: &[u8], _| {
        let mut held = keep.lock().unwrap();
        held.push(query.to_vec());
        // The first datagram counts as lost; the second is answered.
        if held.len() < 2 { vec![] } else { vec![address(query, 5, 60, |_| {})] }
    }))
    .await;
    let resolver = Arc::new(resolver(&[&upstream]));
    let mut asking = tokio::task::JoinSet::new();
    for _ in 0..20 {
        let resolver = resolver.clone();
        asking.spawn(async move { resolver.ask("www.example").await });
    }
    while let Some(answer) = asking.join_next().await {
        assert_eq!(answer.unwrap(), found(&["60 192.0.2.5"]));
    }
    assert_eq!(held.lock().unwrap().len(), 2);
}

#[tokio::test]
async fn a_silent_upstream_is_skipped() {
    let (silent, helpful) = (upstream(silent()).await, upstream(helpful(2, 60)).await);
    let resolver = resolver(&[&silent, &helpful]);
    assert_eq!(resolver.ask("one.example").await, found(&["60 192.0.2.2"]));
    assert_eq!(resolver.forward.upstreams()[1].failures, 0);
    let asked = silent.asked.load(Ordering::SeqCst);
    assert_eq!(resolver.ask("two.example").await, found(&["60 192.0.2.2"]));
    assert_eq!(silent.asked.load(Ordering::SeqCst), asked, "the faster one is asked first");
}

type Change = fn(&mut Vec<u8>);

/// What a forged response differs in. With a letter changed it is still valid over TCP.
const LIES: [(&str, Change); 7] = [
    ("another letter", |response| response[14] ^= 0x20),
    ("another id", |response| response[1] ^= 1),
    ("no response", |response| response[2] = 0x01),
    ("another question", |response| response[13] ^= 3),
    ("garbage", |response| response.truncate(20)),
    ("another owner", |response| {
        let end = response.len() - 16;
        response.splice(end..end + 2, *b"\x04bank\0");
    }),
    ("a referral", |response| {
        // The record is an NS in the authority section.
        (response[7], response[9]) = (0, 1);
        let end = response.len();
        response[end - 13] = 2;
        response[end - 5..end - 2].copy_from_slice(&[2, 0xc0, 12]);
        response.truncate(end - 2);
    }),
];

#[tokio::test]
async fn forged_answers_are_ignored() {
    for (what, change) in LIES {
        // A forged response, and the true one right behind it. Over TCP only the true one.
        let upstream = upstream(Arc::new(move |query: &[u8], tcp| {
            let truth = address(query, 1, 60, |_| {});
            let lie = address(query, 66, 60, change);
            if tcp { vec![truth] } else { vec![lie, truth] }
        }))
        .await;
        let resolver = resolver(&[&upstream]);
        let expect = if what == "a referral" { nothing() } else { found(&["60 192.0.2.1"]) };
        assert_eq!(resolver.ask("www.example").await, expect, "{what}");
    }
}

#[tokio::test]
async fn forged_answers_over_tcp_are_ignored() {
    for (what, change) in &LIES[1..] {
        let upstream = upstream(Arc::new(move |query: &[u8], tcp| {
            vec![address(query, 66, 60, |response| match tcp {
                true => change(response),
                false => response[2] |= 0x02,
            })]
        }))
        .await;
        assert_eq!(resolver(&[&upstream]).ask("www.example").await, nothing(), "{what}");
    }
}

/// An attacker that guesses everything but sees no query sends from another port.
#[tokio::test]
async fn answers_from_another_port_are_ignored() {
    let upstream = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let address_of_upstream = upstream.local_addr().unwrap();
    let liar = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let answering = tokio::spawn(async move {
        let mut buffer = [0; 1024];
        let (len, from) = upstream.recv_from(&mut buffer).await.unwrap();
        liar.send_to(&address(&buffer[..len], 66, 60, |_| {}), from).await.unwrap();
        upstream.send_to(&address(&buffer[..len], 1, 60, |_| {}), from).await.unwrap();
    });
    let named = vec![address_of_upstream.to_string().parse().unwrap()];
    let rules = Rules { upstreams: Upstreams::new(named, Vec::new()), ..Rules::default() };
    let resolver = resolver_by(rules, View::new());
    assert_eq!(resolver.ask("www.example").await, found(&["60 192.0.2.1"]));
    answering.await.unwrap();
}

#[tokio::test]
async fn truncated_answers_are_asked_again_over_tcp() {
    let upstream = upstream(Arc::new(|query: &[u8], tcp| {
        vec![address(query, 9, 60, |response| {
            if !tcp {
                response[2] |= 0x02;
            }
        })]
    }))
    .await;
    assert_eq!(resolver(&[&upstream]).ask("big.example").await, found(&["60 192.0.2.9"]));
}

#[tokio::test]
async fn without_upstream_old_answers_are_served_as_stale() {
    let gone = Arc::new(std::sync::atomic::AtomicBool::new(false));
    let is_gone = gone.clone();
    let upstream = upstream(Arc::new(move |query: &[u8], _| {
        if is_gone.load(Ordering::SeqCst) { vec![] } else { vec![address(query, 1, 1, |_| {})] }
    }))
    .await;
    let resolver = resolver(&[&upstream]);
    assert_eq!(resolver.ask("www.example").await, found(&["1 192.0.2.1"]));
    gone.store(true, Ordering::SeqCst);
    // The answer lasts a second. A name without an answer fails meanwhile, and takes longer.
    assert_eq!(resolver.ask("other.example").await, nothing());
    assert_eq!(resolver.ask("www.example").await, found(&["30 192.0.2.1"]));
    assert_eq!(resolver.forward.counters().stale.load(Ordering::SeqCst), 1);

    // Silence is not cached, so the name resolves as soon as the upstream is back.
    gone.store(false, Ordering::SeqCst);
    assert_eq!(resolver.ask("other.example").await, found(&["1 192.0.2.1"]));
}

#[tokio::test]
async fn an_alias_that_leaves_the_pages_is_followed() {
    let upstream = upstream(helpful(3, 60)).await;
    let view = with_page(&View::new(), "ct.", "blog.ct. 300 CNAME www.example.")
        .with_anchor(&name("ct."), page_id("ct."));
    let resolver = resolver_beside(&[&upstream], view);
    let rows = ["300 www.example.", "60 192.0.2.3"];
    assert_eq!(resolver.ask("blog.ct").await, found(&rows));
    // A name that its page denies is not forwarded.
    let asked = upstream.asked.load(Ordering::SeqCst);
    assert_eq!(resolver.ask("none.ct").await, (ResponseCode::NXDomain, vec![]));
    assert_eq!(upstream.asked.load(Ordering::SeqCst), asked);
}

/// A scripted upstream that answers everything after this time.
async fn slow_upstream(wait: Duration) -> SocketAddr {
    let udp = Arc::new(UdpSocket::bind("127.0.0.1:0").await.unwrap());
    let address_of_upstream = udp.local_addr().unwrap();
    tokio::spawn(async move {
        let mut buffer = [0; 1024];
        while let Ok((len, from)) = udp.recv_from(&mut buffer).await {
            let (udp, answer) = (udp.clone(), address(&buffer[..len], 4, 60, |_| {}));
            tokio::spawn(async move {
                tokio::time::sleep(wait).await;
                let _ = udp.send_to(&answer, from).await;
            });
        }
    });
    address_of_upstream
}

#[tokio::test]
#[ignore = "measures time: tests/run timed"]
async fn a_late_answer_is_used_cached_and_counted() {
    let slow = slow_upstream(Duration::from_millis(2000)).await;
    let upstreams = Upstreams::new(vec![slow.to_string().parse().unwrap()], Vec::new());
    let resolver = resolver_by(Rules { upstreams, ..Rules::default() }, View::new());
    assert_eq!(resolver.ask("www.example").await, found(&["60 192.0.2.4"]));
    let server = &resolver.forward.upstreams()[0];
    assert_eq!(server.trouble(), None);
    assert!(server.round_trip.is_some_and(|took| took >= Duration::from_millis(1900)));
    assert_eq!(resolver.ask("www.example").await.1.len(), 1);
    assert_eq!(resolver.forward.counters().hits.load(Ordering::SeqCst), 1);
}

#[tokio::test]
#[ignore = "measures time: tests/run timed"]
async fn a_failed_refresh_is_not_repeated_at_once() {
    static NOW: AtomicU64 = AtomicU64::new(1_000_000);
    let fails = Arc::new(std::sync::atomic::AtomicBool::new(false));
    let is_failing = fails.clone();
    let upstream = upstream(Arc::new(move |query: &[u8], _| {
        let is_failing = is_failing.load(Ordering::SeqCst);
        vec![address(query, 1, 4, |response| response[3] |= u8::from(is_failing) << 1)]
    }))
    .await;
    let ambient = Ambient { now: || NOW.load(Ordering::SeqCst), random: random::words };
    let forward = Forward::new(rules(&upstream, &[]), ambient);
    let views = Arc::new(ArcSwap::from_pointee(View::new()));
    let service = Service::new(views, Some(Arc::new(forward.clone())));
    let client = Client { address: upstream.address.ip(), transport: Transport::Udp };
    let query = query("www.example", 7);
    // The eighth byte counts the records of the answer.
    let is_cached =
        || matches!(service.reply(&query, client), Reply::Now(response) if response[7] == 1);
    assert_eq!(service.outside(&query, client).await[7], 1);
    fails.store(true, Ordering::SeqCst);
    // An answer is refreshed in the last tenth of its TTL.
    NOW.fetch_add(3700, Ordering::SeqCst);
    assert!(is_cached());
    let failed = async {
        while forward.upstreams()[0].failures < 2 {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    timeout(FORWARD_DEADLINE, failed).await.expect("both attempts of the refresh fail");
    // A refresh is counted before the response that starts it is returned.
    assert!((0..30).all(|_| is_cached()));
    assert_eq!(forward.counters().prefetched.load(Ordering::SeqCst), 1);
}

fn rules(default: &Upstream, rules: &[(&str, &Upstream)]) -> Rules {
    let to = |upstream: &Upstream| vec![upstream.address.to_string().parse().unwrap()];
    let rules = rules.iter().map(|(suffix, upstream)| (name(suffix), to(upstream))).collect();
    Rules { upstreams: Upstreams::new(to(default), rules), ..Rules::default() }
}

#[tokio::test]
async fn a_change_of_hosts_keeps_the_cache() {
    let upstream = upstream(helpful(1, 60)).await;
    let resolver = resolver(&[&upstream]);
    resolver.ask("www.example").await;
    resolver.set_hosts(&["printer.lan."]);
    assert_eq!(resolver.ask("printer.lan").await, found(&["10 192.0.2.99"]));
    assert_eq!(resolver.ask("www.example").await.1.len(), 1);
    assert_eq!(upstream.asked.load(Ordering::SeqCst), 1);
    assert!(resolver.forward.upstreams()[0].round_trip.is_some());
    resolver.set_hosts(&[]);
    assert_eq!(resolver.ask("printer.lan").await, found(&["60 192.0.2.1"]));
}

#[tokio::test]
async fn answers_of_another_network_are_a_last_resort() {
    let (old, new) = (upstream(helpful(1, 60)).await, upstream(helpful(2, 60)).await);
    let silent = upstream(silent()).await;
    let resolver = resolver_by(rules(&old, &[("corp.example.", &old)]), View::new());
    for name in ["a.example", "b.example", "a.corp.example", "a.home.example"] {
        assert_eq!(resolver.ask(name).await, found(&["60 192.0.2.1"]));
    }
    resolver.forward.set_rules(rules(&new, &[]));
    assert_eq!(resolver.ask("a.example").await, found(&["60 192.0.2.2"]));
    resolver.forward.set_rules(rules(&silent, &[("home.example.", &silent)]));
    let asked = async |name| resolver.ask(name).await;
    let [a, b, corp, home] =
        ["a.example", "b.example", "a.corp.example", "a.home.example"].map(asked);
    let (a, b, corp, home) = tokio::join!(a, b, corp, home);
    assert_eq!((a, b), (found(&["30 192.0.2.2"]), found(&["30 192.0.2.1"])));
    // Names that a rule covers belong to one network.
    assert_eq!((corp, home), (nothing(), nothing()));
}

#[tokio::test]
async fn upstreams_without_edns_are_remembered() {
    // FORMERR and NOTIMP, and FORMERR with nothing but a header.
    for (rcode, end) in [(1, usize::MAX), (4, usize::MAX), (1, 12)] {
        let upstream = upstream(Arc::new(move |query: &[u8], _| {
            vec![address(query, 1, 60, |response| {
                if query[11] > 0 {
                    response[3] = 0x80 | rcode;
                    response[7] = 0;
                    response.truncate((response.len() - 16).min(end));
                    response[5] = u8::from(end > 12);
                }
            })]
        }))
        .await;
        let resolver = resolver(&[&upstream]);
        assert_eq!(resolver.ask("one.example").await, found(&["60 192.0.2.1"]), "{rcode} {end}");
        assert_eq!(upstream.asked.load(Ordering::SeqCst), 2);
        assert_eq!(resolver.ask("two.example").await, found(&["60 192.0.2.1"]));
        assert_eq!(upstream.asked.load(Ordering::SeqCst), 3);
        assert_eq!(resolver.forward.upstreams()[0].trouble(), None);
    }
}

#[tokio::test]
async fn upstreams_that_drop_edns_are_asked_without() {
    let has_edns = |query: &[u8]| query[11] > 0;
    let upstream = upstream(Arc::new(move |query: &[u8], _| match has_edns(query) {
        true => vec![],
        false => vec![address(query, 5, 60, |_| {})],
    }))
    .await;
    let resolver = resolver(&[&upstream]);
    for name in ["one.example", "two.example", "three.example"] {
        assert_eq!(resolver.ask(name).await, found(&["60 192.0.2.5"]));
    }
    let asked = upstream.asked.load(Ordering::SeqCst);
    assert_eq!(resolver.ask("four.example").await, found(&["60 192.0.2.5"]));
    assert_eq!(upstream.asked.load(Ordering::SeqCst), asked + 1);
}

#[tokio::test]
async fn upstreams_that_lower_names_need_no_tcp() {
    let upstream = upstream(Arc::new(|query: &[u8], tcp| match tcp {
        true => vec![],
        false => vec![address(&query.to_ascii_lowercase(), 6, 60, |response| {
            response[..2].copy_from_slice(&query[..2]);
        })],
    }))
    .await;
    let resolver = resolver(&[&upstream]);
    assert_eq!(resolver.ask("first.example").await, found(&["60 192.0.2.6"]));
    let asked = upstream.asked.load(Ordering::SeqCst);
    assert_eq!(resolver.ask("second.example").await, found(&["60 192.0.2.6"]));
    assert_eq!(upstream.asked.load(Ordering::SeqCst), asked + 1);
}

#[tokio::test]
async fn upstreams_that_compare_case_answer_their_names() {
    let exact = upstream(Arc::new(|query: &[u8], _| {
        vec![address(query, 7, 60, |response| {
            if question(query).iter().any(u8::is_ascii_uppercase) {
                (response[3], response[7]) = (0x83, 0);
                response.truncate(response.len() - 16);
            }
        })]
    }))
    .await;
    let name = "a-long-name-with-many-letters.vpn.example";
    assert_eq!(resolver(&[&exact]).ask(name).await, found(&["60 192.0.2.7"]));
    assert_eq!(exact.asked.swap(0, Ordering::SeqCst), 2, "random case comes first");
    let default = upstream(helpful(1, 0)).await;
    let ruled = resolver_by(rules(&default, &[("vpn.example.", &exact)]), View::new());
    assert_eq!(ruled.ask(name).await, found(&["60 192.0.2.7"]));
    assert_eq!(exact.asked.load(Ordering::SeqCst), 1);
}

/// Answers from pages are sent with their batch, and forwarded answers later.
#[cfg(target_os = "linux")]
#[tokio::test]
#[ignore = "measures time: tests/run timed"]
async fn answers_leave_from_the_asked_address() {
    let upstream = upstream(helpful(1, 0)).await;
    let forward = resolver(&[&upstream]).forward;
    let service = Service::new(Arc::default(), Some(Arc::new(forward)));
    // The second has both families, as sockets of systemd do.
    for any in ["0.0.0.0:0", "[::]:0"] {
        let socket = std::net::UdpSocket::bind(any).unwrap();
        let asked = SocketAddr::from(([127, 0, 0, 53], socket.local_addr().unwrap().port()));
        let client = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        client.send_to(&query("localhost", 1), asked).await.unwrap();
        let _serving = Listeners::passed(vec![socket], Vec::new()).serve(&service).unwrap();
        client.send_to(&query("localhost", 2), asked).await.unwrap();
        client.send_to(&query("www.example", 3), asked).await.unwrap();
        for _ in 0..3 {
            let received = timeout(FORWARD_DEADLINE, client.recv_from(&mut [0; 512])).await;
            assert_eq!(received.unwrap().unwrap().1, asked, "{any}");
        }
    }
}

/// The SOA of `example.` and no other record.
fn zone(query: &[u8], _: bool) -> Vec<Vec<u8>> {
    let asked = question(query);
    let is_soa = asked[asked.len() - 4..asked.len() - 2] == [0, 6];
    let [answers, authority] = if is_soa { [1, 0] } else { [0, 1] };
    let head = [query[0], query[1], 0x81, 0x80, 0, 1, 0, answers, 0, authority, 0, 0];
    let data = [&b"\x02ns\0\x04host\0"[..], &[0; 19], &[60]].concat();
    let record = [&b"\xc0\x0c\0\x06\0\x01\0\0\0\x3c\0"[..], &[data.len() as u8], &data].concat();
    vec![[&head[..], asked, &record].concat()]
}

#[tokio::test]
async fn genreport_passes_for_a_forwarded_name() {
    let upstream = upstream(Arc::new(zone)).await;
    let resolver = resolver(&[&upstream]);
    let address = resolver.address;
    Server { address, zone: "example.", forwarded: true, recursion: true, tcp: true }.check().await;
}

#[tokio::test]
#[ignore = "measures time: tests/run timed"]
async fn stuck_forwards_do_not_delay_page_names() {
    let upstream = upstream(silent()).await;
    let resolver = resolver(&[&upstream]);
    let stuck = resolver.client().await;
    for n in 0..500 {
        stuck.send(&query(&format!("n{n}.example"), n)).await.unwrap();
    }
    let local = resolver.client().await;
    let mut buffer = [0; 2048];
    for n in 0..100 {
        local.send(&query("localhost", n)).await.unwrap();
        let len = timeout(Duration::from_secs(1), local.recv(&mut buffer)).await.unwrap().unwrap();
        let message = Message::from_vec(&buffer[..len]).unwrap();
        assert_eq!((message.metadata.id, message.answers.len()), (n, 1));
        assert_eq!(message.answers[0].record_type(), RecordType::A);
    }
}
