//! Model check of a height in which a node with half of the power is lost, and its seats sign again (S5).
//!
//! Ann's node signs for two of four seats, beside the nodes of Ben and Cleo. It is lost at any moment. A mailbox delivers any vote at any
//! later time, including the lost node's votes. A dishonest node without a seat makes all proposals.
//!
//! The model allows more than can happen, which keeps it small:
//!
//! - A node can hear a vote for no seal from any node at any time. So these votes need not be remembered.
//! - The witnesses respond at the moment of the loss, and again after each move. That gives the widest permits.

use std::sync::Mutex;

use super::*;
use crate::rounds::witnesses::{WitnessTable, Witnesses};

const BEN: usize = 0;
const CLEO: usize = 1;
const ANN: usize = 2;
/// The replacements. A restore has only the first.
const REPLACEMENT_NODES: [usize; 2] = [3, 4];

/// How the seats of the lost node sign again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RecoveryMethod {
    /// One node with the old key has both seats.
    Restore,
    /// Each seat gets a node with a new key. Each node learns of these moves at its own time.
    TakeOver,
}

/// The rule of a replacement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ReplacementVotingRule {
    /// It keeps its own lock, but the prevotes of the witnesses do not bind it. The model has to find a fork.
    Unbound,
    Permitted,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct LossModelState {
    /// The history of each node.
    nodes: [usize; 5],
    /// How many moves of seats Ben and Cleo know of, at least. No node forgets a move.
    known_moves: [usize; 2],
    /// The prevotes of Ben and Cleo at the loss, as histories.
    first_responses: Option<[usize; 2]>,
}

/// A node, with the votes for seals that may reach it in one step.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct NodeSituation {
    index: usize,
    history: usize,
    known_moves: usize,
    permit: Option<VotingPermit>,
    step: usize,
    /// For each node, whether it has voted for each of the two seals.
    mailbox: [[bool; 2]; 5],
}

/// The results of the shipped code, which runs only once for each input.
#[derive(Default)]
struct TransitionCache {
    known: HistoryIndex,
    moves: HashMap<NodeSituation, BTreeMap<usize, usize>>,
    permits: HashMap<[usize; 4], VotingPermit>,
}

struct NodeLossModel {
    rounds: u32,
    recovery: RecoveryMethod,
    rule: ReplacementVotingRule,
    cache: Mutex<TransitionCache>,
}

impl NodeLossModel {
    fn node_key(&self, index: usize) -> RawKey {
        node_key(if self.recovery == RecoveryMethod::Restore { index.min(ANN) } else { index })
    }

    fn is_running(&self, index: usize, state: &LossModelState) -> bool {
        let is_lost = state.first_responses.is_some();
        match index {
            BEN | CLEO => true,
            ANN => !is_lost,
            _ => {
                is_lost
                    && (index == REPLACEMENT_NODES[0] || self.recovery == RecoveryMethod::TakeOver)
            }
        }
    }

    /// The moves of seats that a node may know of, as the indexes of their new nodes. The shortest lists come first.
    fn possible_seat_moves(&self, situation: &NodeSituation) -> Vec<&'static [usize]> {
        let mut all: Vec<&[usize]> =
            vec![&[], &REPLACEMENT_NODES[..1], &REPLACEMENT_NODES[1..], &REPLACEMENT_NODES];
        match (self.recovery, situation.index) {
            (RecoveryMethod::Restore, _) | (_, ANN) => all.truncate(1),
            (_, BEN | CLEO) => all.retain(|moves| moves.len() >= situation.known_moves),
            (_, index) => all.retain(|moves| moves.contains(&index)),
        }
        all
    }

    /// Every set of votes that a node can get: a part of the mailbox, or votes for no seal of all other nodes.
    fn enumerate_deliveries(&self, situation: &NodeSituation) -> Vec<Vec<(RawKey, Vote)>> {
        let vote =
            |seal| Vote { round: situation.step as u32 / 2, step: STEPS[situation.step % 2], seal };

        let mut mails = vec![Vec::new()];
        for (from, has_voted) in situation.mailbox.iter().enumerate() {
            for (seal, _) in seal_ids().zip(has_voted).filter(|(_, has_voted)| **has_voted) {
                let with_vote = |mail: &Vec<_>| {
                    [&mail[..], &[(self.node_key(from), vote(Some(seal)))]].concat()
                };
                mails.extend(mails.iter().map(with_vote).collect::<Vec<_>>());
            }
        }

        let others = (0..5)
            .map(|from| self.node_key(from))
            .filter(|from| *from != self.node_key(situation.index));
        let nil_votes: Vec<(RawKey, Vote)> = others.map(|from| (from, vote(None))).collect();
        mails.push(nil_votes);
        mails
    }

    /// Lets a node get each mail with each proposal, and then lets its time run out. Returns the histories that can follow, each with the
    /// number of moves that the node has to know of.
    fn next_histories(
        &self,
        situation: &NodeSituation,
        known: &mut HistoryIndex,
    ) -> BTreeMap<usize, usize> {
        let stored = known.all[situation.history].clone();
        let mails = self.enumerate_deliveries(situation);

        let mut found = BTreeMap::new();
        for moves in self.possible_seat_moves(situation) {
            let seat = |to: &usize| MovedSeat {
                power: 1,
                node: node_key(*to),
                sealed_node: Some(node_key(ANN)),
            };
            let mut rounds = stored.restart(self.node_key(situation.index));
            rounds.set_moved_seats(moves.iter().map(seat).collect());
            rounds.set_permit(situation.permit);
            seal_ids().for_each(|seal| rounds.judge(seal, Judgement::Fresh));

            let electorate = build_electorate(moves);
            for (mail, proposed) in mails.iter().flat_map(|mail| {
                enumerate_proposals(stored.round).map(move |proposed| (mail, proposed))
            }) {
                for mut then in
                    deliver_and_time_out(rounds.clone(), &stored, mail, proposed, &electorate)
                {
                    // A vote for no seal only restricts its node. But a witness shows by its newest vote which rounds it has left.
                    let is_witness = situation.index < ANN;
                    let newest =
                        then.votes.last().copied().filter(|vote| {
                            is_witness && (vote.round, vote.step) > (0, Step::Prevote)
                        });
                    then.votes.retain(|vote| vote.seal.is_some() || Some(*vote) == newest);

                    if then.round < self.rounds {
                        found.entry(known.intern(then)).or_insert(moves.len());
                    }
                }
            }
        }

        found.remove(&situation.history);
        found
    }

    fn compute_permit(
        &self,
        state: &LossModelState,
        cache: &mut TransitionCache,
    ) -> Option<VotingPermit> {
        let [ben_first, cleo_first] = state.first_responses?;
        if self.rule == ReplacementVotingRule::Unbound {
            return Some(VotingPermit::AnySeal);
        }

        let responses = [ben_first, cleo_first, state.nodes[BEN], state.nodes[CLEO]];
        let permit = cache.permits.entry(responses).or_insert_with(|| {
            let mut witnesses = Witnesses::default();
            for (from, history) in [BEN, CLEO, BEN, CLEO].into_iter().zip(responses) {
                witnesses.record_response(node_key(from), &cache.known.all[history].votes, 0);
            }
            witnesses.compute_permit(&WitnessTable {
                power: [(node_key(BEN), 1), (node_key(CLEO), 1)].into(),
                needed: 2,
            })
        });
        Some(*permit)
    }

    /// Whether some certificate can be made for a seal. A seat counts through its old or its new node.
    fn is_committed(&self, state: &LossModelState, seal: Id) -> bool {
        let known = &self.cache.lock().unwrap().known;
        (0..self.rounds).any(|round| {
            let precommit = Vote { round, step: Step::Precommit, seal: Some(seal) };
            let signed =
                |index: usize| u64::from(known.all[state.nodes[index]].votes.contains(&precommit));

            let replacements = match self.recovery {
                RecoveryMethod::Restore => 2 * signed(REPLACEMENT_NODES[0]),
                RecoveryMethod::TakeOver => {
                    signed(REPLACEMENT_NODES[0]) + signed(REPLACEMENT_NODES[1])
                }
            };
            signed(BEN) + signed(CLEO) + replacements.max(2 * signed(ANN)) >= 3
        })
    }

    /// Puts equal nodes in order, because their names do not matter.
    fn canonicalize_state(&self, mut state: LossModelState) -> LossModelState {
        let first = state.first_responses.unwrap_or_default();
        if (state.nodes[BEN], first[BEN]) > (state.nodes[CLEO], first[CLEO]) {
            state.nodes.swap(BEN, CLEO);
            state.known_moves.swap(BEN, CLEO);
            state.first_responses.iter_mut().for_each(|first| first.swap(BEN, CLEO));
        }
        if self.recovery == RecoveryMethod::TakeOver {
            state.nodes[REPLACEMENT_NODES[0]..].sort_unstable();
        }
        state
    }
}

/// The histories of a node after it has got a mail, and after its time has run out.
fn deliver_and_time_out(
    mut rounds: Rounds,
    stored: &PersistedNodeState,
    mail: &[(RawKey, Vote)],
    proposed: Option<RoundProposal>,
    electorate: &Electorate,
) -> [PersistedNodeState; 2] {
    let mut votes = stored.votes.clone();
    for (from, vote) in mail {
        if *from == rounds.me() {
            rounds.recall(*vote);
            votes.push(*vote);
        } else {
            rounds.vote(*from, *vote);
        }
    }
    if let Some(proposed) = proposed {
        rounds.proposal(FAULTY_NODE, proposed, electorate);
    }
    rounds.start(0);

    [false, true].map(|is_late| {
        let now = rounds.wake_at().filter(|_| is_late).unwrap_or(0);
        for action in rounds.step(now, electorate) {
            if let Action::Vote(vote) = action {
                votes.push(vote);
            }
        }

        votes.sort_unstable();
        votes.dedup();

        // The valid seal only chooses proposals, and the liar makes all of them.
        let Memory { round, locked, .. } = rounds.memory();
        PersistedNodeState { round, locked, valid: None, votes: votes.clone() }
    })
}

/// The history with only these votes of another history.
fn filter_history_votes(
    history: usize,
    known: &mut HistoryIndex,
    keeps: fn(&Vote) -> bool,
) -> usize {
    let votes = known.all[history].votes.iter().copied().filter(keeps).collect();
    known.intern(PersistedNodeState { votes, ..PersistedNodeState::default() })
}

impl Model for NodeLossModel {
    type State = LossModelState;
    type Action = LossModelState;

    fn init_states(&self) -> Vec<LossModelState> {
        vec![LossModelState::default()]
    }

    fn actions(&self, state: &LossModelState, next: &mut Vec<LossModelState>) {
        let cache = &mut *self.cache.lock().unwrap();

        if state.first_responses.is_none() {
            let is_prevote = |vote: &Vote| vote.step == Step::Prevote && vote.seal.is_some();
            let first = [BEN, CLEO].map(|index| {
                filter_history_votes(state.nodes[index], &mut cache.known, is_prevote)
            });

            let mut lost = LossModelState { first_responses: Some(first), ..*state };
            lost.nodes[ANN] = filter_history_votes(state.nodes[ANN], &mut cache.known, |vote| {
                vote.seal.is_some()
            });
            next.push(self.canonicalize_state(lost));
        }

        let mut mailboxes = vec![[[false; 2]; 5]; self.rounds as usize * 2];
        for (index, history) in state.nodes.iter().enumerate() {
            for vote in cache.known.all[*history].votes.iter().filter(|vote| vote.seal.is_some()) {
                mailboxes[step_number(vote.round, vote.step)][index]
                    [vote_value_index(vote.seal) - 1] = true;
            }
        }

        let permit = self.compute_permit(state, cache);
        for index in (0..5).filter(|index| self.is_running(*index, state)) {
            for (step, mut mailbox) in mailboxes.iter().copied().enumerate() {
                mailbox[index] = [false; 2];
                let situation = NodeSituation {
                    index,
                    history: state.nodes[index],
                    known_moves: state.known_moves.get(index).copied().unwrap_or(0),
                    permit: permit.filter(|_| index > ANN),
                    step,
                    mailbox,
                };

                let moves = cache.moves.entry(situation);
                for (history, known_moves) in
                    moves.or_insert_with(|| self.next_histories(&situation, &mut cache.known))
                {
                    let mut then = *state;
                    then.nodes[index] = *history;
                    if index < ANN {
                        then.known_moves[index] = *known_moves;
                    }
                    next.push(self.canonicalize_state(then));
                }
            }
        }
    }

    fn next_state(&self, _: &LossModelState, next: LossModelState) -> Option<LossModelState> {
        Some(next)
    }

    fn properties(&self) -> Vec<Property<NodeLossModel>> {
        vec![
            Property::always("one seal", |loss: &NodeLossModel, state: &LossModelState| {
                !seal_ids().all(|seal| loss.is_committed(state, seal))
            }),
            Property::sometimes("a new seal", |loss: &NodeLossModel, state: &LossModelState| {
                state.nodes[ANN] == 0 && seal_ids().any(|seal| loss.is_committed(state, seal))
            }),
        ]
    }
}

/// The nodes that sign, once these new nodes have one seat of Ann's node each.
fn build_electorate(moves: &[usize]) -> Electorate {
    let mut power = BTreeMap::from([
        (node_key(BEN), 1),
        (node_key(CLEO), 1),
        (node_key(ANN), 2 - moves.len() as u64),
    ]);
    power.extend(moves.iter().map(|to| (node_key(*to), 1)));
    power.retain(|_, power| *power > 0);

    Electorate {
        page: Id::ZERO,
        height: 1,
        power,
        total: 4,
        quorum: 3,
        turns: vec![(4, Some(FAULTY_NODE))],
    }
}

/// No proposal, and each proposal of a round.
fn enumerate_proposals(round: u32) -> impl Iterator<Item = Option<RoundProposal>> {
    let valid_rounds = once(None).chain((0..round).map(Some));
    let proposals = valid_rounds.flat_map(move |valid_round| {
        seal_ids().map(move |seal| RoundProposal { round, valid_round, seal })
    });
    once(None).chain(proposals.map(Some))
}

/// Goes through all states. Returns their number, or the votes of each node in a fork.
fn check_all_states(
    rounds: u32,
    recovery: RecoveryMethod,
    rule: ReplacementVotingRule,
) -> Result<usize, String> {
    let mut cache = TransitionCache::default();
    cache.known.intern(PersistedNodeState::default());
    let loss = NodeLossModel { rounds, recovery, rule, cache: Mutex::new(cache) };

    let checker = loss.checker().finish_when(HasDiscoveries::AnyFailures).spawn_dfs().join();
    let Some(path) = checker.discovery("one seal") else {
        assert!(checker.discovery("a new seal").is_some(), "the replacements decide nothing");
        return Ok(checker.unique_state_count());
    };

    let known = &checker.model().cache.lock().unwrap().known;
    let describe = |history: &usize| {
        let describe = |vote: &Vote| {
            format!(
                "{} {:?} {}",
                vote.round,
                vote.step,
                ["none", "A", "B"][vote_value_index(vote.seal)]
            )
        };
        known.all[*history].votes.iter().map(describe).collect::<Vec<String>>().join(", ")
    };
    let LossModelState { nodes, first_responses, .. } = path.last_state();
    let histories = nodes.iter().chain(first_responses.iter().flatten());
    Err(histories.map(describe).collect::<Vec<String>>().join("\n"))
}

#[track_caller]
fn assert_no_fork(rounds: u32, recovery: RecoveryMethod) {
    match check_all_states(rounds, recovery, ReplacementVotingRule::Permitted) {
        Ok(states) => println!("{states} states"),
        Err(votes) => panic!("a fork after these votes and first responses:\n{votes}"),
    }
}

/// S5 refuses: a second seal after a restore, also if a mailbox delivers the lost node's votes late.
#[test]
fn a_restored_node_gets_no_second_seal_in_a_round() {
    assert_no_fork(1, RecoveryMethod::Restore);
    assert!(check_all_states(1, RecoveryMethod::Restore, ReplacementVotingRule::Unbound).is_err());
}

#[test]
#[ignore = "takes minutes: tests/run slow"]
fn a_restored_node_gets_no_second_seal() {
    assert_no_fork(2, RecoveryMethod::Restore);
}

#[test]
#[ignore = "takes minutes: tests/run slow"]
fn seats_that_are_taken_over_get_no_second_seal() {
    assert_no_fork(if is_full_check_enabled() { 2 } else { 1 }, RecoveryMethod::TakeOver);
    assert!(check_all_states(1, RecoveryMethod::TakeOver, ReplacementVotingRule::Unbound).is_err());
}
