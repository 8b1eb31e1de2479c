//! The fast path and the general path fit the same records, and leave out only what does not fit.

use std::sync::Arc;

use arc_swap::ArcSwap;
use djdns_dns::{
    answer::{Answer, Part},
    options::Client,
    query::Query,
    respond::respond,
    service::{Reply, Service},
    view::View,
    wire,
    wire::Transport,
};
use djdns_page::{name::parse_labels, record::RecordType};
use hickory_proto::op::Message;
use proptest::prelude::*;

use super::{
    fixtures::{name, page_id, query, with_page},
    replay::{question_end, render},
};

/// Octets of an OPT without options.
const OPT: usize = 11;

/// The lines of a page `ct.` in which `owner` has `count` records of one kind, and the type to ask for.
fn page(kind: &str, owner: &str, host: &str, count: usize) -> (String, u16) {
    let line = |n: usize| match kind {
        "addresses" => format!("{owner} 60 A 10.0.0.{n}\n"),
        "texts" => format!("{owner} 60 TXT {n}{host}\n"),
        "alias" => format!("{host}.h 60 A 10.0.0.{n}\n"),
        "mail" => format!("{owner} 60 MX 1 m{n}.{host}.h.ct.\nm{n}.{host}.h 60 A 10.0.0.{n}\n"),
        // Every second server needs its glue.
        _ => {
            let server = format!("s{n}.{}", if n.is_multiple_of(2) { owner } else { host });
            let glue = format!("{server} 60 A 10.0.0.{n}\n{server} 60 A 10.0.1.{n}\n");
            format!("{owner} 60 NS {server}.ct.\n{glue}")
        }
    };
    let lines: String = (0..count).map(line).collect();
    match kind {
        "alias" => (format!("{lines}{owner} 60 CNAME {host}.h.ct.\n"), 1),
        "texts" => (lines, 16),
        "mail" => (lines, 15),
        _ => (lines, 1),
    }
}

/// The offset after each record of a response, apart from its OPT.
fn record_ends(response: &[u8]) -> Vec<usize> {
    let mut ends = Vec::new();
    let mut at = question_end(response);
    while at < response.len() - OPT {
        while (1..64).contains(&response[at]) {
            at += 1 + usize::from(response[at]);
        }
        at += if response[at] == 0 { 1 } else { 2 };
        at += 10 + usize::from(u16::from_be_bytes([response[at + 8], response[at + 9]]));
        ends.push(at);
    }
    ends
}

/// What is left of a whole response if only its first `fitting` records fit.
fn shorten(whole: &Message, fitting: usize) -> Message {
    let mut short = whole.clone();
    let required = whole.answers.len() + whole.authorities.len();
    short.answers.truncate(fitting);
    short.authorities.truncate(fitting.saturating_sub(whole.answers.len()));
    short.additionals.truncate(fitting.saturating_sub(required));

    // Additional records come as whole sets, and a referral needs the glue below its zone cut.
    let mut lacks_glue = false;
    if let Some(missing) = whole.additionals.get(short.additionals.len()) {
        short.additionals.retain(|record| record.name != missing.name);
        lacks_glue = whole.authorities.iter().any(|cut| cut.name.zone_of(&missing.name));
    }
    short.metadata.truncation = fitting < required || lacks_glue;
    short
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn both_paths_leave_out_only_what_does_not_fit(
        kind in prop::sample::select(vec!["addresses", "texts", "alias", "mail", "referral"]),
        owner in "[a-c]{1,60}(\\.[a-c]{1,60}){0,2}",
        host in "[x-z]{1,40}",
        count in 1usize..80,
    ) {
        let (lines, qtype) = page(kind, &owner, &host, count);
        let view = with_page(&View::new().with_anchor(&name("ct."), page_id("ct.")), "ct.", &lines);
        let service = Service::new(Arc::new(ArcSwap::from_pointee(view.clone())), None);
        let client = Client { address: [127, 0, 0, 1].into(), transport: Transport::Udp };
        let query = |payload: usize| query(&format!("{owner}.CT."), qtype, Some(payload as u16));

        let whole = respond(&view, &query(512), Transport::Stream).unwrap();
        let ends = record_ends(&whole);
        let whole = Message::from_vec(&whole).unwrap();

        // The sizes at which a record just fits, and just does not.
        let edges = ends.iter().flat_map(|end| [end + OPT - 1, end + OPT]);
        for size in edges.filter(|size| (512..1232).contains(size)).chain([512, 1232]) {
            let fitting = ends.iter().filter(|end| *end + OPT <= size).count();
            let expected = shorten(&whole, fitting);

            let Reply::Now(general) = service.reply(&query(size), client) else {
                panic!("a page's name needs no waiting");
            };
            let fast = super::fast_path::respond_at_once(&view, &query(size));
            if matches!(kind, "addresses" | "texts") {
                prop_assert_eq!(fast.is_some(), fitting == ends.len(), "{} octets", size);
            }
            for response in fast.iter().chain([&general]) {
                prop_assert!(response.len() <= size);
                prop_assert_eq!(&Message::from_vec(response).unwrap(), &expected, "{} octets", size);
            }
        }
    }
}

/// The wire form of a name, in its own letter case.
fn spelled(name: &str) -> Vec<u8> {
    [&parse_labels(name).unwrap()[..], &[0]].concat()
}

/// The response to a client without EDNS.
fn write(qtype: RecordType, answer: &Answer<'_>) -> Vec<u8> {
    let message = query("example.org.", qtype.0, None);
    wire::write(&Query::read(&message).unwrap(), answer, Transport::Udp)
}

/// Octets of the header and the question of [`write`].
const HEAD: usize = 12 + 13 + 4;

#[test]
fn names_in_mx_and_soa_records_are_compressed() {
    let check = |rtype, rdata: &[&[u8]], octets: usize| {
        let part = Part::made(None, rtype, 60, &rdata.concat());
        let response = write(rtype, &Answer { answer: vec![part], ..Answer::default() });
        assert_eq!(response.len(), HEAD + 12 + octets, "{:?}", render(&response));
    };
    let (server, mailbox) = (spelled("ns.example.org"), spelled("mail.example.org"));
    check(RecordType::MX, &[&[0, 10], &mailbox], 2 + 7);
    check(RecordType::SOA, &[&server, &mailbox, &[0xff; 20]], 5 + 7 + 20);
}

#[test]
fn a_chain_of_aliases_that_just_fits_is_whole() {
    for letters in ["abcdefg", "ABCDEFG"] {
        let (mut answer, mut owner) = (Answer::default(), None);
        for (letter, len) in letters.chars().zip([52, 52, 52, 52, 52, 52, 50]) {
            let target = spelled(&format!("{}.example.org", letter.to_string().repeat(len)));
            answer.answer.push(Part::made(owner.as_deref(), RecordType::CNAME, 60, &target));
            owner = Some(target.to_ascii_lowercase());
        }
        answer.answer.push(Part::made(owner.as_deref(), RecordType::A, 60, &[192, 0, 2, 7]));

        let response = write(RecordType::A, &answer);
        let lines = render(&response);
        assert_eq!((response.len(), &lines[0][..], lines.len()), (512, "NOERROR rd", 9));
    }
}
