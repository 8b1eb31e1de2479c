//! Reads a voter's last votes on operations from the log, which also has the votes on ended operations.

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::{
    id::{Id, Kind},
    key::PublicKey,
    util::sort::CompactSort,
};
use djdns_governance::{
    ballot::{Ballot, Choice},
    corrections::LastVote,
    statement::Statement,
};
use djdns_node::Node;
use djdns_store::Cursor;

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
    oldest_first.sort_compact_by_key(|(_, (sequence, _))| *sequence);
    let listed = oldest_first.iter().flat_map(|(on, (_, vote))| {
        batches.get(on).into_iter().flatten().chain([on]).map(|id| (*id, vote.clone()))
    });
    listed.filter(|(id, _)| operations.contains(id)).collect()
}

/// Whether the bytes of a statement contain this key.
fn contains_key_bytes(statement: &[u8], key: &PublicKey) -> bool {
    statement.windows(32).any(|part| part == key.as_bytes())
}
