//! The released [`Status`] report, and the released functions that return problems as sentences.

use super::peers::neighbourhood;
use crate::{
    api::{
        problem::{Problem, ProblemArea, ProblemKind, Severity},
        report::{Anchor, Status, running::Forwarding},
        status::{NodeStatus, UpstreamStatus},
    },
    daemon::{
        certificate::{Certificate, CertificateInfo},
        handle::DaemonHandle,
        handlers::beacon,
    },
    id::Id,
    node::{Node, follow_policy::FollowPolicies},
    page::name::Name,
    store::{Store, StoreError},
    text::{
        problem,
        problem::{QUERY_LOG_IS_ON, problems_in_areas},
    },
    time::Timestamp,
    util::plural::to_strings,
};

pub(crate) fn report(status: NodeStatus) -> Status {
    use ProblemArea::*;
    let root = status.root();
    let waiting = status.waiting_operations();
    let problems = &status.problems;
    let sentences = |areas: &[ProblemArea]| to_strings(problems_in_areas(problems, areas));
    let anchor =
        |(name, id): &(Name, Id)| Anchor { name: name.to_string(), page_id: id.to_string() };
    Status {
        health: problem::summarize_health(problems),
        version: status.version,
        daemon: status.daemon,
        data_dir: status.data_dir,
        dns: to_strings(status.dns),
        encrypted: status.encrypted,
        http: status.http.map(|address| address.to_string()),
        doors: sentences(&[Daemon]),
        mirrors: status.secondaries.map(|all| all.into_iter().map(Into::into).collect()),
        forwarding: status.upstreams.map(|upstreams| forwarding(upstreams, problems)),
        peers: status.peers.map(|peers| neighbourhood(&peers, sentences(&[Peers]))),
        query_log: problems.iter().any(|problem| problem.kind == ProblemKind::QueryLogOn),
        resolves: status.resolves,
        pages: status.pages,
        entries: status.entries,
        open_operations: status.open_operations,
        root: root.map(|page| page.to_string()),
        anchors: status.anchors.iter().map(anchor).collect(),
        demonstration: status.is_demonstration,
        waiting,
        waiting_more: status.waiting_more,
        petitions: status.petitions,
        unsealed: sentences(&[Sealing]),
        stale: sentences(&[Freshness]),
        notices: sentences(&[Storage, General]),
        superseded: Vec::new(),
        removed: Vec::new(),
    }
}

fn forwarding(
    UpstreamStatus { from, all, defaults, rules, left_out }: UpstreamStatus,
    problems: &[Problem],
) -> Forwarding {
    let left_out = to_strings(left_out);
    let troubles = || problems_in_areas(problems, &[ProblemArea::Upstreams]);
    let works = troubles().all(|problem| problem.severity < Severity::Error);
    Forwarding {
        from,
        upstreams: all,
        usual: defaults,
        rules,
        left_out,
        works,
        troubles: to_strings(troubles()),
    }
}

/// The health, and every sentence that needs action on this machine.
pub fn in_words(status: &Status) -> Vec<String> {
    let troubles = status.forwarding.iter().flat_map(|forwarding| &forwarding.troubles);
    let logged = status.query_log.then(|| QUERY_LOG_IS_ON.to_owned());
    let of_peers = status.peers.iter().flat_map(|peers| &peers.troubles);
    let all = [&status.health].into_iter().chain(troubles).chain(of_peers).chain(&status.doors);
    let all = all.chain(&status.unsealed).chain(&status.stale);
    all.chain(&status.notices).cloned().chain(logged).collect()
}

/// Reminders about published beacons of this node that have expired or will soon.
pub fn reminders(node: &Node) -> Vec<String> {
    beacon::find_problems(node).iter().map(Problem::to_string).collect()
}

fn foreign(area: ProblemArea, message: String) -> Problem {
    Problem::new(ProblemKind::Foreign { area, message })
}

impl Node {
    /// Adds a message for the operator.
    pub fn notice(&self, text: String) {
        self.add_problem(foreign(ProblemArea::Storage, text));
    }
}

impl FollowPolicies {
    /// Reads the stored settings, with a message if they are damaged.
    ///
    /// # Errors
    /// Disk errors.
    pub fn open(store: &Store) -> Result<(FollowPolicies, Option<String>), StoreError> {
        FollowPolicies::load(store)
            .map(|(all, problem)| (all, problem.map(|problem| problem.to_string())))
    }
}

impl Certificate {
    /// Problems of the certificate, as sentences.
    pub fn troubles(&self, now: u64) -> Vec<String> {
        self.problems(Timestamp(now)).iter().map(ToString::to_string).collect()
    }
}

impl CertificateInfo {
    /// A warning if the certificate is not valid yet, has expired, or will expire soon.
    pub fn warning(&self, now: u64) -> Option<String> {
        self.validity_problem(Timestamp(now)).map(|problem| problem.to_string())
    }
}

impl DaemonHandle {
    /// Adds a notice about a socket.
    pub fn note_door(&self, sentence: String) {
        self.add_socket_problems(vec![foreign(ProblemArea::Daemon, sentence)]);
    }

    /// Records why the configuration was not reloaded, or `None` after a successful reload.
    pub fn set_refused(&self, why: Option<String>) {
        self.set_reload_problem(why.map(|why| foreign(ProblemArea::Daemon, why)));
    }

    /// The upstream resolvers, their state, and problems with them.
    pub fn forwarding(&self) -> Forwarding {
        forwarding(self.upstreams(), &self.upstream_problems())
    }

    /// All notices about sockets, the configuration, the certificate, secondaries and the log.
    pub fn doors(&self) -> Vec<String> {
        self.listener_problems().iter().map(Problem::to_string).collect()
    }
}

#[cfg(test)]
impl crate::daemon::handlers::Api<'_> {
    pub(crate) fn status(self) -> Status {
        report(self.node_status())
    }
}
