//! When an encrypted connection was last used, and last heard from.

use std::{
    sync::{
        Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use djdns_base::{time::Tick, util::mutex::lock};
use tokio::time::sleep;

use crate::{
    forward::{Ambient, policy::connections::SilenceTimer},
    limits::SECURE_IDLE,
};

/// The times of a connection's queries and responses, with its clock and randomness.
pub(crate) struct Activity {
    now: fn() -> u64,
    pub(super) random: fn() -> [u64; 5],
    /// The time of the last query, in milliseconds.
    asked: AtomicU64,
    silence: Mutex<SilenceTimer>,
}

impl Activity {
    pub(super) fn new(ambient: Ambient) -> Activity {
        let Ambient { now, random } = ambient;
        Activity { now, random, asked: AtomicU64::new(now()), silence: Mutex::default() }
    }

    pub(super) fn silence_timer(&self) -> SilenceTimer {
        *lock(&self.silence)
    }

    /// Records that a query waits for the connection.
    pub(super) fn expect_response(&self, now: Tick) {
        self.asked.store(now.0, Ordering::Relaxed);
        lock(&self.silence).on_send(now);
    }

    pub(super) fn record_response(&self) {
        lock(&self.silence).on_response(Tick((self.now)()));
    }

    pub(super) fn record_handshake(&self) {
        lock(&self.silence).on_established(Tick((self.now)()));
    }

    /// Returns after [`SECURE_IDLE`] without a question.
    pub(super) async fn wait_until_idle(&self) {
        loop {
            let since = (self.now)().saturating_sub(self.asked.load(Ordering::Relaxed));
            match SECURE_IDLE.checked_sub(Duration::from_millis(since)) {
                Some(left) if !left.is_zero() => sleep(left).await,
                _ => return,
            }
        }
    }
}
