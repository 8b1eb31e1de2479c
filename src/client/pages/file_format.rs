//! Tells the formats of files with names apart, by their first lines.

use std::net::IpAddr;

use djdns_page::{name::Name, rdata, record::RecordType};

/// The lines that show the format of a file (choice: a zone file may have millions).
const SAMPLE_LINES: usize = 20;
/// Options of which nearly every configuration of dnsmasq has at least one.
const DNSMASQ_OPTIONS: [&str; 10] = [
    "address",
    "host-record",
    "cname",
    "dhcp-host",
    "dhcp-range",
    "domain-needed",
    "bogus-priv",
    "no-resolv",
    "expand-hosts",
    "listen-address",
];
/// The same for Unbound.
const UNBOUND_OPTIONS: [&str; 4] =
    ["local-data:", "local-zone:", "access-control:", "forward-zone:"];

/// A list of names that is not a zone file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NameListFormat {
    /// A hosts file, or the `custom.list` of Pi-hole 5.
    Hosts,
    /// The `pihole.toml` of Pi-hole 6.
    Pihole,
    Dnsmasq,
    Unbound,
}

impl NameListFormat {
    /// `None` for a zone file, and for a file in an unknown format.
    pub(crate) fn detect(text: &str, page: &Name) -> Option<NameListFormat> {
        let sample = sample_lines(text);
        let first = sample.first()?;
        let mut lines = text.lines().map(str::trim_start);

        if first.starts_with('[') {
            return lines.any(|line| line.starts_with("[dns")).then_some(NameListFormat::Pihole);
        }
        if most_lines_match(&sample, is_unbound_option) {
            let is_known = |line: &str| {
                UNBOUND_OPTIONS.iter().any(|known| strip_comment(line).contains(known))
            };
            return lines.any(is_known).then_some(NameListFormat::Unbound);
        }
        if most_lines_match(&sample, |line| parse_dnsmasq_option(line).is_some()) {
            let mut options = lines.filter_map(|line| parse_dnsmasq_option(strip_comment(line)));
            let is_dnsmasq = options.any(|(option, _)| DNSMASQ_OPTIONS.contains(&option));
            return is_dnsmasq.then_some(NameListFormat::Dnsmasq);
        }

        // In a reverse zone, a name can look like an address.
        (!is_reverse_zone(page) && is_hosts_file(&sample)).then_some(NameListFormat::Hosts)
    }

    /// The format as the object of a sentence.
    pub(crate) fn description(self) -> &'static str {
        match self {
            NameListFormat::Hosts => "a hosts file",
            NameListFormat::Pihole => "a configuration of Pi-hole",
            NameListFormat::Dnsmasq => "a configuration of dnsmasq",
            NameListFormat::Unbound => "a configuration of Unbound",
        }
    }
}

/// What a file looks like that was refused as a zone file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FormatGuess {
    Zone,
    /// Words without any record type. It may be a short zone file with a mistake.
    Unclear,
    /// Another syntax, such as CSV, JSON or YAML.
    Foreign,
}

impl FormatGuess {
    pub(crate) fn guess(text: &str) -> FormatGuess {
        let sample = sample_lines(text);
        if most_lines_match(&sample, is_foreign_line) {
            FormatGuess::Foreign
        } else if sample.iter().any(|line| is_zone_line(line) && !is_foreign_line(line)) {
            FormatGuess::Zone
        } else {
            FormatGuess::Unclear
        }
    }
}

pub(crate) fn is_reverse_zone(page: &Name) -> bool {
    page.labels().next_back().is_some_and(|label| label == b"arpa")
}

pub(crate) fn strip_comment(line: &str) -> &str {
    line.split('#').next().unwrap_or_default().trim()
}

/// An address without its scope, as in `fe80::1%lo0`.
pub(crate) fn parse_address(word: &str) -> Option<IpAddr> {
    word.split('%').next()?.parse().ok()
}

/// The option and the value of a line such as `address=/nas.lan/10.0.0.1` or `no-resolv`.
pub(crate) fn parse_dnsmasq_option(line: &str) -> Option<(&str, &str)> {
    let (option, value) = line.split_once('=').unwrap_or((line, ""));
    Some((option.trim(), value.trim())).filter(|(option, _)| is_option_name(option))
}

fn is_unbound_option(line: &str) -> bool {
    // An IPv6 address has colons too.
    let is_host = line.split_whitespace().next().and_then(parse_address).is_some();
    !is_host && line.split_once(':').is_some_and(|(option, _)| is_option_name(option))
}

pub(crate) fn is_option_name(word: &str) -> bool {
    let is_allowed = |letter: char| matches!(letter, 'a'..='z' | '0'..='9' | '-');
    word.starts_with(|letter: char| letter.is_ascii_lowercase()) && word.chars().all(is_allowed)
}

/// The first lines that are not comments.
fn sample_lines(text: &str) -> Vec<&str> {
    let lines = text.lines().map(strip_comment);
    lines.filter(|line| !line.is_empty() && !line.starts_with(';')).take(SAMPLE_LINES).collect()
}

fn most_lines_match(sample: &[&str], test: fn(&str) -> bool) -> bool {
    2 * sample.iter().filter(|line| test(line)).count() > sample.len()
}

fn is_hosts_file(sample: &[&str]) -> bool {
    let mut clear = Vec::new();
    for line in sample {
        match LineKind::classify(line) {
            LineKind::Either => {}
            kind => clear.push(kind),
        }
    }

    // The first line may have a typo.
    let hosts = clear.iter().filter(|kind| **kind == LineKind::Host).count();
    clear.first() == Some(&LineKind::Host) || 2 * hosts >= clear.len()
}

/// How a line reads. A zone file may have a name that looks like an address, and a host may be called `ns` or `mx`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LineKind {
    Host,
    /// Such as `10.0.0.1 ns ns.lan`.
    Either,
    /// Such as `10.0.0.1 MX 10 www`, which no hosts file has.
    Record,
    Other,
}

impl LineKind {
    pub(crate) fn classify(line: &str) -> LineKind {
        if parse_dnsmasq_option(line).is_some_and(|(option, _)| DNSMASQ_OPTIONS.contains(&option)) {
            return LineKind::Host;
        }

        let words: Vec<&str> = line.split_whitespace().collect();
        let [first, second, rest @ ..] = &words[..] else { return LineKind::Other };
        if parse_address(first).is_none() || *second == ")" {
            return LineKind::Other;
        }

        // In a zone file, a TTL, a class or a type follows the name.
        let is_before_type =
            rdata::seconds(second.as_bytes()).is_some() || second.eq_ignore_ascii_case("IN");
        if is_before_type && rest.len() > 1 && rest.iter().take(2).any(|word| is_record_type(word))
        {
            return LineKind::Record;
        }
        if *second == "IN" || second.parse::<u32>().is_ok() {
            return LineKind::Other;
        }
        if !is_record_type(second) || rest.is_empty() {
            return LineKind::Host;
        }

        let is_data = |word: &&str| {
            word.parse::<u32>().is_ok()
                || word.starts_with(['"', '@'])
                || parse_address(word).is_some()
        };
        if rest.iter().any(is_data) {
            LineKind::Record
        } else if second.bytes().any(|letter| letter.is_ascii_lowercase()) {
            LineKind::Either
        } else {
            LineKind::Other
        }
    }
}

fn is_record_type(word: &str) -> bool {
    word.parse::<RecordType>().is_ok()
}

fn is_zone_line(line: &str) -> bool {
    line.starts_with('$') || line.split_whitespace().take(4).any(is_record_type)
}

/// Whether a line has the punctuation of another syntax where a zone file has a name.
fn is_foreign_line(line: &str) -> bool {
    let first = line.split_whitespace().next().unwrap_or_default();
    let is_punctuation = |letter: char| ",;:=|!{}[]<>\0".contains(letter);
    first.contains(is_punctuation) || first == "-" || line.ends_with('{')
}
