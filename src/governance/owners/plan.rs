//! Turns requests into the changes of one batch, with the records of their owners (G15).

use std::collections::{BTreeMap, VecDeque};

use djdns_base::{id::Id, key::PublicKey, time::Timestamp, util::sort::CompactSort};
use djdns_page::{
    entry::{EntryRefusal, RecordSet, RecordSets},
    name::Owner,
    record::{PageLink, RecordType},
};

use super::{
    AuthorRelation, OwnerRecord, OwnerRegistry, is_at_or_below, owned_name_for_record,
    owner_record_name,
};
use crate::{
    operation::SetEntry,
    petition::{Petition, edit::Edit},
};

/// A whole request for records, whose signatures were verified.
#[derive(Clone, Debug)]
pub struct VerifiedRequest {
    /// The id of its first part.
    pub id: Id,
    pub author: PublicKey,
    pub date: Timestamp,
    pub parts: Vec<(Petition, Edit)>,
}

/// Why a request is left out of a batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RequestSkipReason {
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
pub struct GrantedRequest {
    pub standing: AuthorRelation,
    /// The entries that it changes: the requested names first, then the records of owners.
    pub names: Vec<Owner>,
}

/// The changes of one batch. Several requests of one author may share a change.
#[derive(Clone, Debug, Default)]
pub struct GrantBatchPlan {
    pub changes: BTreeMap<Owner, SetEntry>,
    /// One result for each request, in their order.
    pub results: Vec<Result<GrantedRequest, RequestSkipReason>>,
}

impl VerifiedRequest {
    /// `None` without parts.
    pub fn new(parts: Vec<(Petition, Edit)>) -> Option<VerifiedRequest> {
        let (first, _) = parts.first()?;
        let id = first.id();
        let author = first.author();
        let date = Timestamp(first.asking().created);
        Some(VerifiedRequest { id, author, date, parts })
    }

    pub(crate) fn is_zone_file(&self) -> bool {
        self.parts.iter().all(|(part, _)| part.message().is_zone_file)
    }

    pub fn names(&self) -> impl Iterator<Item = &Owner> {
        self.parts.iter().map(|(part, _)| &part.asking().owner)
    }
}

/// Plans requests in their [`order_requests`], with at most `slots` changes. `registry` has to cover all their names.
pub fn plan_batch(
    registry: &OwnerRegistry,
    requests: &[VerifiedRequest],
    slots: usize,
) -> GrantBatchPlan {
    let mut planned = registry.clone();
    let mut plan = GrantBatchPlan::default();
    let mut results: BTreeMap<usize, Result<GrantedRequest, RequestSkipReason>> = BTreeMap::new();
    for at in order_requests(requests) {
        let request = &requests[at];
        let earlier = results.iter().map(|(other, result)| (&requests[*other], result));
        let result =
            find_conflicting_request(request, earlier).map_or(Ok(()), Err).and_then(|()| {
                let mut step = RegistryTransaction { registry: &mut planned, before: Vec::new() };
                let result = step.grant_request(request).and_then(|granted| {
                    for name in &granted.names {
                        let sets = step.registry.record_sets(name);
                        if let Some(proposal) =
                            registry.find_defeated_grant(name, sets, &request.author)
                        {
                            return Err(RequestSkipReason::Rejected {
                                name: name.clone(),
                                proposal,
                            });
                        }
                    }

                    let new = granted.names.iter().filter(|name| !plan.changes.contains_key(*name));
                    let fits = plan.changes.len() + new.count() <= slots;
                    if fits { Ok(granted) } else { Err(RequestSkipReason::NoFreeSlot) }
                });
                if result.is_err() {
                    step.roll_back();
                }
                result
            });
        for name in result.iter().flat_map(|granted| &granted.names) {
            let parent = registry.version(name);
            let sets = planned.record_sets(name).to_vec();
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
pub struct RelinkRequest {
    pub name: Owner,
    /// `None` removes the link.
    pub page: Option<Id>,
    pub standing: AuthorRelation,
}

impl RelinkRequest {
    /// `None` if the request asks for anything else.
    pub fn from_request(
        request: &VerifiedRequest,
        registry: &OwnerRegistry,
    ) -> Option<RelinkRequest> {
        let [(petition, edit)] = &request.parts[..] else { return None };
        let asking = petition.asking();
        let standing = registry.relation_for_petition(petition);

        let (name, sets) = match standing {
            AuthorRelation::GivesUp => (owned_name_for_record(&asking.owner)?, Vec::new()),
            _ => (
                asking.owner.clone(),
                edit.apply(&asking.sets, registry.record_sets(&asking.owner)),
            ),
        };
        let present = linked_page(registry.record_sets(&name))?;
        let page = linked_page(&sets);

        let is_only_link = sets.iter().all(|set| set.rtype == RecordType::PAGE);
        (is_only_link && page != Some(present)).then_some(RelinkRequest { name, page, standing })
    }
}

/// The positions of the requests as given, but with each author's requests by date. An older request may have arrived later.
fn order_requests(requests: &[VerifiedRequest]) -> Vec<usize> {
    let mut by_date: Vec<usize> = (0..requests.len()).collect();
    by_date.sort_compact_by_key(|at| requests[*at].date);
    let mut of_author: BTreeMap<PublicKey, VecDeque<usize>> = BTreeMap::new();
    for at in by_date {
        of_author.entry(requests[at].author).or_default().push_back(at);
    }
    requests.iter().filter_map(|request| of_author.get_mut(&request.author)?.pop_front()).collect()
}

/// The changes of one request by itself. `registry` is as before afterwards.
pub(super) fn changes_for_request(
    registry: &mut OwnerRegistry,
    request: &VerifiedRequest,
) -> Result<Vec<SetEntry>, RequestSkipReason> {
    let mut step = RegistryTransaction { registry, before: Vec::new() };
    let changes = step.grant_request(request).map(|granted| {
        let change = |owner: Owner| SetEntry {
            parent: step.registry.version(&owner),
            sets: step.registry.record_sets(&owner).to_vec(),
            owner,
        };
        granted.names.into_iter().map(change).collect()
    });
    step.roll_back();
    changes
}

/// The earlier request of another key that changes one of the same names, or the owner of a name above or below.
///
/// An author who has handed a name over, or has given it up, counts as another key.
fn find_conflicting_request<'a>(
    request: &VerifiedRequest,
    earlier: impl Iterator<Item = (&'a VerifiedRequest, &'a Result<GrantedRequest, RequestSkipReason>)>,
) -> Option<RequestSkipReason> {
    let mut others = earlier.filter(|(other, _)| {
        other.author != request.author
            || other.names().any(|name| owned_name_for_record(name).is_some())
    });
    others.find_map(|(other, result)| {
        let changed = &result.as_ref().ok()?.names;
        let name = request.names().find(|name| {
            changed.iter().any(|entry| entry == *name || is_related_owner_record(entry, name))
        })?;
        Some(RequestSkipReason::Conflict { name: name.clone(), request: other.id })
    })
}

/// Whether an entry records the owner of this name, or of a name above or below it.
fn is_related_owner_record(record: &Owner, name: &Owner) -> bool {
    owned_name_for_record(record)
        .is_some_and(|owned| is_at_or_below(name, &owned) || is_at_or_below(&owned, name))
}

/// The subpage that record sets link to.
pub fn linked_page(sets: &[RecordSet]) -> Option<Id> {
    let set = sets.iter().find(|set| set.rtype == RecordType::PAGE)?;
    PageLink::from_rdata(&set.rdata.first()?.0).map(|link| link.page)
}

/// Applies one request to a registry, and can take it back.
struct RegistryTransaction<'a> {
    registry: &'a mut OwnerRegistry,
    /// The changed entries with their earlier records, in the order of their first change.
    before: Vec<(Owner, Vec<RecordSet>)>,
}

impl RegistryTransaction<'_> {
    fn grant_request(
        &mut self,
        request: &VerifiedRequest,
    ) -> Result<GrantedRequest, RequestSkipReason> {
        let mut parts = Vec::new();
        for (part, _) in &request.parts {
            let name = &part.asking().owner;
            let standing = self.registry.relation_for_petition(part);
            self.check_ownership_conflicts(name, standing, &request.author)?;
            parts.push((name, standing));
        }
        for ((part, edit), (name, standing)) in request.parts.iter().zip(&parts) {
            if !matches!(standing, AuthorRelation::HandsOver(_) | AuthorRelation::GivesUp) {
                self.write_entry(
                    name,
                    edit.apply(&part.asking().sets, self.registry.record_sets(name)),
                )?;
            }
        }
        let has_changed = !self.before.is_empty();
        let standing =
            parts.iter().map(|(_, standing)| *standing).max().unwrap_or(AuthorRelation::Free);
        // A handover comes last, and a name before the names below it.
        parts.sort_compact_by_key(|(name, _)| {
            (owned_name_for_record(name).is_some(), name.label_count())
        });
        for (name, standing) in parts {
            match (standing, owned_name_for_record(name)) {
                (AuthorRelation::HandsOver(heir), Some(name)) => {
                    self.transfer_ownership(&name, heir, request)?;
                }
                (_, Some(name)) => self.release_ownership(&name)?,
                (_, None) if has_changed => self.update_owner_record(name, standing, request)?,
                (_, None) => {}
            }
        }
        let changed =
            self.before.iter().filter(|(name, sets)| self.registry.record_sets(name) != &sets[..]);
        let names: Vec<Owner> = changed.map(|(name, _)| name.clone()).collect();
        if names.is_empty() {
            return Err(RequestSkipReason::Unchanged(
                request.names().next().cloned().unwrap_or_default(),
            ));
        }
        Ok(GrantedRequest { standing, names })
    }

    fn check_ownership_conflicts(
        &self,
        name: &Owner,
        standing: AuthorRelation,
        author: &PublicKey,
    ) -> Result<(), RequestSkipReason> {
        match (standing, owned_name_for_record(name)) {
            (AuthorRelation::WritesOwner, Some(name)) => Err(RequestSkipReason::WritesOwner(name)),
            (AuthorRelation::Outdated, Some(name)) => {
                Err(RequestSkipReason::OutdatedHandover(name))
            }
            (AuthorRelation::Free, _) => {
                let rival = self.registry.open.iter().find(|open| {
                    let record = open.sets.as_deref().and_then(OwnerRecord::from_record_sets);
                    open.is_alive
                        && is_related_owner_record(&open.name, name)
                        && record.is_some_and(|record| record.key != *author)
                });
                let contested =
                    |proposal| RequestSkipReason::Contested { name: name.clone(), proposal };
                rival.map_or(Ok(()), |rival| Err(contested(rival.id)))
            }
            _ => Ok(()),
        }
    }

    /// Brings the record of the owner up to date, after the records at `name` were changed.
    fn update_owner_record(
        &mut self,
        name: &Owner,
        standing: AuthorRelation,
        request: &VerifiedRequest,
    ) -> Result<(), RequestSkipReason> {
        let is_empty = self.registry.record_sets(name).is_empty();
        if is_empty && self.before.iter().any(|(changed, _)| changed == name) {
            self.write_owner_record(name, None)?;
        }
        let (name, date) = match (standing, self.registry.find_owned_ancestor(name)) {
            // A record that a deleted name has left behind is replaced.
            (AuthorRelation::Free, held)
                if !is_empty
                    && !request.is_zone_file()
                    && held.as_ref().is_none_or(|held| held.name == *name) =>
            {
                self.clear_owner_records_below(name)?;
                (name.clone(), request.date)
            }
            (
                AuthorRelation::Free | AuthorRelation::FromOwner | AuthorRelation::Outdated,
                Some(held),
            ) if held.record.key == request.author => {
                (held.name, held.record.date.max(request.date))
            }
            _ => return Ok(()),
        };
        let state = Some(self.registry.subtree_digest(&name));
        self.write_owner_record(&name, Some(OwnerRecord { key: request.author, date, state }))
    }

    fn transfer_ownership(
        &mut self,
        name: &Owner,
        heir: PublicKey,
        request: &VerifiedRequest,
    ) -> Result<(), RequestSkipReason> {
        // Another part of the request may have deleted the name.
        let held = self
            .registry
            .find_owned_ancestor(name)
            .ok_or_else(|| RequestSkipReason::WritesOwner(name.clone()))?;
        let state =
            self.registry.is_as_owner_left_it(&held).then(|| self.registry.subtree_digest(name));
        self.clear_owner_records_below(name)?;
        self.write_owner_record(name, Some(OwnerRecord { key: heir, date: request.date, state }))
    }

    fn release_ownership(&mut self, name: &Owner) -> Result<(), RequestSkipReason> {
        let names: Vec<Owner> =
            self.registry.entries_at_or_below(name).map(|entry| entry.owner.clone()).collect();
        names.iter().try_for_each(|name| self.write_entry(name, Vec::new()))?;
        self.clear_owner_records_below(name)?;
        self.write_owner_record(name, None)
    }

    fn clear_owner_records_below(&mut self, name: &Owner) -> Result<(), RequestSkipReason> {
        let records = self.registry.owner_records_below(name).map(|entry| entry.owner.clone());
        let records: Vec<Owner> = records.collect();
        records.iter().try_for_each(|record| self.write_entry(record, Vec::new()))
    }

    fn write_owner_record(
        &mut self,
        name: &Owner,
        record: Option<OwnerRecord>,
    ) -> Result<(), RequestSkipReason> {
        let sets = record.map_or(Vec::new(), |record| record.to_record_sets());
        owner_record_name(name, &self.registry.name)
            .map_or(Ok(()), |at| self.write_entry(&at, sets))
    }

    fn write_entry(&mut self, name: &Owner, sets: Vec<RecordSet>) -> Result<(), RequestSkipReason> {
        let present = self.registry.record_sets(name);
        if present == &sets[..] {
            return Ok(());
        }
        if let Some(subpage) =
            linked_page(present).filter(|subpage| linked_page(&sets) != Some(*subpage))
        {
            return Err(RequestSkipReason::Linked { name: name.clone(), subpage });
        }
        let sets = RecordSets::admit(sets, name, &self.registry.name)
            .map_err(|cause| RequestSkipReason::Invalid { name: name.clone(), cause })?;
        let before = self.registry.replace_record_sets(name, sets.into_vec());
        if !self.before.iter().any(|(changed, _)| changed == name) {
            self.before.push((name.clone(), before));
        }
        Ok(())
    }

    fn roll_back(self) {
        for (name, sets) in self.before {
            self.registry.replace_record_sets(&name, sets);
        }
    }
}
