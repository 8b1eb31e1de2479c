//! Collects the problems of a node from all its parts.
//!
//! No problem names a queried domain. Missing music files are found at the daemon's start. A damaged music file is noticed only when it
//! is played, or by `djdns track verify`.

use djdns_api::problem::{InternalProblem, Problem, ProblemKind};
use djdns_base::util::sort::CompactSort;
use djdns_governance::{Governance, agenda, agenda::AgendaItem};
use djdns_node::{Node, petitions::inbox, recovery::forks};

use super::{
    Api, after_restore, attestations, beacon, clock, light, names,
    quorum::SeatAvailability,
    stops,
    survey::{NodeSurvey, concerns_user, find_seal_obstacle, waits_for_a_seal},
    unchosen,
};
use djdns_daemon::handle::DaemonHandle;

/// The functions that find problems. Within an area, problems are listed in this order.
const PROBLEM_FINDERS: &[fn(&NodeSurvey<'_>) -> Vec<Problem>] = &[
    find_daemon_problems,
    find_seal_delays,
    super::admissions::find_problems,
    attestations::find_problems,
    light::find_problems,
    |survey| survey.node.repair_problems(),
    find_pages_behind,
    super::copied_home::find_problems,
    |survey| Vec::from_iter(after_restore::find_unconfirmed_access(survey.node)),
    after_restore::find_problems,
    super::member_grants::find_problems,
    find_contested_keys,
    super::seats::find_problems,
    super::carry_over::find_problems,
    |survey| survey.node.view_problems(),
    |survey| survey.node.memory_problems(&survey.node.lock_state()),
    |survey| beacon::find_problems(survey.node),
    super::host_addresses::find_problems,
    |survey| names::find_problems(survey.node),
    |survey| {
        survey.api.features().flat_map(|feature| feature.setting_problems(survey.api)).collect()
    },
    unchosen::find_special_name_problems,
    find_setting_problems,
    find_anchor_problems,
    |survey| super::tree::find_problems(survey.node),
    |survey| super::tree::left_out_subpages(survey.node),
    clock::find_problems,
    super::absences::find_problems,
    super::silent_voters::problems,
    super::reader_news::find_problems,
    |survey| survey.node.double_vote_problems(),
    |survey| survey.node.fork_problems(),
    super::proofs::find_problems,
    unchosen::find_unchosen_seat_problems,
    |survey| survey.api.features().flat_map(|feature| feature.problems(survey.api)).collect(),
    |survey| survey.api.node.task_failures(),
    find_waiting_items,
    |survey| survey.peer_problems.clone(),
    // Last, because the other functions may find a damaged file when they read it.
    find_storage_problems,
];

/// All problems, sorted by area.
pub(crate) fn collect_all(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let mut problems: Vec<Problem> =
        PROBLEM_FINDERS.iter().flat_map(|source| source(survey)).collect();
    stops::add_stalled_page_problems(survey, &mut problems);
    problems.sort_compact_by_key(Problem::area);
    problems
}

/// The problems that keep changes from becoming final, as far as a node knows them without a daemon. The people of a simulation
/// follow their remedies.
pub fn collect_sealing_problems(node: &Node) -> Vec<Problem> {
    let survey = NodeSurvey::collect(Api::offline(node));
    let sources = [
        find_seal_delays,
        find_pages_behind,
        after_restore::old_node_problems,
        clock::find_problems,
        find_storage_problems,
    ];

    let mut problems: Vec<Problem> = sources.iter().flat_map(|source| source(&survey)).collect();
    stops::add_stalled_page_problems(&survey, &mut problems);
    problems
}

fn find_daemon_problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let none = || vec![Problem::new(ProblemKind::NoDaemon)];
    survey.api.daemon.map_or_else(none, DaemonHandle::problems)
}

fn find_contested_keys(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let mut problems = Vec::new();
    for page in survey.votable_pages() {
        for (member, _) in page.contested_keys() {
            problems.push(
                InternalProblem::ContestedKey { page: page.page().name().clone(), member }.into(),
            );
        }
    }
    problems
}

fn find_storage_problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let node = survey.node;
    let mut problems = Vec::from_iter(node.find_disk_problem());
    problems.extend(node.damage_problems());
    problems.extend(node.file_problems());
    problems
}

/// Settings that have no effect.
fn find_setting_problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let mut problems = Vec::new();
    let mut names = survey.node.local_names_shadowed_by_pages();
    names.sort_compact();
    if !names.is_empty() {
        problems.push(Problem::new(ProblemKind::AddressesOverridden { names }));
    }
    let unused = survey.api.daemon.iter().flat_map(|daemon| daemon.unused_settings(survey.node));
    problems.extend(unused.map(Problem::from));
    problems
}

fn find_anchor_problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let node = survey.node;
    let peers = survey.api.peers();
    let mut problems = Vec::new();
    if survey.lacks_anchors() {
        problems.push(Problem::new(ProblemKind::NoRoot));
    }
    for (name, page) in survey.missing_anchors() {
        if !node.is_damaged(&page) {
            let is_out_of_space = peers.is_some_and(|peers| peers.fetch_delay(&page).is_some())
                && node.is_out_of_space(&page);
            let progress = peers.map(|peers| peers.fetch_progress(&page));
            problems.push(Problem::new(ProblemKind::PageMissing {
                page,
                name,
                is_out_of_space,
                progress,
            }));
        }
    }
    problems
}

fn find_pages_behind(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let node = survey.node;
    let pages = survey.pages.iter().filter(|page| concerns_user(node, page));
    pages.filter_map(|page| node.behind_problem(&node.lock_state(), page)).collect()
}

/// Why changes do not become final, and the seals that are not expected within seconds (S8).
fn find_seal_delays(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let NodeSurvey { node, own, attendance, .. } = survey;
    let blocked = own.iter().filter_map(|page| find_seal_obstacle(page, attendance).map(Box::new));
    let held_back = own.iter().filter_map(|page| node.seal_held_back_problem(&page.page().id()));
    // Other functions report these problems.
    let held_back = held_back.filter(|problem| {
        !matches!(problem.kind, ProblemKind::PageBehind { .. })
            && !matches!(problem.as_internal(), Some(InternalProblem::CopiedHome(_)))
    });
    let chosen = own.iter().filter_map(|page| {
        forks::missing_chosen_seal_problem(page, &node.decisions(&page.page().id()))
    });
    let pending = own.iter().filter(|page| waits_for_a_seal(page));
    let pending = pending.filter_map(|page| {
        Some(SeatAvailability::new(page, attendance))
            .filter(SeatAvailability::can_reach_quorum)?
            .seal_progress(page)
    });
    let blocked = blocked.map(ProblemKind::SealBlocked);
    let pending = pending.map(ProblemKind::SealPending);
    blocked
        .map(Problem::new)
        .chain(held_back)
        .chain(chosen)
        .chain(pending.map(Problem::new))
        .collect()
}

/// The proposals of a page that wait for votes.
pub(crate) fn proposals_awaiting_votes(page: &Governance) -> Vec<AgendaItem<'_>> {
    let mut items = agenda::list_items(page);
    items.retain(|item| item.votable_operations().next().is_some());
    items
}

/// Proposals that wait for votes, and requests that wait for a response.
fn find_waiting_items(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let node = survey.node;
    let mut problems = Vec::new();
    for page in survey.votable_pages() {
        let selector = || node.name_selector(page.page());
        if let count @ 1.. = proposals_awaiting_votes(page).len() {
            let kind = ProblemKind::VotesAwaited { selector: selector(), count };
            problems.push(Problem::new(kind));
        }
        // An unreadable inbox is reported when it is opened.
        if let Ok(count @ 1..) = inbox::waiting(node, page, node.now()) {
            let kind = ProblemKind::RequestsWaiting { selector: selector(), count };
            problems.push(Problem::new(kind));
        }
    }
    problems
}
