//! Tests of outboxes in virtual time: the schedule of requests, and the evaluation of answers.

use std::assert_matches;

use djdns_base::{key::SecretKey, time::Timestamp};
use djdns_governance::petition::{PetitionBody, RefusalBody};
use djdns_page::{
    Page,
    genesis::{Parameters, RawGenesis},
    name::{Name, Owner},
    roster_rows,
};

use super::*;

const NOW: u64 = 1_800_000_000;
const LIFE: u64 = PETITION_LIFE.as_secs();
const RETRY: u64 = PETITION_RETRY.as_secs();

fn key(n: u8) -> SecretKey {
    SecretKey::from_seed(&[n; 32])
}

fn host(n: u8) -> PublicKey {
    key(n).public()
}

/// A page with the participants 1 to 3.
fn page() -> Page {
    let roster = roster_rows((1..=3).map(|n| (key(n).public(), 1)));
    let name = Name::parse("ff.ct").unwrap();
    let raw = RawGenesis::new(name, roster, Parameters::default(), 1, Id::ZERO);
    Page::found(raw, []).unwrap().0
}

/// The petition with this number.
fn petition(number: u64) -> Petition {
    let asking = PetitionBody {
        author: host(9).raw(),
        owner: Owner::parse("friend", &Name::parse("ff.ct").unwrap()).unwrap(),
        sets: Vec::new(),
        created: NOW,
        words: number.to_string(),
    };
    Petition::sign(&page().id(), &asking, &key(9)).unwrap()
}

/// An outbox with one petition.
/// Records an answer, and judges a refusal by the page.
fn record(
    outbox: &mut Outbox,
    errand: &Errand,
    answer: Option<PetitionAnswer>,
    page: &Page,
    now: u64,
) -> bool {
    outbox.record_answer(errand, answer, |refusal| refusal.judge(page).is_ok(), now)
}

fn outbox() -> Outbox {
    let mut outbox = Outbox::default();
    assert_eq!(outbox.keep(petition(1), NOW), Ok(None));
    outbox
}

fn refusal(by: u8) -> PetitionAnswer {
    let said =
        RefusalBody { participant: host(by).raw(), petition: petition(1).id(), words: "no".into() };
    let refusal = Refusal::sign(&page().id(), &said, &key(by)).unwrap();
    PetitionAnswer::Refused(Rdata(refusal.bytes().into()))
}

fn fate(outbox: &Outbox, now: u64) -> &'static str {
    outbox.row(&petition(1).id()).unwrap().fate(now).word()
}

/// The hosts of requests, and whether each request is the petition itself.
fn asked(errands: &[Errand]) -> Vec<(PublicKey, bool)> {
    errands
        .iter()
        .map(|errand| (errand.host, matches!(errand.request, Request::Petition(_))))
        .collect()
}

/// G13 accepts: a petition for all hosts. Each is asked until its answer is final.
#[test]
fn all_hosts_get_the_petition_and_are_asked() {
    let mut outbox = outbox();
    let hosts = [host(7), host(8)];
    let page = page();
    let errands = outbox.due(&hosts, &[], NOW);
    assert_eq!(asked(&errands), [(host(7), true), (host(8), true)]);
    assert_eq!(fate(&outbox, NOW), "on its way");
    assert!(record(&mut outbox, &errands[0], Some(PetitionAnswer::Waiting(NOW)), &page, NOW));
    assert!(!record(&mut outbox, &errands[1], None, &page, NOW));
    assert_eq!(fate(&outbox, NOW), "waiting");
    // Host 8 did not answer, and gets it again. Host 7 has it, and is asked later.
    assert_eq!(outbox.next(&hosts, NOW), Some(NOW + RETRY));
    assert_eq!(asked(&outbox.due(&hosts, &[], NOW + RETRY)), [(host(8), true)]);
    let later = NOW + PETITION_FATE_INTERVAL.as_secs();
    let errands = outbox.due(&hosts, &[], later);
    assert_eq!(asked(&errands), [(host(7), false), (host(8), true)]);
    let taken = PetitionAnswer::TakenUp(Id::hash(&[b"operation"]));
    assert!(record(&mut outbox, &errands[0], Some(taken), &page, later));
    assert_eq!(fate(&outbox, later), "taken up");
    assert_eq!(outbox.next(&hosts, later), None, "the state is final");
    assert_eq!(outbox.due(&hosts, &[], later + LIFE), []);
}

/// A petition that is added while its host is busy is sent later.
#[test]
fn requests_to_busy_hosts_stay_due() {
    let mut outbox = outbox();
    let hosts = [host(7), host(8)];
    assert_eq!(asked(&outbox.due(&hosts, &[host(7)], NOW)), [(host(8), true)]);
    assert_eq!(outbox.next(&hosts, NOW), Some(NOW));
    assert_eq!(asked(&outbox.due(&hosts, &[], NOW)), [(host(7), true)]);
    assert_eq!(outbox.due(&hosts, &[], NOW), []);
}

#[test]
fn pauses_grow_without_answers() {
    let mut outbox = outbox();
    let hosts = [host(7)];
    let mut pauses = Vec::new();
    let mut now = NOW;
    for _ in 0..9 {
        assert_eq!(outbox.due(&hosts, &[], now).len(), 1);
        assert_eq!(outbox.due(&hosts, &[], now), [], "it is asked once");
        let next = outbox.next(&hosts, now).unwrap();
        pauses.push((next - now) / RETRY);
        now = next;
    }
    assert_eq!(pauses, [1, 2, 4, 8, 16, 32, 60, 60, 60]);
    outbox.hurry(&petition(1).id());
    assert_eq!(outbox.next(&hosts, now), Some(now), "the user asked for the state");
}

/// G13 refuses: refusals that no participant signed, and refusals of another petition.
#[test]
fn refusals_need_a_valid_signature() {
    let check = |answer: PetitionAnswer, expect: &str| {
        let mut outbox = outbox();
        let page = page();
        let errand = outbox.due(&[host(7)], &[], NOW).remove(0);
        let kept = record(&mut outbox, &errand, Some(answer), &page, NOW);
        assert_eq!((fate(&outbox, NOW), kept), (expect, expect != "on its way"));
    };
    check(refusal(2), "refused");
    check(refusal(8), "on its way");
    // The author has withdrawn it.
    check(refusal(9), "refused");
    check(PetitionAnswer::Refused(Rdata((*b"no").into())), "on its way");
    let said = RefusalBody { participant: host(2).raw(), petition: Id::ZERO, words: "".into() };
    let other = Refusal::sign(&page().id(), &said, &key(2)).unwrap();
    check(PetitionAnswer::Refused(Rdata(other.bytes().into())), "on its way");
    check(PetitionAnswer::NotTaken("full".into()), "not taken");
}

#[test]
fn the_most_conclusive_answer_counts() {
    let taken = PetitionAnswer::TakenUp(Id::ZERO);
    let waiting = PetitionAnswer::Waiting(NOW);
    let not_taken = PetitionAnswer::NotTaken("no".into());
    let check = |answers: &[&PetitionAnswer], now: u64, expect: &str| {
        let mut outbox = outbox();
        let page = page();
        let hosts: Vec<PublicKey> = (10..).take(answers.len()).map(host).collect();
        let errands = outbox.due(&hosts, &[], NOW);
        for (errand, answer) in errands.iter().zip(answers) {
            record(&mut outbox, errand, Some((*answer).clone()), &page, NOW);
        }
        assert_eq!(fate(&outbox, now), expect, "{answers:?}");
    };
    check(&[&waiting, &refusal(1), &taken], NOW, "taken up");
    check(&[&waiting, &refusal(1), &not_taken], NOW, "refused");
    check(&[&not_taken, &waiting], NOW, "waiting");
    check(&[&not_taken], NOW, "not taken");
    check(&[&waiting], NOW + LIFE - 1, "waiting");
    check(&[&waiting], NOW + LIFE, "expired");
    check(&[&PetitionAnswer::Expired(NOW)], NOW, "expired");
    check(&[], NOW + LIFE - 1, "on its way");
    check(&[], NOW + LIFE, "expired");
}

#[test]
fn hosts_that_lost_the_petition_get_it_again() {
    let mut outbox = outbox();
    let page = page();
    let hosts = [host(7)];
    let errand = outbox.due(&hosts, &[], NOW).remove(0);
    record(&mut outbox, &errand, Some(PetitionAnswer::Waiting(NOW)), &page, NOW);
    let later = NOW + PETITION_FATE_INTERVAL.as_secs();
    let errand = outbox.due(&hosts, &[], later).remove(0);
    record(&mut outbox, &errand, Some(PetitionAnswer::Unknown(errand.petition)), &page, later);
    assert_eq!(asked(&outbox.due(&hosts, &[], later + RETRY)), [(host(7), true)]);
}

#[test]
fn a_new_petition_goes_out_before_a_backlog() {
    let mut outbox = Outbox::default();
    for number in 0..40 {
        outbox.keep(petition(number), NOW + number).unwrap();
    }
    let errands = outbox.due(&[host(10)], &[], NOW + 40);
    assert_eq!(
        (errands.len(), errands[0].petition),
        (PETITION_REQUESTS_IN_ROW_MAX, petition(39).id())
    );
    assert_eq!(outbox.next(&[host(10)], NOW + 40), Some(NOW + 40));
}

/// G13 accepts: delivery to a late host while the vote is open.
#[test]
fn a_new_stage_is_worth_a_question() {
    let mut outbox = outbox();
    let page = page();
    let hosts = [host(10), host(11)];
    let errand = outbox.due(&hosts[..1], &[], NOW).remove(0);
    let id = errand.petition;
    record(&mut outbox, &errand, Some(PetitionAnswer::Waiting(NOW)), &page, NOW);
    assert!(!outbox.record_host_stage(&id, &hosts[0], PetitionStage::Waiting, NOW));
    assert!(outbox.record_host_stage(&id, &hosts[0], PetitionStage::Proposed, NOW));
    record(&mut outbox, &errand, Some(PetitionAnswer::TakenUp(Id::ZERO)), &page, NOW);
    assert!(!outbox.record_host_stage(&id, &hosts[0], PetitionStage::Proposed, NOW));
    assert_eq!(asked(&outbox.due(&hosts, &[], NOW)).len(), 1);
    assert!(outbox.row(&id).unwrap().awaits_outcome(Timestamp(NOW)));
    assert!(outbox.record_host_stage(&id, &hosts[0], PetitionStage::Final, NOW));
    assert!(!outbox.row(&id).unwrap().awaits_outcome(Timestamp(NOW)));
    assert_eq!(outbox.next(&hosts, NOW), None);
}

#[test]
fn only_its_host_takes_an_acceptance_back() {
    let mut outbox = outbox();
    let id = outbox.due(&[host(10)], &[], NOW)[0].petition;
    outbox.record_host_stage(&id, &host(10), PetitionStage::Accepted, NOW);

    outbox.record_host_stage(&id, &host(11), PetitionStage::Proposed, NOW);
    assert_eq!(outbox.row(&id).unwrap().stage(), Some(PetitionStage::Accepted));

    outbox.record_host_stage(&id, &host(10), PetitionStage::Rejected, NOW);
    assert_eq!(outbox.row(&id).unwrap().stage(), Some(PetitionStage::Rejected));
}

/// G13 accepts: a grant at one host after a refusal at another.
#[test]
fn a_refused_petition_can_still_be_granted() {
    let mut outbox = outbox();
    let page = page();
    let errands = outbox.due(&[host(10), host(11)], &[], NOW);
    let id = errands[0].petition;

    record(&mut outbox, &errands[0], Some(refusal(1)), &page, NOW);
    record(&mut outbox, &errands[1], Some(PetitionAnswer::Waiting(NOW)), &page, NOW);
    assert!(outbox.row(&id).unwrap().awaits_outcome(Timestamp(NOW)));
    assert!(outbox.record_host_stage(&id, &host(10), PetitionStage::Proposed, NOW));

    record(&mut outbox, &errands[1], Some(refusal(1)), &page, NOW);
    assert!(!outbox.row(&id).unwrap().awaits_outcome(Timestamp(NOW)));
}

#[test]
fn a_late_response_does_not_delay_a_withdrawal() {
    let PetitionAnswer::Refused(bytes) = refusal(9) else { unreachable!() };
    let mut outbox = outbox();
    let earlier = outbox.due(&[host(10)], &[], NOW);

    assert!(outbox.withdraw(&Refusal::admit(&bytes.0).unwrap(), NOW));
    record(&mut outbox, &earlier[0], Some(PetitionAnswer::Waiting(NOW)), &page(), NOW);

    let due = outbox.due(&[host(10)], &[], NOW);
    assert_eq!(due[0].request, Request::Petition(bytes));
}

/// G13 accepts: a withdrawal by the author, which survives a restart. G13 refuses: a withdrawal by another key.
#[test]
fn a_withdrawal_goes_to_each_host_once() {
    let signed = |by: u8| {
        let PetitionAnswer::Refused(bytes) = refusal(by) else { unreachable!() };
        Refusal::admit(&bytes.0).unwrap()
    };
    let mut outbox = outbox();
    let page = page();
    let hosts = [host(10), host(11)];
    let id = petition(1).id();
    for errand in outbox.due(&hosts, &[], NOW) {
        record(&mut outbox, &errand, Some(PetitionAnswer::Waiting(NOW)), &page, NOW);
    }

    assert!(!outbox.withdraw(&signed(8), NOW));
    assert!(outbox.withdraw(&signed(9), NOW));
    outbox.restore(SentPetition::decode(&outbox.row(&id).unwrap().encode()).unwrap());
    assert_eq!(outbox.row(&id).unwrap().fate(NOW), SentFate::Refused(signed(9)));

    let errands = outbox.due(&hosts, &[], NOW);
    assert_eq!(errands[1].request, Request::Petition(Rdata(signed(9).bytes().into())));
    assert!(record(&mut outbox, &errands[0], Some(refusal(9)), &page, NOW));
    // A host that cannot store the withdrawal keeps the petition.
    assert!(!record(
        &mut outbox,
        &errands[1],
        Some(PetitionAnswer::NotTaken(String::new())),
        &page,
        NOW
    ));
    assert_eq!(outbox.next(&hosts, NOW), None);
    assert!(outbox.row(&id).unwrap().awaits_outcome(Timestamp(NOW)));
}

/// P5 accepts: the maximum number of petitions, sent to the maximum number of hosts.
/// P5 refuses: one more, unless a decided one makes space.
#[test]
fn petitions_and_hosts_are_limited() {
    let mut outbox = Outbox::default();
    let most = PETITIONS_SENT_MAX as u64;
    for number in 0..most {
        assert_eq!(outbox.keep(petition(number), NOW + number), Ok(None), "{number}");
    }
    assert_eq!(outbox.keep(petition(most), NOW), Err(OutboxRefusal::Full));
    assert_eq!(outbox.keep(petition(0), NOW), Err(OutboxRefusal::Known("on its way")));
    let first = petition(0).id();
    assert_eq!(outbox.keep(petition(most), NOW + LIFE), Ok(Some(first)));
    assert!(outbox.row(&first).is_none());

    let mut outbox = self::outbox();
    let many: Vec<PublicKey> = (10..).take(PETITION_HOSTS_MAX + 1).map(host).collect();
    assert_eq!(outbox.due(&many, &[], NOW).len(), PETITION_HOSTS_MAX);
}

#[test]
fn rows_round_trip() {
    let mut outbox = outbox();
    let page = page();
    let errands = outbox.due(&[host(7), host(8)], &[], NOW);
    record(&mut outbox, &errands[0], Some(PetitionAnswer::Waiting(NOW)), &page, NOW + 5);
    record(&mut outbox, &errands[1], Some(refusal(1)), &page, NOW + 6);
    let bytes = outbox.row(&petition(1).id()).unwrap().encode();
    let row = SentPetition::decode(&bytes).unwrap();
    assert_eq!(row.encode(), bytes);
    assert_eq!((row.fate(NOW).word(), row.kept), ("refused", NOW));
    assert_eq!(row.words().map(|(_, word)| word.at).sum::<u64>(), 2 * NOW + 11);
    assert_matches!(SentPetition::decode(&bytes[..9]), Err(SentRefusal::Codec(_)));
}
