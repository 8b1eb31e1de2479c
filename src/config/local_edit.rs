//! Gives names of `[overrides]` new values in the text of a configuration file, in time that is linear in their number.
//!
//! An entry keeps its spelling, its place and its comments. A name that shares a pattern with other names leaves it, and the
//! other names keep their meaning.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

use djdns_page::name::Name;
use toml_edit::{Array, Document, DocumentMut, Item, Value};

use super::{
    edit,
    local_value::LocalValue,
    patterns::{self, RawPatternSections},
};

const SECTION: &str = "overrides";

/// New values by name. No values remove the name.
pub type NewValues = BTreeMap<Name, Vec<LocalValue>>;

/// A text in which no changed name is part of a pattern.
#[derive(Default)]
struct FreedText {
    text: String,
    /// The keys of the changed names that have an entry of their own.
    spellings: BTreeMap<Name, String>,
    /// The keys that are still to be removed, because an inline table gives them no line of their own.
    inline_removals: BTreeSet<String>,
}

/// The text with these values. The old text has to be a valid configuration.
pub fn replace_values(text: &str, changes: &NewValues) -> Result<String, String> {
    let FreedText { text: freed, mut spellings, inline_removals } = free_names(text, changes)?;

    let mut document =
        freed.parse::<DocumentMut>().map_err(|error| edit::describe_syntax_error(text, &error))?;
    if let Some(table) = document.get_mut(SECTION).and_then(Item::as_inline_table_mut) {
        table.retain(|key, _| !inline_removals.contains(key));
    }
    for (name, values) in changes.iter().filter(|(_, values)| !values.is_empty()) {
        let table = document.entry(SECTION).or_insert_with(toml_edit::table);
        let table = table.as_table_like_mut().ok_or("its section is not a table")?;
        let key = spellings.remove(name).unwrap_or_else(|| name.to_host());
        let list: Array = values.iter().map(LocalValue::to_string).collect();
        let item = table.entry_format(&edit::quote_key(&key)).or_insert(Item::None);
        edit::replace_value(item, Value::Array(list));
    }
    Ok(edit::print_with_line_ends_of(text, &document))
}

/// Takes the changed names out of patterns, and removes the entries that are left without a name or a value.
fn free_names(text: &str, changes: &NewValues) -> Result<FreedText, String> {
    let sections: RawPatternSections =
        toml::from_str(text).map_err(|error| error.message().to_owned())?;
    let in_force = sections.index_overrides().map_err(|(_, message)| message)?;
    let document =
        Document::parse(text).map_err(|error| edit::describe_syntax_error(text, &error))?;
    let section = document.get(SECTION).and_then(Item::as_table);

    let mut freed = FreedText::default();
    let mut splices: BTreeMap<usize, (Range<usize>, String)> = BTreeMap::new();
    for (key, values) in &sections.overrides {
        let spelling = key.get_ref();
        let mut names = patterns::names_for_key(SECTION, spelling);
        if !names.iter().any(|name| changes.contains_key(name)) {
            continue;
        }

        // Of a name that is listed twice, only one entry counts.
        names.dedup();
        names.retain(|name| in_force.get(name).is_some_and(|entry| entry.key == spelling.as_str()));
        if let [name] = &names[..]
            && !in_force[name].is_pattern()
            && changes.get(name).is_some_and(|values| !values.is_empty())
        {
            freed.spellings.insert(name.clone(), spelling.clone());
            continue;
        }

        names.retain(|name| !changes.contains_key(name));
        if !names.is_empty() {
            let rest = Value::from(format_pattern(&names, &values.0)).to_string();
            splices.insert(key.span().start, (key.span(), rest));
        } else if let Some(value) = section.and_then(|all| all.get(spelling)?.span()) {
            splices.insert(key.span().start, (edit::span_of_entry(text, &value), String::new()));
        } else {
            freed.inline_removals.insert(spelling.clone());
        }
    }

    let mut copied = 0;
    for (span, replacement) in splices.into_values() {
        freed.text += &text[copied..span.start];
        freed.text += &replacement;
        copied = span.end;
    }
    freed.text += &text[copied..];
    Ok(freed)
}

/// The key for the remaining names of a pattern.
fn format_pattern(names: &[Name], values: &[LocalValue]) -> String {
    let hosts: Vec<String> = names.iter().map(Name::to_host).collect();

    // Without the comma, a single name with records would begin to win over pages.
    match &hosts[..] {
        [host] if !host.starts_with("*.") && values.iter().any(LocalValue::is_record) => {
            format!("{host},")
        }
        _ => hosts.join(", "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Config;

    fn replace(text: &str, name: &str, values: &[&str]) -> String {
        let values = values.iter().map(|value| value.parse().unwrap()).collect();
        let changed = replace_values(text, &[(Name::parse(name).unwrap(), values)].into()).unwrap();

        Config::parse(&changed).unwrap();
        changed
    }

    #[test]
    fn an_entry_keeps_its_spelling_and_its_comments() {
        let text = "[overrides]\r\n# the box\r\n'NAS.lan.' = ['10.0.0.1'] # cellar\r\n";
        assert_eq!(
            replace(text, "nas.lan", &["A 10.0.0.2"]),
            "[overrides]\r\n# the box\r\n'NAS.lan.' = [\"A 10.0.0.2\"] # cellar\r\n"
        );
        assert_eq!(replace(text, "nas.lan", &[]), "[overrides]\r\n# the box\r\n# cellar\r\n");
    }

    #[test]
    fn a_name_that_is_also_a_setting_gets_quotes() {
        assert_eq!(
            replace("", "dns", &["A 10.0.0.2"]),
            "[overrides]\n\"dns\" = [\"A 10.0.0.2\"]\n"
        );
    }

    #[test]
    fn a_name_is_removed_from_an_inline_table() {
        let changed = replace("overrides = { a = ['10.0.0.1'], b = ['10.0.0.2'] }", "a", &[]);
        assert_eq!(changed.trim_end(), "overrides = { b = ['10.0.0.2'] }");
    }

    #[test]
    fn a_name_leaves_its_pattern_and_the_rest_stays() {
        for (entries, expect) in [
            ("'+.a' = ['10.0.0.1']\n", "\"*.a\" = ['10.0.0.1']\n"),
            ("'c, a, b' = ['10.0.0.1']\n", "\"b, c\" = ['10.0.0.1']\n"),
            ("'a, b' = ['A 10.0.0.1']\n", "\"b,\" = ['A 10.0.0.1']\n"),
            ("'a,' = ['10.0.0.1']\n", ""),
            ("b = ['10.0.0.3']\n'a, b' = ['10.0.0.1']\n", "b = ['10.0.0.3']\n"),
        ] {
            let text = format!("[overrides]\n{entries}");
            let expect = format!("[overrides]\n{expect}");
            assert_eq!(replace(&text, "a", &[]), expect);
            assert_eq!(replace(&text, "a", &["A 10.0.0.2"]), expect + "\"a\" = [\"A 10.0.0.2\"]\n");
        }
    }
}
