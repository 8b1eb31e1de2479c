//! The field `superseded` of the released reports. People read what `people::own_proposals` finds.
//!
//! The list is computed from the page's closed operations (G10). Nothing is stored for it.

use std::collections::{BTreeMap, BTreeSet};

use super::operations;
use crate::{
    api::{inbox::SupersededProposal, report::effect::fingerprint},
    governance::{
        Governance, Proposal, State,
        ballot::{Ballot, Choice},
        corrections::LastVote,
        history::{Ended, Outcome},
        operation::Change,
        statement::Statement,
    },
    id::{Id, Kind},
    key::PublicKey,
    limits::{SUPERSEDED_TOLD, SUPERSEDED_TOLD_MAX},
    node::Node,
    store::Cursor,
    time::Timestamp,
    util::collect::CollectTree as _,
};

/// The operations of an author that were superseded in the last days, or are about to be. `now` is
/// in seconds since 1970.
///
/// Omits operations that the author has proposed again, or in whose place the author approves another operation.
pub(crate) fn list_superseded(
    node: &Node,
    page: &Governance,
    author: &PublicKey,
    now: Timestamp,
) -> Vec<SupersededProposal> {
    let own = || page.proposals().filter(|proposal| proposal.statement().author() == *author);
    let about_to_be = own().filter(|proposal| !proposal.is_replaced()).filter_map(|proposal| {
        let by = find_winning_rival(page, proposal)?;
        let is_settled = author_approves(page, author, &by)
            && is_alternative(node, proposal.statement(), &by)
            || has_open_duplicate(page, author, proposal.statement());
        (!is_settled).then(|| build_report_row(node, page, proposal.statement(), &by, None))?
    });
    about_to_be
        .chain(list_ended_superseded(node, page, author, now))
        .take(SUPERSEDED_TOLD_MAX)
        .collect()
}

/// Superseded operations, newest first.
fn list_ended_superseded<'a>(
    node: &'a Node,
    page: &'a Governance,
    author: &'a PublicKey,
    now: Timestamp,
) -> impl Iterator<Item = SupersededProposal> + 'a {
    let begin = now - SUPERSEDED_TOLD;
    let times: BTreeMap<u64, u64> = page
        .known_seals()
        .filter(|head| Timestamp(head.time) >= begin)
        .map(|head| (head.height, head.time))
        .collect_tree();
    let superseded: Vec<_> = filter_recently_superseded(page.closed(), author, times).collect();
    let both = superseded.iter().flat_map(|(id, by, _)| [*id, *by]).collect_tree();
    let choices = read_last_choices(node, &page.page().id(), author, &both);
    superseded.into_iter().filter_map(move |(id, by, sealed)| {
        let statement = operations::read_statement(node, &id)?;
        let choice = |id| choices.get(id).map(|vote| vote.choice);
        let is_settled = choice(&id) == Some(Choice::Withdraw)
            || choice(&by) == Some(Choice::Approve) && is_alternative(node, &statement, &by)
            || has_open_duplicate(page, author, &statement)
            || has_later_ended_duplicate(node, page, author, &statement, sealed.0);
        (!is_settled).then(|| build_report_row(node, page, &statement, &by, Some(sealed)))?
    })
}

/// Whether a vote for the rival is a choice against this operation. Any two changes of participants are rivals, also if
/// they are about different people (G4).
fn is_alternative(node: &Node, statement: &Statement, rival: &Id) -> bool {
    let change = statement.as_operation().map(|operation| &operation.change);
    !matches!(change, Some(Change::SetRoster(_)))
        || operations::read_statement(node, rival)
            .is_some_and(|rival| proposes_the_same(&rival, statement))
}

/// Whether the author approves an open operation.
fn author_approves(page: &Governance, author: &PublicKey, operation: &Id) -> bool {
    let cast = page.proposal(operation).into_iter().flat_map(Proposal::cast);
    cast.into_iter().any(|(voter, cast)| voter == author && cast.choice == Choice::Approve)
}

/// Whether another open operation of the author, which no rival excludes, proposes the same.
fn has_open_duplicate(page: &Governance, author: &PublicKey, before: &Statement) -> bool {
    let is_again = |proposal: &Proposal| {
        proposal.statement().author() == *author
            && proposal.statement().id() != before.id()
            && proposes_the_same(proposal.statement(), before)
            && find_winning_rival(page, proposal).is_none()
    };
    page.proposals().any(is_again)
}

/// Whether the author has proposed the same again, and that has ended after this height.
fn has_later_ended_duplicate(
    node: &Node,
    page: &Governance,
    author: &PublicKey,
    before: &Statement,
    height: u64,
) -> bool {
    let later = page.closed().filter(|(_, ended)| {
        let at = match ended.outcome {
            Outcome::Sealed(at) | Outcome::Superseded { height: at, .. } => at,
            _ => 0,
        };
        at > height && ended.author == Some(*author)
    });
    let later = later.take(SUPERSEDED_TOLD_MAX);
    let later = later.filter_map(|(id, _)| operations::read_statement(node, id));
    later.into_iter().any(|statement| proposes_the_same(&statement, before))
}

fn proposes_the_same(one: &Statement, other: &Statement) -> bool {
    let change = |said: &Statement| Some(fingerprint(&said.as_operation()?.change));
    change(one) == change(other)
}

/// A voter's last choices on these operations with their sequences, individually or in a batch. Reads the whole log.
pub(super) fn read_last_choices(
    node: &Node,
    page: &Id,
    author: &PublicKey,
    operations: &BTreeSet<Id>,
) -> BTreeMap<Id, LastVote> {
    read_last_votes(node, page, author, operations, LastVote::new)
}

/// [`read_last_choices`] with what `read` takes from each vote.
pub(super) fn read_last_votes<T: Clone>(
    node: &Node,
    page: &Id,
    author: &PublicKey,
    operations: &BTreeSet<Id>,
    read: fn(&Ballot, Choice) -> T,
) -> BTreeMap<Id, T> {
    // Each vote has the sequence of its ballot.
    let mut choices: BTreeMap<Id, (u64, T)> = BTreeMap::new();
    let mut batches: BTreeMap<Id, Vec<Id>> = BTreeMap::new();
    if operations.is_empty() {
        return BTreeMap::new();
    }
    // Without a readable log all of them are reported.
    let _ = node.store.read(page, Cursor::START, &mut |record| {
        let kind = Kind::from_tag(record.kind);
        let is_meant = kind == Some(Kind::Batch)
            || kind == Some(Kind::Ballot) && contains_key_bytes(&record.bytes, author);
        let Some(said) = is_meant.then(|| Statement::reopen(&record.bytes).ok()).flatten() else {
            return;
        };
        if let Some(batch) = said.as_batch() {
            let listed = batch.operations.iter().filter(|id| operations.contains(id));
            batches.insert(said.id(), listed.copied().collect());
        }

        // A reason can name the key too.
        let Some(ballot) = said.as_ballot().filter(|_| said.author() == *author) else { return };
        for (on, choice) in &ballot.rows {
            if choices.get(on).is_none_or(|(sequence, _)| ballot.sequence > *sequence) {
                choices.insert(*on, (ballot.sequence, read(ballot, *choice)));
            }
        }
    });
    let mut oldest_first = Vec::from_iter(choices);
    oldest_first.sort_by_key(|(_, (sequence, _))| *sequence);
    let listed = oldest_first.iter().flat_map(|(on, (_, vote))| {
        batches.get(on).into_iter().flatten().chain([on]).map(|id| (*id, vote.clone()))
    });
    listed.filter(|(id, _)| operations.contains(id)).collect_tree()
}

/// Whether the bytes of a statement contain this key.
fn contains_key_bytes(statement: &[u8], key: &PublicKey) -> bool {
    statement.windows(32).any(|part| part == key.as_bytes())
}

/// Operations of an author that were superseded at one of these heights, newest first.
///
/// Each comes with the operation that took its place, the height and the time.
fn filter_recently_superseded<'a>(
    closed: impl Iterator<Item = (&'a Id, Ended)>,
    author: &PublicKey,
    times: BTreeMap<u64, u64>,
) -> impl Iterator<Item = (Id, Id, (u64, u64))> {
    let own = closed.filter(move |(_, ended)| ended.author == Some(*author));
    let superseded = own.filter_map(move |(id, ended)| match ended.outcome {
        Outcome::Superseded { height, by } => Some((*id, by, (height, *times.get(&height)?))),
        _ => None,
    });
    superseded.take(SUPERSEDED_TOLD_MAX)
}

/// The operation that will take effect in place of this one, unless votes change.
fn find_winning_rival(page: &Governance, proposal: &Proposal) -> Option<Id> {
    let counts = |other: &&Proposal| matches!(page.state(other), State::Ratified | State::Passed);
    match page.state(proposal) {
        State::Outvoted(by) => Some(by),
        // Two long batches are rivals in each of their operations, and the operations of a batch have the same votes.
        State::Open if proposal.roster_change().is_some() => {
            let mut rivals = page.rivals(proposal).take(operations::RIVALS_EXAMINED_MAX);
            rivals.find(counts).map(|other| other.statement().id())
        }
        State::Open => page.rivals(proposal).find(counts).map(|other| other.statement().id()),
        _ => None,
    }
}

fn build_report_row(
    node: &Node,
    page: &Governance,
    statement: &Statement,
    by: &Id,
    sealed: Option<(u64, u64)>,
) -> Option<SupersededProposal> {
    let subject = |said: &Statement| Some(operations::describe_subject(page, said.as_operation()?));
    let other = operations::read_statement(node, by);
    Some(SupersededProposal {
        page: page.page().name().clone(),
        id: statement.id(),
        subject: subject(statement)?,
        by: *by,
        by_author: other.as_ref().map(Statement::author),
        by_subject: other.as_ref().and_then(subject),
        sealed: sealed.map(|(height, time)| (height, Timestamp(time))),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{key::SecretKey, limits::CLOSED_KEPT_MAX};

    #[test]
    fn other_authors_do_not_crowd_out_the_list() {
        let id = |n: usize| Id::hash(&[&n.to_be_bytes()]);
        let [ann, ben] = [1, 2].map(|n| SecretKey::from_seed(&[n; 32]).public());
        let by = id(0);
        let lost = |author, height| Ended {
            outcome: Outcome::Superseded { height, by },
            author: Some(author),
            tally: None,
        };
        let ids: Vec<Id> = (0..CLOSED_KEPT_MAX).map(id).collect();
        let rows = |who: PublicKey| {
            let newest = ids.iter().map(|id| (id, lost(ben, 7)));
            let oldest = ids.iter().take(100).map(|id| (id, lost(ann, 7)));
            let too_old = ids.iter().map(|id| (id, lost(who, 3)));
            let closed = too_old.chain(newest).chain(oldest);
            filter_recently_superseded(closed, &who, BTreeMap::from([(7, 700)])).collect::<Vec<_>>()
        };
        assert_eq!(rows(ann).first(), Some(&(ids[0], by, (7, 700))));
        assert_eq!([ann, ben].map(|who| rows(who).len()), [SUPERSEDED_TOLD_MAX; 2]);
    }
}
