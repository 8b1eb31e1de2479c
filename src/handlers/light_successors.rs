//! Handles the requests about successors for a page of which this node has only a light copy (G17, N12).
//!
//! The records of the two pages are not compared, and with more than 1,024 members nothing is. After a switch, the node has a light copy
//! of the successor. While nodes with over 30 % of the power still attest the old page, a light copy reports a split where a whole copy
//! offers the switch.

use djdns_api::{
    error::page::PageError,
    failure::Failure,
    reader_news::{MemberActivity, SuccessorCandidate, SuccessorNews, SuccessorSupport},
    shares::PowerShares,
    successors::{StoredSuccessor, Succession, Successor, TruncatedList},
};
use djdns_base::id::Id;
use djdns_governance::{seal::quorum, successors::EndorsedPage};
use djdns_node::{Node, select::stored_name, successors::SUCCESSORS_MAX};
use djdns_sync::{endorsements::EndorsementReport, light_copy::LightCopy};

use super::{
    Api, petitions,
    successor_summary::{
        ITEMS_MAX, compare_with_genesis, light_copy_selector, member_vote_shares,
        summarize_light_copy,
    },
};

/// The successors of a light copy's page, after a request for their endorsements.
pub(crate) fn fetch_succession(api: Api<'_>, copy: &LightCopy) -> Succession {
    if let Some(peers) = api.peers() {
        peers.fetch_endorsements(copy.id());
    }
    report_succession(api.node, copy)
}

/// Returns whether the successor is stored now.
pub(crate) fn fetch_successor(api: Api<'_>, page: Id, successor: Id) -> Result<bool, Failure> {
    let report = api.node.endorsement_report(&page);
    if let Some(genesis) = report.as_ref().and_then(|report| report.successor_genesis(&successor)) {
        petitions::light::fetch_page_for_request(api, genesis.raw().name.clone(), successor)?;
    }
    Ok(stored_name(api.node, &successor).is_some())
}

pub(crate) fn switch_to_successor(
    node: &Node,
    copy: &LightCopy,
    successor: Id,
) -> Result<(), Failure> {
    let report = node.endorsement_report(&copy.id());
    let genesis = report.as_ref().and_then(|report| report.successor_genesis(&successor));
    let genesis = genesis.ok_or_else(|| PageError::Unknown { selector: successor.to_string() })?;
    node.switch_light_copy(copy, genesis)
}

/// The news for the reader of a light copy. `None` if she is not told.
pub(crate) fn build_reader_news(node: &Node, id: &Id) -> Option<SuccessorNews> {
    let report = node.endorsement_report(id)?;
    let copy = node.light_copy(id)?;
    let news = summarize_light_copy(node, &copy, &report);

    let is_news = |candidate: &SuccessorCandidate| {
        news.support_for(candidate) != SuccessorSupport::Few
            && !node.is_declined_for_light_copy(
                id,
                &candidate.page,
                candidate.power,
                report.total_power(),
            )
    };
    news.successors.iter().any(is_news).then_some(news)
}

fn report_succession(node: &Node, copy: &LightCopy) -> Succession {
    let id = copy.id();
    let report = node.endorsement_report(&id);
    let report = report.as_deref();

    let total_power = report.map_or(copy.seal.signed().1, EndorsementReport::total_power);
    let parameters = report.map_or(&copy.seal.parameters, EndorsementReport::parameters);
    let unknown = || MemberActivity::unknown(total_power, parameters);
    let hearing =
        report.map_or_else(unknown, |report| node.light_copy_member_activity(copy, report));

    let endorsed = hearing.rank(report.map_or_default(|report| report.endorsed_successors(&id)));
    let successor = |endorsed: &EndorsedPage| Successor {
        page: endorsed.page,
        endorsers: TruncatedList::new(endorsed.endorsers.iter().copied(), ITEMS_MAX),
        power: endorsed.power,
        is_endorsed_by_user: false,
        is_declined: node.is_declined_for_light_copy(
            &id,
            &endorsed.page,
            endorsed.power,
            total_power,
        ),
        stored: report
            .and_then(|report| report_stored_successor(node, copy, report, &endorsed.page)),
    };
    let first = endorsed.iter().take(SUCCESSORS_MAX).map(successor).collect();

    Succession {
        page: id,
        name: copy.name.clone(),
        selector: light_copy_selector(node, copy),
        shares: report.map_or(PowerShares::from_total_power(total_power), member_vote_shares),
        total_power,
        track1_power: quorum(parameters.track1_bp, total_power),
        track2_power: quorum(parameters.track2_bp, total_power),
        hearing,
        is_light: true,
        successors: TruncatedList { first, count: endorsed.len() },
        switched_to: None,
        own_keys: Vec::new(),
        missed_changes: 0,
        missed_removals: TruncatedList::new([], 0),
    }
}

/// A successor as it was founded. Who hosts it is not known.
fn report_stored_successor(
    node: &Node,
    copy: &LightCopy,
    report: &EndorsementReport,
    id: &Id,
) -> Option<StoredSuccessor> {
    let genesis = report.successor_genesis(id)?;
    let name = &genesis.raw().name;
    let roster = genesis.roster();

    let comparison = compare_with_genesis(report, genesis);
    let left_out = comparison.iter().flat_map(|comparison| &comparison.left_out.first);
    let last_seen = left_out.map(|(key, _)| report.last_attested(key)).collect();
    let current = node.page_replaced_by(name, id);

    Some(StoredSuccessor {
        founding: None,
        name: name.clone(),
        height: 0,
        members: roster.len(),
        shares: PowerShares::of(roster.iter().map(|(_, power)| power)),
        quorum: quorum(genesis.raw().parameters.track2_bp, roster.total()),
        hosted_power: roster.total(),
        able_power: roster.total(),
        own_keys: Vec::new(),
        displaces: current.filter(|current| *current != copy.id()),
        comparison,
        last_seen,
    })
}
