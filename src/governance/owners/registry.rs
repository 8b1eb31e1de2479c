//! The part of a page that decides who owns some names (G15).

use std::collections::{BTreeMap, BTreeSet, HashSet};

use djdns_base::{id::Id, key::PublicKey};
use djdns_page::{
    codec,
    entry::RecordSet,
    name::{Name, Owner},
    origin_version,
};
use serde::{Deserialize, Serialize};

use super::{
    AuthorRelation, OWNERS_LABEL, OwnerRecord, is_at_or_below, name_and_ancestors,
    owned_name_for_record, owner_record_name,
};
use crate::{
    Governance, State,
    ballot::Choice,
    operation::{Change, Register, SetEntry},
    petition::Petition,
};

/// The ratified entries above and below some names, the records of their owners, and the undecided changes of these entries.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct OwnerRegistry {
    pub page: Id,
    pub name: Name,
    /// By [`reversed_labels`], so that the names below a name follow it. Deleted entries are included.
    entries: BTreeMap<Vec<u8>, SetEntry>,
    /// In the order of their ids.
    pub open: Vec<OpenChange>,
}

/// An operation on the present version of an entry that is not ratified.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct OpenChange {
    pub id: Id,
    pub author: PublicKey,
    pub name: Owner,
    /// `None` if it changes a link (G4).
    pub sets: Option<Vec<RecordSet>>,
    /// Whether it can still take effect.
    pub is_alive: bool,
    /// Whether a participant has rejected it, or has withdrawn a vote. Its author's replacement does not count.
    pub is_opposed: bool,
    pub voters: Vec<PublicKey>,
    /// Whether it has rejections, and can still get enough votes.
    #[serde(default)]
    pub is_disputed: bool,
    /// Whether it has too many rejections to pass.
    #[serde(default)]
    pub is_defeated: bool,
}

/// A name that has an owner.
#[derive(Clone, Debug)]
pub(super) struct OwnedName {
    pub name: Owner,
    pub record: OwnerRecord,
}

/// The labels of a name from right to left, in wire form.
fn reversed_labels(name: &Owner) -> Vec<u8> {
    let with_length = |label: &[u8]| [&[label.len() as u8], label].concat();
    name.labels().rev().flat_map(with_length).collect()
}

/// Whether a name speaks for the whole page: an attribute of the apex, such as `_dmarc` (RFC 8552).
fn affects_apex(name: &Owner) -> bool {
    name.labels().next_back().is_some_and(|top| top.starts_with(b"_"))
}

/// Whether a name in wire form is one of `tops`, or below one of them.
fn is_below_any(mut wire: &[u8], tops: &HashSet<Vec<u8>>) -> bool {
    while let Some(length) = wire.first() {
        if tops.contains(wire) {
            return true;
        }
        wire = wire.get(1 + usize::from(*length)..).unwrap_or_default();
    }
    false
}

impl OwnerRegistry {
    /// Reads what decides about requests for these names. It walks the page once, so pass all names together.
    pub fn load_for_names<'a>(
        page: &Governance,
        names: impl IntoIterator<Item = &'a Owner>,
    ) -> OwnerRegistry {
        let id = page.page().id();
        let page_name = page.page().name();
        let mut wanted = BTreeSet::new();
        let mut tops = HashSet::new();
        for asked in names {
            wanted.insert(asked.clone());
            let name = owned_name_for_record(asked).unwrap_or_else(|| asked.clone());
            let mut top = name.clone();
            for above in name_and_ancestors(&name) {
                if let Some(record) = owner_record_name(&above, page_name) {
                    if !page.ratified(&record).0.is_empty() {
                        top = above.clone();
                    }
                    wanted.insert(record);
                }
                wanted.insert(above);
            }
            if !top.is_apex() {
                tops.extend([top.wire().to_vec(), [top.wire(), OWNERS_LABEL].concat()]);
            }
        }
        if !tops.is_empty() {
            let sealed = page.page().encoded().map(|entry| entry.owner);
            let soft = page.soft_owners().map(Owner::wire);
            let below = sealed.chain(soft).filter(|wire| is_below_any(wire, &tops));
            wanted.extend(below.filter_map(|wire| Owner::from_wire(wire).ok()));
        }
        let open = page.proposals().filter_map(|proposal| {
            let register = proposal.register();
            let change = &proposal.operation().change;
            let Register::Entry(name) = &register else { return None };
            let is_near = wanted.contains(name) || is_below_any(name.wire(), &tops);
            (is_near && change.parent() == page.version(&register)).then(|| OpenChange {
                id: proposal.statement().id(),
                author: proposal.statement().author(),
                name: name.clone(),
                sets: if let Change::SetEntry(set) = change {
                    Some(set.sets.clone())
                } else {
                    None
                },
                is_alive: matches!(page.state(proposal), State::Open | State::Passed)
                    && !page.is_abandoned(proposal),
                is_opposed: proposal.cast().any(|(voter, cast)| {
                    let replaces =
                        *voter == proposal.statement().author() && proposal.is_replaced();
                    cast.choice != Choice::Approve && !replaces
                }),
                is_disputed: proposal.is_rejected()
                    && !proposal.is_replaced()
                    && page.state(proposal) == State::Open,
                is_defeated: page.state(proposal) == State::Defeated,
                voters: proposal.cast().map(|(voter, _)| *voter).collect(),
            })
        });
        let open = open.collect();
        let entry = |owner: Owner| {
            let parent = page.version(&Register::Entry(owner.clone()));
            let sets = page.ratified(&owner).0.into_vec();
            (reversed_labels(&owner), SetEntry { owner, parent, sets })
        };
        let entries = wanted.into_iter().map(entry).collect();
        OwnerRegistry { page: id, name: page_name.clone(), entries, open }
    }

    /// The standing of a request with these parts. `None` without parts.
    pub fn relation_for_request<'a>(
        &self,
        parts: impl IntoIterator<Item = &'a Petition>,
    ) -> Option<AuthorRelation> {
        parts.into_iter().map(|part| self.relation_for_petition(part)).max()
    }

    /// The standing of one petition.
    pub(crate) fn relation_for_petition(&self, petition: &Petition) -> AuthorRelation {
        let asking = petition.asking();
        let author = petition.author();
        let is_new = |held: &OwnedName| asking.created > held.record.date.0;
        if let Some(name) = owned_name_for_record(&asking.owner) {
            let held = self.find_owned_ancestor(&name);
            let held = held.filter(|held| held.name == name && held.record.key == author);
            let heir = OwnerRecord::from_record_sets(&asking.sets).map(|record| record.key);
            return match (held, heir.filter(|heir| *heir != author)) {
                (Some(held), _) if !is_new(&held) => AuthorRelation::Outdated,
                (Some(_), None) if asking.sets.is_empty() => AuthorRelation::GivesUp,
                (Some(_), Some(heir)) if asking.sets.len() == 1 => AuthorRelation::HandsOver(heir),
                _ => AuthorRelation::WritesOwner,
            };
        }
        match self.find_owned_ancestor(&asking.owner) {
            Some(held) if held.record.key != author => {
                AuthorRelation::NotFromOwner(held.record.key)
            }
            Some(held) if is_new(&held) => AuthorRelation::FromOwner,
            Some(_) => AuthorRelation::Outdated,
            None => self.relation_for_unowned_name(&asking.owner, &author),
        }
    }

    fn relation_for_unowned_name(&self, name: &Owner, author: &PublicKey) -> AuthorRelation {
        if owner_record_name(name, &self.name).is_none()
            || affects_apex(name)
            || self.owned_names_below(name).any(|held| held.record.key != *author)
        {
            return AuthorRelation::CannotBeOwned;
        }
        let mut used = self.entries_at_or_below(name).filter(|entry| !entry.sets.is_empty());
        if used.any(|entry| self.find_owned_ancestor(&entry.owner).is_none())
            || name_and_ancestors(name).any(|above| !self.record_sets(&above).is_empty())
        {
            return AuthorRelation::Unowned;
        }
        AuthorRelation::Free
    }

    /// The highest owned name at or above a name. A name above another person's name has no owner.
    pub(super) fn find_owned_ancestor(&self, name: &Owner) -> Option<OwnedName> {
        let recorded: Vec<OwnedName> =
            name_and_ancestors(name).filter_map(|name| self.find_exact_owned_name(name)).collect();
        recorded.into_iter().rev().find(|held| {
            self.owned_names_below(&held.name).all(|below| below.record.key == held.record.key)
        })
    }

    /// The record of exactly this name. It does not count if the name was deleted without it, as version 0.3 does.
    fn find_exact_owned_name(&self, name: Owner) -> Option<OwnedName> {
        let record = OwnerRecord::from_record_sets(
            self.record_sets(&owner_record_name(&name, &self.name)?),
        )?;
        let is_deleted =
            self.record_sets(&name).is_empty() && !self.is_unchanged_since_genesis(&name);
        (!is_deleted).then_some(OwnedName { name, record })
    }

    fn owned_names_below(&self, name: &Owner) -> impl Iterator<Item = OwnedName> {
        self.owner_records_below(name)
            .filter_map(|entry| self.find_exact_owned_name(owned_name_for_record(&entry.owner)?))
    }

    /// The entries that record the owners of the names below a name.
    pub(super) fn owner_records_below(&self, name: &Owner) -> impl Iterator<Item = &SetEntry> {
        let own = [OWNERS_LABEL, &reversed_labels(name)].concat();
        self.entries_with_prefix(own.clone())
            .filter(move |entry| reversed_labels(&entry.owner) != own)
    }

    /// The entries at and below a name.
    pub(super) fn entries_at_or_below(&self, name: &Owner) -> impl Iterator<Item = &SetEntry> {
        self.entries_with_prefix(reversed_labels(name))
    }

    fn entries_with_prefix(&self, top: Vec<u8>) -> impl Iterator<Item = &SetEntry> {
        let later = self.entries.range(top.clone()..);
        later.take_while(move |(path, _)| path.starts_with(&top)).map(|(_, entry)| entry)
    }

    /// The present records at a name.
    pub fn record_sets(&self, name: &Owner) -> &[RecordSet] {
        self.entries.get(&reversed_labels(name)).map_or(&[], |entry| &entry.sets)
    }

    /// The version on which a change of a name is made.
    pub(super) fn version(&self, name: &Owner) -> Id {
        let entry = self.entries.get(&reversed_labels(name));
        entry.map_or_else(|| origin_version(&self.page, name), |entry| entry.parent)
    }

    /// Whether no operation has ever changed a name.
    pub(super) fn is_unchanged_since_genesis(&self, name: &Owner) -> bool {
        self.version(name) == origin_version(&self.page, name)
    }

    /// Replaces the records at a name, and returns the earlier records. The version stays.
    pub(super) fn replace_record_sets(
        &mut self,
        name: &Owner,
        sets: Vec<RecordSet>,
    ) -> Vec<RecordSet> {
        let empty = SetEntry { owner: name.clone(), parent: self.version(name), sets: Vec::new() };
        std::mem::replace(
            &mut self.entries.entry(reversed_labels(name)).or_insert(empty).sets,
            sets,
        )
    }

    /// The digest of all records at and below a name.
    pub(super) fn subtree_digest(&self, name: &Owner) -> u128 {
        let used = self.entries_at_or_below(name).filter(|entry| !entry.sets.is_empty());
        let used: Vec<(&Owner, &Vec<RecordSet>)> =
            used.map(|entry| (&entry.owner, &entry.sets)).collect();
        let hash = Id::hash(&[b"djdns/1/owned/", &codec::encode(&used)]);
        hash.as_bytes().first_chunk().map_or(0, |bytes| u128::from_be_bytes(*bytes))
    }

    /// Whether a name is as its owner's last request left it, or as the page was founded.
    pub(super) fn is_as_owner_left_it(&self, held: &OwnedName) -> bool {
        let Some(state) = held.record.state else {
            let record = owner_record_name(&held.name, &self.name);
            return held.record.date.0 == 0
                && record.is_some_and(|record| self.is_unchanged_since_genesis(&record))
                && self
                    .entries_at_or_below(&held.name)
                    .all(|entry| self.is_unchanged_since_genesis(&entry.owner));
        };
        state == self.subtree_digest(&held.name)
    }

    /// The open operation with the smallest id that makes exactly this change.
    ///
    /// An operation with rejections comes first, also if it was given up. A new operation would start without them.
    pub fn find_equal_open_change(&self, change: &SetEntry) -> Option<&OpenChange> {
        let equal = || self.open.iter().filter(|open| open.makes_same_change(change));
        equal().find(|open| open.is_disputed).or_else(|| equal().find(|open| open.is_alive))
    }

    /// The defeated operation that gives a name the records that this key requests.
    ///
    /// Voters who have denied the name to another key have decided nothing about this key.
    pub fn find_defeated_grant(
        &self,
        name: &Owner,
        sets: &[RecordSet],
        requester: &PublicKey,
    ) -> Option<Id> {
        let is_equal =
            |open: &&OpenChange| open.name == *name && open.sets.as_deref() == Some(sets);
        let defeated = || self.open.iter().filter(|open| open.is_defeated);
        let proposal = defeated().find(is_equal)?;

        let mut denied = Vec::new();
        for open in defeated() {
            if owned_name_for_record(&open.name).is_some_and(|owned| is_at_or_below(name, &owned)) {
                denied.extend(
                    open.sets
                        .as_deref()
                        .and_then(OwnerRecord::from_record_sets)
                        .map(|record| record.key),
                );
            }
        }
        (denied.is_empty() || denied.contains(requester)).then_some(proposal.id)
    }

    /// Open operations of one author that make exactly these changes. Of several authors, the smallest id for the first change decides.
    ///
    /// Votes for operations of different authors could ratify one half of a request, and leave the other half open for good.
    pub fn find_equal_proposal(&self, changes: &[SetEntry]) -> Option<Vec<&OpenChange>> {
        let alive = || self.open.iter().filter(|open| open.is_alive);
        let first = changes.first()?;
        alive().filter(|open| open.makes_same_change(first)).find_map(|candidate| {
            let of_author = |change: &SetEntry| {
                alive()
                    .find(|open| open.author == candidate.author && open.makes_same_change(change))
            };
            changes.iter().map(of_author).collect()
        })
    }
}

impl OpenChange {
    pub(super) fn makes_same_change(&self, change: &SetEntry) -> bool {
        self.name == change.owner && self.sets.as_ref() == Some(&change.sets)
    }
}
