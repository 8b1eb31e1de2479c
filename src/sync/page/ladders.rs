//! Passes the responses about a ladder to its transfer, and the proofs to the light copy or the snapshot (T1, N20).

use super::Page;
use crate::{
    key::PublicKey,
    sync::{
        LocalPage, Pace, Replica,
        ladder::{Outcome, decode_proofs, seats_of},
        light::light_store,
        message::{CertificatesRequest, Request},
        peer_manager::{Form, PeerManager},
    },
};

impl Page {
    /// Updates what the next request for a ladder depends on, and continues a transfer.
    pub(super) fn run_ladder(
        &mut self,
        held: Option<&LocalPage>,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) {
        if !self.snapshot.is_active() && self.context.lookup.is_none() && !self.light.is_behind() {
            self.ladder.forget();
        }

        let store = light_store(manager, replica).filter(|_| held.is_none());
        let copy = store.and_then(|store| store.light_copy(&self.context.id));
        self.context.ladder.foot = copy.as_ref().map(|copy| copy.seal.proof_base_height());

        let seats = held.map(seats_of).or_else(|| Some(copy?.seats.excerpts().to_vec()));
        self.ladder.set_stored(seats.unwrap_or_default(), &mut self.context);

        if self.context.policy.pace != Pace::Paused {
            self.ladder.run(&mut self.context, manager);
        }
        self.pass_outcomes(manager, replica);
    }

    /// Takes the response to a request for a ladder, or for a part of it. `None` if the request has failed.
    pub(in crate::sync) fn on_ladder(
        &mut self,
        peer: &PublicKey,
        above: CertificatesRequest,
        form: Form,
        response: Option<&[u8]>,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) {
        let page = &mut self.context;
        match form {
            Form::Heads => self.ladder.on_heads(*peer, above, response, page, manager),
            Form::Parts(transfer) => self.ladder.on_parts(transfer, response, page, manager),
            Form::Plain => {
                let proofs = response.and_then(|response| {
                    let items = Request::Chain(above).read_items(response);
                    let proofs = items.and_then(|items| Ok(decode_proofs(&items)?));
                    let lied =
                        |why| manager.lied(peer, format!("invalid certificate proof: {why}"));
                    proofs.map_err(lied).ok()
                });
                self.pass_on(Outcome { peer: *peer, above, proofs }, manager, replica);
            }
        }
        self.pass_outcomes(manager, replica);
    }

    fn pass_outcomes(&mut self, manager: &mut PeerManager, replica: &dyn Replica) {
        for outcome in self.ladder.take_outcomes() {
            self.pass_on(outcome, manager, replica);
        }
    }

    fn pass_on(&mut self, outcome: Outcome, manager: &mut PeerManager, replica: &dyn Replica) {
        let Outcome { peer, above, proofs } = outcome;
        let page = &mut self.context;

        if self.light.claims(&peer, &Request::Chain(above))
            && let Some(store) = light_store(manager, replica)
        {
            return self.light.on_chain(&peer, above, proofs, page, manager, store);
        }
        self.snapshot.on_chain(&peer, above, proofs, page, manager, replica);
    }
}
