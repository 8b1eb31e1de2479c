//! Drafts the statements that a client is going to sign, and verifies the statements that it submits.

use std::collections::{BTreeMap, HashSet};

use djdns_api::{
    draft::{Draft, PageSelector},
    failure::Failure,
    proposal::ProposalState,
};
use djdns_base::{
    id::{Id, Kind},
    key::{PublicKey, RawKey},
};
use djdns_governance::{
    Governance, Refusal, State, limits::BATCH_ROWS_MAX, operation::Register, presence::Presence,
    statement::Statement,
};
use djdns_history::Fate;
use djdns_node::{Node, log::verify_parallel::admit_all, submit::held_ballots};
use djdns_page::{entry::Rdata, limits::OPEN_OPERATIONS_MAX, name::Owner};

use super::{Api, quorum};

/// A draft without names and slots for each page and author.
pub(crate) fn prepare_drafts(
    api: Api<'_>,
    authors: Vec<(PageSelector, RawKey)>,
) -> Vec<Result<Draft, Failure>> {
    let mut drafts = Vec::new();
    for (page, author) in authors {
        drafts.push(
            api.select_or_fetch_page(&page)
                .and_then(|page| prepare_draft(api.node, &page, author, &[], 0)),
        );
    }
    drafts
}

pub(crate) fn prepare_draft(
    node: &Node,
    page: &Governance,
    author: RawKey,
    owners: &[Owner],
    slots: usize,
) -> Result<Draft, Failure> {
    let author = PublicKey::admit(author).map_err(Failure::refused)?;
    let entry = |owner: &Owner| {
        let version = page.version(&Register::Entry(owner.clone()));
        (version, page.ratified(owner).0.into_vec())
    };

    let joined_by = page.joined_by(&author).into_iter().collect();
    let blank = Presence { joined_by, ..Presence::new(author.raw(), 0) };
    let presence = page.presence(&author).and_then(Statement::as_presence).cloned();
    let presence = Some(presence.unwrap_or(blank));

    let takes_part = |key: &RawKey| {
        PublicKey::admit(*key).is_ok_and(|key| page.page().roster().power(&key).is_some())
    };
    let away = presence.iter().flat_map(|presence| &presence.away).map(|(delegate, _)| *delegate);
    let delegates_gone = away.filter(|delegate| !takes_part(delegate)).collect();

    let base = page.base(&author, node.now());
    let wanted = [slots.min(OPEN_OPERATIONS_MAX as usize), slots.div_ceil(BATCH_ROWS_MAX)];
    let [free, batch_slots] = page.free_slots_at(&node.key(), &author, &base, wanted);

    // Sequences are times, so that the later statement counts if one key is used on two machines
    // (G5, G6). A time far ahead would beat all later statements from the other machine (S6).
    let time =
        node.milliseconds().saturating_sub(node.clock_lag(page).as_secs().saturating_mul(1000));

    let sealed_node = page.sealed_presence(&author).and_then(Statement::as_presence);
    Ok(Draft {
        page: page.page().id(),
        name: page.page().name().clone(),
        seal: base,
        takes_part: page.page().roster().power(&author).is_some(),
        occupied: if free.len() < slots { count_occupied_slots(page, &author) } else { Vec::new() },
        slots: free,
        batch_slots,
        sequence: held_ballots::next_sequence(node, page, &author).max(time),
        presence,
        presence_sequence: page.next_presence(&author).max(time),
        delegates_gone,
        sealed_node: sealed_node.and_then(Presence::node).map(|node| node.raw()),
        unsealed_node: quorum::find_unsealed_signing_node(node, page, &author)
            .map(|node| node.raw()),
        node: node.nameable_key().map(|key| key.raw()),
        seal_time: page.page().head().time,
        roster_version: page.version(&Register::Roster),
        newcomer_version: page.version_for_newcomer(),
        entries: owners.iter().map(entry).collect(),
        parameters: page.page().parameters().clone(),
    })
}

/// The number of an author's operations in each state, in alphabetical order. Each occupies a slot.
fn count_occupied_slots(page: &Governance, author: &PublicKey) -> Vec<(ProposalState, usize)> {
    let mut states: BTreeMap<&str, (ProposalState, usize)> = BTreeMap::new();
    for proposal in page.proposals().filter(|proposal| proposal.statement().author() == *author) {
        let state = match page.state(proposal) {
            // Its slot is counted for the operation that took it.
            State::Displaced(_) => continue,
            _ if page.is_abandoned(proposal) => ProposalState::Withdrawn,
            state => ProposalState::from(&Fate::Pending(state)),
        };
        states.entry(state.as_str()).or_insert((state, 0)).1 += 1;
    }
    states.into_values().collect()
}

/// Verifies submitted statements.
pub(crate) fn verify_statements(
    node: &Node,
    statements: &[Rdata],
) -> Result<Vec<Statement>, Failure> {
    let bytes: Vec<&[u8]> = statements.iter().map(|bytes| &*bytes.0).collect();
    let statements = admit_all(&node.known_keys(), &bytes).map_err(|(_, refusal)| {
        Failure::refused(format!(
            "the daemon refused the proposal, vote or other signed statement: {refusal}"
        ))
    })?;
    check_ballots(node, &statements)?;
    Ok(statements)
}

/// Rejects ballots for unknown operations. From a peer they may arrive early, from a user they are
/// a mistake.
fn check_ballots(node: &Node, statements: &[Statement]) -> Result<(), Failure> {
    let same_page = statements.iter().all(|statement| statement.page() == statements[0].page());
    if !same_page {
        return Err(Failure::refused(
            "proposals and votes that are submitted together must be for the same page",
        ));
    }

    let new: HashSet<Id> = statements
        .iter()
        .filter(|statement| statement.kind() != Kind::Ballot)
        .map(Statement::id)
        .collect();
    for ballot in statements.iter().filter_map(Statement::as_ballot) {
        let page = node.page(&statements[0].page());
        let is_known = |id: &Id| {
            new.contains(id)
                || page.as_ref().is_some_and(|p| p.proposal(id).is_some() || p.batch(id).is_some())
        };
        if let Some((unknown, _)) = ballot.rows.iter().find(|(id, _)| !is_known(id)) {
            return Err(match page.as_ref().and_then(|page| page.outcome(unknown)) {
                Some(outcome)
                    if node
                        .stored_statement(&statements[0].page(), unknown)
                        .is_some_and(|s| s.as_batch().is_some()) =>
                {
                    Failure::refused(format!("the batch {unknown} is closed: {outcome}"))
                }
                Some(outcome) => Failure::refused(Refusal::Closed(*unknown, outcome)),
                None => Failure::not_found(format!("there is no operation {unknown} here")),
            });
        }
    }
    Ok(())
}
