//! The console, health check and Prometheus metrics that the daemon serves over HTTP.

use std::{collections::BTreeMap, net::SocketAddr, sync::Arc};

use djdns_api::{
    control::socket_path,
    problem::{Problem, ProblemArea, Severity},
    report::running::{MirrorStats, PageStats, PeerStats, Stats, Times, UpstreamReport},
    text::problem::{
        describe_health_without_ids, json::HealthJson, listed_problems, summarize_health,
    },
};
use djdns_base::{
    key::PublicKey,
    time::Timestamp,
    util::people::{DisplayNames, DisplayWithNames},
};
use djdns_diagnostics::secondary::SecondaryState;
use djdns_http::{
    Audience, Health, PageRequest, StatusProvider,
    metrics::{Family, Histogram},
};
use djdns_node::Node;
use djdns_os::control_socket;
use http_body_util::Full;
use hyper::{Response, body::Bytes};

use crate::{
    Api, keys, limits::METRICS_PAGES_MAX, session::NodeSession, stats::collect_stats,
    status::in_order,
};
use djdns_daemon::{handle::DaemonHandle, log_output};

/// Answers a request for the console with a session of the daemon, at a time. `None` if the console has no such path.
pub type ConsoleHook =
    fn(NodeSession, &PageRequest<'_>, Timestamp) -> Option<Response<Full<Bytes>>>;

/// The node and the daemon that the HTTP server reports on.
pub(crate) struct StatusSource {
    pub node: Arc<Node>,
    pub daemon: Arc<DaemonHandle>,
    pub console: ConsoleHook,
}

impl StatusProvider for StatusSource {
    fn is_operator(&self, peer: SocketAddr, local: SocketAddr) -> bool {
        control_socket::is_open_to_tcp_client(&socket_path(self.node.data_dir()), peer, local)
    }

    fn metrics(&self, audience: Audience) -> Vec<Family> {
        let mut families = all_metrics(&collect_stats(&self.node, &self.daemon));
        families.extend(self.daemon.peers().into_iter().flat_map(relay_metrics));
        families
            .push(problem_count_metric(&Api::new(&self.node, &self.daemon).node_status().problems));
        families.push(seal_age_metric(&self.node));
        let help = "Log lines that were dropped because standard error was not read.";
        let dropped = Family::counter("djdns_log_lines_dropped_total", help);
        families.push(dropped.is(log_output::dropped_line_counts().total as f64));

        if audience == Audience::Public {
            families.iter_mut().for_each(|family| family.remove_label("page_id"));
        }
        families
    }

    /// Fails only if page names do not resolve. A probe restarts a failing daemon, which does not
    /// help against a lost network or missing votes.
    fn health(&self, audience: Audience) -> Health {
        let report = Api::new(&self.node, &self.daemon).node_status();
        let data = HealthJson::new(&report, audience == Audience::Operator);
        let json = serde_json::to_string(&data).unwrap_or_default();
        if audience == Audience::Public {
            let words = describe_health_without_ids(&report.problems);
            return Health { serves: report.resolves, words, json };
        }

        // Several people may choose one name.
        let with_key = |(key, name): (PublicKey, String)| {
            let name = format!("{name} ({})", key.stub());
            (key, name)
        };
        let people = DisplayNames::new(keys::list_key_names(&self.node).into_iter().map(with_key))
            .with_full_keys();
        let words = [summarize_health(&report.problems)]
            .into_iter()
            .chain(
                listed_problems(&report.problems)
                    .map(|problem| problem.to_string_with_names(&people)),
            )
            .map(|sentence| djdns_api::text::plain_text::join_lines(&sentence))
            .collect();
        Health { serves: report.resolves, words, json }
    }

    fn console(&self, request: &PageRequest<'_>) -> Option<Response<Full<Bytes>>> {
        let session = NodeSession::new(self.node.clone(), Some(self.daemon.clone()));
        (self.console)(session, request, self.node.timestamp())
    }
}

/// All metrics, named by the rules of Prometheus: seconds, bytes, and `_total` for counters.
pub(crate) fn all_metrics(stats: &Stats) -> Vec<Family> {
    let version = vec![("version", stats.version.clone())];
    let process = [
        Family::gauge("djdns_build_info", "The running version.").with(version, 1.0),
        Family::gauge(
            "process_start_time_seconds",
            "Start time of the process, in seconds since 1970.",
        )
        .is(stats.started.0 as f64),
    ];
    let memory = stats.memory_bytes.map(|bytes| {
        Family::gauge("process_resident_memory_bytes", "Resident memory.").is(bytes as f64)
    });
    let mut families: Vec<Family> = process.into_iter().chain(memory).collect();
    families.extend(query_metrics(stats));
    families.extend(forwarding_metrics(stats));
    families.extend(upstream_metrics(&stats.upstreams));
    families.extend(stats.peers.iter().flat_map(peer_metrics));
    families.extend(stats.mirrors.iter().flat_map(secondary_metrics));
    families.extend(page_metrics(&stats.pages));
    families.extend(content_metrics(stats));
    families
}

/// Metrics of content, by the names of the music network and in base units.
fn content_metrics(stats: &Stats) -> Vec<Family> {
    let content = &stats.content;
    let gauge = |name, help, number: f64| Family::gauge(name, help).is(number);
    let counter = |name, help, number: u64| Family::counter(name, help).is(number as f64);
    let connected = stats.peers.as_ref().map_or(0, |peers| peers.connected);
    vec![
        gauge("djdns_tracks", "Tracks that the pages list.", content.tracks as f64),
        gauge("djdns_content_bytes", "Bytes of content on this node.", content.held_bytes as f64),
        counter(
            "djdns_content_received_bytes_total",
            "Bytes of content from peers.",
            content.downloaded_bytes,
        ),
        counter(
            "djdns_content_sent_bytes_total",
            "Bytes of content to peers.",
            content.uploaded_bytes,
        ),
        gauge("node_uptime_seconds", "Time since the start.", stats.uptime_seconds as f64),
        gauge("peers_connected_count", "Connected peers.", connected as f64),
        gauge("tracks_available_total", "Tracks that the pages list.", content.tracks as f64),
        counter(
            "content_downloaded_bytes",
            "Bytes of content from peers.",
            content.downloaded_bytes,
        ),
        counter("content_uploaded_bytes", "Bytes of content to peers.", content.uploaded_bytes),
        gauge(
            "peer_discovery_latency_ms",
            "Time from the start to the first peer.",
            content.peer_discovery_seconds * 1000.0,
        ),
        gauge(
            "content_retrieval_latency_ms",
            "Time from the request of the last content to its first piece.",
            content.retrieval_seconds * 1000.0,
        ),
    ]
}

fn query_metrics(stats: &Stats) -> Vec<Family> {
    let queries = &stats.queries;
    let spread = |times: &Times| {
        let buckets = times.buckets.iter();
        let bounded =
            buckets.clone().filter_map(|bucket| Some((bucket.at_most_seconds?, bucket.count)));
        let more = buckets
            .filter(|bucket| bucket.at_most_seconds.is_none())
            .map(|bucket| bucket.count)
            .sum();
        Histogram { buckets: bounded.collect(), more, sum: times.sum_seconds }
    };
    let from = |word: &str| vec![("from", word.to_owned())];
    vec![
        Family::counter("djdns_queries_total", "Answered queries, by transport.")
            .by("transport", to_labelled_samples(&queries.transports)),
        Family::counter("djdns_responses_total", "Answers, by response code.")
            .by("rcode", to_labelled_samples(&queries.rcodes)),
        Family::counter("djdns_answers_total", "Answers, by where they came from.")
            .by("source", to_labelled_samples(&queries.sources)),
        Family::counter("djdns_truncated_answers_total", "Truncated answers.")
            .is(queries.truncated as f64),
        Family::counter(
            "djdns_silent_messages_total",
            "Messages that were ignored because they were not queries.",
        )
        .is(queries.silent as f64),
        Family::counter(
            "djdns_overloaded_questions_total",
            "Queries refused because too many were waiting.",
        )
        .is(queries.overloaded as f64),
        Family::histogram(
            "djdns_answer_duration_seconds",
            "Time from a query's arrival to its answer, by the source of the answer.",
        )
        .spread(from("here"), spread(&queries.here))
        .spread(from("cache"), spread(&queries.cache))
        .spread(from("upstream"), spread(&queries.upstream)),
    ]
}

fn forwarding_metrics(stats: &Stats) -> Vec<Family> {
    let numbers = &stats.forwarding;
    let counter = |name, help, number: u64| Family::counter(name, help).is(number as f64);
    let gauge = |name, help, number: u64| Family::gauge(name, help).is(number as f64);
    vec![
        counter(
            "djdns_cache_hits_total",
            "Queries for names outside the pages, answered from the cache.",
            numbers.cache_hits,
        ),
        counter(
            "djdns_cache_misses_total",
            "Queries for names outside the pages that were not in the cache.",
            numbers.cache_misses,
        ),
        counter(
            "djdns_stale_answers_total",
            "Expired answers, served because no upstream resolver gave a newer one.",
            numbers.stale,
        ),
        counter(
            "djdns_forward_failures_total",
            "Queries that no upstream resolver answered.",
            numbers.failures,
        ),
        counter(
            "djdns_coalesced_questions_total",
            "Queries that waited for the answer to an identical query.",
            numbers.coalesced,
        ),
        counter(
            "djdns_prefetched_answers_total",
            "Cached answers renewed before they expired.",
            numbers.prefetched,
        ),
        gauge("djdns_cache_entries", "Answers in the cache.", numbers.cache_entries),
        gauge("djdns_cache_bytes", "Approximate memory of the cache.", numbers.cache_bytes),
    ]
}

fn upstream_metrics(upstreams: &[UpstreamReport]) -> Vec<Family> {
    let each = |number: fn(&UpstreamReport) -> Option<f64>| {
        upstreams.iter().filter_map(move |report| Some((report.upstream.clone(), number(report)?)))
    };
    vec![
        Family::gauge(
            "djdns_upstream_round_trip_seconds",
            "Smoothed response time of an upstream resolver.",
        )
        .by("upstream", each(|report| report.round_trip_seconds)),
        Family::gauge(
            "djdns_upstream_failures_in_a_row",
            "Queries that an upstream resolver has not answered since its last answer.",
        )
        .by("upstream", each(|report| Some(report.failures.into()))),
    ]
}

fn peer_metrics(peers: &PeerStats) -> Vec<Family> {
    let gauge = |name, words, value: u64| Family::gauge(name, words).is(value as f64);
    vec![
        gauge("djdns_peers", "Connected peers.", peers.connected),
        gauge(
            "djdns_peers_received_bytes",
            "Bytes received over the current connections.",
            peers.bytes_in,
        ),
        gauge(
            "djdns_peers_sent_bytes",
            "Bytes sent over the current connections.",
            peers.bytes_out,
        ),
    ]
}

fn relay_metrics(peers: &djdns_peers::PeersService) -> Vec<Family> {
    let (relay, relayed) = peers.relay_stats();
    let forwarded = [("own", relay.own_bytes), ("strangers", relay.stranger_bytes)];
    vec![
        Family::gauge("djdns_peers_relayed", "Peers that are connected through a relay.")
            .is(relayed as f64),
        Family::gauge("djdns_relay_pairs", "Pairs of nodes for which this node relays.")
            .is(relay.pairs as f64),
        Family::counter("djdns_relay_forwarded_bytes_total", "Bytes relayed for other nodes.")
            .by("nodes", forwarded.map(|(nodes, bytes)| (nodes.to_owned(), bytes as f64))),
        Family::counter("djdns_relay_dropped_bytes_total", "Bytes over the limits for relaying.")
            .is(relay.dropped_bytes as f64),
    ]
}

fn secondary_metrics(mirrors: &MirrorStats) -> Vec<Family> {
    let is_sound = |mirror: &SecondaryState| f64::from(u8::from(mirror.problems.is_empty()));
    let each = mirrors.mirrors.iter().map(|mirror| (mirror.address.clone(), is_sound(mirror)));
    vec![
        Family::gauge("djdns_mirror_sound", "1 if a secondary has no problems, else 0.")
            .by("mirror", each),
        Family::counter("djdns_transfers_total", "Zone transfers to secondaries, by kind.")
            .by("kind", to_labelled_samples(&mirrors.transfers)),
        Family::counter(
            "djdns_transfers_refused_total",
            "Refused requests of secondaries, by reason.",
        )
        .by("reason", to_labelled_samples(&mirrors.refused)),
        Family::counter("djdns_transfers_sent_bytes_total", "Bytes sent in zone transfers.")
            .is(mirrors.sent_bytes as f64),
    ]
}

fn page_metrics(pages: &[PageStats]) -> Vec<Family> {
    let each = |family: Family, number: fn(&PageStats) -> u64| {
        pages.iter().take(METRICS_PAGES_MAX).fold(family, |family, page| {
            let labels =
                vec![("page", page.name.to_string()), ("page_id", page.page_id.to_string())];
            family.with(labels, number(page) as f64)
        })
    };
    vec![
        Family::gauge("djdns_pages", "Stored pages.").is(pages.len() as f64),
        each(Family::gauge("djdns_page_height", "The height of a page's newest seal."), |page| {
            page.height
        }),
        each(Family::gauge("djdns_page_entries", "Sealed entries of a page."), |page| page.entries),
        each(
            Family::gauge("djdns_page_open_operations", "Proposals of a page that have not ended."),
            |page| page.open_operations,
        ),
    ]
}

/// The number of problems. Every series always exists, so that an alert ends when its problem does.
fn problem_count_metric(problems: &[Problem]) -> Family {
    const SEVERITIES: [Severity; 3] = [Severity::Error, Severity::Warning, Severity::Info];
    const AREAS: [ProblemArea; 7] = [
        ProblemArea::Sealing,
        ProblemArea::Freshness,
        ProblemArea::Storage,
        ProblemArea::General,
        ProblemArea::Upstreams,
        ProblemArea::Peers,
        ProblemArea::Daemon,
    ];

    let mut family = Family::gauge("djdns_problems", "Current problems, by severity and area.");
    for severity in SEVERITIES {
        for area in AREAS {
            let count = problems
                .iter()
                .filter(|problem| problem.severity == severity && problem.area() == area)
                .count();
            let severity = severity.as_str().to_owned();
            let area = area.as_str().to_owned();
            let labels = vec![("severity", severity), ("area", area)];
            family = family.with(labels, count as f64);
        }
    }

    family
}

fn seal_age_metric(node: &Node) -> Family {
    let help = "Time since the newest seal of a page that this node hosts.";
    let hosted = in_order(node).into_iter().filter(|page| node.is_hosted(page));
    let now = node.now();

    let mut family = Family::gauge("djdns_page_seal_age_seconds", help);
    for governance in hosted.take(METRICS_PAGES_MAX) {
        let page = governance.page();
        let labels = vec![("page", page.name().to_string()), ("page_id", page.id().to_string())];
        family = family.with(labels, now.saturating_sub(page.head().time) as f64);
    }

    family
}

fn to_labelled_samples(counted: &BTreeMap<String, u64>) -> impl Iterator<Item = (String, f64)> {
    counted.iter().map(|(word, count)| (word.clone(), *count as f64))
}
