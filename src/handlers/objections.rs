//! Finds the rejections of a member's proposals, whether she can still correct them or they have passed.
//!
//! `status`, the inbox and the console show the objections to an open proposal until it is corrected, withdrawn or decided. Each
//! objection is one notice. On a large page they become one summary, which is sent again when 10, 100 and 1,000 members object.
//!
//! If the proposal passes, its author gets one notice of an objection, unless she had one while the vote was open. Once the change is
//! final, the inbox and the console list it once, with the reasons and the way to undo it.

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::{
    failure::Failure,
    news::{ClubNews, NewsItem, NewsKind},
};
use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{Governance, Proposal, State, agenda, ballot::Choice, history::Outcome};
use djdns_node::Node;

use super::survey;

/// The largest page on which each objection is news by itself (choice: a club whose members know each other).
const SINGLE_OBJECTIONS_ROSTER_MAX: usize = 30;
/// A member's newest proposals that are looked at (choice: a month of a busy member, in milliseconds).
const PROPOSALS_READ_MAX: usize = 128;
/// The final proposals whose objections are news (choice: more than a person reads).
const DISPUTED_MAX: usize = 16;
/// The operations of a batch whose votes are read (choice: most objections are to all of it).
const OPERATIONS_MAX: usize = 32;

/// The objections to the proposals of these keys that still wait for votes. A defeat is a setback instead.
pub(crate) fn collect_news(node: &Node, keys: &[PublicKey]) -> Vec<ClubNews> {
    let mut clubs = Vec::new();
    for (page, _) in survey::select_clubs(node, survey::in_order(node), keys) {
        let mut items = Vec::new();
        for item in agenda::list_items(&page) {
            let correctable =
                item.viable_operations().filter(|operation| !item.is_operation_stranded(operation));
            items.extend(rejections_to_news(&page, item.id(), list_objections(correctable, keys)));
        }
        clubs.extend((!items.is_empty()).then(|| ClubNews::new(&page, items)));
    }
    clubs
}

/// The objections to the recent proposals of these keys that have enough votes, or are final.
pub(crate) fn collect_outvoted(node: &Node, keys: &[PublicKey]) -> Result<Vec<ClubNews>, Failure> {
    let mut clubs = Vec::new();
    for (page, _) in survey::select_clubs(node, survey::in_order(node), keys) {
        let has_passed = |operation: &&Proposal| {
            matches!(page.state(operation), State::Ratified | State::Passed)
        };

        let mut items = Vec::new();
        for item in agenda::list_items(&page) {
            let passed = item.operations.iter().copied().filter(has_passed);
            items.extend(rejections_to_news(&page, item.id(), list_objections(passed, keys)));
        }

        for (id, objections) in list_final_objections(node, &page, keys)? {
            items.extend(rejections_to_news(&page, id, objections));
        }
        clubs.extend((!items.is_empty()).then(|| ClubNews::new(&page, items)));
    }
    Ok(clubs)
}

/// The ballot and the words of each objector.
type Objections = BTreeMap<PublicKey, (Id, String)>;

/// The proposals of these keys that became final against a rejection in the last 30 days.
fn list_final_objections(
    node: &Node,
    page: &Governance,
    keys: &[PublicKey],
) -> Result<BTreeMap<Id, Objections>, Failure> {
    let lowest = page.first_seal_since(0).map_or(0, |head| head.height);
    let is_disputed = |id: &Id| {
        page.ended(id).is_some_and(|ended| {
            matches!(ended.outcome, Outcome::Sealed(height) if height >= lowest)
                && ended.tally.is_some_and(|tally| tally.reject > 0)
        })
    };

    let records = node.records(&page.page().id())?;
    let mut disputed: BTreeMap<Id, Objections> = BTreeMap::new();
    let mut seen = BTreeSet::new();
    for record in keys.iter().flat_map(|key| records.proposals_by(key).take(PROPOSALS_READ_MAX)) {
        let record = record?;
        for id in record.operations().into_iter().filter(is_disputed).take(OPERATIONS_MAX) {
            // A corrected batch shares operations with its correction, which is read first.
            if !seen.insert(id) {
                continue;
            }

            let is_whole = matches!(record.outcome, Some(Outcome::Sealed(_)));
            let objections = disputed.entry(if is_whole { record.id() } else { id }).or_default();
            for vote in records.votes(&id)? {
                if vote.choice == Choice::Reject && vote.voter != record.author() {
                    objections.insert(vote.voter, (vote.ballot, vote.reason.shown()));
                }
            }
        }
        if disputed.len() >= DISPUTED_MAX {
            break;
        }
    }
    Ok(disputed)
}

/// The objection of each member who rejects one of the operations that one of these keys has proposed, and still approves.
fn list_objections<'p>(
    operations: impl Iterator<Item = &'p Proposal>,
    keys: &[PublicKey],
) -> Objections {
    let is_own = |operation: &&Proposal| {
        let approves =
            |key| operation.vote_by(key).is_some_and(|vote| vote.choice == Choice::Approve);
        keys.iter().any(|key| operation.is_proposed_by(key) && approves(key))
    };

    let mut objections = Objections::new();
    for operation in operations.filter(is_own) {
        for (voter, cast) in operation.cast().filter(|(_, cast)| cast.choice == Choice::Reject) {
            let objection = || (cast.ballot.id(), cast.ballot.reason().shown());
            objections.entry(*voter).or_insert_with(objection);
        }
    }
    objections
}

fn rejections_to_news(page: &Governance, id: Id, objections: Objections) -> Vec<NewsItem> {
    if !objections.is_empty() && page.page().roster().len() > SINGLE_OBJECTIONS_ROSTER_MAX {
        return vec![NewsItem { id, kind: NewsKind::Objections { voters: objections.len() } }];
    }
    let news = |(voter, (ballot, reason))| NewsKind::Objection { ballot, voter, reason };
    objections.into_iter().map(news).map(|kind| NewsItem { id, kind }).collect()
}
