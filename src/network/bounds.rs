//! Configurable limits of a [`Network`](super::Network) on peers (N6).
//!
//! They limit times and counts, which tests need to lower. The limits on frames are constants in `djdns::limits`.

use std::time::Duration;

use djdns_base::util::rate_limiter::Rate;
use djdns_beacon::limits::{NETWORK_HANDSHAKE_TIME, NETWORK_OUTBOUND_MAX};

use crate::limits::{
    NETWORK_ANSWERS_BYTES, NETWORK_ASK_BURST, NETWORK_ASK_RATE, NETWORK_HALF_OPEN_EASY,
    NETWORK_HALF_OPEN_MAX, NETWORK_IDLE, NETWORK_INBOUND_MAX, NETWORK_PER_ADDRESS_MAX,
    NETWORK_REQUEST_BURST, NETWORK_REQUEST_RATE, NETWORK_REQUEST_TIME, NETWORK_TURN_TIME,
    NETWORK_UNREAD_TIME,
};

/// Limits on connections, handshakes, requests and answers. The defaults are in `djdns::limits`.
#[derive(Clone, Debug)]
pub struct Bounds {
    /// Concurrent inbound connections.
    pub inbound: usize,
    /// Concurrent outbound connections.
    pub outbound: usize,
    /// Concurrent connections with one address, loopback excepted.
    pub per_address: usize,
    /// Concurrent inbound handshakes.
    pub half_open: usize,
    /// Concurrent inbound handshakes above which clients must validate their address (RFC 9000 section 8.1).
    pub half_open_easy: usize,
    /// Timeout of a handshake.
    pub handshake_time: Duration,
    /// The longest time without traffic while a request arrives.
    pub request_time: Duration,
    /// Timeout of a request in the queue.
    pub turn_time: Duration,
    /// Bytes of unsent answers to all peers.
    pub answers_bytes: usize,
    /// The longest time without traffic while a peer has something to read.
    pub unread_time: Duration,
    /// Idle timeout of a connection.
    pub idle: Duration,
    /// Requests per second of one peer, on average.
    pub requests_per_second: u32,
    /// Requests of one peer in a burst.
    pub requests_burst: u32,
}

impl Default for Bounds {
    fn default() -> Bounds {
        Bounds {
            inbound: NETWORK_INBOUND_MAX,
            outbound: NETWORK_OUTBOUND_MAX,
            per_address: NETWORK_PER_ADDRESS_MAX,
            half_open: NETWORK_HALF_OPEN_MAX,
            half_open_easy: NETWORK_HALF_OPEN_EASY,
            handshake_time: NETWORK_HANDSHAKE_TIME,
            request_time: NETWORK_REQUEST_TIME,
            turn_time: NETWORK_TURN_TIME,
            answers_bytes: NETWORK_ANSWERS_BYTES,
            unread_time: NETWORK_UNREAD_TIME,
            idle: NETWORK_IDLE,
            requests_per_second: NETWORK_REQUEST_RATE,
            requests_burst: NETWORK_REQUEST_BURST,
        }
    }
}

impl Bounds {
    pub(super) fn request_rate(&self) -> Rate {
        Rate::per_second(self.requests_burst.into(), self.requests_per_second.into())
    }
}

/// The rate of requests to one peer.
pub(super) const OUTBOUND_REQUEST_RATE: Rate =
    Rate::per_second(NETWORK_ASK_BURST as u64, NETWORK_ASK_RATE as u64);
