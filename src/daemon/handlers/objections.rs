//! Finds the rejections of a member's open proposals, which she can still correct.

use std::collections::BTreeMap;

use super::survey;
use crate::{
    api::news::{ClubNews, NewsItem, NewsKind},
    governance::{
        Governance, Proposal,
        agenda::{self, AgendaItem},
        ballot::Choice,
        petition::citation::Citation,
        statement::Statement,
    },
    key::PublicKey,
    node::Node,
};

/// The largest page on which each objection is news by itself (choice: a club whose members know each other).
const SINGLE_OBJECTIONS_ROSTER_MAX: usize = 30;

/// The objections to the proposals of these keys that still wait for votes. A defeat is a setback instead.
pub(super) fn collect(node: &Node, keys: &[PublicKey]) -> Vec<ClubNews> {
    let mut clubs = Vec::new();
    for page in survey::in_order(node) {
        let is_member = keys.iter().any(|key| page.page().roster().power(key).is_some());
        if !is_member || !node.role(page.page()).has_votes() {
            continue;
        }

        let mut items = Vec::new();
        for item in agenda::of(&page) {
            let kinds = news_of(&page, &rejections(&item, keys));
            items.extend(kinds.into_iter().map(|kind| NewsItem { id: item.id(), kind }));
        }

        if !items.is_empty() {
            let name = page.page().name().clone();
            clubs.push(ClubNews { page: name, page_id: page.page().id(), items });
        }
    }
    clubs
}

/// The ballot of each member who rejects a part of an item that one of these keys has proposed, and still approves.
fn rejections<'p>(
    item: &AgendaItem<'p>,
    keys: &[PublicKey],
) -> BTreeMap<&'p PublicKey, &'p Statement> {
    let is_own = |operation: &&Proposal| {
        let approves = |key| operation.cast_of(key).is_some_and(|it| it.choice == Choice::Approve);
        keys.iter().any(|key| operation.is_proposed_by(key) && approves(key))
    };

    let mut ballots = BTreeMap::new();
    for operation in item.viable().filter(is_own).filter(|operation| !item.strands(operation)) {
        for (voter, cast) in operation.cast().filter(|(_, cast)| cast.choice == Choice::Reject) {
            ballots.entry(voter).or_insert(&cast.ballot);
        }
    }
    ballots
}

fn news_of(page: &Governance, ballots: &BTreeMap<&PublicKey, &Statement>) -> Vec<NewsKind> {
    if !ballots.is_empty() && page.page().roster().len() > SINGLE_OBJECTIONS_ROSTER_MAX {
        return vec![NewsKind::Objections { voters: ballots.len() }];
    }

    let mut news = Vec::new();
    for (voter, ballot) in ballots {
        let reason = ballot.as_ballot().map_or("", |ballot| Citation::own_reason(&ballot.reason));
        news.push(NewsKind::Objection {
            ballot: ballot.id(),
            voter: **voter,
            reason: reason.to_owned(),
        });
    }
    news
}
