//! `djdns system status` on Windows and macOS.

use djdns_client::Result;
use djdns_os::{nrpt, platform::Platform};

use super::{
    check, https,
    machine::{DAEMON_LOG, ServiceMachineState},
    plan::ServiceKind,
    route_table,
    routes::DesiredRoutes,
};
use crate::{
    api::{ServiceStatus, SystemAdvice, SystemState, SystemStatus},
    client::probe,
};

pub(crate) fn collect_status(machine: &ServiceMachineState, now: u64) -> Result<SystemStatus> {
    let record = machine.load_record()?;
    let (table, routes) = machine.current_and_desired_routes(now)?;
    let paused_until = record.as_ref().and_then(|record| record.paused_until);
    let paused_until = paused_until.filter(|until| *until > now);
    let state = match &record {
        Some(record) if record.is_complete && paused_until.is_some() => SystemState::Paused,
        Some(record) if record.is_complete => SystemState::Enabled,
        _ if machine.has_installed_files()? => SystemState::Interrupted,
        _ => SystemState::Off,
    };
    let service = match record {
        Some(record) => Some(ServiceStatus {
            data_dir: record.daemon.data_dir.into(),
            log: machine.daemon_file(DAEMON_LOG),
            daemon_runs: machine.is_running(ServiceKind::Daemon)?,
            routes_follow: machine.is_running(ServiceKind::Routes)?,
        }),
        None => None,
    };
    let addresses = table.servers();
    let platform = machine.platform();
    let advice = match state {
        SystemState::Off => vec![SystemAdvice::Off(platform)],
        SystemState::Interrupted => vec![SystemAdvice::Interrupted(platform)],
        _ if service.as_ref().is_some_and(|its| !its.daemon_runs || !its.routes_follow) => {
            vec![SystemAdvice::ServiceStopped(platform)]
        }
        SystemState::Paused => vec![SystemAdvice::Paused(platform)],
        SystemState::Enabled if addresses.is_empty() => vec![SystemAdvice::NoRoutes(platform)],
        SystemState::Enabled => {
            let asked = addresses.iter().copied().filter(|_| machine.root.is_real_machine());
            let silent = |address| {
                Some(SystemAdvice::ServiceSilent {
                    platform,
                    address,
                    cause: probe::diagnose_no_response(address)?,
                })
            };
            asked.filter_map(silent).collect()
        }
    };
    let is_whole = state == SystemState::Enabled && advice.is_empty();
    let unresolved = if is_whole { check::check_resolution_once(machine)? } else { None };
    let mut advice: Vec<String> =
        advice.iter().chain(&unresolved).map(SystemAdvice::to_text).collect();
    if state != SystemState::Off {
        advice.extend(describe_routing_blockers(machine, &routes));
    }
    let (https, about_https) = https::read_https_status(machine);
    advice.extend(about_https);
    let is_routed = state == SystemState::Enabled && !addresses.is_empty() && unresolved.is_none();
    Ok(SystemStatus {
        state,
        manager: route_table::location_name(machine.platform()),
        resolv_conf: String::new(),
        nameservers: Vec::new(),
        points_to_djdns: is_routed && !is_overridden_by_policy(machine),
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

fn is_overridden_by_policy(machine: &ServiceMachineState) -> bool {
    machine.platform() == Platform::Windows && nrpt::is_overridden()
}

/// Why names of pages do not reach the service.
pub(crate) fn describe_routing_blockers(
    machine: &ServiceMachineState,
    routes: &DesiredRoutes,
) -> Vec<String> {
    let mut obstacles = Vec::new();
    if is_overridden_by_policy(machine) {
        obstacles.push(
            "group policy sets this machine's NRPT, so Windows ignores the rules of djdns\n\
             Ask your administrator to add the rules that `Get-DnsClientNrptRule` shows"
                .to_owned(),
        );
    }
    if !routes.public.is_empty() {
        let platform = machine.platform();
        let domains = routes.public.clone();
        let allowed =
            machine.load_record().ok().flatten().map_or(Vec::new(), |record| record.allowed);
        obstacles.push(
            SystemAdvice::PublicNamesNotRouted { platform, domains, allowed, is_split: false }
                .to_text(),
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
