//! Lists the user's failed proposals, and proposes one of them again.

use std::collections::BTreeMap;

use super::{
    batch::ProposedBatch,
    entry::Sets,
    members::{MemberChange, ProposedMembers},
    plan::NameEdit,
    proposer::Proposer,
};
use crate::{
    api::{
        change::EntryChange,
        people::{OwnProposal, ProposedChange, Setback},
    },
    client::{Client, ClientError, Proposal, Result, keys::ring::Keyring, signing},
    control::calls::people,
    governance::{operation::RosterChange, petition::Joining},
    page::{delta::Delta, name::Owner},
    text::change::key_text,
};

const MIXED_BATCH: &str =
    "only a batch of names or of people can be proposed again\nPropose its changes one by one";
const ALL_IN_EFFECT: &str = "nothing was proposed, because all of these changes are in effect";

/// The new proposal.
pub(crate) enum Retried {
    Operation(Box<Proposal>),
    Batch(Box<ProposedBatch>),
    Members(ProposedMembers),
}

impl Client {
    /// The proposals that have failed, or need more than their author expects: of one key, or by default of the user's
    /// keys.
    pub(crate) fn setbacks(&mut self, key: Option<&str>) -> Result<Vec<OwnProposal>> {
        let authors = if key.is_some() {
            vec![signing::identity(self, key)?.raw()]
        } else {
            Keyring::open(self)?.all()?.0.iter().map(|own| own.file.public().raw()).collect()
        };
        self.setbacks_of(authors)
    }

    /// [`Client::setbacks`] of these keys.
    pub(crate) fn setbacks_of(
        &mut self,
        authors: Vec<crate::key::RawKey>,
    ) -> Result<Vec<OwnProposal>> {
        if authors.is_empty() {
            return Ok(Vec::new());
        }
        self.call(people::setbacks(authors))
    }

    /// Makes a failed proposal again, on top of the present members or records, with the approval of its author.
    /// `key` is the argument of [`Client::setbacks`].
    pub(crate) fn retry(&mut self, failed: &OwnProposal, key: Option<&str>) -> Result<Retried> {
        let page = failed.page.to_string();
        let changes = self.call(people::proposed_changes(failed.page, failed.change.id))?;
        let name = match &changes[..] {
            [ProposedChange::Roster(RosterChange::Add(_) | RosterChange::Replace(_))] => {
                self.call(people::newcomer_name(failed.page, failed.change.id))?
            }
            _ => None,
        };
        let reason = name.map(|name| Joining::vote_reason(&name, "")).unwrap_or_default();
        // A passphrase may be asked for next, and no connection should be open meanwhile.
        self.disconnect();
        let key = signing::signer(self, Some(key.unwrap_or(&key_text(failed.change.author))))?;
        let is_independent = failed.setback == Setback::Blocked;
        let proposer = Proposer { is_independent, ..Proposer::of(self, &page, key, Some(reason))? };
        let operation = match &changes[..] {
            [ProposedChange::Roster(change)] => proposer.change_roster(self, change)?,
            [ProposedChange::Link(link)] => {
                proposer.relink(self, link.owner.clone(), link.page.clone())?
            }
            [ProposedChange::Entry(entry)] => {
                proposer.plan(self)?.change(self, &entry.owner, &|sets| {
                    redo(entry, sets);
                    Ok(())
                })?
            }
            [ProposedChange::Roster(_), _, ..] => {
                let changes = remaining_members(self, &page, &changes)?;
                return Ok(Retried::Members(proposer.change_members(self, &changes)?));
            }
            _ => {
                let batch = proposer.plan(self)?.change_all(self, &edits(&changes)?)?;
                if batch.changes.is_empty() && batch.withdrawn.is_empty() {
                    return Err(ClientError::refused(ALL_IN_EFFECT));
                }
                return Ok(Retried::Batch(Box::new(batch)));
            }
        };
        Ok(Retried::Operation(Box::new(operation)))
    }
}

/// The additions and removals of a batch that are not in effect.
fn remaining_members(
    client: &mut Client,
    page: &str,
    changes: &[ProposedChange],
) -> Result<Vec<MemberChange>> {
    let roster = client.page_report(page)?.roster;
    let is_member = |key| {
        let key = key_text(key);
        roster.iter().any(|seat| seat.key == key)
    };

    let mut remaining = Vec::new();
    for proposed in changes {
        let (change, is_done) = match proposed {
            ProposedChange::Roster(change @ RosterChange::Add(new)) => (change, is_member(new.key)),
            ProposedChange::Roster(change @ RosterChange::Remove(key)) => {
                (change, !is_member(*key))
            }
            _ => return Err(ClientError::refused(MIXED_BATCH)),
        };
        if !is_done {
            remaining.push(change.clone().into());
        }
    }

    if remaining.is_empty() {
        return Err(ClientError::refused(ALL_IN_EFFECT));
    }
    Ok(remaining)
}

/// The edits that make the changes of a batch again.
fn edits(changes: &[ProposedChange]) -> Result<Vec<NameEdit<'_>>> {
    let mut by_owner: BTreeMap<&Owner, Vec<&EntryChange>> = BTreeMap::new();
    for change in changes {
        let ProposedChange::Entry(entry) = change else {
            return Err(ClientError::refused(MIXED_BATCH));
        };
        by_owner.entry(&entry.owner).or_default().push(entry);
    }

    let mut edits = Vec::new();
    for (owner, changes) in by_owner {
        edits.push(NameEdit::new(owner.clone(), move |sets| {
            changes.iter().for_each(|change| redo(change, sets));
            Ok(())
        }));
    }
    Ok(edits)
}

/// Applies a change to the present records of its name. Other types stay, and added records join the present records.
fn redo(change: &EntryChange, present: &mut Sets) {
    if change.after.is_empty() && change.before.is_none() {
        present.clear();
    }
    Delta::new(change.known_before().as_slice(), change.after.as_slice()).apply(present);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::page::{entry::RecordSets, name::Name, record::RecordType};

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
        let check = |before: &[u8], after: &[u8], present: &[u8], expect: &[u8]| {
            let change = EntryChange {
                owner: owner.clone(),
                before: Some(sets(before, false)),
                after: sets(after, false),
            };
            let mut present = sets(present, true).into_vec();
            redo(&change, &mut present);
            assert_eq!(present, sets(expect, true).into_vec());
        };
        check(&[], &[1], &[2], &[1]);
        check(&[1], &[2], &[3], &[2]);
        check(&[1], &[1, 2], &[3], &[2, 3]);
        check(&[1], &[], &[3], &[]);
    }
}
