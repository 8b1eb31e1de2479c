//! Logs the requests that have failed, at a bounded rate. `djdns -v serve` shows these lines.

use std::time::Duration;

use djdns_base::{
    time::Tick,
    util::rate_limiter::{Rate, RateLimiter},
};

use super::{AskFailed, message::Request, peer_manager::OpenRequest};

/// The target of the log by which an operator follows a change.
pub const FLOW_TARGET: &str = "djdns::flow";

/// The rate of lines (choice: all failures of a club, and a line a second in a crowd).
const LINE_RATE: Rate = Rate::one_per(60, Duration::from_secs(1));

pub(super) struct FailureLog {
    limiter: RateLimiter,
    /// The failures since the last line.
    skipped: u64,
}

impl FailureLog {
    pub(super) fn new() -> FailureLog {
        FailureLog { limiter: RateLimiter::new(LINE_RATE, Tick::START), skipped: 0 }
    }

    pub(super) fn record(&mut self, asked: &OpenRequest, failure: AskFailed, now: Tick) {
        if !self.limiter.take(now) {
            self.skipped += 1;
            return;
        }

        let skipped = Some(std::mem::take(&mut self.skipped)).filter(|count| *count > 0);
        tracing::debug!(
            target: FLOW_TARGET,
            page = asked.request.page().map(|page| tracing::field::display(page.short())),
            peer = %asked.peer.stub(),
            request = describe_request(&asked.request),
            skipped,
            "a request failed: {failure}"
        );
    }
}

fn describe_request(request: &Request) -> &'static str {
    match request {
        Request::Standings(_) | Request::MaskedStandings(_) => "standings",
        Request::Genesis(_) => "genesis",
        Request::Chain(_) => "certificates",
        Request::Subtrees(_) => "state",
        Request::Window(_) => "recent seals",
        Request::Seals(_) => "seals",
        Request::Statements(_) => "statements",
        Request::Open(_) => "open set",
        Request::Peers(_) => "peers",
        Request::Forks(_) => "forks",
        Request::Petition(_) | Request::Fate(_) => "petition",
        Request::Rounds(_) => "votes on the next seal",
    }
}
