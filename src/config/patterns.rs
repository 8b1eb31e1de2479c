//! Reads the keys of `[rules]` and `[overrides]`, also in the forms of other resolvers.
//!
//! DNS allows any character in a name, so `~corp.example` is a valid name that no client asks for. Such a key is replaced
//! by the names that it means. A key whose meaning is unclear is reported, and prevents no start if it is a valid name.

use std::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    net::IpAddr,
};

use djdns_base::util::sort::CompactSort;
use djdns_page::name::Name;
use serde::Deserialize;
use toml::Spanned;

use super::{
    local_value,
    upstream::{Domain, LocalValues, OneName, Servers},
};

/// A position in the text of the configuration, and a message about it.
pub(super) type PositionedMessage = (usize, String);

/// Both sections as they are written.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct RawPatternSections {
    pub rules: BTreeMap<Spanned<String>, Servers>,
    pub overrides: BTreeMap<Spanned<String>, LocalValues>,
}

/// Both sections by name.
pub(super) struct NamePatterns {
    pub rules: BTreeMap<Domain, Servers>,
    pub overrides: BTreeMap<OneName, LocalValues>,
    /// The overrides that are written as one plain name.
    pub exact_overrides: BTreeSet<Name>,
    /// Keys that have no effect.
    pub unused: Vec<PositionedMessage>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum PatternSection {
    Rules,
    Overrides,
}

/// How a key is written. Of keys with the same name, the earlier form counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum KeySyntax {
    Plain,
    Pattern,
    Prefix,
    Unclear,
}

/// The entry that counts for a name.
pub(super) struct EntryInForce<'a, V> {
    /// As it is written.
    pub key: &'a str,
    at: usize,
    syntax: KeySyntax,
    value: &'a V,
}

impl<V> EntryInForce<'_, V> {
    /// Whether the key stands for other names than its literal text.
    pub(super) fn is_pattern(&self) -> bool {
        matches!(self.syntax, KeySyntax::Pattern | KeySyntax::Prefix)
    }
}

type EntriesByName<'a, V> = BTreeMap<Name, EntryInForce<'a, V>>;

impl RawPatternSections {
    /// Replaces each key by its names.
    ///
    /// # Errors
    /// A key that is invalid, a plain name that is listed twice, or records that a name cannot have.
    pub(crate) fn expand_keys(&self) -> Result<NamePatterns, PositionedMessage> {
        let mut unused = Vec::new();
        let rules = index_by_name(PatternSection::Rules, &self.rules, &mut unused)?;
        let entries = index_by_name(PatternSection::Overrides, &self.overrides, &mut unused)?;

        let mut overrides = BTreeMap::new();
        let mut exact_overrides = BTreeSet::new();
        for (name, entry) in entries {
            local_value::check_values(&name, &entry.value.0)
                .map_err(|error| (entry.at, error.to_string()))?;
            if entry.syntax == KeySyntax::Plain && !is_wildcard(&name) {
                exact_overrides.insert(name.clone());
            }
            overrides.insert(OneName(name), entry.value.clone());
        }

        let rules = rules.into_iter().map(|(name, entry)| (Domain(name), entry.value.clone()));
        Ok(NamePatterns { rules: rules.collect(), overrides, exact_overrides, unused })
    }

    /// The entry of `[overrides]` that counts for each name.
    pub(super) fn index_overrides(
        &self,
    ) -> Result<EntriesByName<'_, LocalValues>, PositionedMessage> {
        index_by_name(PatternSection::Overrides, &self.overrides, &mut Vec::new())
    }
}

fn index_by_name<'a, V: PartialEq>(
    section: PatternSection,
    written: &'a BTreeMap<Spanned<String>, V>,
    unused: &mut Vec<PositionedMessage>,
) -> Result<EntriesByName<'a, V>, PositionedMessage> {
    let mut written: Vec<(&Spanned<String>, &V)> = written.iter().collect();
    written.sort_compact_by_cached_key(|(key, _)| key.span().start);
    let mut rows = Vec::new();
    for (key, value) in written {
        let at = key.span().start;
        let key = key.get_ref();
        let (form, names) = parse_key(section, key).map_err(|message| (at, message))?;
        rows.push((form, names, at, key, value));
    }
    // Of two prefixes with a common zone, the longer prefix has fewer zones.
    rows.sort_compact_by_key(|(form, names, ..)| (*form, names.len()));
    let mut all: EntriesByName<'a, V> = BTreeMap::new();
    for (form, names, at, key, value) in rows {
        let mut lost = Vec::new();
        for name in &names {
            match all.entry(name.clone()) {
                Entry::Vacant(entry) => {
                    entry.insert(EntryInForce { key, at, syntax: form, value });
                }
                Entry::Occupied(_) if form == KeySyntax::Plain => {
                    return Err((at, format!("{name} is listed twice. Remove the duplicate")));
                }
                Entry::Occupied(entry) => lost.extend((entry.get().value != value).then_some(name)),
            }
        }
        let message = match (form, lost.first()) {
            (KeySyntax::Unclear, _) => describe_unclear_key(section, key),
            (KeySyntax::Prefix, _) if lost.len() < names.len() => continue,
            (_, Some(name)) => {
                format!(
                    "`{key}` has no effect on {name}, which is listed twice. Remove the duplicate"
                )
            }
            (_, None) => continue,
        };
        unused.push((at, message));
    }
    Ok(all)
}

/// The sorted names that a key of a section means. Empty for an invalid key, and for sections without patterns.
pub(super) fn names_for_key(section: &str, key: &str) -> Vec<Name> {
    let section = match section {
        "rules" => PatternSection::Rules,
        "overrides" => PatternSection::Overrides,
        _ => return Vec::new(),
    };

    let mut names = parse_key(section, key).map_or_default(|(_, names)| names);
    names.sort_compact();
    names
}

fn parse_key(section: PatternSection, key: &str) -> Result<(KeySyntax, Vec<Name>), String> {
    let literal = match section {
        PatternSection::Rules => Domain::try_from(key.to_owned()).map(|domain| domain.0),
        PatternSection::Overrides => OneName::try_from(key.to_owned()).map(|one_name| one_name.0),
    };
    let is_plain = |name: &Name| match section {
        PatternSection::Rules => is_ordinary_name(name),
        PatternSection::Overrides if key.starts_with("*.") => {
            name.parent().is_some_and(|parent| is_host_name(&parent))
        }
        PatternSection::Overrides => is_host_name(name),
    };
    // An escape, as in `my\032printer`, is deliberate.
    let has_escape = key.split('\\').skip(1).any(|rest| rest.starts_with(char::is_numeric));
    match (literal, parse_name_list(section, key)) {
        (Ok(name), _) if has_escape || is_plain(&name) => Ok((KeySyntax::Plain, vec![name])),
        (_, Some(names)) if reverse_zones_for_prefix(key).is_some() => {
            Ok((KeySyntax::Prefix, names))
        }
        (_, Some(names)) => Ok((KeySyntax::Pattern, names)),
        (literal, None) => literal.map(|name| (KeySyntax::Unclear, vec![name])),
    }
}

/// The names of a list: `a.example, b.example`, or `/a.example/b.example/` as dnsmasq and AdGuard Home write it.
fn parse_name_list(section: PatternSection, key: &str) -> Option<Vec<Name>> {
    let slashed = key.trim_matches(['[', ']']).strip_prefix('/');
    let items: Vec<&str> = match slashed {
        Some(list) => list.split('/').collect(),
        None => key.split([',', ';']).collect(),
    };
    let mut names = Vec::new();
    for item in items.into_iter().map(str::trim).filter(|item| !item.is_empty()) {
        let zones = reverse_zones_for_prefix(item)
            .filter(|_| section == PatternSection::Rules && slashed.is_none());
        names.extend(zones.or_else(|| parse_list_item(section, item, slashed.is_some()))?);
    }
    (!names.is_empty()).then_some(names)
}

/// The names of one item. `~` is from systemd-resolved, `+.` from Clash, and `||…^` from blocklists.
fn parse_list_item(section: PatternSection, item: &str, is_slashed: bool) -> Option<Vec<Name>> {
    let marked = ["~", ".", "+."].into_iter().find_map(|mark| item.strip_prefix(mark));
    let marked = marked.or_else(|| Some(item.strip_prefix("||")?.trim_end_matches('^')));
    let starred = item.strip_prefix("*.");
    let Domain(name) = Domain::try_from(starred.or(marked).unwrap_or(item).to_owned()).ok()?;
    let wildcard = || Name::from_wire(&[&b"\x01*"[..], name.wire()].concat()).ok();
    match section {
        _ if !is_host_name(&name) => None,
        PatternSection::Overrides if starred.is_some() => Some(vec![wildcard()?]),
        PatternSection::Overrides if marked.is_some() || is_slashed => {
            Some(vec![name.clone(), wildcard()?])
        }
        _ => Some(vec![name.clone()]),
    }
}

/// The reverse zones of an address prefix, or the reverse name of an address. A prefix has at most 128 zones.
fn reverse_zones_for_prefix(text: &str) -> Option<Vec<Name>> {
    let (address, length) = text.split_once('/').map_or((text, None), |(a, n)| (a, Some(n)));
    let (number, width, step, suffix) = match address.parse().ok()? {
        IpAddr::V4(ip) => (u128::from(ip.to_bits()), 32_u32, 8_u32, "in-addr.arpa"),
        IpAddr::V6(ip) => (ip.to_bits(), 128, 4, "ip6.arpa"),
    };
    let length: u32 = length.map_or(Some(width), |length| length.parse().ok())?;
    let labels = length.div_ceil(step);
    let significant = number.checked_shr(width.checked_sub(length)?).unwrap_or(0);
    let free_bits = labels * step - length;
    let zone = |low: u128| {
        let number = (significant << free_bits) | low;
        let digits = (0..labels).map(|n| (number >> (n * step)) & ((1 << step) - 1));
        let label = |digit: u128| match step {
            8 => format!("{digit}."),
            _ => format!("{digit:x}."),
        };
        Name::parse(&(digits.map(label).collect::<String>() + suffix)).ok()
    };
    (0..1_u128 << free_bits).map(zone).collect()
}

/// Whether clients may ask for this name: it has letters, digits, `-` and `_`, and is no mistyped address.
pub fn is_ordinary_name(name: &Name) -> bool {
    let is_word =
        |label: &[u8]| label.iter().all(|c| c.is_ascii_alphanumeric() || b"-_".contains(c));
    // A part of a reverse zone (RFC 2317).
    let is_range = |label: &[u8]| {
        label.first() != Some(&b'/') && label.iter().all(|c| c.is_ascii_digit() || *c == b'/')
    };
    let is_reverse = name.wire().ends_with(b"\x07in-addr\x04arpa\0");
    name.labels().all(|label| is_word(label) || is_reverse && is_range(label))
        && name.labels().next_back().is_none_or(|top| !top.iter().all(u8::is_ascii_digit))
}

/// Whether a name, written as a key of `[overrides]`, means exactly itself.
pub fn is_plain_override(name: &Name) -> bool {
    let parsed = parse_key(PatternSection::Overrides, &name.to_host());
    parsed.is_ok_and(|(syntax, names)| syntax == KeySyntax::Plain && names.first() == Some(name))
}

/// Whether the first label of a name is `*`.
pub fn is_wildcard(name: &Name) -> bool {
    name.wire().starts_with(b"\x01*")
}

fn is_host_name(name: &Name) -> bool {
    !name.is_root() && is_ordinary_name(name)
}

fn describe_unclear_key(section: PatternSection, key: &str) -> String {
    match section {
        PatternSection::Rules if ["*", "*.", "~.", "#", "/#/"].contains(&key) => {
            format!("the rule `{key}` has no effect. Put resolvers for all names into `upstreams`")
        }
        PatternSection::Rules => format!(
            "the rule `{key}` has no effect\n\
             Write \"corp.example\" for a domain and all names below it, or \"192.168.1.0/24\" for reverse names"
        ),
        PatternSection::Overrides => format!(
            "the override `{key}` has no effect\n\
             Write \"printer.lan\" for one name, or \"*.home.example\" for all names below a domain"
        ),
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    fn resolved(text: &str) -> NamePatterns {
        toml::from_str::<RawPatternSections>(text).unwrap().expand_keys().unwrap()
    }

    /// The names of one key, and the message about it.
    fn resolve_key(section: &str, key: &str) -> (String, Option<String>) {
        let mut read = resolved(&format!("[{section}]\n'{key}' = ['192.0.2.1']"));
        let names = read
            .rules
            .keys()
            .map(|domain| &domain.0)
            .chain(read.overrides.keys().map(|one_name| &one_name.0));
        let mut names: Vec<String> = names.map(Name::to_string).collect();
        names.sort();
        (names.join(" "), read.unused.pop().map(|(_, message)| message))
    }

    #[test]
    fn rules_of_other_resolvers_are_read_as_meant() {
        let check =
            |key: &str, expect: &str| assert_eq!(resolve_key("rules", key), (expect.into(), None));
        for key in ["a.b", "*.a.b", "~a.b", ".a.b", "+.a.b", "/a.b/", "[/A.b/]", "||a.b^", "a.b,"] {
            check(key, "a.b.");
        }
        for key in ["a.b,c", "*.a.b, ~c", "a.b;c", "/a.b/c/", "[/*.a.b/c/]"] {
            check(key, "a.b. c.");
        }
        check(".", ".");
        check("*.bücher.example", "xn--bcher-kva.example.");
        check("0/25.2.0.192.in-addr.arpa", "0/25.2.0.192.in-addr.arpa.");
        check("/10.in-addr.arpa/", "10.in-addr.arpa.");
        check("10.0.0.0/8", "10.in-addr.arpa.");
        check("192.168.1.1/24", "1.168.192.in-addr.arpa.");
        check("192.168.2.0/23", "2.168.192.in-addr.arpa. 3.168.192.in-addr.arpa.");
        check("192.0.2.7, lan", "7.2.0.192.in-addr.arpa. lan.");
        check("fc00::/7", "c.f.ip6.arpa. d.f.ip6.arpa.");
        check("::/0", "ip6.arpa.");
        assert_eq!(resolve_key("rules", "172.16.0.0/12").0.split(' ').count(), 16);
    }

    #[test]
    fn overrides_take_wildcards_and_lists() {
        for (key, expect) in [
            ("*.home.example", "*.home.example."),
            ("/home.example/", "*.home.example. home.example."),
            (".home.example", "*.home.example. home.example."),
            ("a.lan, *.b.lan", "*.b.lan. a.lan."),
            ("my\\032printer.lan", "my\\032printer.lan."),
        ] {
            assert_eq!(resolve_key("overrides", key), (expect.to_owned(), None));
        }
    }

    #[test]
    fn unclear_keys_are_reported_with_the_right_form() {
        let check = |section: &str, key: &str, expect: &str| {
            assert!(resolve_key(section, key).1.is_some_and(|said| said.contains(expect)), "{key}");
        };
        for key in ["a.*", "*a.b", "a.b:53", "10.*", "192.168.1", "10.0.0.0/33", "/a.b/10.0.0.1"] {
            check("rules", key, "Write \"corp.example\"");
        }
        check("rules", "*", "`upstreams`");
        check("rules", "~.", "`upstreams`");
        for key in ["a.*.lan", "*.*.lan", "192.0.2.7", "."] {
            check("overrides", key, "\"*.home.example\"");
        }
    }

    #[test]
    fn the_plain_name_and_the_longer_prefix_count() {
        let server = |read: &NamePatterns, name: &str| {
            read.rules[&Domain(Name::parse(name).unwrap())].0[0].to_string()
        };
        let read =
            resolved("[rules]\n'*.a' = ['10.0.0.1']\n'a' = ['10.0.0.2']\n'~a' = ['10.0.0.2']");
        assert_eq!(server(&read, "a"), "10.0.0.2");
        assert_matches!(&read.unused[..], [(8, said)] if said.contains("`*.a` has no effect"));
        let read = resolved("[rules]\n'10.0.0.0/12' = ['10.0.0.1']\n'10.2.0.0/15' = ['10.0.0.2']");
        assert_eq!(server(&read, "3.10.in-addr.arpa"), "10.0.0.2");
        assert_eq!(server(&read, "4.10.in-addr.arpa"), "10.0.0.1");
        assert!(read.unused.is_empty());
    }
}
