//! What the retry policy remembers about one server, over all of its queries.

use std::{sync::Arc, time::Duration};

use djdns_base::time::Tick;
use djdns_page::record::RecordType;

use super::link::{AnsweredSend, LinkQuality, LossLevel, is_within};
use crate::limits::*;

/// The recent sends to a server, and its responses.
#[derive(Clone, Debug, Default)]
pub(crate) struct ServerHealth {
    /// The delay of the slowest recent answer. Each faster answer lowers it by a 64th. If it fell sooner, slow names would
    /// be sent twice, which counts against the rate limit of a Pi-hole.
    slowest: Option<Duration>,
    responses: u64,
    /// The time of the last response, or of the first send if there was none.
    quiet_since: Option<Tick>,
    /// The first send after the last response.
    unanswered_since: Option<Tick>,
    answered_at: Option<Tick>,
    resent_at: Option<Tick>,
    copied_at: Option<Tick>,
    /// One bit for each record type that it has answered. Rare types share their bits.
    answered_types: u128,
    answered_over_tcp_at: Option<Tick>,
    /// When it has asked for a pause, and the end of that.
    pause: Option<(Tick, Tick)>,
    /// Since its last answer.
    refusals: u32,
    resend_refused_at: Option<Tick>,
    open_queries: OpenQuery,
    pub link: LinkQuality,
}

/// Counts as an open query until it is dropped, which also happens if the query is cancelled.
#[derive(Clone, Debug, Default)]
pub(super) struct OpenQuery(Arc<()>);

impl ServerHealth {
    /// The time from the first send of a query to the second.
    pub(crate) fn first_retry_delay(&self) -> Duration {
        let Some(slowest) = self.slowest else { return FORWARD_HEDGE_MAX };
        (slowest * 2).clamp(FORWARD_HEDGE_MIN, RETRY_PAUSE_MAX)
    }

    /// The number of its responses of any kind.
    pub(crate) fn response_count(&self) -> u64 {
        self.responses
    }

    /// For how long it has sent nothing.
    pub(crate) fn time_since_response(&self, now: Tick) -> Duration {
        self.quiet_since.map_or(Duration::ZERO, |since| now.since(since))
    }

    pub(crate) fn has_answered_since(&self, time: Tick) -> bool {
        self.answered_at.is_some_and(|answered_at| answered_at >= time)
    }

    /// Whether it may be a router that drops all queries of this type: it has answered, but never for the type.
    pub(crate) fn may_drop_query_type(&self, qtype: RecordType) -> bool {
        qtype != RecordType::A
            && self.answered_types != 0
            && self.answered_types & record_type_bit(qtype) == 0
    }

    /// Whether a query may be sent again. While the server is silent, one resend in each pause finds out when that ends.
    pub(super) fn may_resend(&self, now: Tick) -> bool {
        let has_paused = |since: Tick| now >= since + self.first_retry_delay();
        let is_due =
            !self.unanswered_since.is_some_and(has_paused) || self.resent_at.is_none_or(has_paused);
        is_due && !self.refuses_resends(now)
    }

    /// The loss that quick resends can repair. They do not help in a gap, or with a full server.
    pub(super) fn repairable_loss(&self, now: Tick) -> LossLevel {
        let is_in_gap = self.unanswered_since.is_some_and(|since| now >= since + RETRY_PAUSE_MAX);
        let is_full = self.open_queries() > QUICK_RESEND_QUERIES_MAX || self.refuses_resends(now);
        if is_in_gap || is_full { LossLevel::None } else { self.link.loss_level(now) }
    }

    pub(super) fn open_query(&self) -> OpenQuery {
        self.open_queries.clone()
    }

    pub(super) fn open_queries(&self) -> usize {
        Arc::strong_count(&self.open_queries.0) - 1
    }

    pub(super) fn is_answering_over_tcp(&self, now: Tick) -> bool {
        is_within(self.answered_over_tcp_at, SPARE_UPSTREAM_DELAY / 2, now)
    }

    pub(super) fn on_refusal(&mut self) {
        self.refusals = self.refusals.saturating_add(1);
    }

    pub(super) fn refuses_everything(&self) -> bool {
        self.refusals >= BAN_REFUSALS_MIN
    }

    pub(super) fn on_refused_resend(&mut self, now: Tick) {
        self.resend_refused_at = Some(now);
        self.link.on_pong(now);
    }

    /// Whether it has just had no place for a copy of a query. Other clients need those places too.
    pub(super) fn refuses_resends(&self, now: Tick) -> bool {
        is_within(self.resend_refused_at, RETRY_PAUSE_MAX, now)
    }

    /// Records the response that asks for a pause.
    pub(super) fn pause(&mut self, pause: Duration, now: Tick) {
        self.on_response(now);
        self.pause = Some((now, now + pause));
        self.copied_at = Some(now);
    }

    pub(super) fn paused_until(&self, now: Tick) -> Option<Tick> {
        self.pause.map(|(_, until)| until).filter(|until| now < *until)
    }

    /// Ends the pause if a query that began in it has been answered.
    pub(super) fn end_pause_older_than(&mut self, started_at: Tick) {
        self.pause.take_if(|(since, _)| *since < started_at);
    }

    /// Whether a copy of a query is due. That counts as sent.
    pub(super) fn take_probe_if_due(&mut self, now: Tick) -> bool {
        let is_due = self.copied_at.is_none_or(|last| now >= last + FORWARD_PROBE_EVERY);
        if is_due {
            self.copied_at = Some(now);
        }
        is_due
    }

    pub(super) fn on_send(&mut self, now: Tick) {
        self.quiet_since.get_or_insert(now);
        self.unanswered_since.get_or_insert(now);
    }

    pub(super) fn on_resend(&mut self, now: Tick) {
        self.on_send(now);
        self.resent_at = Some(now);
    }

    /// Records a response of any kind, however late.
    pub(crate) fn on_response(&mut self, now: Tick) {
        self.responses += 1;
        self.quiet_since = Some(now);
        self.unanswered_since = None;
    }

    pub(super) fn on_answer(&mut self, qtype: RecordType, send: AnsweredSend, now: Tick) {
        match send {
            AnsweredSend::Unknown => {}
            AnsweredSend::FirstDatagram => self.link.on_answer(false, now),
            AnsweredSend::LaterDatagram => self.link.on_answer(true, now),
            AnsweredSend::AddedTcp => self.answered_over_tcp_at = Some(now),
        }
        self.on_response(now);
        self.answered_at = Some(now);
        self.refusals = 0;
        self.answered_types |= record_type_bit(qtype);
    }

    /// Records how long an answer took.
    pub(crate) fn record_latency(&mut self, delay: Duration) {
        let decayed = self.slowest.unwrap_or_default() * 63 / 64;
        self.slowest = Some(delay.max(decayed).min(RETRY_PAUSE_MAX));
    }
}

fn record_type_bit(qtype: RecordType) -> u128 {
    1 << (u32::from(qtype.0) % u128::BITS)
}
