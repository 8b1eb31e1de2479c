//! Reports where lent seats are, and what a loan would do (G6, S2).

pub(crate) mod departure;

use std::cmp::Reverse;

use djdns_api::{
    control::calls::seats as calls,
    problem::{InternalProblem, Problem},
    seats::{
        NodePower, OwnSeatLoan, SeatLoanObstacle, SeatLoanPreview, SeatLoanProblem, SeatOverview,
        SeatProblem,
    },
};
use djdns_base::{
    key::{PublicKey, RawKey},
    time::Timestamp,
    util::sort::CompactSort,
};
use djdns_governance::{
    Governance,
    lent_seats::{NodeSeats, SeatRow, SingleNodeRisk},
    limits::BASIS_POINTS,
    presence::Presence,
    statement::Statement,
};

use super::{
    Api,
    grants::presence_of,
    quorum::{NodeAttendance, SeatAvailability, find_unsealed_signing_node},
    registry::Handlers,
    survey::NodeSurvey,
};

/// Up to this number of members, every seal needs every member by default, so a powerful node is no news.
const SMALL_CLUB_MAX: usize = 3;
/// The most nodes that are named in one list (choice: more than can hold over 30 % each).
const NODES_NAMED_MAX: usize = 4;

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::PreviewSeatLoan { page, lender, delegate }| {
        Ok(preview_seat_loan(cx.api, &cx.api.select_or_fetch_page(&page)?, lender, delegate))
    });
    handlers.add(|cx, calls::ListSeats { page, own }| {
        Ok(build_overview(cx.api, &cx.api.select_or_fetch_page(&page)?, &own))
    });
    handlers.add(|cx, calls::PreviewDeparture { page, members, lends_to, loss }| {
        let page = cx.api.select_or_fetch_page(&page)?;
        let members = members.into_iter().collect();
        Ok(departure::preview_departure(cx.api, &page, members, lends_to.as_deref(), loss))
    });
    handlers.add(|cx, calls::AcceptForkRisk { page }| {
        cx.node.accept_fork_risk(&cx.api.select_or_fetch_page(&page)?.page().id())
    });
    handlers.add(|cx, calls::AssessNode { page, node }| {
        Ok(super::old_node::assess_node(cx.api, &cx.api.select_or_fetch_page(&page)?, &node))
    });
    handlers.add(|cx, calls::ListVanishedMembers { page, author }| {
        Ok(departure::list_gone_members(cx.api, &cx.api.select_or_fetch_page(&page)?, author))
    });
}

/// The problems that concern all members of a page.
pub(crate) fn find_problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let mut problems = Vec::new();

    for page in
        survey.votable_pages().filter(|page| page.seating().includes_node(&survey.node.key()))
    {
        let mut borrowers = nodes_by_power(page);
        borrowers.retain(|(_, seats)| seats.borrowed > 0);

        let found = borrowers.iter().filter_map(|(node, seats)| {
            // Until the next seal, which may need the lent seats, a lost node still has its owner.
            let is_orphaned =
                seats.owner.is_none_or(|owner| page.node_declared_lost(&owner) == Some(*node));

            let node = report_node_power(survey.api, page, *node, seats);
            let name = page.page().name().clone();
            if is_orphaned {
                Some(SeatProblem::Orphaned { page: name, node })
            } else if is_power_concentrated(page, seats) {
                Some(SeatProblem::Concentrated { page: name, node })
            } else {
                None
            }
        });
        let found = found.take(NODES_NAMED_MAX);
        problems
            .extend(found.map(|problem| Problem::from(InternalProblem::Seats(Box::new(problem)))));
    }

    problems
}

/// The strongest node comes first.
fn nodes_by_power(page: &Governance) -> Vec<(PublicKey, NodeSeats)> {
    let mut nodes: Vec<(PublicKey, NodeSeats)> = page.seats_by_node().into_iter().collect();
    nodes.sort_compact_by_key(|(_, seats)| Reverse(seats.power));
    nodes
}

/// Whether loans let a node do more harm than it could do without them.
fn is_power_concentrated(page: &Governance, seats: &NodeSeats) -> bool {
    let roster = page.page().roster();
    let risk = |power| SingleNodeRisk::for_power(power, page.seal_quorum(), roster.total());

    roster.len() > SMALL_CLUB_MAX && risk(seats.power) > risk(seats.power - seats.borrowed_power)
}

fn build_overview(api: Api<'_>, page: &Governance, own: &[PublicKey]) -> SeatOverview {
    let roster = page.page().roster();
    let rows = page.seat_table().rows().iter();
    let lenders = rows.filter_map(|row| match row.chosen {
        Some((node, true)) => Some((row.member.raw(), node.raw())),
        _ => None,
    });
    let mut overview = SeatOverview {
        page: page.page().name().clone(),
        lenders: lenders.collect(),
        powerful: Vec::new(),
        concentrated: Vec::new(),
        here: None,
        own: own.iter().filter_map(|lender| report_own_loan(api, page, *lender)).collect(),
        stuck: own
            .iter()
            .copied()
            .filter(|member| is_seat_stuck_on_lost_node(api, page, member))
            .collect(),
        heard: list_last_seen_times(api, page),
    };

    // A founder's power has a notice of its own.
    let is_ordinary = roster.len() <= SMALL_CLUB_MAX || page.founder().is_some();
    for (rank, (node, seats)) in nodes_by_power(page).into_iter().enumerate() {
        let node = report_node_power(api, page, node, &seats);
        if node.is_this {
            overview.here = Some(node.clone());
        }

        if rank >= NODES_NAMED_MAX || node.risk.is_none() {
            continue;
        }
        if is_power_concentrated(page, &seats) {
            overview.concentrated.push(node);
        } else if seats.borrowed > 0 || !is_ordinary {
            overview.powerful.push(node);
        }
    }

    overview
}

fn is_seat_stuck_on_lost_node(api: Api<'_>, page: &Governance, member: &PublicKey) -> bool {
    let own = api.node.key();
    let Some(speaker) = page.speaker(member).filter(|speaker| speaker.node != own) else {
        return false;
    };
    if presence_of(page, member).and_then(Presence::own_node) != Some(own) {
        return false;
    }

    let attendance = NodeAttendance::collect(api);
    attendance.lost_for(page, &speaker.node).is_some()
        && !SeatAvailability::new(page, &attendance).can_reach_quorum()
}

/// When members were last heard whose seat is moving, or whose node this node has not met.
fn list_last_seen_times(api: Api<'_>, page: &Governance) -> Vec<(RawKey, Timestamp)> {
    if api.peers().is_none() {
        return Vec::new();
    }
    let attendance = NodeAttendance::collect(api);

    let mut heard = Vec::new();
    for &SeatRow { member, speaker, chosen, .. } in page.seat_table().rows() {
        let (Some((speaker, _)), Some((chosen, false))) = (speaker, chosen) else { continue };
        if chosen != speaker || attendance.last_met(page, &chosen).is_none() {
            heard.extend(
                attendance.member_last_seen(page, &member).map(|time| (member.raw(), time)),
            );
        }
    }
    heard
}

fn report_own_loan(api: Api<'_>, page: &Governance, lender: PublicKey) -> Option<OwnSeatLoan> {
    let presence = presence_of(page, &lender)?;
    let delegate = PublicKey::admit(presence.seat_lent_to()?).ok()?;
    let sealed = page.sealed_presence(&lender).and_then(Statement::as_presence);

    let attendance = NodeAttendance::collect(api);
    let is_lost = presence.node().is_some_and(|node| attendance.lost_for(page, &node).is_some());

    // A delegate who has declared her node lost spares the lender a week of waiting.
    let declared_lost =
        page.node_declared_lost(&delegate).filter(|node| presence.node() == Some(*node));

    let trouble = if is_lost && !SeatAvailability::new(page, &attendance).can_reach_quorum()
        || declared_lost.is_some_and(|node| is_needed_for_quorum(page, &node))
    {
        Some(SeatLoanProblem::NoQuorum)
    } else if is_lost {
        Some(SeatLoanProblem::NodeLost)
    } else if presence.has_loan_ended(page.page().head().time) {
        Some(SeatLoanProblem::Ended)
    } else if page.page().roster().power(&delegate).is_none() {
        Some(SeatLoanProblem::DelegateLeft)
    } else if presence_of(page, &delegate).is_none_or(|theirs| theirs.node != presence.node) {
        Some(SeatLoanProblem::LeftBehind)
    } else {
        None
    };

    let is_final = sealed.is_some_and(|sealed| sealed.node == presence.node);
    Some(OwnSeatLoan { lender, delegate, is_final, trouble })
}

/// Whether the other nodes hold less than a quorum.
fn is_needed_for_quorum(page: &Governance, node: &PublicKey) -> bool {
    let mut electorate = page.electorate();
    electorate.power.remove(&node.raw());
    electorate.power.values().sum::<u64>() < electorate.quorum
}

fn preview_seat_loan(
    api: Api<'_>,
    page: &Governance,
    lender: PublicKey,
    delegate: PublicKey,
) -> SeatLoanPreview {
    let target = find_loan_target_node(api, page, lender, delegate);
    let present = presence_of(page, &lender).and_then(Presence::node);
    let needs_consent =
        target.as_ref().is_ok_and(|target| target.risk.is_some() && Some(target.node) != present);

    SeatLoanPreview { page: page.page().name().clone(), delegate, target, needs_consent }
}

/// The node that the delegate's seat names, with the lender's seat added.
fn find_loan_target_node(
    api: Api<'_>,
    page: &Governance,
    lender: PublicKey,
    delegate: PublicKey,
) -> Result<NodePower, SeatLoanObstacle> {
    let roster = page.page().roster();
    if roster.power(&delegate).is_none() {
        return Err(SeatLoanObstacle::NotMember);
    }

    let node =
        presence_of(page, &delegate).and_then(Presence::node).ok_or(SeatLoanObstacle::NoNode)?;
    let presence = presence_of(page, &lender);
    if node == api.node.key() || presence.is_some_and(|presence| presence.lists_machine(&node)) {
        return Err(SeatLoanObstacle::OwnMachine);
    }
    if !page.is_members_machine(&node) {
        return Err(SeatLoanObstacle::NoOwner);
    }
    if NodeAttendance::collect(api).lost_for(page, &node).is_some() {
        return Err(SeatLoanObstacle::NodeLost);
    }
    if find_unsealed_signing_node(api.node, page, &lender).is_some_and(|unsealed| unsealed != node)
    {
        return Err(SeatLoanObstacle::Unsealed);
    }

    let mut seats = page.seats_by_node().remove(&node).unwrap_or_default();
    // Several members may share the node.
    if !page.is_seat_lent(&delegate) {
        seats.owner = Some(delegate);
    }
    if !page.seats().any(|seat| seat == (lender, node)) {
        seats.seats += 1;
        seats.borrowed += 1;
        seats.power += u64::from(roster.power(&lender).unwrap_or_default());
    }
    Ok(report_node_power(api, page, node, &seats))
}

fn report_node_power(
    api: Api<'_>,
    page: &Governance,
    node: PublicKey,
    seats: &NodeSeats,
) -> NodePower {
    let total = page.page().roster().total();

    NodePower {
        node,
        owner: seats.owner,
        is_this: node == api.node.key(),
        seats: seats.seats,
        borrowed: seats.borrowed,
        share_bp: (seats.power * u64::from(BASIS_POINTS) / total) as u32,
        risk: SingleNodeRisk::for_power(seats.power, page.seal_quorum(), total),
    }
}
