//! Sizes of answers: whole if they fit, otherwise as many records as fit, with compressed names.

use std::sync::Arc;

use arc_swap::ArcSwap;
use djdns_dns::{
    options::Client,
    respond::respond,
    service::{Reply, Service},
    view::View,
    wire::Transport,
};
use hickory_proto::{op::Message, rr::Record};

use super::fixtures::{name, page_id, query, with_page};

/// A page `ct.` with `count` addresses at `many.ct.`.
fn page(count: usize) -> View {
    let lines: String =
        (0..count).map(|i| format!("many 300 A 10.0.{}.{}\n", i / 256, i % 256)).collect();
    let view = View::new().with_anchor(&name("ct."), page_id("ct."));
    with_page(&view, "ct.", &lines)
}

fn ask(view: &View, edns: Option<u16>, transport: Transport) -> (usize, Message) {
    let bytes = respond(view, &query("many.ct.", 1, edns), transport).unwrap();
    (bytes.len(), Message::from_vec(&bytes).unwrap())
}

#[test]
fn answers_over_the_clients_size_are_truncated() {
    // Header 12, question 13, 16 for each address; OPT 11.
    let check = |edns, count: usize, whole: bool| {
        let (len, message) = ask(&page(count), edns, Transport::Udp);
        assert_eq!(message.metadata.truncation, !whole, "{edns:?} {count}");
        assert_eq!(message.answers.len(), if whole { count } else { count - 1 }, "what fits");
        assert!(len <= edns.map_or(512, |payload| usize::from(payload.clamp(512, 1232))));
        assert_eq!(message.edns.is_some(), edns.is_some());
    };
    check(None, 30, true);
    check(None, 31, false);
    check(Some(512), 29, true);
    check(Some(512), 30, false);
    check(Some(0), 29, true);
    check(Some(0), 30, false);
    check(Some(1000), 60, true);
    check(Some(1000), 61, false);
    check(Some(1232), 74, true);
    check(Some(1232), 75, false);
    check(Some(4096), 74, true);
    check(Some(4096), 75, false);
}

#[test]
fn over_tcp_answers_are_whole_up_to_65535_octets() {
    let client = Client { address: "127.0.0.1".parse().unwrap(), transport: Transport::Stream };
    let check = |count: usize, whole: bool| {
        let service = Service::new(Arc::new(ArcSwap::from_pointee(page(count))), None);
        let reply = service.reply(&query("many.ct.", 1, None), client);
        let Reply::Now(bytes) = reply else { panic!("{reply:?}") };
        assert_eq!(Message::from_vec(&bytes).unwrap().metadata.truncation, !whole, "{count}");
        assert_eq!(bytes.len() == 25 + 16 * count, whole);
        assert_eq!(ask(&page(count), None, Transport::Stream).0, bytes.len());
    };
    check(75, true);
    check(4094, true);
    check(4095, false);
}

#[test]
fn a_large_set_behind_an_alias_is_whole() {
    let owner = "o".repeat(63);
    let line = |i| format!("{owner} 300 A 10.0.{}.{}\n", i / 256, i % 256);
    let lines = format!("many 300 CNAME {owner}.ct.\n") + &(0..4000).map(line).collect::<String>();
    let view = with_page(&page(1), "ct.", &lines);
    for (transport, count) in [(Transport::Stream, 4000), (Transport::Udp, 69)] {
        let (_, message) = ask(&view, Some(1232), transport);
        let is_target = |record: &&Record| record.name.to_string() == format!("{owner}.ct.");
        assert_eq!(message.answers.iter().filter(is_target).count(), count);
        assert_eq!(message.metadata.truncation, count < 4000);
    }
}

#[test]
fn additional_addresses_are_left_out_if_too_long() {
    let lines = "mail 300 MX 10 many.ct.\n".to_owned()
        + &(0..40).map(|i| format!("many 300 A 10.0.0.{i}\n")).collect::<String>();
    let view = View::new().with_anchor(&name("ct."), page_id("ct."));
    let view = with_page(&view, "ct.", &lines);
    let bytes = respond(&view, &query("mail.ct.", 15, None), Transport::Udp).unwrap();
    let message = Message::from_vec(&bytes).unwrap();
    assert!(!message.metadata.truncation);
    assert_eq!((message.answers.len(), message.additionals.len()), (1, 0));
}

#[test]
fn a_referral_without_room_for_its_glue_is_truncated() {
    let glue =
        |owner: &str| (0..40).map(|i| format!("{owner} 300 A 10.0.0.{i}\n")).collect::<String>();
    let check = |lines: String, truncated: bool| {
        let view = View::new().with_anchor(&name("ct."), page_id("ct."));
        let view = with_page(&view, "ct.", &lines);
        let bytes = respond(&view, &query("x.cut.ct.", 1, None), Transport::Udp).unwrap();
        let message = Message::from_vec(&bytes).unwrap();
        assert_eq!(message.metadata.truncation, truncated);
        assert_eq!((message.authorities.len(), message.additionals.len()), (1, 0));
    };
    check("cut 300 NS ns.cut.ct.\n".to_owned() + &glue("ns.cut"), true);
    check("cut 300 NS ns.ct.\n".to_owned() + &glue("ns"), false);
}

#[test]
fn names_are_compressed() {
    let lines = "a 300 CNAME long-name-of-a-host.ct.\nlong-name-of-a-host 300 A 10.0.0.1\n";
    let view = View::new().with_anchor(&name("ct."), page_id("ct."));
    let view = with_page(&view, "ct.", lines);
    let bytes = respond(&view, &query("a.ct.", 1, None), Transport::Udp).unwrap();
    // The first label of the CNAME's data in full (20), every other name two octets.
    assert_eq!(bytes.len(), 12 + 10 + 12 + 22 + 12 + 4);
    let message = Message::from_vec(&bytes).unwrap();
    assert_eq!(message.answers[1].name.to_string(), "long-name-of-a-host.ct.");
}

#[test]
fn a_chain_of_aliases_ends_at_its_limit() {
    let max = djdns_dns::limits::CNAME_CHAIN_MAX;
    let check = |count: usize, records: usize| {
        let lines: String = (0..count).map(|i| format!("n{i} 60 CNAME n{}.ct.\n", i + 1)).collect();
        let view = View::new().with_anchor(&name("ct."), page_id("ct."));
        let view = with_page(&view, "ct.", &format!("{lines}n{count} 60 A 10.0.0.1\n"));
        let bytes = respond(&view, &query("n0.ct.", 1, Some(1232)), Transport::Udp).unwrap();
        let message = Message::from_vec(&bytes).unwrap();
        assert_eq!(message.answers.len(), records, "{count} aliases");
        assert_eq!(message.metadata.response_code.low(), 0);
    };
    check(max - 1, max);
    check(max, max + 1);
    check(max + 1, max + 1);
}

/// The service answers through hickory's response builder, and `respond` does not.
#[test]
fn the_response_builder_keeps_all_compression() {
    let client = Client { address: "127.0.0.1".parse().unwrap(), transport: Transport::Udp };
    let mut lengths = Vec::new();

    // Each target has up to four suffixes of its own, so the encoder's table fills at every position of a name.
    for labels in ["", "a.", "a.b.", "a.b.c."] {
        for count in 1..30 {
            let servers = (0..count).map(|n| {
                let server = format!("{labels}s{n}.sub");
                format!("sub 300 NS {server}.ct.\n{server} 300 A 10.0.0.{n}\n")
            });
            let view = View::new().with_anchor(&name("ct."), page_id("ct."));
            let view = with_page(&view, "ct.", &servers.collect::<String>());

            let query = query("wWw.sub.ct.", 1, Some(1232));
            let expected = respond(&view, &query, Transport::Udp).unwrap();
            lengths.push(expected.len());
            let service = Service::new(Arc::new(ArcSwap::from_pointee(view)), None);
            assert_eq!(service.reply(&query, client), Reply::Now(expected), "{count} of {labels}");
        }
    }
    assert!(lengths.iter().any(|length| *length > 1000), "{lengths:?}");
}
