//! `djdns system` on Windows and macOS: installs the daemon as a service, and routes the suffixes of its pages to it.
//!
//! The daemon serves the user's own data directory without privileges. It lists its suffixes in a file, and a second, privileged
//! service keeps the machine's routes equal to that list. This file has the actions.
//!
//! A machine can have one such service, and a failed `enable` undoes its changes. While the service is installed, `djdns serve` refuses
//! its data directory, and the start at login does nothing. A pause removes the routes, and leaves the service running. While a crashed
//! daemon restarts, the routed names do not resolve.

use std::path::{Path, PathBuf};

pub(super) mod apply;
pub(super) mod check;
mod follow;
pub(super) mod https;
pub(crate) mod machine;
pub(crate) mod plan;
mod route_table;
pub(crate) mod routes;
pub(crate) mod setup;
pub(crate) mod status;

use djdns_api::problem::{Problem, ProblemKind};
use djdns_base::util::message::message;
use djdns_client::{Client, ClientError, Result, options::SystemOptions};
use djdns_os::{clock, platform::Platform};
pub(crate) use machine::{DAEMON_LOG, ServiceMachineState};
pub(crate) use plan::ServiceKind;
use plan::{InstallRecord, InstallStep};
pub(super) use routes::is_routable;
pub(super) use setup::{check_data_dir, is_same_path, path_to_argument};
pub(super) use status::collect_status;

use super::{NameserverOptions, SystemChange, SystemPlan, files::FilesystemRoot};
use crate::{
    api::{PauseEndTrigger, RollbackOutcome, SystemAdvice, SystemError},
    client::writable_machine,
    daemon::is_valid_suffix,
};

pub(super) fn enable(
    client: &Client,
    machine: &ServiceMachineState,
    nameserver: &NameserverOptions,
    options: &SystemOptions,
) -> Result<SystemChange> {
    let (previous, record, steps) = prepare_enable_steps(client, machine, nameserver, options)?;
    let already = steps == plan::plan_route_update(&record) && previous.as_ref() == Some(&record);
    if let Err(error) = apply::run_steps(client, machine, &steps) {
        let platform = machine.platform();
        let cause = error.message();
        let roll_back = roll_back(client, machine, previous, &record);
        return Err(SystemError::EnableFailed { platform, cause, roll_back }.into());
    }
    if !already {
        client.show_note(format!("the service serves the pages in {}", record.daemon.data_dir));
    }
    report_enabled(client, machine, already)
}

pub(super) fn plan_enable(
    client: &Client,
    machine: &ServiceMachineState,
    nameserver: &NameserverOptions,
    options: &SystemOptions,
) -> Result<SystemPlan> {
    let (previous, record, steps) = prepare_enable_steps(client, machine, nameserver, options)?;
    let (table, routes) = machine.current_and_desired_routes(clock::now())?;
    let is_done = steps == plan::plan_route_update(&record)
        && previous == Some(record)
        && table.matches(&routes.rules);
    let notes = status::describe_routing_blockers(machine, &routes);
    Ok(SystemPlan { notes, ..to_system_plan(machine, if is_done { &[] } else { &steps }) })
}

/// The present record, the new record, and the steps between them.
fn prepare_enable_steps(
    client: &Client,
    machine: &ServiceMachineState,
    nameserver: &NameserverOptions,
    options: &SystemOptions,
) -> Result<(Option<InstallRecord>, InstallRecord, Vec<InstallStep>)> {
    if !nameserver.addresses.is_empty() {
        return Err(ClientError::invalid(format!(
            "--address has no use on {}, because the routes follow `dns` in the configuration",
            machine.platform()
        )));
    }
    let previous = machine.load_record()?;
    if !machine.has_installed_files()? && machine.is_installed(ServiceKind::Daemon)? {
        return Err(SystemError::ForeignService.into());
    }
    let allowed = match &previous {
        Some(previous) if !nameserver.split && nameserver.domains.is_empty() => {
            previous.allowed.clone()
        }
        _ => nameserver.domain_strings()?,
    };
    if let Some(domain) = allowed.iter().find(|domain| !is_valid_suffix(domain)) {
        return Err(ClientError::invalid(format!("`{domain}` cannot be routed")));
    }
    let record = InstallRecord {
        version: 1,
        is_complete: true,
        daemon: setup::choose_daemon_config(
            client,
            machine,
            previous.as_ref().map(|held| &held.daemon),
        )?,
        allowed,
        paused_until: None,
        is_table_new: previous.as_ref().is_some_and(|held| held.is_table_new)
            || !route_table::exists(machine.platform(), &machine.root),
    };
    let program = program_to_install(options)?;
    let is_current = previous.as_ref().is_some_and(|held| held.is_complete)
        && machine.is_running(ServiceKind::Routes)?
        && machine.is_running(ServiceKind::Daemon)?
        && !is_daemon_unresponsive(machine)
        && machine.runs_copy_of_program(&program);
    let steps = match is_current {
        true => plan::plan_route_update(&record),
        false => plan::plan_install(&machine.layout, &record, program),
    };
    Ok((previous, record, steps))
}

/// Whether the running daemon is of no use for the routes, so that `enable` restarts it.
fn is_daemon_unresponsive(machine: &ServiceMachineState) -> bool {
    let responds = |address| {
        routes::is_usable_server_address(machine.platform(), address)
            && super::probe::diagnose_no_response(address).is_none()
    };
    machine.root.is_real_machine()
        && !machine.read_suffix_list().is_some_and(|list| responds(list.address))
}

pub(super) fn program_to_install(options: &SystemOptions) -> Result<PathBuf> {
    options.program.clone().ok_or_else(|| {
        ClientError::refused("the path of the djdns program is unknown, so it cannot be installed")
    })
}

/// Restores the services from before a failed `enable`, or else removes them.
fn roll_back(
    client: &Client,
    machine: &ServiceMachineState,
    previous: Option<InstallRecord>,
    failed: &InstallRecord,
) -> RollbackOutcome {
    let (steps, outcome) = match previous.filter(|previous| previous.is_complete) {
        Some(previous) => {
            let kept = machine.root.real_path(&machine.layout.previous_program_path());
            let program = if kept.exists() {
                kept
            } else {
                machine.root.real_path(&machine.layout.program_path())
            };
            let steps = plan::plan_install(&machine.layout, &previous, program);
            (steps, RollbackOutcome::RunsAsBefore)
        }
        None => {
            // An interrupted update may have had https.
            if let Err(error) = https::disable(client, machine, &[], false) {
                return RollbackOutcome::Failed(error.message());
            }
            let steps = plan::plan_uninstall(machine.platform(), Some(failed));
            (steps, RollbackOutcome::Removed)
        }
    };
    match apply::run_steps(client, machine, &steps) {
        Ok(()) => outcome,
        Err(error) => RollbackOutcome::Failed(error.message()),
    }
}

fn report_enabled(
    client: &Client,
    machine: &ServiceMachineState,
    already: bool,
) -> Result<SystemChange> {
    let (table, routes) = machine.current_and_desired_routes(clock::now())?;
    let unresolved = check::check_resolution_with_retry(machine)?;
    unresolved.into_iter().for_each(|advice| client.show_hint(advice));
    for obstacle in status::describe_routing_blockers(machine, &routes) {
        client.show_hint(obstacle);
    }
    Ok(SystemChange::Enabled { addresses: table.servers(), domains: table.suffixes(), already })
}

pub(super) fn disable(
    client: &Client,
    machine: &ServiceMachineState,
    options: &SystemOptions,
) -> Result<SystemChange> {
    run_disable_steps(client, machine, options, prepare_disable_steps(machine, options)?)
}

/// As [`disable`], but the user's own daemon is not started again, because it is about to be removed.
pub(super) fn uninstall(
    client: &Client,
    machine: &ServiceMachineState,
    options: &SystemOptions,
) -> Result<SystemChange> {
    let mut steps = prepare_disable_steps(machine, options)?;
    if let Some(steps) = &mut steps {
        steps.retain(|step| !matches!(step, InstallStep::StartUserDaemon(_)));
    }
    run_disable_steps(client, machine, options, steps)
}

fn run_disable_steps(
    client: &Client,
    machine: &ServiceMachineState,
    options: &SystemOptions,
    steps: Option<Vec<InstallStep>>,
) -> Result<SystemChange> {
    // The folder of the service has the only record of the roots.
    let https = https::disable(client, machine, &[], options.force)?;
    if let Some(steps) = &steps {
        let platform = machine.platform();
        apply::run_steps(client, machine, steps)
            .map_err(|error| SystemError::DisableFailed { platform, cause: error.message() })?;
        client.show_note(SystemAdvice::ServiceRemoved(platform));
    }
    Ok(SystemChange::Disabled { already: steps.is_none(), https })
}

pub(super) fn plan_disable(
    machine: &ServiceMachineState,
    options: &SystemOptions,
) -> Result<Option<SystemPlan>> {
    let Some(steps) = prepare_disable_steps(machine, options)? else { return Ok(None) };
    let mut plan = https::plan_disable(machine, &[], options.force)?.unwrap_or_default();
    plan.steps.extend(to_system_plan(machine, &steps).steps);
    Ok(Some(plan))
}

fn prepare_disable_steps(
    machine: &ServiceMachineState,
    options: &SystemOptions,
) -> Result<Option<Vec<InstallStep>>> {
    if !machine.has_installed_files()? {
        return Ok(None);
    }
    let is_copy = |program: &Path| is_same_path(program, machine.layout.program_path().as_ref());
    if machine.platform() == Platform::Windows && options.program.as_deref().is_some_and(is_copy) {
        return Err(ClientError::refused(
            message!(
                "this is the service's copy of djdns.exe, which Windows cannot remove while it runs"
            )
            .step("Run the command with your own djdns.exe, or with a copy in another folder"),
        ));
    }
    let record =
        machine.load_record().or_else(|error| if options.force { Ok(None) } else { Err(error) })?;
    Ok(Some(plan::plan_uninstall(machine.platform(), record.as_ref())))
}

/// Removes the routes until a time. The daemon keeps running.
pub(super) fn pause(
    client: &Client,
    machine: &ServiceMachineState,
    until: u64,
) -> Result<SystemChange> {
    let Some(record) = load_completed_record(machine)? else {
        return Err(ClientError::refused("nothing to pause: this machine does not use djdns"));
    };
    apply::run_steps(
        client,
        machine,
        &plan::plan_route_update(&InstallRecord { paused_until: Some(until), ..record }),
    )?;
    Ok(SystemChange::Paused { until, ending: PauseEndTrigger::Service.describe() })
}

pub(super) fn plan_pause(machine: &ServiceMachineState) -> Result<Option<SystemPlan>> {
    let steps =
        |record| to_system_plan(machine, &[InstallStep::Save(record), InstallStep::RemoveRoutes]);
    Ok(load_completed_record(machine)?.map(steps))
}

/// Ends a pause, if it is over or `early` is set, and updates the routes.
pub(super) fn resume(
    client: &Client,
    machine: &ServiceMachineState,
    early: bool,
) -> Result<SystemChange> {
    let Some(record) = load_completed_record(machine)? else { return Ok(SystemChange::NothingDue) };
    let now = clock::now();
    let is_paused = record.paused_until.is_some_and(|until| until > now);
    let (table, routes) = machine.current_and_desired_routes(now)?;
    let is_due = if is_paused { early } else { !table.matches(&routes.rules) };
    if !is_due {
        return Ok(SystemChange::NothingDue);
    }
    apply::run_steps(
        client,
        machine,
        &plan::plan_route_update(&InstallRecord { paused_until: None, ..record }),
    )?;
    report_enabled(client, machine, false)
}

fn load_completed_record(machine: &ServiceMachineState) -> Result<Option<InstallRecord>> {
    Ok(machine.load_record()?.filter(|record| record.is_complete))
}

fn to_system_plan(machine: &ServiceMachineState, steps: &[InstallStep]) -> SystemPlan {
    SystemPlan {
        steps: steps.iter().map(|step| step.describe(&machine.layout).to_string()).collect(),
        ..SystemPlan::default()
    }
}

/// The log of the service for the routes, and the function that runs this service.
pub(crate) fn prepare_route_service(
    options: &SystemOptions,
) -> Result<(PathBuf, impl FnOnce() -> Result<()> + Send + use<>)> {
    let Some(machine) = writable_machine(options)? else {
        return Err(ClientError::refused("only Windows and macOS have a service for the routes"));
    };
    Ok((machine.root.real_path(&machine.layout.file_path("routes.log")), move || {
        follow::run_route_service(&machine)
    }))
}

/// This machine, if its service is set up for this data directory.
fn find_machine_for_data_dir(data_dir: &Path) -> Option<ServiceMachineState> {
    let machine = ServiceMachineState::detect(FilesystemRoot::new(Path::new("/"))).ok()??;
    let record = machine.load_record().ok()??;
    is_same_path(record.daemon.data_dir.as_ref(), data_dir).then_some(machine)
}

/// Whether the service is set up for this data directory.
pub(super) fn serves_data_dir(data_dir: &Path) -> bool {
    find_machine_for_data_dir(data_dir)
        .is_some_and(|machine| matches!(load_completed_record(&machine), Ok(Some(_))))
}

/// Gives the service a copy of `program`, and restarts it. Returns false if there is no service.
pub(super) fn update_program(
    client: &Client,
    machine: &ServiceMachineState,
    program: &Path,
) -> Result<bool> {
    let Some(record) = load_completed_record(machine)? else { return Ok(false) };
    let steps = plan::plan_install(&machine.layout, &record, program.to_owned());

    if let Err(error) = apply::run_steps(client, machine, &steps) {
        let platform = machine.platform();
        let roll_back = roll_back(client, machine, Some(record.clone()), &record);
        return Err(
            SystemError::EnableFailed { platform, cause: error.message(), roll_back }.into()
        );
    }
    Ok(true)
}

/// The problem for `djdns status`, if programs do not find a name that the service of this data directory answers.
pub(super) fn diagnose_resolution(data_dir: &Path) -> Option<Problem> {
    let SystemAdvice::NotResolved { name, .. } =
        check::check_resolution_once(&find_machine_for_data_dir(data_dir)?).ok()??
    else {
        return None;
    };
    Some(Problem::new(ProblemKind::RoutesIgnored { name }))
}

/// Refuses a second daemon for the data directory of the service. Otherwise it could take the lock while the service restarts.
pub(super) fn check_no_service_for_data_dir(data_dir: &Path) -> Result<()> {
    let Some(machine) = find_machine_for_data_dir(data_dir) else { return Ok(()) };
    if !machine.is_installed(ServiceKind::Daemon)? {
        return Ok(());
    }
    Err(SystemError::ServedByService(machine.platform()).into())
}

#[cfg(test)]
mod tests;
