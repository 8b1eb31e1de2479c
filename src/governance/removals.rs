//! The marks by which the end of a member's names waits for her removal (G5).
//!
//! A name needs fewer votes than a removal, so an approval of both could end her names although the removal fails. The removal's
//! author therefore proposes each end with a withdrawal, which keeps it out of the inboxes, and its approvals are published later.

use djdns_base::key::PublicKey;

use super::{
    Proposal,
    ballot::Choice,
    operation::{Change, RosterChange, SetRoster},
    reason::Purpose,
};

/// The member whom a change removes.
pub fn removed_member(change: &Change) -> Option<PublicKey> {
    match change {
        Change::SetRoster(SetRoster { change: RosterChange::Remove(key), .. }) => {
            PublicKey::admit(*key).ok()
        }
        _ => None,
    }
}

impl Proposal {
    /// Whether its author has marked it as waiting for the removal of this member.
    pub fn waits_for_removal(&self, member: &PublicKey) -> bool {
        let withdrawal = self.author_vote().filter(|cast| cast.choice == Choice::Withdraw);
        let purpose = Purpose::AwaitRemoval(member.raw());
        withdrawal.is_some_and(|cast| cast.ballot.reason().has_purpose(purpose))
    }
}
