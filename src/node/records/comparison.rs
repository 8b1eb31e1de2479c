//! Compares the kept records of a page with a replay of its whole log, for the simulator and the tests.
//!
//! It shares no code with the fold: it has the whole log in memory, and searches it in the plainest way.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    fmt::Debug,
};

use anyhow::{Context, Result, ensure};
use djdns_base::{
    id::{Id, Kind},
    key::PublicKey,
};
use djdns_governance::{
    Governance, Proposal, ballot::Choice, history::Outcome, operation::Register, seal::SealRecord,
    statement::Statement,
};
use djdns_history::{ProposalRecord, Records, Rows};

use crate::{Node, log::replay};

/// The contents of a log, oldest first, and the page that they lead to.
struct ReplayedLog {
    page: Governance,
    statements: Vec<Statement>,
    seals: Vec<Id>,
    snapshots: Vec<Id>,
}

/// Checks each record of a page against its log.
///
/// # Errors
/// The first difference, or why the log or the records cannot be read.
pub fn compare_with_replay(node: &Node, page: &Id) -> Result<()> {
    let records = node.records(page)?;
    let log = ReplayedLog::read(node, page)?;

    // The outcome that follows from a late operation depends on when that has arrived (G10).
    let has_late = node.lock_state().pages.get(page).is_some_and(|held| !held.late.is_empty());

    let mut listed = Vec::new();
    let mut failed: BTreeMap<PublicKey, BTreeSet<Id>> = BTreeMap::new();
    let mut by_register: BTreeMap<Register, Vec<Id>> = BTreeMap::new();
    for statement in log.proposals() {
        let id = statement.id();
        let record = records.proposal(&id)?.with_context(|| format!("{id} has no record"))?;
        log.compare_proposal(&records, &record).with_context(|| format!("proposal {id}"))?;
        if !has_late {
            log.compare_outcome(&record).with_context(|| format!("proposal {id}"))?;
        }

        listed.extend(record.batches.is_empty().then_some(id));

        // Only a late operation lets another one fail at height 0, which no query asks for.
        let has_failed = record
            .outcome
            .is_some_and(|how| how.height() > 0 && !matches!(how, Outcome::Sealed(_)));
        let is_wanted = record.author_vote.as_ref().is_none_or(|it| it.choice == Choice::Approve);
        if has_failed && is_wanted && record.change().is_some() {
            failed.entry(record.author()).or_default().insert(id);
        }
        if let Some(change) = record.change() {
            by_register.entry(change.register()).or_default().push(id);
        }
    }
    for (register, ids) in &by_register {
        let kept = oldest_first(records.on_register(register), ProposalRecord::id)?;
        compare("operations on a name", &kept, ids)?;
    }

    let all: BTreeSet<Id> = log.proposals().map(Statement::id).collect();
    compare("ids", &records.ids_with_prefix("").collect::<Result<_, _>>()?, &all)?;
    compare("proposals", &oldest_first(records.proposals(), ProposalRecord::id)?, &listed)?;
    for (author, ids) in &failed {
        let kept = oldest_first(records.failures_of(author, 0), ProposalRecord::id)?;
        ensure!(ids.iter().all(|id| kept.contains(id)), "a failure of {author} is not listed");
    }
    compare("seals", &oldest_first(records.seals(u64::MAX), |seal| seal.id)?, &log.seals)?;
    compare("snapshots", &oldest_first(records.snapshots(), |entry| entry.seal)?, &log.snapshots)?;

    let members: BTreeSet<PublicKey> = log.statements.iter().map(Statement::author).collect();
    for member in &members {
        log.compare_member(&records, member).with_context(|| format!("member {member}"))?;
    }
    Ok(())
}

impl ReplayedLog {
    fn read(node: &Node, id: &Id) -> Result<ReplayedLog> {
        let whole = node.read_whole(id)?;
        let mut log = ReplayedLog {
            page: replay::reopen(&whole, &mut |_, _, _| {})?.page,
            statements: Vec::new(),
            seals: Vec::new(),
            snapshots: whole.jumps.iter().map(|jump| jump.landing.seal).collect(),
        };
        for (kind, bytes) in &whole.said {
            if *kind == Kind::Seal {
                log.seals.push(SealRecord::decode(bytes)?.seal.id());
            } else {
                log.statements.push(Statement::reopen(bytes)?);
            }
        }
        Ok(log)
    }

    /// The operations and batches, each at its first place.
    fn proposals(&self) -> impl Iterator<Item = &Statement> {
        let mut seen = BTreeSet::new();
        self.statements.iter().filter(move |statement| {
            matches!(statement.kind(), Kind::Operation | Kind::Batch) && seen.insert(statement.id())
        })
    }

    fn compare_proposal(&self, records: &Records, record: &ProposalRecord) -> Result<()> {
        let id = record.id();
        let mut batches = Vec::new();
        for other in &self.statements {
            let lists_it = other.as_batch().is_some_and(|batch| batch.operations.contains(&id));
            if lists_it && other.author() == record.author() && !batches.contains(&other.id()) {
                batches.insert(0, other.id());
            }
        }
        compare("batches", &record.batches, &batches)?;

        // The log may have a later vote that does not count, such as one through a batch that has expired.
        for (voter, cast) in self.page.proposal(&id).into_iter().flat_map(Proposal::cast) {
            let kept = records.vote(&id, voter)?.context("a vote that counts is missing")?;
            let sequence = cast.ballot.as_ballot().map_or(0, |ballot| ballot.sequence);
            ensure!(kept.sequence >= sequence, "the vote of {voter} is outdated");
        }
        Ok(())
    }

    fn compare_outcome(&self, record: &ProposalRecord) -> Result<()> {
        let operations = record.operations();
        let outcomes = operations.iter().map(|id| self.page.outcome(id));
        let Some(outcomes) = outcomes.collect::<Option<Vec<Outcome>>>() else {
            let is_open = operations.iter().any(|id| self.page.proposal(id).is_some());
            ensure!(!is_open || record.outcome.is_none(), "it is open, but has an outcome");
            return Ok(());
        };

        let failure = outcomes.iter().find(|outcome| !matches!(outcome, Outcome::Sealed(_)));
        let last = outcomes.iter().max_by_key(|outcome| outcome.height());
        compare("outcome", &record.outcome, &failure.or(last).copied())
    }

    fn compare_member(&self, records: &Records, member: &PublicKey) -> Result<()> {
        let mut votes = BTreeMap::new();
        let mut presences = Vec::new();
        for statement in self.statements.iter().filter(|statement| statement.author() == *member) {
            presences.extend(statement.as_presence().map(|_| statement.id()));
            let Some(ballot) = statement.as_ballot() else { continue };
            for (target, choice) in &ballot.rows {
                let vote = (ballot.sequence, Reverse(statement.id()), *choice);
                let last = votes.entry(*target).or_insert(vote);
                *last = vote.max(*last);
            }
        }

        let mut kept = BTreeMap::new();
        for vote in records.votes_by(member) {
            let vote = vote?;
            kept.insert(vote.target, (vote.sequence, Reverse(vote.ballot), vote.choice));
        }
        compare("votes", &kept, &votes)?;

        let kept = oldest_first(records.presences_of(member), |kept| kept.statement.id())?;
        compare("presences", &kept, &presences)
    }
}

fn oldest_first<T>(rows: Rows<T>, id_of: fn(&T) -> Id) -> Result<Vec<Id>> {
    let mut ids = Vec::new();
    for row in rows {
        ids.push(id_of(&row?));
    }
    ids.reverse();
    Ok(ids)
}

fn compare<T: PartialEq + Debug>(what: &str, kept: &T, replayed: &T) -> Result<()> {
    ensure!(kept == replayed, "{what}: the records have {kept:?}, and a replay has {replayed:?}");
    Ok(())
}
