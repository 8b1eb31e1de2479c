//! Fetches proofs of known seals (T9) and skipped history (N18) in the background.
//!
//! Each page with such work has a task that retries with backoff. The work itself blocks, and runs on threads of its own, so a
//! slow peer delays neither the sync engine nor a query.

mod work;

use std::{
    collections::HashMap,
    sync::{Arc, Mutex},
    time::Duration,
};

use djdns_base::{id::Id, time::Tick, util::backoff::Backoff};
use djdns_node::known_seals;
use djdns_os::{clock, runtime::spawn_blocking};
use tokio::{
    sync::{Notify, Semaphore, oneshot},
    time::{sleep, timeout},
};

use self::work::PendingProofWork;
use super::{PeersContext, lock};

/// The pause before an attempt (choice: a new peer has reported its pages, and the engine has asked it first).
const ATTEMPT_DELAY: Duration = Duration::from_millis(500);
/// The pauses between attempts while no new peer connects (choice).
const RETRY_BACKOFF: Backoff = Backoff::new(Duration::from_secs(2), Duration::from_hours(6));
/// The part of that pause which no new peer ends, as a multiple of the attempt's duration (choice: new peers cannot keep a node busy).
const MIN_PAUSE_FACTOR: u32 = 10;
/// The pause between two checks of all pages, as a multiple of the duration of a check (choice).
const SCAN_PAUSE_FACTOR: u32 = 500;
/// The chosen pages, and the other pages, that are worked on at the same time (choice: each holds a history in memory).
const CONCURRENT_PAGES_MAX: usize = 2;

pub(super) struct ProofTasks {
    /// The pages with a task: the work as it was last seen, and what ends the task's pause.
    running: Mutex<HashMap<Id, (PendingProofWork, Arc<Notify>)>>,
    page_changed: Notify,
    /// Strangers' pages have their own workers, so that they delay no club.
    for_chosen: Semaphore,
    for_strangers: Semaphore,
}

impl Default for ProofTasks {
    fn default() -> ProofTasks {
        ProofTasks {
            running: Mutex::default(),
            page_changed: Notify::new(),
            for_chosen: Semaphore::new(CONCURRENT_PAGES_MAX),
            for_strangers: Semaphore::new(CONCURRENT_PAGES_MAX),
        }
    }
}

impl ProofTasks {
    pub(crate) fn on_page_changed(&self) {
        self.page_changed.notify_one();
    }

    pub(crate) fn on_peer_joined(&self) {
        for (_, wake) in lock(&self.running).values() {
            wake.notify_one();
        }
    }
}

/// Starts a task for each page that has work.
pub(super) async fn run_proof_scheduler(shared: Arc<PeersContext>) {
    let mut scan_at = Tick::START;
    loop {
        // A change of a parent can change the known seal of any other page, so all pages are checked from time to time.
        let started = clock::monotonic_now();
        let scans_all = started >= scan_at;
        let scanning = shared.clone();
        let _ = spawn_blocking(move || start_tasks(&scanning, scans_all)).await;
        if scans_all {
            scan_at = started + clock::monotonic_now().since(started) * SCAN_PAUSE_FACTOR;
        }

        sleep(ATTEMPT_DELAY).await;
        let changed = shared.proof_tasks.page_changed.notified();
        if scans_all {
            changed.await;
        } else {
            let _ = timeout(scan_at.since(clock::monotonic_now()), changed).await;
        }
    }
}

fn start_tasks(shared: &Arc<PeersContext>, scans_all: bool) {
    for page in known_seals::take_changed_pages(&shared.node, scans_all) {
        if let Err(failure) = known_seals::raise_repair_floor(&shared.node, &page) {
            tracing::debug!(%page, %failure, "the known seal was not stored");
        }
        let Some(work) = PendingProofWork::for_page(&shared.node, &page) else { continue };

        let mut running = lock(&shared.proof_tasks.running);
        if let Some((earlier, wake)) = running.get_mut(&page) {
            if *earlier != work {
                *earlier = work;
                wake.notify_one();
            }
            continue;
        }

        let wake = Arc::new(Notify::new());
        running.insert(page, (work, wake.clone()));
        shared.runtime.spawn(retry_until_done(shared.clone(), page, wake));
    }
}

async fn retry_until_done(shared: Arc<PeersContext>, page: Id, wake: Arc<Notify>) {
    let tasks = &shared.proof_tasks;
    for failures in 0.. {
        sleep(ATTEMPT_DELAY).await;
        let is_chosen = lock(&tasks.running).get(&page).is_some_and(|(work, _)| work.is_chosen);
        let workers = if is_chosen { &tasks.for_chosen } else { &tasks.for_strangers };
        let permit = workers.acquire().await;

        let started = clock::monotonic_now();
        let (sender, result) = oneshot::channel();
        let working = shared.clone();
        // If no thread starts, the sender is dropped, and the attempt counts as failed.
        let _ = std::thread::Builder::new().name("history".to_owned()).spawn(move || {
            let _ = sender.send(work::attempt_pending_work(&working, &page));
        });
        if result.await == Ok(true) {
            break;
        }
        drop(permit);

        let pause = RETRY_BACKOFF.nth_delay(failures);
        sleep(pause.min(clock::monotonic_now().since(started) * MIN_PAUSE_FACTOR)).await;
        let _ = timeout(pause, wake.notified()).await;
    }

    // New work may have come during the last attempt.
    lock(&tasks.running).remove(&page);
    tasks.on_page_changed();
}
