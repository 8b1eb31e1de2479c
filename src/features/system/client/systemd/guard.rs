//! The privileged service on Linux. It makes djdns the machine's nameserver while the daemon answers, and restores the previous
//! nameservers while it does not.
//!
//! It reads nothing of the user but the daemon's list of suffixes. It can be killed at any point, because systemd then runs the
//! script of [`fallback`].
//!
//! A second `nameserver` line would not do this job. musl asks all servers at once, so page names would fail at random. glibc asks
//! the next server after SERVFAIL, which defeats validation.

use std::{fs, net::SocketAddr, time::SystemTime};

use super::{
    fallback,
    record::ServiceRecord,
    units::{DAEMON_DIR, GUARD_DIR},
};
use crate::{
    client::{ClientError, Result},
    clock,
    config::file,
    daemon::systemd::notify,
    features::system::{
        api::FileState,
        client::{
            apply::{self, Due},
            detect::RESOLV_CONF,
            files::{Root, Thing},
            plan::DesiredSetup,
            probe,
            record::{Phase, RECORD, Record},
        },
        daemon::{ERROR_FILE, FILE, SuffixList, write_public},
        limits::{
            GUARD_MISSES_MAX, GUARD_PROBE_INTERVALS, GUARD_PROBE_TIMEOUT, GUARD_RETRY_INTERVALS,
            ROUTES_INTERVAL, SUFFIX_LIST_BYTES_MAX,
        },
    },
};

/// The daemon's list, and the time at which the daemon has last renewed it.
pub type Heartbeat = (SuffixList, SystemTime);

/// `None` if the daemon does not run, or this user cannot read its directory.
pub fn heartbeat(root: &Root) -> Option<Heartbeat> {
    let path = root.at(DAEMON_DIR).join(FILE);
    let list = SuffixList::parse(&file::read(&path, SUFFIX_LIST_BYTES_MAX).ok()?)?;
    Some((list, path.metadata().ok()?.modified().ok()?))
}

/// Decides whether the daemon answers. A query every second would fill the query log, so a renewed list mostly stands in for it.
#[derive(Default)]
pub struct Monitor {
    renewed: Option<SystemTime>,
    /// The checks since the last response. `None` while the daemon counts as silent.
    since_response: Option<u32>,
    misses: u32,
}

impl Monitor {
    /// Returns the daemon's list while the daemon counts as answering.
    pub fn check(
        &mut self,
        heartbeat: Option<Heartbeat>,
        responds: impl FnOnce(SocketAddr) -> bool,
    ) -> Option<SuffixList> {
        let Some((list, renewed)) = heartbeat else {
            *self = Monitor::default();
            return None;
        };
        let is_renewed = self.renewed.replace(renewed) != Some(renewed);

        match self.since_response {
            Some(checks) if is_renewed && self.misses == 0 && checks < GUARD_PROBE_INTERVALS => {
                self.since_response = Some(checks + 1);
            }
            _ if responds(list.address) => {
                self.since_response = Some(0);
                self.misses = 0;
            }
            Some(_) if self.misses + 1 < GUARD_MISSES_MAX => self.misses += 1,
            _ => self.since_response = None,
        }
        self.since_response.map(|_| list)
    }

    /// Whether a query was just lost, so that the next check should follow at once.
    fn is_in_doubt(&self) -> bool {
        self.since_response.is_some() && self.misses > 0
    }
}

/// The state in which the machine should be.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Goal {
    Djdns {
        desired: DesiredSetup,
        may_fall_back: bool,
    },
    /// The previous nameservers, as the user has asked.
    Previous,
    /// The previous nameservers, if that was allowed when the daemon last ran.
    Fallback,
}

pub fn goal(record: &ServiceRecord, answering: Option<&SuffixList>, now: u64) -> Goal {
    match answering {
        _ if record.is_paused(now) => Goal::Previous,
        Some(list) => {
            Goal::Djdns { desired: record.desired(list), may_fall_back: record.may_fall_back(list) }
        }
        None if record.fallback == Some(true) => Goal::Previous,
        None => Goal::Fallback,
    }
}

/// Changes the machine if it is not in this state. Returns whether it did.
pub fn reach(root: &Root, goal: &Goal) -> Result<bool> {
    match goal {
        Goal::Djdns { desired, may_fall_back } => take_over(root, desired, *may_fall_back),
        Goal::Previous => fallback::run(root),
        Goal::Fallback if fallback::is_allowed(root) => fallback::run(root),
        Goal::Fallback => Ok(false),
    }
}

/// Whether the machine has these settings. A person's edits do not count, but a file that a program has replaced does.
pub fn is_applied(root: &Root, desired: &DesiredSetup) -> Result<bool> {
    let Some(held) = Record::load(root)? else { return Ok(false) };
    Ok(held.desired == *desired && fallback::is_prepared(root) && is_intact(root, &held)?)
}

fn is_intact(root: &Root, held: &Record) -> Result<bool> {
    let is_restored = held.standings(root)?.iter().any(|(.., state)| *state == FileState::AsBefore);
    Ok(held.phase == Phase::Enabled
        && !is_restored
        && apply::due(root, clock::now())? == Due::Nothing)
}

/// Whether a link has replaced the resolv.conf of djdns, as when systemd-resolved is installed.
fn has_new_manager(root: &Root) -> Result<bool> {
    let Some(held) = Record::load(root)? else { return Ok(false) };

    let standings = held.standings(root)?;
    Ok(standings.iter().any(|(change, now, state)| {
        change.path == RESOLV_CONF
            && *state == FileState::Edited
            && matches!(now, Thing::Symlink { .. })
    }))
}

fn take_over(root: &Root, desired: &DesiredSetup, may_fall_back: bool) -> Result<bool> {
    // The script needs no record, and removes a damaged record.
    if has_new_manager(root).unwrap_or(true) {
        fallback::run(root)?;
    }
    fallback::allow(root, may_fall_back)?;
    if is_applied(root, desired)? {
        return Ok(false);
    }

    let held = Record::load(root)?;
    let was_intact = held.as_ref().map_or(Ok(false), |held| is_intact(root, held))?;
    apply::adopt(root)?;
    let (planned, _) = apply::planned(root, desired)?;
    fallback::prepare(root, &planned, may_fall_back)?;

    // A new page changes no file of most managers. Writing them again would send a few queries to the previous nameservers.
    if let Some(held) = held.filter(|held| was_intact && held.changes == planned.changes) {
        return Record { desired: desired.clone(), ..held }.save(root).map(|()| true);
    }

    let mut run = |commands: &[Vec<String>]| match root.is_real() {
        true => probe::run(&fallback::with_resets(commands)),
        false => Vec::new(),
    };
    for failure in apply::enable(root, desired, false, &mut run)?.failed {
        // A manager that has not started yet reads the files when it does.
        tracing::warn!("{failure}");
    }
    Ok(true)
}

/// Runs until it is killed.
pub fn run(root: &Root) -> Result<()> {
    notify::ready("watching the daemon");
    let mut monitor = Monitor::default();
    // The goal that was not reached, and the checks since then.
    let mut failed: Option<(Goal, u32)> = None;

    loop {
        let record = ServiceRecord::load(root)?.ok_or_else(|| {
            ClientError::refused("the guard has nothing to do, because the service is not set up")
        })?;
        let responds = |address| probe::responds_within(address, GUARD_PROBE_TIMEOUT);
        let answering = monitor.check(heartbeat(root), responds);
        let goal = goal(&record, answering.as_ref(), clock::now());

        failed = match failed {
            Some((last, checks)) if last == goal && checks < GUARD_RETRY_INTERVALS => {
                Some((last, checks + 1))
            }
            _ => (!reach_and_report(root, &goal)).then_some((goal, 0)),
        };

        notify::alive();
        if !monitor.is_in_doubt() {
            clock::pause(ROUTES_INTERVAL);
        }
    }
}

/// Logs a change, and leaves the cause of a failure for `status`. Returns false after a failure.
fn reach_and_report(root: &Root, goal: &Goal) -> bool {
    let report = root.at(GUARD_DIR).join(ERROR_FILE);

    match reach(root, goal) {
        Ok(is_changed) => {
            match goal {
                _ if !is_changed => {}
                Goal::Djdns { desired, .. } => {
                    tracing::info!(domains = %desired.domains.join(" "), "this machine uses djdns");
                }
                _ => tracing::warn!("this machine uses its previous nameservers"),
            }
            // Mostly there is no such file.
            let _ = fs::remove_file(report);
            true
        }
        Err(error) => {
            let error = error.to_string();
            if fs::read_to_string(&report).ok().as_ref() != Some(&error) {
                tracing::warn!("cannot change the machine's nameserver: {error}");
                // The log has the cause too.
                let _ = write_public(&report, &error);
            }
            if fallback::is_allowed(root) && is_half_applied(root) {
                let _ = fallback::run(root).inspect_err(|error| tracing::warn!("{error}"));
            }
            false
        }
    }
}

fn is_half_applied(root: &Root) -> bool {
    let is_enabled = matches!(Record::load(root), Ok(Some(held)) if held.phase == Phase::Enabled);
    root.has(RECORD) && !is_enabled
}
