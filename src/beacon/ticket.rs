//! The part of an invitation that only its readers know, and the proof that a node has read it (D10).
//!
//! The rest of an invitation is public: peers and the DHT hand out page ids and beacons.

use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    time::Timestamp,
};
use zeroize::Zeroizing;

use crate::limits::BEACON_LIFE;

const DAY_SECONDS: u64 = 24 * 3600;

/// A ticket or a proof as octets: its last day since 1970, and a hash.
pub(crate) type TicketBytes = [u8; 18];

/// The inviting node derives a ticket from its key, so it stores nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InvitationTicket(pub TicketBytes);

/// Shows that one node holds a ticket. It is of no use to another node, so it can be published.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TicketProof(pub TicketBytes);

impl InvitationTicket {
    /// A ticket to a page, which lasts as long as a beacon.
    pub fn issue(inviter: &SecretKey, page: &Id, now: Timestamp) -> InvitationTicket {
        let day = u16::try_from((now + BEACON_LIFE).0 / DAY_SECONDS).unwrap_or(u16::MAX);
        InvitationTicket::derive_with_expiry(day.to_be_bytes(), inviter, page)
    }

    fn derive_with_expiry(day: [u8; 2], inviter: &SecretKey, page: &Id) -> InvitationTicket {
        let seed = Zeroizing::new(inviter.seed());
        InvitationTicket(pack_day_and_hash(
            day,
            Id::hash(&[b"djdns/1/ticket/", &*seed, page.as_bytes(), &day]),
        ))
    }

    /// Only the inviter can verify the last day. So a ticket that outlasts a new ticket by more than a day is not valid either.
    pub fn is_valid(&self, now: Timestamp) -> bool {
        let days = now.0 / DAY_SECONDS..=(now + BEACON_LIFE).0 / DAY_SECONDS + 1;
        days.contains(&u64::from(u16::from_be_bytes(read_expiry_day(&self.0))))
    }

    pub fn proof_for(&self, holder: &PublicKey) -> TicketProof {
        TicketProof(pack_day_and_hash(
            read_expiry_day(&self.0),
            Id::hash(&[b"djdns/1/ticket/proof/", &self.0, holder.as_bytes()]),
        ))
    }
}

impl TicketProof {
    /// Whether `holder` has a valid ticket of `inviter` to this page.
    pub fn is_valid_for(
        &self,
        holder: &PublicKey,
        inviter: &SecretKey,
        page: &Id,
        now: Timestamp,
    ) -> bool {
        let ticket = InvitationTicket::derive_with_expiry(read_expiry_day(&self.0), inviter, page);
        // Comparing hashes reveals nothing about the expected proof through its duration.
        let [given, expected] =
            [*self, ticket.proof_for(holder)].map(|proof| Id::hash(&[&proof.0]));
        given == expected && ticket.is_valid(now)
    }
}

fn read_expiry_day(octets: &TicketBytes) -> [u8; 2] {
    [octets[0], octets[1]]
}

fn pack_day_and_hash(day: [u8; 2], hash: Id) -> TicketBytes {
    std::array::from_fn(|n| day.get(n).copied().unwrap_or_else(|| hash.as_bytes()[n - 2]))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    /// D10 refuses: a proof that another node has copied, or that is for another inviter or page, expired, or extended.
    #[test]
    fn a_proof_holds_for_one_holder_and_page() {
        let [ann, ben, eve] = [1, 2, 3].map(|n| SecretKey::from_seed(&[n; 32]));
        let page = Id::hash(&[b"page"]);
        let now = Timestamp(1_800_000_000);
        let proof = InvitationTicket::issue(&ann, &page, now).proof_for(&ben.public());
        assert!(proof.is_valid_for(&ben.public(), &ann, &page, now + BEACON_LIFE));
        assert!(!proof.is_valid_for(&eve.public(), &ann, &page, now));
        assert!(!proof.is_valid_for(&ben.public(), &eve, &page, now));
        assert!(!proof.is_valid_for(&ben.public(), &ann, &Id::ZERO, now));
        let late = now + BEACON_LIFE + Duration::from_secs(DAY_SECONDS);
        assert!(!proof.is_valid_for(&ben.public(), &ann, &page, late));
        let mut extended = proof;
        extended.0[0] += 1;
        assert!(!extended.is_valid_for(&ben.public(), &ann, &page, late));
    }

    /// D10 refuses: a ticket by which an inviter would stay trusted for longer than 60 days.
    #[test]
    fn an_inviter_cannot_choose_a_later_day() {
        let ann = SecretKey::from_seed(&[1; 32]);
        let now = Timestamp(1_800_000_000);
        let issued_after = |days: u64| {
            InvitationTicket::issue(&ann, &Id::ZERO, now + Duration::from_secs(days * DAY_SECONDS))
        };
        let valid = [0, 1, 2, 10_000].map(|days| issued_after(days).is_valid(now));
        assert_eq!(valid, [true, true, false, false]);
    }
}
