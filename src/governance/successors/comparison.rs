//! Compares a successor with the old page: records, people, power and parameters (G16).

use std::collections::BTreeMap;

use djdns_base::{key::PublicKey, util::sort::CompactSort};
use djdns_page::{
    Page, entry::RecordSet, name::Owner, origin_version, renaming, renaming::OldNameDependency,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    Governance,
    operation::{Change, Register, RosterChange},
    seal::quorum,
};

/// The most bytes of record data in a comparison (choice: far more than a person reads, and far less than a message).
const RECORD_BYTES_MAX: usize = 4 << 20;

/// The first items of a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TruncatedList<T> {
    pub first: Vec<T>,
    /// The length of the whole list.
    pub count: usize,
}

impl<T> TruncatedList<T> {
    pub fn new(items: impl IntoIterator<Item = T>, limit: usize) -> TruncatedList<T> {
        let mut items = items.into_iter();
        let first: Vec<T> = items.by_ref().take(limit).collect();
        let count = first.len() + items.count();

        TruncatedList { first, count }
    }

    /// The number of items that are not listed.
    pub fn omitted_count(&self) -> usize {
        self.count.saturating_sub(self.first.len())
    }
}

/// The differences between two pages, as they are ratified now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SuccessorComparison {
    /// The number of the successor's names with the same records.
    pub same_names: usize,
    /// The differences that no vote on the successor explains come first.
    pub records: TruncatedList<RecordDifference>,
    /// The old records do not fit under the successor's name, so they are compared as they are.
    pub is_renaming_invalid: bool,
    /// The links that a renaming drops, because subpages are bound to their names.
    pub dropped_links: TruncatedList<Owner>,
    /// The participants of the old page that the successor lacks, with their power.
    pub left_out: TruncatedList<(PublicKey, u32)>,
    /// The participants of the successor that the old page lacks, with their power.
    pub added: TruncatedList<(PublicKey, u32)>,
    /// Participants of both pages, with their old and new power.
    pub changed_power: TruncatedList<(PublicKey, u32, u32)>,
    /// Parameters with their old and new values.
    pub parameters: Vec<(String, u32, u32)>,
    /// `None` if the successor's genesis has no further differences.
    pub founding: Option<GenesisDifferences>,
}

/// The differences of a successor's genesis that its present state hides. Its founders can sign another history at any time (T4).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GenesisDifferences {
    /// The founders whose power neither page has now, with that power.
    pub powers: TruncatedList<(PublicKey, u32)>,
    /// The parameters whose first value neither page has now, with that value.
    pub parameters: Vec<(String, u32)>,
    /// The number of founders, if they are too few for a seal among the participants that both pages have now.
    pub few_founders: Option<usize>,
}

impl GenesisDifferences {
    fn new(old: &Page, new: &Page, limit: usize) -> Option<GenesisDifferences> {
        let founders = new.genesis().roster();
        let is_hidden = |(key, power): &(&PublicKey, u32)| {
            ![old.roster().power(key), new.roster().power(key)].contains(&Some(*power))
        };
        let hidden = founders.iter().filter(is_hidden).map(|(key, power)| (*key, power));
        let powers = TruncatedList::new(hidden, limit);

        let present = [old.parameters().rows(), new.parameters().rows()].concat();
        let first = new.genesis().raw().parameters.rows().into_iter();
        let parameters: Vec<(String, u32)> = first
            .filter(|row| !present.contains(row))
            .map(|(name, value)| (name.to_owned(), value))
            .collect();

        let mut common_power = 0;
        let mut founders_power = 0;
        for (key, power) in new.roster().iter().filter(|(key, _)| old.roster().power(key).is_some())
        {
            common_power += u64::from(power);
            if founders.power(key).is_some() {
                founders_power += u64::from(power);
            }
        }
        let are_few = founders_power < quorum(old.parameters().track2_bp, common_power);

        let differs = powers.count > 0 || !parameters.is_empty() || are_few;
        let few_founders = are_few.then_some(founders.len());
        differs.then_some(GenesisDifferences { powers, parameters, few_founders })
    }
}

/// A name whose records differ.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordDifference {
    pub owner: Owner,
    /// The old page's records, as they would be under the successor's name.
    pub old: Vec<RecordSet>,
    pub new: Vec<RecordSet>,
    /// The successor has changed the name by a vote. Otherwise it was founded with these records: either its author has changed
    /// them, or the old page has changed them since.
    pub is_voted: bool,
}

impl SuccessorComparison {
    /// Compares two pages. Each list has at most `limit` items.
    pub fn new(old: &Governance, new: &Governance, limit: usize) -> SuccessorComparison {
        let records = RecordComparison::compare(old, new);
        let old_roster = old.page().roster();
        let new_roster = new.page().roster();

        let left_out = old_roster.iter().filter(|(key, _)| new_roster.power(key).is_none());
        let added = new_roster.iter().filter(|(key, _)| old_roster.power(key).is_none());
        let changed_power = old_roster.iter().filter_map(|(key, before)| {
            let after = new_roster.power(key).filter(|after| *after != before)?;
            Some((*key, before, after))
        });

        let rows = old.page().parameters().rows().into_iter().zip(new.page().parameters().rows());
        let parameters = rows
            .filter(|((_, before), (_, after))| before != after)
            .map(|((name, before), (_, after))| (name.to_owned(), before, after));

        SuccessorComparison {
            same_names: records.same_names,
            records: truncate_differences(records.differences, limit),
            is_renaming_invalid: records.is_renaming_invalid,
            dropped_links: TruncatedList::new(records.dropped_links, limit),
            left_out: TruncatedList::new(left_out.map(|(key, power)| (*key, power)), limit),
            added: TruncatedList::new(added.map(|(key, power)| (*key, power)), limit),
            changed_power: TruncatedList::new(changed_power, limit),
            parameters: parameters.collect(),
            founding: GenesisDifferences::new(old.page(), new.page(), limit),
        }
    }

    /// Whether the successor differs in more than its name and the members that it leaves out.
    pub fn has_changes(&self) -> bool {
        self.records.count + self.added.count + self.changed_power.count + self.parameters.len() > 0
            || self.founding.is_some()
    }
}

/// The changes of the old page that the successor lacks: the old page has ratified other records for these names, and the
/// successor has neither changed them nor an open proposal for them.
pub fn missed_changes(
    old: &Governance,
    new: &Governance,
    limit: usize,
) -> TruncatedList<RecordDifference> {
    let mut differences = RecordComparison::compare(old, new).differences;
    differences.retain(|difference| {
        let register = Register::Entry(difference.owner.clone());
        !difference.is_voted
            && is_changed_since_genesis(old, &difference.owner)
            && new.proposals_on(&register).next().is_none()
    });

    truncate_differences(differences, limit)
}

/// The founders of the successor whom the old page lacks. The successor still has them, and no open proposal to remove them.
pub fn missed_removals(old: &Governance, new: &Governance) -> Vec<PublicKey> {
    let founders = new.page().genesis().roster().iter().map(|(key, _)| *key);
    let mut members: Vec<PublicKey> = founders
        .filter(|key| {
            old.page().roster().power(key).is_none() && new.page().roster().power(key).is_some()
        })
        .collect();

    for proposal in new.proposals_on(&Register::Roster) {
        if let Some(operation) = proposal.statement.as_operation()
            && let Change::SetRoster(set) = &operation.change
            && let RosterChange::Remove(removed) = &set.change
        {
            members.retain(|key| key.raw() != *removed);
        }
    }
    members
}

struct RecordComparison {
    same_names: usize,
    differences: Vec<RecordDifference>,
    is_renaming_invalid: bool,
    dropped_links: Vec<Owner>,
}

impl RecordComparison {
    fn compare(old: &Governance, new: &Governance) -> RecordComparison {
        let entries = old.contents().into_iter().map(|(owner, sets)| (owner, sets.into_vec()));
        let renamed =
            renaming::rename_entries(entries.collect(), old.page().name(), new.page().name());

        let is_renaming_invalid = renamed.is_err();
        let (expected, leftovers) = match renamed {
            Ok(renamed) => (renamed.entries, renamed.leftovers),
            Err(_) => (old.contents(), Vec::new()),
        };
        let links = leftovers.into_iter().filter(|(kind, _)| *kind == OldNameDependency::Link);

        let mut expected = BTreeMap::from_iter(expected);
        let mut same_names = 0;
        let mut pairs = Vec::new();
        for (owner, sets) in new.contents() {
            match expected.remove(&owner).unwrap_or_default() {
                before if before == sets => same_names += 1,
                before => pairs.push((owner, before.into_vec(), sets.into_vec())),
            }
        }
        pairs
            .extend(expected.into_iter().map(|(owner, sets)| (owner, sets.into_vec(), Vec::new())));

        let mut differences: Vec<RecordDifference> = pairs
            .into_iter()
            .map(|(owner, before, after)| RecordDifference {
                is_voted: is_changed_since_genesis(new, &owner),
                owner,
                old: before,
                new: after,
            })
            .collect();
        differences.sort_compact_by(|a, b| (a.is_voted, &a.owner).cmp(&(b.is_voted, &b.owner)));

        let dropped_links = links.map(|(_, owner)| owner).collect();
        RecordComparison { same_names, differences, is_renaming_invalid, dropped_links }
    }
}

/// Whether a vote has changed a name since the page was founded.
fn is_changed_since_genesis(page: &Governance, owner: &Owner) -> bool {
    page.version(&Register::Entry(owner.clone())) != origin_version(&page.page().id(), owner)
}

fn truncate_differences(
    differences: Vec<RecordDifference>,
    limit: usize,
) -> TruncatedList<RecordDifference> {
    let mut bytes = 0;
    let fitting = differences.iter().take_while(|difference| {
        let records = difference.old.iter().chain(&difference.new).flat_map(|set| &set.rdata);
        bytes += records.map(|record| record.0.len()).sum::<usize>();
        bytes <= RECORD_BYTES_MAX
    });

    let limit = limit.min(fitting.count());
    TruncatedList::new(differences, limit)
}
