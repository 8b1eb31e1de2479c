//! Turns the changes that a person requests into one edit for each name (G13).

use std::{
    collections::{BTreeSet, HashMap},
    path::PathBuf,
};

use crate::{
    api::{
        error::{link::LinkError, owner::OwnerError},
        petition::RequestDraft,
    },
    client::{
        Change, Client, ClientError, NewRecord, Result,
        pages::zone,
        propose::{
            entry::{self, Sets},
            plan::Plan,
            typed::{self, Typist},
        },
    },
    governance::{
        owners::{OwnerRecord, owner_record_name, owned_name_for_record},
        petition::{edit::Edit, request::RequestedEntry},
    },
    key::PublicKey,
    page::{
        entry::Rdata,
        name::Owner,
        record::{PageLink, RecordType},
    },
    util::sort::Order as _,
};

/// One of the changes in a request.
#[derive(Clone, Debug)]
pub(crate) enum Requested {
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
pub(super) enum Step {
    Set(RecordType, Option<u32>, Rdata),
    Add(RecordType, Option<u32>, Rdata),
    Remove(RecordType, Rdata),
    Delete(Option<RecordType>),
    Link(PageLink),
    /// Replaces or removes a link.
    Relink(Option<PageLink>),
    Replace(Sets),
    /// At the record of an owner: the new owner.
    Owner(Option<PublicKey>),
}

/// The steps for each name, in the order of the changes. A name comes before the names below it.
pub(super) fn steps(
    client: &mut Client,
    draft: &RequestDraft,
    changes: &[Requested],
) -> Result<Vec<(Owner, Vec<Step>)>> {
    let mut names: Vec<(Owner, Vec<Step>)> = Vec::new();
    let mut places: HashMap<Owner, usize> = HashMap::new();
    for change in changes {
        for (owner, step) in parse(client, draft, change)? {
            let place = *places.entry(owner.clone()).or_insert(names.len());
            match names.get_mut(place) {
                Some((_, steps)) => steps.push(step),
                None => names.push((owner, vec![step])),
            }
        }
    }
    names.order_by_key(|(owner, _)| owner.label_count());
    Ok(names)
}

/// Refuses typed records that could never answer. A request that also deletes may remove the obstacle, and is not checked.
pub(super) fn check_records(
    client: &mut Client,
    plan: &Plan,
    names: &[(Owner, Vec<Step>)],
) -> Result<()> {
    let mut records = Vec::new();
    for (owner, steps) in names {
        for step in steps {
            let (Step::Set(rtype, _, data) | Step::Add(rtype, _, data)) = step else {
                return Ok(());
            };
            records.push((owner, *rtype, data));
        }
    }

    for (owner, rtype, data) in records {
        typed::check(client, plan, owner, rtype, data, Typist::of(client))?;
    }
    Ok(())
}

fn parse(
    client: &mut Client,
    draft: &RequestDraft,
    change: &Requested,
) -> Result<Vec<(Owner, Step)>> {
    let page = &draft.name;
    let data = |record: &NewRecord| typed::noted_data(client, record.rtype, &record.data, page);
    let (name, step) = match change {
        Requested::Change(Change::Set(record)) => {
            (&record.name, Step::Set(record.rtype, record.ttl, data(record)?))
        }
        Requested::Change(Change::Add(record)) => {
            (&record.name, Step::Add(record.rtype, record.ttl, data(record)?))
        }
        Requested::Remove(record) => (&record.name, Step::Remove(record.rtype, data(record)?)),
        Requested::Change(Change::Delete { name, rtype }) => (name, Step::Delete(*rtype)),
        Requested::Change(
            change @ (Change::Link { label, subpage } | Change::Relink { label, subpage }),
        ) => {
            let label = entry::owner(client, page, label)?;
            let name = label.at(page).map_err(ClientError::invalid)?;
            let link = client.new_link(&draft.page.to_string(), name, subpage)?;
            let step = match change {
                Change::Link { .. } => Step::Link(link.into()),
                _ => Step::Relink(Some(link.into())),
            };
            return Ok(vec![(label, step)]);
        }
        Requested::Change(Change::Unlink { label }) => (label, Step::Relink(None)),
        Requested::Change(_) => {
            return Err(ClientError::invalid(
                "a request can only set, add or delete records, or link a subpage",
            ));
        }
        Requested::Owner { name, heir } => {
            let name = entry::owner(client, page, name)?;
            let record =
                owner_record_name(&name, page).ok_or(OwnerError::NotOwner { name, owner: None })?;
            return Ok(vec![(record, Step::Owner(*heir))]);
        }
        Requested::Zone { file, text } => {
            let contents = zone::parse(client, file, text, page)?;
            zone::report(client, &contents);
            if contents.entries.is_empty() {
                let file = file.display();
                return Err(ClientError::refused(format!(
                    "{file} has no records of {page}\nNothing was requested"
                )));
            }
            let entries = contents.entries.into_iter();
            return Ok(entries
                .map(|(owner, sets)| (owner, Step::Replace(sets.into_vec())))
                .collect());
        }
    };
    Ok(vec![(entry::owner(client, page, name)?, step)])
}

/// Applies the steps for one name. `served` are its records without the author's undecided requests.
pub(super) fn apply(
    sets: &mut Sets,
    author: &PublicKey,
    owner: &Owner,
    served: &Sets,
    steps: &[Step],
) -> Result<()> {
    let mut replaced = BTreeSet::new();
    for step in steps {
        match step {
            Step::Set(rtype, ttl, data) if replaced.insert(*rtype) => {
                entry::set(sets, *rtype, *ttl, data.clone())?;
            }
            Step::Set(rtype, ttl, data) | Step::Add(rtype, ttl, data) => {
                entry::add(sets, *rtype, *ttl, data.clone())?;
            }
            Step::Remove(rtype, data) => remove(sets, owner, *rtype, data)?,
            Step::Delete(rtype) => entry::delete(sets, *rtype)?,
            // A link that is only requested gives way to another link.
            Step::Link(link)
                if entry::linked_page(served).is_none() && entry::linked_page(sets).is_some() =>
            {
                entry::set_link(sets, link)?;
            }
            Step::Link(link) => entry::link_to(sets, link)?,
            Step::Relink(link) if entry::linked_page(served).is_none() => {
                relink_requested(sets, owner, served, link.as_ref())?;
            }
            Step::Relink(_) => return Err(LinkError::ChangeNotAlone.into()),
            Step::Replace(new) => sets.clone_from(new),
            Step::Owner(heir) => *sets = handed_over(owner, served, author, *heir)?,
        }
    }
    Ok(())
}

/// Replaces or removes a link that is only requested.
fn relink_requested(
    sets: &mut Sets,
    name: &Owner,
    served: &Sets,
    link: Option<&PageLink>,
) -> Result<()> {
    if entry::linked_page(sets).is_none() {
        return Err(ClientError::not_found(format!(
            "no subpage is linked at `{name}`. Use `link`"
        )));
    }

    sets.clone_from(served);
    link.map_or(Ok(()), |link| entry::link_to(sets, link))
}

/// The petition's content if `step`, as the only step of a request, replaces or removes a served link. Otherwise `None`.
///
/// `record` is the record of the name's owner. From the owner, a link at a linked name asks for a replacement.
pub(super) fn changed_link(
    author: &PublicKey,
    name: &Owner,
    seen: &Sets,
    record: &Sets,
    step: &Step,
) -> Result<Option<RequestedEntry>> {
    let owner = OwnerRecord::from_record_sets(record).map(|record| record.key);
    let present = entry::linked_page(seen);
    let new = match step {
        Step::Link(link) if present.is_some() && owner == Some(*author) => Some(link),
        Step::Relink(link) => link.as_ref(),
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

    let mut sets = Sets::new();
    if let Some(link) = new {
        entry::link_to(&mut sets, link)?;
    }
    Ok(Some(RequestedEntry { owner: name.clone(), edit: Edit::from_diff(seen, &sets, false), sets }))
}

/// The record of an owner with which the author hands a name over, or gives it up.
fn handed_over(
    record: &Owner,
    seen: &Sets,
    author: &PublicKey,
    heir: Option<PublicKey>,
) -> Result<Sets> {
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

fn remove(sets: &mut Sets, owner: &Owner, rtype: RecordType, data: &Rdata) -> Result<()> {
    let set = sets.iter_mut().find(|set| set.rtype == rtype && set.rdata.contains(data));
    let set = set.ok_or_else(|| {
        ClientError::not_found(format!("`{owner}` has no {rtype} record with this data to delete"))
    })?;
    set.rdata.retain(|other| other != data);
    sets.retain(|set| !set.rdata.is_empty());
    Ok(())
}
