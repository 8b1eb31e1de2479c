//! Turns the records of a log into rows, in the order of the log.
//!
//! A statement may come before or after the statements that it names: a ballot before its operation, or a batch before its operations.

mod outcomes;
mod pending;

use djdns_base::{
    id::{Id, Kind},
    key::{PublicKey, RawKey},
    time::Timestamp,
};
use djdns_governance::{
    ballot::{Ballot, Choice},
    history::Outcome,
    operation::{Change, RosterChange},
    seal::SealRecord,
    statement::{Body, Statement},
};
use djdns_page::{bundle, rdata::SiteRecord, record::RecordType};
pub use outcomes::OutcomeReplay;
use pending::PendingRows;

use crate::{
    keys::{Key, Section},
    record::{Arrival, SealEntry, SnapshotEntry},
    rows::{Field, Progress, ProposalRow, VoteRow},
    table::{ReadError, Table},
};

/// Extends the rows of a table by the next records of its log. [`Fold::finish`] completes it.
pub struct Fold<'t> {
    rows: PendingRows<'t>,
    progress: Progress,
    /// The proposals that have arrived since the last seal of this fold.
    arrived: Vec<Id>,
}

impl<'t> Fold<'t> {
    /// Begins with the first record of a log. The table has to be empty.
    pub fn begin(table: &'t dyn Table) -> Fold<'t> {
        Fold { rows: PendingRows::new(table), progress: Progress::default(), arrived: Vec::new() }
    }

    /// Continues after [`Fold::mark`]. `None` if no fold of this version has finished with the rows of the table.
    pub fn resume(table: &'t dyn Table) -> Result<Option<Fold<'t>>, ReadError> {
        let stored = table.get(&Key::new(Section::Progress).0)?;
        let progress = stored.and_then(|bytes| Progress::decode_with_format(&bytes));
        Ok(progress.map(|progress| Fold { progress, ..Fold::begin(table) }))
    }

    /// The place in the log with which the previous fold has finished.
    pub fn mark(&self) -> &[u8] {
        &self.progress.mark
    }

    /// Takes the node's note about the records that follow it.
    pub fn add_note(&mut self, time: Timestamp, is_local: bool) {
        let next = &mut self.progress.next;
        next.number += 1;
        next.time = Some(time);
        next.is_local = is_local;
    }

    /// Takes the next record, whose change is at `position`. A record that says nothing about the past is only counted.
    ///
    /// So is a record that cannot be decoded: the replay of the log reports it, and the page is not served.
    pub fn add_record(&mut self, position: u64, kind: u8, bytes: &[u8]) -> Result<(), ReadError> {
        let arrival = Arrival { position, ..self.progress.next };
        self.progress.next.number += 1;

        match (kind, Kind::from_tag(kind)) {
            (bundle::LEAVES | bundle::PART | bundle::PASSAGE, _) => {
                self.progress.snapshot_start.get_or_insert(position);
            }
            (bundle::JUMP, _) => {
                if let Ok(landing) = bundle::read_landing(bytes) {
                    self.add_snapshot(landing.seal, landing.height, arrival);
                }
            }
            (_, Some(Kind::Seal)) => {
                if let Ok(seal) = SealRecord::decode(bytes) {
                    self.add_seal(&seal, arrival)?;
                }
            }
            (_, Some(kind)) if kind.is_said() => {
                if let Ok(statement) = Statement::reopen(bytes) {
                    self.add_statement(&statement, arrival)?;
                }
            }
            _ => {}
        }
        self.rows.write_if_full()
    }

    fn add_snapshot(&mut self, seal: Id, height: u64, arrival: Arrival) {
        let start = self.progress.snapshot_start.take().unwrap_or(arrival.position);

        // A snapshot of height 0 only brings the initial entries.
        if height == 0 {
            return;
        }
        let entry = SnapshotEntry { seal, height, start, arrival };
        self.rows.put(Key::new(Section::Snapshot).number(arrival.number), entry.encode());
        self.advance_to(seal, height);
    }

    fn add_seal(&mut self, record: &SealRecord, arrival: Arrival) -> Result<(), ReadError> {
        let SealRecord { seal, contents, .. } = record;
        for id in &contents.operations {
            let row = self.load_proposal(id)?;
            self.set_outcome(id, row, Outcome::Sealed(seal.height));
            self.rows.write_if_full()?;
        }

        let entry = SealEntry {
            id: seal.id(),
            height: seal.height,
            time: Timestamp(seal.time),
            arrival,
            is_empty: contents.operations.is_empty() && contents.presences.is_empty(),
        };
        self.rows.put(Key::new(Section::Seal).number(seal.height), entry.encode());
        self.advance_to(entry.id, seal.height);
        self.rows.write_after_seal()
    }

    fn advance_to(&mut self, seal: Id, height: u64) {
        self.progress.seal = seal;
        self.progress.next.height = height;

        // Any open proposal may have ended, and not only the newly arrived ones.
        self.progress.settled_at = None;
        self.arrived.clear();
    }

    fn add_statement(&mut self, statement: &Statement, arrival: Arrival) -> Result<(), ReadError> {
        match statement.body() {
            Body::Operation(operation) => {
                if self.add_proposal(statement, arrival)? {
                    self.index_change(&statement.id(), &operation.change, arrival.number);
                }
            }
            Body::Batch(batch) => {
                if self.add_proposal(statement, arrival)? {
                    for operation in &batch.operations {
                        self.add_to_batch(operation, statement)?;
                    }
                }
            }
            Body::Ballot(ballot) => self.add_ballot(statement, ballot)?,
            Body::Presence(_) => {
                let key = Key::new(Section::Presence).member(&statement.author());
                self.rows.put(key.number(arrival.number), (statement.id(), arrival).encode());
            }
        }
        Ok(())
    }

    /// Returns false if the log has had the statement before.
    fn add_proposal(&mut self, statement: &Statement, arrival: Arrival) -> Result<bool, ReadError> {
        let id = statement.id();
        let author = statement.author();
        let mut row = self.load_proposal(&id)?;
        if row.origin.is_some() {
            return Ok(false);
        }
        row.origin = Some((author, arrival));
        row.is_batch = statement.kind() == Kind::Batch;

        if row.own_batches().next().is_none() {
            for key in listing_keys(&author, arrival.number) {
                self.rows.put(key, id.encode());
            }
        }
        if row.outcome.is_none() {
            self.rows.put(Key::new(Section::Open).id(&id), Vec::new());
            self.arrived.push(id);
        }
        self.rows.put(Key::proposal(&id), row.encode());
        Ok(true)
    }

    /// Lets an operation be found by what it changes.
    fn index_change(&mut self, id: &Id, change: &Change, number: u64) {
        self.rows.put(Key::register(&change.register()).number(number), id.encode());

        match change {
            Change::SetRoster(set) => {
                for member in affected_members(&set.change) {
                    let key = Key::new(Section::ByMember).bytes(&member.0);
                    self.rows.put(key.number(number), id.encode());
                }
            }
            Change::SetEntry(set) => {
                let sets = set.sets.iter().filter(|set| set.rtype == RecordType::SITE);
                for rdata in sets.flat_map(|set| &set.rdata) {
                    if let Some(site) = SiteRecord::from_rdata(&rdata.0) {
                        self.rows.put(Key::new(Section::BySite).id(&site.root).id(id), Vec::new());
                    }
                }
            }
            Change::SetLink(_) => {}
        }
    }

    fn add_to_batch(&mut self, operation: &Id, batch: &Statement) -> Result<(), ReadError> {
        let mut row = self.load_proposal(operation)?;

        // From now on the lists have the batch in its place.
        if let Some((author, arrival)) = row.origin
            && author == batch.author()
            && row.own_batches().next().is_none()
        {
            for key in listing_keys(&author, arrival.number) {
                self.rows.remove(key);
            }
        }
        row.batches.push((batch.id(), batch.author()));
        self.rows.put(Key::proposal(operation), row.encode());
        self.rows.write_if_full()
    }

    fn add_ballot(&mut self, statement: &Statement, ballot: &Ballot) -> Result<(), ReadError> {
        let voter = statement.author();
        let marks = statement.reason().marks;

        for (target, choice) in &ballot.rows {
            let mut vote = VoteRow {
                choice: *choice,
                sequence: ballot.sequence,
                ballot: statement.id(),
                reason: ballot.reason.clone(),
                citation: None,
            };
            if *choice == Choice::Approve {
                if let Some(citation) = &marks.citation {
                    let key = Key::new(Section::ByRequest).id(&citation.request).id(target);
                    self.rows.put(key, Vec::new());
                    vote.citation = Some((ballot.sequence, ballot.reason.clone()));
                }
                if marks.is_coauthor {
                    self.add_to_list(target, voter, |row| &mut row.coauthors)?;
                }
                if let Some(failed) = &marks.retry_of {
                    self.add_to_list(failed, voter, |row| &mut row.retried_by)?;
                }
            }
            self.add_vote(target, &voter, vote)?;
        }
        Ok(())
    }

    /// Keeps a vote unless its voter has a later one. A seal may bring an old ballot after the newer one.
    fn add_vote(
        &mut self,
        target: &Id,
        voter: &PublicKey,
        mut vote: VoteRow,
    ) -> Result<(), ReadError> {
        let key = Key::vote(target, voter);
        if let Some(mut known) = self.rows.load::<VoteRow>(&key)? {
            vote.citation = vote.citation.take().max(known.citation.take());
            if !vote.outranks(&known) {
                self.rows.put(key, VoteRow { citation: vote.citation, ..known }.encode());
                return Ok(());
            }
            for key in voter_keys(target, voter, &known) {
                self.rows.remove(key);
            }
        }

        for key in voter_keys(target, voter, &vote) {
            self.rows.put(key, Vec::new());
        }
        self.rows.put(key, vote.encode());
        Ok(())
    }

    fn add_to_list(
        &mut self,
        id: &Id,
        voter: PublicKey,
        list: fn(&mut ProposalRow) -> &mut Vec<PublicKey>,
    ) -> Result<(), ReadError> {
        let mut row = self.load_proposal(id)?;
        if !list(&mut row).contains(&voter) {
            list(&mut row).push(voter);
            self.rows.put(Key::proposal(id), row.encode());
        }
        Ok(())
    }

    fn load_proposal(&self, id: &Id) -> Result<ProposalRow, ReadError> {
        Ok(self.rows.load(&Key::proposal(id))?.unwrap_or_default())
    }

    fn set_outcome(&mut self, id: &Id, mut row: ProposalRow, outcome: Outcome) {
        row.outcome = Some(outcome);
        self.rows.put(Key::proposal(id), row.encode());
        self.rows.remove(Key::new(Section::Open).id(id));
    }
}

/// The keys under which a batch, or an operation outside batches, is listed.
fn listing_keys(author: &PublicKey, number: u64) -> [Key; 2] {
    [Key::new(Section::ByArrival), Key::new(Section::ByAuthor).member(author)]
        .map(|key| key.number(number))
}

/// The keys under which a vote is listed for its voter.
fn voter_keys(target: &Id, voter: &PublicKey, vote: &VoteRow) -> Vec<Key> {
    let key = |section| Key::new(section).member(voter).number(vote.sequence).id(target);
    let mut keys = vec![key(Section::ByVoter)];
    if vote.choice != Choice::Approve {
        keys.push(key(Section::Dissent));
    }
    keys
}

/// The keys whose power a change sets.
fn affected_members(change: &RosterChange) -> Vec<RawKey> {
    match change {
        RosterChange::Add(new) => vec![new.key],
        RosterChange::Remove(key) => vec![*key],
        RosterChange::SetPower(new) => vec![new.key],
        RosterChange::Replace(keys) => vec![keys.old, keys.new],
        RosterChange::SetParameters(_) => Vec::new(),
    }
}
