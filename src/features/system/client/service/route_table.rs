//! Reads and writes the machine's routes: files in /etc/resolver on macOS (resolver(5)), and NRPT rules on Windows.

use std::{io, net::SocketAddr};

use super::routes::{RULE_PREFIX, Rule, Table, suffix_of};
use crate::{
    client::{ClientError, Result},
    features::system::client::files::{Root, Thing},
    os::{nrpt, permissions, platform::Platform},
};

const RESOLVERS: &str = "/etc/resolver";

/// The first line of the files that djdns may change and remove.
const MARK: &str = "# Written by djdns. `djdns system disable` removes this file.";

/// Without this line, configd lets a route have A or AAAA queries only while the Mac has a default route of that family.
const FLAGS: &str = "flags a aaaa";

/// The name of the place that holds the routes, for messages.
pub(crate) fn name(platform: Platform) -> &'static str {
    if platform == Platform::Windows { "NRPT rules" } else { RESOLVERS }
}

/// Whether the directory or registry key for the rules exists.
pub(crate) fn exists(platform: Platform, root: &Root) -> bool {
    if platform == Platform::Windows { nrpt::exists() } else { root.has(RESOLVERS) }
}

/// Removes the directory or registry key, if it is empty.
pub(crate) fn remove_if_empty(platform: Platform, root: &Root) -> Result<()> {
    match platform {
        Platform::Windows => nrpt::remove_if_empty().map_err(registry_error),
        _ => root.remove_empty(RESOLVERS),
    }
}

pub(crate) fn read(platform: Platform, root: &Root) -> Result<Table> {
    if platform == Platform::Windows {
        return nrpt::rules().map(of_nrpt).map_err(registry_error);
    }
    let mut table = Table::default();
    for name in root.names(RESOLVERS) {
        let thing = root.read(&format!("{RESOLVERS}/{name}"));
        let lines = thing.map_or(Vec::new(), |thing| thing.lines());
        if lines.first().is_some_and(|line| line == MARK) {
            let namespaces = vec![name.clone()];
            let is_outdated = lines.last().is_none_or(|line| line != FLAGS);
            table.own.push(Rule { name, server: server(&lines), namespaces, is_outdated });
        } else {
            // A `domain` line overrides the name of its file, but djdns must not replace that file either.
            let domains = lines.iter().filter_map(|line| domain(line));
            table.foreign.extend(domains.chain([name.as_str()]).map(suffix_of));
        }
    }
    Ok(table)
}

/// Makes the rules of djdns equal to `wanted`.
pub(crate) fn write(platform: Platform, root: &Root, table: &Table, wanted: &[Rule]) -> Result<()> {
    let (stale, missing) = table.changes(wanted);
    let missing = missing.into_iter().filter_map(|rule| Some((rule, rule.server?)));
    if platform == Platform::Windows {
        stale.into_iter().try_for_each(nrpt::remove).map_err(registry_error)?;
        for (Rule { name, namespaces, .. }, server) in missing {
            let key = name.clone();
            let namespaces = namespaces.clone();
            let rule = nrpt::Rule { key, namespaces, servers: server.ip().to_string() };
            nrpt::write(&rule).map_err(registry_error)?;
        }
        return Ok(());
    }
    for name in stale {
        root.put(&format!("{RESOLVERS}/{name}"), &Thing::Absent)?;
    }
    for (rule, server) in missing {
        let dir = root.at(RESOLVERS);
        permissions::create_public_dirs(&dir)
            .map_err(|error| ClientError::from_file_error("created", &dir, &error))?;
        root.put(&format!("{RESOLVERS}/{}", rule.name), &Thing::text(text(server)))?;
    }
    Ok(())
}

fn text(server: SocketAddr) -> String {
    format!("{MARK}\nnameserver {}\nport {}\n{FLAGS}\n", server.ip(), server.port())
}

/// The server in a file, if the file is as [`text`] writes it. Up to version 0.8, it had no flags.
fn server(lines: &[String]) -> Option<SocketAddr> {
    let ([_, ip, port] | [_, ip, port, _]) = lines else { return None };
    let ip = ip.strip_prefix("nameserver ")?;
    let port = port.strip_prefix("port ")?;
    Some(SocketAddr::new(ip.parse().ok()?, port.parse().ok()?))
}

/// The name in a line such as `domain corp`.
fn domain(line: &str) -> Option<&str> {
    let mut words = line.split_whitespace();
    words.next().filter(|word| *word == "domain").and(words.next())
}

fn of_nrpt(rules: Vec<nrpt::Rule>) -> Table {
    let mut table = Table::default();
    for nrpt::Rule { key, namespaces, servers } in rules {
        if key.strip_prefix(RULE_PREFIX).is_some_and(|number| number.parse::<u32>().is_ok()) {
            let server = servers.parse().ok().map(|ip| SocketAddr::new(ip, 53));
            table.own.push(Rule { name: key, server, namespaces, is_outdated: false });
        } else {
            table.foreign.extend(namespaces.iter().map(|name| suffix_of(name)));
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
        let rule = |key: &str, name: &str| nrpt::Rule {
            key: key.to_owned(),
            namespaces: vec![name.to_owned()],
            servers: "127.0.0.1".to_owned(),
        };
        let rules =
            vec![rule("djdns-route-1", ".ct"), rule("{5A}", ".Corp"), rule("djdns-route-x", ".x")];
        let table = of_nrpt(rules);
        assert_eq!(table.suffixes(), ["ct"]);
        assert_eq!(table.own[0].server, "127.0.0.1:53".parse().ok());
        assert_eq!(table.foreign, ["corp", "x"]);
    }
}
