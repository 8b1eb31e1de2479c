//! Tells the format of a line, and reads the simple ones: hosts files, domains, wildcards, dnsmasq and Unbound.
//!
//! A list can only block. A line that gives a name a real address wants that name to work, as a list for safe search does. So such a
//! line is not applied, and neither is a rule that would block more in DNS than its author meant.

mod adblock;
mod rpz;

use std::net::IpAddr;

use self::rpz::PolicyZone;
use super::{
    rule::{Rank, Reach},
    rule_set::{RuleSet, Unapplied},
};

/// The headers with which oisd and HaGeZi say that each plain domain stands for the names below it too.
const WILDCARD_HEADERS: [&str; 2] =
    ["# Syntax: Domains (wildcards) without *.", "# Syntax: Domains (without subdomains)"];

/// What earlier lines have said about the following ones.
#[derive(Default)]
pub(super) struct FormatReader {
    are_domains_wildcards: bool,
    zone: PolicyZone,
}

/// Whether a trimmed line is empty, a comment in any format, or a header such as `[Adblock Plus 2.0]`.
pub(super) fn is_comment(line: &str) -> bool {
    matches!(line.as_bytes(), [] | [b'#' | b'!' | b';', ..] | [b'[', .., b']'])
}

impl FormatReader {
    pub(super) fn read_comment(&mut self, line: &str) {
        if line.starts_with("# Syntax:") {
            self.are_domains_wildcards = WILDCARD_HEADERS.contains(&line);
        }
    }

    /// Adds the rules of a trimmed line that is no comment.
    pub(super) fn read_line(&mut self, line: &str, rules: &mut RuleSet) -> Result<(), Unapplied> {
        if self.zone.skip_rest_of_soa(line) {
            return Ok(());
        }
        let (first, rest) = split_word(line);
        if is_comment(rest) {
            return self.read_word(first, rules);
        }
        match first {
            "local-zone:" | "local-data:" => read_unbound(first, rest, rules),
            _ if let Some(is_sink) = classify_address(first) => read_hosts(is_sink, rest, rules),
            _ => self.zone.read_line(line, rules),
        }
    }

    fn read_word(&self, word: &str, rules: &mut RuleSet) -> Result<(), Unapplied> {
        if word.starts_with(['|', '@']) || word.ends_with('^') {
            return adblock::read_rule(word, rules);
        }
        if let Some((option, value)) = word.split_once('=') {
            return read_dnsmasq(option, value, rules);
        }
        if word == "server:" || is_own_name(word) {
            return Ok(());
        }
        // A `#` inside the word stays, and makes it invalid: `example.com##.ad` hides a part of a page.
        let reach = if self.are_domains_wildcards { Reach::NameAndBelow } else { Reach::Name };
        add_domain(word, reach, rules)
    }
}

fn split_word(text: &str) -> (&str, &str) {
    let end = memchr::memchr2(b' ', b'\t', text.as_bytes()).unwrap_or(text.len());
    (&text[..end], text[end..].trim_ascii_start())
}

/// Whether an address leads nowhere, which is how most formats block. `None` if the word is no address.
fn classify_address(word: &str) -> Option<bool> {
    if matches!(word, "0.0.0.0" | "127.0.0.1" | "0") {
        return Some(true);
    }
    let without_interface = word.split_once('%').map_or(word, |(address, _)| address);
    let address = without_interface.parse::<IpAddr>().ok()?.to_canonical();
    Some(address.is_unspecified() || address.is_loopback())
}

fn is_sink(word: &str) -> bool {
    classify_address(word) == Some(true)
}

/// Whether it is one of the names with which hosts files begin.
fn is_own_name(name: &str) -> bool {
    let name = name.strip_suffix('.').unwrap_or(name);
    let own = [
        "localhost",
        "localhost.localdomain",
        "localhost4",
        "localhost4.localdomain4",
        "localhost6",
        "localhost6.localdomain6",
        "local",
        "broadcasthost",
        "0.0.0.0",
    ];
    own.iter().any(|own| name.eq_ignore_ascii_case(own))
        || (name.starts_with("ip6-") && !name.contains('.'))
}

fn has_several_labels(name: &str) -> bool {
    name.strip_suffix('.').unwrap_or(name).contains('.')
}

/// Blocks `example.com` with this reach, and `*.example.com` with the names below it, as the publishers of such lists mean it.
fn add_domain(word: &str, reach: Reach, rules: &mut RuleSet) -> Result<(), Unapplied> {
    if let Some(domain) = word.strip_prefix("*.") {
        return rules.add(domain, Rank::Block, Reach::NameAndBelow);
    }
    // Otherwise a server's "Forbidden" would be a list.
    if reach == Reach::Name && !has_several_labels(word) {
        return Err(Unapplied);
    }
    rules.add(word, Rank::Block, reach)
}

/// Reads the names after the address in a hosts file.
fn read_hosts(is_sink: bool, names: &str, rules: &mut RuleSet) -> Result<(), Unapplied> {
    let mut rest = names.split_once('#').map_or(names, |(names, _)| names);
    let mut result = Ok(());
    while !is_comment(rest) {
        let name;
        (name, rest) = split_word(rest);
        if !is_own_name(name) && (!is_sink || add_domain(name, Reach::Name, rules).is_err()) {
            result = Err(Unapplied);
        }
    }
    result
}

/// Reads an option such as `address=/example.com/example.net/0.0.0.0` (dnsmasq(8)).
fn read_dnsmasq(option: &str, value: &str, rules: &mut RuleSet) -> Result<(), Unapplied> {
    let (domains, target) =
        value.strip_prefix('/').and_then(|value| value.rsplit_once('/')).ok_or(Unapplied)?;
    let rank = match (option, target) {
        // As a server, `#` means the usual ones. As an address, it means 0.0.0.0 and `::`.
        ("server" | "local", "#") => Rank::Exception,
        ("address", "#") | ("address" | "server" | "local", "") => Rank::Block,
        ("address", address) if is_sink(address) => Rank::Block,
        _ => return Err(Unapplied),
    };
    let mut result = Ok(());
    for domain in domains.split('/') {
        let (domain, reach) = match domain.strip_prefix("*.") {
            Some(parent) => (parent, Reach::Below),
            None => (domain.strip_prefix('.').unwrap_or(domain), Reach::NameAndBelow),
        };
        result = result.and(rules.add(domain, rank, reach));
    }
    result
}

/// Reads `local-zone: "example.com." always_nxdomain` or `local-data: "example.com. A 0.0.0.0"` (unbound.conf(5)).
fn read_unbound(option: &str, value: &str, rules: &mut RuleSet) -> Result<(), Unapplied> {
    let value = value.split_once('#').map_or(value, |(value, _)| value);
    let mut words = value.split([' ', '\t', '"', '\'']).filter(|word| !word.is_empty());
    let name = words.next().ok_or(Unapplied)?;
    let last = words.next_back().ok_or(Unapplied)?;

    if option == "local-data:" {
        if is_sink(last) {
            return rules.add(name, Rank::Block, Reach::Name);
        }
        // A zone of this name exists to give this answer, and not to block.
        rules.cancel(name, Rank::Block, Reach::NameAndBelow)?;
        return Err(Unapplied);
    }
    let rank = match last {
        "always_nxdomain" | "always_null" | "always_nodata" | "always_refuse" | "always_deny"
        | "static" | "refuse" | "deny" | "inform_deny" | "redirect" | "inform_redirect" => {
            Rank::Block
        }
        "always_transparent" => Rank::Exception,
        _ => return Err(Unapplied),
    };
    rules.add(name, rank, Reach::NameAndBelow)
}
