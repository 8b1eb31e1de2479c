//! Reads and writes the machine's routes: files in /etc/resolver on macOS (resolver(5)), and NRPT rules on Windows.

use std::{io, net::SocketAddr};

use djdns_client::{ClientError, Result};
use djdns_os::{nrpt, permissions, platform::Platform};

use super::routes::{DnsRouteRule, DnsRouteTable, RULE_PREFIX, namespace_to_suffix};
use crate::client::files::{FilesystemRoot, PathEntry};

const RESOLVER_DIR: &str = "/etc/resolver";

/// The first line of the files that djdns may change and remove.
const GENERATED_FILE_MARKER: &str = "# Written by djdns. `djdns system disable` removes this file.";

/// Without this line, configd lets a route have A or AAAA queries only while the Mac has a default route of that family.
const FLAGS_LINE: &str = "flags a aaaa";

/// The name of the place that holds the routes, for messages.
pub(crate) fn location_name(platform: Platform) -> &'static str {
    if platform == Platform::Windows { "NRPT rules" } else { RESOLVER_DIR }
}

/// Whether the directory or registry key for the rules exists.
pub(crate) fn exists(platform: Platform, root: &FilesystemRoot) -> bool {
    if platform == Platform::Windows { nrpt::exists() } else { root.exists(RESOLVER_DIR) }
}

/// Removes the directory or registry key, if it is empty.
pub(crate) fn remove_if_empty(platform: Platform, root: &FilesystemRoot) -> Result<()> {
    match platform {
        Platform::Windows => nrpt::remove_if_empty().map_err(registry_error),
        _ => root.remove_dir_if_empty(RESOLVER_DIR),
    }
}

pub(crate) fn read(platform: Platform, root: &FilesystemRoot) -> Result<DnsRouteTable> {
    if platform == Platform::Windows {
        return nrpt::rules().map(from_nrpt_rules).map_err(registry_error);
    }
    let mut table = DnsRouteTable::default();
    for name in root.list_dir(RESOLVER_DIR) {
        let thing = root.read(&format!("{RESOLVER_DIR}/{name}"));
        let lines = thing.map_or(Vec::new(), |thing| thing.lines());
        if lines.first().is_some_and(|line| line == GENERATED_FILE_MARKER) {
            let namespaces = vec![name.clone()];
            let is_outdated = lines.last().is_none_or(|line| line != FLAGS_LINE);
            table.own.push(DnsRouteRule {
                name,
                server: parse_resolver_server(&lines),
                namespaces,
                is_outdated,
            });
        } else {
            // A `domain` line overrides the name of its file, but djdns must not replace that file either.
            let domains = lines.iter().filter_map(|line| parse_domain_line(line));
            table.foreign.extend(domains.chain([name.as_str()]).map(namespace_to_suffix));
        }
    }
    Ok(table)
}

/// Makes the rules of djdns equal to `wanted`.
pub(crate) fn write(
    platform: Platform,
    root: &FilesystemRoot,
    table: &DnsRouteTable,
    wanted: &[DnsRouteRule],
) -> Result<()> {
    let (stale, missing) = table.diff_rules(wanted);
    let missing = missing.into_iter().filter_map(|rule| Some((rule, rule.server?)));
    if platform == Platform::Windows {
        stale.into_iter().try_for_each(nrpt::remove).map_err(registry_error)?;
        for (DnsRouteRule { name, namespaces, .. }, server) in missing {
            let key = name.clone();
            let namespaces = namespaces.clone();
            let rule = nrpt::NrptRule { key, namespaces, servers: server.ip().to_string() };
            nrpt::write(&rule).map_err(registry_error)?;
        }
        return Ok(());
    }
    for name in stale {
        root.replace_atomically(&format!("{RESOLVER_DIR}/{name}"), &PathEntry::Absent)?;
    }
    for (rule, server) in missing {
        let dir = root.real_path(RESOLVER_DIR);
        permissions::create_public_dirs(&dir)
            .map_err(|error| ClientError::from_file_error("created", &dir, &error))?;
        root.replace_atomically(
            &format!("{RESOLVER_DIR}/{}", rule.name),
            &PathEntry::from_text(format_resolver_file(server)),
        )?;
    }
    Ok(())
}

fn format_resolver_file(server: SocketAddr) -> String {
    format!(
        "{GENERATED_FILE_MARKER}\nnameserver {}\nport {}\n{FLAGS_LINE}\n",
        server.ip(),
        server.port()
    )
}

/// The server in a file, if the file is as [`format_resolver_file`] writes it. Up to version 0.8, it had no flags.
fn parse_resolver_server(lines: &[String]) -> Option<SocketAddr> {
    let ([_, ip, port] | [_, ip, port, _]) = lines else { return None };
    let ip = ip.strip_prefix("nameserver ")?;
    let port = port.strip_prefix("port ")?;
    Some(SocketAddr::new(ip.parse().ok()?, port.parse().ok()?))
}

/// The name in a line such as `domain corp`.
fn parse_domain_line(line: &str) -> Option<&str> {
    let mut words = line.split_whitespace();
    words.next().filter(|word| *word == "domain").and(words.next())
}

fn from_nrpt_rules(rules: Vec<nrpt::NrptRule>) -> DnsRouteTable {
    let mut table = DnsRouteTable::default();
    for nrpt::NrptRule { key, namespaces, servers } in rules {
        if key.strip_prefix(RULE_PREFIX).is_some_and(|number| number.parse::<u32>().is_ok()) {
            let server = servers.parse().ok().map(|ip| SocketAddr::new(ip, 53));
            table.own.push(DnsRouteRule { name: key, server, namespaces, is_outdated: false });
        } else {
            table.foreign.extend(namespaces.iter().map(|name| namespace_to_suffix(name)));
        }
    }
    table
}

fn registry_error(error: io::Error) -> ClientError {
    ClientError::refused(format!("cannot use the NRPT rules in the registry: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nrpt_rules_are_recognized_by_their_key() {
        let rule = |key: &str, name: &str| nrpt::NrptRule {
            key: key.to_owned(),
            namespaces: vec![name.to_owned()],
            servers: "127.0.0.1".to_owned(),
        };
        let rules =
            vec![rule("djdns-route-1", ".ct"), rule("{5A}", ".Corp"), rule("djdns-route-x", ".x")];
        let table = from_nrpt_rules(rules);
        assert_eq!(table.suffixes(), ["ct"]);
        assert_eq!(table.own[0].server, "127.0.0.1:53".parse().ok());
        assert_eq!(table.foreign, ["corp", "x"]);
    }
}
