//! Statements that do not count yet, to be requested again later (N3).
//!
//! A statement may wait for another one: a ballot for its operation, an attestation for the presence that names its
//! node.
//!
//! They are requested again after the next seal, after a timeout, and as soon as all announced statements have arrived
//! and one of them was new. A peer could trigger that with many new statements, so the pauses grow up to
//! [`LATER_FIRST`].

use std::{collections::BTreeSet, time::Duration};

use djdns_base::{id::Id, time::Tick};

use super::peer_manager::PeerManager;
use crate::limits::*;

/// The deferred statements of one page.
#[derive(Default)]
pub(crate) struct DeferredStatements {
    /// At most [`LATER_MAX`].
    ids: BTreeSet<Id>,
    /// The timeout after which they are requested again; none: there are none.
    at: Option<Tick>,
    pauses: u32,
    /// Whether a new statement was admitted since.
    is_changed: bool,
    /// The earliest time for a retry after new statements, in ticks, and the number of such retries.
    soon_at: Tick,
    soons: u32,
}

impl DeferredStatements {
    pub(crate) fn is_empty(&self) -> bool {
        self.ids.is_empty()
    }

    pub(crate) fn contains(&self, id: &Id) -> bool {
        self.ids.contains(id)
    }

    /// Defers a statement.
    pub(crate) fn defer(&mut self, id: Id, manager: &mut PeerManager) {
        if self.ids.len() < LATER_MAX {
            self.ids.insert(id);
        }
        if self.at.is_none() {
            self.at = Some(manager.jittered_deadline(exponential_backoff(
                LATER_FIRST,
                self.pauses,
                LATER_RETRY_MAX,
            )));
            self.pauses += 1;
        }
    }

    /// Notes that a new statement was admitted.
    pub(crate) fn on_statement_admitted(&mut self) {
        self.is_changed |= !self.ids.is_empty();
    }

    /// Returns when to request the statements again, and forgets them if that is now. None: there are none.
    /// `is_settled`: all announced statements have arrived.
    pub(crate) fn poll_retry_time(
        &mut self,
        is_settled: bool,
        manager: &mut PeerManager,
    ) -> Option<Tick> {
        let now = manager.now.tick();
        let at = self.at?;
        let soon_at = self.soon_at.max(now);
        if self.is_changed && is_settled && soon_at < at {
            if soon_at == now {
                // The timeout stays as it is.
                self.clear();
                self.soon_at = manager.jittered_deadline(exponential_backoff(
                    SETTLE_TIME,
                    self.soons,
                    LATER_FIRST,
                ));
                self.soons += 1;
            }
            return Some(soon_at);
        }
        if at <= now {
            self.at = None;
            let is_empty = self.ids.is_empty();
            self.clear();
            return (!is_empty).then_some(at);
        }
        Some(at)
    }

    fn clear(&mut self) {
        self.ids.clear();
        self.is_changed = false;
    }
}

/// A span that doubles each time, up to the last.
fn exponential_backoff(first: Duration, times: u32, last: Duration) -> Duration {
    first.saturating_mul(1 << times.min(16)).min(last)
}
