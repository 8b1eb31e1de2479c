//! The JSON of `status`, which has each problem with its code, and as a sentence in the list of its area.

use std::net::SocketAddr;

use djdns_api::{
    features::gateway::HttpsReport,
    light::LightCopyReport,
    peers::PeerSummary,
    problem::{Problem, ProblemArea, ProblemKind, Severity},
    report::{
        PageCount, RemovalReport,
        connections::ConnectionsReport,
        running::{EncryptedDoors, Rule, UpstreamReport},
    },
    status::UpstreamStatus,
    text::problem::{json::ProblemJson, problems_in_areas, summarize_health},
};
use djdns_base::{id::Id, util::plural::to_strings};
use djdns_client::{Result, UserStatus};
use djdns_diagnostics::secondary::SecondaryState;
use djdns_page::{name::Name, outside_use::OutsideUse};
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    inbox::SupersededJson,
    proposals::{self, WaitingJson},
};
use crate::{output::print_json, retry::ReportWithSetbacks};

#[derive(Serialize, JsonSchema)]
pub(crate) struct StatusJson<'r> {
    /// A sentence about the worst problem.
    health: String,
    problems: Vec<ProblemJson>,
    version: &'r str,
    daemon: Option<u32>,
    data_dir: &'r str,
    dns: &'r [SocketAddr],
    encrypted: Option<&'r EncryptedDoors>,
    http: Option<SocketAddr>,
    /// Problems of the daemon's listeners, settings and log.
    doors: Vec<String>,
    mirrors: Option<&'r [SecondaryState]>,
    forwarding: Option<UpstreamsJson<'r>>,
    peers: Option<PeerSummaryJson<'r>>,
    query_log: bool,
    resolves: bool,
    pages: usize,
    entries: usize,
    open_operations: usize,
    root: Option<Id>,
    anchors: Vec<AnchorJson<'r>>,
    demonstration: bool,
    waiting: Vec<WaitingJson<'r>>,
    waiting_more: &'r [PageCount],
    petitions: &'r [PageCount],
    unsealed: Vec<String>,
    stale: Vec<String>,
    notices: Vec<String>,
    superseded: Vec<SupersededJson<'r>>,
    removed: &'r [RemovalReport],
    #[serde(flatten)]
    connections: Option<&'r ConnectionsReport>,
    #[serde(skip_serializing_if = "Option::is_none")]
    web: Option<SocketAddr>,
    #[serde(skip_serializing_if = "Option::is_none")]
    https: Option<&'r HttpsReport>,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    light_copies: &'r [LightCopyReport],
    /// The public and special names for which pages are trusted.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    replaced_names: Vec<&'r Name>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct AnchorJson<'r> {
    name: &'r Name,
    page_id: Id,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct UpstreamsJson<'r> {
    from: &'r str,
    upstreams: &'r [UpstreamReport],
    /// The resolvers for names without a rule.
    usual: &'r [String],
    rules: &'r [Rule],
    left_out: Vec<String>,
    /// Whether new names can be expected to resolve.
    works: bool,
    troubles: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct PeerSummaryJson<'r> {
    listening: &'r [SocketAddr],
    router: Option<String>,
    connected: usize,
    pages: usize,
    pages_in_step: usize,
    /// A summary sentence.
    words: String,
    troubles: Vec<String>,
    dht: Option<String>,
    /// What nodes that are no peers can learn about this node.
    strangers: Vec<String>,
}

pub(crate) fn print(status: &UserStatus, light_copies: &[LightCopyReport]) -> Result<()> {
    let node = &status.node;
    let problems = &node.problems;
    let sentences = |areas: &[ProblemArea]| to_strings(problems_in_areas(problems, areas));
    let trusted_names = node.anchors.iter().map(|(name, _)| name);

    let json = StatusJson {
        health: summarize_health(problems),
        problems: problems.iter().map(ProblemJson::from).collect(),
        version: &node.version,
        daemon: node.daemon,
        data_dir: &node.data_dir,
        dns: &node.dns,
        encrypted: node.encrypted.as_deref(),
        http: node.http,
        doors: sentences(&[ProblemArea::Daemon]),
        mirrors: node.secondaries.as_deref(),
        forwarding: node
            .upstreams
            .as_ref()
            .map(|upstreams| UpstreamsJson::new(upstreams, problems)),
        peers: node.peers.as_ref().map(|peers| PeerSummaryJson::new(peers, problems)),
        query_log: problems.iter().any(|problem| problem.kind == ProblemKind::QueryLogOn),
        resolves: node.resolves,
        pages: node.pages,
        entries: node.entries,
        open_operations: node.open_operations,
        root: node.root(),
        anchors: node.anchors.iter().map(|(name, id)| AnchorJson { name, page_id: *id }).collect(),
        demonstration: node.is_demonstration,
        waiting: proposals::list_waiting(&node.waiting),
        waiting_more: &node.waiting_more,
        petitions: &node.petitions,
        unsealed: sentences(&[ProblemArea::Sealing]),
        stale: sentences(&[ProblemArea::Freshness]),
        notices: sentences(&[ProblemArea::Storage, ProblemArea::General]),
        superseded: status.superseded.iter().map(SupersededJson::from).collect(),
        removed: &status.removed,
        connections: status.connections.as_ref(),
        web: status.web,
        https: status.https.as_ref(),
        light_copies,
        replaced_names: trusted_names.filter(|name| OutsideUse::for_name(name).is_some()).collect(),
    };
    print_json(&ReportWithSetbacks::new(json, &status.setbacks))
}

impl<'r> UpstreamsJson<'r> {
    fn new(status: &'r UpstreamStatus, problems: &[Problem]) -> Self {
        let troubles = || problems_in_areas(problems, &[ProblemArea::Upstreams]);
        UpstreamsJson {
            from: &status.from,
            upstreams: &status.all,
            usual: &status.defaults,
            rules: &status.rules,
            left_out: to_strings(&status.left_out),
            works: troubles().all(|problem| problem.severity < Severity::Error),
            troubles: to_strings(troubles()),
        }
    }
}

impl<'r> PeerSummaryJson<'r> {
    fn new(summary: &'r PeerSummary, problems: &[Problem]) -> Self {
        PeerSummaryJson {
            listening: &summary.network.listening,
            router: summary.router(),
            connected: summary.connected,
            pages: summary.pages,
            pages_in_step: summary.pages_in_step,
            words: summary.line(),
            troubles: to_strings(problems_in_areas(problems, &[ProblemArea::Peers])),
            dht: summary.dht(),
            strangers: summary.seen_by_strangers(),
        }
    }
}
