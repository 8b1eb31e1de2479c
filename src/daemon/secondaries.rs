//! Provides sealed pages to secondaries, the DNS servers that copy them by zone transfer.
//!
//! The pages are read on the shared runtime, so that queries do not wait. [`Notifier`] sends NOTIFY for
//! new seals.

use std::{
    collections::BTreeSet,
    net::SocketAddr,
    sync::{Arc, Mutex, MutexGuard},
};

use tokio::sync::Notify;

use crate::{
    dns::transfer::{Rules, Sealed},
    governance::Governance,
    id::Id,
    node::Node,
    runtime::{Spawner, spawn_blocking},
    util::mutex::lock,
};

mod notifier;

pub use notifier::Notifier;

/// Zone transfers and NOTIFY for this node's pages.
pub struct TransferService {
    node: Arc<Node>,
    pub notifier: Arc<Notifier>,
    changed: Mutex<Changed>,
    woken: Notify,
}

/// Pages that have changed since the last look.
#[derive(Default)]
struct Changed {
    pages: BTreeSet<Id>,
    all: bool,
}

impl TransferService {
    /// Starts without rules: no secondary may transfer anything.
    pub fn new(node: &Arc<Node>) -> Arc<TransferService> {
        Arc::new(TransferService {
            node: node.clone(),
            notifier: Notifier::new(),
            changed: Mutex::default(),
            woken: Notify::new(),
        })
    }

    /// Sets the rules of transfers, and the addresses that get NOTIFY.
    pub fn apply(&self, rules: Option<Rules>, secondaries: Vec<SocketAddr>) {
        self.notifier.apply(rules, secondaries);
        self.changed().all = true;
        self.woken.notify_one();
    }

    /// Follows the pages on `runtime`, and runs the notifier on the current runtime.
    pub fn follow(self: Arc<Self>, runtime: &Spawner) {
        let service = self.clone();
        let listener = move |page: &Id| {
            service.changed().pages.insert(*page);
            service.woken.notify_one();
        };
        self.node.on_change_for_secondaries(Box::new(listener));
        tokio::spawn(self.notifier.clone().run());
        runtime.spawn(self.follow_changes());
    }

    fn changed(&self) -> MutexGuard<'_, Changed> {
        lock(&self.changed)
    }

    async fn follow_changes(self: Arc<Self>) {
        let transfers = &self.notifier.transfers;
        loop {
            self.woken.notified().await;
            let changed = std::mem::take(&mut *self.changed());
            if transfers.rules().is_none() {
                // Without rules no state is kept for transfers.
                self.notifier.forget(&transfers.keep(|_| false));
                continue;
            }
            let service = self.clone();
            let _ = spawn_blocking(move || service.read_pages(&changed)).await;
        }
    }

    fn read_pages(&self, changed: &Changed) {
        let transfers = &self.notifier.transfers;
        let pages = match changed.all {
            true => self.node.pages(),
            false => changed.pages.iter().filter_map(|id| self.node.page(id)).collect(),
        };
        for page in pages.iter().map(Governance::page) {
            // A zone's serial has 32 bits and wraps around (RFC 1982).
            let sealed = Sealed { serial: page.height() as u32, state: page.state().clone() };
            let serial = sealed.serial;
            let stood = self.node.decisions(&page.id()).into_iter().map(|one| one.stood);
            let other = stood.max().filter(|stood| *stood > 0).map(|stood| stood as u32);
            if transfers.put(page.id(), page.name(), sealed, other) {
                self.notifier.begin(page.name(), serial);
            }
        }
        // Most changes remove no page, and then need no pass over all zones.
        if changed.all || pages.len() < changed.pages.len() {
            let held: BTreeSet<Id> = pages.iter().map(|page| page.page().id()).collect();
            let gone = transfers.keep(|id| {
                let is_looked_at = changed.all || changed.pages.contains(id);
                !is_looked_at || held.contains(id)
            });
            self.notifier.forget(&gone);
        }
    }
}
