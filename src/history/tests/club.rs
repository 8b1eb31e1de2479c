//! A page of five members with its log, and a table in memory.

use std::{
    cell::{Cell, RefCell},
    collections::{BTreeMap, BTreeSet},
};

use djdns_base::{
    id::{Id, Kind},
    key::{PublicKey, SecretKey},
    time::Timestamp,
    util::message::Message,
};
use djdns_governance::{
    Governance,
    ballot::{Ballot, Batch, Choice},
    operation::{Change, Operation, SetEntry},
    presence::Presence,
    reason::Reason,
    statement::{Body, Statement},
};
use djdns_page::{
    Page,
    entry::{Rdata, RecordSet},
    genesis::{Parameters, RawGenesis},
    name::{Name, Owner},
    record::RecordType,
    roster_rows,
};

use crate::{Fold, ReadError, Records, Row, RowChanges, Table};

pub(super) const BEGIN: u64 = 1_800_000_000;

fn secret(who: u8) -> SecretKey {
    SecretKey::from_seed(&[who; 32])
}

pub(super) fn member(who: u8) -> PublicKey {
    secret(who).public()
}

pub(super) fn owner(name: &str) -> Owner {
    Owner::parse(name, &Name::parse("club").unwrap()).unwrap()
}

/// Members 1 to 5, whose seats are all on one node. Two approvals change a name.
pub(super) struct Club {
    pub(super) page: Governance,
    /// Each record with its id and its kind, and the page after it.
    log: Vec<(Id, Kind, Vec<u8>, Governance)>,
    /// The next slot and sequence.
    counter: u32,
}

impl Club {
    pub(super) fn new() -> Club {
        let roster = roster_rows((1..=5).map(|who| (member(who), 1)));
        let name = Name::parse("club").unwrap();
        let genesis = RawGenesis::new(name, roster, Parameters::default(), BEGIN, Id::ZERO);
        let page = Governance::new(Page::found(genesis, []).unwrap().0);

        let mut club = Club { page, log: Vec::new(), counter: 0 };
        for who in 1..=5 {
            let node = vec![member(99).raw()];
            club.add(who, Body::Presence(Presence { node, ..Presence::new(member(who).raw(), 1) }));
        }
        club.seal_after(3600);
        club
    }

    pub(super) fn log_length(&self) -> usize {
        self.log.len()
    }

    pub(super) fn sign(&self, who: u8, body: Body) -> Statement {
        Statement::sign(&self.page.page().id(), body, &secret(who)).unwrap()
    }

    /// Logs a statement, also if it does not count. A seal may bring such a statement.
    pub(super) fn append(&mut self, statement: &Statement) -> Id {
        let _ = self.page.admit(statement);
        let bytes = statement.bytes().to_vec();
        self.log.push((statement.id(), statement.kind(), bytes, self.page.clone()));
        statement.id()
    }

    fn add(&mut self, who: u8, body: Body) -> Id {
        self.append(&self.sign(who, body))
    }

    fn count(&mut self) -> u32 {
        self.counter += 1;
        self.counter
    }

    pub(super) fn draft(&mut self, who: u8, change: Change) -> Statement {
        let author = member(who);
        let base = self.page.page().seal();
        let slot = self.page.free_slots_at(&author, &author, &base, [1, 0])[0][0];
        self.sign(who, Body::Operation(Operation { author: author.raw(), slot, base, change }))
    }

    /// A new address for the sealed version of a name.
    pub(super) fn draft_address(&mut self, who: u8, name: &str) -> Statement {
        let rdata = vec![Rdata(self.count().to_be_bytes().into())];
        let sets = vec![RecordSet { rtype: RecordType::A, ttl: 60, rdata }];
        let parent = self.page.page().version(&owner(name));
        self.draft(who, Change::SetEntry(SetEntry { owner: owner(name), parent, sets }))
    }

    pub(super) fn propose(&mut self, who: u8, name: &str) -> Id {
        let operation = self.draft_address(who, name);
        self.append(&operation)
    }

    pub(super) fn batch(&mut self, who: u8, operations: &[Id]) -> Id {
        let operations = Vec::from_iter(BTreeSet::from_iter(operations.iter().copied()));
        let author = member(who);
        let base = self.page.page().seal();
        let slot = self.page.free_slots_at(&author, &author, &base, [0, 1])[1][0];
        self.add(who, Body::Batch(Batch { author: author.raw(), slot, base, operations }))
    }

    pub(super) fn draft_vote(
        &mut self,
        who: u8,
        target: Id,
        choice: Choice,
        reason: &Reason,
    ) -> Statement {
        let ballot = Ballot {
            voter: member(who).raw(),
            sequence: self.count().into(),
            rows: vec![(target, choice)],
            reason: reason.write().unwrap(),
        };
        self.sign(who, Body::Ballot(ballot))
    }

    pub(super) fn vote(&mut self, who: u8, target: Id, choice: Choice, reason: &Reason) {
        let ballot = self.draft_vote(who, target, choice, reason);
        self.append(&ballot);
    }

    pub(super) fn approve(&mut self, voters: &[u8], target: Id) {
        for who in voters {
            self.vote(*who, target, Choice::Approve, &Reason::default());
        }
    }

    /// Seals so many seconds after the previous seal.
    pub(super) fn seal_after(&mut self, seconds: u64) {
        let clock = self.page.page().head().time + seconds;
        let (record, _) = self.page.seal_alone(&secret(99), clock).unwrap();
        let open = self.page.said();
        self.page = self.page.admit_seal(&record, &|id| open.get(id).cloned()).unwrap().0;
        self.log.push((record.seal.id(), Kind::Seal, record.encode(), self.page.clone()));
    }

    pub(super) fn empty_table(&self) -> MemoryTable {
        MemoryTable {
            rows: RefCell::default(),
            log: self.log.iter().map(|(id, _, bytes, _)| (*id, bytes.clone())).collect(),
            writes_left: Cell::new(usize::MAX),
        }
    }

    /// The fold of a table after the first `end` records, as a node makes it. The mark is the number of records.
    pub(super) fn fold_records<'t>(
        &self,
        table: &'t MemoryTable,
        end: usize,
    ) -> Result<Fold<'t>, ReadError> {
        let mut fold = Fold::resume(table)?.unwrap_or_else(|| {
            table.rows.borrow_mut().clear();
            Fold::begin(table)
        });
        let start = fold.mark().try_into().map_or(0, usize::from_be_bytes);
        for (position, (_, kind, bytes, _)) in self.log.iter().enumerate().take(end).skip(start) {
            fold.add_note(Timestamp(BEGIN + position as u64), position % 2 == 0);
            fold.add_record(position as u64, *kind as u8, bytes)?;
        }
        Ok(fold)
    }

    pub(super) fn fold_to(&self, table: &MemoryTable, end: usize) -> Result<(), ReadError> {
        let (.., page) = &self.log[end - 1];
        // The page remembers all outcomes, so none is asked for.
        let replay = |_: &BTreeSet<Id>| Err(ReadError::Malformed);
        self.fold_records(table, end)?.finish(Some(page), end.to_be_bytes().to_vec(), &replay)
    }

    /// The records of the whole log. Checks that a fold after each record gives the same rows as one fold at the end.
    pub(super) fn records(&self) -> Records<'static> {
        let at_once = self.empty_table();
        self.fold_to(&at_once, self.log.len()).unwrap();

        let stepwise = self.empty_table();
        for end in 1..=self.log.len() {
            self.fold_to(&stepwise, end).unwrap();
        }
        assert_eq!(at_once.rows, stepwise.rows);
        Records::new(Box::new(at_once))
    }
}

pub(super) struct MemoryTable {
    pub(super) rows: RefCell<BTreeMap<Vec<u8>, Vec<u8>>>,
    log: BTreeMap<Id, Vec<u8>>,
    /// The writes before a crash.
    pub(super) writes_left: Cell<usize>,
}

impl Table for MemoryTable {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, ReadError> {
        Ok(self.rows.borrow().get(key).cloned())
    }

    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        is_backwards: bool,
        limit: usize,
    ) -> Result<Vec<Row>, ReadError> {
        let all = self.rows.borrow();
        let range = all.range(from.to_vec()..to.to_vec());
        let mut rows = Vec::from_iter(range.map(|(key, value)| (key.clone(), value.clone())));
        if is_backwards {
            rows.reverse();
        }
        rows.truncate(limit);
        Ok(rows)
    }

    fn write(&self, changes: &RowChanges) -> Result<(), ReadError> {
        let left = self.writes_left.get().checked_sub(1);
        self.writes_left.set(left.ok_or_else(|| ReadError::Storage(Message::new("a crash")))?);

        let mut rows = self.rows.borrow_mut();
        for (key, value) in changes {
            match value {
                Some(value) => rows.insert(key.clone(), value.clone()),
                None => rows.remove(key),
            };
        }
        Ok(())
    }

    fn find_in_log(&self, id: &Id) -> Result<Option<Vec<u8>>, ReadError> {
        Ok(self.log.get(id).cloned())
    }
}
