//! Reports whose machines are on, and how far the next seal of each page is (S8).

use std::collections::BTreeSet;

use djdns_api::{
    failure::Failure,
    limits::REVIEW_PEOPLE_MAX,
    report::machines::{MachinesQuery, MachinesReport, NextSealStatus, PageMachines},
    shares::PowerShares,
};
use djdns_base::{
    key::{PublicKey, RawKey},
    time::Timestamp,
};
use djdns_governance::{Governance, State, rounds::progress::AwaitedEvent};

use super::{
    Api, operations,
    quorum::{NodeAttendance, SeatAvailability},
    status,
};

/// The pages, and the participants of each, that are listed (choice: a few screens).
const PAGES_MAX: usize = 12;
const PARTICIPANTS_MAX: usize = 30;

pub(crate) fn report_machines(api: Api<'_>, of: &MachinesQuery) -> Result<MachinesReport, Failure> {
    let node = api.node;
    let attendance = NodeAttendance::collect(api);
    let (pages, listed) = match of {
        MachinesQuery::Nothing => (Vec::new(), 0),
        MachinesQuery::Page(page) => (vec![node.select(page)?], 0),
        MachinesQuery::Own(keys) => {
            let keys: Vec<PublicKey> =
                keys.iter().filter_map(|key| PublicKey::admit(*key).ok()).collect();
            let is_own = |page: &Governance| {
                let takes_part = keys.iter().any(|key| page.page().roster().power(key).is_some());
                // The page of a claimed name has a key of this node as its only participant.
                let is_claimed = node.name_key(&page.page().id()).is_some();
                (takes_part || node.is_hosted(page))
                    && !is_claimed
                    && !page.page().is_demonstration()
                    && node.page_role(page.page()).is_current()
            };
            let pages = status::in_order(node).into_iter().filter(is_own);
            (pages.take(PAGES_MAX).collect(), PARTICIPANTS_MAX)
        }
    };
    let of_page = |page: &Governance| PageMachines {
        page: page.page().name().clone(),
        page_id: page.page().id(),
        roster: if listed > 0 { api.page_details(page, listed).roster } else { Vec::new() },
        participants: page.page().roster().len(),
        seal: report_next_seal(api, page, &SeatAvailability::new(page, &attendance)),
    };
    Ok(MachinesReport { node: node.key(), pages: pages.iter().map(of_page).collect() })
}

fn report_next_seal(
    api: Api<'_>,
    page: &Governance,
    seats: &SeatAvailability<'_>,
) -> NextSealStatus {
    let accepted = page.proposals().map(|proposal| page.state(proposal));
    let waiting = accepted.filter(|state| matches!(state, State::Ratified | State::Passed)).count();
    let progress = api.node.seal_progress(&page.page().id());
    let sealed = Timestamp(page.page().head().time);
    let is_possible = seats.can_reach_quorum();
    let is_on = |node: &RawKey| PublicKey::admit(*node).is_ok_and(|node| seats.is_on(page, &node));
    let mut nodes: BTreeSet<RawKey> = match progress.as_ref().map(|progress| &progress.awaited) {
        Some(AwaitedEvent::Votes(nodes)) => nodes.iter().copied().collect(),
        // The proposer is on, and waits for the machines that are off.
        Some(AwaitedEvent::Proposal { node: Some(node), .. })
            if is_on(node) && waiting > 0 && seats.are_too_few_on(page) =>
        {
            page.speakers_owners_first().map(|speaker| speaker.node.raw()).collect()
        }
        Some(AwaitedEvent::Proposal { node, .. }) => node.iter().copied().collect(),
        None => BTreeSet::new(),
    };

    // Only a person who can switch a machine on is named.
    let listed = if waiting > 0 { nodes.len().min(REVIEW_PEOPLE_MAX) } else { 0 };
    let awaited = page
        .speakers_owners_first()
        .filter(|speaker| !page.is_seat_lent(&speaker.participant))
        .filter(|speaker| nodes.remove(&speaker.node.raw()) && !seats.is_on(page, &speaker.node))
        .take(listed);
    NextSealStatus {
        waiting,
        sealed,
        due: operations::earliest_seal_time(page),
        percent: progress.map_or(0, |progress| progress.percent),
        awaited: awaited.map(|speaker| speaker.participant).collect(),
        shares: PowerShares::of(page.page().roster().iter().map(|(_, power)| power)),
        quorum: seats.quorum,
        delay: operations::explain_missing_seal(api.node, page).filter(|_| waiting > 0),
        // The demonstration has no machines, and its reader need not change that.
        obstacle: (!is_possible && !page.page().is_demonstration())
            .then(|| seats.list_unable_signers(page)),
    }
}
