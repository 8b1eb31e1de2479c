//! Tests of certificates: commits that prove a seal, and every fault of them.

use std::assert_matches;

use djdns_base::key::RawKey;
use djdns_page::entry::Rdata;

use super::{sealing::*, *};
use crate::{
    presence::Presence,
    seal::{Certificate, CertificateRefusal::*, *},
    sealing::{SealProposal, SealRefusal},
};

fn other() -> SecretKey {
    SecretKey::from_seed(&[98; 32])
}

/// The participants with these numbers, sorted as in a certificate.
fn seats(who: &[u8]) -> Vec<RawKey> {
    let mut keys: Vec<_> = who.iter().map(|n| key(*n).public().raw()).collect();
    keys.sort_unstable();
    keys
}

fn commit(seal: &Seal, node: &SecretKey, who: &[u8]) -> Commit {
    let signature = seal.sign(node, 0, Step::Precommit);
    Commit { node: node.public().raw(), seats: seats(who), signature }
}

fn certificate(commits: Vec<Commit>, presences: &[Statement]) -> Certificate {
    let mut commits = commits;
    commits.sort_by_key(|commit| commit.node);
    let mut presences: Vec<_> = presences.iter().map(|p| Rdata(p.bytes().into())).collect();
    presences.sort_unstable();
    Certificate { round: 0, commits, presences }
}

fn moved(page: &Governance, who: u8, to: &SecretKey) -> Statement {
    presence(page, who, |presence: &mut Presence| presence.node = vec![to.public().raw()])
}

/// The refusal of a certificate for a proposal on a page.
fn refusal(
    page: &Governance,
    proposal: &SealProposal,
    certificate: Certificate,
) -> Option<CertificateRefusal> {
    let said = page.said();
    let find = |id: &Id| said.get(id).cloned();
    match page.admit_seal(&proposal.certified(certificate), &find) {
        Ok(_) => None,
        Err(SealRefusal::Certificate(refusal)) => Some(refusal),
        Err(other) => panic!("{other}"),
    }
}

/// A page whose five sealed presences name the node, with a change to seal.
fn ready() -> (Governance, SealProposal) {
    let (mut page, _) = sealed(&hosted(5, 5), 100);
    let op = set(&page, 0, 0, "brick", brick(&page), a(9));
    pass(&mut page, &op, &[0, 1]);
    let proposal = page.propose(200).unwrap();
    (page, proposal)
}

/// S1 accepts: the commits of seats that hold 70 %.
/// S1 refuses: less, no seat, one counted twice, a foreign node, disorder, a wrong signature.
#[test]
fn a_certificate_is_refused_for_what_is_wrong_with_it() {
    let (page, proposal) = ready();
    let seal = &proposal.seal;
    let check = |commits: Vec<Commit>, expect| {
        let certificate = Certificate { round: 0, commits, presences: vec![] };
        assert_eq!(refusal(&page, &proposal, certificate), expect);
    };
    let host = node().public();
    let stranger = other().public();
    check(vec![commit(seal, &node(), &[0, 1, 2, 3, 4])], None);
    check(vec![commit(seal, &node(), &[0, 1, 2, 3])], None);
    let few = NoQuorum { signed: 3, quorum: 4, total: 5 };
    check(vec![commit(seal, &node(), &[0, 1, 2])], Some(few));
    check(vec![], Some(NoQuorum { signed: 0, quorum: 4, total: 5 }));
    let participant = key(0).public();
    let foreign = OtherNode { node: stranger, participant };
    check(vec![commit(seal, &other(), &[0])], Some(foreign));
    check(vec![commit(seal, &node(), &[7])], Some(NoSeat(key(7).public())));
    check(vec![commit(seal, &other(), &[])], Some(NotSorted));
    let mut disordered = commit(seal, &node(), &[0, 1, 2, 3]);
    disordered.seats.reverse();
    check(vec![disordered], Some(NotSorted));
    let twice = commit(seal, &node(), &[0, 0, 1, 2, 3]);
    check(vec![twice], Some(NotSorted));
    let whole = commit(seal, &node(), &[0, 1, 2, 3]);
    check(vec![whole.clone(), whole.clone()], Some(NotSorted));
    for signature in [
        seal.sign(&node(), 1, Step::Precommit),
        seal.sign(&node(), 0, Step::Prevote),
        seal.sign(&other(), 0, Step::Precommit),
        Seal { time: seal.time + 1, ..seal.clone() }.sign(&node(), 0, Step::Precommit),
    ] {
        check(vec![Commit { signature, ..whole.clone() }], Some(Signature(host)));
    }
    let weak = Commit { node: RawKey([0; 32]), ..whole };
    check(vec![weak], Some(Key(djdns_base::key::KeyRefusal::Weak)));
}

/// S1 accepts: a commit without seats, for all that presences show.
/// S1 refuses: the same when these are too few.
#[test]
fn a_short_certificate_is_for_the_seats_of_its_nodes() {
    let (page, proposal) = ready();
    let seal = &proposal.seal;
    let newer = moved(&page, 0, &other());
    let sealed = |key: &PublicKey| page.sealed_presence(key).cloned();
    let check = |commits: Vec<Commit>, enclosed: &[Statement], is_short: bool| {
        let whole = certificate(commits, enclosed);
        let short = whole.clone().shortened(0, page.page(), &sealed);
        assert_eq!(short.is_short(), is_short);
        assert_eq!(*short.with_seats(page.page(), &sealed), whole);
        assert_eq!(refusal(&page, &proposal, short), None);
        let sealed = &proposal.certified(whole.clone().shortened(0, page.page(), &sealed));
        assert_eq!(page.with_seats(sealed).certificate, whole);
    };
    let all = || vec![commit(seal, &node(), &[0, 1, 2, 3, 4])];
    check(all(), &[], true);
    check(vec![commit(seal, &node(), &[0, 1, 2, 3])], &[], false);
    let enclosed = std::slice::from_ref(&newer);
    let both = || vec![commit(seal, &node(), &[1, 2, 3, 4]), commit(seal, &other(), &[0])];
    check(both(), enclosed, true);
    check(all(), enclosed, false);
    let whole = certificate(all(), &[]);
    assert_eq!(whole.clone().shortened(5, page.page(), &sealed), whole);
    let few = certificate(vec![commit(seal, &other(), &[])], enclosed);
    let few = refusal(&page, &proposal, few);
    assert_eq!(few, Some(NoQuorum { signed: 1, quorum: 4, total: 5 }));
}

/// S1 refuses: an enclosed statement that is not a newer presence of this page.
#[test]
fn only_newer_presences_of_the_page_may_be_enclosed() {
    let (page, proposal) = ready();
    let commits = || vec![commit(&proposal.seal, &node(), &[0, 1, 2, 3])];
    let check = |enclosed: &[Statement], expect| {
        let certificate = certificate(commits(), enclosed);
        assert_eq!(refusal(&page, &proposal, certificate), expect);
    };
    let newer = moved(&page, 0, &other());
    check(std::slice::from_ref(&newer), None);
    let sealed = page.sealed_presence(&key(0).public()).unwrap().clone();
    check(&[sealed], Some(OldPresence(key(0).public())));
    let foreign = moved(&self::page(3), 0, &node());
    check(&[foreign], Some(NoPresence));
    check(&[ballot(&page, 0, 9, &[(Id::ZERO, Approve)])], Some(NoPresence));
    check(&[newer.clone(), newer.clone()], Some(NotSorted));
    let mut bytes = newer.bytes().to_vec();
    *bytes.last_mut().unwrap() ^= 1;
    let forged = Certificate { round: 0, commits: commits(), presences: vec![Rdata(bytes.into())] };
    assert_matches!(refusal(&page, &proposal, forged), Some(Presence(_)));
}

/// S1 accepts: presences that no commit needs, which are dropped.
#[test]
fn padding_is_dropped_and_the_seal_stays_valid() {
    let (page, proposal) = ready();
    let seal = &proposal.seal;
    let commits = || vec![commit(seal, &node(), &[1, 2, 3]), commit(seal, &other(), &[0])];
    let needed = moved(&page, 0, &other());
    let plain = proposal.certified(certificate(commits(), std::slice::from_ref(&needed)));
    assert_eq!(page.without_padding(&plain), None);

    // Participant 4 has not signed, and the keys from 5 on are strangers.
    let mut enclosed = Vec::from_iter((4..20).map(|who| moved(&page, who, &node())));
    enclosed.push(needed);
    let padded = certificate(commits(), &enclosed);
    assert_eq!(refusal(&page, &proposal, padded.clone()), None);
    assert_eq!(page.without_padding(&proposal.certified(padded)), Some(plain));
}

/// S2 accepts: the node of the sealed presence, or that of an enclosed newer one.
/// S2 refuses: both for one seat, and the older one once the newer is sealed.
#[test]
fn a_seat_has_two_nodes_until_the_newer_is_sealed() {
    let (mut page, _) = ready();
    let newer = moved(&page, 0, &other());
    page.admit(&newer).unwrap();
    let proposal = page.propose(200).unwrap();
    let seal = &proposal.seal;
    let enclosed = std::slice::from_ref(&newer);
    let old = certificate(vec![commit(seal, &node(), &[0, 1, 2, 3])], enclosed);
    let new = [commit(seal, &node(), &[1, 2, 3]), commit(seal, &other(), &[0])];
    let both = [commit(seal, &node(), &[0, 1, 2, 3]), commit(seal, &other(), &[0])];
    let without = certificate(new.to_vec(), &[]);
    let foreign = OtherNode { node: other().public(), participant: key(0).public() };
    assert_eq!(refusal(&page, &proposal, old), None);
    assert_eq!(refusal(&page, &proposal, certificate(new.to_vec(), enclosed)), None);
    assert_eq!(refusal(&page, &proposal, without), Some(foreign));
    let both = refusal(&page, &proposal, certificate(both.to_vec(), enclosed));
    assert_eq!(both, Some(SeatTwice(key(0).public())));

    let (mut page, _) = sealed(&page, 200);
    let op = set(&page, 0, 0, "fresh", origin(&page, "fresh"), a(9));
    pass(&mut page, &op, &[0, 1]);
    let proposal = page.propose(300).unwrap();
    let seal = &proposal.seal;
    let old = certificate(vec![commit(seal, &node(), &[0, 1, 2, 3])], &[]);
    let foreign = OtherNode { node: node().public(), participant: key(0).public() };
    assert_eq!(refusal(&page, &proposal, old), Some(foreign));
    let new = vec![commit(seal, &node(), &[1, 2, 3]), commit(seal, &other(), &[0])];
    assert_eq!(refusal(&page, &proposal, certificate(new, &[])), None);
}

/// S3 refuses: one unit of power less than a quorum.
#[test]
fn the_quorum_is_exact_to_one_unit_of_power() {
    for (first, is_enough) in [(6_999, false), (7_000, true), (7_001, true)] {
        let roster = roster_rows([(key(0).public(), first), (key(1).public(), 10_000 - first)]);
        let raw = RawGenesis::new(name(), roster, Parameters::default(), 1, Id::ZERO);
        let mut page = Governance::new(Page::found(raw, []).unwrap().0);
        (0..2).for_each(|who| drop(page.admit(&moved(&page, who, &node())).unwrap()));
        let enclosed: Vec<_> = page.presences.values().cloned().collect();
        let proposal = page.propose(100).unwrap();
        let commits = vec![commit(&proposal.seal, &node(), &[0])];
        let refused = refusal(&page, &proposal, certificate(commits, &enclosed));
        let few = NoQuorum { signed: first.into(), quorum: 7_000, total: 10_000 };
        assert_eq!(refused, (!is_enough).then_some(few));
    }
}

/// The plain check, which decompresses each key and reads its seat from the state.
fn plain_check(
    page: &Governance,
    seal: &Seal,
    certificate: &Certificate,
) -> Result<std::collections::BTreeSet<PublicKey>, CertificateRefusal> {
    let sealed = |key: &PublicKey| page.sealed_presence(key).cloned();
    let joined_by = |key: &PublicKey| page.page().seat(key).map(|seat| seat.joined_by);
    let seats = Seats::new(joined_by, &sealed).enclose(&seal.page, &certificate.presences)?;
    let signers = certificate.with_seats(page.page(), &sealed).signers(seal, &seats)?;
    match signers.len() as u64 {
        signed @ ..4 => Err(NoQuorum { signed, quorum: 4, total: 5 }),
        _ => Ok(signers),
    }
}

/// S1: both checks agree on every certificate of two nodes, and on the reason of a refusal.
#[test]
fn certificates_are_judged_as_by_released_nodes() {
    // One seat has no sealed presence.
    let (mut page, _) = sealed(&hosted(5, 4), 100);
    let newer = [moved(&page, 0, &other()), moved(&page, 1, &node()), moved(&page, 4, &other())];
    page.admit(&newer[2]).unwrap();
    let proposal = page.propose(200).unwrap();
    let seal = &proposal.seal;
    let commits = |node: &SecretKey| {
        let lists: [&[u8]; 8] =
            [&[], &[0], &[4], &[0, 4], &[1, 2, 3], &[0, 1, 2, 3], &[1, 1], &[2, 7]];
        let mut commits = lists.map(|who| commit(seal, node, who)).to_vec();
        let short = commits[0].clone();
        commits.push(Commit { seats: vec![RawKey([0; 32])], ..short.clone() });
        commits.push(Commit { signature: seal.sign(node, 1, Step::Precommit), ..short });
        commits.into_iter().map(Some).chain([None]).collect::<Vec<_>>()
    };
    let ones = commits(&node());
    let others = commits(&other());
    let mut verdicts = std::collections::HashSet::new();
    for enclosed in [&newer[..0], &newer[..1], &newer[2..], &newer[..]] {
        for pair in ones.iter().flat_map(|first| others.iter().map(move |other| [first, other])) {
            let certificate = certificate(pair.into_iter().flatten().cloned().collect(), enclosed);
            let expect = plain_check(&page, seal, &certificate);
            let sealed = |key: &PublicKey| page.sealed_presence(key).cloned();
            assert_eq!(certificate.check(seal, page.page(), &sealed), expect);
            let expect = expect.map(drop);
            assert_eq!(page.check_certificate(&proposal.certified(certificate)), expect);
            verdicts.insert(expect.as_ref().err().map(std::mem::discriminant));
        }
    }
    assert_eq!(verdicts.len(), 8, "acceptance, and seven kinds of refusal");
}

/// S2 refuses: an enclosed presence from another membership of its author.
#[test]
fn a_presence_of_another_membership_gives_no_seat() {
    let (page, proposal) = ready();
    let check = |joined_by: Vec<Id>| {
        let enclosed = presence(&page, 0, |presence| {
            presence.node = vec![other().public().raw()];
            presence.joined_by = joined_by;
        });
        let seal = &proposal.seal;
        let commits = vec![commit(seal, &node(), &[1, 2, 3]), commit(seal, &other(), &[0])];
        refusal(&page, &proposal, certificate(commits, &[enclosed]))
    };
    assert_eq!(check(vec![]), None);
    assert_eq!(check(vec![Id::hash(&[b"admission"])]), Some(BeforeJoining(key(0).public())));
}
