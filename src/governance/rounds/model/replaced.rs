//! Model check of a height in which a seat changes its node (S2).
//!
//! The faulty node stands for a node that forgets its votes, or for two nodes of one seat: it says whatever either could say.

use super::*;

const OTHER_NODE: RawKey = RawKey([254; 32]);

/// Both nodes of a seat run. The old node prevotes for both seals, and the new node says whatever helps.
fn check_two_nodes_of_one_seat(seat: MovedSeat) -> Result<usize, String> {
    let mut engine = NodeExplorer::new(3, &[1; 3], 1, None);
    engine.moved_seats = vec![seat];

    // The moved seat differs from the other seats, although all have the same power.
    engine.mails = enumerate_deliveries(3, 2, false);
    for mail in &mut engine.mails {
        let Some((_, first)) = mail.votes.first().copied() else { continue };
        if first.step == Step::Prevote {
            mail.votes
                .extend(seal_ids().map(|seal| (OTHER_NODE, Vote { seal: Some(seal), ..first })));
        }
    }

    // The old node's prevote can end only a lock of an earlier round. So the check takes three rounds, and fixes the first prevotes.
    let prevote = Vote { round: 0, step: Step::Prevote, seal: VOTE_VALUES[1] };
    let first = PersistedNodeState { votes: vec![prevote], ..PersistedNodeState::default() };
    HeightModel::new(merge_equivalent_histories(engine.explore_histories(first)), 3)
        .check_all_states()
}

/// S2 refuses: two seals of one height, while both nodes of a seat vote.
#[test]
#[ignore = "takes minutes: tests/run slow"]
fn two_nodes_of_a_seat_get_no_second_seal() {
    let states = check_two_nodes_of_one_seat(MovedSeat {
        power: 1,
        node: FAULTY_NODE,
        sealed_node: Some(OTHER_NODE),
    });
    assert!(states.unwrap() > 10_000);
}

#[test]
#[ignore = "takes minutes: tests/run slow"]
fn the_model_finds_a_seat_that_counts_twice() {
    let unrelated = MovedSeat { power: 1, node: node_key(100), sealed_node: Some(OTHER_NODE) };
    assert!(check_two_nodes_of_one_seat(unrelated).unwrap_err().starts_with("one seal"));
}

/// Whether a seal is decided after the faulty node is replaced, and any honest node is gone. The ballots have changed meanwhile,
/// so that no node would propose the earlier seals again by itself.
fn decides_after_replacement(height: &HeightModel, state: &[usize], moved: &[MovedSeat]) -> bool {
    (0..state.len()).all(|gone| {
        let mut rest = height.restart_honest_nodes(state);
        rest.earlier_seals = Judgement::Replays;
        rest.nodes[gone] = Rounds::new(OTHER_NODE);
        rest.nodes.iter_mut().for_each(|node| node.set_moved_seats(moved.to_vec()));

        rest.electorate.power.remove(&FAULTY_NODE);
        rest.electorate.power.insert(OTHER_NODE, 1);
        rest.electorate.turns[3].1 = Some(OTHER_NODE);
        rest.decides_by_both_timers()
    })
}

fn check_progress(progress: fn(&HeightModel, &[usize]) -> bool) -> Result<usize, String> {
    let engine = NodeExplorer::new(if is_full_check_enabled() { 2 } else { 1 }, &[1; 3], 1, None);
    let height = HeightModel::new(engine.explore_histories(PersistedNodeState::default()), 3);
    HeightModel { progress, ..height }.check_all_states()
}

/// S2 accepts: a decision after a node is replaced at any step of a height.
#[test]
#[ignore = "takes minutes: tests/run slow"]
fn a_replaced_node_stops_nothing_for_ever() {
    const SEAT: MovedSeat =
        MovedSeat { power: 1, node: OTHER_NODE, sealed_node: Some(FAULTY_NODE) };
    check_progress(|height, state| decides_after_replacement(height, state, &[SEAT])).unwrap();
}

#[test]
#[ignore = "takes minutes: tests/run slow"]
fn the_model_finds_a_lost_nodes_ignored_prevote() {
    let result = check_progress(|height, state| decides_after_replacement(height, state, &[]));
    assert!(result.unwrap_err().starts_with("progress"));
}
