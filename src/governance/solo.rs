//! Seals a page alone, when one node may sign for all the power that a seal needs (S7).
//!
//! Proposal, votes and certificate are the same as with many hosts.

use djdns_base::{key::SecretKey, util::sort::CompactSort};

use super::{
    seal::{Certificate, SealRecord, Step, quorum},
    sealing::{SealProposal, Unready},
    speakers::Speaker,
    *,
};

/// Why this node does not seal a page alone (S8).
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotAlone {
    #[error("no participant has named this node as their sealing node")]
    NoSeat,
    #[error("this node seals for {held} of {total} power, and a seal needs {quorum}")]
    NoQuorum { held: u64, quorum: u64, total: u64 },
    #[error(transparent)]
    Unready(#[from] Unready),
}

impl Governance {
    /// The participants whose newest presence names this node: it may sign for their seats (S2).
    pub fn seats_of(&self, node: &PublicKey) -> Vec<PublicKey> {
        let names = |presence: &Statement| presence.as_presence()?.node();
        let newest = self.presences.values();
        let sealed = self
            .sealed_presences
            .iter()
            .filter(|(key, _)| !self.presences.contains_key(*key))
            .map(|(_, presence)| presence);
        let mut seats: Vec<PublicKey> = newest
            .chain(sealed)
            .filter(|presence| names(presence).as_ref() == Some(node))
            .map(Statement::author)
            .collect();
        seats.sort_compact();
        seats
    }

    /// Seals the page with the seats that `node` may sign for, at `clock`.
    ///
    /// # Errors
    /// [`NotAlone`].
    pub fn seal_alone(
        &self,
        node: &SecretKey,
        clock: u64,
    ) -> Result<(SealRecord, SealProposal), NotAlone> {
        let seats = self.require_solo_quorum(node)?;
        let proposal = self.propose(clock)?;
        Ok((proposal.certified(self.sign_solo_certificate(node, &seats, &proposal)), proposal))
    }

    /// [`Governance::seal_alone`] before `seal_interval` has passed (U2).
    pub fn seal_alone_early(
        &self,
        node: &SecretKey,
        clock: u64,
    ) -> Result<(SealRecord, SealProposal), NotAlone> {
        let seats = self.require_solo_quorum(node)?;
        let proposal = self.propose_seal_now(&[], clock, false)?;
        if proposal.contents.is_empty() {
            return Err(Unready::Nothing.into());
        }
        Ok((proposal.certified(self.sign_solo_certificate(node, &seats, &proposal)), proposal))
    }

    /// The seats of a node, if they hold the power that a seal needs.
    fn require_solo_quorum(&self, node: &SecretKey) -> Result<Vec<PublicKey>, NotAlone> {
        let seats = self.seats_of(&node.public());
        if seats.is_empty() {
            return Err(NotAlone::NoSeat);
        }
        let roster = self.page.roster();
        let held = seats.iter().filter_map(|seat| roster.power(seat)).map(u64::from).sum();
        let total = roster.total();
        let quorum = quorum(self.page.parameters().track2_bp, total);
        if held < quorum {
            return Err(NotAlone::NoQuorum { held, quorum, total });
        }
        Ok(seats)
    }

    fn sign_solo_certificate(
        &self,
        node: &SecretKey,
        seats: &[PublicKey],
        proposal: &SealProposal,
    ) -> Certificate {
        let round = 0;
        let signature = proposal.seal.sign(node, round, Step::Precommit);

        let node = node.public();
        let signer = |seat: &PublicKey| {
            (Speaker { participant: *seat, node, unsealed: self.presences.get(seat) }, signature)
        };
        self.build_certificate(&proposal.contents, round, seats.iter().map(signer).collect())
    }
}
