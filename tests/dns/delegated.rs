//! Zones that a page delegates: a client that wants recursion gets what their servers say, others a referral.

use std::{
    net::SocketAddr,
    sync::{Arc, Mutex},
};

use arc_swap::ArcSwap;
use djdns_dns::{
    answer::{Answer, Part},
    options::Client,
    service::{LookupFuture, OutsideQuery, Reply, Resolver, Service},
    source::Source,
    wire::Transport,
};
use djdns_page::{name::Name, record::RecordType};

use super::{fixtures, replay};

const PAGES: &str = "
page ct.
  lab 300 NS ns.lab.ct.
  ns.lab 300 A 192.0.2.53
  far 300 NS ns.example.org.
  own 300 NS host.ct.
  host 300 A 192.0.2.54
  www 300 CNAME web.lab.ct.
  blog 300 A 192.0.2.9
anchor ct.
ask ct. A
";

/// Servers that have an address for every name but these, and a resolver that knows those of `ns.example.org`.
#[derive(Default)]
struct Servers(Mutex<Vec<String>>);

fn address(last: u8) -> Part<'static> {
    Part::made(None, RecordType::A, 60, &[192, 0, 2, last])
}

impl Resolver for Servers {
    fn resolve(&self, wanted: OutsideQuery) -> LookupFuture<'_> {
        self.0.lock().unwrap().push(wanted.name.to_name().to_string());
        Box::pin(async { Answer { answer: vec![address(55)], ..Answer::default() } })
    }

    fn resolve_at(&self, wanted: OutsideQuery, servers: Vec<SocketAddr>) -> LookupFuture<'_> {
        let name = wanted.name.to_name().to_string();
        self.0.lock().unwrap().push(format!("{name} at {servers:?}"));
        // This server claims to know a name of the page, too.
        let to_page = |target: &str| {
            let target = Name::parse(target).unwrap();
            let lie = Part { owner: Some(target.wire().into()), ..address(66) };
            vec![Part::made(None, RecordType::CNAME, 60, target.wire()), lie]
        };
        let answer = if name == "alias.lab.ct." { to_page("blog.ct") } else { vec![address(80)] };
        Box::pin(async { Answer { answer, source: Source::Forwarded, ..Answer::default() } })
    }
}

#[tokio::test]
async fn delegated_names_are_resolved_by_their_servers() {
    let servers = Arc::new(Servers::default());
    let views = Arc::new(ArcSwap::from_pointee(replay::read(PAGES).view));
    let service = Service::new(views, Some(servers.clone()));
    let address = "127.0.0.1".parse().unwrap();
    let check = async |name: &str, expect: &[&str], asked: &[&str]| {
        let query = fixtures::query(name, 1, None);
        for transport in [Transport::Udp, Transport::Stream] {
            let client = Client { address, transport };
            let answer = service.outside(&query, client).await;
            assert_eq!(replay::render(&answer), expect, "{name}");
            assert_eq!(servers.0.lock().unwrap().split_off(0), asked, "{name}");
        }
        // Without RD: the page's referral or alias alone.
        let mut query = query;
        query[2] = 0;
        let reply = service.reply(&query, Client { address, transport: Transport::Udp });
        let Reply::Now(answer) = reply else { panic!("{name}: {reply:?}") };
        assert!(replay::render(&answer).iter().any(|line| line.contains(" NS ")), "{name}");
        assert!(servers.0.lock().unwrap().is_empty(), "{name}");
    };
    let found = "NOERROR rd ra";
    let at = |name: &str, ip: &str| format!("{name} at [{ip}:53]");
    check(
        "web.lab.ct.",
        &[found, "answer web.lab.ct. 60 A 192.0.2.80"],
        &[&at("web.lab.ct.", "192.0.2.53")],
    )
    .await;
    // The server's address is in the page, or found like any other name.
    check(
        "x.own.ct.",
        &[found, "answer x.own.ct. 60 A 192.0.2.80"],
        &[&at("x.own.ct.", "192.0.2.54")],
    )
    .await;
    let far = ["ns.example.org.", &at("x.far.ct.", "192.0.2.55")];
    check("x.far.ct.", &[found, "answer x.far.ct. 60 A 192.0.2.80"], &far).await;
    let rows = [
        "NOERROR aa rd ra",
        "answer www.ct. 300 CNAME web.lab.ct.",
        "answer web.lab.ct. 60 A 192.0.2.80",
    ];
    check("www.ct.", &rows, &[&at("web.lab.ct.", "192.0.2.53")]).await;
    let rows = [found, "answer alias.lab.ct. 60 CNAME blog.ct.", "answer blog.ct. 300 A 192.0.2.9"];
    check("alias.lab.ct.", &rows, &[&at("alias.lab.ct.", "192.0.2.53")]).await;
}
