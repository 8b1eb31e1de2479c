//! Selects the operations that the history of one name shows.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use djdns_api::failure::Failure;
use djdns_base::id::Id;
use djdns_governance::{Governance, operation::Change, owners::owned_name_for_record};
use djdns_history::{ProposalRecord, Records};
use djdns_node::Node;
use djdns_page::name::Owner;

use super::FinalSeal;
use crate::people::intent::IntentReader;

/// The changes of a name and of the names below it. A rename has both of its halves, because one would read as a removal or a new name.
pub(super) struct NameScope<'a> {
    records: Records<'a>,
    intents: IntentReader<'a>,
    operations: HashSet<Id>,
    /// The batches that were searched for renames.
    searched: HashSet<Id>,
    /// The batches whose other operations only follow a rename of these names.
    renaming_batches: HashSet<Id>,
}

impl<'a> NameScope<'a> {
    pub(super) fn new(
        node: &'a Node,
        page: &'a Governance,
        name: &Owner,
    ) -> Result<NameScope<'a>, Failure> {
        let records = node.records(&page.page().id())?;
        let mut operations = HashSet::new();
        for row in records.at_or_below(name) {
            operations.insert(row?.0);
        }
        Ok(NameScope {
            records,
            intents: IntentReader::new(node, page)?,
            operations,
            searched: HashSet::new(),
            renaming_batches: HashSet::new(),
        })
    }

    /// Removes the changes of other names from a seal.
    pub(super) fn narrow_seal(&mut self, seal: &mut FinalSeal) -> Result<(), Failure> {
        seal.presences.clear();
        seal.groups.retain(|group| group.operations.iter().any(|id| self.operations.contains(id)));
        for group in &mut seal.groups {
            if group.operations.len() > 1 {
                self.add_renames(group.id)?;
                group.operations.retain(|id| self.operations.contains(id));
            }
        }
        Ok(())
    }

    /// Whether a batch that is not final may have its own card. Otherwise each of its operations on these names has one.
    pub(super) fn covers_batch(&mut self, batch: &ProposalRecord) -> Result<bool, Failure> {
        if batch.operations().iter().all(|id| self.operations.contains(id)) {
            return Ok(true);
        }
        self.add_renames(batch.id())?;
        Ok(self.renaming_batches.contains(&batch.id()))
    }

    /// Adds the other halves of the renames in a batch that move one of these names.
    fn add_renames(&mut self, batch: Id) -> Result<(), Failure> {
        if !self.searched.insert(batch) {
            return Ok(());
        }
        let renames = self.intents.list_renames(batch)?;
        if renames.is_empty() {
            return Ok(());
        }

        let listed = self.records.proposal(&batch)?.map_or_default(|record| record.operations());
        let mut changes = BTreeMap::new();
        for id in &listed {
            let record = self.records.proposal(id)?;
            if let Some(Change::SetEntry(set)) = record.as_ref().and_then(ProposalRecord::change) {
                changes.insert(set.owner.clone(), *id);
            }
        }

        let mut affected = BTreeSet::new();
        for rename in &renames {
            for (old, removal) in &changes {
                if let Some(creation) = rename.new_name_of(old).and_then(|new| changes.get(new))
                    && (self.operations.contains(removal) || self.operations.contains(creation))
                {
                    self.operations.extend([*removal, *creation]);
                    affected.extend(&rename.names);
                }
            }
        }

        let belongs = |(name, id): (&Owner, &Id)| {
            self.operations.contains(id)
                || affected.contains(name)
                || owned_name_for_record(name).is_some_and(|owned| affected.contains(&owned))
        };
        if changes.len() == listed.len() && changes.iter().all(belongs) {
            self.renaming_batches.insert(batch);
        }
        Ok(())
    }
}
