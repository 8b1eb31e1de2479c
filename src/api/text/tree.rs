//! Describes the hierarchy of pages, followed trees, and linked pages that are missing.

use djdns_base::{
    id::Id,
    time::{Timestamp, lasted},
    util::{
        message::{Message, Step, message, step},
        plural::{format_count, join_displayed, singular_or_plural, size},
    },
};
use djdns_page::name::Name;

use super::{capitalize, display_domain, shell_word::quote_page_name};
use crate::{
    problem::{
        FetchProgress,
        steps::{RemedyPlace, RemedyStep},
    },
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
pub(crate) fn subpages_without_space(page: &Name, count: usize, first: &[Name]) -> Message {
    let names = join_displayed(first.iter().map(display_domain), ", ");
    let more = if count > first.len() { " and more" } else { "" };

    message!(
        "this machine has no space to keep {} of {}", format_count(count, "subpage"), display_domain(page);
        "Left out: {names}{more}\nTheir names may fail while their own machines are off"
    )
    .step(step!(["requests --approve"] " may skip their requests for a newer seal"))
    .joined(", and ")
    .step(
        step!("To keep all of them: " ["djdns page follow {} --tree", quote_page_name(page)])
            .action(RemedyStep::KeepWholeTree { page: page.to_string() }),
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
pub(crate) fn describe_incomplete_tree(tree: &TreeSummary) -> Message {
    let name = quote_page_name(&tree.name);
    let summary = Message::new(summarize_tree(tree));

    if tree.excess > 0 {
        let allow =
            step!("To allow more space: "["djdns page follow {name} --tree --max-size SIZE"]);
        summary.step(allow.action(RemedyStep::KeepWholeTree { page: tree.name.to_string() }))
    } else if tree.missing > 0 {
        summary
            .cause("They are fetched when their hosts are reached")
            .step(list_tree())
            .joined(". ")
    } else {
        message!(
            "the followed tree at `{name}` has no page: the name is neither linked nor trusted"
        )
        .step(
            step!("To stop following it: "["djdns page follow {name} --no-tree"])
                .action(RemedyPlace::Clubs),
        )
    }
}

fn list_tree() -> Step {
    step!(["djdns page list --tree"] " shows them").action(RemedyPlace::Clubs)
}

/// Why a linked page is not here, and what to do. `progress` is `None` without peers.
pub(crate) fn explain_missing_linked_page(
    name: &Name,
    page: &Id,
    progress: Option<&FetchProgress>,
) -> Message {
    let parent = display_domain(name.parent().unwrap_or_else(Name::root));
    let fact = message!("the linked page {} ({}) is not here", display_domain(name), page.short());
    match progress {
        None => {
            fact.step(step!("It is fetched once " ["djdns serve"] " runs with peer connections"))
        }
        Some(FetchProgress::NoSource { connected: 0, .. }) => fact
            .cause("No peer is connected")
            .step(step!(["djdns peers"] " shows how peers are found"))
            .joined(". "),
        Some(FetchProgress::NoSource { .. }) => fact
            .cause("No host of it was reached: they are off, or the page does not exist")
            .step(format!("Try again later, or ask the members of `{parent}`"))
            .joined(". "),
        Some(running @ FetchProgress::Running { .. }) => fact
            .cause(format!("It is arriving: {running}"))
            .step("Try again in a moment")
            .joined(". "),
        Some(other) => {
            let mut cause = other.message();
            cause.fact = capitalize(&cause.fact);
            fact.then(cause)
        }
    }
}

pub(crate) fn describe_stale_pages(count: usize) -> Message {
    message!("{} of your followed trees may be outdated", format_count(count, "page"); "Their names still resolve").step(list_tree()).joined(". ")
}

/// Says that a list or a file is incomplete.
pub fn describe_omitted_pages(what: &str, count: usize, top: &Name) -> Message {
    message!(
        "the {what} leaves out {} that {} not stored whole",
        format_count(count, "linked page"),
        singular_or_plural(count, "is", "are")
    )
    .step(step!("To fetch all: " ["djdns page follow {} --tree", quote_page_name(top)]))
    .joined(". ")
}

/// Warns that a reader will refuse some subpages in the file of a tree. `names` is not empty.
pub fn warn_of_unproved_subpages(names: &[Name]) -> Message {
    /// Choice: a line.
    const NAMES_MAX: usize = 5;

    let shown: Vec<String> =
        names.iter().take(NAMES_MAX).map(|name| quote_page_name(name).to_string()).collect();
    message!(
        "readers will refuse {} of this file, and the pages below: {}{}",
        format_count(names.len(), "page"),
        shown.join(", "),
        if names.len() > NAMES_MAX { ", …" } else { "" }
    )
    .cause("The stored copy does not prove the known seal in its link. It may be behind, lack that history, or have another")
    .step(step!(["djdns status"] " names a contradiction"))
    .step(step!(["djdns page follow PAGE --history whole"] " fetches the history for a bundle"))
    .joined(". ")
}
