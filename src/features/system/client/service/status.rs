//! `djdns system status` on Windows and macOS.

use super::{
    check, https,
    machine::{DAEMON_LOG, Machine},
    plan::Service,
    route_table,
    routes::Routes,
};
use crate::{
    client::Result,
    features::system::{
        api::{Advice, ServiceStatus, SystemState, SystemStatus},
        client::probe,
    },
    os::{nrpt, platform::Platform},
};

pub(crate) fn status(machine: &Machine, now: u64) -> Result<SystemStatus> {
    let record = machine.record()?;
    let (table, routes) = machine.routes(now)?;
    let paused_until = record.as_ref().and_then(|record| record.paused_until);
    let paused_until = paused_until.filter(|until| *until > now);
    let state = match &record {
        Some(record) if record.is_complete && paused_until.is_some() => SystemState::Paused,
        Some(record) if record.is_complete => SystemState::Enabled,
        _ if machine.has_traces()? => SystemState::Interrupted,
        _ => SystemState::Off,
    };
    let service = match record {
        Some(record) => Some(ServiceStatus {
            data_dir: record.daemon.data_dir.into(),
            log: machine.daemon_file(DAEMON_LOG),
            daemon_runs: machine.is_running(Service::Daemon)?,
            routes_follow: machine.is_running(Service::Routes)?,
        }),
        None => None,
    };
    let addresses = table.servers();
    let platform = machine.platform();
    let advice = match state {
        SystemState::Off => vec![Advice::Off(platform)],
        SystemState::Interrupted => vec![Advice::Interrupted(platform)],
        _ if service.as_ref().is_some_and(|its| !its.daemon_runs || !its.routes_follow) => {
            vec![Advice::ServiceStopped(platform)]
        }
        SystemState::Paused => vec![Advice::Paused(platform)],
        SystemState::Enabled if addresses.is_empty() => vec![Advice::NoRoutes(platform)],
        SystemState::Enabled => {
            let asked = addresses.iter().copied().filter(|_| machine.root.is_real());
            let silent = |address| {
                Some(Advice::ServiceSilent { platform, address, cause: probe::silence(address)? })
            };
            asked.filter_map(silent).collect()
        }
    };
    let is_whole = state == SystemState::Enabled && advice.is_empty();
    let unresolved = if is_whole { check::once(machine)? } else { None };
    let mut advice: Vec<String> = advice.iter().chain(&unresolved).map(Advice::to_string).collect();
    if state != SystemState::Off {
        advice.extend(obstacles(machine, &routes));
    }
    let (https, about_https) = https::status(machine);
    advice.extend(about_https);
    let is_routed = state == SystemState::Enabled && !addresses.is_empty() && unresolved.is_none();
    Ok(SystemStatus {
        state,
        manager: route_table::name(machine.platform()),
        resolv_conf: String::new(),
        nameservers: Vec::new(),
        points_to_djdns: is_routed && !is_overridden(machine),
        split: true,
        domains: table.suffixes(),
        addresses,
        paused_until,
        changes: Vec::new(),
        advice,
        https,
        service,
    })
}

fn is_overridden(machine: &Machine) -> bool {
    machine.platform() == Platform::Windows && nrpt::is_overridden()
}

/// Why names of pages do not reach the service.
pub(crate) fn obstacles(machine: &Machine, routes: &Routes) -> Vec<String> {
    let mut obstacles = Vec::new();
    if is_overridden(machine) {
        obstacles.push(
            "group policy sets this machine's NRPT, so Windows ignores the rules of djdns\n\
             Ask your administrator to add the rules that `Get-DnsClientNrptRule` shows"
                .to_owned(),
        );
    }
    if !routes.public.is_empty() {
        let platform = machine.platform();
        let domains = routes.public.clone();
        let allowed = machine.record().ok().flatten().map_or(Vec::new(), |record| record.allowed);
        obstacles.push(
            Advice::PublicNamesNotRouted { platform, domains, allowed, is_split: false }
                .to_string(),
        );
    }
    if !routes.taken.is_empty() {
        obstacles.push(format!(
            "not routed, because another program or person has set a route: {}\n\
             djdns adds its route when the other route is removed from {}",
            routes.taken.join(", "),
            if machine.platform() == Platform::Windows { "the NRPT" } else { "/etc/resolver" }
        ));
    }
    obstacles
}
