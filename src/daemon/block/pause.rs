//! Suspends all blocks for a time. A pause is stored, so that it outlasts a restart.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use djdns_api::{block::BlockError, limits::BLOCK_PAUSE_MAX};
use djdns_base::{time::Timestamp, util::mutex::lock};
use djdns_node::Node;
use djdns_os::{clock, file_system, runtime::spawn_blocking};
use djdns_store::files::BLOCK_PAUSE;
use tokio::{sync::Notify, time::timeout};

use super::schedule::Pause;

pub struct PauseSwitch {
    node: Arc<Node>,
    pause: Mutex<Option<Pause>>,
    /// Makes the timer read the pause and the clock again.
    pub(super) changed: Notify,
}

impl PauseSwitch {
    /// Continues a stored pause.
    pub(super) fn load(node: &Arc<Node>) -> PauseSwitch {
        let stored = serde_json::from_slice::<Pause>(&node.store.load(BLOCK_PAUSE)).ok();
        if stored.is_some_and(|pause| !pause.time_left(clock::wall_clock_now()).is_zero()) {
            node.set_blocking_paused(true);
        }
        PauseSwitch { node: node.clone(), pause: Mutex::new(stored), changed: Notify::new() }
    }

    /// Begins a pause, in place of any other. Returns its end.
    pub fn start(&self, duration: Duration) -> Result<Timestamp, BlockError> {
        if duration.as_secs() == 0 || duration > BLOCK_PAUSE_MAX {
            return Err(BlockError::PauseDuration);
        }
        let from = clock::wall_clock_now();
        let until = from + duration;

        self.replace(&mut lock(&self.pause), Some(Pause { from, until }));
        tracing::info!(seconds = duration.as_secs(), "blocking is paused");
        Ok(until)
    }

    /// Returns whether there was a pause.
    pub fn resume(&self) -> bool {
        let mut pause = lock(&self.pause);
        let was_paused = pause.is_some();
        if was_paused {
            self.replace(&mut pause, None);
            tracing::info!("blocking is resumed");
        }
        was_paused
    }

    pub(super) fn until(&self) -> Option<Timestamp> {
        let pause = (*lock(&self.pause))?;
        (!pause.time_left(clock::wall_clock_now()).is_zero()).then_some(pause.until)
    }

    /// Ends each pause in time. Without a pause it has no timer.
    pub(super) async fn run_timer(self: Arc<Self>) {
        // A daemon that has never paused starts no thread for this.
        if lock(&self.pause).is_none() {
            self.changed.notified().await;
        }
        loop {
            let switch = self.clone();
            match spawn_blocking(move || switch.end_if_due()).await {
                Ok(Some(left)) => _ = timeout(left, self.changed.notified()).await,
                Ok(None) => self.changed.notified().await,
                Err(_) => return,
            }
        }
    }

    /// Returns the time that is left of a pause that goes on.
    fn end_if_due(&self) -> Option<Duration> {
        let mut pause = lock(&self.pause);
        let left = (*pause)?.time_left(clock::wall_clock_now());
        if left.is_zero() {
            self.replace(&mut pause, None);
            tracing::info!("the pause of blocking has ended");
            return None;
        }
        Some(left)
    }

    fn replace(&self, current: &mut Option<Pause>, next: Option<Pause>) {
        *current = next;
        self.node.set_blocking_paused(next.is_some());
        self.changed.notify_one();

        let content = serde_json::to_vec(&next).unwrap_or_default();
        if let Err(error) = self.node.store.save(BLOCK_PAUSE, &content) {
            // On a full disk, a restart must not bring an earlier pause back.
            let _ = file_system::remove_file(&self.node.data_dir().join(BLOCK_PAUSE.name));
            let error = anyhow::Error::from(error);
            tracing::warn!("the pause of blocking is not saved, so a restart ends it: {error:#}");
        }
    }
}
