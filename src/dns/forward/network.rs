//! The state of forwarding in one network: upstreams, cache and running questions.
//!
//! A change of the network replaces this state as a whole, with its connections. Results of questions that
//! were still running are discarded. Only the cached answers are handed on, as expired ones.

use std::{
    borrow::Cow,
    collections::HashSet,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use arc_swap::ArcSwap;
use lru::LruCache;
use tokio::{sync::oneshot, task::JoinSet, time::timeout};

use super::{
    Ambient, Counters, FLIGHT_PATIENCE, Rules,
    cache::{Cache, Freshness, Hit, Key, Rejection},
    dnssec::Validator,
    exchange::{LetterCase, Plain, Question},
    flights::{Flight, Flights, Joined, Landed, Nothing},
    give, local,
    loops::Probes,
    pool::Server,
    reply::Kept,
    secure::{Line, Roots},
    servers::{Protocol, Servers, attempt},
};
use crate::{
    dns::{
        Answer, Overrides, Rcode, Source, Upstreams, Wanted,
        answer::{
            CLASS_IN, EDE_CACHED_ERROR, EDE_NO_REACHABLE_AUTHORITY, EDE_OTHER, ExtendedError,
        },
        query_name::QueryName,
        upstream::Upstream,
    },
    id::Id,
    limits::*,
    page::record::RecordType,
    time::{Clock, Tick},
    util::mutex::lock,
};

pub(super) mod zones;

/// Upstreams, cache and running questions for one set of rules.
pub struct Network {
    ambient: Ambient,
    upstreams: Upstreams,
    /// May change on their own.
    overrides: ArcSwap<Overrides>,
    /// All upstreams.
    servers: Servers,
    /// The servers of delegated zones, by [`zones::server_set_id`].
    zone_servers: Mutex<LruCache<Id, Arc<Servers>>>,
    roots: Roots,
    /// Whether the AD bit of each upstream counts.
    trusted: Vec<bool>,
    probes: Probes,
    cache: Mutex<Cache>,
    flights: Arc<Flights>,
    /// Set if answers are validated.
    validator: Option<Validator>,
}

impl Network {
    /// Creates the state for these rules, with an empty cache.
    pub fn new(rules: Rules, ambient: Ambient) -> Network {
        let all: Vec<Upstream> = rules.upstreams.all().into_iter().cloned().collect();
        let of_rules: HashSet<&Upstream> = rules.upstreams.of_rules().collect();
        let protocol = |upstream: &Upstream| match Line::new(upstream, &rules.roots, ambient) {
            Some(line) => Protocol::Secure(Arc::new(line)),
            None => {
                // A rule that names a default upstream does not weaken the check of all other names.
                let is_of_rule =
                    of_rules.contains(upstream) && !rules.upstreams.usual().contains(upstream);
                let case = LetterCase::of(upstream.address.ip(), is_of_rule);
                Protocol::Plain(Arc::new(Plain::upstream(
                    upstream.address,
                    case,
                    Clock(ambient.now),
                )))
            }
        };
        let validation = rules.upstreams.validation.clone();
        Network {
            ambient,
            validator: validation
                .map(|settings| Validator::new(settings, all.len(), Clock(ambient.now))),
            servers: Servers::new(&all, protocol, ambient),
            zone_servers: Mutex::new(LruCache::unbounded()),
            roots: rules.roots,
            trusted: all.iter().map(|upstream| rules.upstreams.trusts(upstream)).collect(),
            probes: Probes::new(all.len(), ambient.random),
            upstreams: rules.upstreams,
            overrides: ArcSwap::from_pointee(rules.overrides),
            cache: Mutex::new(Cache::new(FORWARD_CACHE_BYTES)),
            flights: Arc::new(Flights::new()),
        }
    }

    /// Takes over the cached answers of the previous network as expired ones. Names for which either set of
    /// rules selects upstreams are left out, because they may be private to one network. Answers that were validated in another
    /// way are all left out.
    pub fn inherit(&self, old: &Network) {
        let mut cache = old.take_cache();
        if self.upstreams.validation != old.upstreams.validation {
            return;
        }
        cache.outdate((self.ambient.now)(), |key| {
            !self.upstreams.has_rule(key.bare_name()) && !old.upstreams.has_rule(key.bare_name())
        });
        *lock(&self.cache) = cache;
    }

    /// Replaces the cache by an empty one, and returns it. Validated keys are dropped.
    pub fn take_cache(&self) -> Cache {
        self.validator.iter().for_each(Validator::flush);
        let empty = Cache::new(FORWARD_CACHE_BYTES);
        std::mem::replace(&mut *lock(&self.cache), empty)
    }

    /// Whether a rule sends the second name to other upstreams than the first.
    pub fn has_other_servers(&self, name: &QueryName, target: &QueryName) -> bool {
        self.upstreams.for_name(name.wire()) != self.upstreams.for_name(target.wire())
    }

    /// Whether a rule names the upstreams for this name.
    pub fn has_rule(&self, name: &QueryName) -> bool {
        self.upstreams.has_rule(name.wire())
    }

    pub fn validator(&self) -> Option<&Validator> {
        self.validator.as_ref()
    }

    pub fn is_time_server(&self, name: &QueryName) -> bool {
        self.roots.is_time_server(name)
    }

    /// The indexes of the upstreams for names without a rule.
    pub fn default_upstreams(&self) -> Vec<usize> {
        let pool = lock(&self.servers.pool);
        let is_default =
            |server: &Server| !server.looped && self.upstreams.usual().contains(&server.upstream);
        (0..self.servers.called.len()).filter(|n| is_default(&pool.servers()[*n])).collect()
    }

    /// Makes one attempt at one upstream, which does not count in its statistics.
    pub async fn ask_one(&self, n: usize, question: Question) -> Option<Kept> {
        let protocol = self.servers.protocols[n].clone();
        let (_, result, _) = attempt(n, protocol, question, self.ambient, FORWARD_ATTEMPT).await;
        result.ok().filter(Kept::is_answer)
    }

    /// Replaces the overrides.
    pub fn set_overrides(&self, overrides: Overrides) {
        self.overrides.store(Arc::new(overrides));
    }

    /// Cancels all running questions. Their clients continue with the next network.
    pub fn end(&self) {
        self.flights.end();
    }

    /// The upstreams and their state.
    pub fn upstreams(&self) -> Vec<Server> {
        lock(&self.servers.pool).servers().to_vec()
    }

    /// Number of cached answers, and their approximate size in bytes.
    pub fn cache_size(&self) -> (usize, usize) {
        lock(&self.cache).size()
    }

    /// Sends each upstream its probe. A probe that arrives in [`Network::answer`] reveals a loop. The results
    /// also show how the upstreams perform. With validation, it then finds out whether they send signatures.
    pub async fn find_loops(&self) {
        let mut asked = JoinSet::new();
        for (n, name) in self.probes.names().enumerate() {
            let raw = [name, &RecordType::A.0.to_be_bytes(), &CLASS_IN.to_be_bytes()].concat();
            let question = Question { raw: raw.into(), dnssec_ok: false, checking_disabled: false };
            asked.spawn(attempt(
                n,
                self.servers.protocols[n].clone(),
                question,
                self.ambient,
                FORWARD_ATTEMPT,
            ));
        }
        while let Some(done) = asked.join_next().await {
            match done {
                Ok((n, Ok(_), took)) => self.servers.note_answer(n, took),
                Ok((_, Err(error), _)) if error.is_own() => {}
                Ok((n, Err(error), _)) => self.servers.note_failure(n, &error),
                Err(_) => {}
            }
        }
        if let Some(validator) = &self.validator {
            Box::pin(validator.probe(self)).await;
        }
    }

    /// Handles a probe that came back.
    fn note_loop(&self, n: usize) -> Answer<'static> {
        let mut pool = lock(&self.servers.pool);
        if let Some(upstream) = pool.loops(n) {
            tracing::warn!(
                "the upstream {upstream} forwards queries back to djdns and is no longer used"
            );
        }
        let text = "forwarding loop: an upstream resolver forwards queries back to djdns";
        let answer = Answer::failed(Rcode::SERVFAIL, EDE_OTHER, text);
        Answer { source: Source::Failed, ..answer }
    }

    /// Returns the answer if it needs no upstream.
    pub fn at_once(
        self: &Arc<Self>,
        wanted: &Wanted,
        counters: &Counters,
    ) -> Option<Answer<'static>> {
        self.known(wanted, &key(wanted), counters).ok()
    }

    /// Returns the answer within `patience`, or `None` if the network was replaced meanwhile.
    pub async fn answer(
        self: &Arc<Self>,
        wanted: &Wanted,
        counters: &Counters,
        patience: Duration,
    ) -> Option<Answer<'static>> {
        let (name, key) = (&wanted.name, key(wanted));
        let stale = match self.known(wanted, &key, counters) {
            Ok(answer) => return Some(answer),
            Err(stale) => stale,
        };
        count(&counters.misses);
        let (are_silent, may_probe) = {
            let mut pool = lock(&self.servers.pool);
            let now = self.ambient.tick();
            // Upstreams that fail because of a wrong clock still resolve time servers.
            let are_silent = pool.are_silent(self.upstreams.for_name(name.wire()))
                && !self.roots.is_time_server(name);
            (are_silent, are_silent && pool.may_probe(now))
        };
        if are_silent && !may_probe && stale.is_some() {
            return Some(self.give_stale(
                name,
                stale.as_ref(),
                EDE_NO_REACHABLE_AUTHORITY,
                counters,
            ));
        }
        let joined = self.flights.join(&key)?;
        let patience = match (are_silent, &stale) {
            (true, Some(_)) => Duration::ZERO,
            (true, None) => patience.min(FORWARD_HEDGE_MAX),
            (false, Some(_)) => patience.min(FORWARD_STALE_AFTER),
            (false, None) => patience,
        };
        let landed = match joined {
            // Nothing ends this client's waiting before the question ends.
            Joined::First(flight) if patience >= FLIGHT_PATIENCE => self.fly(flight).await?,
            // The probe alone continues, and learns how slow the upstreams are now.
            Joined::First(flight) if are_silent && !may_probe => {
                match timeout(patience, Box::pin(self.fly(flight))).await {
                    Ok(landed) => landed?,
                    Err(_) => Err(Nothing::Upstreams),
                }
            }
            joined => {
                let landing = match joined {
                    Joined::First(flight) => self.fly_alone(flight),
                    Joined::Other(landing) => {
                        count(&counters.coalesced);
                        landing
                    }
                };
                match timeout(patience, landing).await {
                    Ok(landed) => landed.ok()?,
                    Err(_) => Err(Nothing::Upstreams),
                }
            }
        };
        Some(match landed {
            Ok(kept) => Answer { source: Source::Forwarded, ..kept.answer(name, 0) },
            Err(Nothing::Bogus(rejection)) => rejected(&rejection, counters),
            Err(Nothing::Machine(why)) if stale.is_none() => {
                let text = format!("this machine cannot send queries: {why}");
                failed(EDE_OTHER, text.into(), counters)
            }
            Err(_) => self.give_stale(name, stale.as_ref(), EDE_NO_REACHABLE_AUTHORITY, counters),
        })
    }

    /// Answers from probes, overrides and cache.
    ///
    /// # Errors
    /// If an upstream has to be asked. The error has the expired answer, if there is one.
    fn known(
        self: &Arc<Self>,
        wanted: &Wanted,
        key: &Key,
        counters: &Counters,
    ) -> Result<Answer<'static>, Option<Hit>> {
        let name = &wanted.name;
        if let Some(n) = self.probes.asked_of(name) {
            return Ok(self.note_loop(n));
        }
        if let Some(answer) = local::answer(&self.overrides.load(), wanted) {
            return Ok(answer);
        }
        let now = (self.ambient.now)();
        let hit = lock(&self.cache).find(key, now);
        match hit {
            Some(hit) if hit.freshness != Freshness::Stale => {
                // A question that has failed recently is not repeated yet (RFC 9520 section 3.2).
                if hit.freshness == Freshness::Ending
                    && !lock(&self.cache).has_failed(key, now)
                    && let Some(Joined::First(flight)) = self.flights.join(key)
                {
                    self.fly_alone(flight);
                    count(&counters.prefetched);
                }
                count(&counters.hits);
                Ok(give(name, &hit))
            }
            stale if lock(&self.cache).has_failed(key, now) => {
                let rejection = lock(&self.cache).rejection(key);
                Ok(match rejection {
                    Some(rejection) => rejected(&rejection, counters),
                    None => self.give_stale(name, stale.as_ref(), EDE_CACHED_ERROR, counters),
                })
            }
            stale => Err(stale),
        }
    }

    /// Answers with the expired answer, or with SERVFAIL and the reason.
    fn give_stale(
        &self,
        name: &QueryName,
        stale: Option<&Hit>,
        why: u16,
        counters: &Counters,
    ) -> Answer<'static> {
        match stale {
            Some(hit) => {
                count(&counters.stale);
                let answer = give(name, hit);
                // Its signatures may have expired.
                Answer { authentic: answer.authentic && self.validator.is_none(), ..answer }
            }
            None => failed(why, self.trouble(name), counters),
        }
    }

    /// Why there is no answer, in ASCII like all error texts here.
    fn trouble(&self, name: &QueryName) -> Cow<'static, str> {
        let candidates = self.upstreams.for_name(name.wire());
        let pool = lock(&self.servers.pool);
        let mut servers = pool.servers().iter().filter(|one| candidates.contains(&one.upstream));
        if candidates.is_empty() {
            return "no upstream resolver is configured for this name".into();
        }
        let Some((one, trouble)) = servers.find_map(|one| Some((one, one.trouble()?))) else {
            return "no upstream resolver responds".into();
        };
        let upstream = &one.upstream;
        match one.refusal {
            Some(Rcode::SERVFAIL) => {
                format!(
                    "{upstream} responds with SERVFAIL: the domain's name servers or DNSSEC may be broken"
                )
            }
            Some(_) => format!("{upstream}: {trouble}"),
            None => format!("no upstream resolver responds: {upstream}: {trouble}"),
        }
        .into()
    }

    /// Asks upstreams, and keeps the answer. Returns `None` if the network is replaced meanwhile.
    async fn fly(&self, mut flight: Flight) -> Option<Landed> {
        let key = flight.key.clone();
        let asking = Box::pin(async {
            let kept = self.resolve(&key).await.map(Arc::new);
            let (mut cache, now) = (lock(&self.cache), (self.ambient.now)());
            match &kept {
                Ok(kept) => cache.keep(key.clone(), kept.clone(), now),
                Err(Nothing::Upstreams) => cache.fail(key.clone(), now),
                Err(Nothing::Bogus(rejection)) => {
                    cache.reject(key.clone(), rejection.clone(), Tick(now));
                }
                Err(Nothing::Machine(_) | Nothing::OverBudget) => {}
            }
            kept
        });
        flight.land(asking).await
    }

    /// Does the same without a client, because the cache keeps the answer.
    fn fly_alone(self: &Arc<Self>, flight: Flight) -> oneshot::Receiver<Landed> {
        let (network, landing) = (self.clone(), flight.subscribe());
        tokio::spawn(async move { network.fly(flight).await });
        landing
    }

    /// Asks upstreams, and validates the answer unless the name has a rule or the client validates itself.
    async fn resolve(&self, key: &Key) -> Result<Kept, Nothing> {
        let validator = self.validator.as_ref().filter(|_| !self.upstreams.has_rule(&key.name));
        if let Some(validator) = validator.filter(|_| !key.checking_disabled) {
            return Box::pin(validator.resolve(self, key)).await;
        }
        // An upstream that has called the answer bogus is asked alone, so that no other upstream overrules it.
        let judge = lock(&self.cache).rejection(key).and_then(|rejection| rejection.by);
        let others =
            |judge| (0..self.servers.called.len()).filter(|n| *n != judge).collect::<Vec<_>>();
        let (question, skipped) = (question(key), judge.map(others).unwrap_or_default());
        let (_, kept) = self.ask(&key.name, &question, &skipped).await?;
        Ok(Kept { authentic: kept.authentic && validator.is_none(), ..kept })
    }

    /// Asks the upstreams of a name. Returns the answer and the index of its upstream.
    ///
    /// # Errors
    /// [`Nothing`], with the reason.
    pub async fn ask(
        &self,
        name: &[u8],
        question: &Question,
        skipped: &[usize],
    ) -> Result<(usize, Kept), Nothing> {
        let mut order =
            lock(&self.servers.pool).order(self.upstreams.for_name(name), (self.ambient.now)());
        order.retain(|n| !skipped.contains(n));

        let (n, kept) = self.servers.ask(&order, question, None).await?;
        if let Some(verdict) = kept.verdict() {
            return Err(self.bogus(n, &verdict));
        }
        Ok((n, Kept { authentic: kept.authentic && self.trusted[n], ..kept }))
    }

    /// The verdict of a validating upstream, with the upstream's name.
    fn bogus(&self, n: usize, ExtendedError { code, text }: &ExtendedError) -> Nothing {
        let colon = if text.is_empty() { "" } else { ": " };
        let text =
            format!("DNSSEC validation failed at {}{colon}{text}", self.servers.called[n]).into();
        Nothing::Bogus(Arc::new(Rejection {
            error: ExtendedError { code: *code, text },
            by: Some(n),
        }))
    }
}

/// The cache key of a question.
pub(super) fn key(wanted: &Wanted) -> Key {
    let Wanted { name, qtype, dnssec_ok, checking_disabled } = *wanted;
    Key { name: name.wire().into(), qtype: qtype.0, dnssec_ok, checking_disabled }
}

/// The upstream question of a cache key.
pub(super) fn question(key: &Key) -> Question {
    let raw = [&key.name[..], &key.qtype.to_be_bytes(), &CLASS_IN.to_be_bytes()].concat().into();
    let Key { dnssec_ok, checking_disabled, .. } = *key;
    Question { raw, dnssec_ok, checking_disabled }
}

fn failed(why: u16, text: Cow<'static, str>, counters: &Counters) -> Answer<'static> {
    count(&counters.failures);
    let answer = Answer::failed(Rcode::SERVFAIL, why, text);
    Answer { source: Source::Failed, ..answer }
}

fn rejected(rejection: &Rejection, counters: &Counters) -> Answer<'static> {
    failed(rejection.error.code, rejection.error.text.clone(), counters)
}

fn count(counter: &AtomicU64) {
    counter.fetch_add(1, Ordering::Relaxed);
}
