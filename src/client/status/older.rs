//! Reads the reports of a daemon of version 0.3 or older, which sends sentences in place of problems.

use crate::{
    api::{
        page::{PageDamage, PageRow},
        peers::{NetworkState, PeerSummary},
        problem::{Problem, ProblemArea, ProblemKind, Severity},
        report::{
            Anchor, Status,
            peers::Neighbourhood,
            running::{Forwarding, Mirror},
        },
        status::{NodeStatus, Upstreams},
    },
    client::{Result, report_fields as field},
    dns::transfer::secondary::{SecondaryFault, SecondaryProblem, SecondaryState},
    limits::TOO_LARGE,
    time::Timestamp,
};

pub(crate) fn read(status: Status) -> Result<NodeStatus> {
    let anchor = |one: &Anchor| Ok((field::name(&one.name)?, field::id(&one.page_id)?));
    Ok(NodeStatus {
        problems: problems(&status),
        version: status.version,
        daemon: status.daemon,
        data_dir: status.data_dir,
        dns: field::addresses(&status.dns),
        encrypted: status.encrypted,
        http: status.http.and_then(|address| address.parse().ok()),
        secondaries: status.mirrors.map(|all| all.into_iter().map(secondary).collect()),
        upstreams: status.forwarding.map(upstreams),
        peers: status.peers.map(peers),
        resolves: status.resolves,
        pages: status.pages,
        entries: status.entries,
        open_operations: status.open_operations,
        anchors: status.anchors.iter().map(anchor).collect::<Result<_>>()?,
        is_demonstration: status.demonstration,
        waiting: Vec::new(),
        older_waiting: status.waiting,
        waiting_more: status.waiting_more,
        petitions: status.petitions,
    })
}

/// Recognises a page that is too large, for which those versions have a fixed word.
pub(crate) fn page_row(mut row: PageRow) -> PageRow {
    if row.condition.damage.is_none() && row.summary.damaged.as_deref() == Some(TOO_LARGE) {
        row.condition.damage = Some(PageDamage::TooLarge);
    }
    row
}

fn secondary(Mirror { address, pages, troubles }: Mirror) -> SecondaryState {
    let problem = |sentence| SecondaryProblem {
        address: address.clone(),
        fault: SecondaryFault::Foreign { sentence },
        since: None,
        now: Timestamp::default(),
    };
    SecondaryState { problems: troubles.into_iter().map(problem).collect(), address, pages }
}

fn upstreams(Forwarding { from, upstreams, usual, rules, left_out, .. }: Forwarding) -> Upstreams {
    Upstreams {
        from,
        all: upstreams,
        defaults: usual,
        rules,
        left_out: Vec::new(),
        older_left_out: left_out,
    }
}

fn peers(older: Neighbourhood) -> PeerSummary {
    let Neighbourhood { connected, pages, pages_in_step, .. } = older;
    let network =
        NetworkState { listening: field::addresses(&older.listening), ..NetworkState::default() };
    PeerSummary { network, connected, pages, pages_in_step, older: Some(older) }
}

fn problems(status: &Status) -> Vec<Problem> {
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
        let kinds = messages
            .into_iter()
            .flatten()
            .cloned()
            .map(|message| ProblemKind::Foreign { area, message });
        let is_down = status.forwarding.as_ref().is_some_and(|part| !part.works);
        let severity = if area == ProblemArea::Upstreams && is_down {
            Severity::Error
        } else {
            Severity::Warning
        };
        problems.extend(kinds.map(|kind| Problem { kind, severity, remedy: None }));
    }
    problems.extend(status.query_log.then(|| Problem::new(ProblemKind::QueryLogOn)));
    problems
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::compat::status::{in_words, report};

    #[test]
    fn the_sentences_of_an_older_daemon_are_kept() {
        let check = |health: &str, notices: &[&str], expect: Option<Severity>| {
            let notices = notices.iter().map(ToString::to_string).collect();
            let old = Status { health: health.to_owned(), notices, ..Status::default() };
            let status = read(old.clone()).unwrap();
            assert_eq!(status.problems.iter().map(|problem| problem.severity).max(), expect);
            assert_eq!(in_words(&report(status)), in_words(&old));
        };
        check("all is well", &[], None);
        check("names resolve; there are notices, see below", &["a", "b"], Some(Severity::Warning));
        check("the disk is full", &[], Some(Severity::Error));
    }
}
