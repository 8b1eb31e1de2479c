//! Decides when a request of a state transfer goes to one more peer (N5).

use djdns_base::{key::PublicKey, time::Tick};

use crate::{context::PageContext, limits::ASK_PATIENCE, peer_manager::PeerManager};

/// A hedged request: one peer is asked, and another one if that is late.
#[derive(Clone, Copy, Default)]
pub(super) struct HedgedRequest {
    /// The number of requests in flight.
    pub asked: u8,
    /// When one more peer is asked.
    hedge_at: Tick,
}

impl HedgedRequest {
    /// Whether a request may be sent now. If not, the page wakes when the last request becomes late.
    pub(crate) fn may_send(self, page: &mut PageContext, manager: &PeerManager) -> bool {
        let now = manager.now.tick();
        let may_send = self.asked == 0 || self.hedge_at <= now;
        if !may_send {
            page.schedule_wakeup(self.hedge_at);
        }
        may_send
    }

    pub(crate) fn on_sent(&mut self, late_at: Tick, page: &mut PageContext) {
        // Two late peers suggest that the fault is here, so a third one is asked much later.
        self.hedge_at = if self.asked == 0 { late_at } else { late_at + ASK_PATIENCE };
        self.asked = self.asked.saturating_add(1);
        page.schedule_wakeup(self.hedge_at);
    }

    pub(crate) fn on_response(&mut self) {
        self.asked = self.asked.saturating_sub(1);
        // Of several requests, all but the last were late.
        if self.asked == 1 {
            self.hedge_at = Tick::START;
        }
    }

    /// Leaves out peers that owe a late answer, unless this is the first request.
    pub(crate) fn exclude_late_peers(
        self,
        mut peers: Vec<PublicKey>,
        manager: &PeerManager,
    ) -> Vec<PublicKey> {
        if self.asked > 0 {
            let late = manager.late_peers();
            peers.retain(|peer| !late.contains_key(peer));
        }
        peers
    }
}
