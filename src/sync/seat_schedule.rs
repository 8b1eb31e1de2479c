//! When the nodes with seats on one page are called, and which peers they have recommended (N7).

use std::collections::VecDeque;

use super::message::Standing;
use crate::{beacon::Beacon, key::PublicKey, time::Tick};

/// The calls of one page. Times are ticks.
pub struct SeatCalls {
    /// When the engine looks at these calls next.
    pub at: Tick,
    /// This node's standing when the seats were read.
    pub standing: Option<Standing>,
    /// When the beacons in the page are read again.
    pub read_at: Tick,
    /// When the next visit may begin, and the number of visits since a connection has lasted.
    pub visit_at: Tick,
    pub visits: u32,
    /// Since when a node with a seat is connected, and when it is asked for peers.
    pub connected_at: Option<Tick>,
    pub ask_at: Tick,
    /// Recommended nodes that are connected or being called, oldest first.
    pub recommended: VecDeque<PublicKey>,
    /// The rest of the last recommendation.
    pub spare: Vec<Beacon>,
}

impl SeatCalls {
    pub fn new() -> SeatCalls {
        SeatCalls {
            at: Tick::NEVER,
            standing: None,
            read_at: Tick::START,
            visit_at: Tick::START,
            visits: 0,
            connected_at: None,
            ask_at: Tick::NEVER,
            recommended: VecDeque::new(),
            spare: Vec::new(),
        }
    }

    /// Allows a visit now, because a local change has to reach the nodes with seats.
    pub fn hurry(&mut self, now: Tick) {
        (self.visit_at, self.visits, self.at) = (now, 0, self.at.min(now.next()));
    }
}
