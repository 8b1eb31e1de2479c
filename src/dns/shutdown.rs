//! Graceful shutdown of the listeners, with a deadline for open queries.

use tokio::{sync::watch, time::sleep};

use crate::limits::DNS_FAREWELL;

/// Signals the shutdown. Cheap to clone.
#[derive(Clone)]
pub(super) struct Shutdown(watch::Receiver<()>);

impl Shutdown {
    /// The shutdown begins when the sender is dropped.
    pub(super) fn when(stopped: watch::Receiver<()>) -> Shutdown {
        Shutdown(stopped)
    }

    /// Returns when the shutdown begins.
    pub(super) async fn begun(&mut self) {
        while self.0.changed().await.is_ok() {}
    }

    /// Returns [`DNS_FAREWELL`] after the shutdown has begun. Queries that are still open then get SERVFAIL.
    pub(super) async fn grace_ended(mut self) {
        self.begun().await;
        sleep(DNS_FAREWELL).await;
    }
}
