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
use djdns_base::{key::PublicKey, time::Timestamp};
use djdns_governance::{
    Governance,
    history::Outcome,
    limits::{BASIS_POINTS, POWER_UNITS},
    operation::Register,
    turnout::Turnout,
};
use djdns_node::Node;

use super::{absences::Absences, survey::NodeSurvey};

/// The newest changes of members among which an expired one is looked for (choice: years of a club, in milliseconds).
const CHANGES_READ_MAX: usize = 256;
/// The seals among which its base is looked for (choice: the seals of some days without a connection).
const SEALS_READ_MAX: usize = 1024;

/// [`Governance::turnout`] by this node's records. A damaged log is a problem of the page, and gives none.
pub(crate) fn turnout(node: &Node, page: &Governance) -> Option<Turnout> {
    let genesis = page.page().genesis().raw();
    let records = node.records(&page.page().id()).ok()?;

    let mut expired = Vec::new();
    for record in records.on_register(&Register::Roster).take(CHANGES_READ_MAX) {
        let record = record.ok()?;
        if !matches!(record.outcome, Some(Outcome::Expired(_))) {
            continue;
        }
        let base = record.statement.as_operation()?.base;
        let base_time = if base == page.page().id() {
            Some(Timestamp(genesis.created))
        } else {
            // An operation is based on one of the last seals before it.
            let earlier = records.seals(record.arrival.height + 1).map_while(Result::ok);
            earlier.take(SEALS_READ_MAX).find(|seal| seal.id == base).map(|seal| seal.time)
        };
        expired.extend(base_time.map(|time| (record.id(), time)));
    }
    page.turnout(&expired)
}

/// `None` if no one is silent, or if the warning of absences says all.
pub(crate) fn warning(node: &Node, page: &Governance, absences: &Absences) -> Option<SilentVoters> {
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
pub(crate) fn problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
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
