//! Lists the hierarchy of pages, and sets which trees are followed (N14).

use djdns_api::{
    control::calls::tree as calls,
    error::page::PageError,
    failure::Failure,
    limits::TREE_LINKS_MAX,
    problem::{InternalProblem, Problem},
    tree::{PageHierarchy, PageStorageState, TreeRow},
};
use djdns_base::time::Timestamp;
use djdns_node::{
    Node, follow_policy, pages_towards,
    retention::trees::{TreePlan, selection::PageSubtree},
    root_names,
};
use djdns_page::name::Name;

use super::{Api, attestations, registry::Handlers};
use crate::limits::{LEFT_OUT_SUBPAGES_NAMED, TREE_DEFAULT_BYTES};

/// One problem for each hosted page whose subpages do not all fit (U1).
pub(crate) fn left_out_subpages(node: &Node) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (page, mut first) in node.left_out_subpages() {
        let count = first.len();
        first.truncate(LEFT_OUT_SUBPAGES_NAMED);
        problems.push(InternalProblem::SubpagesLeftOut { page, count, first }.into());
    }
    problems
}

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::ListHierarchy| Ok(list_hierarchy(cx.api)));
    handlers.add(|cx, calls::FollowTree { page, bytes_max }| {
        let name = tree_name(cx.api, &page)?;
        let bytes_max = bytes_max.or(cx.node.tree_limits().get(&name).copied());
        set_tree_size_limit(cx.api, &name, Some(bytes_max.unwrap_or(TREE_DEFAULT_BYTES)))
    });
    handlers.add(|cx, calls::UnfollowTree { page }| {
        // The page of a followed name may be gone.
        let limits = cx.node.tree_limits();
        let followed = Name::parse(&page).ok().filter(|name| limits.contains_key(name));
        let name = followed.map_or_else(|| tree_name(cx.api, &page), Ok)?;
        if !limits.contains_key(&name) {
            return Err(PageError::TreeNotFollowed { name }.into());
        }
        set_tree_size_limit(cx.api, &name, None)
    });
    handlers.add(|cx, calls::ListUnservedRootNames { root, agrees }| {
        if let Some(agrees) = agrees {
            root_names::set_reverse_name_consent(cx.node, root, agrees)?;
        }
        Ok(root_names::find_unserved_entries(cx.node, root))
    });
}

/// The followed trees that would not resolve whole without a network.
pub(crate) fn find_problems(node: &Node) -> Vec<Problem> {
    let trees = node.plan_trees().trees.into_iter();
    let incomplete = trees.filter(|tree| tree.missing + tree.excess > 0 || tree.stored == 0);
    incomplete.map(|tree| InternalProblem::TreeIncomplete(tree).into()).collect()
}

/// The name of a selected page, if that name leads to the page.
fn tree_name(api: Api<'_>, selector: &str) -> Result<Name, Failure> {
    // A trusted or linked page need not have arrived.
    let fetched = api.fetch_linked_pages(selector);
    let is_expected = |name: &Name| {
        api.node.anchors().contains_key(name)
            || api.node.missing_link(name).is_some_and(|link| link.name == *name)
    };
    if let Some(name) = Name::parse(selector).ok().filter(is_expected) {
        return Ok(name);
    }
    fetched?;

    let (page, name) = follow_policy::resolve_page_selector(api.node, selector)?;
    let name = name.ok_or_else(|| PageError::Unknown { selector: selector.to_owned() })?;
    if pages_towards(&api.node.lock_state(), &name).last() != Some(&page) {
        return Err(PageError::NoTree { name }.into());
    }
    Ok(name)
}

fn set_tree_size_limit(
    api: Api<'_>,
    name: &Name,
    bytes_max: Option<u64>,
) -> Result<PageHierarchy, Failure> {
    // A lower limit removes only pages that the tree has kept.
    api.node.ensure_initial_tree_selection();
    api.node.set_tree_limit(name, bytes_max)?;

    let mut trees = api.node.select_tree_pages().trees;
    trees.retain(|tree| tree.name == *name);
    if let Some(peers) = api.peers() {
        peers.on_trees_changed();
    }
    Ok(PageHierarchy { pages: Vec::new(), trees })
}

fn list_hierarchy(api: Api<'_>) -> PageHierarchy {
    let plan = api.node.plan_trees();
    let tops = api.node.branches_at(&Name::root());

    let mut pages = Vec::new();
    let mut stack: Vec<(usize, &PageSubtree)> = tops.iter().rev().map(|top| (0, top)).collect();
    while let Some((depth, branch)) = stack.pop() {
        // Stored pages have limits of their own.
        if (pages.len() as u64) < TREE_LINKS_MAX || api.node.has_log(&branch.link.page) {
            pages.push(build_tree_row(api, branch, depth, &plan));
        }
        stack.extend(branch.children.iter().rev().map(|child| (depth + 1, child)));
    }
    PageHierarchy { pages, trees: plan.trees }
}

fn build_tree_row(api: Api<'_>, branch: &PageSubtree, depth: usize, plan: &TreePlan) -> TreeRow {
    let node = api.node;
    let id = branch.link.page;
    let mut row = TreeRow {
        name: branch.link.name.clone(),
        page: id,
        depth,
        storage: node.linked_page_storage(&branch.link),
        bytes: None,
        is_fresh: None,
        sealed_at: None,
        is_demonstration: false,
        is_in_tree: plan.kept.contains(&id),
        is_excess: plan.excess.contains_key(&id),
    };

    match row.storage {
        PageStorageState::Whole if let Some(page) = node.page(&id) => {
            row.bytes = Some(branch.size.bytes);
            row.is_fresh =
                Some(attestations::find_stale_reason(api, &page, &node.picture(&page)).is_none());
            row.sealed_at = Some(Timestamp(page.page().head().time));
            row.is_demonstration = page.page().is_demonstration();
        }
        PageStorageState::Light if let Some(copy) = node.light_copy(&id) => {
            row.is_fresh = Some(copy.staleness(node.timestamp()).is_none());
            row.sealed_at = Some(Timestamp(copy.seal.newest.time));
        }
        _ => {}
    }
    row
}
