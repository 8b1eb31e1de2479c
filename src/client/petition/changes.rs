//! Turns the changes that a person requests into one edit for each name (G13).
//!
//! Several `set` for the same name and type give the name all these records.

use std::{
    collections::{BTreeSet, HashMap},
    path::PathBuf,
};

use djdns_api::{
    error::{link::LinkError, owner::OwnerError},
    petition::RequestDraft,
    text::display_domain,
};
use djdns_base::{
    key::{PublicKey, SecretKey},
    util::{message::message, sort::CompactSort},
};
use djdns_governance::{
    owners::{OwnerRecord, owned_name_for_record, owner_record_name},
    petition::{edit::Edit, request::RequestedEntry},
};
use djdns_page::{
    entry::Rdata,
    name::Owner,
    record::{PageLink, RecordType},
};

use crate::{
    Change, Client, ClientError, NewRecord, Result,
    moved_names::MovedNames,
    pages::zone,
    propose::{entry, entry::EntryRecordSets, plan::EditPlan, typed},
};

/// One of the changes in a request.
#[derive(Clone, Debug)]
pub enum RequestedChange {
    /// `Set`, `Add`, `Delete`, `Link`, `Relink` or `Unlink`. Records of one name and type that a request sets add up.
    Change(Change),
    /// Deletes one record.
    Remove(NewRecord),
    /// Gives each name in a zone file exactly the records of the file.
    Zone { file: PathBuf, text: Vec<u8> },
    /// Hands the author's name over to another key, or gives it up (G15).
    Owner { name: String, heir: Option<PublicKey> },
}

/// A change of one entry, with its arguments parsed.
pub(super) enum EntryEditStep {
    Set(RecordType, Option<u32>, Rdata),
    Add(RecordType, Option<u32>, Rdata),
    Remove(RecordType, Rdata),
    Delete(Option<RecordType>),
    /// Deletes the records that the subpage of the next step has too.
    DeleteMoved,
    Link(PageLink),
    /// Replaces or removes a link.
    Relink(Option<PageLink>),
    Replace(EntryRecordSets),
    /// At the record of an owner: the new owner.
    Owner(Option<PublicKey>),
}

/// The steps for each name, in the order of the changes. A name comes before the names below it.
pub(super) fn group_steps_by_name(
    client: &mut Client,
    draft: &RequestDraft,
    key: &SecretKey,
    changes: &[RequestedChange],
) -> Result<Vec<(Owner, Vec<EntryEditStep>)>> {
    let mut names: Vec<(Owner, Vec<EntryEditStep>)> = Vec::new();
    let mut places: HashMap<Owner, usize> = HashMap::new();
    for change in changes {
        for (owner, step) in parse_change(client, draft, key, change)? {
            let place = *places.entry(owner.clone()).or_insert(names.len());
            match names.get_mut(place) {
                Some((_, steps)) => steps.push(step),
                None => names.push((owner, vec![step])),
            }
        }
    }
    names.sort_compact_by_cached_key(|(owner, _)| owner.label_count());
    Ok(names)
}

/// Refuses typed records that could never answer. A request that also deletes may remove the obstacle, and is not checked.
pub(super) fn check_records(
    client: &mut Client,
    plan: &EditPlan,
    names: &[(Owner, Vec<EntryEditStep>)],
) -> Result<()> {
    let mut records = Vec::new();
    for (owner, steps) in names {
        for step in steps {
            let (EntryEditStep::Set(rtype, _, data) | EntryEditStep::Add(rtype, _, data)) = step
            else {
                return Ok(());
            };
            records.push((owner, *rtype, data));
        }
    }

    for (owner, rtype, data) in records {
        typed::check_record_can_answer(client, plan, owner, rtype, data)?;
    }
    Ok(())
}

fn parse_change(
    client: &mut Client,
    draft: &RequestDraft,
    key: &SecretKey,
    change: &RequestedChange,
) -> Result<Vec<(Owner, EntryEditStep)>> {
    let page = &draft.name;
    let data = |record: &NewRecord| {
        typed::parse_rdata_with_hints(client, record.rtype, &record.data, page)
    };
    let (name, step) = match change {
        RequestedChange::Change(Change::Set(record)) => {
            (&record.name, EntryEditStep::Set(record.rtype, record.ttl, data(record)?))
        }
        RequestedChange::Change(Change::Add(record)) => {
            (&record.name, EntryEditStep::Add(record.rtype, record.ttl, data(record)?))
        }
        RequestedChange::Remove(record) => {
            (&record.name, EntryEditStep::Remove(record.rtype, data(record)?))
        }
        RequestedChange::Change(Change::Delete { name, rtype }) => {
            (name, EntryEditStep::Delete(*rtype))
        }
        RequestedChange::Change(
            change @ (Change::Link { label, subpage } | Change::Relink { label, subpage }),
        ) => {
            let label = entry::parse_owner_with_hint(client, page, label)?;
            let name = label.at(page).map_err(ClientError::invalid)?;
            let parent = draft.page.to_string();
            let link = client.build_link(&parent, name, subpage)?;
            if matches!(change, Change::Relink { .. }) {
                return Ok(vec![(label, EntryEditStep::Relink(Some(link.into())))]);
            }

            let mut steps = Vec::new();
            let moved = MovedNames::fetch(client, &parent, &link.name)?;
            if moved.add_to_subpage(client, link.page, Some(key))? {
                steps.push((label.clone(), EntryEditStep::DeleteMoved));
            }
            steps.push((label, EntryEditStep::Link(link.into())));
            return Ok(steps);
        }
        RequestedChange::Change(Change::Unlink { label }) => (label, EntryEditStep::Relink(None)),
        RequestedChange::Change(_) => {
            return Err(ClientError::invalid(
                "a request can only set, add or delete records, or link a subpage",
            ));
        }
        RequestedChange::Owner { name, heir } => {
            let name = entry::parse_owner_with_hint(client, page, name)?;
            let record =
                owner_record_name(&name, page).ok_or(OwnerError::NotOwner { name, owner: None })?;
            return Ok(vec![(record, EntryEditStep::Owner(*heir))]);
        }
        RequestedChange::Zone { file, text } => {
            let contents = zone::parse(client, file, text, page)?;
            zone::report_warnings(client, &contents);
            if contents.entries.is_empty() {
                let file = file.display();
                return Err(ClientError::refused(
                    message!("{file} has no records of {}", display_domain(page); "Nothing was requested"),
                ));
            }
            let entries = contents.entries.into_iter();
            return Ok(entries
                .map(|(owner, sets)| (owner, EntryEditStep::Replace(sets.into_vec())))
                .collect());
        }
    };
    Ok(vec![(entry::parse_owner_with_hint(client, page, name)?, step)])
}

/// Applies the steps for one name. `served` are its records without the author's undecided requests.
pub(super) fn apply_steps(
    sets: &mut EntryRecordSets,
    author: &PublicKey,
    owner: &Owner,
    served: &EntryRecordSets,
    steps: &[EntryEditStep],
) -> Result<()> {
    let mut replaced = BTreeSet::new();
    for step in steps {
        match step {
            EntryEditStep::Set(rtype, ttl, data) if replaced.insert(*rtype) => {
                entry::set_record(sets, *rtype, *ttl, data.clone())?;
            }
            EntryEditStep::Set(rtype, ttl, data) | EntryEditStep::Add(rtype, ttl, data) => {
                entry::add_record(sets, *rtype, *ttl, data.clone())?;
            }
            EntryEditStep::Remove(rtype, data) => remove_record(sets, owner, *rtype, data)?,
            EntryEditStep::Delete(rtype) => entry::delete_records(sets, *rtype)?,
            EntryEditStep::DeleteMoved => entry::delete_moved_records(sets),
            // A link that is only requested gives way to another link.
            EntryEditStep::Link(link)
                if entry::linked_page(served).is_none() && entry::linked_page(sets).is_some() =>
            {
                entry::replace_page_record(sets, link)?;
            }
            EntryEditStep::Link(link) => entry::link_subpage(sets, link)?,
            EntryEditStep::Relink(link) if entry::linked_page(served).is_none() => {
                change_pending_link(sets, owner, served, link.as_ref())?;
            }
            EntryEditStep::Relink(_) => return Err(LinkError::ChangeNotAlone.into()),
            EntryEditStep::Replace(new) => sets.clone_from(new),
            EntryEditStep::Owner(heir) => {
                *sets = build_handover_records(owner, served, author, *heir)?;
            }
        }
    }
    Ok(())
}

/// Replaces or removes a link that is only requested.
fn change_pending_link(
    sets: &mut EntryRecordSets,
    name: &Owner,
    served: &EntryRecordSets,
    link: Option<&PageLink>,
) -> Result<()> {
    if entry::linked_page(sets).is_none() {
        return Err(ClientError::not_found(
            message!("no subpage is linked at `{name}`").step("Use `link`").joined(". "),
        ));
    }

    sets.clone_from(served);
    link.map_or(Ok(()), |link| entry::link_subpage(sets, link))
}

/// The petition's content if `step`, as the only step of a request, replaces or removes a served link. Otherwise `None`.
///
/// `record` is the record of the name's owner. From the owner, a link at a linked name asks for a replacement.
pub(super) fn build_link_change(
    author: &PublicKey,
    name: &Owner,
    seen: &EntryRecordSets,
    record: &EntryRecordSets,
    step: &EntryEditStep,
) -> Result<Option<RequestedEntry>> {
    let owner = OwnerRecord::from_record_sets(record).map(|record| record.key);
    let present = entry::linked_page(seen);
    let new = match step {
        EntryEditStep::Link(link) if present.is_some() && owner == Some(*author) => Some(link),
        EntryEditStep::Relink(link) => link.as_ref(),
        _ => return Ok(None),
    };

    if present.is_none() {
        return Ok(None);
    }
    if present == new.map(|link| link.page) {
        return Err(ClientError::refused("this subpage is already linked here"));
    }
    if owner.is_some_and(|owner| owner != *author) {
        return Err(OwnerError::NotOwner { name: name.clone(), owner }.into());
    }

    let mut sets = EntryRecordSets::new();
    if let Some(link) = new {
        entry::link_subpage(&mut sets, link)?;
    }
    Ok(Some(RequestedEntry {
        owner: name.clone(),
        edit: Edit::from_diff(seen, &sets, false),
        sets,
    }))
}

/// The record of an owner with which the author hands a name over, or gives it up.
fn build_handover_records(
    record: &Owner,
    seen: &EntryRecordSets,
    author: &PublicKey,
    heir: Option<PublicKey>,
) -> Result<EntryRecordSets> {
    let name = owned_name_for_record(record).unwrap_or_default();
    let owner = OwnerRecord::from_record_sets(seen).map(|record| record.key);
    if owner != Some(*author) {
        return Err(OwnerError::NotOwner { name, owner }.into());
    }
    if heir == owner {
        return Err(OwnerError::AlreadyOwner { name }.into());
    }
    Ok(heir.map_or(Vec::new(), |heir| OwnerRecord::from_key(heir).to_record_sets()))
}

fn remove_record(
    sets: &mut EntryRecordSets,
    owner: &Owner,
    rtype: RecordType,
    data: &Rdata,
) -> Result<()> {
    let set = sets.iter_mut().find(|set| set.rtype == rtype && set.rdata.contains(data));
    let set = set.ok_or_else(|| {
        ClientError::not_found(format!("`{owner}` has no {rtype} record with this data to delete"))
    })?;
    set.rdata.retain(|other| other != data);
    sets.retain(|set| !set.rdata.is_empty());
    Ok(())
}
