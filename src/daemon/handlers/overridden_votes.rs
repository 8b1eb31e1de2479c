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

use djdns_api::news::{ClubNews, NewsItem, NewsKind};
use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_governance::{
    Governance,
    ballot::Choice,
    history::Outcome,
    operation::{Change, Register, Track},
    seal::SealRecord,
};
use djdns_node::{Node, log::rewrite::decode_seal_record};

use super::{last_votes::read_last_choices, survey};

/// How long an overridden withdrawal is news (choice: longer than a holiday).
const NEWS_LIFETIME: Duration = Duration::from_hours(30 * 24);
/// The newest seals of a page that are read, and the most notices about it (choice: more than a person reads).
const SEALS_MAX: usize = 16;
const ITEMS_MAX: usize = 16;
/// The newest operations of a page whose track is read from the log (choice: a few milliseconds).
const LOOKUPS_MAX: usize = 64;

pub(super) fn collect_news(node: &Node, keys: &[PublicKey]) -> Vec<ClubNews> {
    let mut clubs = Vec::new();
    for page in survey::in_order(node) {
        let is_member = |key: &&PublicKey| page.page().roster().power(key).is_some();
        let voters: Vec<&PublicKey> = keys.iter().filter(is_member).collect();
        if voters.is_empty() || !node.page_role(page.page()).is_user_asked_to_vote() {
            continue;
        }

        let mut ids = BTreeSet::new();
        for (seal, disputed) in disputed_operations(node, &page) {
            for voter in &voters {
                ids.extend(find_overridden_operations(node, &page, &seal, &disputed, voter));
            }
        }

        let item = |id| NewsItem { id, kind: NewsKind::Overridden };
        let items: Vec<NewsItem> = ids.into_iter().take(ITEMS_MAX).map(item).collect();
        if !items.is_empty() {
            let name = page.page().name().clone();
            clubs.push(ClubNews { page: name, page_id: page.page().id(), items });
        }
    }
    clubs
}

/// The recently sealed operations that lacked votes by the ballots on this machine, under the ids of their seals.
fn disputed_operations(node: &Node, page: &Governance) -> BTreeMap<Id, BTreeSet<Id>> {
    let now = node.timestamp();
    let recent = page.known_seals().filter(|head| now < Timestamp(head.time) + NEWS_LIFETIME);
    let seals: BTreeMap<u64, Id> = recent.map(|head| (head.height, head.seal)).collect();
    let rules = page.page().parameters();
    let members = page.page().roster().len();

    let mut disputed: BTreeMap<Id, BTreeSet<Id>> = BTreeMap::new();
    let mut lookups = 0;
    for (id, ended) in page.closed() {
        let Some(seal) = seals.get(&ended.outcome.height()) else { break };
        let (Outcome::Sealed(_), Some(tally)) = (ended.outcome, ended.tally) else { continue };
        let passes = |track| tally.is_eligible(track, rules, members);
        if passes(Track::Two) {
            continue;
        }

        // A change of members or links needs more votes, and only the log says whether this is such a change.
        if passes(Track::One) {
            lookups += 1;
            let change = (lookups <= LOOKUPS_MAX).then(|| find_change(node, page, id)).flatten();
            if change.is_none_or(|change| change.track() == Track::One) {
                continue;
            }
        }

        if disputed.len() == SEALS_MAX && !disputed.contains_key(seal) {
            break;
        }
        disputed.entry(*seal).or_default().insert(*id);
    }
    disputed
}

/// The operations among `disputed` for which a seal lists an approval that the voter has taken back. A batch stands for
/// its operations if that holds for all of them.
fn find_overridden_operations(
    node: &Node,
    page: &Governance,
    seal: &Id,
    disputed: &BTreeSet<Id>,
    voter: &PublicKey,
) -> Vec<Id> {
    let page_id = page.page().id();
    let mut approvals = read_approvals_in_seal(node, &page_id, seal, voter);
    approvals.retain(|_, operations| operations.iter().any(|id| disputed.contains(id)));
    if approvals.is_empty() {
        return Vec::new();
    }

    let votes = read_last_choices(node, &page_id, voter, disputed);
    let is_taken_back = |id: &Id| votes.get(id).is_some_and(|vote| vote.choice != Choice::Approve);
    // After another change of the same name there is nothing left to undo.
    let is_in_effect = |id: &Id| {
        let register = find_change(node, page, id).map(|change| change.register());
        register
            .is_some_and(|register| register == Register::Roster || page.version(&register) == *id)
    };

    let mut found = Vec::new();
    for (target, operations) in approvals {
        let taken_back: Vec<Id> = operations.iter().copied().filter(is_taken_back).collect();
        if taken_back.len() < operations.len() {
            found.extend(taken_back.into_iter().filter(is_in_effect).take(ITEMS_MAX));
        } else if taken_back.iter().any(is_in_effect) {
            found.push(target);
        }
    }
    found
}

/// The operations and batches that the voter approves in the ballots of a seal, each with its operations.
fn read_approvals_in_seal(
    node: &Node,
    page: &Id,
    seal: &Id,
    voter: &PublicKey,
) -> BTreeMap<Id, Vec<Id>> {
    let mut approvals = BTreeMap::new();
    let stored = node.store.find_in(page, seal).ok().flatten();
    let Some(SealRecord { contents, .. }) = stored.as_ref().and_then(decode_seal_record) else {
        return approvals;
    };

    let ballots = contents.ballots.iter().filter_map(|id| node.stored_statement(page, id));
    for statement in ballots.filter(|statement| statement.author() == *voter) {
        let Some(ballot) = statement.as_ballot() else { continue };
        for (target, _) in ballot.rows.iter().filter(|(_, choice)| *choice == Choice::Approve) {
            if contents.operations.contains(target) {
                approvals.insert(*target, vec![*target]);
            } else if contents.batches.contains(target)
                && let Some(statement) = node.stored_statement(page, target)
                && let Some(batch) = statement.as_batch()
            {
                approvals.insert(*target, batch.operations.clone());
            }
        }
    }
    approvals
}

fn find_change(node: &Node, page: &Governance, operation: &Id) -> Option<Change> {
    let statement = node.stored_statement(&page.page().id(), operation)?;
    Some(statement.as_operation()?.change.clone())
}
