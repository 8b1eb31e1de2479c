//! Carries out the steps of a plan. In the directory of a test it changes only the files below that directory.

use std::{fs, io, path::Path, time::Duration};

use anyhow::{Context, bail};
use djdns_base::util::message::message;
use djdns_client::{Client, ClientError, Options, Result};
use djdns_config::file;
use djdns_daemon::limits::SERVICE_LOG_BYTES_MAX;
use djdns_os::{
    autostart::LAUNCH_AGENT, clock, launchd, launchd::launchctl, limits::SERVICE_CHANGE_TIMEOUT,
    pending_file::PendingFile, permissions, platform::Platform, windows_services,
};

use super::{
    machine::{DAEMON_LOG, ServiceMachineState, run_windows_program},
    plan::{InstallRecord, InstallStep, ServiceKind, SudoUser},
    route_table, routes,
};
use crate::{
    api::SystemAdvice,
    client::{files::PathEntry, probe},
    limits::{SERVICE_POLL_INTERVAL, SERVICE_RESTART_DELAY, SERVICE_SETTLE_TIMEOUT},
};

const FIREWALL_RULE: &str = "name=djdns-service";

/// Lines of the daemon's log that a failed start shows (choice: the error, and the warnings that explain it).
const LOG_LINES_SHOWN: usize = 4;

/// Stops at the first step that fails.
pub(crate) fn run_steps(
    client: &Client,
    machine: &ServiceMachineState,
    steps: &[InstallStep],
) -> Result<()> {
    steps.iter().try_for_each(|step| {
        apply_step(client, machine, step).map_err(|error| {
            let step = step.describe(&machine.layout);
            ClientError::refused(message!("cannot {step:#}").cause(format!("{error:#}")))
        })
    })
}

fn apply_step(
    client: &Client,
    machine: &ServiceMachineState,
    step: &InstallStep,
) -> anyhow::Result<()> {
    let root = &machine.root;
    let layout = &machine.layout;
    let is_windows = machine.platform() == Platform::Windows;
    root.check_injected_failure()?;
    match step {
        InstallStep::Save(record) => save_record(machine, record)?,
        InstallStep::CopyProgram(program) => {
            let previous = root.real_path(&layout.previous_program_path());
            replace_program(program, &root.real_path(&layout.program_path()), &previous)?;
        }
        InstallStep::RemovePreviousProgram => {
            remove_file(&root.real_path(&layout.previous_program_path()))?;
        }
        InstallStep::CreateDaemonDir(user) => {
            let dir = root.real_path(&layout.daemon_dir());
            remove_dir(&dir)?;
            permissions::create_private_dir(&dir)?;
            if let Some(user) = user.as_ref().filter(|_| root.is_real_machine()) {
                permissions::set_owner(&dir, (user.id, user.group))?;
            }
        }
        InstallStep::Install { service, command, .. } if is_windows => {
            let name = service.name();
            let description = service.description();
            let is_privileged = *service == ServiceKind::Routes;
            let delay = SERVICE_RESTART_DELAY;
            windows_services::install(name, description, command, is_privileged, delay)?;
        }
        InstallStep::Install { service, command, user } => {
            let plist = launchd::daemon_plist(service.name(), command, user.as_deref());
            root.replace_atomically(
                &launchd::daemon_file(service.name()),
                &PathEntry::from_text(plist),
            )?;
        }
        InstallStep::Uninstall(service) if is_windows => {
            windows_services::uninstall(service.name())?;
        }
        InstallStep::Uninstall(service) => {
            root.replace_atomically(&launchd::daemon_file(service.name()), &PathEntry::Absent)?;
        }
        InstallStep::UpdateRoutes => update_routes(machine)?,
        InstallStep::RemoveRoutes => machine.remove_routes()?,
        InstallStep::RemoveEmptyTable => route_table::remove_if_empty(machine.platform(), root)?,
        InstallStep::RemoveHome => remove_dir(&root.real_path(&layout.home))?,
        _ if !root.is_real_machine() => client.show_note(format!(
            "skipped, because this is a test directory: {}",
            step.describe(layout)
        )),
        InstallStep::Start(service) if is_windows => windows_services::start(service.name())?,
        InstallStep::Start(service) => {
            // A job stays disabled even after its file is removed, and `bootstrap` then reports only an I/O error.
            let _ = launchctl(&["enable", &format!("system/{}", service.name())]);
            launchctl(&["bootstrap", "system", &launchd::daemon_file(service.name())])?;
        }
        InstallStep::Stop(service) => stop_service(is_windows, service.name())?,
        InstallStep::CreatePrivateDir(dir) => permissions::create_private_dirs(dir.as_ref())?,
        InstallStep::SetAccess(path, access) => {
            match windows_services::set_access(ServiceKind::Daemon.name(), path.as_ref(), *access) {
                Err(_) if access.is_none() && !Path::new(path).exists() => {}
                set => set?,
            }
        }
        InstallStep::OpenFirewall => {
            // The firewall may be off or replaced by another product.
            if let Err(error) = open_firewall(&layout.program_path()) {
                let program = layout.program_path();
                let cause = error.to_string();
                client.show_hint(SystemAdvice::NoFirewallRule { program, cause });
            }
        }
        InstallStep::CloseFirewall => close_firewall(),
        InstallStep::StopUserDaemon(data_dir) => stop_user_daemon(client, data_dir)?,
        InstallStep::StartUserDaemon(SudoUser { id, .. }) => {
            // This fails if the user has no launch agent, or is not logged in.
            let _ = launchctl(&["kickstart", &format!("gui/{id}/{LAUNCH_AGENT}")]);
        }
        InstallStep::AwaitDaemon => {
            await_daemon(machine)
                .map_err(|why| anyhow::anyhow!("{why}{}", read_log_tail(machine)))?;
        }
    }
    Ok(())
}

/// Repeats a check until it is true. Returns false after the timeout.
pub(crate) fn wait_until(
    timeout: Duration,
    mut is_done: impl FnMut() -> anyhow::Result<bool>,
) -> anyhow::Result<bool> {
    let start = clock::monotonic_now();
    while !is_done()? {
        if clock::monotonic_now().since(start) > timeout {
            return Ok(false);
        }
        clock::pause(SERVICE_POLL_INTERVAL);
    }
    Ok(true)
}

/// Repeats a change of files. Windows refuses it while a process that is ending, or a virus scanner, has a file open.
fn retry_file_operation(change: impl Fn() -> io::Result<()>) -> anyhow::Result<()> {
    if Platform::CURRENT == Platform::Windows
        && wait_until(SERVICE_SETTLE_TIMEOUT, || Ok(change().is_ok()))?
    {
        return Ok(());
    }
    Ok(change()?)
}

fn ignore_not_found(result: io::Result<()>) -> io::Result<()> {
    result
        .or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

pub(crate) fn remove_file(path: &Path) -> anyhow::Result<()> {
    retry_file_operation(|| ignore_not_found(fs::remove_file(path)))
}

/// Follows no link that the daemon or its user has put there.
pub(crate) fn remove_dir(path: &Path) -> anyhow::Result<()> {
    retry_file_operation(|| ignore_not_found(fs::remove_dir_all(path)))
}

pub(crate) fn create_public_dir(dir: &Path) -> io::Result<()> {
    permissions::create_public_dirs(dir)?;
    if Platform::CURRENT != Platform::Windows {
        // The umask may be stricter.
        permissions::make_dir_public(dir)?;
    }
    Ok(())
}

/// Replaces a file that all users can read.
pub(crate) fn write_public(path: &Path, text: &str) -> anyhow::Result<()> {
    let pending = PendingFile::stage_public(path, text.as_bytes(), 0o644)?;
    retry_file_operation(|| pending.finish_replacing())
}

fn save_record(machine: &ServiceMachineState, record: &InstallRecord) -> anyhow::Result<()> {
    create_public_dir(&machine.root.real_path(&machine.layout.home))?;
    let text = serde_json::to_string_pretty(record)? + "\n";
    write_public(&machine.root.real_path(&machine.layout.record_path()), &text)
}

/// Copies only the bytes. The copy gets neither the permissions of a download nor its quarantine mark.
pub(crate) fn replace_program(program: &Path, copy: &Path, previous: &Path) -> anyhow::Result<()> {
    let bytes = fs::read(program).with_context(|| format!("cannot read {}", program.display()))?;
    if fs::read(copy).is_ok_and(|present| present == bytes) {
        return Ok(());
    }

    let pending = PendingFile::stage_public(copy, &bytes, 0o755)?;
    retry_file_operation(|| ignore_not_found(fs::rename(copy, previous)))?;
    retry_file_operation(|| pending.finish_replacing())
}

/// Waits until the service has stopped. launchd also unloads it, so that it reads the job's file again.
fn stop_service(is_windows: bool, name: &str) -> anyhow::Result<()> {
    let mut request = Err(io::Error::other("it was not requested"));
    let has_stopped = wait_until(SERVICE_CHANGE_TIMEOUT, || {
        let is_there = match is_windows {
            true => windows_services::is_running(name)? == Some(true),
            false => launchd::is_running(name).is_some(),
        };
        if is_there && request.is_err() {
            request = match is_windows {
                true => windows_services::request_stop(name),
                false => launchctl(&["bootout", &format!("system/{name}")]),
            };
        }
        Ok(!is_there)
    })?;
    if !has_stopped {
        request?;
        bail!("It still runs after {} s", SERVICE_CHANGE_TIMEOUT.as_secs());
    }
    Ok(())
}

pub(crate) fn stop_user_daemon(client: &Client, data_dir: &str) -> Result<()> {
    let mut own = Client::new(client.feature_list(), Options::default().data_dir(data_dir));
    if own.daemon_runs()? {
        own.stop_daemon()?;
        client.show_note("stopped your daemon, because the service replaces it");
    }
    Ok(())
}

fn await_daemon(machine: &ServiceMachineState) -> anyhow::Result<()> {
    let mut last_running = clock::monotonic_now();
    let responds = wait_until(SERVICE_CHANGE_TIMEOUT, || {
        if let Some(list) = machine.read_suffix_list() {
            if !routes::is_usable_server_address(machine.platform(), list.address) {
                bail!(
                    "It answers at {}, but Windows sends queries only to port 53\n\
                     Free port 53, or set `dns = [\"127.0.0.2:53\"]` in the configuration",
                    list.address
                );
            }
            return Ok(probe::query_a_rcode(list.address, "localhost").is_ok());
        }
        if machine.is_running(ServiceKind::Daemon)? {
            last_running = clock::monotonic_now();
        } else if machine.daemon_file(DAEMON_LOG).exists()
            || clock::monotonic_now().since(last_running) > SERVICE_SETTLE_TIMEOUT
        {
            bail!("It stopped while it was starting");
        }
        Ok(false)
    })?;
    if !responds {
        bail!("It did not respond within {} s", SERVICE_CHANGE_TIMEOUT.as_secs());
    }
    Ok(())
}

/// The last lines of the daemon's log, for a message. The rollback removes the file.
fn read_log_tail(machine: &ServiceMachineState) -> String {
    let bytes = file::read(&machine.daemon_file(DAEMON_LOG), SERVICE_LOG_BYTES_MAX);
    let text = String::from_utf8_lossy_owned(bytes.unwrap_or_default());
    let lines: Vec<&str> = text.lines().collect();
    let shown = &lines[lines.len().saturating_sub(LOG_LINES_SHOWN)..];
    shown.iter().map(|line| format!("\n  log: {line}")).collect()
}

/// While the service for the routes runs, only that service writes them.
fn update_routes(machine: &ServiceMachineState) -> anyhow::Result<()> {
    let are_current = || {
        let (table, routes) = machine.current_and_desired_routes(clock::now())?;
        Ok(table.matches(&routes.rules))
    };
    let is_followed =
        machine.root.is_real_machine() && machine.is_installed(ServiceKind::Routes)?;
    if !is_followed || !wait_until(SERVICE_SETTLE_TIMEOUT, are_current)? {
        machine.update_routes(clock::now())?;
    }
    Ok(())
}

/// The rules name the program and no port, so they also cover LAN discovery, the DHT, and a port from the configuration.
///
/// Peers use UDP on every network. TCP is for the devices of a home: music players, and clients of DNS and HTTP.
fn open_firewall(program: &str) -> io::Result<()> {
    close_firewall();
    let add = ["advfirewall", "firewall", "add", "rule", FIREWALL_RULE, "dir=in", "action=allow"];
    let program = format!("program={program}");
    for [protocol, profile] in
        [["protocol=UDP", "profile=any"], ["protocol=TCP", "profile=private"]]
    {
        run_windows_program("netsh", &[&add[..], &[&*program, protocol, profile]].concat())?;
    }
    Ok(())
}

fn close_firewall() {
    // This removes all rules with the name, and fails if there is none.
    let _ =
        run_windows_program("netsh", &["advfirewall", "firewall", "delete", "rule", FIREWALL_RULE]);
}
