//! Lists the user's failed proposals, and proposes one of them again.
//!
//! A retry applies the change to the present records. Here A, B and C are addresses of one name:
//!
//! | the name had | she proposed | the winner set | the retry proposes |
//! |---|---|---|---|
//! | nothing | to set A | C | A, after consent to losing C |
//! | nothing | to add A | C | A and C |
//! | A | B in its place | C | B, after consent to losing C |
//! | A | to add B | C | B and C |
//! | A and B | to delete B | A, B and C | A and C |
//! | A | to delete the name | C | nothing, so C stays |
//!
//! An operation has only its result, so the author's vote marks that she has added the first record of a type (G5). Without that mark,
//! the record counts as a replacement. The mark is missing for an alias, after `--no-vote` or another vote of hers, for a name in a
//! batch, and in a proposal of a version before 0.9.
//!
//! A correction can lose to its author's earlier proposal, if a member approved that proposal before the correction reached her. The
//! retry then replaces those records. While a rejected proposal is open, a retry and an equal new proposal both lead back to it, so its
//! rejections still count.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet, HashSet},
};

use djdns_api::{
    change::EntryChange,
    control::{calls, calls::people},
    people::{ProposalSetback, ProposalWithSetback, ProposedChange},
    text::{
        change::{diff::format_rdata, format_key},
        truncate_with_length,
    },
};
use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{operation::RosterChange, owners::owned_name_for_record, reason::Reason};
use djdns_page::{
    delta::{EntryDelta, find_record_set},
    name::Owner,
    record::RecordType,
};

use super::{
    batch::{ProposedBatch, format_first_names},
    entry::EntryRecordSets,
    members::{MemberChange, ProposedMembers},
    plan::NameEdit,
    proposer::Proposer,
};
use crate::{
    Client, ClientError, Proposal, Result, Risk, grants::ends, keys::ring::Keyring, signing,
};

/// The longest data of a record in a question (choice: an IPv6 address or a host name fits).
const RECORD_CHARS_MAX: usize = 60;

const MIXED_BATCH_MESSAGE: &str =
    "only a batch of names or of people can be proposed again\nPropose its changes one by one";
const ALL_IN_EFFECT_MESSAGE: &str =
    "nothing was proposed, because all of these changes are in effect";
const NOTHING_LEFT_MESSAGE: &str = "nothing was proposed, because the proposal has nothing left to change\n\
    A retry of a deletion keeps the records that other members have added since. To remove these records, delete them";

/// The new proposal.
pub enum RetryOutcome {
    Operation(Box<Proposal>),
    Batch(Box<ProposedBatch>),
    Members(ProposedMembers),
}

impl Client {
    /// The proposals that have failed, or need more than their author expects: of one key, or by default of the user's
    /// keys.
    pub fn list_setbacks(&mut self, key: Option<&str>) -> Result<Vec<ProposalWithSetback>> {
        let authors = if key.is_some() {
            vec![signing::signer_public_key(self, key)?.raw()]
        } else {
            Keyring::open(self)?.load_all()?.0.iter().map(|own| own.file.public().raw()).collect()
        };
        self.list_setbacks_for_keys(authors)
    }

    /// [`Client::list_setbacks`] of these keys.
    pub(crate) fn list_setbacks_for_keys(
        &mut self,
        authors: Vec<djdns_base::key::RawKey>,
    ) -> Result<Vec<ProposalWithSetback>> {
        if authors.is_empty() {
            return Ok(Vec::new());
        }
        self.call(people::ListSetbacks { authors })
    }

    /// Makes a failed proposal again, on top of the present members or records, with the approval of its author.
    /// `key` is the argument of [`Client::list_setbacks`]. `yes` consents to replacing newer records.
    pub fn retry_proposal(
        &mut self,
        failed: &ProposalWithSetback,
        key: Option<&str>,
        yes: bool,
    ) -> Result<RetryOutcome> {
        let page = failed.page.to_string();
        let settled = BTreeSet::from_iter(&failed.parts.settled);
        let mut parts = Vec::new();
        for change in
            self.call(people::ListProposedChanges { page: failed.page, id: failed.change.id })?
        {
            let is_settled =
                matches!(&change, ProposedChange::Entry(entry) if settled.contains(&entry.owner));
            parts.push((change, !is_settled));
        }
        let changes = ProposedChange::select_for_retry(parts);

        let name = match &changes[..] {
            [ProposedChange::Roster(RosterChange::Add(_) | RosterChange::Replace(_))] => {
                self.call(people::FindNewcomerName { page: failed.page, id: failed.change.id })?
            }
            _ => None,
        };
        let reason = name.map_or_default(|name| Reason::default().with_newcomer(&name));
        let key =
            signing::unlock_signer(self, Some(key.unwrap_or(&format_key(failed.change.author))))?;
        let is_independent = failed.setback == ProposalSetback::Blocked;
        let proposer =
            Proposer { is_independent, ..Proposer::new(self, &page, key, Some(reason))? };

        // A choice to keep the members' grants stays.
        let removed = changes.iter().filter_map(|change| match change {
            ProposedChange::Roster(change) => removed_member(change),
            _ => None,
        });
        let removed: Vec<PublicKey> = removed.collect();
        let keeps_grants = self.has_kept_grants(failed.page, &removed);
        let proposer = ends::prepare_removals(self, proposer, &removed, keeps_grants)?;
        let record = |client: &mut Client, retried: &[(&RosterChange, Id)]| {
            let removals =
                retried.iter().filter_map(|(change, id)| Some((removed_member(change)?, *id)));
            let removals: Vec<_> = removals.collect();
            client.record_removals(failed.page, &proposer, &removals, &HashSet::new(), keeps_grants)
        };

        let operation = match &changes[..] {
            [ProposedChange::Roster(change)] => {
                let operation = proposer.propose_roster_change(self, change)?;
                record(self, &[(change, operation.id)])?;
                operation
            }
            [ProposedChange::Link(link)] => {
                proposer.propose_relink(self, link.owner.clone(), link.page.clone())?
            }
            [ProposedChange::Roster(_), _, ..] => {
                let changes = unapplied_member_changes(self, &page, &changes)?;
                let proposed = proposer.change_members(self, &changes)?;
                let changes = changes.iter().map(|member| &member.change);
                let retried: Vec<_> = changes.zip(proposed.proposals.iter().copied()).collect();
                record(self, &retried)?;
                return Ok(RetryOutcome::Members(proposed));
            }
            _ => {
                let author =
                    PublicKey::admit(failed.change.author).map_err(ClientError::refused)?;
                let call = calls::plan::ListAddedTypes {
                    page: failed.page,
                    author,
                    proposal: failed.change.id,
                };
                let added_types = self.call(call)?;
                return retry_name_changes(self, &proposer, &changes, &added_types, yes);
            }
        };
        Ok(RetryOutcome::Operation(Box::new(operation)))
    }
}

fn removed_member(change: &RosterChange) -> Option<PublicKey> {
    match change {
        RosterChange::Remove(key) => PublicKey::admit(*key).ok(),
        _ => None,
    }
}

/// Makes changes of names again, on the present records.
fn retry_name_changes(
    client: &mut Client,
    proposer: &Proposer,
    changes: &[ProposedChange],
    added_types: &[RecordType],
    yes: bool,
) -> Result<RetryOutcome> {
    // On other records, the same change can have another result than she remembers.
    let mut plan = proposer.to_edit_plan(client)?;
    plan.options.list_changes = true;
    plan.added_types = added_types.to_vec();

    let undone = RefCell::new(BTreeSet::new());
    let edits = build_retry_edits(changes, added_types, &undone)?;

    // A trial on the present records shows which of them would be lost.
    let owners: Vec<Owner> = edits.iter().map(|edit| edit.owner.clone()).collect();
    for (edit, mut sets) in edits.iter().zip(plan.fetch_records(client, &owners)?) {
        (edit.edit)(&mut sets)?;
    }
    let lost = undone.take();
    if !lost.is_empty() {
        let records = format_first_names(lost.iter().map(String::as_str));
        let risk = Risk::new(format!("this replaces newer records: {records}"), "Replace them?");
        client.require_consent(&risk, yes)?;
    }

    let retried = if let [only] = &edits[..] {
        match plan.change_name(client, &only.owner, &only.edit) {
            Err(ClientError::Unchanged { .. }) => {
                return Err(ClientError::refused(NOTHING_LEFT_MESSAGE));
            }
            operation => RetryOutcome::Operation(Box::new(operation?)),
        }
    } else {
        let batch = plan.change_names(client, &edits)?;
        if batch.changes.is_empty() && batch.withdrawn.is_empty() {
            return Err(ClientError::refused(NOTHING_LEFT_MESSAGE));
        }
        RetryOutcome::Batch(Box::new(batch))
    };
    Ok(retried)
}

/// The additions and removals of a batch that are not in effect.
fn unapplied_member_changes(
    client: &mut Client,
    page: &str,
    changes: &[ProposedChange],
) -> Result<Vec<MemberChange>> {
    let roster = client.page_info(page)?.roster;
    let is_member = |key| roster.iter().any(|seat| seat.key.raw() == key);

    let mut remaining = Vec::new();
    for proposed in changes {
        let (change, is_done) = match proposed {
            ProposedChange::Roster(change @ RosterChange::Add(new)) => (change, is_member(new.key)),
            ProposedChange::Roster(change @ RosterChange::Remove(key)) => {
                (change, !is_member(*key))
            }
            _ => return Err(ClientError::refused(MIXED_BATCH_MESSAGE)),
        };
        if !is_done {
            remaining.push(change.clone().into());
        }
    }

    if remaining.is_empty() {
        return Err(ClientError::refused(ALL_IN_EFFECT_MESSAGE));
    }
    Ok(remaining)
}

/// The edits that make changes again. They note the records of other changes that they replace.
fn build_retry_edits<'c>(
    changes: &'c [ProposedChange],
    added_types: &'c [RecordType],
    undone: &'c RefCell<BTreeSet<String>>,
) -> Result<Vec<NameEdit<'c>>> {
    let mut by_owner: BTreeMap<&Owner, Vec<&EntryChange>> = BTreeMap::new();
    for change in changes {
        let ProposedChange::Entry(entry) = change else {
            return Err(ClientError::refused(MIXED_BATCH_MESSAGE));
        };
        by_owner.entry(&entry.owner).or_default().push(entry);
    }

    let mut edits = Vec::new();
    for (owner, changes) in by_owner {
        // The record of an owner only accompanies the addition.
        let added = if owned_name_for_record(owner).is_none() { added_types } else { &[] };
        edits.push(NameEdit::new(owner.clone(), move |sets| {
            for change in &changes {
                undone.borrow_mut().extend(reapply_change(change, added, sets));
            }
            Ok(())
        }));
    }
    Ok(edits)
}

/// Applies a change to the present records of its name. Returns the removed records that its author had not seen.
fn reapply_change(
    change: &EntryChange,
    added: &[RecordType],
    present: &mut EntryRecordSets,
) -> Vec<String> {
    if change.after.is_empty() && change.before.is_none() {
        present.clear();
        return Vec::new();
    }

    let before = change.known_before().as_slice();
    let earlier = present.clone();
    EntryDelta::new(before, change.after.as_slice()).merge(present, added);

    let mut undone = Vec::new();
    for set in &earlier {
        for record in &set.rdata {
            let has = |sets| {
                find_record_set(sets, set.rtype)
                    .is_some_and(|record_set| record_set.rdata.contains(record))
            };
            if !has(before) && !has(present) {
                let data =
                    truncate_with_length(format_rdata(set.rtype, &record.0), RECORD_CHARS_MAX);
                undone.push(format!("{} {} {data}", change.owner, set.rtype));
            }
        }
    }
    undone
}

#[cfg(test)]
mod tests {
    use djdns_page::{entry::RecordSets, name::Name};

    use super::*;

    #[test]
    fn a_change_is_redone_on_the_present_records() {
        let page = Name::parse("club").unwrap();
        let owner = Owner::parse("www", &page).unwrap();
        let sets = |addresses: &[u8], has_text: bool| {
            let addresses =
                addresses.iter().map(|last| (RecordType::A, 60, vec![192, 0, 2, *last]));
            let text = has_text.then(|| (RecordType::TXT, 60, vec![1, b'x']));
            RecordSets::gather(addresses.chain(text), &owner, &page).unwrap()
        };
        let check =
            |before: &[u8], after: &[u8], present: &[u8], expect: &[u8], undone: &[&str]| {
                let change = EntryChange {
                    owner: owner.clone(),
                    before: Some(sets(before, false)),
                    after: sets(after, false),
                };
                let mut present = sets(present, true).into_vec();
                assert_eq!(reapply_change(&change, &[], &mut present), undone);
                assert_eq!(present, sets(expect, true).into_vec());
            };
        check(&[], &[1], &[2], &[1], &["www A 192.0.2.2"]);
        check(&[1], &[2], &[3], &[2], &["www A 192.0.2.3"]);
        check(&[1, 2], &[1, 3], &[2], &[1, 3], &[]);
        check(&[1], &[1, 2], &[3], &[2, 3], &[]);
        check(&[1, 2], &[1], &[1, 2, 3], &[1, 3], &[]);
        check(&[1], &[], &[1, 3], &[3], &[]);
    }
}
