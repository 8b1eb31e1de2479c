//! The index in memory, for stores without a real disk. It is rebuilt at each opening.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard},
};

use djdns_base::{id::Id, util::mutex::lock};

use crate::{frame::LogPosition, log::RecordLocation};

#[derive(Default)]
pub(crate) struct MemoryIndex(Mutex<Tables>);

#[derive(Default)]
struct Tables {
    /// By record id and page id, because two pages can have the same statement.
    spots: BTreeMap<(Id, Id), RecordLocation>,
    /// The position up to which each page is indexed.
    places: BTreeMap<Id, LogPosition>,
}

impl MemoryIndex {
    pub(crate) fn indexed_positions(&self) -> BTreeMap<Id, LogPosition> {
        self.tables().places.clone()
    }

    pub(crate) fn add(&self, page: &Id, spots: &[(Id, RecordLocation)], end: &LogPosition) {
        let mut tables = self.tables();
        tables.spots.extend(spots.iter().map(|(id, spot)| ((*id, *page), *spot)));
        tables.places.insert(*page, *end);
    }

    pub(crate) fn find(&self, id: &Id) -> Vec<(Id, RecordLocation)> {
        let tables = self.tables();
        let from_here = tables.spots.range((*id, Id::ZERO)..);
        let rows = from_here.take_while(|((found, _), _)| found == id);
        rows.map(|((_, page), spot)| (*page, *spot)).collect()
    }

    pub(crate) fn ids_with_prefix(&self, prefix: &str) -> Vec<Id> {
        let tables = self.tables();
        let ids = tables.spots.keys().map(|(id, _)| *id);
        let mut ids: Vec<Id> = ids.filter(|id| id.has_hex_prefix(prefix)).collect();
        ids.dedup();
        ids
    }

    pub(crate) fn remove_page(&self, page: &Id) {
        let mut tables = self.tables();
        tables.spots.retain(|(_, of), _| of != page);
        tables.places.remove(page);
    }

    fn tables(&self) -> MutexGuard<'_, Tables> {
        lock(&self.0)
    }
}
