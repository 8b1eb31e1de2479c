//! Changes one setting in the text of a configuration file. The other lines and all comments stay.

use std::{
    fmt::{self, Display, Formatter},
    ops::Range,
};

use djdns_page::name::Name;
use toml_edit::{
    Array, Decor, Document, DocumentMut, Item, Key, RawString, TableLike, TomlError, Value,
};

use super::{
    errors, line_number_at, patterns,
    variables::{self, LIST_SETTINGS, TABLE_SETTINGS},
};

/// A setting such as `dnssec` or `peers.lan`, or an entry such as `overrides.ads.example`.
#[derive(Clone, Debug)]
pub struct SettingName {
    section: Option<String>,
    key: String,
}

impl SettingName {
    pub fn parse(text: &str) -> Result<SettingName, String> {
        let text = text.trim().to_lowercase();
        if let Some((section, key)) =
            text.split_once('.').filter(|(section, _)| TABLE_SETTINGS.contains(section))
        {
            return Ok(SettingName {
                section: Some(section.to_owned()),
                key: key.trim_matches('"').to_owned(),
            });
        }

        let text = text.replace('_', "-");
        let known = variables::setting_names().chain(["data-dir".to_owned()]);
        let distance = |name: &str| {
            strsim::levenshtein(&text, name)
                .min(1 + strsim::levenshtein(&text, name.rsplit('.').next().unwrap_or(name)))
        };
        match known.map(|name| (distance(&name), name)).min() {
            Some((0, _)) => {}
            _ if let Some(meant) = errors::suggest_settings_of_sections(&text) => {
                return Err(format!("`{text}` is not a setting\nDid you mean {meant}?"));
            }
            // Two or three letters make another word of a short one.
            Some((letters @ 1..=3, meant)) if letters == 1 || letters < text.len() / 2 => {
                return Err(format!("`{text}` is not a setting. Did you mean `{meant}`?"));
            }
            _ => return Err(format!("`{text}` is not a setting")),
        }

        Ok(SettingName::new_unchecked(&text))
    }

    /// A key as a file may have it, also if it is no setting.
    pub fn new_unchecked(text: &str) -> SettingName {
        let (section, key) = text.split_once('.').unzip();
        SettingName { section: section.map(str::to_owned), key: key.unwrap_or(text).to_owned() }
    }

    /// Whether this names a whole section with domain names as its keys.
    pub fn is_table(&self) -> bool {
        self.section.is_none() && TABLE_SETTINGS.contains(&self.key.as_str())
    }

    /// Whether this takes a single value, unlike a list, a table or an entry of a table.
    pub fn takes_one_value(&self) -> bool {
        let first = self.section.as_deref().unwrap_or(self.key.as_str());
        let name = self.to_string();

        !TABLE_SETTINGS.contains(&first) && !LIST_SETTINGS.contains(&name.as_str())
    }

    /// Whether a row of `config show` belongs to this setting.
    pub fn matches_row(&self, row: &str) -> bool {
        let row = row.replace('"', "");
        let (section, key) = row.split_once('.').unwrap_or((row.as_str(), ""));
        let is_in_section = self.section.as_deref() == Some(section);

        is_same_key(&row, &self.to_string())
            || self.is_table() && section == self.key
            || is_in_section && self.overlaps(key)
    }

    /// The text with this value, which is written as in a variable.
    pub fn set_in_text(&self, text: &str, value: &str) -> Result<String, String> {
        self.require_entry()?;
        let is_entry =
            self.section.as_deref().is_some_and(|section| TABLE_SETTINGS.contains(&section));
        // An entry is a list, as the upstreams are.
        let kind = if is_entry { "upstreams".to_owned() } else { self.to_string() };
        let written = variables::parse_value(&kind, value)?.to_string();
        let value = written.parse::<Value>().map_err(|error| error.message().to_owned())?;

        let mut document =
            text.parse::<DocumentMut>().map_err(|error| describe_syntax_error(text, &error))?;
        let table = match &self.section {
            Some(section) => document.entry(section).or_insert_with(toml_edit::table),
            None => document.as_item_mut(),
        };
        let table = table.as_table_like_mut().ok_or("its section is not a table")?;
        let key = self.find_key_in_table(table);
        let key = if is_entry { quote_key(&key) } else { Key::new(key) };
        let mut item = table.entry_format(&key).or_insert(Item::None);
        // The table of a public domain also has the fields of its SOA record, which stay.
        if self.section.as_deref() == Some("public") && item.is_table_like() {
            item = &mut item["nameservers"];
        }
        replace_value(item, value);
        Ok(print_with_line_ends_of(text, &document))
    }

    /// The text with a further item in this list, unless the list has the same item. Each item gets a line of its own.
    pub fn add_to_list(
        &self,
        text: &str,
        item: &str,
        is_same: &dyn Fn(&str) -> bool,
    ) -> Result<String, String> {
        let mut document =
            text.parse::<DocumentMut>().map_err(|error| describe_syntax_error(text, &error))?;
        let list = self.find_or_insert_list(&mut document)?;
        if list.iter().filter_map(Value::as_str).any(is_same) {
            return Ok(text.to_owned());
        }

        let mut gaps = take_gaps(list);
        list.push(item);
        gaps.push(String::new());
        put_on_lines(list, &gaps);
        Ok(print_with_line_ends_of(text, &document))
    }

    /// The text without the same items in this list. Their comments stay.
    pub fn remove_from_list(
        &self,
        text: &str,
        is_same: &dyn Fn(&str) -> bool,
    ) -> Result<String, String> {
        let mut document =
            text.parse::<DocumentMut>().map_err(|error| describe_syntax_error(text, &error))?;
        let list = self.find_or_insert_list(&mut document)?;
        let is_removed = |item: &Value| item.as_str().is_some_and(is_same);
        if !list.iter().any(is_removed) {
            return Ok(text.to_owned());
        }

        let mut gaps = take_gaps(list);
        for at in (0..list.len()).rev() {
            if list.get(at).is_some_and(is_removed) {
                list.remove(at);
                // The item's comment must not end up behind another item.
                let after = gaps.remove(at + 1);
                gaps[at] = format!("{}\n  {}", gaps[at].trim_end(), after.trim());
            }
        }
        put_on_lines(list, &gaps);
        Ok(print_with_line_ends_of(text, &document))
    }

    fn find_or_insert_list<'d>(
        &self,
        document: &'d mut DocumentMut,
    ) -> Result<&'d mut Array, &'static str> {
        let table = match &self.section {
            Some(section) => document.entry(section).or_insert_with(toml_edit::table),
            None => document.as_item_mut(),
        };
        let table = table.as_table_like_mut().ok_or("its section is not a table")?;
        let item = table.entry(&self.key).or_insert(toml_edit::value(Array::new()));
        item.as_array_mut().ok_or("it is not a list")
    }

    /// The text without this setting.
    pub fn remove_from_text(&self, text: &str) -> Result<String, String> {
        self.require_entry()?;
        let document =
            Document::parse(text).map_err(|error| describe_syntax_error(text, &error))?;
        let section =
            self.section.as_ref().map_or(Some(document.as_item()), |section| document.get(section));
        let found = section
            .and_then(Item::as_table_like)
            .and_then(|table| table.get(&self.find_key_in_table(table)));
        let Some(span) = found.and_then(Item::span) else { return Ok(text.to_owned()) };
        if section.is_some_and(Item::is_inline_table) || found.is_some_and(Item::is_table) {
            return Err(
                "it shares its place with other values, so remove it with an editor".to_owned()
            );
        }

        let entry = span_of_entry(text, &span);
        Ok([&text[..entry.start], &text[entry.end..]].concat())
    }

    fn require_entry(&self) -> Result<(), String> {
        if self.is_table() {
            Err(format!("name one entry, as in `{self}.example.org`"))
        } else {
            Ok(())
        }
    }

    /// An entry of the text that applies to a name of this entry, such as a list of several domains.
    pub fn find_overlapping_entry(&self, text: &str) -> Option<SettingName> {
        let document = Document::parse(text).ok()?;
        let table = document.get(self.section.as_deref()?)?.as_table_like()?;
        let (key, _) = table.iter().find(|(key, _)| self.overlaps(key))?;

        Some(SettingName { section: self.section.clone(), key: key.to_owned() })
    }

    /// Whether another key of this section shares a domain name with this entry.
    fn overlaps(&self, key: &str) -> bool {
        let own = self.domain_names_of_key(&self.key);
        self.domain_names_of_key(key).iter().any(|name| own.contains(name))
    }

    fn domain_names_of_key(&self, key: &str) -> Vec<Name> {
        patterns::names_for_key(self.section.as_deref().unwrap_or_default(), key)
    }

    /// The key as a table spells it. A rule for `corp.example` may also be written as `*.corp.example`.
    fn find_key_in_table(&self, table: &dyn TableLike) -> String {
        let keys = || table.iter().map(|(key, _)| key);
        let own = self.domain_names_of_key(&self.key);

        keys()
            .find(|key| is_same_key(key, &self.key))
            .or_else(|| keys().find(|key| !own.is_empty() && self.domain_names_of_key(key) == own))
            .unwrap_or(&self.key)
            .to_owned()
    }
}

impl Display for SettingName {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match &self.section {
            Some(section) => write!(f, "{section}.{}", self.key),
            None => f.write_str(&self.key),
        }
    }
}

/// A domain name as a key in quotes. Without them, a name such as `dns` would be taken for a misplaced setting.
pub(super) fn quote_key(name: &str) -> Key {
    Value::from(name).to_string().parse().unwrap_or_else(|_| Key::new(name))
}

/// Gives an item a new value. The comments of the old value stay.
pub(super) fn replace_value(item: &mut Item, mut value: Value) {
    if let Some(old) = item.as_value() {
        *value.decor_mut() = old.decor().clone();
        if let (Some(old), Some(new)) = (old.as_array(), value.as_array_mut()) {
            new.set_trailing(collect_array_comments(old));
        }
    }
    *item = Item::Value(value);
}

/// The text of a document, with the line ends of the text that it was read from.
pub(super) fn print_with_line_ends_of(text: &str, document: &DocumentMut) -> String {
    let changed = document.to_string();
    if text.contains("\r\n") {
        changed.replace("\r\n", "\n").replace('\n', "\r\n")
    } else {
        changed
    }
}

/// The lines of the entry with this value, up to a comment after it.
///
/// They are cut from the text, because removing the key from a document would also remove the comments above it.
pub(super) fn span_of_entry(text: &str, value: &Range<usize>) -> Range<usize> {
    let start = text[..value.start].rfind('\n').map_or(0, |at| at + 1);
    let rest = text[value.end..].trim_start_matches([' ', '\t', '\r']);
    start..text.len() - rest.strip_prefix('\n').unwrap_or(rest).len()
}

/// Takes the white space and the comments before each item of a list, and after its last item.
fn take_gaps(list: &mut Array) -> Vec<String> {
    let text = |raw: Option<&RawString>| raw.and_then(RawString::as_str).unwrap_or("").to_owned();
    let mut gaps = Vec::new();
    let mut behind = String::new();
    for item in list.iter_mut() {
        gaps.push(behind + text(item.decor().prefix()).as_str());
        behind = text(item.decor().suffix());
        item.decor_mut().clear();
    }
    gaps.push(behind + text(Some(list.trailing())).as_str());
    gaps
}

/// Puts each item on a line of its own, after the comments of its gap.
fn put_on_lines(list: &mut Array, gaps: &[String]) {
    for (item, gap) in list.iter_mut().zip(gaps) {
        *item.decor_mut() = Decor::new(format!("{}\n  ", gap.trim_end()), "");
    }
    let last = gaps.last().map_or("", |gap| gap.trim_end());
    let end = if list.is_empty() && last.is_empty() { "" } else { "\n" };
    list.set_trailing(format!("{last}{end}"));
    list.set_trailing_comma(!list.is_empty());
}

/// The comments between the values of a list, each on a line of its own.
fn collect_array_comments(list: &Array) -> String {
    let mut gaps = Vec::new();
    for value in list {
        gaps.extend([value.decor().prefix(), value.decor().suffix()]);
    }
    gaps.push(Some(list.trailing()));

    let mut comments = String::new();
    for line in gaps.into_iter().filter_map(|gap| gap?.as_str()).flat_map(str::lines) {
        if line.contains('#') {
            comments += &format!("\n  {}", line.trim());
        }
    }
    if comments.is_empty() { comments } else { comments + "\n" }
}

fn is_same_key(left: &str, right: &str) -> bool {
    left.trim_end_matches('.').eq_ignore_ascii_case(right.trim_end_matches('.'))
}

/// The whole error would quote a line, which may have a password.
pub(super) fn describe_syntax_error(text: &str, error: &TomlError) -> String {
    let line = line_number_at(text, error.span().map_or(0, |span| span.start));
    format!(
        "line {line} is not valid TOML\n{}. Correct the line with an editor",
        error.message().trim()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_keeps_the_comments_of_its_items() {
        let setting = SettingName::new_unchecked("block.names");
        let add =
            |text: &str, new: &str| setting.add_to_list(text, new, &|item| item == new).unwrap();
        let remove =
            |text: &str, old: &str| setting.remove_from_list(text, &|item| item == old).unwrap();
        let list = |items: &str| format!("[block]\nnames = [{items}]\n");

        assert_eq!(add("", "a"), list("\n  \"a\",\n"));
        assert_eq!(add(&list("'a'"), "a"), list("'a'"));
        assert_eq!(add(&list("'a' # one\n"), "b"), list("\n  'a', # one\n  \"b\",\n"));

        let two = list("\n  'a', # one\n  'b', # two\n");
        assert_eq!(remove(&two, "a"), list("\n  # one\n  'b', # two\n"));
        assert_eq!(remove(&two, "b"), list("\n  'a', # one\n  # two\n"));
        assert_eq!(remove(&list("'a'"), "a"), list(""));
        assert_eq!(remove("", "a"), "");
    }
}
