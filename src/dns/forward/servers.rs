//! Sends a query to a set of servers, as the retry policy says.
//!
//! The servers are the upstreams, or name servers of a delegated zone.

use std::{
    future::poll_fn,
    net::SocketAddr,
    pin::Pin,
    sync::{Arc, LazyLock, Mutex},
    task::Poll,
    time::Duration,
};

use djdns_base::{time::MonotonicClock, util::mutex::lock};
use djdns_page::name::Name;
use tokio::time::timeout;

use super::{
    Ambient,
    exchange::{ExchangeError, Plain, Question},
    flights::NoAnswerReason,
    policy::{self, AnsweredSend, QueryPurpose, RetryAction, RetryState, SendParams, ServerError},
    pool::Pool,
    reply::KeptResponse,
    secure::Line,
    signals::{ExchangeNews, ResendSignals},
};
use crate::{
    Rcode,
    limits::{RETRY_PAUSE_MAX, SPARE_UPSTREAM_TTL_MAX},
    query_name::QueryName,
    upstream::{Transport, Upstream, Upstreams},
};

/// Servers whose errors are reported (choice: no more fit in an extended error).
const ERRORS_LISTED_MAX: usize = 2;

static PING_QUESTION: LazyLock<Question> = LazyLock::new(policy::ping_question);

/// Servers and their statistics. Methods refer to them by index.
pub(super) struct ServerSet {
    ambient: Ambient,
    pub protocols: Vec<UpstreamProtocol>,
    /// The name of each server.
    pub names: Vec<Arc<str>>,
    pub pool: Mutex<Pool>,
    /// The delegated zone. `None` for upstreams.
    zone: Option<Name>,
}

/// The protocol of an upstream.
#[derive(Clone)]
pub(super) enum UpstreamProtocol {
    Plain(Arc<Plain>),
    Secure(Arc<Line>),
}

impl ServerSet {
    pub(crate) fn new(
        all: &[Upstream],
        protocol: impl Fn(&Upstream) -> UpstreamProtocol,
        ambient: Ambient,
    ) -> ServerSet {
        ServerSet {
            ambient,
            protocols: all.iter().map(protocol).collect(),
            names: all.iter().map(|upstream| upstream.to_string().into()).collect(),
            pool: Mutex::new(Pool::new(all.iter().cloned())),
            zone: None,
        }
    }

    /// Applies the order and the roles that the settings give to the upstreams.
    pub(crate) fn with_settings(self, upstreams: &Upstreams) -> ServerSet {
        lock(&self.pool).configure(upstreams);
        self
    }

    /// Takes over the addresses that were found for encrypted upstreams in the previous network.
    pub(crate) fn inherit_addresses(&self, old: &ServerSet) {
        for (name, protocol) in self.names.iter().zip(&self.protocols) {
            let before =
                old.names.iter().position(|old_name| old_name == name).map(|n| &old.protocols[n]);
            if let (UpstreamProtocol::Secure(line), Some(UpstreamProtocol::Secure(before))) =
                (protocol, before)
            {
                line.inherit_address(before);
            }
        }
    }

    pub(crate) fn for_zone(zone: &Name, addresses: &[SocketAddr], ambient: Ambient) -> ServerSet {
        let plain = |&address: &SocketAddr| Upstream { address, transport: Transport::Plain };
        let all: Vec<Upstream> = addresses.iter().map(plain).collect();
        let protocol = |server: &Upstream| {
            UpstreamProtocol::Plain(Arc::new(Plain::for_authoritative(
                server.address,
                zone.clone(),
                MonotonicClock(ambient.now),
            )))
        };

        ServerSet { zone: Some(zone.clone()), ..ServerSet::new(&all, protocol, ambient) }
    }

    /// Whether their zone is at or above a name.
    pub(crate) fn is_zone_at_or_above(&self, name: &QueryName) -> bool {
        self.zone.as_ref().is_some_and(|zone| name.cut_at(zone.wire()).is_some())
    }

    /// A server that has answered for a name outside its zone, and that name.
    pub(crate) fn find_out_of_zone_answer(&self) -> Option<(Arc<str>, Name)> {
        self.protocols.iter().zip(&self.names).find_map(|(protocol, name)| match protocol {
            UpstreamProtocol::Plain(plain) => {
                Some((name.clone(), plain.bailiwick.as_ref()?.out_of_zone_name()?))
            }
            UpstreamProtocol::Secure(_) => None,
        })
    }

    /// The order in which to ask all of them.
    pub(crate) fn query_order(&self) -> Vec<usize> {
        let mut pool = lock(&self.pool);
        let all: Vec<Upstream> =
            pool.servers().iter().map(|server| server.upstream.clone()).collect();
        pool.order(&all, (self.ambient.now)())
    }

    /// The first servers that have failed, each with its last error.
    pub(crate) fn describe_errors(&self) -> String {
        let pool = lock(&self.pool);
        let errors = pool.servers().iter().filter_map(|server| {
            Some(format!("{}: {}", server.upstream, server.last_error.as_ref()?))
        });
        errors.take(ERRORS_LISTED_MAX).collect::<Vec<_>>().join("; ")
    }

    /// Looks up a name at its upstreams, apart from the skipped ones. Returns the answer and the index of its upstream.
    pub(crate) async fn query_upstreams(
        self: &Arc<Self>,
        candidates: &[Upstream],
        skipped: &[usize],
        question: &Question,
    ) -> Result<(usize, KeptResponse), NoAnswerReason> {
        let mut order = lock(&self.pool).order(candidates, (self.ambient.now)());
        order.retain(|n| !skipped.contains(n));

        let (n, mut kept) =
            self.query_until_answered(&order, question, QueryPurpose::Lookup).await?;

        let mut pool = lock(&self.pool);
        let preferred = pool.listed_before(n, candidates);
        if preferred.is_empty() {
            return Ok((n, kept));
        }

        // A spare has answered. The first upstream may be a filter, and should soon decide about the name again.
        for (other, lifetime) in
            policy::select_upstreams_to_probe(&mut pool, &preferred, n, self.ambient.current_tick())
        {
            tokio::spawn(self.clone().send_probe(other, question.clone(), lifetime));
        }
        for record in kept.answer.iter_mut().chain(&mut kept.authority) {
            record.ttl = record.ttl.min(SPARE_UPSTREAM_TTL_MAX);
        }
        Ok((n, kept))
    }

    /// Sends one query, whose only use is to show how an upstream does.
    pub(crate) async fn send_probe(
        self: Arc<Self>,
        n: usize,
        question: Question,
        lifetime: Duration,
    ) {
        // The pool has recorded the result.
        let _ = self.query_until_answered(&[n], &question, QueryPurpose::Probe(lifetime)).await;
    }

    /// Asks these servers until one answers. Returns the answer and the index of its server.
    pub(crate) async fn query_until_answered(
        &self,
        order: &[usize],
        question: &Question,
        purpose: QueryPurpose<'_>,
    ) -> Result<(usize, KeptResponse), NoAnswerReason> {
        let mut now = self.ambient.current_tick();
        let mut retry = RetryState::new(question, purpose, order, now);
        let mut exchanges = Vec::with_capacity(1);
        let mut postponed_denial: Option<Box<(usize, KeptResponse)>> = None;
        let begin = |n, question, transmit, is_ping| {
            let signals = Arc::new(ResendSignals::new(transmit));
            let future = Box::pin(self.query_one_server(n, question, signals.clone()));
            PendingExchange { n, is_ping, signals, future }
        };

        loop {
            let action = retry.next_action(&mut lock(&self.pool), now);
            let pause = match action {
                RetryAction::Start(n, transmit) => {
                    exchanges.push(begin(n, question, transmit, false));
                    continue;
                }
                RetryAction::Ping(n) => {
                    let transmit = SendParams::first(RETRY_PAUSE_MAX);
                    exchanges.push(begin(n, &PING_QUESTION, transmit, true));
                    continue;
                }
                RetryAction::Resend(n, transmit) => {
                    if let Some(exchange) = exchanges.iter().find(|it| it.n == n && !it.is_ping) {
                        exchange.signals.request_resend(transmit);
                    }
                    continue;
                }
                RetryAction::Overdue(n) => {
                    let cause = self.protocols[n].no_response_reason();
                    retry.record_silence(&mut lock(&self.pool), n, &cause, now);
                    continue;
                }
                RetryAction::Wait(pause) => pause,
                RetryAction::GiveUp(failure) => {
                    return postponed_denial.map(|it| *it).ok_or(failure);
                }
            };

            let event = timeout(pause, next_event(&mut exchanges)).await;
            now = self.ambient.current_tick();
            let Ok((n, event)) = event else { continue };

            let mut pool = lock(&self.pool);
            match event {
                ExchangeEvent::News(ExchangeNews::Truncation) => pool.record_response(n, now),
                ExchangeEvent::News(ExchangeNews::RefusedResend) => {
                    retry.on_refused_resend(&mut pool, n, now);
                }
                ExchangeEvent::News(ExchangeNews::TcpDenial) => {
                    retry.on_tcp_denial(&mut pool, n, now);
                }
                ExchangeEvent::Pong(Err(ServerError { cause: ExchangeError::Io(_), .. })) => {}
                ExchangeEvent::Pong(_) => pool.health_mut(n).link.on_pong(now),
                ExchangeEvent::End(Err(error), _) => retry.on_error(&mut pool, n, &error, now),
                ExchangeEvent::End(Ok(kept), send) => {
                    let kept = KeptResponse { from: Some(self.names[n].clone()), ..kept };
                    if kept.rcode == Rcode::NXDOMAIN && retry.postpone_denial(&mut pool, n, now) {
                        postponed_denial.get_or_insert(Box::new((n, kept)));
                        continue;
                    }
                    retry.on_answer(&mut pool, n, send, now);
                    return Ok((n, kept));
                }
            }
        }
    }

    /// Runs one exchange, outside the retry policy and the statistics if `signals` has no driver.
    ///
    /// Rare paths are boxed to keep the future small, because allocations of a kilobyte or more are much slower.
    pub(crate) async fn query_one_server(
        &self,
        n: usize,
        question: &Question,
        signals: Arc<ResendSignals>,
    ) -> Result<KeptResponse, ServerError> {
        let result = match &self.protocols[n] {
            UpstreamProtocol::Plain(plain) => {
                plain.exchange(question, &self.ambient.random, &signals).await
            }
            UpstreamProtocol::Secure(line) => Box::pin(line.query_with_resends(question, &signals))
                .await
                .map_err(ExchangeError::from),
        };
        let kept = result.map_err(|cause| ServerError {
            has_question: !matches!(cause, ExchangeError::Refusal(_)),
            follows_send: signals.has_earlier_send(),
            cause,
        })?;

        // CD asks for the unchecked records, so a verdict must not keep them from coming from another upstream.
        let is_verdict = || !question.checking_disabled && kept.validation_error().is_some();
        // A block counts with any response code, or the next upstream would resolve the name.
        if kept.is_answer() || is_verdict() || kept.blocking_error().is_some() {
            return Ok(kept);
        }
        Err(ServerError {
            cause: ExchangeError::Refusal(kept.rcode),
            has_question: true,
            follows_send: false,
        })
    }
}

impl UpstreamProtocol {
    fn no_response_reason(&self) -> ExchangeError {
        match self {
            UpstreamProtocol::Plain(_) => ExchangeError::Timeout,
            UpstreamProtocol::Secure(line) => line.no_response_reason().into(),
        }
    }
}

/// An exchange that waits for its server.
struct PendingExchange<F> {
    n: usize,
    is_ping: bool,
    signals: Arc<ResendSignals>,
    future: Pin<Box<F>>,
}

enum ExchangeEvent<T> {
    News(ExchangeNews),
    End(T, AnsweredSend),
    /// The end of a ping.
    Pong(T),
}

/// Waits for the next event of some exchanges, and returns it with the server. They are few, so that all can be polled.
async fn next_event<F: Future>(
    exchanges: &mut Vec<PendingExchange<F>>,
) -> (usize, ExchangeEvent<F::Output>) {
    poll_fn(|context| {
        // The order stays, so that the preferred server wins a tie.
        for index in 0..exchanges.len() {
            let PendingExchange { n, is_ping, signals, future } = &mut exchanges[index];
            if let Poll::Ready(output) = future.as_mut().poll(context) {
                let event = match is_ping {
                    true => ExchangeEvent::Pong(output),
                    false => ExchangeEvent::End(output, signals.answered_send()),
                };
                return Poll::Ready((exchanges.remove(index).n, event));
            }
            if let Some(news) = signals.take_news().filter(|_| !*is_ping) {
                return Poll::Ready((*n, ExchangeEvent::News(news)));
            }
        }
        Poll::Pending
    })
    .await
}
