//! The preview of an action that moves votes or seats: what would pass, and what would remain to decide and seal (G7, S2).
//!
//! Only a lender's key moves her loan. So the votes that are lent to a delegate who has left abstain, and the seats stay on
//! her machine.

use std::collections::BTreeSet;

use djdns_api::{
    limits::{ABSENT_REMOVED_MAX, LOAN_NAMES_MAX},
    seats::{DepartureForecast, DepartureKind},
};
use djdns_base::key::{PublicKey, RawKey};
use djdns_governance::{
    Governance,
    ballot::Choice,
    limits::{BASIS_POINTS, POWER_UNITS},
    operation::RosterChange,
    presence::Presence,
};

use crate::{Api, absences::Absences, grants::presence_of, operations, quorum::NodeAttendance};

/// The members who have vanished, without those whose removal the author has approved.
///
/// Without an author, the caller only looks whether there are any, and gets the first members.
pub(super) fn list_gone_members(
    api: Api<'_>,
    page: &Governance,
    author: Option<PublicKey>,
) -> Vec<PublicKey> {
    let absences = Absences::find(page, &NodeAttendance::collect(api), api.node.timestamp());
    let mut vanished = absences.list_gone_members(page);

    let Some(author) = author else {
        vanished.truncate(ABSENT_REMOVED_MAX);
        return vanished;
    };

    let mut approved = BTreeSet::new();
    for (member, removal) in page.pending_removals() {
        if removal.vote_by(&author).is_some_and(|cast| cast.choice == Choice::Approve) {
            approved.insert(member);
        }
    }
    vanished.retain(|member| !approved.contains(&member.raw()));
    vanished
}

/// [`preview_departure`] for a new key, or for the removals among proposed changes.
pub(crate) fn preview_roster_changes(
    api: Api<'_>,
    page: &Governance,
    changes: &[&RosterChange],
) -> Option<Box<DepartureForecast>> {
    if let [RosterChange::Replace(replacement)] = changes {
        let member = PublicKey::admit(replacement.old).ok()?;
        return preview_departure(api, page, BTreeSet::from([member]), None, DepartureKind::Keys);
    }

    let removed = changes.iter().filter_map(|change| match change {
        RosterChange::Remove(member) => PublicKey::admit(*member).ok(),
        _ => None,
    });
    preview_departure(api, page, removed.collect(), None, DepartureKind::Members)
}

/// What would remain if members left, or lent to these delegates. `None` if that affects no loan and no proposal.
pub(super) fn preview_departure(
    api: Api<'_>,
    page: &Governance,
    mut leavers: BTreeSet<PublicKey>,
    lends_to: Option<&[(PublicKey, u16)]>,
    loss: DepartureKind,
) -> Option<Box<DepartureForecast>> {
    let roster = page.page().roster();
    leavers.retain(|key| roster.power(key).is_some());
    if leavers.is_empty() && loss != DepartureKind::Machine {
        return None;
    }
    let staying = || roster.iter().filter(|(key, _)| !leavers.contains(*key));

    let raw_leavers: BTreeSet<RawKey> = leavers.iter().map(PublicKey::raw).collect();
    let lends_to_leaver =
        |loan: &Presence| loan.away.iter().any(|(delegate, _)| raw_leavers.contains(delegate));
    let mut lenders = 0;
    if !page.seat_table().delegates.is_disjoint(&raw_leavers) {
        lenders = staying()
            .filter(|(key, _)| page.lending_presence(key).is_some_and(lends_to_leaver))
            .count();
    }

    let mut machines = page.seats_by_node();
    machines.retain(|node, seats| match loss {
        DepartureKind::Members => seats.owner.is_some_and(|owner| leavers.contains(&owner)),
        DepartureKind::Keys => false,
        DepartureKind::Machine => *node == api.node.key(),
    });
    let node_of = |key: &PublicKey| presence_of(page, key).and_then(Presence::node);
    let is_borrowed = |key: &PublicKey| {
        page.is_seat_lent(key) && node_of(key).is_some_and(|node| machines.contains_key(&node))
    };
    let mut borrowed = 0;
    if machines.values().any(|seats| seats.borrowed > 0) {
        borrowed = staying().filter(|(key, _)| is_borrowed(key)).count();
    }

    let mut passing = Vec::new();
    if let Some(rows) = lends_to {
        for proposal in
            page.proposals_passing_if_lent(&leavers, rows).into_iter().take(LOAN_NAMES_MAX)
        {
            passing.push((
                proposal.statement().id(),
                operations::describe_subject(page, proposal.operation()),
            ));
        }
    }
    if lenders == 0 && borrowed == 0 && passing.is_empty() {
        return None;
    }

    let attendance = NodeAttendance::collect(api);
    let absences = Absences::find(page, &attendance, api.node.timestamp());
    let lost = attendance.lost_nodes(page);

    // A lender may have switched off yesterday, so she counts only while a machine of hers is on.
    let has_machine_on = |key: &PublicKey| {
        let own = presence_of(page, key).map_or_default(Presence::machines);
        own.iter().any(|machine| attendance.is_there(page, machine) == Some(true))
    };

    // In a circle, each lender relies on the next lender to vote.
    let leads_back = |key: &PublicKey| {
        let ends = page.trace_lent_vote(key, &|voter| leavers.contains(voter)).ends;
        !ends.is_empty() && ends.iter().all(|(end, _)| leavers.contains(end))
    };
    let closes_circle =
        lends_to.is_some_and(|rows| !rows.is_empty() && rows.iter().all(|(to, _)| leads_back(to)));
    let is_voter = |key: &PublicKey| {
        if page.is_away(key) {
            has_machine_on(key) && !(closes_circle && leads_back(key))
        } else {
            absences.is_present(key)
        }
    };
    let voters = staying().map(|(key, _)| *key).filter(is_voter);
    let mut votes = page.power_cast_if_lent(&leavers, lends_to.unwrap_or_default(), voters);

    let mut seats: u64 = 0;
    let mut movable: u64 = 0;
    let mut total: u64 = 0;
    for (key, power) in staying() {
        let power = u64::from(power);
        total += power;

        let node = node_of(key).filter(|node| !lost.contains_key(node));
        if node.is_some_and(|node| !machines.contains_key(&node)) {
            seats += power;
        } else if page.is_seat_lent(key) && has_machine_on(key) {
            movable += power;
        }
    }

    // A member who lends in turn takes her own seat along.
    let is_leaving = lends_to.is_none();
    if loss == DepartureKind::Keys {
        votes += u128::from(roster.total() - total) * POWER_UNITS;
    }
    if !is_leaving || loss == DepartureKind::Keys {
        seats += roster.total() - total;
        total = roster.total();
    }

    let mut vanished = absences.list_gone_members(page);
    vanished.retain(|key| !leavers.contains(key));
    let vanished_count = vanished.len();
    vanished.truncate(ABSENT_REMOVED_MAX);

    Some(Box::new(DepartureForecast {
        page: page.page().name().clone(),
        members: leavers.iter().copied().collect(),
        is_leaving,
        lenders,
        borrowed,
        votes_bp: to_basis_points(votes, total),
        seats_bp: to_basis_points(u128::from(seats) * POWER_UNITS, total),
        movable_seats_bp: to_basis_points(u128::from(seats + movable) * POWER_UNITS, total),
        needed_bp: page.page().parameters().track2_bp.into(),
        vanished,
        vanished_count,
        loss,
        passing,
        closes_circle,
    }))
}

/// Units of power as basis points of a total power, rounded down.
fn to_basis_points(units: u128, total: u64) -> u32 {
    (units * u128::from(BASIS_POINTS) / (u128::from(total.max(1)) * POWER_UNITS)) as u32
}
