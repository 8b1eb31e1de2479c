//! Finds the pages that do not catch up or do not seal, whatever the cause (N3, S8).
//!
//! All other problems are known causes. Without this check, a fault that has no problem of its own would read as health.
//!
//! Machines that are off raise no such problem. But a fetch that had stalled before its machine left is still reported, for up to an
//! hour or until another peer delivers, because such faults also end connections.

use std::time::Duration;

use djdns_api::problem::{InternalProblem, PeerProblem, Problem, ProblemKind, stop::PageStall};
use djdns_base::time::Timestamp;
use djdns_governance::{Governance, limits::ROUND_NO_QUORUM_TIMEOUT};
use djdns_node::Node;
use djdns_page::name::Name;
use djdns_peers::PeersService;
use djdns_sync::Stall;

use super::{quorum::SeatAvailability, survey::NodeSurvey};

/// Adds a problem for each page that has stopped, unless `problems` has the cause.
pub(crate) fn add_stalled_page_problems(survey: &NodeSurvey<'_>, problems: &mut Vec<Problem>) {
    let stalls = survey.api.peers().map_or_default(PeersService::stalled_pages);

    for page in survey.votable_pages() {
        let id = page.page().id();
        let name = page.page().name();

        for proposal in page.oversized_operations() {
            let operation = proposal.statement().id();
            problems
                .push(stop_to_problem(PageStall::TooManyBallots { page: name.clone(), operation }));
        }

        let witness_problem = survey.node.witness_problem(&id);
        let awaits_witnesses = witness_problem.is_some();
        let is_stopped_as_copy = survey.node.is_stopped_as_copy(&survey.node.lock_state(), page);
        if awaits_witnesses || is_stopped_as_copy {
            // That report would say that this machine has the turn.
            problems.retain(|problem| !is_pending_seal(problem, name));
            problems.extend(witness_problem);
        }

        let has_cause = |is_cause: fn(&ProblemKind, &Name) -> bool| {
            problems.iter().any(|problem| is_cause(&problem.kind, name))
        };
        if has_cause(explains_sync_stall) {
            continue;
        }

        // A page that does not catch up cannot seal either.
        if let Some((_, stall)) = stalls.iter().find(|(stalled, _)| *stalled == id) {
            problems.push(stop_to_problem(describe_stall(page, *stall)));
        } else if let Some(duration) = survey.node.seal_overdue_for(&id)
            && !awaits_witnesses
            && !is_stopped_as_copy
            && !has_cause(explains_seal_stall)
        {
            // The new problem includes the progress.
            problems.retain(|problem| !is_pending_seal(problem, name));
            problems.push(overdue_seal_problem(survey, page, duration));
        }
    }
}

/// Whether the members may renew a page because of its next seal. No known cause rules that out, since it is the last way out.
///
/// Machines that are never online together cannot measure a stop, so a change that has waited for a whole long timer counts too.
pub(crate) fn is_seal_overdue(node: &Node, page: &Governance) -> bool {
    // Ballots are dated by the seal clock.
    let now = node.timestamp() - node.clock_lag(page);
    let has_waited_long = |since: u64| now.since(Timestamp(since)) >= ROUND_NO_QUORUM_TIMEOUT;

    node.seal_overdue_for(&page.page().id()).is_some()
        || page.unsealed_since().is_some_and(has_waited_long)
}

/// Names the member whose node has shown what is missing. What a node without a seat shows is only its claim.
fn describe_stall(page: &Governance, Stall { peer, duration }: Stall) -> PageStall {
    let name = page.page().name().clone();
    if !page.is_named(&peer) {
        return PageStall::ChangesClaimed { page: name, node: peer, duration };
    }

    // A node may sign only for seats that were lent to it.
    let mut members = page.members_with_machine(&peer).into_iter().chain(page.seats_of(&peer));
    PageStall::NotCatchingUp { page: name, peer: members.next().unwrap_or(peer), duration }
}

fn overdue_seal_problem(survey: &NodeSurvey<'_>, page: &Governance, duration: Duration) -> Problem {
    stop_to_problem(PageStall::SealOverdue {
        page: page.page().name().clone(),
        selector: page
            .endorsed_successors()
            .is_empty()
            .then(|| survey.node.name_selector(page.page())),
        duration,
        progress: SeatAvailability::new(page, &survey.attendance).seal_progress(page),
    })
}

fn stop_to_problem(stop: PageStall) -> Problem {
    InternalProblem::Stop(Box::new(stop)).into()
}

fn is_pending_seal(problem: &Problem, name: &Name) -> bool {
    matches!(&problem.kind, ProblemKind::SealPending(progress) if progress.page == *name)
}

/// Whether a problem explains why a page does not catch up.
fn explains_sync_stall(kind: &ProblemKind, name: &Name) -> bool {
    match kind {
        ProblemKind::DiskFull
        | ProblemKind::ReadOnly
        | ProblemKind::Peers(PeerProblem::OwnKeyUsedTwice { .. }) => true,
        ProblemKind::PageNotInSync { page, .. }
        | ProblemKind::SealPostponed { page, .. }
        | ProblemKind::PageInRepair { page, .. }
        | ProblemKind::ChosenSealMissing { page, .. }
        | ProblemKind::PageForked { name: page, .. } => page == name,
        _ => false,
    }
}

/// Whether a problem explains why a page that is in sync does not seal.
fn explains_seal_stall(kind: &ProblemKind, name: &Name) -> bool {
    match kind {
        ProblemKind::SealHeldBack { page, .. } | ProblemKind::PageBehind { page, .. } => {
            page == name
        }
        ProblemKind::SealBlocked(obstacle) => obstacle.page == *name,
        _ => false,
    }
}
