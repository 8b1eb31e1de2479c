//! Reads what dnsmasq reads: hosts files, its own settings, and the settings from which Pi-hole makes both.
//!
//! Pi-hole 5 has its names in `custom.list` and as `cname=` lines for dnsmasq. Pi-hole 6 has the same lines in `pihole.toml`.

use std::net::{IpAddr, Ipv4Addr};

use djdns_page::record::RecordType;
use serde::Deserialize;
use toml::Spanned;

use super::{
    list::{LineFault, ListRecord, NameList, RdataField, Reach, is_shareable, parse_name},
    omissions::OmissionReason,
};
use crate::pages::file_format::{LineKind, parse_address, parse_dnsmasq_option, strip_comment};

/// The other options of dnsmasq 2.90 that give names, or that refer to further files.
const UNREAD_OPTIONS: [&str; 24] = [
    "addn-hosts",
    "auth-server",
    "auth-zone",
    "caa-record",
    "conf-dir",
    "conf-file",
    "conf-script",
    "dhcp-generate-names",
    "dhcp-host",
    "dhcp-hostsdir",
    "dhcp-hostsfile",
    "dns-rr",
    "dynamic-host",
    "hostsdir",
    "interface-name",
    "localmx",
    "mx-host",
    "naptr-record",
    "ptr-record",
    "read-ethers",
    "selfmx",
    "srv-host",
    "synth-domain",
    "txt-record",
];

/// The address that Debian gives to the machine's own name.
const OWN_NAME_ADDRESS: IpAddr = IpAddr::V4(Ipv4Addr::new(127, 0, 1, 1));

/// The settings of `pihole.toml` that give names.
#[derive(Default, Deserialize)]
#[serde(default)]
struct PiholeSettings {
    dns: PiholeDns,
    dhcp: PiholeDhcp,
    misc: PiholeMisc,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct PiholeDns {
    hosts: Vec<Spanned<String>>,
    cname_records: Vec<Spanned<String>>,
    host_record: Option<Spanned<String>>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct PiholeDhcp {
    hosts: Vec<Spanned<String>>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct PiholeMisc {
    dnsmasq_lines: Vec<Spanned<String>>,
    etc_dnsmasq_d: Option<Spanned<bool>>,
}

type LineReader = fn(&mut NameList, &str) -> Result<(), LineFault>;

pub(super) fn read_hosts(list: &mut NameList, text: &str) -> Result<(), LineFault> {
    read_each_line(list, text, read_host)
}

pub(super) fn read_settings(list: &mut NameList, text: &str) -> Result<(), LineFault> {
    read_each_line(list, text, read_option)
}

fn read_each_line(list: &mut NameList, text: &str, read: LineReader) -> Result<(), LineFault> {
    for line in text.lines() {
        list.line += 1;
        read(list, line)?;
    }
    Ok(())
}

pub(super) fn read_pihole(list: &mut NameList, text: &str) -> Result<(), LineFault> {
    let line_ends: Vec<usize> = text.match_indices('\n').map(|(at, _)| at).collect();
    let line_at = |offset: usize| line_ends.partition_point(|end| *end < offset) + 1;
    let PiholeSettings { dns, dhcp, misc } = toml::from_str(text).map_err(|error| {
        list.line = line_at(error.span().map_or(0, |span| span.start));
        LineFault::Toml(error.message().to_owned())
    })?;

    let omit_lease: LineReader = |list, _| {
        list.omit(OmissionReason::UnreadOption("dhcp.hosts"));
        Ok(())
    };
    let settings: [(&[Spanned<String>], LineReader); 5] = [
        (&dns.hosts, read_host),
        (&dns.cname_records, read_aliases),
        (dns.host_record.as_slice(), read_host_record),
        (&dhcp.hosts, omit_lease),
        (&misc.dnsmasq_lines, read_option),
    ];
    for (values, read) in settings {
        for value in values.iter().filter(|value| !value.get_ref().is_empty()) {
            list.line = line_at(value.span().start);
            read(list, value.get_ref())?;
        }
    }

    if let Some(folder) = misc.etc_dnsmasq_d.filter(|is_read| *is_read.get_ref()) {
        list.line = line_at(folder.span().start);
        list.omit(OmissionReason::UnreadOption("etc_dnsmasq_d"));
    }
    Ok(())
}

fn read_host(list: &mut NameList, line: &str) -> Result<(), LineFault> {
    let content = strip_comment(line);
    if content.contains('=') && parse_dnsmasq_option(content).is_some() {
        return read_option(list, line);
    }
    if LineKind::classify(content) == LineKind::Record {
        return Err(LineFault::Record);
    }

    let words: Vec<&str> = content.split_whitespace().collect();
    let [first, names @ ..] = &words[..] else { return Ok(()) };
    let address = parse_address(first).filter(|_| !names.is_empty()).ok_or(LineFault::Host)?;

    // Every system has these names for itself.
    let is_standard = |name: &&str| {
        let name = name.to_ascii_lowercase();
        name.starts_with("localhost") || name.starts_with("ip6-") || name == "broadcasthost"
    };
    let mut names = names.to_vec();
    names.retain(|name| {
        is_shareable(address) || !(address == OWN_NAME_ADDRESS || is_standard(name))
    });
    add_to_names(list, &names, &ListRecord::for_address(list.line, None, address))
}

fn read_option(list: &mut NameList, line: &str) -> Result<(), LineFault> {
    // `#` is also a value, as in `address=/#/10.0.0.1`. A comment begins after a blank.
    let end = [" #", "\t#"].iter().filter_map(|start| line.find(start)).min();
    let line = line[..end.unwrap_or(line.len())].trim().replace('"', "");
    if line.is_empty() || line.starts_with('#') {
        return Ok(());
    }

    match parse_dnsmasq_option(&line) {
        Some(("address", value)) => read_address(list, value),
        Some(("server" | "local", value)) => {
            add_boundaries(list, split_domains(value).map_or("", |(domains, _)| domains));
            Ok(())
        }
        Some(("host-record", value)) => read_host_record(list, value),
        Some(("cname", value)) => read_aliases(list, strip_comment(value)),
        Some((option, _)) => {
            if let Some(option) = UNREAD_OPTIONS.into_iter().find(|unread| *unread == option) {
                list.omit(OmissionReason::UnreadOption(option));
            }
            Ok(())
        }
        None => read_host(list, &line),
    }
}

/// Reads `/DOMAIN[/DOMAIN…]/ADDRESS`, which also holds for all names below each domain.
fn read_address(list: &mut NameList, value: &str) -> Result<(), LineFault> {
    let (domains, target) = split_domains(value).ok_or(LineFault::Address)?;
    // Without an address, the domains are blocked.
    if target.is_empty() || target == "#" {
        add_boundaries(list, domains);
        for (domain, _) in domains.split('/').map(parse_domain) {
            list.blocked.extend(parse_name(domain).ok().map(|name| (name, list.line)));
        }
        return Ok(());
    }

    let address = parse_address(target).ok_or_else(|| LineFault::NoAddress(target.to_owned()))?;
    for (domain, reach) in domains.split('/').map(parse_domain) {
        // `#` stands for all domains of the world, and no domain for all names without a dot.
        if !["#", ""].contains(&domain) {
            list.add_record(domain, reach, ListRecord::for_address(list.line, None, address))?;
        } else if !address.is_unspecified() {
            list.omit(OmissionReason::AllDomains);
        }
    }
    Ok(())
}

/// Keeps the addresses of higher domains from these domains.
fn add_boundaries(list: &mut NameList, domains: &str) {
    for (domain, reach) in domains.split('/').map(parse_domain) {
        if let Ok(name) = parse_name(domain) {
            list.add_rule(name, reach, None);
        }
    }
}

/// The domains of `/DOMAIN[/DOMAIN…]/TARGET`, and the target.
fn split_domains(value: &str) -> Option<(&str, &str)> {
    value.strip_prefix('/')?.rsplit_once('/')
}

fn parse_domain(text: &str) -> (&str, Reach) {
    match text.strip_prefix("*.") {
        Some(domain) => (domain, Reach::Below),
        None => (text.trim_start_matches('.'), Reach::NameAndBelow),
    }
}

/// Reads `NAME[,NAME…],[IPV4],[IPV6][,TTL]`.
fn read_host_record(list: &mut NameList, value: &str) -> Result<(), LineFault> {
    let (mut names, ttl) = split_list_and_ttl(value);
    let addresses: Vec<IpAddr> = names.iter().filter_map(|word| parse_address(word)).collect();
    names.retain(|word| parse_address(word).is_none());

    // A mistyped address would become a name.
    let is_numeric = |word: &str| word.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    if let Some(typo) = names.iter().find(|word| is_numeric(word) || word.contains(':')) {
        return Err(LineFault::NoAddress((*typo).to_owned()));
    }
    if names.is_empty() || addresses.is_empty() {
        return Err(LineFault::HostRecord);
    }

    // dnsmasq keeps only the last address of each family.
    for is_family in [IpAddr::is_ipv4, IpAddr::is_ipv6] {
        if let Some(address) = addresses.iter().rfind(|address| is_family(address)) {
            add_to_names(list, &names, &ListRecord::for_address(list.line, ttl, *address))?;
        }
    }
    Ok(())
}

/// Reads `ALIAS[,ALIAS…],TARGET[,TTL]`.
fn read_aliases(list: &mut NameList, value: &str) -> Result<(), LineFault> {
    let (mut names, ttl) = split_list_and_ttl(value);
    let target = names.pop().filter(|_| !names.is_empty()).ok_or(LineFault::Alias)?;
    let data = vec![RdataField::Name(parse_name(target)?)];
    add_to_names(list, &names, &ListRecord { line: list.line, ttl, rtype: RecordType::CNAME, data })
}

fn add_to_names(list: &mut NameList, names: &[&str], record: &ListRecord) -> Result<(), LineFault> {
    names.iter().try_for_each(|name| list.add_record(name, Reach::Name, record.clone()))
}

/// The items of a list of dnsmasq, and the TTL at its end.
fn split_list_and_ttl(value: &str) -> (Vec<&str>, Option<u32>) {
    let items = value.split(',').map(str::trim);
    let mut items: Vec<&str> = items.filter(|item| !item.is_empty()).collect();
    let ttl = items.pop_if(|last| last.parse::<u32>().is_ok()).and_then(|ttl| ttl.parse().ok());
    (items, ttl)
}
