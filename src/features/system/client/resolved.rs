//! Plans the change for systemd-resolved: a drop-in or delegate file, and negative trust anchors.
//!
//! Formats: resolved.conf(5), systemd.dns-delegate(5), dnssec-trust-anchors.d(5). Tested with running
//! versions 257 and 262.
//!
//! Before version 258, `--split` works fully only with the link `djdns0`. Without that link, other names go to djdns too, so a machine
//! with `DNSOverTLS=yes` is refused.

use std::net::SocketAddr;

use djdns_base::util::message::{message, step};
use djdns_client::{ClientError, Result};

use super::{
    detect::ResolverSetup,
    plan::{DesiredSetup, GENERATED_FILE_HEADER, SetupPlan},
};

const DROP_IN_DIR: &str = "/etc/systemd/resolved.conf.d";
const DELEGATE_FILE: &str = "/etc/systemd/dns-delegate.d/djdns.dns-delegate";
const NEGATIVE_ANCHORS_FILE: &str = "/etc/dnssec-trust-anchors.d/djdns.negative";

/// The first version of systemd with delegate files.
const DELEGATES_VERSION_MIN: u32 = 258;

/// The suffix under which all names of pages resolve, too.
const COMMON_PAGE_SUFFIX: &str = "djdns.alt";

/// Firefox turns off its default secure DNS if the machine denies this name, which djdns does.
pub(crate) const BROWSER_CANARY: &str = "use-application-dns.net";

/// The built-in negative trust anchors of systemd-resolved.
///
/// They apply only if none is configured (dnssec-trust-anchors.d(5)), so the file of djdns repeats
/// them. The list has those of all versions up to 262 (`dns_trust_anchor_add_builtin_negative` of its
/// source).
const BUILT_IN_NEGATIVE_ANCHORS: [&str; 33] = [
    "alt",
    "home.arpa",
    "10.in-addr.arpa",
    "16.172.in-addr.arpa",
    "17.172.in-addr.arpa",
    "18.172.in-addr.arpa",
    "19.172.in-addr.arpa",
    "20.172.in-addr.arpa",
    "21.172.in-addr.arpa",
    "22.172.in-addr.arpa",
    "23.172.in-addr.arpa",
    "24.172.in-addr.arpa",
    "25.172.in-addr.arpa",
    "26.172.in-addr.arpa",
    "27.172.in-addr.arpa",
    "28.172.in-addr.arpa",
    "29.172.in-addr.arpa",
    "30.172.in-addr.arpa",
    "31.172.in-addr.arpa",
    "170.0.0.192.in-addr.arpa",
    "171.0.0.192.in-addr.arpa",
    "168.192.in-addr.arpa",
    "d.f.ip6.arpa",
    "ipv4only.arpa",
    "resolver.arpa",
    "corp",
    "home",
    "internal",
    "intranet",
    "lan",
    "local",
    "private",
    "test",
];

pub(crate) fn plan_changes(found: &ResolverSetup, desired: &DesiredSetup) -> Result<SetupPlan> {
    let mut plan = SetupPlan::default();
    if desired.split {
        plan_split_dns(found, desired, &mut plan)?;
    } else {
        plan_all_names(found, desired, &mut plan);
    }
    if !desired.domains.is_empty() {
        plan.add_file(NEGATIVE_ANCHORS_FILE, format_negative_anchors(found, desired));
    }
    if found.uplink {
        plan.add_note(
            message!("resolv.conf lists the network's nameservers, so programs query them when djdns fails")
                .step(step!(
                    "To send all queries through systemd-resolved, run "
                    ["sudo ln -sf ../run/systemd/resolve/stub-resolv.conf /etc/resolv.conf"]
                )),
        );
    }
    plan.add_command("systemctl restart systemd-resolved");
    Ok(plan)
}

/// Sends all names to djdns.
///
/// An empty `DNS=` removes the servers of earlier files; djdns reads those itself. With `~.` the
/// servers of a network link get only queries for the link's own domains, as of a VPN. A VPN for all
/// traffic has `~.` as well, and then both are asked. So the domains of pages are listed, too: only the
/// longest match is asked (systemd-resolved.service(8), "Protocols and Routing"). `DNSOverTLS=no`,
/// because djdns answers without TLS on localhost.
fn plan_all_names(found: &ResolverSetup, desired: &DesiredSetup, plan: &mut SetupPlan) {
    let dnssec = if desired.domains.is_empty() { "DNSSEC=no\n" } else { "" };
    plan.add_file(
        &format!("{DROP_IN_DIR}/{}", found.resolved_part),
        format!(
            "{GENERATED_FILE_HEADER}[Resolve]\nDNS=\nDNS={}\nDomains=~. {}\nDNSOverTLS=no\n{dnssec}",
            format_servers(desired),
            format_route_domains(desired)
        ),
    );
    if desired.domains.is_empty() {
        plan.add_note(
            message!("systemd-resolved does not validate DNSSEC now, because the domains of your pages are unknown")
                .step(step!("To keep validation, name them with " {"--domain"})),
        );
    }
    if found.encrypted {
        plan.add_note(
            message!(
                "systemd-resolved used DNS over TLS, but djdns queries the same servers without TLS"
            )
            .step("To keep TLS, list them as tls://… in `upstreams` of the configuration"),
        );
    }
}

/// Sends only names of pages to djdns.
///
/// Before version 258 the servers of all files are one list, so that those of earlier files would be asked as well.
fn plan_split_dns(
    found: &ResolverSetup,
    desired: &DesiredSetup,
    plan: &mut SetupPlan,
) -> Result<()> {
    let servers = format_servers(desired);
    let routes = format!("{} ~{BROWSER_CANARY}", format_route_domains(desired));

    if supports_delegates(found) {
        plan.add_file(
            DELEGATE_FILE,
            format!("{GENERATED_FILE_HEADER}[Delegate]\nDNS={servers}\nDomains={routes}\n"),
        );
    } else if found.strict {
        return Err(ClientError::refused(
            message!("systemd-resolved requires TLS (`DNSOverTLS=yes`), but djdns does not use TLS at this address")
                .step(step!("Leave out " {"--split"} ", or use `DNSOverTLS=opportunistic`"))
                .cause(format!("systemd {DELEGATES_VERSION_MIN} and later can do both"))
                .joined(". "),
        ));
    } else {
        let path = format!("{DROP_IN_DIR}/{}", found.resolved_part);
        plan.add_file(
            &path,
            format!("{GENERATED_FILE_HEADER}[Resolve]\nDNS=\nDNS={servers}\nDomains={routes}\n"),
        );
        plan.add_note(
            message!(
                "systemd before {DELEGATES_VERSION_MIN} sends other names to djdns, too, and not only to the network's nameservers"
            )
            .cause("Page names go only to djdns"),
        );
    }
    Ok(())
}

/// Whether systemd-resolved can send only some domains to a server of its own.
pub(crate) fn supports_delegates(found: &ResolverSetup) -> bool {
    found.systemd.is_some_and(|version| version >= DELEGATES_VERSION_MIN)
}

fn format_servers(desired: &DesiredSetup) -> String {
    desired.addresses.iter().map(format_server).collect::<Vec<_>>().join(" ")
}

/// The domains of pages, and then [`COMMON_PAGE_SUFFIX`], which may be among them.
fn routed_domains(desired: &DesiredSetup) -> Vec<&str> {
    let domains = desired.domains.iter().map(String::as_str);
    domains.filter(|domain| *domain != COMMON_PAGE_SUFFIX).chain([COMMON_PAGE_SUFFIX]).collect()
}

/// The search domains, and then the domains that are only routed, which have a `~`.
pub(crate) fn search_and_route_domains(desired: &DesiredSetup) -> Vec<String> {
    let mut routes = desired.search.clone();
    for domain in routed_domains(desired) {
        if !desired.search.iter().any(|searched| searched == domain) {
            routes.push(format!("~{domain}"));
        }
    }
    routes
}

fn format_route_domains(desired: &DesiredSetup) -> String {
    search_and_route_domains(desired).join(" ")
}

/// Writes an address as `127.0.0.1` for port 53, or as `127.0.0.1:5300`.
fn format_server(address: &SocketAddr) -> String {
    if address.port() == 53 { address.ip().to_string() } else { address.to_string() }
}

fn format_negative_anchors(found: &ResolverSetup, desired: &DesiredSetup) -> String {
    let mut text = format!(
        "; Written by `djdns system enable`: names of pages are signed, but not by DNSSEC.\n{}\n",
        routed_domains(desired).join("\n")
    );
    if !found.other_negative_anchors {
        text += "; What is taken for unsigned as long as there is no such file:\n";
        text += &BUILT_IN_NEGATIVE_ANCHORS.map(|domain| format!("{domain}\n")).concat();
    }
    text
}
