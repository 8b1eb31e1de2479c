//! Finds the changes that became final by an approval that its voter had taken back (S4).
//!
//! The voter's machine has both ballots and the seal, so nothing is stored for this news.
//!
//! A withdrawal comes too late if enough machines have already agreed to seal the change. The inbox, `status`, the console and a notice
//! then show the command that undoes it. They do so only on the machine on which the vote was taken back, for 30 days or until the name
//! changes again.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use djdns_api::{
    failure::Failure,
    news::{ClubNews, NewsItem, NewsKind},
};
use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{
    Governance,
    ballot::Choice,
    history::Outcome,
    operation::{Register, Track},
    seal::Contents,
};
use djdns_history::Records;
use djdns_node::Node;

use super::survey;

/// How long an overridden withdrawal is news (choice: longer than a holiday).
const NEWS_LIFETIME: Duration = Duration::from_hours(30 * 24);
/// The most notices about a page (choice: more than a person reads).
const ITEMS_MAX: usize = 16;
/// A voter's newest rejections and withdrawals that are looked at (choice: a month of a busy club, in milliseconds).
const DISSENTS_MAX: usize = 64;

pub(crate) fn collect_news(node: &Node, keys: &[PublicKey]) -> Result<Vec<ClubNews>, Failure> {
    let mut clubs = Vec::new();
    for (page, voters) in survey::select_clubs(node, survey::in_order(node), keys) {
        let Some(oldest) = page.first_seal_since((node.timestamp() - NEWS_LIFETIME).0) else {
            continue;
        };

        let records = node.records(&page.page().id())?;
        let mut ids = BTreeSet::new();
        for voter in &voters {
            for (height, disputed) in list_disputed(&records, &page, voter, oldest.height)? {
                let Some(seal) = records.seal(height)? else { continue };
                let approvals = list_approvals(node, &page, &records.contents(&seal)?, voter);
                ids.extend(select_overridden(approvals, &disputed));
            }
        }

        let item = |id| NewsItem { id, kind: NewsKind::Overridden };
        let items: Vec<NewsItem> = ids.into_iter().take(ITEMS_MAX).map(item).collect();
        if !items.is_empty() {
            clubs.push(ClubNews::new(&page, items));
        }
    }
    Ok(clubs)
}

/// Sealed operations, each with whether it is still in effect.
type DisputedOperations = BTreeMap<Id, bool>;

/// The operations that were sealed at `lowest` or later without the voter's approval, and lacked votes by the ballots on this
/// machine. They are listed by the heights of their seals.
fn list_disputed(
    records: &Records<'_>,
    page: &Governance,
    voter: &PublicKey,
    lowest: u64,
) -> Result<BTreeMap<u64, DisputedOperations>, Failure> {
    let rules = page.page().parameters();
    let members = page.page().roster().len();

    let mut disputed: BTreeMap<u64, DisputedOperations> = BTreeMap::new();
    for dissent in records.dissents_by(voter).take(DISSENTS_MAX) {
        let Some(target) = records.proposal(&dissent?.target)? else { continue };
        for id in target.operations() {
            let Some(ended) = page.ended(&id) else { continue };
            let (Outcome::Sealed(height), Some(tally)) = (ended.outcome, ended.tally) else {
                continue;
            };
            if height < lowest || tally.is_eligible(Track::Two, rules, members) {
                continue;
            }

            let Some(record) = records.proposal(&id)? else { continue };
            let Some(change) = record.change() else { continue };
            let approves = records.vote(&id, voter)?.is_none_or(|it| it.choice == Choice::Approve);
            if approves || tally.is_eligible(change.track(), rules, members) {
                continue;
            }

            // After another change of the same name there is nothing left to undo.
            let register = change.register();
            let is_in_effect = register == Register::Roster || page.version(&register) == id;
            disputed.entry(height).or_default().insert(id, is_in_effect);
        }
    }
    Ok(disputed)
}

/// The disputed operations among the approved. A batch stands for its operations if all of them are disputed.
fn select_overridden(approvals: BTreeMap<Id, Vec<Id>>, disputed: &DisputedOperations) -> Vec<Id> {
    let is_in_effect = |id: &Id| disputed.get(id) == Some(&true);

    let mut found = Vec::new();
    for (target, operations) in approvals {
        if !operations.iter().all(|id| disputed.contains_key(id)) {
            found.extend(operations.into_iter().filter(is_in_effect).take(ITEMS_MAX));
        } else if operations.iter().any(is_in_effect) {
            found.push(target);
        }
    }
    found
}

/// The operations and batches that the voter approves in the ballots of a seal, each with its operations.
fn list_approvals(
    node: &Node,
    page: &Governance,
    contents: &Contents,
    voter: &PublicKey,
) -> BTreeMap<Id, Vec<Id>> {
    let read = |id: &Id| node.stored_statement(&page.page().id(), id);
    let ballots = contents.ballots.iter().filter_map(read);

    let mut approvals = BTreeMap::new();
    for statement in ballots.filter(|statement| statement.author() == *voter) {
        let Some(ballot) = statement.as_ballot() else { continue };
        for (target, _) in ballot.rows.iter().filter(|(_, choice)| *choice == Choice::Approve) {
            if contents.operations.contains(target) {
                approvals.insert(*target, vec![*target]);
            } else if contents.batches.contains(target)
                && let Some(statement) = read(target)
                && let Some(batch) = statement.as_batch()
            {
                approvals.insert(*target, batch.operations.clone());
            }
        }
    }
    approvals
}
