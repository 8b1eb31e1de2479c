//! Tracks requests for parts of a state, and detects slow peers for hedging.
//!
//! Late parts are requested from a second peer as well. A peer that answers steadily is not late, however slow its line
//! is.

use std::time::Duration;

use djdns_base::{
    key::PublicKey,
    time::{Tick, to_millis},
};
use djdns_page::trie::{Fetch, Path};

use super::message::{Part, Parts};
use crate::limits::*;

/// Requests for parts that are under way.
#[derive(Default)]
pub(crate) struct InFlightRequests {
    rows: Vec<PendingPartsRequest>,
    /// Moving averages of the milliseconds per answer, and of the parts in it, in sixteenths. An answer with many parts
    /// takes longer than one with a single part.
    took: u64,
    given: u64,
}

/// A request to one peer.
struct PendingPartsRequest {
    peer: PublicKey,
    parts: Parts,
    /// When an answer of its peer is late at the earliest.
    peer_late_at: Tick,
    /// When it was sent, or when its peer last answered another one.
    since: Tick,
    /// Whether it repeats a late request, and whether another request repeats it.
    is_hedge: bool,
    is_hedged: bool,
}

impl InFlightRequests {
    /// The number of requests, without hedges.
    pub(crate) fn count(&self) -> usize {
        self.rows.iter().filter(|row| !row.is_hedge).count()
    }

    /// Whether no more parts may be requested. A response may trickle for long, so it takes no place once others have brought
    /// its parts.
    pub(crate) fn is_full(&self, fetch: &Fetch) -> bool {
        let is_needed = |row: &PendingPartsRequest| {
            row.parts.parts.iter().any(|part| fetch.lacks(&part.path, &part.hash))
        };
        self.rows.iter().filter(|row| !row.is_hedge && is_needed(row)).count() >= FAR_ASKS_MAX
    }

    /// When each hedge ceases to take a place, because it may trickle too.
    fn hedges_overdue_at(&self, now: Tick) -> impl Iterator<Item = Tick> {
        let hedges = self.rows.iter().filter(|row| row.is_hedge);
        hedges.map(|row| row.since + ASK_PATIENCE).filter(move |at| *at > now)
    }

    /// When a request is late: after twice the expected time for its parts, and not before any answer of its peer would
    /// be. The expected time follows the newest averages.
    fn late_at(&self, row: &PendingPartsRequest) -> Tick {
        let most = to_millis(LATE_MAX);
        let parts = row.parts.parts.len() as u64;
        let span = (2 * 16 * parts * self.took).checked_div(self.given).unwrap_or(most).min(most);
        row.peer_late_at.max(row.since + Duration::from_millis(span))
    }

    /// Adds a request. An answer of the peer is late at `peer_late_at` at the earliest.
    pub(crate) fn record_request(
        &mut self,
        peer: &PublicKey,
        parts: Parts,
        peer_late_at: Tick,
        now: Tick,
    ) {
        let is_hedge = false;
        let is_hedged = false;
        let peer = *peer;
        self.rows.push(PendingPartsRequest {
            peer,
            parts,
            peer_late_at,
            since: now,
            is_hedge,
            is_hedged,
        });
    }

    /// Adds a request to a second peer for late parts of `owing`.
    pub(crate) fn record_hedge_request(
        &mut self,
        owing: &PublicKey,
        peer: &PublicKey,
        parts: Parts,
        peer_late_at: Tick,
        now: Tick,
    ) {
        let covers = |row: &PendingPartsRequest| {
            let mut paths = row.parts.parts.iter().map(|part| &part.path);
            row.peer == *owing && paths.any(|path| parts.parts.iter().any(|p| p.path == *path))
        };
        self.rows.iter_mut().filter(|row| covers(row)).for_each(|row| row.is_hedged = true);
        self.record_request(peer, parts, peer_late_at, now);
        self.rows.last_mut().into_iter().for_each(|row| row.is_hedge = true);
    }

    /// The next late request whose parts are still lacking, with its peer. None while there are enough hedges.
    pub(crate) fn find_late_request(
        &self,
        now: Tick,
        fetch: &Fetch,
    ) -> Option<(PublicKey, Vec<Part>)> {
        if self.hedges_overdue_at(now).count() >= FAR_HEDGES_MAX {
            return None;
        }
        let late = self.rows.iter().filter(|row| !row.is_hedged && self.late_at(row) <= now);
        let lacking = |row: &PendingPartsRequest| {
            let parts = row.parts.parts.iter();
            let parts: Vec<Part> =
                parts.filter(|part| fetch.lacks(&part.path, &part.hash)).cloned().collect();
            (!parts.is_empty()).then_some((row.peer, parts))
        };
        late.filter_map(lacking).next()
    }

    /// When the next request is late, or may be hedged.
    pub(crate) fn next_late_at(&self, now: Tick) -> Option<Tick> {
        let open = self.rows.iter().filter(|row| !row.is_hedged);
        open.map(|row| self.late_at(row))
            .filter(|at| *at > now)
            .chain(self.hedges_overdue_at(now))
            .min()
    }

    /// Removes a request that has ended, with an answer or without.
    pub(crate) fn on_request_ended(
        &mut self,
        peer: &PublicKey,
        asked: &Parts,
        is_answer: bool,
        now: Tick,
    ) {
        let is_it = |row: &PendingPartsRequest| row.peer == *peer && row.parts == *asked;
        let Some(at) = self.rows.iter().position(is_it) else { return };
        let row = self.rows.swap_remove(at);
        if !is_answer {
            // The requests that a failed hedge has repeated need another one.
            let is_repeated = |part: &Part| row.is_hedge && row.parts.parts.contains(part);
            for other in &mut self.rows {
                other.is_hedged &= !other.parts.parts.iter().any(is_repeated);
            }
            return;
        }
        self.took = self.took * 3 / 4 + to_millis(now.since(row.since));
        self.given = self.given * 3 / 4 + 16 * row.parts.parts.len() as u64;
        for other in self.rows.iter_mut().filter(|row| row.peer == *peer) {
            other.peer_late_at += now.since(other.since);
            other.since = now;
        }
    }

    /// Whether any request contains this part.
    pub(crate) fn is_part_requested(&self, path: &Path) -> bool {
        self.rows.iter().any(|row| row.parts.parts.iter().any(|part| part.path == *path))
    }
}
