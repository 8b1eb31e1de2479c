//! Tests of the reader's rule, on a page of twelve.

use djdns_base::key::SecretKey;

use super::{NotOfferedReason::*, SuccessorSupport::*, *};

const DAY: u64 = 86_400;
const NOW: Timestamp = Timestamp(1000 * DAY);
const ONLINE: LocalContactState =
    LocalContactState { contact: Some(NOW), search: PeerSearchStage::Complete };

/// The successor that the endorsers name.
const NEW: Id = Id::ZERO;

fn ago(days: u64) -> Timestamp {
    Timestamp(NOW.0 - days * DAY)
}

/// A page of twelve, sealed 100 days ago. Each group has a number of members, whether they endorse, and the days since they signed.
fn page(groups: &[(usize, bool, u64)]) -> LastPageSignatures {
    let seats = groups.iter().flat_map(|&(count, is_endorser, days)| {
        let by_participant = ago(if is_endorser { days } else { 200 });
        let successor = is_endorser.then_some(NEW);
        let by_node = Some(ago(days));
        vec![
            SeatSignatures {
                power: 1,
                successor,
                borrowers_successor: None,
                by_participant,
                by_node
            };
            count
        ]
    });
    let parameters = Parameters::default();

    LastPageSignatures { seats: seats.collect(), total_power: 12, parameters, sealed: ago(100) }
}

/// The support of the first group's successor.
fn support(groups: &[(usize, bool, u64)], listener: LocalContactState) -> SuccessorSupport {
    page(groups).measure_activity(listener, NOW).classify_support(NEW, groups[0].0 as u64)
}

/// G17 accepts: Track 2's power at once, and the remaining members after a week without a quorum.
#[test]
fn a_quorum_or_a_silent_week_makes_an_offer() {
    let offline = LocalContactState { contact: None, search: PeerSearchStage::Begun };
    assert_eq!(support(&[(9, true, 0), (3, false, 0)], offline), Quorum);

    assert_eq!(support(&[(7, true, 0), (5, false, 6)], ONLINE), Split(RecentQuorum));
    assert_eq!(support(&[(7, true, 0), (5, false, 7)], ONLINE), Remaining);
    assert_eq!(support(&[(2, true, 0), (1, false, 0), (9, false, 30)], ONLINE), Remaining);
}

/// G17 refuses: a minority of a healthy page, also after it has stalled the page by leaving.
#[test]
fn a_minority_is_never_offered() {
    assert_eq!(support(&[(1, true, 0), (11, false, 0)], ONLINE), Few);
    assert_eq!(support(&[(3, true, 0), (9, false, 0)], ONLINE), Few);
    assert_eq!(support(&[(4, true, 0), (8, false, 0)], ONLINE), Split(NoMajority));
    assert_eq!(support(&[(6, true, 30), (6, false, 0)], ONLINE), Split(NoMajority));
}

#[test]
fn endorsers_stay_heard_without_attestations() {
    let hearing =
        page(&[(4, true, 30), (3, true, 30), (5, false, 60)]).measure_activity(ONLINE, NOW);

    assert_eq!(hearing.heard_power, 7);
    assert_eq!(
        [hearing.classify_support(NEW, 4), hearing.classify_support(NEW, 3)],
        [Remaining, Few]
    );
}

#[test]
fn equal_rivals_are_a_split() {
    assert_eq!(support(&[(4, true, 9), (4, true, 9), (4, false, 60)], ONLINE), Split(NoMajority));
}

#[test]
fn returning_members_end_the_offer() {
    assert_eq!(support(&[(4, true, 9), (8, false, 60)], ONLINE), Remaining);
    assert_eq!(support(&[(4, true, 9), (4, false, 0), (4, false, 60)], ONLINE), Split(NoMajority));
    assert_eq!(support(&[(7, true, 1), (5, false, 0)], ONLINE), Split(RecentQuorum));
}

/// G17 refuses: the time without a peer as the silence of other members.
#[test]
fn a_reader_who_was_offline_counts_no_silence() {
    let alone = LocalContactState { contact: None, ..ONLINE };
    assert_eq!(support(&[(1, true, 30), (11, false, 30)], alone), Few);
    assert_eq!(support(&[(7, true, 30), (5, false, 31)], alone), Split(RecentQuorum));

    // The week had passed before she lost contact.
    assert_eq!(support(&[(7, true, 30), (5, false, 40)], alone), Remaining);
}

/// G17 refuses: a minority that is the first to reach a reader who has just woken up.
#[test]
fn a_minority_waits_for_the_whole_search() {
    let after = |search| LocalContactState { search, ..ONLINE };
    assert_eq!(support(&[(1, true, 0), (11, false, 30)], after(PeerSearchStage::Settled)), Few);
    assert_eq!(
        support(&[(6, true, 0), (6, false, 30)], after(PeerSearchStage::Settled)),
        Split(Searching)
    );

    assert_eq!(
        support(&[(7, true, 0), (5, false, 30)], after(PeerSearchStage::Begun)),
        Split(Searching)
    );
    assert_eq!(
        support(&[(7, true, 0), (5, false, 30)], after(PeerSearchStage::Settled)),
        Remaining
    );

    assert_eq!(
        PeerSearchStage::from_uptime(LAST_SEEN_UPTIME_MIN / 2, true),
        PeerSearchStage::Settled
    );
    assert_eq!(PeerSearchStage::from_uptime(LAST_SEEN_UPTIME_MIN, true), PeerSearchStage::Complete);
}

#[test]
fn a_signature_from_the_future_makes_no_member_silent() {
    let mut signatures = page(&[(1, true, 30), (11, false, 30)]);
    signatures.seats[0].by_participant = Timestamp::NEVER;

    assert_eq!(
        signatures.measure_activity(LocalContactState { contact: None, ..ONLINE }, NOW).heard_power,
        12
    );
}

#[test]
fn a_recent_seal_shows_a_quorum() {
    let signatures =
        LastPageSignatures { sealed: ago(6), ..page(&[(2, true, 0), (10, false, 30)]) };
    assert_eq!(
        signatures.measure_activity(ONLINE, NOW).classify_support(NEW, 2),
        Split(RecentQuorum)
    );
}

/// G17 refuses: a peer that withholds all attestations from a light copy whose seal is fresh.
#[test]
fn a_fresh_seal_outweighs_withheld_attestations() {
    let hearing = |endorsers: usize| {
        page(&[(endorsers, true, 0), (12 - endorsers, false, 100)]).measure_activity(ONLINE, NOW)
    };

    assert_eq!(hearing(1).classify_support(NEW, 1), Remaining);
    assert_eq!(hearing(1).with_fresh_seal().classify_support(NEW, 1), Few);
    assert_eq!(hearing(7).with_fresh_seal().classify_support(NEW, 7), Split(RecentQuorum));
    assert_eq!(hearing(9).with_fresh_seal().classify_support(NEW, 9), Quorum);
}

/// G17 refuses: a peer that shows a light copy only the seats of the endorsers.
#[test]
fn unknown_seats_count_as_heard() {
    assert_eq!(support(&[(3, true, 9)], ONLINE), Few);
    assert_eq!(support(&[(7, true, 1)], ONLINE), Split(RecentQuorum));
}

#[test]
fn the_newest_presence_decides_and_both_nodes_count() {
    let key = |seed| SecretKey::from_seed(&[seed; 32]).public();
    let presence = |node, days| Presence {
        node: vec![key(node).raw()],
        ..Presence::new(key(1).raw(), ago(days).0 * 1000)
    };
    let mut sealed = presence(2, 50);
    sealed.set_successor(Some(Id::ZERO));
    let newer = presence(3, 40);

    let last_signed = |node: &PublicKey| if *node == key(2) { ago(1) } else { Timestamp::EPOCH };
    let seat = SeatSignatures::new(1, [&sealed, &newer], last_signed, |_| None);

    assert_eq!(seat.successor, None);
    assert_eq!((seat.by_participant, seat.by_node), (ago(40), Some(ago(1))));
}

/// A page of a hundred. One endorser has borrowed seats, and her node has stopped. Of the other seats, some are on a running machine.
fn town(borrowed: usize, running: usize) -> LastPageSignatures {
    let dead = 99 - borrowed - running;
    let mut town =
        page(&[(1, true, 9), (borrowed, false, 9), (running, false, 0), (dead, false, 60)]);
    for seat in &mut town.seats[1..=borrowed] {
        seat.borrowers_successor = Some(NEW);
    }
    LastPageSignatures { total_power: 100, ..town }
}

/// G17 accepts: delegates who sign for most of the heard seats, although another delegate's machine is left on.
#[test]
fn borrowed_seats_count_for_their_endorser() {
    let hearing = town(39, 20).measure_activity(ONLINE, NOW);
    assert_eq!((hearing.heard_power, hearing.classify_support(NEW, 1)), (60, Remaining));
    assert_eq!(hearing.classify_support(Id::hash(&[b"rival"]), 1), Few);
}

/// G17 refuses: delegates who stop a page with their borrowed seats, to take its readers.
#[test]
fn delegates_with_35_or_49_percent_get_no_offer() {
    for share in [35, 49, 50] {
        let hearing = town(share - 1, 100 - share).measure_activity(ONLINE, NOW);
        assert_eq!((hearing.heard_power, hearing.classify_support(NEW, 1)), (100, Few), "{share}");
    }
}

/// G17 refuses: borrowed seats as Track 2's power, or as a reason to shorten the search.
#[test]
fn borrowed_seats_count_only_against_the_heard() {
    let town = town(89, 10);
    let has_sealed = LastPageSignatures { sealed: ago(1), ..town.clone() };
    assert_eq!(
        has_sealed.measure_activity(ONLINE, NOW).classify_support(NEW, 1),
        Split(RecentQuorum)
    );

    let has_woken = LocalContactState { search: PeerSearchStage::Settled, ..ONLINE };
    assert_eq!(town.measure_activity(has_woken, NOW).classify_support(NEW, 1), Few);
}

#[test]
fn a_lender_who_is_heard_speaks_for_herself() {
    let mut town = town(39, 20);
    for seat in &mut town.seats[1..=10] {
        *seat = seat.with_ballot(ago(1));
    }

    let hearing = town.measure_activity(ONLINE, NOW);
    assert_eq!((hearing.heard_power, hearing.classify_support(NEW, 1)), (60, Few));
}

/// G17 refuses: an endorser who names the machine of another delegate.
#[test]
fn only_the_lender_says_who_has_her_seat() {
    let key = |seed| SecretKey::from_seed(&[seed; 32]).public();
    let presence = |member, node| Presence {
        node: vec![key(node).raw()],
        ..Presence::new(key(member).raw(), 1)
    };

    let mut endorser = presence(1, 101);
    endorser.set_successor(Some(NEW));
    let counts_for = |delegate, node| {
        let mut lender = presence(9, node);
        lender.set_seat_lent_to(Some(key(delegate).raw()));
        borrowers_successor(&lender, |member| (*member == key(1)).then_some(&endorser))
    };

    assert_eq!(counts_for(1, 101), Some(NEW));
    assert_eq!(counts_for(2, 101), None);
    assert_eq!(counts_for(1, 102), None);
}

#[test]
fn a_few_members_cannot_hide_the_delegates_page() {
    let endorsed = |page, power| EndorsedPage { page, endorsers: Vec::new(), power };
    let by_power = vec![endorsed(Id::hash(&[b"rival"]), 3), endorsed(NEW, 1)];

    assert_eq!(town(39, 20).measure_activity(ONLINE, NOW).rank(by_power.clone())[0].page, NEW);
    assert_eq!(town(9, 20).measure_activity(ONLINE, NOW).rank(by_power.clone()), by_power);
}
