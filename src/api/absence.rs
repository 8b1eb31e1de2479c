//! The warning that long absences endanger a page (G12, S2).

use std::time::Duration;

use djdns_base::key::PublicKey;
use serde::{Deserialize, Serialize};

use crate::limits::ABSENCE_LONG_AFTER;

/// A page that absences are about to lock, or have locked. A locked page cannot change its members.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LockWarning {
    /// The members whose votes or seats are out of reach, the longest absence first, and the lenders of seats last.
    pub absent: Vec<(PublicKey, Duration)>,
    pub risk: LockRisk,
    pub step: LockRemedy,
    /// Whether an absent member has lent her vote, but not her seat.
    pub has_unlent_seats: bool,
    /// How many lenders would have to switch on a machine before a successor with them could seal. [`LockRemedy::Renew`] then leaves them out.
    pub lenders_needed: usize,
    /// The lent seats that have been on a lost machine for a month, and whose lenders are away.
    pub stranded_seats: usize,
}

/// Members who have let a change of members expire, and have cast no ballot since.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SilentVoters {
    /// The strongest of them, and the number of all.
    pub strongest: Vec<SilentVoter>,
    pub count: usize,
    /// For how long they have cast no ballot, at least.
    pub duration: Duration,
    /// The shares of the votes that approved the change, and that it needed, in basis points.
    pub approved_bp: u16,
    pub needed_bp: u16,
    /// Whether the other members have too few votes to change the members.
    pub is_locked: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SilentVoter {
    pub key: PublicKey,
    /// Her own and the lent votes, in basis points of all votes.
    pub share_bp: u16,
    pub lenders: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LockRisk {
    /// Only [`LockWarning::stranded_seats`] cause the warning.
    StrandedSeats,
    /// Absences of a month or more hold two thirds of the power that the page can do without.
    Growing,
    /// One more absence can lock the page.
    NextAbsence,
    Locked,
}

/// What the members can do about a [`LockWarning`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LockRemedy {
    /// The absent members may only be on holiday, so ask them to come back.
    Contact,
    /// Propose to remove these members.
    Remove(Vec<PublicKey>),
    /// The removals are proposed, and need votes or a seal.
    Vote,
    /// Enough members have signed something lately, so only their machines are missing.
    ReplaceMachines,
    /// Renew the page without these members.
    Renew(Vec<PublicKey>),
}

impl LockWarning {
    /// Tells the warning from other warnings of its page. It changes once a month, so that the members are reminded.
    pub fn subject(&self) -> String {
        let longest = self.absent.iter().map(|(_, time)| time.as_secs()).max().unwrap_or(0);
        let months = longest / ABSENCE_LONG_AFTER.as_secs();

        // Notices are remembered by this text.
        let risk = match self.risk {
            LockRisk::StrandedSeats => LockRisk::Growing,
            risk => risk,
        };
        let stage = if self.step == LockRemedy::Contact { " early" } else { "" };
        format!("{risk:?} {} {months}{stage}", self.absent.len())
    }
}

impl SilentVoters {
    /// See [`LockWarning::subject`].
    pub fn subject(&self) -> String {
        let months = self.duration.as_secs() / ABSENCE_LONG_AFTER.as_secs();
        format!("silent {} {months} {}", self.count, self.is_locked)
    }
}
