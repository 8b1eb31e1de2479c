//! Turns requests into the changes of one batch, with the records of their owners (G15).

use std::collections::{BTreeMap, VecDeque};

use super::{OwnerRecord, Registry, Standing, is_within, record_name, recorded_name};
use crate::{
    governance::{
        operation::SetEntry,
        petition::{Petition, edit::Edit, request::is_zone_file},
    },
    id::Id,
    key::PublicKey,
    page::{
        entry::{EntryRefusal, RecordSet, RecordSets},
        name::Owner,
        record::{PageLink, RecordType},
    },
    time::Timestamp,
};

/// A whole request for records, whose signatures were verified.
#[derive(Clone, Debug)]
pub(crate) struct Verified {
    /// The id of its first part.
    pub id: Id,
    pub author: PublicKey,
    pub date: Timestamp,
    pub parts: Vec<(Petition, Edit)>,
}

/// Why a request is left out of a batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Obstacle {
    /// It writes the record of this name's owner, and is no handover by that owner.
    WritesOwner(Owner),
    /// It hands this name over or gives it up, but a newer request of the owner was applied.
    OutdatedHandover(Owner),
    /// This earlier request of the batch takes the name for another key, hands it over, or gives it up.
    Conflict {
        name: Owner,
        request: Id,
    },
    /// This open proposal gives the name to another key.
    Contested {
        name: Owner,
        proposal: Id,
    },
    /// This defeated proposal makes the same change of the name.
    Rejected {
        name: Owner,
        proposal: Id,
    },
    /// The page has the requested records already.
    Unchanged(Owner),
    /// It changes the link to this subpage, which takes a change of Track 2.
    Linked {
        name: Owner,
        subpage: Id,
    },
    /// The requested change does not fit the present records.
    Invalid {
        name: Owner,
        cause: EntryRefusal,
    },
    NoFreeSlot,
}

/// A request that is part of a batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Granted {
    pub standing: Standing,
    /// The entries that it changes: the requested names first, then the records of owners.
    pub names: Vec<Owner>,
}

/// The changes of one batch. Several requests of one author may share a change.
#[derive(Clone, Debug, Default)]
pub(crate) struct Plan {
    pub changes: BTreeMap<Owner, SetEntry>,
    /// One result for each request, in their order.
    pub results: Vec<Result<Granted, Obstacle>>,
}

impl Verified {
    /// `None` without parts.
    pub(crate) fn new(parts: Vec<(Petition, Edit)>) -> Option<Verified> {
        let (first, _) = parts.first()?;
        let id = first.id();
        let author = first.author();
        let date = Timestamp(first.asking().created);
        Some(Verified { id, author, date, parts })
    }

    pub(crate) fn is_zone_file(&self) -> bool {
        self.parts.iter().all(|(part, _)| is_zone_file(&part.asking().words))
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &Owner> {
        self.parts.iter().map(|(part, _)| &part.asking().owner)
    }
}

/// Plans requests in their [`order`], with at most `slots` changes. `registry` has to cover all their names.
pub(crate) fn plan(registry: &Registry, requests: &[Verified], slots: usize) -> Plan {
    let mut planned = registry.clone();
    let mut plan = Plan::default();
    let mut results: BTreeMap<usize, Result<Granted, Obstacle>> = BTreeMap::new();
    for at in order(requests) {
        let request = &requests[at];
        let earlier = results.iter().map(|(other, result)| (&requests[*other], result));
        let result = conflict(request, earlier).map_or(Ok(()), Err).and_then(|()| {
            let mut step = Step { registry: &mut planned, before: Vec::new() };
            let result = step.grant(request).and_then(|granted| {
                for name in &granted.names {
                    let sets = step.registry.sets(name);
                    if let Some(proposal) = registry.defeated(name, sets, &request.author) {
                        return Err(Obstacle::Rejected { name: name.clone(), proposal });
                    }
                }

                let new = granted.names.iter().filter(|name| !plan.changes.contains_key(*name));
                let fits = plan.changes.len() + new.count() <= slots;
                if fits { Ok(granted) } else { Err(Obstacle::NoFreeSlot) }
            });
            if result.is_err() {
                step.undo();
            }
            result
        });
        for name in result.iter().flat_map(|granted| &granted.names) {
            let parent = registry.version(name);
            let sets = planned.sets(name).to_vec();
            plan.changes.insert(name.clone(), SetEntry { owner: name.clone(), parent, sets });
        }
        results.insert(at, result);
    }
    plan.results = results.into_values().collect();
    plan
}

/// A request that changes nothing but the page of a linked name. It takes an operation of Track 2 (G4).
///
/// The owner's record stays as it is, because a change of it would need fewer votes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LinkChange {
    pub name: Owner,
    /// `None` removes the link.
    pub page: Option<Id>,
    pub standing: Standing,
}

impl LinkChange {
    /// `None` if the request asks for anything else.
    pub(crate) fn requested_by(request: &Verified, registry: &Registry) -> Option<LinkChange> {
        let [(petition, edit)] = &request.parts[..] else { return None };
        let asking = petition.asking();
        let standing = registry.standing(petition);

        let (name, sets) = match standing {
            Standing::GivesUp => (recorded_name(&asking.owner)?, Vec::new()),
            _ => (asking.owner.clone(), edit.apply(&asking.sets, registry.sets(&asking.owner))),
        };
        let present = linked(registry.sets(&name))?;
        let page = linked(&sets);

        let is_only_link = sets.iter().all(|set| set.rtype == RecordType::PAGE);
        (is_only_link && page != Some(present)).then_some(LinkChange { name, page, standing })
    }
}

/// The positions of the requests as given, but with each author's requests by date. An older request may have arrived later.
fn order(requests: &[Verified]) -> Vec<usize> {
    let mut by_date: Vec<usize> = (0..requests.len()).collect();
    by_date.sort_by_key(|at| requests[*at].date);
    let mut of_author: BTreeMap<PublicKey, VecDeque<usize>> = BTreeMap::new();
    for at in by_date {
        of_author.entry(requests[at].author).or_default().push_back(at);
    }
    requests.iter().filter_map(|request| of_author.get_mut(&request.author)?.pop_front()).collect()
}

/// The changes of one request by itself. `registry` is as before afterwards.
pub(super) fn changes(
    registry: &mut Registry,
    request: &Verified,
) -> Result<Vec<SetEntry>, Obstacle> {
    let mut step = Step { registry, before: Vec::new() };
    let changes = step.grant(request).map(|granted| {
        let change = |owner: Owner| SetEntry {
            parent: step.registry.version(&owner),
            sets: step.registry.sets(&owner).to_vec(),
            owner,
        };
        granted.names.into_iter().map(change).collect()
    });
    step.undo();
    changes
}

/// The earlier request of another key that changes one of the same names, or the owner of a name above or below.
///
/// An author who has handed a name over, or has given it up, counts as another key.
fn conflict<'a>(
    request: &Verified,
    earlier: impl Iterator<Item = (&'a Verified, &'a Result<Granted, Obstacle>)>,
) -> Option<Obstacle> {
    let mut others = earlier.filter(|(other, _)| {
        other.author != request.author || other.names().any(|name| recorded_name(name).is_some())
    });
    others.find_map(|(other, result)| {
        let changed = &result.as_ref().ok()?.names;
        let name = request
            .names()
            .find(|name| changed.iter().any(|entry| entry == *name || concerns(entry, name)))?;
        Some(Obstacle::Conflict { name: name.clone(), request: other.id })
    })
}

/// Whether an entry records the owner of this name, or of a name above or below it.
fn concerns(record: &Owner, name: &Owner) -> bool {
    recorded_name(record).is_some_and(|owned| is_within(name, &owned) || is_within(&owned, name))
}

/// The subpage that record sets link to.
pub(crate) fn linked(sets: &[RecordSet]) -> Option<Id> {
    let set = sets.iter().find(|set| set.rtype == RecordType::PAGE)?;
    PageLink::from_rdata(&set.rdata.first()?.0).map(|link| link.page)
}

/// Applies one request to a registry, and can take it back.
struct Step<'a> {
    registry: &'a mut Registry,
    /// The changed entries with their earlier records, in the order of their first change.
    before: Vec<(Owner, Vec<RecordSet>)>,
}

impl Step<'_> {
    fn grant(&mut self, request: &Verified) -> Result<Granted, Obstacle> {
        let mut parts = Vec::new();
        for (part, _) in &request.parts {
            let name = &part.asking().owner;
            let standing = self.registry.standing(part);
            self.check(name, standing, &request.author)?;
            parts.push((name, standing));
        }
        for ((part, edit), (name, standing)) in request.parts.iter().zip(&parts) {
            if !matches!(standing, Standing::HandsOver(_) | Standing::GivesUp) {
                self.write(name, edit.apply(&part.asking().sets, self.registry.sets(name)))?;
            }
        }
        let has_changed = !self.before.is_empty();
        let standing = parts.iter().map(|(_, standing)| *standing).max().unwrap_or(Standing::Free);
        // A handover comes last, and a name before the names below it.
        parts.sort_by_key(|(name, _)| (recorded_name(name).is_some(), name.label_count()));
        for (name, standing) in parts {
            match (standing, recorded_name(name)) {
                (Standing::HandsOver(heir), Some(name)) => self.hand_over(&name, heir, request)?,
                (_, Some(name)) => self.give_up(&name)?,
                (_, None) if has_changed => self.note_owner(name, standing, request)?,
                (_, None) => {}
            }
        }
        let changed =
            self.before.iter().filter(|(name, sets)| self.registry.sets(name) != &sets[..]);
        let names: Vec<Owner> = changed.map(|(name, _)| name.clone()).collect();
        if names.is_empty() {
            return Err(Obstacle::Unchanged(request.names().next().cloned().unwrap_or_default()));
        }
        Ok(Granted { standing, names })
    }

    fn check(&self, name: &Owner, standing: Standing, author: &PublicKey) -> Result<(), Obstacle> {
        match (standing, recorded_name(name)) {
            (Standing::WritesOwner, Some(name)) => Err(Obstacle::WritesOwner(name)),
            (Standing::Outdated, Some(name)) => Err(Obstacle::OutdatedHandover(name)),
            (Standing::Free, _) => {
                let rival = self.registry.open.iter().find(|open| {
                    let record = open.sets.as_deref().and_then(OwnerRecord::read);
                    open.is_alive
                        && concerns(&open.name, name)
                        && record.is_some_and(|record| record.key != *author)
                });
                let contested = |proposal| Obstacle::Contested { name: name.clone(), proposal };
                rival.map_or(Ok(()), |rival| Err(contested(rival.id)))
            }
            _ => Ok(()),
        }
    }

    /// Brings the record of the owner up to date, after the records at `name` were changed.
    fn note_owner(
        &mut self,
        name: &Owner,
        standing: Standing,
        request: &Verified,
    ) -> Result<(), Obstacle> {
        let is_empty = self.registry.sets(name).is_empty();
        if is_empty && self.before.iter().any(|(changed, _)| changed == name) {
            self.write_record(name, None)?;
        }
        let (name, date) = match (standing, self.registry.holding(name)) {
            // A record that a deleted name has left behind is replaced.
            (Standing::Free, held)
                if !is_empty
                    && !request.is_zone_file()
                    && held.as_ref().is_none_or(|held| held.name == *name) =>
            {
                self.clear_records_below(name)?;
                (name.clone(), request.date)
            }
            (Standing::Free | Standing::FromOwner | Standing::Outdated, Some(held))
                if held.record.key == request.author =>
            {
                (held.name, held.record.date.max(request.date))
            }
            _ => return Ok(()),
        };
        let state = Some(self.registry.state(&name));
        self.write_record(&name, Some(OwnerRecord { key: request.author, date, state }))
    }

    fn hand_over(
        &mut self,
        name: &Owner,
        heir: PublicKey,
        request: &Verified,
    ) -> Result<(), Obstacle> {
        // Another part of the request may have deleted the name.
        let held =
            self.registry.holding(name).ok_or_else(|| Obstacle::WritesOwner(name.clone()))?;
        let state = self.registry.is_untouched(&held).then(|| self.registry.state(name));
        self.clear_records_below(name)?;
        self.write_record(name, Some(OwnerRecord { key: heir, date: request.date, state }))
    }

    fn give_up(&mut self, name: &Owner) -> Result<(), Obstacle> {
        let names: Vec<Owner> =
            self.registry.below(name).map(|entry| entry.owner.clone()).collect();
        names.iter().try_for_each(|name| self.write(name, Vec::new()))?;
        self.clear_records_below(name)?;
        self.write_record(name, None)
    }

    fn clear_records_below(&mut self, name: &Owner) -> Result<(), Obstacle> {
        let records = self.registry.records_below(name).map(|entry| entry.owner.clone());
        let records: Vec<Owner> = records.collect();
        records.iter().try_for_each(|record| self.write(record, Vec::new()))
    }

    fn write_record(&mut self, name: &Owner, record: Option<OwnerRecord>) -> Result<(), Obstacle> {
        let sets = record.map_or(Vec::new(), |record| record.sets());
        record_name(name, &self.registry.name).map_or(Ok(()), |at| self.write(&at, sets))
    }

    fn write(&mut self, name: &Owner, sets: Vec<RecordSet>) -> Result<(), Obstacle> {
        let present = self.registry.sets(name);
        if present == &sets[..] {
            return Ok(());
        }
        if let Some(subpage) = linked(present).filter(|subpage| linked(&sets) != Some(*subpage)) {
            return Err(Obstacle::Linked { name: name.clone(), subpage });
        }
        let sets = RecordSets::admit(sets, name, &self.registry.name)
            .map_err(|cause| Obstacle::Invalid { name: name.clone(), cause })?;
        let before = self.registry.put(name, sets.into_vec());
        if !self.before.iter().any(|(changed, _)| changed == name) {
            self.before.push((name.clone(), before));
        }
        Ok(())
    }

    fn undo(self) {
        for (name, sets) in self.before {
            self.registry.put(&name, sets);
        }
    }
}
