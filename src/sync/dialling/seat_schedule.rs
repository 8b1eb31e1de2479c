//! When the nodes with seats on one page are called, and which peers they have recommended (N7).

use std::collections::VecDeque;

use djdns_base::{key::PublicKey, time::Tick};
use djdns_beacon::Beacon;
use djdns_page::name::Name;

use super::host_check::HostCheck;
use crate::{limits::VISITS_FAILED_MAX, message::Standing};

/// The calls of one page. Times are ticks.
pub(crate) struct SeatDialSchedule {
    /// Whether the user chose the page (N2).
    pub is_chosen: bool,
    /// When the engine looks at these calls next.
    pub at: Tick,
    /// This node's standing when the seats were read.
    pub standing: Option<Standing>,
    /// When the beacons in the page are read again.
    pub read_at: Tick,
    /// When the next visit may begin, and the number of visits since a connection has lasted.
    pub visit_at: Tick,
    pub visits: u32,
    /// The visits since a node with a seat was connected.
    pub failed_visits: u32,
    /// When the loss of a host may shorten the pauses again.
    pub restart_at: Tick,
    /// Since when a node with a seat is connected, and when it is asked for peers.
    pub connected_at: Option<Tick>,
    pub ask_at: Tick,
    /// Recommended nodes that are connected or being called, oldest first.
    pub recommended: VecDeque<PublicKey>,
    /// The nodes of the last referral that were not called yet, and until when they may be called.
    pub spare: Vec<Beacon>,
    pub spare_until: Tick,
    /// Whether that referral came from a node with a seat.
    pub is_spare_recommended: bool,
    /// The referred nodes that are being called.
    pub calling: Vec<PublicKey>,
    /// The hosts in the last referral.
    pub hosts: Vec<Beacon>,
    /// When a recommended peer may be replaced again.
    pub rotate_at: Tick,
    /// When referrals may be requested again, and the number of requests.
    pub referrals_at: Tick,
    pub referral_requests: u32,
    /// The end of the pause that a full host has asked for.
    pub paused_until: Tick,
    pub check: HostCheck,
    /// The hosts that a trusted page names by a host name and a port (D6).
    pub host_names: Vec<(PublicKey, Name, u16)>,
    /// Since when a reader that had enough sources has fewer.
    pub short_since: Option<Tick>,
}

impl SeatDialSchedule {
    pub(crate) fn new() -> SeatDialSchedule {
        SeatDialSchedule {
            at: Tick::NEVER,
            standing: None,
            read_at: Tick::START,
            visit_at: Tick::START,
            visits: 0,
            failed_visits: 0,
            restart_at: Tick::START,
            connected_at: None,
            ask_at: Tick::NEVER,
            recommended: VecDeque::new(),
            spare: Vec::new(),
            is_chosen: true,
            spare_until: Tick::START,
            is_spare_recommended: false,
            calling: Vec::new(),
            hosts: Vec::new(),
            rotate_at: Tick::START,
            referrals_at: Tick::START,
            referral_requests: 0,
            paused_until: Tick::START,
            check: HostCheck::default(),
            host_names: Vec::new(),
            short_since: None,
        }
    }

    /// Whether the hosts may have moved.
    pub(crate) fn has_lost_hosts(&self) -> bool {
        self.failed_visits >= VISITS_FAILED_MAX
    }

    /// Allows a visit now, because a local change has to reach the nodes with seats.
    pub(crate) fn allow_visit_now(&mut self, now: Tick) {
        self.paused_until = now;
        (self.visit_at, self.visits, self.at) = (now, 0, self.at.min(now.next()));
    }
}
