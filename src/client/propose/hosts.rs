//! Reads a hosts file, or a Pi-hole's local names, as the records of a page.
//!
//! Pi-hole 5 has them in `custom.list` and as `cname=` lines for dnsmasq. Pi-hole 6 has the same lines in `pihole.toml`.

use std::{fmt::Write, net::IpAddr, path::Path};

use super::{batch::first_names, typed};
use crate::{
    client::{Client, ClientError, Result},
    page::{
        icann,
        name::{Name, Owner},
        zonefile::TTL_DEFAULT,
    },
    util::{plural::counted, text_file},
};

/// The endings of a home network's names. The page's name takes their place.
const LOCAL_ENDINGS: [&str; 7] =
    ["home.arpa", "fritz.box", "lan", "local", "home", "internal", "localdomain"];
const ALIAS: &str = "cname=";
/// The lines that show the format of a file (choice: a zone file may have millions).
const SAMPLE_LINES: usize = 20;

/// The text of a zone file with the same names. `None` if the file is no list of hosts.
pub(crate) fn to_zone(
    client: &Client,
    file: &Path,
    bytes: &[u8],
    page: &Name,
) -> Result<Option<String>> {
    let Some(text) = lines_of_hosts(bytes, page) else { return Ok(None) };

    let mut list = HostList { page, zone: format!("$TTL {TTL_DEFAULT}\n"), left_out: Vec::new() };
    for (number, line) in text.lines().enumerate() {
        list.read(without_comment(line)).map_err(|cause| {
            ClientError::refused(format!("{}, line {}: {cause}", file.display(), number + 1))
        })?;
    }

    if !list.left_out.is_empty() {
        client.warn(format!(
            "left out {} outside of {page}: {}",
            counted(list.left_out.len(), "name"),
            first_names(list.left_out.iter().map(String::as_str))
        ));
    }
    Ok(Some(list.zone))
}

fn without_comment(line: &str) -> &str {
    line.split('#').next().unwrap_or_default().trim()
}

fn lines_of_hosts(bytes: &[u8], page: &Name) -> Option<String> {
    // In a reverse zone, a name can look like an address.
    if typed::is_reverse_zone(page) {
        return None;
    }

    let bytes = text_file::decode(bytes).ok()?;
    let text = String::from_utf8_lossy(&bytes);
    let lines: Vec<&str> = text
        .lines()
        .map(without_comment)
        .filter(|line| !line.is_empty())
        .take(SAMPLE_LINES)
        .collect();
    let first = lines.first()?;
    if first.starts_with('[') {
        return lines_of_pihole(&text);
    }

    // The first line may have a typo.
    let hosts = lines.iter().filter(|line| is_host_line(line)).count();
    (is_host_line(first) || 2 * hosts >= lines.len()).then(|| text.into_owned())
}

fn is_host_line(line: &str) -> bool {
    let mut words = line.split_whitespace();
    let has_address = words.next().and_then(address).is_some();

    // In a zone file, a TTL, a class or a type follows the name.
    let has_name = words.next().is_some_and(|word| {
        word.parse::<u32>().is_err() && !["IN", "A", "PTR", "TXT", "CNAME", ")"].contains(&word)
    });
    line.starts_with(ALIAS) || has_address && has_name
}

fn lines_of_pihole(text: &str) -> Option<String> {
    let settings: toml::Table = toml::from_str(text).ok()?;
    let dns = settings.get("dns")?;

    let mut lines = String::new();
    for (key, prefix) in [("hosts", ""), ("cnameRecords", ALIAS)] {
        let Some(values) = dns.get(key).and_then(toml::Value::as_array) else { continue };
        for value in values {
            let _ = writeln!(lines, "{prefix}{}", value.as_str()?);
        }
    }
    Some(lines)
}

/// An address without its scope, as in `fe80::1%lo0`.
fn address(word: &str) -> Option<IpAddr> {
    word.split('%').next()?.parse().ok()
}

/// Whether an address means the same machine for every reader. The system's own lines and blocked names have other addresses.
fn is_shared(address: IpAddr) -> bool {
    let is_special = match address {
        IpAddr::V4(address) => address.is_broadcast(),
        IpAddr::V6(address) => address.segments()[0] >= 0xfe00,
    };
    !(is_special || address.is_loopback() || address.is_unspecified())
}

struct HostList<'a> {
    page: &'a Name,
    zone: String,
    left_out: Vec<String>,
}

impl HostList<'_> {
    fn read(&mut self, line: &str) -> Result<(), String> {
        if let Some(names) = line.strip_prefix(ALIAS) {
            return self.read_aliases(names);
        }

        let words: Vec<&str> = line.split_whitespace().collect();
        let [first, names @ ..] = &words[..] else { return Ok(()) };
        let Some(address) = address(first).filter(|_| !names.is_empty()) else {
            return Err("expected an IP address and its names, such as `192.168.1.20 nas`".into());
        };

        if is_shared(address) {
            let rtype = if address.is_ipv4() { "A" } else { "AAAA" };
            self.add(names, &format!("{rtype} {address}"))?;
        }
        Ok(())
    }

    /// Reads `ALIAS[,ALIAS…],TARGET[,TTL]`.
    fn read_aliases(&mut self, list: &str) -> Result<(), String> {
        let mut names: Vec<&str> = list.split(',').map(str::trim).collect();
        let ttl = names.pop_if(|last| last.parse::<u32>().is_ok()).unwrap_or_default();
        let Some(target) = names.pop().filter(|_| !names.is_empty()) else {
            return Err("expected an alias and its target, such as `cname=films,nas`".into());
        };

        let target = match self.owner(target)? {
            Some(owner) => owner.at(self.page).map_err(typed::explain)?,
            None => typed::target(target, self.page)?,
        };
        self.add(&names, &format!("{ttl} CNAME {target}"))
    }

    fn add(&mut self, names: &[&str], record: &str) -> Result<(), String> {
        let mut owners = Vec::new();
        for name in names {
            match self.owner(name)? {
                Some(owner) if owners.contains(&owner) => {}
                Some(owner) => owners.push(owner),
                None => self.left_out.push((*name).to_owned()),
            }
        }

        for owner in owners {
            let _ = writeln!(self.zone, "{owner} {record}");
        }
        Ok(())
    }

    /// `None` for a public name outside of the page.
    fn owner(&self, text: &str) -> Result<Option<Owner>, String> {
        let name = Name::parse(&typed::host_text(text, text.starts_with("*."))?)
            .map_err(typed::explain)?;
        if let Ok(owner) = name.relative_to(self.page) {
            return Ok(Some(owner));
        }

        for ending in LOCAL_ENDINGS {
            if let Ok(owner) = Name::parse(ending).and_then(|ending| name.relative_to(&ending))
                && !owner.is_apex()
            {
                return Ok(Some(owner));
            }
        }

        let is_public = name.labels().skip(1).last().is_some_and(icann::is_delegated);
        Ok(name.relative_to(&Name::root()).ok().filter(|_| !is_public))
    }
}
