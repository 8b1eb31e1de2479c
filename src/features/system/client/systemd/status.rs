//! The state of the service on Linux, and what has happened to it. Needs no privileges.

use djdns_api::features::system::{NameserverProblem, OutageCause};
use djdns_os::platform::Platform;

use super::{
    containers, fallback,
    household::{self, OtherServerCheckMode},
    lookup, networks,
    record::ServiceRecord,
    reports::{self, daemon_error, guard_error, read_last_outage},
    units::{DAEMON_DIR, GUARD_DIR, PROGRAM_PATH},
    vpn,
};
use crate::{
    api::{ServiceStatus, SystemAdvice, SystemState, SystemStatus},
    client::{
        files::FilesystemRoot, plan::DesiredSetup, probe, record::ChangeRecord,
        service::is_routable,
    },
    daemon::ERROR_FILE,
    limits::{GUARD_PROBE_TIMEOUT, RESTART_NOTICE_SECONDS},
};

/// Why the daemon does not answer. `None` if it does.
fn detect_outage(root: &FilesystemRoot) -> Option<OutageCause> {
    if let Some((list, _)) = reports::read_heartbeat(root) {
        let responds =
            !root.is_real_machine() || probe::responds_within(list.address, GUARD_PROBE_TIMEOUT);
        return (!responds).then_some(OutageCause::Hung);
    }

    Some(match (daemon_error(root), read_last_outage(root)) {
        (Some(cause), _) => OutageCause::Failed { cause },
        (None, Some((outage, _))) => outage,
        (None, None) => OutageCause::Stopped,
    })
}

/// Whether this user may read the daemon's reports.
fn can_read_daemon_reports(root: &FilesystemRoot) -> bool {
    root.real_path(DAEMON_DIR).join(ERROR_FILE).try_exists().is_ok()
}

/// The worst problem of the service.
pub(crate) fn find_worst_problem(
    root: &FilesystemRoot,
    record: &ServiceRecord,
    now: u64,
) -> Option<NameserverProblem> {
    if !record.is_complete {
        return Some(NameserverProblem::Interrupted);
    }
    if !root.exists(PROGRAM_PATH) {
        return Some(NameserverProblem::ProgramMissing { path: PROGRAM_PATH.to_owned() });
    }

    if let Some(outage) = can_read_daemon_reports(root).then(|| detect_outage(root)).flatten() {
        let takes_all = matches!(ChangeRecord::load(root), Ok(Some(held)) if !held.desired.split);
        if let Some(cause) = guard_error(root).filter(|_| takes_all) {
            return Some(NameserverProblem::NotApplied { cause });
        }

        let is_cut_off = takes_all && !fallback::is_allowed(root);
        let unit = record.unit_name().to_owned();
        return Some(NameserverProblem::ServiceDown { outage, is_cut_off, unit });
    }
    if !root.exists(GUARD_DIR) {
        return Some(NameserverProblem::GuardStopped);
    }
    if let Some(cause) = guard_error(root) {
        return Some(NameserverProblem::NotApplied { cause });
    }

    if !record.is_paused(now)
        && let Some(problem) = lookup::diagnose_resolution(root, record)
    {
        return Some(problem);
    }

    if let Some(problem) = containers::diagnose_relay(root)
        .or_else(|| networks::diagnose_new_blocked_networks(root, record))
    {
        return Some(problem);
    }

    let (outage, at) = read_last_outage(root)?;
    let is_news = outage != OutageCause::Stopped && now.saturating_sub(at) < RESTART_NOTICE_SECONDS;
    is_news.then(|| NameserverProblem::Restarted {
        outage,
        at,
        unit: record.unit_name().to_owned(),
    })
}

/// Says which search domains are in use, and which wait for their page.
pub(crate) fn search_domain_advice(
    record: &ServiceRecord,
    desired: &DesiredSetup,
) -> Vec<SystemAdvice> {
    let mut advice = Vec::new();
    if !desired.search.is_empty() {
        advice.push(SystemAdvice::Searches { domains: desired.search.clone() });
    }
    for domain in record.search.iter().filter(|domain| !desired.search.contains(domain)) {
        advice.push(SystemAdvice::SearchWithoutPage { domain: domain.clone() });
    }
    advice
}

/// Adds the service to the status of the machine's files.
pub(crate) fn add_service_status(
    status: &mut SystemStatus,
    root: &FilesystemRoot,
    record: &ServiceRecord,
    now: u64,
) {
    let is_paused = record.is_paused(now);
    let list = reports::read_heartbeat(root).map(|(list, _)| list);

    if status.state != SystemState::Enabled {
        // The guard restores the files when the daemon stops, so the advice about them does not apply.
        status.advice.clear();
        status.split = record.split;
        status.domains.clone_from(&record.domains);
    }
    if vpn::active_vpn_server(root, record).is_ok_and(|holder| holder.is_some()) {
        status.advice.clear();
        status.points_to_djdns = lookup::diagnose_vpn_takeover(root, record).is_none();
    }
    status.state = match is_paused {
        _ if !record.is_complete => SystemState::Interrupted,
        true => SystemState::Paused,
        false => SystemState::Enabled,
    };
    status.paused_until = record.paused_until.filter(|_| is_paused);
    status.service = Some(ServiceStatus {
        data_dir: record.data_dir.clone().into(),
        log: root.real_path(DAEMON_DIR).join(ERROR_FILE),
        daemon_runs: if can_read_daemon_reports(root) {
            list.is_some()
        } else {
            status.points_to_djdns
        },
        routes_follow: root.exists(GUARD_DIR),
    });

    let mut problem = find_worst_problem(root, record, now);
    let is_behind =
        list.as_ref().is_some_and(|list| household::is_behind_other_server(root, list.address));
    if let Some(list) = list.as_ref().filter(|_| problem.is_none() && !is_paused) {
        if is_behind {
            status.points_to_djdns = true;
            status.split = true;
            status.addresses = vec![list.address];
            status.domains = household::expected_forwarded_domains(record, list);
        } else {
            let of_household =
                household::diagnose_other_server(root, record, list, OtherServerCheckMode::Always);
            problem = of_household.map(NameserverProblem::OtherServer);
        }
    }

    let mut advice: Vec<String> = problem.iter().map(ToString::to_string).collect();
    if is_paused {
        advice.push(SystemAdvice::Paused(Platform::Linux).to_text());
    }
    if let Some(list) = &list {
        if !is_behind && !record.may_fall_back(list) {
            advice.push(SystemAdvice::NoFallback.to_text());
        }

        if status.points_to_djdns {
            advice.extend(containers::advise_dns_option(root).iter().map(SystemAdvice::to_text));
            advice.extend(
                networks::repeat_network_advice(root, record).iter().map(SystemAdvice::to_text),
            );
        }
        if status.points_to_djdns && !is_behind {
            advice.extend(
                search_domain_advice(record, &record.desired_setup(list))
                    .iter()
                    .map(SystemAdvice::to_text),
            );
        }

        let mut domains = list.suffixes.clone();
        domains.retain(|suffix| record.is_split_dns(list) && !is_routable(suffix, &record.domains));
        if !domains.is_empty() {
            let platform = Platform::Linux;
            let allowed = record.domains.clone();
            advice.push(
                SystemAdvice::PublicNamesNotRouted {
                    platform,
                    domains,
                    allowed,
                    is_split: !record.is_automatic,
                }
                .to_text(),
            );
        }
    }
    status.advice.splice(0..0, advice);
}
