//! Collects the facts from which [`djdns_page::intent`] derives what a failed proposal meant, and finds the renames since then.

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::{failure::Failure, people::Intent};
use djdns_base::{
    id::Id,
    key::PublicKey,
    util::{message::message, sort::CompactSort},
};
use djdns_governance::{
    Governance, agenda,
    ballot::Choice,
    history::Outcome,
    operation::{Change, Register, RosterChange, SetEntry},
    owners::owned_name_for_record,
    reason::Purpose,
};
use djdns_history::{ProposalRecord, Records};
use djdns_node::{Node, log::versions::EntryVersionLog};
use djdns_page::{
    delta::EntryDelta,
    entry::{RecordSet, RecordSets},
    intent::{FailedChange, NameIntent, Progress, follow_renames},
    name::Owner,
    relations::find_targets_in_page,
    renaming::open::{ChangeGroup, EntryChange, Rename},
};

use crate::limits::{RENAME_OPERATIONS_MAX, RENAME_STEPS_MAX};

/// Reads the intents in the proposals of one page.
pub(crate) struct IntentReader<'a> {
    node: &'a Node,
    page: &'a Governance,
    records: Records<'a>,
    /// The renames of the batches that were read.
    renames: BTreeMap<Id, Vec<Rename>>,
}

impl<'a> IntentReader<'a> {
    pub(crate) fn new(node: &'a Node, page: &'a Governance) -> Result<IntentReader<'a>, Failure> {
        let records = node.records(&page.page().id())?;
        Ok(IntentReader { node, page, records, renames: BTreeMap::new() })
    }

    /// What an author or co-author meant by an operation or a batch. The `settled` names need no change by themselves.
    pub(super) fn derive_intent(
        &mut self,
        id: Id,
        author: &PublicKey,
        settled: &[Owner],
    ) -> Result<Intent, Failure> {
        let missing = || Failure::not_found("the proposal is no longer stored on this machine");
        let mut ids = self.records.proposal(&id)?.ok_or_else(missing)?.operations();
        let versions = EntryVersionLog::read_for_operations(self.node, self.page.page(), &ids)?;
        let parent = |id: &Id| Some(versions.operation(id)?.change.parent());
        ids.sort_compact_by_cached_key(|id| std::iter::successors(Some(*id), parent).count());

        let mut changes = Vec::new();
        let mut links = Vec::new();
        let mut roster = Vec::new();
        let mut added_types = Vec::new();
        let mut open = BTreeMap::new();
        let mut requests = BTreeSet::new();
        for id in ids {
            let vote = self.records.vote(&id, author)?;
            let mut progress = match &vote {
                // It may have been undone since, and must not come back with the rest of the batch.
                _ if self.is_in_effect(&id)? => Progress::Done,
                Some(vote) if vote.reason.has_purpose(Purpose::Replacement) => Progress::Settled,
                Some(vote) if vote.choice != Choice::Approve => Progress::Done,
                _ => Progress::Wanted,
            };
            let is_wanted = progress == Progress::Wanted;

            let record = match self.records.proposal(&id)? {
                Some(record) => record,
                None if is_wanted => return Err(missing()),
                None => continue,
            };
            let is_settled = entry_set(&record).is_some_and(|set| settled.contains(&set.owner));
            let citation = vote.as_ref().and_then(|vote| vote.reason.marks.citation.as_ref());
            requests.extend(citation.filter(|_| is_wanted && !is_settled).map(|it| it.request));

            match record.change() {
                Some(Change::SetLink(link)) if is_wanted => links.push(link.clone()),
                Some(Change::SetRoster(set)) if is_wanted => roster.push(set.change.clone()),
                Some(Change::SetEntry(set)) => {
                    if is_wanted && self.page.proposal(&id).is_some() {
                        open.insert(id, set.owner.clone());
                    }
                    if is_wanted && is_settled {
                        progress = Progress::Settled;
                    }
                    added_types.extend(vote.into_iter().flat_map(|it| it.reason.marks.added_types));

                    let before = versions.entry_change(&id).and_then(|change| change.before);
                    let before = before.map(RecordSets::into_vec);
                    changes.push(self.describe_failure(&record, set, before, progress)?);
                }
                _ => {}
            }
        }

        if !requests.is_empty() {
            return Ok(Intent::Requests(requests.into_iter().collect()));
        }
        self.follow_targets(&mut changes)?;

        let is_member =
            |it: &RosterChange| matches!(it, RosterChange::Add(_) | RosterChange::Remove(_));
        let has_names = changes.iter().any(|change| change.progress == Progress::Wanted);
        match (&links[..], roster.is_empty(), has_names) {
            ([link], true, false) => Ok(Intent::Link(link.clone())),
            ([], false, false) if roster.len() == 1 || roster.iter().all(is_member) => {
                Ok(Intent::Roster(roster))
            }
            ([], true, _) => {
                let renames = self.list_renames(id)?;
                let intent = NameIntent::derive(self.page.page().name(), &changes, &renames);
                Ok(Intent::Names { intent, added_types, open })
            }
            _ => Err(Failure::refused(
                message!("only a batch of names or of people can be proposed again")
                    .step("Propose its changes one by one"),
            )),
        }
    }

    /// Adds the renames of the names that the changes point to, unless they change these names too.
    fn follow_targets(&mut self, changes: &mut [FailedChange]) -> Result<(), Failure> {
        let changed = BTreeSet::from_iter(changes.iter().map(|change| change.owner.clone()));
        for change in changes {
            for owner in find_targets_in_page(self.page.page().name(), &change.delta.after) {
                if changed.contains(&owner) || !self.page.ratified(&owner).0.is_empty() {
                    continue;
                }
                let removal = self.page.version(&Register::Entry(owner.clone()));
                if let Some(parent) = self.records.proposal(&removal)?.and_then(|it| it.builds_on())
                {
                    let target = SetEntry { owner, parent, sets: Vec::new() };
                    change.later_renames.extend(self.list_later_renames(&target)?);
                }
            }
        }
        Ok(())
    }

    /// `before` is `None` if the log does not reach back so far.
    fn describe_failure(
        &mut self,
        record: &ProposalRecord,
        set: &SetEntry,
        before: Option<Vec<RecordSet>>,
        progress: Progress,
    ) -> Result<FailedChange, Failure> {
        let before = match before {
            None if set.sets.is_empty() => self.page.ratified(&set.owner).0.into_vec(),
            before => before.unwrap_or_default(),
        };

        let winner = self.list_operations_since(&set.owner, set.parent)?.into_iter().next();
        let own_winner = winner.filter(|winner| winner.author() == record.author());
        let own_winner = own_winner.as_ref().and_then(entry_set).map(|set| set.sets.clone());

        // A name that she has meant to create is not the name that someone else has created and renamed.
        let later_renames =
            if before.is_empty() { Vec::new() } else { self.list_later_renames(set)? };
        Ok(FailedChange {
            owner: set.owner.clone(),
            delta: EntryDelta { before, after: set.sets.clone() },
            progress,
            own_winner: own_winner.filter(|sets| !sets.is_empty()),
            later_renames,
        })
    }

    /// The present name, if the name of a failed operation is gone by a rename that the operation was no part of.
    pub(super) fn find_present_name(
        &mut self,
        failed: &ProposalRecord,
    ) -> Result<Option<Owner>, Failure> {
        let set = entry_set(failed).filter(|set| self.page.ratified(&set.owner).0.is_empty());
        let Some(set) = set else { return Ok(None) };
        let present = follow_renames(&set.owner, &self.list_later_renames(set)?);
        if present == set.owner {
            return Ok(None);
        }

        let own = self.list_renames_with(failed, &set.owner)?;
        let is_meant = own.iter().any(|(_, it)| it.new_name_of(&set.owner) == Some(&present));
        Ok((!is_meant).then_some(present))
    }

    /// The old and the new name of the rename that an operation belongs to.
    pub(super) fn find_rename(&mut self, id: &Id) -> Result<Option<(Owner, Owner)>, Failure> {
        let Some(record) = self.records.proposal(id)? else { return Ok(None) };
        let Some(set) = entry_set(&record) else { return Ok(None) };
        let rename = self.list_renames_with(&record, &set.owner)?.into_iter().next();
        Ok(rename.map(|(_, rename)| (rename.from, rename.to)))
    }

    /// The renames that have changed the name of a failed operation, under each name that it has had since.
    fn list_later_renames(&mut self, failed: &SetEntry) -> Result<Vec<Rename>, Failure> {
        let mut found = Vec::new();
        let mut owner = failed.owner.clone();
        let mut version = failed.parent;

        // It may build on operations that have failed too. If one of them was a rename, the old name has stayed.
        for _ in 0..RENAME_STEPS_MAX {
            let Some(mut parent) = self.records.proposal(&version)? else { break };
            if self.is_in_effect(&version)? {
                break;
            }
            for (batch, rename) in self.list_renames_with(&parent, &owner)? {
                let rename = rename.reverse();
                if let Some((old, removal)) = self.find_moved_part(&batch, &rename, &owner)? {
                    owner = old;
                    parent = removal;
                }
                found.push(rename);
            }
            version = parent.builds_on().unwrap_or_default();
        }

        let mut later = self.list_operations_since(&owner, version)?.into_iter();
        for _ in 0..RENAME_STEPS_MAX {
            let Some(record) = later.next() else { break };
            let mut is_gone = entry_set(&record).is_none_or(|set| set.sets.is_empty());
            for (batch, rename) in self.list_renames_with(&record, &owner)? {
                if let Some((new, creation)) = self.find_moved_part(&batch, &rename, &owner)? {
                    if !self.is_in_effect(&creation.id())? {
                        continue;
                    }
                    later = self.list_operations_since(&new, creation.id())?.into_iter();
                    owner = new;
                    is_gone = false;
                }
                found.push(rename);
            }
            if is_gone {
                break;
            }
        }
        Ok(found)
    }

    /// The renames that an operation on this name belongs to, each with its batch.
    fn list_renames_with(
        &mut self,
        operation: &ProposalRecord,
        owner: &Owner,
    ) -> Result<Vec<(Id, Rename)>, Failure> {
        let mut found = Vec::new();
        for batch in &operation.batches {
            let renames = self.list_renames(*batch)?.into_iter();
            found.extend(renames.filter(|it| it.names.contains(owner)).map(|it| (*batch, it)));
        }
        Ok(found)
    }

    /// The name to which a rename moves a name, and the operation of its batch there.
    fn find_moved_part(
        &self,
        batch: &Id,
        rename: &Rename,
        owner: &Owner,
    ) -> Result<Option<(Owner, ProposalRecord)>, Failure> {
        let Some(new) = rename.new_name_of(owner) else { return Ok(None) };
        for record in self.records.on_register(&Register::Entry(new.clone())) {
            let record = record?;
            if record.batches.contains(batch) {
                return Ok(Some((new.clone(), record)));
            }
        }
        Ok(None)
    }

    /// The operations that lead from a version of a name to its served version, oldest first. Empty if they are not known.
    fn list_operations_since(
        &self,
        owner: &Owner,
        base: Id,
    ) -> Result<Vec<ProposalRecord>, Failure> {
        let mut later = Vec::new();
        let mut version = self.page.version(&Register::Entry(owner.clone()));
        while version != base {
            let record = self.records.proposal(&version)?;
            let Some(record) = record.filter(|_| later.len() < RENAME_STEPS_MAX) else {
                return Ok(Vec::new());
            };
            version = record.builds_on().unwrap_or(base);
            later.push(record);
        }
        later.reverse();
        Ok(later)
    }

    fn is_in_effect(&self, id: &Id) -> Result<bool, Failure> {
        Ok(agenda::is_in_effect(self.page, id)
            || matches!(self.records.outcome(id)?, Some(Outcome::Sealed(_))))
    }

    /// The renames in a batch.
    pub(crate) fn list_renames(&mut self, batch: Id) -> Result<Vec<Rename>, Failure> {
        if let Some(known) = self.renames.get(&batch) {
            return Ok(known.clone());
        }
        let renames = self.read_renames(batch)?;
        self.renames.insert(batch, renames.clone());
        Ok(renames)
    }

    fn read_renames(&self, batch: Id) -> Result<Vec<Rename>, Failure> {
        let Some(record) = self.records.proposal(&batch)? else { return Ok(Vec::new()) };
        let ids = record.operations();
        if !(2..=RENAME_OPERATIONS_MAX).contains(&ids.len()) {
            return Ok(Vec::new());
        }

        let versions = EntryVersionLog::read_for_operations(self.node, self.page.page(), &ids)?;
        let mut changes = Vec::new();
        let mut parents = BTreeMap::new();
        for id in &ids {
            // The record of an owner only follows its name.
            if let Some(Change::SetEntry(set)) = versions.operation(id).map(|it| &it.change)
                && let Some(before) = versions.entry_change(id).and_then(|change| change.before)
                && owned_name_for_record(&set.owner).is_none()
            {
                let owner = set.owner.clone();
                changes.push(EntryChange { owner, before: before.into_vec(), after: &set.sets });
                parents.insert(&set.owner, set.parent);
            }
        }

        // Her corrections of a name have the same parent.
        let list_versions = |owner: &Owner| -> Vec<Vec<RecordSet>> {
            let register = Register::Entry(owner.clone());
            let rows = self.records.on_register(&register).take(RENAME_STEPS_MAX).flatten();
            let own = rows.filter(|other| {
                other.author() == record.author()
                    && other.builds_on().as_ref() == parents.get(owner)
            });
            let all = own.filter_map(|other| Some(entry_set(&other)?.sets.clone()));
            all.filter(|sets| !sets.is_empty()).collect()
        };
        let is_import = self.may_have_unrelated_names(&record)?;
        Ok(ChangeGroup { page: self.page.page().name(), changes, is_import }
            .list_renames(&list_versions))
    }

    /// Whether a batch, or the batch that it retries, may remove one name and create another that have nothing in common.
    fn may_have_unrelated_names(&self, batch: &ProposalRecord) -> Result<bool, Failure> {
        let mut vote = batch.author_vote.clone();
        while let Some(approval) = vote.filter(|vote| vote.choice == Choice::Approve) {
            let marks = approval.reason.marks;
            let Some(failed) = marks.retry_of else {
                return Ok(marks.is_import || marks.citation.is_some() || marks.purpose.is_some());
            };
            let earlier = self.records.vote(&failed, &approval.voter)?;
            vote = earlier.filter(|earlier| earlier.sequence < approval.sequence);
        }
        Ok(true)
    }
}

fn entry_set(record: &ProposalRecord) -> Option<&SetEntry> {
    match record.change()? {
        Change::SetEntry(set) => Some(set),
        _ => None,
    }
}
