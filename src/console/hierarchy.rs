//! The pages that links lead to, as a hierarchy with what is stored and how fresh it is.

use std::collections::BTreeSet;

use djdns_api::{
    text::{display_domain, tree},
    tree::{PageHierarchy, PageStorageState, TreeRow},
};
use djdns_base::{id::Id, time::Timestamp, util::plural::size};
use maud::{Html, html};

use super::{
    markup::{build_url, format_number, render_untrusted_text},
    message::render_text,
    ui,
    ui::equivalent_command,
};

/// The most pages that are listed (choice: a readable number).
const ROWS_SHOWN: usize = 200;

/// The pages whose names contain `find`, without the ids that are listed `elsewhere`. Empty unless a real page links to another page.
pub(super) fn find_matching_rows<'h>(
    hierarchy: &'h PageHierarchy,
    find: &str,
    elsewhere: &BTreeSet<Id>,
) -> Vec<&'h TreeRow> {
    let mut rows: Vec<&TreeRow> =
        hierarchy.pages.iter().filter(|row| !row.is_demonstration).collect();
    if hierarchy.trees.is_empty() && rows.iter().all(|row| row.depth == 0) {
        return Vec::new();
    }

    rows.retain(|row| row.name.to_string().contains(find));
    rows.retain(|row| !elsewhere.contains(&row.page));
    rows
}

/// A card with these [`find_matching_rows`] of the hierarchy. Empty without rows.
pub(super) fn render_hierarchy_card(
    hierarchy: &PageHierarchy,
    rows: &[&TreeRow],
    now: Timestamp,
) -> Html {
    if rows.is_empty() {
        return html! {};
    }

    let body = html! {
        @for followed in &hierarchy.trees { (render_text(&tree::summarize_tree(followed))) }
        (render_nested_lists(&rows[..rows.len().min(ROWS_SHOWN)], now))
        @if rows.len() > ROWS_SHOWN { p .dim { "The first " (ROWS_SHOWN) " of " (format_number(rows.len())) ". Search for the other pages." } }
        (equivalent_command(&["page", "list", "--tree"]))
    };
    ui::card("Linked pages", html! {}, body)
}

/// Nested lists. In `rows`, each page is followed by the pages below it.
fn render_nested_lists(mut rows: &[&TreeRow], now: Timestamp) -> Html {
    let mut items = Vec::new();
    while let Some((top, rest)) = rows.split_first() {
        let count = rest
            .iter()
            .take_while(|row| row.depth > top.depth && row.name.is_at_or_below(&top.name))
            .count();
        let (below, later) = rest.split_at(count);
        items.push(
            html! { li { (render_page_entry(top, now)) @if !below.is_empty() { (render_nested_lists(below, now)) } } },
        );
        rows = later;
    }

    html! { ul .hierarchy { @for item in items { (item) } } }
}

fn render_page_entry(row: &TreeRow, now: Timestamp) -> Html {
    let name =
        if row.name.is_root() { "The root page".to_owned() } else { display_domain(&row.name) };
    let mut details = vec![
        format!("stored: {}", tree::storage_label(row)),
        row.bytes.map_or_default(size),
        tree::describe_freshness(row, now),
        tree::page_remark(row).to_owned(),
    ];
    details.retain(|detail| !detail.is_empty());

    html! {
        div .row-title {
            @if row.storage == PageStorageState::Whole { a href=(build_url("page", &[("id", &row.page.to_string())])) { (render_untrusted_text(&name)) } }
            @else { (render_untrusted_text(&name)) }
        }
        div .row-details { (render_untrusted_text(&details.join(" · "))) }
    }
}
