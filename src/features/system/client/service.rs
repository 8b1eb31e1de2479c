//! `djdns system` on Windows and macOS: installs the daemon as a service, and routes the suffixes of its pages to it.
//!
//! The daemon serves the user's own data directory without privileges. It lists its suffixes in a file, and a second, privileged
//! service keeps the machine's routes equal to that list. This file has the actions.

use std::path::{Path, PathBuf};

pub(super) mod apply;
pub(super) mod check;
mod follow;
pub(super) mod https;
mod machine;
mod plan;
mod route_table;
mod routes;
mod setup;
mod status;

pub(crate) use machine::{DAEMON_LOG, Machine};
pub(crate) use plan::Service;
use plan::{Record, Step};
pub(super) use routes::is_routable;
pub(super) use setup::{check_data_dir, is_same_path, path_text};
pub(super) use status::status;

use super::{NameserverOptions, SystemChange, SystemOptions, SystemPlan, files::Root};
use crate::{
    api::problem::{Problem, ProblemKind},
    client::{Client, ClientError, Result},
    clock,
    features::system::{
        api::{Advice, PauseEnd, RollBack, SystemError},
        daemon::is_suffix,
    },
    os::platform::Platform,
};

pub(super) fn enable(
    client: &Client,
    machine: &Machine,
    nameserver: &NameserverOptions,
    options: &SystemOptions,
) -> Result<SystemChange> {
    let (previous, record, steps) = enabling(client, machine, nameserver, options)?;
    let already = steps == plan::reroute(&record) && previous.as_ref() == Some(&record);
    if let Err(error) = apply::run(client, machine, &steps) {
        let platform = machine.platform();
        let cause = error.to_string();
        let roll_back = roll_back(client, machine, previous, &record);
        return Err(SystemError::EnableFailed { platform, cause, roll_back }.into());
    }
    if !already {
        client.show_note(format!("the service serves the pages in {}", record.daemon.data_dir));
    }
    enabled(client, machine, already)
}

pub(super) fn plan_enable(
    client: &Client,
    machine: &Machine,
    nameserver: &NameserverOptions,
    options: &SystemOptions,
) -> Result<SystemPlan> {
    let (previous, record, steps) = enabling(client, machine, nameserver, options)?;
    let (table, routes) = machine.routes(clock::now())?;
    let is_done =
        steps == plan::reroute(&record) && previous == Some(record) && table.matches(&routes.rules);
    let notes = status::obstacles(machine, &routes);
    Ok(SystemPlan { notes, ..shown(machine, if is_done { &[] } else { &steps }) })
}

/// The present record, the new record, and the steps between them.
fn enabling(
    client: &Client,
    machine: &Machine,
    nameserver: &NameserverOptions,
    options: &SystemOptions,
) -> Result<(Option<Record>, Record, Vec<Step>)> {
    if !nameserver.addresses.is_empty() {
        return Err(ClientError::invalid(format!(
            "--address has no use on {}, because the routes follow `dns` in the configuration",
            machine.platform()
        )));
    }
    let previous = machine.record()?;
    if !machine.has_traces()? && machine.is_installed(Service::Daemon)? {
        return Err(SystemError::ForeignService.into());
    }
    let allowed = match &previous {
        Some(previous) if !nameserver.split && nameserver.domains.is_empty() => {
            previous.allowed.clone()
        }
        _ => nameserver.domain_texts()?,
    };
    if let Some(domain) = allowed.iter().find(|domain| !is_suffix(domain)) {
        return Err(ClientError::invalid(format!("`{domain}` cannot be routed")));
    }
    let record = Record {
        version: 1,
        is_complete: true,
        daemon: setup::daemon(client, machine, previous.as_ref().map(|held| &held.daemon))?,
        allowed,
        paused_until: None,
        is_table_new: previous.as_ref().is_some_and(|held| held.is_table_new)
            || !route_table::exists(machine.platform(), &machine.root),
    };
    let program = program(options)?;
    let is_current = previous.as_ref().is_some_and(|held| held.is_complete)
        && machine.is_running(Service::Routes)?
        && machine.is_running(Service::Daemon)?
        && !is_silent(machine)
        && machine.has_copy_of(&program);
    let steps = match is_current {
        true => plan::reroute(&record),
        false => plan::install(&machine.layout, &record, program),
    };
    Ok((previous, record, steps))
}

/// Whether the running daemon is of no use for the routes, so that `enable` restarts it.
fn is_silent(machine: &Machine) -> bool {
    let responds = |address| {
        routes::can_use(machine.platform(), address) && super::probe::silence(address).is_none()
    };
    machine.root.is_real() && !machine.suffix_list().is_some_and(|list| responds(list.address))
}

pub(super) fn program(options: &SystemOptions) -> Result<PathBuf> {
    options.program.clone().ok_or_else(|| {
        ClientError::refused("the path of the djdns program is unknown, so it cannot be installed")
    })
}

/// Restores the services from before a failed `enable`, or else removes them.
fn roll_back(
    client: &Client,
    machine: &Machine,
    previous: Option<Record>,
    failed: &Record,
) -> RollBack {
    let (steps, outcome) = match previous.filter(|previous| previous.is_complete) {
        Some(previous) => {
            let kept = machine.root.at(&machine.layout.previous_program());
            let program =
                if kept.exists() { kept } else { machine.root.at(&machine.layout.program()) };
            let steps = plan::install(&machine.layout, &previous, program);
            (steps, RollBack::RunsAsBefore)
        }
        None => {
            // An interrupted update may have had https.
            if let Err(error) = https::disable(client, machine, &[], false) {
                return RollBack::Failed(error.to_string());
            }
            let steps = plan::uninstall(machine.platform(), Some(failed));
            (steps, RollBack::Removed)
        }
    };
    match apply::run(client, machine, &steps) {
        Ok(()) => outcome,
        Err(error) => RollBack::Failed(error.to_string()),
    }
}

fn enabled(client: &Client, machine: &Machine, already: bool) -> Result<SystemChange> {
    let (table, routes) = machine.routes(clock::now())?;
    let unresolved = check::after_change(machine)?.map(|advice| advice.to_string());
    for obstacle in unresolved.into_iter().chain(status::obstacles(machine, &routes)) {
        client.show_hint(obstacle);
    }
    Ok(SystemChange::Enabled { addresses: table.servers(), domains: table.suffixes(), already })
}

pub(super) fn disable(
    client: &Client,
    machine: &Machine,
    options: &SystemOptions,
) -> Result<SystemChange> {
    undo(client, machine, options, disabling(machine, options)?)
}

/// As [`disable`], but the user's own daemon is not started again, because it is about to be removed.
pub(super) fn uninstall(
    client: &Client,
    machine: &Machine,
    options: &SystemOptions,
) -> Result<SystemChange> {
    let mut steps = disabling(machine, options)?;
    if let Some(steps) = &mut steps {
        steps.retain(|step| !matches!(step, Step::StartUserDaemon(_)));
    }
    undo(client, machine, options, steps)
}

fn undo(
    client: &Client,
    machine: &Machine,
    options: &SystemOptions,
    steps: Option<Vec<Step>>,
) -> Result<SystemChange> {
    // The folder of the service has the only record of the roots.
    let https = https::disable(client, machine, &[], options.force)?;
    if let Some(steps) = &steps {
        let platform = machine.platform();
        apply::run(client, machine, steps)
            .map_err(|error| SystemError::DisableFailed { platform, cause: error.to_string() })?;
        client.show_note(Advice::ServiceRemoved(platform));
    }
    Ok(SystemChange::Disabled { already: steps.is_none(), https })
}

pub(super) fn plan_disable(
    machine: &Machine,
    options: &SystemOptions,
) -> Result<Option<SystemPlan>> {
    let Some(steps) = disabling(machine, options)? else { return Ok(None) };
    let mut plan = https::plan_disable(machine, &[], options.force)?.unwrap_or_default();
    plan.steps.extend(shown(machine, &steps).steps);
    Ok(Some(plan))
}

fn disabling(machine: &Machine, options: &SystemOptions) -> Result<Option<Vec<Step>>> {
    if !machine.has_traces()? {
        return Ok(None);
    }
    let is_copy = |program: &Path| is_same_path(program, machine.layout.program().as_ref());
    if machine.platform() == Platform::Windows && options.program.as_deref().is_some_and(is_copy) {
        return Err(ClientError::refused(
            "this is the service's copy of djdns.exe, which Windows cannot remove while it runs\n\
             Run the command with your own djdns.exe, or with a copy in another folder",
        ));
    }
    let record =
        machine.record().or_else(|error| if options.force { Ok(None) } else { Err(error) })?;
    Ok(Some(plan::uninstall(machine.platform(), record.as_ref())))
}

/// Removes the routes until a time. The daemon keeps running.
pub(super) fn pause(client: &Client, machine: &Machine, until: u64) -> Result<SystemChange> {
    let Some(record) = complete_record(machine)? else {
        return Err(ClientError::refused("nothing to pause: this machine does not use djdns"));
    };
    apply::run(client, machine, &plan::reroute(&Record { paused_until: Some(until), ..record }))?;
    Ok(SystemChange::Paused { until, ending: PauseEnd::Service.sentence() })
}

pub(super) fn plan_pause(machine: &Machine) -> Result<Option<SystemPlan>> {
    let steps = |record| shown(machine, &[Step::Save(record), Step::RemoveRoutes]);
    Ok(complete_record(machine)?.map(steps))
}

/// Ends a pause, if it is over or `early` is set, and updates the routes.
pub(super) fn resume(client: &Client, machine: &Machine, early: bool) -> Result<SystemChange> {
    let Some(record) = complete_record(machine)? else { return Ok(SystemChange::NothingDue) };
    let now = clock::now();
    let is_paused = record.paused_until.is_some_and(|until| until > now);
    let (table, routes) = machine.routes(now)?;
    let is_due = if is_paused { early } else { !table.matches(&routes.rules) };
    if !is_due {
        return Ok(SystemChange::NothingDue);
    }
    apply::run(client, machine, &plan::reroute(&Record { paused_until: None, ..record }))?;
    enabled(client, machine, false)
}

fn complete_record(machine: &Machine) -> Result<Option<Record>> {
    Ok(machine.record()?.filter(|record| record.is_complete))
}

fn shown(machine: &Machine, steps: &[Step]) -> SystemPlan {
    SystemPlan {
        steps: steps.iter().map(|step| step.describe(&machine.layout).to_string()).collect(),
        ..SystemPlan::default()
    }
}

/// The log of the service for the routes, and the function that runs this service.
pub(crate) fn route_service(
    options: &SystemOptions,
) -> Result<(PathBuf, impl FnOnce() -> Result<()> + Send + use<>)> {
    let Some(machine) = options.writable_machine()? else {
        return Err(ClientError::refused("only Windows and macOS have a service for the routes"));
    };
    Ok((machine.root.at(&machine.layout.file("routes.log")), move || follow::run(&machine)))
}

/// This machine, if its service is set up for this data directory.
fn serving(data_dir: &Path) -> Option<Machine> {
    let machine = Machine::of(Root::new(Path::new("/"))).ok()??;
    let record = machine.record().ok()??;
    is_same_path(record.daemon.data_dir.as_ref(), data_dir).then_some(machine)
}

/// Whether the service is set up for this data directory.
pub(super) fn serves(data_dir: &Path) -> bool {
    serving(data_dir).is_some_and(|machine| matches!(complete_record(&machine), Ok(Some(_))))
}

/// Gives the service a copy of `program`, and restarts it. Returns false if there is no service.
pub(super) fn update(client: &Client, machine: &Machine, program: &Path) -> Result<bool> {
    let Some(record) = complete_record(machine)? else { return Ok(false) };
    let steps = plan::install(&machine.layout, &record, program.to_owned());

    if let Err(error) = apply::run(client, machine, &steps) {
        let platform = machine.platform();
        let roll_back = roll_back(client, machine, Some(record.clone()), &record);
        return Err(
            SystemError::EnableFailed { platform, cause: error.to_string(), roll_back }.into()
        );
    }
    Ok(true)
}

/// The problem for `djdns status`, if programs do not find a name that the service of this data directory answers.
pub(super) fn problem(data_dir: &Path) -> Option<Problem> {
    let Advice::NotResolved { name, .. } = check::once(&serving(data_dir)?).ok()?? else {
        return None;
    };
    Some(Problem::new(ProblemKind::RoutesIgnored { name }))
}

/// Refuses a second daemon for the data directory of the service. Otherwise it could take the lock while the service restarts.
pub(super) fn check_not_served(data_dir: &Path) -> Result<()> {
    let Some(machine) = serving(data_dir) else { return Ok(()) };
    if !machine.is_installed(Service::Daemon)? {
        return Ok(());
    }
    Err(SystemError::ServedByService(machine.platform()).into())
}

#[cfg(test)]
mod tests;
