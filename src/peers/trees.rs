//! Fetches the pages of the followed trees (N14).
//!
//! [`crate::node::retention::trees`] selects the pages, and [`schedule`] decides when each is requested.

use std::sync::Arc;

use tokio::time::{sleep, timeout};

use super::{Peers, Shared, queue::Job};
use crate::{
    clock,
    limits::{PEERS_LOOK_PATIENCE, TREE_PASS_PAUSE},
    runtime::spawn_blocking,
    sync::arrival::LookupState,
};

mod schedule;

use schedule::{Link, Schedule};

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
            let started = clock::tick();
            let shared = self.clone();
            let pass = spawn_blocking(move || {
                shared.update_lookups(&mut schedule);
                shared.request_tree_pages(&mut schedule);
                schedule
            });
            schedule = pass.await.unwrap_or_default();
            sleep(TREE_PASS_PAUSE.max(clock::tick().since(started) * PAUSE_FACTOR)).await;

            let now = clock::tick();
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

        let states = self.query_engine(PEERS_LOOK_PATIENCE, |engine| {
            Vec::from_iter(
                running.into_iter().map(|link| (engine.take_lookup_state(&link.0), link)),
            )
        });
        for (state, link) in states.unwrap_or_default() {
            if let LookupState::TooLarge { bytes_max } = state {
                self.node.note_too_large_for_tree(link.0, bytes_max);
            }
            schedule.on_state(&link, state, clock::tick());
        }
    }

    fn request_tree_pages(&self, schedule: &mut Schedule) {
        let missing = self.node.select_trees().missing;
        let links: Vec<Link> =
            missing.iter().map(|(link, _)| (link.page, link.name.clone())).collect();
        let mut step = schedule.step(&links, clock::tick());

        for (page, _) in step.cancel {
            self.queue.add(Job::UnwantForTree(page));
        }
        for (link, (lacking, bytes_max)) in links.iter().zip(missing) {
            if step.request.remove(link) {
                self.queue.add(Job::WantForTree(lacking, bytes_max));
            }
        }
    }
}
