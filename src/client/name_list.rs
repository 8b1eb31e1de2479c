//! The names of a page as the library, the terminal and the console list them: what they lead to, what waits for votes, and what is dead.

use std::{collections::BTreeMap, net::IpAddr};

use djdns_api::{
    control::calls,
    excerpt::{ExcerptQuery, ExcerptSubject, NameRow},
    item::VotableItem,
    report::{PageReport, PageSummary},
    text::{
        change::diff::format_rdata, display_domain, record_kinds, record_kinds::RecordDescription,
        spelling::to_unicode_name,
    },
};
use djdns_base::{id::Id, util::sort::CompactSort};
use djdns_config::local_value::LocalValue;
use djdns_governance::owners::owned_name_for_record;
use djdns_page::{
    name::{Name, Owner},
    rdata,
    record::RecordType,
};

use super::{Client, ClientError, ResponseCode, Result};
use crate::{limits::NAMES_PER_REQUEST, signing::fetch_draft_unchecked};

/// Which names [`Client::names`] lists. The default is all names of the page.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct NamesOptions {
    /// Only names that contain this text, or whose records do. Upper and lower case are the same. A whole IP address finds
    /// no longer address.
    pub find: Option<String>,
    /// The most served names to list. A limit of 0 counts as 1.
    pub limit: Option<usize>,
}

impl NamesOptions {
    /// Sets the text to find.
    #[must_use]
    pub fn find(self, text: impl Into<String>) -> NamesOptions {
        NamesOptions { find: Some(text.into()), ..self }
    }

    /// Sets the limit.
    #[must_use]
    pub fn limit(self, names: usize) -> NamesOptions {
        NamesOptions { limit: Some(names), ..self }
    }
}

/// The result of [`Client::names`].
#[derive(Clone, Debug)]
pub struct NameList {
    /// The page's name.
    pub page: Name,
    /// The served names, in the order of a zone. In a list of the whole page, the names that are only proposed come first.
    pub names: Vec<ListedName>,
    /// The number of names beyond the limit.
    pub more: usize,
    #[doc(hidden)]
    pub page_id: Id,
}

/// A name that is served or proposed.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ListedName {
    /// The whole name.
    pub name: Name,
    /// The first few records of each type. Empty if the name is only proposed. [`Client::resolve`] returns all records of a type.
    pub records: Vec<ListedRecord>,
    /// The number of records that are left out.
    pub more: usize,
    /// Whether the records are final.
    pub is_final: bool,
    /// The proposals and batches that would change the name, and wait for votes.
    pub proposals: Vec<Id>,
    /// Why the name leads nowhere, in words for people.
    pub fault: Option<String>,
    /// If the name is claimed, or links another stored subpage with one member: the addresses that it has there.
    pub subpage_addresses: Vec<IpAddr>,
    /// The records of a local name that wins over this name for the clients of this machine.
    pub local_records: Vec<ListedRecord>,
    #[doc(hidden)]
    pub owner: Owner,
}

/// A record of a [`ListedName`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ListedRecord {
    /// The record type.
    pub rtype: RecordType,
    /// The data as in a zone file. Songs without an album are listed as one record without data.
    pub data: String,
    /// The time to live in seconds.
    pub ttl: u32,
    #[doc(hidden)]
    pub description: RecordDescription,
}

impl ListedName {
    /// The records as people read them.
    #[doc(hidden)]
    pub fn descriptions(&self) -> Vec<&RecordDescription> {
        record_kinds::sort_for_listing(self.records.iter().map(|record| &record.description))
    }
}

impl Client {
    /// Lists the names of a page with their records, as `djdns names` does.
    pub fn names(&mut self, page: &str, options: &NamesOptions) -> Result<NameList> {
        let find = options.find.clone().unwrap_or_default();
        let limit = options.limit.unwrap_or(usize::MAX).max(1);

        // A large page needs several responses.
        let mut served: Vec<NameRow> = Vec::new();
        let (overview, more) = loop {
            let excerpt = *self.fetch_page_excerpt(ExcerptQuery {
                find: find.clone(),
                after: served.last().map(|row| row.owner.clone()),
                names: NAMES_PER_REQUEST.min(limit - served.len()),
                ..ExcerptQuery::only(page, ExcerptSubject::Overview)
            })?;
            let is_last = excerpt.more == 0 || excerpt.names.is_empty();
            served.extend(excerpt.names);
            if is_last || served.len() >= limit {
                break (excerpt.page.ok_or(ClientError::UnexpectedResponse)?, excerpt.more);
            }
        };

        let summary = overview.summary;
        let mut names = self.describe_names(&summary, &served, find.is_empty() && more == 0);

        // A client inside the daemon cannot read the settings, and lists only the page.
        if let Ok(config) = self.config() {
            for name in names.iter_mut().filter(|name| config.override_wins_over_pages(&name.name))
            {
                name.local_records = list_local_records(config.override_values(&name.name));
            }
        }
        Ok(NameList { page: summary.name, names, more, page_id: summary.page_id })
    }

    /// Describes served names. With `with_new`, the names that are only proposed come first, so `served` has to be complete.
    pub fn describe_names(
        &mut self,
        page: &PageSummary,
        served: &[NameRow],
        with_new: bool,
    ) -> Vec<ListedName> {
        let origin = &page.name;
        let mut proposed = self.proposed_names(page);

        let mut names = Vec::new();
        for row in served {
            let proposals = proposed.remove(&row.owner).unwrap_or_default();
            names.push(ListedName { proposals, ..self.describe_name(origin, row) });
        }

        let new = proposed.into_iter().filter(|_| with_new);
        let new = new.map(|(owner, proposals)| ListedName {
            name: to_full_name(origin, &owner),
            owner,
            records: Vec::new(),
            more: 0,
            is_final: false,
            proposals,
            fault: None,
            subpage_addresses: Vec::new(),
            local_records: Vec::new(),
        });
        new.chain(names).collect()
    }

    /// The names that only wait for votes, if they contain `find`. The records of owners are left out.
    pub fn find_proposed_names(&mut self, page: &PageReport, find: &str) -> Result<Vec<Owner>> {
        let find = find.to_lowercase();
        let is_meant = |owner: &Owner| {
            // The page's own name would match every name, so it counts only after a dot.
            let name = if find.contains('.') {
                to_full_name(&page.summary.name, owner).to_string()
            } else {
                owner.to_string()
            };
            owned_name_for_record(owner).is_none()
                && (name.contains(&find) || to_unicode_name(&name).contains(&find))
        };
        let owners: Vec<Owner> =
            self.proposed_names(&page.summary).into_keys().filter(is_meant).collect();
        let Some(member) = page.roster.first().filter(|_| !owners.is_empty()) else {
            return Ok(Vec::new());
        };

        let draft = fetch_draft_unchecked(
            self,
            &page.summary.page_id.to_string(),
            &member.key,
            owners.clone(),
            0,
        )?;
        Ok(owners
            .into_iter()
            .zip(draft.entries)
            .filter(|(_, (_, served))| served.is_empty())
            .map(|(owner, _)| owner)
            .collect())
    }

    fn describe_name(&mut self, origin: &Name, row: &NameRow) -> ListedName {
        let mut name = ListedName {
            name: to_full_name(origin, &row.owner),
            owner: row.owner.clone(),
            records: Vec::new(),
            more: row.more,
            is_final: !row.soft,
            proposals: Vec::new(),
            fault: None,
            subpage_addresses: row.subpage_addresses.clone(),
            local_records: Vec::new(),
        };
        for record in &row.records {
            let rtype = record.rtype;
            if let Some(description) = record_kinds::describe(rtype, &record.data.0) {
                name.records.push(ListedRecord {
                    rtype,
                    data: format_rdata(rtype, &record.data.0),
                    ttl: record.ttl,
                    description,
                });
            }
            if rtype == RecordType::TRACK {
                name.more = 0;
            }

            name.fault = name.fault.or_else(|| match rtype {
                RecordType::CNAME | RecordType::MX | RecordType::SRV => {
                    self.describe_dangling_target(rtype, &record.data.0)
                }
                RecordType::SITE | RecordType::SERVICE => {
                    self.find_web_target(&row.owner.at(origin).ok()?).ok()??.trouble()
                }
                _ => None,
            });
        }

        if name.records.is_empty() {
            let description = RecordDescription {
                rtype: RecordType::TRACK,
                label: "Music".to_owned(),
                value: "Songs without an album".to_owned(),
                detail: String::new(),
            };
            name.records.push(ListedRecord {
                rtype: RecordType::TRACK,
                data: String::new(),
                ttl: 0,
                description,
            });
        }
        name
    }

    /// Why the name at the end of a record's data leads nowhere. Only stored pages are asked.
    fn describe_dangling_target(&mut self, rtype: RecordType, data: &[u8]) -> Option<String> {
        let target = Name::from_wire(rdata::target(rtype, data)?).ok()?;
        let lookup = self
            .look_up(&target, RecordType::A, true)
            .ok()
            .filter(|lookup| !lookup.pages.is_empty())?;
        match lookup.code {
            _ if lookup.has_alias_loop() => Some("the aliases form a loop".to_owned()),
            ResponseCode::NxDomain => Some(format!(
                "{} does not exist",
                lookup.missing_alias_target().unwrap_or_else(|| display_domain(&target))
            )),
            ResponseCode::ServFail => {
                Some(format!("{} does not resolve on this machine", display_domain(&target)))
            }
            _ => None,
        }
    }

    fn proposed_names(&mut self, page: &PageSummary) -> BTreeMap<Owner, Vec<Id>> {
        let mut names: BTreeMap<Owner, Vec<Id>> = BTreeMap::new();
        let list = (page.open_operations > 0)
            .then(|| self.list_proposals_from_offset(&page.page_id.to_string(), false, 0).ok());
        let Some(list) = list.flatten() else { return names };

        for item in VotableItem::list_all(&list.batches, &list.proposals, &[]) {
            for owner in item.affected_names() {
                names.entry(owner.clone()).or_default().push(item.id());
            }
        }
        names
    }

    /// The number of open proposals of a page, or of the user's pages, which have so many open operations. A batch counts once.
    pub fn count_proposals(&mut self, page: Option<&str>, operations: usize) -> usize {
        if operations < 2 {
            return operations;
        }
        let call = calls::vote::CountOpenProposals { page: page.map(str::to_owned) };
        self.call_if_possible(call).unwrap_or(operations)
    }

    /// The number of proposals that still wait for votes. A summary also counts the accepted changes that are not final.
    pub fn count_undecided_proposals(&mut self, page: &PageSummary) -> usize {
        let estimate = page.open_operations.saturating_sub(page.soft_entries);
        if estimate == 0 {
            return 0;
        }
        self.call_if_possible(calls::vote::CountAwaitedProposals { page: page.page_id.to_string() })
            .unwrap_or(estimate)
    }
}

/// The records among the values of a local name, with the addresses first.
pub(crate) fn list_local_records(values: &[LocalValue]) -> Vec<ListedRecord> {
    let mut records = Vec::new();
    for (rtype, ttl, data) in values.iter().filter_map(LocalValue::to_record) {
        if let Some(description) = record_kinds::describe(rtype, &data) {
            records.push(ListedRecord {
                rtype,
                data: format_rdata(rtype, &data),
                ttl,
                description,
            });
        }
    }
    records.sort_compact_by_key(|record| !matches!(record.rtype, RecordType::A | RecordType::AAAA));
    records
}

fn to_full_name(origin: &Name, owner: &Owner) -> Name {
    owner.at(origin).unwrap_or_else(|_| origin.clone())
}
