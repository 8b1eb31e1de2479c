//! Handles the requests about successors for a page of which this node has only a light copy (G17, N12).
//!
//! The records of the two pages are not compared, and with more than 1,024 members nothing is. After a switch, the node has a light copy
//! of the successor. While nodes with over 30 % of the power still attest the old page, a light copy reports a split where a whole copy
//! offers the switch.

use super::{
    Api, petitions,
    successor_summary::{
        ITEMS_MAX, compare_with_genesis, light_copy_selector, member_vote_shares,
        summarize_light_copy,
    },
};
use crate::{
    api::{
        error::page::PageError,
        reader_news::{MemberActivity, SuccessorCandidate, SuccessorNews, SuccessorSupport},
        request::Failure,
        shares::PowerShares,
        successors::{
            StoredSuccessor, Succession, Successor, SuccessorAnswer, SuccessorRequest,
            TruncatedList,
        },
    },
    governance::{seal::quorum, successors::EndorsedPage},
    id::Id,
    node::{Node, select::stored_name, successors::SUCCESSORS_MAX},
    sync::{endorsements::EndorsementReport, light_copy::LightCopy},
};

/// `None` unless the request is about a light copy.
pub(super) fn handle(
    api: Api<'_>,
    request: &SuccessorRequest,
) -> Result<Option<SuccessorAnswer>, Failure> {
    let node = api.node;
    let copy = match request {
        SuccessorRequest::Show { page, .. } => {
            node.select_light_copy(page).filter(|_| node.select(page).is_err())
        }
        SuccessorRequest::Fetch { page, .. }
        | SuccessorRequest::Switch { page, .. }
        | SuccessorRequest::Decline { page, .. } => node.light_copy(page),
        _ => None,
    };
    let Some(copy) = copy else { return Ok(None) };

    let id = copy.id();
    let genesis =
        |successor: &Id| node.endorsement_report(&id)?.successor_genesis(successor).cloned();
    Ok(match request {
        SuccessorRequest::Show { .. } => {
            if let Some(peers) = api.peers() {
                peers.fetch_endorsements(id);
            }
            Some(SuccessorAnswer::Successions(vec![report_succession(node, &copy)]))
        }
        SuccessorRequest::Fetch { successor, .. } => {
            if let Some(genesis) = genesis(successor) {
                petitions::light::fetch_page_for_request(
                    api,
                    genesis.raw().name.clone(),
                    *successor,
                )?;
            }
            Some(SuccessorAnswer::Fetched(stored_name(node, successor).is_some()))
        }
        SuccessorRequest::Switch { successor: Some(successor), .. } => {
            let unknown = || PageError::Unknown { selector: successor.to_string() };
            node.switch_light_copy(&copy, &genesis(successor).ok_or_else(unknown)?)?;
            Some(SuccessorAnswer::Done)
        }
        SuccessorRequest::Decline { successor, .. } => {
            let endorsed =
                node.endorsement_report(&id).map(|report| report.endorsed_successors(&id));
            let endorsed =
                endorsed.into_iter().flatten().find(|endorsed| endorsed.page == *successor);
            node.decline_successor(id, *successor, endorsed.map_or(0, |endorsed| endorsed.power))?;
            Some(SuccessorAnswer::Done)
        }
        _ => None,
    })
}

/// The news for the reader of a light copy. `None` if she is not told.
pub(super) fn build_reader_news(node: &Node, id: &Id) -> Option<SuccessorNews> {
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
