//! Finds the records that each operation in a page's log replaced.
//!
//! An operation names the version that it replaces (G3): an earlier operation, which is in the log, or an entry
//! of the founding or of a snapshot.

use std::{
    collections::{BTreeMap, HashMap},
    ops::ControlFlow,
};

use djdns_api::{change::EntryChange, failure::Failure};
use djdns_base::{
    id::{Id, Kind},
    util::mutex::lock,
};
use djdns_governance::{
    operation::{Change, Operation, Register},
    seal::SealRecord,
    statement::Statement,
};
use djdns_history::SnapshotEntry;
use djdns_page::{
    Page, bundle,
    entry::{Entry, RecordSets},
    name::{Name, Owner},
    origin_version,
};
use djdns_store::{Cursor, Record};

use super::{
    rewrite::{decode_seal_record, height_after_record},
    snapshot::decode_leaves,
};
use crate::{Node, sentence};

/// Some operations and batches of a page's log, with the entries that they replaced.
pub struct EntryVersionLog {
    page: Id,
    name: Name,
    statements: HashMap<Id, Statement>,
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

    /// A statement in the log of a page, found by the index.
    pub fn stored_statement(&self, page: &Id, id: &Id) -> Option<Statement> {
        Statement::reopen(&self.store.find_in(page, id).ok()??.bytes).ok()
    }

    /// A seal in the log of a page, found by the index.
    pub fn stored_seal(&self, page: &Id, id: &Id) -> Option<SealRecord> {
        decode_seal_record(&self.store.find_in(page, id).ok()??)
    }

    /// The names of a page's founding or snapshots whose records match.
    ///
    /// # Errors
    /// [`Failure`] when the log cannot be read.
    pub fn find_initial_owners(
        &self,
        page: &Page,
        matches: &dyn Fn(&RecordSets) -> bool,
    ) -> Result<Vec<Owner>, Failure> {
        let mut owners = Vec::new();
        let mut visit = |bytes: &[u8]| {
            let entry = Entry::decode(bytes, page.name()).into_iter();
            owners.extend(entry.filter(|entry| matches(&entry.sets)).map(|entry| entry.owner));
        };
        let end = self.read_first_entries(&page.id(), &mut visit)?;
        self.read_snapshot_entries(&page.id(), end, &mut visit)?;
        Ok(owners)
    }

    /// Reads the encoded entries that a log begins with: the founding, or the first snapshot. Returns where they end.
    fn read_first_entries(
        &self,
        page: &Id,
        visit: &mut dyn FnMut(&[u8]),
    ) -> Result<Cursor, Failure> {
        let mut end = Cursor::at(u64::MAX);
        let read = self.store.read_range(page, Cursor::START..end, &mut |change, _, record| {
            if Kind::from_tag(record.kind).is_some_and(|kind| kind.is_said() || kind == Kind::Seal)
            {
                end = change;
                return ControlFlow::Break(());
            }
            visit_entries(&record, visit);
            ControlFlow::Continue(())
        });
        read.map_err(sentence)?;
        Ok(end)
    }

    /// Reads the encoded entries of the snapshots that end at a position or later.
    fn read_snapshot_entries(
        &self,
        page: &Id,
        from: Cursor,
        visit: &mut dyn FnMut(&[u8]),
    ) -> Result<(), Failure> {
        let records = self.records(page)?;
        for snapshot in records.snapshots() {
            let snapshot = snapshot?;
            if snapshot.arrival.position >= from.offset() {
                self.read_snapshot(page, &snapshot, &mut |record| visit_entries(record, visit))?;
            }
        }
        Ok(())
    }

    /// Reads the records of a snapshot. Some earlier records may come first.
    pub(crate) fn read_snapshot(
        &self,
        page: &Id,
        snapshot: &SnapshotEntry,
        visit: &mut dyn FnMut(&Record),
    ) -> Result<(), Failure> {
        let changes = Cursor::at(snapshot.start)..Cursor::at(snapshot.arrival.position + 1);
        let read = self.store.read_range(page, changes, &mut |_, _, record| {
            if record.kind == bundle::JUMP && height_after_record(&record) == Some(snapshot.height)
            {
                return ControlFlow::Break(());
            }
            visit(&record);
            ControlFlow::Continue(())
        });
        read.map_err(sentence)
    }
}

fn visit_entries(record: &Record, visit: &mut dyn FnMut(&[u8])) {
    if record.kind == bundle::ENTRIES {
        // The log was replayed when the page was loaded, so its entries are valid.
        let _ = bundle::visit_entries(&record.bytes, visit);
        return;
    }
    let leaves = decode_leaves(record.kind, &record.bytes);
    leaves.iter().filter_map(|(_, value)| Page::entry_of(&value.0)).for_each(visit);
}

impl EntryVersionLog {
    /// Reads these operations and batches, and the versions that they replaced.
    ///
    /// # Errors
    /// [`Failure`] when the log cannot be read.
    pub fn read_for_operations(
        node: &Node,
        page: &Page,
        ids: &[Id],
    ) -> Result<EntryVersionLog, Failure> {
        let mut versions = EntryVersionLog::new(page);
        let log = (page.id(), node.log_id(&page.id())?);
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
        let end = node.read_first_entries(&page.id(), &mut |entry| versions.add_entry(entry))?;
        // Only a later snapshot can have the other versions.
        if stored.iter().any(|(owner, version)| versions.initial_records(owner, *version).is_none())
        {
            node.read_snapshot_entries(&page.id(), end, &mut |entry| versions.add_entry(entry))?;
        }
        for (owner, version) in stored {
            if let Some(sets) = versions.initial_records(&owner, version) {
                lock(&node.log_lookups).cache_entry_version(log, owner, version, sets);
            }
        }
        Ok(versions)
    }

    fn new(page: &Page) -> EntryVersionLog {
        EntryVersionLog {
            page: page.id(),
            name: page.name().clone(),
            statements: HashMap::new(),
            entries: HashMap::new(),
            cached: BTreeMap::new(),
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

    fn add_entry(&mut self, bytes: &[u8]) {
        let wanted = Entry::owner_wire(bytes).and_then(|owner| self.entries.get_mut(owner));
        let Some(wanted) = wanted else { return };
        wanted.extend(Entry::decode(bytes, &self.name));
    }

    /// An operation or a batch.
    pub fn statement(&self, id: &Id) -> Option<&Statement> {
        self.statements.get(id)
    }

    /// An operation.
    pub fn operation(&self, id: &Id) -> Option<&Operation> {
        self.statement(id)?.as_operation()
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
