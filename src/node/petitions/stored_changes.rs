//! Remembers when operations were stored, and which requests their ballots cite (G13).
//!
//! A batch is one change of the log. Without this cache, each request in a batch would read the whole batch again.

use std::{
    collections::{HashMap, HashSet},
    sync::{Arc, Mutex},
};

use djdns_base::{
    id::{Id, Kind},
    util::mutex::lock,
};
use djdns_governance::statement::Statement;
use djdns_store::{Record, Store};

use crate::log::replay::{NOTE, Note};

/// The most statements that are remembered (choice: the operations and ballots for a full inbox, in about 1 MB).
const STATEMENTS_MAX: usize = 14_000;

/// The facts about the records that were appended together.
pub(super) struct StoredChange {
    /// When this node stored them, in seconds since 1970.
    pub time: Option<u64>,
    /// Each operation in a ballot that cites a request, with that request. A sync stores rival proposals together.
    pub cited: HashSet<(Id, Id)>,
}

/// The changes that were read lately, by the ids of their statements.
#[derive(Default)]
pub(super) struct StoredChangeCache(Mutex<HashMap<Id, Arc<StoredChange>>>);

impl StoredChange {
    fn from_records(records: &[Record]) -> StoredChange {
        let note = records.iter().find(|record| record.kind == NOTE);

        let mut cited = HashSet::new();
        for record in records.iter().filter(|record| record.kind == Kind::Ballot as u8) {
            let Ok(statement) = Statement::reopen(&record.bytes) else { continue };
            let Some(ballot) = statement.as_ballot() else { continue };
            let Some(citation) = statement.reason().marks.citation else {
                continue;
            };
            cited.extend(ballot.rows.iter().map(|(operation, _)| (*operation, citation.request)));
        }

        StoredChange {
            time: note.and_then(|note| Note::read(&note.bytes)).map(|note| note.time),
            cited,
        }
    }
}

impl StoredChangeCache {
    /// The change that has a statement. `None` unless the index finds it.
    pub(crate) fn get(
        &self,
        store: &Store,
        page: &Id,
        statement: &Id,
    ) -> Option<Arc<StoredChange>> {
        if let Some(change) = lock(&self.0).get(statement) {
            return Some(change.clone());
        }

        let records = store.read_change_containing(page, statement)?;
        let change = Arc::new(StoredChange::from_records(&records));

        let mut known = lock(&self.0);
        if known.len() + records.len() > STATEMENTS_MAX {
            known.clear();
        }
        let ids = records.iter().map(|record| record.id).filter(|id| *id != Id::ZERO);
        for id in ids.take(STATEMENTS_MAX).chain([*statement]) {
            known.insert(id, change.clone());
        }
        Some(change)
    }

    pub(crate) fn clear(&self) {
        *lock(&self.0) = HashMap::new();
    }
}
