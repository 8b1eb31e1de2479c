//! Bundles that are imported by hand: newer, older, contradicting, and damaged.

use std::fs;

use djdns_api::{
    control::calls,
    failure::FailureKind,
    page::ImportOutcome,
    problem::ProblemArea,
    proposal::ProposalState,
    report::{ImportReport, history::RowKind},
};
use djdns_base::{id::Id, key::SecretKey, util::people::DisplayNames};
use djdns_governance::{Governance, ballot::Choice, limits::OPERATION_LIFE};
use djdns_node::{
    limits::CHAIN_WINDOW_SEALS,
    log::replay::{Check, Note, PageLog},
};
use djdns_page::{Page, bundle};
use djdns_store::{Record, Store, disk::RealDisk};

use super::{
    home::{Home, key, name},
    scripted_page::{ScriptedPage, write},
};

/// The node that seals the pages here. No data directory here has its key.
fn sealer() -> SecretKey {
    SecretKey::from_seed(&[77; 32])
}

/// A page at height 2 with every kind of statement but a batch.
fn scripted() -> ScriptedPage {
    let mut scripted = ScriptedPage::of("carried.ct", &sealer());
    scripted.pass("brick", 1);
    scripted.seal();
    scripted.pass("brick", 2);
    scripted.pass("www", 3);
    scripted.seal();
    scripted
}

fn notices(home: &mut Home) -> Vec<String> {
    home.problems(&[ProblemArea::Storage, ProblemArea::General])
}

fn came_to(carried: &ImportReport) -> (ImportOutcome, usize, usize, u64) {
    (carried.outcome, carried.seals, carried.statements, carried.page.height)
}

/// N8 accepts: a bundle of a missing page, and the news about a page that is here.
/// T1 accepts: a page with fewer certificates to check than seals.
#[test]
fn bundles_bring_a_page_forward() {
    let mut scripted = scripted();
    let mut home = Home::new();
    let carried = home.carry(&scripted.bundle()).unwrap();
    assert_eq!(came_to(&carried), (ImportOutcome::New, 2, 14, 2));
    scripted.pass("new", 4);
    scripted.seal();
    let soft = scripted.pass("soft", 5);
    let carried = home.carry(&scripted.bundle()).unwrap();
    assert_eq!(came_to(&carried), (ImportOutcome::Newer, 1, 6, 3));
    let id = scripted.id();
    for _ in 0..2 {
        assert_eq!(home.bundle(&id.to_string()).0, scripted.bundle());
        assert_eq!(home.operation(&id.to_string(), soft).state, ProposalState::Ratified);
        let verified = home.verify(id, false).unwrap();
        assert_eq!((verified.seals, verified.certificates, verified.height), (3, 1, 3));
        let verified = home.verify(id, true).unwrap();
        assert_eq!((verified.seals, verified.certificates, verified.signatures), (3, 3, 23));
        home = home.reopened();
    }
    let join = calls::TrustPage { name: name("carried.ct"), page: id };
    home.call(join).unwrap();
    // The node that sealed it is unknown here, so the page counts as stale (T6).
    assert_eq!(home.resolve("new.carried.ct"), ["NoError", "30 192.0.2.4"]);
    scripted.pass("new", 6);
    home.carry(&scripted.bundle()).unwrap();
    scripted.seal();
    home.carry(&scripted.bundle()).unwrap();
    assert_eq!(home.resolve("new.carried.ct"), ["NoError", "30 192.0.2.6"]);
}

/// T1 accepts: a long chain, some hundred seals at a time.
#[test]
fn a_long_page_is_verified_with_a_few_certificates() {
    let mut scripted = ScriptedPage::of("carried.ct", &sealer());
    let seals = CHAIN_WINDOW_SEALS + 3;
    for n in 0..seals {
        scripted.pass(&format!("n{}", n % 9), (n % 250) as u8);
        scripted.seal();
    }
    let mut home = Home::new();
    home.carry(&scripted.bundle()).unwrap();
    let verified = home.verify(scripted.id(), false).unwrap();
    assert_eq!((verified.seals, verified.certificates), (seals, 2));
}

/// T3 accepts: a higher seal of the same chain.
/// T3 refuses: to go back with an older bundle, which changes nothing and is no error.
#[test]
fn an_older_bundle_changes_nothing() {
    let mut scripted = scripted();
    let old = scripted.bundle();
    scripted.pass("new", 4);
    scripted.seal();
    let mut home = Home::new();
    home.carry(&scripted.bundle()).unwrap();
    let log = home.log(&scripted.id());
    let before = fs::read(&log).unwrap();
    for bundle in [&old, &scripted.bundle()] {
        let carried = home.carry(bundle).unwrap();
        assert_eq!(came_to(&carried), (ImportOutcome::Nothing, 0, 0, 3));
        assert_eq!(fs::read(&log).unwrap(), before);
    }
    assert_eq!(home.report(scripted.id()).seal, scripted.page.page().seal());
}

/// N8 accepts: the same bundle again, from any earlier state. Nothing of it is new then.
#[test]
#[ignore = "computes for long: tests/run heavy"]
fn a_bundle_is_new_only_once() {
    let mut scripted = ScriptedPage::of("carried.ct", &sealer());
    let said = scripted.three_in_one_slot("brick");
    assert!(scripted.page.proposal(&said[0]).is_none());
    [3, 4].iter().for_each(|who| scripted.vote(*who, said[0], Choice::Approve));
    scripted.vote(5, said[1], Choice::Approve);
    scripted.vote(4, said[2], Choice::Approve);
    scripted.pass("www", 3);
    scripted.seal();
    let again = scripted.three_in_one_slot("other");
    scripted.vote(3, said[0], Choice::Reject);
    scripted.vote(3, again[0], Choice::Reject);
    scripted.vote(4, said[2], Choice::Reject);
    scripted.pass("www", 4);
    scripted.seal();
    scripted.vote(5, said[0], Choice::Approve);
    scripted.vote(5, said[2], Choice::Reject);
    let records = scripted.records();
    for held in 2..=records.len() {
        let mut home = Home::new();
        home.carry(&write(&records[..held])).unwrap();
        home.carry(&scripted.bundle()).unwrap();
        for _ in 0..2 {
            let carried = home.carry(&scripted.bundle()).unwrap();
            assert_eq!(came_to(&carried), (ImportOutcome::Nothing, 0, 0, 2), "{held}");
            home = home.reopened();
        }
    }
}

/// The statements of both sides are there afterwards. A seal may rest on a ballot that was withdrawn here.
#[test]
fn statements_of_both_sides_are_merged() {
    let mut scripted = scripted();
    let mut here = Home::new();
    here.carry(&scripted.bundle()).unwrap();
    let id = scripted.id();
    let page = id.to_string();
    let theirs = scripted.pass("theirs", 4);
    here.carry(&scripted.bundle()).unwrap();
    // The second voter withdraws its ballot here, which the other side does not learn before its seal.
    here.vote(&page, &key(2), theirs, Choice::Withdraw);
    assert_eq!(here.operation(&page, theirs).state, ProposalState::Open);
    let ours = here.propose(&page, &key(3), "ours", &["60 A 192.0.2.9"]);
    scripted.vote(3, theirs, Choice::Approve);
    scripted.vote(2, theirs, Choice::Approve);
    scripted.seal();
    let carried = here.carry(&scripted.bundle()).unwrap();
    assert_eq!((carried.outcome, carried.seals, carried.page.height), (ImportOutcome::Newer, 1, 3));
    for _ in 0..2 {
        assert_eq!(here.operation(&page, ours).state, ProposalState::Open);
        assert_eq!(here.verify(id, true).unwrap().height, 3);
        here = here.reopened();
    }
}

/// Two pages with one name stay two pages, and a demonstration page is refused.
#[test]
fn bundles_are_checked_like_other_input() {
    let mut home = Home::new();
    let (demonstration, _) = home.bundle("ff.ct");
    let failure = home.carry(&demonstration).unwrap_err();
    assert!(failure.to_string().contains("never imported"), "{failure}");
}

/// A page that two nodes with one key sealed differently, and both versions.
fn forked() -> (ScriptedPage, ScriptedPage) {
    let mut one = ScriptedPage::of("forked.ct", &sealer());
    let mut two = one.clone();
    one.pass("brick", 1);
    one.seal();
    two.pass("brick", 2);
    two.seal();
    two.pass("www", 3);
    two.seal();
    (one, two)
}

/// T4 accepts: two certificates for one height as evidence, kept once and shown.
/// T4 refuses: to follow either branch until the operator decides, whatever is imported.
#[test]
fn a_forked_page_waits_for_the_operator() {
    let (mut one, two) = forked();
    let id = one.id();
    let mut home = Home::new();
    home.carry(&one.bundle()).unwrap();
    home.call(calls::TrustPage { name: name("forked.ct"), page: id }).unwrap();
    // The node that sealed it is unknown here, so the page counts as stale (T6).
    assert_eq!(home.resolve("brick.forked.ct"), ["NoError", "30 192.0.2.1"]);
    let carried = home.carry(&two.bundle()).unwrap();
    assert_eq!(came_to(&carried), (ImportOutcome::Fork, 0, 0, 1));
    assert_eq!(carried.page.forked, Some(1));
    let log = fs::read(home.log(&id)).unwrap();
    assert_eq!(home.carry(&two.bundle()).unwrap().outcome, ImportOutcome::Fork);
    assert_eq!(fs::read(home.log(&id)).unwrap(), log, "the same evidence is kept once");
    let (ours, theirs) = (one.page.page().seal(), two.said_seal(1));
    one.pass("later", 9);
    for _ in 0..2 {
        assert_eq!(home.report(id).seal, ours);
        assert_eq!(home.report(id).summary.forked, Some(1));
        assert_eq!(home.resolve("brick.forked.ct"), ["NoError", "30 192.0.2.1"]);
        let fork = home.history(&id).into_iter().find(|row| row.kind == RowKind::Fork).unwrap();
        assert_eq!(fork.id, theirs);
        let seal = fork.seal.unwrap();
        let (held, held_signed) = seal.contradicts.as_ref().unwrap();
        assert_eq!((*held, seal.height), (ours, 1));
        assert_eq!((seal.signed.signers.len(), held_signed.signers.len()), (5, 5));
        let (health, notices) = (home.health(), notices(&mut home));
        assert!(health.contains("two histories"), "{health}");
        let is_it = |text: &String| text.contains("is forked") && text.contains("page choose");
        assert!(notices.iter().any(is_it), "{notices:?}");
        assert!(home.reasons("brick.forked.ct").iter().any(is_it));
        let failure = home.carry(&one.bundle()).unwrap_err();
        assert!(failure.to_string().contains("is forked"), "{failure}");
        assert!(home.verify(id, true).unwrap().forked.is_some_and(|fork| is_it(&fork.to_string())));
        let resolve = calls::ResolveName {
            name: name("brick.forked.ct"),
            rtype: "A".parse().unwrap(),
            offline: false,
        };
        let resolved = home.call(resolve).unwrap();
        assert_eq!(resolved.pages.last().unwrap().forked, Some(1));
        let named = "forked.ct. is forked: two seals of height 1 contradict each other";
        assert_eq!(resolved.note_texts(), [named]);
        home = home.reopened();
    }
    // The operator chooses the other branch.
    let chosen = home.choose("forked.ct", theirs);
    assert_eq!((chosen.gone, chosen.page.height, chosen.page.forked), (1, 0, None));
    assert_eq!(came_to(&home.carry(&two.bundle()).unwrap()), (ImportOutcome::Newer, 2, 6, 2));
    for _ in 0..2 {
        assert_eq!(home.resolve("brick.forked.ct"), ["NoError", "30 192.0.2.2"]);
        assert_eq!(home.report(id).summary.forked, None);
        let kinds: Vec<RowKind> = home.history(&id).iter().map(|row| row.kind).collect();
        assert!(kinds.contains(&RowKind::Decision) && kinds.contains(&RowKind::Fork), "{kinds:?}");
        // The rejected branch is no fork any more, and is not followed.
        let failure = home.carry(&one.bundle()).unwrap_err();
        assert!(failure.to_string().contains("`djdns page choose forked.ct. "), "{failure}");
        assert_eq!(home.verify(id, true).unwrap().forked, None);
        // The page can be exported again.
        let (bundle, _) = home.bundle("forked.ct");
        assert_eq!(came_to(&Home::new().carry(&bundle).unwrap()).0, ImportOutcome::New);
        home = home.reopened();
    }
    // Forgetting a page removes the decision.
    assert!(home.forget("forked.ct").trusted.is_some());
    assert_eq!(home.resolve("brick.forked.ct"), ["ServFail"]);
    assert_eq!(came_to(&home.carry(&one.bundle()).unwrap()).0, ImportOutcome::New);
    assert_eq!(home.carry(&two.bundle()).unwrap().outcome, ImportOutcome::Fork);
    let chosen = home.choose("forked.ct", one.said_seal(1));
    assert_eq!((chosen.gone, chosen.page.forked), (0, None));
    assert_eq!(home.resolve("brick.forked.ct"), ["NoError", "30 192.0.2.1"]);
    one.seal();
    assert_eq!(came_to(&home.carry(&one.bundle()).unwrap()).0, ImportOutcome::Newer);
}

/// T4 accepts: the same evidence from two running nodes with one key, which seal by themselves.
#[test]
fn two_nodes_with_one_key_fork_and_stop_sealing() {
    let mut here = Home::new();
    let there = Home::new();
    fs::copy(here.file("node.key"), there.file("node.key")).unwrap();
    let mut there = there.reopened();
    assert_eq!(here.node.key(), there.node.key());
    let (mut scripted, node) = (ScriptedPage::of("forked.ct", &sealer()), here.node.key());
    scripted.said.clear();
    let page = scripted.id().to_string();
    here.carry(&scripted.bundle()).unwrap();
    there.carry(&scripted.bundle()).unwrap();
    for (home, last) in [(&mut here, 1), (&mut there, 2)] {
        let change = home.change(&page, &key(1), "brick", &[&format!("60 A 192.0.2.{last}")]);
        let ballots = [1, 2].map(|who| home.ballot(&page, &key(who), change.id(), Choice::Approve));
        home.submit(&[&change, &ballots[0], &ballots[1]]).unwrap();
        let hosts: Vec<_> = (1..=5).map(|who| home.presence(&page, &key(who), &node)).collect();
        home.submit(&hosts.iter().collect::<Vec<_>>()).unwrap();
        assert_eq!(home.page(&page).height, 1, "sealed at once, years after the founding");
    }
    let (file, _) = there.bundle(&page);
    assert_eq!(came_to(&here.carry(&file).unwrap()), (ImportOutcome::Fork, 0, 0, 1));
    let rows = here.history(&scripted.id());
    assert_eq!([rows[0].kind, rows[1].kind], [RowKind::Fork, RowKind::Seal]);
    assert_eq!(rows[0].seal.as_ref().unwrap().contradicts.as_ref().unwrap().0, rows[1].id);
    let by = format!("5 signed both, by the node key {}", node.stub());
    let summary = rows[0].summary(&DisplayNames::unnamed());
    assert!(summary.ends_with(&by), "{by}: {summary}");
    // The page takes no more statements, and the node seals it no more.
    let change = here.change(&page, &key(1), "www", &["60 A 192.0.2.3"]);
    let host = here.presence(&page, &key(1), &node);
    for said in [&change, &host] {
        let failure = here.submit(&[said]).unwrap_err();
        assert!(failure.to_string().contains("is forked: at height 1"), "{failure}");
    }
    here.node.seal_due();
    assert_eq!((here.page(&page).height, here.page(&page).open_operations), (1, 0));
}

/// S6 refuses: to seal a page that is only imported or looked at. A copy of the data may do the same.
#[test]
fn only_a_command_that_signs_seals_what_is_due() {
    let mut home = Home::new();
    let mut scripted = ScriptedPage::of("carried.ct", &sealer());
    scripted.said.clear();
    let page = scripted.id().to_string();
    home.carry(&scripted.bundle()).unwrap();
    let node = home.node.key();
    let mut home = home.reopened();
    let hosts: Vec<_> = (1..=4).map(|who| home.presence(&page, &key(who), &node)).collect();
    hosts.iter().for_each(|host| scripted.said.push((host.kind() as u8, host.bytes().to_vec())));
    home.carry(&scripted.bundle()).unwrap();
    let mut home = home.reopened();
    home.verify(scripted.id(), true).unwrap();
    home.status();
    assert_eq!(home.page(&page).height, 0, "years after the founding");
    // The seal comes first, and the change is signed again on top of it.
    let change = home.change(&page, &key(1), "brick", &["60 A 192.0.2.1"]);
    let failure = home.submit(&[&change]).unwrap_err();
    assert_eq!(failure.kind, FailureKind::Overtaken);
    assert_eq!((home.page(&page).height, home.page(&page).open_operations), (1, 0));
    home.propose(&page, &key(1), "brick", &["60 A 192.0.2.1"]);
}

/// The first seal after a long silence ends the base of every draft. A client drafts again only after `Overtaken`.
#[test]
fn a_draft_whose_base_expired_meanwhile_is_overtaken() {
    let mut scripted = ScriptedPage::of("carried.ct", &sealer());
    let page = scripted.id().to_string();
    let mut home = Home::new();
    home.carry(&scripted.bundle()).unwrap();
    let change = home.change(&page, &key(1), "brick", &["60 A 192.0.2.1"]);

    scripted.seal_at(scripted.page.page().head().time + 2 * OPERATION_LIFE.as_secs());
    home.carry(&scripted.bundle()).unwrap();

    let failure = home.submit(&[&change]).unwrap_err();
    assert_eq!(failure.kind, FailureKind::Overtaken, "{failure}");
    home.propose(&page, &key(1), "brick", &["60 A 192.0.2.1"]);
}

/// A genesis proves its own name, so every command can name the damaged page.
#[test]
fn a_damaged_page_is_named_with_its_fault() {
    let scripted = scripted();
    let mut home = Home::new();
    home.carry(&scripted.bundle()).unwrap();
    home.call(calls::TrustPage { name: name("carried.ct"), page: scripted.id() }).unwrap();
    let log = home.log(&scripted.id());
    let end = fs::read(&log).unwrap().len() - 40;
    home.propose("carried.ct", &key(1), "www", &["60 A 192.0.2.9"]);
    let mut bytes = fs::read(&log).unwrap();
    bytes[end] ^= 1;
    fs::write(&log, &bytes).unwrap();
    // A running node has the page in memory, and reports the damage of its log.
    let running = home.verify(scripted.id(), false).unwrap_err();
    let mut home = home.reopened();
    for selector in ["carried.ct", &scripted.id().to_string()[..8]] {
        let failure = home.verify(selector, true).unwrap_err();
        assert_eq!(failure.kind, FailureKind::Refused);
        assert_eq!(failure.to_string(), running.to_string());
        assert!(failure.to_string().contains("is damaged at byte"), "{failure}");
    }
    let pages = home.pages();
    let row = pages.iter().find(|page| page.name == name("carried.ct")).unwrap();
    let damaged = row.damaged.as_ref().unwrap().to_string();
    assert!(damaged.starts_with("at byte ") && damaged.contains("(change 0)"), "{damaged}");
    assert_eq!(home.resolve("brick.carried.ct"), ["ServFail"]);
    assert_eq!(
        home.reasons("brick.carried.ct"),
        ["the copy of page carried.ct. on this server is damaged"]
    );
    let (health, notices) = (home.health(), notices(&mut home));
    assert!(health.contains("a trusted page is damaged"), "{health}");
    let named = format!("carried.ct, page {}, is not available: the log", scripted.id().short());
    assert!(notices.iter().any(|notice| notice.starts_with(&named)), "{notices:?}");
    assert_eq!(home.forget("carried.ct").name, Some(name("carried.ct")));
    assert!(home.pages().iter().all(|page| page.damaged.is_none()));
    home.carry(&scripted.bundle()).unwrap();
    assert_eq!(home.resolve("brick.carried.ct")[0], "NoError");
}

#[test]
fn a_forgotten_page_can_be_imported_again() {
    let scripted = scripted();
    let mut home = Home::new();
    let failure = home.failure(calls::ForgetPage { page: "carried.ct".to_owned(), untrust: false });
    assert_eq!(failure.kind, FailureKind::NotFound);
    home.carry(&scripted.bundle()).unwrap();
    let forgotten = home.forget("carried.ct");
    assert_eq!((forgotten.page_id, forgotten.trusted), (scripted.id(), None));
    let mut home = home.reopened();
    let gone = home.failure(calls::ReadPage { page: "carried.ct".to_owned() });
    assert_eq!(gone.kind, FailureKind::NotFound);
    assert_eq!(came_to(&home.carry(&scripted.bundle()).unwrap()), (ImportOutcome::New, 2, 14, 2));
    // A damaged page is not listed, but can be forgotten.
    let log = home.log(&scripted.id());
    let mut bytes = fs::read(&log).unwrap();
    bytes[100] ^= 1;
    fs::write(&log, &bytes).unwrap();
    let mut home = home.reopened();
    assert_eq!(home.forget(&scripted.id().to_string()[..12]).name, None);
    assert_eq!(home.carry(&scripted.bundle()).unwrap().outcome, ImportOutcome::New);
}

/// Positions in some bytes: start, middle, end, and a few between.
fn places(len: usize) -> Vec<usize> {
    let mut places: Vec<usize> = (0..=8).map(|n| n * (len - 1) / 8).collect();
    places.dedup();
    places
}

/// The records of a page with one flipped bit, at many positions, each with the record's description.
fn flipped(records: &[(u8, Vec<u8>)]) -> impl Iterator<Item = (String, Vec<(u8, Vec<u8>)>)> {
    let spots = records
        .iter()
        .enumerate()
        .flat_map(|(n, (_, bytes))| places(bytes.len()).into_iter().map(move |at| (n, at)));
    spots.enumerate().map(|(bit, (n, at))| {
        let mut records = records.to_vec();
        records[n].1[at] ^= 1 << (bit % 8);
        (format!("record {n}, byte {at}"), records)
    })
}

/// N8 refuses: a bundle with any flipped bit, whether or not its own hash is corrected.
/// T1 refuses: the same. A seal with an invalid certificate is no step of a chain.
#[test]
fn a_flipped_bit_in_a_bundle_is_refused() {
    let scripted = scripted();
    let file = scripted.bundle();
    for at in (0..file.len()).step_by(7).chain([file.len() - 1]) {
        let mut bytes = file.clone();
        bytes[at] ^= 1 << (at % 8);
        assert!(bundle::read(&bytes).is_err(), "byte {at}");
    }
    let mut held = Home::new();
    held.carry(&file).unwrap();
    let log = fs::read(held.log(&scripted.id())).unwrap();
    let mut empty = Home::new();
    for (what, records) in flipped(&scripted.records()) {
        let file = write(&records);
        for home in [&mut held, &mut empty] {
            let failure = home.carry(&file).expect_err(&what);
            assert!(failure.to_string().contains("refused: "), "{what}: {failure}");
        }
    }
    for (n, bit) in (0..scripted.records().len()).flat_map(|n| (0..8).map(move |bit| (n, bit))) {
        let mut records = scripted.records();
        records[n].0 ^= 1 << bit;
        assert!(held.carry(&write(&records)).is_err(), "the kind of record {n}, bit {bit}");
    }
    assert_eq!(fs::read(held.log(&scripted.id())).unwrap(), log);
    assert_eq!(empty.pages().len(), 4, "only the demonstration is held");
}

/// A data directory whose log has these records under correct checksums.
fn reframed(page: &Id, records: &[(u8, Vec<u8>)]) -> Home {
    let dir = tempfile::tempdir().unwrap();
    let disk = std::sync::Arc::new(RealDisk);
    let (store, _) = Store::open(disk, dir.path(), "a test", &mut |_| {}).unwrap();
    let records = records.iter().map(|(kind, bytes)| Record::unnamed(*kind, bytes.clone()));
    store.found(page, *b"8 bytes.", records).unwrap();
    drop(store);
    Home::at(dir)
}

#[test]
fn a_flipped_bit_in_a_log_is_found_at_start() {
    let scripted = scripted();
    let mut home = Home::new();
    home.carry(&scripted.bundle()).unwrap();
    let log = home.log(&scripted.id());
    let sound = fs::read(&log).unwrap();
    for at in places(sound.len()) {
        let mut bytes = sound.clone();
        bytes[at] ^= 1;
        fs::write(&log, &bytes).unwrap();
        // A running node finds it, and so does the next start.
        let failure = home.verify(scripted.id(), false).unwrap_err();
        assert!(failure.to_string().contains("damaged"), "byte {at}: {failure}");
        home = home.reopened();
        let notices = notices(&mut home);
        let id = scripted.id().to_string();
        assert!(notices.iter().any(|notice| notice.contains(&id)), "byte {at}: {notices:?}");
        fs::write(&log, &sound).unwrap();
        home = home.reopened();
    }
}

/// A program that writes to the disk can correct checksums, but neither signatures nor state roots.
#[test]
fn a_full_check_finds_flips_under_right_checksums() {
    let scripted = scripted();
    for (what, records) in flipped(&scripted.records()) {
        let mut whole = PageLog::default();
        let taken = records.iter().try_for_each(|(kind, bytes)| whole.take(*kind, bytes.clone()));
        let check = || {
            taken.map_err(|refusal| refusal.to_string())?;
            let page = Page::admit(&whole.raw, &mut |_| {}).map_err(|r| r.to_string())?;
            let page = whole.replay(Governance::new(page), Check::Full, &mut |_, _, _| {});
            page.map_err(|refusal| refusal.to_string())
        };
        let refusal = check().err().unwrap_or_else(|| panic!("{what} was not noticed"));
        assert!(!refusal.is_empty(), "{what}");
    }
    // A start believes the log; a full check does not.
    let id = scripted.id();
    let last = |records: &mut Vec<(u8, Vec<u8>)>, n: usize| {
        *records[n].1.last_mut().unwrap() ^= 1;
    };
    let check = |n: usize, expect: &str| {
        let mut records = scripted.records();
        last(&mut records, n);
        let mut home = reframed(&id, &records);
        home.verify(id, false).unwrap();
        let failure = home.verify(id, true).unwrap_err();
        assert!(failure.to_string().contains(expect), "record {n}: {failure}");
    };
    // A signature is the end of a statement: here of an operation and of a ballot.
    check(7, "statement 5: the signature is wrong");
    check(8, "statement 6: the signature is wrong");
    let seals = |records: &[(u8, Vec<u8>)]| {
        let seals = records.iter().enumerate().filter(|(_, record)| record.0 == 7);
        seals.map(|(n, _)| n).collect::<Vec<usize>>()
    };
    let at = seals(&scripted.records());
    assert_eq!(at.len(), 2);
    // The last bytes of the newest seal are the end of its only commit's signature.
    let mut records = scripted.records();
    let end = records[at[1]].1.len() - 2;
    records[at[1]].1[end] ^= 1;
    let mut home = reframed(&id, &records);
    for full in [false, true] {
        let failure = home.verify(id, full).unwrap_err();
        assert!(failure.to_string().contains("has a wrong signature"), "{failure}");
    }
    // Another founding entry gives another state root. The state has the id of a presence, so another
    // presence is missing there. Only the second log has a whole part.
    for (n, what, why) in
        [(1, "is not served", "state root"), (2, "is being repaired", "is not here")]
    {
        let mut records = scripted.records();
        last(&mut records, n);
        let notices = notices(&mut reframed(&id, &records));
        let is_it = |text: &String| text.contains(what) && text.contains(why);
        assert!(notices.iter().any(is_it), "{n}: {notices:?}");
    }
    // This machine's own notes prove nothing, and a changed one does no harm.
    let note = Note { time: 1, what: "founded".to_owned() }.record();
    let mut records = scripted.records();
    records.insert(1, (note.kind, note.bytes));
    reframed(&id, &records).verify(id, true).unwrap();
}
