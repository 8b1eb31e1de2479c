//! Model check of a height in which a seat changes its node (S2).
//!
//! The faulty node stands for a node that forgets its votes, or for two nodes of one seat: it says whatever either could say.

use super::*;

const OTHER: RawKey = RawKey([254; 32]);

/// Both nodes of a seat run. The old node prevotes for both seals, and the new node says whatever helps.
fn two_nodes_of_one_seat(seat: MovedSeat) -> Result<usize, String> {
    let mut engine = Engine::new(3, &[1; 3], 1, None);
    engine.moved_seats = vec![seat];

    // The moved seat differs from the other seats, although all have the same power.
    engine.mails = mails(3, 2, false);
    for mail in &mut engine.mails {
        let Some((_, first)) = mail.votes.first().copied() else { continue };
        if first.step == Step::Prevote {
            mail.votes.extend(seals().map(|seal| (OTHER, Vote { seal: Some(seal), ..first })));
        }
    }

    // The old node's prevote can end only a lock of an earlier round. So the check takes three rounds, and fixes the first prevotes.
    let prevote = Vote { round: 0, step: Step::Prevote, seal: WORDS[1] };
    let first = Stored { votes: vec![prevote], ..Stored::default() };
    Height::new(merged(engine.histories(first)), 3).check()
}

/// S2 refuses: two seals of one height, while both nodes of a seat vote.
#[test]
#[ignore = "takes minutes: tests/run slow"]
fn two_nodes_of_a_seat_get_no_second_seal() {
    let states =
        two_nodes_of_one_seat(MovedSeat { power: 1, node: LIAR, sealed_node: Some(OTHER) });
    assert!(states.unwrap() > 10_000);
}

#[test]
#[ignore = "takes minutes: tests/run slow"]
fn the_model_finds_a_seat_that_counts_twice() {
    let unrelated = MovedSeat { power: 1, node: node(100), sealed_node: Some(OTHER) };
    assert!(two_nodes_of_one_seat(unrelated).unwrap_err().starts_with("one seal"));
}

/// Whether a seal is decided after the faulty node is replaced, and any honest node is gone. The ballots have changed meanwhile,
/// so that no node would propose the earlier seals again by itself.
fn goes_on_after_replacement(height: &Height, state: &[usize], moved: &[MovedSeat]) -> bool {
    (0..state.len()).all(|gone| {
        let mut rest = height.rest(state);
        rest.earlier_seals = Judgement::Replays;
        rest.nodes[gone] = Rounds::new(OTHER);
        rest.nodes.iter_mut().for_each(|node| node.note_moved_seats(moved.to_vec()));

        rest.electorate.power.remove(&LIAR);
        rest.electorate.power.insert(OTHER, 1);
        rest.electorate.turns[3].1 = Some(OTHER);
        rest.decides_by_both_timers()
    })
}

fn check_progress(progress: fn(&Height, &[usize]) -> bool) -> Result<usize, String> {
    let engine = Engine::new(if is_full() { 2 } else { 1 }, &[1; 3], 1, None);
    let height = Height::new(engine.histories(Stored::default()), 3);
    Height { progress, ..height }.check()
}

/// S2 accepts: a decision after a node is replaced at any step of a height.
#[test]
#[ignore = "takes minutes: tests/run slow"]
fn a_replaced_node_stops_nothing_for_ever() {
    const SEAT: MovedSeat = MovedSeat { power: 1, node: OTHER, sealed_node: Some(LIAR) };
    check_progress(|height, state| goes_on_after_replacement(height, state, &[SEAT])).unwrap();
}

#[test]
#[ignore = "takes minutes: tests/run slow"]
fn the_model_finds_a_lost_nodes_ignored_prevote() {
    let result = check_progress(|height, state| goes_on_after_replacement(height, state, &[]));
    assert!(result.unwrap_err().starts_with("progress"));
}
