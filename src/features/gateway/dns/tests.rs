//! Tests of web names, and of the answers that lead to the gateway.

use std::{collections::BTreeMap, sync::Arc};

use arc_swap::ArcSwap;
use djdns_base::id::Id;
use djdns_dns::{Client, PageMeta, Service, Transport, Trouble, service::Reply};
use djdns_page::{
    entry::RecordSets,
    name::{Name, Owner},
    rdata,
    rdata::SiteRecord,
};
use djdns_web::{
    WebDestination,
    dns::listing::{WEB_NAMES_LISTED_MAX, list_web_names},
    dns::look_up_web_name,
    origin::{Tlsa, TlsaOrigin},
};

use super::*;

const GATEWAY: [u8; 4] = [198, 18, 0, 53];
const SITE: SiteRecord = SiteRecord { root: Id::ZERO, manifest_bytes: 1, files: 1, bytes: 1 };

fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

fn id(page: &str) -> Id {
    Id::hash(&[page.as_bytes()])
}

/// Adds a page of lines such as `www A 192.0.2.1`.
fn with_page(view: &View, page: &str, lines: &[&str]) -> View {
    let mut records = BTreeMap::<Owner, Vec<_>>::new();
    for line in lines {
        let [owner, rtype, data] = line.splitn(3, ' ').collect::<Vec<_>>()[..] else { panic!() };
        let rtype: RecordType = rtype.parse().unwrap();
        let data = match rtype {
            RecordType::SITE if data == "good" => SITE.to_rdata(),
            RecordType::SITE => data.into(),
            RecordType::PAGE => {
                rdata::parse_text(rtype, &id(data).to_string(), &name(page)).unwrap()
            }
            _ => rdata::parse_text(rtype, data, &name(page)).unwrap(),
        };
        records
            .entry(Owner::parse(owner, &name(page)).unwrap())
            .or_default()
            .push((rtype, 300, data));
    }
    let entries = records.into_iter().map(|(owner, records)| {
        let sets = RecordSets::gather(records, &owner, &name(page)).unwrap();
        (owner, sets)
    });
    let meta = PageMeta { name: name(page), id: id(page), serial: 1, fresh: true, absence_ttl: 60 };
    view.with_page(meta, entries)
}

fn view() -> View {
    let club = [
        "www SITE good",
        "www TXT hello",
        "*.all SITE good",
        "*.all A 192.0.2.3",
        "bad SITE malformed",
        "shop A 192.0.2.1",
        "shop AAAA 2001:db8::1",
        "shop HTTPS 1 . ipv4hint=192.0.2.1",
        "shop MX 10 shop",
        "_443._tcp.shop TLSA 3 1 0 01",
        "alias CNAME shop",
        "pinned CNAME shop",
        "_443._tcp.pinned TLSA 3 1 0 02",
        "plain A 192.0.2.2",
        "_443._tcp.empty TLSA 3 1 0 03",
        "loop CNAME loop",
        "away CNAME www.example.org.",
        "own CNAME localhost.",
        "_443._tcp.own TLSA 3 1 0 04",
        "sub PAGE sub.club",
        "far PAGE far.club",
        "to-far CNAME www.far",
    ];
    let view = with_page(&View::new().with_anchor(&name("club"), id("club")), "club", &club);
    let view = with_page(&view, "sub.club", &["@ SITE good"]);
    with_page(&view.with_anchor(&name("other"), id("other")), "other", &["www SITE good"])
}

#[test]
fn names_lead_through_links_and_aliases() {
    let view = view();
    let found = |asked: &str| match look_up_web_name(&view, &name(asked)) {
        WebLookupResult::Found(found) => (found.name.to_string(), found.page, found.destination),
        other => panic!("{asked}: {other:?}"),
    };
    let site = |at: &str, page| (at.to_owned(), id(page), WebDestination::Site(SITE));
    assert_eq!(found("www.club"), site("www.club.", "club"));
    assert_eq!(found("www.club.djdns.alt"), site("www.club.", "club"));
    assert_eq!(found("a.all.club"), site("a.all.club.", "club"));
    assert_eq!(found("sub.club"), site("sub.club.", "sub.club"));
    let origin = |at: &str, key| {
        let addresses = vec!["192.0.2.1".parse().unwrap(), "2001:db8::1".parse().unwrap()];
        let tlsa = vec![Tlsa::from_rdata(&[3, 1, 0, key]).unwrap()];
        (at.to_owned(), id("club"), WebDestination::Origin(TlsaOrigin { addresses, tlsa }))
    };
    assert_eq!(found("shop.club"), origin("shop.club.", 1));
    assert_eq!(found("alias.club"), origin("shop.club.", 1));
    assert_eq!(found("pinned.club"), origin("pinned.club.", 2));
}

#[test]
fn other_names_say_why_they_lead_nowhere() {
    let view = view();
    for asked in ["plain.club", "empty.club", "bad.club", "loop.club", "away.club", "club"] {
        assert_eq!(look_up_web_name(&view, &name(asked)), WebLookupResult::NotAWebName, "{asked}");
    }
    for asked in ["missing.club", "example.org", "localhost"] {
        assert_eq!(look_up_web_name(&view, &name(asked)), WebLookupResult::NoSuchName, "{asked}");
    }
    let missing = WebLookupResult::PageMissing { page: id("far.club"), name: name("far.club") };
    assert_eq!(look_up_web_name(&view, &name("to-far.club")), missing);
    assert_eq!(look_up_web_name(&view, &name("www.far.club")), missing);
    let damaged = view.with_trouble(&id("far.club"), Trouble::Damaged);
    assert_eq!(look_up_web_name(&damaged, &name("www.far.club")), missing);
}

#[test]
fn the_list_is_sorted_and_bounded() {
    let names = |view: &View| {
        list_web_names(view).iter().map(|web_name| web_name.name.to_string()).collect::<Vec<_>>()
    };
    let all = ["own.club.", "pinned.club.", "shop.club.", "sub.club.", "www.club.", "www.other."];
    assert_eq!(names(&view()), all);
    let lines: Vec<String> =
        (0..=WEB_NAMES_LISTED_MAX).map(|n| format!("n{n} SITE good")).collect();
    let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
    let many = names(&with_page(&view(), "far.club", &lines));
    assert!(many.len() <= WEB_NAMES_LISTED_MAX && many.len() > WEB_NAMES_LISTED_MAX - 9);
    assert!(all.iter().all(|name| many.iter().any(|listed| listed == name)));
}

/// The responses to a query by UDP and by TCP, with these labels enabled.
fn responses(labels: &[Name], client: [u8; 4], asked: &str, qtype: RecordType) -> [Vec<u8>; 2] {
    responses_of(view().with_gateway(GATEWAY.into(), labels), client, asked, qtype)
}

fn responses_of(view: View, client: [u8; 4], asked: &str, qtype: RecordType) -> [Vec<u8>; 2] {
    let views = Arc::new(ArcSwap::from_pointee(view));
    let access = djdns_dns::Access::new(vec!["192.0.2.0/24".parse().unwrap()]);
    let service = Service::new(views, None)
        .with_answer_override(gateway_answer)
        .with_access(Arc::new(ArcSwap::from_pointee(access)));
    let header = [0, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0];
    let query = [&header[..], name(asked).wire(), &qtype.0.to_be_bytes(), &[0, 1]].concat();
    [Transport::Udp, Transport::Stream].map(|transport| {
        match service.reply(&query, Client { address: client.into(), transport }) {
            Reply::Now(response) => response,
            other => panic!("{other:?}"),
        }
    })
}

/// W5 accepts: a program on this machine gets the gateway's address for a web name, and no other way there.
#[test]
fn own_programs_get_the_gateway() {
    for asked in ["www.club", "shop.club", "alias.club", "a.all.club", "sub.club"] {
        let ask = |qtype| responses(&[name("club")], [127, 0, 0, 1], asked, qtype);
        for response in ask(RecordType::A) {
            assert!(response.ends_with(&GATEWAY) && response[7] == 1, "{asked}");
        }
        for response in [RecordType::AAAA, RecordType::HTTPS].into_iter().flat_map(ask) {
            // NOERROR with the SOA alone.
            assert_eq!((response[3] & 15, &response[6..12]), (0, &[0, 0, 0, 1, 0, 0][..]));
        }
    }
}

/// W5 refuses: the gateway's address in place of an address that the household uses.
#[test]
fn behind_a_forwarder_names_keep_their_addresses() {
    let own = [127, 0, 0, 1];
    let keeping =
        view().with_gateway(GATEWAY.into(), &[name("club")]).with_web_addresses_kept(true);
    let ask = |asked, qtype| responses_of(keeping.clone(), own, asked, qtype);

    for qtype in [RecordType::A, RecordType::AAAA, RecordType::HTTPS] {
        for asked in ["shop.club", "alias.club", "a.all.club"] {
            assert_eq!(ask(asked, qtype), responses(&[], own, asked, qtype), "{asked} {qtype}");
        }
    }
    assert!(ask("www.club", RecordType::A).iter().all(|response| response.ends_with(&GATEWAY)));
}

/// W5 refuses: the gateway's address for other machines, other labels, other types, and names that did not opt in.
#[test]
fn all_other_answers_stay() {
    let same = |client, asked: &str, qtype| {
        let enabled = responses(&[name("club")], client, asked, qtype);
        assert_eq!(enabled, responses(&[], client, asked, qtype), "{asked} {qtype}");
    };
    for qtype in [RecordType::A, RecordType::AAAA, RecordType::HTTPS] {
        for asked in ["www.club", "shop.club", "alias.club"] {
            same([192, 0, 2, 9], asked, qtype);
        }
        let others = ["plain.club", "missing.club", "club", "www.far.club", "bad.club"];
        for asked in others.into_iter().chain(["www.other", "shop.club.djdns.alt"]) {
            same([127, 0, 0, 1], asked, qtype);
        }
    }
    for qtype in [RecordType::TXT, RecordType::MX, RecordType::SITE, RecordType::ANY] {
        same([127, 0, 0, 1], "www.club", qtype);
        same([127, 0, 0, 1], "shop.club", qtype);
    }
}
