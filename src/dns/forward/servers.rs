//! Sends a question to a set of servers: the fastest first, and the next one as well if the answer is late.
//!
//! The servers are the upstreams, or name servers of a delegated zone.

use std::{
    future::poll_fn,
    net::SocketAddr,
    pin::Pin,
    sync::{Arc, Mutex},
    task::Poll,
    time::Duration,
};

use tokio::time::{sleep, timeout};

use super::{
    Ambient, FLIGHT_PATIENCE, TRIES,
    exchange::{ExchangeError, Plain, Question},
    flights::Nothing,
    pool::Pool,
    reply::{Fault, Kept},
    secure::Line,
};
use crate::{
    dns::{
        query_name::QueryName,
        upstream::{Transport, Upstream},
        zone_resolver::Budget,
    },
    limits::*,
    page::name::Name,
    time::Tick,
    util::mutex::lock,
};

/// Servers whose errors are reported (choice: no more fit in an extended error).
const ERRORS_LISTED: usize = 2;

/// Servers and their statistics. Methods refer to them by index.
pub(super) struct Servers {
    ambient: Ambient,
    pub protocols: Vec<Protocol>,
    /// The name of each server.
    pub called: Vec<Arc<str>>,
    pub pool: Mutex<Pool>,
    /// The delegated zone. `None` for upstreams.
    zone: Option<Name>,
}

/// The protocol of an upstream.
#[derive(Clone)]
pub(super) enum Protocol {
    Plain(Arc<Plain>),
    Secure(Arc<Line>),
}

impl Servers {
    pub fn new(
        all: &[Upstream],
        protocol: impl Fn(&Upstream) -> Protocol,
        ambient: Ambient,
    ) -> Servers {
        Servers {
            ambient,
            protocols: all.iter().map(protocol).collect(),
            called: all.iter().map(|upstream| upstream.to_string().into()).collect(),
            pool: Mutex::new(Pool::new(all.iter().cloned())),
            zone: None,
        }
    }

    pub fn for_zone(zone: &Name, addresses: &[SocketAddr], ambient: Ambient) -> Servers {
        let plain = |&address: &SocketAddr| Upstream { address, transport: Transport::Plain };
        let all: Vec<Upstream> = addresses.iter().map(plain).collect();
        let protocol = |server: &Upstream| {
            Protocol::Plain(Arc::new(Plain::authoritative(server.address, zone.clone())))
        };

        Servers { zone: Some(zone.clone()), ..Servers::new(&all, protocol, ambient) }
    }

    /// Whether their zone is at or above a name.
    pub fn serve(&self, name: &QueryName) -> bool {
        self.zone.as_ref().is_some_and(|zone| name.cut_at(zone.wire()).is_some())
    }

    /// A server that has answered for a name outside its zone, and that name.
    pub fn foreign_answer(&self) -> Option<(Arc<str>, Name)> {
        self.protocols.iter().zip(&self.called).find_map(|(protocol, called)| match protocol {
            Protocol::Plain(plain) => {
                Some((called.clone(), plain.bailiwick.as_ref()?.foreign_name()?))
            }
            Protocol::Secure(_) => None,
        })
    }

    /// The order in which to ask all of them.
    pub fn order(&self) -> Vec<usize> {
        let mut pool = lock(&self.pool);
        let all: Vec<Upstream> = pool.servers().iter().map(|one| one.upstream.clone()).collect();
        pool.order(&all, (self.ambient.now)())
    }

    /// The first servers that have failed, each with its last error.
    pub fn errors(&self) -> String {
        let pool = lock(&self.pool);
        let errors = pool
            .servers()
            .iter()
            .filter_map(|one| Some(format!("{}: {}", one.upstream, one.last_error.as_ref()?)));
        errors.take(ERRORS_LISTED).collect::<Vec<_>>().join("; ")
    }

    /// Asks the servers in order, without waiting for the first to fail. Returns the answer and the index of its server.
    ///
    /// Every answer counts until [`FLIGHT_PATIENCE`]. A late server is recorded as failing meanwhile.
    pub async fn ask(
        &self,
        order: &[usize],
        question: &Question,
        budget: Option<&Budget>,
    ) -> Result<(usize, Kept), Nothing> {
        let now = || self.ambient.tick();
        let until = now() + FLIGHT_PATIENCE;
        let hedge = lock(&self.pool).hedge_after(order);
        let attempts = if self.zone.is_some() { ZONE_ADDRESSES_MAX } else { usize::MAX };
        let mut left = order.repeat(TRIES).into_iter().take(attempts);

        let mut asked = Vec::with_capacity(1);
        let mut begun: Vec<Begun> = Vec::new();
        let mut nothing = Nothing::Upstreams;
        loop {
            let mut next = left.next();
            if next.is_some() && !budget.is_none_or(Budget::spend) {
                next = None;
                nothing = Nothing::OverBudget;
            }
            if let Some(n) = next {
                begun.push(Begun { n, since: now(), is_late: false });
                let protocol = self.protocols[n].clone();
                let attempt =
                    attempt(n, protocol, question.clone(), self.ambient, FORWARD_DEADLINE);
                asked.push(Box::pin(attempt));
            } else if asked.is_empty() {
                return Err(nothing);
            }

            let next_late = begun.iter().filter(|one| !one.is_late).map(|one| one.since).min();
            let mut pause = until.since(now());
            if pause.is_zero() {
                return Err(if nothing == Nothing::OverBudget {
                    nothing
                } else {
                    Nothing::Upstreams
                });
            }
            if let Some(since) = next_late {
                pause = pause.min((since + FORWARD_ATTEMPT).since(now()));
            }
            if left.len() > 0 {
                pause = pause.min(hedge);
            }

            tokio::select! {
                biased;
                (n, result, took) = first_done(&mut asked) => {
                    match result {
                        Ok(kept) => {
                            self.note_answer(n, took);
                            let mut pool = lock(&self.pool);
                            for other in begun.iter().filter(|one| one.n != n) {
                                pool.outrun(other.n, other.age(now()));
                            }
                            return Ok((n, Kept { from: Some(self.called[n].clone()), ..kept }));
                        }
                        // A zone may have an address family that this machine lacks, which looks like a shortage.
                        Err(error) if error.is_own() && self.zone.is_none() => {
                            begun.retain(|one| one.n != n);
                            tracing::debug!(upstream = %self.called[n], %error, "cannot send a query");
                            nothing = Nothing::Machine(error.to_string());
                            // Other tasks may release the missing resources.
                            sleep(hedge).await;
                        }
                        Err(error) => {
                            begun.retain(|one| one.n != n);
                            self.note_failure(n, &error);
                        }
                    }
                }
                () = sleep(pause) => {
                    let is_due = |one: &&mut Begun| !one.is_late && one.age(now()) >= FORWARD_ATTEMPT;
                    for one in begun.iter_mut().filter(is_due) {
                        one.is_late = true;
                        self.note_failure(one.n, &ExchangeError::Timeout);
                    }
                }
            }
        }
    }

    pub fn note_answer(&self, n: usize, took: Duration) {
        if lock(&self.pool).answered(n, took) && self.zone.is_none() {
            tracing::info!("the upstream {} responds again", self.called[n]);
        }
    }

    pub fn note_failure(&self, n: usize, error: &ExchangeError) {
        if let Some(zone) = &self.zone {
            let why = delegated_error(error);
            tracing::debug!(%zone, server = %self.called[n], why, "a delegated server failed");
            lock(&self.pool).failed(n, why, (self.ambient.now)());
            return;
        }

        let upstream = &self.called[n];
        tracing::debug!(%upstream, %error, "an upstream failed");
        let mut pool = lock(&self.pool);
        let is_news = pool.failed(n, error.to_string(), (self.ambient.now)());
        match error {
            ExchangeError::Refusal(rcode) => pool.refused(n, *rcode),
            _ if is_news => tracing::warn!("the upstream {upstream} does not respond: {error}"),
            _ => {}
        }
    }
}

/// The error of a delegated server, as a clause whose subject is "it".
fn delegated_error(error: &ExchangeError) -> String {
    match error {
        ExchangeError::Fault(Fault::Referral) => {
            "its referral leads in a circle, or away from the name".to_owned()
        }
        ExchangeError::Fault(Fault::BesideTheQuestion) => "it answers for other names".to_owned(),
        _ => error.to_string(),
    }
}

/// A running attempt.
struct Begun {
    n: usize,
    since: Tick,
    /// Whether it was recorded as unanswered after [`FORWARD_ATTEMPT`].
    is_late: bool,
}

impl Begun {
    fn age(&self, now: Tick) -> Duration {
        now.since(self.since)
    }
}

/// Waits for the first of some attempts, and takes it out. They are few, so that all can be polled.
async fn first_done<T>(attempts: &mut Vec<Pin<Box<impl Future<Output = T>>>>) -> T {
    poll_fn(|context| {
        for n in 0..attempts.len() {
            if let Poll::Ready(done) = attempts[n].as_mut().poll(context) {
                drop(attempts.swap_remove(n));
                return Poll::Ready(done);
            }
        }
        Poll::Pending
    })
    .await
}

/// Makes one attempt, and returns its result and duration. What is rare has a future of its own, here as elsewhere: the
/// allocator takes a kilobyte and more much more slowly.
pub(super) async fn attempt(
    n: usize,
    protocol: Protocol,
    question: Question,
    ambient: Ambient,
    patience: Duration,
) -> (usize, Result<Kept, ExchangeError>, Duration) {
    let begun = ambient.tick();
    let result = match protocol {
        // The caller has a deadline that comes first.
        Protocol::Plain(plain) if patience >= FORWARD_DEADLINE => {
            plain.ask(&question, &ambient.random).await
        }
        Protocol::Plain(plain) => {
            timeout(patience, Box::pin(plain.ask(&question, &ambient.random)))
                .await
                .unwrap_or(Err(ExchangeError::Timeout))
        }
        Protocol::Secure(line) => {
            Box::pin(line.ask(&question, patience)).await.map_err(ExchangeError::from)
        }
    };
    let took = ambient.tick().since(begun);
    // CD asks for the unchecked records, so a verdict must not keep them from coming from another upstream.
    let is_verdict = |kept: &Kept| !question.checking_disabled && kept.verdict().is_some();
    let result = result.and_then(|kept| match kept.is_answer() || is_verdict(&kept) {
        true => Ok(kept),
        false => Err(ExchangeError::Refusal(kept.rcode)),
    });
    (n, result, took)
}
