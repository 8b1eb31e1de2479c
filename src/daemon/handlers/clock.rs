//! Finds an unconfirmed clock, and seals that are dated ahead (S6).

use std::time::Duration;

use super::{quorum::Seats, survey::Survey};
use crate::{
    api::problem::{Problem, ProblemKind, Remedy},
    governance::{Governance, sealing::is_far_ahead},
    time::Timestamp,
};

pub(super) fn problems(survey: &Survey<'_>) -> Vec<Problem> {
    let ahead = survey.own.iter().filter_map(|page| after_clock(survey, page));
    let far_ahead = survey.voting().filter_map(|page| far_ahead(survey, page));
    unconfirmed(survey).into_iter().chain(ahead).chain(far_ahead).collect()
}

/// This node dates the seals of a page earlier than its clock says.
fn unconfirmed(survey: &Survey<'_>) -> Option<Problem> {
    let node = survey.node;
    let hosted = survey.own.iter().filter(|page| page.is_named(&node.key()));
    let lag = hosted.map(|page| node.clock_lag(page)).max().filter(|lag| !lag.is_zero())?;
    let kind = ProblemKind::ClockUnconfirmed { now: node.timestamp(), jump: lag };
    Some(Problem::new(kind).with(Remedy::ConfirmClock))
}

/// The newest seal of a page is dated ahead, this node seals the page alone, and no peer has reported the same.
/// Then either the date or this machine's clock may be wrong.
fn after_clock(survey: &Survey<'_>, page: &Governance) -> Option<Problem> {
    let (now, id) = (survey.node.now(), page.page().id());
    page.check_clock(now).err()?;
    let seats = Seats::of(page, &survey.attendance);
    if seats.own < seats.quorum
        || survey.api.peers().is_some_and(|peers| peers.postponed(&id).is_some())
    {
        return None;
    }
    let (page, sealed) = (page.page().name().clone(), Timestamp(page.page().head().time));
    Some(Problem::new(ProblemKind::SealAfterClock { page, sealed, now: Timestamp(now) }))
}

/// The newest seal of a page, here or on a peer, is dated far ahead.
fn far_ahead(survey: &Survey<'_>, page: &Governance) -> Option<Problem> {
    let (node, page) = (survey.node, page.page());
    let held_back = survey.api.peers().and_then(|peers| peers.postponed(&page.id()));
    let (time, now) = (held_back.map_or(page.head().time, |seal| seal.time), node.now());
    is_far_ahead(time, now).then(|| {
        let (selector, ahead) = (node.name_selector(page), Duration::from_secs(time - now));
        Problem::new(ProblemKind::SealFarAhead { page: page.name().clone(), ahead })
            .with(Remedy::RenewPage { selector, without: Vec::new() })
    })
}
