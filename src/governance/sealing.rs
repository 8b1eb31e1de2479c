//! Proposes, checks and applies seals (S1, S4, S6).
//!
//! The consensus engine decides which node proposes when, and when a proposal is committed. It asks
//! here for a proposal, has the proposals of other nodes checked, and hands in the committed seal.
//! A page that one host seals alone (S7) takes the same way in one step. Callers pass the time.

use std::{
    cell::LazyCell,
    collections::{BTreeSet, HashMap},
};

use djdns_base::{time::date, util::sort::CompactSort};
use djdns_page::Changes;

use super::{
    covered::BatchCoverage,
    operation::{Change, Register},
    seal::{Certificate, CertificateRefusal, Contents, Seal, SealRecord, presence_node},
    seal_date::OperationAgeSource,
    *,
};

/// A seal that could be made, and the page under it.
#[derive(Clone)]
pub struct SealProposal {
    pub seal: Seal,
    pub contents: Contents,
    page: Page,
    /// As in [`ReplayOutcome`].
    needless: Option<Id>,
}

/// The result of replaying a seal's list of statements.
struct ReplayOutcome {
    page: Page,
    /// A listed ballot or batch that counts on no listed operation.
    needless: Option<Id>,
}

/// Why nothing is proposed (S6).
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unready {
    #[error("there is nothing to seal")]
    Nothing,
    #[error("the next seal is due at {0}")]
    TooEarly(u64),
    #[error(
        "this machine's clock says {}, but the newest seal is dated {}\nThe clock or the seal's date is wrong",
        date(*clock), date(*newest)
    )]
    ClockBehind { clock: u64, newest: u64 },
}

/// Why a seal is refused, or a node does not vote for a proposal.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SealRefusal {
    #[error("the seal is for page {0}, not this one")]
    OtherPage(Id),
    #[error("the seal has height {found}, but the next height is {next}")]
    Height { found: u64, next: u64 },
    #[error("the seal follows seal {found}, but this node's newest seal is {newest}")]
    Previous { found: Id, newest: Id },
    #[error("the seal's list of statements does not match the hash in the seal")]
    Contents,
    #[error("the seal's list of statements is not sorted by kind and id, or has duplicates")]
    NotSorted,
    #[error("statement {0}, which the seal lists, is not here")]
    Missing(Id),
    #[error("statement {0}, which the seal lists, is refused: {1}")]
    Statement(Id, Refusal),
    #[error("the ballots that the seal lists do not make operation {0} eligible for sealing")]
    NotEligible(Id),
    #[error("the seal lists its operations in the wrong order")]
    Order,
    #[error("the seal's statements have {0} bytes. The limit is {SEAL_STATEMENTS_BYTES_MAX}")]
    TooLarge(usize),
    #[error(
        "the seal's changes give the page state root (hash) {found}, but the seal wrongly names {named}"
    )]
    StateRoot { named: Id, found: Id },
    #[error("the seal's time {time} is not after {previous}, the time of the previous seal")]
    NotAfter { time: u64, previous: u64 },
    #[error("the seal's time {time} is too far ahead of this machine's clock, {clock}")]
    Ahead { time: u64, clock: u64 },
    #[error("the seal's change of {0} conflicts with the ballots known to this node")]
    Register(String),
    #[error("invalid certificate: {0}")]
    Certificate(#[from] CertificateRefusal),
}

/// Whether a seal's time is so far ahead of `clock` that its page may be renewed (S6).
pub fn is_far_ahead(time: u64, clock: u64) -> bool {
    time.saturating_sub(clock) > SEAL_CLOCK_GAP_MAX.as_secs()
}

/// Finds a statement by its id.
pub type Lookup<'a> = &'a dyn Fn(&Id) -> Option<Statement>;

impl Governance {
    /// The next seal, as this node would make it at `clock`.
    ///
    /// # Errors
    /// [`Unready`].
    pub fn propose(&self, clock: u64) -> Result<SealProposal, Unready> {
        self.propose_seal_excluding(&[], clock, false)
    }

    /// The same, without the registers of these [names](Register::name), unless nothing else is to be sealed.
    /// `is_slow`: no quorum is online.
    pub(crate) fn propose_seal_excluding(
        &self,
        left_out: &[Id],
        clock: u64,
        is_slow: bool,
    ) -> Result<SealProposal, Unready> {
        self.check_ready(clock)?;

        // The interval ends before the earliest date if the newest seal is dated ahead. Voters judge the interval by the dates.
        let is_measured = self.check_clock(clock).is_ok();
        let date = if is_measured { clock.max(self.earliest_next_seal_date()) } else { clock };
        self.propose_seal_now(left_out, date, is_slow)
    }

    /// [`Governance::propose_seal_excluding`], whether `seal_interval` has passed or not.
    pub(super) fn propose_seal_now(
        &self,
        left_out: &[Id],
        clock: u64,
        is_slow: bool,
    ) -> Result<SealProposal, Unready> {
        let head = self.page.head();
        let left = self.registers.keys().filter(|register| left_out.contains(&register.name()));
        let left: OrdSet<Register> = match left_out {
            [] => OrdSet::new(),
            _ => left.cloned().collect(),
        };
        let chosen = self.choose_seal_contents(left.clone()).or_else(|why| match left.is_empty() {
            true => Err(why),
            false => self.choose_seal_contents(OrdSet::new()),
        });
        let (contents, ReplayOutcome { page, needless }) = chosen?;
        let seal = Seal {
            page: self.page.id(),
            height: head.height + 1,
            previous: head.seal,
            time: self.choose_seal_date(&contents, clock, is_slow),
            state_root: page.state_root(),
            contents: contents.root(),
        };
        Ok(SealProposal { seal, contents, page, needless })
    }

    /// Whether the next seal is due at `clock`.
    ///
    /// # Errors
    /// [`Unready`].
    pub fn check_ready(&self, clock: u64) -> Result<(), Unready> {
        let due = self.seal_interval_end();
        if !self.has_something_to_seal(clock) {
            return Err(Unready::Nothing);
        }
        // A clock behind the newest seal cannot measure an interval. The seal's time then advances
        // by one second, which every node accepts (S4), so that one wrong clock does not end a
        // page.
        if clock < due && self.check_clock(clock).is_ok() {
            return Err(Unready::TooEarly(due));
        }
        Ok(())
    }

    /// Whether a seal made at `clock` would end an absence, or an operation by its age, that it
    /// does not apply.
    pub fn would_end(&self, proposal: &SealProposal, clock: u64) -> bool {
        let is_applied = |id: &Id| proposal.contents.operations.contains(id);
        let is_spared = |expiring: &(u64, Id)| {
            !history::has_expired(expiring.0, proposal.seal.time)
                && self.is_recently_proposed(expiring, clock, OperationAgeSource::Arrival)
        };
        let mut old = self.proposals_expiring_at(clock).filter(|expiring| !is_spared(expiring));
        self.ends.get_min().is_some_and(|(until, _)| *until <= clock)
            || old.any(|(_, id)| !is_applied(id) && self.operations.contains_key(id))
    }

    /// Whether this clock can be right: it is at most ten minutes behind the newest seal (S4).
    ///
    /// # Errors
    /// [`Unready::ClockBehind`].
    pub fn check_clock(&self, clock: u64) -> Result<(), Unready> {
        let newest = self.page.head().time;
        if clock.saturating_add(SEAL_AHEAD.as_secs()) < newest {
            return Err(Unready::ClockBehind { clock, newest });
        }
        Ok(())
    }

    /// The statements that the next seal applies, and the page after it. When an operation has more
    /// ballots than fit, the chosen ones may not be enough to replay it: its register is left for a
    /// later seal.
    fn choose_seal_contents(
        &self,
        mut left: OrdSet<Register>,
    ) -> Result<(Contents, ReplayOutcome), Unready> {
        let said = self.said();
        loop {
            let contents = self.select_seal_contents(&left);
            match self.replay_seal_contents(&contents, &|id| said.get(id).cloned()) {
                Ok(_) if contents.is_empty() && !left.is_empty() => return Err(Unready::Nothing),
                Ok(replayed) => return Ok((contents, replayed)),
                Err(SealRefusal::NotEligible(id) | SealRefusal::Statement(id, _)) => {
                    let register = self.operations.get(&id).map(Proposal::register);
                    if register.is_none_or(|register| left.insert(register).is_some()) {
                        return Err(Unready::Nothing);
                    }
                }
                // Statements chosen by the same rules replay; if they did not, nothing would be
                // sealed.
                Err(_) => return Err(Unready::Nothing),
            }
        }
    }

    /// Whether a seal made at `clock` would change anything: statements to apply, or a window that
    /// closes (S6).
    fn has_something_to_seal(&self, clock: u64) -> bool {
        self.proposals_expiring_at(clock).next().is_some()
            && !self.would_expire_recent(clock, clock, OperationAgeSource::Arrival)
            || self.has_changes_to_seal(clock)
    }

    /// Whether a seal made at `clock` would do more than expire operations.
    pub fn has_changes_to_seal(&self, clock: u64) -> bool {
        self.ends.get_min().is_some_and(|(until, _)| *until <= clock)
            || !self.presences.is_empty()
            || self.registers.keys().any(|register| !self.find_sealable_chain(register).is_empty())
    }

    /// Since when a change has been ready for a seal, by the dates of its signers. `None` if nothing is ready.
    pub fn unsealed_since(&self) -> Option<u64> {
        let presences = self.presences.values().filter_map(Statement::as_presence);
        let mut sequences: Vec<u64> = presences.map(|presence| presence.sequence).collect();

        for id in self.registers.keys().flat_map(|register| self.find_sealable_chain(register)) {
            let Some(proposal) = self.operations.get(&id) else { continue };
            let ballots = proposal.cast.values().filter_map(|cast| cast.ballot.as_ballot());
            sequences.extend(ballots.map(|ballot| ballot.sequence).max());
        }

        // No change has waited for this seal since before the previous seal.
        sequences.into_iter().min().map(|sequence| self.page.head().time.max(sequence / 1000))
    }

    /// Checks another node's proposal. With a `clock` the proposal is new: its time, and the
    /// operations that it applies to each register, must be those that this node would choose.
    /// Without one it already had a quorum of prevotes, and only replay and eligibility count:
    /// these never change (S4).
    ///
    /// # Errors
    /// The first [`SealRefusal`] found.
    pub fn judge(
        &self,
        seal: &Seal,
        contents: &Contents,
        find: Lookup,
        clock: Option<u64>,
    ) -> Result<SealProposal, SealRefusal> {
        self.check_seal_is_next(seal)?;
        if seal.contents != contents.root() {
            return Err(SealRefusal::Contents);
        }
        let ReplayOutcome { page, needless } = self.replay_seal_contents(contents, find)?;
        let named = seal.state_root;
        let found = page.state_root();
        if named != found {
            return Err(SealRefusal::StateRoot { named, found });
        }

        let proposal =
            SealProposal { seal: seal.clone(), contents: contents.clone(), page, needless };
        if let Some(clock) = clock {
            self.check_proposal_against_clock(&proposal, clock)?;
        }
        Ok(proposal)
    }

    fn check_seal_is_next(&self, seal: &Seal) -> Result<(), SealRefusal> {
        let head = self.page.head();
        if seal.page != self.page.id() {
            return Err(SealRefusal::OtherPage(seal.page));
        }
        if seal.height != head.height + 1 {
            return Err(SealRefusal::Height { found: seal.height, next: head.height + 1 });
        }
        if seal.previous != head.seal {
            return Err(SealRefusal::Previous { found: seal.previous, newest: head.seal });
        }
        if seal.time <= head.time {
            return Err(SealRefusal::NotAfter { time: seal.time, previous: head.time });
        }
        Ok(())
    }

    /// Whether the next seal has a later date than a node with this clock accepts in a new proposal (S6).
    pub(super) fn is_dated_ahead(&self, seal: &Seal, clock: u64) -> bool {
        let previous = self.page.head().time;
        seal.time > (previous + 1).max(clock.saturating_add(SEAL_AHEAD.as_secs()))
    }

    /// The checks of [`Governance::judge`] that need a clock, for a proposal that has been replayed.
    pub(super) fn check_proposal_against_clock(
        &self,
        proposal: &SealProposal,
        clock: u64,
    ) -> Result<(), SealRefusal> {
        let SealProposal { seal, contents, needless, .. } = proposal;
        if self.is_dated_ahead(seal, clock) {
            return Err(SealRefusal::Ahead { time: seal.time, clock });
        }
        if let Some(id) = contents.operations.iter().find(|id| !self.operations.contains_key(*id)) {
            return Err(SealRefusal::Missing(*id));
        }
        match self.find_disputed_registers(contents, &|_| None).first() {
            Some(Register::Entry(owner)) => Err(SealRefusal::Register(format!("`{owner}`"))),
            Some(Register::Roster) => Err(SealRefusal::Register("the participants".to_owned())),
            // S4 forbids such a statement in a new seal, and other nodes prevote by the same rule.
            None => {
                needless.map_or(Ok(()), |id| Err(SealRefusal::Statement(id, Refusal::Outranked)))
            }
        }
    }

    /// The registers that these contents change otherwise than this node would, in their order.
    pub(super) fn find_disputed_registers(
        &self,
        contents: &Contents,
        find: Lookup,
    ) -> Vec<Register> {
        let mut applied: OrdMap<Register, Vec<Id>> = OrdMap::new();
        for id in &contents.operations {
            let known = self.operations.get(id).map(Proposal::register);
            let found = || find(id)?.as_operation().map(|operation| operation.change.register());
            if let Some(register) = known.or_else(found) {
                applied.entry(register).or_default().push(*id);
            }
        }
        let differing = applied.into_iter().filter(|(register, ids)| {
            !self.find_sealable_chain(register).starts_with(ids)
                && !self.find_chain_with_additions(register).starts_with(ids)
        });
        differing.map(|(register, _)| register).collect()
    }

    /// Admits a committed seal after checking everything, from the certificate to the state root.
    /// Returns the page under it, and the owners whose answers differ.
    ///
    /// # Errors
    /// The first [`SealRefusal`] found.
    pub fn admit_seal(
        &self,
        record: &SealRecord,
        find: Lookup,
    ) -> Result<(Governance, Vec<Owner>), SealRefusal> {
        self.check_seal_is_next(&record.seal)?;
        self.check_certificate(record)?;
        let proposal = self.judge(&record.seal, &record.contents, find, None)?;
        Ok(self.sealed(&proposal, find))
    }

    /// [`Certificate::check`] for the seal above this page.
    pub fn check_certificate(&self, record: &SealRecord) -> Result<(), CertificateRefusal> {
        let sealed = |key: &PublicKey| self.sealed_presence(key).cloned();
        // The presences are in the order of the roster, so none has to be searched for.
        let mut presences = self.sealed_presences.iter().peekable();
        let mut sealed_node = |participant: &PublicKey| {
            while presences.next_if(|(key, _)| *key < participant).is_some() {}
            presence_node(presences.next_if(|(key, _)| *key == participant)?.1)
        };
        let SealRecord { seal, certificate, .. } = record;
        certificate.verify_signed_seats(seal, &self.page, &sealed, &mut sealed_node).map(drop)
    }

    /// The page under a committed proposal. `find` returns the statements that it lists.
    pub fn sealed(&self, proposal: &SealProposal, find: Lookup) -> (Governance, Vec<Owner>) {
        let contents = &proposal.contents;
        let listed = [&contents.presences, &contents.operations, &contents.batches];
        let listed = listed.into_iter().chain([&contents.ballots]).flatten();
        let page = proposal.page.clone().sealed(proposal.seal.head());
        self.advance_to_next_seal(page, &listed.filter_map(find).collect::<Vec<Statement>>())
    }

    /// Applies a seal that was admitted before, from a log whose checksums prove it unchanged: its
    /// operations must give the state root that it names.
    ///
    /// # Errors
    /// [`SealRefusal`] when it does not fit the page.
    pub fn reopen_seal(
        &self,
        record: &SealRecord,
        find: Lookup,
    ) -> Result<(Governance, Vec<Owner>), SealRefusal> {
        self.check_seal_is_next(&record.seal)?;
        let statements = self.resolve_listed_statements(&record.contents, find)?;
        let page = self
            .apply_statements(&statements)
            .map_err(|(id, why)| SealRefusal::Statement(id, why))?;
        let named = record.seal.state_root;
        let found = page.state_root();
        if named != found {
            return Err(SealRefusal::StateRoot { named, found });
        }
        let seal = record.seal.clone();
        let contents = record.contents.clone();
        Ok(self.sealed(&SealProposal { seal, contents, page, needless: None }, find))
    }

    /// Replays a list of statements on the sealed page, without any other statement (S4). All nodes get the same result.
    fn replay_seal_contents(
        &self,
        contents: &Contents,
        find: Lookup,
    ) -> Result<ReplayOutcome, SealRefusal> {
        if !contents.is_normalized() {
            return Err(SealRefusal::NotSorted);
        }
        let statements = self.resolve_listed_statements(contents, find)?;
        let support = contents.batches.iter().chain(&contents.ballots);
        let support = support.map(|id| find(id).ok_or(SealRefusal::Missing(*id)));
        let support = support.collect::<Result<Vec<Statement>, SealRefusal>>()?;
        let bytes = statements.iter().chain(&support).map(|s| s.bytes().len()).sum();
        if bytes > SEAL_STATEMENTS_BYTES_MAX {
            return Err(SealRefusal::TooLarge(bytes));
        }

        // An operation among the presences would be applied without a vote.
        if !statements.iter().chain(&support).map(Statement::kind).eq(contents.expected_kinds()) {
            return Err(SealRefusal::NotSorted);
        }

        let mut bare = self.sealed_state_only();
        let cover = LazyCell::new(|| BatchCoverage::new(contents, &support));
        for statement in statements.iter().chain(&support) {
            if statement.is_covered() && !cover.covers_operation(statement) {
                return Err(SealRefusal::Statement(statement.id(), Refusal::NotCovered));
            }
            let taken = bare
                .check_presence_sequence(statement)
                .and_then(|()| bare.admit_statement(statement));
            match taken {
                // A ballot that does not count changes nothing.
                Ok(_) | Err(Refusal::Outranked) if statement.kind() == Kind::Ballot => {}
                taken => drop(taken.map_err(|why| SealRefusal::Statement(statement.id(), why))?),
            }
        }
        let eligible: Vec<Id> = bare
            .registers
            .keys()
            .flat_map(|register| bare.find_chain_for_replay(register))
            .collect();
        if eligible != contents.operations {
            let is_out = |id: &&Id| !eligible.contains(id);
            let out = contents.operations.iter().find(is_out).copied();
            return Err(out.map_or(SealRefusal::Order, SealRefusal::NotEligible));
        }

        let page = self
            .apply_statements(&statements)
            .map_err(|(id, why)| SealRefusal::Statement(id, why))?;
        Ok(ReplayOutcome { page, needless: bare.find_irrelevant_statement(contents) })
    }

    /// The first listed batch that has none of the open operations, or ballot that counts on none of them.
    fn find_irrelevant_statement(&self, contents: &Contents) -> Option<Id> {
        let mut needed: BTreeSet<Id> = BTreeSet::new();
        for (id, proposal) in &self.operations {
            needed.extend(self.batches_of.get(id).into_iter().flatten());
            needed.extend(proposal.cast.values().map(|cast| cast.ballot.id()));
        }

        contents.batches.iter().chain(&contents.ballots).find(|id| !needed.contains(id)).copied()
    }

    /// Refuses a presence that is not newer than its author's last presence. `take` may accept it, as evidence.
    fn check_presence_sequence(&self, statement: &Statement) -> Result<(), Refusal> {
        let Some(new) = statement.as_presence() else { return Ok(()) };

        match self.presence(&statement.author()).and_then(Statement::as_presence) {
            Some(last) if last.sequence >= new.sequence => Err(Refusal::OldPresence),
            _ => Ok(()),
        }
    }

    /// The presences and operations of a list, in the order in which they apply.
    fn resolve_listed_statements(
        &self,
        contents: &Contents,
        find: Lookup,
    ) -> Result<Vec<Statement>, SealRefusal> {
        let ids = contents.presences.iter().chain(&contents.operations);
        ids.map(|id| find(id).ok_or(SealRefusal::Missing(*id))).collect()
    }

    /// The page as sealed, without open statements and without this node's memory of ended statements.
    fn sealed_state_only(&self) -> Governance {
        let page = self.page.clone();
        let past = self.past.without_outcomes();
        let mut bare = Governance {
            waits_are_bounded: false,
            lending: self.lending.clone(),
            seating: self.seating.clone(),
            ..Governance::without_open_statements(page, past, self.sealed_presences.clone())
        };
        for key in self.presences.keys() {
            bare.update_lending(key);
            bare.move_seat_power(key, self.signing_nodes_for(key));
        }
        bare
    }

    /// The page with these presences and operations applied, in this order.
    fn apply_statements(&self, statements: &[Statement]) -> Result<Page, (Id, Refusal)> {
        let mut changes = Changes::default();
        for statement in statements {
            self.apply_statement(statement, &mut changes).map_err(|why| (statement.id(), why))?;
        }
        Ok(self.page.changed(&changes))
    }

    fn apply_statement(&self, statement: &Statement, changes: &mut Changes) -> Result<(), Refusal> {
        let id = statement.id();
        if statement.as_presence().is_some() {
            changes.presences.push((statement.author(), statement.bytes().into()));
        }
        match statement.as_operation().map(|operation| &operation.change) {
            Some(Change::SetEntry(set)) => {
                let sets = RecordSets::admit(set.sets.clone(), &set.owner, self.page.name())?;
                changes.entries.push((set.owner.clone(), id, sets));
            }
            Some(Change::SetLink(link)) => {
                let sets = self.build_relinked_entry(link, changes)?;
                changes.entries.push((link.owner.clone(), id, sets));
            }
            Some(Change::SetRoster(set)) => {
                let page = &self.page;
                let (roster, parameters) =
                    roster::apply_change(page.roster(), page.parameters(), &set.change)?;
                changes.roster = Some((id, roster, parameters));
            }
            None => {}
        }
        Ok(())
    }

    /// The entry of a subpage with its new link (G4), without the old page's beacons.
    fn build_relinked_entry(
        &self,
        link: &operation::SetLink,
        changes: &Changes,
    ) -> Result<RecordSets, Refusal> {
        let Some(page) = link.page.first() else { return Ok(RecordSets::NONE) };
        let pending = changes.entries.iter().rev().find(|(owner, ..)| *owner == link.owner);
        let before = match pending {
            Some((_, _, sets)) => sets.clone(),
            None => self.page.entry(&link.owner).map_or_default(|entry| entry.sets),
        };
        Ok(before.with_page(page, &link.owner, self.page.name())?)
    }

    /// All open statements by their ids: a seal of this node finds its statements here.
    pub fn said(&self) -> HashMap<Id, Statement> {
        let operations = self.operations.values().map(|proposal| &proposal.statement);
        let ballots = self.rows.values().flat_map(OrdMap::values);
        let all = operations.chain(self.batches.values()).chain(self.presences.values());
        all.chain(ballots).map(|statement| (statement.id(), statement.clone())).collect()
    }
}

impl Contents {
    /// Sorts the lists whose order has no meaning, and removes duplicates.
    pub(super) fn normalize(&mut self) {
        for ids in [&mut self.presences, &mut self.batches, &mut self.ballots] {
            ids.sort_compact();
            ids.dedup();
        }
    }

    /// The kind that each listed statement must have.
    fn expected_kinds(&self) -> impl Iterator<Item = Kind> {
        let lists = [
            (Kind::Presence, &self.presences),
            (Kind::Operation, &self.operations),
            (Kind::Batch, &self.batches),
            (Kind::Ballot, &self.ballots),
        ];
        lists.into_iter().flat_map(|(kind, ids)| ids.iter().map(move |_| kind))
    }

    fn is_normalized(&self) -> bool {
        let sorted = [&self.presences, &self.batches, &self.ballots];
        let distinct: BTreeSet<&Id> = self.operations.iter().collect();
        sorted.iter().all(|ids| ids.is_sorted_by(|a, b| a < b))
            && distinct.len() == self.operations.len()
    }
}

impl SealProposal {
    /// The proposal's record, once it is committed.
    pub fn certified(&self, certificate: Certificate) -> SealRecord {
        SealRecord { seal: self.seal.clone(), contents: self.contents.clone(), certificate }
    }
}
