//! Keeps the same data from crossing a slow line twice (N6).
//!
//! A page asks a second peer when a response is late, and asks for a seal while its statements are still arriving. That is
//! right if the first peer is slow, and halves the speed if the slow line is this node's own. Only a try tells the two apart.
//! So the second response is measured, and is cancelled unless it is much faster. Its peer then waits for the first response.
//!
//! Short responses are never cancelled. A peer waits only after it has proved no faster, and only for a bounded time. A peer
//! that keeps its connection busy without responding is given up if the page has another peer.
//!
//! A peer that sends just enough can still delay a page whose other peers can offer only a snapshot. An author on a slow line sends her
//! change to each of her peers at once, so it crosses that line several times.

use std::time::Duration;

use djdns_base::{id::Id, key::PublicKey, time::Tick};

use super::{
    RequestId,
    context::PageContext,
    message::Request,
    peer_manager::{OpenRequest, PeerManager},
    response_meter::ResponseWait,
};
use crate::limits::NEWS_IDS_MAX;

/// For how long a second response is measured (choice: the slow start of a distant peer).
const TRIAL_TIME: Duration = Duration::from_secs(2);
/// How many times faster than the first response it has to be (choice: connections share a line unevenly).
const SPEEDUP_FACTOR_MIN: u64 = 3;
/// The rate below which a page takes long responses from one peer at a time (choice: the queue of such a line holds so few
/// packets that one connection starves the others).
const CROWDED_BYTES_PER_SECOND: u64 = 8_000;
/// A response that repeats no other is cancelled only before it has brought so much (choice: a few trials).
const CROWDED_LOSS_BYTES_MAX: u64 = 32_000;

/// A first response is awaited if its rest takes less than this, whatever the second would take (choice: 1 MB at half of 64 kbit/s).
const AWAITED_TIME_MIN: Duration = Duration::from_secs(300);

/// Judges a response of which more has arrived. Returns false if it is to be cancelled.
pub(super) fn should_continue_response(
    ask: RequestId,
    page: &mut PageContext,
    manager: &PeerManager,
) -> bool {
    let now = manager.now.tick();
    let Some(asked) = manager.open_request(ask) else { return true };

    // A page asks for seals, a state or a ladder in another way only after its last request has ended.
    if page.peers.len() > 1 && asked.meter.has_timed_out(now) {
        return false;
    }
    if !asked.meter.is_long(now) {
        return true;
    }
    let Some(state) = page.peers.get_mut(&asked.peer) else { return true };

    // One peer cannot be faster than itself, so this needs no trial.
    if brings_unnamed_statements(&asked.request) {
        state.wait.get_or_insert(ResponseWait { ask, cancelled_rate: None, until: Tick::NEVER });
    }
    if asked.meter.age(now) < TRIAL_TIME {
        return true;
    }

    let rate = peer_rate(&page.id, &asked.peer, manager);
    // The first peer may have announced far more than there is to send.
    let awaited_time = AWAITED_TIME_MIN
        .max(asked.meter.remaining_time(now).saturating_mul(SPEEDUP_FACTOR_MIN as u32));
    let crowds = |first: &OpenRequest| {
        first.peer != asked.peer
            && first.meter.rate(now) < CROWDED_BYTES_PER_SECOND
            && asked.meter.received_bytes() < CROWDED_LOSS_BYTES_MAX
    };
    let is_as_good = |first: &OpenRequest| {
        first.at >= page.awaitable_from
            && !first.is_cancelled
            && first.meter.received_bytes() > 0
            && rate < peer_rate(&page.id, &first.peer, manager) * SPEEDUP_FACTOR_MIN
            && first.meter.remaining_time(now) <= awaited_time
            && (may_duplicate_response(&asked.request, &first.request) || crowds(first))
    };
    let mut earlier =
        manager.open_requests_for_page(&page.id).take_while(|(first, _)| *first < ask);
    let Some((first, _)) = earlier.find(|(_, first)| is_as_good(first)) else { return true };

    // A series of waits begins after a pause as long as the series itself.
    if page.wait_series_until.is_none_or(|until| now > until + AWAITED_TIME_MIN) {
        page.wait_series_until = Some(now + AWAITED_TIME_MIN);
    }

    let until = now + awaited_time.saturating_mul(2);
    state.wait = Some(ResponseWait { ask: first, cancelled_rate: Some(rate), until });
    false
}

/// Ends the waits for responses that have ended otherwise, have become much slower, or take too long. Returns whether there were any.
pub(super) fn end_expired_waits(page: &mut PageContext, manager: &PeerManager) -> bool {
    let id = page.id;
    let now = manager.now.tick();
    let is_over = |wait: &mut ResponseWait| {
        let Some(awaited) = manager.open_request(wait.ask) else { return true };
        wait.until <= now
            || wait.cancelled_rate
                > Some(peer_rate(&id, &awaited.peer, manager) * SPEEDUP_FACTOR_MIN * 2)
    };

    let mut has_ended = false;
    for state in page.peers.values_mut() {
        let Some(wait) = state.wait.take_if(is_over) else { continue };
        has_ended = true;

        // A node that catches up needs several long responses, so a peer may wait for one after another. But they may be
        // useless, and must not keep it waiting for ever. So after a series its next try runs to its end.
        let may_wait_again = Some(now) < page.wait_series_until;
        if wait.cancelled_rate.is_some() && !may_wait_again {
            page.awaitable_from = page.awaitable_from.max(now.max(state.not_before).next());
        }
    }
    has_ended
}

/// The bytes a second of all responses of a peer about a page. They share its connection, so one alone says little.
fn peer_rate(page: &Id, peer: &PublicKey, manager: &PeerManager) -> u64 {
    let now = manager.now.tick();
    let requests = manager.open_requests_for_page(page).map(|(_, request)| request);
    let running = requests.filter(|request| request.peer == *peer && !request.is_cancelled);
    running.map(|request| request.meter.rate(now)).sum()
}

/// Whether the response may have many statements that the request does not name, as for a seal or an announced batch.
fn brings_unnamed_statements(request: &Request) -> bool {
    match request {
        Request::Seals(_) => true,
        Request::Statements(named) => named.ids.len() <= NEWS_IDS_MAX,
        _ => false,
    }
}

/// Whether the response to `first` may make the response to `second` needless. Both are about one page.
fn may_duplicate_response(second: &Request, first: &Request) -> bool {
    use Request::*;

    match (second, first) {
        (Statements(second), Statements(named)) if !brings_unnamed_statements(first) => {
            second.ids.iter().any(|id| *id != Id::ZERO && named.ids.binary_search(id).is_ok())
        }
        (Subtrees(second), Subtrees(first)) => {
            second.parts.iter().any(|part| first.parts.iter().any(|other| other.hash == part.hash))
        }
        // Open sets and proposed seals list the ids of the statements.
        (Statements(_) | Seals(_) | Open(_) | Rounds(_), Statements(_) | Seals(_))
        | (Rounds(_), Rounds(_))
        | (Genesis(_), Genesis(_))
        | (Chain(_), Chain(_))
        | (Window(_), Window(_)) => true,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use djdns_base::{key::SecretKey, wire::ResponseProgress};

    use super::*;
    use crate::{
        Book,
        dialling::PeerLinkState,
        message::{Standing, StatementsRequest},
        peer_state::PeerState,
    };

    const MEGABYTE: u64 = 1_000_000;

    fn key(number: u8) -> PublicKey {
        SecretKey::from_seed(&[number; 32]).public()
    }

    /// A page with the peers 1 to 3.
    struct Lab {
        page: PageContext,
        manager: PeerManager,
    }

    impl Lab {
        fn new() -> Lab {
            let mut page = PageContext::new(Id::ZERO);
            let mut manager = PeerManager::new(key(0), 1, Book::new(key(0), 1));
            for number in 1..=3 {
                let address = SocketAddr::from(([192, 0, 2, number], 1));
                manager.add_peer(key(number), address, true, PeerLinkState::default());
                let state = PeerState::new(Standing::default(), true, Tick::START);
                page.peers.insert(key(number), state);
                manager.audience.record_shown_page(&key(number), Id::ZERO);
            }
            Lab { page, manager }
        }

        /// Asks a peer for the statements with these numbers.
        fn ask(&mut self, peer: u8, numbers: std::ops::Range<u32>) -> RequestId {
            let mut ids: Vec<Id> = numbers.map(|at| Id::hash(&[&at.to_be_bytes()])).collect();
            ids.sort_unstable();
            let request = Request::Statements(StatementsRequest { page: Id::ZERO, ids });
            self.manager.send_request(&key(peer), request, 4 << 20).unwrap()
        }

        /// Reports the progress of a response. Returns whether it continues.
        fn report(&mut self, second: u64, ask: RequestId, received: u64, announced: u64) -> bool {
            self.manager.now.ticks = second * 1000;
            let progress =
                ResponseProgress { received_bytes: received, announced_bytes: announced };
            self.manager.on_progress(ask, progress);
            end_expired_waits(&mut self.page, &self.manager);
            should_continue_response(ask, &mut self.page, &self.manager)
        }

        fn waits(&self, peer: u8) -> bool {
            self.page.is_peer_awaiting_response(&key(peer))
        }
    }

    /// N6 accepts: a second response that is much faster, or short.
    /// N6 refuses: a long second response that shares the line with the first.
    #[test]
    fn a_second_response_has_to_be_faster() {
        for (received, announced, goes_on) in
            [(8_000, MEGABYTE, false), (24_000, MEGABYTE, true), (8_000, 15_000, true)]
        {
            let mut lab = Lab::new();
            let first = lab.ask(1, 0..1);
            let second = lab.ask(2, 0..1);
            assert!(lab.report(1, second, 100, announced), "its trial has only begun");
            assert!(lab.report(2, first, 8_000, MEGABYTE));

            assert_eq!(lab.report(2, second, received, announced), goes_on, "{received}");
            assert!(lab.waits(1) && !lab.waits(3));
        }
    }

    #[test]
    fn different_statements_travel_in_parallel() {
        let mut lab = Lab::new();
        let asks = [lab.ask(1, 0..1000), lab.ask(2, 1000..2000), lab.ask(3, 1999..3000)];
        let goes_on = asks.map(|ask| lab.report(2, ask, 100_000, MEGABYTE));
        assert_eq!(goes_on, [true, true, false]);
    }

    #[test]
    fn a_very_slow_line_carries_one_peer() {
        let mut lab = Lab::new();
        let asks = [lab.ask(1, 0..1000), lab.ask(1, 1000..2000), lab.ask(2, 2000..3000)];
        let goes_on = asks.map(|ask| lab.report(2, ask, 5_000, MEGABYTE));
        assert_eq!(goes_on, [true, true, false]);
    }

    /// N6 refuses: a second response that is only faster than each of a peer's several responses.
    #[test]
    fn all_responses_of_a_peer_count() {
        let mut lab = Lab::new();
        let firsts = [0, 1000, 2000, 3000].map(|from| lab.ask(1, from..from + 1000));
        let second = lab.ask(2, 0..1000);
        for first in firsts {
            assert!(lab.report(2, first, 2_000, 250_000));
        }
        assert!(!lab.report(2, second, 8_000, 250_000));
    }

    /// N6 refuses: a first response that begins fast and then trickles.
    #[test]
    fn a_wait_ends_when_the_response_slows_down() {
        let mut lab = Lab::new();
        let first = lab.ask(1, 0..1);
        let second = lab.ask(2, 0..1);
        assert!(lab.report(2, first, 100_000, MEGABYTE));
        assert!(!lab.report(2, second, 100_000, MEGABYTE));

        lab.report(10, first, 108_000, MEGABYTE);
        assert!(lab.waits(2));
        lab.report(14, first, 112_000, MEGABYTE);
        assert!(!lab.waits(2));
    }

    /// N6 refuses: a first response that is announced as far longer than the second.
    #[test]
    fn an_endless_first_response_is_not_awaited() {
        let mut lab = Lab::new();
        let first = lab.ask(1, 0..1);
        let second = lab.ask(2, 0..1);
        assert!(lab.report(2, first, 6_000, 50 * MEGABYTE));
        assert!(lab.report(2, second, 16_000, MEGABYTE));
    }

    /// N6 accepts: a request that is queued behind another response, and a silent peer that is the only one.
    /// N6 refuses: a peer that keeps a request open without responding, also after a burst.
    #[test]
    fn a_silent_peer_makes_way_for_another() {
        let mut lab = Lab::new();
        let arriving = lab.ask(1, 0..1);
        let queued = lab.ask(1, 1..2);
        let silent = lab.ask(2, 2..3);
        assert!(lab.report(30, arriving, 2 * MEGABYTE, 4 * MEGABYTE));

        assert!(lab.report(60, queued, 0, 0));
        assert!(!lab.report(60, silent, 0, 0));
        assert!(!lab.report(200, arriving, 2 * MEGABYTE, 4 * MEGABYTE));

        lab.page.peers.retain(|peer, _| *peer == key(2));
        assert!(lab.report(200, silent, 0, 0));
    }

    /// N6 accepts: several responses of a peer on the node's own slow line.
    /// N6 refuses: peers that take turns with slow responses for ever.
    #[test]
    fn a_peer_waits_for_a_bounded_series() {
        for (ended_at, continues) in [(4, false), (310, true)] {
            let mut lab = Lab::new();
            let first = lab.ask(1, 0..1);
            let second = lab.ask(2, 0..1);
            assert!(lab.report(2, first, 8_000, MEGABYTE));
            assert!(!lab.report(2, second, 8_000, MEGABYTE));

            lab.manager.remove_request(second);
            lab.manager.now.ticks = (ended_at - 2) * 1000;
            let third = lab.ask(3, 0..1);
            lab.manager.remove_request(first);
            assert!(lab.report(ended_at, third, 16_000, MEGABYTE));
            assert!(!lab.waits(2));

            let again = lab.ask(2, 0..1);
            assert_eq!(lab.report(ended_at + 2, again, 8_000, MEGABYTE), continues, "{ended_at}");
        }
    }
}
