//! Tests of the consensus on one height, among a few nodes in one process.

use std::assert_matches;
use std::collections::BTreeSet;

use proptest::prelude::*;

use super::*;

fn node(n: u8) -> RawKey {
    RawKey([n; 32])
}

fn seal(n: u8) -> Id {
    Id::from_bytes([n; 32])
}

/// Nodes with this power each, under the default threshold of 70 %.
fn electorate(powers: &[u64]) -> Electorate {
    let total: u64 = powers.iter().sum();
    let mut up_to = 0;
    let mut turns = Vec::new();
    for (n, power) in powers.iter().enumerate() {
        up_to += power;
        turns.push((up_to, Some(node(n as u8))));
    }
    let power = powers.iter().enumerate().map(|(n, power)| (node(n as u8), *power)).collect();
    let quorum = super::super::seal::quorum(7000, total);
    Electorate { page: Id::ZERO, height: 1, power, total, quorum, turns }
}

/// A message on its way to one node.
#[derive(Clone, Copy, Debug)]
enum Message {
    Vote(RawKey, Vote),
    Proposal(RawKey, RoundProposal),
}

/// Nodes that exchange messages in an order that the test chooses.
struct Town {
    electorate: Electorate,
    nodes: Vec<Rounds>,
    /// Everything said so far. Lost messages are sent again from here.
    said: Vec<Message>,
    under_way: Vec<(usize, Message)>,
    now: u64,
    decided: BTreeSet<Id>,
    done: BTreeSet<usize>,
}

impl Town {
    fn new(powers: &[u64]) -> Town {
        let nodes = (0..powers.len()).map(|n| Rounds::new(node(n as u8))).collect();
        let said = Vec::new();
        let under_way = Vec::new();
        let electorate = electorate(powers);
        let decided = BTreeSet::new();
        let done = BTreeSet::new();
        Town { electorate, nodes, said, under_way, now: 0, decided, done }
    }

    fn send(&mut self, message: Message) {
        self.said.push(message);
        self.under_way.extend((0..self.nodes.len()).map(|to| (to, message)));
    }

    /// Lets one node do all that it can. Each makes another seal.
    fn run(&mut self, n: usize) {
        loop {
            let me = node(n as u8);
            for wanted in self.nodes[n].wanted(&self.electorate) {
                self.nodes[n].judge(wanted, Judgement::Fresh);
            }
            if self.nodes[n].is_to_propose(&self.electorate) {
                let proposed = self.nodes[n].propose(seal(100 + n as u8));
                self.send(Message::Proposal(me, proposed));
            }
            let actions = self.nodes[n].step(self.now, &self.electorate);
            if actions.is_empty() && !self.nodes[n].is_to_propose(&self.electorate) {
                return;
            }
            for action in actions {
                match action {
                    Action::Vote(vote) => self.send(Message::Vote(me, vote)),
                    Action::Propose(proposed) => self.send(Message::Proposal(me, proposed)),
                    Action::Decide { seal, .. } => {
                        self.decided.insert(seal);
                        self.done.insert(n);
                    }
                }
            }
        }
    }

    fn deliver(&mut self, to: usize, message: Message) {
        match message {
            // As in `Height`: a node drops the votes of old rounds, and may need its own vote again for a quorum.
            Message::Vote(from, vote) if from == node(to as u8) => {
                let rounds = &mut self.nodes[to];
                let slot = rounds.votes.get(&(vote.round, vote.step));
                if rounds.keeps(vote.round) && slot.is_none_or(|slot| !slot.contains_key(&from)) {
                    rounds.recall(vote);
                }
            }
            Message::Vote(from, vote) => {
                self.nodes[to].vote(from, vote);
            }
            Message::Proposal(from, proposed) => {
                self.nodes[to].proposal(from, proposed, &self.electorate);
            }
        }
        self.run(to);
    }

    /// Delivers everything to the nodes that are there, again and again, until nothing is said any more.
    fn settle(&mut self, there: &[usize]) {
        // Each pass repeats all messages, so with many more passes a failure would take hours to appear.
        for _ in 0..100 {
            self.under_way.clear();
            let before = self.said.len();
            for message in self.said.clone() {
                there.iter().for_each(|to| self.deliver(*to, message));
            }
            if there.iter().all(|n| self.done.contains(n)) {
                return;
            }
            if self.said.len() == before {
                let next = there.iter().filter_map(|n| self.nodes[*n].wake_at()).min();
                let Some(next) = next else { return };
                self.now = next.max(self.now);
                there.iter().for_each(|n| self.run(*n));
            }
        }
    }

    fn start(&mut self, there: &[usize]) {
        for n in there {
            self.nodes[*n].start(self.now);
            self.run(*n);
        }
    }
}

/// S3 accepts: one seal, while up to 30 % of the power is away.
/// S3 refuses: any seal with less, and no time passes in vain.
#[test]
fn a_quorum_decides_without_the_others() {
    let check = |powers: &[u64], there: &[usize], expect: bool| {
        let mut town = Town::new(powers);
        town.start(there);
        town.settle(there);
        assert_eq!(town.done.len(), if expect { there.len() } else { 0 }, "{powers:?} {there:?}");
        assert_eq!(town.decided.len(), usize::from(expect));
        if !expect {
            assert!(there.iter().all(|n| town.nodes[*n].wake_at().is_none()));
        }
        town.now
    };
    check(&[1], &[0], true);
    check(&[1, 1], &[0, 1], true);
    check(&[1, 1], &[0], false);
    assert_eq!(check(&[1, 1, 1, 1, 1], &[0, 1, 2, 3, 4], true), 0);
    for away in 0..5 {
        let there: Vec<usize> = (0..5).filter(|n| *n != away).collect();
        // The proposer may be away: then the next one proposes after three seconds.
        assert!(check(&[1; 5], &there, true) <= 2 * 3500, "{away}");
    }
    check(&[1; 5], &[0, 1, 2], false);
    check(&[7, 3], &[0], true);
    check(&[6, 4], &[0], false);
}

/// S5 accepts: the same votes again.
/// S5 refuses: another vote in a step in which the node has voted, and one against its lock.
#[test]
fn a_restarted_node_contradicts_no_earlier_vote() {
    let electorate = electorate(&[1; 4]);
    let me = node(0);
    let lock = Vote { round: 2, step: Step::Precommit, seal: Some(seal(9)) };
    let mut again = Rounds::restore(me, Memory::default());
    again.recall(Vote { step: Step::Prevote, ..lock });
    again.recall(lock);
    again.start(0);
    assert_eq!((again.round(), again.step(0, &electorate)), (2, vec![]));
    // In the next round it stays with its seal.
    let nil = |step| Vote { round: 2, step, seal: None };
    for n in 1..4 {
        again.vote(node(n), nil(Step::Precommit));
    }
    assert_eq!((again.step(0, &electorate), again.round()), (vec![], 3));
    let proposer = electorate.proposer(3).unwrap();
    if proposer != me {
        let other = RoundProposal { round: 3, valid_round: None, seal: seal(8) };
        assert!(again.proposal(proposer, other, &electorate));
    }
    again.judge(seal(8), Judgement::Fresh);
    let said = again.step(10_000, &electorate);
    assert_eq!(said, [Action::Vote(Vote { round: 3, step: Step::Prevote, seal: None })]);
}

/// S3 accepts: a seal from a round that the node has dropped, although the quorum for it includes the node's own vote.
#[test]
fn a_dropped_own_vote_completes_an_old_quorum() {
    let mut town = Town::new(&[1; 4]);
    let round = ROUNDS_KEPT + 1;
    let proposer = town.electorate.proposer(round).unwrap();
    let me = (0..4).find(|n| node(*n) != proposer).unwrap();
    // Without a lock, the node would not wait for the quorum.
    let memory = Memory { round, locked: Some((0, seal(8))), valid: None };
    town.nodes[usize::from(me)] = Rounds::restore(node(me), memory);
    town.start(&[me.into()]);
    let again = RoundProposal { round, valid_round: Some(0), seal: seal(9) };
    town.deliver(me.into(), Message::Proposal(proposer, again));
    for voter in [(me + 1) % 4, (me + 2) % 4, me] {
        assert!(town.said.is_empty());
        town.deliver(me.into(), Message::Vote(node(voter), prevote(0, Some(seal(9)))));
    }
    assert_matches!(
        town.said[..],
        [Message::Vote(_, vote)] if vote == prevote(round, Some(seal(9)))
    );
}

/// S3 refuses: a later round on the word of its proposer alone. The nodes left behind could lack a quorum for ever.
#[test]
fn one_proposal_takes_no_idle_node_to_its_round() {
    let electorate = electorate(&[1; 4]);
    let proposer = electorate.proposer(1).unwrap();
    let me = (0..4).map(node).find(|node| *node != proposer).unwrap();
    let mut idle = Rounds::new(me);
    let early = RoundProposal { round: 1, valid_round: None, seal: seal(9) };
    assert!(idle.proposal(proposer, early, &electorate));
    idle.judge(seal(9), Judgement::Fresh);
    idle.step(0, &electorate);
    assert!(idle.is_open());
    assert_eq!(idle.round(), 0);
}

/// N6 refuses: more than a few votes of one node, and rounds that only a minority claims to be in.
#[test]
fn a_flood_of_rounds_takes_no_memory_and_no_node() {
    let electorate = electorate(&[1; 4]);
    let mut rounds = Rounds::new(node(0));
    rounds.start(0);
    for round in 0..10_000 {
        for n in 0..10 {
            for step in [Step::Prevote, Step::Precommit] {
                rounds.vote(node(1), Vote { round, step, seal: Some(seal(n)) });
            }
        }
    }
    rounds.step(0, &electorate);
    assert_eq!(rounds.round(), 0);
    let kept: usize = rounds.votes.values().flat_map(BTreeMap::values).map(Vec::len).sum();
    assert!(kept <= 4 * ROUND_VOTES_MAX, "{kept}");
}

proptest! {
    /// S3 accepts: a decision in the end, whatever was lost, late or out of order, and after restarts.
    /// S3 refuses: a second seal of one height.
    #[test]
    fn any_order_of_messages_gives_one_seal(
        powers in prop::collection::vec(1u64..4, 1..7),
        events in prop::collection::vec((any::<prop::sample::Index>(), 0u8..20), 0..300),
    ) {
        let mut town = Town::new(&powers);
        let all: Vec<usize> = (0..powers.len()).collect();
        town.start(&all[..1]);
        for (index, what) in events {
            match what {
                0 => {
                    // A node restarts with what it stored, and its own votes.
                    let n = index.index(powers.len());
                    if town.done.contains(&n) {
                        continue;
                    }
                    let me = node(n as u8);
                    let mut again = Rounds::restore(me, town.nodes[n].memory());
                    for message in &town.said {
                        match message {
                            Message::Vote(from, vote) if *from == me => again.recall(*vote),
                            _ => {}
                        }
                    }
                    town.nodes[n] = again;
                }
                1 => {
                    let n = index.index(powers.len());
                    town.nodes[n].start(town.now);
                    town.run(n);
                }
                2 => {
                    town.now += 1500;
                    all.iter().for_each(|n| town.run(*n));
                }
                _ if town.under_way.is_empty() => {}
                3 => drop(town.under_way.swap_remove(index.index(town.under_way.len()))),
                _ => {
                    let (to, message) = town.under_way.swap_remove(index.index(town.under_way.len()));
                    town.deliver(to, message);
                }
            }
        }
        town.start(&all);
        town.settle(&all);
        prop_assert_eq!(town.decided.len(), 1);
        prop_assert_eq!(town.done.len(), powers.len());
    }
}

/// S3 accepts: a seal of a bare quorum in which one node is far ahead, after the nodes that took it there are lost.
#[test]
fn nodes_reach_a_single_node_that_is_ahead() {
    let mut town = Town::new(&[1; 4]);
    town.nodes[0] = Rounds::restore(node(0), Memory { round: 9, ..Memory::default() });

    town.start(&[0, 1, 2]);
    town.settle(&[0, 1, 2]);
    assert_eq!((town.done.len(), town.decided.len()), (3, 1));
}

/// Node 0 of four, whose peers a test plays.
struct Voter {
    rounds: Rounds,
    electorate: Electorate,
}

impl Voter {
    /// A node that takes part from this state on. One node proposes in all rounds, and every seal is fresh.
    fn new(proposer: u8, memory: Memory) -> Voter {
        let turns = vec![(1, Some(node(proposer)))];
        let electorate = Electorate { turns, ..electorate(&[1; 4]) };

        let mut rounds = Rounds::restore(node(0), memory);
        rounds.judge(seal(1), Judgement::Fresh);
        rounds.judge(seal(2), Judgement::Fresh);
        rounds.start(0);
        Voter { rounds, electorate }
    }

    fn receive_proposal(&mut self, valid_round: Option<u32>, seal: Id) {
        let proposed = RoundProposal { round: self.rounds.round(), valid_round, seal };
        assert!(self.rounds.proposal(node(1), proposed, &self.electorate));
    }

    fn receive_votes(&mut self, voters: &[u8], vote: Vote) {
        for voter in voters {
            assert!(self.rounds.vote(node(*voter), vote));
        }
    }

    fn step(&mut self, now: u64) -> Vec<Action> {
        self.rounds.step(now, &self.electorate)
    }
}

fn prevote(round: u32, seal: Option<Id>) -> Vote {
    Vote { round, step: Step::Prevote, seal }
}

fn precommit(round: u32, seal: Option<Id>) -> Vote {
    Vote { round, step: Step::Precommit, seal }
}

/// S4 accepts: the seal of the lock, and another seal with a shown quorum of a later round.
/// S5 refuses: any other seal.
#[test]
fn only_a_later_shown_quorum_ends_a_lock() {
    let locked = seal(1);
    let other = seal(2);
    let actions = |proposed: Id, cited: Option<u32>, prevoters: &[u8]| {
        let mut voter = Voter::new(1, Memory { round: 3, locked: Some((1, locked)), valid: None });
        voter.receive_votes(prevoters, prevote(cited.unwrap_or_default(), Some(proposed)));
        voter.receive_proposal(cited, proposed);
        voter.step(0)
    };
    let prevotes = |seal| [Action::Vote(prevote(3, seal))];

    assert_eq!(actions(locked, None, &[]), prevotes(Some(locked)));
    assert_eq!(actions(other, None, &[]), prevotes(None));
    assert_eq!(actions(other, Some(0), &[1, 2, 3]), prevotes(None));
    assert_eq!(actions(other, Some(2), &[1, 2]), []);
    assert_eq!(actions(other, Some(2), &[1, 2, 3]), prevotes(Some(other)));
}

/// S3 accepts: a precommit, and with it a lock, by a quorum of prevotes.
/// S3 refuses: both by one prevote less.
#[test]
fn a_quorum_of_prevotes_locks() {
    let mut voter = Voter::new(1, Memory::default());
    voter.receive_proposal(None, seal(1));
    voter.receive_votes(&[1], prevote(0, Some(seal(1))));
    voter.receive_votes(&[2], prevote(0, None));
    assert_eq!(voter.step(0), [Action::Vote(prevote(0, Some(seal(1))))]);

    voter.receive_votes(&[3], prevote(0, Some(seal(1))));
    assert_eq!(voter.step(0), [Action::Vote(precommit(0, Some(seal(1))))]);
    assert_eq!(voter.rounds.memory().locked, Some((0, seal(1))));
}

/// S3 refuses: a precommit for a seal whose quorum is from an earlier round.
#[test]
fn split_prevotes_end_in_a_precommit_for_no_seal() {
    let mut voter = Voter::new(1, Memory { round: 1, locked: None, valid: Some((0, seal(1))) });
    voter.receive_proposal(Some(0), seal(1));
    voter.receive_votes(&[1], prevote(1, Some(seal(1))));
    voter.receive_votes(&[2], prevote(1, None));
    voter.step(0);

    assert_eq!(voter.step(60_000), [Action::Vote(precommit(1, None))]);
}

/// S5 refuses: a second prevote in a round that the node enters again.
#[test]
fn a_node_that_has_rested_prevotes_only_once() {
    let mut voter = Voter::new(1, Memory::default());
    assert_eq!(voter.step(60_000), [Action::Vote(prevote(0, None))]);

    voter.rounds.rest();
    voter.receive_proposal(None, seal(1));
    assert_eq!(voter.step(60_000), []);
    assert!(voter.rounds.is_open());
}

/// S3 accepts: the proposal of the round's proposer.
/// S3 refuses: the proposal of any other node, which must not take its place either.
#[test]
fn only_the_proposers_proposal_counts() {
    let mut voter = Voter::new(1, Memory::default());
    let uncalled = RoundProposal { round: 0, valid_round: None, seal: seal(2) };
    voter.rounds.proposal(node(2), uncalled, &voter.electorate);
    assert_eq!(voter.step(0), []);

    voter.receive_proposal(None, seal(1));
    assert_eq!(voter.step(0), [Action::Vote(prevote(0, Some(seal(1))))]);
}

/// S3 refuses: a new or a repeated proposal in the turn of another node.
#[test]
fn a_node_proposes_only_in_its_turn() {
    for proposer in [0, 1] {
        let voter = Voter::new(proposer, Memory::default());
        assert_eq!(voter.rounds.is_to_propose(&voter.electorate), proposer == 0);

        let valid = Some((0, seal(1)));
        let mut voter = Voter::new(proposer, Memory { round: 1, locked: None, valid });
        let proposes = voter.step(0).iter().any(|action| matches!(action, Action::Propose(_)));
        assert_eq!(proposes, proposer == 0);
    }
}

/// S3 refuses: to rest while a seal may be decided elsewhere, because the other nodes may need this node's votes for it.
#[test]
fn a_node_with_a_lock_or_a_valid_seal_does_not_rest() {
    let earlier = Some((0, seal(1)));
    for (locked, valid) in [(None, None), (earlier, None), (None, earlier)] {
        let mut voter = Voter::new(1, Memory { round: 1, locked, valid });
        voter.rounds.rest();

        let goes_on = locked.or(valid).is_some();
        assert_eq!(voter.step(60_000) == [Action::Vote(prevote(1, None))], goes_on);
        assert_eq!(voter.rounds.is_open(), goes_on);
    }
}

/// S3 accepts: a quorum of prevotes that is completed after its round, because another node may be locked by it.
#[test]
fn a_proposer_repeats_the_seal_of_a_late_quorum() {
    let mut voter = Voter::new(0, Memory { round: 1, ..Memory::default() });
    voter.receive_votes(&[1, 2, 3], prevote(0, Some(seal(1))));

    let again = RoundProposal { round: 1, valid_round: Some(0), seal: seal(1) };
    assert_eq!(voter.step(0).first(), Some(&Action::Propose(again)));
}

/// S3 refuses: a new seal from a proposer that knows of a quorum.
#[test]
fn a_proposer_with_a_valid_seal_makes_no_new_one() {
    for valid in [None, Some((0, seal(1)))] {
        let voter = Voter::new(0, Memory { round: 1, locked: None, valid });
        assert_eq!(voter.rounds.is_to_propose(&voter.electorate), valid.is_none());
    }
}

/// S3 accepts: a quorum of precommits that is completed after its round.
#[test]
fn late_precommits_decide_a_seal() {
    let mut voter = Voter::new(1, Memory { round: 2, ..Memory::default() });
    voter.receive_votes(&[1, 2, 3], precommit(0, Some(seal(1))));

    assert_eq!(voter.step(0), [Action::Decide { round: 0, seal: seal(1) }]);
}

/// S3 accepts: the round of nodes with T - q + 1, from any distance.
#[test]
fn a_node_follows_enough_nodes_to_their_round() {
    let mut voter = Voter::new(1, Memory::default());
    for (peer, round) in [(1, 0), (2, 9)] {
        voter.receive_votes(&[peer], prevote(9, Some(seal(1))));
        voter.step(0);
        assert_eq!(voter.rounds.round(), round);
    }
}

/// S5: a precommit that a peer has shown binds the node as if it had never forgotten it.
#[test]
fn a_recalled_precommit_locks() {
    let mut voter = Voter::new(1, Memory { round: 1, ..Memory::default() });
    voter.rounds.recall(precommit(0, Some(seal(1))));
    voter.receive_proposal(None, seal(2));

    assert_eq!(voter.step(0), [Action::Vote(prevote(1, None))]);
}
