//! Reads the administrator's settings for systemd-resolved: resolved.conf(5).
//!
//! The files are read directly, because `djdns system enable` overrides `DNS=`, and systemd-resolved
//! then reports only djdns.

use std::{
    collections::BTreeMap,
    fs,
    net::{IpAddr, SocketAddr},
    path::Path,
};

use super::{
    resolv_conf::Nameserver,
    system_files::{place, read},
};

/// The end of the name of the file that `djdns system enable` writes.
pub const OURS: &str = "djdns.conf";

/// Whether `djdns system enable` wrote a drop-in file with this name. Letters before its end make it sort last.
pub fn is_ours(name: &str) -> bool {
    name.strip_suffix(OURS).is_some_and(|start| start.chars().all(|c| "z~-".contains(c)))
}

/// The places of the main file. Only the first that exists counts (resolved.conf(5), "Configuration
/// directories").
const MAIN_FILE_PATHS: [&str; 4] = [
    "/etc/systemd/resolved.conf",
    "/run/systemd/resolved.conf",
    "/usr/local/lib/systemd/resolved.conf",
    "/usr/lib/systemd/resolved.conf",
];

/// The directories of drop-in files.
///
/// All files count, sorted by name across the directories. Of files with the same name only the first
/// counts.
const DROP_IN_DIRS: [&str; 4] = [
    "/etc/systemd/resolved.conf.d",
    "/run/systemd/resolved.conf.d",
    "/usr/local/lib/systemd/resolved.conf.d",
    "/usr/lib/systemd/resolved.conf.d",
];

/// The settings of systemd-resolved.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ResolvedConf {
    /// `DNS=`: servers used besides those of the interfaces.
    pub servers: Vec<Nameserver>,
    /// `FallbackDNS=`: servers used if there are no others.
    pub fallback: Vec<Nameserver>,
    /// `Domains=` has `~.`: the servers of the interfaces are not used.
    pub alone: bool,
    /// `DNSOverTLS=` is on.
    pub encrypted: bool,
    /// Servers without TLS are not asked.
    pub strict: bool,
}

/// The directories of drop-in files, for all names in them.
pub fn parts() -> impl Iterator<Item = &'static str> {
    DROP_IN_DIRS.into_iter()
}

/// Every file and directory that [`ResolvedConf::read`] reads.
pub(crate) fn places() -> impl Iterator<Item = &'static str> {
    MAIN_FILE_PATHS.into_iter().chain(DROP_IN_DIRS)
}

impl ResolvedConf {
    /// Reads all files below a root, except that of djdns.
    pub fn read(root: &Path) -> ResolvedConf {
        let main = MAIN_FILE_PATHS.iter().find_map(|path| read(root, Path::new(path)));
        let mut parts = BTreeMap::new();
        for directory in DROP_IN_DIRS.map(Path::new) {
            let entries = place(root, directory).and_then(|at| fs::read_dir(at).ok());
            for name in entries.into_iter().flatten().flatten().map(|entry| entry.file_name()) {
                let path = directory.join(&name);
                let counts = path.extension().is_some_and(|end| end == "conf")
                    && !is_ours(&name.to_string_lossy());
                if counts && !parts.contains_key(&name) {
                    parts.insert(name, read(root, &path));
                }
            }
        }
        let texts = main.into_iter().chain(parts.into_values().flatten());
        let mut conf = ResolvedConf::default();
        texts.for_each(|text| conf.merge_file_text(&text));
        conf
    }

    fn merge_file_text(&mut self, text: &str) {
        let mut section = "";
        for line in text.lines().map(str::trim) {
            if line.starts_with('[') {
                section = line;
            }
            let Some((key, value)) = line.split_once('=') else { continue };
            if section != "[Resolve]" || line.starts_with(['#', ';']) {
                continue;
            }
            match (key.trim(), value.trim()) {
                // An empty value clears earlier ones (systemd.syntax(7)).
                ("DNS", "") => self.servers.clear(),
                ("FallbackDNS", "") => self.fallback.clear(),
                ("Domains", "") => self.alone = false,
                ("DNS", list) => self.servers.extend(parse_servers(list)),
                ("FallbackDNS", list) => self.fallback.extend(parse_servers(list)),
                ("Domains", list) => {
                    self.alone |= list.split_whitespace().any(|domain| domain == "~.");
                }
                ("DNSOverTLS", value) => {
                    self.encrypted = !["", "no", "false", "off", "0"].contains(&value);
                    self.strict = self.encrypted && value != "opportunistic";
                }
                _ => {}
            }
        }
    }
}

fn parse_servers(list: &str) -> impl Iterator<Item = Nameserver> {
    list.split_whitespace().filter_map(parse_server)
}

/// Parses `192.0.2.1:5353%eth0#name`, `[2001:db8::1]:5353` or `2001:db8::1` (resolved.conf(5), `DNS=`).
fn parse_server(text: &str) -> Option<Nameserver> {
    let text = text.split('#').next().unwrap_or_default();
    let (address, scope) = match text.split_once('%') {
        Some((address, scope)) => (address, Some(scope.to_owned())),
        None => (text, None),
    };
    let alone = address.trim_matches(['[', ']']).parse::<IpAddr>();
    let at = alone.map_or_else(|_| address.parse().ok(), |ip| Some(SocketAddr::new(ip, 53)))?;
    Some(Nameserver { ip: at.ip(), port: at.port(), scope })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::system_dns::tests::machine;

    #[test]
    fn settings_are_read_except_those_of_djdns() {
        let root = machine(&[
            (
                "/etc/systemd/resolved.conf",
                "[Resolve]\n#DNS=192.0.2.9\nDNS=192.0.2.1 2001:db8::1\nFallbackDNS=192.0.2.2\n",
            ),
            ("/usr/lib/systemd/resolved.conf", "[Resolve]\nDNS=192.0.2.10\n"),
            ("/etc/systemd/resolved.conf.d/djdns.conf", "[Resolve]\nDNS=\nDNS=127.0.0.1\n"),
            (
                "/usr/lib/systemd/resolved.conf.d/50-site.conf",
                "[Resolve]\nDNS=192.0.2.3:5353#dns.example [2001:db8::2]:5353 fe80::1%eth0\n",
            ),
            ("/etc/systemd/resolved.conf.d/60-mine.conf", "[Resolve]\nDNSOverTLS=opportunistic\n"),
            ("/run/systemd/resolved.conf.d/60-mine.conf", "[Resolve]\nDomains=~.\n"),
            ("/etc/systemd/resolved.conf.d/README", "[Resolve]\nDNS=192.0.2.11\n"),
        ]);
        let conf = ResolvedConf::read(root.path());
        let said: Vec<String> = conf
            .servers
            .iter()
            .map(|server| {
                format!("{}:{}{}", server.ip, server.port, server.scope.as_deref().unwrap_or(""))
            })
            .collect();
        let expect = ["192.0.2.1:53", "2001:db8::1:53", "192.0.2.3:5353", "2001:db8::2:5353"];
        assert_eq!(said[..4], expect);
        assert_eq!(said[4], "fe80::1:53eth0");
        assert_eq!(conf.fallback.len(), 1);
        assert!(conf.encrypted && !conf.alone);
    }

    #[test]
    fn an_empty_value_clears_earlier_ones() {
        let mut conf = ResolvedConf::default();
        conf.merge_file_text("[Resolve]\nDNS=192.0.2.1\nDomains=~.\nDNSOverTLS=yes\n");
        assert!(conf.alone && conf.encrypted);
        conf.merge_file_text(
            "[Other]\nDNS=192.0.2.8\n[Resolve]\nDNS=\nDNS=192.0.2.2\nDomains=\nDNSOverTLS=no\n",
        );
        let ips: Vec<String> = conf.servers.iter().map(|server| server.ip.to_string()).collect();
        assert_eq!((ips, conf.alone, conf.encrypted), (vec!["192.0.2.2".to_owned()], false, false));
    }
}
