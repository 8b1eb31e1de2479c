//! Finds the rejections of a member's proposals, whether she can still correct them or they have passed.
//!
//! `status`, the inbox and the console show the objections to an open proposal until it is corrected, withdrawn or decided. Each
//! objection is one notice. On a large page they become one summary, which is sent again when 10, 100 and 1,000 members object.
//!
//! If the proposal passes, its author gets one notice of an objection, unless she had one while the vote was open. Once the change is
//! final, the inbox and the console list it once, with the reasons and the way to undo it.

use std::collections::BTreeMap;

use djdns_api::{
    failure::Failure,
    news::{ClubNews, NewsItem, NewsKind},
};
use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{
    Governance, Proposal, State, agenda, ballot::Choice, history::Outcome, statement::Statement,
};
use djdns_node::Node;

use super::{review::past::proposal::outvoted_ballots, survey};

/// The largest page on which each objection is news by itself (choice: a club whose members know each other).
const SINGLE_OBJECTIONS_ROSTER_MAX: usize = 30;
/// The newest seals of a page whose objections are read from the log, and the operations of each (choice: a few milliseconds).
const SEALS_MAX: usize = 4;
const OPERATIONS_MAX: usize = 32;

/// The objections to the proposals of these keys that still wait for votes. A defeat is a setback instead.
pub(super) fn collect_news(node: &Node, keys: &[PublicKey]) -> Vec<ClubNews> {
    let mut clubs = Vec::new();
    for page in clubs_of(node, keys) {
        let mut items = Vec::new();
        for item in agenda::list_items(&page) {
            let correctable =
                item.viable_operations().filter(|operation| !item.is_operation_stranded(operation));
            let kinds = rejections_to_news(&page, &find_rejecting_ballots(correctable, keys));
            items.extend(kinds.into_iter().map(|kind| NewsItem { id: item.id(), kind }));
        }
        clubs.extend(club_news(&page, items));
    }
    clubs
}

/// The objections to the recent proposals of these keys that have enough votes, or are final.
pub(super) fn collect_outvoted(node: &Node, keys: &[PublicKey]) -> Result<Vec<ClubNews>, Failure> {
    let mut clubs = Vec::new();
    for page in clubs_of(node, keys) {
        let has_passed = |operation: &&Proposal| {
            matches!(page.state(operation), State::Ratified | State::Passed)
        };

        let mut items = Vec::new();
        for item in agenda::list_items(&page) {
            let passed = item.operations.iter().copied().filter(has_passed);
            let kinds = rejections_to_news(&page, &find_rejecting_ballots(passed, keys));
            items.extend(kinds.into_iter().map(|kind| NewsItem { id: item.id(), kind }));
        }

        for operations in disputed_operations(&page, keys).values() {
            for (id, ballots) in outvoted_ballots(node, &page, operations)? {
                let kinds = rejections_to_news(&page, &ballots.iter().collect());
                items.extend(kinds.into_iter().map(|kind| NewsItem { id, kind }));
            }
        }
        clubs.extend(club_news(&page, items));
    }
    Ok(clubs)
}

/// The pages in which one of these keys votes.
fn clubs_of(node: &Node, keys: &[PublicKey]) -> Vec<Governance> {
    let mut pages = survey::in_order(node);
    pages.retain(|page| {
        let is_member = keys.iter().any(|key| page.page().roster().power(key).is_some());
        is_member && node.page_role(page.page()).is_user_asked_to_vote()
    });
    pages
}

fn club_news(page: &Governance, items: Vec<NewsItem>) -> Option<ClubNews> {
    let name = page.page().name().clone();
    (!items.is_empty()).then(|| ClubNews { page: name, page_id: page.page().id(), items })
}

/// The operations of these keys that became final against a rejection in the last 30 days, by the height of their seal.
fn disputed_operations(page: &Governance, keys: &[PublicKey]) -> BTreeMap<u64, Vec<Id>> {
    let lowest = page.known_seals().map(|head| head.height).min().unwrap_or(0);

    let mut disputed: BTreeMap<u64, Vec<Id>> = BTreeMap::new();
    for (id, ended) in page.closed().take_while(|(_, ended)| ended.outcome.height() >= lowest) {
        let Outcome::Sealed(height) = ended.outcome else { continue };
        let is_own = ended.author.is_some_and(|author| keys.contains(&author));
        if !is_own || ended.tally.is_none_or(|tally| tally.reject == 0) {
            continue;
        }
        if disputed.len() == SEALS_MAX && !disputed.contains_key(&height) {
            break;
        }

        let operations = disputed.entry(height).or_default();
        if operations.len() < OPERATIONS_MAX {
            operations.push(*id);
        }
    }
    disputed
}

/// The ballot of each member who rejects one of the operations that one of these keys has proposed, and still approves.
fn find_rejecting_ballots<'p>(
    operations: impl Iterator<Item = &'p Proposal>,
    keys: &[PublicKey],
) -> BTreeMap<&'p PublicKey, &'p Statement> {
    let is_own = |operation: &&Proposal| {
        let approves =
            |key| operation.vote_by(key).is_some_and(|vote| vote.choice == Choice::Approve);
        keys.iter().any(|key| operation.is_proposed_by(key) && approves(key))
    };

    let mut ballots = BTreeMap::new();
    for operation in operations.filter(is_own) {
        for (voter, cast) in operation.cast().filter(|(_, cast)| cast.choice == Choice::Reject) {
            ballots.entry(voter).or_insert(&cast.ballot);
        }
    }
    ballots
}

fn rejections_to_news(
    page: &Governance,
    ballots: &BTreeMap<&PublicKey, &Statement>,
) -> Vec<NewsKind> {
    if !ballots.is_empty() && page.page().roster().len() > SINGLE_OBJECTIONS_ROSTER_MAX {
        return vec![NewsKind::Objections { voters: ballots.len() }];
    }

    let mut news = Vec::new();
    for (voter, ballot) in ballots {
        news.push(NewsKind::Objection {
            ballot: ballot.id(),
            voter: **voter,
            reason: ballot.reason().shown(),
        });
    }
    news
}
