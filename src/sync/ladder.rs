//! Fetches the ladder of a large page in parts, with each presence once (N20).
//!
//! A snapshot and a light copy ask for a ladder as one request, and get its proofs as one result. In between, [`LadderSync`]
//! fetches the parts. It keeps what has arrived, so that a fetch from any peer continues after a failure.

mod fetch;
mod message;
mod serve;

use std::{collections::BTreeSet, time::Duration};

use djdns_base::{key::PublicKey, time::Tick};
use djdns_governance::chain::ChainProof;
use djdns_page::trie::Excerpt;

use self::fetch::LadderFailure;
pub(super) use self::serve::{build_ladder_via_heights, expanded_bytes};
pub use self::{
    fetch::{HeadsOutcome, LadderFetch, local_seat_excerpts},
    message::{HeadsRequest, LadderRequest, decode_underlying_request},
    serve::PARTS_BYTES,
};
pub(crate) use self::{message::decode_proofs, serve::respond};
use super::{
    Event,
    context::PageContext,
    message::CertificatesRequest,
    peer_manager::{PeerManager, RequestEncoding},
};
use crate::limits::{
    ANSWER_BYTES_MAX, ASK_PATIENCE, BUSY_PEER_RETRY, LADDER_MEMORY_MAX, PAUSE_MAX,
};

/// The rate below which another peer takes a transfer over (choice: a peer cannot hold a page up by sending slowly).
const BYTES_PER_SECOND_MIN: u64 = 32 * 1024;
/// The pause of such a peer (choice: short, because this machine's own line may be the slow line).
const SLOW_PEER_PAUSE: Duration = Duration::from_secs(20);
/// How long past its time a peer may take for one response (choice: the first parts at 64 kbit/s).
const RESPONSE_GRACE: Duration = Duration::from_secs(40);
/// The excerpts of earlier transfers that are kept (choice: each is searched for every part).
const RETAINED_EXCERPTS_MAX: usize = 256;

/// The result of a request for a ladder. Without proofs, the request has failed.
pub(super) struct LadderOutcome {
    pub peer: PublicKey,
    pub above: CertificatesRequest,
    pub proofs: Option<Vec<ChainProof>>,
}

/// The transfers of one page's ladder.
#[derive(Default)]
pub(super) struct LadderSync {
    /// At most one transfer runs, so that no seat travels twice.
    transfer: Option<LadderTransfer>,
    /// What earlier transfers have brought, and its memory.
    leftovers: Vec<Excerpt>,
    leftover_memory: usize,
    /// The seats of the stored copy.
    stored: Vec<Excerpt>,
    received_bytes: u64,
    /// The connected peers whose response was given up. Each loses only one, because this machine's own line may be the slow line.
    interrupted: BTreeSet<PublicKey>,
    outcomes: Vec<LadderOutcome>,
}

struct LadderTransfer {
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
    pub(crate) fn set_stored_seats(&mut self, seats: Vec<Excerpt>, page: &mut PageContext) {
        self.stored = seats;
        self.update_request_params(page);
    }

    fn update_request_params(&self, page: &mut PageContext) {
        page.ladder.has_seats = !(self.stored.is_empty() && self.leftovers.is_empty());
        page.ladder.is_busy = self.transfer.is_some();
    }

    /// Frees what was kept for a later transfer.
    pub(crate) fn drop_retained_excerpts(&mut self) {
        if self.transfer.is_none() {
            self.leftovers = Vec::new();
            self.leftover_memory = 0;
            self.received_bytes = 0;
            self.interrupted.clear();
        }
    }

    pub(crate) fn take_outcomes(&mut self) -> Vec<LadderOutcome> {
        std::mem::take(&mut self.outcomes)
    }

    /// Requests the next parts.
    pub(crate) fn request_next_parts(&mut self, page: &mut PageContext, manager: &mut PeerManager) {
        self.abort_slow_transfer(page, manager);

        let Some(transfer) = self.transfer.as_mut().filter(|transfer| !transfer.is_asked) else {
            return;
        };
        let request =
            transfer.fetch.next_request().filter(|_| page.peers.contains_key(&transfer.peer));
        let Some(request) = request else { return self.end_transfer(None, page) };

        let form = RequestEncoding::Parts(transfer.number);
        transfer.is_asked =
            page.request_ladder_parts(&transfer.peer, transfer.above, form, request, manager);
        if !transfer.is_asked {
            page.schedule_wakeup(manager.now.tick() + BUSY_PEER_RETRY);
        }
    }

    /// Ends a transfer whose response trickles, so that another peer gets its turn.
    fn abort_slow_transfer(&mut self, page: &mut PageContext, manager: &mut PeerManager) {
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
            return page.schedule_wakeup(overdue_at);
        }

        // The response would be dropped, and fill the line until then.
        let form = RequestEncoding::Parts(transfer.number);
        let request =
            manager.open_requests_for_page(&page.id).find(|(_, asked)| asked.form == form);
        if let Some(ask) = request.map(|(ask, _)| ask) {
            manager.cancel_request(ask);
        }

        self.interrupted.insert(peer);
        page.pause_peer(&peer, SLOW_PEER_PAUSE, manager);
        self.end_transfer(None, page);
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
            Some(Ok(HeadsOutcome::Parts(fetch))) if self.transfer.is_none() => {
                manager.ladder_transfers += 1;
                let number = manager.ladder_transfers;
                let slow_at = now + ASK_PATIENCE;
                self.transfer =
                    Some(LadderTransfer { number, peer, above, fetch, is_asked: false, slow_at });
                return self.end_transfer_if_done(Ok(()), page, manager);
            }
            Some(Ok(HeadsOutcome::Whole(proofs))) => Some(proofs),
            Some(Err(failure)) => {
                report_failure(&peer, &failure, page, manager);
                None
            }
            // The other peer of a hedged request was faster.
            Some(Ok(HeadsOutcome::Parts(_))) | None => None,
        };
        self.outcomes.push(LadderOutcome { peer, above, proofs });
    }

    /// Takes the response to a request for the parts of a transfer. `None` if the request has failed.
    pub(crate) fn on_parts(
        &mut self,
        number: u64,
        response: Option<&[u8]>,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) {
        let Some(transfer) = self.transfer.as_mut().filter(|transfer| transfer.number == number)
        else {
            return;
        };
        transfer.is_asked = false;

        let memory = transfer.fetch.memory_bytes();
        let mut taken =
            response.map_or(Err(LadderFailure::Gone), |bytes| transfer.fetch.on_response(bytes));

        // Bytes that were not used earn nothing.
        let bytes =
            response.map_or(0, <[u8]>::len).min(transfer.fetch.memory_bytes() - memory) as u64;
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
        if transfer.fetch.memory_bytes() as u64 > bytes_max {
            taken = Err(LadderFailure::TooLarge);
        }
        self.end_transfer_if_done(taken, page, manager);
    }

    /// Ends the transfer if it is complete or has failed.
    fn end_transfer_if_done(
        &mut self,
        taken: Result<(), LadderFailure>,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) {
        let Some(LadderTransfer { peer, fetch, .. }) = &self.transfer else { return };
        if taken.is_ok() && !fetch.is_complete() {
            return self.update_request_params(page);
        }

        let proofs = taken.and_then(|()| fetch.proofs());
        if let Err(failure) = &proofs {
            report_failure(peer, failure, page, manager);
        }
        self.end_transfer(proofs.ok(), page);
    }

    fn end_transfer(&mut self, proofs: Option<Vec<ChainProof>>, page: &mut PageContext) {
        let Some(LadderTransfer { peer, above, fetch, .. }) = self.transfer.take() else { return };
        self.outcomes.push(LadderOutcome { peer, above, proofs });

        self.leftover_memory += fetch.memory_bytes();
        self.leftovers.extend(fetch.received_excerpts());
        self.leftovers.drain(..self.leftovers.len().saturating_sub(RETAINED_EXCERPTS_MAX));
        if self.leftover_memory > LADDER_MEMORY_MAX {
            self.drop_retained_excerpts();
        }
        self.update_request_params(page);
    }
}

fn report_failure(
    peer: &PublicKey,
    failure: &LadderFailure,
    page: &mut PageContext,
    manager: &mut PeerManager,
) {
    match failure {
        LadderFailure::Encoding(_) | LadderFailure::Part(_) => {
            manager.ban_for_false_data(peer, failure.to_string());
        }
        LadderFailure::Gone => {}
        LadderFailure::TooLarge => {
            manager.emit_event(Event::Stuck { page: page.id, why: failure.to_string().into() });
            page.pause_peer(peer, PAUSE_MAX, manager);
        }
    }
}

#[cfg(test)]
pub(super) mod tests;
