//! Looks names up as a program does, and finds what stands between programs and a running service.

use djdns_api::features::system::NameserverProblem;
use djdns_config::{
    resolv_conf::ResolvConf,
    system_dns::{RESOLVED_LINKS, SAVED_RESOLV_CONF},
};
use djdns_dns::icann;

use super::{
    containers, fallback,
    household::{self, OtherServerCheckMode},
    record::{ServiceRecord, is_at_or_below},
    reports, vpn,
};
use crate::{
    client::{
        detect::{RESOLV_CONF, parse_nameservers},
        files::FilesystemRoot,
        plain, probe,
        record::ChangeRecord,
        service::check::find_unresolved_name,
    },
    daemon::COMMON_SUFFIX,
};

/// The first obstacle. Known obstacles come before the lookup of a page name, which would send that name to another server.
pub(crate) fn diagnose_resolution(
    root: &FilesystemRoot,
    record: &ServiceRecord,
) -> Option<NameserverProblem> {
    let (list, _) = reports::read_heartbeat(root).filter(|_| root.is_real_machine())?;
    if let Some(problem) =
        household::diagnose_other_server(root, record, &list, OtherServerCheckMode::IfSetUp)
    {
        return Some(NameserverProblem::OtherServer(problem));
    }
    if !probe::can_resolve_external_names() {
        if let Some(circle) = containers::detect_forwarding_loop(root)
            && household::has_server_in_container(root, record, &list)
        {
            return Some(circle);
        }
        let servers = parse_nameservers(&root.read_text(RESOLV_CONF)).join(", ");
        let is_taken = vpn::active_vpn_server(root, record).is_ok_and(|holder| holder.is_some());
        return Some(
            find_pre_vpn_servers(root)
                .unwrap_or(NameserverProblem::NoOtherNames { servers, is_taken }),
        );
    }
    if let Some(problem) = diagnose_vpn_takeover(root, record) {
        return Some(problem);
    }

    // The guard routes a new page within a second.
    let held = ChangeRecord::load(root).ok()?;
    let mut domains =
        held.as_ref().map_or(list.suffixes.clone(), |held| held.desired.domains.clone());
    let is_page = |domain: &String| domains.iter().any(|page| is_at_or_below(domain, page));
    if let Some(domain) = domains_of_other_links(root).into_iter().find(is_page) {
        return Some(NameserverProblem::DomainOfLink { domain, is_page: true });
    }

    // Newer versions of systemd-resolved forward no name below `alt`.
    domains.retain(|domain| domain != COMMON_SUFFIX);
    if let Some(name) = find_unresolved_name(record.data_dir.as_ref(), list.address, &domains, &[])
    {
        let switch = root.read_text("/etc/nsswitch.conf");
        let sources = switch.lines().find_map(|line| line.strip_prefix("hosts:")).unwrap_or("dns");
        let servers = parse_nameservers(&root.read_text(RESOLV_CONF)).join(", ");
        return Some(NameserverProblem::NotFound {
            name,
            sources: sources.trim().to_owned(),
            servers,
        });
    }

    // A company's own domain is normal, but a whole top-level domain defeats the user's protection.
    let is_top_level = |domain: &String| icann::is_delegated(domain.as_bytes());
    if list.needs.is_protected
        && let Some(domain) = domains_of_other_links(root).into_iter().find(is_top_level)
    {
        return Some(NameserverProblem::DomainOfLink { domain, is_page: false });
    }
    if let Some(server) = vpn::displaced_server(root) {
        return Some(NameserverProblem::VpnBypassed { server });
    }
    if list.needs.wants_all_names && !record.is_split_dns(&list) && has_full_vpn(root) {
        return Some(NameserverProblem::SharedWithVpn);
    }
    if record.is_split_dns(&list) && record.wants_all_names(&list) {
        return Some(NameserverProblem::SettingsNeedTls);
    }

    let frozen = held?.changes.into_iter().find(|change| root.is_immutable(&change.path))?;
    fallback::is_allowed(root).then_some(NameserverProblem::FallbackBlocked { path: frozen.path })
}

/// Why programs do not ask djdns for a name.
pub(crate) fn find_blocker_for_name(
    root: &FilesystemRoot,
    record: &ServiceRecord,
    name: &str,
    is_page: bool,
) -> Option<NameserverProblem> {
    if let Some(problem) = diagnose_vpn_takeover(root, record) {
        return Some(problem);
    }

    // systemd-resolved asks the links with the longest matching domain.
    let desired = ChangeRecord::load(root).ok()??.desired;
    let longest = |domains: Vec<String>| {
        domains.into_iter().filter(|domain| is_at_or_below(name, domain)).max_by_key(String::len)
    };
    let own = longest(desired.domains).unwrap_or_default();
    match longest(domains_of_other_links(root)) {
        _ if desired.split && own.is_empty() => Some(NameserverProblem::NotRouted),
        Some(domain) if domain.len() >= own.len() => {
            Some(NameserverProblem::DomainOfLink { domain, is_page })
        }
        None if own.is_empty() && has_full_vpn(root) => Some(NameserverProblem::SharedWithVpn),
        _ => None,
    }
}

pub(crate) fn diagnose_vpn_takeover(
    root: &FilesystemRoot,
    record: &ServiceRecord,
) -> Option<NameserverProblem> {
    let server = vpn::active_vpn_server(root, record).ok()??;
    (!probe::forwards_to_djdns(&server)).then_some(NameserverProblem::Taken { server })
}

/// Names the servers from before a VPN, if the machine has no names because version 0.5 has kept the VPN's servers.
pub(crate) fn diagnose_lost_nameservers(root: &FilesystemRoot) -> Option<NameserverProblem> {
    find_pre_vpn_servers(root).filter(|_| !probe::can_resolve_external_names())
}

/// That version took the file that the VPN had put back for an edit, and kept a copy.
fn find_pre_vpn_servers(root: &FilesystemRoot) -> Option<NameserverProblem> {
    let copy = root
        .list_dir("/etc")
        .into_iter()
        .rfind(|name| name.starts_with("resolv.conf.djdns-edited-"))?;
    let original = plain::recover_original_text(&root.read_text(&format!("/etc/{copy}")))?;
    let present = root.read_text(if root.exists(SAVED_RESOLV_CONF) {
        SAVED_RESOLV_CONF
    } else {
        RESOLV_CONF
    });

    let server = (*parse_nameservers(&original).first()?).to_owned();
    (!parse_nameservers(&present).contains(&&*server))
        .then_some(NameserverProblem::LostOriginal { server })
}

/// Whether another link of systemd-resolved takes all names.
fn has_full_vpn(root: &FilesystemRoot) -> bool {
    !parse_nameservers(&root.read_text(RESOLVED_LINKS)).is_empty()
}

/// The domains that systemd-resolved routes to other links.
fn domains_of_other_links(root: &FilesystemRoot) -> Vec<String> {
    ResolvConf::parse(&root.read_text(RESOLVED_LINKS).to_lowercase()).search
}
