//! The state of the service on Linux, and what has happened to it. Needs no privileges.

use std::time::UNIX_EPOCH;

use super::{
    fallback, guard, lookup,
    record::ServiceRecord,
    units::{DAEMON_DIR, GUARD_DIR, PROGRAM},
};
use crate::{
    config::file,
    features::system::{
        api::{Advice, NameserverProblem, Outage, ServiceStatus, SystemState, SystemStatus},
        client::{files::Root, probe, record::Record, service::is_routable},
        daemon::{ENDED_FILE, ERROR_FILE},
        limits::{GUARD_PROBE_TIMEOUT, RESTART_NEWS_SECONDS, SERVICE_REPORT_BYTES_MAX},
    },
    os::platform::Platform,
    text::plain_text::clean,
};

/// A short file of the daemon or the guard.
fn report(root: &Root, dir: &str, name: &str) -> Option<String> {
    let path = root.at(dir).join(name);
    let bytes = file::read_unless_link(&path, SERVICE_REPORT_BYTES_MAX).ok()?;
    Some(clean(String::from_utf8_lossy(&bytes).trim()))
}

/// Why the daemon has failed or waits.
pub fn daemon_error(root: &Root) -> Option<String> {
    report(root, DAEMON_DIR, ERROR_FILE)
}

/// Whether the daemon has failed, waits or has ended since the boot.
pub fn has_daemon_ended(root: &Root) -> bool {
    daemon_error(root).is_some() || last_end(root).is_some()
}

/// Why the guard cannot change the machine's nameserver.
pub fn guard_error(root: &Root) -> Option<String> {
    report(root, GUARD_DIR, ERROR_FILE)
}

/// How the daemon has last ended, and when.
fn last_end(root: &Root) -> Option<(Outage, u64)> {
    let text = report(root, DAEMON_DIR, ENDED_FILE)?;
    let modified = root.at(DAEMON_DIR).join(ENDED_FILE).metadata().ok()?.modified().ok()?;

    // $SERVICE_RESULT and $EXIT_STATUS of systemd.exec(5).
    let outage = match text.split_once(' ').unwrap_or((&text, "")) {
        ("success", _) => Outage::Stopped,
        ("watchdog" | "timeout", _) => Outage::Hung,
        ("signal" | "core-dump", signal) => Outage::Killed { signal: signal.to_owned() },
        _ => Outage::Failed { cause: format!("systemd reports `{text}`") },
    };
    Some((outage, modified.duration_since(UNIX_EPOCH).ok()?.as_secs()))
}

/// Why the daemon does not answer. `None` if it does.
fn outage(root: &Root) -> Option<Outage> {
    if let Some((list, _)) = guard::heartbeat(root) {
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
pub fn problem(root: &Root, record: &ServiceRecord, now: u64) -> Option<NameserverProblem> {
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

    let (outage, at) = last_end(root)?;
    let is_news = outage != Outage::Stopped && now.saturating_sub(at) < RESTART_NEWS_SECONDS;
    is_news.then(|| NameserverProblem::Restarted { outage, at, unit: record.unit().to_owned() })
}

/// Adds the service to the status of the machine's files.
pub fn add_service(status: &mut SystemStatus, root: &Root, record: &ServiceRecord, now: u64) {
    let is_paused = record.is_paused(now);
    let list = guard::heartbeat(root).map(|(list, _)| list);

    if status.state != SystemState::Enabled {
        // The guard restores the files when the daemon stops, so the advice about them does not apply.
        status.advice.clear();
        status.split = record.split;
        status.domains.clone_from(&record.domains);
    }
    if super::vpn::holder(root, record).is_ok_and(|holder| holder.is_some()) {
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

    let mut advice: Vec<String> =
        problem(root, record, now).iter().map(ToString::to_string).collect();
    if is_paused {
        advice.push(Advice::Paused(Platform::Linux).to_string());
    }
    if let Some(list) = &list {
        if !record.may_fall_back(list) {
            advice.push(Advice::NoFallback.to_string());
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
