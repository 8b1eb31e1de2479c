//! Decides whom this node calls, over which way, and which peers it keeps (N7, N17, N19).
//!
//! Discovery only offers addresses. [`policy`] says for each page whether it has the sources that this node's role needs,
//! and every call that no person has asked for follows from that.
//!
//! `peers::calls` shows the network to the engine, as `simulation::reports` does in the simulator. `peers::call_pauses` paces
//! the calls to absent nodes, which ring when they return. To QUIC all ways are one socket: `network::relay::switch` sends each packet by
//! UDP, through a relay, or into a WebSocket of `network::stream`.
//!
//! An attacker can still delay changes:
//!
//! | the attacker | effect |
//! |---|---|
//! | keeps calling the hosts from many networks | a reader without an honest peer gets a change at its next visit |
//! | does that far more than 30 times a second, from over 48 networks | readers can be cut off for hours. Named nodes still connect |
//! | falsely claims to be near a host | a reader keeps one such peer, but still visits the hosts |
//! | floods a node with handshakes | a named node competes with the flood if it has a new IP address, or comes through a stranger's relay |
//! | runs a host | she can withhold changes until her readers check with another host, and can recommend her other nodes |
//! | is among a node's first peers | all three strangers that the node keeps for introductions and relays can be hers, and stay so |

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
pub use self::{report::SourceReport, state::NetworkFacts};
