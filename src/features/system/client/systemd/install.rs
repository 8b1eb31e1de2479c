//! Installs, updates and removes the service on Linux. Every step can be repeated, also after an interruption.

use std::{fs, path::Path};

use anyhow::{Context, bail};
use djdns_api::files::SERVICE_CHANGES_FILE;
use djdns_client::Client;
use djdns_os::{clock, systemd::USER_SERVICE, users};

use super::{
    commands::{run_command, systemctl},
    fallback, guard, household, link,
    record::{DaemonUnitKind, ServiceRecord},
    reports::{self, daemon_error, guard_error, has_daemon_ended},
    setup::home_dir,
    units::{self, DAEMON_DIR, GUARD_UNIT, PROGRAM_PATH, RELAY_UNIT},
    vpn,
};
use crate::{
    client::{
        files::{FilesystemRoot, PathEntry},
        probe,
        record::RECORD_DIR,
        service::apply::{
            create_public_dir, remove_dir, remove_file, replace_program, stop_user_daemon,
            wait_until,
        },
    },
    daemon::{ENDED_FILE, ERROR_FILE, SuffixList},
    limits::{SERVICE_SETTLE_TIMEOUT, SERVICE_START_TIMEOUT},
};

/// The program from before an update, until the new program runs.
pub(crate) const PREVIOUS_PROGRAM: &str = "/usr/local/sbin/.djdns-service.previous";

/// Whether the service has this program and its units.
pub(crate) fn is_installed(root: &FilesystemRoot, record: &ServiceRecord, program: &Path) -> bool {
    let is_written = |(path, thing): &(String, PathEntry)| {
        root.read(path).is_ok_and(|present| present.has_same_content(thing))
    };
    let has_copy = fs::read(root.real_path(PROGRAM_PATH))
        .is_ok_and(|copy| fs::read(program).is_ok_and(|new| new == copy));

    has_copy && units::unit_files(record).iter().all(is_written)
}

/// Writes the record, the program and the units. What runs keeps running.
pub(crate) fn write_files(
    root: &FilesystemRoot,
    record: &ServiceRecord,
    program: &Path,
) -> anyhow::Result<()> {
    create_public_dir(&root.real_path(RECORD_DIR))?;
    record.save(root)?;

    let copy = root.real_path(PROGRAM_PATH);
    copy.parent().filter(|dir| !dir.exists()).map_or(Ok(()), create_public_dir)?;
    replace_program(program, &copy, &root.real_path(PREVIOUS_PROGRAM))
        .with_context(|| format!("cannot copy the program to {PROGRAM_PATH}"))?;

    for (path, thing) in units::unit_files(record) {
        root.replace_atomically(&path, &thing)?;
    }
    systemctl(&["daemon-reload"])
}

/// Creates the data directory as its user. The service never does that, because a missing directory may only be unmounted.
pub(crate) fn create_data_dir(record: &ServiceRecord) -> anyhow::Result<()> {
    let DaemonUnitKind::Own { user, group, .. } = record.daemon else { return Ok(()) };
    if !djdns_datadir::is_new(record.data_dir.as_ref()) {
        return Ok(());
    }

    let mut command = users::command_as(PROGRAM_PATH, user, group);
    command.args(["system", "prepare", "--data-dir", &record.data_dir]);
    run_command(&mut command).with_context(|| format!("cannot create {}", record.data_dir))
}

/// Starts or restarts the daemon, and returns its list once it answers.
pub(crate) fn start_daemon(
    client: &Client,
    root: &FilesystemRoot,
    record: &ServiceRecord,
) -> anyhow::Result<SuffixList> {
    let unit = record.unit_name();
    let is_own = matches!(record.daemon, DaemonUnitKind::Own { .. });
    if is_own {
        systemctl(&["stop", unit])?;
        stop_user_daemon(client, &record.data_dir)?;
        for report in [ENDED_FILE, ERROR_FILE] {
            remove_file(&root.real_path(DAEMON_DIR).join(report))?;
        }
    }

    // This fails if the unit is not loaded, and then there is nothing to reset.
    let _ = systemctl(&["reset-failed", unit]);
    let started = systemctl(&["restart", unit]);

    let mut answering = None;
    // systemd waits only for an existing unit.
    wait_until(if is_own { SERVICE_START_TIMEOUT } else { SERVICE_SETTLE_TIMEOUT }, || {
        answering = reports::suffix_list_if_responding(root);
        Ok(answering.is_some()
            || started.is_err()
            || daemon_error(root).is_some()
            || is_own && has_daemon_ended(root))
    })?;
    match (answering, daemon_error(root)) {
        (Some(list), _) => {
            // An earlier failure is no news any more.
            remove_file(&root.real_path(DAEMON_DIR).join(ENDED_FILE))?;
            Ok(list)
        }
        (None, Some(cause)) => bail!("the service did not start: {cause}"),
        (None, None) => {
            started?;
            bail!("{unit} has started, but does not report that it answers\nUpdate its program")
        }
    }
}

/// Starts or restarts the guard, and waits until the machine has the settings of the record.
pub(crate) fn start_guard(
    root: &FilesystemRoot,
    record: &ServiceRecord,
    list: &SuffixList,
) -> anyhow::Result<()> {
    let _ = systemctl(&["reset-failed", GUARD_UNIT]);
    systemctl(&["restart", GUARD_UNIT])?;
    await_guard(root, record, list)
}

pub(crate) fn await_guard(
    root: &FilesystemRoot,
    record: &ServiceRecord,
    list: &SuffixList,
) -> anyhow::Result<()> {
    if record.is_paused(clock::now())
        || vpn::is_vpn_queried_first(root, record)
        || household::is_behind_other_server(root, list.address)
    {
        return Ok(());
    }

    let is_applied = wait_until(SERVICE_SETTLE_TIMEOUT, || {
        // The daemon may list further pages after its start.
        let list = reports::read_heartbeat(root).map_or_else(|| list.clone(), |(list, _)| list);
        Ok(guard::is_applied(root, &record.desired_setup(&list)).unwrap_or(false)
            && link::is_applied(root, &record.desired_setup(&list))
            && fallback::is_allowed(root) == record.may_fall_back(&list))
    })?;
    if !is_applied {
        let cause = guard_error(root).unwrap_or_else(|| format!("{GUARD_UNIT} does not run"));
        bail!("the machine's nameserver was not changed\n{cause}");
    }
    Ok(())
}

/// Stops the guard. systemd then restores the previous nameservers, if that is allowed.
pub(crate) fn stop_guard(root: &FilesystemRoot) -> anyhow::Result<()> {
    stop_unit(root, GUARD_UNIT)
}

fn stop_unit(root: &FilesystemRoot, unit: &str) -> anyhow::Result<()> {
    let [file, _] = units::unit_and_link_paths(unit);
    match systemctl(&["stop", unit]) {
        Err(_) if !root.exists(&file) => Ok(()),
        stopped => stopped,
    }
}

/// Removes the units, the program and the record. An interrupted removal can have left them without a record.
pub(crate) fn remove_service(
    root: &FilesystemRoot,
    record: Option<&ServiceRecord>,
) -> anyhow::Result<()> {
    stop_unit(root, USER_SERVICE)?;
    stop_unit(root, RELAY_UNIT)?;
    for path in
        [GUARD_UNIT, USER_SERVICE, RELAY_UNIT].into_iter().flat_map(units::unit_and_link_paths)
    {
        root.replace_atomically(&path, &PathEntry::Absent)?;
    }

    let existing = record.map(ServiceRecord::unit_name).filter(|unit| *unit != USER_SERVICE);
    if let Some(unit) = existing {
        root.replace_atomically(&units::drop_in_path(unit), &PathEntry::Absent)?;
        root.remove_dir_if_empty(&units::drop_in_dir(unit))?;
    }

    systemctl(&["daemon-reload"])?;
    // A failed unit would stay in systemd's lists. Mostly there is none.
    let _ = systemctl(&["reset-failed", GUARD_UNIT, USER_SERVICE, RELAY_UNIT]);
    if let Some(unit) = existing {
        // That daemon's own failure must not keep the service installed.
        let _ = systemctl(&["try-restart", unit]);
    }

    remove_dir(&root.real_path(DAEMON_DIR))?;
    for path in [PREVIOUS_PROGRAM, PROGRAM_PATH, SERVICE_CHANGES_FILE] {
        root.replace_atomically(path, &PathEntry::Absent)?;
    }
    Ok(root.remove_dir_if_empty(RECORD_DIR)?)
}

/// Starts the user's own daemon in place of the service: by her login's unit, or else by a command. Returns whether a daemon runs.
pub(crate) fn start_user_daemon(record: &ServiceRecord) -> bool {
    let runs = || probe::RunningDaemon::at(record.data_dir.as_ref()).is_some();
    let DaemonUnitKind::Own { user, group, options } = &record.daemon else { return runs() };

    let mut by_unit = users::command_as("systemctl", *user, *group);
    by_unit.env("XDG_RUNTIME_DIR", format!("/run/user/{user}"));
    by_unit.args(["--user", "start", "djdns.service"]);

    let mut by_command = users::command_as(&record.program, *user, *group);
    by_command.envs(home_dir(*user).map(|home| ("HOME", home)));
    by_command.args(["serve", "--background", "--data-dir", &record.data_dir]).args(options);

    let has_node = !djdns_datadir::is_new(record.data_dir.as_ref());
    runs()
        || has_node
            && [by_unit, by_command].iter_mut().any(|start| run_command(start).is_ok() && runs())
}

/// Whether `djdns system enable` has left a part of the service.
pub(crate) fn has_installed_files(root: &FilesystemRoot) -> bool {
    let mut units =
        [GUARD_UNIT, USER_SERVICE, RELAY_UNIT].into_iter().flat_map(units::unit_and_link_paths);
    root.exists(SERVICE_CHANGES_FILE)
        || root.exists(PROGRAM_PATH)
        || units.any(|path| root.exists(&path))
}

/// The paths that [`remove_service`] removes.
pub(crate) fn installed_paths(
    root: &FilesystemRoot,
    record: Option<&ServiceRecord>,
) -> Vec<String> {
    let units = record.map_or_default(units::unit_files).into_iter().map(|(path, _)| path);
    let all = units.chain([PROGRAM_PATH, SERVICE_CHANGES_FILE].map(str::to_owned));
    all.filter(|path| root.exists(path)).collect()
}
