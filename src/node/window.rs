//! Collects the newest seals of a page for a snapshot (N5).
//!
//! A window can have 43,201 seals, and each names the one before it. So the log is read backwards in ranges, and each byte of it once.

use std::{cell::RefCell, collections::HashMap};

use djdns_base::id::{Id, Kind};
use djdns_governance::{
    seal::{Contents, Seal, SealRecord},
    snapshot::Window,
    statement::Statement,
};
use djdns_page::Page;
use djdns_store::{Record, Store};

use super::{Node, limits::WINDOW_READ_BYTES};

impl Node {
    /// The newest seals of a page, for a peer that installs a snapshot of it (N5). They come from
    /// the log, and from the snapshot that the log begins with.
    pub fn window(&self, id: &Id) -> Option<Window> {
        Some(self.window_at_page(self.page(id)?.page()))
    }

    /// [`Node::window`] at a seal that need not be the newest.
    pub(super) fn window_at_page(&self, page: &Page) -> Window {
        let earlier = self.lock_state().pages.get(&page.id()).and_then(|held| held.window.clone());
        let earlier = earlier.unwrap_or_default();
        let earlier_seals: HashMap<Id, &(Seal, Contents)> =
            earlier.seals.iter().map(|found| (found.0.id(), found)).collect();
        let orders = earlier.orders.iter().filter_map(|bytes| Statement::reopen(&bytes.0).ok());
        let earlier_orders: HashMap<Id, Statement> =
            orders.map(|order| (order.id(), order)).collect();

        let log =
            RefCell::new(SealReader { store: &self.store, page: page.id(), read: HashMap::new() });
        let seal = |id: &Id| -> Option<(Seal, Contents)> {
            let earlier = earlier_seals.get(id).map(|found| (*found).clone());
            earlier.or_else(|| log.borrow_mut().take_seal(id))
        };
        let statement = |id: &Id| -> Option<Statement> {
            let stored = self.store.find(id).ok().flatten();
            if let Some(record) = stored.filter(|record| record.kind == Kind::Operation as u8) {
                return Statement::reopen(&record.bytes).ok();
            }
            earlier_orders.get(id).cloned()
        };

        // A single participant signs on the newest seal, so the shortest valid window loses nothing (N13).
        let enough = if page.roster().len() == 1 { Window::SUFFICIENT_BYTES } else { usize::MAX };
        Window::gather(page, enough, &seal, &statement)
    }
}

/// Finds the seals of one log, from the newest to the oldest.
struct SealReader<'s> {
    store: &'s Store,
    page: Id,
    /// The seals of the range that was read last.
    read: HashMap<Id, Vec<u8>>,
}

impl SealReader<'_> {
    fn take_seal(&mut self, id: &Id) -> Option<(Seal, Contents)> {
        if !self.read.contains_key(id) {
            self.read_range_up_to(id);
        }

        // Without the index, or beside a damaged change, the store searches for the one record.
        let stored = || Some(self.store.find_in(&self.page, id).ok()??.bytes);
        let record = SealRecord::decode(&self.read.remove(id).or_else(stored)?).ok()?;
        Some((record.seal, record.contents))
    }

    /// Reads the change that has this seal, and the changes just before it.
    fn read_range_up_to(&mut self, id: &Id) -> Option<()> {
        let position = self.store.find_change_position(&self.page, id)?;
        let (change, _) = self.store.read_change(&self.page, position).ok()??;

        self.read.clear();
        let mut keep_seal = |record: Record| {
            if record.kind == Kind::Seal as u8 {
                self.read.insert(record.id, record.bytes);
            }
        };
        change.into_iter().for_each(&mut keep_seal);
        self.store
            .read_before(&self.page, position, WINDOW_READ_BYTES, &mut keep_seal)
            .ok()
            .map(drop)
    }
}
