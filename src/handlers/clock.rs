//! Finds an unconfirmed clock, and seals that are dated ahead (S6).

use std::time::Duration;

use djdns_api::problem::{Problem, ProblemKind, Remedy};
use djdns_base::time::Timestamp;
use djdns_governance::{Governance, sealing::is_far_ahead};
use djdns_peers::PeersService;

use super::{quorum::SeatAvailability, survey::NodeSurvey};

pub(crate) fn find_problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let ahead = survey.own.iter().filter_map(|page| check_own_seal_ahead(survey, page));
    let mut far_ahead = Vec::from_iter(
        survey.votable_pages().filter_map(|page| check_seal_far_ahead(survey, page)),
    );

    // A clock that is behind is one problem, however many pages show it.
    let mut is_reported = false;
    far_ahead.retain(|problem| {
        !matches!(problem.kind, ProblemKind::ClockDiffers { .. })
            || !std::mem::replace(&mut is_reported, true)
    });

    check_unconfirmed_clock(survey).into_iter().chain(ahead).chain(far_ahead).collect()
}

/// This node dates the seals of a page earlier than its clock says.
fn check_unconfirmed_clock(survey: &NodeSurvey<'_>) -> Option<Problem> {
    let node = survey.node;
    let hosted = survey.own.iter().filter(|page| page.is_named(&node.key()));
    let lag = hosted.map(|page| node.clock_lag(page)).max().filter(|lag| !lag.is_zero())?;
    let kind = ProblemKind::ClockUnconfirmed { now: node.timestamp(), jump: lag };
    Some(Problem::new(kind))
}

/// The newest seal of a page is dated ahead, this node seals the page alone, and no peer has reported the same.
/// Then either the date or this machine's clock may be wrong.
fn check_own_seal_ahead(survey: &NodeSurvey<'_>, page: &Governance) -> Option<Problem> {
    let now = survey.node.now();
    let id = page.page().id();
    page.check_clock(now).err()?;
    let seats = SeatAvailability::new(page, &survey.attendance);
    if seats.own < seats.quorum
        || survey.api.peers().is_some_and(|peers| peers.postponed(&id).is_some())
    {
        return None;
    }
    let sealed = Timestamp(page.page().head().time);
    let page = page.page().name().clone();
    Some(Problem::new(ProblemKind::SealAfterClock { page, sealed, now: Timestamp(now) }))
}

/// The newest seal of a page, here or on a peer, is dated far ahead, or this machine's clock is far behind.
fn check_seal_far_ahead(survey: &NodeSurvey<'_>, governance: &Governance) -> Option<Problem> {
    let node = survey.node;
    let page = governance.page();
    let held_back = survey.api.peers().and_then(|peers| peers.postponed(&page.id()));
    let time = held_back.map_or(page.head().time, |seal| seal.time.0);
    let now = node.now();
    if !is_far_ahead(time, now) {
        return None;
    }
    let ahead = Duration::from_secs(time - now);

    // Unless peers show which time is wrong, believe the other nodes: each has checked the date by its own clock (S4).
    let is_clock_behind = survey.api.peers().and_then(PeersService::is_clock_far_behind);
    if is_clock_behind.unwrap_or_else(|| has_several_signers(governance)) {
        let is_reported =
            |problem: &Problem| matches!(problem.kind, ProblemKind::ClockDiffers { .. });
        let problem = Problem::new(ProblemKind::ClockDiffers { by: ahead, is_behind: true });
        return (!survey.peer_problems.iter().any(is_reported)).then_some(problem);
    }

    let remedy = Remedy::RenewPage { selector: node.name_selector(page), without: Vec::new() };
    Some(
        Problem::new(ProblemKind::SealFarAhead { page: page.name().clone(), ahead })
            .with_remedy(remedy),
    )
}

/// Whether no single node can seal a page.
fn has_several_signers(page: &Governance) -> bool {
    let electorate = page.electorate();
    electorate.power.values().all(|power| *power < electorate.quorum)
}
