//! `djdns page list --tree`, and `djdns page follow` with `--tree` or `--no-tree`.

use djdns_api::{
    text::{display_domain, steps, tree},
    tree::{PageStorageState, TreeRow, TreeSummary},
};
use djdns_base::{
    time::Timestamp,
    util::{
        message::{message, step},
        plural::size,
    },
};
use djdns_client::Result;
use djdns_os::clock;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{
    context::CommandContext,
    output,
    output::TextColor,
    table::{TextTable, number_cell, text_cell},
};

#[derive(Serialize, JsonSchema)]
pub(crate) struct HierarchyJson {
    pages: Vec<TreePageJson>,
    trees: Vec<TreeJson>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct FollowedTreesJson {
    trees: Vec<TreeJson>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct TreePageJson {
    name: String,
    page_id: String,
    depth: usize,
    stored: PageStorageState,
    bytes: Option<u64>,
    fresh: Option<bool>,
    sealed_at: Option<Timestamp>,
    demonstration: bool,
    in_tree: bool,
    over_size: bool,
}

/// A page that is followed with all pages below it. The last three fields count pages.
#[derive(Serialize, JsonSchema)]
pub(crate) struct TreeJson {
    name: String,
    bytes: u64,
    bytes_max: Option<u64>,
    stored: usize,
    missing: usize,
    over_size: usize,
}

pub(super) fn list(context: &mut CommandContext) -> Result<()> {
    let hierarchy = context.fetch_page_hierarchy()?;
    if context.json {
        let pages = hierarchy.pages.iter().map(page_to_json).collect();
        return output::print_json(&HierarchyJson {
            pages,
            trees: trees_to_json(&hierarchy.trees),
        });
    }

    let now = Timestamp(clock::now());
    let mut table = TextTable::new(["NAME", "PAGE", "STORED", "SIZE", "STATE", "REMARKS"]);
    for row in &hierarchy.pages {
        table.add_row([
            text_cell(display_domain(&row.name))
                .indented(2 * row.depth)
                .with_color(TextColor::Bold),
            text_cell(row.page.short()),
            text_cell(tree::storage_label(row)),
            number_cell(row.bytes.map_or_default(size)),
            text_cell(tree::describe_freshness(row, now)),
            text_cell(tree::page_remark(row)).with_color(TextColor::Notice),
        ]);
    }
    if !context.details {
        table.remove_column("PAGE");
    }

    let text = table.render(context.style) + &render_tree_summaries(&hierarchy.trees);
    context.print_paged(&text)
}

pub(super) fn follow(
    context: &mut CommandContext,
    page: &str,
    max_size: Option<u64>,
) -> Result<()> {
    let trees = context.follow_tree(page, max_size)?.trees;
    if !context.daemon_runs()? {
        context.warn(
            message!("the daemon is not running, so no page is fetched yet")
                .step(steps::start_daemon()),
        );
    }
    if context.json {
        return output::print_json(&FollowedTreesJson { trees: trees_to_json(&trees) });
    }

    output::print(&render_tree_summaries(&trees))?;
    context.show_note(
        message!("the daemon fetches all pages below it, also later pages")
            .step(step!(["djdns page list --tree"] " shows them"))
            .joined(". "),
    );
    Ok(())
}

pub(super) fn unfollow(context: &mut CommandContext, page: &str) -> Result<()> {
    let trees = context.unfollow_tree(page)?.trees;
    if context.json {
        return output::print_json(&FollowedTreesJson { trees: trees_to_json(&trees) });
    }

    output::print(
        "the tree is no longer followed. Its pages stay as queried pages, unless the disk is nearly full\n",
    )
}

fn render_tree_summaries(trees: &[TreeSummary]) -> String {
    trees.iter().map(|followed_tree| tree::summarize_tree(followed_tree) + "\n").collect()
}

fn page_to_json(row: &TreeRow) -> TreePageJson {
    TreePageJson {
        name: row.name.to_string(),
        page_id: row.page.to_string(),
        depth: row.depth,
        stored: row.storage,
        bytes: row.bytes,
        fresh: row.is_fresh,
        sealed_at: row.sealed_at,
        demonstration: row.is_demonstration,
        in_tree: row.is_in_tree,
        over_size: row.is_excess,
    }
}

fn trees_to_json(trees: &[TreeSummary]) -> Vec<TreeJson> {
    let one = |tree: &TreeSummary| TreeJson {
        name: tree.name.to_string(),
        bytes: tree.bytes,
        bytes_max: Some(tree.bytes_max).filter(|bytes| *bytes != u64::MAX),
        stored: tree.stored,
        missing: tree.missing,
        over_size: tree.excess,
    };
    trees.iter().map(one).collect()
}
