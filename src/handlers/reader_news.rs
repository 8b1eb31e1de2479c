//! Tells readers of the successors of their trusted pages, and members of a parent that has not followed (G17).

use djdns_api::{
    links::ParentPage,
    problem::{InternalProblem, Problem},
    reader_news::{OutdatedLink, SuccessorNews, SuccessorSupport},
};
use djdns_base::key::PublicKey;
use djdns_governance::{Governance, successors::EndorsedPage};
use djdns_node::Node;

use super::{
    Api, light_successors, link_checks::proposed_link, petitions,
    successor_summary::summarize_full_page, survey::NodeSurvey,
};

/// The news for a reader with these keys. A member of the old page gets a card in its place.
pub(crate) fn list_successor_news(api: Api<'_>, keys: &[PublicKey]) -> Vec<SuccessorNews> {
    let node = api.node;
    let anchors = node.anchors();
    let mut all = Vec::new();

    for old in node.pages_with_successors() {
        let page = old.page();
        let is_member = keys.iter().any(|key| page.roster().power(key).is_some());
        let is_anchored = anchors.get(page.name()) == Some(&page.id());
        if is_member || !is_anchored || !node.page_role(page).is_current() {
            continue;
        }

        let is_declined = |endorsed: &EndorsedPage| {
            node.is_successor_declined(page, &endorsed.page, endorsed.power)
        };
        let hearing = node.member_activity(&old);
        let is_news = |successor: &EndorsedPage| {
            hearing.classify_support(successor.page, successor.power) != SuccessorSupport::Few
                && !is_declined(successor)
        };
        if old.endorsed_successors().iter().any(is_news) {
            all.push(summarize_full_page(node, &old));
        }
    }

    all.extend(
        node.anchored_light_copies()
            .iter()
            .filter_map(|id| light_successors::build_reader_news(node, id)),
    );
    all
}

/// The trusted pages with a successor, and the parents that still link a page which the user has left.
pub(crate) fn find_problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let node = survey.node;
    let replaced = node.pages_with_successors();
    if let Some(peers) = survey.api.peers() {
        peers.refresh_endorsements();
        for old in &replaced {
            peers.refresh_last_seen(old.page().id());
        }
    }

    let news = list_successor_news(survey.api, &[]);
    let news = news.into_iter().map(|news| InternalProblem::ReaderNews(Box::new(news)));
    let links = replaced.iter().filter_map(|old| find_outdated_parent_link(node, old));
    news.chain(links.map(InternalProblem::OutdatedLink)).map(Problem::from).collect()
}

/// Only the hosts of the successor are told, because its readers cannot ask for the link.
fn find_outdated_parent_link(node: &Node, old: &Governance) -> Option<OutdatedLink> {
    let page = old.page();
    let new = node.page(&node.chosen_successor(page)?)?;
    let successor = new.page().id();
    if new.page().name() != page.name() || !node.is_hosted(&new) {
        return None;
    }

    let ParentPage::Stored { page: parent, linked } = node.trusted_or_reported_parent(page) else {
        return None;
    };
    if linked != Some(page.id()) {
        return None;
    }

    let is_proposed = node.page(&parent).is_some_and(|parent| {
        let mut links = parent.proposals().filter_map(|proposal| proposed_link(&parent, proposal));
        links.any(|link| link.page == successor)
    });
    let is_requested = || {
        let own = petitions::list_own(node, node.timestamp()).map(|list| list.petitions);
        own.unwrap_or_default()
            .iter()
            .any(|petition| petition.link == Some(successor) && petition.is_undecided())
    };
    Some(OutdatedLink { name: page.name().clone(), is_asked: is_proposed || is_requested() })
}
