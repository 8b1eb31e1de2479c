//! Attests the newest seals, and serves each page as fresh or stale (T6).
//!
//! Attestations are kept in memory only: they are valid for a day, and a node attests again after a
//! restart.

use std::sync::Arc;

use djdns_base::{id::Id, time::Timestamp};
use djdns_dns::view::PageProvenance;
use djdns_governance::{
    Governance,
    attestations::{Attestations, Picture},
    forks::Decision,
};

use super::{Node, NodeState, sealing::Sealer};
use crate::limits::FRESHNESS_LOOK_INTERVAL;

impl Node {
    /// The attestations of a page's hosts.
    pub fn field(&self, page: &Id) -> Attestations {
        self.lock_state().attestations(page)
    }

    /// Support, strength and coherence of a page's newest seal, at this time.
    pub fn picture(&self, page: &Governance) -> Picture {
        self.field(&page.page().id()).picture(page, self.now())
    }

    /// Once a minute: attests what is due, drops expired attestations, serves each page as
    /// fresh or stale, and notes which seals are overdue.
    pub(crate) fn maintain_all_freshness(&self, state: &mut NodeState, now: Timestamp) {
        if (state.freshness_checked..state.freshness_checked + FRESHNESS_LOOK_INTERVAL)
            .contains(&now)
        {
            return;
        }
        self.record_listening_day(state, state.freshness_checked, now);
        state.freshness_checked = now;
        self.update_light_freshness(state, now);
        for id in state.stored_pages().map(|(id, _)| *id).collect::<Vec<Id>>() {
            if state.entry_or_default(&id).attestations.expire(now.0) {
                self.on_attestations_changed(state, &id, now);
            }
            self.maintain_freshness(state, &id, now);
            Sealer::new(self, state, id).update_overdue_timer(now);
        }
    }

    /// Attests the newest seal of a page if that is due, and serves the page as fresh or stale.
    pub(crate) fn maintain_freshness(&self, state: &mut NodeState, id: &Id, now: Timestamp) {
        match self.attest_newest_seal(state, id, now, false) {
            true => self.on_attestations_changed(state, id, now),
            false => self.update_stale_status(state, id, now),
        }
    }

    /// Attests the newest seal of a page again, to show that this node is online (S3).
    pub(super) fn signal_online(&self, state: &mut NodeState, id: &Id, now: Timestamp) {
        if self.attest_newest_seal(state, id, now, true) {
            self.on_attestations_changed(state, id, now);
        }
    }

    /// Attests the newest seal held here, if a seat names this node and an attestation is due.
    /// Forked pages (T4), pages that wait for the chosen seal, pages that are being repaired (T3),
    /// pages that were left for a sealed successor (G16), pages that a copy could fork (S5), and
    /// demonstrations (P6) are not attested.
    fn attest_newest_seal(
        &self,
        state: &mut NodeState,
        id: &Id,
        now: Timestamp,
        is_signal: bool,
    ) -> bool {
        let (Some(page), Some(node)) = (state.page(id), self.nameable_key()) else {
            return false;
        };
        if page.page().is_demonstration()
            || state.is_forked(id)
            || state.is_in_repair(id)
            || state.pending_fork_decision(page).is_some()
            || self.is_stopped_as_copy(state, page)
        {
            return false;
        }
        if page.is_named(&node) && self.has_left_for_successor(state, page) {
            return false;
        }
        let Some(held) = state.pages.get_mut(id) else { return false };
        let (Some(page), attestations) = (&held.governance, &mut held.attestations) else {
            return false;
        };
        // An attestation in the same second as the last one would be dated ahead.
        let is_signal =
            is_signal && attestations.nodes_signed_since(now.0).all(|signer| *signer != node);
        if !is_signal && !attestations.is_due(page, &node, now.0) {
            return false;
        }
        let said = attestations.attest(page, &self.key, now.0);
        let taken = attestations.take(page, &said, now.0);
        if let Err(refusal) = &taken {
            tracing::debug!(page = %id, "not attested: {refusal}");
        }
        taken == Ok(true)
    }

    /// Applies changed attestations: serves the page accordingly, and notifies the listeners.
    fn on_attestations_changed(&self, state: &mut NodeState, id: &Id, now: Timestamp) {
        state.invalidate_open_set(id);
        self.update_stale_status(state, id, now);
        self.notify_change(id);
    }

    /// Serves a page as fresh or stale. A forked page is always stale, and so is one that waits for
    /// the chosen seal or is being repaired.
    pub(crate) fn update_stale_status(&self, state: &mut NodeState, id: &Id, now: Timestamp) {
        let chosen_seal = state.page(id).and_then(|page| state.pending_fork_decision(page));
        let is_stale = state.is_forked(id) || chosen_seal.is_some() || state.is_in_repair(id);
        let view = self.view.load();
        let (Some(held), Some(shown)) = (state.pages.get_mut(id), view.page(id)) else { return };
        let Some(page) = &held.governance else { return };
        let freshness = held.count.freshness(&held.attestations, page, now.0);
        let fresh = freshness.is_fresh() && !is_stale;
        // The kind is set only here, so that no answer has AD before the freshness is known (T8).
        let is_real = !page.page().is_demonstration();
        let kind = if is_real { PageProvenance::Real } else { PageProvenance::Demonstration };
        if state.is_shown && (shown.meta().fresh, shown.provenance()) != (fresh, kind) {
            self.view.store(Arc::new(view.with_fresh(id, fresh).with_page_provenance(id, kind)));
        }
    }
}

impl NodeState {
    /// The operator's decision for a seal above those held, which is not here yet (T4).
    pub(crate) fn pending_fork_decision(&self, page: &Governance) -> Option<Decision> {
        let id = page.page().id();
        let height = page.page().height();
        self.forks_of(&id).decisions().find(|decision| decision.height > height)
    }
}

impl Node {
    /// The id and height of the seal that a page waits for since the operator decided.
    pub fn awaited_seal(&self, page: &Governance) -> Option<(Id, u64)> {
        self.lock_state().pending_fork_decision(page).map(|chosen| (chosen.seal, chosen.height))
    }
}

#[cfg(test)]
mod tests {

    use std::assert_matches;

    use djdns_base::key::SecretKey;
    use djdns_governance::attest::Attestation;
    use djdns_sync::{Replica, Verdict};

    use super::*;
    use crate::testing::{BEGIN, at, home, host};

    const HOUR: u64 = 3600;

    fn is_fresh(node: &Node, page: &Id) -> bool {
        node.view().load().page(page).unwrap().meta().fresh
    }

    /// T6 accepts: a page whose host keeps attesting the newest seal.
    #[test]
    fn a_host_attests_its_page_every_six_hours() {
        let (node, page, clock) = home();
        assert!(is_fresh(&node, &page), "no node could have sealed it");
        host(&node, &page, &node.key());
        at(&node, &clock, BEGIN + 60);
        assert_eq!(node.page(&page).unwrap().page().height(), 1);
        let said = |node: &Node| node.field(&page).attestations().map(Attestation::time).max();
        let before = said(&node);
        for hours in 1..50 {
            at(&node, &clock, BEGIN + 60 + hours * HOUR);
            assert!(is_fresh(&node, &page), "{hours}");
            let held = said(&node).unwrap_or(0);
            let sealed = BEGIN + 60;
            assert!(hours < 6 && said(&node) == before || held > sealed + (hours - 6) * HOUR);
        }
    }

    /// T6 refuses: a page whose host was silent for a day.
    #[test]
    fn an_attestation_of_a_peer_is_valid_for_a_day() {
        let (node, page, clock) = home();
        let other = SecretKey::from_seed(&[77; 32]);
        host(&node, &page, &other.public());
        assert!(!is_fresh(&node, &page));
        let head = node.page(&page).unwrap().page().head();
        let said = Attestation::sign(&other, &page, &head, BEGIN);
        let admit =
            |said: &Attestation| node.admit(&page, &other.public(), vec![said.bytes().into()]);
        assert_eq!(admit(&said), [Verdict::New]);
        assert!(is_fresh(&node, &page));
        assert_eq!(admit(&said), [Verdict::Known]);
        at(&node, &clock, BEGIN + 24 * HOUR - 1);
        assert!(is_fresh(&node, &page));
        at(&node, &clock, BEGIN + 24 * HOUR + 60);
        assert!(!is_fresh(&node, &page));
        assert_eq!(node.field(&page).attestations().count(), 0, "what is over is let go of");
        let stranger =
            Attestation::sign(&SecretKey::from_seed(&[78; 32]), &page, &head, BEGIN + 24 * HOUR);
        assert_matches!(admit(&stranger)[..], [Verdict::NotNow(_)]);
    }
}
