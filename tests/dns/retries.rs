//! The retry policy over real sockets: gaps, lost fragments, odd responses, lasting outages and floods.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use djdns_dns::{
    forward::{Ambient, Forward, Rules},
    limits::FORWARD_DEADLINE,
    query_name::QueryName,
    service::{OutsideQuery, Resolver as _},
    upstream::Upstreams,
    view::View,
};
use djdns_os::{clock, random};
use djdns_page::record::RecordType;
use futures_util::future::join_all;
use tokio::{
    net::UdpSocket,
    time::{sleep, timeout},
};

use super::{
    fixtures::name,
    forward::{
        Resolver, Upstream, address, found, is_ping, nothing, question, resolver_beside,
        resolver_by, upstream,
    },
};

fn rules(upstream: &Upstream) -> Rules {
    let upstreams = Upstreams::new(vec![upstream.address.to_string().parse().unwrap()], Vec::new());
    Rules { upstreams, ..Rules::default() }
}

fn resolver(upstream: &Upstream) -> Resolver {
    resolver_beside(&[upstream], View::new())
}

/// An upstream that answers with this TTL while the flag is set.
async fn switched(ttl: u8) -> (Upstream, Arc<AtomicBool>) {
    let is_on = Arc::new(AtomicBool::new(true));
    let flag = is_on.clone();
    let script = move |query: &[u8], _| {
        Vec::from_iter(flag.load(Ordering::SeqCst).then(|| address(query, 1, ttl, |_| {})))
    };
    (upstream(Arc::new(script)).await, is_on)
}

/// The datagram size that a query with EDNS offers.
fn offered_size(query: &[u8]) -> u16 {
    let opt = &query[12 + question(query).len()..];
    u16::from_be_bytes([opt[3], opt[4]])
}

#[tokio::test]
async fn resends_to_a_nearby_upstream_change_only_their_id() {
    let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let listed = vec![socket.local_addr().unwrap().to_string().parse().unwrap()];
    let rules = Rules { upstreams: Upstreams::new(listed, Vec::new()), ..Rules::default() };
    let resolver = resolver_by(rules, View::new());

    let serving = async {
        let mut buffer = [0; 512];
        let (len, port) = socket.recv_from(&mut buffer).await.unwrap();
        let first = buffer[..len].to_vec();
        let mut ids = vec![first[..2].to_vec()];
        while ids.len() < 5 {
            let (len, from) = socket.recv_from(&mut buffer).await.unwrap();
            if is_ping(&buffer[..len]) {
                continue;
            }
            assert_eq!((from, question(&buffer[..len])), (port, question(&first)));
            assert!(!ids.contains(&buffer[..2].to_vec()));
            ids.push(buffer[..2].to_vec());
        }
        // The first send is still valid.
        socket.send_to(&address(&first, 1, 60, |_| {}), port).await.unwrap();
    };

    let both = async { tokio::join!(resolver.ask("a-name-with-many-letters.example"), serving) };
    let (answer, ()) = timeout(FORWARD_DEADLINE, both).await.expect("five sends");
    assert_eq!(answer, found(&["60 192.0.2.1"]));
}

#[tokio::test]
async fn lost_fragments_lead_to_tcp() {
    let upstream = upstream(Arc::new(|query: &[u8], tcp| {
        if tcp {
            return vec![address(query, 9, 60, |_| {})];
        }
        let is_small = query[11] > 0 && offered_size(query) == 512;
        Vec::from_iter(is_small.then(|| address(query, 66, 60, |response| response[2] |= 0x02)))
    }))
    .await;
    assert_eq!(resolver(&upstream).ask("big.example").await, found(&["60 192.0.2.9"]));
}

#[tokio::test]
async fn a_needless_truncation_does_not_need_tcp() {
    let is_lost = AtomicBool::new(true);
    let upstream = upstream(Arc::new(move |query: &[u8], tcp| {
        if tcp || is_lost.swap(false, Ordering::SeqCst) {
            return vec![];
        }
        let is_small = query[11] == 0 || offered_size(query) == 512;
        vec![address(query, 9, 60, |response| response[2] |= u8::from(is_small) << 1)]
    }))
    .await;
    assert_eq!(resolver(&upstream).ask("big.example").await, found(&["60 192.0.2.9"]));
}

#[tokio::test]
async fn one_formerr_does_not_end_edns() {
    let upstream = upstream(Arc::new(|query: &[u8], _| {
        let has_edns = query[11] > 0;
        let is_old = question(query).to_ascii_lowercase().starts_with(b"\x03old");
        match is_old && has_edns {
            true => vec![vec![query[0], query[1], 0x81, 1, 0, 0, 0, 0, 0, 0, 0, 0]],
            false => vec![address(query, u8::from(has_edns), 60, |_| {})],
        }
    }))
    .await;
    let resolver = resolver(&upstream);

    assert_eq!(resolver.ask("first.example").await, found(&["60 192.0.2.1"]));
    assert_eq!(resolver.ask("old.example").await, found(&["60 192.0.2.0"]));
    assert_eq!(resolver.ask("next.example").await, found(&["60 192.0.2.1"]));
}

/// Like Unbound with a slow name, the upstream answers all copies at once, and the newest first.
#[tokio::test]
async fn the_answer_with_edns_wins_over_the_fallback() {
    let upstream = upstream(Arc::new(|query: &[u8], _| {
        if query[11] > 0 {
            return vec![];
        }
        let with_opt = |response: &mut Vec<u8>| {
            response[11] = 1;
            response.extend([0, 0, 41, 4, 208, 0, 0, 0, 0, 0, 0]);
        };
        vec![address(query, 0, 60, |_| {}), address(query, 1, 60, with_opt)]
    }))
    .await;
    assert_eq!(resolver(&upstream).ask("slow.example").await, found(&["60 192.0.2.1"]));
}

#[tokio::test]
async fn another_type_at_the_name_means_no_data() {
    // The record becomes a TXT record.
    let change = |response: &mut Vec<u8>| {
        let end = response.len();
        response[end - 13] = 16;
        response[end - 4] = 3;
    };
    let filter =
        upstream(Arc::new(move |query: &[u8], _| vec![address(query, 1, 60, change)])).await;
    let resolver = resolver(&filter);

    assert_eq!(resolver.ask("ads.example").await, found(&[]));
    assert_eq!(resolver.forward.upstreams()[0].trouble(), None);
}

#[tokio::test]
async fn an_invalid_response_is_not_called_silence() {
    let cut = |response: &mut Vec<u8>| response.truncate(response.len() - 3);
    let upstream =
        upstream(Arc::new(move |query: &[u8], _| vec![address(query, 1, 60, cut)])).await;
    let resolver = resolver(&upstream);

    assert_eq!(resolver.ask("www.example").await, nothing());
    let server = &resolver.forward.upstreams()[0];
    assert_eq!(server.trouble(), Some("its response is invalid: it is malformed"));
}

#[tokio::test]
async fn a_bare_refusal_is_neither_cached_nor_counted() {
    let refuses = Arc::new(AtomicBool::new(false));
    let flag = refuses.clone();
    let upstream = upstream(Arc::new(move |query: &[u8], _| match flag.load(Ordering::SeqCst) {
        true => vec![vec![query[0], query[1], 0x81, 5, 0, 0, 0, 0, 0, 0, 0, 0]],
        false => vec![address(query, 1, 60, |_| {})],
    }))
    .await;
    let resolver = resolver(&upstream);
    assert_eq!(resolver.ask("first.example").await, found(&["60 192.0.2.1"]));

    refuses.store(true, Ordering::SeqCst);
    let answer = resolver.forward.resolve(wanted("www.example.")).await;
    assert!(answer.errors[0].text.ends_with("it responds with REFUSED"), "{:?}", answer.errors);
    assert_eq!(resolver.forward.upstreams()[0].failures, 0);

    refuses.store(false, Ordering::SeqCst);
    assert_eq!(resolver.ask("www.example").await, found(&["60 192.0.2.1"]));
}

fn wanted(text: &str) -> OutsideQuery {
    let name = QueryName::from(&name(text));
    OutsideQuery { name, qtype: RecordType::A, dnssec_ok: false, checking_disabled: false }
}

#[tokio::test]
async fn a_lasting_outage_fails_fast_until_any_response() {
    static SKIPPED: AtomicU64 = AtomicU64::new(0);
    let now = || clock::ticks() + SKIPPED.load(Ordering::SeqCst);
    let (upstream, is_on) = switched(1).await;
    let forward = Forward::new(rules(&upstream), Ambient { now, random: random::words });
    let count = async |text| forward.resolve(wanted(text)).await.answer.len();
    assert_eq!(count("known.example.").await, 1);

    // Three lookups run their whole time.
    is_on.store(false, Ordering::SeqCst);
    let skip = async {
        // A jump of the clock is a stall, which does not count as the upstream's silence.
        while forward.upstreams()[0].trouble().is_none() {
            sleep(Duration::from_millis(10)).await;
        }
        SKIPPED.store(30_000, Ordering::SeqCst);
    };
    let (counts, ()) =
        tokio::join!(biased; join_all(["a.example.", "b.example.", "c.example."].map(count)), skip);
    assert_eq!(counts, [0; 3]);

    let soon = FORWARD_DEADLINE / 2;
    assert_eq!(timeout(soon, count("new.example.")).await, Ok(0));
    assert_eq!(
        timeout(Duration::from_secs(1), count("known.example.")).await,
        Ok(1),
        "it has expired"
    );

    // The queries of those two clients are still being sent.
    is_on.store(true, Ordering::SeqCst);
    let cached = async {
        while forward.at_once(&wanted("new.example.")).is_none() {
            sleep(Duration::from_millis(10)).await;
        }
    };
    timeout(FORWARD_DEADLINE, cached).await.expect("a resend is answered");
    assert_eq!(forward.upstreams()[0].trouble(), None);
}

#[tokio::test]
async fn only_one_client_waits_beside_an_expired_answer() {
    let (upstream, is_on) = switched(60).await;
    let forward = resolver(&upstream).forward;
    let count = async || forward.resolve(wanted("www.example.")).await.answer.len();
    assert_eq!(count().await, 1);

    // New rules let all answers expire.
    is_on.store(false, Ordering::SeqCst);
    forward.set_rules(rules(&upstream));
    assert_eq!(count().await, 1);
    assert_eq!(timeout(Duration::from_secs(1), count()).await, Ok(1));
}

#[tokio::test]
async fn a_client_that_joins_late_gets_its_whole_time() {
    static SKIPPED: AtomicU64 = AtomicU64::new(0);
    let now = || clock::ticks() + SKIPPED.load(Ordering::SeqCst);
    let (upstream, is_on) = switched(60).await;
    is_on.store(false, Ordering::SeqCst);
    let forward = Forward::new(rules(&upstream), Ambient { now, random: random::words });

    let first = async {
        let answer = forward.resolve(wanted("www.example.")).await;
        is_on.store(true, Ordering::SeqCst);
        answer
    };
    let late = async {
        SKIPPED.store(9400, Ordering::SeqCst);
        forward.resolve(wanted("www.example.")).await
    };
    let (first, late) = tokio::join!(biased; first, late);
    assert_eq!((first.answer.len(), late.answer.len()), (0, 1));
}

/// A page name waits here because its alias leads to a name that another upstream has.
#[cfg(target_os = "linux")]
#[tokio::test]
#[ignore = "measures time: tests/run timed"]
async fn a_flood_leaves_places_for_page_names() {
    use djdns_dns::limits::FORWARD_WAITING_MAX;
    use hickory_proto::op::{Message, ResponseCode};
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

    use super::{
        fixtures::{page_id, with_page},
        forward::query,
    };

    let limit = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit }).unwrap();
    let descriptors = || std::fs::read_dir("/proc/self/fd").unwrap().count();

    let (silent, is_on) = switched(60).await;
    is_on.store(false, Ordering::SeqCst);
    let (working, _) = switched(60).await;
    let to = |upstream: &Upstream| vec![upstream.address.to_string().parse().unwrap()];
    let upstreams = Upstreams::new(to(&silent), vec![(name("cdn.example."), to(&working))]);
    let view = with_page(&View::new(), "ct.", "blog.ct. 300 CNAME www.cdn.example.")
        .with_anchor(&name("ct."), page_id("ct."));
    let resolver = resolver_by(Rules { upstreams, ..Rules::default() }, view);
    let before = descriptors();

    let flood = resolver.client().await;
    for n in 0..3 * FORWARD_WAITING_MAX {
        flood.send(&query(&format!("n{n}.example"), n as u16)).await.unwrap();
        if n % 100 == 0 {
            assert_eq!(resolver.ask("localhost").await.0, ResponseCode::NoError);
            sleep(Duration::from_millis(10)).await;
        }
    }

    let mut buffer = [0; 512];
    let len = flood.recv(&mut buffer).await.unwrap();
    let first_refused = Message::from_vec(&buffer[..len]).unwrap().metadata.id;
    assert!(first_refused > 2000, "{first_refused}");
    assert!(descriptors() <= before + FORWARD_WAITING_MAX + 100);

    let rows = ["300 www.cdn.example.", "60 192.0.2.1"];
    assert_eq!(timeout(Duration::from_secs(1), resolver.ask("blog.ct")).await, Ok(found(&rows)));
}
