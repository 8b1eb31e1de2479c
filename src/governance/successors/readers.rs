//! Decides whether a reader is told of a successor, and whether she is offered to follow it (G17).
//!
//! Endorsements are signed, but silence proves nothing: the reader may have been offline, or may reach only a minority. So
//! silence counts only up to her last contact with the page. A minority also has to wait until she has searched for other nodes.

use std::{cmp::Reverse, collections::BTreeMap, time::Duration};

use djdns_base::{id::Id, key::PublicKey, time::Timestamp, util::sort::CompactSort};
use djdns_page::genesis::Parameters;
use serde::{Deserialize, Serialize};

use crate::{
    limits::{LAST_SEEN_UPTIME_MIN, NODE_LOST_AFTER},
    presence::Presence,
    seal::quorum,
    seat_table::EndorsedPage,
};

/// The last signatures for one seat of the old page.
#[derive(Clone, Copy, Debug)]
pub struct SeatSignatures {
    power: u32,
    /// The successor that the participant endorses.
    successor: Option<Id>,
    /// The successor that the member endorses whose machine has borrowed the seat.
    borrowers_successor: Option<Id>,
    /// When the participant last signed a presence or a ballot.
    by_participant: Timestamp,
    /// When a node of the seat last signed, or was named. `None` if the seat has no node.
    by_node: Option<Timestamp>,
}

/// The last signatures on the old page, as far as this machine knows them.
#[derive(Clone, Debug)]
pub struct LastPageSignatures {
    /// A light copy may lack seats. Their power counts as heard.
    pub seats: Vec<SeatSignatures>,
    pub total_power: u64,
    pub parameters: Parameters,
    /// The time of the newest seal, or of the founding.
    pub sealed: Timestamp,
}

/// How long this machine has looked for the page's nodes since it started or woke up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum PeerSearchStage {
    Begun,
    /// The first peers have responded.
    Settled,
    /// Every way to find nodes was tried.
    Complete,
}

/// What this machine could hear of the old page.
#[derive(Clone, Copy, Debug)]
pub struct LocalContactState {
    /// When it last had a peer of the page. `None` if that is not known.
    pub contact: Option<Timestamp>,
    pub search: PeerSearchStage,
}

/// Who is still heard on the old page.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberActivity {
    total_power: u64,
    track1_power: u64,
    track2_power: u64,
    /// The power of the endorsers of any page, of the seats that they have borrowed, and of the seats with a signature in the last week.
    pub heard_power: u64,
    /// Only one successor can have most of the heard power, so only the strongest successor's borrowed seats matter.
    #[serde(default)]
    borrowed: Option<BorrowedPower>,
    /// Whether the last week has no seal, and too few signing nodes for a seal.
    has_lacked_quorum: bool,
    /// Whether this machine has a peer of the page. Otherwise the last week ends with the newest signature.
    pub has_contact: bool,
    search: PeerSearchStage,
}

/// The power of the seats that the endorsers of a successor have borrowed, and whose lenders have not been heard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct BorrowedPower {
    successor: Id,
    power: u64,
}

/// The power behind one successor.
#[derive(Default)]
struct BackingPower {
    own: u64,
    borrowed: u64,
}

/// How a successor is shown to a reader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SuccessorSupport {
    /// Its endorsers hold Track 2's power.
    Quorum,
    /// The old page has lacked a quorum for a week, and the endorsers hold most of the power that is still heard.
    Remaining,
    /// The reader is told, but following it needs her explicit consent (T2).
    Split(NotOfferedReason),
    /// The reader is not told.
    Few,
}

/// Why a successor is not offered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NotOfferedReason {
    /// The other participants who are still heard hold at least as much power.
    NoMajority,
    /// The old page has had a quorum in the last week.
    RecentQuorum,
    /// This machine has not searched long enough for the other participants.
    Searching,
}

impl SeatSignatures {
    /// `presences` are the sealed presence and a newer presence, in that order. `last_signed` is the time of a node's last
    /// attestation or commit, and `presence_of` finds a participant's newest presence.
    pub fn new<'p>(
        power: u32,
        presences: impl IntoIterator<Item = &'p Presence>,
        last_signed: impl Fn(&PublicKey) -> Timestamp,
        presence_of: impl Fn(&PublicKey) -> Option<&'p Presence>,
    ) -> SeatSignatures {
        let mut seat = SeatSignatures {
            power,
            successor: None,
            borrowers_successor: None,
            by_participant: Timestamp::EPOCH,
            by_node: None,
        };

        for presence in presences {
            // The sequence is a time in milliseconds (G6).
            let signed = Timestamp(presence.sequence / 1000);
            let by_node = presence.node().map(|node| last_signed(&node).max(signed));

            seat.successor = presence.successor();
            seat.borrowers_successor = borrowers_successor(presence, &presence_of);
            seat.by_participant = signed;
            seat.by_node = seat.by_node.max(by_node);
        }
        seat
    }

    /// Adds the time of the participant's last ballot.
    pub fn with_ballot(self, signed: Timestamp) -> SeatSignatures {
        SeatSignatures { by_participant: self.by_participant.max(signed), ..self }
    }
}

/// The successor that a lender's delegate endorses, if the seat is on the delegate's machine.
///
/// Any participant can name any node, so only the lender's own mark says whose the seat is.
pub fn borrowers_successor<'p>(
    lender: &Presence,
    presence_of: impl Fn(&PublicKey) -> Option<&'p Presence>,
) -> Option<Id> {
    let delegate = presence_of(&PublicKey::from_prevalidated(lender.seat_lent_to()?))?;
    delegate.successor().filter(|_| delegate.node == lender.node && !delegate.is_seat_lent())
}

impl LastPageSignatures {
    /// Who was heard in the week before the last contact.
    pub fn measure_activity(&self, listener: LocalContactState, now: Timestamp) -> MemberActivity {
        let times = self.seats.iter().flat_map(|seat| [Some(seat.by_participant), seat.by_node]);
        let times = times.chain([Some(self.sealed), listener.contact]).flatten();
        let end = times.filter(|time| *time <= now).max().unwrap_or_default();
        let is_recent = |time: Timestamp| end.since(time) < NODE_LOST_AFTER;

        let mut silent_power = 0;
        let mut unable_power = 0;
        let mut backings: BTreeMap<Id, BackingPower> = BTreeMap::new();
        for seat in &self.seats {
            let power = u64::from(seat.power);
            let can_sign = seat.by_node.is_some_and(is_recent);
            if !can_sign {
                unable_power += power;
            }

            // An endorser's node stops attesting the old page. Its seats stay heard, or a minority could stop the page and then
            // look like most of the remaining members.
            if let Some(successor) = seat.successor {
                backings.entry(successor).or_default().own += power;
            } else if is_recent(seat.by_participant) {
                // She is there, and has not endorsed.
            } else if let Some(successor) = seat.borrowers_successor {
                backings.entry(successor).or_default().borrowed += power;
            } else if !can_sign {
                silent_power += power;
            }
        }

        let strongest = backings.iter().max_by_key(|(_, backing)| backing.own + backing.borrowed);
        let borrowed = strongest.map(|(successor, backing)| BorrowedPower {
            successor: *successor,
            power: backing.borrowed,
        });

        let total_power = self.total_power;
        let track2_power = quorum(self.parameters.track2_bp, total_power);
        MemberActivity {
            total_power,
            track1_power: quorum(self.parameters.track1_bp, total_power),
            track2_power,
            heard_power: total_power.saturating_sub(silent_power),
            borrowed,
            has_lacked_quorum: !is_recent(self.sealed)
                && total_power.saturating_sub(unable_power) < track2_power,
            has_contact: listener.contact.is_some(),
            search: listener.search,
        }
    }
}

impl MemberActivity {
    /// For a page of which no signature is known. All of its power counts as heard.
    pub fn unknown(total_power: u64, parameters: &Parameters) -> MemberActivity {
        let parameters = parameters.clone();
        let none = LastPageSignatures {
            seats: Vec::new(),
            total_power,
            parameters,
            sealed: Timestamp::EPOCH,
        };

        none.measure_activity(
            LocalContactState { contact: None, search: PeerSearchStage::Begun },
            Timestamp::EPOCH,
        )
    }

    /// For a light copy whose seal is fresh (T6). Track 1's power has signed within a day, whatever a response has left out.
    pub fn with_fresh_seal(self) -> MemberActivity {
        let heard_power = self.heard_power.max(self.track1_power);
        MemberActivity { heard_power, has_lacked_quorum: false, ..self }
    }

    /// The borrowed power that counts for the endorsers of a successor.
    pub fn borrowed_power(&self, successor: Id) -> u64 {
        let borrowed = self.borrowed.filter(|borrowed| borrowed.successor == successor);
        borrowed.map_or(0, |borrowed| borrowed.power)
    }

    /// Whether the endorsers of a successor hold most of the heard power, with the seats that they have borrowed.
    pub fn has_majority(&self, successor: Id, power: u64) -> bool {
        power + self.borrowed_power(successor) > self.heard_power / 2
    }

    /// Orders successors for a reader, so that a few ordinary members cannot hide the successor of the delegates.
    pub fn rank(&self, mut successors: Vec<EndorsedPage>) -> Vec<EndorsedPage> {
        successors.sort_compact_by_cached_key(|new| {
            (!self.has_majority(new.page, new.power), Reverse(new.power), new.page)
        });
        successors
    }

    /// The support of a successor whose endorsers hold this power of their own.
    pub fn classify_support(&self, successor: Id, power: u64) -> SuccessorSupport {
        if power >= self.track2_power {
            return SuccessorSupport::Quorum;
        }

        // No withheld signature can take the lead from most of all power.
        let needed = if power > self.total_power / 2 {
            PeerSearchStage::Settled
        } else {
            PeerSearchStage::Complete
        };
        let has_searched = self.search >= needed;
        let has_majority = self.has_majority(successor, power);

        let doubt = if !has_majority {
            NotOfferedReason::NoMajority
        } else if !self.has_lacked_quorum {
            NotOfferedReason::RecentQuorum
        } else if !has_searched {
            NotOfferedReason::Searching
        } else {
            return SuccessorSupport::Remaining;
        };

        let is_told = power >= self.track1_power || has_majority && has_searched;
        if is_told { SuccessorSupport::Split(doubt) } else { SuccessorSupport::Few }
    }
}

impl PeerSearchStage {
    /// `awake`: the time since the start or the last sleep. `has_listened`: as for lost nodes (S8).
    pub fn from_uptime(awake: Duration, has_listened: bool) -> PeerSearchStage {
        if awake >= LAST_SEEN_UPTIME_MIN {
            PeerSearchStage::Complete
        } else if has_listened {
            PeerSearchStage::Settled
        } else {
            PeerSearchStage::Begun
        }
    }
}

impl SuccessorSupport {
    /// Whether a reader can follow in one step.
    pub fn is_offered(self) -> bool {
        matches!(self, SuccessorSupport::Quorum | SuccessorSupport::Remaining)
    }
}

#[cfg(test)]
mod tests;
