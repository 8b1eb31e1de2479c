//! Lists from their text to the verdict about a name.

use djdns_base::util::text_file::TextFault;
use djdns_page::name::Name;
use proptest::{collection::vec, prelude::*, sample::select};

use super::*;
use crate::{limits::BLOCK_LINE_BYTES_MAX, query_name::QueryName};

fn compile(text: &str) -> CompiledList {
    CompiledList::parse(text.as_bytes(), ListBudget::FULL).unwrap()
}

fn merge(texts: &[&str]) -> BlockTable {
    BlockTable::merge(texts.iter().map(|text| ((*text).to_owned(), compile(text))).collect())
}

fn find(table: &BlockTable, name: &str) -> Option<ListMatch> {
    table.find(&QueryName::from(&Name::parse(name).unwrap()))
}

/// The verdicts about `ads.example` and a name below it: `b` is blocked, `e` excepted, and `-` not listed.
fn verdicts(text: &str) -> String {
    let table = merge(&[&format!("{text}\n||other.test^")]);
    assert_eq!((find(&table, "example"), find(&table, "bads.example")), (None, None), "{text}");
    let letter = |name| match find(&table, name) {
        Some(found) if found.is_exception => 'e',
        Some(_) => 'b',
        None => '-',
    };
    ["ads.example", "a.b.ads.example"].map(letter).iter().collect()
}

fn check(text: &str, expected: &str, unapplied_lines: u64) {
    assert_eq!(verdicts(text), expected, "{text}");
    let counts = compile(&format!("||other.test^\n{text}")).counts();
    assert_eq!(counts.unapplied_lines, unapplied_lines, "{text}");
}

#[test]
fn hosts_and_domains_block_the_exact_name() {
    for text in [
        "ads.example",
        "  ADS.Example.\t# comment",
        "0.0.0.0 ads.example",
        "0 ads.example#comment",
        "127.0.0.1\tlocalhost one.test  ads.example # two.test",
        ":: ads.example",
        "::1 ads.example",
        "|ads.example^",
        "://ads.example^",
        "local-data: \"ads.example. 60 IN A 0.0.0.0\"",
        "ads.example CNAME .",
        "ads.example 300 in cname *. ; comment",
        "ads.example A 0.0.0.0",
    ] {
        check(text, "b-", 0);
    }
    check("0.0.0.0 not/valid ads.example", "b-", 1);
}

#[test]
fn each_format_can_block_a_whole_domain() {
    for text in [
        "*.ads.example",
        "# Syntax: Domains (wildcards) without *.\nads.example",
        "[Adblock Plus]\n! Title\n||ads.example^",
        "||ads.example^|",
        "||ads.example",
        "ads.example^",
        "||ads.example^$important,all",
        "address=/ads.example/",
        "address=/one.test/.ads.example/0.0.0.0",
        "address=/ads.example/#",
        "local=/ads.example/ # comment",
        "server=/ads.example/",
        "server:\n  local-zone: \"ads.example.\" always_null",
        "local-zone: ads.example static # comment",
        "local-zone: \"ads.example\" redirect\nlocal-data: \"ads.example A 127.0.0.1\"",
        "ads.example CNAME .\none.test CNAME .\n*.ads.example CNAME rpz-drop.",
    ] {
        check(text, "bb", 0);
    }
    for text in ["*.ads.example CNAME .", "||*.ads.example^", ".ads.example^"] {
        check(text, "-b", 0);
    }
    check("address=/*.ads.example/", "-b", 0);
}

#[test]
fn what_dns_cannot_apply_is_counted() {
    for text in [
        "ads.example##.banner",
        "ads.example#@#.banner",
        "ads.example##div > a",
        "||ads.example^$third-party",
        "||ads.example^$important,client=10.0.0.1",
        "||ads.example^$dnsrewrite=192.0.2.1",
        "@@||ads.example^$document",
        "||ads.example/banner.png",
        "||ads.example.",
        "-ads.example^",
        "||ads*.example^",
        "/ads\\.example/",
        "||192.0.2.1^",
        "192.0.2.1",
        "192.0.2.1 ads.example",
        "https://ads.example/",
        "see ads.example",
        "example",
        "ads..example",
        "address=/ads.example/192.0.2.1",
        "address=/#/",
        "server=/ads.example/127.0.0.1",
        "local-zone: \".\" refuse",
        "local-zone: \"ads.example\" transparent",
        "local-zone: \"ads.example\" redirect\nlocal-data: \"ads.example A 192.0.2.1\"",
        "ads.example CNAME safe.example.",
        "ads.example A 192.0.2.1",
        "ads.example.rpz-nsdname CNAME .",
        "* CNAME .",
        &format!("{}.example", "a".repeat(64)),
        &format!("{}example", "a.".repeat(124)),
        &format!("0.0.0.0 ads.example{}", " a.test".repeat(BLOCK_LINE_BYTES_MAX)),
    ] {
        check(text, "--", 1);
    }
}

#[test]
fn the_preamble_of_a_hosts_file_is_no_rule() {
    let list = compile(
        "127.0.0.1 localhost localhost.localdomain local\n255.255.255.255 broadcasthost\nfe80::1%lo0 localhost\n\
         ff02::1 ip6-allnodes\n0.0.0.0 0.0.0.0\n\n0.0.0.0 ads.example\n10.0.0.1 nas.lan\n:: ads.example\n?",
    );
    let ListCounts { names, exceptions, unapplied_lines, first_unapplied_line, .. } = list.counts();
    assert_eq!((names, exceptions, unapplied_lines, first_unapplied_line), (1, 0, 2, Some(8)));
}

#[test]
fn the_name_of_a_policy_zone_is_taken_off() {
    for text in [
        "$TTL 2h\n@ IN SOA localhost. root.localhost. (1 6h 1h 1w 2h)\n  IN NS localhost.\nads.example CNAME .",
        "@ SOA (\n ns.test.\n root.test. ; a (comment)\n 1\n 2 3 4 5 )\n NS ns.test.\nads.example CNAME .",
        "RPZ.test. 60 IN SOA a. b. 1 2 3 4 5\nads.example.rpz.TEST. 60 IN CNAME .",
        "$ORIGIN rpz.test.\n@ SOA a. b. 1 2 3 4 5\nads.example CNAME .",
        "$ORIGIN .\nrpz.test SOA a. b. 1 2 3 4 5\n$ORIGIN example.rpz.test.\nads CNAME .",
    ] {
        check(text, "b-", 0);
    }
}

#[test]
fn exceptions_beat_all_but_important_blocks() {
    check("||a.b.ads.example^\n@@||ads.example^", "ee", 0);
    check("||ads.example^\n@@|ads.example^|", "eb", 0);
    check("local=/ads.example/\nserver=/b.ads.example/#", "be", 0);
    check("*.ads.example\nlocal-zone: b.ads.example always_transparent", "be", 0);
    check("*.ads.example\nads.example CNAME rpz-passthru.", "eb", 0);
    check("||ads.example^$important\n@@||b.ads.example^", "bb", 0);
    check("||ads.example^$important\n@@||b.ads.example^$important", "be", 0);
}

#[test]
fn badfilter_cancels_the_same_rule() {
    check("||ads.example^$badfilter\n||ads.example^", "--", 0);
    check("||ads.example^\n@@||ads.example^\n@@||ads.example^$badfilter", "bb", 0);
    check("||ads.example^\n||b.ads.example^$badfilter", "bb", 0);
}

#[test]
fn a_match_names_its_list_and_its_domain() {
    let table = merge(&["||one.test^", "||ads.example^\n||one.test^", "||zip^"]);
    let block = |list, label| Some(ListMatch { list, label, is_exception: false });
    assert_eq!(find(&table, "a.b.ads.example"), block(1, 2));
    assert_eq!(find(&table, "one.test"), block(0, 0));
    assert_eq!(find(&table, &format!("{}zip", "a.".repeat(125))), block(2, 125));
    assert_eq!(find(&table, &"a.".repeat(127)), None);
    assert_eq!(find(&table, "."), None);
    assert_eq!(table.source(2), "||zip^");

    for empty in [BlockTable::default(), merge(&[])] {
        assert!(empty.is_empty() && find(&empty, "one.test").is_none());
    }
}

#[test]
fn encodings_and_chunks_do_not_change_a_list() {
    let long_comment = "#".repeat(BLOCK_LINE_BYTES_MAX + 9);
    let text = format!("🎵 ?\n\n||Bücher.example^\n{long_comment}\n\u{feff}ads.example");
    let clean = compile("? ?\n||xn--bcher-kva.example^\nads.example\n");
    for end in ["\n", "\r\n", "\r"] {
        let text = format!("\u{feff}{}", text.replace('\n', end));
        let utf16 = |bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect();
        let files: [Vec<u8>; 3] =
            [text.clone().into_bytes(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)];
        for file in files {
            for size in [1, 7, file.len()] {
                let mut parser = ListParser::new(ListBudget::FULL);
                file.chunks(size).try_for_each(|chunk| parser.feed(chunk)).unwrap();
                let mut list = parser.finish().unwrap();
                list.counts.bytes = clean.counts.bytes;
                assert_eq!(list, clean, "{end:?} in chunks of {size}");
            }
        }
    }
    assert_eq!(compile("a.test\r\n\r\n?").counts().first_unapplied_line, Some(3));
    assert!(CompiledList::parse(b"ads.example # Gr\xfc\xdfe", ListBudget::FULL).is_ok());
}

#[test]
fn what_is_no_list_is_refused_by_its_kind() {
    let refusal = |bytes: &[u8]| CompiledList::parse(bytes, ListBudget::FULL).unwrap_err();
    assert_eq!(refusal(b"\n <!DOCTYPE html>\nads.example\n"), ListRefusal::Html);
    assert_eq!(refusal(&b"<p>".repeat(BLOCK_LINE_BYTES_MAX)), ListRefusal::Html);
    assert_eq!(refusal(b"\x1f\x8b\x08\0"), ListRefusal::Compressed);
    assert_eq!(refusal(b"ads.example\n\0\0\0"), ListRefusal::Binary);
    assert_eq!(refusal(b"a\0.\0b\0"), ListRefusal::Encoding(TextFault::UnmarkedUtf16));
    assert_eq!(refusal(b""), ListRefusal::NoNames { unapplied_lines: 0 });
    assert_eq!(
        refusal(b"# Title\n127.0.0.1 localhost"),
        ListRefusal::NoNames { unapplied_lines: 0 }
    );
    assert_eq!(refusal(b"404: Not Found\nForbidden"), ListRefusal::NoNames { unapplied_lines: 2 });
}

#[test]
fn a_list_over_its_budget_is_refused_at_once() {
    let budget = ListBudget { bytes: 100, names: 3 }.after(&compile("@@||a.test^").counts());
    assert_eq!(budget, ListBudget { bytes: 89, names: 2 });
    let feed = |text: &str| ListParser::new(budget).feed(text.as_bytes());
    assert_eq!(feed(&"#".repeat(89)), Ok(()));
    assert_eq!(feed(&"#".repeat(90)), Err(ListRefusal::TooManyBytes));
    assert_eq!(feed(&"a.test\nb.test\n".repeat(5)), Ok(()));
    assert_eq!(feed("a.test\nb.test\nc.test\n"), Err(ListRefusal::TooManyNames));
}

#[test]
fn a_stored_list_is_read_back_or_refused() {
    let store = |list: &CompiledList| {
        let mut bytes = Vec::new();
        list.write(&mut bytes).unwrap();
        bytes
    };
    let read = |mut bytes: &[u8]| CompiledList::read(&mut bytes);

    let names: Vec<String> = (0..10_000).map(|n| format!("ads{n}.example")).collect();
    let long = compile(&names.join("\n"));
    let table = BlockTable::merge(vec![(String::new(), read(&store(&long)).unwrap())]);
    assert!(names.iter().all(|name| find(&table, name).is_some()));
    assert!(names.iter().all(|name| find(&table, &format!("x{name}")).is_none()));

    let short = compile("||ads.example^\n@@||ok.ads.example^\n?");
    let bytes = store(&short);
    assert_eq!(read(&bytes).unwrap(), short);
    // Stored lists outlive the program, so the hash and the layout must not change within a version.
    assert_eq!(bytes.last_chunk(), Some(&[0xfc, 0x5d, 0xaa, 0xe9]));
    assert!(matches!(read(&[&bytes[..], b"x"].concat()), Err(StoredListError::Damaged)));
    for at in 0..bytes.len() {
        assert!(matches!(read(&bytes[..at]), Err(StoredListError::Damaged)), "cut at {at}");
        let mut changed = bytes.clone();
        changed[at] ^= 0x10;
        let error = read(&changed).unwrap_err();
        assert_eq!(matches!(error, StoredListError::OtherVersion), at == 7, "changed at {at}");
    }
}

/// An Adblock rule: whether it is important, whether it is an exception, its anchor and its name.
type PlainRule = (bool, bool, &'static str, String);

fn any_name() -> impl Strategy<Value = String> {
    vec(select(&["a", "b", "ab"][..]), 1..5).prop_map(|labels| labels.join("."))
}

fn any_rule() -> impl Strategy<Value = PlainRule> {
    let anchor = select(&["|", "||", "||*."][..]);
    (prop::bool::weighted(0.1), prop::bool::weighted(0.2), anchor, any_name())
}

proptest! {
    #[test]
    fn the_table_agrees_with_a_search_of_all_rules(
        lists in vec(vec(any_rule(), 1..30), 1..4),
        names in vec(any_name(), 20),
    ) {
        let spell = |(is_important, is_exception, anchor, name): &PlainRule| {
            let prefix = if *is_exception { "@@" } else { "" };
            format!("{prefix}{anchor}{name}^{}\n", if *is_important { "$important" } else { "" })
        };
        let texts: Vec<String> = lists.iter().map(|rules| rules.iter().map(spell).collect()).collect();
        let table = merge(&texts.iter().map(String::as_str).collect::<Vec<_>>());

        for name in names {
            let covers = |(_, _, anchor, listed): &&PlainRule| {
                (*anchor != "||*." && name == *listed) || (*anchor != "|" && name.ends_with(&format!(".{listed}")))
            };
            let weigh = |(is_important, is_exception, _, listed): &PlainRule| {
                (*is_important, *is_exception, listed.split('.').count())
            };
            let best = lists.iter().flatten().filter(covers).map(weigh).max();
            let found = find(&table, &name);
            let labels = name.split('.').count();
            prop_assert_eq!(
                found.map(|found| (found.is_exception, labels - found.label)),
                best.map(|(_, is_exception, depth)| (is_exception, depth))
            );
            if let Some(found) = found {
                prop_assert_eq!(lists[found.list].iter().filter(covers).map(weigh).max(), best);
            }
        }
    }
}
