//! Problems with what pages have without the user's choice: seats (N2) and special names (T2).

use djdns_api::{
    problem::{Problem, ProblemKind, Remedy},
    report::replacement::NameSource,
};
use djdns_governance::Governance;
use djdns_page::{name::Name, outside_use::RESERVED_TLDS};

use super::survey::NodeSurvey;

/// One problem for all pages that name this node, and that the user did not choose.
pub(crate) fn find_unchosen_seat_problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let node = survey.node;
    let mut pages = node.seal_only_pages();
    pages.retain(|page| node.page_role(page.page()).is_current());
    let first = pages.iter().map(Governance::page).min_by_key(|page| page.name().to_string());
    Vec::from_iter(first.map(|first| {
        Problem::new(ProblemKind::PagesOnlySealed {
            page: first.name().clone(),
            more: pages.len() - 1,
        })
        .with_remedy(Remedy::AnnouncePage { selector: node.name_selector(first) })
    }))
}

/// The special names that the root page or its links answer for. No anchor marks these names.
pub(crate) fn find_special_name_problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    // Only a daemon answers queries, and has the view.
    if survey.api.daemon.is_none() {
        return Vec::new();
    }
    let is_from_root = |name: &Name| {
        let source = survey.node.name_source(name);
        matches!(source, Some((_, NameSource::Link | NameSource::Records)))
    };
    let labels = RESERVED_TLDS.iter().filter(|label| **label != "localhost");
    let names: Vec<Name> =
        labels.filter_map(|label| Name::parse(label).ok()).filter(is_from_root).collect();
    Vec::from_iter(
        (!names.is_empty()).then(|| Problem::new(ProblemKind::SpecialNamesReplaced { names })),
    )
}
