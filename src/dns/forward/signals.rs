//! Carries the retry policy's resends into a running exchange, and news of its server back.

use std::{
    sync::{
        Mutex,
        atomic::{AtomicBool, AtomicU32, Ordering},
    },
    time::Duration,
};

use djdns_base::util::mutex::lock;
use tokio::{sync::Notify, time::sleep};

use super::policy::{AnsweredSend, SendParams};
use crate::limits::RETRY_PAUSE_MAX;

/// The link between one exchange and its driver.
pub(super) struct ResendSignals {
    transmit: Mutex<SendParams>,
    source: ResendTrigger,
    news: Mutex<Option<ExchangeNews>>,
    has_sent: AtomicBool,
    answered_send: Mutex<AnsweredSend>,
}

/// A response that does not end its exchange.
#[derive(Clone, Copy)]
pub(super) enum ExchangeNews {
    Truncation,
    RefusedResend,
    TcpDenial,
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
        ResendSignals {
            transmit: Mutex::new(first),
            source,
            news: Mutex::default(),
            has_sent: AtomicBool::new(false),
            answered_send: Mutex::default(),
        }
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

    /// The driver polls the exchange itself, so it needs no wake-up.
    pub(crate) fn report_news(&self, news: ExchangeNews) {
        *lock(&self.news) = Some(news);
    }

    /// Reports that the query has left without an error, and has to be sent again.
    pub(crate) fn report_earlier_send(&self) {
        self.has_sent.store(true, Ordering::Relaxed);
    }

    pub(crate) fn has_earlier_send(&self) -> bool {
        self.has_sent.load(Ordering::Relaxed)
    }

    pub(crate) fn report_answered_send(&self, send: AnsweredSend) {
        *lock(&self.answered_send) = send;
    }

    pub(crate) fn answered_send(&self) -> AnsweredSend {
        *lock(&self.answered_send)
    }

    pub(crate) fn take_news(&self) -> Option<ExchangeNews> {
        lock(&self.news).take()
    }
}
