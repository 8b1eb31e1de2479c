//! Computes the entries that an update changes (RFC 2136 section 3, U2).

use std::collections::{BTreeMap, btree_map};

use djdns_governance::{Governance, limits::OPERATION_BYTES_MAX};
use djdns_page::{
    apex,
    change::RecordUpdate,
    codec,
    credential::Credential,
    entry::{EntryRefusal, Rdata, RecordSet, RecordSets},
    name::{Name, Owner},
    rdata,
    record::RecordType,
};

use super::{DnsUpdate, Prerequisite, UpdateRefusal};

/// Upper bound of the bytes of an operation without its owner and record sets: a key, two ids and a slot.
const OPERATION_HEAD_BYTES: usize = 128;

/// New record sets by owner. Empty sets delete the entry.
pub(crate) type UpdatedRecordSets = BTreeMap<Owner, RecordSets>;

/// A page with the changes of updates that are accepted, but not written yet.
pub(crate) struct PendingPageEdits<'p> {
    page: &'p Governance,
    accepted: UpdatedRecordSets,
}

impl<'p> PendingPageEdits<'p> {
    pub(crate) fn new(page: &'p Governance) -> PendingPageEdits<'p> {
        PendingPageEdits { page, accepted: UpdatedRecordSets::new() }
    }

    /// The entries that an update would change. Without a credential the whole page may be changed.
    ///
    /// # Errors
    /// The first [`UpdateRefusal`] found.
    pub(crate) fn evaluate_update(
        &self,
        update: &DnsUpdate,
        credential: Option<&Credential>,
    ) -> Result<UpdatedRecordSets, UpdateRefusal> {
        let owners = update.changes.iter().map(|change| self.authorize_change(change, credential));
        let owners: Vec<Owner> = owners.collect::<Result<_, _>>()?;
        self.check_prerequisites(&update.prerequisites)?;
        let mut edited: BTreeMap<Owner, Vec<RecordSet>> = BTreeMap::new();
        for (owner, change) in owners.into_iter().zip(&update.changes) {
            let is_apex = owner.is_apex();
            let sets = match edited.entry(owner) {
                btree_map::Entry::Occupied(known) => known.into_mut(),
                btree_map::Entry::Vacant(new) => {
                    self.check_not_in_subpage(new.key(), change.name())?;
                    let sets = self.record_sets(new.key()).into_vec();
                    new.insert(sets)
                }
            };
            if let (RecordUpdate::DeleteName(_), Some(credential)) = (change, credential)
                && let Some(set) = sets.iter().find(|set| !credential.allows_type(set.rtype))
            {
                return Err(UpdateRefusal::TypeNotGranted(set.rtype));
            }
            apply_change(sets, change, is_apex);
        }
        let mut entries = UpdatedRecordSets::new();
        for (owner, sets) in edited {
            if sets != self.record_sets(&owner).as_slice() {
                let sets = self.validate_entry(&owner, sets);
                let sets = sets.map_err(|refusal| UpdateRefusal::Entry(owner.clone(), refusal))?;
                entries.insert(owner, sets);
            }
        }
        Ok(entries)
    }

    /// Refuses entries that change the addresses of a name which follows this machine (U1).
    pub(crate) fn check_followed_names<'n>(
        &self,
        entries: &UpdatedRecordSets,
        followed: impl IntoIterator<Item = &'n Name>,
    ) -> Result<(), UpdateRefusal> {
        for name in followed {
            let owner = self.owner_in_zone(name)?;
            let Some(new) = entries.get(&owner) else { continue };
            // The daemon leaves an alias alone.
            if new.get(RecordType::CNAME).is_some() {
                continue;
            }

            let old = self.record_sets(&owner);
            if [RecordType::A, RecordType::AAAA]
                .iter()
                .any(|&rtype| old.get(rtype) != new.get(rtype))
            {
                return Err(UpdateRefusal::FollowsMachine(name.clone()));
            }
        }
        Ok(())
    }

    /// Accepts the result of [`PendingPageEdits::evaluate_update`]. Later updates are evaluated on it.
    pub(crate) fn accept_entries(&mut self, entries: UpdatedRecordSets) {
        self.accepted.extend(entries);
    }

    /// The number of names that the accepted updates touch.
    pub(crate) fn name_count(&self) -> usize {
        self.accepted.len()
    }

    /// The entries that differ from the page after all accepted updates.
    pub(crate) fn into_changed_entries(mut self) -> UpdatedRecordSets {
        self.accepted.retain(|owner, sets| self.page.ratified(owner).0 != *sets);
        self.accepted
    }

    fn zone(&self) -> &Name {
        self.page.page().name()
    }

    fn record_sets(&self, owner: &Owner) -> RecordSets {
        self.accepted.get(owner).cloned().unwrap_or_else(|| self.page.ratified(owner).0)
    }

    fn owner_in_zone(&self, name: &Name) -> Result<Owner, UpdateRefusal> {
        name.relative_to(self.zone())
            .map_err(|_| UpdateRefusal::NotInZone { name: name.clone(), zone: self.zone().clone() })
    }

    /// The owner of a change, if the credential allows the change.
    fn authorize_change(
        &self,
        change: &RecordUpdate,
        credential: Option<&Credential>,
    ) -> Result<Owner, UpdateRefusal> {
        let owner = self.owner_in_zone(change.name())?;
        if let Some(Credential { name: granted, .. }) = credential
            && !change.name().is_at_or_below(granted)
        {
            let name = change.name().clone();
            let granted = granted.clone();
            return Err(UpdateRefusal::OutsideGrant { name, granted });
        }
        // No update could remove a link again: that takes a Track 2 operation (G4).
        let is_allowed = |rtype: RecordType| {
            rtype != RecordType::PAGE && credential.is_none_or(|granted| granted.allows_type(rtype))
        };
        match change.rtype() {
            Some(rtype) if !is_allowed(rtype) => Err(UpdateRefusal::TypeNotGranted(rtype)),
            _ => Ok(owner),
        }
    }

    /// Records at or below a link would never be served.
    fn check_not_in_subpage(&self, owner: &Owner, name: &Name) -> Result<(), UpdateRefusal> {
        let mut above = std::iter::successors(Some(owner.clone()), Owner::parent);
        match above.find(|owner| owner.label_count() == 1) {
            Some(top) if self.record_sets(&top).get(RecordType::PAGE).is_some() => {
                Err(UpdateRefusal::InSubpage(name.clone()))
            }
            _ => Ok(()),
        }
    }

    /// RFC 2136 section 3.2.
    fn check_prerequisites(&self, prerequisites: &[Prerequisite]) -> Result<(), UpdateRefusal> {
        let mut expected: BTreeMap<(&Name, RecordType), Vec<&[u8]>> = BTreeMap::new();
        for prerequisite in prerequisites {
            let owner = self.owner_in_zone(prerequisite.name())?;
            let has_records = || owner.is_apex() || !self.record_sets(&owner).is_empty();
            let has_set = |rtype: RecordType| {
                is_generated(owner.is_apex(), rtype)
                    || self.record_sets(&owner).get(rtype).is_some()
            };
            match prerequisite {
                Prerequisite::NameExists(name) if !has_records() => {
                    return Err(UpdateRefusal::NameMissing(name.clone()));
                }
                Prerequisite::NameAbsent(name) if has_records() => {
                    return Err(UpdateRefusal::NameInUse(name.clone()));
                }
                Prerequisite::SetExists(name, rtype) if !has_set(*rtype) => {
                    return Err(UpdateRefusal::SetMissing(name.clone(), *rtype));
                }
                Prerequisite::SetAbsent(name, rtype) if has_set(*rtype) => {
                    return Err(UpdateRefusal::SetInUse(name.clone(), *rtype));
                }
                Prerequisite::Record(name, rtype, rdata) => {
                    expected.entry((name, *rtype)).or_default().push(rdata);
                }
                _ => {}
            }
        }
        for ((name, rtype), wanted) in expected {
            let present = self.prerequisite_records(&self.owner_in_zone(name)?, rtype);
            let is_present =
                |data: &&[u8]| present.iter().any(|record| is_same_rdata(rtype, &record.0, data));
            let is_wanted =
                |record: &Rdata| wanted.iter().any(|data| is_same_rdata(rtype, &record.0, data));
            if !wanted.iter().all(is_present) || !present.iter().all(is_wanted) {
                return Err(UpdateRefusal::SetMissing(name.clone(), rtype));
            }
        }
        Ok(())
    }

    /// The records with which a prerequisite is compared.
    fn prerequisite_records(&self, owner: &Owner, rtype: RecordType) -> Vec<Rdata> {
        match rtype {
            RecordType::NS if owner.is_apex() => vec![Rdata(apex::SERVER.into())],
            // A client requires a serial to detect concurrent changes, but only a seal increments
            // the serial. So no serial matches while a change is unsealed.
            RecordType::SOA if owner.is_apex() => {
                let is_sealed =
                    self.accepted.is_empty() && self.page.soft_owners().next().is_none();
                let soa = apex::soa_rdata(self.page.page().height() as u32);
                is_sealed.then(|| Rdata(soa.into())).into_iter().collect()
            }
            _ => self.record_sets(owner).get(rtype).map_or_default(|set| set.rdata.clone()),
        }
    }

    /// Checks an entry (P8), and that it fits into an operation (P5).
    fn validate_entry(
        &self,
        owner: &Owner,
        sets: Vec<RecordSet>,
    ) -> Result<RecordSets, EntryRefusal> {
        let sets = RecordSets::admit(sets, owner, self.zone())?;
        match codec::encode(&(owner, &sets)).len() + OPERATION_HEAD_BYTES {
            bytes if bytes > OPERATION_BYTES_MAX => Err(EntryRefusal::TooLarge(bytes)),
            _ => Ok(sets),
        }
    }
}

/// Whether the page generates these records (P8).
fn is_generated(is_apex: bool, rtype: RecordType) -> bool {
    is_apex && [RecordType::SOA, RecordType::NS].contains(&rtype)
}

/// Applies one change to the sorted record sets of its name (RFC 2136 section 3.4.2).
fn apply_change(sets: &mut Vec<RecordSet>, change: &RecordUpdate, is_apex: bool) {
    match change {
        RecordUpdate::Add { rtype, .. } if is_addition_ignored(sets, *rtype, is_apex) => {}
        RecordUpdate::Add { rtype, ttl, rdata, .. } => {
            let place = sets.binary_search_by_key(rtype, |set| set.rtype).unwrap_or_else(|place| {
                sets.insert(place, RecordSet { rtype: *rtype, ttl: *ttl, rdata: Vec::new() });
                place
            });
            let set = &mut sets[place];
            set.ttl = *ttl;
            if set.rdata.iter().any(|record| is_same_rdata(*rtype, &record.0, rdata)) {
                return;
            }
            // A name has one alias (RFC 6672 section 5.2).
            if [RecordType::CNAME, RecordType::DNAME].contains(rtype) {
                set.rdata.clear();
            }
            let place = set.rdata.partition_point(|record| *record.0 < **rdata);
            set.rdata.insert(place, Rdata(rdata.as_slice().into()));
        }
        RecordUpdate::DeleteSet(_, rtype) => sets.retain(|set| set.rtype != *rtype),
        RecordUpdate::DeleteName(_) => sets.clear(),
        RecordUpdate::DeleteRecord(_, rtype, rdata) => sets.retain_mut(|set| {
            if set.rtype == *rtype {
                set.rdata.retain(|record| !is_same_rdata(*rtype, &record.0, rdata));
            }
            !set.rdata.is_empty()
        }),
    }
}

/// Whether an addition is skipped: a generated record, or a conflict with a CNAME (RFC 2136 section 3.4.2.2).
fn is_addition_ignored(sets: &[RecordSet], rtype: RecordType, is_apex: bool) -> bool {
    let is_alias = rtype == RecordType::CNAME;
    rtype == RecordType::SOA
        || is_generated(is_apex, rtype)
        || is_alias && is_apex
        || sets.iter().any(|set| (set.rtype == RecordType::CNAME) != is_alias)
}

/// Compares the data of two records. Domain names in it are compared without case (RFC 2136 section 1.1).
fn is_same_rdata(rtype: RecordType, one: &[u8], other: &[u8]) -> bool {
    let folded = |data: &[u8]| {
        let mut folded = data.to_vec();
        for name in rdata::names(rtype, data) {
            let start = name.as_ptr().addr() - data.as_ptr().addr();
            folded[start..start + name.len()].make_ascii_lowercase();
        }
        folded
    };
    one == other || one.eq_ignore_ascii_case(other) && folded(one) == folded(other)
}
