//! Reports the open operations that admit participants or end the founding of a page (G14).

use djdns_api::{
    admissions::{DelayedAdmissions, OpenAddition, OpenAdmissions},
    limits::REVIEW_PEOPLE_MAX,
    problem::{InternalProblem, Problem},
};
use djdns_governance::{
    Governance, Proposal, State,
    ballot::Choice,
    limits::ROSTER_CHAIN_MAX,
    operation::{Change, RosterChange, SetRoster},
};

use super::survey::NodeSurvey;

/// The open additions and the founder's handover.
pub(crate) fn list_open_admissions(page: &Governance) -> OpenAdmissions {
    let is_open =
        |proposal: &&Proposal| matches!(page.state(proposal), State::Open | State::Passed);
    let of_roster =
        |proposal: &&Proposal| matches!(proposal.operation().change, Change::SetRoster(_));
    let open = || page.proposals().filter(of_roster).filter(is_open);
    let handover = open().find(|proposal| page.is_founder_handover(proposal));
    let additions = open()
        .filter(|proposal| page.has_founders_approval(proposal))
        .filter_map(as_member_addition);
    OpenAdmissions {
        additions: additions.take(ROSTER_CHAIN_MAX).collect(),
        handover: handover.map(|proposal| proposal.statement().id()),
        handover_voters: handover
            .iter()
            .flat_map(|proposal| proposal.cast())
            .map(|(voter, _)| voter.raw())
            .collect(),
    }
}

/// A problem for each page whose next addition waits for the nodes of earlier newcomers.
pub(crate) fn find_problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let mut problems = Vec::new();

    for page in survey.votable_pages().filter(|page| page.holds_back_addition()) {
        let mut newcomers = page.newcomers_without_node().copied();
        let held = DelayedAdmissions {
            page: page.page().name().clone(),
            selector: survey.node.name_selector(page.page()),
            newcomers: newcomers.by_ref().take(REVIEW_PEOPLE_MAX).collect(),
            more: newcomers.count(),
        };
        problems.push(Problem::from(InternalProblem::AdmissionsHeld(held)));
    }

    problems
}

fn as_member_addition(proposal: &Proposal) -> Option<OpenAddition> {
    let Change::SetRoster(SetRoster { change: RosterChange::Add(new), .. }) =
        &proposal.operation().change
    else {
        return None;
    };
    let approvals = proposal.cast().filter(|(_, cast)| cast.choice == Choice::Approve);
    // A request to join is for power 1. Any other power needs a vote that shows it.
    (new.power == 1).then(|| OpenAddition {
        operation: proposal.statement().id(),
        key: new.key,
        approved_by: approvals.map(|(voter, _)| voter.raw()).collect(),
    })
}
