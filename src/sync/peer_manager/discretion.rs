//! Keeps the ids of pages out of the messages to peers that do not know them (N21).
//!
//! Every notice and request of the engine passes through here. Standings are masked, and anything else is not sent.

use djdns_base::{id::Id, key::PublicKey};

use super::PeerManager;
use crate::{
    masking::Direction,
    message::{Follow, MaskedFollow, Notice, Request},
};

impl PeerManager {
    /// The notices that a peer gets in place of this one.
    pub(super) fn screen_notice(&mut self, peer: &PublicKey, notice: &Notice) -> Vec<Notice> {
        let may_know = |page: &Id| self.audience.may_know(peer, page);
        let is_allowed = match notice {
            Notice::Hello(_) | Notice::MaskedFollow(_) => true,
            Notice::Leave(pages) => pages.iter().all(may_know),
            Notice::News(news) => may_know(&news.standing.page),
            Notice::Follow(follow) => return self.split_follow(peer, follow),
        };
        Vec::from_iter(is_allowed.then(|| notice.clone()))
    }

    fn split_follow(&mut self, peer: &PublicKey, follow: &Follow) -> Vec<Notice> {
        let live = follow.live;
        let (known, unknown): (Vec<_>, Vec<_>) = (follow.standings.iter().copied())
            .partition(|standing| self.audience.may_know(peer, &standing.page));

        let mut notices = Vec::new();
        if !known.is_empty() {
            notices.push(Notice::Follow(Follow { live, standings: known }));
        }
        if !unknown.is_empty() {
            let nonce = self.next_nonce();
            let standings = self.direction_to(peer).mask_standings(&unknown, nonce);
            notices.push(Notice::MaskedFollow(MaskedFollow { live, standings }));
        }
        notices
    }

    /// The request whose response a peer will send, and the bytes that the peer gets for it. `None` if nothing may be sent.
    pub(super) fn screen_request(
        &mut self,
        peer: &PublicKey,
        request: Request,
        bytes: Vec<u8>,
    ) -> Option<(Request, Vec<u8>)> {
        let may_know = |page: &Id| self.audience.may_know(peer, page);
        let Request::Standings(pages) = request else {
            return request.page().is_some_and(|page| may_know(&page)).then_some((request, bytes));
        };
        if pages.iter().all(may_know) {
            return Some((Request::Standings(pages), bytes));
        }

        let nonce = self.next_nonce();
        let masked = self.direction_to(peer).mask_pages(&pages, nonce);
        Some((Request::Standings(pages), Request::MaskedStandings(masked).encode()))
    }

    fn direction_to(&self, peer: &PublicKey) -> Direction {
        Direction { sender: self.me, receiver: *peer }
    }

    /// The state of the generator differs at each start. It is hashed, so that a peer cannot predict the engine's random choices.
    fn next_nonce(&mut self) -> u64 {
        self.nonces += 1;
        let state = u64::from_le_bytes(self.chance.state());
        let hash = Id::hash(&[&state.to_be_bytes(), &self.nonces.to_be_bytes()]);
        hash.as_bytes().first_chunk().copied().map_or(0, u64::from_be_bytes)
    }
}
