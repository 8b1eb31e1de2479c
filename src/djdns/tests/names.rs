//! Claims, followed names and kept subpages, on a node with a fake disk and clock.

use std::{
    collections::BTreeSet,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use djdns_api::{
    names::{AddressSource, ClaimState},
    page::WishChange,
    problem::ProblemArea,
    text::problem::problems_in_areas,
};
use djdns_base::{id::Id, util::plural::to_strings};
use djdns_governance::{
    petition::{Petition, PetitionBody},
    presence::Presence,
    statement::{Body, Statement},
};
use djdns_handlers::{
    Api,
    names::{claim_name, find_problems, release_name, report_claim, set_address_following},
};
use djdns_node::{
    Node, addresses,
    addresses::AddressEvidence,
    env::Environment,
    follow_policy, follower,
    limits::{FOLLOW_REMOVAL_DELAY, KEPT_SUBPAGE_BYTES_MIN, KEPT_SUBPAGE_LOGS_BYTES_MAX},
    log::replay::PageLog,
    petitions::inbox,
    retention::{choice::PageChooser, policy::RetentionLimits},
    testing::{BEGIN, host, person},
};
use djdns_page::{
    entry::{Entry, Rdata, RecordSet, RecordSets},
    genesis::{Genesis, Parameters, RawGenesis},
    name::{Name, Owner},
    rdata::SiteRecord,
    record::{PageLink, RecordType},
    roster_rows,
};
use djdns_sites::node::listed_sites;
use djdns_store::fake::FakeDisk;
use djdns_sync::message::PetitionAnswer;

/// A disk, and a clock in seconds.
struct Machine(FakeDisk, Arc<AtomicU64>);

impl Machine {
    fn new() -> Machine {
        Machine(FakeDisk::new(), Arc::new(AtomicU64::new(BEGIN)))
    }

    fn open(&self) -> Arc<Node> {
        let clock = self.1.clone();
        let counter = AtomicU64::new(0);
        let milliseconds = Arc::new(move || clock.load(Ordering::Relaxed) * 1000);
        let random = move || Id::hash(&[&counter.fetch_add(1, Ordering::Relaxed).to_be_bytes()]);
        let env = Environment {
            disk: Arc::new(self.0.clone()),
            ticks: milliseconds.clone(),
            milliseconds,
            random: Arc::new(move || *random().as_bytes()),
            demonstration: false,
            ends_with_process: false,
            features: crate::FEATURES,
        };
        Node::open_in(env, Path::new("/data"), "a test", &mut |_, _, _| {}).unwrap()
    }

    fn wait(&self, seconds: u64) {
        self.1.fetch_add(seconds, Ordering::Relaxed);
    }
}

fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

/// A page of [`person`] with one record at each of these owners.
fn page_log(page: &str, records: &[(String, RecordType, Vec<u8>)]) -> PageLog {
    let page = name(page);
    let roster = roster_rows([(person().public(), 1)]);
    let genesis = RawGenesis::new(page.clone(), roster, Parameters::default(), BEGIN, Id::ZERO);
    let mut log = PageLog::default();
    log.raw.genesis = Genesis::admit(genesis).unwrap().encode();
    for (owner, rtype, data) in records {
        let owner = Owner::parse(owner, &page).unwrap();
        let set = RecordSet { rtype: *rtype, ttl: 300, rdata: vec![Rdata(data.clone().into())] };
        let sets = RecordSets::admit(vec![set], &owner, &page).unwrap();
        log.raw.entries.push(Entry::initial(owner, sets));
    }
    log
}

fn found(node: &Node, page: &str, records: &[(String, RecordType, Vec<u8>)]) -> Id {
    node.found_page(page_log(page, records), &mut |_, _, _| {}).unwrap().page().id()
}

fn link(owner: &str, page: Id) -> (String, RecordType, Vec<u8>) {
    let data = PageLink { page, beacons: Vec::new() }.to_rdata().unwrap();
    (owner.to_owned(), RecordType::PAGE, data)
}

fn address(owner: &str, octets: [u8; 4]) -> (String, RecordType, Vec<u8>) {
    (owner.to_owned(), RecordType::A, octets.to_vec())
}

#[test]
fn a_name_follows_an_interface_that_comes_and_goes() {
    let machine = Machine::new();
    let node = machine.open();
    let page = claim_name(&node, &name("lab"), None).unwrap().page;
    let source = AddressSource::Interface("wg0".to_owned());
    set_address_following(Api::offline(&node), &name("pc.lab"), Some(&source)).unwrap();
    drop(node);

    let node = machine.open();
    let check = |addresses: &[(&str, &str)], expect: &str, has_trouble: bool| {
        let by_interface = addresses.iter().map(|(at, ip)| ((*at).to_owned(), ip.parse().unwrap()));
        let evidence =
            AddressEvidence { by_interface: by_interface.collect(), ..interfaces(&["10.0.0.2"]) };
        follower::update_followed_names(&node, &|| evidence.clone());
        let followed = report_claim(&node, &node.name_key(&page).unwrap()).followed.remove(0);
        assert_eq!(format!("{:?}", followed.addresses), expect);
        assert_eq!(followed.trouble.is_some(), has_trouble);
    };
    let lan = ("eth0", "10.0.0.2");
    check(&[lan], "[]", true);
    check(&[lan, ("wg0", "100.64.0.2"), ("wg0", "fd00::2")], "[100.64.0.2, fd00::2]", false);
    for _ in 0..2 {
        check(&[lan], "[100.64.0.2, fd00::2]", true);
        machine.wait(FOLLOW_REMOVAL_DELAY.as_secs());
    }
    check(&[lan, ("wg0", "100.64.0.3"), ("wg0", "fd00::2")], "[100.64.0.3, fd00::2]", false);
}

fn interfaces(addresses: &[&str]) -> AddressEvidence {
    let interfaces = addresses.iter().map(|ip| ip.parse().unwrap()).collect();
    AddressEvidence { interfaces, ..AddressEvidence::default() }
}

/// P4 accepts: a statement of a name key on its own page.
/// P4 refuses: that statement on the page of another name key, or a statement for another author.
#[test]
fn a_name_key_signs_for_its_own_page_alone() {
    let node = Machine::new().open();
    let [one, other] =
        ["one", "other"].map(|text| claim_name(&node, &name(text), None).unwrap().page);
    let key = node.name_key(&one).unwrap();
    let presence = |author: djdns_base::key::PublicKey| {
        let node = vec![node.key().raw()];
        Body::Presence(Presence { node, ..Presence::new(author.raw(), BEGIN * 2000) })
    };
    let signed = key.sign(presence(key.public_key())).unwrap();
    assert_eq!(Statement::admit(signed.bytes()).unwrap().page(), one);
    assert!(node.page(&other).unwrap().admit(&signed).is_err());
    node.submit(&[signed]).unwrap();
    let foreign = key.sign(presence(node.name_key(&other).unwrap().public_key()));
    assert!(foreign.and_then(|signed| Statement::admit(signed.bytes())).is_err());
}

#[test]
fn a_claim_moves_records_and_refuses_taken_names() {
    let node = Machine::new().open();
    let records =
        [address("home", [9; 4]), address("a.deep", [8; 4]), link("taken", Id::hash(&[]))];
    let club = found(&node, "club", &records);
    node.join(&name("club"), &club).unwrap();
    let claim_in_club = |text: &str| claim_name(&node, &name(text), Some(&"club".to_owned()));
    let home = claim_in_club("home.club").unwrap();
    assert_eq!(home.state, ClaimState::NotGranted);
    let apex = node.page(&home.page).unwrap().ratified(&Owner::apex()).0;
    assert_eq!(
        addresses::addresses_in_records(&apex).collect::<Vec<_>>(),
        [std::net::IpAddr::from([9; 4])]
    );
    assert_eq!(claim_in_club("home.club").unwrap().page, home.page, "a second claim");
    for (text, why) in [
        ("taken.club", "is taken"),
        ("a.b.club", "not directly below"),
        ("nas.home.club", "needs no claim"),
        ("*.club", "without `*`"),
        ("a.localhost", "answers it itself"),
    ] {
        let failure = claim_in_club(text).unwrap_err();
        assert!(failure.to_string().contains(why), "{text}: {failure}");
    }
    assert!(
        claim_name(&node, &name("club"), None).unwrap_err().to_string().contains("another page")
    );
    assert_eq!(node.name_keys().unwrap().len(), 1);
    release_name(&node, &name("home.club")).unwrap();
    assert!(node.name_keys().unwrap().is_empty() && node.page(&home.page).is_none());

    let deep = node.page(&claim_in_club("deep.club").unwrap().page).unwrap();
    let moved: Vec<String> = deep.contents().iter().map(|(owner, _)| owner.to_string()).collect();
    assert_eq!(moved, ["a"]);
}

/// U1 accepts: a new address, and the removal of an address family that stays missing.
/// U1 refuses: an operation without a change, or for an address that is unknown.
#[test]
fn a_name_follows_only_real_changes() {
    let machine = Machine::new();
    let node = machine.open();
    let page = claim_name(&node, &name("lab"), None).unwrap().page;
    set_address_following(Api::offline(&node), &name("pc.lab"), Some(&AddressSource::Public))
        .unwrap();
    drop(node);
    let node = machine.open();
    let check = |evidence: AddressEvidence, expect: &str, is_written: bool| {
        let before = node.store.bytes(&page);
        let again = follower::update_followed_names(&node, &|| evidence.clone());
        let followed = report_claim(&node, &node.name_key(&page).unwrap()).followed.remove(0);
        assert_eq!(format!("{:?}", followed.addresses), expect);
        assert_eq!(node.store.bytes(&page) != before, is_written, "{evidence:?}");
        again
    };
    let seen = |last, own: &[&str]| AddressEvidence {
        dht: Some([9, 9, 9, last].into()),
        ..interfaces(own)
    };
    let both = ["10.0.0.2", "2001:db8::2"];
    let ipv4 = ["10.0.0.2"];
    check(interfaces(&ipv4), "[]", false);
    assert!(find_problems(&node)[0].to_string().contains("not known yet"));
    check(seen(1, &both), "[9.9.9.1, 2001:db8::2]", true);
    assert_eq!(check(seen(1, &both), "[9.9.9.1, 2001:db8::2]", false), None);
    check(interfaces(&both), "[9.9.9.1, 2001:db8::2]", false);
    for _ in 0..2 {
        check(interfaces(&[]), "[9.9.9.1, 2001:db8::2]", false);
        machine.wait(FOLLOW_REMOVAL_DELAY.as_secs());
    }
    assert_eq!(check(seen(2, &ipv4), "[9.9.9.2, 2001:db8::2]", true), Some(FOLLOW_REMOVAL_DELAY));
    machine.wait(FOLLOW_REMOVAL_DELAY.as_secs());
    check(seen(2, &ipv4), "[9.9.9.2]", true);
    assert_eq!(find_problems(&node), []);
    set_address_following(Api::offline(&node), &name("pc.lab"), None).unwrap();
    let before = node.store.bytes(&page);
    follower::update_followed_names(&node, &|| seen(3, &both));
    assert_eq!(node.store.bytes(&page), before);
}

#[test]
fn a_lost_address_is_reported_after_a_restart() {
    let machine = Machine::new();
    let node = machine.open();
    let club = found(&node, "club", &[address("www", [9, 9, 9, 1]), address("far", [8; 4])]);
    node.join(&name("club"), &club).unwrap();
    follower::update_followed_names(&node, &|| interfaces(&["9.9.9.1"]));
    drop(node);
    let node = machine.open();
    assert_eq!(find_problems(&node), []);
    follower::update_followed_names(&node, &|| interfaces(&["9.9.9.2"]));
    let [problem] = &find_problems(&node)[..] else { panic!("{:?}", find_problems(&node)) };
    let notice = problem.to_string();
    assert!(notice.starts_with("www.club still has the address 9.9.9.1"), "{notice}");
    assert!(notice.contains("club set www A 9.9.9.2"), "{notice}");
    follower::update_followed_names(&node, &|| interfaces(&["9.9.9.1"]));
    assert_eq!(find_problems(&node), []);
}

/// U1 accepts: small subpages of a hosted page.
/// U1 refuses: a large subpage, subpages beyond the limit, and the subpages of a page that this node does not host.
#[test]
fn a_host_keeps_a_bounded_set_of_subpages() {
    let node = Machine::new().open();
    let text = [&[250][..], &[b'x'; 250]].concat().repeat(100);
    let texts: Vec<_> = (0..11).map(|n| (format!("t{n}"), RecordType::TXT, text.clone())).collect();
    let small = found(&node, "small.club", &[]);
    let large = found(&node, "large.club", &texts);
    for id in [small, large] {
        node.lock_state().update_page(&id, |page| page.is_fetched = true);
    }
    let absent = Id::hash(&[b"absent"]);
    let club =
        found(&node, "club", &[link("small", small), link("large", large), link("absent", absent)]);
    let choose = |refused: &[Id]| {
        node.choose_subpages(node.links_of_hosted_pages(), &refused.iter().copied().collect())
    };
    assert_eq!(choose(&[]), []);
    host(&node, &club, &node.key());
    assert_eq!(choose(&[absent]), []);
    assert_eq!(choose(&[]), [djdns_dns::MissingPage { page: absent, name: name("absent.club") }]);
    let one_page = RetentionLimits { pages: 1, bytes: u64::MAX };
    assert_eq!(node.evict(&node.view().load().take_asked(), one_page, &BTreeSet::new()), [large]);

    let host_registry = |label: &str| {
        let page = |n: u16| Id::hash(&[label.as_bytes(), &n.to_be_bytes()]);
        let links: Vec<_> = (0..500).map(|n| link(&format!("n{n}"), page(n))).collect();
        let registry = found(&node, label, &links);
        node.join(&name(label), &registry).unwrap();
        host(&node, &registry, &node.key());
    };
    host_registry("registry");
    assert_eq!(choose(&[absent, large]).len(), 500);
    assert!(node.left_out_subpages().is_empty());

    host_registry("second");
    let kept = choose(&[absent, large]).len() + usize::from(node.is_retained_subpage(&small));
    let left_out: usize = node.left_out_subpages().values().map(Vec::len).sum();
    assert_eq!(kept as u64, KEPT_SUBPAGE_LOGS_BYTES_MAX / KEPT_SUBPAGE_BYTES_MIN);

    // No name leads to the small subpage, so it is not reported.
    assert_eq!(kept + left_out, 1000 + usize::from(node.is_retained_subpage(&small)));
}

#[test]
fn an_unlinked_fetched_page_lists_nothing() {
    let node = Machine::new().open();
    let linked = found(&node, "a.club", &[]);
    let unlinked = found(&node, "b.club", &[]);
    host(&node, &unlinked, &node.key());
    for id in [linked, unlinked] {
        node.lock_state().update_page(&id, |page| (page.is_fetched, page.is_used) = (true, false));
    }
    let club = found(&node, "club", &[link("a", linked)]);
    node.join(&name("club"), &club).unwrap();
    let pages = node.pages_for_features(|_| true);
    let ids: BTreeSet<Id> = pages.iter().map(|page| page.page().id()).collect();
    assert_eq!(ids, BTreeSet::from([club, linked]));
}

/// Makes a page one that a query brought, and whose participant named this node from another machine.
fn named_by_stranger(node: &Node, id: &Id) {
    host(node, id, &node.key());
    node.lock_state().update_page(id, |page| (page.is_fetched, page.is_used) = (true, false));
}

/// N2 accepts: a page that names this node, once the user follows it.
/// N2 refuses: sites, subpages, petitions, announcements and notices of a page that only names this node.
#[test]
fn a_page_gets_only_seals_until_the_user_chooses_it() {
    let machine = Machine::new();
    let node = machine.open();
    let site = SiteRecord { root: Id::hash(&[b"site"]), manifest_bytes: 90, files: 1, bytes: 9 };
    let site = ("www".to_owned(), RecordType::SITE, site.to_rdata());
    let page = found(&node, "a.far", &[site, link("absent", Id::hash(&[b"absent"]))]);
    node.join(&name("far"), &found(&node, "far", &[link("a", page)])).unwrap();
    machine.wait(60);
    named_by_stranger(&node, &page);
    let gets = |words: &str| {
        let key = djdns_base::key::SecretKey::from_seed(&[77; 32]);
        let author = key.public().raw();
        let owner = Owner::parse("x", &name("a.far")).unwrap();
        let asking =
            PetitionBody { author, owner, sets: Vec::new(), created: BEGIN, words: words.into() };
        let petition = Petition::sign(&page, &asking, &key).unwrap();
        let answer = inbox::hand_in(&node, [192, 0, 2, 1].into(), petition.bytes(), BEGIN);
        [
            listed_sites(&node).iter().any(|site| site.is_hosted),
            !node.choose_subpages(node.links_of_hosted_pages(), &BTreeSet::new()).is_empty(),
            node.is_announced(&page),
            matches!(answer, PetitionAnswer::Waiting(_)),
            !Api::offline(&node).node_status().petitions.is_empty(),
        ]
    };
    assert_eq!(gets("first"), [false; 5]);
    let problems = || {
        let all = Api::offline(&node).node_status().problems;
        to_strings(problems_in_areas(&all, &[ProblemArea::Storage, ProblemArea::General]))
    };
    let line = "a.far names this node, which only seals it. To host it: `djdns page follow a.far. --announce`";
    assert_eq!(problems(), [line]);
    assert!(node.page(&page).unwrap().page().height() > 0);
    let announce = WishChange { announce: Some(true), ..WishChange::default() };
    follow_policy::follow(&node, "a.far", &announce).unwrap();
    assert_eq!(gets("second"), [true; 5]);
    assert_eq!(problems(), [""; 0]);
}

/// U1 accepts: a kept subpage that names this node is hosted, also before the daemon has selected the subpages.
#[test]
fn a_kept_subpage_counts_as_chosen() {
    let node = Machine::new().open();
    let kept = found(&node, "a.ct", &[]);
    let unlinked = found(&node, "b.ct", &[]);
    let parent = found(&node, "ct", &[link("a", kept)]);
    node.join(&name("ct"), &parent).unwrap();
    [kept, unlinked].iter().for_each(|id| named_by_stranger(&node, id));
    let choices = || [parent, kept, unlinked].map(|id| node.who_chose_page(&id));
    assert_eq!(choices(), [PageChooser::User, PageChooser::Stranger, PageChooser::Stranger]);
    host(&node, &parent, &node.key());
    assert_eq!(choices(), [PageChooser::User, PageChooser::Subpage, PageChooser::Stranger]);
    node.choose_subpages(node.links_of_hosted_pages(), &BTreeSet::new());
    assert_eq!(choices(), [PageChooser::User, PageChooser::Subpage, PageChooser::Stranger]);
    assert!(node.is_hosted(&node.page(&kept).unwrap()));
}
