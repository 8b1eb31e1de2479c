//! Converts between problems and the sentences of the released [`Status`] report.

use crate::{
    api::problem::{Problem, ProblemArea, ProblemKind, Severity},
    control::report::Status,
    daemon::{api::beacon, handle::DaemonHandle},
    node::Node,
    text::problem::{QUERY_LOG_IS_ON, details, summary},
};

/// Replaces the sentences of a report with the sentences about these problems.
pub(crate) fn set_sentences(status: &mut Status, problems: &[Problem]) {
    let sentences = |areas: &[ProblemArea]| {
        // The query log has a field of its own.
        let listed = details(problems).filter(|problem| problem.kind != ProblemKind::QueryLogOn);
        listed.filter(|problem| areas.contains(&problem.area())).map(Problem::to_string).collect()
    };
    status.health = summary(problems);
    status.unsealed = sentences(&[ProblemArea::Sealing]);
    status.stale = sentences(&[ProblemArea::Freshness]);
    status.notices = sentences(&[ProblemArea::Storage, ProblemArea::General]);
    status.doors = sentences(&[ProblemArea::Daemon]);
    if let Some(forwarding) = &mut status.forwarding {
        forwarding.troubles = sentences(&[ProblemArea::Upstreams]);
    }
    if let Some(peers) = &mut status.peers {
        peers.troubles = sentences(&[ProblemArea::Peers]);
    }
}

/// The problems in the report of a daemon of version 0.3 or older.
pub(crate) fn problems_of(status: &Status) -> Vec<Problem> {
    let mut problems = Vec::new();
    // Those versions send the severity only as these words.
    if status.health != "all is well" {
        let is_warning = status.health.starts_with("names resolve;");
        problems.push(Problem {
            kind: ProblemKind::OlderDaemon { summary: status.health.clone() },
            severity: if is_warning { Severity::Warning } else { Severity::Error },
            remedy: None,
        });
    }
    let fields = [
        (ProblemArea::Sealing, Some(&status.unsealed)),
        (ProblemArea::Freshness, Some(&status.stale)),
        (ProblemArea::General, Some(&status.notices)),
        (ProblemArea::Upstreams, status.forwarding.as_ref().map(|part| &part.troubles)),
        (ProblemArea::Peers, status.peers.as_ref().map(|part| &part.troubles)),
        (ProblemArea::Daemon, Some(&status.doors)),
    ];
    for (area, messages) in fields {
        problems.extend(messages.into_iter().flatten().map(|text| Problem::other(area, text)));
    }
    problems.extend(status.query_log.then(|| Problem::new(ProblemKind::QueryLogOn)));
    problems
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
    beacon::problems(node).iter().map(Problem::to_string).collect()
}

impl DaemonHandle {
    /// All notices about sockets, the configuration, the certificate, secondaries and the log.
    pub fn doors(&self) -> Vec<String> {
        self.listener_problems().iter().map(Problem::to_string).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sentences_of_an_older_daemon_are_kept() {
        let check = |health: &str, notices: &[&str], expect: Option<Severity>| {
            let notices = notices.iter().map(ToString::to_string).collect();
            let old = Status { health: health.to_owned(), notices, ..Status::default() };
            let (problems, mut new) = (problems_of(&old), Status::default());
            set_sentences(&mut new, &problems);
            assert_eq!(in_words(&new), in_words(&old));
            assert_eq!(problems.iter().map(|problem| problem.severity).max(), expect);
        };
        check("all is well", &[], None);
        check("names resolve; there are notices, see below", &["a", "b"], Some(Severity::Warning));
        check("the disk is full", &[], Some(Severity::Error));
    }
}
