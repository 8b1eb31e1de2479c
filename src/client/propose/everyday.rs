//! Changes whole names as a hosts file has them: the page follows from the name, and the type from the value.

use std::{collections::BTreeSet, net::IpAddr};

use djdns_api::{plan::PageToChange, text::change::diff::format_rdata};
use djdns_base::util::message::message;
use djdns_page::{
    entry::{Rdata, RecordSet},
    name::{Name, Owner},
    outside_use::is_reverse_zone,
    record::RecordType,
};

use super::{
    entry,
    plan::{EditPlan, Submitted},
    typed,
};
use crate::{Client, ClientError, ErrorKind, ProposeOptions, Result};

pub(crate) type TypeAndData = (RecordType, Rdata);

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum EditAction {
    Set,
    Add,
    Delete,
    /// [`EditAction::Delete`] for which a missing record is no error.
    DeleteIfPresent,
}

/// The options of [`Client::set`] and [`Client::add`].
#[derive(Clone, Debug, Default)]
pub struct SetOptions {
    /// The key that signs, and the proposer's own vote.
    pub propose: ProposeOptions,
    /// The time to live in seconds. Default: the TTL of the current records of this type, or one hour.
    pub ttl: Option<u32>,
}

impl SetOptions {
    /// Sets the signing key.
    #[must_use]
    pub fn key(self, key: impl Into<String>) -> SetOptions {
        SetOptions { propose: self.propose.key(key), ..self }
    }

    /// Sets the time to live in seconds.
    #[must_use]
    pub fn ttl(self, seconds: u32) -> SetOptions {
        SetOptions { ttl: Some(seconds), ..self }
    }
}

impl Client {
    /// Makes a whole name point to a value, as `djdns set` does. The value replaces the name's values of the same kind.
    pub fn set(&mut self, name: &Name, value: &[&str], options: &SetOptions) -> Result<Submitted> {
        self.change_name(name, EditAction::Set, value, options)
    }

    /// Adds a value to a name and keeps the name's other values, as `djdns add` does. See [`Client::set`] for `value`.
    pub fn add(&mut self, name: &Name, value: &[&str], options: &SetOptions) -> Result<Submitted> {
        self.change_name(name, EditAction::Add, value, options)
    }

    /// Deletes a value of a name, as `djdns delete` does. The names below the name stay.
    pub fn delete(
        &mut self,
        name: &Name,
        value: &[&str],
        options: &ProposeOptions,
    ) -> Result<Submitted> {
        let options = SetOptions { propose: options.clone(), ttl: None };
        self.change_name(name, EditAction::Delete, value, &options)
    }

    /// [`Client::edit_records`] in the page that answers for a name.
    fn change_name(
        &mut self,
        name: &Name,
        verb: EditAction,
        words: &[&str],
        options: &SetOptions,
    ) -> Result<Submitted> {
        let (page, owner) = self.find_page_for_name(name, &options.propose)?;
        let words: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
        self.edit_records(&page, &owner, verb, &words, options)
    }

    /// A page that the user has named, and a name within it, which may be relative.
    pub fn find_name_in_page(&mut self, page: &str, name: &str) -> Result<(PageToChange, Owner)> {
        let page = EditPlan::for_reading(self, page, None)?.page;
        let owner = entry::parse_owner_with_hint(self, &page.name, name)?;
        Ok((page, owner))
    }

    /// Changes a name by the plan. `words` are addresses, or a name, or a type with its data.
    pub fn edit_records(
        &mut self,
        page: &PageToChange,
        owner: &Owner,
        verb: EditAction,
        words: &[String],
        SetOptions { propose: options, ttl }: &SetOptions,
    ) -> Result<Submitted> {
        let only_type =
            words.first().filter(|_| words.len() == 1).and_then(|word| word.parse().ok());
        let is_deletion = matches!(verb, EditAction::Delete | EditAction::DeleteIfPresent);
        if is_deletion && (words.is_empty() || only_type.is_some()) {
            return EditPlan::for_page(self, &page.selector, options)?.propose_or_request(
                self,
                owner,
                &|sets| match entry::delete_records(sets, only_type) {
                    Err(error)
                        if verb == EditAction::DeleteIfPresent
                            && error.kind() == ErrorKind::NotFound =>
                    {
                        Ok(())
                    }
                    result => result,
                },
            );
        }

        let is_reverse = owner.at(&page.name).is_ok_and(|name| is_reverse_zone(&name));
        let records = parse_values(self, words, &page.name, is_reverse)?;
        let mut plan = EditPlan::for_page(self, &page.selector, options)?;
        if !is_deletion && page.name.is_root() && plan.needs_request() {
            self.refuse_new_top_level_name(owner)?;
        }
        if verb == EditAction::Add {
            plan.added_types = records.iter().map(|(rtype, _)| *rtype).collect();
        }

        let mut checked_types = BTreeSet::new();
        for (rtype, data) in records.iter().filter(|_| !is_deletion) {
            // The check asks the node, and only addresses come in numbers.
            if checked_types.insert(*rtype) {
                typed::check_record_can_answer(self, &plan, owner, *rtype, data)?;
            }
            typed::check_link_and_beacons(self, &plan, owner, *rtype, data)?;
        }
        plan.submit_typed_change(self, owner, &|sets| apply_edit_action(sets, verb, &records, *ttl))
    }
}

/// `is_reverse`: the records are for a reverse name.
pub(crate) fn parse_values(
    client: &Client,
    words: &[String],
    page: &Name,
    is_reverse: bool,
) -> Result<Vec<TypeAndData>> {
    let record = |rtype: RecordType, data: &[String]| -> Result<TypeAndData> {
        Ok((rtype, typed::parse_rdata_with_hints(client, rtype, data, page)?))
    };

    if let [first, data @ ..] = words
        && let Ok(rtype) = first.parse::<RecordType>()
        && (!data.is_empty() || *first == first.to_uppercase())
    {
        let data = typed::text::join_text_words(rtype, data.to_vec());
        return Ok(vec![record(rtype, &data)?]);
    }

    let values: Vec<&str> = words
        .iter()
        .flat_map(|word| word.split([',', ' ']))
        .filter(|value| !value.is_empty())
        .collect();
    if values.is_empty() {
        return Err(ClientError::invalid(
            message!("the value is empty").step("Give an address or a name").joined(". "),
        ));
    }

    let mut records = Vec::new();
    for value in &values {
        let is_like_address = value.contains([':', '/'])
            || value
                .rsplit('.')
                .next()
                .is_some_and(|last| last.starts_with(|first: char| first.is_ascii_digit()));
        let rtype = match value.parse() {
            Ok(IpAddr::V4(_)) => RecordType::A,
            Ok(IpAddr::V6(_)) => RecordType::AAAA,
            Err(_) if values.len() == 1 && !is_like_address => {
                choose_type_for_name(value, is_reverse)?
            }
            Err(_) => {
                return Err(ClientError::invalid(
                    message!("`{value}` is not an IP address")
                        .step("Give addresses without a port, or one name, or a type with its data, such as TXT \"some text\""),
                ));
            }
        };
        records.push(record(rtype, &[(*value).to_owned()])?);
    }
    Ok(records)
}

/// A name as a value makes an alias. At a reverse name it is the host, unless it is a reverse name too (RFC 2317).
fn choose_type_for_name(value: &str, is_reverse: bool) -> Result<RecordType> {
    if !is_reverse || Name::parse(value).is_ok_and(|target| is_reverse_zone(&target)) {
        return Ok(RecordType::CNAME);
    }
    if !value.contains('.') {
        return Err(ClientError::invalid(format!(
            "a reverse name needs the host's whole name, such as {value}.ourclub"
        )));
    }
    Ok(RecordType::PTR)
}

pub(crate) fn apply_edit_action(
    sets: &mut Vec<RecordSet>,
    verb: EditAction,
    records: &[TypeAndData],
    ttl: Option<u32>,
) -> Result<()> {
    if verb == EditAction::Set {
        for set in sets
            .iter_mut()
            .filter(|set| records.iter().any(|(new, _)| displaces_type(*new, set.rtype)))
        {
            set.rdata.clear();
        }
    }

    for (rtype, data) in records {
        if matches!(verb, EditAction::Set | EditAction::Add) {
            entry::add_record(sets, *rtype, ttl, data.clone())?;
        } else if let Some(set) =
            sets.iter_mut().find(|set| set.rtype == *rtype && set.rdata.contains(data))
        {
            set.rdata.retain(|other| other != data);
        } else if verb == EditAction::Delete {
            return Err(ClientError::not_found(format!(
                "this name has no record {rtype} {}",
                format_rdata(*rtype, &data.0)
            )));
        }
    }
    sets.retain(|set| !set.rdata.is_empty());
    Ok(())
}

/// An alias takes the place of the records that say where a name leads, and each of them takes the place of an alias.
fn displaces_type(new: RecordType, old: RecordType) -> bool {
    let is_destination =
        |rtype| matches!(rtype, RecordType::A | RecordType::AAAA | RecordType::PTR);
    new == old
        || new == RecordType::CNAME && is_destination(old)
        || old == RecordType::CNAME && is_destination(new)
}
