//! The marks by which the end of a member's names waits for her removal (G5).
//!
//! A name needs fewer votes than a removal, so an approval of both could end her names although the removal fails. The removal's
//! author therefore proposes each end with a withdrawal, which keeps it out of the inboxes, and its approvals are published later.

use djdns_base::key::PublicKey;

use super::{
    Proposal,
    ballot::{COAUTHOR_MARK, Choice, KEEP_MARK},
    operation::{Change, RosterChange, SetRoster},
};

/// The reason of the withdrawal with which an operation waits for the removal of a member.
pub fn waiting_reason(member: &PublicKey) -> String {
    format!("waits for the removal of {member}")
}

/// The reason of an approval of a removal that leaves the member her grants.
pub fn keeping_reason(own: &str) -> String {
    format!("{own}{KEEP_MARK}")
}

/// Whether a reason was made by [`keeping_reason`].
pub fn keeps_grants(reason: &str) -> bool {
    reason.strip_suffix(COAUTHOR_MARK).unwrap_or(reason).ends_with(KEEP_MARK)
}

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
        let ballot = withdrawal.and_then(|cast| cast.ballot.as_ballot());
        ballot.is_some_and(|ballot| ballot.reason == waiting_reason(member))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        ballot::strip_reason_marks,
        corrections::{coauthor_reason, lasting_marks},
    };

    #[test]
    fn the_choice_to_keep_grants_outlasts_further_votes() {
        for reason in [keeping_reason("moved"), coauthor_reason(&keeping_reason("moved"))] {
            assert!(keeps_grants(&reason));
            assert_eq!(strip_reason_marks(&reason), "moved");
            assert!(lasting_marks(&reason).is_some_and(keeps_grants));
        }
        assert!(!keeps_grants("moved"));
    }
}
