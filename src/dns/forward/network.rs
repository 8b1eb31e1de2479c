//! The state of forwarding in one network: upstreams, cache and running questions.
//!
//! A change of the network replaces this state as a whole, with its connections. Results of questions that
//! were still running are discarded. Only the cached answers are handed on, as expired ones.

use std::{
    borrow::Cow,
    collections::HashSet,
    future::pending,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use djdns_base::{
    id::Id,
    time::{MonotonicClock, Tick},
    util::mutex::lock,
};
use djdns_os::{limits::*, open_files};
use djdns_page::record::RecordType;
use futures_util::future::join_all;
use lru::LruCache;
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore, oneshot},
    task::JoinSet,
    time::{sleep, timeout},
};

use super::{
    Ambient, Counters, Rules, answer_from_cache,
    cache::{Cache, FailureReason, Freshness, Hit, Key},
    circles::CircleChecks,
    dnssec::Validator,
    exchange::{LetterCase, Plain, Question},
    flights::{
        InFlightQueries, InFlightQuery, LeaderOrFollower, NoAnswerReason, SharedQueryResult,
    },
    loops::Probes,
    pool::Server,
    reply::KeptResponse,
    secure::{Line, Roots},
    servers::{ServerSet, UpstreamProtocol},
    signals::ResendSignals,
};
use crate::{
    Answer, OutsideQuery, Rcode, Source, Upstreams,
    answer::{CLASS_IN, EDE_CACHED_ERROR, EDE_NO_REACHABLE_AUTHORITY, EDE_OTHER, ExtendedError},
    limits::*,
    query_name::QueryName,
    upstream::Upstream,
};

mod home;
pub(super) mod portal;
pub(super) mod zones;

/// Why a query that goes in a circle fails.
const CIRCLE_TEXT: &str = "forwarding loop: the rule's server passes this name back to djdns";

/// Upstreams, cache and running questions for one set of rules.
pub(crate) struct ForwardingState {
    ambient: Ambient,
    upstreams: Upstreams,
    /// All upstreams.
    servers: Arc<ServerSet>,
    home: home::HomeResolverState,
    /// The servers of delegated zones, by [`zones::server_set_id`].
    zone_servers: Mutex<LruCache<Id, Arc<ServerSet>>>,
    roots: Roots,
    /// Whether the AD bit of each upstream counts.
    trusted: Vec<bool>,
    probes: Probes,
    circles: CircleChecks,
    cache: Mutex<Cache>,
    flights: Arc<InFlightQueries>,
    /// Permits for flights that continue without a client.
    background: Arc<Semaphore>,
    /// Set if answers are validated.
    validator: Option<Validator>,
    /// Set in portal mode.
    portal: Option<portal::PortalModeState>,
}

impl ForwardingState {
    /// Creates the state for these rules, with an empty cache.
    pub(crate) fn new(rules: Rules, ambient: Ambient) -> ForwardingState {
        let all: Vec<Upstream> = rules.upstreams.all_resolvers().into_iter().cloned().collect();
        let in_rules: HashSet<&Upstream> = rules.upstreams.rule_resolvers().collect();
        let clock = MonotonicClock(ambient.now);

        // A flood for silent upstreams must leave half of the process's files for the rest.
        let files =
            usize::try_from(open_files::limit().unwrap_or(OPEN_FILES_MAX)).unwrap_or(usize::MAX);
        let sockets_max =
            (files / 2 / all.len().max(1)).clamp(UPSTREAM_SOCKETS_MIN, Semaphore::MAX_PERMITS);

        let protocol = |upstream: &Upstream| {
            if let Some(line) =
                Line::with_upstreams(upstream, &rules.upstreams, &rules.roots, ambient)
            {
                return UpstreamProtocol::Secure(Arc::new(line));
            }

            // A rule that names a default upstream does not weaken the check of all other names.
            let is_from_rule =
                in_rules.contains(upstream) && !rules.upstreams.usual().contains(upstream);
            let case = LetterCase::for_server(upstream.address.ip(), is_from_rule);
            UpstreamProtocol::Plain(Arc::new(
                Plain::for_upstream(upstream.address, case, clock).with_sockets_max(sockets_max),
            ))
        };

        let validation = rules.upstreams.validation.clone();
        ForwardingState {
            ambient,
            validator: validation.map(|settings| Validator::new(settings, all.len(), clock)),
            home: home::HomeResolverState::new(&rules.upstreams, protocol, ambient),
            servers: Arc::new(
                ServerSet::new(&all, protocol, ambient).with_settings(&rules.upstreams),
            ),
            zone_servers: Mutex::new(LruCache::unbounded()),
            roots: rules.roots,
            trusted: all.iter().map(|upstream| rules.upstreams.trusts_ad_from(upstream)).collect(),
            probes: Probes::new(all.len(), ambient.random),
            circles: CircleChecks::default(),
            upstreams: rules.upstreams,
            cache: Mutex::new(Cache::new(FORWARD_CACHE_BYTES)),
            flights: Arc::new(InFlightQueries::new()),
            background: Arc::new(Semaphore::new(FORWARD_BACKGROUND_MAX)),
            portal: None,
        }
    }

    /// Takes over the cached answers of the previous network as expired ones. Names for which either set of
    /// rules selects upstreams are left out, because they may be private to one network. Answers that were validated in another
    /// way, or that came in portal mode, are all left out.
    pub(crate) fn inherit_cache(&self, old: &ForwardingState) {
        self.servers.inherit_addresses(&old.servers);

        let mut cache = old.take_cache();
        if self.upstreams.validation != old.upstreams.validation || old.portal.is_some() {
            return;
        }

        cache.outdate((self.ambient.now)(), |key| {
            [self, old].iter().all(|network| {
                !network.upstreams.has_rule(key.name_without_scope())
                    && !network.is_private_to_network(key)
            })
        });
        *lock(&self.cache) = cache;
    }

    /// Replaces the cache by an empty one, and returns it. Validated keys are dropped.
    pub(crate) fn take_cache(&self) -> Cache {
        if let Some(validator) = &self.validator {
            validator.flush_cache();
        }
        let empty = Cache::new(FORWARD_CACHE_BYTES);
        std::mem::replace(&mut *lock(&self.cache), empty)
    }

    /// Removes a name from the cache, with its validated keys. Returns the number of removed answers.
    pub(crate) fn flush_name(&self, name: &[u8]) -> usize {
        if let Some(validator) = &self.validator {
            validator.flush_name(name);
        }
        lock(&self.cache).remove_name(name)
    }

    /// Whether the second name goes to other resolvers than the first, by a rule or as a name of the home.
    pub(crate) fn uses_different_resolvers(&self, name: &QueryName, target: &QueryName) -> bool {
        self.upstreams.for_name(name.wire()) != self.upstreams.for_name(target.wire())
            || self.is_home_name(name) != self.is_home_name(target)
    }

    /// Whether a rule names the upstreams for this name.
    pub(crate) fn has_rule(&self, name: &QueryName) -> bool {
        self.upstreams.has_rule(name.wire())
    }

    pub(crate) fn validator(&self) -> Option<&Validator> {
        self.validator.as_ref()
    }

    pub(crate) fn is_time_server(&self, name: &QueryName) -> bool {
        self.roots.is_time_server(name)
    }

    /// The indexes of the upstreams for names without a rule.
    pub(crate) fn default_upstreams(&self) -> Vec<usize> {
        let pool = lock(&self.servers.pool);
        let is_default =
            |server: &Server| !server.looped && self.upstreams.usual().contains(&server.upstream);
        (0..self.servers.names.len()).filter(|n| is_default(&pool.servers()[*n])).collect()
    }

    /// The upstreams that are asked for a name. A default upstream that leads back to djdns still gets the names of its rules.
    fn usable_upstreams(&self, name: &[u8]) -> Cow<'_, [Upstream]> {
        let candidates = self.upstreams.for_name(name);
        if self.upstreams.has_rule(name) {
            return Cow::Borrowed(candidates);
        }
        lock(&self.servers.pool).without_looped(candidates)
    }

    /// Asks one upstream for a short time, which does not count in its statistics.
    pub(crate) async fn query_one_upstream(
        &self,
        n: usize,
        question: Question,
    ) -> Option<KeptResponse> {
        let exchange =
            self.servers.query_one_server(n, &question, Arc::new(ResendSignals::without_driver()));
        let kept = timeout(FORWARD_ATTEMPT, Box::pin(exchange)).await.ok()?.ok()?;
        Some(kept).filter(KeptResponse::is_answer)
    }

    /// Cancels all running questions. Their clients continue with the next network.
    pub(crate) fn cancel_running_queries(&self) {
        self.flights.cancel_all();
    }

    /// The upstreams and their state.
    pub(crate) fn upstreams(&self) -> Vec<Server> {
        lock(&self.servers.pool).servers().to_vec()
    }

    /// Number of cached answers, and their approximate size in bytes.
    pub(crate) fn cache_size(&self) -> (usize, usize) {
        lock(&self.cache).size()
    }

    /// Sends each default upstream its probe. A probe that arrives in [`ForwardingState::answer_query`] reveals a loop. The results
    /// also show how the upstreams perform. With validation, it then finds out whether they send signatures.
    pub(crate) async fn send_loop_probes(&self) {
        let mut probes = JoinSet::new();
        let defaults = self.default_upstreams();
        for (n, name) in self.probes.names().enumerate().filter(|(n, _)| defaults.contains(n)) {
            let question = probe_question(name, RecordType::A);
            probes.spawn(self.servers.clone().send_probe(n, question, FORWARD_ATTEMPT));
        }
        while probes.join_next().await.is_some() {}

        if let Some(validator) = &self.validator {
            Box::pin(validator.probe_upstreams(self)).await;
        }
    }

    /// Handles a probe that came back.
    fn on_loop_probe(&self, n: usize) -> Answer<'static> {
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

    /// Returns once it is known that the servers of a rule pass this question back. Otherwise it waits for ever.
    async fn wait_for_circle(&self, key: &Key) {
        let Some(name) = QueryName::read(&key.name) else { return pending().await };
        let qtype = RecordType(key.qtype);
        if self.circles.has_found(&name, qtype, self.ambient.current_tick()) {
            return;
        }

        // A name that the server knows has its answer before that, and needs no probe.
        sleep(CIRCLE_CHECK_AFTER).await;
        let now = self.ambient.current_tick();
        let check = self.circles.join_or_start(&name, qtype, (self.ambient.random)(), now);
        let Some((check, is_new)) = check else { return pending().await };

        // The responses do not matter. A probe that comes back is answered at once.
        if is_new {
            let servers = lock(&self.servers.pool).indexes_of(self.upstreams.for_name(&key.name));
            let question = probe_question(check.probe.wire(), qtype);
            let probes = servers.into_iter().map(|n| self.query_one_upstream(n, question.clone()));
            tokio::select! {
                _ = join_all(probes) => {}
                _ = check.returned.wait() => {}
            }
        }
        check.returned.wait().await;
    }

    /// Returns the answer if it needs no upstream.
    pub(crate) fn answer_without_upstream(
        self: &Arc<Self>,
        wanted: &OutsideQuery,
        counters: &Counters,
    ) -> Option<Answer<'static>> {
        self.answer_locally(wanted, &cache_key_for(wanted), counters).ok()
    }

    /// Returns the answer within `time_left`, or `None` if the network was replaced meanwhile.
    pub(crate) async fn answer_query(
        self: &Arc<Self>,
        wanted: &OutsideQuery,
        counters: &Counters,
        time_left: Duration,
    ) -> Option<Answer<'static>> {
        let name = &wanted.name;
        let key = cache_key_for(wanted);
        let stale = match self.answer_locally(wanted, &key, counters) {
            Ok(answer) => return Some(answer),
            Err(stale) => stale,
        };
        increment_counter(&counters.misses);

        let wait = time_left.min(self.client_timeout(name, &key, stale.is_some()));
        let deadline = self.ambient.current_tick() + wait;
        let mut result = self.wait_for_shared_query(&key, wait, counters).await?;

        // A client that has joined an old flight gets its own whole time.
        while matches!(result, Err(NoAnswerReason::Timeout)) {
            let wait = deadline.since(self.ambient.current_tick());
            if wait < RETRY_PAUSE_MAX {
                break;
            }
            result = Box::pin(self.wait_for_shared_query(&key, wait, counters)).await?;
        }

        if stale.is_some()
            && matches!(result, Err(NoAnswerReason::Timeout | NoAnswerReason::OverBudget))
            && wait >= FORWARD_STALE_AFTER
        {
            lock(&self.cache).set_overdue(&key, self.ambient.current_tick());
        }

        Some(match result {
            Ok(kept) => Answer { source: Source::Forwarded, ..kept.answer(name, 0) },
            Err(NoAnswerReason::Bogus(rejection)) => rejection_answer(&rejection, counters),
            // An expired answer would come back from the rule's server as a new one.
            Err(NoAnswerReason::Circle) => servfail_answer(EDE_OTHER, CIRCLE_TEXT.into(), counters),
            Err(NoAnswerReason::Machine(why)) if stale.is_none() => {
                let text = format!("this machine cannot send queries: {why}");
                servfail_answer(EDE_OTHER, text.into(), counters)
            }
            Err(NoAnswerReason::BareRefusal(text)) if stale.is_none() => {
                servfail_answer(EDE_NO_REACHABLE_AUTHORITY, text.into(), counters)
            }
            Err(_) => {
                self.stale_or_servfail(wanted, stale.as_ref(), EDE_NO_REACHABLE_AUTHORITY, counters)
            }
        })
    }

    /// How long a client waits for the upstreams of a name. Its query is sent in any case, and finds out when an outage ends.
    fn client_timeout(&self, name: &QueryName, key: &Key, has_stale: bool) -> Duration {
        if has_stale && lock(&self.cache).is_overdue(key, self.ambient.current_tick()) {
            return Duration::ZERO;
        }

        let candidates = &*self.usable_upstreams(name.wire());
        let pool = lock(&self.servers.pool);

        // Upstreams that fail because of a wrong clock still resolve time servers.
        let is_outage = pool.are_all_unresponsive(candidates)
            && !self.roots.is_time_server(name)
            && !self.is_home_name(name);

        match (has_stale, is_outage) {
            (true, true) => Duration::ZERO,
            (true, false) => FORWARD_STALE_AFTER,
            (false, true) if pool.has_lasting_outage(candidates, self.ambient.current_tick()) => {
                LASTING_OUTAGE_WAIT
            }
            (false, _) => Duration::MAX,
        }
    }

    /// Starts or joins the flight of a question, and waits at most `wait`. `None`: the flight was cancelled.
    async fn wait_for_shared_query(
        self: &Arc<Self>,
        key: &Key,
        wait: Duration,
        counters: &Counters,
    ) -> Option<SharedQueryResult> {
        let receiver = match self.flights.join_or_start(key)? {
            // The flight ends before this client's timeout, so it needs neither a timer nor a task. Validation may take longer.
            LeaderOrFollower::First(flight)
                if wait >= UPSTREAM_QUERY_TIMEOUT && self.validator.is_none() =>
            {
                return self.run_shared_query(flight).await;
            }
            LeaderOrFollower::First(flight) => match self.background.clone().try_acquire_owned() {
                Ok(permit) => self.spawn_shared_query(flight, permit),
                // In a flood, a flight ends with its client. The listeners limit those.
                Err(_) => {
                    let result = Box::pin(timeout(wait, self.run_shared_query(flight))).await;
                    return result.unwrap_or(Some(Err(NoAnswerReason::OverBudget)));
                }
            },
            LeaderOrFollower::Other(receiver) => {
                increment_counter(&counters.coalesced);
                // This question may be the flight's own query, which a rule's server has passed back.
                if self.upstreams.has_rule(&key.name) {
                    return Box::pin(self.wait_unless_in_circle(key, wait, receiver)).await;
                }
                receiver
            }
        };

        wait_for_result(receiver, wait).await
    }

    /// Waits for the flight of an equal question, unless that goes in a circle.
    async fn wait_unless_in_circle(
        &self,
        key: &Key,
        wait: Duration,
        receiver: oneshot::Receiver<SharedQueryResult>,
    ) -> Option<SharedQueryResult> {
        tokio::select! {
            biased;
            result = wait_for_result(receiver, wait) => result,
            () = self.wait_for_circle(key) => Some(Err(NoAnswerReason::Circle)),
        }
    }

    /// Answers from probes and the cache.
    ///
    /// # Errors
    /// If an upstream has to be asked. The error has the expired answer, if there is one.
    fn answer_locally(
        self: &Arc<Self>,
        wanted: &OutsideQuery,
        key: &Key,
        counters: &Counters,
    ) -> Result<Answer<'static>, Option<Hit>> {
        let name = &wanted.name;
        if let Some(n) = self.probes.asked_of(name) {
            return Ok(self.on_loop_probe(n));
        }
        if self.circles.on_query(name) {
            let answer = Answer::failed(Rcode::SERVFAIL, EDE_OTHER, CIRCLE_TEXT);
            return Ok(Answer { source: Source::Failed, ..answer });
        }

        let now = (self.ambient.now)();
        let hit = lock(&self.cache).find(key, now);
        match hit {
            Some(hit) if hit.freshness != Freshness::Stale => {
                // A question that has failed recently is not repeated yet (RFC 9520 section 3.2).
                if hit.freshness == Freshness::Ending
                    && !lock(&self.cache).has_failed(key, now)
                    && let Ok(permit) = self.background.clone().try_acquire_owned()
                    && let Some(LeaderOrFollower::First(flight)) = self.flights.join_or_start(key)
                {
                    self.spawn_shared_query(flight, permit);
                    increment_counter(&counters.prefetched);
                }

                increment_counter(&counters.hits);
                Ok(answer_from_cache(name, &hit))
            }
            stale if lock(&self.cache).has_failed(key, now) => {
                let rejection = lock(&self.cache).last_rejection(key);
                Ok(match rejection {
                    Some(rejection) => rejection_answer(&rejection, counters),
                    None => {
                        self.stale_or_servfail(wanted, stale.as_ref(), EDE_CACHED_ERROR, counters)
                    }
                })
            }
            stale => Err(stale),
        }
    }

    /// Answers with the expired answer, or with SERVFAIL and the reason.
    fn stale_or_servfail(
        &self,
        OutsideQuery { name, qtype, .. }: &OutsideQuery,
        stale: Option<&Hit>,
        why: u16,
        counters: &Counters,
    ) -> Answer<'static> {
        match stale {
            Some(hit) => {
                increment_counter(&counters.stale);
                let answer = answer_from_cache(name, hit);
                // Its signatures may have expired.
                Answer { authentic: answer.authentic && self.validator.is_none(), ..answer }
            }
            None if self.circles.has_found(name, *qtype, self.ambient.current_tick()) => {
                servfail_answer(why, CIRCLE_TEXT.into(), counters)
            }
            None => servfail_answer(why, self.failure_text(name), counters),
        }
    }

    /// Why there is no answer, in ASCII like all error texts here.
    fn failure_text(&self, name: &QueryName) -> Cow<'static, str> {
        if self.is_home_name(name) {
            return self.home_failure_text(name);
        }

        let candidates = self.upstreams.for_name(name.wire());
        if candidates.is_empty() {
            return "no upstream resolver is configured for this name".into();
        }

        let pool = lock(&self.servers.pool);
        let failing = pool
            .servers()
            .iter()
            .filter(|server| candidates.contains(&server.upstream))
            .find_map(|server| Some((server, server.trouble()?)));
        let Some((server, trouble)) = failing else {
            return "no upstream resolver responds".into();
        };

        let upstream = &server.upstream;
        let text = match server.refusal {
            Some(Rcode::SERVFAIL) => {
                format!(
                    "{upstream} responds with SERVFAIL: the domain's name servers or DNSSEC may be broken"
                )
            }
            Some(_) => format!("{upstream}: {trouble}"),
            None => format!("no upstream resolver responds: {upstream}: {trouble}"),
        };
        text.into()
    }

    /// Asks upstreams, and caches the result. Returns `None` if the network is replaced meanwhile.
    async fn run_shared_query(&self, mut flight: InFlightQuery) -> Option<SharedQueryResult> {
        let key = flight.key.clone();
        let query = Box::pin(async {
            let mut result = self.resolve_and_validate(&key).await;
            if self.portal.is_some() {
                result = result.map(portal::mark_untrusted);
            }
            let result = result.map(Arc::new);

            let mut cache = lock(&self.cache);
            let now = (self.ambient.now)();
            match &result {
                Ok(kept) => cache.keep(key.clone(), kept.clone(), now),
                Err(NoAnswerReason::Upstreams) => cache.fail(key.clone(), now),
                Err(NoAnswerReason::Refusal) => cache.record_refusal(key.clone(), Tick(now)),
                Err(NoAnswerReason::Bogus(rejection)) => {
                    cache.record_rejection(key.clone(), rejection.clone(), Tick(now));
                }
                // The link may be back at any moment, and a client without djdns would then get its answer.
                Err(_) => {}
            }
            result
        });

        flight.run_and_notify_waiters(query).await
    }

    /// Runs a flight in a task of its own, so that its answer is cached even if no client waits for it.
    fn spawn_shared_query(
        self: &Arc<Self>,
        flight: InFlightQuery,
        permit: OwnedSemaphorePermit,
    ) -> oneshot::Receiver<SharedQueryResult> {
        let network = self.clone();
        let receiver = flight.subscribe();
        tokio::spawn(async move {
            network.run_shared_query(flight).await;
            drop(permit);
        });
        receiver
    }

    /// Asks upstreams, and validates the answer unless the name has a rule or the client validates itself.
    async fn resolve_and_validate(&self, key: &Key) -> Result<KeptResponse, NoAnswerReason> {
        if self.is_home_question(key) {
            return Box::pin(self.query_home_resolvers(key)).await;
        }

        let validator = self
            .validator
            .as_ref()
            .filter(|validator| !validator.is_exempt_by_rule(self, &key.name));
        if let Some(validator) = validator
            && !key.checking_disabled
        {
            return Box::pin(validator.resolve(self, key)).await;
        }

        // An upstream that has called the answer bogus is asked alone, so that no other upstream overrules it.
        let rejected_by = lock(&self.cache).last_rejection(key).and_then(|rejection| rejection.by);
        let skipped: Vec<usize> = match rejected_by {
            Some(upstream) => (0..self.servers.names.len()).filter(|n| *n != upstream).collect(),
            None => Vec::new(),
        };

        let question = question_for_key(key);
        let (_, kept) = self.query_upstreams(&key.name, &question, &skipped).await?;
        Ok(KeptResponse { authentic: kept.authentic && validator.is_none(), ..kept })
    }

    /// Asks the upstreams of a name. Returns the answer and the index of its upstream.
    ///
    /// # Errors
    /// [`NoAnswerReason`], with the reason.
    pub(crate) async fn query_upstreams(
        &self,
        name: &[u8],
        question: &Question,
        skipped: &[usize],
    ) -> Result<(usize, KeptResponse), NoAnswerReason> {
        let candidates = self.usable_upstreams(name);
        let (n, kept) = self.servers.query_upstreams(&candidates, skipped, question).await?;
        if let Some(verdict) = kept.validation_error() {
            return Err(self.upstream_bogus_error(n, &verdict));
        }
        Ok((n, KeptResponse { authentic: kept.authentic && self.trusted[n], ..kept }))
    }

    /// The verdict of a validating upstream, with the upstream's name.
    fn upstream_bogus_error(
        &self,
        n: usize,
        ExtendedError { code, text }: &ExtendedError,
    ) -> NoAnswerReason {
        let colon = if text.is_empty() { "" } else { ": " };
        let text =
            format!("DNSSEC validation failed at {}{colon}{text}", self.servers.names[n]).into();
        NoAnswerReason::Bogus(Arc::new(FailureReason {
            error: ExtendedError { code: *code, text },
            by: Some(n),
        }))
    }
}

/// The cache key of a question.
pub(super) fn cache_key_for(wanted: &OutsideQuery) -> Key {
    let OutsideQuery { name, qtype, dnssec_ok, checking_disabled } = *wanted;
    Key { name: name.wire().into(), qtype: qtype.0, dnssec_ok, checking_disabled }
}

/// The upstream question of a cache key.
pub(super) fn question_for_key(key: &Key) -> Question {
    let raw = [&key.name[..], &key.qtype.to_be_bytes(), &CLASS_IN.to_be_bytes()].concat().into();
    let Key { dnssec_ok, checking_disabled, .. } = *key;
    Question { raw, dnssec_ok, checking_disabled }
}

fn probe_question(name: &[u8], qtype: RecordType) -> Question {
    let raw = [name, &qtype.0.to_be_bytes(), &CLASS_IN.to_be_bytes()].concat().into();
    Question { raw, dnssec_ok: false, checking_disabled: false }
}

/// Waits at most `wait` for the result of a flight. `None`: the flight was cancelled.
async fn wait_for_result(
    receiver: oneshot::Receiver<SharedQueryResult>,
    wait: Duration,
) -> Option<SharedQueryResult> {
    match timeout(wait, receiver).await {
        Ok(result) => result.ok(),
        Err(_) => Some(Err(NoAnswerReason::OverBudget)),
    }
}

fn servfail_answer(why: u16, text: Cow<'static, str>, counters: &Counters) -> Answer<'static> {
    increment_counter(&counters.failures);
    let answer = Answer::failed(Rcode::SERVFAIL, why, text);
    Answer { source: Source::Failed, ..answer }
}

fn rejection_answer(rejection: &FailureReason, counters: &Counters) -> Answer<'static> {
    servfail_answer(rejection.error.code, rejection.error.text.clone(), counters)
}

fn increment_counter(counter: &AtomicU64) {
    counter.fetch_add(1, Ordering::Relaxed);
}
