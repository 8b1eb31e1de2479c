//! Error messages for configuration files, and parsers of addresses that use them.
//!
//! Messages of the TOML parser are rewritten in terms of the file. Of an error, toml and serde give only the place and an English
//! sentence, so [`plain`] has to read that sentence. One that it does not know is shown as it is.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use serde::{Deserialize, Deserializer};

/// The settings above the first section.
pub(super) const TOP_LEVEL_SETTINGS: [&str; 21] = [
    "data-dir",
    "dns",
    "dot",
    "doh",
    "doq",
    "tls-cert",
    "tls-key",
    "allow",
    "upstreams",
    "upstream-order",
    "network-resolver",
    "trust-ad",
    "dnssec",
    "dnssec-exempt",
    "trust-anchor-file",
    "hosts",
    "allow-tld",
    "http",
    "http-names",
    "web",
    "query-log",
];

/// The settings above the first section that are true or false.
const BOOLEAN_SETTINGS: [&str; 5] =
    ["network-resolver", "trust-ad", "dnssec", "hosts", "query-log"];

/// The sections.
pub(super) const SECTIONS: [&str; 8] =
    ["peers", "content", "gateway", "transfer", "block", "public", "rules", "overrides"];

/// The common settings of `[peers]`. They are recognised in a section of names, too.
const PEERS_SETTINGS: [&str; 7] =
    ["listen", "contact", "lan", "port-mapping", "public-address", "dht", "dht-bootstrap"];

const RARE_PEERS_SETTINGS: [&str; 12] = [
    "relay",
    "relay-rate",
    "relay-pair-rate",
    "relay-stranger-rate",
    "relay-stranger-pair-rate",
    "relay-stranger-daily",
    "proxy",
    "web-address",
    "web-listen",
    "udp",
    "max-inbound",
    "light-copies",
];

/// The settings of `[transfer]`.
const TRANSFER_SETTINGS: [&str; 6] =
    ["key", "algorithm", "secret-file", "allow", "notify", "pages"];

/// The settings of `[content]`.
const CONTENT_SETTINGS: [&str; 4] = ["listen", "max-size", "upload", "download"];

/// The settings of `[gateway]`.
pub(super) const GATEWAY_SETTINGS: [&str; 3] = ["domain", "pages", "listen"];

/// The sections that have settings, each with the names of its settings.
pub(super) fn section_settings() -> [(&'static str, Vec<&'static str>); 5] {
    [
        ("peers", [&PEERS_SETTINGS[..], &RARE_PEERS_SETTINGS].concat()),
        ("content", [&CONTENT_SETTINGS[..], &super::sites::SETTING_NAMES].concat()),
        ("gateway", GATEWAY_SETTINGS.to_vec()),
        ("transfer", TRANSFER_SETTINGS.to_vec()),
        ("block", vec!["names", "allow", "lists"]),
    ]
}

/// The settings that a name without its section may mean, such as "`peers.dht`".
pub(super) fn suggest_settings_of_sections(name: &str) -> Option<String> {
    // Other DNS servers have this word for the addresses of DNS.
    let mut meant = Vec::from_iter((name == "listen").then(|| "`dns`".to_owned()));
    for (section, names) in section_settings() {
        if names.contains(&name) {
            meant.push(format!("`{section}.{name}`"));
        }
    }

    let last = meant.pop()?;
    Some(if meant.is_empty() { last } else { format!("{} or {last}", meant.join(", ")) })
}

/// Parses an address with a port, for DNS.
///
/// # Errors
/// A sentence that says what to write.
pub fn address(text: &str) -> Result<SocketAddr, String> {
    address_with(text, 53)
}

/// [`address`] for a service with this default port, which messages suggest.
///
/// # Errors
/// As [`address`].
pub(crate) fn address_with(text: &str, port: u16) -> Result<SocketAddr, String> {
    if let Ok(address) = text.parse() {
        return Ok(address);
    }
    Err(match text.trim_matches(['[', ']']).parse::<IpAddr>() {
        Ok(ip) => format!("`{text}` has no port: write {}", SocketAddr::new(ip, port)),
        Err(_) => {
            format!(
                "`{text}` is not an address with a port, such as 127.0.0.1:{port} or [::1]:{port}"
            )
        }
    })
}

/// [`address`] for DNS over TLS and QUIC.
///
/// # Errors
/// As [`address`].
pub fn tls_address(text: &str) -> Result<SocketAddr, String> {
    address_with(text, 853)
}

/// [`address`] for DNS over HTTPS.
///
/// # Errors
/// As [`address`].
pub fn https_address(text: &str) -> Result<SocketAddr, String> {
    address_with(text, 443)
}

#[derive(Deserialize)]
#[serde(try_from = "String")]
struct AddressWithDefaultPort<const PORT: u16>(SocketAddr);

impl<const PORT: u16> TryFrom<String> for AddressWithDefaultPort<PORT> {
    type Error = String;

    fn try_from(text: String) -> Result<AddressWithDefaultPort<PORT>, String> {
        address_with(&text, PORT).map(AddressWithDefaultPort)
    }
}

fn deserialize_address_list<'de, D, const PORT: u16>(reader: D) -> Result<Vec<SocketAddr>, D::Error>
where
    D: Deserializer<'de>,
{
    let addresses = Vec::<AddressWithDefaultPort<PORT>>::deserialize(reader)?;
    Ok(addresses.into_iter().map(|AddressWithDefaultPort(address)| address).collect())
}

/// [`addresses`] for DNS over TLS and QUIC.
///
/// # Errors
/// As [`address`].
pub(crate) fn tls_addresses<'de, D: Deserializer<'de>>(
    reader: D,
) -> Result<Vec<SocketAddr>, D::Error> {
    deserialize_address_list::<_, 853>(reader)
}

/// [`addresses`] for DNS over HTTPS.
///
/// # Errors
/// As [`address`].
pub(crate) fn https_addresses<'de, D: Deserializer<'de>>(
    reader: D,
) -> Result<Vec<SocketAddr>, D::Error> {
    deserialize_address_list::<_, 443>(reader)
}

/// Deserializes a list of addresses with ports.
///
/// # Errors
/// As [`address`].
pub(crate) fn addresses<'de, D: Deserializer<'de>>(reader: D) -> Result<Vec<SocketAddr>, D::Error> {
    deserialize_address_list::<_, 53>(reader)
}

/// The first setting below a section header, with its line. There it would be a domain name, or invalid.
///
/// Keys in quotes are domain names and are not reported.
pub(crate) fn misplaced(text: &str) -> Option<(usize, String)> {
    let mut section = None;
    for (n, line) in text.lines().enumerate() {
        section = parse_section_header(line).or(section);
        let key = parse_line_key(line).unwrap_or_default();
        if let Some(section) = section
            && TOP_LEVEL_SETTINGS.contains(&key)
            && !(key == "allow" && ["transfer", "block"].contains(&section))
        {
            let there = match section {
                "peers" | "content" | "gateway" | "transfer" | "block" => "where it is not valid",
                _ => "where it would be a domain name",
            };
            let message =
                format!("`{key}` is below [{section}], {there}. Move it above the first section");
            return Some((n + 1, message));
        }
    }
    None
}

/// The message for a name in a section of names that was meant as a setting, or as a misspelt one.
pub(super) fn describe_misplaced_setting(key: &str) -> Option<String> {
    // Short settings differ by one letter from ordinary host names.
    let is_meant =
        |setting: &&str| strsim::levenshtein(key, setting) <= usize::from(setting.len() > 7);
    let places = [
        (&TOP_LEVEL_SETTINGS[..], "above the first section"),
        (&PEERS_SETTINGS[..], "below [peers]"),
        (&["notify"][..], "below [transfer]"),
    ];
    // `lan` is a common domain, and the setting takes no list.
    let (_, place) = places.iter().find(|(all, _)| key != "lan" && all.iter().any(is_meant))?;
    Some(format!(
        "`{key}` is a domain name here, not a setting. Move it {place}, or put it in quotes"
    ))
}

/// The first word of a line's value, also inside a list. Empty if the value is in quotes.
fn first_unquoted_word(line: &str) -> &str {
    let value = line.split_once('=').map_or(line, |(_, value)| value);
    let value = value.trim_start_matches([' ', '\t', '[']);

    value.split(|c: char| !c.is_alphanumeric() && c != '.').next().unwrap_or_default()
}

/// Hides the user and the password of a URL that a message repeats.
pub(super) fn redact_credentials(message: String) -> String {
    let Some((start, rest)) = message.split_once("://") else { return message };
    match rest.lines().next().and_then(|line| line.rfind('@')) {
        Some(end) => format!("{start}://***{}", &rest[end..]),
        None => message,
    }
}

/// Rewrites a message of the TOML parser about a line, counted from 1, so that it says what to write.
pub(crate) fn plain(message: &str, text: &str, line: usize) -> String {
    let written = text.lines().nth(line - 1).unwrap_or_default();
    let section = text.lines().take(line).filter_map(parse_section_header).last();
    let key = parse_line_key(written).unwrap_or_default();
    if written.starts_with("```") {
        return "``` is Markdown, not a setting. Remove the line".to_owned();
    }
    let value = written.split('"').nth(1).unwrap_or_default();
    if value.get(1..3) == Some(r":\") && (message.contains("escape") || message.contains("unicode"))
    {
        return format!("a path with backslashes needs single quotes: '{value}'");
    }
    let word = first_unquoted_word(written);
    if BOOLEAN_SETTINGS.contains(&key)
        && word.starts_with(char::is_alphabetic)
        && word.parse::<bool>().is_err()
    {
        return format!("expected `{key} = true` or `{key} = false`");
    }
    // The parser reads an IPv4 address as a number.
    if word.parse::<Ipv4Addr>().is_ok() {
        return "an address needs quotes, as in [\"192.0.2.53\"]".to_owned();
    }
    let names = section
        .filter(|section| !["peers", "content", "gateway", "transfer", "block"].contains(section));
    // In [public] the part after the dot is read as a setting of a domain's table.
    let is_split = message.starts_with("invalid type") || message.starts_with("unknown field");
    if names.is_some() && key.contains('.') && is_split {
        return format!("a name with dots needs quotes: \"{key}\" = [...]");
    }
    if let Some(unknown) = find_backquoted_after(message, "unknown field ") {
        let settings = section_settings().into_iter().find(|(name, _)| section == Some(*name));
        if let Some((section, names)) = settings {
            return describe_unknown_name(unknown, &names, &format!("setting of [{section}]"));
        }
        return match section {
            Some("public") => {
                describe_unknown_name(unknown, &super::public::NAMES, "setting of a public domain")
            }
            _ if unknown.contains("block") => format!(
                "`{unknown}` is not a setting\n\
                 Blocked names and blocklists are `names` and `lists` below [block]"
            ),
            _ if let Some(meant) = suggest_settings_of_sections(unknown) => {
                format!(
                    "`{unknown}` is not a setting above the first section\nDid you mean {meant}?"
                )
            }
            _ => {
                let all: Vec<&str> = TOP_LEVEL_SETTINGS.iter().chain(&SECTIONS).copied().collect();
                describe_unknown_name(unknown, &all, "setting")
            }
        };
    }
    let Some((found, wanted)) =
        message.strip_prefix("invalid type: ").and_then(|rest| rest.split_once(", expected "))
    else {
        return message.to_owned();
    };
    let value = found.split_once(' ').map_or("", |(_, value)| value);
    let found = match found.split(' ').next() {
        Some("string") => format!("{value} is a string"),
        Some("integer" | "floating") => {
            format!("{} is a number", value.trim_start_matches("point "))
        }
        Some("boolean") => format!("{value} is true or false"),
        Some("sequence") => "this is a list".to_owned(),
        Some("map") => "this is a section".to_owned(),
        _ => found.to_owned(),
    };
    if wanted == "a sequence" {
        let one = if value.starts_with('"') { value } else { "\"10.0.0.1\"" };
        return format!("expected a list, such as [{one}], but {found}");
    }
    let wanted = match wanted {
        "a string" | "path string" => "a quoted string",
        "i64" => "a whole number without quotes",
        "a boolean" => "true or false",
        "a map" => "a section, such as [rules]",
        other => other,
    };
    format!("expected {wanted}, but {found}")
}

fn describe_unknown_name(unknown: &str, all: &[&str], what: &str) -> String {
    let near = all.iter().map(|known| (strsim::levenshtein(unknown, known), *known)).min();
    match near {
        Some((1..=SUGGESTION_DISTANCE_MAX, known)) => {
            format!("`{unknown}` is not a {what}. Did you mean `{known}`?")
        }
        _ => format!("`{unknown}` is not a {what}. Valid names: {}", all.join(", ")),
    }
}

/// The most letters by which a suggestion differs from the typed word (choice).
const SUGGESTION_DISTANCE_MAX: usize = 2;

/// The text in backquotes after the given words.
fn find_backquoted_after<'m>(message: &'m str, words: &str) -> Option<&'m str> {
    message.strip_prefix(words)?.strip_prefix('`')?.split('`').next()
}

/// The name of the section if the line is its header.
fn parse_section_header(line: &str) -> Option<&str> {
    let rest = line.trim_start().strip_prefix('[')?;
    let name = rest.split_once(']')?.0.trim();
    let name = if name.starts_with("public.") { "public" } else { name };
    SECTIONS.contains(&name).then_some(name)
}

/// The key of a line, if it is not in quotes.
fn parse_line_key(line: &str) -> Option<&str> {
    let key = line.split_once('=')?.0.trim();
    let is_bare = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    (!key.is_empty() && key.bytes().all(is_bare)).then_some(key)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Config;

    #[test]
    fn an_address_without_a_port_gets_a_suggestion() {
        let check = |text: &str, expect: &str| {
            assert_eq!(address(text).unwrap_err(), expect);
        };
        check("127.0.0.1", "`127.0.0.1` has no port: write 127.0.0.1:53");
        check("::1", "`::1` has no port: write [::1]:53");
        check("[::1]", "`[::1]` has no port: write [::1]:53");
        check("x:53", "`x:53` is not an address with a port, such as 127.0.0.1:53 or [::1]:53");
        assert!(address("[::1]:53").is_ok());
    }

    #[test]
    fn common_errors_have_plain_messages() {
        let check = |text: &str, line: usize, expect: &str| {
            assert_eq!(Config::parse(text).unwrap_err(), (line, expect.to_owned()), "{text}");
        };
        check("\ndns = [\"127.0.0.1\"]", 2, "`127.0.0.1` has no port: write 127.0.0.1:53");
        let dots = "a name with dots needs quotes: \"corp.example\" = [...]";
        check("[rules]\ncorp.example = [\"10.0.0.1\"]", 2, dots);
        check("[overrides]\n\ncorp.example = [\"10.0.0.1\"]", 3, dots);
        let list = "expected a list, such as [\"10.0.0.1\"], but \"10.0.0.1\" is a string";
        check("[rules]\n\"corp.example\" = \"10.0.0.1\"", 2, list);
        check("upstreams = \"10.0.0.1\"", 1, list);
        check("upstreams = 5", 1, "expected a list, such as [\"10.0.0.1\"], but `5` is a number");
        check("query-log = \"yes\"", 1, "expected true or false, but \"yes\" is a string");
        check("dnssec = yes", 1, "expected `dnssec = true` or `dnssec = false`");
        let quotes = "an address needs quotes, as in [\"192.0.2.53\"]";
        check("upstreams = 10.0.0.1", 1, quotes);
        check("upstreams = [10.0.0.1]", 1, quotes);
        check("upstreams = [\n  10.0.0.1,\n]", 2, quotes);
        check("dnssec = no", 1, "expected `dnssec = true` or `dnssec = false`");
        let (_, block) = Config::parse("blocklist = \"ads.txt\"").unwrap_err();
        assert!(block.ends_with("`lists` below [block]"), "{block}");
        check("upstream = []", 1, "`upstream` is not a setting. Did you mean `upstreams`?");
        check("data_dir = []", 1, "`data_dir` is not a setting. Did you mean `data-dir`?");
        let section = "`dht` is not a setting above the first section\nDid you mean `peers.dht`?";
        check("dht = \"off\"", 1, section);
        let number = "expected a whole number without quotes, but \"5\" is a string";
        check("[peers]\nmax-inbound = \"5\"", 2, number);
        let near = "`lans` is not a setting of [peers]. Did you mean `lan`?";
        check("[peers]\nlans = true", 2, near);
        let near = "`max_size` is not a setting of [content]. Did you mean `max-size`?";
        check("[content]\nmax_size = \"1G\"", 2, near);
        check("```toml\nhosts = true\n```", 1, "``` is Markdown, not a setting. Remove the line");
        check(
            "[peers]\nport-mapping = \"yes\"",
            2,
            "expected true or false, but \"yes\" is a string",
        );
        let (_, all) = Config::parse("forward = []").unwrap_err();
        assert!(
            all.starts_with("`forward` is not a setting. Valid names: data-dir, dns, "),
            "{all}"
        );
    }

    #[test]
    fn a_setting_below_a_section_is_refused() {
        let check = |text: &str, line: Option<usize>| {
            let fault = Config::parse(text).err();
            let words = "Move it above the first section";
            let found = fault.filter(|(_, message)| message.ends_with(words));
            assert_eq!(found.map(|(line, _)| line), line, "{text}");
        };
        check("[overrides]\n\"a\" = [\"10.0.0.1\"]\nhttp = \"off\"", Some(3));
        check(" [rules] # mine\nupstreams = [\"10.0.0.1\"]", Some(2));
        check("[rules]\n\"dns\" = [\"10.0.0.1\"]\n# http = \"off\"", None);
        check("[peers]\nhttp = \"off\"", Some(2));
        check("[rules]\n[peers]\nlan = false\n", None);
        check("http = \"off\"\n[rules]\n", None);
    }
}
