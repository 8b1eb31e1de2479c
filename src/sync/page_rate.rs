//! Limits the data rate of a page (N8).
//!
//! A request counts with the expected bytes of its response, and is corrected once the response has arrived. Both include
//! the overhead on the wire. Requests are kept small, because a response arrives as one burst. Time is an argument.
//!
//! The rate counts both directions, and stays within 10 % of the limit over any two seconds. Only the proofs at the start of a snapshot
//! arrive at full speed.

use djdns_base::{
    time::Tick,
    util::rate_limiter::{Rate, RateLimiter},
};

use super::message::{Part, Parts, Request};
use crate::limits::*;

/// Paces the requests for one page by the bytes of their responses.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PageRateLimiter {
    /// Bytes per second.
    rate: u64,
    /// Holds half a step at most. Requests wait while it is in debt.
    bytes: RateLimiter,
    /// The recent compression ratio of state parts, in 1024ths.
    compression: u64,
}

impl PageRateLimiter {
    pub(crate) fn new(rate: u64, now: Tick) -> PageRateLimiter {
        let rate = rate.max(1);
        let bytes = RateLimiter::empty(Rate::per_second(bytes_per_step(rate) / 2, rate), now);
        PageRateLimiter { rate, bytes, compression: UNCOMPRESSED_RATIO }
    }

    pub(crate) fn rate(&self) -> u64 {
        self.rate
    }

    /// When the next request may be sent; none: now.
    pub(crate) fn next_allowed_at(&mut self, now: Tick) -> Option<Tick> {
        let wait = self.bytes.wait(0, now);
        (!wait.is_zero()).then(|| now + wait)
    }

    /// The number of rows of this size in one request.
    pub(crate) fn rows_per_request(&self, bytes: u64) -> u64 {
        bytes_per_step(self.rate) / (bytes + ROW_NAMED_BYTES)
    }

    /// Takes the expected bytes of a request.
    pub(crate) fn reserve_bytes(&mut self, bytes: u64) {
        self.bytes.spend(bytes);
    }

    /// Replaces the expected bytes of a request by the actual bytes.
    pub(crate) fn record_actual_bytes(&mut self, request: &Request, counted: u64, came: u64) {
        self.bytes.refund(counted);
        self.bytes.spend(wire_bytes_with_overhead(request, came));
        if matches!(request, Request::Subtrees(_)) {
            let now =
                came.saturating_mul(UNCOMPRESSED_RATIO) / estimate_response_bytes(request).max(1);
            self.compression = ((self.compression * 3 + now) / 4)
                .clamp(UNCOMPRESSED_RATIO / 16, UNCOMPRESSED_RATIO);
        }
    }

    /// Uncompressed bytes of state parts that fit a step.
    pub(crate) fn uncompressed_bytes_per_step(&self) -> u64 {
        bytes_per_step(self.rate).saturating_mul(UNCOMPRESSED_RATIO) / self.compression
    }

    /// Expected compressed bytes of state parts.
    pub(crate) fn estimate_compressed_bytes(&self, shown: u64) -> u64 {
        shown * self.compression / UNCOMPRESSED_RATIO
    }

    /// Expected bytes of a request and its response on the wire.
    pub(crate) fn estimate_wire_bytes(&self, request: &Request) -> u64 {
        let shown = estimate_response_bytes(request);
        let is_state = matches!(request, Request::Subtrees(_));
        wire_bytes_with_overhead(
            request,
            if is_state { self.estimate_compressed_bytes(shown) } else { shown },
        )
    }
}

/// Bytes that one request may ask for: a tenth of a second at this rate.
fn bytes_per_step(rate: u64) -> u64 {
    (rate / RATE_STEPS).max(PACKET_BYTES)
}

/// A compression ratio of 1, in [`PageRateLimiter::compression`].
const UNCOMPRESSED_RATIO: u64 = 1024;

/// Bytes of a request and its response on the wire, in both directions, with packet headers and acknowledgements.
pub(crate) fn wire_bytes_with_overhead(request: &Request, answer: u64) -> u64 {
    let packets = |bytes: u64| bytes.div_ceil(PACKET_BYTES).max(1);
    let asked = request.encode().len() as u64;
    asked + answer + (packets(asked) + packets(answer)) * PACKET_BESIDE_BYTES
}

/// Expected uncompressed bytes of a response.
fn estimate_response_bytes(request: &Request) -> u64 {
    let shown = |part: &Part| u64::from(part.bytes_max.max(PART_BYTES_LEAST));
    match request {
        Request::Subtrees(Parts { parts, .. }) => parts.iter().map(shown).sum(),
        Request::Open(Parts { parts, .. }) => parts.len() as u64 * u64::from(PART_BYTES_LEAST),
        Request::Statements(named) => named.ids.len() as u64 * STATEMENT_BYTES_LIKELY,
        Request::Standings(pages) => (pages.len() * STANDING_BYTES_MAX) as u64,
        _ => OTHER_BYTES_LIKELY,
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::id::Id;

    use super::*;

    #[test]
    fn expected_bytes_are_corrected_by_answers() {
        let other = Request::Genesis(Id::ZERO);
        let mut pace = PageRateLimiter::new(20_000, Tick(5));
        assert_eq!(pace.next_allowed_at(Tick(5)), None);
        pace.reserve_bytes(3000);
        assert_eq!(
            (pace.next_allowed_at(Tick(5)), pace.next_allowed_at(Tick(105))),
            (Some(Tick(155)), Some(Tick(155)))
        );
        assert_eq!(wire_bytes_with_overhead(&other, 1500), 36 + 1500 + 3 * PACKET_BESIDE_BYTES);
        pace.record_actual_bytes(&other, 3000, 1500);
        assert_eq!(pace.next_allowed_at(Tick(105)), None);
        // The bucket holds half a step at most.
        assert_eq!(pace.next_allowed_at(Tick(1_000_000)), None);
        pace.reserve_bytes(1000);
        assert_eq!(pace.next_allowed_at(Tick(1_000_000)), None);
        pace.record_actual_bytes(&other, 0, 10_000);
        let waits = wire_bytes_with_overhead(&other, 10_000).div_ceil(20);
        assert_eq!(pace.next_allowed_at(Tick(1_000_000)), Some(Tick(1_000_000 + waits)));
        // Clocks that go back, and extreme numbers.
        assert_eq!(pace.next_allowed_at(Tick(0)), Some(Tick(waits)));
        let mut pace = PageRateLimiter::new(0, Tick(0));
        pace.reserve_bytes(u64::MAX);
        assert_eq!((pace.rate(), pace.next_allowed_at(Tick(u64::MAX))), (1, Some(Tick::NEVER)));
        let mut pace = PageRateLimiter::new(u64::MAX, Tick(0));
        pace.reserve_bytes(u64::MAX);
        assert_eq!(
            (pace.next_allowed_at(Tick(1)), pace.next_allowed_at(Tick(1000))),
            (Some(Tick(1000)), None)
        );
    }

    #[test]
    fn compression_ratio_is_measured() {
        let mut pace = PageRateLimiter::new(100_000, Tick(0));
        let part = Part {
            path: djdns_page::trie::Path::of(&Id::ZERO, 8),
            hash: Id::ZERO,
            bytes_max: 8000,
        };
        let parts = Request::Subtrees(Parts { page: Id::ZERO, parts: vec![part] });
        assert_eq!(
            (pace.estimate_compressed_bytes(8000), pace.uncompressed_bytes_per_step()),
            (8000, 10_000)
        );
        assert_eq!(pace.rows_per_request(1000 - ROW_NAMED_BYTES), 10);
        for _ in 0..20 {
            let counted = pace.estimate_wire_bytes(&parts);
            pace.record_actual_bytes(&parts, counted, 1000);
        }
        assert!(
            (1000..1100).contains(&pace.estimate_compressed_bytes(8000)),
            "{}",
            pace.estimate_compressed_bytes(8000)
        );
        assert!((70_000..81_000).contains(&pace.uncompressed_bytes_per_step()));
    }
}
