//! Summarizes the successors of a whole page or a light copy, for readers and for the voters of its parent (G17).

use djdns_api::{
    reader_news::{DifferenceCounts, SuccessorCandidate, SuccessorNews},
    shares::PowerShares,
    successors::{SuccessorComparison, TruncatedList},
};
use djdns_governance::{Governance, successors::EndorsedPage};
use djdns_node::{Node, successors::SUCCESSORS_MAX};
use djdns_page::genesis::Genesis;
use djdns_sync::{endorsements::EndorsementReport, light_copy::LightCopy};

/// The members in each list of a light copy's card (choice: a screen).
pub(crate) const ITEMS_MAX: usize = 12;

/// The successors of a whole page.
pub(crate) fn summarize_full_page(node: &Node, old: &Governance) -> SuccessorNews {
    let page = old.page();
    let candidate = |endorsed: &EndorsedPage| {
        let new = node.page(&endorsed.page).filter(|new| !new.page().is_demonstration());
        let compared =
            new.map(|new| (new.page().name().clone(), node.successor_differences(old, &new)));
        SuccessorCandidate { page: endorsed.page, power: endorsed.power, compared }
    };

    let hearing = node.member_activity(old);
    SuccessorNews {
        page: page.id(),
        name: page.name().clone(),
        selector: node.name_selector(page),
        shares: PowerShares::of(page.roster().iter().map(|(_, power)| power)),
        hearing,
        successors: hearing
            .rank(old.endorsed_successors())
            .iter()
            .take(SUCCESSORS_MAX)
            .map(candidate)
            .collect(),
    }
}

/// The successors of a light copy's page.
pub(crate) fn summarize_light_copy(
    node: &Node,
    copy: &LightCopy,
    report: &EndorsementReport,
) -> SuccessorNews {
    let candidate = |endorsed: &EndorsedPage| {
        let compared = report.successor_genesis(&endorsed.page).and_then(|new| {
            let differences = DifferenceCounts::from(&compare_with_genesis(report, new)?);
            Some((new.raw().name.clone(), DifferenceCounts { records: None, ..differences }))
        });
        SuccessorCandidate { page: endorsed.page, power: endorsed.power, compared }
    };

    let hearing = node.light_copy_member_activity(copy, report);
    SuccessorNews {
        page: copy.id(),
        name: copy.name.clone(),
        selector: light_copy_selector(node, copy),
        shares: member_vote_shares(report),
        hearing,
        successors: hearing
            .rank(report.endorsed_successors(&copy.id()))
            .iter()
            .take(SUCCESSORS_MAX)
            .map(candidate)
            .collect(),
    }
}

/// Compares the founders and parameters of a successor with the old page. `None` if peers have not shown all old participants.
pub(crate) fn compare_with_genesis(
    report: &EndorsementReport,
    new: &Genesis,
) -> Option<SuccessorComparison> {
    let old = report.all_members()?;
    let founders = new.roster();

    let left_out = old.iter().filter(|(key, _)| founders.power(key).is_none());
    let added = founders.iter().filter(|(key, _)| !old.contains_key(*key));
    let changed_power = old.iter().filter_map(|(key, before)| {
        let after = founders.power(key).filter(|after| after != before)?;
        Some((*key, *before, after))
    });

    let rows = report.parameters().rows().into_iter().zip(new.raw().parameters.rows());
    let parameters = rows
        .filter(|((_, before), (_, after))| before != after)
        .map(|((name, before), (_, after))| (name.to_owned(), before, after));

    Some(SuccessorComparison {
        same_names: 0,
        records: TruncatedList::new([], 0),
        is_renaming_invalid: false,
        dropped_links: TruncatedList::new([], 0),
        left_out: TruncatedList::new(left_out.map(|(key, power)| (*key, *power)), ITEMS_MAX),
        added: TruncatedList::new(added.map(|(key, power)| (*key, power)), ITEMS_MAX),
        changed_power: TruncatedList::new(changed_power, ITEMS_MAX),
        parameters: parameters.collect(),
        founding: None,
    })
}

pub(crate) fn member_vote_shares(report: &EndorsementReport) -> PowerShares {
    let members = report.all_members();
    members.map_or(PowerShares::from_total_power(report.total_power()), |all| {
        PowerShares::of(all.into_values())
    })
}

pub(crate) fn light_copy_selector(node: &Node, copy: &LightCopy) -> String {
    if node.is_linked_by_light_copy(copy) { copy.name.to_string() } else { copy.id().short() }
}
