//! What becomes of owners when participants change a page without a request (G15).
//!
//! If a zone file has no `_owners` line at all, the names that remain keep their owners, even with `--prune`. An old file or a revert
//! never moves a record's date back, so an owner's old requests stay unusable. A moderator's vote on a name also covers the change of its
//! owner's record.

use std::collections::BTreeSet;

use djdns_base::{id::Id, key::PublicKey};
use djdns_page::{entry::RecordSet, name::Owner};

use super::{OwnerRecord, is_at_or_below, owned_name_for_record};
use crate::{
    Governance, Proposal, State,
    operation::{Change, Register, Track},
};

/// The change of an owner's record that belongs to a change of the owned name.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct OwnerRecordChange {
    pub id: Id,
    pub name: Owner,
    pub before: Option<PublicKey>,
    pub after: Option<PublicKey>,
    /// Whether it needs fewer votes than the change of the name, as version 0.4 proposes it with the removal of a link.
    /// An approval does not cover it then.
    #[serde(default)]
    pub can_pass_alone: bool,
}

/// Whether a change of a name ends the record of its owner: it removes the name, or uses a removed name again.
pub fn ends_owner_record(had_records: bool, has_records: bool, is_original: bool) -> bool {
    if had_records { !has_records } else { has_records && !is_original }
}

/// The record of an owner that a zone file or a revert writes. Its date never goes back, and only a request renews its state.
pub fn rewrite_owner_record(before: &[RecordSet], after: Vec<RecordSet>) -> Vec<RecordSet> {
    match (OwnerRecord::from_record_sets(before), OwnerRecord::from_record_sets(&after)) {
        (Some(old), Some(new)) if old.key != new.key => {
            OwnerRecord { date: old.date.max(new.date), ..OwnerRecord::from_key(new.key) }
                .to_record_sets()
        }
        (Some(old), Some(new)) if new.date <= old.date => before.to_vec(),
        _ => after,
    }
}

/// The open changes of owners' records that a vote on these operations also covers.
///
/// A proposer cannot hide another change in this way. A companion only removes the owner of a name that is removed or unused,
/// records the cited requester of a new name, or renews the record of the same owner.
pub fn find_owner_record_changes(page: &Governance, operations: &[Id]) -> Vec<OwnerRecordChange> {
    let name_of = |proposal: &Proposal| match proposal.register() {
        Register::Entry(name) => Some(name),
        Register::Roster => None,
    };
    let voted: Vec<(&Proposal, Owner)> = operations
        .iter()
        .filter_map(|id| page.proposal(id))
        .filter_map(|proposal| Some((proposal, name_of(proposal)?)))
        .collect();
    if voted.is_empty() {
        return Vec::new();
    }
    let named: BTreeSet<&Id> = operations.iter().collect();
    let companion = |record: &Proposal| {
        let id = record.statement().id();
        let at = name_of(record)?;
        let name = owned_name_for_record(&at)?;
        let sets = record.sets()?;
        let records =
            [page.ratified(&at).0.as_slice(), sets.as_slice()].map(OwnerRecord::from_record_sets);
        let [before, after] = records.each_ref().map(|record| Some(record.as_ref()?.key));
        let [old_date, new_date] = records.map(|record| Some(record?.date));
        let is_ratified = page.state(record) == State::Ratified;
        let belongs = |(change, changed): &(&Proposal, Owner)| {
            // If both are ratified, the present records say nothing about the change. A withdrawal still has to cover both.
            let is_with_it = is_ratified && page.state(change) == State::Ratified;
            let is_unused = page.ratified(&name).0.is_empty();
            let is_harmless = match after {
                None => {
                    sets.is_empty()
                        && *changed == name
                        && (removes_name(change) || is_unused || is_with_it)
                }
                // An earlier date would let old requests be replayed.
                Some(_) if before == after => old_date <= new_date,
                Some(_) => {
                    *changed == name
                        && is_unused
                        && cited_requester(change).is_none_or(|key| after == Some(key))
                }
            };
            is_harmless
                && is_at_or_below(changed, &name)
                && are_proposed_together(page, change, record)
        };
        if named.contains(&id) {
            return None;
        }

        let (main, _) = voted.iter().find(|voted| belongs(voted))?;
        let can_pass_alone = main.operation().change.track() == Track::Two;
        Some(OwnerRecordChange { id, name, before, after, can_pass_alone })
    };
    page.proposals().filter_map(companion).collect()
}

fn removes_name(proposal: &Proposal) -> bool {
    match &proposal.operation().change {
        Change::SetEntry(set) => set.sets.is_empty(),
        Change::SetLink(link) => link.page.is_empty(),
        Change::SetRoster(_) => false,
    }
}

/// The requester whom the proposer's ballot cites.
fn cited_requester(proposal: &Proposal) -> Option<PublicKey> {
    let ballot = &proposal.vote_by(&proposal.statement().author())?.ballot;
    Some(ballot.reason().marks.citation?.requester)
}

/// Whether one author proposed two operations together: in one batch, or with one ballot.
fn are_proposed_together(page: &Governance, one: &Proposal, other: &Proposal) -> bool {
    let author = one.statement().author();
    let batches = |proposal: &Proposal| page.batches_of.get(&proposal.statement().id());
    let ballot = |proposal: &Proposal| proposal.vote_by(&author).map(|cast| cast.ballot.id());
    let shares_batch = batches(one)
        .zip(batches(other))
        .is_some_and(|(these, those)| these.iter().any(|batch| those.contains(batch)));
    author == other.statement().author()
        && (shares_batch || ballot(one).is_some() && ballot(one) == ballot(other))
}
