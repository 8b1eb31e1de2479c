//! Finds another DNS server on this machine, such as a Pi-hole, and checks that it answers page names.
//!
//! djdns never edits that server's settings. It only reports the lines that are missing.
//!
//! The server is looked for at 127.0.0.1 and at the address of the default route. The check asks it for each domain, and for one name
//! in a few domains. It also reports a forwarded domain that has no page any more, because the two servers would pass its queries back
//! and forth. If the machine itself asks djdns, forwarding is optional, and is checked only once the user has added some of the lines.
//!
//! AdGuard Home refuses a top-level name with `_`, or with `-` at an end. Its line leaves such a domain out.

use std::{
    io::ErrorKind,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    path::Path,
};

use djdns_api::features::system::other_server::{
    ForwarderSettings, OtherServerProblem, ServerProgram,
};
use djdns_base::util::sort::CompactSort;
use djdns_gateway::daemon::https::settings::{HttpsSettings, SETTINGS_FILE};
use djdns_os::{clock, interfaces, port_owner, systemd};

use super::{
    files::FilesystemRoot,
    probe::{self, NOERROR, RunningDaemon, daemon_dns_addresses},
    service::{check, is_routable, is_same_path},
};
use crate::{
    daemon::{COMMON_SUFFIX, is_valid_suffix, loopback_dns_address},
    limits::ADGUARD_QUERY_INTERVAL,
};

const DNSMASQ_CONFIG: &str = "/etc/dnsmasq.conf";
const DNSMASQ_DROP_IN: &str = "/etc/dnsmasq.d/djdns.conf";
const UNBOUND_CONFIG: &str = "/etc/unbound/unbound.conf";
/// `djdns.conf` in this directory belongs to the changes that `disable` undoes.
const UNBOUND_DROP_IN: &str = "/etc/unbound/unbound.conf.d/djdns-pages.conf";
const ADGUARD_SETTINGS: &str = "/opt/AdGuardHome/AdGuardHome.yaml";

/// AdGuard Home answers this name itself, without an error. It drops the query for its version.
const ADGUARD_HEALTH_CHECK: &str = "healthcheck.adguardhome.test";

/// The daemon, as the other server needs it.
pub(crate) struct ForwardingTarget<'a> {
    pub data_dir: &'a Path,
    /// Its loopback address.
    pub address: SocketAddr,
    /// All its addresses for DNS.
    listeners: Vec<SocketAddr>,
    /// The domains that it answers without an upstream.
    pub domains: Vec<String>,
}

impl<'a> ForwardingTarget<'a> {
    /// `allowed` has the public domains that the administrator has given to pages.
    pub(crate) fn new(
        data_dir: &'a Path,
        address: SocketAddr,
        suffixes: &[String],
        allowed: &[String],
    ) -> ForwardingTarget<'a> {
        // The other server mostly has the reverse names of the household's own devices.
        let is_reverse =
            |domain: &str| domain.ends_with(".in-addr.arpa") || domain.ends_with(".ip6.arpa");
        let mut domains = suffixes.to_vec();
        domains.retain(|domain| {
            is_valid_suffix(domain) && is_routable(domain, allowed) && !is_reverse(domain)
        });
        domains.retain(|domain| domain != COMMON_SUFFIX);
        domains.sort_compact();
        domains.dedup();

        ForwardingTarget { data_dir, address, listeners: daemon_dns_addresses(data_dir), domains }
    }
}

/// A DNS server on port 53 of this machine that is not djdns.
pub(crate) struct OtherServer {
    pub address: SocketAddr,
    pub program: ServerProgram,
}

impl OtherServer {
    /// The server that has displaced djdns from port 53, or else a known server on the machine's LAN address.
    ///
    /// Other addresses do not count. libvirt and container engines have servers there, which serve no household.
    pub(crate) fn find(
        root: &FilesystemRoot,
        target: &ForwardingTarget<'_>,
    ) -> Option<OtherServer> {
        let is_displaced = target.address.port() != 53;
        let localhost = is_displaced.then_some(Ipv4Addr::LOCALHOST);

        for ip in localhost.into_iter().chain(lan_address()) {
            let address = SocketAddr::from((ip, 53));
            if target.listeners.contains(&address) {
                continue;
            }

            let Some(program) = detect_program_at(root, address) else { continue };
            if is_displaced || !matches!(program, ServerProgram::Unknown { .. }) {
                return Some(OtherServer { address, program });
            }
        }
        None
    }

    /// Whether the user has begun to forward names to djdns. This sends no page name to the server's upstreams.
    pub(crate) fn has_forwarding_set_up(
        &self,
        root: &FilesystemRoot,
        target: &ForwardingTarget<'_>,
    ) -> bool {
        !domains_in_settings_file(root, &self.forwarder_settings(root, target)).is_empty()
            || probe::forwards_to_djdns(&self.address.ip().to_string())
    }

    /// Whether the program has its settings in the usual place, and so runs in no container.
    pub(crate) fn has_local_settings(&self, root: &FilesystemRoot) -> bool {
        settings_file(root, &self.program).is_some()
    }

    /// What is wrong with the way from this server to djdns.
    pub(crate) fn diagnose_forwarding(
        &self,
        root: &FilesystemRoot,
        target: &ForwardingTarget<'_>,
    ) -> Option<OtherServerProblem> {
        let forwarding = Box::new(self.forwarder_settings(root, target));

        let names = self.find_unresolved_names(target);
        if !names.is_empty() {
            return Some(OtherServerProblem::NotForwarded { names, forwarding });
        }

        // The user may have added reverse zones, or names below a page.
        let is_answered = |domain: &String| {
            let covers = |page: &String| format!(".{domain}").ends_with(&format!(".{page}"));
            domain.ends_with(".arpa") || forwarding.domains.iter().any(covers)
        };
        let mut domains = domains_in_settings_file(root, &forwarding);
        domains.retain(|domain| !is_answered(domain));
        if !domains.is_empty() {
            return Some(OtherServerProblem::Outdated { domains, forwarding });
        }

        // https was set up before the forwarding, or by version 0.7.
        let https = HttpsSettings::load(&root.real_path(SETTINGS_FILE)).ok()??;
        let shares_gateway = !https.keeps_addresses
            && is_same_path(&https.data_dir, target.data_dir)
            && self.appears_as_local_client(root, target)
            && self.has_forwarding_set_up(root, target);
        let program = forwarding.program;
        shares_gateway
            .then(|| OtherServerProblem::SharesGateway { program, labels: https.labels() })
    }

    /// Whether this server answers other machines, and asks djdns from a loopback address as this machine's programs do.
    fn appears_as_local_client(
        &self,
        root: &FilesystemRoot,
        target: &ForwardingTarget<'_>,
    ) -> bool {
        self.forwarder_settings(root, target).to.ip().is_loopback()
            && lan_address().is_some_and(|ip| {
                !target.listeners.contains(&SocketAddr::from((ip, 53)))
                    && is_port_53_bound(ip.into())
            })
    }

    /// The lines for djdns that are still in this server's settings.
    pub(crate) fn find_leftover_settings(
        &self,
        root: &FilesystemRoot,
        target: &ForwardingTarget<'_>,
    ) -> Option<OtherServerProblem> {
        let forwarding = self.forwarder_settings(root, target);
        if domains_in_settings_file(root, &forwarding).is_empty() {
            return None;
        }
        Some(OtherServerProblem::Leftover { program: forwarding.program, file: forwarding.file? })
    }

    /// The domains that djdns knows and this server does not. If there is none, a host whose address this server drops.
    fn find_unresolved_names(&self, target: &ForwardingTarget<'_>) -> Vec<String> {
        let mut domains = target.domains.clone();
        domains.retain(|domain| self.program.can_forward(domain));

        let mut missed = Vec::new();
        for domain in &domains {
            if !matches!(probe::query_soa_rcode(target.address, domain), Ok(NOERROR)) {
                continue;
            }
            match self.query_within_rate_limit(|| probe::query_soa_rcode(self.address, domain).ok())
            {
                Some(NOERROR) => {}
                Some(_) => missed.push(domain.clone()),
                // Each further domain could take as long.
                None => return [missed, vec![domain.clone()]].concat(),
            }
        }

        if missed.is_empty() {
            let finds = |name: &str| {
                let ask = || probe::returns_a_record(self.address, name).then_some(());
                self.query_within_rate_limit(ask).is_some()
            };
            missed.extend(check::find_unresolved_name_with(
                target.data_dir,
                target.address,
                &domains,
                &[],
                &finds,
            ));
        }
        missed
    }

    /// Sends one of many queries. AdGuard Home drops the queries above its rate limit, also those of its own machine.
    fn query_within_rate_limit<T>(&self, ask: impl Fn() -> Option<T>) -> Option<T> {
        if self.program != ServerProgram::AdGuardHome {
            return ask();
        }
        clock::pause(ADGUARD_QUERY_INTERVAL);

        // Other programs share the limit, and it may be lower. It has passed when a dropped query times out.
        ask().or_else(ask)
    }

    fn forwarder_settings(
        &self,
        root: &FilesystemRoot,
        target: &ForwardingTarget<'_>,
    ) -> ForwarderSettings {
        let file = settings_file(root, &self.program);

        // A server without local settings probably runs in a container, which has a loopback of its own.
        let reachable = |address: &SocketAddr| match address.ip() {
            ip if ip.is_loopback() => None,
            ip if ip.is_unspecified() => Some(SocketAddr::from((lan_address()?, address.port()))),
            _ => Some(*address),
        };
        let outside = target.listeners.iter().filter(|_| file.is_none()).find_map(reachable);

        let mut domains = target.domains.clone();
        domains.push(COMMON_SUFFIX.to_owned());
        ForwarderSettings {
            program: self.program.clone(),
            file: file.map(str::to_owned),
            to: outside.unwrap_or(target.address),
            domains,
        }
    }
}

/// The problem of a daemon without the service, if another server has its port 53. `served` has the daemon's domains.
pub(crate) fn port_53_taken_problem(
    root: &FilesystemRoot,
    daemon: &RunningDaemon,
    served: &[String],
) -> Option<OtherServerProblem> {
    let dns = &daemon.greeting.dns;
    if dns.iter().any(|address| address.port() == 53) {
        return None;
    }

    let address = *dns.iter().find(|address| address.ip().is_loopback())?;
    let target = ForwardingTarget::new(&daemon.data_dir, address, served, &[]);
    let server =
        OtherServer::find(root, &target).filter(|server| server.address.ip().is_loopback())?;
    server.diagnose_forwarding(root, &target)
}

/// Whether another server gives the household the answers that the daemon means for this machine's programs.
///
/// With `is_behind` the machine depends on that server, so the user is about to let it forward.
pub(crate) fn leaks_local_answers(root: &FilesystemRoot, data_dir: &Path, is_behind: bool) -> bool {
    let Some(address) = loopback_dns_address(&daemon_dns_addresses(data_dir)) else { return false };
    let target = ForwardingTarget::new(data_dir, address, &[], &[]);

    OtherServer::find(root, &target).is_some_and(|server| {
        server.appears_as_local_client(root, &target)
            && (is_behind || server.has_forwarding_set_up(root, &target))
    })
}

/// Whether a socket receives the queries to port 53 of an address, also if it ignores them. This needs no privileges.
pub(crate) fn is_port_53_bound(ip: IpAddr) -> bool {
    let response = probe::query_a_rcode(SocketAddr::new(ip, 53), "localhost");
    !response.is_err_and(|error| error.kind() == ErrorKind::ConnectionRefused)
}

fn lan_address() -> Option<Ipv4Addr> {
    let [ipv4, _] = interfaces::default_routes();
    ipv4?.source
}

/// The program that has an address. A server that ignores a query is not dead.
fn detect_program_at(root: &FilesystemRoot, address: SocketAddr) -> Option<ServerProgram> {
    let process = port_owner::of("udp", address).map(|holder| holder.name);
    let by_process = identify_program(root, process.clone(), "");
    if !matches!(by_process, ServerProgram::Unknown { .. }) {
        return Some(by_process);
    }

    match probe::query_server_version(address) {
        Ok(version) => Some(identify_program(root, process, &version)),
        Err(error) if error.kind() == ErrorKind::ConnectionRefused => process.and(Some(by_process)),
        // This query comes last, because other servers may forward it to an AdGuard Home elsewhere.
        Err(_) => match probe::query_a_rcode(address, ADGUARD_HEALTH_CHECK) {
            Ok(NOERROR) => Some(ServerProgram::AdGuardHome),
            _ => Some(by_process),
        },
    }
}

/// Recognises a program by its process, or by the version that it reports. Pi-hole contains dnsmasq, and reports both names.
fn identify_program(
    root: &FilesystemRoot,
    process: Option<String>,
    version: &str,
) -> ServerProgram {
    let names = format!("{} {version}", process.as_deref().unwrap_or_default()).to_lowercase();

    if names.contains("pihole") || names.contains("pi-hole") {
        ServerProgram::PiHole { is_version_6: root.exists("/etc/pihole/pihole.toml") }
    } else if names.contains("dnsmasq") {
        ServerProgram::Dnsmasq
    } else if names.contains("unbound") {
        ServerProgram::Unbound
    } else if names.contains("adguardhome") {
        ServerProgram::AdGuardHome
    } else {
        ServerProgram::Unknown { process }
    }
}

/// The file that the program reads, and that suits the lines for djdns.
fn settings_file(root: &FilesystemRoot, program: &ServerProgram) -> Option<&'static str> {
    let has_setting = |file: &str, words: &str| {
        root.read_text(file)
            .lines()
            .any(|line| !line.trim().starts_with('#') && line.contains(words))
    };

    // The files of an installed but stopped program say nothing about a server in a container.
    let unit = match program {
        ServerProgram::PiHole { .. } => "pihole-FTL.service",
        ServerProgram::Dnsmasq => "dnsmasq.service",
        ServerProgram::Unbound => "unbound.service",
        ServerProgram::AdGuardHome => "AdGuardHome.service",
        ServerProgram::Unknown { .. } => return None,
    };
    if systemd::is_running() && !systemd::is_active(unit) {
        return None;
    }

    match program {
        ServerProgram::PiHole { .. } => root.exists("/etc/pihole").then_some(DNSMASQ_DROP_IN),
        // Debian names the directory on the command line.
        ServerProgram::Dnsmasq
            if has_setting("/etc/default/dnsmasq", "CONFIG_DIR=/etc/dnsmasq.d")
                || has_setting(DNSMASQ_CONFIG, "conf-dir=/etc/dnsmasq.d") =>
        {
            Some(DNSMASQ_DROP_IN)
        }
        ServerProgram::Dnsmasq => root.exists(DNSMASQ_CONFIG).then_some(DNSMASQ_CONFIG),
        ServerProgram::Unbound if has_setting(UNBOUND_CONFIG, "unbound.conf.d/") => {
            Some(UNBOUND_DROP_IN)
        }
        ServerProgram::Unbound => root.exists(UNBOUND_CONFIG).then_some(UNBOUND_CONFIG),
        ServerProgram::AdGuardHome => root.exists("/opt/AdGuardHome").then_some(ADGUARD_SETTINGS),
        ServerProgram::Unknown { .. } => None,
    }
}

/// The domains that the file for djdns forwards to it now.
fn domains_in_settings_file(root: &FilesystemRoot, forwarding: &ForwarderSettings) -> Vec<String> {
    let text = forwarding.file.as_ref().map_or(String::new(), |file| root.read_text(file));
    parse_forwarded_domains(&text, forwarding.to)
}

/// The domains that settings of dnsmasq, Unbound or AdGuard Home forward to an address, in the form that djdns prints.
fn parse_forwarded_domains(settings: &str, to: SocketAddr) -> Vec<String> {
    let of_dnsmasq = format!("/{}#{}", to.ip(), to.port());
    let of_unbound = format!("forward-addr: {}@{}", to.ip(), to.port());
    let of_adguard = format!("/]{to}");

    let mut domains = Vec::new();
    let mut zone = "";
    for line in settings.lines().map(str::trim) {
        if let Some(rule) = line.strip_prefix("server=/") {
            domains.extend(rule.strip_suffix(of_dnsmasq.as_str()).unwrap_or_default().split('/'));
        } else if let Some(name) = line.strip_prefix("name:") {
            zone = name.trim_matches([' ', '"', '.']);
        } else if line == of_unbound {
            domains.push(zone);
        } else if let Some(rule) = line.trim_matches(['-', ' ', '\'', '"']).strip_prefix("[/") {
            domains.extend(rule.strip_suffix(of_adguard.as_str()).unwrap_or_default().split('/'));
        }
    }
    domains.into_iter().filter(|domain| is_valid_suffix(domain)).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_domains_that_go_to_djdns_are_listed() {
        let settings = "server=/a/b/127.0.0.1#5300\n#server=/off/127.0.0.1#5300\nserver=/lan/192.0.2.1\n\
                        forward-zone:\n name: \".\"\n forward-addr: 192.0.2.1\n\
                        forward-zone:\n name: \"c.\"\n forward-addr: 127.0.0.1@5300\n\
                        upstream_dns:\n  - '[/d/e/]127.0.0.1:5300'\n  - '[/lan/]192.0.2.1'\n";
        let domains = parse_forwarded_domains(settings, "127.0.0.1:5300".parse().unwrap());
        assert_eq!(domains, ["a", "b", "c", "d", "e"]);
    }

    #[test]
    fn a_program_is_known_by_process_or_version() {
        let dir = tempfile::tempdir().unwrap();
        let root = FilesystemRoot::new(dir.path());
        let name = |process: Option<&str>, version: &str| {
            identify_program(&root, process.map(str::to_owned), version).to_string()
        };

        assert_eq!(name(Some("pihole-FTL"), ""), "Pi-hole");
        assert_eq!(name(Some("docker-proxy"), "dnsmasq-pi-hole-v2.92"), "Pi-hole");
        assert_eq!(name(None, "dnsmasq-2.90"), "dnsmasq");
        assert_eq!(name(Some("unbound"), ""), "Unbound");
        assert_eq!(name(Some("AdGuardHome"), ""), "AdGuard Home");
        assert_eq!(name(Some("named"), "9.18"), "named");
    }
}
