//! Lays out the rows of `djdns config show` and `get` for people. JSON has the rows as they are.

use djdns_base::util::plural::format_count;
use djdns_client::Setting;
use djdns_config::settings::Origin;
use djdns_page::name::Name;

use crate::{output, rule_rows};

/// The settings that the short list has even with their defaults.
const MAIN_SETTINGS: [&str; 3] = ["data-dir", "dns", "upstreams"];
/// Local names that the short list has one by one (choice: half a screen).
const LISTED_OVERRIDES_MAX: usize = 10;

/// The settings below their sources. Without `is_whole`, defaults are left out and many local names are counted.
pub(super) fn render(mut settings: Vec<Setting>, is_whole: bool) -> String {
    if !is_whole {
        let default = Origin::Default.to_string();
        settings.retain(|row| row.source != default || MAIN_SETTINGS.contains(&row.name.as_str()));
        count_overrides(&mut settings);
    }

    let mut groups: Vec<(String, String)> = Vec::new();
    for row in join_rule_rows(settings) {
        let line = format!("  {} = {}\n", row.name, output::sanitize(&row.value.join(", ")));
        match groups.iter_mut().find(|(source, _)| *source == row.source) {
            Some((_, lines)) => *lines += &line,
            None => groups.push((row.source, line)),
        }
    }

    let mut text = String::new();
    for (source, lines) in groups {
        text += &format!("from {source}\n{lines}");
    }
    text
}

/// Replaces a long list of local names by their number.
fn count_overrides(settings: &mut Vec<Setting>) {
    let is_override = |row: &Setting| row.name.starts_with("overrides.");
    let count = settings.iter().filter(|row| is_override(row)).count();
    if count > LISTED_OVERRIDES_MAX
        && let Some(first) = settings.iter_mut().find(|row| is_override(row))
    {
        first.name = "overrides".to_owned();
        first.value = vec![format!("{}, see `djdns names --local`", format_count(count, "name"))];
        settings.retain(|row| !is_override(row));
    }
}

/// The same rows, with one row for the reverse zones of an address prefix.
pub(super) fn join_rule_rows(mut settings: Vec<Setting>) -> Vec<Setting> {
    let domain_of =
        |row: &Setting| Name::parse(row.name.strip_prefix("rules.\"")?.strip_suffix('"')?).ok();
    let Some(start) = settings.iter().position(|row| domain_of(row).is_some()) else {
        return settings;
    };

    // The rules are listed together.
    let rules: Vec<(Name, String)> = settings[start..]
        .iter()
        .map_while(|row| Some((domain_of(row)?, row.value.join(", "))))
        .collect();
    let mut joined = Vec::new();
    for (label, first) in rule_rows::join_rules(&rules) {
        let mut row = settings[start + first].clone();
        row.name = format!("rules.\"{label}\"");
        joined.push(row);
    }
    settings.splice(start..start + rules.len(), joined);
    settings
}
