//! Finds the records that each operation in a page's log replaced.
//!
//! An operation names the version that it replaces (G3): an earlier operation, which is in the log, or an entry
//! of the founding or of a snapshot.

use std::collections::{BTreeMap, HashMap};

use djdns_api::{change::EntryChange, failure::Failure};
use djdns_base::{
    id::{Id, Kind},
    util::{mutex::lock, sort::CompactSort},
};
use djdns_governance::{
    operation::{Change, Operation, Register},
    seal::SealRecord,
    statement::Statement,
};
use djdns_page::{
    Page, bundle,
    entry::{Entry, RecordSets},
    name::{Name, Owner},
    origin_version,
};
use djdns_store::{Cursor, Record};

use crate::{Node, limits::LOG_LOOKUP_BYTES, log::snapshot::decode_leaves, sentence};

/// The operations and batches in a page's log, with the entries that they replaced.
pub struct EntryVersionLog {
    page: Id,
    name: Name,
    statements: HashMap<Id, Statement>,
    /// The operations that took effect with a seal, and its height.
    sealed: HashMap<Id, u64>,
    /// Entries of the founding and of snapshots, by the owner's wire form. Only owners that an operation
    /// changes.
    entries: HashMap<Box<[u8]>, Vec<Entry>>,
    /// Versions of such entries that are still in memory, or that an earlier reading has found.
    cached: BTreeMap<(Owner, Id), RecordSets>,
}

impl Node {
    /// [`EntryVersionLog::entry_change`] for these operations. Commands show what they have just sealed, and the replaced versions
    /// are then still in memory.
    ///
    /// # Errors
    /// [`Failure`] when the log cannot be read.
    pub fn find_entry_changes(
        &self,
        page: &Page,
        ids: &[Id],
    ) -> Result<Vec<Option<EntryChange>>, Failure> {
        let below = self.page_before_last_seals(page);
        let recent = |id: &Id| {
            let statement = self.stored_statement(&page.id(), id)?;
            let set = match &statement.as_operation()?.change {
                Change::SetEntry(set) => set,
                Change::SetRoster(_) => return Some(None),
                Change::SetLink(_) => return None,
            };
            let below = below.as_ref().filter(|below| below.version(&set.owner) == set.parent)?;
            let before = below.entry(&set.owner).map_or_default(|entry| entry.sets);
            let after = RecordSets::admit(set.sets.clone(), &set.owner, page.name()).ok()?;
            Some(Some(EntryChange { owner: set.owner.clone(), before: Some(before), after }))
        };
        if let Some(all) = ids.iter().map(recent).collect() {
            return Ok(all);
        }
        let versions = EntryVersionLog::read_for_operations(self, page, ids)?;
        Ok(ids.iter().map(|id| versions.entry_change(id)).collect())
    }

    fn page_before_last_seals(&self, page: &Page) -> Option<Page> {
        self.lock_state().pages.get(&page.id())?.below.clone()
    }

    /// A position in a page's log before which there is no statement and no seal, only the founding or snapshots.
    ///
    /// # Errors
    /// [`Failure`] when the log cannot be read.
    pub fn statements_start(&self, page: &Id) -> Result<Cursor, Failure> {
        let log = (*page, self.store.log_id(page).map_err(sentence)?);
        let cached = lock(&self.log_lookups).statements_start(log);
        if let Some(start) = cached {
            return Ok(start);
        }
        let mut start = Cursor::START;
        while let Some((records, next)) = self.store.read_change(page, start).map_err(sentence)?
            && !has_statement(&records)
        {
            start = next;
        }
        lock(&self.log_lookups).cache_statements_start(log, start);
        Ok(start)
    }

    /// A statement in the log of a page, found by the index.
    pub fn stored_statement(&self, page: &Id, id: &Id) -> Option<Statement> {
        Statement::reopen(&self.store.find_in(page, id).ok()??.bytes).ok()
    }
}

fn has_statement(records: &[Record]) -> bool {
    records.iter().any(|record| Kind::from_tag(record.kind).is_some_and(Kind::is_said))
}

impl EntryVersionLog {
    /// Reads the log of a page.
    ///
    /// # Errors
    /// [`Failure`] when the log cannot be read.
    pub fn read(node: &Node, page: &Page) -> Result<EntryVersionLog, Failure> {
        let mut versions = EntryVersionLog::new(page);
        let read = node.store.read(&page.id(), Cursor::START, &mut |record| {
            versions.add_statement_record(record.kind, &record.bytes);
        });
        read.map_err(sentence)?;
        // The entries of a large page would fill the memory: a second reading keeps those that matter.
        if !versions.entries.is_empty() {
            let read = node.store.read(&page.id(), Cursor::START, &mut |record| {
                versions.add_entries_record(record.kind, &record.bytes);
            });
            read.map_err(sentence)?;
        }
        Ok(versions)
    }

    /// Reads only these operations and batches, and the versions that they replaced. [`EntryVersionLog::sealed_height`] may know
    /// nothing then.
    ///
    /// # Errors
    /// [`Failure`] when the log cannot be read.
    pub fn read_for_operations(
        node: &Node,
        page: &Page,
        ids: &[Id],
    ) -> Result<EntryVersionLog, Failure> {
        if ids.len() as u64 * LOG_LOOKUP_BYTES >= node.store.bytes(&page.id()).unwrap_or(0) {
            return EntryVersionLog::read(node, page);
        }
        let mut versions = EntryVersionLog::new(page);
        let log = (page.id(), node.store.log_id(&page.id()).map_err(sentence)?);
        let below = node.page_before_last_seals(page);
        let mut stored: Vec<(Owner, Id)> = Vec::new();
        for id in ids {
            let Some((owner, version)) = versions.load_with_parent(node, id) else { continue };
            let cached = match below.as_ref().filter(|below| below.version(&owner) == version) {
                Some(below) => Some(below.entry(&owner).map_or_default(|entry| entry.sets)),
                None => lock(&node.log_lookups).entry_version(log, &owner, version),
            };
            if let Some(sets) = cached {
                versions.cached.insert((owner, version), sets);
            } else {
                versions.entries.entry(owner.wire().into()).or_default();
                stored.push((owner, version));
            }
        }
        if stored.is_empty() {
            return Ok(versions);
        }
        let rest = versions.read_first_entries(node)?;
        // Only a later snapshot can have the other versions.
        if stored.iter().any(|(owner, version)| versions.initial_records(owner, *version).is_none())
        {
            let read = node.store.read(&page.id(), rest, &mut |record| {
                versions.add_entries_record(record.kind, &record.bytes);
            });
            read.map_err(sentence)?;
        }
        for (owner, version) in stored {
            if let Some(sets) = versions.initial_records(&owner, version) {
                lock(&node.log_lookups).cache_entry_version(log, owner, version, sets);
            }
        }
        Ok(versions)
    }

    fn new(page: &Page) -> EntryVersionLog {
        let statements = Default::default();
        let sealed = Default::default();
        let entries = Default::default();
        let cached = Default::default();
        EntryVersionLog {
            page: page.id(),
            name: page.name().clone(),
            statements,
            sealed,
            entries,
            cached,
        }
    }

    /// Loads an operation or a batch, and returns the change of an operation.
    fn load_statement(&mut self, node: &Node, id: &Id) -> Option<&Change> {
        if !self.statements.contains_key(id) {
            let statement = node.stored_statement(&self.page, id);
            let statement = statement
                .filter(|statement| matches!(statement.kind(), Kind::Operation | Kind::Batch));
            self.statements.insert(*id, statement?);
        }
        self.operation(id).map(|operation| &operation.change)
    }

    /// Loads an operation and the operations that [`EntryVersionLog::records_at_version`] needs for the version that it replaced. If no
    /// operation of the log wrote that version, returns it with its owner.
    fn load_with_parent(&mut self, node: &Node, id: &Id) -> Option<(Owner, Id)> {
        let change = self.load_statement(node, id)?;
        let Register::Entry(owner) = change.register() else { return None };
        let mut version = change.parent();
        loop {
            match self.load_statement(node, &version) {
                Some(Change::SetEntry(set)) if set.owner == owner => return None,
                Some(Change::SetLink(link)) if link.owner == owner => version = link.parent,
                _ => return Some((owner, version)),
            }
        }
    }

    /// Reads the entries that the log begins with: the founding, or the first snapshot. Returns where they end.
    fn read_first_entries(&mut self, node: &Node) -> Result<Cursor, Failure> {
        let mut cursor = Cursor::START;
        while let Some((records, next)) =
            node.store.read_change(&self.page, cursor).map_err(sentence)?
        {
            records.iter().for_each(|record| self.add_entries_record(record.kind, &record.bytes));
            cursor = next;
            if has_statement(&records) {
                break;
            }
        }
        Ok(cursor)
    }

    fn add_statement_record(&mut self, kind: u8, bytes: &[u8]) {
        match Kind::from_tag(kind) {
            Some(Kind::Operation | Kind::Batch) => {
                let Ok(statement) = Statement::reopen(bytes) else { return };
                let register =
                    statement.as_operation().map(|operation| operation.change.register());
                if let Some(Register::Entry(owner)) = register {
                    self.entries.entry(owner.wire().into()).or_default();
                }
                self.statements.insert(statement.id(), statement);
            }
            Some(Kind::Seal) => {
                let Ok(SealRecord { seal, contents, .. }) = SealRecord::decode(bytes) else {
                    return;
                };
                self.sealed.extend(contents.operations.iter().map(|id| (*id, seal.height)));
            }
            _ => {}
        }
    }

    fn add_entries_record(&mut self, kind: u8, bytes: &[u8]) {
        match kind {
            bundle::ENTRIES => {
                let entries = bundle::read_entries(bytes).unwrap_or_default();
                entries.iter().for_each(|entry| self.add_entry(&entry.0));
            }
            bundle::LEAVES | bundle::PART => {
                let leaves = decode_leaves(kind, bytes);
                let entries = leaves.iter().filter_map(|(_, value)| Page::entry_of(&value.0));
                entries.for_each(|entry| self.add_entry(entry));
            }
            _ => {}
        }
    }

    fn add_entry(&mut self, bytes: &[u8]) {
        let wanted = Entry::owner_wire(bytes).and_then(|owner| self.entries.get_mut(owner));
        let Some(wanted) = wanted else { return };
        wanted.extend(Entry::decode(bytes, &self.name));
    }

    /// The ids of operations and batches that start with these hexadecimal digits.
    pub fn ids_with_prefix(&self, prefix: &str) -> Vec<Id> {
        let ids = self.statements.keys().filter(|id| id.has_hex_prefix(prefix));
        let mut ids: Vec<Id> = ids.copied().collect();
        ids.sort_compact();
        ids
    }

    /// An operation or a batch.
    pub fn statement(&self, id: &Id) -> Option<&Statement> {
        self.statements.get(id)
    }

    /// An operation.
    pub fn operation(&self, id: &Id) -> Option<&Operation> {
        self.statement(id)?.as_operation()
    }

    /// The height of the seal that applied an operation.
    pub fn sealed_height(&self, id: &Id) -> Option<u64> {
        self.sealed.get(id).copied()
    }

    /// The change that an operation makes to an entry; `None` for other operations.
    pub fn entry_change(&self, id: &Id) -> Option<EntryChange> {
        let change = &self.operation(id)?.change;
        let Register::Entry(owner) = change.register() else { return None };
        let before = self.records_at_version(&owner, change.parent());
        let after = self.records_at_version(&owner, *id).unwrap_or_default();
        Some(EntryChange { owner, before, after })
    }

    /// The records of a version of an entry; `None` if the log does not have it.
    fn records_at_version(&self, owner: &Owner, version: Id) -> Option<RecordSets> {
        let mut version = version;
        let mut linked = None;
        let below = loop {
            match self.operation(&version).map(|operation| &operation.change) {
                Some(Change::SetEntry(set)) if set.owner == *owner => {
                    break RecordSets::admit(set.sets.clone(), owner, &self.name).ok();
                }
                Some(Change::SetLink(link)) if link.owner == *owner => {
                    // Of several links the newest counts. Those below it only give the TTL.
                    linked.get_or_insert(link.page.first());
                    version = link.parent;
                }
                _ => break self.initial_records(owner, version),
            }
        };
        match linked {
            None => below,
            Some(None) => Some(RecordSets::NONE),
            Some(Some(page)) => below.unwrap_or_default().with_page(page, owner, &self.name).ok(),
        }
    }

    /// A version that no operation of the log has written.
    fn initial_records(&self, owner: &Owner, version: Id) -> Option<RecordSets> {
        if let Some(sets) = self.cached.get(&(owner.clone(), version)) {
            return Some(sets.clone());
        }
        let is_origin = version == origin_version(&self.page, owner);
        let named = if is_origin { Id::ZERO } else { version };
        let entries = self.entries.get(owner.wire());
        let found = entries.into_iter().flatten().find(|entry| entry.version == named);
        match found {
            Some(entry) => Some(entry.sets.clone()),
            None => is_origin.then_some(RecordSets::NONE),
        }
    }
}
