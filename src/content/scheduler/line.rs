//! How many bytes are requested from one peer at a time.
//!
//! A peer sends its responses in order, so each waits for those before it. The window grows while a response takes less than the
//! target time, and shrinks otherwise. That fills any line, and what a person asks for later waits only for about that time.

use std::time::Duration;

use djdns_base::{
    limits::{KIB, MIB},
    time::Tick,
};

use crate::limits::CONTENT_BLOCK_BYTES;

/// Bytes of the window after a pause, and its bounds (choice: three requests of one block, and of two pieces).
const WINDOW_BYTES_FIRST: usize = 64 * KIB;
const WINDOW_BYTES_MIN: usize = 48 * KIB;
const WINDOW_BYTES_MAX: usize = 6 * MIB;
/// Bytes that the first window gains for each millisecond of the round trip (choice: QUIC's slow start stays the limit).
const WINDOW_BYTES_PER_MS: usize = 256;
/// Requests into which a window is divided (choice: one travels while others are read there and checked here).
const REQUESTS_PER_WINDOW: usize = 3;
/// Requests at a time, for many small files (choice: a connection has 64 streams, and sync needs some).
const REQUESTS_MAX: usize = 32;
/// The target time is three round trips and this (choice: enough to repair a lost packet).
const TARGET_SLACK: Duration = Duration::from_millis(500);
/// A pause after which the line may have changed (choice).
const IDLE_TIME: Duration = Duration::from_secs(1);
/// The least time between two measurements of a round trip that has grown. Each leaves the line idle once (choice: as BBR).
const MEASUREMENT_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub(super) struct Line {
    window: usize,
    bytes_in_flight: usize,
    requests: usize,
    /// The shortest time to a first byte, since a request was last sent to the idle peer.
    round_trip: Duration,
    /// How long the last response took.
    pub latency: Duration,
    /// When the last request ended. `None` before the first request.
    ended_at: Option<Tick>,
    measured_at: Tick,
    /// Whether the next request waits until the line is idle, to measure the round trip.
    is_draining: bool,
}

impl Line {
    /// The blocks that the next request may have. `None` if the window is full.
    pub(super) fn free_blocks(&self, now: Tick) -> Option<u32> {
        let window = self.current_window(now);
        let has_room =
            self.bytes_in_flight < window && self.requests < REQUESTS_MAX && !self.is_draining;
        (has_room || self.is_idle())
            .then_some((window / REQUESTS_PER_WINDOW / CONTENT_BLOCK_BYTES) as u32)
    }

    pub(super) fn is_idle(&self) -> bool {
        self.requests == 0
    }

    /// How long a response should take.
    pub(super) fn target(&self) -> Duration {
        self.round_trip * 3 + TARGET_SLACK
    }

    pub(super) fn record_request(&mut self, bytes: usize, now: Tick) {
        self.window = self.current_window(now);
        if self.is_idle() {
            (self.measured_at, self.is_draining) = (now, false);
        }
        self.bytes_in_flight += bytes;
        self.requests += 1;
    }

    /// Notes the time to the first byte of a response. `was_alone`: no other response was before it.
    pub(super) fn record_first_byte(&mut self, delay: Duration, was_alone: bool) {
        if was_alone {
            self.round_trip = delay;
            let gain = (delay.as_millis() as usize).saturating_mul(WINDOW_BYTES_PER_MS);
            self.set_window(self.window.max(WINDOW_BYTES_FIRST + gain.min(MIB)));
        }
        self.round_trip = self.round_trip.min(delay);
    }

    /// Adapts the window to the time that a response has taken.
    pub(super) fn record_response(&mut self, bytes: usize, latency: Duration, now: Tick) {
        self.latency = latency;
        if latency < self.target() {
            return self.set_window(self.window + bytes);
        }

        // A peer that was slow to read its disk has got the first window of a long round trip.
        let is_far_too_slow = latency > self.target() * 2;
        self.set_window(self.window.saturating_sub(if is_far_too_slow {
            bytes
        } else {
            bytes / 2
        }));
        self.is_draining |= self.window == WINDOW_BYTES_MIN
            && now.since(self.measured_at) > MEASUREMENT_INTERVAL + self.round_trip * 20;
    }

    /// Shrinks the window of a peer that is slower than it seemed.
    pub(super) fn halve_window(&mut self) {
        self.set_window(self.window / 2);
    }

    pub(super) fn record_end(&mut self, bytes: usize, now: Tick) {
        self.bytes_in_flight -= bytes;
        self.requests -= 1;
        self.ended_at = Some(now);
    }

    fn set_window(&mut self, bytes: usize) {
        self.window = bytes.clamp(WINDOW_BYTES_MIN, WINDOW_BYTES_MAX);
    }

    fn current_window(&self, now: Tick) -> usize {
        let has_paused = self.is_idle()
            && self.ended_at.is_none_or(|at| now.since(at) > IDLE_TIME + self.round_trip);
        if has_paused { WINDOW_BYTES_FIRST } else { self.window }
    }
}
