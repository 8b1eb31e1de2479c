//! Invariants of honest nodes, checked after every event.

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::id::{Id, Kind};
use djdns_dns::{Transport, View, respond};
use djdns_governance::{Governance, seal::SealRecord, statement::Statement};
use djdns_node::{
    Node,
    log::replay::Check,
    publish::{built, with_page},
    records::compare_with_replay,
    verify::verify_page,
};
use djdns_page::{limits::OPEN_OPERATIONS_MAX, name::Owner};
use djdns_sync::Replica;

use super::member::{SimulatedNode, invariant_steps_keep_the_rules};

/// The seals of honest nodes by page and height.
pub(crate) type SealsByHeight = BTreeMap<(Id, u64), (Id, String)>;

/// Checks one page of a node.
///
/// # Errors
/// The violated invariant.
pub(crate) fn check_page_invariants(
    member: &mut SimulatedNode,
    id: &Id,
    seals: &mut SealsByHeight,
) -> Result<(), String> {
    let Some(node) = member.node.clone() else { return Ok(()) };
    let Some(page) = node.page(id) else { return Ok(()) };
    invariant_steps_keep_the_rules(member)?;
    invariant_height_never_goes_back(member, &page)?;
    invariant_one_seal_at_each_height(member, &page, seals)?;
    invariant_power_adds_up(&page)?;
    invariant_bounds(&node, &page)?;

    // The records then grow step by step, for `invariant_records_match_a_replay`. The disk may just have failed.
    let _ = node.records(id);
    invariant_answers_are_the_state(&node, &page)
}

/// T3: a node never returns to a lower height.
fn invariant_height_never_goes_back(
    member: &mut SimulatedNode,
    page: &Governance,
) -> Result<(), String> {
    let height = page.page().height();
    let highest = member.highest.entry(page.page().id()).or_insert(height);
    if height < *highest {
        return Err(format!("{} went back from height {highest} to {height}", member.name));
    }
    *highest = height;
    Ok(())
}

/// Honest nodes have the same seal at each height.
fn invariant_one_seal_at_each_height(
    member: &SimulatedNode,
    page: &Governance,
    seals: &mut SealsByHeight,
) -> Result<(), String> {
    let head = page.page().head();
    let here = (head.seal, member.name.clone());
    let (seal, other) = seals.entry((page.page().id(), head.height)).or_insert(here);
    match *seal == head.seal {
        true => Ok(()),
        false => Err(format!(
            "{} and {other} hold different seals at height {}",
            member.name, head.height
        )),
    }
}

/// Voting power is conserved: approvals and rejections do not exceed the total.
fn invariant_power_adds_up(page: &Governance) -> Result<(), String> {
    for proposal in page.proposals() {
        let tally = proposal.tally();
        let said = tally.approve.checked_add(tally.reject);
        if said.is_none_or(|said| said > tally.total) {
            return Err(format!(
                "{}: the ballots have more power than the page",
                proposal.statement().id()
            ));
        }
    }
    Ok(())
}

/// All collections respect their limits.
fn invariant_bounds(node: &Node, page: &Governance) -> Result<(), String> {
    let open = page.proposals().count();
    let authors = page.page().roster().len();
    // At most two operations compete for a slot (P5).
    if open > 2 * authors * OPEN_OPERATIONS_MAX as usize {
        return Err(format!("too many proposals are open: {authors} authors have {open}"));
    }
    let slots = page.page().parameters().open_operations_max as usize;
    if slots > OPEN_OPERATIONS_MAX as usize {
        return Err(format!(
            "the page allows each author {slots} open proposals, which is over the limit"
        ));
    }
    match Replica::held(node, &page.page().id()) {
        Some(held) if held.forks.records().len() > djdns_governance::limits::FORKS_KEPT_MAX => {
            Err(format!(
                "a node keeps {} conflicting seals as evidence of a fork, which is over the limit",
                held.forks.records().len()
            ))
        }
        _ => Ok(()),
    }
}

/// Answers match the state: the incrementally updated DNS view and a new one give the same bytes.
fn invariant_answers_are_the_state(node: &Node, page: &Governance) -> Result<(), String> {
    let name = page.page().name();
    let id = page.page().id();
    let served = node.view().load().with_anchor(name, id);
    // Freshness depends on when it was evaluated (T6).
    let is_fresh = served.page(&id).is_none_or(|page| page.meta().fresh);
    // Names below a link belong to other pages.
    let fresh = with_page(&served, built(page), page).with_fresh(&id, is_fresh);
    let owners: BTreeSet<&Owner> = page.soft_owners().take(8).collect();
    for owner in owners {
        let query = build_address_query(&[owner.wire(), name.wire()].concat());
        let is = respond(&served, &query, Transport::Udp);
        let should = respond(&fresh, &query, Transport::Udp);
        if is != should {
            return Err(format!("the answer for {owner} below {name} does not match the page"));
        }
    }
    Ok(())
}

/// Builds a query for the address of a name in wire form.
pub(crate) fn build_address_query(name: &[u8]) -> Vec<u8> {
    let head = [0x12, 0x34, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0];
    [&head[..], name, &[0, 1, 0, 1]].concat()
}

/// Served state follows from signed statements: each page passes `djdns page verify --full`.
///
/// # Errors
/// The node and the fault of its page.
pub(crate) fn invariant_what_is_served_was_signed(member: &SimulatedNode) -> Result<(), String> {
    let Some(node) = &member.node else { return Ok(()) };
    node.pages().iter().try_for_each(|page| {
        let verified = verify_page(node, page, true, &mut |_, _, _| {});
        verified.map(drop).map_err(|failure| format!("{}: {failure}", member.name))
    })
}

/// The records that a node keeps of each page are what a replay of the whole log gives.
///
/// # Errors
/// The node and the first difference.
pub(crate) fn invariant_records_match_a_replay(name: &str, node: &Node) -> Result<(), String> {
    for page in node.pages() {
        compare_with_replay(node, &page.page().id())
            .map_err(|error| format!("{name}: {error:#}"))?;
    }
    Ok(())
}

/// A node has the same pages after a restart, each in the same state.
///
/// # Errors
/// The node whose state differs.
pub(crate) fn invariant_a_restart_changes_nothing(member: &SimulatedNode) -> Result<(), String> {
    let restarted = member.open_from_disk_copy()?;
    invariant_records_match_a_replay(&member.name, &restarted)?;
    let states = |node: &Node| -> Vec<_> {
        node.pages().iter().map(|page| (page.page().head(), page.contents())).collect()
    };
    match member.node.as_deref().is_none_or(|node| states(node) == states(&restarted)) {
        true => Ok(()),
        false => Err(format!("{} has another state after a restart", member.name)),
    }
}

/// An answer follows from signed statements: a DNS view of the replayed log gives the same bytes.
///
/// # Errors
/// The node whose answer differs.
pub(crate) fn invariant_answer_was_signed(
    member: &SimulatedNode,
    id: &Id,
    served: &View,
    question: &[u8],
) -> Result<(), String> {
    let Some(node) = &member.node else { return Ok(()) };
    let replayed = replay_page_log(member, node, id)?;
    let is_fresh = served.page(id).is_none_or(|page| page.meta().fresh);
    let signed = with_page(served, built(&replayed), &replayed).with_fresh(id, is_fresh);
    let answer = |view: &View| respond(view, question, Transport::Udp);
    match answer(served) == answer(&signed) {
        true => Ok(()),
        false => Err(format!(
            "node {} gives a DNS response that does not match its stored history of the page",
            member.name
        )),
    }
}

/// Replays the log of a page with every signature checked.
fn replay_page_log(member: &SimulatedNode, node: &Node, id: &Id) -> Result<Governance, String> {
    let with_name = |why: String| format!("{}: {why}", member.name);
    let whole = node.read_whole(id).map_err(|error| with_name(error.to_string()))?;
    let start = whole.start(Check::Full, &mut |_, _, _| {});
    let start = start.map_err(|error| with_name(error.to_string()))?;
    let replayed = whole.replay(start.page, Check::Full, &mut |_, _, _| {});
    replayed.map_err(|error| with_name(error.to_string()))
}

/// Honest nodes that can reach each other have the same sealed state, ratified content and open operations.
///
/// # Errors
/// The nodes that differ.
pub(crate) fn invariant_honest_nodes_converge(members: &[&SimulatedNode]) -> Result<(), String> {
    let mut first: BTreeMap<Id, (&SimulatedNode, Governance)> = BTreeMap::new();
    for member in members {
        for page in member.node.iter().flat_map(|node| node.pages()) {
            let id = page.page().id();
            let Some((other, held)) = first.get(&id) else {
                first.insert(id, (member, page));
                continue;
            };
            let name = &member.name;
            let other = &other.name;
            if held.page().head() != page.page().head() {
                let a = held.page().height();
                let b = page.page().height();
                return Err(format!(
                    "two nodes end with different seals: {other} at height {a}, and {name} at {b}"
                ));
            }
            if held.page().state_root() != page.page().state_root() {
                return Err(format!("{other} and {name} end with different states"));
            }
            if held.contents() != page.contents() {
                return Err(format!("{other} and {name} end with different answers"));
            }
            let open = |page: &Governance| -> BTreeSet<Id> {
                let open = page
                    .open_set()
                    .into_iter()
                    .filter(|statement| statement.as_operation().is_some());
                open.map(Statement::id).filter(|id| page.proposal(id).is_some()).collect()
            };
            if let Some(operation) = open(held).symmetric_difference(&open(&page)).next() {
                return Err(format!(
                    "the operation {operation} is open on only one of {other} and {name}"
                ));
            }
        }
    }
    Ok(())
}

/// Number of changes in the seals of a node's log.
pub(crate) fn count_sealed_changes(node: &Node, id: &Id) -> u64 {
    let whole = node.read_whole(id).unwrap_or_default();
    let seals = whole.said.iter().filter(|(kind, _)| *kind == Kind::Seal);
    let seals = seals.filter_map(|(_, bytes)| SealRecord::decode(bytes).ok());
    seals.map(|record| record.contents.operations.len() as u64).sum()
}

/// How often a node fetched a page by state transfer, according to its logs.
pub(crate) fn count_state_transfers(node: &Node) -> u64 {
    let wholes = Replica::pages(node).into_iter().filter_map(|id| node.read_whole(&id).ok());
    wholes.map(|whole| whole.jumps.len() as u64).sum()
}
