//! Peers that send false data (T5): they are reported with the reason and disconnected, and another peer is asked at
//! once.

use djdns_base::id::Id;
use djdns_governance::seal::SealRecord;
use djdns_page::{codec, entry::Rdata};

use super::{people::*, stories::seal_often, town::*};
use crate::{
    Input, Replica, delta_codec,
    delta_codec::{Common, SharedEntryVersions},
    ladder::{LadderRequest, tests::as_heads},
    message::{Request, write_items},
};

/// The context of packed answers; none for other requests. There are no open batches here, and entries have their origin
/// versions.
fn common(request: &Request) -> Option<Common> {
    matches!(request, Request::Statements(_) | Request::Seals(_))
        .then(|| Common::page(&request.page().unwrap()))
}

pub(crate) fn items(request: &Request, answer: &[u8]) -> Vec<Vec<u8>> {
    let items = match common(request) {
        Some(common) => request.read_packed(answer, |bits| match request {
            Request::Seals(next) if bits != 0 => {
                let versions = SharedEntryVersions::Origin(next.page);
                let liar = node_key(1).public();
                Some(common.with_base(&next.batches[0], versions, &liar))
            }
            _ => Some(common),
        }),
        None => request.read_items(answer),
    };
    items.unwrap_or_default().into_iter().map(|item| item.0.to_vec()).collect()
}

fn answer_of(request: &Request, items: Vec<Vec<u8>>) -> Vec<u8> {
    let Some(common) = common(request) else { return write_items(items, usize::MAX) };
    let packed = delta_codec::pack(items.iter().map(Vec::as_slice), common);
    match request {
        Request::Seals(_) => [vec![0], packed].concat(),
        _ => packed,
    }
}

/// Changes each item in answers to one kind of request.
fn changing(
    is_meant: impl Fn(&Request) -> bool + 'static,
    change: impl Fn(&mut Vec<u8>) + 'static,
) -> Lie {
    Box::new(move |request, answer| {
        if !is_meant(request) {
            return Some(answer);
        }
        let mut items = items(request, &answer);
        items.iter_mut().for_each(&change);
        Some(answer_of(request, items))
    })
}

fn flip_last(bytes: &mut [u8]) {
    if let Some(last) = bytes.last_mut() {
        *last ^= 1;
    }
}

fn is_same(town: &Town, a: usize, b: usize, id: &Id) -> bool {
    let root = |n: usize| {
        town.houses[n].shelf.held(id).map(|held| (held.governance.page().seal(), held.open.root()))
    };
    root(a).is_some() && root(a) == root(b)
}

/// House 1 lies, house 2 is honest, and house 3 lacks the statements that both have. At the end house 3 equals house 2,
/// and has reported and disconnected house 1.
#[track_caller]
fn check(seals: u64, is_new: bool, lie: Lie, word: &str) {
    check_with(seals, is_new, word, |town| town.houses[1].lie = Some(lie));
}

#[track_caller]
fn check_with(seals: u64, is_new: bool, word: &str, make_liar: impl FnOnce(&mut Town)) {
    let page = page(300);
    let id = page.page().id();
    let mut town = Town::new(4, 31);
    town.houses[0].shelf.put(&page);
    seal_often(&mut town, &page, seals);
    let now = town.houses[0].shelf.page(&id);
    town.houses[0].shelf.say(&proposal(&now, 3, 5, "talk", 1));
    town.houses[0].shelf.say(&proposal(&now, 4, 5, "talk", 2));
    for n in 1..3 {
        let (first, others) = town.houses.split_at_mut(n);
        others[0].shelf.copy(&first[0].shelf, &id);
    }
    make_liar(&mut town);
    if !is_new {
        town.houses[3].shelf.put(&page);
    }
    town.join(3, 1);
    if is_new {
        let name = name();
        town.input(3, Input::Want { page: id, terms: subpage_terms(name), beacons: vec![] });
    }
    town.run(1500);
    town.join(3, 2);
    town.until(120_000, |town| is_same(town, 2, 3, &id));
    town.run(60_000);
    let named = town.named(3);
    assert_eq!(named.len(), 1, "{named:?}");
    assert!(named[0].0 == 1 && named[0].1.contains(word), "{named:?} should say {word:?}");
    assert!(!town.is_linked(1, 3));
    assert!(town.houses[3].sync.refuses(&node_key(1).public()).is_some());
    assert!([0, 1, 2].iter().all(|n| town.named(*n).is_empty()));
}

/// T5 accepts: the same from another peer.
/// T5 refuses: a statement whose signature is wrong.
#[test]
fn a_bad_signature() {
    // The id of a presence covers its signature, so a changed one would be another statement.
    let change = |bytes: &mut Vec<u8>| {
        if bytes.get(1) == Some(&(djdns_base::id::Kind::Operation as u8)) {
            flip_last(bytes);
        }
    };
    let lie = changing(|request| matches!(request, Request::Statements(_)), change);
    check(0, false, lie, "signature");
    // The same in a seal that lists it.
    let lie = changing(|request| matches!(request, Request::Seals(_)), change);
    check(1, false, lie, "signature");
}

/// T5 refuses: bytes that are not a statement, and a statement that was not requested.
#[test]
fn malformed_and_unrequested_statements() {
    let is_meant = |request: &Request| matches!(request, Request::Statements(_));
    check(0, false, changing(is_meant, |bytes| bytes.truncate(7)), "not a signed proposal");
    let other = proposal(&page(7), 0, 0, "x", 1).bytes().to_vec();
    check(0, false, changing(is_meant, move |bytes| *bytes = other.clone()), "not requested");
}

/// T5 refuses: a seal without valid commitments, and one with other contents.
#[test]
fn a_forged_seal() {
    let change = |change: fn(&mut SealRecord)| {
        changing(
            |request| matches!(request, Request::Seals(_)),
            move |bytes| {
                if let Ok(mut record) = SealRecord::decode(bytes) {
                    change(&mut record);
                    *bytes = record.encode();
                }
            },
        )
    };
    check(1, false, change(|record| record.seal.time += 1), "wrong signature");
    check(
        1,
        false,
        change(|record| record.contents.operations.clear()),
        "list of proposals and votes",
    );
    check(1, false, change(|record| record.certificate.commits.clear()), "power");
    check(1, false, change(|record| record.seal.height += 1), "follow each other");
}

/// T5 refuses: a malformed answer.
#[test]
fn a_malformed_answer() {
    let lie: Lie = Box::new(|request, answer| match request {
        Request::Seals(_) => Some(vec![0xc1; 100]),
        _ => Some(answer),
    });
    check(1, false, lie, "invalid response");
}

/// T5 refuses: a genesis that does not match the page id.
#[test]
fn a_genesis_of_another_page() {
    let other = page(7).page().genesis().encode();
    let lie = changing(
        |request| matches!(request, Request::Genesis(_)),
        move |bytes| *bytes = other.clone(),
    );
    check(0, true, lie, "genesis");
}

/// T5 refuses: a wrong part of the state, wrong certificates, and the window of another seal.
#[test]
fn a_forged_snapshot() {
    let wrong = djdns_page::trie_codec::write(
        &djdns_page::trie::Trie::from_pairs([(Id::hash(&[b"x"]), Box::from(*b"x"))])
            .piece(&djdns_page::trie::Path::ROOT, 1000)
            .unwrap(),
    );
    let part = changing(
        |request| matches!(request, Request::Subtrees(_)),
        move |bytes| *bytes = wrong.clone(),
    );
    check(70, true, part, "part of the page's snapshot");
    let chain = changing(
        |request| matches!(request, Request::Chain(_)),
        |bytes| {
            let mut proof = djdns_governance::chain::ChainProof::decode(bytes).unwrap();
            proof.seal.time += 1;
            *bytes = proof.encode();
        },
    );
    check(70, true, chain, "certificates");
    let window = changing(
        |request| matches!(request, Request::Window(_)),
        |bytes| {
            let mut window = djdns_governance::snapshot::Window::decode(bytes).unwrap();
            window.seals.truncate(3);
            *bytes = window.encode();
        },
    );
    check(70, true, window, "");
}

/// T5 refuses: an open set that does not match its hash.
#[test]
fn a_wrong_open_set() {
    let lie: Lie = Box::new(|request, answer| match request {
        Request::Open(_) => {
            let mut open = request.read_open(&answer).unwrap();
            for part in &mut open.parts {
                let mut bytes = part.0.to_vec();
                let at = bytes.len() / 2;
                bytes[at] ^= 1;
                *part = Rdata(bytes.into());
            }
            Some(codec::encode(&open))
        }
        _ => Some(answer),
    });
    check(0, false, lie, "unsealed proposals and votes");
}

/// T5 accepts: peers that do not answer, or send nothing. They are asked last, and stay connected.
#[test]
fn silent_and_withholding_peers_lose_credit_slowly() {
    let check = |lie: Lie| {
        let page = page(30);
        let id = page.page().id();
        let mut town = Town::new(3, 32);
        town.houses.iter().for_each(|house| house.shelf.put(&page));
        for statement in talk(&page, 5) {
            town.houses[1].shelf.say(&statement);
            town.houses[2].shelf.say(&statement);
        }
        town.houses[1].lie = Some(lie);
        town.join(0, 1);
        town.run(1000);
        town.join(0, 2);
        town.until(60_000, |town| is_same(town, 0, 2, &id));
        assert_eq!(town.named(0), []);
        let credit = |n: usize| {
            let reports = town.houses[0].sync.peers();
            reports.iter().find(|row| row.key == node_key(n).public()).map_or(0, |row| row.credit)
        };
        assert!(credit(1) < credit(2), "{} and {}", credit(1), credit(2));
    };
    check(Box::new(|_, _| None));
    check(Box::new(|request, answer| match request {
        Request::Statements(_) => Some(Vec::new()),
        _ => Some(answer),
    }));
}

/// T5 accepts: several liars, colluding or not. Honest nodes end equal, and disconnect all proven liars.
#[test]
fn honest_nodes_disconnect_all_liars() {
    let page = page(30);
    let id = page.page().id();
    let mut town = Town::new(8, 33);
    town.houses.iter().for_each(|house| house.shelf.put(&page));
    let said = talk(&page, 24);
    for (n, statement) in said.iter().enumerate() {
        town.houses[n % 8].shelf.say(statement);
        town.houses[(n + 3) % 8].shelf.say(statement);
    }
    let statements = |request: &Request| matches!(request, Request::Statements(_));
    town.houses[5].lie = Some(changing(statements, |bytes| flip_last(bytes)));
    // Two peers with the same lie.
    let forged = proposal(&self::page(7), 0, 0, "x", 1).bytes().to_vec();
    for n in [6, 7] {
        let forged = forged.clone();
        town.houses[n].lie = Some(changing(statements, move |bytes| *bytes = forged.clone()));
    }
    town.mesh();
    town.run(60_000);
    for round in 0..100u32 {
        let author = (round % 5) as usize;
        let op = proposal(&page, author as u8, 10 + round / 5, &format!("r{round}"), 1);
        town.houses[author].shelf.say(&op);
        town.input(author, Input::Changed { page: id });
        // Valid statements of a liar reach them as well.
        let liar = 5 + (round % 3) as usize;
        let op = proposal(&page, author as u8, 40 + round / 5, &format!("l{round}"), 1);
        town.houses[liar].shelf.say(&op);
        town.input(liar, Input::Changed { page: id });
        town.run(1000);
    }
    town.run(60_000);
    assert!((1..5).all(|n| is_same(&town, 0, n, &id)));
    for honest in 0..5 {
        assert!((5..8).all(|liar| !town.is_linked(honest, liar)), "{honest}");
        assert!(town.named(honest).iter().all(|(who, _)| *who >= 5), "{:?}", town.named(honest));
    }
}

/// N20 accepts: the ladder from another peer, after a false or cut part.
#[test]
fn a_false_part_is_fetched_from_another_peer() {
    let false_part: LadderLie = |request, mut response| match request {
        LadderRequest::Heads(_) => as_heads(&response),
        LadderRequest::Parts(_) => {
            flip_last(&mut response);
            response
        }
    };
    let cut_part: LadderLie = |request, response| match request {
        LadderRequest::Heads(_) => as_heads(&response),
        LadderRequest::Parts(_) => response[..response.len() / 2].to_vec(),
    };

    for (lie, word) in [(false_part, "a part of"), (cut_part, "invalid certificate proof")] {
        check_with(70, true, word, |town| town.houses[1].ladder_lie = lie);
    }
}
