//! The fast path of simple queries gives the same answers as the full one, and is used.

use std::{net::IpAddr, sync::Arc};

use arc_swap::ArcSwap;
use djdns_dns::{
    access::Access,
    cookie::{Cookie, Cookies},
    fast_path,
    options::Client,
    query_name::QueryName,
    respond::respond,
    service::{Reply, Service},
    view::{Trouble, View},
    wire::Transport,
};
use djdns_os::limits::UDP_ANSWER_BYTES_MAX;

use super::{fixtures, listeners, replay};

/// The answer of the fast path to a UDP query, if it gives one.
pub fn respond_at_once(view: &View, query: &[u8]) -> Option<Vec<u8>> {
    let (mut name, mut buffer) = (QueryName::ROOT, [0; UDP_ANSWER_BYTES_MAX as usize]);
    let written = fast_path::answer(view, query, false, &mut name, &mut buffer)?;
    Some(buffer[..written.len].to_vec())
}

/// The answer over UDP: the same on both paths, if the fast one answers, and with a cookie as without.
pub fn udp(view: &View, query: &[u8]) -> Option<Vec<u8>> {
    let answer = without_cookie(view, query);
    if answer.is_some() {
        with_new_cookie(&baker(view), query);
    }
    answer
}

/// The same without a cookie.
pub fn without_cookie(view: &View, query: &[u8]) -> Option<Vec<u8>> {
    let answer = respond(view, query, Transport::Udp);
    if let Some(short) = respond_at_once(view, query) {
        assert_same(&short, answer.as_ref().unwrap(), query);
    }
    answer
}

/// Both paths say the same. hickory compresses more names.
fn assert_same(short: &[u8], long: &[u8], query: &[u8]) {
    let said = |answer: &[u8]| {
        let lines = replay::render(answer).join("\n").to_lowercase();
        (answer[..12].to_vec(), lines, listeners::option(answer, 10))
    };
    assert!(
        short == long || said(short) == said(long),
        "the fast path answers differently to {query:02x?}: {:?} and {:?}",
        said(short),
        said(long)
    );
}

/// Asks like a client with its first cookie, if the query has an OPT without options.
pub fn with_new_cookie(service: &Service, query: &[u8]) {
    if let Some(query) = with_cookie(query, &[1; 8]) {
        ask(service, &query, "192.0.2.1");
    }
}

const NOW: u64 = 1_700_000_000;

/// A service that gives cookies to all clients.
pub fn baker(view: &View) -> Service {
    let everybody = ["0.0.0.0/0", "::/0"].map(|network| network.parse().unwrap());
    Service::new(Arc::new(ArcSwap::from_pointee(view.clone())), None)
        .with_access(Arc::new(ArcSwap::from_pointee(Access::new(everybody.into()))))
        .with_cookies(Cookies::new([7; 16], || NOW))
}

/// The answer over UDP, the same on both paths, and whether the fast one gives it.
fn ask(service: &Service, query: &[u8], client: &str) -> (Vec<u8>, bool) {
    let address: IpAddr = client.parse().unwrap();
    let client = Client { address, transport: Transport::Udp };
    let reply = service.reply(query, client);
    let Reply::Now(answer) = reply else { panic!("{reply:?} to {query:02x?}") };
    let short = service.answer_by_fast_path(query, client);
    if let Some(short) = &short {
        assert_same(short, &answer, query);
    }
    (answer, short.is_some())
}

/// A query with these options in its OPT, if that is its last record and has none.
fn with_options(query: &[u8], options: &[u8]) -> Option<Vec<u8>> {
    let (rest, opt) = query.split_last_chunk::<11>()?;
    let is_bare = opt[..3] == [0, 0, 41] && opt[9..] == [0, 0];
    let len = (options.len() as u16).to_be_bytes();
    is_bare.then(|| [rest, &opt[..9], &len, options].concat())
}

fn with_cookie(query: &[u8], data: &[u8]) -> Option<Vec<u8>> {
    with_options(query, &listeners::cookie(data))
}

/// A cookie that this client got at this time.
fn given(clock: fn() -> u64, client: &str) -> [u8; 24] {
    let cookie = Cookie::read(&[1; 8]).unwrap();
    Cookies::new([7; 16], clock).answer(&cookie, client.parse().unwrap())
}

/// Sets DO in the OPT at the end of a query.
fn signed(query: &[u8]) -> Vec<u8> {
    [&query[..query.len() - 4], &[0x80, 0, 0, 0]].concat()
}

/// Every answer of the replay files is the same on the fast path, and most simple queries are answered there:
/// a path without answers would be the same, too.
const PAGE: &str = "a 60 A 192.0.2.1
*.w 60 TXT t
c 60 CNAME a.ct.
far 60 NS ns.example.
far 60 NS ns2.example.
far 20 DS 000108020123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
near 60 NS ns.near.ct.
near 60 NS NS2.near.ct.
near 60 NS a.ct.
near 60 NS linked.sub.ct.
near 60 NS ns.example.
near 60 DS 000108020123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
ns.near 60 A 192.0.2.2
ns.near 30 A 192.0.2.3
ns.near 60 AAAA 2001:db8::2
ns2.near 60 AAAA 2001:db8::3
m 60 MX 10 a.ct.
m 60 HTTPS 1 .";

#[test]
fn simple_queries_take_the_fast_path() {
    let (mut short, mut all) = (0, 0);
    let files = [crate::ANSWERS, crate::CUTS, crate::ANCHORS, crate::SPECIAL, crate::COLLISIONS];
    for text in files {
        let file = replay::read(text);
        for ask in &file.asks {
            udp(&file.view, &ask.bytes);
            short += usize::from(respond_at_once(&file.view, &ask.bytes).is_some());
            all += 1;
        }
    }
    assert!(4 * short > all, "{short} of {all}");
    let view = fixtures::with_page(&View::new(), "ct.", PAGE);
    let view = view.with_anchor(&fixtures::name("ct."), fixtures::page_id("ct."));
    let check = |name: &str, qtype: u16, expect: bool| {
        for edns in [None, Some(512), Some(1232)] {
            let query = fixtures::query(name, qtype, edns);
            udp(&view, &query);
            assert_eq!(respond_at_once(&view, &query).is_some(), expect, "{name} {qtype}");
        }
    };
    check("a.ct.", 1, true);
    check("A.Ct.", 1, true);
    check("a.ct.", 28, true);
    check("absent.ct.", 1, true);
    check("ct.", 16, true);
    check("x.w.ct.", 16, true);
    check("x.w.ct.", 1, true);
    check("c.ct.", 5, true);
    check("localhost.", 1, true);
    check("c.ct.", 1, false);
    check("ct.", 6, false);
    check("x.far.ct.", 1, true);
    check("far.ct.", 16, true);
    check("far.ct.", 43, true);
    check("m.ct.", 15, false);
    check("m.ct.", 65, false);
    check("m.ct.", 33, true);
    check("a.ct.", 65, true);
    check("absent.ct.", 15, true);
    check("x.near.ct.", 1, true);
    check("NEAR.ct.", 1, true);
    check("near.ct.", 2, true);
    check("ns.near.ct.", 28, true);
    check("a.near.ct.djdns.alt.", 1, true);
    check("a.ct.", 255, false);
    check("elsewhere.", 1, false);
}

/// T6, G9: a page that is not fresh, and a page behind a soft link, are cached for less, with the reason.
#[test]
fn stale_answers_have_a_reason_on_both_paths() {
    let (root, ct) = (fixtures::page_id("."), fixtures::page_id("ct."));
    let anchored = View::new().with_anchor(&fixtures::name("."), root);
    let linked = |ttl_cap| {
        let view = fixtures::with_page(&fixtures::with_page(&anchored, ".", ""), "ct.", PAGE);
        let (owner, sets) =
            fixtures::entries(&[fixtures::record("ct 300 PAGE ct.")], &fixtures::name("."))
                .remove(0);
        view.with_entries(&root, [(&owner, &sets, ttl_cap)])
    };
    let mut short = 0;
    for view in [linked(None), linked(Some(20)), linked(Some(5)).with_fresh(&ct, false)] {
        for is_fresh in [true, false] {
            let view = view.with_fresh(&root, is_fresh).with_fresh(&ct, is_fresh);
            let forked = view.with_trouble(&ct, Trouble::Forked(3));
            for name in [
                "a.ct.",
                "x.ct.",
                "ct.",
                "x.w.ct.",
                "far.ct.",
                "x.far.ct.",
                "x.near.ct.",
                "ct.djdns.alt.",
            ] {
                for (qtype, edns) in [(1, None), (16, Some(512)), (43, Some(1232)), (1, Some(1232))]
                {
                    let query = fixtures::query(name, qtype, edns);
                    udp(&view, &query);
                    udp(&forked, &query);
                    if edns.is_some() {
                        udp(&view, &signed(&query));
                    }
                    short += usize::from(respond_at_once(&view, &query).is_some());
                }
            }
        }
    }
    assert!(short > 100, "{short}");
}

/// The page of these tests, fresh or not.
fn anchored(is_fresh: bool) -> View {
    let view = fixtures::with_page(&View::new(), "ct.", PAGE);
    let view = view.with_anchor(&fixtures::name("ct."), fixtures::page_id("ct."));
    view.with_fresh(&fixtures::page_id("ct."), is_fresh)
}

#[test]
fn cookies_are_answered_the_same_on_both_paths() {
    let (fresh, stale) = (baker(&anchored(true)), baker(&anchored(false)));
    let check = |client: &str, sent: &[u8], expect: Option<bool>| {
        for service in [&fresh, &stale] {
            for (name, qtype) in [("a.ct.", 1), ("A.ct.", 28), ("no.ct.", 1), ("x.near.ct.", 1)] {
                let query = fixtures::query(name, qtype, Some(1232));
                for query in [signed(&query), query] {
                    let query = with_cookie(&query, sent).unwrap();
                    let (answer, is_short) = ask(service, &query, client);
                    assert_eq!(is_short, expect.is_some(), "{sent:02x?} of {client}");
                    let cookie = listeners::option(&answer, 10);
                    assert_eq!(cookie.map(|cookie| cookie == sent), expect, "{sent:02x?}");
                }
            }
        }
    };
    for client in ["192.0.2.1", "::ffff:192.0.2.1", "2001:db8::1"] {
        let good = given(|| NOW, client);
        let with = |at: usize| {
            let mut other = good;
            other[at] ^= 1;
            other
        };
        check(client, &[1; 8], Some(false));
        check(client, &good, Some(true));
        check(client, &given(|| NOW - 1800, client), Some(true));
        check(client, &given(|| NOW - 1801, client), Some(false));
        check(client, &given(|| NOW - 3601, client), Some(false));
        check(client, &given(|| NOW + 300, client), Some(true));
        check(client, &given(|| NOW + 301, client), Some(false));
        check(client, &given(|| NOW, "192.0.2.2"), Some(false));
        for at in [0, 8, 9, 12, 15, 16, 23] {
            check(client, &with(at), Some(false));
        }
        for foreign in [16, 23, 25, 40] {
            check(client, &vec![1; foreign], Some(false));
        }
        // FORMERR, and no cookie.
        for wrong in [0, 7, 9, 15, 41] {
            check(client, &vec![1; wrong], None);
        }
    }
}

#[test]
fn only_a_single_valid_cookie_takes_the_fast_path() {
    let service = baker(&anchored(true));
    let query = fixtures::query("a.ct.", 1, Some(1232));
    let check = |options: &[u8], expect: bool| {
        let query = with_options(&query, options).unwrap();
        assert_eq!(ask(&service, &query, "192.0.2.1").1, expect, "{options:02x?}");
    };
    let cookie = listeners::cookie(&[1; 8]);
    check(&cookie, true);
    check(&[&cookie[..], &cookie].concat(), false);
    check(&[&cookie[..], &[0, 11, 0, 0]].concat(), false);
    check(&[&[0, 3, 0, 0], &cookie[..]].concat(), false);
    check(&[&cookie[..], &[0]].concat(), false);
    check(&cookie[..11], false);
    check(&cookie[..3], false);
    check(&[&[0, 11], &cookie[2..]].concat(), false);
    // An OPT that is shorter or longer than it says, and one of another version.
    let whole = with_cookie(&query, &[1; 8]).unwrap();
    assert!(!ask(&service, &whole[..whole.len() - 1], "192.0.2.1").1);
    assert!(!ask(&service, &[&whole[..], &[0]].concat(), "192.0.2.1").1);
    let mut version = whole.clone();
    version[whole.len() - 12 - 5] = 1;
    assert!(!ask(&service, &version, "192.0.2.1").1);
}

/// At every size that a client may announce: whole on the fast path where it fits, otherwise as on the full
/// one.
#[test]
fn an_answer_that_just_fits_takes_the_fast_path() {
    let texts: String = (b'a'..b'g')
        .map(|n| format!("t 60 TXT {}\n", (n as char).to_string().repeat(90)))
        .collect();
    let view = fixtures::with_page(&View::new(), "ct.", &format!("{texts}{PAGE}"))
        .with_anchor(&fixtures::name("ct."), fixtures::page_id("ct."));
    for is_fresh in [true, false] {
        let view = view.with_fresh(&fixtures::page_id("ct."), is_fresh);
        let service = baker(&view);
        for cookie in
            [&[][..], &listeners::cookie(&[1; 8]), &listeners::cookie(&given(|| NOW, "::1"))]
        {
            let whole = |payload| {
                let query = fixtures::query("t.ct.", 16, Some(payload));
                ask(&service, &with_options(&query, cookie).unwrap(), "::1")
            };
            let needed = whole(1232).0.len();
            assert!(needed > 600 && needed < 1000, "{needed}");
            for payload in 512..1000 {
                let (answer, is_short) = whole(payload);
                let fits = usize::from(payload) >= needed;
                assert_eq!((is_short, answer[2] & 2 == 0), (fits, fits), "{payload} of {needed}");
                assert_eq!(answer.len() == needed, fits);
                assert_eq!(listeners::option(&answer, 10).is_some(), !cookie.is_empty());
            }
        }
    }
}

/// Without cookies on the server, a client's cookie is ignored.
#[test]
fn a_cookie_is_ignored_where_none_are_given() {
    let view = anchored(true);
    let query = fixtures::query("a.ct.", 1, Some(1232));
    for sent in [&[1; 8][..], &[1; 24], &[1; 40]] {
        let with = with_cookie(&query, sent).unwrap();
        assert_eq!(respond_at_once(&view, &with), respond_at_once(&view, &query));
        assert_eq!(respond_at_once(&view, &with), respond(&view, &with, Transport::Udp));
    }
    assert_eq!(respond_at_once(&view, &with_cookie(&query, &[1; 9]).unwrap()), None);
}
