//! Lists the local names of the settings and of the hosts file, and finds the pages that answer for the same names.

use std::path::Path;

use djdns_api::{
    control::calls, names::AnsweringPage, search::SearchText, text::spelling::to_unicode_name,
};
use djdns_base::util::sort::CompactSort;
use djdns_config::{Config, local_value::LocalValue, settings::Settings, system_dns};
use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{
    Client, ListedRecord, NamesOptions, Result,
    limits::{LISTED_HOSTS_BYTES_MAX, NAMES_PER_REQUEST},
    name_list::list_local_records,
};

/// The local names of this machine.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct LocalNameList {
    /// The names of the settings, and then those of the hosts file, each in the order of a zone.
    pub names: Vec<LocalName>,
    /// The number of names beyond the limit.
    pub more: usize,
    /// Whether the names of the hosts file are left out, because it is as long as a blocklist.
    pub has_long_hosts_file: bool,
}

/// A name that this machine answers itself.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct LocalName {
    /// The name, or a wildcard such as `*.home.example`.
    pub name: Name,
    /// Its records.
    pub records: Vec<ListedRecord>,
    /// Where it is stored.
    pub source: LocalSource,
    /// Whether it has the word `only`, which hides its public records of all other types.
    pub is_only: bool,
    /// Whether it has the address 0.0.0.0 or `::`, which blocks it.
    pub is_blocked: bool,
    /// The page that has records for this name, which the local name hides.
    pub hides_page: Option<Name>,
    /// The page that answers instead of this local name.
    pub hidden_by_page: Option<Name>,
}

/// Where a local name is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum LocalSource {
    /// The setting `[overrides]`.
    Settings,
    /// The hosts file, which djdns does not change.
    HostsFile,
}

/// Lists the local names, as `djdns names --local` does.
pub fn list(client: &mut Client, options: &NamesOptions) -> Result<LocalNameList> {
    let config = client.config()?;

    let mut names = Vec::new();
    for (name, values) in &config.overrides {
        names.push(describe_name(&name.0, &values.0, LocalSource::Settings));
    }
    let hosts_bytes = system_dns::hosts_file().metadata().map_or(0, |file| file.len());
    let has_long_hosts_file = config.hosts != Some(false) && hosts_bytes > LISTED_HOSTS_BYTES_MAX;
    if !has_long_hosts_file {
        names.extend(list_hosts_file(&config));
    }

    let search = SearchText::new(options.find.as_deref().unwrap_or_default());
    names.retain(|name| is_match(name, &search));
    names.sort_compact_by_cached_key(|local| {
        (local.source, Vec::from_iter(local.name.labels().rev().map(<[u8]>::to_vec)))
    });
    let limit = options.limit.unwrap_or(usize::MAX).max(1);
    let more = names.len().saturating_sub(limit);
    names.truncate(limit);

    let owners: Vec<Name> = names.iter().map(|local| local.name.clone()).collect();
    for (local, page) in names.iter_mut().zip(find_pages(client, &owners)) {
        let Some(AnsweringPage { page, has_name }) = page else { continue };
        if config.override_wins_over_pages(&local.name) {
            local.hides_page = has_name.then_some(page);
        } else {
            local.hidden_by_page = Some(page);
        }
    }
    Ok(LocalNameList { names, more, has_long_hosts_file })
}

/// The names of the hosts file that the settings do not replace, except those that every system has for itself.
fn list_hosts_file(config: &Config) -> Vec<LocalName> {
    let is_standard = |name: &Name| {
        let first = name.labels().next().unwrap_or_default();
        first.starts_with(b"localhost") || first.starts_with(b"ip6-") || first == b"broadcasthost"
    };

    let settings = Settings::read(config, &[], Path::new("/"), &[]);
    let mut names = Vec::new();
    for entry in settings.local_names.entries() {
        if entry.is_configured || is_standard(&entry.owner) {
            continue;
        }
        let records = entry.records.iter();
        let values: Vec<LocalValue> = records
            .map(|record| LocalValue::from_record(record.rtype, record.ttl, record.rdata.clone()))
            .collect();
        let name = describe_name(&entry.owner, &values, LocalSource::HostsFile);
        names.push(LocalName { is_blocked: entry.is_block, ..name });
    }
    names
}

fn describe_name(name: &Name, values: &[LocalValue], source: LocalSource) -> LocalName {
    LocalName {
        name: name.clone(),
        records: list_local_records(values),
        source,
        is_only: values.contains(&LocalValue::Only),
        is_blocked: values.iter().any(LocalValue::is_block),
        hides_page: None,
        hidden_by_page: None,
    }
}

fn is_match(local: &LocalName, search: &SearchText) -> bool {
    let name = local.name.to_string();
    let is_in_record = |record: &ListedRecord| {
        [&record.data, &record.description.value]
            .iter()
            .any(|text| search.is_in(&text.to_lowercase()))
    };
    search.is_in(&name)
        || search.is_in(&to_unicode_name(&name))
        || local.records.iter().any(is_in_record)
}

/// For each name, the page that answers there. A machine without a node has no page.
pub(super) fn find_pages(client: &mut Client, names: &[Name]) -> Vec<Option<AnsweringPage>> {
    let mut pages = Vec::new();
    for part in names.chunks(NAMES_PER_REQUEST) {
        let call = calls::FindAnsweringPages { names: part.to_vec() };
        let Some(found) = client.call_if_possible(call) else { break };
        pages.extend(found);
    }
    pages.resize(names.len(), None);
    pages
}
