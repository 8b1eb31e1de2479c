//! Petitions on one node: sent, kept over a restart, adopted, refused (G13).
//!
//! Every call goes through a client's session, with a data directory of its own. The clock is the real
//! one; the unit tests of the inbox cover what happens after 14 days.

use std::assert_matches;
use std::time::Duration;

use djdns_api::{
    control::calls,
    failure::{Failure, FailureKind},
    inbox::Inbox,
    petition,
    petition::{PetitionOrigin, PetitionState},
    proposal::ProposalState,
    text::quorum::describe_obstacle,
};
use djdns_base::{
    id::Id,
    key::SecretKey,
    util::{people::DisplayNames, plural::to_strings},
};
use djdns_governance::{
    ballot::Choice::{Approve, Withdraw},
    petition::{Petition, PetitionBody, Refusal, RefusalBody},
    statement::Statement,
};
use djdns_os::clock;
use djdns_page::{
    Page,
    entry::Rdata,
    genesis::{Parameters, RawGenesis},
    roster_rows,
};

use super::{
    home::{Home, found, key, name, owner, sets},
    scripted_page::ScriptedPage,
};

const PAGE: &str = "new.ff.ct";
const ZONE: &str = "$TTL 3600\nbrick 600 A 192.0.2.10\n";

/// A node that holds `new.ff.ct.`, of the moderators 1 to 5.
fn home() -> (Home, Id) {
    let mut home = Home::new();
    let (page, raw) = found(PAGE, ZONE, "a salt");
    home.admit(raw, vec![]).unwrap();
    (home, page.id())
}

/// A petition by a key without power for these records.
fn petition(page: &Id, by: &SecretKey, at: &str, lines: &[&str]) -> Petition {
    let now = clock::now();
    let (author, words) = (by.public().raw(), "please".to_owned());
    let sets = sets(at, PAGE, lines).into_vec();
    let asking = PetitionBody { author, owner: owner(at, PAGE), sets, created: now, words };
    Petition::sign(page, &asking, by).unwrap()
}

fn rdata(bytes: &[u8]) -> Rdata {
    Rdata(bytes.into())
}

fn ask(home: &mut Home, petition: &Petition) -> Result<petition::Petition, Failure> {
    home.call(calls::SendRequest { parts: vec![rdata(petition.bytes())] })
}

fn status(home: &mut Home, petition: &Petition) -> petition::Petition {
    home.call(calls::FindPetition { prefix: petition.id().to_string() }).unwrap().0
}

fn refuse(
    home: &mut Home,
    petition: &Petition,
    by: &SecretKey,
) -> Result<petition::Petition, Failure> {
    let (participant, words) = (by.public().raw(), "no".to_owned());
    let said = RefusalBody { participant, petition: petition.id(), words };
    let refusal = Refusal::sign(&petition.page(), &said, by).unwrap();
    home.call(calls::RefuseRequest { refusals: vec![rdata(refusal.bytes())] })
}

fn take_up(home: &mut Home, petition: &Petition, said: &[&Statement]) -> Result<(), Failure> {
    let statements = said.iter().map(|said| rdata(said.bytes())).collect();
    home.call_with_statements(calls::TakeUpPetition { petition: petition.id(), statements })
}

fn waiting(home: &mut Home, all: bool) -> Vec<Id> {
    let list = home.call(calls::ListPetitions { page: PAGE.to_owned(), all }).unwrap();
    list.petitions.iter().map(|petition| petition.id).collect()
}

fn inbox(home: &mut Home, of: &SecretKey) -> Inbox {
    home.call(calls::ReadInbox { key: of.public().raw() }).unwrap()
}

/// G13 accepts: a stranger's petition, which a participant adopts. Its state follows the ballots.
#[test]
fn a_petition_is_adopted_voted_on_and_reported() {
    let (mut home, page) = home();
    let asked = petition(&page, &key(9), "brick", &["600 A 192.0.2.20"]);
    let report = ask(&mut home, &asked).unwrap();
    assert_eq!((report.state, report.origin), (PetitionState::Waiting, PetitionOrigin::Local));
    assert_eq!(to_strings(&report.lines), ["- brick 600 A 192.0.2.10", "+ brick 600 A 192.0.2.20"]);
    assert_eq!(report.expires_in, Duration::from_hours(14 * 24));
    let mut home = home.reopened();
    assert_eq!(status(&mut home, &asked).state, PetitionState::Waiting);
    assert_eq!(waiting(&mut home, false), [asked.id()]);

    let change = home.change(PAGE, &key(1), "brick", &["600 A 192.0.2.20"]);
    let approval = home.ballot(PAGE, &key(1), change.id(), Approve);
    take_up(&mut home, &asked, &[&change, &approval]).unwrap();
    let fate = |home: &mut Home| {
        let report = status(home, &asked);
        (report.state, report.proposal, report.proposal_state)
    };
    let taken = |state| (PetitionState::TakenUp, Some(change.id()), Some(state));
    assert_eq!(fate(&mut home), taken(ProposalState::Open));
    home.vote(PAGE, &key(2), change.id(), Approve);
    let mut home = home.reopened();
    assert_eq!(fate(&mut home), taken(ProposalState::Ratified));
    assert_eq!(waiting(&mut home, false), []);
    assert_eq!(waiting(&mut home, true), [asked.id()]);
}

/// G13 refuses: a petition that a participant refuses, with a reason. A stranger cannot refuse one, and a
/// decided one cannot be refused.
#[test]
fn a_refused_petition_stays_refused() {
    let (mut home, page) = home();
    let asked = petition(&page, &key(9), "friend", &["600 A 192.0.2.20"]);
    let unknown = refuse(&mut home, &asked, &key(1)).unwrap_err();
    assert_eq!(unknown.kind, FailureKind::NotFound);
    ask(&mut home, &asked).unwrap();
    let stranger = refuse(&mut home, &asked, &key(9)).unwrap_err();
    assert!(stranger.to_string().contains("is not a participant"), "{stranger}");
    let report = refuse(&mut home, &asked, &key(3)).unwrap();
    assert_eq!((report.state, report.reason.as_str()), (PetitionState::Refused, "no"));
    assert_eq!(report.refused_by, Some(key(3).public()));
    let mut home = home.reopened();
    assert_eq!(status(&mut home, &asked).state, PetitionState::Refused);
    let again = refuse(&mut home, &asked, &key(1)).unwrap_err();
    assert_eq!(again.to_string(), "the request is already refused");
    let known = ask(&mut home, &asked).unwrap_err();
    assert!(known.to_string().contains("already known, and refused"), "{known}");
    let change = home.change(PAGE, &key(1), "friend", &["600 A 192.0.2.20"]);
    let late = take_up(&mut home, &asked, &[&change]).unwrap_err();
    assert_eq!(late.to_string(), "the request is already refused");
    assert!(
        home.call(calls::FindProposal { page: PAGE.to_owned(), prefix: change.id().to_string() })
            .is_err()
    );
}

/// G13 refuses: to adopt a petition with an operation that proposes something else, with two, or with none.
#[test]
fn only_a_matching_operation_adopts_a_petition() {
    let (mut home, page) = home();
    let asked = petition(&page, &key(9), "friend", &["600 A 192.0.2.20"]);
    ask(&mut home, &asked).unwrap();
    let same = home.change(PAGE, &key(1), "friend", &["600 A 192.0.2.20"]);
    let check = |home: &mut Home, said: &[&Statement], expect: &str| {
        let failure = take_up(home, &asked, said).unwrap_err();
        assert!(failure.to_string().contains(expect), "{failure}");
        assert_eq!(status(home, &asked).state, PetitionState::Waiting);
        assert_eq!(home.page(PAGE).open_operations, 0);
    };
    let longer = home.change(PAGE, &key(1), "friend", &["601 A 192.0.2.20"]);
    check(&mut home, &[&longer], "exactly what the request asks for");
    let elsewhere = home.change(PAGE, &key(1), "other", &["600 A 192.0.2.20"]);
    check(&mut home, &[&elsewhere], "exactly what the request asks for");
    check(&mut home, &[&same, &longer], "needs exactly one proposed change, but 2");
    check(&mut home, &[], "needs exactly one proposed change, but 0");
    let unknown = petition(&page, &key(9), "unknown", &["600 A 192.0.2.20"]);
    let failure = take_up(&mut home, &unknown, &[&same]).unwrap_err();
    assert_eq!(failure.kind, FailureKind::NotFound);
}

#[test]
fn an_inbox_lists_what_awaits_its_owners_ballot() {
    let (mut home, page) = home();
    let asked = petition(&page, &key(9), "friend", &["600 A 192.0.2.20"]);
    ask(&mut home, &asked).unwrap();
    let change = home.propose(PAGE, &key(1), "brick", &["600 A 192.0.2.20"]);
    let counts = |home: &mut Home, of: &SecretKey| {
        let pages = inbox(home, of).pages;
        pages.iter().map(|page| (page.proposals.len(), page.petitions.len())).collect::<Vec<_>>()
    };
    assert_eq!(counts(&mut home, &key(1)), [(0, 1)], "its author has voted");
    assert_eq!(counts(&mut home, &key(2)), [(1, 1)]);
    assert_eq!(counts(&mut home, &key(9)), [], "who takes no part has no inbox");
    home.vote(PAGE, &key(1), change, Withdraw);
    assert_eq!(
        counts(&mut home, &key(1)),
        [(0, 1)],
        "a proposal that is taken back awaits no ballot"
    );
    home.vote(PAGE, &key(1), change, Approve);
    home.vote(PAGE, &key(2), change, Approve);
    assert_eq!(counts(&mut home, &key(3)), [(0, 1)], "a ratified change awaits no ballot");
    refuse(&mut home, &asked, &key(3)).unwrap();
    assert_eq!(counts(&mut home, &key(3)), []);
}

/// The ids of this participant's replaced changes.
fn replaced(home: &mut Home, of: u8) -> Vec<Id> {
    let pages = inbox(home, &key(of)).pages.into_iter();
    pages.flat_map(|page| page.superseded).map(|one| one.id).collect()
}

#[test]
fn a_change_about_to_be_replaced_is_reported() {
    let (mut home, _) = home();
    let of_one = home.propose(PAGE, &key(1), "brick", &["600 A 192.0.2.1"]);
    let of_two = home.propose(PAGE, &key(2), "brick", &["600 A 192.0.2.2"]);
    let winner = home.propose(PAGE, &key(3), "brick", &["600 A 192.0.2.3"]);
    home.vote(PAGE, &key(4), winner, Approve);
    assert_eq!([1, 2].map(|who| replaced(&mut home, who)), [[of_one], [of_two]]);
    home.vote(PAGE, &key(2), winner, Approve);
    assert_eq!(replaced(&mut home, 2), [of_two], "also if its author approves the other one");
    assert_eq!(replaced(&mut home, 1), [of_one]);
    home.propose(PAGE, &key(1), "brick", &["600 A 192.0.2.1"]);
    assert_eq!(replaced(&mut home, 1), [], "it is proposed again");
}

#[test]
fn a_replaced_change_is_shown_until_its_author_acts() {
    let mut scripted = ScriptedPage::of("told.ct", &SecretKey::from_seed(&[77; 32]));
    let own = [1, 2, 5].map(|who| {
        let id = scripted.propose(who, "brick", who);
        scripted.vote(who, id, Approve);
        id
    });
    let winner = scripted.propose(3, "brick", 3);
    [2, 3, 4, 5].iter().for_each(|who| scripted.vote(*who, winner, Approve));
    scripted.vote(5, winner, Withdraw);
    let now = clock::now();
    scripted.seal_at(now - 7200);
    let mut home = Home::new();
    home.carry(&scripted.bundle()).unwrap();
    let reported = [1, 2, 5].map(|who| replaced(&mut home, who));
    assert_eq!(reported, own.map(|id| vec![id]));
    scripted.pass("brick", 1);
    scripted.seal_at(now - 3600);
    home.carry(&scripted.bundle()).unwrap();
    assert_eq!(replaced(&mut home, 1), [], "its author has proposed it again");
    assert_eq!(replaced(&mut home, 5), [own[2]]);
}

#[test]
fn an_inbox_asks_its_owner_for_a_sealing_node() {
    let (mut home, _) = home();
    let change = home.propose(PAGE, &key(1), "brick", &["600 A 192.0.2.20"]);
    let asks = |home: &mut Home, of: &SecretKey| inbox(home, of).obstacles.len();
    assert_eq!(asks(&mut home, &key(1)), 0, "nothing has to become final");
    home.vote(PAGE, &key(2), change, Approve);
    assert_eq!((asks(&mut home, &key(1)), asks(&mut home, &key(9))), (1, 0));
    let obstacle = inbox(&mut home, &key(1)).obstacles.remove(0);
    let said = describe_obstacle(&obstacle, &DisplayNames::unnamed()).to_text();
    assert!(said.contains(&format!("`djdns host {PAGE}")), "{said}");
    let named = home.presence(PAGE, &key(1), &key(7).public());
    home.submit(&[&named]).unwrap();
    assert_eq!((asks(&mut home, &key(1)), asks(&mut home, &key(2))), (0, 1));
}

/// Founds a later page with the name [`PAGE`], which this node then trusts.
fn found_again(home: &mut Home, by: &[u8]) -> Id {
    let roster = roster_rows(by.iter().map(|n| (key(*n).public(), 1)));
    let raw = RawGenesis::new(name(PAGE), roster, Parameters::default(), 1_700_000_001, Id::ZERO);
    let (page, raw) = Page::found(raw, []).unwrap();
    home.admit(raw, vec![]).unwrap();
    let request = calls::TrustPage { name: name(PAGE), page: page.id() };
    assert_matches!(home.call(request), Ok(None));
    page.id()
}

#[test]
fn a_page_that_was_renewed_needs_no_votes() {
    let check = |by: &[u8], expect: usize| {
        let (mut home, page) = home();
        home.propose(PAGE, &key(1), "brick", &["600 A 192.0.2.20"]);
        let called = |home: &mut Home| {
            let waiting = home.status().waiting;
            let pages = inbox(home, &key(2)).pages;
            let in_inbox = pages.iter().map(|page| page.page.clone());
            (in_inbox.collect::<Vec<_>>(), waiting.into_iter().map(|one| one.selector).collect())
        };
        let named = vec![format!("{PAGE}.")];
        assert_eq!(called(&mut home), (named.clone(), named));
        found_again(&mut home, by);
        let by_id = vec![page.short(); expect];
        assert_eq!(called(&mut home), (by_id.clone(), by_id), "{by:?}");
    };
    check(&[1, 2, 3], 0);
    // A page of other people only has the same name.
    check(&[7], 1);
}

#[test]
fn new_participants_are_reminded_to_choose_a_node() {
    let (mut home, _) = home();
    let unhosted = |home: &mut Home, of: u8| inbox(home, &key(of)).unhosted;
    assert_eq!(unhosted(&mut home, 5), Vec::<String>::new(), "no node seals the page");
    let node = home.node.key();
    for who in 1..=4 {
        let named = home.presence(PAGE, &key(who), &node);
        home.submit(&[&named]).unwrap();
    }
    assert_eq!(unhosted(&mut home, 5), [format!("{PAGE}.")]);
    assert_eq!(unhosted(&mut home, 4), Vec::<String>::new());
}

/// G13 refuses: more petitions than the quota of a key, one for a missing page, and one by a participant.
#[test]
fn invalid_petitions_are_refused() {
    let (mut home, page) = home();
    for n in 0..4 {
        let asked = petition(&page, &key(9), &format!("friend{n}"), &["600 A 192.0.2.20"]);
        ask(&mut home, &asked).unwrap();
    }
    let mut check = |asked: &Petition, kind: FailureKind, expect: &str| {
        let failure = ask(&mut home, asked).unwrap_err();
        assert_eq!(failure.kind, kind);
        assert!(failure.to_string().contains(expect), "{failure}");
    };
    let refused = FailureKind::Refused;
    let fifth = petition(&page, &key(9), "friend4", &["600 A 192.0.2.20"]);
    check(&fifth, refused, "requests from this key are already pending");
    let participant = petition(&page, &key(1), "friend", &["600 A 192.0.2.20"]);
    check(&participant, refused, "participants propose");
    let nowhere = petition(&Id::ZERO, &key(9), "friend", &["600 A 192.0.2.20"]);
    check(&nowhere, FailureKind::NotFound, "there is no page");
}

/// G13 refuses: a petition as a statement of the page, in its log or in a bundle.
#[test]
fn a_petition_is_no_part_of_the_page() {
    let (mut home, page) = home();
    let (before, _) = home.bundle(PAGE);
    let asked = petition(&page, &key(9), "friend", &["600 A 192.0.2.20"]);
    ask(&mut home, &asked).unwrap();
    refuse(&mut home, &asked, &key(1)).unwrap();
    assert_eq!(home.bundle(PAGE).0, before);
    let failure = home.failure(calls::SubmitStatements { statements: vec![rdata(asked.bytes())] });
    assert!(failure.to_string().contains("kind 9 is not a statement"), "{failure}");
    let (_, raw) = found(PAGE, ZONE, "another salt");
    assert!(home.admit(raw, vec![rdata(asked.bytes())]).is_err());
}
