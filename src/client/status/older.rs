//! The status of an older daemon, from the report that all versions send.

use crate::{
    api::{
        peers::PeerSummary,
        problem::{InternalRemedy, Problem, ProblemArea, ProblemKind, Severity},
        report::{Anchor, Status},
        status::NodeStatus,
    },
    client::{Result, report_fields as field},
};

/// The main facts of a report. The daemon's problems stay sentences.
pub(crate) fn convert_old_status(status: &Status) -> Result<NodeStatus> {
    let anchor =
        |anchor: &Anchor| Ok((field::parse_name(&anchor.name)?, field::parse_id(&anchor.page_id)?));
    let peers = status.peers.as_ref().map(|peers| peers.connected);

    Ok(NodeStatus {
        problems: convert_problems(status),
        version: status.version.clone(),
        daemon: status.daemon,
        data_dir: status.data_dir.clone(),
        dns: field::parse_addresses(&status.dns),
        http: status.http.as_ref().and_then(|address| address.parse().ok()),
        peers: peers.map(|connected| PeerSummary { connected, ..PeerSummary::default() }),
        resolves: status.resolves,
        pages: status.pages,
        open_operations: status.open_operations,
        anchors: status.anchors.iter().map(anchor).collect::<Result<_>>()?,
        is_demonstration: status.demonstration,
        ..NodeStatus::default()
    })
}

/// The problem that the daemon is older. It is an error if the daemon fails to resolve some names.
pub(crate) fn outdated_daemon_problem(status: &Status) -> Problem {
    let forwards = status.forwarding.as_ref().is_none_or(|forwarding| forwarding.works);
    let severity = if status.resolves && forwards { Severity::Warning } else { Severity::Error };

    let kind = ProblemKind::OlderDaemon { summary: status.health.clone() };
    Problem { severity, ..Problem::new(kind) }.with_remedy(InternalRemedy::RestartDaemon)
}

fn convert_problems(status: &Status) -> Vec<Problem> {
    let fields = [
        (ProblemArea::Sealing, Some(&status.unsealed)),
        (ProblemArea::Freshness, Some(&status.stale)),
        (ProblemArea::General, Some(&status.notices)),
        (ProblemArea::Upstreams, status.forwarding.as_ref().map(|part| &part.troubles)),
        (ProblemArea::Peers, status.peers.as_ref().map(|part| &part.troubles)),
        (ProblemArea::Daemon, Some(&status.doors)),
    ];

    let mut problems = vec![outdated_daemon_problem(status)];
    for (area, messages) in fields {
        for message in messages.into_iter().flatten().cloned() {
            problems.push(Problem::new(ProblemKind::Foreign { area, message }));
        }
    }
    if status.query_log {
        problems.push(Problem::new(ProblemKind::QueryLogOn));
    }

    problems.sort_by_key(Problem::area);
    problems
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::problem::summarize_health;

    #[test]
    fn the_sentences_of_an_older_daemon_are_kept() {
        let check = |resolves: bool, expect: &str| {
            let notices = vec!["a notice".to_owned()];
            let old =
                Status { health: "its health".into(), notices, resolves, ..Status::default() };

            let problems = convert_old_status(&old).unwrap().problems;
            assert_eq!(summarize_health(&problems), expect);
            assert!(problems[0].to_string().contains("reports: its health"));
            assert!(problems[0].to_string().ends_with("`djdns serve --restart`"));
            assert_eq!(problems[1].to_string(), "a notice");
        };
        check(true, "names resolve; the daemon runs an older version of djdns, see below");
        check(false, "the daemon runs an older version of djdns, see below");
    }
}
