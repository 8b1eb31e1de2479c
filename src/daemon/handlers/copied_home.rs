//! Asks whether the machine that this data directory was copied from is gone (S5).

use djdns_api::{
    copied_home::CopiedHomeStage,
    problem::{InternalProblem, Problem},
};
use djdns_governance::Governance;

use super::survey::NodeSurvey;

/// The question, or the step that is left after the answer.
pub(super) fn find_problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let Some(stage) = survey.node.copy_stage() else { return Vec::new() };

    // A key that no page knows can fork nothing.
    let key = survey.node.key();
    let knows_key =
        |page: &Governance| !page.page().is_demonstration() && page.seating().includes_node(&key);
    if stage == CopiedHomeStage::Unanswered && !survey.pages.iter().any(knows_key) {
        return Vec::new();
    }

    vec![InternalProblem::CopiedHome(stage).into()]
}
