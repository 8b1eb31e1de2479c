//! The service beside another DNS server on this machine, which answers the household.
//!
//! If that server has port 53 of all addresses, the service runs behind it. The machine's nameserver then stays as it is, and
//! page names arrive through that server.

use std::net::{Ipv4Addr, SocketAddr};

use djdns_api::features::system::other_server::OtherServerProblem;
use djdns_client::Client;
use djdns_config::{resolved_conf::ResolvedConf, system_dns::nsswitch_uses_resolved};
use djdns_daemon::ports::{DNS_FALLBACK, SECOND_LOOPBACK};
use djdns_os::interfaces;

use super::{record::ServiceRecord, reports};
use crate::{
    client::{
        SystemChange,
        detect::{
            OriginalFiles, RESOLV_CONF, ResolvConfManager, detect_resolver_setup, parse_nameservers,
        },
        files::FilesystemRoot,
        other_server::{ForwardingTarget, OtherServer, is_port_53_bound},
        probe,
        record::ChangeRecord,
        service::check::find_unresolved_name,
    },
    daemon::{COMMON_SUFFIX, SuffixList},
};

/// Whether this machine's programs cannot ask djdns at this address. Only systemd-resolved can use another port than 53.
pub(crate) fn is_behind_other_server(root: &FilesystemRoot, address: SocketAddr) -> bool {
    address.port() != 53 && !programs_use_systemd_resolved(root)
}

/// Whether the service runs, and is behind another server.
pub(crate) fn is_service_behind_other_server(root: &FilesystemRoot) -> bool {
    reports::read_heartbeat(root)
        .is_some_and(|(list, _)| is_behind_other_server(root, list.address))
}

fn programs_use_systemd_resolved(root: &FilesystemRoot) -> bool {
    let held = ChangeRecord::load(root).unwrap_or_default();
    let Ok(found) = detect_resolver_setup(root, &OriginalFiles::new(root, held.as_ref())) else {
        return false;
    };
    if found.manager != ResolvConfManager::Resolved {
        return false;
    }

    // Without the stub, resolv.conf lists the servers of `DNS=`. It would lose them when djdns replaces that setting.
    parse_nameservers(&found.text).contains(&"127.0.0.53")
        || (nsswitch_uses_resolved(&root.read_text("/etc/nsswitch.conf"))
            && ResolvedConf::read(&root.real_path("/")).servers.is_empty())
}

/// The address that a service will get when it starts for the first time.
pub(crate) fn expected_address(root: &FilesystemRoot, record: &ServiceRecord) -> SocketAddr {
    let dns = probe::daemon_dns_addresses(record.data_dir.as_ref());
    let is_own = dns.iter().any(|address| address.port() == 53);
    let candidates = [Ipv4Addr::LOCALHOST, SECOND_LOOPBACK];

    match root.is_real_machine()
        && !is_own
        && candidates.into_iter().all(|ip| is_port_53_bound(ip.into()))
    {
        true => DNS_FALLBACK,
        false => SocketAddr::from((Ipv4Addr::LOCALHOST, 53)),
    }
}

/// When to check a server on which this machine does not depend.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OtherServerCheckMode {
    Always,
    /// Only after the user has begun to forward names. She may not want page names in the household.
    IfSetUp,
}

/// Why the household, or this machine behind the other server, does not get page names.
pub(crate) fn diagnose_other_server(
    root: &FilesystemRoot,
    record: &ServiceRecord,
    list: &SuffixList,
    check: OtherServerCheckMode,
) -> Option<OtherServerProblem> {
    if !root.is_real_machine() {
        return None;
    }
    let target = forwarding_target(record, list);

    diagnose_for_target(root, &target, OtherServer::find(root, &target).as_ref(), check)
}

/// Whether this machine has another DNS server that probably runs in a container.
pub(crate) fn has_server_in_container(
    root: &FilesystemRoot,
    record: &ServiceRecord,
    list: &SuffixList,
) -> bool {
    let target = forwarding_target(record, list);
    OtherServer::find(root, &target).is_some_and(|server| !server.has_local_settings(root))
}

fn forwarding_target<'a>(record: &'a ServiceRecord, list: &SuffixList) -> ForwardingTarget<'a> {
    ForwardingTarget::new(record.data_dir.as_ref(), list.address, &list.suffixes, &record.domains)
}

fn diagnose_for_target(
    root: &FilesystemRoot,
    target: &ForwardingTarget<'_>,
    server: Option<&OtherServer>,
    check: OtherServerCheckMode,
) -> Option<OtherServerProblem> {
    let is_behind = is_behind_other_server(root, target.address);
    let Some(server) = server else {
        return is_behind.then_some(OtherServerProblem::Stopped { address: target.address });
    };

    if is_behind {
        return server
            .diagnose_forwarding(root, target)
            .or_else(|| diagnose_bypassed_server(root, target, server));
    }
    if check == OtherServerCheckMode::IfSetUp && !server.has_forwarding_set_up(root, target) {
        return None;
    }
    server.diagnose_forwarding(root, target)
}

/// The problem of a machine that asks another machine, such as the router. That machine may in turn ask this server.
fn diagnose_bypassed_server(
    root: &FilesystemRoot,
    target: &ForwardingTarget<'_>,
    server: &OtherServer,
) -> Option<OtherServerProblem> {
    let text = root.read_text(RESOLV_CONF);
    let servers = parse_nameservers(&text);
    if interfaces::is_local(servers.first()?.split('%').next()?.parse().ok()?) {
        return None;
    }

    // With this suffix, the first query has no name of a page.
    let mut suffixes = target.domains.clone();
    suffixes.push(COMMON_SUFFIX.to_owned());
    find_unresolved_name(target.data_dir, target.address, &suffixes, &[])?;

    Some(OtherServerProblem::NotAsked {
        program: server.program.clone(),
        address: server.address.ip(),
        servers: servers.join(", "),
    })
}

/// Tells the user of `enable` what the other server needs, or that it works. Returns the result for a service behind that server.
pub(crate) fn report_other_server(
    client: &Client,
    root: &FilesystemRoot,
    record: &ServiceRecord,
    list: &SuffixList,
    already: bool,
) -> SystemChange {
    let target = forwarding_target(record, list);
    let server = OtherServer::find(root, &target);

    if let Some(problem) =
        diagnose_for_target(root, &target, server.as_ref(), OtherServerCheckMode::Always)
    {
        client.warn(problem.message());
        return SystemChange::Enabled { addresses: Vec::new(), domains: Vec::new(), already };
    }
    if let Some(server) = server {
        client.show_note(format!("the clients of {} get the page names too", server.program));
    }
    SystemChange::Enabled { addresses: vec![list.address], domains: target.domains, already }
}

/// What the other server keeps of the service after its removal.
pub(crate) fn find_leftover_settings(
    root: &FilesystemRoot,
    record: &ServiceRecord,
) -> Option<OtherServerProblem> {
    let address = reports::read_heartbeat(root).map(|(list, _)| list.address).or(record.address)?;
    let target = ForwardingTarget::new(record.data_dir.as_ref(), address, &[], &[]);

    OtherServer::find(root, &target)?.find_leftover_settings(root, &target)
}

/// The domains that the other server forwards when all is well.
pub(crate) fn expected_forwarded_domains(record: &ServiceRecord, list: &SuffixList) -> Vec<String> {
    forwarding_target(record, list).domains
}
