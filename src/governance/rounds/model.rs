//! Model check of the consensus on one height: every order of messages, restart and lie up to some round (S2, S3, S5).
//!
//! A state is what each honest node has stored. In a move, one of them restarts from that, gets some of what the others
//! have said, and the shipped [`Rounds`] decide what it does. This needs no network: a message that came before can come
//! again, and one that never does is lost. The faulty node says whatever helps, and all turns to propose are its own.
//!
//! A node's options depend on its own history only, so the engine runs once for each history, not for each state.
//! Three rounds take a minute in an optimised build: `DJDNS_FULL=1 tests/run --release --lib model`.

mod forgotten;
mod replaced;

use std::{
    collections::{BTreeMap, HashMap},
    iter::{once, repeat_n},
};

use stateright::{Checker, HasDiscoveries, Model, Property};

use super::*;
use crate::limits::ROUND_NO_QUORUM_TIMEOUT_MAX;

/// The values of a vote: none, or one of two seals.
const VOTE_VALUES: [Option<Id>; 3] =
    [None, Some(Id::from_bytes([1; 32])), Some(Id::from_bytes([2; 32]))];
const STEPS: [Step; 2] = [Step::Prevote, Step::Precommit];
const FAULTY_NODE: RawKey = RawKey([255; 32]);

/// A defect that the model has to find.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum InjectedDefect {
    LocksIgnored,
    LockLostWithRound,
    ValidRoundNotCompared,
}

/// The stored state of an honest node (S5).
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct PersistedNodeState {
    round: u32,
    locked: Option<(u32, Id)>,
    valid: Option<(u32, Id)>,
    votes: Vec<Vote>,
}

/// How many other honest nodes have to say each of [`VOTE_VALUES`] in one step of one round.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct RequiredVotes {
    step: usize,
    by: [usize; 3],
}

/// Votes that reach a node together, alone or with one of these proposals.
struct MessageDelivery {
    /// The ways in which the others can come to say this, with the faulty node's help.
    heard: Vec<RequiredVotes>,
    votes: Vec<(RawKey, Vote)>,
    proposals: Vec<Option<RoundProposal>>,
}

/// One node's actions up to some moment, and the actions that can follow. Histories go by number.
struct NodeHistory {
    stored: PersistedNodeState,
    /// Its vote in each step, as an index into [`VOTE_VALUES`].
    said: Vec<Option<usize>>,
    next: Vec<(RequiredVotes, usize)>,
    /// The seals that it can decide, as places in [`VOTE_VALUES`].
    decides: Vec<(RequiredVotes, usize)>,
}

fn node_key(n: usize) -> RawKey {
    RawKey([n as u8; 32])
}

fn seal_ids() -> impl Iterator<Item = Id> {
    VOTE_VALUES.into_iter().flatten()
}

/// The place of a vote in [`VOTE_VALUES`].
fn vote_value_index(seal: Option<Id>) -> usize {
    VOTE_VALUES.iter().position(|word| *word == seal).expect("only these are proposed")
}

/// The number of a step, counted from the first round.
fn step_number(round: u32, step: Step) -> usize {
    round as usize * 2 + usize::from(step == Step::Precommit)
}

/// Notes what leads to an end, unless less is enough.
fn add_minimal_transition(
    ways: &mut Vec<(RequiredVotes, usize)>,
    heard: RequiredVotes,
    end: usize,
) {
    let is_enough = |less: &RequiredVotes, more: &RequiredVotes| {
        (less.step == more.step || less.by == [0; 3])
            && less.by.iter().zip(more.by).all(|(less, more)| *less <= more)
    };
    if !ways.iter().any(|(known, to)| *to == end && is_enough(known, &heard)) {
        ways.retain(|(known, to)| *to != end || !is_enough(&heard, known));
        ways.push((heard, end));
    }
}

impl PersistedNodeState {
    fn restart(&self, me: RawKey) -> Rounds {
        let round = self.round;
        let locked = self.locked;
        let valid = self.valid;
        let mut rounds = Rounds::restore(me, Memory { round, locked, valid });
        self.votes.iter().for_each(|vote| rounds.recall(*vote));
        rounds
    }

    /// The same with each seal in the place of the other.
    fn with_seals_swapped(&self) -> PersistedNodeState {
        let other = |seal: Option<Id>| VOTE_VALUES[[0, 2, 1][vote_value_index(seal)]];
        let of =
            |held: Option<(u32, Id)>| held.and_then(|(at, seal)| Some((at, other(Some(seal))?)));
        let votes = self.votes.iter().map(|vote| Vote { seal: other(vote.seal), ..*vote });
        PersistedNodeState {
            round: self.round,
            locked: of(self.locked),
            valid: of(self.valid),
            votes: votes.collect(),
        }
    }
}

impl RequiredVotes {
    fn with_seals_swapped(self) -> RequiredVotes {
        let [none, one, other] = self.by;
        RequiredVotes { by: [none, other, one], ..self }
    }
}

/// The histories that were found, in order.
#[derive(Default)]
struct HistoryIndex {
    all: Vec<PersistedNodeState>,
    numbers: HashMap<PersistedNodeState, usize>,
}

impl HistoryIndex {
    fn intern(&mut self, stored: PersistedNodeState) -> usize {
        *self.numbers.entry(stored).or_insert_with_key(|stored| {
            self.all.push(stored.clone());
            self.all.len() - 1
        })
    }
}

/// All that can happen to one honest node.
struct NodeExplorer {
    /// How many rounds are looked at.
    rounds: u32,
    electorate: Electorate,
    mails: Vec<MessageDelivery>,
    fault: Option<InjectedDefect>,
    moved_seats: Vec<MovedSeat>,
}

impl NodeExplorer {
    /// For honest nodes of this power, and a faulty node.
    fn new(rounds: u32, honest: &[u64], liar: u64, fault: Option<InjectedDefect>) -> NodeExplorer {
        let nodes = honest.iter().enumerate().map(|(n, power)| (node_key(n), *power));
        let power: BTreeMap<RawKey, u64> = nodes.chain(once((FAULTY_NODE, liar))).collect();
        let total = power.values().sum();
        let quorum = super::super::seal::quorum(7000, total);
        let turns = vec![(total, Some(FAULTY_NODE))];
        let electorate = Electorate { page: Id::ZERO, height: 1, power, total, quorum, turns };
        let mails = enumerate_deliveries(rounds, honest.len() - 1, honest[0] == liar);
        NodeExplorer { rounds, electorate, mails, fault, moved_seats: Vec::new() }
    }

    /// All histories that begin with this one.
    fn explore_histories(&self, first: PersistedNodeState) -> Vec<NodeHistory> {
        let mut known = HistoryIndex::default();
        known.intern(first);
        let mut histories: Vec<NodeHistory> = Vec::new();
        while let Some(stored) = known.all.get(histories.len()).cloned() {
            let mut next = Vec::new();
            let mut decides = Vec::new();
            let twin = known.numbers.get(&stored.with_seals_swapped());
            if let Some(twin) = twin.and_then(|twin| histories.get(*twin)) {
                for (heard, to) in &twin.next {
                    let then = known.all[*to].with_seals_swapped();
                    next.push((heard.with_seals_swapped(), known.intern(then)));
                }
                let ways = twin.decides.iter();
                decides.extend(ways.map(|(heard, seal)| (heard.with_seals_swapped(), 3 - seal)));
            } else {
                self.try_all_deliveries(&stored, &mut |heard, then, decided| {
                    if decided.is_some() {
                        add_minimal_transition(&mut decides, heard, vote_value_index(decided));
                    }
                    if then != stored && then.round < self.rounds {
                        add_minimal_transition(&mut next, heard, known.intern(then));
                    }
                });
            }
            let mut said = vec![None; self.rounds as usize * 2];
            for vote in &stored.votes {
                said[step_number(vote.round, vote.step)] = Some(vote_value_index(vote.seal));
            }
            decides.sort_unstable();
            histories.push(NodeHistory { stored, said, next, decides });
        }
        histories
    }

    /// Lets a node get each mail after a restart.
    fn try_all_deliveries(
        &self,
        stored: &PersistedNodeState,
        found: &mut dyn FnMut(RequiredVotes, PersistedNodeState, Option<Id>),
    ) {
        let mut idle = stored.restart(node_key(0));
        idle.set_moved_seats(self.moved_seats.clone());
        idle.locked = match self.fault {
            None => idle.locked,
            Some(InjectedDefect::LocksIgnored) => None,
            Some(InjectedDefect::LockLostWithRound) => {
                idle.locked.filter(|(round, _)| *round == idle.round)
            }
            Some(InjectedDefect::ValidRoundNotCompared) => idle.locked.map(|(_, seal)| (0, seal)),
        };
        seal_ids().for_each(|seal| idle.judge(seal, Judgement::Fresh));
        let mut started = idle.clone();
        started.start(0);
        let nodes = if idle == started { vec![idle] } else { vec![idle, started] };
        for (node, mail) in
            nodes.iter().flat_map(|node| self.mails.iter().map(move |mail| (node, mail)))
        {
            let mut node = node.clone();
            for (from, vote) in &mail.votes {
                node.vote(*from, *vote);
            }
            for proposed in &mail.proposals {
                let mut node = node.clone();
                if let Some(proposed) = proposed
                    && !node.proposal(FAULTY_NODE, *proposed, &self.electorate)
                {
                    continue;
                }
                self.run_until_timeout(node, stored, &mut |then, decided| {
                    mail.heard.iter().for_each(|heard| found(*heard, then.clone(), decided));
                });
            }
        }
    }

    /// Lets a node do what it can, and then lets its time run out: with all nodes online, or after weeks without.
    fn run_until_timeout(
        &self,
        mut node: Rounds,
        stored: &PersistedNodeState,
        found: &mut dyn FnMut(PersistedNodeState, Option<Id>),
    ) {
        let mut votes = stored.votes.clone();
        let mut step = |node: &mut Rounds, votes: &mut Vec<Vote>, now| {
            let mut decided = None;
            for action in node.step(now, &self.electorate) {
                match action {
                    Action::Vote(vote) => votes.push(vote),
                    Action::Decide { seal, .. } => decided = Some(seal),
                    Action::Propose(_) => unreachable!("all turns are the liar's"),
                }
            }
            let Memory { round, locked, valid } = node.memory();
            let then = PersistedNodeState { round, locked, valid, votes: votes.clone() };
            if then != *stored || decided.is_some() {
                found(then, decided);
            }
        };
        node.record_online_nodes(&OnlineNodes::default(), 0, &self.electorate);
        step(&mut node, &mut votes, 0);
        if node.current_wait().is_none() && node.wake_at().is_none() {
            return;
        }
        let mut apart = node.clone();
        let mut votes_apart = votes.clone();
        apart.record_online_nodes(
            &no_other_voter_online(),
            ROUND_NO_QUORUM_TIMEOUT_MAX.as_secs(),
            &self.electorate,
        );
        step(&mut apart, &mut votes_apart, 0);
        node.record_online_nodes(&all_online(&self.electorate), 0, &self.electorate);
        step(&mut node, &mut votes, 0);
        if let Some(now) = node.wake_at() {
            step(&mut node, &mut votes, now);
        }
    }
}

/// A peer is there, but no other node with a seat.
fn no_other_voter_online() -> OnlineNodes {
    OnlineNodes { is_settled: true, ..OnlineNodes::default() }
}

fn all_online(electorate: &Electorate) -> OnlineNodes {
    OnlineNodes { nodes: electorate.power.keys().copied().collect(), ..no_other_voter_online() }
}

/// The sets of messages that may reach a node together: the votes of one step in every mixture, and any proposal that refers to them.
///
/// If all nodes have the same power, it does not matter which of them is the faulty node.
fn enumerate_deliveries(rounds: u32, others: usize, is_equal: bool) -> Vec<MessageDelivery> {
    let mut mails: Vec<MessageDelivery> = Vec::new();
    for (round, step) in (0..rounds).flat_map(|round| STEPS.map(|step| (round, step))) {
        for (by, lie) in enumerate_vote_counts(others) {
            let honest =
                VOTE_VALUES.iter().zip(by).flat_map(|(seal, count)| repeat_n(*seal, count));
            let honest = (1..).map(node_key).zip(honest);
            let mut said: Vec<_> =
                lie.map(|seal| (FAULTY_NODE, seal)).into_iter().chain(honest).collect();
            if is_equal {
                let mut words: Vec<Option<Id>> = said.iter().map(|(_, seal)| *seal).collect();
                words.sort_unstable();
                said = once(FAULTY_NODE).chain((1..).map(node_key)).zip(words).collect();
            }
            let votes: Vec<(RawKey, Vote)> =
                said.into_iter().map(|(from, seal)| (from, Vote { round, step, seal })).collect();
            let heard = RequiredVotes { step: step_number(round, step), by };
            if let Some(same) =
                mails.iter_mut().find(|mail| !votes.is_empty() && mail.votes == votes)
            {
                same.heard.push(heard);
                continue;
            }
            let mut proposals = vec![None];
            if step == Step::Prevote {
                let later = (round + 1..rounds).map(|later| (later, Some(round)));
                let new = votes.is_empty().then_some((round, None));
                proposals.extend(later.chain(new).flat_map(|(round, valid_round)| {
                    seal_ids().map(move |seal| Some(RoundProposal { round, valid_round, seal }))
                }));
            }
            mails.push(MessageDelivery { heard: vec![heard], votes, proposals });
        }
    }
    mails
}

/// The votes that other nodes may cast in one step: how many of them each of [`VOTE_VALUES`], and the faulty node.
fn enumerate_vote_counts(others: usize) -> impl Iterator<Item = ([usize; 3], Option<Option<Id>>)> {
    let count = others + 1;
    let all = (0..count.pow(3)).map(move |n| [n % count, n / count % count, n / count / count]);
    let possible = all.filter(move |by| by.iter().sum::<usize>() <= others);
    possible.flat_map(|by| once(None).chain(VOTE_VALUES.map(Some)).map(move |lie| (by, lie)))
}

/// Makes one of all histories that neither the other nodes nor the rounds to come can tell apart.
fn merge_equivalent_histories(histories: Vec<NodeHistory>) -> Vec<NodeHistory> {
    let next = |history: &NodeHistory, groups: &[usize], group: usize| {
        let mut next = Vec::new();
        for (heard, to) in history.next.iter().filter(|(_, to)| groups[*to] != group) {
            add_minimal_transition(&mut next, *heard, groups[*to]);
        }
        next.sort_unstable();
        next
    };
    let mut groups = vec![0; histories.len()];
    loop {
        let mut numbers = HashMap::new();
        let finer = histories.iter().zip(&groups).map(|(history, group)| {
            let new = numbers.len();
            let next = next(history, &groups, *group);
            *numbers.entry((group, &history.said, &history.decides, next)).or_insert(new)
        });
        let finer: Vec<usize> = finer.collect();
        if finer == groups {
            break;
        }
        groups = finer;
    }
    let mut merged = Vec::new();
    for (history, group) in histories.into_iter().zip(&groups) {
        if *group == merged.len() {
            merged.push(NodeHistory { next: next(&history, &groups, *group), ..history });
        }
    }
    merged
}

/// The honest nodes at one height. A state is the history of each.
struct HeightModel {
    histories: Vec<NodeHistory>,
    nodes: usize,
    /// The nodes that may be taken for the speakers of the seats: one set, if S2 holds.
    speakers: Vec<Vec<usize>>,
    /// Whether a seal can still be decided after a state.
    progress: fn(&HeightModel, &[usize]) -> bool,
}

impl HeightModel {
    fn new(histories: Vec<NodeHistory>, nodes: usize) -> HeightModel {
        let speakers = vec![(0..nodes).collect()];
        HeightModel { histories, nodes, speakers, progress: |_, _| true }
    }

    fn are_votes_available(&self, state: &[usize], me: usize, heard: &RequiredVotes) -> bool {
        let said = |node: &usize| self.histories[state[*node]].said[heard.step];
        self.speakers.iter().any(|speakers| {
            let mut lacking = heard.by;
            for word in speakers.iter().filter(|node| **node != me).filter_map(said) {
                lacking[word] = lacking[word].saturating_sub(1);
            }
            lacking == [0; 3]
        })
    }

    /// The seals that some node can decide. As votes stay, it can do so for ever.
    fn decidable_seals(&self, state: &[usize]) -> Vec<usize> {
        let mut seals = Vec::new();
        for (node, history) in state.iter().enumerate() {
            for (heard, seal) in &self.histories[*history].decides {
                if !seals.contains(seal) && self.are_votes_available(state, node, heard) {
                    seals.push(*seal);
                }
            }
        }
        seals
    }

    /// Whether all honest nodes decide, once everything that they say arrives and the faulty node has gone, by the
    /// short timers and by the long ones.
    fn eventually_decides(&self, state: &[usize]) -> bool {
        self.restart_honest_nodes(state).decides_by_both_timers()
    }

    /// The honest nodes after a restart, with all votes that they have stored.
    fn restart_honest_nodes(&self, state: &[usize]) -> LosslessNetwork {
        let stored = || state.iter().map(|history| &self.histories[*history].stored);
        let mut rest = LosslessNetwork::new(
            stored().enumerate().map(|(n, stored)| stored.restart(node_key(n))),
        );
        for (n, stored) in stored().enumerate() {
            rest.votes.extend(stored.votes.iter().map(|vote| (node_key(n), *vote)));
            // Nodes store the votes that made a seal valid, the faulty node's too.
            rest.votes.extend(stored.valid.map(|(round, seal)| {
                (FAULTY_NODE, Vote { round, step: Step::Prevote, seal: Some(seal) })
            }));
        }
        rest
    }

    /// The votes of each node.
    fn describe_votes(&self, state: &[usize]) -> String {
        let votes = |history: &usize| {
            let votes = self.histories[*history].stored.votes.iter();
            let votes = votes.map(|vote| {
                format!(
                    "{} {:?} {}",
                    vote.round,
                    vote.step,
                    ["none", "A", "B"][vote_value_index(vote.seal)]
                )
            });
            votes.collect::<Vec<_>>().join(", ")
        };
        state.iter().map(votes).collect::<Vec<_>>().join("\n")
    }

    /// Goes through all states. Returns their number, or what was said before something went wrong.
    fn check_all_states(self) -> Result<usize, String> {
        let has_equals = self.speakers.len() == 1;
        let checker = self.checker().finish_when(HasDiscoveries::AnyFailures).threads(2);
        let checker = if has_equals { checker.symmetry_fn(sorted) } else { checker };
        let checker = checker.spawn_dfs().join();
        for name in ["one seal", "progress"] {
            if let Some(path) = checker.discovery(name) {
                return Err(format!(
                    "{name}:\n{}",
                    checker.model().describe_votes(path.last_state())
                ));
            }
        }
        assert!(checker.discovery("a seal").is_some(), "nothing can be decided");
        Ok(checker.unique_state_count())
    }
}

#[expect(clippy::ptr_arg, reason = "the type of a state")]
fn sorted(state: &Vec<usize>) -> Vec<usize> {
    let mut sorted = state.clone();
    sorted.sort_unstable();
    sorted
}

impl Model for HeightModel {
    type State = Vec<usize>;
    /// One node, and its next history.
    type Action = (usize, usize);

    fn init_states(&self) -> Vec<Vec<usize>> {
        vec![vec![0; self.nodes]]
    }

    fn actions(&self, state: &Vec<usize>, actions: &mut Vec<(usize, usize)>) {
        for (node, history) in state.iter().enumerate() {
            let next = self.histories[*history].next.iter();
            let next = next.filter(|(heard, _)| self.are_votes_available(state, node, heard));
            actions.extend(next.map(|(_, to)| (node, *to)));
        }
    }

    fn next_state(&self, state: &Vec<usize>, (node, to): (usize, usize)) -> Option<Vec<usize>> {
        let mut next = state.clone();
        next[node] = to;
        Some(next)
    }

    fn properties(&self) -> Vec<Property<HeightModel>> {
        type State = Vec<usize>;
        vec![
            Property::always("one seal", |all: &HeightModel, state: &State| {
                all.decidable_seals(state).len() < 2
            }),
            Property::sometimes("a seal", |all: &HeightModel, state: &State| {
                !all.decidable_seals(state).is_empty()
            }),
            Property::always("progress", |all: &HeightModel, state: &State| {
                (all.progress)(all, state)
            }),
        ]
    }
}

/// Three honest nodes of four in a network that loses nothing.
#[derive(Clone)]
struct LosslessNetwork {
    electorate: Electorate,
    nodes: Vec<Rounds>,
    votes: Vec<(RawKey, Vote)>,
    proposals: Vec<(RawKey, RoundProposal)>,
    decided: BTreeMap<usize, Id>,
    now: u64,
    /// How the nodes judge the seals that were proposed before.
    earlier_seals: Judgement,
}

impl LosslessNetwork {
    fn new(nodes: impl Iterator<Item = Rounds>) -> LosslessNetwork {
        let turns = [node_key(0), node_key(1), node_key(2), FAULTY_NODE];
        let turns = (1..).zip(turns.map(Some)).collect();
        let electorate = Electorate { turns, ..NodeExplorer::new(0, &[1; 3], 1, None).electorate };
        let votes = Vec::new();
        let proposals = Vec::new();
        let decided = BTreeMap::new();
        LosslessNetwork {
            electorate,
            nodes: nodes.collect(),
            votes,
            proposals,
            decided,
            now: 0,
            earlier_seals: Judgement::Fresh,
        }
    }

    fn decides_by_both_timers(mut self) -> bool {
        let together = all_online(&self.electorate);
        self.clone().run_until_agreement(&no_other_voter_online())
            && self.run_until_agreement(&together)
    }

    /// Whether all decide the same in the end.
    fn run_until_agreement(&mut self, online: &OnlineNodes) -> bool {
        let mut unix = 0;
        let long = ROUND_NO_QUORUM_TIMEOUT_MAX.as_secs();
        for node in &mut self.nodes {
            node.record_online_nodes(online, unix, &self.electorate);
            node.start(0);
        }
        while self.decided.len() < self.nodes.len() {
            let before = self.nodes.clone();
            let open = |n: &usize| !self.decided.contains_key(n);
            let open: Vec<usize> = (0..before.len()).filter(open).collect();
            open.iter().for_each(|n| self.run_node(*n));
            if self.nodes == before {
                let next = open.iter().filter_map(|n| self.nodes[*n].wake_at()).min();
                unix += if next.is_none() { long } else { 0 };
                self.now = next.unwrap_or(0).max(self.now);
                if self.now >= 3_600_000 || unix > 100 * long {
                    return false;
                }
                self.nodes
                    .iter_mut()
                    .for_each(|node| node.record_online_nodes(online, unix, &self.electorate));
            }
        }
        self.decided.values().all(|seal| *seal == self.decided[&0])
    }

    /// Gives a node everything, and lets it do all that it can.
    fn run_node(&mut self, n: usize) {
        let rounds = &mut self.nodes[n];
        let me = rounds.me();
        for (from, vote) in &self.votes {
            let slot = rounds.votes.get(&(vote.round, vote.step));
            if *from != me {
                rounds.vote(*from, *vote);
            } else if rounds.keeps(vote.round) && slot.is_none_or(|slot| !slot.contains_key(&me)) {
                rounds.recall(*vote);
            }
        }
        for (from, proposed) in &self.proposals {
            rounds.proposal(*from, *proposed, &self.electorate);
        }
        loop {
            for seal in rounds.wanted(&self.electorate) {
                let is_earlier = VOTE_VALUES.contains(&Some(seal));
                rounds.judge(seal, if is_earlier { self.earlier_seals } else { Judgement::Fresh });
            }
            if rounds.is_to_propose(&self.electorate) {
                self.proposals.push((me, rounds.propose(Id::from_bytes([100 + n as u8; 32]))));
            }
            let actions = rounds.step(self.now, &self.electorate);
            if actions.is_empty() && !rounds.is_to_propose(&self.electorate) {
                return;
            }
            for action in actions {
                match action {
                    Action::Vote(vote) => self.votes.push((me, vote)),
                    Action::Propose(proposed) => self.proposals.push((me, proposed)),
                    Action::Decide { seal, .. } => drop(self.decided.insert(n, seal)),
                }
            }
        }
    }
}

fn is_full_check_enabled() -> bool {
    std::env::var_os("DJDNS_FULL").is_some()
}

/// S3 refuses: two seals of one height, whatever one faulty node among four seats says.
#[test]
#[ignore = "takes minutes: tests/run slow"]
fn a_liar_of_four_gets_no_second_seal() {
    let engine = NodeExplorer::new(if is_full_check_enabled() { 3 } else { 2 }, &[1; 3], 1, None);
    let height = HeightModel::new(
        merge_equivalent_histories(engine.explore_histories(PersistedNodeState::default())),
        3,
    );
    let states = height.check_all_states().unwrap();
    println!("{states} states");
    assert!(states > 10_000);
}

/// S3 accepts: a decision after everything that can have happened before.
#[test]
#[ignore = "takes minutes: tests/run slow"]
fn a_liar_of_four_stops_nothing_for_ever() {
    let engine = NodeExplorer::new(if is_full_check_enabled() { 2 } else { 1 }, &[1; 3], 1, None);
    let height = HeightModel::new(engine.explore_histories(PersistedNodeState::default()), 3);
    println!(
        "{} states",
        HeightModel { progress: HeightModel::eventually_decides, ..height }
            .check_all_states()
            .unwrap()
    );
}

#[test]
#[ignore = "takes minutes: tests/run slow"]
fn the_model_finds_ignored_and_lost_locks() {
    for fault in [InjectedDefect::LocksIgnored, InjectedDefect::LockLostWithRound] {
        let engine = NodeExplorer::new(2, &[1; 3], 1, Some(fault));
        let height = HeightModel::new(
            merge_equivalent_histories(engine.explore_histories(PersistedNodeState::default())),
            3,
        );
        assert!(height.check_all_states().unwrap_err().starts_with("one seal"), "{fault:?}");
    }
}

#[test]
#[ignore = "takes minutes: tests/run slow"]
fn the_model_finds_valid_rounds_not_compared() {
    // B got a quorum in round 0, but no node saw it in time. In round 1 all vote for A.
    let [none, a, b] = VOTE_VALUES;
    let votes = [(0, Step::Prevote, b), (0, Step::Precommit, none), (1, Step::Prevote, a)];
    let votes = votes.map(|(round, step, seal)| Vote { round, step, seal }).to_vec();
    let valid = b.map(|seal| (0, seal));
    let first = PersistedNodeState { round: 1, locked: None, valid, votes };
    let check = |fault| {
        let histories = NodeExplorer::new(3, &[1; 3], 1, fault).explore_histories(first.clone());
        HeightModel::new(merge_equivalent_histories(histories), 3).check_all_states()
    };
    if is_full_check_enabled() {
        check(None).unwrap();
    }
    assert!(
        check(Some(InjectedDefect::ValidRoundNotCompared)).unwrap_err().starts_with("one seal")
    );
}

#[test]
#[ignore = "takes minutes: tests/run slow"]
fn the_model_finds_a_liar_with_too_much_power() {
    let check = |liar| {
        let histories = NodeExplorer::new(1, &[3; 2], liar, None)
            .explore_histories(PersistedNodeState::default());
        HeightModel::new(merge_equivalent_histories(histories), 2).check_all_states()
    };
    check(3).unwrap();
    assert!(check(4).unwrap_err().starts_with("one seal"));
}

/// S2 refuses: the old node and the new node of one seat at the same height.
#[test]
#[ignore = "takes minutes: tests/run slow"]
fn the_model_finds_two_speakers_of_one_seat() {
    let histories = || {
        merge_equivalent_histories(
            NodeExplorer::new(1, &[1; 3], 1, None).explore_histories(PersistedNodeState::default()),
        )
    };
    let speakers = vec![vec![0, 1, 2], vec![0, 1, 3]];
    let height = HeightModel { speakers, ..HeightModel::new(histories(), 4) };
    assert!(height.check_all_states().unwrap_err().starts_with("one seal"));
}
