//! Tests of long chains with changing participants, and of forged ones.

use std::collections::BTreeMap;

use djdns_page::{
    Changes,
    entry::Rdata,
    genesis::Parameters,
    trie::{ProofRefusal, Trie},
};
use proptest::prelude::*;

use self::compact::transferred;
use super::{testing::*, *};

mod compact;
mod ladder;

impl Story {
    fn height(&self) -> u64 {
        self.newest().height()
    }

    /// Seals without changes, signed by all.
    fn seal_time(&mut self) {
        self.seal(&Changes::default(), &self.people.clone());
    }

    /// The proof of a height for a node that knows another.
    fn proof(&self, known: u64, height: u64) -> ChainProof {
        let below = (height - 1 > known)
            .then(|| (&self.record(height - 1).seal, &self.pages[height as usize - 1]));
        ChainProof::new(self.record(height), &self.pages[known as usize], below)
    }

    fn verify(&self, from: u64) -> Result<Chain, ChainRefusal> {
        verify_chain(self.known(from), self.height(), &mut |known, height| {
            let proof = self.proof(known.head.height, height);
            let read = ChainProof::decode(&proof.encode());
            assert_eq!(read.as_ref(), Ok(&proof));
            Some(proof)
        })
    }
}

/// T1 accepts: one step over any distance while enough of the signers took part before.
#[test]
fn one_step_reaches_far_while_few_participants_change() {
    let mut story = Story::with_people(5);
    story.turn_over(1);
    (1..64).for_each(|_| story.seal_time());
    for from in [0, 1, 40, 63] {
        let chain = story.verify(from).unwrap();
        assert_eq!((chain.certificates, chain.proofs), (1, 1), "from {from}");
        assert_eq!(chain.newest, story.known(64));
    }
    let chain = story.verify(64).unwrap();
    assert_eq!((chain.newest, chain.certificates), (story.known(64), 0));
}

/// T1 accepts: a seal whose signers are all new, through the seals in between.
#[test]
fn a_turnover_takes_a_few_steps_more_and_never_all() {
    let mut story = Story::with_people(10);
    // All ten are replaced once, three at a time, at distant heights.
    for height in 1..=64u64 {
        if height.is_multiple_of(16) { story.turn_over(3) } else { story.seal_time() }
    }
    let chain = story.verify(0).unwrap();
    assert_eq!(chain.newest, story.known(64));
    // Twelve in all are replaced, three at a time: a step reaches over at most one change.
    assert!((2..=8).contains(&chain.certificates), "{chain:?}");
    assert!(chain.proofs <= 2 * chain.certificates + 6, "{chain:?}");
}

/// T1 accepts: a chain whose participants are all replaced at every seal, step by step.
#[test]
fn each_seal_is_a_step_when_all_participants_change() {
    let mut story = Story::with_people(3);
    (0..16).for_each(|_| story.turn_over(3));
    let chain = story.verify(0).unwrap();
    assert_eq!(chain.certificates, 16);
    assert!(chain.proofs <= 16 * 5, "{chain:?}");
}

/// T1 refuses: forged headers, proofs of another root, signers without power, a wrong previous
/// seal, a lower T, each with its own error.
#[test]
fn every_forgery_is_refused_by_its_name() {
    use ChainRefusal::{Certificate, Height, NotAfter, OtherPage, OtherPrevious, Roll};
    let mut story = Story::with_people(5);
    story.turn_over(1);
    (1..8).for_each(|_| story.seal_time());
    let known = story.known(2);
    let check =
        |what: &str, change: &dyn Fn(&mut ChainProof), expect: &dyn Fn(&ChainRefusal) -> bool| {
            let mut proof = story.proof(2, 8);
            assert_eq!(proof.check(&known), Ok(story.known(8)));
            change(&mut proof);
            let refusal = proof.check(&known).expect_err(what);
            assert_eq!(transferred(&proof).check(&known), Err(refusal.clone()), "{what}");
            assert!(expect(&refusal), "{what}: {refusal:?}");
        };
    let is_signature =
        |refusal: &ChainRefusal| matches!(refusal, Certificate(CertificateRefusal::Signature(_)));
    check("another state", &|p| p.seal.state_root = Id::ZERO, &is_signature);
    check("another list", &|p| p.seal.contents = Id::ZERO, &is_signature);
    check("another round", &|p| p.certificate.round = 1, &is_signature);
    check("another page", &|p| p.seal.page = Id::ZERO, &|r| *r == OtherPage(Id::ZERO));
    check("too early", &|p| p.seal.time = 7, &|r| matches!(r, NotAfter { time: 7, .. }));
    check("another height", &|p| p.seal.height = 9, &|r| *r == Height { height: 9, below: 7 });
    let is_previous = |refusal: &ChainRefusal| matches!(refusal, OtherPrevious { .. });
    check("another previous", &|p| p.seal.previous = Id::ZERO, &is_previous);
    check("another below", &|p| p.below[0].0.time += 1, &is_previous);
    check("no below", &|p| p.below.clear(), &is_previous);
    check("below of another page", &|p| p.below[0].0.page = Id::ZERO, &|r| {
        *r == OtherPage(Id::ZERO)
    });
    let is_root = |refusal: &ChainRefusal| {
        matches!(refusal, Roll { why: RollRefusal::Proof(ProofRefusal::OtherRoot), .. })
    };
    check("states exchanged", &|p| p.below[0].1 = story.proof(0, 8).known, &is_root);
    check("another known state", &|p| p.known = story.proof(0, 8).known, &is_root);
    let lower = story.newest().changed(&Changes {
        roster: Some((Id::ZERO, roster(&[1, 2]), Parameters::default())),
        ..Changes::default()
    });
    let lower = lower.roll([&key(1).public(), &key(2).public()]);
    check("a lower T", &|p| p.known = lower.clone(), &is_root);
    check("a lower T below", &|p| p.below[0].1 = lower.clone(), &is_root);
    let no_parameters = story.pages[7].state().excerpt([]);
    let is_missing = |r: &ChainRefusal| matches!(r, Roll { why: RollRefusal::NoParameters, .. });
    check("no parameters", &|p| p.below[0].1 = no_parameters.clone(), &is_missing);
    let no_quorum = |p: &mut ChainProof| drop(p.certificate.commits.drain(..2));
    check("too little power", &no_quorum, &|r| {
        let few = CertificateRefusal::NoQuorum { signed: 3, quorum: 4, total: 5 };
        *r == Certificate(few)
    });
    let unshown = story.pages[7].roll(&[]);
    check("signers not shown", &|p| p.below[0].1 = unshown.clone(), &|r| {
        matches!(r, Certificate(CertificateRefusal::NoSeat(_)))
    });
    let twice = |p: &mut ChainProof| p.certificate.commits[1] = p.certificate.commits[0].clone();
    check("a seat twice", &twice, &|r| *r == Certificate(CertificateRefusal::NotSorted));
}

/// T1 refuses: an invented state with the known participants and their old presences, for nodes
/// that now belong to other owners.
#[test]
fn old_nodes_cannot_sign_for_their_participants() {
    let mut story = Story::with_people(5);
    story.seal_time();
    let people = 0..5u16;
    let old: Vec<_> = people
        .clone()
        .map(|n| (key(n).public(), presence(&story.pages[0], n, 1, &node(n))))
        .collect();
    let sealed = |rows: &[(PublicKey, Statement)]| Changes {
        presences: rows.iter().map(|(key, said)| (*key, said.bytes().into())).collect(),
        ..Changes::default()
    };
    story.seal(&sealed(&old), &story.people.clone());
    let mut forged = story.clone();
    // All of them move to new nodes.
    let moved: Vec<_> = people
        .clone()
        .map(|n| (key(n).public(), presence(&story.pages[0], n, 2, &node(n + 100))))
        .collect();
    story.seal(&sealed(&moved), &story.people.clone());
    let known = story.known(3);
    // The old nodes continue from an older state; only the age of that state is wrong.
    (0..4).for_each(|_| forged.seal_time());
    let proof = ChainProof::new(
        forged.record(6),
        story.newest(),
        Some((&forged.record(5).seal, &forged.pages[5])),
    );
    let too_few = ChainRefusal::TooFewKnown { height: 3, signed: 0, quorum: 4, total: 5 };
    assert_eq!(proof.check(&known), Err(too_few.clone()));
    assert_eq!(transferred(&proof).check(&known), Err(too_few));
    // A copy that still has the older state cannot detect it.
    assert_eq!(forged.proof(2, 6).check(&story.known(2)), Ok(forged.known(6)));
}

/// T1 refuses: presences without their participant's signature, in an invented state.
#[test]
fn a_presence_signed_by_another_key_is_refused() {
    let story = {
        let mut story = Story::with_people(4);
        (0..3).for_each(|_| story.seal_time());
        story
    };
    let known = story.known(0);
    let check = |bytes: &[u8], expect: &dyn Fn(&ChainRefusal) -> bool| {
        let changes =
            Changes { presences: vec![(key(0).public(), bytes.into())], ..Changes::default() };
        let mut forged = story.clone();
        forged.seal(&changes, &story.people);
        forged.seal_time();
        let refusal = forged.proof(0, 5).check(&known).unwrap_err();
        assert_eq!(transferred(&forged.proof(0, 5)).check(&known), Err(refusal.clone()));
        assert!(expect(&refusal), "{refusal:?}");
    };
    let own = presence(&story.pages[0], 0, 1, &node(0));
    let mut unsigned = own.bytes().to_vec();
    *unsigned.last_mut().unwrap() ^= 1;
    check(&unsigned, &|r| matches!(r, ChainRefusal::Presence { .. }));
    let others = presence(&story.pages[0], 1, 1, &node(0));
    check(others.bytes(), &|r| *r == ChainRefusal::NoPresence(key(0).public()));
    let elsewhere = presence(&Story::with_people(3).pages[0], 0, 1, &node(0));
    check(elsewhere.bytes(), &|r| *r == ChainRefusal::NoPresence(key(0).public()));
}

#[test]
fn missing_proofs_and_wrong_heights_are_refused() {
    let mut story = Story::with_people(4);
    (0..4).for_each(|_| story.seal_time());
    let mut nothing = |_: &TrustedSeal, _| None;
    let refused = verify_chain(story.known(0), 4, &mut nothing);
    assert_eq!(refused, Err(ChainRefusal::Missing(4)));
    let mut other = |_: &TrustedSeal, _| Some(story.proof(0, 3));
    let refused = verify_chain(story.known(0), 4, &mut other);
    assert_eq!(refused, Err(ChainRefusal::OtherHeight { found: 3, wanted: 4 }));
}

/// P9 refuses: a leaf that is not a participant or the parameters, and more power than the total.
#[test]
fn a_roll_holds_participants_and_parameters_only() {
    let page = Story::with_people(3).pages.remove(0);
    let all: Vec<PublicKey> = page.roster().iter().map(|(key, _)| *key).collect();
    let excerpt = page.roll(&all);
    let roll = Roll::read(&excerpt, &page.state_root()).unwrap();
    assert_eq!((roll.total, roll.seats.len()), (3, 3));
    assert_eq!(&roll.parameters, page.parameters());
    let with = |change: &dyn Fn(&mut Trie)| {
        let mut state = page.state().clone();
        change(&mut state);
        let keys: Vec<Id> = state.iter().map(|(key, _)| *key).collect();
        Roll::read(&state.excerpt(keys), &state.root()).map(drop)
    };
    let value: BTreeMap<Id, Vec<u8>> =
        page.state().iter().map(|(key, value)| (*key, value.to_vec())).collect();
    assert_eq!(with(&|_| ()), Ok(()));
    assert_eq!(with(&|state| state.insert(Id::ZERO, [0, 1])), Err(RollRefusal::OtherLeaf));
    let parameters = djdns_page::parameters_key();
    let without = |state: &mut Trie| assert!(state.remove(&parameters));
    assert_eq!(with(&without), Err(RollRefusal::NoParameters));
    let seat = djdns_page::participant_key(&all[0]);
    let moved = |state: &mut Trie| state.insert(Id::ZERO, value[&seat].clone());
    assert_eq!(with(&moved), Err(RollRefusal::OtherLeaf));
    let mut strong = value[&seat].clone();
    // The power lies between the key and an empty array.
    let at = strong.len() - 2;
    strong[at] = 9;
    let total = RollRefusal::Total { shown: 11, total: 3 };
    assert_eq!(with(&|state| state.insert(seat, strong.clone())), Err(total));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(4))]

    /// T1: with any turnover a chain is found, and it skips no seal whose signers hold too little
    /// of the known power.
    #[test]
    fn any_chain_is_verified_by_skipping(changes in prop::collection::vec(0usize..5, 1..14)) {
        let mut story = Story::with_people(6);
        for change in changes {
            match change {
                0 | 1 => story.seal_time(),
                count => story.turn_over(count - 1),
            }
        }
        let newest = story.height();
        let chain = story.verify(0).unwrap();
        prop_assert_eq!(chain.newest, story.known(newest));
        prop_assert!(chain.certificates as u64 <= newest);
        for height in [1, newest.div_ceil(2), newest] {
            let known: u16 = story.pages[0].roster().iter().filter(|(key, _)| {
                let commits = &story.record(height).certificate.commits;
                commits.iter().any(|commit| commit.seats.contains(&key.raw()))
            }).count() as u16;
            let is_near = height == 1;
            let skipped = story.proof(0, height).check(&story.known(0));
            prop_assert_eq!(skipped.is_ok(), is_near || known >= 5, "{} {}", height, known);
        }
    }
}
