//! Finds the keys for which different replacements are proposed (G4).
//!
//! A thief with a member's key can withdraw her replacement, and propose his own key on a card that looks the same.

use super::{
    operation::{Replacement, RosterChange},
    *,
};

fn proposed_key_replacement(proposal: &Proposal) -> Option<&Replacement> {
    match proposal.roster_change()? {
        RosterChange::Replace(replacement) => Some(replacement),
        _ => None,
    }
}

impl Governance {
    /// Whether an operation replaces a key for which another open operation has another new key, withdrawn or not.
    pub fn is_key_contested(&self, proposal: &Proposal) -> bool {
        // In a small club, the thief's own rejection would defeat the owner's proposal.
        let is_alive = |proposal: &&Proposal| {
            self.state(proposal) != State::Defeated || !proposal.is_rejected_by_others()
        };
        let Some(own) = proposed_key_replacement(proposal).filter(|_| is_alive(&proposal)) else {
            return false;
        };

        let mut others = self
            .proposals_on(&Register::Roster)
            .filter(is_alive)
            .filter_map(proposed_key_replacement);
        others.any(|other| other.old == own.old && other.new != own.new)
    }

    /// Each contested key, with one of its replacements.
    pub fn contested_keys(&self) -> Vec<(PublicKey, Id)> {
        let mut keys: Vec<(PublicKey, Id)> = Vec::new();
        for proposal in self.proposals_on(&Register::Roster) {
            if let Some(Ok(old)) =
                proposed_key_replacement(proposal).map(|keys| PublicKey::admit(keys.old))
                && keys.iter().all(|(key, _)| *key != old)
                && self.is_key_contested(proposal)
            {
                keys.push((old, proposal.statement().id()));
            }
        }
        keys
    }
}
