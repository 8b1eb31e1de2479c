//! Petitions between nodes without a network.

use std::{net::IpAddr, path::Path, sync::Arc};

use djdns_base::key::SecretKey;
use djdns_governance::{
    ballot::{Ballot, Choice},
    limits::{PETITIONS_MAX, PETITIONS_PER_KEY_MAX},
    operation::{Change, NewParticipant, Operation, RosterChange, SetRoster, accept},
    petition::{JoinPetition, PetitionBody, RefusalBody},
    presence::Presence,
    statement::{Body, Statement},
};
use djdns_node::{env::Environment, log::replay::PageLog};
use djdns_page::{
    Page,
    genesis::{Parameters, RawGenesis},
    name::{Name, Owner},
    roster_rows,
};
use djdns_store::fake::{FakeDisk, Survival};
use djdns_sync::limits::PETITION_FATE_INTERVAL;

use super::*;

const NOW: u64 = 1_800_000_000;

fn key(n: u8) -> SecretKey {
    SecretKey::from_seed(&[n; 32])
}

/// The node with key number `n`, on this disk.
fn node(n: u8, disk: &FakeDisk) -> Arc<Node> {
    let surroundings = Environment {
        disk: Arc::new(disk.clone()),
        milliseconds: Arc::new(|| NOW * 1000),
        ticks: Arc::new(|| 0),
        random: Arc::new(move || [n; 32]),
        demonstration: false,
        ends_with_process: false,
        features: djdns_base::features::FeatureList::EMPTY,
    };
    Node::open_in(surroundings, Path::new("/data"), "a test", &mut |_, _, _| {}).unwrap()
}

/// Stores a page of participants 1 and 2. The first named node 7.
fn hold(node: &Node) -> Id {
    hold_since(node, NOW - 9)
}

fn hold_since(node: &Node, created: u64) -> Id {
    let page = hold_unhosted(node, created);
    name_host(node, &page, 1, 7);
    page
}

/// Stores a page of participants 1 and 2, who named no node.
fn hold_unhosted(node: &Node, created: u64) -> Id {
    let roster = roster_rows([1, 2].map(|n| (key(n).public(), 1)));
    let name = Name::parse("ff.ct").unwrap();
    let raw = RawGenesis::new(name, roster, Parameters::default(), created, Id::ZERO);
    let (page, raw) = Page::found(raw, []).unwrap();
    node.admit_page(PageLog { raw, ..PageLog::default() }, &mut |_, _, _| {}).unwrap();
    page.id()
}

/// Notifies `node` that a participant named the node with key number `host`.
fn name_host(node: &Node, page: &Id, participant: u8, host: u8) {
    let said = Presence {
        node: vec![key(host).public().raw()],
        ..Presence::new(key(participant).public().raw(), 1)
    };
    let said = Statement::sign(page, Body::Presence(said), &key(participant)).unwrap();
    node.submit(&[said]).unwrap();
}

fn petition(page: &Id, by: u8, words: usize) -> Petition {
    let asking = PetitionBody {
        author: key(by).public().raw(),
        owner: Owner::parse("friend", &Name::parse("ff.ct").unwrap()).unwrap(),
        sets: Vec::new(),
        created: NOW,
        words: words.to_string(),
    };
    Petition::sign(page, &asking, &key(by)).unwrap()
}

fn ask(node: &Node, petition: &Rdata, now: u64) -> Result<Reported, Failure> {
    submit_request(node, std::slice::from_ref(petition), Timestamp(now))
}

fn one(node: &Node, prefix: &str, now: u64) -> Result<Reported, Failure> {
    find_by_prefix(node, prefix, Timestamp(now))
}

fn refuse(node: &Node, refusal: &Rdata, now: u64) -> Result<Reported, Failure> {
    decline_request(node, std::slice::from_ref(refusal), Timestamp(now))
}

fn state(found: Result<Reported, Failure>) -> (PetitionOrigin, PetitionState, usize) {
    let petition = found.unwrap();
    (petition.origin, petition.state, petition.responses.len())
}

/// Delivers what is due from one node to the other, as the network would.
fn carry(from: &Node, to: &Node, now: u64) -> usize {
    let deliveries = outbox::due(from, &[], now);
    for outbox::Delivery { errand, .. } in &deliveries {
        let address: IpAddr = [192, 0, 2, 1].into();
        let answer = match &errand.request {
            djdns_sync::message::Request::Petition(bytes) => {
                inbox::hand_in(to, address, &bytes.0, now)
            }
            _ => inbox::fate(to, &errand.page, &errand.petition, now),
        };
        let bytes = djdns_page::codec::encode(&answer);
        assert_eq!(outbox::told(from, errand, Some(&bytes), now), Ok(()));
    }
    deliveries.len()
}

/// G13 accepts: a petition made on a node that is no host reaches a host, and its outcome comes back.
#[test]
fn a_petition_reaches_its_host_and_is_answered() {
    let disks = [FakeDisk::new(), FakeDisk::new()];
    let host = node(7, &disks[0]);
    let mine = node(8, &disks[1]);
    let page = hold(&host);
    assert_eq!(hold(&mine), page);
    let asked = petition(&page, 9, 1);
    let bytes = Rdata(asked.bytes().into());
    let sent = |state, hosts| (PetitionOrigin::Sent, state, hosts);
    assert_eq!(state(ask(&mine, &bytes, NOW)), sent(PetitionState::OnItsWay, 0));
    drop(mine);
    // The petition survives a crash.
    let mine = node(8, &disks[1].reboot(Survival::all().next().unwrap()));
    let listed = |node: &Node, all: bool| {
        let page = node.page(&page).unwrap();
        let sources = |list: PetitionList| -> Vec<PetitionOrigin> {
            list.petitions.iter().map(|petition| petition.origin).collect()
        };
        (
            sources(list_for_page(node, &page, all, Timestamp(NOW)).unwrap()),
            sources(list_own(node, Timestamp(NOW)).unwrap()),
        )
    };
    let sent_from_here = vec![PetitionOrigin::Sent];
    assert_eq!(listed(&mine, false), (sent_from_here.clone(), sent_from_here.clone()));
    let prefix = asked.id().to_string();
    let status = |now| state(one(&mine, &prefix, now));
    assert_eq!(status(NOW), sent(PetitionState::OnItsWay, 0));
    assert_eq!(carry(&mine, &host, NOW), 1);
    assert_eq!(status(NOW), sent(PetitionState::Waiting, 1));
    let of_host = state(one(&host, &prefix, NOW));
    assert_eq!(of_host, (PetitionOrigin::Peer([192, 0, 2, 1].into()), PetitionState::Waiting, 0));
    let said = RefusalBody {
        participant: key(1).public().raw(),
        petition: asked.id(),
        words: "ours".to_owned(),
    };
    let refusal = Refusal::sign(&page, &said, &key(1)).unwrap();
    refuse(&host, &Rdata(refusal.bytes().into()), NOW).unwrap();
    let later = NOW + PETITION_FATE_INTERVAL.as_secs();
    assert_eq!(carry(&mine, &host, later), 1);
    assert_eq!(status(later), sent(PetitionState::Refused, 1));
    assert_eq!(listed(&mine, false), (vec![], sent_from_here.clone()), "it is decided");
    assert_eq!(listed(&mine, true).0, sent_from_here);
    assert_eq!(listed(&host, true), (vec![PetitionOrigin::Peer([192, 0, 2, 1].into())], vec![]));
    assert_eq!((carry(&mine, &host, later + 9999), outbox::next(&mine, later)), (0, None));
}

/// G13 accepts: a petition made on a host of the page reaches the other hosts, and the first decision counts.
#[test]
fn a_host_sends_its_petitions_to_the_others() {
    let host = node(7, &FakeDisk::new());
    let mine = node(8, &FakeDisk::new());
    let page = hold(&host);
    hold(&mine);
    [&host, &mine].iter().for_each(|node| name_host(node, &page, 2, 8));
    let asked = petition(&page, 9, 1);
    let local = |state, hosts| (PetitionOrigin::Local, state, hosts);
    let bytes = Rdata(asked.bytes().into());
    assert_eq!(state(ask(&mine, &bytes, NOW)), local(PetitionState::Waiting, 0));
    assert!(ask(&mine, &bytes, NOW).is_err(), "it is known");
    assert_eq!(carry(&mine, &host, NOW), 1);
    let status = |node: &Node, now| state(one(node, &asked.id().to_string(), now));
    assert_eq!(status(&mine, NOW), local(PetitionState::Waiting, 1));
    assert_eq!(status(&host, NOW).1, PetitionState::Waiting);
    let waiting = |node: &Node, now| {
        let page = node.page(&page).unwrap();
        let listed = list_for_page(node, &page, false, Timestamp(now)).unwrap().petitions.len();
        (listed, inbox::waiting(node, &page, now).unwrap())
    };
    assert_eq!(waiting(&mine, NOW), (1, 1), "it is listed once");
    let said = RefusalBody {
        participant: key(1).public().raw(),
        petition: asked.id(),
        words: "ours".to_owned(),
    };
    let refusal = Refusal::sign(&page, &said, &key(1)).unwrap();
    refuse(&host, &Rdata(refusal.bytes().into()), NOW).unwrap();
    let later = NOW + PETITION_FATE_INTERVAL.as_secs();
    assert_eq!(carry(&mine, &host, later), 1);
    assert_eq!(status(&mine, later), local(PetitionState::Refused, 1));
    assert_eq!(waiting(&mine, later), (0, 0));
}

/// G13 accepts: a proposal that cites a request takes it up on a host that was not notified.
/// G13 refuses: the same proposal for another key's request of the same records, and a host's claim of an unknown operation.
#[test]
fn a_citation_takes_up_a_request_on_any_host() {
    use djdns_governance::{
        operation::{Register, SetEntry},
        petition::citation::RequestCitation,
        reason::Reason,
    };
    use djdns_node::petitions::polls;
    use djdns_page::entry::RecordSet;
    use djdns_sync::{message::PetitionStateRequest, outbox::Errand, petition_stages};
    let host = node(7, &FakeDisk::new());
    let page = hold(&host);
    let rdata = vec![Rdata([192, 0, 2, 7].into())];
    let sets = vec![RecordSet { rtype: RecordType::A, ttl: 60, rdata }];
    let [asked, copied] = [9, 10].map(|by| {
        let asking = PetitionBody { sets: sets.clone(), ..petition(&page, by, 0).asking().clone() };
        let signed = Petition::sign(&page, &asking, &key(by)).unwrap();
        inbox::hand_in(&host, [192, 0, 2, 1].into(), signed.bytes(), NOW);
        signed
    });
    let question =
        petition_stages::StagesRequest { page, petitions: vec![asked.id(), copied.id()] };
    let stages = || {
        question
            .decode_response(&polls::serve_status_request(&host, &question.encode()).unwrap())
            .unwrap()
    };
    let before = stages();
    assert_eq!(before.stages, [PetitionStage::Waiting; 2]);

    let held = host.page(&page).unwrap();
    let owner = asked.asking().owner.clone();
    let parent = held.version(&Register::Entry(owner.clone()));
    let change = Change::SetEntry(SetEntry { owner, parent, sets });
    let operation = Operation { author: key(1).public().raw(), slot: 0, base: page, change };
    let operation = Statement::sign(&page, Body::Operation(operation), &key(1)).unwrap();
    let rows = vec![(operation.id(), Choice::Approve)];
    let reason =
        Reason::default().with_citation(RequestCitation::from_petition(&asked)).write().unwrap();
    let ballot = Ballot { voter: key(1).public().raw(), sequence: 1, rows, reason };
    let ballot = Statement::sign(&page, Body::Ballot(ballot), &key(1)).unwrap();
    host.submit(&[operation, ballot]).unwrap();
    let request =
        djdns_sync::message::Request::Fate(PetitionStateRequest { page, petition: copied.id() });
    let errand = Errand { page, petition: copied.id(), host: key(8).public(), request };
    let claim = djdns_page::codec::encode(&PetitionAnswer::TakenUp(Id::ZERO));
    assert_eq!(outbox::told(&host, &errand, Some(&claim), NOW), Ok(()));
    let after = stages();
    assert!(after.stages[0].is_proposed() && after.mark != before.mark, "{after:?}");
    assert_eq!(after.stages[1], PetitionStage::Waiting);
}

/// G13 accepts: an owner's petition after a thousand keys have asked, from the same address.
/// G13 refuses: most of these keys, also for the owner's name, and the owner's petition for another name.
#[test]
fn an_owner_gets_through_a_thousand_keys() {
    use djdns_page::zonefile;
    let host = node(7, &FakeDisk::new());
    let name = Name::parse("ff.ct").unwrap();
    let zone = format!("friend 60 A 192.0.2.1\nfriend._owners 60 TXT \"{}\"\n", key(9).public());
    let entries = zonefile::read(zone.as_bytes(), &name, &mut |_| {}).unwrap().entries;
    let roster = roster_rows([1, 2].map(|n| (key(n).public(), 1)));
    let raw = RawGenesis::new(name.clone(), roster, Parameters::default(), NOW - 9, Id::ZERO);
    let (page, raw) = Page::found(raw, entries).unwrap();
    host.admit_page(PageLog { raw, ..PageLog::default() }, &mut |_, _, _| {}).unwrap();
    name_host(&host, &page.id(), 1, 7);
    let waits = |key: SecretKey, owner: &str| {
        let author = key.public().raw();
        let owner = Owner::parse(owner, &name).unwrap();
        let asking =
            PetitionBody { author, owner, sets: Vec::new(), created: NOW, words: String::new() };
        let petition = Petition::sign(&page.id(), &asking, &key).unwrap();
        inbox::hand_in(&host, [192, 0, 2, 1].into(), petition.bytes(), NOW)
            == PetitionAnswer::Waiting(NOW)
    };
    let stranger = |n: &u32| SecretKey::from_seed(Id::hash(&[&n.to_be_bytes()]).as_bytes());
    assert_eq!((0..1000).filter(|n| waits(stranger(n), "friend")).count(), 400);
    assert!(waits(key(9), "friend") && waits(key(9), "www.friend"));
    assert!(!waits(key(9), "other"));
}

/// G13 accepts: a petition is sent once another node hosts the page.
#[test]
fn petitions_wait_for_the_first_other_host() {
    for is_host in [false, true] {
        let disk = FakeDisk::new();
        let host = node(7, &FakeDisk::new());
        let mine = node(8, &disk);
        let page = hold_unhosted(&host, NOW - 9);
        assert_eq!(hold_unhosted(&mine, NOW - 9), page);
        if is_host {
            [&host, &mine].iter().for_each(|node| name_host(node, &page, 2, 8));
        }
        let [asked, refused] = [1, 2].map(|words| petition(&page, 9, words));
        let local = |state, hosts| (PetitionOrigin::Local, state, hosts);
        for petition in [&asked, &refused] {
            let bytes = Rdata(petition.bytes().into());
            assert_eq!(state(ask(&mine, &bytes, NOW)), local(PetitionState::Waiting, 0));
        }
        let said = RefusalBody {
            participant: key(2).public().raw(),
            petition: refused.id(),
            words: "ours".to_owned(),
        };
        let refusal = Refusal::sign(&page, &said, &key(2)).unwrap();
        refuse(&mine, &Rdata(refusal.bytes().into()), NOW).unwrap();
        assert_eq!((carry(&mine, &host, NOW), outbox::next(&mine, NOW)), (0, None));
        drop(mine);
        let mine = node(8, &disk.reboot(Survival::all().next().unwrap()));
        [&host, &mine].iter().for_each(|node| name_host(node, &page, 1, 7));
        let status = |node: &Node, id: Id| state(one(node, &id.to_string(), NOW));
        assert_eq!(carry(&mine, &host, NOW), 1, "the other one is decided");
        assert_eq!(status(&mine, asked.id()), local(PetitionState::Waiting, 1));
        assert_eq!(status(&host, asked.id()).1, PetitionState::Waiting);
        assert!(one(&host, &refused.id().to_string(), NOW).is_err());
    }
}

/// G13 refuses: petitions to a page that its participants founded again.
#[test]
fn a_renewed_page_sends_petitions_to_its_successor() {
    let host = node(7, &FakeDisk::new());
    let page = hold(&host);
    let [before, after] = [1, 2].map(|words| petition(&page, 9, words));
    let hand =
        |petition: &Petition| inbox::hand_in(&host, [192, 0, 2, 1].into(), petition.bytes(), NOW);
    assert_eq!(hand(&before), PetitionAnswer::Waiting(NOW));
    let next = hold_since(&host, NOW - 1);
    host.set_anchor(&Name::parse("ff.ct").unwrap(), Some(next)).unwrap();
    for answer in [inbox::fate(&host, &page, &before.id(), NOW), hand(&after)] {
        match answer {
            PetitionAnswer::NotTaken(why) => {
                assert!(why.contains("`djdns page invite ff.ct.`"), "{why}");
            }
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn a_request_that_any_node_proposed_is_taken_up() {
    let mine = node(8, &FakeDisk::new());
    let page = hold(&mine);
    let acceptance = accept(&page, &key(9));
    let name = "zoe".to_owned();
    let asking = JoinPetition { acceptance, name }.asking(key(9).public().raw(), NOW);
    let asked = Petition::sign(&page, &asking, &key(9)).unwrap();
    let found = |found: Result<Reported, Failure>| {
        let petition = found.unwrap();
        (petition.state, petition.final_from.map(|time| time.0))
    };
    let bytes = Rdata(asked.bytes().into());
    assert_eq!(found(ask(&mine, &bytes, NOW)), (PetitionState::OnItsWay, None));

    let held = mine.page(&page).unwrap();
    let author = key(1).public().raw();
    let parent = held.version_for_newcomer();
    let new = NewParticipant { key: key(9).public().raw(), power: 1, acceptance };
    let change = Change::SetRoster(SetRoster { parent, change: RosterChange::Add(new) });
    let operation = Operation { author, slot: 0, base: page, change };
    let operation = Statement::sign(&page, Body::Operation(operation), &key(1)).unwrap();
    let rows = vec![(operation.id(), Choice::Approve)];
    let ballot = |n| {
        let voter = key(n).public().raw();
        let rows = rows.clone();
        let ballot = Ballot { voter, sequence: 1, rows, reason: String::new() };
        Statement::sign(&page, Body::Ballot(ballot), &key(n)).unwrap()
    };
    // Enough seats have a node, so the next seal makes it final.
    let seated =
        Presence { node: vec![key(7).public().raw()], ..Presence::new(key(2).public().raw(), 1) };
    let seated = Statement::sign(&page, Body::Presence(seated), &key(2)).unwrap();
    mine.submit(&[operation, ballot(1), ballot(2), seated]).unwrap();
    let prefix = asked.id().to_string();
    assert_eq!(found(one(&mine, &prefix, NOW)), (PetitionState::TakenUp, Some(NOW - 9 + 60)));
}

/// G13 refuses: petitions of a peer beyond the limits of its key and address, and those to a node that
/// is no host.
#[test]
fn petitions_of_peers_have_limits() {
    let host = node(7, &FakeDisk::new());
    let mine = node(8, &FakeDisk::new());
    let page = hold(&host);
    hold(&mine);
    let hand = |by: u8, words: usize, last: u8| {
        let bytes = petition(&page, by, words).bytes().to_vec();
        inbox::hand_in(&host, [192, 0, 2, last].into(), &bytes, NOW)
    };
    let is_full = |answer: PetitionAnswer, expect: &str| match answer {
        PetitionAnswer::NotTaken(why) => assert!(why.contains(expect), "{why}"),
        other => panic!("{other:?}"),
    };
    for n in 0..PETITIONS_MAX / 5 {
        let by = 20 + (n / PETITIONS_PER_KEY_MAX) as u8;
        assert_eq!(hand(by, n, 1), PetitionAnswer::Waiting(NOW), "{n}");
    }
    assert_eq!(hand(20, 0, 1), PetitionAnswer::Waiting(NOW), "the same again is known");
    is_full(hand(20, 99, 2), "from this key are already pending");
    is_full(hand(199, 99, 1), "from this address are already pending");
    assert_eq!(hand(199, 99, 2), PetitionAnswer::Waiting(NOW));
    is_full(hand(1, 0, 2), "is a participant of this page");
    let bytes = petition(&page, 9, 0).bytes().to_vec();
    is_full(inbox::hand_in(&mine, [192, 0, 2, 1].into(), &bytes, NOW), "does not host the page");
    is_full(inbox::hand_in(&host, [192, 0, 2, 1].into(), b"rubbish", NOW), "refused");
    let unknown = inbox::fate(&host, &page, &Id::ZERO, NOW);
    assert_eq!(unknown, PetitionAnswer::Unknown(Id::ZERO));
}
