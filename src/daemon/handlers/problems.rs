//! Collects the problems of a node from all its parts.

use super::{
    Api, after_restore, attestations, beacon, clock,
    hooks::HandlerHooks,
    light, names,
    quorum::Seats,
    stops,
    survey::{Survey, concerns_user, obstacle, waits_for_a_seal},
    unchosen,
};
use crate::{
    api::problem::{InternalProblem, Problem, ProblemKind, Remedy},
    daemon::handle::DaemonHandle,
    governance::{
        Governance,
        agenda::{self, AgendaItem},
    },
    hooks::Features,
    node::{Node, petitions::inbox, recovery::forks},
    page::name::Name,
};

/// The functions that find problems. Within an area, problems are listed in this order.
const SOURCES: &[fn(&Survey<'_>) -> Vec<Problem>] = &[
    daemon,
    sealing,
    super::admissions::problems,
    attestations::problems,
    light::problems,
    |survey| survey.node.repair_problems(),
    behind,
    super::copied_home::problems,
    after_restore::problems,
    super::member_grants::problems,
    contested_keys,
    super::seats::problems,
    super::carry_over::problems,
    |survey| survey.node.view_problems(),
    |survey| survey.node.memory_problems(&survey.node.lock_state()),
    |survey| beacon::problems(survey.node),
    super::host_addresses::problems,
    |survey| names::problems(survey.node),
    |survey| Features::setting_problems(survey.api),
    unchosen::special_names,
    settings,
    anchors,
    |survey| super::tree::problems(survey.node),
    |survey| super::tree::left_out_subpages(survey.node),
    clock::problems,
    super::absences::problems,
    super::silent_voters::problems,
    super::reader_news::problems,
    |survey| survey.node.double_vote_problems(),
    |survey| survey.node.fork_problems(),
    super::proofs::problems,
    unchosen::only_sealed,
    |survey| Features::problems(survey.api),
    waiting,
    |survey| survey.peer_problems.clone(),
    // Last, because the other functions may find a damaged file when they read it.
    storage,
];

/// All problems, sorted by area.
pub(super) fn all(survey: &Survey<'_>) -> Vec<Problem> {
    let mut problems: Vec<Problem> = SOURCES.iter().flat_map(|source| source(survey)).collect();
    stops::add(survey, &mut problems);
    problems.sort_by_key(Problem::area);
    problems
}

/// The problems that keep changes from becoming final, as far as a node knows them without a daemon. The people of a simulation
/// follow their remedies.
pub(crate) fn of_sealing(node: &Node) -> Vec<Problem> {
    let survey = Survey::of(Api::offline(node));
    let sources = [sealing, behind, after_restore::old_node_problems, clock::problems, storage];

    let mut problems: Vec<Problem> = sources.iter().flat_map(|source| source(&survey)).collect();
    stops::add(&survey, &mut problems);
    problems
}

fn daemon(survey: &Survey<'_>) -> Vec<Problem> {
    let none = || vec![Problem::new(ProblemKind::NoDaemon).with(Remedy::StartDaemon)];
    survey.api.daemon.map_or_else(none, DaemonHandle::problems)
}

fn contested_keys(survey: &Survey<'_>) -> Vec<Problem> {
    let mut problems = Vec::new();
    for page in survey.voting() {
        for (member, _) in page.contested_keys() {
            problems.push(
                InternalProblem::ContestedKey { page: page.page().name().clone(), member }.into(),
            );
        }
    }
    problems
}

fn storage(survey: &Survey<'_>) -> Vec<Problem> {
    let node = survey.node;
    let mut problems = Vec::new();
    if node.store.is_read_only() {
        problems.push(Problem::new(ProblemKind::ReadOnly));
    } else if node.store.is_full() || node.store.has_no_free_space() {
        problems.push(Problem::new(ProblemKind::DiskFull));
    }
    problems.extend(node.damage_problems());
    problems.extend(node.file_problems());
    problems
}

/// Settings that have no effect.
fn settings(survey: &Survey<'_>) -> Vec<Problem> {
    let mut problems = Vec::new();
    let mut names = survey.node.local_names_shadowed_by_pages();
    names.sort();
    if !names.is_empty() {
        problems.push(Problem::new(ProblemKind::AddressesOverridden { names }));
    }
    let unused = survey.api.daemon.iter().flat_map(|daemon| daemon.unused_settings(survey.node));
    problems.extend(unused.map(Problem::from));
    problems
}

fn anchors(survey: &Survey<'_>) -> Vec<Problem> {
    let node = survey.node;
    let peers = survey.api.peers();
    let mut problems = Vec::new();
    // A page that is trusted by its own name needs no root.
    if node.anchors().is_empty() {
        let remedy = Remedy::JoinPage { name: Name::root(), page: None };
        problems.push(Problem::new(ProblemKind::NoRoot).with(remedy));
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

fn behind(survey: &Survey<'_>) -> Vec<Problem> {
    let node = survey.node;
    let pages = survey.pages.iter().filter(|page| concerns_user(node, page));
    pages.filter_map(|page| node.behind_problem(&node.lock_state(), page)).collect()
}

/// Why changes do not become final, and the seals that are not expected within seconds (S8).
fn sealing(survey: &Survey<'_>) -> Vec<Problem> {
    let Survey { node, own, attendance, .. } = survey;
    let blocked = own.iter().filter_map(|page| obstacle(page, attendance).map(Box::new));
    let held_back = own.iter().filter_map(|page| node.seal_held_back_problem(&page.page().id()));
    // `behind` reports that problem.
    let held_back =
        held_back.filter(|problem| !matches!(problem.kind, ProblemKind::PageBehind { .. }));
    let chosen =
        own.iter().filter_map(|page| forks::missing_chosen_seal_problem(page, &node.decisions(&page.page().id())));
    let pending = own.iter().filter(|page| waits_for_a_seal(page));
    let pending = pending.filter_map(|page| {
        Some(Seats::of(page, attendance)).filter(Seats::are_enough)?.progress(page)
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
pub(super) fn awaiting_votes(page: &Governance) -> Vec<AgendaItem<'_>> {
    let mut items = agenda::list_items(page);
    items.retain(|item| item.votable_operations().next().is_some());
    items
}

/// Proposals that wait for votes, and requests that wait for a response.
fn waiting(survey: &Survey<'_>) -> Vec<Problem> {
    let node = survey.node;
    let mut problems = Vec::new();
    for page in survey.voting() {
        let selector = || node.name_selector(page.page());
        if let count @ 1.. = awaiting_votes(page).len() {
            let kind = ProblemKind::VotesAwaited { selector: selector(), count };
            problems.push(Problem::new(kind).with(Remedy::ShowProposals { selector: selector() }));
        }
        // An unreadable inbox is reported when it is opened.
        if let Ok(count @ 1..) = inbox::waiting(node, page, node.now()) {
            let kind = ProblemKind::RequestsWaiting { selector: selector(), count };
            problems.push(Problem::new(kind).with(Remedy::ShowRequests { selector: selector() }));
        }
    }
    problems
}
