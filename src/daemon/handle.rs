//! Access to the running daemon: its sockets, upstream resolvers, certificate, secondaries and
//! peers.
//!
//! A command that opens the data directory without a daemon has no such handle.

use std::{
    net::SocketAddr,
    path::Path,
    sync::{Arc, Mutex, OnceLock},
};

use arc_swap::ArcSwap;
use djdns_api::{
    files::{SERVICE_CHANGES_FILE, SYSTEM_CHANGES_FILE},
    problem::{BindReason, DaemonProblem, Outage, Problem, ProblemKind},
    report::running::{EncryptedDoors, Rule, UpstreamReport},
    status::UpstreamStatus,
    upstream::ResolverRequirements,
};
use djdns_base::{
    features::FeatureList,
    time::{Tick, Timestamp},
    util::{extensions::Extensions, mutex::lock, opaque::OpaqueBox, plural::to_strings},
};
use djdns_beacon::Beacon;
use djdns_config::settings::Settings;
use djdns_diagnostics::{secondary::SecondaryState, settings::SettingProblem, upstream::LeftOut};
use djdns_dns::{
    Answer, Forward, QueryObserver, Rcode, Upstream, View,
    encrypted::DOH_PATH,
    follow,
    follow::ServerPageFetcher,
    forward::{dnssec::TrustChain, pool::Server},
    limits::{FORWARD_FAILURES_OUTAGE, FORWARD_FAILURES_TOLD},
    query_name::QueryName,
    service::OutsideQuery,
};
use djdns_node::Node;
use djdns_os::{clock, firewall, firewall::BlockRule, interfaces, runtime::Spawner};
use djdns_page::name::Name;
use djdns_peers::{PeersService, handle::PeersHandle};
use tokio::{runtime::Handle, time::sleep};

use super::{
    certificate::Certificate, hourly_counts::HourlyTotals, log_buffer::LogBuffer, log_output,
    secondaries::Notifier, unused_settings::UnusedSettings,
};
use crate::{
    block::Blocker,
    limits::{LOCAL_UPSTREAM_PAUSE, LOCAL_UPSTREAM_PROBES},
};

mod home_network;
mod portal;
mod public_names;

/// Reloads the configuration, and returns when it is applied.
type Reloader = Box<dyn Fn() + Send + Sync>;

/// A running daemon.
pub struct DaemonHandle {
    features: FeatureList,
    /// The runtime that answers DNS.
    dns_runtime: Handle,
    /// The runtime of all other tasks.
    runtime: Spawner,
    forward: OpaqueBox<Forward>,
    /// The upstream resolvers in force.
    asked: OpaqueBox<ArcSwap<UpstreamSettings>>,
    needs: Mutex<Option<ResolverRequirements>>,
    /// Counts all answers, and logs them if the query log is on.
    pub witness: QueryObserver,
    /// The same by hour.
    pub hours: HourlyTotals,
    /// The addresses for plain DNS.
    pub dns: Vec<SocketAddr>,
    /// The address for HTTP.
    http: Mutex<Option<SocketAddr>>,
    /// The address for players.
    content: OnceLock<SocketAddr>,
    /// The address for browsers.
    web: OnceLock<SocketAddr>,
    /// The certificate of the encrypted listeners, if there are any.
    certificate: OpaqueBox<Mutex<Option<Arc<Certificate>>>>,
    /// The sockets that could not be opened.
    socket_problems: OpaqueBox<Mutex<Vec<Problem>>>,
    /// Sends NOTIFY to secondaries.
    notifier: OpaqueBox<OnceLock<Arc<Notifier>>>,
    blocker: OpaqueBox<OnceLock<Arc<Blocker>>>,
    reloader: OnceLock<Reloader>,
    /// Why the last reload of the configuration failed.
    refused: OpaqueBox<Mutex<Option<Problem>>>,
    /// Settings that have no effect.
    pub(super) unused: OpaqueBox<ArcSwap<UnusedSettings>>,
    pub recent: LogBuffer,
    /// The peers. Empty if no socket is open for them.
    peers: Arc<PeersHandle>,
    pub extensions: Extensions,
}

/// The upstream resolvers, and the file or argument that names them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct UpstreamSettings {
    /// The resolvers for names without a rule.
    defaults: Vec<Upstream>,
    /// The resolvers for a domain and everything below it.
    rules: Vec<(Name, Vec<Upstream>)>,
    from: String,
    /// The resolvers that were left out, if none remains for names without a rule.
    no_upstream: Option<Vec<LeftOut>>,
    left_out: Vec<LeftOut>,
    /// Files of this machine that cannot be read.
    files_left_out: Vec<SettingProblem>,
    /// Whether an upstream is asked with encryption, or answers are validated.
    is_protected: bool,
    /// Whether answers are validated by DNSSEC.
    validates: bool,
}

impl DaemonHandle {
    /// Creates the handle of a daemon that answers DNS on these addresses. Must be called within
    /// its runtime.
    pub fn new(
        features: FeatureList,
        dns: Vec<SocketAddr>,
        forward: Forward,
        recent: LogBuffer,
        peers: Arc<PeersHandle>,
    ) -> DaemonHandle {
        DaemonHandle {
            features,
            dns_runtime: Handle::current(),
            runtime: Spawner::current(),
            forward: OpaqueBox::new(forward),
            asked: OpaqueBox::default(),
            witness: QueryObserver::new(clock::microseconds),
            hours: HourlyTotals::default(),
            dns,
            needs: Mutex::default(),
            http: Mutex::default(),
            content: OnceLock::new(),
            web: OnceLock::new(),
            certificate: OpaqueBox::default(),
            socket_problems: OpaqueBox::default(),
            notifier: OpaqueBox::default(),
            blocker: OpaqueBox::default(),
            reloader: OnceLock::new(),
            refused: OpaqueBox::default(),
            unused: OpaqueBox::default(),
            recent,
            peers,
            extensions: Extensions::default(),
        }
    }

    /// Runs all tasks except the DNS tasks on this runtime.
    pub(super) fn with_runtime(self, runtime: &Spawner) -> DaemonHandle {
        DaemonHandle { runtime: runtime.clone(), ..self }
    }

    /// The runtime that the features share.
    pub fn runtime(&self) -> &Spawner {
        &self.runtime
    }

    /// The peers, once they have started.
    pub fn peers(&self) -> Option<&PeersService> {
        self.peers.get()
    }

    /// The peers, also while they start.
    pub fn peers_handle(&self) -> &PeersHandle {
        &self.peers
    }

    /// Records the upstream resolvers that the forwarder uses.
    pub(crate) fn asks_by(&self, settings: &Settings) {
        self.asked.store(UpstreamSettings::from_settings(settings).into());
    }

    /// Checks in the background whether an upstream resolver sends queries back to djdns.
    pub fn find_loops(&self) {
        let forward = self.forward.clone();
        self.dns_runtime.spawn(async move {
            forward.find_loops().await;

            // A Pi-hole may start after the daemon. It sends only page names, so no later query would show that it works.
            let is_awaited = |server: &Server| {
                server.failures > 0
                    && server.round_trip.is_none()
                    && server.address.port() == 53
                    && interfaces::is_local(server.address.ip())
            };
            for _ in 0..LOCAL_UPSTREAM_PROBES {
                if !forward.upstreams().iter().any(is_awaited) {
                    break;
                }
                sleep(LOCAL_UPSTREAM_PAUSE).await;
                forward.find_loops().await;
            }
        });
    }

    pub(crate) fn add_socket_problems(&self, problems: Vec<Problem>) {
        lock(&self.socket_problems).extend(problems);
    }

    /// The problems of sockets, the configuration, certificates, secondaries and standard error.
    pub(crate) fn listener_problems(&self) -> Vec<Problem> {
        let mut problems = lock(&self.socket_problems).clone();
        problems.extend(lock(&self.refused).clone());
        problems.extend(
            self.certificate()
                .iter()
                .flat_map(|certificate| certificate.problems(clock::wall_clock_now()))
                .map(Problem::from),
        );
        let of_transfers = self.notifier().into_iter().flat_map(|notifier| notifier.problems());
        problems.extend(of_transfers.map(Problem::from));
        problems.extend(
            self.features
                .parts::<dyn ListenerFeature>()
                .flat_map(|feature| feature.listener_problems(self)),
        );
        problems.extend(log_output::dropped_lines_problem());
        problems
    }

    /// The problems of the process and of its upstream resolvers.
    pub fn problems(&self) -> Vec<Problem> {
        let mut problems = self.listener_problems();
        // Port 53 matters once the machine depends on it. If nothing answers there, commands report that themselves.
        let needs_port =
            Path::new(SYSTEM_CHANGES_FILE).exists() && !Path::new(SERVICE_CHANGES_FILE).exists();
        problems.retain(|problem| match &problem.kind {
            ProblemKind::DefaultPortUnavailable { failure, .. } => {
                needs_port && matches!(failure.reason, BindReason::Taken(_))
            }
            _ => true,
        });
        problems.extend(self.witness.is_logging().then(|| Problem::new(ProblemKind::QueryLogOn)));
        if let Some(BlockRule { name: rule, is_outbound, .. }) =
            self.peers().and_then(|_| firewall::block_rule())
        {
            problems.push(DaemonProblem::FirewallBlocks { rule, is_outbound }.into());
        }
        problems.extend(self.upstream_problems());
        problems.extend(self.refused_answers_problem());
        problems.extend(self.home_network_problems());
        problems.extend(self.blocker().map_or_default(Blocker::problems));
        problems
    }

    /// `None` until the daemon has read its settings.
    pub fn resolver_needs(&self) -> Option<ResolverRequirements> {
        *lock(&self.needs)
    }

    pub(super) fn set_resolver_needs(&self, needs: ResolverRequirements) {
        *lock(&self.needs) = Some(needs);
    }

    /// Settings that have no effect, and files that are left out.
    pub fn unused_settings(&self, node: &Node) -> Vec<SettingProblem> {
        [self.unused.load().problems(node), self.asked.load().files_left_out.clone()].concat()
    }

    /// Records why the configuration was not reloaded, or `None` after a successful reload.
    pub(crate) fn set_reload_problem(&self, problem: Option<Problem>) {
        *lock(&self.refused) = problem;
    }

    pub(crate) fn set_reloader(&self, reloader: Reloader) {
        // This is called once, before the first request.
        let _ = self.reloader.set(reloader);
    }

    /// Reloads the configuration. Returns the problem if it is refused.
    pub fn reload_config(&self) -> Option<Problem> {
        self.reloader.get()?();
        lock(&self.refused).clone()
    }

    pub(crate) fn set_blocker(&self, blocker: Arc<Blocker>) {
        // This is called once, before the first request.
        let _ = self.blocker.set(blocker);
    }

    pub fn blocker(&self) -> Option<&Blocker> {
        self.blocker.get().map(Arc::as_ref)
    }

    /// Sets the notifier of secondaries.
    pub(crate) fn set_mirrors(&self, notifier: Arc<Notifier>) {
        // This is called once, before the first request.
        let _ = self.notifier.set(notifier);
    }

    pub fn notifier(&self) -> Option<&Arc<Notifier>> {
        self.notifier.get()
    }

    /// The state of each secondary that gets NOTIFY. `None` if zone transfers are off.
    pub fn secondary_states(&self) -> Option<Vec<SecondaryState>> {
        self.notifier()?.secondary_states()
    }

    pub(crate) fn set_http(&self, address: Option<SocketAddr>) {
        *lock(&self.http) = address;
    }

    pub(crate) fn set_certificate(&self, certificate: Option<Arc<Certificate>>) {
        *lock(&self.certificate) = certificate;
    }

    fn certificate(&self) -> Option<Arc<Certificate>> {
        lock(&self.certificate).clone()
    }

    /// The addresses of DNS over TLS, HTTPS and QUIC, and the certificate for clients to trust.
    pub fn encrypted(&self) -> Option<EncryptedDoors> {
        let certificate = self.certificate()?;
        let places = certificate.places();
        let shown = certificate.shown();
        Some(EncryptedDoors {
            dot: places.dot.clone(),
            doh: places.doh.iter().map(|place| format!("https://{place}{DOH_PATH}")).collect(),
            doq: places.doq.clone(),
            certificate: shown.file.display().to_string(),
            pin: shown.pin,
            own: shown.is_own,
            ends: Timestamp(shown.ends),
        })
    }

    pub fn http(&self) -> Option<SocketAddr> {
        *lock(&self.http)
    }

    pub fn set_content(&self, address: SocketAddr) {
        // There is one content server.
        let _ = self.content.set(address);
    }

    /// The address for players; none if there is no content server.
    pub fn content(&self) -> Option<SocketAddr> {
        self.content.get().copied()
    }

    pub fn set_web_address(&self, address: SocketAddr) {
        // There is one gateway.
        let _ = self.web.set(address);
    }

    /// The address at which browsers open `NAME.localhost`, unless the gateway is off.
    pub fn web_address(&self) -> Option<SocketAddr> {
        self.web.get().copied()
    }

    /// This node's beacon, if it has one.
    pub fn beacon(&self) -> Option<Beacon> {
        self.peers().and_then(PeersService::beacon)
    }

    pub fn forward(&self) -> &Forward {
        &self.forward
    }

    /// Resolves what the answer of the pages leaves to other servers. Must not be called on the thread that answers
    /// DNS.
    pub fn follow<'v>(
        &self,
        view: &'v View,
        begun: Answer<'v>,
        wanted: OutsideQuery,
    ) -> Answer<'v> {
        self.follow_and_fetch_pages(view, begun, wanted, None)
    }

    /// [`DaemonHandle::follow`], which also fetches the pages that have the names of delegated servers.
    pub fn follow_and_fetch_pages<'v>(
        &self,
        view: &'v View,
        begun: Answer<'v>,
        wanted: OutsideQuery,
        pages: Option<ServerPageFetcher<'_>>,
    ) -> Answer<'v> {
        // Its timer belongs to the runtime.
        self.dns_runtime.block_on(async {
            follow::follow_aliases(view, begun, wanted, &*self.forward, pages).await
        })
    }

    /// A delegated server for `name` that has answered for a name outside its zone, and that name.
    pub fn find_out_of_zone_answer(&self, name: &QueryName) -> Option<(Arc<str>, Name)> {
        self.forward.find_out_of_zone_answer(name)
    }

    /// The upstream resolvers and their state.
    pub fn upstreams(&self) -> UpstreamStatus {
        let asked = self.upstreams_in_use();
        let clock = ClockReading::read();
        UpstreamStatus {
            from: asked.from.clone(),
            all: self
                .forward
                .upstreams()
                .iter()
                .map(|server| report_upstream(server, clock))
                .collect(),
            defaults: to_strings(&asked.defaults),
            rules: asked.rules.iter().map(report_forward_rule).collect(),
            left_out: asked.left_out.clone(),
        }
    }

    /// Validates a name and returns its chain of trust, if validation is on. Blocks as [`DaemonHandle::follow`] does.
    pub fn fetch_dnssec_chain(&self, name: &QueryName) -> Option<TrustChain> {
        self.dns_runtime.block_on(self.forward.chain_of_trust(name))
    }

    /// Whether the daemon serves names by https.
    pub fn serves_https(&self) -> bool {
        self.features.parts::<dyn ListenerFeature>().any(|feature| feature.serves_https(self))
    }
}

/// The current time of both clocks.
#[derive(Clone, Copy)]
struct ClockReading {
    now: Timestamp,
    ticks: Tick,
}

impl ClockReading {
    fn read() -> ClockReading {
        ClockReading { now: clock::wall_clock_now(), ticks: clock::monotonic_now() }
    }

    /// The date of one of the forwarder's ticks.
    fn tick_to_timestamp(self, ticks: u64) -> Timestamp {
        self.now - self.ticks.since(Tick(ticks))
    }
}

impl UpstreamSettings {
    fn from_settings(settings: &Settings) -> UpstreamSettings {
        UpstreamSettings {
            defaults: settings.upstreams.usual().to_vec(),
            rules: settings.rules.clone(),
            from: settings.upstreams_from.to_string(),
            no_upstream: settings.nobody.as_ref().map(|nothing| nothing.left_out.clone()),
            left_out: settings.left_out.clone(),
            files_left_out: settings.unreadable_file_problems(Path::new("/")),
            is_protected: settings.upstreams.uses_encryption_or_dnssec(),
            validates: settings.upstreams.validation.is_some(),
        }
    }

    fn problems(&self, servers: &[Server], clock: ClockReading) -> Vec<Problem> {
        let rules = self.rules.iter();
        let rules =
            rules.filter_map(|(domain, asked)| find_rule_outage(domain, asked, servers, clock));
        self.default_resolver_problems(servers, clock)
            .into_iter()
            .chain(rules)
            .map(Problem::new)
            .collect()
    }

    /// The problems of the resolvers for names without a rule, and all loops.
    fn default_resolver_problems(
        &self,
        servers: &[Server],
        clock: ClockReading,
    ) -> Vec<ProblemKind> {
        if let Some(left_out) = self.no_upstream.clone() {
            return vec![ProblemKind::NoUpstream { left_out }];
        }
        let defaults = servers.iter().filter(|server| self.defaults.contains(&server.upstream));
        let (looped, asked): (Vec<&Server>, Vec<&Server>) =
            defaults.partition(|server| server.looped);
        let failing = |times| {
            let failing = asked.iter().copied();
            failing
                .filter(move |server| has_consecutive_failures(server, times))
                .collect::<Vec<_>>()
        };
        let gone = failing(FORWARD_FAILURES_OUTAGE);
        let silent = failing(FORWARD_FAILURES_TOLD);
        let works = gone.len() < asked.len() || looped.is_empty() && asked.is_empty();
        let loops =
            servers.iter().filter(|server| server.looped).map(|server| ProblemKind::UpstreamLoop {
                upstream: server.upstream.to_string(),
                source: self.from.clone(),
            });
        let mut kinds: Vec<ProblemKind> = loops.collect();
        if !works && asked.is_empty() {
            kinds.insert(0, ProblemKind::UpstreamsDropped);
        } else if !works {
            let is_refused = gone.iter().any(|server| server.refusal.is_some());
            kinds.insert(
                0,
                ProblemKind::UpstreamsDown { outage: describe_outage(&gone, clock), is_refused },
            );
        } else if !silent.is_empty() && silent.len() == asked.len() {
            kinds.push(ProblemKind::QueryUnanswered { outage: describe_outage(&silent, clock) });
        } else {
            kinds.extend(gone.iter().map(|server| ProblemKind::UpstreamDown {
                outage: describe_outage(&[server], clock),
                source: self.from.clone(),
            }));
        }
        kinds
    }
}

fn report_upstream(server: &Server, clock: ClockReading) -> UpstreamReport {
    let is_failing = server.failures > 0;
    UpstreamReport {
        upstream: server.upstream.to_string(),
        round_trip_seconds: server.round_trip.map(|time| time.as_secs_f64()),
        failures: server.failures,
        failing_since: is_failing.then(|| clock.tick_to_timestamp(server.failing_since)),
        last_error: server.last_error.clone().filter(|_| is_failing),
        looped: server.looped,
    }
}

fn report_forward_rule((domain, upstreams): &(Name, Vec<Upstream>)) -> Rule {
    Rule { domain: domain.clone(), upstreams: to_strings(upstreams) }
}

/// The problem if all resolvers of a rule fail.
fn find_rule_outage(
    domain: &Name,
    asked: &[Upstream],
    servers: &[Server],
    clock: ClockReading,
) -> Option<ProblemKind> {
    let of_rule = servers.iter().filter(|server| asked.contains(&server.upstream));
    let of_rule: Vec<&Server> = of_rule.filter(|server| !server.looped).collect();
    let is_out = |server: &&Server| has_consecutive_failures(server, FORWARD_FAILURES_TOLD);
    if of_rule.is_empty() || !of_rule.iter().all(is_out) {
        return None;
    }
    Some(ProblemKind::RuleDown { domain: domain.clone(), outage: describe_outage(&of_rule, clock) })
}

/// Which resolvers do not respond, since when and why.
fn describe_outage(servers: &[&Server], clock: ClockReading) -> Outage {
    let upstreams = servers.iter().map(|server| server.upstream.to_string()).collect();
    let since = servers.iter().map(|server| server.failing_since).max().unwrap_or_default();
    let mut errors: Vec<String> =
        servers.iter().filter_map(|server| server.last_error.clone()).collect();
    errors.dedup();
    Outage { upstreams, since: clock.tick_to_timestamp(since), now: clock.now, errors }
}

/// Whether an upstream failed this many times in a row. SERVFAIL does not count: a broken zone
/// causes it too.
fn has_consecutive_failures(server: &Server, times: u32) -> bool {
    server.failures >= times && server.refusal != Some(Rcode::SERVFAIL)
}

/// What a feature says of its listeners.
pub trait ListenerFeature: Sync {
    /// The problems of the feature's listeners.
    fn listener_problems(&self, _daemon: &DaemonHandle) -> Vec<Problem> {
        Vec::new()
    }

    /// Whether the feature serves names by https.
    fn serves_https(&self, _daemon: &DaemonHandle) -> bool {
        false
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use djdns_api::problem::Severity;
    use djdns_dns::forward::pool::{Pool, Server};

    use super::*;

    const CLOCK: ClockReading =
        ClockReading { now: Timestamp(1_800_000_100), ticks: Tick(100_000) };

    fn upstream(n: u8) -> Upstream {
        Upstream::plain([192, 0, 2, n].into())
    }

    fn asked() -> UpstreamSettings {
        let defaults = vec![upstream(1), upstream(2)];
        UpstreamSettings {
            defaults,
            from: "/etc/resolv.conf".to_owned(),
            ..UpstreamSettings::default()
        }
    }

    /// Checks the problems reported for three upstreams, the third of which is only named by a
    /// rule. `done` gets their pool, which counts them from 0.
    #[track_caller]
    fn check(asked: &UpstreamSettings, done: impl FnOnce(&mut Pool), works: bool, expect: &[&str]) {
        let mut pool = Pool::new((1..=3).map(upstream));
        done(&mut pool);
        check_servers(asked, pool.servers(), works, expect);
    }

    #[track_caller]
    fn check_servers(asked: &UpstreamSettings, servers: &[Server], works: bool, expect: &[&str]) {
        let problems = asked.problems(servers, CLOCK);
        let found = problems.iter().all(|problem| problem.severity < Severity::Error);
        let troubles = to_strings(&problems);
        assert_eq!((found, troubles.is_empty()), (works, expect.is_empty()), "{troubles:?}");
        for words in expect {
            assert!(
                troubles.iter().any(|trouble| trouble.contains(words)),
                "{words}: {troubles:?}"
            );
        }
    }

    /// Records this many timeouts.
    fn fail(pool: &mut Pool, n: usize, times: u64) {
        for time in 0..times {
            pool.failed(n, "it did not respond in time".to_owned(), 40_000 + time);
        }
    }

    /// The three upstreams, after the first two have sent this many error responses.
    fn refusing_servers(times: u64, rcode: Rcode) -> Vec<Server> {
        let mut pool = Pool::new((1..=3).map(upstream));
        fail(&mut pool, 0, times);
        fail(&mut pool, 1, times);

        let mut servers = pool.servers().to_vec();
        for server in &mut servers[..2] {
            server.refusal = Some(rcode);
            server.last_error = Some(format!("it responds with {rcode}"));
        }
        servers
    }

    #[test]
    fn forwarding_problems_name_cause_and_remedy() {
        let outage = u64::from(FORWARD_FAILURES_OUTAGE);
        check(&asked(), |_| (), true, &[]);
        check(&asked(), |pool| fail(pool, 0, outage - 1), true, &[]);
        let one = [
            "192.0.2.1 has not responded since 08:00 UTC, 1 minute ago (it did not",
            "remove it from /etc/resolv.conf",
        ];
        check(&asked(), |pool| fail(pool, 0, outage), true, &one);
        let both = |times| move |pool: &mut Pool| [0, 1].iter().for_each(|n| fail(pool, *n, times));
        let all =
            ["names outside the pages do not resolve: none of 192.0.2.1, 192.0.2.2 has responded \
              since 08:00 UTC, 1 minute ago (it did not respond in time)\nIs the network up?"];
        check(&asked(), both(outage), false, &all);
        check_servers(
            &asked(),
            &refusing_servers(outage, Rcode::REFUSED),
            false,
            &["it responds with REFUSED", "Name other resolvers"],
        );
        // A broken zone, or one name whose servers are down, is no outage.
        check_servers(&asked(), &refusing_servers(outage, Rcode::SERVFAIL), true, &[]);
        check(&asked(), both(1), true, &[]);
        check(&asked(), both(2), true, &["a query was not answered: none of 192.0.2.1"]);
        let refusing = refusing_servers(outage - 1, Rcode::REFUSED);
        check_servers(&asked(), &refusing, true, &["a query was not answered"]);
        let back = |pool: &mut Pool| {
            both(outage)(pool);
            pool.record_answer(1, Duration::from_millis(1), Duration::from_millis(1));
        };
        check(&asked(), back, true, &["192.0.2.1 has not responded"]);
        let empty =
            UpstreamSettings { no_upstream: Some(Vec::new()), ..UpstreamSettings::default() };
        check(&empty, |_| (), false, &["no upstream resolver is known"]);
    }

    #[test]
    fn a_failing_rule_names_its_domain() {
        let domain = Name::parse("dead.example").unwrap();
        let ruled = UpstreamSettings { rules: vec![(domain, vec![upstream(3)])], ..asked() };
        check(&ruled, |pool| fail(pool, 2, 1), true, &[]);
        let words = "names below dead.example do not resolve: 192.0.2.3 has not responded since";
        check(&ruled, |pool| fail(pool, 2, 2), true, &[words]);
    }

    #[test]
    fn a_forwarding_loop_is_reported() {
        let loops = |pool: &mut Pool| pool.loops(0).is_some();
        let words = "192.0.2.1 sends queries back to djdns, so it is no longer used\nName another";
        check(&asked(), |pool| assert!(loops(pool)), true, &[words]);
        let other_fails = |pool: &mut Pool| {
            assert!(loops(pool));
            fail(pool, 1, FORWARD_FAILURES_OUTAGE.into());
        };
        check(&asked(), other_fails, false, &[words, "192.0.2.2 has not responded since"]);
        let alone = UpstreamSettings { defaults: vec![upstream(1)], ..asked() };
        check(&alone, |pool| assert!(loops(pool)), false, &[words, "no upstream resolver is left"]);
    }
}
