//! Carries the retry policy's resends into a running exchange, and news of its server back.

use std::{
    sync::{
        Mutex,
        atomic::{AtomicBool, AtomicU32, Ordering},
    },
    time::Duration,
};

use tokio::{sync::Notify, time::sleep};

use super::policy::SendParams;
use crate::{limits::RETRY_PAUSE_MAX, util::mutex::lock};

/// The link between one exchange and its driver.
pub(super) struct ResendSignals {
    transmit: Mutex<SendParams>,
    source: ResendTrigger,
    has_response: AtomicBool,
}

/// What triggers the resends.
enum ResendTrigger {
    Driver(Notify),
    /// The longest pause of the policy, for an exchange on its own. It has the number of sends.
    Timer(AtomicU32),
}

impl ResendSignals {
    pub(crate) fn new(first: SendParams) -> ResendSignals {
        let source = ResendTrigger::Driver(Notify::new());
        ResendSignals { transmit: Mutex::new(first), source, has_response: AtomicBool::new(false) }
    }

    /// For an exchange that has no driver, and knows nothing about its server.
    pub(crate) fn without_driver() -> ResendSignals {
        let source = ResendTrigger::Timer(AtomicU32::new(1));
        ResendSignals { source, ..ResendSignals::new(SendParams::first(RETRY_PAUSE_MAX)) }
    }

    pub(crate) fn request_resend(&self, transmit: SendParams) {
        *lock(&self.transmit) = transmit;
        if let ResendTrigger::Driver(notify) = &self.source {
            notify.notify_one();
        }
    }

    /// Waits until the query has to be sent again.
    pub(crate) async fn wait_for_resend(&self) -> SendParams {
        match &self.source {
            ResendTrigger::Driver(notify) => {
                notify.notified().await;
                *lock(&self.transmit)
            }
            ResendTrigger::Timer(sends) => {
                Box::pin(sleep(RETRY_PAUSE_MAX)).await;
                let sends = sends.fetch_add(1, Ordering::Relaxed);
                SendParams::next(RETRY_PAUSE_MAX, sends, RETRY_PAUSE_MAX * sends)
            }
        }
    }

    /// The server's pause at the last send.
    pub(crate) fn retry_delay(&self) -> Duration {
        lock(&self.transmit).pause
    }

    /// Reports a response that does not end the exchange. The driver polls the exchange itself, so it needs no wake-up.
    pub(crate) fn report_response(&self) {
        self.has_response.store(true, Ordering::Relaxed);
    }

    pub(crate) fn take_response_flag(&self) -> bool {
        self.has_response.swap(false, Ordering::Relaxed)
    }
}
