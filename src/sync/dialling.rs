//! Decides whom this node calls, over which way, and which peers it keeps (N7, N17, N19).
//!
//! Discovery only offers addresses. [`policy`] says for each page whether it has the sources that this node's role needs,
//! and every call that no person has asked for follows from that.
//!
//! `peers::calls` shows the network to the engine, and carries out its calls. The simulator runs the same code. `peers::call_pauses` paces
//! the calls to absent nodes, which ring when they return. To QUIC all ways are one socket: `network::relay::switch` sends each packet by
//! UDP, through a relay, or into a WebSocket of `network::stream`.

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
