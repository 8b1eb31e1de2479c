//! The state of the service on Linux, and what has happened to it. Needs no privileges.

use super::{
    containers, fallback,
    household::{self, Check},
    lookup, networks,
    record::ServiceRecord,
    reports::{self, daemon_error, guard_error, last_end},
    units::{DAEMON_DIR, GUARD_DIR, PROGRAM},
    vpn,
};
use crate::{
    features::system::{
        api::{Advice, NameserverProblem, Outage, ServiceStatus, SystemState, SystemStatus},
        client::{files::Root, plan::DesiredSetup, probe, record::Record, service::is_routable},
        daemon::ERROR_FILE,
        limits::{GUARD_PROBE_TIMEOUT, RESTART_NEWS_SECONDS},
    },
    os::platform::Platform,
};

/// Why the daemon does not answer. `None` if it does.
fn outage(root: &Root) -> Option<Outage> {
    if let Some((list, _)) = reports::heartbeat(root) {
        let responds = !root.is_real() || probe::responds_within(list.address, GUARD_PROBE_TIMEOUT);
        return (!responds).then_some(Outage::Hung);
    }

    Some(match (daemon_error(root), last_end(root)) {
        (Some(cause), _) => Outage::Failed { cause },
        (None, Some((outage, _))) => outage,
        (None, None) => Outage::Stopped,
    })
}

/// Whether this user may read the daemon's reports.
fn can_see_daemon(root: &Root) -> bool {
    root.at(DAEMON_DIR).join(ERROR_FILE).try_exists().is_ok()
}

/// The worst problem of the service.
pub(crate) fn problem(root: &Root, record: &ServiceRecord, now: u64) -> Option<NameserverProblem> {
    if !record.is_complete {
        return Some(NameserverProblem::Interrupted);
    }
    if !root.has(PROGRAM) {
        return Some(NameserverProblem::ProgramMissing { path: PROGRAM.to_owned() });
    }

    if let Some(outage) = can_see_daemon(root).then(|| outage(root)).flatten() {
        let takes_all = matches!(Record::load(root), Ok(Some(held)) if !held.desired.split);
        if let Some(cause) = guard_error(root).filter(|_| takes_all) {
            return Some(NameserverProblem::NotApplied { cause });
        }

        let is_cut_off = takes_all && !fallback::is_allowed(root);
        let unit = record.unit().to_owned();
        return Some(NameserverProblem::ServiceDown { outage, is_cut_off, unit });
    }
    if !root.has(GUARD_DIR) {
        return Some(NameserverProblem::GuardStopped);
    }
    if let Some(cause) = guard_error(root) {
        return Some(NameserverProblem::NotApplied { cause });
    }

    if !record.is_paused(now)
        && let Some(problem) = lookup::problem(root, record)
    {
        return Some(problem);
    }

    if let Some(problem) = containers::problem(root).or_else(|| networks::problem(root, record)) {
        return Some(problem);
    }

    let (outage, at) = last_end(root)?;
    let is_news = outage != Outage::Stopped && now.saturating_sub(at) < RESTART_NEWS_SECONDS;
    is_news.then(|| NameserverProblem::Restarted { outage, at, unit: record.unit().to_owned() })
}

/// Says which search domains are in use, and which wait for their page.
pub(crate) fn search_advice(record: &ServiceRecord, desired: &DesiredSetup) -> Vec<Advice> {
    let mut advice = Vec::new();
    if !desired.search.is_empty() {
        advice.push(Advice::Searches { domains: desired.search.clone() });
    }
    for domain in record.search.iter().filter(|domain| !desired.search.contains(domain)) {
        advice.push(Advice::SearchWithoutPage { domain: domain.clone() });
    }
    advice
}

/// Adds the service to the status of the machine's files.
pub(crate) fn add_service(status: &mut SystemStatus, root: &Root, record: &ServiceRecord, now: u64) {
    let is_paused = record.is_paused(now);
    let list = reports::heartbeat(root).map(|(list, _)| list);

    if status.state != SystemState::Enabled {
        // The guard restores the files when the daemon stops, so the advice about them does not apply.
        status.advice.clear();
        status.split = record.split;
        status.domains.clone_from(&record.domains);
    }
    if vpn::holder(root, record).is_ok_and(|holder| holder.is_some()) {
        status.advice.clear();
        status.points_to_djdns = lookup::taken_by_vpn(root, record).is_none();
    }
    status.state = match is_paused {
        _ if !record.is_complete => SystemState::Interrupted,
        true => SystemState::Paused,
        false => SystemState::Enabled,
    };
    status.paused_until = record.paused_until.filter(|_| is_paused);
    status.service = Some(ServiceStatus {
        data_dir: record.data_dir.clone().into(),
        log: root.at(DAEMON_DIR).join(ERROR_FILE),
        daemon_runs: if can_see_daemon(root) { list.is_some() } else { status.points_to_djdns },
        routes_follow: root.has(GUARD_DIR),
    });

    let mut problem = problem(root, record, now);
    let is_behind = list.as_ref().is_some_and(|list| household::is_behind(root, list.address));
    if let Some(list) = list.as_ref().filter(|_| problem.is_none() && !is_paused) {
        if is_behind {
            status.points_to_djdns = true;
            status.split = true;
            status.addresses = vec![list.address];
            status.domains = household::domains(record, list);
        } else {
            let of_household = household::problem(root, record, list, Check::Always);
            problem = of_household.map(NameserverProblem::OtherServer);
        }
    }

    let mut advice: Vec<String> = problem.iter().map(ToString::to_string).collect();
    if is_paused {
        advice.push(Advice::Paused(Platform::Linux).to_string());
    }
    if let Some(list) = &list {
        if !is_behind && !record.may_fall_back(list) {
            advice.push(Advice::NoFallback.to_string());
        }

        if status.points_to_djdns {
            advice.extend(containers::missing_options(root).iter().map(Advice::to_string));
            advice.extend(networks::reminders(root, record).iter().map(Advice::to_string));
        }
        if status.points_to_djdns && !is_behind {
            advice
                .extend(search_advice(record, &record.desired(list)).iter().map(Advice::to_string));
        }

        let mut domains = list.suffixes.clone();
        domains.retain(|suffix| record.is_split(list) && !is_routable(suffix, &record.domains));
        if !domains.is_empty() {
            let platform = Platform::Linux;
            let allowed = record.domains.clone();
            advice.push(
                Advice::PublicNamesNotRouted {
                    platform,
                    domains,
                    allowed,
                    is_split: !record.is_automatic,
                }
                .to_string(),
            );
        }
    }
    status.advice.splice(0..0, advice);
}
