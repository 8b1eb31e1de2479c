//! Finds the records that each operation in a page's log replaced.
//!
//! An operation names the version that it replaces (G3): an earlier operation, which is in the log, or an entry
//! of the founding or of a snapshot.

use std::collections::HashMap;

use crate::{
    control::request::Failure,
    governance::{
        operation::{Change, Operation, Register},
        seal::SealRecord,
        statement::Statement,
    },
    id::{Id, Kind},
    node::{Node, log::snapshot::leaves_of, sentence},
    page::{
        Page, bundle,
        entry::{Entry, RecordSets},
        name::{Name, Owner},
        origin_version,
    },
    store::Cursor,
};

/// The operations and batches in a page's log, with the entries that they replaced.
pub struct Versions {
    page: Id,
    name: Name,
    statements: HashMap<Id, Statement>,
    /// The operations that took effect with a seal, and its height.
    sealed: HashMap<Id, u64>,
    /// Entries of the founding and of snapshots, by the owner's wire form. Only owners that an operation
    /// changes.
    entries: HashMap<Box<[u8]>, Vec<Entry>>,
}

/// One change of an entry: the records before and after it.
pub struct Changed {
    pub owner: Owner,
    /// `None` if the log does not reach back so far.
    pub before: Option<RecordSets>,
    pub after: RecordSets,
}

impl Node {
    /// [`Versions::changed`] for these operations. The log is read only if one of them replaces a version that is no longer
    /// in memory: commands show what they have just sealed, and the log of a large page takes long.
    ///
    /// # Errors
    /// [`Failure`] when the log cannot be read.
    pub(crate) fn changes(&self, page: &Page, ids: &[Id]) -> Result<Vec<Option<Changed>>, Failure> {
        let below = self.state().pages.get(&page.id()).and_then(|held| held.below.clone());
        let recent = |id: &Id| {
            let record = self.store.find_in(&page.id(), id).ok()??;
            let statement = Statement::reopen(&record.bytes).ok()?;
            let set = match &statement.as_operation()?.change {
                Change::SetEntry(set) => set,
                Change::SetRoster(_) => return Some(None),
                Change::SetLink(_) => return None,
            };
            let below = below.as_ref().filter(|below| below.version(&set.owner) == set.parent)?;
            let before = below.entry(&set.owner).map(|entry| entry.sets).unwrap_or_default();
            let after = RecordSets::admit(set.sets.clone(), &set.owner, page.name()).ok()?;
            Some(Some(Changed { owner: set.owner.clone(), before: Some(before), after }))
        };
        if let Some(all) = ids.iter().map(recent).collect() {
            return Ok(all);
        }
        let versions = Versions::read(self, page)?;
        Ok(ids.iter().map(|id| versions.changed(id)).collect())
    }
}

impl Versions {
    /// Reads the log of a page.
    ///
    /// # Errors
    /// [`Failure`] when the log cannot be read.
    pub fn read(node: &Node, page: &Page) -> Result<Versions, Failure> {
        let mut versions = Versions {
            page: page.id(),
            name: page.name().clone(),
            statements: HashMap::new(),
            sealed: HashMap::new(),
            entries: HashMap::new(),
        };
        let read = node.store.read(&page.id(), Cursor::START, &mut |record| {
            versions.take_statement(record.kind, &record.bytes);
        });
        read.map_err(sentence)?;
        // The entries of a large page would fill the memory: a second reading keeps those that matter.
        if !versions.entries.is_empty() {
            let read = node.store.read(&page.id(), Cursor::START, &mut |record| {
                versions.take_entries(record.kind, &record.bytes);
            });
            read.map_err(sentence)?;
        }
        Ok(versions)
    }

    fn take_statement(&mut self, kind: u8, bytes: &[u8]) {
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

    fn take_entries(&mut self, kind: u8, bytes: &[u8]) {
        match kind {
            bundle::ENTRIES => {
                let entries = bundle::read_entries(bytes).unwrap_or_default();
                entries.iter().for_each(|entry| self.take_entry(&entry.0));
            }
            bundle::LEAVES | bundle::PART => {
                let leaves = leaves_of(kind, bytes);
                let entries = leaves.iter().filter_map(|(_, value)| Page::entry_of(&value.0));
                entries.for_each(|entry| self.take_entry(entry));
            }
            _ => {}
        }
    }

    fn take_entry(&mut self, bytes: &[u8]) {
        let wanted = Entry::owner_wire(bytes).and_then(|owner| self.entries.get_mut(owner));
        let Some(wanted) = wanted else { return };
        wanted.extend(Entry::decode(bytes, &self.name));
    }

    /// The ids of operations and batches that start with these hexadecimal digits.
    pub fn with_prefix(&self, prefix: &str) -> Vec<Id> {
        let ids = self.statements.keys().filter(|id| id.has_hex_prefix(prefix));
        let mut ids: Vec<Id> = ids.copied().collect();
        ids.sort_unstable();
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
    pub fn sealed_at(&self, id: &Id) -> Option<u64> {
        self.sealed.get(id).copied()
    }

    /// The change that an operation makes to an entry; `None` for other operations.
    pub fn changed(&self, id: &Id) -> Option<Changed> {
        let change = &self.operation(id)?.change;
        let Register::Entry(owner) = change.register() else { return None };
        let before = self.entry(&owner, change.parent());
        let after = self.entry(&owner, *id).unwrap_or_default();
        Some(Changed { owner, before, after })
    }

    /// The records of a version of an entry; `None` if the log does not have it.
    fn entry(&self, owner: &Owner, version: Id) -> Option<RecordSets> {
        let (mut version, mut linked) = (version, None);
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
                _ => break self.stored(owner, version),
            }
        };
        match linked {
            None => below,
            Some(None) => Some(RecordSets::NONE),
            Some(Some(page)) => below.unwrap_or_default().with_page(page, owner, &self.name).ok(),
        }
    }

    /// A version that no operation of the log has written.
    fn stored(&self, owner: &Owner, version: Id) -> Option<RecordSets> {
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
