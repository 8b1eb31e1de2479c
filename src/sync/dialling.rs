//! Decides whom this node calls, over which way, and which peers it keeps (N7, N17, N19).
//!
//! Discovery only offers addresses. [`policy`] says for each page whether it has the sources that this node's role needs,
//! and every call that no person has asked for follows from that.

mod host_check;
mod inbound;
mod offers;
mod outbound;
mod policy;
mod referrals;
mod report;
mod reporting;
mod review;
mod seat_calls;
mod seat_schedule;
mod state;
mod streams;
mod turnover;
mod upgrades;

#[cfg(test)]
pub(super) use self::report::Referral;
pub(super) use self::{
    policy::SourceSummary,
    seat_schedule::SeatDialSchedule,
    state::{DiallerState, PeerLinkState},
};
pub(crate) use self::{
    report::SourceReport,
    state::{DialAction, NetworkFacts},
};
