//! Warns of participants who are away for long, before a page can no longer change its participants (G12, S2).

use std::cmp::Reverse;

use super::{quorum::Attendance, survey::Survey};
use crate::{
    api::problem::{Problem, ProblemKind, Remedy},
    governance::{Governance, seal::quorum},
    util::sort::Order as _,
};

pub(super) fn problems(survey: &Survey<'_>) -> Vec<Problem> {
    survey.voting().filter_map(|page| problem(page, &survey.attendance)).collect()
}

/// The participants whose nodes were not seen for a week, if the page is at risk and this node has a part in it.
fn problem(page: &Governance, attendance: &Attendance) -> Option<Problem> {
    let roster = page.page().roster();
    let (mut lost, mut left, mut strongest, mut takes_part) = (Vec::new(), 0, 0, false);
    for (key, power) in roster.iter() {
        let node = page.speaker(key).map(|speaker| speaker.node);
        takes_part |= node.is_some_and(|node| attendance.is_own(&node));
        match node.and_then(|node| attendance.lost_for(page, &node)) {
            Some(silence) => lost.push((*key, silence)),
            None => {
                left += u64::from(power);
                strongest = strongest.max(u64::from(power));
            }
        }
    }
    let needed = quorum(page.page().parameters().track2_bp, roster.total());
    if !takes_part || lost.is_empty() || left - strongest >= needed {
        return None;
    }
    // The longest absence comes first.
    lost.order_by_key(|(_, absence)| Reverse(*absence));
    let (page, is_stuck) = (page.page().name().clone(), left < needed);
    let remedy = if is_stuck {
        let without = lost.iter().map(|(key, _)| *key).collect();
        Remedy::RenewPage { selector: page.to_string(), without }
    } else {
        Remedy::RemoveParticipant { page: page.clone(), key: lost[0].0 }
    };
    Some(Problem::new(ProblemKind::ParticipantsAway { page, away: lost, is_stuck }).with(remedy))
}
