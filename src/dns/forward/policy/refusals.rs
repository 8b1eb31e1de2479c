//! Tells apart why an upstream refuses a query, and waits for one that is overloaded or restarts.
//!
//! | what the upstream does | what follows |
//! |---|---|
//! | REFUSED while many older queries are open, as dnsmasq above 150 | a loss: the query waits until a third of them are gone |
//! | REFUSED for a resend, as dnsmasq above 150 copies | the first send may still be answered, so the query is held |
//! | REFUSED for every query, as a Pi-hole that has banned the machine | one try, because each counts towards the next ban |
//! | REFUSED otherwise | the second try follows after a pause |
//! | HTTP status 429, or 503 with `Retry-After` | until the stated time it gets only one query a second |
//! | it closes its port while it has the query, as in a restart | the query is tried again as long as glibc would wait |

use std::time::Duration;

use djdns_base::time::Tick;

use super::{ExchangeTimers, RetryAction, RetryState};
use crate::{
    Rcode,
    forward::{
        exchange::ExchangeError,
        flights::NoAnswerReason,
        pool::{Pool, UpstreamFailureKind},
    },
    limits::*,
};

/// A server that a query asks later.
#[derive(Clone, Copy)]
pub(super) struct Postponement {
    pub until: Tick,
    /// The query goes on waiting while so many are open at the server.
    open_max: usize,
}

impl RetryState<'_> {
    /// Postpones a refused query if the server is full of this machine's queries. Returns false if it is not.
    pub(super) fn postpone_if_overloaded(
        &mut self,
        pool: &mut Pool,
        place: usize,
        exchange: &ExchangeTimers,
        now: Tick,
    ) -> bool {
        let target = &mut self.targets[place];
        // In a ban, the older queries have been refused by now.
        let responses = pool.health(target.server).response_count() - exchange.responses;
        let older = exchange.open_before.saturating_sub(responses as usize);
        if older < OVERLOAD_OPEN_QUERIES_MIN {
            return false;
        }

        // The last third of its places stays free for other clients.
        target.postponement =
            Some(Postponement { until: now + OVERLOAD_CHECK_INTERVAL, open_max: older * 2 / 3 });
        pool.record_response(target.server, now);
        self.update_failure_reason(NoAnswerReason::Refusal);
        true
    }

    /// Records that a resend has been refused, which does not end its exchange.
    pub(crate) fn on_refused_resend(&mut self, pool: &mut Pool, server: usize, now: Tick) {
        pool.health_mut(server).on_refused_resend(now);
        if let Some(place) = self.target_index(server)
            && let Some(exchange) = &mut self.targets[place].exchange
        {
            exchange.hold();
        }
    }

    /// Gives a query its try back if a server has had it, and then cannot be reached.
    pub(super) fn postpone_if_restarting(&mut self, place: usize, was_sent: bool, now: Tick) {
        let may_wait = self.is_lookup() && now < self.started_at + STUB_RESEND_AFTER;
        let target = &mut self.targets[place];
        target.has_had_query |= was_sent;
        if may_wait && target.has_had_query {
            target.errors -= 1;
            target.postponement =
                Some(Postponement { until: now + REFUSAL_PAUSE, open_max: usize::MAX });
        }
    }

    /// Decides about the second try, after a refusal has been recorded.
    pub(super) fn plan_try_after_refusal(&mut self, pool: &mut Pool, place: usize, now: Tick) {
        let tries_max = self.tries_max();
        let target = &mut self.targets[place];
        let health = pool.health_mut(target.server);
        health.on_refusal();
        if health.refuses_everything() {
            target.errors = tries_max;
        }
        if target.errors < tries_max && self.next_target_index(pool) == Some(place) {
            self.handover_at = now + REFUSAL_PAUSE;
        }
    }

    /// Records that a server has asked for a pause. That costs the query no try.
    pub(super) fn pause_server(
        &mut self,
        pool: &mut Pool,
        server: usize,
        pause: Duration,
        cause: &ExchangeError,
        now: Tick,
    ) {
        pool.health_mut(server).pause(pause.clamp(FORWARD_PROBE_EVERY, UPSTREAM_PAUSE_MAX), now);
        let refusal = UpstreamFailureKind::Response(Some(Rcode::REFUSED));
        self.record_failure(pool, server, refusal, cause, now);
        self.update_failure_reason(NoAnswerReason::Refusal);
    }

    /// Postpones a target whose server has asked for a pause, or gives it up if that outlasts the query. Returns false if it may be asked.
    pub(super) fn skip_if_paused(&mut self, pool: &mut Pool, place: usize, now: Tick) -> bool {
        let tries_max = self.tries_max();
        let is_lookup = self.is_lookup();
        let target = &mut self.targets[place];
        let health = pool.health_mut(target.server);
        let Some(until) = health.paused_until(now).filter(|_| is_lookup) else { return false };
        if health.take_probe_if_due(now) {
            return false;
        }

        if until < self.deadline {
            target.postponement = Some(Postponement { until, open_max: usize::MAX });
        } else {
            target.errors = tries_max;
        }
        self.update_failure_reason(NoAnswerReason::Refusal);
        true
    }

    /// Begins the exchange with a postponed server, if that is due.
    pub(super) fn resume_if_due(&mut self, pool: &mut Pool, now: Tick) -> Option<RetryAction> {
        for place in 0..self.targets.len() {
            let target = &mut self.targets[place];
            let Some(postponement) = &mut target.postponement else { continue };
            if now < postponement.until {
                continue;
            }
            if pool.health(target.server).open_queries() >= postponement.open_max {
                postponement.until = now + OVERLOAD_CHECK_INTERVAL;
                continue;
            }

            target.postponement = None;
            if !self.skip_if_paused(pool, place, now) {
                return Some(self.begin_exchange(pool, place, now));
            }
        }
        None
    }
}
