//! The lines of `djdns status` about what pages have without the user's choice: seats (N2) and special names (T2).

use super::Api;
use crate::{
    control::{replacement::NameSource, shell_word::typed},
    governance::Governance,
    node::{Node, retention::choice::Choice},
    page::{name::Name, outside_use::RESERVED},
    plural::counted,
};

/// Whether the votes, petitions and seals of a page concern this machine's user.
pub(super) fn concerns_user(node: &Node, page: &Governance) -> bool {
    node.retention().choice(&page.page().id()) == Choice::User || node.retention().is_hosted(page)
}

/// One line about all pages that name this node, and that the user did not choose.
pub(super) fn only_sealed(node: &Node) -> Option<String> {
    let mut pages = node.retention().only_sealed();
    pages.retain(|page| node.name_sources().successor(page.page()).is_none());
    let first = pages.iter().map(Governance::page).min_by_key(|page| page.name().to_string())?;
    let (name, selector) = (first.name(), node.name_sources().selector(first));
    let command = format!("`djdns page follow {} --announce`", typed(&selector));
    Some(match pages.len() - 1 {
        0 => format!("{name} names this node, which only seals it. To host it: {command}"),
        more => format!(
            "{name} and {} name this node, which only seals them. To host a page: {command}",
            counted(more, "more page")
        ),
    })
}

/// A notice about special names that the root page or its links answer for. No anchor marks these names.
pub(super) fn special_names(api: Api<'_>) -> Option<String> {
    // Only a daemon answers queries, and has the view.
    api.daemon?;
    let is_from_root = |name: &Name| {
        let source = api.node.name_sources().name_source(name);
        matches!(source, Some((_, NameSource::Link | NameSource::Records)))
    };
    let labels = RESERVED.iter().filter(|label| **label != "localhost");
    let names = labels.filter_map(|label| Name::parse(label).ok()).filter(is_from_root);
    let names: Vec<String> = names.map(|name| name.to_string()).collect();
    (!names.is_empty()).then(|| {
        format!(
            "the root page replaces special names of local networks, at and below {}\n\
             `djdns explain NAME` shows which page answers for a name",
            names.join(", ")
        )
    })
}
