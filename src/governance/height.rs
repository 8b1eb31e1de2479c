//! One node's part in deciding the next seal of a page (S2 to S5).
//!
//! [`OpenHeight`] joins the [`Rounds`] with the page: it makes and judges proposals, signs and checks messages, and
//! builds the certificate. Callers pass the clocks. What it returns may be sent only once [`OpenHeight::journal`] is
//! stored. The module `exchange` receives the messages of peers, and selects the messages to send to them.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    fmt,
};

use serde::{Deserialize, Serialize};

pub mod carried;
mod exchange;
mod lacking;
mod replacement;

use djdns_base::key::{RawKey, SecretKey};
use djdns_page::{codec, codec::CodecRefusal, entry::Rdata};

use super::{
    lent_seats::SingleNodeRisk,
    rounds::{
        Action, Electorate, Judgement, Memory, Rounds, Vote,
        messages::{SignedProposal, SignedVote, Value},
        objections::{Objections, SignedObjection},
        place::PageHeight,
        progress::RoundProgress,
        waiting::OnlineNodes,
    },
    seal::{SealRecord, Step},
    seal_date::OperationAgeSource,
    sealing::{Lookup, SealProposal, SealRefusal, Unready},
    *,
};

/// The time of a step, by both clocks.
#[derive(Clone, Copy, Debug)]
pub struct Clocks {
    /// Seconds since 1970 (UTC).
    pub unix: u64,
    /// Milliseconds of a monotonic clock.
    pub ticks: u64,
}

/// A seal that may be decided.
#[derive(Clone)]
struct SealCandidate {
    value: Value,
    /// The page under this seal, once the seal has been replayed.
    proposal: Option<SealProposal>,
    /// Whether it was judged since the page last changed.
    is_judged: bool,
}

/// The result of a step.
#[derive(Default)]
pub struct StepResult {
    /// Whether there is a new message to send.
    pub has_spoken: bool,
    /// The next seal of the page, with its certificate.
    pub decided: Option<(SealRecord, SealProposal)>,
}

/// The consensus on the seal above the newest one.
#[derive(Clone)]
pub struct OpenHeight {
    place: PageHeight,
    electorate: Electorate,
    rounds: Rounds,
    votes: BTreeMap<(u32, u8, RawKey, Id), SignedVote>,
    proposals: BTreeMap<u32, SignedProposal>,
    objections: Objections,
    candidates: BTreeMap<Id, SealCandidate>,
    lacking: lacking::MissingStatementQueue,
    /// Statements that a candidate lists and that do not count here: the page does not keep these.
    listed: HashMap<Id, Statement>,
    /// Nodes with two different votes in one step. This one is among them if another node has its key.
    contradicting: BTreeSet<RawKey>,
    /// The number of messages and proposed seals that were new here.
    version: u64,
    /// Set by [`OpenHeight::note_waited`].
    has_waited: bool,
    /// Set by [`OpenHeight::note_recalled`].
    has_recalled: bool,
    /// Set by [`OpenHeight::set_syncing`].
    is_syncing: bool,
    /// Whether a proposal or a prevote of this node waits for the end of the sync.
    awaits_sync: bool,
    /// Other nodes that have sent all their messages since this node started.
    answered: BTreeSet<RawKey>,
    /// Set by [`OpenHeight::update_replacement`].
    replacement: Option<replacement::NodeReplacementState>,
    /// The power that the newest seal gives this node. Only a restored node adds it up.
    sealed_power: Option<u64>,
    /// The marks of the messages that each peer has.
    known_by: BTreeMap<PublicKey, BTreeSet<u64>>,
}

/// A seal that is being decided, as the exchange with peers sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpenRounds {
    /// When timers are due, in ticks; the largest number: never.
    pub wake_at: u64,
    /// The newest seal of the page.
    pub previous: Id,
    /// Changes with every message that is new here. Each height counts from 0.
    pub version: u64,
}

/// The messages that a peer is missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum News {
    None,
    /// Messages of other nodes, which it may get from them.
    OfOthers,
    /// Messages of this node, for a peer that decides.
    Own,
}

/// The stored state of an open height.
#[derive(Serialize, Deserialize)]
struct HeightJournal {
    place: PageHeight,
    round: u32,
    /// None or one.
    locked: Vec<(u32, Id)>,
    valid: Vec<(u32, Id)>,
    /// Its own votes, and the votes that made the valid seal valid.
    votes: Vec<SignedVote>,
    /// The locked and the valid seal, with listed statements that the page does not keep.
    values: Vec<Value>,
    statements: Vec<Rdata>,
}

impl OpenHeight {
    /// The height above the newest seal of a page, of which this node knows nothing yet.
    pub fn new(page: &Governance, node: &PublicKey) -> OpenHeight {
        let mut rounds = Rounds::new(node.raw());
        rounds.set_moved_seats(page.moved_seats());

        OpenHeight {
            place: next_page_height(page),
            electorate: page.electorate(),
            rounds,
            votes: BTreeMap::new(),
            proposals: BTreeMap::new(),
            objections: Objections::default(),
            candidates: BTreeMap::new(),
            lacking: lacking::MissingStatementQueue::default(),
            listed: HashMap::new(),
            contradicting: BTreeSet::new(),
            has_waited: false,
            has_recalled: false,
            is_syncing: false,
            awaits_sync: false,
            version: 0,
            answered: BTreeSet::new(),
            replacement: None,
            sealed_power: None,
            known_by: BTreeMap::new(),
        }
    }

    /// The same height after a restart. `None`: the journal is about another height.
    ///
    /// # Errors
    /// [`CodecRefusal`]: it is damaged.
    pub fn restore(
        page: &Governance,
        node: &PublicKey,
        journal: &[u8],
    ) -> Result<Option<OpenHeight>, CodecRefusal> {
        let stored: HeightJournal = codec::decode(journal, usize::MAX)?;
        let mut open = OpenHeight::new(page, node);
        if stored.place != open.place {
            return Ok(None);
        }

        let locked = stored.locked.first().copied();
        let valid = stored.valid.first().copied();
        open.rounds = Rounds::restore(node.raw(), Memory { round: stored.round, locked, valid });
        open.rounds.set_moved_seats(page.moved_seats());

        for statement in stored.statements {
            if let Ok(statement) = Statement::reopen(&statement.0) {
                open.listed.insert(statement.id(), statement);
            }
        }
        for value in stored.values {
            open.add_candidate(value);
        }
        for vote in stored.votes {
            open.record_vote(vote);
        }
        Ok(Some(open))
    }

    /// The height that a journal is about.
    pub fn read_journal_height(journal: &[u8]) -> Option<u64> {
        codec::decode::<HeightJournal>(journal, usize::MAX).ok().map(|stored| stored.place.height)
    }

    /// The bytes to store before anything is sent.
    pub fn journal(&self) -> Vec<u8> {
        let Memory { round, locked, valid } = self.rounds.memory();
        let me = self.rounds.me();

        let proves_valid = |vote: &SignedVote| {
            vote.step == Step::Prevote as u8 && valid == Some((vote.round, vote.seal))
        };
        let votes = self.votes.values().filter(|vote| vote.node == me || proves_valid(vote));

        let kept: Vec<Id> = self.rounds.kept().collect();
        let values: Vec<Value> = self
            .candidates
            .iter()
            .filter(|(id, _)| kept.contains(id))
            .map(|(_, candidate)| candidate.value.clone())
            .collect();
        let statements = values
            .iter()
            .flat_map(|value| value.contents.ids())
            .filter_map(|id| self.listed.get(id))
            .map(|statement| Rdata(statement.bytes().into()))
            .collect();
        codec::encode(&HeightJournal {
            place: self.place,
            round,
            locked: locked.into_iter().collect(),
            valid: valid.into_iter().collect(),
            votes: votes.cloned().collect(),
            values,
            statements,
        })
    }

    /// Whether this is about the seal above the newest one of the page.
    pub fn is_above(&self, page: &Governance) -> bool {
        self.place == next_page_height(page)
    }

    /// Whether a seal is being decided.
    pub fn is_open(&self) -> bool {
        self.rounds.is_open()
    }

    /// The nodes that decide.
    pub fn electorate(&self) -> &Electorate {
        &self.electorate
    }

    /// The state that the exchange with peers needs. `None` if no seal is being decided.
    pub fn open_rounds(&self) -> Option<OpenRounds> {
        // A silent node has to ask its peers before it can join a height that other nodes have opened.
        let is_open = self.is_open() || (self.is_barred_from_voting() && !self.votes.is_empty());
        if is_open { Some(self.peer_exchange_state()) } else { None }
    }

    /// The state that the exchange with peers needs, even if this node only passes messages on.
    pub fn peer_exchange_state(&self) -> OpenRounds {
        // A node that may not vote has no timer, and waits only for messages.
        let wake_at =
            self.rounds.wake_at().filter(|_| !self.is_barred_from_voting()).unwrap_or(u64::MAX);
        OpenRounds { wake_at, previous: self.place.previous, version: self.version }
    }

    /// Whether this node has a seat, and may not vote.
    fn is_barred_from_voting(&self) -> bool {
        self.has_seat() && (self.may_fork() || !self.may_vote() || self.lacks_witnesses())
    }

    /// The power of the seats that vote through this node.
    pub fn own_power(&self) -> u64 {
        self.electorate.power.get(&self.rounds.me()).copied().unwrap_or_default()
    }

    fn has_seat(&self) -> bool {
        self.electorate.power.contains_key(&self.rounds.me())
    }

    /// Notes who is online, and the seal time in seconds since 1970 (UTC).
    pub fn record_online_nodes(&mut self, online: &OnlineNodes, unix: u64) {
        self.rounds.record_online_nodes(online, unix, &self.electorate);
    }

    /// Whether the nodes that are online hold a quorum.
    pub fn has_quorum_online(&self) -> bool {
        self.rounds.has_quorum_online(&self.electorate)
    }

    /// Whether this node votes, and waits for days because it knows of no quorum online.
    pub fn is_stalled(&self) -> bool {
        self.has_seat() && !self.is_barred_from_voting() && self.rounds.is_stalled(&self.electorate)
    }

    /// The progress of the current round.
    pub fn progress(&self) -> RoundProgress {
        self.rounds.progress(&self.electorate)
    }

    /// Notes that the page has changed: seats may vote through other nodes, and proposals may be judged differently.
    pub fn page_changed(&mut self, page: &Governance) {
        let before = std::mem::replace(&mut self.electorate, page.electorate());
        self.rounds.set_moved_seats(page.moved_seats());
        let me = self.rounds.me();
        if !before.power.contains_key(&me) && self.electorate.power.contains_key(&me) {
            self.rounds.take_seat();
        }

        // Votes of nodes that had no seat were not kept, and are requested again.
        if before != self.electorate {
            self.version += 1;
        }
        self.rounds.reset_seal_freshness();
        self.reset_judgements();
    }

    /// Notes whether a peer has open statements that are not here yet. They may take back the votes for a change, so this
    /// node meanwhile proposes no new seal, and finds no seal fresh (S4).
    pub fn set_syncing(&mut self, is_syncing: bool) {
        self.is_syncing = is_syncing;
        if !is_syncing && std::mem::take(&mut self.awaits_sync) {
            self.reset_judgements();
        }
    }

    /// Whether this node would have proposed or prevoted, but for [`OpenHeight::set_syncing`].
    pub fn awaits_sync(&self) -> bool {
        self.awaits_sync
    }

    /// Makes the next step judge the candidates again.
    fn reset_judgements(&mut self) {
        for candidate in self.candidates.values_mut() {
            candidate.is_judged = false;
        }
    }

    /// Keeps a statement if a proposed seal lists it and has not been replayed yet. Returns whether it is kept.
    pub fn take_listed(&mut self, statement: &Statement) -> bool {
        let id = statement.id();
        let is_listed = self.candidates.values().any(|candidate| {
            candidate.proposal.is_none() && candidate.value.contents.lists_statement(&id)
        });

        if is_listed {
            self.listed.insert(id, statement.clone());
            self.reset_judgements();
        }
        is_listed
    }

    /// A listed statement that the page does not keep.
    pub fn listed(&self, id: &Id) -> Option<&Statement> {
        self.listed.get(id)
    }

    /// Whether two votes of this node's key contradict each other: the node has forgotten a vote, or another node has its key.
    pub(crate) fn is_doubled(&self) -> bool {
        self.contradicting.contains(&self.rounds.me())
    }

    /// Whether this node's key has voted twice, and has the power to complete two seals of one height. A weaker node keeps voting,
    /// because the page may need it, and its seats already count as faulty (S2).
    pub fn may_fork(&self) -> bool {
        let Electorate { quorum, total, .. } = self.electorate;
        self.is_doubled()
            && SingleNodeRisk::for_power(self.own_power(), quorum, total)
                >= Some(SingleNodeRisk::Fork)
    }

    /// Other nodes that voted for two seals in one step, which no honest node does (S2).
    pub fn contradicting(&self) -> impl Iterator<Item = PublicKey> {
        let others = self.contradicting.iter().filter(|node| **node != self.rounds.me());
        others.filter_map(|node| PublicKey::admit(*node).ok())
    }

    /// The nodes that voted in the newest step that any vote is for.
    pub fn newest_voters(&self) -> BTreeSet<RawKey> {
        let newest = self.votes.keys().next_back().map(|(round, step, ..)| (*round, *step));
        let votes = self.votes.keys().filter(|(round, step, ..)| Some((*round, *step)) == newest);
        votes.map(|(_, _, node, _)| *node).collect()
    }

    /// Notes that the answer of one peer is enough, since the journal is not expected to be outdated (S5).
    pub fn note_waited(&mut self) {
        self.has_waited = true;
    }

    /// Notes that the node was allowed to vote at an earlier height, since it started.
    pub fn note_recalled(&mut self) {
        self.has_recalled = true;
    }

    /// Notes that these nodes answered about this height before a restart.
    pub fn record_responding_nodes(&mut self, nodes: impl Iterator<Item = RawKey>) {
        self.answered.extend(nodes);
    }

    /// Whether any peer has shown all votes that it has.
    pub fn has_peer_responses(&self) -> bool {
        !self.answered.is_empty()
    }

    /// The nodes with a seat that have shown all votes that they have.
    pub fn responding_voters(&self) -> impl Iterator<Item = RawKey> {
        self.answered.iter().copied().filter(|node| self.electorate.power.contains_key(node))
    }

    /// Whether enough peers have shown which votes of this node's key they have: one peer after
    /// [`OpenHeight::note_waited`], otherwise nodes that hold a quorum together with this node. Until then, a node that
    /// was restored from a backup might contradict itself (S5).
    pub fn may_vote(&self) -> bool {
        if self.has_recalled || (self.has_waited && !self.answered.is_empty()) {
            return true;
        }
        let me = self.rounds.me();
        let known = self.answered.iter().filter(|node| **node != me).chain([&me]);
        let power: u64 = known.filter_map(|node| self.electorate.power.get(node)).sum();
        power >= self.electorate.quorum
    }

    /// Records a vote whose signature was checked. Returns whether it is new and needed.
    fn record_vote(&mut self, signed: SignedVote) -> bool {
        let Some(vote) = signed.vote() else { return false };

        let slot = (signed.round, signed.step, signed.node);
        let contradicts = self.votes.keys().any(|(round, step, node, seal)| {
            (*round, *step, *node) == slot && *seal != signed.seal
        });
        if contradicts {
            self.contradicting.insert(signed.node);
        }

        if signed.node == self.rounds.me() {
            self.rounds.recall(vote);
        } else if !self.rounds.vote(signed.node, vote) {
            return false;
        }

        // Like `Rounds`, keep only each node's newest round among the rounds above the current round.
        let current = self.rounds.round();
        if signed.round > current {
            self.votes.retain(|(round, _, node, _), _| {
                *node != signed.node || *round <= current || *round == signed.round
            });
        }

        self.votes.insert((signed.round, signed.step, signed.node, signed.seal), signed);
        true
    }

    /// Adds a proposed seal with its contents, if it may follow the newest seal. Returns whether it is new and a signed
    /// message names it.
    fn add_candidate(&mut self, value: Value) -> bool {
        let Value { seal, contents } = &value;
        let id = seal.id();

        let place = PageHeight { page: seal.page, height: seal.height, previous: seal.previous };
        if place != self.place || seal.contents != contents.root() {
            return false;
        }

        let is_named = self.proposals.values().any(|proposal| proposal.seal == id)
            || self.votes.values().any(|vote| vote.seal == id);
        let has_capacity = is_named || self.candidates.len() < CANDIDATES_MAX;
        if !has_capacity || self.candidates.contains_key(&id) {
            return false;
        }

        self.candidates.insert(id, SealCandidate { value, proposal: None, is_judged: false });
        is_named
    }

    /// Starts the rounds, because this node's own state and clock call for a seal.
    pub fn start(&mut self, ticks: u64) {
        self.rounds.start(ticks);
    }

    /// Pauses the rounds, because this node's own state has nothing left to seal.
    pub fn rest(&mut self) {
        self.rounds.rest();
    }

    /// Does everything that this node can do now. `may_propose` can refuse a seal that this node would propose.
    pub fn step(
        &mut self,
        page: &Governance,
        node: &SecretKey,
        clocks: Clocks,
        find: Lookup,
        may_propose: &mut dyn FnMut(&SealProposal) -> bool,
    ) -> StepResult {
        if page.page().roster().len() > LARGE_PAGE_MEMBERS {
            self.rounds.set_open_statement_count(page.count_presences_and_ballots());
        }

        let mut stepped = StepResult::default();
        let mut is_refused = false;
        loop {
            self.judge_candidates(page, clocks.unix, find);

            if self.is_syncing && self.rounds.is_to_propose(&self.electorate) {
                self.awaits_sync = true;
                is_refused = true;
            }
            if !is_refused && self.rounds.is_to_propose(&self.electorate) {
                let left_out = self.objections.upheld(&self.electorate);
                match page.propose_seal_excluding(&left_out, clocks.unix, !self.has_quorum_online())
                {
                    Ok(proposal) if may_propose(&proposal) => self.propose_seal(proposal, node),
                    _ => is_refused = true,
                }
            }
            let round = self.rounds.round();
            let actions = self.rounds.step(clocks.ticks, &self.electorate);

            // The proposal of a new round has to be judged, and peers may have votes that were not needed before.
            let is_new_round = self.rounds.round() != round;
            if is_new_round {
                self.version += 1;
            }
            let is_done = actions.is_empty()
                && !is_new_round
                && (is_refused || !self.rounds.is_to_propose(&self.electorate));

            for action in actions {
                match action {
                    Action::Vote(vote) => {
                        self.cast_vote(&vote, node, &mut stepped);
                        if (vote.step, vote.seal) == (Step::Prevote, None) {
                            self.raise_objections(page, vote.round, node, find);
                        }
                    }
                    Action::Propose(proposed) => {
                        let signed = SignedProposal::sign(&self.place, &proposed, node);
                        self.proposals.insert(proposed.round, signed);
                        stepped.has_spoken = true;
                    }
                    Action::Decide { round, seal } => {
                        stepped.decided = self.build_decided_seal(page, round, &seal);
                        return stepped;
                    }
                }
            }

            if is_done {
                self.prune();
                return stepped;
            }
        }
    }

    fn cast_vote(&mut self, vote: &Vote, node: &SecretKey, stepped: &mut StepResult) {
        let signed = SignedVote::sign(&self.place, vote, node);
        self.votes.insert((signed.round, signed.step, signed.node, signed.seal), signed);
        stepped.has_spoken = true;
        self.version += 1;
    }

    /// Objects to the registers that a proposed seal changes differently than this node would (S4).
    fn raise_objections(&mut self, page: &Governance, round: u32, node: &SecretKey, find: Lookup) {
        let Some(proposed) = self.proposals.get(&round) else { return };
        let candidate = self.candidates.get(&proposed.seal);
        let Some(SealCandidate { value, proposal: Some(_), .. }) = candidate else { return };
        let find = |id: &Id| self.listed.get(id).cloned().or_else(|| find(id));
        let differing = page.find_disputed_registers(&value.contents, &find);
        if !differing.is_empty() {
            self.objections.record(SignedObjection::sign(&self.place, round, &differing, node));
        }
    }

    fn propose_seal(&mut self, proposal: SealProposal, node: &SecretKey) {
        let value = Value { seal: proposal.seal.clone(), contents: proposal.contents.clone() };
        let id = value.seal.id();

        let proposed = self.rounds.propose(id);
        self.proposals.insert(proposed.round, SignedProposal::sign(&self.place, &proposed, node));
        self.version += 1;

        let candidate = SealCandidate { value, proposal: Some(proposal), is_judged: true };
        self.candidates.insert(id, candidate);
    }

    /// Judges the seals that the rounds are waiting for.
    fn judge_candidates(&mut self, page: &Governance, clock: u64, find: Lookup) {
        for (id, candidate) in &self.candidates {
            self.rounds.set_dated_ahead(*id, page.is_dated_ahead(&candidate.value.seal, clock));
        }

        for id in self.rounds.wanted(&self.electorate) {
            let Some(candidate) = self.candidates.get_mut(&id) else { continue };
            if candidate.is_judged {
                continue;
            }
            candidate.is_judged = true;

            let listed = &self.listed;
            let find = |id: &Id| listed.get(id).cloned().or_else(|| find(id));
            let Some(mut judgement) = candidate.judge(page, clock, &find) else {
                self.lacking.on_replay_failure();
                continue;
            };

            if self.is_syncing && judgement == Judgement::Fresh {
                self.awaits_sync = true;
                judgement = Judgement::Replays;
            }
            self.rounds.judge(id, judgement);
        }
    }

    fn build_decided_seal(
        &self,
        page: &Governance,
        round: u32,
        seal: &Id,
    ) -> Option<(SealRecord, SealProposal)> {
        let proposal = self.candidates.get(seal)?.proposal.clone()?;

        let signers = page.speakers().filter_map(|speaker| {
            let slot = (round, Step::Precommit as u8, speaker.node.raw(), *seal);
            Some((speaker, self.votes.get(&slot)?.signature))
        });
        let certificate = page.build_certificate(&proposal.contents, round, signers.collect());
        Some((proposal.certified(certificate), proposal))
    }

    /// Drops the messages, candidates and statements that the rounds no longer need.
    fn prune(&mut self) {
        let rounds = &self.rounds;
        self.votes.retain(|(round, ..), _| rounds.keeps(*round));
        self.proposals.retain(|round, _| *round >= rounds.round());

        let proposed = self.proposals.values().map(|proposal| proposal.seal);
        let voted = self.votes.values().map(|vote| vote.seal);
        let named: OrdSet<Id> = proposed.chain(voted).chain(rounds.kept()).collect();
        let before = self.candidates.len();
        self.candidates.retain(|id, _| named.contains(id));

        if self.candidates.len() < before && !self.listed.is_empty() {
            let ids: BTreeSet<&Id> = self
                .candidates
                .values()
                .flat_map(|candidate| candidate.value.contents.ids())
                .collect();
            self.listed.retain(|id, _| ids.contains(id));
        }
    }
}

/// For the log: the round, its step, the power that has signed, and the nodes that are awaited.
impl fmt::Display for OpenHeight {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "height {}, ", self.place.height)?;
        self.rounds.format_round_state(f, &self.electorate)
    }
}

/// Proposed seals that are remembered without any vote or proposal that names them (choice).
const CANDIDATES_MAX: usize = 8;

fn next_page_height(page: &Governance) -> PageHeight {
    let head = page.page().head();
    PageHeight { page: page.page().id(), height: head.height + 1, previous: head.seal }
}

impl SealCandidate {
    /// This node's judgement of the seal. `None` if listed statements are missing.
    fn judge(&mut self, page: &Governance, clock: u64, find: Lookup) -> Option<Judgement> {
        let Value { seal, contents } = &self.value;

        // The replay depends only on the sealed page, so it runs once.
        let proposal = match &mut self.proposal {
            Some(proposal) => proposal,
            unset => match page.judge(seal, contents, find, None) {
                Ok(proposal) => unset.insert(proposal),
                Err(SealRefusal::Missing(_)) => return None,
                Err(_) => return Some(Judgement::Invalid),
            },
        };

        let is_fresh = page.check_seal_due(seal, contents, clock).is_ok()
            && page.check_proposal_against_clock(proposal, clock).is_ok();
        Some(if is_fresh { Judgement::Fresh } else { Judgement::Replays })
    }
}

impl Governance {
    /// Whether a proposed seal has a reason, and comes no earlier than the page's interval allows (S6).
    fn check_seal_due(
        &self,
        seal: &seal::Seal,
        contents: &seal::Contents,
        clock: u64,
    ) -> Result<(), Unready> {
        let head = self.page.head();
        let due = head.time.saturating_add(self.page.parameters().seal_interval.into());
        // A clock behind the newest seal cannot measure an interval.
        let is_early = seal.time < due && self.check_clock(clock).is_ok();

        let ends = self.ends.get_min().is_some_and(|(until, _)| *until <= seal.time);
        let expires = self.proposals_expiring_at(seal.time).next().is_some()
            && !self.would_expire_recent(seal.time, clock, OperationAgeSource::Ballots);

        if contents.is_empty() && !ends && !expires {
            return Err(Unready::Nothing);
        }
        if is_early {
            return Err(Unready::TooEarly(due));
        }
        Ok(())
    }
}
