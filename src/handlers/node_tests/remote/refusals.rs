//! Tests of false evidence, seals after a fork, and logs that are false although their checksums are valid.

use std::assert_matches;

use crate::{Api, pages::resolve_fork_and_report};
use djdns_page::{bundle, bundle::SnapshotLanding};

use super::{
    steps::{clock, home, seal, sealer},
    *,
};
use djdns_node::verify::verify_page;

/// A page with two valid seals at height 2. The sealer and the reader have the same seal, and do not know the rival.
struct Fork {
    id: Id,
    sealer: Home,
    reader: Home,
    rival: SealRecord,
}

impl Fork {
    fn new() -> Fork {
        let (sealer, reader, id, clock) = two();
        let follow = || reader.node.follow(&id, &sealer.node.key(), vec![sealer.sealed(&id)]);
        sealer.host(&id);
        assert_eq!(follow(), Ok(1));

        let twin = sealer.again();
        clock.fetch_add(61, Ordering::Relaxed);
        sealer.pass(&id, 7, &[1, 2, 3]);
        twin.pass(&id, 8, &[1, 2, 3]);
        assert_eq!(follow(), Ok(1));
        let rival = SealRecord::decode(&twin.sealed(&id).record).unwrap();
        Fork { id, sealer, reader, rival }
    }

    fn send_evidence(&self, record: &SealRecord) -> Verdict {
        self.reader.node.forks(&self.id, &self.sealer.node.key(), vec![record.clone()]).remove(0)
    }

    /// Checks that the reader refuses the sealer's newest seal, although it is the next seal.
    #[track_caller]
    fn check_not_followed(&self) {
        let Fork { id, sealer, reader, .. } = self;
        let followed = reader.node.follow(id, &sealer.node.key(), vec![sealer.sealed(id)]);
        assert_matches!(followed, Err(HistoryRefusal::NotNow(_)));
        assert_eq!(reader.page(id).page().height() + 1, sealer.page(id).page().height());
    }
}

/// A node whose page has one seal, and verifies.
fn verified() -> (Home, Id) {
    let (id, raw) = found("club.ct");
    let home = sealer(11, &clock(), &raw, &id, 1);
    verify_page(&home.node, &home.page(&id), true, &mut |_, _, _| {}).unwrap();
    (home, id)
}

/// Replaces the log of a running node by a log that has only this genesis.
fn replace_log(home: &Home, id: &Id, genesis: Vec<u8>) {
    home.node.store.forget(id).unwrap();
    home.node.store.found(id, [1; 8], [Record::unnamed(Kind::Genesis as u8, genesis)]).unwrap();
}

#[track_caller]
fn check_verify_fails(home: &Home, id: &Id, cause: &str) {
    for full in [false, true] {
        let failure = verify_page(&home.node, &home.page(id), full, &mut |_, _, _| {}).unwrap_err();
        assert!(failure.to_string().contains(cause), "{failure}");
    }
}

/// T4 refuses: evidence that lists other statements than its seal names.
#[test]
fn evidence_needs_the_contents_of_its_seal() {
    let fork = Fork::new();
    let mut changed = fork.rival.clone();
    changed.contents.ballots.pop().unwrap();
    assert_matches!(fork.send_evidence(&changed), Verdict::Fault(_));
    assert_eq!(fork.reader.node.forked_at(&fork.id), None);
    assert_eq!(fork.send_evidence(&fork.rival), Verdict::New);
}

/// T4 refuses: a further seal of a forked page.
#[test]
fn a_forked_page_takes_no_further_seal() {
    let fork = Fork::new();
    assert_eq!(fork.send_evidence(&fork.rival), Verdict::New);
    seal(&fork.sealer, &fork.id, 9);
    fork.check_not_followed();
}

/// T4 refuses: the seal that the operator has decided against.
#[test]
fn a_rejected_seal_is_not_taken_again() {
    let fork = Fork::new();
    assert_eq!(fork.send_evidence(&fork.rival), Verdict::New);
    let chosen = fork.rival.seal.id().to_string();
    resolve_fork_and_report(Api::offline(&fork.reader.node), &fork.id.to_string(), &chosen)
        .unwrap();
    fork.check_not_followed();
}

/// T4 refuses: a seal as evidence against itself.
#[test]
fn verify_refuses_a_seal_as_its_own_rival() {
    let (home, id) = verified();
    let evidence = Record::unnamed(replay::FORK, home.sealed(&id).record);
    home.node.store.append(&id, &[evidence]).unwrap();
    check_verify_fails(&home, &id, &WholeRefusal::NoFork(1).to_string());
}

#[test]
fn verify_refuses_a_log_without_the_served_seal() {
    let (home, id) = verified();
    replace_log(&home, &id, home.page(&id).page().genesis().encode());
    check_verify_fails(&home, &id, "other data than this node serves");
}

#[test]
fn verify_refuses_the_log_of_another_page() {
    let (home, id) = verified();
    let (other, raw) = found("other.ct");
    replace_log(&home, &id, raw.genesis);
    check_verify_fails(&home, &id, &other.to_string());
}

#[test]
fn the_log_of_another_page_counts_as_damaged() {
    let (home, id) = verified();
    let (other, raw) = found("other.ct");
    replace_log(&home, &id, raw.genesis);
    let restarted = home.again();
    assert!(restarted.node.is_damaged(&id));
    assert!(restarted.node.page(&id).is_none() && restarted.node.page(&other).is_none());
}

/// N5 refuses: a download that begins with the genesis of another page.
#[test]
fn a_download_needs_the_genesis_of_its_page() {
    let home = home(11, &clock());
    let (id, raw) = found("club.ct");
    let stash = |genesis: &[u8]| Node::stash(&home.node, &id, Some(genesis), &[]);
    assert!(stash(&found("other.ct").1.genesis).is_err());
    assert!(!home.node.store.has(&id));
    stash(&raw.genesis).unwrap();
}

/// N5 refuses: a snapshot in a log or a bundle whose proof has another hash than its last record names.
#[test]
fn a_stored_snapshot_needs_the_hash_of_its_proof() {
    let passage = Id::hash(&[b"proof"]);
    let landing = SnapshotLanding { height: 1, seal: Id::ZERO, passage, gone: Vec::new() };
    let read = |proof: &[u8]| {
        let mut page_log = PageLog::default();
        let offset = 0u64.to_be_bytes();
        page_log.take(bundle::PASSAGE, [&offset[..], proof].concat()).unwrap();
        page_log.take(bundle::JUMP, bundle::write_landing(&landing))
    };
    assert!(read(b"proof").is_ok());
    assert!(read(b"another proof").is_err());
}

/// G11 refuses: to submit a ballot that would be evidence against its honest author.
#[test]
fn a_used_sequence_is_not_submitted_again() {
    let (home, _, id, _) = two();
    let [first, second] = [7, 8].map(|last| home.pass(&id, last, &[])[0].id());
    home.node.submit(&[ballot(&id, &key(2), 1, first)]).unwrap();
    assert!(home.node.submit(&[ballot(&id, &key(2), 1, second)]).is_err());
    assert_eq!(home.page(&id).evidence().count(), 0);
    home.node.submit(&[ballot(&id, &key(2), 2, second)]).unwrap();
}
