//! Fetches the ladder of a large page in parts, with each presence once (N20).
//!
//! A snapshot and a light copy ask for a ladder as one request, and get its proofs as one result. In between, [`LadderSync`]
//! fetches the parts. It keeps what has arrived, so that a fetch from any peer continues after a failure.

mod fetch;
mod message;
mod serve;

use std::{collections::BTreeSet, time::Duration};

use self::fetch::LadderFailure;
pub(crate) use self::{
    fetch::{Begun, LadderFetch, seats_of},
    message::{HeadsRequest, LadderRequest, decode_proofs},
    serve::{PARTS_BYTES, respond},
};
pub(super) use self::{
    message::HEIGHTS_MAX,
    serve::{expanded_bytes, ladder_through, whole_ladder},
};
use super::{
    Event,
    context::PageContext,
    message::CertificatesRequest,
    peer_manager::{Form, PeerManager},
};
use crate::{
    governance::chain::ChainProof,
    key::PublicKey,
    limits::{ANSWER_BYTES_MAX, ASK_PATIENCE, LADDER_MEMORY_MAX, LIGHT_RETRY, PAUSE_MAX},
    page::trie::Excerpt,
    time::Tick,
};

/// The rate below which another peer takes a transfer over (choice: a peer cannot hold a page up by sending slowly).
const BYTES_PER_SECOND_MIN: u64 = 32 * 1024;
/// The pause of such a peer (choice: short, because this machine's own line may be the slow line).
const SLOW_PEER_PAUSE: Duration = Duration::from_secs(20);
/// How long past its time a peer may take for one response (choice: the first parts at 64 kbit/s).
const RESPONSE_GRACE: Duration = Duration::from_secs(40);
/// The excerpts of earlier transfers that are kept (choice: each is searched for every part).
const LEFTOVERS_MAX: usize = 256;

/// The result of a request for a ladder. Without proofs, the request has failed.
pub(super) struct Outcome {
    pub peer: PublicKey,
    pub above: CertificatesRequest,
    pub proofs: Option<Vec<ChainProof>>,
}

/// The transfers of one page's ladder.
#[derive(Default)]
pub(super) struct LadderSync {
    /// At most one transfer runs, so that no seat travels twice.
    transfer: Option<Transfer>,
    /// What earlier transfers have brought, and its memory.
    leftovers: Vec<Excerpt>,
    leftover_memory: usize,
    /// The seats of the stored copy.
    stored: Vec<Excerpt>,
    received_bytes: u64,
    /// The connected peers whose response was given up. Each loses only one, because this machine's own line may be the slow line.
    interrupted: BTreeSet<PublicKey>,
    outcomes: Vec<Outcome>,
}

struct Transfer {
    /// Tells the responses of transfers apart.
    number: u64,
    peer: PublicKey,
    above: CertificatesRequest,
    fetch: Box<LadderFetch>,
    is_asked: bool,
    /// When it counts as slow, unless more arrives.
    slow_at: Tick,
}

impl LadderSync {
    /// The bytes of all parts so far.
    pub(crate) fn received_bytes(&self) -> u64 {
        self.received_bytes
    }

    /// Sets the seats of the stored copy, for the next request.
    pub(crate) fn set_stored(&mut self, seats: Vec<Excerpt>, page: &mut PageContext) {
        self.stored = seats;
        self.update_terms(page);
    }

    fn update_terms(&self, page: &mut PageContext) {
        page.ladder.has_seats = !(self.stored.is_empty() && self.leftovers.is_empty());
        page.ladder.is_busy = self.transfer.is_some();
    }

    /// Frees what was kept for a later transfer.
    pub(crate) fn forget(&mut self) {
        if self.transfer.is_none() {
            self.leftovers = Vec::new();
            self.leftover_memory = 0;
            self.received_bytes = 0;
            self.interrupted.clear();
        }
    }

    pub(crate) fn take_outcomes(&mut self) -> Vec<Outcome> {
        std::mem::take(&mut self.outcomes)
    }

    /// Requests the next parts.
    pub(crate) fn run(&mut self, page: &mut PageContext, manager: &mut PeerManager) {
        self.interrupt_trickle(page, manager);

        let Some(transfer) = self.transfer.as_mut().filter(|transfer| !transfer.is_asked) else { return };
        let request = transfer.fetch.request().filter(|_| page.peers.contains_key(&transfer.peer));
        let Some(request) = request else { return self.end(None, page) };

        let form = Form::Parts(transfer.number);
        transfer.is_asked = page.ask_parts(&transfer.peer, transfer.above, form, request, manager);
        if !transfer.is_asked {
            page.wake(manager.now.tick() + LIGHT_RETRY);
        }
    }

    /// Ends a transfer whose response trickles, so that another peer gets its turn.
    fn interrupt_trickle(&mut self, page: &mut PageContext, manager: &mut PeerManager) {
        let Some(transfer) = self.transfer.as_ref().filter(|transfer| transfer.is_asked) else {
            return;
        };
        let peer = transfer.peer;
        self.interrupted.retain(|peer| page.peers.contains_key(peer));
        if page.peers.len() < 2 || self.interrupted.contains(&peer) {
            return;
        }

        let overdue_at = transfer.slow_at + RESPONSE_GRACE;
        if overdue_at > manager.now.tick() {
            return page.wake(overdue_at);
        }

        // The response would be dropped, and fill the line until then.
        let form = Form::Parts(transfer.number);
        let request = manager.asks_of(&page.id).find(|(_, asked)| asked.form == form);
        if let Some(ask) = request.map(|(ask, _)| ask) {
            manager.cancel(ask);
        }

        self.interrupted.insert(peer);
        page.pause_peer(&peer, SLOW_PEER_PAUSE, manager);
        self.end(None, page);
    }

    /// Takes the response to a request for heads. `None` if the request has failed.
    pub(crate) fn on_heads(
        &mut self,
        peer: PublicKey,
        above: CertificatesRequest,
        response: Option<&[u8]>,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) {
        let now = manager.now.tick();
        let sources = [&self.stored[..], &self.leftovers].concat();

        let proofs = match response.map(|bytes| LadderFetch::begin(page.id, bytes, sources)) {
            Some(Ok(Begun::Parts(fetch))) if self.transfer.is_none() => {
                manager.ladder_transfers += 1;
                let number = manager.ladder_transfers;
                let slow_at = now + ASK_PATIENCE;
                self.transfer =
                    Some(Transfer { number, peer, above, fetch, is_asked: false, slow_at });
                return self.proceed(Ok(()), page, manager);
            }
            Some(Ok(Begun::Whole(proofs))) => Some(proofs),
            Some(Err(failure)) => {
                report(&peer, &failure, page, manager);
                None
            }
            // The other peer of a hedged request was faster.
            Some(Ok(Begun::Parts(_))) | None => None,
        };
        self.outcomes.push(Outcome { peer, above, proofs });
    }

    /// Takes the response to a request for the parts of a transfer. `None` if the request has failed.
    pub(crate) fn on_parts(
        &mut self,
        number: u64,
        response: Option<&[u8]>,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) {
        let Some(transfer) = self.transfer.as_mut().filter(|transfer| transfer.number == number) else {
            return;
        };
        transfer.is_asked = false;

        let memory = transfer.fetch.memory();
        let mut taken = response.map_or(Err(LadderFailure::Gone), |bytes| transfer.fetch.take(bytes));

        // Bytes that were not used earn nothing.
        let bytes = response.map_or(0, <[u8]>::len).min(transfer.fetch.memory() - memory) as u64;
        let rate = page.policy.bytes_per_second_max.unwrap_or(u64::MAX);
        transfer.slow_at +=
            Duration::from_millis(bytes * 1000 / rate.clamp(1, BYTES_PER_SECOND_MIN));
        self.received_bytes += bytes;

        // A transfer ends between two responses, so even a slow line keeps all that it has brought.
        if transfer.slow_at < manager.now.tick()
            && !transfer.fetch.is_complete()
            && page.peers.len() > 1
        {
            page.pause_peer(&transfer.peer, SLOW_PEER_PAUSE, manager);
            taken = taken.and(Err(LadderFailure::Gone));
        }

        let bytes_max = page.bytes_max().unwrap_or(u64::MAX).max(ANSWER_BYTES_MAX as u64);
        if transfer.fetch.memory() as u64 > bytes_max {
            taken = Err(LadderFailure::TooLarge);
        }
        self.proceed(taken, page, manager);
    }

    /// Ends the transfer if it is complete or has failed.
    fn proceed(
        &mut self,
        taken: Result<(), LadderFailure>,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) {
        let Some(Transfer { peer, fetch, .. }) = &self.transfer else { return };
        if taken.is_ok() && !fetch.is_complete() {
            return self.update_terms(page);
        }

        let proofs = taken.and_then(|()| fetch.proofs());
        if let Err(failure) = &proofs {
            report(peer, failure, page, manager);
        }
        self.end(proofs.ok(), page);
    }

    fn end(&mut self, proofs: Option<Vec<ChainProof>>, page: &mut PageContext) {
        let Some(Transfer { peer, above, fetch, .. }) = self.transfer.take() else { return };
        self.outcomes.push(Outcome { peer, above, proofs });

        self.leftover_memory += fetch.memory();
        self.leftovers.extend(fetch.arrived());
        self.leftovers.drain(..self.leftovers.len().saturating_sub(LEFTOVERS_MAX));
        if self.leftover_memory > LADDER_MEMORY_MAX {
            self.forget();
        }
        self.update_terms(page);
    }
}

fn report(
    peer: &PublicKey,
    failure: &LadderFailure,
    page: &mut PageContext,
    manager: &mut PeerManager,
) {
    match failure {
        LadderFailure::Encoding(_) | LadderFailure::Part(_) => {
            manager.lied(peer, failure.to_string());
        }
        LadderFailure::Gone => {}
        LadderFailure::TooLarge => {
            manager.event(Event::Stuck { page: page.id, why: failure.to_string() });
            page.pause_peer(peer, PAUSE_MAX, manager);
        }
    }
}

#[cfg(test)]
pub(super) mod tests;
