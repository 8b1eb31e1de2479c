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
use crate::governance::rounds::witnesses::{WitnessTable, Witnesses};

const BEN: usize = 0;
const CLEO: usize = 1;
const ANN: usize = 2;
/// The replacements. A restore has only the first.
const NEW: [usize; 2] = [3, 4];

/// How the seats of the lost node sign again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Recovery {
    /// One node with the old key has both seats.
    Restore,
    /// Each seat gets a node with a new key. Each node learns of these moves at its own time.
    TakeOver,
}

/// The rule of a replacement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Rule {
    /// It keeps its own lock, but the prevotes of the witnesses do not bind it. The model has to find a fork.
    Unbound,
    Permitted,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct State {
    /// The history of each node.
    nodes: [usize; 5],
    /// How many moves of seats Ben and Cleo know of, at least. No node forgets a move.
    known_moves: [usize; 2],
    /// The prevotes of Ben and Cleo at the loss, as histories.
    first_responses: Option<[usize; 2]>,
}

/// A node, with the votes for seals that may reach it in one step.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Situation {
    index: usize,
    history: usize,
    known_moves: usize,
    permit: Option<Permit>,
    step: usize,
    /// For each node, whether it has voted for each of the two seals.
    mailbox: [[bool; 2]; 5],
}

/// The results of the shipped code, which runs only once for each input.
#[derive(Default)]
struct Cache {
    known: Known,
    moves: HashMap<Situation, BTreeMap<usize, usize>>,
    permits: HashMap<[usize; 4], Permit>,
}

struct Loss {
    rounds: u32,
    recovery: Recovery,
    rule: Rule,
    cache: Mutex<Cache>,
}

impl Loss {
    fn key(&self, index: usize) -> RawKey {
        node(if self.recovery == Recovery::Restore { index.min(ANN) } else { index })
    }

    fn is_running(&self, index: usize, state: &State) -> bool {
        let is_lost = state.first_responses.is_some();
        match index {
            BEN | CLEO => true,
            ANN => !is_lost,
            _ => is_lost && (index == NEW[0] || self.recovery == Recovery::TakeOver),
        }
    }

    /// The moves of seats that a node may know of, as the indexes of their new nodes. The shortest lists come first.
    fn known_moves(&self, situation: &Situation) -> Vec<&'static [usize]> {
        let mut all: Vec<&[usize]> = vec![&[], &NEW[..1], &NEW[1..], &NEW];
        match (self.recovery, situation.index) {
            (Recovery::Restore, _) | (_, ANN) => all.truncate(1),
            (_, BEN | CLEO) => all.retain(|moves| moves.len() >= situation.known_moves),
            (_, index) => all.retain(|moves| moves.contains(&index)),
        }
        all
    }

    /// Every set of votes that a node can get: a part of the mailbox, or votes for no seal of all other nodes.
    fn mails(&self, situation: &Situation) -> Vec<Vec<(RawKey, Vote)>> {
        let vote =
            |seal| Vote { round: situation.step as u32 / 2, step: STEPS[situation.step % 2], seal };

        let mut mails = vec![Vec::new()];
        for (from, has_voted) in situation.mailbox.iter().enumerate() {
            for (seal, _) in seals().zip(has_voted).filter(|(_, has_voted)| **has_voted) {
                let with_vote =
                    |mail: &Vec<_>| [&mail[..], &[(self.key(from), vote(Some(seal)))]].concat();
                mails.extend(mails.iter().map(with_vote).collect::<Vec<_>>());
            }
        }

        let others =
            (0..5).map(|from| self.key(from)).filter(|from| *from != self.key(situation.index));
        let nil_votes: Vec<(RawKey, Vote)> = others.map(|from| (from, vote(None))).collect();
        mails.push(nil_votes);
        mails
    }

    /// Lets a node get each mail with each proposal, and then lets its time run out. Returns the histories that can follow, each with the
    /// number of moves that the node has to know of.
    fn next_histories(&self, situation: &Situation, known: &mut Known) -> BTreeMap<usize, usize> {
        let stored = known.all[situation.history].clone();
        let mails = self.mails(situation);

        let mut found = BTreeMap::new();
        for moves in self.known_moves(situation) {
            let seat =
                |to: &usize| MovedSeat { power: 1, node: node(*to), sealed_node: Some(node(ANN)) };
            let mut rounds = stored.restart(self.key(situation.index));
            rounds.note_moved_seats(moves.iter().map(seat).collect());
            rounds.set_permit(situation.permit);
            seals().for_each(|seal| rounds.judge(seal, Judgement::Fresh));

            let electorate = electorate(moves);
            for (mail, proposed) in mails
                .iter()
                .flat_map(|mail| proposals(stored.round).map(move |proposed| (mail, proposed)))
            {
                for mut then in run(rounds.clone(), &stored, mail, proposed, &electorate) {
                    // A vote for no seal only restricts its node. But a witness shows by its newest vote which rounds it has left.
                    let is_witness = situation.index < ANN;
                    let newest =
                        then.votes.last().copied().filter(|vote| {
                            is_witness && (vote.round, vote.step) > (0, Step::Prevote)
                        });
                    then.votes.retain(|vote| vote.seal.is_some() || Some(*vote) == newest);

                    if then.round < self.rounds {
                        found.entry(known.number(then)).or_insert(moves.len());
                    }
                }
            }
        }

        found.remove(&situation.history);
        found
    }

    fn permit(&self, state: &State, cache: &mut Cache) -> Option<Permit> {
        let [ben_first, cleo_first] = state.first_responses?;
        if self.rule == Rule::Unbound {
            return Some(Permit::AnySeal);
        }

        let responses = [ben_first, cleo_first, state.nodes[BEN], state.nodes[CLEO]];
        let permit = cache.permits.entry(responses).or_insert_with(|| {
            let mut witnesses = Witnesses::default();
            for (from, history) in [BEN, CLEO, BEN, CLEO].into_iter().zip(responses) {
                witnesses.record(node(from), &cache.known.all[history].votes, 0);
            }
            witnesses.permit(&WitnessTable {
                power: [(node(BEN), 1), (node(CLEO), 1)].into(),
                needed: 2,
            })
        });
        Some(*permit)
    }

    /// Whether some certificate can be made for a seal. A seat counts through its old or its new node.
    fn is_committed(&self, state: &State, seal: Id) -> bool {
        let known = &self.cache.lock().unwrap().known;
        (0..self.rounds).any(|round| {
            let precommit = Vote { round, step: Step::Precommit, seal: Some(seal) };
            let signed =
                |index: usize| u64::from(known.all[state.nodes[index]].votes.contains(&precommit));

            let replacements = match self.recovery {
                Recovery::Restore => 2 * signed(NEW[0]),
                Recovery::TakeOver => signed(NEW[0]) + signed(NEW[1]),
            };
            signed(BEN) + signed(CLEO) + replacements.max(2 * signed(ANN)) >= 3
        })
    }

    /// Puts equal nodes in order, because their names do not matter.
    fn sorted(&self, mut state: State) -> State {
        let first = state.first_responses.unwrap_or_default();
        if (state.nodes[BEN], first[BEN]) > (state.nodes[CLEO], first[CLEO]) {
            state.nodes.swap(BEN, CLEO);
            state.known_moves.swap(BEN, CLEO);
            state.first_responses.iter_mut().for_each(|first| first.swap(BEN, CLEO));
        }
        if self.recovery == Recovery::TakeOver {
            state.nodes[NEW[0]..].sort_unstable();
        }
        state
    }
}

/// The histories of a node after it has got a mail, and after its time has run out.
fn run(
    mut rounds: Rounds,
    stored: &Stored,
    mail: &[(RawKey, Vote)],
    proposed: Option<Proposed>,
    electorate: &Electorate,
) -> [Stored; 2] {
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
        rounds.proposal(LIAR, proposed, electorate);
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
        Stored { round, locked, valid: None, votes: votes.clone() }
    })
}

/// The history with only these votes of another history.
fn part_of(history: usize, known: &mut Known, keeps: fn(&Vote) -> bool) -> usize {
    let votes = known.all[history].votes.iter().copied().filter(keeps).collect();
    known.number(Stored { votes, ..Stored::default() })
}

impl Model for Loss {
    type State = State;
    type Action = State;

    fn init_states(&self) -> Vec<State> {
        vec![State::default()]
    }

    fn actions(&self, state: &State, next: &mut Vec<State>) {
        let cache = &mut *self.cache.lock().unwrap();

        if state.first_responses.is_none() {
            let is_prevote = |vote: &Vote| vote.step == Step::Prevote && vote.seal.is_some();
            let first =
                [BEN, CLEO].map(|index| part_of(state.nodes[index], &mut cache.known, is_prevote));

            let mut lost = State { first_responses: Some(first), ..*state };
            lost.nodes[ANN] =
                part_of(state.nodes[ANN], &mut cache.known, |vote| vote.seal.is_some());
            next.push(self.sorted(lost));
        }

        let mut mailboxes = vec![[[false; 2]; 5]; self.rounds as usize * 2];
        for (index, history) in state.nodes.iter().enumerate() {
            for vote in cache.known.all[*history].votes.iter().filter(|vote| vote.seal.is_some()) {
                mailboxes[step_number(vote.round, vote.step)][index][word(vote.seal) - 1] = true;
            }
        }

        let permit = self.permit(state, cache);
        for index in (0..5).filter(|index| self.is_running(*index, state)) {
            for (step, mut mailbox) in mailboxes.iter().copied().enumerate() {
                mailbox[index] = [false; 2];
                let situation = Situation {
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
                    next.push(self.sorted(then));
                }
            }
        }
    }

    fn next_state(&self, _: &State, next: State) -> Option<State> {
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Loss>> {
        vec![
            Property::always("one seal", |loss: &Loss, state: &State| {
                !seals().all(|seal| loss.is_committed(state, seal))
            }),
            Property::sometimes("a new seal", |loss: &Loss, state: &State| {
                state.nodes[ANN] == 0 && seals().any(|seal| loss.is_committed(state, seal))
            }),
        ]
    }
}

/// The nodes that sign, once these new nodes have one seat of Ann's node each.
fn electorate(moves: &[usize]) -> Electorate {
    let mut power =
        BTreeMap::from([(node(BEN), 1), (node(CLEO), 1), (node(ANN), 2 - moves.len() as u64)]);
    power.extend(moves.iter().map(|to| (node(*to), 1)));
    power.retain(|_, power| *power > 0);

    Electorate {
        page: Id::ZERO,
        height: 1,
        power,
        total: 4,
        quorum: 3,
        turns: vec![(4, Some(LIAR))],
    }
}

/// No proposal, and each proposal of a round.
fn proposals(round: u32) -> impl Iterator<Item = Option<Proposed>> {
    let valid_rounds = once(None).chain((0..round).map(Some));
    let proposals = valid_rounds.flat_map(move |valid_round| {
        seals().map(move |seal| Proposed { round, valid_round, seal })
    });
    once(None).chain(proposals.map(Some))
}

/// Goes through all states. Returns their number, or the votes of each node in a fork.
fn check(rounds: u32, recovery: Recovery, rule: Rule) -> Result<usize, String> {
    let mut cache = Cache::default();
    cache.known.number(Stored::default());
    let loss = Loss { rounds, recovery, rule, cache: Mutex::new(cache) };

    let checker = loss.checker().finish_when(HasDiscoveries::AnyFailures).spawn_dfs().join();
    let Some(path) = checker.discovery("one seal") else {
        assert!(checker.discovery("a new seal").is_some(), "the replacements decide nothing");
        return Ok(checker.unique_state_count());
    };

    let known = &checker.model().cache.lock().unwrap().known;
    let describe = |history: &usize| {
        let describe = |vote: &Vote| {
            format!("{} {:?} {}", vote.round, vote.step, ["none", "A", "B"][word(vote.seal)])
        };
        known.all[*history].votes.iter().map(describe).collect::<Vec<String>>().join(", ")
    };
    let State { nodes, first_responses, .. } = path.last_state();
    let histories = nodes.iter().chain(first_responses.iter().flatten());
    Err(histories.map(describe).collect::<Vec<String>>().join("\n"))
}

#[track_caller]
fn assert_no_fork(rounds: u32, recovery: Recovery) {
    match check(rounds, recovery, Rule::Permitted) {
        Ok(states) => println!("{states} states"),
        Err(votes) => panic!("a fork after these votes and first responses:\n{votes}"),
    }
}

/// S5 refuses: a second seal after a restore, also if a mailbox delivers the lost node's votes late.
#[test]
fn a_restored_node_gets_no_second_seal_in_a_round() {
    assert_no_fork(1, Recovery::Restore);
    assert!(check(1, Recovery::Restore, Rule::Unbound).is_err());
}

#[test]
#[ignore = "takes minutes: tests/run slow"]
fn a_restored_node_gets_no_second_seal() {
    assert_no_fork(2, Recovery::Restore);
}

#[test]
#[ignore = "takes minutes: tests/run slow"]
fn seats_that_are_taken_over_get_no_second_seal() {
    assert_no_fork(if is_full() { 2 } else { 1 }, Recovery::TakeOver);
    assert!(check(1, Recovery::TakeOver, Rule::Unbound).is_err());
}
