//! Compares the decision about a name with a plain model, and shows what clients get.

use std::net::Ipv4Addr;

use djdns_base::id::Id;
use djdns_page::{entry::RecordSets, name::Owner, record::RecordType};
use proptest::{collection::vec, prelude::*};

use super::*;
use crate::{
    Answer, PageMeta, Rcode, Source, Transport, View,
    answer::Part,
    block::{CompiledList, ListBudget},
    fast_path::{self, FastPathOutcome, SimpleQuery},
    follow,
    resolver::{LookupFuture, OutsideQuery, Resolver},
};

const PHONE: Asker = Asker { is_other_machine: true, ..Asker::THIS_MACHINE };
const PAGE_ADDRESS: [u8; 4] = [203, 0, 113, 1];

fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

/// The page `club.` with an address for all names, a mail server and an alias, and these local names and lists.
fn view_with(names: LocalNamesBuilder, list: &str) -> View {
    let club = name("club");
    let id = Id::hash(&[club.wire()]);
    let entry = |owner: &str, records: Vec<(RecordType, u32, Vec<u8>)>| {
        let owner = Owner::parse(owner, &club).unwrap();
        let sets = RecordSets::gather(records, &owner, &club).unwrap();
        (owner, sets)
    };
    let address = || (RecordType::A, 300, PAGE_ADDRESS.to_vec());
    let mail = (RecordType::MX, 300, [&[0, 10], name("nas.club").wire()].concat());
    let alias = (RecordType::CNAME, 300, name("ads.example").wire().to_vec());
    let entries = [
        entry("*", vec![address()]),
        entry("nas", vec![address(), mail]),
        entry("shop", vec![alias]),
    ];
    let meta = PageMeta { name: club.clone(), id, serial: 1, fresh: true, absence_ttl: u32::MAX };

    let names = Arc::new(names.finish());
    let lists = CompiledList::parse(list.as_bytes(), ListBudget::FULL).ok();
    let lists = Arc::new(BlockTable::merge(Vec::from_iter(lists.map(|it| ("ads.txt".into(), it)))));
    View::new().with_anchor(&club, id).with_page(meta, entries).with_local(&|local| {
        local.set_names(names.clone());
        local.set_lists(lists.clone());
    })
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Choice {
    Record,
    Override,
    Wildcard,
    BlockingOverride,
    Hosts,
    LoopbackInHosts,
    Text,
    Exception,
    Block,
    Rule,
    NeededHost,
    Listed,
    ListedDomain,
    ListException,
}

#[derive(Debug, PartialEq, Eq)]
enum Expected {
    Address([u8; 4]),
    Blocked,
    Forwarded,
}

/// Each entry has an address of its own.
fn address_of(index: usize) -> [u8; 4] {
    [10, 0, 0, index as u8]
}

/// Gives each choice that covers the name a rank, and takes the best.
fn model(choices: &[(Choice, String)], asked: &str, asker: Asker, is_paused: bool) -> Expected {
    use Choice::*;
    let is_below = |domain: &str| asked.ends_with(&format!(".{domain}"));
    let covers = |domain: &str| asked == domain || is_below(domain);
    if asked.ends_with(".club") {
        let local = choices.iter().position(|it| *it == (Record, asked.to_owned()));
        let local = local.filter(|_| asker.gets_local_page_names);
        return Expected::Address(local.map_or(PAGE_ADDRESS, address_of));
    }

    let mut ranked = Vec::new();
    for (index, (choice, domain)) in choices.iter().enumerate() {
        let depth = domain.split('.').count();
        let is_exact = asked == domain;
        ranked.extend(match choice {
            Record | Override | Hosts if is_exact => {
                Some((depth, 4, Expected::Address(address_of(index))))
            }
            Wildcard if is_below(domain) => Some((depth, 4, Expected::Address(address_of(index)))),
            Exception if covers(domain) => Some((depth, 3, Expected::Forwarded)),
            LoopbackInHosts if is_exact && asker.is_other_machine => {
                Some((depth, 2, Expected::Blocked))
            }
            LoopbackInHosts if is_exact => Some((depth, 4, Expected::Address([127, 0, 0, 1]))),
            BlockingOverride if is_exact => Some((depth, 2, Expected::Blocked)),
            Block if covers(domain) => Some((depth, 1, Expected::Blocked)),
            Rule if covers(domain) => Some((depth, 0, Expected::Forwarded)),
            NeededHost | Text if is_exact => Some((0, 2, Expected::Forwarded)),
            ListException if covers(domain) => Some((0, 1, Expected::Forwarded)),
            Listed if is_exact && asker.heeds_lists => Some((0, 0, Expected::Blocked)),
            ListedDomain if covers(domain) && asker.heeds_lists => Some((0, 0, Expected::Blocked)),
            _ => None,
        });
    }
    ranked.retain(|(_, _, expected)| !(is_paused && *expected == Expected::Blocked));
    let best = ranked.into_iter().max_by_key(|(depth, rank, _)| (*depth, *rank));
    best.map_or(Expected::Forwarded, |(_, _, expected)| expected)
}

fn build(choices: &[(Choice, String)]) -> View {
    let mut names = LocalNamesBuilder::default();
    let mut list = String::new();
    for (index, (choice, text)) in choices.iter().enumerate() {
        let (domain, address) = (name(text), address_of(index).into());
        match choice {
            Choice::Record => names.add_address(&domain, Precedence::OverPages, address),
            Choice::Override => names.add_address(&domain, Precedence::BelowPages, address),
            Choice::Wildcard => {
                names.add_address(&name(&format!("*.{text}")), Precedence::OverPages, address);
            }
            Choice::BlockingOverride => {
                names.add_address(&domain, Precedence::BelowPages, [0; 4].into());
            }
            Choice::Hosts => names.add_host(&domain, address, true),
            Choice::LoopbackInHosts => names.add_host(&domain, Ipv4Addr::LOCALHOST.into(), true),
            Choice::Text => {
                names.add_record(&domain, Precedence::OverPages, RecordType::TXT, None, b"\0");
            }
            Choice::Exception => names.allow(&domain),
            Choice::Block => names.block(&domain),
            Choice::Rule => names.add_rule(&domain),
            Choice::NeededHost => names.add_needed_host(&domain),
            Choice::Listed => list += &format!("0.0.0.0 {text}\n"),
            Choice::ListedDomain => list += &format!("||{text}^\n"),
            Choice::ListException => list += &format!("@@||{text}^\n"),
        }
    }
    view_with(names, &list)
}

fn any_name() -> impl Strategy<Value = String> {
    "([ab]\\.){1,3}(example|example|example|club)"
}

/// Choices in which a name, and a wildcard, has at most one entry.
fn any_choices() -> impl Strategy<Value = Vec<(Choice, String)>> {
    use Choice::*;
    const EXACT: [Choice; 6] = [Text, Record, Override, BlockingOverride, Hosts, LoopbackInHosts];
    let others =
        [Wildcard, Exception, Block, Rule, NeededHost, Listed, ListedDomain, ListException];
    let choice = proptest::sample::select([&EXACT[..], &others].concat());
    vec((choice, any_name()), 0..14).prop_map(|mut choices| {
        let mut seen = std::collections::HashSet::new();
        choices.retain(|(choice, domain)| {
            let is_entry = EXACT.contains(choice) || *choice == Wildcard;
            !is_entry || seen.insert((*choice == Wildcard, domain.clone()))
        });
        choices
    })
}

fn query(asked: &str, qtype: RecordType, has_edns: bool) -> Vec<u8> {
    let header = [0, 7, 1, 0x20, 0, 1, 0, 0, 0, 0, 0, u8::from(has_edns)];
    let opt = &[0, 0, 41, 4, 208, 0, 0, 0, 0, 0, 0][..if has_edns { 11 } else { 0 }];
    [&header[..], name(asked).wire(), &qtype.0.to_be_bytes(), &[0, 1], opt].concat()
}

proptest! {
    #[test]
    fn the_decision_is_that_of_a_plain_model(
        choices in any_choices(),
        all_asked in vec(any_name(), 12),
        is_paused in proptest::bool::weighted(0.2),
    ) {
        let view = build(&choices).with_local(&|local| local.set_paused(is_paused));
        for asked in &all_asked {
            for asker in [Asker::THIS_MACHINE, PHONE, Asker::default()] {
                let answer = Answer::look_up_for(&view, &(&name(asked)).into(), RecordType::A, asker);
                let address = answer.answer.iter().flat_map(Part::iter).next();
                let found = match address.map(|record| <[u8; 4]>::try_from(record.rdata).unwrap()) {
                    None if answer.outside.is_some() => Expected::Forwarded,
                    Some([0, 0, 0, 0]) if answer.source == Source::Blocked => Expected::Blocked,
                    address => Expected::Address(address.unwrap()),
                };
                prop_assert_eq!(found, model(&choices, asked, asker, is_paused), "{} {:?}", asked, asker);
            }
        }
    }

    #[test]
    fn the_fast_path_says_the_same(
        choices in any_choices(),
        all_asked in vec(any_name(), 12),
        qtype in proptest::sample::select(vec![RecordType::A, RecordType::AAAA, RecordType::HTTPS]),
        has_edns: bool,
    ) {
        let view = build(&choices);
        for asked in &all_asked {
            let message = query(asked, qtype, has_edns);
            let (mut path, mut buffer) = (QueryName::ROOT, [0; 1232]);
            let simple = SimpleQuery::parse(&message, &mut path).unwrap();
            let written = match fast_path::try_fast_path(&view, &simple, false, &mut buffer) {
                FastPathOutcome::Written(written) => Some(written),
                FastPathOutcome::Outside => {
                    fast_path::answer_if_blocked(&view, &simple, Ipv4Addr::LOCALHOST.into(), false, &mut buffer)
                }
                FastPathOutcome::Unsupported | FastPathOutcome::TooLong => None,
            };
            if let Some(written) = written {
                let general = crate::respond(&view, &message, Transport::Udp).unwrap();
                prop_assert_eq!(&buffer[..written.len], &general[..], "{}", asked);
            }
        }
    }
}

/// An upstream at which each name below `cloaked.example` is an alias of `ads.example`, and which has no other records.
struct CloakingUpstream;

impl Resolver for CloakingUpstream {
    fn at_once(&self, wanted: &OutsideQuery) -> Option<Answer<'static>> {
        let target = name("ads.example");
        let mut answer = Answer { source: Source::Cache, authentic: true, ..Answer::default() };
        let is_alias = wanted.name.cut_at(name("cloaked.example").wire()).is_some();
        if is_alias {
            answer.answer.push(Part::made(None, RecordType::CNAME, 60, target.wire()));
        }
        let owner = is_alias.then(|| target.wire());
        answer.answer.push(Part::made(owner, wanted.qtype, 60, &[1, 1, 0, 0]));
        Some(answer)
    }

    fn resolve(&self, _: OutsideQuery) -> LookupFuture<'_> {
        unreachable!("all answers come at once")
    }
}

/// The source of an answer, and the types of its record sets.
fn ask(view: &View, asked: &str, qtype: RecordType, asker: Asker) -> (Source, Vec<RecordType>) {
    let name = QueryName::from(&name(asked));
    let mut answer = Answer::look_up_for(view, &name, qtype, asker);
    if answer.outside.is_some() {
        let wanted = OutsideQuery { name, qtype, dnssec_ok: false, checking_disabled: false };
        answer = follow::follow_cached_aliases(view, answer, wanted, &CloakingUpstream).unwrap();
    }
    assert_eq!(answer.rcode, Rcode::NOERROR, "{asked}");
    assert!(!(answer.authentic && asked == "photos.example"), "a local name has AD");
    (answer.source, answer.answer.iter().map(|part| part.rtype).collect())
}

#[test]
fn a_list_blocks_behind_aliases_except_those_of_own_names() {
    let mut names = LocalNamesBuilder::default();
    names.allow(&name("wanted.cloaked.example"));
    let target = name("ads.example");
    names.add_record(
        &name("mine.example"),
        Precedence::OverPages,
        RecordType::CNAME,
        None,
        target.wire(),
    );
    let view = view_with(names, "||ads.example^\n||nas.club^\n");

    let source = |asked| ask(&view, asked, RecordType::A, PHONE).0;
    assert_eq!(source("ads.example"), Source::Blocked);
    assert_eq!(source("www.cloaked.example"), Source::Blocked);
    assert_eq!(source("nas.club"), Source::Page);
    for own in ["wanted.cloaked.example", "mine.example", "shop.club"] {
        assert_eq!(source(own), Source::Cache, "{own}");
    }
}

#[test]
fn an_address_hides_the_other_ways_to_an_address() {
    use RecordType as Type;
    let mut names = LocalNamesBuilder::default();
    for local in ["photos.example", "www.cloaked.example", "nas.club", "shop.club"] {
        names.add_address(&name(local), Precedence::OverPages, [192, 168, 1, 20].into());
    }
    let view = view_with(names, "");

    let types = |asked, qtype| ask(&view, asked, qtype, PHONE).1;
    for local in ["photos.example", "www.cloaked.example", "nas.club", "shop.club"] {
        assert_eq!(types(local, Type::A), [Type::A]);
        for hidden in [Type::AAAA, Type::HTTPS, Type::SVCB, Type::CNAME] {
            assert_eq!(types(local, hidden), [], "{local} {hidden}");
        }
    }
    assert_eq!(types("photos.example", Type::TXT), [Type::TXT]);
    assert_eq!(types("nas.club", Type::MX), [Type::MX]);
    assert_eq!(types("www.cloaked.example", Type::TXT), []);
    assert_eq!(types("shop.club", Type::TXT), []);

    // The page's address is not slipped in beside its mail server.
    let mail = Answer::look_up_for(&view, &(&name("nas.club")).into(), Type::MX, PHONE);
    assert!(mail.additional.is_empty() && !mail.authentic);
}

#[test]
fn secondaries_and_the_public_get_the_pages_own_name() {
    let mut names = LocalNamesBuilder::default();
    names.add_address(&name("nas.club"), Precedence::OverPages, [192, 168, 1, 20].into());
    let view = view_with(names, "");

    let source = |address: [u8; 4], wants_recursion, is_signed| {
        let asker = Asker::of_client(address.into(), wants_recursion, is_signed);
        ask(&view, "nas.club", RecordType::A, asker).0
    };
    assert_eq!(source([192, 168, 1, 50], true, false), Source::Local);
    assert_eq!(source([127, 0, 0, 1], false, false), Source::Local);
    assert_eq!(source([198, 51, 100, 7], false, false), Source::Page);
    assert_eq!(source([127, 0, 0, 1], true, true), Source::Page);
}

#[test]
fn other_machines_get_no_loopback_address_of_the_hosts_file() {
    let mut names = LocalNamesBuilder::default();
    for host in ["server.example", "both.example", "tracker.example"] {
        names.add_host(&name(host), [127, 0, 1, 1].into(), true);
    }
    names.add_host(&name("both.example"), [192, 168, 1, 2].into(), true);
    names.mark_machine_name(&name("server.example"));
    let view = view_with(names, "");

    assert_eq!(ask(&view, "server.example", RecordType::A, Asker::THIS_MACHINE).0, Source::Local);
    assert_eq!(ask(&view, "server.example", RecordType::A, PHONE).0, Source::Cache);
    assert_eq!(ask(&view, "tracker.example", RecordType::A, PHONE).0, Source::Blocked);
    let both = Answer::look_up_for(&view, &(&name("both.example")).into(), RecordType::A, PHONE);
    let addresses: Vec<&[u8]> =
        both.answer.iter().flat_map(Part::iter).map(|it| it.rdata).collect();
    assert_eq!(addresses, [[192, 168, 1, 2]]);
}

#[test]
fn local_names_come_before_special_names() {
    use RecordType as Type;
    let mut names = LocalNamesBuilder::default();
    names.add_address(&name("printer.local"), Precedence::BelowPages, [192, 168, 1, 9].into());
    names.add_address(&name("closed.example"), Precedence::BelowPages, [192, 168, 1, 7].into());
    names.hide_other_types(&name("closed.example"));
    names.add_record(
        &name("old.example"),
        Precedence::OverPages,
        Type::DNAME,
        None,
        name("club").wire(),
    );
    let view = view_with(names, "");

    let here = |asked, qtype| ask(&view, asked, qtype, Asker::THIS_MACHINE);
    assert_eq!(here("printer.local", Type::ANY), (Source::Local, vec![Type::A]));
    // Multicast names have no other records in the DNS, and this one exists.
    assert_eq!(here("printer.local", Type::MX), (Source::Special, vec![]));
    assert_eq!(here("9.1.168.192.in-addr.arpa", Type::PTR), (Source::Local, vec![Type::PTR]));
    assert_eq!(here("closed.example", Type::MX), (Source::Local, vec![]));
    assert_eq!(here("nas.old.example", Type::A).1, [Type::DNAME, Type::CNAME, Type::A]);
}

#[test]
fn the_steps_show_what_was_overruled() {
    let mut names = LocalNamesBuilder::default();
    names.allow(&name("ok.ads.example"));
    names.block(&name("ads.example"));
    let view = view_with(names, "||ads.example^\n");

    let outcomes = |view: &View, asked| -> Vec<StepOutcome> {
        let steps = view.local().explain(&(&name(asked)).into(), Place::Outside);
        steps.iter().map(|step| step.outcome).collect()
    };
    use StepOutcome::{Decides, Overruled, Paused};
    assert_eq!(outcomes(&view, "ok.ads.example"), [Decides, Overruled, Overruled]);
    assert_eq!(outcomes(&view, "ads.example"), [Decides, Overruled]);
    assert_eq!(
        outcomes(&view.with_local(&|local| local.set_paused(true)), "ads.example"),
        [Paused, Paused]
    );
}
