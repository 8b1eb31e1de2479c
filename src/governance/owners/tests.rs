//! Tests of owners on a page of five moderators, of whom two decide.

use std::assert_matches;

use djdns_base::{id::Id, key::SecretKey};
use djdns_page::{
    Page,
    genesis::{Parameters, RawGenesis},
    roster_rows, zonefile,
};

use super::{
    plan::{GrantBatchPlan, GrantedRequest, RequestSkipReason, VerifiedRequest},
    rule::{AutoApprovalDecision, AutoApprovalLog, AutoApprovalRule, ManualReviewReason},
    *,
};
use crate::{
    ballot::{Ballot, Choice},
    operation::{Change, Operation, SetEntry, SetLink},
    petition::{edit::Edit, request, request::RequestedEntry},
    statement::{Body, Statement},
};

const ZOE: u8 = 20;
const EVE: u8 = 21;
const NOW: Timestamp = Timestamp(1_800_000_000);

fn key(n: u8) -> SecretKey {
    SecretKey::from_seed(&[n + 1; 32])
}

fn public(n: u8) -> PublicKey {
    key(n).public()
}

fn page_name() -> Name {
    Name::parse("ff.ct").unwrap()
}

fn name(text: &str) -> Owner {
    Owner::parse(text, &page_name()).unwrap()
}

/// The entries of zone lines, separated by `|`. ZOE and EVE stand for their keys. A name alone has no records.
fn entries(lines: &str) -> Vec<(Owner, Vec<RecordSet>)> {
    let lines =
        lines.replace("ZOE", &public(ZOE).to_string()).replace("EVE", &public(EVE).to_string());
    let (records, empty): (Vec<&str>, Vec<&str>) =
        lines.split('|').partition(|line| line.contains(' '));
    let text = format!("$ORIGIN ff.ct.\n$TTL 3600\n{}\n", records.join("\n"));
    let read = zonefile::read(text.as_bytes(), &page_name(), &mut |_| {}).unwrap().entries;
    let read = read.into_iter().map(|(owner, sets)| (owner, sets.into_vec()));
    read.chain(empty.into_iter().map(|line| (name(line), Vec::new()))).collect()
}

struct Club {
    page: Governance,
    /// Counts slots and ballots.
    count: u32,
}

impl Club {
    /// Zoe owns `shop`, Eve owns `eve.users`, and `www` has no owner.
    fn new() -> Club {
        let lines = "shop A 192.0.2.1|www.shop A 192.0.2.1|*.shop A 192.0.2.1|ns.shop NS a.example.|\
                     shop._owners TXT ZOE|eve.users A 192.0.2.2|eve.users._owners TXT EVE|www A 192.0.2.3";
        let admit = |(owner, sets): (Owner, Vec<RecordSet>)| {
            let sets = djdns_page::entry::RecordSets::admit(sets, &owner, &page_name()).unwrap();
            (owner, sets)
        };
        let roster = roster_rows((0..5).map(|n| (public(n), 1)));
        let raw = RawGenesis::new(page_name(), roster, Parameters::default(), 1, Id::ZERO);
        let page = Page::found(raw, entries(lines).into_iter().map(admit)).unwrap().0;
        Club { page: Governance::new(page), count: 0 }
    }

    fn sets(&self, at: &Owner) -> Vec<RecordSet> {
        self.page.ratified(at).0.into_vec()
    }

    fn owner(&self, of: &str) -> Option<PublicKey> {
        nearest_owner_key(&self.page, &name(of))
    }

    /// A request that gives these names exactly these records.
    fn ask(&self, by: u8, date: u64, lines: &str) -> VerifiedRequest {
        let wanted = |(owner, sets): (Owner, Vec<RecordSet>)| RequestedEntry {
            edit: Edit::from_diff(&self.sets(&owner), &sets, false),
            owner,
            sets,
        };
        let wanted: Vec<RequestedEntry> = entries(lines).into_iter().map(wanted).collect();
        let parts = request::sign_petitions(
            &self.page.page().id(),
            &key(by),
            date,
            &Default::default(),
            &wanted,
        )
        .unwrap();
        VerifiedRequest::new(
            parts.into_iter().zip(wanted.into_iter().map(|entry| entry.edit)).collect(),
        )
        .unwrap()
    }

    fn registry(&self, requests: &[VerifiedRequest]) -> OwnerRegistry {
        OwnerRegistry::load_for_names(&self.page, requests.iter().flat_map(VerifiedRequest::names))
    }

    fn standing(&self, request: &VerifiedRequest) -> AuthorRelation {
        let registry = self.registry(std::slice::from_ref(request));
        registry.relation_for_request(request.parts.iter().map(|(part, _)| part)).unwrap()
    }

    fn plan(&self, requests: &[VerifiedRequest]) -> GrantBatchPlan {
        plan::plan_batch(&self.registry(requests), requests, usize::MAX)
    }

    fn obstacle(&self, request: VerifiedRequest) -> RequestSkipReason {
        self.plan(&[request]).results.remove(0).unwrap_err()
    }

    fn admit(&mut self, by: u8, body: Body) -> Id {
        let statement = Statement::sign(&self.page.page().id(), body, &key(by)).unwrap();
        self.page.admit(&statement).unwrap();
        self.count += 1;
        statement.id()
    }

    fn vote(&mut self, by: u8, ids: &[Id], choice: Choice) {
        let mut rows: Vec<(Id, Choice)> = ids.iter().map(|id| (*id, choice)).collect();
        rows.sort_unstable();
        let voter = public(by).raw();
        let sequence = u64::from(self.count) + 1;
        self.admit(by, Body::Ballot(Ballot { voter, sequence, rows, reason: String::new() }));
    }

    /// Proposes changes with the proposer's approval.
    fn propose(&mut self, by: u8, changes: impl IntoIterator<Item = SetEntry>) -> Vec<Id> {
        let mut ids = Vec::new();
        for change in changes {
            let author = public(by).raw();
            let base = self.page.page().seal();
            let operation =
                Operation { author, slot: self.count, base, change: Change::SetEntry(change) };
            ids.push(self.admit(by, Body::Operation(operation)));
        }
        self.vote(by, &ids, Choice::Approve);
        ids
    }

    fn ratify(&mut self, changes: impl IntoIterator<Item = SetEntry>) {
        let ids = self.propose(0, changes);
        self.vote(1, &ids, Choice::Approve);
    }

    fn grant(&mut self, by: u8, date: u64, lines: &str) -> VerifiedRequest {
        let request = self.ask(by, date, lines);
        let plan = self.plan(std::slice::from_ref(&request));
        assert!(plan.results[0].is_ok(), "{lines}: {:?}", plan.results);
        self.ratify(plan.changes.into_values());
        request
    }

    fn change(&self, (owner, sets): (Owner, Vec<RecordSet>)) -> SetEntry {
        SetEntry { parent: self.page.version(&Register::Entry(owner.clone())), owner, sets }
    }

    fn changes(&self, lines: &str) -> Vec<SetEntry> {
        entries(lines).into_iter().map(|entry| self.change(entry)).collect()
    }

    /// The moderators write these entries, and nothing else.
    fn moderate(&mut self, lines: &str) {
        self.ratify(self.changes(lines));
    }

    fn decide_with(
        &self,
        by: u8,
        requests: &[VerifiedRequest],
        approvals: &AutoApprovalLog,
        now: Timestamp,
    ) -> Vec<AutoApprovalDecision> {
        AutoApprovalRule { registry: &self.registry(requests), voter: public(by), now }
            .decide(requests, approvals)
    }

    fn decide(&self, by: u8, request: &VerifiedRequest) -> AutoApprovalDecision {
        self.decide_with(by, std::slice::from_ref(request), &AutoApprovalLog::default(), NOW)
            .remove(0)
    }

    fn remember(&self, request: &VerifiedRequest, approvals: &mut AutoApprovalLog) {
        let registry = self.registry(std::slice::from_ref(request));
        AutoApprovalRule { registry: &registry, voter: public(0), now: NOW }
            .record_approval(request, approvals);
    }
}

fn approved(decision: AutoApprovalDecision) -> (Vec<SetEntry>, bool) {
    match decision {
        AutoApprovalDecision::Approve { changes, is_proposed } => (changes, is_proposed),
        other => panic!("{other:?}"),
    }
}

#[test]
fn each_name_has_its_standing() {
    let club = Club::new();
    let long = format!("{0}.{0}.{0}.{1} TXT a", "x".repeat(63), "x".repeat(50));
    for (by, lines, expect) in [
        (ZOE, "shop TXT a", AuthorRelation::FromOwner),
        (ZOE, "a.b.shop TXT a", AuthorRelation::FromOwner),
        (EVE, "shop TXT a", AuthorRelation::NotFromOwner(public(ZOE))),
        (EVE, "a.b.shop TXT a", AuthorRelation::NotFromOwner(public(ZOE))),
        (EVE, "new TXT a|shop TXT a", AuthorRelation::NotFromOwner(public(ZOE))),
        (EVE, "myshop TXT a", AuthorRelation::Free),
        (ZOE, "zoe.users TXT a", AuthorRelation::Free),
        (EVE, "users TXT a", AuthorRelation::Free),
        (ZOE, "users TXT a", AuthorRelation::CannotBeOwned),
        (ZOE, "@ TXT a", AuthorRelation::CannotBeOwned),
        (ZOE, "* TXT a", AuthorRelation::CannotBeOwned),
        (ZOE, "_acme-challenge TXT a", AuthorRelation::CannotBeOwned),
        (ZOE, "mail._domainkey TXT a", AuthorRelation::CannotBeOwned),
        (ZOE, "_dmarc.shop TXT a", AuthorRelation::FromOwner),
        (ZOE, "bank TXT a|shop._owners", AuthorRelation::Free),
        (ZOE, "bank TXT a|shop._owners TXT EVE", AuthorRelation::Free),
        (ZOE, &long, AuthorRelation::CannotBeOwned),
        (ZOE, "www TXT a", AuthorRelation::Unowned),
        (ZOE, "a.www TXT a", AuthorRelation::Unowned),
        (ZOE, "shop._owners TXT EVE", AuthorRelation::HandsOver(public(EVE))),
        (ZOE, "shop._owners", AuthorRelation::GivesUp),
    ] {
        assert_eq!(club.standing(&club.ask(by, 5, lines)), expect, "{lines}");
    }
    assert_eq!([club.owner("a.shop"), club.owner("shop._owners")], [Some(public(ZOE)); 2]);
    assert_eq!([club.owner("www"), club.owner("@"), club.owner("_owners")], [None; 3]);
}

/// G15 accepts: a free name is granted with one record of its owner, and no other name is.
#[test]
fn granting_a_free_name_records_its_owner() {
    let mut club = Club::new();
    club.grant(EVE, 5, "www.blog A 192.0.2.5|blog CNAME a.example.");
    assert_eq!(club.owner("www.blog"), Some(public(EVE)));
    assert!(club.sets(&name("www.blog._owners")).is_empty());
    assert_eq!(
        OwnerRecord::from_record_sets(&club.sets(&name("blog._owners"))).unwrap().date,
        Timestamp(5)
    );
    club.grant(EVE, 6, "users TXT a");
    assert!(club.sets(&name("eve.users._owners")).is_empty(), "the name above has the record");
    for lines in ["www TXT a", "@ TXT a", "* TXT a", "shop TXT a"] {
        assert_eq!(club.plan(&[club.ask(EVE, 7, lines)]).changes.len(), 1, "{lines}");
    }
}

/// G15 refuses: a request that writes an owner, unless the owner hands the name over.
#[test]
fn no_request_writes_another_names_owner() {
    let club = Club::new();
    for (by, lines, of) in [
        (EVE, "shop._owners TXT EVE", "shop"),
        (EVE, "shop._owners", "shop"),
        (EVE, "www.shop._owners TXT EVE", "www.shop"),
        (EVE, "eve.users TXT a|shop._owners TXT EVE", "shop"),
        (EVE, "www._owners TXT EVE", "www"),
        (EVE, "new TXT a|new._owners TXT ZOE", "new"),
        (EVE, "*._owners TXT EVE", "*"),
        (EVE, "_owners DNAME a.example.", "@"),
        (ZOE, "www.shop._owners TXT EVE", "www.shop"),
        (ZOE, "shop._owners TXT ZOE date=1", "shop"),
        (ZOE, "shop._owners CNAME a.example.", "shop"),
    ] {
        let request = club.ask(by, 5, lines);
        assert_matches!(club.decide(0, &request), AutoApprovalDecision::Person(_), "{lines}");
        assert_eq!(club.obstacle(request), RequestSkipReason::WritesOwner(name(of)), "{lines}");
    }
}

/// G15 refuses: the requests of a former owner, and a handover that is sent again.
#[test]
fn a_former_owner_is_a_stranger() {
    let mut club = Club::new();
    let waiting = club.ask(ZOE, 9, "shop A 192.0.2.9");
    let heirs_old = club.ask(EVE, 4, "shop TXT a");
    let handover = club.grant(ZOE, 5, "shop._owners TXT EVE date=99");
    let stranger = AuthorRelation::NotFromOwner(public(EVE));
    assert_eq!(
        club.decide(0, &waiting),
        AutoApprovalDecision::Person(ManualReviewReason::Standing(stranger))
    );
    assert_eq!(club.standing(&heirs_old), AuthorRelation::Outdated);
    assert_eq!(club.obstacle(handover.clone()), RequestSkipReason::WritesOwner(name("shop")));
    approved(club.decide(0, &club.ask(EVE, 6, "shop A 192.0.2.6")));
    club.grant(EVE, 7, "shop._owners TXT ZOE");
    assert_eq!(club.obstacle(handover), RequestSkipReason::OutdatedHandover(name("shop")));
}

#[test]
fn a_removed_name_is_free_again() {
    let mut club = Club::new();
    club.grant(ZOE, 5, "shop._owners");
    assert!(["shop", "www.shop", "shop._owners"].iter().all(|at| club.sets(&name(at)).is_empty()));
    assert_eq!(club.standing(&club.ask(EVE, 6, "shop TXT a")), AuthorRelation::Free);
    club.grant(ZOE, 6, "eve.users");
    assert!(club.sets(&name("eve.users._owners")).is_empty());
    // Version 0.3 removes a name without the record of its owner.
    club.grant(ZOE, 7, "blog TXT a");
    club.moderate("blog");
    assert_eq!(club.owner("blog"), None);
    club.grant(EVE, 8, "blog TXT b");
    assert_eq!(club.owner("blog"), Some(public(EVE)));
}

#[test]
fn one_name_goes_to_one_key() {
    let mut club = Club::new();
    let asked =
        [(ZOE, "blog TXT a"), (EVE, "blog TXT b"), (EVE, "a.blog TXT b"), (ZOE, "a.blog TXT c")];
    let requests = asked.map(|(by, lines)| club.ask(by, 5, lines));
    let plan = club.plan(&requests);
    let conflict =
        |at| Err(RequestSkipReason::Conflict { name: name(at), request: requests[0].id });
    let names = vec![name("blog"), name("blog._owners")];
    let granted = Ok(GrantedRequest { standing: AuthorRelation::Free, names });
    assert_eq!(plan.results[..3], [granted, conflict("blog"), conflict("a.blog")]);
    assert_eq!((plan.results[3].is_ok(), plan.changes.len()), (true, 3));
    let short = plan::plan_batch(&club.registry(&requests), &requests, 2);
    assert_eq!((&short.results[3], short.changes.len()), (&Err(RequestSkipReason::NoFreeSlot), 2));
    let open = club.propose(0, short.changes.into_values());
    let contested = RequestSkipReason::Contested { name: name("a.blog"), proposal: open[1] };
    assert_eq!(club.obstacle(requests[2].clone()), contested);
}

/// G15 refuses: in one batch, an older request after a newer request, and a request after its author's handover.
#[test]
fn a_batch_takes_an_authors_requests_by_date() {
    let club = Club::new();
    let requests = [
        club.ask(ZOE, 8, "shop A 192.0.2.8"),
        club.ask(ZOE, 7, "shop._owners TXT EVE"),
        club.ask(ZOE, 6, "shop A 192.0.2.6"),
        club.ask(ZOE, 5, "shop A 192.0.2.5"),
    ];
    let plan = club.plan(&requests);
    let conflict = RequestSkipReason::Conflict { name: name("shop"), request: requests[1].id };
    assert_eq!(plan.results[0], Err(conflict));
    assert!(plan.results[1..].iter().all(Result::is_ok));
    assert_eq!(plan.changes[&name("shop")].sets, entries("shop A 192.0.2.6")[0].1);
}

/// G15 accepts: two rules ratify an owner's change, and never apply an older request again.
#[test]
fn two_rules_apply_an_owners_change_once() {
    let mut club = Club::new();
    let request = club.ask(ZOE, 5, "shop A 192.0.2.5|www.shop");
    let (changes, is_proposed) = approved(club.decide(0, &request));
    assert_eq!((changes.len(), is_proposed), (3, false));
    let ids = club.propose(0, changes.clone());
    assert_eq!(club.decide(0, &request), AutoApprovalDecision::Wait);
    assert_eq!(approved(club.decide(1, &request)), (changes, true));
    club.vote(1, &ids, Choice::Approve);
    assert_eq!(club.sets(&name("shop")), entries("shop A 192.0.2.5")[0].1);
    let next = club.ask(ZOE, 6, "shop A 192.0.2.6");
    club.ratify(approved(club.decide(0, &next)).0);
    for replayed in [request, next, club.ask(ZOE, 6, "shop A 192.0.2.7")] {
        assert_eq!(
            club.decide(2, &replayed),
            AutoApprovalDecision::Person(ManualReviewReason::Standing(AuthorRelation::Outdated))
        );
    }
}

/// G15 accepts: rules that propose one request at the same time, and then vote for the operations of one author.
#[test]
fn rules_do_not_mix_the_proposals_of_authors() {
    for date in 5..13 {
        let mut club = Club::new();
        let request = club.ask(ZOE, date, "shop A 192.0.2.5");
        let changes = approved(club.decide(0, &request)).0;
        club.propose(2, changes[..1].to_vec());
        club.propose(3, changes[1..].to_vec());
        assert!(!approved(club.decide(0, &request)).1);
        let proposals = [0, 1].map(|by| club.propose(by, changes.clone()));
        let registry = club.registry(std::slice::from_ref(&request));
        let chosen = registry.find_equal_proposal(&changes).unwrap();
        let chosen: Vec<Id> = chosen.iter().map(|open| open.id).collect();
        assert_eq!(Some(&chosen), proposals.iter().min());
    }
}

/// G15 refuses: a proposal that differs from what the owner signed, and a proposal that a person has rejected.
#[test]
fn the_rule_votes_only_for_what_was_signed() {
    for forged in
        ["shop A 192.0.2.66", "shop A 192.0.2.5|shop TXT a", "shop._owners TXT EVE", "a.shop TXT a"]
    {
        let mut club = Club::new();
        let request = club.ask(ZOE, 5, "shop A 192.0.2.5");
        let mut changes = approved(club.decide(0, &request)).0;
        let forged = club.changes(forged);
        changes.retain(|change| change.owner != forged[0].owner);
        club.propose(0, changes.into_iter().chain(forged));
        assert_eq!(
            club.decide(1, &request),
            AutoApprovalDecision::Person(ManualReviewReason::Undecided(name("shop")))
        );
    }
    let mut club = Club::new();
    let request = club.ask(ZOE, 5, "shop A 192.0.2.5");
    let ids = club.propose(0, approved(club.decide(0, &request)).0);
    club.vote(2, &ids, Choice::Reject);
    assert_eq!(club.decide(1, &request), AutoApprovalDecision::Person(ManualReviewReason::Opposed));
}

#[test]
fn some_changes_always_need_a_person() {
    let club = Club::new();
    let link = format!("sub.shop TXT a|new TYPE65280 \\# 32 {}", Id::ZERO);
    let many: Vec<String> =
        (0..=rule::RECORDS_MAX).map(|n| format!("shop A 192.0.2.{n}")).collect();
    let large = format!("shop TXT{}", format!(" {}", "x".repeat(250)).repeat(17));
    for (lines, expect) in [
        ("new TXT a", ManualReviewReason::Standing(AuthorRelation::Free)),
        (&link, ManualReviewReason::Standing(AuthorRelation::Free)),
        ("new.shop TXT a", ManualReviewReason::NewName(name("new.shop"))),
        (
            "shop._owners TXT EVE",
            ManualReviewReason::Standing(AuthorRelation::HandsOver(public(EVE))),
        ),
        ("shop._owners", ManualReviewReason::Standing(AuthorRelation::GivesUp)),
        ("shop", ManualReviewReason::RemovesName(name("shop"))),
        ("www.shop NS a.example.", ManualReviewReason::Redirects(name("www.shop"), RecordType::NS)),
        ("ns.shop NS b.example.", ManualReviewReason::Redirects(name("ns.shop"), RecordType::NS)),
        ("shop DNAME a.example.", ManualReviewReason::Redirects(name("shop"), RecordType::DNAME)),
        (
            &format!("shop TYPE65280 \\# 32 {}", Id::ZERO),
            ManualReviewReason::Redirects(name("shop"), RecordType::PAGE),
        ),
        ("shop A 192.0.2.5|*.shop A 192.0.2.5", ManualReviewReason::Wildcard(name("*.shop"))),
        (&many.join("|"), ManualReviewReason::TooLarge(name("shop"))),
        (&large, ManualReviewReason::TooLarge(name("shop"))),
    ] {
        assert_eq!(
            club.decide(0, &club.ask(ZOE, 5, lines)),
            AutoApprovalDecision::Person(expect),
            "{lines}"
        );
    }
}

#[test]
fn a_moderators_change_stops_the_rule_once() {
    for is_founding_record in [true, false] {
        for lines in ["shop A 192.0.2.99", "www.shop", "a.shop TXT a", "shop._owners TXT ZOE note"]
        {
            let mut club = Club::new();
            if !is_founding_record {
                club.grant(ZOE, 4, "shop A 192.0.2.4");
            }
            let request = club.ask(ZOE, 5, "shop A 192.0.2.5");
            let open = club.propose(0, club.changes(lines));
            assert_eq!(
                club.decide(2, &request),
                AutoApprovalDecision::Person(ManualReviewReason::Undecided(name("shop"))),
                "the owner cannot overtake {lines}"
            );
            club.vote(1, &open, Choice::Approve);
            assert_eq!(
                club.decide(2, &request),
                AutoApprovalDecision::Person(ManualReviewReason::Moderated(name("shop")))
            );
            club.grant(ZOE, 5, "shop A 192.0.2.5");
            approved(club.decide(2, &club.ask(ZOE, 6, "shop A 192.0.2.6")));
        }
    }
}

#[test]
fn a_reverted_request_is_not_applied_again() {
    let mut club = Club::new();
    let mut approvals = AutoApprovalLog::default();
    club.grant(ZOE, 4, "shop A 192.0.2.4");
    let before = [name("shop"), name("shop._owners")].map(|at| (at.clone(), club.sets(&at)));
    let request = [club.ask(ZOE, 5, "shop A 192.0.2.5")];
    club.remember(&request[0], &mut approvals);
    club.ratify(approved(club.decide(0, &request[0])).0);
    let record = club.sets(&name("shop._owners"));
    assert_eq!(direct::rewrite_owner_record(&record, before[1].1.clone()), record);
    let heir =
        direct::rewrite_owner_record(&record, OwnerRecord::from_key(public(EVE)).to_record_sets());
    assert_eq!(
        heir,
        OwnerRecord { key: public(EVE), date: Timestamp(5), state: None }.to_record_sets()
    );
    // Version 0.3 also reverts the record of the owner.
    club.ratify(before.map(|entry| club.change(entry)));
    let moderated = AutoApprovalDecision::Person(ManualReviewReason::Moderated(name("shop")));
    assert_eq!(club.decide_with(0, &request, &approvals, NOW), [moderated]);
}

#[test]
fn rules_agree_on_the_oldest_request() {
    let mut club = Club::new();
    let requests = [club.ask(ZOE, 6, "shop A 192.0.2.6"), club.ask(ZOE, 5, "shop A 192.0.2.5")];
    // Each of two moderators has got only one of the requests at first.
    club.propose(0, approved(club.decide(0, &requests[0])).0);
    let older = club.plan(&requests[1..]).changes.into_values();
    let older = club.propose(1, older);
    let mut decisions = club.decide_with(0, &requests, &AutoApprovalLog::default(), NOW);
    assert_eq!(
        (approved(decisions.remove(1)).1, decisions),
        (true, vec![AutoApprovalDecision::Wait])
    );
    club.vote(0, &older, Choice::Approve);
    assert!(!approved(club.decide(0, &requests[0])).1);
    let moderators = [0, 1, 2, 3, 4].map(public);
    let turns = moderators.map(|voter| rule::moderator_delay(&requests[0].id, &voter, &moderators));
    assert_eq!(std::collections::BTreeSet::from(turns).len(), 5);
    assert_eq!(turns.iter().max().map(std::time::Duration::as_secs), Some(3));
}

#[test]
fn limits_of_rate_are_stored_and_end() {
    let club = Club::new();
    let mut approvals = AutoApprovalLog::default();
    let asked = |date| club.ask(ZOE, date, "shop A 192.0.2.5");
    (1..=rule::OWNER_APPROVALS_MAX as u64)
        .for_each(|date| club.remember(&asked(date), &mut approvals));
    let stored = approvals.to_string();
    assert_eq!(AutoApprovalLog::parse(&format!("damaged\n{stored}")), approvals);
    let requests = [asked(99), club.ask(EVE, 5, "eve.users A 192.0.2.5")];
    let mut decisions = club.decide_with(0, &requests, &approvals, NOW);
    approved(decisions.remove(1));
    assert_eq!(decisions, [AutoApprovalDecision::Person(ManualReviewReason::OwnerRate)]);
    let full = AutoApprovalLog::parse(
        &stored.repeat(rule::TOTAL_APPROVALS_MAX / rule::OWNER_APPROVALS_MAX),
    );
    assert_eq!(
        club.decide_with(0, &requests, &full, NOW)[1],
        AutoApprovalDecision::Person(ManualReviewReason::TotalRate)
    );
    approved(club.decide_with(0, &requests, &full, Timestamp(NOW.0 + 3600)).remove(0));
}

/// G15 refuses: a vote on one change covers no other owner's record that its proposer has put beside it.
#[test]
fn a_vote_covers_only_the_record_of_its_name() {
    let covered = |lines: &str| {
        let mut club = Club::new();
        club.moderate("shop._owners TXT ZOE date=3");
        let changes = club.changes(lines);
        let voted = changes
            .iter()
            .position(|change| owned_name_for_record(&change.owner).is_none())
            .unwrap();
        let ids = club.propose(0, changes);
        direct::find_owner_record_changes(&club.page, &[ids[voted]]).len()
    };
    for lines in [
        "shop|shop._owners",
        "new TXT a|new._owners TXT EVE",
        "a.shop TXT a|shop._owners TXT ZOE date=5",
    ] {
        assert_eq!(covered(lines), 1, "{lines}");
    }
    for lines in [
        "shop TXT a|shop._owners TXT EVE",
        "shop TXT a|shop._owners",
        "a.shop TXT a|shop._owners TXT ZOE date=2",
        "www.shop|shop._owners",
        "www TXT a|www._owners TXT EVE",
        "new TXT a|other._owners TXT EVE",
    ] {
        assert_eq!(covered(lines), 0, "{lines}");
    }
}

/// G15 refuses: an approval of `unlink` as an approval of the owner's removal, which needs fewer votes.
#[test]
fn a_companion_of_unlink_can_pass_alone() {
    let mut club = Club::new();
    club.moderate(&format!("sub PAGE {}|sub._owners TXT ZOE", Id::hash(&[b"sub"])));
    let removal = club.changes("sub._owners");
    let removal = club.propose(0, removal)[0];

    let parent = club.page.version(&Register::Entry(name("sub")));
    let change = Change::SetLink(SetLink { owner: name("sub"), parent, page: Vec::new() });
    let operation =
        Operation { author: public(0).raw(), slot: 99, base: club.page.page().seal(), change };
    let unlink = club.admit(0, Body::Operation(operation));
    club.vote(0, &[unlink, removal], Choice::Approve);

    let companions = direct::find_owner_record_changes(&club.page, &[unlink]);
    assert_matches!(&companions[..], [only] if only.can_pass_alone);
}
