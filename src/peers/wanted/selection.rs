//! Selects the pages that are wanted because of other pages: subpages, parents, trees and successors.

use std::sync::Arc;

use djdns_base::{id::Id, time::Tick};
use djdns_content::budget::RetentionPriority;
use djdns_dns::MissingPage;
use djdns_node::{limits::*, successors::successor_size_limit};
use djdns_os::clock;
use djdns_page::Page;
use tokio::{
    task::spawn_blocking,
    time::{sleep, timeout},
};

use super::{FetchReason, PageDemand};
use crate::{PeersContext, current_moment, limits::*};

/// The pause after a pass is at least this multiple of its duration, so that a large tree takes little of a processor.
const PAUSE_FACTOR: u32 = 4;

/// The result of one selection.
#[derive(Default)]
struct SelectionOutcome {
    /// Whether missing subpages wait for their turn.
    has_queue: bool,
    successors: Vec<Id>,
    is_tree_growing: bool,
}

/// Selects again after each change of a page.
pub(crate) async fn run_selection_loop(shared: Arc<PeersContext>) {
    let mut successors = Vec::new();
    loop {
        let started = clock::monotonic_now();
        let selecting = shared.clone();
        let pass = spawn_blocking(move || {
            let has_queue = select_subpages(&selecting);
            set_wanted_pages(
                &selecting,
                FetchReason::Parent,
                selecting.report_parents_and_list_missing(),
            );
            SelectionOutcome {
                has_queue,
                successors: select_successors(&selecting, &successors),
                is_tree_growing: select_trees(&selecting),
            }
        });
        let pass = pass.await.unwrap_or_default();
        successors = pass.successors;

        let pause =
            if pass.is_tree_growing { TREE_PASS_PAUSE } else { SUBPAGE_SELECTION_INTERVAL_MIN };
        sleep(pause.max(clock::monotonic_now().since(started) * PAUSE_FACTOR)).await;

        let longest_wait =
            if pass.has_queue { SUBPAGE_SEARCH_TURN / 4 } else { SUBPAGE_RETRY_DELAY };
        let _ = timeout(longest_wait, shared.selection_due.notified()).await;
    }
}

fn set_wanted_pages(shared: &PeersContext, reason: FetchReason, pages: Vec<MissingPage>) {
    let demands = pages.into_iter().map(|page| reason.demand_for_page(page)).collect();
    shared.update_wanted_pages(|wanted| {
        wanted.replace_pages_for_reason(reason, demands, clock::monotonic_now());
    });
}

/// Returns whether missing subpages wait for their turn.
fn select_subpages(shared: &PeersContext) -> bool {
    let links = shared.node.links_of_hosted_pages();
    let linked = links.iter().map(|link| link.page);
    shared.handed.load().set_links(&shared.node.key(), linked, current_moment());

    let refused =
        shared.lock_wanted_pages().pages_in_backoff(FetchReason::Subpage).into_iter().collect();
    let missing = shared.node.choose_subpages(links, &refused);
    let has_queue = missing.len() > SUBPAGE_SEARCHES_MAX;

    set_wanted_pages(shared, FetchReason::Subpage, take_turn(missing, clock::monotonic_now()));
    has_queue
}

/// The missing subpages that are searched now. They take turns, so that dead links cannot take all searches for good.
fn take_turn<T>(mut missing: Vec<T>, now: Tick) -> Vec<T> {
    if missing.len() > SUBPAGE_SEARCHES_MAX {
        let turn = now.since(Tick::START).as_secs() / SUBPAGE_SEARCH_TURN.as_secs();
        let first = turn * SUBPAGE_SEARCHES_MAX as u64 % missing.len() as u64;

        missing.rotate_left(first as usize);
        missing.truncate(SUBPAGE_SEARCHES_MAX);
    }
    missing
}

/// Returns whether a page is missing.
fn select_trees(shared: &PeersContext) -> bool {
    let mut demands = Vec::new();
    for (link, bytes_max) in shared.node.select_tree_pages().missing {
        demands.push(FetchReason::Tree.demand_for_page(link).with_size_limit(bytes_max));
    }

    let is_missing = !demands.is_empty();
    if is_missing && shared.node.make_space(0, RetentionPriority::Spare).is_err() {
        demands.clear();
    }
    shared.update_wanted_pages(|wanted| {
        wanted.replace_pages_for_reason(FetchReason::Tree, demands, clock::monotonic_now());
    });
    is_missing
}

/// Returns the endorsed successors. The pages in `earlier` that have lost their endorsements are removed.
fn select_successors(shared: &PeersContext, earlier: &[Id]) -> Vec<Id> {
    let node = &shared.node;
    node.release_interim_anchors();
    let compared = shared.lock_wanted_pages().pages_under_comparison().into_iter().collect();
    node.remove_oversized_successors(&compared);

    // A declined successor stays for its card, until other pages need the space.
    let mut endorsed = Vec::from_iter(node.unchosen_successors());
    endorsed.retain(|id| node.page(id).is_some());
    let mut demands = Vec::new();
    for (old, id) in node.wanted_successors() {
        endorsed.push(id);
        let is_stored =
            node.page(&id).is_some() || node.loading.is_pending(&id) || node.is_damaged(&id);
        if !is_stored && let Some(old) = node.page(&old) {
            demands.push(
                successor_demand(old.page(), id).with_size_limit(successor_size_limit(old.page())),
            );
        }
    }
    shared.update_wanted_pages(|wanted| {
        wanted.replace_pages_for_reason(FetchReason::Successor, demands, clock::monotonic_now());
    });

    for id in earlier.iter().filter(|id| !endorsed.contains(id)) {
        node.remove_unused_comparison_page(id);
    }
    endorsed
}

pub(crate) fn successor_demand(old: &Page, page: Id) -> PageDemand {
    FetchReason::Successor.demand_for_page(MissingPage { page, name: old.name().clone() })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn each_of_500_missing_subpages_gets_a_turn() {
        let mut searched = BTreeSet::new();
        for turn in 0..8 {
            let pages = take_turn((0..500).collect(), Tick::START + SUBPAGE_SEARCH_TURN * turn);
            assert_eq!(pages.len(), SUBPAGE_SEARCHES_MAX);
            searched.extend(pages);
        }
        assert_eq!(searched.len(), 500);
    }
}
