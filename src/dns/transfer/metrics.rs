//! Counts and logs the outcome of transfer requests, and reports it to a listener.
//!
//! A transfer is logged when its last message was built, or when it is dropped before that.

use std::{
    net::IpAddr,
    sync::{
        Arc, Mutex, OnceLock,
        atomic::{AtomicU64, Ordering},
    },
};

use djdns_base::util::{mutex::lock, plural::size};
use djdns_diagnostics::transfer_refusal::Refusal;
use djdns_page::name::Name;
use tokio::sync::OwnedSemaphorePermit;

use super::refusal::RecentRefusals;
use crate::{Transport, options::Client};

/// Receives the outcome of transfer requests, on the thread that answers DNS. Refusals over UDP are not reported, because their
/// source address may be forged.
type TransferObserver = Box<dyn Fn(IpAddr, &Name, TransferEvent<'_>) + Send + Sync>;

/// A request of a client for a page.
#[derive(Clone, Copy)]
pub enum TransferEvent<'r> {
    /// It is accepted, and the page has this serial.
    Asked(u32),
    /// The last message of a transfer with this serial is built.
    Transferred(u32),
    Refused(&'r Refusal),
}

/// Counters of transfer requests.
#[derive(Default)]
pub struct TransferMetrics {
    ends: [AtomicU64; End::WORDS.len()],
    refusals: [AtomicU64; Refusal::WORDS.len()],
    bytes: AtomicU64,
    recent: Mutex<RecentRefusals>,
    observer: OnceLock<TransferObserver>,
}

/// How an accepted request ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// AXFR: the whole page.
    Whole,
    /// IXFR: the changes.
    Changes,
    /// IXFR that was answered with the whole page.
    WholeForChanges,
    /// The SOA alone.
    Serial,
    /// The client disconnected or stopped reading.
    BrokenOff,
}

impl End {
    /// Names of the outcomes in metrics, in their order.
    pub const WORDS: [&str; 5] = ["axfr", "ixfr", "ixfr-whole", "soa", "broken-off"];

    fn label(self) -> &'static str {
        match self {
            End::Whole => "AXFR",
            End::Changes => "IXFR",
            End::WholeForChanges => "IXFR, whole page",
            End::Serial => "SOA",
            End::BrokenOff => "aborted",
        }
    }
}

/// Counts since the start of the process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransferCounts {
    /// Accepted requests by [`End::WORDS`].
    pub ends: Vec<(&'static str, u64)>,
    /// Refused requests by [`Refusal::WORDS`].
    pub refusals: Vec<(&'static str, u64)>,
    /// Octets of all transfer messages.
    pub bytes: u64,
}

impl TransferMetrics {
    /// Sets the observer. Returns false if there is one already.
    pub fn set_observer(&self, observer: TransferObserver) -> bool {
        self.observer.set(observer).is_ok()
    }

    pub(super) fn notify_observer(&self, from: IpAddr, page: &Name, event: TransferEvent<'_>) {
        self.observer.get().inspect(|observer| observer(from.to_canonical(), page, event));
    }

    /// Counts an answer that has the SOA alone: the client asked for no more, or is up to date.
    pub(super) fn count_soa_only_answer(&self, from: IpAddr, page: &Name, serial: u32) {
        add_to_counter(&self.ends[End::Serial as usize], 1);
        tracing::debug!("{} queried the SOA of {page}: serial {serial}", from.to_canonical());
    }

    /// Counts a refused request, and logs and reports it if due.
    pub(super) fn record_refusal(&self, client: Client, page: &Name, refusal: &Refusal, now: u64) {
        add_to_counter(&self.refusals[refusal.index()], 1);
        let from = client.address.to_canonical();
        if lock(&self.recent).is_due(from, refusal, now) {
            tracing::warn!(
                "refused to transfer {} to {from}: {refusal}",
                djdns_diagnostics::format_host(page)
            );
        }
        if client.transport != Transport::Udp {
            self.notify_observer(from, page, TransferEvent::Refused(refusal));
        }
    }

    pub fn counted(&self) -> TransferCounts {
        let get = |number: &AtomicU64| number.load(Ordering::Relaxed);
        TransferCounts {
            ends: End::WORDS.into_iter().zip(self.ends.iter().map(get)).collect(),
            refusals: Refusal::WORDS.into_iter().zip(self.refusals.iter().map(get)).collect(),
            bytes: get(&self.bytes),
        }
    }
}

/// A running transfer, which holds one of the limited slots until it ends.
pub struct RunningTransfer {
    seen: Arc<TransferMetrics>,
    to: IpAddr,
    /// Page, serial and kind of the transfer, once it has begun.
    what: Option<(Name, u32, End)>,
    records: u64,
    bytes: u64,
    _slot: OwnedSemaphorePermit,
}

impl RunningTransfer {
    /// Creates a transfer that has not sent anything.
    pub(super) fn new(
        seen: Arc<TransferMetrics>,
        to: IpAddr,
        slot: OwnedSemaphorePermit,
    ) -> RunningTransfer {
        RunningTransfer {
            seen,
            to: to.to_canonical(),
            what: None,
            records: 0,
            bytes: 0,
            _slot: slot,
        }
    }

    /// Sets what is transferred.
    pub(super) fn set_subject(&mut self, page: &Name, serial: u32, end: End) {
        self.what = Some((page.clone(), serial, end));
    }

    /// Counts a message.
    pub(super) fn record_message_sent(&mut self, records: u16, bytes: usize) {
        self.records += u64::from(records);
        self.bytes += bytes as u64;
        add_to_counter(&self.seen.bytes, bytes as u64);
    }

    /// Counts and logs the complete transfer.
    pub(super) fn record_completion(&mut self) {
        let Some((page, serial, end)) = self.what.take() else { return };
        add_to_counter(&self.seen.ends[end as usize], 1);
        self.seen.notify_observer(self.to, &page, TransferEvent::Transferred(serial));
        let to = self.to;
        let records = self.records;
        let bytes = size(self.bytes);
        tracing::info!(
            "transferred {page} with serial {serial} to {to} ({}, {records} records, {bytes})",
            end.label()
        );
    }
}

impl Drop for RunningTransfer {
    fn drop(&mut self) {
        let Some((page, serial, end)) = self.what.take().filter(|_| self.records > 0) else {
            return;
        };
        add_to_counter(&self.seen.ends[End::BrokenOff as usize], 1);
        let to = self.to;
        let records = self.records;
        tracing::info!(
            "the transfer of {page} with serial {serial} to {to} ({}) ended after {records} records. The client \
             disconnected or stopped reading",
            end.label()
        );
    }
}

fn add_to_counter(number: &AtomicU64, more: u64) {
    number.fetch_add(more, Ordering::Relaxed);
}
