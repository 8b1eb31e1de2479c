//! Asks whether the machine that this data directory was copied from is gone (S5).

use djdns_api::{
    copied_home::{CopiedHomeStage, CopyQuestion},
    news::{ClubNews, NewsItem, NewsKind},
    problem::{InternalProblem, Problem},
};
use djdns_base::id::Id;
use djdns_governance::Governance;
use djdns_node::Node;

use super::survey::NodeSurvey;

/// The question, or the step that is left after the answer.
pub(crate) fn find_problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let Some(stage) = survey.node.copy_stage() else { return Vec::new() };

    // A key that no page knows can fork nothing.
    let key = survey.node.key();
    let knows_key =
        |page: &Governance| !page.page().is_demonstration() && page.seating().includes_node(&key);
    if stage == CopiedHomeStage::Unanswered && !survey.pages.iter().any(knows_key) {
        return Vec::new();
    }

    let stopped = find_stopped_pages(survey.node);
    let stopped_pages = stopped.iter().map(|page| page.page().name().clone()).collect();
    vec![InternalProblem::CopiedHome(CopyQuestion { stage, stopped_pages }).into()]
}

/// The question, for each page that waits for its answer.
pub(crate) fn collect_news(node: &Node) -> Vec<ClubNews> {
    let is_unanswered = node.copy_stage() == Some(CopiedHomeStage::Unanswered);
    let Some(copy) = node.copy_id().filter(|_| is_unanswered) else { return Vec::new() };

    let mut news = Vec::new();
    for page in find_stopped_pages(node) {
        // The list of sent notices is copied too, so a copy of a copy needs another id.
        let id = Id::hash(&[copy.as_bytes(), page.page().id().as_bytes()]);
        news.push(ClubNews::new(&page, vec![NewsItem { id, kind: NewsKind::CopiedHome }]));
    }
    news
}

fn find_stopped_pages(node: &Node) -> Vec<Governance> {
    let mut pages = node.pages();
    let state = node.lock_state();
    pages.retain(|page| node.is_stopped_as_copy(&state, page));
    pages
}
