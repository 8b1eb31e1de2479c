//! Changes the local names of this machine, which `[overrides]` stores. It needs no key and no page.
//!
//! Values are typed as for a page, and are edited by the same functions. A change is saved under the lock of the settings, and a
//! running daemon has applied it when the call returns.

mod listing;

use std::path::{Path, PathBuf};

use djdns_api::{
    change::DiffLine,
    text::{display_domain, local_names as text, settings_file::describe_refused_change},
};
use djdns_base::util::{message::ToMessage, plural::to_strings, sort::CompactSort};
use djdns_config::{
    Config, ConfigError,
    local_edit::{self, NewValues},
    local_value::{self, LocalValue},
    patterns::{self, is_wildcard},
    variables,
};
use djdns_dns::limits::OWN_NAME_TTL;
use djdns_page::{
    change::ChangeKind,
    entry::{Rdata, RecordSet},
    name::Name,
    outside_use::is_reverse_zone,
    record::RecordType,
};

pub use self::listing::{LocalName, LocalNameList, LocalSource, list};
use crate::{
    Client, ClientError, NameChange, Result,
    propose::{
        entry,
        everyday::{self, EditAction},
        hosts::local::read_local_names,
    },
    session::read_env_var,
    settings_file::SettingsFile,
};

/// The time to live of a local record, in seconds, unless the user chooses another.
pub const TTL_DEFAULT: u32 = OWN_NAME_TTL;

/// The options of a change of local names.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct LocalOptions {
    /// The time to live in seconds. Default: the TTL of the name's records of this type, or ten seconds.
    pub ttl: Option<u32>,
    /// Returns the changes, and saves nothing.
    pub dry_run: bool,
}

impl LocalOptions {
    /// Sets the time to live in seconds.
    #[must_use]
    pub fn ttl(self, seconds: u32) -> LocalOptions {
        LocalOptions { ttl: Some(seconds), ..self }
    }

    /// Sets whether nothing is saved.
    #[must_use]
    pub fn dry_run(self, dry_run: bool) -> LocalOptions {
        LocalOptions { dry_run, ..self }
    }
}

/// The result of a change of local names.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct LocalChanges {
    /// The configuration file that stores the names.
    pub file: PathBuf,
    /// The changed names, each of them whole. Empty if nothing had to change.
    pub changes: Vec<NameChange>,
    /// Whether a running daemon has applied the changes.
    pub is_in_force: bool,
}

/// Changes one name. `words` are addresses, a name, or a type with its data, as for a page. `only` may follow addresses.
pub fn edit(
    client: &mut Client,
    name: &Name,
    action: EditAction,
    words: &[String],
    options: &LocalOptions,
) -> Result<LocalChanges> {
    let typed = TypedValues::parse(client, name, action, words)?;

    change_names(client, options, &|_, config| {
        let old = config.override_values(name);
        let new = match action {
            EditAction::Set | EditAction::Add => typed.add_to(name, old, action, options.ttl)?,
            EditAction::Delete | EditAction::DeleteIfPresent => typed.remove_from(old),
        };
        match action {
            EditAction::Delete if new.len() == old.len() => Err(ClientError::not_found(format!(
                "{} has no such local record",
                display_domain(name)
            ))),
            EditAction::DeleteIfPresent if new.len() == old.len() => Ok(NewValues::new()),
            _ => Ok(NewValues::from([(name.clone(), new)])),
        }
    })
}

/// The records that the settings have for a name, and whether it has the word `only`.
pub fn read(client: &Client, name: &Name) -> Result<(Vec<RecordSet>, bool)> {
    let config = client.config()?;
    let values = config.override_values(name);
    Ok((gather_sets(&mut values.iter())?, values.contains(&LocalValue::Only)))
}

/// Gives a name exactly these records. `former` is deleted in the same step, so that a name can be renamed.
pub fn replace(
    client: &mut Client,
    former: Option<&Name>,
    name: &Name,
    sets: &[RecordSet],
    is_only: bool,
) -> Result<LocalChanges> {
    if !patterns::is_plain_override(name) {
        return Err(ClientError::invalid(text::describe_unusable_name(name)));
    }

    let mut values = Vec::new();
    for set in sets {
        for data in &set.rdata {
            values.push(LocalValue::from_record(set.rtype, set.ttl, data.0.to_vec()));
        }
    }
    values.extend(is_only.then_some(LocalValue::Only));
    local_value::check_values(name, &values).map_err(ClientError::invalid)?;

    let mut new = NewValues::new();
    new.extend(former.map(|former| (former.clone(), Vec::new())));
    new.insert(name.clone(), values);
    change_names(client, &LocalOptions::default(), &|_, _| Ok(new.clone()))
}

/// Deletes a name, and all local names below it.
pub fn delete_below(
    client: &mut Client,
    name: &Name,
    options: &LocalOptions,
) -> Result<LocalChanges> {
    // An unset variable of a script must not delete every name.
    if name.is_root() {
        return Err(ClientError::invalid(local_value::LocalValueError::Root));
    }
    change_names(client, options, &|_, config| {
        let below = config.overrides.keys().filter(|other| other.0.is_at_or_below(name));
        Ok(below.map(|other| (other.0.clone(), Vec::new())).collect())
    })
}

/// Adds the names of a hosts file, or of the settings of Pi-hole, dnsmasq or Unbound. `file` is for messages.
///
/// What cannot be added is reported as an omission.
pub fn import(
    client: &mut Client,
    file: &Path,
    bytes: &[u8],
    options: &LocalOptions,
) -> Result<LocalChanges> {
    let names = read_local_names(client, file, bytes)?;

    change_names(client, options, &|client, config| {
        let mut changes = NewValues::new();
        for imported in &names {
            let name = &imported.name;
            let typed = TypedValues { records: imported.records.clone(), ..TypedValues::default() };
            let ttl = options.ttl.or(imported.ttl);
            match typed.add_to(name, config.override_values(name), EditAction::Add, ttl) {
                Ok(values) => _ = changes.insert(name.clone(), values),
                Err(error) => client.report_omission(format!(
                    "left out {} (line {}): {error}",
                    name.to_host(),
                    imported.line
                )),
            }
        }
        Ok(changes)
    })
}

/// What the words after a name say.
#[derive(Default)]
struct TypedValues {
    records: Vec<(RecordType, Rdata)>,
    /// A type without data, which a deletion takes for all records of that type.
    whole_type: Option<RecordType>,
    has_only: bool,
}

impl TypedValues {
    fn parse(
        client: &Client,
        name: &Name,
        action: EditAction,
        words: &[String],
    ) -> Result<TypedValues> {
        let is_deletion = matches!(action, EditAction::Delete | EditAction::DeleteIfPresent);
        let rtype: Option<RecordType> = words.first().and_then(|word| word.parse().ok());
        if is_deletion && (words.is_empty() || words.len() == 1 && rtype.is_some()) {
            return Ok(TypedValues { whole_type: rtype, ..TypedValues::default() });
        }
        // A type that no data could make valid gets its own reason.
        if let Some(rtype) = rtype.filter(|_| words.len() > 1) {
            local_value::check_type(rtype).map_err(ClientError::invalid)?;
        }

        // After a type, `only` is data.
        let words_before_only =
            words.split_last().filter(|(last, _)| *last == "only" && rtype.is_none());
        let has_only = words_before_only.is_some();
        let words = words_before_only.map_or(words, |(_, before)| before);
        let records = if has_only && words.is_empty() {
            Vec::new()
        } else {
            everyday::parse_values(client, words, &Name::root(), is_reverse_zone(name))?
        };
        Ok(TypedValues { records, whole_type: None, has_only })
    }

    /// The values of a name after `set` or `add`. Bare addresses become records.
    fn add_to(
        &self,
        name: &Name,
        old: &[LocalValue],
        action: EditAction,
        ttl: Option<u32>,
    ) -> Result<Vec<LocalValue>> {
        if !patterns::is_plain_override(name) {
            return Err(ClientError::invalid(text::describe_unusable_name(name)));
        }

        // A new destination ends a block in both address families.
        let is_destination =
            |rtype| matches!(rtype, RecordType::A | RecordType::AAAA | RecordType::CNAME);
        let ends_block = action == EditAction::Set
            && self.records.iter().any(|(rtype, _)| is_destination(*rtype));
        let mut kept = old.iter().filter(|value| !(ends_block && value.is_block()));

        let mut sets = gather_sets(&mut kept)?;
        let old_types: Vec<RecordType> = sets.iter().map(|set| set.rtype).collect();
        everyday::apply_edit_action(&mut sets, action, &self.records, ttl)?;

        let mut values = Vec::new();
        for set in sets {
            // A new type would otherwise get the long TTL of pages.
            let is_new = !old_types.contains(&set.rtype);
            let ttl = if is_new { ttl.unwrap_or(OWN_NAME_TTL) } else { set.ttl };
            for data in set.rdata {
                values.push(LocalValue::from_record(set.rtype, ttl, data.0.into_vec()));
            }
        }
        if self.has_only || old.contains(&LocalValue::Only) {
            values.push(LocalValue::Only);
        }
        local_value::check_values(name, &values).map_err(ClientError::invalid)?;
        Ok(values)
    }

    /// The values of a name after `delete`. The remaining values stay as they are written.
    fn remove_from(&self, old: &[LocalValue]) -> Vec<LocalValue> {
        if self.records.is_empty() && self.whole_type.is_none() && !self.has_only {
            return Vec::new();
        }

        let is_meant = |value: &LocalValue| match value.to_record() {
            Some((rtype, _, data)) => {
                self.whole_type == Some(rtype)
                    || self.records.contains(&(rtype, Rdata(data.into())))
            }
            None => self.has_only,
        };
        let mut values = old.to_vec();
        values.retain(|value| !is_meant(value));

        // Without its last record, `only` would leave a name that has no records at all.
        if values.len() < old.len() && values.iter().all(|value| *value == LocalValue::Only) {
            values.clear();
        }
        values
    }
}

/// The records among some values, by type. Records of one type get the smallest of their TTLs.
fn gather_sets(values: &mut dyn Iterator<Item = &LocalValue>) -> Result<Vec<RecordSet>> {
    let mut sets: Vec<RecordSet> = Vec::new();
    for (rtype, ttl, data) in values.filter_map(LocalValue::to_record) {
        let smallest = find_ttl(&sets, rtype).map_or(ttl, |other| other.min(ttl));
        entry::add_record(&mut sets, rtype, Some(smallest), Rdata(data.into()))?;
    }
    Ok(sets)
}

fn find_ttl(sets: &[RecordSet], rtype: RecordType) -> Option<u32> {
    sets.iter().find(|set| set.rtype == rtype).map(|set| set.ttl)
}

/// Saves the values that `plan` makes from the settings of the file, and applies them.
fn change_names(
    client: &mut Client,
    options: &LocalOptions,
    plan: &dyn Fn(&Client, &Config) -> Result<NewValues>,
) -> Result<LocalChanges> {
    let path = client.config_path()?;
    let file =
        if options.dry_run { SettingsFile::read(&path)? } else { SettingsFile::open(&path)? };
    let config = Config::parse(file.text()).map_err(|(line, message)| {
        ClientError::refused(ConfigError::Wrong { file: path.clone(), line, message })
    })?;

    let mut new = plan(client, &config)?;
    new.retain(|name, values| {
        // The same records in an entry of their own begin to win over pages.
        let leaves_pattern = values.iter().any(LocalValue::is_record)
            && !is_wildcard(name)
            && !config.is_exact_override(name);
        leaves_pattern || !are_same_values(config.override_values(name), values)
    });
    let changes: Vec<NameChange> = new
        .iter()
        .map(|(name, values)| describe_change(name, config.override_values(name), values))
        .collect();
    if changes.is_empty() {
        return Ok(LocalChanges { file: path, changes, is_in_force: false });
    }

    let changed_text = local_edit::replace_values(file.text(), &new).map_err(|cause| {
        ClientError::refused(describe_refused_change(&path, &cause.to_message()))
    })?;
    let mut is_in_force = false;
    if !options.dry_run {
        file.replace_text(client, &changed_text)?;
        is_in_force = client.apply_settings()?;
    }
    warn_of_obstacles(client, &new);
    Ok(LocalChanges { file: path, changes, is_in_force })
}

fn are_same_values(old: &[LocalValue], new: &[LocalValue]) -> bool {
    let sorted = |values: &[LocalValue]| {
        let mut values = values.to_vec();
        values.sort_compact();
        values.dedup();
        values
    };
    sorted(old) == sorted(new)
}

fn describe_change(name: &Name, old: &[LocalValue], new: &[LocalValue]) -> NameChange {
    let mut lines = Vec::new();
    for (kind, values, others) in [(ChangeKind::Removed, old, new), (ChangeKind::Added, new, old)] {
        for value in values.iter().filter(|value| !others.contains(value)) {
            lines.push(DiffLine { kind: Some(kind), text: format!("{name} {value}") });
        }
    }
    NameChange { name: name.to_string(), diff: to_strings(&lines), lines }
}

/// Says what keeps new values from being answered, and which names of pages they hide.
fn warn_of_obstacles(client: &mut Client, new: &NewValues) {
    if let Some(variable) = variables::variable_for_setting("overrides", &read_env_var) {
        client.warn(format!("{variable} overrides the local names of the file"));
    }

    let names: Vec<Name> =
        new.iter().filter(|(_, values)| !values.is_empty()).map(|(name, _)| name.clone()).collect();
    for (name, page) in names.iter().zip(listing::find_pages(client, &names)) {
        let values = &new[name];
        let is_served = |value: &LocalValue| value.is_record() && !value.is_block();
        if values.iter().any(LocalValue::is_block) && values.iter().any(is_served) {
            client.warn(text::describe_lasting_block(name));
        }

        let Some(page) = page else { continue };
        if is_wildcard(name) || !values.iter().any(LocalValue::is_record) {
            client.warn(text::describe_name_hidden_by_page(name, &page.page));
        } else if page.has_name {
            client.show_note(text::describe_hidden_page_name(name, &page.page));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_all(texts: &str) -> Vec<LocalValue> {
        texts.split_terminator(", ").map(|text| text.parse().unwrap()).collect()
    }

    fn typed(texts: &str) -> TypedValues {
        let values = parse_all(texts);
        let records = values.iter().filter_map(LocalValue::to_record);
        TypedValues {
            records: records.map(|(rtype, _, data)| (rtype, Rdata(data.into()))).collect(),
            whole_type: None,
            has_only: values.contains(&LocalValue::Only),
        }
    }

    #[test]
    fn new_values_keep_the_rest_of_a_name() {
        use EditAction::{Add, Set};
        let name = Name::parse("nas.lan").unwrap();
        for (old, action, new, ttl, expect) in [
            ("", Set, "10.0.0.1", None, "A 10.0.0.1"),
            ("10.0.0.1, fd00::1, only", Set, "10.0.0.2", None, "A 10.0.0.2, AAAA fd00::1, only"),
            ("60 A 10.0.0.1", Add, "10.0.0.2", None, "60 A 10.0.0.1, 60 A 10.0.0.2"),
            ("60 A 10.0.0.1", Add, "TXT a", None, "60 A 10.0.0.1, TXT a"),
            ("10.0.0.1", Set, "10.0.0.1", Some(300), "300 A 10.0.0.1"),
            ("10.0.0.1, fd00::1", Set, "CNAME box.lan.", None, "CNAME box.lan."),
            ("0.0.0.0, ::", Set, "10.0.0.1", None, "A 10.0.0.1"),
        ] {
            let values = typed(new).add_to(&name, &parse_all(old), action, ttl).unwrap();
            assert_eq!(values, parse_all(expect), "{old} and {new}");
        }
        assert!(typed("CNAME box.lan.").add_to(&name, &parse_all("TXT a"), Set, None).is_err());
    }

    #[test]
    fn a_deletion_leaves_other_values_as_written() {
        for (old, deleted, expect) in [
            ("10.0.0.1, 10.0.0.2, only", "10.0.0.1", "10.0.0.2, only"),
            ("60 A 10.0.0.1, only", "10.0.0.1", ""),
            ("10.0.0.1, only", "only", "10.0.0.1"),
            ("only", "10.0.0.1", "only"),
            ("10.0.0.1, TXT a", "", ""),
        ] {
            assert_eq!(typed(deleted).remove_from(&parse_all(old)), parse_all(expect), "{old}");
        }
    }
}
