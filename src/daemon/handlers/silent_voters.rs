//! Warns of members who keep their machines on, but whose votes a page lacks (G12).
//!
//! Not voting may be a member's way to say no, so `people prune` never removes her for it, and any vote takes her off the list. The
//! warning lasts only while the expired change is in this machine's history.
//!
//! If the others have less than 70 %, a removal passes only after some of these members, or of their lenders, vote. The page can then be
//! renewed. Removing a delegate strands her lenders: their votes abstain, and their seats stay on her machine, until they lend again.

use djdns_api::{
    absence::{LockRisk, SilentVoter, SilentVoters},
    limits::LOAN_NAMES_MAX,
    problem::{InternalProblem, Problem},
};
use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_governance::{
    Governance,
    limits::{BASIS_POINTS, POWER_UNITS},
    operation::Change,
    seal::SealRecord,
    statement::Statement,
    turnout::Turnout,
};
use djdns_node::Node;

use super::{absences::Absences, survey::NodeSurvey};

/// [`Governance::turnout`] by this node's log.
pub(super) fn turnout(node: &Node, page: &Governance) -> Option<Turnout> {
    page.turnout(&|operation| roster_change_base_time(node, page, operation))
}

/// `None` if the operation changes a name, or the log no longer has it.
fn roster_change_base_time(node: &Node, page: &Governance, operation: &Id) -> Option<Timestamp> {
    let page = page.page();
    let read = |id: &Id| node.store.find_in(&page.id(), id).ok().flatten();

    let statement = Statement::reopen(&read(operation)?.bytes).ok()?;
    let operation = statement.as_operation()?;
    if !matches!(operation.change, Change::SetRoster(_)) {
        return None;
    }

    if operation.base == page.id() {
        return Some(Timestamp(page.genesis().raw().created));
    }
    Some(Timestamp(SealRecord::decode(&read(&operation.base)?.bytes).ok()?.seal.time))
}

/// `None` if no one is silent, or if the warning of absences says all.
pub(super) fn warning(node: &Node, page: &Governance, absences: &Absences) -> Option<SilentVoters> {
    let Turnout { expired, since, silent, is_locked } = turnout(node, page)?;

    let are_all_away = !silent.iter().any(|key| absences.is_present(key));
    if are_all_away
        || absences.lockout_warning(page).is_some_and(|lock| lock.risk == LockRisk::Locked)
    {
        return None;
    }

    let share = |units: u128, total: u128| (units * u128::from(BASIS_POINTS) / total) as u16;
    let total = u128::from(page.page().roster().total()) * POWER_UNITS;
    let describe = |key: PublicKey| SilentVoter {
        key,
        share_bp: share(page.own_plus_borrowed_power(&key), total),
        lenders: page.lenders_to(&key).count(),
    };

    let strongest = page.strongest_participants(silent.iter().copied(), LOAN_NAMES_MAX);
    Some(SilentVoters {
        strongest: strongest.into_iter().map(describe).collect(),
        count: silent.len(),
        duration: node.timestamp().since(since),
        approved_bp: share(expired.approve, expired.total),
        needed_bp: page.page().parameters().track2_bp,
        is_locked,
    })
}

/// The warnings of the pages in which this node is a member's machine.
pub(super) fn problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let node = survey.node;
    let pages = survey.votable_pages().filter(|page| page.seating().includes_node(&node.key()));

    let mut problems = Vec::new();
    for page in pages.filter(|page| turnout(node, page).is_some()) {
        // Until this node has listened, members who seem to be away are not blamed for their votes.
        let presumed = survey.attendance.assume_no_peer_news(page);
        let attendance = presumed.as_ref().unwrap_or(&survey.attendance);
        let absences = Absences::find(page, attendance, node.timestamp());

        if let Some(voters) = warning(node, page, &absences) {
            let page = page.page().name().clone();
            problems.push(InternalProblem::SilentVoters { page, voters }.into());
        }
    }
    problems
}
