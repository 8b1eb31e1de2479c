//! The privileged service on Linux. It makes djdns the machine's nameserver while the daemon answers, and restores the previous
//! nameservers while it does not.
//!
//! It reads nothing of the user but the daemon's list of suffixes. It can be killed at any point, because systemd then runs the
//! script of [`fallback`].
//!
//! The router as a second `nameserver` would not do this job. musl asks all servers at once, so page names would fail at random. glibc asks
//! the next server after SERVFAIL, which defeats validation.
//!
//! An upstream that is down causes no fallback. At boot, services that wait for `nss-lookup.target` start once page names work, or else
//! after `BOOT_TIMEOUT` with the fallback. In a new network, the guard updates the search domains.

use std::{fs, net::SocketAddr, time::SystemTime};

use djdns_client::{ClientError, Result};
use djdns_config::system_dns::SAVED_RESOLV_CONF;
use djdns_daemon::systemd::notify;
use djdns_os::clock;

use super::{
    commands, containers, fallback, household, link,
    record::ServiceRecord,
    reports::{self, Heartbeat, read_heartbeat},
    units::GUARD_DIR,
    vpn::{self, ForwardingProbe},
};
use crate::{
    api::FileState,
    client::{
        apply,
        apply::ResumeAction,
        detect::RESOLV_CONF,
        engines,
        files::{FilesystemRoot, PathEntry},
        firefox::FirefoxPolicyUpdater,
        plan::DesiredSetup,
        probe,
        record::{ChangePhase, ChangeRecord, RECORD_FILE, RecordedFileChange},
    },
    daemon::{ERROR_FILE, SuffixList, write_public},
    limits::{
        BOOT_TIMEOUT, GUARD_MISSES_MAX, GUARD_PROBE_INTERVALS, GUARD_PROBE_TIMEOUT,
        GUARD_RETRY_INTERVALS, ROUTES_UPDATE_INTERVAL, SERVICE_POLL_INTERVAL,
    },
};

/// Decides whether the daemon answers. A query every second would fill the query log, so a renewed list mostly stands in for it.
#[derive(Default)]
pub(crate) struct DaemonHealthMonitor {
    renewed: Option<SystemTime>,
    /// The checks since the last response. `None` while the daemon counts as silent.
    since_response: Option<u32>,
    misses: u32,
}

impl DaemonHealthMonitor {
    /// Returns the daemon's list while the daemon counts as answering.
    pub(crate) fn check(
        &mut self,
        heartbeat: Option<Heartbeat>,
        responds: impl FnOnce(SocketAddr) -> bool,
    ) -> Option<SuffixList> {
        let Some((list, renewed)) = heartbeat else {
            *self = DaemonHealthMonitor::default();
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
    fn has_recent_miss(&self) -> bool {
        self.since_response.is_some() && self.misses > 0
    }
}

/// The state in which the machine should be.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum NameserverGoal {
    Djdns {
        desired: DesiredSetup,
        may_fall_back: bool,
    },
    /// The previous nameservers, as the user has asked.
    Previous,
    /// The previous nameservers, if that was allowed when the daemon last ran.
    Fallback,
    /// No change, because another program has resolv.conf.
    Yield,
    /// The file of djdns in place of that program's file. The next goal follows from there.
    Reclaim,
}

impl NameserverGoal {
    /// The goal beside a VPN. With `is_held` the VPN has resolv.conf, and with `forwards` its resolver forwards to djdns.
    pub(crate) fn adjust_for_vpn(
        self,
        root: &FilesystemRoot,
        is_held: bool,
        forwards: bool,
    ) -> NameserverGoal {
        let has_own_file = matches!(ChangeRecord::load(root), Ok(Some(held)) if vpn::djdns_resolv_conf(&held).is_some());
        let is_protected = match self {
            NameserverGoal::Djdns { may_fall_back, .. } => !may_fall_back,
            NameserverGoal::Fallback => !fallback::is_allowed(root),
            _ => false,
        };

        match self {
            // Programs have to ask the VPN's resolver first, because djdns cannot.
            NameserverGoal::Djdns { .. } if !is_held && forwards && !is_protected => {
                NameserverGoal::Previous
            }
            goal if !is_held => goal,
            NameserverGoal::Djdns { .. } if forwards || !has_own_file => NameserverGoal::Yield,
            goal if !has_own_file => goal,
            // A user who has refused the fallback has also refused a VPN's servers. A forwarder needs the daemon.
            _ if is_protected != forwards => NameserverGoal::Reclaim,
            _ => NameserverGoal::Yield,
        }
    }
}

pub(crate) fn choose_goal(
    record: &ServiceRecord,
    answering: Option<&SuffixList>,
    now: u64,
) -> NameserverGoal {
    match answering {
        _ if record.is_paused(now) => NameserverGoal::Previous,
        Some(list) => NameserverGoal::Djdns {
            desired: record.desired_setup(list),
            may_fall_back: record.may_fall_back(list),
        },
        None if record.fallback == Some(true) => NameserverGoal::Previous,
        None => NameserverGoal::Fallback,
    }
}

/// Changes the machine if it is not in this state. Returns whether it did.
pub(crate) fn apply_goal(root: &FilesystemRoot, goal: &NameserverGoal) -> Result<bool> {
    vpn::repair_stale_resolv_conf(root)?;

    match goal {
        NameserverGoal::Djdns { desired, may_fall_back } => {
            let is_changed = make_djdns_nameserver(root, desired, *may_fall_back)?;
            link::apply(root, desired).map_err(super::to_client_error)?;
            if is_changed {
                vpn::return_resolv_conf_to_vpn(root)?;
            }
            Ok(is_changed)
        }
        NameserverGoal::Fallback if !fallback::is_allowed(root) => Ok(false),
        // The set-up stays for the next boot.
        NameserverGoal::Previous | NameserverGoal::Fallback
            if root.exists(RECORD_FILE) && commands::is_shutting_down(root) =>
        {
            Ok(false)
        }
        NameserverGoal::Previous | NameserverGoal::Fallback => {
            // A DHCP client may have written the file since the script was prepared.
            if matches!(apply::next_resume_action(root, clock::now()), Ok(ResumeAction::Enable(_)))
            {
                let _ = vpn::regenerate_fallback_script(root)
                    .inspect_err(|error| tracing::warn!("{error}"));
            }
            fallback::run_script(root)
        }
        NameserverGoal::Yield => Ok(false),
        NameserverGoal::Reclaim => vpn::reclaim_resolv_conf(root).map(|()| false),
    }
}

/// Whether the machine has these settings. A person's edits do not count, but a file that a program has replaced does.
pub(crate) fn is_applied(root: &FilesystemRoot, desired: &DesiredSetup) -> Result<bool> {
    let Some(held) = ChangeRecord::load(root)? else { return Ok(false) };
    Ok(held.desired == *desired && fallback::is_prepared(root) && are_files_intact(root, &held)?)
}

fn are_files_intact(root: &FilesystemRoot, held: &ChangeRecord) -> Result<bool> {
    let is_restored =
        held.file_states(root)?.iter().any(|(.., state)| *state == FileState::AsBefore);
    Ok(held.phase == ChangePhase::Enabled
        && !is_restored
        && apply::next_resume_action(root, clock::now())? == ResumeAction::Nothing)
}

/// Whether a link has replaced the resolv.conf of djdns, as when systemd-resolved is installed.
fn has_new_manager(root: &FilesystemRoot) -> Result<bool> {
    let Some(held) = ChangeRecord::load(root)? else { return Ok(false) };

    let standings = held.file_states(root)?;
    Ok(standings.iter().any(|(change, now, state)| {
        change.path == RESOLV_CONF
            && *state == FileState::Edited
            && matches!(now, PathEntry::Symlink { .. })
    }))
}

fn make_djdns_nameserver(
    root: &FilesystemRoot,
    desired: &DesiredSetup,
    may_fall_back: bool,
) -> Result<bool> {
    // The script needs no record, and removes a damaged record.
    if has_new_manager(root).unwrap_or(true) {
        fallback::run_script(root)?;
    }
    fallback::set_allowed(root, may_fall_back)?;
    if is_applied(root, desired)? {
        return Ok(false);
    }

    apply::adopt_resolv_conf(root, false)?;
    let held = ChangeRecord::load(root)?;
    let (planned, _) = apply::plan_enable(root, desired)?;
    fallback::prepare_script(root, &planned, may_fall_back)?;

    // Undoing and redoing the whole set-up would send a few queries to the previous nameservers.
    if let Some(held) = held
        && let Some(outdated) = outdated_files(root, &held, &planned)?
    {
        planned.save(root)?;
        for change in outdated {
            root.replace_atomically(&change.path, &change.after)?;
        }
        return ChangeRecord { phase: ChangePhase::Enabled, ..planned }.save(root).map(|()| true);
    }

    // A manager whose files go has to read its settings again too.
    let mut undoing = ChangeRecord::load(root)?.map_or(Vec::new(), |held| held.commands);
    undoing.retain(|command| !planned.commands.contains(command));
    let mut run = |commands: &[Vec<String>]| match root.is_real_machine() {
        true => probe::run_commands(&fallback::add_reset_failed_commands(
            &[&undoing, commands].concat(),
        )),
        false => Vec::new(),
    };
    for failure in apply::enable(root, desired, false, &mut run)?.failed {
        // A manager that has not started yet reads the files when it does.
        tracing::warn!("{failure}");
    }
    Ok(true)
}

/// The files to write after a new page or in a new network. `None` if a manager has to read its settings again.
fn outdated_files<'r>(
    root: &FilesystemRoot,
    held: &ChangeRecord,
    planned: &'r ChangeRecord,
) -> Result<Option<Vec<&'r RecordedFileChange>>> {
    if held.phase != ChangePhase::Enabled || held.changes.len() != planned.changes.len() {
        return Ok(None);
    }

    let mut outdated = Vec::new();
    for ((old, _, state), new) in held.file_states(root)?.into_iter().zip(&planned.changes) {
        if old == new && state != FileState::AsBefore {
            continue;
        }
        if old.path != new.path
            || state == FileState::Edited
            || ![RESOLV_CONF, SAVED_RESOLV_CONF].contains(&&*new.path)
        {
            return Ok(None);
        }
        outdated.push(new);
    }
    Ok(Some(outdated))
}

/// Keeps the set-up of the last boot while the daemon starts, so that no page name goes to the network.
fn await_daemon(root: &FilesystemRoot) {
    let held = ChangeRecord::load(root).unwrap_or_default();
    let start = clock::monotonic_now();

    while clock::monotonic_now().since(start) < BOOT_TIMEOUT && !reports::has_daemon_ended(root) {
        // This fails until systemd-resolved runs.
        let has_link = held.as_ref().is_none_or(|held| link::apply(root, &held.desired).is_ok());
        if has_link && reports::suffix_list_if_responding(root).is_some() {
            return;
        }
        clock::pause(SERVICE_POLL_INTERVAL);
    }
}

/// Runs until it is killed.
pub(crate) fn run_guard_loop(root: &FilesystemRoot) -> Result<()> {
    let load = || {
        ServiceRecord::load(root)?.ok_or_else(|| {
            ClientError::refused("the guard has nothing to do, because the service is not set up")
        })
    };
    if load()?.is_complete {
        await_daemon(root);
    }

    let mut monitor = DaemonHealthMonitor::default();
    let mut forwarder = ForwardingProbe::default();
    let mut firefox = FirefoxPolicyUpdater::default();
    let mut is_ready = false;
    let mut has_engine = engines::is_any_installed(root);
    // The goal that was not reached, and the checks since then.
    let mut failed: Option<(NameserverGoal, u32)> = None;

    loop {
        let record = load()?;
        if let Err(error) = link::publish_other_links(root) {
            tracing::debug!("cannot publish the links of systemd-resolved: {error}");
        }

        // An engine that is installed later needs the relay before its first container starts.
        let had_engine = std::mem::replace(&mut has_engine, engines::is_any_installed(root));
        if has_engine && !had_engine {
            containers::start_relay();
        }

        let responds = |address| probe::responds_within(address, GUARD_PROBE_TIMEOUT);
        let answering = monitor.check(read_heartbeat(root), responds);
        // Behind another server, the machine cannot use the daemon.
        let usable = answering
            .as_ref()
            .filter(|list| !household::is_behind_other_server(root, list.address));
        let holder = vpn::active_vpn_server(root, &record).unwrap_or_default();
        if let Err(error) = vpn::save_vpn_resolv_conf(root, holder.is_some()) {
            tracing::debug!("{error}");
        }
        let forwards = forwarder.check_forwards_to_djdns(root, holder.as_deref(), usable.is_some());
        let goal = choose_goal(&record, usable, clock::now()).adjust_for_vpn(
            root,
            holder.is_some(),
            forwards,
        );

        failed = match failed {
            Some((last, checks)) if last == goal && checks < GUARD_RETRY_INTERVALS => {
                Some((last, checks + 1))
            }
            _ => (!apply_goal_and_log(root, &goal)).then_some((goal, 0)),
        };

        if let Some(list) = &answering {
            firefox.update_if_needed(root, record.desired_setup(list).domains);
        }

        // Services that wait for nss-lookup.target start now.
        if !std::mem::replace(&mut is_ready, true) {
            notify::report_ready("watching the daemon");
        }
        notify::ping_watchdog();
        if !monitor.has_recent_miss() {
            clock::pause(ROUTES_UPDATE_INTERVAL);
        }
    }
}

/// Logs a change, and leaves the cause of a failure for `status`. Returns false after a failure.
fn apply_goal_and_log(root: &FilesystemRoot, goal: &NameserverGoal) -> bool {
    let report = root.real_path(GUARD_DIR).join(ERROR_FILE);

    match apply_goal(root, goal) {
        Ok(is_changed) => {
            match goal {
                _ if !is_changed => {}
                NameserverGoal::Djdns { desired, .. } => {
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
                let _ = fallback::run_script(root).inspect_err(|error| tracing::warn!("{error}"));
            }
            false
        }
    }
}

fn is_half_applied(root: &FilesystemRoot) -> bool {
    let is_enabled =
        matches!(ChangeRecord::load(root), Ok(Some(held)) if held.phase == ChangePhase::Enabled);
    root.exists(RECORD_FILE) && !is_enabled
}
