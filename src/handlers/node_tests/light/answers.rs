//! Compares the answers of a light copy with the answers of the whole page, for random pages.

use djdns_dns::{
    Answer, Rcode, Transport, answer::Part, fast_path, packed_name::PackedName,
    query_name::QueryName, respond,
};
use djdns_os::limits::UDP_ANSWER_BYTES_MAX;

use super::{lab::*, *};

const LABELS: [&str; 4] = ["a", "b", "c", "sub"];

/// Numbers that follow from a seed.
struct Chance(u64);

impl Chance {
    fn below(&mut self, count: usize) -> usize {
        self.0 += 1;
        usize::from(Id::hash(&[&self.0.to_be_bytes()]).as_bytes()[0]) % count
    }

    /// An owner of one to `most` labels.
    fn owner(&mut self, most: usize) -> String {
        let labels: Vec<&str> = (0..=self.below(most)).map(|_| LABELS[self.below(4)]).collect();
        labels.join(".")
    }

    fn target(&mut self) -> Vec<u8> {
        name(&format!("{}.ct", self.owner(3))).wire().to_vec()
    }
}

/// Entries with wildcards, aliases, delegations, occluded names and a link, among enough hosts for several buckets.
fn random_page(chance: &mut Chance, sub: Id) -> Vec<Record> {
    let mut records =
        BTreeMap::from([("sub".to_owned(), (RecordType::PAGE, sub.as_bytes().to_vec()))]);
    if chance.below(3) == 0 {
        records.insert("*".to_owned(), (RecordType::A, vec![10, 0, 0, 0]));
    }
    for n in 0..24 {
        let owner = chance.owner(3);
        let address = (RecordType::A, vec![10, 0, 1, n]);
        let (owner, record) = match chance.below(12) {
            0 => {
                let server = format!(
                    "{}.{}",
                    LABELS[chance.below(3)],
                    if n % 2 == 0 { &owner } else { "b" }
                );
                records.entry(server.clone()).or_insert(address);
                (owner, (RecordType::NS, name(&format!("{server}.ct")).wire().to_vec()))
            }
            8 => (owner, (RecordType::NS, chance.target())),
            1 => (owner, (RecordType::DNAME, chance.target())),
            2 | 3 => (owner, (RecordType::CNAME, chance.target())),
            4 => (owner, (RecordType::MX, [&[0, 1][..], &chance.target()].concat())),
            5 | 6 => (format!("*.{owner}"), address),
            7 => (format!("*.{owner}"), (RecordType::CNAME, chance.target())),
            _ => (owner, address),
        };
        records.entry(owner).or_insert(record);
    }
    records.insert("@".to_owned(), (RecordType::BEACON, b"\x01x".to_vec()));
    records
        .into_iter()
        .map(|(owner, (rtype, data))| (owner, rtype, data))
        .chain(hosts(700))
        .collect()
}

fn rows(parts: &[Part<'_>]) -> Vec<String> {
    let row = |part: &Part<'_>| {
        let records: Vec<_> =
            part.iter().map(|record| (record.ttl, record.rdata.to_vec())).collect();
        format!("{:?} {} {records:?}", part.owner, part.rtype)
    };
    parts.iter().map(row).collect()
}

/// Whether the whole page denies a name only because an empty non-terminal hides a wildcard from it.
fn hides_wildcard(page: &PageView, asked: &Name, whole: &Answer<'_>) -> bool {
    let aliases = whole.answer.iter().filter(|part| part.rtype == RecordType::CNAME);
    let last =
        aliases.flat_map(Part::iter).last().map(|record| Name::from_wire(record.rdata).unwrap());
    let owner = last.as_ref().unwrap_or(asked).relative_to(&page.meta().name).unwrap();
    let mut above = std::iter::successors(Some(owner), Owner::parent);
    let encloser = above.find_map(|owner| page.node(owner.wire()));
    let has_wildcard = |owner: Owner| page.node(&[APEX_WILDCARD, owner.wire()].concat()).is_some();
    whole.authority.iter().any(|part| part.rtype == RecordType::SOA)
        && encloser.is_some_and(PackedName::is_empty)
        && above.any(has_wildcard)
}

fn query(asked: &Name, rtype: RecordType) -> Vec<u8> {
    [&[0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0], asked.wire(), &rtype.0.to_be_bytes(), &[0, 1]].concat()
}

/// Makes buckets so small that nearly every owner needs its own, and starts without any.
fn use_small_buckets(lab: &Lab) {
    let mut copy = lab.node.light_copy(&lab.page).unwrap();
    (copy.buckets, copy.sampled) = (Arc::default(), Some(1 << 20));
    lab.node.replace_light_copy(copy);
}

/// N12 accepts: answers that equal the whole page's answers, but for the differences that the rule lists.
#[test]
fn answers_equal_those_of_the_whole_page() {
    compare_random_pages(true);
}

/// A copy that the user has not chosen has no exception for hidden wildcards. It asks for the whole page instead.
#[test]
fn an_unchosen_copy_gives_no_denied_records() {
    compare_random_pages(false);
}

fn compare_random_pages(is_chosen: bool) {
    let seeds = if std::env::var_os("DJDNS_FULL").is_some() { 400 } else { 8 };
    let types = [RecordType::A, RecordType::MX, RecordType::DS, RecordType::PAGE, RecordType::ANY];
    let mut seen: BTreeMap<&str, usize> = BTreeMap::new();
    for seed in 0..seeds {
        let chance = &mut Chance(seed << 32);
        let (sub, raw) = found("sub.ct", vec![("a".to_owned(), RecordType::A, vec![10, 9, 9, 9])]);
        let mut lab = match is_chosen {
            true => Lab::with_light_copy(1, random_page(chance, sub)),
            false => Lab::with_unchosen_light_copy(random_page(chance, sub)),
        };
        [&lab.node, &lab.peers[0]].into_iter().for_each(|node| hold(node, &raw));
        lab.change(0, &format!("{}.a", chance.owner(1)), Some(1));
        lab.change(0, "n5", None);
        lab.wait(80);
        let fixed = ["ct", "ct", "n5.ct", "x.ct", "*.a.ct", "x.*.a.ct"];
        for n in 0..150 {
            // With fewer than 64 names, the copy keeps the given size of buckets.
            if seed % 2 == 1 && n % 10 == 0 {
                use_small_buckets(&lab);
            }
            let asked =
                fixed.get(n).map_or_else(|| format!("{}.ct", chance.owner(4)), ToString::to_string);
            let rtype =
                if n == 0 { RecordType::BEACON } else { types[chance.below(8).saturating_sub(3)] };
            lab.fetch(&asked, rtype);
            let context = format!("seed {seed}: {asked} {rtype}");
            let asked = name(&asked);
            let [light_view, whole_view] =
                [&lab.node, &lab.peers[0]].map(|node| node.view().load_full());
            let path = QueryName::from(&asked);
            let [light, whole] =
                [&light_view, &whole_view].map(|view| Answer::look_up(view, &path, rtype));
            let message = query(&asked, rtype);
            let (mut scratch, mut buffer) = (QueryName::ROOT, [0; UDP_ANSWER_BYTES_MAX as usize]);
            if let Some(written) =
                fast_path::answer(&light_view, &message, false, &mut scratch, &mut buffer)
            {
                let full = respond(&light_view, &message, Transport::Udp);
                assert_eq!(Some(&buffer[..written.len]), full.as_deref());
                *seen.entry("fast").or_default() += 1;
            }
            let is_withheld =
                light.lacking.as_ref().is_some_and(|it| light_view.needs_whole_page(it));
            if hides_wildcard(whole_view.page(&lab.page).unwrap(), &asked, &whole) {
                *seen.entry("hidden wildcard").or_default() += 1;
                if is_chosen {
                    continue;
                }
            }
            if is_withheld {
                assert!(!is_chosen && light.rcode == Rcode::SERVFAIL, "{context}");
                assert!(light.answer.is_empty(), "{context}");
                continue;
            }
            let is_absent = whole.rcode == Rcode::NXDOMAIN && light.rcode == Rcode::NOERROR;
            assert!(is_absent || light.rcode == whole.rcode, "{context}: {}", light.rcode);
            assert_eq!(light.authoritative, whole.authoritative, "{context}");
            assert_eq!(rows(&light.answer), rows(&whole.answer), "{context}");
            assert_eq!(rows(&light.authority), rows(&whole.authority), "{context}");
            let additional = rows(&light.additional);
            let all = rows(&whole.additional);
            let is_referral = whole.authority.iter().any(|part| part.rtype == RecordType::NS);
            assert!(additional.iter().all(|row| all.contains(row)), "{context}");
            assert!(!is_referral || additional == all, "{context}");
            let kind = match (is_referral, whole.answer.len()) {
                _ if is_absent => "absent",
                (true, _) if all.is_empty() => "referral",
                (true, _) => "glue",
                (_, 0) => "no data",
                (_, 1) => "records",
                _ => "alias",
            };
            *seen.entry(kind).or_default() += 1;
        }
    }
    assert_eq!(seen.len(), 8, "{seen:?}");
}

#[test]
fn buckets_are_fetched_label_by_label_up_to_a_cut() {
    let (sub, raw) = found("sub.ct", hosts(1));
    let mut records = hosts(10);
    records.push(("sub".to_owned(), RecordType::PAGE, sub.as_bytes().to_vec()));
    records.push(("out".to_owned(), RecordType::NS, name("ns.example").wire().to_vec()));
    records.push(("www.deep".to_owned(), RecordType::A, vec![10, 0, 0, 1]));
    let mut lab = Lab::with_light_copy(1, records);
    use_small_buckets(&lab);
    hold(&lab.node, &raw);
    assert!(!lab.node.is_linked(lab.node.page(&sub).unwrap().page()));
    let mut fetched = |asked| lab.fetch(asked, RecordType::A);
    assert_eq!(fetched("n0.sub.ct"), ["sub.ct."]);
    assert_eq!(fetched("a.b.out.ct"), ["out.ct."]);
    assert_eq!(fetched("n1.ct"), ["n1.ct."]);
    assert_eq!(fetched("www.deep.ct"), ["deep.ct.", "www.deep.ct."]);
    assert_eq!(fetched("x.n1.ct"), ["x.n1.ct.", "*.n1.ct."]);
    // NXDOMAIN here would make resolvers lose www.deep.ct (RFC 8020).
    assert_eq!(lab.ask("deep.ct"), "NOERROR");
    assert!(lab.node.is_linked(lab.node.page(&sub).unwrap().page()));
}

#[test]
fn a_copy_with_all_buckets_answers_nxdomain() {
    let mut lab = Lab::with_light_copy(1, hosts(10));
    assert_eq!([lab.ask("n3.ct"), lab.ask("x.ct")], ["NOERROR 3", "NXDOMAIN"]);
}
