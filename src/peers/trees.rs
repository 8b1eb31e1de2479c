//! Fetches the pages of the followed trees (N14).
//!
//! [`crate::node::retention::trees`] selects the pages, and [`schedule`] decides when each is requested.

use std::sync::Arc;

use tokio::time::{sleep, timeout};

use super::{Peers, Shared, queue::Job};
use crate::{
    id::Id,
    limits::{PEERS_LOOK_PATIENCE, TREE_PASS_PAUSE},
    runtime::spawn_blocking,
    sync::arrival::LookupState,
    system,
};

mod schedule;

use schedule::Schedule;

/// The pause after a pass is at least this multiple of its duration, so that a large tree takes little of a processor.
const PAUSE_FACTOR: u32 = 4;

impl Peers {
    /// Notes that the user has changed which trees are followed.
    pub(crate) fn on_trees_changed(&self) {
        self.shared.trees.notify_one();
    }
}

impl Shared {
    /// Selects the pages again after each change of a page.
    pub(super) async fn keep_trees(self: Arc<Self>) {
        let mut schedule = Schedule::default();
        loop {
            let started = system::tick();
            let shared = self.clone();
            let pass = spawn_blocking(move || {
                shared.update_lookups(&mut schedule);
                shared.request_tree_pages(&mut schedule);
                schedule
            });
            schedule = pass.await.unwrap_or_default();
            sleep(TREE_PASS_PAUSE.max(system::tick().since(started) * PAUSE_FACTOR)).await;

            let now = system::tick();
            match schedule.wake_at(now) {
                Some(at) => _ = timeout(at.since(now), self.trees.notified()).await,
                None => self.trees.notified().await,
            }
        }
    }

    fn update_lookups(&self, schedule: &mut Schedule) {
        let running = schedule.running();
        if running.is_empty() {
            return;
        }

        let states: Option<Vec<(Id, LookupState)>> =
            self.query_engine(PEERS_LOOK_PATIENCE, |engine| {
                running.into_iter().map(|page| (page, engine.take_lookup_state(&page))).collect()
            });
        for (page, state) in states.unwrap_or_default() {
            if let LookupState::TooLarge { bytes_max } = state {
                self.node.note_too_large_for_tree(page, bytes_max);
            }
            schedule.on_state(&page, state, system::tick());
        }
    }

    fn request_tree_pages(&self, schedule: &mut Schedule) {
        let missing = self.node.select_trees().missing;
        let pages: Vec<Id> = missing.iter().map(|(link, _)| link.page).collect();
        let step = schedule.step(&pages, system::tick());

        for page in step.cancel {
            self.queue.add(Job::UnwantForTree(page));
        }
        for (link, bytes_max) in
            missing.into_iter().filter(|(link, _)| step.request.contains(&link.page))
        {
            self.queue.add(Job::WantForTree(link, bytes_max));
        }
    }
}
