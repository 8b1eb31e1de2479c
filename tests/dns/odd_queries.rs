//! Unusual queries that Unbound and dnsmasq answer get the same response as the usual ones.

use std::sync::Arc;

use arc_swap::ArcSwap;
use djdns_dns::{
    answer::{Answer, Part},
    options::Client,
    service::{LookupFuture, OutsideQuery, Resolver, Service},
    view::View,
    wire::Transport,
};

use super::{
    fixtures::{name, page_id, query, with_page},
    replay::{question_end, render},
};

/// A page's name, and one that is forwarded.
const NAMES: [&str; 2] = ["www.ct.", "www.example.org."];

/// Has one address for every name.
struct Upstream;

impl Resolver for Upstream {
    fn resolve(&self, wanted: OutsideQuery) -> LookupFuture<'_> {
        let address = Part::made(None, wanted.qtype, 60, &[192, 0, 2, 1]);
        Box::pin(async { Answer { answer: vec![address], ..Answer::default() } })
    }
}

async fn assert_answered_alike(odd: &[u8], usual: &[u8]) {
    let view = View::new().with_anchor(&name("ct."), page_id("ct."));
    let view = with_page(&view, "ct.", "www 60 A 192.0.2.1");
    let service = Service::new(Arc::new(ArcSwap::from_pointee(view)), Some(Arc::new(Upstream)));

    for transport in [Transport::Udp, Transport::Stream] {
        let client = Client { address: [127, 0, 0, 1].into(), transport };
        let expected = render(&service.outside(usual, client).await);
        assert!(expected[1].ends_with("A 192.0.2.1"), "{expected:?}");

        let response = service.outside(odd, client).await;
        assert_eq!(render(&response), expected, "{odd:02x?}");
        let question = 12..question_end(odd);
        assert_eq!(response[question.clone()], odd[question]);
    }
}

#[tokio::test]
async fn bytes_after_the_query_are_ignored() {
    for name in NAMES {
        for edns in [None, Some(1232)] {
            let usual = query(name, 1, edns);
            for tail in [&[0][..], b"\xc0\x0cmore", &[0; 400]] {
                assert_answered_alike(&[&usual, tail].concat(), &usual).await;
            }
        }
    }
}

#[tokio::test]
async fn class_any_gets_the_records_of_class_in() {
    for name in NAMES {
        let usual = query(name, 1, Some(1232));
        let mut odd = usual.clone();
        odd[question_end(&usual) - 1] = 255;
        assert_answered_alike(&odd, &usual).await;
    }
}

#[tokio::test]
async fn every_client_subnet_is_ignored() {
    // Family 0, an unknown family, no prefix lengths, and a prefix that is longer than an address.
    let subnets = [&[0, 0, 0, 0][..], &[0, 3, 0, 0], &[0, 1], &[0, 1, 33, 0, 192, 0, 2, 1, 0]];
    for name in NAMES {
        let usual = query(name, 1, Some(1232));
        for subnet in subnets {
            // An empty NSID option comes first.
            let options = [&[0, 3, 0, 0, 0, 8, 0, subnet.len() as u8], subnet].concat();
            let odd = [&usual[..usual.len() - 1], &[options.len() as u8], &options].concat();
            assert_answered_alike(&odd, &usual).await;
        }
    }
}
