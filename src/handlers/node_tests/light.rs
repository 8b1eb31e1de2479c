//! Tests of light copies, from the requests to peers down to the disk.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use djdns_base::{id::Id, key::SecretKey, time::Timestamp};
use djdns_config::peers::Lan;
use djdns_dns::{
    Answer, MissingPage, PageView, Rcode, Trouble, limits::MISS_PATIENCE, query_name::QueryName,
};
use djdns_governance::chain::ChainProof;
use djdns_node::{
    Node,
    light::bucket_digests,
    limits::LIGHT_BUCKETS_MAX,
    retention::{QUERIED_PAGE_LIMITS, policy::RetentionLimits},
};
use djdns_os::clock;
use djdns_page::{
    codec,
    entry::Rdata,
    limits::BUCKET_BYTES_MAX,
    name::{Name, Owner},
    record::RecordType,
    trie::partial::KeyPrefix,
};
use djdns_peers::{PeersOptions, PeersService, load_address_book};
use djdns_sync::{
    Event, FollowPolicy, Input, LookupTerms, Pace,
    light_copy::{APEX_WILDCARD, LightStore as _},
    limits::LIGHT_COPY_THRESHOLD_BYTES,
    message::Request,
};
use lab::{Lab, Record, founder, hosts, name};

mod answers;
mod lab;
mod small_pages;

/// A name of `hosts` whose bucket the node does not have.
fn unfetched(lab: &Lab) -> (String, String) {
    let copy = lab.node.light_copy(&lab.page).unwrap();
    let is_missing =
        |n: &u8| copy.sets(&Owner::parse(&format!("n{n}"), &copy.name).unwrap()).is_none();
    let n = (0..255).find(is_missing).unwrap();
    (format!("n{n}.ct"), format!("NOERROR {n}"))
}

fn is_stuck(lab: &Lab, words: &str) -> bool {
    lab.events
        .iter()
        .any(|event| matches!(event, Event::Stuck { why, .. } if why.to_text().contains(words)))
}

/// Changes each item of the responses to one kind of request.
fn forge(is_meant: fn(&Request) -> bool, change: fn(&[u8]) -> Vec<u8>) -> Option<lab::Fault> {
    Some(Box::new(move |request, answer| {
        if !is_meant(request) {
            return Some(answer);
        }
        let items = request.read_items(&answer).unwrap().into_iter();
        Some(codec::encode(&items.map(|item| Rdata(change(&item.0).into())).collect::<Vec<_>>()))
    }))
}

/// Makes a peer leave out its known seal, which would show where its history diverges.
fn hide_known_seal(lab: &mut Lab, peer: usize) {
    let node = lab.peers[peer].clone();
    lab.faults[peer] = Some(Box::new(move |request, answer| {
        let Request::Chain(above) = request else { return Some(answer) };
        let proofs = node.ladder(&above.page)?.above(above.height);
        Some(codec::encode(
            &proofs.iter().map(|proof| Rdata(proof.encode().into())).collect::<Vec<_>>(),
        ))
    }));
}

fn is_subtrees(request: &Request) -> bool {
    matches!(request, Request::Subtrees(_))
}

/// T8 accepts: an entry of a light copy.
/// T8 refuses: a name that a light copy takes for absent.
#[test]
fn only_entries_of_a_light_copy_are_authentic() {
    let mut lab = Lab::with_light_copy(1, hosts(2000));
    for (asked, expect) in [("n7.ct", true), ("absent.ct", false)] {
        lab.ask(asked);
        let view = lab.node.view().load_full();
        let path = (&name(asked)).into();
        let answer = Answer::look_up(&view, &path, RecordType::A);
        assert_eq!((answer.authentic, answer.lacking), (expect, None), "{asked}");
    }
}

#[test]
fn a_name_takes_at_most_four_round_trips() {
    let mut lab = Lab::with_light_copy(1, hosts(3000));
    // The seal is outdated by the time of the query.
    lab.change(0, "other", Some(1));
    let (asked, expect) = unfetched(&lab);
    lab.exchanges.clear();
    assert_eq!(lab.ask(&asked), expect);
    let rounds: BTreeSet<usize> = lab.exchanges.iter().map(|exchange| exchange.round).collect();
    let bytes: usize = lab.exchanges.iter().map(|exchange| exchange.bytes).sum();
    assert!(rounds.len() <= 4 && bytes < 30_000, "{rounds:?}, {bytes}");
    let copy = lab.node.light_copy(&lab.page).unwrap();
    assert!((2400..3750).contains(&copy.names().unwrap()) && copy.seal.newest.height == 2);
    assert!(lab.node.page(&lab.page).is_none() && !lab.node.store.has(&lab.page));
    lab.exchanges.clear();
    assert!(lab.ask(&asked) == expect && lab.exchanges.is_empty());
}

#[test]
fn fetched_names_follow_seals_and_stay_offline() {
    let mut lab = Lab::with_light_copy(1, hosts(2000));
    assert_eq!([lab.ask("n1.ct"), lab.ask("n2.ct")], ["NOERROR 1", "NOERROR 2"]);
    lab.change(0, "n1", Some(101));
    lab.change(0, "n2", None);
    lab.exchanges.clear();
    lab.wait(1);
    let bytes: usize = lab.exchanges.iter().map(|exchange| exchange.bytes).sum();
    assert!(lab.height() == 3 && bytes < 12_000, "{bytes}");
    lab.restart();
    assert_eq!([lab.ask("n1.ct"), lab.ask("n2.ct")], ["NOERROR 101", "NOERROR"]);
    let (asked, expect) = unfetched(&lab);
    assert_eq!(lab.ask(&asked), "SERVFAIL");
    lab.wait(24 * 3600);
    assert_eq!(lab.ask("n1.ct"), "NOERROR 101 stale");
    lab.change(0, "n1", Some(102));
    lab.connect(0);
    assert_eq!([lab.ask("n1.ct"), lab.ask(&asked)], ["NOERROR 102".to_owned(), expect]);
}

#[test]
fn attestations_keep_a_quiet_page_fresh() {
    let mut lab = Lab::with_light_copy(1, hosts(5));
    for _ in 0..5 {
        lab.skip(11 * 3600);
        lab.wait(160);
        assert_eq!((lab.ask("n1.ct").as_str(), lab.height()), ("NOERROR 1", 1));
    }
    // The peer's own attestations get old.
    lab.faults[0] = Some(Box::new(|request, answer| {
        Some(if matches!(request, Request::Statements(_)) { Vec::new() } else { answer })
    }));
    lab.skip(24 * 3600);
    lab.wait(160);
    assert_eq!(lab.ask("n1.ct"), "NOERROR 1 stale");
}

#[test]
fn a_page_that_was_never_sealed_is_sampled() {
    let mut lab = Lab::new(1, hosts(2000));
    lab.node.set_light_choice(&lab.page, Some(true)).unwrap();
    lab.connect(0);
    lab.want(LookupTerms::for_chosen_page);
    lab.wait(1);
    assert_eq!((lab.ask("n7.ct").as_str(), lab.height()), ("NOERROR 7", 0));
    assert!(lab.node.light_copy(&lab.page).unwrap().buckets.leaves().len() < 1500);
    lab.host(0, 1);
    lab.change(0, "n7", Some(70));
    lab.wait(1);
    assert_eq!((lab.ask("n7.ct").as_str(), lab.height()), ("NOERROR 70", 2));
}

/// N12 refuses: a bucket that does not match the seal.
#[test]
fn a_peer_that_forges_a_bucket_is_caught() {
    let mut lab = Lab::with_light_copy(2, hosts(2000));
    lab.faults[0] = forge(is_subtrees, |piece| {
        let (last, rest) = piece.split_last().unwrap();
        [rest, &[last ^ 1]].concat()
    });
    let (asked, expect) = unfetched(&lab);
    assert_eq!((lab.ask(&asked).as_str(), lab.liars()), ("SERVFAIL", vec![0]));
    // This peer has no seal, but the bucket's subtrees have the same hashes there.
    lab.connect(1);
    lab.wait(10);
    let is_asked = |exchange: &lab::Exchange| exchange.peer == 1 && is_subtrees(&exchange.request);
    assert!(lab.exchanges.iter().any(is_asked) && lab.liars() == [0]);
    assert_eq!(lab.ask(&asked), expect);
}

#[test]
fn a_peer_that_forges_a_seal_is_caught() {
    let mut lab = Lab::with_light_copy(1, hosts(5));
    lab.faults[0] = forge(
        |request| matches!(request, Request::Chain(_)),
        |bytes| {
            let mut proof = ChainProof::decode(bytes).unwrap();
            proof.seal.state_root = Id::ZERO;
            proof.encode()
        },
    );
    lab.change(0, "n1", Some(101));
    lab.wait(1);
    assert_eq!((lab.height(), lab.liars()), (1, vec![0]));
    assert_eq!(lab.ask("n1.ct"), "NOERROR 1");
}

/// N12 refuses: a higher seal by a node that its participant has replaced.
#[test]
fn a_replaced_node_cannot_lead_a_light_copy() {
    let mut lab = Lab::new(2, hosts(5));
    lab.host(0, 2);
    lab.change(0, "n1", Some(101));
    lab.node.set_light_choice(&lab.page, Some(true)).unwrap();
    lab.connect(0);
    lab.want(LookupTerms::for_chosen_page);
    // The second peer seals a different history from the genesis, with an earlier presence.
    hide_known_seal(&mut lab, 1);
    lab.host(1, 1);
    (0..2).for_each(|_| lab.change(1, "n1", Some(66 + lab.node.now() as u8 % 2)));
    lab.connect(1);
    assert!(is_stuck(&lab, "two histories"));
    (2..5).for_each(|n| lab.change(1, &format!("n{n}"), Some(66)));
    lab.wait(200);
    assert!(is_stuck(&lab, "too few known signers") && lab.liars().is_empty());
    assert_eq!((lab.ask("n1.ct").as_str(), lab.height()), ("NOERROR 101", 2));
    assert_eq!(lab.node.light_copy(&lab.page).unwrap().forked, None);
    // Nor does its whole page replace the light copy.
    lab.run(Input::Left { peer: lab.peers[0].key() });
    lab.node.set_light_choice(&lab.page, Some(false)).unwrap();
    lab.want(LookupTerms::for_chosen_page);
    lab.wait(700);
    assert!(lab.node.page(&lab.page).is_none());
}

/// N12 refuses: a higher seal by a node that the held seal itself has replaced.
#[test]
fn seats_are_known_as_of_the_held_seal() {
    let mut lab = Lab::with_light_copy(2, hosts(2000));
    lab.host(0, 2);
    lab.wait(300);
    let seal = lab.node.light_copy(&lab.page).unwrap().seal;
    assert!(seal.newest.height == 2 && seal.missing_seats().is_empty());
    lab.restart();
    hide_known_seal(&mut lab, 1);
    lab.host(1, 1);
    (1..5).for_each(|n| lab.change(1, &format!("n{n}"), Some(66)));
    lab.connect(1);
    assert!(is_stuck(&lab, "too few known signers") && lab.height() == 2);
    (1..4).for_each(|n| lab.change(0, &format!("n{n}"), Some(101)));
    lab.run(Input::Left { peer: lab.peers[1].key() });
    lab.connect(0);
    assert_eq!((lab.ask("n1.ct").as_str(), lab.height()), ("NOERROR 101", 5));
}

/// N12 refuses: any further seal after two valid seals of one height.
#[test]
fn a_light_copy_stops_at_a_fork() {
    // The other history is lower than the held seal, as high, or higher.
    for (own, other) in [(1, 0), (0, 0), (0, 1)] {
        let mut lab = Lab::with_light_copy(2, hosts(5));
        lab.host(1, 1);
        (0..own).for_each(|_| lab.change(0, "n2", Some(102)));
        lab.wait(80);
        if own > 0 {
            // Only the second seal of the other history shows a sealed presence that is as new as the held presence.
            lab.change(1, "n2", Some(66));
            lab.change(0, "n3", Some(103));
            lab.wait(80);
        }
        (0..other).for_each(|_| lab.change(1, "n1", Some(66)));
        let height = lab.height();
        lab.connect(1);
        lab.change(0, "n1", Some(101));
        lab.wait(200);
        let trouble = |lab: &Lab| lab.node.view().load().trouble(&lab.page);
        assert_eq!((trouble(&lab), lab.height()), (Some(Trouble::Forked(1)), height));
        assert!(lab.liars().is_empty());
        lab.restart();
        lab.connect(0);
        assert_eq!((trouble(&lab), lab.height()), (Some(Trouble::Forked(1)), height));
        assert_eq!(lab.ask("n1.ct"), "NOERROR 1 stale");
        // The whole page replaces the light copy, and has seen only one history so far.
        lab.node.set_light_choice(&lab.page, Some(false)).unwrap();
        lab.want(LookupTerms::for_chosen_page);
        lab.wait(5);
        assert_eq!((trouble(&lab), lab.ask("n1.ct").as_str()), (None, "NOERROR 101"));
    }
}

#[test]
fn a_page_of_a_local_participant_becomes_whole() {
    for is_signed in [false, true] {
        let mut lab = Lab::new(1, hosts(2000));
        if is_signed {
            lab.host(0, 1);
        }
        let is_whole_with = |lab: &mut Lab, choice, key: &SecretKey| {
            lab.node.add_own_keys(&[key.public().raw()]).unwrap();
            lab.node.set_light_choice(&lab.page, choice).unwrap();
            lab.restart();
            lab.connect(0);
            lab.want(LookupTerms::for_query);
            lab.wait(5);
            assert_eq!(lab.ask("n7.ct"), "NOERROR 7");
            assert_ne!(lab.node.has_light_copy(&lab.page), lab.node.page(&lab.page).is_some());
            lab.node.page(&lab.page).is_some()
        };
        let stranger = SecretKey::from_seed(&[2; 32]);
        assert!(!is_whole_with(&mut lab, Some(true), &stranger));
        assert!(!is_whole_with(&mut lab, None, &stranger));
        assert!(!is_whole_with(&mut lab, Some(true), &founder()));
        assert!(is_whole_with(&mut lab, None, &stranger));
    }
}

#[test]
fn withheld_changes_make_answers_stale() {
    let mut lab = Lab::with_light_copy(1, hosts(5));
    lab.faults[0] = forge(is_subtrees, |_| Vec::new());
    lab.change(0, "n1", Some(101));
    lab.exchanges.clear();
    lab.wait(120);
    assert!(lab.ask("n1.ct") == "NOERROR 1 stale" && lab.exchanges.len() < 30);
    lab.restart();
    assert_eq!(lab.ask("n1.ct"), "NOERROR 1 stale");
    lab.faults[0] = None;
    lab.connect(0);
    assert_eq!(lab.ask("n1.ct"), "NOERROR 101");
}

#[test]
fn stuck_peers_delay_no_seal() {
    let mut lab = Lab::with_light_copy(4, hosts(5));
    (1..4).for_each(|peer| lab.connect(peer));
    lab.wait(1);

    for last in 101..111 {
        let height = lab.height();
        // A change takes a minute, so a poll is due within a quarter of a minute.
        lab.change(0, "n1", Some(last));
        lab.wait(15);
        assert_eq!(lab.height(), height + 1);
    }
}

#[test]
fn a_called_host_stays_whichever_handshake_wins() {
    for outbound in [true, false] {
        let mut lab = Lab::with_light_copy(8, hosts(5));
        (1..7).for_each(|peer| lab.call(peer, 1, true));
        lab.wait(1);
        lab.call(7, 0, outbound);
        lab.wait(10);

        assert!(!lab.closed.is_empty(), "the node has no spare peers");
        assert!(!lab.closed.contains(&lab.peers[7].key()), "outbound: {outbound}");
    }
}

#[test]
fn each_peer_sees_its_own_share_of_the_buckets() {
    let mut lab = Lab::new(3, hosts(6000));
    lab.node.set_light_choice(&lab.page, Some(true)).unwrap();
    (0..3).for_each(|peer| lab.connect(peer));
    lab.want(LookupTerms::for_chosen_page);
    lab.wait(1);
    (0..40).for_each(|n| assert_eq!(lab.ask(&format!("n{n}.ct")), format!("NOERROR {n}")));
    let mut peers: BTreeMap<u8, BTreeSet<usize>> = BTreeMap::new();
    for exchange in &lab.exchanges {
        let Request::Subtrees(asked) = &exchange.request else { continue };
        for nibble in asked.parts.iter().filter_map(|part| part.path.first_nibble()) {
            peers.entry(nibble).or_default().insert(exchange.peer);
        }
    }
    assert!(peers.values().all(|peers| peers.len() == 1), "{peers:?}");
    assert_eq!(peers.values().collect::<BTreeSet<_>>().len(), 3);
}

#[test]
fn a_silent_peer_is_passed_over() {
    let mut lab = Lab::new(2, hosts(3000));
    lab.node.set_light_choice(&lab.page, Some(true)).unwrap();
    (0..2).for_each(|peer| lab.connect(peer));
    lab.want(LookupTerms::for_chosen_page);
    lab.wait(1);
    lab.faults[0] = Some(Box::new(|_, _| None));
    lab.exchanges.clear();
    for _ in 0..4 {
        let (asked, expect) = unfetched(&lab);
        lab.ask(&asked);
        lab.wait(2);
        assert_eq!(lab.ask(&asked), expect);
    }
    assert!(
        lab.exchanges.iter().any(|exchange| exchange.peer == 0 && is_subtrees(&exchange.request))
            && lab.liars().is_empty()
    );
}

/// Entries of 60 kB, together just over this many bytes.
fn large(bytes: u64) -> Vec<Record> {
    let text = [&[249][..], &[b'x'; 249]].concat().repeat(240);
    let entries = (0..=bytes / 60_000).map(|n| (format!("t{n}"), RecordType::TXT, text.clone()));
    entries.chain(hosts(5)).collect()
}

#[test]
fn only_large_pages_for_queries_become_light() {
    let fetched = |lab: &mut Lab, why| {
        lab.connect(0);
        lab.want(why);
        lab.wait(1);
        assert_eq!(lab.ask("n3.ct"), "NOERROR 3");
        (lab.node.has_light_copy(&lab.page), lab.node.page(&lab.page).is_some())
    };
    assert_eq!(fetched(&mut Lab::new(1, hosts(900)), LookupTerms::for_query), (false, true));
    let mut lab = Lab::new(1, large(LIGHT_COPY_THRESHOLD_BYTES));
    assert_eq!(fetched(&mut lab, LookupTerms::for_query), (true, false));
    let buckets = lab.node.light_copy(&lab.page).unwrap().buckets;
    assert!(buckets.iter().all(|(_, bucket)| bucket.bytes <= BUCKET_BYTES_MAX));
    assert!(!lab.node.store.has(&lab.page));
    assert!(
        lab.node.set_light_copies_allowed(false) && lab.node.store.list_light_files().is_empty()
    );
    lab.run(Input::Left { peer: lab.peers[0].key() });
    assert_eq!(fetched(&mut lab, LookupTerms::for_query), (false, true));
}

#[test]
fn a_page_changes_between_light_and_whole() {
    let mut lab = Lab::with_light_copy(1, hosts(1000));
    let refusal = lab.node.select(&"ct".to_owned()).err().unwrap().to_string();
    assert!(refusal.contains("light copy") && refusal.contains("page follow ct --whole"));
    lab.change(0, "n1", Some(101));
    lab.node.set_light_choice(&lab.page, Some(false)).unwrap();
    lab.want(LookupTerms::for_chosen_page);
    lab.wait(5);
    let whole = lab.node.page(&lab.page).unwrap();
    assert!(!lab.node.has_light_copy(&lab.page) && lab.node.store.list_light_files().is_empty());
    assert_eq!([lab.ask("n1.ct"), lab.ask("x.ct")], ["NOERROR 101", "NXDOMAIN"]);
    lab.node.shrink_to_light_copy(&whole).unwrap();
    lab.run(Input::Changed { page: lab.page });
    assert!(lab.node.page(&lab.page).is_none() && lab.node.light_choice(&lab.page) == Some(true));
    lab.change(0, "n1", Some(102));
    lab.wait(80);
    assert_eq!((lab.ask("n1.ct").as_str(), lab.height()), ("NOERROR 102", 3));
}

#[test]
fn a_paused_copy_requests_nothing() {
    let mut lab = Lab::with_light_copy(1, hosts(2000));
    let policy = FollowPolicy { pace: Pace::Paused, bytes_max: None, bytes_per_second_max: None };
    lab.run(Input::FollowPolicy { page: lab.page, wish: policy });
    lab.change(0, "n1", Some(101));
    lab.exchanges.clear();
    lab.wait(300);
    assert_eq!(lab.ask(&unfetched(&lab).0), "SERVFAIL");
    assert!(lab.exchanges.iter().all(|exchange| matches!(exchange.request, Request::Peers(_))));
}

#[test]
fn damaged_files_are_fetched_again() {
    let mut lab = Lab::with_light_copy(1, hosts(2000));
    let (asked, expect) = unfetched(&lab);
    let before = lab.node.store.list_light_files();
    lab.ask(&asked);
    let file =
        lab.node.store.list_light_files().into_iter().find(|file| !before.contains(file)).unwrap();
    lab.node.store.set_light_file(&file, b"no bucket").unwrap();
    lab.node.store.set_light_file("stray", b"").unwrap();
    lab.restart();
    assert_eq!((lab.ask(&asked).as_str(), lab.node.store.list_light_files()), ("SERVFAIL", before));
    lab.connect(0);
    assert_eq!(lab.ask(&asked), expect);
    lab.node.store.set_light_file(&lab.page.to_string(), b"no copy").unwrap();
    lab.restart();
    assert!(!lab.node.has_light_copy(&lab.page) && lab.node.store.list_light_files().is_empty());
    assert_eq!(lab.node.light_choice(&lab.page), Some(true));
}

#[test]
fn buckets_and_copies_without_queries_are_removed() {
    let mut lab = Lab::with_light_copy(1, hosts(3000));
    let (idle, _) = unfetched(&lab);
    lab.ask(&idle);
    let (used, _) = unfetched(&lab);
    for (n, days) in [(1, 0), (2, 20), (3, 20)] {
        lab.skip(days * 86_400);
        lab.ask(&used);
        lab.change(0, "other", Some(n));
        lab.wait(80);
    }
    assert_eq!(unfetched(&lab).0, idle);
    assert_eq!(lab.node.store.list_light_files().len(), 3);
    let evict = |lab: &Lab| {
        lab.node.evict(
            &lab.node.view().load().take_asked(),
            RetentionLimits { pages: 0, bytes: 0 },
            &BTreeSet::new(),
        )
    };
    lab.node.set_anchor(&name("ct"), None).unwrap();
    assert_eq!(evict(&lab), []);
    lab.node.set_light_choice(&lab.page, None).unwrap();
    assert!(evict(&lab) == [lab.page] && lab.node.store.list_light_files().is_empty());
}

#[test]
fn the_least_recently_used_buckets_are_surplus() {
    let lab = Lab::with_light_copy(1, hosts(1));
    let mut copy = lab.node.light_copy(&lab.page).unwrap();
    copy.buckets = Arc::default();
    let prefix = |n: usize| KeyPrefix::of(&Id::hash(&[&(n as u64).to_be_bytes()]), 40);
    for n in 0..LIGHT_BUCKETS_MAX + 2 {
        Arc::make_mut(&mut copy.buckets).insert(prefix(n), Vec::new(), Timestamp(n as u64));
    }
    lab.node.replace_light_copy(copy);
    let kept = bucket_digests(&lab.node.light_copy(&lab.page).unwrap());
    assert!(!kept.contains_key(&prefix(0)) && !kept.contains_key(&prefix(1)));
    assert_eq!([kept.len(), lab.node.store.list_light_files().len() - 1], [LIGHT_BUCKETS_MAX; 2]);
}

/// Connects the node to its first peer over loopback, and runs a test with the node's side.
fn over_the_network(lab: &Lab, test: impl FnOnce(&PeersService)) {
    let runtime = djdns_os::runtime::SharedRuntime::start().unwrap();
    let start = |node: &Arc<Node>, contacts| {
        let socket = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
        socket.set_nonblocking(true).unwrap();
        let at = socket.local_addr().unwrap().to_string();
        let options = PeersOptions {
            contacts,
            lan: Lan::Off,
            port_mapping: None,
            asked_max: QUERIED_PAGE_LIMITS,
            dht: None,
        };
        let network = djdns_os::interfaces::NetworkChanges::subscribe(runtime.spawner());
        (
            PeersService::start(
                runtime.spawner(),
                node,
                vec![socket],
                load_address_book(node),
                options,
                Default::default(),
                network,
            )
            .unwrap(),
            at,
        )
    };
    let (giving, at) = start(&lab.peers[0], Vec::new());
    let (taking, _) = start(&lab.node, vec![at.parse().unwrap()]);
    test(&taking);
    taking.stop();
    giving.stop();
}

/// The response code of a name, once the node has fetched all that it lacks.
fn resolve(lab: &Lab, peers: &PeersService, asked: &str) -> Rcode {
    let begun = clock::ticks();
    loop {
        let view = lab.node.view().load_full();
        let answer = Answer::look_up(&view, &QueryName::from(&name(asked)), RecordType::A);
        let Some(lacking) = answer.lacking else { return answer.rcode };
        assert!(clock::ticks() - begun < 30_000, "{lacking:?}");
        if !peers.fetch_page_with_timeout(&lacking, MISS_PATIENCE) {
            clock::pause(std::time::Duration::from_millis(5));
        }
    }
}

#[test]
fn a_query_waits_for_its_bucket_over_the_network() {
    let lab = Lab::with_light_copy(1, hosts(2000));
    over_the_network(&lab, |peers| {
        let (asked, _) = unfetched(&lab);
        assert_eq!(resolve(&lab, peers, &asked), Rcode::NOERROR);
        assert_ne!(unfetched(&lab).0, asked);
        assert!(!peers.fetch_page_with_timeout(
            &MissingPage { page: lab.page, name: name("n1.other") },
            MISS_PATIENCE
        ));
    });
}

/// `a.b` hides the wildcard from `x.b`.
fn hosts_with_wildcard() -> Vec<Record> {
    let address = |owner: &str| (owner.to_owned(), RecordType::A, vec![10, 0, 0, 7]);
    hosts(3000).into_iter().chain(["*", "a.b"].map(address)).collect()
}

#[test]
fn a_wildcard_makes_an_unchosen_copy_whole() {
    for has_sent_request in [false, true] {
        let lab = Lab::with_unchosen_light_copy(hosts_with_wildcard());
        if has_sent_request {
            lab.node.keep_light_copy_for_requests(&lab.page).unwrap();
        }
        over_the_network(&lab, |peers| {
            assert_eq!(resolve(&lab, peers, "n7.ct"), Rcode::NOERROR);
            assert!(lab.node.has_light_copy(&lab.page));
            assert_eq!(resolve(&lab, peers, "x.b.ct"), Rcode::NXDOMAIN);
            assert!(lab.node.page(&lab.page).is_some());
        });
    }
}

#[test]
fn a_page_over_its_size_limit_keeps_its_wildcards() {
    let mut lab = Lab::with_unchosen_light_copy(hosts_with_wildcard());
    let limit =
        FollowPolicy { pace: Pace::Live, bytes_max: Some(1000), bytes_per_second_max: None };
    lab.node.follow_policies.set(&lab.node.store, &lab.page, limit).unwrap();
    over_the_network(&lab, |peers| assert_eq!(resolve(&lab, peers, "x.ct"), Rcode::NOERROR));

    lab.restart();
    assert!(lab.node.has_light_copy(&lab.page));
    assert_eq!(lab.ask("x.ct"), "NOERROR 7");

    // A tree's budget is not the page's limit.
    lab.node.unmark_light_copy_as_too_large(&lab.page).unwrap();
    lab.node.mark_light_copy_as_too_large(&lab.page, 999);
    lab.restart();
    assert_eq!(lab.ask("x.ct"), "SERVFAIL");
}

#[test]
fn choosing_the_light_copy_releases_its_wildcards() {
    let mut lab = Lab::with_unchosen_light_copy(hosts_with_wildcard());
    assert_eq!(lab.ask("x.ct"), "SERVFAIL");
    lab.node.set_light_choice(&lab.page, Some(true)).unwrap();
    assert_eq!(lab.ask("x.ct"), "NOERROR 7");
}
