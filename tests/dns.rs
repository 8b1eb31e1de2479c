//! DNS answers: replay files, malformed messages, real sockets, forwarding, zone files, and properties.

mod dns {
    pub mod aliases;
    mod delegated;
    mod encrypted;
    mod fast_path;
    pub mod fetch;
    mod fitting;
    pub mod fixtures;
    pub mod forward;
    pub mod genreport;
    pub mod leaks;
    pub mod listeners;
    pub mod loops;
    mod odd_queries;
    #[cfg(target_os = "linux")]
    mod own_names;
    pub mod properties;
    #[cfg(target_os = "linux")]
    mod recursion;
    pub mod reference;
    pub mod refusals;
    pub mod replay;
    mod retries;
    pub mod secure_upstreams;
    pub mod sizes;
    pub mod sockets;
    pub mod streams;
    mod zonefile;
    /// The same questions and the same data for djdns, NSD, Knot and Unbound.
    ///
    /// Ten thousand questions each, from a seed that is printed. `DJDNS_SEED` sets another one. Each
    /// difference needs a reason in `exceptions.txt`.
    #[cfg(target_os = "linux")]
    mod differential {
        pub mod asking;
        pub mod authoritative;
        pub mod compare;
        pub mod forwarded;
        pub mod questions;
    }
}
#[cfg(target_os = "linux")]
mod support;
#[cfg(not(target_os = "linux"))]
#[path = "support/tls.rs"]
mod tls;

use djdns_dns::{respond::respond, view::View, wire::Transport};
use dns::{fixtures, replay};
#[cfg(target_os = "linux")]
use support::tls;

const ANSWERS: &str = include_str!("dns/answers.replay");
const CUTS: &str = include_str!("dns/cuts.replay");
const ANCHORS: &str = include_str!("dns/anchors.replay");
const SPECIAL: &str = include_str!("dns/special.replay");
const COLLISIONS: &str = include_str!("dns/collisions.replay");
const MALFORMED: &str = include_str!("dns/malformed.txt");

#[test]
fn page_names_are_answered() {
    replay::check("answers.replay", ANSWERS);
}

#[test]
fn subpages_delegations_wildcards_and_dname() {
    replay::check("cuts.replay", CUTS);
}

#[test]
fn anchors_and_soft_entries() {
    replay::check("anchors.replay", ANCHORS);
}

#[test]
fn special_names_are_answered_at_once() {
    replay::check("special.replay", SPECIAL);
}

#[test]
fn public_names_and_the_fixed_suffix() {
    replay::check("collisions.replay", COLLISIONS);
}

#[test]
fn a_public_name_collides_unless_allowed_or_joined() {
    let view = replay::read(COLLISIONS).view;
    let check = |name: &str, expect| {
        assert_eq!(view.collides(&fixtures::name(name)), expect, "{name}");
    };
    check("com.", true);
    check("www.com.", true);
    check("de.", true);
    check("club.net.", false);
    check("www.net.", true);
    check("org.", false);
    check("ct.", false);
    check("www.com.djdns.alt.", false);
    check(".", false);
}

/// The messages of `malformed.txt`: the expected outcome and the bytes.
fn malformed() -> impl Iterator<Item = (&'static str, Vec<u8>)> {
    let lines = MALFORMED.lines().filter(|line| !line.is_empty() && !line.starts_with(';'));
    lines.map(|line| {
        let (expect, hex) = line.split_once('|').unwrap();
        let hex: String = hex.split_whitespace().collect();
        (expect.trim(), data_encoding::HEXLOWER.decode(hex.as_bytes()).unwrap())
    })
}

/// The response code, the number of questions, and `edns` for an OPT record; or `silence`.
fn outcome(response: Option<&[u8]>) -> String {
    let Some(response) = response else { return "silence".to_owned() };
    let rcode = match response[3] & 15 {
        1 => "FORMERR",
        4 => "NOTIMP",
        _ => "unexpected",
    };
    let edns = if response[11] == 0 { "" } else { " edns" };
    format!("{rcode} {}{edns}", response[5])
}

#[test]
fn malformed_messages_get_the_listed_answers() {
    for (expect, bytes) in malformed() {
        for transport in [Transport::Udp, Transport::Stream] {
            let response = respond(&View::new(), &bytes, transport);
            assert_eq!(outcome(response.as_deref()), expect, "{bytes:02x?}");
            if let Some(response) = response {
                assert_eq!(response[..2], bytes[..2], "the id");
                let rd = if expect.starts_with("NOTIMP") { 0 } else { bytes[2] & 1 };
                assert_eq!(response[2] & 0xf9, bytes[2] & 0x78 | 0x80 | rd, "QR, opcode, RD");
                assert_eq!(response[6..11], [0; 5], "no records but an OPT");
            }
        }
    }
}

#[test]
fn a_walk_lists_the_pages_on_its_way() {
    let view = replay::read(CUTS).view;
    let check = |name: &str, expect: &[&str]| {
        let pages = view.walk(&fixtures::name(name));
        let names: Vec<String> = pages.iter().map(|page| page.meta().name.to_string()).collect();
        assert_eq!(names, expect, "{name}");
    };
    check("www.ff.ct.", &[".", "ct.", "ff.ct."]);
    check("ff.ct.", &[".", "ct.", "ff.ct."]);
    check("www.ct.", &[".", "ct."]);
    check("www.gone.", &["."]);
    check("org.", &["."]);
    check("x.localhost.", &["localhost."]);
}

#[test]
fn a_link_to_a_page_of_another_name_is_not_followed() {
    let view = View::new().with_anchor(&fixtures::name("."), fixtures::page_id("."));
    let view = fixtures::with_page(&view, ".", "ct 300 PAGE ff.\n");
    let view = fixtures::with_page(&view, "ff.", "www 300 A 192.0.2.1\n");
    let query = fixtures::query("www.ct.", 1, None);
    assert_eq!(replay::render(&respond(&view, &query, Transport::Udp).unwrap()), ["SERVFAIL rd"]);
}

/// A seal may change how long a denial is cached. Both fields of the SOA follow it.
#[test]
fn a_new_seal_changes_serial_and_negative_ttl() {
    let page = fixtures::name("ct.");
    let id = fixtures::page_id("ct.");
    let view = fixtures::with_page(&View::new(), "ct.", "a 60 A 192.0.2.1").with_anchor(&page, id);
    let query = fixtures::query("b.ct.", 1, None);
    let denial = |view: &View| {
        let response = respond(view, &query, Transport::Udp).unwrap();
        let message = hickory_proto::op::Message::from_vec(&response).unwrap();
        let soa = &message.authorities[0];
        (soa.ttl, soa.data.to_string().split(' ').nth(2).unwrap().to_owned())
    };
    assert_eq!(denial(&view), (60, "1".to_owned()));
    assert_eq!(denial(&view.with_seal(&id, 7, 20)), (20, "7".to_owned()));
}
