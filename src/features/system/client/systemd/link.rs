//! Routes the pages' domains to the daemon through a network link of its own, as a split VPN does.
//!
//! systemd-resolved then handles all other names as before, and needs no changed file and no restart. The link carries no packets.
//!
//! The link is `djdns0`. It needs the program `ip`, D-Bus, and a daemon on port 53. djdns takes all names instead if the user has set
//! `upstreams`, `[rules]`, `[overrides]`, `allow-tld`, `hosts = true`, `query-log` or `dnssec`, or if the pages have about 256 domains
//! or more. `--split` and `--all` override that until `djdns system disable`.
//!
//! If a page name does not exist, a program may try it again with a search domain appended. That query goes to the network's resolver,
//! and djdns cannot stop it.

use anyhow::Context;
use djdns_config::{resolved_conf::ResolvedConf, system_dns::RESOLVED_LINKS};
use djdns_os::interfaces::INTERFACES_DIR;

use super::commands::run_command_line;
use crate::{
    client::{
        detect::{ResolvConfManager, ResolverSetup},
        files::FilesystemRoot,
        plan::DesiredSetup,
        resolved::{BROWSER_CANARY, search_and_route_domains},
    },
    daemon::write_public,
    limits::ROUTED_SUFFIXES_MAX,
};

pub(crate) const LINK_NAME: &str = "djdns0";

/// systemd-resolved ignores a link without an address of global scope. No host chooses this address (RFC 3927 section 2.1).
const LINK_ADDRESS: &str = "169.254.0.153/32";

/// Where systemd-resolved and systemd-networkd save the settings of each link, under its index.
const STATE_DIRS: [&str; 2] = ["/run/systemd/resolve/netif", "/run/systemd/netif/links"];

/// The DNS settings of a link.
#[derive(Debug, Default, PartialEq, Eq)]
struct LinkDnsSettings {
    servers: Vec<String>,
    /// A domain that is no search domain has a `~`. The root stands for all names.
    domains: Vec<String>,
    is_default_route: bool,
}

impl LinkDnsSettings {
    fn read(root: &FilesystemRoot, dir: &str, index: &str) -> LinkDnsSettings {
        let mut settings = LinkDnsSettings::default();
        for line in root.read_text(&format!("{dir}/{index}")).lines() {
            let Some((key, values)) = line.split_once('=') else { continue };
            for value in values.trim_matches('"').split_whitespace() {
                match key {
                    "SERVERS" | "DNS" => {
                        settings.servers.extend(value.split('#').next().map(str::to_owned));
                    }
                    "DOMAINS" | "ROUTE_DOMAINS" => settings.domains.push(value.to_owned()),
                    "DEFAULT_ROUTE" => settings.is_default_route = value == "yes",
                    _ => {}
                }
            }
        }
        settings
    }
}

/// Whether programs ask systemd-resolved, and the commands for a link work. `resolvectl` needs D-Bus.
///
/// If a VPN's file hides the manager, a running systemd-resolved counts as the manager.
pub(crate) fn is_supported(root: &FilesystemRoot, found: &ResolverSetup, is_hidden: bool) -> bool {
    let runs = || run_command_line("systemctl is-active systemd-resolved").is_ok();
    (found.manager == ResolvConfManager::Resolved
        || is_hidden && found.manager == ResolvConfManager::Plain && runs())
        && !found.uplink
        && !(found.encrypted && has_only_fallback_dns(root))
        && run_command_line("ip link show lo").is_ok()
        && run_command_line("resolvectl default-route").is_ok()
}

fn interface_index(root: &FilesystemRoot) -> String {
    root.read_text(&format!("{INTERFACES_DIR}/{LINK_NAME}/ifindex")).trim().to_owned()
}

/// The links with servers, except the link of djdns.
fn read_other_links(root: &FilesystemRoot) -> Vec<LinkDnsSettings> {
    let own = interface_index(root);

    // systemd-networkd also runs without systemd-resolved.
    let mut links = Vec::new();
    if !root.exists("/run/systemd/resolve/resolv.conf") {
        return links;
    }
    for dir in STATE_DIRS {
        for index in root.list_dir(dir).iter().filter(|index| **index != own) {
            links.push(LinkDnsSettings::read(root, dir, index));
        }
    }
    links.retain(|link| !link.servers.is_empty());
    links
}

/// Tells the daemon and `status` where systemd-resolved sends other names.
pub(crate) fn publish_other_links(root: &FilesystemRoot) -> std::io::Result<()> {
    let mut text = String::new();
    let mut domains = Vec::new();
    for link in read_other_links(root) {
        let routed = link.domains.iter().map(|domain| domain.trim_start_matches('~'));
        if routed.clone().any(|domain| domain == ".") {
            text.extend(link.servers.iter().map(|server| format!("nameserver {server}\n")));
        }
        domains.extend(routed.filter(|domain| *domain != ".").map(str::to_owned));
    }
    if !domains.is_empty() {
        text += &format!("search {}\n", domains.join(" "));
    }

    if root.read_text(RESOLVED_LINKS) == text {
        return Ok(());
    }
    write_public(&root.real_path(RESOLVED_LINKS), &text)
}

/// systemd-resolved stops using `FallbackDNS=` as soon as any link has a server. djdns then has to ask these servers, without TLS.
fn has_only_fallback_dns(root: &FilesystemRoot) -> bool {
    read_other_links(root).is_empty() && ResolvedConf::read(&root.real_path("/")).servers.is_empty()
}

fn desired_settings(root: &FilesystemRoot, desired: &DesiredSetup) -> LinkDnsSettings {
    let mut domains = search_and_route_domains(desired);
    let canary = format!("~{BROWSER_CANARY}");
    if !domains.contains(&canary) {
        domains.push(canary);
    }
    domains.truncate(ROUTED_SUFFIXES_MAX);

    let is_default_route =
        has_only_fallback_dns(root) && !ResolvedConf::read(&root.real_path("/")).encrypted;
    let servers = desired.addresses.iter().map(|address| address.ip().to_string()).collect();
    LinkDnsSettings { servers, domains, is_default_route }
}

/// Whether the link has these settings, or is absent if they need none.
pub(crate) fn is_applied(root: &FilesystemRoot, desired: &DesiredSetup) -> bool {
    let index = interface_index(root);
    if !desired.by_link {
        return index.is_empty();
    }
    LinkDnsSettings::read(root, STATE_DIRS[0], &index) == desired_settings(root, desired)
}

/// Creates, changes or deletes the link.
pub(crate) fn apply(root: &FilesystemRoot, desired: &DesiredSetup) -> anyhow::Result<()> {
    if is_applied(root, desired) {
        return Ok(());
    }
    if !desired.by_link {
        return run_command_line(&format!("ip link delete {LINK_NAME}"));
    }

    if interface_index(root).is_empty() {
        // Small kernels lack dummy links.
        let add = |kind| run_command_line(&format!("ip link add {LINK_NAME} type {kind}"));
        add("dummy")
            .or_else(|_| add("bridge"))
            .context("cannot add a network link. With --all, the service needs none")?;
    }
    run_command_line(&format!("ip address replace {LINK_ADDRESS} scope global dev {LINK_NAME}"))?;
    run_command_line(&format!("ip link set {LINK_NAME} multicast off up"))?;

    // The server comes last, because a link without domains would get all names.
    let LinkDnsSettings { servers, domains, is_default_route } = desired_settings(root, desired);
    run_command_line(&format!("resolvectl default-route {LINK_NAME} {is_default_route}"))?;
    // systemd-resolved saves no list in which only a `~` has changed, so the last domain comes in a second step.
    for count in [domains.len() - 1, domains.len()] {
        run_command_line(&format!("resolvectl domain {LINK_NAME} {}", domains[..count].join(" ")))?;
    }
    run_command_line(&format!("resolvectl dnssec {LINK_NAME} no"))?;
    run_command_line(&format!("resolvectl dnsovertls {LINK_NAME} no"))?;
    run_command_line(&format!("resolvectl dns {LINK_NAME} {}", servers.join(" ")))
}
