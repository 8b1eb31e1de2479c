//! Passes the responses about a ladder to its transfer, and the proofs to the light copy or the snapshot (T1, N20).

use djdns_base::key::PublicKey;

use super::PageSync;
use crate::{
    LocalPage, Pace, Replica,
    ladder::{LadderOutcome, local_seat_excerpts},
    message::{CertificatesRequest, Request},
    peer_manager::{PeerManager, RequestEncoding},
};

impl PageSync {
    /// Updates what the next request for a ladder depends on, and continues a transfer.
    pub(super) fn run_ladder(
        &mut self,
        held: Option<&LocalPage>,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) {
        if !self.snapshot.is_active() && self.context.lookup.is_none() && !self.light.is_behind() {
            self.ladder.drop_retained_excerpts();
        }

        let store = replica.light_store().filter(|_| held.is_none());
        let copy = store.and_then(|store| store.light_copy(&self.context.id));
        self.context.ladder.foot = copy.as_ref().map(|copy| copy.seal.proof_base_height());

        let seats = held.map(local_seat_excerpts).or_else(|| Some(copy?.seats.excerpts().to_vec()));
        self.ladder.set_stored_seats(seats.unwrap_or_default(), &mut self.context);

        if self.context.policy.pace != Pace::Paused {
            self.ladder.request_next_parts(&mut self.context, manager);
        }
        self.dispatch_ladder_outcomes(manager, replica);
    }

    /// Takes the response to a request for a ladder, or for a part of it. `None` if the request has failed.
    pub(crate) fn on_ladder(
        &mut self,
        peer: &PublicKey,
        above: CertificatesRequest,
        form: RequestEncoding,
        response: Option<&[u8]>,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) {
        let page = &mut self.context;
        if let RequestEncoding::Parts(transfer) = form {
            self.ladder.on_parts(transfer, response, page, manager);
        } else {
            self.ladder.on_heads(*peer, above, response, page, manager);
        }
        self.dispatch_ladder_outcomes(manager, replica);
    }

    fn dispatch_ladder_outcomes(&mut self, manager: &mut PeerManager, replica: &dyn Replica) {
        for outcome in self.ladder.take_outcomes() {
            self.dispatch_ladder_outcome(outcome, manager, replica);
        }
    }

    fn dispatch_ladder_outcome(
        &mut self,
        outcome: LadderOutcome,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) {
        let LadderOutcome { peer, above, proofs } = outcome;
        let page = &mut self.context;

        if self.light.take_pending_request(&peer, &Request::Chain(above))
            && let Some(store) = replica.light_store()
        {
            return self.light.on_chain(&peer, above, proofs, page, manager, store);
        }
        self.snapshot.on_chain(&peer, above, proofs, page, manager, replica);
    }
}
