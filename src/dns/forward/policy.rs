//! The retry policy: when a query is sent, to which server, and when it has failed.
//!
//! One policy serves plain, TLS and HTTPS upstreams, and the servers of delegated zones. It has neither clock nor socket. The driver
//! in `servers` calls [`RetryState::next_action`], does what that returns, and reports each response. These are the rules:
//!
//! 1. A query is sent again until a response comes, for [`UPSTREAM_QUERY_TIMEOUT`]. Every send stays valid.
//! 2. The first pause is twice the slowest recent answer, between 50 ms and 1 s. Pauses grow by half, up to 1 s.
//! 3. A silent server still gets new queries, but only one resend for all of them in each pause.
//! 4. A query that is unanswered for 1 s also goes to the next listed upstream. The first may be a filter that limits datagrams, so
//!    halfway it gets the query again, also over TCP. The spare waits while that brings answers, and the first gets one more send
//!    beside each send to a spare. If the fastest server is preferred, the next one is asked after one pause.
//! 5. A listed upstream that is down is skipped while a spare answers, and gets a copy of one query each second.
//! 6. Silence is not reported before the lifetime ends. An error is: each server gets two tries, without a pause. After an error
//!    response, the query does not wait long for a server that was silent before. Refusals have more causes: see [`refusals`].
//! 7. Every second send offers only 512 bytes, so that lost fragments lead to TCP.
//! 8. If all encrypted connections are silent, another is opened, and the old ones are kept: see [`connections`].
//! 9. A query that has probably reached a nearby upstream is not sent again from 1 s to 5 s, and no spare's denial ends it in that
//!    time: see [`delivery`].
//! 10. Time in which djdns has had no processor does not count against a server: see [`stalls`].
//! 11. On a link that loses datagrams, the first sends follow each other after one pause each, whatever rules 2 and 3 say. With light
//!     loss they are no more than rule 9 has ids for. With heavy loss they are twelve, and rule 9 does not apply.
//!
//! RFC 9520 section 3.1 allows three sends to one server. Delegated servers belong to strangers, and get no more. An upstream is the
//! user's own choice, and three sends cannot both repair a loss within 50 ms and outlast a gap of several seconds.

use std::{mem, time::Duration};

use djdns_base::time::Tick;

use super::{
    exchange::{ExchangeError, Question},
    flights::NoAnswerReason,
    pool::{Pool, UpstreamFailureKind},
    secure::Trouble,
};
use crate::{Rcode, limits::*, upstream::Transport, zone_resolver::AttemptBudget};

pub(super) mod connections;
mod delivery;
mod health;
mod link;
mod refusals;
mod stalls;
#[cfg(test)]
mod tests;

pub(super) use delivery::ping_question;
use health::OpenQuery;
pub(super) use health::ServerHealth;
pub(super) use link::AnsweredSend;
use link::LossLevel;
use refusals::Postponement;

/// Tries of a server that responds with an error (choice: a resolver's SERVFAIL is often gone at the next query).
const TRIES_MAX: u32 = 2;

/// What a query is for.
#[derive(Clone, Copy)]
pub(super) enum QueryPurpose<'a> {
    /// A lookup at upstreams.
    Lookup,
    /// A lookup at the servers of a delegated zone. Each send spends the budget.
    Delegation(&'a AttemptBudget),
    /// One send that shows whether an upstream responds within this time.
    Probe(Duration),
}

/// How to send a query.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SendParams {
    /// The server's pause, from which follows how long an encrypted connection may be silent.
    pub pause: Duration,
    /// Whether a datagram offers only 512 bytes for the response.
    pub is_small: bool,
    /// Whether a server that has never responded to EDNS is asked without it.
    pub may_omit_edns: bool,
    /// Whether the query goes over TCP as well, unless it has done so.
    pub adds_tcp: bool,
    /// Whether it goes only over TCP.
    pub omits_datagram: bool,
    /// Whether an earlier send is no longer worth waiting for, if this one is refused.
    pub is_late: bool,
}

impl SendParams {
    pub(crate) fn first(pause: Duration) -> SendParams {
        SendParams {
            pause,
            is_small: false,
            may_omit_edns: false,
            adds_tcp: false,
            omits_datagram: false,
            is_late: false,
        }
    }

    /// The send that follows `sends` others, `age` after the first.
    pub(crate) fn next(pause: Duration, sends: u32, age: Duration) -> SendParams {
        let is_small = sends % 2 == 1;
        let may_omit_edns = !is_small && age >= EDNS_TIMEOUT;
        let is_late = age >= STUB_RESEND_AFTER;
        SendParams { is_small, may_omit_edns, is_late, ..SendParams::first(pause) }
    }
}

/// The driver's next step. Servers are indexes into the [`Pool`].
#[derive(Debug, PartialEq, Eq)]
pub(super) enum RetryAction {
    /// Begin an exchange with this server.
    Start(usize, SendParams),
    /// Send the query of the open exchange again.
    Resend(usize, SendParams),
    /// Send [`ping_question`] once, and report any response to the server's [`ServerHealth::link`].
    Ping(usize),
    /// This server is silent. Call [`RetryState::record_silence`] with what the transport knows about the cause.
    Overdue(usize),
    /// Wait for a response, for at most this time.
    Wait(Duration),
    GiveUp(NoAnswerReason),
}

/// The state of one query.
pub(super) struct RetryState<'a> {
    question: &'a Question,
    purpose: QueryPurpose<'a>,
    /// In the order of preference.
    targets: Vec<TargetServer>,
    started_at: Tick,
    deadline: Tick,
    /// When the next server is asked as well.
    handover_at: Tick,
    /// The end of the driver's wait. [`Tick::NEVER`] outside a wait.
    wake_at: Tick,
    /// How long the driver's waits have overrun in all.
    stalled: Duration,
    /// The sends to all servers.
    sends: usize,
    /// What the query has failed with so far.
    failure: Option<NoAnswerReason>,
}

/// A server that may be asked.
struct TargetServer {
    server: usize,
    sends: u32,
    errors: u32,
    exchange: Option<ExchangeTimers>,
    postponement: Option<Postponement>,
    /// Whether it has become unreachable after it had got the query.
    has_had_query: bool,
}

/// The timers of an exchange that waits for its response.
struct ExchangeTimers {
    started_at: Tick,
    sent_at: Tick,
    sends: u32,
    pause: Duration,
    resend_at: Tick,
    /// Whether the next resend is made even if the server is silent.
    is_resend_owed: bool,
    /// When a filter gets its last chance before the spare. [`Tick::NEVER`] once that has passed, and for other servers.
    last_chance_at: Tick,
    adds_tcp: bool,
    /// The next step of [`delivery`], if there is one.
    check_at: Tick,
    /// The query has probably arrived, and is not sent before this time.
    held_until: Tick,
    /// [`Tick::NEVER`] once it has passed.
    overdue_at: Tick,
    /// The server's count of responses at the start. While that stays, the server is silent about all queries.
    responses: u64,
    /// Whether the server had failed before the start.
    was_failing: bool,
    /// The other queries that were open at the server at the start.
    open_before: usize,
    _open: OpenQuery,
}

impl<'a> RetryState<'a> {
    pub(crate) fn new(
        question: &'a Question,
        purpose: QueryPurpose<'a>,
        order: &[usize],
        now: Tick,
    ) -> RetryState<'a> {
        let lifetime = match purpose {
            QueryPurpose::Lookup => UPSTREAM_QUERY_TIMEOUT,
            QueryPurpose::Delegation(_) => DELEGATED_QUERY_TIMEOUT,
            QueryPurpose::Probe(lifetime) => lifetime,
        };
        let target = |&server: &usize| TargetServer {
            server,
            sends: 0,
            errors: 0,
            exchange: None,
            postponement: None,
            has_had_query: false,
        };

        RetryState {
            question,
            purpose,
            targets: order.iter().map(target).collect(),
            started_at: now,
            deadline: now + lifetime,
            handover_at: now,
            wake_at: Tick::NEVER,
            stalled: Duration::ZERO,
            sends: 0,
            failure: None,
        }
    }

    /// Returns the next step. Call it again after each step, and after each response.
    pub(crate) fn next_action(&mut self, pool: &mut Pool, now: Tick) -> RetryAction {
        self.discount_stall(now);
        if let Some(server) = self.take_overdue_server(pool, now) {
            return RetryAction::Overdue(server);
        }
        if now >= self.deadline {
            return RetryAction::GiveUp(self.give_up_at_deadline(pool));
        }
        let action = self
            .check_delivery_if_due(pool, now)
            .or_else(|| self.resume_if_due(pool, now))
            .or_else(|| self.start_next_server(pool, now))
            .or_else(|| self.resend_if_due(pool, now));
        if let Some(action) = action {
            return action;
        }

        let wake_at =
            self.targets.iter().map(TargetServer::next_timer).fold(self.handover_at, Tick::min);
        let is_waiting = self.targets.iter().any(|target| self.is_worth_waiting_for(target, pool));
        if !is_waiting && self.handover_at == Tick::NEVER {
            return RetryAction::GiveUp(self.failure.take().unwrap_or(NoAnswerReason::Upstreams));
        }
        self.wait_until(wake_at.min(self.deadline), now)
    }

    /// Whether a response of this target is worth waiting for.
    fn is_worth_waiting_for(&self, target: &TargetServer, pool: &Pool) -> bool {
        let Some(exchange) = &target.exchange else { return target.postponement.is_some() };

        // Another server's response shows that the link works.
        let has_response = matches!(
            self.failure,
            Some(
                NoAnswerReason::Upstreams
                    | NoAnswerReason::Refusal
                    | NoAnswerReason::BareRefusal(_)
            )
        );
        let is_gone =
            exchange.was_failing && exchange.overdue_at == Tick::NEVER && target.is_silent(pool);
        !(has_response && is_gone)
    }

    /// Records the answer that ends the query.
    pub(crate) fn on_answer(
        &mut self,
        pool: &mut Pool,
        server: usize,
        send: AnsweredSend,
        now: Tick,
    ) {
        let Some(place) = self.target_index(server) else { return };
        let Some(exchange) = self.targets[place].exchange.take() else { return };

        // The response may belong to any of the sends. The last one gives a lower bound, so that losses and dead connections do not
        // lengthen the pauses.
        let took = now.since(exchange.started_at);
        let delay = now.since(exchange.sent_at);

        // Across the internet all sends have one id. A pause outlasts the recent answers, so a resend most likely follows a loss.
        let upstream = &pool.servers()[server].upstream;
        let has_one_id = upstream.transport == Transport::Plain && !upstream.is_plain_and_nearby();
        let send = match send {
            AnsweredSend::Unknown if has_one_id && exchange.sends > 1 => {
                AnsweredSend::LaterDatagram
            }
            AnsweredSend::Unknown if has_one_id => AnsweredSend::FirstDatagram,
            send => send,
        };
        let health = pool.health_mut(server);
        health.on_answer(self.question.qtype(), send, now);
        health.end_pause_older_than(exchange.started_at);
        if pool.record_answer(server, took, delay) && !self.is_delegated() {
            tracing::info!("the upstream {} responds again", pool.servers()[server].upstream);
        }

        for (other_place, other) in self.targets.iter().enumerate() {
            let Some(exchange) = &other.exchange else { continue };
            let age = now.since(exchange.started_at);
            pool.outrun(other.server, age);

            // A spare had to replace this upstream. That counts now, since its answer is not awaited any longer.
            let is_replaced =
                pool.uses_listed_order() && other_place < place && age >= SPARE_UPSTREAM_DELAY;
            let is_recorded = exchange.overdue_at == Tick::NEVER;
            if is_replaced && !is_recorded && other.is_silent(pool) {
                self.record_silence(pool, other.server, &ExchangeError::Timeout, now);
            }
        }
    }

    /// Records the error that has ended an exchange.
    pub(crate) fn on_error(
        &mut self,
        pool: &mut Pool,
        server: usize,
        error: &ServerError,
        now: Tick,
    ) {
        self.discount_stall(now);
        let Some(place) = self.target_index(server) else { return };
        let Some(exchange) = self.targets[place].exchange.take() else { return };
        let upstream = &pool.servers()[server].upstream;
        tracing::debug!(%upstream, error = %error.cause, "a query has failed");

        let is_refusal =
            self.is_lookup() && matches!(error.cause, ExchangeError::Refusal(Rcode::REFUSED));
        if is_refusal && self.postpone_if_overloaded(pool, place, &exchange, now) {
            return;
        }

        self.handover_at = now;
        if let ExchangeError::Secure(Trouble::Overload { pause: Some(pause), .. }) = error.cause {
            return self.pause_server(pool, server, pause, &error.cause, now);
        }
        self.targets[place].errors += 1;

        let upstream = &pool.servers()[server].upstream;
        let text = error.cause.to_string();
        let failure = match &error.cause {
            // A zone may have an address family that this machine lacks, which looks like a shortage.
            cause if cause.is_own() && !self.is_delegated() => {
                // Other tasks may release the missing resources.
                self.handover_at = now + FORWARD_HEDGE_MIN;
                NoAnswerReason::Machine(text)
            }
            // It has escaped the check of letter case. A forged one must not demote an upstream that works.
            ExchangeError::Refusal(rcode) if !error.has_question && !self.is_delegated() => {
                let failure = NoAnswerReason::BareRefusal(format!("{upstream}: {text}"));
                pool.record_response(server, now);
                if pool.record_bare_refusal(server, self.question) {
                    self.record_failure(
                        pool,
                        server,
                        UpstreamFailureKind::BareRefusal(*rcode),
                        &error.cause,
                        now,
                    );
                }
                failure
            }
            ExchangeError::Io(_)
            | ExchangeError::Secure(Trouble::Connect(_) | Trouble::Machine(_)) => {
                self.record_failure(
                    pool,
                    server,
                    UpstreamFailureKind::Unreachable,
                    &error.cause,
                    now,
                );
                // A handshake, or the search for the router, has taken all the time that it may.
                if now >= exchange.started_at + FORWARD_ATTEMPT {
                    self.record_timeout(pool, server);
                }
                self.postpone_if_restarting(place, error.follows_send, now);
                NoAnswerReason::Unreachable
            }
            cause => {
                let rcode = match cause {
                    ExchangeError::Refusal(rcode) => Some(*rcode),
                    _ => None,
                };
                pool.health_mut(server).on_response(now);
                self.record_failure(pool, server, UpstreamFailureKind::Response(rcode), cause, now);
                if is_refusal { NoAnswerReason::Refusal } else { NoAnswerReason::Upstreams }
            }
        };
        self.update_failure_reason(failure);
        if is_refusal {
            self.plan_try_after_refusal(pool, place, now);
        }
    }

    /// Records that a server has left the query unanswered.
    pub(crate) fn record_silence(
        &self,
        pool: &mut Pool,
        server: usize,
        cause: &ExchangeError,
        now: Tick,
    ) {
        // A lookup weighs as much as one that fails with errors.
        for _ in 0..self.tries_max() {
            self.record_failure(pool, server, UpstreamFailureKind::Silence, cause, now);
        }
    }

    fn record_failure(
        &self,
        pool: &mut Pool,
        server: usize,
        failure: UpstreamFailureKind,
        cause: &ExchangeError,
        now: Tick,
    ) {
        if self.is_delegated() {
            pool.failed(server, cause.describe_for_delegated_server(), now.0);
            return;
        }

        // All probes have made-up names, or repeat a query that another upstream answers.
        let question = self.is_lookup().then_some(self.question);
        let is_news = pool.record_failure(server, failure, question, cause.to_string(), now);
        let server = &pool.servers()[server];
        if is_news && server.refusal.is_none() {
            tracing::warn!("the upstream {} does not respond: {cause}", server.upstream);
        }
    }

    /// A server whose exchange has just become overdue, and that has sent nothing else meanwhile.
    fn take_overdue_server(&mut self, pool: &Pool, now: Tick) -> Option<usize> {
        let is_delegated = self.is_delegated();
        for target in &mut self.targets {
            let Some(exchange) = &mut target.exchange else { continue };
            if now < exchange.overdue_at {
                continue;
            }

            exchange.overdue_at = Tick::NEVER;
            if is_delegated || target.is_silent(pool) {
                return Some(target.server);
            }
        }
        None
    }

    fn give_up_at_deadline(&mut self, pool: &mut Pool) -> NoAnswerReason {
        for target in &self.targets {
            if target.is_silent(pool) {
                self.record_timeout(pool, target.server);
            }
        }

        self.update_failure_reason(NoAnswerReason::Timeout);
        self.failure.take().unwrap_or(NoAnswerReason::Timeout)
    }

    fn record_timeout(&self, pool: &mut Pool, server: usize) {
        if self.is_lookup() {
            pool.record_timeout(server, self.question);
        }
    }

    /// Begins the exchange with the next server, if that is due.
    fn start_next_server(&mut self, pool: &mut Pool, now: Tick) -> Option<RetryAction> {
        if now < self.handover_at {
            return None;
        }
        self.handover_at = Tick::NEVER;

        let mut place = self.next_target_index(pool)?;
        while self.skip_if_paused(pool, place, now) {
            place = self.next_target_index(pool)?;
        }
        if place > 0 && self.is_filter_catching_up(pool, now) {
            self.handover_at = now + OVERLOAD_CHECK_INTERVAL;
            return None;
        }
        if !self.take_send_budget() {
            return None;
        }

        let action = self.begin_exchange(pool, place, now);
        if self.next_target_index(pool).is_some() {
            self.handover_at = now + self.next_server_delay(pool);
        }
        Some(action)
    }

    /// Whether the first upstream is answering the queries that went over TCP. They wait for a few connections, and this may be one of them.
    fn is_filter_catching_up(&self, pool: &Pool, now: Tick) -> bool {
        let now = now - self.stalled;
        let first = &self.targets[0];
        let waits = |it: &ExchangeTimers| it.adds_tcp && now < it.started_at + STUB_RESEND_AFTER;
        first.exchange.as_ref().is_some_and(waits)
            && pool.health(first.server).is_answering_over_tcp(now)
    }

    fn begin_exchange(&mut self, pool: &mut Pool, place: usize, now: Tick) -> RetryAction {
        let server = self.targets[place].server;
        let may_be_filter = pool.uses_listed_order() && place == 0 && self.targets.len() > 1;
        let is_nearby = self.is_lookup() && pool.servers()[server].upstream.is_plain_and_nearby();
        let after =
            |applies: bool, delay: Duration| if applies { now + delay } else { Tick::NEVER };

        let health = pool.health(server);
        let pause = health.first_retry_delay();
        self.targets[place].exchange = Some(ExchangeTimers {
            started_at: now,
            sent_at: now,
            sends: 1,
            pause,
            resend_at: now + pause,
            is_resend_owed: false,
            last_chance_at: after(may_be_filter, SPARE_UPSTREAM_DELAY / 2),
            adds_tcp: false,
            check_at: after(is_nearby, FIRST_PING_AFTER),
            held_until: Tick::START,
            overdue_at: self.deadline.min(now + pool.failure_timeout(server)),
            responses: health.response_count(),
            was_failing: pool.servers()[server].failures > 0,
            open_before: health.open_queries(),
            _open: health.open_query(),
        });
        self.targets[place].sends += 1;
        pool.health_mut(server).on_send(now);
        self.resend_to_first_listed(pool, place, now);

        RetryAction::Start(server, SendParams::first(pause))
    }

    /// The target that is asked next. A listed upstream has all of its tries before a spare gets one.
    fn next_target_index(&self, pool: &Pool) -> Option<usize> {
        let mut places = (0..self.targets.len()).filter(|place| {
            let target = &self.targets[*place];
            target.exchange.is_none()
                && target.postponement.is_none()
                && target.errors < self.tries_max()
                && target.sends < self.sends_max()
        });

        match pool.uses_listed_order() {
            true => places.next(),
            false => places.min_by_key(|place| self.targets[*place].errors),
        }
    }

    /// The time after which the next server is asked as well.
    fn next_server_delay(&self, pool: &Pool) -> Duration {
        if pool.uses_listed_order() {
            return SPARE_UPSTREAM_DELAY;
        }
        let order: Vec<usize> = self.targets.iter().map(|target| target.server).collect();
        pool.hedge_after(&order)
    }

    /// Sends the query again in the first exchange in which that is due and allowed.
    fn resend_if_due(&mut self, pool: &mut Pool, now: Tick) -> Option<RetryAction> {
        let is_delegated = self.is_delegated();
        let sends_max = self.sends_max();
        // The sends to a zone are few, so each of its servers gets one before any gets a second.
        let are_others_first = is_delegated && self.handover_at != Tick::NEVER;

        for place in 0..self.targets.len() {
            let TargetServer { server, sends, exchange: Some(exchange), .. } =
                &mut self.targets[place]
            else {
                continue;
            };
            if now >= exchange.last_chance_at {
                exchange.last_chance_at = Tick::NEVER;
                exchange.adds_tcp = !pool.is_down(*server);
                exchange.owe_resend(now);

                // After a stall the query may be held already, but the filter still gets its chance.
                let health = pool.health(*server);
                if exchange.adds_tcp && now < exchange.held_until && !health.refuses_resends(now) {
                    let first = SendParams::first(exchange.pause);
                    let transmit = SendParams { adds_tcp: true, omits_datagram: true, ..first };
                    return Some(RetryAction::Resend(*server, transmit));
                }
            }
            if now < exchange.resend_at {
                continue;
            }

            // The last send to a delegated server comes late enough to outlast a short gap.
            exchange.pause = match is_delegated {
                true => RETRY_PAUSE_MAX,
                false => (exchange.pause * 3 / 2).min(RETRY_PAUSE_MAX),
            };
            exchange.resend_at = now + exchange.pause;
            if *sends >= sends_max || are_others_first {
                continue;
            }

            // The pause has grown all the same, so the sends after the quick ones keep their distance.
            let health = pool.health(*server);
            let loss = if is_delegated { LossLevel::None } else { health.repairable_loss(now) };
            let is_quick = exchange.quick_sends_left(loss, now) > 0;
            let next_at = now + health.first_retry_delay();
            if exchange.quick_sends_left(loss, next_at) > 1 {
                exchange.resend_at = exchange.resend_at.min(next_at);
            }

            let is_owed = is_delegated || mem::take(&mut exchange.is_resend_owed);
            if (is_owed || is_quick || health.may_resend(now)) && self.take_send_budget() {
                self.resend_to_first_listed(pool, place, now);
                return self.targets[place].resend(pool, now);
            }
        }
        None
    }

    /// Sends the query to the first listed upstream whenever a spare gets it. After a gap, the spare would otherwise answer by luck.
    fn resend_to_first_listed(&mut self, pool: &Pool, sent_place: usize, now: Tick) {
        if pool.uses_listed_order()
            && sent_place > 0
            && let Some(exchange) = &mut self.targets[0].exchange
            && exchange.sent_at < now
        {
            exchange.owe_resend(now);
        }
    }

    /// Counts a send. Returns false if a zone's servers may get no more.
    fn take_send_budget(&mut self) -> bool {
        if let QueryPurpose::Delegation(budget) = self.purpose {
            if self.sends >= ZONE_ADDRESSES_MAX {
                return false;
            }
            if !budget.spend() {
                self.update_failure_reason(NoAnswerReason::OverBudget);
                return false;
            }
        }

        self.sends += 1;
        true
    }

    /// Keeps the failure that tells the most. A response says more about the name than silence does.
    fn update_failure_reason(&mut self, failure: NoAnswerReason) {
        let rank = |failure: &NoAnswerReason| match failure {
            NoAnswerReason::Unreachable => 0,
            NoAnswerReason::Machine(_) => 1,
            NoAnswerReason::Timeout => 2,
            NoAnswerReason::BareRefusal(_) | NoAnswerReason::Refusal => 3,
            NoAnswerReason::Upstreams | NoAnswerReason::Circle | NoAnswerReason::Bogus(_) => 4,
            NoAnswerReason::OverBudget => 5,
        };
        if self.failure.as_ref().is_none_or(|known| rank(known) < rank(&failure)) {
            self.failure = Some(failure);
        }
    }

    fn target_index(&self, server: usize) -> Option<usize> {
        self.targets.iter().position(|target| target.server == server)
    }

    fn is_lookup(&self) -> bool {
        matches!(self.purpose, QueryPurpose::Lookup)
    }

    fn is_delegated(&self) -> bool {
        matches!(self.purpose, QueryPurpose::Delegation(_))
    }

    fn tries_max(&self) -> u32 {
        match self.purpose {
            QueryPurpose::Lookup | QueryPurpose::Delegation(_) => TRIES_MAX,
            QueryPurpose::Probe(_) => 1,
        }
    }

    /// The most sends to one server.
    fn sends_max(&self) -> u32 {
        match self.purpose {
            QueryPurpose::Lookup => u32::MAX,
            QueryPurpose::Delegation(_) => DELEGATED_SENDS_MAX,
            QueryPurpose::Probe(_) => 1,
        }
    }
}

impl ExchangeTimers {
    /// How many more sends may follow each other after one pause each, if the last of them is made at `until`.
    fn quick_sends_left(&self, loss: LossLevel, until: Tick) -> usize {
        let sends_max = match loss {
            LossLevel::Heavy => QUICK_SENDS_MAX,
            // The last early send needs an id of its own, and so does a filter's last chance.
            LossLevel::Light if until < self.started_at + LAST_EARLY_SEND_AFTER => {
                QUERY_IDS_MAX - 1 - usize::from(self.last_chance_at != Tick::NEVER)
            }
            LossLevel::Light | LossLevel::None => 0,
        };
        sends_max.saturating_sub(self.sends as usize)
    }

    /// Puts off all resends until glibc would make its own.
    fn hold(&mut self) {
        self.hold_until(self.started_at + STUB_RESEND_AFTER);
        self.check_at = Tick::NEVER;
    }

    fn hold_until(&mut self, until: Tick) {
        self.held_until = until;
        self.resend_at = self.resend_at.max(until);
    }

    /// Makes a resend due that is made even if the server is silent, unless the query is held.
    fn owe_resend(&mut self, now: Tick) {
        if now >= self.held_until {
            self.resend_at = now;
            self.is_resend_owed = true;
        }
    }
}

impl TargetServer {
    fn next_timer(&self) -> Tick {
        match (&self.exchange, self.postponement) {
            (Some(it), _) => {
                it.resend_at.min(it.last_chance_at).min(it.check_at).min(it.overdue_at)
            }
            (None, Some(postponement)) => postponement.until,
            (None, None) => Tick::NEVER,
        }
    }

    /// Whether its exchange is open, and the server has sent nothing since the start.
    fn is_silent(&self, pool: &Pool) -> bool {
        let responses = pool.health(self.server).response_count();
        self.exchange.as_ref().is_some_and(|exchange| exchange.responses == responses)
    }

    fn resend(&mut self, pool: &mut Pool, now: Tick) -> Option<RetryAction> {
        let exchange = self.exchange.as_mut()?;
        let health = pool.health_mut(self.server);
        let age = now.since(exchange.started_at);
        let transmit = SendParams::next(health.first_retry_delay(), exchange.sends, age);
        let transmit = SendParams { adds_tcp: exchange.adds_tcp, ..transmit };

        health.on_resend(now);
        exchange.sent_at = now;
        exchange.sends += 1;
        self.sends += 1;
        Some(RetryAction::Resend(self.server, transmit))
    }
}

/// Why an exchange has ended without an answer.
#[derive(Debug)]
pub(super) struct ServerError {
    pub cause: ExchangeError,
    /// False for a refusal that is only a header, in a datagram.
    pub has_question: bool,
    /// Whether the query had left before without an error.
    pub follows_send: bool,
}

/// The upstreams that get a copy of a query that `spare` has answered, each with the time in which it has to respond. `preferred` has the
/// upstreams that are listed before the spare.
pub(super) fn select_upstreams_to_probe(
    pool: &mut Pool,
    preferred: &[usize],
    spare: usize,
    now: Tick,
) -> Vec<(usize, Duration)> {
    // An upstream is back once it would answer before the spare.
    let spare_takes = pool.servers()[spare].round_trip.unwrap_or_default();
    let lifetime =
        (SPARE_UPSTREAM_DELAY + spare_takes).clamp(FORWARD_ATTEMPT, UPSTREAM_QUERY_TIMEOUT);

    let mut copies = Vec::new();
    for &server in preferred {
        if pool.is_down(server) && pool.health_mut(server).take_probe_if_due(now) {
            copies.push((server, lifetime));
        }
    }
    copies
}
