//! Graceful shutdown of the listeners, with a deadline for open queries.

use tokio::{sync::watch, time::sleep};

use crate::limits::DNS_FAREWELL;

/// Signals the shutdown. Cheap to clone.
#[derive(Clone)]
pub struct ShutdownSignal(watch::Receiver<()>);

impl ShutdownSignal {
    /// The shutdown begins when the sender is dropped.
    pub fn from_receiver(stopped: watch::Receiver<()>) -> ShutdownSignal {
        ShutdownSignal(stopped)
    }

    /// Returns when the shutdown begins.
    pub(super) async fn wait_for_start(&mut self) {
        while self.0.changed().await.is_ok() {}
    }

    /// Returns [`DNS_FAREWELL`] after the shutdown has begun. Queries that are still open then get SERVFAIL.
    pub(super) async fn wait_for_grace_end(mut self) {
        self.wait_for_start().await;
        sleep(DNS_FAREWELL).await;
    }
}
