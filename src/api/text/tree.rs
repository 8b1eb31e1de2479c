//! Describes the hierarchy of pages, followed trees, and linked pages that are missing.

use djdns_base::{
    id::Id,
    time::{Timestamp, lasted},
    util::{
        advice::{Advice, advice},
        plural::{format_count, join_displayed, singular_or_plural, size},
    },
};
use djdns_page::name::Name;

use super::{capitalize, display_domain, shell_word::quote_page_name};
use crate::{
    problem::FetchProgress,
    tree::{PageStorageState, TreeRow, TreeSummary},
};

/// What is stored of a page.
pub fn storage_label(row: &TreeRow) -> &'static str {
    match row.storage {
        PageStorageState::Whole => "whole",
        PageStorageState::Light => "light copy",
        PageStorageState::Missing if row.is_in_tree => "not yet",
        PageStorageState::Missing | PageStorageState::OtherName => "no",
        PageStorageState::Damaged => "damaged",
    }
}

/// How fresh a stored page is.
pub fn describe_freshness(row: &TreeRow, now: Timestamp) -> String {
    let Some((is_fresh, sealed_at)) = row.is_fresh.zip(row.sealed_at) else { return String::new() };
    if row.is_demonstration {
        return "demonstration".to_owned();
    }

    let state = if is_fresh { "fresh" } else { "stale" };
    format!("{state}, changed {} ago", lasted(now.since(sealed_at).as_secs()))
}

pub fn page_remark(row: &TreeRow) -> &'static str {
    match row.storage {
        PageStorageState::OtherName => "the linked page has another name",
        _ if row.is_excess => "over the tree's size",
        _ => "",
    }
}

/// For a host that has no space for some subpages of a page.
pub(crate) fn subpages_without_space(page: &Name, count: usize, first: &[Name]) -> Advice {
    let names = join_displayed(first.iter().map(display_domain), ", ");
    let more = if count > first.len() { " and more" } else { "" };

    advice!(
        "this machine has no space to keep {} of {}", format_count(count, "subpage"), display_domain(page);
        "Left out: {names}{more}\n\
         Their names may fail while their own machines are off, and `requests --approve` may skip their requests for a newer seal\n\
         To keep all of them: `djdns page follow {} --tree`",
        quote_page_name(page)
    )
}

/// One line about a followed tree.
pub fn summarize_tree(tree: &TreeSummary) -> String {
    let limit = match tree.bytes_max {
        u64::MAX => String::new(),
        bytes => format!(" of {}", size(bytes)),
    };
    let mut line = format!(
        "the tree at `{}` is followed: {} stored, {}{limit}",
        display_domain(&tree.name),
        format_count(tree.stored, "page"),
        size(tree.bytes)
    );

    if tree.missing > 0 {
        line += &format!("; {} not here yet", tree.missing);
    }
    if tree.excess > 0 {
        line +=
            &format!("; {} {} not fit", tree.excess, singular_or_plural(tree.excess, "does", "do"));
    }
    line
}

/// What a followed tree lacks, and what to do.
pub(crate) fn describe_incomplete_tree(tree: &TreeSummary) -> Advice {
    let name = quote_page_name(&tree.name);
    let summary = summarize_tree(tree);

    if tree.excess > 0 {
        advice!("{summary}"; "To allow more space: `djdns page follow {name} --tree --max-size SIZE`")
    } else if tree.missing > 0 {
        advice!("{summary}"; "They are fetched when their hosts are reached. `djdns page list --tree` shows them")
    } else {
        advice!("the followed tree at `{name}` has no page: the name is neither linked nor trusted"; "To stop following it: `djdns page follow {name} --no-tree`")
    }
}

/// Why a linked page is not here, and what to do. `progress` is `None` without peers.
pub(crate) fn explain_missing_linked_page(
    name: &Name,
    page: &Id,
    progress: Option<&FetchProgress>,
) -> Advice {
    let parent = display_domain(name.parent().unwrap_or_else(Name::root));
    let cause = match progress {
        None => "It is fetched once `djdns serve` runs with peer connections".to_owned(),
        Some(FetchProgress::NoSource { connected: 0, .. }) => {
            "No peer is connected. `djdns peers` shows how peers are found".to_owned()
        }
        Some(FetchProgress::NoSource { .. }) => format!(
            "No host of it was reached: they are off, or the page does not exist. Try again later, or ask the members of `{parent}`"
        ),
        Some(running @ FetchProgress::Running { .. }) => {
            format!("It is arriving: {running}. Try again in a moment")
        }
        Some(other) => capitalize(&other.to_string()),
    };
    advice!("the linked page {} ({}) is not here", display_domain(name), page.short(); "{cause}")
}

pub(crate) fn describe_stale_pages(count: usize) -> Advice {
    advice!("{} of your followed trees may be outdated", format_count(count, "page"); "Their names still resolve. `djdns page list --tree` shows them")
}

/// Says that a list or a file is incomplete.
pub fn describe_omitted_pages(what: &str, count: usize, top: &Name) -> String {
    format!(
        "the {what} leaves out {} that {} not stored whole. To fetch all: `djdns page follow {} --tree`",
        format_count(count, "linked page"),
        singular_or_plural(count, "is", "are"),
        quote_page_name(top)
    )
}

/// Warns that a reader will refuse some subpages in the file of a tree. `names` is not empty.
pub fn warn_of_unproved_subpages(names: &[Name]) -> String {
    /// Choice: a line.
    const NAMES_MAX: usize = 5;

    let shown: Vec<String> =
        names.iter().take(NAMES_MAX).map(|name| quote_page_name(name).to_string()).collect();
    format!(
        "readers will refuse {} of this file, and the pages below: {}{}\n\
         The stored copy does not prove the known seal in its link. It may be behind, lack that history, or have another\n\
         `djdns status` names a contradiction. `djdns page follow PAGE --history whole` fetches the history for a bundle",
        format_count(names.len(), "page"),
        shown.join(", "),
        if names.len() > NAMES_MAX { ", …" } else { "" }
    )
}
